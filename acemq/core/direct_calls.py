"""Lets `once` see the sends, enqueues, signals and cancels of its handler, which join its transaction or not."""

from collections.abc import Generator, Iterable, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any, Protocol

lazy from acemq.core.run_transaction import RunTransaction


class DirectCallWatcher(Protocol):
    """Is told of each call whose effect a rollback would leave, or a second attempt would have again."""

    hops: Any
    """The `HopOutbox` that takes what a handler forwards. `None`: the run is that of a step or task."""
    transaction: RunTransaction | None
    """Calls of a job store in the same database join it, and the watcher is not told of them."""

    def before_send(self, options: Iterable[str]) -> None: ...

    def before_send_to(self, queue: str, options: Mapping[str, Any]) -> None:
        """Is also told of a send through an outbox, as either may have the id of the handled message."""

    def before_enqueue(self, task: str, *, has_key: bool) -> None:
        """`has_key`: a second attempt would not add a second job."""

    def before_signal(self, *, can_join: bool, has_id: bool) -> None: ...

    def before_change(self, what: str) -> None:
        """`what` is a phrase such as "cancels a job"."""

    def before_django_enqueue(self, task: str, database: object, *, has_key: bool) -> None:
        """`database`: the connection of Django that stores the job."""


DIRECT_CALL_WATCHER: ContextVar[DirectCallWatcher | None] = ContextVar("acemq_direct_call_watcher", default=None)


@contextmanager
def unwatched() -> Generator[None]:
    """A connection that is taken in this block belongs to acemq, so `once` lets it write."""
    token = DIRECT_CALL_WATCHER.set(None)
    try:
        yield
    finally:
        DIRECT_CALL_WATCHER.reset(token)
