from unittest.mock import patch

from django.test import TestCase

from acemq.contrib.django.testing import TaskHarness
from shop.invoices import render, render_all, withdraw
from shop.models import Order


class InvoiceTests(TestCase):
    def setUp(self):
        self.tasks = self.enterContext(TaskHarness())
        Order.objects.bulk_create([Order("o-1"), Order("o-2")])

    def test_the_pages_of_all_invoices_are_counted(self):
        pages = render_all(["o-1", "o-2"])
        self.tasks.run()
        pages.refresh()
        assert pages.return_value == 4

    def test_an_order_is_marked_when_its_task_dies(self):
        render.enqueue("o-1")
        with patch("shop.invoices.current_job", side_effect=OSError):
            self.tasks.run()
        assert Order.objects.get(number="o-1").invoice == "failed"

    def test_a_withdrawn_order_gets_no_invoice(self):
        withdraw("o-1", render.enqueue("o-1").id)
        assert [job.reason for job in self.tasks.dead()] == ["cancelled"]
