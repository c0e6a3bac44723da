"""Commands for the state that all processes of a job store share: `workers`, `breakers` and `audit`."""

from datetime import datetime
from typing import Annotated

import typer

from acemq.cli.command import command
from acemq.cli.jobs.access import By, Limit, StoreAccess, operator
from acemq.cli.output import to_json
from acemq.errors import ConfigurationError
lazy from acemq.jobs import Jobs
lazy from acemq.jobs.values import WorkerRecord

commands = typer.Typer()


@command(commands, "workers", example="acemq jobs workers")
def list_workers(store: StoreAccess) -> None:
    """List the workers as of their last heartbeat. A killed one is listed as lost for a day."""

    async def read(jobs: Jobs) -> tuple[list[WorkerRecord], set[str], datetime]:
        workers = await jobs.workers.all()
        now = await jobs.store.now()
        return workers, {each.id for each in await jobs.store.live_workers()}, now

    def state_of(worker: WorkerRecord) -> str:
        return worker.state if worker.id in live else "lost"

    def row(worker: WorkerRecord) -> tuple[object, ...]:
        age = now - (worker.heartbeat_at or now)
        running = f"{worker.in_flight} of {worker.concurrency}"
        return worker.id, state_of(worker), running, age, worker.longest_block, ", ".join(worker.queues)

    output = store.output
    workers, live, now = store.run(read)
    output.json_items("jobs.workers", [{**to_json(each), "state": state_of(each)} for each in workers])
    if not workers:
        output.line("There are no workers. Start one: acemq jobs work MODULE:NAME QUEUE")
        return
    numbers = ("RUNNING", "HEARTBEAT AGE", "LONGEST BLOCK")
    output.table(("WORKER", "STATE", *numbers, "QUEUES"), [row(worker) for worker in workers], right=numbers)


@command(commands, "breakers", example="acemq jobs breakers --close mail.send.v1")
def breakers(
    store: StoreAccess,
    to_open: Annotated[
        str | None, typer.Option("--open", metavar="TASK", description="Hold the jobs of a task.")
    ] = None,
    to_close: Annotated[str | None, typer.Option("--close", metavar="TASK", description="Let them run again.")] = None,
    by: By = None,
) -> None:
    """List the circuit breakers of tasks, or open or close one."""
    if to_open is not None and to_close is not None:
        raise ConfigurationError("give --open or --close, not both")
    if (task := to_close if to_open is None else to_open) is not None:
        found = store.run(lambda jobs: (jobs.breakers.open if to_open else jobs.breakers.close)(task, by=operator(by)))
        store.acted(f"The circuit breaker of {task} is {found.state}.", state=found.state)
        return
    output = store.output
    states = store.run(lambda jobs: jobs.breakers.all())
    output.json_items("jobs.breakers", states)
    if not states:
        output.line("No circuit breaker has counted a run.")
        return
    rows = [(each.task, each.state, each.until, each.forced_by) for each in states]
    output.table(("TASK", "STATE", "UNTIL", "OPENED BY"), rows)


@command(commands, "audit", example="acemq jobs audit --limit 50")
def list_audit(store: StoreAccess, limit: Limit = 20) -> None:
    """List the actions of operators."""
    output = store.output
    page = store.run(lambda jobs: jobs.audit.page(most=limit))
    output.json_items("jobs.audit", page.rows, more=page.next is not None)
    if not page.rows:
        output.line("The audit has no records.")
        return
    rows = [
        (each.at, each.by, each.action, each.target, each.affected, each.detail or each.request or "")
        for each in page.rows
    ]
    output.table(("TIME", "BY", "ACTION", "TARGET", "AFFECTED", "DETAIL"), rows, right=("AFFECTED",))
