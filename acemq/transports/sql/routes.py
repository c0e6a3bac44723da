"""Exchanges, queues and bindings at one version of the topology, and the queues that a message goes to."""

from collections import defaultdict
from collections.abc import Mapping
from datetime import timedelta
from operator import itemgetter
from typing import cast

import msgspec
import sqlalchemy as sa

from acemq._drivers.sql.statements import Statements, decode_text
from acemq.core.topology import ExchangeKind, Queue
from acemq.transports.base.topology import TopologySnapshot, decode_queue, queue_for_expired

_MICROSECOND = timedelta(microseconds=1)
MAX_MICROSECONDS = 2**61
"""The longest duration, 73,000 years. Three such lengths and the time of day still fit a column of 64 bits."""

NO_TOPOLOGY = ""
"""Version of the topology before the first declaration."""


class QueueRow(msgspec.Struct, frozen=True):
    """A queue with its row in the table."""

    id: int
    queue: Queue
    levels: int
    ttl: int
    """Microseconds; 0 for none."""


class RoutingTable(TopologySnapshot[QueueRow]):
    """Finds the queues for a message.

    `version` is `{epoch}:{number}`. The epoch is new after the tables were emptied.
    """

    def __init__(
        self,
        version: str = NO_TOPOLOGY,
        queues: Mapping[str, QueueRow] | None = None,
        exchanges: Mapping[str, ExchangeKind] | None = None,
        bindings: tuple[tuple[str, str, int], ...] = (),
    ) -> None:
        """A binding is an exchange, a pattern and the id of a queue."""
        self.version = version
        self.by_id = by_id = {row.id: row for row in (queues or {}).values()}
        named = (
            (exchange, pattern, by_id[queue].queue.name) for exchange, pattern, queue in bindings if queue in by_id
        )
        super().__init__(queues or {}, exchanges or {}, named)

    @property
    def epoch(self) -> str:
        return self.version.partition(":")[0]

    def dead_letter_queue_of(self, queue: str) -> int | None:
        """Return the id of the dead-letter queue for expired messages of this queue. `None`: they are deleted."""
        row = self.queues.get(queue)
        if row is None or (target := queue_for_expired(row.queue)) is None:
            return None
        dead_letter_row = self.queues.get(target)
        return None if dead_letter_row is None else dead_letter_row.id


def microseconds(length: timedelta) -> int:
    """Return the length for a column: at least 0, at most `MAX_MICROSECONDS`."""
    return min(max(length // _MICROSECOND, 0), MAX_MICROSECONDS)


def load_routes(connection: sa.Connection, statements: Statements, known: RoutingTable | None = None) -> RoutingTable:
    """Load the routes. Returns `known` if it is still current."""
    if known is not None and known.version != NO_TOPOLOGY and topology_version(connection, statements) == known.version:
        return known
    rows = defaultdict[str, list[tuple[str, str, int]]](list)
    for table, name, value, number in connection.execute(statements["routes"]):
        rows[decode_text(table)].append((decode_text(name), decode_text(value), number))
    version = next((value for _, value, _ in rows["topology"]), NO_TOPOLOGY)
    if known is not None and version == known.version:
        return known
    queues = {name: _queue_row(number, name, spec) for name, spec, number in rows["queue"]}
    kinds = cast("dict[str, ExchangeKind]", {name: kind for name, kind, _ in rows["exchange"]})
    return RoutingTable(version, queues, kinds, tuple(sorted(rows["binding"], key=itemgetter(0, 2, 1))))


def topology_version(connection: sa.Connection, statements: Statements) -> str:
    row = connection.execute(statements["topology"], {"now": 0}).first()
    return NO_TOPOLOGY if row is None else decode_text(row[0])


def _queue_row(number: int, name: str, spec: str) -> QueueRow:
    queue = decode_queue(name, spec)
    levels = queue.priorities if isinstance(queue.priorities, int) else 0
    return QueueRow(number, queue, levels, 0 if queue.ttl is None else microseconds(queue.ttl))
