"""The calls of a job store in a database, made in the transaction of a function under `once`."""

from collections.abc import Callable

from acemq._drivers.sql.joining import SyncTransaction
from acemq.jobs.stores.sql.operator_calls import SqlOperatorCalls
from acemq.jobs.stores.sql.snapshots import latest_rows
from acemq.jobs.stores.sql.step_runner import Runner
from acemq.jobs.stores.sql.transaction import JobTransaction


class _JoinedSteps:
    """Runs each step at once, on the caller's connection."""

    def __init__(self, runner: Runner, within: SyncTransaction) -> None:
        self._runner = runner
        self._within = within
        self.dialect = runner.dialect

    async def run[R](self, work: Callable[[JobTransaction], R]) -> R:
        def write(tx: JobTransaction) -> R:
            with latest_rows(tx.connection):
                return work(tx)

        return self._runner.join_sync(self._within, write)

    async def read[R](self, work: Callable[[JobTransaction], R]) -> R:
        return self._runner.join_sync(self._within, work)


class JoinedStore(SqlOperatorCalls[_JoinedSteps]):
    """Its calls never suspend. It is not for lists of jobs, which would change the caller's settings of the planner."""

    def __init__(self, runner: Runner, within: SyncTransaction) -> None:
        self._runner = _JoinedSteps(runner, within)
