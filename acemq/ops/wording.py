"""Parts of the sentences that operators read."""

from acemq._util.urls import without_secrets

MAX_QUOTED_CHARACTERS = 200


def quoted(text: str) -> str:
    """Return the beginning of a user's text, in one line and without the secrets of URLs."""
    line = " ".join(without_secrets(text).split())
    return line if len(line) <= MAX_QUOTED_CHARACTERS else f"{line[: MAX_QUOTED_CHARACTERS - 1]}…"


def counted(count: int, thing: str) -> str:
    """`1 message`, `2,000 messages`."""
    return f"{count:,} {thing}{'' if count == 1 else 's'}"
