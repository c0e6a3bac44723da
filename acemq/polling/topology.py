"""Compares and extends a declared `Topology`, and finds the queues that a message goes to."""

from collections.abc import Iterator, Sequence

from acemq.core.topology import Finding, Topology
from acemq.core.transport import ExchangeMissing, Kind, Outgoing
from acemq.transports.base.topology import binding_finding, check_bindings, compare


def unchanged(now: Topology) -> Topology:
    return now


def contains(there: Topology, name: str, kind: Kind) -> bool:
    return any(each.name == name for each in (there.queues if kind == "queue" else there.exchanges))


def find_differences(wanted: Topology, there: Topology) -> Iterator[Finding]:
    """Compare a topology with the declared one. Queues are compared by their names only."""
    exchanges = {exchange.name: {"kind": exchange.kind} for exchange in there.exchanges}
    for exchange in wanted.exchanges:
        yield from compare("exchange", exchange.name, {"kind": exchange.kind}, exchanges.get(exchange.name))
    for queue in wanted.queues:
        yield from compare("queue", queue.name, {}, {} if contains(there, queue.name, "queue") else None)
    for binding in wanted.bindings:
        yield binding_finding(binding, is_present=binding in there.bindings)


def missing_parts(wanted: Topology, there: Topology) -> Topology:
    """Return the parts to add. Raises `QueueMissing` or `ExchangeMissing` for a binding whose end is not declared."""
    check_bindings(wanted, {each.name for each in there.queues}, {each.name for each in there.exchanges})
    return Topology(
        tuple(exchange for exchange in wanted.exchanges if not contains(there, exchange.name, "exchange")),
        tuple(queue for queue in wanted.queues if not contains(there, queue.name, "queue")),
        wanted.bindings,
    )


def target_queues(out: Outgoing, there: Topology) -> Sequence[str]:
    """Return the queues that a message goes to, each once. Raises `ExchangeMissing`."""
    if not out.exchange:
        return [out.routing_key] if contains(there, out.routing_key, "queue") else []
    kind = next((exchange.kind for exchange in there.exchanges if exchange.name == out.exchange), None)
    if kind is None:
        raise ExchangeMissing(f"there is no exchange {out.exchange!r}")
    bound = (binding for binding in there.bindings if binding.exchange == out.exchange)
    return list(dict.fromkeys(each.queue for each in bound if kind == "fanout" or each.key == out.routing_key))
