"""Records that another team's stream processor has made from those of acemq, whose headers it has passed on."""

import asyncio
from dataclasses import dataclass

import pytest

from acemq import (
    Ack,
    App,
    Batch,
    From,
    Idempotency,
    MemoryIdempotencyStore,
    Message,
    RetryPolicy,
    Routes,
    Topology,
    UnitOfWork,
    one_of,
    queue_and_id,
    queue_and_inherited_id,
)
from tests.support.waiting import until, until_async
from tests.transports.kafka.client import Inbox

pytestmark = pytest.mark.full

DERIVED_FROM = "x-acemq-derived-from"


@dataclass
class Payment:
    cents: int


@dataclass
class Refund:
    cents: int


@pytest.fixture
def derive(mq, other):
    """Send one record for each id, and write these values to a topic, each with the headers of that record."""
    other.create("input")

    async def derive(topic, outputs, **options):
        for id, _ in outputs:
            await mq.send("input", 0, ordering_key="a", message_id=id, **options)
        inputs = other.read("input")[-len(outputs) :]
        records = zip(inputs, outputs, strict=True)
        other.write_each(
            topic,
            [
                {"key": "a", "value": value, "headers": each.headers(), "partition": 0}
                for each, (_, values) in records
                for value in values
            ],
        )

    return derive


def warnings_in(caplog):
    return [each.acemq for each in caplog.records if each.getMessage().startswith("acemq.idempotency.derived")]


async def test_a_derived_record_inherits_type_version_and_correlation_but_not_the_id(mq, other, derive):
    other.create("payments")
    await derive("payments", [("p-1", ['{"cents": 5}'])], type="paid", version=3, correlation_id="order-7")
    payload = one_of(Payment, Refund, names={"paid": Payment, "refunded": Refund})
    books = await mq.ordered("books", payload).reading(f"{other.prefix}payments", start=From.first()).declare()
    async with books.consume((inbox := Inbox()).handle):
        await inbox.has(1)
    (message,) = inbox
    assert (message.payload, message.type, message.envelope.version) == (Payment(5), "paid", 3)
    assert message.correlation_id == "order-7"
    assert message.id.startswith(f"{other.prefix}payments:")
    assert message.id.endswith(":0:0")


async def test_copies_keep_the_inherited_id_and_new_messages_do_not(url, other, engine, derive):
    app, seen = App(url, database=engine, control="off"), []
    app.outbox()
    app.declare(Topology().queue("payments", partitions=1).queue("onward").queue("failures"))

    @app.consume("payments", int, retry=RetryPolicy.fixed(2, 0))
    @app.once(key=queue_and_inherited_id, failures_to="failures")
    async def book(message: Message[int], unit: UnitOfWork) -> None:
        seen.append(message)
        await app.mq.send("onward", 1, envelope=message.envelope)
        raise ValueError("no")

    await app.create_tables()
    async with app.lifespan():
        await derive("payments", [("p-1", ["5"])])
        # A read on the event loop would leave the relay only a few turns between two looks.
        await until_async(lambda: asyncio.to_thread(lambda: other.read("payments.dlq") and other.read("failures")))
    assert [queue_and_inherited_id(each) for each in seen] == ["payments:p-1"] * 2
    assert dict(other.read("payments.dlq")[0].headers())[DERIVED_FROM] == b"p-1"
    assert [DERIVED_FROM in dict(each.headers()) for each in other.read("onward") + other.read("failures")] == [
        False
    ] * 3


@pytest.mark.parametrize("way", ["once", "batches", "idempotency"])
@pytest.mark.parametrize("key", [queue_and_id, queue_and_inherited_id])
async def test_duplicates_of_the_input_run_again_with_a_warning_or_once_by_the_inherited_id(
    way, key, url, other, engine, derive, caplog
):
    topic = other.create("payments", 2)
    await derive("payments", [("p-1", ["1"]), ("p-2", ["2"]), ("p-2", ["2"]), ("p-3", ["3"])])
    other.write(
        "payments", "4", key="b", partition=1, headers=dict(other.read("input")[0].headers()) | {"x-acemq-id": "p-4"}
    )
    app, booked = App(url, database=engine, control="off"), []
    books = app.ordered("books", int).reading(topic, start=From.first())

    async def book(number: int, unit: UnitOfWork) -> None:
        booked.append(number)

    async def book_all(batch: Batch[int], unit: UnitOfWork) -> None:
        booked.extend(each.payload for each in batch)

    async def note(number: int) -> None:
        booked.append(number)

    if way == "idempotency":
        books.consume(idempotency=Idempotency(store=MemoryIdempotencyStore(), key=key))(note)
    elif way == "batches":
        books.consume_batches()(app.once(key=key)(book_all))
    else:
        books.consume()(app.once(key=key)(book))
    await app.create_tables()
    async with app.lifespan():
        await until(lambda: 3 in booked and 4 in booked)
    if key is queue_and_inherited_id:
        assert (sorted(booked), warnings_in(caplog)) == ([1, 2, 3, 4], [])
    else:
        (warning,) = warnings_in(caplog)
        assert (sorted(booked), warning.queue) == ([1, 2, 2, 3, 4], "books")
        assert "key=queue_and_inherited_id" in warning.message
        assert "from the payload" in warning.message


