"""Stands for the reader's own code: the client of a payment provider."""


async def charge(cents: int, key: str | None = None) -> None: ...
