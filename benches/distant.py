"""Measures the whole service as production has it: with round trips of 1 ms, and with a slow flush.

It runs beside what users would choose instead. `clients/ledger.py` is the application, and checks each burst for lost,
doubled and reordered orders.
"""

import asyncio
import time
from collections.abc import Generator, Sequence
from contextlib import ExitStack, closing, contextmanager
from functools import partial
from itertools import count
from statistics import median
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from benches.bursts import ResidentClient
from benches.forwarder import at_a_distance
from benches.rounds import BurstMeasure, Measure, Run
from benches.running import Figures, Task, percentiles
from benches.service import BATCHES, BY_HAND, PREFETCH_BY_HAND
from benches.targets import Target

if TYPE_CHECKING:
    from tests.services import Database

PARTITIONS, CONCURRENCY, WRITERS = 4, 16, 32
ORDERS_PER_SECOND = 40
"""A load that the slowest candidate keeps up with."""

ROUND_TRIP = "a round trip to the database"
RATE = "the service, as fast as possible"
LATENCY = f"the service at {ORDERS_PER_SECOND} orders a second"
ALONE = "the service on PostgreSQL alone"
BACKLOG = "the worker on a backlog"
FLUSHES = {ms: f"{WRITERS} writers with a flush of {ms} ms" for ms in (2, 5)}

DEFAULTS, PRODUCTION, JOBS = "acemq with its defaults", "acemq for production", "acemq's jobs with a lock and once"
FASTSTREAM, DBOS = "FastStream with faststream-outbox", "DBOS"
PEERS = (FASTSTREAM, DBOS, BY_HAND)
WITH_OUTBOX, FASTSTREAM_ALONE, PGQUEUER = "acemq with an outbox", "faststream-outbox without a broker", "pgqueuer"
PEERS_ALONE = (DBOS, FASTSTREAM_ALONE, PGQUEUER)
UNPREFETCHED = "the same FastStream, with a prefetch of 1"
PREFETCHING = "the same FastStream, prefetching behind a lock"
CONCURRENT = f"concurrency={CONCURRENCY}"
NOTIFYING, SILENT = "acemq", "without notifications"


def _target(measure: str, what: str, ours: str, peer: str, **options: Any) -> Target:
    return Target(name=f"{measure}, {ours}, {what}, of {peer}", measure=measure, ours=ours, peer=peer, **options)


rate = partial(_target, RATE, "rate")
latency = partial(_target, LATENCY, "p50", figure="p50_ms")
processor_time = partial(_target, RATE, "processor time", figure="cpu_per_10k")
rate_alone = partial(_target, ALONE, "rate")
backlog = partial(_target, BACKLOG, "rate", peer=BY_HAND)


def writers(flush_ms: int, **options: Any) -> Target:
    return _target(FLUSHES[flush_ms], "rate", NOTIFYING, SILENT, **options)


TARGETS = (
    rate(DEFAULTS, FASTSTREAM, at_least=1.7),
    rate(DEFAULTS, DBOS, at_least=3.8),
    rate(DEFAULTS, BY_HAND, at_least=0.85),
    processor_time(DEFAULTS, BY_HAND, at_most=1.1),
    latency(DEFAULTS, BY_HAND, at_most=1.3),
    rate(PRODUCTION, FASTSTREAM, at_least=2),
    rate_alone(DEFAULTS, DBOS, at_least=4),
    rate_alone(DEFAULTS, FASTSTREAM_ALONE, at_least=2),
    backlog(CONCURRENT, at_least=1.3),
    backlog(BATCHES, at_least=2.5),
    *(writers(ms, at_least=0.85) for ms in FLUSHES),
    *(rate(PRODUCTION, peer) for peer in (DBOS, BY_HAND)),
    rate_alone(DEFAULTS, PGQUEUER),
    *(rate_alone(ours, FASTSTREAM_ALONE) for ours in (PRODUCTION, WITH_OUTBOX)),
    *(latency(ours, BY_HAND) for ours in (PRODUCTION, JOBS)),
    *(processor_time(ours, BY_HAND) for ours in (PRODUCTION, JOBS)),
)


