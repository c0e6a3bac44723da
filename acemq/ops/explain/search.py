"""Follows an id through the sources, in the order in which a message passes them: outbox, broker, claims and jobs."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from functools import partial

from msgspec.structs import replace

from acemq.core.clock import Duration, check_duration
from acemq.core.idempotency import claim_key
from acemq.errors import ConfigurationError
from acemq.jobs.stores.rules import storable
from acemq.ops.base.sources import SOURCE_LIMIT, Sources, SourceStatus, read_each, read_outboxes
from acemq.ops.explain.broker import records_of_halts, traces_in_broker
from acemq.ops.explain.claims import FoundClaims, read_claims
from acemq.ops.explain.copies import Copy
from acemq.ops.explain.headings import heading_of, tally_of
from acemq.ops.explain.held import traces_of_held_keys
from acemq.ops.explain.history import Event, Explanation, Leads, Trace
from acemq.ops.explain.jobs import trace_of_enqueued_jobs, trace_of_job, trace_of_related_jobs
from acemq.ops.explain.outbox import trace_of_record
from acemq.ops.explain.outbox_search import OutboxSearch
from acemq.ops.explain.outcomes import Evidence
from acemq.ops.explain.parts import all_parts
from acemq.ops.explain.receivers import Receivers
from acemq.ops.explain.tree import branch_of, joined, without_bodies
from acemq.ops.explain.ways import Way, add_claimed_stop, ways_of
from acemq.ops.processes.broker_survey import read_broker
from acemq.ops.processes.control import Processes

MAX_ID_CHARACTERS = 1_000
OUT_OF_SIGHT_TEXT = (
    "Out of sight: other services, the sends of jobs and batches, and sends without the outbox that have not failed."
)


async def explain(sources: Sources, id: str, *, within: Duration = SOURCE_LIMIT, bodies: bool = True) -> Explanation:
    """Look for a whole id, correlation id or key. `within` limits each question to a source.

    Unless a job has this id, the dead-letter and parked queues are read to their ends, however long that takes.
    `bodies=False`: the tree has no payloads.
    """
    if not id.strip() or len(id) > MAX_ID_CHARACTERS or storable(id) != id:
        raise ConfigurationError(f"the id must be a text of 1 to {MAX_ID_CHARACTERS:,} characters; give a whole id")
    found = await _search(sources, id, check_duration("within", within))
    return found if bodies else replace(found, parts=without_bodies(found.parts))


async def _search(sources: Sources, id: str, within: timedelta) -> Explanation:
    outboxes, broker, job_store = await asyncio.gather(
        read_outboxes(sources, partial(trace_of_record, id=id), within),
        read_broker(sources, within, waits_in_full=False),
        read_each(sources, {"job store": partial(trace_of_job, sources.jobs, id)} if sources.jobs else {}, within),
    )
    statuses = [reading.status for _, reading in outboxes]
    statuses += [each.status for each in (broker, *job_store) if each is not None]
    of_id = [reading.value for _, reading in outboxes if reading.value is not None]
    survey = None if broker is None else broker.value
    processes = Processes() if survey is None else survey.processes
    receivers = Receivers(sources, processes)
    jobs = sources.jobs if job_store and job_store[0].status.state == "read" else None
    if jobs is not None and (of_job := job_store[0].value) is not None:
        # The broker may count each fetch as a delivery, so none is made in vain.
        traces = [
            *(replace(each, gaps=()) for each in of_id),
            of_job,
            await trace_of_enqueued_jobs(jobs, of_job, within),
        ]
        claims = FoundClaims({}, (), Trace(source="outbox", looked=()))
        return _explanation(id, traces, statuses, Evidence(receivers, claims, processes, _now(), is_complete=False))

    searches = [OutboxSearch(outbox, id, within) for outbox, reading in outboxes if reading.value is not None]
    await asyncio.gather(*(each.run() for each in searches))
    older = list[Trace]()
    later = list[Trace]()

    def so_far() -> list[Trace]:
        return [*of_id, *older, *(each.trace for each in searches), *later]

    if sources.broker and survey is not None:
        older += await records_of_halts(survey, sources, _leads(id, so_far()), within)
        later += await traces_of_held_keys(survey, sources, _leads(id, so_far()), within)
        later += await traces_in_broker(await sources.broker(), survey, sources, _leads(id, so_far()))
    claims = await read_claims(sources, _claim_keys(id, ways_of(_copies(so_far()), receivers), receivers), within)
    later.append(claims.trace)
    # A handler's sends and jobs commit with its claim. Reading them after it keeps the tree from ending too early.
    if claims.by_key:
        await asyncio.gather(*(each.catch_up() for each in searches))
    if jobs is not None:
        later.append(await trace_of_related_jobs(jobs, _leads(id, so_far()), within))
    unsearched = [note for _, note in sources.unread]
    if not broker and searches:
        unsearched.append("No broker is named, so dead letters were not searched.")
    later.append(Trace(source="broker", looked=(), unsearched=tuple(unsearched), gaps=(OUT_OF_SIGHT_TEXT,)))
    is_complete = len(searches) == len(outboxes) and not any(each.trace.unsearched for each in searches)
    return _explanation(id, so_far(), statuses, Evidence(receivers, claims, processes, _now(), is_complete))


def _now() -> datetime:
    return datetime.now(UTC)


def _copies(traces: Sequence[Trace]) -> list[Copy]:
    return [copy for each in traces for copy in each.copies]


def _leads(text: str, traces: Sequence[Trace]) -> Leads:
    copies = _copies(traces)
    ids = frozenset({text, *(each.id for each in copies)})
    correlations = ids.union(each.correlation_id for each in copies)
    queues = frozenset(each.queue for each in copies if each.is_published and not each.exchange)
    times = [each.written_at or each.first_seen for each in copies]
    began_at = min(filter(None, times), default=None) if any(each.id == text for each in copies) else None
    return Leads(text, ids, correlations, queues, began_at)


def _unplaced_ids(text: str, ways: Sequence[Way]) -> set[str]:
    """Return the ids that any queue may have claimed: the text, and those of events."""
    return {text, *(each.id for each in ways if each.kind == "event")}


def _claim_keys(text: str, ways: Sequence[Way], receivers: Receivers) -> set[str]:
    anywhere = {claim_key(queue, id) for id in _unplaced_ids(text, ways) for queue in receivers.queues}
    return anywhere.union(stop.claim_key for way in ways for stop in way.stops)


def _ways(text: str, traces: Sequence[Trace], evidence: Evidence) -> list[Way]:
    receivers = evidence.receivers
    ways = ways_of(_copies(traces), receivers)
    known = {stop.claim_key for way in ways for stop in way.stops}
    for id in _unplaced_ids(text, ways):
        for queue in receivers.queues:
            if claim_key(queue, id) not in known and evidence.has_claim(queue, id):
                add_claimed_stop(ways, id, queue)
    return ways


def _explanation(id: str, traces: Sequence[Trace], statuses: Sequence[SourceStatus], evidence: Evidence) -> Explanation:
    branches = [branch_of(way, evidence) for way in _ways(id, traces, evidence)]
    events = [event for each in traces for event in each.events]
    for part in all_parts(each.part for each in branches):
        if part.outcome is not None and part.outcome.state in ("handled", "refused", "running"):
            events.append(Event(part.outcome.at, part.outcome.state, part.name, part.outcome.note, message=part.id))
    branches += [branch for each in traces for branch in each.branches]
    parts = joined(branches, id)
    # A job ends without the jobs that it has enqueued, and a script may wait for that end.
    is_job = any(each.part.kind == "job" and each.part.id == id for each in branches)
    decisive = [each.part for each in branches if id in each.ids] if is_job else parts
    silent = [f"The {each.name} has not answered: {each.detail}" for each in statuses if each.state == "no answer"]
    unsearched = (*silent, *(note for each in traces for note in each.unsearched))
    larger = (each.correlation_id for each in branches if id in each.ids and each.correlation_id != id)
    return Explanation(
        id=id,
        heading=heading_of(decisive, unsearched),
        tally=tally_of(parts),
        parts=parts,
        correlation_id=next(larger, None),
        events=tuple(sorted(events, key=lambda each: each.at or datetime.max.replace(tzinfo=UTC))),
        unsearched=tuple(dict.fromkeys(unsearched)),
        gaps=tuple(dict.fromkeys(gap for each in traces for gap in each.gaps)),
        traces=tuple(traces),
        sources=tuple(dict.fromkeys(statuses)),
    )
