"""Stored schedules that another build has left behind."""

import asyncio

import pytest
from msgspec.structs import replace

from acemq import RetryPolicy, ScheduleConflictError
from acemq.jobs import Scope
from acemq.jobs.schedules.declaring import change_of
from acemq.jobs.stores.rules import PAGE_LIMIT
from acemq.ops.attention.schedules import check_schedule
from acemq.testing import JobsHarness
from tests.support.tiers import full_after
from tests.support.waiting import until

NOT_DECLARED = "no running worker declares it; import its module in a worker's program, or remove it"


async def plain() -> None: ...
async def with_token(token: str = "") -> None: ...


def build(sim, *names, task="bill", function=plain, arguments=(), node="", redact=(), **options):
    jobs = sim.program(node=node)
    call = jobs.task(task, redact=redact)(function).call(*arguments)
    for name in names:
        jobs.schedule(name, "* * * * *", call, **options)
    return jobs


async def deploy_and_stop(jobs):
    await (await jobs.work("default")).close()


async def health(jobs):
    return next((part.status, part.detail) for part in (await jobs.health()).parts if part.name == "jobs.schedules")


async def made(jobs, name):
    return sum(each.outcome == "made" for each in (await jobs.schedules.occurrences(name)).rows)


@pytest.mark.parametrize(
    ("change", "cause"),
    full_after(
        1,
        [
            ({"task": "bill.v2"}, "names task 'bill.v2', which this program lacks"),
            ({"function": with_token, "arguments": ["t"]}, "has arguments that do not fit task 'bill'"),
            ({"scope": Scope.NODE, "node": "web-1"}, "this program has no node name"),
        ],
    ),
)
async def test_a_schedule_that_a_rollback_has_stopped_is_reported_once(sim, caplog, change, cause):
    await deploy_and_stop(build(sim, "s", version=2, **change))
    old = build(sim, "s", "other")
    await old.work("default")
    await old.work("default")
    status, detail = await health(old)
    assert (status, cause in detail, detail.endswith("declare it with version=3")) == ("degraded", True, True)
    await sim.advance(120)
    assert [cause in text for text in sim.said("schedule.stalled")] == [True]
    assert caplog.text.count(cause) == 1
    assert (await made(old, "s"), await made(old, "other"), sim.said("dead")) == (0, 2, [])

    await build(sim, "s", version=3).work("default")
    await sim.advance(60)
    assert (await health(old), await made(old, "s") > 0) == (("up", ""), True)


async def test_a_program_without_a_node_name_leaves_schedules_of_nodes_to_the_workers(sim):
    await deploy_and_stop(build(sim, "s", scope=Scope.NODE, node="worker-1"))
    assert (await build(sim, "s", scope=Scope.NODE).health()).status == "up"


async def test_a_build_that_cannot_start_stores_none_of_its_schedules(sim):
    await deploy_and_stop(build(sim, "b", "c"))
    new = sim.program()
    call = new.task("bill")(plain).call()
    for name, version in {"a": 1, "b": 2, "c": 1}.items():
        new.schedule(name, "@daily", call, version=version)
    with pytest.raises(ScheduleConflictError, match="'c'"):
        await new.work("default")
    assert [(each.name, each.version) for each in await new.schedules.all()] == [("b", 1), ("c", 1)]


async def test_a_start_reads_the_schedules_by_pages_and_writes_only_those_that_differ(sim):
    names = [f"s{number}" for number in range(PAGE_LIMIT + 1)]
    await deploy_and_stop(build(sim, *names))
    await deploy_and_stop(same := build(sim, *names))
    await deploy_and_stop(more := build(sim, *names, "new"))
    counted = ("schedule", "schedules", "save_schedule")
    assert [same.store.calls[each] for each in counted] == [0, 2, 0]
    assert [more.store.calls[each] for each in counted] == [0, 4, 1]


async def test_a_declaration_is_compared_with_one_that_another_program_has_just_stored(sim):
    late = build(sim, "s", version=2)
    late.store.slow.add("schedules")
    starting = asyncio.create_task(deploy_and_stop(late))
    await until(lambda: late.store.calls["schedules"])
    await deploy_and_stop(build(sim, "s"))
    late.store.responds.set()
    await starting
    assert [(each.version, each.revision) for each in await late.schedules.all()] == [(2, 2)]


async def test_a_conflict_after_the_start_stops_no_other_declaration(sim):
    await deploy_and_stop(build(sim, "a"))
    call = sim.jobs.task("bill")(plain).call()
    await sim.jobs.work("default")
    sim.jobs.schedule("a", "@daily", call)
    sim.jobs.schedule("b", "* * * * *", call)
    await sim.advance(60)
    assert await made(sim.jobs, "b") == 1


