"""The operations of `acemq.jobs.stores.cancelled` in Redis."""

from collections.abc import AsyncGenerator, Sequence
from datetime import timedelta
from typing import Literal

from acemq.jobs.stores.cancelled import CANCELLED_PER_PAGE, Follower
from acemq.jobs.stores.redis.runner import RedisJobRunner


class RedisCancelledJobs:
    def __init__(self, runner: RedisJobRunner, kept: timedelta) -> None:
        self._runner, self._kept = runner, kept

    async def expired(self) -> AsyncGenerator[Sequence[str]]:
        after: str | Literal[False] = ""
        while after is not False:
            ids, after = await self._runner.step("cancelled", kept=self._kept, after=after, most=CANCELLED_PER_PAGE)
            yield ids

    async def followers(self, ids: Sequence[str]) -> Sequence[Follower]:
        followers: list[Follower] = []
        after = ""
        while ids:
            found, searched, after = await self._runner.step(
                "followers", ids=ids, kept=self._kept, after=after, most=CANCELLED_PER_PAGE
            )
            followers += (Follower(*each) for each in found)
            ids = ids[searched:]
        return followers

    async def delete(self, ids: Sequence[str]) -> int:
        deleted: int = await self._runner.step("delete_expired", ids=ids, kept=self._kept)
        return deleted
