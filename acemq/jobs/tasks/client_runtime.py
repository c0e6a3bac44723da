"""The way from one `Jobs` to its store, for calls from any event loop, thread or transaction."""

import asyncio
import inspect
import logging
from abc import ABC, abstractmethod
from collections.abc import AsyncGenerator, Awaitable, Callable, Coroutine, Generator, Iterable, Mapping
from contextlib import asynccontextmanager, contextmanager, suppress
from dataclasses import dataclass
from functools import partial
from operator import methodcaller
from typing import Any, cast

from acemq._util.aio import Portal, is_running_on
from acemq._util.aio.forks import after_fork
from acemq._util.aio.greenlets import expecting_real_threads
from acemq._util.aio.no_loop import run_at_once
from acemq._util.aio.portal import is_in_a_loop
from acemq._util.checks import check_kind
from acemq._util.inspection import implements
from acemq.codec import Codecs
from acemq.core.clock import Clock, sleep
from acemq.core.direct_calls import DIRECT_CALL_WATCHER, DirectCallWatcher
from acemq.core.run_transaction import RunTransaction
from acemq.engine.telemetry import Reporter
from acemq.errors import FatalError, LoopError, StoreError, StoreUnavailableError
from acemq.jobs.formats.ids import new_job_id
from acemq.jobs.formats.saga_log import is_saga
from acemq.jobs.limits import JobLimits, actor_of, check_id, check_note
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.deaths import deaths_of
from acemq.jobs.stores.port import JoiningJobStore, TransactionalJobWriter
from acemq.jobs.stores.signals import BUILT_IN_TASKS
from acemq.jobs.tasks.cancels import cancel_now, job_for_children
from acemq.jobs.tasks.once import ONCE_TRANSACTION
from acemq.jobs.tasks.records import KnownTask, readable
from acemq.jobs.tasks.store_calls import try_again
from acemq.jobs.tasks.store_loop import StoreLoop
from acemq.jobs.tasks.telemetry import DeathReports, JobTelemetry
from acemq.jobs.values import (
    MAX_ENTRY_BYTES,
    Actor,
    CancelResult,
    JobRecord,
    JobStoreCapabilities,
    Rate,
    RateLimit,
)
lazy from acemq.jobs.tasks.children import Children

log = logging.getLogger("acemq")

_IN_LOOP_OF_CALLER = frozenset({"insert_in", "finish_in", "signal_in", "call_in"})
"""These calls use only the connection of their caller."""
_READS = frozenset({
    "attempts", "audit", "breakers", "count", "count_dependencies", "faults", "get", "groups", "key_holder",
    "live_workers", "now", "occurrences", "page", "queues", "results", "schedule", "schedules", "series",
    "state_of_job", "statuses", "steps", "wait", "watch", "workers",
})  # fmt: skip


@dataclass(eq=False)
class StoreUse:
    """A store and clock of a runtime: its own, or those of a test."""

    store_loop: StoreLoop
    clock: Clock
    is_open: bool = False
    closed_in: asyncio.AbstractEventLoop | None = None


