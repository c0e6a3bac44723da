"""How jobs recognise a function under `once`, and know that they are called within a step or task that has it."""

from contextvars import ContextVar
from typing import Self

from acemq._util.annotations import layers_of
from acemq.jobs.tasks.store_loop import StoreLoop
lazy from acemq.jobs.worker.once.function import OnceInJobs

ONCE_ATTRIBUTE = "acemq_once_in_jobs"


def once_of(function: object) -> OnceInJobs | None:
    """Return what `once` has noted for a function, also for one within a `partial` or a decorator."""
    for layer in layers_of(function):
        once: OnceInJobs | None = getattr(layer, "__dict__", {}).get(ONCE_ATTRIBUTE)
        if once is not None:
            return once
    return None


class OnceTransaction:
    """The transaction of a step or task, as the code within its `with` block sees it."""

    def __init__(self, name: str, store: StoreLoop) -> None:
        self.name, self.store = name, store
        self.children: list[str] = []

    def __enter__(self) -> Self:
        self._outer = ONCE_TRANSACTION.get()
        ONCE_TRANSACTION.set(self)
        return self

    def __exit__(self, *_: object) -> None:
        ONCE_TRANSACTION.set(self._outer)


ONCE_TRANSACTION: ContextVar[OnceTransaction | None] = ContextVar("acemq_once_transaction", default=None)
