"""The records, commits and topology that a release has left on Kafka."""

import pytest

import acemq
from tests.stored import DATA, kafka_dumps, since
from tests.transports.kafka.client import Inbox, OtherProgram

pytestmark = pytest.mark.full


@pytest.fixture(params=since("0.5"))
def other(request, kafka):
    program = OtherProgram(kafka.address, kafka_dumps.PREFIX)
    kafka_dumps.load(program, (DATA / request.param / kafka_dumps.FILE).read_text())
    yield program
    program.delete_topics(*program.topics())


async def test_what_was_waiting_is_handled_and_what_was_finished_is_not(kafka, other):
    async with acemq.connect(kafka_dumps.url_on(kafka)) as mq, mq.scheduler():
        await mq.replay("orders.dlq").run()
        await mq.publish("news", "changed", "new")
        async with mq.consume("orders", str, (inbox := Inbox()).handle):
            await inbox.has(6)
        assert [(await mq.pull("numbers", int)).payload for _ in range(2)] == [0, 2]
    handled = {each.payload: each for each in inbox}
    assert sorted(inbox.payloads) == ["bound", "dead", "delayed", "new", "retried", "waiting"]
    assert (handled["waiting"].id, handled["waiting"].envelope.headers) == ("o-1", {"client": "Zoë €", "number": 1})
    assert handled["retried"].attempt == 2
