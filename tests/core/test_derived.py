"""The keys of records that a stream processor has derived. `tests/transports/kafka` shows them on a broker."""

from datetime import timedelta

import pytest
from msgspec.structs import replace

import acemq
from acemq import Idempotency, MemoryIdempotencyStore, Message, queue_and_id, queue_and_inherited_id
from acemq.connection import runtime_of
from acemq.transport import Delivery, Outgoing
from tests.support.waiting import until

PLAIN = Delivery(
    queue="books", body=b"1", headers={}, message_id="t:0:7", content_type=None, exchange="", routing_key="books"
)


def test_only_a_derived_record_gets_another_key_than_the_default():
    plain, derived = Message(1, PLAIN), Message(1, replace(PLAIN, headers={"x-acemq-derived-from": "p-1"}))
    assert queue_and_inherited_id(plain) == queue_and_id(plain) == queue_and_id(derived) == "books:t:0:7"
    assert queue_and_inherited_id(derived) == "books:p-1"


@pytest.mark.parametrize(
    ("key", "runs", "warnings"), [(queue_and_id, [1, 1, 2], 1), (queue_and_inherited_id, [1, 2], 0)]
)
async def test_the_step_of_a_pipeline_knows_both_keys(key, runs, warnings, caplog):
    handled = []

    async def book(number: int) -> None:
        handled.append(number)

    async with acemq.connect("memory://") as mq:
        idempotency = Idempotency(store=MemoryIdempotencyStore(), key=key)
        async with mq.pipeline("books", int).step("book", book, idempotency=idempotency, concurrency=1).start():
            for offset, body in enumerate((b"1", b"1", b"2")):
                headers = {"x-acemq-derived-from": body.decode()}
                record = Outgoing(
                    exchange="",
                    routing_key="books.book",
                    body=body,
                    headers=headers,
                    message_id=str(offset),
                    content_type=None,
                    is_copy=True,
                )
                await runtime_of(mq).transport.publish([record], within=timedelta(seconds=30))
            await until(lambda: 2 in handled)
    assert (handled, caplog.text.count("acemq.idempotency.derived")) == (runs, warnings)
