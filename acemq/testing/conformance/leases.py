"""Group H: leases."""

from datetime import timedelta

import pytest

from acemq.core.transport import FOREVER, Delivery, LeaseTerms, LostBy, Settled, Verb
from acemq.errors import ConfigurationError
from acemq.testing.conformance.hooks import ZERO, Hooks
from acemq.testing.conformance.receiving import numbered
from acemq.testing.conformance.runner import scenario
from acemq.testing.conformance.workbench import Workbench

DONE = Settled.DONE
STALE = Settled.STALE


def terms(workbench: Workbench) -> LeaseTerms:
    lease = workbench.capabilities.lease
    assert lease is not None
    return lease


def short(workbench: Workbench, steps: int = 4) -> timedelta:
    """Return a lease of this many steps, or the shortest that the broker accepts."""
    return max(terms(workbench).shortest, steps * max(workbench.step, terms(workbench).step))


async def lapsed(workbench: Workbench, queue: str) -> tuple[Delivery, Delivery]:
    """Return two deliveries of one message: the lease of the first has expired, the second has it now."""
    await workbench.send(queue, b"x")
    (first,) = await workbench.transport.pull(queue, most=1, wait=workbench.settle_limit, lease=short(workbench))
    (second,) = await workbench.transport.pull(
        queue, most=1, wait=short(workbench) + workbench.late, lease=terms(workbench).default
    )
    return first, second


