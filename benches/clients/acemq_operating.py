"""The reads of an operator, beside `task.waiting` succeeded jobs and a fifth as many dead ones."""

import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from datetime import timedelta
from functools import partial
from statistics import median
from typing import Any

import redis
import sqlalchemy as sa

from acemq import FatalError
from acemq.jobs import DeadReason, JobFilter, Jobs, Place
from acemq.jobs.stores.registry import backend_of, job_store_at
from acemq.ops.attention.overview import read_overview
from acemq.ops.base.sources import Sources
from acemq.ops.jobs import bulk_jobs
from acemq.ops.jobs.bulk_jobs import JobSelection
from benches.order import Order, new_order
from benches.running import Figures, Task, serve

_SEED = 100
"""Succeeded jobs that a worker runs. The others are copies."""
_PENDING = 1_000
_SCHEDULES = 20
_CALLS = 9
_DRIVERS = {
    "postgresql": "postgresql+psycopg",
    "mariadb": "mariadb+pymysql",
    "mysql": "mysql+pymysql",
    "sqlite": "sqlite",
}
_KEPT = {"archive": timedelta(days=7), "dead": timedelta(days=30)}
_COPY_IN_REDIS = """
local prefix, place, number, step = ARGV[1], ARGV[2], tonumber(ARGV[3]), tonumber(ARGV[4])
for position = 6, #ARGV do
  local job = cmsgpack.unpack(redis.call('GET', prefix .. 'job:' .. ARGV[position]))
  local id = ARGV[5] .. string.sub(job.id, 9)
  for _, kind in ipairs({ 'call:', 'failure:' }) do
    redis.call('COPY', prefix .. kind .. job.id, prefix .. kind .. id)
  end
  job.id, job.finished_at, job.attempts = id, job.finished_at - number * step, nil
  redis.call('SET', prefix .. 'job:' .. id, cmsgpack.pack(job))
  local lists = { 'group:' .. job.queue .. ' ' .. job.task }
  if place == 'dead' then
    lists[2], lists[3] = 'reason:' .. job.reason, 'fault:' .. (job.fault or '')
  end
  for _, list in ipairs(lists) do
    redis.call('ZADD', prefix .. place .. ':' .. list, 0, string.format('%016d', job.finished_at) .. id)
  end
end
"""


async def read(task: Task) -> Figures:
    options = {"create_schema": True} if backend_of(task.url) == "sql" else {}
    async with Jobs(job_store_at(task.url, **options)) as jobs:
        await fill(jobs, task.url, task.waiting)
        return {f"{name}_ms": await _median_ms(call) for name, call in (await reads(jobs)).items()}


async def reads(jobs: Jobs) -> dict[str, Callable[[], Awaitable[None]]]:
    async def overview() -> None:
        found = await read_overview(Sources(jobs=jobs), within=timedelta(minutes=1))
        assert any(entry.what == "dead jobs" for entry in found.entries), found

    async def preview(verb: bulk_jobs.JobVerb, selection: JobSelection, *, finds: bool = True) -> None:
        found = await bulk_jobs.preview(jobs, verb, selection)
        assert bool(found.scope.most) == bool(found.examples) == finds, found

    def of(**fields: Any) -> JobSelection:
        return JobSelection(match=JobFilter(**fields))

    (fault,) = await jobs.dead.faults(JobFilter(reason=DeadReason.FATAL), newest=1)
    return {
        "overview": overview,
        "purge_all": partial(preview, "purge", JobSelection(everything=True)),
        "purge_old": partial(preview, "purge", JobSelection(older_than=timedelta(days=7))),
        "purge_queue": partial(preview, "purge", of(queue="default")),
        "purge_nothing": partial(preview, "purge", of(queue="later"), finds=False),
        "requeue_fault": partial(preview, "requeue", of(fault=fault.fault)),
        "requeue_task": partial(preview, "requeue", of(task="fail")),
        "requeue_reason": partial(preview, "requeue", of(reason=DeadReason.FATAL)),
        "requeue_tag": partial(preview, "requeue", of(tag="customer:7")),
        "cancel_queue": partial(preview, "cancel", of(queue="later")),
    }


async def _median_ms(call: Callable[[], Awaitable[object]]) -> float:
    took: list[float] = []
    for _ in range(_CALLS):
        began = time.perf_counter()
        await call()
        took.append(time.perf_counter() - began)
    return round(median(took) * 1_000, 2)


async def fill(jobs: Jobs, url: str, succeeded: int) -> None:
    """Run a few jobs, and copy them back over the time for which they are kept. Running all would take minutes."""
    await _seed(jobs)
    if backend_of(url) == "sql":
        _copy_in_database(url, succeeded // _SEED)
    else:
        ids = {place: [job.id for job in (await jobs.read.page(Place(place), most=_SEED)).rows] for place in _KEPT}
        _copy_in_redis(url, succeeded // _SEED, ids)


async def _seed(jobs: Jobs) -> None:
    @jobs.task("succeed")
    async def succeed(order: Order) -> None: ...

    @jobs.task("fail")
    async def fail(order: Order) -> None:
        raise FatalError("no such customer")

    order = new_order()
    tagged = fail.options(tags=["customer:7"]).call(order)  # its copies have no tag
    for number in range(_SCHEDULES):
        jobs.schedule(f"nightly-{number}", "30 2 * * *", succeed.call(order))
    await jobs.enqueue_many([*[succeed.call(order)] * _SEED, *[tagged] * (_SEED // 10)])
    await jobs.enqueue_many([succeed.options(queue="later").call(order)] * _PENDING)
    for _ in range(_SEED // 10):
        await (await succeed.enqueue(order)).cancel(by="bench")
    await jobs.run("default", until_idle=True)


def _copy_in_redis(url: str, copies: int, ids: Mapping[str, Sequence[str]]) -> None:
    with redis.Redis.from_url(url.partition("?")[0]) as client:  # pyright: ignore[reportUnknownMemberType]
        copy = client.register_script(_COPY_IN_REDIS)
        for place, kept in _KEPT.items():
            step = kept // copies // timedelta.resolution
            for number in range(1, copies):
                copy(args=["{acemq:jobs}:", place, number, step, f"{copies - number:08}", *ids[place]])


def _copy_in_database(url: str, copies: int) -> None:
    """The statistics of the tables stay as they were, as after a burst."""
    address = sa.make_url(url)
    engine, metadata = sa.create_engine(address.set(drivername=_DRIVERS[address.get_backend_name()])), sa.MetaData()
    numbers = sa.Table("copies", metadata, sa.Column("number", sa.BigInteger), sa.Column("prefix", sa.String(8)))
    with engine.begin() as connection:
        numbers.create(connection)
        connection.execute(sa.insert(numbers), [{"number": n, "prefix": f"{copies - n:08}"} for n in range(1, copies)])
        for place, name, ended_at in (("archive", "done", "finished_at"), ("dead", "dead", "dead_at")):
            table = sa.Table(f"acemq_jobs_{name}", metadata, autoload_with=connection)
            step = _KEPT[place] // copies // timedelta.resolution
            changed = {
                "id": numbers.c.prefix + sa.func.substr(table.c.id, 9, type_=sa.String),
                ended_at: table.c[ended_at] - numbers.c.number * step,
            }
            rows = sa.select(*(changed.get(column.name, column) for column in table.c)).join_from(
                numbers, table, sa.true()
            )
            connection.execute(sa.insert(table).from_select(list(table.c), rows))
    engine.dispose()


if __name__ == "__main__":
    serve({"read": read})
