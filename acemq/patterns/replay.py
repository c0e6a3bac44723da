"""Replays dead-lettered messages to the queue that they came from (fixtures/wire/CONTRACT.md section 7)."""

from __future__ import annotations

import asyncio
import math
import time
from collections.abc import Callable, Sequence
from datetime import datetime, timedelta
from enum import StrEnum
from typing import TYPE_CHECKING

import msgspec
from msgspec.structs import replace

from acemq import headers as h
from acemq._aio import described, wait_until_done
from acemq.clock import Clock, InterruptibleSleep, check_duration, utc_timestamp
from acemq.connection import Connection, runtime_of
from acemq.consuming.count_resets import pull_with_low_counts
from acemq.copies import copy_to
from acemq.envelope import message_id_in, new_id, to_millis
from acemq.errors import AcemqError, ConfigurationError, ReplayError
from acemq.headers import Headers, HeaderValue
from acemq.message import Message
from acemq.publishing.copies import is_too_large, publish_smaller_copy
from acemq.telemetry import REPLAY_STOPPED, Diagnostic
from acemq.topology import check_name
from acemq.transport import (
    Delivery,
    Depth,
    Nacked,
    Outgoing,
    Phase,
    Published,
    PublishResult,
    Settled,
    Settlement,
    Verb,
)

DEAD_LETTER_SUFFIXES = (".dlq", ".parked", ".dead")
MAX_HELD_MESSAGES = 10_000
"""Messages that filters may refuse before a run stops, as each stays unacknowledged until the end."""

_PULL_TIMEOUT = timedelta(milliseconds=200)
_DRY_RUN_BATCH_SIZE = 100
"""Messages pulled at a time by a dry run, which copies nothing."""
MAX_BATCH_SIZE = 1_000
_MAX_CATCH_UP_SECONDS = 0.1
"""Longest delay that a run with a rate makes up for. After a longer one it does not hurry."""


class ReplayStopReason(StrEnum):
    """Why a replay ended."""

    RUNNING = "running"
    """The replay has not ended. Only in results for `reporting`."""
    DRAINED = "drained"
    """All messages that were waiting at the start have been checked."""
    LIMIT = "limit"
    DEADLINE = "deadline"
    """The time of `until` is over."""
    HELD = "held"
    """The filters refused as many messages as may stay unacknowledged."""
    CANCELLED = "cancelled"
    FAILED = "failed"
    """A copy or the connection failed, or a function of yours raised. The other messages stay in their queue."""


class ReplayResult(msgspec.Struct, frozen=True):
    """Result of a replay. While it runs, the numbers so far."""

    source: str
    target: str
    looked_at: int
    replayed: int
    """Messages that were copied. In a dry run: those that would be."""
    put_back: int
    """Messages that the filters refused."""
    stopped: ReplayStopReason
    took: timedelta
    dry: bool
    last_error: str | None = None
    in_doubt: int = 0
    """Messages that may be in both queues, as the connection was lost before the broker answered. Usually 0."""


MessageFilter = Callable[[Message[bytes]], bool]
ProgressListener = Callable[[ReplayResult], None]


