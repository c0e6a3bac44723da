"""Finds the store for a URL or a transport. It imports no driver before a store needs it.

To add a job store, add a folder beside this file and a row to `JOB_STORES`.
"""

from collections.abc import Generator, Mapping
from contextlib import contextmanager
from importlib import import_module
from typing import NamedTuple, Protocol, cast

from acemq._util.deferred import is_deferred
from acemq._util.inspection import implements, missing_members
from acemq.errors import CapabilityError, ConfigurationError, MissingExtraError
from acemq.jobs.stores.port import FrameworkJobStore, StartingFetches, TransactionalJobWriter, TransactionalSignals
lazy from acemq.core.clock import Clock
lazy from acemq.core.transport import Transport
lazy from acemq.jobs.stores import JobStore


class KnownStore(NamedTuple):
    class_name: str
    url_starts: tuple[str, ...] = ()
    """Beginnings of its URLs. Those of other clients count too, so that the store's error names the right scheme."""


JOB_STORES = {
    "memory": KnownStore("MemoryJobStore"),
    "redis": KnownStore("RedisJobStore", ("redis", "valkey", "sentinel")),
    "sql": KnownStore("DbJobStore"),
}
"""Job stores by backend. The folder and the transport on the same server have the name of the backend."""


class SharesServer(Protocol):
    """A transport whose server can also keep a store."""

    @property
    def store_options(self) -> Mapping[str, object]:
        """Arguments for that store."""
        ...


def backend_of(url: str) -> str:
    """Return the backend of a URL. Any unknown URL goes to `sql`, whose error lists the databases."""
    return next((name for name, known in JOB_STORES.items() if url.lower().startswith(known.url_starts)), "sql")


def job_store_at(url: str, **options: object) -> JobStore:
    return _job_store(backend_of(url), url, **options)


def job_store_for(url: str, clock: Clock) -> JobStore:
    """Return the store of a program. Unlike a command, a program can use one in its own memory."""
    return _job_store("memory", clock=clock) if url == "memory://" else job_store_at(url)


def job_store_of(transport: Transport, clock: Clock) -> JobStore:
    """Return a store in the database, Redis or memory that the transport uses."""
    backend = transport.capabilities.transport
    if backend == "memory":
        return _job_store(backend, clock=clock)
    if backend in JOB_STORES and implements(transport, SharesServer):
        return _job_store(backend, **transport.store_options)
    advice = "Only memory, Redis and a database have one. Use mq.jobs(DbJobStore(…))"
    raise CapabilityError(backend, "a job store of its own", "jobs()", advice)


def _job_store(backend: str, /, *arguments: object, **options: object) -> JobStore:
    with needing_sql():  # Redis reports its missing extra itself
        make = getattr(import_module(f"acemq.jobs.stores.{backend}"), JOB_STORES[backend].class_name)
    store: JobStore = make(*arguments, **options)
    return store


@contextmanager
def needing_sql(what: str = "A job store in a database") -> Generator[None]:
    """Turn a failed import of SQLAlchemy into the error that names the extra."""
    try:
        yield
    except ModuleNotFoundError:
        raise MissingExtraError(what, "sql") from None


def check_job_store(store: object) -> None:
    """Raise `ConfigurationError` unless the store has all of `JobStore`, and the methods of its capabilities."""
    if is_deferred(store) or implements(store, FrameworkJobStore):
        return  # These are acemq's own, and a look at their members would need the program's settings.
    # No error shows the value, which may be a URL with a password.
    kind = type(store).__name__
    missing = missing_members(store, JobStore)
    if "insert" in missing and "capabilities" in missing:
        if JobStore in type(store).__mro__:
            raise ConfigurationError(
                f"the job store {kind} has only the empty methods that it inherits from JobStore, "
                "and they hide any `__getattr__`; define the methods, or remove that base class"
            )
        raise ConfigurationError(f"store must be a job store, not {kind}: Jobs(DbJobStore(engine))")
    if "capabilities" not in missing:
        capabilities = cast("JobStore", store).capabilities
        if capabilities.transactional is True:  # A mock has a mock here.
            missing += missing_members(store, TransactionalJobWriter)
            missing += missing_members(store, TransactionalSignals)
        if capabilities.starts_at_fetch is True:
            missing += missing_members(store, StartingFetches)
    if missing:
        raise ConfigurationError(
            f"the job store {kind} lacks {', '.join(missing)}; "
            "add each, as the protocols of acemq.stores.jobs describe it"
        )
