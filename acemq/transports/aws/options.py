"""Options of the transport, from keywords and from the query of the URL."""

import re
from collections.abc import Callable, Mapping
from datetime import timedelta

import msgspec

from acemq._drivers.aws import check_endpoint, check_region
from acemq._util.urls import read_query
from acemq.core.clock import SYSTEM, Clock, check_duration
from acemq.core.retry import Backoff
from acemq.core.security import CredentialsSource, check_credentials
from acemq.core.transport import TransportState
from acemq.errors import ConfigurationError
from acemq.transports.base.options import (
    COMMON_CHECKS,
    OptionCheck,
    QueryParser,
    keep_text,
    merge_options,
    parse_seconds,
)

from .capabilities import MAX_WAIT_SECONDS


class AwsOptions(msgspec.Struct, frozen=True, kw_only=True):
    """Options of the transport. Those from `endpoint` on can also stand in the query of the URL."""

    name: str = "acemq"
    clock: Clock = SYSTEM
    reconnect: Backoff = Backoff()
    on_change: Callable[[TransportState], None] | None = None
    credentials: CredentialsSource | None = None
    """Access key id and secret access key. Default: botocore's usual chain."""
    endpoint: str | None = None
    """URL of a server in place of AWS, such as moto or LocalStack."""
    prefix: str = ""
    """Beginning of the name of each queue and topic at AWS."""
    account: str | None = None
    """Id of the account that owns the queues and topics. Default: that of the credentials."""
    wait: timedelta = timedelta(seconds=5)
    """Length of a long poll, 1 to 20 whole seconds. Closing waits for open polls."""
    fair_header: str | None = None
    """Header that names the tenant of a message, for the fair queues of SQS."""

    @property
    def wait_seconds(self) -> int:
        return int(self.wait.total_seconds())


def read_url(url: str, given: Mapping[str, object]) -> tuple[str, AwsOptions]:
    """Return the region and the checked options. Refuses unknown ones by name."""
    rest = url.partition("://")[2]
    if "@" in rest:
        raise ConfigurationError(
            "a URL of SQS takes no credentials. Write sqs://region, and set AWS_ACCESS_KEY_ID and "
            "AWS_SECRET_ACCESS_KEY, or use a profile or a role"
        )
    region, _, query = rest.partition("?")
    if not (region := region.removesuffix("/")):
        raise ConfigurationError("the URL names no region; write for example sqs://eu-west-1")
    options = merge_options(AwsOptions, "SQS", read_query(query), given, parsers=QUERY_PARSERS, checks=_OPTION_CHECKS)
    return check_region(region), options


def _check_form(form: str, description: str) -> OptionCheck:
    def check(option: str, value: object) -> None:
        if not isinstance(value, str) or not re.fullmatch(form, value):
            raise ConfigurationError(f"{option}={value!r} must be {description}")

    return check


def _check_wait(option: str, value: object) -> timedelta:
    wait = check_duration(option, value)
    seconds = wait.total_seconds()
    if not seconds.is_integer() or seconds > MAX_WAIT_SECONDS:
        raise ConfigurationError(f"{option}={seconds:g} must be 1 to {MAX_WAIT_SECONDS} whole seconds")
    return wait


QUERY_PARSERS: dict[str, QueryParser] = {
    "endpoint": keep_text,
    "prefix": keep_text,
    "account": keep_text,
    "wait": parse_seconds,
    "fair_header": keep_text,
}

_OPTION_CHECKS: dict[str, OptionCheck] = {
    **COMMON_CHECKS,
    "credentials": lambda _, value: None if value is None else check_credentials(value),
    "endpoint": lambda _, value: check_endpoint(value),
    "prefix": _check_form(r"[A-Za-z0-9_-]{0,40}", "at most 40 letters, digits, '-' and '_'"),
    "account": _check_form(r"[0-9]{12}", "the 12 digits of an AWS account"),
    "wait": _check_wait,
    "fair_header": _check_form(r".{1,128}", "the name of a header"),
}
