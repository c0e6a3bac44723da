"""Measures reading a stream of RabbitMQ from its first entry, compared with aio-pika on the same stream."""

from collections.abc import Sequence
from functools import cache, partial

from msgspec.structs import replace

from benches.rounds import Measure
from benches.running import Figures, Task, python_client, run_client
from benches.targets import Target

READ = "read a stream, prefetch 100"

ACEMQ, AIO_PIKA = "acemq", "aio-pika"

TARGETS = (Target(name=f"{READ}, of {AIO_PIKA}", measure=READ, ours=ACEMQ, peer=AIO_PIKA),)


def measures(url: str, *, quick: bool = False) -> Sequence[Measure]:
    count, limit = (40_000, 4.0) if quick else (300_000, 8.0)
    task = Task(job="read", url=url, queue="bench-stream", count=count, limit=limit, prefetch=100)
    patience = 2 * limit + 120

    @cache
    def fill_once() -> None:
        run_client(python_client("acemq_streams", replace(task, job="fill")), patience)

    def read(client: str) -> Figures:
        fill_once()
        return run_client(python_client(client, task), patience)

    candidates = {ACEMQ: partial(read, "acemq_streams"), AIO_PIKA: partial(read, "aio_pika_raw")}
    return (Measure(name=READ, candidates=candidates),)
