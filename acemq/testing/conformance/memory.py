"""The suite on the memory transport. The controls of its broker supply the faults."""

from datetime import timedelta
from typing import Any, ClassVar, get_args

from acemq.core.clock import MovableClock
from acemq.core.headers import Headers
from acemq.core.transport import LostBy, Transport
from acemq.testing.conformance.hooks import Impossible
from acemq.testing.conformance.suite import TransportConformance
from acemq.testing.conformance.timing import Timing
from acemq.testing.conformance.workbench import outgoing
from acemq.transports.memory import MemoryBroker, Profile, transport
from acemq.transports.memory.faults import Stallable


class MemoryFaults:
    """`Faults` by the controls of a memory broker."""

    def __init__(self, broker: MemoryBroker, names: dict[int, str]) -> None:
        self._broker = broker
        self._names = names

    async def cut(self) -> None:
        self._broker.disconnect("cut by a scenario")

    async def refuse(self, on: bool) -> None:
        self._broker.refuse_dials(on)

    async def swallow(self, on: bool) -> None:
        verb: Stallable
        for verb in get_args(Stallable.__value__):
            (self._broker.stall if on else self._broker.release)(verb)

    async def restart(self) -> None:
        raise Impossible("no faults: restart, a broker in a process ends with it")

    async def wipe(self) -> None:
        self._broker.wipe()

    async def block(self, on: bool) -> None:
        if on:
            self._broker.block("blocked by a scenario")
        else:
            self._broker.unblock()

    async def abandon(self, transport: Transport) -> None:
        # The transport is not told that its connection is gone, so it never reconnects.
        for connection in tuple(self._broker.links):
            if connection.name == self._names[id(transport)]:
                self._broker.unlink(connection, LostBy.CONNECTION)


class MemoryConformance(TransportConformance):
    """Suite on a movable clock. Inherit it for each profile."""

    profile: ClassVar[Profile] = Profile.FULL
    lease: ClassVar[timedelta | None] = None
    timing = Timing(late=timedelta(milliseconds=100), binding=timedelta(milliseconds=20))

    def clock(self) -> MovableClock:
        return self.broker().clock  # type: ignore[return-value]  # pyright: ignore[reportReturnType]

    def broker(self) -> MemoryBroker:
        """Return the broker of this scenario. Each test has an instance of the suite, so each has a broker."""
        broker: MemoryBroker | None = getattr(self, "_broker", None)
        if broker is None:
            broker = MemoryBroker(
                clock=MovableClock(), profile=self.profile, lease=self.lease, max_message=2 * 1024 * 1024
            )
            self._broker = broker
            self._names = dict[int, str]()
        return broker

    def make(self, **options: object) -> Transport:
        broker = self.broker()
        given: dict[str, Any] = {"name": f"client-{len(self._names)}", **options}
        given.pop("clock", None)
        made = transport("memory://", broker=broker, **given)
        self._names[id(made)] = given["name"]
        return made

    def faults(self) -> MemoryFaults:
        return MemoryFaults(self.broker(), self._names)

    async def put_raw(self, queue: str, body: bytes) -> None:
        self.broker().publish([outgoing(queue, body, headers=_NOTHING, content_type=None)])

    async def put_malformed(self, queue: str) -> bytes:
        raise Impossible("memory keeps messages as objects, which cannot be malformed")

    def no_access(self) -> tuple[Transport, str]:
        raise Impossible("memory has no passwords")

    def unverified(self) -> Transport:
        raise Impossible("memory has no TLS")


_NOTHING: Headers = {}
