"""Tests without a server: `pytest`."""

from httpx import ASGITransport, AsyncClient

from acemq.testing import MessageHarness, message

from messages import OrderPlaced
from web import web
from worker import app, ship


def client() -> AsyncClient:
    return AsyncClient(transport=ASGITransport(web), base_url="http://shop")


async def test_a_placed_order_is_shipped() -> None:
    async with MessageHarness(app) as h, client() as shop:
        placed = await shop.post("/orders", json={"item": "lamp"})
        await h.run_until_idle()
        order = await shop.get(f"/orders/{placed.json()['id']}")
        assert order.json()["shipped_at"] is not None


async def test_a_second_delivery_changes_nothing() -> None:
    async with client() as shop:
        order = (await shop.post("/orders", json={"item": "rug"})).json()["id"]
        await ship(message(OrderPlaced(order)))
        first = (await shop.get(f"/orders/{order}")).json()
        await ship(message(OrderPlaced(order)))
        assert (await shop.get(f"/orders/{order}")).json() == first
