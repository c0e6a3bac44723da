"""Group L: depth and purge."""

from datetime import timedelta

import pytest

from acemq.core.transport import Depth, QueueMissing, Settled
from acemq.testing.conformance.hooks import Hooks
from acemq.testing.conformance.receiving import numbered
from acemq.testing.conformance.runner import scenario
from acemq.testing.conformance.workbench import Workbench


class DepthScenarios(Hooks):
    @scenario("C-112", "the depth of a queue", "depth")
    async def test_c112_depth(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        await workbench.send(queue, *numbered(7))
        held = await workbench.take(queue, 2)
        depth: Depth | None = None

        async def right() -> bool:
            nonlocal depth
            depth = await workbench.transport.depth(queue)
            return depth.ready == 5

        await workbench.eventually(right, "five are ready", seen=lambda: depth)
        assert depth is not None
        assert depth.held in ((2,) if workbench.capabilities.depth == "exact" else (2, None))
        assert depth.exact is (workbench.capabilities.depth == "exact")
        assert abs(depth.at - workbench.waiter.clock.now()) <= workbench.late + timedelta(seconds=1)
        workbench.measured["depth"] = workbench.capabilities.depth
        await workbench.accept(held)

    @scenario("C-113", "the depth of a missing queue", "depth")
    async def test_c113_no_such_queue(self, workbench: Workbench) -> None:
        missing = workbench.name("missing")
        with pytest.raises(QueueMissing, match=missing):
            await workbench.transport.depth(missing)
        assert not await workbench.transport.exists(missing)

    @scenario("C-114", "purging deletes ready messages only", small=True)
    async def test_c114_purge(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        await workbench.send(queue, *numbered(12))
        held = await workbench.take(queue, 2)
        await workbench.wait_for_depth(queue, 10)
        assert await workbench.transport.purge(queue) in (10, None)
        assert await workbench.accept(held) == [Settled.DONE] * 2
        await workbench.wait_for_depth(queue, 0)
        assert await workbench.drain(queue) == []
