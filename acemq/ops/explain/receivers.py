"""What each `App` and the running processes tell of the queues that a message can reach, and of their handlers."""

from collections.abc import Sequence
from typing import cast

from acemq.core import headers as h
from acemq.core.headers import Headers
from acemq.core.topology.names import DEAD_LETTER_SUFFIXES, ordered_queue_of
from acemq.core.topology.routing import matches
from acemq.engine.consuming import atomic_handler
from acemq.jobs.jobs import tasks_of
from acemq.ops.base.sources import Sources
from acemq.ops.messages.queues import consumed_queues
from acemq.ops.processes.control import Processes
from acemq.patterns.base.partition_keys import key_hash_in
lazy from acemq.app.parts import Input
lazy from acemq.patterns.once.handler import Claiming, Once


class Receivers:
    def __init__(self, services: Sequence[Sources], processes: Sequence[Processes]) -> None:
        programs = {each.service: each.program for each in services if each.program is not None}
        topologies = [each.topology for each in services if each.topology is not None]
        self.has_app = bool(programs)
        self._exchanges = [exchange for each in topologies for exchange in each.exchanges]
        self._bindings = [binding for each in topologies for binding in each.bindings]
        self._handlers = [handler for each in programs.values() for handler in each.handlers]
        self._handled_by = {name: {each.source for each in program.handlers} for name, program in programs.items()}
        self._tasks_of = {each.service: tasks_of(each.jobs) for each in services if each.jobs is not None}
        parts = (part for each in programs.values() for part in each.parts)
        self._pipelines = {name: steps for part in parts for name, steps in part.pipelines().items()}
        self._ordered = {each.name for asked in processes for answer in asked.answers for each in answer.ordered}
        self._ordered.update(*(each.ordered_names for each in programs.values()))
        self._plain = {each.source for each in self._handlers if not each.partitions}
        named = [queue for steps in self._pipelines.values() for queue in steps]
        named += [queue for each in services for queue in (*consumed_queues(each.topology), *each.queues)]
        named += [*(queue for each in processes for queue in each.queues), *sorted(self._ordered)]
        self._named = set(named)
        self.queues = [
            each for each in dict.fromkeys(map(self.declared_name, named)) if not each.endswith(DEAD_LETTER_SUFFIXES)
        ]
        """All queues that any source names. The steps of a pipeline are in their order."""

    def services_of(self, queue: str) -> list[str | None]:
        """Return the services that have a handler for this queue. A single service has no name."""
        return [name for name, queues in self._handled_by.items() if self.declared_name(queue) in queues]

    def owners_of(self, queue: str) -> list[str | None]:
        """Return the `services_of` a queue, or of the one whose failed messages it has."""
        return self.services_of(queue.rpartition(".")[0] if queue.endswith(DEAD_LETTER_SUFFIXES) else queue)

    def service_of_task(self, task: str, found_in: str | None) -> str | None:
        """Return the service that has this task, by preference the one in whose store the job was found."""
        owners = [name for name, tasks in self._tasks_of.items() if task in tasks]
        return found_in if found_in in owners or not owners else owners[0]

    def steps_from(self, queue: str) -> tuple[str, tuple[str, ...]] | None:
        """Return the pipeline that has this queue, and the queues of its steps from that one on."""
        found = ((name, steps[steps.index(queue) :]) for name, steps in self._pipelines.items() if queue in steps)
        return next(found, None)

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
        kind = next((each.kind for each in self._exchanges if each.name == exchange), "direct")

        def fits(key: str) -> bool:
            return kind == "fanout" or (matches(key, routing_key) if kind == "topic" else key == routing_key)

        bound = (each.queue for each in self._bindings if each.exchange == exchange and fits(each.key))
        return list(dict.fromkeys(map(self.declared_name, bound)))

    def unknown_groups_of(self, exchange: str) -> list[str]:
        """Return the queues that are named like a subscription to this exchange, and whose bindings are not known."""
        bound = {self.declared_name(each.queue) for each in self._bindings}
        named = (each for each in self.queues if each.startswith(f"{exchange}."))
        return [each for each in named if each not in bound and not self.services_of(each)]

    def handler_of(self, queue: str, type: str | None) -> Input | None:
        """A bus has one handler for each type."""
        fitting = (each for each in self._handlers if type is None or not each.types or type in each.types)
        return next((each for each in fitting if each.source == queue), None)

    def claiming_of(self, queue: str, type: str | None) -> Claiming | None:
        """Return how the handler claims its messages. `None`: it has no `once`, or is not known."""
        handler = self.handler_of(queue, type)
        once = None if handler is None else atomic_handler(handler.handler)
        return None if once is None else cast("Once[object]", once).claiming
