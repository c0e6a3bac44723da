"""Measures the whole service as production has it, with round trips of 1 ms, beside what users would choose instead.

`clients/ledger.py` is the application, and checks each burst for lost, doubled and reordered orders.
"""

from collections.abc import Generator, Mapping, Sequence
from contextlib import ExitStack, closing, contextmanager
from functools import partial
from itertools import count
from statistics import median
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from benches.bursts import ResidentClient
from benches.forwarder import at_a_distance
from benches.rounds import BurstMeasure, Run
from benches.running import Task
from benches.targets import Target

if TYPE_CHECKING:
    from tests.services import Database

PARTITIONS, CONCURRENCY, PREFETCH_BY_HAND = 4, 16, 16
ORDERS_PER_SECOND = 40
"""The load at which latency is measured. Each burst of it takes a second."""

RATE = "the service, as fast as possible"
LATENCY = f"the service at {ORDERS_PER_SECOND} orders a second"
ALONE = "the service on PostgreSQL alone"
LATENCY_ALONE = f"{ALONE} at {ORDERS_PER_SECOND} orders a second"
BACKLOG = "the worker on a backlog"

DEFAULTS, PRODUCTION, BATCHES = "acemq with its defaults", "acemq for production", "acemq with a batch handler"
JOBS = "acemq's jobs with a lock and once"
FASTSTREAM, DBOS, BY_HAND = "FastStream with faststream-outbox", "DBOS", "SQLAlchemy and aio-pika"
UNPREFETCHED = "the same FastStream, with a prefetch of 1"
PREFETCHING = "the same FastStream, prefetching behind a lock"
FASTSTREAM_ALONE, PGQUEUER = "faststream-outbox without a broker", "pgqueuer"

SERVICE, WITH_BATCHES = "A whole service", "A whole service with a batch handler"
_ON_POSTGRESQL = "A whole service on PostgreSQL alone"

ON_RABBITMQ = (
    Target(name=SERVICE, measure=RATE, ours=DEFAULTS, peer=FASTSTREAM, at_least=1.7),
    Target(name=SERVICE, measure=RATE, ours=DEFAULTS, peer=DBOS),
    Target(name=SERVICE, measure=RATE, ours=DEFAULTS, peer=BY_HAND),
    Target(name=f"{SERVICE} for production", measure=RATE, ours=PRODUCTION, peer=FASTSTREAM, at_least=2),
    Target(name=WITH_BATCHES, measure=RATE, ours=BATCHES, peer=FASTSTREAM, at_least=2.3),
    Target(name=WITH_BATCHES, measure=RATE, ours=BATCHES, peer=DBOS, at_least=3.5),
    Target(name=f"{SERVICE} on jobs", measure=RATE, ours=JOBS, peer=BY_HAND, at_least=0.75),
)
ON_POSTGRESQL = (
    Target(name=_ON_POSTGRESQL, measure=ALONE, ours=DEFAULTS, peer=FASTSTREAM_ALONE, at_least=1.2),
    Target(
        name=f"{_ON_POSTGRESQL}, with a batch handler", measure=ALONE, ours=BATCHES, peer=FASTSTREAM_ALONE, at_least=1.6
    ),
)
ON_A_BACKLOG = (Target(name="A batch handler on a backlog", measure=BACKLOG, ours=BATCHES, peer=DEFAULTS),)


