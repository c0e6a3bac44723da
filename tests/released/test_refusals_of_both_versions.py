"""The last release can replay a message that this version has refused, and can handle that replay."""

import pytest

from tests.released import THIS_VERSION
from tests.released.handler_process import program

PROGRAM = """
import asyncio, logging, sys
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
import acemq

logging.disable()

async def handle(mq, engine, inbox, verdict):
    calls = []

    async def pay(message, unit):
        calls.append(message.id)
        return getattr(acemq.Ack, verdict)()

    async with mq.consume("pay", int, mq.once(pay, session=async_sessionmaker(engine), inbox=inbox)) as consumer:
        while not consumer.counters.acked + consumer.counters.rejected:
            await asyncio.sleep(0.01)
    return ",".join(calls) or "nothing"

async def main(folder):
    engine = create_async_engine(f"sqlite+aiosqlite:///{folder}/claims.db")
    inbox = acemq.DbIdempotencyStore(engine)
    await inbox.create()
    async with acemq.connect(f"sqlite:///{folder}/broker.db") as mq:
        await mq.declare(acemq.Topology().queue("pay", dead_letter=True))
        while line := await asyncio.to_thread(sys.stdin.readline):
            match line.split():
                case ["send", id]:
                    print((await mq.send("pay", 1, message_id=id)).message_id, flush=True)
                case ["replay"]:
                    print((await mq.replay("pay.dlq").run()).replayed, flush=True)
                case [verdict]:
                    print(await handle(mq, engine, inbox, verdict), flush=True)
    await engine.dispose()

asyncio.run(main(sys.argv[1]))
"""


@pytest.mark.full
def test_a_replay_runs_once_whichever_version_makes_or_handles_it(released, tmp_path):
    with program(released, str(tmp_path), PROGRAM) as old:
        assert (old("send", "first"), old("accept")) == ("first", "first")
        with program(THIS_VERSION, str(tmp_path), PROGRAM) as new:
            for id, replayer, handler in (("a", old, new), ("b", new, old)):
                assert (new("send", id), new("reject")) == (id, id)
                assert (replayer("replay"), handler("reject")) == ("1", id)
                assert (replayer("replay"), handler("accept")) == ("1", id)
                assert (new("send", id), new("accept")) == (id, "nothing")
