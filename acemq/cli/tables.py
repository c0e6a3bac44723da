"""Commands for all tables of a program: `create`, `sql` and `check`."""

import sys
import time
from collections.abc import Callable
from datetime import timedelta
from enum import StrEnum
from types import FunctionType, MethodType
from typing import Annotated

import typer

from acemq._util.aio import run_in_chosen_loop
from acemq._util.inspection import signature_of
from acemq.cli.access import Access
from acemq.cli.command import command
from acemq.cli.exit_codes import ExitCode
from acemq.cli.finder import SourceFinder
from acemq.cli.options import TEN_SECONDS, DatabaseUrl, Json, ProgramName, Timeout, Wide
from acemq.cli.programs import ImportFailed, is_factory, load_object
from acemq.cli.settings import named_broker_url, named_database_url, unnamed_database
from acemq.errors import ConfigurationError
lazy from acemq.app import App
lazy from acemq.jobs.stores.registry import needing_sql
lazy from acemq.ops.setup.claim_sizes import ClaimsSize, claim_sizes
lazy from acemq.ops.setup.databases import check_database_url
lazy from acemq.ops.setup.tables import Part, TablesReport, examine, sql_of

tables = typer.Typer(
    description="Create and check the tables in a database.", no_args_is_help=True, rich_markup_mode=None
)

PartName = StrEnum("PartName", "messages jobs outbox idempotency schemas offsets held")
_ON_REQUEST = ("schemas", "offsets", "held")
"""Parts that few programs have. For a URL, they count only if `--only` names them."""
Only = Annotated[
    list[PartName] | None,
    typer.Option(
        "--only",
        metavar="PART",
        description="messages, jobs, outbox, idempotency, schemas, offsets or held. Repeatable. "
        "Default: the first four, or with --app all that it uses.",
    ),
]


class TablesAccess(Access):
    """The tables and the output of one command. The parameters are options of the command line."""

    def __init__(
        self,
        app: ProgramName = None,
        database: DatabaseUrl = None,
        only: Only = None,
        timeout: Timeout = TEN_SECONDS,
        as_json: Json = False,
        wide: Wide = False,
    ) -> None:
        super().__init__(SourceFinder(app, database=database), timeout, as_json, wide)
        self._only = only or []

    def parts(self) -> list[Part]:
        with needing_sql("A table in a database"):
            from acemq.ops.setup.tables import parts_among, parts_at
        names = [each.name for each in PartName if each in self._only or not self._only]
        finder = self.finder
        if finder.app and finder.database:
            raise ConfigurationError("--app has its own databases; leave out --database")
        if finder.app is None:
            job_store = finder.job_store_url if names == ["jobs"] else None
            if not (url := finder.database or (job_store.url if job_store else named_database_url())):
                raise unnamed_database("--database or --app")
            check_database_url(url, may_be_new=True)
            return parts_at(url, [name for name in names if self._only or name not in _ON_REQUEST])
        found = parts_among(_objects_of(finder.app), named_broker_url())
        parts = [part for name in names for part in found if part[0] == name]
        if absent := [name for name in names if name not in dict(parts) and (self._only or not parts)]:
            raise ConfigurationError(
                f"{finder.app} has no tables for {', '.join(absent)}. A store is found if it is a variable of a "
                "module; for others, give --database"
            )
        return parts

    def examine(self, *, create: bool) -> tuple[list[TablesReport], list[ClaimsSize]]:
        """Only a check reads the sizes."""
        parts = self.parts()

        async def run() -> tuple[list[TablesReport], list[ClaimsSize]]:
            reports = [await examine(part, within=self.timeout, create=create) for part in parts]
            return reports, [] if create else await claim_sizes(parts, self.timeout)

        reports, sizes = run_in_chosen_loop(run())
        rows = [(each.part, each.state, each.table, each.database) for each in reports]
        self.output.table(("part", "state", "table", "database"), rows)
        return reports, sizes


def _objects_of(where: str) -> list[object]:
    """Import a program, and return the variables of its modules."""
    before = set(sys.modules) - {where.partition(":")[0]}
    try:
        named = load_object(where, object)
        if not named or (is_factory(named) and not _returns_none(named)):
            named = load_object(where, App)  # This calls the factory, or says what is missing.
    except ImportFailed as failure:
        raise ConfigurationError(str(failure)) from failure
    modules = [module for name, module in sys.modules.copy().items() if name not in before]
    return [named, *(value for module in modules for value in list(getattr(module, "__dict__", {}).values()))]


def _returns_none(function: Callable[[], object]) -> bool:
    """Such a function is the program's `main`, and a call would start it. Its annotation may be a text.

    A `partial` or a cache may wrap a class, whose signature has the annotation of `__init__`.
    """
    is_plain = isinstance(function, FunctionType | MethodType)
    return is_plain and signature_of(function).return_annotation in (None, "None")


@command(tables, "create", example="acemq tables create --app shop.app:app")
def create_tables(access: TablesAccess) -> None:
    """Create the tables, or add what this version needs. Safe to repeat."""
    began = time.monotonic()
    reports, _ = access.examine(create=True)
    changed = sum(each.state != "ready" for each in reports)
    took = timedelta(seconds=time.monotonic() - began)
    access.output.json_result(changed, skipped={}, took=took, items=reports)


@command(tables, "sql", example="acemq tables sql --only jobs > jobs.sql", codes="0, 2", without=("timeout", "wide"))
def print_tables(access: TablesAccess) -> None:
    """Print the SQL that creates the tables, without connecting."""
    parts = access.parts()
    items = [{"part": part[0], "sql": sql_of(part)} for part in parts]
    access.output.json_items("tables.sql", items)
    if not access.output.as_json:
        print("\n".join(f"-- {each['part']}\n{each['sql']}" for each in items), end="")


@command(tables, "check", example="acemq tables check --database postgresql://shop@db/shop")
def check_tables(access: TablesAccess) -> None:
    """Check that the tables exist, fit this version, and are not ahead of their sequences. Changes nothing.

    It also prints the size that the table of claims will reach.
    """
    reports, sizes = access.examine(create=False)
    access.output.json_items("tables.check", reports, claim_sizes=sizes)
    for each in sizes:
        access.output.line(f"{each.text}.")
    if problems := [f"{each.part}: {each.detail}" for each in reports if each.state != "ready"]:
        access.output.hint("\n".join(("", *problems)))
        raise typer.Exit(ExitCode.ATTENTION)
