"""What a database's URL may say, what its errors mean, and the tables as they are printed; no database is asked."""

import re
import subprocess
import sys
from contextlib import closing
from datetime import timedelta
from typing import Any

import pytest
import sqlalchemy as sa
from asyncpg.exceptions import InternalClientError

from acemq import ConfigurationError, Credentials, MissingExtraError, SecurityError, Tls
from acemq._drivers.sql.address import parse
from acemq._drivers.sql.dialects import DIALECTS, MARIADB, MYSQL, POSTGRESQL, SQLITE
from acemq._drivers.sql.errors import error_text
from acemq._drivers.sql.server import ServerInfo, check_mysql_server
from acemq._drivers.sql.sqlite_file import SqliteFile
from acemq._drivers.sql.statements import TableNames
from acemq.core.topology import Queue
from acemq.core.transport import ServerTooOld
from acemq.core.transport_registry import transport_for
from acemq.transports.base.topology import decode_queue, encode_queue
from acemq.transports.sql import schema, transport
from acemq.transports.sql.database import _statements, check_flavour

PG = "postgresql://user:secret@host/db"


@pytest.mark.parametrize(
    ("url", "options", "says"),
    [
        ("sqlite://", {}, "in memory"),
        ("sqlite:///:memory:", {}, "memory://"),
        ("sqlite://host/file.db", {}, "three slashes"),
        ("postgresql://user:secret@host", {}, "no database"),
        ("postgresql:///db", {}, "no host"),
        ("postgresql+pygresql://host/db", {}, "driver 'pygresql'"),
        ("postgresql://user:secret@host:port/db", {}, "not the URL"),
        (PG + "?heartbeat=3", {}, "query key 'heartbeat'"),
        (PG + "?pool=many", {}, "pool='many'"),
        (PG + "?listen=perhaps", {}, "listen='perhaps'"),
        (PG + "?prefix=9x", {}, "prefix='9x'"),
        (PG + "?prefix=a&", {"prefix": "b"}, "prefix is given in the URL"),
        (PG, {"durability": "process"}, "for SQLite"),
        (PG, {"engine": object()}, "AsyncEngine"),
        (PG, {"unheard": 1}, "option 'unheard'"),
        (PG, {"lease": timedelta(milliseconds=5)}, "at least 0:00:01"),
        (PG, {"lease": timedelta(days=1)}, "at most 12:00:00"),
        (PG, {"poll": timedelta(0)}, "poll"),
        (PG, {"pool": 1}, "pool=1"),
        ("sqlite:///x.db", {"schema": "mq"}, "for PostgreSQL"),
        ("sqlite:///x.db", {"durability": "never"}, "durability='never'"),
    ],
)
def test_a_url_or_option_that_is_wrong_is_refused_by_name(url: str, options: dict[str, Any], says: str) -> None:
    with pytest.raises(ConfigurationError, match=says) as refusal:
        transport(url, **options)
    assert "secret" not in str(refusal.value)


def test_what_is_for_a_network_is_refused_for_a_file() -> None:
    for option in ({"tls": Tls()}, {"credentials": Credentials("a", "b")}):
        with pytest.raises(SecurityError, match="sqlite"):
            transport("sqlite:///x.db", **option)


def test_no_secret_is_shown() -> None:
    made = transport(PG)
    assert "secret" not in repr(made) + repr(made.state) + repr(parse(PG))
    assert made.state.endpoint == "host:5432/db"


def test_every_scheme_leads_to_a_transport_that_is_not_open() -> None:
    for url in (
        "sqlite:///x.db",
        PG,
        "postgresql+psycopg://h/d",
        "mariadb://h/d",
        "mysql://h/d",
        "mysql+asyncmy://h/d",
    ):
        assert transport_for(url).capabilities.transport == "sql"


def test_a_missing_driver_names_the_extra(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "asyncpg", None)
    with pytest.raises(MissingExtraError, match="postgres"):
        transport(PG)


