"""An `App` beside the control queue of delayed messages."""

import logging

import acemq
from acemq.core.topology import SCHEDULE_QUEUE
from tests.support.waiting import until
from tests.transports.aws.stub import refuse


async def test_an_app_that_may_see_the_control_queue_but_not_read_it_stays_up(stub, client, caplog):
    caplog.set_level(logging.INFO, "acemq")
    await client.queue(SCHEDULE_QUEUE)
    stub.always["ReceiveMessage"] = refuse("AccessDenied", 403)
    app = acemq.App(stub.url)
    async with app.lifespan():
        await until(lambda: "AccessDenied" in caplog.text)
        assert [part for part in (await app.mq.health()).parts if SCHEDULE_QUEUE in part.name] == []
    assert "leaves delayed messages to other services" in caplog.text
