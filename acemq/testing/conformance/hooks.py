"""Hooks of a suite: the author of a transport supplies its factory, and what only its broker can do."""

from collections.abc import Mapping
from contextlib import AbstractAsyncContextManager
from datetime import timedelta
from typing import ClassVar, NoReturn, Protocol

from acemq.core.clock import MovableClock
from acemq.core.envelope import new_id
from acemq.core.topology import QueueOptions
from acemq.core.transport import Transport
from acemq.testing.conformance.timing import Timing


class NotSupplied(Exception):
    """A hook is missing: its scenarios are skipped, and fail where `ACEMQ_REQUIRE_SERVICES=1`."""


class Impossible(NotSupplied):
    """This cannot happen on the broker. Its scenarios are skipped, with `ACEMQ_REQUIRE_SERVICES=1`, too."""


class Faults(Protocol):
    """Faults between a client and its broker. Each method may raise `NotSupplied("reason")`."""

    async def cut(self) -> None:
        """Close every connection now."""
        ...

    async def refuse(self, on: bool) -> None:
        """Refuse new connections; open ones stay."""
        ...

    async def swallow(self, on: bool) -> None:
        """Keep sockets open and pass no data in either direction."""
        ...

    async def restart(self) -> None:
        """Restart the server with its data."""
        ...

    async def wipe(self) -> None:
        """Delete all messages and the topology. The server keeps running."""
        ...

    async def block(self, on: bool) -> None:
        """Make the broker stop accepting publishes."""
        ...

    async def abandon(self, transport: Transport) -> None:
        """Cut this client off as if its process had been killed: without a close, and for good."""
        ...


class Transaction(Protocol):
    """Transaction of a caller. `handle` is for `publish(…, transaction=)`."""

    @property
    def handle(self) -> object: ...
    async def commit(self) -> None: ...
    async def rollback(self) -> None: ...
    def rolled_back(self) -> AbstractAsyncContextManager[object]:
        """Open a savepoint that is rolled back at the end of the block."""
        ...


class Hooks:
    """Base of every suite. `make` is required. The default of another hook skips the scenarios that need it."""

    timing: ClassVar[Timing] = Timing()
    known_gaps: ClassVar[Mapping[str, str]] = {}
    """Expected failures: `{"C-066": "why, and a link"}`. If such a scenario passes, the run fails."""
    slow: ClassVar[frozenset[str]] = frozenset()
    """Scenarios that take more than ten seconds on this broker; they get the marker `slow`."""
    label: ClassVar[str] = ""
    """Name in the report. Default: the name of the transport."""
    version: ClassVar[str] = ""
    length_slack: ClassVar[int] = 0
    """Number of messages that a queue may accept beyond its `max_length`."""
    one_writer: ClassVar[bool] = False
    """True if an open transaction keeps all other clients from writing."""
    text_only: ClassVar[bool] = False
    """True if other clients of the broker can send only text."""
    documented: ClassVar[Mapping[str, str]] = {}
    """Cells of the table of guarantees that no scenario can show, by the name of their row."""
    queues: ClassVar[QueueOptions] = {}
    """Options of every queue that a scenario declares, such as its type."""

    def make(self, **options: object) -> Transport:
        """Return a new transport that is not open. Each one stands for a process of its own."""
        raise NotImplementedError(f"{type(self).__name__} must define make(**options)")

    def server(self) -> str:
        """Return name and version of the broker, for the report."""
        return ""

    def faults(self) -> Faults:
        _missing("faults")

    async def put_raw(self, queue: str, body: bytes) -> None:
        """Send a message without headers of acemq, by another client of the broker."""
        _missing("put_raw")

    async def put_malformed(self, queue: str) -> bytes:
        """Send a message that the transport cannot parse. Return its body."""
        _missing("put_malformed")

    def no_access(self) -> tuple[Transport, str]:
        """Return a transport with a wrong password, and that password. No output may contain it."""
        _missing("no_access")

    def unverified(self) -> Transport:
        """Return a transport whose URL asks for TLS with `tls_verify=false`. Its server need not speak TLS."""
        _missing("unverified")

    def transaction(self) -> AbstractAsyncContextManager[Transaction]:
        _missing("transaction")

    def clock(self) -> MovableClock | None:
        """Return the movable clock of the transport, if it has one. Scenarios then advance it instead of sleeping."""
        return None

    def name(self, word: str) -> str:
        """Return a name that no other scenario and no other run uses."""
        return f"{word}-{new_id()[:8]}"


def _missing(hook: str) -> NoReturn:
    raise NotSupplied(f"no {hook}")


ZERO = timedelta()
