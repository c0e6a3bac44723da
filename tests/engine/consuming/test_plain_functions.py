"""Handlers that are plain functions: their threads, and what the interpreter refuses them."""

import asyncio
import threading
from datetime import timedelta

import pytest

import acemq
from acemq import Ack, Message, RetryPolicy, Topology
from acemq.core.clock import MovableClock
from tests.support.waiting import LIMIT_SECONDS, until, until_async

SECOND = timedelta(seconds=1)


async def test_the_time_limit_begins_with_the_handler_and_not_with_the_wait_for_a_thread(name: str) -> None:
    clock, free, mailed = MovableClock(), threading.Event(), list[int]()

    def report(message: Message[int]) -> None:
        free.wait()

    def mail(message: Message[int]) -> None:
        mailed.append(message.payload)

    async with acemq.connect(f"memory://{name}", clock=clock, threads=1) as mq:
        await mq.declare(Topology().queue("reports").queue("mails"))
        reports = await mq.consume("reports", int, report)
        await mq.send("reports", 1)
        await until(lambda: reports.in_flight == 1)
        mails = await mq.consume(
            "mails",
            int,
            lambda message: mailed.append(message.payload),
            handler_timeout=SECOND,
            retry=RetryPolicy.none(),
        )
        await mq.send_many("mails", range(5))
        await until(lambda: mails.in_flight == 5)
        await clock.advance(60 * SECOND)
        free.set()
        await until(lambda: mails.counters.acked == 5)
        assert sorted(mailed) == [0, 1, 2, 3, 4]
        assert mails.counters.dead_lettered == 0


async def test_what_is_given_up_before_it_has_a_thread_does_not_run_and_keeps_its_attempt(name: str) -> None:
    free, started = threading.Event(), list[int]()

    def handle(message: Message[int]) -> None:
        started.append(message.payload)
        free.wait()

    async with acemq.connect(f"memory://{name}") as mq:
        await mq.declare(Topology().queue("mails"))
        busy = await acemq.connect(f"memory://{name}", threads=1)
        consumer = await busy.consume("mails", int, handle, concurrency=3)
        await mq.send_many("mails", range(3))
        await until(lambda: consumer.in_flight == 3 and started == [0])
        await busy.close(timedelta())
        free.set()

        async def all_back() -> bool:
            return (await mq.depth("mails")).ready == 3

        await until_async(all_back)
        assert [each.attempt for each in await mq.pull_many("mails", int)] == [1, 1, 1]
        assert started == [0]


async def test_each_consumer_has_as_many_threads_as_its_concurrency(name: str) -> None:
    together = threading.Barrier(40)

    def meet(message: Message[int]) -> None:
        together.wait(LIMIT_SECONDS)

    async with acemq.connect(f"memory://{name}") as mq:
        queues = [f"q{number}" for number in range(4)]
        consumers: list[acemq.Consumer] = []
        for queue in queues:
            await mq.declare(Topology().queue(queue))
            consumers.append(await mq.consume(queue, int, meet))
        for queue in queues:
            await mq.send_many(queue, range(10))
        await until(lambda: all(each.counters.acked == 10 for each in consumers))
        before = threading.active_count()
        for each in consumers:
            await each.close()
        await until(lambda: threading.active_count() <= before - 40)


@pytest.mark.parametrize("raised", [StopIteration("nothing found"), SystemExit(2)])
async def test_what_asyncio_cannot_bring_back_from_a_thread_is_a_failed_attempt(
    name: str, raised: BaseException
) -> None:
    def handle(message: Message[int]) -> None:
        if message.payload == 0:
            raise raised

    async with acemq.connect(f"memory://{name}") as mq:
        await mq.declare(Topology().queue("orders"))
        policy = RetryPolicy.fixed(2, timedelta())
        consumer = await mq.consume("orders", int, handle, concurrency=1, retry=policy)
        await mq.send_many("orders", [0, 1])
        await until(lambda: consumer.counters.dead_lettered == 1 and consumer.counters.acked == 1)
        letter = await mq.pull("orders.dlq", int)
        assert letter is not None
        assert letter.failure is not None
        assert f"exhausted 2 attempts: {type(raised).__name__}" in letter.failure.text


@pytest.mark.full
async def test_a_handler_waits_for_its_thread_on_a_machine_that_has_none_left(name: str) -> None:
    handled: list[int] = []

    def handle(message: Message[int]) -> Ack:
        handled.append(message.payload)
        return Ack.accept()

    async with acemq.connect(f"memory://{name}") as mq:
        await mq.declare(Topology().queue("orders"))
        consumer = await mq.consume("orders", int, handle, retry=RetryPolicy.none())
        before = threading.stack_size(1 << 47)  # larger than any address space: the system refuses each new thread
        try:
            with pytest.raises(RuntimeError, match="can't start new thread"):
                threading.Thread(target=print).start()
            await mq.send("orders", 1)
            await until(lambda: consumer.in_flight == 1)
            await asyncio.sleep(0)
        finally:
            threading.stack_size(before)
        await until(lambda: consumer.counters.acked == 1)
        assert handled == [1]
        assert consumer.counters.dead_lettered == 0
