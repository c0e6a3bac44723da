"""Publishes messages to queues or topics."""

from collections import deque
from collections.abc import Callable, Container, Hashable, Sequence
from contextlib import suppress
from datetime import timedelta
from hashlib import sha256
from math import ceil, inf
from typing import Any
from uuid import uuid4

from acemq.core import headers as h
from acemq.core.transport import (
    ROUTED,
    ExchangeMissing,
    Kind,
    MessageTooLarge,
    NotConnected,
    Outgoing,
    Published,
    PublishResult,
    QueueMissing,
    Unroutable,
)
from acemq.errors import AcemqError, CapabilityError, ClosedError

from .batching import BatchCall, BatchEntry, Batchers
from .capabilities import MAX_ATTRIBUTES
from .directory import AwsDirectory, AwsTarget, all_of, group_id
from .envelope import Attributes, write_message
from .errors import CallRefused
from .reconnector import AwsReconnector
from .routes import TopicListing, TopicRoutes

DEFAULT_GROUP = "acemq"
"""Group of the messages without an ordering key in a FIFO queue or topic."""

_OF_THE_CALL = frozenset({h.FIRST_SEEN, h.ORIGIN, h.EXPIRES_AT, "traceparent", "tracestate"})
"""Headers that differ when a program sends a message again."""


def refused(error: AcemqError) -> PublishResult:
    return PublishResult(Published.REFUSED, error)


