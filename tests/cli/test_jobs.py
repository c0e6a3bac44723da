"""`acemq jobs` on a SQLite file."""

import sqlite3
from contextlib import closing
from datetime import timedelta

import pytest

from acemq import Ack, FatalError
from acemq.cli.exit_codes import ExitCode
from acemq.jobs import JobContext
from tests.cli.job_commands import jobs as jobs
from tests.cli.job_commands import run
from tests.cli.terminal import CTRL_C, Pty
from tests.support.tiers import full_after
from tests.support.waiting import until_async

PROGRAM = """
import asyncio, contextlib, os
from acemq import DbJobStore
from acemq.jobs import JobContext, Jobs

jobs = Jobs(DbJobStore(os.environ["ACEMQ_DATABASE_URL"]))

@jobs.task("long")
async def long(stubborn):
    print("it runs", flush=True)
    while stubborn:
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.sleep(600)
    await asyncio.sleep(600)
"""


@pytest.mark.full
async def test_a_dead_job_is_shown_with_its_next_step_and_without_its_secret(jobs):
    @jobs.task("send", redact=["token"])
    async def send(to: str, token: str):
        raise FatalError("no [bold]address\x1b[2J")

    handle = await send.enqueue("amy", "hunter2")
    async with jobs.work("default"):
        await handle.wait()
    listed, shown = await run("ls", "--dead"), await run("show", handle.id)
    assert listed.out.splitlines()[1].split()[:5] == [handle.id, "send", "default", "dead:", "fatal"]
    for text in ("correct the arguments", '{"to":"amy","token":"•••"}', "no [bold]address", "Traceback"):
        assert text in shown.out
    for ended in (listed, await run("faults"), await run("attempts", handle.id)):
        assert "FatalError: no [bold]address" in ended.out
    as_json = await run("show", handle.id, "--json")
    assert [event["kind"] for event in as_json.json["history"]] == ["enqueued", "started", "dead"]
    written = listed.out + shown.out + as_json.out + (await run("ls", "--dead", "--json")).out
    assert "hunter2" not in written
    assert "\x1b" not in written


async def test_a_retrying_job_is_listed_as_such_and_cancelled_once(jobs):
    handle = await jobs.task("call")(lambda: Ack.retry("down", delay=timedelta(hours=1))).enqueue()
    async with jobs.work("default"):
        await until_async(lambda: jobs.read.attempts(handle.id))
    assert "retrying" in (await run("ls")).out
    assert (await run("cancel", handle.id, "--by", "amy", "--json")).json["affected"] == 1
    assert (await run("cancel", handle.id)).code == ExitCode.REFUSED
    assert [(act.by, act.via) for act in (await jobs.audit.page()).rows] == [("amy", "cli")]


@pytest.mark.parametrize(
    "line",
    full_after(
        2,
        [
            "show nothing",
            "cancel nothing --json",
            "ls --dead --done",
            "ls --queue ä",
            "ls --prefix a;b",
            "schema oracle",
            "ls --database memory://",
            "ls --database sqlite:///{}/misspelt.db",
        ],
    ),
)
async def test_wrong_usage_is_one_line_on_standard_error(jobs, tmp_path, line):
    ended = await run(*line.format(tmp_path).split())
    assert (ended.code, ended.out, len(ended.err.splitlines())) == (ExitCode.USAGE, "", 1)
    assert not (tmp_path / "misspelt.db").exists()


async def test_the_printed_schema_is_all_that_a_store_needs(tmp_path):
    with closing(sqlite3.connect(tmp_path / "own.db")) as database:
        database.executescript((await run("schema", "sqlite", "--prefix", "shop_")).out)
    listed = await run("ls", "--database", f"sqlite:///{tmp_path}/own.db", "--prefix", "shop_")
    assert (listed.out, listed.err) == ("There are no such jobs. --done and --dead list those that have ended.\n", "")


@pytest.mark.full
@pytest.mark.parametrize(
    ("stubborn", "code", "left"),
    [(False, ExitCode.DONE, ("pending", 0, 1)), (True, ExitCode.PARTLY, ("running", 1, 0))],
)
async def test_ctrl_c_at_a_terminal_ends_the_worker_whatever_its_handler_does(
    jobs, tmp_path, monkeypatch, stubborn, code, left
):
    (tmp_path / "shop.py").write_text(PROGRAM)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=":")
    handle = await jobs.task("long")(lambda stubborn: None).enqueue(stubborn)
    with Pty("jobs", "work", "shop:jobs", "default", "--drain", "4s", url="", output=tmp_path / "output") as terminal:
        terminal.shows("it runs")
        terminal.press(CTRL_C)
        assert terminal.ended() == code, terminal.output
    assert "Warning" not in terminal.output
    job = await handle.get()
    assert (job.state, job.attempt, job.interruptions) == left


@pytest.mark.full
async def test_a_drain_that_would_outlast_the_kill_is_refused_before_the_store_opens(tmp_path, monkeypatch):
    """JC-19"""
    (tmp_path / "shop.py").write_text(PROGRAM)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=":")
    monkeypatch.setenv("ACEMQ_DATABASE_URL", f"sqlite:///{tmp_path}/jobs.db")
    words = ("jobs", "work", "shop:jobs", "default", "--drain", "30", "--kill-after", "30s")
    with Pty(*words, url="", output=tmp_path / "output") as terminal:
        assert terminal.ended() != ExitCode.DONE
    assert "a stop can take 35 s" in terminal.output
    assert not (tmp_path / "jobs.db").exists()


async def test_a_workflow_shows_its_children_and_is_cancelled_with_them(jobs):
    child = jobs.task("child")(lambda number: None)

    @jobs.task("parent")
    async def parent(job: JobContext):
        calls = [child.call(0), *(child.options(delay=3600).call(number) for number in (1, 2))]
        await job.wait_for_jobs("all", await job.step("start", jobs.enqueue_many, calls))

    handle = await parent.enqueue()
    await jobs.run("default", until_idle=True)
    assert "1 of 3 done" in (await run("show", handle.id)).out
    dry = (await run("cancel", "--queue", "default", "--dry-run", "--json")).json
    assert (dry["affected"], dry["skipped"]) == (3, {"built_in": 1})
    assert (await run("cancel", "--task", "parent", "--children", "--yes")).code == ExitCode.USAGE
    assert "leaves 2 unfinished children. To cancel those too" in " ".join((await run("cancel", handle.id)).out.split())
    ended = await run("cancel", handle.id, "--children")
    assert (ended.code, "The job had ended before. Cancelled: 2 children." in ended.out) == (0, True)
    shown = " ".join((await run("show", handle.id)).out.split())
    assert "cancel of children It waits for a worker of queue default" in shown
    assert f"jobs requeue {handle.id} --children" in shown
    await jobs.run("default", until_idle=True)
    assert sorted(job.task for job in (await jobs.dead.page()).rows) == ["child", "child", "parent"]
    assert "cancel of children" not in (await run("show", handle.id)).out
    assert (await run("requeue", "--task", "parent", "--children")).code == ExitCode.USAGE
    said = " ".join((await run("requeue", handle.id)).out.split())
    assert ("leaves 2 cancelled children" in said, "repeat this with --children" in said) == (True, True)
    await jobs.run("default", until_idle=True)
    assert (await run("requeue", handle.id, "--children")).code == 0
    assert (await jobs.dead.page()).rows == []
