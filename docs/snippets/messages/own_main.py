import asyncio
import signal

from shipping import Order, ship

import acemq


# [main]
async def main(url: str) -> None:
    stop = asyncio.Event()
    for number in (signal.SIGINT, signal.SIGTERM):
        asyncio.get_running_loop().add_signal_handler(number, stop.set)
    async with acemq.connect(url) as mq, mq.consume("orders", Order, ship):
        await stop.wait()
