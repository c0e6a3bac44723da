"""Outages that are longer than a call waits, and shorter than a lease."""

import pytest

from acemq.core.transport import Settled
from acemq.transports.redis import fetch, settle
from tests.support.cut_off import check_starts_nothing_when_cut_off
from tests.support.tiers import full_after
from tests.support.waiting import until
from tests.transports.redis.client import SECOND, census, numbered


@pytest.fixture
def impatient(monkeypatch):
    monkeypatch.setattr(settle, "CALL_SECONDS", 0.05)


@pytest.mark.usefixtures("impatient")
@pytest.mark.parametrize("exclusive", [False, True])
async def test_acknowledgements_outlast_an_outage(remote, proxy, redis_server, exclusive):
    await remote.send(*numbered(6))
    sink = await remote.consume(accept=False, prefetch=5, exclusive=exclusive, lease=3600 * SECOND)
    await sink.wait_for(5)
    proxy.refuse()
    proxy.cut()
    for delivery in sink.deliveries[:5]:
        assert await remote.settle([delivery]) == {Settled.FAILED}
    proxy.refuse(False)
    await until(lambda: census(redis_server) == 1)
    assert await sink.wait_for(6) == numbered(6)


@pytest.mark.usefixtures("impatient")
async def test_acknowledgement_outlasts_a_server_that_refuses_writes(client, redis_server):
    await client.send(b"x")
    taken = await client.take(1)
    redis_server.execute("CONFIG", "SET", "min-replicas-to-write", 1)
    assert await client.settle(taken) == {Settled.FAILED}
    redis_server.execute("CONFIG", "SET", "min-replicas-to-write", 0)
    await until(lambda: census(redis_server) == 0)


@pytest.mark.full
@pytest.mark.usefixtures("impatient")
async def test_settlement_is_given_up_when_its_lease_ends(remote, proxy, caplog):
    await remote.send(b"x")
    taken = await remote.take(1, lease=SECOND)
    proxy.refuse()
    proxy.cut()
    await remote.settle(taken)
    await until(lambda: "1 settlements had no answer" in caplog.text)


@pytest.mark.usefixtures("impatient")
@pytest.mark.parametrize("is_silent", full_after(1, [False, True]))
async def test_exclusive_consumer_that_is_cut_off_starts_no_message(redis_server, proxy, monkeypatch, is_silent):
    monkeypatch.setattr(fetch, "EXCLUSIVE_LEASE_SECONDS", 0.5)
    await check_starts_nothing_when_cut_off(
        redis_server.url, redis_server.url_through(proxy.port), proxy, is_silent=is_silent
    )
