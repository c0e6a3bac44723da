"""Refuses a database in which a job could be stored and its end could not."""

import sqlalchemy as sa

from acemq._drivers.sql.dialects import POSTGRESQL
from acemq._drivers.sql.server import read_server_info
from acemq._drivers.sql.statements import decode_text
from acemq.core.transport import ServerTooOld
from acemq.errors import ConfigurationError, StoreUnavailableError

MIN_PACKET_BYTES = 4 * 2**20
"""An edited job has two payloads, and a statement may send each byte as two."""


def check_file(url: sa.URL) -> None:
    if not url.database or ":memory:" in url.database or url.query.get("mode") == "memory":
        raise ConfigurationError(
            "jobs in memory would be lost with the process: name a file, sqlite:///jobs.db, or use MemoryJobStore()"
        )


def check_server(connection: sa.Connection) -> None:
    if fault := _fault_of(connection):
        raise StoreUnavailableError(fault, transient=False)


def _fault_of(connection: sa.Connection) -> str | None:
    def ask(sql: str) -> str:
        return decode_text(connection.exec_driver_sql(sql).scalar())

    try:
        server = read_server_info(connection)
    except ServerTooOld as error:
        return str(error)
    lacks = "lacks characters that the error of a job may have"
    if server.dialect is POSTGRESQL and (encoding := ask("SHOW server_encoding")) not in ("UTF8", "SQL_ASCII"):
        return f"the database's encoding {encoding} {lacks}; keep jobs in a database with ENCODING 'UTF8'"
    if server.dialect.kind == "mysql" and (charset := ask("SELECT @@character_set_client")) != "utf8mb4":
        return f"the connection's character set {charset} {lacks}; connect with charset=utf8mb4"
    if server.max_packet is not None and server.max_packet < MIN_PACKET_BYTES:
        return f"max_allowed_packet={server.max_packet} is too small for large jobs; set {MIN_PACKET_BYTES} or more"
    return None
