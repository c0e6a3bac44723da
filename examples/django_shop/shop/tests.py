from datetime import timedelta
from unittest.mock import patch

from django.test import TestCase

from acemq.contrib.django.testing import TaskHarness
from shop.models import Order
from shop.tasks import notify


class OrderTests(TestCase):
    def setUp(self):
        self.tasks = self.enterContext(TaskHarness())
        self.send = self.enterContext(patch("shop.mailer.send"))

    def test_an_order_is_shipped(self):
        self.client.post("/orders/o-1")
        self.tasks.run()
        assert Order.objects.get().shipped_at is not None
        self.send.assert_called_once()

    def test_a_mail_is_sent_again(self):
        self.send.side_effect = [ConnectionError, None]
        result = notify.enqueue("o-1")
        self.tasks.advance(timedelta(minutes=2))
        result.refresh()
        assert (result.status, result.attempts) == ("SUCCESSFUL", 2)

    def test_old_orders_are_forgotten(self):
        self.client.post("/orders/o-1")
        self.tasks.advance(timedelta(days=32))
        assert not Order.objects.exists()
