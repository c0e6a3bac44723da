"""The differences between databases, as data: the clock, the oldest version, and the meaning of errors."""

import re
from enum import Enum, auto
from typing import Literal

import msgspec
from sqlalchemy import exc

from acemq.core.transport import ServerTooOld
from acemq.errors import ConfigurationError

from .errors import MISSING_IN_SQLITE, error_code, error_text, is_refused_login, is_server_full

type DatabaseKind = Literal["postgresql", "mysql", "sqlite"]
"""Databases whose statements are alike. MariaDB is of the kind of MySQL."""


class ErrorKind(Enum):
    """The meaning of a database's error for its caller."""

    TRANSIENT = auto()
    """A deadlock or a lock timeout: try the same again."""
    INTERRUPTED = auto()
    """The server has ended the statement: at a time limit, for an administrator, or for lack of resources."""
    FULL = auto()
    """The disk of the database is full."""
    LOST = auto()
    """The connection is lost, or the server is down."""
    READ_ONLY = auto()
    """The server is read-only, for example after a failover to another one."""
    DENIED = auto()
    """The login was refused, or the user lacks a right."""
    SCHEMA = auto()
    """A table is missing."""
    DATABASE = auto()
    """The database does not exist, or the file is not one."""
    VALUE = auto()
    """A value cannot be stored, for example a character that the database's encoding lacks."""
    OTHER = auto()


PASSING = frozenset({ErrorKind.TRANSIENT, ErrorKind.INTERRUPTED, ErrorKind.FULL, ErrorKind.LOST, ErrorKind.READ_ONLY})
"""After these, a statement of acemq may succeed later. A program's own statement may be interrupted each time."""

_NO_SPACE = re.compile(r"No space left on device|Disk quota exceeded|could not write init file")
_SCRATCH_SPACE = re.compile(
    r"pgsql_tmp|temporary file|shared memory segment|#sql"
    r"|[/\\]MY(?:fd=\d+|\w{6})'"  # a sort file of MySQL
    r"|pg_tblspc/\S*/t\d+_\d+"  # a temporary table in a tablespace of PostgreSQL
)
"""A statement that fills this space may do so each time, and frees it when it fails.

Other temporary tables, and the `ML…` files of MySQL's binary log, lie on the disk of the tables by default. Ordinary
work writes them, so they must count as a full disk.
"""


class Dialect(msgspec.Struct, frozen=True):
    name: str
    kind: DatabaseKind
    title: str
    now: str
    """SQL for the server's clock, in microseconds of UTC. On SQLite a parameter, as its clock is the host's."""
    statement_now: str
    """SQL for the time at which the statement began, in microseconds of UTC. An index can serve a comparison with it,
    which PostgreSQL refuses for a clock that moves on."""
    driver: str
    min_version: tuple[int, ...]
    array_statements: bool = False
    """Takes a batch as arrays, so that each operation is one statement and needs no transaction around it."""
    transient: frozenset[str] = frozenset()
    interrupted: frozenset[str] = frozenset()
    full: frozenset[str] = frozenset()
    file_errors: frozenset[str] = frozenset()
    """Error codes that leave it to their text whether the disk is full."""
    lost: tuple[str, ...] = ()
    """Error codes, or their first characters."""
    read_only: frozenset[str] = frozenset()
    denied: frozenset[str] = frozenset()
    """Error codes of missing rights. Those of refused logins stand with their advice."""
    schema: frozenset[str] = frozenset()
    database: frozenset[str] = frozenset()
    value: tuple[str, ...] = ()
    """Error codes, or their first characters."""

    def error_kind(self, error: BaseException) -> ErrorKind:
        if isinstance(error, OSError | EOFError | TimeoutError) or is_server_full(error):
            return ErrorKind.LOST
        cause = None
        if isinstance(error, exc.DBAPIError) and error.orig is not None:
            cause = error.orig.__cause__
        # A refused certificate is both a `ValueError` and an `OSError`.
        is_value = isinstance(cause, ValueError | OverflowError) and not isinstance(cause, OSError)
        if is_value or isinstance(error, ValueError | OverflowError):
            return ErrorKind.VALUE  # the driver could not encode it, and has sent nothing
        if not isinstance(error, exc.DBAPIError):
            code = error_code(error)
        elif error.connection_invalidated:
            return ErrorKind.LOST
        else:
            code = error_code(error.orig)
        if code is None:
            if isinstance(error, exc.OperationalError) and _NO_SPACE.search(error_text(error)):
                return ErrorKind.FULL  # psycopg gives no code for a failed login.
            return ErrorKind.LOST if isinstance(error, exc.InterfaceError) else ErrorKind.OTHER
        if code in self.full or (code in self.file_errors and _NO_SPACE.search(error_text(error))):
            return ErrorKind.INTERRUPTED if _SCRATCH_SPACE.search(error_text(error)) else ErrorKind.FULL
        if code in self.transient:
            return ErrorKind.TRANSIENT
        if code in self.interrupted:
            return ErrorKind.INTERRUPTED
        if code in self.read_only:
            return ErrorKind.READ_ONLY
        if code in self.denied or is_refused_login(error):
            return ErrorKind.DENIED
        if code in self.schema:
            return ErrorKind.SCHEMA
        if code in self.database:
            return ErrorKind.DATABASE
        if self.value and code.startswith(self.value):
            return ErrorKind.VALUE
        return ErrorKind.LOST if code.startswith(self.lost) else ErrorKind.OTHER

    def check_version(self, found: str) -> None:
        """Refuse a server that is too old for the statements. `found`: its version as it reports it."""
        numbers = tuple(map(int, re.findall(r"\d+", found)[: len(self.min_version)]))
        if numbers < self.min_version:
            wanted = ".".join(map(str, self.min_version))
            raise ServerTooOld(
                f"{self.title} {found} is too old: it lacks {_MISSING_FEATURES[self.name]}. "
                f"Upgrade it to {wanted} or newer",
                found=found,
                wanted=wanted,
            )


