"""A program that was tested in memory does the same on each database and on Redis."""

from datetime import UTC, datetime, timedelta

import pytest
from msgspec.structs import asdict

from acemq import FatalError, RetryPolicy
from acemq.core.clock import MovableClock
from acemq.jobs import Dedupe, JobContext, JobFilter, JobIdempotency, Jobs, Place, Until
from acemq.jobs.stores.memory import MemoryJobStore
from tests.jobs.cluster import on
from tests.jobs.databases import DATABASES, job_store
from tests.jobs.program import times
from tests.support.waiting import until_async

MINUTE = timedelta(minutes=1)
HARD_TO_STORE = "\0\ud800" + "\N{COLLISION SYMBOL}" * 250_000


async def history(make_store):
    """Return the runs of a program, and all that the store knows of its jobs after each minute."""
    clock, events = MovableClock(datetime(2027, 1, 1, tzinfo=UTC)), []
    jobs = Jobs(make_store(clock), retry=RetryPolicy.fixed(2, MINUTE))

    @jobs.task("act", idempotency=JobIdempotency(key=lambda how: how, retention=60 * MINUTE))
    async def act(job: JobContext, how: str) -> None:
        events.append((how, job.attempt, job.fence, clock.now()))
        if how == "fail":
            raise OSError(HARD_TO_STORE)
        if how == "refuse" and job.fence == 1:
            raise FatalError("not yet")

    async def nothing_is_due():
        if (await jobs.read.count(Place.ARCHIVE, JobFilter(schedule="s"))).value < clock.now().minute:
            return False
        return all(job.finished_at or job.due_at > clock.now() for job in [await each.get() for each in handles])

    jobs.schedule("s", "* * * * *", act.options(priority=-1).call("tick"))
    async with jobs:
        keyed, delayed = act.options(dedupe=Dedupe("k", until=Until.DONE)), act.options(delay=MINUTE)
        calls = [act.call("refuse"), delayed.call("never"), act.call("fail"), keyed.call("a"), keyed.call("b")]
        handles = await jobs.enqueue_many([*calls, delayed.call("a"), delayed.options(priority=1).call("urgent")])
        await handles[1].cancel(by="amy")
        await jobs.queues.cap("default", 1, revision=1, by="amy")
        for _ in range(2):
            async with jobs.work("default", **times(poll=0.02)):
                await until_async(nothing_is_due)
            for each in handles:
                for record in (await each.get(), *await jobs.store.attempts(each.id)):
                    # Ids are random, and so is the note that names one.
                    events.append({k: v for k, v in asdict(record).items() if k not in ("id", "worker", "note")})
            await clock.advance(MINUTE)
            events.append((await jobs.dead.requeue(handles[0].id, by="amy")).affected)
    return events


@pytest.mark.full
@pytest.mark.ci
@on(*DATABASES, "redis")
async def test_delays_retries_keys_and_operators_leave_the_same_history_as_in_memory(cluster_url):
    """JC-68"""
    in_memory = await history(lambda clock: MemoryJobStore(clock=clock))

    runs = [each[0] for each in in_memory if type(each) is tuple]
    assert runs == ["refuse", "fail", "a", "urgent", "refuse", "fail", "tick"]
    stored = await history(lambda clock: job_store(cluster_url, create_schema=True, clock=clock))
    for found, expected in zip(stored, in_memory, strict=True):
        assert found == expected
