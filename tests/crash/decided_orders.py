"""Two services with a database each. `payments` is the recipe of the guide, and `orders` follows its outcomes."""

import asyncio
import importlib
import os
import signal
import sys

import msgspec
from sqlalchemy import event, text
from sqlalchemy.orm import Session

from acemq import App, DbOutboxStore, Topology, UnitOfWork
from tests.jobs.databases import async_engine
from tests.support.snippets import SNIPPETS

MOMENTS = {
    "orders": ("before placed", "after placed", "before ended", "after ended"),
    "payments": ("before notice", "before paid", "after paid", "before declined", "after declined", "before mark"),
}
"""Before and after the commits of each service."""


class Plan(msgspec.Struct):
    service: str
    url: str
    database: str
    record: str
    has_credit: bool
    """Whether the credit of each order is granted. Otherwise its id says the answer."""
    dies: str | None = None


def payments(plan, reach):
    os.environ["ACEMQ_URL"] = plan.url
    os.environ["DATABASE_URL"] = async_engine(plan.database).url.render_as_string(hide_password=False)
    sys.path.insert(0, str(SNIPPETS / "patterns"))
    recipe = importlib.import_module("failed_payments")

    async def check(order):
        return "granted" if plan.has_credit else order.partition("-")[0]

    recipe.credit.check = check
    event.listen(recipe.Outcome, "before_insert", lambda _, __, row: _note(Session.object_session(row), row.state))
    add_on, published = DbOutboxStore.add_on, DbOutboxStore.published

    def adding(*arguments):
        add_on(*arguments)
        reach("before notice")

    async def marking(*arguments):
        reach("before mark")
        return await published(*arguments)

    DbOutboxStore.add_on, DbOutboxStore.published = adding, marking
    return recipe.app, recipe.engine, recipe.Base.metadata


def orders(plan):
    engine = async_engine(plan.database)
    app = App(plan.url, name="orders", database=engine)
    app.declare(Topology().queue("place").queue("orders").queue("outcomes"))
    app.outbox()

    @app.consume("place", str)
    @app.once()
    async def place(order: str, unit: UnitOfWork):
        _note(unit.session, "placed")
        await unit.send("orders", {"id": order, "cents": 500})

    @app.consume("outcomes", tuple[str, str])
    @app.once()
    async def end(outcome: tuple[str, str], unit: UnitOfWork):
        """It checks nothing, so a second outcome of an order would show as a second row."""
        _note(unit.session, "ended")
        order, state = outcome
        fact = f"{order} {'paid' if state == 'paid' else 'cancelled'}"
        await unit.session.execute(text("INSERT INTO facts VALUES (:fact)"), {"fact": fact})

    return app, engine, None


def _note(session, what):
    session.info["did"] = what


async def main(plan):
    def reach(moment):
        if moment == plan.dies:
            os.kill(os.getpid(), signal.SIGKILL)

    def before_commit(session):
        session.flush()
        reach(f"before {session.info.get('did')}")

    event.listen(Session, "before_commit", before_commit)
    event.listen(Session, "after_commit", lambda session: reach(f"after {session.info.get('did')}"))
    # The records of a killed relay would otherwise wait for 30 s.
    DbOutboxStore.__init__.__kwdefaults__["lease"] = 2
    app, engine, tables = payments(plan, reach) if plan.service == "payments" else orders(plan)
    await app.create_tables()
    if tables is not None:
        async with engine.begin() as connection:
            await connection.run_sync(tables.create_all)
    async with app.lifespan():
        await asyncio.to_thread(sys.stdin.read)
    await engine.dispose()


if __name__ == "__main__":
    asyncio.run(main(msgspec.json.decode(sys.argv[1], type=Plan)))
