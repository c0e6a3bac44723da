"""A connection of each driver, without SQLAlchemy."""

import inspect
import sqlite3
from importlib import import_module
from typing import Any

from sqlalchemy import make_url

DATABASE_OF = {
    "asyncpg": "postgresql",
    "psycopg": "postgresql",
    "psycopg, synchronous": "postgresql",
    "aiosqlite": "sqlite",
    "sqlite3": "sqlite",
    "asyncmy": "mariadb",
    "pymysql": "mariadb",
}
"""Of each driver whose connections are taken."""


class Handle:
    """One connection, whatever its driver calls things."""

    def __init__(self, driver: str, raw: Any) -> None:
        self.driver, self.raw = driver, raw

    async def say(self, sql: str) -> None:
        if self.driver == "asyncmy":
            async with self.raw.cursor() as cursor:
                await cursor.execute(sql)
            return
        done = (self.raw.cursor() if self.driver == "pymysql" else self.raw).execute(sql)
        if inspect.isawaitable(done):
            await done

    async def close(self) -> None:
        done = self.raw.close()
        if inspect.isawaitable(done):
            await done


async def dial(driver: str, url: str) -> Any:
    plain = url.partition("?")[0]
    match driver:
        case "asyncpg":
            return await import_module("asyncpg").connect(plain)
        case "psycopg":
            rows = import_module("psycopg.rows")
            return await import_module("psycopg").AsyncConnection.connect(
                plain, autocommit=True, row_factory=rows.dict_row
            )
        case "psycopg, synchronous":
            return import_module("psycopg").connect(plain, autocommit=True)
        case "aiosqlite":
            raw = await import_module("aiosqlite").connect(plain.removeprefix("sqlite:///"), isolation_level=None)
            raw.row_factory = sqlite3.Row
            return raw
        case "sqlite3":
            return sqlite3.connect(plain.removeprefix("sqlite:///"), isolation_level=None)
        case _:
            parts = make_url(plain)
            made = import_module(driver).connect(
                host=parts.host,
                port=parts.port,
                user=parts.username,
                password=parts.password or "",
                database=parts.database,
                autocommit=True,
            )
            return await made if driver == "asyncmy" else made
