"""A SQLAlchemy engine of an application, on the database of a test."""

from typing import Any

from sqlalchemy.ext.asyncio import AsyncEngine, create_async_engine

_DRIVERS = {
    "sqlite": "sqlite+aiosqlite",
    "postgresql": "postgresql+asyncpg",
    "mariadb": "mariadb+asyncmy",
    "mysql": "mysql+asyncmy",
}


def database_of(url: str) -> str:
    """The name by which tests ask for this database. MySQL takes the place of MariaDB."""
    return url.partition(":")[0].replace("mysql", "mariadb")


def explain_on(dialect: str) -> str:
    """The words that ask for the plan of a statement. MySQL 9 would draw a tree."""
    return {"sqlite": "EXPLAIN QUERY PLAN", "mysql": "EXPLAIN FORMAT=TRADITIONAL"}.get(dialect, "EXPLAIN")


def engine_for(url: str, **options: Any) -> AsyncEngine:
    """`url`: as acemq takes it."""
    scheme, _, rest = url.partition("?")[0].partition("://")
    return create_async_engine(f"{_DRIVERS[scheme.partition('+')[0]]}://{rest}", **options)
