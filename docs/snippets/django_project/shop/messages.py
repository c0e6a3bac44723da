from collections.abc import AsyncIterator

import django

django.setup()

from acemq import AceMQ, App, Message, Topology  # noqa: E402
from shop.models import Order  # noqa: E402
from shop.outbox import store  # noqa: E402

app = App(name="shop")
app.declare(Topology().queue("orders", dead_letter=True).queue("newsletter"))


@app.consume("orders", str, concurrency=8)
def ship(message: Message[str]) -> None:
    Order.objects.filter(number=message.payload).update(shipped=True)


@app.running
async def relay(mq: AceMQ) -> AsyncIterator[None]:
    await store.create()
    async with mq.outbox(store).relay():
        yield
