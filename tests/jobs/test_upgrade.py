"""Tables of version 1 are upgraded with their jobs. The folder `version_1` has its `acemq jobs schema`."""

import asyncio
from pathlib import Path

import pytest
import sqlalchemy as sa

from acemq import DbJobStore
from acemq.errors import AcemqError, SchemaMissingError
from acemq.stores.job_values import Requeue
from acemq.testing.conformance.jobs.bench import OPERATOR
from acemq.testing.conformance.jobs.locks import work_off
from tests.jobs.cluster import on
from tests.jobs.databases import execute, sync_engine

COLUMNS = "queue, task, due_at, created_at, eligible_since, scheduled_for, payload, content_type"
VALUES = "'q', 't', 1, 1, 1, 1, '{}', 'application/json'"


@pytest.fixture
def url(cluster_url):
    kind = sa.make_url(cluster_url).get_backend_name().replace("mysql", "mariadb")
    execute(
        cluster_url,
        *(Path(__file__).parent / "version_1" / f"{kind}.sql").read_text().splitlines(),
        "INSERT INTO acemq_job_subqueues VALUES ('q', 't', '', 0, 1)",
        f"INSERT INTO acemq_jobs (id, state, {COLUMNS}) VALUES ('pending', 0, {VALUES})",
        f"INSERT INTO acemq_jobs_dead (id, dead_at, reason, {COLUMNS}) VALUES ('dead', 2, 'fatal', {VALUES})",
        f"INSERT INTO acemq_jobs_done (id, finished_at, duration, outcome, {COLUMNS}) "
        f"VALUES ('done', 2, 1, 'succeeded', {VALUES})",
    )
    return cluster_url


def assert_is_current(url, store):
    with sync_engine(url, poolclass=sa.NullPool).connect() as connection:
        found = sa.inspect(connection)
        for table in store.tables(sa.MetaData()):
            columns = {each["name"]: each["nullable"] for each in found.get_columns(table.name)}
            assert columns == {each.name: each.nullable for each in table.c}
            indexes = {each["name"]: each["column_names"] for each in found.get_indexes(table.name)}
            assert indexes == {each.name: each.columns.keys() for each in table.indexes}


async def test_old_tables_are_upgraded_once_and_keep_their_jobs(url, opened):
    with pytest.raises(SchemaMissingError, match=r"from an older acemq.*store.create\(\)"):
        await opened(url, create_schema=False)
    stores = [DbJobStore(url) for _ in range(3)]
    try:
        assert sorted(await asyncio.gather(*(store.create() for store in stores))) == [False, False, True]
    finally:
        await asyncio.gather(*(store.close() for store in stores))
    bench = await opened(url, create_schema=False)
    assert_is_current(url, bench.store)
    new = await bench.add(after=("pending", "dead", "done"), lock="a")
    await bench.store.requeue(["dead"], Requeue(), OPERATOR)
    assert await work_off(bench) == [["dead", "pending"], new]


@on(slow=["mariadb"])
async def test_an_upgrade_that_is_cut_after_each_statement_is_completed(url):
    """MariaDB commits each of them."""

    def cut(connection, cursor, statement, *rest):
        if statement.split()[0] in ("ALTER", "CREATE", "DROP"):
            raise InterruptedUpgradeError("cut")

    class InterruptedUpgradeError(AcemqError): ...

    store, cuts = DbJobStore(url), 0
    sa.event.listen(sa.Engine, "after_cursor_execute", cut)
    try:
        for _ in range(100):
            try:
                await store.create()
                break
            except InterruptedUpgradeError:
                cuts += 1
    finally:
        sa.event.remove(sa.Engine, "after_cursor_execute", cut)
        await store.close()
    assert 10 < cuts < 100
    assert_is_current(url, store)
