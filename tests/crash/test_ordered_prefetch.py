"""In a database and on Redis, a partition fetches ahead by default, and no crash counts for those messages."""

import asyncio
import subprocess
import sys
from datetime import timedelta
from pathlib import Path

import pytest

import acemq
from acemq import FatalError
from tests.patterns.bank import raise_counts
from tests.released import THIS_VERSION
from tests.support.plain_connection import mq as mq
from tests.support.tiers import full_after
from tests.support.waiting import LIMIT_SECONDS, until, until_async

PROGRAM = Path(__file__).with_name("crashing_ledger.py").read_text()
ENTRIES = [f"e{number}" for number in range(40)]


@pytest.fixture(params=full_after(1, ["sqlite", "redis", "postgres"]))
def url(request, tmp_path):
    if request.param == "sqlite":
        return f"sqlite:///{tmp_path}/broker.db"
    address = request.getfixturevalue(f"{request.param}_url")
    return f"{address}?create_schema=true" if request.param == "postgres" else address


@pytest.fixture
def run(url, name, tmp_path):
    """Run the program until it ends or is killed, and return the record of all runs."""
    record = tmp_path / "record"
    record.touch()

    async def run_once(failure="STOP", version=THIS_VERSION):
        command = [sys.executable, "-c", PROGRAM, url, name, str(record), failure]
        ended = await asyncio.to_thread(subprocess.run, command, cwd=version, timeout=LIMIT_SECONDS)
        assert ended.returncode in (0, -9)
        return record.read_text().split()

    return run_once


async def filled(mq, name, entries):
    ledger = await mq.ordered(name, str).partitions(1).declare()
    for entry in entries:
        await ledger.send(entry, key="one", message_id=entry)
    return ledger


async def remove_first(mq, ledger):
    """Remove the first message, as a process does that skips it and is then killed."""
    message = await mq.pull(ledger.queues[0], str, wait=timedelta(seconds=LIMIT_SECONDS))
    await message.accept()
    return message.payload


async def until_ready(mq, ledger, count):
    async def has_so_many():
        return (await mq.depth(ledger.queues[0])).ready == count

    await until_async(has_so_many)


@pytest.mark.ci
async def test_a_halt_and_a_handover_keep_the_order_of_prefetched_messages(mq, url, name):
    ledger = await filled(mq, name, ENTRIES)
    handled = []

    async def refuse(entry: str):
        raise FatalError("not yet")

    async def apply(entry: str):
        await asyncio.sleep(0.002)
        handled.append(entry)

    async with acemq.connect(url) as other:
        standby = await other.ordered(name, str).partitions(1).declare()
        async with ledger.consume(refuse) as first:
            await until(lambda: ledger.halted_partitions)
            await until_ready(mq, ledger, len(ENTRIES) - 32)
            async with standby.consume(apply):
                await first.close()
                await until(lambda: len(handled) >= 5)
    async with ledger.consume(apply):
        await until(lambda: len(handled) >= len(ENTRIES))
    assert handled == ENTRIES


async def test_the_messages_behind_one_that_has_crashed_its_processes_lose_their_counts(mq, name):
    ledger = await filled(mq, name, ENTRIES)
    await raise_counts(mq, ledger.queues[0], messages=32, by=15)
    handled = []

    async def apply(entry: str):
        handled.append(entry)

    async with ledger.consume(apply):
        await until(lambda: ledger.halted_partitions)
        assert ledger.halted_partitions[0].message_id == "e0"
    assert await remove_first(mq, ledger) == "e0"
    async with ledger.consume(apply):
        await until(lambda: len(handled) == len(ENTRIES) - 1 or ledger.halted_partitions)
    assert handled == ENTRIES[1:]


@pytest.mark.full
@pytest.mark.timeout(120)
async def test_only_the_message_that_kills_its_process_each_time_is_dead_lettered(mq, name, run):
    ledger = await filled(mq, name, ["bomb", "e1", "once1", "e2", "once2", "last"])
    await raise_counts(mq, ledger.queues[0], messages=6, by=12)
    record = []
    for _ in range(6):
        record = await run("SKIP")
    behind = ["e1", "killed:once1", "once1", "e2", "killed:once2", "once2", "last"]
    assert record == [*["killed:bomb"] * 3, *behind]
    assert (await mq.depth(f"{ledger.queues[0]}.dlq")).ready == 1


@pytest.mark.full
@pytest.mark.timeout(120)
async def test_a_rollback_after_crashes_keeps_the_order_and_halts_at_no_other_message(mq, name, run, released):
    ledger = await filled(mq, name, ["bomb", "e0", "once1", *ENTRIES[1:], "last"])
    await raise_counts(mq, ledger.queues[0], messages=32, by=14)
    await run()
    assert await run() == ["killed:bomb", "halted:bomb"]
    await run("SKIP", released)
    assert (await run("STOP", released))[2:] == ["e0", "killed:once1", "once1", *ENTRIES[1:], "last"]
