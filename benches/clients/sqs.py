"""Sends a backlog to a stub of SQS and works it off: with acemq, and with aiobotocore as its manual shows.

All of them encode and decode the same orders. The messages of acemq also have its envelope; the others have none.
"""

import asyncio
import os
import time
from collections.abc import Awaitable, Callable

import msgspec
from aiobotocore.session import get_session

import acemq
from acemq import Message
from benches.order import Order, orders
from benches.running import Figures, Task, serve
from tests.services.moto import REGION, aws_environment

_WARM_UP_MESSAGES = 20
_CONCURRENT_CALLS = 4
_encode, _decode = msgspec.json.Encoder().encode, msgspec.json.Decoder(Order).decode


async def _measure(task: Task, run: Callable[[str, list[Order]], Awaitable[None]]) -> Figures:
    await run("warm-up", list(orders(_WARM_UP_MESSAGES, task.size)))
    payloads, began = list(orders(task.count, task.size)), time.process_time()
    await run(task.queue, payloads)
    return {"messages": task.count, "cpu_per_10k": round((time.process_time() - began) * 10_000 / task.count, 3)}


async def with_acemq(task: Task) -> Figures:
    async def run(queue: str, payloads: list[Order]) -> None:
        left, done = len(payloads), asyncio.Event()

        async def handle(message: Message[Order]) -> None:
            nonlocal left
            if not (left := left - 1):
                done.set()

        await mq.send_many(queue, payloads)
        async with mq.consume(queue, Order, handle, declare=False):
            await done.wait()

    async with acemq.connect(f"sqs://{REGION}?endpoint={task.url}") as mq:
        return await _measure(task, run)


async def batched(task: Task) -> Figures:
    async def send(url: str, payloads: list[Order]) -> None:
        for at in range(0, len(payloads), 10):
            some = enumerate(payloads[at : at + 10])
            entries = [{"Id": str(number), "MessageBody": _encode(each).decode()} for number, each in some]
            assert not (await sqs.send_message_batch(QueueUrl=url, Entries=entries)).get("Failed")

    async def consume(url: str) -> None:
        options = {"MaxNumberOfMessages": 10, "WaitTimeSeconds": 1}
        while messages := (await sqs.receive_message(QueueUrl=url, **options)).get("Messages"):
            for message in messages:
                _decode(message["Body"])
            entries = [{"Id": str(at), "ReceiptHandle": each["ReceiptHandle"]} for at, each in enumerate(messages)]
            assert not (await sqs.delete_message_batch(QueueUrl=url, Entries=entries)).get("Failed")

    async def run(queue: str, payloads: list[Order]) -> None:
        url = (await sqs.get_queue_url(QueueName=queue))["QueueUrl"]
        await asyncio.gather(*(send(url, payloads[at::_CONCURRENT_CALLS]) for at in range(_CONCURRENT_CALLS)))
        await asyncio.gather(*(consume(url) for _ in range(_CONCURRENT_CALLS)))

    async with get_session().create_client("sqs", endpoint_url=task.url) as sqs:
        return await _measure(task, run)


async def one_by_one(task: Task) -> Figures:
    async def run(queue: str, payloads: list[Order]) -> None:
        url = (await sqs.get_queue_url(QueueName=queue))["QueueUrl"]
        for payload in payloads:
            await sqs.send_message(QueueUrl=url, MessageBody=_encode(payload).decode())
        for _ in payloads:
            (message,) = (await sqs.receive_message(QueueUrl=url, WaitTimeSeconds=1))["Messages"]
            _decode(message["Body"])
            await sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])

    async with get_session().create_client("sqs", endpoint_url=task.url) as sqs:
        return await _measure(task, run)


def _only_the_stub(job: Callable[[Task], Awaitable[Figures]]) -> Callable[[Task], Awaitable[Figures]]:
    def run(task: Task) -> Awaitable[Figures]:
        for variable in [each for each in os.environ if each.startswith("AWS_")]:
            del os.environ[variable]
        os.environ |= aws_environment(task.url)
        return job(task)

    return run


if __name__ == "__main__":
    serve({job.__name__: _only_the_stub(job) for job in (with_acemq, batched, one_by_one)})
