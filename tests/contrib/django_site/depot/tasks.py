import os
import threading
import time
from contextlib import suppress
from datetime import timedelta

from django.db import IntegrityError
from django.tasks import task
from django.utils import timezone

from acemq import Ack, RetryPolicy
from acemq.contrib.django import get_jobs, restart, schedule, task_options
from acemq.jobs import JobContext, current_job
from depot.models import Parcel

MINUTE = timedelta(minutes=1)


class Damaged(Exception): ...


@task
def pack(label):
    Parcel.objects.create(label=label)


@task
async def pack_async(label):
    return (await Parcel.objects.acreate(label=label)).label


@task
def echo(*args, **kwargs):
    return [args, kwargs]


@task
@task_options(keep_result=MINUTE)
def quote():
    return 42


@task
def collect():
    return list(current_job().results.values())


@task
def fail(how):
    raise {"own": Damaged, "builtin": ValueError, "exit": SystemExit}[how]("100 % broken")


@task
def give(what):
    return {"set": {1}, "large": "x" * 1_000_000, "numbered": {1: 2}}[what]


@task(takes_context=True, queue_name="mail", priority=3)
@task_options(retry=RetryPolicy.fixed(3, MINUTE), name="depot.flaky", aliases=["depot.shaky"])
def flaky(context, failures):
    if context.attempt <= failures:
        raise Damaged(f"attempt {context.attempt}")
    result = context.task_result
    return [result.id, result.status, result.task.priority, result.args, result.worker_ids[-1]]


@task
@task_options(retry=RetryPolicy.fixed(3, MINUTE))
def pack_and_pass_on(what):
    Parcel.objects.create(label=what)
    echo.enqueue({"nan": float("nan"), "set": {1}, "numbered": {1: 2}}[what])


@task
def look_around():
    return [threading.get_ident(), Parcel.objects.count(), timezone.now().isoformat()]


@task
@task_options(atomic=True)
def book(how):
    parcel = Parcel.objects.create(label=how)
    pack.enqueue(f"after {how}")
    if how == "raises":
        raise Damaged
    if how == "catches":
        with suppress(IntegrityError):
            Parcel.objects.create(id=parcel.id)
    return Ack.reject("no") if how == "rejects" else how


@task
@task_options(process=True, timeout=timedelta(seconds=2))
def pack_apart(label, seconds=0):
    time.sleep(seconds)
    Parcel.objects.create(label=label)
    return os.getpid()


@task
def release(label):
    return f"{label} released by {current_job().wait_for_sync('customs', str)}"


@task
async def release_async(label):
    await current_job().sleep("cooling", timedelta(days=30))
    return f"{label} released by {await current_job().wait_for('customs', str)}"


@task(backend="at_once")
def elsewhere():
    return "ran"


@get_jobs().task("depot.count")
def count(job: JobContext, label: str) -> None:
    job.step_sync("pack", pack.func, f"{label} at attempt {job.attempt}")


@get_jobs().task("depot.dispatch")
def dispatch(job: JobContext) -> None:
    def start():
        pack.enqueue("dispatched")
        if job.attempt == 1:
            raise ConnectionError

    job.step_sync("start", start)


@task
def trial():
    job = current_job()
    child = job.step_sync("start", echo.enqueue, "workspace")
    job.sleep_sync("trial", timedelta(days=14))
    return job.wait_for_jobs_sync("all", [child])


def no_task():
    Parcel.objects.create(label="no task")


schedule("new-year", "0 0 1 1 *", pack, args=["new year"])


@get_jobs().task("depot.clear")
def clear(job: JobContext):
    Parcel.objects.create(label=f"cleared by {job.wait_for_sync('customs', str)}")


@task
def store_monthly(month):
    job = current_job()
    if job.changed_sync("label") and job.now_sync("now"):
        job.step_sync("label", pack.func, f"month {month}")
    job.sleep_sync("month", timedelta(days=30))
    return restart(store_monthly, month=month + 1)
