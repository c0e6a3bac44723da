"""Bulk acts as a page calls them: while items come and go, in slices, and cut short."""

import asyncio
from datetime import UTC, datetime, timedelta
from urllib.parse import urlsplit

import msgspec
import pytest

import acemq
from acemq import ConfigurationError, ConnectionFailedError, Message, Topology
from acemq.core.clock import SYSTEM
from acemq.jobs import Actor, DeadReason, JobFilter, Jobs, Place
from acemq.jobs.stores.memory import MemoryJobStore
from acemq.jobs.values import Requeue
from acemq.ops.base.bulk import BulkScope, Pace
from acemq.ops.jobs import bulk_jobs
from acemq.ops.jobs.bulk_jobs import JobSelection
from acemq.ops.messages import bulk_messages, filters, replays
from acemq.ops.messages.bulk_messages import MessageSelection
from tests.jobs.databases import job_store, new_database
from tests.jobs.simulation import Link
from tests.support.proxy import Proxy
from tests.support.tiers import full_after

AMY = Actor(by="amy")
MAILS = JobSelection(match=JobFilter(task="mail"))
CANCELLED_MAILS = JobSelection(match=JobFilter(task="mail", reason=DeadReason.CANCELLED))
SHORTEST_SLICE = Pace(within=timedelta())


async def tick():
    """Let the clock pass the millisecond of the last change."""
    await asyncio.sleep(0.002)


# Jobs


class Program:
    def __init__(self, jobs):
        self.jobs = jobs
        self.mail, self.other = (jobs.task(name)(lambda number: None) for name in ("mail", "other"))

    async def add(self, count, verb, task=None):
        """Add jobs that the act can change, and return their ids."""
        handles = await self.jobs.enqueue_many(map((task or self.mail).call, range(count)))
        for each in () if verb == "cancel" else handles:
            await each.cancel()
        await tick()
        return [each.id for each in handles]

    async def act(self, verb, scope, selection=None, how=Requeue(), **options):  # noqa: B008
        selection = selection or (CANCELLED_MAILS if verb == "requeue" else MAILS)
        return await getattr(bulk_jobs, verb)(
            self.jobs, selection, scope, *([how] if verb == "requeue" else []), by=AMY, **options
        )

    async def unchanged(self, verb):
        page = await self.jobs.read.page(Place.ACTIVE if verb == "cancel" else Place.DEAD, most=200)
        return {job.id for job in page.rows}


@pytest.fixture
async def program(request):
    kind = getattr(request, "param", "memory")
    store = Link(MemoryJobStore()) if kind == "memory" else job_store(new_database(request, kind), create_schema=True)
    async with Jobs(store) as jobs:
        yield Program(jobs)


each_verb = pytest.mark.parametrize("verb", ["cancel", "requeue", "purge"])
each_store = pytest.mark.parametrize(
    "program",
    full_after(1, ["memory", "redis", "sqlite", "postgresql", "mariadb"]),
    indirect=True,
)


@each_store
@each_verb
async def test_of_40_previewed_jobs_5_are_gone_and_25_are_new_so_35_are_changed(program, verb):
    seen, others = await program.add(40, verb), await program.add(2, verb, program.other)
    preview = await bulk_jobs.preview(program.jobs, verb, CANCELLED_MAILS if verb == "requeue" else MAILS)
    assert (preview.words, len(preview.examples), preview.more) == (f"{verb} 40", 10, False)
    for id in seen[:5]:
        await program.jobs.cancel(id, by="bob")
    await program.jobs.dead.purge(seen[:5], by="bob")
    new = await program.add(25, verb)

    result = await program.act(verb, preview.scope)
    assert (result.affected, result.skipped, result.left) == (35, {"gone": 5}, 0)
    assert await program.unchanged(verb) == {*new, *others}
    assert sum(each.affected for each in (await program.jobs.audit.page(most=200)).rows if each.by == "amy") == 35
    assert (await program.act(verb, preview.scope)).affected == 0


@each_store
@each_verb
async def test_slices_add_up_and_change_no_more_than_the_preview(program, verb, monkeypatch):
    monkeypatch.setattr(bulk_jobs, "JOBS_PER_TRANSACTION", 4)
    monkeypatch.setattr(bulk_jobs, "MAX_ITEMS", 10)
    await program.add(13, verb)
    preview = await bulk_jobs.preview(program.jobs, verb, MAILS)
    scope, slices = preview.scope, []
    while scope.most:
        slices.append(await program.act(verb, scope, pace=SHORTEST_SLICE))
        scope = msgspec.json.decode(msgspec.json.encode(scope.rest(slices[-1])), type=BulkScope)  # as through a form
    assert [each.affected for each in slices] == ([1] * 10 if verb == "cancel" else [4, 4, 2])
    assert (preview.more, len(await program.unchanged(verb))) == (True, 3)


