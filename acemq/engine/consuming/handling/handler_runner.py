"""Runs a handler in a task of its own for each message or batch: with its context, interceptors, span and time limit.

What a handler or a library does to that task, such as cancelling it, affects this message only.
"""

import asyncio
from collections.abc import Awaitable, Callable, Coroutine
from contextvars import Context, ContextVar, copy_context
from datetime import timedelta
from functools import partial
from typing import Any

from opentelemetry.trace import Span

from acemq._drivers.sentry import enter_scope
from acemq._util.aio import waiting_for
from acemq._util.aio.threads import run_scope
from acemq._util.aio.waits import CURRENT_WAITS, WaitReasons
from acemq.core.ack import Ack, Verdict
from acemq.core.message import CURRENT, IN_BATCH, Message
from acemq.core.reasons import contains_error
from acemq.core.time_limit import HandlerTimeLimit
from acemq.engine.consuming.environment import CallHandler, Environment
from acemq.engine.consuming.handling.handler import CURRENT_CALL, HandlerCall
from acemq.engine.consuming.handling.interceptors import ConsumeChain, ConsumerInterceptors
from acemq.engine.telemetry import HANDLER_STUCK, Diagnostic, within_span
from acemq.errors import ClosedError, FatalError

type FollowUp = Callable[[Message[Any], Any], Awaitable[Ack | None]]
"""Work of the library on what a handler has returned. It holds the claim, and does not count towards the time limit."""


