"""A job store in Redis."""

import asyncio
from collections import Counter
from collections.abc import Sequence
from datetime import datetime, timedelta
from functools import lru_cache, partial
from typing import Any, Unpack

from msgspec.structs import replace

from acemq._drivers.redis import RedisAddress
from acemq.core.clock import Clock
from acemq.errors import ConfigurationError, JobRefusedError
from acemq.jobs.stores.deaths import Deaths
from acemq.jobs.stores.redis import rows
from acemq.jobs.stores.redis.controls import RedisJobControls
from acemq.jobs.stores.redis.rows import for_lua, from_lua, to_datetime, to_microseconds
from acemq.jobs.stores.redis.runner import RedisJobRunner
from acemq.jobs.stores.redis.schedules import RedisSchedules
from acemq.jobs.stores.rules import check_new_jobs, needs_room
from acemq.jobs.stores.shared_calls import SharedInserts
from acemq.jobs.stores.signals import SIGNAL, accept, is_progress, prefixes_to_read, signal_entry, state_for_signal
from acemq.jobs.values import (
    MAX_RESULT_BYTES,
    BreakerReport,
    BreakerState,
    EncodedResult,
    FencedId,
    Fetched,
    FetchedJob,
    Heartbeat,
    HeartbeatResult,
    Inserted,
    JobClaim,
    JobFetchRequest,
    JobOutcome,
    JobState,
    JobStoreCapabilities,
    NewJob,
    Recovered,
    Signal,
    Start,
    Watched,
)
from acemq.jobs.values.schedules import NODE_TIMEOUT
from acemq.stores.redis.key_store import RedisKeyOptions

MAX_CHARACTERS_PER_INSERT = 64_000_000
"""Redis serves no other client while it stores a batch, and closes the connection for a value above 512 MB."""

_permit_for_lua = lru_cache(maxsize=16)(for_lua)
"""A worker sends the same permit with each fetch until its next heartbeat."""