_MISSING_FEATURES = {
    "postgresql": "statements that acemq needs",
    "mariadb": "SKIP LOCKED",
    "mysql": "SKIP LOCKED",
    "sqlite": "RETURNING",
}

# UNIX_TIMESTAMP(NOW()) would go through the session's time zone, and back by an hour in autumn.
_MYSQL_NOW = "TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6))"
_MYSQL_TRANSIENT = frozenset({"1020", "1205", "1213", "3101", "3572"})
_MYSQL_INTERRUPTED = frozenset({"1037", "1041", "1317", "1412", "1637", "1969", "3024"})
_MYSQL_FULL = frozenset({"1021", "1114", "3675"})
_MYSQL_FILE_ERRORS = frozenset({"3", "14", "1004", "1005", "1026", "1030", "1180"})
_MYSQL_LOST = ("2002", "2003", "2006", "2013", "2014", "2055", "1040", "1053", "1077", "1079", "1135", "1152", "1158",
               "1159", "1160", "1161", "1927", "3169", "4031")  # fmt: skip
_MYSQL_READ_ONLY = frozenset({"1290", "1792", "1836"})
_MYSQL_DENIED = frozenset({"1142"})
_MYSQL_SCHEMA = frozenset({"1146", "1054", "1176"})
_MYSQL_DATABASE = frozenset({"1049"})
_MYSQL_VALUE = ("1264", "1300", "1366", "1406", "3854", "3988")

POSTGRESQL = Dialect(
    "postgresql",
    "postgresql",
    "PostgreSQL",
    now="CAST(extract(epoch FROM clock_timestamp()) * 1000000 AS bigint)",
    statement_now="CAST(extract(epoch FROM statement_timestamp()) * 1000000 AS bigint)",
    driver="postgresql+asyncpg",
    min_version=(12,),
    array_statements=True,
    transient=frozenset({"40001", "40P01", "55P03"}),
    interrupted=frozenset({"53000", "53200", "57014", "58030"}),
    full=frozenset({"53100"}),
    file_errors=frozenset({"58000", "58030", "XX000"}),
    lost=("08", "25P03", "25P04", "57P", "53300"),
    read_only=frozenset({"25006"}),
    denied=frozenset({"42501"}),
    schema=frozenset({"42P01", "42703", "3F000"}),
    database=frozenset({"3D000"}),
    value=("22", "54"),
)
MARIADB = Dialect(
    "mariadb",
    "mysql",
    "MariaDB",
    now=_MYSQL_NOW,
    statement_now=_MYSQL_NOW,
    driver="mariadb+asyncmy",
    min_version=(10, 6),
    transient=_MYSQL_TRANSIENT,
    interrupted=_MYSQL_INTERRUPTED,
    full=_MYSQL_FULL,
    file_errors=_MYSQL_FILE_ERRORS,
    lost=_MYSQL_LOST,
    read_only=_MYSQL_READ_ONLY,
    denied=_MYSQL_DENIED,
    schema=_MYSQL_SCHEMA,
    database=_MYSQL_DATABASE,
    value=_MYSQL_VALUE,
)
MYSQL = Dialect(
    "mysql",
    "mysql",
    "MySQL",
    now=_MYSQL_NOW,
    statement_now=_MYSQL_NOW,
    driver="mysql+asyncmy",
    min_version=(8, 0, 1),
    transient=_MYSQL_TRANSIENT,
    interrupted=_MYSQL_INTERRUPTED,
    full=_MYSQL_FULL,
    file_errors=_MYSQL_FILE_ERRORS,
    lost=_MYSQL_LOST,
    read_only=_MYSQL_READ_ONLY,
    denied=_MYSQL_DENIED,
    schema=_MYSQL_SCHEMA,
    database=_MYSQL_DATABASE,
    value=_MYSQL_VALUE,
)
SQLITE = Dialect(
    "sqlite",
    "sqlite",
    "SQLite",
    now=":now",
    statement_now="CAST(ROUND((julianday('now') - 2440587.5) * 86400000.0) AS INTEGER) * 1000",
    driver="sqlite+pysqlite",
    min_version=(3, 35),
    transient=frozenset({"5", "6", "15"}),
    interrupted=frozenset({"7", "9"}),
    full=frozenset({"13"}),
    lost=("10",),
    denied=frozenset({"3", "8", "14"}),
    schema=frozenset({MISSING_IN_SQLITE}),
    database=frozenset({"26"}),
    value=("18", "20"),
)

DIALECTS = {dialect.name: dialect for dialect in (POSTGRESQL, MARIADB, MYSQL, SQLITE)}


def kind_of_error(error: BaseException) -> ErrorKind:
    """Return the meaning of an error from any database. Their codes overlap, so its form must tell the dialect."""
    of_driver = error.orig if isinstance(error, exc.DBAPIError) and error.orig is not None else error
    if hasattr(of_driver, "sqlite_errorcode"):
        return SQLITE.error_kind(error)
    has_number = bool(of_driver.args) and isinstance(of_driver.args[0], int)
    return (MYSQL if has_number else POSTGRESQL).error_kind(error)


def find_dialect(name: str) -> Dialect:
    """Return a dialect by the name that SQLAlchemy gives it."""
    if name not in DIALECTS:
        raise ConfigurationError(f"dialect={name!r} must be one of {', '.join(sorted(DIALECTS))}")
    return DIALECTS[name]
