"""Stop is: stop fetching, wait, cancel, give back, within one budget."""

import asyncio
import subprocess
import sys
import threading
import time
from datetime import timedelta
from typing import Literal

import pytest

import acemq
from acemq import (
    AceMQ,
    Ack,
    Batch,
    ClosedError,
    ConsumerState,
    Diagnostic,
    Message,
    MessageStream,
    Receipt,
    RetryPolicy,
    Topology,
)
from acemq.engine.connection import runtime_of
from acemq.engine.telemetry import RUNG_MISSING
from acemq.transports.memory import MemoryBroker, Profile
from tests.engine.queues import all_back
from tests.support.virtual_time import is_virtual
from tests.support.waiting import LIMIT_SECONDS, NEVER, until


async def test_six_busy_consumers_close_within_the_budget_and_their_messages_come_again(
    url: str, mq: AceMQ, queue: str
) -> None:
    busy = await acemq.connect(url, close_timeout=NEVER)

    async def slow(message: Message[int]) -> None:
        await asyncio.Event().wait()

    await mq.send_many(queue, range(6))
    consumers = [await busy.consume(queue, int, slow, concurrency=1, prefetch=1) for _ in range(6)]
    await until(lambda: all(consumer.in_flight == 1 for consumer in consumers))
    began = time.monotonic()
    drained = await asyncio.wait_for(busy.close(timedelta(milliseconds=500)), LIMIT_SECONDS)
    if is_virtual():
        assert time.monotonic() - began < 1.5
    assert (drained.finished, drained.abandoned, dict(drained.queues)) == (False, 6, {queue: 6})
    await all_back(mq, queue, 6)


@pytest.mark.parametrize("kind", ["classic", "quorum"])
async def test_what_was_fetched_and_not_started_goes_back_with_attempt_and_order(
    url: str, mq: AceMQ, name: str, kind: Literal["classic", "quorum"]
) -> None:
    gate, queue = asyncio.Event(), name
    await mq.declare(Topology().queue(queue, type=kind))

    async def wait(message: Message[int]) -> None:
        await gate.wait()

    await mq.send_many(queue, range(100))
    async with acemq.connect(url) as busy:
        consumer = await busy.consume(queue, int, wait, concurrency=1, prefetch=100)
        await until(lambda: consumer.in_flight == 1 and consumer.held == 99)
        stopping = asyncio.ensure_future(busy.close(timedelta(seconds=5)))
        await until(lambda: consumer.state is ConsumerState.DRAINING)
        gate.set()
        drained = await stopping
    assert (drained.finished, drained.handled, drained.given_back) == (True, 1, 99)
    await all_back(mq, queue, 99)
    again = await mq.pull_many(queue, int, most=100)
    found, in_order = [(each.payload, each.attempt) for each in again], [(n, 1) for n in range(1, 100)]
    # The close fetches one message to see that the queue has answered. RabbitMQ 4 returns it behind the others.
    is_rotated = url.startswith("amqp") and kind == "quorum" and found == [*in_order[1:], in_order[0]]
    assert found == in_order or is_rotated
    for each in (queue, f"{queue}.dlq", f"{queue}.parked"):
        await mq.delete(each)


async def test_a_wait_for_a_retry_is_cut_short_and_its_attempt_not_spent(url: str, mq: AceMQ, queue: str) -> None:
    async def later(message: Message[int]) -> Ack:
        return Ack.retry("later")

    async with acemq.connect(url) as busy:
        policy = RetryPolicy.fixed(3, timedelta(seconds=20))
        consumer = await busy.consume(queue, int, later, retry=policy)
        await mq.send(queue, 1)
        if busy.capabilities.requeue_rewrites:
            await until(lambda: consumer.counters.retried == 1)  # the store keeps the wait: nothing is held here
        else:
            await until(lambda: consumer.held == 1 and consumer.in_flight == 0)
        began = time.monotonic()
        drained = await busy.close()
        if is_virtual():
            assert time.monotonic() - began < 1
    if not busy.capabilities.requeue_rewrites:
        assert drained.given_back == 1
        await all_back(mq, queue, 1)
        again = await mq.pull(queue, int)
        assert again is not None
        assert again.attempt == 1


