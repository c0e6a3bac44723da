"""What operators read and change through `Jobs`."""

import asyncio
from datetime import date, timedelta

import pytest

from acemq import FatalError, JobRefusedError, StaleRevisionError, UnknownQueueError, UnknownTaskError
from acemq.jobs import Actor, Count, JobFilter, Lag, Place, Rate, Retention

DAY = date(2027, 1, 1)


@pytest.fixture
def sent():
    return []


@pytest.fixture
def send(sim, sent):
    @sim.jobs.task("send", redact=["token"])
    async def send(to: str, token: str = "", day: date = DAY):
        await sim.sleep(1)
        if "@" not in to:
            raise FatalError(f"no address: {to}")
        sent.append((to, token))

    return send


async def test_arguments_are_decoded_and_also_a_program_without_the_task_redacts_them(sim, send):
    handle = await send.enqueue("amy", "hunter2", DAY)
    own, (foreign,) = await handle.get(), (await sim.program().read.page(Place.ACTIVE)).rows
    assert own.arguments == {"to": "amy", "token": "•••", "day": DAY}
    assert foreign.arguments == {"to": "amy", "token": "•••", "day": "2027-01-01"}
    assert "hunter2" not in repr((own, foreign))


async def test_a_dead_job_is_corrected_without_its_secret_and_has_one_history(sim, send, sent):
    handle = await send.enqueue("amy", "hunter2")
    await sim.jobs.work("default")
    await sim.advance(2)
    job = await sim.jobs.dead.get(handle.id)
    edited = await sim.jobs.dead.edit(job.id, revision=1, by="bob", arguments={**job.arguments, "to": "a@b"})
    await sim.jobs.dead.requeue(job.id, by=Actor(by="eve", via="api"))
    await sim.advance(2)
    assert sent == [("a@b", "hunter2")]
    assert await sim.jobs.dead.get(job.id) is None
    history, audit = await sim.jobs.read.explain(job.id), (await sim.jobs.audit.page()).rows
    assert " ".join(event.kind for event in history) == "enqueued started dead edit_dead requeue started succeeded"
    assert [(act.by, act.via) for act in audit] == [("eve", "api"), ("bob", "code")]
    assert "hunter2" not in repr((edited, history, audit, sim.told))


@pytest.mark.parametrize("arguments", [{}, {"to": 5}, {"to": "a", "cc": "b"}, {"to": "x" * 10**6}])
async def test_an_edit_that_would_not_run_is_refused(sim, send, arguments):
    handle = await send.enqueue("amy")
    with pytest.raises(JobRefusedError):
        await sim.jobs.edit(handle.id, revision=1, by="bob", arguments=arguments)
    assert (await handle.get()).revision == 1


async def test_of_two_edits_of_one_revision_the_first_counts(sim, send):
    handle = await send.enqueue("amy")
    assert (await sim.jobs.edit(handle.id, revision=1, by="bob", priority=7)).priority == 7
    with pytest.raises(StaleRevisionError):
        await sim.jobs.edit(handle.id, revision=1, by="eve", priority=8)


async def test_an_unreadable_job_is_edited_without_its_task_only_on_request(sim, send, sent):
    handle = await sim.program().task("send")(lambda address: None).enqueue("a@b")
    await sim.jobs.work("default", unreadable_after=0)
    await sim.advance()
    assert (await sim.state(handle), (await sim.jobs.get(handle.id)).arguments) == (("unreadable", 0), None)
    dead = sim.program().dead
    with pytest.raises(UnknownTaskError):
        await dead.edit(handle.id, revision=1, by="bob", arguments={"to": "a@b"})
    await dead.edit(handle.id, revision=1, by="bob", arguments={"to": "a@b"}, unchecked=True)
    await dead.requeue(handle.id, by="bob")
    await sim.advance(1)
    assert sent == [("a@b", "")]


