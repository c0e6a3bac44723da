"""Schema registries: ids and versions, in memory and in each database, also from many processes at once."""

import asyncio
import json
import sys
from asyncio.subprocess import PIPE

import pytest
from alembic.autogenerate import compare_metadata
from alembic.migration import MigrationContext
from sqlalchemy import MetaData

from acemq import (
    AvroCodec,
    ConfigurationError,
    DbSchemaRegistry,
    MemorySchemaRegistry,
    SchemaNotFoundError,
    SchemaRegistryError,
    TopologyError,
)
from tests.stores.conftest import ALL
from tests.stores.places import DATABASES, place_at, url_for
from tests.support.tiers import full_after


@pytest.fixture(params=full_after(1, ["memory", *ALL]))
async def registry(request, tmp_path):
    if request.param == "memory":
        yield MemorySchemaRegistry()
        return
    async with place_at(request.param, url_for(request.param, request, tmp_path)) as place:
        registry = DbSchemaRegistry(place.engine)
        await registry.create()
        yield registry


async def test_ids_count_in_the_registry_and_versions_in_each_subject(registry):
    large = "é😀'%s" * 20_000
    calls = [("é", "a"), ("é", "a"), ("É", "a"), ("é ", "a"), ("é", large), ("é", "A"), ("é", "a")]
    schemas = [await registry.register(subject, "avro", definition) for subject, definition in calls]
    assert [(each.id, each.version) for each in schemas] == [(1, 1), (1, 1), (2, 1), (3, 1), (4, 2), (5, 3), (1, 1)]
    assert [await registry.by_id(each.id) for each in schemas] == schemas
    assert [each.definition for each in await registry.versions("é")] == ["a", large, "A"]
    assert await registry.latest("é") == schemas[5]


async def test_an_unknown_id_or_subject_is_named(registry):
    for id in (0, 1, -1, 2**32 - 1, 2**70):
        with pytest.raises(SchemaNotFoundError, match=f"no schema with id {id}") as caught:
            await registry.by_id(id)
        assert (caught.value.id, caught.value.subject) == (id, None)
    with pytest.raises(SchemaNotFoundError, match="of subject 'orders'"):
        await registry.latest("orders")
    assert await registry.versions("orders") == []


async def test_texts_that_a_database_would_cut_or_refuse_are_refused(registry):
    for call, named in (
        (("", "avro", "a"), "subject"),
        (("é" * 128, "avro", "a"), "subject"),
        (("\ud800", "avro", "a"), "subject"),
        (("s", None, "a"), "kind"),
        (("s", "avro", "a\0"), "definition"),
        (("s", "avro", {"type": "int"}), "definition"),
        (("s", "avro", "a" * 1_048_577), "definition"),
    ):
        with pytest.raises(ConfigurationError, match=f"^{named}=.{{1,60}} must be text"):
            await registry.register(*call)


@pytest.mark.full
async def test_different_schemas_at_once_get_different_ids(registry):
    schemas = await asyncio.gather(*(registry.register("s", "avro", str(number % 4)) for number in range(8)))
    assert schemas[:4] == schemas[4:]
    assert sorted((each.id, each.version) for each in schemas[:4]) == [(1, 1), (2, 2), (3, 3), (4, 4)]


PROCESS = """
import asyncio, json, os, sys
from acemq import DbSchemaRegistry

async def main():
    registry, ids = DbSchemaRegistry(sys.argv[1]), []
    await registry.create()
    print("ready", flush=True)
    await asyncio.to_thread(input)
    for number in range(10):
        ids.append((await registry.register("shared", "avro", str(number))).id)
    own = await registry.register("own", "avro", str(os.getpid()))
    print(json.dumps([ids, own.id]))
    await registry.close()

asyncio.run(main())
"""


@pytest.mark.full
@pytest.mark.parametrize("kind", DATABASES)
async def test_eight_processes_that_register_one_schema_at_once_get_one_id(kind, request, tmp_path):
    url, processes = url_for(kind, request, tmp_path), []
    try:
        async with asyncio.timeout(240):
            for _ in range(8):
                started = asyncio.create_subprocess_exec(sys.executable, "-c", PROCESS, url, stdin=PIPE, stdout=PIPE)
                processes.append(await started)
            assert [await each.stdout.readline() for each in processes] == [b"ready\n"] * 8
            outputs = await asyncio.gather(*(each.communicate(b"\n") for each in processes))
    finally:
        for each in processes:
            if each.returncode is None:
                each.kill()
                await each.wait()
    shared, own = zip(*(json.loads(output) for output, _ in outputs), strict=True)
    assert list(shared) == [shared[0]] * 8
    assert sorted([*shared[0], *own]) == list(range(1, 19))


async def test_a_missing_table_says_how_to_create_it(place):
    registry = DbSchemaRegistry(place.engine)
    with pytest.raises(TopologyError, match="there is no table 'acemq_schema_registry'"):
        await registry.check()
    with pytest.raises(SchemaRegistryError, match="acemq tables create --only schemas"):
        await AvroCodec.registered(registry, "s", '"int"').encode(1)


@pytest.mark.full
async def test_the_table_of_its_sql_is_the_one_that_alembic_expects(place):
    registry, metadata = DbSchemaRegistry(place.engine, "shop_schemas"), MetaData()
    await place.execute(registry.create_table_sql())
    assert (await registry.register("s", "avro", "a")).id == 1
    registry.table(metadata)
    async with place.engine.connect() as connection:
        assert await connection.run_sync(lambda on: compare_metadata(MigrationContext.configure(on), metadata)) == []
