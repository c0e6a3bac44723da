"""Makes an explanation of what the sources have found. No I/O."""

from collections.abc import Iterator, Mapping, Sequence
from datetime import UTC, datetime

from msgspec.structs import replace

from acemq.core.claims.keys import claim_key
from acemq.ops.base.sources import SourceStatus
from acemq.ops.explain.headings import heading_of, tally_of
from acemq.ops.explain.history import Event, Explanation, SourceResult
from acemq.ops.explain.message_rows import MessageRow
from acemq.ops.explain.missing_parts import (
    NO_BEGINNING_TEXT,
    deleted_sends,
    lacks_beginning,
    other_subscribers,
    unlinked_sends,
    unread_halts,
)
from acemq.ops.explain.outcomes import Evidence
from acemq.ops.explain.parts import TreePart, all_parts
from acemq.ops.explain.receivers import Receivers
from acemq.ops.explain.sent_messages import SentMessage, add_claimed_visit, sent_messages_of
from acemq.ops.explain.tree import TreeBranch, branch_of, joined

OUT_OF_SIGHT_TEXT = (
    "Out of sight: other services, the sends of jobs and batches, and sends without the outbox that have not failed."
)
OWN_ID_TEXT = "A handled message of another service is found only by its own id, or in a search of both services."


def claim_keys_of(text: str, rows: Sequence[MessageRow], receivers: Receivers) -> set[str]:
    """Return the keys of all claims that could belong to the tree."""
    messages = sent_messages_of(rows, receivers)
    anywhere = {claim_key(queue, id) for id in _unplaced_ids(text, messages) for queue in receivers.queues}
    return anywhere.union(visit.claim_key for message in messages for visit in message.visits)


def explanation_of(
    id: str, results: Sequence[SourceResult], statuses: Mapping[str | None, Sequence[SourceStatus]], evidence: Evidence
) -> Explanation:
    """`statuses`: those of the sources of each service."""
    rows = [row for each in results for row in each.rows]
    branches = [branch_of(message, evidence, id) for message in _with_claimed(id, rows, evidence)]
    events = [*(event for each in results for event in each.events), *_events_of_claims(branches)]
    if len(statuses) > 1:  # Several services may have read the same row.
        events = list(dict.fromkeys(events))
    branches += _jobs(results, evidence.receivers)
    parts = joined(branches, id)
    of_id = [each for each in parts if not each.has_only_key]
    unsearched = [silence_note(name, each) for name in statuses for each in statuses[name] if each.state == "no answer"]
    unsearched += [note for each in results for note in each.unsearched]
    missing = [note for each in results for note in each.missing]
    gaps = [gap for each in results for gap in each.gaps]
    if any(each.part.kind == "job" and each.part.id == id for each in branches):
        # A job ends without the jobs that it has enqueued, and a script may wait for that end.
        heading = heading_of([each.part for each in branches if id in each.ids], unsearched)
    else:
        if not parts or lacks_beginning(id, of_id, branches, rows):
            unsearched += unread_halts(rows, evidence)
            missing += [NO_BEGINNING_TEXT] if parts else []
        else:
            missing += deleted_sends(of_id, rows, evidence)
        missing += [*unlinked_sends(of_id, evidence.receivers), *other_subscribers(rows, evidence.receivers)]
        gaps += [OUT_OF_SIGHT_TEXT] if parts else [OWN_ID_TEXT, OUT_OF_SIGHT_TEXT]
        heading = heading_of(of_id, unsearched, missing)
    larger = (each.correlation_id for each in branches if id in each.ids and each.correlation_id != id)
    return Explanation(
        id=id,
        heading=heading,
        tally=tally_of(of_id),
        parts=parts,
        correlation_id=next(larger, None),
        events=tuple(sorted(events, key=lambda each: each.at or datetime.max.replace(tzinfo=UTC))),
        unsearched=tuple(dict.fromkeys((*unsearched, *missing))),
        gaps=tuple(dict.fromkeys(gaps)),
        results=tuple(results),
        statuses={service: tuple(dict.fromkeys(each)) for service, each in statuses.items()},
    )


def _unplaced_ids(text: str, messages: Sequence[SentMessage]) -> list[str]:
    """Return the ids that any queue may have claimed: the text, those of events, and causes that have no row.

    Only the causes within the text's own correlation count. The search for a key must not gain those of its messages.
    """
    rows = [row for each in messages for row in each.rows]
    causes = {each.causation_id for each in rows if each.causation_id and each.correlation_id == text}
    causes -= {visit.id for each in messages for visit in each.visits}
    return sorted({text, *causes, *(each.id for each in messages if each.kind == "event")})


def _with_claimed(text: str, rows: Sequence[MessageRow], evidence: Evidence) -> list[SentMessage]:
    """Return the messages that have a row, and those that only a claim proves."""
    receivers = evidence.receivers
    messages = sent_messages_of(rows, receivers)
    for id in _unplaced_ids(text, messages):
        for queue in [each for each in receivers.queues if evidence.has_claim(each, id)]:
            if all(visit.claim_key != claim_key(queue, id) for each in messages for visit in each.visits):
                add_claimed_visit(messages, id, queue, receivers)
    return messages


def _events_of_claims(branches: Sequence[TreeBranch]) -> Iterator[Event]:
    for part in all_parts(each.part for each in branches):
        if part.outcome is not None and part.outcome.state in ("handled", "refused", "running"):
            yield Event(part.outcome.at, part.outcome.state, part.name, part.outcome.note, message=part.id)


def _jobs(results: Sequence[SourceResult], receivers: Receivers) -> list[TreeBranch]:
    """Return each job once. In a store that services share, it belongs to the one that has its task."""

    def owned(job: TreePart) -> TreePart:
        return replace(job, service=receivers.service_of_task(job.name, job.service))

    by_id = {branch.part.id: branch for each in results for branch in each.branches}
    return [replace(each, part=owned(each.part)) for each in by_id.values()]


def silence_note(service: str | None, source: SourceStatus) -> str:
    owner = "" if service is None else f" of service {service}"
    return f"The {source.name}{owner} has not answered: {source.detail}"
