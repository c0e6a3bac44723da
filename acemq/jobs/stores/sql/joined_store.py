"""The calls of a job store in a database, made in the transaction of their caller."""

from collections.abc import Callable
from typing import Protocol

from acemq.jobs.stores.sql.operator_calls import SqlOperatorCalls
from acemq.jobs.stores.sql.snapshots import latest_rows
from acemq.jobs.stores.sql.transaction import JobTransaction


class Join(Protocol):
    """Runs a step at once, on the caller's connection."""

    def __call__[R](self, work: Callable[[JobTransaction], R], /) -> R: ...


class _JoinedSteps:
    def __init__(self, dialect: str, join: Join) -> None:
        self.dialect = dialect
        self._join = join

    async def run[R](self, work: Callable[[JobTransaction], R]) -> R:
        def write(tx: JobTransaction) -> R:
            with latest_rows(tx.connection):
                return work(tx)

        return self._join(write)

    async def read[R](self, work: Callable[[JobTransaction], R]) -> R:
        return self._join(work)


class JoinedStore(SqlOperatorCalls[_JoinedSteps]):
    """Its calls never suspend. A list of jobs needs a dedupe key, or it changes the settings of the planner."""

    def __init__(self, dialect: str, join: Join) -> None:
        self._runner = _JoinedSteps(dialect, join)