class Replay(msgspec.Struct, frozen=True):
    """Definition of a replay. Each method returns a new one; `run` starts it."""

    connection: Connection
    queue: str
    target: str | None = None
    filters: tuple[MessageFilter, ...] = ()
    hold: int = MAX_HELD_MESSAGES
    keep_attempts: bool = False
    rate: float | None = None
    deadline: datetime | timedelta | None = None
    progress: ProgressListener | None = None
    progress_every: int = 100
    together: int = 1

    if not TYPE_CHECKING:
        __await__ = __aenter__ = __aexit__ = described(".run()")

    def into(self, queue: str) -> Replay:
        """Set the target queue. Default: the queue that the messages came from."""
        return replace(self, target=check_name("queue", queue))

    def where(self, accepts: Callable[[Message[bytes]], bool], *, hold: int = MAX_HELD_MESSAGES) -> Replay:
        """Replay only messages for which `accepts` returns true. Of several filters, all must. The rest keeps its
        place.

        Refused messages stay unacknowledged until the run ends. With `hold` of them, it stops as `HELD`.
        """
        if hold < 1:
            raise ConfigurationError(f"hold={hold} must be 1 or more")
        return replace(self, filters=(*self.filters, _check_callable("where", accepts)), hold=hold)

    def keeping_attempts(self) -> Replay:
        """Keep the attempt of each message. Without this it starts at 1."""
        return replace(self, keep_attempts=True)

    def at_rate(self, per_second: float) -> Replay:
        """Replay at most this many messages a second, evenly."""
        if not (math.isfinite(per_second) and per_second > 0):
            raise ConfigurationError(f"per_second={per_second!r} must be more than 0, for example 50 or 0.5")
        return replace(self, rate=float(per_second))

    def until(self, deadline: datetime | timedelta) -> Replay:
        """Stop as `DEADLINE` at this time, or this long after the start. The current messages are finished."""
        if isinstance(deadline, datetime):
            if deadline.utcoffset() is None:
                raise ConfigurationError(f"deadline={deadline.isoformat()} is naive; give it a time zone, such as UTC")
        else:
            check_duration("deadline", deadline)
        return replace(self, deadline=deadline)

    def reporting(self, progress: Callable[[ReplayResult], None], *, every: int = 100) -> Replay:
        """Call `progress` on the event loop after every `every` messages, and once at the end.

        The last call has the final result, however the run ended. An error that an earlier call raises ends the run.
        """
        if every < 1:
            raise ConfigurationError(f"every={every} must be 1 or more")
        return replace(self, progress=_check_callable("reporting", progress), progress_every=every)

    def in_batches(self, most: int) -> Replay:
        """Copy up to `most` messages at a time (1 to 1,000). That is much faster, but a crash may duplicate as many.

        Order, confirms and counts are the same: no message is acknowledged before its own copy is confirmed.
        """
        if not 1 <= most <= MAX_BATCH_SIZE:
            raise ConfigurationError(f"most={most} must lie between 1 and {MAX_BATCH_SIZE:,}")
        return replace(self, together=most)

    async def pending(self) -> int:
        """Return how many messages wait in the source, as the broker counts them."""
        return (await self.connection.depth(self.queue)).ready

    async def run(self, limit: int | None = None) -> ReplayResult:
        """Replay the messages that wait now, in order, `limit` at most.

        A message that fails again and comes back is not replayed twice, so the run ends by itself. Raises
        `ReplayError`, with the result so far, if a copy or the connection fails. A message leaves the source only after
        its copy is confirmed. If the run is cancelled, it first finishes the current messages and returns the others.
        """
        return await self._run(limit, dry=False)

    async def dry_run(self, limit: int | None = None) -> ReplayResult:
        """Check messages without publishing any, and return all of them.

        They stay unacknowledged meanwhile, so it stops as `HELD` at 10,000, or at `hold` of `where()`.
        """
        return await self._run(limit, dry=True)

    async def _run(self, limit: int | None, *, dry: bool) -> ReplayResult:
        if limit is not None and limit < 0:
            raise ConfigurationError(f"limit={limit} must be 0 or more")
        target = self.target or target_of(self.queue)
        if target == self.queue:
            raise ConfigurationError(
                f"replaying {self.queue!r} onto itself would never end; name a target with .into(queue)"
            )
        return await _ReplayRun(self, target, limit, dry).go()


def target_of(queue: str) -> str:
    """Return the queue from which the messages of a dead-letter or parked queue came. Refuses other names."""
    check_name("queue", queue)
    for suffix in DEAD_LETTER_SUFFIXES:
        if queue.endswith(suffix) and queue != suffix:
            return queue.removesuffix(suffix)
    raise ConfigurationError(
        f"{queue!r} does not end in {', '.join(DEAD_LETTER_SUFFIXES)}, so where its messages came from is not known; "
        "name a target with .into(queue), on the command line --into QUEUE"
    )


def _check_callable(verb: str, function: Callable[..., object]) -> Callable[..., object]:
    if not callable(function):
        raise ConfigurationError(f"{verb}() takes a function, not {function!r}")
    return function


class _ReplayStopped(Exception):
    """The run cannot go on, for the reason in the text."""

    def __init__(self, text: str, *, nacked: bool = False) -> None:
        self.nacked = nacked
        super().__init__(text)


