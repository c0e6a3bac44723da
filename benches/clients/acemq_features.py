"""The features of workflows through one interface, each on a small and on a large input.

A figure such as `cancel_large_server_ms` is the cost of one call, or of one child of a cancel.
"""

import sys
import threading
import time
from collections.abc import Callable, Generator
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from datetime import UTC, datetime, timedelta
from typing import Any
from urllib.parse import urlsplit

import msgspec
lazy import django
lazy from django.conf import settings
lazy from django.core.management import call_command
lazy from django.db import transaction

from acemq import DbJobStore, NotWaitingError, RedisJobStore
from acemq.jobs import BlockingJobs, Dedupe, JobContext, JobFilter, JobHandle, JobRestart, Jobs, JobView, Place, Until
from acemq.jobs import Task as JobTask
from benches.running import Figures, Task, cpu_of_server
from benches.traffic import counting
lazy from acemq.contrib.django import cancel, get_jobs

SMALL = 10
"""The number of children, and of earlier signals or changes, of a small input."""
CHILDREN_PER_RECORD = 10
"""A large input has `task.count` children, and a tenth as many signals or changes."""
CALLS = 5
DAY = timedelta(days=1)
_POLL_SECONDS = 0.05


class Gauge:
    """Reads the time, the CPU time of client and server, and the round trips."""

    def __init__(self, server_pid: int, round_trips: Callable[[], int]) -> None:
        self._server_pid, self._round_trips = server_pid, round_trips
        self.figures: Figures = {}

    @contextmanager
    def measuring(self, name: str, count: int) -> Generator[None]:
        """Record what the block costs for each of `count` calls or items."""
        server, trips = cpu_of_server(self._server_pid), self._round_trips()
        began, client = time.perf_counter(), time.process_time()
        yield
        costs = {
            "ms": (time.perf_counter() - began) * 1_000,
            "client_ms": (time.process_time() - client) * 1_000,
            "server_ms": (cpu_of_server(self._server_pid) - server) * 1_000,
            "trips": self._round_trips() - trips,
        }
        self.figures |= {f"{name}_{unit}": round(cost / count, 3) for unit, cost in costs.items()}


class AsyncInterface:
    """Its calls of one measurement run in one coroutine, so that no change of threads counts."""

    def __init__(self, jobs: Jobs) -> None:
        self.jobs, self.plain = jobs, BlockingJobs(jobs)
        self.ends = threading.Semaphore(0)
        """A workflow releases it in its last line, as a poll would count among its costs."""
        self.child = jobs.task("child")(_child)
        self.parent = jobs.task("parent")(self.fan_out)
        self.restarting = jobs.task("restarting")(self.restart)
        self.waiting = jobs.task("waiting")(self.wait)
        self.changing = jobs.task("changing")(self.change)

    async def fan_out(self, job: JobContext, count: int) -> None:
        calls = [self.child.options(delay=DAY).call(number) for number in range(count)]
        await job.wait_for_jobs("all", await job.step("start", self.jobs.enqueue_many, calls))

    async def restart(self, job: JobContext, left: int) -> JobRestart | None:
        await job.now("now")
        return self.next_round(left)

    async def wait(self, job: JobContext) -> None:
        await job.wait_for("order", int)
        self.ends.release()

    async def change(self, job: JobContext, count: int) -> None:
        for number in range(count):
            await job.changed(f"change {number}")
        self.ends.release()

    def next_round(self, left: int) -> JobRestart | None:
        if left:
            return JobRestart(self.restarting.call(left - 1))
        self.ends.release()
        return None

    def signal(self, task: JobTask[..., Any], key: str, ids: range, *refusals: type[Exception]) -> None:
        async def send(_: Jobs) -> None:
            for number in ids:
                with suppress(*refusals):
                    await task.signal(key, "order", number, id=str(number))

        self.plain.run(send)

    def watch(self, handle: JobHandle, total: int) -> None:
        async def read(_: Jobs) -> None:
            for _call in range(CALLS):
                assert (await anext(handle.watch())).total == total

        self.plain.run(read)

    def cancel(self, handle: JobHandle) -> None:
        self.plain.run(lambda _: handle.cancel(children=True))


async def _child(number: int) -> None: ...


class SyncInterface(AsyncInterface):
    def fan_out(self, job: JobContext, count: int) -> None:
        calls = [self.child.options(delay=DAY).call(number) for number in range(count)]
        job.wait_for_jobs_sync("all", job.step_sync("start", self.plain.enqueue_many, calls))

    def restart(self, job: JobContext, left: int) -> JobRestart | None:
        job.now_sync("now")
        return self.next_round(left)

    def wait(self, job: JobContext) -> None:
        job.wait_for_sync("order", int)
        self.ends.release()

    def change(self, job: JobContext, count: int) -> None:
        for number in range(count):
            job.changed_sync(f"change {number}")
        self.ends.release()

    def request(self) -> AbstractContextManager[object]:
        return nullcontext()

    def signal(self, task: JobTask[..., Any], key: str, ids: range, *refusals: type[Exception]) -> None:
        for number in ids:
            with self.request(), suppress(*refusals):
                task.signal_sync(key, "order", number, id=str(number))

    def watch(self, handle: JobHandle, total: int) -> None:
        for _ in range(CALLS):
            assert next(self.plain.watch(handle)).total == total

    def cancel(self, handle: JobHandle) -> None:
        self.plain.cancel(handle.id, by="bench", children=True)


