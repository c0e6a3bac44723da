"""`acemq tables check` after a move by logical replication, which copies no sequences."""

import pytest
from sqlalchemy import make_url

import acemq
from acemq import App, Credentials, DbOutboxStore, Topology
from acemq.cli.exit_codes import ExitCode
from acemq.ops.setup.tables import examine, parts_among
from tests.jobs.databases import execute
from tests.support.waiting import LIMIT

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


async def test_the_sequences_of_the_transport_are_read_with_its_own_login(postgres_url):
    """A second login by the URL alone would also send its password without the `tls=` of the program."""
    given = make_url(postgres_url)
    url = given.set(username="nobody", password="wrong").render_as_string(hide_password=False)
    app = App(url, credentials=Credentials(given.username, given.password or "unused"))
    (part,) = parts_among([app], None)
    await examine(part, within=LIMIT, create=True)
    async with acemq.connect(postgres_url) as mq:
        await mq.declare(Topology().queue("orders"))
    execute(postgres_url, "ALTER SEQUENCE acemq_queue_id_seq RESTART")
    assert (await examine(part, within=LIMIT, create=False)).state == "behind"
