"""A scenario of jobs as plain data. Times are seconds since its start, and each default is the most ordinary choice."""

from dataclasses import dataclass, replace
from typing import ClassVar, Literal

from tests.simulation.scenario import Brief, without

type Trouble = Literal[
    "fail", "fatal", "reject", "excepted", "throttle", "retry_later", "snooze", "hang", "deaf", "crash"
]
"""A `deaf` handler hangs, and ignores its cancellation. The policy names the error of `excepted` in `except_for`."""

type StoreCall = Literal[
    "insert",
    "fetch",
    "start",
    "heartbeat",
    "settle",
    "claim",
    "record_step",
    "tick",
    "results",
    "steps",
    "release",
    "recover",
    "signal",
]

type EventKind = Literal[
    # Of the store
    "store_away",
    "clock_ahead",
    "clock_back",
    # Of the next calls of the store, by any process
    "lost_answer",
    "slow_call",
    "slow_answer",
    "kill_at_answer",
    # Of a process
    "cut",  # it alone cannot reach the store
    "freeze",
    "stop",
    "kill",
    "deploy",
    "rollback",
    # Of an operator
    "pause",
    "cap",
    "cancel",
    "requeue",
]

QUEUES = ("default", "other")
HOOK = "hook"
"""The task of `on_death=`, and its queue."""

# All times are shorter than the defaults, because each virtual second of a worker takes real time.
HEARTBEAT_SECONDS = 3
LEASE_SECONDS = 12
"""The `heartbeat_timeout`."""
DRAIN_SECONDS = 4
GRACE_SECONDS = 1
TIMEOUT_SECONDS = 6
"""The `timeout` of a task that has a short one."""
HANG_SECONDS = 20
MAX_AGE_SECONDS = 10
EXPIRY_SECONDS = 3
"""Time from the due time of a call to its expiry."""
THROTTLE_SECONDS = 4
"""The delay that the troubles `throttle`, `retry_later` and `snooze` ask for."""
DEDUPE_SECONDS = 5
TOLERANCE_SECONDS = 4
WINDOW_SECONDS = 12
WAIT_SECONDS = 5
"""Length of a sleep, and timeout of a wait."""
GROUP_RATE, GROUP_PERIOD_SECONDS = 4, 3
YEAR_SECONDS = 365 * 86_400


@dataclass(frozen=True, repr=False)
class Task(Brief):
    """Each process runs all tasks."""

    name: str
    queue: str = "default"
    attempts: int = 3
    retry_seconds: float = 1
    has_growing_waits: bool = False
    """Each wait is `retry_seconds` longer than the one before."""
    returns_none: bool = False
    keeps_result: bool = True
    has_timeout: bool = False
    is_timeout_of_call: bool = False
    """Each call has the short `timeout`, instead of the task."""
    has_max_age: bool = False
    has_expiry: bool = False
    retry_after_crash: bool = False
    is_idempotent: bool = False
    dedupe: Literal["started", "done", "window", "debounce"] | None = None
    steps: int = 0
    """The new build runs them in the opposite order."""
    is_renamed: bool = False
    """The new build has another name for it, and the old one as an alias."""
    saga_steps: int = 0
    """It is a saga with so many steps. The new build has one more at the end."""
    waits: tuple[Literal["sleep", "timed", "endless"], ...] = ()
    """They come after its steps. The last two kinds wait for a signal."""
    waiting_step: int = 0
    """The step of a saga that begins with the waits."""
    fails_at_timeout: bool = False
    """That step does not catch the timeout of a wait."""
    undo_has_attempts: bool = False
    """Each undo function has `attempts=` of its own, instead of the saga's `retry=`."""
    has_hook: bool = False
    has_group_rate: bool = False

    @property
    def named_waits(self):
        return {f"w{number}": kind for number, kind in enumerate(self.waits)}

    def wait_after(self, attempt):
        return self.retry_seconds * (attempt if self.has_growing_waits else 1)


