"""Health of a connection, part by part. The parts are checked in parallel, within a time limit, and change nothing."""

import asyncio
import inspect
from collections import Counter
from collections.abc import Awaitable, Callable, Iterable, Iterator
from datetime import timedelta
from functools import partial
from typing import Any, Literal

import msgspec

from acemq._util.dicts import drop_oldest
from acemq._util.durations import duration_text
from acemq._util.urls import without_secrets
from acemq.core.clock import Clock
from acemq.core.topology import SCHEDULE_QUEUE
from acemq.core.transport import Depth, Outgoing, Phase, SubscriptionPhase, TimedOut, Transport, TransportError
from acemq.engine.connection.blocked_loop import BlockedLoop
from acemq.engine.connection.stats import DepthCache
from acemq.engine.consuming.any_consumer import AnyConsumer
from acemq.engine.consuming.consumer import Consumer
from acemq.engine.consuming.internal import InternalConsumer
from acemq.engine.consuming.receiving.subscriber import ConsumerState
from acemq.engine.consuming.watching.stalls import StallDetector
from acemq.engine.telemetry import text_of
from acemq.errors import AcemqError, ConfigurationError

type Status = Literal["up", "degraded", "down"]

PROBE_LIMIT = timedelta(seconds=3)
AWAY_LIMIT = timedelta(seconds=10)
"""Time without a connection from which its part is down."""
IDLE_LIMIT = timedelta(seconds=30)
"""Time without a subscription, or without a fetch while messages wait, from which a consumer is not up."""
REFUSAL_LIMIT = timedelta(seconds=1)
"""Time after a reconnect for which a subscription may still report the error that ended it."""

_NOWHERE = "acemq.health"
"""Name of a queue that is never declared. Asking for it makes the broker answer and creates nothing."""
_SEVERITY: dict[Status, int] = {"up": 0, "degraded": 1, "down": 2}


_DELAY_PART = "delayed messages"
NO_SCHEDULER_TEXT = "no scheduler delivers delayed messages"
MAX_FAILING_DESTINATIONS = 10_000
_COUNT_SECONDS = 0.5
"""Longest wait for the depth of the scheduler's queue."""
FAILURE_SHOWN_SECONDS = 30.0
"""After this time without a further failure, the message is with another scheduler, which reports or delivers it."""


class HealthPart(msgspec.Struct, frozen=True):
    """Status of one part, such as a consumer, with details. A part that is not up has a detail."""

    name: str
    status: Status
    detail: str = ""


class Health(msgspec.Struct, frozen=True):
    """Result of `Connection.health()`: the worst status, and that of each part."""

    status: Status
    """Worst status of all parts."""
    parts: tuple[HealthPart, ...]

    def as_dict(self) -> dict[str, object]:
        """Return the result as data for JSON."""
        return {
            "status": self.status,
            "parts": [{"name": part.name, "status": part.status, "detail": part.detail} for part in self.parts],
        }


type Check = Callable[[], Awaitable[HealthPart] | HealthPart]


