"""Takes the texts of errors out of values. An error may quote any argument, so no pattern finds the harmless ones."""

import re
from pathlib import PureWindowsPath
from typing import Any

import msgspec
from msgspec.structs import asdict, replace

from acemq.engine.connection.health import HealthPart
from acemq.jobs import JobRecord
from acemq.jobs.admin.readers import JobEvent
from acemq.jobs.formats.step_failures import without_mark
from acemq.jobs.values import AttemptRecord, Fault
from acemq.ops.attention.entries import Entry
from acemq.ops.explain.history import Event
from acemq.ops.explain.parts import PartOutcome
from acemq.patterns.replay import MessageFault
from acemq.stores.outbox import MAY_BE_REPEAT, may_be_repeat

HIDDEN = "(its text needs the role operate)"

_ERROR_FIELDS = ("error", "last_error", "store_failure")
"""A field of such a name is hidden in any class, so that a new class is safe by default."""
_FURTHER_FIELDS: dict[type, str] = {AttemptRecord: "text", Fault: "text", MessageFault: "text", HealthPart: "detail"}
_SENTENCES: dict[type, str] = {Entry: "detail", Event: "detail", JobEvent: "detail", PartOutcome: "note"}
"""The fields that have a sentence of acemq around the `quoted_error` of their class."""

_CLASS = re.compile(r"(?:\w+\.)*[A-Z]\w*(?:Error|Exception|Timeout)(?=: |$)", re.ASCII)
_FRAME = re.compile(r'^[ |]*File "(?P<file>[^"]+\.py)", line (?P<line>\d+), in (?P<function>\S+)$', re.MULTILINE)
_LIBRARY = re.compile(r"[/\\](?:site-packages|dist-packages|python3[.\d]*t?|Lib)[/\\]")


def without_error_texts(value: msgspec.Struct) -> Any:
    """Return the value itself if it has no such text. Its inner values stay as they are."""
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
