from datetime import timedelta

from acemq import App, Topology

app = App(name="reminders")
app.declare(Topology().queue("reminders"))


async def remind_later(invoice: str) -> None:
    await app.mq.send("reminders", invoice, delay=timedelta(hours=4))
