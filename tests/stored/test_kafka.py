"""The records, commits and topology that a release has left on Kafka."""

import pytest

import acemq
from tests.stored import DATA, kafka_dumps, since
from tests.stored.opening import written_since
from tests.stored.programs.messages import encrypted
from tests.stored.programs.once import database_at
from tests.stored.programs.outbox import OWNERS, vaults_on
from tests.support.waiting import until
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


@written_since("0.9", ["sqlite"])
async def test_a_relay_places_the_records_of_a_writer_that_did_not_know_the_broker(own_url, kafka, name):
    async with database_at(own_url) as engine, acemq.connect(f"{kafka.url}?prefix={name}.", codec=encrypted()) as mq:
        await mq.declare(acemq.Topology().queue("records"))  # Its records are ahead of one with the same key.
        vaults, found = await vaults_on(mq).declare(), {}

        async def note(message):
            found[message.payload] = message.queue

        async with mq.outbox(acemq.DbOutboxStore(engine)).relay(), vaults.consume(note):
            await until(lambda: len(found) == len(OWNERS))
    assert found == {owner: vaults.queues[vaults.partition_of(owner)] for owner in OWNERS}
