from collections.abc import Mapping
from contextlib import AbstractContextManager
from typing import Any

class Cursor:
    rowcount: int
    description: object
    def execute(self, sql: str, params: Mapping[str, Any]) -> object: ...
    def fetchone(self) -> tuple[Any, ...] | None: ...
    def __enter__(self) -> Cursor: ...
    def __exit__(self, *error: object) -> None: ...

class BaseDatabaseWrapper:
    vendor: str
    in_atomic_block: bool
    atomic_blocks: list[object]
    needs_rollback: bool
    connection: object
    settings_dict: Mapping[str, Any]
    wrap_database_errors: AbstractContextManager[None, None]
    def cursor(self) -> Cursor: ...
    def validate_no_broken_transaction(self) -> None: ...
