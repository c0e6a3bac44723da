"""The middlewares and the span around a job's handler."""

from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from typing import cast

lazy from opentelemetry.trace import Span

from acemq.core.ack import Ack
from acemq.engine.telemetry import within_span
from acemq.jobs.tasks.context import JobContext, Middleware
from acemq.jobs.values import JobOutcome


async def call_through(
    middlewares: Sequence[Middleware],
    context: JobContext,
    handle: Callable[[], Awaitable[object]],
    span: Span | None,
    *,
    is_saga: bool,
) -> object:
    """Return the result of `handle`, or the `Ack` with which a middleware has replaced it."""
    decided = cast("object", None)

    async def innermost() -> object:
        nonlocal decided
        try:
            decided = await handle()
        except BaseException as error:
            if is_saga:  # It is half done, so it must not succeed if a middleware swallows the error.
                decided = error
            raise
        return None if isinstance(decided, JobOutcome) else decided

    proceed: Callable[[], Awaitable[object]] = innermost
    for middleware in reversed(middlewares):
        proceed = partial(middleware, context, proceed)
    with within_span(span):
        result = await proceed()
    # No middleware can change an outcome that an idempotency key or a saga has decided.
    if isinstance(result, Ack) and not isinstance(decided, JobOutcome | BaseException):
        return result
    return decided