class AwsPublisher:
    def __init__(
        self,
        server: AwsReconnector,
        directory: AwsDirectory,
        routes: TopicRoutes,
        unsettled_ids: Callable[[], Container[str | None]],
    ) -> None:
        self._server = server
        self._directory = directory
        self._routes = routes
        self._unsettled_ids = unsettled_ids
        self.batchers = Batchers(server)

    async def publish(self, batch: Sequence[Outgoing], within: float) -> Sequence[PublishResult]:
        by_target: dict[tuple[Kind, str], list[Outgoing]] = {}
        for message in batch:
            by_target.setdefault(_target_of(message), []).append(message)
        work = [self._publish_to(*target, messages, within) for target, messages in by_target.items()]
        if len(work) == 1:
            return await work[0]
        results = dict(zip(by_target, map(iter, await all_of(work)), strict=True))
        return [next(results[_target_of(message)]) for message in batch]

    async def _publish_to(self, kind: Kind, name: str, messages: list[Outgoing], within: float) -> list[PublishResult]:
        until = self._server.time() + within
        try:
            target = await self._directory.find(kind, name, until)
            entries = await self._to_entries(messages, target, until)
        except AcemqError as error:
            return [self._explain(message, refused(error)) for message in messages]
        call = BatchCall(
            "SendMessageBatch" if kind == "queue" else "PublishBatch",
            target.address,
            max_concurrent=1 if target.is_fifo else 4,
            max_bytes=target.can.max_batch_bytes or 0,
        )
        if target.is_fifo:
            await self._send_in_order(call, _sequences(messages, entries), until, within)
        else:
            await self._send(call, [entry for entry in entries if entry.result is None], until)
        if any(isinstance(entry.outcome.error, CallRefused | MessageTooLarge) for entry in entries):
            with suppress(AcemqError):
                await self._directory.refresh(kind, name, until)  # its limit may have changed
        return [self._explain(message, entry.outcome) for message, entry in zip(messages, entries, strict=True)]

    async def _send(self, call: BatchCall, entries: list[BatchEntry], until: float) -> None:
        for future in self.batchers.submit(call, entries, until - self._server.time()):
            await future

    async def _send_in_order(
        self, call: BatchCall, sequences: list[deque[BatchEntry]], until: float, within: float
    ) -> None:
        """Send the next entry of each sequence, round by round. A sequence ends at a doubt or an outage.

        AWS can fail one entry of a call and store the next (SendMessageBatch and PublishBatch in botocore's models).
        Each further round has `within` seconds, because a long sequence would outlast any limit on a healthy queue.
        """
        while sequences := [each for each in sequences if each]:
            heads = [each.popleft() for each in sequences]
            for head in heads:
                head.deadline = until
            try:
                await self._send(call, heads, until)
            finally:
                # After a cancellation, another try could be stored behind the caller's next message.
                for head in heads:
                    head.deadline = -inf
            for head, behind in zip(heads, sequences, strict=True):
                error = head.outcome.error
                fails_alone = isinstance(error, CallRefused) and head.outcome.outcome is Published.REFUSED
                if error is not None and not fails_alone:
                    while behind:
                        behind.pop().give_up(error)
            until = self._server.time() + within

    async def _to_entries(self, messages: list[Outgoing], target: AwsTarget, until: float) -> list[BatchEntry]:
        """An entry that must not be sent has its result."""
        is_checked = target.kind == "exchange" and any(each.mandatory for each in messages)
        listing = await self._routes.listing_of(target, until) if is_checked else None
        entries = [self._to_entry(each, target, until, listing) for each in messages]
        if is_checked:
            refuses = any(entry.result for entry in entries)
            is_full = not refuses and any(len(each.fields["MessageAttributes"]) >= MAX_ATTRIBUTES for each in entries)
            recent = await self._routes.listing_of(target, until, to_refuse=refuses, to_choose=is_full)
            if recent is not listing:
                entries = [self._to_entry(each, target, until, recent) for each in messages]
        if target.is_fifo:
            unsettled = self._unsettled_ids() if any(each.is_first for each in messages) else ()
            for message, entry in zip(messages, entries, strict=True):
                if entry.result is None:
                    entry.fields["MessageDeduplicationId"] = deduplication_id(message, unsettled)
        return entries

    def _explain(self, message: Outgoing, result: PublishResult) -> PublishResult:
        """Translate an error of the lookup or of the call into the result of a publish."""
        if result.outcome is not Published.REFUSED:
            return result
        if isinstance(result.error, ClosedError):
            return refused(NotConnected(str(result.error)))
        if not isinstance(result.error, QueueMissing | ExchangeMissing):
            return result
        self._directory.known.pop(_target_of(message), None)
        error = self._directory.missing(*_target_of(message))
        if message.exchange:
            return refused(error)
        return PublishResult(Published.UNROUTABLE, Unroutable(str(error))) if message.mandatory else ROUTED

    def _to_entry(self, out: Outgoing, target: AwsTarget, until: float, listing: TopicListing | None) -> BatchEntry:
        try:
            self._check_options(out, target)
            body, attributes, size = _write_for(target, out, () if listing is None else listing.filtered)
            if listing is not None and out.mandatory and not listing.reaches_subscriber(attributes):
                return BatchEntry({}, until, result=_unroutable(out, target, listing))
        except AcemqError as error:
            return BatchEntry({}, until, result=refused(error))
        fields: dict[str, Any] = {"Message" if out.exchange else "MessageBody": body, "MessageAttributes": attributes}
        if out.delay:
            fields["DelaySeconds"] = ceil(out.delay.total_seconds())
        if target.is_fifo:
            fields["MessageGroupId"] = DEFAULT_GROUP if out.ordering_key is None else group_id(out.ordering_key)
        elif (header := self._server.options.fair_header) and (tenant := h.identity(out.headers.get(header))):
            fields["MessageGroupId"] = group_id(tenant)
        return BatchEntry(fields, until, size)

    def _check_options(self, out: Outgoing, target: AwsTarget) -> None:
        if out.expires_in is not None:
            raise CapabilityError("aws", "expiry", f"expires_in={out.expires_in}")
        if out.priority and not out.is_copy:
            advice = "Declare the queue with priorities='lanes'"
            raise CapabilityError("aws", "priority levels", f"priority={out.priority}", advice)
        if out.ordering_key is not None and not target.is_fifo and not out.is_copy:
            option = f"ordering_key={out.ordering_key!r}"
            raise CapabilityError(_title(target), "order", option, "Declare one with ordered=True")
        if out.delay:
            self._check_delay(out, out.delay, target)

    def _check_delay(self, out: Outgoing, delay: timedelta, target: AwsTarget) -> None:
        if delay > (target.can.publish_delay or timedelta()):
            raise CapabilityError(_title(target), "delayed publishes of this length", f"delay={delay}")
        # The engine checks this too, but before the first publish it does not know the queue's retention.
        due_at = h.integer(out.headers.get(h.DUE_AT))
        if due_at:
            seconds = due_at / 1000 - self._server.options.clock.now().timestamp()
        else:
            seconds = delay.total_seconds()
        if target.can.retention and 2 * seconds > target.can.retention.total_seconds() and not out.is_copy:
            advice = f"SQS deletes its messages after {target.can.retention}. Use a job for such a wait"
            raise CapabilityError(_title(target), "twice that retention", f"a delay of {seconds:,.0f} s", advice)


