"""Workflows and rates that depend on the time. They run on a clock of their own, which begins in the past."""

from contextlib import asynccontextmanager
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from typing import Any

from pydantic import BaseModel, field_validator

from acemq import App, FatalError, MovableClock, ThrottledError, UnitOfWork
from acemq.jobs import Dedupe, JobContext, Rate, Until
from tests.stored.programs import CENTURY
from tests.stored.programs.jobs import FOR_EVER, shop_at
from tests.stored.programs.once import database_at

MONTH = timedelta(days=30)
DECADE = CENTURY / 10 - MONTH
BEGINNING = datetime(2024, 1, 1, tzinfo=UTC)
LEFT_AT = BEGINNING + 4 * MONTH
"""The time at which the release has left these jobs."""
PLANS = ("unchanged", "versioned", "unversioned")
"""A deploy has removed a step from the last two. It has raised the version of only one."""


@asynccontextmanager
async def shop_with_clock(url, *, is_mended, at=LEFT_AT):
    clock = MovableClock(at)
    async with shop_at(url, is_mended=is_mended, clock=clock) as shop:
        yield shop, clock


# Subscriptions


def subscriptions_of(shop, *, is_deployed):
    """Return a task for each plan. It charges for eight months, and an order of its customer ends a month early."""

    def declare(plan):
        has_reminder = plan == "unchanged" or not is_deployed
        version = 2 if plan == "versioned" and is_deployed else 1

        @shop.jobs.task(f"subscription.{plan}", queue="subscriptions", version=version, keep_result=DECADE)
        async def subscription(job: JobContext) -> str:
            for month in range(8):
                await job.step(f"charge {month}", shop.do, f"{plan}: charge {month}")
                if has_reminder:
                    await job.step(f"remind {month}", shop.do, f"{plan}: remind {month}")
                try:
                    order = await job.wait_for(f"month {month}", str, signal="order", timeout=MONTH)
                except TimeoutError:
                    continue
                await job.step(f"obey {month}", shop.do, f"{plan}: {order}")
            return await job.wait_for("rating", str)

        return subscription

    return {plan: declare(plan) for plan in PLANS}


async def pass_months(shop, clock, months):
    for _ in range(months):
        await clock.advance(MONTH)
        await shop.jobs.run("subscriptions", until_idle=True)


async def leave_subscriptions(url):
    """Each job waits in month 5, and has read the order `pause`. The order `resume` and a rating are unread."""
    async with shop_with_clock(url, is_mended=False, at=BEGINNING) as (shop, clock):
        tasks = subscriptions_of(shop, is_deployed=False).values()
        handles = [await each.options(dedupe=Dedupe("ada", until=Until.DONE)).enqueue() for each in tasks]
        await shop.jobs.run("subscriptions", until_idle=True)
        await pass_months(shop, clock, 2)
        for handle in handles:
            await shop.jobs.signal(handle.id, "order", "pause")
        await shop.jobs.run("subscriptions", until_idle=True)
    async with shop_with_clock(url, is_mended=False, at=clock.now()) as (shop, clock):
        subscriptions_of(shop, is_deployed=True)
        await pass_months(shop, clock, 2)
        for handle in handles:
            await shop.jobs.signal(handle.id, "rating", "good")
            await shop.jobs.signal(handle.id, "order", "resume", id="request-7")


# Children


def documents_of(shop):
    """Return a workflow whose second page fails, and one whose pages wait for a month."""
    jobs = shop.jobs

    @jobs.task("page", queue="pages", keep_result=DECADE)
    async def page(number: int) -> int:
        if number == 1:
            raise FatalError("unreadable")
        await shop.do(f"page {number}")
        return number

    async def collect(job, calls):
        children = await job.step("start", jobs.enqueue_many, calls)
        outcomes = await job.wait_for_jobs("pages", children, return_exceptions=True)
        return [each if isinstance(each, int) else type(each).__name__ for each in outcomes]

    @jobs.task("gaps", queue="gaps", keep_result=DECADE)
    async def with_gaps(job: JobContext) -> list[int | str]:
        pages = await collect(job, [page.options(queue="gaps").call(number) for number in range(3)])
        await job.wait_for("go", None)
        return pages

    @jobs.task("late", queue="documents", keep_result=DECADE)
    async def late(job: JobContext, first: int) -> list[int | str]:
        return await collect(job, [page.options(delay=MONTH).call(number) for number in (first, first + 1)])

    return with_gaps, late


