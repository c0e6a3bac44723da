"""Drawn services with `hold_keys`, among kills, freezes, lost commits, outages and an operator.

The rules for messages follow each delivery of the broker, and a held message has none. So these runs are judged by the
rows that their handlers have committed.
"""

import asyncio
import itertools
import tempfile
import time
from contextlib import asynccontextmanager, contextmanager, suppress
from random import Random

from sqlalchemy import text

from acemq import AcemqError, Ack, App, FatalError, UnitOfWork
from tests.simulation.history import History
from tests.simulation.memory.connection import connect, start_app
from tests.simulation.memory.isolation import isolated
from tests.simulation.memory.loops import Loop, Scheduler
from tests.simulation.memory.processes import BareProcess
from tests.simulation.memory.world import BROKERS, World
from tests.simulation.scenario import Queue, Scenario
from tests.support.bad_day import ledger_of

BOOK = text("INSERT INTO effects (run) VALUES (:run)")
EVENTS = ("kill", "kill", "stop", "freeze", "freeze", "disconnect", "lost commit", "outage", "resume", "skip")


def simulate(seed, broker, play):
    """Return the faults that `play(world)` returns, and those that acemq has logged."""
    scheduler, errors = Scheduler(Random(seed)), []
    with tempfile.TemporaryDirectory() as folder, isolated(scheduler, seed, errors):
        scenario = Scenario(seed, broker, flows=(Queue("accounts", reader="once"),))
        world = World(scenario, History(errors=errors), scheduler, folder)
        main = Loop(scheduler).create_task(play(world))
        try:
            scheduler.run_until(main.done, max_rounds=2_000_000)
            return [*errors, *main.result()]
        finally:
            scheduler.dispose()
            world.database.close()


class HeldStage:
    """The service, as a stage of the bad day."""

    def __init__(self, world, ledger, *, at_most=100, shares=True, work_seconds=0, interceptors=(), **options):
        self._world, self._ledger, self._numbers = world, ledger, itertools.count()
        self._at_most, self._shares, self._work_seconds, self._options = at_most, shares, work_seconds, options
        self._runs, self._interceptors = [], interceptors
        self.answer_for = lambda entry: None

    async def send(self, entry):
        await self._ledger.send(entry, message_id="{} {}".format(*entry))

    async def start(self, partitions):
        process = BareProcess(self._world, f"p{next(self._numbers)}")
        await process.call(self._serve(process, partitions))
        return process

    async def _serve(self, process, partitions):
        process.loop = asyncio.get_running_loop()
        app = App(database=self._world.database.engine())
        ledger = ledger_of(app, partitions).hold_keys(self._at_most)
        if self._shares:
            ledger.sharing()

        @ledger.consume(**self._options)
        @app.once()
        async def book(entry: tuple[str, int], unit: UnitOfWork) -> Ack | None:
            self._runs.append((*entry, time.time()))
            await unit.session.execute(BOOK, {"run": len(self._runs) - 1})
            await asyncio.sleep(self._work_seconds)
            return self.answer_for(entry)

        process.run = start_app(self._world, process.name, app, interceptors=self._interceptors)
        await process.run.started()
        process.ledger = await ledger.declared()

    async def stop(self, process):
        async def stop():
            process.run.stop()
            await process.run.ended()

        await process.call(stop())
        await self.kill(process)

    async def kill(self, process):
        process.kill()
        self._world.broker.end_process(process.name)
        self._world.database.disconnect(process.loop)

    @asynccontextmanager
    async def frozen(self, process):
        """The broker gives its partitions to others, and the process learns that only when it goes on."""
        process.freeze()
        self._world.broker.disconnect("no heartbeat", client=process.name)
        yield
        process.freeze(on=False)

    @contextmanager
    def keys_failing(self, keys):
        self.answer_for = lambda entry: Ack.retry("the account is locked") if entry[0] in keys else None
        yield
        self.answer_for = lambda entry: None

    def owned(self, process):
        return process.ledger.owned_partitions

    async def bookings(self):
        return [self._runs[index] for index in sorted(self._world.database.effects())]

    async def used_attempts(self):
        return 0


