"""Finds the primary of a key: the server of the URL, the one that sentinels name, or a node of a cluster."""

import asyncio
import logging
import random
from bisect import bisect_right
from collections import deque
from contextlib import suppress
from functools import partial

from redis.crc import key_slot

from acemq._util.aio import Pauses, mark_as_read
from acemq.core.transport import AccessDenied, NotConnected
from acemq.errors import AcemqError, ConfigurationError

from .address import RedisAddress, RedisNode
from .connector import RedisConnector, listen_on
from .errors import ReplyLost
from .server import read_info

log = logging.getLogger("acemq.redis")

ASK_NEXT_SECONDS = 0.5
"""A sentinel or node that is silent for this long may be frozen, so the next one is asked, too."""
SENTINEL_PAUSE_SECONDS = (1.0, 5.0)
"""First and longest pause before listening to the next sentinel."""
REFUSED_PAUSE_SECONDS = 30.0
"""Pause after a sentinel has refused the subscription."""

type Shards = dict[int, list[RedisNode]]
"""The primary and its replicas, by the first slot of their range."""


class RedisPrimaries:
    def __init__(self, address: RedisAddress, connector: RedisConnector) -> None:
        self._address = address
        self._connector = connector
        self._sources = list(address.nodes)
        """Nodes that can name the primaries. The one that has answered last is the first."""
        self._first_slots = [0]
        self.nodes = [address.nodes[0]]
        """The primary of each range of slots."""

    def of(self, key: str | bytes) -> RedisNode:
        if len(self.nodes) == 1:
            return self.nodes[0]
        slot = key_slot(key.encode() if isinstance(key, str) else key)
        return self.nodes[bisect_right(self._first_slots, slot) - 1]

    async def refresh(self) -> None:
        """Ask the sentinels or nodes for the primaries, and take the first answer."""
        if self._address.mode == "standalone":
            return
        source, shards = await self._first_answer()
        self._replace({first_slot: members[0] for first_slot, members in shards.items()})
        if self._address.mode == "cluster":
            # After a failover, a former replica may be the only known node that still runs.
            replicas = (replica for members in shards.values() for replica in members[1:])
            self._sources = list(dict.fromkeys((*self.nodes, *self._address.nodes, *replicas)))
        self._sources.sort(key=source.__ne__)

    async def _first_answer(self) -> tuple[RedisNode, Shards]:
        ask = self._ask_sentinel if self._address.mode == "sentinel" else self._ask_cluster
        unasked = deque(self._sources)
        asking: dict[asyncio.Task[Shards], RedisNode] = {}
        failures: list[AcemqError] = []
        try:
            while unasked or asking:
                if unasked:
                    node = unasked.popleft()
                    asking[asyncio.create_task(ask(node), name=f"acemq redis asks {node}")] = node
                patience = ASK_NEXT_SECONDS if unasked else None
                done, _ = await asyncio.wait(asking, timeout=patience, return_when=asyncio.FIRST_COMPLETED)
                for task in done:
                    try:
                        return asking.pop(task), task.result()
                    except (NotConnected, ReplyLost, ConfigurationError) as error:
                        failures.append(error)
        finally:
            for task in asking:
                task.cancel()
                task.add_done_callback(mark_as_read)
            if asking:
                await asyncio.wait(asking)
        if all(isinstance(error, ConfigurationError) for error in failures):
            raise failures[0]
        hosts = [str(node) for node in self._sources]
        raise NotConnected("; ".join(map(str, failures)), hosts=hosts, last=str(failures[-1]))

    def ask_last(self, node: RedisNode) -> None:
        """Prefer the other nodes, in a random order: some of them may be cut off together with this one."""
        random.shuffle(self._sources)
        self._sources.sort(key=node.__eq__)

    async def follow_sentinels(self) -> None:
        """Leave a primary as soon as a sentinel announces another one.

        The old primary may accept writes for several more seconds, and discards them when it becomes a replica.
        """
        pauses = Pauses(*SENTINEL_PAUSE_SECONDS)
        has_warned = False
        while True:
            with suppress(AcemqError):  # commands report an outage; without sentinels the primary stays
                await self.refresh()
                connection = await self._connector.connect_sentinel(self._sources[0])
                try:
                    await listen_on(connection, "+switch-master", self._on_switch, pauses.reset)
                except AccessDenied:
                    if not has_warned:
                        has_warned = True
                        log.warning(
                            "the sentinel at %s refuses to announce failovers, so a former primary can get writes "
                            "that are lost. Give its user the rights +subscribe and &+switch-master",
                            connection.node,
                        )
                    await asyncio.sleep(REFUSED_PAUSE_SECONDS)
            await asyncio.sleep(pauses.next())

    def _on_switch(self, message: bytes) -> None:
        service, *_, host, port = message.decode().split()
        if service == self._address.service:
            self._replace({0: RedisNode(host, int(port))})

    async def _ask_sentinel(self, node: RedisNode) -> Shards:
        service = self._address.service
        connection = await self._connector.connect_sentinel(node)
        try:
            found = await connection.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", service)
        except AccessDenied:
            with suppress(AccessDenied):  # INFO only tells whether this is another kind of server
                await read_info(connection, "sentinel")
            raise
        finally:
            connection.abort()
        if not found:
            raise ConfigurationError(f"the sentinel at {node} has no service {service!r}; SENTINEL MASTERS lists them")
        return {0: [RedisNode(found[0].decode(), int(found[1]))]}

    async def _ask_cluster(self, node: RedisNode) -> Shards:
        connection = await self._connector.connect(node, partial(read_info, expected="cluster"))
        try:
            ranges = await connection.call("CLUSTER", "SLOTS")
        finally:
            connection.abort()
        if not ranges:
            raise NotConnected(f"the cluster of Redis at {node} has assigned no slots")
        # A node without a host is on the host that was asked.
        return {
            first_slot: [RedisNode((host or b"").decode() or node.host, port) for host, port, *_ in members]
            for first_slot, _, *members in ranges
        }

    def _replace(self, by_first_slot: dict[int, RedisNode]) -> None:
        for former in set(self.nodes).difference(by_first_slot.values()):
            self._connector.abort(former, "another server has become the primary")
        self._first_slots = sorted(by_first_slot)
        self.nodes = [by_first_slot[slot] for slot in self._first_slots]
