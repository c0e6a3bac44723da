"""The schedules that a program declares, and how they replace those in the store."""

import asyncio
import logging
from collections.abc import Iterable
from contextlib import suppress
from datetime import datetime, timedelta
from hashlib import sha256
from weakref import WeakKeyDictionary

import msgspec
from msgspec.structs import replace

from acemq._util.aio import is_running_on
from acemq._util.checks import check_count, check_kind
from acemq._util.deferred import is_deferred
from acemq.core.clock import Duration, InterruptibleSleep
from acemq.errors import (
    ConfigurationError,
    DecodeError,
    NodeIdRequiredError,
    ScheduleConflictError,
    ScheduleError,
    StoreError,
)
from acemq.jobs.cron import Cron
from acemq.jobs.formats.headers import QUEUE_OF_TASK_HEADER, REDACT_HEADER, VERSION_HEADER
from acemq.jobs.limits import actor_of, check_all, check_choice, check_job_name, check_span
from acemq.jobs.schedules.planning import cron_of, passed_over_text, unrecorded_times
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.rules import PAGE_LIMIT, check_new_jobs
from acemq.jobs.tasks.calls import Call
from acemq.jobs.tasks.enqueueing import check_cost
from acemq.jobs.tasks.runtime import JobRuntime
from acemq.jobs.values import Actor
from acemq.jobs.values.schedules import (
    REMOVED_AT,
    Misfire,
    Overlap,
    ScheduleChange,
    ScheduledCall,
    ScheduleRecord,
    Scope,
)

log = logging.getLogger("acemq")

MAX_WINDOW = timedelta(days=31)
_OPTIONS_OF_ONE_JOB = ("delay", "run_at", "dedupe", "after", "expires_at")


