"""The overview names a dead-letter or parked queue that a running consumer has declared, and that is gone."""

import asyncio
from functools import partial

import pytest

from acemq import App, Topology, connect
from acemq.ops.attention.overview import read_overview
from acemq.ops.base.sources import Sources
from tests.support.waiting import LIMIT


@pytest.fixture(params=["memory", pytest.param("rabbitmq", marks=pytest.mark.full)])
def url(request, name):
    return f"memory://{name[-8:]}" if request.param == "memory" else request.getfixturevalue("rabbit_url")


async def handle(order: int) -> None: ...


async def entries_of(mq, queue):
    overview = await read_overview(Sources(broker=partial(asyncio.sleep, 0, mq), queues=(queue,)), within=LIMIT)
    return [each for each in overview.entries if each.subject == queue]


@pytest.mark.parametrize("suffix", [".dlq", ".parked"])
@pytest.mark.parametrize("form", ["plain", "ordered"])
async def test_a_deleted_queue_has_an_entry_before_any_message_fails(url, name, form, suffix):
    app, queue = App(url), f"q{name[-8:]}"
    if form == "plain":
        app.declare(Topology().queue(queue))
        app.consume(queue, int)(handle)
    else:
        app.ordered(queue, int).partitions(1).keyed_by(str).consume()(handle)
        queue += ".0"
    async with app.lifespan(), connect(url) as mq:
        assert await entries_of(mq, queue) == []
        await mq.delete(queue + suffix)
        (entry,) = await entries_of(mq, queue)
    assert entry.detail.startswith(f"{queue}{suffix} is missing, or closed to this user")
    assert (entry.what, entry.next_step.command) == ("unknown", "doctor")


async def test_a_consumer_that_declares_nothing_causes_no_entry(url, name):
    app, queue = App(url), f"q{name[-8:]}"
    app.declare(Topology().queue(queue))
    app.consume(queue, int, declare=False)(handle)
    async with app.lifespan(), connect(url) as mq:
        assert not await mq.exists(f"{queue}.dlq")
        assert await entries_of(mq, queue) == []


async def test_a_deleted_queue_that_is_shared_with_a_queue_without_a_consumer_has_an_entry(url, name):
    app, queue, home = App(url), f"q{name[-8:]}", f"home{name[-8:]}"
    app.declare(Topology().queue(queue).queue(home))
    app.consume(queue, int, dead_letter_queue_of=home)(handle)
    async with app.lifespan(), connect(url) as mq:
        assert await entries_of(mq, home) == []
        await mq.delete(f"{home}.dlq")
        (entry,) = await entries_of(mq, home)
    assert entry.detail.startswith(f"{home}.dlq is missing")
