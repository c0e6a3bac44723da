"""A result that would arrive changed is parked at the next step, so that no replay repeats the step."""

from dataclasses import dataclass
from decimal import Decimal
from typing import Any

import pytest

from acemq import App, ReplayError, SlipForm, connect
from acemq.testing import MessageHarness
from tests.support.tiers import full_after
from tests.support.waiting import until


@pytest.mark.parametrize("interop", [False, True])
async def test_it_is_parked_and_only_a_forced_replay_hands_it_on(interop):
    charged, shipped = [], []

    async def charge(order: int) -> dict[str, Any]:
        charged.append(order)
        return {"order": order, "fee": Decimal("0.30")}

    async def ship(answer: dict[str, Any]) -> dict[str, Any]:
        return answer

    async def mail(answer: dict[str, Any]) -> None:
        shipped.append(answer)

    app = App(name="shop", interop=interop)
    orders = app.pipeline("orders", int).step("charge", charge).step("ship", ship).step("mail", mail)
    async with MessageHarness(app) as harness:
        await orders.send(2)
        await harness.advance(60)
        assert (await harness.mq.depth("orders.charge.dlq")).ready == 0
        with pytest.raises(ReplayError, match="would read another value"):
            await harness.mq.replay("orders.ship.parked").run()
        await harness.advance(60)
        assert shipped == []
        await harness.mq.replay("orders.ship.parked").run(force=True)
        await harness.advance(60)
    assert (charged, shipped) == ([2], [{"order": 2, "fee": "0.30"}])


@dataclass
class Price:
    cents: int

    def __post_init__(self):
        self.cents *= 100


def url_of(request, broker):
    if broker in ("memory", "kafka"):
        return "memory://" if broker == "memory" else request.getfixturevalue("kafka").url
    return request.getfixturevalue(f"{broker}_url") + ("?create_schema=true" if broker == "postgres" else "")


async def start(mq, result, annotation, name="orders", form=SlipForm.DECLARED):
    async def charge(order: int) -> annotation:
        return result

    async def ship(answer: annotation) -> None: ...

    return await mq.pipeline(name, int).writing_slip_as(form).step("charge", charge).step("ship", ship).start()


@pytest.mark.parametrize("form", list(SlipForm))
@pytest.mark.parametrize("broker", full_after(1, ["memory", "postgres", "redis", "rabbit", "kafka"]))
async def test_the_parked_result_has_its_reason_and_counts_as_failed(request, broker, form, name):
    async with connect(url_of(request, broker)) as mq:
        orders = await start(mq, Price(5), Price, name, form)
        await orders.send(1, message_id="order-1")
        parked = await mq.pull(f"{name}.ship.parked", dict, wait=30)
        await until(lambda: orders.counters.failed == 1)
    assert (parked.id, parked.payload) == ("order-1", {"cents": 500})
    assert (parked.failure.queue, parked.failure.how) == (f"{name}.ship", "parked")
    assert f"the step in {name}.charge has run" in parked.failure.text
    assert "its class converts it" in parked.failure.text
    assert parked.failure.needs_force


@pytest.mark.parametrize("lacks", ["encoding", "parked queue"])
async def test_a_result_that_cannot_be_parked_leaves_its_input_as_a_dead_letter(lacks):
    async with connect("memory://") as mq:
        orders = await start(mq, {"fee": object() if lacks == "encoding" else Decimal(1)}, dict[str, Any])
        if lacks == "parked queue":
            await mq.delete("orders.ship.parked")
        await orders.send(1)
        letter = await mq.pull("orders.charge.dlq", int, wait=30)
    assert "the step has run, but its result could not be sent" in letter.failure.text
