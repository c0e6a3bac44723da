import carrier
from shipping import Order

from acemq import AceMQ, DecodeError


# [pull]
async def ship_backlog(mq: AceMQ) -> None:
    while message := await mq.pull("orders", Order, wait=1):
        try:
            order = message.payload  # decodes the body
        except DecodeError as error:
            await message.park(str(error))
        else:
            await carrier.book(order.id, order.address)
            await message.accept()
