"""The one check of a payload: a sender decodes the body that it has made, and compares the result with the payload.

An outbox checks each message, because its transaction cannot be taken back later. So does a direct send, except that it
checks the values of a plain type only until one has passed.
"""

import copy
from collections.abc import Iterable, Mapping
from functools import lru_cache
from typing import Any, get_args, get_origin

import msgspec

from acemq._util.inspection import type_name
from acemq.codec import MAX_CACHED_CLASSES, Codecs, Reader, classes_of
from acemq.codec.changes import CONVERSION_ADVICE, TEXT_ADVICE, Change, ChangeKind, find_changes, warn_of_changes
from acemq.codec.class_parts import field_types, is_model, is_protobuf, is_record, parts_of, union_members
from acemq.codec.codecs import without_io
from acemq.codec.formats import Codec, JsonCodec, as_bytes
from acemq.codec.plain_types import is_plain
from acemq.engine.publishing.delay_queues import SCHEDULED_TYPE
from acemq.errors import DecodeError, EncodeError, HandlerTypeError

_ADVICE: Mapping[ChangeKind, str] = {
    "unreadable": "",
    "subclass": "; send the class that is declared, or declare both with one_of()",
    "member": "; give each class of the union a Literal field with its own value",
    "text": f"; {TEXT_ADVICE}",
    "converted": f"; {CONVERSION_ADVICE}",
}
_ANY_BODY = (Any, object, dict, bytes, None)
"""Payload classes that say nothing about the fields."""
_JSON = JsonCodec()


class DeclaredClasses:
    """The payload classes of a destination."""

    def __init__(self, payload: Any, *, allows: tuple[ChangeKind, ...] = (), only_warns: bool = False) -> None:
        """A change that has advice raises `EncodeError`, unless it is in `allows`. The others are warned of."""
        self.into, names = classes_of(payload)
        self.names: Mapping[str, Any] = names or {}
        self.refuses: tuple[ChangeKind, ...] = (
            () if only_warns else (*(kind for kind in _ADVICE if kind not in allows),)
        )
        members = (get_origin(each) or each for each in union_members(self.into))
        self.records = frozenset((*filter(is_record, members), *filter(is_protobuf, self.names.values())))
        """The classes by whose objects a direct send knows that it is meant for this destination's handler."""

    def only_warning(self) -> DeclaredClasses:
        """Return the same classes without their refusals."""
        lenient = copy.copy(self)
        lenient.refuses = ()
        return lenient

    def refuse_subclasses(self, payloads: Iterable[object], codecs: Codecs) -> None:
        """Raise `EncodeError` for an undeclared subclass in a batch, before any of its payloads is sent."""
        codec = without_io(codecs.writer_of(codecs.content_type)) or _JSON
        if not _have_subclasses(_inner_records(self.into)):
            payloads = {type(each): each for each in payloads if type(each) not in self.records}.values()
        for payload in payloads:
            into = self.names.get(self.type_for(payload, ""), self.into)
            _report(payload, _subclasses_in(payload, into, codec), self.refuses)

    def type_for(self, payload: object, default: str) -> str:
        """Return the message type that selects a payload's class. It is `default` if that fits, or if none does."""
        for kind in type(payload).__mro__:
            names = [name for name, named in self.names.items() if (get_origin(named) or named) is kind]
            if names:
                return default if default in names else names[0]
        return default


class _Reading(msgspec.Struct):
    """What is known about the payloads of one class that are read into `into`."""

    into: Any
    is_possible: bool
    """Whether this process can build a decoder."""
    is_plain: bool
    inner_records: frozenset[type]
    """The classes of its fields. If one has a subclass, each value is checked."""
    is_proven: bool = False
    """The type is plain, and a value has passed."""


