"""`acemq overview` and `acemq explain`, as an operator uses them. `ACEMQ_WRITE_GOLDEN=1` writes `golden` anew."""

import asyncio
import json
import os
import re
import sys
import time
from contextlib import AsyncExitStack
from datetime import UTC, datetime, timedelta
from pathlib import Path
from types import SimpleNamespace

import pytest

import acemq
from acemq import App, DbJobStore, DbOutboxStore, Envelope, FatalError, MovableClock, OutboxRecord, Topology
from acemq.cli.output import Output
from acemq.jobs import Jobs
from tests.cli.no_settings import no_settings as no_settings
from tests.cli.pasting import paste, release_after
from tests.control.ledger import Ledger
from tests.jobs.databases import execute, sync_engine
from tests.support.waiting import LIMIT, until, until_async

GOLDEN = Path(__file__).parent / "golden"
TOPOLOGY = Topology().queue("orders", dead_letter=True)
_VARYING = (
    (r"\d{4}-\d\d-\d\d[ T][\d:]{8}(Z|[+-]\d\d:?\d\d)", "TIME"),
    (r"(\d{4}-\d\d-\d\d )?\d\d:\d\d:\d\d", "TIME"),
    (r"\b[0-9a-f]{8}-[0-9a-f-]{27}\b", "ID"),
    (r'(--fault |"subject": ")[0-9a-f]{8,16}\b', r"\1FAULT"),
    (r"\b\d+ [smh] ago", "AGE ago"),
    (r", for \d+ [smh]\b", ", for AGE"),
    (r'"age": [\d.]+', '"age": 0'),
    (r'[^\s"]+[@:][^\s"]*\b' + str(os.getpid()) + r'\b[^\s"]*', "PROCESS"),
    (r'\bacemq@[^\s"]+', "PROCESS"),
    (r"(?<=\S)  +", "  "),
)


@pytest.fixture
def acemq_url(request, name):
    kind = getattr(request, "param", "memory")
    return f"memory://{name[-24:].strip('-')}" if kind == "memory" else request.getfixturevalue(kind)


@pytest.fixture(autouse=True)
def quick_answers(request, monkeypatch, acemq_url):
    if acemq_url.startswith("memory"):
        monkeypatch.setattr("acemq.ops.processes.broker_survey.ANSWER_WAIT", timedelta(milliseconds=300))


@pytest.fixture
def database(tmp_path):
    return f"sqlite:///{tmp_path}/my shop.db"


@pytest.fixture
async def shop(mq, acemq_url, database, tmp_path):
    """A program with five troubles. `options` name its sources."""
    async with AsyncExitStack() as stack:
        await mq.declare(TOPOLOGY)
        for each in ("orders", "orders.dlq", "orders.parked"):
            stack.push_async_callback(mq.delete, each)
        await mq.send("orders", {}, message_id="o-1", type="order.placed")
        await (await mq.pull("orders", bytes, wait=LIMIT)).reject("[red]no street\x1b[2J")

        ledger = await stack.enter_async_context(Ledger(tmp_path, acemq_url, control="resume").running())
        await ledger.halt(1)

        outbox = DbOutboxStore(sync_engine(database), max_attempts=1)
        await outbox.create()
        with outbox.location.engine.begin() as connection:
            outbox.add_sync(OutboxRecord.of("", "shipping", {}, envelope=Envelope.of("ship", id="s-1")), connection)
        await outbox.failed("s-1", "no queue shipping", (await outbox.claim(1)).token)
        stack.callback(outbox.location.engine.dispose)

        clock = MovableClock(datetime.now(UTC) - timedelta(hours=3))
        night = (clock.now() + timedelta(hours=1)).replace(second=0, microsecond=0)
        jobs = await stack.enter_async_context(Jobs(DbJobStore(database, clock=clock), clock=clock))

        @jobs.task("report")
        async def report(fails: bool = False):
            if fails:
                raise FatalError("no such month")

        jobs.schedule("nightly", f"{night.minute} {night.hour} * * *", report.call(), misfire="skip")
        await jobs.run("default", until_idle=True)
        await clock.advance(timedelta(hours=3))
        dead = await report.enqueue(fails=True)
        await jobs.run("default", until_idle=True)
        await report.enqueue()
        await jobs.queues.pause("default", by="amy", note="for the audit")

        options = "--url", acemq_url, "--database", database, "--max-attempts", "1", "--timeout", "30s"
        options += "--topology", f"{__name__}:TOPOLOGY"
        yield SimpleNamespace(options=options, ledger=ledger, jobs=jobs, outbox=outbox, night=night, dead=dead.id)


