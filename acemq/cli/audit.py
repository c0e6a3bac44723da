"""The options with which a command audits an act on a broker or an outbox."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager, suppress
from typing import Annotated

import typer

from acemq._util.urls import without_secrets
from acemq.cli.jobs.access import PREFIX, By, Prefix, Schema, job_store_named, operator
from acemq.cli.settings import find_job_store
from acemq.errors import AcemqError, ConfigurationError, SchemaMissingError
from acemq.jobs import Jobs
from acemq.jobs.jobs import opened_store
from acemq.jobs.stores.registry import backend_of
from acemq.ops.audit import RECORD_SECONDS, log

AuditUrl = Annotated[
    str | None,
    typer.Option(
        "--jobs",
        metavar="URL",
        help="Job store that keeps the audit. Default: ACEMQ_JOBS_URL, then ACEMQ_DATABASE_URL if it has the tables.",
    ),
]


class Auditor:
    """Who acts, and where that is recorded. The parameters are options of the command line."""

    def __init__(
        self, by: By = None, jobs_url: AuditUrl = None, prefix: Prefix = PREFIX, schema: Schema = None
    ) -> None:
        self.actor, self._url, self._prefix, self._schema = operator(by), jobs_url, prefix, schema

    @asynccontextmanager
    async def store(self, database: str | None = None) -> AsyncGenerator[Jobs | None]:
        """Yield the `jobs` for `audit_act`. `None`: no job store is named. `database`: the command's `--database`.

        A wrong `--jobs` raises `ConfigurationError`. A wrong setting only causes a warning: it must not stop a repair.
        """
        found = None
        with suppress(ConfigurationError):  # pyproject.toml cannot be read
            found = find_job_store(jobs=self._url, database=database)
        if found is None or (jobs := self._jobs_at(found.url)) is None:
            yield None
            return
        is_named = found.is_for_jobs or self._prefix != PREFIX
        try:
            yield jobs if is_named or await _may_have_tables(jobs) else None
        finally:
            await jobs.close()

    def _jobs_at(self, url: str) -> Jobs | None:
        try:
            schema = self._schema if backend_of(url) == "sql" else None  # then it is that of the outbox
            return Jobs(job_store_named(url, self._prefix, schema))
        except ConfigurationError as error:
            if self._url:
                raise
            log.warning("the job store gets no audit record: %s", without_secrets(str(error)))
            return None


async def _may_have_tables(jobs: Jobs) -> bool:
    with suppress(AcemqError, TimeoutError):  # `audit_act` reports a store that fails
        try:
            async with asyncio.timeout(RECORD_SECONDS):
                await (await opened_store(jobs)).check()
        except SchemaMissingError:
            return False
    return True
