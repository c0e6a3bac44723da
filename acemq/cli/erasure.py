"""`acemq erase`: finds and deletes what the sources keep of one person."""

import time
from datetime import timedelta
from typing import Annotated

import typer

from acemq.cli import bulk
from acemq.cli.command import command
from acemq.cli.exit_codes import ExitCode
from acemq.cli.finder import operator
from acemq.cli.logs import printable
from acemq.cli.options import By, Yes
from acemq.cli.output import Output, counted, progress_bar
from acemq.cli.overview import check_any_source
from acemq.cli.sources import SourcesAccess
lazy from acemq.ops.attention.broker import listed
lazy from acemq.ops.erasure import STORED_PAYLOADS, Erasure, Holding

commands = typer.Typer()


@command(
    commands,
    "erase",
    example="acemq erase amy@example.org --app shop:app --dry-run",
    codes="0, 2, 3, and 5 if something stays or was not searched",
)
def erase(
    access: SourcesAccess,
    value: Annotated[str, typer.Argument(metavar="VALUE", description="A text that names only this person.")],
    dry_run: Annotated[bool, typer.Option("--dry-run", description="Show what is found, and delete nothing.")] = False,
    sole_reader: Annotated[
        bool, typer.Option("--sole-reader", description="No other process holds dead letters. RabbitMQ does not tell.")
    ] = False,
    yes: Yes = False,
    by: By = None,
) -> None:
    """Delete one person's data. It covers dead letters, ended jobs and published outbox records."""
    output = access.output
    actor = operator(by)
    began = time.monotonic()
    erasure = Erasure(value, is_sole_reader=sole_reader)
    with progress_bar("search", None, output) as update:
        access.run(lambda sources: erasure.search(sources, access.timeout, lambda searched: update(searched, 0)))
    check_any_source(bool(erasure.looked or erasure.gaps))
    _show(erasure, output)
    if erasure.deletable and not dry_run:
        if not yes:
            bulk.ask_for_words(f"Delete {counted(erasure.deletable, 'item')} for good?", f"erase {erasure.deletable}")
        shown = len(erasure.gaps)
        access.run(lambda sources: erasure.delete(sources, actor))
        output.line(f"{erasure.deleted:,} of {erasure.deletable:,} deleted.")
        for gap in erasure.gaps[shown:]:
            output.line(gap)
    holdings = erasure.holdings.values()
    affected = erasure.deletable if dry_run else erasure.deleted
    left = sum(len(each.ids) for each in holdings) - affected
    found = [
        {"place": each.place, "ids": each.ids, "fields": sorted(each.fields), "action": _action(each)}
        for each in holdings
    ]
    facts = {"found": found, "looked": erasure.looked, "gaps": erasure.gaps, "left": left, "dry": dry_run}
    took = timedelta(seconds=time.monotonic() - began)
    output.json_result(affected, skipped={}, took=took, similar=erasure.similar, **facts)
    if left or erasure.gaps:
        verdict = "This is not all" if left else "This may not be all"
        output.line(f"{verdict}. Deal with the rest as advised above, then repeat the command.")
        raise typer.Exit(ExitCode.PARTLY)


def _show(erasure: Erasure, output: Output) -> None:
    rows = [
        (each.place, len(each.ids), listed(sorted(each.fields)), listed(each.ids, 3), _action(each))
        for each in erasure.holdings.values()
    ]
    if rows:
        output.table(("PLACE", "FOUND", "IN FIELDS", "IDS", "ACTION"), rows, right=("FOUND",))
    else:
        output.line("The value was not found as a whole word.")
    for place, ids in erasure.similar.items():
        output.line(printable(f"Check these in {place}, which have it inside a longer word and stay: {listed(ids)}"))
    if stored := erasure.holdings.get(STORED_PAYLOADS):
        output.line("Note the keys of the stored payloads, because no search finds them after their messages are gone:")
        for key in dict.fromkeys(stored.ids):
            output.unbroken(printable(f"  {key}"))
    output.line()
    output.line(f"Looked in: {', '.join(erasure.looked) or 'nothing'}.")
    output.line("Waiting messages, streams, and idempotency and dedupe keys are not searched.")
    if erasure.has_topics:
        output.line("A source topic keeps its records until its retention ends, and a deleted letter until compaction.")
    for gap in erasure.gaps:
        output.line(gap)


def _action(holding: Holding) -> str:
    return f"keep; {holding.remedy}" if isinstance(holding.remedy, str) else "delete"
