"""The texts that tell an operator about an error. No error becomes a response 500."""

import msgspec
from starlette.exceptions import HTTPException

from acemq.deck.access import log
from acemq.deck.fields import WrongField
from acemq.deck.formats import cut, sentence
from acemq.errors import AcemqError, ConfigurationError, EncodeError, JobError, UnknownQueueError, UnknownScheduleError
from acemq.ops.base.sources import reason_of

MAX_REASON_CHARACTERS = 1_000
_HEADINGS = {403: "No access", 404: "Not found", 503: "No answer"}


class Trouble(msgspec.Struct, frozen=True):
    status: int
    reason: str
    field: str | None = None

    @property
    def heading(self) -> str:
        return _HEADINGS.get(self.status, "Refused")


def trouble_of(error: Exception, seconds: float | None = None) -> Trouble:
    """`seconds`: how long the request has waited."""
    if isinstance(error, HTTPException):
        field = error.field if isinstance(error, WrongField) else None
        return Trouble(error.status_code, sentence(cut(error.detail, MAX_REASON_CHARACTERS)), field)
    reason = sentence(cut(reason_of(error, seconds), MAX_REASON_CHARACTERS))
    if isinstance(error, UnknownQueueError | UnknownScheduleError):
        return Trouble(404, reason)
    if isinstance(error, ConfigurationError | EncodeError):
        return Trouble(400, reason)
    if isinstance(error, JobError):
        return Trouble(409, reason)
    if not isinstance(error, AcemqError | OSError):  # It is a driver's error from an outbox, or a bug in acemq.
        log.error("a request to the Deck has failed: %s", reason, exc_info=error)
    return Trouble(503, reason)
