"""Spans: their contexts in headers, their outcomes, and a short path for those that are not sampled.

Most spans are not sampled. Theirs is the path that must be short: they only carry a context on.
"""

import os
import re
from collections.abc import Generator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from copy import copy
from typing import Any

from opentelemetry import trace
from opentelemetry.context import Context
from opentelemetry.trace import NonRecordingSpan, Span, SpanContext, Status, StatusCode, TraceFlags, Tracer
from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator

from acemq.core import headers as h
from acemq.core.headers import Headers, HeaderValue
from acemq.engine.telemetry.diagnostics import Reporter
from acemq.engine.telemetry.logs import MAX_LINE_CHARS, text_of
from acemq.engine.telemetry.redaction import without_text

SCOPE = "org.acemq.amqp"

_W3C = TraceContextTextMapPropagator()
_PLAIN_TRACEPARENT = re.compile("00-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})")
_TRACE_FLAGS = {f"{flags:02x}": TraceFlags(flags) for flags in range(256)}
_NO_CONTEXT = Context()
_BAD_OUTCOMES = frozenset({"unroutable", "failed", "dead_lettered", "parked", "timed_out"})


_FOLLOWS_PARENT = (
    ",remoteParentNotSampled:AlwaysOffSampler"
    ",localParentSampled:AlwaysOnSampler,localParentNotSampled:AlwaysOffSampler}"
)
"""How the description of the SDK's `ParentBased` ends, unless the program has changed what it does with a parent."""
_RANDOM_TRACE_ID = 0x02
"""The one flag of W3C that such a span inherits."""
_FLAGS = {flags: TraceFlags(flags) for flags in (0, _RANDOM_TRACE_ID)}
_PLAIN_PARTS = ["Tracer", "sampling.TraceIdRatioBased", "id_generator.RandomIdGenerator"]
_UNSAMPLED_TRACEPARENT = re.compile("00-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-0[02]")


def context_of(parent: SpanContext) -> Context:
    """Return a context that has nothing but this span, if it is valid."""
    return trace.set_span_in_context(NonRecordingSpan(parent), _NO_CONTEXT) if parent.is_valid else _NO_CONTEXT


def span_context_in(headers: Headers) -> SpanContext:
    """Return the span that the headers name, or an invalid one. The API's slow parser reads unusual forms."""
    parent = h.text(headers.get("traceparent"))
    if not parent:
        return trace.INVALID_SPAN_CONTEXT
    if "tracestate" not in headers and (plain := _PLAIN_TRACEPARENT.fullmatch(parent)):
        trace_id, span_id, flags = plain.groups()
        return SpanContext(int(trace_id, 16), int(span_id, 16), True, _TRACE_FLAGS[flags])
    carrier = {name: value for name in ("traceparent", "tracestate") if (value := h.text(headers.get(name)))}
    return trace.get_current_span(_W3C.extract(carrier, _NO_CONTEXT)).get_span_context()


def headers_of(span: Span) -> dict[str, str]:
    """Return the W3C headers that name a span. An invalid span has none."""
    of = span.get_span_context()
    if not of.is_valid:
        return {}
    headers = {"traceparent": f"00-{of.trace_id:032x}-{of.span_id:016x}-{of.trace_flags:02x}"}
    if of.trace_state:
        headers["tracestate"] = of.trace_state.to_header()
    return headers


def end_span(span: Span, outcome: str, error: BaseException | None = None) -> None:
    """End a span with the outcome that the consumer or publisher has decided. With an error, it has failed."""
    if span.is_recording():
        span.set_attribute("messaging.acemq.outcome", outcome)
        if error is not None:
            fail_span(span, error)
        elif outcome in _BAD_OUTCOMES:
            fail_span(span, outcome)
    span.end()


def within_span(span: Span | None) -> AbstractContextManager[object]:
    """Make a span the current one. `end_span` records its outcome later."""
    if span is None:
        return nullcontext()
    return trace.use_span(span, record_exception=False, set_status_on_exception=False)


@contextmanager
def span_of_block(span: Span, report: Reporter) -> Generator[Span]:
    """Make a span the current one, and end it with the block. It has failed if an error leaves the block."""
    try:
        with within_span(span):
            yield span
    except Exception as error:
        fail_span(span, report.shown(error))
        raise
    finally:
        span.end()


def fail_span(span: Span, cause: BaseException | str) -> None:
    """Mark a span as failed, by the conventions of OpenTelemetry. Without an exception, a fixed word is the cause."""
    if isinstance(cause, str):
        span.set_attribute("error.type", cause)
        span.set_status(Status(StatusCode.ERROR))
        return
    kind = type(cause)
    span.set_attribute("error.type", f"{kind.__module__}.{kind.__qualname__}".removeprefix("builtins."))
    # An exporter cannot write a lone surrogate.
    text = text_of(cause)[:MAX_LINE_CHARS].encode(errors="backslashreplace").decode()
    span.set_status(Status(StatusCode.ERROR, text or None))
    try:
        span.record_exception(cause)
    except Exception:  # The error's own `__str__` has raised.
        span.record_exception(without_text(cause))


