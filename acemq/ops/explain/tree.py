"""Joins the messages and the jobs to a tree, by their causation and correlation ids. No I/O."""

from collections import defaultdict, deque
from collections.abc import Iterable, Mapping, Sequence
from datetime import UTC, datetime
from typing import Literal

import msgspec
from msgspec.structs import replace

from acemq.core import headers as h
from acemq.core.claims.failure_notices import noticed_failure
from acemq.ops.explain.message_rows import MessageRow
from acemq.ops.explain.outcomes import Evidence
from acemq.ops.explain.parts import PartOutcome, TreePart, all_parts
from acemq.ops.explain.sent_messages import QueueVisit, SentMessage
from acemq.ops.messages.excerpts import ENCRYPTED_TEXT, excerpt, whole_body

MAX_DEPTH = 20
"""Work below this depth begins a tree of its own. A message that sends itself again makes a chain without an end."""

type _Kind = Literal["message", "notice", "subscriber", "step"]
_KINDS_OF_MEMBERS: dict[str, _Kind] = {"run": "step", "event": "subscriber"}


class TreeBranch(msgspec.Struct, frozen=True, eq=False):
    """A part, and the ids by which it finds its cause."""

    part: TreePart
    causes: tuple[str | None, ...]
    """Ids of what may have caused it, the nearest first."""
    correlation_id: str
    ids: frozenset[str]
    """The ids that its own effects name."""
    failed_in: str | None = None
    """For a notice, the queue of the failure."""
    queues: tuple[str, ...] = ()
    """The queue of each of its steps or subscribers."""
    outbox_key: tuple[str, str] | None = None
    """The queue and the key of a message that an outbox has kept in order."""

    def names(self, id: str) -> bool:
        """Whether it has this id as its own, as its correlation id or as its cause."""
        return id in (*self.ids, self.correlation_id, *self.causes)


def branch_of(message: SentMessage, evidence: Evidence, text: str) -> TreeBranch:
    """`text`: the one that was searched for. A message without any row has that id, or belongs to that correlation."""
    first = _with_headers(message.rows)
    failed_in = None if first is None else h.text(noticed_failure(first.headers).get(h.FAILED_QUEUE))
    single: _Kind = "message" if failed_in is None else "notice"
    kind = _KINDS_OF_MEMBERS.get(message.kind, single)
    members = [
        replace(_part(kind, visit, outcome, evidence), service=evidence.service_of(visit, outcome))
        for visit, outcome in zip(message.visits, evidence.outcomes_of(message), strict=True)
    ]
    causes: tuple[str | None, ...]
    if first is not None:
        causes, correlation_id = (first.causation_id, first.correlation_id), first.correlation_id
    else:
        causes, correlation_id = ((), message.id) if message.rows else ((text, text), text)
    return TreeBranch(
        members[0] if message.kind == "message" else _group(message, members),
        causes=causes,
        correlation_id=correlation_id,
        ids=frozenset({message.id, *(visit.id for visit in message.visits)}),
        failed_in=failed_in and evidence.receivers.declared_name(failed_in),
        queues=() if message.kind == "message" else tuple(visit.queue for visit in message.visits),
        outbox_key=(message.name, first.key) if first and first.source == "outbox" and first.key is not None else None,
    )


def _with_headers(rows: Iterable[MessageRow]) -> MessageRow | None:
    return next((each for each in rows if each.headers), None)


def _part(kind: _Kind, visit: QueueVisit, outcome: PartOutcome, evidence: Evidence) -> TreePart:
    """Show the body of the row that has failed, which may differ from that in the outbox."""
    records = (each for each in reversed(visit.rows) if each.source == "outbox")
    shown = next((each for each in (visit.failed_row, *records) if each and each.body is not None), None)
    times = (each.written_at for each in visit.rows) if kind == "step" else map(_sent_at, visit.rows)
    part = TreePart(
        kind=kind,
        name=visit.name,
        id=visit.id,
        key=next((each.key for each in visit.rows if each.key is not None), None),
        began_at=min(filter(None, times), default=None),
        outcome=outcome,
    )
    if shown is None or shown.body is None:
        return part
    body = None if outcome.stop is None else whole_body(shown.body, shown.content_type, is_cut=shown.is_cut)
    is_as_sent = shown.source == "outbox" and evidence.may_have_other_body(visit, outcome)
    return replace(part, payload=excerpt(shown.body, shown.content_type), body=body, is_as_sent=is_as_sent)


def _sent_at(row: MessageRow) -> datetime | None:
    return row.written_at or row.first_seen


def _group(message: SentMessage, members: list[TreePart]) -> TreePart:
    if message.kind == "run":
        began_at = members[0].began_at or message.first_seen
        members[0] = replace(members[0], began_at=began_at)
        whole = TreePart(kind="run", name=message.name, id=message.id, payload=members[0].payload, began_at=began_at)
        whole = replace(whole, is_as_sent=members[0].is_as_sent)
    else:
        sent = next(each for each in message.rows if each.exchange)
        payload = None if sent.body is None else excerpt(sent.body, sent.content_type)
        whole = TreePart(
            kind="event", name=message.name, id=message.id, key=sent.key, payload=payload, began_at=sent.written_at
        )
        has_other_body = any(each.is_as_sent or each.payload not in (None, payload) for each in members)
        whole = replace(whole, service=sent.service, is_as_sent=has_other_body)
        if not members:
            note = f"no subscriber is known; add the --app of their services, or ask those for {message.id}"
            return replace(whole, outcome=replace(sent.outcome, note=note) if sent.is_published else sent.outcome)
    above = whole.payload, whole.is_as_sent
    shown = (replace(each, payload=None) if (each.payload, each.is_as_sent) == above else each for each in members)
    return replace(whole, parts=tuple(replace(each, key=None) if each.key == whole.key else each for each in shown))


