"""The text by which an operator recognises a message: its body or its key. Nothing is decrypted."""

import codecs
import json
import re
from contextlib import suppress

import msgspec

from acemq.codec.claim_check import INLINE, STORED
from acemq.codec.formats import ENCRYPTED, media_type
from acemq.codec.opaque import is_opaque
from acemq.core import headers as h
from acemq.core.headers import Headers
from acemq.core.marks import without_marks
from acemq.ops.base.wording import counted

MAX_BODY_BYTES = 64 * 1024
MAX_EXCERPT_CHARACTERS = 200
_MAX_READ_BYTES = 4 * MAX_EXCERPT_CHARACTERS
ENCRYPTED_TEXT = "(encrypted)"
_BEYOND_ASCII = re.compile(r"[^\x00-\x7e]")


def excerpt(body: bytes, content_type: str | None) -> str:
    """Return the beginning of a body. One that cannot be read is described in parentheses."""
    if (description := _describe_hidden(body, content_type)) is not None:
        return description
    beginning = without_marks(body.removeprefix(INLINE)[:_MAX_READ_BYTES])
    with suppress(msgspec.DecodeError, UnicodeDecodeError, RecursionError):
        beginning = msgspec.json.format(beginning, indent=0)
    try:
        # Unlike `decode`, this accepts a last character that is cut in two.
        return shortened(codecs.getincrementaldecoder("utf-8")().decode(beginning)) or "(empty)"
    except UnicodeDecodeError:
        return f"({counted(len(body), 'byte')} of {content_type or 'binary data'})"


def whole_body(body: bytes, content_type: str | None, *, is_cut: bool = False) -> str:
    """Return a body as the page of a dead letter shows it, or the description of a hidden one."""
    rest = "\n… and the rest, which the dead letter will have" if is_cut else ""
    return _describe_hidden(body, content_type) or format_body(body.removeprefix(INLINE)) + rest or "(empty)"


def format_body(body: bytes, *, is_ascii: bool = False) -> str:
    """Return the body as indented JSON, as text or as hex, cut at `MAX_BODY_BYTES`.

    JSON has escapes for invisible characters, or with `is_ascii` for all beyond ASCII, so a copy has the same values.
    """

    def escaped(found: re.Match[str]) -> str:
        return found[0] if found[0].isprintable() and not is_ascii else json.dumps(found[0])[1:-1]

    cut = f"\n… and {len(body) - MAX_BODY_BYTES:,} bytes more" if len(body) > MAX_BODY_BYTES else ""
    part = body[:MAX_BODY_BYTES]
    if not cut:
        try:
            return _BEYOND_ASCII.sub(escaped, msgspec.json.format(part, indent=2).decode())
        except msgspec.DecodeError, UnicodeDecodeError, RecursionError:
            pass
    try:
        return part.decode() + cut
    except UnicodeDecodeError:
        return part.hex(" ", 4) + cut


def shortened(text: str) -> str:
    return text if len(text) <= MAX_EXCERPT_CHARACTERS else f"{text[: MAX_EXCERPT_CHARACTERS - 1]}…"


def is_encrypted(content_type: str | None) -> bool:
    return media_type(content_type) == ENCRYPTED


def given_key(headers: Headers) -> str | None:
    """Return the key that the sender has passed as `key=`. One from the payload is not in the headers."""
    return h.text(headers.get(h.KEY)) if h.KEY_IS_OWN in headers else None


def _describe_hidden(body: bytes, content_type: str | None) -> str | None:
    if body.startswith(STORED):
        return "(in the store of a claim check)"
    return ENCRYPTED_TEXT if is_opaque(body) or is_encrypted(content_type) else None
