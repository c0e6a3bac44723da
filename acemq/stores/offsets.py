"""The port to a store of offsets: how far one reader has read each of its streams."""

from typing import Protocol, runtime_checkable

from acemq._util.checks import check_count


@runtime_checkable
class OffsetStore(Protocol):
    """The offsets of one reader. Two readers of a stream need a store each."""

    async def load(self, stream: str, /) -> int | None:
        """Return the offset that was saved last. `None`: there is none."""
        ...

    async def save(self, stream: str, offset: int, /) -> None:
        """Replace the saved offset, also by a lower one. The reader continues behind it; -1 is before entry 0."""
        ...


@runtime_checkable
class SharedOffsetStore(Protocol):
    """Optional part of an `OffsetStore` that several processes use. One of their readers is active at a time."""

    async def identity(self) -> str:
        """Return a short text that is equal for all stores of these offsets, in any process, and for no other."""
        ...

    async def advance(self, stream: str, offset: int, /) -> None:
        """Save the offset unless a higher one is saved. It must be atomic."""
        ...


def check_offset(offset: object, option: str = "offset", *, least: int = 0) -> int:
    """Refuse a value that is not an offset. AMQP carries signed numbers of 64 bits."""
    return check_count(option, offset, least=least, most=2**63 - 1)
