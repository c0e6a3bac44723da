"""Broker, database and topology of a command: from an option, a variable, or `[tool.acemq]` in pyproject.toml."""

from __future__ import annotations

import os
import sys
from importlib import import_module
from pathlib import Path
from typing import cast

from acemq._urls import without_secrets
from acemq.errors import ConfigurationError
from acemq.topology import Topology
from acemq.transports.registry import is_database

URL_VARIABLE, TOPOLOGY_VARIABLE = "ACEMQ_URL", "ACEMQ_TOPOLOGY"
DATABASE_VARIABLE, JOBS_VARIABLE = "ACEMQ_DATABASE_URL", "ACEMQ_JOBS_URL"


def named_broker_url() -> str | None:
    return os.environ.get(URL_VARIABLE) or _project_setting("url")


def named_jobs_url() -> str | None:
    return os.environ.get(JOBS_VARIABLE) or _project_setting("jobs")


def named_database_url() -> str | None:
    return os.environ.get(DATABASE_VARIABLE) or _project_setting("database")


def broker_url(option: str | None, *, creates_tables: bool = False) -> str:
    """Return the URL of the broker. Raises `ConfigurationError` if none is given.

    A database gets no tables from a command, unless `creates_tables`.
    """
    url = option or named_broker_url()
    if not url:
        raise ConfigurationError(
            f"no broker is named; give --url, set {URL_VARIABLE}, or write url under [tool.acemq] in pyproject.toml"
        )
    if creates_tables or not is_database(url):
        return url
    where, _, query = url.partition("?")
    kept = [key for key in query.split("&") if key and not key.startswith("create_schema=")]
    return f"{where}?{'&'.join((*kept, 'create_schema=false'))}"


def database_url(option: str | None, flags: str = "--database") -> str:
    """Return the URL of the database. Raises `ConfigurationError` if none is given."""
    url = option or named_database_url()
    if not url:
        raise ConfigurationError(
            f"no database is named; give {flags}, set {DATABASE_VARIABLE}, or write database under [tool.acemq] in "
            "pyproject.toml"
        )
    return url


def jobs_url(option: str | None) -> str:
    """Return the URL of the job store. Default: the database. Raises `ConfigurationError` if neither is given."""
    url = option or named_jobs_url() or named_database_url()
    if not url:
        raise ConfigurationError(
            f"no job store is named; give --jobs or --app, set {JOBS_VARIABLE}, or write jobs under [tool.acemq] in "
            "pyproject.toml"
        )
    return url


def find_topology(option: str | None) -> Topology | None:
    """Load the topology that `module:name` names: a `Topology`, a function that returns one, or an `App`.

    `None`: not given.
    """
    where = option or os.environ.get(TOPOLOGY_VARIABLE) or _project_setting("topology")
    return _load_topology(where) if where else None


def require_topology(option: str | None) -> Topology:
    topology = find_topology(option)
    if topology is None:
        raise ConfigurationError(
            f"no topology is named; give --topology module:name, set {TOPOLOGY_VARIABLE}, "
            "or write topology under [tool.acemq] in pyproject.toml"
        )
    return topology


def _load_topology(where: str) -> Topology:
    module, colon, name = where.partition(":")
    if not (module and colon and name):
        raise ConfigurationError(f"topology {where!r} must be module:name, for example shop.queues:topology")
    if os.getcwd() not in sys.path:
        sys.path.insert(0, os.getcwd())  # as `python -m` does, so that the program in this folder is found
    try:
        found: object = import_module(module)
        for part in name.split("."):
            found = getattr(found, part)
        if callable(found):
            found = found()
        if not isinstance(found, Topology):
            from acemq.app import App, program_of  # which most commands do not need

            found = program_of(found).topology if isinstance(found, App) else found
    except Exception as error:
        text = without_secrets(f"{type(error).__name__}: {error}")
        raise ConfigurationError(f"topology {where!r} could not be loaded from here: {text}") from error
    if not isinstance(found, Topology):
        raise ConfigurationError(
            f"{where!r} has the type {type(found).__name__}; name your App, a Topology, or a function that returns one"
        )
    return found


def _project_setting(name: str) -> str | None:
    import tomllib  # 15 ms that `acemq run` rarely needs

    try:
        value: object = tomllib.loads(Path("pyproject.toml").read_text("utf-8"))
    except FileNotFoundError:
        return None
    except (OSError, ValueError) as error:
        raise ConfigurationError(f"pyproject.toml cannot be read: {error}") from error
    for key in ("tool", "acemq", name):
        if value is None:
            return None
        if not isinstance(value, dict):
            raise ConfigurationError(f"[tool.acemq] in pyproject.toml must be a table; write {name} on a line below it")
        value = cast("dict[str, object]", value).get(key)
    if value is not None and not isinstance(value, str):
        raise ConfigurationError(f"[tool.acemq] {name} in pyproject.toml must be text")
    return value
