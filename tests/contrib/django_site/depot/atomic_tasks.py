"""Tasks with `once`. They are apart from `tasks.py`, which must also load if the jobs are in another store."""

from django.tasks import task

from acemq.contrib.django import get_jobs, restart, task_options
from acemq.jobs import current_job
from depot.models import Parcel


@get_jobs().once()
def pack_once(label: str) -> None:
    Parcel.objects.create(label=label)


@task
@task_options(atomic=True)
def store_atomically(month):
    current_job().step_sync("label", pack_once, f"month {month}")
    return None if month else restart(store_atomically, month=1)
