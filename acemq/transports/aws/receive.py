"""Long polls, and `pull`, which consists of them."""

from collections.abc import Callable, Sequence
from datetime import timedelta
from functools import partial
from math import ceil
from typing import NamedTuple

from acemq.core.envelope import new_id
from acemq.core.transport import Delivery, NotConnected, QueueMissing, TimedOut
from acemq.errors import AcemqError, ClosedError
from acemq.transports.base.subscription import LeaseHolder, PulledDeliveries

from .capabilities import DEDUPLICATION_SECONDS, DEFAULT_VISIBILITY_SECONDS, MAX_BATCH_ENTRIES, max_receives
from .directory import AwsDirectory
from .envelope import SYSTEM_ATTRIBUTES, read_message
from .reconnector import CALL_SECONDS, AwsReconnector
from .settle import AwsSettler, SqsLease, replacement_of

SHORTEST_POLL_SECONDS = 1
"""A poll without a wait asks only some servers, and can miss messages (botocore's model of ReceiveMessage)."""


class _PollAttempt(NamedTuple):
    """A FIFO queue gives a poll with the same id the same messages. So a lost answer holds up no group."""

    id: str
    most: int
    until: float
    """It is not repeated after this time, as another consumer may have its messages by then."""


class SqsReceiver:
    """Receives from one queue for one holder of leases."""

    def __init__(
        self,
        server: AwsReconnector,
        directory: AwsDirectory,
        queue: str,
        holder: LeaseHolder,
        lease: timedelta | None,
        give_up_successors: Callable[[SqsLease], Sequence[SqsLease]] = lambda _: (),
    ) -> None:
        self._server = server
        self._directory = directory
        self._queue = queue
        self._holder = holder
        self._lease = lease
        self._give_up_successors = give_up_successors
        self._unanswered: list[_PollAttempt] = []

    async def receive(self, most: int, wait_seconds: int) -> dict[SqsLease, Delivery]:
        """Make one long poll. SQS has no call that ends one, so a cancelled poll may hide messages for a lease."""
        server = self._server
        directory = self._directory
        queue = await directory.find("queue", self._queue, server.time() + CALL_SECONDS)
        length = self._lease or (queue.can.lease and queue.can.lease.default)
        seconds = ceil(length.total_seconds()) if length else DEFAULT_VISIBILITY_SECONDS
        most = min(most, MAX_BATCH_ENTRIES)
        attempt = self._next_attempt(most, seconds) if queue.is_fifo else None
        try:
            answer = await server.call(
                "sqs",
                "ReceiveMessage",
                QueueUrl=queue.address,
                MaxNumberOfMessages=most if attempt is None else attempt.most,
                WaitTimeSeconds=wait_seconds,
                VisibilityTimeout=seconds,
                MessageAttributeNames=["All"],
                MessageSystemAttributeNames=SYSTEM_ATTRIBUTES,
                **({} if attempt is None else {"ReceiveRequestAttemptId": attempt.id}),
            )
        except TimedOut, NotConnected:
            if attempt is not None:
                self._unanswered.append(attempt)
            raise
        except QueueMissing:
            directory.forget(queue)
            raise directory.missing("queue", self._queue) from None
        now = server.options.clock.monotonic()
        received: dict[SqsLease, Delivery] = {}
        limit = max_receives(queue.attributes)
        for message in answer.get("Messages", ()):
            lease = SqsLease(
                holder=self._holder,
                until=now + seconds,
                queue=queue,
                handle=message["ReceiptHandle"],
                received_at=now,
                group=message.get("Attributes", {}).get("MessageGroupId") if queue.is_fifo else None,
                give_up_successors=self._give_up_successors,
            )
            received[lease] = delivery = read_message(message, self._queue, lease, lease.group)
            lease.replacement = replacement_of(delivery, limit, server.options.clock)
        return received

    def _next_attempt(self, most: int, lease_seconds: int) -> _PollAttempt:
        """Return an unanswered attempt for whose messages there is room, or else a new one."""
        now = self._server.time()
        while self._unanswered:
            attempt = self._unanswered.pop()
            if now < attempt.until and attempt.most <= most:
                return attempt
        return _PollAttempt(new_id(), most, now + min(lease_seconds, DEDUPLICATION_SECONDS))


class SqsPull:
    """One call of `pull`.

    It polls in a task of its own, so that it can return the messages of a cancelled caller to their queue.
    """

    def __init__(
        self,
        receiver: SqsReceiver,
        most: int,
        wait: timedelta,
        *,
        server: AwsReconnector,
        settler: AwsSettler,
        pulled: PulledDeliveries[SqsLease],
        is_closing: Callable[[], bool],
    ) -> None:
        self._server = server
        self._settler = settler
        self._pulled = pulled
        self._is_closing = is_closing
        self._most = most
        self._receiver = receiver
        self._until = server.time() + wait.total_seconds()
        self._now = server.options.clock.monotonic
        self._received: dict[SqsLease, Delivery] = {}
        self._is_cancelled = False

    async def run(self) -> list[Delivery]:
        self._pulled.prune(self._now())
        polling = self._server.track(self._poll())
        try:
            await self._server.result_of(polling)
            if self._is_closing():
                raise ClosedError("the transport is closed")
        except BaseException:
            self._is_cancelled = True
            if polling.done():
                self._requeue()
            raise
        self._pulled.held.update(self._received)
        return list(self._received.values())

    def _requeue(self) -> None:
        if self._server.is_connected:
            self._settler.requeue(self._received)
        self._received = {}

    @property
    def _is_wanted(self) -> bool:
        return not self._is_cancelled and not self._is_closing()

    async def _poll(self) -> None:
        await self._wait_for_first()
        if self._received:
            await self._collect_more()
        if not self._is_wanted:
            self._requeue()

    async def _collect_more(self) -> None:
        # A trickle of messages must not use up the lease of the first.
        first = next(iter(self._received))
        collect_until = first.received_at + (first.until - first.received_at) / 3 - SHORTEST_POLL_SECONDS
        while self._is_wanted and (room := self._most - len(self._received)) and self._now() < collect_until:
            try:
                more = await self._receiver.receive(room, SHORTEST_POLL_SECONDS)
            except AcemqError:
                return  # the next pull meets the error again
            if not more:
                return
            self._received |= more

    async def _wait_for_first(self) -> None:
        server = self._server
        while self._is_wanted:
            await server.wait_connected(self._until)
            seconds = max(min(ceil(self._until - server.time()), server.options.wait_seconds), SHORTEST_POLL_SECONDS)
            try:
                self._received = await server.retry(partial(self._try, seconds), server.time() + seconds + CALL_SECONDS)
            except TimedOut as error:
                raise NotConnected(str(error), hosts=(server.name,)) from None
            if self._received or (server.time() >= self._until and server.is_connected):
                return

    async def _try(self, seconds: int) -> dict[SqsLease, Delivery]:
        """Receive once.

        After a lost connection, return nothing, so that the wait for the next one ends with the pull's.
        """
        try:
            if self._is_wanted:
                return await self._receiver.receive(self._most, seconds)
            return {}
        except NotConnected, TimedOut:
            if self._server.is_connected:
                raise
            return {}
