"""Fetches messages for one consumer, and waits for them on a connection of its own.

The wait and the fetch are sent together. The server runs the fetch as soon as a wake-up ends the wait, so a message
reaches an idle consumer without another round trip. They are two commands, because a Lua script cannot block.

An example for the fetch `c:7`, the seventh of the consumer `c`. The keys are those of the queue (see `keys.py`):

    1. The consumer sends `BLPOP i:c:7 b 5` and the script `fetch.lua`. Redis blocks at the first command.
    2. A publisher adds a message, and pushes a wake-up to the list `b`.
    3. `BLPOP` returns. The script leases the message to `c:7`, and its reply says how long the next fetch may wait.

The consumer cannot take back a script that it has sent. So each fetch has its own list, here `i:c:7`, to which another
connection can push. One item only ends the wait. Two items *withdraw* the fetch: `BLPOP` takes the first, and the
script finds the second and leases nothing. If the script has run already, the consumer returns its messages.

A lost reply would leave messages leased to a consumer that does not know them. So the next fetch names the ids of the
last 16 fetches without a reply. The script makes their messages ready again, and does not count those deliveries.

A lease begins when the script runs, which can be 5 s after it was sent, and long before a suspended process reads the
reply. `_lease_start` estimates that moment from the server's time. Messages whose lease has ended are not delivered.
"""

import asyncio
import logging
from collections import deque
from contextlib import suppress
from datetime import timedelta
from math import inf
from secrets import token_urlsafe
from typing import Any, Literal

import msgspec

from acemq._drivers.redis import Argument, RedisConnection, ReplyLost
from acemq.core.transport import ROUTED, Delivery, TransportError
from acemq.errors import AcemqError, ClosedError
from acemq.transports.base.subscription import LeaseHolder, PulledDeliveries
from acemq.transports.base.topology import queue_for_expired

from . import scripts
from .attempts import Attempts
from .entries import EntryLease, FetchedEntry, NewEntry, milliseconds, to_delivery
from .keys import RedisQueue
from .publish import ExpiringQueues, RedisPublisher
from .reconnector import CALL_SECONDS, RETRY_SECONDS, RedisReconnector
from .settle import REMOVE, UNDO_FETCH, RedisSettler
from .topology import RedisTopology

log = logging.getLogger("acemq.redis")

MAX_WAIT_SECONDS = 5.0
"""An idle consumer fetches this often, so a lost wake-up delays a message by at most this time."""
EXCLUSIVE_LEASE_SECONDS = 15.0
"""Each fetch of the active consumer renews it."""
MAX_MESSAGES_PER_FETCH = 1_000
"""This is as many as `pull_many` may ask for."""
MAX_UNANSWERED_FETCHES = 16
_MAX_CLOCK_ERROR_SECONDS = 0.25
_SERVER_TICK_SECONDS = 0.1
"""Redis ends a wait up to this much late. A shorter wait than the longest is therefore ended by the client."""

type Purpose = Literal["consume", "expired", "leave"]


class FetchParts(msgspec.Struct, frozen=True, kw_only=True):
    """The parts of the transport that subscriptions, pulls and the cleanup share."""

    server: RedisReconnector
    topology: RedisTopology
    publisher: RedisPublisher
    settler: RedisSettler
    expiring: ExpiringQueues
    pulled: PulledDeliveries[EntryLease]


class FetchReply(msgspec.Struct):
    now: int
    """The server's time in milliseconds."""
    wait: int
    """Milliseconds until a fetch can find something without a wake-up."""
    term: int
    """Grows whenever another consumer becomes the active one. 0 on standby, and if not exclusive."""
    first_fence: int
    missing: int
    entries: list[FetchedEntry]
    expired: list[FetchedEntry]


