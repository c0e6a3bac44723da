"""Publishes the copy of a delivery whose headers are too large."""

from msgspec.structs import replace

from acemq.core import headers as h
from acemq.core.headers import Headers
from acemq.core.transport import BadHeader, Delivery, MessageTooLarge, Outgoing, PublishResult
from acemq.engine.publishing.producer import Producer


def is_too_large(result: PublishResult) -> bool:
    """Whether the message was refused, before it was written, for a size that fewer headers may reduce."""
    return isinstance(result.error, MessageTooLarge | BadHeader)


async def publish_smaller_copy(
    producer: Producer, copy: Outgoing, delivery: Delivery, *, keep_all: bool = False
) -> PublishResult:
    """Publish a copy whose headers were too large again, with as many headers as fit.

    It leaves out the traceback, then all headers that were added to the received ones, then the largest. `keep_all`:
    keep all received headers, attempt and expiry, as the message will be handled again. The result may then still be
    `is_too_large`.
    """
    if h.FAILED_TRACE in copy.headers:
        without_trace = {name: value for name, value in copy.headers.items() if name != h.FAILED_TRACE}
        result = await producer.publish_copy(replace(copy, headers=without_trace))
        if not is_too_large(result):
            return result
    needed = _RETRY_HEADERS if keep_all else _ROUTE_HEADERS
    if h.FAILED_DOUBT in copy.headers:
        needed |= {h.FAILED_AT, h.FAILED_DOUBT}  # Without its mark, a plain replay would run it.
    headers = {
        name: value
        for name, value in copy.headers.items()
        if name in needed or (name in delivery.headers and name not in _FAILURE_HEADERS)
    }
    copy = replace(copy, headers=headers, message_id=delivery.message_id or "")
    result = await producer.publish_copy(copy)
    while is_too_large(result) and copy.headers and not keep_all:
        copy = replace(copy, headers=_without_largest_headers(copy.headers))
        result = await producer.publish_copy(copy)
    return result


_RETRY_HEADERS = frozenset({h.ATTEMPT, h.EXPIRES_AT})
_ROUTE_HEADERS = frozenset({h.EARLIER_EXCHANGE, h.EARLIER_ROUTING_KEY})
"""Without them, a replay would give a subscription an event that it does not want."""
_FAILURE_HEADERS = frozenset({h.ERROR, *h.FORENSICS})


def _without_largest_headers(headers: Headers) -> Headers:
    """Leave out the largest header, and all of at least half its size: a few steps are enough for thousands."""
    sizes = {name: len(str(value)) for name, value in headers.items()}
    half = max(sizes.values()) / 2
    return {name: headers[name] for name, size in sizes.items() if size < half}
