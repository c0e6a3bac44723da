"""Finds the primary of a key: the server of the URL, the one that sentinels name, or a node of a cluster."""

from __future__ import annotations

import asyncio
import random
from bisect import bisect_right
from contextlib import suppress

from redis.crc import key_slot

from acemq.errors import AcemqError, ConfigurationError
from acemq.transport import NotConnected

from .address import RedisAddress, RedisNode
from .connector import RedisConnector, listen_on
from .errors import ReplyLost, with_tls_advice
from .server import read_info

SENTINEL_PAUSE_SECONDS = 1.0
"""Pause before listening to the next sentinel."""


class RedisPrimaries:
    def __init__(self, address: RedisAddress, connector: RedisConnector) -> None:
        self._address = address
        self._connector = connector
        self._sources = list(address.nodes)
        """Nodes that can name the primaries. One that fails moves to the end."""
        self._first_slots = [0]
        self.nodes = [address.nodes[0]]
        """The primary of each range of slots."""

    def of(self, key: str | bytes) -> RedisNode:
        if len(self.nodes) == 1:
            return self.nodes[0]
        slot = key_slot(key.encode() if isinstance(key, str) else key)
        return self.nodes[bisect_right(self._first_slots, slot) - 1]

    async def refresh(self) -> None:
        """Ask one sentinel or node after the other, until one names the primaries."""
        if self._address.mode == "standalone":
            return None
        ask = self._ask_sentinel if self._address.mode == "sentinel" else self._ask_cluster
        failures: list[AcemqError] = []
        for node in tuple(self._sources):
            # Moved first: the caller's time limit may end while a frozen node is asked.
            self._sources.sort(key=node.__eq__)
            try:
                await ask(node)
            except (NotConnected, ReplyLost, ConfigurationError) as error:
                failures.append(error)
            else:
                return self._sources.sort(key=node.__ne__)
        if all(isinstance(error, ConfigurationError) for error in failures):
            raise failures[0]
        hosts = [str(node) for node in self._sources]
        reasons = (with_tls_advice(error, is_encrypted=self._address.is_encrypted) for error in failures)
        raise NotConnected("; ".join(reasons), hosts=hosts, last=str(failures[-1]))

    def ask_last(self, node: RedisNode) -> None:
        """Prefer the other nodes, in a random order: some of them may be cut off together with this one."""
        random.shuffle(self._sources)
        self._sources.sort(key=node.__eq__)

    async def follow_sentinels(self) -> None:
        """Leave a primary as soon as a sentinel announces another one.

        The old primary may accept writes for several more seconds, and discards them when it becomes a replica.
        """
        while True:
            with suppress(AcemqError):  # commands report an outage; without sentinels the primary stays
                await self.refresh()
                connection = await self._connector.connect_sentinel(self._sources[0])
                await listen_on(connection, "+switch-master", self._on_switch, lambda: None)
            await asyncio.sleep(SENTINEL_PAUSE_SECONDS)

    def _on_switch(self, message: bytes) -> None:
        service, *_, host, port = message.decode().split()
        if service == self._address.service:
            self._replace({0: RedisNode(host, int(port))})

    async def _ask_sentinel(self, node: RedisNode) -> None:
        service = self._address.service
        connection = await self._connector.connect_sentinel(node)
        try:
            await read_info(connection, "sentinel")
            found = await connection.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", service)
        finally:
            connection.abort()
        if not found:
            raise ConfigurationError(f"the sentinel at {node} has no service {service!r}; SENTINEL MASTERS lists them")
        self._replace({0: RedisNode(found[0].decode(), int(found[1]))})

    async def _ask_cluster(self, node: RedisNode) -> None:
        connection = await self._connector.connect(node)
        try:
            await read_info(connection, "cluster")
            ranges = await connection.call("CLUSTER", "SLOTS")
        finally:
            connection.abort()
        if not ranges:
            raise NotConnected(f"the cluster of Redis at {node} has assigned no slots")
        # A node without a host is on the host that was asked.
        shards = {
            first_slot: [RedisNode((host or b"").decode() or node.host, port) for host, port, *_ in members]
            for first_slot, _, *members in ranges
        }
        self._replace({first_slot: members[0] for first_slot, members in shards.items()})
        # After a failover, a former replica may be the only known node that still runs.
        replicas = (replica for members in shards.values() for replica in members[1:])
        self._sources = list(dict.fromkeys((*self.nodes, *self._address.nodes, *replicas)))

    def _replace(self, by_first_slot: dict[int, RedisNode]) -> None:
        for former in set(self.nodes).difference(by_first_slot.values()):
            self._connector.abort(former, "another server has become the primary")
        self._first_slots = sorted(by_first_slot)
        self.nodes = [by_first_slot[slot] for slot in self._first_slots]
