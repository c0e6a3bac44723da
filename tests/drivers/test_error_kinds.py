"""The meaning of the errors that servers report. The codes are those of `errcodes.txt`, `perror` and `sqlite3.h`."""

import sqlite3

import pymysql
import pytest
from psycopg import errors
from sqlalchemy.exc import DBAPIError, OperationalError

from acemq._drivers.sql.dialects import ErrorKind, kind_of_error

NO_SPACE = "No space left on device"


def of_postgresql(code, text=""):
    return errors.lookup(code)(text)


def of_mysql(code, text=""):
    return pymysql.OperationalError(code, text)


def of_sqlite(code):
    error = sqlite3.OperationalError()
    error.sqlite_errorcode = code
    return error


@pytest.mark.parametrize(
    ("error", "kind"),
    [
        (of_postgresql("53100", f'could not extend file "base/5/16384": {NO_SPACE}'), "FULL"),
        (of_postgresql("XX000", "could not write init file"), "FULL"),
        (of_postgresql("XX000", "cache lookup failed"), "OTHER"),
        (of_postgresql("53100", f'could not write to file "base/pgsql_tmp/pgsql_tmp7.0": {NO_SPACE}'), "INTERRUPTED"),
        (of_postgresql("53100", f"could not resize shared memory segment: {NO_SPACE}"), "INTERRUPTED"),
        (of_postgresql("22P02", f'invalid input syntax for type integer: "{NO_SPACE}"'), "VALUE"),
        (of_postgresql("57014"), "INTERRUPTED"),
        (of_postgresql("55P03"), "TRANSIENT"),
        (of_postgresql("57P01"), "LOST"),
        (of_mysql(1114, "The table 'invoices' is full"), "FULL"),
        (of_mysql(1114, "The table '/tmp/#sql1_2_3' is full"), "INTERRUPTED"),
        (of_mysql(3, f"Error writing file '/tmp/MYfd=44' (OS errno 28 - {NO_SPACE})"), "INTERRUPTED"),
        (of_mysql(3, f"Error writing file '/tmp/MYq4Zx0b' (Errcode: 28 - {NO_SPACE})"), "INTERRUPTED"),
        (of_mysql(3, f"Error writing file '/tmp/MLfd=43' (OS errno 28 - {NO_SPACE})"), "FULL"),
        (of_mysql(3, f"Error writing file '/MYSQLDIR/binlog.000007' (OS errno 28 - {NO_SPACE})"), "FULL"),
        (of_postgresql("53100", 'could not extend file "pg_tblspc/16400/PG_15_202209061/5/t3_16456"'), "INTERRUPTED"),
        (of_postgresql("53100", 'could not extend file "pg_tblspc/16400/PG_15_202209061/5/16456"'), "FULL"),
        (of_postgresql("53100", f'could not extend file "base/16384/t3_16456": {NO_SPACE}'), "FULL"),
        (of_mysql(1030, f'Got error 28 "{NO_SPACE}" from storage engine InnoDB'), "FULL"),
        (of_mysql(1030, 'Got error 168 "Unknown (generic) error from engine"'), "OTHER"),
        (of_mysql(1969), "INTERRUPTED"),
        (of_mysql(3024), "INTERRUPTED"),
        (of_mysql(1062), "OTHER"),  # It begins like a code of SQLite.
        (of_sqlite(sqlite3.SQLITE_FULL), "FULL"),
        (of_sqlite(sqlite3.SQLITE_BUSY_SNAPSHOT), "TRANSIENT"),
        (of_sqlite(sqlite3.SQLITE_CONSTRAINT), "OTHER"),
    ],
    ids=repr,
)
def test_the_kind_of_an_error(error, kind):
    assert kind_of_error(DBAPIError("INSERT", None, error)) is ErrorKind[kind]


def test_a_login_of_psycopg_tells_a_full_disk_by_its_text():
    refusal = errors.OperationalError("connection failed: FATAL:  could not write init file")
    assert kind_of_error(OperationalError(None, None, refusal)) is ErrorKind.FULL
