"""Explains orders of ten parts, with `task.sent` published outbox records and their claims between them."""

import asyncio
import time
from statistics import median

import sqlalchemy as sa
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine

from acemq import App, Topology, UnitOfWork
from acemq.deck.deck import sources_of
from acemq.ops.explain import Explanation, explain
from acemq.ops.explain.parts import all_parts
from benches.order import Order, new_order
from benches.running import Figures, RunFailed, Task, serve

PARTS = 10
_CALLS = 5
_LATER_RECORDS = 10_000
"""Records that are written after the recent order."""
_COPY = (
    """INSERT INTO acemq_outbox
        (id, order_key, exchange_name, routing_key, body, content_type, headers, created_at, published_at)
    SELECT new_id, 'customer-' || number % 50000, exchange_name, routing_key, body, content_type,
        replace(replace(headers, id, new_id), 'oldest', 'order-' || number / 5), created_at, published_at
    FROM (SELECT number, CAST(gen_random_uuid() AS text) AS new_id
        FROM generate_series(CAST(:first AS integer), CAST(:last AS integer)) AS number) numbers,
        (SELECT * FROM acemq_outbox WHERE routing_key LIKE 'ledger.%' ORDER BY seq LIMIT 1) seed""",
    """INSERT INTO acemq_idempotency
    SELECT 'ledger:' || gen_random_uuid(), state, token, fingerprint, recorded_at, expires_at
    FROM generate_series(CAST(:first AS integer), CAST(:last AS integer)),
        (SELECT * FROM acemq_idempotency WHERE message_id = 'orders:oldest') seed""",
)


async def explain_orders(task: Task) -> Figures:
    engine = create_async_engine(sa.make_url(task.url).set(drivername="postgresql+asyncpg", query={}))
    app = App("memory://explain", database=engine)
    outbox = app.outbox()
    app.declare(Topology().queue("orders").queue("mails"))

    @app.once()
    async def store(order: Order, unit: UnitOfWork) -> None: ...

    @app.once()
    async def pass_on(order: Order, unit: UnitOfWork) -> Order:
        return order

    @app.jobs().task("invoice")
    async def invoice() -> None: ...

    ledger = app.ordered("ledger", Order)
    ledger.consume()(store)
    app.consume("mails", Order)(store)
    review = app.pipeline("review", Order).step("check", pass_on).step("price", pass_on).step("ship", store)

    @app.consume("orders", Order)
    @app.once()
    async def take(order: Order, unit: UnitOfWork) -> None:
        await unit.send_many(ledger, [order] * 3, key="amy")
        await unit.send_many("mails", [order] * 2)
        await unit.send(review, order)
        await invoice.enqueue_in(unit.session)

    async def explained(id: str) -> Explanation:
        return await explain(sources_of(app, None, None, None)(), id)

    async def place(id: str) -> None:
        async with async_sessionmaker(engine).begin() as session:
            await outbox.bind(session).send("orders", new_order(1), message_id=id)
        async with asyncio.timeout(60):
            while _done_parts(await explained(id)) < PARTS:
                await asyncio.sleep(0.2)

    async def copy(first: int, last: int) -> None:
        async with engine.begin() as connection:
            for statement in _COPY:
                await connection.execute(sa.text(statement), {"first": first, "last": last})

    async def timed(id: str) -> tuple[float, Explanation]:
        began = time.perf_counter()
        found = await explained(id)
        return (time.perf_counter() - began) * 1000, found

    await app.create_tables()
    async with app.lifespan():
        await place("oldest")
    await copy(1, task.sent - _LATER_RECORDS)
    async with app.lifespan():
        await place("recent")
        await copy(task.sent - _LATER_RECORDS + 1, task.sent)
        recent = [await timed("recent") for _ in range(_CALLS)]
        oldest_ms, oldest = await timed("oldest")
        key_ms, _ = await timed("customer-7")
    for _, found in recent:
        if found.unsearched or _done_parts(found) != PARTS:
            raise RunFailed(f"the recent order has {found.tally}; {' '.join(found.unsearched)}")
    recent_ms = median(ms for ms, _ in recent)
    return {"recent_ms": recent_ms, "oldest_ms": oldest_ms, "oldest_parts": _done_parts(oldest), "key_ms": key_ms}


def _done_parts(found: Explanation) -> int:
    return sum(each.outcome is not None and each.outcome.level == "done" for each in all_parts(found.parts))


if __name__ == "__main__":
    serve({"explain": explain_orders})
