"""The commands with which an operator repairs jobs, on a SQLite file."""

import asyncio
import sys
from datetime import timedelta
from decimal import Decimal

import pytest

from acemq import DbJobStore, FatalError, MovableClock, RetryPolicy, StoreUnavailableError
from acemq.cli.exit_codes import ExitCode
from acemq.jobs import JobContext, Jobs, Place
from acemq.testing import JobsHarness
from tests.cli.job_commands import run

HOUR = timedelta(hours=1)
PROGRAM = """
import os
from datetime import datetime
from decimal import Decimal
from pydantic import BaseModel
from acemq import DbJobStore
from acemq.jobs import Jobs

jobs = Jobs(DbJobStore(os.environ["ACEMQ_JOBS_URL"]))

@jobs.task("send")
def send(to: str, token: str = ""): ...

class Order(BaseModel):
    number: int

@jobs.task("ship")
def ship(order: Order, at: datetime): ...

@jobs.task("refund")
def refund(amount: Decimal): ...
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


@pytest.mark.full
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


@pytest.fixture
async def fault(jobs, dead):
    """A fault of 120 jobs, beside that of `dead`."""

    @jobs.task("print")
    async def print_page(page: int):
        raise FatalError("no paper")

    await jobs.enqueue_many(print_page.call(page) for page in range(120))
    async with jobs.work("default", concurrency=120, until_idle=True) as worker:
        await worker.stopped()
    return (await jobs.dead.faults())[0].fault


@pytest.mark.full
async def test_all_jobs_of_a_fault_are_requeued_after_a_preview_and_at_a_rate(jobs, dead, fault):
    dry = (await acemq(f"requeue --fault {fault} --dry-run --json")).json
    assert (dry["affected"], dry["dry"]) == (120, True)
    unasked = await acemq(f"requeue --fault {fault}")
    assert (unasked.code, "Requeue 120 dead jobs?" in unasked.err) == (ExitCode.REFUSED, True)
    assert not (await jobs.audit.page()).rows

    began = await jobs.store.now()
    done = await acemq(f"requeue --fault {fault} --rate 0.1 --delay 1h --priority 5 --yes")
    assert (done.code, done.out.strip()) == (ExitCode.DONE, "120 jobs requeued.")
    assert [job.id for job in (await jobs.dead.page()).rows] == [dead.id]
    waiting = (await jobs.read.page(Place.ACTIVE, most=200)).rows
    due = sorted(job.due_at - began for job in waiting)
    assert {job.priority for job in waiting} == {5}
    assert HOUR <= due[0] <= due[-1] - timedelta(seconds=1_190)


@pytest.mark.full
async def test_a_requeue_that_loses_its_store_says_how_far_it_came(jobs, fault, monkeypatch):
    requeue = DbJobStore.requeue

    async def only_full_batches(self, ids, *rest):
        if len(ids) < 100:
            raise StoreUnavailableError("the database is away")
        return await requeue(self, ids, *rest)

    with monkeypatch.context() as patch:
        patch.setattr(DbJobStore, "requeue", only_full_batches)
        cut = await acemq(f"requeue --fault {fault} --yes")
    assert (cut.code, cut.err) == (ExitCode.PARTLY, "the database is away\n")
    assert cut.out.splitlines() == [
        "100 jobs requeued.",
        "For 20 there was no answer; they may or may not be requeued.",
        "20 left; the same command continues.",
    ]
    assert (await acemq(f"requeue --fault {fault} --yes --json")).json["affected"] == 20


@pytest.mark.full
async def test_the_beginning_of_an_id_is_enough_to_read_a_job_but_not_to_change_it(jobs, dead):
    await jobs.task("other")(lambda: None).enqueue()
    assert dead.id in (await acemq(f"show {dead.id[:20]}")).out
    assert "no address" in (await acemq(f"attempts {dead.id[:20]}")).out
    assert "2 jobs begin with" in (await acemq(f"show {dead.id[:1]}")).err
    assert "give its whole id" in (await acemq("show ffff")).err
    assert "give its whole id" in (await acemq(f"cancel {dead.id[:20]}")).err


async def test_arguments_that_no_longer_fit_are_renamed_and_the_job_is_postponed(jobs):
    handle = await jobs.task("send")(lambda address: None).enqueue("bob")
    await acemq(f"edit {handle.id} {APP} --unset address --set to=bob --priority -5 --delay 1h")
    job = await handle.get()
    assert (job.payload, job.priority, job.view) == ('{"to":"bob"}', -5, "delayed")


async def test_a_job_is_enqueued_for_later_and_then_made_due(jobs):
    words = '--set order={"number":7} --set at=2027-01-01T08:00:00 --queue express --priority 3 --delay 1h'
    id = (await acemq(f"enqueue ship {APP} {words} --json")).json["id"]
    job = await jobs.get(id)
    assert (job.queue, job.priority, job.created_by, job.view) == ("express", 3, "amy", "delayed")
    assert job.arguments == {"order": {"number": 7}, "at": "2027-01-01T08:00:00"}
    assert (await acemq(f"edit {id} --now")).code == ExitCode.DONE
    assert (await jobs.get(id)).due_at <= await jobs.store.now()
    assert [(each.action, each.sample) for each in (await jobs.audit.page()).rows] == [
        ("edit", (id,)),
        ("enqueue", (id,)),
    ]


@pytest.mark.full
async def test_a_secret_is_revealed_with_an_audit_record(jobs, dead):
    assert "hunter2" in (await acemq(f"show {dead.id} --reveal --by eve")).out
    audit = (await acemq("audit")).out
    assert audit.splitlines()[1].split()[2:5] == ["eve", "reveal", dead.id]
    assert "hunter2" not in audit + (await acemq(f"show {dead.id}")).out


async def test_a_purge_needs_a_confirmation(dead):
    assert (await acemq(f"purge {dead.id}")).code == ExitCode.REFUSED
    assert (await acemq(f"purge {dead.id} --yes")).out == "1 job deleted.\n"
    assert await dead.get() is None


@pytest.mark.full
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


@pytest.mark.full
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
    checked = await acemq(f"check {store}")
    assert (checked.code, f"at sqlite:///{tmp_path}/new.db (table acemq_" in checked.out) == (ExitCode.DONE, True)


@pytest.mark.full
async def test_wrong_usage_changes_nothing_and_says_what_to_do(jobs, dead):
    advice = {
        "edit ID": "changes nothing",
        "edit ID --set to": "NAME=VALUE",
        "edit ID --set to=a": "--app",
        f"edit ID {APP} --set to=5": "do not fit",
        f"edit ID {APP} --unset cc": "it has: to, token",
        "edit ID --delay 1h": "requeue",
        "requeue ID --priority 101": "100",
        "edit ID --now": "requeue",
        "edit ID --now --delay 1h": "exclude each other",
        "enqueue send": "--app",
        f"enqueue sned {APP}": "the tasks are: refund, send, ship",
        f"enqueue send {APP}": "its parameters are: to, token",
        f"enqueue send {APP} --set to=5": "do not fit",
        "cancel --yes": "no jobs are selected",
        "cancel ID --all": "not both",
        "purge --yes": "no jobs are selected",
        "purge --queue= --yes": "queue",
        "purge --tag= --yes": "tag",
        "purge --all --task send --yes": "leave it out",
        "purge --older-than 99999d --yes": "ten years",
        "requeue --all --rate nan --yes": "0.001",
        "requeue --all --priority 101": "100",
        "requeue": "no jobs are selected",
        "requeue ID --fault 3fa91c02": "not both",
        "requeue ID --dry-run": "is for a filter",
        "requeue --fault 3fa91c02 --yes": "acemq jobs faults",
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


@pytest.mark.full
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


async def test_show_has_the_options_of_the_call_and_no_expiry_after_a_requeue(jobs):
    task = jobs.task("t")(lambda: None).options(expires_in=HOUR, timeout=2 * HOUR, headers={"tenant": "acme"})
    handle = await task.enqueue()
    facts = dict(line.split(maxsplit=1) for line in (await acemq(f"show {handle.id}")).out.splitlines() if line)
    assert f"{((await handle.get()).created_at + HOUR).astimezone():%H:%M:%S}" in facts["expires"]
    assert (facts["timeout"].strip(), facts["headers"].strip()) == ("7200.0 s", '{"tenant":"acme"}')
    await handle.cancel()
    await jobs.dead.requeue(handle.id, by="amy")
    assert "expires" not in (await acemq(f"show {handle.id}")).out


async def test_a_period_that_rounds_to_zero_is_not_taken_for_the_default(dead):
    assert (await acemq("limit default 1 --per 0.0001ms")).code == ExitCode.USAGE


async def test_the_jobs_of_one_fault_are_told_apart_by_their_error(jobs):
    @jobs.task("call")
    async def call(status: int):
        raise FatalError(f"provider answered HTTP {status}")

    await jobs.enqueue_many(call.call(each) for each in (503, 401, 503, 429))
    await jobs.run("default", until_idle=True)
    assert "provider answered HTTP #" in (await acemq("faults")).out
    (fault,) = (await acemq("faults --where error~503 --json")).json["items"]
    assert (fault["count"], fault["text"]) == (2, "provider answered HTTP 503")
    listed = await acemq(f"ls --fault {fault['fault']} --where error~503")
    assert ("error~503" in listed.out, "HTTP 401" in listed.out) == (True, False)
    assert (await acemq("purge --where error=401 --yes")).code == ExitCode.USAGE
    await acemq("requeue --where error~503 --yes")
    await acemq("purge --where error~401 --yes")
    assert [each.arguments["status"] for each in (await jobs.dead.page()).rows] == [429]
    assert (await jobs.read.count(Place.ACTIVE)).value == 2


async def test_an_edit_keeps_the_digits_of_a_decimal(jobs):
    @jobs.task("refund")
    def refund(amount: Decimal): ...

    handle = await refund.enqueue(Decimal(1))
    await acemq(f"edit {handle.id} {APP} --set amount=12345678901234567.89")
    assert (await handle.get()).arguments == {"amount": Decimal("12345678901234567.89")}
