"""A program that reads a queue in every way that returns messages, and is killed again and again.

Each life is a forked process, so that a crash costs no new start of Python. It ends with its standard input.
"""

import asyncio
import logging
import os
import random
import select
import signal
import sys
from contextlib import AsyncExitStack, suppress
from datetime import timedelta

import msgspec

import acemq
import acemq.transports.rabbitmq
from acemq import AcemqError, ConsumerState, PartitionFailure
from tests.crash.recording import Recorder
from tests.support.proxy import Proxy
from tests.support.waiting import QUICK, until


class Plan(msgspec.Struct):
    url: str
    """With `{hosts}` for the addresses."""
    ports: list[int]
    queue: str
    record: str
    fatal: list[int] = []
    """Messages whose handlers kill the process."""
    ordered: bool = False
    prefetch: int = 1
    """Of a partition. With a smaller one than before, RabbitMQ itself changes the order."""


class Life:
    def __init__(self, plan, mq, proxies):
        self.plan, self.mq, self.proxies = plan, mq, proxies
        self.note = Recorder(plan.record).note

    async def handle(self, message):
        if message.payload in self.plan.fatal:
            self.note("fatal", str(message.payload))
            os.kill(os.getpid(), signal.SIGKILL)
        await asyncio.sleep(random.choice((0, 0.02, 0.2)))
        self.note("handled", str(message.payload))

    async def cut(self):
        self.note("cut")
        generation = self.mq.state.generation
        for proxy in self.proxies:
            proxy.cut()
        await until(lambda: self.mq.state.generation > generation)

    async def consume(self):
        consumer = await self.mq.consume(self.plan.queue, int, self.handle)
        try:
            for _ in range(random.randrange(4)):
                await a_moment()
                if random.random() < 0.4:
                    await self.cut()
                else:
                    consumer.pause()
                    self.note("pause")
                    await a_moment()
                    consumer.resume()
        finally:
            await consumer.close(timedelta(seconds=random.choice((0, 5))))
            self.note("stop")

    async def receive(self):
        async with self.mq.receive(self.plan.queue, int) as stream:
            self.note("receive")
            if random.random() < 0.5:
                with suppress(TimeoutError):
                    await asyncio.wait_for(anext(stream), 1)

    async def release(self):
        for pulled in await self.mq.pull_many(self.plan.queue, int, most=random.choice((1, 30))):
            await pulled.release()
        self.note("release")

    async def cancel_pull(self):
        pulling = asyncio.create_task(self.mq.pull_many(self.plan.queue, int, most=30))
        await asyncio.sleep(random.random() * 0.002)
        if pulling.cancel():
            self.note("cancel")
        with suppress(asyncio.CancelledError):
            for pulled in await pulling:
                await pulled.release()

    async def consume_in_order(self):
        async def apply(message):
            if random.random() < 0.95:
                raise LookupError("not yet")
            self.note("handled", str(message.payload))

        described = self.mq.ordered(self.plan.queue, int).partitions(1).on_failure(PartitionFailure.STOP, attempts=1)
        ledger = await described.declare()
        async with ledger.consume(apply, prefetch=self.plan.prefetch) as consumer:
            await a_moment()
            ledger.resume()
            await a_moment()
            if random.random() < 0.03:
                await self.cut()
                await until(lambda: consumer.partitions[0].state is ConsumerState.RUNNING)
        self.note("stop")

    def crash(self):
        self.note("crash")
        os.kill(os.getpid(), signal.SIGKILL)

    async def run(self):
        acts = [self.consume, self.receive, self.release, self.cancel_pull]
        while True:
            if random.random() < 0.2:
                asyncio.get_running_loop().call_later(random.random() * 0.1, self.crash)
            with suppress(AcemqError):  # a node is killed
                await (self.consume_in_order if self.plan.ordered else random.choice(acts))()


async def a_moment():
    await asyncio.sleep(random.choice((0, 0.002, 0.03)))


async def live(plan):
    async with AsyncExitStack() as stack:
        proxies = [await stack.enter_async_context(Proxy("127.0.0.1", port)) for port in plan.ports]
        url = plan.url.format(hosts=",".join(f"127.0.0.1:{proxy.port}" for proxy in proxies))
        async with acemq.connect(url, reconnect=QUICK) as mq, asyncio.timeout(60):
            await Life(plan, mq, proxies).run()


def main():
    plan = msgspec.json.decode(sys.argv[1], type=Plan)
    logging.basicConfig(level=logging.ERROR)
    while not select.select([sys.stdin], [], [], 0)[0]:
        child = os.fork()
        if not child:
            asyncio.run(live(plan))
        os.waitpid(child, 0)


if __name__ == "__main__":
    main()
