"""Servers, URLs and rows that are not as the job store would like them."""

import asyncio
import secrets
import sys
from datetime import timedelta

import pytest

from acemq import ConfigurationError, DbJobStore, FatalError, MissingExtraError, StoreUnavailableError
from acemq.jobs import Jobs
from tests.jobs.databases import execute, new_database

LIMIT = timedelta(seconds=60)


async def errors_of(store, texts, name="fail"):
    """Run one job for each text, which fails with it. Return the stored errors."""
    async with Jobs(store) as jobs:

        @jobs.task(name)
        async def fail(text: str):
            raise FatalError(text)

        handles = await asyncio.gather(*map(fail.enqueue, texts))
        async with jobs.work("default"):
            return [(await handle.wait(LIMIT)).last_error for handle in handles]


async def refusal_of(url):
    with pytest.raises(StoreUnavailableError) as refused:
        async with Jobs(DbJobStore(url, create_schema=True)):
            pass
    assert not refused.value.transient
    return str(refused.value)


@pytest.fixture
def encoded(postgresql):
    name = f"test_{secrets.token_hex(6)}"

    def create(encoding):
        postgresql.execute(f"CREATE DATABASE {name} ENCODING '{encoding}' TEMPLATE template0 LOCALE 'C'")
        return postgresql.url_of(name)

    yield create
    postgresql.drop_database(name)


async def test_a_database_that_cannot_store_each_error_is_refused(encoded):
    assert "ENCODING 'UTF8'" in await refusal_of(encoded("LATIN1"))


@pytest.mark.full
async def test_a_database_without_an_encoding_stores_each_character(encoded):
    assert await errors_of(DbJobStore(encoded("SQL_ASCII"), create_schema=True), ["5 € 😀"]) == ["5 € 😀"]


@pytest.mark.parametrize("charset", ["latin1", "utf8"])
async def test_a_connection_that_cannot_send_each_error_is_refused(mariadb_url, charset):
    assert "charset=utf8mb4" in await refusal_of(f"{mariadb_url}?charset={charset}")


@pytest.mark.full
async def test_the_smallest_accepted_packet_holds_the_largest_jobs(start_mariadb):
    url = start_mariadb(max_allowed_packet=str(4 * 2**20 - 1_024)).create_database("small")
    assert "max_allowed_packet" in await refusal_of(url)
    execute(url, f"SET GLOBAL max_allowed_packet = {4 * 2**20}")
    errors = await errors_of(DbJobStore(url, create_schema=True), ["'" * 999_900] * 3)
    assert [error[0] for error in errors] == ["'"] * 3


@pytest.mark.full
async def test_three_programs_share_the_connections_of_a_pooler(pooled):
    texts = [str(number) for number in range(20)]
    stores = {
        name: DbJobStore(f"{scheme}://test@{pooled}", listen=False, create_schema=True)
        for name, scheme in zip("abc", ("postgres", "postgresql", "postgresql+psycopg"), strict=True)
    }
    assert await asyncio.gather(*(errors_of(store, texts, name) for name, store in stores.items())) == [texts] * 3


@pytest.mark.parametrize(
    ("url", "options", "says"),
    [
        ("sqlite:///jobs.db?mode=ro", {}, "'mode'"),
        ("mariadb://host/shop?create_schema=perhaps", {}, "true or false"),
        ("postgresql+asyncpg://host/shop?keepalives=1", {}, r"postgresql\+psycopg://"),
        ("postgresql://host/shop", {"create_schema": "false"}, "True or False"),
        ("postgresql://host/shop", {"listen": "false"}, "True or False"),
    ],
)
def test_an_option_that_would_be_ignored_or_misread_is_refused(url, options, says):
    with pytest.raises(ConfigurationError, match=says):
        DbJobStore(url, **options)


def test_a_missing_driver_names_its_extra(monkeypatch):
    monkeypatch.setitem(sys.modules, "asyncpg", None)
    with pytest.raises(MissingExtraError, match="postgres"):
        DbJobStore("postgresql://host/shop")


@pytest.mark.full
@pytest.mark.parametrize("database", ["sqlite", "postgresql"])
async def test_rows_that_were_edited_by_hand_stop_neither_their_queue_nor_its_list(request, database):
    url = new_database(request, database)
    edits = ["headers = 'x'", "tags = '[1]'", f"created_at = {2**62}", f"""payload = '{{"a":{"[" * 100_000}'"""]
    async with Jobs(DbJobStore(url, create_schema=True)) as jobs, Jobs(DbJobStore(url)) as operator:
        handles = await jobs.enqueue_many([jobs.task("take")(lambda: None).call()] * 5)
        for edit, handle in zip(edits, handles, strict=False):
            execute(url, f"UPDATE acemq_jobs SET {edit} WHERE id = '{handle.id}'")
        assert len((await operator.read.page("active")).rows) == 5
        async with jobs.work("default", unreadable_after=0):
            reasons = [(await handle.wait(LIMIT)).reason for handle in handles]
    assert reasons == [None, None, None, "unreadable", None]
