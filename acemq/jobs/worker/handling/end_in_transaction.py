"""`finish_in`: the success of a job, written in a transaction of its handler."""

from typing import Any

from msgspec import UNSET
lazy from sqlalchemy import Connection
lazy from sqlalchemy.ext.asyncio import AsyncConnection, AsyncSession
lazy from sqlalchemy.orm import Session

from acemq._util.inspection import has_sqlalchemy
from acemq.errors import FatalError
from acemq.jobs.stores import TransactionalJobWriter
from acemq.jobs.values import Succeed
from acemq.jobs.worker import guards as _guards
from acemq.jobs.worker.handling.run_state import RunState


async def write_end(
    run: RunState, store: TransactionalJobWriter, within: AsyncSession | AsyncConnection, result: object
) -> None:
    """Write the success of a run, and note the transaction in its `OwnEnd`."""
    if not await store.finish_in(within, _success(run, result)):
        raise run.lease_lost_error()
    _follow_transaction(run, within)


def write_end_sync(run: RunState, store: TransactionalJobWriter, within: Session | Connection, result: object) -> None:
    if not store.finish_in_sync(within, _success(run, result)):
        raise run.lease_lost_error()
    _follow_transaction(run, within)


def _follow_transaction(run: RunState, within: Any) -> None:
    session: Any = within() if callable(within) else within  # A scoped session gives its current one.
    run.own_end.transaction = session.get_transaction()
    if has_sqlalchemy():
        run.own_end.session = _guards.FinishInSession(within)


def _success(run: RunState, result: object) -> Succeed:
    name = run.task.name
    keeps = run.task.result_codec is not None
    if keeps and result is UNSET:
        raise FatalError(f"task {name!r} keeps its result, which must commit with its end; give finish_in result=")
    if not keeps and result is not UNSET:
        raise FatalError(f"task {name!r} keeps no result; give it keep_result=, or call finish_in without result=")
    kept = run.task.kept(result) if keeps else None
    return Succeed(job=run.job.job, completed=run.completed, result=kept, progress=run.progress)
