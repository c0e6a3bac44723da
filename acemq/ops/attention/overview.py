"""Reads the attention list from all sources."""

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from datetime import timedelta
from functools import partial
from typing import NamedTuple

from msgspec.structs import replace

from acemq.core.clock import Duration, check_duration
from acemq.jobs import Jobs
from acemq.ops.attention.broker import broker_findings
from acemq.ops.attention.entries import Entry, Findings, NextStep, Overview, by_urgency
from acemq.ops.attention.health import unhealthy_entries
from acemq.ops.attention.jobs import job_findings
from acemq.ops.attention.outbox import outbox_findings
from acemq.ops.attention.schedules import ScheduleCheck, schedule_findings
from acemq.ops.attention.services import joined_overview
from acemq.ops.base.sources import (
    SOURCE_LIMIT,
    SourceName,
    Sources,
    SourceStatus,
    read_each,
    read_outboxes,
)
from acemq.ops.processes.broker_survey import read_broker

_CHECKS: dict[SourceName, str] = {"broker": "doctor", "job store": "jobs check", "outbox": "outbox status"}


class _SourceAnswer(NamedTuple):
    status: SourceStatus
    findings: Findings


async def read_overview(
    sources: Sources,
    *,
    within: Duration = SOURCE_LIMIT,
    check_schedules: ScheduleCheck = schedule_findings,
    waits_in_full: bool = False,
    joins_partitions: bool = True,
) -> Overview:
    """Read each source for at most `within`, also in `other_services`. One that fails becomes an entry.

    No message is fetched. The broker has `within` for connecting, and again for being read.
    `check_schedules` lets a caller that reads often keep this part, which takes the most calls.
    `waits_in_full`: for processes, also when no consumer is missing.
    `joins_partitions`: the dead letters of an ordered queue have one entry, instead of one for each partition.
    """
    limit = check_duration("within", within)
    services = sorted(sources.services, key=lambda each: each is not sources)
    apps = {each.program.name for each in services if each.program is not None}
    found = await asyncio.gather(
        *(_read_service(each, apps, limit, check_schedules, waits_in_full, joins_partitions) for each in services)
    )
    return joined_overview(services, found) if sources.other_services else found[0]


async def _read_service(
    sources: Sources,
    apps: set[str],
    within: timedelta,
    check_schedules: ScheduleCheck,
    waits_in_full: bool,
    joins_partitions: bool,
) -> Overview:
    """`apps`: the names of all that are read. Each tells of the health of its own processes."""
    readers: dict[SourceName, Callable[[], Awaitable[Findings]]] = {}
    if sources.jobs is not None:
        readers["job store"] = partial(job_findings, sources.jobs, check_schedules)
    broker, job_store, outboxes, further = await asyncio.gather(
        read_broker(sources, within, waits_in_full=waits_in_full),
        read_each(sources, readers, within),
        read_outboxes(sources, outbox_findings, within),
        _read_further_jobs(sources, within),
    )
    survey = None if broker is None else broker.value
    answers = list[_SourceAnswer]()
    if broker is not None:
        findings = None if survey is None else broker_findings(survey, sources, joins_partitions=joins_partitions)
        answers.append(_answer(broker.status, findings))
    answers += [_answer(each.status, each.value) for each in job_store]
    answers += [_answer(reading.status, reading.value, outbox.options) for outbox, reading in outboxes]
    for name, note in sources.unread:
        if name == "outbox":  # The job stores that a search leaves out are read here.
            answers.append(_SourceAnswer(SourceStatus(name, "not read"), Findings(notes=(note,))))
    answers += further
    entries = [entry for each in answers for entry in each.findings.entries]
    if survey is not None:
        others = apps if sources.program is None else apps - {sources.program.name}
        processes = [each for each in survey.processes.answers if each.process.name not in others]
        entries += list(unhealthy_entries(processes, entries))
    statuses = tuple(dict.fromkeys(each.status for each in answers))
    notes = tuple(note for each in answers for note in each.findings.notes)
    holds = tuple(hold for each in answers for hold in each.findings.holds)
    return Overview(by_urgency(entries), statuses, notes, survey, holds)


async def _read_further_jobs(sources: Sources, within: timedelta) -> list[_SourceAnswer]:
    """Commands and pages work on one job store, so each entry of another leads to the overview of that store."""

    async def read(number: int, jobs: Jobs, name: str | None) -> _SourceAnswer:
        (reading,) = await read_each(sources, {"job store": partial(job_findings, jobs, schedule_findings)}, within)
        status, found = _answer(reading.status, reading.value)
        store = name or f"job store {number} of the App"
        step = NextStep("overview", options={"--app": name} if name else {"--jobs": "URL"})
        entries = (
            replace(each, subject=store, detail=f"In {store}: {each.detail}", next_step=step) for each in found.entries
        )
        notes, holds = (tuple(f"In {store}: {text}" for text in texts) for texts in (found.notes, found.holds))
        return _SourceAnswer(status, Findings(tuple(entries), notes, holds))

    return await asyncio.gather(*(read(number, *each) for number, each in enumerate(sources.further_jobs, 2)))


def _answer(
    status: SourceStatus, findings: Findings | None, options: Mapping[str, str] = frozendict()
) -> _SourceAnswer:
    """`options`: those with which a command selects the source."""
    if findings is not None:
        return _SourceAnswer(status if findings.is_whole else status.in_part(), findings)
    if status.state == "absent":
        return _SourceAnswer(status, Findings())
    name = status.name
    silence = Entry(name, "no answer", name, f"{name}: {status.detail}", NextStep(_CHECKS[name], (), options))
    return _SourceAnswer(status, Findings((silence,)))
