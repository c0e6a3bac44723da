"""Renewals keep a message from other consumers, also when they fail, are slow, or share a call with other messages."""

import asyncio
import time

import pytest

import acemq
from acemq import Topology
from acemq.connection import runtime_of
from acemq.transports.memory import MemoryBroker
from acemq.transports.memory.faults import delay, raises
from tests.support.leases import expire_leases
from tests.support.waiting import until

pytestmark = pytest.mark.virtual_time

LEASE_SECONDS = 1


@pytest.fixture
def broker(name):
    return MemoryBroker.named(name, lease=LEASE_SECONDS)


@pytest.fixture
async def mq(broker, name):
    async with acemq.connect(f"memory://{name}") as mq:
        await mq.declare(Topology().queue("q").queue("other").queue("long", lease=60))
        yield mq


async def pulled_from(mq, queue):
    await mq.send(queue, 1)
    return await mq.pull(queue, int)


async def are_kept(*pulled):
    await asyncio.sleep(5 * LEASE_SECONDS)
    return all([await each.accept() for each in pulled])


@pytest.mark.parametrize("fault", ["fail", "lose_answer", raises(TimeoutError())])
async def test_a_failed_renewal_is_repeated_before_the_lease_ends(mq, broker, fault):
    broker.faults.next("renew", fault, times=3)
    assert await are_kept(await pulled_from(mq, "q"))


@pytest.mark.parametrize("fault", ["fail", delay(0.01)])
async def test_renewals_have_pauses_between_them(mq, broker, fault):
    times = []

    def note(delivery):
        times.append(time.monotonic())
        return True

    broker.faults.next("renew", fault, times=8, match=note)
    await pulled_from(mq, "q")
    await until(lambda: len(times) == 8)
    assert times[-1] - times[-2] > LEASE_SECONDS / 60


async def test_a_renewal_without_an_answer_is_reported_when_the_lease_ends(mq, broker, caplog):
    broker.stall("renew")
    await pulled_from(mq, "q")
    await asyncio.sleep(1.1 * LEASE_SECONDS)
    assert "the lease of 1 deliveries of q was lost" in caplog.text


async def test_a_short_lease_is_kept_beside_a_long_one_that_began_earlier(mq):
    long = await pulled_from(mq, "long")
    assert await are_kept(await pulled_from(mq, "q"))
    await asyncio.sleep(60)
    assert await are_kept(long)


async def test_a_message_that_arrives_near_the_end_of_its_lease_is_kept(mq, monkeypatch):
    pull = runtime_of(mq).transport.pull

    async def pull_slowly(*arguments, **options):
        deliveries = await pull(*arguments, **options)
        await asyncio.sleep(0.8 * LEASE_SECONDS)
        return deliveries

    monkeypatch.setattr(runtime_of(mq).transport, "pull", pull_slowly)
    assert await are_kept(await pulled_from(mq, "q"))


async def test_a_message_that_is_settled_during_a_renewal_costs_no_other_its_lease(mq, broker):
    first, second = await pulled_from(mq, "q"), await pulled_from(mq, "q")
    broker.faults.next("renew", delay(0.1))
    await until(lambda: not broker.faults.planned)
    assert await first.accept()
    assert await are_kept(second)


async def test_a_lost_lease_costs_no_other_message_its_lease(mq, broker):
    lost, kept = await pulled_from(mq, "other"), await pulled_from(mq, "q")
    expire_leases(broker, "other")
    assert await are_kept(kept)
    assert not await lost.accept()


async def test_a_consumer_that_closes_leaves_the_other_leases_of_its_connection(mq):
    async with mq.consume("other", int, lambda message: None):
        pulled = await pulled_from(mq, "q")
    assert await are_kept(pulled)
