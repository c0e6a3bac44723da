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
from acemq.ops.explain.broker import records_of_halts, results_in_broker
from acemq.ops.explain.claims import FoundClaims, read_claims
from acemq.ops.explain.headings import heading_of, tally_of
from acemq.ops.explain.held import results_of_held_keys
from acemq.ops.explain.history import Event, Explanation, Leads, SourceResult
from acemq.ops.explain.jobs import result_of_enqueued_jobs, result_of_job, result_of_related_jobs
from acemq.ops.explain.message_rows import MessageRow
from acemq.ops.explain.outbox import result_of_record
from acemq.ops.explain.outbox_search import OutboxSearch
from acemq.ops.explain.outcomes import Evidence
from acemq.ops.explain.parts import all_parts
from acemq.ops.explain.receivers import Receivers
from acemq.ops.explain.sent_messages import SentMessage, add_claimed_visit, sent_messages_of
from acemq.ops.explain.tree import branch_of, joined, without_bodies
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
        read_outboxes(sources, partial(result_of_record, id=id), within),
        read_broker(sources, within, waits_in_full=False),
        read_each(sources, {"job store": partial(result_of_job, sources.jobs, id)} if sources.jobs else {}, within),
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
        results = [
            *(replace(each, gaps=()) for each in of_id),
            of_job,
            await result_of_enqueued_jobs(jobs, of_job, within),
        ]
        claims = FoundClaims({}, (), SourceResult(source="outbox", looked=()))
        return _explanation(id, results, statuses, Evidence(receivers, claims, processes, _now(), is_complete=False))

    searches = [OutboxSearch(outbox, id, within) for outbox, reading in outboxes if reading.value is not None]
    await asyncio.gather(*(each.run() for each in searches))
    older = list[SourceResult]()
    later = list[SourceResult]()

    def so_far() -> list[SourceResult]:
        return [*of_id, *older, *(each.result for each in searches), *later]

    if sources.broker and survey is not None:
        older += await records_of_halts(survey, sources, _leads(id, so_far()), within)
        later += await results_of_held_keys(survey, sources, _leads(id, so_far()), within)
        later += await results_in_broker(await sources.broker(), survey, sources, _leads(id, so_far()))
    claims = await read_claims(
        sources, _claim_keys(id, sent_messages_of(_rows(so_far()), receivers), receivers), within
    )
    later.append(claims.result)
    # A handler's sends and jobs commit with its claim. Reading them after it keeps the tree from ending too early.
    if claims.by_key:
        await asyncio.gather(*(each.catch_up() for each in searches))
    if jobs is not None:
        later.append(await result_of_related_jobs(jobs, _leads(id, so_far()), within))
    unsearched = [note for _, note in sources.unread]
    if not broker and searches:
        unsearched.append("No broker is named, so dead letters were not searched.")
    later.append(SourceResult(source="broker", looked=(), unsearched=tuple(unsearched), gaps=(OUT_OF_SIGHT_TEXT,)))
    is_complete = len(searches) == len(outboxes) and not any(each.result.unsearched for each in searches)
    return _explanation(id, so_far(), statuses, Evidence(receivers, claims, processes, _now(), is_complete))


def _now() -> datetime:
    return datetime.now(UTC)


def _rows(results: Sequence[SourceResult]) -> list[MessageRow]:
    return [row for each in results for row in each.rows]


def _leads(text: str, results: Sequence[SourceResult]) -> Leads:
    rows = _rows(results)
    ids = frozenset({text, *(each.id for each in rows)})
    correlations = ids.union(each.correlation_id for each in rows)
    queues = frozenset(each.queue for each in rows if each.is_published and not each.exchange)
    times = [each.written_at or each.first_seen for each in rows]
    began_at = min(filter(None, times), default=None) if any(each.id == text for each in rows) else None
    return Leads(text, ids, correlations, queues, began_at)


def _unplaced_ids(text: str, messages: Sequence[SentMessage]) -> set[str]:
    """Return the ids that any queue may have claimed: the text, and those of events."""
    return {text, *(each.id for each in messages if each.kind == "event")}


def _claim_keys(text: str, messages: Sequence[SentMessage], receivers: Receivers) -> set[str]:
    anywhere = {claim_key(queue, id) for id in _unplaced_ids(text, messages) for queue in receivers.queues}
    return anywhere.union(visit.claim_key for message in messages for visit in message.visits)


def _sent_messages(text: str, results: Sequence[SourceResult], evidence: Evidence) -> list[SentMessage]:
    receivers = evidence.receivers
    messages = sent_messages_of(_rows(results), receivers)
    known = {visit.claim_key for message in messages for visit in message.visits}
    for id in _unplaced_ids(text, messages):
        for queue in receivers.queues:
            if claim_key(queue, id) not in known and evidence.has_claim(queue, id):
                add_claimed_visit(messages, id, queue)
    return messages


def _explanation(
    id: str, results: Sequence[SourceResult], statuses: Sequence[SourceStatus], evidence: Evidence
) -> Explanation:
    branches = [branch_of(message, evidence) for message in _sent_messages(id, results, evidence)]
    events = [event for each in results for event in each.events]
    for part in all_parts(each.part for each in branches):
        if part.outcome is not None and part.outcome.state in ("handled", "refused", "running"):
            events.append(Event(part.outcome.at, part.outcome.state, part.name, part.outcome.note, message=part.id))
    branches += [branch for each in results for branch in each.branches]
    parts = joined(branches, id)
    # A job ends without the jobs that it has enqueued, and a script may wait for that end.
    is_job = any(each.part.kind == "job" and each.part.id == id for each in branches)
    decisive = [each.part for each in branches if id in each.ids] if is_job else parts
    silent = [f"The {each.name} has not answered: {each.detail}" for each in statuses if each.state == "no answer"]
    unsearched = (*silent, *(note for each in results for note in each.unsearched))
    larger = (each.correlation_id for each in branches if id in each.ids and each.correlation_id != id)
    return Explanation(
        id=id,
        heading=heading_of(decisive, unsearched),
        tally=tally_of(parts),
        parts=parts,
        correlation_id=next(larger, None),
        events=tuple(sorted(events, key=lambda each: each.at or datetime.max.replace(tzinfo=UTC))),
        unsearched=tuple(dict.fromkeys(unsearched)),
        gaps=tuple(dict.fromkeys(gap for each in results for gap in each.gaps)),
        results=tuple(results),
        sources=tuple(dict.fromkeys(statuses)),
    )
