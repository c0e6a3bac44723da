"""The topology as one transport knows it. Declarations that the database has lost are made again.

Each declaration leaves a marker in the database. A missing marker shows that the database was restored or emptied.
"""

import asyncio
import logging
from collections.abc import Callable
from functools import partial
from math import inf
from typing import Any

from msgspec.structs import replace

from acemq.core.topology import Binding, Topology, merge_latest, without, without_binding
from acemq.core.transport import (
    ApplyMode,
    Capabilities,
    Finding,
    Kind,
    NotConnected,
    QueueMissing,
    SchemaMissing,
)
from acemq.errors import AcemqError
from acemq.transports.base.coalescer import Coalescer
from acemq.transports.base.topology import is_private

from . import topology
from .reconnector import ANSWER_TIMEOUT_SECONDS, Reconnector
from .routes import RoutingTable, load_routes
from .wake_ups import WakeUps

log = logging.getLogger("acemq.sql")

RESTORE_SECONDS = 60.0
"""How long after a loss of declarations the topology is loaded again and again. Some backups are restored table by
table, and the table of the queues may be replaced after that of the markers, which leaves no other sign."""


class SqlTopology:
    """The routes of all programs, and the declarations of this transport."""

    def __init__(
        self,
        reconnector: Reconnector,
        wake_ups: WakeUps,
        instance_id: str,
        *,
        capabilities: Callable[[], Capabilities],
        on_change: Callable[[bool], None],
        request_cleanup: Callable[[], None],
    ) -> None:
        """`on_change` is called when the routes have changed, with whether the database had lost declarations."""
        self._reconnector = reconnector
        self._database = reconnector.database
        self._loop = asyncio.get_running_loop()
        self._wake_ups = wake_ups
        self._capabilities = capabilities
        self._on_change = on_change
        self._request_cleanup = request_cleanup
        self.context = topology.TopologyContext(self._database.statements, capabilities(), instance_id)
        self.routes = RoutingTable()
        self._applied = Topology()
        """The topology that this transport has declared."""
        self._marker: str | None = None
        """Marker of the last declaration; `None` before the first."""
        self._unconfirmed_markers: list[str] = []
        """Markers of later declarations that may not have been committed."""
        self._lock = asyncio.Lock()
        """Held while the topology is read or changed, so that an older version never replaces a newer one."""
        self._refresh_task: asyncio.Task[None] | None = None
        self._refresh_began_at = -inf
        """When the last successful `refresh` began to read, by the event loop's clock."""
        self._restored_by = float("-inf")
        """When a backup that is being restored is surely complete, by the event loop's clock."""
        self.counting: Coalescer[str, topology.DepthCounts | None] = Coalescer(
            self._count, max_concurrent=1, max_items=400, may_send=lambda: True
        )
        """One connection counts for all callers. SQLite joins at most 500 queries."""

    # The connection

    async def load(self) -> bool:
        """Load the topology on a new connection. Returns whether the database had lost declarations."""
        self.context = topology.TopologyContext(
            self._database.statements, self._capabilities(), self.context.instance_id
        )
        self.routes, gap = await self._read_topology()
        return gap

    async def load_after_reconnect(self) -> bool:
        """Load the topology like `load`, in turn with the calls that the program has under way."""
        async with self._lock:
            return await self.load()

    def connection_lost(self) -> None:
        self._lock = asyncio.Lock()  # work that hangs on the old connection must not block the new one

    async def release_private_queues(self) -> None:
        self._marker = None  # the queues given up now are not to be declared again
        await self._reconnector.run_now(
            topology.with_lock_limit(
                lambda each: topology.release_private_queues(each, self._database.now(), self.context)
            )
        )

    # Following changes

    def note_version(self, version: str) -> None:
        """Reload the topology if a statement has returned another version of it."""
        if version != self.routes.version:
            self._refresh_soon()

    def _refresh_soon(self) -> None:
        if self._refresh_task is None or self._refresh_task.done():
            self._refresh_task = self._reconnector.track(self.refresh())

    async def refresh(self) -> None:
        """Load the current topology. The callers that wait for the lock together share one load."""
        called_at = self._loop.time()
        await self._reconnector.wait_connected(called_at + ANSWER_TIMEOUT_SECONDS)
        async with self._lock:
            if self._refresh_began_at > called_at:
                return
            began_at = self._loop.time()
            routes, gap = await self._read_topology()
            self._update_routes(routes, gap=gap)
            self._refresh_began_at = began_at

    async def _read_topology(self) -> tuple[RoutingTable, bool]:
        """Load the topology, and declare again what the database has lost. Also returns whether it had lost
        more than private queues, whose consumers notice their new ids."""

        known = self._known_routes

        def work(connection: Any) -> tuple[RoutingTable, bool, bool]:
            routes = load_routes(connection, self._database.statements, known)
            is_intact = routes is known or self._is_intact(connection, routes)
            return routes, is_intact, is_intact or self._has_marker(connection, routes)

        routes, is_intact, has_marker = await self._reconnector.run_now(work, autocommit=True, read_only=True)
        if is_intact:
            return routes, False
        where = self._database.address.endpoint
        is_only_private = has_marker and not self.is_being_restored
        if is_only_private:
            log.warning(
                "another program has removed a private queue of this one from %s, as happens after a minute in which "
                "a program is frozen or cut off; it is declared again, and other queues are not affected",
                where,
            )
        else:
            log.warning("%s has lost declarations of this program (restored or emptied); they are made again", where)
        if not self.is_being_restored:
            self._restored_by = self._loop.time() + RESTORE_SECONDS
            # The restore is reported once, although a backup may come back in several steps.
            self._reconnector.report_restore()
            self._request_cleanup()
        # Two programs may each bind a queue to the other's exchange. Neither could begin with its bindings.
        for wanted in (self._applied, replace(self._applied, bindings=())):
            try:
                _, routes, _ = await self._declare(wanted, ApplyMode.CREATE, anew=wanted is self._applied)
                break
            except NotConnected, SchemaMissing:
                raise
            except AcemqError as error:
                log.warning(
                    "%s does not accept all declarations yet; trying again after its next change: %s", where, error
                )
        self._wake_ups.notify_topology_changed()
        return routes, not is_only_private

    def _is_intact(self, connection: Any, routes: RoutingTable) -> bool:
        """Whether the database still has what this transport declared."""
        if self._marker is None:
            return True
        if not self._has_marker(connection, routes):
            return False
        applied = self._applied
        if self.is_being_restored:
            return (
                all(queue.name in routes.queues for queue in applied.queues)
                and all(exchange.name in routes.exchanges for exchange in applied.exchanges)
                and all(routes.is_bound(binding) for binding in applied.bindings)
            )
        # Other programs remove a private queue whose owner has not renewed it for a minute. They may delete anything
        # else on purpose.
        return all(queue.name in routes.queues for queue in applied.queues if is_private(queue))

    def _has_marker(self, connection: Any, routes: RoutingTable) -> bool:
        markers = [each for each in (self._marker, *self._unconfirmed_markers) if each is not None]
        return topology.has_marker(connection, self.context, routes, markers)

    @property
    def is_being_restored(self) -> bool:
        return self._loop.time() < self._restored_by

    @property
    def _known_routes(self) -> RoutingTable | None:
        """The routes, if they need not be loaded again while the database has the same version of the topology."""
        return None if self.is_being_restored else self.routes

    def _update_routes(self, routes: RoutingTable, *, gap: bool = False) -> None:
        known, self.routes = self.routes, routes
        # A restore may replace the table of the queues and leave the version as it is.
        if routes is not known and (routes.version != known.version or routes.queues != known.queues):
            self._on_change(gap)

    # Declaring and deleting

    async def apply(self, wanted: Topology, mode: ApplyMode) -> list[Finding]:
        await self._reconnector.wait_connected(self._loop.time() + ANSWER_TIMEOUT_SECONDS)
        async with self._lock:
            findings, routes, was_intact = await self._declare(wanted, mode)
            if mode is not ApplyMode.CREATE:
                if was_intact:
                    self._update_routes(routes)
                return findings
            self._applied = merge_latest(self._applied, wanted)
            if was_intact:
                self._update_routes(routes)
            else:
                routes, gap = await self._read_topology()
                self._update_routes(routes, gap=gap)
        if any(finding.verdict == "created" for finding in findings):  # Each consumer of each process then fetches.
            self._wake_ups.notify_topology_changed()
        return findings

    async def _declare(
        self, wanted: Topology, mode: ApplyMode, *, anew: bool = False
    ) -> tuple[list[Finding], RoutingTable, bool]:
        """Declare `wanted`, and leave a marker. Also returns whether the database had the earlier declarations.

        If not, no marker is written, unless this call repeats all of them (`anew`).
        """
        known = self._known_routes

        def work(connection: Any) -> tuple[list[Finding], RoutingTable, bool, str | None]:
            findings, routes = topology.apply(connection, self._database.now(), self.context, known, wanted, mode)
            was_intact = anew or self._is_intact(connection, routes)
            marker = self._marker
            if was_intact and mode is ApplyMode.CREATE and routes.epoch:
                marker = topology.write_marker(connection, self._database.now(), self.context, routes)
                self._unconfirmed_markers.append(marker)
            return findings, routes, was_intact, marker

        findings, routes, was_intact, self._marker = await self._reconnector.run_now(topology.with_lock_limit(work))
        self._unconfirmed_markers = []
        return findings, routes, was_intact

    async def renew_marker(self) -> None:
        if (
            self._marker is None
            or self._database.now() - topology.marker_time(self._marker) < topology.MARKER_RENEW_MICROSECONDS
        ):
            return
        async with self._lock:
            await self._declare(Topology(), ApplyMode.CREATE)

    async def delete(self, name: str, kind: Kind, only_if_empty: bool) -> bool:
        def work(connection: Any) -> bool:
            if kind == "exchange":
                return topology.delete_exchange(connection, self.context, name)
            return topology.delete_queue(
                connection, self._database.now(), self.context, self.routes, name, only_if_empty
            )

        await self._reconnector.wait_connected(self._loop.time() + ANSWER_TIMEOUT_SECONDS)
        async with self._lock:
            deleted = await self._reconnector.run_now(topology.with_lock_limit(work))
            if deleted:
                self._applied = without(self._applied, kind, name)
        if deleted:
            self._wake_ups.notify_topology_changed()
            self._request_cleanup()
            await self.refresh()
        return deleted

    async def unbind(self, binding: Binding) -> bool:
        await self._reconnector.wait_connected(self._loop.time() + ANSWER_TIMEOUT_SECONDS)
        async with self._lock:
            was_bound = await self._reconnector.run_now(
                topology.with_lock_limit(lambda each: topology.delete_binding(each, self.context, self.routes, binding))
            )
            self._applied = without_binding(self._applied, binding)
        if was_bound:
            self._wake_ups.notify_topology_changed()
            await self.refresh()
        return was_bound

    # Single queues

    async def depth(self, queue: str) -> topology.DepthCounts:
        (counts,) = await self.counting.submit([queue], inf).future
        if counts is None and any(each.name == queue for each in self._applied.queues):
            await self.refresh()  # declares again what the database has lost
            (counts,) = await self.counting.submit([queue], inf).future
        if counts is None:
            raise QueueMissing(f"there is no queue {queue!r}")
        return counts

    async def _count(self, queues: list[str]) -> list[topology.DepthCounts | None]:
        """Count each queue, without waiting for a declaration that is under way. A missing queue gets `None`."""

        def work(connection: Any) -> tuple[str, list[topology.DepthCounts | None]]:
            routes = load_routes(connection, self._database.statements, self._known_routes)
            ids = {queue: routes.queues[queue].id for queue in queues if queue in routes.queues}
            if ids:
                counts = topology.depths(connection, self._database.now(), self.context, list(ids.values()))
            else:
                counts = {}
            return routes.version, [counts[ids[queue]] if queue in ids else None for queue in queues]

        version, found = await self._reconnector.run(work, within=ANSWER_TIMEOUT_SECONDS, read_only=True)
        self.note_version(version)
        return found

    def queue_id_of(self, queue: str) -> int:
        row = self.routes.queues.get(queue)
        if row is None:
            raise QueueMissing(f"there is no queue {queue!r}")
        return row.id

    async def find_queue(self, queue: str) -> int:
        """Return the id of a queue by the current topology."""
        await self.refresh()
        row = self.routes.queues.get(queue)
        if row is not None and row.queue.exclusive:
            work = partial(topology.check_owner, context=self.context, row=row, now=self._database.now())
            await self._reconnector.run(
                lambda connection: work(connection), within=ANSWER_TIMEOUT_SECONDS, autocommit=True, read_only=True
            )
        return self.queue_id_of(queue)
