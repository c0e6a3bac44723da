"""The operations of `acemq.jobs.stores.cancelled` in a database."""

from collections.abc import AsyncGenerator, Sequence
from datetime import timedelta
from functools import partial
from itertools import takewhile

import sqlalchemy as sa

from acemq.jobs.stores.cancelled import CANCELLED_PER_PAGE, Follower
from acemq.jobs.stores.sagas import HALF_DONE_FAULT
from acemq.jobs.stores.sql.dead import delete_ended
from acemq.jobs.stores.sql.retaining import within_detail_limit
from acemq.jobs.stores.sql.rows import Row, to_microseconds
from acemq.jobs.stores.sql.step_runner import Runner
from acemq.jobs.stores.sql.transaction import JobTransaction
from acemq.jobs.values import DeadReason


class SqlCancelledJobs:
    def __init__(self, runner: Runner, kept: timedelta, now: int) -> None:
        self._runner = runner
        self._until = now - to_microseconds(kept)

    async def expired(self) -> AsyncGenerator[Sequence[str]]:
        last: Row | None = None
        while rows := await self._runner.read(partial(self._page, after=last)):
            yield [row["id"] for row in rows]
            last = rows[-1]

    def _page(self, tx: JobTransaction, after: Row | None) -> Sequence[Row]:
        d, q = tx.tables.dead.c, tx.tables.queues.c
        old = sa.select(d.id, d.dead_at).where(
            d.reason == DeadReason.CANCELLED.value,  # A compensated saga is stored with this reason.
            d.dead_at <= self._until,
            d.queue.not_in(sa.select(q.name).where(q.keep_dead.is_not(None))),
            sa.func.coalesce(d.fault, "") != HALF_DONE_FAULT,
        )
        if after is not None:
            old = old.where(d.dead_at >= after["dead_at"], (d.dead_at > after["dead_at"]) | (d.id > after["id"]))
        return tx.all(old.order_by(d.dead_at, d.id).limit(CANCELLED_PER_PAGE))

    async def followers(self, ids: Sequence[str]) -> Sequence[Follower]:
        return await self._runner.read(partial(self._followers, ids=ids))

    def _followers(self, tx: JobTransaction, ids: Sequence[str]) -> list[Follower]:
        d, w, q = tx.tables.dead, tx.tables.waits, tx.tables.queues
        waiting = w.join(d, d.c.id == w.c.job_id).outerjoin(q, q.c.name == d.c.queue)
        found = sa.select(d.c.id, w.c.parent, d.c.reason, d.c.dead_at, q.c.keep_dead).select_from(waiting)
        return [
            Follower(row["id"], row["parent"], row["dead_at"] <= self._until and row["keep_dead"] is None)
            for row in tx.all(found.where(tx.by_id(w, ids, "parent")))
            if row["reason"] == DeadReason.DEPENDENCY  # In the statement, it could make that read all such jobs.
        ]

    async def delete(self, ids: Sequence[str]) -> int:
        return await self._runner.run(partial(self._delete, ids=ids))

    def _delete(self, tx: JobTransaction, ids: Sequence[str]) -> int:
        d = tx.tables.dead
        rows = tx.lock(tx.through_key(sa.select(d.c.id, d.c.dead_at).where(tx.by_id(d, ids))), skip=True)
        expired = {row["id"] for row in rows if row["dead_at"] <= self._until}
        chosen = list(takewhile(expired.__contains__, ids))
        while len(within_detail_limit(tx, sorted(chosen))) < len(chosen):
            del chosen[len(chosen) // 2 :]
        delete_ended(tx, d, chosen)
        return len(chosen)
