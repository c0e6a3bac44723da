"""Remembers why the server refuses publishes, and finds out when it accepts them again."""

import asyncio
import logging
from collections.abc import Callable
from contextlib import suppress

from acemq._drivers.redis import RedisClient, RedisConnection
from acemq.core.transport import Blocked
from acemq.errors import AcemqError
from acemq.transports.base.events import TimedEvent

from .entries import milliseconds
from .keys import RedisQueue
from .reconnector import RedisReconnector

log = logging.getLogger("acemq.redis")

PROBE_SECONDS = 1.0


class RedisBlocks:
    def __init__(self, server: RedisReconnector, client: RedisClient, on_change: Callable[[], None]) -> None:
        """`client` is that of the publisher."""
        self._server, self._client, self._on_change = server, client, on_change
        self.lack_of_replicas: Blocked | None = None
        """While it is set, the server would take messages that cannot be confirmed. Each retry would add a copy."""
        self._probe_keys: dict[str, bytes] = {}
        """An unused key on the node that refuses, by the reason, which names that node."""
        self._is_blocked = TimedEvent()

    @property
    def of_all(self) -> str | None:
        """Why all publishes are refused."""
        if self.lack_of_replicas is not None:
            return str(self.lack_of_replicas)
        return None if self._server.has_shards else next(iter(self._probe_keys), None)

    @property
    def of_shards(self) -> str | None:
        """Why publishes to the queues of some shards are refused."""
        if self._server.has_shards and self._probe_keys:
            return "; ".join(self._probe_keys)
        return None

    def report(self, error: Blocked, queue: RedisQueue) -> None:
        if str(error) not in self._probe_keys:
            log.warning("publishes are refused: %s", error)
            self._probe_keys[str(error)] = queue.key("unused")
            self._is_blocked.set()
            self._on_change()

    def report_lack_of_replicas(self, queue: RedisQueue) -> None:
        wanted = self._server.options.replicas
        text = f"Redis at {self._server.name} has fewer replicas that answer than replicas={wanted}; start a replica"
        self.lack_of_replicas = Blocked(text)
        self.report(self.lack_of_replicas, queue)

    async def count_replicas(self, connection: RedisConnection) -> int:
        """Wait until enough replicas have the writes of this connection, and return how many have them."""
        wanted = self._server.options.replicas
        wait = self._server.options.replica_wait
        found: int = await connection.call("WAIT", wanted, milliseconds(wait), blocks=wait.total_seconds())
        return found

    async def keep_probing(self) -> None:
        while True:
            await self._is_blocked.wait()
            await asyncio.sleep(PROBE_SECONDS)
            for reason, key in list(self._probe_keys.items()):
                with suppress(AcemqError):  # it is still blocked, or the state shows an outage
                    if self._server.is_connected and await self._accepts_writes(key):
                        self._end(reason)

    async def _accepts_writes(self, key: bytes) -> bool:
        # A real write, because WAIT after none also counts a replica that has stopped answering.
        connection = await self._client.connection_for(key)
        await self._client.call("SET", key, "", "PX", 1, key=key)
        wanted = self._server.options.replicas
        return not wanted or await self.count_replicas(connection) >= wanted

    def _end(self, reason: str) -> None:
        del self._probe_keys[reason]
        self.lack_of_replicas = None if reason == str(self.lack_of_replicas) else self.lack_of_replicas
        if not self._probe_keys:
            log.info("%s accepts publishes again", self._server.name)
            self._is_blocked.clear()
        self._on_change()
