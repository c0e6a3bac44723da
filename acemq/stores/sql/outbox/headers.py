"""Headers of an outbox record as JSON. Types that JSON lacks are objects with one key that begins with `$`."""

import base64
import json
import math
from collections.abc import Mapping
from datetime import UTC, datetime
from decimal import Decimal
from typing import Any, cast

from acemq.core.headers import Headers, HeaderValue

_JSON = json.JSONEncoder(separators=(",", ":"))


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
