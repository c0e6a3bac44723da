"""Group F: receiving and back-pressure."""

import asyncio
import logging
import random
import time
from datetime import timedelta
from statistics import median

import pytest

from acemq.core.transport import Delivery, QueueMissing, Settled, Settlement, Subscription, SubscriptionPhase, Verb
from acemq.testing.conformance.hooks import ZERO, Hooks
from acemq.testing.conformance.runner import scenario
from acemq.testing.conformance.workbench import Workbench

SECOND = timedelta(seconds=1)


def numbered(count: int) -> list[bytes]:
    return [b"%d" % number for number in range(count)]


def phase_of(subscription: Subscription) -> SubscriptionPhase:
    """Return the current phase. By an attribute, a type checker would assume that it does not change."""
    return subscription.state.phase


class ReceivingScenarios(Hooks):
    @scenario("C-052", "pulling from an empty queue", small=True)
    async def test_c052_an_empty_queue(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        wait = 2 * workbench.step
        began = workbench.now()
        assert list(await workbench.transport.pull(queue, most=10, wait=wait)) == []
        took = workbench.now() - began
        assert wait.total_seconds() - workbench.step.total_seconds() <= took
        assert took <= (wait + workbench.late).total_seconds()
        began = workbench.now()
        assert list(await workbench.transport.pull(queue, most=10, wait=ZERO)) == []
        assert workbench.now() - began <= workbench.late.total_seconds()

    @scenario("C-053", "a pull returns at most the number asked for", small=True)
    async def test_c053_never_more_than_asked_for(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        await workbench.send(queue, *numbered(10))
        pulled: list[Delivery] = []
        for _ in range(4):
            some = await workbench.transport.pull(queue, most=3, wait=workbench.settle_limit)
            assert len(some) <= 3
            pulled += some
        pulled += await workbench.take(queue, 10 - len(pulled)) if len(pulled) < 10 else []
        assert sorted(got.body for got in pulled) == sorted(numbered(10))

    @scenario("C-054", "receiving from a missing queue", small=True)
    async def test_c054_no_such_queue(self, workbench: Workbench) -> None:
        missing = workbench.name("missing")
        for ask in (
            workbench.transport.pull(missing, most=1, wait=ZERO),
            workbench.transport.subscribe(missing, workbench.sink(), prefetch=1),
            workbench.transport.purge(missing),
        ):
            with pytest.raises(QueueMissing, match=missing):
                await ask
        assert not await workbench.transport.exists(missing)

    @scenario("C-055", "a message comes while a pull waits", small=True)
    async def test_c055_a_waiting_pull(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        waiting = asyncio.create_task(workbench.transport.pull(queue, most=1, wait=timedelta(seconds=20)))
        await workbench.quiet_period()
        began = workbench.now()
        await workbench.send(queue, b"x")
        assert [got.body for got in await waiting] == [b"x"]
        assert workbench.now() - began <= workbench.late.total_seconds()

    @scenario("C-056", "an idle subscription is woken")
    async def test_c056_idle_pick_up(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        sink, _ = await workbench.consume(queue, accept=True)
        waits: list[float] = []
        for number in range(30):
            await workbench.sleep(timedelta(milliseconds=random.randrange(5, 60)))
            began = workbench.now()
            really = time.perf_counter()
            await workbench.send(queue, b"%d" % number)
            await workbench.wait_for(sink, number + 1)
            assert sink.times[-1] - began <= workbench.late.total_seconds()
            waits.append(sink.real_times[-1] - really)
        workbench.measured["pick-up p50, ms"] = round(median(waits) * 1000, 3)

    @scenario("C-057", "unacknowledged messages never exceed the prefetch", small=True)
    async def test_c057_prefetch(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        await workbench.send(queue, *numbered(100))
        sink, _ = await workbench.consume(queue, prefetch=5)
        await workbench.wait_for(sink, 5)
        await workbench.quiet_period()
        assert len(sink.deliveries) == 5
        assert await workbench.accept(sink.deliveries[:2]) == [Settled.DONE] * 2
        await workbench.wait_for(sink, 7)
        await workbench.quiet_period()
        assert len(sink.deliveries) == 7

    @scenario("C-058", "500 messages settled in random order")
    async def test_c058_settled_in_random_order(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        await workbench.send(queue, *numbered(500))
        sink, subscription = await workbench.consume(queue, prefetch=7)
        held: list[Delivery] = []
        seen = 0
        while seen < 500 or held:
            if len(sink.deliveries) == seen and not held:
                await workbench.wait_for(sink, seen + 1)
            held += sink.deliveries[seen:]
            seen = len(sink.deliveries)
            assert len(held) <= 7
            assert subscription.state.held == len(held)
            random.shuffle(held)
            most = random.randint(1, 7)
            done = held[:most]
            held = held[most:]
            assert set(await workbench.accept(done)) <= {Settled.DONE}
            for _ in range(random.randrange(3)):
                await asyncio.sleep(0)
        await workbench.quiet_period()
        assert sorted(sink.bodies) == sorted(numbered(500))

    @scenario("C-059", "two subscriptions share a queue")
    async def test_c059_two_share_a_queue(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        sinks = [(await workbench.consume(queue, prefetch=5, accept=True))[0] for _ in range(2)]
        for start in range(0, 200, 20):
            await workbench.send(queue, *numbered(200)[start : start + 20])
        await workbench.eventually(
            lambda: sum(len(sink.deliveries) for sink in sinks) >= 200,
            "all are delivered",
            within=4 * workbench.settle_limit,  # 40 fetches; their speed is not the subject
            seen=lambda: len(sinks[0].deliveries),
        )
        await workbench.quiet_period()
        assert sorted(sinks[0].bodies + sinks[1].bodies) == sorted(numbered(200))
        assert min(len(sink.deliveries) for sink in sinks) >= 10

    @scenario("C-060", "the deliveries of one consumer are hidden from others", "shares_messages", small=True)
    async def test_c060_what_one_holds(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        other = await workbench.open()
        await workbench.send(queue, *numbered(10))
        held = await workbench.take(queue, 5)
        sink, _ = await workbench.consume(queue, prefetch=20, via=other, accept=True)
        await workbench.wait_for(sink, 5)
        await workbench.quiet_period()
        assert sorted([*sink.bodies, *(got.body for got in held)]) == sorted(numbered(10))

    @scenario("C-061", "pausing and resuming")
    async def test_c061_pausing(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        sink, subscription = await workbench.consume(queue, prefetch=10)
        await workbench.send(queue, *numbered(5))
        await workbench.wait_for(sink, 5)
        subscription.pause()
        assert phase_of(subscription) is SubscriptionPhase.PAUSED
        await workbench.send(queue, *numbered(20))
        assert await workbench.accept(sink.deliveries) == [Settled.DONE] * 5
        await workbench.quiet_period()
        assert len(sink.deliveries) == 5
        sink.on_delivery = lambda delivery: workbench.run_soon(
            workbench.transport.settle([Settlement(delivery, Verb.ACCEPT)])
        )
        subscription.resume()
        await workbench.wait_for(sink, 25)
        assert sorted(sink.bodies[5:]) == sorted(numbered(20))
        assert phase_of(subscription) is SubscriptionPhase.ACTIVE

    @scenario("C-062", "stopping a subscription", small=True)
    async def test_c062_stopping(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        await workbench.send(queue, *numbered(50))
        sink, subscription = await workbench.consume(queue, prefetch=10)
        await workbench.wait_for(sink, 10)
        await subscription.stop()
        assert subscription.state.phase is SubscriptionPhase.STOPPED
        assert await workbench.accept(sink.deliveries) == [Settled.DONE] * 10
        await workbench.quiet_period()
        assert len(sink.deliveries) == 10
        await subscription.close()
        await workbench.drain(queue, 40)

    @scenario("C-063", "closing a subscription requeues its messages", small=True)
    async def test_c063_closing_gives_back(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        other = await workbench.open()
        await workbench.send(queue, *numbered(10))
        sink, subscription = await workbench.consume(queue, prefetch=10)
        await workbench.wait_for(sink, 10)
        await subscription.close()
        sink.ended = True
        got = await workbench.take(queue, 10, via=other, within=workbench.late)
        assert sorted(each.body for each in got) == sorted(numbered(10))
        assert await workbench.accept(sink.deliveries) == [Settled.STALE] * 10
        assert await workbench.accept(got, via=other) == [Settled.DONE] * 10

    @scenario("C-064", "closing a transport requeues pulled messages", small=True)
    async def test_c064_closing_gives_back_what_was_pulled(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        other = await workbench.open()
        await workbench.send(queue, *numbered(5))
        await workbench.take(queue, 5, via=other)
        await other.close(SECOND)
        got = await workbench.take(queue, 5, within=workbench.late)
        assert sorted(each.body for each in got) == sorted(numbered(5))

    @scenario("C-065", "one of two exclusive consumers is on standby", "exclusive")
    async def test_c065_exclusive(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        other = await workbench.open()
        first, one = await workbench.consume(queue, prefetch=3, accept=True, exclusive=True)
        second, two = await workbench.consume(queue, prefetch=3, via=other, accept=True, exclusive=True)
        assert two.state.phase is SubscriptionPhase.WAITING
        await workbench.send(queue, *numbered(100))
        await workbench.wait_for(first, 100)
        assert second.deliveries == []
        await workbench.wait_for_tasks()  # otherwise the second would get unacknowledged messages of the first
        await one.close()
        # Some brokers do not notify a standby consumer. It then becomes active at its next check.
        await workbench.eventually(
            lambda: two.state.phase is SubscriptionPhase.ACTIVE, "the second is active", within=workbench.timing.settle
        )
        await workbench.send(queue, *numbered(50))
        await workbench.wait_for(second, 50)
        if workbench.capabilities.ordering == "fifo":
            assert (first.bodies, second.bodies) == (numbered(100), numbered(50))

    @scenario("C-066", "the active exclusive consumer disappears", "exclusive")
    async def test_c066_an_exclusive_holder_disappears(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        holder = await workbench.open()
        other = await workbench.open()
        await workbench.send(queue, *numbered(20))
        first, _ = await workbench.consume(queue, prefetch=5, via=holder, exclusive=True)
        await workbench.wait_for(first, 5)
        second, _ = await workbench.consume(queue, prefetch=5, via=other, accept=True, exclusive=True)
        await workbench.faults.abandon(holder)
        await workbench.wait_for(second, 20, within=workbench.timing.takeover)
        assert set(second.bodies) == set(numbered(20))

    @scenario("C-067", "a sink that raises")
    async def test_c067_a_sink_that_raises(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        sink, subscription = await workbench.consume(queue, prefetch=20)

        def refuse(delivery: Delivery) -> None:
            if delivery.body == b"2":
                raise ValueError("a sink that raises")

        sink.on_delivery = refuse
        for number, body in enumerate(numbered(10)):
            await workbench.send(queue, body)
            await workbench.wait_for(sink, number + 1)
        assert len(workbench.logs.texts(logging.ERROR, "a sink that raises")) == 1
        assert sink.bodies == numbered(10)
        assert subscription.state.held == 10
        assert await workbench.accept(sink.deliveries) == [Settled.DONE] * 10
