"""The form of a record in an outbox table. Another program may have written a row, so no column is trusted."""

import base64
import json
import math
from collections.abc import Callable, Mapping
from datetime import UTC, datetime
from decimal import Decimal
from typing import Any, cast

from msgspec.structs import replace
from sqlalchemy import Row

from acemq.core.envelope import from_millis, to_millis
from acemq.core.headers import Headers, HeaderValue
from acemq.stores import OutboxRecord
from acemq.stores.sql.outbox.statements import DELAYED

_NO_TIME = from_millis(0)

_JSON = json.JSONEncoder(separators=(",", ":"))


def read_record(row: Row[Any]) -> tuple[OutboxRecord, list[str]]:
    """Return the record, and an error for each column that cannot be read because another program wrote it."""
    faults: list[str] = []

    def read[R](column: str, reading: Callable[[Any], R], instead: R) -> R:
        try:
            return reading(getattr(row, column))
        except (ValueError, TypeError, OverflowError, RecursionError) as error:
            faults.append(f"its column {column} cannot be read: {error}")
            return instead

    record = OutboxRecord(
        id=read("id", _decode_text, repr(row.id)),
        exchange=read("exchange_name", _decode_text, repr(row.exchange_name)),
        routing_key=read("routing_key", _decode_text, repr(row.routing_key)),
        body=bytes(row.body),
        content_type=read("content_type", _decode_text, None),
        headers=read("headers", lambda stored: decode_headers(_decode_text(stored)), {}),
        key=read("order_key", _decode_text, None),
        created_at=read("created_at", from_millis, _NO_TIME),
        attempts=row.attempts,
        last_error=read("last_error", _decode_text, None),
    )
    if (marked := to_millis(record.created_at)) >= DELAYED:
        due_at = from_millis(marked - DELAYED)
        record = replace(record, created_at=due_at, due_at=due_at, key=None)
    return record, faults


def _decode_text(stored: Any) -> Any:
    """Return text, or `None` for NULL. A driver can give the text as bytes."""
    return stored.decode() if isinstance(stored, bytes) else stored


# Headers as JSON. Types that JSON lacks are objects with one key that begins with `$`.


def encode_headers(headers: Headers) -> str:
    return _JSON.encode({name: each if type(each) in (str, int) else _encode(each) for name, each in headers.items()})


def decode_headers(text: str) -> dict[str, HeaderValue]:
    """Raises `ValueError` for what another program has written otherwise."""
    headers = json.loads(text)
    try:
        return {name: each if type(each) in (str, int) else _decode(each) for name, each in headers.items()}
    except (AttributeError, TypeError, ValueError, OverflowError) as error:
        raise ValueError('not a JSON object whose nested ones are written as {"$map": {…}}') from error


def _encode(value: HeaderValue | Decimal) -> Any:
    match value:
        case str() | int():
            return value
        case bytes():
            return {"$bytes": base64.b64encode(value).decode()}
        case datetime():
            return {"$time": round(value.timestamp())}  # AMQP has whole seconds
        case float() if not math.isfinite(value):
            return {"$float": repr(value)}
        case Decimal():  # written by other clients; the stored format has no type for it
            return float(value)
        case Mapping():
            return {"$map": {name: _encode(inner) for name, inner in value.items()}}
        case list() | tuple():
            return [_encode(inner) for inner in value]
        case _:
            return value


def _decode(plain: Any) -> HeaderValue:
    if isinstance(plain, list):
        return [_decode(inner) for inner in plain]  # pyright: ignore[reportUnknownVariableType]
    if not isinstance(plain, dict):
        return cast("HeaderValue", plain)
    ((kind, inner),) = cast("dict[str, Any]", plain).items()
    match kind:
        case "$bytes":
            return base64.b64decode(inner)
        case "$time":
            return datetime.fromtimestamp(inner, UTC)
        case "$float":
            return float(inner)
        case _:
            return {name: _decode(each) for name, each in inner.items()}
