"""The topic of a dead-letter queue that was deleted while its service runs."""

import pytest

import acemq
from acemq import Ack, Topology
from tests.support.waiting import until


@pytest.mark.full
@pytest.mark.parametrize("by", ["acemq", "kafka"])
async def test_a_dead_letter_queue_that_another_client_has_deleted_is_declared_again(url, other, diagnostics, by):
    async with acemq.connect(url, on_diagnostic=diagnostics.append) as mq, acemq.connect(url) as second:
        await mq.declare(Topology().queue("orders"))
        async with mq.consume("orders", int, lambda number: Ack.reject("bad")) as consumer:
            await mq.send("orders", 1)
            await until(lambda: consumer.counters.rejected == 1)
            if by == "acemq":
                assert await second.delete("orders.dlq")
            else:
                other.delete_topics("orders.dlq")
            await mq.send("orders", 2)
            # The client remembers for a moment that the topic was missing, so the first copy can still fail.
            await until(lambda: [each.name for each in diagnostics].count("acemq.message.dead.lettered") == 2)
        assert (await mq.depth("orders.dlq")).ready == 1
    assert [each.name for each in diagnostics].count("acemq.queue.lost") == 1
