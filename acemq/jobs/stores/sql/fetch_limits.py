"""The caps, circuit breakers and rates that limit one fetch."""

from collections import Counter
from collections.abc import Sequence

import msgspec
import sqlalchemy as sa

from acemq.jobs.stores.sql.groups import UNGROUPED
from acemq.jobs.stores.sql.rates import allowance
from acemq.jobs.stores.sql.rows import Row, to_headers
from acemq.jobs.stores.sql.transaction import JobTransaction
from acemq.jobs.stores.sql.turns import HeldGroups
from acemq.jobs.values import Rate, RateLimit
from acemq.jobs.values.limits import cost_of, own_group_rate


class Subqueue(msgspec.Struct, frozen=True):
    queue: str
    task: str
    node: str
    rank_key: int
    cap: int | None
    generation: int | None
    """The generation of the task's circuit breaker."""
    probes: int | None
    """How many jobs of the task may run at once, while its breaker is half-open."""
    rates: tuple[RateLimit, ...]
    """The rate limits of its queue and of its task."""
    group_cap: int | None
    task_rate: RateLimit | None
    group_rate: Rate | None

    @property
    def counts_costs(self) -> bool:
        return self.task_rate is not None or self.group_rate is not None

    @property
    def limits_groups(self) -> bool:
        return self.group_cap is not None or self.group_rate is not None


