"""The cost of a job and the rate of its group. Both are headers, and a damaged one counts as missing."""

from collections.abc import Mapping
from datetime import timedelta
from functools import lru_cache

import msgspec

from acemq.errors import ConfigurationError
from acemq.jobs.values.job import GROUP_HEADER
from acemq.jobs.values.limits import MAX_RATE, Rate

COST_HEADER = "acemq-cost"
GROUP_RATE_HEADER = "acemq-group-rate"
"""Replaces the `group_rate` of the task. `1000/60.0` is a rate of 1,000 in 60 seconds."""
ENDED_HOLD_KEPT = timedelta(hours=1)
"""A store remembers the hold of a group so long after its end, because the lag of its jobs counts from there."""
LONGEST_EXCESS = timedelta(days=1)
"""One job takes at most so long of a rate, or one period if that is longer."""
LONGEST_LEAD = timedelta(days=1)
"""A start or a lease that lies further ahead is from a clock that has been set back since, and does not count."""


class GroupLimit(msgspec.Struct, frozen=True):
    """The group of a job, and the rate under which the job starts."""

    group: str
    rate: Rate


def group_rate_key(queue: str, group: str) -> str:
    return f"group:{queue} {group}"


def throttle_key(queue: str, group: str) -> str:
    """Return the key of the group's hold after a throttled failure. It only tells readers the cause."""
    return f"throttled:{queue} {group}"


def rate_headers(cost: int, group_rate: Rate | None) -> dict[str, str]:
    """Return the headers that store these options of a call."""
    headers = {} if cost == 1 else {COST_HEADER: str(cost)}
    if group_rate is not None:
        headers[GROUP_RATE_HEADER] = f"{group_rate.starts}/{group_rate.per.total_seconds()}"
    return headers


def cost_of(headers: Mapping[str, str]) -> int:
    try:
        cost = int(headers.get(COST_HEADER, 1))
    except ValueError:
        return 1
    return cost if 0 < cost <= MAX_RATE else 1


def own_group_rate(headers: Mapping[str, str]) -> Rate | None:
    """Return the rate that the call has given in place of its task's."""
    return _parse_rate(headers[GROUP_RATE_HEADER]) if GROUP_RATE_HEADER in headers else None


def group_limit_of(headers: Mapping[str, str], of_task: Rate | None) -> GroupLimit | None:
    """Only a job with a group has a limit, and only while its task has a `group_rate`."""
    if of_task is None or not (group := headers.get(GROUP_HEADER)):
        return None
    return GroupLimit(group, own_group_rate(headers) or of_task)


def largest_cost(rate: Rate) -> int:
    longest, period = (each // timedelta.resolution for each in (max(LONGEST_EXCESS, rate.per), rate.per))
    return rate.starts * longest // period  # A `timedelta` could not hold this product.


def time_for_excess(rate: Rate, excess: int) -> timedelta:
    """Return how much longer a rate holds its jobs, after the last one has cost so much more than was left.

    It is at most a day or one period. The program that has enqueued the job may have declared a higher rate, or none.
    """
    longest = max(LONGEST_EXCESS, rate.per)
    return timedelta(seconds=min(rate.per.total_seconds() * excess / rate.starts, longest.total_seconds()))


@lru_cache(maxsize=256)
def _parse_rate(text: str) -> Rate | None:
    starts, _, seconds = text.partition("/")
    try:
        return Rate(int(starts), float(seconds))
    except ValueError, ConfigurationError:
        return None
