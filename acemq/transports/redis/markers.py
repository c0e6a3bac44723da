"""The marker of a client: how many declarations it has made, and when it last showed that it runs."""

from collections.abc import Collection
from secrets import token_hex
from typing import Any

from acemq._drivers.redis import Argument, LuaScript

from . import scripts
from .keys import topology_key
from .reconnector import RedisReconnector

OWNER_LEASE_SECONDS = 60
"""A private queue stays this long after the last renewal of its owner's marker."""


class RedisMarker:
    def __init__(self, server: RedisReconnector) -> None:
        self._server = server
        self.client_id = token_hex(8)
        prefix = server.options.prefix
        self._keys = tuple(topology_key(prefix, name) for name in ("declarations", "markers", "renewals"))

    async def run(self, script: LuaScript, *arguments: Argument) -> Any:
        """Run a script that begins with `markers.lua`."""
        return await self._server.run(script, self._keys, (self.client_id, *arguments))

    async def running_among(self, clients: Collection[str]) -> set[str]:
        if not clients:
            return set()
        renewed: list[bytes] = await self.run(scripts.RUNNING_CLIENTS, OWNER_LEASE_SECONDS)
        return {each.decode() for each in renewed}.intersection(clients)
