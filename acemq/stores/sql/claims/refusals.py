"""How the table of claims remembers that `once` has refused a message.

A refusal takes the row of the message's claim. So a duplicate meets it in the statement that makes its claim, and a
good message needs no further one. The row has the state `REFUSED`, and its `expires_at` is the negative of its end.
"""

import msgspec
from msgspec.structs import asdict

from acemq.codec.opaque import is_opaque
from acemq.core.claims.identity import (
    Action,
    Claimant,
    Ending,
    Later,
    OnceRefusal,
    Send,
    action_for,
    compare,
)
from acemq.core.routes import is_result_of_step


class StoredRefusal(msgspec.Struct, frozen=True, array_like=True):
    """What the column `fingerprint` holds of a refused message, as a JSON array. MySQL has 255 bytes for it.

    Version 0.5 has written the first five fields, and 0.6 the first nine. Readers ignore further ones, so add fields
    only at the end.
    """

    how: str
    returns: int
    queue: str
    id: str
    body: str
    first_seen: int | None = None
    """`None`: version 0.5 has written this record."""
    replayed_at: int = 0
    is_decided: bool = True
    faults: tuple[str, ...] = ()
    content: str = ""

    @staticmethod
    def of(claimant: Claimant, refusal: OnceRefusal) -> StoredRefusal:
        is_decided = refusal.ending is Ending.DECISION
        return StoredRefusal(refusal.how, is_decided=is_decided, faults=refusal.faults, **asdict(Send.of(claimant)))

    @staticmethod
    def read(stored: bytes) -> StoredRefusal:
        return msgspec.json.decode(stored, type=StoredRefusal)

    def __bytes__(self) -> bytes:
        return msgspec.json.encode(self)

    @property
    def refusal(self) -> OnceRefusal:
        return OnceRefusal(self.how, Ending.DECISION if self.is_decided else Ending.LAST_ATTEMPT, self.faults)

    def holds_for(self, claimant: Claimant) -> bool:
        """Whether this message must be refused, too."""
        if self.first_seen is None:
            return self._holds_in_first_format(Send.of(claimant))
        return action_for(self._compare(claimant, self.first_seen), after=self.refusal.ending) is Action.REFUSE

    def is_sent_again_as(self, claimant: Claimant) -> bool:
        """Whether a message that may run is a new send of the refused one. A record of version 0.5 cannot tell."""
        later = Send.of(claimant)
        if self.first_seen is None or (later.queue, later.id) != (self.queue, self.id):
            return False
        return self._compare(claimant, self.first_seen) is not Later.REPLAY

    def _compare(self, claimant: Claimant, first_seen: int) -> Later:
        refused = Send(self.returns, self.queue, self.id, self.body, first_seen, self.replayed_at, self.content)
        return compare(claimant, refused, copies_may_vary=_may_vary(claimant))

    def _holds_in_first_format(self, later: Send) -> bool:
        """Such a record cannot tell a copy from a new send, or a skip from a last attempt."""
        is_same_message = later.id == self.id or later.body == self.body
        return is_same_message and later.queue == self.queue and later.returns <= self.returns


def _may_vary(claimant: Claimant) -> bool:
    """A step that runs a second time keeps the envelope, but encrypts its result anew, or computes another one."""
    return is_opaque(claimant.body) or is_result_of_step(claimant.headers)
