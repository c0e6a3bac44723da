"""Publishes messages to their queues. A write is repeated only if it certainly has not happened."""

import asyncio
import logging
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from itertools import batched

from acemq._drivers.redis import Argument, ForeignKeyFound, RedisClient, RedisConnection
from acemq._drivers.redis.errors import ReplyLost
from acemq.core.transport import (
    ROUTED,
    Blocked,
    ExchangeMissing,
    NotConnected,
    Published,
    PublishResult,
    QueueFull,
    QueueMissing,
    TimedOut,
    TransportError,
    Unroutable,
)
from acemq.errors import AcemqError, CapabilityError, ClosedError, ConfigurationError
from acemq.transports.base.events import Condition, TimedEvent

from . import scripts
from .batches import MAX_ITEMS_PER_SCRIPT, QueueBatches
from .entries import NewEntry, milliseconds, refused
from .keys import RedisQueue, topology_key
from .options import make_client
from .reconnector import RETRY_SECONDS, RedisReconnector
from .topology import RedisTopology

log = logging.getLogger("acemq.redis")

MAX_BYTES_PER_SCRIPT = 4 * 1024 * 1024
"""A larger message has a script of its own."""

_OUTDATED = refused(TimedOut("the topology has changed, and could not be read within the time"))
_UNSENT = refused(TimedOut("nothing was written within the time"))
_UNANSWERED = PublishResult(Published.FAILED, TimedOut("no answer within the time"))

type Progress = dict[NewEntry, dict[str, PublishResult]]
"""Results of each message by queue. The empty name has a result that concerns the whole message."""

PROBE_SECONDS = 1.0


