"""Assigns keys to partitions, equally in every language that shares the queues.

See fixtures/wire/CONTRACT.md section 5.
"""

from base64 import b64decode, b64encode
from collections.abc import Callable
from contextlib import suppress
from weakref import WeakKeyDictionary

from acemq.codec import Codecs
from acemq.core import headers as h
from acemq.core.transport import Delivery
from acemq.errors import ConfigurationError, DecryptError

_MAX_KEY_CHARACTERS = 200
_OFFSET = 2166136261
_PRIME = 16777619
_MASK = 0xFFFFFFFF


def fnv1a(key: str | bytes) -> int:
    """Return the 32-bit FNV-1a hash. Text counts as UTF-8. Python's own `hash()` differs in every process."""
    value = _OFFSET
    for byte in key.encode() if isinstance(key, str) else key:
        value = (value ^ byte) * _PRIME & _MASK
    return value


def partition_of(key: str | bytes, count: int) -> int:
    """Return a number from 0 to `count` - 1. Libraries of all languages agree only if `count` is a power of two."""
    return hash_of(key) % check_count(count)


def hash_of(key: str | bytes, brokers_hash: Callable[[bytes], int] | None = None) -> int:
    """Return the hash of a key. Raises `ConfigurationError` for a value that cannot be a key."""
    if not isinstance(key, str | bytes):  # pyright: ignore[reportUnnecessaryIsInstance]
        raise ConfigurationError(f"key {key!r} must be text or bytes, as it chooses the partition; str() makes it so")
    try:
        return (brokers_hash or fnv1a)(key.encode() if isinstance(key, str) else key)
    except UnicodeEncodeError:
        raise ConfigurationError(f"key {key!r} contains a lone surrogate, which UTF-8 cannot encode") from None


def shown_key(key: str | bytes) -> str:
    """Return a key as an operator sees it. Bytes that are not UTF-8 are escaped."""
    return key.decode(errors="backslashreplace") if isinstance(key, bytes) else str(key)


def key_headers(name: str, key_hash: int, given_key: str | bytes | None, codecs: Codecs) -> h.Headers:
    """Return the headers by which a consumer tells keys apart before it decodes a message.

    The hash stands beside the name of the ordered queue, because other libraries pass the header on to other queues.
    The key itself is only for operators, and one from the payload stays there.

    Beside an encrypted body there is no key, and its hash is encrypted, because a guess could be checked against it.
    A consumer that cannot read the hash runs the message alone, so the order holds.
    """
    if not codecs.encrypts:
        shown = {} if given_key is None else {h.KEY: shown_key(given_key)[:_MAX_KEY_CHARACTERS]}
        return {h.KEY_HASH: f"{name}:{key_hash}", h.KEY_IS_OWN: True, **shown}
    if not codecs.acemq_ciphers:
        return {}
    # The padding gives all hashes the same length.
    sealed = codecs.acemq_ciphers[0].seal(f"{name}:{key_hash:<10}".encode())
    return {h.KEY_HASH: b64encode(sealed).decode(), h.KEY_IS_OWN: True}


class KeyHashes:
    """Reads the hashes of the keys of one ordered queue, whether they are plain or encrypted."""

    def __init__(self, name: str, codecs: Codecs) -> None:
        self._name = name
        self._ciphers = codecs.acemq_ciphers
        self.may_be_encrypted = bool(self._ciphers)
        self._decrypted: WeakKeyDictionary[Delivery, str | None] = WeakKeyDictionary()

    def of(self, delivery: Delivery) -> str | None:
        """Return what `key_hash_in` does for a plain header."""
        plain = key_hash_in(delivery.headers, self._name)
        if plain is not None or not self._ciphers:
            return plain
        if delivery not in self._decrypted:
            self._decrypted[delivery] = self._decrypt(delivery.headers)
        return self._decrypted[delivery]

    def _decrypt(self, headers: h.Headers) -> str | None:
        for cipher in self._ciphers:
            with suppress(DecryptError, ValueError):
                opened = cipher.open(b64decode(h.text(headers.get(h.KEY_HASH)) or ""))
                return key_hash_in({**headers, h.KEY_HASH: opened.decode().rstrip()}, self._name)
        return None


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
