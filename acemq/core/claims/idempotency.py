"""The port to a store of idempotency claims, with the options and requests by which acemq uses one."""

from collections.abc import Callable
from datetime import timedelta
from hashlib import sha256
from typing import TYPE_CHECKING, Any, Literal, NamedTuple, Protocol, cast, runtime_checkable

import msgspec

from acemq._util.inspection import check_plain_function, implements
from acemq.core.claims.arrivals import MessageArrival
from acemq.core.claims.claim_fingerprints import KeyKind, PlainHashes
from acemq.core.claims.identity import Claimant, OnceRefusal
from acemq.core.claims.keys import LegacyForm, LegacyKey, kind_of_key, queue_and_id
from acemq.core.clock import Duration, convert_durations
from acemq.core.marks import without_marks
from acemq.core.message import Message
from acemq.errors import ConfigurationError

MAX_STORE_CALL_SECONDS = 30.0
"""Time limit of a call to an idempotency store, or to the database that holds its claims."""
CLAIM_LEASE = timedelta(minutes=5)
IN_ORDER_CLAIM_LEASE = timedelta(seconds=30)
"""Default lease in an ordered queue or a stream. After a crash, all later messages wait for its end."""
RETENTION = timedelta(hours=24)
PUT_BACK_AFTER = timedelta(seconds=5)
"""These three defaults are those of fixtures/wire/CONTRACT.md section 13."""
_UNSET_LEASE = timedelta(seconds=CLAIM_LEASE.total_seconds())
"""Equal to `CLAIM_LEASE`. Its identity tells that the caller has given no lease."""
UNSET_RETENTION = timedelta(seconds=RETENTION.total_seconds())
"""Equal to `RETENTION`. Its identity tells that the caller has given no retention."""


class IdempotencyClaim(msgspec.Struct, frozen=True):
    """Result of claiming an idempotency key."""

    answer: Literal["claimed", "duplicate", "in_progress"]
    """claimed: the caller may handle the message. duplicate: it was handled. in_progress: another consumer is handling
    it, and its lease still runs."""
    token: int = 0
    """Fencing token of a claim that was made; it grows with every claim of the key."""


@runtime_checkable
class IdempotencyStore(Protocol):
    """Remembers which messages were handled and which are being handled, by the clock of the store."""

    async def claim(self, key: str, /, *, lease: timedelta, fingerprint: bytes | None = None) -> IdempotencyClaim:
        """Claim the key, unless another consumer holds it or has confirmed it. Atomic.

        Raises `IdempotencyConflictError` if the key is known with another fingerprint.
        """
        ...

    async def renew(self, key: str, token: int, /, *, lease: timedelta) -> bool:
        """Hold the claim for `lease` from now. Returns False if another consumer has taken it over."""
        ...

    async def confirm(self, key: str, token: int, /, *, retention: timedelta) -> bool:
        """Mark the message as handled: for `retention` from now the key is a duplicate. Returns False and changes
        nothing if another consumer has taken it over."""
        ...

    async def release(self, key: str, token: int, /) -> bool:
        """Free the key. Returns False and changes nothing if another consumer has taken it over."""
        ...


type RefusalAnswer = Literal["remembered", "handled", "later"]
"""The result of storing a refusal. handled: another run has committed the key. later: the caller must try again."""


class Fingerprint(bytes):
    """Hash of a body without its encryption and claim check, which change its bytes each time.

    `legacy`: hash of the body as it was sent, which the first release has stored.
    """

    legacy: bytes

    def __new__(cls, fingerprint: bytes, legacy: bytes) -> Fingerprint:
        made = super().__new__(cls, fingerprint)
        made.legacy = legacy
        return made


def body_fingerprint(message: Message[Any]) -> bytes:
    """Return the SHA-256 hash of the body."""
    return sha256(without_marks(message.body)).digest()


class Idempotency(msgspec.Struct, frozen=True, kw_only=True):
    """How a consumer avoids handling a message twice: it claims a key in a store before the handler runs."""

    store: IdempotencyStore
    key: Callable[[Message[Any]], str] = queue_and_id
    lease: timedelta = _UNSET_LEASE
    """After this time the claim of a crashed process is free. It is renewed while the handler runs.

    Default: 5 minutes; for an ordered queue or a stream, 30 s.
    """
    retention: timedelta = UNSET_RETENTION
    """A duplicate that is sent within this time is skipped, and a later one runs. In a store other than a database, it
    must also arrive within it.

    Default: 24 hours; under the default key, a database then parks a later message with the same id and body.
    """
    put_back_after: timedelta = PUT_BACK_AFTER
    fingerprint: Callable[[Message[Any]], bytes] | None = None
    """With `body_fingerprint`, the same key with another body is dead-lettered, also under your own `key`.

    The function gets the message with its body decrypted, and fetched from the payload store. It replaces acemq's own
    comparison of the body or the queue.
    """
    shared: bool = False
    """Whether several queues share your `key` on purpose. Otherwise a message is parked if another has handled it."""

    if TYPE_CHECKING:  # the constructor also takes seconds

        def __init__(
            self,
            *,
            store: IdempotencyStore,
            key: Callable[[Message[Any]], str] = ...,
            lease: Duration = ...,
            retention: Duration = ...,
            put_back_after: Duration = ...,
            fingerprint: Callable[[Message[Any]], bytes] | None = ...,
            shared: bool = ...,
        ) -> None: ...

    def __post_init__(self) -> None:
        if isinstance(self.store, type):
            raise ConfigurationError(f"idempotency={self.store.__name__} is a class; pass an object of it")
        if not implements(self.store, IdempotencyStore):
            raise ConfigurationError(
                f"idempotency={self.store!r} is not a store: it needs claim, renew, confirm and release"
            )
        check_plain_function("key", self.key, "returns the key of a message")
        kind_of_key(self.key, shared=self.shared)
        if self.fingerprint is not None:
            check_plain_function("fingerprint", self.fingerprint, "returns the fingerprint of a message")
        convert_durations(self, "lease", "retention")
        convert_durations(self, "put_back_after", zero=True)

    @staticmethod
    def of(given: IdempotencyStore | Idempotency) -> Idempotency:
        return given if isinstance(given, Idempotency) else Idempotency(store=given)


def parks_late_repeats(key_kind: KeyKind, retention: Duration) -> bool:
    """The claim of a program's own key knows no id or body, and `retention=` says when an id is new work."""
    return key_kind is KeyKind.DEFAULT and retention is UNSET_RETENTION


def with_default_lease(given: Idempotency, lease: timedelta) -> Idempotency:
    """Return the options with this lease, unless the caller has given one."""
    return msgspec.structs.replace(given, lease=lease) if given.lease is _UNSET_LEASE else given


# The request for one message, and the answers of acemq's own store in a database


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
