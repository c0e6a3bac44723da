"""The frequent steps on PostgreSQL with an async engine, each in one round trip."""

import asyncio
import random
from collections.abc import Sequence
from datetime import timedelta
from functools import lru_cache, partial
from operator import itemgetter
from typing import Any

import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncEngine

from acemq._drivers.sql.errors import error_code
from acemq.errors import JobRefusedError, NotWaitingError
from acemq.jobs.stores.signals import PREFIX, accept, is_progress, prefixes_to_read
from acemq.jobs.stores.sql import postgresql_statements as sql
from acemq.jobs.stores.sql.database import CALL_SECONDS, JobDatabase
from acemq.jobs.stores.sql.ending import STRIPES
from acemq.jobs.stores.sql.kept_connection import KeptDriverConnection, has_given_up_wait
from acemq.jobs.stores.sql.notifications import Notifications
from acemq.jobs.stores.sql.postgresql_fetch import FastFetches
from acemq.jobs.stores.sql.postgresql_insert import JobBatch
from acemq.jobs.stores.sql.results import NewStep, to_encoded
from acemq.jobs.stores.sql.rows import Row, maybe_microseconds, to_array, to_microseconds, to_time
from acemq.jobs.stores.sql.schema import TableLayout
from acemq.jobs.stores.sql.transaction import ROWS_PER_STATEMENT
from acemq.jobs.stores.sql.turns import Turns
from acemq.jobs.values import (
    Fetched,
    Inserted,
    JobFetchRequest,
    JobOutcome,
    JobState,
    NewJob,
    Signal,
    Start,
    Succeed,
)

_DUPLICATE_KEY = "23505"
_MIN_POOL = 3
"""Smallest pool of an application of which two connections are kept."""


