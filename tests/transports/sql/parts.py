"""The parts of a connected SQL transport."""

from acemq import AceMQ
from acemq.engine.connection import runtime_of
from acemq.transports.sql.parts import SqlParts
from acemq.transports.sql.port import SqlTransport


def parts_of(mq: AceMQ) -> SqlParts:
    assert isinstance(runtime_of(mq).transport, SqlTransport)
    parts = runtime_of(mq).transport._parts
    assert parts is not None
    return parts
