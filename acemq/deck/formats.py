"""Formats values for templates. Users' text stays text, also if it has control characters."""

import json
import re
from datetime import UTC, datetime, timedelta

from markupsafe import Markup

from acemq._util.urls import without_secrets

_UNPRINTABLE = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069\ud800-\udfff]|\r(?!\n)")
_UUID = re.compile(r"[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}")
_ID_OR_TIME = re.compile(rf"({_UUID.pattern}|\d{{4}}-\d\d-\d\dT[\d:]{{8}}[+-]\d\d:\d\d)")
_UNITS = (("d", 86_400), ("h", 3_600), ("m", 60), ("s", 1))
MAX_UNBROKEN_ID_CHARACTERS = 20


def visible(value: object) -> object:
    """Write control characters, and those that reverse the direction of text, as JSON would escape them."""
    if value is None:
        return ""
    if not isinstance(value, str):
        return value
    shown = _UNPRINTABLE.sub(lambda found: f"\\u{ord(found[0]):04x}", value)
    return Markup(shown) if isinstance(value, Markup) else shown


def cut(text: str | None, most: int = 200) -> str:
    text = text or ""
    return text if len(text) <= most else f"{text[: most - 1]}…"


def cut_error(text: str | None, most: int = 200) -> str:
    """A driver may have written its URL into an error."""
    return cut(without_secrets(text or ""), most)


def sentence(text: str) -> str:
    """Return the text of an error with a capital letter and a full stop."""
    return f"{text[:1].upper()}{text[1:]}{'' if text.endswith(('.', '…')) else '.'}"


def prose(text: str, subject: str, now: datetime) -> Markup:
    """Return a sentence of the attention list with its subject in bold, and with ids and times as in the tables."""
    found = re.search(rf"(?<![\w.-]){re.escape(subject)}(?![\w-])", text) if subject else None
    if found is not None:
        before = prose(text[: found.start()], "", now)
        after = prose(text[found.end() :], "", now)
        return Markup("{}<strong>{}</strong>{}").format(before, subject, after)
    parts = _ID_OR_TIME.split(text)
    return Markup().join(_id_or_time(each, now) if number % 2 else each for number, each in enumerate(parts))


def with_code(text: str) -> Markup:
    """Return a text whose parts between backticks are code."""
    parts = re.split(r"`([^`]+)`", text)
    return Markup().join(Markup("<code>{}</code>").format(each) if at % 2 else each for at, each in enumerate(parts))


def _id_or_time(text: str, now: datetime) -> str:
    try:
        return moment(datetime.fromisoformat(text), now) if "T" in text else short_id(text)
    except ValueError, OverflowError:  # A user's text may only look like a time.
        return text


def number(value: int | None) -> str:
    return "\N{EN DASH}" if value is None else f"{value:,}"


def rate(value: float) -> str:
    return f"{round(value, 1):g}" if value < 10 else f"{value:,.0f}"


def span(length: timedelta, units: int = 2) -> str:
    """`0.4 s`, `6 m 2 s`, `3 d`. The script writes countdowns in the same way."""
    seconds = max(length.total_seconds(), 0)
    if seconds < 10:
        return f"{round(seconds, 1):g}\xa0s"
    left = int(seconds)
    parts = list[str]()
    for unit, size in [each for each in _UNITS if each[1] <= seconds][:units]:
        count, left = divmod(left, size)
        parts += [f"{count}\xa0{unit}"] if count else []
    return "\xa0".join(parts)


def moment(at: datetime | None, now: datetime) -> Markup:
    """Return a time in UTC, without the date if that is today's. The script makes it a local time."""
    if at is None:
        return Markup("\N{EN DASH}")
    utc = at.astimezone(UTC)
    shown = f"{utc:%H:%M:%S}" if utc.date() == now.date() else f"{utc:%Y-%m-%d %H:%M}"
    return Markup('<time datetime="{0:%Y-%m-%dT%H:%M:%SZ}" title="{0:%Y-%m-%d %H:%M:%S} UTC">{1}</time>').format(
        utc, shown
    )


def countdown(to: datetime, now: datetime) -> Markup:
    left = max(round((to - now).total_seconds()), 0)
    return Markup('<span data-left="{}">{}</span>').format(left, span(timedelta(seconds=left)))


def short_id(id: str) -> Markup:
    """Jobs of one minute share the beginning of their ids, so the end stands out. Other ids may differ anywhere."""
    if _UUID.fullmatch(id):
        return Markup('<span class="id" title="{}">{}…<b>{}</b></span>').format(id, id[:8], id[-4:])
    if len(id) <= MAX_UNBROKEN_ID_CHARACTERS:
        return Markup('<span class="id"><b>{}</b></span>').format(id)
    return Markup('<code class="long-id">{}</code>').format(cut(id))


def as_json(value: object, indent: int | None = 2) -> str:
    return json.dumps(value, indent=indent, ensure_ascii=False, default=str)
