"""Tasks that write, and then leave their loop at their time limit."""

import time

from django.tasks import task

from acemq import Ack
from acemq.contrib.django import task_options
from acemq.jobs import current_job
from depot.models import Parcel


@task
@task_options(atomic=True, timeout=1)
def load(label):
    Parcel.objects.create(label=label)
    while not current_job().cancelled:
        time.sleep(0.01)
    return Ack.accept() if label == "handed on" else None
