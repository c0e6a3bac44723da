"""Bulk acts at the command line. `ACEMQ_WRITE_GOLDEN=1` writes their golden files anew."""

import asyncio
import json
import os
import re
from pathlib import Path

import pytest

from acemq import DbJobStore, FatalError
from acemq.cli.exit_codes import ExitCode
from acemq.jobs import Jobs, Place
from acemq.ops.jobs import bulk_jobs
from tests.cli.terminal import CTRL_C, Pty
from tests.support.urls import sqlite_url
from tests.support.waiting import until

GOLDEN = Path(__file__).parent / "golden"


acemq_url = pytest.fixture(sqlite_url)


@pytest.fixture
def name():
    return "orders"


@pytest.fixture
async def jobs(tmp_path, monkeypatch):
    """Twelve dead jobs whose error is unfit for a terminal, and two pending ones."""
    monkeypatch.setenv("ACEMQ_JOBS_URL", url := f"sqlite:///{tmp_path}/jobs.db")
    monkeypatch.setenv("ACEMQ_OPERATOR", "amy")
    async with Jobs(DbJobStore(url)) as jobs:

        @jobs.task("mail")
        async def mail(number: int):
            raise FatalError("no [bold]address\x1b[2J")

        await jobs.enqueue_many(map(mail.call, range(12)))
        async with jobs.work("default", until_idle=True) as worker:
            await worker.stopped()
        await jobs.enqueue_many(map(mail.options(tags=["late"]).call, range(2)))
        yield jobs


def steady(ended, as_json):
    """Return the output without ids of jobs and times."""
    out = re.sub(r"[0-9a-f]{8}-[0-9a-f-]{27}", "0" * 36, ended.out)
    if not as_json:
        return f"{out}{ended.err}[exit {ended.code}]\n"
    return {name: value for name, value in json.loads(out or ended.err).items() if name not in ("at", "took")}


@pytest.mark.full
@pytest.mark.parametrize("form", ["txt", "json"])
async def test_previews_refusals_and_results_look_as_in_the_golden_files(run, jobs, dead, form, monkeypatch):
    monkeypatch.setattr(bulk_jobs, "MAX_ITEMS", 11)
    lines = (
        "jobs purge --task mail --dry-run",
        "jobs requeue --all --older-than 1h",
        "jobs purge --older-than 1h --yes",
        "jobs purge --reason fatal --yes",
        "jobs cancel --tag late",
        "jobs cancel --tag late --yes",
        "jobs requeue --all --yes",
        "jobs requeue --reason cancelled --yes",
        "dlq purge q-orders --yes",
        "dlq purge q-none.dlq --yes",
        f"dlq purge {dead} --where error~ --yes",
        f"dlq purge {dead} --where header.x-tenant=acme --dry-run",
        f"dlq purge {dead} --where header.x-tenant=acme --yes --by bob",
    )
    as_json = form == "json"
    shown = {line: steady(await run(*line.split(), *["--json"] * as_json), as_json) for line in lines}
    text = json.dumps(shown, indent=1) + "\n" if as_json else "\n".join(f"$ acemq {a}\n{b}" for a, b in shown.items())
    if os.environ.get("ACEMQ_WRITE_GOLDEN"):
        (GOLDEN / f"bulk.{form}").write_text(text)
    assert text == (GOLDEN / f"bulk.{form}").read_text()


async def test_a_replay_and_a_purge_are_audited_and_a_dry_run_is_not(run, jobs, dead):
    await run("replay", dead, "--dry-run")
    await run("replay", dead, "--where", "id=o-2", "--yes", "--by", "bob")
    await run("dlq", "purge", dead, "--dry-run")
    await run("dlq", "purge", dead, "--yes")
    assert [(each.by, each.action, each.target, each.affected) for each in (await jobs.audit.page()).rows] == [
        ("amy", "purge_messages", dead, 2),
        ("bob", "replay", dead, 1),
    ]


@pytest.mark.full
async def test_the_time_limit_is_for_each_call_and_not_for_the_act(run, jobs, monkeypatch):
    purge = DbJobStore.purge

    async def slowly(*given):
        await asyncio.sleep(0.3)
        return await purge(*given)

    monkeypatch.setattr(DbJobStore, "purge", slowly)
    monkeypatch.setattr(bulk_jobs, "JOBS_PER_TRANSACTION", 1)
    assert (await run("jobs", "purge", "--all", "--yes", "--timeout", "3s")).out == "12 jobs deleted.\n"


@pytest.mark.full
async def test_at_a_terminal_only_the_words_confirm(jobs, tmp_path):
    for keys, code, left in (("y\n", ExitCode.REFUSED, 12), (CTRL_C, ExitCode.INTERRUPTED, 12), ("purge 12\n", 0, 0)):
        with Pty("jobs", "purge", "--all", url="", output=tmp_path / "screen") as terminal:
            terminal.shows('To confirm, type "purge 12"')
            terminal.press(keys)
            assert (terminal.ended(), (await jobs.read.count(Place.DEAD)).value) == (code, left)


@pytest.mark.full
async def test_a_long_act_shows_its_progress_and_after_ctrl_c_its_exact_numbers(jobs, tmp_path):
    await jobs.enqueue_many(map(jobs.task("many")(lambda number: None).call, range(5_000)))
    with Pty("jobs", "cancel", "--task", "many", "--yes", url="", output=tmp_path / "screen") as terminal:
        await until(lambda: re.search(r"[1-9]\d*/5000", terminal.output))
        terminal.press(CTRL_C)
        assert terminal.ended() == ExitCode.PARTLY
        cancelled = (await jobs.read.count(Place.DEAD)).value - 12
        assert re.search(rf"\b{cancelled:,} jobs? cancelled", terminal.output)
