"""Drawn ways of a message under `once`: through a pipeline or along a slip, and then into an ordered ledger.

Each stop writes a row. It may refuse a message, but only until the dead letter exists, as if credit had then arrived.
So a duplicate that reached the handler would leave a row. Whatever the events are, the rows are those of a calm run.
"""

import asyncio
import itertools
import tempfile
from collections import Counter
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from random import Random

from sqlalchemy import text
from sqlalchemy.ext.asyncio import async_sessionmaker

from acemq import (
    Ack,
    DbIdempotencyStore,
    DbOutboxStore,
    FatalError,
    Message,
    PartitionFailure,
    RetryPolicy,
    RoutingSlip,
    SlipForm,
    Topology,
    UnitOfWork,
)
from acemq.patterns.once.handler import once_handler
from acemq.patterns.once.session_work import OnceDatabase
from acemq.stores import RETENTION, queue_and_id
from tests.simulation.history import History
from tests.simulation.memory.connection import connect
from tests.simulation.memory.isolation import isolated
from tests.simulation.memory.loops import Loop, Scheduler
from tests.simulation.memory.processes import BareProcess
from tests.simulation.memory.world import BROKERS, World
from tests.simulation.rules.facts import is_dead_letter_queue
from tests.simulation.scenario import Queue, Scenario

GUARANTEES = (
    "With `once`, a step's writes, its claim and its result are committed together, or not at all.",
    "Under `once`, the message goes on only if the handler's work is committed.",
    "A copy of a message that was rejected, parked, skipped or given up does not reach a handler with `once`.",
    "A replayed message does reach the handler, and its work is committed once.",
    "With `failures_to=`, each final failure gives one notice, which is committed together with the refusal.",
)
"""The sentences of `docs/reference/behaviour` that this simulation checks."""

_WRITE = text("INSERT INTO effects SELECT count(*) * 1000 + :number * 10 + :stop, :cause FROM effects")
"""The count keeps a second row of one stop from being refused as a duplicate key."""
_MOMENTS = ("commit", "commit", "copy", "result", "delivery", "acknowledgement")
_REFUSALS = {"reject": Ack.reject(), "park": Ack.park(), "fatal": Ack.retry(FatalError("unknown account"))}
_ATTEMPTS = 20
_NOTICE = 9
"""The stop at which the handler of the notices writes its row."""
_QUIET_SECONDS = 70
"""Longer than the leases of a killed process."""


@dataclass(frozen=True)
class Way:
    broker: str
    form: str
    """`slip`, or the `SlipForm` of a pipeline."""
    steps: str
    concurrency: int
    troubles: tuple[tuple[str | None, int], ...]
    """For each message, its trouble and the stop that has it. The ledger is the stop after the steps."""
    failures_to: str | None

    @staticmethod
    def draw(random):
        steps = "abc"[: random.choice((2, 3))]
        troubles = tuple(
            (random.choice((None, None, "end", *_REFUSALS)), random.randint(0, len(steps))) for _ in range(8)
        )
        form = random.choice(("slip", "slip", "declared", "itinerary"))
        broker, concurrency = random.choice(list(BROKERS)), random.choice((1, 3))
        return Way(broker, form, steps, concurrency, troubles, random.choice((None, "way.failed")))

    def rows(self, *, is_replayed):
        rows = Counter()
        for number, (trouble, stop) in enumerate(self.troubles):
            passed = len(self.steps) + 1
            if trouble == "end":
                passed = stop + 1
            elif trouble and not is_replayed:
                passed = stop
            rows.update((number, each) for each in range(passed))
            if self.failures_to and trouble in _REFUSALS:
                rows[number, _NOTICE] += 1
        return rows


