"""Tasks as a project has them that comes from Celery. Its hooks write parcels."""

import os
import signal
import time
import uuid
from datetime import timedelta

from django.db import transaction
from django.dispatch import receiver
from django.tasks import signals, task

from acemq import Ack
from acemq.contrib.django import task_options
from acemq.jobs import current_job
from depot.models import Parcel


def note_death(result):
    Parcel.objects.create(label=f"died: {result.args[0]}")


def note_failure(task_result, **_):
    if task_result.status == "FAILED":
        Parcel.objects.create(label=f"failed: {task_result.args[0]}")


if os.environ.get("DEPOT_OPTIONS", "{}") != "{}":
    receiver(signals.task_finished)(note_failure)


def _end(how):
    match how.split()[0]:
        case "raises":
            Parcel.objects.get(label="none")
        case "hangs":
            time.sleep(100)
        case "crashes":
            os.kill(os.getpid(), signal.SIGKILL)
        case "retries":
            return Ack.retry("later")
    return None


@task
@task_options(on_death=note_death)
def in_thread(how):
    return _end(how)


@task
@task_options(on_death=note_death, process=True, timeout=timedelta(seconds=1))
def in_child(how):
    return _end(how)


@task
def without_hook(how):
    return _end(how)


@task
@task_options(keep_result=None)
def unwanted():
    return uuid.uuid4()


@task
@task_options(keep_result=None, atomic=True)
def unwanted_atomic():
    return "x" * 1_000_000


@task
@task_options(atomic=True)
def fails_after_commit():
    transaction.on_commit(lambda: 1 / 0)
    return "done"


@task
def price(cents):
    current_job().progress(50, "half")
    return cents


@task
def total():
    job = current_job()
    return sum(job.results[each] for each in job.after)
