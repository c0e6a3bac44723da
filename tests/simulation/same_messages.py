"""Drawn copies, repeats, new requests and replays under `once`, after each outcome and between crashes.

Each round sends one message for each id. When all is quiet, the calls of the handler, the rows, and the dead letters
must be those of the table in the manual, which is read from that page. At the end, an operator forces the other work.
"""

import asyncio
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

from sqlalchemy import text
from sqlalchemy.ext.asyncio import async_sessionmaker

from acemq import (
    Ack,
    Batch,
    DbIdempotencyStore,
    DbOutboxStore,
    Envelope,
    FatalError,
    Message,
    PartitionFailure,
    RetryPolicy,
    Topology,
    UnitOfWork,
)
from tests.simulation.memory.connection import connect
from tests.simulation.memory.world import BROKERS
from tests.simulation.rules.facts import is_dead_letter_queue
from tests.simulation.ways import DisturbedPlay, failure_of_play

_PAGE = Path(__file__).parents[2] / "docs" / "patterns" / "failures.md"
ENDINGS = ("success", "decision", "last attempt")
_OUTCOMES = {
    "success": [None],
    "decision": [Ack.reject(), Ack.park(), Ack.retry(FatalError("unknown account"))],
    "last attempt": [Ack.retry("the bank is away")],
}
_QUEUES = {"handler": "pay", "batch": "pay", "pipeline": "pay.book", "ordered": "pay.0"}
_WRITE = text("INSERT INTO effects SELECT count(*) * 1000 + :number, NULL FROM effects")
_IDS, _ROUNDS, _ATTEMPTS = 8, 5, 8


def _read_table():
    lines = _PAGE.read_text().partition("## What `once` does")[2].strip().splitlines()[2:6]
    rows = ([cell.strip() for cell in line.strip("|").split("|")] for line in lines)
    return {(kind, ending): cell for kind, *cells in rows for ending, cell in zip(ENDINGS, cells, strict=True)}


TABLE = _read_table()


@dataclass
class _Work:
    """The messages with one id."""

    number: int
    ending: str | None = None
    last: Message | None = None
    """The last message that has reached the handler."""
    outcome: Ack | None = None
    """What the handler answers in this round."""
    calls: int = 0
    version: int = 0
    has_letter: bool = False

    @property
    def id(self):
        return f"pay/{self.number}"


