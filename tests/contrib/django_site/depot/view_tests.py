"""The calls of a view, and what follows a death. `manage.py test depot.view_tests` runs them on each database."""

import asyncio
import uuid
from datetime import UTC, datetime, timedelta

import pytest
from asgiref.sync import sync_to_async
from django.db import connection, transaction
from django.tasks import signals, task
from django.tasks.exceptions import InvalidTask
from django.test import TestCase, TransactionTestCase

from acemq import ConfigurationError, LoopError
from acemq.contrib.django import (
    call_jobs,
    cancel,
    enqueue,
    get_job,
    remove_schedule,
    save_schedule,
    task_options,
    with_options,
)
from acemq.contrib.django.testing import TaskHarness
from acemq.errors import JobRefusedError, ScheduleError
from acemq.jobs import CancelResult, Dedupe, Place, Until
from depot import moved
from depot.models import Parcel, labels
from depot.tasks import count, echo, pack

DAY = timedelta(days=1)
later = with_options(pack, delay=DAY)


def schedules():
    return [each.name for each in call_jobs(lambda jobs: jobs.schedules.all())]


class WithoutHarness(TestCase):
    def test_a_cancel_counts_with_its_transaction(self):
        old = later.enqueue("old")
        with transaction.atomic():
            assert cancel(old, by="amy") is CancelResult.DONE
            assert pack.get_result(old.id).status == "FAILED"
            transaction.set_rollback(True)
        assert pack.get_result(old.id).status == "READY"
        cancel(uuid.UUID(old.id), by="bob", note="no longer wanted")
        assert get_job(old).reason == "cancelled"
        assert [each.by for each in call_jobs(lambda jobs: jobs.audit.page()).rows] == ["bob"]

    def test_enqueue_sync_counts_with_its_transaction(self):
        with transaction.atomic():
            lost = count.enqueue_sync("lost")
            transaction.set_rollback(True)
        kept = count.options(delay=DAY).enqueue_sync("kept")
        assert (get_job(lost), get_job(kept).arguments) == (None, {"label": "kept"})
        with pytest.raises(ConfigurationError, match="enqueue_sync"):
            count.enqueue("dropped")

    async def test_enqueue_sync_in_a_coroutine_names_the_other_form(self):
        with pytest.raises(LoopError, match="await task"):
            count.enqueue_sync("blocks")

    def test_a_debounced_job_is_cancelled_in_the_same_transaction(self):
        debounced = with_options(later, dedupe=Dedupe("k", until=Until.STARTED, replace=True))
        first = debounced.enqueue("first")
        assert debounced.enqueue("second").id == first.id
        assert cancel(first.id) is CancelResult.DONE

    def test_a_refusal_leaves_the_transaction_usable(self):
        assert cancel(str(uuid.uuid4())) is CancelResult.UNKNOWN
        assert (get_job(str(uuid.uuid4())), get_job(""), cancel("")) == (None, None, CancelResult.UNKNOWN)
        with pytest.raises(ConfigurationError, match="this call waits"):
            call_jobs(lambda jobs: asyncio.sleep(1))
        with pytest.raises(JobRefusedError):
            cancel(None)
        with pytest.raises(ScheduleError):
            save_schedule("wrong", "61 * * * *", pack, args=["x"])
        with pytest.raises(TypeError, match="missing a required argument"):
            save_schedule("wrong", "0 * * * *", pack)
        with pytest.raises(ConfigurationError, match="declared in a program"):
            save_schedule("new-year", "0 * * * *", pack, args=["x"])
        assert schedules() == []

    def test_a_schedule_counts_with_its_transaction(self):
        with transaction.atomic():
            save_schedule("undone", "0 * * * *", pack, args=["x"])
            transaction.set_rollback(True)
        save_schedule("own", "0 * * * *", count, kwargs={"label": "x"})
        assert schedules() == ["own"]
        assert (remove_schedule("own"), remove_schedule("own")) == (True, False)

    def test_a_read_leaves_the_planner_as_it_was(self):
        call_jobs(lambda jobs: jobs.read.page(Place.DEAD))
        if connection.vendor == "postgresql":
            with connection.cursor() as cursor:
                cursor.execute("SHOW enable_seqscan")
                assert cursor.fetchone() == ("on",)

    def test_the_result_of_enqueue_equals_the_stored_one(self):
        for each in (echo, with_options(echo, lock="l")):
            result = each.enqueue(1, two=2)
            assert result == echo.get_result(result.id)

    def test_a_direct_call_can_report_progress(self):
        assert moved.price.call(3) == 3

    async def test_an_async_view_calls_through_a_thread(self):
        result = await later.aenqueue("old")
        assert await sync_to_async(cancel)(result) is CancelResult.DONE
        assert await moved.price.acall(3) == 3

    def test_a_hook_must_be_a_plain_function_of_the_result(self):
        async def asynchronous(result): ...

        for hook in (asynchronous, lambda: None, pack):
            with pytest.raises(InvalidTask, match="on_death"):
                task(task_options(on_death=hook)(refused))


