"""A lone workflow of many steps, on PostgreSQL beside DBOS, and on SQLite."""

from collections.abc import Sequence
from functools import partial

from benches.databases import POSTGRESQL, SQLITE, Places, run_on
from benches.jobs import DBOS, left_out
from benches.rounds import Measure
from benches.running import Task
from benches.targets import Target
from tests.services import RedisServer

EMPTY, ONCE = "empty steps of a lone workflow", "steps that insert a row in their transaction"
APART = "SQLite, without once"

TARGETS: Sequence[Target] = (
    Target(name=f"{EMPTY}, of {DBOS}", measure=EMPTY, ours=POSTGRESQL, peer=DBOS),
    Target(name=f"{ONCE}, of {DBOS}", measure=ONCE, ours=POSTGRESQL, peer=DBOS, at_least=1.5),
    Target(name=f"{ONCE}, of {APART}", measure=ONCE, ours=SQLITE, peer=APART),
)


def measures(places: Places, _: RedisServer, *, quick: bool = False) -> Sequence[Measure]:
    def run(database: str, client: str, job: str) -> partial[dict[str, float]]:
        return partial(run_on, places, database, client, Task(job=job, count=300 if quick else 900, limit=60))

    def candidates(job: str) -> dict[str, partial[dict[str, float]]]:
        peers = {} if DBOS in left_out() else {DBOS: run(POSTGRESQL, "dbos_jobs", job)}
        return {each: run(each, "acemq_steps", job) for each in (POSTGRESQL, SQLITE)} | peers

    return [
        Measure(name=EMPTY, candidates=candidates("empty")),
        Measure(name=ONCE, candidates=candidates("once") | {APART: run(SQLITE, "acemq_steps", "apart")}),
    ]
