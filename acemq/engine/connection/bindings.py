"""Names the bindings that a queue has although its program does not declare them, as after a changed subscription.

They are only reported. An operator may have added one on purpose, and in a deploy, the old build still needs its own.
"""

from __future__ import annotations

import shlex
from collections.abc import Callable, Iterator, Sequence
from datetime import timedelta
from functools import partial

from acemq._util.checks import check_switch
from acemq._util.inspection import implements
from acemq.core.clock import Duration, check_duration
from acemq.core.headers import CC_HEADER
from acemq.core.topology import Binding, ExchangeKind, Topology, check_key, check_name, matches
from acemq.core.transport import Delivery, Kind, ListsBindings, Transport, Unbinding
from acemq.engine.telemetry import BINDING_UNDECLARED, Diagnostic, Reporter

UNBIND_TIMEOUT = timedelta(seconds=30)

_OWN_EXCHANGES = "acemq."
"""Begins the names of the library's exchanges, such as those for retries. Programs do not declare their bindings."""
_MAX_SEEN_KEYS = 4_096
"""Routing keys to remember for one consumer. Keys may hold ids, so all are forgotten at this number."""


def unbinding(queue: str, exchange: str, routing_key: str, *, timeout: Duration, force: bool) -> Unbinding:
    """Check the arguments of `Connection.unbind`."""
    check_switch("force", force)
    binding = Binding(
        check_name("exchange", exchange), check_name("queue", queue), check_key("routing key", routing_key)
    )
    return Unbinding(binding=binding, within=check_duration("timeout", timeout, zero=True), force=force)


class DeclaredBindings:
    """The bindings that the program of one connection wants, whether it creates them, verifies them or does neither."""

    def __init__(self, transport: Transport, report: Reporter) -> None:
        self._transport, self._report = transport, report
        self._by_queue: dict[str, set[Binding]] = {}
        """A queue that the program consumes without declaring it is missing here. Its bindings are another's job."""
        self._kinds: dict[str, ExchangeKind] = {}
        self._reported: set[Binding] = set()

    def add(self, topology: Topology) -> None:
        self._kinds |= {each.name: each.kind for each in topology.exchanges}
        for queue in topology.queues:
            self._by_queue.setdefault(queue.name, set())
        for binding in topology.bindings:
            self._by_queue.setdefault(binding.queue, set()).add(binding)

    def discard(self, binding: Binding) -> None:
        self._by_queue.get(binding.queue, set()).discard(binding)

    def discard_with(self, kind: Kind, name: str) -> None:
        """Forget the bindings of a deleted queue or exchange."""
        if kind == "queue":
            self._by_queue.pop(name, None)
        else:
            for bindings in self._by_queue.values():
                bindings -= {each for each in bindings if each.exchange == name}

    def to_exchange(self, queue: str, exchange: str) -> list[Binding]:
        return [each for each in self._by_queue.get(queue, ()) if each.exchange == exchange]

    # Where the transport stores the bindings

    def undeclared(self, queue: str) -> Iterator[Binding]:
        if queue in self._by_queue and implements(self._transport, ListsBindings):
            for binding in self._transport.stored_bindings_of(queue):
                if binding not in self._by_queue[queue] and not binding.exchange.startswith(_OWN_EXCHANGES):
                    yield binding

    def report_undeclared(self, queue: str) -> None:
        for binding in self.undeclared(queue):
            if binding not in self._reported:
                self._reported.add(binding)
                self._report(Diagnostic(BINDING_UNDECLARED, "warning", _undeclared_text(binding), queue))

    def advice_on(self, topology: Topology) -> list[str]:
        """Return a sentence for each stored binding that a queue of this topology has, and that the topology lacks."""
        planned = DeclaredBindings(self._transport, self._report)
        planned.add(topology)
        return [_undeclared_text(each) for queue in planned._by_queue for each in planned.undeclared(queue)]

    # Where only a message shows them

    def stray_check(self, queue: str) -> Callable[[Sequence[Delivery]], None] | None:
        """Return a function that looks at the deliveries from a queue. `None`: they cannot tell anything new."""
        if implements(self._transport, ListsBindings) or not self._by_queue.get(queue):
            return None
        return partial(self._report_strays, queue, set())

    def _report_strays(self, queue: str, seen: set[tuple[str, str]], deliveries: Sequence[Delivery]) -> None:
        for delivery in deliveries:
            route = delivery.exchange, delivery.routing_key
            if route in seen:
                continue
            if len(seen) >= _MAX_SEEN_KEYS:
                seen.clear()
            seen.add(route)
            if self._is_stray(queue, delivery):
                self._report.once_for_queue(
                    Diagnostic(BINDING_UNDECLARED, "warning", _stray_text(queue, *route), queue)
                )

    def _is_stray(self, queue: str, delivery: Delivery) -> bool:
        """Retries, replays and direct sends come through no exchange of the program, so they never count."""
        exchange = delivery.exchange
        keys = [each.key for each in self.to_exchange(queue, exchange)]
        if not keys or exchange.startswith(_OWN_EXCHANGES) or CC_HEADER in delivery.headers:
            return False
        kind = self._kinds.get(exchange)  # A subscription may use an exchange that exists with another kind.
        if kind == "direct":
            return delivery.routing_key not in keys
        return kind == "topic" and not any(matches(key, delivery.routing_key) for key in keys)


def _undeclared_text(binding: Binding) -> str:
    queue, exchange, key = binding.queue, binding.exchange, binding.key
    return (
        f"queue {queue!r} has a binding to {exchange!r} on {key!r}, which this program does not declare, so it also "
        f"gets those messages. Once no running build needs it, remove it with `{_command(queue, exchange, key)}`. To "
        f"keep it, declare it with Topology().bind({queue!r}, {exchange!r}, {key!r})"
    )


def _stray_text(queue: str, exchange: str, key: str) -> str:
    return (
        f"queue {queue!r} has got a message from {exchange!r} with the key {key!r}, which fits no binding that this "
        "program declares. If an earlier build has left its binding, remove that with "
        f"`{_command(queue, exchange, 'PATTERN')}`. To keep it, declare it with Topology().bind(…)"
    )


def _command(*arguments: str) -> str:
    return f"acemq topology unbind {shlex.join(arguments)}"
