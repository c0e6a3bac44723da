"""What Django documents of a backend, and what acemq adds. `manage.py test` runs them on each database."""

import threading
from datetime import UTC, datetime, timedelta
from unittest import mock
from zoneinfo import ZoneInfo

import pytest
from asgiref.sync import sync_to_async
from django import tasks as api
from django.conf import settings
from django.db import connection, transaction
from django.db.transaction import TransactionManagementError
from django.tasks import exceptions as errors
from django.tasks import signals, task
from django.tasks.exceptions import InvalidTask
from django.test import SimpleTestCase, TestCase, TransactionTestCase, override_settings
from django.utils import timezone

from acemq import ConfigurationError, MemoryJobStore
from acemq._drivers.sql.borrowed_connection import _Borrowed
from acemq.contrib.django import (
    TaskBackend,
    asignal_job,
    enqueue,
    get_jobs,
    schedule,
    signal_job,
    task_options,
    with_options,
)
from acemq.contrib.django.testing import TaskHarness
from acemq.errors import FatalError, JobFailedError, JobRefusedError, NotWaitingError
from acemq.jobs import BlockingJobs, Dedupe, Jobs, Until
from acemq.jobs.jobs import tasks_of
from acemq.testing import MessageHarness
from depot import atomic_tasks, tasks
from depot.models import Parcel, labels
from depot.tasks import MINUTE, Damaged, book, count, dispatch, echo, fail, flaky, give, look_around, pack, pack_async

JUNE = datetime(2031, 6, 1, tzinfo=UTC)


def backend_with(**options):
    return TaskBackend("default", {"OPTIONS": options})


class WithHarness(TestCase):
    def setUp(self):
        self.harness = self.enterContext(TaskHarness(at=JUNE))

    def ended(self, result):
        self.harness.run_until_idle()
        result.refresh()
        return result


class Builds(WithHarness):
    def test_a_job_with_the_argument_of_a_newer_build_waits_for_that(self):
        job = enqueue(tasks_of(get_jobs())["depot.tasks.pack"], ["box"], {"is_fragile": True})
        self.harness.advance(MINUTE)
        result = pack.get_result(job.id)
        assert (result.status, result.attempts, result.errors) == ("READY", 0, [])


