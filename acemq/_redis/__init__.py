"""Code that the Redis transport and the Redis stores share. Importing it needs the extra `redis`."""

from acemq.errors import MissingExtraError

try:
    from redis import VERSION, __version__  # pyright: ignore[reportUnknownVariableType]
except ImportError:  # also for a folder of the program that has this name
    raise MissingExtraError("Redis", "redis") from None
if VERSION[:2] < (8, 2):  # other libraries, such as arq, install an older one
    raise MissingExtraError(f"redis-py {__version__} is older than 8.2, so Redis", "redis")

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
