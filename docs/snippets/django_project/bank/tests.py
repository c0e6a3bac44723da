from unittest.mock import patch

from django.test import TestCase

from acemq.contrib.django.testing import TaskHarness
from bank.models import Booking


class BankTests(TestCase):
    def setUp(self):
        self.harness = self.enterContext(TaskHarness())

    def test_a_deposit_is_booked_and_confirmed(self):
        self.client.post("/deposits/ada/100")
        self.harness.run()
        assert Booking.objects.get().confirmed

    def test_a_statement_that_cannot_be_mailed_is_kept(self):
        self.client.post("/statements/ada")
        with patch("bank.statements.send_mail", side_effect=ConnectionError):
            self.harness.run_until_idle()
        assert self.harness.dead_letters("statement.mail", str)
