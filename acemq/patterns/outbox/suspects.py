"""Finds an outbox record that may cause its own timeouts, such as one that is too large for a slow link.

One timeout says nothing about a record. It becomes a *suspect* when it has timed out twice, and the broker has
confirmed others on the same route after each time. The relay sends a suspect alone, so that no other fails with it.

While others keep passing a suspect, its timeouts are no outage of the destination, and its pauses grow. It uses no
attempt, because an unreliable broker also makes suspects of healthy records. Only an operator gives it up.
"""

from collections import Counter
from collections.abc import Sequence
from datetime import timedelta

from acemq._util.dicts import drop_oldest
from acemq.core.transport import Published, PublishResult
from acemq.patterns.outbox.outages import OUTAGE_PAUSE, is_outage
from acemq.stores import OutboxRecord

TIMES_PASSED_UNTIL_SUSPECT = 2
MAX_DOUBLINGS = 5
MAX_REMEMBERED_RECORDS = 1_000


class RelaySuspects:
    """The records that one relay has sent without getting an answer."""

    def __init__(self) -> None:
        self._unanswered: dict[str, tuple[str, str]] = {}
        """The exchange and routing key of each record that no other has passed since its last try."""
        self._times_passed = Counter[str]()

    def among(self, records: Sequence[OutboxRecord]) -> list[OutboxRecord]:
        if not self._times_passed:
            return []
        return [record for record in records if self._times_passed[record.id] >= TIMES_PASSED_UNTIL_SUSPECT]

    def fails_alone(self, record: OutboxRecord, result: PublishResult) -> bool:
        """Whether a suspect has no answer, though others had one since its last try. Ask before you call `note`."""
        return _is_unanswered(result) and bool(self.among([record])) and record.id not in self._unanswered

    def pause_of(self, suspect: OutboxRecord) -> timedelta:
        doublings = self._times_passed[suspect.id] - TIMES_PASSED_UNTIL_SUSPECT
        return OUTAGE_PAUSE * 2.0 ** min(doublings, MAX_DOUBLINGS)

    def note(self, records: Sequence[OutboxRecord], results: Sequence[PublishResult]) -> None:
        tried = list(zip(records, results, strict=False))
        if self._unanswered or self._times_passed:
            self._note_confirmed([record for record, result in tried if result.outcome is Published.ROUTED])
        for record, result in tried:
            if result.error is not None and _is_unanswered(result):
                self._unanswered[record.id] = record.exchange, record.routing_key
        drop_oldest(self._unanswered, keep=MAX_REMEMBERED_RECORDS)
        drop_oldest(self._times_passed, keep=MAX_REMEMBERED_RECORDS)

    def _note_confirmed(self, records: Sequence[OutboxRecord]) -> None:
        routes = {(record.exchange, record.routing_key) for record in records}
        for id in [id for id, route in self._unanswered.items() if route in routes]:
            del self._unanswered[id]
            self._times_passed[id] += 1
        for record in records:
            self._times_passed.pop(record.id, None)


def _is_unanswered(result: PublishResult) -> bool:
    return result.outcome is Published.FAILED and is_outage(result)
