"""`acemq schedules` on a SQLite file."""

import asyncio
import sqlite3
from contextlib import closing
from datetime import UTC, datetime, timedelta

import pytest
from typer.testing import CliRunner

from acemq import DbJobStore, MovableClock
from acemq.cli.commands import app
from acemq.cli.exit_codes import ExitCode
from acemq.jobs import Jobs, Scope
from tests.cli.conftest import Ended
from tests.support.tiers import full_after


async def run(*words, code=ExitCode.DONE):
    result = await asyncio.to_thread(CliRunner().invoke, app, ("schedules", *words), catch_exceptions=False)
    assert result.exit_code == code, result.output
    assert "hunter2" not in result.output
    return Ended(result.exit_code, result.stdout, result.stderr)


@pytest.fixture(autouse=True)
async def jobs(tmp_path, monkeypatch):
    monkeypatch.setenv("ACEMQ_JOBS_URL", url := f"sqlite:///{tmp_path}/jobs.db")
    async with Jobs(DbJobStore(url), node="web-1") as jobs:

        @jobs.task("send", redact=["token"])
        async def send(token: str): ...

        jobs.schedule("leap", "0 2 29 2 *", send.call("hunter2"), zone="Asia/Tokyo")
        jobs.schedule("local", "@daily", send.call("hunter2"), scope=Scope.NODE, enabled=False)
        await (await jobs.work("default")).close()
        yield jobs


@pytest.mark.full
async def test_schedules_are_shown_with_their_next_times():
    _, leap, local = (await run("ls")).out.splitlines()
    assert "0 2 29 2 *  Asia/Tokyo" in leap
    assert local.split() == ["local", "@daily", "UTC", "disabled", "send"]
    assert "•••" in (await run("show", "leap")).out
    assert (await run("next", "leap", "--count", "3")).out.count("-02-29 02:00:00+0900") == 3
    assert "is disabled" in (await run("next", "local")).out
    listed, shown, due = [
        (await run(*each.split(), "--json")).json["items"][0] for each in ("ls", "show leap", "next leap")
    ]
    assert listed == shown
    assert shown["next_due"] == due
    assert " ".join(shown) == (
        "name cron zone call misfire window tolerance overlap scope node_timeout enabled version declared revision "
        "edited_by edited_at checked_until unreadable next_due overdue_since"
    )


async def test_a_second_manual_run_needs_force():
    assert "no recorded occurrences" in (await run("history", "leap")).out
    (job,) = (await run("trigger", "leap", "--by", "amy", "--json")).json["sample"]
    assert job in (await run("trigger", "leap", code=ExitCode.REFUSED)).err
    await run("trigger", "leap", "--force")
    assert f"job {job}, triggered by amy" in (await run("history", "leap")).out
    newest, _ = (await run("history", "leap", "--json")).json["items"]
    assert " ".join(newest) == "id name scope due_at outcome job_id count made_at triggered_by"


async def test_only_a_schedule_per_node_is_triggered_for_a_node(jobs):
    assert "--node" in (await run("trigger", "local", code=ExitCode.USAGE)).err
    await run("trigger", "leap", "--node", "web-2", code=ExitCode.USAGE)
    (job,) = (await run("trigger", "local", "--node", "web-2", "--json")).json["sample"]
    assert (await jobs.get(job)).node == "web-2"


@pytest.mark.full
async def test_changes_are_audited(jobs):
    changed = [(await run(each, "leap", "--json")).json["affected"] for each in ("disable", "disable", "enable")]
    assert changed == [1, 0, 1]
    assert "position 3" in (await run("edit", "leap", "--cron", "0 24 * * *", code=ExitCode.USAGE)).err
    assert "'0 4 * * *' in Asia/Tokyo" in (await run("edit", "leap", "--cron", "0 4 * * *")).out
    await run("remove", "leap", code=ExitCode.REFUSED)
    await run("remove", "leap", "--yes")
    audit = [(each.action, each.via) for each in (await jobs.audit.page()).rows]
    assert audit == [("remove_schedule", "cli"), *[("edit_schedule", "cli")] * 3]


@pytest.mark.parametrize("command", full_after(2, ["show", "next", "history", "trigger", "enable", "remove"]))
async def test_an_unknown_name_is_wrong_usage(command):
    assert "no schedule 'nope'" in (await run(command, "nope", code=ExitCode.USAGE)).err


@pytest.mark.full
@pytest.mark.parametrize(
    "damage", ["zone = 'Mars/' || char(27)", "misfire = 'other'", "job_options = '{'", "tolerance = 'x'"]
)
async def test_an_unreadable_schedule_stops_no_worker_and_can_be_seen_and_removed(jobs, tmp_path, damage):
    with closing(sqlite3.connect(tmp_path / "jobs.db")) as database, database:
        database.execute(f"UPDATE acemq_job_schedules SET {damage} WHERE name = 'leap'")
    await (await jobs.work("default")).close()
    assert (await jobs.health()).status == "degraded"
    listed = (await run("ls")).out
    assert [line.split()[0] for line in listed.splitlines()] == ["SCHEDULE", "leap", "local", "leap:"]
    assert "\x1b" not in listed + (await run("show", "leap")).out
    if not damage.startswith("zone"):  # both would use default options in place of the stored ones
        await run("trigger", "leap", code=ExitCode.USAGE)
        await run("disable", "leap", code=ExitCode.USAGE)
    await run("remove", "leap", "--yes")
    assert (await jobs.health()).status == "up"


@pytest.mark.full
async def test_a_schedule_without_a_worker_is_overdue_until_its_times_are_made_up(tmp_path):
    clock = MovableClock(datetime.now(UTC) - timedelta(days=2, minutes=5))
    first = (clock.now() + timedelta(days=1)).replace(second=0, microsecond=0)
    async with Jobs(DbJobStore(f"sqlite:///{tmp_path}/jobs.db", clock=clock), clock=clock) as past:

        @past.task("report")
        async def report(): ...

        cron = f"{first.minute} {(first.hour + 9) % 24} * * *"
        await past.schedules.save("night", cron, report.call(), zone="Asia/Tokyo", overlap="allow", by="amy")

    assert "night is overdue" in (await run("ls", code=ExitCode.ATTENTION)).out
    (shown,) = (await run("show", "night", "--json", code=ExitCode.ATTENTION)).json["items"]
    assert datetime.fromisoformat(shown["overdue_since"]) == first

    in_tokyo = f"{first + timedelta(days=1, hours=9):%Y-%m-%d %H:%M}"
    await run("trigger", "night", "--for", in_tokyo)
    assert "was made for" in (await run("trigger", "night", "--for", in_tokyo, code=ExitCode.REFUSED)).err
    await run("ls", code=ExitCode.ATTENTION)
    await run("trigger", "night", "--for", shown["overdue_since"])
    assert "overdue" not in (await run("ls")).out


@pytest.mark.full
@pytest.mark.parametrize("time", ["yesterday", "2024-02-29T02:01", "2096-02-29T02:00", "0001-01-01", "9999-12-31"])
async def test_a_run_for_another_time_than_a_past_due_one_is_wrong_usage(time):
    assert "time" in (await run("trigger", "leap", "--for", time, code=ExitCode.USAGE)).err
    assert "no recorded occurrences" in (await run("history", "leap")).out
