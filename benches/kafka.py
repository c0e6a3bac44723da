"""Measures acemq on one node of Kafka, beside bare aiokafka and FastStream."""

from collections.abc import Sequence
from functools import partial
from secrets import token_hex

from benches.rounds import Measure
from benches.running import Figures, Task, python_client, run_client
from benches.targets import Target

OURS, BARE, FASTSTREAM, COMMITTING = "acemq", "aiokafka", "FastStream", "FastStream, a commit after each handler"
ONE_SEND, MANY_SENDS, CONSUME = "one awaited send", "500 sends at a time", "consume"
KEYS = "64 keys on 8 partitions, a handler of 10 ms"
SHORT, LONG = "a backlog", "ten times that backlog"
BACKLOGS = {"memory with a backlog": "consume", "memory behind a halt": "halt"}

_PATIENCE_SECONDS = 600

TARGETS: Sequence[Target] = (
    Target(name=f"{CONSUME}, of {FASTSTREAM}", measure=CONSUME, ours=OURS, peer=FASTSTREAM, at_least=2.5),
    *(
        Target(name=f"{measure}, of {peer}", measure=measure, ours=OURS, peer=peer)
        for measure, peer in ((CONSUME, COMMITTING), (ONE_SEND, BARE), (MANY_SENDS, BARE), (KEYS, BARE))
    ),
    *(Target(name=name, measure=name, ours=LONG, peer=SHORT, figure="rss_mb") for name in BACKLOGS),
)


def measures(url: str, *, quick: bool = False) -> Sequence[Measure]:
    count = 20_000 if quick else 100_000
    run = partial(partial, _run, url)
    return (
        Measure(name=ONE_SEND, candidates={OURS: run("send", count // 10), BARE: run("send_bare", count // 10)}),
        Measure(name=MANY_SENDS, candidates={OURS: run("send", count, 500), BARE: run("send_bare", count, 500)}),
        Measure(
            name=CONSUME,
            candidates={
                OURS: run("consume", count),
                FASTSTREAM: run("faststream", count),
                COMMITTING: run("faststream_committing", count // 10),
            },
        ),
        Measure(name=KEYS, candidates={OURS: run("keys", count // 2), BARE: run("keys_bare", count // 2)}),
        *(
            Measure(name=name, candidates={SHORT: run(job, 100_000), LONG: run(job, 1_000_000)}, most_rounds=1)
            for name, job in BACKLOGS.items()
            if not quick
        ),
    )


def _run(url: str, job: str, count: int, batch: int = 1) -> Figures:
    def client(job: str, count: int) -> Figures:
        task = Task(job=job, url=url, queue=queue, count=count, batch=batch, keys=keys)
        return run_client(python_client("kafka", task), _PATIENCE_SECONDS)

    queue = f"bench-{token_hex(4)}"
    keys = 64 if job.startswith(("keys", "halt")) else 0
    client("fill", 0 if job.startswith("send") else count)
    try:
        return client(job, count)
    finally:
        client("delete", 0)