async def leave_children(url):
    """Leave a wait with a dead child, a finished cancel with children, and a cancel that no worker has begun."""
    async with shop_with_clock(url, is_mended=False) as (shop, _):
        jobs = shop.jobs
        with_gaps, late = documents_of(shop)
        await with_gaps.enqueue()
        await jobs.run("gaps", until_idle=True)

        finished, begun = await late.enqueue(10), await late.options(queue="cancels").enqueue(20)
        await jobs.run("cancels", until_idle=True)
        await jobs.run("documents", until_idle=True)
        await finished.cancel(by="amy", note="mistake", children=True)
        await jobs.run("documents", until_idle=True)
        await begun.cancel(by="ben", children=True)


def imports_on(engine):
    """Return jobs with a workflow whose step has `once`, and returns no handle of its children."""
    app = App("memory://", database=engine)
    jobs = app.jobs(retention=FOR_EVER)

    @jobs.task("row", queue="rows")
    async def row(number: int) -> None: ...

    @app.once()
    async def start(unit: UnitOfWork) -> None:
        await jobs.enqueue_many([row.call(number) for number in range(2)])

    @jobs.task("import", queue="imports")
    async def import_rows(job: JobContext) -> None:
        await job.step("start", start)
        await job.wait_for("go", None)

    return jobs, import_rows


async def leave_children_of_once(url):
    async with database_at(url) as engine:
        jobs, import_rows = imports_on(engine)
        async with jobs:
            await import_rows.enqueue()
            await jobs.run("imports", until_idle=True)


# Results


class Price(BaseModel):
    cents: int

    @field_validator("cents")
    @classmethod
    def from_euros(cls, euros: int) -> int:
        return 100 * euros


class CorrectedPrice(BaseModel):
    cents: int


LOOSE = {"fee": Decimal("0.30"), "raw": b"\x00\xff", "by year": {2024: 1}}


def invoices_of(shop):
    """Return a workflow with a loose result, and one with a class that converts its own output until it is mended."""
    price = CorrectedPrice if shop.is_mended else Price

    async def add_up() -> dict[str, Any]:
        await shop.do("add up")
        return LOOSE

    async def quote() -> price:
        await shop.do("quote")
        return price(cents=5)

    @shop.jobs.task("loose", queue="invoices", keep_result=DECADE)
    async def loose(job: JobContext) -> dict[str, Any]:
        total = await job.step("add up", add_up)
        await job.wait_for("go", None)
        return total

    @shop.jobs.task("converted", queue="invoices", keep_result=DECADE)
    async def converted(job: JobContext) -> int:
        return (await job.step("quote", quote)).cents

    return loose, converted


async def leave_invoices(url):
    async with shop_with_clock(url, is_mended=False) as (shop, _):
        for task in invoices_of(shop):
            await task.enqueue()
        await shop.jobs.run("invoices", until_idle=True)


# Rates


def questions_of(shop):
    @shop.jobs.task("ask", queue="questions", group_rate=Rate(1_000, per=60))
    async def ask(job: JobContext) -> None:
        if job.group == "throttled" and not shop.is_mended:
            raise ThrottledError(retry_after=600)
        await shop.do(job.group)

    return ask


async def leave_rates(url):
    """Each group has one job left. It may start after 1 minute in `large`, 5 in `costly`, and 10 in `throttled`."""
    async with shop_with_clock(url, is_mended=False) as (shop, _):
        ask = questions_of(shop)
        await shop.jobs.enqueue_many([ask.options(group="costly", cost=5_000).call()] * 2)
        large = ask.options(group="large", cost=5_000, group_rate=Rate(5_000, per=60))
        await shop.jobs.enqueue_many([large.call()] * 2)
        await ask.options(group="throttled").enqueue()
        await shop.jobs.run("questions", until_idle=True)