class _Play(DisturbedPlay):
    def __init__(self, world, random, cells):
        super().__init__(world, random)
        self._form = random.choice(list(_QUEUES))
        self._queue = _QUEUES[self._form]
        self._works = {each.id: each for each in map(_Work, range(_IDS))}
        self._cells = cells
        self._other_work = []
        """The payloads that were parked under a handled id."""

    def __str__(self):
        return self._form

    # The program

    async def _pay(self, payload: str, unit: UnitOfWork, message: Message) -> str | Ack | None:
        if message.id not in self._works:
            await unit.session.execute(_WRITE, {"number": _IDS + self._other_work.index(payload)})
            self._world.reach("result")
            return None
        work = self._works[message.id]
        work.calls, work.last = work.calls + 1, message
        await unit.session.execute(_WRITE, {"number": work.number})
        await asyncio.sleep(self._random.choice((0, 0.3)))
        self._world.reach("result")
        return work.outcome

    async def _pay_all(self, messages: Batch[str], unit: UnitOfWork):
        return next(filter(None, [await self._pay(each.payload, unit, each) for each in messages]), None)

    async def _serve(self, process):
        mq = process.mq = await connect(self._world, process.name)
        process.loop, engine = asyncio.get_running_loop(), self._world.database.engine()
        stores = {"session": async_sessionmaker(engine), "inbox": DbIdempotencyStore(engine)}
        handler = self._pay_all if self._form == "batch" else self._pay
        handler = mq.once(handler, outbox=DbOutboxStore(engine), **stores)
        retry = RetryPolicy.fixed(_ATTEMPTS, 1)
        if self._form == "ordered":
            described = mq.ordered("pay", str).partitions(1).keyed_by(str)
            await (await described.on_failure(PartitionFailure.SKIP, attempts=_ATTEMPTS).declare()).consume(handler)
        elif self._form == "pipeline":
            await mq.pipeline("pay", str).step("book", handler, retry=retry).start()
        else:
            await mq.declare(Topology().queue("pay"))
            await (mq.consume_batches if self._form == "batch" else mq.consume)("pay", str, handler, retry=retry)

    # The senders and the operator

    def _draw_kind(self, work):
        if work.ending is None:
            return "a new request"
        return self._random.choice(["a copy", "a repeat", "a new request", *["a replay"] * work.has_letter])

    async def _send(self, mq, work, kind):
        match kind:
            case "a copy":
                envelope = work.last.envelope.replace(attempt=1)
                await mq.send(self._queue, work.last.payload, envelope=envelope)
            case "a repeat":
                await mq.send(self._queue, work.last.payload, message_id=work.id)
            case "a new request":
                envelope = Envelope.of("pay", id=work.id, now=self._world.clock.now())
                work.version += 1
                for _ in range(self._random.choice((1, 2))):
                    await mq.send(self._queue, f"{work.id} v{work.version}", envelope=envelope)
            case "a replay":
                await self._replay(mq, work)

    async def _replay(self, mq, work):
        """Replay one dead letter that has the last body, be it the original or a refused duplicate."""
        body = work.last.body
        for queue in sorted({each.queue for each in self._letters(work)}):
            result = await mq.replay(queue).run(where=lambda letter: letter.body == body, limit=1)
            if result.replayed:
                return
        raise AssertionError(f"{work.id} has no dead letter")

    def _letters(self, work):
        copies = self._world.history.copies
        return [each for each in copies if each.label == work.id and is_dead_letter_queue(each.queue)]

    def _has_letter(self, work):
        stored = self._world.broker.snapshot()
        return any(is_dead_letter_queue(each.queue) and each.body == work.last.body for each in stored)

    async def _round(self, mq):
        drawn = []
        for work in self._works.values():
            kind = self._draw_kind(work)
            ending = self._random.choices(ENDINGS, (1, 2, 2))[0]
            work.outcome, work.calls = self._random.choice(_OUTCOMES[ending]), 0
            drawn.append((work, kind, ending, len(self._letters(work))))
        await asyncio.gather(self._send_all(mq, drawn), self.settle_after(events=2))
        for work, kind, ending, letters in drawn:
            self._check(work, kind, ending, has_new_letter=len(self._letters(work)) > letters)
        rows = Counter(row % 1000 for row in self._world.database.effects())
        assert rows == Counter(each.number for each in self._works.values() if each.ending == "success"), rows

    async def _send_all(self, mq, drawn):
        for work, kind, *_ in drawn:
            await self._send(mq, work, kind)

    def _check(self, work, kind, ending, *, has_new_letter):
        cell = "runs it" if work.ending is None else TABLE[kind, work.ending]
        is_parked = cell.startswith("parks it")
        expected = {
            "ran": cell == "runs it",
            "has a new dead letter": cell == "refuses it" or is_parked or (cell == "runs it" and ending != "success"),
        }
        seen = dict(zip(expected, (work.calls > 0, has_new_letter), strict=True))
        assert seen == expected, f"{work.id} is {kind} after {work.ending}, so once {cell}; but {seen}"
        self._cells.add((kind, work.ending))
        if is_parked:
            self._other_work.append(f"{work.id} v{work.version}")
        if cell == "runs it":
            work.ending = ending
        work.has_letter = self._has_letter(work)

    async def _force_other_work(self, mq):
        """A plain replay leaves each such message. By force, its work is done once, however many copies it has."""
        replay = mq.replay(f"{self._queue}.parked").where(lambda letter: letter.failure.needs_force is not None)
        assert (await replay.dry_run()).replayed == 0
        await asyncio.gather(replay.run(force=True), self.settle_after(events=2))
        rows = Counter(row % 1000 - _IDS for row in self._world.database.effects() if row % 1000 >= _IDS)
        assert rows == Counter(range(len(self._other_work))), (rows, self._other_work)

    async def run(self):
        await self.start_processes()
        async with connect(self._world, "operator") as mq:
            for _ in range(_ROUNDS):
                await self._round(mq)
            await self._force_other_work(mq)


class DrawnSameMessages:
    """Offers these runs to `make simulate`."""

    name = "same"

    def __init__(self):
        self.cells = set()
        """The cells of the table that the runs have checked."""

    def failure_of(self, seed):
        def draw(random):
            return random.choice(list(BROKERS)), lambda world: _Play(world, random, self.cells)

        return failure_of_play(self.name, seed, draw)
