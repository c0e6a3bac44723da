"""Starts the clients of the benchmarks, and has what they need: their task and meters."""

import asyncio
import os
import resource
import shutil
import subprocess
import sys
import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from statistics import quantiles
from typing import Literal

import msgspec

from benches.order import SIZE, now

ROOT = Path(__file__).parents[1]

type Figures = dict[str, float]
"""Figures of one run, such as `rate` (a second), `messages`, `cpu_per_10k` (seconds) and `rss_mb` (peak)."""


class Task(msgspec.Struct, frozen=True, kw_only=True):
    job: str
    url: str = ""
    queue: str = ""
    queue_type: Literal["classic", "quorum"] = "classic"
    count: int = 0
    size: int = SIZE
    """Size of a body in bytes."""
    window: int = 1
    """Periods of `clients/during_backup.py`, or callers that run at once."""
    rate: float = 0
    """Messages to send a second. 0 sends as fast as possible."""
    prefetch: int = 200
    waiting: int = 0
    """Messages that stay in the queue during the run."""
    database: str = ""
    """SQLAlchemy URL of a database, for clients that need one beside the broker."""
    broker: str = ""
    """URL of a broker, for clients that need one beside the database."""
    broker_pid: int = 0
    """Process of a broker on this machine, whose processor time is measured too."""
    database_pid: int = 0
    """Main process of a database on this machine, whose processor time is measured too."""
    backend: str = ""
    """What runs the tasks of `clients/django_site`: `acemq` or `celery`."""
    processes: int = 1
    """Worker processes that run tasks."""
    sent: int = 0
    """Messages that have passed at the last stage of `clients/during_backup.py`."""
    keys: int = 0
    """Groups of jobs. 0: they have none."""
    tasks: int = 1
    """Tasks that a backlog of jobs belongs to."""
    partitions: int = 8
    """Partitions of the queue of `clients/ledger.py`."""
    concurrency: int | None = None
    """Handlers of `clients/ledger.py` that run at once. `None` is the default of the candidate."""
    promises: tuple[str, ...] = ()
    """What is switched on, such as `batches` or `group_rate`."""
    limit: float = 8.0
    """Seconds after which the client stops and reports what it has done."""
    is_counted: bool = False
    """Whether the client counts its round trips, which slows it down."""


class RunFailed(Exception):
    """A client has returned no figures, or the broker has another number of messages than they say."""


def run_client(command: list[str], patience: float) -> Figures:
    """Run a client and return the figures that it prints. It is killed after `patience` seconds."""
    with _start(command) as process:
        return _figures_of(process, patience)


