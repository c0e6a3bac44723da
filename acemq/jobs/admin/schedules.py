"""`Jobs.schedules`: read, save, edit, remove and trigger schedules."""

from datetime import UTC, datetime, timedelta

from msgspec.structs import replace

from acemq._util.builders import needs_await
from acemq._util.checks import check_count, check_kind, check_switch
from acemq.core.clock import Duration
from acemq.errors import (
    ConfigurationError,
    NodeIdRequiredError,
    StaleRevisionError,
    StoreUnavailableError,
    UnknownScheduleError,
    UnknownTaskError,
)
from acemq.jobs.formats.headers import QUEUE_OF_TASK_HEADER, REDACT_HEADER
from acemq.jobs.limits import KEY_LIMIT, NODE_LIMIT, actor_of, check_instant, check_job_name, check_text, optional_span
from acemq.jobs.schedules.declaring import (
    DeclaredSchedules,
    check_comes_due,
    check_schedule,
    creation_of,
    edit_of,
    save_change,
)
from acemq.jobs.schedules.past_runs import check_past_due, make_up, pass_made_up
from acemq.jobs.schedules.planning import check_readable, cron_of, plan_manual_run
from acemq.jobs.stores.rules import PAGE_LIMIT
from acemq.jobs.tasks.calls import Call
from acemq.jobs.tasks.enqueueing import JobHandle
from acemq.jobs.tasks.records import REDACTED
from acemq.jobs.tasks.runtime import JobRuntime
from acemq.jobs.tasks.store_calls import try_again
from acemq.jobs.values import Actor, Cursor, Page
from acemq.jobs.values.schedules import Misfire, NewOccurrence, Occurrence, Overlap, ScheduleRecord, Scope


