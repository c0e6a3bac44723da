"""Assigns keys to partitions, equally in every language that shares the queues.

See fixtures/wire/CONTRACT.md section 5.
"""

from __future__ import annotations

from acemq.errors import ConfigurationError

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
    if not isinstance(key, str):  # pyright: ignore[reportUnnecessaryIsInstance]
        raise ConfigurationError(f"key {key!r} must be text, as it chooses the partition; str() makes it so")
    try:
        return fnv1a(key) % check_count(count)
    except UnicodeEncodeError:
        raise ConfigurationError(f"key {key!r} contains a lone surrogate, which UTF-8 cannot encode") from None


def check_count(count: int) -> int:
    if count < 1:
        raise ConfigurationError(f"partitions={count} must be 1 or more")
    return count


def queue_of(name: str, partition: int) -> str:
    return f"{name}.{partition}"


def queues_of(name: str, count: int) -> tuple[str, ...]:
    return tuple(queue_of(name, partition) for partition in range(check_count(count)))
