"""Each command finds its sources by `--app`, and each printed step runs as it is printed."""

import re
import shlex
import sys
from datetime import UTC, datetime
from types import SimpleNamespace

import pytest
from sqlalchemy.ext.asyncio import create_async_engine
from typer.main import get_command

from acemq import (
    App,
    DbJobStore,
    DbOutboxStore,
    EncryptedCodec,
    Envelope,
    FatalError,
    JsonCodec,
    Keyring,
    OutboxRecord,
    PartitionFailure,
    Tls,
    Topology,
    connect,
    with_savepoints,
)
from acemq.app import program_of
from acemq.cli.command import SHARED_OPTIONS
from acemq.cli.commands import app as cli
from acemq.cli.finder import SourceFinder
from acemq.cli.steps import StepWriter
from acemq.jobs import Jobs
from acemq.jobs.stores.memory import MemoryJobStore
from acemq.ops.attention.entries import NextStep
from tests.cli.no_settings import no_settings as no_settings
from tests.cli.pasting import release_after
from tests.cli.terminal import ROOT
from tests.support.urls import short_memory_url
from tests.support.waiting import LIMIT

APP = ("--app", "shop:app")
WITHOUT_APP = {
    "run": "its argument is the App",
    "asyncapi": "its argument is the App",
    "jobs work": "its argument is the Jobs",
    "jobs schema": "it has no source",
}


acemq_url = pytest.fixture(short_memory_url)


@pytest.fixture
def as_module(monkeypatch):
    return lambda **names: monkeypatch.setitem(sys.modules, "shop", SimpleNamespace(**names))


def shop_at(url, database):
    """The commands import another copy than the one that runs, as they do in another process."""
    app = App(url, control="all", codec=EncryptedCodec(JsonCodec(), Keyring({"k": b"k" * 32}, current="k")))
    jobs = Jobs(DbJobStore(database, prefix="shop_"))
    engine = with_savepoints(create_async_engine(database.replace("sqlite:", "sqlite+aiosqlite:")))
    outbox, failing = DbOutboxStore(engine, "shop_outbox", max_attempts=1), {"books", "trail"}
    app.declare(Topology().queue("carts", dead_letter=True).queue("post").stream("trail"))
    app.work(jobs, "default")

    async def handle(message):
        if message.payload in failing:
            raise FatalError("closed")

    app.consume("post", str)(handle)
    app.stream("trail", str).read()(handle)
    app.ordered("books", str).partitions(1).keyed_by(str).on_failure(PartitionFailure.STOP).consume()(handle)

    @jobs.task("report", queue="reports")
    async def report():
        raise FatalError("no such month")

    jobs.schedule("nightly", "@daily", report.call())
    return SimpleNamespace(app=app, jobs=jobs, outbox=outbox, engine=engine, failing=failing, report=report)


@pytest.fixture
async def shop(rabbit_url, tmp_path, as_module):
    """A running program with a trouble of each kind that an act ends. Only RabbitMQ has streams."""
    shop, imported = (shop_at(rabbit_url, f"sqlite:///{tmp_path}/shop.db") for _ in range(2))
    imported.app.relay(imported.outbox)
    as_module(**vars(imported))
    await shop.outbox.create()
    async with shop.engine.begin() as connection:
        await shop.outbox.add(OutboxRecord.of("", "shipping", {}, envelope=Envelope.of("ship", id="s-1")), connection)
    await shop.outbox.failed("s-1", "no queue shipping", (await shop.outbox.claim(1)).token)
    await shop.engine.dispose()
    shop.dead = (await shop.report.enqueue()).id
    await shop.jobs.run("reports", until_idle=True)
    async with shop.app.lifespan():
        mq = shop.app.mq
        await mq.send("carts", "secret", message_id="o-1")
        await (await mq.pull("carts", str, wait=LIMIT)).reject("no street")
        await mq.send("books.0", "books", message_id="m-1")
        await mq.send("trail", "trail")
        await shop.jobs.queues.pause("default", by="amy")
        await shop.jobs.breakers.open("post", by="amy")
        yield shop
    async with connect(rabbit_url) as mq:
        for queue in program_of(shop.app).topology.queues:
            await mq.delete(queue.name)


