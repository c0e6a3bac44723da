"""The recipes for messages hold what their page says."""

import asyncio
from datetime import timedelta

import pytest

from acemq import FatalError, JsonCodec, Topology
from acemq.connection import runtime_of
from acemq.testing import MessageHarness
from tests.jobs.databases import execute
from tests.jobs.once.conftest import url as url
from tests.support.waiting import until_async


@pytest.fixture
async def load(snippet, monkeypatch, url):
    with_driver = url.replace("sqlite:", "sqlite+aiosqlite:").replace("postgresql:", "postgresql+asyncpg:")
    monkeypatch.setenv("DATABASE_URL", with_driver)
    db = snippet("patterns/shop_db.py")

    async def load(name):
        module = snippet(f"patterns/{name}.py")
        async with db.engine.begin() as connection:
            await connection.run_sync(db.Base.metadata.create_all)
        await module.app.create_tables()
        return module

    yield load
    await db.engine.dispose()


async def payloads(mq, queue, kind):
    pulled = await mq.pull_many(queue, kind)
    for each in pulled:
        await each.accept()
    return [each.payload for each in pulled]


@pytest.mark.full
@pytest.mark.parametrize(("answers", "expected"), [([True, False], True), ([False], False), ([], False)])
async def test_a_workflow_takes_the_first_reply_or_gives_up(load, answers, expected):
    module = await load("awaited_reply")
    async with MessageHarness(module.app) as h:
        handle = await module.approve.enqueue("ada")
        await h.advance(60)
        (check,) = await payloads(h.mq, "credit.checks", module.CreditCheck)
        for is_granted in answers:
            await h.mq.send("credit.answers", module.CreditAnswer(check.job, is_granted))
            await h.advance(1)
        await h.advance(timedelta(days=0 if answers else 1, seconds=1))
        assert await handle.result() is expected
        await h.mq.send("credit.answers", module.CreditAnswer(check.job, True))
        await h.advance(60)
        assert await h.dead_letters("credit.answers", module.CreditAnswer) == []
        assert len(await h.parked("credit.answers")) == (0 if answers else 1)
        assert await payloads(h.mq, "credit.checks", module.CreditCheck) == []


@pytest.mark.full
@pytest.mark.parametrize("url", ["sqlite", "postgresql"], indirect=True)
async def test_parts_in_parallel_and_duplicates_give_one_total(load, url, monkeypatch, name):
    monkeypatch.setenv("ACEMQ_URL", f"memory://{name}")
    module, totals = await load("split_join"), []
    baskets = [module.Basket("b-1", ["lamp", "rug"] * 6), module.Basket("b-2", [])] * 2

    async def have_come():
        totals.extend(await payloads(module.app.mq, "totals", tuple[str, int, int]))
        return len(totals) >= 2

    async with module.app.lifespan():
        await asyncio.gather(*(module.app.mq.send("baskets", each, message_id=each.id) for each in baskets))
        await until_async(have_come)
    assert sorted(totals) == [("b-1", 6 * 16_900, 0), ("b-2", 0, 0)]
    assert execute(url, "SELECT id FROM joins") == execute(url, "SELECT basket FROM parts") == []
    assert execute(url, "SELECT count(*) FROM acemq_outbox WHERE routing_key = 'totals'") == [2]


@pytest.mark.full
async def test_a_part_that_is_replayed_after_its_notice_is_not_counted_again(load, monkeypatch):
    module, prices = await load("split_join"), {"a": 100, "b": FatalError("no price"), "c": ConnectionError()}

    async def price_of(sku):
        if isinstance(prices[sku], Exception):
            raise prices[sku]
        return prices[sku]

    monkeypatch.setattr(module, "price_of", price_of)
    async with MessageHarness(module.app) as h:
        await h.mq.send("baskets", module.Basket("b-1", ["a", "b", "c"]))
        await h.advance(0.5)
        prices["b"] = 20
        assert (await h.mq.replay("lines.dlq").run(force=True)).replayed == 1
        await h.advance(0.1)
        assert await payloads(h.mq, "totals", tuple[str, int, int]) == []
        prices["c"] = 3
        await h.run_until_idle(600)
        assert await payloads(h.mq, "totals", tuple[str, int, int]) == [("b-1", 103, 1)]


@pytest.mark.full
@pytest.mark.parametrize(
    ("first", "then", "state"),
    [
        ("refused", "replay", "declined"),
        ("refused", "replay before the notice", "paid"),
        ("doubtful", "replay", "paid"),
        ("away", "repeat", "declined"),
    ],
)
async def test_an_order_has_one_outcome_whatever_follows_its_failure(load, url, monkeypatch, first, then, state):
    module, answer = await load("failed_payments"), first

    async def check(order):
        if answer == "away":
            raise ConnectionError
        return answer

    monkeypatch.setattr(module.credit, "check", check)
    async with MessageHarness(module.app) as h:
        (declining,) = (each for each in runtime_of(h.mq).consumers if each.queue == "orders.failed")
        if then == "replay before the notice":
            declining.pause()
        await h.mq.send("orders", module.Order("o-1", 500), message_id="o-1")
        await h.advance(3_600)
        answer = "granted"
        if then == "repeat":
            await h.mq.send("orders", module.Order("o-1", 500), message_id="o-1")
        else:
            assert (
                await h.mq.replay("orders.parked" if first == "doubtful" else "orders.dlq").run(force=True)
            ).replayed == 1
        await h.advance(60)
        declining.resume()
        await h.run_until_idle(60)
        assert await payloads(h.mq, "outcomes", tuple[str, str]) == [("o-1", state)]
    assert execute(url, "SELECT count(*) FROM invoices") == [int(state == "paid")]


async def test_the_yaml_codec_writes_yaml_reads_both_and_parks_what_is_unsafe(snippet):
    app, order, seen = snippet("patterns/yaml_codec.py").app, snippet("patterns/shop_types.py").Order, []
    app.declare(Topology().queue("orders"))

    @app.consume("orders", order)
    async def note(message):
        seen.append((message.payload, message.delivery.body))

    async with MessageHarness(app) as h:
        await h.mq.send("orders", order("o-1", 5))
        await h.mq.send("orders", order("o-2", 7), codec=JsonCodec())
        await h.mq.send("orders", b"!!python/name:os.getcwd", content_type="application/yaml")
        await h.run_until_idle()
        assert len(await h.parked("orders")) == 1
    assert seen == [(order("o-1", 5), b"cents: 5\nid: o-1\n"), (order("o-2", 7), b'{"id":"o-2","cents":7}')]
