"""Lets one process at a time create tables. IF NOT EXISTS looks first and creates second, so two would both create."""

from collections.abc import Generator
from contextlib import contextmanager
from hashlib import blake2b

import sqlalchemy as sa

from .dialects import find_dialect

WAIT_SECONDS = 30
"""How long MySQL and MariaDB wait for another process."""


def stable_hash(*parts: str) -> int:
    """Return a signed 64-bit hash of a name, the same in every process; for advisory locks and channels."""
    return int.from_bytes(blake2b("\0".join(parts).encode(), digest_size=8).digest(), "big", signed=True)


def lock_of(table: str) -> tuple[int, str]:
    """Return the key and the name of the lock for a table."""
    name = f"acemq.{table}"
    return stable_hash("create", table), name if len(name) <= 64 else f"acemq.{stable_hash(table)}"


@contextmanager
def install_lock(connection: sa.Connection, key: int, name: str) -> Generator[None]:
    """Wait until no other process has the lock, and keep it.

    PostgreSQL knows it by the key, and ends it with the transaction. MySQL and MariaDB know it by the name of 64
    characters at most. On SQLite, a transaction that began with BEGIN IMMEDIATE is the lock. Raises `TimeoutError`.
    """
    kind = find_dialect(connection.dialect.name).kind
    if kind == "postgresql":
        connection.execute(sa.text("SELECT pg_advisory_xact_lock(:key)"), {"key": key})
    if kind != "mysql":
        yield
        return
    lock = {"name": name, "wait": WAIT_SECONDS}
    if connection.execute(sa.text("SELECT GET_LOCK(:name, :wait)"), lock).scalar() != 1:
        raise TimeoutError(f"another process has had the lock {name!r} for {WAIT_SECONDS} s, to create tables")
    try:
        yield
    finally:
        connection.execute(sa.text("SELECT RELEASE_LOCK(:name)"), lock)
