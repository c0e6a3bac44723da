"""Changes of queues, circuit breakers and waiting jobs. The store audits each change."""

from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from datetime import timedelta
from functools import partial

import msgspec

from acemq._util.builders import needs_await
from acemq._util.checks import check_count
from acemq.core.clock import Duration, optional_duration
from acemq.errors import ConfigurationError, JobRefusedError, StaleRevisionError, UnknownQueueError
from acemq.jobs.limits import actor_of, check_job_name, check_note, check_rate, check_text
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.rules import PAGE_LIMIT, check_not_built_in
from acemq.jobs.tasks.breaker_aliases import follow_operators
from acemq.jobs.tasks.records import encode_edit
from acemq.jobs.tasks.runtime import JobRuntime
from acemq.jobs.values import GROUP_LIMIT, Actor, BreakerState, GroupView, JobEdit, QueueView, Rate, Retention

MAX_STARTS_OF_QUEUE = 1_000_000
"""The limit of a queue counts no costs, and a store remembers each start of the last period."""


class Queues:
    """`Jobs.queues`. A change raises `UnknownQueueError` unless a job, a worker or one of these tasks has the queue.

    A change takes effect at once, also under `once`, so that a handler can pause a queue and then fail.
    """

    def __init__(self, runtime: JobRuntime) -> None:
        self._runtime = runtime

    async def all(self) -> list[QueueView]:
        """Return each queue with its counts, its oldest due job, its pause and its cap."""
        return await (await self._runtime.opened()).queues()

    @needs_await("BlockingJobs(jobs).run(…)")
    async def pause(self, name: str, *, by: str | Actor, note: str = "") -> bool:
        """Start no more jobs of the queue, while running ones continue. Returns `False` if it was paused already."""
        checked = check_job_name("queue", name), actor_of(by), check_note(note)
        return await self._change(name, partial((await self._store_to_change()).pause, *checked))

    @needs_await("BlockingJobs(jobs).run(…)")
    async def resume(self, name: str, *, by: str | Actor) -> bool:
        """End a pause. Returns `False` if the queue was not paused."""
        checked = check_job_name("queue", name), actor_of(by)
        return await self._change(name, partial((await self._store_to_change()).resume, *checked))

    @needs_await("BlockingJobs(jobs).run(…)")
    async def cap(self, name: str, most: int | None, *, revision: int | None = None, by: str | Actor = "code") -> int:
        """Let all workers together run at most so many jobs of the queue. `None` removes the cap.

        Returns the queue's revision. With the `revision` that `all()` has shown, it raises `StaleRevisionError` if the
        cap has changed since. Without it, a cap that the queue has already changes nothing.
        """
        if most is not None:
            check_count("most", most, least=0)
        if revision is not None:
            check_count("revision", revision)
        check_job_name("queue", name)
        actor = actor_of(by)
        store = await self._store_to_change()
        if revision is None:
            return await self._change(name, partial(_set_cap, store, name, most, actor))
        return await self._change(name, partial(store.cap, name, most, revision, actor))

    @needs_await("BlockingJobs(jobs).run(…)")
    async def cap_groups(self, name: str, most: int | None, *, by: str | Actor = "code") -> bool:
        """Let all workers together run at most so many jobs of each group of the queue. `None` removes the cap.

        Returns `False` if the queue had this cap already. Jobs without a group have no such cap.
        """
        if most is not None:
            check_count("most", most)
        check_job_name("queue", name)
        actor = actor_of(by)
        store = await self._store_to_change()
        return await self._change(name, partial(store.cap_groups, name, most, actor))

    async def groups(self, name: str, most: int = 10) -> list[GroupView]:
        """Return at most 200 groups of the queue: those with the most unfinished jobs, the largest first."""
        check_job_name("queue", name)
        check_count("most", most, most=PAGE_LIMIT)
        store = await self._runtime.opened()
        return await store.groups(name, most)

    @needs_await("BlockingJobs(jobs).run(…)")
    async def reset_group(self, name: str, group: str, *, by: str | Actor = "code") -> bool:
        """End the hold of a group of the queue, and give it its whole `group_rate` again, as after a change of plan.

        Returns `False` if the group was not held. Its starts are forgotten in either case.
        """
        check_job_name("queue", name)
        check_text("group", group, GROUP_LIMIT)
        actor = actor_of(by)
        store = await self._store_to_change()
        return await self._change(name, partial(store.reset_group, name, group, actor))

    @needs_await("BlockingJobs(jobs).run(…)")
    async def limit(self, name: str, rate: Rate | None, *, by: str | Actor = "code") -> bool:
        """Limit how many jobs of the queue all workers together start in a period. `None` removes the limit.

        Returns `False` if the queue had this rate already. Starts before its first limit do not count.
        """
        checked = check_job_name("queue", name), check_rate(rate), actor_of(by)
        if rate is not None:
            check_count("starts", rate.starts, most=MAX_STARTS_OF_QUEUE)
        return await self._change(name, partial((await self._store_to_change()).limit, *checked))

    @needs_await("BlockingJobs(jobs).run(…)")
    async def keep(self, name: str, *, done: Duration | None, dead: Duration | None, by: str | Actor) -> None:
        """Set how long the succeeded and the dead jobs of a queue are kept, at most 100 years.

        `None` returns to the `Retention` of the workers.
        """
        done = optional_duration("done", done)
        dead = optional_duration("dead", dead)
        Retention(done=timedelta.resolution if done is None else done, dead=dead)  # checks them as for the whole store
        checked = check_job_name("queue", name), done, dead, actor_of(by)
        await self._change(name, partial((await self._store_to_change()).keep, *checked))

    async def _store_to_change(self) -> JobStore:
        return await self._runtime.opened_apart("changes a queue")

    async def _change[T](self, name: str, change: Callable[[], Awaitable[T]]) -> T:
        """A program may set up the queue of its task before the first worker has created it."""
        try:
            return await change()
        except UnknownQueueError:
            is_declared = any(task.defaults.queue == name for task in self._runtime.tasks.values())
            if not is_declared:
                raise
        store = await self._runtime.opened()
        await store.create_queue(name)
        return await change()