async def test_slices_of_a_requeue_keep_order_and_rate_and_count_a_skipped_job_once(program, monkeypatch):
    monkeypatch.setattr(bulk_jobs, "JOBS_PER_TRANSACTION", 2)
    keyed = program.mail.options(dedupe=acemq.jobs.Dedupe("k", until=acemq.jobs.Until.DONE))
    await (await keyed.enqueue(0)).cancel()
    await keyed.enqueue(0)
    ids = await program.add(5, "requeue")
    scope, skipped = (await bulk_jobs.preview(program.jobs, "requeue", MAILS)).scope, []
    while scope.most:
        result = await program.act("requeue", scope, how=Requeue(per_second=0.01), pace=SHORTEST_SLICE)
        scope, skipped = scope.rest(result), [*skipped, result.skipped]
    assert skipped == [{"key_held": 1}, {}, {}]
    due = [(await program.jobs.get(id)).due_at - scope.before for id in ids]
    assert [each // timedelta(seconds=100) for each in due] == [0, 1, 2, 3, 4]


async def test_a_filter_leaves_running_and_younger_jobs(program):
    started = asyncio.Event()

    @program.jobs.task("long", queue="long")
    async def long():
        started.set()
        await finish.wait()

    finish = asyncio.Event()
    await long.enqueue()
    await program.add(2, "cancel")
    async with program.jobs.work("long"):
        await started.wait()
        selections = JobSelection(everything=True), JobSelection(older_than=timedelta(hours=1))
        counts = [(await bulk_jobs.preview(program.jobs, "cancel", each)).scope.most for each in selections]
        finish.set()
    assert counts == [2, 0]


async def test_the_preview_of_a_requeue_shows_no_cancelled_job_that_it_will_skip(program):
    await program.add(2, "requeue")
    assert (await bulk_jobs.preview(program.jobs, "requeue", MAILS)).examples == []


async def test_a_cancelled_act_counts_the_call_that_was_under_way(program):
    await program.add(150, "purge")
    scope, link, told = (await bulk_jobs.preview(program.jobs, "purge", MAILS)).scope, program.jobs.store, []
    link.slow.add("purge")
    act = asyncio.create_task(program.act("purge", scope, pace=Pace(progress=told.append)))
    while not link.calls["purge"]:
        await asyncio.sleep(0)
    act.cancel()
    link.responds.set()
    with pytest.raises(asyncio.CancelledError):
        await act
    assert (told[-1].affected, told[-1].left, len(await program.unchanged("purge"))) == (100, 50, 50)


async def test_a_call_without_an_answer_ends_the_act_and_is_in_doubt(program):
    await program.add(3, "requeue")
    scope, told = (await bulk_jobs.preview(program.jobs, "requeue", MAILS)).scope, []
    program.jobs.store.slow.add("requeue")
    with pytest.raises(TimeoutError):
        await program.act("requeue", scope, pace=Pace(per_call=timedelta(seconds=0.2), progress=told.append))
    assert (told[-1].affected, told[-1].in_doubt) == (0, 3)
    assert (await program.act("requeue", scope.rest(told[-1]))).skipped == {"gone": 3}


@pytest.mark.parametrize("wrong", [{"most": 10_001}, {"most": -1}, {"before": datetime(2027, 1, 1)}])
def test_a_scope_from_a_form_is_checked(wrong):
    with pytest.raises(ConfigurationError, match=next(iter(wrong))):
        BulkScope(**{"most": 1, "before": datetime.now(UTC), **wrong})


# Messages


@pytest.fixture
def queue(name):
    return f"q-{name[-24:].strip('-')}"


@pytest.fixture(
    params=["memory", *(pytest.param(each, marks=pytest.mark.full) for each in ("rabbit", "redis", "sqlite"))]
)
async def mq(request, queue):
    async with acemq.connect(
        f"memory://{queue}" if request.param == "memory" else new_database(request, request.param)
    ) as mq:
        await mq.declare(Topology().queue(queue, dead_letter=True))
        yield mq
        for each in (queue, f"{queue}.dlq", f"{queue}.parked"):
            await mq.delete(each)


async def fail(mq, queue, ids, type="test"):
    for id in ids:
        await mq.send(queue, 0, message_id=str(id), type=type)
        await (await mq.pull(queue, bytes, wait=timedelta(seconds=10))).reject("no")
    await tick()


async def ids_in(mq, queue):
    found = []
    while some := await mq.pull_many(queue, bytes, most=100, wait=timedelta(seconds=0.2)):
        found += [each.id for each in some if await each.accept()]
    return found


@pytest.mark.parametrize("verb", ["purge", "replay"])
async def test_of_40_previewed_messages_5_are_gone_and_25_are_new_so_35_are_changed(mq, queue, program, verb):
    chosen, jobs = MessageSelection(f"{queue}.dlq", ("type=test",)), program.jobs
    await fail(mq, queue, range(40))
    await fail(mq, queue, ["real"], "order")
    preview = await bulk_messages.preview(mq, verb, chosen)
    assert (preview.words, len(preview.examples), preview.more) == (f"{verb} 40", 10, False)
    for _ in range(5):
        await (await mq.pull(chosen.source, bytes, wait=timedelta(seconds=10))).accept()
    await fail(mq, queue, range(40, 65))

    if verb == "purge":
        result = await bulk_messages.purge(mq, chosen, preview.scope, by=AMY, jobs=jobs)
        assert (result.affected, result.skipped, len(result.sample)) == (35, {"gone": 5}, 10)
    else:
        request = replays.ReplayRequest(source=chosen.source, where=chosen.where, limit=40, before=preview.scope.before)
        assert (await replays.run(mq, request, lambda _: None, by=AMY, jobs=jobs)).replayed == 35
    assert await ids_in(mq, chosen.source) == ["real", *map(str, range(40, 65))]
    assert len(await ids_in(mq, queue)) == (35 if verb == "replay" else 0)
    assert [(each.by, each.target, each.affected) for each in (await jobs.audit.page()).rows] == [
        ("amy", chosen.source, 35)
    ]


async def test_an_interrupted_purge_is_counted_audited_and_continued(mq, queue, program, monkeypatch):
    monkeypatch.setattr(bulk_messages, "MESSAGES_PER_CALL", 2)
    await fail(mq, queue, range(20))
    chosen, told = MessageSelection(f"{queue}.dlq"), []
    scope = (await bulk_messages.preview(mq, "purge", chosen)).scope
    pace = Pace(progress=lambda so_far: (told.append(so_far), act.cancel()))
    act = asyncio.create_task(bulk_messages.purge(mq, chosen, scope, by=AMY, pace=pace, jobs=program.jobs))
    with pytest.raises(asyncio.CancelledError):
        await act
    assert 0 < told[-1].affected == (await program.jobs.audit.page()).rows[0].affected < 20
    rest = await bulk_messages.purge(mq, chosen, scope.rest(told[-1]), by=AMY)
    assert (told[-1].affected + rest.affected, rest.skipped, await ids_in(mq, chosen.source)) == (20, {}, [])


@pytest.mark.full
@pytest.mark.parametrize("mq", ["rabbit"], indirect=True)
async def test_a_purge_that_loses_its_broker_claims_no_more_than_it_has_deleted(mq, queue, rabbit_url, monkeypatch):
    monkeypatch.setattr(bulk_messages, "MESSAGES_PER_CALL", 2)
    await fail(mq, queue, range(20))
    chosen, told = MessageSelection(f"{queue}.dlq"), []
    scope, port = (await bulk_messages.preview(mq, "purge", chosen)).scope, urlsplit(rabbit_url).port
    async with (
        Proxy("127.0.0.1", port) as proxy,
        acemq.connect(rabbit_url.replace(f":{port}", f":{proxy.port}")) as far,
    ):
        pace = Pace(progress=lambda so_far: (told.append(so_far), so_far.affected == 6 and proxy.cut()))
        with pytest.raises(ConnectionFailedError):
            await bulk_messages.purge(far, chosen, scope, by=AMY, pace=pace)
    assert told[-1].affected <= 20 - len(await ids_in(mq, chosen.source)) <= told[-1].affected + told[-1].in_doubt


@pytest.mark.parametrize("mq", ["memory"], indirect=True)
async def test_a_message_that_the_broker_has_dead_lettered_since_the_preview_is_refused(mq, queue):
    await mq.send(queue, 0)
    pulled, now = await mq.pull(queue, bytes), datetime.now(UTC)

    def passes(deaths):
        delivery = msgspec.structs.replace(pulled.delivery, headers={"x-death": deaths})
        return filters.failed_before(now)(Message(b"", delivery, SYSTEM))

    earlier, same_second = {"time": now - timedelta(hours=1)}, {"time": now.replace(microsecond=0)}
    assert [passes(each) for each in ([earlier], [same_second, earlier], "odd", [{"time": 5}])] == [
        True,
        False,
        True,
        True,
    ]


@pytest.mark.full
async def test_a_replay_of_5000_in_slices_loses_nothing(mq, queue):
    await mq.send_many(f"{queue}.dlq", range(5_000))
    await tick()
    scope = (await bulk_messages.preview(mq, "replay", MessageSelection(f"{queue}.dlq"))).scope
    left = scope.most
    while left:
        order = replays.ReplayRequest(
            source=f"{queue}.dlq", limit=min(left, 2_000), before=scope.before, within=timedelta(seconds=2), batch=100
        )
        left -= (await replays.run(mq, order, lambda _: None, by=AMY)).replayed
    ids = await ids_in(mq, queue)
    assert (scope.most, len(ids), len(set(ids))) == (5_000, 5_000, 5_000)
