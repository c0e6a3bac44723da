"""Settles deliveries and renews their leases. Both can be repeated, so they are tried again after a lost reply.

A caller waits for `CALL_SECONDS`. Its settlement is tried for as long as its lease lasts.
"""

import asyncio
import logging
from collections.abc import Iterable, Sequence
from datetime import timedelta
from functools import partial
from itertools import batched
from typing import cast

from acemq._drivers.redis import Argument, ReplyLost
from acemq.core.headers import to_text
from acemq.core.transport import Blocked, Delivery, NotConnected, Renewal, Settled, Settlement, TransportError, Verb
from acemq.errors import ClosedError, ConfigurationError
from acemq.transports.base.subscription import renew_held, report_stale

from . import scripts
from .batches import MAX_ITEMS_PER_SCRIPT, QueueBatches
from .entries import EntryLease, milliseconds
from .keys import RedisQueue
from .options import make_client
from .reconnector import CALL_SECONDS, RETRY_SECONDS, RedisReconnector

log = logging.getLogger("acemq.redis")

# Actions of `settle.lua`.
REMOVE = ""
REQUEUE = "requeue 0 "
UNDO_FETCH = "undo 0 "

type Change = tuple[EntryLease, str]


class RedisSettler:
    def __init__(self, server: RedisReconnector) -> None:
        self._server = server
        self.batches = QueueBatches(
            self._write_settlements, unsent=Settled.FAILED, unanswered=Settled.FAILED, sends_late=True
        )
        # A late renewal would keep a message from other consumers after this one has given it up.
        self.renewals = QueueBatches(self._write, unsent=Settled.FAILED, unanswered=Settled.FAILED)

    async def settle(self, batch: Sequence[Settlement]) -> list[Settled]:
        prepared = [_prepare(item) for item in batch]
        changes = [each for each in prepared if isinstance(each, tuple)]
        answers: dict[EntryLease, Settled] = {}
        try:
            answers = await _submit(self.batches, changes)
        finally:
            for lease, _ in changes:
                if has_failed := answers.get(lease) is Settled.FAILED:
                    lease.is_released = False
                    lease.is_unanswered = True
                lease.holder.release(lease, has_failed=has_failed)
        results = [answers[each[0]] if isinstance(each, tuple) else each for each in prepared]
        if Settled.STALE in results:
            for item, result in zip(batch, results, strict=True):
                if result is Settled.STALE:
                    report_stale(item, log)
        return results

    async def renew(self, batch: Sequence[Delivery], length: timedelta) -> list[Renewal]:
        until = self._server.options.clock.monotonic() + length.total_seconds()
        leases = [_open_lease(delivery) for delivery in batch]
        action = f"renew {milliseconds(length)} "
        answers = await _submit(self.renewals, [(lease, action) for lease in leases if lease is not None])
        renewals: dict[EntryLease | None, Renewal] = {None: Renewal("lost")}
        for lease, answer in answers.items():
            if answer is Settled.DONE:
                lease.holder.extend(lease, until)
                renewals[lease] = Renewal("renewed", until)
            elif answer is Settled.STALE:
                lease.is_released = True
                lease.holder.release(lease)
                renewals[lease] = Renewal("lost")
            else:
                renewals[lease] = Renewal("failed", error=NotConnected(f"no answer from {self._server.name}"))
        return [renewals[lease] for lease in leases]

    async def renew_apart(self, batch: Sequence[Delivery], until: float) -> list[Delivery]:
        options = self._server.options

        async def write(leases: list[EntryLease]) -> list[EntryLease]:
            action = f"renew {milliseconds(timedelta(seconds=until - options.clock.monotonic()))} "
            client = make_client(self._server.client.address, options)
            renewed = list[EntryLease]()
            try:
                for queue, changes in _by_queue([(lease, action) for lease in leases]).items():
                    for part in batched(changes, MAX_ITEMS_PER_SCRIPT, strict=False):
                        stale, _ = await client.run(scripts.SETTLE, queue.keys, _arguments(queue, part))
                        lost = {index for index, _ in stale}
                        renewed += [lease for index, (lease, _) in enumerate(part) if index not in lost]
            finally:
                await client.close(for_good=True)
            return renewed

        return await renew_held(batch, EntryLease, until, write)

    async def release(self, leases: Iterable[EntryLease], action: str) -> bool:
        """Settle for the transport itself. Returns False if the server was not reached; the leases then run out."""
        changes = [(lease, action) for lease in leases]
        for lease, _ in changes:
            lease.is_released = True
            lease.holder.release(lease)
        return self._server.is_connected and Settled.FAILED not in (await _submit(self.batches, changes)).values()

    async def _write_settlements(self, queue: RedisQueue, changes: list[Change]) -> list[Settled]:
        lease_left = max([lease.until for lease, _ in changes]) - self._server.options.clock.monotonic()
        results = await self._write(queue, changes, lease_left)
        for (lease, _), result in zip(changes, results, strict=True):
            if not lease.is_released and result is Settled.DONE:
                lease.holder.release(lease)  # its caller has stopped waiting, and its room was kept
        return results

    async def _write(self, queue: RedisQueue, changes: list[Change], lease_left: float = 0.0) -> list[Settled]:
        server = self._server
        began = server.time()
        until = began + max(CALL_SECONDS, lease_left)
        results: list[Settled] = []
        try:
            while part := changes[len(results) : len(results) + MAX_ITEMS_PER_SCRIPT]:
                try:
                    results += await server.retry(partial(self._write_part, queue, part), until)
                except Blocked:
                    # A promoted primary is blocked until it has a replica.
                    if server.time() + RETRY_SECONDS >= began + lease_left:
                        raise
                    await asyncio.sleep(RETRY_SECONDS)
        except (TransportError, ClosedError) as error:
            count = len(changes) - len(results)
            if isinstance(error, NotConnected | ClosedError):
                log.warning("%d settlements had no answer (%s); these messages may come again", count, error)
            else:
                log.warning("%d settlements were refused (%s); these messages may come again", count, error)
            results += [Settled.FAILED] * count
        return results

    async def _write_part(self, queue: RedisQueue, changes: list[Change]) -> list[Settled]:
        try:
            stale, missing = await self._server.run(scripts.SETTLE, queue.keys, _arguments(queue, changes))
        except ReplyLost:
            for lease, _ in changes:
                if lease.is_released:  # it is a settlement, not a renewal
                    lease.is_unanswered = True
            raise
        self._server.report_deleted(queue.name, missing)
        results = [Settled.DONE] * len(changes)
        for index, looks_done in cast("list[tuple[int, int]]", stale):
            if not (looks_done and changes[index][0].is_unanswered):
                results[index] = Settled.STALE
        return results