@contextmanager
def measures(servers: Task, database: Database, *, quick: bool = False) -> Generator[Sequence[Measure | BurstMeasure]]:
    """Give the measures, and end their clients afterwards. Each client has its own database and queues.

    `servers` has the URL of the broker and the processes of both servers.
    """
    names = (f"bench_distant_{number}" for number in count())

    def resident(module: str, task: Task, *, is_frozen_when_idle: bool = False) -> ResidentClient:
        client = ResidentClient(module, replace(task, limit=60), is_frozen_when_idle=is_frozen_when_idle)
        return stack.enter_context(closing(client))

    def distant(job: str, **options: Any) -> Task:
        database.create_database(name := next(names))
        url = f"{database_url.rpartition('/')[0]}/{name}"
        return replace(servers, job=job, url=broker_url, database=url, queue=name, partitions=PARTITIONS, **options)

    def alone(**options: Any) -> Task:
        task = distant("serve", **options)
        return replace(task, url=task.database, broker_pid=0)

    def writing(job: str, flush_ms: int) -> ResidentClient:
        url = database.create_database(name := next(names))
        # A commit then waits before its flush, and others can join it, as they can while a disk or a standby answers.
        for setting in (f"commit_delay = {flush_ms * 1_000}", "commit_siblings = 0"):
            database.execute(f"ALTER DATABASE {name} SET {setting}")
        return resident("acemq_writers", replace(servers, job=job, database=url, window=WRITERS))

    def measure(
        name: str, clients: dict[str, ResidentClient], *, size: int, bursts: int, pace: int = 0
    ) -> BurstMeasure:
        runs = {
            candidate: partial(each.burst, size // 4 if quick else size, pace) for candidate, each in clients.items()
        }
        return BurstMeasure(name=name, candidates=runs, bursts=1 if quick else bursts)

    with ExitStack() as stack:
        broker_url = stack.enter_context(at_a_distance(servers.url))
        database_url = stack.enter_context(at_a_distance(database.url))
        services = {
            DEFAULTS: resident("acemq_service", distant("serve")),
            PRODUCTION: resident("acemq_service", distant("serve", concurrency=CONCURRENCY)),
            JOBS: resident("acemq_job_service", distant("serve")),
            BY_HAND: resident("aio_pika_service", distant("serve", prefetch=PREFETCH_BY_HAND)),
            UNPREFETCHED: resident("faststream_service", distant("serve", prefetch=1)),
            PREFETCHING: resident("faststream_service", distant("serve", prefetch=PREFETCH_BY_HAND)),
            # Its polls would take processor time from the others.
            DBOS: resident("dbos_service", distant("serve", concurrency=CONCURRENCY), is_frozen_when_idle=True),
        }
        without_broker = {
            DEFAULTS: resident("acemq_service", alone()),
            PRODUCTION: resident("acemq_service", alone(concurrency=CONCURRENCY)),
            WITH_OUTBOX: resident("acemq_service", alone(promises=("outbox",))),
            FASTSTREAM_ALONE: resident("faststream_outbox_service", alone()),
            PGQUEUER: resident("pgqueuer_service", alone()),
            DBOS: services[DBOS],
        }
        workers = {
            CONCURRENT: resident("acemq_service", distant("backlog", concurrency=CONCURRENCY)),
            BATCHES: resident("acemq_service", distant("batches")),
            BY_HAND: resident("aio_pika_service", distant("backlog", prefetch=PREFETCH_BY_HAND)),
        }
        paths = {"direct": database.url, "through the forwarder": database_url}
        yield (
            Measure(name=ROUND_TRIP, candidates={name: partial(_round_trips, url) for name, url in paths.items()}),
            measure(RATE, services, size=240, bursts=2),
            measure(LATENCY, services, size=32, bursts=2, pace=ORDERS_PER_SECOND),
            measure(ALONE, without_broker, size=240, bursts=2),
            measure(BACKLOG, workers, size=400, bursts=2),
            *(
                measure(name, {NOTIFYING: writing("notifying", ms), SILENT: writing("silent", ms)}, size=640, bursts=2)
                for ms, name in FLUSHES.items()
            ),
        )


def with_faster_faststream(runs: Sequence[Run]) -> list[Run]:
    """Repeat the runs of one build as those of `FASTSTREAM`: the faster one that has passed its check in each round."""
    rounds = {(run.measure, run.round) for run in runs if run.measure in (RATE, LATENCY)}
    builds = [[run for run in runs if run.candidate == build] for build in (UNPREFETCHED, PREFETCHING)]
    passed = [build for build in builds if build and len(build) == len(rounds)]

    def rate_of(build: list[Run]) -> float:
        return median([run.figures["rate"] for run in build if run.measure == RATE] or [0])

    return [*runs, *(replace(run, candidate=FASTSTREAM) for run in max(passed, key=rate_of, default=[]))]


def _round_trips(url: str) -> Figures:
    """Measure the distance, because the forwarder's delay depends on the machine."""
    import asyncpg

    async def measure() -> list[float]:
        connection, seconds = await asyncpg.connect(url), list[float]()
        for _ in range(200):
            began = time.perf_counter()
            await connection.execute("SELECT 1")
            seconds.append(time.perf_counter() - began)
        await connection.close()
        return seconds

    return percentiles(asyncio.run(measure()))
