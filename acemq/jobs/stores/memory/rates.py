"""The rate limits of a job store in memory."""

from collections import Counter, defaultdict, deque
from collections.abc import Mapping, Sequence
from datetime import datetime

from acemq.jobs.stores.memory.rows import JobQueueRow
from acemq.jobs.values import RateLimit, queue_rate_key


class StartTimes:
    """The starts within the last period of each rate limit."""

    def __init__(self) -> None:
        self._times: defaultdict[str, deque[datetime]] = defaultdict(deque)
        self.held_until: dict[str, datetime] = {}

    def room(self, limit: RateLimit, now: datetime) -> int:
        """Return how many jobs may start now."""
        times = self._times[limit.key]
        while times and times[0] + limit.rate.per <= now:
            times.popleft()
        return max(0, limit.rate.starts - len(times))

    def next_start(self, limit: RateLimit, now: datetime) -> datetime | None:
        """Return when a limit that is used up allows a start again."""
        return None if self.room(limit, now) else self._times[limit.key][-limit.rate.starts] + limit.rate.per

    def admit(self, limits: Sequence[RateLimit], now: datetime) -> bool:
        """Count a start for all limits, or for none."""
        if not all(self.room(limit, now) for limit in limits):
            return False
        for limit in limits:
            self._times[limit.key].append(now)
            if until := self.next_start(limit, now):
                self.held_until[limit.key] = until
        return True

    def limit_changed(self, queue: JobQueueRow, now: datetime) -> None:
        key = queue_rate_key(queue.name)
        self.held_until.pop(key, None)
        if queue.limit is not None and (until := self.next_start(queue.limit, now)):
            self.held_until[key] = until


class FetchAllowance:
    """The starts that the rate limits leave for one fetch. Nothing is reserved: the start counts."""

    def __init__(self, starts: StartTimes, of_tasks: Mapping[str, RateLimit], now: datetime) -> None:
        self._starts, self._of_tasks, self._now = starts, of_tasks, now
        self._taken: Counter[str] = Counter()

    def has_room(self, queue: JobQueueRow, task: str) -> bool:
        if queue.limit is None and task not in self._of_tasks:
            return True
        limits = limits_of(queue, self._of_tasks.get(task))
        return all(self._starts.room(limit, self._now) > self._taken[limit.key] for limit in limits)

    def take(self, queue: JobQueueRow, task: str) -> None:
        if queue.limit is not None or task in self._of_tasks:
            self._taken.update(limit.key for limit in limits_of(queue, self._of_tasks.get(task)))

    def next_start(self, queue: JobQueueRow, task: str, due: datetime) -> datetime:
        for limit in limits_of(queue, self._of_tasks.get(task)):
            due = max(due, self._starts.next_start(limit, self._now) or due)
        return due


def limits_of(queue: JobQueueRow, of_task: RateLimit | None) -> list[RateLimit]:
    return [limit for limit in (queue.limit, of_task) if limit is not None]
