"""Broker, database and topology of a command: from an option, a variable, or `[tool.acemq]` in pyproject.toml."""

import os
import sys
from collections.abc import Sequence
from importlib import import_module
from pathlib import Path
from typing import NamedTuple, cast
lazy import tomllib

from acemq._util.urls import read_variable, without_secrets
from acemq.core.topology import Topology
from acemq.core.transport_registry import is_database
from acemq.errors import ConfigurationError
lazy from acemq.app import App, program_of
lazy from acemq.app.parts import Part

URL_VARIABLE = "ACEMQ_URL"
TOPOLOGY_VARIABLE = "ACEMQ_TOPOLOGY"
DATABASE_VARIABLE = "ACEMQ_DATABASE_URL"
JOBS_VARIABLE = "ACEMQ_JOBS_URL"


def named_broker_url() -> str | None:
    return read_variable(URL_VARIABLE) or _project_setting("url")


def _named_jobs_url() -> str | None:
    return read_variable(JOBS_VARIABLE) or _project_setting("jobs")


def named_database_url() -> str | None:
    return read_variable(DATABASE_VARIABLE) or _project_setting("database")


def broker_url(given: str | None, *, creates_tables: bool = False, flags: str = "--url") -> str:
    """Return the URL with which a command connects. Raises `ConfigurationError` if there is none.

    A database gets no tables from a command, unless `creates_tables`.
    """
    if not (url := given or named_broker_url()):
        raise ConfigurationError(
            f"no broker is named; give {flags}, set {URL_VARIABLE}, or write url under [tool.acemq] in pyproject.toml"
        )
    if creates_tables or not is_database(url):
        return url
    where, _, query = url.partition("?")
    kept = [key for key in query.split("&") if key and not key.startswith("create_schema=")]
    return f"{where}?{'&'.join((*kept, 'create_schema=false'))}"


def unnamed_database(flags: str) -> ConfigurationError:
    return ConfigurationError(
        f"no database is named; give {flags}, set {DATABASE_VARIABLE}, or write database under [tool.acemq] in "
        "pyproject.toml"
    )


class JobStoreUrl(NamedTuple):
    url: str
    is_option: bool
    """False: it is a setting, which the next command finds by itself."""
    is_for_jobs: bool
    """False: it is the URL of the database, which need not have tables for jobs."""


def find_job_store(*, jobs: str | None, database: str | None = None) -> JobStoreUrl | None:
    """Return the job store of a command. Each argument is an option of that command.

    The commands for jobs and tables have only one store, so they pass their `--database` as `jobs`. In the others, it
    names the outbox, and yields to the setting for jobs.
    """
    if url := jobs or _named_jobs_url():
        return JobStoreUrl(url, is_option=bool(jobs), is_for_jobs=True)
    if url := database or named_database_url():
        return JobStoreUrl(url, is_option=bool(database), is_for_jobs=False)
    return None


def find_topology(option: str | None, url: str | None) -> Topology | None:
    """Load the topology that `module:name` names: a `Topology`, a function that returns one, or an `App`.

    `url` is the broker of the command, on which the topology of an `App` can depend. Returns `None` if none is named.
    """
    where = _named_topology(option)
    return _load_topology(where, url)[0] if where else None


def require_topology(option: str | None, url: str | None) -> tuple[Topology, Sequence[Part]]:
    """Return the topology as `find_topology` does, together with the parts of an `App`."""
    where = _named_topology(option)
    if not where:
        raise ConfigurationError(
            f"no topology is named; give --app or --topology module:name, set {TOPOLOGY_VARIABLE}, "
            "or write topology under [tool.acemq] in pyproject.toml"
        )
    return _load_topology(where, url)


def _named_topology(option: str | None) -> str | None:
    return option or read_variable(TOPOLOGY_VARIABLE) or _project_setting("topology")


def _load_topology(where: str, url: str | None) -> tuple[Topology, Sequence[Part]]:
    module, colon, name = where.partition(":")
    if not (module and colon and name):
        raise ConfigurationError(f"topology {where!r} must be module:name, for example shop.queues:topology")
    if os.getcwd() not in sys.path:
        sys.path.insert(0, os.getcwd())  # `python -m` does the same, so that the program in this folder is found.
    try:
        found: object = import_module(module)
        for part in name.split("."):
            found = getattr(found, part)
        if callable(found):
            found = found()
        if not isinstance(found, Topology) and isinstance(found, App):
            return program_of(found).topology_on(url), program_of(found).parts
    except Exception as error:
        text = without_secrets(f"{type(error).__name__}: {error}")
        raise ConfigurationError(f"topology {where!r} could not be loaded from here: {text}") from error
    if not isinstance(found, Topology):
        raise ConfigurationError(
            f"{where!r} has the type {type(found).__name__}; name your App, a Topology, or a function that returns one"
        )
    return found, ()


def _project_setting(name: str) -> str | None:
    try:
        value: object = tomllib.loads(Path("pyproject.toml").read_text("utf-8-sig"))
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