class RedisPublisher:
    def __init__(
        self, server: RedisReconnector, topology: RedisTopology, expiring: ExpiringQueues, on_change: Callable[[], None]
    ) -> None:
        self._server = server
        self._topology = topology
        self._options = server.options
        self._expiring = expiring
        # WAIT blocks its connection, and consumers must not wait behind it.
        if self._options.replicas:
            self.client = make_client(server.client.address, self._options)
        else:
            self.client = server.client
        self.blocks = RedisBlocks(server, self.client, on_change)
        self.batches = QueueBatches(self._write, unsent=_UNSENT, unanswered=_UNANSWERED)
        self.outstanding = 0
        self._idle = Condition()

    async def publish(self, entries: Sequence[NewEntry], within: float) -> Sequence[PublishResult]:
        until = self._server.time() + within
        self.outstanding += len(entries)
        try:
            queue = self._only_queue(entries)
            if queue is None:
                return await self._publish({entry: {} for entry in entries}, until)
            results = await self.batches.submit(queue, entries, within)
            if results.count(ROUTED) == len(results):
                return results
            progress = {entry: {queue.name: result} for entry, result in zip(entries, results, strict=True)}
            return await self._publish(progress, until)
        finally:
            self.outstanding -= len(entries)
            if not self.outstanding:
                self._idle.notify_all()

    async def wait_idle(self) -> None:
        while self.outstanding:
            await self._idle.wait()

    def _only_queue(self, entries: Sequence[NewEntry]) -> RedisQueue | None:
        """Return the queue if all messages go to the same one and can be sent now. Most calls are of this kind."""
        stored = self._topology.stored
        exchange = entries[0].exchange
        key = entries[0].key
        queues = stored.queues_for(exchange, key)
        if (
            queues is None
            or len(queues) != 1
            or not self._server.is_connected
            or (exchange and self._server.has_shards)
        ):
            return None
        for entry in entries:
            if entry.key != key or entry.exchange != exchange or entry.priority:
                return None
            if exchange:
                entry.version = stored.version
        return queues[0]

    async def _publish(self, progress: Progress, until: float) -> list[PublishResult]:
        server = self._server
        pending = [entry for entry, results in progress.items() if not results or _can_retry(results)]
        needs_refresh = any(progress.values()) or not all(map(self._has_checked_route, pending))
        while pending:
            try:
                await server.wait_connected(until)
                if needs_refresh:
                    async with asyncio.timeout_at(until):
                        await server.retry(self._topology.refresh, until)
            except (TransportError, ClosedError, TimeoutError) as error:
                reason = NotConnected(str(error)) if isinstance(error, ClosedError) else error
                for entry in pending:
                    progress[entry] = progress[entry] or {
                        "": refused(reason) if isinstance(reason, AcemqError) else _UNSENT
                    }
                break
            groups = self._route(pending, progress, is_current=needs_refresh)
            answers = await self.batches.submit_all(groups, until - server.time())
            for (queue, entries), results in zip(groups.items(), answers, strict=True):
                for entry, result in zip(entries, results, strict=True):
                    progress[entry][queue.name] = result
            pending = [entry for entry in pending if _can_retry(progress[entry])]
            if pending and needs_refresh:
                if server.time() + 2 * RETRY_SECONDS >= until:
                    break
                await asyncio.sleep(RETRY_SECONDS)
            needs_refresh = True
        return [_combine(results) for results in progress.values()]

    def _has_checked_route(self, entry: NewEntry) -> bool:
        """Whether the message leads to a script that notices an outdated route."""
        queues = self._topology.stored.queues_for(entry.exchange, entry.key)
        return bool(queues) and _refusal(entry, queues) is None and not (entry.exchange and self._server.has_shards)

    def _route(
        self, entries: list[NewEntry], progress: Progress, *, is_current: bool
    ) -> dict[RedisQueue, list[NewEntry]]:
        """Return the messages that each queue still lacks. `is_current`: the topology was read during this call."""
        stored = self._topology.stored
        # All get the same version: if only some were sent again, their order would change.
        if not is_current and any(entry.exchange for entry in entries):
            version = stored.version
        else:
            version = b""
        groups: dict[RedisQueue, list[NewEntry]] = {}
        for entry in entries:
            entry.version = version
            final = progress[entry] = {name: each for name, each in progress[entry].items() if not _is_open(each)}
            queues = stored.queues_for(entry.exchange, entry.key)
            if not final and (refusal := _refusal(entry, queues)):
                final[""] = refusal
                continue
            for queue in queues or ():
                if queue.name not in final:
                    groups.setdefault(queue, []).append(entry)
        return groups

    async def _write(self, queue: RedisQueue, entries: list[NewEntry]) -> list[PublishResult]:
        if len(entries) == 1:
            return await self._write_part(queue, entries)
        results: list[PublishResult] = []
        for part in _split(entries):
            # Later messages must not pass one that will be sent again.
            is_stopped = results and _is_open(results[-1])
            if is_stopped:
                results += results[-1:] * len(part)
            else:
                results += await self._write_part(queue, part)
        return results

    async def _write_part(self, queue: RedisQueue, entries: list[NewEntry]) -> list[PublishResult]:
        if not self._server.is_connected:
            return [refused(NotConnected(f"no connection to {self._server.name}"))] * len(entries)
        if self.blocks.lack_of_replicas is not None:
            return [refused(self.blocks.lack_of_replicas)] * len(entries)
        ttl = queue.queue.ttl
        max_length = queue.queue.max_length
        arguments: list[Argument] = [*queue.arguments, max_length or b"0", milliseconds(ttl) if ttl else b"0"]
        version = b""
        expires = ttl is not None
        for entry in entries:
            version = version or entry.version
            expires = expires or entry.expires
            arguments.append(entry.version)
            arguments += entry.arguments
        keys = queue.publish_keys
        if version and not self._server.has_shards:
            keys += (self._topology.key.encode(),)
        try:
            connection = None
            if self._options.replicas:
                connection = await self.client.connection_for(keys[0])
            rejected: list[tuple[int, bytes]] | None = await self.client.run(scripts.PUBLISH, keys, arguments)
        except (NotConnected, Blocked, ForeignKeyFound, ConfigurationError) as error:
            if isinstance(error, Blocked):
                self.blocks.report(error, queue)
            return [refused(error if isinstance(error, TransportError) else NotConnected(str(error)))] * len(entries)
        except TransportError as error:
            return [_unknown(error)] * len(entries)
        finally:
            if expires:
                self._expiring.unlisted.add(queue.name)
        if rejected is None:
            return [await self._repair(queue)] * len(entries)
        results = [ROUTED if connection is None else await self._wait_for_replicas(connection, queue)] * len(entries)
        for index, reason in rejected:
            is_full = reason == b"full"
            if is_full:
                results[index] = refused(QueueFull(f"queue {queue.name!r} is at its max_length of {max_length}"))
            else:
                results[index] = _OUTDATED
        return results

    async def _repair(self, queue: RedisQueue) -> PublishResult:
        try:
            with suppress(QueueMissing):
                await self._topology.repair(queue.name)
        except ReplyLost as error:
            return refused(TimedOut(str(error)))
        except TransportError as error:
            return refused(error)
        return _OUTDATED

    async def _wait_for_replicas(self, connection: RedisConnection, queue: RedisQueue) -> PublishResult:
        """WAIT covers only the writes of its own connection. If the script ran on a newer one, this one has ended."""
        wanted = self._options.replicas
        wait = self._options.replica_wait
        try:
            found = await self.blocks.count_replicas(connection)
        except TransportError as error:
            return _unknown(error)
        if found >= wanted:
            return ROUTED
        self.blocks.report_lack_of_replicas(queue)
        text = f"{found} of {wanted} replicas had the message after {wait.total_seconds():g} s; the primary has it"
        return PublishResult(Published.FAILED, TimedOut(text))


