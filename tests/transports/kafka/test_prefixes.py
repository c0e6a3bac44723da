"""Services with a prefix each, which share a bus."""

import asyncio
import sys
from dataclasses import dataclass

import pytest
from sqlalchemy.ext.asyncio import AsyncSession

from acemq import App, Routes, Topology
from acemq.engine.connection import unread_commands
from tests.cli.conftest import run as run
from tests.services.kafka import GUEST
from tests.support.payloads import BookCourier, OrderPlaced
from tests.support.waiting import until
from tests.transports.kafka.client import OtherProgram

pytestmark = [pytest.mark.full, pytest.mark.timeout(240)]


@dataclass
class PrintLabel:
    order: str


ROUTES = Routes().command(BookCourier).command(PrintLabel).event(OrderPlaced)


@pytest.fixture
def url_of(kafka, other):
    return lambda service: f"{kafka.url}?prefix={other.prefix}{service}.&partitions=1"


@pytest.fixture
def acemq_url(url_of):
    return url_of("shop")


@pytest.fixture(autouse=True)
def early_checks(monkeypatch):
    monkeypatch.setattr(unread_commands, "CHECK_AFTER_SECONDS", 3.0)


async def until_checked():
    await until(lambda: not any("looks for a reader" in task.get_name() for task in asyncio.all_tasks()))


def warnings_in(caplog):
    return [text for text in caplog.messages if "neither members nor offsets" in text]


def shipping_at(url, handled):
    app = App(url, name="shipping")
    bus = app.bus(ROUTES, group="shipping")

    @bus.handle(BookCourier)
    @bus.handle(OrderPlaced)
    async def note(payload: BookCourier | OrderPlaced) -> None:
        handled.append(payload)

    return app


async def test_a_sender_is_warned_once_of_each_command_that_nothing_reads(url_of, engine, other, caplog):
    shop = App(url_of("shop"), name="shop", database=engine)
    shop.declare(Topology().queue("exports"))
    bus, outbox = shop.bus(ROUTES), shop.outbox()
    await shop.create_tables()
    async with shipping_at(url_of("shipping"), []).lifespan(), shop.lifespan():
        await shop.mq.send("exports", 1)
        await bus.send(BookCourier("7"), timeout=30)
        async with AsyncSession(engine) as session, session.begin():
            for command in (BookCourier("8"), PrintLabel("8")):
                await outbox.bind(session).send(bus, command)
        await until(lambda: len(warnings_in(caplog)) == 2)
        await until_checked()
        assert (await shop.mq.health()).status == "up"
    prefix = f"{other.prefix}shop."
    for name, warning in zip(("book-courier", "print-label"), sorted(warnings_in(caplog)), strict=True):
        assert f"topic '{prefix}{name}'" in warning
        assert f"prefix '{prefix}'" in warning


async def test_a_handler_that_has_run_with_the_same_prefix_is_not_missed(url_of, caplog):
    shop, handled = App(url_of("shop"), name="shop"), []
    bus = shop.bus(ROUTES)
    async with shipping_at(url_of("shop"), handled).lifespan(), shop.lifespan():
        await bus.send(BookCourier("7"), timeout=30)
        await until(lambda: handled)
    async with shop.lifespan():
        await bus.send(BookCourier("8"), timeout=30)
        await until_checked()
    assert warnings_in(caplog) == []


async def test_a_sender_without_the_right_to_see_the_group_is_told_nothing(kafka, other, caplog):
    other.allow_guest("topic", "", "all")
    other.allow_guest("group", "acemq.", "all")
    shop = App(f"{kafka.url_of(GUEST)}?prefix={other.prefix}&partitions=1", name="shop", control="off")
    bus = shop.bus(ROUTES)
    async with shop.lifespan(consume=False):
        await bus.send(BookCourier("7"), timeout=30)
        caplog.clear()
        await until_checked()
    assert caplog.messages == []


async def test_the_services_of_the_reference_meet_at_external_topics(kafka, snippet, monkeypatch, caplog):
    monkeypatch.setenv("KAFKA_URL", kafka.url)
    module, handled = snippet("kafka/two_prefixes.py"), []
    command, event = module.BookCourier("7"), module.OrderPlaced("7")

    @module.shipping_bus.handle(module.BookCourier)
    @module.shipping_bus.handle(module.OrderPlaced)
    async def note(message) -> None:
        handled.append(message.payload)

    shop, shipping = OtherProgram(kafka.address, "shop."), OtherProgram(kafka.address, "shipping.")
    shop.create("events")
    try:
        async with module.shipping.lifespan(), module.shop.lifespan():
            await module.shop_bus.send(command, timeout=30)
            await until(lambda: handled)
            await module.shop_bus.publish(event, timeout=30)
            await until(lambda: len(handled) == 2)
            await until_checked()
    finally:
        shop.delete_topics()
        shipping.delete_topics()
    assert (handled, warnings_in(caplog)) == ([command, event], [])


async def test_the_overview_lists_a_command_only_until_its_handler_has_run(run, url_of, other, monkeypatch):
    shop, handled = App(url_of("shop"), name="shop"), []
    monkeypatch.setattr(sys.modules[__name__], "app", shop, raising=False)
    bus = shop.bus(ROUTES)

    async def overview_after_a_send():
        async with shop.lifespan():
            await bus.send(BookCourier("7"), timeout=30)
            ended = await run("overview", "--timeout", "30s", "--app", f"{__name__}:app")
        return ended.code, f"topic '{other.prefix}shop.book-courier'" in " ".join(ended.out.split())

    assert await overview_after_a_send() == (1, True)
    async with shipping_at(url_of("shop"), handled).lifespan():
        await until(lambda: handled)
    assert await overview_after_a_send() == (0, False)


async def test_the_overview_leaves_out_a_command_that_another_group_reads(run, url_of, other, monkeypatch, caplog):
    shop = App(url_of("shop"), name="shop")
    monkeypatch.setattr(sys.modules[__name__], "app", shop, raising=False)
    bus = shop.bus(ROUTES)
    overview = ("overview", "--timeout", "60s", "--app", f"{__name__}:app")
    other.create("news")
    for number in range(40):
        other.commit(f"archive-{number}", "news", 0)
    async with shop.lifespan():
        await bus.send(BookCourier("7"), timeout=30)
        unread = await run(*overview)
        other.commit("couriers", "shop.book-courier", 1)
        read = await run(*overview)
    assert (unread.code, read.code) == (1, 0)
    assert "If a program without acemq reads this topic" in " ".join(unread.out.split())
