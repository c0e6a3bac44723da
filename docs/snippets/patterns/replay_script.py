import asyncio
import os

import acemq


async def main() -> None:
    async with acemq.connect(os.environ["ACEMQ_URL"]) as mq:
        result = await mq.replay("orders.dlq").run()
    print(f"replayed: {result.replayed}")


if __name__ == "__main__":
    asyncio.run(main())
