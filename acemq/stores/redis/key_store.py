"""The base of the stores in Redis: their options, the prefix of their keys, and their connections."""

import asyncio
from collections.abc import Mapping
from datetime import timedelta
from functools import partial
from math import ceil
from typing import Self, TypedDict

from acemq._drivers.credentials import as_source
from acemq._drivers.redis import LossGuard, RedisAddress, RedisClient, check_prefix, parse
from acemq._util.urls import tls_hint
from acemq.core.clock import Duration, check_duration
from acemq.core.security import CredentialsSource, Tls
from acemq.errors import ConfigurationError

_LONGEST_DURATION = timedelta(days=365_000)
"""Longer times are cut to this one, so that the numbers of Lua hold them exactly."""
_FLAGS = {"true": True, "1": True, "yes": True, "false": False, "0": False, "no": False}


class RedisKeyOptions(TypedDict, total=False):
    prefix: str
    """First part of all keys. Default: `acemq`."""
    allow_loss: bool
    """Accept a server without an append-only file, which loses data in a crash. Default: `False`."""
    allow_eviction: bool
    """Accept a server that deletes keys when its memory is full. Implies `allow_loss`. Default: `False`."""
    tls: Tls | None
    credentials: CredentialsSource | None
    sentinel_credentials: CredentialsSource | None


class RedisKeyStore:
    """Connects at the first call, and again after a loss. Each event loop gets connections of its own."""

    def __init__(
        self, url: str | RedisAddress, kind: str, options: RedisKeyOptions, *, has_expiring_data: bool = True
    ) -> None:
        address, query = (url, dict[str, str]()) if isinstance(url, RedisAddress) else parse(url)
        _refuse_unknown("option", set(options), set(RedisKeyOptions.__annotations__))
        _refuse_unknown("query key", set(query), {"prefix", "allow_loss", "allow_eviction"})
        self._prefix = f"{check_prefix(options.get('prefix', query.get('prefix', 'acemq')))}:{kind}:"
        self._make_client = partial(
            RedisClient,
            address,
            name=f"acemq-{kind}",
            tls=options.get("tls"),
            credentials=as_source(options.get("credentials")),
            sentinel_credentials=as_source(options.get("sentinel_credentials")),
            loss_guard=LossGuard(is_loss_allowed=_read_flag("allow_loss", options, query)),
            allow_eviction=_read_flag("allow_eviction", options, query),
            has_expiring_data=has_expiring_data,
        )
        self._endpoint = self._make_client().address.endpoint  # a client checks its options
        self._clients: dict[asyncio.AbstractEventLoop, RedisClient] = {}

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self._endpoint} {self._prefix}>"

    async def __aenter__(self) -> Self:
        """Connect now, so that a wrong URL or an unsuitable server fails at the start of the program."""
        try:
            await self._client().open()
        except BaseException:
            await self.close()
            raise
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def check_server(self) -> None:
        """Raise `ConfigurationError` for an unsuitable server. This leaves no connection open."""
        client = self._make_client()
        try:
            await client.open()
        finally:
            await client.close()

    async def close(self) -> None:
        """Close the connections of the running event loop. A later call connects again."""
        client = self._clients.pop(asyncio.get_running_loop(), None)
        if client is not None:
            await client.close()

    def _client(self) -> RedisClient:
        # A store is often a variable of a module, which threads and forked workers share.
        loop = asyncio.get_running_loop()
        if loop not in self._clients:
            for other in tuple(self._clients):
                if other.is_closed():
                    self._clients.pop(other, None)
            self._clients[loop] = self._make_client()
        return self._clients[loop]


def check_milliseconds(option: str, duration: Duration) -> int:
    """Return a positive duration in milliseconds, rounded up."""
    return ceil(min(check_duration(option, duration), _LONGEST_DURATION) / timedelta(milliseconds=1))


def _read_flag(name: str, options: Mapping[str, object], query: Mapping[str, str]) -> bool:
    flag = options.get(name, _FLAGS.get(query.get(name, "false").lower()))
    if not isinstance(flag, bool):
        raise ConfigurationError(f"{name} must be true or false")
    return flag


def _refuse_unknown(what: str, given: set[str], known: set[str]) -> None:
    if unknown := given - known:
        hint = tls_hint(min(unknown))
        raise ConfigurationError(
            f"{what} {min(unknown)!r} of this store is unknown; known are {', '.join(sorted(known))}{hint}"
        )
