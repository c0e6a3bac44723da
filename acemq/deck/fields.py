"""The fields of an address and a form, as values. A wrong one is refused by its name."""

from collections import Counter
from collections.abc import Generator, Iterable
from contextlib import contextmanager
from datetime import UTC, datetime
from enum import StrEnum
from typing import Any
from urllib.parse import unquote

import msgspec
from starlette.exceptions import HTTPException

from acemq.deck.addresses import packed
from acemq.deck.formats import cut
from acemq.errors import ConfigurationError, EncodeError
from acemq.jobs.admin.readers import check_filter
from acemq.jobs.values import Cursor, JobFilter
from acemq.jobs.values.job import DeadReason, JobState
from acemq.ops.base.sources import reason_of
from acemq.ops.base.typed_numbers import decode_typed
from acemq.ops.jobs.job_search import error_in

FILTER_FIELDS = tuple("where" if each == "error" else each for each in JobFilter.__struct_fields__)
"""Jobs are filtered by their error as messages are, with `where=error~TEXT`."""
_YEARS = range(1970, 9999)


class WrongField(HTTPException):
    def __init__(self, field: str, reason: str) -> None:
        super().__init__(400, reason)
        self.field = field


class FormFields:
    """An empty field counts as missing. Of a repeated one the last counts, so a form overrides its address."""

    def __init__(self, pairs: Iterable[tuple[str, str]]) -> None:
        self.pairs = list(pairs)
        self.given = dict(self.pairs)

    def only(self, *names: str) -> dict[str, str]:
        """Return these fields, to pass them on in an address."""
        return {name: value for name in names if (value := self.given.get(name))}

    def text(self, name: str) -> str | None:
        return self.given.get(name) or None

    def required(self, name: str) -> str:
        if not (text := self.given.get(name, "")).strip():
            raise WrongField(name, f"The field “{name}” is empty. Fill it in.")
        return text

    def ids(self) -> tuple[str, ...]:
        """Return the ids of the ticked rows."""
        return tuple(unquote(value) for name, value in self.pairs if name == "id")

    def without_ids(self, ids: Iterable[str]) -> FormFields:
        """Return the fields without one ticked row for each of these ids."""
        others = [pair for pair in self.pairs if pair[0] != "id"]
        ticked = Counter(self.ids()) - Counter(ids)
        return FormFields([*others, *(("id", packed(each)) for each in ticked.elements())])

    def where(self) -> tuple[str, ...]:
        """Return the filters in the fields `where`, without the first capital that a phone adds."""
        typed = (value.strip() for name, value in self.pairs if name == "where")
        return tuple(dict.fromkeys(each[0].lower() + each[1:] for each in typed if each))

    def number(self, name: str, least: int = 0, most: int = 1_000_000) -> int | None:
        if (text := self.text(name)) is None:
            return None
        with self._as(name, f"a whole number from {least:,} to {most:,}"):
            return _within(int(text), range(least, most + 1))

    def choice[E: StrEnum](self, name: str, kind: type[E]) -> E | None:
        with self._as(name, f"one of: {', '.join(kind)}"):
            text = self.text(name)
            return None if text is None else kind(text)

    def time(self, name: str) -> datetime | None:
        """A time without an offset is in UTC."""
        with self._as(name, "a time such as 2027-01-13T02:30"):
            text = self.text(name)
            return None if text is None else _time(text)

    def cursor(self, name: str = "after") -> Cursor | None:
        if (text := self.text(name)) is None:
            return None
        with self._as(name, "a position from the link of a page"):
            at, id = text.split("~", 1)
            return Cursor(_time(at), id)

    def json_object(self, name: str) -> dict[str, object]:
        try:
            arguments: dict[str, object] = decode_typed(self.text(name) or "{}", dict[str, Any])
        except (msgspec.DecodeError, RecursionError) as error:
            raise WrongField(name, f"The field “{name}” must be a JSON object: {error}.") from None
        return arguments

    def job_filter(self) -> JobFilter:
        given: dict[str, Any] = {name: text.strip() or None for name, text in self.only(*FILTER_FIELDS).items()}
        given |= {"reason": self.choice("reason", DeadReason), "state": self.choice("state", JobState)}
        given |= {name: self.time(name) for name in ("since", "until")}
        given.pop("where", None)
        with blaming("where"):
            given["error"] = error_in(self.where())
        for name, value in given.items():
            with blaming("where" if name == "error" else name):
                check_filter(JobFilter(**{name: value}))
        return JobFilter(**given)

    @contextmanager
    def _as(self, name: str, rule: str) -> Generator[None]:
        try:
            yield
        except ValueError, OverflowError:
            raise WrongField(name, f"The field “{name}” must be {rule}, not “{cut(self.given[name], 60)}”.") from None


@contextmanager
def blaming(field: str) -> Generator[None]:
    """Show what the library refuses beside this field."""
    try:
        yield
    except (ConfigurationError, EncodeError) as error:
        raise WrongField(field, reason_of(error)) from error


def _time(text: str) -> datetime:
    at = datetime.fromisoformat(text.strip())
    at = at.replace(tzinfo=at.tzinfo or UTC).astimezone(UTC)
    _within(at.year, _YEARS)
    return at


def _within(number: int, allowed: range) -> int:
    if number not in allowed:
        raise ValueError(number)
    return number