class DisturbedPlay:
    """Processes that are killed, stopped and cut off at drawn moments. A subclass has their program."""

    _EVENTS = ("kill", "kill", "kill", "stop", "disconnect", "lost commit", "outage")

    def __init__(self, world, random):
        self._world, self._random = world, random
        self._lives = itertools.count()
        self._processes = []

    async def _serve(self, process):
        raise NotImplementedError

    async def start_processes(self):
        for _ in range(self._random.choice((1, 2))):
            await self._start()

    async def settle_after(self, events):
        """Return when these many events have happened, and no message is delivered any more."""
        for _ in range(events):
            await self._disturb()
        deliveries, seen = self._world.history.deliveries, None
        while seen != len(deliveries):
            seen = len(deliveries)
            await asyncio.sleep(_QUIET_SECONDS)

    async def _start(self):
        process = BareProcess(self._world, f"p{next(self._lives)}")
        await process.call(self._serve(process))
        self._processes.append(process)

    async def _disturb(self):
        world, name = self._world, None
        with suppress(TimeoutError):
            async with asyncio.timeout(35):
                for _ in range(self._random.randint(1, 4)):
                    name = await world.next_at(self._random.choice(_MOMENTS))
        process = next((each for each in self._processes if each.name == name), self._processes[0])
        match event := self._random.choice(self._EVENTS):
            case "disconnect":
                world.broker.disconnect("reset", client=process.name)
            case "lost commit":
                world.database.commits_to_lose += 1
            case "outage":
                with world.store_away:
                    await asyncio.sleep(self._random.choice((1, 8)))
            case _:
                if event == "stop":
                    await process.call(process.mq.close(self._random.choice((0, 30))))
                process.kill()
                world.broker.end_process(process.name)
                world.database.disconnect(process.loop)
                self._processes.remove(process)
                await self._start()


