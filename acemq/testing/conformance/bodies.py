"""Group C: bodies, headers, sizes."""

import math
import random
from collections.abc import Sequence
from datetime import UTC, datetime
from hashlib import sha256
from typing import Any, cast

from msgspec.structs import replace

from acemq.core.headers import Headers
from acemq.core.transport import BadHeader, Delivery, MessageTooLarge, Outgoing, Published, Settled
from acemq.testing.conformance.hooks import Hooks
from acemq.testing.conformance.runner import scenario
from acemq.testing.conformance.workbench import Workbench, outgoing, sent_headers

BODIES = (b"", b"\0", bytes(range(256)), random.Random(28).randbytes(64 * 1024))
TEXTS = ("a\0b", "\ufffe", "\N{CLINKING BEER MUGS}", "one\rtwo", "  blanks  ", "\n", "ä\r\nö")
MANY = (0, *(sign * (2**power - 1) for power in (7, 8, 15, 16, 31, 32, 53, 63) for sign in (1, -1)), -(2**63))
VALUES: dict[str, Any] = {
    "none": None,
    "true": True,
    "false": False,
    "tenth": 0.1,
    "one": 1.0,
    "huge": 1e300,
    "text": "text äöü",
    "empty": "",
    "bytes": b"\0\xff",
    "moment": datetime(2026, 2, 3, 4, 5, 6, tzinfo=UTC),
    "nested": [1, "two", [3.0, None], {"$key": b"four", "inner": {"deep": True}}],
    "table": {"$t": 5, "list": [], "nothing": {}},
    **{f"int {number}": number for number in MANY},
}
NO_NUMBERS: dict[str, Any] = {"nan": math.nan, "inf": math.inf, "minus inf": -math.inf}
"""Values that some brokers cannot store. They arrive equal, or are refused by name."""
REFUSED_VALUES: dict[str, Any] = {
    "too-large": 2**63,
    "naive": datetime(2026, 2, 3),
    "fraction": datetime(2026, 2, 3, microsecond=1, tzinfo=UTC),
    "a-set": {1},
    "half-a-pair": "\ud800",
    "n" * 256: "a name too long",
}
SIZES = (0, 1, 4_095, 4_096, 131_072, 262_143, 1 << 20)


def same(found: Any, sent: Any) -> bool:
    """Compare value and type, also of nested values."""
    if isinstance(sent, float) and math.isnan(sent):
        return isinstance(found, float) and math.isnan(found)
    if type(found) is not type(sent):
        return False
    if isinstance(sent, dict):
        wanted = cast("dict[str, Any]", sent)
        got = cast("dict[str, Any]", found)
        return got.keys() == wanted.keys() and all(same(got[name], wanted[name]) for name in wanted)
    if isinstance(sent, list):
        items = cast("Sequence[Any]", sent)
        others = cast("Sequence[Any]", found)
        return len(others) == len(items) and all(map(same, others, items, strict=True))
    return bool(found == sent)


def differing(found: Headers, sent: Headers) -> dict[str, object]:
    return {name: found.get(name, "missing") for name in {*sent, *found} if not same(found.get(name), sent.get(name))}


async def both_ways(workbench: Workbench, messages: Sequence[Outgoing]) -> list[list[Delivery]]:
    """Send the messages to a queue and through an exchange. Return both lists of deliveries in order."""
    direct = await workbench.queue()
    exchange, (bound,) = await workbench.fan_out("bound")
    for to in ({"routing_key": direct}, {"exchange": exchange, "routing_key": "key"}):
        for result in await workbench.publish(*(replace(message, **to) for message in messages)):
            assert result.outcome is Published.ROUTED, result
    return [await workbench.drain(queue, len(messages)) for queue in (direct, bound)]


