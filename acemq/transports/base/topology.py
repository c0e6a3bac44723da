"""Topology kept as data, for servers that have no exchanges of their own."""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from datetime import timedelta
from typing import Any, Protocol

import msgspec
from msgspec.structs import replace

from acemq.core.topology import (
    Binding,
    ExchangeKind,
    Finding,
    Queue,
    Topology,
    dead_letter_queue_of,
    dead_letter_topology,
    matches,
    may_be_quorum,
    with_own_helper_queues,
)
from acemq.core.topology.objects import queue_call
from acemq.core.transport import Capabilities, ExchangeMissing, Kind, QueueMissing
from acemq.errors import CapabilityError

from .options import check_lease_length

_PLAIN_OPTIONS = ("type", "durable", "exclusive", "auto_delete", "dead_letter", "max_length", "priorities", "ordered")
_DURATION_OPTIONS = ("ttl", "lease")
QUEUE_OPTIONS = (*_PLAIN_OPTIONS, *_DURATION_OPTIONS)
_DEFAULT_QUEUE = Queue("")

ROUTE_CACHE_SIZE = 4096
"""Cached routing keys. Keys may hold ids, so the cache is emptied when it is full."""

_MATCHING_PATTERNS: dict[ExchangeKind, Callable[[Iterable[str], str], Iterable[str]]] = {
    "direct": lambda patterns, key: (key,),
    "topic": lambda patterns, key: (pattern for pattern in patterns if matches(pattern, key)),
    "fanout": lambda patterns, key: patterns,
}
"""The patterns of an exchange that match a routing key."""


class QueueRecord(Protocol):
    """A transport's own record of a declared queue."""

    @property
    def queue(self) -> Queue: ...


def with_dead_letter_queues(topology: Topology) -> Topology:
    """Add the queues that `dead_letter=True` stands for."""
    whole = topology
    for queue in topology.queues:
        if queue.dead_letter:
            whole |= dead_letter_topology(queue.name, exchanges=False)
    return with_own_helper_queues(whole, topology)


def queue_for_expired(queue: Queue) -> str | None:
    """Return where the expired messages of a queue go. `None`: they are deleted, even if `{queue}.dlq` exists."""
    return dead_letter_queue_of(queue.name) if queue.dead_letter else None


def is_private(queue: Queue) -> bool:
    """Whether the queue is deleted with its connection or its last consumer."""
    return queue.exclusive or queue.auto_delete


def private_part(topology: Topology) -> Topology:
    """Return the private queues and their bindings."""
    queues = tuple(filter(is_private, topology.queues))
    names = {queue.name for queue in queues}
    return Topology(queues=queues, bindings=tuple(binding for binding in topology.bindings if binding.queue in names))


# Checking


def check_supported(topology: Topology, capabilities: Capabilities) -> None:
    """Refuse native arguments, the options that the transport lacks, and leases beyond the limits."""
    capabilities.check(topology)
    name = capabilities.transport
    for queue in topology.queues:
        if queue.native.get(name):
            raise CapabilityError(name, "native arguments", f"native={{{name!r}: …}} of queue {queue.name!r}")
        if queue.lease is not None:
            check_lease_length(f"lease of queue {queue.name!r}:", queue.lease)


def check_bindings(
    topology: Topology, queues: Collection[str], exchanges: Collection[str], *, code: int | None = None
) -> None:
    """Refuse a binding whose queue or exchange is neither in the topology nor among the existing ones."""
    new_queues = {queue.name for queue in topology.queues}
    new_exchanges = {exchange.name for exchange in topology.exchanges}
    for binding in topology.bindings:
        if binding.queue not in queues and binding.queue not in new_queues:
            raise QueueMissing(
                f"binding to {binding.exchange!r}: there is no queue {binding.queue!r}; declare it too", code=code
            )
        if binding.exchange not in exchanges and binding.exchange not in new_exchanges:
            raise ExchangeMissing(
                f"binding of {binding.queue!r}: there is no exchange {binding.exchange!r}; declare it too", code=code
            )


# Comparing


def find_differences[Q: QueueRecord](topology: Topology, stored: TopologySnapshot[Q]) -> Iterator[Finding]:
    """Compare a topology with the stored one, on a server whose queues all keep their order."""
    for exchange in topology.exchanges:
        kind = stored.exchanges.get(exchange.name)
        yield from compare("exchange", exchange.name, {"kind": exchange.kind}, None if kind is None else {"kind": kind})
    for queue in topology.queues:
        record = stored.queues.get(queue.name)
        found = None if record is None else _comparable_options(record.queue)
        findings = list(compare("queue", queue.name, _comparable_options(queue), found))
        if record is not None and findings[-1].verdict == "drift":
            findings[-1] = replace(findings[-1], fitting_call=queue_call(record.queue))
        yield from findings
    for binding in topology.bindings:
        yield binding_finding(binding, is_present=stored.is_bound(binding))


