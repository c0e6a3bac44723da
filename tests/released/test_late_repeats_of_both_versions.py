"""The last release and this version serve one queue through a deploy and a rollback, while senders repeat old work."""

import asyncio
import sys
from collections import Counter
from contextlib import AsyncExitStack
from subprocess import PIPE

import pytest

import acemq
from tests.released import THIS_VERSION
from tests.released.purging_worker import worker
from tests.stores.places import place_at, url_for
from tests.support.old_messages import age_claims
from tests.support.waiting import until_async

NEEDS_FORCE = 5
"""The exit code of a replay that has left messages."""


@pytest.mark.full
@pytest.mark.timeout(600)
@pytest.mark.parametrize("broker", ["postgresql", "rabbitmq"])
async def test_a_late_repeat_that_this_version_has_parked_runs_by_force_after_a_rollback(
    released, request, tmp_path, broker
):
    url, sent = url_for("postgresql", request, tmp_path), []
    broker_url = (
        f"{url}?create_schema=true" if broker == "postgresql" else request.getfixturevalue("start_rabbitmq")().url
    )

    async def start(name):
        stack = await everything.enter_async_context(AsyncExitStack())
        await stack.enter_async_context(worker(released if name == "old" else THIS_VERSION, broker_url, url, name))
        return stack

    async def send_all_the_time():
        while not is_over.is_set():
            sent.append(id := f"p-{len(sent)}")
            await mq.send("pay", id, message_id=id)
            await asyncio.sleep(0.05)

    async def booked_by(name):
        return [id for (id,) in await place.execute("SELECT id FROM bookings WHERE name = :name", name=name)]

    async def until_each_has_booked(*names):
        before = {name: len(await booked_by(name)) for name in names}

        async def has_booked():
            return all([len(await booked_by(name)) > before[name] + 2 for name in names])

        await until_async(has_booked)

    async def replay_by_the_release(*options):
        command = [sys.executable, "-m", "acemq", "replay", "pay.parked", "--url", broker_url, "--yes", *options]
        process = await asyncio.create_subprocess_exec(*command, cwd=released, stdout=PIPE, stderr=PIPE)
        await process.communicate()
        return process.returncode

    async def has_parked(count):
        return await mq.replay("pay.parked").pending() == count

    async def has_booked_all():
        return (await place.execute("SELECT count(*) FROM bookings"))[0][0] >= len(sent) + len(repeats)

    async with place_at("postgresql", url) as place, acemq.connect(broker_url) as mq, AsyncExitStack() as everything:
        await place.claims()
        await place.execute("CREATE TABLE bookings (id VARCHAR(20), name VARCHAR(20))")
        old, is_over = await start("old"), asyncio.Event()
        sending = asyncio.create_task(send_all_the_time())
        everything.callback(sending.cancel)
        await until_each_has_booked("old")

        # The deploy
        new = await start("new")
        await until_each_has_booked("old", "new")
        await old.aclose()
        repeats = [(await booked_by(name))[0] for name in ("old", "new")]
        await age_claims(place.engine)
        for id in repeats:
            await mq.send("pay", id, message_id=id)
        await until_async(lambda: has_parked(2))

        # The rollback. The force of the release does not count for this version, which parks them again.
        assert await replay_by_the_release("--force") == 0
        await until_async(lambda: has_parked(2))
        await start("old")
        await until_each_has_booked("old", "new")
        await new.aclose()
        assert await replay_by_the_release() == NEEDS_FORCE
        assert await place.execute("SELECT id FROM bookings GROUP BY id HAVING count(*) > 1") == []
        assert await replay_by_the_release("--force") == 0

        is_over.set()
        await sending
        await until_async(has_booked_all)
        await everything.aclose()
        assert Counter(await booked_by("old") + await booked_by("new")) == Counter(sent + repeats)
        assert await has_parked(0)
