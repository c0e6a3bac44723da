"""Messages that a release has left in a broker or in an outbox."""

import pytest

import acemq
from tests.jobs.databases import DATABASES
from tests.stored import DATA, since
from tests.stored.opening import take_all, written_since
from tests.stored.programs import emptied, stop_marks
from tests.stored.programs.messages import LARGE, claim_check, encrypted, ledger_on, pipeline_on
from tests.stored.programs.outbox import OWNERS, vaults_on
from tests.support.waiting import until, until_async

pytestmark = pytest.mark.ci


@written_since("first")
async def test_waiting_messages_arrive_with_what_they_carried(url, release):
    async with acemq.connect(url, codec=claim_check(DATA / release / "payloads")) as mq:
        await mq.publish("events", "order.changed", "new")
        bound, large, new = await take_all(mq, "orders", str)
        assert (bound.id, bound.type, bound.delivery.ordering_key) == ("o-1", "order.placed", "für")
        assert bound.envelope.headers == {"client": "Zoë € 😀", "number": 1}
        assert [each.payload for each in (bound, large, new)] == ["bound", LARGE, "new"]
        assert [each.payload for each in await take_all(mq, "urgent", str)] == ["high", "normal"]
        assert [each.payload for each in await take_all(mq, "later", str)] == ["due"]
        assert (await mq.depth("later")).delayed == 1


@written_since("first")
async def test_a_retry_goes_on_and_dead_letters_can_be_replayed(mq):
    assert [(each.payload, each.attempt) for each in await take_all(mq, "failing", str)] == [("retried", 2)]
    for source in ("failing.dlq", "failing.parked"):
        await mq.replay(source).run()
    assert [each.payload for each in await take_all(mq, "failing", str)] == ["rejected", "parked"]


@written_since("first")
async def test_encrypted_messages_of_a_key_keep_their_order_before_a_new_one(url):
    steps = []

    async def apply(number: int):
        steps.append(number)
        await mq.depth("ledger.0")  # a concurrent handler would start meanwhile
        steps.append(number)

    async with acemq.connect(url, codec=encrypted()) as mq, ledger_on(mq) as ledger:
        await ledger.send(3, key="ada")
        async with ledger.consume(apply, concurrency=8):
            await until(lambda: len(steps) == 6)
    assert steps == [1, 1, 2, 2, 3, 3]


@written_since("first")
async def test_a_pipeline_goes_on_with_its_next_step(mq):
    async with pipeline_on(mq, calls := []).start() as running:
        for step in "ab":
            await emptied(mq, running.queue_for(step))
    assert calls == [2]


@written_since("first", DATABASES)
async def test_the_outbox_goes_on_behind_what_is_published(url, mq, engine, release):
    store = acemq.DbOutboxStore(engine)
    while await store.pending_count() > len(await store.retired()):
        assert (await mq.outbox(store).sweep()).published
    assert [(each.id, each.payload) for each in await take_all(mq, "records", int)] == [("r-1", 1), ("r-2", 2)]
    if release in since("0.5"):
        assert [(each.id, each.payload) for each in await take_all(mq, "hops.b", int)] == [("h-1", 8)]
    if release in since("0.9"):
        async with acemq.connect(url, codec=encrypted()) as reader:
            vaults = await vaults_on(reader).declare()
            found = {each.payload: queue for queue in vaults.queues for each in await take_all(reader, queue, str)}
        assert found == {owner: vaults.queues[vaults.partition_of(owner)] for owner in OWNERS}


@written_since("0.9")
async def test_a_stop_mark_keeps_earlier_deliveries_from_halting_its_partition(url, mq):
    async def has_dropped_the_mark():
        return not (await mq.depth(stop_marks.HEAD)).ready

    handled = []
    await stop_marks.abandon_the_first_message(url, times=14)
    async with stop_marks.journal_on(mq) as journal, journal.consume(lambda number: handled.append(number.payload)):
        await until(lambda: len(handled) == 2 or journal.halted_partitions)
        assert handled == [1, 2]
        await until_async(has_dropped_the_mark)
