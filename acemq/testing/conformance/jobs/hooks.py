"""Hooks of the suite for job stores: the author supplies the factory, and what only that store can do."""

from collections.abc import Mapping
from typing import ClassVar, NoReturn

lazy from sqlalchemy import Engine
lazy from sqlalchemy.ext.asyncio import AsyncEngine

from acemq.core.clock import MovableClock
from acemq.jobs.stores import JobStore
from acemq.testing.conformance.hooks import NotSupplied
from acemq.testing.conformance.tcp_faults import TcpFaults


class JobStoreHooks:
    """Base of the suite. `make` is required. The default of another hook skips the scenarios that need it."""

    known_gaps: ClassVar[Mapping[str, str]] = {}
    """Expected failures: `{"J-066": "why, and a link"}`. If such a scenario passes, the run fails."""
    slow: ClassVar[frozenset[str]] = frozenset()
    """Scenarios that take more than ten seconds on this store; they get the marker `slow`."""
    label: ClassVar[str] = ""
    """Name in the report. Default: the name of the store."""
    version: ClassVar[str] = ""
    stress: ClassVar[bool] = False
    """More tasks at once, more rounds of each race, and asyncio's debug mode."""
    one_writer: ClassVar[bool] = False
    """True if an open transaction of a caller keeps all others from the store."""

    async def make(self, clock: MovableClock | None) -> JobStore:
        """Return a store that is not open. A second call in one scenario returns another handle on the same data.

        Each scenario has a new object of this class, and needs data of its own. `clock` is the store's clock; without
        one it uses that of its server or machine. A store that is not `shared` may return the same object again.

        The store may have an attribute `failpoint`, a function or `None`. It calls the function with a name of its
        choice wherever a change could fail in the middle, and the suite has it fail there.
        """
        raise NotImplementedError(f"{type(self).__name__} must define make(clock)")

    async def make_small(self, clock: MovableClock, max_active: int) -> JobStore:
        """Return a store with room for so many unfinished jobs."""
        _missing("make_small")

    async def make_neighbour(self, clock: MovableClock) -> JobStore:
        """Return a store beside the first one in the same database, with a prefix or schema of its own."""
        _missing("make_neighbour")

    async def make_unreachable(self) -> tuple[JobStore, str]:
        """Return a store whose server refuses connections, and the password in its URL. No output may contain it."""
        _missing("make_unreachable")

    async def make_behind_proxy(self, clock: MovableClock) -> tuple[JobStore, TcpFaults]:
        """Return another handle on the same data, and the running proxy through which it connects."""
        _missing("make_behind_proxy")

    def engine(self) -> AsyncEngine:
        """Return an engine on the database of the store, for transactions of a caller."""
        _missing("engine")

    def sync_engine(self) -> Engine:
        _missing("sync_engine")

    def other_engine(self) -> AsyncEngine:
        """Return an engine on another database of the same kind."""
        _missing("other_engine")


def _missing(hook: str) -> NoReturn:
    raise NotSupplied(f"no {hook}")