async def steps_of(run, *options):
    """Return the next steps by the kind of entry."""
    ended = await run("overview", *options, "--json")
    assert ended.code == bool(ended.json["items"])
    return {each["what"]: each["next_step"] for each in ended.json["items"]}


@pytest.mark.full
@pytest.mark.parametrize(
    "acemq_url",
    ["memory", *(pytest.param(each, marks=pytest.mark.full) for each in ("rabbit_url", "redis_url"))],
    indirect=True,
)
async def test_each_trouble_is_solved_by_the_command_that_is_printed(run, shop, mq, acemq_url, monkeypatch):
    if "@" in acemq_url:  # a next step has no password
        monkeypatch.setenv("ACEMQ_URL", acemq_url)
    steps = await steps_of(run, *shop.options)
    assert list(steps) == ["halted", "dead letters", "retired", "dead jobs", "schedule unserved", "missed", "paused"]

    shop.ledger.closed.write_text("")
    for what in ("halted", "missed", "paused", "schedule unserved"):
        await paste(run, steps[what])
    assert "o-1" in (await paste(run, steps["dead letters"])).out
    await paste(run, steps["dead letters"].replace("dlq show", "replay"), "--yes")
    await release_after(run, steps["retired"])
    assert {"ledger.0", "acemq_outbox"} <= {each.target for each in (await shop.jobs.audit.page()).rows}
    assert shop.dead in (await paste(run, steps["dead jobs"])).out

    await until(lambda: 1 in shop.ledger.booked)
    assert (await mq.depth("orders")).ready == 1
    assert [each.id for each in (await shop.outbox.claim(1)).records] == ["s-1"]
    made, _ = (await shop.jobs.schedules.occurrences("nightly")).rows
    assert (await shop.jobs.get(made.job_id)).scheduled_for == shop.night
    assert set(await steps_of(run, *shop.options)) == {"dead jobs", "schedule unserved", "unserved"}


@pytest.mark.full
async def test_text_and_json_are_those_of_the_golden_files(run, shop, acemq_url, tmp_path):
    for name, words, code in (
        ("overview", ["overview"], 1),
        ("explain-dead-letter", ["explain", "o-1"], 0),
        ("explain-halted", ["explain", "m-1"], 0),
        ("explain-retired", ["explain", "s-1"], 0),
        ("explain-job", ["explain", shop.dead], 0),
        ("explain-unknown", ["explain", "no such\x1bid"], 2),
    ):
        for form, more in (("txt", []), ("json", ["--json"])):
            ended = await run(*words, *shop.options, *more)
            text = json.dumps(ended.json, indent=1) + "\n" if more else ended.out
            text = text.replace(str(tmp_path), "/tmp").replace(acemq_url, "memory://")
            for pattern, fixed in _VARYING:
                text = re.sub(pattern, fixed, text)
            file = GOLDEN / f"{name}.{form}"
            if os.environ.get("ACEMQ_WRITE_GOLDEN"):
                file.write_text(text)
            assert "\x1b" not in text
            assert (ended.code, text, ended.err) == (code, file.read_text(), "")