async def test_a_duplicate_of_a_rejected_input_is_refused_by_the_inherited_id(url, other, engine, derive):
    app, runs = App(url, database=engine, control="off"), []
    app.declare(Topology().queue("payments", partitions=1))

    @app.consume("payments", int, concurrency=1)
    @app.once(key=queue_and_inherited_id)
    async def book(number: int, unit: UnitOfWork) -> Ack:
        runs.append(number)
        return Ack.reject("no funds")

    await app.create_tables()
    async with app.lifespan():
        for count in (1, 2):
            await derive("payments", [("p-1", ["5"])])
            await until(lambda count=count: len(other.read("payments.dlq")) == count)
    assert runs == [5]


async def test_equal_parts_of_one_input_are_all_handled_and_keep_the_claims_of_their_positions(
    url, other, engine, derive
):
    topic, handled = other.create("lines"), []
    await derive("lines", [("o-1", ['"cola"', '"cola"', None]), ("o-2", ['"end"'])])

    async def run_until(last, **options):
        app = App(url, database=engine, control="off")

        @app.ordered("bills", one_of(str, None)).reading(topic, start=From.first()).consume()
        @app.once(**options)
        async def bill(message: Message, unit: UnitOfWork) -> None:
            handled.append(message.payload)

        await app.create_tables()
        async with app.lifespan():
            await until(lambda: last in handled)

    offsets = iter(range(4))

    def by_position(message):
        """Return the default key of 0.6.0."""
        topic_id = message.id.split(":")[1]
        return f"bills:{topic}:{topic_id}:0:{next(offsets)}"

    await run_until("end", key=by_position)
    other.commit("bills", "lines", 0)
    await derive("lines", [("o-3", ['"tea"', '"tea"', '"again"'])])
    await run_until("again")
    assert handled == ["cola", "cola", None, "end", "tea", "tea", "again"]


@pytest.fixture
async def refund_of_a_payment(mq, other, derive):
    topic = other.create("refunds")
    await mq.declare(Topology().queue("entries").exchange(topic, "topic", external=True).bind("entries", topic, "#"))
    await derive("refunds", [("p-1", ['{"cents": 2}'])], type="payments", version=3)
    return one_of(Payment, Refund, names={"payments": Payment, topic: Refund})


async def test_a_known_topic_names_the_class_before_the_inherited_type_also_in_a_retry(mq, refund_of_a_payment):
    seen = []

    async def fail_first(message):
        seen.append((message.payload, message.envelope.version))
        return Ack.retry("not yet") if len(seen) == 1 else None

    async with mq.consume("entries", refund_of_a_payment, fail_first, retry=RetryPolicy.fixed(2, 0)):
        await until(lambda: len(seen) == 2)
    assert seen == [(Refund(2), 1)] * 2


async def test_a_known_topic_names_the_class_of_a_pulled_record(mq, refund_of_a_payment):
    assert (await mq.pull("entries", refund_of_a_payment, wait=30)).payload == Refund(2)


async def test_a_known_topic_names_the_class_of_an_iterated_record(mq, refund_of_a_payment):
    async with mq.receive("entries", refund_of_a_payment) as messages:
        assert (await anext(aiter(messages))).payload == Refund(2)


async def test_a_known_topic_names_the_class_of_a_notice_and_a_dead_letter(url, engine, refund_of_a_payment):
    app, noticed = App(url, database=engine, control="off"), []
    app.outbox()
    app.declare(Topology().queue("failures"))

    @app.consume("entries", Refund)
    @app.once(failures_to="failures")
    async def book(refund: Refund, unit: UnitOfWork) -> Ack:
        return Ack.reject("the period is closed")

    @app.consume("failures", refund_of_a_payment)
    async def cancel(notice: Message[Payment | Refund]) -> None:
        noticed.append(notice)

    await app.create_tables()
    async with app.lifespan():
        await until(lambda: noticed)
        letter = await app.mq.pull("entries.dlq", refund_of_a_payment, wait=30)
    assert (noticed[0].payload, letter.payload) == (Refund(2), Refund(2))
    assert "x-acemq-derived-as" not in noticed[0].envelope.to_headers()


async def test_a_retry_keeps_the_inherited_class_although_its_queue_names_another(mq, other, derive):
    topic, seen = other.create("enriched"), []
    await mq.declare(Topology().queue("refunds").exchange(topic, "topic", external=True).bind("refunds", topic, "#"))
    await derive("enriched", [("p-1", ['{"cents": 2}'])], type="payments")

    async def fail_first(message):
        seen.append(message.payload)
        return Ack.retry("not yet") if len(seen) == 1 else None

    payload = one_of(Payment, Refund, names={"payments": Payment, "refunds": Refund})
    async with mq.consume("refunds", payload, fail_first, retry=RetryPolicy.fixed(2, 0)):
        await until(lambda: len(seen) == 2)
    assert seen == [Payment(2)] * 2


async def test_a_bus_takes_a_derived_record_for_the_only_class_of_its_queue(url, derive):
    app, seen = App(url, control="off"), []
    bus = app.bus(Routes().command(Refund, queue="refunds").command(Payment, queue="payments"))

    @bus.handle(Refund)
    async def refund(command: Refund) -> None:
        seen.append(command)

    async with app.lifespan():
        await derive("refunds", [("p-1", ['{"cents": 2}'])], type="Payment")
        await until(lambda: seen)
    assert seen == [Refund(2)]