class DeclaredSchedules:
    """The schedules of one program."""

    def __init__(self, runtime: JobRuntime, node: str) -> None:
        self._runtime = runtime
        self.node = node
        self.records: dict[str, ScheduleRecord] = {}
        self.changes = 0
        """Number of this program's declarations and edits."""
        self.pauses: WeakKeyDictionary[InterruptibleSleep, asyncio.AbstractEventLoop] = WeakKeyDictionary()
        """The pauses of its tickers, which a change ends, each with its event loop."""
        self.stalled: dict[str, tuple[int, str]] = {}
        """Revision and reason of each schedule that a ticker has reported as stalled, until its next tick."""
        self._outdated: set[str] = set()

    def call_of(self, call: Call) -> ScheduledCall:
        if type(call) is not Call:
            raise ConfigurationError(f"a schedule needs a call, not {type(call).__name__}; make one with task.call(…)")
        if call.task not in self._runtime.tasks:
            raise ConfigurationError(f"task {call.task!r} belongs to other Jobs; declare its schedule there")
        if given := [name for name in _OPTIONS_OF_ONE_JOB if getattr(call.options, name)]:
            raise ConfigurationError(f"{given[0]}= is for a single job; leave it out in the call of a schedule")
        job = call.job("", {})
        check_cost(job, self._runtime)
        limit = self._runtime.limits.payload
        if not is_deferred(self._runtime.own_store):  # The SQL store of an App has no engine yet.
            limit = min(limit, self._runtime.store.capabilities.max_payload)
        check_new_jobs([job], limit)
        return msgspec.convert(job, ScheduledCall, from_attributes=True)

    def add(self, record: ScheduleRecord, **durations: Duration) -> None:
        record = check_schedule(record, **durations)
        check_comes_due(record, self._runtime.clock.now())
        if record.name in self.records:
            raise ConfigurationError(f"schedule {record.name!r} is declared already; choose another name")
        self.records[record.name] = replace(record, declared=_digest(record))
        self.changed()

    def changed(self) -> None:
        """Have the workers of this program read the schedules at once. Any thread may call this."""
        self.changes += 1
        for pause, loop in self.pauses.copy().items():
            if is_running_on(loop):
                pause.end()
            else:
                with suppress(RuntimeError):  # The loop is closed.
                    loop.call_soon_threadsafe(pause.end)

    async def apply(self, declared: ScheduleRecord, change: ScheduleChange | None) -> None:
        """Save the change for a declaration. If another program was faster, compare with what that has stored."""
        store = self._runtime.store
        while change is not None and not await save_change(store, change):
            change = await self.change_for(declared, await store.schedule(declared.name))

    async def change_for(self, declared: ScheduleRecord, stored: ScheduleRecord | None) -> ScheduleChange | None:
        """Return the change that stores a declaration, if it needs one. Refuses a declaration that cannot be stored."""
        name = declared.name
        if not self._has_scope(declared):
            raise NodeIdRequiredError(name)
        if stored is None:
            return await creation_of(declared, self._runtime.store)
        if stored.version < declared.version:
            return edit_of(stored, declared, await self._runtime.store.now())
        if stored.unreadable is not None:  # there is nothing to compare; the ticker and the health report it
            return None
        if stored.version == declared.version:
            if stored.declared != declared.declared or not self._have_same_arguments(stored.call, declared.call):
                raise ScheduleConflictError(name, declared.version)
        elif name not in self._outdated:
            self._outdated.add(name)
            text = "schedule %r has version %d in the store; version %d of this program is ignored"
            log.warning(text, name, stored.version, declared.version)
        return None

    def _have_same_arguments(self, one: ScheduledCall, other: ScheduledCall) -> bool:
        """Equal arguments can differ as text: a set has no order, and encryption is random."""
        decode = self._runtime.tasks[other.task].arguments.decode
        try:
            return one.payload == other.payload or (
                decode(one.payload, one.content_type) == decode(other.payload, other.content_type)
            )
        except DecodeError:
            return False

    def is_watched(self, record: ScheduleRecord) -> bool:
        """Whether this program has to say so if a stored schedule stands still. It need not be declared here."""
        own = self.records.get(record.name)
        is_wanted = own is not None and own.enabled and self._has_scope(own)
        return record.enabled and (is_wanted or (record.call.task in self._runtime.tasks and self._has_scope(record)))

    def _has_scope(self, record: ScheduleRecord) -> bool:
        return record.scope is Scope.CLUSTER or bool(self.node)

    def obstacle(self, record: ScheduleRecord) -> str | None:
        """Return why this program cannot run a stored schedule, and what to do. `None`: it can, or it need not."""
        try:
            cron_of(record)
        except ScheduleError as error:  # For example, only the host of the editor may have the zone.
            return str(error)
        if self.is_undeclared(record):
            return None
        call = record.call
        task = self._runtime.tasks.get(record.call.task)
        if task is None:
            cause = f"names task {call.task!r}, which this program lacks"
        elif not self._has_scope(record):
            cause = "runs on each node, and this program has no node name"
        else:
            try:
                task.arguments.decode(call.payload, call.content_type)
            except DecodeError as error:
                cause = f"has arguments that do not fit task {call.task!r}: {error}"
            else:
                return None
        advice = f"after a rollback, declare it with version={record.version + 1}"
        return f"its stored version {cause}; {advice if record.declared else 'save it anew'}"

    def is_undeclared(self, record: ScheduleRecord) -> bool:
        """Whether a stored schedule comes from a declaration that this program lacks. Its workers do not tick it."""
        return bool(record.declared) and record.name not in self.records

    def with_task_options(self, record: ScheduleRecord) -> ScheduleRecord:
        """Return the record with the options that its task has now.

        Redacted names are only added. Otherwise two builds would undo each other's changes during a deploy.
        """
        call = record.call
        task = self._runtime.tasks.get(record.call.task)
        if task is None:
            return record
        options = task.defaults
        headers = call.headers
        if redacted := dict.fromkeys((*headers.get(REDACT_HEADER, "").split(), *options.redact)):
            headers = {**headers, REDACT_HEADER: " ".join(redacted)}
        call = replace(
            call,
            queue=options.queue if QUEUE_OF_TASK_HEADER in headers else call.queue,
            headers=headers,
            max_attempts=options.retry.max_attempts,
            max_age=options.max_age,
            retry_after_crash=options.retry_after_crash,
        )
        return replace(record, call=call)

    async def store_task_options(self, records: Iterable[ScheduleRecord], *, is_starting: bool) -> bool:
        """Store newly redacted names and new queues of tasks, for programs without these tasks, such as the commands.

        Only a worker that starts stores a queue, so that the build which it replaces does not undo that.
        Returns whether any record lacked one.
        """
        lacking = [
            change_of(record, current)
            for record, current in ((each, self.with_task_options(each)) for each in records if each.unreadable is None)
            if current.call.headers != record.call.headers or (is_starting and current.call.queue != record.call.queue)
        ]
        try:
            for change in lacking:
                await self._runtime.store.save_schedule(change)
        except (StoreError, ConfigurationError) as error:  # one locked row must not stop all schedules
            log.warning("the worker could not store redact= or the queue of its task in a schedule: %s", error)
        return bool(lacking)

    async def was_removed(self, name: str) -> bool:
        """Whether the store's audit shows a removal of the schedule."""
        page = await self._runtime.store.audit(None, PAGE_LIMIT, name)
        return any(each.action == "remove_schedule" for each in page.rows)

    async def read_all(self) -> list[ScheduleRecord]:
        records: list[ScheduleRecord] = []
        while True:
            page = await self._runtime.store.schedules(records[-1].name if records else None, PAGE_LIMIT, self.node)
            records += page
            if len(page) < PAGE_LIMIT:
                return records


