"""Lets runs of each kind name their customers to Sentry and fail, side by side. Prints the events."""

import asyncio
import json
import logging
import sys

import sentry_sdk
from sentry_sdk.integrations.logging import LoggingIntegration
from sqlalchemy import NullPool
from sqlalchemy.ext.asyncio import create_async_engine

from acemq import Ack, App, FatalError, From, MemoryJobStore, RetryPolicy, Topology, UnitOfWork, current_message
from acemq.jobs import Jobs

events, current_messages = [], []
jobs = Jobs(MemoryJobStore(), retry=RetryPolicy.none())


class InMemory(sentry_sdk.transport.Transport):
    def capture_envelope(self, envelope):
        events.extend(filter(None, [envelope.get_event()]))


def name(customer: str) -> None:
    sentry_sdk.set_user({"id": customer})
    sentry_sdk.set_tag(customer, "yes")
    logging.getLogger("shop").warning("mailing %s", customer)


async def fail(customer: str) -> None:
    name(customer)
    await asyncio.sleep(0.05)
    raise FatalError(customer)


async def ask_for_retry(customer: str) -> Ack:
    name(customer)
    await asyncio.sleep(0.05)
    return Ack.retry(FatalError(customer))


async def fail_in_unit(customer: str, unit: UnitOfWork) -> None:
    await fail(customer)


async def fail_batch(batch) -> None:
    await fail(batch[0].payload)


def fail_plainly(customer: str) -> None:
    name(customer)
    raise FatalError(customer)


def report(event):
    if event.name == "acemq.message.dead.lettered":  # Sentry takes the others from the log.
        current_messages.append(current_message())
        sentry_sdk.capture_exception(event.failure)


TASKS = {
    "job": jobs.task("job")(fail),
    "asked-job": jobs.task("asked")(ask_for_retry),
    "thread": jobs.task("thread")(fail_plainly),
    "child": jobs.task("child", process=True)(fail_plainly),
}


async def main(broker, database):
    app = App(broker, on_diagnostic=report, database=create_async_engine(database, poolclass=NullPool))
    app.declare(Topology().queue("raised").queue("asked").queue("batch"))
    app.consume("raised", str, concurrency=2)(fail)
    app.consume("asked", str, concurrency=2)(ask_for_retry)
    app.consume_batches("batch", str, most=1)(fail_batch)
    halted, held = (app.ordered(each, str).partitions(1).keyed_by(str) for each in ("halted", "held"))
    halted.consume()(fail)
    held.hold_keys().consume()(app.once()(fail_in_unit))
    streams = [] if broker.startswith("memory") else [app.stream("log", str)]
    for stream in streams:
        app.declare(Topology().stream("log"))
        stream.read(start=From.first())(fail)
    app.work(jobs, "default")
    await app.create_tables()
    async with app.lifespan():
        for number in "12":
            for queue in ("raised", "asked", "batch"):
                await app.mq.send(queue, f"<{queue}{number}>")
            for kind, task in TASKS.items():
                await task.enqueue(f"<{kind}{number}>")
            await held.send(f"<held{number}>")
        await halted.send("<halted>")
        for stream in streams:
            await stream.publish("<stream>")
        while len(events) < 17 + len(streams):
            await asyncio.sleep(0.01)
    print(json.dumps([events, current_messages], default=str))


sentry_sdk.init(
    transport=InMemory(), auto_enabling_integrations=False, integrations=[LoggingIntegration(event_level=logging.ERROR)]
)
sentry_sdk.set_tag("region", "north")
if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