@pytest.mark.parametrize("how", ["awaited", "beside", "batch", "blocking"])
@pytest.mark.parametrize("stops", ["consumer", "connection"])
async def test_a_handler_that_stops_its_consumer_or_connection_ends_and_its_message_is_settled(
    url: str, mq: AceMQ, queue: str, stops: str, how: str
) -> None:
    busy, others, closed = await acemq.connect(url, close_timeout=NEVER), asyncio.Event(), asyncio.Event()
    tasks: list[asyncio.Task[None]] = []

    async def stop() -> None:
        await (consumer if stops == "consumer" else busy).close()
        assert others.is_set()
        closed.set()

    async def handle(message: Message[str] | Batch[str]) -> None:
        if isinstance(message, Message) and message.payload == "other":
            await until(lambda: consumer.state is ConsumerState.DRAINING)
            others.set()
        elif how == "beside":
            tasks.append(asyncio.create_task(stop()))
            await until(closed.is_set)
        else:
            await stop()

    def handle_blocking(message: Message[str]) -> None:
        asyncio.run_coroutine_threadsafe(handle(message), loop).result()

    loop = asyncio.get_running_loop()
    if how == "batch":
        others.set()
        consumer = await busy.consume_batches(queue, str, handle, most=1)
    else:
        await mq.send(queue, "other")
        consumer = await busy.consume(queue, str, handle_blocking if how == "blocking" else handle)
        await until(lambda: consumer.in_flight == 1)
    await mq.send(queue, "stop")
    await asyncio.wait_for(closed.wait(), LIMIT_SECONDS)
    await busy.close()
    assert consumer.counters.acked == (1 if how == "batch" else 2)
    assert (await mq.depth(queue)).ready == 0


async def test_cancelling_close_cancels_the_handlers_and_releases_the_connection(
    url: str, mq: AceMQ, queue: str
) -> None:
    busy = await acemq.connect(url)
    cancelled = asyncio.Event()

    async def slow(message: Message[int]) -> None:
        try:
            await asyncio.sleep(5)
        except asyncio.CancelledError:
            cancelled.set()
            raise

    consumer = await busy.consume(queue, int, slow)
    await mq.send(queue, 1)
    await until(lambda: consumer.in_flight == 1)
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(busy.close(), 0.2)
    assert cancelled.is_set()
    assert busy.state.phase == "closed"
    await all_back(mq, queue, 1)


async def test_a_thread_that_never_ends_is_left_behind_and_settles_nothing(
    url: str, mq: AceMQ, queue: str, caplog: pytest.LogCaptureFixture
) -> None:
    release = threading.Event()

    def stuck(message: Message[int]) -> Ack:
        release.wait(LIMIT_SECONDS)
        return Ack.reject("too late")

    busy = await acemq.connect(url, close_timeout=NEVER)
    consumer = await busy.consume(queue, int, stuck)
    sent = await mq.send(queue, 1)
    await until(lambda: consumer.in_flight == 1)
    drained = await busy.close(timedelta(milliseconds=300))
    assert (drained.finished, drained.abandoned) == (False, 1)
    assert "has ended after its stop" not in caplog.text
    assert "still runs in a thread after its stop" in caplog.text
    release.set()
    await until(lambda: f"{sent.message_id} of {queue}" in caplog.text)
    await all_back(mq, queue, 1)
    assert (await mq.depth(f"{queue}.dlq")).ready == 0


async def test_a_handler_that_outlives_its_stop_settles_and_copies_nothing(url: str, mq: AceMQ, queue: str) -> None:
    release, ended = asyncio.Event(), asyncio.Event()

    async def stubborn(message: Message[int]) -> Ack:
        while not release.is_set():
            try:
                await release.wait()
            except asyncio.CancelledError:
                continue
        ended.set()
        return Ack.reject("too late")

    busy = await acemq.connect(url)
    consumer = await busy.consume(queue, int, stubborn)
    await mq.send(queue, 1)
    await until(lambda: consumer.in_flight == 1)
    drained = await busy.close(timedelta(milliseconds=100))
    assert drained.abandoned == 1
    release.set()
    await ended.wait()
    await all_back(mq, queue, 1)
    assert (await mq.depth(f"{queue}.dlq")).ready == 0
    assert consumer.counters.rejected == 0


