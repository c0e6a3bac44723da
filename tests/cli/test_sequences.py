"""`acemq tables check` after a move by logical replication, which copies no sequences."""

import pytest

import acemq
from acemq import DbOutboxStore, Topology
from acemq.cli.exit_codes import ExitCode
from tests.jobs.databases import execute

pytestmark = pytest.mark.full


@pytest.fixture
def acemq_url():
    return "memory://"


async def test_a_sequence_that_is_behind_its_table_is_named_with_its_repair(run, postgres_url):
    url = f"{postgres_url}?schema=mq"

    async def check():
        ended = await run("tables", "check", "--database", url, "--json")
        return ended.code, {each["part"]: each["detail"] for each in ended.json["items"] if each["state"] != "ready"}

    await run("tables", "create", "--database", url)
    assert await check() == (ExitCode.DONE, {})
    store = DbOutboxStore(url)
    async with acemq.connect(url) as mq, store.location.engine.begin() as transaction:
        await mq.declare(Topology().queue("orders"))
        await mq.send("orders", 1)
        await mq.outbox(store).bind(transaction).send("orders", 2)
    await store.close()
    assert await check() == (ExitCode.DONE, {})

    for name in ("acemq_message_seq_seq", "acemq_queue_id_seq", "acemq_outbox_seq_seq"):
        execute(postgres_url, f"ALTER SEQUENCE mq.{name} RESTART")
    code, behind = await check()
    assert (code, list(behind)) == (ExitCode.ATTENTION, ["messages", "outbox"])
    repairs = [each for detail in behind.values() for each in detail.partition("run: ")[2].split(";")[:-1]]
    assert len(repairs) == 3
    for repair in repairs:
        execute(postgres_url, repair)
    assert await check() == (ExitCode.DONE, {})