def _comparable_options(queue: Queue) -> dict[str, object]:
    # A queue that was made before `ordered` was asked for is the same queue.
    return {option: getattr(queue, option) for option in QUEUE_OPTIONS if option != "ordered"}


def compare(
    kind: Kind, name: str, wanted: Mapping[str, object], found: Mapping[str, object] | None
) -> Iterator[Finding]:
    """Compare the options of one queue or exchange. `found` is `None` if it is missing."""
    if found is None:
        yield Finding(verdict="missing", kind=kind, name=name)
        return
    differing = [option for option in {**wanted, **found} if wanted.get(option) != found.get(option)]
    if "type" in differing and (wanted["type"], found.get("type")) == ("classic", "quorum") and may_be_quorum(name):
        differing.remove("type")
    for option in differing:
        yield Finding(
            verdict="drift", kind=kind, name=name, argument=option, wanted=wanted.get(option), found=found.get(option)
        )
    if not differing:
        yield Finding(verdict="present", kind=kind, name=name)


def binding_finding(binding: Binding, *, is_present: bool) -> Finding:
    name = f"{binding.queue} <- {binding.exchange} on {binding.key!r}"
    return Finding(verdict="present" if is_present else "missing", kind="binding", name=name)


def as_created(findings: Iterable[Finding]) -> list[Finding]:
    """Return the findings after the missing parts were created."""
    return [replace(each, verdict="created") if each.verdict == "missing" else each for each in findings]


# Storing


def encode_queue(queue: Queue) -> str:
    """Return the options that differ from the default, as JSON."""
    options: dict[str, Any] = {
        option: getattr(queue, option)
        for option in _PLAIN_OPTIONS
        if getattr(queue, option) != getattr(_DEFAULT_QUEUE, option)
    }
    for option in _DURATION_OPTIONS:
        length: timedelta | None = getattr(queue, option)
        if length is not None:
            options[option] = length // timedelta(microseconds=1)
    return msgspec.json.encode(options).decode()


def decode_queue(name: str, spec: str) -> Queue:
    options: dict[str, Any] = msgspec.json.decode(spec)
    for option in _DURATION_OPTIONS:
        if option in options:
            options[option] = timedelta(microseconds=options[option])
    return Queue(name, **{option: value for option, value in options.items() if option in QUEUE_OPTIONS})


# Routing


class TopologySnapshot[Q]:
    """Exchanges, queues and bindings at one version. `Q` is the transport's own record of a queue."""

    def __init__(
        self, queues: Mapping[str, Q], exchanges: Mapping[str, ExchangeKind], bindings: Iterable[tuple[str, str, str]]
    ) -> None:
        """A binding is an exchange, a pattern and a queue. Bindings of unknown queues are ignored."""
        self.queues = queues
        self.exchanges = exchanges
        self._bound: dict[str, dict[str, list[str]]] = {}
        """Names of queues by exchange and pattern."""
        self._ends: dict[str, list[tuple[str, str]]] = {}
        """Exchanges and patterns by the name of their queue."""
        for exchange, pattern, queue in bindings:
            if queue in queues:
                self._ends.setdefault(queue, []).append((exchange, pattern))
                self._bound.setdefault(exchange, {}).setdefault(pattern, []).append(queue)
        self._cache: dict[tuple[str, str], tuple[Q, ...]] = {}

    def is_bound(self, binding: Binding) -> bool:
        return binding.queue in self._bound.get(binding.exchange, {}).get(binding.key, ())

    def bindings_of(self, queue: str) -> list[Binding]:
        return [Binding(exchange, queue, pattern) for exchange, pattern in self._ends.get(queue, ())]

    def queues_for(self, exchange: str, key: str) -> tuple[Q, ...] | None:
        """Return each queue once, even if several of its bindings match. `None`: there is no such exchange."""
        if not exchange:
            queue = self.queues.get(key)
            return () if queue is None else (queue,)
        kind = self.exchanges.get(exchange)
        if kind is None:
            return None
        known = self._cache.get((exchange, key))
        if known is None:
            if len(self._cache) >= ROUTE_CACHE_SIZE:
                self._cache.clear()
            bound = self._bound.get(exchange, {})
            patterns = _MATCHING_PATTERNS[kind](bound, key)
            found = {name: self.queues[name] for pattern in patterns for name in bound.get(pattern, ())}
            known = self._cache[exchange, key] = tuple(found.values())
        return known
