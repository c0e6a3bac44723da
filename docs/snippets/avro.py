import asyncio
import os
from dataclasses import dataclass

import acemq
from acemq import AvroCodec, MemorySchemaRegistry, Topology

URL = os.environ.get("ACEMQ_URL", "memory://")

OLD = """{"type": "record", "name": "Order", "fields": [
    {"name": "id", "type": "string"}]}"""
NEW = """{"type": "record", "name": "Order", "fields": [
    {"name": "id", "type": "string"},
    {"name": "currency", "type": "string", "default": "GBP"}]}"""


@dataclass
class Order:
    id: str
    currency: str


async def main() -> None:
    # With several processes: DbSchemaRegistry(engine)
    registry = MemorySchemaRegistry()
    old = AvroCodec.registered(registry, "orders", OLD)
    new = AvroCodec.registered(registry, "orders", NEW)

    async with acemq.connect(URL) as mq:
        await mq.declare(Topology().queue("avro.orders"))
        await mq.send("avro.orders", {"id": "o-1"}, codec=old)
        await mq.send("avro.orders", Order("o-2", "EUR"), codec=new)
        for message in await mq.pull_many("avro.orders", Order, codec=new):
            print(message.payload)
            await message.accept()


asyncio.run(main())
