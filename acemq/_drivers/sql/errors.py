"""Codes and texts of the errors that drivers raise."""

import re

from sqlalchemy import exc

from acemq.core.reasons import failure_text
from acemq.core.security import redact_user
from acemq.core.security.tls import AUTHORITY_ADVICE, NAME_ADVICE

MISSING_IN_SQLITE = "no such table"
"""Stands for a code that SQLite lacks."""
_MISSING = re.compile(r"no such (table|column)|has no column named")
_REFUSED_LOGIN = re.compile(
    r'authentication failed|no password supplied|pg_hba\.conf|not permitted to log in|FATAL: +role ".*" does not exist'
)
_FULL_SERVER = re.compile(r"[Tt]oo many (clients|connections)|remaining connection slots|'max_user_connections'")
"""psycopg gives no code for a failed login, and MySQL has the same one for all limits of a user."""


def error_code(error: object) -> str | None:
    """Return the database's own code of an error, whichever driver raised it."""
    code: object = getattr(error, "sqlite_errorcode", None)
    if isinstance(code, int):
        # The low byte is the kind of error. SQLite has no code for a missing table or column.
        return MISSING_IN_SQLITE if _MISSING.search(str(error)) else str(code & 0xFF)
    arguments: tuple[object, ...] = getattr(error, "args", ())
    if arguments and isinstance(arguments[0], int) and not isinstance(error, OSError):
        return str(arguments[0])  # MySQL's own number is more exact than the SQL state
    seen: object = getattr(error, "sqlstate", None) or getattr(error, "pgcode", None)
    if seen is None and type(error).__module__.startswith("psycopg") and _REFUSED_LOGIN.search(str(error)):
        return "28000"  # psycopg gives the reason of a failed connection as text alone
    return seen if isinstance(seen, str) else None


def advice_for(error: BaseException) -> str:
    """Return what to do about an error, if its code or its text alone tells that."""
    if "certificate verify failed" in (text := error_text(error)):
        return f". {NAME_ADVICE if 'mismatch' in text else AUTHORITY_ADVICE}"
    if is_server_full(error):
        return ". Raise the server's max_connections or the limit of this user, or run fewer processes"
    return _ADVICE.get(_code_of(error), "")


def is_refused_login(error: BaseException) -> bool:
    """Whether the server, or the driver on its behalf, has refused to open a connection for this user."""
    return _code_of(error) in _LOGIN_ADVICE


def is_server_full(error: BaseException) -> bool:
    """Whether a login was refused at the connection limit of the server, the database or the user."""
    is_of_statement = isinstance(error, exc.StatementError) and error.statement is not None
    return not is_of_statement and _FULL_SERVER.search(error_text(error)) is not None


def _code_of(error: BaseException) -> str:
    return error_code(getattr(error, "orig", None) or error) or ""


_GRANT_ADVICE = ". Give this user the right to SELECT, INSERT, UPDATE and DELETE in its tables"
_LOGIN_ADVICE = {
    **dict.fromkeys(("28000", "28P01", "1045", "1698"), ". Correct user and password"),
    "1044": ". Correct the name of the database, or give this user rights in it",
    "1130": ". Create the user for the host that it connects from",
    **dict.fromkeys(("1820", "1862"), ". Give this user a new password"),
    **dict.fromkeys(("3118", "3955", "4151"), ". Unlock the account"),
    **dict.fromkeys(("1251", "1524", "2059"), ". Let this user log in by the server's default plugin"),
    "2061": ". Use TLS, or write allow_public_key_retrieval=true in the query of the URL",
    "3159": ". Use TLS: write ssl=true or ssl_ca=… in the query of the URL, or give tls=Tls(…)",
}
_POOLER_ADVICE = ". Behind a pooler such as PgBouncer, switch `listen` off and use the driver psycopg"
_ADVICE = {
    **dict.fromkeys(("26000", "42P05"), _POOLER_ADVICE),
    **dict.fromkeys(("42501", "1142"), _GRANT_ADVICE),
    **_LOGIN_ADVICE,
}


def error_text(error: BaseException, *, within: float | None = None) -> str:
    """Return the driver's text without the statement and its parameters, which hold people's data.

    `within`: the time limit of the call in seconds.
    """
    cause = error
    if isinstance(error, exc.DBAPIError) and error.orig is not None:
        cause = error.orig
    first = failure_text(cause, within=within).partition("\n")[0]
    if _ENDED_BY_SERVER in first:
        return "the server has ended the connection"
    return redact_user(first.rpartition(">: ")[2])


_ENDED_BY_SERVER = "another operation (2) is in progress"
"""asyncpg's error on an idle connection that the server ended with an error."""


def is_ended_while_idle(error: BaseException) -> bool:
    """Whether asyncpg has read the server's last error, but not yet the end of the socket. SQLAlchemy misses that."""
    cause = error.orig if isinstance(error, exc.DBAPIError) else error
    return "asyncpg" in type(cause).__module__ and _ENDED_BY_SERVER in str(cause)


def is_rolled_back(error: BaseException) -> bool:
    """Whether the database rolled back the whole transaction, for a deadlock or a conflict. It may be tried again."""
    return isinstance(error, exc.DBAPIError) and error_code(error.orig) in ("40001", "40P01", "1213", "1020")


def is_lock_timeout(error: BaseException) -> bool:
    """Whether a statement waited too long for a lock on MySQL or SQLite. It had no effect, and its transaction goes
    on."""
    return isinstance(error, exc.DBAPIError) and error_code(error.orig) in ("1205", "5")


def is_duplicate_key(error: exc.DBAPIError) -> bool:
    """Whether MySQL refused a duplicate key. Its transaction goes on as it was."""
    return error_code(error.orig) == "1062"
