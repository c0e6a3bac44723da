"""Measures a whole service, from a commit on PostgreSQL to the handler of an ordered queue on RabbitMQ.

It is compared with the same service written by hand on SQLAlchemy and aio-pika. `clients/ledger.py` is the application.
The last measures show the cost of an order: one busy key in the outbox, and jobs with a lock.
"""

from collections.abc import Callable, Generator, Sequence
from contextlib import ExitStack, closing, contextmanager
from functools import partial
from itertools import count
from typing import Any

from msgspec.structs import replace

from benches.bursts import Burst, ResidentClient, figures_of
from benches.rounds import BurstMeasure
from benches.running import Task
from benches.targets import Target

RATE = "from the commit to handled, as fast as possible"
SAME_LOAD = "from the commit to handled, both at half the lower rate"
BACKLOG = "the worker on a backlog"
OWN_QUERIES = "the application's own queries beside a worker"
HOT_KEY = "the relay with one key"
ONE_LOCK = "run jobs with one lock, one at a time"
MANY_LOCKS = "run jobs with 30 locks, 10 at once"

OURS, BY_HAND, ALONE = "acemq", "SQLAlchemy and aio-pika", "the transactions alone"
BATCHES = "a batch handler with a loop"
BULK = "a batch handler with executemany"
HELD = "hold_keys()"
AWAITED = "awaited publishes"
NO_LOCK = "without a lock"

_CPU = "cpu_per_10k"
TARGETS = (
    Target(name=f"{RATE}, of {BY_HAND}", measure=RATE, ours=OURS, peer=BY_HAND),
    Target(name=f"{RATE}, {ALONE}, of {BY_HAND}", measure=RATE, ours=ALONE, peer=BY_HAND),
    Target(name=f"{SAME_LOAD}, p50", measure=SAME_LOAD, ours=OURS, peer=BY_HAND, figure="p50_ms"),
    Target(name=f"{SAME_LOAD}, p99", measure=SAME_LOAD, ours=OURS, peer=BY_HAND, figure="p99_ms"),
    Target(name=f"{BACKLOG}, of {BY_HAND}", measure=BACKLOG, ours=OURS, peer=BY_HAND),
    Target(name=f"{BACKLOG}, {BATCHES}, of {BY_HAND}", measure=BACKLOG, ours=BATCHES, peer=BY_HAND),
    Target(name=f"{BACKLOG}, {BULK}, of {BY_HAND}", measure=BACKLOG, ours=BULK, peer=BY_HAND),
    Target(
        name=f"{BACKLOG}, {HELD}, processor time with the servers",
        measure=BACKLOG,
        ours=HELD,
        peer=OURS,
        figure=f"total_{_CPU}",
    ),
    Target(name=f"{OWN_QUERIES}, processor time", measure=OWN_QUERIES, ours=OURS, peer=BY_HAND, figure=_CPU),
    Target(name=f"{HOT_KEY}, of {AWAITED}", measure=HOT_KEY, ours=OURS, peer=AWAITED),
    *(
        Target(name=f"{measure}, processor time", measure=measure, ours=OURS, peer=NO_LOCK, figure=_CPU)
        for measure in (ONE_LOCK, MANY_LOCKS)
    ),
    *(
        Target(
            name=f"{measure}, {ours}, processor time with the servers",
            measure=measure,
            ours=ours,
            peer=peer,
            figure=f"total_{_CPU}",
        )
        for measure, ours, peer in (
            (RATE, OURS, BY_HAND),
            (BACKLOG, OURS, BY_HAND),
            (BACKLOG, BATCHES, BY_HAND),
            (ONE_LOCK, OURS, NO_LOCK),
            (MANY_LOCKS, OURS, NO_LOCK),
        )
    ),
)

PREFETCH_BY_HAND = 16


@contextmanager
def measures(
    servers: Task, create_database: Callable[[str], str], *, quick: bool = False
) -> Generator[Sequence[BurstMeasure]]:
    """Give the measures, and end their clients afterwards. Each client has its own database and queues.

    `servers` has the URL of the broker and the processes of both servers.
    """
    clients = ExitStack()
    names = (f"bench_service_{number}" for number in count())

    def client(module: str, job: str, **options: Any) -> ResidentClient:
        name = next(names)
        task = replace(servers, job=job, database=create_database(name), queue=name, limit=60)
        return clients.enter_context(closing(ResidentClient(module, replace(task, **options))))

    def measure(name: str, candidates: dict[str, ResidentClient], *, size: int, bursts: int) -> BurstMeasure:
        runs = {candidate: partial(each.burst, size) for candidate, each in candidates.items()}
        return BurstMeasure(name=name, candidates=runs, bursts=1 if quick else bursts)

    def with_locks(locks: int, concurrency: int) -> dict[str, ResidentClient]:
        return {
            OURS: client("acemq_locks", "work", keys=locks, prefetch=concurrency),
            NO_LOCK: client("acemq_locks", "work", prefetch=concurrency),
        }

    with clients:
        services = {
            OURS: client("acemq_service", "serve"),
            BY_HAND: client("aio_pika_service", "serve", prefetch=PREFETCH_BY_HAND),
            ALONE: client("ledger", "serve"),
        }
        workers = {
            OURS: client("acemq_service", "backlog"),
            HELD: client("acemq_service", "held"),
            BATCHES: client("acemq_service", "batches"),
            BULK: client("acemq_service", "bulk"),
            BY_HAND: client("aio_pika_service", "backlog", prefetch=PREFETCH_BY_HAND),
        }
        readers = {
            OURS: client("acemq_service", "read"),
            BY_HAND: client("aio_pika_service", "read", prefetch=PREFETCH_BY_HAND),
        }
        senders = {
            OURS: client("acemq_hot_key", "relay", queue="bench_hot_key"),
            AWAITED: client("acemq_hot_key", "publish", queue="bench_hot_key"),
        }
        yield (
            *_rate_and_latency(services, bursts=1 if quick else 4),
            measure(BACKLOG, workers, size=400, bursts=3),
            measure(OWN_QUERIES, readers, size=500, bursts=4),
            measure(HOT_KEY, senders, size=200, bursts=3),
            measure(ONE_LOCK, with_locks(1, concurrency=1), size=50, bursts=3),
            measure(MANY_LOCKS, with_locks(30, concurrency=10), size=300, bursts=3),
        )


def _rate_and_latency(services: dict[str, ResidentClient], bursts: int) -> Sequence[BurstMeasure]:
    done: dict[str, list[Burst]] = {name: [] for name in services}
    both = (OURS, BY_HAND)

    def at_full_rate(name: str) -> Burst:
        done[name].append(burst := services[name].burst(160))
        return burst

    def at_same_load(name: str) -> Burst:
        lower = min(figures_of(done[each][-bursts:] or [at_full_rate(each)])["rate"] for each in both)
        return services[name].burst(40, rate=lower / 2)

    return (
        BurstMeasure(name=RATE, candidates={name: partial(at_full_rate, name) for name in services}, bursts=bursts),
        BurstMeasure(name=SAME_LOAD, candidates={name: partial(at_same_load, name) for name in both}, bursts=bursts),
    )
