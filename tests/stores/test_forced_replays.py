"""A replay leaves a message whose final notice may have cancelled its work, unless it has `force=True`."""

from dataclasses import dataclass

import pytest

from acemq import Ack, PartitionFailure, Routes, Topology, blocking
from acemq.core.claims.replay_marks import doubt_of
from acemq.errors import ReplayError
from acemq.ops.corrections import correct_dead_letter
from tests.stores.shop import note, running
from tests.stores.shop import shop as shop
from tests.support.announcing import fail

OUTCOMES = {"declined": Ack.reject("no credit"), "away": Ack.retry("away"), "doubtful": Ack.park("ask a person")}


@dataclass
class Charge:
    cents: int


def charging(shop, form="handler", failures_to="declines"):
    """Return an `App`, and the outcomes of its orders. Other orders are charged."""
    app, outcomes = shop.app(), dict(OUTCOMES)
    app.declare(Topology().queue("declines"))
    once = app.once(failures_to=failures_to)

    async def charge(order: str, session: shop.Session) -> Ack | None:
        await note(session, order)
        return outcomes.get(order)

    async def charge_all(orders: list[str], session: shop.Session) -> Ack | None:
        return next(filter(None, [await charge(each, session) for each in orders]), None)

    async def step(order: str, session: shop.Session) -> str | Ack | None:
        return await charge(order, session)

    if form == "pipeline":
        app.pipeline("pay", str).step("0", once(step))
    elif form == "ordered":
        ledger = app.ordered("pay", str).partitions(1).keyed_by(str).on_failure(PartitionFailure.SKIP, attempts=2)
        ledger.consume()(once(charge))
    else:
        app.declare(Topology().queue("pay.0"))
        consume = app.consume_batches if form == "batch" else app.consume
        consume("pay.0", str)(once(charge_all if form == "batch" else charge))
    return app, outcomes


async def send(h, *orders):
    for order in orders:
        await h.mq.send("pay.0", order, message_id=order)
        await h.advance(10)


@pytest.mark.parametrize("form", ["handler", "batch", "pipeline", "ordered"])
async def test_a_plain_replay_leaves_each_final_failure_and_its_refused_copy(shop, form):
    app, outcomes = charging(shop, form)
    async with running(app, app.outbox()) as h:
        await send(h, "declined", "declined", "away", "doubtful")
        outcomes.clear()
        await h.mq.replay("pay.0.parked").run()
        with pytest.raises(ReplayError, match=r"3 messages stay, as .* announced to declines.*force=True") as raised:
            await h.mq.replay("pay.0.dlq").run()
        await h.advance(10)
        assert (shop.notes(), raised.value.result.replayed, raised.value.result.put_back) == (["doubtful"], 0, 3)
        assert (await h.mq.replay("pay.0.dlq").run(force=True)).replayed == 3
        await h.advance(10)
    assert shop.notes() == ["away", "declined", "doubtful"]


async def test_the_other_messages_are_replayed_first_also_behind_more_than_the_run_may_hold(shop):
    app, _ = charging(shop)
    async with running(app, app.outbox()) as h:
        await send(h, "declined", "away")
        await h.mq.send("pay.0.dlq", "of an earlier version")
        assert [*(await h.mq.replay("pay.0.dlq").dry_run()).needs_force.values()] == [2]
        assert sum(each.count for each in await h.mq.replay("pay.0.dlq").faults()) == 3
        with pytest.raises(ReplayError, match="1 replayed"):
            await h.mq.replay("pay.0.dlq").run(hold=1)
        await h.advance(10)
        letters = await h.dead_letters("pay.0", str)
    assert shop.notes() == ["of an earlier version"]
    assert ["announced to declines" in each.failure.needs_force for each in letters] == [True, True]


async def test_a_failure_without_a_notice_needs_no_force(shop):
    app, outcomes = charging(shop, failures_to=None)
    async with running(app) as h:
        await send(h, "declined")
        outcomes.clear()
        await h.mq.replay("pay.0.dlq").run()
        await h.advance(10)
    assert shop.notes() == ["declined"]


async def test_a_senders_own_repeat_after_the_last_attempt_needs_no_force(shop):
    app, outcomes = charging(shop)
    async with running(app, app.outbox()) as h:
        await send(h, "away")
        outcomes.clear()
        await send(h, "away")
    assert shop.notes() == ["away"]


async def test_a_correction_needs_force_too(shop):
    app, _ = charging(shop)
    async with running(app, app.outbox()) as h:
        await send(h, "declined")
        with pytest.raises(ReplayError, match="force=True"):
            await correct_dead_letter(h.mq, "pay.0.dlq", "declined", "approved", by="amy")
        await correct_dead_letter(h.mq, "pay.0.dlq", "declined", "approved", by="amy", force=True)
        await h.advance(10)
    assert shop.notes() == ["approved"]


async def test_the_skip_of_an_undecodable_message_is_final(shop):
    app = shop.app()
    app.declare(Topology().queue("declines"))
    ledger = app.ordered("pay", int).partitions(1).keyed_by(str)

    @ledger.consume()
    @app.once(failures_to="declines")
    async def book(cents: int, session: shop.Session): ...

    async with running(app, app.outbox()) as h:
        await send(h, "no number")
        await (await ledger.declared()).skip(0)
        with pytest.raises(ReplayError, match="announced to declines"):
            await h.mq.replay("pay.parked").run()


async def test_a_handler_of_a_bus_marks_its_final_failures(shop):
    app = shop.app()
    app.declare(Topology().queue("declines"))
    bus = app.bus(Routes().command(Charge, queue="charges"))

    @bus.handle(Charge)
    @app.once(failures_to="declines")
    async def charge(command: Charge, session: shop.Session) -> Ack:
        return OUTCOMES["declined"]

    async with running(app, app.outbox()) as h:
        await bus.send(Charge(5))
        await h.advance(10)
        with pytest.raises(ReplayError, match="announced to declines"):
            await h.mq.replay("charges.dlq").run()


def test_a_blocking_replay_has_the_same_option(name):
    with blocking.connect(f"memory://{name[-24:].strip('-')}") as mq:
        mq.run(fail)
        with pytest.raises(ReplayError, match="1 replayed"):
            mq.replay("charges.dlq").run()
        assert mq.replay("charges.dlq").dry_run(force=True).replayed == 1
        assert mq.replay("charges.dlq").run(force=True).replayed == 1


def test_a_mark_that_another_program_has_left_from_an_earlier_failure_does_not_count():
    assert doubt_of({"x-acemq-failed-at": 2_000, "x-acemq-failed-doubt": "1000 notice declines"}) is None
    assert doubt_of({"x-acemq-failed-at": 2_000, "x-acemq-failed-doubt": "2000 unknown kind"}) is not None