class Waiting(WithHarness):
    def test_a_task_gets_the_result_of_a_child_that_was_deleted_during_its_sleep(self):
        result = tasks.trial.enqueue()
        self.harness.advance(timedelta(days=15))
        assert self.harness.enqueued(echo) == []
        assert self.ended(result).return_value == [[["workspace"], {}]]

    def test_a_signal_counts_with_its_transaction_and_a_refusal_does_not_end_that(self):
        statuses = []

        def note(task_result, **_):
            statuses.append(task_result.status)

        signals.task_finished.connect(note)
        self.addCleanup(signals.task_finished.disconnect, note)
        result = self.ended(tasks.release.enqueue("p-1"))
        with transaction.atomic():
            assert signal_job(result.id, "customs", "bob")
            transaction.set_rollback(True)
        assert (self.ended(result).status, result.attempts, result.errors) == ("READY", 0, [])
        with transaction.atomic():
            Parcel.objects.create(label="kept")
            with pytest.raises(JobRefusedError, match="not of type str"):
                signal_job(result.id, "customs", 7)
            assert [signal_job(result.id, "customs", "amy") for _ in range(2)] == [True, False]
        assert (self.ended(result).return_value, result.attempts) == ("p-1 released by amy", 1)
        assert (labels(), statuses) == (["kept"], ["READY", "SUCCESSFUL"])
        with pytest.raises(NotWaitingError, match="has succeeded"):
            signal_job(result.id, "customs", "eve")

    def test_a_signal_by_key_counts_with_its_transaction(self):
        with transaction.atomic():
            handle = tasks.clear.options(dedupe=Dedupe("p-3", until=Until.DONE)).enqueue_sync()
            with pytest.raises(NotWaitingError):
                tasks.clear.signal_sync("p-4", "customs", "eve", id="a")
            with transaction.atomic():
                assert tasks.clear.signal_sync("p-3", "customs", "bob", id="b")
                transaction.set_rollback(True)
            assert tasks.clear.signal_in_sync(connection.connection, "p-3", "customs", "amy", id="c")
        self.harness.run_until_idle()
        assert (labels(), self.harness.enqueued(tasks.clear)[0].id) == (["cleared by amy"], handle.id)

    def test_a_task_restarts_and_writes_once_in_each_round(self):
        result = tasks.store_monthly.enqueue(month=0)
        self.harness.advance(timedelta(days=65))
        assert sorted(labels()) == ["month 0", "month 1", "month 2"]
        result = tasks.store_monthly.get_result(result.id)
        assert (result.kwargs, result.is_finished) == ({"month": 2}, False)

    def test_an_atomic_task_cannot_restart_as_that_would_undo_its_steps(self):
        result = self.ended(atomic_tasks.store_atomically.enqueue(month=0))
        assert (labels(), result.status, result.kwargs) == ([], "FAILED", {"month": 0})
        assert "leave out atomic=True" in result.errors[0].traceback

    async def test_an_async_view_signals_a_task_that_still_sleeps(self):
        result = await tasks.release_async.aenqueue("p-2")
        await sync_to_async(self.harness.advance)(timedelta(days=29))
        assert await asignal_job(result.id, "customs", "amy")
        await sync_to_async(self.harness.advance)(timedelta(days=2))
        await result.arefresh()
        assert result.return_value == "p-2 released by amy"

    def test_a_small_group_does_not_wait_for_a_large_one(self):
        for group in ["large"] * 6 + ["small"]:
            with_options(pack, group=group).enqueue(group)
        self.harness.run()
        assert "small" in Parcel.objects.order_by("id").values_list("label", flat=True)[:2]