async def test_a_stored_expression_that_is_refused_now_stops_nothing_else(sim):
    jobs = build(sim, "s")
    saved = await jobs.schedules.save("aws", "@daily", jobs.task("other")(plain).call(), by="amy")
    await sim.store.save_schedule(change_of(saved, replace(saved, cron="0 6 * * ? *")))
    await jobs.work("default")
    await sim.advance(120)
    (text,) = sim.said("schedule.stalled")
    assert "'aws'" in text
    assert "'?' only in a day field" in text
    assert ((await health(jobs))[0], await made(jobs, "s")) == ("degraded", 2)
    await jobs.schedules.edit("aws", revision=2, by="amy", cron="* * * * *")
    await sim.advance(60)
    assert (await health(jobs), await made(jobs, "aws")) == (("up", ""), 1)


@pytest.mark.parametrize("names", [["new"], []], ids=["renamed", "deleted"])
async def test_a_schedule_without_its_declaration_stops_and_is_reported_once(sim, names):
    await deploy_and_stop(build(sim, "old"))
    jobs = build(sim, *names)
    await jobs.schedules.save("saved", "* * * * *", jobs.task("other")(plain).call(), by="amy")
    await jobs.work("default")
    await sim.advance(110)
    assert (await health(jobs), sim.said("schedule.stalled")) == (("up", ""), [])

    await sim.advance(130)
    assert [await made(jobs, name) for name in ("old", "saved", *names)] == [0, 4, *(4 for _ in names)]
    assert sim.said("schedule.stalled") == [f"schedule 'old' stands still: {NOT_DECLARED}"]
    assert await health(jobs) == ("degraded", f"old: {NOT_DECLARED}")
    (entry,), _ = await check_schedule(
        jobs, await jobs.schedules.get("old"), await sim.store.workers(), *[sim.clock.now()] * 2
    )
    assert NOT_DECLARED in entry.detail
    await jobs.schedules.remove("old", revision=1, by="amy")
    assert await health(jobs) == ("up", "")


async def test_one_declaring_worker_on_any_queue_suffices_and_each_absence_is_reported(sim):
    serving = build(sim)
    await serving.work("default")
    for absence in (1, 2):
        async with build(sim, "s").work("mail"):
            await sim.advance(30)
            before = await made(serving, "s")
            await sim.advance(120)
            assert (await made(serving, "s"), await health(serving)) == (before + 2, ("up", ""))
        assert len(sim.said("schedule.stalled")) == absence - 1
        await sim.advance(150)
        assert len(sim.said("schedule.stalled")) == absence


async def test_an_undeclared_schedule_need_not_fit_the_task_of_another_program(sim):
    await build(sim, "s", function=with_token, arguments=["t"]).work("default")
    other = build(sim)
    await other.work("mail")
    await sim.advance(120)
    assert (await health(other), sim.said("schedule.stalled"), await made(other, "s")) == (("up", ""), [], 2)


async def test_a_harness_leaves_out_the_stored_schedule_of_another_build(sim):
    await deploy_and_stop(build(sim, "old"))
    jobs = build(sim, "new")
    async with JobsHarness(jobs, clock=sim.clock, store=sim.store) as harness:
        await harness.advance(120)
        assert (await made(jobs, "old"), await made(jobs, "new")) == (0, 2)


@pytest.mark.parametrize("enabled", [True, False])
async def test_a_new_redact_reaches_the_stored_schedule_and_an_old_build_does_not_undo_it(sim, enabled):
    options = {"function": with_token, "arguments": ["hunter2"], "enabled": enabled}
    await build(sim, "s", **options).work("default")
    await build(sim, "s", redact=["token"], **options).work("default")
    await sim.advance(120)
    operator = sim.program()
    await operator.schedules.trigger("s", by="amy", unchecked=True, force=True)
    await sim.advance(5)
    done, schedule = (await operator.read.page("archive")).rows, await operator.schedules.get("s")
    assert (len(done), schedule.revision) == (3 if enabled else 1, 2)
    assert "hunter2" not in repr((done, schedule))


async def test_jobs_have_the_options_of_their_task_also_if_the_schedule_cannot_be_changed(sim):
    await deploy_and_stop(build(sim, "s", function=with_token, arguments=["hunter2"]))
    task = sim.jobs.task("bill", redact=["token"], retry=RetryPolicy.none())(with_token)
    sim.jobs.schedule("s", "* * * * *", task.call("hunter2"))
    sim.link.refused.add("save_schedule")
    await sim.jobs.work("elsewhere")
    await sim.advance(60)
    await sim.jobs.schedules.trigger("s", by="amy", force=True)
    waiting = (await sim.program().read.page("active")).rows
    assert [(job.arguments, job.max_attempts) for job in waiting] == [({"token": "•••"}, 1)] * 2
