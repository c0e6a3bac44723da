"""Keeps the topology on the server, and declares again what the server has lost.

On a cluster, a queue's declaration and its keys are on different nodes, so each change has two steps. A client that
finds the first step without the second completes it.
"""

import asyncio
import logging
from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from secrets import token_hex
from typing import Any, cast

import msgspec

from acemq._drivers.redis import Argument, ForeignKeyFound, LuaScript
from acemq._util.aio import side_by_side
from acemq.core.topology import Binding, ExchangeKind, Finding, Topology, check_drift, without, without_binding
from acemq.core.transport import AccessDenied, ApplyMode, ExchangeMissing, Kind, QueueMissing, TransportError
from acemq.transports.base.topology import (
    TopologySnapshot,
    as_created,
    check_bindings,
    decode_queue,
    encode_queue,
    find_differences,
    is_private,
    private_part,
)

from . import scripts
from .attempts import Attempts
from .keys import RedisQueue, topology_key
from .reconnector import RedisReconnector

log = logging.getLogger("acemq.redis")

MAX_CONCURRENT_QUEUES = 50
"""Queues whose keys a declaration checks or creates at once."""

OWNER_LEASE_SECONDS = 60
"""A private queue stays this long after the last renewal of its owner's marker."""


class RedisTopology:
    """Each client counts its declarations in its marker. A lower count shows that the server has lost some.

    Every method makes one attempt, and can be repeated.
    """

    def __init__(self, server: RedisReconnector, on_change: Callable[[], None]) -> None:
        self._server = server
        self._on_change = on_change
        self._prefix = server.options.prefix
        self._marker = RedisMarker(server)
        self.client_id = self._marker.client_id
        self.key = topology_key(self._prefix, "declarations")
        self.stored = StoredTopology(self._prefix, {})
        self.applied = Topology()
        """The topology that this client has declared."""
        self.waiting_bindings: set[Binding] = set()
        """Lost bindings whose queue or exchange another program has yet to declare again."""
        self._declarations = 0
        self._has_lost_declarations = False
        self._lock = asyncio.Lock()

    async def refresh(self) -> StoredTopology:
        """Return the current topology, with all that this client has declared and the server has lost."""
        await self._load()
        if self._lost_part() is not None:
            async with self._lock:
                await self._restore()
        return self.stored

    async def repair(self, name: str) -> RedisQueue:
        """Return a queue for which a script has found no keys, ready for use. Raises `QueueMissing`."""
        attempts = Attempts()
        while not await self._create_keys(queue := (await self.refresh()).queue(name)):
            await attempts.again()
        return queue

    async def run_on(self, name: str, script: LuaScript, *arguments: Argument) -> Any:
        """Run a script on a queue. Raises `QueueMissing`."""
        queue = self.stored.queues.get(name) or await self.repair(name)
        attempts = Attempts()
        while (result := await self._server.run(script, queue.keys, (*queue.arguments, *arguments))) is None:
            await attempts.again()
            queue = await self.repair(name)
        return result

    async def apply(self, topology: Topology, mode: ApplyMode) -> list[Finding]:
        attempts = Attempts()
        while True:
            stored = await self.refresh()
            for queue in topology.queues:
                await self.check_access(queue.name)
            findings = list(find_differences(topology, stored))
            if mode is not ApplyMode.REPORT:
                check_drift(findings, nor_missing=mode is ApplyMode.VERIFY)
            if mode is not ApplyMode.CREATE:
                return findings
            check_bindings(topology, stored.queues, stored.exchanges)
            async with self._lock:
                if await self._declare(topology, stored):
                    self._remember(topology)
                    return as_created(findings)
            await attempts.again()

    async def delete(self, kind: Kind, name: str, *, only_if_empty: bool = False) -> bool:
        attempts = Attempts()
        while True:
            try:
                queue = await self.repair(name) if kind == "queue" else None
            except QueueMissing:
                return False
            async with self._lock:
                if queue is None:
                    await self._load()
                    is_deleted: bool | None = await self._undeclare(field_name(kind, name))
                else:
                    is_deleted = await self.delete_queue(queue, only_if_empty=only_if_empty)
                if is_deleted:
                    self.applied = without(self.applied, kind, name)
                    self.waiting_bindings.intersection_update(self.applied.bindings)
                if is_deleted is not None:
                    return is_deleted
            await attempts.again()

    async def unbind(self, binding: Binding) -> bool:
        await self.refresh()
        async with self._lock:
            was_bound = await self._undeclare(field_name("binding", binding.queue, binding.exchange, binding.key))
            self.applied = without_binding(self.applied, binding)
            self.waiting_bindings.discard(binding)
        return was_bound

    async def delete_queue(self, queue: RedisQueue, *, only_if_empty: bool = False) -> bool | None:
        """Return whether the queue was deleted. `None`: the keys do not belong to this declaration."""
        result = await self._server.run(scripts.DELETE_QUEUE, queue.keys, (*queue.arguments, int(only_if_empty)))
        if result:
            await self._undeclare_queue(queue)
        return None if result is None else bool(result)

    # Private queues

    async def check_access(self, name: str) -> None:
        """Refuse a queue that is exclusive to another client which is still running."""
        queue = self.stored.queues.get(name)
        if queue is not None and queue.queue.exclusive:
            others = [owner for owner in self.stored.owners.get(name, ()) if owner != self.client_id]
            if await self._marker.running_among(others):
                raise AccessDenied(f"queue {name!r} is exclusive to another connection")

    async def delete_ownerless(self, names: Collection[str]) -> None:
        """Delete those of these private queues whose owners have all ended."""
        stored = self.stored
        running = await self._marker.running_among({owner for name in names for owner in stored.owners.get(name, ())})
        for name in names:
            # A queue on a node that is down must not keep the others. The next cleanup finds it again.
            with suppress(TransportError):
                if (
                    name in stored.queues
                    and name in stored.owners
                    and self.stored.owners.get(name) == stored.owners[name]
                ):
                    await self._remove_ended_owners(stored.queues[name], stored.owners[name], running)

    async def _remove_ended_owners(self, queue: RedisQueue, owners: list[str], running: set[str]) -> None:
        if not running.isdisjoint(owners):
            for owner in set(owners) - running:
                await self._undeclare(field_name("owner", queue.name, owner))
        elif is_private(queue.queue) and await self._create_keys(queue):
            await self.delete_queue(queue)

    async def renew(self) -> None:
        """Show that this client is still running."""
        if self._declarations:
            await self._marker.run(scripts.RENEW_MARKER)

    async def leave(self) -> None:
        """Delete this client's marker, and its private queues that have no other owner."""
        if self._declarations:
            private = private_part(self.applied)
            self.applied = Topology()
            await self._marker.run(scripts.REMOVE_MARKER)
            if private.queues:
                await self._load()
                await self.delete_ownerless([queue.name for queue in private.queues])

    # Steps

    async def _load(self) -> None:
        expected = self._declarations
        found, version, words = await self._marker.run(scripts.LOAD_TOPOLOGY, self.stored.version)
        if found < expected == self._declarations:
            self._declarations = found
            self._has_lost_declarations = True
        if words is not None and version != self.stored.version:
            try:
                self.stored = StoredTopology(self._prefix, dict(zip(words[::2], words[1::2], strict=True)), self.stored)
            except ValueError as error:
                raise ForeignKeyFound(f"another program has written to {self.key}; use another prefix=") from error
            self._on_change()

    def _lost_part(self) -> Topology | None:
        if self._has_lost_declarations:
            return self.applied
        if ready := tuple(each for each in self.waiting_bindings if self._has_ends(each, Topology())):
            return Topology(bindings=ready)
        private = private_part(self.applied)
        is_owner = all(self.client_id in self.stored.owners.get(queue.name, ()) for queue in private.queues)
        return None if is_owner else private

    async def _restore(self) -> None:
        attempts = Attempts()
        while (lost := self._lost_part()) is not None:
            await attempts.again()
            bindings = tuple(each for each in lost.bindings if self._has_ends(each, lost))
            possible = Topology(exchanges=lost.exchanges, queues=lost.queues, bindings=bindings)
            if await self._declare(possible, self.stored):
                if self._has_lost_declarations:
                    self._server.report_restore()
                if self._has_lost_declarations or not lost.queues:  # waiting bindings are the rest of a loss
                    log.warning("%s has lost declarations of this program; they were made again", self._server.name)
                else:
                    log.warning(
                        "another program has removed a private queue of this one from %s, as happens after a minute in "
                        "which a program is frozen or cut off; it is declared again, and other queues are not affected",
                        self._server.name,
                    )
                self._has_lost_declarations = False
                self.waiting_bindings = self.waiting_bindings.union(lost.bindings).difference(bindings)

    def _has_ends(self, binding: Binding, topology: Topology) -> bool:
        try:
            one = Topology(exchanges=topology.exchanges, queues=topology.queues, bindings=(binding,))
            check_bindings(one, self.stored.queues, self.stored.exchanges)
        except QueueMissing, ExchangeMissing:
            return False
        return True

    def _remember(self, topology: Topology) -> None:
        # Another client may have deleted an object, and this one has now declared it with other options.
        applied = self.applied
        self.applied = Topology(
            exchanges=tuple({each.name: each for each in (*applied.exchanges, *topology.exchanges)}.values()),
            queues=tuple({each.name: each for each in (*applied.queues, *topology.queues)}.values()),
            bindings=tuple(dict.fromkeys((*applied.bindings, *topology.bindings))),
        )

    async def _declare(self, topology: Topology, stored: StoredTopology) -> bool:
        """Create what `stored` lacks. Returns False if another client has changed one of the objects meanwhile."""
        version = token_hex(8)
        count = self._declarations + 1
        new = [RedisQueue(self._prefix, queue, version) for queue in topology.queues if queue.name not in stored.queues]
        await side_by_side(self._check_keys, new, most=MAX_CONCURRENT_QUEUES)
        changes = stored.changes_for(topology, self.client_id, version)
        if is_written := await self._marker.run(scripts.DECLARE, version, count, *changes):
            self._declarations = count
        await self._load()
        if not is_written:
            return False
        declared = [self.stored.queues[queue.name] for queue in topology.queues if queue.name in self.stored.queues]
        have_keys = await side_by_side(self._create_keys, declared, most=MAX_CONCURRENT_QUEUES)
        return sum(have_keys) == len(topology.queues) and self._declarations == count

    async def _check_keys(self, queue: RedisQueue) -> None:
        """Raise if another program uses the keys of a new queue."""
        await self._server.run(scripts.CREATE_QUEUE, queue.keys, (*queue.arguments, "check"))

    async def _create_keys(self, queue: RedisQueue) -> bool:
        """Return False if the queue was being deleted, and complete that."""
        if await self._server.run(scripts.CREATE_QUEUE, queue.keys, (*queue.arguments, "create")) != b"deleted":
            return True
        await self._undeclare_queue(queue)
        return False

    async def _undeclare_queue(self, queue: RedisQueue) -> None:
        if self.stored.queues.get(queue.name) is queue:
            await self._undeclare(field_name("queue", queue.name))
        await self._server.run(scripts.EXPIRE_MARK, queue.keys, queue.arguments)

    async def _undeclare(self, field: bytes) -> bool:
        arguments = (token_hex(8), field, self.stored.fields.get(field, b""))
        is_removed = await self._server.run(scripts.UNDECLARE, (self.key,), arguments)
        await self._load()
        return bool(is_removed)