class ClientRuntime(ABC):
    """The part of a `JobRuntime` that tasks and handles use. It opens the store at its first use."""

    def __init__(self, store: JobStore, codecs: Codecs, limits: JobLimits, clock: Clock, report: Reporter) -> None:
        self.codecs = codecs
        self.limits = limits
        self.report = report
        self.telemetry = JobTelemetry()
        self.deaths = DeathReports(self.tasks, report, self.telemetry)
        self.rates: dict[str, RateLimit] = {}
        """Rate limits of tasks, by name and by alias."""
        self.group_rates: dict[str, Rate] = {}
        self.on_open: Callable[[], None] = lambda: None
        self._uses = [StoreUse(StoreLoop.of(store), clock)]
        """The runtime's own store comes first, then the replacements. The last one is in use."""
        self._is_direct = False
        self._use_last()
        after_fork(self, ClientRuntime._forget_parent)

    @property
    @abstractmethod
    def tasks(self) -> Mapping[str, KnownTask]:
        """Tasks by name and by alias."""

    def _use_last(self) -> None:
        self._use = use = self._uses[-1]
        self.store_loop = use.store_loop
        self.clock = use.clock
        self.store = cast("JobStore", _StoreInAnyLoop(use.store_loop, self._rejoin))
        """Takes calls from any event loop."""

    @property
    def is_open(self) -> bool:
        return self._use.is_open

    @property
    def own_store(self) -> JobStore:
        """The store that the program has given, also while a test replaces it."""
        return self._uses[0].store_loop.store

    async def opened(self, *, hold: bool = False) -> JobStore:
        """Return the store, open. `hold`: keep it in the caller's event loop, unless another one holds it."""
        stay = self.store_loop.stay
        if not self._is_direct and (hold or not self._use.is_open or stay is None or stay.ready is None):
            self._join()
            await self.store_loop.call(_nothing, can_repeat=True, hold=hold)
        return self.store

    def call_from_thread[T](self, work: Callable[[], Awaitable[T]]) -> T:
        """Run `work` in the event loop that holds the store, or in the background, and wait for it."""
        with self._portal() as portal:
            return portal.call(work)

    @contextmanager
    def _portal(self) -> Generator[Portal]:
        with expecting_real_threads(), self.store_loop.loop_for_thread() as loop:
            yield Portal(loop, f"the job store {self.store.name}")

    def run_from_thread[T](self, work: Callable[[], Awaitable[T]]) -> T:
        """Like `call_from_thread`, for work that may make any call, and so may join the transaction of `once`."""
        joined = self.transaction_to_join()
        if joined is not None and joined.is_open and joined.loop is not None:
            return _call_in_loop_of(joined, joined.loop, work)
        if joined is None or not joined.is_usable:
            return self.call_from_thread(work)
        with self._portal() as portal:
            return joined.lend(portal, work)

    def write_from_thread[T](self, work: Callable[[], Coroutine[Any, Any, T]]) -> T:
        """Under `once`, the call runs where the transaction is: in this thread, or in the loop of its function."""
        if (joined := self.transaction_to_join()) is None:
            return self.call_from_thread(work)
        if joined.loop is None:
            return run_at_once(work())
        return _call_in_loop_of(joined, joined.loop, work)

    def use_directly(self, store: JobStore) -> None:
        """Call a store that never waits and needs no opening, so that the calls need no event loop."""
        self.store = store
        self._is_direct = True

    @property
    def watcher(self) -> DirectCallWatcher | None:
        """The watcher of the caller's `once`. A store that is used directly writes in the caller's transaction."""
        return None if self._is_direct else DIRECT_CALL_WATCHER.get()

    def transaction_to_join(self) -> RunTransaction | None:
        """Return the transaction of the caller's `once`, if the jobs are in its database."""
        if (watcher := self.watcher) is None or (transaction := watcher.transaction) is None:
            return None
        if (of_job := ONCE_TRANSACTION.get()) is not None and of_job.store is self.store_loop:
            return transaction  # If it has ended, it refuses the call: work that a step leaves behind has no record.
        store = self.store_loop.store
        if transaction.is_open and implements(store, JoiningJobStore) and store.is_in_database_of(transaction.within):
            return transaction
        return None

    def _usable_transaction(self) -> RunTransaction | None:
        joined = self.transaction_to_join()
        can_join = joined is not None and joined.is_usable and implements(self.store_loop.store, JoiningJobStore)
        return joined if can_join else None

    async def joined(self) -> JobStore:
        """Return the store, whose calls join the caller's `once` if they can. Those of another thread stand alone."""
        if (joined := self._usable_transaction()) is None:
            return await self.opened()
        return cast("JobStore", _StoreInTransaction(cast("JoiningJobStore", self.store_loop.store), joined))

    async def joined_for_change(self, what: str) -> JobStore:
        """Like `joined`, and tell `once` if its rollback cannot undo the change, such as "edits a job"."""
        if (watcher := self.watcher) is not None and self.transaction_to_join() is None:
            watcher.before_change(what)
        return await self.joined()

    async def joined_if_changed(self, job_id: str) -> JobStore:
        """Return the store for reading a job. The snapshot of a transaction could lack the changes of others."""
        return await (self.joined() if self.has_changed(job_id) else self.opened())

    async def opened_apart(self, what: str) -> JobStore:
        """Return the store for a change that never joins the caller's `once`, such as "changes a queue"."""
        joined = self.transaction_to_join()
        if joined is not None and joined.is_open and self.store.name == "sqlite":
            raise FatalError(
                f"{joined.name!r} {what} outside of the transaction of once(), which would wait for its own lock on "
                "SQLite; make that call in a task without once(), and enqueue that task here"
            )
        return await self.opened()

    def has_changed(self, job_id: str) -> bool:
        """Whether the transaction of the caller's `once` has changed this job."""
        joined = self._usable_transaction()
        return joined is not None and job_id in joined.changed_jobs

    def note_changed(self, ids: Iterable[str]) -> None:
        """Note jobs that a call of the `joined` store has changed."""
        if (joined := self._usable_transaction()) is not None:
            joined.changed_jobs.update(ids)

    async def after_commit(self, call: Callable[[], None]) -> None:
        """Make a call once the changes of the `joined` store are committed, which may be now."""
        if (joined := self._usable_transaction()) is None:
            call()
        else:
            store = cast("JoiningJobStore", self.store_loop.store)
            await joined.write(lambda within: store.after_commit_of(within, call))

    def store_for_worker(self) -> JobStore:
        """Return the store itself if the caller's loop holds it, as it then stays there until workers have drained.

        Otherwise its calls wait for a blocked loop, which is no failure of a job.
        """
        stay = self.store_loop.stay
        is_here = stay is not None and stay.is_held and stay.loop is asyncio.get_running_loop()
        if is_here:
            return self.store_loop.store
        return cast("JobStore", _StoreInAnyLoop(self.store_loop, self._rejoin, is_patient=True))

    def _join(self) -> None:
        if not self.is_open:
            self.on_open()
            self.telemetry.begin()
            deaths_of(self.store).listen(self.deaths)
            self._use.is_open = True
            self._use.closed_in = None
            self.store_loop.join(self)

    def _rejoin(self) -> None:
        """Let work that is under way outlast a `close()` of another loop, but not one of its own."""
        if self._use.closed_in is asyncio.get_running_loop():
            raise StoreUnavailableError("the job store is closed; open it again", transient=False)
        self._join()

    async def close(self) -> None:
        self._use.is_open = False
        self._use.closed_in = asyncio.get_running_loop()
        await self.store_loop.leave(self)

    def _forget_parent(self) -> None:
        for use in self._uses:
            use.is_open = False

    def replace(self, store: JobStore, clock: Clock, *, is_fallback: bool = False) -> StoreUse:
        """Use another store and clock until `restore`. The own store stays as it is, open or closed.

        `is_fallback`: earlier replacements go first.
        """
        use = StoreUse(StoreLoop.of(store), clock)
        use.store_loop.join(use)  # the program may close its jobs, and the test still needs the store
        self._uses.insert(1 if is_fallback else len(self._uses), use)
        self._use_last()
        return use

    async def restore(self, use: StoreUse) -> None:
        """End a replacement, and close its store unless others use it."""
        self._uses.remove(use)
        self._use_last()
        await use.store_loop.leave(self)
        await use.store_loop.leave(use)

    @asynccontextmanager
    async def replaced(self, store: JobStore, clock: Clock) -> AsyncGenerator[None]:
        """Use another store and clock within the block. The store is held in the caller's event loop."""
        use = self.replace(store, clock)
        try:
            await self.opened(hold=True)
            yield
        finally:
            await self.restore(use)

    async def pause_between_reads(self, seconds: float) -> None:
        """Wait by the clock. In a harness real time counts, too: its clock stands while the test waits."""
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds if len(self._uses) > 1 else None):
                await sleep(self.clock, seconds)

    @property
    def max_result(self) -> int:
        """Most bytes of a result: the limit of arguments, but at least 64 KiB, and no more than the store keeps."""
        return min(max(self.limits.payload, MAX_ENTRY_BYTES), self.store.capabilities.max_result)

    async def get(self, job_id: str) -> JobRecord | None:
        check_id(job_id)
        record = await (await self.joined_if_changed(job_id)).get(job_id)
        return None if record is None else readable(record, self.tasks)

    async def cancel(self, job_id: str, by: str | Actor, note: str, *, children: bool) -> CancelResult:
        checked = check_id(job_id), actor_of(by), check_note(note)
        check_kind("children", children, bool)
        store = self.store_loop.store
        if (joined := self.transaction_to_join()) is not None and implements(store, JoiningJobStore):
            result = await joined.write(lambda within: store.cancel_in_sync(within, *checked))
            if result in (CancelResult.DONE, CancelResult.REQUESTED):
                joined.changed_jobs.add(job_id)
            if result is CancelResult.REQUESTED:
                joined.after_commit.append(partial(self._follow_up_cancel, job_id, is_plain=joined.loop is None))
            if children:
                await self._cancel_children_in(joined, *checked)
            return result
        if (watcher := self.watcher) is not None:
            watcher.before_change("cancels a job")
        if children:
            return await self._cancel_with_children(await self.opened(), *checked)
        return await cancel_now(await self.opened(), *checked)

    async def _cancel_with_children(self, store: JobStore, job_id: str, actor: Actor, note: str) -> CancelResult:
        """The stored job may have to wait for a worker. It does what is left, also if this caller is killed.

        So it is stored first. Only that of a saga follows the cancel, which ends the saga for a moment.
        """

        async def store_job(parent: JobRecord) -> None:
            job = job_for_children(parent, actor, note, id=new_job_id(), queue=parent.queue)
            await try_again(partial(store.insert, [job], repeated=True), self.clock)

        if (parent := await store.get(job_id)) is None or parent.task in BUILT_IN_TASKS:
            return await cancel_now(store, job_id, actor, note)
        if not is_saga(parent):
            await store_job(parent)
        result = await cancel_now(store, job_id, actor, note)
        if (parent := await store.get(job_id)) is None:
            return result
        if is_saga(parent):
            await store_job(parent)
        if parent.finished_at is not None:
            await Children(store, self.codecs).cancel_waiting_levels(parent, actor, note)
        return result

    async def _cancel_children_in(self, joined: RunTransaction, job_id: str, actor: Actor, note: str) -> None:
        """The read misses a job that this transaction has enqueued, but such a job has no children."""

        async def read() -> JobRecord | None:
            return await (await self.opened()).get(job_id)

        if parent := await read() if is_in_a_loop() else self.call_from_thread(read):
            job = job_for_children(parent, actor, note, id=new_job_id(), queue=parent.queue)
            writer = cast("TransactionalJobWriter", self.store_loop.store)
            await joined.write(lambda within: writer.insert_in_sync(within, [job]))

    async def _follow_up_cancel(self, job_id: str, *, is_plain: bool) -> None:
        """A worker that has no room for a job makes no fetch, so its running job would not hear of the cancel."""

        async def follow_up() -> None:
            await self.opened()
            store = cast("JoiningJobStore", self.store_loop.store)
            await self.store_loop.call(partial(store.follow_up_cancel, job_id), can_repeat=True)

        try:
            if is_plain:
                self.call_from_thread(follow_up)
            else:
                await follow_up()
        except (StoreError, LoopError) as error:
            log.warning("job %s hears of its cancel only at the next fetch of a worker: %s", job_id, error)


