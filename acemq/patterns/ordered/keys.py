"""Assigns keys to partitions, equally in every language that shares the queues.

See fixtures/wire/CONTRACT.md section 5.
"""

from __future__ import annotations

from acemq.core import headers as h
from acemq.errors import ConfigurationError

_MAX_KEY_CHARACTERS = 200
_OFFSET = 2166136261
_PRIME = 16777619
_MASK = 0xFFFFFFFF


def fnv1a(key: str) -> int:
    """Return the 32-bit FNV-1a hash of the UTF-8 bytes. Python's own `hash()` differs in every process."""
    value = _OFFSET
    for byte in key.encode():
        value = (value ^ byte) * _PRIME & _MASK
    return value


def partition_of(key: str, count: int) -> int:
    """Return a number from 0 to `count` - 1. Libraries of all languages agree only if `count` is a power of two."""
    return hash_of(key) % check_count(count)


def hash_of(key: str) -> int:
    """Return the hash of a key. Raises `ConfigurationError` for a value that cannot be a key."""
    if not isinstance(key, str):  # pyright: ignore[reportUnnecessaryIsInstance]
        raise ConfigurationError(f"key {key!r} must be text, as it chooses the partition; str() makes it so")
    try:
        return fnv1a(key)
    except UnicodeEncodeError:
        raise ConfigurationError(f"key {key!r} contains a lone surrogate, which UTF-8 cannot encode") from None


def key_headers(name: str, key_hash: int, given_key: str | None) -> h.Headers:
    """Return the headers by which a consumer tells keys apart before it decodes a message.

    The hash stands beside the name of the ordered queue, because other libraries pass the header on to other queues.
    The key itself is only for operators. One from the payload stays there, as headers are never encrypted.
    """
    headers: dict[str, h.HeaderValue] = {h.KEY_HASH: f"{name}:{key_hash}", h.KEY_IS_OWN: True}
    if given_key is not None:
        headers[h.KEY] = given_key[:_MAX_KEY_CHARACTERS]
    return headers


def key_hash_in(headers: h.Headers, name: str) -> str | None:
    """Return a text that all messages of one key share. `None`: the sender has written none for this ordered queue."""
    value = headers.get(h.KEY_HASH) if h.KEY_IS_OWN in headers else None
    return value if isinstance(value, str) and value.rpartition(":")[0] == name else None


def given_key_in(headers: h.Headers, name: str) -> str | None:
    """Return the key that the sender has passed as `key=`. A long one is shortened."""
    return h.text(headers[h.KEY]) if h.KEY in headers and key_hash_in(headers, name) else None


def check_count(count: int) -> int:
    if count < 1:
        raise ConfigurationError(f"partitions={count} must be 1 or more")
    return count


def queue_of(name: str, partition: int) -> str:
    return f"{name}.{partition}"


def queues_of(name: str, count: int) -> tuple[str, ...]:
    return tuple(queue_of(name, partition) for partition in range(check_count(count)))
