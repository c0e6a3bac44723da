import os
from dataclasses import dataclass

from acemq import App, Routes, Topology

KAFKA = os.environ["KAFKA_URL"]


@dataclass
class BookCourier:
    order: str


@dataclass
class OrderPlaced:
    order: str


# [buses]
shop = App(f"{KAFKA}?prefix=shop.", name="shop")
shop.declare(
    Topology()
    .exchange("events", "topic", outside_readers=True)
    .queue("shipping.book-courier", external=True)
)
shop_bus = shop.bus(
    Routes()
    .command(BookCourier, queue="shipping.book-courier")
    .event(OrderPlaced)
)

shipping = App(f"{KAFKA}?prefix=shipping.", name="shipping")
shipping.declare(Topology().exchange("shop.events", "topic", external=True))
shipping_bus = shipping.bus(
    Routes().command(BookCourier).event(OrderPlaced, exchange="shop.events"),
    group="shipping",
)
