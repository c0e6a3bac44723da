"""`reading()` on brokers without topics. `tests/transports/kafka/test_own_topic.py` has the same on Kafka."""

import sys

import pytest
from sqlalchemy.ext.asyncio import AsyncSession

import acemq
from acemq import App, ApplyMode, CapabilityError, PartitionCountError, Topology
from acemq.testing import MessageHarness
from tests.cli.conftest import run as run
from tests.cli.expecting import expect
from tests.support.urls import sqlite_url
from tests.support.waiting import until

EXTERNAL = Topology().queue("transfers", external=True)


acemq_url = pytest.fixture(sqlite_url)


class Bank:
    def __init__(self, url, engine, *, writes=True):
        self.engine, self.handled = engine, []
        self.app = App(url, name="bank", database=engine)
        self.outbox = self.app.outbox()
        self.queue = self.app.ordered("settle", str).reading("transfers", group="old").keyed_by(lambda text: text[0])
        if writes:
            self.app.declare(EXTERNAL)  # It may follow the queue.

        @self.queue.consume()
        async def settle(text: str) -> None:
            self.handled.append(text)

    async def through_outbox(self, text):
        async with AsyncSession(self.engine) as session, session.begin():
            await self.outbox.bind(session).send(self.queue, text)


async def test_a_service_that_writes_its_topic_runs_on_another_broker(acemq_url, engine):
    bank = Bank(acemq_url, engine)
    await bank.app.create_tables()
    await bank.through_outbox("c1")
    async with bank.app.lifespan():
        await bank.queue.send("a1")
        await bank.queue.send_many(["a2", "b1"])
        await until(lambda: len(bank.handled) == 4)
        assert len((await bank.queue.declared()).queues) == 4
    assert sorted(bank.handled, key=lambda text: text[0]) == ["a1", "a2", "b1", "c1"]


@pytest.mark.parametrize("writes", [True, False])
async def test_a_test_can_send_to_each_reader_of_a_topic(writes, engine):
    bank = Bank(None, engine, writes=writes)
    await bank.app.create_tables()
    async with MessageHarness(bank.app) as harness:
        await bank.through_outbox("a1")
        await harness.run_until_idle()
    assert bank.handled == ["a1"]


async def test_a_service_that_only_reads_does_not_start_on_another_broker(acemq_url, engine):
    async with acemq.connect(acemq_url) as other_service:
        await other_service.declare(EXTERNAL)
    bank = Bank(acemq_url, engine, writes=False)
    await bank.app.create_tables()
    with pytest.raises(CapabilityError, match=r"queue\('transfers', external=True\)"):
        async with bank.app.lifespan():
            pass


@pytest.mark.parametrize("mode", [ApplyMode.CREATE, ApplyMode.VERIFY])
async def test_on_another_broker_its_number_of_partitions_is_checked(mode, acemq_url):
    async with acemq.connect(acemq_url) as mq:
        await mq.declare(EXTERNAL)
        await mq.ordered("settle", str).reading("transfers").declare()
    async with acemq.connect(acemq_url) as mq:
        await mq.declare(EXTERNAL, mode=mode)
        with pytest.raises(PartitionCountError):
            await mq.ordered("settle", str).reading("transfers").partitions(2).declare()
        await mq.delete("transfers")
        with pytest.raises(CapabilityError):
            await mq.ordered("settle", str).reading("transfers").declare()


async def test_what_an_outbox_writes_before_the_harness_starts_is_handled_in_it(engine, caplog):
    bank = Bank(None, engine)
    await bank.app.create_tables()
    await bank.through_outbox("a1")
    await bank.through_outbox("a2")
    async with MessageHarness(bank.app) as harness:
        await bank.through_outbox("a3")
        await harness.run_until_idle()
    assert bank.handled == ["a1", "a2", "a3"]
    assert "Kafka" not in caplog.text


@pytest.mark.parametrize("option", ["--app", "--topology"])
@pytest.mark.parametrize("own_url", [None, "kafka://127.0.0.1"])
async def test_the_commands_declare_all_its_partitions_on_another_broker(
    option, own_url, run, acemq_url, engine, monkeypatch
):
    monkeypatch.delenv("ACEMQ_URL")
    monkeypatch.setattr(sys.modules[__name__], "app", Bank(own_url, engine).app, raising=False)
    await expect(run, (f"topology apply --yes --url {acemq_url} {option} {__name__}:app", 0, "settle.3"))


async def test_a_harness_is_idle_although_a_service_only_sends_to_its_topic():
    app = App()
    app.declare(EXTERNAL)
    queue = app.ordered("settle", str).reading("transfers").keyed_by(str)
    async with MessageHarness(app) as harness:
        await queue.send_many(list("abcdefgh"))
        await harness.run_until_idle()
        assert len(harness.published(str, queue="settle")) == 8
