"""Checks, measures and copies the headers of a message for the memory broker."""

from collections.abc import Mapping
from datetime import datetime

from acemq.core.headers import Headers, HeaderValue, check
from acemq.core.transport import BadHeader
from acemq.errors import ConfigurationError


def check_headers(headers: Headers) -> tuple[dict[str, HeaderValue], int, bool]:
    """Check the headers and return a private copy, its size in bytes, and whether it is flat. Raises `BadHeader`."""
    copy = dict(headers)
    size = 0
    flat = True
    for name, value in copy.items():
        try:
            # Most are ASCII text and small integers with known names: those need no further check.
            size += _checked_names.get(name) or _size_of_name(name)
            if type(value) is str and value.isascii():
                size += len(value)
            elif type(value) is int and -(2**63) <= value < 2**63:
                size += 8
            else:
                check(name, value)
                size += _size(value)
                if isinstance(value, Mapping | list | tuple):
                    flat = False
        except ConfigurationError as error:
            raise BadHeader(str(error), name=str(name)) from error
    return copy if flat else copy_headers(copy), size, flat


def copy_headers(headers: Headers) -> dict[str, HeaderValue]:
    return {name: _copy(value) for name, value in headers.items()}


_checked_names: dict[str, int] = {}
"""Length in bytes of names that were checked. Limited, because a sender may invent names."""


def _size_of_name(name: str) -> int:
    check(name, None)
    size = len(name.encode())
    if len(_checked_names) < 4096:
        _checked_names[name] = size
    return size


def _size(value: HeaderValue) -> int:
    match value:
        case None | bool():
            return 1
        case str():
            return len(value.encode())
        case bytes():
            return len(value)
        case Mapping():
            return sum(len(name.encode()) + _size(item) for name, item in value.items())
        case int() | float() | datetime():
            return 8
        case _:
            return sum(map(_size, value))


def _copy(value: HeaderValue) -> HeaderValue:
    match value:
        case str() | bytes():
            return value
        case Mapping():
            return {name: _copy(item) for name, item in value.items()}
        case list() | tuple():
            return [_copy(item) for item in value]
        case _:
            return value
