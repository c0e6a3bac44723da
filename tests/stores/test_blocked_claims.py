"""A handler that blocks the event loop keeps its idempotency claim."""

import asyncio
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager
from datetime import timedelta

import pytest

from acemq import DbIdempotencyStore, Idempotency, RedisIdempotencyStore, Topology
from tests.stores.places import url_for
from tests.support.waiting import until

LEASE = timedelta(seconds=4)


@pytest.mark.full
@pytest.mark.real_time
@pytest.mark.parametrize("kind", ["sqlite", "postgresql", "redis"])
async def test_a_claim_outlasts_a_block_that_is_longer_than_its_lease(kind, mq, request, tmp_path):
    url = request.getfixturevalue("redis_server").url if kind == "redis" else url_for(kind, request, tmp_path)
    answers = []

    @asynccontextmanager
    async def new_store():
        store = (RedisIdempotencyStore if kind == "redis" else DbIdempotencyStore)(url)
        if kind != "redis":
            await store.create()
        yield store
        await store.close()

    async def claim_elsewhere(key):
        async with new_store() as store:
            answers.append((await store.claim(key, lease=LEASE)).answer)

    async def block(message):
        time.sleep(1.6 * LEASE.total_seconds())  # noqa: ASYNC251
        with ThreadPoolExecutor(1) as other:
            other.submit(asyncio.run, claim_elsewhere(f"q:{message.id}")).result()

    await mq.declare(Topology().queue("q"))
    async with (
        new_store() as store,
        mq.consume("q", int, block, idempotency=Idempotency(store=store, lease=LEASE)) as consumer,
    ):
        await mq.send("q", 1)
        await until(lambda: consumer.counters.acked)
    assert answers == ["in_progress"]
