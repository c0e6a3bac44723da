from datetime import timedelta

import subscriptions as released
import subscriptions_with_fee as branch
from clients import billing

from acemq import MemoryJobStore, MovableClock
from acemq.testing import JobsHarness

DAY = timedelta(days=1)


# [deploy]
async def test_the_fee_begins_with_the_next_renewal() -> None:
    clock = MovableClock()
    store = MemoryJobStore(clock=clock)
    async with JobsHarness(released.jobs, clock=clock, store=store) as h:
        billing.declined.add("ada")
        await released.subscribe("ada")
        await h.advance(4 * DAY)  # Ada is in her second grace period.
    async with JobsHarness(branch.jobs, clock=clock, store=store) as h:
        billing.declined.clear()
        await h.advance(30 * DAY)
    assert list(billing.paid.values()) == [900, 1_000]
