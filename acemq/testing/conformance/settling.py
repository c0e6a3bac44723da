"""Group G: settling."""

import asyncio
import logging
from datetime import timedelta

from acemq.core.topology import dead_letter_queue_of
from acemq.core.transport import FOREVER, Phase, Settled, Settlement, Verb
from acemq.testing.conformance.hooks import Hooks
from acemq.testing.conformance.receiving import numbered
from acemq.testing.conformance.runner import scenario
from acemq.testing.conformance.workbench import CALL_LIMIT, Workbench

DONE = Settled.DONE
STALE = Settled.STALE
FAILED = Settled.FAILED


class SettlingScenarios(Hooks):
    @scenario("C-068", "an acknowledged message is never delivered again", small=True)
    async def test_c068_accepted(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        t = await workbench.open()
        await workbench.send(queue, b"x")
        assert await workbench.accept(await workbench.take(queue, 1, via=t), via=t) == [DONE]
        await t.close(timedelta(seconds=1))
        await t.open(within=CALL_LIMIT)
        await workbench.quiet_period()
        assert await workbench.drain(queue, via=t) == []
        await workbench.wait_for_depth(queue, 0, via=t)

    @scenario("C-069", "a requeued message returns to the declared place", small=True)
    async def test_c069_requeued(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        for body in numbered(7)[1:]:
            await workbench.send(queue, body)
        held = await workbench.take(queue, 3)
        second = next(got for got in held if got.body == held[1].body)
        assert await workbench.requeue(second) == [DONE]
        await workbench.wait_for_depth(queue, 4)
        rest = await workbench.take(queue, 4)
        (again,) = [got for got in rest if got.body == second.body]
        assert again.redelivered
        assert again.message_id == second.message_id
        can = workbench.capabilities_of(queue)
        workbench.measured["deliveries counted"] = "yes" if can.counts_deliveries else "no"
        if can.counts_deliveries:
            assert (second.deliveries, again.deliveries) == (1, 2)
        place = rest.index(again)
        workbench.measured["place"] = can.requeue_place
        assert place in {"head": (0,), "tail": (3,), "any": (0, 1, 2, 3)}[can.requeue_place]

    @scenario("C-070", "requeued with a delay", "requeue_delay")
    async def test_c070_requeued_with_a_delay(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        delay = 2 * workbench.step
        await workbench.send(queue, b"x")
        sink, _ = await workbench.consume(queue, prefetch=1)
        await workbench.wait_for(sink, 1)
        began = workbench.now()
        assert await workbench.requeue(sink.deliveries[0], delay=delay) == [DONE]
        await workbench.wait_for(sink, 2)
        took = sink.times[1] - began
        assert (
            delay.total_seconds() - workbench.step.total_seconds() * 0.01
            <= took
            <= (delay + workbench.late).total_seconds()
        )
        assert sink.deliveries[1].redelivered

    @scenario("C-071", "requeued with other headers", "requeue_rewrites")
    async def test_c071_requeued_with_other_headers(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        await workbench.send(queue, b"x", headers={"attempt": 1})
        first = await workbench.take_one(queue)
        assert await workbench.requeue(first, headers={"attempt": 2}) == [DONE]
        second = await workbench.take_one(queue)
        assert await workbench.requeue(second, headers={"attempt": 3}, delay=2 * workbench.step) == [DONE]
        assert await workbench.transport.pull(queue, most=2, wait=timedelta()) == []
        third = await workbench.take_one(queue)
        assert [dict(got.headers) for got in (first, second, third)] == [{"attempt": n} for n in (1, 2, 3)]
        assert {(got.body, got.message_id) for got in (first, second, third)} == {(b"x", first.message_id)}
        await workbench.accept([third])
        await workbench.drain(queue, 0)

    @scenario("C-072", "a requeue delay that the transport does not support")
    async def test_c072_a_delay_it_cannot_do(self, workbench: Workbench) -> None:
        longest = workbench.capabilities.requeue_delay
        if longest == FOREVER:
            workbench.measured["longest requeue delay"] = "any"
            return
        queue = await workbench.queue()
        await workbench.send(queue, b"x")
        got = await workbench.take_one(queue)
        assert await workbench.requeue(got, delay=(longest or timedelta()) + workbench.step) == [FAILED]
        assert workbench.logs.texts(logging.WARNING, "delay")
        await workbench.quiet_period()
        assert await workbench.transport.pull(queue, most=1, wait=timedelta()) == []
        assert await workbench.accept([got]) == [DONE]

    @scenario("C-073", "a dropped message is not dead-lettered")
    async def test_c073_dropped(self, workbench: Workbench) -> None:
        queue = await workbench.queue(dead_letter=True)
        await workbench.send(queue, b"x")
        assert await workbench.settle(await workbench.take(queue, 1), Verb.DROP) == [DONE]
        await workbench.quiet_period()
        assert await workbench.drain(queue) == []
        assert await workbench.drain(dead_letter_queue_of(queue)) == []

    @scenario("C-074", "settled twice", small=True)
    async def test_c074_settled_twice(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        await workbench.send(queue, b"one", b"two")
        one, two = await workbench.take(queue, 2)
        assert await workbench.accept([one]) == [DONE]
        assert await workbench.requeue(one) == [STALE]
        assert await workbench.settle([one], Verb.DROP) == [STALE]
        assert await workbench.accept([two, two]) == [DONE, STALE]
        for message_id in (one.message_id, two.message_id):
            assert len(workbench.logs.texts(logging.WARNING, str(message_id))) == 1
        await workbench.quiet_period()
        assert await workbench.drain(queue) == []

    @scenario("C-075", "a hundred settled in one batch", small=True)
    async def test_c075_one_batch(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        await workbench.send(queue, *numbered(100))
        held = await workbench.take(queue, 100)
        verbs = (Verb.ACCEPT, Verb.REQUEUE, Verb.DROP)
        again = {got.body for got in held[1::3]}
        batch = [Settlement(got, verbs[place % 3]) for place, got in enumerate(held)]
        batch.insert(50, batch[0])  # The second settlement of a delivery is stale.
        assert list(await workbench.transport.settle(batch)) == [DONE] * 50 + [STALE] + [DONE] * 50
        assert {got.body for got in await workbench.drain(queue, len(again))} == again

    @scenario("C-076", "unacknowledged while the connection is lost")
    async def test_c076_held_over_a_loss(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        await workbench.send(queue, *numbered(10))
        sink, subscription = await workbench.consume(queue, prefetch=10)
        await workbench.wait_for(sink, 10)
        held = list(sink.deliveries)
        generation = workbench.transport.state.generation
        await workbench.lose_connection()
        await workbench.eventually(
            lambda: (
                workbench.transport.state.generation > generation and workbench.transport.state.phase is Phase.CONNECTED
            ),
            "the connection is back",
            within=workbench.timing.recovery,
        )
        await workbench.wait_until_active(subscription, generation=2)
        answers = await workbench.accept(held)
        assert set(answers) <= {DONE, STALE}
        stale = {got.body for got, answer in zip(held, answers, strict=True) if answer is STALE}
        await workbench.eventually(
            lambda: stale <= {got.body for got in sink.deliveries[10:]}, "what was stale comes again"
        )
        await workbench.accept(sink.deliveries[10:])

    @scenario("C-077", "fifty settle at once")
    async def test_c077_fifty_at_once(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        await workbench.send(queue, *numbered(200))
        held = await workbench.take(queue, 200)
        answers = await asyncio.gather(*(workbench.accept(held[start : start + 4]) for start in range(0, 200, 4)))
        assert [answer for batch in answers for answer in batch] == [DONE] * 200
        await workbench.quiet_period()
        assert await workbench.drain(queue) == []

    @scenario("C-078", "the deliveries of a dead client are delivered again")
    async def test_c078_a_dead_client(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        dead = await workbench.open()
        await workbench.send(queue, *numbered(20))
        await workbench.take(queue, 20, via=dead)
        await workbench.faults.abandon(dead)
        sink, _ = await workbench.consume(queue, prefetch=20, accept=True)
        await workbench.wait_for(sink, 20, within=workbench.timing.takeover)
        assert set(sink.bodies) == set(numbered(20))
