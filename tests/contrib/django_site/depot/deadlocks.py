"""Two tasks under `once` whose first run ends in a deadlock. Only the second has asked for its single attempt."""

from django.db import connection
from django.tasks import task

from acemq import RetryPolicy
from acemq.contrib.django import get_job, get_jobs, task_options

calls = []


def deadlock_at_first(label):
    calls.append(label)
    if calls.count(label) == 1:
        with connection.cursor() as cursor:
            cursor.execute("DO $$ BEGIN RAISE deadlock_detected; END $$")


@task
@get_jobs().once()
def transfer():
    deadlock_at_first("transfer")


@task
@task_options(retry=RetryPolicy.none())
@get_jobs().once()
def charge():
    deadlock_at_first("charge")


def check(work):
    results = [transfer.enqueue(), charge.enqueue()]
    work()
    assert [get_job(each).state for each in results] == ["succeeded", "dead"]
    assert sorted(calls) == ["charge", "transfer", "transfer"], calls
