"""Messages that a bus or a subscription does not handle, and that a newer build of its group may want.

The first process of that build adds a binding to the group's queue, so the old processes get its events too. They leave
these to it while a deploy can last. The events of a binding that is only left over must end, and hold up no others.
"""

import heapq
from collections.abc import Callable, Collection
from datetime import timedelta
from math import inf

from acemq.core import headers as h
from acemq.core.builds import AWAITS_BUILD, REPORT_SECONDS, pause_after
from acemq.core.envelope import to_millis
from acemq.core.message import envelope_of, is_event_of, routing_key_of
from acemq.core.topology import Binding
from acemq.core.transport import Capabilities, Delivery
from acemq.engine.connection import Runtime
from acemq.engine.consuming import OUTCOMES, Case, ConsumeOptions, Decision, give_up
from acemq.engine.telemetry import AWAITING_BUILD, Diagnostic

DEPLOY_TIME = timedelta(minutes=10)
"""Limits both the age of a message that waits, and the time since the consumer has first seen its type or key."""
LEFT_OVER_SECONDS = 10.0
"""Where a broker does not list bindings, a key that arrives this soon after the start shows an older binding."""
MAX_WAITING = 2_500
MAX_WAITING_BYTES = 16 * 2**20
"""Limits of one consumer. They are a quarter of what `ExtraPrefetch` lets wait."""
_MAX_NAMES = 1_000
"""Types or keys with a time of their own. Keys may hold ids, so all further ones share one time."""
_MAX_WANTED_KEYS = 4_096
"""Routing keys to remember for one subscription. Keys may hold ids, so all are forgotten at this number."""


class DeployWait:
    """Decides whether a message of one consumer waits for another build."""

    def __init__(self, runtime: Runtime, options: ConsumeOptions) -> None:
        self._runtime = runtime
        self._options = options
        self._ends: dict[str | None, float] = {}
        """The monotonic time until which the messages of each type or key may wait."""
        self._waiting: list[tuple[float, int]] = []
        """A heap with the end of the pause and the size of each message."""
        self._waiting_bytes = 0
        self._reported_at = -inf

    def rule_out(self, name: str) -> None:
        """Let no message of this type or key wait from now on."""
        if len(self._ends) < _MAX_NAMES:
            self._ends[name] = -inf

    def decision(self, name: str, delivery: Delivery, cause: str) -> Decision | None:
        """Return the decision that offers the message to all processes again. `None`: it must not wait."""
        clock = self._runtime.clock
        now = clock.monotonic()
        has_own_time = name in self._ends or len(self._ends) < _MAX_NAMES
        if now >= self._ends.setdefault(name if has_own_time else None, now + DEPLOY_TIME.total_seconds()):
            return None
        envelope = envelope_of(delivery, clock)
        now_ms = to_millis(clock.now())
        since = min(h.integer(delivery.headers.get(h.UNREADABLE_SINCE)) or now_ms, now_ms)
        waited = timedelta(milliseconds=now_ms - max(since, 0))
        pause = pause_after(waited)
        if (envelope.age(clock.now()) or waited) >= DEPLOY_TIME or not self._take_room(delivery, now, pause):
            return None
        if now - self._reported_at >= REPORT_SECONDS:
            self._reported_at = now
            text = f"the message {AWAITS_BUILD}, for {DEPLOY_TIME.total_seconds():.0f} s at most: {cause}"
            self._runtime.report(Diagnostic(AWAITING_BUILD, "warning", text, delivery.queue, message_id=envelope.id))
        return Decision(outcome=OUTCOMES[Case.IN_PROGRESS], delay=pause, unreadable_since=since)

    def _take_room(self, delivery: Delivery, now: float, pause: timedelta) -> bool:
        while self._waiting and self._waiting[0][0] <= now:
            self._waiting_bytes -= heapq.heappop(self._waiting)[1]
        most = self._most_waiting(self._runtime.transport.capabilities_of("queue", delivery.queue))
        if len(self._waiting) >= most or self._waiting_bytes >= MAX_WAITING_BYTES:
            return False
        heapq.heappush(self._waiting, (now + pause.total_seconds(), len(delivery.body)))
        self._waiting_bytes += len(delivery.body)
        return True

    def _most_waiting(self, can: Capabilities) -> int:
        if self._options.get("exclusive"):
            return 0  # No other process gets the message.
        waits_in_consumer = can.requeue_delay is None and can.publish_delay is None
        if waits_in_consumer and "prefetch" in self._options:  # Such a prefetch does not grow.
            return min(self._options["prefetch"] // 2, MAX_WAITING)
        return MAX_WAITING


class UnknownTypes:
    """The screen of a bus without a fallback. A message that passes it without a handler is retried by the policy."""

    def __init__(self, known: Collection[str], wait: DeployWait) -> None:
        self._known = known
        self._wait = wait

    def __call__(self, delivery: Delivery) -> Decision | None:
        name = h.text(delivery.headers.get(h.TYPE)) or delivery.routing_key
        return None if name in self._known else self._wait.decision(name, delivery, f"no handler for {name!r}")


class UnwantedEvents:
    """The screen of a subscription. It parks the events that fit no binding of its program, unless they may wait."""

    def __init__(self, runtime: Runtime, binding: Binding, wait: DeployWait | None) -> None:
        """`wait` is `None` for a queue that no other process consumes."""
        self._bindings = runtime.topology.bindings
        self._clock = runtime.clock
        self._binding = binding
        self._wait = wait
        self._wanted_keys: set[str] = set()
        self._was_bound: Callable[[str], bool] | None = None
        self._started_at = 0.0
        self._started_ms = 0

    def note_start(self) -> None:
        """Call this once the queue is declared. Each binding that it has then is not that of a newer build."""
        self._was_bound = self._bindings.stored_keys(self._binding)
        self._started_at = self._clock.monotonic()
        self._started_ms = to_millis(self._clock.now())

    def __call__(self, delivery: Delivery) -> Decision | None:
        if delivery.routing_key in self._wanted_keys and h.EARLIER_ROUTING_KEY not in delivery.headers:
            return None
        if not is_event_of(self._binding.exchange, delivery):
            return None
        key = routing_key_of(delivery)
        if (objection := self._bindings.objection(self._binding, key)) is not None:
            return self._wait_if_newly_bound(key, delivery) or give_up(Case.UNWANTED, objection)
        if len(self._wanted_keys) >= _MAX_WANTED_KEYS:
            self._wanted_keys.clear()
        self._wanted_keys.add(key)
        return None

    def _wait_if_newly_bound(self, key: str, delivery: Delivery) -> Decision | None:
        if self._wait is None or (self._was_bound is not None and self._was_bound(key)):
            return None
        if self._was_bound is None and self._clock.monotonic() - self._started_at < LEFT_OVER_SECONDS:
            self._wait.rule_out(key)
            return None
        if to_millis(envelope_of(delivery, self._clock).first_seen) < self._started_ms:
            return None  # Its binding is older, even if that has been removed since.
        return self._wait.decision(key, delivery, f"no declared binding fits the key {key!r}")
