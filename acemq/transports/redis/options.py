"""Options of the transport, from keywords and from the query of the URL."""

from collections.abc import Callable, Mapping
from datetime import timedelta

import msgspec
from msgspec.structs import replace

from acemq._drivers.credentials import as_source
from acemq._drivers.redis import LossGuard, RedisAddress, RedisClient, check_prefix
from acemq._util.urls import parse_bool, parse_number
from acemq.core.clock import SYSTEM, Clock, check_duration
from acemq.core.retry import Backoff
from acemq.core.security import CredentialsSource, Tls
from acemq.core.transport import TransportState
from acemq.errors import ConfigurationError
from acemq.transports.base.options import (
    COMMON_CHECKS,
    OptionCheck,
    QueryParser,
    check_between,
    keep_text,
    merge_options,
    parse_seconds,
)

MAX_MESSAGE_BYTES = 256 * 1024 * 1024
"""Half of what Redis accepts by default as one argument, so that a copy with more headers fits."""
LONGEST_REPLICA_WAIT = timedelta(seconds=5)


class RedisOptions(msgspec.Struct, frozen=True, kw_only=True):
    """Options of the transport. Those from `prefix` on can also stand in the query of the URL."""

    name: str = "acemq"
    clock: Clock = SYSTEM
    reconnect: Backoff = Backoff()
    on_change: Callable[[TransportState], None] | None = None
    credentials: CredentialsSource | None = None
    tls: Tls | None = None
    sentinel_credentials: CredentialsSource | None = None
    """User and password of the sentinels. Default: those of the primary, if a sentinel asks for any."""
    prefix: str = "acemq"
    """First part of each key."""
    lease: timedelta = timedelta(seconds=30)
    """Time after which an unacknowledged message is delivered again, unless its lease is renewed."""
    max_message: int = 16 * 1024 * 1024
    """Largest message in bytes, headers included."""
    replicas: int = 0
    """Replicas that must have a message before its publish is confirmed. Not on a cluster."""
    replica_wait: timedelta = timedelta(seconds=1)
    """Longest wait for those replicas, up to 5 s. After it the publish fails, and the primary has the message."""
    allow_loss: bool = False
    """Accept `appendonly no`, with which a crash loses messages. `replicas` and `allow_eviction` accept it, too."""
    allow_eviction: bool = False
    """Accept the policies `allkeys-*`, with which full memory loses messages without an error."""


def read_options(address: RedisAddress, query: Mapping[str, str], given: Mapping[str, object]) -> RedisOptions:
    """Return the checked options. Refuses unknown ones by name."""
    options = merge_options(RedisOptions, "Redis", query, given, parsers=QUERY_PARSERS, checks=_OPTION_CHECKS)
    if options.replicas and address.mode == "cluster":
        raise ConfigurationError(
            "replicas= is not supported on a cluster; to limit losses, set min-replicas-to-write on its nodes "
            "(Redis 7 or newer)"
        )
    make_client(address, options)  # this checks TLS and credentials
    return replace(
        options,
        allow_loss=options.allow_loss or options.replicas > 0,
        tls=options.tls or address.tls,
        credentials=as_source(options.credentials),
        sentinel_credentials=as_source(options.sentinel_credentials),
    )


def make_client(
    address: RedisAddress,
    options: RedisOptions,
    on_lost: Callable[[str], None] | None = None,
    loss_guard: LossGuard | None = None,
) -> RedisClient:
    return RedisClient(
        address,
        name=options.name,
        tls=options.tls,
        credentials=options.credentials,
        sentinel_credentials=options.sentinel_credentials,
        loss_guard=loss_guard,
        allow_eviction=options.allow_eviction,
        on_lost=on_lost,
    )


def _check_replica_wait(option: str, value: object) -> timedelta:
    wait = check_duration(option, value)
    if wait > LONGEST_REPLICA_WAIT:
        raise ConfigurationError(f"{option}={wait} must be at most {LONGEST_REPLICA_WAIT}")
    return wait


def _check_bool(option: str, value: object) -> None:
    if not isinstance(value, bool):
        raise ConfigurationError(f"{option}={value!r} must be True or False")


QUERY_PARSERS: dict[str, QueryParser] = {
    "prefix": keep_text,
    "lease": parse_seconds,
    "max_message": parse_number,
    "replicas": parse_number,
    "replica_wait": parse_seconds,
    "allow_loss": parse_bool,
    "allow_eviction": parse_bool,
}

_OPTION_CHECKS: dict[str, OptionCheck] = {
    **COMMON_CHECKS,
    "prefix": lambda _, value: check_prefix(value),
    "max_message": check_between(1_024, MAX_MESSAGE_BYTES),
    "replicas": check_between(0, 100),
    "replica_wait": _check_replica_wait,
    "allow_loss": _check_bool,
    "allow_eviction": _check_bool,
}
