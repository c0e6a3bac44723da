"""The port to a store of idempotency claims, and how a consumer uses one."""

from collections.abc import Callable
from datetime import timedelta
from hashlib import sha256
from typing import TYPE_CHECKING, Any, Literal, Protocol, Self, runtime_checkable

import msgspec

from acemq._util.checks import check_switch
from acemq._util.inspection import check_plain_function, implements
from acemq.core.claims.claim_fingerprints import KeyKind
from acemq.core.claims.identity import Claimant
from acemq.core.clock import Duration, convert_durations
from acemq.core.envelope import inherited_id
from acemq.core.marks import without_marks
from acemq.core.message import Message
from acemq.core.routes import visit_of
from acemq.core.topology import MAX_NAME_BYTES, check_key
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


class Lookup(msgspec.Struct, frozen=True):
    """A query for one value that the statement of a claim may include, which saves a round trip."""

    sql: str
    parameters: dict[str, object]


class ClaimKey(str):
    """A default key. `legacy`: the key of the same claim in an early version; empty if it has none."""

    __slots__ = ("claimant", "legacy", "lookup")
    legacy: str
    claimant: Claimant | None
    """`once` sets this, so that the store can tell a duplicate of a refused message from its replay."""
    lookup: Callable[[Any], Lookup | None] | None
    """`once` sets this for a handler with a gate. It gets the connection of the claim."""

    def __new__(cls, key: str, legacy: str) -> Self:
        made = super().__new__(cls, key)
        made.legacy = legacy
        made.claimant = None
        made.lookup = None
        return made


class StepKey(ClaimKey):
    """The key of a pipeline's step. Its `legacy` is `{step}:{id}`, which versions up to 0.1 have stored."""

    __slots__ = ()


class ReaderKey(ClaimKey):
    """The key of a stream's reader. Its `legacy` is `{stream}:{id}`, which versions up to 0.3 have stored."""

    __slots__ = ()


async def claim_in(
    store: IdempotencyStore, key: str, *, lease: timedelta, fingerprint: bytes | None
) -> IdempotencyClaim:
    """Claim a key, unless the store has a claim of the same work under its legacy form."""
    if isinstance(key, StepKey) and not getattr(store, "finds_legacy_claims", False):
        # The port has no way to read, so this claims and lets go. Without the fingerprint: another pipeline that looks
        # at the same moment would be a conflict.
        earlier = await store.claim(key.legacy, lease=PUT_BACK_AFTER)
        if earlier.answer == "duplicate" and fingerprint is not None:
            earlier = await store.claim(key.legacy, lease=PUT_BACK_AFTER, fingerprint=fingerprint)
        if earlier.answer != "claimed":
            return earlier
        await store.release(key.legacy, earlier.token)
    return await store.claim(key, lease=lease, fingerprint=fingerprint)


class Fingerprint(bytes):
    """Hash of a body without its encryption and claim check, which change its bytes each time.

    `legacy`: hash of the body as it was sent, which the first release has stored.
    """

    legacy: bytes

    def __new__(cls, fingerprint: bytes, legacy: bytes) -> Fingerprint:
        made = super().__new__(cls, fingerprint)
        made.legacy = legacy
        return made


def queue_and_id(message: Message[Any]) -> str:
    """The default key, `{queue}:{id}`. An event that goes to two queues is handled in both.

    If its routing slip leads a message to the same queue again, that visit has a key of its own. So has each reader
    of a stream.
    """
    return _key_in_queue(message, message.id)


def queue_and_inherited_id(message: Message[Any]) -> str:
    """The default key, but a record that a stream processor on Kafka has derived counts by the id of its input.

    Use it only behind a processor with one output for each input. Behind any other, the second output of an input
    would be skipped as a duplicate, so take the key from the payload there.
    """
    return _key_in_queue(message, inherited_or_own_id(message))


def inherited_or_own_id(message: Message[Any]) -> str:
    return inherited_id(message.wire_headers) or message.id


def is_default_key(key: Callable[[Message[Any]], str]) -> bool:
    """Whether this is `queue_and_id`, or the form that a pipeline gives it."""
    return getattr(key, "__wrapped__", key) is queue_and_id


def kind_of_key(key: Callable[[Message[Any]], str], *, shared: bool) -> KeyKind:
    """Return what a `key=` is meant to match. Refuses `shared=True` for the default key."""
    check_switch("shared", shared)
    if not is_default_key(key):
        return KeyKind.SHARED if shared or getattr(key, "__wrapped__", key) is envelope_id else KeyKind.OWN
    if shared:
        raise ConfigurationError(
            "shared=True needs a key=, because the default key has the name of its queue; pass key=envelope_id to "
            "handle each id in only one queue"
        )
    return KeyKind.DEFAULT


def _key_in_queue(message: Message[Any], id: str) -> str:
    visit = visit_of(message.wire_headers)
    if message.reader:
        stream = message.declared_queue + visit
        return ReaderKey(claim_key(f"{stream} read by {message.reader}", id), claim_key(stream, id))
    if visit:
        return claim_key(message.declared_queue + visit, id)
    return ClaimKey(claim_key(message.declared_queue, id), id if _fits(id) else "")


def envelope_id(message: Message[Any]) -> str:
    """The envelope id as the key: a message is handled once, in whichever queue it arrives first."""
    return message.id


def claim_key(scope: str, id: str) -> str:
    """Return `{scope}:{id}`, or `sha256:` and its hash in hex if it is too long for a key, or has a NUL."""
    key = f"{scope}:{id}"
    return key if _fits(key) else hashed_key(key)


def hashed_key(key: str) -> str:
    return f"sha256:{sha256(key.encode(errors='surrogatepass')).hexdigest()}"


def _fits(key: str) -> bool:
    return len(key.encode(errors="replace")) <= MAX_NAME_BYTES and "\0" not in key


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
    retention: timedelta = RETENTION
    """How long a handled key is remembered; a duplicate that arrives later is handled again. Choose it by how late
    duplicates can come, and by what one costs."""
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


def with_default_lease(given: Idempotency, lease: timedelta) -> Idempotency:
    """Return the options with this lease, unless the caller has given one."""
    return msgspec.structs.replace(given, lease=lease) if given.lease is _UNSET_LEASE else given


def check_claim_key(key: object) -> str:
    """Return the key as text of 1 to 255 bytes, or refuse it. Bytes that are no text are hashed."""
    text = key.decode(errors="replace") if isinstance(key, bytes) else key
    if isinstance(key, bytes) and isinstance(text, str) and (text.encode() != key or "\0" in text):
        return ClaimKey(f"sha256:{sha256(key).hexdigest()}", text if _fits(text) else "")
    if not isinstance(text, str) or not text:
        raise ConfigurationError(f"idempotency key {key!r} must be text of 1 to 255 bytes")
    return check_key("idempotency key", text)
