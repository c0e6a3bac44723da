import os

from flask import Flask
from sqlalchemy import create_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column, sessionmaker

from acemq import App, Topology


class Base(DeclarativeBase):
    pass


class Order(Base):
    __tablename__ = "orders"
    id: Mapped[str] = mapped_column(primary_key=True)


# [view]
engine = create_engine(os.environ["DATABASE_URL"])
sessions = sessionmaker(engine)

app, web = App(name="shop", database=engine), Flask(__name__)
app.declare(Topology().queue("orders"))
outbox = app.outbox()


@web.post("/orders/<order>")
def place(order: str) -> str:
    with sessions.begin() as session:
        session.add(Order(id=order))
        outbox.bind_sync(session).send("orders", order)
    return order
