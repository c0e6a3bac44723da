"""`manage.py acemq`: all commands of `acemq`, on the `App` and the tasks of the project."""

import re
from argparse import REMAINDER, ArgumentParser
from functools import partial
from importlib import import_module
from typing import Any

from django.core.management.base import BaseCommand, CommandError
from django.db import connections

from acemq import app
from acemq.contrib.django.management import apps
from acemq.contrib.django.management.running import needing_cli, program_of, run_acemq
from acemq.contrib.django.project import main_project
from acemq.contrib.django.service import databases, named_app
from acemq.errors import AcemqError
from acemq.jobs.worker.options import WorkerSettings
lazy from acemq.cli.command import SHARED_OPTIONS
lazy from acemq.cli.jobs.working import check_django_pools

_PROGRAM = re.compile(r" (--app )?acemq\.contrib\.django\.[\w.]+:\S+")


class Command(BaseCommand):
    help = "Run, inspect and repair messages and tasks. Examples: manage.py acemq run, manage.py acemq overview"
    requires_system_checks = ()

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument("--backend", metavar="ALIAS", help="Entry of TASKS. Default: default.")
        parser.add_argument("group", nargs="?", default="--help", help="Without it, all commands are listed.")
        parser.add_argument("words", nargs=REMAINDER, help="The rest of the command, and its options.")

    def handle(self, *args: object, **options: Any) -> None:
        with needing_cli():
            from acemq.cli.steps import AS_TYPED

        backend = options["backend"] or main_project().alias
        if options["group"] == "run":
            self._check_worker(backend)
        token = AS_TYPED.set(partial(_as_typed, options["backend"]))
        try:
            run_acemq(_with_program([options["group"], *options["words"]], backend))
        finally:
            AS_TYPED.reset(token)

    def _check_worker(self, backend: str) -> None:
        self.check()
        try:
            for work in app.program_of(apps.app_with_tasks(backend)).workers:
                check_django_pools(work.jobs, WorkerSettings(**work.options).concurrency)
        except AcemqError as error:
            raise CommandError(str(error), returncode=2) from error
        if databases and named_app() is None:  # The checks have imported the views, and an App with them.
            self.stderr.write("No handler and no relay will run. Name the App of the project in the setting ACEMQ_APP.")
        connections.close_all()  # This thread does not use the connections of the checks and imports again.


def _with_program(words: list[str], backend: str) -> list[str]:
    """Name the project behind the name of the command, unless the user has given `--app`."""
    import_module("acemq.cli.commands")  # This registers the options.
    program = program_of(backend) if words[0] in ("jobs", "schedules") else f"{apps.__name__}:{backend}"
    for end in range(len(words), 0, -1):
        command = " ".join(words[:end])
        if command in ("run", "asyncapi", "jobs work"):
            return [*words[:end], program, *words[end:]]
        if "app" in SHARED_OPTIONS.get(command, ()):
            is_given = any(each.partition("=")[0] == "--app" for each in words)
            return words if is_given else [*words[:end], "--app", program, *words[end:]]
    return words


def _as_typed(backend: str | None, step: str) -> str:
    option = "" if backend is None else f" --backend {backend}"
    return f"python manage.py acemq{option}{_PROGRAM.sub('', step.removeprefix('acemq'))}"
