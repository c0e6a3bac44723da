"""With `--app`, a command acts on no other source than the one that is meant, and its hints have no password."""

import asyncio
import re
import shlex
import sys
from types import SimpleNamespace

import pytest

from acemq import App, DbJobStore, DbOutboxStore, Envelope, OutboxRecord, Topology
from acemq.cli.finder import SourceFinder
from acemq.cli.steps import StepWriter
from acemq.jobs import Jobs
from tests.cli.pasting import paste, release_after
from tests.jobs.databases import execute, sync_engine
from tests.support.urls import short_memory_url

APP = ("--app", "shop:app")


acemq_url = pytest.fixture(short_memory_url)


@pytest.fixture(autouse=True)
def app(run, monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", [*sys.path])
    for variable in ("ACEMQ_JOBS_URL", "ACEMQ_DATABASE_URL"):
        monkeypatch.delenv(variable, raising=False)
    app = App("none://")
    monkeypatch.setitem(sys.modules, "shop", SimpleNamespace(app=app))
    return app


@pytest.fixture
def database(tmp_path):
    url = f"sqlite:///{tmp_path}/shop.db"
    execute(url, "CREATE TABLE other (id INT)")
    return url


async def with_retired_record(database, table="acemq_outbox"):
    outbox = DbOutboxStore(sync_engine(database), table, max_attempts=1)
    await outbox.create()
    with outbox.location.engine.begin() as connection:
        outbox.add_sync(OutboxRecord.of("", "shipping", {}, envelope=Envelope.of("ship", id="s-1")), connection)
    await outbox.failed("s-1", "no queue", (await outbox.claim(1)).token)
    outbox.location.engine.dispose()
    return outbox


async def entries(run, *options):
    return (await run("overview", *APP, *options, "--timeout", "30s", "--json")).json["items"]


async def refusal(run, line):
    ended = await run(*shlex.split(line), *APP)
    assert ended.code == 2, (line, ended)
    return ended.err


async def test_an_app_without_a_broker_sends_nothing_to_that_of_the_setting(run, mq):
    await mq.declare(Topology().queue("orders"))
    assert "has no broker" in await refusal(run, "send orders 1")
    assert (await mq.depth("orders")).ready == 0


@pytest.mark.full
async def test_stores_of_the_settings_are_read_and_their_steps_do_not_name_the_app(run, database, monkeypatch):
    monkeypatch.setenv("ACEMQ_DATABASE_URL", database)
    await with_retired_record(database)
    async with Jobs(DbJobStore(database)) as jobs:
        await jobs.breakers.open("post", by="amy")

    assert "0 Jobs" in await refusal(run, "jobs breakers --close post")
    assert "leave out one" in await refusal(run, f"jobs breakers --close post --jobs {database}")
    assert "relays no outbox" in await refusal(run, "outbox release --all --yes")
    review, close = (each["next_step"] for each in await entries(run, "--max-attempts", "1"))
    assert (review, close) == ("acemq outbox retired --max-attempts 1", "acemq jobs breakers --close post")
    assert "1 of 1 released" in (await release_after(run, review)).out
    await paste(run, close)


@pytest.mark.full
async def test_an_act_needs_the_table_among_several_outboxes(run, app, database, monkeypatch):
    monkeypatch.setenv("ACEMQ_DATABASE_URL", database)
    for table in ("billing_outbox", "acemq_outbox"):
        app.relay(await with_retired_record(database, table))

    for act in ("release --all", "discard s-1 --reason wrong"):
        assert "several outboxes" in await refusal(run, f"outbox {act} --yes")
    assert "relays no outbox 'other'" in await refusal(run, "outbox status --table other")
    steps = [each["next_step"] for each in await entries(run) if each["what"] == "retired"]
    for line, table in zip(steps, ("billing_outbox", "acemq_outbox"), strict=True):
        done = (await release_after(run, line, "--json")).json
        assert (done["outbox"], done["affected"]) == (table, 1)


@pytest.mark.full
async def test_a_step_tells_outboxes_of_one_name_apart_by_their_database(run, app, database):
    for url in (database, database.replace("shop.db", "other.db")):
        await with_retired_record(url)
        app.relay(DbOutboxStore(url, max_attempts=1))
    assert "several outboxes" in await refusal(run, "outbox release --all --yes --table acemq_outbox")
    app.relay(DbOutboxStore(database.replace("shop.db", "missing/away.db")))
    away, *retired = (each for each in await entries(run) if each["source"] == "outbox")
    assert away["what"] == "no answer"
    assert "away.db.acemq_outbox" in away["detail"]
    for entry, name in zip(retired, ("shop.db", "other.db"), strict=True):
        assert f"--table {name}.acemq_outbox" in entry["next_step"]
        assert "1 of 1 released" in (await release_after(run, entry["next_step"])).out


@pytest.mark.parametrize(
    "line",
    [
        "outbox status --schema other",
        "outbox release --all --yes --max-attempts 10",
        "outbox release --all --yes --prefix other_",
        "jobs ls --schema other",
        "replay orders.dlq --yes --schema other",
    ],
)
async def test_an_option_for_a_store_that_the_app_has_is_refused(run, app, database, line):
    app.work(Jobs(DbJobStore(database)), "default")
    app.relay(DbOutboxStore(database))
    assert f"leave out {line.split()[-2]}" in await refusal(run, line)


@pytest.mark.full
async def test_the_hint_of_a_store_without_tables_creates_them(run, app, database):
    app.relay(DbOutboxStore(database, "shop_outbox"))
    (entry,) = await entries(run)
    (hint,) = re.findall(r"`(acemq tables create[^`]*)`", entry["detail"])
    assert hint == "acemq tables create --only outbox --app shop:app"
    assert hint in (await run("explain", "s-1", *APP, "--timeout", "30s")).out
    assert StepWriter(SourceFinder("shop:app")).complete("acemq tables create", "job store") == "acemq tables create"
    await paste(run, hint)
    assert await entries(run) == []


@pytest.mark.parametrize(
    "url",
    [
        "redis://op:open sesame@host",
        "amqp://op:a/sesame@host",
        "mysql://op@host/db?passwd=sesame",
        "postgresql://op:p@host/db?password=x@sesame",
        "host=db password=sesame",
    ],
)
def test_a_hint_has_a_placeholder_for_a_url_that_may_have_a_password(url):
    writer = StepWriter(SourceFinder(url=url, jobs=url, database=url))
    assert writer.complete("see `acemq dlq ls`") == "see `acemq dlq ls --url URL`"
    assert writer.complete("acemq outbox release") == "acemq outbox release --database URL --jobs URL"


@pytest.mark.full
async def test_the_advice_of_a_start_without_tables_names_the_app(tmp_path):
    program = "from sqlalchemy import create_engine\nfrom acemq import App\n"
    program += "service = App('memory://', database=create_engine('sqlite:///empty.db'))\nservice.outbox()"
    (tmp_path / "bare.py").write_text(program)
    started = await asyncio.create_subprocess_exec(
        sys.executable, "-m", "acemq", "run", "bare:service", cwd=tmp_path, stderr=asyncio.subprocess.PIPE
    )
    assert "`acemq tables create --app bare:service`" in (await started.communicate())[1].decode()
