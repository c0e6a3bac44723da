"""What an idle process costs at a usual size and at ten times that size, and how many requests its restart takes.

All figures are counts, so one round is enough. The services of a server restart one after the other, each behind a
`Traffic` of its own, and are then watched in the same period. The four servers are measured at the same time.
"""

import resource
import selectors
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from tempfile import TemporaryFile
from typing import Any, NoReturn, Self
from urllib.parse import urlsplit

from msgspec.structs import replace

from benches.databases import POSTGRESQL
from benches.rounds import Run
from benches.running import ROOT, Figures, RunFailed, Task, python_client, run_client
from benches.targets import Target
from benches.traffic import Traffic
from tests.services import Kafka, PostgreSQL, RabbitMQ, RedisServer, free_ports

RABBITMQ, REDIS, KAFKA = "RabbitMQ", "Redis", "Kafka"
OURS, FASTSTREAM = "acemq", "FastStream"


@dataclass(frozen=True)
class Service:
    name: str
    job: str
    """Its program in `clients/growing.py`."""
    sizes: tuple[int, int]
    """The usual and the large number of its queues, partitions, schedules or tenants."""
    is_standby: bool = False
    """Whether another process of the service runs before the measured one starts."""
    joining: int = 0
    """Processes that start after the measured one."""


QUEUES = Service("queues", "queues", (5, 50))
PARTITIONS = Service("partitions", "partitions", (8, 64))
STANDBY = Service("partitions in a standby", "partitions", (8, 64), is_standby=True)
SHARED = Service("partitions shared by four", "shared", (8, 64), joining=3)
SCHEDULES = Service("schedules", "schedules", (10, 200))
TENANTS = Service("tenants", "tenants", (2, 12))

SERVICES = {
    RABBITMQ: (QUEUES, PARTITIONS, STANDBY, SHARED),
    POSTGRESQL: (QUEUES, PARTITIONS, STANDBY, SHARED, SCHEDULES, TENANTS),
    REDIS: (QUEUES, PARTITIONS, STANDBY, SCHEDULES),
    KAFKA: (QUEUES, PARTITIONS),
}


@dataclass(frozen=True)
class Case:
    server: str
    service: Service
    size: int
    library: str = OURS

    @property
    def measure(self) -> str:
        return f"{self.server}, {self.service.name}"

    @property
    def candidate(self) -> str:
        return f"{self.library} with {self.size}"


CASES = tuple(
    Case(server, service, size, library)
    for server, services in SERVICES.items()
    for service in services
    for library in ((OURS, FASTSTREAM) if service == QUEUES and server in (RABBITMQ, KAFKA) else (OURS,))
    for size in service.sizes
)

FIGURES = {
    "connections": "connections",
    "files": "open files",
    "first_files": "open files at first",
    "threads": "threads",
    "memory_mb": "MB",
    "idle_requests": "idle requests a second",
    "idle_channels": "new channels a second",
    "idle_errors": "errors in the broker's log a second",
    "start_requests": "requests of a restart",
    "start_trips": "round trips in a row of a restart",
}


def _goals(server: str, service: Service, peer: str | None = None, **at_most: float) -> Iterator[Target]:
    """Goals are for the large size."""
    ours = Case(server, service, service.sizes[1])
    theirs = peer and Case(server, service, ours.size, peer).candidate
    for figure, most in at_most.items():
        name = f"{server}, {ours.size} {service.name}: {FIGURES[figure]}{f', of {peer}' if peer else ''}"
        yield Target(name=name, measure=ours.measure, ours=ours.candidate, peer=theirs, figure=figure, at_most=most)


TARGETS: Sequence[Target] = (
    # FastStream sends no idle requests to RabbitMQ either, so there is no ratio.
    *_goals(RABBITMQ, QUEUES, connections=2, idle_requests=0),
    *_goals(RABBITMQ, QUEUES, FASTSTREAM, files=1, threads=1, memory_mb=1),
    *_goals(RABBITMQ, STANDBY, idle_errors=0),
    *_goals(RABBITMQ, SHARED, start_trips=250, idle_requests=50, idle_channels=0, idle_errors=0),
    *_goals(POSTGRESQL, QUEUES, start_trips=150),
    *_goals(POSTGRESQL, STANDBY, idle_requests=2),
    *_goals(POSTGRESQL, SHARED, start_trips=750),
    *_goals(POSTGRESQL, SCHEDULES, start_trips=100),
    *_goals(POSTGRESQL, TENANTS, connections=38),
    *_goals(REDIS, QUEUES, start_trips=200),
    *_goals(REDIS, PARTITIONS, connections=66),
    *_goals(KAFKA, QUEUES, connections=108, files=440, threads=277, idle_requests=105),
    *_goals(KAFKA, QUEUES, FASTSTREAM, idle_requests=0.5, files=1, threads=1, memory_mb=1),
    *_goals(KAFKA, PARTITIONS, connections=14),
)

