"""Recognises a send with which a handler returns its own message to its queue."""

from collections.abc import Iterable, Mapping
from typing import Any

from acemq.core.envelope import Envelope
from acemq.core.message import Message
from acemq.core.routes import readable_slip
from acemq.core.topology.names import ordered_queue_of


def sent_again_among(handled: Iterable[Message[Any]], queue: str, options: Mapping[str, Any]) -> Message[Any] | None:
    """Return the message whose default key this send would have. A slip can give each visit a key of its own."""
    envelope = options.get("envelope")
    if isinstance(envelope, Envelope):
        id = envelope.id if readable_slip(envelope.to_headers()) is None else None
    else:
        id = options.get("message_id")
    if id is None:
        return None
    same = (each for each in handled if each.id == id and _is_queue_of(each, queue))
    return next((each for each in same if readable_slip(each.wire_headers) is None), None)


def _is_queue_of(message: Message[Any], queue: str) -> bool:
    """A plain queue can have a name like that of a partition, so only the message shows that its queue has any."""
    declared = message.declared_queue
    return queue == declared or ordered_queue_of(queue) == ordered_queue_of(message.queue) == declared
