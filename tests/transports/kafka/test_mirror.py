"""A service moves to a second cluster, to which the real MirrorMaker 2 has copied its topics and offsets."""

import asyncio
import re
from pathlib import Path

import pytest

from acemq import Ack, App, From, Message, Topology, UnitOfWork
from tests.services.kafka import Kafka, MirrorMaker
from tests.support.waiting import until, until_async
from tests.transports.kafka.client import OtherProgram

pytestmark = [pytest.mark.full, pytest.mark.timeout(900)]

MANUAL = Path(__file__).parents[3] / "docs/transports/kafka.md"


class Books:
    def __init__(self, engine, topic):
        self.engine, self.topic = engine, topic
        self.payments, self.events = [], []
        self.is_mended = False

    def on(self, url):
        app = App(url, database=self.engine, control="off")
        app.declare(Topology().exchange("events", "topic").queue("books").bind("books", "events", "#"))

        @app.ordered("checks", int).reading(self.topic, start=From.first()).consume()
        @app.once()
        async def book(payment: int, unit: UnitOfWork) -> None:
            self.payments.append(payment)

        @app.consume("books", str)
        @app.once()
        async def note(message: Message[str], unit: UnitOfWork) -> Ack | None:
            if message.payload == "dead" and not self.is_mended:
                return Ack.reject("no")
            self.events.append(message.payload)
            return None

        return app


async def test_a_service_goes_on_where_it_has_stopped(kafka, other, engine, caplog):
    def pay(program, numbers):
        program.write_each("payments", [{"key": f"a-{each % 10}", "value": str(each)} for each in numbers])

    async def has_dead_letter():
        return (await app.mq.depth("books.dlq")).ready == 1

    query = f"?prefix={other.prefix}&partitions=1"
    books = Books(engine, other.create("payments", 2))
    pay(other, range(200))
    app = books.on(kafka.url + query)
    await app.create_tables()
    async with app.lifespan():
        for event in ("handled", "dead"):
            await app.mq.publish("events", "paid", event)
        await until(lambda: len(books.payments) == 200 and books.events)
        await until_async(has_dead_letter)
    async with app.lifespan(consume=False):
        await app.mq.publish("events", "paid", "waiting")
        await app.mq.send("books", "delayed", delay=2)

    table = MANUAL.read_text().partition("| setting of MirrorMaker")[2].partition("\n\n")[0]
    of_manual = "".join(f"{name}={value}\n" for name, value in re.findall(r"`(.+)` \| `(.+)`", table))
    only_ours = f"topics={other.prefix}.*\ngroups={other.prefix}.*\n"
    with Kafka.obtain() as second:
        copy = OtherProgram(second.address, other.prefix)
        topics = other.topics()
        stands = other.offsets("checks", "payments")
        counts = {name: len(other.read(name)) for name in topics}

        def is_copied():
            return (
                copy.topics() == topics
                and copy.offsets("checks", "payments") == stands
                and copy.offsets("books", "events")
                and all(len(copy.read(name)) == count for name, count in counts.items())
            )

        with MirrorMaker(kafka, second, of_manual + only_ours) as mirror:
            async with asyncio.timeout(300):
                while not is_copied():
                    assert mirror.is_running()
                    await asyncio.sleep(2)
        assert copy.note("checks", "payments") == other.note("checks", "payments")
        pay(copy, range(200, 210))
        books.is_mended = True
        app = books.on(second.url + query)
        async with app.lifespan():
            await until_async(has_dead_letter)
            await app.mq.replay("books.dlq").run()
            await until(lambda: len(books.events) >= 4 and set(books.payments) == set(range(210)))
            assert (await app.mq.health()).status == "up"
    assert sorted(books.payments) == list(range(210))
    assert sorted(books.events) == ["dead", "delayed", "handled", "waiting"]
    assert "from another cluster" in caplog.text