class _ReplayRun:
    """One run over a queue."""

    def __init__(self, replay: Replay, target: str, limit: int | None, dry: bool) -> None:
        self._replay, self._target, self._limit, self._dry = replay, target, limit, dry
        self._runtime = runtime_of(replay.connection)
        self._transport = self._runtime.transport
        clock = self._clock = self._runtime.clock
        self._began, self._began_at = time.monotonic(), clock.now()
        self._ends_at = _ends_at(replay.deadline, clock)
        self._rate_limit = _RateLimit(replay.rate, clock) if replay.rate is not None and not dry else None
        self._looked_at = self._replayed = self._put_back = self._in_doubt = self._reported_at = 0
        self._held: dict[Delivery, None] = {}
        """Unacknowledged messages. The end of the run returns them in the order in which they were taken."""
        self._unconfirmed_acks = 0
        """Acknowledgements after which the broker has not answered yet."""
        self._generation = 0
        self._is_interrupted = False
        self._pauses = InterruptibleSleep(clock)

    async def go(self) -> ReplayResult:
        # In a task of its own, so that a cancelled caller leaves no copy that is not counted.
        run = asyncio.create_task(self._run(), name=f"replay of {self._replay.queue}")
        await wait_until_done(run, on_cancel=self._interrupt)
        return run.result()

    def _interrupt(self) -> None:
        self._is_interrupted = True
        self._pauses.end()

    async def _run(self) -> ReplayResult:
        depth = await self._replay.connection.depth(self._replay.queue)
        self._generation = self._transport.state.generation
        try:
            stopped = await self._replay_all(depth)
            result = await self._end(stopped)
        except _ReplayStopped as error:
            raise await self._failed(error) from error.__cause__
        except BaseException as error:
            is_cancelled = isinstance(error, asyncio.CancelledError)
            self._report_end(
                await self._end(ReplayStopReason.CANCELLED if is_cancelled else ReplayStopReason.FAILED, error)
            )
            raise
        self._report_end(result)
        return result

    # Going through the queue

    async def _replay_all(self, depth: Depth) -> ReplayStopReason:
        while True:
            room = await self._wait_for_room(depth)
            if isinstance(room, ReplayStopReason):
                return room
            some = await self._pull(room, depth)
            ours = some[: self._count_initial(some, depth)]
            await self._replay_batch(ours)
            if len(ours) < len(some) or not some:
                return ReplayStopReason.DRAINED
            if self._looked_at - self._reported_at >= self._replay.progress_every:
                self._report_progress(self._result(ReplayStopReason.RUNNING))
            # A transport may answer without waiting. Other tasks must run, too, during a long replay.
            await asyncio.sleep(0)

    async def _wait_for_room(self, depth: Depth) -> int | ReplayStopReason:
        """Return how many messages may be pulled, when the rate allows it; or why none may."""
        while True:
            if (stop := self._stop_reason(depth)) is not None:
                return stop
            # There may be more than the broker counts. Each of those is checked before the next one is pulled.
            most = min(_DRY_RUN_BATCH_SIZE if self._dry else self._replay.together, self._replay.hold - len(self._held))
            most = min(most, max(depth.ready - self._looked_at, 1))
            if self._limit is not None:
                most = min(most, self._limit - self._replayed)
            wait = self._rate_limit.wait() if self._rate_limit is not None else 0.0
            if wait <= 0:
                return self._rate_limit.due(most) if self._rate_limit is not None else most
            await self._sleep(wait)

    def _stop_reason(self, depth: Depth) -> ReplayStopReason | None:
        if self._is_interrupted:
            return ReplayStopReason.CANCELLED
        if self._limit is not None and self._replayed >= self._limit:
            return ReplayStopReason.LIMIT
        if self._ends_at is not None and self._clock.monotonic() >= self._ends_at:
            return ReplayStopReason.DEADLINE
        if len(self._held) >= self._replay.hold:
            return ReplayStopReason.HELD
        return ReplayStopReason.DRAINED if depth.exact and self._looked_at >= depth.ready else None

    async def _sleep(self, seconds: float) -> None:
        """Wait, but not beyond the deadline or the end of the run."""
        if self._ends_at is not None:
            seconds = min(seconds, self._ends_at - self._clock.monotonic())
        await self._pauses.pause(seconds)

    async def _pull(self, most: int, depth: Depth) -> Sequence[Delivery]:
        # Beyond the broker's count, do not wait for messages.
        wait = _PULL_TIMEOUT if self._looked_at < depth.ready else timedelta()
        try:
            some = await pull_with_low_counts(self._runtime.pulling.settler, self._replay.queue, most, wait)
        except AcemqError as error:
            # A pull can fail before the transport notices that its connection is lost.
            self._in_doubt, self._unconfirmed_acks = self._in_doubt + self._unconfirmed_acks, 0
            raise _ReplayStopped(str(error)) from error
        self._held.update(dict.fromkeys(some))
        if self._is_link_lost:
            raise _ReplayStopped("the connection was lost, and the broker has taken its messages back")
        self._unconfirmed_acks = 0  # the broker has answered after them
        return some

    @property
    def _is_link_lost(self) -> bool:
        state = self._transport.state
        return state.generation != self._generation or state.phase is not Phase.CONNECTED

    def _count_initial(self, some: Sequence[Delivery], depth: Depth) -> int:
        """Return how many of them were waiting when the run began.

        The broker may count too few, as it leaves out messages that a consumer had or was returning. Those are marked
        as redelivered, and were neither replayed nor dead-lettered since.
        """
        counted = min(max(depth.ready - self._looked_at, 0), len(some))
        for delivery in some[counted:]:
            failed_at = h.integer(delivery.headers.get(h.FAILED_AT)) or 0
            replayed_at = h.text(delivery.headers.get(h.REPLAYED_AT)) or ""
            is_since = failed_at >= to_millis(self._began_at) or replayed_at >= utc_timestamp(self._began_at)
            if depth.exact or is_since or not delivery.redelivered:
                break
            counted += 1
        return counted

    # Copying a message

    async def _replay_batch(self, some: Sequence[Delivery]) -> None:
        accepted: list[Delivery] = []
        for delivery in some:
            self._looked_at += 1
            message = Message(delivery.body, delivery, self._clock)
            if all(accepts(message) for accepts in self._replay.filters):
                accepted.append(delivery)
            else:
                self._put_back += 1
        if self._dry:
            self._replayed += len(accepted)
            return
        if self._rate_limit is not None:
            self._rate_limit.spend(len(accepted))
        while accepted:
            accepted = accepted[await self._copy_and_acknowledge(accepted) :]

    async def _copy_and_acknowledge(self, some: Sequence[Delivery]) -> int:
        """Copy and acknowledge messages. Return how many: as many as there were permits for, at least one."""
        now, keep = self._clock.now(), self._replay.keep_attempts
        copies = [build_replay_copy(delivery, self._target, now=now, keep_attempts=keep) for delivery in some]
        self._in_doubt += len(some)
        producer = self._runtime.producer
        results = list(await producer.publish_copies(copies, producer.timeout))
        for at, result in enumerate(results):
            if is_too_large(result):
                results[at] = await publish_smaller_copy(producer, copies[at], some[at])
        landed = [each for each, result in zip(some, results, strict=False) if result.outcome is Published.ROUTED]
        unknown = sum(result.outcome is Published.FAILED and not _is_nacked(result) for result in results)
        self._in_doubt += unknown - len(some)
        self._replayed += len(landed)
        # Acknowledged only after the confirm: a crash in between leaves two messages, never none.
        settled = await self._transport.settle([Settlement(delivery, Verb.ACCEPT) for delivery in landed])
        for delivery in landed:
            del self._held[delivery]
        done = settled.count(Settled.DONE)
        self._unconfirmed_acks += done
        self._in_doubt += len(landed) - done
        for result in results:
            if result.outcome is not Published.ROUTED:
                text = f"a copy to {self._target!r} did not land: {result.error}"
                raise _ReplayStopped(text, nacked=_is_nacked(result)) from result.error
        if done < len(landed):
            raise _ReplayStopped("the broker has taken back messages after they were copied")
        return len(results)

    # The end

    async def _end(self, stopped: ReplayStopReason, error: BaseException | None = None) -> ReplayResult:
        """Return the unacknowledged messages to their place, in order."""
        held, self._held = self._held, {}
        settled = await self._transport.settle([Settlement(delivery, Verb.REQUEUE) for delivery in held])
        if self._is_link_lost:
            self._in_doubt += self._unconfirmed_acks  # written, but the broker may not have read them
        elif error is None and Settled.STALE in settled:
            raise _ReplayStopped("the broker has taken messages back before the run had ended")
        return self._result(stopped, error)

    async def _failed(self, error: _ReplayStopped) -> ReplayError:
        result = await self._end(ReplayStopReason.FAILED, error)
        self._report_end(result)
        text = f"{error}; {result.replayed} replayed before, the others stay where they were"
        if result.in_doubt:
            text += f", and {result.in_doubt} may be in both queues"
        return ReplayError(text, result=result, routing_key=self._target, nacked=error.nacked)

    def _result(self, stopped: ReplayStopReason, error: BaseException | None = None) -> ReplayResult:
        return ReplayResult(
            source=self._replay.queue,
            target=self._target,
            looked_at=self._looked_at,
            replayed=self._replayed,
            put_back=self._put_back,
            stopped=stopped,
            took=timedelta(seconds=time.monotonic() - self._began),
            dry=self._dry,
            last_error=str(error) if error is not None else None,
            in_doubt=self._in_doubt,
        )

    def _report_progress(self, result: ReplayResult) -> None:
        self._reported_at = self._looked_at
        if self._replay.progress is not None:
            self._replay.progress(result)

    def _report_end(self, result: ReplayResult) -> None:
        if not result.dry:
            telemetry, failed = self._runtime.telemetry, int(result.stopped is ReplayStopReason.FAILED)
            for outcome, count in (("replayed", result.replayed), ("put_back", result.put_back), ("failed", failed)):
                telemetry.replayed(result.source, result.target, outcome, count)
        text = f"{result.stopped}: {result.replayed} of {result.looked_at} replayed into {result.target}"
        self._runtime.report(Diagnostic(REPLAY_STOPPED, "info", text, result.source, result.target))
        self._report_progress(result)


