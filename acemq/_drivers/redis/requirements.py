"""Refuses a redis-py or hiredis that is missing or too old. Another package may have installed it."""

from importlib import import_module

from acemq._util.extras import OLDEST_VERSIONS, is_older
from acemq.errors import MissingExtraError


def check_packages() -> None:
    for package, oldest in OLDEST_VERSIONS["redis"].items():
        try:
            found: str = import_module(package).__version__
        except ImportError, AttributeError:  # the second for a folder of the program that has this name
            raise MissingExtraError("Redis", "redis") from None
        if is_older(found, oldest):
            raise MissingExtraError(f"the package {package} {found} is older than {oldest}, so Redis", "redis")
