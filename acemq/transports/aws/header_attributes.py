"""Repeats the headers of an application as message attributes, for filters of SNS and for consumers without acemq.

Source of the rules: SNS Developer Guide, "Amazon SNS message attributes". They are stricter than those of SQS.
"""

import json
import re
from collections.abc import Container, Iterator, Sequence
from typing import cast

from acemq.core.headers import Headers

_NAME = re.compile(r"(?!(?:aws|amazon)\.|(?:x-)?acemq[.-]|x-schedule-)[\w-]+(\.[\w-]+)*", re.ASCII | re.IGNORECASE)
"""Names that AWS allows, without those of acemq."""
_TEXT = re.compile(r"(?! *$)[ -\ud7ff\ue000-\ufffd]+")
"""SNS refuses empty values and emoji, and its filters refuse control characters."""
_MAX_NUMBER = 10**9


def attributes_for(headers: Headers, first: Container[str]) -> Iterator[tuple[str, dict[str, str]]]:
    """Yield the headers that AWS accepts as attributes, in their order, but those named in `first` before all."""
    for name in sorted(filter(_NAME.fullmatch, headers), key=lambda name: name not in first):
        kind, text = _spell(headers[name])
        if _TEXT.fullmatch(text):
            yield name, {"DataType": kind, "StringValue": text}


def _spell(value: object) -> tuple[str, str]:
    """Return the type and the text of an attribute. The text is empty for a value that has none."""
    match value:
        case str():
            return "String", value
        case bool():
            return "String", json.dumps(value)
        case int() | float():
            text = json.dumps(value)
            return "Number" if abs(value) <= _MAX_NUMBER and "e" not in text else "String", text
        case list() | tuple() if all(isinstance(each, str) for each in cast("Sequence[object]", value)):
            return "String.Array", json.dumps(value, ensure_ascii=False)
        case _:
            return "String", ""