class FetchLimits:
    """Counts the running jobs of queues and groups with a cap, and of tasks with a half-open breaker.

    The row of the queue or breaker stays locked until the commit, so that the count stays right. A rate limit is
    only read here, so that the worker fetches no jobs that it would have to release.
    """

    def __init__(self, tx: JobTransaction, wanted: int) -> None:
        self._tx = tx
        self._wanted = wanted
        self._starts: dict[str, int] = {}
        self._costs: Counter[str] = Counter()
        """How much of each rate the chosen jobs take. `_starts` has how much it allows."""
        self._with_costs: set[str] = set()
        self.held_groups: dict[str, HeldGroups] = {}
        """The held groups of each queue in which a task has a group rate."""
        self.next_starts: list[int] = []
        """The times at which the rate limits allow more starts."""
        self.used_up: set[str] = set()
        self._room: dict[tuple[str, str], int] = {}
        self._in_groups: dict[str, Counter[int] | None] = {}
        """Running jobs by queue and turn. `None`: another worker is counting."""
        self.contended = False
        """Another worker is counting. Its queue or task has no room for this one."""

    def apply_to(self, subqueue: Subqueue) -> bool:
        return bool(subqueue.rates or self._limits_of(subqueue)) or subqueue.limits_groups

    def allow(self, job: Row) -> bool:
        """Whether there is room for one more job of this sub-queue and turn."""
        subqueue: Subqueue = job["subqueue"]
        if subqueue.group_cap is not None:
            if subqueue.queue not in self._in_groups:
                self._in_groups[subqueue.queue] = self._count_groups(subqueue.queue)
            running = self._in_groups[subqueue.queue]
            if running is None or (job["turn"] != UNGROUPED and running[job["turn"]] >= subqueue.group_cap):
                return False
        if (rate := _group_rate_of(job)) and not self.held_groups[subqueue.queue].allow(job["turn"], rate):
            return False
        return self.room_in(subqueue, 1) > 0

    def capped(self, job: Row) -> list[int]:
        """Return the turns of the groups at their cap. `allow` must have seen a job of this queue."""
        running = self._in_groups.get(job["queue"]) or Counter[int]()
        return sorted(turn for turn, jobs in running.items() if turn and jobs >= job["subqueue"].group_cap)

    def count(self, job: Row, change: int) -> Row:
        subqueue: Subqueue = job["subqueue"]
        cost = cost_of(to_headers(job.get("headers"))) if subqueue.counts_costs else 1
        self.use(subqueue, change, cost)
        if (held := self.held_groups.get(subqueue.queue)) is not None:
            held.count(job["turn"], _group_rate_of(job), change * cost)
        if (running := self._in_groups.get(job["queue"])) is not None:
            running[job["turn"]] += change
        return job

    def take(self, subqueue: Subqueue, rows: Sequence[Row]) -> Sequence[Row]:
        """Count the first jobs, until their costs have used up the rate of their task. Returns those jobs."""
        if subqueue.task_rate is None:
            self.use(subqueue, len(rows))
            return rows
        for place, row in enumerate(rows):
            if not self.room_in(subqueue, 1):
                return rows[:place]
            self.use(subqueue, 1, cost_of(to_headers(row["headers"])))
        return rows

    def room_in(self, subqueue: Subqueue, quota: int) -> int:
        """Return how many of `quota` jobs may be taken."""
        for rate in subqueue.rates:
            quota = min(quota, self._starts_left(rate))
        for key, most in self._limits_of(subqueue):
            if key not in self._room:
                self._room[key] = self._count(*key, most)
            quota = min(quota, self._room[key])
        return max(0, quota)

    def use(self, subqueue: Subqueue, jobs: int, cost: int = 1) -> None:
        for key, _ in self._limits_of(subqueue):
            self._room[key] -= jobs
        for rate in subqueue.rates:
            self._costs[rate.key] += jobs * (cost if rate is subqueue.task_rate else 1)
        if cost > 1 and (of_task := subqueue.task_rate) is not None and of_task.key not in self._with_costs:
            self._with_costs.add(of_task.key)  # The first read has asked only for one start of each job.
            self._starts[of_task.key] = allowance(self._tx, of_task, self._wanted * cost).starts

    def _starts_left(self, rate: RateLimit) -> int:
        if rate.key not in self._starts:
            allowed = allowance(self._tx, rate, self._wanted)
            self._starts[rate.key] = allowed.starts
            if not allowed.starts:
                self.used_up.add(rate.key)
            if allowed.next_start is not None:
                self.next_starts.append(allowed.next_start)
        return self._starts[rate.key] - self._costs[rate.key]

    def _limits_of(self, subqueue: Subqueue) -> list[tuple[tuple[str, str], int]]:
        limits = [(("queue", subqueue.queue), subqueue.cap), (("task", subqueue.task), subqueue.probes)]
        return [(key, most) for key, most in limits if most is not None]

    def _count_groups(self, queue: str) -> Counter[int] | None:
        tx = self._tx
        q = self._tx.tables.queues.c
        c = self._tx.tables.jobs.c
        if not tx.lock(sa.select(q.name).where(q.name == queue), skip=True):
            self.contended = True
            return None
        return Counter(tx.connection.scalars(sa.select(c.turn).where(is_taken(tx), c.queue == queue)))

    def _count(self, kind: str, name: str, most: int) -> int:
        tables = self._tx.tables
        j = self._tx.tables.jobs
        if kind == "queue":
            row = self._tx.lock(sa.select(tables.queues.c.cap).where(tables.queues.c.name == name), skip=True)
            most = row[0]["cap"] if row and row[0]["cap"] is not None else most
        else:
            row = self._tx.lock(sa.select(tables.breakers.c.task).where(tables.breakers.c.task == name), skip=True)
        if not row:
            self.contended = True
            return 0
        running = sa.select(sa.func.count()).select_from(j).where(is_taken(self._tx), j.c[kind] == name)
        return most - self._tx.connection.execute(running).scalar_one()


def _group_rate_of(job: Row) -> Rate | None:
    of_task: Rate | None = job["subqueue"].group_rate
    return (
        None if of_task is None or job["turn"] == UNGROUPED else own_group_rate(to_headers(job["headers"])) or of_task
    )


def is_taken(tx: JobTransaction) -> sa.ColumnElement[bool]:
    """Select the jobs that are fetched or running, with the condition that the index has."""
    state = tx.tables.jobs.c.state
    if tx.dialect in ("mysql", "mariadb"):
        return state.in_([1, 2])
    return state > sa.literal_column("0")
