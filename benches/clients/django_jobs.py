"""Tasks of `django_site`: enqueue them, or let the worker command of their backend work off a backlog."""

import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Generator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import django
import msgspec
from django.core.management import call_command
from django.db import connection, transaction

from benches.running import Figures, Task, cpu_of_children, percentiles
from benches.traffic import counting

_SITE = "benches.clients.django_site"
_POLL_SECONDS = 0.1
_START_SECONDS = 40
_MOST_CONNECTIONS = 10
"""Of one worker process: acemq has one in each of its threads."""


def _commands(task: Task) -> list[list[str]]:
    """Return the commands that start `task.processes` workers. None of them logs each task."""
    count = str(task.processes)
    return {
        "acemq": [["django", "acemq_worker", "--verbosity", "0", "--processes", count]],
        "django_tasks_db": [["django", "db_worker", "--verbosity", "0", "--no-startup-delay"]] * task.processes,
        "celery": [["celery", "--app", f"{_SITE}.celery", "worker", "--pool", "prefork", "--concurrency", count]],
    }[task.backend]


@contextmanager
def _running(command: list[str]) -> Generator[None]:
    with subprocess.Popen([sys.executable, "-m", *command], stdout=sys.stderr) as worker:
        try:
            yield
        finally:
            worker.terminate()


class _Runs:
    """The lines that the task writes: its time, its process, and the session of its connection."""

    def __init__(self) -> None:
        self.times: list[float] = []
        self.processes: set[str] = set()
        self.sessions: set[str] = set()
        self._read = 0

    def wait_until(self, holds: Callable[[], bool], seconds: float) -> bool:
        until = time.monotonic() + seconds
        while not holds() and time.monotonic() < until:
            time.sleep(_POLL_SECONDS)
            with Path(os.environ["BENCH_RUNS"]).open() as file:
                file.seek(self._read)
                lines = [line for line in file if line.endswith("\n")]
            self._read += sum(map(len, lines))
            for at, process, session in map(str.split, lines):
                self.times.append(float(at))
                self.processes.add(process)
                self.sessions.add(session)
        return holds()


def work(task: Task, round_trips: Callable[[], int]) -> Figures:
    """The clock starts once each worker process has run a task, so that no start of an interpreter counts."""
    from benches.clients.django_site.tasks import read_order

    order_id, send = _create(), read_order.delay if task.backend == "celery" else read_order.enqueue
    with transaction.atomic():
        for _ in range(task.count):
            send(order_id)
    with connection.cursor() as cursor:
        cursor.execute("ANALYZE")
    runs = _Runs()
    with ExitStack() as workers:
        for command in _commands(task):
            workers.enter_context(_running(command))
        assert runs.wait_until(lambda: len(runs.processes) == task.processes, _START_SECONDS), "a worker ran no task"
        before, cpu, trips = len(runs.times), cpu_of_children(), round_trips()
        runs.wait_until(lambda: len(runs.times) >= task.count, task.limit)
        cpu, trips = cpu_of_children() - cpu, round_trips() - trips
    assert len(runs.sessions) <= _MOST_CONNECTIONS * task.processes, "the connections did not persist"
    count = len(runs.times) - before
    return {
        "rate": round(count / (runs.times[-1] - runs.times[before - 1]), 1),
        "messages": count,
        "cpu_per_10k": round(cpu / count * 10_000, 4),
    } | ({"round_trips": round(trips / count, 1)} if task.is_counted else {})


def get_result(task: Task, round_trips: Callable[[], int]) -> Figures:
    """Read the result of a task that has succeeded."""
    from benches.clients.django_site.tasks import read_order

    result = read_order.enqueue(_create())
    with _running(_commands(task)[0]):
        is_finished = _Runs().wait_until(lambda: read_order.get_result(result.id).is_finished, _START_SECONDS)
    assert is_finished, "the worker ran no task"
    took, trips, cpu = list[float](), round_trips(), time.process_time()
    for _ in range(task.count):
        began = time.perf_counter()
        read_order.get_result(result.id)
        took.append(time.perf_counter() - began)
    return {
        "p50_ms": percentiles(took)["p50_ms"],
        "cpu_per_10k": round((time.process_time() - cpu) / task.count * 10_000, 4),
        "round_trips": round((round_trips() - trips) / task.count, 1),
    }


def enqueue(task: Task, _: object) -> Figures:
    from benches.clients.django_site.tasks import read_order

    return _time_in_atomic(read_order.enqueue, task)


def create(task: Task, _: object) -> Figures:
    return _time_in_atomic(lambda _: _create(), task)


def _time_in_atomic(call: Callable[[int], object], task: Task) -> Figures:
    """Time a call that follows a write in its transaction. Neither the begin nor the commit counts."""
    took: list[float] = []
    cpu = 0.0
    call(_create())
    for _ in range(task.count):
        with transaction.atomic():
            order_id = _create()
            cpu_before, began = time.process_time(), time.perf_counter()
            call(order_id)
            took.append(time.perf_counter() - began)
            cpu += time.process_time() - cpu_before
    return {**percentiles(took), "us": round(cpu / task.count * 1_000_000, 1)}


def _create() -> int:
    from benches.clients.django_site.models import Order

    return Order.objects.create(customer="Ada", cents=4_200).pk


def main() -> None:
    """No event loop runs here, as Django refuses queries beside one."""
    given = msgspec.json.decode(sys.argv[1], type=Task)
    with tempfile.NamedTemporaryFile(prefix="acemq-") as runs, counting(given) as (task, round_trips):
        text = msgspec.json.encode(task).decode()
        os.environ.update(DJANGO_SETTINGS_MODULE=f"{_SITE}.settings", BENCH_TASK=text, BENCH_RUNS=runs.name)
        django.setup()
        call_command("migrate", run_syncdb=True, verbosity=0)
        figures = {job.__name__: job for job in (work, get_result, enqueue, create)}[task.job](task, round_trips)
    print(msgspec.json.encode(figures).decode())


if __name__ == "__main__":
    main()