class _RateLimit:
    """Spaces messages evenly, by a clock that tests can move."""

    def __init__(self, per_second: float, clock: Clock) -> None:
        self._gap, self._clock = 1 / per_second, clock
        self._next = clock.monotonic()

    def wait(self) -> float:
        """Return the seconds until the next message may go."""
        return self._next - self._clock.monotonic()

    def due(self, most: int) -> int:
        """Return how many messages may go now, at least one."""
        behind = self._clock.monotonic() - self._next
        return min(most, 1 + int(min(behind, _MAX_CATCH_UP_SECONDS) / self._gap))

    def spend(self, count: int) -> None:
        self._next = max(self._next, self._clock.monotonic() - _MAX_CATCH_UP_SECONDS) + count * self._gap


def _ends_at(deadline: datetime | timedelta | None, clock: Clock) -> float | None:
    """Return the deadline by the monotonic clock."""
    if deadline is None:
        return None
    length = deadline - clock.now() if isinstance(deadline, datetime) else deadline
    return clock.monotonic() + length.total_seconds()


def _is_nacked(result: PublishResult) -> bool:
    return isinstance(result.error, Nacked)


def build_replay_copy(delivery: Delivery, target: str, *, now: datetime, keep_attempts: bool = False) -> Outgoing:
    """Return the copy of a dead-lettered message: attempt 1, no error, and the headers of a replay."""
    headers = replay_headers(delivery.headers, source=delivery.queue, now=now, keep_attempts=keep_attempts)
    return copy_to(target, delivery, headers, message_id_in(delivery.headers, delivery.message_id) or new_id())


def replay_headers(
    headers: Headers, *, source: str, now: datetime, keep_attempts: bool = False
) -> dict[str, HeaderValue]:
    out = {name: value for name, value in h.without_broker_headers(headers).items() if name not in _REMOVED_HEADERS}
    if not keep_attempts:
        out[h.ATTEMPT] = 1
    out[h.REPLAYED_FROM] = source
    out[h.REPLAYED_AT] = utc_timestamp(now)
    out[h.REPLAY_COUNT] = h.cap_integer(replay_count(headers) + 1)
    return out


def replay_count(headers: Headers) -> int:
    """Return how often the message was replayed before."""
    # The current header counts even if it cannot be read, as a legacy one would be older still.
    count = headers.get(h.REPLAY_COUNT) if h.REPLAY_COUNT in headers else headers.get(h.LEGACY_REPLAY_COUNT)
    return h.integer(count) or 0


_REMOVED_HEADERS = frozenset({h.ERROR, h.EXPIRES_AT, h.PUBLISHED_AT, h.CC_HEADER, *h.FORENSICS, *h.LEGACY_REPLAY})