@dataclass(frozen=True, repr=False)
class Job(Brief):
    """An enqueue, and what the handler does with its job."""

    label: str
    task: str
    at: float = 0
    process: int = 0
    """It is enqueued with the build that this process has."""
    key: str = "k"
    """For idempotency and dedupe."""
    delay: float = 0
    priority: int = 0
    group: str | None = None
    cost: int = 1
    lock: str | None = None
    after: tuple[str, ...] = ()
    after_end: bool = False
    work_seconds: float = 0
    """Time of the handler after its steps. These take as long together."""
    trouble: Trouble | None = None
    times: int = 1
    """Runs that end in the trouble. Later ones succeed."""
    troubled_step: int = 0
    """The step of a saga that has the trouble."""
    undo_trouble: Trouble | None = None
    """Of the undo function of `troubled_undo`."""
    troubled_undo: int = 0
    undo_times: int = 1


@dataclass(frozen=True, repr=False)
class Schedule(Brief):
    name: str
    task: str
    every: int = 5
    """Its interval divides a day, so that the start of a scenario is a multiple of it."""
    new_every: int | None = None
    """The interval in the new build, if that has another."""
    misfire: Literal["latest", "all", "skip"] = "latest"
    has_window: bool = False
    may_overlap: bool = False
    is_on_each_node: bool = False
    lock: str | None = None
    work_seconds: float = 0


@dataclass(frozen=True, repr=False)
class Event(Brief):
    kind: EventKind | Literal["signal", "cap_groups"]
    at: float = 0
    process: int = 0
    seconds: float = 1
    """How long it lasts, how long the process stays down, or how far the clock steps."""
    call: StoreCall | Literal["page"] = "settle"
    times: int = 1
    """How many calls it hits."""
    job: str | None = None
    """The job of an operator's call. `None`: all jobs."""
    awaits: Literal["running", "dead", "wait"] | None = None
    """From `at` on, the event waits for this state of its job, and then for `lag`."""
    lag: float = 0
    wait: str = "w0"
    """The wait that it awaits, or for which it is a signal."""
    value: int = 1


@dataclass(frozen=True, repr=False)
class Scenario(Brief):
    PARTS: ClassVar = ("tasks", "schedules", "jobs", "events")

    seed: int = 0
    processes: int = 1
    concurrency: int = 3
    round_trip: float = 0
    """Time of each call of the store."""
    tasks: tuple[Task, ...] = ()
    schedules: tuple[Schedule, ...] = ()
    jobs: tuple[Job, ...] = ()
    events: tuple[Event, ...] = ()

    def source_of(self, label):
        """Return the enqueue or the schedule that has made a job."""
        name = label.partition(":")[0]
        made = [job for job in self.jobs if job.label == name] + [each for each in self.schedules if each.name == name]
        return made[0]

    def task_of(self, label):
        name = self.source_of(label).task
        return next(task for task in self.tasks if task.name == name)

    def reductions(self):
        """Yield the scenario without one of its parts, and without what needs that part."""
        for task in self.tasks:
            jobs = [job for job in self.jobs if job.task != task.name]
            schedules = tuple(each for each in self.schedules if each.task != task.name)
            yield replace(self._with_only(jobs), tasks=without(self.tasks, task), schedules=schedules)
        for part in ("schedules", "events"):
            for entry in getattr(self, part):
                yield replace(self, **{part: without(getattr(self, part), entry)})
        for job in self.jobs:
            yield self._with_only(without(self.jobs, job))
        if self.processes > 1:
            yield replace(self, processes=self.processes - 1)
        if self.round_trip:
            yield replace(self, round_trip=0)

    def _with_only(self, jobs):
        labels = {job.label for job in jobs}
        jobs = tuple(replace(job, after=tuple(each for each in job.after if each in labels)) for job in jobs)
        return replace(self, jobs=jobs)
