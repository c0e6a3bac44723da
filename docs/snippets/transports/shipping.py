from dataclasses import dataclass

from acemq import App, Message, Topology

app = App(name="shipping")  # reads the URL from ACEMQ_URL
app.declare(Topology().queue("orders", dead_letter=True).queue("labels"))


@dataclass
class Order:
    id: str


@app.consume("orders", Order)
async def ship(message: Message[Order]) -> None:
    await app.mq.send("labels", message.payload)
