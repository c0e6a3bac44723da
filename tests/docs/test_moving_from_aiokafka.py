"""The service of that page on SQLite. `tests/transports/kafka/test_from_aiokafka.py` runs it on Kafka."""

from sqlalchemy import select

from tests.support.waiting import until_async


async def test_the_service_runs_unchanged_on_sqlite(snippet, monkeypatch, tmp_path):
    monkeypatch.setenv("DATABASE_URL", f"sqlite+aiosqlite:///{tmp_path}/bank.db?timeout=30")
    monkeypatch.setenv("ACEMQ_URL", f"sqlite:///{tmp_path}/broker.db")
    db, service = snippet("from_aiokafka/bank_db.py"), snippet("from_aiokafka/settlement.py")

    async def booked():
        async with db.sessions() as session:
            return list(await session.scalars(select(db.Booking.cents).order_by(db.Booking.number)))

    async def has_all():
        return len(await booked()) == 3

    async with db.engine.begin() as connection:
        await connection.run_sync(db.Base.metadata.create_all)
    await service.app.create_tables()
    async with service.app.lifespan():
        async with db.sessions.begin() as session:
            for cents in (1, 2, 3):
                await service.request(db.Transfer("SE-1", cents), session)
        await until_async(has_all)
        assert await booked() == [1, 2, 3]
    await db.engine.dispose()
