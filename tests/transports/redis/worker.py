"""A process that uses the queue "q": `python -m tests.transports.redis.worker PLAN`. It ends with its stdin."""

import asyncio
import itertools
import os
import random
import signal
import sys
import threading

import msgspec

import acemq
from acemq._drivers.redis import RedisConnection
from acemq.connection import runtime_of
from acemq.core.transport import ROUTED
from acemq.transports.redis import scripts
from tests.crash.recording import Recorder
from tests.crash.worker import end_with_stdin
from tests.transports.redis.client import SECOND, Client


class Plan(msgspec.Struct):
    url: str
    record: str
    role: str
    options: dict
    kills: list[str]
    """For each item, a child process has the role first, and is killed: "in_fetch" or "at_random"."""


class Roles:
    def __init__(self, mq, note):
        self.mq, self.client, self.note = mq, Client(runtime_of(mq).transport), note

    async def ready_until_signal(self):
        signalled = asyncio.Event()
        asyncio.get_running_loop().add_signal_handler(signal.SIGUSR1, signalled.set)
        self.note("ready")
        await signalled.wait()

    async def consume(self, consumers=1, seconds=0, **options):
        async def handle(message):
            body = message.payload.decode()
            self.note("began", body)
            try:
                await asyncio.sleep(seconds)
            except asyncio.CancelledError:
                self.note("cancelled", body)
                raise
            self.note("ended", body)

        for _ in range(consumers):
            await self.mq.consume("q", bytes, handle, prefetch=10, max_deliveries=None, **options)
        self.note("ready")

    async def hold(self, **options):
        """Fetch ten messages. After SIGUSR1, renew and acknowledge them, then report later deliveries."""
        sink = await self.client.consume(accept=False, prefetch=10, **options)
        await sink.wait_for(10)
        await self.ready_until_signal()
        held = sink.deliveries[:10]
        renewals, *settlements = await asyncio.gather(
            runtime_of(self.mq).transport.renew(held, 2 * SECOND), *(self.client.settle([each]) for each in held)
        )
        for renewal, (settled,) in zip(renewals, settlements, strict=True):
            self.note("late", f"{renewal.outcome},{settled.name}")
        while True:
            self.note("phase", sink.subscription.state.phase)
            while len(sink.deliveries) > 10:
                delivery = sink.deliveries.pop(10)
                await self.client.settle([delivery])
                self.note("next", delivery.body.decode())
            await asyncio.sleep(0.05)

    async def publish(self, count):
        await self.ready_until_signal()
        for number in range(count):
            body = f"{os.getpid()}-{number}"
            (result,) = await self.client.publish(body.encode())
            self.note("routed" if result is ROUTED else f"{result.outcome.name}:{type(result.error).__name__}", body)
        self.note("done")


def die():
    os.kill(os.getpid(), signal.SIGKILL)


def die_in_fetch(number):
    send, fetches = RedisConnection.send_script, itertools.count(1)

    def send_and_die(connection, script, words):
        reply = send(connection, script, words)
        if script is scripts.FETCH and next(fetches) == number:
            die()
        return reply

    RedisConnection.send_script = send_and_die


async def work(plan, recorder, kill=None):
    threading.Thread(target=end_with_stdin, daemon=True).start()
    if kill == "in_fetch":
        die_in_fetch(random.randint(1, 3))
    async with acemq.connect(plan.url) as mq:
        await getattr(Roles(mq, recorder.note), plan.role)(**plan.options)
        if kill == "at_random":
            threading.Timer(random.uniform(0, 0.05), die).start()
        await asyncio.Event().wait()


def main(plan):
    recorder = Recorder(plan.record)
    for kill in plan.kills:
        if os.fork() == 0:  # much quicker than a new interpreter
            asyncio.run(work(plan, recorder, kill))
        assert os.waitstatus_to_exitcode(os.wait()[1]) == -signal.SIGKILL
        recorder.note("killed", kill)
    asyncio.run(work(plan, recorder))


if __name__ == "__main__":
    main(msgspec.json.decode(sys.argv[1], type=Plan))
