"""The sources of `overview` and `explain`. They are read at the same time, and one that fails does not hide another."""

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from contextvars import ContextVar
from datetime import timedelta
from functools import partial
from typing import TYPE_CHECKING, Literal

import msgspec

from acemq._util.inspection import implements
from acemq._util.urls import without_secrets
from acemq.core.clock import convert_durations
from acemq.core.security import redact_user
from acemq.engine.telemetry import text_of
from acemq.errors import SchemaMissingError, TopologyError
from acemq.stores import OutboxKeeper
from acemq.stores.outbox_names import outbox_names

if TYPE_CHECKING:
    from acemq.app.program import Program
    from acemq.core.topology import Topology
    from acemq.jobs import Jobs
    from acemq.mq import AceMQ


type SourceName = Literal["broker", "job store", "outbox"]
type Coverage = Literal["read", "read in part", "not read"]
"""Only what is `read` can show that something is absent, done or fine."""

SOURCE_LIMIT = timedelta(seconds=3)
LATE_BROKER_SECONDS = 7
"""A broker that counts late, such as SQS, takes a second to create a queue, and one to say that a queue is empty."""

_limit: ContextVar[tuple[asyncio.Timeout, float]] = ContextVar("acemq limit of a source")
"""The time limit of the current reader, and its length in seconds."""


class Sources(msgspec.Struct, frozen=True, kw_only=True):
    """The sources that an operator can query. Each is optional, and the caller closes it."""

    broker: Callable[[], Awaitable[AceMQ]] | None = None
    """Returns the open connection. The time for connecting counts towards the limit."""
    topology: Topology | None = None
    queues: tuple[str, ...] = ()
    """Further queues of the broker, such as those of an `App`'s handlers."""
    program: Program | None = None
    """Tells which queues and streams must have a consumer."""
    jobs: Jobs | None = None
    further_jobs: tuple[tuple[Jobs, str | None], ...] = ()
    """Other `Jobs` of an `App`, each with its `module:name` if that is known. Only the overview reads them."""
    outbox: OutboxKeeper | None = None
    further_outboxes: tuple[OutboxKeeper, ...] = ()
    """Other outboxes of an `App`, such as those of its tenants."""
    if_present: frozenset[SourceName] = frozenset()
    """Stores that count only if the database has their tables."""
    unread: tuple[tuple[SourceName, str], ...] = ()
    """The stores of an `App` that a search leaves out, each with a sentence that says so."""
    answer_wait: timedelta | None = None
    """The time that processes have to answer. Default: 2 s; less with a short limit, up to 6 s with a long one."""
    expected_answers: int | None = None
    """Set while an operator waits for a page. The wait then ends after 0.3 s, if so many processes have answered and
    each partition has its active consumer among them."""
    service: str | None = None
    """The name of the service that has these sources, if there are `other_services`."""
    other_services: tuple[Sources, ...] = ()
    """The overview and `explain` read these, too."""

    def __post_init__(self) -> None:
        convert_durations(self, "answer_wait", zero=True, optional=True)

    @property
    def names_queues(self) -> bool:
        """Whether the queues of the broker are known while no process answers."""
        return self.topology is not None or bool(self.queues)

    @property
    def services(self) -> list[Sources]:
        """These sources and those of the other services, by their names."""
        waits = {"answer_wait": self.answer_wait, "expected_answers": self.expected_answers}
        others = (msgspec.structs.replace(each, **waits) for each in self.other_services)
        return sorted((self, *others), key=lambda each: each.service or "")


class NamedOutbox(msgspec.Struct, frozen=True):
    store: OutboxKeeper
    name: str
    options: Mapping[str, str]
    """The options with which a command selects it among several."""


class SourceStatus(msgspec.Struct, frozen=True):
    """How much of a source was read."""

    name: SourceName
    state: Literal["read", "not read", "no answer", "absent"]
    """`not read`: it was not asked. `absent`: the database does not have its tables, and need not."""
    detail: str = ""
    service: str | None = None
    """The one of several services that has it."""
    is_partial: bool = False
    """It has answered, but some of it was left out. That is no fault of the source, so its state is `read`."""

    @property
    def is_whole(self) -> bool:
        return self.state in ("read", "absent") and not self.is_partial

    @property
    def text(self) -> str:
        return "read in part" if self.is_partial else self.state

    def in_part(self) -> SourceStatus:
        """Return the status of this source after a reader has left out some of it."""
        return msgspec.structs.replace(self, is_partial=self.state == "read")


