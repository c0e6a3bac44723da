"""A shop whose handler of orders sends to an ordered queue, a pipeline and a plain queue, and enqueues a job."""

from contextlib import asynccontextmanager
from dataclasses import dataclass

from msgspec.structs import replace
from sqlalchemy import text
from sqlalchemy.ext.asyncio import async_sessionmaker

from acemq import App, DbOutboxStore, FatalError, RetryPolicy, Topology, UnitOfWork
from acemq.deck.deck import sources_of
from acemq.ops.explain import explain
from acemq.ops.explain.parts import all_parts
from tests.support.waiting import LIMIT, until_async


@dataclass
class Order:
    id: int
    cents: int
    account: str = "a-7"


class NoCourier(FatalError):
    pass


class Service:
    """An `App` with a database and an outbox, and its operator."""

    def __init__(self, url, engine, *, name="shop", keep=None, control="all", **options):
        self.app = App(url, name=name, database=engine, control=control, **options)
        store = () if keep is None else (DbOutboxStore(engine, keep=keep),)
        self.outbox, self.sessions = self.app.outbox(*store, interval=0.05), async_sessionmaker(engine)

    @asynccontextmanager
    async def running(self):
        await self.app.create_tables()
        async with self.app.lifespan():
            yield self

    async def send(self, to, payload, id=None, **options):
        async with self.sessions.begin() as session:
            return await self.outbox.bind(session).send(to, payload, **({"message_id": id} if id else {}), **options)

    async def execute(self, statement):
        async with self.sessions.begin() as session:
            result = await session.execute(text(statement))
            return result.all() if result.returns_rows else None

    async def until_published(self):
        async def is_published():
            return not await self.execute("SELECT id FROM acemq_outbox WHERE published_at IS NULL")

        await until_async(is_published)

    def sources(self):
        return replace(sources_of(self.app, None, None, None)(), answer_wait=LIMIT)

    async def explain(self, id, **options):
        return await explain(self.sources(), id, **{"within": LIMIT, **options})

    async def until(self, id, *lines):
        """Return the explanation as soon as its `outline` is these lines."""
        found = None

        async def has_lines():
            nonlocal found
            found = await self.explain(id)
            return outline(found.parts) == list(lines)

        try:
            await until_async(has_lines)
        except BaseException as error:
            error.add_note(f"The tree is: {found and outline(found.parts)}")
            raise
        return found


def outline(parts, indent=""):
    lines = []
    for part in parts:
        lines.append(f"{indent}{part.name}" + (f": {part.outcome.state}" if part.outcome else ""))
        lines += outline(part.parts, f"{indent}  ")
    return lines


def part_named(found, name):
    return next(each for each in all_parts(found.parts) if each.name == name)


def tree_of_order(ship):
    steps = ("    check: passed", "    price: handled", f"    ship: {ship}")
    return "orders: handled", "  ledger: handled", "  review", *steps, "  mails: published", "  invoice.send: succeeded"


class OrderShop(Service):
    def __init__(self, url, engine, cause="none for 10115", **options):
        super().__init__(url, engine, **options)
        self.has_courier, self.closed_accounts = False, set()
        app, jobs = self.app, self.app.jobs()
        app.declare(Topology().queue("orders", dead_letter=True).queue("mails", dead_letter=True))
        self.ledger = ledger = app.ordered("ledger", Order).partitions(2).keyed_by(lambda it: it.account).hold_keys()

        @ledger.consume(retry=RetryPolicy.none())
        @app.once()
        async def book(order: Order, unit: UnitOfWork) -> None:
            if order.account in self.closed_accounts:
                raise FatalError(f"account {order.account} is closed")

        async def check(order: Order) -> Order | None:
            return order if order.cents else None

        @app.once()
        async def price(order: Order, unit: UnitOfWork) -> Order | None:
            return Order(order.id, order.cents + 490, order.account) if order.cents > 0 else None

        @app.once()
        async def ship(order: Order, unit: UnitOfWork) -> None:
            if not self.has_courier:
                raise NoCourier(cause)

        self.review = review = (
            app.pipeline("review", Order).step("check", check).step("price", price).step("ship", ship)
        )

        @app.consume("mails", dict)
        async def mail(letter: dict) -> None: ...

        @jobs.task("invoice.send")
        async def send_invoice(order: int) -> None: ...

        @app.consume("orders", Order)
        @app.once()
        async def take(order: Order, unit: UnitOfWork) -> None:
            await unit.send(ledger, order)
            await unit.send(review, order)
            await unit.send("mails", {"to": "amy@example.org", "subject": f"Your order {order.id}"})
            await send_invoice.enqueue_in(unit.session, order.id)

    async def order(self, number=42, ship="dead letter", **fields):
        await self.send("orders", Order(number, 1999, **fields), f"order-{number}")
        return await self.until(f"order-{number}", *tree_of_order(ship))
