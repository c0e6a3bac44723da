"""A task with aliases has one circuit breaker, whatever name its jobs are stored under."""

from collections import Counter

import pytest

from acemq import RetryPolicy
from acemq.jobs import Breaker

NAMES = ("invoice.remind", "remind")


class Renamed:
    def __init__(self, sim, **options):
        self.sim, self.runs, self.is_down = sim, [], False

        async def remind(name: str) -> None:
            self.runs.append(name)
            if self.is_down:
                raise ConnectionError

        new = sim.jobs.task(NAMES[0], aliases=NAMES[1:], retry=RetryPolicy.none(), **options)(remind)
        self._tasks = {NAMES[0]: new, NAMES[1]: sim.program().task(NAMES[1])(remind)}

    async def enqueue(self, *names):
        handles = [await self._tasks[name].enqueue(name) for name in names]
        await self.sim.advance()
        return handles


@pytest.mark.parametrize("name", NAMES)
@pytest.mark.parametrize("opens_in_shell", [False, True])
@pytest.mark.parametrize("closes_in_shell", [False, True])
async def test_an_operator_holds_and_releases_the_jobs_of_all_names(sim, name, opens_in_shell, closes_in_shell):
    task, shell = Renamed(sim), sim.program()
    await sim.jobs.work("default")
    await sim.advance()
    await (shell if opens_in_shell else sim.jobs).breakers.open(name, by="amy")
    await sim.advance(1 if opens_in_shell else 0)
    handles = await task.enqueue(*NAMES)
    await sim.advance(60)
    assert [await sim.state(each) for each in handles] == [("held", 0)] * 2

    await (shell if closes_in_shell else sim.jobs).breakers.close(name, by="amy")
    await sim.advance(10)
    assert Counter(task.runs) == Counter(NAMES)
    assert {each.state for each in await shell.breakers.all()} == {"closed"}


@pytest.mark.parametrize("probe", NAMES)
async def test_the_runs_of_all_names_open_and_close_it(sim, probe):
    task = Renamed(sim, breaker=Breaker(failures=4, open_for=30))
    task.is_down = True
    await sim.jobs.work("default", concurrency=1)
    await task.enqueue(*NAMES, *NAMES)
    assert [each.state for each in await sim.jobs.breakers.all()] == ["open"] * 2

    task.is_down = False
    (handle,) = await task.enqueue(probe)
    assert await sim.state(handle) == ("held", 0)
    await sim.advance(35)
    assert [each.state for each in await sim.jobs.breakers.all()] == ["closed"] * 2


async def test_a_program_without_aliases_reads_no_breakers(sim):
    task = sim.jobs.task("remind", breaker=Breaker())(lambda: None)
    async with sim.jobs.work("default"):
        await task.enqueue()
        await sim.advance(10)
    assert sim.link.calls["breakers"] == 0
