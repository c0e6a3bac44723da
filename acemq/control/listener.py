"""Receives the requests on `acemq.control` in a private queue, and answers them."""

import asyncio
import logging
import os
from contextlib import suppress
from contextvars import Context
from datetime import timedelta
from functools import partial
from secrets import token_hex

from acemq._util.aio import TaskSet
from acemq._util.dicts import drop_oldest
from acemq._util.urls import without_secrets
from acemq._util.version import __version__
from acemq.control import messages
from acemq.control.acts import act
from acemq.control.messages import ActAnswer, Addressed, Process, ProcessStatus, Request, plain
from acemq.control.status import count_behind_halts, status_of
from acemq.core.transport import Published
from acemq.engine.connection import Runtime
from acemq.engine.telemetry import text_of
from acemq.errors import AcemqError
from acemq.patterns.base.private_queue import PrivateQueue

log = logging.getLogger("acemq")

MAX_START_SECONDS = 1.0
"""Longest time for which the opening of a connection waits for the subscription."""
FIRST_ANSWER_SECONDS = 0.25
"""Work that takes longer gets a preliminary answer, as the asker waits only briefly."""
HEALTH_LIMIT = timedelta(seconds=1.5)
ANSWER_LIMIT = timedelta(seconds=10)
"""Time limit for publishing an answer, and the time after which it expires."""
MAX_REQUESTS_AT_ONCE = 16
MAX_REMEMBERED_ACTS = 1_000
WARN_AGAIN_SECONDS = 60.0


class Listener:
    """Answers operators until the connection closes. None of its failures reaches the program."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._transport = runtime.transport
        self._process = Process(
            id=token_hex(8),
            name=runtime.name,
            host=plain(runtime.origin.partition("@")[2]),
            pid=os.getpid(),
            version=__version__,
            control=runtime.control,
        )
        topology_of = partial(messages.private_queue, key=messages.REQUEST_KEY)
        self._queue = PrivateQueue(runtime, f"{messages.EXCHANGE}.{self._process.id}", topology_of)
        self._tasks = TaskSet(lambda name, error: log.critical("%s: ended by a bug in acemq", name, exc_info=error))
        self._acts: dict[str, asyncio.Task[ActAnswer]] = {}
        """The last acts by the id of their request. A repeated request gets the same answer."""
        self._warn_at = 0.0

    async def start(self) -> None:
        """Listen in the background. With a connection, return when the broker has accepted or refused that."""
        Context().run(self._runtime.run_background, self._listen(), "listens to operators")
        if self._queue.is_connected:
            with suppress(TimeoutError):
                async with asyncio.timeout(MAX_START_SECONDS):
                    await self._queue.has_tried.wait()

    async def _listen(self) -> None:
        try:
            await self._queue.open()
        except Exception as error:
            log.warning(
                "%s runs without control, so `acemq ordered` and `acemq consumers` do not reach it: %s. "
                'Allow it the names that begin with acemq.control, or pass control="off"',
                self._runtime.name,
                plain(without_secrets(text_of(error))).rstrip("."),
            )
            return
        try:
            await self._queue.receive(self._start_handling)
        finally:
            for task in self._tasks:
                task.cancel()
            await self._tasks.wait()

    # One request

    async def _start_handling(self, body: bytes) -> None:
        while len(self._tasks) >= MAX_REQUESTS_AT_ONCE:
            await asyncio.wait(self._tasks, return_when="FIRST_COMPLETED")
        self._tasks.start(self._handle(body), "answers an operator")

    async def _handle(self, body: bytes) -> None:
        address = None
        try:
            if len(body) > messages.MAX_REQUEST_BYTES:
                raise ValueError(f"it has {len(body):,} bytes, and {messages.MAX_REQUEST_BYTES:,} are allowed")
            address = messages.decode(body, Addressed)
            request = messages.decode(body, Request)
            if request.action != "status" and not request.by:
                raise ValueError("it names no operator")
        except ValueError as error:
            reason = plain(f"acemq {__version__} cannot read the request: {error}")
            self._warn(reason)
            if address is not None:
                await self._answer(address, ActAnswer(self._process, "refused", detail=reason))
            return
        await (self._report(request) if request.action == "status" else self._act_once(request))

    async def _report(self, request: Request) -> None:
        checks = self._tasks.start(self._runtime.checks.ask(HEALTH_LIMIT), "checks health for an operator")
        counts = self._tasks.start(count_behind_halts(self._runtime, HEALTH_LIMIT), "counts messages for an operator")
        if await _is_slow(checks, counts):
            await self._answer(
                request, status_of(self._process, self._runtime, None, counts.result() if counts.done() else {})
            )
        await self._answer(request, status_of(self._process, self._runtime, await checks, await counts))

    async def _act_once(self, request: Request) -> None:
        acting = self._acts.get(request.id)
        if acting is None:
            work = act(request, self._process, self._runtime.consumers)
            acting = self._acts[request.id] = self._tasks.start(work, "acts for an operator")
            drop_oldest(self._acts, keep=MAX_REMEMBERED_ACTS)
        elif not acting.done():
            return  # the first one answers
        if await _is_slow(acting):
            await self._answer(request, ActAnswer(self._process, "begun"))
        await self._answer(request, await acting)

    async def _answer(self, request: Addressed, answer: ActAnswer | ProcessStatus) -> None:
        """A lost answer is not sent again: the asker may have left, and tells how many have answered."""
        message = messages.outgoing_answer(request, answer, self._transport.capabilities, ANSWER_LIMIT)
        with suppress(AcemqError):
            (result,) = await self._transport.publish([message], within=ANSWER_LIMIT)
            if result.error is not None and result.outcome is not Published.UNROUTABLE:
                self._warn(f"an answer was not sent: {plain(without_secrets(str(result.error)))}")

    def _warn(self, text: str) -> None:
        """Log at most one line a minute, however many requests fail."""
        now = self._runtime.clock.monotonic()
        if now >= self._warn_at:
            self._warn_at = now + WARN_AGAIN_SECONDS
            log.warning("%s: %s", messages.EXCHANGE, text)


async def _is_slow(*work: asyncio.Task[object]) -> bool:
    _, pending = await asyncio.wait(work, timeout=FIRST_ANSWER_SECONDS)
    return bool(pending)
