"""Idempotency claims. Each `through_…` function sends messages with the given ids, and returns those that have run."""

from contextlib import asynccontextmanager

from pydantic import BaseModel

import acemq
from acemq import Idempotency, Topology
from tests.stored.programs import CENTURY, broker_at, emptied, engine_for
from tests.stored.programs.messages import encrypted

SCHEMA = '{"type": "string"}'


class Change(BaseModel):
    name: str
    city: str = "Oslo"


@asynccontextmanager
async def claims_at(url):
    if url.startswith("redis"):
        async with acemq.RedisIdempotencyStore(url) as store:
            yield store
        return
    engine = engine_for(url)
    try:
        store = acemq.DbIdempotencyStore(engine)
        await store.create()
        yield store
    finally:
        await engine.dispose()


async def consumed(mq, queue, kind, **idempotency):
    calls = []

    async def handle(message):
        calls.append(message.id)

    async with mq.consume(queue, kind, handle, idempotency=Idempotency(retention=CENTURY, **idempotency)):
        await emptied(mq, queue)
    return calls


async def through_queue(store, queue, *ids):
    async with acemq.connect("memory://") as mq:
        await mq.declare(Topology().queue(queue))
        for id in ids:
            await mq.send(queue, 1, message_id=id)
        return await consumed(mq, queue, int, store=store)


async def through_step(store, pipeline, *ids):
    calls = []

    async def check(number: int) -> None:
        calls.append(acemq.current_message().id)

    idempotency = Idempotency(store=store, retention=CENTURY)
    async with acemq.connect("memory://") as mq:
        async with mq.pipeline(pipeline, int).step("check", check, idempotency=idempotency).start() as running:
            for id in ids:
                await running.send(1, message_id=id)
            await emptied(mq, running.queue_for("check"))
    return calls


async def through_fingerprint(store, id, change):
    """Also return the number of dead letters, which a conflict makes."""
    async with acemq.connect("memory://") as mq:
        await mq.declare(Topology().queue("changes", dead_letter=True))
        await mq.send("changes", change, message_id=id)
        calls = await consumed(mq, "changes", Change, store=store, fingerprint=acemq.body_fingerprint)
        return calls, (await mq.depth("changes.dlq")).ready


async def consume_secrets(mq, store, queue):
    return await consumed(mq, queue, str, store=store, key=acemq.envelope_id, fingerprint=acemq.body_fingerprint)


async def leave_claims(url):
    async with claims_at(url) as store:
        await through_queue(store, "mails", "mail-1")
        await store.claim("running", lease=CENTURY)


async def leave_claims_of_steps(url):
    async with claims_at(url) as store:
        await through_step(store, "billing", "bill-1", "bill-2")


async def leave_fingerprints(url):
    """Handle a change with an unset field, and one of two copies of an encrypted message."""
    topology = Topology().exchange("secrets", "fanout")
    for queue in ("secret", "secret-copy"):
        topology = topology.queue(queue, dead_letter=True).bind(queue, "secrets")
    async with claims_at(url) as store, acemq.connect(broker_at(url), codec=encrypted()) as mq:
        await through_fingerprint(store, "change-1", Change(name="Ada"))
        await mq.declare(topology)
        await mq.publish("secrets", "any", "the code", message_id="secret-1")
        await consume_secrets(mq, store, "secret")


async def leave_an_offset_and_a_schema(url):
    engine = engine_for(url)
    offsets, schemas = acemq.DbOffsetStore(engine, "search"), acemq.DbSchemaRegistry(engine)
    await offsets.create()
    await offsets.save("audit", 41)
    await schemas.create()
    await schemas.register("orders", "avro", SCHEMA)
    await engine.dispose()
