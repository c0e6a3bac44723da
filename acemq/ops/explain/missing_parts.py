"""Why a tree may lack parts although each source has answered. No I/O.

Only its outbox record links a message to its cause. A claim outlives that record, and a tree of claims looks done.
"""

from collections.abc import Iterator, Sequence

from acemq.control.messages import plain
from acemq.ops.explain.message_rows import MessageRow
from acemq.ops.explain.outcomes import Evidence
from acemq.ops.explain.parts import TreePart, all_parts
from acemq.ops.explain.receivers import Receivers
from acemq.ops.explain.tree import TreeBranch

NO_BEGINNING_TEXT = (
    "No outbox record is known to begin this tree, so parts may be missing. "
    "An outbox deletes a published record after a time."
)
JOB_SENDS_TEXT = "A job passes no id to the messages that it sends, so these may be missing."
BATCH_SENDS_TEXT = "A batch handler passes no id to the messages that it sends, so these may be missing."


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
