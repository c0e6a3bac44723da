"""Plays the events of a bad day in virtual time."""

import asyncio
import itertools
import time
from contextlib import contextmanager
from random import Random

from acemq import IdempotencyClaim, PartitionCountError
from acemq.transports.memory.faults import VERBS
from tests.simulation.history import History
from tests.simulation.memory.connection import connect
from tests.simulation.memory.isolation import isolated
from tests.simulation.memory.loops import Loop, Scheduler
from tests.simulation.memory.processes import BareProcess
from tests.simulation.memory.world import Outage, World
from tests.simulation.scenario import Scenario
from tests.support.bad_day import BadDay, ledger_of


class Books:
    """The database of the processes. It grants each claim, so that a message that is handled twice shows."""

    def __init__(self, is_silent):
        self.bookings, self.cut_off = [], set()
        self.confirmed, self.expects_duplicates = set(), False
        self._is_silent = is_silent

    async def reach(self, *_, **__):
        while asyncio.get_running_loop().name in self.cut_off:
            if not self._is_silent:
                raise ConnectionError("the database is away")
            await asyncio.sleep(1)
        return True

    renew = release = reach

    async def claim(self, key, /, **_):
        await self.reach()
        return IdempotencyClaim("duplicate" if self.expects_duplicates and key in self.confirmed else "claimed", 1)

    async def confirm(self, key, *_, **__):
        self.confirmed.add(key)
        return True


class Stage:
    def __init__(self, world, options, is_silent):
        self._world, self._options, self._numbers = world, options, itertools.count()
        self._books, self._gateway = Books(is_silent), Outage()

    async def open(self, mq):
        self._mq = mq
        self._ledger = await ledger_of(mq).declare()

    async def send(self, entry):
        await self._ledger.send(entry)

    async def health(self):
        return [(await self._mq.health()).status]

    async def used_attempts(self):
        return 0

    async def start(self, partitions):
        process = BareProcess(self._world, f"p{next(self._numbers)}")
        try:
            await process.call(self._serve(process, partitions))
        except PartitionCountError:
            await self.stop(process)
            return None
        return process

    async def _serve(self, process, partitions):
        process.mq = await connect(self._world, process.name)
        process.ledger = await ledger_of(process.mq, partitions).sharing().declare()
        await process.ledger.consume(self._book, idempotency=self._books, **self._options)

    async def _book(self, message):
        await asyncio.sleep(0.3)
        if self._gateway.is_on:
            raise ConnectionError("the gateway is away")
        self._books.bookings.append((*message.payload, time.time()))

    async def stop(self, process):
        await process.call(process.mq.close())

    def owned(self, process):
        return process.ledger.owned_partitions

    async def bookings(self):
        return self._books.bookings

    def gateway_away(self):
        return self._gateway

    @contextmanager
    def cut_off(self, process):
        self._books.cut_off.add(process.name)
        yield
        self._books.cut_off.remove(process.name)

    @contextmanager
    def broker_frozen(self):
        self._books.expects_duplicates = True  # Acknowledgements are lost.
        for verb in VERBS:
            self._world.broker.stall(verb)
        yield
        for verb in VERBS:
            self._world.broker.release(verb)


def broken_bounds(event, broker, seed=0, *, rate=4, is_silent=False, stage=Stage, **options):
    async def play():
        service = stage(world, options, is_silent)
        day = BadDay(service, rate=rate)
        async with connect(world, "sender") as mq:
            await service.open(mq)
            return await day.run(lambda: event(day))

    scheduler, errors = Scheduler(Random(seed)), []
    with isolated(scheduler, seed, errors):
        world = World(Scenario(seed, broker), History(errors=errors), scheduler, None)
        main = Loop(scheduler).create_task(play())
        try:
            scheduler.run_until(main.done, max_rounds=1_000_000)
            return [*errors, *(str(figure) for figure in main.result() if not figure.holds)]
        finally:
            scheduler.dispose()