async def test_a_handler_that_runs_may_use_its_connection_while_that_closes(url: str, mq: AceMQ, queue: str) -> None:
    busy, gate, asked = await acemq.connect(url), asyncio.Event(), asyncio.Queue[asyncio.Future[Receipt]]()
    dead, prices = f"{queue}.dlq", f"{queue}.prices"

    async def write() -> None:
        while True:
            written = await asked.get()
            written.set_result(await busy.send(dead, "by another task"))

    async def handle(message: Message[str]) -> None:
        await gate.wait()
        await busy.declare(Topology().queue(prices))
        await busy.send(dead, "by the handler")
        await asked.put(written := asyncio.get_running_loop().create_future())
        await written
        assert (await busy.request("", f"{queue}.price", "?", int)) == 7
        assert await busy.exists(prices)
        assert await busy.pull(prices, int) is None
        with pytest.raises(ClosedError):
            await busy.consume(prices, int, lambda message: None)

    async def price(message: Message[str]) -> int:
        return 7

    await mq.declare(Topology().queue(f"{queue}.price"))
    writer = asyncio.create_task(write())
    await busy.respond(f"{queue}.price", str, price)
    consumer = await busy.consume(queue, str, handle, retry=RetryPolicy.none())
    await mq.send(queue, "question")
    await until(lambda: consumer.in_flight == 1)
    closing = asyncio.ensure_future(busy.close())
    await until(lambda: consumer.state is ConsumerState.DRAINING)
    gate.set()
    assert (await closing).handled == 1
    writer.cancel()
    assert consumer.counters.acked == 1
    left = await mq.pull_many(dead, str)
    assert [each.payload for each in left] == ["by the handler", "by another task"]
    for each in (prices, f"{queue}.price", f"{queue}.price.dlq", f"{queue}.price.parked"):
        await mq.delete(each)


@pytest.mark.parametrize("where", ["handler", "task group"])
async def test_what_a_handler_lacks_because_of_a_stop_costs_its_message_no_attempt(
    url: str, mq: AceMQ, queue: str, where: str
) -> None:
    busy, gate = await acemq.connect(url), asyncio.Event()

    async def start_another() -> None:
        await busy.consume(f"{queue}.dlq", int, lambda message: None)

    async def handle(message: Message[int]) -> None:
        await gate.wait()
        if where == "handler":
            await start_another()
        async with asyncio.TaskGroup() as group:
            group.create_task(start_another())

    consumer = await busy.consume(queue, int, handle, retry=RetryPolicy.none())
    await mq.send(queue, 1)
    await until(lambda: consumer.in_flight == 1)
    closing = asyncio.ensure_future(busy.close())
    await until(lambda: consumer.state is ConsumerState.DRAINING)
    gate.set()
    await closing
    await all_back(mq, queue, 1)
    again = await mq.pull(queue, int)
    assert again is not None
    assert again.attempt == 1


async def test_a_later_and_shorter_limit_shortens_a_stop_and_no_limit_does_not(url: str, mq: AceMQ, queue: str) -> None:
    busy, gate = await acemq.connect(url, close_timeout=timedelta(milliseconds=100)), asyncio.Event()

    async def slow(message: Message[int]) -> None:
        await gate.wait()

    consumer = await busy.consume(queue, int, slow)
    await mq.send(queue, 1)
    await until(lambda: consumer.in_flight == 1)
    draining = asyncio.ensure_future(consumer.close(timedelta(minutes=5)))
    await until(lambda: consumer.state is ConsumerState.DRAINING)
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(consumer.close(), 0.3)
    closing = asyncio.ensure_future(busy.close(timedelta(minutes=5)))
    await asyncio.sleep(0)  # the task makes its call first
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(busy.close(), 0.3)
    assert consumer.in_flight == 1
    began = time.monotonic()
    await asyncio.wait_for(busy.close(timedelta(milliseconds=100)), LIMIT_SECONDS)
    if is_virtual():
        assert time.monotonic() - began < 2
    assert (await draining).abandoned == (await closing).abandoned == 1
    await all_back(mq, queue, 1)