class Checks:
    """The health checks of one connection. A check that raises or hangs makes its part down, and delays no other."""

    def __init__(
        self,
        transport: Transport,
        depths: DepthCache,
        clock: Clock,
        consumers: Iterable[AnyConsumer],
        progress: StallDetector,
        blocked_loop: BlockedLoop,
    ) -> None:
        self._transport = transport
        self._depths = depths
        self._clock = clock
        self._consumers = consumers
        self._progress = progress
        self._blocked_loop = blocked_loop
        self._own: dict[str, Check] = {}
        self._servers: dict[str, str] = {}
        self._waiting_since: dict[AnyConsumer, float] = {}
        """Times since when messages were seen waiting without a fetch."""

    def add(self, name: str, check: Check, *, asks: str = "") -> None:
        """`asks` names the server that the check waits for. Its part blames that server if the check hangs."""
        if not name or name in self._own or name == "connection":
            taken = f"{name!r} is taken; each part has a name of its own" if name else "the name is empty"
            raise ConfigurationError(f"name={name!r}: {taken}")
        if not callable(check):
            raise ConfigurationError(f"check={check!r} must be a function that returns a HealthPart")
        self._own[name] = check
        self._servers[name] = asks

    def has(self, name: str) -> bool:
        return name in self._own

    def drop(self, name: str) -> None:
        self._own.pop(name, None)
        self._servers.pop(name, None)

    async def ask(self, within: timedelta) -> Health:
        checks: list[tuple[str, Check]] = [("connection", lambda: self._connection(within))]
        checks += self._of_consumers(within)
        checks += self._own.items()
        asked = [(name, asyncio.ensure_future(_call(check))) for name, check in _with_unique_names(checks)]
        try:
            _, hanging = await asyncio.wait([task for _, task in asked], timeout=within.total_seconds())
        finally:
            for _, task in asked:
                task.cancel()  # the task is not awaited, as it may ignore the cancellation
        parts = tuple(self._unanswered(name, within) if task in hanging else _part(name, task) for name, task in asked)
        return Health(max((part.status for part in parts), key=_SEVERITY.__getitem__), parts)

    def _unanswered(self, name: str, within: timedelta) -> HealthPart:
        silence = f"no answer within {duration_text(within)}"
        server = self._servers.get(name)
        return HealthPart(name, "down", f"{server} gives {silence}" if server else silence)

    # The connection

    async def _connection(self, within: timedelta) -> HealthPart:
        state = self._transport.state
        reason = f": {state.last_error}" if state.last_error else ""
        if state.phase is not Phase.CONNECTED:
            if state.phase not in (Phase.CONNECTING, Phase.RECONNECTING):
                return _status("down", f"{state.phase}, to {state.endpoint}")
            away = self._clock.now() - state.since
            if state.terminal:
                return _status("down", f"{state.endpoint} refuses the connection{reason}")
            return _status(
                "down" if away >= AWAY_LIMIT else "degraded", f"no connection for {duration_text(away)}{reason}"
            )
        if state.blocked is not None:
            return _status("degraded", f"blocked, no publishes now: {state.blocked}")
        found = await self._probe(min(within, PROBE_LIMIT))
        if found.status == "up" and state.partly_blocked is not None:
            return _status("degraded", f"blocked, no publishes to some queues: {state.partly_blocked}")
        if found.status == "up" and state.recent_loss is not None:
            return _status("degraded", state.recent_loss)
        return found

    async def _probe(self, within: timedelta) -> HealthPart:
        began = self._clock.now()
        try:
            async with asyncio.timeout(within.total_seconds()):
                await self._transport.exists(_NOWHERE)
        except TimeoutError:
            state = self._transport.state
            if state.last_error_at is not None and state.last_error_at > began:  # The call was repeated, as after 503.
                return _status("down", f"the broker could not be asked: {state.last_error}")
            return _status("down", f"the broker has not answered within {duration_text(within)}")
        except TransportError as error:
            if error.code is None or isinstance(error, TimedOut):
                return _status("down", f"the broker could not be asked: {error}")
            # An error from the broker is an answer, too.
        blocked = self._blocked_loop.recent
        return _status("up") if blocked is None else _status("degraded", blocked)

    # Consumers

    def _of_consumers(self, within: timedelta) -> list[tuple[str, Check]]:
        open_now = [consumer for consumer in self._consumers if _is_listed(consumer)]
        names = Counter(consumer.name for consumer in open_now)
        return [
            (
                f"consumer {each.name}" + (f" of {each.queue}" if names[each.name] > 1 else ""),
                partial(self._consumer, each, within),
            )
            for each in open_now
        ]

    async def _consumer(self, consumer: AnyConsumer, within: timedelta) -> HealthPart:
        now = self._clock.now()
        where = f"queue {consumer.queue!r}"
        subscription = consumer.subscription
        link = self._transport.state
        if consumer.state is ConsumerState.STARTING or subscription is None:
            refusal = consumer.last_error
            return _status("down" if refusal else "degraded", f"{where}: starting{f': {refusal}' if refusal else ''}")
        if consumer.state is ConsumerState.DRAINING:
            return _status("up", f"{where}: draining")
        if isinstance(consumer, Consumer) and consumer.workers_ended:
            return _status("down", f"{where}: {consumer.workers_ended} of {consumer.concurrency} workers have ended")
        if subscription.phase is SubscriptionPhase.RECOVERING:
            without = now - subscription.since
            reason = f": {subscription.error}" if subscription.error else ""
            is_linked = link.phase is Phase.CONNECTED and now - link.since >= REFUSAL_LIMIT
            is_refused = is_linked and bool(subscription.error) and without >= REFUSAL_LIMIT
            is_down = (is_refused or without >= IDLE_LIMIT) and not subscription.is_queue_unavailable
            status: Status = "down" if is_down else "degraded"
            return _status(status, f"{where}: no subscription for {duration_text(without)}{reason}")
        if subscription.phase is SubscriptionPhase.WAITING:
            # Another consumer is active. Its part tells whether messages wait.
            others = f": {subscription.error}" if subscription.error else ""
            return _status("degraded" if others else "up", f"{where}: on standby{others}")
        if consumer.halted is not None:
            return _status("degraded", consumer.halted)
        if consumer.degraded_by is not None:
            return _status("degraded", f"{where}: {consumer.degraded_by}")
        if isinstance(consumer, Consumer) and consumer.stuck:
            return _status("degraded", f"{where}: {len(consumer.stuck)} handlers run at twice their time limit")
        if isinstance(consumer, Consumer) and (failures := consumer.claim_failures.in_a_row):
            # The further lines of a database's error have its statement, with the key of a message.
            cause = without_secrets(consumer.claim_failures.cause.partition("\n")[0])
            return _status("degraded", f"{where}: the idempotency store fails; {failures} in a row, the last: {cause}")
        if isinstance(consumer, Consumer) and (wait := consumer.claim_failures.long_wait) is not None:
            return _status("degraded", f"{where}: {wait}")
        if isinstance(consumer, Consumer) and consumer.outage is not None:
            return _status("degraded", f"{where}: {consumer.outage}")
        if isinstance(consumer, Consumer) and consumer.registry_problem is not None:
            return _status("degraded", f"{where}: {consumer.registry_problem}")
        if failures := consumer.settler.copier.failures_in_a_row:
            return _status("degraded", f"{where}: copies fail; {failures} in a row")
        if (stalled := self._progress.stalled(consumer)) is not None:
            return _status("degraded", f"{where}: {stalled}")
        if isinstance(consumer, Consumer) and consumer.is_prefetch_exhausted:
            return _status(
                "degraded", f"{where}: messages to be retried use up the prefetch; see their failures, or raise it"
            )
        if consumer.held_problem is not None:
            return _status("degraded", f"{where}: {consumer.held_problem}")
        if consumer.state is ConsumerState.PAUSED:
            return _status("up", f"{where}: paused")
        idle = await self._idle_for(consumer, within / 2) if link.blocked is None else 0.0
        if idle >= IDLE_LIMIT.total_seconds():
            return _status("degraded", f"{where}: messages wait, and none was fetched for {idle:.0f} s")
        can = self._transport.capabilities_of("queue", consumer.queue)
        # The type of a queue that another connection has declared may be unknown. It then has the broker's limit.
        if consumer.takes_max_deliveries and not can.counts_deliveries and can.delivery_limit is None:
            return _status("up", f"{where} keeps no count of deliveries: max_deliveries has no effect")
        return _status("up")

    async def _idle_for(self, consumer: AnyConsumer, within: timedelta) -> float:
        """Return the seconds since messages were first seen waiting without a fetch."""
        self._waiting_since = {
            each: at for each, at in self._waiting_since.items() if each.state is not ConsumerState.CLOSED
        }
        now = self._clock.monotonic()
        since = self._waiting_since.get(consumer)
        if since is not None and consumer.fetched_at >= since:
            del self._waiting_since[consumer]
            since = None
        if consumer.in_flight or consumer.held or now - consumer.fetched_at < IDLE_LIMIT.total_seconds():
            self._waiting_since.pop(consumer, None)
            return 0.0
        try:
            async with asyncio.timeout(within.total_seconds()):
                depths = [await self._depths.of(queue) for queue in consumer.queues]
        except AcemqError, TimeoutError:
            return 0.0  # The depth is unknown. The part of the connection reports a broker that fails or is silent.
        if not any(depth.ready for depth in depths if depth is not None) or consumer.in_flight or consumer.held:
            self._waiting_since.pop(consumer, None)
            return 0.0
        return now - self._waiting_since.setdefault(consumer, now)


