"""Keeps a job store open in one event loop at a time, and passes it the calls of all others.

The store opens in the loop of its first caller, and closes when that loop ends. A worker and `async with` take it into
their loop, and hold it there until it is closed. Callers with no loop, or short-lived ones, get a background loop.
"""

import asyncio
import copy
import threading
from collections.abc import AsyncGenerator, Awaitable, Callable, Generator
from contextlib import contextmanager, suppress
from functools import partial
from weakref import WeakSet, WeakValueDictionary, ref

from acemq._util.aio import LoopThread, shielded
from acemq._util.aio.forks import after_fork, never_finalize
from acemq._util.aio.portal import LoopEndedError, call_in, has_stopped
from acemq._util.inspection import implements
from acemq.errors import LoopError, StoreUnavailableError
from acemq.jobs.stores import JobStore, RenewableJobStore

MAX_ENDED_LOOPS = 2
"""When so many loops have ended under the open store, the program probably makes one for each call."""
_LAST_CALLS_SECONDS = 2.0
_POLL_SECONDS = 0.005

_by_store_id: WeakValueDictionary[int, StoreLoop] = WeakValueDictionary()


class Stay:
    """The time that a store spends in one event loop."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.loop = loop
        self.ready: asyncio.AbstractEventLoop | None = None
        """The loop of the store while it takes calls, otherwise `None`."""
        self.calls = 0
        self.is_held = self.has_loop_ended = False
        self.is_shared = False
        """Another loop has used the store, or wants it."""
        self.opening: asyncio.Task[None] | None = None
        self.closing: asyncio.Task[None] | None = None
        self.guard: AsyncGenerator[None] | None = None


class StoreLoop:
    """The event loop of one store, for all `Jobs` that use the store."""

    def __init__(self, store: JobStore) -> None:
        self.store = store
        self.stay: Stay | None = None
        self._last_loop: object = None
        """The loop to which connections of the store may belong."""
        self._was_open_at_fork = False
        self._reset()
        after_fork(self, StoreLoop._forget_parent)

    def _reset(self) -> None:
        self._lock = threading.Lock()
        self._users: WeakSet[object] = WeakSet()
        self._ended_loops = self._blocking_calls = 0
        self._thread: LoopThread | None = None
        self._background: asyncio.AbstractEventLoop | None = None
        self._is_closed = False

    @classmethod
    def of(cls, store: JobStore) -> StoreLoop:
        """Return the one for this store. It lasts while a caller keeps it."""
        return _by_store_id.setdefault(id(store), cls(store))

    @property
    def has_background(self) -> bool:
        return self._background is not None

    @property
    def is_in_program_loop(self) -> bool:
        """Whether the store is open in a running loop other than the background loop."""
        return (stay := self.stay) is not None and stay.loop is not self._background and stay.loop.is_running()

    def join(self, user: object) -> None:
        with self._lock:
            self._users.add(user)
            self._is_closed = False

    async def leave(self, user: object) -> None:
        """Close the store if this was its last user. Safe to repeat.

        A cancelled caller only stops waiting: half a close would leave connections and threads.
        """
        with self._lock:
            self._users.discard(user)
            if self._users:
                return
            self._is_closed = True
            stay = self.stay
        try:
            if stay is not None:
                await self._end(stay)
        finally:
            thread = self._stop_background()
        if thread is not None:
            await thread.ended()

    async def call[T](
        self, work: Callable[[], Awaitable[T]], *, can_repeat: bool, hold: bool = False, is_patient: bool = False
    ) -> T:
        """Run `work` in the loop of the open store. `hold`: make that the caller's loop, unless another holds it."""
        here = asyncio.get_running_loop()
        has_begun = False

        def begin() -> Awaitable[T]:
            nonlocal has_begun
            has_begun = True
            return work()

        while True:
            stay = self._stay_for(here, hold)
            if stay.loop is not here:
                stay.is_shared = True
                if (hold and not stay.is_held) or await has_stopped(stay.loop):
                    await self._end(stay)
                    continue
            try:
                serve = self._serve if stay.loop is here else self._serve_other_loop
                return await call_in(stay.loop, partial(serve, stay, begin), is_patient=is_patient)
            except LoopEndedError:
                if has_begun and not can_repeat:
                    raise StoreUnavailableError(
                        "the event loop of the job store ended during the call, whose outcome is unknown"
                    ) from None

    @contextmanager
    def loop_for_thread(self) -> Generator[asyncio.AbstractEventLoop]:
        """Give a caller without a loop the one that holds the store, or the background loop."""
        with self._lock:
            stay = self.stay
            self._is_closed = False
            is_held = stay is not None and stay.is_held and stay.closing is None and stay.loop.is_running()
            loop = stay.loop if stay is not None and is_held else self._start_background()
            self._blocking_calls += 1
        try:
            yield loop
        finally:
            with self._lock:
                self._blocking_calls -= 1
            if thread := self._stop_background():
                thread.join()

    def _stay_for(self, here: asyncio.AbstractEventLoop, hold: bool) -> Stay:
        with self._lock:
            if self.stay is None:
                is_renewable = implements(self.store, RenewableJobStore)
                if self._was_open_at_fork and not is_renewable:
                    raise LoopError(
                        f"the {self.store.name} job store was open when this process was forked, and cannot connect "
                        "anew; close the jobs before the fork, or make their first call after it"
                    )
                is_short_lived = is_renewable and not hold and self._ended_loops >= MAX_ENDED_LOOPS
                loop = self._start_background() if is_short_lived else here
                if loop is not self._last_loop and (self._last_loop is not None or loop is self._background):
                    self._renew()
                self.stay = Stay(loop)
                self._last_loop = loop
            if hold and self.stay.loop is here:
                self.stay.is_held = True
            return self.stay

    def _renew(self) -> None:
        if implements(self.store, RenewableJobStore):
            self.store.forget_connections()

    # Methods that run in the loop of the store

    async def _serve[T](self, stay: Stay, work: Callable[[], Awaitable[T]]) -> T:
        if stay.closing is not None:
            await asyncio.wait((stay.closing,))
        if stay is not self.stay:
            raise LoopEndedError
        if stay.guard is None:
            stay.guard = self._guard(ref(self), ref(stay))
            await anext(stay.guard)
        opening = stay.opening
        if opening is None or (opening.done() and (opening.cancelled() or opening.exception() is not None)):
            opening = stay.opening = asyncio.create_task(self._open(stay))
        stay.calls += 1
        try:
            if not opening.done():
                await shielded(opening)
            opening.result()
            return await work()
        finally:
            stay.calls -= 1

    async def _serve_other_loop[T](self, stay: Stay, work: Callable[[], Awaitable[T]]) -> T:
        """Serve a call. It may come after `asyncio.run` has cancelled all tasks, and before it closes generators."""
        await asyncio.sleep(0)  # this lets the guard go first
        try:
            return await self._serve(stay, work)
        except Exception as error:
            if stay.has_loop_ended:  # The end of a loop closes the generators of a driver, in the middle of its work.
                raise LoopEndedError from error
            raise

    async def _open(self, stay: Stay) -> None:
        await self.store.open()
        if stay.closing is None:
            stay.ready = asyncio.get_running_loop()

    @staticmethod
    async def _guard(owner: ref[StoreLoop], of_stay: ref[Stay]) -> AsyncGenerator[None]:
        """Close the store at the end of its loop. `asyncio.run` ends generators last, after the drain of workers."""
        try:
            yield
        finally:
            self = owner()
            stay = of_stay()
            if self is not None and stay is not None and stay is self.stay and stay.closing is None:
                stay.guard = None
                stay.has_loop_ended = True
                self._ended_loops += 1
                if self.store.capabilities.shared:  # a store within the process has no connections
                    await self._close_here(stay, renew=True)
                else:
                    self._forget(stay)

    async def _close_here(self, stay: Stay, *, renew: bool = False) -> None:
        if stay is self.stay and stay.closing is None:
            stay.closing = asyncio.create_task(self._close(stay, renew))
            stay.ready = None
            stay.closing.add_done_callback(lambda _: self._forget(stay))
        if stay.closing is not None and not stay.closing.done():
            await shielded(stay.closing)

    async def _close(self, stay: Stay, renew: bool) -> None:
        if stay.guard is not None:
            await stay.guard.aclose()
        deadline = stay.loop.time() + _LAST_CALLS_SECONDS
        while stay.is_shared and stay.calls and stay.loop.time() < deadline:
            await asyncio.sleep(_POLL_SECONDS)
        await self.store.close()
        if renew:  # the program has not closed the store, and may call it directly
            self._renew()

    # From any loop

    async def _end(self, stay: Stay) -> None:
        """Close the store in its loop, or give up its connections if that loop runs no more."""
        while stay is self.stay:
            if not await has_stopped(stay.loop):
                with suppress(LoopEndedError):
                    await call_in(stay.loop, partial(self._close_here, stay))
                    self._forget(stay)
            elif stay.is_held and not stay.loop.is_closed():
                raise LoopError("these jobs are open in an event loop that has stopped; run it, or close them there")
            else:
                self._ended_loops += 1
                self._forget(stay)
                if (guard := stay.guard) is not None:  # its loop would never close it, of which Python warns
                    with suppress(RuntimeError):  # another thread is closing it
                        await guard.aclose()

    def _forget(self, stay: Stay) -> None:
        with self._lock:
            stay.ready = None
            if self.stay is stay:
                self.stay = None

    def _start_background(self) -> asyncio.AbstractEventLoop:
        if self._background is None:
            thread = LoopThread("acemq jobs loop", beside_gevent=True)
            self._background = thread.start()
            self._thread = thread
        return self._background

    def _stop_background(self) -> LoopThread | None:
        """Let the background loop end if the store is closed and no thread waits for it. Returns its thread then."""
        with self._lock:
            if (thread := self._thread) is None or not self._is_closed or self._blocking_calls:
                return None
            if self.stay is not None and self.stay.loop is self._background:  # another loop is closing it
                return None
            self._thread = self._background = None
        thread.begin_stop()
        return thread

    def _forget_parent(self) -> None:
        if self.stay is not None:
            never_finalize((copy.copy(self), dict(getattr(self.store, "__dict__", {}))))
            self.stay = None
            self._was_open_at_fork = True
        if self._last_loop is not None:
            self._last_loop = "a loop of the parent"
        self._reset()
