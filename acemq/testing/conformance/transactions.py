"""Group M: publishing in a transaction of the caller."""

from collections.abc import Awaitable
from datetime import timedelta

from acemq.core.topology import Topology
from acemq.core.transport import Outgoing, Published
from acemq.testing.conformance.hooks import Hooks, Impossible, Transaction
from acemq.testing.conformance.receiving import numbered
from acemq.testing.conformance.runner import scenario
from acemq.testing.conformance.workbench import CALL_LIMIT, Workbench, outgoing

OPEN_FOR = timedelta(seconds=5)


async def publish(workbench: Workbench, within: Transaction, *batch: Outgoing) -> None:
    results = await workbench.transport.publish(batch, within=CALL_LIMIT, transaction=within.handle)
    assert [result.outcome for result in results] == [Published.ROUTED] * len(batch), results


class TransactionScenarios(Hooks):
    @scenario("C-115", "sent in a transaction, seen after its commit", "transactions")
    async def test_c115_seen_after_the_commit(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        sink, _ = await workbench.consume(queue, accept=True)
        async with workbench.suite.transaction() as mine:
            await publish(workbench, mine, *(outgoing(queue, body) for body in numbered(3)))
            await workbench.quiet_period()
            assert sink.deliveries == []
            await mine.commit()
        await workbench.wait_for(sink, 3, within=workbench.late)
        assert sink.bodies == numbered(3)

    @scenario("C-116", "a transaction that does not commit", "transactions")
    async def test_c116_no_commit(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        async with workbench.suite.transaction() as mine:
            await publish(workbench, mine, *(outgoing(queue, body) for body in numbered(3)))
            await mine.rollback()
        async with workbench.suite.transaction() as mine:
            await publish(workbench, mine, *(outgoing(queue, body) for body in numbered(3)))
        await workbench.quiet_period()
        assert await workbench.drain(queue) == []

    @scenario("C-117", "a savepoint that is rolled back", "transactions")
    async def test_c117_a_savepoint(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        async with workbench.suite.transaction() as mine:
            await publish(workbench, mine, outgoing(queue, b"outside"))
            async with mine.rolled_back():
                await publish(workbench, mine, outgoing(queue, b"inside"))
            await mine.commit()
        (got,) = await workbench.drain(queue, 1)
        assert got.body == b"outside"

    @scenario("C-118", "a fan-out in a transaction", "transactions")
    async def test_c118_a_fan_out(self, workbench: Workbench) -> None:
        exchange, queues = await workbench.fan_out("a", "b", "c")
        async with workbench.suite.transaction() as mine:
            await publish(workbench, mine, outgoing("", b"lost", exchange=exchange))
            await mine.rollback()
            await publish(workbench, mine, outgoing("", b"kept", exchange=exchange))
            await mine.commit()
        for queue in queues:
            assert [got.body for got in await workbench.drain(queue, 1)] == [b"kept"]

    @scenario("C-119", "a transaction that is left open", "transactions")
    async def test_c119_left_open(self, workbench: Workbench) -> None:
        if workbench.suite.one_writer:
            raise Impossible("the broker has one writer at a time, which waits for the open transaction")
        queue = await workbench.queue()
        other = await workbench.open()

        async def in_time(call: Awaitable[object], what: str) -> None:
            began = workbench.now()
            await call
            assert workbench.now() - began <= workbench.late.total_seconds(), what

        async with workbench.suite.transaction() as mine:
            await publish(workbench, mine, outgoing(queue, b"open"))
            end = workbench.now() + OPEN_FOR.total_seconds()
            while workbench.now() < end:
                await in_time(workbench.send(queue, b"x", via=other), "publish")
                (held,) = await other.pull(queue, most=1, wait=workbench.settle_limit)
                await in_time(workbench.accept([held], via=other), "settle")
                await in_time(
                    workbench.apply(Topology() | workbench.queue_topology(workbench.name("more")), via=other), "apply"
                )
            await mine.commit()
        (got,) = await workbench.drain(queue, 1)
        assert got.body == b"open"