def _is_listed(consumer: AnyConsumer) -> bool:
    """Whether a consumer has a part. An `App` opens its scheduler while it runs, and that moment is no trouble."""
    if consumer.state is ConsumerState.STARTING:
        return not isinstance(consumer, InternalConsumer)
    return consumer.state is not ConsumerState.CLOSED


def _with_unique_names(checks: Iterable[tuple[str, Check]]) -> Iterator[tuple[str, Check]]:
    """Yield the checks with a number added to repeated names, so that no part replaces another."""
    seen = Counter[str]()
    for name, check in checks:
        seen[name] += 1
        yield (name if seen[name] == 1 else f"{name} ({seen[name]})"), check


def _status(status: Status, detail: str = "") -> HealthPart:
    return HealthPart("", status, detail)


async def _call(check: Check) -> HealthPart:
    answer = check()
    return await answer if inspect.isawaitable(answer) else answer


def _part(name: str, task: asyncio.Future[Any]) -> HealthPart:
    if task.cancelled():
        return HealthPart(name, "down", "was cancelled")
    error = task.exception()
    if error is not None:
        return HealthPart(name, "down", without_secrets(f"{type(error).__name__}: {text_of(error)}"))
    part = task.result()
    if not isinstance(part, HealthPart) or part.status not in _SEVERITY:
        return HealthPart(name, "down", f"the check returned {type(part).__name__}, expected HealthPart")
    detail = without_secrets(part.detail)
    return HealthPart(name, part.status, detail or ("" if part.status == "up" else "no detail given"))


