"""Compares a topology with that of the broker, and declares what is missing."""

from collections.abc import Iterator

from acemq.core.topology import Binding, Exchange, Finding, Queue, Topology, check_drift, may_be_quorum
from acemq.core.transport import ApplyMode
from acemq.transports.base.topology import (
    QUEUE_OPTIONS,
    as_created,
    binding_finding,
    check_bindings,
    compare,
    with_dead_letter_queues,
)
from acemq.transports.memory.broker import Broker
from acemq.transports.memory.profiles import Profile
from acemq.transports.memory.queues import ClientLink
from acemq.transports.memory.routing import MemoryExchange


def apply(broker: Broker, link: ClientLink, topology: Topology, mode: ApplyMode) -> list[Finding]:
    """Compare, verify or create the topology. An error leaves everything as it was."""
    if broker.profile.capabilities.dead_letter_routes:
        whole = topology.spelled_out()
    else:
        whole = with_dead_letter_queues(topology)
    with broker.lock:
        _check_capabilities(broker, whole)
        findings = list(_find_differences(broker, link, whole))
        if mode is ApplyMode.REPORT:
            return findings
        check_drift(findings, nor_missing=mode is ApplyMode.VERIFY)
        if mode is ApplyMode.VERIFY:
            return findings
        check_bindings(whole, broker.queues, broker.exchanges, code=404)
        _create(broker, link, whole)
    return as_created(findings)


def bindings_of(broker: Broker, queue: str) -> list[Binding]:
    with broker.lock:
        bound = ((name, *each) for name, exchange in broker.exchanges.items() for each in exchange.bindings)
        return [Binding(exchange, queue, key) for exchange, name, key in bound if name == queue]


def unbind(broker: Broker, binding: Binding) -> bool:
    with broker.lock:
        exchange = broker.exchanges.get(binding.exchange)
        return exchange is not None and exchange.unbind(binding.queue, binding.key)


# Capabilities


def _check_capabilities(broker: Broker, topology: Topology) -> None:
    has = broker.capabilities
    has.check(topology, transport=broker.profile.title)
    for queue in topology.queues:
        if queue.native.get("memory"):
            raise broker.cannot("native arguments", f"native={{'memory': …}} of queue {queue.name!r}")
    exchanges = (*(known.declaration for known in broker.exchanges.values()), *topology.exchanges)
    topics = {exchange.name for exchange in exchanges if exchange.kind == "topic"}
    queues = (*(known.declaration for known in broker.queues.values()), *topology.queues)
    unordered = {exchange.name for exchange in exchanges if not exchange.ordered}
    ordered = {queue.name for queue in queues if queue.ordered}
    for binding in topology.bindings:
        option = f"the binding of {binding.queue!r} on {binding.key!r}"
        words = binding.key.split(".") if binding.exchange in topics else []
        wildcards = [at for at, word in enumerate(words) if word in ("*", "#")]
        if wildcards and has.topic_patterns == "none":
            raise broker.cannot("topic patterns", option)
        if wildcards and has.topic_patterns == "anchored" and wildcards[-1] - wildcards[0] >= len(wildcards):
            raise broker.cannot("patterns with a word between two wildcards", option)
        if broker.profile.has_groups and binding.queue in ordered and binding.exchange in unordered:
            raise broker.cannot("ordered queues behind an exchange without ordered=True", option)


# Differences


def _find_differences(broker: Broker, link: ClientLink, topology: Topology) -> Iterator[Finding]:
    for exchange in topology.exchanges:
        there = broker.exchanges.get(exchange.name)
        found = None if there is None else _exchange_options(there.declaration)
        yield from compare("exchange", exchange.name, _exchange_options(exchange), found)
    for queue in topology.queues:
        present = broker.queues.get(queue.name)
        if present is not None:
            broker.queue(queue.name, link)  # raises if it is exclusive to another client
        found = None if present is None else _queue_options(present.declaration, broker.profile)
        wanted = _queue_options(queue, broker.profile)
        if found is not None and may_be_quorum(queue.name) and found.get("x-queue-type") == "quorum":
            # As on RabbitMQ, a replicated dead-letter queue is used as it is.
            wanted = {name: found[name] for name in ("x-queue-type", "x-delivery-limit") if name in found} | wanted
        yield from compare("queue", queue.name, wanted, found)
    for binding in topology.bindings:
        bound = broker.exchanges.get(binding.exchange)
        known = bound is not None and (binding.queue, binding.key) in bound.bindings
        yield binding_finding(binding, is_present=known)


def _queue_options(queue: Queue, profile: Profile) -> dict[str, object]:
    if profile.native == "rabbitmq":
        flags = {"durable": queue.durable, "exclusive": queue.exclusive, "auto_delete": queue.auto_delete}
        return {**flags, **queue.arguments()}
    return {option: getattr(queue, option) for option in Queue.__struct_fields__ if option in QUEUE_OPTIONS}


def _exchange_options(exchange: Exchange) -> dict[str, object]:
    return {"kind": exchange.kind, "durable": exchange.durable, "ordered": exchange.ordered}


# Creating


def _create(broker: Broker, link: ClientLink, topology: Topology) -> None:
    for exchange in topology.exchanges:
        if exchange.name not in broker.exchanges:
            broker.exchanges[exchange.name] = MemoryExchange(exchange)
    for queue in topology.queues:
        if queue.name not in broker.queues:
            broker.create_queue(queue, link)
    for binding in topology.bindings:
        broker.exchanges[binding.exchange].bind(binding.queue, binding.key)
