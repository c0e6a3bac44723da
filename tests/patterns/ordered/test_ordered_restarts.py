"""Where a requeue can set a count back in place, orderly restarts do not make a message look like a crash."""

from datetime import timedelta

import pytest

from acemq import PartitionFailure, connect
from acemq.core.transport import Settlement, Verb
from acemq.engine.connection import runtime_of
from tests.engine.consuming.crashing import crash
from tests.support.tiers import full_after
from tests.support.waiting import until, until_async


@pytest.fixture(params=full_after(1, ["memory", "sqlite", "redis", "postgres"]))
def url(request, name, tmp_path):
    if request.param in ("redis", "postgres"):
        address = request.getfixturevalue(f"{request.param}_url")
        return address if request.param == "redis" else f"{address}?create_schema=true"
    return f"memory://{name}" if request.param == "memory" else f"sqlite:///{tmp_path / 'messages.db'}"


async def ledger_of(mq, name, mode):
    ledger = await mq.ordered(name, int).partitions(1).keyed_by(lambda _: "all").on_failure(mode, attempts=1).declare()
    await ledger.send_many(range(6))
    return ledger


async def test_after_many_restarts_a_halted_message_is_still_tried_and_none_passes_it(mq, name):
    ledger, handled = await ledger_of(mq, name, PartitionFailure.STOP), []

    async def refuse(message):
        raise LookupError(f"no account for {message.payload}")

    async def apply(message):
        handled.append(message.payload)

    for _ in range(20):
        async with ledger.consume(refuse, prefetch=3):
            await until(lambda: ledger.halted_partitions)
            assert ledger.halted_partitions[0].error == "no account for 0"
    async with ledger.consume(apply, prefetch=3):
        await until(lambda: len(handled) == 6)
    assert handled == list(range(6))


async def test_a_stop_does_not_get_the_message_behind_one_that_crashes_skipped(mq, name):
    ledger, handled = await ledger_of(mq, name, PartitionFailure.SKIP), []
    transport = runtime_of(mq).transport
    for _ in range(15):  # fetched together, and the first one has crashed the process
        fetched = await transport.pull(ledger.queues[0], most=6, wait=timedelta(seconds=30))
        await transport.settle([Settlement(each, Verb.REQUEUE) for each in fetched])

    async def apply(message):
        handled.append(message.payload)
        if message.payload == 1:
            await until(lambda: consumer.partitions[0].state == "draining")

    async with ledger.consume(apply, prefetch=6) as consumer:
        await until(lambda: handled)
    async with ledger.consume(apply, prefetch=6):
        await until(lambda: 5 in handled)
    assert handled == [1, 2, 3, 4, 5]


@pytest.mark.full
async def test_a_kill_at_the_last_delivery_does_not_halt_a_message_that_only_fails(url, mq, name):
    async def refuse(message):
        raise LookupError("no such account")

    async def apply(message):
        handled.append(message.payload)

    async def marks():
        return (await mq.depth(head)).ready if await mq.exists(head) else 0

    ledger, handled, head = await ledger_of(mq, name, PartitionFailure.STOP), [], f"{name}.0.head"
    transport = runtime_of(mq).transport
    for _ in range(14):  # as after lost connections
        fetched = await transport.pull(ledger.queues[0], most=1, wait=timedelta(seconds=30))
        await transport.settle([Settlement(each, Verb.REQUEUE) for each in fetched])
    async with connect(url) as first:
        await (await first.ordered(name, int).partitions(1).declare()).consume(refuse)
        await until_async(marks)
        await crash(first)
    async with ledger.consume(apply):
        await until(lambda: len(handled) == 6 or ledger.halted_partitions, within=120)
    assert (handled, await marks()) == (list(range(6)), 0)


@pytest.mark.full
async def test_an_undecodable_message_moves_to_a_new_build_on_standby(rabbit_url, name):
    async def apply(message):
        handled.append(message.payload)

    handled = []
    async with connect(rabbit_url) as old, connect(rabbit_url) as new:
        for mq, payload in ((old, int), (new, int | str)):
            ledger = await mq.ordered(name, payload).partitions(1).keyed_by(lambda _: "all").declare()
            await ledger.consume(apply)
        await ledger.send_many([1, "two", 3])
        await until(lambda: len(handled) == 3, within=120)
    assert handled == [1, "two", 3]
