"""Group B: publishing."""

import asyncio
from datetime import timedelta
from typing import Any

from acemq.core.topology import Topology
from acemq.core.transport import ExchangeMissing, Outgoing, Published, PublishResult
from acemq.testing.conformance.hooks import Hooks
from acemq.testing.conformance.runner import scenario
from acemq.testing.conformance.timing import time_factor
from acemq.testing.conformance.workbench import CALL_LIMIT, Workbench, outgoing, sent_headers

ROUTED = Published.ROUTED
UNROUTABLE = Published.UNROUTABLE
REFUSED = Published.REFUSED
FAILED = Published.FAILED


def outcomes(results: list[PublishResult]) -> list[Published]:
    return [result.outcome for result in results]


def nowhere(name: str, **fields: Any) -> Outgoing:
    """A message to a queue that does not exist."""
    return outgoing(f"{name}-nowhere", b"nowhere", **fields)


class PublishingScenarios(Hooks):
    @scenario("C-011", "one message, sent and pulled", small=True)
    async def test_c011_one_message(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        sent = outgoing(queue, b"body", headers={"kind": "a", "n": 7}, content_type="text/plain", reply_to="answers")
        result = await workbench.publish_one(sent)
        assert (result.outcome, result.error) == (ROUTED, None)
        got = await workbench.take_one(queue)
        assert (got.body, sent_headers(got), got.message_id) == (b"body", {"kind": "a", "n": 7}, sent.message_id)
        assert (got.content_type, got.reply_to, got.routing_key) == ("text/plain", "answers", queue)
        assert (got.queue, got.redelivered, got.fault) == (queue, False, None)
        await workbench.accept([got])

    @scenario("C-012", "a batch of 250", small=True)
    async def test_c012_a_batch(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        sent = [b"%d" % number for number in range(250)]
        assert outcomes(await workbench.publish(*(outgoing(queue, body) for body in sent))) == [ROUTED] * 250
        assert sorted(got.body for got in await workbench.drain(queue, 250)) == sorted(sent)

    @scenario("C-013", "valid and invalid messages in one batch", "max_message", "unroutable")
    async def test_c013_good_and_bad_in_one_batch(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        limit = workbench.capabilities.max_message or 0
        results = await workbench.publish(
            outgoing(queue, b"first"),
            nowhere(queue),
            outgoing(queue, bytes(limit + 1)),
            outgoing(queue, headers={"bad": 2**63}),
            outgoing("key", exchange=f"{queue}-missing"),
            outgoing(queue, b"last"),
        )
        assert outcomes(results) == [ROUTED, UNROUTABLE, REFUSED, REFUSED, REFUSED, ROUTED]
        assert [result.error is None for result in results] == [True, False, False, False, False, True]
        workbench.check_arrival([got.body for got in await workbench.drain(queue, 2)], [b"first", b"last"])

    @scenario("C-014", "a queue that does not exist", "unroutable")
    async def test_c014_a_queue_that_does_not_exist(self, workbench: Workbench) -> None:
        missing = workbench.name("missing")
        result = await workbench.publish_one(outgoing(missing))
        assert result.outcome is UNROUTABLE
        assert missing in str(result.error) or workbench.capabilities.unroutable == "told"
        assert not await workbench.transport.exists(missing)

    @scenario("C-015", "a key that matches no binding", "unroutable", "topic_patterns")
    async def test_c015_a_key_that_matches_nothing(self, workbench: Workbench) -> None:
        exchange = workbench.name("x")
        queue = workbench.name("q")
        await workbench.apply(
            Topology().exchange(exchange, "topic").bind(queue, exchange, "a.*") | workbench.queue_topology(queue)
        )
        assert (await workbench.publish_one(outgoing("b.x", exchange=exchange))).outcome is UNROUTABLE
        unasked = await workbench.publish_one(outgoing("b.x", exchange=exchange, mandatory=False))
        assert (unasked.outcome, unasked.error) == (ROUTED, None)
        assert await workbench.drain(queue) == []

    @scenario("C-016", "one publish to an exchange that does not exist")
    async def test_c016_an_exchange_that_does_not_exist(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        generation = workbench.transport.state.generation
        good = [asyncio.create_task(workbench.publish_one(outgoing(queue))) for _ in range(50)]
        bad = await workbench.publish_one(outgoing("key", exchange=workbench.name("missing")))
        assert bad.outcome is REFUSED
        assert isinstance(bad.error, ExchangeMissing)
        assert outcomes(await asyncio.gather(*good)) == [ROUTED] * 50
        assert workbench.transport.state.generation == generation

    @scenario("C-017", "one message id four times in a batch", "unroutable")
    async def test_c017_one_message_id_four_times(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        same: dict[str, Any] = {"message_id": workbench.name("same")}
        results = await workbench.publish(
            outgoing(queue, **same), nowhere(queue, **same), outgoing(queue, **same), nowhere(queue, **same)
        )
        assert outcomes(results) == [ROUTED, UNROUTABLE, ROUTED, UNROUTABLE]
        await workbench.drain(queue, 2)

    @scenario("C-018", "an empty batch", small=True)
    async def test_c018_an_empty_batch(self, workbench: Workbench) -> None:
        assert list(await workbench.transport.publish([], within=CALL_LIMIT)) == []
        assert list(await workbench.transport.settle([])) == []
        assert list(await workbench.transport.renew([], timedelta(seconds=30))) == []

    @scenario("C-019", "200 publishes at once, every tenth unroutable", "unroutable")
    async def test_c019_calls_at_once(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        calls = [nowhere(queue) if number % 10 == 0 else outgoing(queue) for number in range(200)]
        results = await asyncio.gather(*map(workbench.publish_one, calls))
        assert outcomes(results) == [UNROUTABLE if number % 10 == 0 else ROUTED for number in range(200)]
        await workbench.drain(queue, 180)

    @scenario("C-020", "every third publish is cancelled")
    async def test_c020_every_third_publish_is_cancelled(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        calls = [asyncio.create_task(workbench.publish_one(outgoing(queue))) for _ in range(100)]
        for call in calls[::3]:
            await workbench.random_pause(3)
            call.cancel()
        ended = await asyncio.gather(*calls, return_exceptions=True)
        for number, result in enumerate(ended):
            if isinstance(result, asyncio.CancelledError):
                assert number % 3 == 0
            else:
                assert isinstance(result, PublishResult)
                assert result.outcome is ROUTED
        await workbench.eventually(
            lambda: workbench.transport.state.outstanding == 0, "nothing is outstanding", within=workbench.late
        )
        assert (await workbench.publish_one(outgoing(queue))).outcome is ROUTED

    @scenario("C-021", "publishes on a stalled connection end in time")
    async def test_c021_a_stalled_link(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        await workbench.send(queue, b"before")
        async with workbench.swallowed():
            began = workbench.now()
            results = await asyncio.gather(
                *(workbench.publish_one(outgoing(queue), within=timedelta(seconds=1)) for _ in range(20))
            )
            took = workbench.now() - began
        assert took <= 1 + workbench.late.total_seconds()
        assert {result.outcome for result in results} <= {REFUSED, FAILED}
        assert all(result.error is not None for result in results)

    @scenario("C-022", "a refused message never appears")
    async def test_c022_what_was_refused_never_appears(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        stalled = [b"stalled %d" % number for number in range(20)]
        async with workbench.swallowed():
            results = await asyncio.gather(
                *(workbench.publish_one(outgoing(queue, body), within=timedelta(seconds=1)) for body in stalled)
            )
        healed = [b"healed %d" % number for number in range(10)]
        later = [await workbench.publish_one(outgoing(queue, body), within=workbench.timing.silence) for body in healed]
        assert outcomes(later) == [ROUTED] * 10
        await workbench.quiet_period()
        found = [got.body for got in await workbench.drain(queue)]
        refused = {body for body, result in zip(stalled, results, strict=True) if result.outcome is REFUSED}
        assert not refused & set(found)
        assert set(healed) <= set(found)
        assert len(found) == len(set(found))

    @scenario("C-023", "1,000 awaited sends arrive in order", "ordering")
    async def test_c023_awaited_sends_in_order(self, workbench: Workbench) -> None:
        asyncio.get_running_loop().set_debug(False)  # its tracebacks take most of the time of so many round trips
        queue = await workbench.queue()
        sink, _ = await workbench.consume(queue, prefetch=1, accept=True)
        sent = [b"%d" % number for number in range(1000)]
        for body in sent:
            await workbench.send(queue, body)
        await workbench.wait_for(sink, 1000, within=timedelta(seconds=30 * time_factor()))
        assert sink.bodies == sent

    @scenario("C-024", "20 awaited batches arrive in order in two queues", "ordering")
    async def test_c024_batches_in_order(self, workbench: Workbench) -> None:
        exchange, queues = await workbench.fan_out("a", "b")
        sinks = [(await workbench.consume(queue, prefetch=100, accept=True))[0] for queue in queues]
        sent = [b"%d" % number for number in range(1000)]
        for start in range(0, 1000, 50):
            results = await workbench.publish(
                *(outgoing("", body, exchange=exchange) for body in sent[start : start + 50])
            )
            assert outcomes(results) == [ROUTED] * 50
        for sink in sinks:
            await workbench.wait_for(sink, 1000, within=timedelta(seconds=30 * time_factor()))
            assert sink.bodies == sent

    @scenario("C-025", "a length limit refuses and never drops", "max_length")
    async def test_c025_a_length_limit(self, workbench: Workbench) -> None:
        queue = await workbench.queue(max_length=2)
        slack = workbench.suite.length_slack
        results = [await workbench.publish_one(outgoing(queue, b"%d" % number)) for number in range(4 + slack)]
        kept = [b"%d" % number for number, result in enumerate(results) if result.outcome is ROUTED]
        assert {result.outcome for result in results if result.outcome is not ROUTED} <= {REFUSED, FAILED}
        assert 2 <= len(kept) <= 2 + slack
        workbench.measured["beyond max_length"] = len(kept) - 2
        gone = await workbench.take(queue, len(kept) - 1)
        await workbench.accept(gone)

        async def has_room() -> bool:
            return (await workbench.publish_one(outgoing(queue, b"later"))).outcome is ROUTED

        await workbench.eventually(has_room, "there is room again")
        left = await workbench.drain(queue, 2)
        assert [got.body for got in (*gone, *left)] == [*kept, b"later"]  # no old message was dropped
