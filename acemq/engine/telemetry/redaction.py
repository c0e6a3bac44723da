"""Removes secrets from errors before they reach a log, a span, a dead letter or a job store."""

import base64
import re
from collections.abc import Collection, Iterator
from contextlib import suppress
from typing import Any, cast
from urllib.parse import quote, quote_plus

from acemq._util.urls import without_secrets
from acemq.core.reasons import text_of

REDACTED = "•••"
MIN_REDACTED_CHARS = 4
"""A shorter value would match by chance, as 50 does in "503 Service Unavailable"."""
MAX_LINKED_ERRORS = 50
"""Most causes that a stand-in follows."""

_WORD = re.compile(r'[^\s"]+')
_QUERY_VALUE = re.compile(r"=[^&]+")
_CLOSING_MARKS = "')]>,.;:"
_SHORTENED_INPUT = re.compile(r"(?<=input_value=).{1,25}\.\.\..{1,25}(?=, input_type=)")
"""pydantic quotes only the two ends of a long value, in which no hidden text would be found."""


def redacted_text(text: str, hidden: Collection[str] = ()) -> str:
    """Remove the logins of URLs, the values of their queries, and the `hidden` texts."""
    if hidden:
        text = _SHORTENED_INPUT.sub(REDACTED, text)
    # A longer text may contain a shorter one.
    for each in sorted((each for each in hidden if each in text), key=len, reverse=True):
        text = text.replace(each, REDACTED)
    text = without_secrets(text)
    return _WORD.sub(_without_query_values, text) if "?" in text else text


def _without_query_values(word: re.Match[str]) -> str:
    """Some clients quote only the path of a URL, so a slash is enough."""
    path, mark, rest = word[0].partition("?")
    if "/" not in path:
        return word[0]
    query = rest.rstrip(_CLOSING_MARKS)
    return path + mark + _QUERY_VALUE.sub("=…", query) + rest[len(query) :]


def spellings_of(value: object) -> set[str]:
    """Return how an error may quote plain data or its parts: as it is, by `repr`, or in a URL."""
    texts = [each for each in _texts_in(value) if len(each) >= MIN_REDACTED_CHARS]
    return {form for text in texts for form in (text, repr(text)[1:-1], *_in_urls(text.encode(errors="replace")))}


def _in_urls(data: bytes) -> tuple[str, ...]:
    return quote(data), quote(data, safe=""), quote_plus(data)


def _texts_in(value: object) -> Iterator[str]:
    left: list[Any] = [value]
    while left:
        each = left.pop()
        if issubclass(each.__class__, dict):
            left += (*each, *each.values())
        elif issubclass(each.__class__, list | tuple):
            left += each
        elif isinstance(each, bytes):
            yield from _texts_of_bytes(each)
        elif each is not None and not isinstance(each, bool):
            yield (text := str(each))
            with suppress(ValueError):  # JSON has bytes as base64.
                yield from _texts_of_bytes(base64.b64decode(text, validate=True))


def _texts_of_bytes(data: bytes) -> tuple[str, ...]:
    return (repr(data)[2:-1], data.decode(errors="replace")) if len(data) >= MIN_REDACTED_CHARS else ()


def redacted_error(error: BaseException, hidden: Collection[str] = ()) -> BaseException:
    """Return the error itself, or a stand-in if `redacted_text` changes a text that its traceback shows."""
    return _redacted(error, hidden, ())


def _redacted(error: BaseException, hidden: Collection[str], outer: tuple[BaseException, ...]) -> BaseException:
    """`outer` are the errors that lead to this one. A chain of causes may be a circle."""
    chain = (*outer, error)
    link = error.__cause__ if error.__suppress_context__ else error.__context__
    is_followed = len(chain) < MAX_LINKED_ERRORS and not any(link is each for each in chain)
    shown_link = _redacted(link, hidden, chain) if link is not None and is_followed else None
    members = _members_of(error)
    shown_members = [_redacted(each, hidden, chain) for each in members]
    texts = [cast("ExceptionGroup[Exception]", error).message if members else text_of(error), *_notes_of(error)]
    text, *notes = shown_texts = [redacted_text(each, hidden) for each in texts]
    has_same_members = all(one is other for one, other in zip(members, shown_members, strict=True))
    if shown_texts == texts and shown_link is link and has_same_members:
        return error
    shown = _stand_in(error, text, shown_members)
    if error.__suppress_context__:
        shown.__cause__ = shown_link
    else:
        shown.__context__ = shown_link
    for note in notes:
        shown.add_note(note)
    return shown


def without_text(error: BaseException) -> BaseException:
    """Return a stand-in without text and causes. A group keeps its members."""
    return _stand_in(error, "", [without_text(each) for each in _members_of(error)])


def _stand_in(error: BaseException, text: str, members: list[BaseException]) -> BaseException:
    """Return an exception with the same class name and traceback. The error's own class may show its attributes."""
    kind = type(error)
    names = {"__module__": kind.__module__, "__qualname__": kind.__qualname__}
    if members:
        base: type[BaseException] = (
            ExceptionGroup if all(isinstance(each, Exception) for each in members) else BaseExceptionGroup
        )
        made = cast(BaseException, type(kind.__name__, (base,), names)(text, members))
    else:
        made = type(kind.__name__, (Exception,), names)(*filter(None, (text,)))
    return made.with_traceback(error.__traceback__)


def _members_of(error: BaseException) -> tuple[BaseException, ...]:
    is_group = issubclass(type(error), BaseExceptionGroup)
    return cast("BaseExceptionGroup[BaseException]", error).exceptions if is_group else ()


def _notes_of(error: BaseException) -> list[str]:
    notes = vars(error).get("__notes__")
    return [*map(text_of, cast("list[object]", notes))] if isinstance(notes, list) else []
