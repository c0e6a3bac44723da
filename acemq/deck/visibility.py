"""Decides what each role sees. Every value on its way into a page passes `visible_to`.

Contents are the bodies, headers, arguments and results that a program has written, and the key of an encrypted body.
So are the texts and tracebacks of errors, which may quote any of these.
"""

from collections.abc import Callable, Mapping
from contextlib import suppress
from operator import is_
from typing import Any, cast

import msgspec
from msgspec.structs import replace

from acemq.deck.access import Operator, Role, check_role
from acemq.deck.hidden_errors import without_error_texts
from acemq.jobs import JobRecord, TimelineEntry
from acemq.jobs.formats.headers import is_reserved
from acemq.jobs.tasks.records import REDACTED
from acemq.jobs.values.schedules import ScheduledCall
from acemq.ops.messages.dead_letters import DeadLetter
from acemq.ops.messages.excerpts import ENCRYPTED_TEXT, is_encrypted
from acemq.ops.outbox import RetiredRecord

ROLE_FOR_CONTENTS: Role = "operate"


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
        value = without_error_texts(value)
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
