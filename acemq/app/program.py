"""The declarations of an `App`, and the start of a run."""

from __future__ import annotations

import asyncio
import inspect
import logging
import os
from collections.abc import AsyncIterator, Awaitable, Callable
from datetime import timedelta
from typing import TYPE_CHECKING, Any, TypeAlias, cast

import msgspec

from acemq._aio import Opening
from acemq.app.no_broker import NO_BROKER_URL
from acemq.app.supervisor import Run
from acemq.codec import AnyCodec, Payload
from acemq.connection.options import CLOSE_TIMEOUT, ConnectOptions
from acemq.consuming.shutdown import DrainResult
from acemq.errors import CapabilityError, ConfigurationError
from acemq.message import callable_name
from acemq.mq import AceMQ
from acemq.patterns.bus.subscriptions import group_topology
from acemq.topology import Topology, merge_latest, union
from acemq.transport import ApplyMode

if TYPE_CHECKING:
    from acemq.jobs import Jobs, Worker, WorkerOptions

Service: TypeAlias = Callable[[AceMQ], AsyncIterator[None]]
Hook: TypeAlias = Callable[[AceMQ], Awaitable[None]]

log = logging.getLogger("acemq")

URL_VARIABLE = "ACEMQ_URL"
_LONGEST_DRAIN = timedelta(days=365)


class Registered(msgspec.Struct, frozen=True, eq=False):
    """A handler of an `App`."""

    handler: Callable[..., Any]
    source: str
    """Its queue, or the exchange and pattern of a private subscription."""
    is_private: bool
    opening: Callable[[AceMQ], Opening[Any]]
    """Makes its consumer. Refuses bad options, before any I/O."""
    payload: Payload[Any]
    codec: AnyCodec | None
    time_limit: timedelta | None
    subscription: tuple[str, str] | None = None
    """Exchange and pattern, if it is a handler of `App.subscribe`."""
    replies: bool = False


class JobWork(msgspec.Struct, frozen=True):
    """The arguments of `App.work`."""

    jobs: Jobs
    queues: tuple[str, ...]
    options: WorkerOptions

    def opening(self, limit: timedelta) -> Opening[Worker]:
        """Make its worker, for an `App` that stops within `limit`."""
        if (drain := self.options.get("drain", limit)) > limit:
            text = "drain=%s is longer than close_timeout=%s, which limits the stop; raise close_timeout or remove it"
            log.warning(text, drain, limit)
        options: WorkerOptions = {"drain": min(max(limit, CLOSE_TIMEOUT), _LONGEST_DRAIN), **self.options}
        return self.jobs.work(*self.queues, **options)


