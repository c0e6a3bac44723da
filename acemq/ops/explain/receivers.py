"""What the `App` and the running processes tell of the queues that a message can reach, and of their handlers."""

from __future__ import annotations

from typing import TYPE_CHECKING, cast

from acemq.core import headers as h
from acemq.core.headers import Headers
from acemq.core.topology import Topology
from acemq.core.topology.names import DEAD_LETTER_SUFFIXES, ordered_queue_of
from acemq.core.topology.routing import matches
from acemq.engine.consuming import atomic_handler
from acemq.ops.base.sources import Sources
from acemq.ops.messages.queues import consumed_queues
from acemq.ops.processes.control import Processes
from acemq.patterns.base.partition_keys import key_hash_in

if TYPE_CHECKING:
    from acemq.app.parts import Input
    from acemq.patterns.once.handler import Claiming, Once


class Receivers:
    def __init__(self, sources: Sources, processes: Processes) -> None:
        program = sources.program
        self.has_app = program is not None
        self._topology = sources.topology or Topology()
        self._handlers = [] if program is None else program.handlers
        self._ordered = {each.name for answer in processes.answers for each in answer.ordered}
        self._ordered.update(() if program is None else program.ordered_names)
        self._plain = {each.source for each in self._handlers if not each.partitions}
        named = (*consumed_queues(sources.topology), *sources.queues, *processes.queues, *sorted(self._ordered))
        self._named = set(named)
        self.queues = [
            each for each in dict.fromkeys(map(self.declared_name, named)) if not each.endswith(DEAD_LETTER_SUFFIXES)
        ]
        """All queues that any source names."""

    def declared_name(self, queue: str, headers: Headers = h.NONE) -> str:
        """Return the name that a claim has for this queue. A partition or a priority lane has that of the whole."""
        if queue in self._plain:
            return queue
        whole = ordered_queue_of(queue.removesuffix(".head"))
        if whole is not None:
            is_for_ordered = (h.text(headers.get(h.TARGET)) or "").startswith("ordered ")
            if whole in self._ordered or is_for_ordered or key_hash_in(headers, whole):
                return whole
        whole, _, lane = queue.rpartition(".")
        return whole if lane in ("low", "high") and whole in self._named else queue

    def bound_to(self, exchange: str, routing_key: str) -> list[str]:
        """Return the known queues that get a message of this exchange."""
        kind = next((each.kind for each in self._topology.exchanges if each.name == exchange), "direct")

        def fits(key: str) -> bool:
            return kind == "fanout" or (matches(key, routing_key) if kind == "topic" else key == routing_key)

        bound = (each.queue for each in self._topology.bindings if each.exchange == exchange and fits(each.key))
        return list(dict.fromkeys(map(self.declared_name, bound)))

    def handler_of(self, queue: str, type: str | None) -> Input | None:
        """A bus has one handler for each type."""
        fitting = (each for each in self._handlers if type is None or not each.types or type in each.types)
        return next((each for each in fitting if each.source == queue), None)

    def claiming_of(self, queue: str, type: str | None) -> Claiming | None:
        """Return how the handler claims its messages. `None`: it has no `once`, or is not known."""
        handler = self.handler_of(queue, type)
        once = None if handler is None else atomic_handler(handler.handler)
        return None if once is None else cast("Once[object]", once).claiming
