"""`acemq topology unbind`: removes one binding."""

import time
from datetime import timedelta
from typing import Annotated

import typer

from acemq.cli.access import BrokerAccess
from acemq.cli.command import command
from acemq.cli.exit_codes import ExitCode, confirm
from acemq.cli.finder import operator
from acemq.cli.logs import printable
from acemq.cli.options import By, Yes, duration
from acemq.engine.connection import UNBIND_TIMEOUT, unbinding
lazy from acemq.ops.setup import topology

commands = typer.Typer()


@command(
    commands,
    "unbind",
    example="acemq topology unbind orders.shipping orders order.placed",
    codes="0, 1, 2, 3, 4",
    note="Messages that were published before still arrive.",
)
def remove_binding(
    broker: BrokerAccess,
    queue: Annotated[str, typer.Argument(description="The queue. That of a subscription is EXCHANGE.GROUP.")],
    exchange: Annotated[str, typer.Argument(description="The exchange.")],
    pattern: Annotated[str, typer.Argument(description="The binding's pattern or key, as it was declared.")] = "",
    wait: Annotated[
        timedelta | None,
        typer.Option(
            parser=duration,
            metavar="TIME",
            description="On Kafka, how long to wait until the queue has passed the earlier records. Default: 30s.",
        ),
    ] = None,
    force: Annotated[
        bool, typer.Option("--force", description="Remove it even if the queue then misses messages.")
    ] = False,
    yes: Yes = False,
    by: By = None,
) -> None:
    """Remove one binding of a queue, such as that of a subscription's earlier pattern."""
    output = broker.output
    request = unbinding(queue, exchange, pattern, timeout=UNBIND_TIMEOUT if wait is None else wait, force=force)
    described = broker.finder.find_topology()
    actor = operator(by)
    name = printable(f"the binding of {queue} to {exchange} on {pattern!r}")
    is_declared = described is not None and request.binding in described.bindings
    risk = (
        "Your topology still has this binding, so its next start will declare it again."
        if is_declared
        else "A newer build may need this binding, and a running old build may declare it again."
    )
    output.line(
        f"{risk} A publish that no other binding matches will be unroutable, and in an outbox holds up the later "
        "records of its key. So first give such a publisher mandatory=False."
    )
    confirm(f"Remove {name}{', although the queue may miss messages' if force else ''}?", yes=yes)
    began = time.monotonic()
    has_existed = broker.run_audited(lambda mq, jobs: topology.unbind(mq, request, described, by=actor, jobs=jobs))
    took = timedelta(seconds=time.monotonic() - began)
    output.json_result(int(has_existed is not False), skipped={}, took=took, existed=has_existed)
    if has_existed is False:
        output.hint(f"The broker does not have {name}. Check the names with `acemq topology plan`.")
        raise typer.Exit(ExitCode.ATTENTION)
    output.line(f"Removed {name}{'' if has_existed else ', if it existed: the broker does not tell that'}.")
