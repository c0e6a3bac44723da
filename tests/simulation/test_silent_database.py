"""The rules of the database watch keep the bounds of `tests/support/bad_day.py` in virtual time.

The `Inspector`, the ordered queue and its broker are real. Servers, sockets, `once` and the job are models.
"""

import asyncio
import itertools
import time
from contextlib import asynccontextmanager, contextmanager, suppress
from functools import partial
from math import inf

import pytest

from acemq._drivers.sql.watch.connections import QuietPeriod
from acemq._drivers.sql.watch.inspector import Inspector
from acemq._drivers.sql.watch.probe import Survey
from acemq._drivers.sql.watch.statements import HEARTBEAT_SECONDS
from tests.simulation.bad_day_stage import Stage, broken_bounds
from tests.simulation.memory.connection import connect
from tests.support.bad_day import BadDay, ledger_of

BROKER_HEARTBEAT_SECONDS = 38


class Server:
    def __init__(self, name):
        self.name, self.is_frozen = name, False
        self.sessions, self.heartbeats = {}, {}
        self.numbers = itertools.count()


class Connection:
    user, deadline, is_doubted, is_unreachable, is_open, claim = None, inf, False, False, True, None
    pool, received_at = None, -inf

    def __init__(self, server, process, is_direct):
        self.host, self.process, self.session = server, process, next(server.numbers)
        self.server = server.name if is_direct and not server.is_frozen else None
        self.first_server = server.name
        self.opened_at = self.used_since = process.inspector.now
        self.is_pooled, self.quiet = not is_direct, QuietPeriod(self.opened_at)
        server.sessions[self.session] = self
        process.inspector.connections.add(self)
        process.inspector.begin_heartbeat()

    @property
    def is_cut_off(self):
        return self.is_doubted

    def observe(self, now): ...

    def end(self, reason=None):
        self.is_open = False
        self.host.sessions.pop(self.session, None)

    async def execute(self):
        await asyncio.sleep(0.3)
        while self.host.is_frozen and self.is_open:
            await asyncio.sleep(0.3)
        if self.session not in self.host.sessions:
            raise ConnectionError


class Probe:
    def __init__(self, stage, process):
        self._server, self._process, self._is_direct = stage.server, process, stage.is_direct
        self.has_logged_in = not (self._server.is_frozen and stage.is_direct)

    def ask(self, marked, frozen):
        server, self.outcome = self._server, None
        if server.is_frozen:
            return
        server.heartbeats[self._process] = now = time.time()
        stopped = {process for process, at in server.heartbeats.items() if now - at > HEARTBEAT_SECONDS}
        orphans = {(session, 0) for session, each in server.sessions.items() if each.process in stopped}
        self.outcome = Survey(server.name, self._is_direct, dict.fromkeys(server.sessions, "idle"), orphans)
        for session, _ in frozen & orphans:
            del server.sessions[session]

    def close(self): ...


class WatchedStage(Stage):
    def __init__(self, *given, is_direct, outage_seconds=5):
        super().__init__(*given)
        self.server, self.is_direct, self._outage_seconds = Server("primary"), is_direct, outage_seconds
        self._committed, self._runs = set(), []

    async def _serve(self, process, partitions):
        self._worker = process
        process.inspector = Inspector("books", partial(Probe, self, process))
        process.watching = asyncio.create_task(self._watch(process.inspector))
        process.mq = await connect(self._world, process.name)
        process.ledger = await ledger_of(process.mq, partitions).sharing().declare()

        async def book(message):
            while message.payload not in self._committed:
                with suppress(ConnectionError), self._session(process) as connection:
                    await self._book_once(connection, message.payload)

        await process.ledger.consume(book)

    async def _watch(self, inspector):
        while True:
            await asyncio.sleep(1)
            inspector.tick()

    @contextmanager
    def _session(self, process):
        connection = Connection(self.server, process, self.is_direct)
        try:
            yield connection
        finally:
            connection.end()

    async def _book_once(self, connection, entry):
        if all(each.claim != entry for each in connection.host.sessions.values()):
            connection.claim = entry
        await connection.execute()
        if connection.claim:
            self._committed.add(entry)
            self._books.bookings.append((*entry, time.time()))

    async def enqueue(self):
        self._job = asyncio.create_task(self._run_job())

    async def _run_job(self):
        for statements in (2000, 1):
            self._runs.append("begins")
            with suppress(ConnectionError), self._session(self._worker) as connection:
                for _ in range(statements):
                    await connection.execute()
                self._runs.append("succeeds")
                return
            self._runs.append("fails")
            await asyncio.sleep(self._outage_seconds)

    def job_runs(self):
        return self._runs

    async def fail_over(self):
        await asyncio.sleep(10)
        self.server.is_frozen = True
        await asyncio.sleep(self._outage_seconds)
        self.server = Server("replica")

    @asynccontextmanager
    async def frozen(self, process):
        while not any(each.claim and each.process is process for each in self.server.sessions.values()):
            await asyncio.sleep(0.1)
        process.freeze()
        disconnect = partial(self._world.broker.disconnect, "no heartbeat", client=process.name)
        asyncio.get_running_loop().call_later(BROKER_HEARTBEAT_SECONDS, disconnect)
        yield
        process.freeze(False)


@pytest.mark.parametrize("is_direct", [True, False], ids=["direct", "pooler"])
@pytest.mark.parametrize("seconds", [0, 5, pytest.param(33, marks=pytest.mark.full)])
def test_work_goes_on_after_a_silent_failover(is_direct, seconds):
    stage = partial(WatchedStage, is_direct=is_direct, outage_seconds=seconds)
    assert broken_bounds(BadDay.failover, "rabbitmq4", stage=stage) == []


def test_work_goes_on_beside_a_frozen_process():
    assert broken_bounds(BadDay.frozen_process, "rabbitmq4", stage=partial(WatchedStage, is_direct=True)) == []
