"""Limits and defaults of jobs, and the checks of what a caller gives."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping
from datetime import UTC, datetime, timedelta
from enum import StrEnum
from itertools import islice
from typing import TypeVar, cast

import msgspec

from acemq._util.checks import check_count, check_kind
from acemq._util.inspection import signature_of
from acemq.core.clock import check_duration
from acemq.core.retry import RetryPolicy
from acemq.errors import ConfigurationError, JobRefusedError
from acemq.jobs.stores.rules import storable
from acemq.jobs.values import Actor, Breaker, Rate, Retention

E = TypeVar("E", bound=StrEnum)
T = TypeVar("T")

JOB_RETRY = RetryPolicy.exponential(5, first=timedelta(seconds=10), ceiling=timedelta(hours=1))
"""Default policy: five attempts, with waits of about 10, 20, 40 and 80 s."""
TIMEOUT = timedelta(minutes=15)
MAX_AGE = timedelta(days=1)
"""Default `max_age` of a task whose policy has no limit of attempts."""

NAME_LIMIT, NODE_LIMIT = 128, 64
TAG_LIMIT, CREATED_BY_LIMIT, VIA_LIMIT = 64, 128, 16
PRIORITIES = range(-100, 101)
LONGEST_DELAY = timedelta(days=3_653)
"""About ten years."""
BATCH_LIMIT = 10_000
"""Calls in one `enqueue_many`."""
BULK_LIMIT = 1_000
"""Jobs in one action of an operator."""
ID_LIMIT, NOTE_LIMIT, KEY_LIMIT = 36, 255, 255
ERROR_LIMIT, TRACEBACK_LIMIT = 4_000, 16_000

_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]*")


class JobLimits(msgspec.Struct, frozen=True, kw_only=True):
    """Limits that a program may change."""

    payload: int = 1_000_000
    """Bytes of the encoded arguments and headers of a job."""
    tags: int = 16
    idempotency_retention: timedelta = timedelta(days=30)
    lag: Mapping[str, tuple[timedelta, timedelta]] = {}
    """By queue: from which lag on its health is degraded, and from which on it is down."""

    def __post_init__(self) -> None:
        check_count("payload", self.payload)
        check_count("tags", self.tags, least=0)
        check_kind("lag", self.lag, Mapping)
        for queue, limits in self.lag.items():
            match cast("object", limits):
                case (timedelta() as degraded, timedelta() as down) if timedelta() < degraded <= down:
                    check_job_name("queue", queue)
                case _:
                    raise ConfigurationError(f"lag of {queue!r} must be two rising timedeltas: (degraded, down)")
        check_duration("idempotency_retention", self.idempotency_retention)


DEFAULT_LAG = (timedelta(seconds=10), timedelta(seconds=60))


def check_job_name(field: str, name: object, limit: int = NAME_LIMIT) -> str:
    """Refuse a name that not every store can keep. `field` names it in the error."""
    if not isinstance(name, str) or len(name) > limit or not _NAME.fullmatch(name):
        raise JobRefusedError(
            field, name, f"must be 1 to {limit} letters, digits, '.', '_' or '-', and begin with a letter or digit"
        )
    return name


def check_text(field: str, text: object, limit: int) -> str:
    if not isinstance(text, str) or not 0 < len(text) <= limit:
        raise JobRefusedError(field, text, f"must be a text of 1 to {limit} characters")
    if storable(text) != text:
        raise JobRefusedError(field, text, "has a NUL or half a surrogate pair, which a database cannot store")
    return text


def check_note(note: str) -> str:
    return note if note == "" else check_text("note", note, NOTE_LIMIT)


def check_id(job_id: object) -> str:
    if not isinstance(job_id, str):
        raise JobRefusedError("job id", job_id, "must be a text, such as handle.id")
    return check_job_name("job id", job_id, ID_LIMIT)


def check_ids(ids: Iterable[str]) -> list[str]:
    checked = [check_id(each) for each in check_list("ids", ids, BULK_LIMIT)]
    if len(checked) > BULK_LIMIT:
        raise JobRefusedError("ids", len(checked), f"are too many; one action takes at most {BULK_LIMIT:,}")
    return list(dict.fromkeys(checked))


def check_list(option: str, texts: Iterable[str], limit: int | None = None) -> tuple[str, ...]:
    """Return the texts. With a `limit`, read at most one more, so that the caller can refuse an endless iterable."""
    if isinstance(texts, str):
        raise ConfigurationError(f"{option}={texts!r} must be a list, also for one: {option}=[{texts!r}]")
    if not hasattr(texts, "__iter__"):
        raise ConfigurationError(f"{option}= must be a list of texts, not {type(texts).__name__}")
    return tuple(islice(texts, None if limit is None else limit + 1))


def check_batch(calls: Iterable[T]) -> list[T]:
    """Return the calls of one batch. It reads at most one more than the limit, as the iterable may be endless."""
    given = list(islice(calls, BATCH_LIMIT + 1))
    if len(given) > BATCH_LIMIT:
        raise JobRefusedError("calls", len(given), f"are too many; one batch has at most {BATCH_LIMIT:,}")
    return given


def check_choice(option: str, value: str, choices: type[E]) -> E:
    try:
        return choices(value)
    except ValueError:
        raise ConfigurationError(f"{option}={value!r} must be one of: {', '.join(choices)}") from None


def check_function(option: str, function: Callable[..., object], *parameters: str) -> None:
    """Refuse what cannot be called with these parameters. It would fail with each job."""
    try:
        signature_of(function, follow_wrapped=False).bind(*parameters)
    except (TypeError, ValueError):
        raise ConfigurationError(f"{option}={function!r} must be a function of ({', '.join(parameters)})") from None


def check_breaker(breaker: Breaker) -> None:
    check_kind("breaker", breaker, Breaker)
    check_span("within", breaker.within)
    check_span("open_for", breaker.open_for)


def check_rate(rate: object) -> Rate | None:
    if rate is not None and not isinstance(rate, Rate):
        raise ConfigurationError(f"rate={rate!r} must be a Rate, for example Rate(100, per=timedelta(minutes=1))")
    return rate


def check_keep_result(keep: timedelta | None, retention: Retention) -> None:
    if keep is not None and check_span("keep_result", keep) > (retention.done or keep):
        raise ConfigurationError(
            f"keep_result={keep} is longer than Retention.done={retention.done}, and a result is deleted with its job"
        )


def max_age_of(task: str, policy: RetryPolicy, given: timedelta | msgspec.UnsetType | None) -> timedelta | None:
    """Return the `max_age` of a task. The default never cuts the attempts or the first wait of its policy."""
    if isinstance(given, timedelta):
        return given
    if policy.max_attempts is not None:
        return None
    if given is None or policy.wait_after(1) >= MAX_AGE:
        raise ConfigurationError(f"task {task!r}: a policy without a limit of attempts needs max_age=")
    return MAX_AGE


def check_instant(option: str, at: object) -> datetime:
    if not isinstance(at, datetime) or at.utcoffset() is None:
        raise ConfigurationError(
            f"{option}={at!r} must be a datetime with a time zone, for example datetime(2027, 1, 1, tzinfo=UTC)"
        )
    return at


def check_span(option: str, span: object, *, zero: bool = False) -> timedelta:
    """Refuse a duration that is not positive, or too long to be added to a date."""
    checked = check_duration(option, span, zero=zero)
    if checked > LONGEST_DELAY:
        raise JobRefusedError(option, str(span), "must be at most ten years")
    return checked


def check_all(*checks: Callable[[], object]) -> None:
    """Run every check, and name all faults in one error."""
    faults: list[ConfigurationError] = []
    for check in checks:
        try:
            check()
        except ConfigurationError as fault:
            faults.append(fault)
    if faults:
        raise faults[0] if len(faults) == 1 else ConfigurationError("; ".join(map(str, faults)))


def actor_of(by: str | Actor) -> Actor:
    if not isinstance(by, Actor):
        return Actor(by=check_text("by", by, CREATED_BY_LIMIT))
    check_text("by", by.by, CREATED_BY_LIMIT)
    check_job_name("via", by.via, VIA_LIMIT)
    if by.request is not None:
        check_text("request", by.request, NOTE_LIMIT)
    return by


def cut(text: str, limit: int) -> str:
    """Leave out the middle of a text that is too long, and what not every database can store."""
    text = text.replace("\0", "\\x00").encode(errors="backslashreplace").decode()
    if len(text) <= limit:
        return text
    mark = "…[cut]…"
    half = (limit - len(mark)) // 2
    return text[:half] + mark + text[-half:]


def check_priority(priority: object) -> int:
    if not isinstance(priority, int) or isinstance(priority, bool) or priority not in PRIORITIES:
        raise ConfigurationError(f"priority={priority!r} must be a whole number from -100 to 100; higher comes first")
    return priority


def check_due(delay: timedelta | None, run_at: datetime | None) -> None:
    """Refuse a due time that is ambiguous or too far away."""
    if delay is not None:
        if run_at is not None:
            raise ConfigurationError("delay= and run_at= exclude each other; give one of them")
        check_span("delay", delay, zero=True)
    if run_at is not None and check_instant("run_at", run_at) - datetime.now(UTC) > LONGEST_DELAY:
        raise JobRefusedError("run_at", run_at.isoformat(), "must be within ten years")


def check_expiry(expires_in: timedelta | None, expires_at: datetime | None) -> None:
    """Refuse an expiry that is ambiguous or too far away."""
    if expires_in is not None:
        if expires_at is not None:
            raise ConfigurationError("expires_in= and expires_at= exclude each other; give one of them")
        check_span("expires_in", expires_in)
    if expires_at is not None and abs(check_instant("expires_at", expires_at) - datetime.now(UTC)) > LONGEST_DELAY:
        raise JobRefusedError("expires_at", expires_at.isoformat(), "must be within ten years")
