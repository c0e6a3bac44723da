"""Tells from the text and the cursor of an application's statement what it has written."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from sqlalchemy import Connection
    from sqlalchemy.engine.interfaces import DBAPICursor

_VERB = r"(?:^|[\n();/])[ \t]*(INSERT|UPDATE|DELETE|MERGE|REPLACE INTO|CALL)\s"
"""A verb that begins a statement, also after a comment or within `WITH`."""
_NAME = r"([^\s(;,]*)"
_WRITE = re.compile(rf"{_VERB}\s*(?:(?:INTO|FROM)\s+)?{_NAME}", re.IGNORECASE)
_LOCK = re.compile(
    r"\bFOR\s+(?:UPDATE|SHARE|KEY|NO)\b|\bLOCK\s|advisory_(?:xact_)?lock|GET_LOCK|^BEGIN\s+(?:IMMEDIATE|EXCLUSIVE)",
    re.IGNORECASE,
)
_TEMPORARY_TABLE = re.compile(rf"\s*CREATE\s+TEMP(?:ORARY)?\s+TABLE\s+{_NAME}", re.IGNORECASE)
_ON_COMMIT_DROP = re.compile(r"\bON\s+COMMIT\s+DROP\b", re.IGNORECASE)


def is_write(statement: str) -> bool:
    return _WRITE.search(statement) is not None


def takes_locks(statement: str) -> bool:
    return is_write(statement) or _LOCK.search(statement) is not None


def has_changed_rows(connection: Connection, cursor: DBAPICursor, statement: str) -> bool:
    words = statement.lstrip().upper()
    if connection.dialect.name == "sqlite" and cursor.description:  # It has not counted the rows of `RETURNING` yet.
        return words.startswith("INSERT INTO") and "DO NOTHING" not in words
    return cursor.rowcount != 0 and not words.startswith("SELECT")


def may_only_read(cursor: DBAPICursor, statement: str) -> bool:
    """Whether it calls a procedure that has a result, as rows or in a variable of MySQL."""
    has_result = bool(cursor.description) or re.search(r"[(,]\s*@", statement) is not None
    return has_result and all(verb.upper() == "CALL" for verb, _ in _WRITE.findall(statement))


def temporary_table_of(statement: str) -> str | None:
    """Return the name of a new table that ends with its transaction. Other temporary ones may serve a later step."""
    found = _TEMPORARY_TABLE.match(statement)
    return found[1] if found and _ON_COMMIT_DROP.search(statement) else None


def writes_only_to(tables: set[str], statement: str) -> bool:
    return all(each[2] in tables for each in _WRITE.finditer(statement))
