"""Tasks of `django_site`: enqueue them, and let the worker command of their backend work off a backlog."""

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

from benches.running import Figures, Task, cpu_of_children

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


def work(task: Task) -> Figures:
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
        before, cpu = len(runs.times), cpu_of_children()
        runs.wait_until(lambda: len(runs.times) >= task.count, task.limit)
        cpu = cpu_of_children() - cpu
    assert len(runs.sessions) <= _MOST_CONNECTIONS * task.processes, "the connections did not persist"
    count = len(runs.times) - before
    return {
        "rate": round(count / (runs.times[-1] - runs.times[before - 1]), 1),
        "messages": count,
        "cpu_per_10k": round(cpu / count * 10_000, 4),
    }


def _create() -> int:
    from benches.clients.django_site.models import Order

    return Order.objects.create(customer="Ada", cents=4_200).pk


def main() -> None:
    """No event loop runs here, as Django refuses queries beside one."""
    task = msgspec.json.decode(sys.argv[1], type=Task)
    with tempfile.NamedTemporaryFile(prefix="acemq-") as runs:
        os.environ.update(DJANGO_SETTINGS_MODULE=f"{_SITE}.settings", BENCH_TASK=sys.argv[1], BENCH_RUNS=runs.name)
        django.setup()
        call_command("migrate", run_syncdb=True, verbosity=0)
        figures = work(task)
    print(msgspec.json.encode(figures).decode())


if __name__ == "__main__":
    main()
