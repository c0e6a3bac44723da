"""Group J: losing the connection."""

import asyncio
import gc
import time
from datetime import timedelta

from acemq.core.retry import Backoff
from acemq.core.transport import Phase, PublishResult, Settled, SubscriptionPhase
from acemq.testing.conformance.hooks import Hooks
from acemq.testing.conformance.publishing import FAILED, REFUSED, ROUTED, outcomes
from acemq.testing.conformance.receiving import numbered
from acemq.testing.conformance.runner import scenario
from acemq.testing.conformance.workbench import Workbench, outgoing

SECOND = timedelta(seconds=1)
RESTORED_WITHIN = timedelta(seconds=15)


class RecoveryScenarios(Hooks):
    @scenario("C-099", "subscriptions recover without a reference to them")
    async def test_c099_subscriptions_come_back(self, workbench: Workbench) -> None:
        queues = [await workbench.queue(word) for word in "ab"]
        sinks = [(await workbench.consume(queue, accept=True))[0] for queue in queues]
        gc.collect()
        generation = workbench.transport.state.generation
        await workbench.lose_connection()
        await workbench.eventually(
            lambda: (
                workbench.transport.state.generation == generation + 1
                and workbench.transport.state.phase is Phase.CONNECTED
            ),
            "the connection is back",
            within=workbench.timing.recovery,
            seen=lambda: workbench.transport.state,
        )
        for queue, sink in zip(queues, sinks, strict=True):
            await workbench.send(queue, b"after")
            await workbench.wait_for(sink, 1, within=workbench.timing.recovery)
            assert sink.states[-1].phase is SubscriptionPhase.ACTIVE

    @scenario("C-100", "cut in the middle of a hundred publishes")
    async def test_c100_cut_in_the_middle(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        await workbench.send(queue, b"first")
        calls = [asyncio.create_task(workbench.publish_one(outgoing(queue, body))) for body in numbered(100)]
        await asyncio.sleep(0)
        await workbench.faults.cut()
        results = await asyncio.gather(*calls)
        assert {result.outcome for result in results} <= {ROUTED, REFUSED, FAILED}
        await workbench.wait_for_phase(Phase.CONNECTED, within=workbench.timing.recovery)
        reader = await workbench.open()  # if all publishes ended before the cut, the sender may not have noticed it yet
        found = {got.body for got in await workbench.drain(queue, via=reader)}
        routed = {body for body, result in zip(numbered(100), results, strict=True) if result.outcome is ROUTED}
        refused = {body for body, result in zip(numbered(100), results, strict=True) if result.outcome is REFUSED}
        assert routed <= found
        assert not refused & found

    @scenario("C-101", "connections are refused for six seconds")
    async def test_c101_refused_for_a_while(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        attempts = list[int]()
        async with workbench.refused():
            await workbench.faults.cut()
            await workbench.eventually(
                lambda: workbench.transport.state.phase is Phase.RECONNECTING, "the loss is noticed"
            )
            end = workbench.now() + 6
            while workbench.now() < end:
                began = workbench.now()
                result = await workbench.publish_one(outgoing(queue), within=SECOND)
                assert result.outcome is REFUSED
                assert workbench.now() - began <= 1 + workbench.late.total_seconds()
                attempts.append(workbench.transport.state.dials)
        assert attempts == sorted(attempts)
        assert 1 <= attempts[-1] <= 40  # 20 for each connection; a transport may have two
        result = await workbench.publish_one(outgoing(queue), within=Backoff().ceiling + workbench.timing.recovery)
        assert result.outcome is ROUTED

    @scenario("C-102", "closing while it reconnects")
    async def test_c102_closing_while_it_dials(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        t = await workbench.open()
        async with workbench.refused():
            await workbench.faults.cut()
            await workbench.wait_for_phase(Phase.RECONNECTING, via=t)
            pending = asyncio.create_task(workbench.publish_one(outgoing(queue), via=t, within=timedelta(seconds=30)))
            await workbench.quiet_period()
            began = workbench.now()
            await t.close(SECOND)
            assert workbench.now() - began <= 2 + workbench.late.total_seconds()
            assert (await pending).outcome is REFUSED
        await workbench.sleep(timedelta(seconds=2))
        assert t.state.phase is Phase.CLOSED
        await workbench.wait_for_phase(Phase.CONNECTED, within=2 * workbench.timing.recovery)

    @scenario("C-103", "a connection that goes silent")
    async def test_c103_a_silent_link(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        sink, subscription = await workbench.consume(queue, accept=True)
        if not workbench.waiter.moves_clock:
            async with workbench.swallowed():
                await workbench.wait_for_phase(Phase.RECONNECTING, within=workbench.timing.silence)
        else:
            async with workbench.swallowed():
                await workbench.quiet_period()
        await workbench.wait_until_active(subscription, within=2 * workbench.timing.recovery)
        await workbench.wait_for_phase(Phase.CONNECTED, within=2 * workbench.timing.recovery)
        await workbench.send(queue, b"after")
        await workbench.wait_for(sink, 1, within=workbench.timing.recovery)

    @scenario("C-104", "the server is restarted", "durable")
    async def test_c104_restarted(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        await workbench.send(queue, *numbered(50))
        sink, subscription = await workbench.consume(queue, prefetch=5)
        await workbench.wait_for(sink, 5)
        await workbench.faults.restart()
        await workbench.wait_for_phase(Phase.CONNECTED, within=3 * workbench.timing.recovery)
        await workbench.wait_until_active(subscription, within=3 * workbench.timing.recovery)
        # Unacknowledged messages stay leased, or are delivered again if they belonged to the connection.
        handled = set[bytes]()
        seen = 0
        while len(handled) < 50:
            await workbench.wait_for(sink, seen + 1)
            fresh = sink.deliveries[seen:]
            seen = len(sink.deliveries)
            answers = await workbench.accept(fresh)
            handled |= {got.body for got, answer in zip(fresh, answers, strict=True) if answer is Settled.DONE}
        assert handled == set(numbered(50))

    @scenario("C-105", "everything on the server is gone")
    async def test_c105_wiped(self, workbench: Workbench) -> None:
        exchange, (queue,) = await workbench.fan_out("q")
        sink, subscription = await workbench.consume(queue, accept=True)
        await workbench.faults.wipe()
        await workbench.eventually(
            lambda: subscription.state.gap and subscription.state.phase is SubscriptionPhase.ACTIVE,
            "the topology is back, with a gap",
            within=RESTORED_WITHIN + 2 * workbench.timing.recovery,
            seen=lambda: subscription.state,
        )
        result = await workbench.publish_one(
            outgoing("key", b"new", exchange=exchange), within=workbench.timing.recovery
        )
        assert result.outcome is ROUTED
        await workbench.wait_for(sink, 1)
        assert sink.bodies == [b"new"]

    @scenario("C-106", "the queue of a subscription is deleted")
    async def test_c106_its_queue_is_deleted(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        other = await workbench.open()
        sink, subscription = await workbench.consume(queue, accept=True)
        assert await other.delete(queue)
        await workbench.eventually(
            lambda: subscription.state.phase is SubscriptionPhase.RECOVERING and subscription.state.error,
            "it says what is wrong",
            seen=lambda: subscription.state,
        )
        assert queue in (subscription.state.error or "")
        began = time.monotonic()
        await asyncio.sleep(0)
        assert time.monotonic() - began < 0.5
        assert not await workbench.transport.exists(queue)
        await workbench.apply(workbench.queue_topology(queue))
        await workbench.wait_until_active(subscription)
        await workbench.send(queue, b"after")
        await workbench.wait_for(sink, 1)

    @scenario("C-107", "three lost connections in three seconds")
    async def test_c107_three_cuts(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        await workbench.send(queue, *numbered(50))
        sink, subscription = await workbench.consume(queue, prefetch=5, accept=True)
        for _ in range(3):
            await workbench.faults.cut()
            await workbench.sleep(SECOND)
        await workbench.wait_until_active(subscription, within=2 * workbench.timing.recovery)
        await workbench.eventually(lambda: set(sink.bodies) == set(numbered(50)), "every message was handled")
        await workbench.quiet_period()
        before = len(sink.deliveries)
        await workbench.send(queue, *numbered(50))
        await workbench.wait_for(sink, before + 50)
        await workbench.quiet_period()
        assert len(sink.deliveries) == before + 50  # one consumer is active, not four

    @scenario("C-108", "a broker that accepts no publishes")
    async def test_c108_blocked(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        other = await workbench.open()
        await workbench.send(queue, *numbered(50))
        async with workbench.blocked():
            # Some brokers report that they are blocked only to publishers.
            results: list[PublishResult] = []
            for _ in range(20):
                began = workbench.now()
                results.append(await workbench.publish_one(outgoing(queue, b"blocked"), within=SECOND / 2))
                assert workbench.now() - began <= 0.5 + workbench.late.total_seconds()
            assert set(outcomes(results)) <= {REFUSED, FAILED}
            assert (reason := _block_of(workbench))
            assert any(reason in str(result.error) for result in results)
            sink, _ = await workbench.consume(queue, prefetch=10, accept=True)
            await workbench.wait_for(sink, 50)
            began = workbench.now()
            await other.close(SECOND)
            assert workbench.now() - began <= 2 + workbench.late.total_seconds()
        await workbench.eventually(lambda: not _block_of(workbench), "it is free", within=workbench.timing.recovery)
        assert (await workbench.publish_one(outgoing(queue, b"after"))).outcome is ROUTED


def _block_of(workbench: Workbench) -> str | None:
    """The client of a cluster knows only of the shards to which it has published."""
    return workbench.transport.state.blocked or workbench.transport.state.partly_blocked
