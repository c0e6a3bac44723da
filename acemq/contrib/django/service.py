"""The `App` of a project, which the setting `ACEMQ_APP` names."""

from importlib import import_module
from typing import Protocol

from django.conf import settings

from acemq.app import App
from acemq.errors import ConfigurationError


class AppTables(Protocol):
    """The tables of an `App` in one of Django's databases, as `migrate` and `flush` use them."""

    def create_tables(self) -> bool: ...

    def empty_tables(self) -> None: ...


databases: dict[str, AppTables] = {}
"""The databases of the imported apps, by alias. `migrate` creates their tables."""


def named_app() -> App | None:
    """Import the `App` of the settings, and with it its handlers. `None`: the project has none."""
    path: object = getattr(settings, "ACEMQ_APP", None)
    if path is None:
        return None
    found: object = None
    if isinstance(path, str):
        module, _, name = path.replace(":", ".").rpartition(".")
        found = module and getattr(import_module(module), name, None)
    if not isinstance(found, App):
        raise ConfigurationError(f"ACEMQ_APP={path!r} names no App; give its dotted path, such as 'shop.messages.app'")
    return found
