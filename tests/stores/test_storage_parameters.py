"""Tables on PostgreSQL have their storage parameters, whichever way they are created."""

import pytest
import sqlalchemy as sa
from alembic.autogenerate import produce_migrations, render_python_code
from alembic.migration import MigrationContext
from alembic.operations import Operations
from sqlalchemy.dialects import mysql

from acemq import DbJobStore, DbOutboxStore
from acemq.jobs.stores.sql.schema import job_tables_sql
from acemq.transports.sql import schema
from tests.transports.sql.engines import engine_for

EXPECTED = {
    "acemq_jobs": ["fillfactor=70", "autovacuum_vacuum_scale_factor=0.02"],
    "acemq_message": ["fillfactor=85", "autovacuum_vacuum_scale_factor=0.02"],
    "acemq_outbox": ["fillfactor=70"],
}


def migrate(connection, metadata):
    """Generate a migration as Alembic does, and run it."""
    context = MigrationContext.configure(connection)
    code = render_python_code(produce_migrations(context, metadata).upgrade_ops, migration_context=context)
    names = {"op": Operations(context), "sa": sa, "mysql": mysql, "acemq": __import__("acemq")}
    exec(f"if True:\n    {code}", names)


@pytest.mark.full
@pytest.mark.parametrize("way", ["create", "statements", "metadata", "alembic"])
async def test_each_way_to_create_the_tables_sets_them(postgres_url, way):
    engine, metadata = engine_for(postgres_url), sa.MetaData()
    outbox, jobs = DbOutboxStore(engine), DbJobStore(postgres_url)
    outbox.table(metadata)
    jobs.tables(metadata)
    schema.tables(metadata, "postgresql")
    statements = schema.sql("postgresql").split(";\n")
    if way == "create":
        await outbox.create()
        await jobs.create()
    elif way == "statements":
        statements += [*job_tables_sql("postgresql").split(";\n"), *outbox.create_table_sql().split(";\n")]

    async with engine.begin() as connection:
        if way in ("metadata", "alembic"):
            await connection.run_sync(metadata.create_all if way == "metadata" else lambda on: migrate(on, metadata))
        else:
            for statement in filter(str.strip, statements):
                await connection.exec_driver_sql(statement)
        found = await connection.exec_driver_sql(
            "SELECT relname, reloptions FROM pg_class WHERE relname LIKE 'acemq%' AND relkind = 'r'"
        )
    await jobs.close()
    await engine.dispose()

    assert {name: options for name, options in found if options} == EXPECTED


async def test_a_value_that_an_operator_has_changed_stays(postgres_url):
    engine = engine_for(postgres_url)
    await DbOutboxStore(engine).create()
    async with engine.begin() as connection:
        await connection.exec_driver_sql("ALTER TABLE acemq_outbox SET (fillfactor = 50)")
    await DbOutboxStore(engine).create()
    async with engine.begin() as connection:
        found = await connection.scalar(sa.text("SELECT reloptions FROM pg_class WHERE relname = 'acemq_outbox'"))
    await engine.dispose()

    assert found == ["fillfactor=50"]
