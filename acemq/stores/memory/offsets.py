"""Offsets of a stream reader in a dict."""

from acemq.stores import check_offset


class MemoryOffsetStore:
    """The offsets of one reader in memory. They outlast the reader, but not its process."""

    def __init__(self) -> None:
        self._offsets: dict[str, int] = {}

    async def load(self, stream: str, /) -> int | None:
        return self._offsets.get(stream)

    async def save(self, stream: str, offset: int, /) -> None:
        self._offsets[stream] = check_offset(offset, least=-1)