# The diagnostic and the health text of a connection whose event loop is blocked.


# Delayed messages


class _DeliveryFailure(msgspec.Struct, frozen=True):
    text: str
    first_at: float
    last_at: float


class DelayHealth:
    """The part of the health that tells whether a scheduler runs, and reaches the destinations of delayed messages.

    It appears only once the connection has to do with delayed messages.
    """

    def __init__(self, checks: Checks, depths: DepthCache, clock: Clock) -> None:
        self._checks = checks
        self._depths = depths
        self._clock = clock
        self._failures: dict[tuple[str, str], _DeliveryFailure] = {}

    def begin(self) -> None:
        """Add the part to the health. Idempotent."""
        if not self._checks.has(_DELAY_PART):
            self._checks.add(_DELAY_PART, self._check, asks="the broker")

    def note_failure(self, copy: Outgoing, text: str) -> bool:
        """Note that a copy did not reach its destination. Return whether it is the first since one has."""
        self.begin()
        now = self._clock.monotonic()
        place = copy.exchange, copy.routing_key
        earlier = self._failures.pop(place, None)
        self._failures[place] = _DeliveryFailure(text, now if earlier is None else earlier.first_at, now)
        drop_oldest(self._failures, keep=MAX_FAILING_DESTINATIONS)
        return earlier is None

    def note_success(self, copy: Outgoing) -> None:
        self._failures.pop((copy.exchange, copy.routing_key), None)

    def failing_for(self, copy: Outgoing) -> timedelta:
        failure = self._failures.get((copy.exchange, copy.routing_key))
        return timedelta() if failure is None else timedelta(seconds=failure.last_at - failure.first_at)

    async def _check(self) -> HealthPart:
        latest = next(reversed(self._failures.values()), None)
        if latest is not None and self._clock.monotonic() - latest.last_at < FAILURE_SHOWN_SECONDS:
            return HealthPart(_DELAY_PART, "degraded", latest.text)
        try:
            async with asyncio.timeout(_COUNT_SECONDS):
                unserved = count_unserved(await self._depths.of(SCHEDULE_QUEUE))
        except (AcemqError, TimeoutError) as error:
            # The user may lack the right to count. An unreachable broker shows in the part of the connection.
            return HealthPart(_DELAY_PART, "up", f"{SCHEDULE_QUEUE} could not be counted: {str(error) or 'no answer'}")
        return (
            HealthPart(_DELAY_PART, "degraded", unserved_text(unserved)) if unserved else HealthPart(_DELAY_PART, "up")
        )


def count_unserved(control_queue: Depth | None) -> int:
    """Return how many messages wait in the control queue while no scheduler reads it."""
    if control_queue is None or control_queue.consumers or control_queue.held:
        return 0
    return control_queue.ready


def unserved_text(count: int) -> str:
    return f"{NO_SCHEDULER_TEXT}, and {SCHEDULE_QUEUE} has {count:,}; run an App whose user may read that queue"
