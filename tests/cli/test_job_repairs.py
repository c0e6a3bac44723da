"""The commands with which an operator repairs jobs, on a SQLite file."""

import asyncio
import sys
from datetime import timedelta

import pytest

from acemq import DbJobStore, FatalError, JobContext, Jobs, MovableClock, RetryPolicy
from acemq.cli.exit_codes import ExitCode
from acemq.testing import JobsHarness
from tests.cli.test_jobs import run

HOUR = timedelta(hours=1)
PROGRAM = """
import os
from datetime import datetime
from pydantic import BaseModel
from acemq import DbJobStore, Jobs

jobs = Jobs(DbJobStore(os.environ["ACEMQ_JOBS_URL"]))

@jobs.task("send")
def send(to: str, token: str = ""): ...

class Order(BaseModel):
    number: int

@jobs.task("ship")
def ship(order: Order, at: datetime): ...
"""
APP = "--app repaired_shop:jobs"


async def acemq(line):
    return await run(*line.split())


@pytest.fixture
async def jobs(tmp_path, monkeypatch):
    monkeypatch.setenv("ACEMQ_JOBS_URL", url := f"sqlite:///{tmp_path}/jobs.db")
    monkeypatch.setenv("ACEMQ_OPERATOR", "amy")
    (tmp_path / "repaired_shop.py").write_text(PROGRAM)
    monkeypatch.syspath_prepend(tmp_path)
    async with Jobs(DbJobStore(url)) as jobs:
        yield jobs
    sys.modules.pop("repaired_shop", None)


@pytest.fixture
async def dead(jobs):
    @jobs.task("send", redact=["token"])
    async def send(job: JobContext, to: str, token: str):
        await job.step("render", lambda: 1)
        if "@" not in to or token != "hunter2":
            raise FatalError("no address")

    async with jobs.work("default"):
        await (handle := await send.enqueue("bob", "hunter2")).wait()
    return handle


async def test_a_dead_job_is_found_by_its_fault_corrected_and_requeued(jobs, dead):
    assert "correct the arguments" in (await acemq("faults")).out
    (fault,) = (await acemq("faults --json")).json["items"]
    assert dead.id in (await acemq(f"ls --fault {fault['fault']} --reason fatal")).out
    assert "no address" in (await acemq(f"attempts {dead.id}")).out
    assert (await acemq(f"show {dead.id} --json")).json["steps"] == ["render"]
    assert "To run it" in (await acemq(f"edit {dead.id} {APP} --set to=bob@example.org")).out
    assert (await acemq(f"requeue {dead.id} unknown")).code == ExitCode.PARTLY
    assert (await acemq(f"requeue {dead.id}")).code == ExitCode.REFUSED
    async with jobs.work("default"):
        assert (await dead.wait()).state == "succeeded"
    audit = (await acemq("audit --json")).json["items"]
    assert [(each["action"], each["by"]) for each in audit] == [("requeue", "amy"), ("edit_dead", "amy")]


async def test_arguments_that_no_longer_fit_are_renamed_and_the_job_is_postponed(jobs):
    handle = await jobs.task("send")(lambda address: None).enqueue("bob")
    await acemq(f"edit {handle.id} {APP} --unset address --set to=bob --priority -5 --delay 1h")
    job = await handle.get()
    assert (job.payload, job.priority, job.view) == ('{"to":"bob"}', -5, "delayed")


async def test_a_secret_is_revealed_with_an_audit_record(jobs, dead):
    assert "hunter2" in (await acemq(f"show {dead.id} --reveal --by eve")).out
    audit = (await acemq("audit")).out
    assert audit.splitlines()[1].split()[2:5] == ["eve", "reveal", dead.id]
    assert "hunter2" not in audit + (await acemq(f"show {dead.id}")).out


async def test_a_purge_needs_a_confirmation(dead):
    assert (await acemq(f"purge {dead.id}")).code == ExitCode.REFUSED
    assert (await acemq(f"purge {dead.id} --yes")).out == "1 job deleted.\n"
    assert await dead.get() is None


async def test_the_controls_of_a_queue_are_set_shown_and_removed(dead):
    async def after(*lines):
        assert [(await acemq(f"{line}")).err for line in lines] == [""] * len(lines)
        (queue,) = (await acemq("queues --json")).json["items"]
        return [queue[name] for name in ("paused_by", "cap", "keep_done", "keep_dead")], (await acemq("queues")).out

    kept = "keep default --done 1m", "keep default --dead 1h"
    facts, table = await after("pause default --note holiday", "cap default 4", "limit default 100 --per 1m", *kept)
    assert facts == ["amy", 4, 60, 3_600]
    assert all(text in table for text in ("paused by amy", "holiday", "rate limit 100"))
    facts, table = await after("resume default", "cap default none", "limit default none", "keep default --reset")
    assert (facts, table.split()[-1]) == ([None] * 4, "1")


