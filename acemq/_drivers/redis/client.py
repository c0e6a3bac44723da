"""Runs commands and scripts on the primary of their keys.

It uses the connections of redis-py, and not its clients. Those do not say whether a failed command was sent, need a
connection for each concurrent command, and take no TLS context.
"""

import asyncio
import logging
import random
import time
from bisect import bisect_right
from collections import deque
from collections.abc import Callable, Coroutine, Sequence
from contextlib import suppress
from contextvars import Context
from functools import partial
from typing import Any

from redis import exceptions
from redis.crc import key_slot

from acemq._util.aio import Pauses, mark_as_read, supervise
from acemq.core.security import CredentialsSource, Tls
from acemq.core.transport import AccessDenied, NotConnected
from acemq.errors import AcemqError, ConfigurationError

from .address import RedisAddress, RedisNode
from .connection import Argument, RedisConnection, check_private_names
from .connector import RedisConnector, listen_on
from .errors import ReplyLost, error_code
from .scripts import LuaScript
from .server import LossGuard, RedisFacts, check_primary, read_info, refuse_eviction

log = logging.getLogger("acemq.redis")

MAX_REDIRECTS = 20
MAX_IDLE_CONNECTIONS = 16
REFRESH_SECONDS = 0.5
"""While a node of a cluster is down, the others are asked this often for its successor."""
MIGRATION_PAUSE_SECONDS = 0.05
"""Pause while the keys of a script are on two nodes, because their slot is moving."""

ASK_NEXT_SECONDS = 0.5
"""A sentinel or node that is silent for this long may be frozen, so the next one is asked, too."""
SENTINEL_PAUSE_SECONDS = (1.0, 5.0)
"""First and longest pause before listening to the next sentinel."""
REFUSED_PAUSE_SECONDS = 30.0
"""Pause after a sentinel has refused the subscription."""

type Shards = dict[int, list[RedisNode]]
"""The primary and its replicas, by the first slot of their range."""


