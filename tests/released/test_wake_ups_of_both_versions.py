"""Writers in several processes wake the relay, worker and consumer of either version, which never poll."""

import asyncio
import sys
from contextlib import AsyncExitStack, asynccontextmanager
from pathlib import Path

import pytest
from sqlalchemy.ext.asyncio import create_async_engine

from acemq import DbOutboxStore
from tests.drivers.open_writers import open_writers
from tests.released import THIS_VERSION
from tests.support.waiting import LIMIT_SECONDS

pytestmark = [pytest.mark.full, pytest.mark.timeout(600)]


@asynccontextmanager
async def running(version, name, *arguments):
    source = Path(__file__).with_name(name).read_text()
    pipe = asyncio.subprocess.PIPE
    process = await asyncio.create_subprocess_exec(
        sys.executable, "-c", source, *arguments, cwd=version, stdin=pipe, stdout=pipe
    )
    try:
        assert await process.stdout.readline() == b"ready\n"
        yield process
    finally:
        if process.returncode is None:
            process.kill()
        await process.communicate()


async def write(writer, burst, count):
    writer.stdin.write(f"{burst} {count}\n".encode())
    names = (await writer.stdout.readline()).split()
    assert names
    return names


async def assert_arrival(listener, names):
    async with asyncio.timeout(LIMIT_SECONDS):
        arrived = [(await listener.stdout.readline()).strip() for _ in names]
    assert sorted(arrived) == sorted(names)


@pytest.mark.parametrize("version", ["released", "this"])
async def test_no_wake_up_is_lost_in_bursts_with_rollbacks(released, postgres_url, version):
    engine = create_async_engine(postgres_url.replace(":", "+asyncpg:", 1))
    async with AsyncExitStack() as stack:
        stack.push_async_callback(engine.dispose)
        folder = THIS_VERSION if version == "this" else released
        listener = await stack.enter_async_context(running(folder, "woken.py", postgres_url))
        starts = (running(THIS_VERSION, "bursting.py", postgres_url, style) for style in ("async", "sync", "django"))
        writers = await asyncio.gather(*map(stack.enter_async_context, starts))
        for burst in range(5):
            written = await asyncio.gather(*(write(each, burst, 9) for each in writers))
            await assert_arrival(listener, [name for names in written for name in names])
        # Now the transactions that have notified stay open, and no later commit makes up for a lost notification.
        async with open_writers(engine, DbOutboxStore(engine)):
            for writer, burst in (
                *((each, "last") for each in writers),
                (writers[2], "tagged"),
                (writers[2], "autocommit"),
            ):
                await asyncio.sleep(0.3)  # The relay fetches once more after its last batch.
                await assert_arrival(listener, await write(writer, burst, 1))