def _unknown(error: TransportError) -> PublishResult:
    return PublishResult(Published.FAILED, TimedOut(str(error)) if isinstance(error, ReplyLost) else error)


def _split(entries: list[NewEntry]) -> Iterator[list[NewEntry]]:
    first = size = 0
    for index, entry in enumerate(entries):
        size += entry.size
        if index > first and (size > MAX_BYTES_PER_SCRIPT or index - first == MAX_ITEMS_PER_SCRIPT):
            yield entries[first:index]
            first = index
            size = entry.size
    yield entries[first:]


def _is_open(result: PublishResult) -> bool:
    """Whether nothing was written, and another attempt may succeed."""
    return result is _OUTDATED or (result.outcome is Published.REFUSED and isinstance(result.error, NotConnected))


def _can_retry(results: dict[str, PublishResult]) -> bool:
    return any(map(_is_open, results.values()))


def _refusal(entry: NewEntry, queues: tuple[RedisQueue, ...] | None) -> PublishResult | None:
    if queues is None:
        return refused(ExchangeMissing(f"there is no exchange {entry.exchange!r}"))
    if not queues and entry.mandatory:
        if entry.exchange:
            text = f"key {entry.key!r} of exchange {entry.exchange!r} matches no binding"
        else:
            text = f"there is no queue {entry.key!r}"
        return PublishResult(Published.UNROUTABLE, Unroutable(text))
    if entry.priority and not entry.exchange and queues and entry.priority >= queues[0].levels:
        levels = f"{entry.priority + 1} priority levels"
        return refused(CapabilityError(f"redis, queue {entry.key!r}", levels, f"priority={entry.priority}"))
    return None


def _combine(results: dict[str, PublishResult]) -> PublishResult:
    """Return the result of a message from those of its queues."""
    failures = {name: result for name, result in results.items() if result is not ROUTED}
    if not failures:
        return ROUTED
    first = next(iter(failures.values()))
    if all(result.outcome is first.outcome for result in results.values()):
        return first
    names = ", ".join(map(repr, failures))
    is_outage = all(isinstance(each.error, TimedOut | NotConnected | Blocked) for each in failures.values())
    kind = TimedOut if is_outage else TransportError
    return PublishResult(Published.FAILED, kind(f"it reached some queues, but maybe not {names}: {first.error}"))


class RedisBlocks:
    """Remembers why the server refuses publishes, and finds out when it accepts them again."""

    def __init__(self, server: RedisReconnector, client: RedisClient, on_change: Callable[[], None]) -> None:
        """`client` is that of the publisher."""
        self._server = server
        self._client = client
        self._on_change = on_change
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


class ExpiringQueues:
    """The list of queues that may hold messages with an expiry, so that the cleanup need not visit all queues.

    A script cannot write both to a queue and to the list, which are on different nodes of a cluster. So a publisher
    adds its queues afterwards.
    """

    def __init__(self, server: RedisReconnector) -> None:
        self._server = server
        self.key = topology_key(server.options.prefix, "expiring")
        self.unlisted: set[str] = set()
        """Queues to which this client has written such a message since `flush`."""

    async def flush(self) -> None:
        names = self.unlisted
        self.unlisted = set()
        try:
            await self._change(("add",), list(names))
        except BaseException:
            self.unlisted |= names
            raise

    async def remove(self, names: Sequence[str], *, listed_before: int) -> None:
        """Remove queues that were found empty, unless a publisher has added them since that time of the server."""
        await self._change(("remove", listed_before), names)

    async def _change(self, verb: tuple[Argument, ...], names: Sequence[str]) -> None:
        for part in batched(names, MAX_ITEMS_PER_SCRIPT, strict=False):
            await self._server.run(scripts.LIST_EXPIRING, (self.key,), (*verb, *part))