class Services:
    """Makes the measures. Each of their clients has its own database and queues, and ends with `stack`."""

    def __init__(self, stack: ExitStack, servers: Task, database: Database, *, quick: bool) -> None:
        self._stack, self._database, self._quick = stack, database, quick
        self._names = (f"bench_distant_{number}" for number in count())
        self._database_url = stack.enter_context(at_a_distance(database.url))
        broker_url = servers.url and stack.enter_context(at_a_distance(servers.url))
        self._task = replace(servers, job="serve", url=broker_url, partitions=PARTITIONS, limit=60)

    def on_rabbitmq(self) -> Sequence[BurstMeasure]:
        clients = {
            **self._builds_of_acemq(),
            JOBS: self._client("acemq_job_service"),
            BY_HAND: self._client("aio_pika_service", prefetch=PREFETCH_BY_HAND),
            UNPREFETCHED: self._client("faststream_service", prefetch=1),
            PREFETCHING: self._client("faststream_service", prefetch=PREFETCH_BY_HAND),
            # Its polls would take processor time from the others.
            DBOS: self._client("dbos_service", concurrency=CONCURRENCY, is_frozen_when_idle=True),
        }
        return self._rate(RATE, clients, size=300, bursts=1), self._latency(LATENCY, clients)

    def on_postgresql(self) -> Sequence[BurstMeasure]:
        clients = {**self._builds_of_acemq(), FASTSTREAM_ALONE: self._client("faststream_outbox_service")}
        rate = self._rate(ALONE, clients, size=240, bursts=2)
        # With half the orders, its burst still lasts longest. It does not keep up with the load of the latency.
        slowest = partial(self._client("pgqueuer_service").burst, self._some(120))
        with_slowest = BurstMeasure(name=ALONE, candidates={**rate.candidates, PGQUEUER: slowest}, bursts=rate.bursts)
        return with_slowest, self._latency(LATENCY_ALONE, clients)

    def on_a_backlog(self) -> Sequence[BurstMeasure]:
        clients = {
            DEFAULTS: self._client("acemq_service", job="backlog"),
            BATCHES: self._client("acemq_service", job="backlog", promises=("batches",)),
        }
        return (self._rate(BACKLOG, clients, size=400, bursts=2),)

    def _builds_of_acemq(self) -> dict[str, ResidentClient]:
        return {
            DEFAULTS: self._client("acemq_service"),
            PRODUCTION: self._client("acemq_service", concurrency=CONCURRENCY),
            BATCHES: self._client("acemq_service", promises=("batches",)),
        }

    def _client(self, module: str, *, is_frozen_when_idle: bool = False, **options: Any) -> ResidentClient:
        self._database.create_database(name := next(self._names))
        url = f"{self._database_url.rpartition('/')[0]}/{name}"
        task = replace(self._task, url=self._task.url or url, database=url, queue=name, **options)
        return self._stack.enter_context(closing(ResidentClient(module, task, is_frozen_when_idle=is_frozen_when_idle)))

    def _rate(self, name: str, clients: Mapping[str, ResidentClient], *, size: int, bursts: int) -> BurstMeasure:
        runs = {candidate: partial(each.burst, self._some(size)) for candidate, each in clients.items()}
        return BurstMeasure(name=name, candidates=runs, bursts=1 if self._quick else bursts)

    def _latency(self, name: str, clients: Mapping[str, ResidentClient]) -> BurstMeasure:
        size = self._some(ORDERS_PER_SECOND)
        runs = {candidate: partial(each.burst, size, ORDERS_PER_SECOND) for candidate, each in clients.items()}
        return BurstMeasure(name=name, candidates=runs, bursts=1)

    def _some(self, size: int) -> int:
        return size // 4 if self._quick else size


@contextmanager
def services(servers: Task, database: Database, *, quick: bool = False) -> Generator[Services]:
    """`servers` has their processes, and the URL of the broker. Without that, the database is the broker."""
    with ExitStack() as stack:
        yield Services(stack, servers, database, quick=quick)


def with_faster_faststream(runs: Sequence[Run]) -> list[Run]:
    """Repeat the runs of one build as those of `FASTSTREAM`: the faster one that has passed its check in each round."""
    rounds = {(run.measure, run.round) for run in runs}
    builds = [[run for run in runs if run.candidate == build] for build in (UNPREFETCHED, PREFETCHING)]
    passed = [build for build in builds if build and len(build) == len(rounds)]

    def rate_of(build: list[Run]) -> float:
        return median([run.figures["rate"] for run in build if run.measure == RATE] or [0])

    return [*runs, *(replace(run, candidate=FASTSTREAM) for run in max(passed, key=rate_of, default=[]))]
