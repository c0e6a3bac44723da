"""The entries of the setting `TASKS`. Reading them makes no project, and needs no task API in Django."""

from collections.abc import Mapping
from typing import Any

from django.conf import settings
from django.utils.module_loading import import_string

DEFAULT_BACKEND = "default"


class AcemqBackend:
    """Base of `TaskBackend`. It marks the entries that belong to acemq."""


def entries() -> Mapping[str, Mapping[str, Any]]:
    return getattr(settings, "TASKS", {})


def aliases() -> list[str]:
    """Return the aliases in `TASKS` whose backend is that of acemq."""
    return [alias for alias, entry in entries().items() if issubclass(import_string(entry["BACKEND"]), AcemqBackend)]


def options_of(alias: str) -> Mapping[str, Any]:
    """Return the `OPTIONS` of an entry, as the settings have them now."""
    options: Mapping[str, Any] = entries().get(alias, {}).get("OPTIONS", {})
    return options
