"""The rate limits of a job store in memory."""

from bisect import bisect_right
from collections import Counter, defaultdict, deque
from collections.abc import Mapping
from datetime import datetime, timedelta
from itertools import islice
from operator import itemgetter

from acemq.jobs.stores.memory.rows import JobQueueRow, JobRow
from acemq.jobs.values import JobFetchRequest, Rate, RateLimit, Start, queue_rate_key
from acemq.jobs.values.limits import (
    ENDED_HOLD_KEPT,
    LONGEST_LEAD,
    cost_of,
    group_limit_of,
    group_rate_key,
    throttle_key,
    time_for_excess,
)


class RecentStarts:
    """The starts within the last period of one rate limit. Their numbers advance by their costs."""

    def __init__(self) -> None:
        self._starts: deque[tuple[int, datetime]] = deque()
        self._next_number = 0
        self._excess: tuple[int, datetime] | None = None
        """The rate that the last start has exceeded, and the end of that hold."""
        self.latest_start: datetime | None = None

    def room(self, rate: Rate, now: datetime) -> int:
        """Return how much of the rate is left."""
        if self._end_of_excess(rate, now) is not None:
            return 0
        starts = self._starts
        while starts and starts[0][1] + rate.per <= now:
            starts.popleft()
        return max(0, rate.starts - (self._next_number - starts[0][0])) if starts else rate.starts

    def next_start(self, rate: Rate, now: datetime) -> datetime | None:
        """Return when a rate that is used up allows a start again."""
        if self.room(rate, now):
            return None
        return self._end_of_excess(rate, now) or self._end_of_period(rate)

    def count(self, rate: Rate, cost: int, now: datetime) -> None:
        excess = cost - self.room(rate, now)
        self._starts.append((self._next_number, now))
        self._next_number += cost
        self.latest_start = max(now, self.latest_start or now)
        self._excess = (rate.starts, self._end_of_period(rate) + time_for_excess(rate, excess)) if excess > 0 else None

    def _end_of_excess(self, rate: Rate, now: datetime) -> datetime | None:
        """Return the end of the hold for an excess, if it still lasts. A higher rate ends it."""
        if self._excess is None:
            return None
        exceeded, until = self._excess
        return until if exceeded >= rate.starts and until > now else None

    def _end_of_period(self, rate: Rate) -> datetime:
        place = bisect_right(self._starts, self._next_number - rate.starts, key=itemgetter(0))
        return self._starts[place - 1][1] + rate.per


