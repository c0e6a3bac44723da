"""Matches the broker's confirms and returns to the publishes of one channel. No I/O."""

import asyncio
from bisect import bisect_left
from collections.abc import Callable, Iterable, Sequence
from itertools import chain
from typing import cast

from msgspec.structs import replace

from acemq._util.dicts import drop_oldest
from acemq.core.transport import ROUTED, Nacked, Outgoing, Published, PublishResult, TimedOut, Unroutable
from acemq.errors import AcemqError
from acemq.transports.base.events import Condition


class ChannelLost(Exception):
    """The channel was closed before the broker had answered for all messages of a call."""


class PendingBatch:
    """Messages of one `publish` call, with one future for the whole batch."""

    __slots__ = ("_answered", "batch", "deadline", "exchanges", "results", "returned", "unresolved")

    def __init__(self, batch: Sequence[Outgoing], deadline: float) -> None:
        self.batch = batch
        self.deadline = deadline
        self.results: list[PublishResult | None] = [None] * len(batch)
        self.unresolved = len(batch)
        self.returned: dict[int, Unroutable] | None = None
        self.exchanges = {message.exchange for message in batch}
        """Exchanges of the messages, without those that were refused."""
        self._answered: asyncio.Future[None] | None = None

    def set_result(self, index: int, result: PublishResult) -> None:
        """Set the result of a message. Later ones are ignored."""
        if self.results[index] is None:
            self.results[index] = result
            self.unresolved -= 1
            if not self.unresolved and self._answered is not None and not self._answered.done():
                self._answered.set_result(None)

    def set_lost(self, index: int, result: PublishResult) -> None:
        """Set the result of a message whose channel has closed. `wait` raises, so that the caller can publish again."""
        if self._answered is not None and not self._answered.done():
            self._answered.set_exception(ChannelLost())
        self.set_result(index, result)

    def refuse_from(self, start: int, error: AcemqError) -> None:
        """Refuse all messages from `start` on, none of which was written."""
        refused = PublishResult(Published.REFUSED, error)
        for index in range(start, len(self.batch)):
            self.set_result(index, refused)

    def refuse_exchange(self, exchange: str, error: AcemqError) -> None:
        refused = PublishResult(Published.REFUSED, error)
        self.exchanges.discard(exchange)
        for index, message in enumerate(self.batch):
            if message.exchange == exchange:
                self.set_result(index, refused)

    async def wait(self, loop: asyncio.AbstractEventLoop) -> Sequence[PublishResult]:
        """Return all results. `ChannelLost` means that they are complete, and that for some only the loss of the
        channel is known."""
        if self.unresolved:
            self._answered = loop.create_future()
            await self._answered
        return cast("list[PublishResult]", self.results)


type _PendingMessage = tuple[PendingBatch, int]
"""A message: its batch and its index there."""

MAX_EXPIRED_PUBLISHES = 10_000
"""Timed-out publishes to remember while the broker has not answered. The oldest is forgotten first."""