class _Play(DisturbedPlay):
    def __init__(self, world, way, random):
        super().__init__(world, random)
        self._way = way
        self._queues = [f"way.{step}" for step in way.steps]

    def __str__(self):
        return str(self._way)

    # The program

    async def _work(self, stop, label, unit):
        """Write the row of a stop. Return the outcome of a message that goes no further."""
        number = int(label.removeprefix("way/"))
        cause = -1 if self._random.random() < 0.1 else None  # An unknown cause lets the commit fail.
        await unit.session.execute(_WRITE, {"number": number, "stop": stop, "cause": cause})
        await asyncio.sleep(self._random.choice((0, 0.3)))
        self._world.reach("result")
        trouble, troubled_stop = self._way.troubles[number]
        if trouble is None or stop != troubled_stop or self._dead_letter_queues(label):
            return None
        return _REFUSALS.get(trouble, Ack.accept())

    def _step(self, mq, ledger, stop):
        async def step(label: str, unit: UnitOfWork, message: Message) -> str | Ack | None:
            if outcome := await self._work(stop, label, unit):
                return outcome
            if stop == len(self._queues) - 1:
                await unit.send(ledger, label)
            elif self._way.form == "slip":
                await mq.forward(RoutingSlip.of(message).advance(), label, message.envelope)
            else:
                return label
            return None

        return step

    async def _book(self, label: str, unit: UnitOfWork):
        return await self._work(len(self._queues), label, unit)

    async def _hear(self, label: str, unit: UnitOfWork, message: Message):
        assert message.failure is not None
        return await self._work(_NOTICE, label, unit)

    async def _serve(self, process):
        mq = process.mq = await connect(self._world, process.name)
        process.loop, engine = asyncio.get_running_loop(), self._world.database.engine()
        outbox = DbOutboxStore(engine)
        inbox, sessions, sending = DbIdempotencyStore(engine), async_sessionmaker(engine), mq.outbox(outbox)
        # Only an `App` offers `failures_to=`, and it makes its handlers in this way.
        database = OnceDatabase(inbox, sessions, lambda _: sending, self._way.failures_to)
        once = partial(once_handler, database=database, key=queue_and_id, retention=RETENTION)
        if notices := self._way.failures_to:
            await mq.declare(Topology().queue(notices))
            hear = mq.once(self._hear, session=sessions, inbox=inbox)
            await mq.consume(notices, str, hear, retry=RetryPolicy.fixed(_ATTEMPTS, 1))
        described = mq.ordered("ledger", str).partitions(1).keyed_by(str)
        ledger = await described.on_failure(PartitionFailure.SKIP, attempts=_ATTEMPTS).declare()
        await ledger.consume(once(self._book))
        steps = [once(self._step(mq, ledger, stop)) for stop in range(len(self._queues))]
        options = {"retry": RetryPolicy.fixed(_ATTEMPTS, 1), "concurrency": self._way.concurrency}
        if self._way.form == "slip":
            for queue, step in zip(self._queues, steps, strict=True):
                await mq.declare(Topology().queue(queue))
                await mq.consume(queue, str, step, **options)
        else:
            pipeline = mq.pipeline("way", str)
            for name, step in zip(self._way.steps, steps, strict=True):
                pipeline = pipeline.step(name, step, **options)
            await pipeline.start()
        await mq.outbox(outbox).relay(interval=5)

    # The senders and the operator

    async def _send_all(self, mq):
        for number in range(len(self._way.troubles)):
            label = f"way/{number}"
            for _ in range(self._random.choice((1, 2))):
                if self._way.form == "slip":
                    await mq.send_along(RoutingSlip.start_of(*self._queues), label, message_id=label)
                    continue
                described = mq.pipeline("way", str).writing_slip_as(SlipForm(self._way.form))
                for name in self._way.steps:
                    described = described.elsewhere(name, str)
                async with described.start() as pipeline:
                    await pipeline.send(label, message_id=label)

    def _dead_letter_queues(self, label=None):
        copies = [each for each in self._world.history.copies if label in (None, each.label)]
        return sorted({each.queue for each in copies if is_dead_letter_queue(each.queue)})

    async def _check_after(self, events, phase, *, is_replayed=False):
        await self.settle_after(events)
        rows = Counter(divmod(row % 1000, 10) for row in self._world.database.effects())
        expected = self._way.rows(is_replayed=is_replayed)
        assert rows == expected, f"after {phase}, too many: {[*rows - expected]}; missing: {[*expected - rows]}"

    async def run(self):
        await self.start_processes()
        async with connect(self._world, "operator") as mq:
            await self._send_all(mq)
            await self._check_after(6, "the sends")
            self._world.database.forget_publishes()
            await self._send_all(mq)
            await self._check_after(1, "the duplicates")
            for queue in self._dead_letter_queues():
                plain = await mq.replay(queue).dry_run()
                needs_force = self._way.failures_to is not None and queue.endswith(".dlq")
                assert plain.replayed == (0 if needs_force else plain.looked_at), f"{queue}: {plain}"
                await mq.replay(queue).run(force=needs_force)
            await self._check_after(3, "the replays", is_replayed=True)


class DrawnWays:
    """Offers these runs to `make simulate`."""

    name = "ways"

    def failure_of(self, seed):
        def draw(random):
            way = Way.draw(random)
            return way.broker, lambda world: _Play(world, way, random)

        return failure_of_play(self.name, seed, draw)


def failure_of_play(name, seed, draw):
    """`draw` returns the name of a broker, and a function that makes the play for its world."""
    scheduler, errors = Scheduler(Random(seed)), []
    broker, make_play = draw(Random(seed))
    with tempfile.TemporaryDirectory() as folder, isolated(scheduler, seed, errors):
        scenario = Scenario(seed, broker, flows=(Queue("way", reader="once"),))
        world = World(scenario, History(errors=errors), scheduler, folder)
        play = make_play(world)
        main = Loop(scheduler).create_task(play.run())
        try:
            scheduler.run_until(main.done, max_rounds=1_000_000)
            main.result()
            assert not errors, errors
        except AssertionError as error:
            again = f'To run it again: make simulate ARGS="--of {name} --seed {seed}"'
            return "\n".join((*world.history.timeline(), f"{play} on {broker}", str(error), again))
        finally:
            scheduler.dispose()
            world.database.close()
    return None
