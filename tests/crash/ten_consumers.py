"""A program of ten consumers in which much goes wrong: `python -m tests.crash.ten_consumers PLAN`. SIGTERM ends it."""

import asyncio
import logging
import random
import signal
import sys
import threading
import time
from collections.abc import Awaitable, Callable, Iterator
from contextlib import AsyncExitStack, contextmanager, suppress
from datetime import timedelta
from functools import partial
from typing import Any, Literal
from urllib.parse import urlsplit

import msgspec

import acemq
from acemq import (
    AceMQ,
    Ack,
    Batch,
    ClaimCheckCodec,
    Consumer,
    Credentials,
    FatalError,
    FilePayloadStore,
    JsonCodec,
    MemoryIdempotencyStore,
    Message,
    Opening,
    RetryPolicy,
    Topology,
)
from tests.crash.recording import Recorder
from tests.crash.worker import end_with_stdin

QUEUES = ("plain", "threads", "claims", "payloads", "lanes", "batches", "exclusive", "delayed", "sending", "sent")
"""What `sending` handles, it sends on to `sent`."""
TOPOLOGY = Topology().queue("lanes", priorities="lanes").queue("plain", type="classic")
for each in QUEUES:
    if each not in ("lanes", "plain"):
        TOPOLOGY = TOPOLOGY.queue(each)

LIMIT = timedelta(seconds=5)
"""Of a stop."""
BY_THE_PROGRAM = "by the program"


class Job(msgspec.Struct, omit_defaults=True):
    """A message, and how its handler fails."""

    fails: Literal["", "ValueError", "PanicException", "SystemExit", "FatalError"] = ""
    until: int = 99
    """Attempt that no longer fails."""
    seconds: float = 0
    """For which it works."""


class Plan(msgspec.Struct):
    url: str
    record: str
    payloads: str
    """Folder of the payload store."""
    seed: int
    sabotaged_for: float
    """Seconds in which much goes wrong."""
    pause: float = 1
    """Factor of the times in between."""


class PanicException(BaseException):
    """As Rust libraries raise it through pyo3."""


class Work:
    """The handlers, which note how each of their runs ends."""

    def __init__(self, mq: AceMQ, recorder: Recorder) -> None:
        self._mq, self.recorder = mq, recorder
        self.running: set[asyncio.Task[Any]] = set()

    async def handle(self, message: Message[Job]) -> None:
        with self._noted(message), self._cancellable():
            await asyncio.sleep(message.payload.seconds)
            fail(message)

    def in_thread(self, message: Message[Job]) -> None:
        with self._noted(message):
            time.sleep(message.payload.seconds)
            fail(message)

    async def send_on(self, message: Message[Job]) -> None:
        with self._noted(message), self._cancellable():
            id = message.id.replace("sending", "sent")
            await self._mq.send("sent", message.payload, message_id=id)
            self.recorder.note("confirmed", id)

    async def handle_together(self, batch: Batch[Job]) -> None:
        with self._cancellable():
            try:
                await asyncio.sleep(max(message.payload.seconds for message in batch))
            except asyncio.CancelledError:
                for message in batch:
                    with suppress(asyncio.CancelledError), self._noted(message):
                        raise
                raise
            for message in batch:
                try:
                    with self._noted(message):
                        fail(message)
                except BaseException as error:
                    batch.settle(message, Ack.retry(error))

    @contextmanager
    def _noted(self, message: Message[Job]) -> Iterator[None]:
        note = partial(self.recorder.note, id=message.id, attempt=message.attempt, deliveries=message.deliveries)
        note("began")
        try:
            yield
        except asyncio.CancelledError as error:
            note("CancelledError" if BY_THE_PROGRAM in error.args else "stopped")
            raise
        except BaseException as error:
            note(type(error).__name__)
            raise
        note("handled")

    @contextmanager
    def _cancellable(self) -> Iterator[None]:
        task = asyncio.current_task()
        assert task is not None
        self.running.add(task)
        try:
            yield
        finally:
            self.running.discard(task)


def fail(message: Message[Job]) -> None:
    job = message.payload
    match job.fails if message.attempt < job.until else "":
        case "ValueError":
            raise ValueError("boom")
        case "PanicException":
            raise PanicException("called `Option::unwrap()` on a `None` value")
        case "SystemExit":
            sys.exit("usage: …")
        case "FatalError":
            raise FatalError("bad")
        case "":
            pass


class Switch:
    """While it is on, a call to a store begins and never ends, as on a connection that was dropped silently."""

    on = False

    def guard(self, store: Any, *methods: str) -> Any:
        for name in methods:
            setattr(store, name, partial(self._call, getattr(store, name)))
        return store

    async def _call(self, method: Any, *given: Any, **options: Any) -> Any:
        if self.on:
            await asyncio.Event().wait()
        return await method(*given, **options)


