import asyncio
from dataclasses import dataclass

from acemq import App, Message, Routes


@dataclass
class Payment:
    account: str
    cents: int


app = App("memory://", name="bank")
ledger = app.ordered("ledger", Payment).keyed_by(lambda paid: paid.account)
bus = app.bus(Routes().event(Payment))
told = asyncio.Event()


async def charge(payment: Payment) -> None:
    await ledger.send(payment)


payments = app.pipeline("payments", Payment).step("charge", charge)


@ledger.consume()
async def book(message: Message[Payment]) -> None:
    await bus.publish(message.payload)


@bus.handle(Payment)
async def tell(message: Message[Payment]) -> None:
    print("booked", message.payload.cents)
    told.set()


async def main() -> None:
    async with app.lifespan():
        await payments.send(Payment("acct-7", 250))
        await told.wait()


asyncio.run(main())