class Enqueueing(WithHarness):
    def test_the_backend_has_each_feature(self):
        backend = api.task_backends["default"]
        assert isinstance(backend, TaskBackend)
        assert all(getattr(backend, f"supports_{each}") for each in ("defer", "async_task", "get_result", "priority"))
        assert backend.check() == []

    def test_a_result_without_attempts_is_read_with_one_statement(self):
        result, real = echo.enqueue(1), _Borrowed.execute
        for status in ("READY", "SUCCESSFUL"):
            with mock.patch.object(_Borrowed, "execute", autospec=True, side_effect=real) as statements:
                assert echo.get_result(result.id).status == status
            assert statements.call_count == 1
            self.harness.run()

    def test_a_result_is_ready_and_nothing_runs(self):
        result = echo.enqueue(1, (2, b"3"), to={"a": None})
        for each in (result, echo.get_result(result.id), api.default_task_backend.get_result(result.id)):
            assert (each.id, each.task, each.backend, each.status) == (result.id, echo, "default", "READY")
            assert (each.args, each.kwargs) == ([1, [2, "3"]], {"to": {"a": None}})
            assert (each.enqueued_at, each.started_at, each.last_attempted_at) == (JUNE, None, None)
            assert (each.finished_at, each.is_finished, each.attempts, each.errors) == (None, False, 0, [])
            with pytest.raises(ValueError, match="has not finished"):
                _ = each.return_value
        assert isinstance(result.id, str)
        assert len(result.id) < 64

    def test_a_refused_argument_does_not_repeat_the_task_that_has_passed_it(self):
        kinds = ["nan", "numbered", "set"]
        results = [tasks.pack_and_pass_on.enqueue(kind) for kind in kinds]
        self.harness.advance(10 * MINUTE)
        assert [self.ended(each).status for each in results] == ["FAILED"] * 3
        assert sorted(labels()) == kinds

    def test_wrong_arguments_are_refused_at_the_call(self):
        with pytest.raises(TypeError, match=r"depot\.tasks\.pack cannot be stored: .*datetime.*; pass a value"):
            pack.enqueue(JUNE)
        with pytest.raises(ValueError, match=r"bytes.*; pass a value"):
            pack.enqueue(b"\xff")
        with pytest.raises(TypeError, match=r"depot\.tasks\.pack\(\) missing .* 'label'"):
            pack.enqueue()
        assert self.harness.enqueued(pack) == []

    def test_invalid_tasks_are_refused(self):
        for wrong in ({"priority": 101}, {"queue_name": "other"}, {"run_after": datetime(2040, 1, 1)}):
            with pytest.raises(InvalidTask):
                pack.using(**wrong)
        with pytest.raises(InvalidTask, match="module level"):
            task(lambda: None)
        with pytest.raises(InvalidTask, match="a lambda has none; use def"):
            task(eval("lambda: None"))  # as at the top of a module, where Django accepts it

    def test_higher_priorities_run_first(self):
        for priority in (0, -100, 100, 7):
            pack.using(priority=priority).enqueue(str(priority))
        self.harness.run()
        assert labels() == ["100", "7", "0", "-100"]

    def test_a_task_waits_until_run_after(self):
        later = pack.using(run_after=timezone.now() + MINUTE, queue_name="mail", priority=5)
        assert pack.get_result(later.enqueue("late").id).task == later
        self.harness.advance(MINUTE - timedelta(seconds=1))
        assert labels() == []
        self.harness.advance(timedelta(seconds=1))
        assert labels() == ["late"]

    @override_settings(USE_TZ=False, TIME_ZONE="Asia/Tokyo")
    def test_times_have_no_zone_if_the_project_has_none(self):
        result = self.ended(pack.using(run_after=datetime(2031, 6, 1, 9, 5)).enqueue("naive"))
        assert result.enqueued_at == datetime(2031, 6, 1, 9)
        assert result.task.run_after == datetime(2031, 6, 1, 9, 5)
        assert timedelta() <= result.finished_at - result.task.run_after < timedelta(seconds=1)

    def test_a_task_of_another_backend_can_be_sent_here(self):
        assert self.ended(tasks.elsewhere.using(backend="default").enqueue()).return_value == "ran"

    async def test_each_call_has_an_async_form(self):
        result = await pack_async.aenqueue("async")
        await sync_to_async(self.harness.run)()
        assert result.status == "READY"
        await result.arefresh()
        assert result.return_value == (await pack_async.aget_result(result.id)).return_value == "async"
        assert (await api.default_task_backend.aget_result(result.id)).status == "SUCCESSFUL"


