import django

django.setup()

from acemq import AceMQ, Topology  # noqa: E402
from shop.models import Order  # noqa: E402
from shop.outbox import app, store  # noqa: E402

app.declare(Topology().queue("orders", dead_letter=True).queue("newsletter"))


@app.consume("orders", str, concurrency=8)
def ship(number: str) -> None:
    Order.objects.filter(number=number).update(shipped=True)


@app.on_start
async def create_table(mq: AceMQ) -> None:
    await store.create()
