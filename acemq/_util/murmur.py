"""The hash by which Kafka's client for Java chooses the partition of a key."""

from functools import lru_cache
from struct import unpack_from

_SEED = 0x9747B28C
_FACTOR = 0x5BD1E995
_MASK = 0xFFFFFFFF


@lru_cache(maxsize=4096)
def murmur2(key: bytes) -> int:
    """Return the 32-bit MurmurHash2 with Kafka's seed, without its highest bit."""
    words, rest = divmod(len(key), 4)
    value = _SEED ^ len(key)
    for word in unpack_from(f"<{words}I", key):
        mixed = word * _FACTOR & _MASK
        mixed = (mixed ^ mixed >> 24) * _FACTOR
        value = (value * _FACTOR ^ mixed) & _MASK
    if rest:
        value = (value ^ int.from_bytes(key[-rest:], "little")) * _FACTOR & _MASK
    value = (value ^ value >> 13) * _FACTOR & _MASK
    return (value ^ value >> 15) & 0x7FFFFFFF
