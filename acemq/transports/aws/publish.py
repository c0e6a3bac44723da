"""Sends messages to queues, and publishes them to topics."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from datetime import timedelta
from math import ceil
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
from .directory import AwsDirectory, AwsTarget, all_of
from .envelope import write_message
from .names import group_id
from .reconnector import AwsReconnector
from .routes import TopicRoutes

DEFAULT_GROUP = "acemq"
"""Group of the messages without an ordering key in a FIFO queue or topic."""


def refused(error: AcemqError) -> PublishResult:
    return PublishResult(Published.REFUSED, error)


class AwsPublisher:
    def __init__(self, server: AwsReconnector, directory: AwsDirectory, routes: TopicRoutes) -> None:
        self._server, self._directory, self._routes = server, directory, routes
        self.batchers = Batchers(server)

    async def publish(self, batch: Sequence[Outgoing], within: float) -> Sequence[PublishResult]:
        until = self._server.time() + within
        by_target: dict[tuple[Kind, str], list[Outgoing]] = {}
        for message in batch:
            by_target.setdefault(_target_of(message), []).append(message)
        work = [self._publish_to(*target, messages, until) for target, messages in by_target.items()]
        if len(work) == 1:
            return await work[0]
        results = dict(zip(by_target, map(iter, await all_of(work)), strict=True))
        return [next(results[_target_of(message)]) for message in batch]

    async def _publish_to(self, kind: Kind, name: str, messages: list[Outgoing], until: float) -> list[PublishResult]:
        try:
            target = await self._directory.find(kind, name, until)
            keys = {each.routing_key for each in messages if each.mandatory} if kind == "exchange" else ()
            refusals = {key: await self._check_route(target, key, until) for key in keys}
        except AcemqError as error:
            return [self._explain(message, refused(error)) for message in messages]
        entries = [
            self._to_entry(message, target, until, refusals.get(message.routing_key) if message.mandatory else None)
            for message in messages
        ]
        call = BatchCall(
            "SendMessageBatch" if kind == "queue" else "PublishBatch",
            target.address,
            is_idempotent=target.is_fifo,
            max_concurrent=1 if target.is_fifo else 4,
            max_bytes=target.can.max_batch_bytes or 0,
        )
        sent = [entry for entry in entries if entry.result is None]
        futures: list[asyncio.Future[Any]] = self.batchers.submit(call, sent, until - self._server.time())
        for future in futures:
            await future
        return [self._explain(message, entry.outcome) for message, entry in zip(messages, entries, strict=True)]

    async def _check_route(self, topic: AwsTarget, key: str, until: float) -> PublishResult | None:
        """Return the result of a mandatory message with this key, unless it is to be published."""
        try:
            if await self._routes.reaches_queue(topic, key, until):
                return None
        except CapabilityError as error:
            return refused(error)
        return PublishResult(Published.UNROUTABLE, Unroutable(f"no subscription of {topic.arn} matches {key!r}"))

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

    def _to_entry(self, out: Outgoing, target: AwsTarget, until: float, refusal: PublishResult | None) -> BatchEntry:
        try:
            self._check_options(out, target)
            body, attributes, size = write_message(out)
            _check_size(out, target, size)
        except AcemqError as error:
            return BatchEntry({}, until, result=refused(error))
        fields: dict[str, Any] = {"Message" if out.exchange else "MessageBody": body, "MessageAttributes": attributes}
        if out.delay:
            fields["DelaySeconds"] = ceil(out.delay.total_seconds())
        if target.is_fifo:
            fields["MessageGroupId"] = DEFAULT_GROUP if out.ordering_key is None else group_id(out.ordering_key)
            # With the message id, AWS would drop a retry or a replay as a duplicate.
            fields["MessageDeduplicationId"] = uuid4().hex
        elif (header := self._server.options.fair_header) and (tenant := h.identity(out.headers.get(header))):
            fields["MessageGroupId"] = group_id(tenant)
        return BatchEntry(fields, until, size, refusal)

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
        seconds = due_at / 1000 - self._server.options.clock.now().timestamp() if due_at else delay.total_seconds()
        if target.can.retention and 2 * seconds > target.can.retention.total_seconds() and not out.is_copy:
            advice = f"SQS deletes its messages after {target.can.retention}. Use a job for such a wait"
            raise CapabilityError(_title(target), "twice that retention", f"a delay of {seconds:,.0f} s", advice)


def _target_of(message: Outgoing) -> tuple[Kind, str]:
    return ("exchange", message.exchange) if message.exchange else ("queue", message.routing_key)


def _title(target: AwsTarget) -> str:
    return f"{target.kind} {target.name!r} on aws"


def _check_size(out: Outgoing, target: AwsTarget, size: int) -> None:
    limit = (target.can.max_batch_bytes if out.is_copy else target.can.max_message) or 0
    if size > limit:
        raise MessageTooLarge(
            f"message {out.message_id} has {size:,} bytes with its headers, as AWS counts; {limit:,} are allowed. "
            "Send a larger payload with a claim check",
            size=size,
            limit=limit,
        )