class Results(WithHarness):
    def test_a_success_has_its_value_after_a_round_trip_through_json(self):
        result = self.ended(echo.enqueue((1, 2), é="\0 %s"))
        assert (result.status, result.is_finished, result.errors) == ("SUCCESSFUL", True, [])
        assert result.return_value == [[[1, 2]], {"é": "\0 %s"}]
        assert (result.started_at, result.last_attempted_at, result.finished_at) == (JUNE, JUNE, JUNE)
        assert (result.attempts, result.worker_ids) == (1, ["harness"])
        assert self.ended(give.enqueue("numbered")).return_value == {"1": 2}
        assert self.ended(pack.enqueue("nothing")).return_value is None

    def test_an_exception_ends_a_task_at_once(self):
        for how, kind in (("own", Damaged), ("builtin", ValueError)):
            result = self.ended(fail.enqueue(how))
            assert (result.status, result.is_finished, result.attempts) == ("FAILED", True, 1)
            assert [error.exception_class for error in result.errors] == [kind]
            assert result.errors[0].traceback.startswith("Traceback")
            assert result.errors[0].traceback.endswith("100 % broken\n")
            with pytest.raises(ValueError, match="Task failed"):
                _ = result.return_value
        assert self.ended(fail.enqueue("exit")).status == "FAILED"
        assert len(self.harness.dead()) == 3

    def test_a_value_that_cannot_be_stored_fails_its_task(self):
        for what, advice in (("set", "a value that JSON can hold"), ("large", "store the data elsewhere")):
            (error,) = self.ended(give.enqueue(what)).errors
            assert error.exception_class is FatalError
            assert advice in error.traceback

    def test_each_attempt_has_its_context_and_its_error(self):
        result = flaky.using(priority=9).enqueue(2)
        self.harness.run()
        result.refresh()
        assert (result.status, result.attempts, result.finished_at) == ("READY", 1, None)
        assert self.ended(result).return_value == [result.id, "RUNNING", 9, [2], "harness"]
        assert [error.traceback.split()[-1] for error in result.errors] == ["1", "2"]
        assert (result.attempts, result.started_at) == (3, JUNE)
        assert result.last_attempted_at == result.finished_at > JUNE + MINUTE
        assert len(self.ended(flaky.enqueue(3)).errors) == 3

    def test_unknown_ids_and_other_tasks_are_refused(self):
        for unknown in ("0190-nothing", "", "x" * 100, "\0", "' OR 1", 7):
            with pytest.raises(errors.TaskResultDoesNotExist):
                pack.get_result(unknown)
        with pytest.raises(errors.TaskResultMismatch):
            echo.get_result(pack.enqueue("other").id)

    def test_a_value_that_has_expired_is_not_taken_for_none(self):
        result = self.ended(tasks.quote.enqueue())
        self.harness.advance(MINUTE)
        with pytest.raises(errors.TaskResultDoesNotExist, match="has expired"):
            result.refresh()

    def test_a_row_cannot_name_a_function_that_is_no_task(self):
        result = echo.enqueue()
        with connection.cursor() as cursor:
            for table in ("acemq_jobs", "acemq_job_subqueues"):
                cursor.execute(f"UPDATE {table} SET task = 'depot.tasks.no_task'")
        pack.enqueue("next")
        self.harness.run()
        assert labels() == ["next"]
        with pytest.raises(errors.TaskResultDoesNotExist, match=r"'depot\.tasks\.no_task', which is no task"):
            result.refresh()


class Signals(WithHarness):
    def setUp(self):
        super().setUp()
        self.sent = []
        for name in ("enqueued", "started", "finished"):

            def note(sender, task_result, name=name, **_):
                Parcel.objects.exists()  # a receiver may make queries, also for an async task
                self.sent.append((name, sender, task_result.status, len(task_result.errors)))

            self.listen(getattr(signals, f"task_{name}"), note)

    def listen(self, signal, receiver):
        signal.connect(receiver, weak=False)
        self.addCleanup(signal.disconnect, receiver)

    def test_a_success_sends_three(self):
        for each in (pack, pack_async):
            self.sent.clear()
            self.ended(each.enqueue("signal"))
            assert self.sent == [
                ("enqueued", TaskBackend, "READY", 0),
                ("started", TaskBackend, "RUNNING", 0),
                ("finished", TaskBackend, "SUCCESSFUL", 0),
            ]

    def test_only_the_last_attempt_is_reported_as_failed_and_logged_with_its_exception(self):
        with self.assertLogs("django.tasks", "ERROR") as logs:
            self.ended(flaky.enqueue(3))
        assert [each[2:] for each in self.sent if each[0] == "finished"] == [("READY", 1), ("READY", 1), ("FAILED", 1)]
        assert [record.exc_info[0] for record in logs.records] == [Damaged]

    def test_a_receiver_that_raises_fails_no_task(self):
        def broken(**_):
            raise Damaged

        self.listen(signals.task_started, broken)
        self.listen(signals.task_finished, broken)
        with self.assertLogs("django.dispatch", "ERROR"):
            assert self.ended(pack.enqueue("done")).status == "SUCCESSFUL"


