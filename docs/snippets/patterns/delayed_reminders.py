from collections.abc import AsyncIterator
from datetime import timedelta

from acemq import AceMQ, App, Topology

app = App(name="reminders")
app.declare(Topology().queue("reminders"))


async def remind_later(invoice: str) -> None:
    await app.mq.send("reminders", invoice, delay=timedelta(hours=4))


@app.running
async def scheduler(mq: AceMQ) -> AsyncIterator[None]:
    async with mq.scheduler():  # RabbitMQ needs one
        yield