class DrawnRun:
    def __init__(self, world, random):
        self._world, self._random = world, random
        self._partitions = random.choice((1, 2))
        self._entries = [(random.choice("aabcd"), number) for number in range(40)]
        answers = (Ack.retry("away"), Ack.retry("away"), Ack.retry(FatalError("closed")), Ack.reject("no credit"))
        self._troubles = {
            entry: (random.choice(answers), time.time() + 2 * entry[1] + random.choice((5, 30, 90)))
            for entry in random.sample(self._entries, 7)
        }

    def _answer_for(self, entry):
        answer, until = self._troubles.get(entry, (None, 0))
        return answer if time.time() < until else None

    async def play(self):
        world, random = self._world, self._random
        async with connect(world, "sender") as mq:
            self._stage = stage = HeldStage(
                world,
                await ledger_of(mq, self._partitions).declare(),
                at_most=random.choice((1, 2, 100, 100)),
                shares=world.scenario.broker != "aws" and random.random() < 0.5,
                work_seconds=random.choice((0, 0.3)),
                concurrency=random.choice((None, None, 1, 4)),
            )
            stage.answer_for = self._answer_for
            self._processes = [await stage.start(self._partitions) for _ in range(random.choice((1, 2, 3)))]
            await asyncio.gather(self._send(), self._disturb())
            for _ in range(30):
                if not self._waiting():
                    break
                await asyncio.sleep(30)
                for process in self._processes:
                    await process.call(_operate(process.ledger, "resume"))
            return list(self._faults([entry[:2] for entry in await stage.bookings()]))

    async def _send(self):
        for at, entry in enumerate(self._entries):
            await self._stage.send(entry)
            if self._random.random() < 0.15:
                await self._stage.send(self._random.choice(self._entries[: at + 1]))
            await asyncio.sleep(self._random.choice((0, 0, 6)))

    async def _disturb(self):
        world, random, stage = self._world, self._random, self._stage
        for event in random.choices(EVENTS, k=random.choice((2, 6, 10))):
            await asyncio.sleep(random.uniform(0, 15))
            process = random.choice(self._processes)
            with suppress(TimeoutError):  # Most events hit a process between two of its steps.
                async with asyncio.timeout(10):
                    for _ in range(random.randrange(4)):
                        name = await world.next_at("commit")
                        process = next(each for each in self._processes if each.name == name)
            match event:
                case "kill" | "stop":
                    await getattr(stage, event)(process)
                    self._processes[self._processes.index(process)] = await stage.start(self._partitions)
                case "freeze":
                    async with stage.frozen(process):
                        await asyncio.sleep(random.choice((5, 45)))
                case "disconnect":
                    world.broker.disconnect("reset", client=process.name)
                case "lost commit":
                    world.database.commits_to_lose += 1
                case "outage":
                    with world.store_away:
                        await asyncio.sleep(random.choice((3, 20)))
                case _:
                    await process.call(_operate(process.ledger, event))

    def _waiting(self):
        stored = [each for each in self._world.broker.snapshot() if each.body and not each.queue.endswith(".dlq")]
        return self._world.database.held() + [each.message_id for each in stored if each.queue.startswith("accounts")]

    def _faults(self, booked):
        """held-keys.md: "takes effect once, after the earlier ones of its key and before the later ones."
        held-keys.md: "A message that was skipped or rejected while it was held takes no effect until you replay it."
        """
        dead = {each.message_id for each in self._world.broker.snapshot() if each.queue.endswith(".dlq")}
        if waiting := self._waiting():
            yield f"{waiting} still wait"
        for entry in self._entries:
            is_dead = "{} {}".format(*entry) in dead
            if booked.count(entry) + is_dead != 1 or (is_dead and entry not in self._troubles):
                yield f"{entry} is booked {booked.count(entry)} times, and is {'a' if is_dead else 'no'} dead letter"
        if sorted(booked, key=lambda entry: entry[0]) != sorted(booked):
            yield f"the order is {booked}"


async def _operate(ledger, act):
    if act == "resume":
        ledger.resume()
    elif failed := [each.key for each in ledger.held_keys if each.error in ("away", "closed")]:
        with suppress(AcemqError):
            await ledger.skip(key=failed[0])


class DrawnHeldKeys:
    name = "held"

    def failure_of(self, seed):
        random = Random(seed)
        broker = list(BROKERS)[seed % len(BROKERS)]
        if faults := simulate(seed, broker, lambda world: DrawnRun(world, random).play()):
            return "\n".join([f'To run it again: make simulate ARGS="--of held --seed {seed}"', *faults])
        return None
