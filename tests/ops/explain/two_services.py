"""A shop and its billing, each with a database of its own. Each handler records its order in its transaction."""

from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass
from datetime import timedelta

from msgspec.structs import replace
from sqlalchemy import text

from acemq import FatalError, Message, RetryPolicy, Topology, UnitOfWork
from acemq.ops.explain import explain
from tests.ops.explain.order_shop import Service
from tests.support.waiting import LIMIT, NEVER, until_async

FATES = "paid", "held", "declined", "retried", "waiting"
ALL_HANDLERS = {"orders", "payments", "ledger", "billing.shop"}
HANDLERS_OF = {
    "paid": ALL_HANDLERS,
    "held": ALL_HANDLERS - {"ledger"},
    "declined": {"orders"},
    "retried": ALL_HANDLERS,
    "waiting": {"orders"},
}


@dataclass
class Purchase:
    order: str
    fate: str


async def note(unit, purchase, queue):
    given = {"id": purchase.order, "queue": queue}
    await unit.session.execute(text("INSERT INTO handled VALUES (:id, :queue)"), given)


class TwoServices:
    """The shop keeps its records for a day, and billing for an hour."""

    def __init__(self, url, shop_engine, billing_engine):
        self.shop = Service(url, shop_engine)
        self.billing = Service(url, billing_engine, name="billing", keep=timedelta(hours=1))
        self.is_repaired = False
        self.failed = set()
        shop, billing = self.shop.app, self.billing.app
        shop.declare(Topology().queue("orders", dead_letter=True).queue("payments", dead_letter=True))
        billing.declare(Topology().queue("payments", dead_letter=True).exchange("billing", "topic"))
        ledger = billing.ordered("ledger", Purchase).partitions(1).keyed_by(lambda it: f"of {it.order}").hold_keys()

        @shop.consume("orders", Purchase)
        @shop.once()
        async def accept(purchase: Purchase, unit: UnitOfWork) -> None:
            await note(unit, purchase, "orders")
            await unit.send("payments", purchase)

        @billing.consume("payments", Purchase, retry=RetryPolicy.delays(0.01, NEVER))
        @billing.once()
        async def pay(message: Message[Purchase], unit: UnitOfWork) -> None:
            purchase = message.payload
            await note(unit, purchase, "payments")
            if purchase.fate == "declined" and not self.is_repaired:
                raise FatalError("the card is declined")
            if purchase.fate == "waiting" or (purchase.fate == "retried" and purchase.order not in self.failed):
                self.failed.add(purchase.order)
                raise ConnectionError("the bank is away")
            await unit.send(ledger, purchase)
            await unit.publish("billing", "payment.booked", purchase)

        @ledger.consume(retry=RetryPolicy.none())
        @billing.once()
        async def book(purchase: Purchase, unit: UnitOfWork) -> None:
            await note(unit, purchase, "ledger")
            if purchase.fate == "held" and not self.is_repaired:
                raise FatalError("the account is frozen")

        @shop.subscribe("billing", "payment.booked", Purchase, group="shop")
        @shop.once()
        async def confirm(purchase: Purchase, unit: UnitOfWork) -> None:
            await note(unit, purchase, "billing.shop")

    @asynccontextmanager
    async def running(self):
        async with AsyncExitStack() as shop, AsyncExitStack() as billing:
            for each, stack in ((self.shop, shop), (self.billing, billing)):
                await each.execute("CREATE TABLE handled (id varchar(40), queue varchar(40))")
                await stack.enter_async_context(each.running())
            self.stop_billing = billing.aclose
            yield self

    async def order(self, fates, **options):
        """Send an order for each id, and wait until each has come as far as its fate lets it."""
        for id, fate in fates.items():
            await self.shop.send("orders", Purchase(id, fate), id, **options)
        for id, fate in fates.items():
            await self.until_recorded(id, HANDLERS_OF[fate])
        for id, fate in fates.items():
            if fate in ("held", "declined"):
                await self.until(id, lambda found: found.heading.level == "stopped")
        for each in (self.shop, self.billing):
            await each.until_published()

    async def recorded(self, id):
        statement = f"SELECT queue FROM handled WHERE id = '{id}'"
        return {queue for each in (self.shop, self.billing) for (queue,) in await each.execute(statement)}

    async def until_recorded(self, id, queues):
        async def has_all():
            return await self.recorded(id) == queues

        await until_async(has_all)

    async def until(self, id, is_reached):
        async def check():
            return is_reached(await self.explain(id))

        await until_async(check)

    def sources(self):
        """Both have the shop's connection, so that billing can be read while it is stopped."""
        shop = replace(self.shop.sources(), service="shop")
        return [shop, replace(self.billing.sources(), service="billing", broker=shop.broker)]

    async def explain(self, id):
        shop, billing = self.sources()
        return await explain(replace(shop, other_services=(billing,)), id, within=LIMIT)