class RedisFetcher:
    def __init__(
        self,
        parts: FetchParts,
        queue: RedisQueue,
        holder: LeaseHolder,
        lease: timedelta | None,
        *,
        exclusive: bool = False,
    ) -> None:
        self._parts = parts
        self._server = parts.server
        self._holder = holder
        self._clock = parts.server.options.clock
        self._lease_milliseconds = milliseconds(lease or queue.queue.lease or parts.server.options.lease)
        self.queue = queue
        self.is_exclusive = exclusive
        self.term = 0
        self.active_until = inf
        """End of its lease of the exclusive queue, by the transport's clock. `inf`: it has none."""
        self.repairs = 0
        """How often the queue's keys were missing."""
        self.has_found_expired = False
        self._name = token_urlsafe(9).encode()
        self._count = 0
        self._unanswered: deque[bytes] = deque(maxlen=MAX_UNANSWERED_FETCHES)
        self._due_at = 0.0
        """Until this time of the event loop, a fetch finds something only after a wake-up."""
        self._expects_message = False
        """The last fetch found nothing, and a message is due before idle consumers fetch again."""
        self._clock_offset = 0.0
        """The transport's clock minus the server's, in seconds. The estimate is low, so a lease seems to end early."""
        self._connection: RedisConnection | None = None
        self._waiting_key: bytes | None = None
        self._is_withdrawn = self._has_warned = False

    @property
    def is_standby(self) -> bool:
        return self.is_exclusive and not self.term

    async def fetch(self, most: int, wait: float = 0.0, purpose: Purpose = "consume") -> dict[EntryLease, Delivery]:
        """Lease up to `most` messages. Can return none before `wait` has passed. Raises `TransportError`."""
        self._is_withdrawn = False
        wait = min(wait, self._due_at - self._server.time())
        self._due_at = 0.0
        connection = await self._own_connection() if wait > 0 else None
        attempts: Attempts | None = None
        while True:
            self._count += 1
            queue = self.queue
            fetch_id = b"%s:%d" % (self._name, self._count)
            began = self._clock.monotonic()
            exclusive_lease = int(EXCLUSIVE_LEASE_SECONDS * 1000) if self.is_exclusive else 0
            most = 0 if self._is_withdrawn else min(most, MAX_MESSAGES_PER_FETCH)
            arguments = (
                *queue.arguments,
                purpose,
                most,
                self._lease_milliseconds,
                fetch_id,
                exclusive_lease,
                *self._unanswered,
            )
            try:
                if connection is None or self._is_withdrawn:
                    result = await self._server.run(scripts.FETCH, queue.keys, arguments)
                else:
                    result = await self._wait_and_fetch(connection, wait, fetch_id, arguments)
            except ReplyLost, asyncio.CancelledError:
                self._unanswered.append(fetch_id)
                raise
            if result is None:
                self.repairs = self.repairs + 1
                self.term = 0
                await (attempts := attempts or Attempts()).again()
                self.queue = await self._parts.topology.repair(queue.name)
            elif not isinstance(result, Exception):
                fetched = await self._accept(FetchReply(*result), fetch_id, began, has_waited=connection is not None)
                # A fetch that was withdrawn too late may have taken the wake-up for a delayed message. No other
                # consumer then knows when that is due. So the loop sends a fetch of 0 messages, which wakes one.
                if not (self._is_withdrawn and most and self._expects_message) or self.is_exclusive:
                    return fetched
            connection = None  # the shared connection loads scripts, follows redirects and explains errors

    def withdraw(self) -> None:
        """End the current fetch soon, without messages."""
        if not self._is_withdrawn:
            self._is_withdrawn = True
            self._end_wait(1, 1)

    async def close(self) -> None:
        """Give up the exclusive queue and the messages of unanswered fetches. In an outage their leases run out."""
        # If this consumer has taken the wake-up of a delayed message, no other one knows when that is due.
        must_wake_another = self._connection is not None and self._expects_message
        if self._connection is not None:
            self._server.client.put_back(self._connection)
            self._connection = None
        if (self.term or self._unanswered or must_wake_another) and self._server.is_connected:
            with suppress(TransportError):
                await self.fetch(0, purpose="leave")

    async def _own_connection(self) -> RedisConnection | None:
        if self._connection is None or self._connection.lost is not None:
            try:
                self._connection = await self._server.client.connect(self.queue.keys[0])
            except AcemqError as error:
                await self._poll_instead(error)
                return None
        return self._connection

    async def _poll_instead(self, error: Exception) -> None:
        await asyncio.sleep(RETRY_SECONDS)
        if not self._server.is_connected:
            await self._server.wait_connected(until=0)  # this raises, as there is no time to wait
        if not self._has_warned:
            self._has_warned = True
            log.warning("the consumer of %r polls until it can wait on a connection: %s", self.queue.name, error)

    async def _wait_and_fetch(
        self, connection: RedisConnection, wait: float, fetch_id: bytes, arguments: tuple[Argument, ...]
    ) -> Any:
        """Return the script's result, or the error with which the server has refused it."""
        queue = self.queue
        timer = None
        self._waiting_key = own_key = queue.key("i:") + fetch_id
        wake_ups = queue.key("x" if self.is_standby else "b")
        woken = connection.send(b"BLPOP", own_key, wake_ups, MAX_WAIT_SECONDS, blocks=MAX_WAIT_SECONDS)
        fetched = connection.send_script(scripts.FETCH, (len(queue.keys) + 1, *queue.keys, own_key, *arguments))
        if wait < MAX_WAIT_SECONDS - _SERVER_TICK_SECONDS:
            timer = asyncio.get_running_loop().call_later(wait, self._end_wait, 1)
        try:
            result = await fetched
        finally:
            self._waiting_key = None
            if timer is not None:
                timer.cancel()
            if fetched.cancelled():
                connection.abort()
        if isinstance(result, TransportError):
            raise result
        if isinstance(result, Exception):
            connection.abort()
        elif isinstance(woken.result(), Exception):
            await asyncio.sleep(RETRY_SECONDS)  # the server refuses to wait, and the consumer must not spin
        return result

    def _end_wait(self, *items: int) -> None:
        if self._waiting_key is not None and self._server.is_connected:
            self._server.track(self._server.run(scripts.INTERRUPT, (self.queue.keys[0], self._waiting_key), items))

    async def _accept(
        self, reply: FetchReply, fetch_id: bytes, began: float, *, has_waited: bool
    ) -> dict[EntryLease, Delivery]:
        self._unanswered.clear()
        self._server.answered_at = self._server.time()
        self._due_at = self._server.answered_at + reply.wait / 1000
        self._expects_message = not reply.entries and reply.wait < MAX_WAIT_SECONDS * 1000
        self.term = reply.term
        self.has_found_expired = bool(reply.expired)
        self._server.report_deleted(self.queue.name, reply.missing)
        ran_at = self._lease_start(reply, began, has_waited)
        until = ran_at + self._lease_milliseconds / 1000
        self.active_until = ran_at + EXCLUSIVE_LEASE_SECONDS if reply.term else inf
        if reply.expired:
            await self._remove_expired(reply.expired, fetch_id)
        fetched: dict[EntryLease, Delivery] = {}
        for fence, entry in enumerate(reply.entries, reply.first_fence):
            lease = EntryLease(self.queue, entry[0], fetch_id, holder=self._holder, until=until)
            fetched[lease] = to_delivery(entry, fence, lease)
        if fetched and (self._is_withdrawn or until <= self._clock.monotonic()):
            self._due_at = 0.0
            if not await self._parts.settler.release(fetched, UNDO_FETCH):
                self._unanswered.append(fetch_id)
            return {}
        return fetched

    def _lease_start(self, reply: FetchReply, began: float, has_waited: bool) -> float:
        """Return when the script ran, by the transport's clock. A suspended process reads its reply much later."""
        ran_at = began
        if has_waited:
            now = self._clock.monotonic()
            ran_at = min(max(reply.now / 1000 + self._clock_offset, began), now)
            if now - ran_at > _MAX_CLOCK_ERROR_SECONDS:
                self._due_at = 0.0  # a fetch without a wait compares the clocks again
        self._clock_offset = ran_at - reply.now / 1000
        return ran_at

    async def _remove_expired(self, expired: list[FetchedEntry], fetch_id: bytes) -> None:
        """Delete or dead-letter messages. After a failure, the end of the lease brings a retry."""
        if target := queue_for_expired(self.queue.queue):
            copies = [
                NewEntry("", target, False, None, (b"", headers, properties, body), len(headers) + len(body))
                for _, _, headers, properties, body in expired
            ]
            results = await self._parts.publisher.publish(copies, CALL_SECONDS)
            expired = [entry for entry, result in zip(expired, results, strict=True) if result is ROUTED]
        await self._parts.settler.release(
            (EntryLease(self.queue, entry[0], fetch_id, holder=self._holder, until=0) for entry in expired), REMOVE
        )


