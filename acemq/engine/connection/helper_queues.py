"""The dead-letter, parked, retry and delay queues that a connection has seen on the broker, with their declarations."""

import re
from collections import defaultdict
from collections.abc import Iterable

from acemq.core.topology import QUORUM_SUFFIX, SCHEDULE_EXCHANGE, Binding, Finding, Topology, may_be_quorum
from acemq.core.topology.retry_queues import as_classic

_OF_A_QUEUE = re.compile(r"(.+)\.(?:dlq|parked|retry\.\d+(?:h|m|s|ms)(?:\.quorum)?)")


class HelperQueues:
    def __init__(self) -> None:
        self._declarations: dict[str, Topology] = {}

    def __contains__(self, queue: object) -> bool:
        return queue in self._declarations

    def add(self, applied: Topology, findings: Iterable[Finding]) -> None:
        """Note the helper queues of a topology that was created or verified."""
        queues = {each.name: each for each in applied.queues}
        exchanges = {each.name: each for each in applied.exchanges}
        bindings: defaultdict[str, list[Binding]] = defaultdict(list)
        for binding in applied.bindings:
            bindings[binding.queue].append(binding)
        for name in (each.name for each in findings if each.kind == "queue" and _served_by(each.name)):
            queue = queues.get(name)
            if queue is None and name + QUORUM_SUFFIX in queues:
                # The broker has a classic retry queue in place of the quorum queue that was asked for.
                queue = as_classic(queues[name + QUORUM_SUFFIX])
            if queue is None or self._is_replicated(name):
                continue
            sources = tuple(exchanges[each] for each in {each.exchange for each in bindings[name]} & exchanges.keys())
            self._declarations[name] = Topology(sources, (queue,), tuple(bindings[name]))

    def _is_replicated(self, name: str) -> bool:
        """Whether the program has chosen a quorum queue. A consumer accepts that, but asks for a classic one."""
        return may_be_quorum(name) and name in self and self._declarations[name].queues[0].type == "quorum"

    def discard(self, queue: str) -> None:
        self._declarations.pop(queue, None)

    def beside(self, queue: str) -> list[str]:
        """Return the other helper queues of the same queue, or the other delay queues."""
        served = _served_by(queue)
        return [each for each in self._declarations if each != queue and _served_by(each) == served]

    def topology_of(self, queues: Iterable[str]) -> Topology:
        whole = Topology()
        for each in queues:
            whole |= self._declarations.get(each, Topology())
        return whole


def _served_by(name: str) -> str | None:
    """Return the queue that a helper queue serves, or the exchange of the delay queues. `None`: it is no helper."""
    if found := _OF_A_QUEUE.fullmatch(name):
        return found[1]
    return SCHEDULE_EXCHANGE if name.startswith(f"{SCHEDULE_EXCHANGE}.") else None
