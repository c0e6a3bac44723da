"""Tells whether the packages of an extra are installed and new enough. Another package may have installed them."""

import re
from importlib import import_module
from importlib.util import find_spec
lazy from importlib import metadata

from acemq.errors import MissingExtraError

OLDEST_VERSIONS = {
    "redis": {"redis": "8.2.1", "hiredis": "3.5"},
    "sql": {"sqlalchemy": "2.1.11", "greenlet": "1"},
}
"""The packages without which the stores of an extra cannot be imported."""


def has_extra(extra: str) -> bool:
    """Whether the extra can be used. This imports none of its packages."""
    return all(_has_package(package, oldest) for package, oldest in OLDEST_VERSIONS[extra].items())


def check_extra(extra: str, what: str) -> None:
    """Import the packages of the extra that `what` needs, and refuse one that is missing or too old."""
    for package, oldest in OLDEST_VERSIONS[extra].items():
        try:
            found: str = import_module(package).__version__
        except ImportError, AttributeError:  # the second for a folder of the program that has this name
            raise MissingExtraError(what, extra) from None
        if _is_older(found, oldest):
            raise MissingExtraError(f"the package {package} {found} is older than {oldest}, so {what}", extra)


def _is_older(version: str, than: str) -> bool:
    return _numbers(version) < _numbers(than)


def _has_package(package: str, oldest: str) -> bool:
    try:
        installed = metadata.distribution(package)
        found = find_spec(package)
    except metadata.PackageNotFoundError, ValueError:  # `find_spec` refuses a module that a test has made up.
        return False
    # A module of the program may hide the package that has its name.
    is_visible = found is not None and found.origin == str(installed.locate_file(f"{package}/__init__.py"))
    return is_visible and not _is_older(installed.version, oldest)


def _numbers(version: str) -> list[int]:
    return [int(number) for number in re.findall(r"\d+", version)]
