"""The subscription that runs for years, and the agent whose output a browser follows, do what their pages say."""

from datetime import timedelta

import pytest

from acemq import NotWaitingError
from acemq.jobs import JobFilter
from acemq.testing import JobsHarness

DAY = timedelta(days=1)


@pytest.fixture
def module(snippet, clients):
    return snippet("jobs/subscriptions.py")


def kinds(clients):
    return [call[0] for call in clients.calls]


@pytest.mark.parametrize("crashes", [False, True])
async def test_a_subscription_renews_pauses_twice_and_is_cancelled(module, clients, crashes):
    async with JobsHarness(module.jobs, crashes=crashes) as h:
        await module.subscribe("ada")
        await h.advance(45 * DAY)
        assert not await module.subscribe("ada")
        for number, (order, days, paid) in enumerate(
            [("pause", 200, 2), ("resume", 10, 3), ("pause", 5, 3), ("resume", 14, 3), ("resume", 2, 4)]
        ):
            for _ in range(2):
                await module.change("ada", order, f"request {number}")
            await h.advance(days * DAY)
            assert len(clients.billing.paid) == paid
        await module.change("ada", "cancel", "last request")
        await h.advance(DAY)
        with pytest.raises(NotWaitingError):
            await module.change("ada", "resume", "too late")
    assert (len(clients.billing.paid), set(kinds(clients))) == (4, {"close"})


@pytest.mark.parametrize(("cancels", "reminders"), [(False, 3), (True, 2)])
async def test_dunning_ends_after_three_reminders_or_with_a_cancel(module, clients, cancels, reminders):
    async with JobsHarness(module.jobs) as h:
        clients.billing.declined.add("ada")
        await module.subscribe("ada")
        await h.advance(4 * DAY)
        if cancels:
            await module.change("ada", "cancel", "request")
        await h.advance(60 * DAY)
    assert (kinds(clients), clients.billing.paid) == (["remind"] * reminders + ["close"], {})


async def test_a_pause_during_dunning_stops_the_charges_until_the_resume(module, clients):
    async with JobsHarness(module.jobs) as h:
        clients.billing.declined.add("ada")
        assert await module.subscribe("ada")
        await h.advance(DAY)
        clients.billing.declined.clear()
        for order, paid in (("pause", 0), ("resume", 1)):
            await module.change("ada", order, order)
            await h.advance(20 * DAY)
            assert len(clients.billing.paid) == paid


async def test_the_fee_is_paid_after_a_declined_card(snippet, clients):
    module = snippet("jobs/subscriptions_with_fee.py")
    async with JobsHarness(module.jobs) as h:
        clients.billing.declined.add("ada")
        await module.subscription.enqueue("ada", None, False)
        await h.advance(DAY)
        clients.billing.declined.clear()
        await h.advance(5 * DAY)
    assert list(clients.billing.paid.values()) == [1_000]


async def test_a_cancel_during_an_outage_is_read_after_the_requeue(module, clients, monkeypatch):
    async def fail(*_, **__):
        raise ConnectionError

    async with JobsHarness(module.jobs) as h:
        await module.subscribe("ada")
        await h.advance(DAY)
        with monkeypatch.context() as outage:
            outage.setattr(clients.billing, "charge", fail)
            await h.advance(70 * DAY)
        await module.change("ada", "cancel", "request")
        (dead,) = (await module.jobs.dead.page(JobFilter(dedupe_key="ada"))).rows
        assert "--repeat-step" not in dead.last_error
        await module.jobs.dead.requeue(dead.id, by="amy")
        await h.advance(100 * DAY)
    assert (len(clients.billing.paid), kinds(clients)) == (2, ["close"])


async def test_the_shown_test_of_a_deploy_passes(snippet, clients):
    await snippet("jobs/test_subscriptions.py").test_the_fee_begins_with_the_next_renewal()


async def test_a_browser_sees_each_answer_once_although_its_step_has_run_twice(snippet, clients):
    module = snippet("jobs/agent.py")
    async with module.engine.begin() as connection:
        await connection.run_sync(module.Base.metadata.create_all)
    async with JobsHarness(module.jobs, crashes=True) as h:
        handle = await module.agent.enqueue("Why?")
        await h.advance(600)
        first = await module.page(handle.id)
        await module.jobs.signal(handle.id, "question", "How?", id="click 1")
        await h.advance(2 * DAY)
        last = await module.page(handle.id)
    await module.engine.dispose()
    assert first == {"answers": ["You ask: Why?"], "state": "pending", "asks": True}
    assert last == {"answers": ["You ask: Why?", "You ask: How?"], "state": "succeeded", "asks": False}
