"""Asks the broker what a publish with a priority or a delay must know before its check."""

import asyncio
import time
from collections.abc import Awaitable, Callable, Container
from datetime import timedelta

from acemq._util.aio import waiting_for
from acemq._util.dicts import drop_oldest
from acemq.core import transport as port
from acemq.core.clock import Clock
from acemq.core.topology import MAX_NAME_BYTES, Topology, lane_queues_of
from acemq.engine.publishing.encoding import CheckedPublish, Encoder
from acemq.engine.publishing.options import PublishOptions, check_destination, check_priority, time_left
from acemq.errors import AuthenticationError, ConnectionFailedError, PublishRefusedError

LANE_CACHE_TIME = timedelta(seconds=60)
"""How long an answer of the broker is used."""
LANE_CACHE_SIZE = 1_000
"""Queues whose last answer is kept."""


class Lookups:
    """Checks publishes, with the broker's help where their options need it. It remembers the answers."""

    def __init__(
        self,
        transport: port.Transport,
        encoder: Encoder,
        lanes: LaneCache,
        known_queues: Container[str],
        ensure_delay_queues: Callable[[], Awaitable[bool]],
    ) -> None:
        """`known_queues`: queues whose limits the transport has learnt from an earlier publish."""
        self._transport = transport
        self._encoder = encoder
        self._lanes = lanes
        self._known_queues = known_queues
        self._known_exchanges: set[str] = set()
        self._ensure_delay_queues = ensure_delay_queues
        self._has_delay_queues = False

    async def check(
        self, exchange: str, routing_key: str, options: PublishOptions, within: timedelta
    ) -> tuple[CheckedPublish, timedelta]:
        """Return the checked publish, and the rest of its time limit. A delay gets its queues here.

        Raises `PublishRefusedError` if the broker has to be asked and does not answer.
        """
        if "priority" not in options and "delay" not in options:
            return self._encoder.check(exchange, routing_key, options), within
        began = time.perf_counter()
        checked = await self._ask_and_check(exchange, routing_key, options, within, began)
        return checked, time_left(within, began)

    async def _ask_and_check(
        self, exchange: str, routing_key: str, options: PublishOptions, within: timedelta, began: float
    ) -> CheckedPublish:
        async def ask[T](question: Awaitable[T], failure: str) -> T:
            try:
                async with asyncio.timeout(time_left(within, began).total_seconds()):
                    return await waiting_for(f"the broker's answer about {exchange or routing_key!r}", question)
            except AuthenticationError:
                raise  # A refusal would invite another try, which cannot help.
            except (port.TransportError, ConnectionFailedError, TimeoutError) as error:
                text = f"{failure}, and nothing was written: {str(error) or f'no answer within {within}'}"
                raise PublishRefusedError(text, exchange=exchange, routing_key=routing_key) from error

        check_destination(exchange, routing_key)
        if options.get("delay") and not self._knows_limits(exchange, routing_key):
            name = f"exchange {exchange!r}" if exchange else f"queue {routing_key!r}"
            failure = f"the broker could not be asked for the limits of {name}"
            await ask(self._learn_limits(exchange, routing_key), failure)
        has_lanes = False
        if not exchange and check_priority(options) is not None:
            failure = f"the broker could not be asked whether queue {routing_key!r} has priority lanes"
            has_lanes = await ask(self._lanes.has(routing_key), failure)
        checked = self._encoder.check(exchange, routing_key, options, has_lanes)
        if not self._has_delay_queues and checked.delay_method.passes_scheduler:
            await ask(self._declare_delay_queues(), "the queues for delay= could not be declared")
        return checked

    def _knows_limits(self, exchange: str, routing_key: str) -> bool:
        if self._transport.capabilities.retention is None:
            return True
        return exchange in self._known_exchanges if exchange else routing_key in self._known_queues

    async def _learn_limits(self, exchange: str, routing_key: str) -> None:
        """Let the transport learn the limits of a destination that another program has declared."""
        if not exchange:
            await self._transport.exists(routing_key, "queue")
            return
        try:
            is_known = await self._transport.exists(exchange, "exchange")
        except port.AccessDenied:
            is_known = True  # Only the scheduler needs rights for the exchange.
        if is_known:
            self._known_exchanges.add(exchange)

    async def _declare_delay_queues(self) -> None:
        self._encoder.has_quorum_delay_queues = await self._ensure_delay_queues()
        self._has_delay_queues = True


class LaneCache:
    """Remembers which queues have priority lanes, for one connection.

    It knows those that were declared here, and asks the broker about the others.
    """

    def __init__(self, exists: Callable[[str], Awaitable[bool]], clock: Clock) -> None:
        self._exists = exists
        self._clock = clock
        self._declared: set[str] = set()
        self._answers: dict[str, tuple[float, bool]] = {}
        self._locks: dict[str, asyncio.Lock] = {}

    def add_declared(self, topology: Topology) -> None:
        """Add the queues of a declared topology. With priority lanes, all three queues are among them."""
        self._declared.update(queue.name for queue in topology.queues)

    def remove_deleted(self, queue: str) -> None:
        """Forget a deleted queue, which may be declared anew in another way. It may also have been a lane."""
        for name in (queue, queue.rpartition(".")[0]):
            self._declared.discard(name)
            self._answers.pop(name, None)

    def forget_answer(self, queue: str) -> None:
        """Ask the broker again next time. A consumer does, as it keeps the answer for as long as it runs."""
        self._answers.pop(queue, None)

    def cached(self, queue: str) -> bool | None:
        """Whether the queue has priority lanes, as far as is known. `None`: the broker has to be asked."""
        lanes = lane_queues_of(queue)
        if queue in self._declared:
            return self._declared.issuperset(lanes)
        if len(lanes[-1].encode()) > MAX_NAME_BYTES:
            return False
        asked = self._answers.get(queue)
        if asked is None or self._clock.monotonic() - asked[0] >= LANE_CACHE_TIME.total_seconds():
            return None
        return asked[1]

    async def has(self, queue: str) -> bool:
        """Whether the queue has priority lanes. Asks the broker, if needed, for the high lane."""
        known = self.cached(queue)
        if known is not None:
            return known
        asking = self._locks.setdefault(queue, asyncio.Lock())
        try:
            async with asking:  # one question per queue, and no queue waits for another
                known = self.cached(queue)
                return await self._ask(queue) if known is None else known
        finally:
            if not asking.locked():
                self._locks.pop(queue, None)

    async def _ask(self, queue: str) -> bool:
        there = await self._exists(lane_queues_of(queue)[-1])
        self._answers.pop(queue, None)
        self._answers[queue] = self._clock.monotonic(), there
        drop_oldest(self._answers, keep=LANE_CACHE_SIZE)
        return there
