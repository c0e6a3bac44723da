"""How jobs recognise a function under `once`, and how its enqueues and signals find its transaction."""

import asyncio
import threading
from collections.abc import Awaitable, Callable
from contextvars import ContextVar
from typing import Any, Self

from acemq._util.annotations import layers_of
from acemq.errors import FatalError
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
    """The transaction of a function, as the code within its `with` block sees it."""

    def __init__(
        self, name: str, store: StoreLoop, run: Callable[[Callable[[Any], Any]], Awaitable[Any]], *, is_async: bool
    ) -> None:
        """`run` calls a function with the synchronous session, or with Django's connection."""
        self.name, self.store, self.is_async = name, store, is_async
        self.children: list[str] = []
        self._run = run
        self._thread = threading.get_ident()
        self._turn = asyncio.Lock()
        self._is_open = True

    def __enter__(self) -> Self:
        self._outer = ONCE_TRANSACTION.get()
        ONCE_TRANSACTION.set(self)
        return self

    def __exit__(self, *_: object) -> None:
        self._is_open = False  # A task that the function has started keeps the context.
        ONCE_TRANSACTION.set(self._outer)

    async def write[T](self, call: Callable[[Any], T]) -> T:
        """Make a call of the job store in the transaction. For a plain function, this never suspends."""
        if threading.get_ident() != self._thread:
            raise FatalError(
                f"{self.name!r} enqueues or signals in another thread than that of its transaction; make the call in "
                "the function itself, and in a plain function with enqueue_sync(), or signal() of BlockingJobs"
            )
        async with self._turn:
            if not self._is_open:
                raise FatalError(f"the transaction of {self.name!r} has ended; await each enqueue and signal inside it")
            result: T = await self._run(call)
            return result


ONCE_TRANSACTION: ContextVar[OnceTransaction | None] = ContextVar("acemq_once_transaction", default=None)


def transaction_on(store: StoreLoop) -> OnceTransaction | None:
    """Return the caller's transaction, if its job is in this store."""
    transaction = ONCE_TRANSACTION.get()
    return transaction if transaction is not None and transaction.store is store else None
