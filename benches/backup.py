"""Measures services while a backup keeps its snapshot, so that the database cannot remove dead rows.

`clients/during_backup.py` is a quiet service, and `clients/ledger.py` a busy one. `aging.py` stands in
for the messages between the beginning of the backup and a measurement.
"""

from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from functools import cache, partial
from itertools import count

from msgspec.structs import replace

from benches import aging
from benches.bursts import Burst, ResidentClient
from benches.databases import POSTGRESQL, Places
from benches.rounds import BurstMeasure, Measure
from benches.running import Figures, Task, python_client, run_client
from benches.targets import Target

SETTINGS = {"shared_preload_libraries": "pg_stat_statements", "autovacuum": "off", "max_connections": "400"}
"""The clients vacuum and analyse before each measurement, so that autovacuum falls into none."""
PARTITIONS, CUSTOMERS = 4, 200
ROUNDS = 3
"""Of a quiet service. They are periods of one run, because most of its time goes into the dead rows."""
PERIOD_SECONDS = {"relay": 15, "jobs": 15, "queue": 60, "ordered": 60}
"""A period has each statement that recurs. The rarest is the complete look of a queue."""

QUIET = "ten messages a second, at first, after 90,000 and after 900,000"
PEERS = "ten messages a second in other libraries"
SERVICE = "the whole service after 300,000 messages"

PARTS = {"the relay": "relay", "a queue": "queue", "an ordered queue": "ordered", "jobs": "jobs"}
OTHERS = {"faststream-outbox": "faststream", "pgqueuer": "pgqueuer"}
ON_RABBITMQ, ON_POSTGRESQL = "acemq on RabbitMQ", "acemq on PostgreSQL alone"


def at_first(service: str) -> str:
    return f"{service}, at first"


TARGETS = tuple(
    Target(name=f"{service}, after 300,000 messages", measure=SERVICE, ours=service, peer=at_first(service))
    for service in (ON_RABBITMQ, ON_POSTGRESQL)
)


def quiet_measures(places: Places, *, quick: bool = False) -> Sequence[Measure]:
    quiet = Task(job="", count=9_000 if quick else 90_000, window=1 if quick else ROUNDS, partitions=PARTITIONS)
    old = replace(quiet, sent=10 * quiet.count)

    @cache
    def run_once(task: Task) -> Figures:
        url = places.fresh(POSTGRESQL)
        try:
            aging.execute(url, "CREATE EXTENSION pg_stat_statements")
            return run_client(python_client("during_backup", replace(task, url=url)), 1_200)
        finally:
            places.forget(POSTGRESQL, url)

    def each(jobs: dict[str, str], task: Task) -> dict[str, Callable[[], Figures]]:
        def next_period(job: str, periods: Iterator[int]) -> Figures:
            seconds = 3 if quick else PERIOD_SECONDS[job] if task.sent else 5
            start = f"{next(periods)}:"
            figures = run_once(replace(task, job=job, limit=seconds))
            return {name.removeprefix(start): value for name, value in figures.items() if name.startswith(start)}

        return {name: partial(next_period, job, count()) for name, job in jobs.items()}

    return (
        Measure(name=QUIET, candidates=each(PARTS, old), most_rounds=quiet.window),
        Measure(name=PEERS, candidates=each(OTHERS, quiet), most_rounds=quiet.window),
    )


@contextmanager
def service_measures(
    servers: Task, create_database: Callable[[str], str], *, quick: bool = False
) -> Generator[Sequence[BurstMeasure]]:
    """Give the measure, and end its clients afterwards. Each service runs twice: on a new database, and on an aged one.

    `servers` has the URL of the broker and the processes of both servers.
    """
    names = (f"bench_backup_{number}" for number in count())
    handled, size = (30_000, 100) if quick else (300_000, 400)
    keyed_outbox = aging.outbox(f"mod(n, {CUSTOMERS})")

    def service(name: str, *, is_aged: bool) -> Callable[[], Burst]:
        url = create_database(queue := next(names))
        task = replace(servers, job="serve", database=url, queue=queue, partitions=PARTITIONS, limit=120)
        lives = [keyed_outbox, aging.INBOX]
        if name == ON_POSTGRESQL:
            task = replace(task, url=f"{url}?create_schema=true")
            lives.append(aging.messages(f"^{queue}[.][0-9]+$"))
        client = stack.enter_context(closing(ResidentClient("acemq_service", task)))
        is_prepared = False

        def burst() -> Burst:
            nonlocal is_prepared
            if not is_prepared:
                is_prepared = True
                client.burst(size)  # It creates the tables.
                if is_aged:
                    stack.enter_context(aging.open_snapshot(url))
                    for life in lives:
                        aging.age(url, life, handled)
                    aging.update_each(url, "accounts", "balance = balance + 1", handled // CUSTOMERS)
                    aging.execute(url, "VACUUM ANALYZE")
                for _ in range(3):
                    client.burst(size)
            return client.burst(size)

        return burst

    with ExitStack() as stack:
        candidates: dict[str, Callable[[], Burst]] = {}
        for name in (ON_RABBITMQ, ON_POSTGRESQL):
            candidates |= {at_first(name): service(name, is_aged=False), name: service(name, is_aged=True)}
        yield (BurstMeasure(name=SERVICE, candidates=candidates, bursts=1 if quick else 2),)