class BodyScenarios(Hooks):
    @scenario("C-026", "bodies of every kind", small=True)
    async def test_c026_bodies(self, workbench: Workbench) -> None:
        for delivered in await both_ways(workbench, [outgoing("", body) for body in BODIES]):
            assert {got.body for got in delivered} == set(BODIES)

    @scenario("C-027", "text of every kind", small=True)
    async def test_c027_text(self, workbench: Workbench) -> None:
        bodies = [text.encode() for text in TEXTS]
        for delivered in await both_ways(workbench, [outgoing("", body, content_type="text/plain") for body in bodies]):
            assert {got.body for got in delivered} == set(bodies)

    @scenario("C-028", "a header value comes back equal and of the same type", small=True)
    async def test_c028_header_values(self, workbench: Workbench) -> None:
        for (got,) in await both_ways(workbench, [outgoing("", headers=VALUES)]):
            assert differing(sent_headers(got), VALUES) == {}

        queue = await workbench.queue("numbers")
        for name, value in NO_NUMBERS.items():
            result = await workbench.publish_one(outgoing(queue, headers={name: value}))
            if result.outcome is Published.REFUSED:
                assert isinstance(result.error, BadHeader)
                assert name in str(result.error)
                workbench.measured["numbers that are not finite"] = "refused by name"
            else:
                (got,) = await workbench.drain(queue, 1)
                assert differing(sent_headers(got), {name: value}) == {}
        assert workbench.transport.state.generation == 1

    @scenario("C-029", "many headers, with odd names")
    async def test_c029_odd_names(self, workbench: Workbench) -> None:
        odd = ("a:b", "a.b", "with blank", "ключ", "n" * 128, "X-A", "x-a", " x", "$t")
        headers = {name: f"value of {name}" for name in odd} | {f"h-{number}": number for number in range(30)}
        headers["long"] = "x" * 10_000
        assert len(headers) == 40
        for (got,) in await both_ways(workbench, [outgoing("", headers=headers)]):
            assert differing(sent_headers(got), headers) == {}

    @scenario("C-030", "a header that cannot be carried is refused by name")
    async def test_c030_refused_headers(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        bad = [outgoing(queue, b"bad", headers={name: value}) for name, value in REFUSED_VALUES.items()]
        results = await workbench.publish(outgoing(queue, b"good"), *bad, outgoing(queue, b"good"))
        assert [result.outcome for result in results] == ["routed", *["refused"] * len(bad), "routed"]
        # A copy may need a name of 129 to 255 bytes that another program wrote. It must not be cut.
        odd = await workbench.publish_one(outgoing(queue, b"odd", headers={"o" * 129: 1}))
        if odd.outcome is Published.ROUTED:
            (got, *_) = [each for each in await workbench.drain(queue, 3) if each.body == b"odd"]
            assert sent_headers(got) == {"o" * 129: 1}
            await workbench.send(queue, b"good", b"good")
        else:
            assert isinstance(odd.error, BadHeader)
        for result, name in zip(results[1:-1], REFUSED_VALUES, strict=True):
            assert isinstance(result.error, BadHeader)
            assert name[:40] in str(result.error)
        await workbench.drain(queue, 2)

    @scenario("C-031", "a message of exactly the largest size", "max_message")
    async def test_c031_the_largest_size(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        limit = workbench.capabilities.max_message or 0
        # The length of the message id counts, too, so all have the same one.
        refused = await workbench.publish_one(outgoing(queue, b"x" * (limit + 1), message_id="largest"))
        assert isinstance(refused.error, MessageTooLarge)
        beside = refused.error.size - limit - 1  # bytes that count besides the body
        for size, outcome in ((limit - beside, Published.ROUTED), (limit - beside + 1, Published.REFUSED)):
            result = await workbench.publish_one(outgoing(queue, b"x" * size, message_id="largest"))
            assert result.outcome is outcome, (size, result)
            if isinstance(result.error, MessageTooLarge):
                assert (result.error.size, result.error.limit) == (limit + 1, limit)
        workbench.measured["largest"] = limit
        (got,) = await workbench.drain(queue, 1)
        assert len(got.body) == limit - beside

    @scenario("C-032", "sizes up to a mebibyte, requeued once")
    async def test_c032_sizes(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        chance = random.Random(32)
        for size in SIZES:
            if workbench.capabilities.max_message is not None and size + 1024 > workbench.capabilities.max_message:
                continue
            body = chance.randbytes(size)
            await workbench.send(queue, body)
            first = await workbench.take_one(queue)
            assert await workbench.requeue(first) == [Settled.DONE]
            second = await workbench.take_one(queue)
            assert await workbench.accept([second]) == [Settled.DONE]
            assert {sha256(got.body).digest() for got in (first, second)} == {sha256(body).digest()}

    @scenario("C-033", "a message of another client")
    async def test_c033_a_foreign_message(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        raw = b"raw" if workbench.suite.text_only else b"\0raw\xff"
        await workbench.suite.put_raw(queue, raw)
        got = await workbench.take_one(queue)
        assert (got.body, got.fault) == (raw, None)
        assert [name for name in got.headers if name.startswith("x-acemq-")] == []
        assert await workbench.accept([got]) == [Settled.DONE]

    @scenario("C-034", "a broken message between two good ones")
    async def test_c034_a_broken_message(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        await workbench.send(queue, b"before")
        raw = await workbench.suite.put_malformed(queue)
        await workbench.send(queue, b"after")
        sink, _ = await workbench.consume(queue)
        await workbench.wait_for(sink, 3)
        workbench.check_arrival(sink.bodies, [b"before", raw, b"after"])
        assert [got.body for got in sink.deliveries if got.fault is not None] == [raw]
        assert await workbench.accept(sink.deliveries) == [Settled.DONE] * 3

    @scenario("C-035", "trace headers survive exchange, delay and requeue")
    async def test_c035_trace_headers(self, workbench: Workbench) -> None:
        trace = {"traceparent": f"00-{'a' * 32}-{'b' * 16}-01", "tracestate": "vendor=1,other=2"}
        waits = (
            workbench.capabilities.publish_delay and workbench.transport.capabilities_of("exchange", "").publish_delay
        )
        delay: dict[str, Any] = {"delay": 2 * workbench.step} if waits else {}
        for (got,) in await both_ways(workbench, [outgoing("", headers=trace, **delay)]):
            assert differing(sent_headers(got), trace) == {}
        queue = await workbench.queue("again")
        await workbench.send(queue, b"x", headers=trace)
        await workbench.requeue(await workbench.take_one(queue))
        (again,) = await workbench.drain(queue, 1)
        assert {name: again.headers.get(name) for name in trace} == trace

    @scenario("C-036", "a reserved header of another version is kept", small=True)
    async def test_c036_a_header_of_the_future(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        await workbench.send(queue, b"x", headers={"x-acemq-future": "kept"})
        (got,) = await workbench.drain(queue, 1)
        assert got.headers["x-acemq-future"] == "kept"
