"""`TaskHarness(crashes=True)` with tasks."""

from contextlib import nullcontext

import pytest
from django.db import transaction
from django.tasks import task
from django.test import TestCase

from acemq import RetryPolicy
from acemq.contrib.django import get_jobs, task_options
from acemq.contrib.django.testing import TaskHarness
from acemq.jobs import current_job
from depot.models import Parcel, labels

RETRY = RetryPolicy.fixed(2, 60)


def write(label: str) -> None:
    Parcel.objects.create(label=label)


write_once = get_jobs().once()(write)


@task
@task_options(retry=RETRY)
def unprotected():
    write("unprotected")


@task
def single():
    write("single")


@task
@task_options(atomic=True, retry=RETRY)
def atomic():
    write("atomic")
    single.enqueue()


@task
@task_options(retry=RETRY)
def with_steps():
    for name, block in (("before", nullcontext), ("in block", transaction.atomic), ("after", nullcontext)):
        with block():
            current_job().step_sync(name, write_once, name)
    with transaction.atomic():
        current_job().step_sync("count", Parcel.objects.count)


@task
@task_options(retry=RETRY)
def enqueues_late():
    if Parcel.objects.get_or_create(label="late")[1]:
        single.enqueue()


def check(task, expected):
    with TaskHarness(crashes=True) as harness:
        task.enqueue()
        harness.run()
        assert (harness.dead(), sorted(labels())) == ([], expected), labels()


class Crashes(TestCase):
    def test_an_atomic_task_and_a_single_attempt_write_once(self):
        check(atomic, ["atomic", "single"])

    def test_steps_write_once_also_in_a_block(self):
        check(with_steps, ["after", "before", "in block"])

    def test_an_enqueue_after_the_commit_is_lost(self):
        check(enqueues_late, ["late"])

    def test_the_error_of_a_test_names_the_crash(self):
        with pytest.raises(AssertionError, match="crash before the record of the success"):
            check(unprotected, ["unprotected"])
