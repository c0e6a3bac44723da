from dataclasses import dataclass

from shop_db import Base, Transaction, engine
from sqlalchemy.orm import Mapped, mapped_column

from acemq import App, Message, Topology

app = App(name="invoices", database=engine)
app.declare(Topology().queue("baskets").queue("lines").queue("totals"))
app.declare(Topology().queue("lines.failed"))
outbox = app.outbox()


@dataclass
class Basket:
    id: str
    skus: list[str]


@dataclass
class Line:
    basket: str
    number: int
    sku: str


async def price_of(sku: str) -> int:
    return {"lamp": 4_900, "rug": 12_000}[sku]


class Join(Base):
    __tablename__ = "joins"

    id: Mapped[str] = mapped_column(primary_key=True)
    missing: Mapped[int]
    failed: Mapped[int] = mapped_column(default=0)
    cents: Mapped[int] = mapped_column(default=0)


class Part(Base):
    """A part that is not counted yet."""

    __tablename__ = "parts"

    basket: Mapped[str] = mapped_column(primary_key=True)
    number: Mapped[int] = mapped_column(primary_key=True)


# [join]
@app.consume("baskets", Basket)
@app.once()
async def split(basket: Basket, session: Transaction) -> None:
    if not basket.skus:
        await outbox.bind(session).send("totals", (basket.id, 0, 0))
        return
    lines = [Line(basket.id, *each) for each in enumerate(basket.skus)]
    session.add(Join(id=basket.id, missing=len(lines)))
    for line in lines:
        session.add(Part(basket=basket.id, number=line.number))
    await outbox.bind(session).send_many("lines", lines)


async def count(line: Line, cents: int | None, session: Transaction) -> None:
    join = await session.get(Join, line.basket, with_for_update=True)
    key = (line.basket, line.number)
    part = await session.get(Part, key, with_for_update=True)
    if join is None or part is None:
        return
    await session.delete(part)
    join.cents += cents or 0
    join.failed += cents is None
    join.missing -= 1
    if not join.missing:
        total = (join.id, join.cents, join.failed)
        await outbox.bind(session).send("totals", total)
        await session.delete(join)


@app.consume("lines", Line, concurrency=8)
@app.once(failures_to="lines.failed")
async def price(line: Line, session: Transaction) -> None:
    await count(line, await price_of(line.sku), session)


@app.consume("lines.failed", Line)
@app.once()
async def give_up(notice: Message[Line], session: Transaction) -> None:
    if notice.failure and notice.failure.is_final:
        await count(notice.payload, None, session)
