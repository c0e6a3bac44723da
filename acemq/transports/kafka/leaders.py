"""Names the partitions whose leader does not answer while other nodes do. The client only goes on trying."""

import asyncio
from collections import defaultdict
from collections.abc import Callable, Collection
from contextlib import suppress

from acemq.errors import AcemqError
from acemq.transports.base.events import TimedEvent

from .admin import Admin, Partition
from .clients import log

_PAUSE_SECONDS = 5.0
_NAMED_PARTITIONS = 3


class LeaderWatch:
    """It asks the cluster only after the client has reported an error, and until each leader answers again."""

    def __init__(self, queue: str, admin: Admin, partitions: Callable[[], Collection[Partition]]) -> None:
        self.problem: str | None = None
        self.suspected = TimedEvent()
        self._queue, self._admin, self._partitions = queue, admin, partitions

    async def run(self) -> None:
        earlier: dict[str | None, list[Partition]] = {}
        while earlier or await self.suspected.wait():
            await asyncio.sleep(_PAUSE_SECONDS)
            self.suspected.clear()
            with suppress(AcemqError):  # If no node answers, the connection says so.
                silent = await self._find_silent()
                # Only a second look counts, because the cluster replaces a dead leader by itself.
                self._report({node: silent[node] for node in silent if node in earlier})
                earlier = silent

    async def _find_silent(self) -> dict[str | None, list[Partition]]:
        """Return the partitions by their leader. `None`: they have none."""
        led = defaultdict[str | None, list[Partition]](list)
        for partition, node in sorted((await self._admin.leaders_of(self._partitions())).items()):
            led[node].append(partition)
        answers = await asyncio.gather(*(self._admin.is_answered(partitions[0]) for partitions in led.values()))
        return {node: led[node] for node, is_answered in zip(led, answers, strict=True) if not is_answered}

    def _report(self, silent: dict[str | None, list[Partition]]) -> None:
        problem = "; ".join(self._describe(node, silent[node]) for node in silent) or None
        if problem is not None and problem != self.problem:
            log.warning("%s", problem)
        self.problem = problem

    def _describe(self, node: str | None, partitions: list[Partition]) -> str:
        named = ", ".join(f"partition {number} of topic {topic!r}" for topic, number in partitions[:_NAMED_PARTITIONS])
        more = len(partitions) - _NAMED_PARTITIONS
        cause = "there is no leader" if node is None else f"the leader {node} does not answer"
        return f"{self._queue!r} cannot read {named}{f' and {more} more' if more > 0 else ''}, because {cause}"
