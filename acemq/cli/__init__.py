"""The command `acemq`: results of the ops layer, as tables for people and as JSON for programs.

commands.py    the commands, with outbox.py      options.py    options of several commands
run/           the process of a worker           programs.py   imports `module:name`
settings.py    broker, database and topology     databases.py  an outbox in a database, for one command
exit_codes.py  how errors end a command          output.py     tables, JSON, the progress bar
"""

from __future__ import annotations

import sys

from acemq.errors import MissingExtraError


def main() -> None:
    """The console script. It is installed with the package, and what it needs with the extra `cli`."""
    try:
        if sys.argv[1:2] == ["run"]:
            from acemq.cli.run.command import run_plainly  # alone, as workers are started often and need no tables

            run_plainly(sys.argv[2:])
        from acemq.cli.commands import app
    except ModuleNotFoundError as missing:
        if (missing.name or "").partition(".")[0] not in ("typer", "rich", "click"):
            raise
        print(MissingExtraError("The command acemq", "cli"), file=sys.stderr)
        sys.exit(2)
    from acemq.cli.exit_codes import prepare_process

    prepare_process()
    app(sys.argv[1:], prog_name="acemq")
