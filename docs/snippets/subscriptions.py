import asyncio
import os
from dataclasses import dataclass

import acemq
from acemq import Diagnostic, Message

URL = os.environ.get("ACEMQ_URL", "memory://")


@dataclass
class PriceChanged:
    sku: str
    cents: int


prices = {"tea": 220}
mailed = asyncio.Event()
cached = asyncio.Event()


def reload(diagnostic: Diagnostic) -> None:
    if diagnostic.name == "acemq.connection.recovered" and diagnostic.queue:
        prices.update({"tea": 220})  # from the database


async def remember(message: Message[PriceChanged]) -> None:
    prices[message.payload.sku] = message.payload.cents
    cached.set()


async def mail(message: Message[PriceChanged]) -> None:
    print("mail about", message.payload.sku)
    mailed.set()


async def main() -> None:
    async with (
        acemq.connect(URL, name="shop", on_diagnostic=reload) as mq,
        # Every instance gets its own copy.
        mq.subscribe("prices", "price.#", PriceChanged, remember, group=None),
        # One instance of the group "mail" gets it.
        mq.subscribe("prices", "price.#", PriceChanged, mail, group="mail"),
    ):
        await mq.publish("prices", "price.changed", PriceChanged("tea", 240))
        await mailed.wait()
        await cached.wait()
        print(prices)


asyncio.run(main())
