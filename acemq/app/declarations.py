"""The declarations of an `App`: what its decorators and calls have collected."""

import logging
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from datetime import timedelta
from functools import cached_property, partial
from typing import TYPE_CHECKING, Any

import msgspec

from acemq._util.aio import Opening
from acemq._util.urls import read_variable
from acemq.app.parts import AppOutput, Input, NoticeSender, Part, RelayPart
from acemq.core.clock import check_duration
from acemq.core.retry import RetryPolicy
from acemq.core.topology import Topology, dead_letter_topology, lane_queues_of, merge_latest, union
from acemq.core.transport import ApplyMode
from acemq.core.transport_registry import is_url_of
from acemq.engine.connection import runtime_of
from acemq.engine.connection.options import CLOSE_TIMEOUT, ConnectOptions
from acemq.engine.publishing import DeclaredClasses
from acemq.errors import ConfigurationError
from acemq.mq import AceMQ
from acemq.stores import Idempotency, OutboxStore
lazy from acemq.app.database import ProgramDatabase
lazy from acemq.jobs import Worker
lazy from acemq.jobs.jobs import declared_queues
lazy from acemq.jobs.jobs import runtime_of as job_runtime_of
lazy from acemq.patterns.once.handler import Once

if TYPE_CHECKING:
    from acemq.jobs import Jobs, WorkerOptions

log = logging.getLogger("acemq")

type Service = Callable[[AceMQ], AsyncIterator[None]]
type Hook = Callable[[AceMQ], Awaitable[None]]


URL_VARIABLE = "ACEMQ_URL"
_LONGEST_DRAIN = timedelta(days=365)


