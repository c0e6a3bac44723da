"""The app `acemq.contrib.django`: it has the commands, and `migrate` creates its tables."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import suppress
from traceback import walk_stack
from typing import Any, TextIO

from django.apps import AppConfig
from django.db.models.signals import post_migrate, pre_migrate

from acemq.contrib.django.children import set_up_in_children
from acemq.contrib.django.permissions import create_permissions_last
from acemq.contrib.django.project import projects
from acemq.contrib.django.store import DjangoJobStore
from acemq.errors import SchemaMissingError

_FLUSH = "django.core.management.commands.flush"


class AcemqConfig(AppConfig):
    name = "acemq.contrib.django"
    label = verbose_name = "acemq"

    def ready(self) -> None:
        set_up_in_children()
        pre_migrate.connect(_create_tables, sender=self)
        post_migrate.connect(_empty_tables_at_flush, sender=self)
        post_migrate.connect(create_permissions_last)

    def get_models(self, *_: object, **__: object) -> Iterator[Any]:
        """The models of the admin have no tables, so `migrate`, `dumpdata` and their like must not see them."""
        return iter(())


def _create_tables(using: str, verbosity: int, stdout: TextIO | None = None, **_: object) -> None:
    """No migration does this: settings name the tables, and the migrations of other apps may enqueue jobs."""
    for store in _stores_in(using):
        if store.database.create_tables() and verbosity:
            (stdout or sys.stdout).write("  Created the tables for the jobs of acemq.\n")


def _empty_tables_at_flush(using: str, **_: object) -> None:
    """`flush` empties only the tables of models, and resets their ids. A job that stayed would then name another row.

    Only the stack tells `flush` from a migration that sends the signal by itself.
    """
    if any(frame.f_globals.get("__name__") == _FLUSH for frame, _line in walk_stack(None)):
        for store in _stores_in(using):
            with suppress(SchemaMissingError):
                store.database.empty_tables()


def _stores_in(alias: str) -> list[DjangoJobStore]:
    return [each.store for each in projects() if each.store.is_in_database and each.store.alias == alias]
