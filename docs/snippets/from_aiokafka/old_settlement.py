"""The service before the move."""

import asyncio
import json
from dataclasses import asdict

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from bank_db import Transfer, book, sessions


async def request(transfer: Transfer, producer: AIOKafkaProducer) -> None:
    body = json.dumps(asdict(transfer)).encode()
    await producer.send_and_wait("transfers", body, transfer.account.encode())


async def settle_all(servers: str, stop: asyncio.Event) -> None:
    async with AIOKafkaConsumer(
        "transfers",
        bootstrap_servers=servers,
        group_id="settlement",
        enable_auto_commit=False,
        auto_offset_reset="earliest",
    ) as consumer:
        while not stop.is_set():
            fetched = await consumer.getmany(timeout_ms=200, max_records=10)
            for partition, records in fetched.items():
                for record in records:
                    transfer = Transfer(**json.loads(record.value))
                    async with sessions.begin() as session:
                        await book(transfer, session)
                await consumer.commit({partition: records[-1].offset + 1})
