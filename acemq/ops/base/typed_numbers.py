"""Keeps the digits of the numbers in JSON that an operator has typed. A `float` would round an amount on its way."""

import re
from collections import defaultdict
from collections.abc import Callable, Sequence
from contextlib import suppress
from decimal import Decimal
from typing import Any

import msgspec

from acemq.errors import ConfigurationError

_TOKEN = re.compile(rb'(?P<text>"[^"\\]*+(?:\\.[^"\\]*+)*+")(?P<colon>\s*:)?|(?P<number>-?\d[\d.eE+-]*)')
_FRACTION = re.compile(rb"[.eE]")


def decode_typed(text: str, kind: Any = Any) -> Any:
    """Decode JSON. A number that a `float` would change is a `msgspec.Raw`, which is encoded as it was typed."""

    def number(digits: str) -> object:
        return float(digits) if _survives_float(digits) else msgspec.Raw(digits.encode())

    msgspec.json.decode(text)  # This refuses a number that is out of range.
    return msgspec.json.Decoder(kind, float_hook=number).decode(text)


def quoting_decimals(text: bytes, read: Callable[[bytes], object]) -> bytes:
    """Return valid JSON with quotes around the numbers that `read` would round on their way into a `Decimal`.

    `read` raises for a text that does not fit. A field that also takes any text is of another class.
    """

    def result_of(variant: bytes) -> str | None:
        with suppress(Exception):  # The validators of the program's classes may raise anything.
            return repr(read(variant))
        return None

    def is_rounded_decimal(numbers: Sequence[re.Match[bytes]]) -> bool:
        is_changed = result_of(_replaced(text, numbers, _in_quotes)) not in (None, plain)
        return is_changed and result_of(_replaced(text, numbers, lambda _: b'"x"')) is None

    if not (fields := _fragile_numbers(text)) or (plain := result_of(text)) is None:
        return text
    decimals = (each for numbers in fields.values() if is_rounded_decimal(numbers) for each in numbers)
    return _replaced(text, sorted(decimals, key=lambda each: each.start()), _in_quotes)


def check_none_is_rounded(text: bytes) -> None:
    """Refuse valid JSON whose class is not known, if a `float` would change the value of one of its numbers."""
    for numbers in _fragile_numbers(text).values():
        for digits in (each[0].decode() for each in numbers):
            if Decimal(digits) != Decimal(repr(float(digits))):
                raise ConfigurationError(
                    f"the number {digits:.40} would be rounded, as its class is not known here; "
                    "put it in double quotes for a Decimal, or give fewer digits for a float"
                )


def _survives_float(digits: str) -> bool:
    """A `Decimal` also keeps the zero of 10.50."""
    with suppress(ArithmeticError):
        return Decimal(digits).as_tuple() == Decimal(repr(float(digits))).as_tuple()
    return True


def _fragile_numbers(text: bytes) -> dict[bytes, list[re.Match[bytes]]]:
    """Group them by the name before them, so that a long array is not read once for each item."""
    found = defaultdict[bytes, list[re.Match[bytes]]](list)
    field = b""
    for token in _TOKEN.finditer(text):
        if token["colon"]:
            field = token["text"]
        elif (digits := token["number"]) and _FRACTION.search(digits) and not _survives_float(digits.decode()):
            found[field].append(token)
    return found


def _replaced(text: bytes, numbers: Sequence[re.Match[bytes]], new: Callable[[bytes], bytes]) -> bytes:
    parts = list[bytes]()
    end = 0
    for each in numbers:
        parts += (text[end : each.start()], new(each[0]))
        end = each.end()
    return b"".join((*parts, text[end:]))


def _in_quotes(digits: bytes) -> bytes:
    return b'"%b"' % digits
