"""Records in the outbox."""

from sqlalchemy.ext.asyncio import async_sessionmaker

import acemq
from acemq import App, Envelope, OutboxRecord, Topology
from tests.stored.programs import CENTURY, broker_at, emptied
from tests.stored.programs.messages import encrypted
from tests.stored.programs.once import database_at

OWNERS = ("ada", "bob", "eve", "zoë")


async def leave_records(url):
    """Leave one published record, and two behind it with the same key."""
    async with database_at(url) as engine, acemq.connect(broker_at(url)) as mq:
        await mq.declare(Topology().queue("records").queue("entries"))
        store = acemq.DbOutboxStore(engine)
        await store.create()
        async with engine.begin() as connection:
            for number in range(3):
                envelope = Envelope.of("order.placed", id=f"r-{number}")
                await store.add(OutboxRecord.of("", "records", number, envelope=envelope, key="ada"), connection)
        batch = await store.claim(1)
        await store.published([record.id for record in batch.records], batch.token)


async def leave_a_hop(url):
    """Leave the record that takes the result of a step to the next step."""
    async with database_at(url) as engine:
        app = App(broker_at(url), database=engine, control="off")
        app.outbox(relay=False)

        @app.once(retention=CENTURY)
        async def double(number: int, unit: acemq.UnitOfWork) -> int:
            return 2 * number

        pipeline = app.pipeline("hops", int).step("a", double).elsewhere("b", int)
        async with app.lifespan():
            await pipeline.send(4, message_id="h-1")
            await emptied(app.mq, "hops.a")


def vaults_on(mq_or_app):
    return mq_or_app.ordered("vaults", str).partitions(4).keyed_by(str)


async def leave_a_place_on_kafka(url):
    """Leave encrypted records of a writer that does not know its broker."""
    async with database_at(url) as engine, acemq.connect(broker_at(url)) as mq:
        await vaults_on(mq).declare()
        app = App(codec=encrypted())
        vaults, outbox = vaults_on(app), app.outbox(acemq.DbOutboxStore(engine))
        async with async_sessionmaker(engine).begin() as session:
            for owner in OWNERS:
                await outbox.bind(session).send(vaults, owner)
