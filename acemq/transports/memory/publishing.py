"""Checks a published message, and decides which queues of the memory broker store it."""

from collections.abc import Sequence
from datetime import datetime, timedelta

from acemq.core.transport import (
    ROUTED,
    MessageTooLarge,
    Nacked,
    Outgoing,
    Published,
    PublishResult,
    QueueFull,
    TransportError,
    Unroutable,
)
from acemq.errors import CapabilityError
from acemq.transports.memory.queues import MemoryQueue, check_headers
lazy from acemq.transports.memory.broker import Broker


def publish_one(broker: Broker, out: Outgoing, now: datetime) -> PublishResult:
    try:
        headers, size, flat = check_headers(out.headers)
        size += len(out.body)
        limit = broker.max_message
        if out.exchange:
            limit = min(limit, broker.profile.of_exchanges.get("max_message", limit))
        if size > limit and not out.is_copy:
            raise MessageTooLarge(f"the message has {size} bytes; at most {limit}", size=size, limit=limit)
        with broker.lock:
            queues = broker.route(out.exchange, out.routing_key)
            if not queues:
                return _unroutable(broker, out)
            if out.delay is not None or out.expires_in is not None or out.priority is not None or out.ordering_key:
                _check_options(broker, out, queues)
            result = ROUTED
            for queue in queues:
                if queue.limit is not None and queue.is_full:
                    result, queues = _without_full(broker, queues)
                    break
            for queue in queues:
                broker.put(queue, out, headers, flat, now)
    except (TransportError, CapabilityError) as error:
        return PublishResult(Published.REFUSED, error)
    return result


def _unroutable(broker: Broker, out: Outgoing) -> PublishResult:
    if not out.mandatory or broker.capabilities.unroutable == "unknown":
        return ROUTED
    where = f"exchange {out.exchange!r} has no queue for key {out.routing_key!r}"
    text = where if out.exchange else broker.missing_text(out.routing_key)
    return PublishResult(Published.UNROUTABLE, Unroutable(f"{text}; nothing is stored", code=312))


def _check_options(broker: Broker, out: Outgoing, queues: Sequence[MemoryQueue]) -> None:
    has = broker.of_exchanges if out.exchange else queues[0].capabilities
    if out.delay is not None and out.delay > (has.publish_delay or timedelta()):
        raise broker.cannot("publish_delay", f"delay={out.delay}")
    if out.expires_in is not None and not has.expiry:
        raise broker.cannot("expiry", f"expires_in={out.expires_in}")
    if out.is_copy:
        return
    if out.ordering_key and broker.profile.has_groups:
        target = broker.exchanges[out.exchange] if out.exchange else queues[0]
        if not target.declaration.ordered:
            raise broker.cannot(f"order in {target.declaration.name!r} without ordered=True", "ordering_key=")
    for queue in queues:
        if out.priority is not None and not 0 <= out.priority < queue.levels:
            raise broker.cannot(
                f"level {out.priority} on queue {queue.name!r} ({queue.levels} levels)", f"priority={out.priority}"
            )


def _without_full(broker: Broker, queues: Sequence[MemoryQueue]) -> tuple[PublishResult, Sequence[MemoryQueue]]:
    """Return the result of a publish that meets a full queue, and the queues that store the message nevertheless."""
    full = ", ".join(repr(queue.name) for queue in queues if queue.is_full)
    if not broker.profile.nacks:
        return PublishResult(Published.REFUSED, QueueFull(f"queue {full} has its max_length; nothing is stored")), ()
    others = [queue for queue in queues if not queue.is_full]
    return PublishResult(Published.FAILED, Nacked(f"queue {full} has its max_length")), others
