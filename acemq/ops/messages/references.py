"""References to dead-lettered and parked messages, such as `pay-1@5d0c9a7e31b2f648`.

An id does not name one message: its duplicate has it too, and so has the message after a correction. A reference adds
a fingerprint of the body and the failure, which is the same in each process and needs no position in the queue.
"""

import re
from collections import Counter
from collections.abc import Iterable
from hashlib import blake2b

from acemq.core.envelope import message_id_in
from acemq.core.headers import without_broker_headers
from acemq.core.message import Message

_REFERENCE = re.compile(r"(.*)@([0-9a-f]{16})", re.DOTALL)


def fingerprint_of(message: Message[bytes]) -> str:
    """Hash what a look leaves unchanged. Another library may send no id, and a message can fail in several queues."""
    id = message_id_in(message.wire_headers, message.delivery.message_id)
    headers = sorted(without_broker_headers(message.headers).items())
    return blake2b(ascii((id, headers, message.failure)).encode() + message.body, digest_size=8).hexdigest()


def reference_to(message: Message[bytes]) -> str:
    return f"{message.id}@{fingerprint_of(message)}"


def id_in(name: str) -> str:
    """Return the id of a reference. Any other text is an id itself."""
    return found[1] if (found := _REFERENCE.fullmatch(name)) else name


def fingerprint_in(name: str) -> str | None:
    return found[2] if (found := _REFERENCE.fullmatch(name)) else None


class NamedMessages:
    """The filter of one pass through a queue. A reference accepts one message, and an id all that have it."""

    def __init__(self, names: Iterable[str]) -> None:
        counts = Counter(names)
        self._ids = set(counts)
        self._left = Counter(filter(None, map(fingerprint_in, counts.elements())))

    def __call__(self, message: Message[bytes]) -> bool:
        if self._left and self._left[fingerprint := fingerprint_of(message)]:
            self._left[fingerprint] -= 1
            return True
        return message.id in self._ids
