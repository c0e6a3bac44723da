"""Group D: topology."""

import asyncio
from datetime import timedelta

import pytest

from acemq.core.topology import Queue, QueueOptions, Topology, dead_letter_queue_of, parked_queue_of
from acemq.core.transport import ApplyMode, Capabilities, Finding, Published
from acemq.errors import CapabilityError, DriftError, TopologyError
from acemq.testing.conformance.hooks import Hooks
from acemq.testing.conformance.runner import scenario
from acemq.testing.conformance.workbench import Workbench, outgoing

ODD_NAMES = ("a.b", "a-b", "a_b", "Orders", "orders", "x", "x ", "a/b", "a:b", "a b", "Ж", "#", "*", "%41", "A")


def small_map(workbench: Workbench) -> Topology:
    """Return an exchange with two queues and two bindings."""
    exchange = workbench.name("x")
    first = workbench.name("a")
    second = workbench.name("b")
    queues = workbench.queue_topology(first) | workbench.queue_topology(second)
    return queues.exchange(exchange, "direct").bind(first, exchange, "one").bind(second, exchange, "two")


def verdicts(findings: list[Finding]) -> dict[str, set[str]]:
    """Return the verdicts by kind of object."""
    found: dict[str, set[str]] = {}
    for finding in findings:
        found.setdefault(finding.kind, set()).add(finding.verdict)
    return found


async def is_there(workbench: Workbench, topology: Topology) -> set[bool]:
    queues = [await workbench.transport.exists(queue.name) for queue in topology.queues]
    return {*queues, *[await workbench.transport.exists(exchange.name, "exchange") for exchange in topology.exchanges]}


class TopologyScenarios(Hooks):
    @scenario("C-037", "created, then present", small=True)
    async def test_c037_created_then_present(self, workbench: Workbench) -> None:
        topology = small_map(workbench)
        first = verdicts(await workbench.apply(topology))
        assert first == {"exchange": {"created"}, "queue": {"created"}, "binding": {"created"}}
        assert set().union(*verdicts(await workbench.apply(topology)).values()) == {"present"}
        assert await is_there(workbench, topology) == {True}

    @scenario("C-038", "comparing creates nothing", small=True)
    async def test_c038_looking_creates_nothing(self, workbench: Workbench) -> None:
        topology = small_map(workbench)
        assert set().union(*verdicts(await workbench.apply(topology, ApplyMode.REPORT)).values()) == {"missing"}
        with pytest.raises(TopologyError, match=topology.queues[0].name):
            await workbench.apply(topology, ApplyMode.VERIFY)
        assert await is_there(workbench, topology) == {False}

    @scenario("C-039", "a queue that exists with other arguments")
    async def test_c039_drift(self, workbench: Workbench) -> None:
        queue = workbench.name("q")
        other = workbench.name("r")
        one = timedelta(minutes=1)
        two = timedelta(minutes=2)
        options: tuple[QueueOptions, QueueOptions] = {}, {"dead_letter": True}
        if workbench.capabilities.expiry:
            options = {"ttl": one}, {"ttl": two}
        elif workbench.capabilities.lease is not None:
            options = {"lease": one}, {"lease": two}
        present, wanted = (workbench.queue_topology(queue, **each) for each in options)
        await workbench.apply(present)
        with pytest.raises(DriftError, match=queue) as drift:
            await workbench.apply(wanted | workbench.queue_topology(other))
        told = [finding for finding in drift.value.plan.findings if finding.verdict == "drift"]
        assert {finding.name for finding in told} == {queue}
        assert all(finding.argument and finding.wanted != finding.found for finding in told)
        assert not await workbench.transport.exists(other)

    @scenario("C-040", "four clients declare one topology at once")
    async def test_c040_four_at_once(self, workbench: Workbench) -> None:
        four = [workbench.transport, *[await workbench.open() for _ in range(3)]]
        for _ in range(10):
            topology = small_map(workbench)
            await asyncio.gather(*(workbench.apply(topology, via=t) for t in four))
            assert set().union(*verdicts(await workbench.apply(topology)).values()) == {"present"}

    @scenario("C-041", "a queue and an exchange of one name are deleted separately", "free_names", small=True)
    async def test_c041_deleting(self, workbench: Workbench) -> None:
        name = await workbench.queue()
        await workbench.apply(Topology().exchange(name, "fanout"))
        await workbench.send(name, b"x")
        await workbench.wait_for_depth(name, 1)
        generation = workbench.transport.state.generation
        assert not await workbench.transport.delete(name, only_if_empty=True)
        assert await workbench.transport.exists(name)
        assert await workbench.transport.delete(name)
        assert (await workbench.transport.exists(name), await workbench.transport.exists(name, "exchange")) == (
            False,
            True,
        )
        assert await workbench.transport.delete(name, "exchange")
        assert not await workbench.transport.delete(name, "exchange")
        assert not await workbench.transport.delete(name)
        assert workbench.transport.state.generation == generation

    @scenario("C-042", "names of every kind", "free_names")
    async def test_c042_names(self, workbench: Workbench) -> None:
        stem = workbench.name("n")
        names = [f"{stem} {odd}" for odd in ODD_NAMES] + [f"{stem}{'long' * 50}"[:200]]
        for name in names:
            await workbench.apply(workbench.queue_topology(name))
        await workbench.publish(*(outgoing(name, name.encode()) for name in names))
        for name in names:
            assert [got.body for got in await workbench.drain(name, 1)] == [name.encode()]

    @scenario("C-043", "an argument that the transport does not support")
    async def test_c043_an_argument_it_cannot_honour(self, workbench: Workbench) -> None:
        bad = workbench.name("bad")
        good = workbench.name("good")
        with pytest.raises(CapabilityError) as refusal:
            await workbench.apply(
                workbench.queue_topology(good) | Topology(queues=(unfit(bad, workbench.capabilities),))
            )
        assert refusal.value.option
        assert bad in str(refusal.value)
        assert not await workbench.transport.exists(good)
        assert not await workbench.transport.exists(bad)

    @scenario("C-044", "the dead-letter and parking queues of a queue")
    async def test_c044_dead_letters(self, workbench: Workbench) -> None:
        queue = await workbench.queue(dead_letter=True)
        for beside in (dead_letter_queue_of(queue), parked_queue_of(queue)):
            assert await workbench.transport.exists(beside)
            assert (await workbench.publish_one(outgoing(beside, beside.encode()))).outcome is Published.ROUTED
            assert [got.body for got in await workbench.drain(beside, 1)] == [beside.encode()]


def unfit(name: str, can: Capabilities) -> Queue:
    """Return a queue with an option that the transport does not support."""
    if not can.streams:
        return Queue(name, type="stream")
    if not can.max_length:
        return Queue(name, max_length=5)
    return Queue(name, type="classic", priorities=can.priorities + 1)
