"""A team moves a consumer of another team's topic to acemq, and operates it."""

import sys

import pytest

from acemq import Ack, App, CapabilityError, From, Topology
from tests.cli.conftest import run as run
from tests.transports.aws.test_operating import expect
from tests.transports.kafka.client import Inbox
from tests.waiting import until, until_async

pytestmark = [pytest.mark.full, pytest.mark.timeout(240)]


@pytest.fixture
def acemq_url(url):
    return url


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