async def paste(run, line, *more):
    ended = await run(*shlex.split(line)[1:], *more)
    assert (ended.code in (0, 1), ended.err) == (True, ""), (line, ended)
    return ended


def commands_of(group, *words):
    for name, each in group.commands.items():
        yield from commands_of(each, *words, name) if hasattr(each, "commands") else [(" ".join((*words, name)), each)]


def test_every_command_takes_app():
    commands = dict(commands_of(get_command(cli)))
    taking = {name for name, each in commands.items() if any("--app" in option.opts for option in each.params)}
    assert set(commands) - taking == set(WITHOUT_APP)
    assert taking == set(SHARED_OPTIONS)


@pytest.mark.full
async def test_the_steps_of_an_app_end_its_troubles_and_are_audited(run, shop):
    await paste(run, "acemq consumers pause post", *APP)

    async def steps():
        return [each["next_step"] for each in (await run("overview", *APP, "--timeout", "30s", "--json")).json["items"]]

    printed = await steps()
    acts = [
        "acemq ordered resume books 0 --app shop:app",
        "acemq streams resume trail 0 --app shop:app",
        "acemq consumers resume post --app shop:app",
        "acemq outbox retired --app shop:app",
        "acemq jobs resume default --app shop:app",
        "acemq jobs breakers --close post --app shop:app",
    ]
    assert {*acts, "acemq dlq show carts.dlq --app shop:app"} <= set(printed)
    assert f"{acts[0]}\n" in (await run("ordered", "ls", *APP)).out
    assert "`acemq outbox retired --app shop:app`" in (await run("outbox", "status", *APP)).out
    for id in ("o-1", shop.dead):
        (step,) = (await run("explain", id, *APP, "--timeout", "30s", "--json")).json["next_steps"]
        assert id in (await paste(run, step)).out

    shop.failing.clear()
    for step in printed:
        if not step.startswith(("acemq jobs work ", "start ")):
            await (release_after if "outbox retired" in step else paste)(run, step)
    await paste(run, "acemq replay carts.dlq --yes", *APP)

    assert set(acts).isdisjoint(await steps())
    assert (await shop.app.mq.pull("carts", str, wait=LIMIT)).payload == "secret"
    audited = {each["target"] for each in (await run("jobs", "audit", *APP, "--json")).json["items"]}
    assert {"post", "shop_outbox", "carts.dlq", "default"} <= audited
    assert all(any(target.startswith(name) for target in audited) for name in ("books", "trail"))


@pytest.mark.full
async def test_each_other_kind_of_step_runs_as_printed(run, shop):
    due = f"{datetime.now(UTC):%Y-%m-%d}T00:00:00Z"
    steps = [
        *map(NextStep, ("consumers ls", "ordered ls", "doctor", "health", "dlq ls", "outbox status", "outbox retired")),
        *map(NextStep, ("jobs check", "jobs faults", "jobs workers", "jobs ls", "topology plan", "queues")),
        NextStep("jobs cap", ("default", "none")),
        NextStep("schedules show", ("nightly",)),
        NextStep("schedules trigger", ("nightly",), {"--for": due}),
    ]
    writer = StepWriter(SourceFinder("shop:app"))
    for step in steps:
        assert (await paste(run, writer.line(step))).out


def test_each_step_in_the_code_names_a_command():
    code = "".join(file.read_text() for file in (ROOT / "acemq/ops").rglob("*.py"))
    assert set(re.findall(r'NextStep\(\s*"([a-z ]+)"', code)) - set(SHARED_OPTIONS) == {"run", "jobs work"}


def test_an_unserved_queue_names_the_app_only_if_that_consumes_it(as_module):
    app = App("memory://")

    async def handle(message): ...

    app.consume("post", str)(handle)
    app.stream("trail", str).read()(handle)
    app.ordered("books", str).partitions(2).keyed_by(str).consume()(handle)
    app.pipeline("fulfil", str).step("pack", handle)
    as_module(app=app)

    def step(queue, *options):
        return StepWriter(SourceFinder(*options)).line(NextStep("run", (queue,)))

    for queue in ("post", "post.high", "trail", "books", "books.1", "fulfil.pack"):
        assert step(queue, "shop:app") == "acemq run shop:app"
    assert step("post.1", "shop:app") == "start the service that consumes post.1"
    assert step("post") == step("post", "shop:app", "memory://other") == "start the service that consumes post"


