"""Each message is handled in a task and a context of its own, whatever consumes it: nothing of it reaches the next."""

import asyncio
import sys
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import AbstractAsyncContextManager, asynccontextmanager, suppress
from contextvars import ContextVar
from datetime import timedelta
from typing import Any

import pytest

import acemq
from acemq import AceMQ, Batch, Diagnostic, JsonCodec, Message, PartitionFailure, RetryPolicy, Topology
from tests.support.waiting import until

TENANT = ContextVar("tenant", default="of nobody")

type Handle = Callable[[int], Awaitable[None]]
type Consuming = Callable[[AceMQ, Handle], AbstractAsyncContextManager[str]]
"""It gives the queue whose messages it handles."""
NEVER_AGAIN = RetryPolicy.none()


class PanicException(BaseException):
    """As pyo3 raises it where a library written in Rust panics."""


@pytest.fixture
async def mq(name: str, diagnostics: list[Diagnostic]) -> AsyncIterator[AceMQ]:
    async with acemq.connect(f"memory://{name}", on_diagnostic=diagnostics.append) as mq:
        await mq.declare(Topology().queue("q"))
        yield mq


async def test_handlers_that_only_compute_leave_the_event_loop_its_turns(mq: AceMQ) -> None:
    await mq.send_many("q", range(50))
    handled: list[int] = []

    async def compute(message: Message[int]) -> None:
        time.sleep(0.006)  # noqa: ASYNC251  # stands for work that has nothing to await
        handled.append(message.payload)

    async with mq.consume("q", int, compute, concurrency=1, prefetch=50):
        most = 0
        while len(handled) < 50:
            before = len(handled)
            await asyncio.sleep(0)
            most = max(most, len(handled) - before)
    assert most <= 2


@asynccontextmanager
async def plain(mq: AceMQ, handle: Handle) -> AsyncIterator[str]:
    async def one(message: Message[int]) -> None:
        await handle(message.payload)

    async with mq.consume("q", int, one, concurrency=1, retry=NEVER_AGAIN):
        yield "q"


@asynccontextmanager
async def group(mq: AceMQ, handle: Handle) -> AsyncIterator[str]:
    async def one(message: Message[int]) -> None:
        await handle(message.payload)

    async with mq.consume_group("q", int, one, size=1, concurrency=1, retry=NEVER_AGAIN):
        yield "q"


@asynccontextmanager
async def batches(mq: AceMQ, handle: Handle) -> AsyncIterator[str]:
    async def all_of(batch: Batch[int]) -> None:
        await handle(batch[0].payload)

    async with mq.consume_batches("q", int, all_of, most=1, concurrency=1, retry=NEVER_AGAIN):
        yield "q"


@asynccontextmanager
async def partition(mq: AceMQ, handle: Handle) -> AsyncIterator[str]:
    async def one(message: Message[int]) -> None:
        await handle(message.payload)

    described = mq.ordered("o", int).partitions(1).keyed_by(str).on_failure(PartitionFailure.SKIP, attempts=1)
    async with described.declare() as ordered, ordered.consume(one):
        yield ordered.queues[0]


@asynccontextmanager
async def responder(mq: AceMQ, handle: Handle) -> AsyncIterator[str]:
    async def one(message: Message[int]) -> None:
        await handle(message.payload)

    async with mq.respond("q", int, one, concurrency=1):
        yield "q"


@asynccontextmanager
async def pipeline(mq: AceMQ, handle: Handle) -> AsyncIterator[str]:
    async def step(payload: int) -> None:
        await handle(payload)

    async with mq.pipeline("p", int).step("s", step, retry=NEVER_AGAIN, concurrency=1).start():
        yield "p.s"


of_every_kind = pytest.mark.parametrize("consuming", [plain, group, batches, partition, responder, pipeline])


@of_every_kind
async def test_what_a_handler_sets_and_starts_ends_with_its_message(mq: AceMQ, consuming: Consuming) -> None:
    seen: list[tuple[str, int]] = []
    tasks: list[asyncio.Task[object] | None] = []
    left: list[asyncio.Task[Message[object] | None]] = []
    over = asyncio.Event()

    async def outlive() -> Message[object] | None:
        await over.wait()
        return acemq.current_message()

    async def handle(payload: int) -> None:
        task = asyncio.current_task()
        assert task is not None
        seen.append((TENANT.get(), task.cancelling()))
        tasks.append(task)
        left.append(asyncio.create_task(outlive()))
        TENANT.set(f"of message {payload}")
        # As a library does that ends its own time limit and does not take that back.
        task.cancel()
        try:
            await asyncio.sleep(0)
        except asyncio.CancelledError:
            return

    TENANT.set("of the program")
    async with consuming(mq, handle) as queue:
        TENANT.set("of a sender")
        await mq.send_many(queue, range(3))
        await until(lambda: len(seen) == 3 and all(task.done() for task in tasks if task))
        over.set()
        assert await asyncio.gather(*left) == [None] * 3
    assert seen == [("of the program", 0)] * 3
    assert len(set(tasks)) == 3


