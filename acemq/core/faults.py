"""The rule by which dead letters and dead jobs are grouped into faults.

Two failures have the same fault if their errors have the same class, place in the code, and first line of text. Words
with a digit or an `@` are not compared, because they are numbers, ids or addresses. Nor is the path of a URL.
"""

import re
from hashlib import blake2b
from itertools import groupby

from acemq.errors import ConfigurationError

MASK = "#"
_MAX_WORDS = 60
_MAX_CHARACTERS = 1_000
_WORD = re.compile(r"(-?\w+(?:[-+.,:@]\w+)*)", re.ASCII)
_URL = re.compile(r"""(https?://[^\s/?'"]+)[/?][^\s'"]*""")
_OF_A_VALUE = frozenset("0123456789@")


def fault_id(*causes: str, text: str) -> str:
    """Return 16 characters that are equal, in every process, for all failures of one fault."""
    parts = _parts_of(_URL.sub(r"\1", text[:_MAX_CHARACTERS]))
    masked = (part if _OF_A_VALUE.isdisjoint(part) else "0" for part in parts)
    return blake2b("\n".join((*causes, *masked)).encode(errors="replace"), digest_size=8).hexdigest()


def is_fault_id(fault: object) -> bool:
    return isinstance(fault, str) and re.fullmatch("[0-9a-f]{16}", fault) is not None


def check_fault_id(fault: object) -> None:
    if not is_fault_id(fault):
        raise ConfigurationError(f"{fault!r:.60} is not the id of a fault; give all 16 characters of one in the list")


class SharedText:
    """The text of a fault. It masks only the values that differ, so a status code that all errors share is shown."""

    def __init__(self, first: str) -> None:
        self._parts = _parts_of(first)

    def add(self, text: str) -> None:
        """Compare the text of another error of the same fault."""
        self.merge(SharedText(text))

    def merge(self, other: SharedText) -> None:
        pairs = zip(self._parts, other._parts, strict=False)
        self._parts = [known if known == new else MASK for known, new in pairs]

    def __str__(self) -> str:
        return "".join(part for part, _ in groupby(self._parts))  # Masks that follow each other become one.


def _parts_of(text: str) -> list[str]:
    """Return the words of the first line, and what stands between them. Later lines often quote a whole payload."""
    return _WORD.split(text[:_MAX_CHARACTERS].partition("\n")[0])[: 2 * _MAX_WORDS]
