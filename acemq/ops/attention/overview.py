"""Reads the attention list from all sources."""

import asyncio
from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from datetime import timedelta
from functools import partial
from typing import NamedTuple

from msgspec.structs import replace

from acemq.control.messages import ProcessStatus
from acemq.core.clock import Duration, check_duration
from acemq.core.topology import SCHEDULE_QUEUE
from acemq.engine.connection.health import NO_SCHEDULER_TEXT, HealthPart
from acemq.jobs import Jobs
from acemq.jobs.jobs import declared_queues
from acemq.ops.attention.broker import broker_findings
from acemq.ops.attention.entries import Entry, Findings, NextStep, Overview, by_urgency
from acemq.ops.attention.jobs import job_findings
from acemq.ops.attention.outbox import outbox_findings
from acemq.ops.attention.schedules import ScheduleCheck, schedule_findings
from acemq.ops.base.sources import SOURCE_LIMIT, SourceName, Sources, SourceStatus, read_each, read_outboxes
from acemq.ops.base.wording import quoted
from acemq.ops.explain.receivers import Receivers
from acemq.ops.jobs.jobs import address_of
from acemq.ops.processes.broker_survey import read_broker
from acemq.patterns.outbox.outages import BROKER_TEXT
from acemq.stores.outbox_names import full_outbox_name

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
    return _joined_overview(services, found) if sources.other_services else found[0]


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


# Several services


def _joined_overview(services: Sequence[Sources], overviews: Sequence[Overview]) -> Overview:
    """Join the attention lists of several services. The first service is the one that was asked."""
    found = {sources.service: overview for sources, overview in zip(services, overviews, strict=True)}
    entries = [replace(entry, service=name) for name, each in found.items() for entry in each.entries]
    return Overview(
        entries=by_urgency(_each_once(entries, services)),
        sources=tuple(replace(status, service=name) for name, each in found.items() for status in each.sources),
        notes=_named({name: each.notes for name, each in found.items()}),
        broker=overviews[0].broker,
        holds=_named({name: each.holds for name, each in found.items()}),
    )


def _each_once(entries: Sequence[Entry], services: Sequence[Sources]) -> Iterator[Entry]:
    """All services on a broker hear the same processes, and some share a store.

    A trouble goes to the service that handles its queue, or else to the first one that has found it.
    """
    receivers = Receivers(services, ())
    by_name = {each.service: each for each in services}
    troubles = [_trouble_of(each, by_name[each.service]) for each in entries]
    finders = defaultdict[object, list[str | None]](list)
    for entry, trouble in zip(entries, troubles, strict=True):
        finders[trouble].append(entry.service)
    for entry, trouble in zip(entries, troubles, strict=True):
        owners = [each for each in _owners_of(entry, services, receivers) if each in finders[trouble]]
        if entry.service in (owners or finders[trouble][:1]):
            yield entry


def _trouble_of(entry: Entry, service: Sources) -> object:
    """Each service keeps its own silence. The numbers in a detail may change between two readings."""
    if entry.what == "no answer":
        return entry.what, entry.service
    return _place_of(entry.source, service), entry.what, entry.subject or entry.detail


def _place_of(source: SourceName, service: Sources) -> object:
    """Return a value that is equal for the services that share this source."""
    match source:
        case "broker":
            return source
        case "job store":
            all_jobs = (service.jobs, *(each for each, _ in service.further_jobs))
            return tuple(address_of(each.store) or id(each.store) for each in all_jobs if each is not None)
        case "outbox":
            outboxes = (service.outbox, *service.further_outboxes)
            return tuple(full_outbox_name(each) if hasattr(each, "location") else id(each) for each in outboxes)


def _owners_of(entry: Entry, services: Sequence[Sources], receivers: Receivers) -> list[str | None]:
    """Any service can act on a store that it shares, but only its own workers can run its jobs."""
    if entry.source == "broker":
        return receivers.owners_of(entry.subject)
    if entry.what == "unserved":
        return [each.service for each in services if each.jobs and entry.subject in declared_queues(each.jobs)]
    return []


def _named(sentences: Mapping[str | None, Sequence[str]]) -> tuple[str, ...]:
    """Name the service in each sentence that does not hold for all."""
    named = (
        text if all(text in each for each in sentences.values()) else f"Service {name}: {text}"
        for name, texts in sentences.items()
        for text in texts
    )
    return tuple(dict.fromkeys(named))


# The health of processes


def unhealthy_entries(answers: Sequence[ProcessStatus], others: Sequence[Entry]) -> Iterator[Entry]:
    """Return what no other entry says about the health of processes, once for all processes that report it.

    `others`: the rest of the list. So a trouble of a store that was not read is still named here.
    """
    found: dict[tuple[str, str], list[tuple[str, str]]] = {}
    for answer in answers:
        for part in answer.health or ():
            if part.status != "up" and (news := _news_in(part, answer, others)) is not None:
                found.setdefault((part.name, part.status), []).append((str(answer.process), news))
    for (name, status), ((process, news), *more) in found.items():
        who = f"{process} and {len(more):,} more" if more else process
        detail = f"{who}: {quoted(name)} is {status}: {quoted(news)}"
        yield Entry("broker", "unhealthy", process, detail, NextStep("consumers ls"), quoted_error=quoted(news))


def _news_in(part: HealthPart, answer: ProcessStatus, others: Sequence[Entry]) -> str | None:
    halts = tuple(f"partition {halt.partition} of {halt.name!r} is halted" for halt in answer.halts)
    if part.detail.startswith((*halts, *(stop.headline for stop in answer.stopped_readers))):
        return None
    if part.detail.startswith(NO_SCHEDULER_TEXT) and any(each.subject == SCHEDULE_QUEUE for each in others):
        return None
    if any(f"of {held.name!r} is held since" in part.detail for held in answer.held_keys):
        return None
    relays = (f"outbox {each.subject}" for each in others if each.source == "outbox")
    if part.status == "degraded" and part.name.partition(" (")[0] in relays:  # its records are retired or late
        return part.detail if BROKER_TEXT in part.detail else None
    if not part.detail.startswith("jobs."):
        return part.detail
    # A `Jobs` sums up its problems in one part. Its dead jobs come last, and are none of them.
    told = tuple(beginning for each in others if each.source == "job store" for beginning in _as_problem_of_jobs(each))
    problems = part.detail.partition("; jobs.dead: ")[0].split("; ")
    return "; ".join(each for each in problems if not each.startswith(told)) or None


def _as_problem_of_jobs(entry: Entry) -> tuple[str, ...]:
    """Return how the health of a `Jobs` begins to say the same."""
    match entry.what:
        case "paused" | "late" | "unserved":
            return f"jobs.queue {entry.subject}: ", f"jobs.lag {entry.subject}: "
        case "breaker open":
            return (f"jobs.breaker {entry.subject}: ",)
        case "schedule unserved":
            waits = f"{entry.subject}: an occurrence has waited "
            return f"jobs.schedules: {waits}", waits
        case _:
            return ()
