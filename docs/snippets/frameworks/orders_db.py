import os

from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

engine = create_async_engine(os.environ["DATABASE_URL"])
sessions = async_sessionmaker(engine)


class Base(DeclarativeBase):
    id: Mapped[str] = mapped_column(primary_key=True)
    status: Mapped[str]


class Order(Base):
    __tablename__ = "orders"


class Tracking(Base):
    __tablename__ = "tracking"
