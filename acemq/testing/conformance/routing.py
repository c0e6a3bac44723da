"""Group E: routing."""

import asyncio
from datetime import timedelta

from acemq.core.topology import ExchangeKind, Topology
from acemq.core.transport import Delivery, Published, Settlement, Verb
from acemq.testing.conformance.hooks import Hooks
from acemq.testing.conformance.runner import scenario
from acemq.testing.conformance.workbench import Workbench, outgoing

PATTERNS: tuple[tuple[str, str, bool], ...] = (
    ("order.placed", "order.placed", True),
    ("order.placed", "order.placed.late", False),
    ("order.*", "order.placed", True),
    ("order.*", "order", False),
    ("order.*", "order.", True),
    ("order.*", "order.placed.late", False),
    ("*.placed", ".placed", True),
    ("*.placed", "order.placed", True),
    ("*", "order", True),
    ("*", "", False),
    ("*", ".", False),
    ("*.*", ".", True),
    ("#", "", True),
    ("#", "order.placed.late", True),
    ("order.#", "order", True),
    ("order.#", "order.placed.late", True),
    ("#.late", "late", True),
    ("#.late", "order.placed.late", True),
    ("a.#.z", "a.z", True),
    ("a.#.z", "a.b.c.z", True),
    ("a.#.z", "a.b.c", False),
    ("or*", "order", False),
)
"""22 patterns with a key, and whether they match on RabbitMQ."""


