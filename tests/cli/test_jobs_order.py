"""What `acemq jobs` says of jobs with a lock or with dependencies."""

from acemq import DbJobStore
from acemq.jobs import Jobs
from tests.cli.job_commands import run


async def test_blocked_jobs_are_shown_with_what_they_wait_for(tmp_path, monkeypatch):
    """JC-67."""
    monkeypatch.setenv("ACEMQ_DATABASE_URL", url := f"sqlite:///{tmp_path}/jobs.db")
    async with Jobs(DbJobStore(url)) as jobs:
        task = jobs.task("t")(lambda: None)
        calls = [task.options(lock="acct-7").call()] * 7
        first, second, *_, last = await jobs.enqueue_many([*calls, task.options(after=range(7)).call()])
    states = [line.split()[3] for line in (await run("ls")).out.splitlines()[1:]]
    assert states == ["waiting", *["locked"] * 6, "unserved"]
    assert "6 locked, 1 waiting" in (await run("queues")).out
    assert "acct-7" in (await run("show", second.id)).out
    assert "and 2 more" in " ".join((await run("show", last.id)).out.split())

    await run("cancel", first.id)
    shown = " ".join((await run("show", last.id)).out.split())
    assert "dead: dependency" in shown
    assert f"its dependency {first.id} did not succeed" in shown
    refused = await run("requeue", last.id)
    assert "requeue that one" in refused.out + refused.err
