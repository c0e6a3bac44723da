import hmac
from datetime import UTC, datetime, timedelta

import httpx
from sqlalchemy import select, update
from sqlalchemy.ext.asyncio import (
    AsyncSession,
    async_sessionmaker,
    create_async_engine,
)
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

from acemq import DbJobStore, RetryPolicy, ThrottledError, with_savepoints
from acemq.jobs import JobContext, JobFilter, JobRecord, Jobs, JobSnooze, Place


class Base(DeclarativeBase):
    pass


class Endpoint(Base):
    __tablename__ = "endpoints"
    id: Mapped[int] = mapped_column(primary_key=True)
    customer: Mapped[str]
    url: Mapped[str]
    secret: Mapped[bytes]
    is_enabled: Mapped[bool] = mapped_column(default=True)


engine = with_savepoints(create_async_engine("sqlite+aiosqlite:///shop.db"))
sessions = async_sessionmaker(engine)
jobs = Jobs(DbJobStore(engine))
http = httpx.AsyncClient(timeout=10)

# [deliver]
RETRY = RetryPolicy.forever(first=10, ceiling=timedelta(hours=1))


async def announce(session: AsyncSession, customer: str, event: str) -> None:
    ids = await session.scalars(
        select(Endpoint.id).filter_by(customer=customer)
    )
    for_a_week = deliver.options(expires_in=timedelta(days=7))
    calls = [
        for_a_week.options(lock=f"endpoint:{id}", group=customer).call(
            id, event
        )
        for id in ids
    ]
    await jobs.enqueue_many_in(session, calls)


@jobs.task(
    "webhook.deliver.v1", retry=RETRY, timeout=30, retry_after_crash=True
)
async def deliver(
    job: JobContext, endpoint_id: int, event: str
) -> JobSnooze | None:
    async with sessions() as session:
        endpoint = await session.get(Endpoint, endpoint_id)
    if endpoint is None:
        return None
    if not endpoint.is_enabled:
        return JobSnooze(timedelta(hours=1))
    signature = hmac.new(endpoint.secret, event.encode(), "sha256").hexdigest()
    headers = {"x-event-id": job.id, "x-signature": signature}
    try:
        answer = await http.post(endpoint.url, content=event, headers=headers)
        if answer.status_code == 429:
            raise ThrottledError(retry_after=answer.headers.get("retry-after"))
        answer.raise_for_status()
    except httpx.HTTPError, ThrottledError:
        if job.attempt >= 20:  # That takes about half a day.
            await set_enabled(endpoint_id, False)
        raise
    return None


async def set_enabled(endpoint_id: int, is_enabled: bool) -> None:
    async with sessions.begin() as session:
        endpoint = update(Endpoint).filter_by(id=endpoint_id)
        await session.execute(endpoint.values(is_enabled=is_enabled))


# [history]
async def history(endpoint_id: int) -> list[JobRecord]:
    match = JobFilter(lock=f"endpoint:{endpoint_id}")
    found: dict[str, JobRecord] = {}
    for place in Place:
        page = await jobs.read.page(place, match)
        found |= {job.id: job for job in page.rows}
        while page.next is not None:
            page = await jobs.read.page(place, match, after=page.next)
            found |= {job.id: job for job in page.rows}
    return sorted(found.values(), key=lambda job: job.created_at, reverse=True)


async def retry_now(job: JobRecord, by: str) -> None:
    await jobs.edit(
        job.id, revision=job.revision, run_at=datetime.now(UTC), by=by
    )
