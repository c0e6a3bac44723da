"""Group K: cancellation and disposal."""

import asyncio
import gc
from collections.abc import Awaitable
from datetime import timedelta

import msgspec

from acemq.core.transport import Delivery, Published
from acemq.testing.conformance.hooks import Hooks
from acemq.testing.conformance.receiving import numbered
from acemq.testing.conformance.runner import scenario
from acemq.testing.conformance.workbench import CALL_LIMIT, Workbench, outgoing

ROUNDS = 200
GROWTH = 5


async def cancelled(workbench: Workbench, call: Awaitable[object]) -> bool:
    """Start a call and cancel it at a random moment. Return whether it was cancelled before its end."""
    task = asyncio.ensure_future(call)
    await workbench.random_pause(4)
    task.cancel()
    try:
        await task
    except asyncio.CancelledError:
        return True
    return False


class CancellationScenarios(Hooks):
    @scenario("C-109", "200 pulls are cancelled")
    async def test_c109_pulls_are_cancelled(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        await workbench.send(queue, *numbered(200))
        seen: list[Delivery] = []
        for _ in range(200):
            pulling = asyncio.ensure_future(workbench.transport.pull(queue, most=1, wait=timedelta(seconds=1)))
            await workbench.random_pause(4)
            pulling.cancel()
            await asyncio.wait({pulling})
            if not pulling.cancelled():
                seen += pulling.result()
        lease = workbench.capabilities.lease.default if workbench.capabilities.lease is not None else timedelta()
        left = (
            await workbench.take(queue, 200 - len(seen), within=lease + workbench.settle_limit)
            if len(seen) < 200
            else []
        )
        assert sorted(got.body for got in (*seen, *left)) == sorted(numbered(200))

    @scenario("C-110", "every call is cancelled")
    async def test_c110_every_verb_is_cancelled(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        topology = workbench.queue_topology(workbench.name("beside"))
        await workbench.send(queue, *numbered(50))
        for got in await workbench.take(queue, 50):
            await cancelled(workbench, workbench.accept([got]))
        lease = workbench.capabilities.lease
        for _ in range(50):
            await cancelled(
                workbench,
                workbench.transport.depth(queue)
                if workbench.capabilities.depth != "none"
                else workbench.transport.exists(queue),
            )
            await cancelled(workbench, workbench.apply(topology))
            await cancelled(workbench, workbench.transport.renew([], lease.default if lease else CALL_LIMIT))
            await cancelled(workbench, workbench.transport.subscribe(queue, workbench.sink(), prefetch=3))
        await workbench.quiet_period()
        assert await workbench.transport.exists(queue)
        await workbench.transport.close(timedelta(seconds=1))
        await workbench.transport.open(within=CALL_LIMIT)
        await workbench.apply(topology)
        await workbench.quiet_period()
        await workbench.drain(queue)
        # A consumer that was not closed would keep some of these.
        later = [b"later " + body for body in numbered(20)]
        await workbench.send(queue, *later)
        arrived: list[Delivery] = []
        # One of the first 50 comes again at the end of its lease, if a cancelled call has left it unsettled.
        while (missing := len(later) - sum(got.body in later for got in arrived)) > 0:
            taken = await workbench.take(queue, missing)
            await workbench.accept(taken)
            arrived += taken
        arrived += await workbench.drain(queue)
        assert sorted(got.body for got in arrived if got.body not in numbered(50)) == sorted(later)

    @scenario("C-111", "200 subscriptions and 50 transports leave nothing behind")
    async def test_c111_nothing_is_left_behind(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        counts: list[tuple[int, int]] = []
        for number in range(1, ROUNDS + 1):
            await workbench.send(queue, b"x")
            sink, subscription = await workbench.consume(queue, prefetch=1)
            await workbench.wait_for(sink, 1)
            await workbench.accept(sink.deliveries)
            await subscription.close()
            workbench.sinks.clear()
            if number % 4 == 0:
                fresh = await workbench.open()
                assert (await workbench.publish_one(outgoing(queue, b"y"), via=fresh)).outcome is Published.ROUTED
                await fresh.close(timedelta(seconds=1))
                workbench.transports.remove(fresh)
                await workbench.drain(queue)
                del fresh
            del sink, subscription
            if number in (50, ROUNDS):
                await workbench.quiet_period()
                gc.collect()
                counts.append((len(asyncio.all_tasks()), transport_objects()))
        (tasks, objects), (tasks_after, objects_after) = counts
        assert tasks_after - tasks <= GROWTH
        assert objects_after - objects <= GROWTH
        await workbench.send(queue, b"z")
        await workbench.drain(queue, 1)


def transport_objects() -> int:
    """Count the objects of transports in memory, without values: a broker in this process may keep delayed ones."""
    return sum(
        str(type(each).__module__).startswith(("acemq.transports", "aiormq")) and not isinstance(each, msgspec.Struct)
        for each in gc.get_objects()
    )
