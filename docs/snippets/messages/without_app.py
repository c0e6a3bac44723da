from shipping import Order

import acemq


# [connect]
async def request_shipping(url: str, orders: list[Order]) -> None:
    async with acemq.connect(url, name="import") as mq:
        await mq.send_many("orders", orders)
