"""Gives a command access to a job store, and defines the options that all such commands share."""

import asyncio
import time
from collections.abc import Awaitable, Callable, Mapping
from datetime import timedelta
from typing import Annotated

import typer

from acemq._util.aio import run_in_chosen_loop
from acemq.cli.access import Access
from acemq.cli.finder import SourceFinder
from acemq.cli.finder import operator as operator
from acemq.cli.options import PREFIX, TEN_SECONDS, Json, Prefix, ProgramName, Schema, Timeout, Wide
from acemq.cli.options import By as By
from acemq.cli.settings import JOBS_VARIABLE
from acemq.errors import ConfigurationError, ConnectionFailedError, StoreUnavailableError, UnknownQueueError
lazy from acemq.jobs import Jobs
lazy from acemq.jobs.stores.registry import backend_of

StoreUrl = Annotated[
    str | None,
    typer.Option(
        "--jobs",
        "--database",
        metavar="URL",
        description="URL of the job store. Default: ACEMQ_JOBS_URL, then ACEMQ_DATABASE_URL.",
    ),
]
JobId = Annotated[str, typer.Argument(metavar="ID", description="Id of a job.")]
Note = Annotated[str, typer.Option("--note", metavar="TEXT", description="The reason, which is kept in the audit.")]
Limit = Annotated[int, typer.Option("--limit", description="Number of rows, the newest first.", ge=1, le=200)]


class StoreAccess(Access):
    """The job store and the output of one command. The parameters are options of the command line."""

    def __init__(
        self,
        app: ProgramName = None,
        jobs: StoreUrl = None,
        prefix: Prefix = PREFIX,
        schema: Schema = None,
        timeout: Timeout = TEN_SECONDS,
        as_json: Json = False,
        wide: Wide = False,
    ) -> None:
        finder = SourceFinder(app, jobs=jobs, prefix=prefix, schema=schema, expected="Jobs")
        super().__init__(finder, timeout, as_json, wide)
        self.took = timedelta()

    def run[T](
        self, work: Callable[[Jobs], Awaitable[T]], *, may_be_new: bool = False, has_own_limits: bool = False
    ) -> T:
        """Run `work` within the time limit, and close the store. `may_be_new`: a SQLite file need not exist.

        `has_own_limits`: the work applies the time limit to each of its calls.
        """
        jobs = self._jobs(may_be_new)
        seconds = self.timeout.total_seconds()

        async def run() -> T:
            began = time.monotonic()
            try:
                async with asyncio.timeout(None if has_own_limits else seconds):
                    return await work(jobs)
            except (TimeoutError, StoreUnavailableError) as error:
                text = str(error) or f"the job store did not answer within {seconds:g} s"
                raise ConnectionFailedError(text) from error
            except UnknownQueueError as error:
                raise ConfigurationError(str(error)) from error
            finally:
                self.took = timedelta(seconds=time.monotonic() - began)
                await jobs.close()

        return run_in_chosen_loop(run())

    def acted(self, text: str, affected: int = 1, skipped: Mapping[str, int] | None = None, **more: object) -> None:
        """Print the result of a change."""
        self.output.json_result(affected, skipped=skipped or {}, took=self.took, **more)
        self.output.hint(text)

    def _jobs(self, may_be_new: bool) -> Jobs:
        """Refuse options that these commands would ignore, as they have only one source."""
        finder = self.finder
        if finder.app and finder.jobs:
            raise ConfigurationError("--app and --jobs both name a job store; leave out one of them")
        if finder.app and len(finder.own_jobs) != 1:
            raise ConfigurationError(f"the App {finder.app} has workers of {len(finder.own_jobs)} Jobs; name one Jobs")
        finder.refuse_ignored(uses_schema=not finder.app)
        if finder.schema is not None and (found := finder.job_store_url) and backend_of(found.url) != "sql":
            raise ConfigurationError("Redis has no schemas; leave out --schema")
        if (jobs := finder.find_jobs(may_be_new=may_be_new)) is None:
            raise ConfigurationError(
                f"no job store is named; give --jobs or an --app with jobs, set {JOBS_VARIABLE}, or write jobs under "
                "[tool.acemq] in pyproject.toml"
            )
        return jobs
