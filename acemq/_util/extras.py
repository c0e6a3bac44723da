"""Tells whether the packages of an extra are installed, without importing them."""

import re
import sys
from importlib.util import find_spec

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
    if sys.modules.get(package) is None and find_spec(package) is None:
        return False
    from importlib import metadata  # It would make `import acemq` noticeably slower.

    try:
        return not is_older(metadata.version(package), oldest)
    except metadata.PackageNotFoundError:  # A bundled program may have no metadata.
        return True


def _numbers(version: str) -> list[int]:
    return [int(number) for number in re.findall(r"\d+", version)]
