"""Steps within `atomic()` and under `once`. `EXPECTED` has the rows that a worker and a harness must both leave."""

import time
from collections import Counter
from contextlib import suppress

from django.db import IntegrityError, connection, transaction
from django.tasks import task

from acemq import RetryPolicy
from acemq.contrib.django import get_jobs, task_options
from acemq.jobs import JobSnooze, current_job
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


def step(label, function=write_once, **options):
    assert current_job().step_sync(label, function, label, **options) == label


@task
@task_options(atomic=True, retry=AT_ONCE)
def whole():
    step("charge")
    step("flaky")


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
        step("charge")
        step("refused")
    with transaction.atomic():
        step("excuse")
    current_job().sleep_sync("rest", 0.3)
    step("last", write)


@task
@task_options(atomic=True)
def suspended():
    step("charge")
    step("flaky", retry=RetryPolicy.fixed(2, 0.3))
    current_job().sleep_sync("rest", 0.3)


@task
@task_options(retry=AT_ONCE)
def owned():
    step("charge")
    step("flaky")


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


def call_service(label: str) -> str:
    """Return which call this is. It reads, also in a block of its own."""
    with transaction.atomic():
        Parcel.objects.count()
    calls[label] += 1
    return f"{label} {calls[label]}"


def call_within_step() -> str:
    calls["outer"] += 1
    return f"{current_job().step_sync('inner', call_service, 'inner')}, outer {calls['outer']}"


@task
def receipt():
    write("sent")


@once
def enqueue_receipt() -> str:
    return receipt.enqueue().id


@once
def add_hook() -> None:
    transaction.on_commit(lambda: Parcel.objects.create(label="checkout: hook"))


@task
@task_options(atomic=True, retry=AT_ONCE)
def checkout():
    """The rollback repeats the steps with `once`, and no other."""
    job = current_job()
    before = job.step_sync("reference", call_service, "reference")
    step("order")
    job.step_sync("receipt", enqueue_receipt)
    job.step_sync("hook", add_hook)
    after = job.step_sync("charge", call_within_step)
    write(f"flaky after {before}, {after}")


@task
@task_options(atomic=True, retry=AT_ONCE)
def deferred():
    """Its first commit fails, after the end of the job was written."""
    payment = current_job().step_sync("pay", call_service, "pay")
    write(payment)
    if connection.vendor == "sqlite" and not connection.is_in_memory_db() and calls[f"deferred: {payment}"] == 1:
        with connection.cursor() as cursor:
            cursor.execute("CREATE TABLE stray (id INT REFERENCES depot_parcel DEFERRABLE INITIALLY DEFERRED)")
            cursor.execute("INSERT INTO stray VALUES (-1)")


@once
def write_by_function():
    with connection.cursor() as cursor:
        cursor.execute("SELECT add_parcel(%s)", ["procedural: booked"])


@task
@task_options(atomic=True, retry=AT_ONCE)
def procedural():
    current_job().step_sync("book", write_by_function)
    write("flaky")


def charge_tenant() -> str:
    with connection.cursor() as cursor:
        cursor.execute("SET LOCAL search_path = public")
        cursor.execute("SELECT set_config('depot.tenant', 'a', true)")
        cursor.execute("-- the tariff\n/* of the tenant */ SELECT count(*) FROM depot_parcel")
    return call_service("charge")


@task
@task_options(atomic=True, retry=AT_ONCE)
def of_tenant():
    write(f"flaky after {current_job().step_sync('charge', charge_tenant)}")


def snooze_twice(work):
    name = current_job().task
    calls[name] += 1
    if calls[name] > 2:
        return None
    work()
    return JobSnooze(0.01)


@task
@task_options(atomic=True)
def snoozing():
    return snooze_twice(lambda: write("lost"))


@task
@once
def snoozing_once():
    return snooze_twice(receipt.enqueue)


@task
@task_options(atomic=True)
def polling():
    return snooze_twice(Parcel.objects.count)


@task
@task_options(atomic=True)
def long(seconds):
    step("charge")
    time.sleep(seconds)
    step("ship")


TASKS = (whole, blocks, caught, suspended, owned, single, spoiled, nested, checkout, deferred)
DEAD = ["depot.steps.nested", "depot.steps.spoiled"]
EXPECTED = [
    *("blocks: flaky 1", "blocks: flaky 2", "blocks: flaky 3", "caught: excuse", "caught: last", "child: charge"),
    *("checkout: flaky after reference 1, inner 1, outer 1", "checkout: hook", "checkout: order", "deferred: pay 1"),
    *("owned: charge", "owned: flaky", "receipt: sent", "single: flaky", "suspended: charge", "suspended: flaky"),
    *("whole: charge", "whole: flaky"),
]