@pytest.mark.parametrize(
    ("dialect", "old", "new"),
    [
        (POSTGRESQL, "11.9", "12.0"),
        (POSTGRESQL, "9.6.24 (Debian)", "15.20 (Debian 15.20-0+deb12u1)"),
        (MARIADB, "10.5.20-MariaDB", "10.6.0-MariaDB-log"),
        (MYSQL, "5.7.44", "8.0.36"),
        (SQLITE, "3.34.1", "3.35.0"),
    ],
)
def test_an_old_server_is_refused_with_what_was_found_and_wanted(dialect: Any, old: str, new: str) -> None:
    dialect.check_version(new)
    with pytest.raises(ServerTooOld, match=re.escape(old)) as refusal:
        dialect.check_version(old)
    assert refusal.value.found == old
    assert "Upgrade" in str(refusal.value)


def test_a_binary_log_of_statements_is_refused() -> None:
    assert check_mysql_server("10.11.6-MariaDB", "1", "MIXED") is MARIADB
    assert check_mysql_server("8.0.36", "0", "STATEMENT") is MYSQL
    with pytest.raises(ServerTooOld, match="binlog_format"):
        check_mysql_server("10.11.6-MariaDB", "1", "STATEMENT")
    with pytest.raises(ConfigurationError, match="mariadb://"):
        check_flavour(MYSQL, ServerInfo(MARIADB, "10.11.6-MariaDB"))
    with pytest.raises(ConfigurationError, match="mysql://"):
        check_flavour(MARIADB, ServerInfo(MYSQL, "8.0.36"))


@pytest.mark.parametrize("database", sorted(DIALECTS))
def test_the_tables_are_printed_whole_and_from_a_version_on(database: str) -> None:
    printed = schema.sql(database, prefix="mq_")
    assert printed.count("CREATE TABLE mq_") == 7
    assert "{" not in printed
    assert schema.sql(database, since=schema.VERSION) == "\n"


def test_the_schema_of_postgresql_qualifies_tables_and_no_index() -> None:
    printed = schema.sql("postgresql", schema="shop")
    assert 'CREATE TABLE "shop".acemq_message' in printed
    assert 'CREATE INDEX acemq_message_ready ON "shop".acemq_message' in printed


@pytest.mark.full
def test_the_tables_are_printed_by_a_command() -> None:
    command = [sys.executable, "-W", "error", "-m", "acemq.transports.sql.schema"]
    done = subprocess.run([*command, "postgresql"], capture_output=True, text=True, check=True)
    assert done.stdout == schema.sql("postgresql")
    refused = subprocess.run([*command, "mariadb", "--from", "7"], capture_output=True, text=True, check=False)
    assert refused.returncode == 2
    assert "version 7 is not known" in refused.stderr


def test_a_connection_that_the_server_ended_is_said_to_be_so() -> None:
    # In the way of asyncpg, on a connection that was not in use.
    told = InternalClientError("cannot switch to state 12; another operation (2) is in progress")
    error = sa.exc.InterfaceError("SELECT 1", None, Exception(f"{type(told)}: {told}"))
    assert error_text(error) == "the server has ended the connection"


def test_an_unknown_database_has_no_tables() -> None:
    with pytest.raises(ConfigurationError, match="oracle"):
        schema.sql("oracle")


@pytest.mark.parametrize("database", sorted(DIALECTS))
def test_every_statement_is_filled_in(database: str) -> None:
    statements = _statements(DIALECTS[database], TableNames("mq_", ""))
    for name in ("fetch", "peek", "topology", "insert") if database != "mariadb" else ("candidates", "chosen"):
        if name != "fetch" or database in ("postgresql", "sqlite"):
            assert isinstance(statements[name], sa.TextClause)
            assert not re.search(r"\{\w+\}", statements[name].text)


def test_a_queue_is_described_by_what_differs_and_read_back_equal() -> None:
    queue = Queue(
        "q", type="classic", dead_letter=True, ttl=timedelta(seconds=3), priorities=7, lease=timedelta(hours=1)
    )
    assert decode_queue("q", encode_queue(queue)) == queue
    assert encode_queue(Queue("q")) == "{}"
    assert decode_queue("q", '{"of_the_future": 1}') == Queue("q")


def test_a_file_is_synced_in_the_way_that_reaches_the_drive_on_macos(tmp_path):
    with closing(SqliteFile(sa.make_url(f"sqlite:///{tmp_path}/messages.db"), "power")) as file:
        assert file.run(lambda connection: connection.exec_driver_sql("PRAGMA fullfsync").scalar()) == 1
