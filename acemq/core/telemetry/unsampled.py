"""Spans in a trace that is not sampled, made without the SDK where its decision is known beforehand."""

from __future__ import annotations

from typing import Any

from opentelemetry.trace import NonRecordingSpan, Span, SpanContext, TraceFlags, Tracer

_FOLLOWS_PARENT = (
    ",remoteParentNotSampled:AlwaysOffSampler"
    ",localParentSampled:AlwaysOnSampler,localParentNotSampled:AlwaysOffSampler}"
)
"""How the description of the SDK's `ParentBased` ends, unless the program has changed what it does with a parent."""
_RANDOM_TRACE_ID = 0x02
"""The one flag of W3C that such a span inherits."""
_FLAGS = {flags: TraceFlags(flags) for flags in (0, _RANDOM_TRACE_ID)}


class UnsampledSpans:
    """Makes the span that a `ParentBased` sampler would drop, in a quarter of the time. Other samplers are asked."""

    def __init__(self, tracer: Tracer) -> None:
        follows_parent = _follows_parent(getattr(tracer, "sampler", None))
        self._ids: Any = getattr(tracer, "id_generator", None) if follows_parent else None

    def child_of(self, parent: SpanContext) -> Span | None:
        """Return a span that only carries the context on. `None`: the SDK must decide."""
        if self._ids is None or not parent.is_valid or (flags := parent.trace_flags) & TraceFlags.SAMPLED:
            return None
        span_id, inherited = self._ids.generate_span_id(), _FLAGS[flags & _RANDOM_TRACE_ID]
        return NonRecordingSpan(SpanContext(parent.trace_id, span_id, False, inherited, parent.trace_state))


def _follows_parent(sampler: Any) -> bool:
    if sampler.__class__.__module__ != "opentelemetry.sdk.trace.sampling":
        return False  # a subclass may decide otherwise
    try:
        return bool(sampler.get_description().endswith(_FOLLOWS_PARENT))
    except Exception:  # it contains a sampler of the program, whose description the SDK never needs
        return False
