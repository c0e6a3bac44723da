"""The example service is checked with this module. An outbox takes only the payload class of its destination."""

from sqlalchemy.ext.asyncio import AsyncSession
from sqlalchemy.orm import Session

from acemq import AceMQ, Routes, RoutingSlip, UnitOfWork
from examples.payments.app import Payment, app, ledger, outbox, review


async def accepted(mq: AceMQ, session: AsyncSession, unit: UnitOfWork, payment: Payment) -> None:
    bound = outbox.bind(session)
    await bound.send(await mq.ordered("ledger", Payment).declare(), payment)
    await bound.send(mq.stream("payments", Payment), payment)
    await bound.send(mq.publisher("payments", "made", Payment), payment)
    await bound.send(app.bus(Routes()), payment)
    await bound.send(RoutingSlip.start_of("check"), payment)
    await unit.send(ledger, payment)


async def refused(mq: AceMQ, session: AsyncSession, plain: Session, unit: UnitOfWork) -> None:
    await outbox.bind(session).send(ledger, "p-1")  # type: ignore[misc]  # pyright: ignore[reportArgumentType]
    await outbox.bind(session).send(review, "p-1")  # type: ignore[misc]  # pyright: ignore[reportArgumentType]
    await outbox.bind(session).send(app.stream("s", Payment), 1)  # type: ignore[misc]  # pyright: ignore[reportArgumentType]
    await outbox.bind(session).send(mq.publisher("e", "k", Payment), 1)  # type: ignore[misc]  # pyright: ignore[reportArgumentType]
    await unit.send(ledger, "p-1")  # type: ignore[misc]  # pyright: ignore[reportArgumentType]
    outbox.bind_sync(plain).send(ledger, "p-1")  # type: ignore[misc]  # pyright: ignore[reportArgumentType]
