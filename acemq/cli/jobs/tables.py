"""Commands for the tables of a job store: `schema`, `create` and `check`."""

from typing import Annotated

import typer

from acemq.cli.command import command
from acemq.cli.exit_codes import report_errors
from acemq.cli.jobs.access import StoreAccess
from acemq.cli.options import PREFIX, Prefix, Schema
from acemq.cli.output import Output
lazy from acemq.jobs import Jobs
lazy from acemq.jobs.stores.registry import needing_sql
lazy from acemq.ops.attention.entries import NextStep
lazy from acemq.ops.attention.remedies import Remedy
lazy from acemq.ops.jobs.jobs import address_of

commands = typer.Typer()


@commands.command("schema", epilog="Example: acemq jobs schema postgresql | psql shop.  Exit codes: 0, 2.")
def print_schema(
    database: Annotated[str, typer.Argument(description="postgresql, mariadb, mysql or sqlite.")],
    prefix: Prefix = PREFIX,
    schema: Schema = None,
) -> None:
    """Print the SQL that creates the tables of a job store. `acemq tables sql` covers all tables."""
    with report_errors(Output(as_json=False)), needing_sql():
        from acemq.jobs.stores.sql.schema import job_tables_sql

        print(job_tables_sql(database, prefix=prefix, schema=schema), end="")


@command(commands, "create", example="acemq jobs create --jobs postgresql://owner@db/shop")
def create_tables(store: StoreAccess) -> None:
    """Create or upgrade a job store. Safe to repeat. `acemq tables create` covers all tables."""

    async def create(jobs: Jobs) -> bool:
        try:
            return await jobs.store.create()
        finally:
            await jobs.store.close()  # `jobs` has not opened it, as that needs the tables

    is_changed = store.run(create, may_be_new=True)
    store.acted("The job store is set up." if is_changed else "The job store was set up already.", int(is_changed))


@command(commands, "check", example="acemq jobs check")
def check_tables(store: StoreAccess) -> None:
    """Check that the job store responds and has all its tables."""

    async def check(jobs: Jobs) -> tuple[str, str | None]:
        async with jobs:
            await jobs.store.check()
        return jobs.store.name, address_of(jobs.store)

    name, address = store.run(check)
    store.output.json_items("jobs.check", [{"store": name, "address": address}])
    store.output.line(f"The job store {name}{f' at {address}' if address else ''} is ready.")
    patient = NextStep("overview", options={"--timeout": "30s"})
    store.advise([Remedy("If the overview cannot read it in time", patient)])
