"""The `App` with its queues and messages, which the web service and the worker import. It has no handlers here."""

import os
from dataclasses import dataclass

from acemq import App, Topology

from database import engine

ORDERS = "orders"
"""The queue of placed orders."""

app = App(os.environ.get("ACEMQ_URL", "sqlite:///broker.db"), name="shop", database=engine)
app.declare(Topology().queue(ORDERS, dead_letter=True))
outbox = app.outbox()


@dataclass
class OrderPlaced:
    order: str
