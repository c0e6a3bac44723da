from datetime import timedelta

from django.tasks import task

from acemq.contrib.django import get_jobs, task_options
from acemq.jobs import current_job
from shop.models import Order
from shop.tasks import ship


# [steps]
@get_jobs().once()
def place_order(number: str) -> None:
    Order.objects.create(number=number)
    ship.enqueue(number)


@task
@task_options(retry_after_crash=True)
def preorder(number: str, days: int) -> None:
    job = current_job()
    job.sleep_sync("release", timedelta(days=days))
    job.step_sync("place", place_order, number)
