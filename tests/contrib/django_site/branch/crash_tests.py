"""`TaskHarness(crashes=True)` with the handlers of `messages.py`."""

from bank.models import Booking, Deposit
from django.db import connection, transaction
from django.test import TestCase

from acemq.contrib import django as contrib
from acemq.contrib.django.testing import TaskHarness
from branch.messages import commits, outbox, shares


class Crashes(TestCase):
    databases = "__all__"

    def test_only_a_handler_without_once_writes_twice(self):
        commits.clear()
        with TaskHarness(crashes=True) as harness:
            contrib.connection().send("fees", 5)
            harness.run()
            assert len(harness.published(int, queue="receipts")) == 1
        assert (Booking.objects.count(), commits, Deposit.objects.count()) == (1, [5], 2)

    def test_the_steps_of_a_pipeline_write_once(self):
        with TaskHarness(crashes=True) as harness:
            with transaction.atomic():
                outbox.bind_sync(connection).send(shares, 8)
            harness.run()
        assert sorted(Booking.objects.values_list("cents", flat=True)) == [4, 8]
