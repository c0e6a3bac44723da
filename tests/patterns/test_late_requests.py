"""A responder parks a late repeat, and tells its caller that the work may be done."""

import pytest
from sqlalchemy import NullPool, text
from sqlalchemy.ext.asyncio import create_async_engine

from acemq import Ack, App, ResponderError, Topology, UnitOfWork, connect
from acemq.core.ack import RepeatedRefusal, Verdict
from tests.support.old_messages import LATE_REASON, age_claims
from tests.support.waiting import until, until_async


@pytest.mark.parametrize("has_once", [False, True])
async def test_a_late_repeat_is_in_doubt_and_runs_by_force(tmp_path, has_once):
    engine = create_async_engine(f"sqlite+aiosqlite:///{tmp_path / 'bank.db'}", poolclass=NullPool)
    app, booked = App("memory://", database=engine), []
    app.declare(Topology().queue("payments", dead_letter=True))

    async def book(order: str) -> None:
        booked.append(order)

    async def book_once(order: str, unit: UnitOfWork) -> None:
        booked.append(order)

    async def is_confirmed():
        async with engine.connect() as connection:
            return await connection.scalar(text("SELECT count(*) FROM acemq_idempotency WHERE state = 'CONFIRMED'"))

    if has_once:
        app.respond("payments", str)(app.once()(book_once))
    else:
        app.respond("payments", str, idempotency=app.inbox())(book)
    await app.create_tables()
    async with app.lifespan():
        await app.mq.request("", "payments", "o-1", type(None), message_id="pay-1")
        await until_async(is_confirmed)
        await age_claims(engine)
        with pytest.raises(ResponderError, match=LATE_REASON) as raised:
            await app.mq.request("", "payments", "o-1", type(None), message_id="pay-1")
        assert (raised.value.is_in_doubt, booked) == (True, ["o-1"])

        await until_async(app.mq.replay("payments.parked").pending)
        await app.mq.replay("payments.parked").run(force=True)
        await until(lambda: booked == ["o-1", "o-1"])


@pytest.mark.parametrize(
    ("answer", "reason"),
    [(RepeatedRefusal(Verdict.REJECT, "refused before", ()), "refused before"), (Ack.reject("no"), "returned an Ack")],
)
async def test_only_an_ack_of_the_program_is_called_a_mistake(answer, reason):
    async def book(order):
        return answer

    async with connect("memory://") as mq:
        await mq.declare(Topology().queue("payments"))
        async with mq.respond("payments", str, book):
            with pytest.raises(ResponderError, match=reason):
                await mq.request("", "payments", "o-1", str)
