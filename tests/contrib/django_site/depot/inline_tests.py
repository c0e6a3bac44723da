"""Jobs that run in the thread of a test: under `TaskHarness`, and with the option `eager`, which the caller sets."""

import threading
from contextlib import ExitStack, suppress
from datetime import UTC, datetime, timedelta

import pytest
from asgiref.sync import async_to_sync
from django.conf import settings
from django.db import IntegrityError, close_old_connections, connection, transaction
from django.tasks import signals, task
from django.test import SimpleTestCase, TestCase, TransactionTestCase, override_settings
from django.utils import timezone, translation
from django.utils.timezone import now as now_of_a_field

from acemq import RetryPolicy, SoftTimeoutError
from acemq.contrib.django import (
    asignal_job,
    call_jobs,
    cancel,
    enqueue,
    enqueue_many,
    get_jobs,
    signal_job,
    task_options,
    with_options,
)
from acemq.contrib.django.tasks_api import TaskResult
from acemq.contrib.django.testing import TaskHarness
from acemq.errors import ConfigurationError, JobRefusedError, StoreError
from acemq.jobs import Jobs, Rate, current_job
from acemq.testing import JobsHarness
from depot.models import Parcel, labels
from depot.tasks import MINUTE, Damaged, book, count, echo, fail, flaky, pack, pack_async, release

DAY = timedelta(days=1)
CODE_OF_DJANGO = (timezone.now.__code__, transaction.Atomic.__exit__.__code__)


@task
def pack_twice(catches):
    parcel = Parcel.objects.create(label="before")
    with suppress(IntegrityError if catches else ()):
        Parcel.objects.create(id=parcel.id)
    Parcel.objects.create(label="after")


@task
def pack_at_commits():
    transaction.on_commit(lambda: pack.func("at once"))
    for label in ("undone", "committed"):
        with transaction.atomic(durable=True):
            transaction.on_commit(lambda label=label: pack.func(f"after {label}"))
            pack.func(label)
            transaction.set_rollback(label == "undone")
    connection.close()
    pack.func("last")


@task
def break_store():
    with connection.cursor() as cursor:
        cursor.execute("ALTER TABLE acemq_jobs RENAME TO acemq_gone")


@task
def pack_next():
    pack.using(run_after=timezone.now()).enqueue("inner")
    pack.func("outer")


@task
def pack_in_thread():
    def enqueue_apart():
        pack.enqueue("apart")
        connection.close()

    (thread := threading.Thread(target=enqueue_apart)).start()
    thread.join()


@task
def repeat():
    pack.func("again")
    with_options(repeat, delay=MINUTE).enqueue()


@task
@task_options(group_rate=Rate(10, DAY))
def translate(text):
    return text


@task
@task_options(rate=Rate(1, DAY))
def introduce():
    return [translation.get_language(), current_job().headers.get("tenant")]


@task
@task_options(retry=RetryPolicy.fixed(2, MINUTE))
def fail_once():
    if current_job().attempt == 1:
        raise Damaged


@task
def run_out_of_time():
    raise SoftTimeoutError


@task
def pack_after_closing():
    connection.close()
    close_old_connections()
    pack.func("closed")


@task
def call_off(job):
    cancel(job)


def with_option(**options):
    return override_settings(TASKS={"default": {**settings.TASKS["default"], "OPTIONS": options}})


