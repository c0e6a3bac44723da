"""Tells from the text of an application's statement whether it writes or locks."""

import re

_WRITE = re.compile(r"(?:^|[\n();/])[ \t]*(?:INSERT|UPDATE|DELETE|MERGE|REPLACE INTO|CALL)\s", re.IGNORECASE)
"""A verb that begins a statement, also after a comment or within `WITH`."""
_LOCK = re.compile(
    r"\bFOR\s+(?:UPDATE|SHARE|KEY|NO)\b|(?:^|;)\s*LOCK\s|\bLOCK\s+IN\s+SHARE\b|(?:advisory_(?:xact_)?|GET_)LOCK"
    r"|^\s*BEGIN\s+(?:IMMEDIATE|EXCLUSIVE)",
    re.IGNORECASE,
)
_READ = re.compile(r"[\s(]*(?:SELECT|WITH|VALUES|SHOW|EXPLAIN|SET|SAVEPOINT|RELEASE|ROLLBACK\s+TO)\b", re.IGNORECASE)
_COMMENT_OR_TEXT = re.compile(r"""--[^\n]*|/\*.*?\*/|'[^']*'|"[^"]*"|`[^`]*`""", re.DOTALL)


def is_write(statement: str) -> bool:
    return _WRITE.search(statement) is not None


def takes_locks(statement: str) -> bool:
    code = _COMMENT_OR_TEXT.sub(" ", statement)
    return is_write(code) or _LOCK.search(code) is not None


def is_read(statement: str) -> bool:
    """Settings and savepoints count as reads. A read may take locks, and call a function that writes."""
    code = _COMMENT_OR_TEXT.sub(" ", statement)
    return _READ.match(code) is not None and not is_write(code)
