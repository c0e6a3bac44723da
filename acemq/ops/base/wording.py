"""Parts of the sentences that operators read."""

import re
from datetime import timedelta

from acemq._util.durations import duration_text
from acemq._util.urls import without_secrets

MAX_QUOTED_CHARACTERS = 200
_ADVICE_FOR_CODE = re.compile(
    r"(?:; declare it first|\. Use the methods of mq\.|\. Declare it with mq\.|\. [^.]*send\(\)).*"
)


def quoted(text: str) -> str:
    """Return the beginning of a user's text, in one line and without the secrets of URLs. It ends with a whole word."""
    line = " ".join(without_secrets(text).split())
    if len(line) <= MAX_QUOTED_CHARACTERS:
        return line
    words = line[:MAX_QUOTED_CHARACTERS].rpartition(" ")[0].rstrip(".")
    # The beginning of a long word, such as JSON, is better than nothing.
    is_long_word = len(words) < MAX_QUOTED_CHARACTERS // 2
    return f"{line[: MAX_QUOTED_CHARACTERS - 1] if is_long_word else words}…"


def without_code(error: str) -> str:
    """Return the error of a publish without its advice for the programmer."""
    return _ADVICE_FOR_CODE.sub("", error)


def without_step_advice(error: str) -> str:
    """Return the error of a dead workflow without its advice for the command line and for Python."""
    return error.partition(" If that work is still needed, requeue with --repeat-step ")[0]


def counted(count: int, thing: str) -> str:
    """`1 message`, `2,000 messages`."""
    return f"{count:,} {thing}{'' if count == 1 else 's'}"


def class_and_text(error_type: str | None, text: str) -> str:
    """Return the error of a dead letter as `KeyError: 'postcode'`, without the module of its class."""
    name = (error_type or "").rpartition(".")[2]
    return text if text.startswith(name) else f"{name}: {text}"


def offset(since: timedelta) -> str:
    """`+40 ms`, `+1.5 s`, `+3 h`: the time of a part of a tree since that of its root."""
    seconds = since.total_seconds()
    return f"+{seconds * 1000:.0f} ms" if seconds < 1 else f"+{duration_text(since)}"
