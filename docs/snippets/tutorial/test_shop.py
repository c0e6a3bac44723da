# [first]
from datetime import timedelta

from httpx import ASGITransport, AsyncClient

from shop import Entry, Order, ask_for_review
from web import web


async def post(path, body=None):
    transport = ASGITransport(web)
    async with AsyncClient(transport=transport, base_url="http://shop") as http:
        (await http.post(path, json=body)).raise_for_status()


async def test_an_order_is_shipped(harness):
    await post("/orders", {"id": "o-1", "customer": "ada", "cents": 4200})
    await harness.run_until_idle()

    (shipment,) = harness.handled(Order, queue="shipments")
    assert shipment.handled.outcome == "acked"


# [failure]
async def test_a_payment_needs_enough_credit(harness):
    await post("/entries", {"customer": "ada", "cents": 1000})
    await post("/entries", {"customer": "ada", "cents": -3000})
    await harness.run_until_idle()

    (refused,) = await harness.dead_letters("ledger", Entry)
    assert refused.payload == Entry("ada", -3000)


# [time]
async def test_the_review_is_requested_after_a_week(harness):
    await post("/orders/o-1/delivered")

    await harness.advance(timedelta(days=6))
    assert harness.enqueued(ask_for_review)[0].state != "succeeded"

    await harness.advance(timedelta(days=2))
    assert harness.enqueued(ask_for_review)[0].state == "succeeded"