class ReadBack:
    """Checks the payloads of one connection. It does no I/O, and any thread may use it."""

    def __init__(self, codecs: Codecs) -> None:
        self._codecs = codecs
        self.queues: Mapping[str, DeclaredClasses] = {}
        """The classes of the queues that have a handler in the connection's `App`."""
        self.settled: set[type] = set()
        """Classes that need no further check if their destination declares nothing."""
        self._readings: dict[tuple[type, int, str, tuple[ChangeKind, ...]], _Reading] = {}

    def declared_for(self, exchange: str, routing_key: str, payload: object) -> DeclaredClasses | None:
        """Return the classes of a queue that is given by its name, if the payload is an object of one of them."""
        declared = None if exchange else self.queues.get(routing_key)
        return None if declared is None or declared.records.isdisjoint(type(payload).__mro__) else declared

    def check(
        self,
        payload: object,
        encoded: tuple[bytes, str],
        codecs: Codecs,
        declared: DeclaredClasses | None,
        message_type: object,
        *,
        always: bool = False,
    ) -> None:
        """Refuse or warn of a payload that would not arrive as it is. `encoded`: its body and content type."""
        if declared is None or declared.into in _ANY_BODY:
            self._check_own_class(payload, encoded, codecs)
        elif as_bytes(payload) is not None:
            return  # The caller has encoded this body.
        elif not declared.names:
            self._read(payload, encoded, codecs, declared.into, declared.refuses, always=always)
        elif wrong := _wrong_type(payload, declared, str(message_type)):
            _report(payload, [wrong], declared.refuses)
        else:
            self._read(payload, encoded, codecs, declared.names[str(message_type)], declared.refuses, always=always)

    def _check_own_class(self, payload: object, encoded: tuple[bytes, str], codecs: Codecs) -> None:
        """Warn if a model cannot read what it writes. It is no error, because the consumer may have another class."""
        kind: type = type(payload)
        if kind in self.settled:
            return
        if _has_model(kind):
            reading = self._read(payload, encoded, codecs, kind, (), always=True)
            if not reading.is_plain or _have_subclasses(reading.inner_records):
                return
        if len(self.settled) >= MAX_CACHED_CLASSES:
            self.settled.clear()
        self.settled.add(kind)

    def _read(
        self,
        payload: object,
        encoded: tuple[bytes, str],
        codecs: Codecs,
        into: Any,
        refuses: tuple[ChangeKind, ...],
        *,
        always: bool,
    ) -> _Reading:
        # An annotation need not be hashable. Its reading keeps it alive, so that no other one gets its id.
        key = (type(payload), id(into), encoded[1], refuses)
        reading = self._readings.get(key)
        if reading is None:
            if len(self._readings) >= MAX_CACHED_CLASSES:
                self._readings.clear()
            reading = _Reading(into, _has_decoder(codecs, into), is_plain(into), _inner_records(into))
            self._readings[key] = reading
        if reading.is_possible and (always or not reading.is_proven or _have_subclasses(reading.inner_records)):
            _report(payload, self._changes_of(payload, encoded, codecs, into), refuses)
            reading.is_proven = reading.is_plain
        return reading

    def _changes_of(self, payload: object, encoded: tuple[bytes, str], codecs: Codecs, into: Any) -> list[Change]:
        body, content_type = encoded
        kind = type(payload)
        writer = codecs.writer_of(content_type)
        codec = without_io(writer)
        if codec is None:
            return _subclasses_in(payload, into, _JSON)  # JSON stands in for the codec, as neither writes classes.
        try:
            decoded = codec.decode(body if codec is writer else Codecs.of(codec).write(payload)[0], into)
        except Exception as error:  # A validator or a codec may raise anything.
            # A consumer may lack the codec of this call, and a sender's codec may be unable to decode at all.
            is_certain = Codecs.of(codec).are_builtin or (codecs is self._codecs and isinstance(error, DecodeError))
            reason = str(error) if isinstance(error, DecodeError) else f"decoding raises {type(error).__name__}"
            text = f"it cannot be read as {type_name(into)}: {reason}"
            return [Change("unreadable" if is_certain else "changed", text, kind)]

        def copy_of(value: object) -> object:
            return codec.decode(codec.encode(value), into)

        return find_changes(kind.__name__, payload, decoded, (kind, type(codec)), into, copy_of)


def _subclasses_in(payload: object, into: Any, codec: Codec) -> list[Change]:
    """Find only the objects that would not arrive because they are of a subclass."""
    try:
        decoded = codec.decode(codec.encode(payload), into)
    except Exception:  # A validator or a codec may raise anything.
        kind = type(payload)
        members = [*filter(is_record, union_members(into))]
        is_subclass = kind not in members and any(base in members for base in kind.__mro__)
        return [Change("subclass", f"it cannot be read as {type_name(into)}", kind)] if is_subclass else []
    changes = find_changes(type(payload).__name__, payload, decoded, type(payload), into)
    return [change for change in changes if change.kind == "subclass"]


def _wrong_type(payload: object, declared: DeclaredClasses, message_type: str) -> Change | None:
    if message_type in declared.names and declared.type_for(payload, message_type) == message_type:
        return None
    is_lost = message_type == SCHEDULED_TYPE
    advice = "a delay loses it with interop=True, so delay it in an outbox" if is_lost else "give it the right type="
    text = f"its type {message_type!r} does not select its class among {sorted(declared.names)}; {advice}"
    return Change("unreadable", text, type(payload))


def _report(payload: object, changes: list[Change], refuses: tuple[ChangeKind, ...]) -> None:
    name = type(payload).__name__
    for change in changes:
        if change.kind in refuses:
            raise EncodeError(f"{name} is not sent, because {change.text}{_ADVICE[change.kind]}")
    warn_of_changes(name, changes)


@lru_cache(MAX_CACHED_CLASSES)
def _has_model(kind: Any) -> bool:
    return any(map(is_model, parts_of(kind)))


def _has_decoder(codecs: Codecs, into: Any) -> bool:
    try:
        Reader(codecs, into)
    except HandlerTypeError:
        return False
    return True


def _inner_records(into: Any) -> frozenset[type]:
    return frozenset(
        part
        for member in union_members(into)
        for inner in (*get_args(member), *field_types(get_origin(member) or member).values())
        for part in parts_of(inner)
        if is_record(part)
    )


def _have_subclasses(records: Iterable[type]) -> bool:
    """The answer is not kept, because a later import may add a subclass."""
    return any(map(type.__subclasses__, records))
