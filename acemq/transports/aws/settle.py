"""Settles deliveries and renews their leases: deletes messages, and changes their visibility.

Messages that acemq returns stay out of the dead-letter queue of a redrive policy. SQS moves a message there instead of
delivering it more than `maxReceiveCount` times, even if no handler has seen it. So a message that has had its last
receive is not made visible again, but replaced by a copy.
"""

import asyncio
import logging
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from datetime import timedelta
from functools import cache
from itertools import batched
from math import ceil
from typing import Any

from msgspec.structs import replace

from acemq.core import headers as h
from acemq.core.clock import Clock
from acemq.core.delivery_limit import equal_copy
from acemq.core.topology import dead_letter_queue_of
from acemq.core.transport import (
    Delivery,
    Outgoing,
    Published,
    QueueMissing,
    Renewal,
    Settled,
    Settlement,
    TransportError,
    Verb,
)
from acemq.errors import ClosedError
from acemq.transports.base.subscription import DeliveryLease, renew_held, report_stale

from .batching import BatchCall, BatchEntry, Batchers
from .capabilities import MAX_BATCH_ENTRIES, MAX_VISIBILITY_SECONDS
from .directory import AwsTarget
from .errors import CallRefused
from .polls import OpenPolls
from .publish import AwsPublisher
from .reconnector import CALL_SECONDS, AwsReconnector

MAX_TRIES = 3
HOLD_MARGIN_SECONDS = 30
"""Kept free of the 12 hours, which SQS counts from a moment before its answer until the arrival of the change."""

_LOST = Renewal("lost")

log = logging.getLogger("acemq.aws")


class SqsLease(DeliveryLease):
    queue: AwsTarget
    handle: str
    received_at: float
    group: str | None
    """`None` in a standard queue."""
    give_up_successors: Callable[[SqsLease], Sequence[SqsLease]]
    """Takes the later deliveries of its group from their consumer, which would otherwise handle them first."""
    replacement: Outgoing | None = None
    """Is sent instead of a requeue. See `replacement_of`."""

    def is_live(self, now: float) -> bool:
        return not self.is_released and now < self.until

    def longest_visibility(self, now: float) -> int:
        return int(MAX_VISIBILITY_SECONDS - HOLD_MARGIN_SECONDS - (now - self.received_at))


