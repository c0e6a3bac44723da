"""A rate for each tenant, on PostgreSQL and Redis: how exact it is, and what it costs the other tenants."""

import atexit
import shutil
import tempfile
from collections.abc import Iterator, Sequence
from functools import partial
from pathlib import Path

from msgspec.structs import replace

from benches.databases import POSTGRESQL, Places
from benches.jobs import REDIS, run_on_store
from benches.rounds import Measure
from benches.running import Task
from benches.targets import Target
from tests.released import unpack
from tests.services import RedisServer

OURS, NONE_PAUSED, ONE_PAUSED = "this commit", "no tenant paused", "one tenant paused"
ALONE, BESIDE, WITHOUT, WITH = "alone", "beside 10,000 held", "without group_rate", "with group_rate"
EARLIER = "the release before"
PLAIN, SHARES = "jobs without rates", "100 tenants with backlogs, four workers"
BUSY, BELOW = "one busy tenant", "1,000 tenants below their rate"


def _targets(store: str) -> Iterator[Target]:
    plain, shares, busy, below = (f"{store}: {name}" for name in (PLAIN, SHARES, BUSY, BELOW))
    yield Target(name=f"{plain}, of {EARLIER}", measure=plain, ours=OURS, peer=EARLIER, at_least=0.95)
    for ours in (NONE_PAUSED, ONE_PAUSED):
        name = f"{shares}, {ours}, lowest share of a tenant's rate"
        yield Target(name=name, measure=shares, ours=ours, figure="lowest", at_least=0.95)
    name = f"{shares}, highest share of a tenant's rate"
    yield Target(name=name, measure=shares, ours=NONE_PAUSED, figure="highest", at_most=1)
    yield Target(name=f"{busy} {BESIDE}, of {ALONE}", measure=busy, ours=BESIDE, peer=ALONE, at_least=0.8)
    name = f"{busy} {BESIDE}, ms until a new tenant starts"
    yield Target(name=name, measure=busy, ours=BESIDE, figure="ms", at_most=3_000)
    yield Target(name=f"{below}, of {WITHOUT}", measure=below, ours=WITH, peer=WITHOUT, at_least=0.6)


TARGETS: Sequence[Target] = (*_targets(POSTGRESQL), *_targets(REDIS))


def measures(places: Places, redis: RedisServer, *, quick: bool = False) -> Sequence[Measure]:
    release = tempfile.mkdtemp(prefix="acemq-")
    atexit.register(shutil.rmtree, release)
    unpack(Path(release))
    base = Task(job="work", queue="bench", count=4_000 if quick else 8_000, limit=3)
    shares = replace(base, job="shares", keys=100, processes=4, prefetch=50, count=2 if quick else 3, limit=10)
    busy = replace(base, job="busy", count=2 * base.count, prefetch=100)
    below = replace(base, job="below", keys=1_000)
    runs = {
        PLAIN: ("acemq_jobs", 3, {OURS: base, EARLIER: replace(base, release=release)}),
        SHARES: ("acemq_group_rates", 2, {NONE_PAUSED: shares, ONE_PAUSED: replace(shares, promises=("pause",))}),
        BUSY: ("acemq_group_rates", 2, {ALONE: busy, BESIDE: replace(busy, waiting=10_000)}),
        BELOW: ("acemq_group_rates", 3, {WITHOUT: below, WITH: replace(below, promises=("group_rate",))}),
    }
    return [
        Measure(
            name=f"{store}: {name}",
            candidates={
                label: partial(run_on_store, places, redis, client, store, each) for label, each in tasks.items()
            },
            most_rounds=rounds,
        )
        for store in (POSTGRESQL, REDIS)
        for name, (client, rounds, tasks) in runs.items()
    ]
