"""The console of the commands. It has a module of its own, so that `--help` need not import rich."""

import rich.console


class Console(rich.console.Console):
    def on_broken_pipe(self) -> None:
        raise BrokenPipeError  # `report_errors` handles this. rich would exit with 1, which has another meaning here.