async def _set_cap(store: JobStore, name: str, most: int | None, actor: Actor) -> int:
    """Set a cap at the current revision. All processes of a service may do so at once when they start."""
    while True:
        queue = next((each for each in await store.queues() if each.name == name), None)
        if queue is None:
            raise UnknownQueueError(name)
        if queue.cap == most:
            return queue.revision
        with suppress(StaleRevisionError):
            return await store.cap(name, most, queue.revision, actor)


class Breakers:
    """`Jobs.breakers`: the circuit breakers of tasks, which all workers share.

    A task has a breaker for its name and one for each alias. If you open one, the others follow, so close the one that
    you have opened. If this program does not know the aliases, the workers apply the change, and jobs of the other
    names can start for one more second.
    """

    def __init__(self, runtime: JobRuntime) -> None:
        self._runtime = runtime

    async def all(self) -> list[BreakerState]:
        """Return the breakers that have counted a run, or that an operator has changed."""
        return await (await self._runtime.opened()).breakers()

    @needs_await("BlockingJobs(jobs).run(…)")
    async def open(self, task: str, *, by: str | Actor) -> BreakerState:
        """Hold the jobs of a task until `close()`. They lose no attempt. The task needs no `breaker=` for this."""
        name = check_job_name("task", task)
        actor = actor_of(by)
        store = await self._runtime.opened_apart("changes a breaker")
        state = await store.force_breaker(name, True, actor)
        if others := self._other_names(name):
            await follow_operators(self._runtime.store, [(name, *others)])
        return state

    @needs_await("BlockingJobs(jobs).run(…)")
    async def close(self, task: str, *, by: str | Actor) -> BreakerState:
        """Let the jobs of a task run again, whether failures or an operator opened its breaker."""
        name = check_job_name("task", task)
        actor = actor_of(by)
        store = await self._runtime.opened_apart("changes a breaker")
        state = await store.force_breaker(name, False, actor)
        for other in self._other_names(name):
            await self._runtime.store.force_breaker(other, False, actor)
        return state

    def _other_names(self, name: str) -> list[str]:
        """If this program lacks the task, its workers apply a change to the other names."""
        task = self._runtime.tasks.get(name)
        return [] if task is None else [each for each in task.names if each != name]


async def with_arguments(
    runtime: JobRuntime, edit: JobEdit, arguments: Mapping[str, object], *, unchecked: bool
) -> JobEdit:
    """Return the edit with new arguments, which are checked against the task of its job."""
    if not isinstance(arguments, Mapping):  # pyright: ignore[reportUnnecessaryIsInstance]
        raise ConfigurationError(f"arguments= must be a dict by parameter name, not {type(arguments).__name__}")
    store = await runtime.joined_if_changed(edit.id)
    record = await store.get(edit.id)
    if record is None:
        raise StaleRevisionError(f"job {edit.id}", seen=edit.revision, found=None)
    check_not_built_in(record.id, record.task)
    payload, content_type = encode_edit(record, arguments, runtime.tasks.get(record.task), unchecked=unchecked)
    size = len("".join((payload, *record.headers, *record.headers.values())).encode())
    if size > (most := min(runtime.limits.payload, runtime.store.capabilities.max_payload)):
        rule = f"has {size:,} bytes with its headers, and may have {most:,}; use a claim check"
        raise JobRefusedError("payload", record.task, rule)
    return msgspec.structs.replace(edit, payload=payload, content_type=content_type)