async def test_dead_jobs_are_grouped_paged_purged_and_requeued(sim, send):
    ids = [(await send.enqueue(str(number))).id for number in range(5)]
    async with sim.jobs.work("default"):
        await sim.advance(1)
    assert [(fault.reason, fault.count) for fault in await sim.jobs.dead.faults()] == [("fatal", 5)]
    first = await sim.jobs.dead.page(JobFilter(reason="fatal"), most=3)
    assert [job.id for job in (await sim.jobs.dead.page(after=first.next)).rows] == [ids[1], ids[0]]
    assert (await sim.jobs.dead.purge(ids[:2], by="bob")).affected == 2
    assert (await sim.jobs.dead.requeue_many(ids, by="bob")).skipped == {"gone": 2}
    assert await sim.jobs.read.count(Place.ACTIVE) == Count(3)


async def test_a_pause_degrades_the_health_and_counts_apart_from_the_lag(sim, send, sent):
    await send.enqueue("a@b")
    await sim.jobs.queues.pause("default", by="amy")
    async with sim.jobs.work("default"):
        await sim.advance(120)
    assert (await sim.jobs.read.lag("default"), sent) == (Lag(timedelta(), timedelta(minutes=2), timedelta()), [])
    health = await sim.jobs.health()
    assert (health.status, health.parts[-1].detail) == ("degraded", "paused by amy")
    await sim.jobs.queues.resume("default", by="amy")
    assert (await sim.jobs.health()).status == "down"
    with pytest.raises(UnknownQueueError):
        await sim.jobs.read.lag("defualt")


async def test_a_cap_limits_all_workers_together(sim, send, sent):
    await sim.jobs.enqueue_many([send.call("a@b")] * 30)
    await sim.jobs.queues.cap("default", 3, revision=1, by="amy")
    workers = {(await sim.jobs.work("default")).id for _ in range(3)}
    await sim.advance(4.5)
    assert (len(sent), (await sim.jobs.queues.all())[0].running) == (12, 3)
    assert {worker.id for worker in await sim.jobs.workers.all()} == workers


async def test_a_breaker_that_an_operator_opens_stays_open(sim, send):
    await sim.jobs.breakers.open("send", by="amy")
    handle = await send.enqueue("a@b")
    await sim.jobs.work("default")
    await sim.advance(100)
    assert await sim.state(handle) == ("held", 0)
    await sim.jobs.breakers.close("send", by="amy")
    await sim.advance(1)
    assert await sim.state(handle) == ("succeeded", 1)


@pytest.mark.full
async def test_a_worker_deletes_all_expired_jobs_soon_after_its_start(sim, send):
    await sim.jobs.enqueue_many([send.call("a@b")] * 1_100 + [send.call("dead")])
    async with sim.jobs.work("default", concurrency=500):
        await sim.advance(5)
    await send.enqueue("waits")
    await sim.advance(3_600)
    await sim.program(retention=Retention(done=timedelta(hours=1))).work("other")
    await sim.advance(75)
    counts = {place: (await sim.jobs.read.count(place)).value for place in Place}
    assert counts == {"active": 1, "archive": 0, "dead": 1}


async def test_a_program_sets_up_the_queue_of_its_task_before_any_job_or_worker(sim):
    queues = sim.jobs.queues
    changes = {
        "limit": lambda name: queues.limit(name, Rate(5, per=1)),
        "cap": lambda name: queues.cap(name, 2),
        "cap_groups": lambda name: queues.cap_groups(name, 1),
        "reset_group": lambda name: queues.reset_group(name, "acme"),
        "pause": lambda name: queues.pause(name, by="amy"),
        "keep": lambda name: queues.keep(name, done=60, dead=None, by="amy"),
    }
    for name, change in changes.items():
        with pytest.raises(UnknownQueueError):
            await change(name)
        sim.jobs.task(name, queue=name)(lambda: None)
        await change(name)
    assert sorted(each.name for each in await queues.all()) == sorted(changes)
    assert sorted(each.action for each in (await sim.jobs.audit.page()).rows) == sorted(changes)


async def test_processes_set_the_same_cap_at_once_without_a_revision(sim, send):
    assert await asyncio.gather(*(sim.jobs.queues.cap("default", 2) for _ in range(3))) == [2, 2, 2]
    assert [(each.action, each.by) for each in (await sim.jobs.audit.page()).rows] == [("cap", "code")]
    with pytest.raises(StaleRevisionError):
        await sim.jobs.queues.cap("default", 2, revision=1)
    assert await sim.jobs.queues.cap("default", None) == 3