class StartTimes:
    """The windows of all rate limits, and the holds that readers see."""

    def __init__(self) -> None:
        self.windows: defaultdict[str, RecentStarts] = defaultdict(RecentStarts)
        self.held_until: dict[str, datetime] = {}
        """The end of each hold, by the key of its rate. A new rate ends a hold, except that of a group."""
        self._groups_kept_until: dict[str, datetime] = {}
        self._throttle_keys: dict[str, str] = {}
        """The further key in `held_until` of each group that a throttled failure has held."""

    def admit(self, queue: JobQueueRow, start: Start, now: datetime) -> bool:
        """Count a start for all its limits, or for none."""
        costs = [(limit, cost) for limit, cost in ((queue.limit, 1), (start.rate, start.cost)) if limit is not None]
        if (of_group := start.group_limit) is not None:
            limit = RateLimit(group_rate_key(queue.name, of_group.group), of_group.rate)
            if self.group_hold(queue.name, of_group.group, now) is not None:
                return False
            self._keep_group(limit.key, now + limit.rate.per)
            self._note_hold(limit, now)  # Under a lower rate than the last, the group may have none left.
            costs.append((limit, start.cost))
        if not all(self.windows[limit.key].room(limit.rate, now) for limit, _ in costs):
            return False
        for limit, cost in costs:
            self.windows[limit.key].count(limit.rate, cost, now)
            self._note_hold(limit, now)
        return True

    def limit_changed(self, queue: JobQueueRow, now: datetime) -> None:
        self.held_until.pop(queue_rate_key(queue.name), None)
        if queue.limit is not None:
            self._note_hold(queue.limit, now)

    def _note_hold(self, limit: RateLimit, now: datetime) -> None:
        if until := self.windows[limit.key].next_start(limit.rate, now):
            self.held_until[limit.key] = until

    def group_hold(self, queue: str, group: str, now: datetime) -> datetime | None:
        until = self.held_until.get(group_rate_key(queue, group), now)
        return until if until > now else None

    def count_held_groups(self, queue: str, now: datetime) -> int:
        prefix = group_rate_key(queue, "")
        return sum(until > now and key.startswith(prefix) for key, until in self.held_until.items())

    def hold_group(self, queue: str, group: str, delay: timedelta, now: datetime) -> None:
        key = group_rate_key(queue, group)
        self._throttle_keys[key] = throttle_key(queue, group)
        for each in (key, self._throttle_keys[key]):
            self.held_until[each] = max(now + delay, self.held_until.get(each, now))
        self._keep_group(key, now)

    def reset(self, key: str, now: datetime) -> None:
        """Forget the starts of a rate, and end its hold. The lag of its jobs counts from that end."""
        self.windows.pop(key, None)
        self._forget_throttle(key)
        if key in self.held_until:
            self.held_until[key] = min(self.held_until[key], now)

    def reset_rates_ahead(self, now: datetime) -> int:
        """Reset the rates that have counted a start before the clock was set back. Returns how many."""
        keys = [key for key, window in self.windows.items() if (window.latest_start or now) > now + LONGEST_LEAD]
        for key in keys:
            self.reset(key, now)
        return len(keys)

    def _forget_throttle(self, key: str) -> None:
        if key in self._throttle_keys:
            del self.held_until[self._throttle_keys.pop(key)]

    def _keep_group(self, key: str, until: datetime) -> None:
        self._groups_kept_until[key] = max(until, self._groups_kept_until.get(key, until))

    def purge_idle_groups(self, now: datetime, most: int) -> int:
        long_ago = now - ENDED_HOLD_KEPT
        idle = (key for key, until in self._groups_kept_until.items() if until <= now)
        keys = list(islice((key for key in idle if self.held_until.get(key, long_ago) <= long_ago), most))
        for key in keys:
            self._forget_throttle(key)
            for entries in (self._groups_kept_until, self.windows, self.held_until):
                entries.pop(key, None)
        return len(keys)


class FetchAllowance:
    """The starts that the rate limits leave for one fetch. Nothing is reserved: the start counts."""

    def __init__(self, starts: StartTimes, request: JobFetchRequest, now: datetime) -> None:
        self._starts = starts
        self._now = now
        self._of_tasks: Mapping[str, RateLimit] = request.rates
        self._of_groups = request.group_rates
        self._taken: Counter[str] = Counter()

    def has_room(self, queue: JobQueueRow, task: str) -> bool:
        if queue.limit is None and task not in self._of_tasks:
            return True
        return all(map(self._has_room, self._limits_of(queue, task)))

    def has_group_rate(self, task: str) -> bool:
        return task in self._of_groups

    def group_hold(self, row: JobRow) -> datetime | None:
        return self._starts.group_hold(row.queue, row.group, self._now) if row.task in self._of_groups else None

    def group_has_room(self, row: JobRow) -> bool:
        if row.task not in self._of_groups:
            return True
        key = group_rate_key(row.queue, row.group)
        limit = group_limit_of(row.headers, self._of_groups[row.task])
        # The first job always passes. If its start is refused, that holds the group.
        return limit is None or not self._taken[key] or self._has_room(RateLimit(key, limit.rate))

    def take(self, queue: JobQueueRow, row: JobRow) -> None:
        if queue.limit is not None:
            self._taken[queue.limit.key] += 1
        if row.task in self._of_tasks:
            self._taken[self._of_tasks[row.task].key] += cost_of(row.headers)
        if row.task in self._of_groups:
            self._taken[group_rate_key(row.queue, row.group)] += cost_of(row.headers)

    def next_start(self, queue: JobQueueRow, task: str, due: datetime) -> datetime:
        for limit in self._limits_of(queue, task):
            due = max(due, self._starts.windows[limit.key].next_start(limit.rate, self._now) or due)
        return due

    def _has_room(self, limit: RateLimit) -> bool:
        window = self._starts.windows.get(limit.key) or RecentStarts()
        return window.room(limit.rate, self._now) > self._taken[limit.key]

    def _limits_of(self, queue: JobQueueRow, task: str) -> list[RateLimit]:
        return [limit for limit in (queue.limit, self._of_tasks.get(task)) if limit is not None]
