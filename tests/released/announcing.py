"""A worker with `once(failures_to=…)` that shares its queues, inbox and outbox with a worker of another version.

Argument: URL of the database. `BROKER_URL` names the broker. Each line that it reads is a command, and gets an answer.
"""

import asyncio
import logging
import os
import sys
from contextlib import AsyncExitStack

from sqlalchemy import text
from sqlalchemy.ext.asyncio import create_async_engine

import acemq

OUTCOMES = {"accept": None, "reject": acemq.Ack.reject(), "park": acemq.Ack.park(), "fail": acemq.Ack.retry()}
TOPOLOGY = acemq.Topology().queue("pay", dead_letter=True).queue("failed")

logging.disable()
engine = create_async_engine(sys.argv[1])
app = acemq.App(os.environ["BROKER_URL"], database=engine, retry=acemq.RetryPolicy.none(), control="off")
app.declare(TOPOLOGY)
outbox = app.outbox()
calls = []
has_credit = False


async def note(unit, what):
    await unit.session.execute(text("INSERT INTO noted VALUES (:what)"), {"what": what})


@app.consume("pay", dict, concurrency=1, prefetch=1)
@app.once(failures_to="failed")
async def pay(message: acemq.Message, unit: acemq.UnitOfWork):
    calls.append(message.id)
    await note(unit, f"{message.id}:paid")
    return None if has_credit else OUTCOMES[message.payload["outcome"]]


class Commands:
    def __init__(self, mq):
        self.mq, self.running = mq, AsyncExitStack()

    async def send(self, *sends):
        """Each send is `{id}:{outcome}`. With `:turned`, its payload has the keys in another order."""
        for id, outcome, *turned in (each.split(":") for each in sends):
            fields = [("cents", 5), ("outcome", outcome)]
            await self.mq.send("pay", dict(fields[::-1] if turned else fields), message_id=id, ordering_key=f"of-{id}")
        return "sent"

    async def start(self):
        await self.running.enter_async_context(app.lifespan())
        return "started"

    async def finish(self):
        """Stop when the queue and the outbox are empty, and answer with the ids of the calls."""
        while await self._has_work():
            await asyncio.sleep(0.02)
        await self.running.aclose()
        made = " ".join(sorted(calls))
        calls.clear()
        return made or "nothing"

    async def _has_work(self):
        depth = await self.mq.depth("pay")
        return depth.ready or depth.held or depth.delayed or await outbox.store.pending_count()

    async def work(self):
        await self.start()
        return await self.finish()

    async def notices(self):
        """Take all notices, and answer with what this version reads in them."""
        told = []
        while pulled := await self.mq.pull("failed", dict):
            failure = pulled.failure
            told.append(f"{pulled.envelope.causation_id}:{failure.how}:{failure.is_final}:{failure.key}")
            await pulled.accept()
        return " ".join(sorted(told)) or "nothing"

    async def credit(self):
        global has_credit
        has_credit = True
        return "given"

    async def replay(self):
        replays = [self.mq.replay(each) for each in ("pay.dlq", "pay.parked")]
        options = {"force": True} if hasattr(replays[0], "force") else {}
        return sum([(await each.run(**options)).replayed for each in replays])

    async def noted(self):
        async with engine.connect() as connection:
            return " ".join(sorted(await connection.scalars(text("SELECT what FROM noted")))) or "nothing"


async def main():
    await app.create_tables()
    async with engine.begin() as connection:
        await connection.execute(text("CREATE TABLE IF NOT EXISTS noted (what VARCHAR(60))"))
    async with acemq.connect(os.environ["BROKER_URL"]) as mq:
        await mq.declare(TOPOLOGY)
        commands = Commands(mq)
        while line := await asyncio.to_thread(sys.stdin.readline):
            command, *arguments = line.split()
            print(await getattr(commands, command)(*arguments), flush=True)
    await engine.dispose()


asyncio.run(main())
