"""Makes a transport on a SQLite file behave as if its process had been killed."""

from acemq.core.transport import Transport
from acemq.transports.sql.port import SqlTransport


def simulate_kill(transport: Transport) -> None:
    assert isinstance(transport, SqlTransport)
    parts = transport._parts
    assert parts is not None
    parts.kill()
