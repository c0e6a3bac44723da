"""A bulk act at the command line: its preview, the words that confirm it, its progress and its result."""

import sys
from collections.abc import Callable, Mapping, Sequence
from datetime import timedelta
from typing import Annotated, Any

import typer

from acemq._util.urls import without_secrets
from acemq.cli.exit_codes import ExitCode, NotConfirmed, confirm
from acemq.cli.logs import printable
from acemq.cli.output import Output, counted, progress_bar
from acemq.errors import AcemqError
from acemq.ops.base.bulk import MAX_ITEMS, BulkResult, Pace, Preview

DryRun = Annotated[bool, typer.Option("--dry-run", description="Show the number and ten examples, and change nothing.")]

MIN_ITEMS_FOR_BAR = 100
_MORE = f"More may match: one command changes at most {MAX_ITEMS:,}."


def agree(
    output: Output,
    preview: Preview[Any],
    thing: str,
    columns: Sequence[str],
    rows: Sequence[Sequence[object]],
    *,
    dry_run: bool,
    yes: bool,
) -> None:
    """Return if the act may begin. Otherwise end the command: after a dry run, a refusal, or if nothing matches."""
    most = preview.scope.most
    if yes and most and not dry_run:
        return
    those = counted(most, thing)
    if rows:
        output.table(columns, rows, one_line_each=True)
    if preview.more:
        output.line(_MORE)
    if preview.built_in:
        output.line(f"Of {those}, this skips {preview.built_in:,} of acemq itself.")
    if most and not dry_run:
        ask_for_words(printable(f"{preview.verb.capitalize()} {those}?"), preview.words)
        return
    sample = [each.id for each in preview.examples]
    affected = most - preview.built_in
    skipped = {"built_in": preview.built_in} if preview.built_in else {}
    output.json_result(affected, skipped=skipped, took=timedelta(), sample=sample, more=preview.more, dry=dry_run)
    output.line(f"This would {preview.verb} {counted(affected, thing)}." if most else f"No {thing} matches.")
    raise typer.Exit(ExitCode.PARTLY if preview.more and not dry_run else ExitCode.DONE)


def ask_for_words(question: str, words: str) -> None:
    if not sys.stdin.isatty():
        confirm(question, yes=False)  # This raises an error that says why.
    try:
        typed = typer.prompt(f'{question} To confirm, type "{words}"', default="", show_default=False, err=True)
    except typer.Abort:
        raise KeyboardInterrupt from None
    if typed.split() != words.split():
        raise NotConfirmed("Not confirmed, nothing was done")


def carry_out(output: Output, label: str, asked: int, timeout: timedelta, act: Callable[[Pace], object]) -> BulkResult:
    """Run an act and return its result, also after an error. An error before the first change is raised."""
    result = BulkResult(asked=asked)
    try:
        with progress_bar(label, asked, output, hidden=asked <= MIN_ITEMS_FOR_BAR) as update:

            def progress(so_far: BulkResult) -> None:
                nonlocal result
                result = so_far
                update(asked - so_far.left, sum(so_far.skipped.values()))

            act(Pace(per_call=timeout, progress=progress))
    except AcemqError as error:
        if not result.affected:
            raise
        output.error(type(error).__name__, without_secrets(str(error)))
    except KeyboardInterrupt:
        if not (result.affected or result.in_doubt):
            raise
        output.error("Interrupted", "interrupted; the others are unchanged")
    return result


def report(
    output: Output, result: BulkResult, thing: str, done: str, reasons: Mapping[str, str], *, more: bool = False
) -> None:
    """Print the result, and end with an exit code unless the act has changed all that was asked."""
    numbers = {"left": result.left, "in_doubt": result.in_doubt, "more": more}
    output.json_result(result.affected, skipped=result.skipped, took=result.took, sample=result.sample, **numbers)
    output.line(f"{counted(result.affected, thing)} {done}.")
    for reason, count in result.skipped.items():
        output.line(f"{count:,} skipped: {reasons.get(reason, reason)}.")
    if result.in_doubt:
        output.line(f"For {result.in_doubt:,} there was no answer; they may or may not be {done}.")
    if result.left:
        output.line(f"{result.left:,} left; the same command continues.")
    if more:
        output.line(_MORE)
    if result.affected < result.asked or more:
        raise typer.Exit(ExitCode.PARTLY if result.affected or result.in_doubt else ExitCode.REFUSED)
