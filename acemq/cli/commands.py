"""The commands. Each reads its options, calls the ops layer and prints the result."""

from collections.abc import Callable
from contextlib import suppress
from datetime import timedelta
from functools import partial
from typing import Annotated

import typer
from msgspec.structs import asdict, replace

from acemq import __version__
from acemq._util.aio import run_in_chosen_loop
from acemq._util.urls import without_secrets
from acemq.cli import asyncapi, dead_letters, deck, erasure, explain, overview, sending, unbinding
from acemq.cli.access import BrokerAccess
from acemq.cli.command import NO_AUDIT, command
from acemq.cli.control import consumers, ordered
from acemq.cli.exit_codes import ExitCode, PartlyDone, confirm
from acemq.cli.finder import operator
from acemq.cli.jobs import jobs
from acemq.cli.logs import printable
from acemq.cli.options import SOURCE_HELP, By, Force, Names, Where, Yes, duration
from acemq.cli.outbox import outbox
from acemq.cli.output import Output, counted, progress_bar
from acemq.cli.run.command import EPILOG, run_app
from acemq.cli.schedules import schedules
from acemq.cli.streams import streams
from acemq.cli.tables import tables
from acemq.core.topology import Declaration, Plan, Topology
from acemq.core.topology.needs import Needs
from acemq.core.transport import SchemaMissing
from acemq.errors import AcemqError, ConnectionFailedError, ReplayError
from acemq.mq import AceMQ
lazy from acemq.jobs import Jobs
lazy from acemq.ops.messages import looks, queues, replays
lazy from acemq.ops.messages.dead_letters import force_warning
lazy from acemq.ops.messages.replays import ReplayRequest
lazy from acemq.ops.setup import doctor as doctors
lazy from acemq.ops.setup.capabilities import table_row
lazy from acemq.ops.setup.topology import outcome_between, plan_with_needs
lazy from acemq.patterns.replay import ReplayResult, ReplayStopReason, name_counts, name_targets

app = typer.Typer(
    name="acemq",
    description="Run services and jobs, look at them, and repair what failed. In an incident, begin with `acemq "
    "overview`.",
    no_args_is_help=True,
    rich_markup_mode=None,
    pretty_exceptions_enable=False,
    context_settings={"help_option_names": ["-h", "--help"]},
)
dlq = typer.Typer(
    description="Show and delete dead-lettered and parked messages.", no_args_is_help=True, rich_markup_mode=None
)
topology_app = typer.Typer(
    description="Show your topology, compare it with the broker, and declare it.",
    no_args_is_help=True,
    rich_markup_mode=None,
)
app.add_typer(dlq, name="dlq")
app.add_typer(consumers, name="consumers")
app.add_typer(ordered, name="ordered")
app.add_typer(streams, name="streams")
app.add_typer(jobs, name="jobs")
app.add_typer(schedules, name="schedules")
app.add_typer(outbox, name="outbox")
app.add_typer(tables, name="tables")
app.add_typer(topology_app, name="topology")


def _version(asked: bool) -> None:
    if asked:
        print(f"acemq {__version__}")
        raise typer.Exit


@app.callback()
def _main(
    version: Annotated[
        bool, typer.Option("--version", callback=_version, is_eager=True, description="Show the version and end.")
    ] = False,
) -> None:
    pass


app.add_typer(overview.commands)
app.add_typer(explain.commands)
app.add_typer(deck.commands)
app.add_typer(sending.commands)
app.add_typer(erasure.commands)
app.command("run", epilog=EPILOG)(run_app)
app.command("asyncapi", epilog=asyncapi.EPILOG)(asyncapi.print_asyncapi)


# Reading


@command(app, "queues", example="acemq queues orders shipping", codes="0, 2, 4", without=NO_AUDIT)
def show_queues(broker: BrokerAccess, names: Names = None) -> None:
    """Count ready, dead-lettered and parked messages."""
    output = broker.output
    names = names or _known_queues(broker)
    lines = broker.run(lambda mq: queues.list_queues(mq, names))
    output.json_items("queues", lines)
    output.table(
        ("QUEUE", "READY", "DEAD", "PARKED"),
        [(line.queue, line.ready, line.dead, line.parked) for line in lines],
        right=("READY", "DEAD", "PARKED"),
    )


def _known_queues(broker: BrokerAccess) -> list[str]:
    return list(dict.fromkeys((*queues.names_to_list(broker.finder.find_topology()), *broker.finder.handled_queues)))


