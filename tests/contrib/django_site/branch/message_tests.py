import logging
import sys
from contextlib import suppress
from datetime import timedelta
from unittest import skipUnless
from unittest.mock import patch

from asgiref.sync import sync_to_async
from bank.models import Booking, Deposit
from bank.tasks import confirm
from django.core import checks, mail
from django.db import DatabaseError, connection, connections, transaction
from django.test import TestCase, TransactionTestCase, override_settings
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine

from acemq import (
    Ack,
    App,
    ClosedError,
    ConfigurationError,
    DbOutboxStore,
    EncryptedCodec,
    HandlerTypeError,
    JsonCodec,
    Keyring,
    Topology,
    UnitOfWork,
)
from acemq.contrib import django as contrib
from acemq.contrib.django.testing import TaskHarness
from acemq.jobs import BlockingJobs
from acemq.testing import MessageHarness
from branch.held import locked, transfers
from branch.messages import app, archive_outbox, batches, commits, endings, outbox, shares

logging.getLogger("acemq").addHandler(logging.NullHandler())
NOTHING, ALL = (0, 0, 0, 0), (1, 1, 1, 1)


def fail():
    raise TimeoutError("the mail server is slow")


def execute(statement):
    with connection.cursor() as cursor:
        cursor.execute(statement)


class OnceCases:
    databases = "__all__"

    def setUp(self):
        endings.clear()
        commits.clear()
        self.harness = self.enterContext(TaskHarness())

    def charge(self, *ends):
        endings.extend(ends)
        contrib.connection().send("fees", 5, message_id="fee-1")
        self.harness.run()

    def effects(self):
        return Booking.objects.count(), Deposit.objects.count(), len(self.harness.enqueued(confirm)), len(commits)

    def check_retried(self, ending):
        self.charge(ending)
        assert self.effects() == NOTHING
        self.harness.run_until_idle()
        assert self.effects() == ALL

    def test_a_final_failure_has_one_notice(self):
        for _ in range(2):
            contrib.connection().send("refunds", 5, message_id="refund-1")
            self.harness.run_until_idle()
        assert list(Booking.objects.values_list("account", "cents")) == [("rejected", 5)]

    def test_a_later_message_with_the_id_of_a_failed_one_runs_as_the_table_says(self):
        def send(cents, *ends):
            endings.extend(ends)
            contrib.connection().send("fees", cents, message_id="fee-1")
            self.harness.advance(timedelta(minutes=5))
            return list(Booking.objects.values_list("cents", flat=True))

        assert (send(5, fail, fail), send(5, Ack.reject), endings) == ([], [], [])
        assert (send(5), send(6)) == ([], [6])
        with self.assertLogs("acemq", "WARNING") as logs:
            assert send(7) == [6]
        assert "moved to fees.parked: it may be a duplicate" in logs.output[0]

    def test_a_late_repeat_is_parked_and_runs_by_force(self):
        self.charge()
        execute("UPDATE acemq_idempotency SET expires_at = 1000 WHERE token > 0")
        with self.assertLogs("acemq", "WARNING") as logs:
            self.charge()
        assert "moved to fees.parked: it may be a duplicate: a message with this id and body" in logs.output[0]
        assert Booking.objects.count() == 1
        contrib.connection().replay("fees.parked").run(force=True)
        self.harness.run_until_idle()
        assert Booking.objects.count() == 2

    def test_the_outbox_keeps_other_work_under_a_known_id(self):
        encrypted = EncryptedCodec(JsonCodec(), Keyring({"k": bytes(32)}, current="k"))
        for id, codec in (("fee-2", JsonCodec()), ("fee-3", encrypted)):
            with transaction.atomic():
                send = outbox.bind_sync(connection).send
                written = [send("fees", each, message_id=id, codec=codec).is_written for each in (5, 5)]
                with self.assertLogs("acemq", "WARNING") as logs:
                    written += [send("fees", 6, message_id=id, codec=codec).is_written for _ in range(2)]
            assert written == [True, False, False, False]
            assert ["acemq outbox release" in each for each in logs.output] == [True, False]
        with connection.cursor() as cursor:
            cursor.execute("SELECT count(*) FROM acemq_outbox WHERE last_error IS NOT NULL")
            assert cursor.fetchone()[0] == 2

    def test_a_cancel_of_a_handler_commits_with_it(self):
        job = contrib.enqueue(confirm.options(delay=3600), 1)

        def cancel():
            BlockingJobs(contrib.get_jobs()).cancel(job.id, by="fees")

        def state():
            return contrib.call_jobs(lambda jobs: jobs.get(job.id)).state

        self.charge(lambda: (cancel(), fail()), cancel)
        assert state() == "pending"
        self.harness.advance(timedelta(minutes=5))
        assert state() == "dead"

    def test_a_failing_key_is_held_and_then_runs_in_order(self):
        booked = Booking.objects.order_by("id").values_list("cents", flat=True)
        locked.add("1")
        with transaction.atomic():
            outbox.bind_sync(connection).send_many(transfers, range(1, 8))
        self.harness.advance(timedelta(seconds=3))
        assert list(booked.all()) == [2, 4, 6]
        locked.clear()
        self.harness.advance(timedelta(minutes=1))
        assert list(booked.all()) == [2, 4, 6, 1, 3, 7]

    def test_a_duplicate_changes_nothing(self):
        self.charge()
        self.charge()
        assert self.effects() == ALL

    def test_the_duplicate_of_a_rejected_message_changes_nothing(self):
        self.charge(Ack.reject)
        self.charge()
        assert self.effects() == NOTHING
        contrib.connection().send("fees", 5, message_id="fee-1", headers={"acemq-replay-count": 1})
        self.harness.run()
        assert self.effects() == ALL

    def test_a_step_commits_its_result_with_its_row(self):
        endings.append(fail)
        with transaction.atomic():
            outbox.bind_sync(connection).send(shares, 8)
        self.harness.run_until_idle()
        assert sorted(Booking.objects.values_list("cents", flat=True)) == [4, 8]

    def test_a_failed_batch_is_undone_and_tried_singly(self):
        batches.clear()
        for amounts in ([1, 2, 3], [4, 0, 5]):
            contrib.connection().send_many("interest", amounts)
            self.harness.run()
        assert batches == [[1, 2, 3], [4, 0, 5], [4], [0], [5]], batches
        assert sorted(Booking.objects.values_list("cents", flat=True)) == [1, 2, 3, 4, 5]

    def test_an_error_undoes_all(self):
        self.check_retried(fail)

    def test_an_error_of_the_database_uses_an_attempt(self):
        self.check_retried(lambda: execute("SELECT missing FROM bank_booking"))

    def test_a_retry_undoes_all(self):
        self.check_retried(Ack.retry)

    def test_a_rollback_is_not_acknowledged(self):
        self.check_retried(lambda: transaction.set_rollback(True))

    @skipUnless(connection.vendor == "postgresql", "other databases go on after a failed statement")
    def test_a_caught_error_is_not_acknowledged(self):
        def catch():
            with suppress(DatabaseError):
                execute("SELECT 1 / 0")

        self.check_retried(catch)

    def test_a_failed_callback_fails_no_message(self):
        self.charge(lambda: transaction.on_commit(fail))
        self.harness.run_until_idle()
        assert (self.effects(), len(self.harness.handled(int, queue="fees"))) == (ALL, 1)

    def test_a_write_to_another_database_is_refused(self):
        self.charge(lambda: Deposit(account="a", cents=1).save(using="archive"))
        (dead,) = self.harness.dead_letters("fees", int)
        assert "database 'archive' outside of the transaction" in dead.envelope.error
        assert (self.effects(), Deposit.objects.using("archive").count()) == (NOTHING, 0)


