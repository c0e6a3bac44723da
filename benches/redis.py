"""Measures acemq on Redis: beside FastStream and arq, beside redis-py with the same scripts, and on fuller queues."""

import time
from collections.abc import Callable, Sequence
from functools import partial

from msgspec.structs import replace

from benches.rounds import Measure
from benches.running import Figures, RunFailed, Task, python_client, run_client, run_pair
from benches.targets import Target
from tests.services import RedisServer

OURS, FASTSTREAM, BY_HAND = "acemq", "FastStream", "by hand"
CLIENTS = {OURS: "acemq_redis", FASTSTREAM: "faststream_redis", BY_HAND: "raw_redis"}
FULL, SMALL = "1,000,000", "1,000"

PUBLISH, CONSUME = "publish, 64 at once", "consume and acknowledge"
LATENCY, IDLE = "latency at 200 messages/s", "idle consumer"
FETCH = {state: f"fetch 20 messages beside {state} ones" for state in ("waiting", "delayed")}
JOBS, ARQ = "work off jobs, 200 at once", "arq"

_PATIENCE_SECONDS = 300
_START_SECONDS = 60

TARGETS: Sequence[Target] = (
    Target(name=f"{CONSUME}, of {FASTSTREAM}", measure=CONSUME, ours=OURS, peer=FASTSTREAM, at_least=6),
    *(
        Target(name=f"{measure}, of {peer}", measure=measure, ours=OURS, peer=peer)
        for measure, peer in ((PUBLISH, FASTSTREAM), (PUBLISH, BY_HAND), (CONSUME, BY_HAND))
    ),
    Target(
        name=f"{LATENCY}, p50, of {FASTSTREAM}",
        measure=LATENCY,
        ours=OURS,
        peer=FASTSTREAM,
        figure="p50_ms",
    ),
    *(
        Target(
            name=f"{measure}, p99 with {FULL}, of {SMALL}",
            measure=measure,
            ours=FULL,
            peer=SMALL,
            figure="p99_ms",
        )
        for measure in FETCH.values()
    ),
    Target(name=f"{IDLE}, commands in 5 s", measure=IDLE, ours=OURS, figure="commands"),
    Target(name=f"{JOBS}, of {ARQ}", measure=JOBS, ours=OURS, peer=ARQ),
)


def measures(server: RedisServer, backlogs: RedisServer, *, quick: bool = False) -> Sequence[Measure]:
    """`server` is emptied before each run. `backlogs` keeps the long queues for all rounds."""
    base = Task(job="publish", url=server.url, queue="bench", count=6_400 if quick else 19_200, limit=2)

    def rates(task: Task) -> dict[str, Callable[[], Figures]]:
        # FastStream gets fewer messages, so that its runs take about as long.
        tasks = {OURS: task, BY_HAND: task, FASTSTREAM: replace(task, count=task.count // 8)}
        return {name: partial(_run, server, CLIENTS[name], each) for name, each in tasks.items()}

    def fetch(state: str, waiting: int) -> Callable[[], Figures]:
        url = f"{backlogs.url}?allow_loss=true"
        task = Task(job=state, url=url, queue=f"{state}-{waiting}", waiting=waiting, count=200 if quick else 500)
        return partial(run_client, python_client(CLIENTS[OURS], task), _PATIENCE_SECONDS)

    paced = replace(base, rate=200, count=200 if quick else 800, limit=30)
    idle = replace(base, job="idle", limit=5 if quick else 10)
    backlog = replace(base, job="work", count=8_000 if quick else 16_000, prefetch=200, limit=10)
    return (
        Measure(name=PUBLISH, candidates=rates(replace(base, window=64))),
        Measure(name=CONSUME, candidates=rates(replace(base, job="consume"))),
        Measure(
            name=LATENCY,
            candidates={name: partial(_latency, server, CLIENTS[name], paced) for name in (OURS, FASTSTREAM)},
        ),
        *(
            Measure(
                name=name, candidates={SMALL: fetch(state, 1_000), FULL: fetch(state, 50_000 if quick else 1_000_000)}
            )
            for state, name in FETCH.items()
        ),
        Measure(name=IDLE, candidates={OURS: partial(_run, server, CLIENTS[OURS], idle)}, most_rounds=1),
        Measure(
            name=JOBS,
            candidates={
                OURS: partial(_run, server, "acemq_jobs", backlog),
                ARQ: partial(_run, server, "arq_jobs", replace(backlog, count=backlog.count // 8)),
            },
        ),
    )


def _run(server: RedisServer, client: str, task: Task) -> Figures:
    server.execute("FLUSHALL")
    return run_client(python_client(client, task), _PATIENCE_SECONDS)


def _latency(server: RedisServer, client: str, task: Task) -> Figures:
    def await_consumer() -> None:
        until = time.monotonic() + _START_SECONDS
        while server.info("clients")["blocked_clients"] == "0":
            if time.monotonic() > until:
                raise RunFailed(f"no consumer waits after {_START_SECONDS} s")
            time.sleep(0.05)

    server.execute("FLUSHALL")
    receiver = python_client(client, replace(task, job="receive"))
    return run_pair(receiver, python_client(client, task), await_consumer, _PATIENCE_SECONDS)