def _start(command: list[str]) -> subprocess.Popen[str]:
    return subprocess.Popen(command, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def _figures_of(process: subprocess.Popen[str], patience: float) -> Figures:
    try:
        output, errors = process.communicate(timeout=patience)
    except subprocess.TimeoutExpired:
        process.kill()
        raise RunFailed(f"no figures within {patience:g} s") from None
    lines = output.splitlines()
    if process.returncode != 0 or not lines:
        raise RunFailed(f"ended with {process.returncode}: {errors.strip()[-800:]}")
    return msgspec.json.decode(lines[-1], type=Figures)


def python_client(module: str, task: Task) -> list[str]:
    return [sys.executable, "-m", f"benches.clients.{module}", msgspec.json.encode(task).decode()]


# In the client


class Meter:
    """Counts messages and measures their rate. It sets `over` after `count` messages or `limit` seconds."""

    def __init__(self, count: int, limit: float) -> None:
        self.over = asyncio.Event()
        self.messages = 0
        self._count, self._limit = count, limit
        self._began = self._cpu = 0.0
        self._took = self._cpu_took = 0.0

    def start(self) -> None:
        self._began, self._cpu = time.perf_counter(), time.process_time()

    def hit(self, sent: int = 0) -> None:
        """Count a message, unless `over` is set. The first one starts the clock if `start` has not."""
        if self.over.is_set():
            return
        if not self._began:
            self.start()
        self.messages += 1
        if self.messages >= self._count or (self.messages % 64 == 0 and self.late):
            self.stop()

    @property
    def late(self) -> bool:
        return time.perf_counter() - self._began > self._limit

    def stop(self) -> None:
        self._took, self._cpu_took = time.perf_counter() - self._began, time.process_time() - self._cpu
        self.over.set()

    def figures(self) -> Figures:
        return {
            "rate": round(self.messages / self._took, 1),
            "messages": self.messages,
            "cpu_per_10k": round(self._cpu_took / self.messages * 10_000, 4),
            "rss_mb": round(peak_rss_mb(), 1),
        }


class Arrivals(Meter):
    """A meter that also measures latency, from `Order.t` to `hit`. Its clock starts when the first order is sent."""

    def __init__(self, count: int, limit: float) -> None:
        super().__init__(count, limit)
        self._ages: list[int] = []

    def hit(self, sent: int = 0) -> None:
        age = now() - sent
        if not self._ages:
            self.start()
            self._began -= age / 1_000_000
        self._ages.append(age)
        super().hit()

    def figures(self) -> Figures:
        ages = sorted(self._ages)
        middle, high = ages[len(ages) // 2], ages[len(ages) * 99 // 100]
        return {**super().figures(), "p50_ms": round(middle / 1_000, 3), "p99_ms": round(high / 1_000, 3)}


def percentiles(seconds: Sequence[float]) -> Figures:
    hundredths = quantiles(seconds, n=100)
    return {"p50_ms": round(hundredths[49] * 1_000, 3), "p99_ms": round(hundredths[98] * 1_000, 3)}


def serve(jobs: Mapping[str, Callable[[Task], Awaitable[Figures]]]) -> None:
    """Run the job of the task that the first command-line argument has as JSON, and print its figures."""
    task = msgspec.json.decode(sys.argv[1], type=Task)

    async def main() -> Figures:
        return await jobs[task.job](task)

    figures = asyncio.run(main())
    print(msgspec.json.encode(figures).decode())


def peak_rss_mb() -> float:
    """Return the peak memory of this process."""
    # On Linux, getrusage of a forked child begins with the peak of its parent.
    return _status_mb("VmHWM:") or resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / _PER_MB


def rss_mb() -> float:
    """Return the current memory of this process, or the peak if the system does not report the current one."""
    return _status_mb("VmRSS:") or peak_rss_mb()


_PER_MB = 2**20 if sys.platform == "darwin" else 2**10


def _status_mb(field: str) -> float | None:
    try:
        lines = Path("/proc/self/status").read_text().splitlines()
    except OSError:
        return None
    return next((int(line.split()[1]) / 2**10 for line in lines if line.startswith(field)), None)


def cpu_of_server(pid: int) -> float:
    """Return the processor seconds of a process and all that it has started, also ended ones. 0 without a `pid`."""
    if not pid:
        return 0
    import psutil

    server = psutil.Process(pid)
    seconds = 0.0
    for process in (*server.children(recursive=True), server):
        with suppress(psutil.NoSuchProcess):  # Its parent has its time now.
            seconds += sum(process.cpu_times()[:4])
    return seconds


def cpu_of_children() -> float:
    """Return the processor seconds of the running processes that this one has started, and of theirs."""
    import psutil

    return sum(sum(child.cpu_times()[:2]) for child in psutil.Process().children(recursive=True))


def current_commit() -> str:
    """Return the commit of the checkout, marked if the package differs from it. Empty without git."""

    def git(*words: str) -> str:
        return subprocess.run(["git", *words], cwd=ROOT, capture_output=True, text=True, check=False).stdout.strip()

    if shutil.which("git") is None:
        return ""
    return git("rev-parse", "--short=8", "HEAD") + ("-dirty" if git("status", "--porcelain", "acemq") else "")


def cpu_count() -> int:
    """Return the number of processors that this process may use."""
    return len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
