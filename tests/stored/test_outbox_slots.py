"""An outbox on MariaDB from before 0.4 lacks rows that keys lock. It is upgraded, or refused with the command."""

import asyncio
import subprocess
import sys
from uuid import uuid4

import pytest
import sqlalchemy as sa
from typer.testing import CliRunner

import acemq
from acemq import App, DbOutboxStore, TopologyError
from acemq.cli.commands import app as commands
from tests.jobs.databases import changed, execute, new_database
from tests.released import THIS_VERSION
from tests.stored.opening import create_tables, load, take_all
from tests.stored.programs.once import database_at
from tests.stores.relaying import drained, record
from tests.support.waiting import LIMIT

pytestmark = pytest.mark.full

NAMES_THE_COMMAND = r"'acemq_outbox_slots' needs an upgrade.*`acemq tables create"


@pytest.fixture(params=["first", "0.3"])
def url(request):
    load(f"mariadb-{request.param}", url := new_database(request, "mariadb"))
    return url


async def ids_in_outbox(engine):
    async with engine.connect() as connection:
        return [bytes(id).decode() for id in await connection.scalars(sa.text("SELECT id FROM acemq_outbox"))]


@pytest.mark.ci
async def test_a_relay_and_a_writer_are_refused_until_the_command_has_run(url, engine):
    store = DbOutboxStore(engine)
    before = await ids_in_outbox(engine)
    async with acemq.connect("memory://") as mq:
        await mq.declare(acemq.Topology().queue("records").queue("entries"))
        outbox = mq.outbox(store)
        with pytest.raises(TopologyError, match=NAMES_THE_COMMAND):
            await outbox.relay()
        async with engine.begin() as connection:
            with pytest.raises(TopologyError, match=NAMES_THE_COMMAND):
                await outbox.bind(connection).send("records", -1, key="ada")
            with pytest.raises(TopologyError, match=NAMES_THE_COMMAND):
                await outbox.bind(connection).send_many("records", [-2, -3], key="ada")
        assert await ids_in_outbox(engine) == before

        await asyncio.to_thread(create_tables, url)

        async with engine.begin() as connection:
            await outbox.bind(connection).send("records", 3, key="ada")
            await outbox.bind(connection).send_many("records", [4, 5], key="ada")
        async with outbox.relay():
            await drained(store)
        assert [each.payload for each in await take_all(mq, "records", int)] == [1, 2, 3, 4, 5]


async def test_a_writer_that_is_refused_again_and_again_does_not_hold_up_the_upgrade(url, engine):
    store = DbOutboxStore(engine)
    async with engine.begin() as first:
        with pytest.raises(TopologyError):
            await store.add(record("a", key="ada"), first)
    async with engine.begin() as still_open:
        with pytest.raises(TopologyError):
            await store.add(record("a", key="ada"), still_open)
        await asyncio.wait_for(DbOutboxStore(engine).create(), LIMIT.total_seconds())
    async with engine.begin() as later:
        assert await store.add(record("a", key="ada"), later)


def test_the_commands_call_it_outdated_and_then_upgraded(url):
    checked, created = (
        CliRunner().invoke(commands, ["tables", verb, "--database", url, "--only", "outbox", "--timeout", "30s"])
        for verb in ("check", "create")
    )
    assert (checked.exit_code, "outdated" in checked.output) == (1, True), checked.output
    assert (created.exit_code, "upgraded" in created.output) == (0, True), created.output


async def start_a_writer(url):
    async with database_at(url) as engine:
        app = App("memory://", database=engine)
        outbox = app.outbox(relay=False)
        async with app.lifespan(), engine.begin() as connection:
            return await outbox.bind(connection).send("records", 3, key="ada")


async def test_an_app_adds_the_rows_if_its_user_may_and_otherwise_does_not_start(url):
    user = f"u{uuid4().hex[:12]}"
    database = sa.make_url(url).database
    for host in ("localhost", "127.0.0.1"):
        execute(url, f"CREATE USER {user}@'{host}' IDENTIFIED BY 'secret'")
        execute(url, f"GRANT SELECT, UPDATE, DELETE ON {database}.* TO {user}@'{host}'")
        execute(url, f"GRANT INSERT ON {database}.acemq_outbox TO {user}@'{host}'")
    of_service = changed(url, username=user, password="secret")

    with pytest.raises(TopologyError, match=f"App is not ready.*{NAMES_THE_COMMAND}"):
        await start_a_writer(of_service)
    assert (await start_a_writer(url)).is_written
    assert (await start_a_writer(of_service)).is_written


def test_django_names_migrate_at_the_start_and_at_a_send(request):
    load("mariadb-0.9", url := new_database(request, "mariadb"))
    execute(url, "DELETE FROM acemq_outbox_slots WHERE slot NOT BETWEEN 0 AND 255")
    command = [sys.executable, "-m", "tests.stored.programs.in_django", url]

    refusals = subprocess.check_output([*command, "unmigrated"], cwd=THIS_VERSION, text=True).splitlines()
    assert len(refusals) == 2
    assert all("needs an upgrade" in each and "`manage.py migrate`" in each for each in refusals)
    assert subprocess.check_output([*command, "work"], cwd=THIS_VERSION, text=True).split() == ["entry", "confirmation"]
