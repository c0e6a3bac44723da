"""acemq on `memory://` and with the memory store of jobs, under the OpenTelemetry SDK that the task asks for."""

import acemq
from acemq import Message, Topology
from acemq.jobs import Jobs
from benches.clients.watching import watch
from benches.order import Order, new_order, orders
from benches.running import Figures, Meter, Task, pump, serve

QUEUE = "bench"


async def send(task: Task) -> Figures:
    watch(task.promises)
    order = new_order()
    async with acemq.connect("memory://") as mq:
        await mq.declare(Topology().queue(QUEUE))
        return await pump(lambda: mq.send(QUEUE, order.stamped()), task)


async def consume(task: Task) -> Figures:
    watch(task.promises)
    meter = Meter(task.count, task.limit)

    async def handle(message: Message[Order]) -> None:
        assert message.id
        meter.hit()

    async with acemq.connect("memory://") as mq:
        await mq.declare(Topology().queue(QUEUE))
        await mq.send_many(QUEUE, orders(task.count))
        async with mq.consume(QUEUE, Order, handle, prefetch=task.prefetch):
            await meter.over.wait()
    return meter.figures()


async def jobs(task: Task) -> Figures:
    watch(task.promises)
    meter = Meter(task.count, task.limit)

    async def run(number: int) -> None:
        meter.hit()

    async with Jobs(acemq.MemoryJobStore()) as jobs:
        declared = jobs.task("run")(run)
        meter.start()
        for number in range(task.count):
            await declared.enqueue(number)
        async with jobs.work("default"):
            await meter.over.wait()
    return meter.figures()


if __name__ == "__main__":
    serve({"send": send, "consume": consume, "jobs": jobs})
