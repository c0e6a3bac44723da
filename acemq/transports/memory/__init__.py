"""Transport to a broker in the same process, for tests, examples and programs of one process."""

import re
from collections.abc import Callable
from typing import TypedDict, Unpack
from urllib.parse import unquote

from acemq._util.inspection import check_plain_function
from acemq.core.clock import SYSTEM, Clock
from acemq.core.retry import Backoff
from acemq.core.topology import check_name
from acemq.core.transport import Transport, TransportState
from acemq.errors import ConfigurationError, SecurityError
from acemq.transports.memory.connection import MemoryConnection
from acemq.transports.memory.controls import MemoryBroker, StoredMessage
from acemq.transports.memory.faults import delay, raises
from acemq.transports.memory.port import MemoryTransport
from acemq.transports.memory.profiles import Profile

__all__ = ["MemoryBroker", "Profile", "StoredMessage", "delay", "raises", "transport"]

_UNSUPPORTED_OPTIONS = frozenset({"credentials", "tls"})


class MemoryOptions(TypedDict, total=False):
    name: str
    clock: Clock | None
    reconnect: Backoff
    on_change: Callable[[TransportState], None] | None
    profile: Profile | None
    broker: MemoryBroker | None


def transport(url: str, /, **options: Unpack[MemoryOptions]) -> Transport:
    """Make a client of the private broker of `memory://`, of the shared one of `memory://name`, or of `broker`.

    Does no I/O. The clock and the profile belong to the broker; options that differ from those of an existing broker
    are refused.
    """
    for option in _UNSUPPORTED_OPTIONS & options.keys():
        raise SecurityError(
            f"{option}= has no use with memory://, where nothing leaves the process; leave it out", setting=option
        )
    unknown = options.keys() - MemoryOptions.__annotations__.keys()
    if unknown:
        raise ConfigurationError(
            f"memory has no option {min(unknown)!r}; known: {', '.join(MemoryOptions.__annotations__)}"
        )
    if (on_change := options.get("on_change")) is not None:
        check_plain_function("on_change", on_change, "takes a TransportState")
    shared = _name_in(url)
    clock = options.get("clock")
    profile = options.get("profile")
    broker = options.get("broker")
    if broker is None and not shared:
        broker = MemoryBroker(clock=clock or SYSTEM, profile=profile)
    if broker is not None:
        _check_same(broker, name=shared or None, clock=clock, profile=profile)
        find = _this_broker(broker)
    else:
        find = _named_broker(shared, clock, profile)
    connection = MemoryConnection(
        find,
        endpoint=f"memory://{shared}",
        name=options.get("name", "acemq"),
        reconnect=options.get("reconnect", Backoff()),
        on_change=options.get("on_change"),
    )
    return MemoryTransport(connection)


def _name_in(url: str) -> str:
    scheme, _, name = url.partition("://")
    if scheme.lower() != "memory":
        raise ConfigurationError(f"scheme {scheme!r} is not memory; write memory:// or memory://name")
    for sign, what in _UNSUPPORTED_PARTS.items():
        if sign in name:
            part = re.sub(r"(?is)(?<=password=).*", "…", sign + name.partition(sign)[2])
            # A text with '@' in it may be a password and is not repeated.
            shown = "" if "@" in name else f", as in {part!r}"
            raise ConfigurationError(
                f"a memory URL takes a name and nothing else, no {what}{shown}; write memory://name"
            )
    return check_name("broker", unquote(name)) if name else ""


_UNSUPPORTED_PARTS = {"@": "user", "?": "query", "#": "fragment", "/": "path", ":": "port"}


def _check_same(broker: MemoryBroker, **options: object) -> None:
    for option, wanted in options.items():
        found: object = getattr(broker, option)
        if wanted is not None and wanted != found:
            raise ConfigurationError(
                f"{option}={wanted!r} differs from the given broker, which has {found!r}; leave it out"
            )


def _this_broker(broker: MemoryBroker) -> Callable[[], MemoryBroker]:
    return lambda: broker


def _named_broker(name: str, clock: Clock | None, profile: Profile | None) -> Callable[[], MemoryBroker]:
    return lambda: MemoryBroker.named(name, clock=clock, profile=profile)
