"""The part of the service that the move does not change."""

import os
from dataclasses import dataclass

from sqlalchemy.ext.asyncio import (
    AsyncSession,
    async_sessionmaker,
    create_async_engine,
)
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

engine = create_async_engine(os.environ["DATABASE_URL"])
sessions = async_sessionmaker(engine)


@dataclass
class Transfer:
    account: str
    cents: int


class Base(DeclarativeBase):
    pass


class Booking(Base):
    __tablename__ = "bookings"

    number: Mapped[int] = mapped_column(primary_key=True)
    account: Mapped[str]
    cents: Mapped[int]


async def book(transfer: Transfer, session: AsyncSession) -> None:
    session.add(Booking(account=transfer.account, cents=transfer.cents))
