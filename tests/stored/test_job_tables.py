"""Job tables of version 2, as 0.2 has made them, become version 2.1."""

import asyncio

import pytest
import sqlalchemy as sa
from alembic.autogenerate import compare_metadata, produce_migrations, render_python_code
from alembic.migration import MigrationContext
from alembic.operations import Operations

from acemq import DbJobStore, SchemaMissingError
from acemq.jobs import Jobs
from acemq.jobs.stores.sql import layout
from acemq.jobs.values import GROUP_HEADER, Dedupe, Requeue, Until
from acemq.testing.conformance import JobStoreConformance
from acemq.testing.conformance.jobs.bench import OPERATOR, Bench
from tests.contrib.django_depot import manage, shell
from tests.jobs.databases import DATABASES, execute, new_database, sync_engine
from tests.stored.opening import create_tables, load
from tests.stored.programs.jobs import shop_at
from tests.support.waiting import LIMIT

pytestmark = pytest.mark.full


@pytest.fixture(params=DATABASES)
def url(request):
    load(f"{request.param}-0.2", url := new_database(request, request.param))
    return url


def of(group):
    return {"headers": {GROUP_HEADER: group}}


async def test_jobs_run_before_and_after_the_upgrade(url, monkeypatch):
    monkeypatch.setattr(layout, "UPGRADE_CHECK_SECONDS", 0)
    bench = Bench(JobStoreConformance())
    bench.store = DbJobStore(url, create_schema=False)
    async with shop_at(url, is_mended=True) as shop, shop.jobs.work("default"):
        jobs, echo = shop.jobs, shop.echo.options(queue="default")
        assert await (await echo.enqueue("before")).result(LIMIT) == "before"
        for refused in (echo.options(group="a").enqueue("x"), jobs.store.cap_groups("default", 1, OPERATOR)):
            with pytest.raises(SchemaMissingError, match="acemq tables create"):
                await refused
        assert await jobs.store.groups("default", 5) == []
        for _ in range(2):
            await bench.add(dedupe=Dedupe("k", until=Until.STARTED, replace=True))
        await bench.bury(run := await bench.run_one())
        await bench.store.requeue([run.id], Requeue(), OPERATOR)
        await bench.succeed(await bench.run_one())
        assert {each.group_cap for each in await bench.store.queues()} == {None}

        await asyncio.to_thread(create_tables, url)

        for options in ({}, {"group": "a"}, {"group": "b", "delay": 0.05}):
            assert await (await echo.options(**options).enqueue("after")).result(LIMIT) == "after"
        await jobs.store.insert([bench.job(**of(group)) for group in "aaab"])
        assert sorted(each.headers[GROUP_HEADER] for each in await bench.fetch(2)) == ["a", "b"]
    await bench.store.close()
    assert execute(url, "SELECT value FROM acemq_job_meta WHERE name = 'version'") == ["2"]


async def test_alembic_and_a_store_that_may_create_tables_upgrade_them(url):
    metadata = sa.MetaData()
    DbJobStore(url).tables(metadata)
    engine = sync_engine(url, poolclass=sa.NullPool)

    def of_jobs(connection):
        options = {"include_name": lambda name, kind, _: kind != "table" or name in metadata.tables}
        return MigrationContext.configure(connection, opts=options)

    def migrate(direction):
        with engine.begin() as connection:
            code = render_python_code(
                getattr(script, direction), migration_context=MigrationContext.configure(connection)
            )
            exec(f"if True:\n    {code}", {"sa": sa, "op": Operations(MigrationContext.configure(connection))})

    def differences():
        with engine.begin() as connection:
            return sorted(each[0] for each in compare_metadata(of_jobs(connection), metadata))

    with engine.begin() as connection:
        script = produce_migrations(of_jobs(connection), metadata)
    migrate("upgrade_ops")
    assert differences() == []
    migrate("downgrade_ops")
    assert differences() == ["add_column", "add_column", "add_index", "add_index"]
    async with Jobs(DbJobStore(url, create_schema=True)):
        assert differences() == []


BEFORE_MIGRATE = """
from django.core.management import call_command
from django.db import transaction
from acemq import SchemaMissingError
from acemq.contrib.django import with_options

with transaction.atomic():
    echo.enqueue()
    try:
        with_options(echo, group="a").enqueue()
    except SchemaMissingError as error:
        print(error)
call_command("migrate", run_syncdb=True)
with_options(echo, group="a").enqueue()
echo.enqueue()
"""


def test_django_enqueues_before_migrate_has_upgraded_the_tables(url):
    (stored,) = execute(url, "SELECT count(*) FROM acemq_jobs")
    assert "`manage.py migrate` in Django" in shell(url, BEFORE_MIGRATE)
    assert "Created the tables" not in manage(url, "migrate")
    assert execute(url, "SELECT count(*) FROM acemq_jobs") == [stored + 3]
    assert execute(url, "SELECT count(*) FROM acemq_jobs WHERE turn > 0") == [1]
