"""Lets the backlog of a partition run although it is older than the claims of its queue, after a forced resume.

This state is in memory, like the halt. Another process knows nothing of it, and halts at the next old message.
"""

from collections.abc import Callable, Iterable
from typing import Any

from acemq.core.claims.replay_marks import TOO_OLD, Doubt
from acemq.core.envelope import first_seen_in, to_millis
from acemq.core.message import Message
from acemq.core.transport import Delivery
from acemq.engine.consuming import Decision

AGE_DOUBT = Doubt(TOO_OLD)
QUIET_SECONDS = 10
"""A partition has caught up if it has had no message from before the force for so long. No broker tells that."""


def is_too_old(decision: Decision) -> bool:
    return decision.doubt is not None and decision.doubt.kind == TOO_OLD


def is_error_of_age(error: str) -> bool:
    """Whether a halt or a held key with this error needs force. The row of a held key has only the text."""
    return error.startswith(AGE_DOUBT.reason)


class BacklogForce:
    """The forces on the messages that one partition gets from its broker. Times are milliseconds of the epoch."""

    def __init__(self, key_hash_of: Callable[[Message[Any]], int | None] | None) -> None:
        """`key_hash_of` is given with `hold_keys`."""
        self._key_hash_of = key_hash_of
        self._forced_at: dict[int | None, int] = {}
        """The time of each force, by the hash of its key. `None` stands for the whole partition."""
        self._quiet_seconds = 0

    @property
    def is_on(self) -> bool:
        return bool(self._forced_at)

    def begin(self, at: int, key_hash: int | None = None) -> None:
        self._forced_at[key_hash] = at
        self._quiet_seconds = 0

    def apply(self, message: Message[Any]) -> bool:
        """Force a message that is about to be tried, and return true, if it belongs to a forced backlog."""
        if not self._is_backlog(message.delivery):
            return False
        self._quiet_seconds = 0
        key_hash = None if self._key_hash_of is None else self._key_hash_of(message)
        at = self._forced_at.get(key_hash) or self._forced_at.get(None)
        return at is not None and force_if_older(message, at)

    def note_second(self, unsettled: Iterable[Delivery]) -> None:
        """Note a second in which the broker could deliver, and end the forces if the partition has caught up."""
        self._quiet_seconds = 0 if any(map(self._is_backlog, unsettled)) else self._quiet_seconds + 1
        if self._quiet_seconds >= QUIET_SECONDS:
            self._forced_at.clear()

    def _is_backlog(self, delivery: Delivery) -> bool:
        return self.is_on and _is_sent_by(delivery, max(self._forced_at.values()))


def force_if_older(message: Message[Any], at: int) -> bool:
    if is_older := _is_sent_by(message.delivery, at):
        message.force(at)
    return is_older


def _is_sent_by(delivery: Delivery, at: int) -> bool:
    sent_at = first_seen_in(delivery.headers)
    if sent_at is None and delivery.enqueued_at is not None:
        sent_at = to_millis(delivery.enqueued_at)
    return sent_at is not None and sent_at <= at