async def test_workers_and_breakers_are_listed(jobs, dead):
    assert "no workers" in (await acemq("workers")).out
    async with jobs.work("default") as worker:
        assert (await acemq("workers")).out.splitlines()[1].split()[:5] == [worker.id, "working", "0", "of", "10"]
    await acemq("breakers --open send")
    assert (await acemq("breakers")).out.splitlines()[1].split() == ["send", "open", "–", "amy"]
    assert (await acemq("breakers --close send --json")).json["state"] == "closed"


async def test_create_makes_the_tables_that_check_asks_for(tmp_path):
    (tmp_path / "empty.db").touch()
    assert "there is no table" in (await acemq(f"check --jobs sqlite:///{tmp_path}/empty.db")).err
    store = f"--jobs sqlite:///{tmp_path}/new.db"
    assert [(await acemq(f"create {store} --json")).json["affected"] for _ in range(2)] == [1, 0]
    assert (await acemq(f"check {store}")).code == ExitCode.DONE


async def test_wrong_usage_changes_nothing_and_says_what_to_do(jobs, dead):
    advice = {
        "edit ID": "changes nothing",
        "edit ID --set to": "NAME=VALUE",
        "edit ID --set to=a": "--app",
        f"edit ID {APP} --set to=5": "do not fit",
        f"edit ID {APP} --unset cc": "it has: to, token",
        "edit ID --delay 1h": "requeue",
        "requeue ID --priority 101": "100",
        "pause misspelt": "misspelt",
        "cap default many": "whole number",
        "limit default 0": "0",
        "keep default": "--reset",
        "keep default --done 2d --dead 1d": "shorter",
        "breakers --open a --close a": "not both",
        "show nothing --reveal": "no job",
        f"ls {APP} --prefix x": "leave out",
    }
    for line, text in advice.items():
        ended = await acemq(line.replace("ID", dead.id))
        assert (ended.code, ended.out, text in ended.err) == (ExitCode.USAGE, "", True), (line, ended)
    assert not (await jobs.audit.page()).rows


async def test_show_has_the_whole_life_of_a_job_in_order(jobs, tmp_path):
    """JC-67."""
    clock = MovableClock()

    def harness():
        store = DbJobStore(f"sqlite:///{tmp_path}/jobs.db", clock=clock)
        return JobsHarness(jobs, clock=clock, store=store, patience=timedelta(milliseconds=10))

    @jobs.task("act", retry=RetryPolicy.fixed(2, HOUR), timeout=HOUR)
    async def act(job: JobContext, hang: bool):
        if job.fence == 1:
            raise OSError("down")
        if hang:
            await asyncio.Event().wait()

    async with harness() as h:
        handle = await act.options(delay=HOUR, created_by="web").enqueue(True)
        await h.advance(2.5 * HOUR)
    async with harness() as h:
        job = await h.run(handle)
        await jobs.dead.edit(job.id, revision=job.revision, by="amy", arguments={"hang": False})
        await jobs.dead.requeue(job.id, by="bob")
        await h.run(handle)

    history = (await acemq(f"show {handle.id} --json")).json["history"]
    assert [(each["at"][11:16], each["kind"], each["by"], each["attempt"], each["fence"]) for each in history] == [
        ("00:00", "enqueued", "web", None, None),
        ("01:00", "started", "harness", 1, 1),
        ("01:00", "retried", "harness", 1, 1),
        ("02:00", "started", "harness", 2, 2),
        ("02:30", "given_back", "harness", 2, 2),
        ("02:30", "started", "harness", 2, 3),
        ("03:30", "dead", "harness", 2, 3),
        ("03:30", "edit_dead", "amy", None, None),
        ("03:30", "requeue", "bob", None, None),
        ("03:30", "started", "harness", 1, 4),
        ("03:30", "succeeded", "harness", 1, 4),
    ]


async def test_arguments_of_the_types_of_a_program_are_shown_as_they_are_stored(jobs):
    given = {"order": {"number": 7}, "at": "2027-01-01T08:00:00.500000"}
    handle = await jobs.task("ship")(lambda order, at: None).enqueue(**given)
    assert '{"number":7}' in (await acemq(f"show {handle.id} {APP}")).out
    for command in ("ls", f"show {handle.id}"):
        assert (await acemq(f"{command} {APP} --json")).json["items"][0]["arguments"] == given


async def test_a_period_that_rounds_to_zero_is_not_taken_for_the_default(dead):
    assert (await acemq("limit default 1 --per 0.0001ms")).code == ExitCode.USAGE
