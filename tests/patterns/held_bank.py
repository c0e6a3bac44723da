"""A ledger with `hold_keys`. A payload such as `a1` has its letter as the key."""

from sqlalchemy import Column, Integer, MetaData, String, Table, func, select, table

from acemq import Ack, App, UnitOfWork

BOOKED = Table("booked", MetaData(), Column("id", Integer, primary_key=True), Column("entry", String(50)))


class HeldBank:
    def __init__(self, engine, url="memory://", *, name="ledger", at_most=100, partitions=1, consume=(), **options):
        self.engine, self.answers, self.runs = engine, {}, []
        self.app = App(url, database=engine, **options)
        self.ledger = self.app.ordered(name, str).partitions(partitions).keyed_by(lambda entry: entry[0])
        if at_most is not None:
            self.ledger.hold_keys(at_most=at_most)

        @self.ledger.consume(**dict(consume))
        @self.app.once()
        async def book(entry: str, unit: UnitOfWork) -> Ack | None:
            self.runs.append(entry)
            await unit.session.execute(BOOKED.insert(), {"entry": entry})
            if isinstance(answer := self.answers.get(entry), Exception):
                raise answer
            return await answer() if callable(answer) else answer

    async def create(self, **answers):
        self.answers = answers
        await self.app.create_tables()
        async with self.engine.begin() as connection:
            await connection.run_sync(BOOKED.metadata.create_all)
        return self

    async def send(self, entries, **options):
        for entry in entries.split():
            await self.ledger.send(entry, message_id=f"m-{entry}", **options)

    async def booked(self):
        async with self.engine.connect() as connection:
            return " ".join(await connection.scalars(select(BOOKED.c.entry).order_by(BOOKED.c.id)))

    async def rows(self):
        async with self.engine.connect() as connection:
            return await connection.scalar(select(func.count()).select_from(table("acemq_held")))

    async def held(self):
        return [(each.key, each.message_id, each.messages) for each in (await self.ledger.declared()).held_keys]

    async def has_booked(self, entries):
        return await self.booked() == entries
