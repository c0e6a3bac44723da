"""A replay returns each message to the queue in which it failed."""

from datetime import timedelta

import pytest

import acemq
from acemq import Ack, ConfigurationError, ReplayError, Topology
from acemq.core import headers as h
from acemq.testing import MessageHarness
from tests.engine.also_on_redis import url as url
from tests.engine.queues import left, put
from tests.support.waiting import until


@pytest.fixture
async def shared():
    async with acemq.connect("memory://", allowed_targets=["refunds", "gone", "amq.*"]) as mq:
        await mq.declare(Topology().queue("charges", dead_letter=True).queue("refunds").queue("payouts"))
        yield mq


async def bury(mq, *failed_in):
    for number, queue in enumerate(failed_in):
        await put(mq, "charges.dlq", {h.FAILED_QUEUE: queue} if queue else {}, b"%d" % number)


async def reject(message):
    return Ack.reject("the bank is closed")


async def test_queues_that_share_a_dead_letter_queue_each_get_their_own_messages(mq, queue):
    other = f"{queue}.refunds"
    await mq.declare(Topology().queue(other, type="classic"))
    async with mq.consume(queue, int, reject) as one, mq.consume(other, int, reject, dead_letter_queue_of=queue) as two:
        await mq.send(queue, 100)
        await mq.send(other, 30)
        await until(lambda: one.counters.rejected == two.counters.rejected == 1)
    result = await mq.replay(f"{queue}.dlq").in_batches(10).run()
    assert (result.replayed, result.target, result.other_targets) == (2, queue, {other: 1})
    assert (await left(mq, queue), await left(mq, other)) == ([100], [30])


@pytest.mark.parametrize("unusable", ["gone", "payouts", "amq.x"], ids=["gone", "not allowed", "no valid name"])
async def test_a_message_without_its_queue_stays_and_is_counted_also_in_a_dry_run(shared, unusable):
    await bury(shared, unusable, "refunds", None, unusable, "charges")
    replay = shared.replay("charges.dlq")
    for result in (await replay.dry_run(), await replay.run()):
        assert (result.looked_at, result.replayed, result.put_back, result.stopped) == (5, 3, 2, "drained")
        assert (result.other_targets, result.missing_targets) == ({"refunds": 1}, {unusable: 2})
    queues = "charges", "refunds", "payouts", "charges.dlq"
    assert [await left(shared, each) for each in queues] == [[2, 4], [1], [], [0, 3]]


async def test_into_overrides_the_queue_that_a_message_names(shared):
    await bury(shared, "refunds", "gone")
    result = await shared.replay("charges.dlq").into("charges").run()
    assert (result.other_targets, result.missing_targets, await left(shared, "charges")) == ({}, {}, [0, 1])


async def test_a_run_takes_a_filter_and_a_target_for_itself_alone(shared):
    await bury(shared, None, None, None)
    replay = shared.replay("charges.dlq").where(lambda message: message.body != b"0")
    for run in (replay.dry_run, replay.run):
        result = await run(where=lambda message: message.body != b"1", into="payouts")
        assert (result.replayed, result.target) == (1, "payouts")
    await replay.run()
    assert [await left(shared, each) for each in ("charges.dlq", "charges", "payouts")] == [[0], [1], [2]]


async def test_a_run_holds_as_many_messages_as_it_or_its_definition_says(shared):
    await bury(shared, None, None, None)
    replay = shared.replay("charges.dlq").where(lambda _: True, hold=1)
    for hold, held in ((None, 1), (2, 2)):
        result = await replay.run(where=lambda _: False, hold=hold)
        assert (result.stopped, result.put_back) == ("held", held)


@pytest.mark.parametrize("options", [{"where": False}, {"into": ""}, {"into": "charges.dlq"}, {"hold": 0}], ids=str)
async def test_a_run_with_a_wrong_option_moves_nothing(shared, options):
    await bury(shared, None)
    with pytest.raises(ConfigurationError):
        await shared.replay("charges.dlq").run(**options)
    assert await left(shared, "charges.dlq") == [0]


async def test_a_message_that_failed_in_the_source_itself_leaves_it(shared):
    await bury(shared, "charges.dlq")
    await shared.replay("charges.dlq").run()
    assert await left(shared, "charges") == [0]


async def test_a_failed_copy_names_its_own_target(shared):
    await shared.delete("refunds")
    await shared.declare(Topology().queue("refunds", type="classic", max_length=1))
    await bury(shared, "refunds", "refunds")
    with pytest.raises(ReplayError, match="a copy to 'refunds' did not land") as failed:
        await shared.replay("charges.dlq").run()
    assert (failed.value.routing_key, await left(shared, "charges.dlq")) == ("refunds", [1])


async def test_what_a_private_subscription_failed_at_returns_to_it_and_not_to_the_group():
    mails, cached = [], []

    async def mail(message):
        mails.append(message.payload)

    async def cache(message):
        cached.append(message.payload)
        return Ack.reject("the cache is full")

    async with MessageHarness(name="shop") as harness:
        mq = harness.mq
        async with mq.subscribe("prices", "#", str, mail, group="shop"):
            async with mq.subscribe("prices", "#", str, cache, group=None) as private:
                await mq.publish("prices", "changed", "tea")
                await harness.clock.advance(timedelta(seconds=1))
                await mq.replay("prices.shop.dlq").run()
                await harness.clock.advance(timedelta(seconds=1))
            await harness.clock.rest()
            assert (await mq.replay("prices.shop.dlq").run()).missing_targets == {private.queue: 1}
    assert (mails, cached) == (["tea"], ["tea", "tea"])
