import asyncio

import acemq

app = acemq.App("memory://")
app.declare(acemq.Topology().queue("receipts"))
sent = asyncio.Event()


@app.consume("receipts", str)
async def send_receipt(customer: str) -> None:
    print(f"receipt for {customer}")
    sent.set()


async def main() -> None:
    async with app.lifespan():
        await app.mq.send("receipts", "ada")
        await sent.wait()


asyncio.run(main())
