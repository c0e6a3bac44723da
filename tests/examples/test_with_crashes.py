"""The services of `flights` and `shop` keep their sums with `crashes=True`. `payments` has such tests of its own."""

import importlib
import sys
from datetime import UTC, datetime

import pytest
from sqlalchemy import select

from acemq.testing import MessageHarness
from examples.shop import work
from examples.shop.tables import Invoice, Shop


@pytest.fixture
def airline(tmp_path, monkeypatch):
    monkeypatch.setenv("FLIGHTS_DATABASE_URL", f"sqlite:///{tmp_path}/flights.db?timeout=30")
    monkeypatch.delitem(sys.modules, "examples.flights.service", raising=False)
    service = importlib.import_module("examples.flights.service")
    yield service
    service.engine.dispose()
    del sys.modules[service.__name__]


async def test_each_flight_arrives_once_and_is_booked_in_order(airline):
    await airline.create_tables()
    names = ["UA 1", "UA 2", "UA 3"]
    async with MessageHarness(airline.app, crashes=True) as h:
        with airline.sessions.begin() as session:
            session.add(airline.Airport(code="IAH", name="Houston"))
            noon = datetime(2013, 1, 1, 12, tzinfo=UTC)
            airline.add_flights([airline.Flight(name, "N14228", "IAH", noon, 2) for name in names], session)
        await h.run_until_idle()
    with airline.sessions() as session:
        assert sorted(session.scalars(select(airline.Arrival.flight))) == names
        assert list(session.scalars(select(airline.Booking.flight).order_by(airline.Booking.id))) == names


async def test_each_order_has_one_invoice_and_one_announcement(tmp_path):
    shop, ids = Shop(f"sqlite+aiosqlite:///{tmp_path}/shop.db?timeout=30"), ["o-1", "o-2", "o-3"]
    shop.app.declare(work.topology())
    shop.app.relay(shop.outbox)
    shop.app.consume(work.ORDERS, work.OrderPlaced, concurrency=2)(shop.app.once()(work.billing(odds=0)))
    try:
        await shop.create()
        async with MessageHarness(shop.app, crashes=True) as h:
            await h.mq.send_many(work.ORDERS, [work.OrderPlaced(id, "ada", 500) for id in ids])
            await h.run_until_idle()
            assert sorted(each.payload.order for each in h.published(work.InvoiceMade)) == ids
        async with shop.session() as session:
            assert sorted(await session.scalars(select(Invoice.order_id))) == ids
    finally:
        await shop.engine.dispose()
