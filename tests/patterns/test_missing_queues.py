"""The advice for a missing queue never leads to a queue that nothing reads."""

import pytest

import acemq
from acemq import AcemqError, BatchPublishError, MemoryOutboxStore, TopologyError, UnroutableError
from tests.patterns.replay.each_broker import script as script
from tests.patterns.replay.each_broker import url as url
from tests.support.handlers import double


async def ignore(message): ...


async def text_of(call):
    with pytest.raises(AcemqError) as raised:
        await call
    error = raised.value
    return str(error.results[-1] if isinstance(error, BatchPublishError) else error)


def uses(mq, name):
    yield mq.send(name, 1)
    yield mq.send_many(name, [1, 2])
    yield mq.publish_batch([acemq.Draft("", name, 1)])
    yield mq.consume(name, int, ignore)
    yield mq.pull(name, int)
    yield mq.depth(name)
    yield mq.stats(name)
    yield mq.purge(name)


async def test_the_broker_tells_a_script_of_an_ordered_queue_and_a_pipeline(url, script, name):
    async with acemq.connect(url) as service:
        await service.ordered(name, int).declare()
        await service.pipeline(f"{name}-p", int).step("double", double).start(only=[])
    for missing, advice in {
        name: "that is an ordered queue",
        f"{name}.9": "that is a partition of the ordered queue",
        f"{name}.dlq": f"such as '{name}.0.dlq'",
        f"{name}-p": "If it is a pipeline, start a run",
        f"{name}-p.dlq": "each step has its own",
    }.items():
        for call in uses(script, missing):
            text = await text_of(call)
            assert (advice in text, "declare it first" in text, "Topology()" in text) == (True, False, False), text


async def test_a_pattern_that_is_only_described_is_known():
    async with acemq.connect("memory://") as mq:
        mq.ordered("ledger", int)
        mq.pipeline("fulfil", int)
        with pytest.raises(UnroutableError, match="that is an ordered queue"):
            await mq.send("ledger", 1)
        with pytest.raises(TopologyError, match=r"each step of the pipeline 'fulfil' has its own: 'fulfil\.STEP\.dlq'"):
            await mq.replay("fulfil.dlq").run()


async def test_another_name_gets_the_advice_to_declare_it_once(script, name):
    for call in uses(script, name):
        text = await text_of(call)
        assert (text.count("declare it first"), f"Topology().queue('{name}')" in text) == (1, True), text


async def test_the_relay_tells_of_the_ordered_queue(name):
    async with acemq.connect(f"memory://{name}") as service, acemq.connect(f"memory://{name}") as mq:
        await service.ordered("ledger", int).declare()
        with pytest.warns(UserWarning, match="is no outbox"):
            outbox = mq.outbox(MemoryOutboxStore())
        await outbox.bind(None).send("ledger", 1)
        (error,) = (await outbox.sweep()).errors
    assert ("that is an ordered queue" in str(error), "declare it" in str(error)) == (True, False)
