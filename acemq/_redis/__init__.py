"""Code that the Redis transport and the Redis stores share. Importing it needs the extra `redis`."""

from importlib.util import find_spec

from acemq.errors import MissingExtraError

if find_spec("redis") is None:
    raise MissingExtraError("Redis", "redis")

from .address import RedisAddress, check_prefix, parse
from .client import RedisClient
from .connection import Argument, RedisConnection
from .errors import CommandRefused, ForeignKeyFound, ReplyLost
from .scripts import LuaScript
from .server import RedisFacts

__all__ = [
    "Argument",
    "CommandRefused",
    "ForeignKeyFound",
    "LuaScript",
    "RedisAddress",
    "RedisClient",
    "RedisConnection",
    "RedisFacts",
    "ReplyLost",
    "check_prefix",
    "parse",
]
