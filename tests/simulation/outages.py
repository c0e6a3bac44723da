"""Drawn outages of a provider that last for hours, with restarts, kills, pauses and lost connections in any order."""

import asyncio
import itertools
from random import Random

from tests.simulation.held_keys import simulate
from tests.simulation.memory.connection import connect
from tests.simulation.memory.processes import BareProcess
from tests.simulation.memory.world import BROKERS

MOST_KILLS = 14
EVENTS = ("restart", "restart", "kill", "kill", "disconnect", "disconnect", "pause")
GAPS = (0, 0.01, 0.5, 3, 20, 70, 70, 400, 1_500)
"""Seconds between two events. They fall into a start, into the first attempts, and beyond the `hold` of a halt."""


def ledger_of(place):
    return place.ordered("ledger", tuple[str, int]).partitions(1).keyed_by(lambda entry: entry[0])


class DrawnOutage:
    """A partition halts only for its deaths.

    partitions.md: "when 15 processes have died while it was the first there"
    """

    def __init__(self, world, random):
        self._world, self._random, self._numbers = world, random, itertools.count()
        self._entries = [(random.choice("ab"), number) for number in range(6)]
        self._options = random.choice(({}, {}, {"prefetch": 4}, {"concurrency": 3}))
        self._seconds_to_fail = random.choice((0, 0, 10))
        self._is_down = True
        self._booked, self._halts, self._story = [], [], []

    async def play(self):
        world, random = self._world, self._random
        async with connect(world, "sender") as mq:
            await (await ledger_of(mq).declare()).send_many(self._entries)
        processes = [await self._start() for _ in range(random.choice((1, 1, 2)))]
        for event in random.choices(EVENTS, k=45):
            await asyncio.sleep(gap := random.choice(GAPS))
            at = random.randrange(len(processes))
            if event == "kill" and sum(each[1] == "kill" for each in self._story) == MOST_KILLS:
                event = "restart"
            self._story.append((gap, event, processes[at].name))
            processes[at] = await self._meet(event, processes[at])
        self._is_down = False
        for process in processes:
            await process.call(_call(process.consumer.resume))
        await asyncio.sleep(180)
        return list(self._faults())

    async def _meet(self, event, process):
        """Return the process that runs after the event."""
        if event == "disconnect":
            self._world.broker.disconnect("reset", client=process.name)
            return process
        if event == "pause":
            await process.call(_call(process.consumer.pause))
            return process
        if event == "restart":
            await process.call(process.stop())
        process.kill()
        self._world.broker.end_process(process.name)
        return await self._start()

    async def _start(self):
        process = BareProcess(self._world, f"p{next(self._numbers)}")
        await process.call(self._serve(process))
        return process

    async def _serve(self, process):
        async def book(entry: tuple[str, int]) -> None:
            if self._is_down:
                await asyncio.sleep(self._seconds_to_fail)
                raise ConnectionError("the provider is down")
            self._booked.append(entry)

        def note(diagnostic):
            if "without an outcome" in diagnostic.message:
                self._halts.append(f"{process.name} has halted after {self._story}")

        mq = await connect(self._world, process.name, on_diagnostic=note)
        process.consumer = await (await ledger_of(mq).declare()).consume(book, **self._options)
        process.stop = mq.close

    def _faults(self):
        yield from self._halts[:1]
        if sorted(self._booked, key=lambda entry: entry[0]) != sorted(self._entries):
            yield f"of {self._entries}, it has booked {self._booked}"


async def _call(method):
    method()


class DrawnOutages:
    name = "outages"

    def failure_of(self, seed):
        broker = list(BROKERS)[seed % len(BROKERS)]
        if faults := simulate(seed, broker, lambda world: DrawnOutage(world, Random(seed)).play()):
            return "\n".join([f'To run it again: make simulate ARGS="--of outages --seed {seed}"', *faults])
        return None
