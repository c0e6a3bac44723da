"""Settles deliveries. Most settlements only change their feed, and reach the broker with the next commit."""

import asyncio
from collections.abc import Sequence
from contextlib import suppress

from acemq.core.transport import Settled, Settlement, Verb
from acemq.transports.base.subscription import report_stale

from .admin import CALL_SECONDS
from .clients import log
from .feed import FeedReader, RecordReceipt
from .producer import RecordWriter
from .records import NewRecord

_COMMIT_WAIT_SECONDS = 2.0


async def settle(batch: Sequence[Settlement], writer: RecordWriter) -> list[Settled]:
    results = [Settled.DONE] * len(batch)
    letters: dict[RecordReceipt, int] = {}
    urgent: set[FeedReader] = set()
    for at, item in enumerate(batch):
        receipt = item.delivery.receipt
        if not isinstance(receipt, RecordReceipt) or receipt.is_released or receipt in letters:
            results[at] = report_stale(item, log)
        elif item.verb is Verb.REQUEUE:
            results[at] = _requeue(item, receipt)
        elif receipt.feed.origin.has_letters:
            letters[receipt] = at
        else:
            receipt.feed.finish(receipt)
            if receipt.count > 1:
                urgent.add(receipt.feed.reader)
    if letters:
        for receipt in await _remove_letters(list(letters), writer):
            results[letters[receipt]] = Settled.FAILED
    # A message that has come back may lie before one that kills the process. It must not be counted with that again.
    for reader in urgent:
        with suppress(TimeoutError):
            async with asyncio.timeout(_COMMIT_WAIT_SECONDS):
                await reader.commit()
    return results


def _requeue(item: Settlement, receipt: RecordReceipt) -> Settled:
    if item.delay or item.headers is not None:
        log.warning("Kafka cannot requeue message %r with a delay or other headers", item.delivery.message_id)
        return Settled.FAILED
    receipt.feed.put_back(receipt, is_counted=True)
    return Settled.DONE


async def _remove_letters(letters: list[RecordReceipt], writer: RecordWriter) -> list[RecordReceipt]:
    """Write a tombstone for each dead letter. Return those that may still be there, which are delivered again."""
    tombstones = [NewRecord(*each.feed.partition, each.message.key(), None) for each in letters]
    are_removed = [False] * len(letters)
    try:
        results = await writer.write(tombstones, CALL_SECONDS)
        are_removed = [result.error is None for result in results]
    finally:
        for receipt, is_removed in zip(letters, are_removed, strict=True):
            if receipt.is_released:
                continue
            if is_removed:
                receipt.feed.finish(receipt)
            else:
                receipt.feed.put_back(receipt, is_counted=True)
    return [each for each, is_removed in zip(letters, are_removed, strict=True) if not is_removed]
