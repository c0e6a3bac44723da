import asyncio

from publishing import Order, app

from acemq import BatchPublishError, PublishFailedError, PublishRefusedError


# [resend]
async def request_shipping(order: Order) -> None:
    message_id = f"ship-{order.id}"  # the same for both tries
    try:
        await app.mq.send("orders", order, message_id=message_id)
    except PublishRefusedError, PublishFailedError:
        await asyncio.sleep(1)
        await app.mq.send("orders", order, message_id=message_id)


# [many]
async def import_orders(orders: list[Order]) -> list[Order]:
    """Return the orders that the broker has not confirmed."""
    try:
        await app.mq.send_many("orders", orders)
    except BatchPublishError as error:
        results = zip(orders, error.results, strict=True)
        return [order for order, r in results if isinstance(r, Exception)]
    return []
