"""The deploy of the bad day: both builds of `builds.py` run together, then the old one alone, then the new one.

The simulation and the soak each give `play_rollback` a *stage* with:

    await start(is_new)       returns a process
    await stop(process)       stops it in order
    effects()                 the change, the number, the effect and the `time.time()` of each, in their order
    await reports()           what an operator can read now, as texts by their source
"""

import asyncio
import time
from collections import defaultdict

from tests.support.bad_day import Figure
from tests.support.builds import IN_ORDER, Build, key_of

ALONE_SECONDS = 60
PATIENCE_SECONDS = 120
NAME = "a deploy is rolled back"
BESIDE_OLD = f"{NAME}: all work is done beside the old build, s"


async def play_rollback(stage, mq, make_jobs, *, together_seconds, rate, waiting_changes=()):
    """Return the figures.

    `rate`: the pieces of work in a second, for each change.
    `waiting_changes`: those whose work this broker may give to the new build only when the old one stops.
    """
    old, new = [await Build(mq, make_jobs(), is_new=is_new).start() for is_new in (False, True)]
    dead_before = await _dead_ids(new.jobs)
    load = _Load(stage, rate)
    old_processes = [await stage.start(is_new=False) for _ in range(2)]
    new_process = await stage.start(is_new=True)
    await load.send([old, new, old], together_seconds)
    beside_old = await load.seconds_until_done(but={each.__name__ for each in waiting_changes})
    await stage.stop(new_process)
    await load.send([new], 5 / rate)  # The last senders of the new build end after its workers.
    await load.send([old], ALONE_SECONDS)
    silent = [source for source, text in (await stage.reports()).items() if "waits for another build" not in text]

    new_processes = [await stage.start(is_new=True)]
    back_at = time.time()
    await asyncio.gather(*map(stage.stop, old_processes))
    new_processes.append(await stage.start(is_new=True))
    await load.send([new], 5 / rate)
    await load.seconds_until_done()
    await asyncio.gather(*map(stage.stop, new_processes))

    wrong = load.wrong()
    return [
        *(Figure(f"{NAME}: wrong results, {each.replace('_', ' ')}", wrong.count(each), 0) for each in new.senders),
        Figure(f"{NAME}: keys out of order", load.reordered(), 0),
        Figure(f"{NAME}: dead jobs", len(await _dead_ids(new.jobs) - dead_before), 0),
        Figure(" ".join([f"{NAME}: reports without the cause", *silent]), len(silent), 0),
        Figure(BESIDE_OLD, beside_old, 60),
        Figure(f"{NAME}: all work is done after the next one, s", stage.effects()[-1][-1] - back_at, 60),
    ]


async def _dead_ids(jobs):
    return {job.id for job in (await jobs.dead.page()).rows}


class _Load:
    def __init__(self, stage, rate):
        self._stage, self._rate = stage, rate
        self._right, self._number = {}, 0

    async def send(self, builds, seconds):
        for _ in range(round(seconds * self._rate)):
            self._number += 1
            for change, send in builds[self._number % len(builds)].senders.items():
                self._right[change, self._number] = await send(self._number)
            await asyncio.sleep(1 / self._rate)

    async def seconds_until_done(self, but=()):
        began = time.time()
        while set(self.wrong()).difference(but) and time.time() < began + PATIENCE_SECONDS:
            await asyncio.sleep(1)
        return time.time() - began

    def wrong(self):
        """Return the change of each piece of work whose effects are not right."""
        effects = defaultdict(list)
        for change, number, effect, _ in self._stage.effects():
            effects[change, number].append(effect)
        return [change for (change, number), right in self._right.items() if effects[change, number] not in right]

    def reordered(self):
        numbers = defaultdict(list)
        for change, number, *_ in self._stage.effects():
            numbers[change, key_of(number)].append(number)
        in_order = {each.__name__ for each in IN_ORDER}
        return sum(each != sorted(each) for (change, _), each in numbers.items() if change in in_order)