class RedisClient:
    """Client of a single server, of the primary that sentinels name, or of a cluster. Creating it does no I/O.

    A call connects if necessary, and each new connection to a primary is checked. A command is repeated only after a
    reply that says it did not run. Calls may be cancelled. Replies are plain RESP2: bytes, int, list or `None`.

    The command did not run after `NotConnected`, `Blocked` (memory or disk is full), `ServerTooOld` and
    `ConfigurationError`. It may have run after `ReplyLost`. `AccessDenied` and `CommandRefused` can end a script.
    """

    def __init__(
        self,
        address: RedisAddress,
        *,
        name: str = "acemq",
        tls: Tls | None = None,
        credentials: CredentialsSource | None = None,
        sentinel_credentials: CredentialsSource | None = None,
        loss_guard: LossGuard | None = None,
        allow_eviction: bool = False,
        has_expiring_data: bool = False,
        check: Callable[[RedisFacts], None] = lambda _: None,
        on_lost: Callable[[str], None] | None = None,
    ) -> None:
        """`check` raises to refuse a primary. `on_lost` gets the reason when the shared connection to one has ended.

        `loss_guard`: refuses a server without an append-only file, unless `allow_eviction` accepts losses anyway.
        `has_expiring_data`: keys that matter have a time to live, so the `volatile-*` policies would delete them.
        """
        check_private_names()
        self.address = address
        self._allow_eviction = allow_eviction
        self._has_expiring_data = has_expiring_data
        self._loss_guard = loss_guard or LossGuard(is_loss_allowed=True)
        self._check = check
        self._on_lost = on_lost
        self._connector = RedisConnector(
            address, name=name, tls=tls, credentials=credentials, sentinel_credentials=sentinel_credentials
        )
        self._primaries = RedisPrimaries(address, self._connector)
        self._shared: dict[RedisNode, RedisConnection] = {}
        self._facts: dict[RedisNode, RedisFacts] = {}
        self._tasks: dict[RedisNode | str, asyncio.Task[Any]] = {}
        self._idle: list[RedisConnection] = []
        self._refreshed_at = 0.0
        self._is_ended = False

    @property
    def is_connected(self) -> bool:
        """Whether it has a connection to at least one primary."""
        return any(connection.lost is None for connection in self._shared.values())

    async def open(self) -> RedisFacts:
        """Connect to the primaries that can be reached. Returns the facts of the one that keeps the least."""
        self._connector.forget_failures()
        await self._once("refresh", self._primaries.refresh)
        nodes = set(self._primaries.nodes)
        for node in tuple(nodes):
            try:
                await self._connection_to(node)
            except NotConnected:
                nodes.remove(node)
                if not nodes:
                    raise
        self._loss_guard.end()
        return min((self._facts[node] for node in nodes), key=lambda facts: facts.safety)

    async def close(self, *, for_good: bool = False) -> None:
        """End all connections and tasks. A later call connects again, or with `for_good` raises `NotConnected`."""
        self._is_ended = self._is_ended or for_good
        tasks = list(self._tasks.values())
        self._tasks.clear()
        self._shared.clear()
        for task in tasks:
            task.cancel()
        await self._connector.close()
        if tasks:
            await asyncio.wait(tasks)

    def ping(self) -> None:
        """Make each connection to a primary end unless it gets a reply."""
        for connection in self._shared.values():
            connection.send("PING")

    async def call(self, *command: Argument, key: str | bytes = "") -> Any:
        """Return the reply to a command that does not block. `key` chooses the node of a cluster."""
        return await self._execute(key, None, command)

    async def run(self, script: LuaScript, keys: Sequence[str | bytes], arguments: Sequence[Argument] = ()) -> Any:
        """Return the result of a script. It needs at least one key, and all keys need the same hash tag."""
        return await self._execute(keys[0], script, (len(keys), *keys, *arguments))

    async def connect(self, key: str | bytes = "") -> RedisConnection:
        """Return a connection for blocking commands to the primary of a key. `abort` it, or `put_back`."""
        node = (await self.connection_for(key)).node
        for connection in self._idle:
            if connection.node == node and connection.lost is None:
                self._idle.remove(connection)
                return connection
        return await self._connector.connect(node)

    def put_back(self, connection: RedisConnection) -> None:
        """Keep a connection that awaits no reply for the next `connect`."""
        self._idle.append(connection)
        if len(self._idle) > MAX_IDLE_CONNECTIONS:
            self._idle.pop(0).abort()

    async def listen(self, channel: str, on_message: Callable[[bytes], None], on_ready: Callable[[], None]) -> None:
        """Subscribe, call `on_ready`, and pass on messages until the connection is lost, which raises."""
        await listen_on(await self.connect(channel), channel, on_message, on_ready)

    async def _execute(self, key: str | bytes, script: LuaScript | None, words: Sequence[Argument]) -> Any:
        connection = await self.connection_for(key)
        redirects = 0
        while True:
            loaded = connection.scripts
            reply = await (connection.send(*words) if script is None else connection.send_script(script, words))
            if not isinstance(reply, Exception):
                return reply
            code = error_code(reply) if isinstance(reply, exceptions.RedisError) else ""
            redirects += 1
            if code == "READONLY":
                self._connector.abort(connection.node, "the server has become a replica")
            elif code == "CLUSTERDOWN":  # the node may be cut off from the others, and have a successor there
                self._primaries.ask_last(connection.node)
                await self._refresh_if_due()
            if code not in ("NOSCRIPT", "MOVED", "ASK", "TRYAGAIN") or redirects > MAX_REDIRECTS:
                connection.fail(reply)
            if code == "NOSCRIPT":
                if connection.scripts is loaded:  # otherwise another call has noticed this flush
                    connection.scripts = set()
            elif code == "MOVED":
                await self._once("refresh", self._primaries.refresh)
            elif code == "TRYAGAIN":
                await asyncio.sleep(MIGRATION_PAUSE_SECONDS)
            if code in ("MOVED", "ASK"):
                host, _, port = str(reply).split()[-1].rpartition(":")
                connection = await self._connection_to(RedisNode(host or connection.node.host, int(port)))
            else:
                connection = await self.connection_for(key)
            if code == "ASK":
                connection.send("ASKING")

    async def connection_for(self, key: str | bytes) -> RedisConnection:
        """Return the connection that all commands for the primary of a key share."""
        connection = self._shared.get(self._primaries.of(key))
        if connection is not None and connection.lost is None:
            return connection
        await self._refresh_if_due()
        connection = await self._connection_to(self._primaries.of(key))
        self._loss_guard.end()
        return connection

    async def _refresh_if_due(self) -> None:
        if not self.is_connected or time.monotonic() >= self._refreshed_at + REFRESH_SECONDS:
            self._refreshed_at = time.monotonic()
            await self._once("refresh", self._primaries.refresh)

    async def _connection_to(self, node: RedisNode) -> RedisConnection:
        connection = self._shared.get(node)
        if connection is not None and connection.lost is None:
            return connection
        opened: RedisConnection = await self._once(node, lambda: self._open_shared(node))
        return opened

    async def _open_shared(self, node: RedisNode) -> RedisConnection:
        async def check(connection: RedisConnection) -> None:
            facts = self._facts[node] = await check_primary(connection, self.address.mode)
            self._check(facts)
            if not self._allow_eviction:
                refuse_eviction(node, facts, has_expiring_data=self._has_expiring_data)
                self._loss_guard.check(node, facts)

        connection = await self._connector.connect(node, check)
        self._shared[node] = connection
        connection.reader.add_done_callback(lambda _: self._report_loss(connection))
        if self.address.mode == "sentinel" and "sentinels" not in self._tasks:
            self._tasks["sentinels"] = supervise(self._primaries.follow_sentinels, "acemq redis sentinels")
        return connection

    def _report_loss(self, connection: RedisConnection) -> None:
        # An event loop that ends cancels all tasks. That is no outage: closing connects again to return deliveries.
        if self._on_lost is not None and connection.node in self._shared and not connection.reader.cancelled():
            self._on_lost(f"the connection to Redis at {connection.node} has ended: {connection.lost}")

    async def _once(self, name: RedisNode | str, work: Callable[[], Coroutine[Any, Any, Any]]) -> Any:
        """Run work in one task for all concurrent callers."""
        closed = NotConnected(f"the client of Redis at {self.address.endpoint} was closed")
        if self._is_ended:
            raise closed
        task = self._tasks.get(name)
        if task is None or task.done():
            task = self._tasks[name] = asyncio.create_task(work(), name=f"acemq redis {name}", context=Context())
            task.add_done_callback(mark_as_read)
        await asyncio.wait([task])
        if task.cancelled() or name not in self._tasks:
            raise closed
        return task.result()


class RedisPrimaries:
    """Finds the primary of a key: the server of the URL, the one that sentinels name, or a node of a cluster."""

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
