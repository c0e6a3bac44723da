"""Finds the queues that a message goes to, for servers that have no exchanges."""

from collections.abc import Callable, Iterable, Mapping

from acemq.core.topology import Binding, ExchangeKind, matches

ROUTE_CACHE_SIZE = 4096
"""Cached routing keys. Keys may hold ids, so the cache is emptied when it is full."""

_MATCHING_PATTERNS: dict[ExchangeKind, Callable[[Iterable[str], str], Iterable[str]]] = {
    "direct": lambda patterns, key: (key,),
    "topic": lambda patterns, key: (pattern for pattern in patterns if matches(pattern, key)),
    "fanout": lambda patterns, key: patterns,
}
"""The patterns of an exchange that match a routing key."""


class TopologySnapshot[Q]:
    """Exchanges, queues and bindings at one version. `Q` is the transport's own record of a queue."""

    def __init__(
        self, queues: Mapping[str, Q], exchanges: Mapping[str, ExchangeKind], bindings: Iterable[tuple[str, str, str]]
    ) -> None:
        """A binding is an exchange, a pattern and a queue. Bindings of unknown queues are ignored."""
        self.queues, self.exchanges = queues, exchanges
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