_START_SECONDS, _STOP_SECONDS = 300, 60
_SETTLE_SECONDS = {RABBITMQ: 10, POSTGRESQL: 10, REDIS: 5, KAFKA: 35}
"""From the last start to the idle period. On Kafka, some clients of a start stay for 30 s."""
_IDLE_SECONDS = 20
_OPEN_FILES = 8_192
"""The forwarders need two for each connection, which exceeds the usual limit."""
_QUICK_SECONDS = 2


@dataclass(frozen=True)
class Place:
    """Where one case runs."""

    url: str
    traffic: Traffic


def measure(
    cases: Sequence[Case], say: Callable[[str], None], *, quick: bool = False, release: str = ""
) -> tuple[list[Run], str]:
    """Return the runs of the cases, and the versions of their servers. `release` is that of `Task`."""

    def on(server: str) -> tuple[list[Run], str]:
        own = [case for case in cases if case.server == server]
        with ExitStack() as stack:
            version, places = _SERVERS[server](stack, own, release)
            return list(_watch(stack, dict(zip(own, places, strict=True)), say, quick, release)), f"{server} {version}"

    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (max(soft, min(hard, _OPEN_FILES)), hard))
    with ThreadPoolExecutor(len(_SERVERS)) as threads:
        found = list(threads.map(on, dict.fromkeys(case.server for case in cases)))
    return [run for runs, _ in found for run in runs], ", ".join(version for _, version in found)


def _on_rabbitmq(stack: ExitStack, cases: Sequence[Case], release: str) -> tuple[str, list[Place]]:
    server = stack.enter_context(RabbitMQ.obtain())
    return server.ctl("version").strip(), [Place(server.url, Traffic(server.url)) for _ in cases]


def _on_postgresql(stack: ExitStack, cases: Sequence[Case], release: str) -> tuple[str, list[Place]]:
    server = stack.enter_context(PostgreSQL.obtain(max_connections="400", fsync="off"))
    task = Task(job="tables", url=server.create_database("tables"), release=release)
    run_client(python_client("growing", task), _START_SECONDS)
    names = [f"service{number}" for number in range(len(cases))]
    for name, case in zip(names, cases, strict=True):
        for database in [f"{name}_{tenant}" for tenant in range(case.size)] if case.service == TENANTS else [name]:
            server.execute(f"CREATE DATABASE {database} TEMPLATE tables")
    urls = map(server.url_of, names)
    return server.execute("SHOW server_version").split()[0], [Place(url, Traffic(url)) for url in urls]


def _on_redis(stack: ExitStack, cases: Sequence[Case], release: str) -> tuple[str, list[Place]]:
    server = stack.enter_context(RedisServer.obtain(appendfsync="everysec"))
    urls = (urlsplit(server.url)._replace(path=f"/{number}").geturl() for number in range(len(cases)))
    return server.info("server")["redis_version"], [Place(url, Traffic(url)) for url in urls]


def _on_kafka(stack: ExitStack, cases: Sequence[Case], release: str) -> tuple[str, list[Place]]:
    server = stack.enter_context(Kafka(0, free_ports(1), {}, detours=len(cases)))
    for size in {case.size for case in cases if case.service == QUEUES}:
        task = _task_of(Case(KAFKA, QUEUES, size), server.url, release)
        run_client(python_client("growing", replace(task, job="topics")), _START_SECONDS)
    detours = (Traffic(f"kafka://127.0.0.1:{each.node_port}", each.proxy_port) for each in server.detours)
    return server.version, [Place(server.url, traffic) for traffic in detours]


_SERVERS = {RABBITMQ: _on_rabbitmq, POSTGRESQL: _on_postgresql, REDIS: _on_redis, KAFKA: _on_kafka}


