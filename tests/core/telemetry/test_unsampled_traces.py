"""A span that is not sampled carries its context on, exactly as the OpenTelemetry API reads and writes it."""

import pytest
from opentelemetry import trace
from opentelemetry.context import Context
from opentelemetry.sdk.trace import Tracer, TracerProvider
from opentelemetry.sdk.trace.sampling import (
    ALWAYS_OFF,
    ALWAYS_ON,
    DEFAULT_ON,
    Decision,
    ParentBased,
    Sampler,
    SamplingResult,
)
from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator

import acemq
from acemq import Topology
from acemq.core.telemetry.spans import context_of, headers_of, span_context_in
from tests.waiting import until

TRACE, SPAN = "0af7651916cd43dd8448eb211c80319c", "00ad6b7169203331"


@pytest.mark.parametrize("state", [None, "", "shop=1,other=a", "no state"])
@pytest.mark.parametrize(
    "parent",
    [
        *(f"00-{TRACE}-{SPAN}-{flags}" for flags in ("00", "01", "03", "ff", "0", "0G", "01-more", "01 ", "01\n")),
        *(f"{version}-{TRACE}-{SPAN}-01" for version in ("01", "ff", " 00")),
        f"00-{'0' * 32}-{SPAN}-01",
        f"00-{TRACE}-{'0' * 16}-01",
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
