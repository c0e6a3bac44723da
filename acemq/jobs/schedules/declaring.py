"""The schedules that a program declares, and how they replace those in the store."""

from __future__ import annotations

import logging
from datetime import datetime, timedelta
from hashlib import sha256
from weakref import WeakSet

import msgspec
from msgspec.structs import replace

from acemq._checks import check_count, check_kind
from acemq.clock import InterruptibleSleep
from acemq.cron import Cron
from acemq.errors import ConfigurationError, DecodeError, NodeIdRequiredError, ScheduleConflictError, ScheduleError
from acemq.jobs.limits import check_all, check_choice, check_job_name, check_span
from acemq.jobs.runtime import JobRuntime
from acemq.jobs.task import Call
from acemq.stores.job_values.schedules import Misfire, Overlap, ScheduleChange, ScheduledCall, ScheduleRecord, Scope
from acemq.stores.jobs.rules import PAGE_LIMIT, check_new_jobs

log = logging.getLogger("acemq")

MAX_WINDOW = timedelta(days=31)
_OPTIONS_OF_ONE_JOB = ("delay", "run_at", "dedupe", "after")


class DeclaredSchedules:
    """The schedules of one program."""

    def __init__(self, runtime: JobRuntime, node: str) -> None:
        self._runtime, self.node = runtime, node
        self.records: dict[str, ScheduleRecord] = {}
        self.changes = 0
        """Number of this program's declarations and edits."""
        self.pauses: WeakSet[InterruptibleSleep] = WeakSet()
        """The pauses of its tickers, which a change ends."""
        self._outdated: set[str] = set()

    def call_of(self, call: Call) -> ScheduledCall:
        if type(call) is not Call:
            raise ConfigurationError(f"a schedule needs a call, not {type(call).__name__}; make one with task.call(…)")
        if call.task not in self._runtime.tasks:
            raise ConfigurationError(f"task {call.task!r} belongs to other Jobs; declare its schedule there")
        if given := [name for name in _OPTIONS_OF_ONE_JOB if getattr(call.options, name)]:
            raise ConfigurationError(f"{given[0]}= is for a single job; leave it out in the call of a schedule")
        job = call.job("", {})
        check_new_jobs([job], min(self._runtime.limits.payload, self._runtime.store.capabilities.max_payload))
        return msgspec.convert(job, ScheduledCall, from_attributes=True)

    def add(self, record: ScheduleRecord) -> None:
        record = check_schedule(record)
        check_comes_due(record, self._runtime.clock.now())
        if record.name in self.records:
            raise ConfigurationError(f"schedule {record.name!r} is declared already; choose another name")
        self.records[record.name] = replace(record, declared=_digest(record))
        self.changed()

    def changed(self) -> None:
        """Have the workers of this program read the schedules at once."""
        self.changes += 1
        for pause in self.pauses:
            pause.end()

    async def apply(self, declared: ScheduleRecord) -> None:
        """Store a declaration, unless the store has this version or a higher one."""
        store, name = self._runtime.store, declared.name
        if declared.scope is Scope.NODE and not self.node:
            raise NodeIdRequiredError(name)
        while (stored := await store.schedule(name)) is None or stored.version < declared.version:
            if await store.save_schedule(change_of(stored, declared)):
                return
        if stored.unreadable is not None:  # there is nothing to compare; the ticker and the health report it
            return
        if stored.version == declared.version:
            if stored.declared != declared.declared or not self._have_same_arguments(stored.call, declared.call):
                raise ScheduleConflictError(name, declared.version)
        elif name not in self._outdated:
            self._outdated.add(name)
            text = "schedule %r has version %d in the store; version %d of this program is ignored"
            log.warning(text, name, stored.version, declared.version)

    def _have_same_arguments(self, one: ScheduledCall, other: ScheduledCall) -> bool:
        """Equal arguments can differ as text: a set has no order, and encryption is random."""
        decode = self._runtime.tasks[other.task].arguments.decode
        try:
            return one.payload == other.payload or (
                decode(one.payload, one.content_type) == decode(other.payload, other.content_type)
            )
        except DecodeError:
            return False

    def is_served(self, record: ScheduleRecord) -> bool:
        """Whether workers of this program tick a stored schedule. It need not be declared here."""
        has_scope = record.scope is Scope.CLUSTER or bool(self.node)
        return record.enabled and has_scope and record.call.task in self._runtime.tasks

    async def was_removed(self, name: str) -> bool:
        """Whether the store's audit shows a removal of the schedule."""
        page = await self._runtime.store.audit(None, PAGE_LIMIT, name)
        return any(each.action == "remove_schedule" for each in page.rows)

    async def read_served(self) -> list[ScheduleRecord]:
        return [record for record in await self.read_all() if self.is_served(record)]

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


def check_schedule(record: ScheduleRecord) -> ScheduleRecord:
    """Refuse wrong options. Returns the record with members in place of their texts, such as `"skip"`."""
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
    return replace(record, misfire=misfire, overlap=overlap, scope=check_choice("scope", record.scope, Scope))


def check_comes_due(record: ScheduleRecord, now: datetime) -> None:
    if Cron(record.cron, record.zone).next(now) is None:
        raise ScheduleError(
            f"CRON expression {record.cron!r} is never due in the next 8 years; "
            f"expected a date and time that exist in {record.zone}",
            expression=record.cron,
        )


def _check_lateness(option: str, span: timedelta) -> None:
    if check_span(option, span) > MAX_WINDOW:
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
    return sha256(msgspec.json.encode(parts)).hexdigest()