class AwsSettler:
    def __init__(self, server: AwsReconnector, polls: OpenPolls, publisher: AwsPublisher) -> None:
        self._server = server
        self._polls = polls
        self._publisher = publisher
        self._now = server.options.clock.monotonic
        self.settlements = Batchers(server)
        self.renewals = Batchers(server)
        """Apart, so that they never wait behind settlements."""

    async def settle(self, batch: Sequence[Settlement]) -> list[Settled]:
        results: list[Settled] = []
        wanted: dict[int, SqsLease] = {}
        changes: dict[SqsLease, int | None] = {}
        now = self._now()
        for item in batch:
            # SQS accepts an old receipt handle without an error (DeleteMessage), so only the clock can tell.
            if (lease := _live_lease(item.delivery, now)) is None:
                results.append(report_stale(item, log))
                continue
            if item.verb is not Verb.REQUEUE or _can_requeue(item):
                lease.is_released = True
                wanted[len(results)] = lease
                changes[lease] = ceil(item.delay.total_seconds()) if item.verb is Verb.REQUEUE else None
            results.append(Settled.FAILED)
        if changes:
            for requeued in [lease for lease, seconds in changes.items() if seconds is not None and lease.group]:
                changes.update(dict.fromkeys(requeued.give_up_successors(requeued), 0))
            settled: dict[SqsLease, Settled] = {}
            with suppress(ClosedError):
                settled = await self._server.result_of(self._carry_out(changes))
            for at, lease in wanted.items():
                results[at] = settled.get(lease, Settled.FAILED)
                if results[at] is Settled.STALE:
                    report_stale(batch[at], log)
        return results

    def requeue(self, leases: Iterable[SqsLease]) -> asyncio.Task[dict[SqsLease, Settled]]:
        """Make the messages visible again, in the background."""
        changes: dict[SqsLease, int | None] = dict.fromkeys(leases, 0)
        for lease in changes:
            lease.is_released = True
        return self._carry_out(changes)

    def requeue_successors(self, lost: SqsLease) -> None:
        """Keep the order of a group, one of whose deliveries is lost."""
        if lost.group and (successors := lost.give_up_successors(lost)):
            self.requeue(successors)

    async def renew(self, batch: Sequence[Delivery], length: timedelta) -> list[Renewal]:
        now = self._now()
        seconds = ceil(length.total_seconds())
        leases = [_live_lease(delivery, now) for delivery in batch]
        entries = await self._send(self.renewals, {lease: seconds for lease in leases if lease is not None})
        return [_LOST if lease is None else self._renewal(lease, entries[lease], now) for lease in leases]

    async def renew_apart(self, batch: Sequence[Delivery], until: float) -> list[Delivery]:
        async def write_part(client: Any, address: str, leases: Sequence[SqsLease]) -> list[SqsLease]:
            seconds = max(ceil(until - self._now()), 1)
            entries = [
                {"Id": str(at), "ReceiptHandle": lease.handle, "VisibilityTimeout": seconds}
                for at, lease in enumerate(leases)
            ]
            answer = await client.change_message_visibility_batch(QueueUrl=address, Entries=entries)
            return [leases[int(each["Id"])] for each in answer.get("Successful", ())]

        async def write(leases: list[SqsLease]) -> list[SqsLease]:
            by_queue: dict[str, list[SqsLease]] = {}
            async with self._server.client_apart() as client:
                for lease in leases:
                    # SQS also takes the handle of a message that was requeued meanwhile.
                    if lease.is_live(now := self._now()) and until - now < lease.longest_visibility(now):
                        by_queue.setdefault(lease.queue.address, []).append(lease)
                calls = [
                    write_part(client, address, part)
                    for address, some in by_queue.items()
                    for part in batched(some, MAX_BATCH_ENTRIES, strict=False)
                ]
                parts = await asyncio.gather(*calls, return_exceptions=True)  # the others are tried again
            return [lease for part in parts if isinstance(part, list) for lease in part]

        return await renew_held(batch, SqsLease, until, write)

    def _renewal(self, lease: SqsLease, entry: BatchEntry, began: float) -> Renewal:
        result = entry.outcome
        if lease.is_released:
            return _LOST
        if self._is_gone(lease, entry):
            self.requeue_successors(lease)
            return _LOST
        if result.outcome is not Published.ROUTED:
            return Renewal("failed", error=result.error if isinstance(result.error, TransportError) else None)
        lease.holder.extend(lease, began + entry.fields["VisibilityTimeout"])
        return Renewal("renewed", lease.until)

    def _carry_out(self, changes: dict[SqsLease, int | None]) -> asyncio.Task[dict[SqsLease, Settled]]:
        """In a task of its own, as the holders must learn the results even if the caller is cancelled."""
        return self._server.track(self._change(changes))

    async def _change(self, changes: dict[SqsLease, int | None]) -> dict[SqsLease, Settled]:
        results: dict[SqsLease, Settled] = {}
        # Otherwise each poll of a stopped consumer would take the messages in turn, and SQS would count a delivery.
        least = cache(self._polls.seconds_until_unwanted_end)
        changes |= dict.fromkeys(await self._replace(changes))
        for lease, seconds in changes.items():
            if seconds is not None:
                changes[lease] = max(seconds, least(lease.queue.name))
        for lease, entry in (await self._send(self.settlements, changes)).items():
            if entry.outcome.outcome is Published.ROUTED:
                results[lease] = Settled.DONE
            elif self._is_gone(lease, entry) and not entry.open_tries:
                results[lease] = Settled.STALE
            else:
                results[lease] = Settled.FAILED
                lease.is_released = False  # the caller may try again
            lease.holder.release(lease)
        return results

    async def _replace(self, changes: dict[SqsLease, int | None]) -> list[SqsLease]:
        """Send copies of the requeued messages that have no receive left. Return those that can be deleted now."""
        copies = {
            lease: copy
            for lease, seconds in changes.items()
            if seconds is not None and lease.replacement and (copy := delayed(lease.replacement, lease.queue, seconds))
        }
        if not copies:
            return []
        results = dict(zip(copies, await self._publisher.publish(list(copies.values()), CALL_SECONDS), strict=True))
        for lease, result in results.items():
            if result.error is not None:
                text = "message %r of %r could not be replaced by a copy, so the redrive policy moves it: %s"
                log.error(text, copies[lease].message_id, lease.queue.name, result.error)
        return [lease for lease, result in results.items() if result.outcome is Published.ROUTED]

    async def _send(self, batchers: Batchers, changes: dict[SqsLease, Any]) -> dict[SqsLease, BatchEntry]:
        """`changes`: the seconds for which each message is to stay invisible. `None` deletes it."""
        now = self._now()
        loop_time = self._server.time()
        entries: dict[SqsLease, BatchEntry] = {}
        by_call: dict[tuple[str, str], list[BatchEntry]] = {}
        for lease, seconds in changes.items():
            deadline = loop_time + min(CALL_SECONDS, lease.until - now)
            entries[lease] = entry = BatchEntry({"ReceiptHandle": lease.handle}, deadline)
            if seconds is not None:
                entry.fields["VisibilityTimeout"] = max(min(seconds, lease.longest_visibility(now)), 0)
            operation = "DeleteMessageBatch" if seconds is None else "ChangeMessageVisibilityBatch"
            by_call.setdefault((operation, lease.queue.address), []).append(entry)
        futures = [
            future
            for key, some in by_call.items()
            for future in batchers.submit(BatchCall(*key, max_tries=MAX_TRIES), some, CALL_SECONDS)
        ]
        for future in futures:
            await future
        return entries

    def _is_gone(self, lease: SqsLease, entry: BatchEntry) -> bool:
        """Whether a failed change shows that the message no longer belongs to this receipt handle."""
        error = entry.outcome.error
        is_entry_refused = isinstance(error, CallRefused) and error.code is None
        return is_entry_refused or isinstance(error, QueueMissing) or (error is not None and lease.until <= self._now())