class Options(WithHarness):
    def test_a_call_expires(self):
        result = with_options(pack, expires_at=JUNE - MINUTE).enqueue("late")
        (error,) = self.ended(result).errors
        assert (result.status, result.attempts, error.exception_class) == ("FAILED", 0, JobFailedError)
        assert "expire" in error.traceback

    def test_calls_are_debounced(self):
        debounced = with_options(pack, delay=MINUTE, dedupe=Dedupe("key", until=Until.STARTED, replace=True))
        assert debounced.enqueue("first").id == debounced.using(priority=1).enqueue("last").id
        self.harness.run_until_idle()
        assert labels() == ["last"]

    def test_a_call_waits_for_another(self):
        first = with_options(pack, delay=MINUTE, lock="a").enqueue("first")
        with_options(pack, after=[first], tags=["second"]).enqueue("second")
        self.harness.run_until_idle()
        assert labels() == ["first", "second"]
        both = with_options(tasks.collect, after=[first, echo.enqueue()]).enqueue()
        assert self.ended(both).return_value == [None, [[], {}]]

    def test_a_refused_call_leaves_the_work_of_its_transaction(self):
        with transaction.atomic():
            Parcel.objects.create(label="kept")
            with pytest.raises(JobRefusedError, match="no-such-job"):
                with_options(pack, after=["no-such-job"]).enqueue("refused")
        assert labels() == ["kept"]

    def test_another_backend_ignores_the_options(self):
        assert with_options(tasks.elsewhere, lock="a").enqueue().return_value == "ran"

    def test_an_atomic_task_commits_its_work_and_its_jobs_with_its_end(self):
        results = [book.enqueue(how) for how in ("raises", "catches", "rejects", "succeeds")]
        assert [self.ended(each).status for each in results] == ["FAILED", "FAILED", "FAILED", "SUCCESSFUL"]
        assert results[1].errors[0].exception_class is TransactionManagementError
        assert (labels(), results[3].return_value) == (["succeeds", "after succeeds"], "succeeds")

    def test_wrong_declarations_name_the_next_step(self):
        with pytest.raises(ConfigurationError, match="write it below @task"):
            task_options(process=True)(pack)
        with pytest.raises(TypeError, match="'retries'; known: "):
            task_options(retries=3)
        with pytest.raises(InvalidTask, match=r"no_task: timeout=True must be a timedelta"):
            task(task_options(timeout=True)(tasks.no_task))
        with pytest.raises(ConfigurationError, match="decorate its function with @task"):
            schedule("wrong", "* * * * *", tasks.no_task)
        with pytest.raises(TypeError, match="missing"):
            schedule("wrong", "* * * * *", pack)
        with pytest.raises(ConfigurationError, match="belongs to other Jobs"):
            enqueue(Jobs(MemoryJobStore()).task("other")(tasks.no_task))


