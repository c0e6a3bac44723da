"""Batches under `once` keep single effects and the order of each key, through kills, stops and outages."""

import asyncio
import itertools
from contextlib import suppress
from random import Random

import pytest
from sqlalchemy import text
from sqlalchemy.ext.asyncio import async_sessionmaker

from acemq import DbIdempotencyStore, RetryPolicy, Topology
from tests.simulation.history import History
from tests.simulation.memory.connection import connect
from tests.simulation.memory.isolation import isolated
from tests.simulation.memory.loops import Loop, Scheduler
from tests.simulation.memory.processes import BareProcess
from tests.simulation.memory.world import BROKERS, World
from tests.simulation.scenario import Queue, Scenario

MESSAGES, KEYS = 120, 5
BOOK = text(f"INSERT INTO effects (run) SELECT count(*) * {MESSAGES} + :number FROM effects")
"""A row holds both its position and the number of its message."""


class Bank:
    def __init__(self, world, random, is_ordered):
        self._world, self._random, self._is_ordered = world, random, is_ordered
        self._lives = itertools.count()
        self.largest_batch = 0

    def booked(self):
        return [row % MESSAGES for row in sorted(self._world.database.effects())]

    async def _book(self, numbers: list[int], unit):
        self.largest_batch = max(self.largest_batch, len(numbers))
        await unit.session.execute(BOOK, [{"number": each} for each in numbers])
        await asyncio.sleep(self._random.choices([0.5, 10], [30, 1])[0])
        if self._random.random() < 0.15:
            raise ConnectionError("the gateway is away")

    async def _declare(self, mq):
        await mq.declare(Topology().queue("debits"))
        return await mq.ordered("ledger", int).partitions(2).keyed_by(lambda number: str(number % KEYS)).declare()

    async def _serve(self, process):
        mq = process.mq = await connect(self._world, process.name)
        process.loop, engine = asyncio.get_running_loop(), self._world.database.engine()
        once = mq.once(self._book, session=async_sessionmaker(engine), inbox=DbIdempotencyStore(engine))
        options = {"most": 4, "retry": RetryPolicy.fixed(20, 1), "handler_timeout": 3}
        ledger = await self._declare(mq)
        if self._is_ordered:
            await ledger.consume_batches(once, **options)
        else:
            await mq.consume_batches("debits", int, once, concurrency=2, prefetch=8, **options)

    async def _start(self):
        process = BareProcess(self._world, f"p{next(self._lives)}")
        await process.call(self._serve(process))
        return process

    async def _disturb(self, process):
        """Return the process that runs afterwards."""
        world = self._world
        match self._random.choice(["kill", "kill at commit", "stop", "disconnect", "lost commit", "outage"]):
            case "disconnect":
                world.broker.disconnect("reset", client=process.name)
                return process
            case "lost commit":
                world.database.commits_to_lose += 1
                return process
            case "outage":
                with world.store_away:
                    await asyncio.sleep(3)
                return process
            case "stop":
                await process.call(process.mq.close(self._random.choice([0, 30])))
            case "kill at commit":
                with suppress(TimeoutError):
                    async with asyncio.timeout(5):
                        await world.next_at("commit")
        process.kill()
        world.broker.end_process(process.name)
        world.database.disconnect(process.loop)
        return await self._start()

    async def play(self):
        async with connect(self._world, "sender") as mq:
            ledger = await self._declare(mq)
            for number in range(MESSAGES):
                for _ in range(1 + (number % 10 == 0)):
                    id = {"message_id": str(number)}
                    await (ledger.send(number, **id) if self._is_ordered else mq.send("debits", number, **id))
        processes = [await self._start(), await self._start()]
        for turn in range(8):
            await asyncio.sleep(self._random.uniform(0, 6))
            processes[turn % 2] = await self._disturb(processes[turn % 2])
        async with asyncio.timeout(900):
            while len(set(self.booked())) < MESSAGES:
                await asyncio.sleep(5)
        await asyncio.sleep(60)  # The leases of killed processes end, and their messages come again.


@pytest.mark.full
@pytest.mark.parametrize("is_ordered", [False, True], ids=["plain", "ordered"])
@pytest.mark.parametrize(("seed", "broker"), list(enumerate(BROKERS)))
def test_each_effect_is_there_once_and_in_order(seed, broker, is_ordered, tmp_path):
    scheduler, errors = Scheduler(Random(seed)), []
    with isolated(scheduler, seed, errors):
        scenario = Scenario(seed, broker, flows=(Queue("debits", reader="once"),))
        world = World(scenario, History(errors=errors), scheduler, tmp_path)
        bank = Bank(world, Random(seed), is_ordered)
        main = Loop(scheduler).create_task(bank.play())
        try:
            scheduler.run_until(main.done, max_rounds=1_000_000)
            main.result()
            assert errors == []
            booked = bank.booked()
        finally:
            scheduler.dispose()
            world.database.close()
    assert bank.largest_batch == 4
    assert sorted(booked) == list(range(MESSAGES))
    for key in range(KEYS) if is_ordered else ():
        assert [each for each in booked if each % KEYS == key] == list(range(key, MESSAGES, KEYS))
