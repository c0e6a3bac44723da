"""Options of a worker."""

from datetime import timedelta
from functools import partial
from typing import TYPE_CHECKING, Literal, TypedDict, Unpack

import msgspec
from msgspec.structs import force_setattr

from acemq._util.checks import check_count, check_kind
from acemq.core.builds import UNREADABLE_AFTER
from acemq.core.clock import Duration
from acemq.errors import ConfigurationError
from acemq.jobs.limits import check_all, check_span


class WorkerOptions(TypedDict, total=False):
    """Options of `Jobs.work`."""

    concurrency: int
    """Jobs that run at once. Default: 10."""
    drain: Duration
    """Time limit for stopping. Default: 20 s."""
    stop_grace: Duration
    """Time that a cancelled handler has to end. Default: 5 s."""
    heartbeat: Duration
    """Interval of the heartbeats. Default: 10 s."""
    heartbeat_timeout: Duration
    """After this time without a heartbeat, other workers recover its jobs. Default: 60 s."""
    on_heartbeat_lost: Literal["continue", "cancel"]
    """Decides what happens to its handlers when no heartbeat has succeeded for that time. Default: `continue`."""
    fetch_lease: Duration
    """Longest time between fetch and start. Default: 15 s."""
    recovery_interval: Duration
    """How often it looks for jobs of lost workers. Default: 15 s."""
    poll: Duration | None
    """How often it looks for due jobs. Default: 1 s, or 5 s where the store notifies."""
    unreadable_after: Duration
    """How long a job that this build cannot read waits for another build. Default: 1 h."""
    until_idle: bool
    """Whether it stops by itself when it runs no job and none can start now. Default: `False`."""


class WorkerSettings(msgspec.Struct, frozen=True, kw_only=True):
    """The options of a worker, checked and with their defaults."""

    concurrency: int = 10
    drain: timedelta = timedelta(seconds=20)
    stop_grace: timedelta = timedelta(seconds=5)
    heartbeat: timedelta = timedelta(seconds=10)
    heartbeat_timeout: timedelta = timedelta(seconds=60)
    on_heartbeat_lost: Literal["continue", "cancel"] = "continue"
    fetch_lease: timedelta = timedelta(seconds=15)
    recovery_interval: timedelta = timedelta(seconds=15)
    poll: timedelta | None = None
    until_idle: bool = False
    unreadable_after: timedelta = UNREADABLE_AFTER

    if TYPE_CHECKING:  # the constructor also takes seconds

        def __init__(self, **options: Unpack[WorkerOptions]) -> None: ...

    def __post_init__(self) -> None:
        times = ["drain", "stop_grace", "heartbeat", "heartbeat_timeout", "fetch_lease", "recovery_interval"]
        if self.poll is not None:
            times.append("poll")
        check_all(
            partial(check_count, "concurrency", self.concurrency, least=0),
            partial(check_kind, "until_idle", self.until_idle, bool),
            *(partial(self._convert, name) for name in (*times, "unreadable_after")),
            partial(self._check_together, times),
        )

    def _convert(self, name: str) -> None:
        force_setattr(
            self, name, check_span(name, getattr(self, name), zero=name in ("stop_grace", "unreadable_after"))
        )

    def _check_together(self, times: list[str]) -> None:
        if not all(isinstance(getattr(self, name), timedelta) for name in times):
            return  # one of them was refused
        checks = (
            (
                self.heartbeat_timeout < 3 * self.heartbeat,
                f"heartbeat_timeout={self.heartbeat_timeout} must be at least 3 × heartbeat={self.heartbeat}",
            ),
            (self.stop_grace >= self.drain, f"stop_grace={self.stop_grace} must be shorter than drain={self.drain}"),
            (
                self.on_heartbeat_lost not in ("continue", "cancel"),
                f"on_heartbeat_lost={self.on_heartbeat_lost!r} must be 'continue' or 'cancel'",
            ),
        )
        if faults := [text for is_wrong, text in checks if is_wrong]:
            raise ConfigurationError("; ".join(faults))
