"""The code on the pages of the transports."""

import pytest
from sqlalchemy import select
from sqlalchemy.exc import IntegrityError
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

import acemq
from acemq import Topology
from acemq.testing import MessageHarness
from acemq.transports.memory import Profile


@pytest.mark.parametrize("profile", [Profile.FULL, Profile.RABBITMQ])
async def test_dead_letters_reach_a_queue_that_the_service_has_declared(snippet, profile):
    app = snippet("transports/replicated.py").app

    @app.consume("orders", str)
    async def reject(message: acemq.Message[str]) -> acemq.Ack:
        return acemq.Ack.reject("no stock")

    async with MessageHarness(app, profile=profile) as h:
        await app.mq.send("orders", "o-1")
        await h.run_until_idle()
        assert [dead.payload for dead in await h.dead_letters("orders", str)] == ["o-1"]


async def test_a_verifying_service_starts_only_when_its_queue_exists(snippet, monkeypatch):
    monkeypatch.setenv("ACEMQ_URL", "memory://terraform")
    app = snippet("transports/verified.py").app
    async with acemq.connect("memory://terraform") as terraform:
        with pytest.raises(acemq.AcemqError, match="orders"):
            async with app.lifespan():
                pass
        assert not await terraform.exists("orders")
        await terraform.declare(Topology().queue("orders"))
        async with app.lifespan():
            await app.mq.send("orders", "o-1")
        assert [message.payload for message in await terraform.pull_many("orders", str)] == ["o-1"]


@pytest.mark.full
async def test_a_message_is_committed_with_its_order_or_not_at_all(snippet, monkeypatch):
    monkeypatch.setenv("ACEMQ_URL", "sqlite:///shop.db")
    shop = snippet("transports/in_transaction.py")
    engine = create_async_engine("sqlite+aiosqlite:///shop.db")
    try:
        async with engine.begin() as connection:
            await connection.run_sync(shop.Base.metadata.create_all)
        async with shop.app.lifespan():
            async with AsyncSession(engine) as session:
                await shop.place_order(session, shop.Order(id="o-1"))
            async with AsyncSession(engine) as session:
                with pytest.raises(IntegrityError):
                    await shop.place_order(session, shop.Order(id="o-1"))
            assert [message.payload for message in await shop.app.mq.pull_many("shipping", str)] == ["o-1"]
        async with AsyncSession(engine) as session:
            assert list(await session.scalars(select(shop.Order.id))) == ["o-1"]
    finally:
        await engine.dispose()
