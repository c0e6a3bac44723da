"""Drawn months of a service under `once`, whose queues stop for days or weeks while copies of handled messages wait.

Senders also repeat entries of earlier days. No entry is booked twice, and a late repeat is parked. An entry that is not
booked is parked, after a wait of more than 30 days. Old claims are deleted.
"""

import asyncio
import itertools
from collections import Counter
from datetime import timedelta

from sqlalchemy import text
from sqlalchemy.ext.asyncio import async_sessionmaker

from acemq import Batch, DbIdempotencyStore, Envelope, Message, PartitionFailure, Topology, UnitOfWork
from tests.simulation.memory.connection import connect
from tests.simulation.memory.world import BROKERS
from tests.simulation.ways import DisturbedPlay, failure_of_play

_WRITE = text("INSERT INTO effects SELECT count(*) * 10000 + :number, NULL FROM effects")
_QUEUES = ("single", "batches", "ordered.0")
_DAYS, _ENTRIES_A_DAY, _COPIES_A_DAY, _REPEATS_A_DAY = 5, 40, 5, 10
_DAY_SECONDS = 86_400
_MAX_WAIT = timedelta(days=30)


class _Play(DisturbedPlay):
    def __init__(self, world, random):
        super().__init__(world, random)
        self._numbers = itertools.count()
        self._running = _QUEUES
        self._started_at = {queue: [] for queue in _QUEUES}
        self._late = set()
        """The entries that were repeated on a later day than that of their booking."""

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

    def _draw_repeats(self, sent, running):
        """Send entries anew. Their queues run today, so each repeat arrives before its claim can be deleted."""
        now = self._world.clock.now()
        recent = [each for each in sent if each[0] in running and now - each[2].first_seen < _MAX_WAIT]
        drawn = self._random.sample(recent, min(len(recent), _REPEATS_A_DAY))
        self._late.update(number for queue, number, first in drawn if self._starts_since(queue, first))
        return [(queue, number, Envelope.of("entry", id=first.id, now=now)) for queue, number, first in drawn]

    def _starts_since(self, queue, envelope):
        return [at for at in self._started_at[queue] if at >= envelope.first_seen - timedelta(seconds=1)]

    async def _work(self, running, sends, events):
        self._running = running
        for queue in running:
            self._started_at[queue].append(self._world.clock.now())
        await self.start_processes()
        await asyncio.gather(self._send(sends), self.settle_after(events))
        while self._processes:
            process = self._processes.pop()
            await process.call(process.mq.close())
            process.kill()

    async def _parked(self):
        async with connect(self._world, "operator") as mq:
            names = [f"{queue}.parked" for queue in _QUEUES]
            return {each.payload for name in names for each in await mq.pull_many(name, int, most=1_000, wait=0)}

    async def run(self):
        random, database, sent = self._random, self._world.database, []
        async with connect(self._world, "operator") as mq:
            await mq.declare(Topology().queue("single").queue("batches"))
            await _ordered(mq)
        for day in range(_DAYS):
            entries = self._draw_entries(_ENTRIES_A_DAY)
            running = random.sample(_QUEUES, random.randint(1, 2)) if day else _QUEUES
            await self._work(running, self._draw_repeats(sent, running) + entries, events=1)
            await self._send(random.sample(entries, _COPIES_A_DAY * len(_QUEUES)))
            sent += entries
            await asyncio.sleep(random.choice((1.1, 2, 14, 35)) * _DAY_SECONDS)
        await self._work(_QUEUES, extra := self._draw_entries(1), events=0)
        await asyncio.sleep(32 * _DAY_SECONDS)
        await self._work(_QUEUES, last := self._draw_entries(3 * _ENTRIES_A_DAY), events=0)
        booked = Counter(row % 10_000 for row in database.effects())
        assert [each for each in booked if booked[each] > 1] == [], "booked twice"
        parked = await self._parked()
        assert self._late <= parked, "a late repeat was dropped"
        for queue, number, envelope in sent + extra + last:
            waited = min(self._starts_since(queue, envelope)) - envelope.first_seen
            assert booked[number] or (number in parked and waited > _MAX_WAIT), (
                f"entry {number} is not booked after {waited}, with {len(parked)} parked"
            )
        kept = {key.partition(":")[2] for key in database.claims()}
        assert kept.isdisjoint(envelope.id for *_, envelope in sent[: len(entries)]), "old claims are left"


async def _ordered(mq):
    return await mq.ordered("ordered", int).partitions(1).keyed_by(str).on_failure(PartitionFailure.SKIP).declare()


class DrawnLongWaits:
    """Offers these runs to `make simulate`."""

    name = "waits"

    def failure_of(self, seed):
        def draw(random):
            keeping = [name for name in BROKERS if name != "aws"]  # SQS deletes a message after 14 days.
            return random.choice(keeping), lambda world: _Play(world, random)

        return failure_of_play(self.name, seed, draw)