def _arguments(queue: RedisQueue, changes: Sequence[Change]) -> list[Argument]:
    arguments: list[Argument] = [*queue.arguments]
    for lease, action in changes:
        arguments += (lease.member, lease.fetch_id, action)
    return arguments


def _by_queue(changes: list[Change]) -> dict[RedisQueue, list[Change]]:
    groups: dict[RedisQueue, list[Change]] = {}
    for change in changes:
        groups.setdefault(change[0].queue, []).append(change)
    return groups


async def _submit(batches: QueueBatches[Change, Settled], changes: list[Change]) -> dict[EntryLease, Settled]:
    groups = _by_queue(changes)
    answers = await batches.submit_all(groups, CALL_SECONDS)
    return {
        lease: result
        for group, results in zip(groups.values(), answers, strict=True)
        for (lease, _), result in zip(group, results, strict=True)
    }


def _open_lease(delivery: Delivery) -> EntryLease | None:
    lease = delivery.receipt
    if isinstance(lease, EntryLease) and not lease.is_released:
        return lease
    return None


def _prepare(item: Settlement) -> Change | Settled:
    """Return the change for the server, or the result if none is needed."""
    lease = _open_lease(item.delivery)
    action = REMOVE
    if lease is None:
        return Settled.STALE
    if item.verb is Verb.REQUEUE:
        try:
            headers = "" if item.headers is None else to_text(item.headers, arrived=True)
        except ConfigurationError as error:
            log.warning("settling %r of %r: %s", item.delivery.message_id, item.delivery.queue, error)
            return Settled.FAILED
        action = f"requeue {milliseconds(item.delay)} {headers}"
    lease.is_released = True
    return lease, action
