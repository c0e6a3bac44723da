"""How type checkers see results and steps: as what the function returns, after `await`."""

from datetime import timedelta
from typing import assert_type

from sqlalchemy.ext.asyncio import AsyncSession
from sqlalchemy.orm import Session

from acemq import JobFailedError, RetryPolicy
from acemq.jobs import Call, JobContext, JobHandle, Jobs, JobUpdate, Rate


async def charge(amount: int, *, name: str = "") -> float:
    return amount + len(name)


def render(number: int) -> str:
    return str(number)


async def results(jobs: Jobs, session: AsyncSession, plain_session: Session) -> None:
    awaited = jobs.task("a", keep_result=timedelta(hours=1), rate=Rate(1, per=timedelta(seconds=1)))(charge)
    plain = jobs.task("b", keep_result=timedelta(hours=1))(render)

    assert_type(await (await awaited.options(priority=1).enqueue(1)).result(), float)
    assert_type(await (await plain.enqueue(1)).result(), str)
    assert_type(awaited.options(priority=1).enqueue_sync(1, name="amy"), JobHandle[float])
    assert_type(plain.enqueue_sync(1), JobHandle[str])
    assert_type(await awaited.enqueue_in(session, 1), JobHandle[float])
    assert_type(await plain.enqueue_in(session, 1), JobHandle[str])
    assert_type(awaited.enqueue_in_sync(plain_session, 1), JobHandle[float])
    assert_type(plain.enqueue_in_sync(plain_session, 1), JobHandle[str])
    assert_type(awaited.handle("id"), JobHandle[float])
    assert_type(plain.handle("id"), JobHandle[str])

    plain.enqueue_sync("1")  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
    awaited.enqueue_sync(1, delay=5)  # type: ignore[call-overload]  # pyright: ignore[reportCallIssue]
    plain.delay(1)  # type: ignore[attr-defined]  # pyright: ignore[reportAttributeAccessIssue, reportUnknownMemberType]
    plain.options(countdown=5)  # type: ignore[call-arg]  # pyright: ignore[reportCallIssue]
    jobs.revoke("id")  # type: ignore[attr-defined]  # pyright: ignore[reportAttributeAccessIssue, reportUnknownMemberType]
    jobs.schedule("a", "@daily", plain.call(1), timezone="UTC")  # type: ignore[call-arg]  # pyright: ignore[reportCallIssue]
    jobs.task("b", retries=3)  # type: ignore[call-arg]  # pyright: ignore[reportCallIssue]
    jobs.task("c", keep_result="1h")  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
    jobs.task("d", rate="10/m")  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
    Rate(1, per="60")  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]


async def steps(job: JobContext) -> None:
    assert_type(await job.step("a", charge, 1, name="amy"), float)
    assert_type(await job.step("b", render, 1), str)
    assert_type(job.step_sync("c", render, 1), str)
    assert_type(await job.step("f", charge, 1, retry=RetryPolicy.none()), float)
    assert_type(job.step_sync("g", render, 1, retry=RetryPolicy.none()), str)

    await job.step("d", charge, "1")  # type: ignore[call-overload]  # pyright: ignore[reportCallIssue, reportArgumentType]
    job.step_sync("e", render)  # type: ignore[call-overload]  # pyright: ignore[reportCallIssue]


async def children(jobs: Jobs, job: JobContext) -> None:
    awaited, plain = jobs.task("a")(charge), jobs.task("b")(render)
    assert_type(awaited.call(1), Call[float])
    assert_type(plain.options(priority=1).call(1), Call[str])
    handles = await jobs.enqueue_many([plain.call(1)])
    assert_type(await job.wait_for_jobs("a", handles), list[str])
    assert_type(await job.wait_for_jobs("b", handles, return_exceptions=True), list[str | JobFailedError])
    assert_type(job.wait_for_jobs_sync("c", handles, return_exceptions=True), list[str | JobFailedError])
    assert_type(await anext(handles[0].watch()), JobUpdate)
    await jobs.enqueue_many([awaited.call(1), plain.call(1)])