class UnconfirmedPublishes:
    """Publishes without a confirm, by delivery tag. Tags count from 1.

    A publish that is never confirmed costs only its own entry: later confirms remove theirs. A call that timed out or
    was cancelled stays until the broker answers, so that its late return is not taken for that of another publish.
    """

    def __init__(self) -> None:
        self.pending_count = 0
        """Publishes without a result."""
        self.expired_in_row = 0
        """Publishes that timed out since the last answer of the broker."""
        self._pending: dict[int, _PendingMessage] = {}
        self._expired: dict[int, _PendingMessage] = {}
        """Publishes that have timed out and that the broker has still not answered."""
        self._next_tag = 1
        self._forgotten_count = 0
        self._answered_before = 0
        self._search_returns_from = 1
        """RabbitMQ returns messages in the order of the publishes, so the search begins at this tag."""
        self._idle = Condition()

    @property
    def expired_count(self) -> int:
        """Timed-out publishes that the broker has still not answered."""
        return len(self._expired)

    def add(self, pending: PendingBatch, index: int) -> None:
        """Give the next delivery tag to this message."""
        self._pending[self._next_tag] = pending, index
        self._next_tag += 1
        self.pending_count += 1

    def on_confirm(self, tag: int, multiple: bool, positive: bool) -> None:
        """Handle Basic.Ack or Basic.Nack. `multiple`: for all tags up to this one, even if this one was answered
        before."""
        if multiple:
            last = tag or self._next_tag  # tag 0 means all
            for each in _up_to(last, self._pending):
                self._set_result(self._pending.pop(each), positive)
            for each in _up_to(last, self._expired):
                del self._expired[each]
        elif (entry := self._pending.pop(tag, None)) is not None:
            self._set_result(entry, positive)
        else:
            self._expired.pop(tag, None)  # timed out before; the late answer has no effect

    def _set_result(self, entry: _PendingMessage, positive: bool) -> None:
        pending, index = entry
        self.pending_count -= 1
        if not positive:
            pending.set_result(
                index, PublishResult(Published.FAILED, Nacked("the broker could not accept the message"))
            )
        elif pending.returned is not None and (returned := pending.returned.get(index)) is not None:
            pending.set_result(index, PublishResult(Published.UNROUTABLE, returned))
        else:
            pending.set_result(index, ROUTED)
        self._notify_if_idle()

    def on_return(self, error: Unroutable, route: tuple[str, str], message_id: str | None) -> None:
        """Handle Basic.Return, which comes before the confirm of the same message.

        Several publishes with one id may be unconfirmed. So exchange and routing key are compared too. Of equal ones,
        the first without a return is meant.
        """
        tags = sorted((*self._expired, *self._pending)) if self._expired else list(self._pending)
        start = bisect_left(tags, self._search_returns_from)
        for at in chain(range(start, len(tags)), range(start)):
            tag = tags[at]
            pending, index = self._pending.get(tag) or self._expired[tag]
            message = pending.batch[index]
            if (
                message.mandatory
                and message.message_id == (message_id or "")
                and (message.exchange, message.routing_key) == route
            ):
                if pending.returned is None:
                    pending.returned = {}
                elif index in pending.returned:
                    continue
                pending.returned[index] = error
                self._search_returns_from = tag + 1
                return

    def expire(self, now: float) -> float | None:
        """Fail publishes that have timed out. Returns the next time limit, or `None` if there is none."""
        following: float | None = None
        late: list[int] = []
        for tag, (pending, _) in self._pending.items():
            if pending.deadline <= now:
                late.append(tag)
            elif following is None or pending.deadline < following:
                following = pending.deadline
        self._count_expired(len(late))
        for tag in late:
            pending, index = self._pending.pop(tag)
            self.pending_count -= 1
            pending.set_result(index, _CONFIRM_TIMED_OUT)
            self._expired[tag] = _without_body(pending, index), 0
        self._forgotten_count += max(len(self._expired) - MAX_EXPIRED_PUBLISHES, 0)
        drop_oldest(self._expired, keep=MAX_EXPIRED_PUBLISHES)
        self._notify_if_idle()
        return following

    def _count_expired(self, count: int) -> None:
        answered = self._next_tag - len(self._pending) - len(self._expired) - self._forgotten_count
        if answered != self._answered_before:
            self._answered_before = answered
            self.expired_in_row = 0
        self.expired_in_row += count

    def fail_all(self, result_of: Callable[[Outgoing], PublishResult]) -> None:
        """Fail everything, because the channel is closed."""
        for pending, index in self._pending.values():
            pending.set_lost(index, result_of(pending.batch[index]))
        self._pending.clear()
        self._expired.clear()
        self.pending_count = 0
        self._notify_if_idle()

    async def wait_for_expired(self) -> None:
        """Return once the publishes that have timed out so far are answered, or the channel is closed."""
        late = set(self._expired)
        while not late.isdisjoint(self._expired):  # Polling keeps this rare case out of the path of each confirm.
            await asyncio.sleep(0.1)

    async def wait_until_idle(self) -> None:
        """Return once every publish has its confirm."""
        while self.pending_count:
            await self._idle.wait()

    def _notify_if_idle(self) -> None:
        if not self.pending_count:
            self._idle.notify_all()


def _up_to(last: int, tags: Iterable[int]) -> list[int]:
    found: list[int] = []
    for tag in tags:
        if tag > last:
            break
        found.append(tag)
    return found


_CONFIRM_TIMED_OUT = PublishResult(
    Published.FAILED, TimedOut("no confirm within the time limit; the message may have been delivered")
)


def _without_body(late: PendingBatch, index: int) -> PendingBatch:
    """Copy of a timed-out message without body and headers: enough to recognize its late return."""
    pending = PendingBatch([replace(late.batch[index], body=b"", headers={})], 0.0)
    pending.set_result(0, _CONFIRM_TIMED_OUT)
    if late.returned is not None and index in late.returned:
        pending.returned = {0: late.returned[index]}
    return pending
