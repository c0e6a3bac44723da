"""The statements and commits of one message, from the outbox to a handler with `once`, do not grow unnoticed."""

from statistics import mode

import pytest
from sqlalchemy import event
from sqlalchemy.ext.asyncio import AsyncSession

import acemq
from tests.jobs.databases import async_engine
from tests.support.waiting import NEVER, until

BY_THE_APPLICATION = ["begin", "acemq_outbox", "commit", "begin", "acemq_idempotency", "commit"]
BY_THE_RELAY = ["acemq_outbox", "acemq_outbox"]
"""One statement leases the record. The next one marks it, and looks for more. Each commits by itself."""


@pytest.fixture
async def engine(postgres_url):
    yield (engine := async_engine(postgres_url))
    await engine.dispose()


async def test_a_lone_message_takes_four_statements_and_four_commits(engine):
    in_transactions, alone, laps = [], [], []

    def note(connection, text, *, is_statement=False):
        if not connection.connection.dbapi_connection.autocommit:
            in_transactions.append(text)
        elif is_statement:
            alone.append(text)

    def note_statement(connection, cursor, statement, *_):
        table = next((each for each in ("acemq_outbox", "acemq_idempotency") if each in statement), statement)
        note(connection, table, is_statement=True)

    event.listen(engine.sync_engine, "before_cursor_execute", note_statement)
    for name in ("begin", "commit", "rollback"):
        event.listen(engine.sync_engine, name, lambda connection, name=name: note(connection, name))

    # A notification would wake the relay a second time, before or after its last fetch.
    await (store := acemq.DbOutboxStore(engine, notify=False)).create()
    app = acemq.App("memory://", database=engine)
    ledger = app.ordered("ledger", int).partitions(1).keyed_by(str)
    listeners = set()

    @ledger.consume()
    @app.once()
    async def book(amount: int, unit):
        listeners.update((await unit.session.connection()).sync_connection.dispatch.before_cursor_execute)

    await app.create_tables()
    async with app.lifespan(None), app.mq.outbox(store).relay(interval=NEVER) as relay:
        for amount in range(7):
            in_transactions.clear()
            alone.clear()
            async with AsyncSession(engine) as session, session.begin():
                await app.mq.outbox(store).bind(session).send(ledger, amount)
            await until(lambda: in_transactions.count("commit") >= 2 and not relay.is_busy)
            laps.append((tuple(in_transactions), tuple(alone)))

    # Some laps also have the checks of a start, or a purge.
    assert [list(each) for each in mode(laps)] == [BY_THE_APPLICATION, BY_THE_RELAY]
    assert len(listeners) == 1, "a listener for each message costs hundreds of calls"