class DjangoInterface(SyncInterface):
    """On PostgreSQL, each call of a view has a transaction of Django."""

    def request(self) -> AbstractContextManager[object]:
        return transaction.atomic() if settings.ATOMIC_CALLS else nullcontext()

    def cancel(self, handle: JobHandle) -> None:
        with self.request():
            cancel(handle, children=True)


def _django_jobs(url: str) -> Jobs:
    address = urlsplit(url)
    is_postgresql = address.scheme == "postgresql"
    database = {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}
    if is_postgresql:
        login = {"HOST": address.hostname, "PORT": address.port, "USER": address.username, "PASSWORD": address.password}
        database = {"ENGINE": "django.db.backends.postgresql", "NAME": address.path[1:], "CONN_MAX_AGE": None, **login}
    backend = {"BACKEND": "acemq.contrib.django.TaskBackend", "OPTIONS": {} if is_postgresql else {"store": url}}
    settings.configure(
        INSTALLED_APPS=["acemq.contrib.django"],
        DATABASES={"default": database},
        TASKS={"default": backend},
        ATOMIC_CALLS=is_postgresql,
    )
    django.setup()
    if is_postgresql:
        call_command("migrate", verbosity=0)
    return get_jobs()


def _interface(task: Task) -> AsyncInterface:
    if task.backend == "Django":
        return DjangoInterface(_django_jobs(task.url))
    store = RedisJobStore(task.url) if task.url.startswith("redis") else DbJobStore(task.url, create_schema=True)
    return {"async": AsyncInterface, "synchronous": SyncInterface}[task.backend](Jobs(store))


def _await(holds: Callable[[], object]) -> None:
    while not holds():
        time.sleep(_POLL_SECONDS)


def _signals_and_restarts(interface: AsyncInterface, gauge: Gauge, size: str, earlier: int) -> None:
    """The job is not suspended, and has had `earlier` signals, which outlast its restarts."""
    task, plain = interface.restarting, interface.plain
    handle = plain.enqueue(task.options(dedupe=Dedupe(size, until=Until.DONE), delay=DAY), CALLS)
    interface.signal(task, size, range(earlier))
    with gauge.measuring(f"signal_{size}", CALLS):
        interface.signal(task, size, range(earlier, earlier + CALLS))
    with gauge.measuring(f"restart_{size}", CALLS):
        plain.run(lambda jobs: jobs.edit(handle.id, revision=1, by="bench", run_at=datetime.now(UTC)))
        interface.ends.acquire()
    plain.wait(handle)


def _wakes(interface: AsyncInterface, gauge: Gauge, size: str) -> None:
    """From a signal by key to the last line of its suspended job. A large input is a store with many ended jobs."""
    task, plain = interface.waiting, interface.plain
    keys = [f"{size} {number}" for number in range(CALLS)]
    handles = [plain.enqueue(task.options(dedupe=Dedupe(key, until=Until.DONE))) for key in keys]
    _await(lambda: all(plain.get(each.id).view is JobView.SUSPENDED for each in handles))
    with gauge.measuring(f"wake_{size}", CALLS):
        for key in keys:
            interface.signal(task, key, range(1))
            interface.ends.acquire()
    plain.wait(handles[-1])


def _changes(interface: AsyncInterface, gauge: Gauge, size: str, count: int) -> None:
    with gauge.measuring(f"changed_{size}", count):
        handle = interface.plain.enqueue(interface.changing, count)
        interface.ends.acquire()
    interface.plain.wait(handle)


def _children(interface: AsyncInterface, gauge: Gauge, size: str, count: int) -> None:
    """The cancel includes its job `acemq.cancel`. The children are then the ended jobs beside a free key."""
    plain = interface.plain

    def count_active(task: str) -> int:
        return plain.run(lambda jobs: jobs.read.count(Place.ACTIVE, JobFilter(task=task))).value

    handle = plain.enqueue(interface.parent, count)
    _await(lambda: plain.get(handle.id).view is JobView.SUSPENDED)
    with gauge.measuring(f"watch_{size}", CALLS):
        interface.watch(handle, count)
    with gauge.measuring(f"cancel_{size}", count):
        interface.cancel(handle)
        _await(lambda: not count_active("acemq.cancel") and not count_active("acemq.wake"))
    assert not count_active("child")
    with gauge.measuring(f"free_key_{size}", CALLS):
        interface.signal(interface.child, "free", range(CALLS), NotWaitingError)


def measure(task: Task) -> Figures:
    """One process has the callers and the worker. The first pass only warms the caches of statements."""
    sizes = [("warm", 1, 1), ("small", SMALL, SMALL), ("large", task.count, task.count // CHILDREN_PER_RECORD)]
    with counting(task) as (task, round_trips):
        interface, gauge = _interface(task), Gauge(task.database_pid, round_trips)
        with interface.plain as plain:
            plain.run(lambda jobs: jobs.work("default"))
            for size, children, records in sizes:
                _signals_and_restarts(interface, gauge, size, records)
                _changes(interface, gauge, size, records)
                _children(interface, gauge, size, children)
                _wakes(interface, gauge, size)
    figures = {name: value for name, value in gauge.figures.items() if "_warm_" not in name}
    return figures | {"free_key_growth": round(figures["free_key_large_ms"] / figures["free_key_small_ms"], 3)}


if __name__ == "__main__":
    print(msgspec.json.encode(measure(msgspec.json.decode(sys.argv[1], type=Task))).decode())
