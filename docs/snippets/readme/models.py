"""The parts of a service that the README leaves to the reader."""

from dataclasses import dataclass

from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

engine = create_async_engine("sqlite+aiosqlite:///bank.db")
sessions = async_sessionmaker(engine)


class Base(DeclarativeBase):
    pass


class Transfer(Base):
    __tablename__ = "transfers"
    id: Mapped[int] = mapped_column(primary_key=True)
    account: Mapped[str]
    cents: Mapped[int]


@dataclass
class Rating:
    account: str
    risky: bool


done: list[str] = []


async def send_mail(account: str, text: str) -> None:
    done.append(f"mail to {account}: {text}")


async def add_to_balance(account: str, cents: int) -> None:
    done.append(f"{account} {cents:+}")


async def report(rating: Rating) -> None:
    done.append(f"{rating.account} is {'risky' if rating.risky else 'safe'}")
