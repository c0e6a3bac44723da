"""The bindings that a program declares, and those that its queues have besides, as after a changed subscription.

No binding is removed automatically: a newer or older build may need it, and a publisher may fail without it.
"""

import shlex
from collections.abc import Callable, Iterable, Iterator
from datetime import timedelta
from functools import partial

from acemq._util.checks import check_switch
from acemq._util.inspection import implements
from acemq.core.clock import Duration, check_duration
from acemq.core.optional_parts import ListsBindings, Unbinding
from acemq.core.topology import NOT_COMPARED, Binding, Finding, Topology, check_key, check_name, matches
from acemq.core.transport import Kind, Transport

UNBIND_TIMEOUT = timedelta(seconds=30)

_OWN_EXCHANGES = "acemq."
"""Begins the names of the library's exchanges, such as those for retries. Programs do not declare their bindings."""


def unbinding(queue: str, exchange: str, routing_key: str, *, timeout: Duration, force: bool) -> Unbinding:
    """Check the arguments of `Connection.unbind`."""
    check_switch("force", force)
    binding = Binding(
        check_name("exchange", exchange), check_name("queue", queue), check_key("routing key", routing_key)
    )
    return Unbinding(binding=binding, within=check_duration("timeout", timeout, zero=True), force=force)


class DeclaredBindings:
    """The bindings that the program of one connection wants, whether it creates them, verifies them or does neither."""

    def __init__(self, transport: Transport) -> None:
        self._transport = transport
        self._by_queue: dict[str, set[Binding]] = {}
        """A queue that the program consumes without declaring it is missing here. Its bindings are another's job."""
        self._kinds: dict[str, object] = {}
        """Kinds of exchanges, as the broker has confirmed them. A subscription may use one of another kind."""

    def __contains__(self, binding: Binding) -> bool:
        return binding in self._by_queue.get(binding.queue, ())

    def add(self, topology: Topology) -> None:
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
            self._kinds.pop(name, None)
            for bindings in self._by_queue.values():
                bindings -= {each for each in bindings if each.exchange == name}

    def to_exchange(self, queue: str, exchange: str) -> list[Binding]:
        return [each for each in self._by_queue.get(queue, ()) if each.exchange == exchange]

    # The events of a subscription

    def note_kinds(self, topology: Topology, findings: Iterable[Finding]) -> None:
        """Note what the broker has said about the kinds of a topology's exchanges."""
        wanted = {each.name: each.kind for each in topology.exchanges}
        for finding in findings:
            if finding.kind != "exchange" or finding.name not in wanted:
                continue
            if finding.argument in ("kind", "type"):  # The second is the word of AMQP.
                self._kinds[finding.name] = finding.found
            elif finding.verdict in ("created", "present") and not finding.note.startswith(NOT_COMPARED):
                self._kinds[finding.name] = wanted[finding.name]

    def objection(self, subscription: Binding, key: str) -> str | None:
        """Return why a subscription must not handle the events with this routing key. `None`: it wants them."""
        if self._may_want(subscription, key):
            return None
        return _unwanted_text(subscription.queue, subscription.exchange, self._kinds[subscription.exchange], key)

    def _may_want(self, subscription: Binding, key: str) -> bool:
        kind = self._kinds.get(subscription.exchange)
        if key == subscription.key or kind not in ("topic", "direct"):
            return True
        bindings = (subscription, *self.to_exchange(subscription.queue, subscription.exchange))
        return _fits_any(bindings, kind, key)

    def stored_keys(self, subscription: Binding) -> Callable[[str], bool] | None:
        """Return a test for the routing keys that lead to its queue now. `None`: the broker does not tell them."""
        kind = self._kinds.get(subscription.exchange)
        if kind is None or not implements(self._transport, ListsBindings):
            return None
        stored = self._transport.stored_bindings_of(subscription.queue)
        return partial(_fits_any, [each for each in stored if each.exchange == subscription.exchange], kind)

    # The advice of a plan, where the transport stores the bindings

    def advice_on(self, topology: Topology) -> list[str]:
        """Return a sentence for each stored binding that a queue of this topology has, and that the topology lacks."""
        planned = DeclaredBindings(self._transport)
        planned.add(topology)
        return [_undeclared_text(each) for each in planned._undeclared()]

    def _undeclared(self) -> Iterator[Binding]:
        if implements(self._transport, ListsBindings):
            for queue in self._by_queue:
                for binding in self._transport.stored_bindings_of(queue):
                    if binding not in self and not binding.exchange.startswith(_OWN_EXCHANGES):
                        yield binding


def _fits_any(bindings: Iterable[Binding], kind: object, key: str) -> bool:
    return any(matches(each.key, key) if kind == "topic" else each.key == key for each in bindings)


def _undeclared_text(binding: Binding) -> str:
    queue = binding.queue
    exchange = binding.exchange
    key = binding.key
    return (
        f"queue {queue!r} has a binding to {exchange!r} on {key!r}, which this program does not declare. A "
        "subscription parks those events, and other consumers handle them. A newer build may need the binding. If no "
        f"build does, remove it with `{_command(queue, exchange, key)}`, once its publishers have mandatory=False. To "
        f"keep it, add .bind({queue!r}, {exchange!r}, {key!r}) to a topology that describes both"
    )


def _unwanted_text(queue: str, exchange: str, kind: object, key: str) -> str:
    wanted = (
        f"Topology().exchange({exchange!r}, {kind!r}).queue({queue!r}, dead_letter=True)"
        f".bind({queue!r}, {exchange!r}, {key!r})"
    )
    return (
        f"no declared binding fits the key {key!r}. If a newer build wants this event, replay the parked queue after "
        f"the deploy. If this build wants it, add app.declare({wanted}) and replay. Otherwise run "
        f"`{_command(queue, exchange, 'OLD_PATTERN')}`, once its publishers have mandatory=False"
    )


def _command(*arguments: str) -> str:
    return f"acemq topology unbind {shlex.join(arguments)}"