class RedisJobStore(RedisJobControls, RedisSchedules):
    """Keeps jobs in Redis 6.2 or newer: on a single server, behind sentinels, or on one node of a cluster.

        store = RedisJobStore("redis://localhost")

    The server needs `appendonly yes`, unless you pass `allow_loss`. Jobs cannot be enqueued in a database transaction.

    The store's script computes the names of its keys, so a server that demands each key in `KEYS` cannot run it.
    Redis serves no other client while it stores a batch. When its memory is full, new jobs raise
    `StoreUnavailableError`; workers and the retention continue, and can exceed `maxmemory`.

    On a cluster, several prefixes spread the load. While the store's slot moves, calls raise `StoreUnavailableError`
    and workers wait. A list of jobs uses one index: tag, schedule, fault, reason, or queue and task. Other fields of a
    filter are compared job by job, which is slow for a rare match among millions.
    """

    name = "redis"

    def __init__(
        self,
        url: str | RedisAddress,
        *,
        max_active: int = 100_000,
        clock: Clock | None = None,
        **options: Unpack[RedisKeyOptions],
    ) -> None:
        """`max_active`: most unfinished jobs that are not suspended; beyond it `insert` raises `StoreFullError`.
        All groups share it, so set it above the largest backlog of one group.

        `prefix`: all keys begin with `{prefix:jobs}`. Default: `acemq`.

        `clock`: replaces the clock of the server, for tests.
        """
        if type(max_active) is not int or not 0 < max_active < 2**53:
            raise ConfigurationError(f"max_active={max_active!r} must be a whole number, 1 or more")
        self.deaths = Deaths()
        self._make_runner = partial(RedisJobRunner, url, clock, options, self.deaths)
        self.forget_connections()
        self.capabilities = JobStoreCapabilities(
            durable=True,
            shared=True,
            transactional=False,
            push=True,
            starts_at_fetch=True,
            max_result=MAX_RESULT_BYTES,
            max_active=max_active,
        )

    @property
    def display_address(self) -> str:
        """The server and the keys of the jobs, without secrets."""
        return self._runner.address

    # Setup

    async def open(self) -> None:
        """Connect, check the server, and create the store if it is new. `capabilities.durable` is known from here."""
        await self.create()

    async def close(self) -> None:
        await self._runner.close()

    def forget_connections(self) -> None:
        """Forget all connections without closing them, as they belong to another event loop or process."""
        self._runner = self._make_runner()
        self._insert = SharedInserts(self._insert_now)

    async def create(self) -> bool:
        try:
            facts = await self._runner.open()
            self.capabilities = replace(self.capabilities, durable=facts.has_aof)
            return bool(await self._runner.step("create"))
        except BaseException:
            await self._runner.disconnect()
            raise

    async def check(self) -> None:
        await self._runner.step("check")

    async def now(self) -> datetime:
        return to_datetime(await self._runner.step("now"))

    # Enqueueing

    async def insert(self, jobs: Sequence[NewJob], *, repeated: bool = False) -> list[Inserted]:
        check_new_jobs(jobs, self.capabilities.max_payload)
        return await self._insert(jobs)

    async def _insert_now(self, jobs: Sequence[NewJob]) -> list[Inserted]:
        new = [rows.new_job(job) for job in jobs]
        if (size := sum(len(each["call"]) for each in new)) > MAX_CHARACTERS_PER_INSERT:
            rule = f"is its size in characters; the limit is {MAX_CHARACTERS_PER_INSERT:,}. Enqueue smaller batches"
            raise JobRefusedError("batch", size, rule)
        request = {"jobs": new, "max_active": self.capabilities.max_active, "needs_room": any(map(needs_room, jobs))}
        holders: dict[str, str] = dict(await self._runner.run("insert", request, Any))
        return [Inserted(holders.get(job.id, job.id), job.id not in holders) for job in jobs]

    # Fetching

    async def fetch(self, request: JobFetchRequest) -> Fetched:
        seen = self._runner.notifications.changes.latest
        first = request.rotation % (len(request.queues) or 1)
        fields = {
            "fetch_id": request.fetch_id,
            "worker": request.worker,
            "node": request.node,
            "queues": list(dict.fromkeys(request.queues[first:] + request.queues[:first])),
            "tasks": request.tasks,
            "most": request.most,
            "lease": to_microseconds(request.lease),
            "rates": for_lua(request.rates),
            "group_rates": for_lua(request.group_rates) if request.group_rates else None,
            "start": _permit_for_lua(request.start),
        }
        reply: rows.FetchedRows = await self._runner.run("fetch", fields, rows.FetchedRows)
        return Fetched(
            jobs=tuple(map(rows.fetched_job, reply.jobs)),
            next_due=None if reply.next_due is None else to_datetime(reply.next_due),
            contended=reply.contended,
            is_partial=reply.is_partial,
            now=to_datetime(reply.now),
            seen=seen,
        )

    async def wait(self, queues: Sequence[str], timeout: timedelta, *, since: int | None = None) -> bool:
        return await self._runner.wait(queues, timeout, since)

    async def fetched(self, fetch_id: str) -> list[FetchedJob]:
        found = await self._runner.run("fetched", {"fetch_id": fetch_id}, list[rows.FetchedRow])
        return [rows.fetched_job(row) for row in found]

    async def undo_starts(self, worker: str, fetch_id: str) -> None:
        await self._runner.step("undo_starts", worker=worker, fetch_id=fetch_id)

    async def start(self, starts: Sequence[Start]) -> list[bool]:
        return list(await self._runner.run("start", {"starts": [rows.start_of(each) for each in starts]}, Any))

    async def hold_group(self, queue: str, group: str, delay: timedelta) -> None:
        await self._runner.step("hold_group", queue=queue, group=group, delay=delay)

    async def release(self, jobs: Sequence[FencedId]) -> list[bool]:
        return list(await self._runner.step("release", jobs=jobs))

    # Running

    async def heartbeat(self, heartbeat: Heartbeat) -> HeartbeatResult:
        kept, now = await self._runner.step(
            "heartbeat",
            worker=heartbeat.worker,
            jobs=heartbeat.jobs,
            lease=heartbeat.lease,
            progress=heartbeat.progress.items(),
        )
        return HeartbeatResult(
            kept=frozenset(FencedId(id, fence) for id, fence, _ in kept), cancels=_cancels(kept), now=to_datetime(now)
        )

    def standby_heartbeat(self, heartbeat: Heartbeat) -> HeartbeatResult:
        async def send() -> HeartbeatResult:
            try:
                return await self.heartbeat(heartbeat)  # each event loop has connections of its own
            finally:
                await self._runner.disconnect()

        return asyncio.run(send())

    async def watch(self, worker: str, queues: Sequence[str]) -> Watched:
        runs, paused = await self._runner.step("watch", worker=worker, queues=queues)
        return Watched(cancels=_cancels(runs), paused=frozenset(paused))

    async def unregister(self, worker: str) -> None:
        await self._runner.step("unregister", worker=worker)

    async def claim(self, task: str, key: str, job: FencedId) -> JobClaim:
        return await self.claim_with_aliases(task, (), key, job)

    async def claim_with_aliases(self, task: str, aliases: Sequence[str], key: str, job: FencedId) -> JobClaim:
        return JobClaim(*await self._runner.step("claim", names=[task, *aliases], key=key, job=job))

    async def record_step(self, job: FencedId, name: str, result: EncodedResult) -> bool:
        return bool(
            await self._runner.step("record_step", job=job, name=name, result=result, is_progress=is_progress(name))
        )

    async def signal(self, signal: Signal) -> bool:
        wanted = {"id": signal.job_id, "prefixes": prefixes_to_read(signal), "signals": SIGNAL}
        sent = {"id": signal.job_id, "value": signal.value, "actor": signal.actor, "detail": signal.name}
        while True:
            state, reason, found, count, now = await self._runner.step("read_waits", **wanted)
            steps = {name: from_lua(EncodedResult, result) for name, result in found}
            # The rule only counts the signals of other names, so they stay in Redis.
            others = count - sum(name.startswith(SIGNAL) for name in steps)
            steps |= {signal_entry("\n", number): signal.value for number in range(others)}
            for_signal = state_for_signal(JobState(state) if state else None, reason)
            if (accepted := accept(signal, for_signal, steps, to_datetime(now))) is None:
                return False
            died_of = reason if state == JobState.DEAD else None
            if await self._runner.step("signal", **sent, **accepted._asdict(), died_of=died_of):
                return accepted.counts

    async def key_holder(self, task: str, key: str) -> str | None:
        found: list[str] = await self._runner.step("key_holder", task=task, dedupe_key=key)
        return found[0] if found else None

    # Ends of runs

    async def settle(self, outcomes: Sequence[JobOutcome]) -> list[bool]:
        return list(await self._runner.run("settle", rows.ended_runs(outcomes), Any))

    async def recover(self, most: int) -> Recovered:
        return Recovered(**Counter[str](await self._runner.step("recover", most=most, node_timeout=NODE_TIMEOUT)))

    async def report(self, reports: Sequence[BreakerReport]) -> list[BreakerState]:
        return [from_lua(BreakerState, each) for each in await self._runner.step("report", reports=reports)]


def _cancels(runs: Sequence[tuple[str, int, str]]) -> dict[FencedId, str]:
    return {FencedId(id, fence): by for id, fence, by in runs if by}
