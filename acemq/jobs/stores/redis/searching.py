"""Finds the jobs of a filter, in steps that each read a bounded part of one list."""

import heapq

from acemq.jobs.stores.redis.encoding import STAMP_LENGTH, stamp, to_datetime
from acemq.jobs.stores.redis.runner import RedisJobRunner
from acemq.jobs.stores.sagas import stored_filter
from acemq.jobs.values import Cursor, JobFilter, Place

_FIELDS = (
    "tag", "schedule", "fault", "reason", "queue", "task", "created_by", "state", "group", "lock", "dedupe_key",
    "error",
)  # fmt: skip


def entry_of(cursor: Cursor) -> str:
    return stamp(cursor.at) + cursor.id


def cursor_of(entry: str) -> Cursor:
    return Cursor(to_datetime(int(entry[:STAMP_LENGTH])), entry[STAMP_LENGTH:])


class JobSearch:
    def __init__(self, runner: RedisJobRunner, place: Place, match: JobFilter, after: Cursor | None = None) -> None:
        self._runner, self._place, self._match = runner, place, match
        self._first = stamp(match.since) if match.since else ""
        ends = stamp(match.until) if match.until else None, entry_of(after) if after else None
        self._before = min((end for end in ends if end), default=None)

    async def newest(self, most: int) -> list[Cursor]:
        lists, fields = await self._plan()
        found: list[str] = []
        for name in lists:
            oldest = found[-1] if found and len(found) == most else self._first
            found = heapq.nlargest(most, found + await self._search(name, fields, oldest, most))
        return [cursor_of(entry) for entry in found]

    async def count(self, most: int) -> int:
        """Return the number of jobs. Beyond `most` it may stop counting."""
        lists, fields = await self._plan()
        if fields:
            return len(await self.newest(most))
        return int(await self._runner.step("count", lists=lists, before=self._before, first=self._first))

    async def _plan(self) -> tuple[list[str], dict[str, str]]:
        """Return the lists to read, and the fields that remain to be compared job by job."""
        fields: dict[str, str] = {name: value for name in _FIELDS if (value := getattr(self._match, name)) is not None}
        if self._match.reason is not None and self._place is Place.DEAD:
            fields["reason"], mark, has_mark = stored_filter(self._match.reason)
            if mark:
                fields["mark"] = mark if has_mark else ""
        for name in ("tag", "schedule", *(("fault", "reason") if self._place is Place.DEAD else ())):
            if name in fields:
                return [f"{self._place}:{name}:{fields.pop(name)}"], fields
        queue = fields.pop("queue", None)
        task = fields.pop("task", None)
        routes = (route.split(" ") for route in await self._runner.step("routes"))
        return [
            f"{self._place}:group:{of_queue} {of_task}"
            for of_queue, of_task in routes
            if queue in (None, of_queue) and task in (None, of_task)
        ], fields

    async def _search(self, name: str, fields: dict[str, str], oldest: str, most: int) -> list[str]:
        found: list[str] = []
        before = self._before
        while len(found) < most:
            entries, before = await self._runner.step(
                "search", list=name, fields=fields, most=most - len(found), before=before, first=oldest
            )
            found += entries
            if not before:
                break
        return found
