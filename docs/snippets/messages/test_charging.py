from collections.abc import AsyncIterator
from unittest.mock import patch

import pytest
from charging import app

from acemq.testing import MessageHarness


# [crashes]
@pytest.fixture(params=[False, True], ids=["plain", "crashes"])
async def h(request: pytest.FixtureRequest) -> AsyncIterator[MessageHarness]:
    async with MessageHarness(app, crashes=request.param) as h:
        yield h


async def test_an_order_is_charged_once(h: MessageHarness) -> None:
    charges: dict[object, int] = {}

    async def charge(cents: int, key: str | None = None) -> None:
        charges.setdefault(key or object(), cents)  # like the provider

    with patch("provider.charge", charge):
        await h.mq.send("charges", 500, message_id="o-1")
        await h.run_until_idle()
    assert list(charges.values()) == [500]
