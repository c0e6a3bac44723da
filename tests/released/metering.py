"""Work with metrics, on `f29e087` and on this version: `python -c <this text> HOW PORT`.

`port` serves them as `--metrics-port` does, and prints a scrape. `sdk` sends them by OTLP to the port: cumulative to
the path `/cumulative`, and as deltas to `/delta`. `fast` does the same after `use_fast_metrics()`.
"""

import asyncio
import logging
import sys
import urllib.request
from contextlib import suppress
from datetime import timedelta
from importlib import import_module
from importlib.util import find_spec

from opentelemetry import metrics

import acemq
from acemq import Ack, Dedupe, Jobs, MemoryJobStore, RetryPolicy, Topology, UnroutableError, Until

MANY = 450
"""More than wait in a buffer."""
TWICE = RetryPolicy.fixed(2, timedelta(milliseconds=1))


async def until(condition):
    while not condition():
        await asyncio.sleep(0.005)


async def handle(message):
    if message.payload == "fails" or (message.payload == "fails once" and message.attempt == 1):
        raise ConnectionError("the carrier is away")
    return {"reject": Ack.reject("no"), "park": Ack.park("look")}.get(message.payload)


async def handle_batch(batch):
    pass


async def echo(word: str) -> str:
    if word == "fails":
        raise ConnectionError("the carrier is away")
    return word


async def messages(mq):
    await mq.declare(
        Topology().exchange("events", "topic").queue("orders").queue("lines").bind("orders", "events", "*")
    )
    await mq.send_many("orders", ["fine"] * MANY)
    await mq.send("orders", {"not": "text"})
    for word in ("reject", "park", "fails", "fails once"):
        await mq.publish("events", "placed", word)
    for number in range(110):  # more types than get a name
        await mq.send("lines", "fine", type=f"type-{number}")
    with suppress(UnroutableError):
        await mq.publish("events", "no.binding", "lost")
    async with mq.consume("orders", str, handle, retry=TWICE) as consumer:
        await until(lambda: (consumer.counters.acked, consumer.counters.dead_lettered) == (MANY + 1, 1))
    async with mq.consume_batches("lines", str, handle_batch) as consumer:
        await until(lambda: consumer.counters.acked == 110)


async def jobs():
    async with Jobs(MemoryJobStore()) as jobs:
        task = jobs.task("echo", retry=TWICE)(echo)
        once = task.options(dedupe=Dedupe("key", until=Until.DONE))
        handles = [await task.enqueue(word) for word in ("fails", *["fine"] * 20)]
        handles += [await once.enqueue("once"), await once.enqueue("once")]
        async with jobs.work("default"):
            for each in handles:
                await each.wait(timedelta(seconds=30))


async def under_way(collect):
    """Collect while a handler and a job run, as only then the gauges have values."""
    started, may_end = asyncio.Semaphore(0), asyncio.Event()

    async def hold(_: object) -> None:
        started.release()
        await may_end.wait()

    async with acemq.connect("memory://") as mq, Jobs(MemoryJobStore()) as jobs:
        await mq.declare(Topology().queue("held"))
        await mq.send("held", "fine")
        await jobs.task("hold")(hold).enqueue("fine")
        async with mq.consume("held", str, hold), jobs.work("default"):
            await started.acquire()
            await started.acquire()
            collect()
            may_end.set()


async def main(collect):
    """Collect after messages, after nothing, after jobs and a second connection that is closed by then, and in work."""
    async with acemq.connect("memory://") as mq:
        await messages(mq)
    collect()
    collect()
    await jobs()
    async with acemq.connect("memory://") as mq:
        await mq.declare(Topology().queue("orders"))
        await mq.send_many("orders", ["fine"] * 3)
    collect()
    await under_way(collect)


def serve(port):
    import_module("acemq.cli.metrics" if find_spec("acemq.cli.metrics") else "acemq.cli.run.metrics").serve_metrics(
        port
    )

    def scrape():
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=30) as answer:
            print(answer.read().decode(), end="\f")

    return scrape


def export(port):
    from opentelemetry.exporter.otlp.proto.http.metric_exporter import OTLPMetricExporter
    from opentelemetry.sdk.metrics import Counter, Histogram, MeterProvider
    from opentelemetry.sdk.metrics.export import AggregationTemporality, PeriodicExportingMetricReader

    deltas = dict.fromkeys((Counter, Histogram), AggregationTemporality.DELTA)
    exporters = (
        OTLPMetricExporter(f"http://127.0.0.1:{port}/cumulative"),
        OTLPMetricExporter(f"http://127.0.0.1:{port}/delta", preferred_temporality=deltas),
    )
    readers = [PeriodicExportingMetricReader(each, float("inf")) for each in exporters]
    provider = MeterProvider(readers, shutdown_on_exit=False)
    metrics.set_meter_provider(provider)
    return provider.force_flush


if __name__ == "__main__":
    how, port = sys.argv[1], int(sys.argv[2])
    collect = serve(port) if how == "port" else export(port)
    if how == "fast":
        acemq.use_fast_metrics()
    # Not before: the test must see a warning that the histograms stay slow.
    logging.getLogger("acemq").setLevel(logging.CRITICAL)
    asyncio.run(main(collect))