@command(dlq, "ls", example="acemq dlq ls orders", codes="0, 2, 4", without=NO_AUDIT)
def list_dead_letters(broker: BrokerAccess, names: Names = None) -> None:
    """List dead-letter and parked queues."""
    output = broker.output
    names = names or _known_queues(broker)
    lines = broker.run(lambda mq: queues.list_dead_letter_queues(mq, names))
    output.json_items("dlq", lines)
    if lines:
        output.table(
            ("SOURCE", "WAITING", "OF"),
            [(line.source, line.waiting, line.of) for line in lines],
            right=("WAITING",),
        )
    else:
        output.line("None of these queues has a .dlq or a .parked.")


dlq.registered_commands += dead_letters.commands.registered_commands


# Replaying


@command(
    app,
    "replay",
    example="acemq replay orders.dlq --where error~timeout --limit 100 --rate 50",
    codes="0, 1, 2, 3, 4, 5",
    note="Ctrl-C finishes the current message, returns the others, and shows the numbers.",
    without=["wide"],
)
def replay(
    broker: BrokerAccess,
    source: Annotated[str, typer.Argument(metavar="QUEUE", description=SOURCE_HELP)],
    into: Annotated[
        str | None,
        typer.Option(metavar="QUEUE", description="Target queue. Default: the one in which each message has failed."),
    ] = None,
    where: Where = None,
    limit: Annotated[int | None, typer.Option(description="Largest number of messages to replay.")] = None,
    rate: Annotated[
        float | None, typer.Option(description="Largest number of messages a second. A dry run ignores it.")
    ] = None,
    within: Annotated[
        timedelta | None, typer.Option(parser=duration, metavar="TIME", description="Stop after this time.")
    ] = None,
    batch: Annotated[
        int, typer.Option(description="Messages copied at a time. More is faster, and a crash may duplicate as many.")
    ] = 1,
    keep_attempts: Annotated[
        bool, typer.Option("--keep-attempts", description="Keep the number of attempts instead of starting again at 1.")
    ] = False,
    dry_run: Annotated[
        bool, typer.Option("--dry-run", description="Count the messages that would be replayed, and move none.")
    ] = False,
    interop: Annotated[
        bool, typer.Option("--interop", description="Write the copies as acemq's libraries in other languages do.")
    ] = False,
    force: Force = False,
    yes: Yes = False,
    by: By = None,
) -> None:
    """Put dead-lettered or parked messages back. By default, each returns to the queue in which it failed."""
    output = broker.output
    actor = operator(by)
    request = ReplayRequest(
        source=source,
        into=into,
        where=tuple(where or ()),
        limit=limit,
        rate=rate,
        within=within,
        keep_attempts=keep_attempts,
        batch=batch,
        dry_run=dry_run,
        force=force,
    )
    # The topology is only checked: the broker knows the partitions, also where the program is not installed.
    if broker.finder.topology:
        broker.finder.find_topology()
    results = list[ReplayResult]()
    missed = 0

    async def preview(mq: AceMQ) -> replays.ReplayPreview:
        found = await replays.preview(mq, request)
        waiting = await looks.count(mq, source, found.waiting)
        return replace(found, waiting=waiting, total=waiting if limit is None else min(waiting, limit))

    # The preview has a connection of its own, so that none stays open while the operator decides.
    before = broker.run(preview)
    if before.note:
        output.line(f"Note: {before.note}.")
    if not dry_run and before.waiting:
        confirm(_replay_question(request, before), yes=yes)
    code = ExitCode.DONE
    try:
        with progress_bar(f"{source} → {request.target}", before.total, output) as update:

            def progress(result: ReplayResult) -> None:
                results[:] = [result]
                update(result.looked_at, result.put_back)

            async def act(mq: AceMQ, jobs: Jobs | None) -> tuple[ReplayResult, int]:
                run = partial(replays.run, mq, request, progress, by=actor, jobs=jobs)
                return await looks.run_and_count_missed(mq, source, run, known=before.waiting)

            options = {"interop": True} if interop else {}
            _, missed = broker.run_audited(act, **options)
    except KeyboardInterrupt:
        if not results:
            raise
        code = ExitCode.PARTLY
    except ReplayError as error:
        output.error(type(error).__name__, str(error))
        code = ExitCode.PARTLY
    result = results[-1]
    skipped = replays.skipped(result) | ({"not_reached": missed} if missed else {})
    output.json_result(result.replayed, skipped=skipped, took=result.took, replay=result)
    output.line(_replay_summary(result))
    if missed:
        output.line(f"{missed:,} not reached: {looks.HIDDEN}. Run the command again.")
    if result.missing_targets:
        output.line(f"These stay, as their queue is gone: {name_counts(result.missing_targets)}.")
        output.line("To put them into another queue, add --where queue=NAME --into QUEUE.")
    dead_letters.show_force_warning(force_warning(result.needs_force), output)
    if dry_run and rate is not None:
        output.line("A dry run puts nothing back, so --rate did not slow it down.")
    if code or missed or result.missing_targets or result.needs_force or result.stopped is ReplayStopReason.HELD:
        raise typer.Exit(ExitCode.PARTLY)
    if request.names_an_id and result.looked_at and not result.replayed:
        output.hint(
            "id= takes a whole id, which `acemq dlq show --wide` prints. For a part of one, write id~TEXT. "
            "reference= takes ID@FINGERPRINT, which changes when the message fails again."
        )
        raise typer.Exit(ExitCode.ATTENTION)


