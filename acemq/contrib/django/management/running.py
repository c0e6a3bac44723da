"""Runs a command of acemq from `manage.py`."""

from argparse import ArgumentParser
from collections.abc import Generator, Sequence
from contextlib import contextmanager

from acemq.contrib.django.entries import DEFAULT_BACKEND
from acemq.errors import MissingExtraError


def add_backend_option(parser: ArgumentParser) -> None:
    parser.add_argument("--backend", default=DEFAULT_BACKEND, metavar="ALIAS", help="Entry of TASKS. Default: default.")


def program_of(backend: str) -> str:
    return f"acemq.contrib.django.programs:{backend}"


def run_acemq(words: Sequence[str]) -> None:
    """Raises `SystemExit` with the exit code of a command that has failed."""
    with needing_cli():
        from acemq.cli.commands import app
        from acemq.cli.exit_codes import prepare_process

    prepare_process()
    try:
        app(list(words), prog_name="manage.py acemq")
    except SystemExit as end:
        if end.code:
            raise


@contextmanager
def needing_cli() -> Generator[None]:
    try:
        yield
    except ModuleNotFoundError as missing:
        if (missing.name or "").partition(".")[0] not in ("typer", "rich", "click"):
            raise
        raise SystemExit(str(MissingExtraError("This command", "cli"))) from None
