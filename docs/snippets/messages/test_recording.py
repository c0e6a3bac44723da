from unittest.mock import Mock

from recording import app, get_session
from shipping import Order

from acemq.testing import MessageHarness, override_dependencies


# [override]
async def test_an_order_is_recorded() -> None:
    session = Mock()
    with override_dependencies({get_session: lambda: session}):
        async with MessageHarness(app) as h:
            await h.mq.send("orders", Order("o-1", "1 Main St"))
            await h.run_until_idle()
    session.add.assert_called_once()
