"""Driver for the compatibility kit of the sister libraries: a line of JSON in, a line of JSON out.

It uses the public API alone, and checks nothing. README.md in this folder says how to run the kit.
`--defaults` leaves out `interop=True` and `RetryPolicy.none()`, to show what a program without them does.
"""

import asyncio
import json
import logging
import os
import sys
from collections import Counter, defaultdict
from contextlib import AsyncExitStack
from datetime import timedelta
from pathlib import Path

from opentelemetry import metrics
from opentelemetry.sdk import metrics as sdk
from opentelemetry.sdk.metrics.export import AggregationTemporality, InMemoryMetricReader

import acemq
from acemq import RetryPolicy, Topology

ENVELOPE_OPTIONS = {
    "id": "message_id",
    "type": "type",
    "version": "version",
    "correlationId": "correlation_id",
    "causationId": "causation_id",
    "headers": "headers",
}
ERROR_KINDS = {
    acemq.UnroutableError: "unroutable",
    acemq.BlockedError: "paused",
    acemq.RequestTimeoutError: "timeout",
    acemq.DecodeError: "decode",
    acemq.ResponderError: "responder",
    NotImplementedError: "unsupported",
}
OPERATIONS = {}


def operation(name):
    """Register a method of `Driver`. It gets the request, and returns the result if there is one."""
    return lambda method: OPERATIONS.setdefault(name, method)


class Calls:
    """The handler calls of one handle, by the `id` in the body."""

    def __init__(self):
        self.order, self.redelivered = [], Counter()

    def handler(self, behaviour):
        """Return a function that counts a body, follows the behaviour, and returns the body."""
        seen = Counter()

        async def handle(body: dict) -> dict:
            identity = body["id"]
            seen[identity] += 1
            call = seen[identity]
            self.order.append(identity)
            if acemq.current_message().redelivered:
                self.redelivered[identity] += 1
            await asyncio.sleep(behaviour.get("sleepMs", 0) / 1_000)
            if call <= behaviour.get("failFirst", {}).get(identity, 0):
                raise RuntimeError(f"call {call} for {identity} fails, as the case asks")
            return body

        return handle