def _watch(
    stack: ExitStack, places: Mapping[Case, Place], say: Callable[[str], None], quick: bool, release: str
) -> Iterator[Run]:
    started: dict[Case, tuple[Any, Figures]] = {}
    traffic = {case: stack.enter_context(place.traffic) for case, place in places.items()}
    # Processes that share partitions start first, so that they have divided them by the idle period.
    for case in sorted(places, key=lambda each: -each.service.joining):
        try:
            started[case] = _restart(stack, case, _task_of(case, places[case].url, release), traffic[case])
            say(f"{case.measure}, {case.candidate}: started")
        except RunFailed as failure:
            say(f"{case.measure}, {case.candidate}: FAILED, {failure}")

    time.sleep(_QUICK_SECONDS if quick else max(_SETTLE_SECONDS[case.server] for case in places))
    before = {case: traffic[case].counts.copy() for case in started}
    time.sleep(seconds := _QUICK_SECONDS if quick else _IDLE_SECONDS)
    idle = {case: traffic[case].counts - before[case] for case in started}

    for case in (each for each in places if each in started):
        process, of_start = started[case]
        if process.status() == "zombie":
            say(f"{case.measure}, {case.candidate}: FAILED, it has ended while idle")
            continue
        counted = ("requests", "channels", "errors") if case.server == RABBITMQ else ("requests",)
        figures = {
            "connections": traffic[case].connections,
            "files": process.num_fds(),
            "threads": process.num_threads(),
            "memory_mb": round(process.memory_info().rss / 2**20, 1),
            **{f"idle_{name}": round(idle[case][name] / seconds, 2) for name in counted},
        }
        yield Run(case.measure, case.candidate, 0, figures | of_start)


def _task_of(case: Case, url: str, release: str) -> Task:
    job = case.service.job if case.library == OURS else "faststream"
    name = f"{case.service.name.replace(' ', '-')}-{case.size}"
    return Task(job=job, url=url, queue=name, count=case.size, release=release)


def _restart(stack: ExitStack, case: Case, task: Task, traffic: Traffic) -> tuple[Any, Figures]:
    """Start a service for the second time, and leave it running. Return its `psutil.Process`, and the counts."""
    import psutil

    if case.library == OURS:  # FastStream sends the same requests at each start.
        first = stack.enter_context(_Program(task))
        first.wait_for_start()
        if not case.service.is_standby:
            first.stop()

    measured = stack.enter_context(_Program(replace(task, url=traffic.url)))
    process = psutil.Process(measured.pid)
    if case.server == KAFKA:  # Its clients have threads of their own, so no step would end.
        measured.wait_for_start()
        figures = {"first_files": process.num_fds()}
    else:
        with traffic.in_steps(lambda: process.status() != psutil.STATUS_RUNNING):
            measured.wait_for_start()
        figures = {"start_trips": traffic.counts["trips"]}
    figures["start_requests"] = traffic.counts["requests"]

    for each in [stack.enter_context(_Program(task)) for _ in range(case.service.joining)]:
        each.wait_for_start()
    return process, figures


class _Program:
    """A process of `clients/growing.py`, which is killed at the end of its block."""

    def __init__(self, task: Task) -> None:
        self._log = TemporaryFile()  # noqa: SIM115
        self._process = subprocess.Popen(
            python_client("growing", task), cwd=ROOT, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self._log
        )
        self.pid = self._process.pid

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        with self._log, self._process:
            self._process.kill()

    def wait_for_start(self) -> None:
        output = self._process.stdout
        with selectors.DefaultSelector() as selector:  # `select` takes only the first 1,024 files.
            selector.register(output, selectors.EVENT_READ)
            if not selector.select(_START_SECONDS):
                self._fail(f"did not start within {_START_SECONDS} s")
        if not output.readline():
            self._fail("ended during its start")

    def stop(self) -> None:
        with suppress(subprocess.TimeoutExpired):
            self._process.communicate(timeout=_STOP_SECONDS)
        if self._process.returncode != 0:
            self._fail("did not stop cleanly")

    def _fail(self, what: str) -> NoReturn:
        self._process.kill()
        self._log.seek(0)
        raise RunFailed(f"{what}: {self._log.read().decode().strip()[-800:]}")