class LikeAWorker(TestCase):
    def setUp(self):
        self.harness = self.enterContext(TaskHarness())

    def test_a_failed_statement_ends_only_its_task_and_earlier_writes_stay(self):
        pack_twice.enqueue(False)
        pack.enqueue("next")
        self.harness.run()
        assert [job.error_type for job in self.harness.dead()] == ["IntegrityError"]
        assert labels() == ["before", "next"]

    def test_a_task_that_catches_a_database_error_goes_on(self):
        pack_twice.enqueue(True)
        self.harness.run()
        assert labels() == ["before", "after"]

    def test_only_the_commit_functions_of_the_task_run(self):
        with self.captureOnCommitCallbacks() as of_test:
            transaction.on_commit(lambda: pack.func("of the test"))
            pack_at_commits.enqueue()
            self.harness.run()
        assert (labels(), len(of_test)) == (["at once", "committed", "after committed", "last"], 1)

    def test_an_error_of_the_store_reaches_the_test(self):
        if connection.vendor != "mysql":  # which would commit the change of the table
            break_store.enqueue()
            with pytest.raises(StoreError, match="acemq_jobs"), transaction.atomic():
                self.harness.run()

    def test_the_clock_runs_and_each_reference_has_its_offset(self):
        self.harness.advance(DAY)
        before, seen, after = datetime.now(UTC), now_of_a_field(), datetime.now(UTC)
        assert before <= seen - DAY <= after

    def test_a_task_does_not_see_the_language_of_the_test(self):
        result = introduce.enqueue()
        with translation.override("fr"):
            self.harness.run()
        assert introduce.get_result(result.id).return_value == [settings.LANGUAGE_CODE, None]

    def test_a_job_runs_in_a_queue_that_no_task_names(self):
        enqueue(count.options(queue="other"), "other")
        self.harness.run()
        assert labels() == ["other at attempt 1"]

    def test_a_job_for_the_present_runs_in_the_same_call(self):
        pack_next.enqueue()
        self.harness.run()
        assert labels() == ["outer", "inner"]

    def test_advance_reaches_a_retry_that_is_exactly_that_far(self):
        result = flaky.enqueue(2)
        self.harness.advance(2 * MINUTE)
        assert flaky.get_result(result.id).attempts == 3


class EarlierClock(TestCase):
    def test_a_job_without_a_delay_is_due_although_another_clock_has_enqueued_it(self):
        with with_option():
            pack.enqueue("due")
            with_options(pack, delay=DAY).enqueue("delayed")
            with TaskHarness(at=datetime(2020, 1, 1, tzinfo=UTC)) as harness:
                harness.run()
        assert labels() == ["due"]


class DjangoIsPutBack(TestCase):
    def tearDown(self):
        assert (timezone.now.__code__, transaction.Atomic.__exit__.__code__) == CODE_OF_DJANGO
        assert not {"close", "_commit", "_rollback"} & vars(transaction.get_connection()).keys()

    def test_after_eager_tasks_in_nested_blocks(self):
        with transaction.atomic():
            with transaction.atomic():
                pack.enqueue("first")
            pack.enqueue("second")
        assert labels() == ["first", "second"]

    def test_after_an_interrupted_block(self):
        with suppress(KeyboardInterrupt), transaction.atomic():
            pack.enqueue("undone")
            raise KeyboardInterrupt

    def test_after_an_eager_task_that_raises(self):
        with with_option(eager=True, eager_propagates=True), pytest.raises(Damaged), transaction.atomic():
            fail.enqueue("own")

    def test_after_an_error_within_a_harness(self):
        with suppress(Damaged), TaskHarness() as harness:
            harness.run()
            raise Damaged

    def test_after_two_harnesses_of_which_the_first_ends_first(self):
        at = datetime(2020, 1, 1, tzinfo=UTC)
        backends = dict.fromkeys(("default", "other"), settings.TASKS["default"])
        with override_settings(TASKS=backends), ExitStack() as first:
            first.enter_context(TaskHarness(at=at))
            with TaskHarness("other", at=at + DAY):
                first.close()
                assert timezone.now() == at + DAY


class AtCommit:
    def test_without_a_transaction_a_task_runs_at_once(self):
        assert echo.enqueue((1, 2)).return_value == [[[1, 2]], {}]
        enqueue(count, "own")
        assert labels() == ["own at attempt 1"]

    def test_a_task_runs_at_the_end_of_the_outermost_block(self):
        for savepoint in (True, False):
            with transaction.atomic(savepoint=savepoint):
                with transaction.atomic():
                    assert pack.enqueue("task").status == "READY"
                pack.func("view")
            assert labels() == ["view", "task"]
            Parcel.objects.all().delete()

    def test_a_batch_runs_after_its_commit_and_only_with_tasks_of_the_project(self):
        with pytest.raises(ConfigurationError, match="'other' belongs to other Jobs"):
            enqueue_many([count.call("refused"), Jobs("memory://").task("other")(lambda: None).call()])
        with transaction.atomic():
            handles = enqueue_many(count.call(each) for each in "ab")
            assert (len(handles), labels()) == (2, [])
        assert sorted(labels()) == ["a at attempt 1", "b at attempt 1"]

    def test_a_task_never_runs_after_a_rollback(self):
        with suppress(Damaged), transaction.atomic():
            pack.enqueue("raised")
            raise Damaged
        with transaction.atomic():
            with transaction.atomic():
                pack.enqueue("undone")
                transaction.set_rollback(True)
            pack.enqueue("kept")
        assert labels() == ["kept"]

    def test_the_tasks_of_a_task_run_after_it(self):
        pack_next.enqueue()
        book.enqueue("atomic")
        assert labels() == ["outer", "inner", "atomic", "after atomic"]


