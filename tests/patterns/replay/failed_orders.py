"""Fills a dead-letter queue with orders that have failed for different reasons."""

from acemq import RetryPolicy, Topology
from tests.support.waiting import until


class CarrierError(Exception):
    pass


def address_of(order):
    return order["postcode"]


async def ship(message):
    """Of ten orders, six lack a field, three meet an outage, and one is refused."""
    number = message.payload
    if number % 10 < 6:
        address_of({})
    if number % 10 < 9:
        raise CarrierError("503 from the carrier: try again later")
    raise CarrierError(f"409 from the carrier: a label for order o-{number} exists already")


async def fail_orders(mq, count, handler=ship):
    await mq.declare(Topology().queue("orders", dead_letter=True))
    await mq.send_many("orders", range(count))
    async with mq.consume("orders", int, handler, retry=RetryPolicy.none()) as consumer:
        await until(lambda: consumer.counters.dead_lettered == count)
