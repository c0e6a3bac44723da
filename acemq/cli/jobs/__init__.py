"""`acemq jobs`: runs a worker, and lets operators read and change a job store."""

import typer

from acemq.cli.jobs import bulk_acts, changing, cluster, queues, reading, tables, working

jobs = typer.Typer(description="Run jobs, look at them, and repair them.", no_args_is_help=True, rich_markup_mode=None)
for _part in (working, reading, changing, bulk_acts, queues, cluster, tables):
    jobs.registered_commands += _part.commands.registered_commands
