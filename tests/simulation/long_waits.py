"""Drawn days of a service under `once`, whose queues stop for days while copies of handled messages wait in them.

Each entry must be booked once, and a queue that runs must delete its old claims.
"""

import asyncio
import itertools
from collections import Counter

from sqlalchemy import text
from sqlalchemy.ext.asyncio import async_sessionmaker

from acemq import Batch, DbIdempotencyStore, Envelope, Message, Topology, UnitOfWork
from tests.simulation.memory.connection import connect
from tests.simulation.memory.world import BROKERS
from tests.simulation.ways import DisturbedPlay, failure_of_play

_WRITE = text("INSERT INTO effects SELECT count(*) * 10000 + :number, NULL FROM effects")
_QUEUES = ("single", "batches", "ordered.0")
_DAYS, _ENTRIES_A_DAY, _COPIES_A_DAY = 5, 40, 5
_DAY_SECONDS = 86_400


class _Play(DisturbedPlay):
    def __init__(self, world, random):
        super().__init__(world, random)
        self._numbers = itertools.count()
        self._running = _QUEUES

    def __str__(self):
        return "long waits"

    async def _book(self, message: Message[int], unit: UnitOfWork):
        await unit.session.execute(_WRITE, {"number": message.payload})
        self._world.reach("result")

    async def _book_all(self, messages: Batch[int], unit: UnitOfWork):
        for each in messages:
            await self._book(each, unit)

    async def _serve(self, process):
        mq = process.mq = await connect(self._world, process.name)
        process.loop, engine = asyncio.get_running_loop(), self._world.database.engine()
        stores = {"session": async_sessionmaker(engine), "inbox": DbIdempotencyStore(engine)}
        if "single" in self._running:
            await mq.consume("single", int, mq.once(self._book, **stores))
        if "batches" in self._running:
            await mq.consume_batches("batches", int, mq.once(self._book_all, **stores), most=10)
        if "ordered.0" in self._running:
            await (await _ordered(mq)).consume(mq.once(self._book, **stores))

    async def _send(self, sends):
        async with connect(self._world, "sender") as mq:
            for queue, number, envelope in sends:
                await mq.send(queue, number, envelope=envelope)

    def _draw_entries(self, count):
        now = self._world.clock.now()
        numbered = zip([queue for queue in _QUEUES for _ in range(count)], self._numbers, strict=False)
        return [(queue, number, Envelope.of("entry", id=f"e-{number}", now=now)) for queue, number in numbered]

    async def _work(self, running, sends, events):
        self._running = running
        await self.start_processes()
        await asyncio.gather(self._send(sends), self.settle_after(events))
        while self._processes:
            process = self._processes.pop()
            await process.call(process.mq.close())
            process.kill()

    async def run(self):
        random, database, sent = self._random, self._world.database, []
        async with connect(self._world, "operator") as mq:
            await mq.declare(Topology().queue("single").queue("batches"))
            await _ordered(mq)
        for day in range(_DAYS):
            entries = self._draw_entries(_ENTRIES_A_DAY)
            await self._work(random.sample(_QUEUES, random.randint(1, 2)) if day else _QUEUES, entries, events=1)
            await self._send(random.sample(entries, _COPIES_A_DAY * len(_QUEUES)))
            sent += entries
            await asyncio.sleep(random.choice((1.1, 2)) * _DAY_SECONDS)
        await self._work(_QUEUES, extra := self._draw_entries(1), events=0)
        await asyncio.sleep(_DAY_SECONDS)
        await self._work(_QUEUES, last := self._draw_entries(3 * _ENTRIES_A_DAY), events=0)
        booked = Counter(row % 10_000 for row in database.effects())
        assert booked == Counter(number for _, number, _ in sent + extra + last), [
            each for each in booked if booked[each] > 1
        ]
        kept = {key.partition(":")[2] for key in database.claims()}
        assert kept.isdisjoint(envelope.id for *_, envelope in sent[: len(entries)]), "old claims are left"


async def _ordered(mq):
    return await mq.ordered("ordered", int).partitions(1).keyed_by(str).declare()


class DrawnLongWaits:
    """Offers these runs to `make simulate`."""

    name = "waits"

    def failure_of(self, seed):
        def draw(random):
            return random.choice(list(BROKERS)), lambda world: _Play(world, random)

        return failure_of_play(self.name, seed, draw)
