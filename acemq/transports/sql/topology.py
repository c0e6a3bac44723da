"""Declares, deletes, purges and counts queues: plain functions of a connection, each in its own transaction."""

from collections.abc import Collection
from datetime import timedelta
from random import randrange

import msgspec
import sqlalchemy as sa

from acemq._drivers.sql.database import Work
from acemq._drivers.sql.idle_limit import with_idle_limit
from acemq._drivers.sql.statements import Statements, decode_text
from acemq.core.envelope import new_id
from acemq.core.topology import Binding, Finding, Queue, Topology, check_drift
from acemq.core.transport import AccessDenied, ApplyMode, Capabilities
from acemq.transports.base.topology import as_created, check_bindings, encode_queue, find_differences, is_private

from .routes import NO_TOPOLOGY, QueueRow, RoutingTable, load_routes

LOCK_IDLE_SECONDS = 120
"""How long a frozen process can keep the topology locked. A healthy one may block its loop while it starts."""
OWNER_LEASE = timedelta(seconds=60)
"""How long a private queue stays after its owner has stopped renewing it."""
MAX_EXACT_DEPTH = 100_000
"""Up to this number of messages, a depth is exact."""
MAX_ROWS_PER_DELETE = 500
"""Statements that remove many rows are split into parts of this size."""
MARKER_RENEW_MICROSECONDS = 24 * 3600 * 1_000_000
MARKER_KEEP_MICROSECONDS = 7 * MARKER_RENEW_MICROSECONDS
"""Markers are renewed daily, and removed when that has not happened for a week."""
_MARKER_PREFIX = "declared:"


class TopologyContext:
    """The values that the functions here need from their transport."""

    def __init__(self, statements: Statements, capabilities: Capabilities, instance_id: str) -> None:
        self.statements = statements
        self.capabilities = capabilities
        self.instance_id = instance_id


def apply(
    connection: sa.Connection,
    now: int,
    context: TopologyContext,
    known: RoutingTable | None,
    topology: Topology,
    mode: ApplyMode,
) -> tuple[list[Finding], RoutingTable]:
    """Compare, verify or create the topology, and return the findings and the routes after that. An error leaves
    everything as it was."""
    statements = context.statements
    clock = {"now": now}
    creating = mode is ApplyMode.CREATE
    if creating:
        routes = _lock_routes(connection, context, known)
    else:
        routes = load_routes(connection, statements, known)
    for queue in topology.queues:
        row = routes.queues.get(queue.name)
        if row is not None and row.queue.exclusive:
            check_owner(connection, context, row, now)
    findings = list(find_differences(topology, routes))
    if mode is ApplyMode.REPORT:
        return findings, routes
    check_drift(findings, nor_missing=mode is ApplyMode.VERIFY)
    if not creating:
        return findings, routes
    check_bindings(topology, routes.queues, routes.exchanges)
    # Without an epoch, the tables are being restored one by one from an early backup: these will be replaced, too.
    if all(finding.verdict == "present" for finding in findings) and (routes.epoch or not findings):
        _register_owner(connection, context, routes, topology, clock)
        return findings, routes
    for exchange in topology.exchanges:
        if exchange.name not in routes.exchanges:
            connection.execute(
                statements["add_exchange"], {"name": statements.text_parameter(exchange.name), "kind": exchange.kind}
            )
    for queue in topology.queues:
        if queue.name not in routes.queues:
            _add_queue(connection, statements, queue)
    for binding in topology.bindings:
        if not routes.is_bound(binding):
            ends = {"exchange": binding.exchange, "pattern": binding.key, "queue": binding.queue}
            connection.execute(
                statements["add_binding"], {each: statements.text_parameter(name) for each, name in ends.items()}
            )
    _change_version(connection, context, routes.version)
    routes = load_routes(connection, statements)
    _register_owner(connection, context, routes, topology, clock)
    return as_created(findings), routes


def _add_queue(connection: sa.Connection, statements: Statements, queue: Queue) -> None:
    """Add a queue under an id that no binding or message has.

    A dump of MariaDB or MySQL replaces the table of the queues last, which then gives out ids of lost queues again.
    """
    named = {"name": statements.text_parameter(queue.name)}
    may_be_used = connection.dialect.name in ("mariadb", "mysql")
    while True:
        connection.execute(statements["add_queue"], {**named, "spec": encode_queue(queue)})
        used = connection.execute(statements["used_queue_id"], named).scalar() if may_be_used else None
        if used is None:
            return
        connection.execute(statements["delete_queue"], {"queue": used})


