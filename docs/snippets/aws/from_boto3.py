import os
from dataclasses import dataclass
from datetime import timedelta

from acemq import App, Message, RetryPolicy


@dataclass
class Order:
    id: str


app = App(os.environ["ACEMQ_URL"], name="shipping")
retry = RetryPolicy.fixed(5, timedelta(minutes=1))


@app.consume("orders", Order, retry=retry)
def ship(message: Message[Order]) -> None:  # runs in a thread
    print("shipping", message.payload.id, "for", message.headers["tenant"])
