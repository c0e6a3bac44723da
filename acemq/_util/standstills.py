"""Lets the health of a job worker ask the database watches of its process, without an import of their drivers."""

import weakref
from typing import Protocol


class _StandstillSource(Protocol):
    @property
    def standstill(self) -> str | None: ...


_sources: set[weakref.ref[_StandstillSource]] = set()
"""Unlike a `WeakSet`, it can be copied while another thread adds to it."""


def report_standstills_of(source: _StandstillSource) -> None:
    _sources.add(weakref.ref(source, _sources.discard))


def find_standstill() -> str | None:
    for reference in _sources.copy():
        if (source := reference()) is not None and (text := source.standstill):
            return text
    return None