class Driver:
    def __init__(self, url, options, reader):
        self._url, self._options, self._reader = url, options, reader
        self._open = AsyncExitStack()
        self._calls, self._samples = defaultdict(Calls), []
        self._name = self._mq = self._scheduler = self._outbox = None

    async def answer(self, request):
        try:
            if request["op"] not in OPERATIONS:
                raise NotImplementedError(request["op"])
            return {"id": request["id"], "ok": True, "result": await OPERATIONS[request["op"]](self, request) or {}}
        except Exception as error:
            failure = {"kind": kind_of(error), "type": type(error).__name__, "message": str(error)}
            return {"id": request["id"], "ok": False, "error": failure}

    # A case

    @operation("hello")
    async def hello(self, request):
        return {"library": "acemq", "version": acemq.__version__, "ops": list(OPERATIONS)}

    @operation("begin")
    async def begin(self, request):
        self._name = request["clientName"]
        await self._connect()
        self._calls.clear()
        self._reader.get_metrics_data()  # reading forgets them
        self._samples = []

    @operation("end")
    async def end(self, request=None):
        self._scheduler = self._outbox = None
        await self._open.aclose()

    @operation("claimCheck")
    async def claim_check(self, request):
        await asyncio.to_thread(Path(request["directory"]).mkdir, parents=True, exist_ok=True)
        store = acemq.FilePayloadStore(request["directory"])
        await self._connect(codec=acemq.ClaimCheckCodec(acemq.JsonCodec(), store, threshold=request["thresholdBytes"]))

    async def _connect(self, **options):
        await self.end()
        self._mq = await self._start(acemq.connect(self._url, name=self._name, **self._options, **options))

    async def _start(self, opening):
        return await self._open.enter_async_context(opening)

    # Sending

    @operation("publish")
    async def publish(self, request):
        return {"messageId": (await self._mq.publish(*message_of(request), **options_of(request))).message_id}

    @operation("schedule")
    async def schedule(self, request):
        if self._scheduler is None:
            self._scheduler = await self._start(self._mq.scheduler())
        await self._scheduler.after(timedelta(milliseconds=request["delayMs"]), *message_of(request))

    @operation("request")
    async def request(self, request):
        timeout = timedelta(milliseconds=request["timeoutMs"])
        return {"reply": await self._mq.request(*message_of(request), dict, timeout=timeout)}

    @operation("outbox")
    async def outbox(self, request):
        if self._outbox is None:
            self._outbox = self._mq.outbox(acemq.MemoryOutboxStore())
            await self._start(self._outbox.relay())
        return {"id": (await self._outbox.bind(None).publish(*message_of(request), **options_of(request))).id}

    @operation("replay")
    async def replay(self, request):
        replay = self._mq.replay(request["from"]).into(request["queue"])
        result = await replay.where(lambda message: json.loads(message.payload)["id"] in request["ids"]).run()
        return {"replayed": result.replayed}

    # Receiving

    @operation("consume")
    async def consume(self, request):
        options = {}
        if retry := request.get("retry"):
            options["retry"] = RetryPolicy.fixed(retry["maxAttempts"], timedelta(milliseconds=retry["delayMs"]))
        if request.get("idempotent"):
            options["idempotency"] = acemq.MemoryIdempotencyStore()
        await self._consume(self._mq.consume, request, **options)

    @operation("consumeGroup")
    async def consume_group(self, request):
        await self._consume(self._mq.consume_group, request, size=request["size"])

    async def _consume(self, consume, request, **options):
        handle = self._handler(request)
        await self._mq.declare(Topology().queue(request["queue"], dead_letter=True))
        await self._start(consume(request["queue"], dict, handle, prefetch=request["prefetch"], **options))

    @operation("pipeline")
    async def pipeline(self, request):
        pipeline, calls = self._mq.pipeline(request["name"], dict), self._calls[request["handle"]]
        for step in request["steps"]:
            pipeline = pipeline.step(step, calls.handler(request.get("behaviour", {}).get(step, {})))
        await self._start(pipeline.start())

    @operation("declareStream")
    async def declare_stream(self, request):
        await self._mq.declare(Topology().stream(request["queue"], max_age=timedelta(milliseconds=request["maxAgeMs"])))

    @operation("readStream")
    async def read_stream(self, request):
        start = {"first": acemq.From.first(), "next": acemq.From.next()}[request["offset"]]
        await self._start(self._mq.stream(request["queue"], dict).read(self._handler(request), start=start))

    def _handler(self, request):
        handle_body = self._calls[request["handle"]].handler(request.get("behaviour", {}))

        async def handle(message):
            await handle_body(message.payload)

        return handle

    # Reporting

    @operation("handled")
    async def handled(self, request):
        calls = self._calls[request["handle"]]
        return {"counts": Counter(calls.order), "redelivered": calls.redelivered, "order": calls.order}

    @operation("metrics")
    async def metrics(self, request):
        data = self._reader.get_metrics_data()
        self._samples += [
            {"name": metric.name, "tags": dict(point.attributes)}
            for resource in (data.resource_metrics if data else ())
            for scope in resource.scope_metrics
            for metric in scope.metrics
            for point in metric.data.data_points
            if not getattr(metric.data, "is_monotonic", False) or point.value  # a count of 0 is no sample
        ]
        return {"names": sorted({sample["name"] for sample in self._samples}), "samples": self._samples}


def message_of(request):
    return request["exchange"], request["routingKey"], request["body"]


def options_of(request):
    envelope = request.get("envelope", {})
    options = {option: envelope[field] for field, option in ENVELOPE_OPTIONS.items() if field in envelope}
    return options | ({"mandatory": request["mandatory"]} if "mandatory" in request else {})


def kind_of(error):
    if isinstance(error, acemq.PublishFailedError) and error.nacked:
        return "nacked"
    return next((kind for known, kind in ERROR_KINDS.items() if isinstance(error, known)), "other")


async def main():
    reader = InMemoryMetricReader(dict.fromkeys((sdk.Counter, sdk.Histogram), AggregationTemporality.DELTA))
    metrics.set_meter_provider(sdk.MeterProvider(metric_readers=[reader]))
    options = {} if "--defaults" in sys.argv else {"interop": True, "retry": RetryPolicy.none()}
    driver = Driver(os.environ["ACEMQ_TCK_AMQP_URL"], options, reader)
    try:
        while line := await asyncio.to_thread(sys.stdin.readline):
            print(json.dumps(await driver.answer(json.loads(line))), flush=True)
    finally:
        await driver.end()


if __name__ == "__main__":
    logging.basicConfig(level=logging.ERROR)
    asyncio.run(main())
