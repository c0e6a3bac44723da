"""Asks a server what it is, and refuses one on which the statements do not work."""

import msgspec
import sqlalchemy as sa

from acemq.core.transport import ServerTooOld

from .dialects import MARIADB, MYSQL, Dialect, find_dialect
from .statements import decode_text


class ServerInfo(msgspec.Struct, frozen=True):
    """The facts that a server reports about itself."""

    dialect: Dialect
    """MariaDB or MySQL by the server's own word: the URL of an engine may name either."""
    version: str
    max_packet: int | None = None
    """Longest statement in bytes, if there is a limit."""


def read_server_info(connection: sa.Connection) -> ServerInfo:
    """Ask the server. Raises `ServerTooOld` if a feature is missing or switched off."""
    dialect = find_dialect(connection.dialect.name)
    if dialect.kind == "mysql":
        row = connection.exec_driver_sql("SELECT VERSION(), @@log_bin, @@max_allowed_packet").one()
        found, log_bin, max_packet = map(decode_text, row)
        # MySQL warns of `@@binlog_format`, which it is going to remove. Only the format ROW is left then.
        binlog = connection.exec_driver_sql("SHOW VARIABLES LIKE 'binlog_format'").first()
        dialect = check_mysql_server(found, log_bin, decode_text(binlog[1]) if binlog else "ROW")
        return ServerInfo(dialect, found, int(max_packet))
    question = "SELECT sqlite_version()" if dialect.kind == "sqlite" else "SHOW server_version"
    found = decode_text(connection.exec_driver_sql(question).scalar())
    dialect.check_version(found)
    return ServerInfo(dialect, found)


def check_mysql_server(found: str, log_bin: str, binlog_format: str) -> Dialect:
    """Return the dialect of a server by its version. Refuses an old one, and an unsafe binary log."""
    dialect = MARIADB if "mariadb" in found.lower() else MYSQL
    dialect.check_version(found)
    if log_bin == "1" and binlog_format.upper() == "STATEMENT":
        raise ServerTooOld(
            f"{dialect.title} {found} writes its binary log with binlog_format=STATEMENT, under which SKIP LOCKED is "
            "unsafe; set binlog_format=ROW or MIXED",
            found="binlog_format=STATEMENT",
            wanted="ROW or MIXED",
        )
    return dialect
