"""Engines on the databases of tests, as an application makes them."""

import sqlalchemy as sa
from sqlalchemy.ext.asyncio import create_async_engine

import acemq
from acemq import DbJobStore, with_savepoints

ASYNC_DRIVERS = {"sqlite": "aiosqlite", "postgresql": "asyncpg", "mariadb": "asyncmy", "mysql": "asyncmy"}
SYNC_DRIVERS = {"sqlite": "pysqlite", "postgresql": "psycopg", "mariadb": "pymysql", "mysql": "pymysql"}
DATABASES = ("sqlite", "postgresql", "mariadb")
UNPREPARED = {"prepare_threshold": None}
"""What psycopg needs behind PgBouncer."""


def new_database(request, kind):
    """The URL of an empty database, which lasts as long as the test."""
    if kind == "sqlite":
        return f"sqlite:///{request.getfixturevalue('tmp_path') / 'jobs.db'}"
    return request.getfixturevalue("postgres_url" if kind == "postgresql" else f"{kind}_url")


def job_store(url, clock=None, **of_database):
    """A store in Redis or in a database, for which `url` may be an engine."""
    if str(url).startswith("redis"):
        return acemq.RedisJobStore(url, clock=clock)
    return DbJobStore(url, clock=clock, **of_database)


def changed(url, **parts):
    return sa.make_url(url).set(**parts).render_as_string(hide_password=False)


def _with_driver(url, drivers):
    kind = sa.make_url(url).get_backend_name()
    return changed(url, drivername=f"{kind}+{drivers[kind]}", query={"timeout": "60"} if kind == "sqlite" else {})


def async_engine(url, **options):
    return with_savepoints(create_async_engine(_with_driver(url, ASYNC_DRIVERS), **options))


def sync_engine(url, **options):
    return with_savepoints(sa.create_engine(_with_driver(url, SYNC_DRIVERS), **options))


def execute(url, *statements):
    """Run the statements in one transaction, and return the first column of the last one."""
    with sync_engine(url, poolclass=sa.NullPool).begin() as connection:
        for statement in statements:
            result = connection.exec_driver_sql(statement)
        return result.scalars().all() if result.returns_rows else None
