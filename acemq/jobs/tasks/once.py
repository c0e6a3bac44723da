"""The transaction of a step or task under `once`, which the calls within it can join."""

from contextvars import ContextVar
from typing import Self

from acemq.jobs.tasks.store_loop import StoreLoop

ONCE_ATTRIBUTE = "acemq_once_in_jobs"
"""The attribute in which `once` marks a function for jobs."""


class OnceTransaction:
    """The transaction of a step or task, as the code within its `with` block sees it."""

    def __init__(self, name: str, store: StoreLoop) -> None:
        self.name = name
        self.store = store
        self.children: list[str] = []

    def __enter__(self) -> Self:
        self._outer = ONCE_TRANSACTION.get()
        ONCE_TRANSACTION.set(self)
        return self

    def __exit__(self, *_: object) -> None:
        ONCE_TRANSACTION.set(self._outer)


ONCE_TRANSACTION: ContextVar[OnceTransaction | None] = ContextVar("acemq_once_transaction", default=None)