class Reading[T](msgspec.Struct, frozen=True):
    status: SourceStatus
    value: T | None = None


def unread_outbox(store: object) -> tuple[SourceName, str]:
    """Return the item of `Sources.unread` for an outbox that an `App` relays, and that an operator cannot query."""
    reason = "it is no DbOutboxStore" if implements(store, OutboxKeeper) else "it is no OutboxKeeper"
    return "outbox", f"The outbox in {type(store).__name__} was not read, as {reason}."


async def read_each[T](
    sources: Sources, readers: Mapping[SourceName, Callable[[], Awaitable[T]]], within: timedelta
) -> list[Reading[T]]:
    """Run the readers at the same time, each for at most `within`. SQS gets 7 s more."""
    seconds = within.total_seconds()

    async def read(name: SourceName) -> Reading[T]:
        extra = 0
        try:
            async with asyncio.timeout(seconds) as limit:
                _limit.set((limit, seconds))
                if name == "broker" and sources.broker is not None:
                    extra = extra_seconds_of(await sources.broker())
                    limit.reschedule((limit.when() or 0) + extra)
                return Reading(SourceStatus(name, "read"), await readers[name]())
        except Exception as error:  # This includes the errors of drivers, which an outbox does not translate.
            if name in sources.if_present and _has_no_tables(error):
                return Reading(SourceStatus(name, "absent", "the database does not have its tables"))
            return Reading(SourceStatus(name, "no answer", reason_of(error, seconds + extra)))

    return list(await asyncio.gather(*map(read, readers)))


async def read_outboxes[T](
    sources: Sources, read: Callable[[NamedOutbox], Awaitable[T]], within: timedelta
) -> list[tuple[NamedOutbox, Reading[T]]]:
    """Read all outboxes at the same time, each as a source of its own."""
    stores = [] if sources.outbox is None else [sources.outbox, *sources.further_outboxes]

    async def read_one(store: OutboxKeeper, name: str) -> tuple[NamedOutbox, Reading[T]]:
        outbox = NamedOutbox(store, name, {"--table": name} if len(stores) > 1 else {})
        (reading,) = await read_each(sources, {"outbox": partial(read, outbox)}, within)
        if len(stores) > 1 and reading.status.state == "no answer":
            return outbox, Reading(SourceStatus("outbox", "no answer", f"{name}: {reading.status.detail}"))
        return outbox, reading

    return list(await asyncio.gather(*map(read_one, stores, outbox_names(stores), strict=True)))


async def read_parts[T](parts: Mapping[str, Awaitable[T]]) -> tuple[list[T], dict[str, str]]:
    """Read the parts of a source at the same time. Returns those that were read, and why each other one was not.

    As the last step of a reader of `read_each`, it gives the parts the whole limit again: opening a database takes
    dozens of round trips. Raises if no part was read.
    """
    tasks = {name: asyncio.ensure_future(part) for name, part in parts.items()}
    limit, seconds = _limit.get((None, None))
    try:
        if limit is not None:
            limit.reschedule(None)
        done, _ = await asyncio.wait(tasks.values(), timeout=seconds)
    finally:
        for task in tasks.values():
            task.cancel()
        await asyncio.gather(*tasks.values(), return_exceptions=True)
    errors = {name: error for name, task in tasks.items() if task in done and (error := task.exception())}
    if not (read := [task.result() for name, task in tasks.items() if task in done and name not in errors]):
        raise next(iter(errors.values()), TimeoutError())
    late = {name: "the time was over" for name, task in tasks.items() if task not in done}
    return read, late | {name: reason_of(error) for name, error in errors.items()}


def extra_seconds_of(mq: AceMQ) -> int:
    """Return the time that a reading of this broker gets beyond its limit."""
    return LATE_BROKER_SECONDS if mq.capabilities.depth == "approximate" else 0


def reason_of(error: BaseException, seconds: float | None = None) -> str:
    """Return the text of an error without secrets, and without the statement that SQLAlchemy adds."""
    text = redact_user(without_secrets(text_of(getattr(error, "orig", None) or error)))
    is_late = isinstance(error, TimeoutError) and seconds is not None
    return text or (f"no answer within {seconds:g} s" if is_late else type(error).__name__)


def _has_no_tables(error: Exception) -> bool:
    """A store that lacks only some tables or columns is there, and needs an upgrade."""
    text = str(error)
    is_first_missing = isinstance(error, SchemaMissingError) and "job_meta'" in text
    return "there is no table" in text and (is_first_missing or isinstance(error, TopologyError))