def with_lock_limit[R](work: Work[R]) -> Work[R]:
    """Wrap work that may lock the topology. No other process can declare anything while it keeps that lock."""
    return with_idle_limit(work, LOCK_IDLE_SECONDS)


def _lock(connection: sa.Connection, context: TopologyContext) -> str:
    """Keep others from changing the topology until the transaction ends, and return its version."""
    return decode_text(connection.scalar(context.statements["lock_topology"]) or NO_TOPOLOGY)


def _lock_routes(connection: sa.Connection, context: TopologyContext, known: RoutingTable | None) -> RoutingTable:
    version = _lock(connection, context)
    if known is not None and known.version == version:
        return known
    return load_routes(connection, context.statements)


def _change_version(connection: sa.Connection, context: TopologyContext, locked: str) -> None:
    epoch, _, number = locked.partition(":")
    # Add a random number: after a restore, two histories continue from one version, and must not reach the same one
    # again.
    value = f"{epoch or new_id()[:8]}:{int(number or 0) + randrange(1, 2**32)}"
    connection.execute(context.statements["set_topology"], {"value": value})


# Markers. They show whether a transport's declarations are part of the database's history


def write_marker(connection: sa.Connection, now: int, context: TopologyContext, routes: RoutingTable) -> str:
    """Write a new marker in the transaction of a declaration. A database restored to an earlier time lacks it."""
    value = f"{now}:{routes.epoch}:{new_id()}"
    connection.execute(context.statements["set_meta"], {"name": _MARKER_PREFIX + context.instance_id, "value": value})
    return value


def delete_marker(connection: sa.Connection, context: TopologyContext) -> None:
    connection.execute(context.statements["delete_meta"], {"name": _MARKER_PREFIX + context.instance_id})


def has_marker(
    connection: sa.Connection, context: TopologyContext, routes: RoutingTable, values: Collection[str]
) -> bool:
    """Whether one of these markers exists. A marker from before the tables were emptied does not count."""
    found = connection.execute(context.statements["meta"], {"name": _MARKER_PREFIX + context.instance_id}).scalar()
    return found is not None and decode_text(found) in values and decode_text(found).split(":")[1] == routes.epoch


def marker_time(value: str) -> int:
    return int(value.partition(":")[0])


def remove_old_markers(connection: sa.Connection, now: int, context: TopologyContext) -> int:
    """Remove markers of transports that ended without closing."""
    found = connection.execute(context.statements["markers"]).all()
    left = [
        decode_text(name) for name, value in found if now - marker_time(decode_text(value)) > MARKER_KEEP_MICROSECONDS
    ]
    for name in left:
        connection.execute(context.statements["delete_meta"], {"name": name})
    return len(left)


# Private queues, deleted with the last transport that declared them


def _register_owner(
    connection: sa.Connection, context: TopologyContext, routes: RoutingTable, topology: Topology, clock: dict[str, int]
) -> None:
    for queue in topology.queues:
        if not is_private(queue):
            continue
        owned = {
            **clock,
            "queue": routes.queues[queue.name].id,
            "holder": context.instance_id,
            "lease": OWNER_LEASE // timedelta(microseconds=1),
        }
        connection.execute(context.statements["set_owner"], owned)


def check_owner(connection: sa.Connection, context: TopologyContext, row: QueueRow, now: int) -> None:
    """Refuse a queue that is exclusive to another transport which is still running."""
    owners = connection.execute(context.statements["owners"], {"queue": row.id, "now": now})
    if any(left > 0 and decode_text(holder) != context.instance_id for holder, left in owners):
        raise AccessDenied(f"queue {row.queue.name!r} is exclusive to another connection")


def release_private_queues(connection: sa.Connection, now: int, context: TopologyContext) -> None:
    """Give up the private queues of this transport. Those without another owner are deleted."""
    delete_marker(connection, context)
    owned = [row[0] for row in connection.execute(context.statements["owner_queues"], {"holder": context.instance_id})]
    if not owned:
        return
    version = _lock(connection, context)
    for number in owned:
        owners = connection.execute(context.statements["owners"], {"queue": number, "now": now}).all()
        if any(left > 0 and decode_text(holder) != context.instance_id for holder, left in owners):
            connection.execute(context.statements["delete_owner"], {"queue": number, "holder": context.instance_id})
        else:
            remove_queue(connection, now, context, number)
    _change_version(connection, context, version)


