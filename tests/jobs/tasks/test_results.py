"""What a handler returns, kept for the caller."""

import asyncio
import functools
import pickle
from dataclasses import dataclass
from datetime import date, timedelta
from decimal import Decimal
from typing import Annotated, Optional

import pydantic
import pytest

from acemq import (
    Ack,
    ConfigurationError,
    FatalError,
    JobFailedError,
    JobRefusedError,
    MemoryJobStore,
    MsgpackCodec,
    TaskDefinitionError,
    UnreadableResultError,
)
from acemq.jobs import DeadReason, JobContext, JobIdempotency, Jobs, Retention
from tests.jobs.databases import sync_engine
from tests.jobs.program import AT_ONCE, times

HOUR, LONG = timedelta(hours=1), timedelta(seconds=60)


@dataclass
class Balance:
    amount: Decimal
    day: date


class Person(pydantic.BaseModel):
    name: str


BALANCE = Balance(Decimal("1.10"), date(2027, 1, 1))


async def balance() -> Balance:
    return BALANCE


def returning(value, annotation):
    def function():
        return value

    function.__annotations__ = {} if annotation is ... else {"return": annotation}
    return function


async def result_of(jobs, function):
    handle = await jobs.task("t", keep_result=HOUR, retry=AT_ONCE)(function).enqueue()
    async with jobs.work("default", **times()):
        return await handle.result(LONG)


@pytest.mark.parametrize("codec", [None, MsgpackCodec()])
@pytest.mark.parametrize(
    ("value", "annotation"),
    [
        (BALANCE, Balance),
        ([BALANCE], "list[Balance]"),
        (BALANCE, Balance | Ack),
        (Person(name="amy"), Person),
        (None, None),
        (None, Optional[Balance]),  # noqa: UP045
        (0, Annotated[int, {}]),
        (b"\0\xff", bytes),
        ("\0é", str),
        ((1, "a"), tuple[int, str]),
        ({"a": [1]}, ...),
        (Decimal("1.10"), ...),
        ({"total": Decimal("1.10")}, ...),
        (b"\xff", ...),
    ],
)
async def test_a_result_has_the_type_of_the_return_annotation(codec, value, annotation):
    async with Jobs(MemoryJobStore(), codec=codec) as jobs:
        assert await result_of(jobs, returning(value, annotation)) == value


class Employee(Person):
    team: str


@dataclass(slots=True)
class Overdraft(Balance):
    limit: int


@pytest.mark.parametrize(
    ("value", "annotation"),
    [(Employee(name="amy", team="ops"), Person), (Overdraft(Decimal(1), date(2027, 1, 1), 5), Balance | None)],
)
async def test_a_subclass_comes_back_as_itself_from_a_step_and_a_job(jobs, value, annotation):
    async def run(job: JobContext):
        return await job.step("decide", returning(value, annotation))

    run.__annotations__["return"] = annotation
    assert await result_of(jobs, run) == value


async def test_a_subclass_within_a_result_is_not_read_as_its_base_class(jobs):
    with pytest.raises(UnreadableResultError, match="is of class Employee, and would arrive as Person"):
        await result_of(jobs, returning([Employee(name="amy", team="ops")], list[Person]))


async def test_a_subclass_that_the_reader_lacks_is_named_and_another_annotation_reads_it(jobs):
    class Trainee(Employee): ...

    handle = await jobs.task("t", keep_result=HOUR)(returning(Trainee(name="amy", team="ops"), Person)).enqueue()
    async with jobs.work("default", **times()):
        await handle.wait(LONG)
    Trainee.__qualname__ = "Apprentice"
    with pytest.raises(UnreadableResultError, match="Trainee, which is no loaded subclass of Person"):
        await handle.result()
    async with Jobs(jobs.store) as corrected:
        task = corrected.task("t", keep_result=HOUR)(returning(None, Employee))
        assert (await task.handle(handle.id).result()).team == "ops"


async def test_a_job_succeeds_with_a_garbled_result_which_a_corrected_annotation_reads(jobs):
    handle = await jobs.task("t", keep_result=HOUR)(returning(b"one", str)).enqueue()
    async with jobs.work("default", **times()):
        with pytest.raises(UnreadableResultError, match="`result` is bytes, and would arrive as base64"):
            await handle.result(LONG)
    async with Jobs(jobs.store) as corrected:
        assert await corrected.task("t", keep_result=HOUR)(returning(b"", bytes)).handle(handle.id).result() == b"one"


async def test_the_annotation_is_found_through_decorators_and_partials(jobs):
    assert await result_of(jobs, functools.partial(functools.wraps(balance)(lambda: balance()))) == BALANCE


async def test_a_middleware_that_accepts_keeps_the_handlers_result(jobs):
    async def accept(job, proceed):
        await proceed()
        return Ack.accept()

    jobs.use(accept)
    assert await result_of(jobs, balance) == BALANCE


async def test_the_largest_result_is_kept(jobs):
    text = "x" * (1_000_000 - len('{"result":""}'))
    assert await result_of(jobs, returning(text, str)) == text


