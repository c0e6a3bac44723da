"""The tables as Alembic sees them: the same that the statements make, on each database."""

import pytest
import sqlalchemy as sa

import acemq
from acemq import ConfigurationError, Topology
from acemq.transports.sql.schema import tables
from tests.transports.sql.engines import engine_for
from tests.transports.sql.schemas import differences, statements_of


async def test_autogenerate_finds_nothing_to_change(url: str) -> None:
    database, metadata = url.partition(":")[0], sa.MetaData()
    assert {table.name for table in tables(metadata, database)} == {
        f"acemq_{name}" for name in ("meta", "exchange", "queue", "binding", "owner", "exclusive", "message")
    }
    assert await differences(url, metadata, *statements_of(database)) == []


@pytest.mark.full
async def test_without_them_it_would_drop_them(url: str) -> None:
    found = await differences(url, sa.MetaData(), *statements_of(url.partition(":")[0]))
    assert {kind for kind, *_ in found} >= {"remove_table"}


@pytest.mark.full
async def test_under_another_prefix_and_in_a_schema_of_their_own(postgres_url: str) -> None:
    metadata = sa.MetaData()
    tables(metadata, "postgresql", prefix="shop_", schema="mq")
    made = ["CREATE SCHEMA mq", *statements_of("postgresql", prefix="shop_", schema="mq")]
    assert await differences(postgres_url, metadata, *made, schema="mq") == []


async def test_what_is_made_of_them_is_used(url: str) -> None:
    metadata, engine, database = sa.MetaData(), engine_for(url), url.partition(":")[0]
    tables(metadata, database)
    async with engine.begin() as connection:
        await connection.run_sync(metadata.create_all)
        await connection.exec_driver_sql(statements_of(database)[-1].rstrip(";\n"))
    await engine.dispose()
    async with acemq.connect(f"{url.partition('?')[0]}?create_schema=false") as mq:
        await mq.declare(Topology().queue("q", dead_letter=True).exchange("x", "fanout").bind("q", "x"))
        await mq.publish("x", "", 1)
        await mq.send("q", 2)
        assert [pulled.payload for pulled in await mq.pull_many("q", int)] == [1, 2]


async def test_tables_without_their_first_rows_are_not_called_missing(url: str) -> None:
    metadata, engine = sa.MetaData(), engine_for(url)
    tables(metadata, url.partition(":")[0])
    async with engine.begin() as connection:
        await connection.run_sync(metadata.create_all)
    await engine.dispose()
    with pytest.raises(acemq.AcemqError, match=r"exist, but .*acemq_meta.* lacks its first rows.*acemq tables create"):
        await acemq.connect(f"{url.partition('?')[0]}?create_schema=false")


def test_a_database_that_there_is_not_is_named() -> None:
    with pytest.raises(ConfigurationError, match="database='oracle' must be one of"):
        tables(sa.MetaData(), "oracle")
