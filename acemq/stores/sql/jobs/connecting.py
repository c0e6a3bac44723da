"""Makes the engine of a URL, and refuses a server on which a job could be stored and its end could not."""

from __future__ import annotations

import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncEngine

from acemq._sql.address import ACEMQ_OPTIONS, parse, parse_database_url, with_driver_options
from acemq._sql.dialects import POSTGRESQL, SQLITE
from acemq._sql.engines import create_server_engine, url_for_pooler
from acemq._sql.server import read_server_info
from acemq._sql.statements import decode_text
from acemq._urls import read_scheme
from acemq.errors import ConfigurationError, MissingExtraError, StoreUnavailableError
from acemq.transport import ServerTooOld

MIN_PACKET_BYTES = 4 * 2**20
"""An edited job has two payloads, and a statement may send each byte as two."""

_STORE_OPTIONS = ("prefix", "schema", "create_schema", "listen", "durability")


def engine_of(url: str, *, listen: bool) -> AsyncEngine | sa.Engine:
    if url.startswith("sqlite"):
        check_file(parse_database_url(url))
    address, query = parse(url)
    if key := next((key for key in query if key in ACEMQ_OPTIONS), None):
        in_code = f". In code, write DbJobStore(url, {key}=…)" if key in _STORE_OPTIONS else ""
        raise ConfigurationError(f"a job store does not read {key!r} from its URL; leave it out{in_code}")
    if address.dialect is SQLITE:
        if key := next((key for key in query if key != "timeout"), None):
            raise ConfigurationError(f"query key {key!r} of the URL has no use for a job store in a file; leave it out")
        return sa.create_engine(address.url.set(database=address.path))
    chosen = url_for_pooler(address.url) if read_scheme(url)[0] == "postgresql" and not listen else address.url
    try:
        return create_server_engine(with_driver_options(chosen, query), keeps_session=listen)
    except ModuleNotFoundError:
        extra = "postgres" if address.dialect is POSTGRESQL else "mysql"
        raise MissingExtraError(f"A job store in {address.dialect.title}", extra) from None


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
