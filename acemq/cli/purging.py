"""`acemq dlq purge`: deletes dead-lettered and parked messages."""

from datetime import timedelta
from typing import Annotated

import typer

from acemq.cli import bulk
from acemq.cli.access import BrokerAccess
from acemq.cli.bulk import DryRun
from acemq.cli.command import command
from acemq.cli.finder import operator
from acemq.cli.options import SOURCE_HELP, By, Where, Yes, duration
from acemq.cli.output import search_progress
lazy from acemq.ops.base.bulk import BulkResult, Pace
lazy from acemq.ops.messages import bulk_messages, looks

commands = typer.Typer()


@command(
    commands,
    "purge",
    example="acemq dlq purge orders.dlq --where type=order.tested",
    codes="0, 2, 3, 4, 5",
    note="The other messages are fetched and requeued to their places.",
    without=["topology"],
)
def purge_messages(
    broker: BrokerAccess,
    source: Annotated[str, typer.Argument(description=SOURCE_HELP)],
    where: Where = None,
    older_than: Annotated[
        timedelta | None,
        typer.Option(
            parser=duration,
            metavar="TIME",
            description="Only messages that have failed longer ago than this. If that time is unknown, the sending "
            "counts.",
        ),
    ] = None,
    dry_run: DryRun = False,
    yes: Yes = False,
    by: By = None,
) -> None:
    """Delete dead-lettered or parked messages for good."""
    output = broker.output
    selection = bulk_messages.MessageSelection(source, tuple(where or ()), older_than=older_than)
    actor = operator(by)
    # This connection is closed before the question, so that none stays open while the operator decides.
    with search_progress(output):
        preview = broker.run(lambda mq: bulk_messages.preview(mq, "purge", selection))
    rows = [(output.listed_id(each.id), each.type, each.error) for each in preview.examples]
    if preview.hidden:
        output.line(f"{preview.hidden:,} not read: {looks.HIDDEN}.")
    bulk.agree(output, preview, "message", ("ID", "TYPE", "ERROR"), rows, dry_run=dry_run, yes=yes)

    def act(pace: Pace) -> BulkResult:
        return broker.run_audited(
            lambda mq, jobs: bulk_messages.purge(mq, selection, preview.scope, by=actor, pace=pace, jobs=jobs)
        )

    result = bulk.carry_out(output, f"purge {source}", preview.scope.most, broker.timeout, act)
    reasons = {**bulk_messages.SKIP_REASONS, "gone": "no longer in the queue"}
    bulk.report(output, result, "message", "deleted", reasons, more=preview.more)