class HandlerRunner:
    """Runs the handler of one consumer. `outcomes.decide` decides what its result means."""

    def __init__(
        self,
        env: Environment,
        call: HandlerCall,
        interceptors: ConsumerInterceptors,
        *,
        queue: str,
        task_name: str,
        time_limit: timedelta | None,
        context: Context | None,
        is_draining: Callable[[], bool],
        follow_up: FollowUp | None = None,
        around: Callable[[CallHandler], CallHandler] | None = None,
    ) -> None:
        """`task_name`: name of the tasks in which messages are handled.

        `context`: copied for each message. `None`: the context in which `open` is called.
        """
        self.handler = call.name
        """Name of the handler."""
        self.task_name = task_name
        self.stuck: set[object] = set()
        """Messages whose handlers still run at twice their time limit."""
        self.waits = WaitReasons(_message_in_work)
        self.interceptors = interceptors
        self.claim_failures = call.claim_failures
        self._call = call
        self._call_limited: CallHandler = (
            # Calling the bound method takes half as long as calling the object.
            call.__call__ if time_limit is None else self._call_within_limit
        )
        self._has_follow_up = follow_up is not None
        if follow_up is not None:
            self._call_limited = partial(_call_and_follow_up, self._call_limited, follow_up)
        if around is not None:
            self._call_limited = around(self._call_limited)
        self._queue = queue
        self._time_limit = time_limit
        self._context = context
        self._telemetry = env.telemetry
        self._clock = env.clock
        self._report = env.report
        self._is_draining = is_draining
        self._outages = env.outages
        self._has_met_outage = False

    @property
    def outage(self) -> str | None:
        """The outage of the program's database for which messages of this consumer wait."""
        return self._outages.problem if self._outages is not None and self._has_met_outage else None

    def open(self) -> None:
        """Prepare the context of the tasks. Called before the first task, in the event loop of the consumer."""
        self._loop = self._call.loop = asyncio.get_running_loop()
        self._context = copy_context() if self._context is None else self._context.copy()
        # A handler may start this consumer. Its message is not the current one here.
        self._context.run(CURRENT.set, None)
        self._context.run(IN_BATCH.set, None)
        self._context.run(CURRENT_WAITS.set, self.waits)
        self._context.run(CURRENT_CALL.set, self._call)

    def create_task[T](self, work: Coroutine[Any, Any, T], name: str) -> asyncio.Task[T]:
        """Start a task in a copy of the consumer's context."""
        assert self._context is not None
        return self._loop.create_task(work, name=name, context=self._context.copy())

    def start_task[T](self, work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        """Start the task of a message in a copy of the consumer's context. Its first step runs at once."""
        assert self._context is not None
        return asyncio.Task(work, loop=self._loop, name=self.task_name, context=self._context.copy(), eager_start=True)

    async def run(
        self,
        message: Message[Any],
        span: Span | None,
        worker: asyncio.Task[Any],
        hold: Callable[[asyncio.Task[object]], Awaitable[object]] | None = None,
    ) -> object:
        """Return the handler's result or error. `hold`: awaits the task, and does other work meanwhile."""
        telemetry = self._telemetry
        if telemetry.metering:
            telemetry.started()
        try:
            running = self.start_task(self.call(message, CURRENT, self.interceptors.chain, span, worker))
            return await (running if hold is None else hold(running))
        except asyncio.CancelledError as cancelled:
            if worker.cancelling():
                raise
            return cancelled  # the task was cancelled before its first step or in its last
        finally:
            message.is_over = True
            if telemetry.metering:
                telemetry.ended()

    async def call(
        self,
        given: Any,
        current: ContextVar[Any],
        chain: ConsumeChain | None,
        span: Span | None,
        worker: asyncio.Task[Any],
    ) -> object:
        """Run the handler in the current task. Return its result or error; raise only a cancellation of the worker."""
        current.set(given)
        if (scope := enter_scope()) is not None:
            for message in (given,) if current is CURRENT else given:
                message.sentry_scope = scope
        try:
            with run_scope.on_loop:
                if chain is None and span is None:
                    result = await self._call_limited(given)
                elif chain is None:
                    with within_span(span):
                        result = await self._call_limited(given)
                else:
                    with within_span(span):
                        result = await chain.run_handler(given, self._call_limited, self.handler, worker.cancelling)
        except BaseException as error:
            if isinstance(error, asyncio.CancelledError) and worker.cancelling():
                raise
            if self._is_draining() and contains_error(error, ClosedError):
                return Ack.release()  # the stop has closed what the handler used; the message is not at fault
            return await self._put_off_in_outage(error, given)
        else:
            return result if result is None or self._outages is None else await self._put_off_in_outage(result, given)
        finally:
            if scope is not None:
                scope.leave()

    async def _put_off_in_outage(self, result: object, given: Any) -> object:
        """Return the result, unless it is a failure that an outage of the program's database has caused."""
        error = result.reason if isinstance(result, Ack) and result.verdict is Verdict.RETRY else result
        if self._outages is None or not isinstance(error, Exception) or contains_error(error, FatalError):
            return result
        message_id = given.id if isinstance(given, Message) else given[0].id
        asking = self._outages.put_off(error, self._queue, message_id)
        if (wait := await waiting_for("the database to answer", asking)) is None:
            return result
        self._has_met_outage = True
        return wait

    def abandoned_thread(self, message: Message[Any]) -> asyncio.Future[Any] | None:
        """Return the outcome of the message's thread, if that has outlived a stop."""
        return self._call.abandoned.get(message)

    @property
    def ends_with_handler(self) -> bool:
        """Whether the work on a message is done when the handler returns. No hook or reply follows."""
        return not self._has_follow_up and self.interceptors.chain is None

    async def _call_within_limit(self, given: Any) -> object:
        limit = self._time_limit
        assert limit is not None
        try:
            on_late = partial(self._report_late, given, limit)
            return await HandlerTimeLimit(limit, self._clock, on_late).run(self._call.begin(given))
        finally:
            self.stuck.discard(given)

    def _report_late(self, given: object, limit: timedelta, *, is_stuck: bool = True) -> None:
        self._call.late[given] = limit
        if not is_stuck:
            return
        self.stuck.add(given)
        text = (
            f"the handler was cancelled after {limit.total_seconds():g} s and still runs; it counts towards concurrency"
        )
        which, attempt = (given.id, given.attempt) if isinstance(given, Message) else (None, 0)
        self._report(Diagnostic(HANDLER_STUCK, "error", text, self._queue, message_id=which, attempt=attempt))


def _message_in_work() -> Message[Any] | None:
    """Return the current message. In reports of a wait, the first message of a batch stands for all."""
    batch = IN_BATCH.get()
    return batch[0] if batch else CURRENT.get()


async def _call_and_follow_up(
    call: Callable[[Any], Awaitable[object]], follow_up: FollowUp, message: Message[Any]
) -> Ack | None:
    result = await call(message)
    return await waiting_for("the broker to take their results", follow_up(message, result))
