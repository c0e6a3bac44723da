"""The app `acemq.contrib.django`: it has the commands, and `migrate` creates its tables."""

import os
import sys
from collections.abc import Iterator
from contextlib import suppress
from importlib import import_module
from traceback import walk_stack
from typing import Any, TextIO

from django.apps import AppConfig
from django.apps import apps as installed
from django.core import checks
from django.db import connections, router
from django.db.models.signals import post_migrate, pre_migrate

from acemq.contrib.django.children import set_up_in_children
from acemq.contrib.django.environment import is_testing
from acemq.contrib.django.project import main_project, projects
from acemq.contrib.django.service import databases, named_app
from acemq.contrib.django.store import DjangoJobStore
from acemq.errors import ConfigurationError, SchemaMissingError
from acemq.jobs import Jobs

_FLUSH = "django.core.management.commands.flush"


class AcemqConfig(AppConfig):
    name = "acemq.contrib.django"
    label = verbose_name = "acemq"

    def ready(self) -> None:
        self._real_databases = _real_databases()
        set_up_in_children()
        checks.register(_check_named_app)
        pre_migrate.connect(_create_tables, sender=self)
        post_migrate.connect(_create_message_tables, sender=self)
        post_migrate.connect(_empty_tables_at_flush, sender=self)
        post_migrate.connect(_create_permissions_last)

    def get_models(self, *_: object, **__: object) -> Iterator[Any]:
        """The models of the admin have no tables, so `migrate`, `dumpdata` and their like must not see them."""
        return iter(())

    def all_jobs(self) -> list[Jobs]:
        """Return the `Jobs` of all backends with their tasks, for commands that were given only an `App`."""
        found = list(dict.fromkeys((main_project(), *projects())))
        for project in found:
            project.import_tasks()
        return [project.jobs for project in found]

    def is_closed_to_test(self, database: str) -> bool:
        """Whether a test runs, and this name or file is that of a database which its runner replaces."""
        return is_testing() and os.path.realpath(database) in self._real_databases


def _real_databases() -> set[str]:
    """A test runner later overwrites these names. Each is read as a path, which leaves those of servers distinct."""
    entries = connections.settings.values()
    return {os.path.realpath(each["NAME"]) for each in entries if each["NAME"] and each["NAME"] != each["TEST"]["NAME"]}


def _check_named_app(**_: object) -> list[checks.Error]:
    try:
        named_app()
    except (ConfigurationError, ImportError) as error:
        return [checks.Error(f"the App of ACEMQ_APP cannot be loaded: {error}", id="acemq.E003")]
    return []


def _create_message_tables(using: str, verbosity: int, stdout: TextIO | None = None, **_: object) -> None:
    """Create the tables of the `App`.

    This comes after the migrations, because a project may have one that creates the outbox.
    """
    named_app()
    if using in databases and databases[using].create_tables() and verbosity:
        (stdout or sys.stdout).write("  Created the tables for the messages of acemq.\n")


def _create_tables(using: str, verbosity: int, stdout: TextIO | None = None, **_: object) -> None:
    """Create the tables of the jobs.

    No migration does this: settings name the tables, and the migrations of other apps may enqueue jobs.
    """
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
        if using in databases:
            databases[using].empty_tables()


def _stores_in(alias: str) -> list[DjangoJobStore]:
    return [each.store for each in projects() if each.store.is_in_database and each.store.alias == alias]


def _create_permissions_last(app_config: AppConfig, using: str, apps: Any = installed, **options: Any) -> None:
    """Create the permissions for the admin after those of all other apps.

    In its turn among the apps, acemq would shift the ids that the fixtures of a project give to permissions.
    This receives `post_migrate`, which Django sends for each app that has models.
    """
    last = [each for each in installed.get_app_configs() if each.models_module][-1]
    if app_config is not last or not all(map(installed.is_installed, ("django.contrib.admin", "acemq.contrib.django"))):
        return
    try:
        content_types = apps.get_model("contenttypes.ContentType")
        permissions = apps.get_model("auth.Permission")
    except LookupError:  # they are not migrated yet
        return
    if not router.allow_migrate_model(using, permissions):
        return
    # Django's own receiver may come after this one.
    import_module("django.contrib.auth.management").create_permissions(last, using=using, apps=apps, **options)
    for name, model in installed.get_app_config("acemq").models.items():
        kind, _ = content_types.objects.using(using).get_or_create(app_label="acemq", model=name)
        for action in model._meta.default_permissions:
            names = {"codename": f"{action}_{name}", "defaults": {"name": f"Can {action} {name}"}}
            permissions.objects.using(using).get_or_create(content_type=kind, **names)
