"""What an idle process costs at a usual size and at about ten times that size.

All figures are counts, so one round is enough. The services of a server start one after the other, each behind a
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
from benches.running import ROOT, RunFailed, Task, python_client, run_client
from benches.traffic import Traffic
from tests.services import Kafka, PostgreSQL, RabbitMQ, RedisServer, free_ports

RABBITMQ, REDIS, KAFKA = "RabbitMQ", "Redis", "Kafka"


@dataclass(frozen=True)
class Service:
    name: str
    """That of its program in `clients/growing.py`."""
    sizes: tuple[int, int]
    """The usual and the large number of its queues, partitions or tenants."""


QUEUES = Service("queues", (5, 50))
PARTITIONS = Service("partitions", (8, 64))
TENANTS = Service("tenants", (2, 12))

SERVICES = {
    RABBITMQ: (QUEUES, PARTITIONS),
    POSTGRESQL: (QUEUES, PARTITIONS, TENANTS),
    REDIS: (QUEUES, PARTITIONS),
    KAFKA: (QUEUES, PARTITIONS),
}


@dataclass(frozen=True)
class Case:
    server: str
    service: Service
    size: int

    @property
    def measure(self) -> str:
        return f"{self.server}, {self.service.name}"

    @property
    def candidate(self) -> str:
        return f"acemq with {self.size}"


CASES = tuple(
    Case(server, service, size)
    for server, services in SERVICES.items()
    for service in services
    for size in service.sizes
)

FIGURES = {
    "connections": "connections",
    "files": "open files",
    "threads": "threads",
    "memory_mb": "MB",
    "idle_requests": "idle requests a second",
}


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


def measure(cases: Sequence[Case], say: Callable[[str], None], *, quick: bool = False) -> tuple[list[Run], str]:
    """Return the runs of the cases, and the versions of their servers."""

    def on(server: str) -> tuple[list[Run], str]:
        own = [case for case in cases if case.server == server]
        with ExitStack() as stack:
            version, places = _SERVERS[server](stack, own)
            return list(_watch(stack, dict(zip(own, places, strict=True)), say, quick)), f"{server} {version}"

    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (max(soft, min(hard, _OPEN_FILES)), hard))
    with ThreadPoolExecutor(len(_SERVERS)) as threads:
        found = list(threads.map(on, dict.fromkeys(case.server for case in cases)))
    return [run for runs, _ in found for run in runs], ", ".join(version for _, version in found)


def _on_rabbitmq(stack: ExitStack, cases: Sequence[Case]) -> tuple[str, list[Place]]:
    server = stack.enter_context(RabbitMQ.obtain())
    return server.ctl("version").strip(), [Place(server.url, Traffic(server.url)) for _ in cases]


def _on_postgresql(stack: ExitStack, cases: Sequence[Case]) -> tuple[str, list[Place]]:
    server = stack.enter_context(PostgreSQL.obtain(max_connections="400", fsync="off"))
    task = Task(job="tables", url=server.create_database("tables"))
    run_client(python_client("growing", task), _START_SECONDS)
    names = [f"service{number}" for number in range(len(cases))]
    for name, case in zip(names, cases, strict=True):
        for database in [f"{name}_{tenant}" for tenant in range(case.size)] if case.service == TENANTS else [name]:
            server.execute(f"CREATE DATABASE {database} TEMPLATE tables")
    urls = map(server.url_of, names)
    return server.execute("SHOW server_version").split()[0], [Place(url, Traffic(url)) for url in urls]


def _on_redis(stack: ExitStack, cases: Sequence[Case]) -> tuple[str, list[Place]]:
    server = stack.enter_context(RedisServer.obtain(appendfsync="everysec"))
    urls = (urlsplit(server.url)._replace(path=f"/{number}").geturl() for number in range(len(cases)))
    return server.info("server")["redis_version"], [Place(url, Traffic(url)) for url in urls]


def _on_kafka(stack: ExitStack, cases: Sequence[Case]) -> tuple[str, list[Place]]:
    server = stack.enter_context(Kafka(0, free_ports(1), {}, detours=len(cases)))
    for size in {case.size for case in cases if case.service == QUEUES}:
        task = _task_of(Case(KAFKA, QUEUES, size), server.url)
        run_client(python_client("growing", replace(task, job="topics")), _START_SECONDS)
    detours = (Traffic(f"kafka://127.0.0.1:{each.node_port}", each.proxy_port) for each in server.detours)
    return server.version, [Place(server.url, traffic) for traffic in detours]


_SERVERS = {RABBITMQ: _on_rabbitmq, POSTGRESQL: _on_postgresql, REDIS: _on_redis, KAFKA: _on_kafka}


def _watch(stack: ExitStack, places: Mapping[Case, Place], say: Callable[[str], None], quick: bool) -> Iterator[Run]:
    started: dict[Case, Any] = {}
    traffic = {case: stack.enter_context(place.traffic) for case, place in places.items()}
    for case in places:
        try:
            started[case] = _restart(stack, _task_of(case, places[case].url), traffic[case])
            say(f"{case.measure}, {case.candidate}: started")
        except RunFailed as failure:
            say(f"{case.measure}, {case.candidate}: FAILED, {failure}")

    time.sleep(_QUICK_SECONDS if quick else max(_SETTLE_SECONDS[case.server] for case in places))
    before = {case: traffic[case].counts.copy() for case in started}
    time.sleep(seconds := _QUICK_SECONDS if quick else _IDLE_SECONDS)
    idle = {case: traffic[case].counts - before[case] for case in started}

    for case, process in started.items():
        if process.status() == "zombie":
            say(f"{case.measure}, {case.candidate}: FAILED, it has ended while idle")
            continue
        figures = {
            "connections": traffic[case].connections,
            "files": process.num_fds(),
            "threads": process.num_threads(),
            "memory_mb": round(process.memory_info().rss / 2**20, 1),
            "idle_requests": round(idle[case]["requests"] / seconds, 2),
        }
        yield Run(case.measure, case.candidate, 0, figures)


def _task_of(case: Case, url: str) -> Task:
    return Task(job=case.service.name, url=url, queue=f"{case.service.name}-{case.size}", count=case.size)


def _restart(stack: ExitStack, task: Task, traffic: Traffic) -> Any:
    """Start a service for the second time, and leave it running. Return its `psutil.Process`."""
    import psutil

    with _Program(task) as first:
        first.wait_for_start()
        first.stop()
    measured = stack.enter_context(_Program(replace(task, url=traffic.url)))
    measured.wait_for_start()
    return psutil.Process(measured.pid)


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
