"""The marker of a client: how many declarations it has made, and when it last showed that it runs."""

from __future__ import annotations

from collections.abc import Collection
from secrets import token_hex
from typing import Any

from acemq._drivers.redis import Argument, LuaScript

from . import scripts
from .keys import topology_key
from .reconnector import RedisReconnector

OWNER_LEASE_SECONDS = 60
"""A private queue stays this long after the last renewal of its owner's marker."""
_SIGN_OF_LIFE_SECONDS = 7 * 24 * 3600
"""Version 0.1 knows a running client only by the time to live of a key, which each renewal sets to this."""


class RedisMarker:
    def __init__(self, server: RedisReconnector) -> None:
        self._server = server
        self._prefix = server.options.prefix
        self.client_id = token_hex(8)
        shared = (topology_key(self._prefix, name) for name in ("declarations", "markers", "renewals"))
        self._keys = (*shared, self._sign_of_life(self.client_id))

    async def run(self, script: LuaScript, *arguments: Argument) -> Any:
        """Run a script that begins with `markers.lua`."""
        return await self._server.run(script, self._keys, (self.client_id, *arguments))

    async def running_among(self, clients: Collection[str]) -> set[str]:
        if not clients:
            return set()
        renewed: list[bytes] = await self.run(scripts.RUNNING_CLIENTS, OWNER_LEASE_SECONDS)
        running = {each.decode() for each in renewed}.intersection(clients)
        for client in set(clients) - running:
            key = self._sign_of_life(client)
            if await self._server.client.call("TTL", key, key=key) > _SIGN_OF_LIFE_SECONDS - OWNER_LEASE_SECONDS:
                running.add(client)
        return running

    def _sign_of_life(self, client: str) -> str:
        return topology_key(self._prefix, f"client:{client}")