async def test_every_caller_of_close_gets_the_same_answer(url: str, queue: str) -> None:
    busy = await acemq.connect(url)
    first, second = await asyncio.gather(busy.close(), busy.close())
    assert first is second
    assert await busy.close() is first
    with pytest.raises(ClosedError):
        await busy.pull(queue, int)


async def test_leaving_the_block_of_a_consumer_finishes_what_runs(mq: AceMQ, queue: str) -> None:
    started, finished = asyncio.Event(), 0

    async def handle(message: Message[int]) -> None:
        nonlocal finished
        started.set()
        await asyncio.sleep(0.05)
        finished += 1

    await mq.send(queue, 1)
    async with mq.consume(queue, int, handle):
        await started.wait()
    assert finished == 1
    assert (await mq.depth(queue)).ready == 0


@pytest.mark.parametrize("stop", ["consumer", "connection"])
async def test_a_handler_that_asks_for_a_stop_which_another_has_asked_for_does_not_hold_it_up(
    url: str, mq: AceMQ, queue: str, stop: str
) -> None:
    busy = await acemq.connect(url, close_timeout=NEVER)
    started, both = asyncio.Event(), asyncio.Event()

    async def last_one(message: Message[int]) -> None:
        started.set()
        await both.wait()
        await stopped.close()

    consumer = await busy.consume(queue, int, last_one)
    stopped = consumer if stop == "consumer" else busy
    await mq.send(queue, 1)
    await started.wait()
    stopping = asyncio.ensure_future(stopped.close())
    await until(lambda: consumer.state is ConsumerState.DRAINING)
    both.set()
    await asyncio.wait_for(stopping, LIMIT_SECONDS)
    await busy.close()
    assert consumer.counters.acked == 1
    assert (await mq.depth(queue)).ready == 0


async def test_a_handler_of_a_batch_that_asks_for_a_stop_under_way_is_not_waited_for(mq: AceMQ, queue: str) -> None:
    started, both = asyncio.Event(), asyncio.Event()

    async def last_ones(batch: Batch[int]) -> None:
        started.set()
        await both.wait()
        await consumer.close()

    consumer = await mq.consume_batches(queue, int, last_ones, most=1)
    await mq.send(queue, 1)
    await started.wait()
    stopping = asyncio.ensure_future(consumer.close())
    await until(lambda: consumer.state is ConsumerState.DRAINING)
    both.set()
    await asyncio.wait_for(stopping, 5 if is_virtual() else LIMIT_SECONDS)


@pytest.mark.parametrize("verb", ["exists", "apply", "subscribe"])
async def test_what_was_starting_while_its_connection_closed_is_closed_and_handles_nothing(
    name: str, verb: Literal["exists", "apply", "subscribe"]
) -> None:
    broker, handled, gate = MemoryBroker.named(name), list[int](), asyncio.Event()

    async def slow(message: Message[int]) -> None:
        await gate.wait()

    async def handle(message: Message[int]) -> None:
        handled.append(message.payload)

    async with acemq.connect(f"memory://{name}") as mq:
        await mq.declare(Topology().queue("q").queue("slow"))
        busy = await mq.consume("slow", int, slow)
        await mq.send("slow", 0)
        await mq.send("q", 1)
        await until(lambda: busy.in_flight == 1)
        broker.stall(verb)
        opening = asyncio.ensure_future(mq.consume("q", int, handle).__aenter__())
        await asyncio.sleep(0)
        closing = asyncio.ensure_future(mq.close())
        await until(lambda: busy.state is ConsumerState.DRAINING)
        broker.release(verb)
        with pytest.raises(ClosedError):
            await opening
        gate.set()
        assert (await closing).finished
    assert handled == []
    async with acemq.connect(f"memory://{name}") as mq:
        await all_back(mq, "q", 1)


