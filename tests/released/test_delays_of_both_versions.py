"""The schedulers of the last release and of this one deliver each other's messages."""

from pathlib import Path

import pytest

import acemq
from acemq import App, Topology
from tests.app.conftest import rabbit_host as rabbit_host
from tests.released.outbox_process import program
from tests.support.waiting import LIMIT_SECONDS

DELAYING = Path(__file__).with_name("delaying.py").read_text()


@pytest.mark.full
async def test_each_version_delivers_what_the_other_has_delayed(released, rabbit_host):
    with program(released, rabbit_host, DELAYING) as (tell, said):
        async with acemq.connect(rabbit_host) as mq:
            await mq.declare(Topology().queue("due"))
            tell("send")
            assert said() == "done"
            async with App(rabbit_host).lifespan():
                theirs = await mq.pull("due", str, wait=LIMIT_SECONDS)
            tell("deliver")
            assert said() == "done"
            await mq.send("due", "new", delay=3, message_id="m-1", headers={"tenant": "a"})
            ours = await mq.pull("due", str, wait=LIMIT_SECONDS)
    assert [(each.payload, each.type) for each in (theirs, ours)] == [("old", "due"), ("new", "due")]
