"""Keeps a dictionary from growing without bound."""

from typing import Any


def drop_oldest(entries: dict[Any, Any], *, keep: int) -> None:
    """Remove the entries that were inserted first, until at most `keep` are left.

    A new value does not make its key younger. To renew an entry, remove it and insert it again.
    """
    while len(entries) > keep:
        del entries[next(iter(entries))]