class RoutingScenarios(Hooks):
    @scenario("C-045", "a direct exchange", small=True)
    async def test_c045_direct(self, workbench: Workbench) -> None:
        exchange = workbench.name("x")
        a = workbench.name("a")
        b = workbench.name("b")
        await workbench.apply(
            (workbench.queue_topology(a) | workbench.queue_topology(b))
            .exchange(exchange)
            .bind(a, exchange, "a")
            .bind(b, exchange, "b")
        )
        assert (await workbench.publish_one(outgoing("a", exchange=exchange))).outcome is Published.ROUTED
        (got,) = await workbench.drain(a, 1)
        assert (got.exchange, got.routing_key) == (exchange, "a")
        assert await workbench.drain(b) == []

    @scenario("C-046", "a fanout exchange", small=True)
    async def test_c046_fanout(self, workbench: Workbench) -> None:
        exchange, queues = await workbench.fan_out("a", "b", "c")
        assert (await workbench.publish_one(outgoing("any", exchange=exchange))).outcome is Published.ROUTED
        for queue in queues:
            await workbench.drain(queue, 1)

    @scenario("C-047", "22 pairs of pattern and key", "topic_patterns")
    async def test_c047_patterns(self, workbench: Workbench) -> None:
        exchange = workbench.name("x")
        queues = {pattern: workbench.name(f"q{number}") for number, pattern in enumerate({p for p, _, _ in PATTERNS})}
        topology = Topology().exchange(exchange, "topic")
        for pattern, queue in queues.items():
            topology = (topology | workbench.queue_topology(queue)).bind(queue, exchange, pattern)
        await workbench.apply(topology)
        keys = list(dict.fromkeys(key for _, key, _ in PATTERNS))
        results = await workbench.publish(*(outgoing(key, b"<%s>" % key.encode(), exchange=exchange) for key in keys))
        assert {result.outcome for result in results} == {Published.ROUTED}  # '#' matches all of them
        await workbench.quiet_period()
        found = {pattern: {got.body for got in await workbench.drain(queue)} for pattern, queue in queues.items()}
        wrong = [
            (pattern, key)
            for pattern, key, matches in PATTERNS
            if (b"<%s>" % key.encode() in found[pattern]) is not matches
        ]
        assert wrong == []

    @scenario("C-048", "two bindings that both match make one copy")
    async def test_c048_one_copy(self, workbench: Workbench) -> None:
        exchange = workbench.name("x")
        queue = workbench.name("q")
        kind: ExchangeKind = "topic" if workbench.capabilities.topic_patterns != "none" else "fanout"
        topology = workbench.queue_topology(queue).exchange(exchange, kind)
        for key in ("a.*", "*.b") if kind == "topic" else ("one", "two"):
            topology = topology.bind(queue, exchange, key)
        await workbench.apply(topology)
        await workbench.publish_one(outgoing("a.b", exchange=exchange))
        await workbench.drain(queue, 1)

    @scenario("C-049", "three queues of one exchange are independent")
    async def test_c049_independent(self, workbench: Workbench) -> None:
        exchange, (accepts, requeues, waits) = await workbench.fan_out("accepts", "requeues", "waits")
        sent = [b"%d" % number for number in range(100)]
        again: set[bytes] = set()
        taking, _ = await workbench.consume(accepts, prefetch=10, accept=True)
        giving, _ = await workbench.consume(requeues, prefetch=10)
        waiting, _ = await workbench.consume(waits, prefetch=100)

        def once_more(delivery: Delivery) -> None:
            verb = Verb.ACCEPT if delivery.body in again else Verb.REQUEUE
            again.add(delivery.body)
            workbench.run_soon(workbench.transport.settle([Settlement(delivery, verb)]))

        giving.on_delivery = once_more
        results = await workbench.publish(*(outgoing("", body, exchange=exchange) for body in sent))
        assert {result.outcome for result in results} == {Published.ROUTED}
        await workbench.wait_for(taking, 100)
        await workbench.wait_for(giving, 200)
        await workbench.wait_for(waiting, 100)
        await workbench.quiet_period()
        assert sorted(taking.bodies) == sorted(waiting.bodies) == sorted(sent)
        assert sorted(giving.bodies) == sorted(sent * 2)

    @scenario("C-050", "a new binding reaches every publish that starts after it")
    async def test_c050_a_new_binding(self, workbench: Workbench) -> None:
        other = await workbench.open()
        exchange = workbench.name("x")
        old = workbench.name("old")
        new = workbench.name("new")
        await workbench.apply(workbench.queue_topology(old).exchange(exchange, "fanout").bind(old, exchange))
        sent: list[tuple[bytes, float]] = []

        async def publish_on() -> None:
            while True:
                body = b"%d" % len(sent)
                sent.append((body, workbench.now()))
                await workbench.publish_one(outgoing("key", body, exchange=exchange))
                await workbench.sleep(timedelta(milliseconds=1))

        publishing = asyncio.create_task(publish_on())
        try:
            await workbench.eventually(lambda: len(sent) > 10, "some were sent")
            await workbench.apply(
                workbench.queue_topology(new).exchange(exchange, "fanout").bind(new, exchange), via=other
            )
            from_then = workbench.now() + workbench.timing.binding.total_seconds()
            await workbench.eventually(
                lambda: sent[-1][1] > from_then, "some were sent after it", within=2 * workbench.settle_limit
            )
            await workbench.sleep(timedelta(milliseconds=20))
        finally:
            publishing.cancel()
            await asyncio.wait({publishing})
        due = {body for body, at in sent[:-1] if at > from_then}
        found: set[bytes] = set()

        async def all_there() -> bool:
            found.update(got.body for got in await workbench.drain(new))
            return due <= found

        await workbench.eventually(all_there, "everything that was published after it")

    @scenario("C-051", "a queue and an exchange of one name", "free_names", small=True)
    async def test_c051_one_name(self, workbench: Workbench) -> None:
        name = await workbench.queue()
        other = workbench.name("other")
        await workbench.apply(workbench.queue_topology(other).exchange(name, "fanout").bind(other, name))
        await workbench.send(name, b"sent")
        await workbench.publish_one(outgoing("key", b"published", exchange=name))
        assert [got.body for got in await workbench.drain(name, 1)] == [b"sent"]
        assert [got.body for got in await workbench.drain(other, 1)] == [b"published"]
