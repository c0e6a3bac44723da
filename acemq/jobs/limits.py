"""Limits and defaults of jobs, and the checks of what a caller gives."""

import re
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from enum import StrEnum
from itertools import islice
from typing import TYPE_CHECKING, cast

import msgspec
from msgspec.structs import force_setattr

from acemq._util.checks import check_count, check_kind
from acemq.core.clock import Duration, check_duration, convert_durations
from acemq.core.retry import RetryPolicy
from acemq.errors import ConfigurationError, JobRefusedError
from acemq.jobs.stores.rules import storable
from acemq.jobs.values import Actor, Breaker, Rate, Retention

JOB_RETRY = RetryPolicy.exponential(5, first=timedelta(seconds=10), ceiling=timedelta(hours=1))
"""Default policy: five attempts, with waits of about 10, 20, 40 and 80 s."""
TIMEOUT = timedelta(minutes=15)
LONGEST_RETRY_AFTER = timedelta(days=1)
"""Longest wait that an error can ask for, unless the task says how old its jobs may become."""

NAME_LIMIT = 128
NODE_LIMIT = 64
TAG_LIMIT = 64
CREATED_BY_LIMIT = 128
VIA_LIMIT = 16
PRIORITIES = range(-100, 101)
LONGEST_DELAY = timedelta(days=3_653)
"""About ten years."""
BATCH_LIMIT = 10_000
"""Calls in one `enqueue_many`."""
BULK_LIMIT = 1_000
"""Jobs in one action of an operator."""
ID_LIMIT = 36
NOTE_LIMIT = 255
KEY_LIMIT = 255
ERROR_LIMIT = 4_000
TRACEBACK_LIMIT = 16_000

_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]*")


class JobLimits(msgspec.Struct, frozen=True, kw_only=True):
    """Limits that a program may change."""

    payload: int = 1_000_000
    """Bytes of the encoded arguments and headers of a job, and of a result. A result may always have 64 KiB."""
    tags: int = 16
    idempotency_retention: timedelta = timedelta(days=30)
    lag: Mapping[str, tuple[timedelta, timedelta]] = {}
    """Two limits for each queue: the lag from which its health is degraded, and the lag from which it is down."""

    if TYPE_CHECKING:  # the constructor also takes seconds

        def __init__(
            self,
            *,
            payload: int = ...,
            tags: int = ...,
            idempotency_retention: Duration = ...,
            lag: Mapping[str, tuple[Duration, Duration]] = ...,
        ) -> None: ...

    def __post_init__(self) -> None:
        check_count("payload", self.payload)
        check_count("tags", self.tags, least=0)
        check_kind("lag", self.lag, Mapping)
        lag = {check_job_name("queue", queue): _check_lag(queue, limits) for queue, limits in self.lag.items()}
        force_setattr(self, "lag", lag)
        convert_durations(self, "idempotency_retention")


def _check_lag(queue: str, limits: object) -> tuple[timedelta, timedelta]:
    with suppress(TypeError, ValueError):  # The value may not be a pair of durations.
        degraded, down = (check_duration("lag", limit) for limit in cast("Iterable[object]", limits))
        if degraded <= down:
            return degraded, down
    raise ConfigurationError(f"lag of {queue!r} must be two rising timedeltas or numbers of seconds: (degraded, down)")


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


def check_batch[T](calls: Iterable[T]) -> list[T]:
    """Return the calls of one batch. It reads at most one more than the limit, as the iterable may be endless."""
    given = list(islice(calls, BATCH_LIMIT + 1))
    if len(given) > BATCH_LIMIT:
        raise JobRefusedError("calls", len(given), f"are too many; one batch has at most {BATCH_LIMIT:,}")
    return given


def check_choice[E: StrEnum](option: str, value: str, choices: type[E]) -> E:
    try:
        return choices(value)
    except ValueError:
        raise ConfigurationError(f"{option}={value!r} must be one of: {', '.join(choices)}") from None


def check_breaker(breaker: Breaker) -> None:
    check_kind("breaker", breaker, Breaker)
    check_addable("within", breaker.within)
    check_addable("open_for", breaker.open_for)


def check_rate(rate: object, option: str = "rate") -> Rate | None:
    if rate is not None and not isinstance(rate, Rate):
        raise ConfigurationError(f"{option}={rate!r} must be a Rate, for example Rate(100, per=timedelta(minutes=1))")
    return rate


def check_keep_result(given: Duration | None, retention: Retention) -> timedelta | None:
    keep = optional_span("keep_result", given)
    if keep is not None and keep > (retention.done or keep):
        raise ConfigurationError(
            f"keep_result={keep} is longer than Retention.done={retention.done}, and a result is deleted with its job"
        )
    return keep


def max_age_of(policy: RetryPolicy, given: Duration | msgspec.UnsetType | None) -> timedelta | None:
    """Return the shorter of a task's `max_age` and the `give_up_after` of its policy."""
    own = None if given is msgspec.UNSET else optional_span("max_age", given)
    return min(filter(None, (own, policy.max_age)), default=None)


def check_instant(option: str, at: object) -> datetime:
    if not isinstance(at, datetime) or at.utcoffset() is None:
        raise ConfigurationError(
            f"{option}={at!r} must be a datetime with a time zone, for example datetime(2027, 1, 1, tzinfo=UTC)"
        )
    return at


def check_span(option: str, span: object, *, zero: bool = False) -> timedelta:
    """Return a `Duration` as a `timedelta`. Refuse one that is not positive, or too long to be added to a date."""
    checked = check_duration(option, span, zero=zero)
    check_addable(option, checked)
    return checked


def optional_span(option: str, span: object, *, zero: bool = False) -> timedelta | None:
    return None if span is None else check_span(option, span, zero=zero)


def check_addable(option: str, span: timedelta) -> None:
    if span > LONGEST_DELAY:
        raise JobRefusedError(option, str(span), "must be at most ten years")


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


def check_due(delay: Duration | None, run_at: datetime | None) -> timedelta | None:
    """Refuse a due time that is ambiguous or too far away. Returns `delay` as a `timedelta`."""
    if run_at is not None:
        if delay is not None:
            raise ConfigurationError("delay= and run_at= exclude each other; give one of them")
        check_run_at(run_at)
    return None if delay is None else check_span("delay", delay, zero=True)


def check_run_at(run_at: datetime) -> None:
    if check_instant("run_at", run_at) - datetime.now(UTC) > LONGEST_DELAY:
        raise JobRefusedError("run_at", run_at.isoformat(), "must be within ten years")


def check_expiry(expires_in: Duration | None, expires_at: datetime | None) -> timedelta | None:
    """Refuse an expiry that is ambiguous or too far away. Returns `expires_in` as a `timedelta`."""
    if expires_at is not None:
        if expires_in is not None:
            raise ConfigurationError("expires_in= and expires_at= exclude each other; give one of them")
        if abs(check_instant("expires_at", expires_at) - datetime.now(UTC)) > LONGEST_DELAY:
            raise JobRefusedError("expires_at", expires_at.isoformat(), "must be within ten years")
    return None if expires_in is None else check_span("expires_in", expires_in)
