"""Reads and writes trace contexts in headers, and ends spans with their outcome.

Most spans are not sampled. Theirs is the path that must be short: they only carry a context on.
"""

import re
from collections.abc import Generator
from contextlib import AbstractContextManager, contextmanager, nullcontext

from opentelemetry import trace
from opentelemetry.context import Context
from opentelemetry.trace import NonRecordingSpan, Span, SpanContext, Status, StatusCode, TraceFlags
from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator

from acemq.core import headers as h
from acemq.core.headers import Headers
from acemq.engine.telemetry.diagnostics import Reporter
from acemq.engine.telemetry.logs import MAX_LINE_CHARS, text_of
from acemq.engine.telemetry.redaction import without_text

SCOPE = "org.acemq.amqp"

_W3C = TraceContextTextMapPropagator()
_PLAIN_TRACEPARENT = re.compile("00-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})")
_TRACE_FLAGS = {f"{flags:02x}": TraceFlags(flags) for flags in range(256)}
_NO_CONTEXT = Context()
_BAD_OUTCOMES = frozenset({"unroutable", "failed", "dead_lettered", "parked", "timed_out"})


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
