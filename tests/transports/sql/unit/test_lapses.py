"""When a lease is over is known without a look at each of them."""

from collections.abc import Sequence
from datetime import timedelta
from pathlib import Path
from typing import Any

from acemq.core.clock import MovableClock
from acemq.core.topology import Topology
from acemq.core.transport import ApplyMode, Delivery, LostBy, Outgoing, SubscriptionState
from acemq.transports.sql import transport
from tests.support.waiting import LIMIT, until


class Told:
    def __init__(self) -> None:
        self.deliveries: list[Delivery] = []
        self.gone: list[LostBy] = []

    def deliver(self, batch: Sequence[Delivery], /) -> None:
        self.deliveries.extend(batch)

    def lost(self, batch: Sequence[Delivery], by: LostBy, /) -> None:
        self.gone.extend(by for _ in batch)

    def changed(self, state: SubscriptionState, /) -> None: ...


async def test_a_lease_that_is_renewed_for_less_is_lost_at_its_new_end(tmp_path: Path) -> None:
    clock, told = MovableClock(), Told()
    port: Any = transport(f"sqlite:///{tmp_path / 'mq.db'}?lease=60", clock=clock)
    await port.open(within=LIMIT)
    await port.apply(Topology().queue("q"), ApplyMode.CREATE)
    message = Outgoing(exchange="", routing_key="q", body=b"x", headers={}, message_id="1", content_type=None)
    await port.publish([message], within=LIMIT)
    await port.subscribe("q", told, prefetch=1)
    await until(lambda: len(told.deliveries) == 1)
    (renewal,) = await port.renew(told.deliveries, timedelta(seconds=20))
    assert renewal.outcome == "renewed"
    await clock.advance(timedelta(seconds=21))
    await until(lambda: told.gone == [LostBy.LEASE])
    await port.close(LIMIT)


async def test_a_fetch_from_an_exclusive_queue_does_not_pass_a_lease_that_ends_meanwhile(tmp_path, monkeypatch):
    clock, told = MovableClock(), Told()
    port: Any = transport(f"sqlite:///{tmp_path / 'mq.db'}?lease=2", clock=clock)
    await port.open(within=LIMIT)
    await port.apply(Topology().queue("q"), ApplyMode.CREATE)
    fetch = port._parts.fetcher.fetch

    async def slow_fetch(*arguments, **options):
        taken = await fetch(*arguments, **options)
        if taken.rows and told.deliveries and not told.gone:
            await clock.advance(timedelta(seconds=1.5))
        return taken

    async def send(body):
        message = Outgoing(exchange="", routing_key="q", body=body, headers={}, message_id="1", content_type=None)
        await port.publish([message], within=LIMIT)

    monkeypatch.setattr(port._parts.fetcher, "fetch", slow_fetch)
    await port.subscribe("q", told, prefetch=3, exclusive=True)
    await send(b"first")
    await until(lambda: len(told.deliveries) == 1)
    await clock.advance(timedelta(seconds=1))
    await send(b"second")
    await until(lambda: len(told.deliveries) >= 3)
    assert [each.body for each in told.deliveries] == [b"first", b"first", b"second"]
    await port.close(LIMIT)