def _replay_question(request: ReplayRequest, before: replays.ReplayPreview) -> str:
    # The number of messages that pass the filters is unknown: only a dry run reads them.
    those = f"messages with {' and '.join(request.where)} among " if request.where else ""
    at_most = f", {before.total:,} at most" if before.total < before.waiting else ""
    those += f"the {counted(before.waiting, 'message')} of {request.source}"
    target = request.into or "their queues"
    forced = ", also if their work may be done or cancelled" if request.force else ""
    return printable(f"Replay {those} into {target}{at_most}{forced}?")


def _replay_summary(result: ReplayResult) -> str:
    would = "would go" if result.dry else "replayed"
    parts = [
        f"{result.replayed:,} of {result.looked_at:,} {would} into {name_targets(result)}",
        f"{result.put_back:,} put back",
        f"stopped: {result.stopped}",
        f"{result.took.total_seconds():.1f} s",
    ]
    if result.in_doubt:
        parts.append(f"{result.in_doubt:,} may be in both queues")
    return "; ".join(parts)


# Topology


@command(
    topology_app,
    "show",
    example="acemq topology show --topology shop:topology",
    codes="0, 2",
    without=["url", "timeout", *NO_AUDIT],
)
def show_topology(broker: BrokerAccess) -> None:
    """List the objects that your topology describes. No broker is needed."""
    output = broker.output
    (described, _) = broker.finder.require_topology()
    described.validate()
    objects = described.describe()
    output.json_items("topology", objects)
    output.table(("KIND", "NAME", "IS"), [(each.kind, each.name, _description(each)) for each in objects])


def _description(declared: Declaration) -> str:
    if declared.kind == "binding":
        return f"of {declared.exchange} on {declared.routing_key!r}"
    given = (f"{name}={value!r}" for name, value in sorted(declared.arguments.items()) if name != "x-queue-type")
    return " ".join((declared.type, *given))


@command(topology_app, "plan", example="acemq topology plan --topology shop:topology", without=NO_AUDIT)
def plan_topology(broker: BrokerAccess) -> None:
    """Show what the broker lacks, and what differs from your topology. Nothing is changed."""
    described, parts = broker.finder.require_topology()
    plan, needs, is_compared = broker.run(lambda mq: plan_with_needs(mq, described, parts))
    _show_plan("topology.plan", plan, broker.output, needs)
    if plan.drifted or plan.missing or not is_compared:
        raise typer.Exit(ExitCode.ATTENTION)


@command(
    topology_app,
    "apply",
    example="acemq topology apply --topology shop:topology",
    codes="0, 2, 3, 4, 5",
    note="After Ctrl-C or a failure it says what it has created.",
    without=NO_AUDIT,
)
def apply_topology(broker: BrokerAccess, yes: Yes = False) -> None:
    """Declare what is missing. If an object differs from your topology, nothing is declared."""
    output = broker.output
    (described, parts) = broker.finder.require_topology()
    plan = _plan_to_apply(broker, described, yes)
    missing = [finding.name for finding in plan.findings if finding.verdict == "missing"]
    if missing and not plan.drifted:
        confirm(f"Create {counted(len(missing), 'missing object')}?", yes=yes)

    async def declare(mq: AceMQ) -> Plan:
        for part in parts:
            if any(queue.name in missing for queue in part.topology().queues):
                await part.check_topology(mq)
        return await mq.declare(described)

    try:
        made = broker.run(declare, creates_tables=True)
    except (KeyboardInterrupt, AcemqError) as error:
        if missing and not plan.drifted:
            _report_partly_applied(error, plan, lambda: broker.run(lambda mq: mq.plan(described), creates_tables=True))
        raise
    _show_plan("topology.applied", made, output)


topology_app.registered_commands += unbinding.commands.registered_commands


def _plan_to_apply(broker: BrokerAccess, described: Topology, yes: bool) -> Plan:
    """Return the plan. A database without the tables of acemq gets them first, if the operator agrees."""
    try:
        return broker.run(lambda mq: mq.plan(described))
    except ConnectionFailedError as error:
        if not isinstance(error.__cause__, SchemaMissing):
            raise
        confirm("The tables of acemq are missing. Create them?", yes=yes)
        return broker.run(lambda mq: mq.plan(described), creates_tables=True)