@pytest.mark.full
async def test_explain_fetches_no_message_for_a_job_that_a_slow_store_finds(run, shop, monkeypatch):
    check = DbJobStore.check

    async def slowly(self):
        await asyncio.sleep(0.6)  # longer than the processes have
        await check(self)

    monkeypatch.setattr(DbJobStore, "check", slowly)
    ended = await run("explain", shop.dead, *shop.options, "--json")
    assert ended.json["looked"] == ["outbox acemq_outbox", "jobs and tracked messages"]


@pytest.mark.full
async def test_a_silent_source_is_shown_beside_the_others_without_its_password(run, database):
    async def silent(reader, writer):
        await reader.read()
        writer.close()

    async with Jobs(DbJobStore(database)) as jobs, await asyncio.start_server(silent, "127.0.0.1", 0) as server:
        await jobs.breakers.open("mail", by="amy")
        host = f"amy:hunter2@127.0.0.1:{server.sockets[0].getsockname()[1]}"
        options = "--url", f"amqp://{host}", "--database", f"postgresql://{host}/shop", "--jobs", database
        began = time.monotonic()
        ended = await run("overview", *options, "--json")
        assert time.monotonic() - began < 30  # their drivers would wait for a minute

    found = [(each["what"], each["source"]) for each in ended.json["items"]]
    assert found == [("no answer", "broker"), ("no answer", "outbox"), ("breaker open", "job store")]
    assert "hunter2" not in ended.out + ended.err
    assert ended.json["items"][0]["next_step"] == "acemq doctor --url URL"
    assert "Replace URL" in ended.json["notes"][-1]


@pytest.mark.full
async def test_a_database_counts_as_the_stores_whose_tables_it_has(run, database, monkeypatch):
    assert "no broker, job store or database is named" in (await run("overview")).err
    monkeypatch.setenv("ACEMQ_DATABASE_URL", database)
    execute(database, "CREATE TABLE other (id INT)")
    neither = await run("overview")
    assert (neither.code, "neither a job store nor an outbox" in neither.err) == (2, True)
    assert list(await steps_of(run, "--jobs", database)) == ["no answer"]

    async with Jobs(DbJobStore(database)):
        pass
    well = await run("overview")
    assert (well.code, well.out) == (0, "Nothing needs attention.\n\nSources: job store (read), outbox (absent).\n")

    execute(database, "DROP TABLE acemq_job_audit")
    assert await steps_of(run) == {"no answer": "acemq jobs check"}


@pytest.mark.full
async def test_an_app_names_its_sources_and_is_not_started(run, mq, acemq_url, database, monkeypatch):
    app, jobs = App(acemq_url), Jobs(DbJobStore(database))
    outbox = DbOutboxStore(database, "shop_outbox", max_attempts=1)
    app.work(jobs, "default")
    app.relay(outbox)

    @app.consume("-mail", bytes)
    async def send(message): ...

    @jobs.task("report")
    async def report(): ...

    monkeypatch.setitem(sys.modules, "shop", SimpleNamespace(app=app, jobs=jobs))
    await mq.declare(Topology().queue("-mail", dead_letter=True))
    await mq.send("-mail.dlq", b"")
    await report.enqueue()
    await jobs.breakers.open("other", by="amy")
    await outbox.create()
    await jobs.close()
    await outbox.close()

    ended = await run("overview", "--app", "shop:app", "--timeout", "30s")
    assert "broker (read in part), job store (read), outbox (read)" in ended.out
    steps = await steps_of(run, "--app", "shop:app", "--timeout", "30s")
    assert steps["unserved"] == "acemq run shop:app"
    assert steps["dead letters"] == "acemq dlq show --app shop:app -- -mail.dlq"
    await paste(run, steps["breaker open"])
    assert await steps_of(run, "--app", "shop:jobs") == {"unserved": "acemq jobs work shop:jobs default"}


