from datetime import date

from django.tasks import task

from acemq.contrib.django import get_jobs, schedule, task_options
from acemq.jobs import current_job

MARKUP = "<img src=x onerror=alert(1)>"


@task
def echo(text, times=1):
    return text * times


@task(queue_name="mail")
def fail(text):
    raise ValueError(text)


@task
@task_options(redact=["kwargs"])
def log_in(user, password): ...


@task
def await_payment():
    current_job().wait_for_sync("payment", str)


@task(backend="night")
def sweep(): ...


@get_jobs().task("office.report")
def report(day: date, copies: int = 1) -> None: ...


@get_jobs().task("acemq.internal")
def internal() -> None: ...


schedule("new-year", "0 0 1 1 *", echo, args=["happy"])