def refused(): ...


class WithHarness(TestCase):
    def setUp(self):
        self.harness = self.enterContext(TaskHarness(at=datetime(2031, 6, 1, 12, tzinfo=UTC)))

    def ended(self, result):
        self.harness.run_until_idle()
        result.refresh()
        return result

    def test_a_saved_schedule_runs_until_it_is_removed(self):
        save_schedule("daily", "0 6 * * *", pack, args=["daily"], zone="UTC")
        self.harness.advance(2 * DAY)
        remove_schedule("daily")
        self.harness.advance(2 * DAY)
        assert labels() == ["daily", "daily"]

    def test_a_chord_reads_the_results_of_its_group(self):
        prices = [with_options(moved.price, group="acme").enqueue(cents) for cents in (3, 4)]
        assert self.ended(with_options(moved.total, after=prices).enqueue()).return_value == 7

    def test_the_hook_follows_each_death_once(self):
        failed = moved.in_thread.enqueue("raises")
        with_options(moved.in_thread, after=[failed]).enqueue("dependant")
        with_options(moved.in_thread, delay=DAY, expires_at=datetime(2031, 6, 3, tzinfo=UTC)).enqueue("succeeds")
        cancel(with_options(moved.in_thread, delay=DAY).enqueue("cancelled"))
        moved.without_hook.enqueue("raises too")
        self.harness.advance(2 * DAY)
        assert sorted(labels()) == ["died: cancelled", "died: dependant", "died: raises"]

    def test_a_receiver_hears_of_each_death_once(self):
        signals.task_finished.connect(moved.note_failure)
        self.addCleanup(signals.task_finished.disconnect, moved.note_failure)
        with_options(moved.without_hook, after=[moved.without_hook.enqueue("raises")]).enqueue("dependant")
        self.harness.run()
        assert labels() == ["failed: raises", "failed: dependant"]

    def test_no_job_follows_a_death_without_a_hook_or_receiver(self):
        self.ended(moved.without_hook.enqueue("raises"))
        assert call_jobs(lambda jobs: jobs.read.page(Place.ARCHIVE)).rows == []

    def test_a_value_that_is_not_kept_may_be_anything(self):
        for each in (moved.unwanted, moved.unwanted_atomic):
            assert self.ended(each.enqueue()).return_value is None

    def test_a_nested_class_of_an_error_is_found(self):
        assert self.ended(moved.without_hook.enqueue("raises")).errors[0].exception_class is Parcel.DoesNotExist

    def test_a_retry_without_attempts_names_the_option(self):
        with self.assertLogs("acemq", "WARNING") as logs:
            self.ended(moved.without_hook.enqueue("retries"))
        assert "give it @task_options(retry=…)" in logs.output[0]


class Committed(TransactionTestCase):
    def test_a_failure_after_the_commit_leaves_the_task_successful(self):
        statuses = []

        def note(task_result, **_):
            statuses.append((task_result.status, task_result.return_value))

        signals.task_finished.connect(note)
        self.addCleanup(signals.task_finished.disconnect, note)
        moved.fails_after_commit.enqueue()
        with TaskHarness() as harness:
            harness.run()
        assert statuses == [("SUCCESSFUL", "done")]

    def test_a_cancel_outside_of_a_transaction_is_committed(self):
        job = enqueue(count.options(delay=DAY), "own")
        cancel(job)
        connection.close()
        assert get_job(job).reason == "cancelled"
