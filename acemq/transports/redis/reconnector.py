"""Keeps the connection to Redis, and runs scripts as soon as it is there."""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Sequence
from typing import Any

from acemq._drivers.redis import Argument, CommandRefused, LossGuard, LuaScript, RedisAddress, RedisFacts, ReplyLost
from acemq.core.clock import SYSTEM
from acemq.core.envelope import new_id
from acemq.core.transport import NotConnected, Phase, TransportError
from acemq.errors import ConfigurationError, SecurityError
from acemq.transports.base.events import TimedEvent
from acemq.transports.base.reconnecting import BaseReconnector, FailureLog

from . import scripts
from .keys import topology_key
from .options import RedisOptions, make_client

log = logging.getLogger("acemq.redis")

CALL_SECONDS = 10.0
"""Time limit of a call that has none of its own."""
PROBE_AFTER_SECONDS = 6.0
"""Silence after which the server is probed. An idle consumer has a reply sooner, and needs no probe."""
MAX_QUEUES_WITH_LOSSES = 1_000
"""Lost messages of further queues count as `other`."""
RETRY_SECONDS = 0.2
"""Pause before a command is sent again that the server could not run."""


class RedisReconnector(BaseReconnector):
    """A cluster counts as connected while one of its nodes is, so that queues on that node keep working."""

    def __init__(
        self,
        address: RedisAddress,
        options: RedisOptions,
        *,
        on_change: Callable[[], None],
        prepare: Callable[[], Awaitable[object]],
    ) -> None:
        """`prepare` is awaited before a new connection is used."""
        super().__init__(
            address.endpoint,
            clock=options.clock,
            pause_clock=SYSTEM,
            backoff=options.reconnect,
            on_change=on_change,
            failures=FailureLog(log),
        )
        self.options = options
        guard = LossGuard(is_loss_allowed=options.allow_loss, can_await_replicas=address.mode != "cluster")
        self.client = make_client(address, options, self._on_lost, guard)
        self.facts: RedisFacts | None = None
        self.has_shards = address.mode == "cluster"
        """The keys of a script need the same hash tag. A hosted service can have shards behind one address."""
        self.lost: dict[str, int] = {}
        """Messages that other clients have deleted, by queue. Replaced at each change, as states share it."""
        self.time = self._loop.time
        self.connected_at = self.answered_at = self.time()
        self._prepare = prepare
        self._wake_up = TimedEvent()

    async def run(self, script: LuaScript, keys: Sequence[str | bytes], arguments: Sequence[Argument]) -> Any:
        """Run a script, with one attempt. Raises only `TransportError`."""
        try:
            return await self.client.run(script, keys, arguments)
        except ConfigurationError as error:  # a new connection has found other settings
            raise NotConnected(str(error), hosts=[self.name]) from error

    async def retry[T](self, work: Callable[[], Awaitable[T]], until: float) -> T:
        """Await work that can be repeated, again after each lost connection. No attempt begins after `until`."""
        while True:
            await self.wait_connected(until)
            try:
                return await work()
            except (NotConnected, ReplyLost) as error:
                if self.time() + RETRY_SECONDS >= until:
                    raise NotConnected(str(error), hosts=[self.name], last=str(error)) from error
            await asyncio.sleep(RETRY_SECONDS)

    def report_deleted(self, queue: str, count: int) -> None:
        if count:
            log.warning(
                "another client has deleted %d unacknowledged messages of %r; never trim its streams", count, queue
            )
            if queue in self.lost or len(self.lost) < MAX_QUEUES_WITH_LOSSES:
                name = queue
            else:
                name = "other"
            self.lost = {**self.lost, name: self.lost.get(name, 0) + count}
            self._on_change()

    async def finish_tasks(self) -> None:
        while self._unfinished:
            await asyncio.wait(self._unfinished)

    async def close(self) -> None:
        self.phase = Phase.CLOSING
        await self._stop_reconnecting()
        for task in self._unfinished:
            task.cancel()
        await self.client.close(for_good=True)
        await self.finish_tasks()

    async def _try_connect(self, deadline: float | None) -> bool:
        self.attempts += 1
        try:
            facts = await self.client.open()
            await self._check_rights()
            self.has_shards = self.has_shards or await self._refuses_two_slots()
            await self._prepare()
        except (TransportError, SecurityError) as error:
            self._attempt_failed(error, deadline)
        except ConfigurationError as error:
            if deadline is not None:
                raise
            self._attempt_failed(NotConnected(str(error)), None)  # the name may lead to a primary again soon
        else:
            if self.generation:
                log.info("connected to %s", self.name)
            self.facts = facts
            self.connected_at = self.answered_at = self.time()
            return True
        return False

    async def _check_rights(self) -> None:
        key = topology_key(self.options.prefix, f"check:{new_id()}")
        await self.client.run(scripts.CHECK_RIGHTS, [key])
        await self.client.call("BLPOP", key, 0.01, key=key)  # Redis may have evicted the item
        if self.options.replicas:
            await self.client.call("WAIT", 0, 1)

    async def _refuses_two_slots(self) -> bool:
        prefix = self.options.prefix
        try:
            await self.client.run(scripts.CHECK_SLOTS, (topology_key(prefix, "unused"), f"{prefix}:q:{{check}}:unused"))
        except CommandRefused:
            return True
        return False

    async def _wait_for_loss(self) -> None:
        while self.is_connected:
            self._wake_up.clear()
            silence_left = self.answered_at + PROBE_AFTER_SECONDS - self.time()
            if await self._wake_up.wait(silence_left):
                continue
            if self.time() >= self.answered_at + PROBE_AFTER_SECONDS:
                self.answered_at = self.time()
                self.client.ping()
        await self.client.close()

    def _on_lost(self, why: str) -> None:
        if self.is_connected and not (self.client.address.mode == "cluster" and self.client.is_connected):
            log.info("lost %s: %s; connecting again", self.name, why)
            self._connection_lost(why)
            self._wake_up.set()
