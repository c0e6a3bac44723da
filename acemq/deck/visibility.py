"""Decides what each role sees. Every value on its way into a page passes `visible_to`.

Contents are the bodies, headers, arguments and results that a program has written, and the key of an encrypted body.
So are the texts and tracebacks of errors, which may quote any of these. So no pattern finds the harmless ones.
"""

import re
from collections.abc import Callable, Mapping
from contextlib import suppress
from operator import is_
from pathlib import PureWindowsPath
from typing import Any, cast

import msgspec
from msgspec.structs import asdict, replace

from acemq.deck.access import Operator, Role, check_role
from acemq.engine.connection.health import HealthPart
from acemq.jobs import JobRecord, TimelineEntry
from acemq.jobs.admin.readers import JobEvent
from acemq.jobs.formats.headers import is_reserved
from acemq.jobs.formats.step_failures import without_mark
from acemq.jobs.tasks.records import REDACTED
from acemq.jobs.values import AttemptRecord, Fault
from acemq.jobs.values.schedules import ScheduledCall
from acemq.ops.attention.entries import Entry
from acemq.ops.explain.history import Event
from acemq.ops.explain.parts import PartOutcome
from acemq.ops.messages.dead_letters import DeadLetter
from acemq.ops.messages.excerpts import ENCRYPTED_TEXT, is_encrypted
from acemq.ops.outbox import RetiredRecord
from acemq.patterns.replay import MessageFault
from acemq.stores.outbox import MAY_BE_REPEAT, may_be_repeat

ROLE_FOR_CONTENTS: Role = "operate"

HIDDEN = "(its text needs the role operate)"
_ERROR_FIELDS = ("error", "last_error", "store_failure")
"""A field of such a name is hidden in any class, so that a new class is safe by default."""
_FURTHER_FIELDS: dict[type, str] = {AttemptRecord: "text", Fault: "text", MessageFault: "text", HealthPart: "detail"}
_SENTENCES: dict[type, str] = {Entry: "detail", Event: "detail", JobEvent: "detail", PartOutcome: "note"}
"""The fields that have a sentence of acemq around the `quoted_error` of their class."""
_CLASS = re.compile(r"(?:\w+\.)*[A-Z]\w*(?:Error|Exception|Timeout)(?=: |$)", re.ASCII)
_FRAME = re.compile(r'^[ |]*File "(?P<file>[^"]+\.py)", line (?P<line>\d+), in (?P<function>\S+)$', re.MULTILINE)
_LIBRARY = re.compile(r"[/\\](?:site-packages|dist-packages|python3[.\d]*t?|Lib)[/\\]")


def sees_contents(operator: Operator) -> bool:
    return operator.may(ROLE_FOR_CONTENTS)


def check_search_of_contents(operator: Operator) -> None:
    """The number of matches would give the contents away."""
    check_role(operator, ROLE_FOR_CONTENTS)


def visible_to[T](operator: Operator, value: T) -> T:
    return value if sees_contents(operator) else cast("T", _without_contents(value))


def _job(job: JobRecord) -> JobRecord:
    names = _names_in(job.payload) if job.arguments is None else dict.fromkeys(job.arguments, REDACTED)
    return replace(job, headers=_of_acemq(job.headers), arguments=names, payload=REDACTED, original_payload=None)


def _scheduled_call(call: ScheduledCall) -> ScheduledCall:
    names = _names_in(call.payload)
    payload = REDACTED if names is None else msgspec.json.encode(names).decode()
    return replace(call, headers=_of_acemq(call.headers), payload=payload)


def _names_in(payload: str) -> dict[str, str] | None:
    """Return the arguments with `•••` for each value. `None`: the payload does not tell their names."""
    with suppress(msgspec.DecodeError, RecursionError):
        return dict.fromkeys(msgspec.json.decode(payload, type=dict[str, msgspec.Raw]), REDACTED)
    return None


