import asyncio
import os
from dataclasses import dataclass

import acemq
from acemq import Topology

URL = os.environ.get("ACEMQ_URL", "memory://")


@dataclass
class Order:
    id: str
    cents: int


async def ship(order: Order) -> None:
    print("shipping", order.id)


async def main() -> None:
    async with acemq.connect(URL) as mq:
        await mq.declare(Topology().queue("orders"))
        await mq.send_many("orders", [Order("o-1", 4200), Order("o-2", 990)])
        async with mq.consume("orders", Order, ship, concurrency=4) as consumer:
            while consumer.counters.acked < 2:
                await asyncio.sleep(0.01)


asyncio.run(main())
