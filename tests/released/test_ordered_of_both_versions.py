"""The last release shares an ordered queue with this one."""

import asyncio
import subprocess
import sys
from pathlib import Path

import pytest

import acemq
from acemq.transports.rabbitmq.exclusive import MarkerWatch
from tests.released import THIS_VERSION
from tests.support.waiting import until

pytestmark = pytest.mark.full

PROGRAM = Path(__file__).with_name("halting.py").read_text()


async def run(version, *arguments, program=PROGRAM):
    command = [sys.executable, "-c", program, *arguments]
    return await asyncio.to_thread(subprocess.check_output, command, cwd=version, text=True, timeout=60)


@pytest.fixture
async def ledger(rabbit_url, name):
    async with acemq.connect(rabbit_url) as mq, mq.ordered(name, int).partitions(1).declare() as ledger:
        yield ledger


async def test_a_released_program_halts_and_resumes_as_before(released, ledger, rabbit_url, name):
    for version in (released, THIS_VERSION):
        await ledger.send(1, key="a")
        assert await run(version, rabbit_url, name, "consume") == "[1, 1, 1, 1, 2] 1 1\n"


@pytest.mark.parametrize("role", ["send", "forward"])
async def test_a_message_of_a_released_sender_keeps_its_place(released, ledger, rabbit_url, name, role):
    steps = []

    async def apply(number: int):
        steps.append(number)
        await asyncio.sleep(0.05)
        steps.append(number)

    if role == "forward":
        await ledger.send(2, key="b")
    await ledger.send(1, key="a")
    await run(released, rabbit_url, name, role)
    await ledger.send(3, key="a")
    async with ledger.consume(apply, concurrency=8):
        await until(lambda: len(steps) == 6)
    assert steps == [1, 1, 2, 2, 3, 3]


async def test_encrypted_keys_keep_their_order_in_both_versions(released, rabbit_url, name):
    program = Path(__file__).with_name("encrypting.py").read_text()
    for consumer in (released, THIS_VERSION):
        for sender, numbers in ((released, "1"), (THIS_VERSION, "23"), (released, "4")):
            await run(sender, rabbit_url, name, *numbers, program=program)
        assert await run(consumer, rabbit_url, name, program=program) == "[1, 1, 2, 2, 3, 3, 4, 4]\n"


@pytest.mark.ci
async def test_a_standby_looks_at_the_marker_of_a_released_holder_and_takes_over(
    released, ledger, rabbit_url, name, monkeypatch
):
    async def note_look(watch, connection):
        looks.append(await has_consumer(watch, connection))
        return looks[-1]

    has_consumer, looks, handled = MarkerWatch._has_consumer, [], []
    monkeypatch.setattr(MarkerWatch, "_has_consumer", note_look)
    for number in range(3):
        await ledger.send(number, key="a")
    command = [sys.executable, "-c", Path(__file__).with_name("holding.py").read_text(), rabbit_url, name]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with await asyncio.to_thread(subprocess.Popen, command, cwd=released, **pipes) as holder:
        assert await asyncio.to_thread(holder.stdout.readline) == b"0\n"
        async with ledger.consume(lambda message: handled.append(message.payload)):
            await until(lambda: looks[-2:] == [True, True])
            assert not handled
            holder.kill()
            await until(lambda: len(handled) == 3)
    assert handled == [0, 1, 2]
