import asyncio
import os

from pydantic import BaseModel

from acemq import App, Message, Topology


class Order(BaseModel):
    id: str


# Before: app = FastStream(RedisBroker(url))
app = App(os.environ.get("ACEMQ_URL", "memory://"), name="billing")
app.declare(Topology().queue("orders").queue("invoices"))
mailed = asyncio.Event()


# Before: @broker.subscriber(stream=StreamSub("orders", group=…, consumer=…))
@app.consume("orders", Order)
async def bill(message: Message[Order]) -> None:
    # Before: @broker.publisher(stream="invoices"), and a return value
    await app.mq.send("invoices", f"invoice for {message.payload.id}")


@app.consume("invoices", str)
async def mail(message: Message[str]) -> None:
    print(message.payload)
    mailed.set()


async def main() -> None:
    async with app.lifespan():
        # Before: await broker.publish(order, stream="orders")
        await app.mq.send("orders", Order(id="o-1"))
        await mailed.wait()


if __name__ == "__main__":
    asyncio.run(main())
