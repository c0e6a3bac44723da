"""A tombstone is a record whose value is null, which differs from an empty body. Only Kafka has such records."""

from collections.abc import Mapping
from typing import Any

RECORD_HEADER = "x-acemq-record"
"""Holds what a delivery cannot say otherwise about its record."""


def is_tombstone(headers: Mapping[str, Any]) -> bool:
    match headers.get(RECORD_HEADER):
        case {"is_null": True}:
            return True
        case _:
            return False
