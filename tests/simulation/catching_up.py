"""Drawn outages of hours in a service with `hold_keys`, after which it must catch up at its full rate."""

import asyncio
import itertools
import time
from random import Random

from acemq import Ack, ConsumeInterceptor
from tests.simulation.held_keys import HeldStage, simulate
from tests.simulation.memory.connection import connect
from tests.simulation.memory.world import BROKERS
from tests.support.bad_day import ledger_of

KEYS = "abcdefghijkl"
WORK_SECONDS = 30
"""This is long beside the simulated file's waits for its lock."""
LOAD = 1 / 3
SLACK_SECONDS = 40 + (len(KEYS) + 2) * WORK_SECONDS
"""The longest pause before a try, the first message of each key, and the last messages of all."""


class Provider(ConsumeInterceptor):
    """Takes the time of each call after its transaction, because SQLite has only one writer."""

    def __init__(self):
        self.answer_for = lambda entry: (None, WORK_SECONDS)
        """Returns the handler's result, and its seconds."""
        self.running, self.most = [], 0
        self._seconds = {}

    def call(self, entry):
        answer, self._seconds[entry] = self.answer_for(entry)
        return answer

    async def after_handle(self, message, decision):
        if seconds := self._seconds.pop(message.payload, None):
            self.running.append(message.payload)
            self.most = max(self.most, len(self.running))
            await asyncio.sleep(seconds)
            self.running.remove(message.payload)


async def stage_with(provider, world, mq, partitions, **options):
    ledger = await ledger_of(mq, partitions).declare()
    stage = HeldStage(world, ledger, shares=False, interceptors=[provider], **options)
    stage.answer_for = provider.call
    return stage


class DrawnCatchUps:
    name = "catch-ups"

    def failure_of(self, seed):
        broker = list(BROKERS)[seed % len(BROKERS)]
        if faults := simulate(seed, broker, lambda world: self._play(world, Random(seed))):
            return "\n".join([f'To run it again: make simulate ARGS="--of catch-ups --seed {seed}"', *faults])
        return None

    async def _play(self, world, random):
        partitions, concurrency = random.choice((1, 2)), random.choice((3, 4))
        outage = random.uniform(3_600, 7_200)
        provider, sent = Provider(), []

        async def send():
            for entry in zip(itertools.cycle(KEYS), itertools.count()):
                await stage.send(entry)
                sent.append(entry)
                await asyncio.sleep(WORK_SECONDS / concurrency / LOAD)

        async with connect(world, "sender") as mq:
            stage = await stage_with(provider, world, mq, partitions, concurrency=concurrency)
            ends_at = time.time() + outage
            provider.answer_for = lambda _: (Ack.retry("away"), 0) if time.time() < ends_at else (None, WORK_SECONDS)
            process = await stage.start(partitions)
            sending = asyncio.create_task(send())
            for event in random.choices(("kill", "stop", "disconnect"), k=4):
                await asyncio.sleep(random.uniform(0, outage / 5))
                if event == "disconnect":
                    world.broker.disconnect("reset", client=process.name)
                else:
                    await getattr(stage, event)(process)
                    process = await stage.start(partitions)
            await asyncio.sleep(ends_at - time.time())
            at_full_rate = outage * LOAD / (1 - LOAD)
            await asyncio.sleep(at_full_rate + SLACK_SECONDS)
            sending.cancel()
            booked = [entry[:2] for entry in await stage.bookings()]
            faults = {
                f"{len(world.database.held())} messages are still held": world.database.held(),
                f"{len(sent) - len(booked)} messages are not booked": len(sent) - len(booked) > concurrency,
                f"{provider.most} handlers ran at once, not {concurrency}": provider.most != concurrency,
                f"the order is {booked}": sorted(booked, key=lambda entry: entry[0]) != sorted(set(booked)),
            }
            return [fault for fault, is_found in faults.items() if is_found]
