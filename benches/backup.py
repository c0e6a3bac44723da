"""Measures services while a backup keeps its snapshot, so that the database cannot remove dead rows.

`clients/during_backup.py` is a quiet service, and `clients/ledger.py` a busy one. On PostgreSQL, `aging.py` stands in
for the messages between the beginning of the backup and a measurement.
"""

from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from functools import cache, partial
from itertools import count

from msgspec.structs import replace

from benches import aging
from benches.bursts import Burst, ResidentClient
from benches.databases import MARIADB, POSTGRESQL, Places
from benches.rounds import BurstMeasure, Measure
from benches.running import Figures, Task, python_client, run_client
from benches.service import PREFETCH_BY_HAND
from benches.targets import Target

SETTINGS = {"shared_preload_libraries": "pg_stat_statements", "autovacuum": "off", "max_connections": "400"}
"""The clients vacuum and analyse before each measurement, so that autovacuum falls into none."""
PARTITIONS, CUSTOMERS = 4, 200
ROUNDS = 3
"""Of a quiet service. They are periods of one run, because most of its time goes into the dead rows."""
PERIOD_SECONDS = {"relay": 15, "jobs": 15, "queue": 60, "ordered": 60}
"""A period has each statement that recurs. The rarest is the complete look of a queue."""

ACKNOWLEDGEMENT = "one acknowledgement after 20,000 messages"
QUIET = "ten messages a second, at first, after 90,000 and after 900,000"
PEERS = "ten messages a second in other libraries"
ON_MARIADB = "ten messages a second on MariaDB"
SERVICE = "the whole service after 300,000 messages"

WITH, WITHOUT = "with a snapshot", "without a snapshot"
PARTS = {"the relay": "relay", "a queue": "queue", "an ordered queue": "ordered", "jobs": "jobs"}
OTHERS = {"faststream-outbox": "faststream", "pgqueuer": "pgqueuer"}
ON_RABBITMQ, ON_POSTGRESQL, FASTSTREAM = "acemq on RabbitMQ", "acemq on PostgreSQL alone", "faststream-outbox"


def at_first(service: str) -> str:
    return f"{service}, at first"


def _spent(measure: str, part: str, **goal: float) -> Target:
    name = f"{part}: ms of the database in a second, after 90,000"
    return Target(name=name, measure=measure, ours=part, figure="statement_ms_aged", **goal)


def _growth(part: str, *, at_most: float | None = None) -> Target:
    name = f"{part}: the same after 900,000, of that"
    return Target(name=name, measure=QUIET, ours=part, figure="growth", at_most=at_most)


def _kept(service: str, **goal: float) -> Target:
    name = f"{service}: rate after 300,000, of that at first"
    return Target(name=name, measure=SERVICE, ours=service, peer=at_first(service), **goal)


TARGETS = (
    # An index with more entries may have one more level.
    Target(
        name=f"pages for an acknowledgement, of those {WITHOUT}",
        measure=ACKNOWLEDGEMENT,
        ours=WITH,
        peer=WITHOUT,
        figure="pages",
        at_most=1.25,
    ),
    *(_spent(QUIET, part, at_most=50) for part in PARTS),
    _growth("the relay"),
    _growth("a queue", at_most=3),
    _growth("an ordered queue"),
    _growth("jobs"),
    *(_spent(PEERS, other) for other in OTHERS),
    *(_kept(service, at_least=0.7) for service in (ON_RABBITMQ, ON_POSTGRESQL)),
    _kept(FASTSTREAM),
)


def quiet_measures(places: Places, pids: dict[str, int], *, quick: bool = False) -> Sequence[Measure]:
    """`pids` has the main process of each database."""
    share = 10 if quick else 1
    quiet = Task(job="", count=90_000 // share, window=1 if quick else ROUNDS, partitions=PARTITIONS)
    old = replace(quiet, sent=10 * quiet.count)
    real = replace(quiet, window=1, promises=("real traffic",))
    acknowledging = Task(job="acknowledge", count=20_000 // share)

    def run(database: str, task: Task) -> Figures:
        url = places.fresh(database)
        try:
            if database == POSTGRESQL:
                aging.execute(url, "CREATE EXTENSION pg_stat_statements")
            return run_client(
                python_client("during_backup", replace(task, url=url, database_pid=pids[database])), 1_200
            )
        finally:
            places.forget(database, url)

    run_once = cache(run)

    def each(database: str, jobs: dict[str, str], task: Task) -> dict[str, Callable[[], Figures]]:
        def next_period(job: str, periods: Iterator[int]) -> Figures:
            seconds = 3 if quick else PERIOD_SECONDS[job] if task.sent else 5
            start = f"{next(periods)}:"
            figures = run_once(database, replace(task, job=job, limit=seconds))
            return {name.removeprefix(start): value for name, value in figures.items() if name.startswith(start)}

        return {name: partial(next_period, job, count()) for name, job in jobs.items()}

    # An ordered queue acknowledges one message at a time, and would take minutes.
    on_mariadb = {name: job for name, job in PARTS.items() if job != "ordered"}
    return (
        Measure(
            name=ACKNOWLEDGEMENT,
            candidates={
                WITH: partial(run, POSTGRESQL, replace(acknowledging, promises=("snapshot",))),
                WITHOUT: partial(run, POSTGRESQL, acknowledging),
            },
            most_rounds=ROUNDS,
        ),
        Measure(name=QUIET, candidates=each(POSTGRESQL, PARTS, old), most_rounds=quiet.window),
        Measure(name=PEERS, candidates=each(POSTGRESQL, OTHERS, quiet), most_rounds=quiet.window),
        Measure(name=ON_MARIADB, candidates=each(MARIADB, on_mariadb, real), most_rounds=1),
    )


@contextmanager
def service_measures(
    servers: Task, create_database: Callable[[str], str], *, quick: bool = False
) -> Generator[Sequence[BurstMeasure]]:
    """Give the measure, and end its clients afterwards. Each service runs twice: on a new database, and on an aged one.

    `servers` has the URL of the broker and the processes of both servers.
    """
    names = (f"bench_backup_{number}" for number in count())
    handled, usual_size = (30_000, 100) if quick else (300_000, 400)
    keyed_outbox = aging.outbox(f"mod(n, {CUSTOMERS})")

    def service(name: str, *, is_aged: bool) -> Callable[[], Burst]:
        size = usual_size // 10 if name == FASTSTREAM else usual_size  # Aged, it takes minutes for a usual burst.
        url = create_database(queue := next(names))
        task = replace(servers, job="serve", database=url, queue=queue, partitions=PARTITIONS, limit=120)
        module, lives = "acemq_service", [keyed_outbox, aging.INBOX]
        if name == ON_POSTGRESQL:
            task = replace(task, url=f"{url}?create_schema=true")
            lives.append(aging.messages(f"^{queue}[.][0-9]+$"))
        elif name == FASTSTREAM:
            task = replace(task, prefetch=PREFETCH_BY_HAND)
            module, lives = "faststream_service", [aging.faststream_outbox(f"'{queue}.' || mod(n, {PARTITIONS})")]
        client = stack.enter_context(closing(ResidentClient(module, task)))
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
        for name in (ON_RABBITMQ, ON_POSTGRESQL, FASTSTREAM):
            candidates |= {at_first(name): service(name, is_aged=False), name: service(name, is_aged=True)}
        yield (BurstMeasure(name=SERVICE, candidates=candidates, bursts=1 if quick else 2),)