class FastSteps:
    """The frequent steps. Each returns `None` if its case is not the frequent one."""

    def __init__(
        self, database: JobDatabase, layout: TableLayout, turns: Turns, notifications: Notifications, *, is_own: bool
    ) -> None:
        self._layout = layout
        pool_size = getattr(database.sync_engine.pool, "size", lambda: 0)()
        keeps = is_own or pool_size >= _MIN_POOL
        self._inserting = KeptDriverConnection(database, keeps=is_own)
        self._fetching = KeptDriverConnection(database, keeps=keeps)
        self._settling = KeptDriverConnection(database, keeps=keeps)
        # On a program's engine, only the worker's connections are kept, and a settlement may wait for a lock.
        self._recording = self._inserting if is_own else self._fetching
        self._turn_of_keys = asyncio.Lock()
        """Jobs with dedupe keys come singly. They queue here, so that other calls wait for at most one of them."""
        self._channel = notifications.channel
        self._changes = notifications.changes
        self._can_settle = False
        self.expects_locks = False
        """Whether a job with a lock may have ended here. Until then, the server is spared the longer statement."""
        self._fetches = FastFetches(self._fetching, turns, partial(self._pass_on_locks, self._fetching))
        self._stripe = random.randrange(STRIPES)

    def name_tables(self) -> None:
        """Write the statements. The store calls it when it opens, and knows the schema of its tables."""
        names = sql.table_names(self._layout.known())
        self._start = sql.START.format_map(names)
        self._succeed = sql.SUCCEED.format_map(names)
        self._succeed_and_pass_on = sql.SUCCEED_AND_PASS_ON.format_map(names)
        self._pass_on = sql.PASS_ON.format_map(names)
        self._record_steps = sql.RECORD_STEPS.format_map(names)
        self._steps = sql.STEPS.format_map(names)
        self._wait = sql.WAIT.format_map(names)
        self._wake = sql.WAKE.format_map(names)
        self._fetches.name_tables(names)

    async def close(self) -> None:
        for each in (self._inserting, self._fetching, self._settling):
            await each.close()

    async def insert(self, now: int | None, jobs: Sequence[NewJob]) -> list[Inserted] | None:
        """Jobs with a lock stay blocked until their follow-ups are handled, as `pass_on_new_locks` does."""
        batch = JobBatch.of(jobs, now)
        if batch is None or (batch.needs.locks and len(jobs) > ROWS_PER_STATEMENT):
            return None
        text, values = batch.for_own_connection(self._layout.known(), self._channel)
        rows = await (self._insert_with_key(text, values) if batch.needs.key else self._inserting.fetch(text, *values))
        if not rows:
            return None
        if (owner := rows[0]["owner"]) is not None:
            return [Inserted(owner, was_new=False)]
        return [Inserted(job.id) for job in jobs]

    async def _insert_with_key(self, text: str, values: Sequence[Any]) -> Sequence[Row]:
        """Returns no row if an open transaction has the key. The general step waits for that on its own connection."""
        try:
            async with asyncio.timeout(CALL_SECONDS), self._turn_of_keys:
                return await self._inserting.fetch(text, *values)
        except Exception as error:
            if not has_given_up_wait(error):
                raise
            return ()

    async def pass_on_new_locks(self, now: int | None) -> None:
        await self._pass_on_locks(self._inserting, now)

    async def fetch(self, now: int | None, request: JobFetchRequest) -> Fetched | None:
        if not self._can_settle:  # connect and prepare now: the first end may come late in a drain
            await self.settle(now, ())
            self._can_settle = True
        return await self._fetches.fetch(now, request)

    async def _pass_on_locks(self, connection: KeptDriverConnection, now: int | None) -> bool:
        """Return whether no follow-up is left for the general fetch."""
        (row,) = await connection.fetch(self._pass_on, now, self._channel)
        self._changes.notify(row["queues"])
        return bool(row["is_done"])

    async def start(self, now: int | None, starts: Sequence[Start]) -> list[bool] | None:
        """`None`: some of them were not started, for whatever reason. It is safe to start all again."""
        if any(each.rate or each.group_limit or not each.runs_handler for each in starts):
            return None
        rows = [
            (each.job.id, each.job.fence, *_terms(each.lease, each.max_attempts, each.max_age, each.retry_after_crash))
            for each in starts
        ]
        rows.sort(key=itemgetter(0))
        (started,) = await self._fetching.fetch(self._start, now, *map(to_array, _columns(rows, 6)))
        return [True] * len(starts) if started["count"] == len(starts) else None

    async def settle(self, now: int | None, outcomes: Sequence[JobOutcome]) -> list[bool | None]:
        """`None` for each outcome that is left to the general step."""
        if any(
            type(each) is not Succeed or each.completed or each.duplicate_of or each.note or each.progress
            for each in outcomes
        ):
            return [None] * len(outcomes)
        # The rows are locked in order. Otherwise a heartbeat and a settlement would wait for each other.
        runs = sorted([(each.job.id, each.job.fence, place) for place, each in enumerate(outcomes)])
        ids, fences, places = _columns(runs, 3)
        results = _results_of([outcomes[place] for _, _, place in runs])
        values = (now, to_array(ids), to_array(fences), self._stripe, len(ids), *results)
        text, more = (self._succeed_and_pass_on, [self._channel]) if self.expects_locks else (self._succeed, [])
        try:
            (row,) = await self._settling.fetch(text, *values, *more)
        except Exception as error:
            if error_code(error) != _DUPLICATE_KEY:
                raise
            return [None] * len(outcomes)  # one of them was stored twice, and is in the archive already
        self.expects_locks |= row["has_more"]
        written: list[bool | None] = [None if row["has_more"] else False] * len(outcomes)
        for number in row["numbers"]:
            written[places[number - 1]] = True
        return written

    async def record_steps(self, steps: Sequence[NewStep]) -> list[bool]:
        """Return for each step whether it is recorded. It is not if its job is locked, or belongs to another run."""
        rows = [
            (job.id, job.fence, name, result.payload, result.content_type, is_progress(name))
            for job, name, result in steps
        ]
        recorded = {row["number"] for row in await self._recording.fetch(self._record_steps, *_columns(rows, 6))}
        return [place + 1 in recorded for place in range(len(steps))]

    async def steps(self, ids: Sequence[str]) -> Sequence[Row]:
        return await self._inserting.fetch(self._steps, ids)

    async def wake(self, now: int | None, signal: Signal) -> str | None:
        """Store a signal that counts for a suspended job, and return the job's queue."""
        rows = await self._inserting.fetch(self._wait, now, signal.job_id, PREFIX, list(prefixes_to_read(signal)))
        if not rows:
            return None
        steps = {row["name"]: to_encoded(row) for row in rows}
        try:
            accepted = accept(signal, JobState.PENDING, steps, to_time(rows[0]["now"]))
            if accepted is None or not accepted.counts:
                return None
            value = (accepted.entry, signal.value.payload, signal.value.content_type)
            receipt = (accepted.receipt_entry, accepted.receipt.payload, accepted.receipt.content_type)
            woken = await self._inserting.fetch(self._wake, now, signal.job_id, *value, self._channel, *receipt)
        except JobRefusedError, NotWaitingError:  # the general step may know a better reason
            return None
        except Exception as error:
            if not has_given_up_wait(error):
                raise
            return None
        return woken[0]["queue"] if woken else None


def _results_of(outcomes: Sequence[JobOutcome]) -> tuple[object, ...]:
    rows = [
        (number, result.value.payload, result.value.content_type, to_microseconds(result.keep))
        for number, each in enumerate(outcomes, 1)
        if type(each) is Succeed and (result := each.result)
    ]
    if not rows:
        return (None,) * 4  # NULL unnests to no row, and costs a driver less than an empty array.
    numbers, payloads, content_types, keeps = _columns(rows, 4)
    return to_array(numbers), payloads, content_types, to_array(keeps)


@lru_cache(maxsize=256)
def _terms(lease: timedelta, attempts: int | None, age: timedelta | None, again: bool) -> tuple[int | None, ...]:
    return to_microseconds(lease), attempts, maybe_microseconds(age), int(again)


def _columns(rows: Sequence[tuple[Any, ...]], count: int) -> list[Sequence[Any]]:
    return list(zip(*rows, strict=True)) if rows else [()] * count


def can_use(engine: AsyncEngine | sa.Engine) -> bool:
    return isinstance(engine, AsyncEngine) and engine.name == "postgresql" and engine.driver in ("asyncpg", "psycopg")