class _StoreInAnyLoop:
    """Has the members of a store, and makes each call in the loop in which the store is open."""

    def __init__(self, store_loop: StoreLoop, before_opening: Callable[[], None], *, is_patient: bool = False) -> None:
        self._store_loop = store_loop
        self._store = store_loop.store
        self._before_opening = before_opening
        self._is_patient = is_patient

    @property
    def capabilities(self) -> JobStoreCapabilities:
        return self._store.capabilities

    def __getattr__(self, name: str) -> object:
        member = getattr(self._store, name)
        if name in _IN_LOOP_OF_CALLER or not inspect.iscoroutinefunction(getattr(JobStore, name, member)):
            return member
        store = self._store
        store_loop = self._store_loop
        before_opening = self._before_opening
        is_patient = self._is_patient

        async def call(*args: object, **kwargs: object) -> object:
            stay = store_loop.stay
            if stay is None or not is_running_on(stay.ready):
                before_opening()
                work = partial(getattr(store, name), *args, **kwargs)
                return await store_loop.call(work, can_repeat=name in _READS, is_patient=is_patient)
            stay.calls += 1
            try:
                return await getattr(store, name)(*args, **kwargs)
            finally:
                stay.calls -= 1

        setattr(self, name, call)
        return call


class _StoreInTransaction:
    """Has the methods of a store, and makes each call in the transaction of a function under `once`."""

    def __init__(self, store: JoiningJobStore, transaction: RunTransaction) -> None:
        self._store = store
        self._transaction = transaction

    def __getattr__(self, name: str) -> object:
        async def call(*args: object) -> object:
            of_store = methodcaller(name, *args)
            return await self._transaction.write(lambda within: self._store.call_in_sync(within, of_store))

        return call


def _call_in_loop_of[T](joined: RunTransaction, loop: asyncio.AbstractEventLoop, work: Callable[[], Awaitable[T]]) -> T:
    with expecting_real_threads():
        return Portal(loop, f"the transaction of {joined.name!r}").call(work)


async def _nothing() -> None: ...
