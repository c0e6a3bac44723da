"""SQS has no policy for unused queues, but a clean-up script can delete one."""

import pytest

import acemq
from acemq import Ack, Topology
from tests.support.waiting import until


@pytest.mark.full
async def test_a_dead_letter_queue_that_another_client_has_deleted_is_declared_again(moto_url, diagnostics):
    async with acemq.connect(moto_url, on_diagnostic=diagnostics.append) as mq, acemq.connect(moto_url) as other:
        await mq.declare(Topology().queue("orders"))
        async with mq.consume("orders", int, lambda number: Ack.reject("bad")) as consumer:
            assert await other.delete("orders.dlq")
            await mq.send("orders", 1)
            await until(lambda: consumer.counters.rejected == 1)
        assert (await mq.depth("orders.dlq")).ready == 1
    assert [each.name for each in diagnostics].count("acemq.queue.lost") == 1
