"""The command `acemq`: results of the ops layer, as tables for people and as JSON for programs.

commands.py    the root, and broker commands     command.py    the decorator of every command
run/           the process of a worker           jobs/         `acemq jobs`
options.py     options of several commands       settings.py   broker, database and topology
programs.py    imports `module:name`             output.py     tables, JSON, the progress bar
exit_codes.py  how errors end a command          bulk.py       preview and confirmation of a bulk act

`finder.py` finds the sources of every command, and `steps.py` names them in its next steps. `access.py`,
`jobs/access.py` and `sources.py` open them. Each other file is named after its commands.
"""

import gc
import sys

from acemq.errors import MissingExtraError


def main() -> None:
    """The console script. It is installed with the package, and what it needs with the extra `cli`."""
    try:
        from acemq.cli.commands import app
    except ModuleNotFoundError as missing:
        if (missing.name or "").partition(".")[0] not in ("typer", "rich", "click"):
            raise
        print(MissingExtraError("The command acemq", "cli"), file=sys.stderr)
        sys.exit(2)
    from acemq.cli.exit_codes import prepare_process

    gc.freeze()  # Modules are never garbage. Searching them for cycles takes a fifth of a short command's time.
    prepare_process()
    app(sys.argv[1:], prog_name="acemq")