class LeaseScenarios(Hooks):
    @scenario("C-079", "a lease that is not renewed", "lease")
    async def test_c079_not_renewed(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        other = await workbench.open()
        lease = short(workbench)
        await workbench.send(queue, b"x")
        asked_at = workbench.now()  # the lease begins between now and the arrival of the delivery
        first, subscription = await workbench.consume(queue, prefetch=1, lease=lease)
        await workbench.wait_for(first, 1)
        subscription.pause()
        second, _ = await workbench.consume(queue, prefetch=1, via=other)
        await workbench.wait_for(second, 1, within=lease + workbench.late)
        assert second.times[0] - asked_at >= lease.total_seconds() * 0.999
        assert second.times[0] - first.times[0] <= (lease + workbench.late).total_seconds()
        await workbench.quiet_period()
        assert {by for _, by in first.losses} <= {LostBy.LEASE}
        assert await workbench.accept(first.deliveries) == [STALE]
        workbench.measured["lease, s"] = terms(workbench).default.total_seconds()

    @scenario("C-080", "a lease that is renewed", "lease")
    async def test_c080_renewed(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        other = await workbench.open()
        lease = short(workbench)
        await workbench.send(queue, b"x")
        (held,) = await workbench.transport.pull(queue, most=1, wait=workbench.settle_limit, lease=lease)
        sink, _ = await workbench.consume(queue, via=other)
        for _ in range(6):
            await workbench.sleep(lease / 2)
            (renewal,) = await workbench.transport.renew([held], lease)
            assert renewal.outcome == "renewed"
            assert renewal.until is not None
        assert await workbench.accept([held]) == [DONE]
        await workbench.sleep(2 * lease)
        assert sink.deliveries == []

    @scenario("C-081", "a stale settlement changes nothing", "lease", "fenced")
    async def test_c081_a_stale_settlement(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        first, second = await lapsed(workbench, queue)
        for verb in Verb:
            assert await workbench.settle([first], verb) == [STALE]
        assert await workbench.transport.pull(queue, most=1, wait=ZERO) == []
        assert await workbench.accept([second]) == [DONE]
        await workbench.drain(queue, 0)

    @scenario("C-082", "a lease that another consumer has now", "lease")
    async def test_c082_of_somebody_else(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        first, second = await lapsed(workbench, queue)
        (renewal,) = await workbench.transport.renew([first], 10 * terms(workbench).default)
        assert renewal.outcome == "lost"
        left = (second.lease_until or 0) - workbench.now()
        assert left <= terms(workbench).default.total_seconds()
        await workbench.sleep(timedelta(seconds=left) + workbench.late)
        assert len(await workbench.transport.pull(queue, most=1, wait=workbench.late)) == 1

    @scenario("C-083", "the fencing token grows", "lease", "fenced")
    async def test_c083_the_fence_grows(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        await workbench.send(queue, b"x")
        fences: list[int] = []
        for _ in range(5):
            (got,) = await workbench.transport.pull(
                queue, most=1, wait=short(workbench) + workbench.late, lease=short(workbench)
            )
            assert got.fence is not None
            fences.append(got.fence)
        assert fences == sorted(set(fences))

    @scenario("C-084", "an expired lease that no other consumer took", "lease", "fenced")
    async def test_c084_nobody_else_took_it(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        lease = short(workbench)
        await workbench.send(queue, b"x")
        (held,) = await workbench.transport.pull(queue, most=1, wait=workbench.settle_limit, lease=lease)
        await workbench.sleep(2 * lease)
        (answer,) = await workbench.accept([held])
        assert answer in (DONE, STALE)
        await workbench.drain(queue, 0 if answer is DONE else 1)

    @scenario("C-085", "a lease begins with the delivery", "lease")
    async def test_c085_begins_with_the_message(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        other = await workbench.open()
        lease = short(workbench)

        sent_at: list[float] = []

        async def send_later() -> None:
            await workbench.sleep(2 * lease)
            sent_at.append(workbench.now())
            await workbench.send(queue, b"x", via=other)

        workbench.run_soon(send_later())
        (held,) = await workbench.transport.pull(queue, most=1, wait=3 * lease + workbench.late, lease=lease)
        (again,) = await workbench.transport.pull(queue, most=1, wait=lease + workbench.late, lease=lease)
        assert workbench.now() - sent_at[0] >= lease.total_seconds() * 0.99
        assert again.message_id == held.message_id

    @scenario("C-086", "25 renewed at once, one of them lost", "lease")
    async def test_c086_renewed_at_once(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        lease = terms(workbench).default
        await workbench.send(queue, *numbered(25))
        held = await workbench.take(queue, 25)
        assert await workbench.requeue(held[7]) == [DONE]
        await workbench.sleep(2 * workbench.step)
        renewals = list(await workbench.transport.renew(held, lease))
        assert [renewal.outcome for renewal in renewals] == ["renewed"] * 7 + ["lost"] + ["renewed"] * 17
        for got, renewal in zip(held, renewals, strict=True):
            if renewal.outcome == "renewed":
                assert renewal.until is not None
                assert got.lease_until is not None
                assert renewal.until > got.lease_until

    @scenario("C-087", "a lease too short or too long", "lease")
    async def test_c087_too_short_or_too_long(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        await workbench.send(queue, b"x")
        held = await workbench.take_one(queue)
        wrong = [terms(workbench).shortest / 2] + [
            longest + terms(workbench).step for longest in [terms(workbench).longest] if longest != FOREVER
        ]
        workbench.measured["longest lease"] = (
            "any" if terms(workbench).longest == FOREVER else terms(workbench).longest.total_seconds()
        )
        for lease in wrong:
            with pytest.raises(ConfigurationError, match="lease"):
                await workbench.transport.subscribe(queue, workbench.sink(), prefetch=1, lease=lease)
            with pytest.raises(ConfigurationError, match="lease"):
                await workbench.transport.pull(queue, most=1, wait=ZERO, lease=lease)
            with pytest.raises(ConfigurationError, match="lease"):
                await workbench.transport.renew([held], lease)

    @scenario("C-088", "two leases, each in its own time", "lease")
    async def test_c088_each_in_its_own_time(self, workbench: Workbench) -> None:
        queue = await workbench.queue()
        short_one = short(workbench, 2)
        long_one = short(workbench, 6)
        await workbench.send(queue, b"one", b"two")
        began = workbench.now()
        (first,) = await workbench.transport.pull(queue, most=1, wait=workbench.settle_limit, lease=long_one)
        (second,) = await workbench.transport.pull(queue, most=1, wait=workbench.settle_limit, lease=short_one)
        sink, _ = await workbench.consume(queue)
        await workbench.wait_for(sink, 2, within=long_one + workbench.late)
        assert sink.bodies == [second.body, first.body]
        for at, lease in zip(sink.times, (short_one, long_one), strict=True):
            assert lease.total_seconds() * 0.99 <= at - began <= (lease + workbench.late).total_seconds()
