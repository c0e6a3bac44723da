from datetime import timedelta

from django.test import TestCase

from acemq.contrib.django.testing import TaskHarness
from shop.models import Order
from shop.preorders import preorder


class PreorderTests(TestCase):
    def test_a_preorder_is_shipped_at_its_release(self):
        with TaskHarness() as tasks:
            preorder.enqueue("o-1", 2)
            tasks.advance(timedelta(days=1))
            assert not Order.objects.exists()
            tasks.advance(timedelta(days=2))
        assert Order.objects.get().shipped_at is not None
