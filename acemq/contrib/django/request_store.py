"""A job store for the calls of one view: each runs on Django's connection, in the transaction of the view."""

from collections.abc import Awaitable, Callable, Sequence
from contextlib import closing
from functools import partial
from typing import Never, cast

from django.db import transaction
from msgspec.structs import replace

from acemq._util.aio.no_loop import run_at_once
from acemq.contrib.django.job_database import DjangoJobDatabase
from acemq.errors import ConfigurationError
from acemq.jobs import Jobs
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.deaths import Death
from acemq.jobs.stores.rules import check_new_jobs
from acemq.jobs.stores.sql import cancels, inserting, signals
from acemq.jobs.stores.sql.operator_calls import SqlOperatorCalls
from acemq.jobs.stores.sql.results import read_steps, steps_of_each
from acemq.jobs.stores.sql.transaction import JobTransaction
from acemq.jobs.values import Actor, CancelResult, EncodedResult, Inserted, JobStoreCapabilities, NewJob, Signal


def without_loop[R](work: Callable[[Jobs], Awaitable[R]], jobs: Jobs) -> R:
    """Run `work` to its end in this thread. An event loop would fail under gevent, and ASGI could cancel it."""

    async def run() -> R:
        return await work(jobs)

    with closing(run()) as running:
        try:
            running.send(None)
        except StopIteration as end:
            return cast("R", end.value)
        except RuntimeError as error:
            if "no running event loop" not in str(error):
                raise
    raise ConfigurationError("this call waits, which the connection of a view cannot; use BlockingJobs(get_jobs())")


class _RequestSteps:
    """Runs each step at once, in the thread of the view."""

    def __init__(self, database: DjangoJobDatabase, report: Callable[[Death], None]) -> None:
        self._database = database
        self._report = report
        self.dialect = database.vendor
        self.has_written = False

    async def run[R](self, work: Callable[[JobTransaction], R]) -> R:
        return self.write(work)

    async def read[R](self, work: Callable[[JobTransaction], R]) -> R:
        return self._database.read(work)

    def write[R](self, work: Callable[[JobTransaction], R]) -> R:
        result, deaths = self._database.write(work)
        self.has_written = True
        for death in deaths:
            transaction.on_commit(partial(self._report, death), self._database.alias)
        return result

    def after_commit(self, work: Callable[[JobTransaction], None]) -> None:
        """A failure is only logged, as the work of the view is committed."""

        def follow_up() -> None:
            self.write(work)

        transaction.on_commit(follow_up, self._database.alias, robust=True)


class RequestStore(SqlOperatorCalls[_RequestSteps]):
    """It refuses the calls of a worker, and raises Django's errors as a query would."""

    def __init__(
        self, database: DjangoJobDatabase, capabilities: JobStoreCapabilities, report: Callable[[Death], None]
    ) -> None:
        self._runner = _RequestSteps(database, report)
        self._alias = database.alias
        self.name = database.vendor
        self.capabilities = replace(capabilities, transactional=False, starts_at_fetch=False)
        """Its calls are in the view's transaction already, so it takes no other one."""
        self.display_address = f"DATABASES[{database.alias!r}]"

    @property
    def has_written(self) -> bool:
        return self._runner.has_written

    async def insert(self, jobs: Sequence[NewJob], *, repeated: bool = False) -> list[Inserted]:
        check_new_jobs(jobs, self.capabilities.max_payload)
        return await self._runner.run(partial(inserting.insert_and_wake, jobs=jobs, repeated=repeated))

    async def cancel(self, job_id: str, actor: Actor, note: str = "") -> CancelResult:
        if (result := await super().cancel(job_id, actor, note)) is CancelResult.REQUESTED:
            self._runner.after_commit(partial(cancels.follow_up_now, job_id=job_id))
        return result

    async def _take_back_fetched(self, queue: str) -> None:
        """This locks rows that workers need, so it waits for the commit of the pause."""
        take_back = super()._take_back_fetched
        transaction.on_commit(lambda: run_at_once(take_back(queue)), self._alias, robust=True)

    async def signal(self, signal: Signal) -> bool:
        return await self._runner.run(partial(signals.send, signal=signal))

    async def steps(self, job_id: str) -> dict[str, EncodedResult]:
        return steps_of_each([job_id], await self._runner.read(partial(read_steps, ids=[job_id])))[0]

    def __getattr__(self, name: str) -> object:
        if name.startswith("_") or not hasattr(JobStore, name):
            raise AttributeError(name)
        return _refuse_worker


def _refuse_worker(*_arguments: object, **_options: object) -> Never:
    raise ConfigurationError("a worker cannot run on the connection of a view; start `manage.py acemq_worker`")