def end_batch_span(span: Span, answer: object) -> None:
    if isinstance(answer, BaseException):
        fail_span(span, answer)
    span.end()


def is_sdk(provider: object) -> bool:
    # Without an SDK, the class of the provider is in one of the API's own packages.
    return not type(provider).__module__.startswith(("opentelemetry.trace", "opentelemetry.metrics"))


# Spans that are not sampled, made without the SDK where its decision is known beforehand


class _UnreadSpan(NonRecordingSpan):
    """A span in the trace of a `traceparent`, which is parsed only if its context is asked for. That is rare."""

    def __init__(self, traceparent: str, span_id: int) -> None:
        self._traceparent = traceparent
        self._span_id = span_id

    def get_span_context(self) -> SpanContext:
        _, trace_id, _, flags = self._traceparent.split("-")
        return SpanContext(int(trace_id, 16), self._span_id, False, _FLAGS[int(flags)])

    def __repr__(self) -> str:
        return repr(NonRecordingSpan(self.get_span_context()))


class UnsampledSpans:
    """Makes the span that a `ParentBased` sampler would drop, in a quarter of the time. Other samplers are asked."""

    def __init__(self, tracer: Any) -> None:
        follows_parent = _follows_parent(getattr(tracer, "sampler", None))
        self._ids: Any = getattr(tracer, "id_generator", None) if follows_parent else None
        self._tracer = tracer
        self._ratio = None if self._ids is None else _ratio_sampler(tracer)

    def begin_trace(self, headers: dict[str, HeaderValue]) -> tuple[Span | None, Tracer]:
        """Return the span of a new trace that is dropped, and name it in `headers`. `None`: the tracer starts one."""
        if self._ratio is None or not self._tracer._is_enabled():
            return None, self._tracer
        trace_id = self._ids.generate_trace_id()
        span_id = self._ids.generate_span_id()
        if self._ratio.should_sample(Context(), trace_id, "").decision.is_recording():
            tracer = copy(self._tracer)
            ids = copy(self._ids)
            tracer.id_generator = ids
            ids.generate_trace_id = lambda: trace_id  # A new id would be sampled again.
            return None, tracer
        text = headers["traceparent"] = f"00-{trace_id.to_bytes(16).hex()}-{span_id:016x}-{_RANDOM_TRACE_ID:02x}"
        return _UnreadSpan(text, span_id), self._tracer

    def child_of(self, parent: SpanContext) -> Span | None:
        """Return a span that only carries the context on. `None`: the SDK must decide."""
        if self._ids is None or not parent.is_valid or (flags := parent.trace_flags) & TraceFlags.SAMPLED:
            return None
        span_id = self._ids.generate_span_id()
        inherited = _FLAGS[flags & _RANDOM_TRACE_ID]
        return NonRecordingSpan(SpanContext(parent.trace_id, span_id, False, inherited, parent.trace_state))

    def continuing(self, headers: Headers) -> Span | None:
        """Return the span of `child_of` for headers in their usual form, or `None` if they must be parsed."""
        parent = headers.get("traceparent")
        if self._ids is None or type(parent) is not str or "tracestate" in headers:
            return None
        return _UnreadSpan(parent, self._ids.generate_span_id()) if _UNSAMPLED_TRACEPARENT.fullmatch(parent) else None


def _ratio_sampler(tracer: Any) -> Any:
    """Return the sampler of new traces, if it looks only at their id and drops most of them."""
    if not hasattr(tracer, "_is_enabled"):
        return None  # A later SDK may drop this private name, and publishing must not fail then.
    root: Any = getattr(tracer.sampler, "_root", None)
    parts = [f"{type(each).__module__}.{type(each).__name__}" for each in (tracer, root, tracer.id_generator)]
    is_plain = parts == [f"opentelemetry.sdk.trace.{name}" for name in _PLAIN_PARTS]
    counts_dropped = os.environ.get("OTEL_PYTHON_SDK_INTERNAL_METRICS_ENABLED", "").strip().lower() == "true"
    return root if is_plain and root.rate < 0.5 and not counts_dropped else None


def _follows_parent(sampler: Any) -> bool:
    if sampler.__class__.__module__ != "opentelemetry.sdk.trace.sampling":
        return False  # a subclass may decide otherwise
    try:
        return bool(sampler.get_description().endswith(_FOLLOWS_PARENT))
    except Exception:  # it contains a sampler of the program, whose description the SDK never needs
        return False
