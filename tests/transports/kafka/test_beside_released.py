"""This build beside the last release, on the same topics and groups."""

import asyncio
import sys
from textwrap import dedent, indent

import pytest

import acemq
from acemq import Topology
from tests.support.waiting import until_async
from tests.transports.kafka.client import Inbox

pytestmark = pytest.mark.full

PROGRAM = """
import asyncio, os, sys
import acemq
from acemq import Ack, From, RetryPolicy, Topology

async def main():
    assert acemq.__file__.startswith(os.getcwd())
    async with acemq.connect(sys.argv[1]) as mq:
{}

asyncio.run(main())
"""


@pytest.fixture
def run_released(released, url):
    """Run statements with the connection `mq` of the last release, and return the words that they print."""

    async def run(statements):
        program = PROGRAM.format(indent(dedent(statements), " " * 8))
        process = await asyncio.create_subprocess_exec(
            sys.executable, "-c", program, url, cwd=released, stdout=asyncio.subprocess.PIPE
        )
        printed, _ = await process.communicate()
        assert process.returncode == 0
        return printed.decode().split()

    return run


async def test_an_envelope_that_the_release_passes_on_to_another_body_still_counts(mq, run_released):
    await mq.declare(Topology().queue("orders", partitions=1).queue("invoices", partitions=1))
    await mq.send("orders", 1, message_id="o-1")
    printed = await run_released("""
        pulled = await mq.pull("orders", int)
        print(pulled.id)
        await mq.send("invoices", 2, envelope=pulled.envelope)
        await pulled.accept()
    """)
    invoice = await mq.pull("invoices", int)
    assert (printed, invoice.id, invoice.payload) == (["o-1"], "o-1", 2)


async def test_both_builds_go_on_where_the_other_has_stopped(mq, url, run_released):
    """Each leaves one message open before a finished one, which only the note in the commit can tell."""
    await mq.declare(Topology().queue("orders", partitions=1))
    await mq.send_many("orders", range(5))
    async with acemq.connect(url) as first:
        await first.pull("orders", int)
        await (await first.pull("orders", int)).accept()
    printed = await run_released("""
        pulled = [await mq.pull("orders", int) for _ in range(3)]
        print(*(each.payload for each in pulled))
        await pulled[0].accept()
        await pulled[2].accept()
    """)
    assert printed == ["0", "2", "3"]
    assert [(await mq.pull("orders", int)).payload for _ in range(2)] == [2, 4]


async def test_both_builds_share_a_group_and_an_external_exchange(mq, other, run_released):
    async def has_two_members():
        return (await mq.depth("orders")).consumers == 2

    async def is_divided():
        """Send a message to each partition. The release ends at its first one."""
        for number in (0, 1):
            sent.append(len(sent))
            other.write("news", str(sent[-1]).encode(), partition=number)
        await asyncio.wait({released}, timeout=1)
        return released.done()

    news, sent = other.create("news", 2), []
    external = Topology().exchange(news, "topic", external=True).queue(news, external=True)
    await mq.declare(external.queue("orders").bind("orders", news, "#"))
    async with mq.consume("orders", int, (inbox := Inbox()).handle):
        program = f"""
            await mq.declare(Topology().exchange({news!r}, "topic").queue("orders").bind("orders", {news!r}, "#"))
            has_one = asyncio.Event()

            async def show(message):
                print(message.payload)
                has_one.set()

            async with mq.consume("orders", int, show):
                await has_one.wait()
        """
        released = asyncio.create_task(run_released(program))
        await until_async(has_two_members)
        await until_async(is_divided)
        theirs = list(map(int, await released))
        await inbox.has(len(sent) - len(theirs))
    assert theirs
    assert sorted(inbox.payloads + theirs) == sent
