"""The whole service without a server. Messages and jobs are in memory, the tables in a temporary file."""

import asyncio

from httpx import ASGITransport, AsyncClient

from acemq.testing import MessageHarness
from examples.payments.app import MAX_CENTS, app, send_receipt
from examples.payments.database import create_tables
from examples.payments.web import web


async def test_payments_are_cleared_booked_and_receipted() -> None:
    await create_tables()
    client = AsyncClient(transport=ASGITransport(web), base_url="http://payments")
    async with MessageHarness(app) as h, client, asyncio.timeout(30):

        async def send(kind: str, cents: int) -> str:
            accepted = await client.post(f"/accounts/ada/{kind}", json={"cents": cents})
            return f"/bookings/{accepted.json()['id']}"

        async def balance_after(booking: str) -> int:
            while not (found := (await client.get(booking)).json()).get("has_receipt"):
                await asyncio.sleep(0.01)  # the database takes real time
            return int(found["balance"])

        too_much = await send("payments", MAX_CENTS + 1)
        assert await balance_after(await send("payments", 500)) == 500
        assert await balance_after(await send("corrections", -20)) == 480
        await h.run_until_idle()
        assert (await client.get(too_much)).json()["balance"] is None
        assert (await h.mq.depth("clearing.screen.dlq")).ready == 1
        assert len(h.enqueued(send_receipt)) == 2
