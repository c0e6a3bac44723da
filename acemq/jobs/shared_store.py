"""Keeps a store open until the last `Jobs` that uses it is closed."""

from __future__ import annotations

import asyncio
from weakref import WeakSet, WeakValueDictionary

from acemq._aio import shielded
from acemq.stores.jobs import JobStore

_by_id: WeakValueDictionary[int, SharedStore] = WeakValueDictionary()


class SharedStore:
    def __init__(self, store: JobStore) -> None:
        self._store = store
        self.users: WeakSet[object] = WeakSet()
        self._closing: asyncio.Task[None] | None = None

    @classmethod
    def of(cls, store: JobStore) -> SharedStore:
        """Return the one for this store. It lasts while a caller keeps it."""
        return _by_id.setdefault(id(store), cls(store))

    async def open(self) -> None:
        if self._closing is not None and not self._closing.done():
            await asyncio.wait((self._closing,))
        await self._store.open()

    async def leave(self, user: object) -> None:
        """Safe to repeat. A cancelled caller only stops waiting: half a close would leave connections and threads."""
        if user in self.users:
            self.users.remove(user)
            if not self.users:
                self._closing = asyncio.create_task(self._store.close())
        if self._closing is not None and not self._closing.done():
            await shielded(self._closing)
