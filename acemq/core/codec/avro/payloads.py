"""Converts between payload classes and the dicts and lists that fastavro writes and reads."""

from __future__ import annotations

from collections.abc import Callable
from datetime import date, datetime, time
from decimal import Decimal
from typing import Any

import msgspec

from acemq.core.codec.foreign_classes import PLAIN_CLASSES, is_pydantic, with_all_fields
from acemq.core.codec.formats import Decoders
from acemq.core.headers import to_builtin

NATIVE_TYPES = (bytes, bytearray, datetime, date, time, Decimal)
"""Classes that Avro has, and that msgspec would write as text."""


def builtins_of(payload: object) -> Any:
    complete = payload if type(payload) in PLAIN_CLASSES else with_all_fields(payload)
    return msgspec.to_builtins(complete, builtin_types=NATIVE_TYPES, str_keys=True, enc_hook=_foreign)


def _foreign(value: Any) -> Any:
    if is_pydantic(type(value)):
        return value.model_dump(by_alias=True)
    return str(value) if type(value).__module__ == "pydantic.networks" else to_builtin(value)


def converters() -> Decoders:
    """Return functions that make a payload from what fastavro has read, by payload class."""
    return Decoders(_Converter)


class _Converter:
    """Has the form of msgspec's decoders, so that the rules for pydantic and attrs are those of JSON."""

    def __init__(self, into: Any = Any, dec_hook: Callable[[type, Any], Any] | None = None) -> None:
        self._into, self._hook = into, dec_hook

    def decode(self, value: object) -> Any:
        return msgspec.convert(value, self._into, str_keys=True, dec_hook=self._hook)