def _live_lease(delivery: Delivery, now: float) -> SqsLease | None:
    lease = delivery.receipt
    return lease if isinstance(lease, SqsLease) and lease.is_live(now) else None


def _can_requeue(item: Settlement) -> bool:
    if item.headers is None and item.delay.total_seconds() <= MAX_VISIBILITY_SECONDS:
        return True
    wanted = "other headers" if item.headers is not None else f"a delay of {item.delay}"
    log.error("SQS cannot requeue message %r of %r with %s", item.delivery.message_id, item.delivery.queue, wanted)
    return False


# Redrive policies


def replacement_of(delivery: Delivery, limit: int | None, clock: Clock) -> Outgoing | None:
    """Return the copy that replaces a requeue. `None`: it has receives left, or its copy would hide its fault."""
    receives = delivery.deliveries or 1
    if limit is None or receives < limit or delivery.fault is not None:
        return None
    copy = equal_copy(delivery, clock)
    earlier = h.count(delivery.headers, h.EARLIER_DELIVERIES) + receives
    # As after a requeue, its deliveries still count towards `max_deliveries`.
    counts = {h.EARLIER_DELIVERIES: h.cap_integer(earlier), h.POSTPONED: h.count(delivery.headers, h.POSTPONED)}
    return replace(copy, headers={**copy.headers, **counts})


def delayed(copy: Outgoing, queue: AwsTarget, seconds: int) -> Outgoing | None:
    """Return the copy for a requeue with this delay. `None`: it would be handled too early."""
    if not seconds:
        return copy
    delay = timedelta(seconds=seconds)
    longest = queue.can.publish_delay
    if longest is None or (delay > longest and h.DUE_AT not in copy.headers):
        return None
    postponed = h.cap_integer(h.count(copy.headers, h.POSTPONED) + 1)
    return replace(copy, delay=min(delay, longest), headers={**copy.headers, h.POSTPONED: postponed})


def warning_for(queue: AwsTarget, limit: int) -> str:
    """Return what a consumer of a queue with a redrive policy must know."""
    order = " A stop can then put messages behind later ones of their group." if queue.is_fifo else ""
    return (
        f"queue {queue.name!r} has a redrive policy with maxReceiveCount={limit}. It does not limit "
        f"the attempts of retry=, which end in {dead_letter_queue_of(queue.name)!r}. After a crash, it can also move "
        f"messages that no handler has seen, so acemq replaces those near the limit by copies.{order} Remove the policy"
    )