class Harness(TestCase):
    def test_jobs_run_in_the_thread_and_the_transaction_of_the_test(self):
        Parcel.objects.create(label="not committed")
        result = look_around.enqueue()
        with TaskHarness(at=JUNE) as harness:
            harness.run()
            result.refresh()
        assert result.return_value == [threading.get_ident(), 1, JUNE.isoformat()]
        assert timezone.now() != JUNE

    def test_a_savepoint_that_is_rolled_back_takes_its_jobs_along(self):
        with TaskHarness() as harness:
            for rolls_back in (True, False):
                with transaction.atomic():
                    pack.enqueue(f"{rolls_back}")
                    enqueue(count, f"{rolls_back}")
                    transaction.set_rollback(rolls_back)
            assert [each.args for each in harness.enqueued(pack)] == [["False"]]
            assert [each.arguments for each in harness.enqueued(count)] == [{"label": "False"}]
            harness.run()
        assert sorted(labels()) == ["False", "False at attempt 1"]

    def test_a_step_that_runs_again_enqueues_its_task_once(self):
        with TaskHarness() as harness:
            enqueue(dispatch)
            harness.advance(MINUTE)
        assert labels() == ["dispatched"]

    def test_a_schedule_follows_the_time_zone_of_the_project(self):
        midnight = datetime(2032, 1, 1, tzinfo=ZoneInfo(settings.TIME_ZONE))
        with TaskHarness(at=midnight - MINUTE) as harness:
            harness.advance(2 * MINUTE)
            assert [each.started_at for each in harness.enqueued(pack)] == [midnight]

    def test_run_until_idle_names_a_job_that_is_left(self):
        with TaskHarness() as harness:
            with_options(pack, delay=timedelta(days=1)).enqueue("tomorrow")
            with pytest.raises(AssertionError, match=r"'depot\.tasks\.pack' is delayed"):
                harness.run_until_idle()

    def test_the_calls_of_jobs_reach_only_the_transaction_of_the_test(self):
        with BlockingJobs(get_jobs()) as plain:
            with pytest.raises(ConfigurationError, match="within `with TaskHarness"):
                plain.enqueue(count, "outside")
            with TaskHarness() as harness:
                plain.enqueue(count, "inside")
                harness.run()
        assert labels() == ["inside at attempt 1"]

    def test_a_store_of_its_own_is_not_touched(self):
        real = MemoryJobStore()
        with override_settings(TASKS={"default": {**settings.TASKS["default"], "OPTIONS": {"store": real}}}):
            pack.enqueue("in the database of the test")
            with pytest.raises(InvalidTask, match="atomic=True needs the jobs in a database of Django"):
                book.enqueue("elsewhere")
            with TaskHarness() as harness:
                harness.run()
        assert labels() == ["in the database of the test"]

    def test_a_plain_job_takes_one_statement_on_postgresql(self):
        if connection.vendor == "postgresql":
            with self.assertNumQueries(1):
                pack.enqueue("fast")

    def test_a_job_with_options_and_its_duplicate_take_one_statement_each_on_postgresql(self):
        if connection.vendor == "postgresql":
            pack.enqueue("checks the tables")
            label = '{a, "b"} \\ 100 %s'
            once = with_options(pack, lock=label, group=label, tags=[label], dedupe=Dedupe(label, until=Until.DONE))
            with mock.patch.object(_Borrowed, "execute", side_effect=AssertionError), self.assertNumQueries(2):
                assert once.enqueue(label).id == once.enqueue("again").id
            with TaskHarness() as harness:
                harness.run()
            assert sorted(labels()) == ["checks the tables", label]


class Commits(TransactionTestCase):
    def leave_a_job(self):
        with TaskHarness() as harness:
            assert harness.enqueued(pack) == []
            pack.enqueue("run")
            harness.run()
            assert labels() == ["run"]
        pack.enqueue("left")

    test_one_test_leaves_a_job = test_the_next_does_not_see_it = leave_a_job


class Settings(SimpleTestCase):
    def test_a_test_without_a_database_cannot_enqueue(self):
        with pytest.raises(AssertionError, match="are not allowed in SimpleTestCase"):
            pack.enqueue("real")

    async def test_a_message_harness_runs_tasks_in_memory(self):
        async with MessageHarness(jobs=get_jobs()) as h:
            result = await echo.aenqueue(1)
            await h.run_until_idle()
            assert (await get_jobs().get(result.id)).state == "succeeded"

    def test_the_system_check_reports_wrong_options(self):
        assert "DATABASES has no alias 'jobs'; set 'database'" in backend_with(database="jobs").check()[0].msg
        assert "unknown option 'retries'; known are: " in backend_with(retries=3).check()[0].msg
        with pytest.raises(ConfigurationError, match="TASKS has no entry 'at_once' with the BACKEND"):
            get_jobs("at_once")

    @override_settings(INSTALLED_APPS=["depot"])
    def test_the_system_check_reports_a_missing_app(self):
        assert "add 'acemq.contrib.django' to INSTALLED_APPS" in backend_with().check()[0].msg
