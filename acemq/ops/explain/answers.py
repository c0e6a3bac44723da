"""Makes an explanation of what the sources have found. No I/O.

A tree may lack parts although each source has answered, because only its outbox record links a message to its cause. A
claim outlives that record, and a tree of claims looks done.
"""

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from datetime import UTC, datetime

from msgspec.structs import replace

from acemq.control.messages import plain
from acemq.core.claims.keys import claim_key
from acemq.ops.base.sources import SourceStatus
from acemq.ops.base.wording import counted
from acemq.ops.explain.history import Event, Explanation, SourceResult, Standing
from acemq.ops.explain.message_rows import MessageRow
from acemq.ops.explain.outcomes import Evidence
from acemq.ops.explain.parts import DISCARDED_REPEAT, PartOutcome, TreePart, all_parts
from acemq.ops.explain.receivers import Receivers
from acemq.ops.explain.sent_messages import SentMessage, add_claimed_visit, sent_messages_of
from acemq.ops.explain.tree import TreeBranch, branch_of, joined
from acemq.ops.processes.broker_survey import tells_of_silence

OUT_OF_SIGHT_TEXT = (
    "Out of sight: other services, the sends of jobs and batches, and sends without the outbox that have not failed."
)
OWN_ID_TEXT = "A handled message of another service is found only by its own id, or in a search of both services."

_ORDER = ("stopped", "under way", "dropped", "unknown", "done", "not reached")
_MAX_NAMES = 3
_NOUNS = ("dead letter", "duplicate", DISCARDED_REPEAT)
NO_BEGINNING_TEXT = (
    "No outbox record is known to begin this tree, so parts may be missing. "
    "An outbox deletes a published record after a time."
)
JOB_SENDS_TEXT = "A job passes no id to the messages that it sends, so these may be missing."
BATCH_SENDS_TEXT = "A batch handler passes no id to the messages that it sends, so these may be missing."


def claim_keys_of(text: str, rows: Sequence[MessageRow], receivers: Receivers) -> set[str]:
    """Return the keys of all claims that could belong to the tree."""
    messages = sent_messages_of(rows, receivers)
    anywhere = {claim_key(queue, id) for id in _unplaced_ids(text, messages) for queue in receivers.queues}
    return anywhere.union(visit.claim_key for message in messages for visit in message.visits)


def explanation_of(
    id: str, results: Sequence[SourceResult], statuses: Mapping[str | None, Sequence[SourceStatus]], evidence: Evidence
) -> Explanation:
    """Make the explanation. `statuses`: those of the sources of each service."""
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


# The heading: the answer in two sentences


def heading_of(parts: Sequence[TreePart], unsearched: Collection[str], missing: Collection[str] = ()) -> Standing:
    """Return the answer.

    Work that has stopped comes before work that is under way or has ended.

    `unsearched`: notes on places that were not searched. `missing`: reasons why the tree may have further parts.
    """
    reached = [each for each in _outcomes(parts) if each.level != "not reached"]
    reached = [each for each in reached if each.state != DISCARDED_REPEAT] or reached
    if not reached:
        return Standing("unknown", "Not found, but a part was not searched" if unsearched else "No record of this id")
    level = min((each.level for each in reached), key=_ORDER.index)
    worst = [each for each in reached if each.level == level]
    latest = max([each for each in worst if each.state != "delayed"] or worst, key=_recency)
    if level == "stopped":
        others = sum(each.summary != latest.summary for each in worst)
        more = f", and stopped in {counted(others, 'other part')}" if others else ""
        return Standing("stopped", latest.summary + more, latest.at)
    doubt = _doubt(level, unsearched, missing)
    text = latest.summary
    link = "and" if ", but " in latest.summary else "but"
    has_done = any(each.level == "done" for each in reached)
    if level == "done" and len(parts) == 1 and parts[0].kind == "job" and parts[0].outcome:
        text = parts[0].outcome.summary
    elif level == "done" and doubt:
        text = "No open part was found"
    elif level == "done" and len(reached) > 1:
        text = "Handled"
    elif level == "unknown" and has_done and all(each.state != "other body" for each in worst):
        start = "No end" if doubt else "Done, except that no end"
        text = f"{start} is recorded for {_unknown_among(parts)}"
        link = "and"
    elif latest.state == "delayed" and has_done and not doubt and all(each.level != "unknown" for each in reached):
        text = f"Done so far, with {counted(len(worst), 'part')} due later"
    if doubt:
        return Standing("unknown", f"{text}, {link} {doubt}")
    return Standing("under way" if level == "under way" else "ended", text, latest.at)


