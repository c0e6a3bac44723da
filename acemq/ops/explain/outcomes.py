"""Decides how a message has ended in each queue. An outcome says only what a row proves. No I/O.

A row that needs an operator counts first. Then the claim counts, if it is that of this very message. A missing claim
means "not yet" only where the handler would have left one that is still kept.
"""

from collections.abc import Container, Mapping, Sequence
from datetime import datetime, timedelta
from typing import TYPE_CHECKING

import msgspec
from msgspec.structs import replace

from acemq.codec.opaque import is_opaque
from acemq.control.messages import HaltStatus
from acemq.core.claims.claim_fingerprints import doubt_about, note_of
from acemq.core.claims.identity import Claimant
from acemq.core.claims.replay_marks import LATE_REPEAT, OTHER_BODY, doubt_of
from acemq.jobs.values import AuditRecord
from acemq.ops.attention.broker import step_for
from acemq.ops.attention.entries import NextStep
from acemq.ops.base.sources import Coverage
from acemq.ops.explain.message_rows import MessageRow
from acemq.ops.explain.parts import PartOutcome
from acemq.ops.explain.receivers import Receivers
from acemq.ops.explain.sent_messages import QueueVisit, SentMessage
from acemq.patterns.base.partition_keys import queue_of

if TYPE_CHECKING:
    from acemq.stores.sql.claims.rows import StoredClaim

_NOT_REACHED = PartOutcome("not reached", "not reached", "Not reached")
_UNSEARCHED_LETTERS: Mapping[Coverage, str] = {
    "read in part": "the dead letters were searched only in part",
    "not read": "the dead letters were not searched",
}


