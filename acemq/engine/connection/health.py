"""Health of a connection and its parts. They are checked in parallel, within a time limit, and change nothing."""

import asyncio
import inspect
import time
from collections import Counter
from collections.abc import Awaitable, Callable, Iterable, Iterator
from datetime import timedelta
from functools import partial
from math import inf
from types import FrameType
from typing import Any, Literal
from weakref import WeakValueDictionary

import msgspec

from acemq._util.aio import LoopWatch
from acemq._util.dicts import drop_oldest
from acemq._util.durations import duration_text
from acemq._util.urls import without_secrets
from acemq.core.clock import Clock
from acemq.core.topology import SCHEDULE_QUEUE
from acemq.core.transport import Depth, Outgoing, Phase, SubscriptionPhase, TimedOut, Transport, TransportError
from acemq.engine.connection.stats import DepthCache
from acemq.engine.consuming.any_consumer import AnyConsumer
from acemq.engine.consuming.consumer import Consumer
from acemq.engine.consuming.internal import InternalConsumer
from acemq.engine.consuming.receiving.subscriber import ConsumerState
from acemq.engine.consuming.watching.stalls import StallDetector
from acemq.engine.telemetry import LOOP_BLOCKED, Diagnostic, Reporter, text_of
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
        self._transport, self._depths, self._clock, self._consumers = transport, depths, clock, consumers
        self._progress, self._blocked_loop = progress, blocked_loop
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
    """An `App` opens its scheduler while it runs, and that moment is no trouble."""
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


CHECK_SECONDS = 1.0
CHECKS_UNTIL_BLOCKED = 5
REMEMBERED_SECONDS = 60.0
"""Time for which the health tells of a blocked event loop that has continued."""

_LIBRARIES = frozenset({"acemq", "asyncio", "uvloop"})
"""Top-level packages between an event loop and the program's own functions."""
_watches: WeakValueDictionary[asyncio.AbstractEventLoop, _SharedWatch] = WeakValueDictionary()


class BlockedLoop:
    """Reports each block of the event loop of one connection, from `begin` to `end`."""

    def __init__(self, report: Reporter, look: Callable[[], None]) -> None:
        """`look`: called on the loop once a second."""
        self.report, self._look = report, look
        self._watch: _SharedWatch | None = None
        self._where = ""
        self._lasted = 0.0
        self._ended_at = -inf

    def begin(self) -> None:
        """Watch the running loop. Idempotent."""
        if self._watch is None:
            self._watch = _watches.get(asyncio.get_running_loop()) or _SharedWatch()
            self._watch.connections += (self,)

    def end(self) -> None:
        if self._watch is not None:
            self._watch.remove(self)

    @property
    def recent(self) -> str | None:
        """Text for the health about an event loop that was blocked within the last minute."""
        if time.monotonic() - self._ended_at > REMEMBERED_SECONDS:
            return None
        return f"this program's event loop stood still for {self._lasted:.0f} s, {self._where}"

    def blocked(self, where: str, seconds: float) -> None:
        self._where = where
        self._lasted = seconds
        self._ended_at = inf

    def answered(self, seconds: float) -> None:
        if self._ended_at == inf:
            self._lasted = max(self._lasted, seconds)
            self._ended_at = time.monotonic()
        self._look()


class _SharedWatch(LoopWatch):
    """One thread for all connections of the running event loop. Only the first of them logs a block."""

    def __init__(self) -> None:
        super().__init__(CHECK_SECONDS, [CHECKS_UNTIL_BLOCKED], self._blocked, self._answered)
        self.connections: tuple[BlockedLoop, ...] = ()
        _watches[self.loop] = self
        self.begin()

    def remove(self, connection: BlockedLoop) -> None:
        self.connections = tuple(each for each in self.connections if each is not connection)
        if not self.connections and _watches.get(self.loop) is self:
            _watches.pop(self.loop).end()

    def _blocked(self, frame: FrameType, seconds: float) -> None:
        where = _place(frame, asyncio.current_task(self.loop))
        connections = self.connections
        text = (
            f"this program's event loop has stood still for {seconds:.0f} s, {where}. Until it continues, no "
            "message is handled and no heartbeat sent. Make calls that block in a plain `def` handler, or with "
            "asyncio.to_thread"
        )
        diagnostic = Diagnostic(LOOP_BLOCKED, "error", text)
        for each in connections:
            each.blocked(where, seconds)
            self.loop.call_soon_threadsafe(each.report.tell, diagnostic)  # `on_diagnostic` expects its own loop
        if connections:
            connections[0].report.log(diagnostic)

    def _answered(self, seconds: float) -> None:
        for each in self.connections:
            each.answered(seconds)


def _place(frame: FrameType, task: asyncio.Task[object] | None) -> str:
    """Return which function of the program the loop has called, where that is, and in which task."""
    called = frame
    at = frame
    while at.f_back is not None and _module(at) not in _LIBRARIES:
        called = at
        at = at.f_back
    places = [_line(called)] if called is frame else [_line(called), _line(frame)]
    return f"in {', at '.join(places)}" + (f", while {task.get_name()}" if task is not None else "")


def _module(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__")).partition(".")[0]


def _line(frame: FrameType) -> str:
    return f"{frame.f_code.co_qualname} ({frame.f_code.co_filename}:{frame.f_lineno})"


# The health of delayed messages that pass a scheduler: whether one runs, and whether it reaches their destinations.


PART_NAME = "delayed messages"
NO_SCHEDULER_TEXT = "no scheduler delivers delayed messages"
MAX_FAILING_DESTINATIONS = 10_000
_COUNT_SECONDS = 0.5
FAILURE_SHOWN_SECONDS = 30.0
"""After this time without a further failure, the message is with another scheduler, which reports or delivers it."""


class _DeliveryFailure(msgspec.Struct, frozen=True):
    text: str
    first_at: float
    last_at: float


class DelayHealth:
    """A part of the connection's health. It appears only once the connection has to do with delayed messages."""

    def __init__(self, checks: Checks, depths: DepthCache, clock: Clock) -> None:
        self._checks = checks
        self._depths = depths
        self._clock = clock
        self._failures: dict[tuple[str, str], _DeliveryFailure] = {}

    def begin(self) -> None:
        """Add the part to the health. Idempotent."""
        if not self._checks.has(PART_NAME):
            self._checks.add(PART_NAME, self._check, asks="the broker")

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
            return HealthPart(PART_NAME, "degraded", latest.text)
        try:
            async with asyncio.timeout(_COUNT_SECONDS):
                unserved = count_unserved(await self._depths.of(SCHEDULE_QUEUE))
        except (AcemqError, TimeoutError) as error:
            # The user may lack the right to count. A broker that is away shows in the part of the connection.
            return HealthPart(PART_NAME, "up", f"{SCHEDULE_QUEUE} could not be counted: {str(error) or 'no answer'}")
        return HealthPart(PART_NAME, "degraded", unserved_text(unserved)) if unserved else HealthPart(PART_NAME, "up")


def count_unserved(control_queue: Depth | None) -> int:
    """Return how many messages wait in the control queue while no scheduler reads it."""
    if control_queue is None or control_queue.consumers or control_queue.held:
        return 0
    return control_queue.ready


def unserved_text(count: int) -> str:
    return f"{NO_SCHEDULER_TEXT}, and {SCHEDULE_QUEUE} has {count:,}; run an App whose user may read that queue"
