"""The attention list and `explain`, as values."""

import warnings
from contextlib import AsyncExitStack

import pytest

import acemq
from acemq import DbOutboxStore, Envelope, FatalError, HealthPart, MemoryOutboxStore, OutboxRecord, Topology
from acemq.engine.connection import runtime_of
from acemq.jobs import Scope
from acemq.jobs.values import Heartbeat, WorkerRecord
from acemq.ops.attention import jobs as job_entries
from acemq.ops.attention.overview import read_overview, unhealthy_entries
from acemq.ops.base.sources import Sources
from acemq.ops.explain import explain
from acemq.ops.processes.control import read_processes
from tests.jobs.databases import DATABASES, new_database, sync_engine
from tests.jobs.schedules.conftest import fleet as fleet
from tests.jobs.schedules.fleet import HOUR, MINUTE, SECOND, on
from tests.support.waiting import LIMIT

EVERY_STORE = on("memory", "sqlite", "redis", "postgresql", "mariadb")


async def entries(**sources):
    return (await read_overview(Sources(**sources), within=LIMIT)).entries


@EVERY_STORE
async def test_a_queue_is_late_while_its_worker_lives_and_unserved_after_that(fleet):
    jobs, note = fleet.program()
    await note.enqueue()
    worker = WorkerRecord(
        id="w", node="", host="h", pid=1, version="1", queues=("default",), tasks=("note",), concurrency=1,
        in_flight=1, started_at=fleet.clock.now(),
    )  # fmt: skip
    await jobs.store.heartbeat(Heartbeat(worker=worker, jobs=(), lease=5 * MINUTE))
    seen = []
    for time in (MINUTE, SECOND, 4 * MINUTE):
        await fleet.clock.advance(time)
        seen.append([(each.what, each.age) for each in await entries(jobs=jobs)])
    assert seen == [[], [("late", MINUTE + SECOND)], [("unserved", 5 * MINUTE + SECOND)]]

    await jobs.queues.cap("default", 0, revision=1, by="amy")
    assert [each.next_step.arguments for each in await entries(jobs=jobs)] == [("default", "none")]


@EVERY_STORE
async def test_many_cancelled_jobs_hide_no_failure_of_the_last_day(fleet, monkeypatch):
    monkeypatch.setattr(job_entries, "MAX_GROUPED_JOBS", 3)
    jobs, note = fleet.program()

    @jobs.task("fail")
    async def fail():
        raise FatalError("no")

    await fail.enqueue()
    await fleet.stop(await fleet.work(jobs))
    await fleet.clock.advance(23 * HOUR)
    for _ in range(4):
        await (await note.enqueue()).cancel(by="amy")
    assert [(each.detail, each.age) for each in await entries(jobs=jobs)] == [("1 with FatalError in fail", 23 * HOUR)]
    await fleet.clock.advance(2 * HOUR)
    assert await entries(jobs=jobs) == ()


async def test_jobs_that_died_with_their_dependency_are_not_ascribed_to_one_task(fleet):
    jobs, note = fleet.program()

    @jobs.task("fail")
    async def fail():
        raise FatalError("no")

    @jobs.task("report")
    async def report(): ...

    needed = await fail.enqueue()
    for task in (note, report):
        await task.options(after=[needed]).enqueue()
    await fleet.stop(await fleet.work(jobs))
    details = {each.detail for each in await entries(jobs=jobs)}
    assert details == {"1 with FatalError in fail", "2 with JobFailedError from a dependency"}


@pytest.mark.full
@EVERY_STORE
@pytest.mark.parametrize("where", [{}, {"node": "web-1", "scope": Scope.NODE}], ids=["cluster", "node"])
async def test_missed_occurrences_of_the_last_day_are_listed_until_each_has_a_job(fleet, where):
    options = {"misfire": "skip", "overlap": "allow", **where}
    await fleet.go_to("01-01T00:30")
    worker = await fleet.start("0 1,13 * * *", **options)
    await fleet.go_to("01-01T01:00")
    await fleet.stop(worker)
    await fleet.go_to("01-04T14:00")
    (overdue,) = await entries(jobs=fleet.jobs)
    assert (overdue.what, overdue.age) == ("schedule unserved", 73 * HOUR)

    await fleet.start("0 1,13 * * *", **options)
    for count, time in (("2 occurrences", "01:00"), ("1 occurrence", "13:00")):
        (missed,) = await entries(jobs=fleet.jobs)
        assert f"{count} without a job, from 2027-01-04T{time}" in missed.detail
        assert missed.next_step.options.get("--node") == where.get("node")
        await fleet.jobs.schedules.trigger(
            "s", by="amy", scheduled_for=fleet.clock.now() - missed.age, node=where.get("node")
        )
    assert await entries(jobs=fleet.jobs) == ()


@on("memory")
async def test_the_list_says_that_it_checks_only_200_schedules(fleet):
    jobs, note = fleet.program()
    for number in range(201):
        await jobs.schedules.save(f"s{number}", "@daily", note.call(), by="amy")
    found = await read_overview(Sources(jobs=jobs), within=LIMIT)
    assert len(found.entries) == 200
    assert "first 200 schedules" in found.notes[0]


@on("memory")
@pytest.mark.filterwarnings("ignore:MemoryOutboxStore")
async def test_an_outbox_is_late_after_a_minute(fleet):
    outbox = MemoryOutboxStore(clock=fleet.clock)
    await outbox.add(
        OutboxRecord.written(
            "", "q", b"", content_type=None, headers=Envelope.of("t").to_headers(), key=None, now=fleet.clock.now()
        )
    )
    await fleet.clock.advance(MINUTE)
    assert await entries(outbox=outbox) == ()
    await fleet.clock.advance(SECOND)
    assert [each.detail for each in await entries(outbox=outbox)] == [
        "memory has 1 waiting record; no relay publishes from it"
    ]


