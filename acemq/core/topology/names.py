"""Names of queues and exchanges: checks them, and derives those of retry, dead-letter and parking queues."""

import re
from datetime import timedelta

from acemq.core.headers import has_half_surrogate
from acemq.errors import ConfigurationError

MAX_NAME_BYTES = 255
"""Longest name of a queue or exchange, and longest routing key, in bytes of UTF-8."""

DEAD_LETTER_SUFFIXES = (".dlq", ".parked", ".dead")

_MILLISECOND = timedelta(milliseconds=1)
_PARTITION = re.compile(r"(.+)\.\d+")


def dead_letter_queue_of(queue: str) -> str:
    return f"{check_name('queue', queue)}.dlq"


def parked_queue_of(queue: str) -> str:
    return f"{check_name('queue', queue)}.parked"


def may_be_quorum(queue: str) -> bool:
    """Whether acemq would create the queue as a classic one, but also uses a quorum queue of this name."""
    return queue.endswith((".dlq", ".parked"))


def lane_queues_of(queue: str) -> tuple[str, str, str]:
    """Names of the three priority lanes of a queue, by priority: 0 low, 1 normal, 2 high."""
    return f"{queue}.low", queue, f"{queue}.high"


def ordered_queue_of(queue: str) -> str | None:
    """Name of the ordered queue whose partition would have this name (fixtures/wire/CONTRACT.md section 5)."""
    found = _PARTITION.fullmatch(queue)
    return found[1] if found else None


def head_queue_of(partition: str) -> str:
    """Name of the queue for the first messages of a partition, when they come near the broker's delivery limit."""
    return f"{partition}.head"


def retry_queue_of(queue: str, delay: timedelta) -> str:
    """Name of the retry queue in which a copy waits `delay` before it returns to `queue`."""
    classic = classic_retry_queue_of(queue, delay)
    name = f"{classic}.quorum"
    # A source queue may have a name of 245 bytes; then the classic retry queue is the only one that can be named.
    return name if len(name.encode(errors="replace")) <= MAX_NAME_BYTES else classic


def classic_retry_queue_of(queue: str, delay: timedelta) -> str:
    """Name of the classic retry queue, which other libraries and the first versions of this one declare."""
    millis = delay // _MILLISECOND
    for unit, size in (("h", 3_600_000), ("m", 60_000), ("s", 1_000)):
        if millis % size == 0:
            return f"{queue}.retry.{millis // size}{unit}"
    return f"{queue}.retry.{millis}ms"


def check_name(kind: str, name: str) -> str:
    """Refuse a name that some broker cannot store, and names beginning with `amq.`, which RabbitMQ reserves."""
    if not isinstance(name, str) or not name:  # pyright: ignore[reportUnnecessaryIsInstance]
        raise ConfigurationError(f"{kind} {name!r} must be a name of 1 to {MAX_NAME_BYTES} bytes")
    if name.startswith("amq."):
        raise ConfigurationError(f"{kind} {name!r}: names beginning with 'amq.' belong to the broker")
    return check_key(kind, name)


def check_key(kind: str, key: str) -> str:
    if not isinstance(key, str):  # pyright: ignore[reportUnnecessaryIsInstance]
        raise ConfigurationError(f"{kind} {key!r} must be text; str() makes it so")
    is_ascii = key.isascii()
    if is_ascii and len(key) <= MAX_NAME_BYTES and "\0" not in key:
        return key
    size = len(key) if is_ascii else len(key.encode(errors="replace"))
    if size > MAX_NAME_BYTES:
        # The end of the name distinguishes a queue from its dead-letter queue.
        raise ConfigurationError(f"{kind} {f'{key[:30]}…{key[-10:]}'!r} has {size} bytes; {MAX_NAME_BYTES} are allowed")
    if "\0" in key or has_half_surrogate(key):
        raise ConfigurationError(f"{kind} {key!r} holds a NUL or half of a surrogate pair, which no broker can keep")
    return key
