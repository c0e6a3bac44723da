"""Converts between payload classes and the dicts and lists that fastavro writes and reads."""

from __future__ import annotations

from collections.abc import Callable
from datetime import date, datetime, time
from decimal import Decimal
from typing import Any

import msgspec

from acemq.core.codec.class_parts import is_pydantic
from acemq.core.codec.foreign_classes import PLAIN_CLASSES, encode_single, with_all_fields
from acemq.core.codec.formats import Decoders
from acemq.core.codec.pydantic_models import dump_model
from acemq.core.codec.unset_fields import warn_of_unset

NATIVE_TYPES = (bytes, bytearray, datetime, date, time, Decimal)
"""Classes that Avro has, and that msgspec would write as text."""


def builtins_of(payload: object) -> Any:
    complete = payload if type(payload) in PLAIN_CLASSES else with_all_fields(payload)
    return msgspec.to_builtins(complete, builtin_types=NATIVE_TYPES, str_keys=True, enc_hook=_foreign)


def _foreign(value: Any) -> Any:
    if is_pydantic(type(value)):
        warn_of_unset(value, "Avro")
        return dump_model(value, "python")
    return str(value) if type(value).__module__ == "pydantic.networks" else encode_single(value)


def converters() -> Decoders:
    """Return functions that make a payload from what fastavro has read, by payload class."""
    return Decoders(_Converter)


class _Converter:
    """Has the form of msgspec's decoders, so that the rules for pydantic and attrs are those of JSON."""

    def __init__(self, into: Any = Any, dec_hook: Callable[[type, Any], Any] | None = None) -> None:
        self._into, self._hook = into, dec_hook

    def decode(self, value: object) -> Any:
        return msgspec.convert(value, self._into, str_keys=True, dec_hook=self._hook)