@pytest.mark.parametrize("broker", ["memory", pytest.param("rabbit_url", marks=pytest.mark.full)])
async def test_a_broker_shows_paused_and_missing_consumers_and_sick_processes(request, broker, name, monkeypatch):
    url = f"memory://{name[-24:].strip('-')}" if broker == "memory" else request.getfixturevalue(broker)
    if broker == "memory":
        monkeypatch.setattr("acemq.ops.processes.broker_survey.ANSWER_WAIT", SECOND / 2)
    held, lonely = f"held-{name[-20:]}", f"lonely-{name[-20:]}"
    topology = Topology().queue(lonely, type="classic")

    async def handle(message): ...

    async def disk():
        return HealthPart("", "degraded", "is full")

    async with acemq.connect(url, control="resume") as process, acemq.connect(url) as mq:
        await process.declare(topology.queue(held, type="classic").queue(f"own-{held}", exclusive=True))
        process.add_health("disk", disk)
        await process.consume(f"own-{held}", bytes, handle)
        (await process.consume(held, bytes, handle)).pause()
        for queue in (held, lonely):
            await mq.send(queue, b"")

        async def connected():
            return mq

        found = await read_overview(Sources(broker=connected, topology=topology, queues=("gone",)), within=LIMIT)
    *unserved, paused, sick = found.entries
    assert (paused.what, paused.subject, sick.what) == ("paused", held, "unhealthy")
    assert sick.detail.endswith("disk is degraded: is full")
    assert found.notes[0] == "These queues are missing, or closed to this user: gone."
    assert [(each.what, each.subject, each.next_step.command) for each in unserved] == [("unserved", lonely, "run")]


@pytest.mark.parametrize("kind", ["sqlite", *(pytest.param(each, marks=pytest.mark.full) for each in DATABASES[1:])])
async def test_explain_tells_waiting_published_and_discarded_records_apart(request, kind):
    engine = sync_engine(new_database(request, kind))
    request.addfinalizer(engine.dispose)
    outbox, ids = DbOutboxStore(engine), ("sent", "given-up", "wäits")
    await outbox.create()
    with engine.begin() as connection:
        for id in ids:
            outbox.add_sync(OutboxRecord.of("", "q", {}, envelope=Envelope.of("t", id=id)), connection)
    token = (await outbox.claim(3)).token
    await outbox.published(["sent"], token)
    await outbox.failed("given-up", "no queue", token)
    await outbox.discard("given-up", "a mistake")

    found = [(await explain(Sources(outbox=outbox), id, within=LIMIT)).events for id in (*ids, "other")]
    assert [{each.kind for each in events} - {"written"} for events in found] == [
        {"published"},
        {"discarded"},
        {"now"},
        set(),
    ]


@on("memory")
async def test_explain_finds_a_tracked_message_by_the_task_of_the_program_or_of_a_worker(fleet):
    jobs, _ = fleet.program()

    @jobs.task("import")
    async def run_import(order: int): ...

    async def kinds(asking):
        return [each.kind for each in (await explain(Sources(jobs=asking), "order 1", within=LIMIT)).events]

    async with acemq.connect("memory://") as mq:
        await mq.declare(Topology().queue("imports"))
        await mq.send("imports", 1, message_id="order 1")
        await run_import.tracking()(await mq.pull("imports", int))
    assert await kinds(jobs) == ["enqueued", "now"]
    assert await kinds(fleet.jobs) == []
    await fleet.work(jobs)
    assert await kinds(fleet.jobs) == ["enqueued", "started", "succeeded", "now"]


@on("memory")
async def test_unhealthy_processes_are_listed_once_and_only_with_what_no_other_entry_says(fleet, name):
    url, (jobs, note) = f"memory://{name[-20:].strip('-')}", fleet.program()
    await note.enqueue()
    await jobs.queues.pause("default", by="amy")
    await jobs.breakers.open("note", by="amy")
    with warnings.catch_warnings(action="ignore"):
        outbox = MemoryOutboxStore(max_attempts=1)
    await outbox.add(OutboxRecord.of("", "q", {}, envelope=Envelope.of("t", id="o-1")))
    await outbox.failed("o-1", "no queue", (await outbox.claim(1)).token)

    async with AsyncExitStack() as stack:
        for _ in range(2):
            mq = await stack.enter_async_context(acemq.connect(url, control="resume"))
            await stack.enter_async_context(mq.outbox(outbox).relay())
            jobs.add_health_to(runtime_of(mq))
        answers = (await read_processes(mq, wait=LIMIT, until=have_both_checked)).answers

    def unhealthy(others):
        return [each.detail.partition(" and 1 more: ")[2] for each in unhealthy_entries(answers, others)]

    of_relay, of_jobs = unhealthy([])
    assert "1 records are retired" in of_relay
    assert of_jobs == "jobs is degraded: jobs.queue default: paused by amy; jobs.breaker note: opened by amy"
    paused, *others = await entries(jobs=jobs)
    assert unhealthy([paused]) == [of_relay, "jobs is degraded: jobs.breaker note: opened by amy"]
    assert unhealthy([paused, *others, *await entries(outbox=outbox)]) == []


def have_both_checked(found):
    return [each.health is not None for each in found.answers] == [True, True]