class InTestCase(OnceCases, TestCase):
    def test_nothing_runs_unasked(self):
        with self.captureOnCommitCallbacks(execute=True):
            contrib.publish_on_commit("", "fees", 5)
        assert self.harness.dead_letters("fees", int) == []
        assert (len(self.harness.published(int)), self.effects()) == (1, NOTHING)

    def test_entries_keep_their_order_past_a_failure(self):
        for cents in range(4):
            self.client.post(f"/deposits/ada/{cents}")
        with patch("bank.tasks.confirm.enqueue_sync", side_effect=[None, TimeoutError, None, None, None]):
            self.harness.run_until_idle()
        assert [each.cents for each in Booking.objects.order_by("pk")] == [0, 1, 2, 3]

    def test_a_delayed_record_follows_the_clock(self):
        outbox.bind_sync(connection).send("fees", 5, delay=timedelta(days=2))
        taken_back = outbox.bind_sync(connection).send("fees", 7, delay=timedelta(days=2))
        assert outbox.bind_sync(connection).cancel(taken_back.id)
        self.harness.advance(timedelta(days=1))
        assert self.effects() == NOTHING
        self.harness.advance(timedelta(days=1, minutes=1))
        assert self.effects() == ALL

    def test_a_step_with_the_inbox_skips_a_duplicate(self):
        self.client.post("/statements/ada")
        self.harness.run()
        execute("UPDATE acemq_outbox SET published_at = NULL, leased_until = NULL")
        self.harness.run_until_idle()
        assert (len(self.harness.handled(str, queue="statement.add_up")), len(mail.outbox)) == (2, 1)

    def test_a_replay_goes_on_at_the_failed_step(self):
        self.client.post("/statements/ada")
        with patch("bank.statements.send_mail", side_effect=ConnectionError):
            self.harness.run_until_idle()
        contrib.connection().run(lambda mq: mq.replay("statement.mail.dlq").run())
        self.harness.run()
        assert len(mail.outbox) == 1