class Schedules:
    """`Jobs.schedules`. The first worker that starts with a declaration stores the schedule.

    Under `once`, all calls join the transaction. The reads do so too, as they would otherwise miss its writes.
    """

    def __init__(self, runtime: JobRuntime, declared: DeclaredSchedules) -> None:
        self._runtime = runtime
        self._declared = declared

    async def all(self, after: str | None = None, most: int = 100) -> list[ScheduleRecord]:
        """Return at most 200 schedules, by name. Pass the last name as `after` for the next ones."""
        if after is not None:
            check_job_name("after", after)
        check_count("most", most, most=PAGE_LIMIT)
        records = await (await self._runtime.joined()).schedules(after, most, self._declared.node)
        return [self._redacted(record) for record in records]

    async def get(self, name: str) -> ScheduleRecord:
        """Return a schedule. Raises `UnknownScheduleError`."""
        return self._redacted(await self._stored(name))

    @needs_await("BlockingJobs(jobs).run(…)")
    async def save(
        self,
        name: str,
        cron: str,
        call: Call,
        *,
        by: str | Actor,
        zone: str = "UTC",
        misfire: Misfire = Misfire.LATEST,
        window: Duration = timedelta(days=1),
        tolerance: Duration = timedelta(seconds=60),
        overlap: Overlap = Overlap.SKIP,
        enabled: bool = True,
        revision: int | None = None,
    ) -> ScheduleRecord:
        """Store a schedule at run time, such as one for each customer, or replace and enable the one with this name.

        The options are those of `Jobs.schedule`. Every worker that knows the task runs it, until `remove()`.
        Refuses the name of a schedule that a program has declared. If a deploy moves the task to another queue, the
        schedule follows it, unless the call has `options(queue=…)` or an earlier version of acemq has saved it.

        With `revision`, it raises `StaleRevisionError` if the schedule has changed since. Pass `revision=0` to save the
        schedule only if its name is still free.
        """
        stored = self._declared.call_of(call)
        if call.options.queue is None:
            stored = replace(stored, headers={**stored.headers, QUEUE_OF_TASK_HEADER: "1"})
        record = ScheduleRecord(
            name=name, cron=cron, zone=zone, call=stored, misfire=misfire, overlap=overlap, enabled=enabled
        )
        if revision is not None:
            check_count("revision", revision, least=0)
        record = check_schedule(record, window=window, tolerance=tolerance)
        actor = actor_of(by)
        check_comes_due(record, self._runtime.clock.now())
        store = await self._runtime.joined_for_change("saves a schedule")
        now = await store.now()
        record = replace(record, edited_by=actor.by, edited_at=now)
        reader = store
        refused = 0
        while True:
            old = await reader.schedule(name)
            if name in self._declared.records or (old is not None and old.declared):
                raise ConfigurationError(f"schedule {name!r} is declared in a program; edit it, or choose another name")
            if revision == 0 and old is not None:
                raise ConfigurationError(f"schedule {name!r} exists already; edit it, or choose another name")
            if revision and (found := None if old is None else old.revision) != revision:
                raise StaleRevisionError(f"schedule {name!r}", seen=revision, found=found)
            change = await creation_of(record, reader) if old is None else edit_of(old, record, now)
            if change.record.revision == refused:  # The snapshot of a caller's transaction lacks the newer one.
                if reader is (outside := await self._runtime.opened()):
                    raise StaleRevisionError(f"schedule {name!r}", seen=refused - 1, found=refused)
                reader = outside
                continue
            if await save_change(store, change, actor, f"saved: {cron}, {zone}, {call.task}"):
                await self._wake_workers()
                return self._redacted(change.record)
            refused = change.record.revision

    @needs_await("BlockingJobs(jobs).run(…)")
    async def edit(
        self,
        name: str,
        *,
        revision: int,
        by: str | Actor,
        cron: str | None = None,
        zone: str | None = None,
        enabled: bool | None = None,
        misfire: Misfire | None = None,
        window: Duration | None = None,
        overlap: Overlap | None = None,
    ) -> ScheduleRecord:
        """Change a schedule until a program declares a higher version of it. Existing jobs stay as they are.

        If you enable the schedule, it starts at its next due time from now. Another expression or zone counts from
        the first overdue time, or else from now. Raises `StaleRevisionError` if it has changed since `revision`.
        """
        given = {
            "cron": cron,
            "zone": zone,
            "enabled": enabled,
            "misfire": misfire,
            "window": optional_span("window", window),
            "overlap": overlap,
        }
        changed = {option: value for option, value in given.items() if value is not None}
        if not changed:
            raise ConfigurationError(f"this edit changes nothing; give one of {'=, '.join(given)}=")
        check_count("revision", revision)
        actor = actor_of(by)
        old = await self._stored(name)
        store = await self._runtime.joined_for_change("edits a schedule")
        now = await store.now()
        check_readable(old)
        new = check_schedule(replace(old, **changed, edited_by=actor.by, edited_at=now))
        if cron is not None or zone is not None:
            check_comes_due(new, now)
        detail = "; ".join(f"{option}: {getattr(old, option)} → {value}" for option, value in changed.items())
        if old.revision != revision or not await save_change(store, edit_of(old, new, now), actor, detail):
            raise await self._stale(name, revision)
        await self._wake_workers()
        return await self.get(name)

    @needs_await("BlockingJobs(jobs).run(…)")
    async def remove(self, name: str, *, revision: int, by: str | Actor) -> None:
        """Delete a schedule. Its jobs and occurrences stay. The next worker that declares it stores it anew."""
        checked = check_job_name("schedule", name), check_count("revision", revision), actor_of(by)
        store = await self._runtime.joined_for_change("removes a schedule")
        if not await store.remove_schedule(*checked):
            raise await self._stale(name, revision)
        await self._wake_workers()

    @needs_await("BlockingJobs(jobs).run(…)")
    async def trigger(
        self,
        name: str,
        *,
        by: str | Actor,
        force: bool = False,
        node: str | None = None,
        unchecked: bool = False,
        scheduled_for: datetime | None = None,
        request_id: str | None = None,
    ) -> JobHandle:
        """Enqueue a job of the schedule now, even if it is disabled.

        With `Overlap.SKIP` it raises `ScheduleBusyError` while a job of the schedule has not ended, unless `force`.
        `node` is for a schedule per node. Default: this program's. `unchecked` allows a task that this program lacks.

        `scheduled_for` makes up for a missed occurrence: the job gets this time, which must be a past due time.
        If the history has a job for it, the call raises `ScheduleBusyError`, unless `force`.

        A second call with one `request_id` enqueues nothing, as long as the history has the first.
        """
        check_switch("unchecked", unchecked)
        check_kind("force", force, bool)
        if request_id is not None:
            check_text("request_id", request_id, KEY_LIMIT)
        target = self._declared.node if node is None else check_job_name("node", node, NODE_LIMIT)
        actor = actor_of(by)
        record = await self._stored(name)
        store = await self._runtime.joined_for_change("triggers a schedule")
        check_readable(record)
        if record.call.task not in self._runtime.tasks and not unchecked:
            raise UnknownTaskError(record.call.task)
        if record.scope is Scope.NODE and not target:
            raise NodeIdRequiredError(name)
        if record.scope is Scope.CLUSTER and node is not None:
            raise ConfigurationError(f"schedule {name!r} does not run per node; leave out the node")
        now = await store.now()
        if scheduled_for is not None:
            check_past_due(record, check_instant("scheduled_for", scheduled_for), now)
            scheduled_for = scheduled_for.astimezone(UTC)
        run = plan_manual_run(
            self._declared.with_task_options(record), target, now, actor.by, scheduled_for, request_id
        )
        job = run.job
        overlap = Overlap.ALLOW if force else record.overlap
        assert job is not None

        async def write(run: NewOccurrence) -> None:
            await try_again(lambda: store.trigger(run, overlap, actor), self._runtime.clock)

        try:
            if scheduled_for is None:
                await write(run)
            else:
                await make_up(store, run, write, force=force)
                await pass_made_up(store, name, target)
        except StoreUnavailableError as error:
            raise StoreUnavailableError(str(error), transient=error.transient, job_ids=[job.id]) from error
        self._runtime.note_changed([job.id])
        self._runtime.telemetry.enqueued(job.queue, job.task, is_new=True)
        return JobHandle(self._runtime, job.id, job.task, job.queue, was_new=True)

    async def occurrences(self, name: str, after: Cursor | None = None, most: int = 100) -> Page[Occurrence]:
        """Return at most 200 occurrences, the newest first. Pass `page.next` as `after` for the next ones."""
        if after is not None:
            check_kind("after", after, Cursor)
            check_instant("after.at", after.at)
            check_text("after.id", after.id, KEY_LIMIT)
        checked = check_job_name("schedule", name), after, check_count("most", most, most=PAGE_LIMIT)
        return await (await self._runtime.joined()).occurrences(*checked)

    def next(self, record: ScheduleRecord, count: int = 5, *, after: datetime | None = None) -> list[datetime]:
        """Return at most 200 due times to come, in UTC, also of a disabled schedule. Default of `after`: now."""
        check_kind("record", record, ScheduleRecord)
        check_count("count", count, most=PAGE_LIMIT)
        times = [self._runtime.clock.now() if after is None else check_instant("after", after)]
        while len(times) <= count and (due := cron_of(record).next(times[-1])) is not None:
            times.append(due)
        return times[1:]

    async def _wake_workers(self) -> None:
        await self._runtime.after_commit(self._declared.changed)

    async def _stored(self, name: str) -> ScheduleRecord:
        check_job_name("schedule", name)
        record = await (await self._runtime.joined()).schedule(name, self._declared.node)
        if record is None:
            raise UnknownScheduleError(name)
        return record

    async def _stale(self, name: str, seen: int) -> StaleRevisionError:
        return StaleRevisionError(f"schedule {name!r}", seen=seen, found=(await self._stored(name)).revision)

    def _redacted(self, record: ScheduleRecord) -> ScheduleRecord:
        task = self._runtime.tasks.get(record.call.task)
        if REDACT_HEADER in record.call.headers or (task is not None and task.defaults.redact):
            return replace(record, call=replace(record.call, payload=REDACTED))
        return record
