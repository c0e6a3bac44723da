"""Workers of the last release and of this version serve one store through a deploy and a rollback."""

import asyncio
import json
import sys
from asyncio.subprocess import PIPE
from collections import Counter
from contextlib import AsyncExitStack
from pathlib import Path

import pytest

from tests.jobs.databases import DATABASES, new_database
from tests.released import THIS_VERSION, deploying
from tests.released.limits import WITHIN
from tests.support.waiting import until

SOURCE = Path(deploying.__file__).read_text()


class Deployment:
    """Starts workers, and collects their effects."""

    def __init__(self, url, stack):
        self.url, self.stack = url, stack
        self.effects = []

    async def start(self, folder, schedule):
        """Return the function that stops the new worker."""
        command = [sys.executable, "-W", "ignore", "-c", SOURCE, self.url, schedule]
        process = await asyncio.create_subprocess_exec(*command, cwd=folder, stdin=PIPE, stdout=PIPE)
        reading = asyncio.create_task(self._read(process))

        async def stop():
            process.stdin.close()
            await reading
            assert await process.wait() == 0

        self.stack.push_async_callback(stop)
        await self.until_more("ready")
        return stop

    async def _read(self, process):
        async for line in process.stdout:
            self.effects.append(tuple(json.loads(line)))

    def count(self, *words):
        return sum(each[: len(words)] == words for each in self.effects)

    async def until_more(self, *words, more=1):
        wanted = self.count(*words) + more
        await until(lambda: self.count(*words) >= wanted, within=WITHIN.total_seconds())


@pytest.mark.full
@pytest.mark.parametrize("kind", [*DATABASES, "redis"])
async def test_a_deploy_that_renames_a_schedule_and_its_rollback(request, released, kind):
    shop = deploying.Shop(url := new_database(request, kind))
    async with shop.jobs as jobs, AsyncExitStack() as stack:
        fleet, sellers = Deployment(url, stack), []

        async def pay_some():
            sellers.extend(names := [f"seller {len(sellers) + number}" for number in range(20)])
            for handle in await jobs.enqueue_many(map(shop.pay.call, names)):
                assert (await handle.wait(WITHIN)).state == "succeeded"

        async def newest(schedule):
            return max(each.due_at for each in (await jobs.schedules.occurrences(schedule)).rows)

        await jobs.schedules.save("saved", "@every 1s", shop.tick.call("saved"), by="amy")
        stop_old = await fleet.start(released, "nightly")
        await pay_some()
        await fleet.until_more("tick", "nightly")

        # The deploy
        stop_new = await fleet.start(THIS_VERSION, "billing")
        await pay_some()
        for name in ("shared", "saved", "nightly", "billing"):
            await fleet.until_more("tick", name)
        await stop_old()
        last_nightly = await newest("nightly")
        slow = await shop.pay_slowly.enqueue("slow seller")
        await until(lambda: fleet.count("pay", "slow seller"))
        for name in ("shared", "saved", "billing"):
            await fleet.until_more("tick", name, more=2)
        assert await newest("nightly") == last_nightly

        # The rollback
        await fleet.start(released, "nightly")
        await pay_some()
        await stop_new()
        for name in ("shared", "saved", "nightly"):
            await fleet.until_more("tick", name, more=2)
        await pay_some()
        assert await newest("nightly") > last_nightly
        assert (await slow.get()).reason == "interrupted"

        requeue = [sys.executable, "-m", "acemq", "jobs", "requeue", slow.id, "--jobs", url]
        refusing = await asyncio.create_subprocess_exec(*requeue, cwd=released, stdout=PIPE, stderr=PIPE)
        assert b"--inspected" in b"".join(await refusing.communicate())
        assert [job.id for job in (await jobs.dead.page()).rows] == [slow.id]

    assert Counter(each[1] for each in fleet.effects if each[0] == "pay") == Counter([*sellers, "slow seller"])
    ticks = [each for each in fleet.effects if each[0] == "tick"]
    assert len(ticks) == len(set(ticks))