def joined(branches: Sequence[TreeBranch], text: str) -> tuple[TreePart, ...]:
    """Return the roots of what a search for `text` has found. `branches` has an outbox's messages in their order."""
    branches = _in_order(branches)
    by_id = defaultdict[str, list[TreeBranch]](list)
    for branch in branches:
        for id in branch.ids:
            by_id[id].append(branch)
    causes = {each: _cause_of(each, by_id) or _first_message(each, branches, text) for each in branches}
    parents = {each: parent for each, parent in causes.items() if parent is not None}
    children = defaultdict[TreeBranch, list[TreeBranch]](list)
    for branch, parent in parents.items():
        children[parent].append(branch)
    placed = set[TreeBranch]()

    def grown(branch: TreeBranch, depth: int) -> TreePart:
        placed.add(branch)
        members = list(branch.part.parts)
        caused = list[TreePart]()
        for child in children[branch] if depth < MAX_DEPTH else ():
            if child in placed:
                continue
            part = grown(child, depth + 1)
            if child.failed_in in branch.queues:
                at = branch.queues.index(child.failed_in)
                members[at] = replace(members[at], parts=(*members[at].parts, part))
            else:
                caused.append(part)
        return replace(branch.part, parts=(*members, *caused))

    # What is left after the true roots lies too deep, or in a circle of ids that a program has given.
    roots = [(each, grown(each, 0)) for each in sorted(branches, key=parents.__contains__) if each not in placed]
    beside = {branch: found for branch, _ in roots if (found := _messages_beside(branch, branches))}
    jobs = [(each, _only_related(part, each.correlation_id, beside[each])) for each, part in roots if each in beside]
    shown = [*(root for root in roots if root[0] not in beside), *((each, part) for each, part in jobs if part)]
    correlations = {each.correlation_id for each in branches if each.names(text)}
    of_id = [part for each, part in shown if not correlations or each.correlation_id in correlations]
    of_key = [part for each, part in shown if correlations and each.correlation_id not in correlations]
    return (*of_id, *(replace(each, has_only_key=True) for each in of_key))


def _in_order(branches: Sequence[TreeBranch]) -> list[TreeBranch]:
    """Sort by time. But a sender takes its time before it locks the key, so the outbox decides within a key."""
    of_key = defaultdict[object, deque[TreeBranch]](deque)
    for branch in branches:
        of_key[branch.outbox_key].append(branch)
    by_time = sorted(branches, key=lambda each: each.part.began_at or datetime.min.replace(tzinfo=UTC))
    return [each if each.outbox_key is None else of_key[each.outbox_key].popleft() for each in by_time]


def _messages_beside(job: TreeBranch, branches: Sequence[TreeBranch]) -> list[TreeBranch]:
    """Return the messages that have the correlation id of a job, which names no nearer cause."""
    if job.part.kind != "job":
        return []
    return [each for each in branches if each.correlation_id == job.correlation_id and each.part.kind != "job"]


def _only_related(job: TreePart, correlation_id: str, messages: Sequence[TreeBranch]) -> TreePart | None:
    """Return a job that any message of its correlation may have enqueued. `None`: it is done, and none of these has."""
    assert job.outcome is not None
    assert job.began_at is not None
    runs = (_earliest_run(each) for each in all_parts(branch.part for branch in messages))
    if job.outcome.level == "done" and job.key is None and all(at is None or at > job.began_at for at in runs):
        return None
    return replace(job, outcome=replace(job.outcome, note=f"it only shares the correlation id {correlation_id}"))


def _earliest_run(part: TreePart) -> datetime | None:
    """Return the time from which its handler may have committed something."""
    if part.outcome is None or part.outcome.level not in ("done", "unknown"):
        return None
    return (part.at if part.outcome.level == "done" else None) or part.began_at


def _cause_of(branch: TreeBranch, by_id: Mapping[str, list[TreeBranch]]) -> TreeBranch | None:
    """An id that several parts have does not tell which of them was the cause."""
    for id in branch.causes:
        found = [] if id is None or id in branch.ids else by_id.get(id, [])
        if len(found) > 1:
            found = [each for each in found if each.part.name == branch.failed_in]
        if found:
            return found[0]
    return None


def _first_message(effect: TreeBranch, branches: Sequence[TreeBranch], text: str) -> TreeBranch | None:
    """Return the message with which the correlation id of a job, or of a message with an unknown cause, has begun.

    Only a search for that id has all candidates.
    """
    correlated = [each for each in branches if each.correlation_id == text]
    firsts = [each for each in correlated if each.part.kind != "job" and each.causes and each.causes[0] is None]
    is_effect = effect in correlated and effect not in firsts and text not in effect.ids
    return firsts[0] if is_effect and len(firsts) == 1 else None


def without_bodies(parts: Sequence[TreePart], *, hides_keys: bool = False) -> tuple[TreePart, ...]:
    """A key may be taken from an encrypted payload, and other parts may share it. Such a tree shows no keys."""
    hides_keys = hides_keys or any(each.payload == ENCRYPTED_TEXT for each in all_parts(parts))
    return tuple(
        replace(
            each,
            key=None if hides_keys else each.key,
            payload=None,
            body=None,
            parts=without_bodies(each.parts, hides_keys=hides_keys),
        )
        for each in parts
    )
