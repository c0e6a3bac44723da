"""`Opening`, which `connect()`, `consume()` and similar calls return, and the base of the objects that it opens."""

import warnings
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Generator
from types import TracebackType
from typing import TYPE_CHECKING, Any, NoReturn, Self

from acemq.errors import ClosedError


class Opening[T]:
    """An object that is not open yet. `await` opens it; `async with` opens it and closes it at the end.

    Until then nothing happens. Opening it twice raises `ClosedError`. An `Opening` that is never opened warns, as a
    coroutine does. You can create it without an event loop.
    """

    def __init__(self, what: str, open: Callable[[], Awaitable[T]], close: Callable[[T], Awaitable[object]]) -> None:
        self._what = what
        self._open = open
        self._used = False
        # With `T` in these two, type checkers would take this class as invariant.
        self._close: Callable[[Any], Awaitable[object]] = close
        self._opened: list[Any] = []

    def __await__(self) -> Generator[Any, None, T]:
        if self._used:
            raise ClosedError(f"{self._what} was opened already; make a new one")
        self._used = True
        return self._open().__await__()

    async def __aenter__(self) -> T:
        opened = await self
        self._opened.append(opened)
        return opened

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        await self._close(self._opened.pop())

    def drop(self) -> None:
        """Give it up without a warning, if only the check of its arguments was needed."""
        self._used = True

    def __del__(self) -> None:
        if not getattr(self, "_used", True):
            warnings.warn(f"{self._what} was never opened: {_HOW_TO_OPEN}", RuntimeWarning, stacklevel=2)

    def __repr__(self) -> str:
        return f"<{self._what}, {'opened' if self._used else 'not opened yet'}>"

    if not TYPE_CHECKING:  # type checkers report this by themselves

        def __getattr__(self, name: str) -> NoReturn:
            if name.startswith("_"):  # `copy` and similar functions ask objects that may be empty
                raise AttributeError(name)
            raise AttributeError(f"{self!r} has no {name!r}: {_HOW_TO_OPEN}")

        def __enter__(self) -> NoReturn:
            raise TypeError(f"{self!r} cannot be entered by `with`: {_HOW_TO_OPEN}")

        def __exit__(self, *_: object) -> None: ...

        def __aiter__(self) -> NoReturn:
            raise TypeError(f"{self!r} cannot be iterated: {_HOW_TO_OPEN}")


_HOW_TO_OPEN = "use `async with … as opened:`, or `await` it"


def described(begins: str) -> Callable[[object], NoReturn]:
    """Return a method that refuses `await` and `async with` on a builder, as `begins` starts the work."""

    def refuse(described: object) -> NoReturn:
        raise TypeError(f"{type(described).__name__} only describes the work; start it with {begins}")

    return refuse


class Closable(ABC):
    """An open object. `async with` closes it at the end, also in `async with await connect(…)`."""

    @abstractmethod
    async def close(self) -> object: ...

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        await self.close()