class Secrets:
    """Asked at every dial; from when it is `unreliable` on, it often hangs for a while."""

    def __init__(self, url: str, chance: random.Random, recorder: Recorder) -> None:
        self._parts, self._chance, self._recorder = urlsplit(url), chance, recorder
        self.unreliable = False

    def __call__(self) -> Credentials:
        if self.unreliable and self._chance.random() < 0.3:
            self._recorder.note("sabotage", "secrets")
            with self._recorder.hindered("all"):
                time.sleep(self._chance.uniform(5, 20))
        return Credentials(self._parts.username or "", self._parts.password or "any")


class Sabotage:
    """What goes wrong inside the program, each kind again and again."""

    def __init__(self, chance: random.Random, work: Work, secrets: Secrets, claims: Switch, payloads: Switch) -> None:
        self._chance, self._work, self._secrets, self._claims, self._payloads = chance, work, secrets, claims, payloads
        self._pause = 1.0

    async def run(self, seconds: float, pause: float) -> None:
        self._pause = pause
        self._secrets.unreliable = True
        with suppress(TimeoutError):  # cancelled by a stop, it leaves the stores as they are
            async with asyncio.timeout(seconds), asyncio.TaskGroup() as group:
                group.create_task(self._again("cancel", 5, self._cancel))
                group.create_task(self._again("block", 20, self._block))
                group.create_task(self._again("claims", 40, partial(self._hang, self._claims, "claims")))
                group.create_task(self._again("payloads", 40, partial(self._hang, self._payloads, "payloads")))
        self._secrets.unreliable = self._claims.on = self._payloads.on = False

    async def _again(self, what: str, seconds: float, act: Callable[[], Awaitable[None]]) -> None:
        while True:
            await asyncio.sleep(seconds * self._pause * self._chance.uniform(0.5, 1.5))
            self._work.recorder.note("sabotage", what)
            await act()

    async def _cancel(self) -> None:
        for task in self._chance.sample([*self._work.running], k=min(3, len(self._work.running))):
            task.cancel(BY_THE_PROGRAM)

    async def _block(self) -> None:
        time.sleep(self._chance.uniform(1, 8))  # noqa: ASYNC251

    async def _hang(self, store: Switch, queue: str) -> None:
        store.on = True
        with self._work.recorder.hindered(queue):
            await asyncio.sleep(self._chance.uniform(5, 20))
        store.on = False


def consumers(mq: AceMQ, work: Work, claims: Any, payloads: Any) -> Iterator[Opening[Consumer]]:
    yield mq.consume("plain", Job, work.handle)
    yield mq.consume("threads", Job, work.in_thread)
    yield mq.consume("claims", Job, work.handle, idempotency=claims)
    yield mq.consume("payloads", Job, work.handle, codec=ClaimCheckCodec(JsonCodec(), payloads, threshold=0))
    yield mq.consume("lanes", Job, work.handle)
    yield mq.consume_batches("batches", Job, work.handle_together, most=5)
    yield mq.consume("exclusive", Job, work.handle, exclusive=True)
    in_broker = RetryPolicy.fixed(3, timedelta(seconds=1)).wait_in_broker_from(timedelta(seconds=1))
    yield mq.consume("delayed", Job, work.handle, retry=in_broker)
    yield mq.consume("sending", Job, work.send_on)
    yield mq.consume("sent", Job, work.handle)


async def main(plan: Plan) -> None:
    recorder, chance = Recorder(plan.record), random.Random(plan.seed)
    terminated = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, terminated.set)
    recorder.note("started")
    claims, payloads = Switch(), Switch()
    claim_store = claims.guard(MemoryIdempotencyStore(), "claim", "renew", "confirm", "release")
    payload_store = payloads.guard(FilePayloadStore(plan.payloads), "get")
    secrets = Secrets(plan.url, random.Random(plan.seed), recorder)
    async with AsyncExitStack() as open_things:
        connecting = acemq.connect(plan.url, name="ten", credentials=secrets, close_timeout=LIMIT)
        mq = await open_things.enter_async_context(connecting)
        work = Work(mq, recorder)
        for consumer in consumers(mq, work, claim_store, payload_store):
            await consumer
        recorder.note("ready")
        going_wrong = asyncio.create_task(
            Sabotage(chance, work, secrets, claims, payloads).run(plan.sabotaged_for, plan.pause)
        )
        open_things.callback(going_wrong.cancel)
        await terminated.wait()
        recorder.note("asked")
    recorder.note("closed")


if __name__ == "__main__":
    logging.basicConfig(format="%(asctime)s %(message)s")
    threading.Thread(target=end_with_stdin, daemon=True).start()
    asyncio.run(main(msgspec.json.decode(sys.argv[1], type=Plan)))
