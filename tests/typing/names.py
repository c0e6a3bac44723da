"""Both checkers refuse a misspelt name, and know the types of former names and of those that are loaded later."""

from typing import assert_type

import acemq
from acemq import Drained, Pulled, Responding
from acemq import Topologie as Topologie  # type: ignore[attr-defined]  # pyright: ignore[reportAttributeAccessIssue, reportUnknownVariableType]
from acemq.contrib import django
from acemq.stores import memory, redis, sql


def misspelt() -> None:
    acemq.conect()  # type: ignore[attr-defined]  # pyright: ignore[reportAttributeAccessIssue, reportUnknownMemberType]
    django.enqeue()  # type: ignore[attr-defined]  # pyright: ignore[reportAttributeAccessIssue, reportUnknownMemberType]
    memory.MemoryJobStor()  # type: ignore[attr-defined]  # pyright: ignore[reportAttributeAccessIssue, reportUnknownMemberType]
    redis.RedisJobStor()  # type: ignore[attr-defined]  # pyright: ignore[reportAttributeAccessIssue, reportUnknownMemberType]
    sql.DbJobStor()  # type: ignore[attr-defined]  # pyright: ignore[reportAttributeAccessIssue, reportUnknownMemberType]


def former(drained: Drained, pulled: Pulled[int], stream: acemq.Receiving[int], handler: Responding[int]) -> None:
    assert_type(drained, acemq.DrainResult)
    assert_type(pulled, acemq.PulledMessage[int])
    assert_type(stream, acemq.MessageStream[int])
    assert_type(handler, acemq.RequestHandler[int])


def former_paths(in_memory: memory.MemoryJobStore, in_redis: redis.RedisJobStore, in_sql: sql.DbJobStore) -> None:
    assert_type(in_memory, acemq.MemoryJobStore)
    assert_type(in_redis, acemq.RedisJobStore)
    assert_type(in_sql, acemq.DbJobStore)


def submodules() -> None:
    assert_type(acemq.errors.FatalError(), acemq.FatalError)
    assert_type(acemq.topology.Topology(), acemq.Topology)
