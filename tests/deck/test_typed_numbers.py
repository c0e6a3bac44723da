"""An amount that an operator types as a JSON number arrives with all its digits."""

from dataclasses import dataclass
from decimal import Decimal
from typing import Any

import pytest
from pydantic import BaseModel

from acemq import App, FatalError, JsonCodec, MsgpackCodec, Topology
from acemq.deck import Deck
from acemq.jobs import JobContext, Jobs, Place
from tests.deck.shop import Visitor, by_header
from tests.support.waiting import until, until_async

TYPED = '{"amount": 12345678901234567.89, "fees": [10.50], "rate": 0.10000000000000001, "more": 2.50, "id": "1.10"}'
ARRIVED = ("12345678901234567.89", "10.50", 0.1, 2.5, "1.10")


@dataclass
class Refund:
    amount: Decimal
    fees: list[Decimal]
    rate: float
    more: Any
    id: str


class RefundModel(BaseModel):
    amount: Decimal
    fees: list[Decimal]
    rate: float
    more: Any
    id: str


each_class = pytest.mark.parametrize("kind", [Refund, RefundModel])


def values_of(refund):
    return str(refund.amount), str(*refund.fees), refund.rate, refund.more, refund.id


@each_class
async def test_in_an_enqueue_and_an_edit(jobs, kind):
    @jobs.task("refund")
    async def refund(refund: kind, tip: Decimal) -> None: ...

    amy = Visitor(Deck(jobs=jobs, authorize=by_header))
    page = await amy.post("acts/enqueue", task="refund", arguments=f'{{"refund": {TYPED}, "tip": 1.10}}')
    (job,) = (await jobs.read.page(Place.ACTIVE)).rows
    assert (values_of(job.arguments["refund"]), str(job.arguments["tip"])) == (ARRIVED, "1.10")
    form = await amy.press(page, "Edit")
    refused = await amy.press(form, "Save", arguments=f'{{"refund": {TYPED}, "tip": [1.10]}}')
    assert (refused.status, "correct that argument" in refused.text, "sender" in refused.text) == (400, True, False)
    await amy.press(form, "Save", arguments=f'{{"refund": {TYPED}, "tip": 98765432109876543.21}}')
    assert str((await jobs.get(job.id)).arguments["tip"]) == "98765432109876543.21"


@each_class
async def test_in_a_signal(jobs, kind):
    received = []

    @jobs.task("order")
    async def order(job: JobContext) -> None:
        received.append(values_of(await job.wait_for("refund", kind)))

    amy = Visitor(Deck(jobs=Jobs(jobs.store), authorize=by_header))
    address = f"acts/signal?job={(await order.enqueue()).id}&name=refund"
    early = await amy.post(address, value=TYPED)
    assert (early.status, "12345678901234567.89 would be rounded" in early.text) == (400, True)
    await jobs.run("default", until_idle=True)
    await amy.post(address, value=TYPED)
    await jobs.run("default", until_idle=True)
    assert received == [ARRIVED]


@dataclass
class Weight:
    amount: float


@dataclass
class Price:
    amount: Decimal


class Label(BaseModel):
    amount: float | str


@pytest.mark.parametrize(
    ("kind", "typed", "arrived"),
    [
        (dict[str, str | float], '{"size": 2.50}', {"size": 2.5}),
        (Label, '{"amount": 2.50}', Label(amount=2.5)),
        (Label, '{"amount": 12345678901234567.89}', None),
        (
            tuple[Price, Weight],
            '[{"amount": 12345678901234567.89}, {"amount": 1.50}]',
            (Price(Decimal("12345678901234567.89")), Weight(1.5)),
        ),
    ],
)
async def test_each_number_of_a_signal_follows_its_own_field(jobs, kind, typed, arrived):
    received = []

    @jobs.task("order")
    async def order(job: JobContext) -> None:
        received.append(await job.wait_for("item", kind))

    address = f"acts/signal?job={(await order.enqueue()).id}&name=item"
    await jobs.run("default", until_idle=True)
    page = await Visitor(Deck(jobs=jobs, authorize=by_header)).post(address, value=typed)
    await jobs.run("default", until_idle=True)
    assert (received, "would be rounded" in page.text) == ([arrived] if arrived else [], not arrived)


@each_class
@pytest.mark.parametrize("codec", [JsonCodec, MsgpackCodec])
async def test_in_a_correction(url, one_process, kind, codec):
    app, received = App(url, codec=codec()), []
    app.declare(Topology().queue("refunds", dead_letter=True))

    @app.consume("refunds", kind)
    async def pay(message) -> None:
        if not message.payload.amount:
            raise FatalError("nothing to pay")
        received.append(values_of(message.payload))

    async def is_dead():
        return (await app.mq.depth("refunds.dlq")).ready

    amy = Visitor(Deck(app, authorize=by_header))
    async with app.lifespan():
        await app.mq.send("refunds", kind(amount=Decimal(), fees=[], rate=0.0, more=None, id=""), message_id="r-1")
        await until_async(is_dead)
        await amy.press(await amy.open("acts/correct-message?source=refunds.dlq&id=r-1"), "Correct and", body=TYPED)
        await until(lambda: received)
    assert received == [ARRIVED]