def _target_of(message: Outgoing) -> tuple[Kind, str]:
    return ("exchange", message.exchange) if message.exchange else ("queue", message.routing_key)


def _sequences(messages: list[Outgoing], entries: list[BatchEntry]) -> list[deque[BatchEntry]]:
    """Split the entries that are to be sent into the sequences whose order must be kept."""
    by_key: dict[Hashable, deque[BatchEntry]] = {}
    for message, entry in zip(messages, entries, strict=True):
        if entry.result is None:
            # An ordered queue writes one message of a key at a time, and the keys of a partition have no common order.
            is_independent = message.is_independent or (h.KEY_IS_OWN in message.headers and not message.is_copy)
            key = entry if is_independent else entry.fields["MessageGroupId"]
            by_key.setdefault(key, deque()).append(entry)
    return list(by_key.values())


def _title(target: AwsTarget) -> str:
    return f"{target.kind} {target.name!r} on aws"


def _unroutable(out: Outgoing, topic: AwsTarget, listing: TopicListing) -> PublishResult:
    text = f"no subscription of {topic.arn} matches {out.routing_key!r}"
    if headers := sorted(name for name in listing.filtered if not name.startswith("acemq.")):
        text += f" with these headers; their filters look at {', '.join(map(repr, headers))}"
    return PublishResult(Published.UNROUTABLE, Unroutable(text))


def _write_for(target: AwsTarget, out: Outgoing, filtered: Container[str]) -> tuple[str, Attributes, int]:
    """Return body, attributes and size. Raises `MessageRefused` for a message that the target does not take."""
    limit = (target.can.max_batch_bytes if out.is_copy else target.can.max_message) or 0
    body, attributes, size = write_message(out, limit, filtered)
    if size > limit:
        raise MessageTooLarge(
            f"message {out.message_id} has {size:,} bytes with its headers, as AWS counts; {limit:,} are allowed. "
            "Send a larger payload with a claim check",
            size=size,
            limit=limit,
        )
    return body, attributes, size


def deduplication_id(out: Outgoing, unsettled: Container[str | None]) -> str:
    """Return the MessageDeduplicationId for a FIFO queue or topic.

    For five minutes, AWS confirms a message with a known id and drops it, even if the first one is deleted by then
    (SendMessageBatch in botocore's model). So two messages share an id only if one is a repetition of the other.

    `unsettled`: ids of received messages. If one is sent back and then acknowledged, no other message remains.
    """
    if out.is_copy or not out.is_first or out.message_id in unsettled:
        return uuid4().hex
    headers = h.to_text({name: out.headers[name] for name in sorted(out.headers.keys() - _OF_THE_CALL)})
    digest = sha256(
        h.as_json((out.message_id, out.exchange, out.routing_key, out.ordering_key, out.content_type, headers))
    )
    digest.update(out.body)
    return digest.hexdigest()
