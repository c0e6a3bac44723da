"""Publishes on a confirm channel, with a result for every message.

A message is *refused* if no byte of it was sent, or if the broker never accepts it. Otherwise it has *failed*.

The broker closes the channel for a message that it refuses. That loses the messages after it, and the confirms of those
before it. Both are published again, so that a refused message does not affect others.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from typing import cast

from acemq.core.clock import Clock, Timer
from acemq.core.transport import (
    Blocked,
    LostBy,
    MessageRefused,
    NotConnected,
    Outgoing,
    Published,
    PublishResult,
    TimedOut,
    TransportError,
    Unroutable,
)
from acemq.errors import AcemqError
from acemq.transports.base.events import Condition

from . import frames
from .broker_errors import (
    PRECONDITION_FAILED,
    RecentRefusals,
    Refusal,
)
from .confirms import ChannelLost, PendingBatch, UnconfirmedPublishes
from .connection import ANSWER_TIMEOUT_SECONDS, AmqpConnection, close_channel
from .frames import PublishFrames
from .protocol import CloseReason
from .reconnector import Reconnector

log = logging.getLogger("acemq.rabbitmq")

_NEVER = float("inf")
_MAX_EXPIRED_IN_ROW = 10_000
"""Reset the connection when this many publishes in a row have timed out without an answer."""
_RENEW_AFTER_SECONDS = 1.0
"""Time from a refusal to the renewal of its channel. A quorum queue has mostly elected a leader by then."""


class _OtherMessageRefused(NotConnected):
    """The broker closed the channel because of another message."""

    is_culprit_unknown = False
    """The broker did not say which message it was."""


def _was_other_refused(result: PublishResult | None, *, is_culprit_unknown: bool = False) -> bool:
    error = result.error if result is not None else None
    return isinstance(error, _OtherMessageRefused) and (error.is_culprit_unknown or not is_culprit_unknown)


class _CheckedFrames:
    """`PublishFrames` that also check recent refusals. Once there are none, `on_over` restores the plain ones."""

    def __init__(self, plain: PublishFrames, refused: RecentRefusals, on_over: Callable[[], None]) -> None:
        self._plain = plain
        self._recent_refusals = refused
        self._on_over = on_over

    def append_to(self, out: list[bytes], message: Outgoing) -> int:
        refusals = self._recent_refusals.current()
        for refusal in refusals:
            if refusal.applies_to(message):
                raise refusal.error_for(message)
        if not refusals:
            self._on_over()
        return self._plain.append_to(out, message)


class _PublishChannel:
    """A confirm channel: its unconfirmed publishes and the exchanges known to exist."""

    def __init__(self, connection: AmqpConnection, clock: Clock) -> None:
        self.connection = connection
        self.protocol = connection.protocol
        self.unconfirmed = UnconfirmedPublishes()
        self.known_exchanges: set[str] = set()
        """Publishing to a missing exchange closes the channel and fails all that is unconfirmed on it."""
        self.close_reason: CloseReason | None = None
        self.closed = asyncio.Event()
        self.is_retired = False
        self.on_nack: Callable[[], object] | None = None
        """Called at the first negative confirm."""
        self._clock = clock
        self._next_expiry = _NEVER
        self._timer: Timer | None = None
        self._returned = Unroutable(""), ("", "")

    async def open(self, refused: RecentRefusals | None = None) -> None:
        """`refused`: messages for which the broker would close this channel."""
        channel = self._opened = await self.connection.open_channel(self, confirms=True)
        self._frames: PublishFrames | _CheckedFrames = PublishFrames(channel.number, self.connection.frame_max)
        if refused is not None and refused.current():
            self._check_frames(self._frames, refused)

    async def retire(self) -> None:
        """Close the channel at a moment without unconfirmed publishes, so that the next one passes none of them."""
        await asyncio.sleep(_RENEW_AFTER_SECONDS)
        await self.unconfirmed.wait_until_idle()
        if self.close_reason is None:
            self.is_retired = True
            self.on_closed(CloseReason(LostBy.CHANNEL, "renewed after a refusal"))
            await close_channel(self._opened)

    def _check_frames(self, plain: PublishFrames, refused: RecentRefusals) -> None:
        def stop_checking() -> None:
            self._frames = plain

        self._frames = _CheckedFrames(plain, refused, on_over=stop_checking)

    # As a `ChannelHandler`

    def on_method(self, method: int, arguments: bytes) -> bool:
        if method == frames.BASIC_ACK:
            self.unconfirmed.on_confirm(frames.u64_at(arguments, 0)[0], arguments[8] & 1 == 1, positive=True)
        elif method == frames.BASIC_NACK:
            self.unconfirmed.on_confirm(frames.u64_at(arguments, 0)[0], arguments[8] & 1 == 1, positive=False)
            if (on_nack := self.on_nack) is not None:
                self.on_nack = None
                on_nack()
        elif method == frames.BASIC_RETURN:
            self._returned = frames.read_return(arguments)
        else:
            return False
        return True

    def on_content(self, properties: bytes, body: bytes) -> None:
        error, route = self._returned
        self.unconfirmed.on_return(error, route, frames.read_properties(properties).message_id)

    def on_closed(self, reason: CloseReason) -> None:
        self.close_reason = reason
        if self._timer is not None:
            self._timer.cancel()
        self.unconfirmed.fail_all(
            _results_after_close(reason, is_alone=self.unconfirmed.pending_count + self.unconfirmed.expired_count == 1)
        )
        self.closed.set()

    # Writing

    def write(self, pending: PendingBatch, at: int) -> int:
        """Write messages from index `at` on until the socket is full. Returns the index of the next one."""
        batch = pending.batch
        results = pending.results
        out = self.protocol.write_buffer
        add = self.unconfirmed.add
        # A single message shares its write with no other, so it need not wait for the end of the turn.
        is_alone = len(batch) == 1 and not self.unconfirmed.pending_count
        while at < len(batch):
            message = batch[at]
            if results[at] is None:
                try:
                    size = self._frames.append_to(out, message)
                except frames.ENCODING_ERRORS as refusal:
                    pending.set_result(at, PublishResult(Published.REFUSED, refusal))
                else:
                    add(pending, at)
                    self.protocol.buffered(size, flush_now=is_alone)
            at += 1
            if self.protocol.is_congested:
                break
        if pending.deadline < self._next_expiry:
            self._schedule_expiry(pending.deadline)
        return at

    def _schedule_expiry(self, deadline: float) -> None:
        """Set the one timer for all publishes to the earliest time limit."""
        if self._timer is not None:
            self._timer.cancel()
        self._next_expiry = deadline
        self._timer = self._clock.call_later(max(deadline - self._clock.monotonic(), 0), self._expire)

    def _expire(self) -> None:
        self._next_expiry = _NEVER
        self._timer = None
        following = self.unconfirmed.expire(self._clock.monotonic())
        if self.unconfirmed.expired_in_row > _MAX_EXPIRED_IN_ROW:
            self.protocol.abort(f"{self.unconfirmed.expired_in_row} publishes in a row were never answered")
        elif following is not None:
            self._schedule_expiry(following)


def _results_after_close(reason: CloseReason, *, is_alone: bool) -> Callable[[Outgoing], PublishResult]:
    """Results of unconfirmed messages after the channel was closed. `is_alone`: there was only one."""
    text = "the connection was lost" if reason.by is LostBy.CONNECTION else "the channel was closed"
    unknown = f"{text} before the broker answered: {reason}; the message may have been delivered"
    if reason.by is LostBy.CONNECTION or reason.code is None:
        lost = PublishResult(Published.FAILED, NotConnected(unknown, code=reason.code))
        return lambda message: lost
    failed = PublishResult(Published.FAILED, TransportError(unknown, code=reason.code))
    lost_with_channel = _OtherMessageRefused(unknown, code=reason.code)
    other_refused = PublishResult(Published.FAILED, lost_with_channel)
    refusal = Refusal.parse(reason)
    lost_with_channel.is_culprit_unknown = refusal is None
    # RabbitMQ checks a message before it routes it.
    if is_alone and refusal is None and reason.code == PRECONDITION_FAILED:
        refused = PublishResult(Published.REFUSED, MessageRefused(reason.text, code=reason.code))
        return lambda message: refused

    def result_of(message: Outgoing) -> PublishResult:
        if refusal is not None and refusal.applies_to(message):
            if refusal.is_permanent:
                return PublishResult(Published.REFUSED, refusal.error_for(message))
            return failed
        return failed if is_alone else other_refused

    return result_of


class AmqpPublisher:
    """Publishes through a confirm channel, and opens a new one whenever that is closed."""

    def __init__(
        self,
        reconnector: Reconnector,
        clock: Clock,
        *,
        check_exchange: Callable[[AmqpConnection, str], Awaitable[None]],
    ) -> None:
        """`check_exchange` raises for an exchange that cannot be published to."""
        self._reconnector = reconnector
        self._clock = clock
        self._check_exchange = check_exchange
        self._loop = asyncio.get_running_loop()
        self._channel: _PublishChannel | None = None
        self._channel_changed = Condition()
        self._is_closing = False
        self._unwritten_count = 0
        self._exchange_checks: dict[str, asyncio.Task[AcemqError | None]] = {}
        self._recent_refusals = RecentRefusals(clock)
        self._separate_channel: _PublishChannel | None = None
        self._separate_channel_lock = asyncio.Lock()
        self._exchanges_taking_copies = {""}

    @property
    def outstanding(self) -> int:
        """Messages without a result, including those that wait for a connection."""
        return self._unwritten_count + (self._channel.unconfirmed.pending_count if self._channel is not None else 0)

    async def run(self) -> None:
        """Keep a channel open until cancelled."""
        while True:
            connection = await self._reconnector.wait_for_connection()
            channel = _PublishChannel(connection, self._clock)
            try:
                async with asyncio.timeout(ANSWER_TIMEOUT_SECONDS):
                    await channel.open(self._recent_refusals)
            except (TransportError, TimeoutError) as error:
                # A connection without a channel is of no use.
                connection.protocol.abort(f"no channel to publish on: {str(error) or 'no answer'}")
                continue
            if () < connection.version < (4,):
                # A channel that first meets a quorum queue while its leader is dead keeps asking that node (3.10.8).
                channel.on_nack = lambda channel=channel: self._reconnector.track(channel.retire())
            self._channel = channel
            self._channel_changed.notify_all()
            await channel.closed.wait()
            if (
                channel.close_reason is not None
                and channel.close_reason.by is LostBy.CHANNEL
                and not channel.is_retired
            ):
                log.warning(
                    "%s: the channel for publishing was closed: %s", self._reconnector.name, channel.close_reason
                )
                self._remember_refusal(channel.close_reason)

    async def wait_until_ready(self) -> None:
        while self._channel is None:
            await self._channel_changed.wait()

    async def wait_until_idle(self) -> None:
        """Return once every publish has its confirm."""
        if self._channel is not None:
            await self._channel.unconfirmed.wait_until_idle()

    async def wait_for_late_confirms(self) -> None:
        for channel in (self._channel, self._separate_channel):
            if channel is not None:
                await channel.unconfirmed.wait_for_expired()

    def close(self) -> None:
        """Refuse messages that wait for a connection."""
        self._is_closing = True
        self._channel_changed.notify_all()

    async def publish(
        self, batch: Sequence[Outgoing], within: float, *, is_repeated: bool = False
    ) -> Sequence[PublishResult]:
        """`is_repeated`: these messages have lost their confirms to a refused one before."""
        pending = PendingBatch(batch, self._clock.monotonic() + within)
        at = 0
        while at < len(batch):
            channel = self._channel
            if channel is None or channel.close_reason is not None:
                if self._is_closing:
                    pending.refuse_from(at, NotConnected("the transport is closing"))
                    break
                if not await self._wait(self._channel_changed, pending, at):
                    pending.refuse_from(
                        at,
                        NotConnected(
                            f"no connection to publish on within {within:g} s: {self._reconnector.last_error}"
                        ),
                    )
                    break
            elif channel.connection.blocked is not None:
                pending.refuse_from(at, Blocked(channel.connection.blocked))
                break
            elif not channel.known_exchanges.issuperset(pending.exchanges):
                await self._check_exchanges(channel, pending)
            elif channel.protocol.is_congested:
                if not await self._wait(channel.protocol.writable, pending, at):
                    pending.refuse_from(at, TimedOut(f"the broker read no more bytes; not written within {within:g} s"))
                    break
                if channel.close_reason is not None:
                    return await self._publish_rest(pending, is_repeated=is_repeated)
            elif batch[0].is_copy and self._is_first_copy(pending):
                return await self._publish_first_copy(batch[0], pending.deadline)
            else:
                at = channel.write(pending, at)
        try:
            return await pending.wait(self._loop)
        except ChannelLost:
            return await self._publish_rest(pending, is_repeated=is_repeated)

    async def _wait(self, condition: Condition, pending: PendingBatch, at: int) -> bool:
        waiting = len(pending.batch) - at
        self._unwritten_count += waiting
        try:
            return await condition.wait(pending.deadline - self._clock.monotonic())
        finally:
            self._unwritten_count -= waiting

    def _is_first_copy(self, pending: PendingBatch) -> bool:
        is_single = len(pending.batch) == 1 and pending.results[0] is None
        return is_single and pending.batch[0].exchange not in self._exchanges_taking_copies

    async def _publish_first_copy(self, copy: Outgoing, deadline: float) -> Sequence[PublishResult]:
        """Try an exchange on the second channel, until it has taken a copy.

        A scheduler delivers for other services, whose exchanges may be closed to this user. On the main channel, that
        refusal would make duplicates of the program's own messages.
        """
        results = await self._publish_one_by_one((copy,), deadline)
        if results[0].outcome in (Published.ROUTED, Published.UNROUTABLE):
            self._exchanges_taking_copies.add(copy.exchange)
        elif self._separate_channel is not None and self._separate_channel.close_reason is not None:
            self._remember_refusal(self._separate_channel.close_reason)
        return results

    # After a refusal

    def _remember_refusal(self, reason: CloseReason) -> None:
        refusal = Refusal.parse(reason)
        if refusal is not None and refusal.is_permanent:
            self._recent_refusals.add(refusal)

    async def _publish_rest(self, pending: PendingBatch, *, is_repeated: bool) -> Sequence[PublishResult]:
        """Publish the rest of a batch. Also repeat messages that lost their confirms to a refused one."""
        places = [at for at, result in enumerate(pending.results) if result is None or _was_other_refused(result)]
        batch = [pending.batch[at] for at in places]
        left = pending.deadline - self._clock.monotonic()
        if is_repeated or any(_was_other_refused(result, is_culprit_unknown=True) for result in pending.results):
            results = await self._publish_one_by_one(batch, pending.deadline)
        else:
            results = await self.publish(batch, left, is_repeated=True)
        for at, result in zip(places, results, strict=True):
            # A message that is refused now may have been delivered the first time, unless it is never accepted.
            is_final = result.outcome is not Published.REFUSED or isinstance(result.error, MessageRefused)
            if pending.results[at] is None or is_final:
                pending.results[at] = result
        return cast("list[PublishResult]", pending.results)

    async def _publish_one_by_one(self, batch: Sequence[Outgoing], deadline: float) -> Sequence[PublishResult]:
        """Publish one by one on a second channel, so that the broker closes it for the refused message alone."""
        batches = [PendingBatch((message,), deadline) for message in batch]
        async with self._separate_channel_lock:
            for pending in batches:
                try:
                    async with asyncio.timeout(deadline - self._clock.monotonic()):
                        channel = await self._open_separate_channel()
                except (TransportError, TimeoutError) as error:
                    pending.refuse_from(0, NotConnected(f"no channel to publish on: {str(error) or 'no answer'}"))
                    continue
                channel.write(pending, 0)
                with suppress(ChannelLost):
                    await pending.wait(self._loop)
        return [result for pending in batches for result in pending.results if result is not None]

    async def _open_separate_channel(self) -> _PublishChannel:
        if self._separate_channel is None or self._separate_channel.close_reason is not None:
            channel = _PublishChannel(await self._reconnector.wait_for_connection(), self._clock)
            await channel.open(self._recent_refusals)
            self._separate_channel = channel
        return self._separate_channel

    # Exchanges

    async def _check_exchanges(self, channel: _PublishChannel, pending: PendingBatch) -> None:
        """Check the exchanges of a batch, once per channel. Refuse the messages to missing ones."""
        checks = {
            name: self._check_exchange_once(channel, name) for name in pending.exchanges - channel.known_exchanges
        }
        await asyncio.wait(checks.values(), timeout=max(0, pending.deadline - self._clock.monotonic()))
        for name, check in checks.items():
            unknown = TimedOut(f"the broker did not say in time whether exchange {name!r} exists")
            error = check.result() if check.done() and not check.cancelled() else unknown
            if error is None:
                channel.known_exchanges.add(name)
            elif channel.close_reason is None:  # otherwise the connection was lost meanwhile, and the next one is asked
                pending.refuse_exchange(name, error)

    def _check_exchange_once(self, channel: _PublishChannel, name: str) -> asyncio.Task[AcemqError | None]:
        # A separate task: several calls may wait for the answer, and a cancelled one must not take it from the others.
        if name not in self._exchange_checks:
            self._exchange_checks[name] = self._reconnector.track(self._exchange_error(channel.connection, name))
            self._exchange_checks[name].add_done_callback(lambda _: self._exchange_checks.pop(name, None))
        return self._exchange_checks[name]

    async def _exchange_error(self, connection: AmqpConnection, name: str) -> AcemqError | None:
        if not name:
            return None  # the default exchange is always there
        try:
            async with asyncio.timeout(ANSWER_TIMEOUT_SECONDS):
                await self._check_exchange(connection, name)
        except TimeoutError:
            return TimedOut(
                f"the broker did not say within {ANSWER_TIMEOUT_SECONDS:g} s whether exchange {name!r} exists"
            )
        except TransportError as refusal:
            return refusal
        return None