@pytest.mark.full
async def test_the_steps_of_an_app_start_a_missing_worker_and_repeat_no_url_of_a_variable(run, database, monkeypatch):
    app, jobs, outbox = App(), Jobs(DbJobStore(database)), DbOutboxStore(sync_engine(database), max_attempts=1)
    app.work(jobs, "default")
    app.relay(outbox)

    @jobs.task("report", queue="reports")
    async def report(): ...

    monkeypatch.setitem(sys.modules, "shop", SimpleNamespace(app=app, tasks=jobs))
    jobs.schedule("nightly", "@daily", report.call())
    await jobs.run("default", until_idle=True)
    await report.enqueue()
    await jobs.close()
    await outbox.create()
    with outbox.location.engine.begin() as connection:
        for id in ("s-1", "s-2"):
            outbox.add_sync(OutboxRecord.of("", "q", {}, envelope=Envelope.of("ship", id=id), key="amy"), connection)
    await outbox.failed("s-1", "no queue", (await outbox.claim(1)).token)

    options, worker = ("--app", "shop:app", "--timeout", "30s"), "acemq jobs work shop:tasks reports"
    monkeypatch.setenv("ACEMQ_DATABASE_URL", database)
    review = "acemq outbox retired --app shop:app"
    assert await steps_of(run, *options) == {"retired": review, "unserved": worker, "schedule unserved": worker}
    assert "acemq jobs work MODULE:NAME QUEUE" in (await run("overview")).out
    assert "it waits behind the retired record s-1" in (await run("explain", "s-2", *options)).out
    outbox.location.engine.dispose()


@pytest.mark.full
async def test_a_step_names_no_database_for_the_audit_that_has_no_job_store(run, acemq_url, database, tmp_path):
    outbox = DbOutboxStore(database)
    await outbox.create()
    await outbox.close()
    async with Ledger(tmp_path, acemq_url, control="resume").running() as ledger:
        await ledger.halt(1)
        steps = await steps_of(run, "--url", acemq_url, "--database", database, "--timeout", "30s")
    assert steps["halted"] == f"acemq ordered resume ledger 0 --url {acemq_url}"


@pytest.mark.full
async def test_a_narrow_terminal_does_not_break_a_next_step(run, database, monkeypatch):
    async with Jobs(DbJobStore(database)) as jobs:
        await jobs.breakers.open("mail", by="amy")
    monkeypatch.setenv("COLUMNS", "40")
    monkeypatch.setenv("FORCE_COLOR", "1")
    assert Output(as_json=False).wraps
    lines = (await run("overview", "--jobs", database)).out.splitlines()
    assert f"  acemq jobs breakers --close mail --jobs '{database}'" in lines


@pytest.mark.parametrize("id", ["", " ", "\0", "\ud800", "x" * 1_001], ids=lambda id: ascii(id[:3]))
async def test_a_text_that_is_no_id_is_wrong_usage(run, acemq_url, id):
    ended = await run("explain", id, "--url", acemq_url)
    assert (ended.code, "give a whole id" in ended.err) == (2, True)


async def test_the_partitions_of_one_queue_have_one_entry_that_leads_to_all_their_messages(run, mq, acemq_url):
    async def decline(account: str):
        return acemq.Ack.reject("declined\nby the bank")

    async with acemq.connect(acemq_url, control="resume") as service:
        ledger = await service.ordered("ledger", str).partitions(4).keyed_by(str).declare()
        await ledger.send_many(list("abcd"))
        async with ledger.consume(decline):

            async def have_failed():
                return await mq.replay("ledger.dlq").pending() == 4

            await until_async(have_failed)
            shown = (await run("overview", "--url", acemq_url, "--timeout", "30s")).out
            items = (await run("overview", "--url", acemq_url, "--timeout", "30s", "--json")).json["items"]
        subjects = [each["subject"] for each in items if each["what"] == "dead letters"]
        assert subjects == [f"ledger.{number}.dlq" for number in range(4)]  # Scripts read these.
        (entry,) = (line for line in shown.splitlines() if "dead letters" in line)
        assert "ledger.dlq has 4 messages in 4 partitions  acemq" in entry
        assert (await paste(run, entry[entry.index("acemq dlq show") :])).out.count("declined by the bank") == 4