class Program:
    """Everything that an `App` has collected, and its current run."""

    def __init__(self, url: str | None, options: ConnectOptions) -> None:
        self.url, self.options = url, options
        self.name = options.get("name", "acemq")
        self.topologies: list[tuple[Topology, ApplyMode]] = []
        self.handlers: list[Registered] = []
        self.workers: list[JobWork] = []
        self.services: list[Service] = []
        self.start_hooks: list[Hook] = []
        self.stop_hooks: list[Hook] = []
        self.current: Run | None = None
        """The run that has not ended, or the last one if it has failed."""

    @property
    def is_empty(self) -> bool:
        """Whether it has nothing to run."""
        return not (self.handlers or self.workers or self.services)

    @property
    def needs_broker(self) -> bool:
        """An `App` with nothing to run needs one, too: it exists to publish."""
        return bool(self.handlers or self.topologies) or self.is_empty

    @property
    def jobs(self) -> list[Jobs]:
        """The `Jobs` of its workers, which each stop closes."""
        return list(dict.fromkeys(each.jobs for each in self.workers))

    @property
    def topology(self) -> Topology:
        """What `App.declare` was given, and the queues of the groups that subscribe."""
        groups = [
            group_topology(*each.subscription, each.source)
            for each in self.handlers
            if each.subscription is not None and not each.is_private
        ]
        return merge_latest(union(groups), union([topology for topology, _ in self.topologies]))

    def check_open(self, what: str) -> None:
        """Refuse what is defined too late to be started."""
        if self.current is not None and not self.current.task.done() and self.current.has_handlers:
            raise ConfigurationError(f"{what} is defined too late: this App runs already. Import its module earlier")

    def add_handler(self, added: Registered) -> None:
        self.check_open(f"handler {callable_name(added.handler)!r}")
        for other in self.handlers:
            if other.source == added.source and not added.is_private:
                raise ConfigurationError(
                    f"queue {added.source!r} has two handlers, {_place(other.handler)} and {_place(added.handler)}: "
                    "each would get a part of the messages. Remove one, or import its module under one name only"
                )
        self.handlers.append(added)

    def start(
        self,
        *,
        consume: bool = True,
        wait: bool = True,
        url: str | None = None,
        close_timeout: timedelta | None = None,
    ) -> Run:
        """Start a run. Raises `ConfigurationError` before any I/O. `url` and `close_timeout` replace the program's own.

        `consume` and `wait` are those of `App.lifespan`.
        """
        options = cast("ConnectOptions", {**self.options})
        drains = [each.options.get("drain", CLOSE_TIMEOUT) for each in self.workers if consume]
        limit = options["close_timeout"] = close_timeout or options.get("close_timeout", max([CLOSE_TIMEOUT, *drains]))
        url = url or self.url or os.environ.get(URL_VARIABLE) or NO_BROKER_URL
        if url != NO_BROKER_URL:
            run = self.start_on(connection_to(url, options, wait=wait), consume=consume, wait=wait)
        elif self.needs_broker:
            raise ConfigurationError(f"this App has no URL of a broker; write App(url), or set {URL_VARIABLE}")
        else:
            run = self.start_on(AceMQ("memory://", close_timeout=limit), consume=consume, wait=wait)
            run.hide_connection()
        for each in self.handlers if consume else ():
            if each.time_limit is not None and each.time_limit > run.time_left:
                log.warning(
                    "handler_timeout=%s of %r is longer than close_timeout=%s, so a stop can cut off its handler; "
                    "raise close_timeout if the work must not be repeated",
                    *(each.time_limit, each.source, run.time_left),
                )
        return run

    def start_on(self, mq: AceMQ, *, consume: bool = True, wait: bool = True, may_join: bool = False) -> Run:
        """Start a run with this connection, which is not open yet.

        `may_join`: `App.lifespan` joins this run instead of starting another one.
        """
        if self.current is not None and not self.current.task.done():
            raise ConfigurationError("this App runs already; it can start again when it has stopped")
        if consume:
            for each in self.handlers:
                each.opening(mq).drop()
        self.current = run = Run(self, mq, consume=consume, wait=wait, may_join=may_join)
        run.task.add_done_callback(self._ended)
        return run

    def _ended(self, task: asyncio.Task[DrainResult]) -> None:
        if task.cancelled() or task.exception() is None:  # which also marks it as read
            self.current = None


def connection_to(url: str, options: ConnectOptions, *, wait: bool) -> AceMQ:
    """Return a connection that is not open yet. `wait=False` has no effect if the broker is in this process."""
    if not wait:
        at_once: dict[str, Any] = {**options, "wait": False}
        at_once.pop("connect_timeout", None)
        try:
            return AceMQ(url, **at_once)
        except CapabilityError as missing:
            if missing.option != "wait=False":
                raise
            # Such as memory://, which connects at once.
    return AceMQ(url, **options)


def _place(function: Any) -> str:
    function = inspect.unwrap(function)
    code = getattr(function, "__code__", None)
    where = f" ({code.co_filename}:{code.co_firstlineno})" if code is not None else ""
    return f"{getattr(function, '__module__', '?')}.{getattr(function, '__qualname__', function)}{where}"
