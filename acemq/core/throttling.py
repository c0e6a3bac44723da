"""Reads the wait that a service asks for, as in the header `Retry-After` of RFC 9110."""

import math
import re
from datetime import UTC, datetime, timedelta
lazy from decimal import Decimal
lazy from email.utils import parsedate_to_datetime

_SECONDS = re.compile(r"[0-9]+(\.[0-9]+)?")
_LONGEST = timedelta(days=36_525)
"""The header allows any number, and a `timedelta` does not."""


def read_retry_after(given: object) -> timedelta | datetime | None:
    """Return the wait, or its end. `None`: the value is missing, negative, or neither of them."""
    match given:
        case None | bool():
            return None
        case timedelta():
            return min(given, _LONGEST) if given >= timedelta() else None
        case datetime():
            return given.replace(tzinfo=given.tzinfo or UTC)  # One form of HTTP's dates names no zone.
        case str():
            return read_retry_after(_read_header(given.strip()))
        case int() | float():
            return timedelta(seconds=min(given, _LONGEST.total_seconds())) if 0 <= given < math.inf else None
        case _:
            return read_retry_after(float(given)) if isinstance(given, Decimal) else None


def wait_from(now: datetime, retry_after: timedelta | datetime | None) -> timedelta:
    """Return how long to wait from now on. It is zero without a value, and for a time that has passed."""
    if isinstance(retry_after, datetime):
        return max(retry_after - now, timedelta())
    return retry_after or timedelta()


def _read_header(text: str) -> float | datetime | None:
    if _SECONDS.fullmatch(text):
        return float(text)
    try:
        return parsedate_to_datetime(text)
    except ValueError, OverflowError:
        return None
