"""The job store on the connection of a test. An eager suite opens one for each task, so that must be cheap."""

from typing import ClassVar

import sqlalchemy as sa

from acemq.jobs.stores.sql import DbJobStore


class StoreOfTest(DbJobStore):
    _checked: ClassVar[set[object]] = set()
    """The tables that this process has found complete."""

    async def open(self) -> None:
        if (tables := self.location[:3]) in self._checked:
            self._runner._is_open = True  # pyright: ignore[reportPrivateUsage]
            self._runner._is_closed = False  # pyright: ignore[reportPrivateUsage]
        await super().open()
        self._checked.add(tables)

    async def queue_names(self) -> list[str]:
        """Return the queues that may have jobs. `queues` would count these, in eight statements."""
        select = sa.select(self._runner.tables.subqueue_rows.c.queue).distinct()
        return await self._runner.read(lambda tx: list(tx.connection.scalars(select)))
