"""The job tables of 0.1 and 0.2 lack groups. They are upgraded with all their jobs, or the start is refused."""

import asyncio

import pytest
import sqlalchemy as sa
from alembic.autogenerate import compare_metadata, produce_migrations, render_python_code
from alembic.migration import MigrationContext
from alembic.operations import Operations
from typer.testing import CliRunner

from acemq import App, DbJobStore, SchemaMissingError, TopologyError
from acemq.cli.commands import app as commands
from acemq.jobs import Jobs
from tests.contrib.django_depot import shell
from tests.jobs.databases import DATABASES, async_engine, changed, execute, new_database, sync_engine
from tests.stored.opening import create_tables, load
from tests.stored.programs.jobs import FOR_EVER, Shop, shop_at

pytestmark = pytest.mark.full

WAITING = ["first", "last", "once", "second"]
NAMES_COMMAND = "acemq_jobs' is from an older release.* run `acemq tables create"


@pytest.fixture(params=["0.1", "0.2"])
def release(request):
    return request.param


@pytest.fixture(params=DATABASES)
def kind(request):
    return request.param


@pytest.fixture
def url(request, kind, release):
    load(f"{kind}-{release}", url := new_database(request, kind))
    return url


def contents(url):
    """Return the rows of each job table, without the columns of the upgrade."""
    metadata = sa.MetaData()
    rows = {}
    with sync_engine(url, poolclass=sa.NullPool).connect() as connection:
        metadata.reflect(connection, only=lambda name, _: name.startswith("acemq_job"))
        for name, table in metadata.tables.items():
            columns = [each for each in table.columns if each.name not in ("turn", "group_cap")]
            rows[name] = sorted(map(repr, connection.execute(sa.select(*columns))))
    assert rows["acemq_jobs"]
    return rows


def is_upgraded(url):
    with sync_engine(url, poolclass=sa.NullPool).connect() as connection:
        return "turn" in {each["name"] for each in sa.inspect(connection).get_columns("acemq_jobs")}


async def run_twice(shop):
    """Return the calls of two workers, one after the other."""
    for _ in range(2):
        await shop.jobs.run("words", until_idle=True)
    return sorted(shop.calls)


async def test_a_store_that_may_create_tables_upgrades_them_and_their_jobs_run_once(url):
    before = contents(url)
    async with Jobs(DbJobStore(url, create_schema=True), retention=FOR_EVER) as jobs:
        assert contents(url) == before
        shop = Shop(jobs, is_mended=True)
        await shop.echo.options(group="a").enqueue("with a group")
        assert await run_twice(shop) == [*WAITING, "with a group"]


async def test_any_other_store_is_refused_until_the_command_has_upgraded_them(url):
    before = contents(url)
    shop = Shop(jobs := Jobs(DbJobStore(url, create_schema=False)), is_mended=True)
    with pytest.raises(SchemaMissingError, match=NAMES_COMMAND):
        await jobs.run("words", until_idle=True)
    with pytest.raises(SchemaMissingError, match=NAMES_COMMAND):
        await shop.echo.enqueue("refused")
    await jobs.close()
    checking = ["tables", "check", "--only", "jobs", "--database", url]
    checked = await asyncio.to_thread(CliRunner().invoke, commands, checking)
    assert checked.exit_code != 0
    assert "older release" in checked.output
    assert (shop.calls, is_upgraded(url)) == ([], False)
    assert contents(url) == before

    await asyncio.to_thread(create_tables, url)
    assert contents(url) == before
    async with shop_at(url, is_mended=True) as shop:
        assert await run_twice(shop) == WAITING


def test_a_refused_enqueue_in_a_transaction_stores_nothing_and_lets_it_commit(url):
    before = contents(url)
    engine = sync_engine(url, poolclass=sa.NullPool)
    shop = Shop(Jobs(DbJobStore(engine, create_schema=False)), is_mended=True)
    execute(url, "CREATE TABLE notes (number INTEGER)")
    with engine.begin() as connection:
        connection.exec_driver_sql("INSERT INTO notes VALUES (7)")
        with pytest.raises(SchemaMissingError, match=NAMES_COMMAND):
            shop.echo.enqueue_in_sync(connection, "refused")
    assert execute(url, "SELECT number FROM notes") == [7]
    assert contents(url) == before


@pytest.mark.parametrize("kind", ["sqlite"])
async def test_a_first_enqueue_in_a_transaction_upgrades_a_file_with_its_commit(url):
    engine = sync_engine(url, poolclass=sa.NullPool)
    shop = Shop(Jobs(DbJobStore(engine), retention=FOR_EVER), is_mended=True)
    with engine.connect() as connection:
        shop.echo.enqueue_in_sync(connection, "rolled back")
        connection.rollback()
        assert not is_upgraded(url)
        shop.echo.enqueue_in_sync(connection, "within")
        connection.commit()
    async with shop.jobs:
        assert await run_twice(shop) == [*WAITING, "within"]


@pytest.mark.parametrize("kind", ["postgresql", "mariadb"])
async def test_an_app_does_not_start(url):
    before = contents(url)
    app = App("memory://", database=(engine := async_engine(url)))
    shop = Shop(app.jobs(), is_mended=True)
    app.work(shop.jobs, "words")
    with pytest.raises(TopologyError, match=NAMES_COMMAND):
        async with app.lifespan():
            pass
    await engine.dispose()
    assert (shop.calls, contents(url)) == ([], before)


@pytest.mark.parametrize("kind", ["postgresql"])
async def test_a_user_that_does_not_own_the_tables_is_told_the_command(url):
    before = contents(url)
    user = sa.make_url(url).database
    execute(url, f"CREATE USER {user} PASSWORD 'x'", f"GRANT ALL ON ALL TABLES IN SCHEMA public TO {user}")
    store = DbJobStore(changed(url, username=user, password="x"), create_schema=True)
    with pytest.raises(SchemaMissingError, match=r"an upgrade, which has failed: .*owner.* run `acemq tables create"):
        await store.open()
    await store.close()
    assert contents(url) == before


@pytest.mark.parametrize("release", ["0.2"])
async def test_alembic_and_a_store_make_the_same_upgrade(url):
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
    assert differences() == ["add_column"] * 2 + ["add_index"] * 4
    async with Jobs(DbJobStore(url, create_schema=True)):
        assert differences() == []


BEFORE_MIGRATE = """
import asyncio
from acemq import SchemaMissingError

for start in (echo.enqueue, lambda: asyncio.run(get_jobs().run("words", until_idle=True))):
    try:
        start()
    except SchemaMissingError as error:
        print(error)
"""
WITH_MIGRATE = """
import asyncio
from django.core.management import call_command
from acemq.contrib.django import enqueue
from tests.stored.programs.jobs import Shop

async def work(shop):
    async with shop.jobs:
        for _ in range(2):
            await shop.jobs.run("words", until_idle=True)

call_command("migrate", verbosity=0)
shop = Shop(get_jobs(), is_mended=True)
enqueue(shop.echo.options(group="a"), "with a group")
asyncio.run(work(shop))
print(sorted(shop.calls))
"""


def test_django_is_refused_until_migrate_has_upgraded_them(url):
    before = contents(url)
    assert shell(url, BEFORE_MIGRATE).count("`manage.py migrate`") == 2
    assert not is_upgraded(url)
    assert contents(url) == before

    assert str([*WAITING, "with a group"]) in shell(url, WITH_MIGRATE)