@pytest.mark.parametrize(
    ("function", "reason", "text"),
    [
        (returning("x" * 999_988, str), "fatal", "task 't' has 1,000,001 bytes, and may have 1,000,000"),
        (returning(object(), ...), "fatal", "task 't' cannot be encoded"),
        (returning("one", int), "unreadable", "task 't' does not fit the return annotation"),
        (returning(Ack.reject("closed"), Ack | int), "rejected", "closed"),
    ],
)
async def test_a_result_that_cannot_be_kept_ends_the_job_without_a_retry(jobs, function, reason, text):
    with pytest.raises(JobFailedError, match=text) as raised:
        await result_of(jobs, function)
    error = pickle.loads(pickle.dumps(raised.value))
    assert error.reason is DeadReason(reason)
    assert (await jobs.get(error.job_id)).attempt == 1


@pytest.mark.parametrize("value", [BALANCE, {"day": date(2027, 1, 1)}])
async def test_a_result_that_would_change_fails_its_reader_and_not_the_finished_job(jobs, value):
    handle = await jobs.task("t", keep_result=HOUR)(returning(value, ...)).enqueue()
    await jobs.work("default")
    with pytest.raises(UnreadableResultError, match="give the function a return annotation"):
        await handle.result(LONG)
    assert (await handle.get()).state == "succeeded"


async def test_a_requeued_job_has_a_result_after_its_retries(jobs):
    @jobs.task("t", keep_result=HOUR, retry=AT_ONCE)
    async def task(job: JobContext) -> int:
        if job.fence < 3:
            raise (FatalError if job.fence == 1 else OSError)("not yet")
        return job.fence

    handle = await task.enqueue()
    with pytest.raises(TimeoutError):
        await handle.result(timedelta(milliseconds=1))
    await jobs.work("default")
    with pytest.raises(JobFailedError, match="not yet"):
        await handle.result(LONG)
    await jobs.dead.requeue(handle.id, by="amy")
    assert await handle.result(LONG) == 3


async def test_a_duplicate_has_the_result_of_the_job_that_did_the_work(jobs):
    @jobs.task("t", keep_result=HOUR, idempotency=JobIdempotency(key=lambda: "k", retention=HOUR))
    async def task(number: int) -> int:
        return number

    await jobs.work("default")
    assert [await (await task.enqueue(number)).result(LONG) for number in (1, 2)] == [1, 1]


async def test_another_program_reads_the_result_by_id_until_its_time_is_over(sim):
    handle = await sim.jobs.task("old", keep_result=timedelta(minutes=1))(balance).enqueue()
    await sim.jobs.work("default")
    await sim.advance(59)
    renamed = sim.program().task("new", aliases=["old"], keep_result=HOUR)(balance)
    assert await renamed.handle(handle.id).result() == BALANCE
    with pytest.raises(UnreadableResultError, match=handle.id):
        await sim.program().task("old", keep_result=HOUR)(returning(1, int)).handle(handle.id).result()
    with pytest.raises(LookupError, match="belongs to task 'old'"):
        await sim.jobs.task("other", keep_result=HOUR)(balance).handle(handle.id).result()
    await sim.advance(1)
    with pytest.raises(LookupError, match="has succeeded, but the store has no result"):
        await handle.result()


async def test_bad_input_is_refused_before_any_call_of_the_store(sim):
    """JC-43."""
    for keep in ("60", True, timedelta(), timedelta(days=7, seconds=1)):
        with pytest.raises(ConfigurationError, match="keep_result"):
            sim.jobs.task("t", keep_result=keep)
    sim.jobs.task("t", keep_result=timedelta(days=7))
    sim.program(retention=Retention(done=None, dead=None)).task("t", keep_result=timedelta(days=365))
    with pytest.raises(TaskDefinitionError, match="'t' cannot keep its result"):
        sim.jobs.task("t", keep_result=HOUR)(returning(None, asyncio.Lock))
    with pytest.raises(ConfigurationError, match="'plain' keeps no result; give it keep_result="):
        await sim.jobs.task("plain")(balance).handle("j-1").result()
    task = sim.jobs.task("t", keep_result=HOUR)(balance)
    with pytest.raises(ConfigurationError, match="timeout"):
        await task.handle("j-1").result("30")
    with pytest.raises(JobRefusedError, match="job id"):
        task.handle(7)
    assert not sim.link.calls


async def test_finish_in_commits_the_result_and_the_retention_deletes_it(cluster):
    """JC-10."""
    jobs, plain_engine = cluster.jobs, sync_engine(cluster.url)
    cluster.callback(plain_engine.dispose)

    async def finish(job: JobContext, options: dict[str, int]) -> int:
        async with cluster.tasks.engine.begin() as connection:
            await job.finish_in(connection, **options)
        raise OSError("after the commit")

    @jobs.task("plain", keep_result=HOUR)
    def plain(job: JobContext) -> int:
        with plain_engine.begin() as connection:
            job.finish_in_sync(connection, result=2)
        return 2

    kept, unkept = jobs.task("kept", keep_result=HOUR)(finish), jobs.task("unkept")(finish)
    async with jobs.work("default", **times()):
        assert await (await kept.enqueue({"result": 1})).result(LONG) == 1
        assert await (await plain.enqueue()).result(LONG) == 2
        assert "give finish_in result=" in (await (await kept.enqueue({})).wait(LONG)).last_error
        assert "keeps no result" in (await (await unkept.enqueue({"result": 1})).wait(LONG)).last_error
    cluster.skip(hours=1)
    await jobs.store.purge_expired(jobs.retention, 100)
    assert await cluster.sql("SELECT job_id FROM acemq_job_results") == []
    assert len(await cluster.sql("SELECT id FROM acemq_jobs_done")) == 2
