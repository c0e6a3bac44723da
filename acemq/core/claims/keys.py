"""The keys under which messages are claimed."""

from collections.abc import Callable
from enum import Enum, auto
from hashlib import sha256
from typing import Any, NamedTuple

from acemq._util.checks import check_switch
from acemq.core.claims.claim_fingerprints import KeyKind
from acemq.core.envelope import inherited_id
from acemq.core.message import Message
from acemq.core.routes import visit_of
from acemq.core.topology import MAX_NAME_BYTES, check_key
from acemq.errors import ConfigurationError

type KeyFunction = Callable[[Message[Any]], str]


class LegacyForm(Enum):
    """The forms of keys that early versions have stored."""

    ID = auto()
    """`{id}`, of the first release."""
    STEP = auto()
    """`{step}:{id}` for the step of a pipeline, up to 0.1."""
    STREAM = auto()
    """`{stream}:{id}` for the reader of a stream, up to 0.3."""


class LegacyKey(NamedTuple):
    """The key of the same claim in an early version."""

    form: LegacyForm
    key: str


type KeyForms = tuple[str, LegacyKey | None]


class KeyWithLegacy:
    """A `key=` that a pattern has made of a program's, and that knows the legacy form of its keys."""

    def __init__(self, forms: Callable[[Message[Any]], KeyForms], given: KeyFunction) -> None:
        self.forms = forms
        self.__wrapped__ = given

    def __call__(self, message: Message[Any]) -> str:
        return self.forms(message)[0]


def queue_and_id(message: Message[Any]) -> str:
    """The default key, `{queue}:{id}`. An event that goes to two queues is handled in both.

    If its routing slip leads a message to the same queue again, that visit has a key of its own. So has each reader
    of a stream.
    """
    return _key_in_queue(message, message.id)[0]


def queue_and_inherited_id(message: Message[Any]) -> str:
    """The default key, but a record that a stream processor on Kafka has derived counts by the id of its input.

    Use it only behind a processor with one output for each input. Behind any other, the second output of an input
    would be skipped as a duplicate, so take the key from the payload there.
    """
    return _key_in_queue(message, inherited_or_own_id(message))[0]


def inherited_or_own_id(message: Message[Any]) -> str:
    return inherited_id(message.wire_headers) or message.id


def is_default_key(key: KeyFunction) -> bool:
    """Whether this is `queue_and_id`, or the form that a pipeline gives it."""
    return getattr(key, "__wrapped__", key) is queue_and_id


def kind_of_key(key: KeyFunction, *, shared: bool) -> KeyKind:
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


def key_forms(key: KeyFunction, message: Message[Any]) -> KeyForms:
    """Return the checked key of a message, and its legacy form."""
    if key is queue_and_id:
        return _key_in_queue(message, message.id)
    if key is queue_and_inherited_id:
        return _key_in_queue(message, inherited_or_own_id(message))
    if isinstance(key, KeyWithLegacy):
        return key.forms(message)
    own = forms_of(key(message))
    default = _key_in_queue(message, message.id)
    return default if own[0] == default[0] else own  # A program's own function may return the default key.


def forms_of(key: object) -> KeyForms:
    """Check a key that a program has made. The first release has stored bytes that are no text with replacements."""
    checked = check_claim_key(key)
    if isinstance(key, bytes) and (text := key.decode(errors="replace")) != checked and _fits(text):
        return checked, LegacyKey(LegacyForm.ID, text)
    return checked, None


def _key_in_queue(message: Message[Any], id: str) -> KeyForms:
    visit = visit_of(message.wire_headers)
    queue = message.declared_queue + visit
    if message.reader:
        return claim_key(f"{queue} read by {message.reader}", id), LegacyKey(LegacyForm.STREAM, claim_key(queue, id))
    return claim_key(queue, id), LegacyKey(LegacyForm.ID, id) if id and not visit and _fits(id) else None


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


def check_claim_key(key: object) -> str:
    """Return the key as text of 1 to 255 bytes, or refuse it. Bytes that are no text are hashed."""
    text = key.decode(errors="replace") if isinstance(key, bytes) else key
    if isinstance(key, bytes) and isinstance(text, str) and (text.encode() != key or "\0" in text):
        return f"sha256:{sha256(key).hexdigest()}"
    if not isinstance(text, str) or not text:
        raise ConfigurationError(f"idempotency key {key!r} must be text of 1 to 255 bytes")
    return check_key("idempotency key", text)