class Eager(AtCommit, TestCase):
    def test_an_exception_ends_only_its_job(self):
        assert fail.enqueue("own").errors[0].exception_class is Damaged
        assert pack_twice.enqueue(False).status == "FAILED"
        assert labels() == ["before"]

    def test_the_exception_of_a_last_attempt_can_reach_the_caller(self):
        with with_option(eager=True, eager_propagates=True):
            assert fail_once.enqueue().attempts == 2
            with pytest.raises(Damaged, match="attempt 3"):
                flaky.enqueue(3)
            with pytest.raises(Damaged), transaction.atomic():
                fail.enqueue("own"), pack.enqueue("committed")
        assert labels() == ["committed"]

    def test_a_soft_timeout_reaches_the_caller_too(self):
        with with_option(eager=True, eager_propagates=True), pytest.raises(SoftTimeoutError):
            run_out_of_time.enqueue()

    def test_delayed_jobs_run_in_the_order_of_their_due_times(self):
        with transaction.atomic():
            with_options(pack, delay=DAY).enqueue("late")
            with_options(pack, delay=MINUTE).enqueue("soon")
            with_options(call_off, delay=MINUTE).enqueue(with_options(pack, delay=DAY).enqueue("cancelled").id)
        assert labels() == ["soon", "late"]

    def test_delays_and_retries_do_not_wait_and_dependants_follow(self):
        assert flaky.enqueue(2).attempts == 3
        with transaction.atomic():
            first = with_options(pack, delay=DAY).enqueue("first")
            with_options(pack, after=[first]).enqueue("second")
        assert labels() == ["first", "second"]

    def test_a_task_that_repeats_itself_comes_to_an_end(self):
        with self.assertLogs("acemq", "WARNING") as logs:
            repeat.enqueue()
        assert len(labels()) == 101
        assert "inline_tests.repeat' is delayed" in logs.output[0]
        with_options(pack, delay=DAY).enqueue("other")
        assert labels()[101:] == ["other"]

    def test_a_task_has_the_context_of_a_worker_and_no_rate_limit(self):
        with translation.override("fr"):
            results = [with_options(introduce, headers={"tenant": "a"}).enqueue() for _ in range(2)]
        assert [each.return_value for each in results] == [[settings.LANGUAGE_CODE, "a"]] * 2

    def test_only_a_harness_applies_the_rate_of_a_group(self):
        of_tenant = with_options(translate, group="a", cost=20, group_rate=Rate(20, DAY))
        assert [of_tenant.enqueue(text).return_value for text in "xy"] == ["x", "y"]
        with TaskHarness() as harness:
            results = [of_tenant.enqueue(text) for text in "xy"]
            harness.run()
            assert [translate.get_result(each.id).status for each in results] == ["SUCCESSFUL", "READY"]
            assert call_jobs(lambda jobs: jobs.queues.reset_group("default", "a"))
            harness.run()
            assert translate.get_result(results[1].id).status == "SUCCESSFUL"

    def test_a_call_without_a_group_is_told_the_call_of_django(self):
        with self.assertRaisesMessage(JobRefusedError, "with_options(task, group=…)"):
            translate.enqueue("x")

    def test_a_signal_continues_its_task(self):
        result = release.enqueue("p-1")
        assert result.status == "READY"
        signal_job(result.id, "customs", "amy")
        assert release.get_result(result.id).return_value == "p-1 released by amy"

    def test_a_harness_decides_while_it_is_open_and_only_it_runs_schedules(self):
        with TaskHarness(at=datetime(2020, 12, 31, tzinfo=UTC)) as harness:
            assert pack.enqueue("held").status == "READY"
            harness.run()  # stores a schedule, which is overdue after the block
        pack.enqueue("eager")
        assert labels() == ["held", "eager"]
        with connection.cursor() as cursor:
            cursor.execute("SELECT count(*) FROM acemq_job_occurrences")
            assert cursor.fetchone() == (0,)

    def test_it_adds_no_commit_function_to_those_of_the_test(self):
        with self.captureOnCommitCallbacks(execute=True) as found, transaction.atomic():
            transaction.on_commit(lambda: pack.enqueue("later"))
            pack.enqueue("first")
        assert (labels(), len(found)) == (["first", "later"], 1)

    def test_the_signals_of_a_task_come_in_their_order(self):
        sent = []

        def note(signal, **_):
            sent.append(signal)

        expected = [signals.task_enqueued, signals.task_started, signals.task_finished]
        for each in expected:
            each.connect(note)
            self.addCleanup(each.disconnect, note)
        pack.enqueue("signals")
        assert sent == expected

    def test_overridden_settings_reach_the_own_tasks_of_acemq(self):
        with with_option(eager=False):
            enqueue(count, "own")
            assert labels() == []
        pack.enqueue("next")
        assert labels() == ["own at attempt 1", "next"]

    async def test_an_async_test_runs_both_kinds_of_task(self):
        assert (await pack_async.aenqueue("async")).return_value == "async"
        assert (await pack.aenqueue("plain")).status == "SUCCESSFUL"


