"""Plays the events of `tests/bad_day.py` with real servers and processes. No kill disturbs them."""

import asyncio
import os
import signal
from contextlib import AsyncExitStack, ExitStack, asynccontextmanager, contextmanager
from functools import partial

from sqlalchemy import text

import acemq
from tests.bad_day import BadDay
from tests.crash.process import Worker
from tests.crash.recording import Recorder
from tests.proxy import Proxy
from tests.services.server import LOOPBACK
from tests.soak.accounts import TABLE, Plan, engine_of, freeze_file, outage_file
from tests.soak.runner import MAX_START_SECONDS
from tests.waiting import until

RATE = 10
FAILOVER_SECONDS = 5


async def play_bad_day(servers, folder, *, outage_seconds):
    """Return the figures. The broker must have its tables. The failover comes last, as it retires the database."""
    outages = [partial(BadDay.gateway_away, seconds=seconds) for seconds in (3, outage_seconds)]
    outages.append(partial(BadDay.broker_frozen, seconds=outage_seconds))
    others = BadDay.scaling, BadDay.database_cut, BadDay.other_number, BadDay.frozen_process, BadDay.failover
    return await play(servers, folder, *outages, *others)


async def play(servers, folder, *events):
    async with AsyncExitStack() as stack:
        engine = engine_of(servers.database.url)
        stack.push_async_callback(engine.dispose)
        await acemq.DbIdempotencyStore(engine).create()
        await acemq.DbJobStore(engine).create()
        async with engine.begin() as connection:
            await connection.execute(text(TABLE))
        day = BadDay(Stage(servers, folder, engine, stack), rate=RATE)
        async with acemq.connect(servers.broker.url) as mq:
            return await day.run(mq, *(partial(event, day) for event in events))


class Stage:
    def __init__(self, servers, folder, engine, stack):
        self._servers, self._engine, self._stack = servers, engine, stack
        self._record, self._log = str(folder / "accounts"), folder / "accounts.log"
        self._history, self._proxies = Recorder(self._record), {}

    async def start(self, partitions):
        port = self._servers.database.port
        proxy = await self._stack.enter_async_context(Proxy(LOOPBACK, port))
        database = self._servers.urls({port: proxy.port})["database"]
        plan = Plan(self._record, self._servers.broker.url, database, partitions)
        process = Worker("tests.soak.accounts", plan, self._log)
        self._stack.callback(process.bury)
        self._proxies[process] = proxy
        await until(lambda: self._history.lines(pid=process.pid) or not process.is_running, within=MAX_START_SECONDS)
        if self._history.lines("refused", pid=process.pid):
            return None
        assert process.is_running, process.last_words()
        return process

    async def stop(self, process):
        process.terminate()
        await process.ended(within=MAX_START_SECONDS)

    def owned(self, process):
        return set(self._history.lines("owns", pid=process.pid)[-1].id.split(",")) - {""}

    async def bookings(self):
        async with self._engine.connect() as connection:
            return (await connection.execute(text("SELECT account, number, at FROM booked ORDER BY id"))).all()

    async def enqueue(self):
        async with acemq.Jobs(acemq.DbJobStore(self._engine)) as jobs:

            @jobs.task("statement", queue="statements")
            async def statement() -> None: ...

            await statement.enqueue()

    def job_runs(self):
        return [line.id for line in self._history.lines("job")]

    async def fail_over(self):
        primary = self._servers.database
        standby = await asyncio.to_thread(primary.make_standby)
        self._stack.callback(standby.discard)
        await asyncio.sleep(FAILOVER_SECONDS)  # The replica catches up.
        await self._engine.dispose()
        primary.freeze()
        self._stack.callback(primary.freeze, False)
        await asyncio.sleep(FAILOVER_SECONDS)
        await asyncio.to_thread(standby.take_over, primary)
        for proxy in self._proxies.values():
            proxy.lead_to(standby.port)
        self._engine = engine_of(standby.url)
        self._stack.push_async_callback(self._engine.dispose)

    @asynccontextmanager
    async def frozen(self, process):
        request = freeze_file(self._record, process.pid)
        request.touch()
        await until(lambda: not request.exists())
        yield
        os.kill(process.pid, signal.SIGCONT)

    @contextmanager
    def gateway_away(self):
        outage_file(self._record).touch()
        yield
        outage_file(self._record).unlink()

    @contextmanager
    def cut_off(self, process):
        proxy = self._proxies[process]
        proxy.refuse()
        proxy.cut()
        yield
        proxy.refuse(False)

    @contextmanager
    def broker_frozen(self):
        with ExitStack() as thaw:
            for node in self._servers.nodes("broker"):
                node.freeze()
                thaw.callback(node.freeze, False)
            yield

    async def outbox(self):
        store = acemq.DbOutboxStore(self._engine, table="accounts_outbox", max_attempts=1)
        await store.create()
        return store

    def transaction(self):
        return self._engine.begin()
