"""The job store that belongs to a URL or a connection."""

from __future__ import annotations

from acemq._urls import is_meant_for_redis
from acemq.connection.runtime import Runtime
from acemq.errors import CapabilityError, MissingExtraError
from acemq.stores.jobs import JobStore


def store_at(url: str) -> JobStore:
    """Return a store with default options in Redis or a database."""
    if is_meant_for_redis(url):
        from acemq.stores.redis import RedisJobStore

        return RedisJobStore(url)
    try:
        from acemq.stores.sql import DbJobStore
    except ModuleNotFoundError:
        raise MissingExtraError("A job store in a database", "sql") from None
    return DbJobStore(url)


def store_of(runtime: Runtime) -> JobStore:
    """Return a store in the database, Redis or memory that the connection uses."""
    transport = runtime.transport.capabilities.transport
    if transport == "memory":
        from acemq.stores.memory import MemoryJobStore

        return MemoryJobStore(clock=runtime.clock)
    if options := getattr(runtime.transport, "store_options", None):
        if transport == "redis":
            from acemq.stores.redis import RedisJobStore

            return RedisJobStore(**options)
        from acemq.stores.sql import DbJobStore

        return DbJobStore(**options)
    advice = "Only memory, Redis, and a database without tls= and credentials= have one. Use mq.jobs(DbJobStore(…))"
    raise CapabilityError(transport, "a job store of its own", "jobs()", advice)
