"""Tells whether the packages of an extra are installed, without importing them."""

import re
from importlib.util import find_spec
lazy from importlib import metadata

OLDEST_VERSIONS = {
    "redis": {"redis": "5.0.1", "hiredis": "3.2"},
    "sql": {"sqlalchemy": "2", "greenlet": "1"},
}
"""The packages without which the stores of an extra cannot be imported."""


def has_extra(extra: str) -> bool:
    return all(_has_package(package, oldest) for package, oldest in OLDEST_VERSIONS[extra].items())


def is_older(version: str, than: str) -> bool:
    return _numbers(version) < _numbers(than)


def _has_package(package: str, oldest: str) -> bool:
    try:
        installed = metadata.distribution(package)
        found = find_spec(package)
    except metadata.PackageNotFoundError, ValueError:  # `find_spec` refuses a module that a test has made up.
        return False
    # A module of the program may hide the package that has its name.
    is_visible = found is not None and found.origin == str(installed.locate_file(f"{package}/__init__.py"))
    return is_visible and not is_older(installed.version, oldest)


def _numbers(version: str) -> list[int]:
    return [int(number) for number in re.findall(r"\d+", version)]
