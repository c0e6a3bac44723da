from datetime import timedelta

from django.db import transaction
from django.tasks import TaskResult, task

from acemq.contrib.django import cancel, task_options, with_options
from acemq.jobs import current_job
from shop.models import Order

MINUTE = timedelta(minutes=1)


# [death]
def mark_failed(result: TaskResult) -> None:
    Order.objects.filter(number=result.args[0]).update(invoice="failed")


@task
@task_options(process=True, timeout=5 * MINUTE, on_death=mark_failed)
def render(number: str) -> int:
    current_job().progress(50, "laying out")
    Order.objects.filter(number=number).update(invoice="ready")
    return 2  # pages


# [chord]
@task
def count_pages() -> int:
    job = current_job()
    return sum(job.results[each] for each in job.after)


@transaction.atomic
def render_all(numbers: list[str]) -> TaskResult:
    invoices = [render.enqueue(number) for number in numbers]
    return with_options(count_pages, after=invoices).enqueue()


# [cancel]
@transaction.atomic
def withdraw(number: str, job_id: str) -> None:
    Order.objects.filter(number=number).delete()
    cancel(job_id)
