"""Jobs that wait for signals, on PostgreSQL and Redis, beside DBOS."""

from collections.abc import Sequence
from functools import partial

from msgspec.structs import replace

from benches.databases import POSTGRESQL, Places, run_on
from benches.jobs import DBOS, REDIS, left_out, run_on_store
from benches.rounds import Measure
from benches.running import Task
from benches.targets import Target
from tests.services import RedisServer

SIGNAL, FETCH = "from the signal to the handler", "fetch 10 jobs beside suspended ones"
FEW, MANY = "10,000 suspended", "1,000,000 suspended"

TARGETS: Sequence[Target] = tuple(
    Target(name=name, measure=measure, ours=ours, peer=peer, figure="p50_ms")
    for store in (POSTGRESQL, REDIS)
    for name, measure, ours, peer in (
        (f"{SIGNAL}, p50 on {store}, of {DBOS}", SIGNAL, store, DBOS),
        (f"{store}: {FETCH}, p50 with {MANY}, of {FEW}", f"{store}: {FETCH}", MANY, FEW),
    )
)


def measures(places: Places, redis: RedisServer, *, quick: bool = False) -> Sequence[Measure]:
    run = partial(run_on_store, places, redis, "acemq_waits")
    signalling = Task(job="signal", queue="bench", count=50, limit=60)
    fetching = Task(job="fetch", queue="bench", count=200 if quick else 1_000, limit=300)
    sizes = {FEW: 10_000, MANY: 50_000 if quick else 1_000_000}
    peers = {} if DBOS in left_out() else {DBOS: partial(run_on, places, POSTGRESQL, "dbos_jobs", signalling)}
    return [
        Measure(name=SIGNAL, candidates={each: partial(run, each, signalling) for each in (POSTGRESQL, REDIS)} | peers),
        *(
            Measure(
                name=f"{store}: {FETCH}",
                candidates={name: partial(run, store, replace(fetching, waiting=size)) for name, size in sizes.items()},
                most_rounds=1,
            )
            for store in (POSTGRESQL, REDIS)
        ),
    ]
