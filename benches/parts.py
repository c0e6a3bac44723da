"""Single features beside the package that users would choose instead: consumers, jobs on Redis and Django's tasks."""

import time
from collections.abc import Sequence
from functools import partial
from secrets import token_hex

from msgspec.structs import replace

from benches import filling
from benches.databases import POSTGRESQL, Places, run_on
from benches.jobs import OURS, REDIS, run_on_store
from benches.rounds import Measure
from benches.running import Figures, Task, python_client, run_client
from benches.targets import Target
from tests.services import RedisServer

FASTSTREAM, ARQ, CELERY = "FastStream", "arq", "Celery on Redis"
CONSUME, JOBS = "consume and acknowledge", "work off jobs, 200 at once"
DJANGO = "work off Django tasks with one query, 2 worker processes"

ON_RABBITMQ = (Target(name="RabbitMQ: consume", measure=CONSUME, ours=OURS, peer=FASTSTREAM),)
ON_KAFKA = (Target(name="Kafka: consume", measure=CONSUME, ours=OURS, peer=FASTSTREAM),)
ON_REDIS = (Target(name="Redis: run jobs, 200 at once", measure=JOBS, ours=OURS, peer=ARQ),)
IN_DJANGO = (Target(name="PostgreSQL: run Django tasks", measure=DJANGO, ours=OURS, peer=CELERY),)

_PATIENCE_SECONDS = 300
_SETTLE_SECONDS = 0.5
"""For the broker to finish its earlier work."""


def on_rabbitmq(url: str, *, quick: bool = False) -> Sequence[Measure]:
    task = Task(job="consume", url=url, queue="bench", count=2_000 if quick else 25_000, prefetch=200)
    clients = {OURS: "acemq_rabbitmq", FASTSTREAM: "faststream_rabbitmq"}
    candidates = {name: partial(_consume_on_rabbitmq, client, task) for name, client in clients.items()}
    return (Measure(name=CONSUME, candidates=candidates),)


def _consume_on_rabbitmq(client: str, task: Task) -> Figures:
    filling.make_fresh(task.url, task.queue)
    _run(client, replace(task, job="fill"))
    filling.check_depth(task.url, task.queue, least=task.count, most=task.count)
    time.sleep(_SETTLE_SECONDS)
    figures = _run(client, task)
    # Only messages that were unacknowledged when the client stopped may be in the queue again.
    filling.check_depth(task.url, task.queue, most=task.count - int(figures["messages"]) + task.prefetch)
    return figures


def on_kafka(url: str, *, quick: bool = False) -> Sequence[Measure]:
    def run(job: str) -> Figures:
        task = Task(job=job, url=url, queue=f"bench-{token_hex(4)}", count=2_000 if quick else 100_000)
        _run("kafka", replace(task, job="fill"))
        try:
            return _run("kafka", task)
        finally:
            _run("kafka", replace(task, job="delete"))

    return (Measure(name=CONSUME, candidates={OURS: partial(run, "consume"), FASTSTREAM: partial(run, "faststream")}),)


def on_redis(places: Places, redis: RedisServer, *, quick: bool = False) -> Sequence[Measure]:
    task = Task(job="work", queue="bench", count=2_000 if quick else 16_000, prefetch=200, limit=10)
    run = partial(partial, run_on_store, places, redis)
    # arq gets fewer jobs, so that its runs take about as long.
    candidates = {
        OURS: run("acemq_jobs", REDIS, task),
        ARQ: run("arq_jobs", REDIS, replace(task, count=task.count // 8)),
    }
    return (Measure(name=JOBS, candidates=candidates),)


def in_django(places: Places, redis: RedisServer, *, quick: bool = False) -> Sequence[Measure]:
    task = Task(job="work", backend="acemq", count=3_000 if quick else 12_000, processes=2, limit=60)
    # Celery gets fewer tasks, as it takes longer to enqueue them.
    of_celery = replace(task, backend="celery", count=task.count // 3, broker=redis.url)
    run = partial(partial, run_on, places, POSTGRESQL, "django_jobs")
    return (Measure(name=DJANGO, candidates={OURS: run(task), CELERY: run(of_celery)}),)


def _run(client: str, task: Task) -> Figures:
    return run_client(python_client(client, task), _PATIENCE_SECONDS)
