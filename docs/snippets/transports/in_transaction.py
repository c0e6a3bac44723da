from sqlalchemy.ext.asyncio import AsyncSession
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

from acemq import App, Topology

app = App(name="shop")  # ACEMQ_URL names the database of your session
app.declare(Topology().queue("shipping", dead_letter=True))


class Base(DeclarativeBase):
    pass


class Order(Base):
    __tablename__ = "orders"
    id: Mapped[str] = mapped_column(primary_key=True)


async def place_order(session: AsyncSession, order: Order) -> None:
    session.add(order)
    await app.mq.send("shipping", order.id, transaction=session)
    await session.commit()
