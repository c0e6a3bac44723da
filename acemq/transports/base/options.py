"""Checks what a program passes to a transport: options as keywords or in its URL, and the arguments of its calls."""

from collections.abc import Callable, Mapping
from datetime import timedelta
from functools import partial

import msgspec

from acemq._util.checks import check_kind, check_range
from acemq._util.urls import option_hint
from acemq.core.clock import check_duration
from acemq.core.retry import Backoff
from acemq.core.transport import ApplyMode, LeaseTerms
from acemq.errors import CapabilityError, ConfigurationError

type QueryParser = Callable[[str, str], object]
type OptionCheck = Callable[[str, object], object]
"""Refuses a wrong value. The check of a duration returns it as a `timedelta`."""

SHORTEST_LEASE = timedelta(seconds=1)
LONGEST_LEASE = timedelta(hours=12)

_SUBSCRIBE_OPTIONS = {
    "name": "",
    "priority": "consumer priority",
    "offset": "streams",
    "arguments": "arguments of a consumer",
}
"""Options of `subscribe`, and the capability that each needs."""


def merge_options[S: msgspec.Struct](
    kind: type[S],
    title: str,
    query: Mapping[str, str],
    given: Mapping[str, object],
    *,
    parsers: Mapping[str, QueryParser],
    checks: Mapping[str, OptionCheck],
) -> S:
    """Return the checked options. Refuses unknown ones by name. `title` names the server in errors."""
    known = kind.__struct_fields__
    for option in given:
        if option not in known:
            raise ConfigurationError(f"option {option!r} of {title} is unknown; known are {', '.join(known)}")
    values = dict(given)
    for key, text in query.items():
        if key not in parsers:
            raise ConfigurationError(
                f"query key {key!r} of a {title} URL is unknown; known are {', '.join(parsers)}{option_hint(key)}"
            )
        if key in values:
            raise ConfigurationError(f"{key} is given in the URL and as an option; leave one of them out")
        values[key] = parsers[key](key, text)
    for option, check in checks.items():
        if option in values and isinstance(checked := check(option, values[option]), timedelta):
            values[option] = checked
    return kind(**values)


def lease_terms(default: timedelta) -> LeaseTerms:
    step = timedelta(milliseconds=1)
    return LeaseTerms(default=default, shortest=SHORTEST_LEASE, longest=LONGEST_LEASE, step=step, renewable=True)


def parse_seconds(option: str, text: str) -> timedelta:
    try:
        return timedelta(seconds=float(text))
    except ValueError, OverflowError:
        raise ConfigurationError(f"{option}={text!r} must be a number of seconds") from None


def keep_text(option: str, text: str) -> str:
    return text


def check_lease(option: str, value: object) -> timedelta:
    lease = check_duration(option, value)
    check_lease_length(option, lease)
    return lease


def check_lease_length(option: str, lease: timedelta) -> None:
    if not SHORTEST_LEASE <= lease <= LONGEST_LEASE:
        raise ConfigurationError(f"{option}={lease} must be at least {SHORTEST_LEASE} and at most {LONGEST_LEASE}")


def check_between(least: int, most: int) -> Callable[[str, object], None]:
    def check(option: str, value: object) -> None:
        if not isinstance(value, int) or not least <= value <= most:
            raise ConfigurationError(f"{option}={value!r} must lie between {least:,} and {most:,}")

    return check


def _check_name(option: str, value: object) -> None:
    if not isinstance(value, str) or not value:
        raise ConfigurationError(f"{option}={value!r} must be text")


COMMON_CHECKS: dict[str, OptionCheck] = {
    "name": _check_name,
    "reconnect": partial(check_kind, kind=Backoff),
    "lease": check_lease,
}


# Arguments that several transports accept alike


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
