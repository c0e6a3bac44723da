"""Code that the Redis transport and the Redis stores share. Importing it needs the extra `redis`."""

# ruff: noqa: E402 (the other modules need the packages)

from acemq._util.extras import check_extra

check_extra("redis", "Redis")

from .address import RedisAddress, check_prefix, parse
from .client import RedisClient
from .connection import Argument, RedisConnection
from .errors import CommandRefused, ForeignKeyFound, ReplyLost
from .scripts import LuaScript
from .server import LossGuard, RedisFacts

__all__ = [
    "Argument",
    "CommandRefused",
    "ForeignKeyFound",
    "LossGuard",
    "LuaScript",
    "RedisAddress",
    "RedisClient",
    "RedisConnection",
    "RedisFacts",
    "ReplyLost",
    "check_prefix",
    "parse",
]
