"""A span that is not sampled carries its context on, exactly as the OpenTelemetry API reads and writes it."""

from itertools import count

import pytest
from opentelemetry import trace
from opentelemetry.context import Context
from opentelemetry.sdk.trace import Tracer, TracerProvider
from opentelemetry.sdk.trace.id_generator import RandomIdGenerator
from opentelemetry.sdk.trace.sampling import (
    ALWAYS_OFF,
    ALWAYS_ON,
    DEFAULT_ON,
    Decision,
    ParentBased,
    Sampler,
    SamplingResult,
    TraceIdRatioBased,
)
from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator

import acemq
from acemq import Topology
from acemq.engine.telemetry.spans import UnsampledSpans, context_of, headers_of, span_context_in
from tests.support.waiting import until

TRACE, SPAN = "0af7651916cd43dd8448eb211c80319c", "00ad6b7169203331"


class SameSpanId(RandomIdGenerator):
    def generate_span_id(self):
        return 7


@pytest.mark.parametrize("state", [None, "", "shop=1,other=a", "no state"])
@pytest.mark.parametrize(
    "parent",
    [
        *(
            f"00-{TRACE}-{SPAN}-{flags}"
            for flags in ("00", "01", "02", "03", "ff", "0", "0G", "01-more", "01 ", "01\n")
        ),
        *(f"{version}-{TRACE}-{SPAN}-01" for version in ("01", "ff", " 00")),
        *(f"00-{'0' * 32}-{SPAN}-{flags}" for flags in ("00", "01")),
        *(f"00-{TRACE}-{'0' * 16}-{flags}" for flags in ("00", "01")),
        f"00-{TRACE.upper()}-{SPAN}-01",
        "",
    ],
)
def test_headers_are_read_and_written_as_by_the_api(parent, state):
    headers = {"traceparent": parent} | ({} if state is None else {"tracestate": state})
    api, written = TraceContextTextMapPropagator(), {}
    api.inject(written, expected := api.extract(headers, Context()))

    span = trace.get_current_span(context_of(span_context_in(headers)))

    assert repr(span.get_span_context()) == repr(trace.get_current_span(expected).get_span_context())
    assert headers_of(span) == written

    tracer = TracerProvider(id_generator=SameSpanId(), shutdown_on_exit=False).get_tracer("test")
    short = UnsampledSpans(tracer).continuing(headers)
    assert (short is not None) == (state is None and parent in (f"00-{TRACE}-{SPAN}-00", f"00-{TRACE}-{SPAN}-02"))
    if short is not None:
        assert repr(short) == repr(tracer.start_span("of the SDK", expected))


async def pass_on(monkeypatch, sampler):
    """Send a message whose handler sends the next. Return the span of each handler and the headers of its message."""
    provider, seen = TracerProvider(sampler, shutdown_on_exit=False), []
    monkeypatch.setattr(trace, "get_tracer_provider", lambda: provider)
    async with acemq.connect("memory://") as mq:

        async def handle(message):
            seen.append((trace.get_current_span(), message.wire_headers))
            if message.payload:
                await mq.send("orders", 0)

        await mq.declare(Topology().queue("orders"))
        async with mq.consume("orders", int, handle) as consumer:
            with trace.use_span(
                trace.NonRecordingSpan(
                    span_context_in({"traceparent": f"00-{TRACE}-{SPAN}-00", "tracestate": "shop=1"})
                )
            ):
                await mq.send("orders", 1, type="order", message_id="m-1")
            await until(lambda: consumer.counters.acked == 2)
    return seen


class Nameless(Sampler):
    should_sample = ALWAYS_OFF.should_sample

    def get_description(self):
        raise NotImplementedError  # the SDK never asks for it


@pytest.mark.parametrize(
    "sampler",
    [DEFAULT_ON, ALWAYS_OFF, ParentBased(Nameless())],
    ids=["parent based", "another sampler", "without a description"],
)
async def test_a_trace_that_is_not_sampled_goes_on_through_a_handler(monkeypatch, sampler):
    seen = await pass_on(monkeypatch, sampler)

    for span, headers in seen:
        assert not span.is_recording()
        assert span.get_span_context().trace_id == int(TRACE, 16)
        assert headers["traceparent"].split("-")[1::2] == [TRACE, "00"]
        assert headers["tracestate"] == "shop=1"
    published = {int(headers["traceparent"].split("-")[2], 16) for _, headers in seen}
    assert len({int(SPAN, 16), *published, *(span.get_span_context().span_id for span, _ in seen)}) == 5


