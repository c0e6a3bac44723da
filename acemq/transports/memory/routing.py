"""Exchanges and their bindings, and the queues that a message goes to."""

from collections.abc import Callable

from acemq.core.topology import Exchange, ExchangeKind, matches
from acemq.transports.base.topology import ROUTE_CACHE_SIZE


class MemoryExchange:
    def __init__(self, declaration: Exchange) -> None:
        self.declaration = declaration
        self.bindings: dict[tuple[str, str], None] = {}
        """Pairs of queue and key, in the order in which they were bound."""
        self._cache: dict[str, tuple[str, ...]] = {}

    def bind(self, queue: str, key: str) -> None:
        self.bindings[queue, key] = None
        self._cache.clear()

    def unbind(self, queue: str, key: str) -> bool:
        was_bound = (queue, key) in self.bindings
        self.bindings.pop((queue, key), None)
        self._cache.clear()
        return was_bound

    def drop_queue(self, queue: str) -> None:
        if any(binding[0] == queue for binding in self.bindings):
            self.bindings = {binding: None for binding in self.bindings if binding[0] != queue}
            self._cache.clear()

    def route(self, key: str) -> tuple[str, ...]:
        """Return each queue once, even if several of its bindings match."""
        queues = self._cache.get(key)
        if queues is None:
            if len(self._cache) >= ROUTE_CACHE_SIZE:
                self._cache.clear()
            takes = _MATCHES[self.declaration.kind]
            queues = tuple(dict.fromkeys(queue for queue, pattern in self.bindings if takes(pattern, key)))
            self._cache[key] = queues
        return queues


_MATCHES: dict[ExchangeKind, Callable[[str, str], bool]] = {
    "direct": lambda pattern, key: pattern == key,
    "topic": matches,
    "fanout": lambda pattern, key: True,
}
