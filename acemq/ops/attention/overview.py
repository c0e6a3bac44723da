"""Reads the attention list from all sources."""

from __future__ import annotations

import time
from collections.abc import Awaitable, Callable
from datetime import timedelta
from functools import partial
from typing import cast, get_args

import msgspec

from acemq.core.clock import Duration, check_duration
from acemq.core.connection import Connection
from acemq.ops.attention.broker import broker_findings
from acemq.ops.attention.entries import Entry, Findings, NextStep, What
from acemq.ops.attention.health import unhealthy_entries
from acemq.ops.attention.jobs import job_findings
from acemq.ops.attention.outbox import outbox_findings
from acemq.ops.attention.schedules import ScheduleCheck, schedule_findings
from acemq.ops.broker_survey import BrokerSurvey, survey_broker
from acemq.ops.sources import SOURCE_LIMIT, SourceName, Sources, SourceStatus, read_each

_CHECKS: dict[SourceName, str] = {"broker": "doctor", "job store": "jobs check", "outbox": "outbox status"}
_SHARE_FOR_PROCESSES = 0.7
"""Of the broker's time. The rest is for the queues that they report."""


class Overview(msgspec.Struct, frozen=True):
    """What needs attention, and how far that is known."""

    entries: tuple[Entry, ...]
    """The most urgent kind first."""
    sources: tuple[SourceStatus, ...]
    notes: tuple[str, ...]
    """What was not checked."""
    broker: BrokerSurvey | None = None
    """Its queues and processes, if it has answered."""


async def read_overview(
    sources: Sources, *, within: Duration = SOURCE_LIMIT, check_schedules: ScheduleCheck = schedule_findings
) -> Overview:
    """Read each source for at most `within`. One that fails becomes an entry. No message is fetched.

    `check_schedules` lets a caller that reads often keep this part, which takes the most calls.
    """
    within = check_duration("within", within)
    began = time.monotonic()
    survey = cast("BrokerSurvey | None", None)

    async def read_broker(connect: Callable[[], Awaitable[Connection]]) -> Findings:
        nonlocal survey
        mq = await connect()
        left = within - timedelta(seconds=time.monotonic() - began)
        survey = await survey_broker(mq, sources, wait=left * _SHARE_FOR_PROCESSES)
        return broker_findings(survey, sources.topology)

    readers: dict[SourceName, Callable[[], Awaitable[Findings]]] = {}
    if sources.broker is not None:
        readers["broker"] = partial(read_broker, sources.broker)
    if sources.jobs is not None:
        readers["job store"] = partial(job_findings, sources.jobs, check_schedules)
    if sources.outbox is not None:
        readers["outbox"] = partial(outbox_findings, sources.outbox)
    readings = await read_each(sources, readers, within)
    found = [each.value or _without_findings(each.status) for each in readings]
    entries = sorted((entry for each in found for entry in each.entries), key=lambda e: get_args(What).index(e.what))
    if survey is not None:
        entries += list(unhealthy_entries(survey.processes.answers, entries))
    notes = tuple(note for each in found for note in each.notes)
    return Overview(tuple(entries), tuple(each.status for each in readings), notes, survey)


def _without_findings(status: SourceStatus) -> Findings:
    if status.state == "absent":
        return Findings()
    name = status.name
    return Findings((Entry(name, "no answer", name, f"{name}: {status.detail}", NextStep(_CHECKS[name])),))
