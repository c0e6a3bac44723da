"""A job waits for a build that can do it."""

from datetime import timedelta

import pytest

from acemq import ConfigurationError, Saga
from acemq.jobs import Dedupe, JobContext, Rate, Until, current_job
from acemq.jobs.jobs import tasks_of
from acemq.ops.attention.jobs import left_findings
from tests.jobs.simulation import Simulation

HOUR = 3_600
STORES = [
    "memory",
    *(pytest.param(each, marks=pytest.mark.full) for each in ("sqlite", "postgresql", "mariadb", "redis")),
]


def deploy(world, function, **options):
    tasks_of(world.jobs).clear()
    if isinstance(function, Saga):
        return world.jobs.saga(function, **options)
    return world.jobs.task("post", **options)(function)


async def old_post(number: int): ...


async def new_post(number: int, currency: str = "EUR"): ...


async def overview(world):
    return [each.detail for each in (await left_findings(world.link, world.clock.now())).entries]


async def states(*handles):
    jobs = [await handle.get() for handle in handles]
    return [(job.view or job.reason or job.state, job.attempt) for job in jobs]


@pytest.mark.parametrize("world", STORES, indirect=True)
async def test_a_job_with_a_new_argument_keeps_its_lock_and_attempts_until_its_build_comes(world):
    post = deploy(world, new_post).options(lock="account")
    handles = await post.enqueue(1, "USD"), await post.enqueue(2)
    deploy(world, old_post)
    await world.advance(20)
    assert await states(*handles) == [("busy", 0), ("locked", 0)]
    assert len(await world.jobs.read.attempts(handles[0].id)) == 1
    (line,) = [each.message for each in world.told if each.name == "acemq.build.awaited"]
    (entry,) = await overview(world)
    assert all("waits for another build" in text and "`currency`" in text for text in (line, entry))
    deploy(world, new_post)
    await world.advance(20)
    assert (await states(*handles), await overview(world)) == ([("succeeded", 1)] * 2, [])


async def test_a_job_is_unreadable_after_an_hour_and_waits_anew_after_a_requeue(world):
    handle = await deploy(world, new_post).enqueue(1, "USD")
    deploy(world, old_post)
    for _ in range(2):
        await world.advance(HOUR - 2)
        assert await states(handle) == [("busy", 0)]
        await world.advance(3)
        assert await states(handle) == [("unreadable", 0)]
        await world.jobs.dead.requeue(handle.id, by="amy")


@pytest.mark.parametrize("world", STORES, indirect=True)
async def test_a_left_job_keeps_its_dedupe_key_so_that_it_cannot_run_after_a_later_call(world):
    latest = Dedupe("account", until=Until.STARTED, replace=True)
    first = await deploy(world, new_post).options(dedupe=latest).enqueue(1, "USD")
    post = deploy(world, old_post)
    await world.advance(2)
    second = await post.options(dedupe=latest).enqueue(2)
    await world.advance(1)
    assert (second.id, await states(first)) == (first.id, [("succeeded", 1)])


async def test_a_backlog_of_left_jobs_does_not_hold_up_other_tasks():
    sim = Simulation()
    sim.jobs.task("post")(old_post)
    post = sim.program().task("post", version=2)(old_post)
    backlog = [await post.enqueue(number) for number in range(10)]

    @sim.jobs.task("count", keep_result=HOUR)
    async def count_left() -> int:
        return (await states(*backlog)).count(("busy", 0))

    handle = await count_left.enqueue()
    await sim.jobs.work("default", concurrency=1)
    await sim.advance(1)
    assert await handle.result() <= 1
    await sim.close()


@pytest.mark.parametrize("has_new_build", [True, False])
async def test_a_job_that_cannot_read_the_result_of_a_dependency_waits_before_it_begins(world, has_new_build):
    async def old() -> int: ...

    async def new() -> str:
        return "10.50"

    async def total(job: JobContext):
        await world.do("began")

    await world.run(price := await deploy(world, new, keep_result=2 * HOUR).enqueue())
    deploy(world, old, keep_result=HOUR)
    handle = await world.jobs.task("total")(total).options(after=[price]).enqueue()
    await world.advance(30)
    assert (await states(handle), world.calls) == ([("busy", 0)], [])
    if has_new_build:
        deploy(world, new, keep_result=HOUR)
        world.jobs.task("total")(total)
    await world.advance(30 if has_new_build else HOUR)
    assert (await states(handle), world.calls) == ([("succeeded", 1)], ["began"])