def renew_owner(connection: sa.Connection, now: int, context: TopologyContext) -> None:
    lease = OWNER_LEASE // timedelta(microseconds=1)
    connection.execute(context.statements["renew_owner"], {"now": now, "lease": lease, "holder": context.instance_id})


# Deleting and counting


def delete_queue(
    connection: sa.Connection, now: int, context: TopologyContext, known: RoutingTable, name: str, only_if_empty: bool
) -> bool:
    routes = _lock_routes(connection, context, known)
    row = routes.queues.get(name)
    if row is None:
        return False
    if only_if_empty:
        context.statements.use_indexes(connection)
        if connection.execute(context.statements["some_of"], {"queues": [row.id], "most": 1}).first() is not None:
            return False
    remove_queue(connection, now, context, row.id)
    _change_version(connection, context, routes.version)
    return True


def remove_queue(connection: sa.Connection, now: int, context: TopologyContext, number: int) -> None:
    """Delete a queue. The cleanup removes its messages, so that a large queue is gone as quickly as a small one."""
    steps = ("delete_queue", "delete_queue_bindings", "delete_queue_exclusive", "delete_queue_owners", "add_meta")
    deletions = ("delete_whole_queue",) if connection.dialect.name == "postgresql" else steps
    for each in deletions:
        connection.execute(context.statements[each], {"queue": number, "name": f"gone:{number}", "value": str(now)})


def remove_queues(connection: sa.Connection, now: int, context: TopologyContext, numbers: list[int]) -> None:
    """Delete private queues whose owners are gone."""
    version = _lock(connection, context)
    for number in numbers:
        remove_queue(connection, now, context, number)
    _change_version(connection, context, version)


def delete_exchange(connection: sa.Connection, context: TopologyContext, name: str) -> bool:
    version = _lock(connection, context)
    named = {"name": context.statements.text_parameter(name)}
    if not connection.execute(context.statements["delete_exchange"], named).rowcount:
        return False
    connection.execute(context.statements["delete_exchange_bindings"], named)
    _change_version(connection, context, version)
    return True


def delete_binding(connection: sa.Connection, context: TopologyContext, known: RoutingTable, binding: Binding) -> bool:
    routes = _lock_routes(connection, context, known)
    if not routes.is_bound(binding):
        return False
    statements = context.statements
    row = {
        "exchange": statements.text_parameter(binding.exchange),
        "pattern": statements.text_parameter(binding.key),
        "queue": routes.queues[binding.queue].id,
    }
    connection.execute(statements["delete_binding"], row)
    _change_version(connection, context, routes.version)
    return True


class DepthCounts(msgspec.Struct, frozen=True):
    ready: int
    held: int
    delayed: int
    exact: bool


def depths(connection: sa.Connection, now: int, context: TopologyContext, numbers: list[int]) -> dict[int, DepthCounts]:
    """Count these queues by one statement."""
    statements = context.statements
    statements.use_indexes(connection)
    has_arrays = connection.dialect.name == "postgresql"
    if has_arrays:
        query = statements["count_queues"]
    else:
        query = statements.union("count_queue", "queue", numbers)
    rows = connection.execute(query, {"queues": numbers, "now": now, "most": MAX_EXACT_DEPTH + 1})
    # Messages whose lease or delay has ended are ready for any consumer.
    return {
        number: DepthCounts(ready + due, held, waiting - due - held, max(ready, waiting) <= MAX_EXACT_DEPTH)
        for number, ready, waiting, due, held in rows
    }


def purge_some(connection: sa.Connection, now: int, context: TopologyContext, number: int) -> int:
    """Remove some of the ready messages and return their number."""
    parameters = {"queue": number, "now": now, "most": MAX_ROWS_PER_DELETE}
    seqs: list[int] = [row[0] for row in connection.execute(context.statements["some_ready"], parameters)]
    if len(seqs) < MAX_ROWS_PER_DELETE:
        seqs += [row[0] for row in connection.execute(context.statements["some_due"], parameters)]
    if seqs:
        connection.execute(context.statements["remove"], {"seqs": seqs})
    return len(seqs)
