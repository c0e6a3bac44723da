import httpx
from fastapi import FastAPI
from shipping import Order, app

from acemq.testing import MessageHarness

web = FastAPI(lifespan=app.lifespan)


@web.post("/orders")
async def place(order: Order) -> None:
    await app.mq.send("orders", order)


# [route]
async def test_a_request_sends_the_order() -> None:
    transport = httpx.ASGITransport(web)
    client = httpx.AsyncClient(transport=transport, base_url="http://shop")
    async with MessageHarness(app) as h, app.lifespan(web), client:
        await client.post("/orders", json={"id": "o-1", "address": "1 Main St"})
        (sent,) = h.published(Order, queue="orders")
        assert sent.payload.id == "o-1"