class AppDeclarations:
    """Everything that an `App` has collected. A module may add to it until a run starts the handlers."""

    def __init__(self, url: str | None, options: ConnectOptions) -> None:
        self.url = url
        self.options = options
        self._url_of_command: str | None = None
        self.database: ProgramDatabase | None = None
        self.name = options.get("name", "acemq")
        self.imported_as = "module:app"
        """Its name for `--app` in an advice. Only `acemq run` knows the true one."""
        self.topologies: list[tuple[Topology, ApplyMode]] = []
        self.parts: list[Part] = []
        self.ordered_names: set[str] = set()
        self.streams: list[AppOutput] = []
        self.queue_classes: dict[str, DeclaredClasses] = {}
        """The payload classes of the plain queues that have a handler."""
        self.named_work: list[JobWork] = []
        self.own_jobs: Jobs | None = None
        """The result of `App.jobs`."""
        self.works_on_tasks = True
        self.inboxes: list[object] = []
        """The idempotency stores of its handlers."""
        self.once_handlers: list[Once[Any]] = []
        self.once_inboxes: list[object] = []
        """The inboxes of the functions with `once` that could be handlers. They may also be steps or tasks."""
        self.notice_senders: list[NoticeSender] = []
        self.services: list[Service] = []
        self.start_hooks: list[Hook] = []
        self.stop_hooks: list[Hook] = []

    @property
    def is_empty(self) -> bool:
        """Whether it has nothing to run."""
        return not (self.parts or self.workers or self.services)

    @property
    def needs_broker(self) -> bool:
        """An `App` with nothing to run needs one, too: it exists to publish."""
        return bool(self.parts or self.topologies) or (self.is_empty and self.own_jobs is None)

    @property
    def workers(self) -> list[JobWork]:
        """Each call of `App.work` has a worker, and one more serves the remaining queues of `App.jobs`."""
        jobs = self.own_jobs
        if jobs is None or not self.works_on_tasks:
            return self.named_work
        named = {queue for each in self.named_work if each.jobs is jobs for queue in each.queues}
        remaining = tuple(sorted(declared_queues(jobs) - named))
        return [*self.named_work, JobWork(jobs, remaining, {})] if remaining else self.named_work

    @property
    def jobs(self) -> list[Jobs]:
        """Its own `Jobs` and those of its workers, which each stop closes."""
        jobs = [] if self.own_jobs is None else [self.own_jobs]
        jobs += [each.jobs for each in self.named_work]
        return list(dict.fromkeys(jobs))

    @property
    def outbox_stores(self) -> list[OutboxStore]:
        """The stores of its relays."""
        return [part.store for part in self.parts if isinstance(part, RelayPart)]

    @property
    def handlers(self) -> list[Input]:
        """The inputs of the handlers of all parts."""
        return [each for part in self.parts for each in part.inputs()]

    @property
    def topology(self) -> Topology:
        """The topology that `App.declare` was given, together with that of the parts."""
        of_parts = union([part.topology() for part in self.parts])
        return merge_latest(of_parts, union([topology for topology, _ in self.topologies]))

    def topology_on(self, url: str | None) -> Topology:
        """Return the topology for the broker of a command, which from now on replaces the program's own in it."""
        self._url_of_command = url
        return self.topology

    @property
    def may_be_on_kafka(self) -> bool:
        """Whether its broker is Kafka, or is not known."""
        url = self._url_of_command or self.url or read_variable(URL_VARIABLE)
        return not url or is_url_of("kafka", url)

    def is_external(self, queue: str) -> bool:
        """Whether `App.declare` was given a queue of this name with `external=True`."""
        return any(each.external and each.name == queue for topology, _ in self.topologies for each in topology.queues)

    def helpers_of(self, mq: AceMQ, queue: str, options: Mapping[str, Any]) -> Topology:
        """Return the dead-letter, parked and retry queues of a consumer with these options."""
        declared = (each for topology, _ in self.topologies for each in topology.queues if each.name == queue)
        has_lanes = any(each.priorities == "lanes" for each in declared)
        policy = options.get("retry") or self.options.get("retry")
        of_consumer = partial(
            runtime_of(mq).topology.of_consumer, dead_letter_queue_of=options.get("dead_letter_queue_of")
        )
        return union([of_consumer(each, policy) for each in (lane_queues_of(queue) if has_lanes else [queue])])

    def helpers_of_handler(self, mq: AceMQ, received: Input, options: Mapping[str, Any]) -> Topology:
        """The queue of a private subscription has no lasting name, but the instances share their dead letters."""
        if received.replies:  # A responder never retries.
            options = {**options, "retry": RetryPolicy.none()}
        if received.subscription is None or not received.is_private:
            return self.helpers_of(mq, received.source, options)
        exchange, pattern = received.subscription
        shared = f"{exchange}.{self.name}"
        private = Topology().exchange(exchange, "topic").queue(f"{shared}.0", exclusive=True)
        letters = dead_letter_topology(options.get("dead_letter_queue_of") or shared)
        return private.bind(f"{shared}.0", exchange, pattern) | letters

    @cached_property
    def draft(self) -> AceMQ:
        """A connection that is never opened. Patterns are described on it, so that mistakes show at import."""
        kept: dict[str, Any] = {name: value for name, value in self.options.items() if name in ("name", "codec")}
        return AceMQ("memory://", **kept)

    @property
    def is_on_django(self) -> bool:
        return self.database is not None and self.database.django_alias is not None

    def database_for(self, what: str, alternative: str = "") -> ProgramDatabase:
        if self.database is None:
            raise ConfigurationError(
                f"this App has no database, which {what} needs; write App(url, database=engine){alternative}"
            )
        return self.database

    def add_inbox(self, idempotency: object) -> None:
        """Note the `idempotency=` of a handler, or the store of its held keys."""
        if idempotency is not None:
            self.inboxes.append(idempotency.store if isinstance(idempotency, Idempotency) else idempotency)

    def pass_error_text_to(self, jobs: Jobs) -> None:
        """Let `error_text=False` of the `App` hold for these jobs, also if a command runs them without the `App`."""
        job_runtime_of(jobs).report.error_text &= self.options.get("error_text", True)


class JobWork(msgspec.Struct, frozen=True):
    """The arguments of `App.work`."""

    jobs: Jobs
    queues: tuple[str, ...]
    options: WorkerOptions

    @property
    def drain(self) -> timedelta | None:
        return check_duration("drain", self.options["drain"]) if "drain" in self.options else None

    def opening(self, limit: timedelta) -> Opening[Worker]:
        """Make its worker, for an `App` that stops within `limit`."""
        if (drain := self.drain or limit) > limit:
            text = "drain=%s is longer than close_timeout=%s, which limits the stop; raise close_timeout or remove it"
            log.warning(text, drain, limit)
        options: WorkerOptions = {"drain": min(max(limit, CLOSE_TIMEOUT), _LONGEST_DRAIN), **self.options}
        return self.jobs.work(*self.queues, **options)
