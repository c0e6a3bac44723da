"""`manage.py acemq`: the commands `acemq jobs` and `acemq schedules` on the store of the project."""

from __future__ import annotations

from argparse import REMAINDER, ArgumentParser
from typing import Any

from django.core.management.base import BaseCommand

from acemq.contrib.django.management.running import add_backend_option, program_of, run_acemq


class Command(BaseCommand):
    help = "Look at jobs and schedules, and repair them. Example: manage.py acemq jobs ls"
    requires_system_checks = ()

    def add_arguments(self, parser: ArgumentParser) -> None:
        add_backend_option(parser)
        parser.add_argument("group", choices=("jobs", "schedules"), help="Alone, it lists its commands.")
        parser.add_argument("words", nargs=REMAINDER, help="A command and its options.")

    def handle(self, *args: object, **options: Any) -> None:
        words = options["words"]
        run_acemq([options["group"], *words, *(["--app", program_of(options["backend"])] if words else [])])
