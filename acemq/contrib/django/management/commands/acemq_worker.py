"""`manage.py acemq_worker`: `acemq jobs work` for the tasks of the project."""

import logging
from argparse import SUPPRESS, ArgumentParser
from contextlib import suppress
from typing import Any

from django.core.management.base import BaseCommand, CommandError
from django.db import Error, connections

from acemq.contrib.django.management.running import add_backend_option, needing_cli, program_of, run_acemq
from acemq.contrib.django.project import project_of
from acemq.errors import AcemqError


class Command(BaseCommand):
    help = "Run tasks and schedules until SIGTERM or Ctrl-C. Running tasks finish; a second signal cancels them."

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument("queues", nargs="*", metavar="QUEUE", help="Default: all queues of the backend.")
        add_backend_option(parser)
        for option in _options_of_worker():
            kind: dict[str, Any] = {"action": "store_true"} if option.is_flag else {"metavar": option.metavar}
            if option.is_flag or not option.default:
                text = option.help
            else:
                text = f"{option.help} Default: {option.default}."
            parser.add_argument(*option.opts, dest=option.name, help=SUPPRESS if option.hidden else text, **kind)

    def handle(self, *args: object, **options: Any) -> None:
        try:
            project = project_of(options["backend"])
            project.import_tasks()
        except AcemqError as error:
            raise CommandError(str(error), returncode=2) from error
        queues = options["queues"] or project.queues()
        with suppress(AcemqError, Error):  # the worker reports a database that is away, or not migrated
            for task in project.unknown_tasks(queues) if options["parent"] is None else ():
                self.stderr.write(
                    f"Jobs wait for {task!r}, which is no task here; define it in a module `tasks`, "
                    "or list its module as 'imports' in OPTIONS of TASKS."
                )
        connections.close_all()  # This thread does not use the connections of the checks and imports again.
        words = ["jobs", "work", program_of(project.alias), *queues]
        for option in _options_of_worker():
            if (value := options[option.name]) is not None and value is not False:
                words.append(option.opts[0] if option.is_flag else f"{option.opts[0]}={value}")
        if not options["verbosity"]:  # Django logs two lines for each task
            logging.getLogger("django.tasks").setLevel(logging.WARNING)
        run_acemq(words)


def _options_of_worker() -> list[Any]:
    with needing_cli():
        from typer.main import get_command

        from acemq.cli.jobs.working import commands

    return [each for each in get_command(commands).params if each.param_type_name == "option" and each.expose_value]
