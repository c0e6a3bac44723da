"""Checks of arguments that several transports accept alike."""

from collections.abc import Mapping
from datetime import timedelta

from acemq._util.checks import check_range
from acemq.core.clock import check_duration
from acemq.core.transport import ApplyMode
from acemq.errors import CapabilityError, ConfigurationError

from .options import check_lease

_SUBSCRIBE_OPTIONS = {
    "name": "",
    "priority": "consumer priority",
    "offset": "streams",
    "arguments": "arguments of a consumer",
}
"""Options of `subscribe`, and the capability that each needs."""


def check_mode(mode: object) -> None:
    if not isinstance(mode, ApplyMode):
        raise ConfigurationError(f"mode={mode!r} must be an ApplyMode")


def check_subscription(transport: str, prefetch: int, options: Mapping[str, object] | None) -> None:
    """Check the arguments of `subscribe` for a transport that supports only the option `name`."""
    check_range("prefetch", prefetch, 1)
    for option, value in (options or {}).items():
        if option not in _SUBSCRIBE_OPTIONS:
            raise ConfigurationError(f"unknown option {option}={value!r}; known: {', '.join(_SUBSCRIBE_OPTIONS)}")
        if option != "name" and value is not None:
            raise CapabilityError(transport, _SUBSCRIBE_OPTIONS[option], f"{option}={value!r}")


def check_pull(most: int, wait: timedelta, lease: timedelta | None) -> tuple[timedelta, timedelta | None]:
    """Return `wait` and `lease`, checked."""
    check_range("most", most, 1)
    return check_duration("wait", wait, zero=True), None if lease is None else check_lease("lease", lease)
