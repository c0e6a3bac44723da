"""The MessageDeduplicationId for a FIFO queue or topic.

For five minutes, AWS confirms a message with a known id and drops it, even if the first one is deleted by then
(SendMessageBatch in botocore's model). So two messages share an id only if one is a repetition of the other.
"""

from collections.abc import Container
from hashlib import sha256
from uuid import uuid4

from acemq.core import headers as h
from acemq.core.transport import Outgoing

_OF_THE_CALL = frozenset({h.FIRST_SEEN, h.ORIGIN, h.EXPIRES_AT, "traceparent", "tracestate"})
"""Headers that differ when a program sends a message again."""


def deduplication_id(out: Outgoing, unsettled: Container[str | None]) -> str:
    """`unsettled`: ids of received messages. If one is sent back and then acknowledged, no other message remains."""
    if out.is_copy or not out.is_first or out.message_id in unsettled:
        return uuid4().hex
    headers = h.to_text({name: out.headers[name] for name in sorted(out.headers.keys() - _OF_THE_CALL)})
    digest = sha256(
        h.as_json((out.message_id, out.exchange, out.routing_key, out.ordering_key, out.content_type, headers))
    )
    digest.update(out.body)
    return digest.hexdigest()