def test_an_option_wins_over_the_app_and_stays_in_the_steps(as_module, tmp_path):
    app, database = App("amqps://amy:secret@broker", tls=Tls(), codec=JsonCodec()), f"sqlite:///{tmp_path}/other.db"
    app.work(Jobs(MemoryJobStore()), "default")
    as_module(app=app)
    (tmp_path / "other.db").touch()
    own, other = SourceFinder("shop:app"), SourceFinder("shop:app", "memory://other", jobs=database)

    assert (set(own.connect_options()), set(other.connect_options())) == ({"tls", "codec"}, {"codec"})
    assert (other.broker_url(), type(other.find_jobs().store)) == ("memory://other", DbJobStore)
    hint = "see `acemq replay q.dlq`, or: acemq jobs ls"
    assert StepWriter(own).complete(hint) == "see `acemq replay q.dlq --app shop:app`, or: acemq jobs ls --app shop:app"
    assert StepWriter(other).complete(hint) == (
        f"see `acemq replay q.dlq --app shop:app --url memory://other --jobs {database}`, "
        f"or: acemq jobs ls --jobs {database}"
    )


async def test_an_error_names_the_app_in_its_hint(run, mq, acemq_url, as_module):
    as_module(app=App(acemq_url))
    assert "`acemq dlq ls --app shop:app`" in (await run("dlq", "purge", "carts", *APP)).err


@pytest.mark.full
async def test_further_stores_of_an_app_are_read_and_can_be_named(run, as_module, tmp_path):
    app, database = App("memory://"), f"sqlite:///{tmp_path}/shop.db"
    first, second = (Jobs(DbJobStore(database, prefix=each)) for each in ("a_", "b_"))
    for jobs, table in ((first, "one"), (second, "two")):
        app.work(jobs, "default")
        app.relay(outbox := DbOutboxStore(database, table))
        await outbox.create()
        await outbox.close()
    async with first:
        await first.breakers.open("post", by="amy")
    async with second:
        await second.breakers.open("bill", by="amy")
    as_module(app=app, first=first)

    items = (await run("overview", *APP, "--timeout", "30s", "--json")).json["items"]
    assert [each["next_step"] for each in items if each["source"] == "job store"] == [
        "acemq jobs breakers --close post --app shop:first",
        "acemq overview --jobs URL --app shop:app",
    ]
    assert "Only the first outbox" in (await run("outbox", "status", *APP)).out
    assert (await run("outbox", "status", *APP, "--table", "two", "--json")).json["items"][0]["outbox"] == "two"


@pytest.mark.full
async def test_dlq_show_filters_and_says_how_far_it_has_looked(run, mq, acemq_url, monkeypatch):
    monkeypatch.setenv("ACEMQ_URL", acemq_url)
    await mq.declare(Topology().queue("carts", dead_letter=True))
    for number in range(1, 1_101):
        await mq.send("carts.dlq", number, message_id=f"o-{number}", type="new" if number > 1_050 else "old")

    async def show(*words):
        return await run("dlq", "show", "carts.dlq", *words)

    found = (await show("--where", "type=new", "--limit", "2", "--json")).json
    assert ([each["place"] for each in found["items"]], found["looked_at"]) == ([1_051, 1_052], 1_052)
    assert (await show()).out.endswith("These are the first 20 of 1,100.\n")
    assert (await show("--limit", "20")).out.endswith("Looked at the first 20 of 1,100 messages.\n")
    assert len((await show("--limit", "10000", "--json")).json["items"]) == 1_100
    assert (await show("--where", "type=none")).out == "No message matches. Looked at all messages (1,100).\n"
    assert [(await show(*words)).code for words in (("--where", "what"), ("o-1", "--where", "type=new"))] == [2, 2]
    monkeypatch.setattr("acemq.ops.messages.looks.MAX_SEARCHED_MESSAGES", 500)
    assert (await show("--where", "type=new")).out == "No message matches. Looked at the first 500 of 1,100 messages.\n"
