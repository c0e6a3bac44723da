import asyncio
import os
from datetime import timedelta

import acemq
from acemq import HealthPart, Topology

URL = os.environ.get("ACEMQ_URL", "memory://")


async def database() -> HealthPart:
    return HealthPart("database", "degraded", "the replica is 40 s behind")


async def main() -> None:
    async with acemq.connect(URL) as mq:
        await mq.declare(Topology().queue("orders"))
        mq.add_health("database", database)
        async with mq.consume("orders", str, print, name="shipping"):
            health = await mq.health(timeout=timedelta(seconds=2))
    print(health.status)
    for part in health.parts:
        print(f"- {part.name}: {part.status}")


asyncio.run(main())
