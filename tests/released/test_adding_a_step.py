"""A rolling deploy that adds a step, under load. "From 0.1" in UPGRADING.md says what these tests see."""

import asyncio
import subprocess
import sys
from collections import Counter, defaultdict
from contextlib import ExitStack
from itertools import count, groupby
from pathlib import Path

import pytest

import acemq
from tests.released.stepping import described
from tests.stores.places import url_for
from tests.waiting import until, until_async

pytestmark = pytest.mark.full

PROGRAM = Path(__file__).with_name("stepping.py").read_text()
THIS_VERSION = Path(__file__).parents[2]
BEFORE, AFTER = ["validate", "charge", "store"], ["validate", "charge", "fraud", "store"]


class Deploy:
    def __init__(self, url, database, folder, stack):
        self.url, self.database, self.folder, self.stack = url, database, folder, stack
        self.routes, self.numbers = [], count()

    async def start(self, version, steps):
        output = self.folder / f"{next(self.numbers)}.steps"
        command = [sys.executable, "-c", PROGRAM, self.url, self.database, *steps]
        with output.open("w") as written:
            process = subprocess.Popen(command, cwd=version, stdin=subprocess.PIPE, stdout=written)  # noqa: ASYNC220
        self.stack.enter_context(process)
        await until(lambda: "ready" in output.read_text())
        return process

    def steps_by_order(self):
        """Sorted by the route, as several processes have written them."""
        ran = defaultdict(list)
        for line in (line for file in self.folder.glob("*.steps") for line in file.read_text().splitlines()):
            if line != "ready":
                order, step = line.split()
                ran[int(order)].append(step)
        return [sorted(ran[order], key=AFTER.index) for order in range(len(self.routes))]

    async def roll(self, first_version, via=None):
        """Replace three processes, the first one last, while orders come. Return the number of dead letters."""
        old = [await self.start(version, BEFORE) for version in (first_version, THIS_VERSION, THIS_VERSION)]
        async with acemq.connect(self.url) as mq:
            senders = [await described(mq, steps).start(only=()) for steps in (BEFORE, AFTER)]
            for process in reversed(old):
                await self.start(THIS_VERSION, AFTER)
                for number in range(100):
                    sender = senders[number % 2]
                    self.routes.append(via or list(sender.steps))
                    await sender.send(len(self.routes) - 1, via=via)
                    if number == 70:
                        process.stdin.close()
                await asyncio.to_thread(process.wait, 60)
            replayed = 0

            async def is_done():
                nonlocal replayed
                await asyncio.sleep(0.5)
                replayed += (await mq.replay("orders.charge.dlq").run()).replayed
                return all("store" in steps for steps in self.steps_by_order())

            await until_async(is_done, within=60)
            return replayed


@pytest.fixture
def deploy(start_rabbitmq, request, tmp_path):
    with ExitStack() as stack:
        yield Deploy(start_rabbitmq().url, url_for("postgresql", request, tmp_path), tmp_path, stack)


async def test_each_step_runs_once_if_all_processes_have_this_version(deploy):
    assert await deploy.roll(THIS_VERSION) == 0
    assert deploy.steps_by_order() == deploy.routes


async def test_a_process_of_the_release_repeats_the_step_before_the_new_one_and_loses_no_run(deploy, releases):
    await deploy.roll(releases["f29e087"])
    ran = deploy.steps_by_order()
    assert [[step for step, _ in groupby(steps)] for steps in ran] == deploy.routes
    repeated = [(order, step) for order, steps in enumerate(ran) for step, n in Counter(steps).items() if n > 1]
    assert {step for _, step in repeated} == {"charge"}
    assert all(deploy.routes[order] == AFTER for order, _ in repeated)


async def test_each_step_runs_once_beside_the_release_if_senders_leave_the_new_step_out(deploy, releases):
    assert await deploy.roll(releases["f29e087"], via=BEFORE) == 0
    assert deploy.steps_by_order() == deploy.routes
