"""What the commands say of suspended jobs and of groups, and `acemq jobs signal`. They do not have the program."""

import json
from dataclasses import dataclass
from datetime import timedelta

import pytest

from acemq import RetryPolicy
from acemq.jobs import Dedupe, JobContext, Rate, Until
from acemq.ops.attention.jobs import job_findings
from acemq.ops.attention.schedules import schedule_findings
from acemq.ops.base.sources import Sources
from acemq.ops.explain import explain
from tests.cli.job_commands import jobs as jobs
from tests.cli.job_commands import run
from tests.support.tiers import full_after


@dataclass
class Approval:
    by: str


async def suspended(jobs, timeout=None):
    @jobs.task("order", keep_result=60)
    async def order(job: JobContext) -> str:
        return (await job.wait_for("approval", Approval, timeout=timeout)).by

    handle = await order.options(group="acme").enqueue()
    await jobs.run("default", until_idle=True)
    return handle


async def said(*words):
    return " ".join((await run(*words)).out.split())


@pytest.mark.parametrize("timeout", full_after(1, [None, timedelta(days=3)]))
async def test_a_suspended_job_says_what_it_waits_for_and_needs_no_attention(jobs, timeout):
    handle = await suspended(jobs, timeout)
    shown, job = await said("show", handle.id), await handle.get()
    explained = " ".join(each.detail for each in (await explain(Sources(jobs=jobs), handle.id)).events)

    assert "suspended for approval" in await said("ls")
    assert "note waits for signal 'approval'" in shown
    assert "group acme" in shown
    assert "timeline 1 wait open" in shown
    for text in (shown, explained):
        assert "signal 'approval' of type Approval" in text
        assert "since" in text
        assert (f"{job.due_at:%Y-%m-%d}" in text) is (timeout is not None)
    assert (await job_findings(jobs, schedule_findings)).entries == ()
    assert ((await jobs.health()).status, (await run("queues")).code) == ("up", 0)


@pytest.mark.full
async def test_a_signal_is_checked_and_audited_and_counts_once(jobs):
    handle = await suspended(jobs)
    before = await handle.get()
    for words, cause in [
        ((handle.id, "approval", "yes"), "not JSON"),
        ((handle.id, "approval", '{"by": 7}'), "not of type Approval"),
        ((handle.id, "approval"), "not of type Approval"),
        ((handle.id, ""), "signal name"),
        (("unknown", "approval", "1"), "there is no job"),
    ]:
        refused = await run("signal", *words)
        assert (refused.code, cause in refused.err) == (2, True), refused.err
    assert await handle.get() == before

    assert "Now it waits for: 'approval'" in await said("signal", handle.id, "aproval", "--by", "bob")
    good = ("signal", handle.id, "approval", '{"by": "amy"}', "--by", "amy")
    assert "is sent" in await said(*good)
    assert json.loads((await run(*good, "--json")).out)["affected"] == 0
    await jobs.run("default", until_idle=True)
    assert await handle.result() == "amy"
    audit = [(each.by, each.action, each.detail) for each in (await jobs.audit.page()).rows]
    assert audit == [("amy", "signal", "approval"), ("bob", "signal", "aproval")]
    late = await run(*good)
    assert (late.code, "has succeeded already" in late.err) == (1, True)


async def test_a_signal_by_key_is_kept_for_a_job_that_has_failed(jobs):
    errors = [ConnectionError()]

    @jobs.task("order", keep_result=60, retry=RetryPolicy.none())
    async def order(job: JobContext) -> int:
        if errors:
            raise errors.pop()
        return await job.wait_for("paid", int)

    handle = await order.options(dedupe=Dedupe("o-7", until=Until.DONE)).enqueue()
    await jobs.run("default", until_idle=True)
    assert (await handle.get()).reason == "transient"
    without_id = await run("signal", "o-7", "paid", "49", "--task", "order")
    assert (without_id.code, "needs --id" in without_id.err) == (2, True)
    unknown = await run("signal", "o-8", "paid", "49", "--task", "order", "--id", "a")
    assert (unknown.code, "check the key and the task's name" in unknown.err) == (1, True)
    assert "add --task" in (await run("signal", "o-7", "paid", "49")).err
    assert f"job {handle.id} is dead" in await said("signal", "o-7", "paid", "49", "--task", "order", "--id", "a")
    await jobs.dead.requeue(handle.id, by="amy")
    await jobs.run("default", until_idle=True)
    assert await handle.result() == 49


async def test_held_groups_are_shown_with_the_end_of_their_hold_and_need_no_attention(jobs):
    task = jobs.task("t", group_rate=Rate(10, per=3_600))(lambda: None)
    await jobs.enqueue_many([task.options(group="acme", cost=10).call()] * 2)
    await jobs.run("default", until_idle=True)
    (group,) = json.loads((await run("groups", "default", "--json")).out)["items"]
    assert group["held_until"] is not None
    assert "HELD UNTIL acme 1 0 20" in await said("groups", "default")
    assert "1 held group" in await said("queues")
    found = await job_findings(jobs, schedule_findings)
    assert (found.entries, found.notes) == ((), ())
    assert "holds 1 group, such as acme for " in found.holds[0]


async def test_the_list_of_groups_names_the_command_that_ends_a_hold(jobs):
    task = jobs.task("t", group_rate=Rate(10, per=3_600))(lambda: None)
    _, held = await jobs.enqueue_many([task.options(group="acme", cost=10).call()] * 2)
    await jobs.run("default", until_idle=True)
    assert "held because its group has used up its rate" in await said("show", held.id)
    assert "acemq jobs reset-group default GROUP" in await said("groups", "default")
    assert "is no longer held" in await said("reset-group", "default", "acme", "--by", "amy")
    assert [each.held_until for each in await jobs.queues.groups("default")] == [None]
    assert [(each.by, each.action, each.detail) for each in (await jobs.audit.page()).rows] == [
        ("amy", "reset_group", "acme")
    ]
    assert (await run("reset-group", "other", "acme")).code == 2


@pytest.mark.full
async def test_the_largest_groups_and_their_cap(jobs):
    task = jobs.task("t")(lambda: None)
    await jobs.enqueue_many(task.options(group=name).call() for name in ("small", "large", "large", "x\x1b[2J"))
    assert "large 2 0 There is no group cap" in await said("groups", "default", "--limit", "1")
    assert "\x1b" not in await said("groups", "default")

    assert "at most 2 jobs of each group" in await said("cap", "default", "2", "--per-group")
    assert "group cap 2" in await said("queues")
    assert json.loads((await run("groups", "default", "--json")).out)["group_cap"] == 2
    for words in (("groups", "other"), ("cap", "other", "1", "--per-group"), ("cap", "default", "0", "--per-group")):
        assert (await run(*words)).code == 2
    await run("cap", "default", "none", "--per-group")
    assert [(each.cap, each.group_cap) for each in await jobs.queues.all()] == [(None, None)]