class RedisPull:
    """One call of `pull`.

    It fetches in a task of its own, so that it can return the messages of a cancelled caller to their queue.
    """

    def __init__(self, parts: FetchParts, queue: str, most: int, wait: timedelta, lease: timedelta | None) -> None:
        self._parts = parts
        self._server = parts.server
        self._queue = queue
        self._most = most
        self._lease = lease
        self._until = parts.server.time() + wait.total_seconds()
        self._fetcher: RedisFetcher | None = None
        self._fetched: dict[EntryLease, Delivery] = {}
        self._is_withdrawn = False

    async def run(self) -> list[Delivery]:
        self._parts.pulled.prune(self._server.options.clock.monotonic())
        try:
            await self._server.result_of(self._server.track(self._fetch_and_close()))
        except asyncio.CancelledError:
            self.withdraw()
            raise
        if self._is_withdrawn:
            raise ClosedError("the transport is closed")
        self._parts.pulled.held.update(self._fetched)
        return list(self._fetched.values())

    def withdraw(self) -> None:
        self._is_withdrawn = True
        if self._fetched:
            self._server.track(self._parts.settler.release(self._fetched, UNDO_FETCH))
        elif self._fetcher is not None:
            self._fetcher.withdraw()

    async def _fetch_and_close(self) -> None:
        try:
            await self._server.retry(self._fetch, self._until)
        finally:
            if self._fetcher is not None:
                await self._fetcher.close()

    async def _fetch(self) -> None:
        if self._fetcher is None:
            topology = self._parts.topology
            queue = topology.stored.queues.get(self._queue) or await topology.repair(self._queue)
            await topology.check_access(self._queue)
            self._fetcher = RedisFetcher(self._parts, queue, self._parts.pulled, self._lease)
        while not self._is_withdrawn:
            self._fetched = await self._fetcher.fetch(self._most, self._until - self._server.time())
            if self._fetched or (self._server.time() >= self._until and not self._fetcher.has_found_expired):
                return
