"""An order for a saga, and the errors of its steps."""

from acemq import FatalError
from tests.support.payloads import Order
from tests.support.waiting import until_async

ORDER = Order("o-1")
AWAY, REFUSED = ConnectionError("away"), FatalError("refused")


async def waits_for_retry(handle):
    async def is_retrying():
        return (await handle.get()).view == "retrying"

    await until_async(is_retrying)
