"""What acemq asks of a store of claims for one message, and the answer of its own store in a database."""

from collections.abc import Callable
from datetime import timedelta
from typing import Any, NamedTuple, Protocol, cast

import msgspec

from acemq.core.claims.arrivals import MessageArrival
from acemq.core.claims.claim_fingerprints import PlainHashes
from acemq.core.claims.idempotency import PUT_BACK_AFTER, IdempotencyClaim, IdempotencyStore
from acemq.core.claims.identity import Claimant, OnceRefusal
from acemq.core.claims.keys import LegacyForm, LegacyKey


class Lookup(NamedTuple):
    """A query for one value that the statement of a claim may include, which saves a round trip."""

    sql: str
    parameters: dict[str, object]


class RepeatCheck(msgspec.Struct, frozen=True):
    """The body of a message, by which an ended claim of its id knows it for a late repeat."""

    note: bytes | None
    """`None`: the body is not known, or the program's own fingerprint stands for it."""
    plain_hashes: PlainHashes | None


class ClaimRequest(msgspec.Struct, frozen=True):
    """The claim of one key, with all that is known of its message."""

    key: str
    legacy: LegacyKey | None = None
    arrival: MessageArrival | None = None
    """`None`: the program claims the key itself, so the claim ends by the clock."""
    claimant: Claimant | None = None
    """`once` gives this, so that the store can tell a duplicate of a refused message from its replay."""
    repeat_check: RepeatCheck | None = None
    """Given under the default key and without `retention=`."""
    lookup: Callable[[Any], Lookup | None] | None = None
    """`once` gives this for a handler with a gate. It gets the connection of the claim."""
    mark: tuple[int, int] = (0, 0)
    """The numbers by which the watch of a database finds the transaction behind a pooler."""


class OnceClaim(IdempotencyClaim, frozen=True):
    """The answer to a `ClaimRequest`."""

    refusal: OnceRefusal | None = None
    """The refusal that holds for the claimant."""
    note: bytes | None = None
    """The `Claimant.note` of the message that was handled under this key."""
    schema: str | None = None
    """The schema of the tenant whose table has the claim."""
    has_found_nothing: bool = False
    """Whether the `Lookup` of the request was made, and has given NULL."""
    is_sent_again: bool = False
    """Whether the claim has replaced the refusal of an earlier send with this id. A replay does not count."""


class LateRepeat(OnceClaim, frozen=True):
    """The answer for a message with the id and body of a claim that had ended when it was sent. That claim stays."""


class TooOld(IdempotencyClaim, frozen=True):
    """The answer for a message whose earlier claim may have been deleted. The store has released the new one."""


class ClaimsMessages(Protocol):
    """A store whose claims count for each message that was sent before their end, however late it arrives."""

    original_methods: tuple[object, ...]
    """The function `claim`. If a subclass or a wrapper replaces it, `claim_message` is not called."""

    async def claim_message(
        self, request: ClaimRequest, /, *, lease: timedelta, fingerprint: bytes | None
    ) -> IdempotencyClaim: ...


async def claim_in(
    store: IdempotencyStore, request: ClaimRequest, *, lease: timedelta, fingerprint: bytes | None
) -> IdempotencyClaim:
    """Claim a key with a lease, unless the store has a claim of the same work under its legacy form."""
    if getattr(store.claim, "__func__", None) in getattr(store, "original_methods", ()):
        return await cast("ClaimsMessages", store).claim_message(request, lease=lease, fingerprint=fingerprint)
    if (legacy := request.legacy) is not None and legacy.form is LegacyForm.STEP:
        # The port has no way to read, so this claims and lets go. Without the fingerprint: another pipeline that looks
        # at the same moment would be a conflict.
        earlier = await store.claim(legacy.key, lease=PUT_BACK_AFTER)
        if earlier.answer == "duplicate" and fingerprint is not None:
            earlier = await store.claim(legacy.key, lease=PUT_BACK_AFTER, fingerprint=fingerprint)
        if earlier.answer != "claimed":
            return earlier
        await store.release(legacy.key, earlier.token)
    return await store.claim(request.key, lease=lease, fingerprint=fingerprint)
