"""`acemq jobs ls` with `--retrying`, `--arg` and `--after`."""

from datetime import timedelta

import pytest

from acemq import Ack
from acemq.cli.exit_codes import ExitCode
from tests.cli.job_commands import jobs as jobs
from tests.cli.job_commands import run
from tests.support.tiers import full_after
from tests.support.waiting import until_async


@pytest.mark.full
async def test_ls_finds_retrying_jobs_and_arguments_and_goes_on(jobs):
    @jobs.task("send", redact=["token"])
    async def send(order_id: int, token: str):
        return Ack.retry("down", delay=timedelta(hours=1))

    failed = await send.enqueue(42, "hunter2")
    async with jobs.work("default"):
        await until_async(lambda: jobs.read.attempts(failed.id))
    newer = await send.enqueue(42, "hunter2")
    await send.enqueue(421, "hunter2")

    listed = (await run("ls", "--retrying", "--reason", "transient")).out
    assert failed.id in listed
    assert '{"order_id":42,"token":"•••"}' in listed
    assert "Found 1 among 3 jobs." in (await run("ls", "--retrying")).out
    assert "Found 0 among 3 jobs." in (await run("ls", "--arg", "token=hunter2")).out
    first = (await run("ls", "--arg", "order_id=42", "--limit", "1", "--json")).json
    rest = (await run("ls", "--arg", "order_id=42", "--after", first["next"], "--json")).json
    assert [[job["id"] for job in each["items"]] for each in (first, rest)] == [[newer.id], [failed.id]]
    assert (first["looked_at"], rest["next"]) == (2, None)


@pytest.mark.parametrize(
    "words", full_after(2, ["--retrying --done", "--after x", "--after 2027-01-01,x", "--after 2027-01-01T00Z,"])
)
async def test_ls_refuses_what_cannot_be_listed(jobs, words):
    assert (await run("ls", *words.split())).code == ExitCode.USAGE
