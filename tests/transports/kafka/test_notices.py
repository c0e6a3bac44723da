"""The notices of `once(failures_to=…)` for the records of another program."""

import json

import pytest

from acemq import Ack, App, From, Message, Topology, UnitOfWork, one_of
from tests.support.waiting import until

pytestmark = pytest.mark.full

LONG_KEY = "c" * 300
RECORDS = [(b"1", LONG_KEY), (None, "amy"), (b"3", b"\0\xff"), (b"4", None)]


async def test_a_notice_tells_the_key_and_the_tombstone_and_is_neither_itself(url, other, engine):
    other.create("customers")
    for value, key in RECORDS:
        other.write("customers", value, key=key)
    app, notices = App(url, database=engine, control="off"), []
    app.declare(Topology().queue("failed", partitions=1))
    app.outbox()

    @app.ordered("sync", one_of(int, None)).reading(f"{other.prefix}customers", start=From.first()).consume()
    @app.once(failures_to="failed")
    async def sync(message: Message, unit: UnitOfWork) -> Ack:
        return Ack.reject("the customer has open invoices")

    @app.consume("failed", one_of(int, None))
    async def report(notice: Message) -> None:
        notices.append(notice)

    await app.create_tables()
    async with app.lifespan():
        await until(lambda: len(notices) == len(RECORDS))
    assert {each.payload: each.failure.key for each in notices} == {1: LONG_KEY, None: "amy", 3: "\0\\xff", 4: None}
    assert len({each.failure.fault for each in notices}) == 1
    records = other.read("failed")
    assert sorted((each.value(), each.key()) for each in records) == [
        (value, None) for value in (b"", b"1", b"3", b"4")
    ]
    # Version 0.6 reads no failure from a header with other values.
    told = [json.loads(dict(each.headers())["x-acemq-notice"]) for each in records]
    assert {type(value) for each in told for value in each.values()} == {str, int}
