# [first]
from unittest.mock import patch

from shipping import Order, app

from acemq.testing import MessageHarness

ORDER = Order("o-1", "1 Main St")


async def test_an_order_is_booked_with_the_carrier() -> None:
    booked: dict[str, str] = {}

    async def book(order_id: str, address: str) -> None:
        booked[order_id] = address  # the carrier keeps one booking for each id

    with patch("carrier.book", book):
        async with MessageHarness(app) as h:
            await h.mq.send("orders", ORDER)
            await h.run_until_idle()
    assert booked == {"o-1": "1 Main St"}


# [retries]
async def test_the_fifth_failure_dead_letters_the_order() -> None:
    with patch("carrier.book", side_effect=TimeoutError):
        async with MessageHarness(app) as h:
            await h.mq.send("orders", ORDER)
            await h.advance(60)  # seconds on the harness's clock

            outcomes = [each.handled.outcome for each in h.handled(Order)]
            assert outcomes == ["retried"] * 4 + ["dead_lettered"]
            (failed,) = await h.dead_letters("orders", Order)
            assert failed.payload == ORDER