def field_name(*parts: str) -> bytes:
    return msgspec.json.encode(parts)


class StoredTopology(TopologySnapshot[RedisQueue]):
    """The topology at one version, stored as the fields of one hash. The name of a field is a JSON array.

    ["exchange", name]                      its kind
    ["queue", name]                         its id, a space, and its options
    ["binding", queue, exchange, pattern]   1
    ["owner", queue, client]                1, for each client that has declared a private queue
    version                                 a random text that each change replaces
    """

    def __init__(self, prefix: str, fields: Mapping[bytes, bytes], earlier: StoredTopology | None = None) -> None:
        """A queue that has not changed since `earlier` stays the same object."""
        self.fields = fields
        self.version = fields.get(b"version", b"")
        self.owners: dict[str, list[str]] = {}
        queues: dict[str, RedisQueue] = {}
        exchanges: dict[str, ExchangeKind] = {}
        bindings: list[tuple[str, str, str]] = []
        for field, value in fields.items():
            match [] if field == b"version" else msgspec.json.decode(field, type=list[str]):
                case ["queue", name] if earlier is not None and earlier.fields.get(field) == value:
                    queues[name] = earlier.queues[name]
                case ["queue", name]:
                    queue_id, _, options = value.decode().partition(" ")
                    queues[name] = RedisQueue(prefix, decode_queue(name, options), queue_id)
                case ["exchange", name]:
                    exchanges[name] = cast("ExchangeKind", value.decode())
                case ["binding", queue, exchange, pattern]:
                    bindings.append((exchange, pattern, queue))
                case ["owner", queue, client]:
                    self.owners.setdefault(queue, []).append(client)
                case _:
                    pass  # the version, or a field of a newer release
        super().__init__(queues, exchanges, bindings)

    def queue(self, name: str) -> RedisQueue:
        if name not in self.queues:
            raise QueueMissing(f"there is no queue {name!r}")
        return self.queues[name]

    def changes_for(self, topology: Topology, client: str, queue_id: str) -> list[bytes]:
        """Return the arguments of `declare.lua`: each field that the topology needs, its value now, and a new one."""
        wanted: dict[bytes, str] = {}
        for binding in topology.bindings:
            wanted[field_name("binding", binding.queue, binding.exchange, binding.key)] = "1"
            wanted[field_name("queue", binding.queue)] = wanted[field_name("exchange", binding.exchange)] = ""
        for exchange in topology.exchanges:
            wanted[field_name("exchange", exchange.name)] = exchange.kind
        for queue in topology.queues:
            wanted[field_name("queue", queue.name)] = f"{queue_id} {encode_queue(queue)}"
            if is_private(queue):
                wanted[field_name("owner", queue.name, client)] = "1"
        return [word for field, new in wanted.items() for word in (field, self.fields.get(field, b""), new.encode())]


class RedisMarker:
    """The marker of a client: how many declarations it has made, and when it last showed that it runs."""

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