def _doubt(level: str, unsearched: Collection[str], missing: Collection[str]) -> str:
    # Processes could only tell of a halt, and work that is done has none.
    if any(level != "done" or not tells_of_silence(each) for each in unsearched):
        return "a part was not searched"
    return "parts may be missing" if missing else ""


def tally_of(parts: Sequence[TreePart]) -> str:
    """Count the parts by their states, as in "6 parts: 1 dead letter, 5 handled". A single one needs no count."""
    outcomes = sorted(_outcomes(parts), key=lambda each: _ORDER.index(each.level))
    if len(outcomes) < 2:
        return ""
    states = Counter(each.state for each in outcomes)
    counts = (counted(count, state) if state in _NOUNS else f"{count:,} {state}" for state, count in states.items())
    return f"{counted(len(outcomes), 'part')}: {', '.join(counts)}"


def _unknown_among(parts: Sequence[TreePart]) -> str:
    names = list(
        dict.fromkeys(each.name for each in all_parts(parts) if each.outcome and each.outcome.level == "unknown")
    )
    others = len(names) - _MAX_NAMES
    return ", ".join(names[:_MAX_NAMES]) + (f" and {others:,} more" if others > 0 else "")


def _outcomes(parts: Sequence[TreePart]) -> list[PartOutcome]:
    return [each.outcome for each in all_parts(parts) if each.outcome is not None]


def _recency(outcome: PartOutcome) -> tuple[bool, datetime]:
    """A held key or a halt lasts until now, so it counts as later than any dead letter."""
    return outcome.stop is not None, outcome.at or datetime.min.replace(tzinfo=UTC)


# Missing parts


def lacks_beginning(
    text: str, roots: Sequence[TreePart], branches: Sequence[TreeBranch], rows: Sequence[MessageRow]
) -> bool:
    """Whether the tree may have had earlier parts.

    Only a record with the text as its own id is known to be the first. Any send may use a correlation id or key again.
    """
    recorded = {each.id for each in rows if each.source == "outbox"}
    root_ids = {each.id for each in roots}
    named = [each for each in branches if each.part.id in root_ids and each.names(text)]
    if not any(text in each.ids for each in named):
        return True
    for branch in named:
        has_lost_cause = text not in branch.ids and any(branch.causes[:1])
        if has_lost_cause or branch.part.id not in recorded:
            return True
    return False


def unlinked_sends(roots: Sequence[TreePart], receivers: Receivers) -> Iterator[str]:
    """Name the work whose messages have no cause. Until it is done, it keeps the tree open by itself."""
    for part in all_parts(roots):
        if part.outcome is None or part.outcome.level != "done":
            continue
        if part.kind == "job":
            yield JOB_SENDS_TEXT
        elif (handler := receivers.handler_of(part.name, None)) is not None and handler.takes_batches:
            yield BATCH_SENDS_TEXT


def deleted_sends(roots: Sequence[TreePart], rows: Sequence[MessageRow], evidence: Evidence) -> Iterator[str]:
    """Name each service whose outbox may have deleted what its handlers have sent. Each has a `keep` of its own."""
    for service, keep in evidence.keeps.items():
        own = (each.outcome for each in all_parts(roots) if each.service == service and each.outcome)
        first = min((each.at for each in own if each.at and each.state == "handled"), default=None)
        if first is None or evidence.now - first < keep:
            continue
        # An outbox deletes by age, so it still has each record that is younger than one that was found.
        kept = (each.written_at or each.outcome.at for each in rows if each.service == service and each.is_published)
        if not any(at is not None and at <= first for at in kept):
            outbox = "The outbox" if service is None else f"The outbox of {service}"
            yield f"{outbox} deletes a published record after a time, so what its handlers have sent may be missing."


def other_subscribers(rows: Sequence[MessageRow], receivers: Receivers) -> Iterator[str]:
    """The process of another service names its queues, but not the events that they get."""
    for exchange in dict.fromkeys(each.exchange for each in rows if each.exchange):
        if receivers.has_app and (queues := receivers.unknown_groups_of(exchange)):
            yield f"Another service may get the events of {exchange} in {', '.join(queues)}; add its --app."


def unread_halts(rows: Sequence[MessageRow], evidence: Evidence) -> Iterator[str]:
    """The status of a halt has no correlation id, so without a record nothing links it to the tree."""
    known = {plain(each.id) for each in rows}
    for halt in evidence.halts:
        if halt.message_id not in known:
            yield f"Partition {halt.partition} of {halt.name} is halted, and its messages were not searched."