class WithCommits(OnceCases, TransactionTestCase):
    @skipUnless(connection.vendor == "postgresql", "it raises the error with PL/pgSQL")
    def test_a_deadlock_uses_no_attempt(self):
        self.charge(lambda: execute("DO $$ BEGIN RAISE deadlock_detected; END $$"))
        assert self.effects() == ALL


class Databases(TestCase):
    databases = "__all__"

    @override_settings(ACEMQ_APP="branch.messages:archive")
    def test_an_app_on_another_alias(self):
        with self.assertRaisesMessage(ConfigurationError, "bind_sync(connections['archive'])"):
            archive_outbox.bind_sync(connection).send("old", 1)
        archive_outbox.bind_sync(connections["archive"]).send("old", 2)
        with TaskHarness() as harness:
            harness.run()
        assert Booking.objects.using("archive").get().cents == 2

    @override_settings(ACEMQ_APP="branch.messages:archive")
    def test_a_task_in_another_database_is_refused(self):
        endings.append(lambda: contrib.enqueue(confirm, 1) and fail())
        archive_outbox.bind_sync(connections["archive"]).send("old", 2)
        with TaskHarness() as harness:
            harness.run()
            assert harness.enqueued(confirm) == []
            (dead,) = harness.dead_letters("old", int)
        assert "'database' in OPTIONS of TASKS" in dead.envelope.error

    async def test_no_harness_reaches_a_real_database(self):
        with self.assertRaisesMessage(ConfigurationError, "past the transaction of the test"):
            await MessageHarness(app, outbox=outbox.store).__aenter__()
        by_hand = App()
        by_hand.outbox(store := DbOutboxStore("sqlite:///archive.db"))
        with self.assertRaisesMessage(ConfigurationError, "the outbox is in the real database"):
            await MessageHarness(by_hand, outbox=store).__aenter__()

    def test_an_app_with_a_store_of_its_own_is_refused(self):
        by_hand = App()
        by_hand.outbox(DbOutboxStore("sqlite:///archive.db"))
        self.enterContext(patch.object(sys.modules["branch.messages"], "app", by_hand))
        with self.assertRaisesMessage(ConfigurationError, "which Django's test runner does not replace"):
            TaskHarness().__enter__()

    async def test_the_orm_cannot_write_beside_a_session(self):
        other = App(database=create_async_engine("sqlite+aiosqlite:///other.db"))
        other.declare(Topology().queue("fees", dead_letter=True))

        @other.consume("fees", int)
        @other.once()
        async def charge(cents: int, unit: UnitOfWork):
            await sync_to_async(transaction.atomic(Deposit(account="a", cents=cents).save))()

        await other.create_tables()
        async with MessageHarness(other) as harness:
            await harness.mq.send("fees", 5)
            await harness.run_until_idle()
            (dead,) = await harness.dead_letters("fees", int)
        assert "outside of the transaction of once()" in dead.envelope.error

    async def test_a_program_that_gives_its_session_is_refused_the_orm_too(self):
        engine = create_async_engine("sqlite+aiosqlite:///other.db")
        other = App(database=engine)
        other.declare(Topology().queue("fees", dead_letter=True))

        @other.consume("fees", int)
        @other.once(session=async_sessionmaker(engine))
        async def charge(cents: int, unit: UnitOfWork):
            await Deposit.objects.aget_or_create(account="a", cents=cents)

        await other.create_tables()
        async with MessageHarness(other) as harness:
            await harness.mq.send("fees", 5)
            await harness.run_until_idle()
            (dead,) = await harness.dead_letters("fees", int)
        assert "outside of the transaction of once()" in dead.envelope.error

    def test_bad_input_says_what_to_do(self):
        async def later(cents: int): ...
        def with_unit(cents: int, unit: UnitOfWork): ...

        self.assertRaisesMessage(HandlerTypeError, "Write a plain `def`", app.once(), later)
        self.assertRaisesMessage(HandlerTypeError, "Remove that parameter", app.once(), with_unit)
        self.assertRaisesMessage(ConfigurationError, "leave it out", app.once, session=async_sessionmaker())
        self.assertRaisesMessage(ConfigurationError, "call bind_sync()", outbox.bind, connection)
        self.assertRaisesMessage(ConfigurationError, "call task.enqueue(", contrib.enqueue, fail)
        self.assertRaisesMessage(ClosedError, "In a view, send with", lambda: app.mq)
        self.assertRaisesMessage(ConfigurationError, "OPTIONS of TASKS", app.jobs, timeout=5)
        with override_settings(ACEMQ_APP="bank.messages"), self.assertRaisesMessage(ConfigurationError, "names no App"):
            TaskHarness().__enter__()
        with override_settings(ACEMQ_APP="bank.mesages.app"):
            assert "acemq.E003" in [each.id for each in checks.run_checks()]