async def test_the_default_sampler_is_not_asked_about_a_trace_that_is_not_sampled(monkeypatch):
    monkeypatch.setattr(Tracer, "start_span", None)

    assert len(await pass_on(monkeypatch, DEFAULT_ON)) == 2


class Eager(ParentBased):
    def should_sample(self, *_, **__):
        return SamplingResult(Decision.RECORD_AND_SAMPLE)


@pytest.mark.parametrize(
    "sampler",
    [ALWAYS_ON, Eager(ALWAYS_OFF), ParentBased(DEFAULT_ON, remote_parent_not_sampled=ALWAYS_ON)],
    ids=["always", "a subclass", "another rule for parents"],
)
async def test_another_sampler_may_sample_although_the_parent_is_not(monkeypatch, sampler):
    seen = await pass_on(monkeypatch, sampler)

    assert [span.get_span_context().trace_flags.sampled for span, _ in seen] == [True, True]


async def test_the_sampler_decides_on_each_span_with_its_attributes(monkeypatch):
    class OnlyHandledOrders(Sampler):
        def should_sample(self, parent_context, trace_id, name, kind=None, attributes=None, *_, **__):
            is_wanted = name == "orders process" and attributes["messaging.acemq.message_type"] == "order"
            return SamplingResult(Decision.RECORD_AND_SAMPLE if is_wanted else Decision.DROP, attributes)

        def get_description(self):
            return "only handled orders"

    (first, _), _ = await pass_on(monkeypatch, OnlyHandledOrders())

    assert first.attributes["messaging.message.id"] == "m-1"
    assert first.attributes["messaging.acemq.outcome"] == "acked"


class OnlyOrders(TraceIdRatioBased):
    def should_sample(self, parent_context, trace_id, name, *more, **named):
        sampler = ALWAYS_ON if name == "orders publish" else ALWAYS_OFF
        return sampler.should_sample(parent_context, trace_id, name, *more, **named)


async def begin_traces(monkeypatch, provider):
    """Send 100 messages outside a trace. Return their `traceparent`, and the number of spans that the SDK started."""
    started, seen, start_span = [], [], Tracer.start_span
    with monkeypatch.context() as patch:
        patch.setattr(trace, "get_tracer_provider", lambda: provider)
        patch.setattr(Tracer, "start_span", lambda *given, **named: started.append(1) or start_span(*given, **named))
        async with acemq.connect("memory://") as mq:
            await mq.declare(Topology().queue("orders"))
            for number in range(100):
                await mq.send("orders", number)
            by_sdk = len(started)

            async def handle(message):
                seen.append(message.wire_headers.get("traceparent"))

            async with mq.consume("orders", int, handle):
                await until(lambda: len(seen) == 100)
    return seen, by_sdk


@pytest.mark.parametrize(
    ("root", "ids", "counts_spans", "by_sdk"),
    [
        (TraceIdRatioBased(0.1), None, "", 10),
        (TraceIdRatioBased(0.1), None, "true", 100),
        (TraceIdRatioBased(0.1), SameSpanId(), "", 100),
        (OnlyOrders(0.1), None, "", 100),
    ],
    ids=["a ratio", "with the SDK's own metrics", "other ids", "a subclass"],
)
async def test_new_traces_are_sampled_as_by_the_sdk(monkeypatch, root, ids, counts_spans, by_sdk):
    monkeypatch.setenv("OTEL_PYTHON_SDK_INTERNAL_METRICS_ENABLED", counts_spans)
    spread = (number % 100 * 0x9E3779B97F4A7C15 + 2**63 for number in count())
    monkeypatch.setattr(RandomIdGenerator, "generate_trace_id", lambda _: next(spread))
    monkeypatch.setattr(RandomIdGenerator, "generate_span_id", lambda _: 7)
    provider = TracerProvider(ParentBased(root), id_generator=ids, shutdown_on_exit=False)
    spans = [provider.get_tracer("test").start_span("orders publish") for _ in range(100)]

    assert await begin_traces(monkeypatch, provider) == ([headers_of(span)["traceparent"] for span in spans], by_sdk)


async def test_a_disabled_tracer_begins_no_trace(monkeypatch):
    monkeypatch.setattr(Tracer, "_is_enabled", lambda _: False)

    seen, _ = await begin_traces(monkeypatch, TracerProvider(ParentBased(TraceIdRatioBased(0)), shutdown_on_exit=False))

    assert set(seen) == {None}
