"""Tests without a server: `pytest`."""

from httpx import ASGITransport, AsyncClient

from acemq.testing import MessageHarness

from messages import ORDERS, OrderPlaced
from web import web
from worker import app


def client() -> AsyncClient:
    return AsyncClient(transport=ASGITransport(web), base_url="http://shop")


async def test_a_placed_order_is_shipped() -> None:
    async with MessageHarness(app) as h, client() as shop:
        placed = await shop.post("/orders", json={"item": "lamp"})
        await h.run_until_idle()
        order = await shop.get(f"/orders/{placed.json()['id']}")
        assert order.json()["shipped_at"] is not None


async def test_a_second_delivery_changes_nothing() -> None:
    async with MessageHarness(app) as h, client() as shop:
        order = (await shop.post("/orders", json={"item": "rug"})).json()["id"]
        await h.run_until_idle()
        first = (await shop.get(f"/orders/{order}")).json()
        (handling,) = h.handled(OrderPlaced)
        await h.mq.send(ORDERS, OrderPlaced(order), message_id=handling.message.id)
        await h.run_until_idle()
        assert (await shop.get(f"/orders/{order}")).json() == first
