"""Outboxes in a harness: events for other services, and the cost of idle time."""

from dataclasses import dataclass
from datetime import timedelta

import pytest

from acemq import App, MemoryOutboxStore, Routes, Topology, UnroutableError
from acemq.testing import MessageHarness

pytestmark = pytest.mark.filterwarnings("ignore:MemoryOutboxStore")

DAY = timedelta(days=1)


@dataclass
class InvoicePaid:
    invoice: int


@pytest.fixture
def store():
    return MemoryOutboxStore()


@pytest.fixture
def app(store):
    app = App(name="billing")
    app.relay(store)
    return app


async def test_the_harness_stands_in_for_the_subscribers_of_an_outbox_only(app, store):
    bus = app.bus(Routes().event(InvoicePaid), group="billing")
    async with MessageHarness(app) as h:
        await h.mq.outbox(store).bind(None).send(bus, InvoicePaid(7))
        await h.run_until_idle()
        assert [each.payload for each in h.published(InvoicePaid)] == [InvoicePaid(7)]
        with pytest.raises(UnroutableError):
            await bus.publish(InvoicePaid(8))


async def test_a_record_for_a_missing_queue_is_tried_again_without_a_further_commit(app, store):
    async with MessageHarness(app) as h:
        await h.advance(DAY)
        await h.mq.outbox(store).bind(None).send("invoices", InvoicePaid(7))
        await h.advance(1)
        assert h.published(InvoicePaid) == []
        await h.mq.declare(Topology().queue("invoices"))
        await h.advance(60)
        assert len(h.published(InvoicePaid)) == 1


async def test_an_idle_day_costs_about_one_fetch(app, store):
    fetches, claim = [], store.claim
    store.claim = lambda most: fetches.append(most) or claim(most)
    async with MessageHarness(app) as h:
        await h.advance(DAY)
        fetches.clear()
        for _ in range(5):
            await h.advance(DAY)
    assert 5 <= len(fetches) < 10
