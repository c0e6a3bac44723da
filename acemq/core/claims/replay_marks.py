"""The mark of a failed message whose work may be done already, or cancelled. A replay moves it only by force."""

import json
import uuid
from collections.abc import Mapping

import msgspec

from acemq.core import headers as h
from acemq.core.headers import Headers, HeaderValue

NOTICE = "notice"
"""Its failure is final, and has had a notice. The detail is the queue of that notice."""
OTHER_BODY = "body"
"""A message with its id and another body was handled. The detail is the note of its own body."""
OTHER_QUEUE = "queue"
"""Another queue or reader has handled its key."""
TOO_OLD = "age"
"""Its queue has deleted claims that could have counted for it. The detail is the reader of a stream."""
LATE_REPEAT = "late"
"""It has the id and body of a claim that had ended when it was sent. The detail is the reader of a stream."""
CHANGED_RESULT = "result"
"""It is the result of a pipeline's step, and the next step would read another value."""

_FORCED_IDS = uuid.UUID("0b5f6a52-3c1d-4f0e-8a77-5d2e9c41b6f8")
"""Namespace of the ids of forced messages. With another one, two versions would give one message two ids."""

_REASONS = {
    NOTICE: "the failure was announced to {}, and that notice may have cancelled the work",
    OTHER_BODY: "a message with this id and another body was handled, so the work may be done",
    OTHER_QUEUE: "another queue or reader has handled this key, so the work may be done",
    TOO_OLD: "it is older than the claims that its queue still has, so the work may be done",
    LATE_REPEAT: "a message with this id and body was handled over a day earlier, so the work may be done",
    CHANGED_RESULT: "the step would read another value than the step before it has returned",
}
_ADVICE = {
    OTHER_BODY: (
        "If it is a repeat, purge it. If it is other work, replay it with force, which gives it a new id. To skip such "
        "repeats, leave the changing value out of the body, or pass key=lambda m: queue_and_id(m)"
    ),
    OTHER_QUEUE: (
        "If each is to do its own work, put the queue into key=, and replay it with force. If they share their keys on "
        "purpose, pass shared=True beside key=, and purge it"
    ),
    TOO_OLD: (
        "If the work is done, purge or skip it. Otherwise replay or resume it with force. To let messages wait longer, "
        "raise max_wait of the inbox"
    ),
    LATE_REPEAT: (
        "If its work is done, purge it. If it is new work, replay it with force. To decide for all such messages, "
        "pass retention= to once() or Idempotency(): a repeat is skipped within that time, and runs after it"
    ),
}


class Doubt(msgspec.Struct, frozen=True):
    """Why only a person can say whether a message may run."""

    kind: str
    detail: str = ""

    @property
    def reason(self) -> str:
        """A later version may write other kinds, which need force, too."""
        return _REASONS.get(self.kind, "the work may be done or cancelled").format(self.detail)

    @property
    def parking_text(self) -> str:
        """The reason and the next step for a message that a claim has parked."""
        return f"{self.reason}. {_ADVICE[self.kind]}"

    def header(self, failed_at: int) -> str:
        return f"{failed_at} {self.kind} {self.detail}".rstrip()

    def forced_id(self, id: str) -> str:
        """Other work needs an id of its own. It is derived, so that the duplicates of that work still run once."""
        return str(uuid.uuid5(_FORCED_IDS, json.dumps([id, self.detail]))) if self.kind == OTHER_BODY else id

    def forced_headers(self, forced_at: int) -> dict[str, HeaderValue]:
        """Return the headers by which a message passes the horizon, and a late repeat also an ended claim."""
        if self.kind not in (TOO_OLD, LATE_REPEAT):
            return {}
        headers: dict[str, HeaderValue] = {h.FORCED_AT: forced_at}
        if self.kind == LATE_REPEAT:
            headers[h.FORCED_REPEAT_AT] = forced_at
        if self.detail:
            headers[h.FORCED_FOR] = self.detail
        return headers


def doubt_of(headers: Headers) -> Doubt | None:
    """Read the mark of a dead letter. A program that does not know it may have left that of an earlier failure."""
    if h.FAILED_DOUBT not in headers:
        return None
    written_at, _, rest = (h.text(headers[h.FAILED_DOUBT]) or "").partition(" ")
    if written_at != str(h.integer(headers.get(h.FAILED_AT))):
        return None
    kind, _, detail = rest.partition(" ")
    return Doubt(kind, detail)


def name_doubts(counts: Mapping[str, int]) -> str:
    """Return the reasons of some marked messages as text. Several reasons each have their number."""
    if len(counts) == 1:
        return next(iter(counts))
    return "; ".join(f"{reason} ({count:,})" for reason, count in counts.items())
