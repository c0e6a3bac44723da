"""Refuses a redis-py or hiredis that is missing or too old. Another package may have installed it."""

import re
from importlib import import_module

from acemq.errors import MissingExtraError

OLDEST_VERSIONS = {"redis": "5.0.1", "hiredis": "3.2"}
"""The lower bounds of the extra `redis`."""


def check_packages() -> None:
    for package, oldest in OLDEST_VERSIONS.items():
        try:
            found: str = import_module(package).__version__
        except (ImportError, AttributeError):  # the second for a folder of the program that has this name
            raise MissingExtraError("Redis", "redis") from None
        if _numbers(found) < _numbers(oldest):
            raise MissingExtraError(f"the package {package} {found} is older than {oldest}, so Redis", "redis")


def _numbers(version: str) -> list[int]:
    return [int(number) for number in re.findall(r"\d+", version)]
