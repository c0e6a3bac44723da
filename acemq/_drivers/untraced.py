"""Keeps polls and heartbeats out of the traces. With an instrumented driver, each would begin a trace of its own."""

import sys
from collections.abc import Awaitable, Callable
from typing import Any

from opentelemetry import context, trace

_SUPPRESS = "suppress_instrumentation"
"""The instrumentations of OpenTelemetry look for this key in the context."""


def untraced[R](call: Callable[..., Awaitable[R]], *arguments: Any) -> Awaitable[R]:
    """Make a call in which drivers make no spans, unless it is part of a trace."""
    if "opentelemetry.instrumentation" not in sys.modules or trace.get_current_span().is_recording():
        return call(*arguments)
    return _suppressing(call, *arguments)


def stop_tracing() -> None:
    """Let drivers make no spans for the rest of this thread or task."""
    context.attach(context.set_value(_SUPPRESS, True))


async def _suppressing[R](call: Callable[..., Awaitable[R]], *arguments: Any) -> R:
    token = context.attach(context.set_value(_SUPPRESS, True))
    try:
        return await call(*arguments)
    finally:
        context.detach(token)
