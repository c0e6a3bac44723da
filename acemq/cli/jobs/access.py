"""How a command reaches a job store, and the options that all such commands share."""

from __future__ import annotations

import asyncio
import getpass
import time
from collections.abc import Awaitable, Callable, Mapping
from datetime import timedelta
from typing import Annotated, TypeVar

import typer

from acemq._util.urls import read_variable
from acemq.cli.options import TEN_SECONDS, Json, Timeout, Wide
from acemq.cli.output import Output
from acemq.cli.programs import load_app_or_jobs
from acemq.cli.settings import jobs_url
from acemq.errors import (
    ConfigurationError,
    ConnectionFailedError,
    StoreUnavailableError,
    UnknownQueueError,
)
from acemq.jobs import Jobs
from acemq.jobs.limits import actor_of
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.registry import backend_of, job_store_at
from acemq.jobs.values import Actor
from acemq.ops.databases import check_database_url

T = TypeVar("T")

PREFIX = "acemq_"

StoreUrl = Annotated[
    str | None,
    typer.Option(
        "--jobs",
        "--database",
        metavar="URL",
        help="URL of the job store. Default: ACEMQ_JOBS_URL, then ACEMQ_DATABASE_URL.",
    ),
]
JobsName = Annotated[
    str | None,
    typer.Option("--app", metavar="MODULE:NAME", help="Your Jobs or App instead of a URL, such as shop.jobs:jobs."),
]
Prefix = Annotated[str, typer.Option("--prefix", metavar="TEXT", help="Prefix of the tables, or of the keys in Redis.")]
Schema = Annotated[str | None, typer.Option("--schema", metavar="NAME", help="Schema of the tables, on PostgreSQL.")]
JobId = Annotated[str, typer.Argument(metavar="ID", help="Id of a job.")]
By = Annotated[
    str | None,
    typer.Option("--by", metavar="NAME", help="Your name in the audit. Default: ACEMQ_OPERATOR, then your login name."),
]
Note = Annotated[str, typer.Option("--note", metavar="TEXT", help="The reason, which is kept in the audit.")]
Limit = Annotated[int, typer.Option("--limit", min=1, max=200, help="Number of rows, the newest first.")]


class StoreAccess:
    """The job store and the output of one command. The parameters are options of the command line."""

    def __init__(
        self,
        url: StoreUrl = None,
        app: JobsName = None,
        prefix: Prefix = PREFIX,
        schema: Schema = None,
        timeout: Timeout = TEN_SECONDS,
        as_json: Json = False,
        wide: Wide = False,
    ) -> None:
        self._url, self._app, self._prefix, self._schema, self.timeout = url, app, prefix, schema, timeout
        self.took = timedelta()
        self.output = Output(as_json=as_json, wide=wide)

    def run(self, work: Callable[[Jobs], Awaitable[T]], *, may_be_new: bool = False, has_own_limits: bool = False) -> T:
        """Run `work` within the time limit, and close the store. `may_be_new`: a SQLite file need not exist.

        `has_own_limits`: the work applies the time limit to each of its calls.
        """
        jobs, seconds = self._jobs(may_be_new), self.timeout.total_seconds()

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

        return asyncio.run(run())

    def acted(self, text: str, affected: int = 1, skipped: Mapping[str, int] | None = None, **more: object) -> None:
        """Print the result of a change."""
        self.output.json_result(affected, skipped=skipped or {}, took=self.took, **more)
        self.output.line(text)

    def _jobs(self, may_be_new: bool) -> Jobs:
        if self._app is None:
            return Jobs(job_store_named(jobs_url(self._url), self._prefix, self._schema, may_be_new))
        if (self._url, self._prefix, self._schema) != (None, PREFIX, None):
            raise ConfigurationError("--app has its own job store; leave out --jobs, --prefix and --schema")
        found = load_app_or_jobs(self._app, expected="Jobs")
        if isinstance(found, Jobs):
            return found
        if len(found.jobs) != 1:
            raise ConfigurationError(f"the App {self._app} has workers of {len(found.jobs)} Jobs; name one Jobs")
        return found.jobs[0]


def job_store_named(url: str, prefix: str, schema: str | None, may_be_new: bool = False) -> JobStore:
    if backend_of(url) != "sql":
        if schema is not None:
            raise ConfigurationError("Redis has no schemas; leave out --schema")
        return job_store_at(url) if prefix == PREFIX else job_store_at(url, prefix=prefix)
    check_database_url(url, may_be_new=may_be_new)
    return job_store_at(url, prefix=prefix, schema=schema, create_schema=False, listen=False)  # works behind a pooler


def operator(by: str | None) -> Actor:
    """Return the person who runs the command, for the audit."""
    try:
        return actor_of(Actor(by=by or read_variable("ACEMQ_OPERATOR") or getpass.getuser(), via="cli"))
    except (KeyError, OSError):  # a container without users
        return Actor(by="unknown", via="cli")
