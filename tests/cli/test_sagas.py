"""What operators see of sagas, without the program that defines them."""

import sqlite3
from contextlib import closing
from datetime import timedelta

import pytest

from acemq import DbJobStore, FatalError
from acemq.jobs import Actor, Jobs
from acemq.ops.attention.jobs import job_findings
from acemq.ops.attention.schedules import schedule_findings
from acemq.ops.base.sources import Sources
from acemq.ops.explain import explain
from tests.cli.job_commands import run
from tests.jobs.program import IN_AN_HOUR, times
from tests.jobs.shop_saga import Shop
from tests.jobs.worker.saga_runs import AWAY, ORDER, waits_for_retry


@pytest.fixture
async def operator(tmp_path, monkeypatch):
    monkeypatch.setenv("ACEMQ_JOBS_URL", url := f"sqlite:///{tmp_path}/jobs.db")
    async with Jobs(DbJobStore(url)) as jobs:
        yield jobs


@pytest.fixture
async def ids(operator):
    """One saga for each reason. The cancel is the store's alone, as after a crash within `jobs.cancel`."""
    shop, handles = Shop(), {}
    async with Jobs(operator.store) as jobs:
        placing = jobs.saga(shop.saga("abc", attempts=1), retry=IN_AN_HOUR)
        shop.troubles = {"c": [FatalError("no courier"), FatalError("no courier"), AWAY], "-b": [AWAY]}
        async with jobs.work("default", **times()):
            for reason in ("unresolved", "compensated"):
                handles[reason] = await placing.enqueue(ORDER)
                await handles[reason].wait(timedelta(minutes=1))
            handles["cancelled"] = await placing.enqueue(ORDER)
            await waits_for_retry(handles["cancelled"])
        await jobs.store.cancel(handles["cancelled"].id, Actor(by="amy"))
    return {reason: handle.id for reason, handle in handles.items()}


@pytest.mark.full
async def test_show_and_explain_have_the_steps_and_what_was_undone(operator, ids):
    printed = (await run("show", ids["compensated"])).out
    assert "a undone, b undone, c failed" in printed
    assert "of any number" not in printed  # each step has a limit
    shown = (await run("show", ids["cancelled"], "--json")).json
    assert shown["saga"] == {"steps": {"a": "done", "b": "done"}, "is_half_done": True}
    assert shown["next_step"] == "the saga is half done; requeue to undo its steps"
    last = (await explain(Sources(jobs=operator), ids["unresolved"])).events[-1]
    assert (last.kind, last.detail) == ("saga", "half done: a undone, b unresolved, c failed")


@pytest.mark.full
async def test_the_attention_list_has_half_done_sagas_and_no_compensated_ones(operator, ids):
    other = operator.task("other")(lambda: None)
    for handle in await operator.enqueue_many([other.call()] * 50):  # these must not hide the sagas
        await operator.cancel(handle.id, by="amy")
    assert [
        (each.what, each.subject, each.detail) for each in (await job_findings(operator, schedule_findings)).entries
    ] == [
        ("half done", ids["cancelled"], "saga.place is dead as cancelled: a done, b done"),
        ("half done", ids["unresolved"], "saga.place is dead as unresolved: a undone, b unresolved, c failed"),
    ]


async def test_the_attention_list_has_a_saga_that_an_older_version_has_just_cancelled(operator, ids, tmp_path):
    with closing(sqlite3.connect(tmp_path / "jobs.db")) as database, database:
        assert database.execute("UPDATE acemq_jobs_dead SET fault = NULL WHERE id = ?", [ids["cancelled"]]).rowcount
    entries = (await job_findings(operator, schedule_findings)).entries
    assert [each.subject for each in entries] == [ids["unresolved"], ids["cancelled"]]


@pytest.mark.full
async def test_a_purge_deletes_a_half_done_saga_only_by_its_id(operator, ids):
    done = await run("purge", "--all", "--yes")
    assert "neither done nor undone" in done.out + done.err
    await run("purge", ids["cancelled"], "--yes")
    assert [job.id for job in (await operator.dead.page()).rows] == [ids["unresolved"]]
