"""The whole service without a server. Messages and jobs are in memory, the tables in a temporary file."""

from httpx import ASGITransport, AsyncClient

from acemq.testing import MessageHarness
from examples.payments.app import Booking, Payment, sessions, web
from examples.payments.transfers import Transfer, transfer


async def pay(id: str, cents: int) -> None:
    async with AsyncClient(transport=ASGITransport(web), base_url="http://payments") as client:
        response = await client.post("/payments", json={"id": id, "account": "ada", "cents": cents})
    assert response.status_code == 202


async def booking(id: str) -> tuple[int | None, str | None, str | None]:
    async with sessions() as session:
        found = await session.get_one(Booking, id)
    return found.balance, found.risk, found.notice


async def test_the_payments_of_an_account_are_booked_in_order(h: MessageHarness) -> None:
    await pay("salary", 2_000_000)
    await pay("rent", -900_000)
    await h.run_until_idle()
    assert [each.payload.id for each in h.published(Payment, queue="ledger")] == ["salary", "rent"]
    assert [each.message.payload.id for each in h.handled(Payment, queue="ledger")] == ["salary", "rent"]
    assert await booking("salary") == (2_000_000, "high", "booked")
    assert await booking("rent") == (1_100_000, "low", "booked")


async def test_a_refused_payment_is_overdue_after_an_hour_and_booked_by_a_replay(h: MessageHarness) -> None:
    await pay("rent", -900)
    await h.advance(3_500)
    assert await booking("rent") == (None, "low", None)
    assert [each.payload.id for each in await h.dead_letters("ledger", Payment)] == ["rent"]
    await h.advance(200)
    assert await booking("rent") == (None, "low", "overdue")

    await pay("salary", 1_000)
    await h.run_until_idle()
    await h.mq.replay("ledger.dlq").run()
    await h.run_until_idle()
    assert await booking("rent") == (100, "low", "booked")


async def test_a_transfer_credits_only_what_it_has_debited(h: MessageHarness) -> None:
    await pay("salary", 1_000)
    await h.run_until_idle()
    for _ in range(2):
        await transfer.enqueue(Transfer(source="ada", target="bob", cents=700))
    await h.advance(20)
    assert [each.payload.cents for each in h.published(Payment, queue="ledger")] == [1_000, -700, -700, 700]