def change_of(old: ScheduleRecord | None, new: ScheduleRecord) -> ScheduleChange:
    """Other times count from now. Any other change keeps the occurrences that came due during a deploy."""
    restart = old is None or not old.enabled or (old.cron, old.zone, old.scope) != (new.cron, new.zone, new.scope)
    return ScheduleChange(record=replace(new, revision=1 if old is None else old.revision + 1), restart=restart)


def edit_of(old: ScheduleRecord, new: ScheduleRecord, now: datetime) -> ScheduleChange:
    """Like `change_of`, but other times count from the first overdue time of the old version, if it has one.

    If that passes over overdue times, the `detail` says so.
    """
    change = change_of(old, new)
    if change.restart and old.enabled and new.enabled and old.scope == new.scope:
        return replace(change, kept_times=unrecorded_times(old, now), detail=passed_over_text(old, new, now))
    return change


async def save_change(store: JobStore, change: ScheduleChange, actor: Actor | None = None, detail: str = "") -> bool:
    """Save a change. The overdue times that it passes over are logged and audited, also those of a declaration."""
    if not (passed_over := change.detail):
        return await store.save_schedule(replace(change, actor=actor, detail=detail))
    detail = f"{detail}; {passed_over}" if detail else passed_over
    is_saved = await store.save_schedule(replace(change, actor=actor or actor_of("code"), detail=detail))
    if is_saved:
        text = "the change of schedule %r passes over overdue runs: %s; trigger it if one of them is still needed"
        log.warning(text, change.record.name, passed_over)
    return is_saved


async def creation_of(new: ScheduleRecord, store: JobStore) -> ScheduleChange:
    """The revisions go on from those of a removed namesake, so that an edit which was meant for that one is stale."""
    acts = (await store.audit(None, PAGE_LIMIT, new.name)).rows
    details = (act.detail or "" for act in acts if act.action == "remove_schedule")
    last = max((int(each.removeprefix(REMOVED_AT)) for each in details if each.startswith(REMOVED_AT)), default=0)
    return ScheduleChange(record=replace(new, revision=last + 1), restart=True, follows_removal=last > 0)


def check_schedule(record: ScheduleRecord, **durations: Duration) -> ScheduleRecord:
    """Refuse wrong options. Returns the record with `durations`, and with members in place of texts such as "skip"."""
    record = replace(record, **durations)
    check_all(
        lambda: check_job_name("schedule", record.name),
        lambda: _check_lateness("window", record.window),
        lambda: _check_lateness("tolerance", record.tolerance),
        lambda: check_span("node_timeout", record.node_timeout),
        lambda: check_count("version", record.version),
        lambda: check_kind("enabled", record.enabled, bool),
    )
    misfire = check_choice("misfire", record.misfire, Misfire)
    overlap = check_choice("overlap", record.overlap, Overlap)
    if misfire is Misfire.ALL and overlap is Overlap.SKIP:
        raise ConfigurationError("Overlap.SKIP would skip most jobs of Misfire.ALL; add overlap=Overlap.ALLOW")
    spans = {name: check_span(name, getattr(record, name)) for name in ("window", "tolerance", "node_timeout")}
    return replace(record, misfire=misfire, overlap=overlap, scope=check_choice("scope", record.scope, Scope), **spans)


def check_comes_due(record: ScheduleRecord, now: datetime) -> None:
    if Cron(record.cron, record.zone).next(now) is None:
        raise ScheduleError(
            f"CRON expression {record.cron!r} is never due in the next 8 years; "
            f"expected a date and time that exist in {record.zone}",
            expression=record.cron,
        )


def _check_lateness(option: str, given: Duration) -> None:
    if (span := check_span(option, given)) > MAX_WINDOW:
        raise ConfigurationError(f"{option}={span} must be at most {MAX_WINDOW.days} days")


def _digest(record: ScheduleRecord) -> str:
    """Stores keep it: a change of this form would keep workers from starting after an upgrade of acemq.

    The task's limits are left out, as a worker sets them when a job starts.
    """
    call = record.call
    parts = (
        (record.cron, record.zone, record.misfire, record.overlap, record.scope, record.enabled),
        [span // timedelta.resolution for span in (record.window, record.tolerance, record.node_timeout)],
        (call.task, call.queue, call.priority, sorted(call.tags), call.created_by, call.lock),
    )
    headers = sorted(pair for pair in call.headers.items() if pair[0] not in (REDACT_HEADER, VERSION_HEADER))
    return sha256(msgspec.json.encode((*parts, headers) if headers else parts)).hexdigest()