@of_every_kind
async def test_a_handler_that_is_cancelled_exits_or_panics_fails_its_message_and_the_next_is_handled(
    mq: AceMQ, consuming: Consuming, diagnostics: list[Diagnostic]
) -> None:
    handled: list[int] = []

    async def handle(payload: int) -> None:
        match payload:
            case 0:
                sys.exit(2)
            case 1:
                raise PanicException("called `Option::unwrap()` on a `None` value")
            case 2:
                task = asyncio.current_task()
                assert task is not None
                asyncio.get_running_loop().call_soon(task.cancel)
                await asyncio.Event().wait()
            case _:
                handled.append(payload)

    async with consuming(mq, handle) as queue:
        await mq.send_many(queue, range(4))
        await until(lambda: handled == [3])
        dead = {letter.payload async for letter in _all_of(mq, f"{queue}.dlq")}
        assert dead == {0, 1, 2}
        assert [part.name for part in (await mq.health()).parts if part.status == "down"] == []
    assert "acemq.worker.ended" not in {told.name for told in diagnostics}


async def _all_of(mq: AceMQ, queue: str) -> AsyncIterator[Message[int]]:
    for _ in range(3):
        letter = await mq.pull(queue, int, wait=timedelta(seconds=10))
        assert letter is not None
        yield letter
        await letter.accept()


async def test_a_plain_function_that_exits_fails_its_message_and_no_other_consumer(mq: AceMQ) -> None:
    handled: list[int] = []
    await mq.declare(Topology().queue("files"))
    async with (
        mq.consume("files", int, lambda message: sys.exit(2), retry=NEVER_AGAIN) as files,
        mq.consume("q", int, lambda message: handled.append(message.payload)),
    ):
        await mq.send("files", 1)
        await until(lambda: files.counters.dead_lettered == 1)
        await mq.send("q", 2)
        await until(lambda: handled == [2])


async def test_a_consumer_that_a_handler_starts_has_messages_of_its_own(mq: AceMQ) -> None:
    current: list[object] = []
    inner: list[acemq.Consumer] = []
    await mq.declare(Topology().queue("inner"))

    async def note(batch: Batch[int]) -> None:
        current.append(acemq.current_message())

    async def start(message: Message[int]) -> None:
        inner.append(await mq.consume_batches("inner", int, note, most=1))

    async with mq.consume("q", int, start):
        await mq.send("q", 1)
        await mq.send("inner", 1)
        await until(lambda: current == [None])
        await inner[0].close()


async def test_a_member_that_joins_a_group_later_has_the_context_of_the_group(mq: AceMQ) -> None:
    seen: list[str] = []
    TENANT.set("of the program")
    async with mq.consume_group("q", int, lambda message: seen.append(TENANT.get()), size=1) as group:
        TENANT.set("of a request that asks for more")
        await group.scale(2)
        group.consumers[0].pause()
        await mq.send("q", 1)
        await until(lambda: seen == ["of the program"])


@pytest.mark.parametrize("waits", [False, True])
async def test_a_codec_that_panics_parks_its_message_and_the_next_is_handled(mq: AceMQ, waits: bool) -> None:
    class Panics(JsonCodec):
        def decode(self, body: bytes, into: Any) -> Any:
            if body == b"0":
                raise PanicException("called `Option::unwrap()` on a `None` value")
            return super().decode(body, into)

    class PanicsLater(Panics):
        async def decode(self, body: bytes, into: Any) -> Any:
            return super().decode(body, into)

    handled: list[int] = []
    codec = PanicsLater() if waits else Panics()
    async with mq.consume("q", int, lambda message: handled.append(message.payload), codec=codec, concurrency=1):
        await mq.send_many("q", range(2))
        await until(lambda: handled == [1])
    parked = await mq.pull("q.parked", int)
    assert parked is not None
    assert parked.failure is not None
    assert (parked.payload, parked.failure.how) == (0, "undecodable")


async def test_a_retry_for_that_exits_leaves_it_to_the_policy(mq: AceMQ, diagnostics: list[Diagnostic]) -> None:
    def fail(message: Message[int]) -> None:
        raise ValueError("no")

    async with mq.consume("q", int, fail, retry=NEVER_AGAIN, retry_for=lambda message, error: sys.exit(2)) as consumer:
        await mq.send("q", 1)
        await until(lambda: consumer.counters.dead_lettered == 1)
    assert "acemq.interceptor.failed" in {told.name for told in diagnostics}


async def test_a_time_limit_that_a_library_leaves_behind_does_not_hide_that_of_the_handler(mq: AceMQ) -> None:
    async def handle(message: Message[int]) -> None:
        task = asyncio.current_task()
        assert task is not None
        task.cancel()
        with suppress(asyncio.CancelledError):
            await asyncio.sleep(0)
        await asyncio.Event().wait()

    async with mq.consume("q", int, handle, retry=NEVER_AGAIN, handler_timeout=timedelta(milliseconds=50)):
        await mq.send("q", 1)
        letter = await mq.pull("q.dlq", int, wait=timedelta(seconds=10))
    assert letter is not None
    assert letter.failure is not None
    assert "timed out after 0.05 s" in letter.failure.text