def _of_acemq(headers: Mapping[str, str]) -> dict[str, str]:
    return {name: value for name, value in headers.items() if is_reserved(name)}


def _message(message: DeadLetter) -> DeadLetter:
    key = None if message.excerpt == ENCRYPTED_TEXT else message.key
    return replace(message, headers={}, body=b"", excerpt="", key=key)


def _record(record: RetiredRecord) -> RetiredRecord:
    return replace(record, headers={}, body=b"", key=None if is_encrypted(record.content_type) else record.key)


_RULES: dict[type, Callable[[Any], object]] = {
    JobRecord: _job,
    ScheduledCall: _scheduled_call,
    TimelineEntry: lambda entry: replace(entry, result=None),
    DeadLetter: _message,
    RetiredRecord: _record,
}


def _without_contents(value: Any) -> Any:
    """Apply the rules at any depth. A value without contents is returned as it is, not as a copy."""
    kind = cast("Any", type(value))
    if is_struct := msgspec.Struct in kind.__mro__:
        value = _without_error_texts(value)
    if kind in _RULES:
        return _RULES[kind](value)
    if is_struct or dict in kind.__mro__:
        members: dict[str, Any] = msgspec.structs.asdict(value) if is_struct else value
        items = list(members.values())
        if (shown := _without_contents(items)) is items:
            return value
        changed = dict(zip(members, shown, strict=True))
        return replace(value, **changed) if is_struct else changed
    if list in kind.__mro__ or tuple in kind.__mro__:
        shown = [_without_contents(each) for each in value]
        return value if all(map(is_, value, shown, strict=True)) else getattr(kind, "_make", kind)(shown)
    return value


# The texts of errors


def _without_error_texts(value: msgspec.Struct) -> Any:
    """Take the texts of errors out of a value.

    Return the value itself if it has no such text. Its inner values stay as they are.
    """
    kind = type(value)
    fields = asdict(value)
    changes: dict[str, object] = {}
    for name in (*_ERROR_FIELDS, _FURTHER_FIELDS.get(kind)):
        if name is not None and isinstance(text := fields.get(name), str) and text and text != fields.get("error_type"):
            changes[name] = _with_marks(text, _hidden(text))
    if traceback := fields.get("traceback"):
        changes["traceback"] = None
        if isinstance(value, JobRecord):  # A message has a field for its place.
            changes["last_error"] = _with_marks(value.last_error or "", HIDDEN + _place_in(traceback))
    if (name := _SENTENCES.get(kind)) is not None and (quote := fields["quoted_error"]):
        changes |= {name: _without_quote(fields[name], quote), "quoted_error": ""}
    changed = {name: new for name, new in changes.items() if new != fields.get(name)}
    return replace(value, **changed) if changed else value


def _hidden(error: str) -> str:
    """Keep the class at the beginning of a text. Any other first word may be the program's data."""
    return f"{found[0]}: {HIDDEN}" if (found := _CLASS.match(error)) else HIDDEN


def _with_marks(error: str, shown: str) -> str:
    """Keep the marks that acemq has put around the text. Pages tell the state of a record or a job by them."""
    return (MAY_BE_REPEAT if may_be_repeat(error) else "") + shown + error.removeprefix(without_mark(error))


def _without_quote(sentence: str, quote: str) -> str:
    if f": {quote}" not in f": {sentence}":
        return HIDDEN
    return f": {sentence}".replace(f": {quote}", f": {_hidden(quote)}").removeprefix(": ")


def _place_in(traceback: str) -> str:
    """Return the last frame of the program. The last one of all usually lies in a client."""
    frames = [*_FRAME.finditer(traceback)]
    if not frames:
        return ""
    frame = next((each for each in reversed(frames) if not _LIBRARY.search(each["file"])), frames[-1])
    return f", raised in {frame['function']} at {PureWindowsPath(frame['file']).name}:{frame['line']}"
