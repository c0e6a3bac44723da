"""Shared by the tests of the RabbitMQ transport: a sink that records, messages, and waiting for a named condition."""

import asyncio
import itertools
from collections.abc import Callable, Iterable, Sequence
from datetime import timedelta
from typing import Any

from acemq.core.transport import (
    Delivery,
    LostBy,
    Outgoing,
    Published,
    PublishResult,
    Settled,
    Settlement,
    SubscriptionPhase,
    SubscriptionState,
    Transport,
    Verb,
)
from tests.services import RabbitMQ
from tests.support.waiting import LIMIT, LIMIT_SECONDS

_numbers = itertools.count(1)


class Recorder:
    """A sink that records its calls in order."""

    def __init__(self) -> None:
        self.got: list[Delivery] = []
        self.batches: list[int] = []
        self.lost_by: list[tuple[LostBy, int]] = []
        self.phases: list[SubscriptionPhase] = []
        self.state: SubscriptionState | None = None
        self.on_deliver: Callable[[Sequence[Delivery]], None] | None = None
        self._is_inside = False

    def deliver(self, batch: Sequence[Delivery], /) -> None:
        assert not self._is_inside, "called re-entrantly"
        self._is_inside = True
        try:
            self.got += batch
            self.batches.append(len(batch))
            if self.on_deliver is not None:
                self.on_deliver(batch)
        finally:
            self._is_inside = False

    def lost(self, batch: Sequence[Delivery], by: LostBy, /) -> None:
        assert not self._is_inside, "called re-entrantly"
        self.lost_by.append((by, len(batch)))

    def changed(self, state: SubscriptionState, /) -> None:
        assert not self._is_inside, "called re-entrantly"
        self.phases.append(state.phase)
        self.state = state

    async def has(self, count: int, within: float = LIMIT_SECONDS) -> None:
        """Wait for this many deliveries."""
        await until(lambda: len(self.got) >= count, f"{count} deliveries", within)

    def bodies(self) -> list[bytes]:
        return [delivery.body for delivery in self.got]


def outgoing(routing_key: str, body: bytes = b"x", *, exchange: str = "", **options: Any) -> Outgoing:
    given = {"headers": {}, "content_type": "text/plain", "message_id": f"m-{next(_numbers)}"} | options
    return Outgoing(exchange=exchange, routing_key=routing_key, body=body, **given)


async def send(transport: Transport, *messages: Outgoing, within: timedelta = LIMIT) -> Sequence[PublishResult]:
    return await transport.publish(messages, within=within)


async def fill(transport: Transport, queue: str, count: int) -> None:
    results = await send(transport, *(outgoing(queue, b"%d" % number) for number in range(count)))
    assert {result.outcome for result in results} == {Published.ROUTED}


async def settle(transport: Transport, deliveries: Iterable[Delivery], verb: Verb = Verb.ACCEPT) -> list[Settled]:
    return list(await transport.settle([Settlement(delivery, verb) for delivery in deliveries]))


async def drain(transport: Transport, queue: str) -> list[Delivery]:
    """Pull and acknowledge all ready messages."""
    out: list[Delivery] = []
    while batch := await transport.pull(queue, most=500, wait=timedelta()):
        out += batch
        await settle(transport, batch)
    return out


async def suspend_leader(rabbitmq: RabbitMQ, queue: str) -> None:
    """Suspend the leader of a quorum queue for 3 s. Meanwhile RabbitMQ reports an empty queue."""
    leader = f"'%2F_{queue}'"
    await asyncio.to_thread(
        rabbitmq.ctl, "eval", f"sys:suspend({leader}), timer:apply_after(3000, sys, resume, [{leader}])."
    )


async def until(condition: Callable[[], object], what: str, within: float = LIMIT_SECONDS) -> None:
    try:
        async with asyncio.timeout(within):
            while not condition():
                await asyncio.sleep(0.01)
    except TimeoutError:
        raise AssertionError(f"not within {within:g} s: {what}") from None


async def until_depth(transport: Transport, queue: str, ready: int, within: float = LIMIT_SECONDS) -> None:
    found = -1
    try:
        async with asyncio.timeout(within):
            while found != ready:
                found = (await transport.depth(queue)).ready
    except TimeoutError:
        raise AssertionError(f"{queue} has {found} ready messages, not {ready}, after {within:g} s") from None
