"""Reads the attention list from all sources."""

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from datetime import timedelta
from functools import partial
from typing import get_args

import msgspec
from msgspec.structs import replace

from acemq.core.clock import Duration, check_duration
from acemq.jobs import Jobs
from acemq.ops.attention.broker import broker_findings
from acemq.ops.attention.entries import Entry, Findings, NextStep, What
from acemq.ops.attention.health import unhealthy_entries
from acemq.ops.attention.jobs import job_findings
from acemq.ops.attention.outbox import outbox_findings
from acemq.ops.attention.schedules import ScheduleCheck, schedule_findings
from acemq.ops.base.sources import (
    SOURCE_LIMIT,
    Reading,
    SourceName,
    Sources,
    SourceStatus,
    read_each,
    read_outboxes,
)
from acemq.ops.processes.broker_survey import BrokerSurvey, read_broker

_CHECKS: dict[SourceName, str] = {"broker": "doctor", "job store": "jobs check", "outbox": "outbox status"}


class Overview(msgspec.Struct, frozen=True):
    """The entries that need attention, and how completely their sources were read."""

    entries: tuple[Entry, ...]
    """The most urgent kind first."""
    sources: tuple[SourceStatus, ...]
    notes: tuple[str, ...]
    """Notes on the checks that were left out."""
    broker: BrokerSurvey | None = None
    """The broker's queues and processes, if it has answered."""
    holds: tuple[str, ...] = ()
    """Sentences on the groups that wait for their rate. They need no operator."""


async def read_overview(
    sources: Sources,
    *,
    within: Duration = SOURCE_LIMIT,
    check_schedules: ScheduleCheck = schedule_findings,
    waits_in_full: bool = False,
    joins_partitions: bool = True,
) -> Overview:
    """Read each source for at most `within`. One that fails becomes an entry. No message is fetched.

    `check_schedules` lets a caller that reads often keep this part, which takes the most calls. `waits_in_full`: for
    processes, also when no consumer is missing. The broker has `within` for connecting, and again for being read.
    `joins_partitions`: the dead letters of an ordered queue have one entry, instead of one for each partition.
    """
    within = check_duration("within", within)
    readers: dict[SourceName, Callable[[], Awaitable[Findings]]] = {}
    if sources.jobs is not None:
        readers["job store"] = partial(job_findings, sources.jobs, check_schedules)
    broker, readings, outboxes, further = await asyncio.gather(
        read_broker(sources, within, waits_in_full=waits_in_full),
        read_each(sources, readers, within),
        read_outboxes(sources, outbox_findings, within),
        _read_further_jobs(sources, within),
    )
    survey = None if broker is None else broker.value
    if broker is not None:
        findings = None if survey is None else broker_findings(survey, sources, joins_partitions=joins_partitions)
        readings.insert(0, Reading(broker.status, findings))
    found = [each.value or _without_findings(each.status, {}) for each in readings]
    for outbox, reading in outboxes:
        readings.append(reading)
        found.append(reading.value or _without_findings(reading.status, outbox.options))
    found += further
    entries = [entry for each in found for entry in each.entries]
    if survey is not None:
        entries += list(unhealthy_entries(survey.processes.answers, entries))
    entries.sort(key=lambda entry: get_args(What.__value__).index(entry.what))
    notes = tuple(note for each in found for note in each.notes)
    holds = tuple(hold for each in found for hold in each.holds)
    return Overview(tuple(entries), tuple(dict.fromkeys(each.status for each in readings)), notes, survey, holds)


async def _read_further_jobs(sources: Sources, within: timedelta) -> list[Findings]:
    """Commands and pages work on one job store, so each entry of another leads to the overview of that store."""

    async def read(number: int, jobs: Jobs, name: str | None) -> Findings:
        (reading,) = await read_each(sources, {"job store": partial(job_findings, jobs, schedule_findings)}, within)
        found = reading.value or _without_findings(reading.status, {})
        store = name or f"job store {number} of the App"
        step = NextStep("overview", options={"--app": name} if name else {"--jobs": "URL"})
        entries = (
            replace(each, subject=store, detail=f"In {store}: {each.detail}", next_step=step) for each in found.entries
        )
        notes, holds = (tuple(f"In {store}: {text}" for text in texts) for texts in (found.notes, found.holds))
        return Findings(tuple(entries), notes, holds)

    return await asyncio.gather(*(read(number, *each) for number, each in enumerate(sources.further_jobs, 2)))


def _without_findings(status: SourceStatus, options: Mapping[str, str]) -> Findings:
    if status.state == "absent":
        return Findings()
    name = status.name
    return Findings((Entry(name, "no answer", name, f"{name}: {status.detail}", NextStep(_CHECKS[name], (), options)),))
