"""A team moves a consumer of another team's topic to acemq, and operates it."""

import sys

import pytest

from acemq import Ack, App, CapabilityError, ConnectionFailedError, From, Topology, TopologyError, connect
from tests.cli.conftest import run as run
from tests.cli.expecting import expect
from tests.support.waiting import until, until_async
from tests.transports.kafka.client import Inbox

pytestmark = [pytest.mark.full, pytest.mark.timeout(240)]


async def test_commands_see_all_partitions_of_a_topic_while_its_reader_is_down(run, url, other, monkeypatch, tmp_path):
    app = App(url, name="fraud")
    monkeypatch.setattr(sys.modules[__name__], "app", app, raising=False)

    @app.ordered("fraud", str).reading(other.create("payments", 6), start=From.first()).consume()
    async def check(payer: str) -> Ack:
        return Ack.reject("no such payer")

    async def is_dead_lettered():
        return (await app.mq.depth("fraud.5.dlq")).ready

    other.write("payments", b'"amy@example.org"', partition=5, headers={"x-acemq-id": "p-1"})
    async with app.lifespan():
        await until_async(is_dead_lettered)
    other.write("payments", b'"bob@example.org"', partition=4)
    (tmp_path / "number.json").write_text("1")
    named = f"--app {__name__}:app"
    await expect(
        run,
        (f"queues {named}", 0, "fraud.4 1 0 0 fraud.5 0 1 0"),
        (f"dlq ls {named}", 0, "fraud.5.dlq 1"),
        (f"doctor {named}", 1, "fraud.5 look 1 dead-lettered"),
        (f"overview --timeout 60s {named}", 1, "fraud.4 has 1 ready message"),
        (f"erase amy@example.org --dry-run {named}", 0, "fraud.5.dlq"),
        (f"dlq correct fraud.dlq p-1 --file {tmp_path}/number.json --yes {named}", 2, "Expected `str`"),
    )


async def test_the_halt_at_a_null_value_says_that_the_body_is_empty(mq, other):
    fraud = await mq.ordered("fraud", int).reading(other.create("payments")).declare()
    other.write("payments", None, key="a")
    async with fraud.consume(Inbox().handle):
        await until(lambda: fraud.halted_partitions)
        assert "the body is empty" in str(fraud.halted_partitions[0].error)


async def test_the_errors_about_priorities_advise_lanes(mq):
    await mq.declare(Topology().queue("orders"))
    with pytest.raises(CapabilityError, match="priorities='lanes'"):
        await mq.send("orders", 1, priority=3)
    with pytest.raises(CapabilityError, match="priorities='lanes'"):
        await mq.declare(Topology().queue("urgent", priorities=4))


async def test_a_takeover_reads_the_partitions_that_the_group_has_not_got_to(mq, other):
    topic = other.create("payments", 2)
    other.write("payments", b"0", b"1", partition=0)
    other.write("payments", b"2", partition=1)
    other.commit("legacy", "payments", 1)
    fraud = await mq.ordered("fraud", int).reading(topic, group=f"{other.prefix}legacy").declare()
    assert await fraud.depths() == {0: 1, 1: 1}
    async with fraud.consume((inbox := Inbox()).handle):
        await inbox.has(2)
    assert sorted(inbox.payloads) == [1, 2]


async def test_a_group_without_offsets_is_named_in_the_log(mq, other, caplog):
    topic = other.create("payments")
    other.write("payments", b"0")
    fraud = await mq.ordered("fraud", int).reading(topic, group=f"{other.prefix}legcay").declare()
    assert await fraud.depths() == {0: 0}
    assert "legcay' has no offsets" in caplog.text


async def test_a_group_that_was_taken_over_outlasts_its_queue(mq, other):
    topic = other.create("payments")
    other.write("payments", b"0", b"1")
    other.commit("legacy", "payments", 1)
    await mq.ordered("fraud", int).reading(topic, group=f"{other.prefix}legacy").declare()
    await mq.delete("fraud")
    assert other.offsets("legacy", "payments") == {0: 1}


async def test_a_reader_cannot_hide_its_topic_from_senders(mq, other):
    with pytest.raises(TopologyError, match="name of the topic that it reads"):
        await mq.ordered("payments", int).reading(other.create("payments")).declare()
    await mq.send("payments", 1)


async def test_the_error_for_a_silent_port_points_to_tls_and_the_login(kafka):
    with pytest.raises(ConnectionFailedError, match="kafkas:// or a login"):
        await connect(f"kafka://127.0.0.1:{kafka.ports['SASL']}", connect_timeout=1)


async def test_a_process_without_partitions_leaves_its_group_when_it_stops(kafka, other):
    url = f"{kafka.url}?prefix={other.prefix}&partitions=1&session_timeout=300"
    async with connect(url) as staying, connect(url) as leaving:

        async def has_members(count):
            return (await staying.depth("orders")).consumers == count

        async def is_on_standby():
            return any("on standby" in part.detail for part in (await leaving.health()).parts)

        await staying.declare(Topology().queue("orders"))
        await staying.send("orders", 1)
        async with staying.consume("orders", int, (inbox := Inbox()).handle):
            await inbox.has(1)
            async with leaving.consume("orders", int, inbox.handle):
                await until_async(is_on_standby)
                assert await has_members(2)
            await until_async(lambda: has_members(1))
