"""Steps, tasks and sagas under `once`: what both checkers accept, and what they refuse. Never run."""

from datetime import datetime
from typing import assert_type

from sqlalchemy.ext.asyncio import AsyncSession

from acemq import Depends, RetryPolicy, Saga, UnitOfWork
from acemq.jobs import JobContext, JobRestart
from tests.typing.handlers import app, get_session, jobs


@app.once()
async def debit(account: str, session: AsyncSession = Depends(get_session)) -> int:
    return 1


@app.once()
async def refund(account: str, entry: int, unit: UnitOfWork = Depends()) -> None: ...


@jobs.once()
def credit(account: str) -> str:
    return account


async def accepted(job: JobContext) -> None:
    assert_type(await job.step("debit", debit, "a-1"), int)
    assert_type(await job.step("debit", debit, "a-1", retry=RetryPolicy.none()), int)
    assert_type(await job.step("credit", credit, "a-1"), str)
    assert_type(job.step_sync("credit", credit, "a-1"), str)
    assert_type(await (await jobs.task("debit")(debit).enqueue("a-1")).result(), int)
    Saga("transfer", str).step("debit", debit).undo(refund).step("credit", credit)


async def refused(job: JobContext) -> None:
    await job.step("debit", debit, 1)  # type: ignore[call-overload]  # pyright: ignore[reportArgumentType, reportCallIssue]
    await jobs.task("debit")(debit).enqueue(1)  # type: ignore[call-overload]  # pyright: ignore[reportArgumentType, reportCallIssue]
    Saga("transfer", str).step("credit", credit).undo(refund)  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
    app.consume("accounts", str)(debit)  # type: ignore[call-overload]  # pyright: ignore[reportArgumentType, reportCallIssue]


@jobs.task("subscription")
async def subscription(job: JobContext, month: int) -> JobRestart:
    assert_type(await job.changed("fee"), bool)
    assert_type(job.changed_sync("fee"), bool)
    assert_type(await job.now("now"), datetime)
    assert_type(job.now_sync("now"), datetime)
    JobRestart(subscription.call("next"))  # type: ignore[call-overload]  # pyright: ignore[reportArgumentType, reportCallIssue, reportUnknownArgumentType]
    JobRestart(subscription)  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
    return JobRestart(subscription.call(month + 1))
