"""Gives each run a scope of its own in Sentry, and lets the reports of that run use it.

Sentry keeps the user, tags and breadcrumbs in one mutable scope, which all copies of a context share. Its own
integration for asyncio does not see the tasks of acemq. This module does nothing unless the program imports Sentry.
"""

import sys
from collections.abc import Awaitable, Callable, Generator, Mapping
from contextlib import AbstractContextManager, contextmanager, nullcontext
from typing import Any

_NO_SCOPE = nullcontext()


class SentryScope:
    """An isolation scope. It is the current one from its creation until `leave`."""

    __slots__ = ("_block", "_scope", "_sdk")

    def __init__(self, sdk: Any) -> None:
        self._sdk = sdk
        self._block = sdk.isolation_scope()
        self._scope = self._block.__enter__()

    def leave(self) -> None:
        self._block.__exit__(None, None, None)

    def use(self) -> AbstractContextManager[object]:
        block: AbstractContextManager[object] = self._sdk.scope.use_isolation_scope(self._scope)
        return block

    def user_and_tags(self) -> dict[str, Any]:
        """Return what `adopt` takes. An event is the only public way to read a scope."""
        event: dict[str, Any] = self._scope.apply_to_event({}, {}) or {}
        return {name: event[name] for name in ("user", "tags") if name in event}


def enter_scope() -> SentryScope | None:
    """Begin the scope of a run. Without Sentry, this costs less than any `with` block."""
    sdk = sys.modules.get("sentry_sdk")
    return None if sdk is None or not hasattr(sdk, "isolation_scope") else SentryScope(sdk)


@contextmanager
def own_scope() -> Generator[SentryScope | None]:
    scope = enter_scope()
    try:
        yield scope
    finally:
        if scope is not None:
            scope.leave()


async def in_own_scope[*Ts, R](work: Callable[[*Ts], Awaitable[R]], *arguments: *Ts) -> R:
    with own_scope():
        return await work(*arguments)


def within_scope(scope: object) -> AbstractContextManager[object]:
    """Make the scope of an ended run the current one. Nothing else of the run's context comes with it."""
    return scope.use() if isinstance(scope, SentryScope) else _NO_SCOPE


def adopt(user_and_tags: Mapping[str, Any]) -> None:
    """Set what a run has named in a child process on the current scope."""
    if (sdk := sys.modules.get("sentry_sdk")) is None:
        return
    if "user" in user_and_tags:
        sdk.set_user(user_and_tags["user"])
    for name, value in user_and_tags.get("tags", {}).items():
        sdk.set_tag(name, value)
