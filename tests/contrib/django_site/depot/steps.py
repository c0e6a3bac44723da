"""Steps within `atomic()` and under `once`. `EXPECTED` has the rows that a worker and a harness must both leave."""

import time
from collections import Counter
from contextlib import suppress

from django.db import IntegrityError, transaction

from acemq import RetryPolicy
from acemq.contrib.django import get_jobs, task_options
from acemq.jobs import current_job
from depot.api import task
from depot.models import Parcel

AT_ONCE = RetryPolicy.fixed(2, 0)
once = get_jobs().once()
calls = Counter()


def write(label: str) -> str:
    full = f"{current_job().task.rpartition('.')[2]}: {label}"
    Parcel.objects.create(label=full)
    calls[full] += 1
    if label == "refused" or (label.startswith("flaky") and calls[full] == 1):
        raise ConnectionError("it fails after its write")
    return label


write_once = once(write)


def step(label, function=write, **options):
    assert current_job().step_sync(label, function, label, **options) == label


@task
@task_options(atomic=True, retry=AT_ONCE)
def whole():
    step("charge")
    step("flaky", write_once)


@task
@task_options(retry=AT_ONCE)
def blocks():
    """Each committed block gives the job new attempts."""
    for number in "123":
        with transaction.atomic():
            step(f"flaky {number}")


@task
def caught():
    with suppress(ConnectionError), transaction.atomic():
        step("charge", write_once)
        step("refused")
    with transaction.atomic():
        step("excuse")
    current_job().sleep_sync("rest", 0.3)
    step("last")


@task
@task_options(atomic=True)
def suspended():
    step("charge")
    step("flaky", retry=RetryPolicy.fixed(2, 0.3))
    current_job().sleep_sync("rest", 0.3)


@task
@task_options(retry=AT_ONCE)
def owned():
    step("charge", write_once)
    step("flaky", write_once)


@task
@once
def child():
    write("charge")


@task
@task_options(retry=AT_ONCE)
@once
def single():
    child.enqueue()
    return write("flaky")


@task
@once
def spoiled():
    parcel = Parcel.objects.create(label="spoiled")
    with suppress(IntegrityError):
        Parcel.objects.create(id=parcel.id)


@task
@once
def nested():
    write("charge")
    step("inner")


@task
@task_options(atomic=True)
def long(seconds):
    step("charge")
    time.sleep(seconds)
    step("ship")


TASKS = (whole, blocks, caught, suspended, owned, single, spoiled, nested)
DEAD = ["depot.steps.nested", "depot.steps.spoiled"]
EXPECTED = [
    *("blocks: flaky 1", "blocks: flaky 2", "blocks: flaky 3", "caught: excuse", "caught: last", "child: charge"),
    *("owned: charge", "owned: flaky", "single: flaky", "suspended: charge", "suspended: flaky"),
    *("whole: charge", "whole: flaky"),
]