@pytest.mark.parametrize("world", STORES, indirect=True)
async def test_a_left_job_uses_none_of_the_rate(world):
    await deploy(world, new_post).enqueue(1, "USD")
    await world.jobs.queues.limit("default", Rate(1, timedelta(hours=1)))
    handle = await deploy(world, old_post, rate=Rate(1, timedelta(hours=1))).enqueue(2)
    await world.advance(10)
    assert await states(handle) == [("succeeded", 1)]


async def test_a_worker_runs_no_job_above_its_version(world):
    handles = [await deploy(world, old_post, version=version).enqueue(1) for version in (1, 2, 10)]
    deploy(world, old_post, version=2)
    await world.advance(HOUR + 30)
    assert await states(*handles) == [("succeeded", 1), ("succeeded", 1), ("busy", 0)]
    assert "needs version 10 of its task, and this build has version 2" in (await overview(world))[0]


@pytest.mark.parametrize("version", [0, "2", 1.5, True])
async def test_a_version_is_a_positive_number(world, version):
    with pytest.raises(ConfigurationError, match="version"):
        deploy(world, old_post, version=version)


@pytest.mark.parametrize("world", STORES, indirect=True)
@pytest.mark.parametrize("is_saga", [False, True])
async def test_a_job_keeps_the_highest_version_that_has_run_it(world, is_saga):
    async def approve(subject):
        await current_job().wait_for("approval", bool)

    async def workflow(job: JobContext, subject: str):
        await approve(subject)

    function = Saga("s", str).step("approve", approve) if is_saga else workflow
    handle = await deploy(world, function).enqueue("order")
    deploy(world, function, version=2)
    await world.advance(1 if world.link.capabilities.durable else 0)
    deploy(world, function)
    await world.jobs.signal(handle.id, "approval", True)
    await world.advance(5)
    assert await states(handle) == [("busy", 0)]
    deploy(world, function, version=2)
    assert (await world.run(handle)).state == "succeeded"


async def test_a_saga_still_knows_its_begun_step_after_a_long_wait(world):
    async def pay(subject):
        await world.do("pay")
        if len(world.calls) == 1:
            raise TimeoutError

    handle = await deploy(world, Saga("s", str).step("pay", pay)).enqueue("order")
    await world.advance(0)
    deploy(world, Saga("s", str).step("charge", pay))
    await world.advance(HOUR / 2)
    assert (await states(handle), world.calls) == ([("busy", 1)], ["pay"])
    deploy(world, Saga("s", str).step("pay", pay))
    assert (await world.run(handle)).state == "succeeded"


async def test_a_handler_whose_own_result_does_not_fit_is_not_repeated(world):
    async def post(job: JobContext) -> int:
        await job.sleep("nap", 1)
        return await world.do("posted")

    job = await world.run(await deploy(world, post, keep_result=HOUR).enqueue())
    assert (job.reason, world.calls) == ("unreadable", ["posted"])


async def test_old_workers_are_degraded_and_let_a_new_one_go_first():
    sim = Simulation()
    sim.jobs.task("post")(old_post)
    workers = [await sim.jobs.work("default") for _ in range(3)]
    new = sim.program()
    handle = await new.task("post")(new_post).enqueue(1, "USD")
    await sim.advance(60)
    assert "degraded" in {worker.health().status for worker in workers}
    await new.work("default")
    await sim.advance(60)
    assert await sim.state(handle) == ("succeeded", 1)
    await sim.advance(60)
    assert {worker.health().status for worker in workers} == {"up"}
    await sim.close()


async def test_a_schedule_needs_no_new_version_when_its_task_gets_one():
    sim = Simulation()
    for version in (1, 2):
        jobs = sim.program()
        jobs.schedule("nightly", "0 2 * * *", jobs.task("post", version=version)(old_post).call(1))
        await jobs.work("default")
    assert [each for each in sim.told if each.level != "info"] == []
    await sim.close()
