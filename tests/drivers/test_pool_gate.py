"""acemq's own pools are small at light load, and grow when that would slow their calls."""

import asyncio
from functools import partial

import pytest
from sqlalchemy.engine import make_url

import acemq
from acemq._drivers.sql import pool_gate
from acemq._drivers.sql.pool_gate import PoolGate
from tests.support.proxy import Proxy
from tests.support.waiting import until_async
from tests.transports.sql.parts import parts_of


class Pool:
    def __init__(self):
        self.busy = self.open = 0
        self.gate = PoolGate(self.close_surplus)

    async def close_surplus(self):
        self.open = 1

    async def use(self, seconds):
        self.busy += 1
        self.open = max(self.open, self.busy)
        await asyncio.sleep(seconds)
        self.busy -= 1

    async def load(self, *, callers, calls=1, seconds=0.002):
        async def caller():
            for _ in range(calls):
                await self.gate.run(partial(self.use, seconds))

        await asyncio.gather(*(caller() for _ in range(callers)))


@pytest.mark.virtual_time
async def test_small_bursts_share_one_connection():
    pool = Pool()
    for _ in range(20):
        await pool.load(callers=10)
        await asyncio.sleep(0.5)
    assert pool.open == 1


@pytest.mark.virtual_time
@pytest.mark.parametrize(
    ("callers", "calls", "seconds"), [(10, 20, 0.002), (2, 10, 0.1), (5, 1, 60)], ids=["load", "far server", "lock"]
)
async def test_each_caller_gets_a_connection_until_the_pool_is_quiet_again(callers, calls, seconds):
    pool = Pool()
    await pool.load(callers=callers, calls=calls, seconds=seconds)
    assert pool.open == callers
    await asyncio.sleep(pool_gate.SHRINK_AFTER_SECONDS)
    await pool.load(callers=3)
    assert pool.open == 1


@pytest.mark.virtual_time
@pytest.mark.parametrize("has_its_turn", [False, True])
async def test_a_cancelled_call_leaves_its_turn_to_the_next(has_its_turn):
    pool = Pool()
    waiting = asyncio.create_task(pool.gate.run(partial(pool.use, 1)))
    if not has_its_turn:
        asyncio.get_running_loop().call_soon(waiting.cancel)
    await pool.gate.run(partial(pool.use, 0.01))
    waiting.cancel()
    async with asyncio.timeout(pool_gate.GROW_AFTER_SECONDS / 2):
        await pool.load(callers=2)
    assert pool.open == 1


@pytest.mark.virtual_time
async def test_a_password_that_has_never_worked_is_tried_once():
    logins = []

    async def log_in():
        logins.append("refused")
        raise RuntimeError(1045, "Access denied")

    with pytest.raises(RuntimeError):
        await Pool().gate.run(log_in)
    assert logins == ["refused"]


@pytest.mark.full
@pytest.mark.parametrize("server", ["postgres_url", "mariadb_url"])
async def test_the_transport_fills_its_pool_under_load_and_gives_it_back(server, request, monkeypatch):
    async def has(connections, *, calls):
        run = parts_of(mq).reconnector.run_now
        await asyncio.gather(
            *(run(lambda each: each.exec_driver_sql("SELECT 1"), autocommit=True) for _ in range(calls))
        )
        return proxy.open_connections in connections

    monkeypatch.setattr(pool_gate, "SHRINK_AFTER_SECONDS", 0.2)
    url = make_url(request.getfixturevalue(server))
    async with (
        Proxy(url.host, url.port) as proxy,
        acemq.connect(f"{url.set(port=proxy.port).render_as_string(False)}?create_schema=true") as mq,
    ):
        for _ in range(2):
            await until_async(partial(has, range(10, 13), calls=100))
            await until_async(partial(has, range(1, 4), calls=1))
