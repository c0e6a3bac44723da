"""The two processes that are killed: `relay` publishes committed orders, and `billing` makes an invoice for each."""

import os
import random
from datetime import timedelta
from typing import Any

import msgspec

from acemq import AceMQ, Message, Topology, UnitOfWork
from acemq.connection import runtime_of
from examples.shop.tables import Invoice, Shop

ORDERS = "shop.orders"
INVOICES = "shop.invoices"
KILL = 9
"""The number of SIGKILL. Windows lacks that signal, but `os.kill` ends the process at once, with this exit code."""


class OrderPlaced(msgspec.Struct):
    id: str
    customer: str
    cents: int


class InvoiceMade(msgspec.Struct):
    order: str
    cents: int


def topology() -> Topology:
    return Topology().queue(ORDERS, type="classic").queue(INVOICES, type="classic")


def perhaps_die(odds: float) -> None:
    """Kill this process at random, without any cleanup, as a power failure does."""
    if random.random() < odds:
        os.kill(os.getpid(), KILL)


async def work(role: str, broker: str, database: str, odds: float) -> None:
    shop = Shop(database, broker)
    app = shop.app
    if role == "relay":
        app.relay(shop.outbox, interval=timedelta(milliseconds=100), batch=20)

        @app.on_start
        async def prepare_deaths(mq: AceMQ) -> None:
            _die_between_steps(mq, shop, odds)
    else:
        app.consume(ORDERS, OrderPlaced, concurrency=2)(app.once()(billing(odds)))
    await app.run()


def billing(odds: float) -> Any:
    async def bill(message: Message[OrderPlaced], unit: UnitOfWork) -> None:
        order = message.payload
        unit.session.add(Invoice(order_id=order.id, cents=order.cents))
        perhaps_die(odds)
        await unit.send(
            INVOICES, InvoiceMade(order.id, order.cents), message_id=f"invoice-{order.id}", key=order.customer
        )
        await unit.session.flush()
        perhaps_die(odds)

    return bill


def _die_between_steps(mq: AceMQ, shop: Shop, odds: float) -> None:
    """Let the relay die now and then after it has fetched, published or marked records."""
    transport = runtime_of(mq).transport
    steps: list[tuple[Any, str]] = [(shop.outbox, "claim"), (transport, "publish"), (shop.outbox, "published")]
    for owner, name in steps:
        setattr(owner, name, _then_perhaps_die(getattr(owner, name), odds))


def _then_perhaps_die(step: Any, odds: float) -> Any:
    async def done(*given: Any, **options: Any) -> Any:
        answer = await step(*given, **options)
        if getattr(answer, "records", True):  # an idle relay may live
            perhaps_die(odds)
        return answer

    return done