class Evidence(msgspec.Struct, frozen=True):
    """What is known beside the rows of the messages."""

    receivers: Receivers
    claims: Mapping[str, StoredClaim]
    read_inboxes: Sequence[object]
    """The stores of claims that have answered."""
    halts: Sequence[HaltStatus]
    silent_partitions: Container[str]
    keeps: Mapping[str | None, timedelta]
    """For how long the outboxes of each service keep a published record."""
    now: datetime
    is_complete: bool
    """Whether every outbox was searched to its end, so that a missing record means something."""
    dead_letters: Coverage
    corrections: Sequence[AuditRecord]

    def outcomes_of(self, message: SentMessage) -> list[PartOutcome]:
        """Return the outcome of each visit."""
        proven = [self._proven(visit) for visit in message.visits]
        if message.kind == "run":
            return self._of_steps(message, proven)
        is_event = message.kind == "event"
        return [
            found or self._unproven(visit, is_event=is_event)
            for visit, found in zip(message.visits, proven, strict=True)
        ]

    def has_claim(self, queue: str, id: str) -> bool:
        """Whether a claim alone shows that the queue has got a message with this id."""
        claim = self._claim_of(QueueVisit(name=queue, queue=queue, id=id))
        return claim is not None and claim.state != "expired"

    def may_have_other_body(self, visit: QueueVisit, outcome: PartOutcome) -> bool:
        """Whether the message has failed before or had another body, so that its outbox record may be out of date."""
        has_doubt = visit.failed_row is not None or outcome.state in ("refused", "other body")
        return has_doubt or self._correction_of(visit) is not None

    def service_of(self, visit: QueueVisit, outcome: PartOutcome) -> str | None:
        """Return the service that has to act next: that of a record which is not published, or that of the handler."""
        record = _latest_record(visit)
        if record is not None and not record.is_published and outcome == record.outcome:
            return record.service
        # Services on one broker all find the failed message of a third one.
        finders = {each.service for each in visit.rows if each.source != "outbox"}
        handlers = self.receivers.services_of(visit.queue)
        owners = [each for each in handlers if each in finders] or handlers
        return owners[0] if owners else finders.pop() if len(finders) == 1 else None

    def _correction_of(self, visit: QueueVisit) -> AuditRecord | None:
        of_id = (each for each in self.corrections if visit.id in each.sample)
        by_queue = ((self.receivers.declared_name(each.target.rpartition(".")[0]), each) for each in of_id)
        return next((each for queue, each in by_queue if queue == visit.queue), None)

    def _of_steps(self, message: SentMessage, proven: Sequence[PartOutcome | None]) -> list[PartOutcome]:
        last = max(at for at, visit in enumerate(message.visits) if visit.rows or proven[at])
        outcomes = list[PartOutcome]()
        for position, (visit, found) in enumerate(zip(message.visits, proven, strict=True)):
            if found is not None:
                outcomes.append(found)
            elif position < last:
                outcomes.append(PartOutcome("passed", "done", f"Passed {visit.queue}"))
            elif position == last:
                outcomes.append(self._unproven(visit))
            else:
                outcomes.append(self._after(message, message.visits[position - 1], outcomes[-1], visit))
        return outcomes

    def _after(self, message: SentMessage, previous: QueueVisit, before: PartOutcome, visit: QueueVisit) -> PartOutcome:
        """Return the outcome of a step that no row shows the run to have reached."""
        if before.level not in ("done", "unknown"):
            return _NOT_REACHED
        unknown = PartOutcome("no record", "unknown", f"No record of {visit.queue}")
        # Under `once`, a result commits with the claim. The outbox keeps it for longer than any earlier record.
        has_records = self.is_complete and any(each.source == "outbox" for each in message.rows)
        has_once = self.receivers.claiming_of(previous.queue, previous.type) is not None
        if before.level == "done" and message.is_pipeline and has_once and has_records:
            return replace(_NOT_REACHED, note=f"{previous.name} has ended the run")
        reason = self._why_unknown(visit, message.first_seen)
        return replace(unknown, note=reason or f"it has not run: {previous.name} may have ended the run, or it waits")

    def _proven(self, visit: QueueVisit) -> PartOutcome | None:
        """Return the outcome that a row of this visit shows. `None`: it has none, or is only published."""
        claim = self._claim_of(visit)
        if (failed := visit.failed_row) is not None:
            outcome = failed.outcome
            kept = [each for each in visit.rows if each.source != "outbox"]
            doubts = {doubt.kind for each in kept if (doubt := doubt_of(each.headers))}
            is_other_work = OTHER_BODY in doubts
            if claim is not None and claim.state == "handled" and outcome.level == "stopped" and not is_other_work:
                outcome = replace(outcome, note="a run with this id has committed, so a repeat is skipped")
            elif LATE_REPEAT in doubts and (ended := self.claims.get(visit.claim_key)) and ended.state == "handled":
                when = f"this id was handled at {ended.at:%Y-%m-%d %H:%M} UTC"
                outcome = replace(outcome, note="; ".join(filter(None, (outcome.note, when))))
            if outcome.stop is not None and failed.queue in self.silent_partitions:
                note = "; ".join(filter(None, (outcome.note, "no process has answered for its partition")))
                outcome = replace(outcome, note=note, stop=replace(outcome.stop, has_process=False))
            # Several services may have read the same letter.
            letters = [each for each in kept if each.source == "dead letter" and each.service == failed.service]
            if more := sum(each is not failed for each in letters):
                return replace(outcome, note="; ".join(filter(None, (outcome.note, f"and {more} more with this id"))))
            return outcome
        record = _latest_record(visit)
        claimed = None if claim is None else self._by_claim(visit, claim, record)
        if record is None or record.is_published:
            return claimed
        # A relay marks a record only after its publish, so a handler can be faster.
        is_sent = claim is not None and claimed is not None and claimed.level == "done" and _is_later(claim, record)
        return claimed if is_sent else record.outcome

    def _claim_of(self, visit: QueueVisit) -> StoredClaim | None:
        claiming = self.receivers.claiming_of(visit.queue, visit.type)
        if claiming is not None and not claiming.has_default_key:
            return None  # The program's own key for another message may look like the default key of this one.
        claim = self.claims.get(visit.claim_key)
        if claim is None or claim.ended_at is None or not visit.rows:
            return claim
        # An id may be used again after the retention, so an ended claim counts only for an earlier message.
        sent_at = max(filter(None, (each.first_seen for each in visit.rows)), default=None)
        return claim if sent_at is not None and sent_at < claim.ended_at else None

    def _by_claim(self, visit: QueueVisit, claim: StoredClaim, record: MessageRow | None) -> PartOutcome | None:
        match claim.state:
            case "expired":
                return None
            case "running":
                return PartOutcome("running", "under way", f"Running in {visit.queue}", claim.at)
            case "refused":
                is_searched = visit.queue in self.receivers.queues  # The search knows no queue by a record alone.
                return _refused(visit, claim, record, self.dead_letters if is_searched else "not read")
            case "handled":
                return self._handled(visit, claim, record)

    def _handled(self, visit: QueueVisit, claim: StoredClaim, record: MessageRow | None) -> PartOutcome:
        """The claim of an id may be that of another message with this id."""
        handled = PartOutcome("handled", "done", f"Handled in {visit.queue}", claim.at)
        if record is None or record.body is None:
            return handled
        is_later = _is_later(claim, record)
        is_comparable = claim.note is not None and not is_opaque(record.body)
        if is_comparable and claim.note == note_of(record.body):
            return handled if is_later else replace(handled, note="by an earlier send of it")
        if is_later and (correction := self._correction_of(visit)) is not None:
            note = f"handled after a correction by {correction.by}"
            return replace(handled, summary=f"Handled after a correction in {visit.queue}", note=note)
        if is_comparable:
            other = PartOutcome("other body", "unknown", f"Claimed with another body in {visit.queue}", claim.at)
            if is_later:
                note = "its claim is for another body: a message that came first, or a correction without an audit"
                return replace(other, note=note)
            forced = doubt_about(note_of(record.body)).forced_id(visit.id)
            note = (
                "an earlier message with another body has taken this id, so this one is parked when it arrives; "
                f"a replay by force gives it the id {forced}"
            )
            return replace(other, note=note, next_step=NextStep("explain", (forced,)))
        if is_later:
            return handled
        note = "its id was claimed before it was written, and the two bodies cannot be compared"
        return replace(record.outcome, note=note)

    def _unproven(self, visit: QueueVisit, *, is_event: bool = False) -> PartOutcome:
        """Return the outcome of a published message that has left no other row."""
        record = _latest_record(visit)
        assert record is not None
        reason = self._why_unknown(visit, record.written_at)
        for halt in self.halts:
            if queue_of(halt.name, halt.partition) == record.queue:
                state, waits = ("may wait", "may wait") if reason else ("held up", "waits")
                summary = f"Published, but {waits} behind the halt in {halt.name}, partition {halt.partition}"
                note = f"partition {halt.partition} is halted by message {halt.message_id}: {halt.error}"
                at, step = record.outcome.at, step_for(halt)
                return PartOutcome(state, "under way", summary, at, note, next_step=step, quoted_error=halt.error)
        if reason is not None:
            return replace(record.outcome, note=reason)
        if record.queue in self.silent_partitions:
            note = f"no process has answered for {record.queue}, so it may be halted there"
            return PartOutcome("not handled", "under way", f"Not handled in {visit.queue}", record.outcome.at, note)
        if unsearched := _UNSEARCHED_LETTERS.get(self.dead_letters):
            note = f"it may have failed, as {unsearched}"
            return PartOutcome("not handled", "under way", f"Not handled in {visit.queue}", record.outcome.at, note)
        note = "it is in its queue, runs now, or waits for a retry"
        if is_event:  # The bindings are those of today.
            note += ", unless its group began later and never got it"
        return PartOutcome("waiting", "under way", f"Not yet handled in {visit.queue}", record.outcome.at, note)

    def _why_unknown(self, visit: QueueVisit, sent_at: datetime | None) -> str | None:
        """Return why a missing claim proves nothing. `None`: it proves that the handler has not committed."""
        receivers = self.receivers
        if not receivers.has_app:
            return "without the App, its handler is not known"
        if (handler := receivers.handler_of(visit.queue, visit.type)) is None:
            return f"no handler is known; add the --app of its service, or ask that service for {visit.id}"
        if handler.is_stream:
            return "the readers of a stream are not followed"
        if (claiming := receivers.claiming_of(visit.queue, visit.type)) is None:
            return "its handler has no `once` to record its end"
        if not claiming.has_default_key:
            return "its handler claims a key of its own, which the id does not tell"
        if claiming.may_choose_tenant:
            return "its handler may claim it in the database or schema of a tenant"
        if claiming.inbox not in self.read_inboxes:
            return "the claims of its handler were not read"
        if visit.claim_key in self.claims and self.claims[visit.claim_key].state == "expired":
            return "its claim has expired, and proves nothing any more"
        if sent_at is None or self.now - sent_at >= claiming.retention + claiming.inbox.max_wait:
            return "it is so old that its claim may have been deleted"
        return None


def _latest_record(visit: QueueVisit) -> MessageRow | None:
    return next((each for each in reversed(visit.rows) if each.source == "outbox"), None)


def _is_later(claim: StoredClaim, record: MessageRow) -> bool:
    """Whether the claim was made after the record was written.

    The times come from two clocks, so a doubtful case counts as another message.
    """
    return record.written_at is None or claim.at >= record.written_at


def _refused(visit: QueueVisit, claim: StoredClaim, record: MessageRow | None, letters: Coverage) -> PartOutcome | None:
    """`None`: the refusal is that of another message with this id, and does not hold for this one."""
    assert claim.refusal is not None
    if record is not None and record.body is not None:
        claimant = Claimant(visit.queue, visit.id, record.body, record.headers, None)
        if not claim.refusal.holds_for(claimant):
            return None
    found = _UNSEARCHED_LETTERS.get(letters, "is not among the dead letters; a replay or a purge may have taken it")
    note = f"it has failed ({claim.refusal.how}), and {found}"
    return PartOutcome("refused", "stopped", f"Failed in {visit.queue}, and not handled since", claim.at, note)