def _report_partly_applied(error: BaseException, before: Plan, look_again: Callable[[], Plan]) -> None:
    """Raise `PartlyDone` with the objects that were created, if there are any."""
    kind = type(error).__name__
    text = without_secrets(str(error))
    if isinstance(error, KeyboardInterrupt):
        kind = "Interrupted"
        text = "interrupted"
    try:
        found = outcome_between(before, look_again())
    except KeyboardInterrupt, AcemqError:
        text += "; some objects may exist already: see `acemq topology plan`"
        raise PartlyDone(kind, text) from error
    if found.made:
        raise PartlyDone(kind, f"{text}; {found}. The same command creates the others", found=found) from error


def _show_plan(kind: str, plan: Plan, output: Output, needs: Needs | None = None) -> None:
    output.json_items(kind, plan.findings, advice=plan.advice, **({} if needs is None else asdict(needs)))
    rows = [
        (
            finding.verdict,
            finding.kind,
            finding.name,
            f"{finding.argument}: wanted {finding.wanted!r}, found {finding.found!r}"
            if finding.argument
            else finding.note,
        )
        for finding in plan.findings
    ]
    output.table(("VERDICT", "KIND", "NAME", "NOTE"), rows)
    for sentence in plan.advice:
        output.line(f"Advice: {sentence}")
    if needs is not None:
        _show_needs(needs, output)


def _show_needs(needs: Needs, output: Output) -> None:
    topics = [
        (
            each.name,
            {True: "yes", False: "no", None: "unknown"}[each.exists],
            each.partitions or f"as {each.partitions_of}",
            " ".join(map("=".join, each.settings.items())),
        )
        for each in needs.topics
    ]
    output.line()
    output.table(("TOPIC", "EXISTS", "PARTITIONS", "SETTINGS"), topics)
    output.line()
    output.table(("GROUP",), [(name,) for name in needs.groups])
    output.line()
    rights = [(each.resource, each.name, each.pattern, ", ".join(each.operations)) for each in needs.rights]
    output.table(("RIGHT ON", "NAME", "PATTERN", "OPERATIONS"), rights)


# Health


@command(app, "health", example="acemq health", without=["topology", *NO_AUDIT])
def health(broker: BrokerAccess) -> None:
    """Check whether the broker answers and accepts messages."""
    output = broker.output
    found = broker.run(lambda mq: mq.health())
    output.json_items("health", found.parts, status=found.status)
    output.table(("PART", "STATUS", "DETAIL"), [(part.name, part.status, part.detail) for part in found.parts])
    if found.status != "up":
        raise typer.Exit(ExitCode.ATTENTION)


@command(app, "doctor", example="acemq doctor --topology shop:topology", without=NO_AUDIT)
def doctor(
    broker: BrokerAccess,
    *,
    workers: Annotated[
        list[str] | None,
        typer.Option(
            "--worker",
            metavar="HOST:PORT",
            description="Also ask a worker what it waits for: HOST:PORT of its --health-port, or a URL. Can be "
            "repeated.",
        ),
    ] = None,
) -> None:
    """Check connection, topology and dead letters. Also shows what the transport can do. Nothing is changed."""
    output = broker.output
    finder = broker.finder
    described = finder.find_topology()
    url = finder.broker_url()
    options = finder.connect_options()
    found = run_in_chosen_loop(
        doctors.run_checks(url, described, within=broker.timeout, workers=workers or (), **options)
    )
    checks = list(found.checks)
    if found.answered:
        with suppress(ImportError):  # The extra `sql` is not installed.
            from acemq.ops.setup.claim_sizes import check_claim_sizes
            from acemq.ops.setup.poolers import check_poolers

            checks += run_in_chosen_loop(check_poolers(finder.databases(), broker.timeout))
            checks += run_in_chosen_loop(check_claim_sizes(finder.program, finder.databases(), broker.timeout))
    output.json_items("doctor", checks, answered=found.answered, abilities=found.capabilities, notes=found.notes)
    rows: list[tuple[str, ...]] = [(each.what, each.verdict, output.complete(each.detail)) for each in checks]
    output.table(("CHECK", "VERDICT", "DETAIL"), rows)
    if found.capabilities:
        output.line()
        rows = [table_row(key, value) for key, value in found.capabilities.items()]
        output.table(("THIS TRANSPORT", "CAN"), rows)
        for note in found.notes:
            output.line(f"Note: {note}")
    if not found.is_healthy:
        raise typer.Exit(ExitCode.ATTENTION if found.answered else ExitCode.UNREACHABLE)