async def test_a_consumer_or_receiving_that_is_closed_while_it_starts_subscribes_to_nothing(name: str) -> None:
    broker = MemoryBroker.named(name)
    async with acemq.connect(f"memory://{name}") as mq:
        await mq.declare(Topology().queue("q"))
        await mq.send("q", 1)
        broker.stall("subscribe")
        openings = [
            asyncio.ensure_future(mq.consume("q", int, lambda message: None).__aenter__()),
            asyncio.ensure_future(mq.receive("q", int).__aenter__()),
        ]
        await until(lambda: len(list(runtime_of(mq).consumers)) == 2)
        starting = list(runtime_of(mq).consumers)
        assert {type(each) for each in starting} == {acemq.Consumer, MessageStream}
        for each in starting:
            await each.close()
        broker.release("subscribe")
        for opening in openings:
            with pytest.raises(ClosedError, match="closed while it started"):
                await opening
        assert [each.state for each in starting] == [ConsumerState.CLOSED] * 2
        assert list(runtime_of(mq).consumers) == []
        await all_back(mq, "q", 1)


async def test_a_pulled_message_that_waits_for_its_retry_ends_with_the_connection_and_keeps_its_attempt(
    name: str, diagnostics: list[Diagnostic]
) -> None:
    kept = MemoryBroker.named(name, profile=Profile.RABBITMQ)  # where a wait without a rung is spent in the call
    busy = await acemq.connect(f"memory://{name}", on_diagnostic=diagnostics.append)
    await busy.declare(Topology().queue("orders"))
    await busy.send("orders", 1)
    pulled = await busy.pull("orders", int)
    assert pulled is not None
    retrying = asyncio.ensure_future(pulled.retry("later", delay=timedelta(seconds=30)))
    await until(lambda: [each.name for each in diagnostics] == [RUNG_MISSING])
    await busy.close()
    assert retrying.done()
    assert not await retrying
    assert len(diagnostics) == 1
    async with acemq.connect(f"memory://{name}") as mq:
        again = await mq.pull("orders", int)
        assert again is not None
        assert again.attempt == 1
    assert kept is MemoryBroker.named(name)


async def test_a_pulled_message_on_its_way_to_the_dead_letters_lands_before_the_connection_is_closed(name: str) -> None:
    broker = MemoryBroker.named(name)
    async with acemq.connect(f"memory://{name}") as mq:
        await mq.declare(Topology().queue("orders").queue("orders.dlq"))
        async with acemq.connect(f"memory://{name}") as busy:
            await mq.send("orders", 1)
            pulled = await busy.pull("orders", int)
            assert pulled is not None
            broker.stall("publish")
            rejecting = asyncio.ensure_future(pulled.reject("bad"))
            await asyncio.sleep(0)
            closing = asyncio.ensure_future(busy.close())
            await asyncio.sleep(0)
            broker.release("publish")
            await closing
            assert await rejecting
        assert (await mq.depth("orders")).ready == 0
        assert (await mq.depth("orders.dlq")).ready == 1


async def test_a_handler_that_stops_its_consumer_leaves_no_worker_behind():
    async with acemq.connect("memory://") as mq:

        async def handle(message):
            await consumer.close()

        await mq.declare(Topology().queue("q"))
        before = asyncio.all_tasks()
        consumer = await mq.consume("q", int, handle)
        workers = asyncio.all_tasks() - before
        await mq.send("q", 1)
        await until(lambda: all(worker.done() for worker in workers))


FORKED = """
import asyncio, os
import acemq

async def in_child(mq):
    for call in (lambda: mq.send("q", "child"), lambda: mq.depth("q"), mq.health, mq.close):
        try:
            print(await asyncio.wait_for(call(), 5), flush=True)
        except acemq.LoopError as error:
            print("fork" in str(error), flush=True)

async def main():
    async with acemq.connect("memory://") as mq:
        await mq.declare(acemq.Topology().queue("q"))
        if os.fork() == 0:
            asyncio.run(in_child(mq))
            os._exit(0)
        os.wait()
        await mq.send("q", "parent")

asyncio.run(main())
"""


def test_a_forked_process_cannot_use_or_close_the_connection_of_its_parent():
    done = subprocess.run([sys.executable, "-c", FORKED], check=True, timeout=60, capture_output=True, text=True)
    assert done.stdout.splitlines() == ["True"] * 4, done.stderr
