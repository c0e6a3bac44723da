"""RabbitMQ closes the publishing channel for a message that it refuses. That costs no other message its place."""

import asyncio
from collections import Counter
from collections.abc import AsyncIterator
from datetime import timedelta
from pathlib import Path

import pytest

import acemq
from acemq import AceMQ, Ack, Outbox, OutboxRecord, RetryPolicy, Topology
from acemq.errors import BatchPublishError, MessageTooLargeError, PublishRefusedError
from tests.conftest import StartRabbitMQ
from tests.services import RabbitMQ
from tests.stores.places import place_at
from tests.support.depths import has_ready
from tests.support.waiting import until, until_async

pytestmark = pytest.mark.timeout(120)
LARGEST = 10_000


@pytest.fixture(scope="module")
def strict(start_rabbitmq_for_module: StartRabbitMQ) -> RabbitMQ:
    return start_rabbitmq_for_module(max_message_size=LARGEST)


@pytest.fixture
async def mq(strict: RabbitMQ) -> AsyncIterator[AceMQ]:
    async with acemq.connect(strict.url) as mq:
        yield mq


async def arrived(mq: AceMQ, queue: str) -> Counter[int]:
    """How often each number is in the queue."""
    found: Counter[int] = Counter()
    while pulled := await mq.pull_many(queue, int, most=1_000):
        found.update(message.payload for message in pulled)
        for message in pulled:
            await message.accept()
    return found


@pytest.mark.full
async def test_an_outbox_record_that_the_broker_refuses_is_retired_alone(mq: AceMQ, name: str, tmp_path: Path) -> None:
    await mq.declare(Topology().queue(name, type="classic"))
    async with place_at("sqlite", f"sqlite+aiosqlite:///{tmp_path}/shop.db") as place:
        store = await place.outbox(backoff=None)
        payloads = ["x" * 2 * LARGEST if number == 25 else number for number in range(50)]
        await place.add(store, *(OutboxRecord.of("", name, payload) for payload in payloads))

        async def is_settled() -> bool:
            status = await store.status()
            return status.pending == status.retired == 1

        async with Outbox(mq, store).relay():
            await until_async(is_settled)
    found = await arrived(mq, name)
    assert found.keys() == set(range(50)) - {25}
    assert max(found.values()) <= 2


@pytest.mark.full
@pytest.mark.ci
async def test_of_a_batch_the_refused_message_fails_alone(mq: AceMQ, name: str) -> None:
    await mq.declare(Topology().queue(name, type="classic"))
    for _ in range(2):  # the second time it is known before it is written
        with pytest.raises(BatchPublishError) as raised:
            await mq.send_many(name, [*range(300), "x" * 2 * LARGEST, *range(300, 600)])
        assert [(at, type(each)) for at, each in enumerate(raised.value.results) if isinstance(each, Exception)] == [
            (300, MessageTooLargeError)
        ]
        found = await arrived(mq, name)
        assert found.keys() == set(range(600))
        assert max(found.values()) <= 2


@pytest.mark.full
@pytest.mark.ci
async def test_a_refusal_that_names_nothing_is_traced_to_its_message(mq: AceMQ, name: str) -> None:
    await mq.declare(Topology().queue(name, type="classic"))
    good = [asyncio.create_task(mq.send(name, number)) for number in range(20)]
    bad = asyncio.create_task(mq.send(name, -1, headers={"CC": 5}))  # RabbitMQ wants a list here
    good += [asyncio.create_task(mq.send(name, number)) for number in range(20, 40)]
    with pytest.raises(PublishRefusedError, match="was not written: ") as refused:
        await bad
    assert refused.value.code == 406
    assert all(receipt.routed for receipt in await asyncio.gather(*good))
    assert (await arrived(mq, name)).keys() == set(range(40))


@pytest.mark.full
async def test_a_forbidden_routing_key_refuses_its_own_messages_and_no_other_of_its_exchange(
    mq: AceMQ, strict: RabbitMQ, name: str, caplog: pytest.LogCaptureFixture
) -> None:
    await mq.declare(Topology().exchange(name, "topic").queue(name, type="classic").bind(name, name, "#"))

    def prepare() -> None:
        strict.ctl("add_user", "reader", "pw")
        strict.ctl("set_permissions", "reader", ".*", ".*", ".*")
        strict.ctl("set_topic_permissions", "reader", name, r"^ok\.", ".*")

    await asyncio.to_thread(prepare)
    async with acemq.connect(strict.url_as("reader", "pw")) as limited:
        for _ in range(2):
            sent = [asyncio.create_task(limited.publish(name, f"ok.{number}", number)) for number in range(200)]
            secret = asyncio.create_task(limited.publish(name, "secret.1", -1))
            sent += [asyncio.create_task(limited.publish(name, f"ok.{number}", number)) for number in range(200, 400)]
            with pytest.raises(PublishRefusedError, match=r"secret\.1"):
                await secret
            assert all(receipt.routed for receipt in await asyncio.gather(*sent))
            found = await arrived(mq, name)
            assert found.keys() == set(range(400))
    closed = [record for record in caplog.records if "the channel for publishing was closed" in record.getMessage()]
    assert len(closed) == 1, "a key that is known to be forbidden is not written again"


@pytest.fixture
async def large(strict: RabbitMQ, name: str) -> str:
    """The body of a message that is in the queue of this name, and above a limit that was lowered since."""

    def limit(size: int) -> None:
        # Version 3 reads the first, version 4 the second.
        both = f"application:set_env(rabbit, max_message_size, {size}), persistent_term:put(max_message_size, {size})."
        strict.ctl("eval", both)

    body = "x" * 2 * LARGEST
    await asyncio.to_thread(limit, 10 * LARGEST)
    try:
        async with acemq.connect(strict.url) as earlier:
            await earlier.declare(Topology().queue(name, dead_letter=name.endswith("dead")))
            await earlier.send(name, body)
    finally:
        await asyncio.to_thread(limit, LARGEST)
    return body


@pytest.mark.full
@pytest.mark.parametrize(
    "outcome", [Ack.reject("no"), Ack.retry("no"), Ack.park("no")], ids=["reject", "retry", "park"]
)
@pytest.mark.parametrize("name", ["lowered-dead"])
async def test_a_failed_message_that_has_become_too_large_is_dead_lettered_by_the_broker(
    mq: AceMQ, name: str, large: str, outcome: Ack
) -> None:
    await mq.declare(Topology().queue(name, dead_letter=True))
    async with mq.consume(name, str, lambda message: outcome, retry=RetryPolicy.fixed(3, timedelta())) as consumer:
        await until_async(lambda: has_ready(mq, f"{name}.dlq", 1))
        assert consumer.counters.move_failed == 0
        await mq.send(name, "small")  # the connection goes on
        await until(lambda: consumer.counters.rejected + consumer.counters.parked + consumer.counters.dead_lettered > 1)
    (dead,) = [each for each in await mq.pull_many(f"{name}.dlq", str) if each.payload != "small"]
    assert dead.payload == large
    for queue in (name, f"{name}.dlq", f"{name}.parked"):
        await mq.delete(queue)


@pytest.mark.full
@pytest.mark.parametrize("name", ["lowered"])
async def test_where_the_broker_would_drop_it_such_a_message_stays(mq: AceMQ, name: str, large: str) -> None:
    await mq.declare(Topology().queue(name))
    async with mq.consume(name, str, lambda message: Ack.reject("no")) as consumer:
        await until(lambda: consumer.counters.move_failed == 1)
    await until_async(lambda: has_ready(mq, name, 1))
    assert (await mq.depth(f"{name}.dlq")).ready == 0
