"""Filters of messages as text: `error~timeout`, `how!=parked`, `header.x-tenant=acme`."""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from datetime import UTC, datetime, timedelta

import msgspec

from acemq.core.faults import check_fault_id
from acemq.core.headers import Headers
from acemq.core.message import NO_FAILURE, Message
from acemq.errors import ConfigurationError
from acemq.ops.messages.references import reference_to
from acemq.patterns.replay import replay_count
from acemq.patterns.replay.copies import has_moved_since
from acemq.patterns.replay.faults import fault_of, has_fault

type MessageFilter = Callable[[Message[bytes]], bool]

FIELDS: dict[str, Callable[[Message[bytes]], object]] = {
    "id": lambda message: message.id,
    "reference": reference_to,
    "type": lambda message: message.type,
    "correlation": lambda message: message.correlation_id,
    "attempt": lambda message: message.attempt,
    "replays": lambda message: replay_count(message.wire_headers),
    "fault": fault_of,
    "error": lambda message: (message.failure or NO_FAILURE).text,
    "how": lambda message: (message.failure or NO_FAILURE).how,
    "error-type": lambda message: (message.failure or NO_FAILURE).error_type,
    "queue": lambda message: (message.failure or NO_FAILURE).queue,
    "by": lambda message: (message.failure or NO_FAILURE).by,
    "body": lambda message: message.body.decode(errors="replace"),
}
HEADER = "header."
_IMPERSONAL = ("type", "attempt", "replays", "how", "error-type", "fault", "queue", "by")

_SYNTAX = re.compile(r"(?P<field>[A-Za-z][^=!~]*)(?P<operator>!=|=|~)(?P<value>.*)", re.DOTALL)


def parse(text: str) -> MessageFilter:
    """Parse `FIELD=VALUE`, `FIELD!=VALUE` or `FIELD~TEXT`, which means: contains the text, in any case.

    Raises `ConfigurationError` for any other text.
    """
    form = _SYNTAX.fullmatch(text)
    if form is None:
        raise ConfigurationError(
            f"invalid filter {text!r}; write FIELD=VALUE, FIELD!=VALUE or FIELD~TEXT, where FIELD is {_field_names()}"
        )
    field = form["field"].strip()
    read = _reader(field)
    value = form["value"] if field == form["field"] else form["value"].lstrip()  # as in `attempt = 3`
    if form["operator"] == "~":
        wanted = value.casefold()
        if field == "body":
            return lambda message: any(wanted in each.casefold() for each in _spellings(message.body))
        return lambda message: wanted in read(message).casefold()
    must_equal = form["operator"] == "="
    if field == "fault":
        check_fault_id(value)  # With a mistyped id, `!=` would select the very fault that it is to spare.
        return lambda message: has_fault(message, value) is must_equal
    if field == "error-type":  # A class may be named with or without its module.
        return lambda message: f".{read(message)}".endswith(f".{value}") is must_equal
    return lambda message: (read(message) == value) is must_equal


def _spellings(body: bytes) -> Iterator[str]:
    """Yield a body as it is stored, and JSON also as the lists show it, with a space after each colon and comma."""
    yield body.decode(errors="replace")
    with suppress(msgspec.DecodeError, UnicodeDecodeError, RecursionError):
        yield msgspec.json.format(body, indent=0).decode()


def reads_contents(text: str) -> bool:
    """Whether a filter tests the body, a header or the text of the error."""
    form = _SYNTAX.fullmatch(text)
    return text.startswith(("body", HEADER)) or (form is not None and form["field"].strip() == "error")


def for_audit(text: str) -> str:
    """Return a filter without a value that could name a person, as the audit outlasts the messages."""
    form = _SYNTAX.fullmatch(text)
    assert form is not None
    return text if form["field"].strip() in _IMPERSONAL else f"{form['field']}{form['operator']}…"


def has_time(message: Message[bytes]) -> bool:
    """Whether the headers show when the message was sent or has failed."""
    failed_at = message.failure and message.failure.at
    return message.age is not None or failed_at is not None or any(_times_of_death(message.wire_headers))


def failed_before(moment: datetime) -> MessageFilter:
    """Return a filter that refuses a message whose headers show that it was sent or has failed since the moment."""

    def accepts(message: Message[bytes]) -> bool:
        sent = () if message.age is None else (message.envelope.first_seen,)
        times = (*sent, *_times_of_death(message.wire_headers))
        return not has_moved_since(message.wire_headers, moment) and all(at < moment for at in times)

    return accepts


def _times_of_death(headers: Headers) -> Iterator[datetime]:
    """Yield when RabbitMQ itself has dead-lettered the message, at the latest: it writes whole seconds."""
    deaths = headers.get("x-death")
    for death in deaths if isinstance(deaths, Sequence) else ():
        if isinstance(death, Mapping) and isinstance(at := death.get("time"), datetime):
            yield at.replace(tzinfo=at.tzinfo or UTC) + timedelta(seconds=1)


def _reader(field: str) -> Callable[[Message[bytes]], str]:
    """Return a function that reads this field of a message as text. A missing field is empty text."""
    if field.startswith(HEADER) and field != HEADER:
        name = field.removeprefix(HEADER)
        return lambda message: _text(message.wire_headers.get(name))
    if field not in FIELDS:
        raise ConfigurationError(f"unknown field {field!r} in a filter; known: {_field_names()}")
    value_of = FIELDS[field]
    return lambda message: _text(value_of(message))


def _text(value: object) -> str:
    match value:
        case None:
            return ""
        case bytes():
            return value.decode(errors="replace")
        case bool():
            return str(value).lower()
        case _:
            return str(value)


def _field_names() -> str:
    return f"{', '.join(FIELDS)} or {HEADER}NAME"