class EagerWithoutDatabase(SimpleTestCase):
    async def test_a_harness_in_memory_decides_too(self):
        async with JobsHarness(get_jobs()) as harness:
            result = await echo.aenqueue()
            assert result.status == "READY"
            await harness.run_until_idle()
            assert (await echo.aget_result(result.id)).status == "SUCCESSFUL"


class EagerWithCommits(AtCommit, TransactionTestCase):
    def test_a_run_takes_the_job_of_another_thread(self):
        pack_in_thread.enqueue()
        assert labels() == ["apart"]

    def test_a_task_may_close_its_connection(self):
        pack_after_closing.enqueue()
        with TaskHarness() as harness:
            pack_after_closing.enqueue()
            harness.run()
        assert labels() == ["closed", "closed"]

    def test_a_rollback_causes_no_run_in_a_later_test_without_the_option(self):
        with suppress(Damaged), transaction.atomic():
            pack.enqueue("undone")
            raise Damaged
        self.addCleanup(Eager._rollback_atomics, Eager._enter_atomics())  # as a `TestCase` begins
        with with_option(), transaction.atomic():
            pack.enqueue("waits")
        assert labels() == []


@task
def double(number):
    return 2 * number


def start_doubling(numbers) -> list[TaskResult]:
    return [double.enqueue(each) for each in numbers]


@task
def double_all():
    job = current_job()
    first = job.step_sync("one", double.enqueue, 1)
    others = job.step_sync("many", start_doubling, [2, 3])
    last = double.get_result(job.step_sync("id", lambda: double.enqueue(4).id))
    return job.wait_for_jobs_sync("children", [first, *others, last])


@task
def fill_cart():
    return [current_job().wait_for_sync(name, str, signal="item") for name in ("first", "second")]


class WorkflowsWithChildrenAndSignals(TestCase):
    def test_a_workflow_waits_for_tasks_of_django(self):
        with TaskHarness() as harness:
            result = double_all.enqueue()
            harness.run()
            assert [each.last_error for each in harness.dead()] == []
            assert double_all.get_result(result.id).return_value == [2, 4, 6, 8]
            assert len(harness.enqueued(double)) == 4

    def test_an_async_view_sends_equal_signals(self):
        with TaskHarness() as harness:
            result = fill_cart.enqueue()
            for id in "ab":
                async_to_sync(asignal_job)(result.id, "item", "tea", id=id)
            harness.run()
            assert fill_cart.get_result(result.id).return_value == ["tea", "tea"]
