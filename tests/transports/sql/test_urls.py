"""The transport and every store read a database URL in the same way."""

import sqlite3
from contextlib import closing

import pytest
import sqlalchemy as sa

import acemq
from acemq import ConfigurationError, Credentials, SecurityError, Tls
from acemq.jobs import Jobs
from acemq.jobs.stores.sql import DbJobStore
from acemq.stores.sql import DbIdempotencyStore, DbOutboxStore

STORES = [DbJobStore, DbOutboxStore, DbIdempotencyStore]
PG, MYSQL = "postgres://amy:secret@127.0.0.1/shop", "mysql://amy:secret@127.0.0.1/shop"


@pytest.mark.parametrize(
    ("url", "options", "says"),
    [
        *((f"sqlite:///mq.db{end}", {}, "white space") for end in ("\r", " ", "\n", "\r?create_schema=false")),
        (f"{PG}?sslmod=require", {}, "'sslmod'.*has sslmode"),
        (f"{PG}?create_shema=true", {}, "'create_shema'.*create_schema"),
        (f"{PG}?ssl-mode=REQUIRED", {}, "'ssl-mode'"),
        (f"{PG}?ssl=require&sslmode=disable", {}, "differ"),
        (f"{PG}?sslmode=disable", {"tls": Tls()}, "in the URL and by tls="),
        (f"{PG}?sslrootcert=ca.pem", {"tls": Tls()}, "in the URL and by tls="),
        (f"{PG}?sslmode=verify-full", {"tls": Tls.unverified_for_testing()}, "in the URL and by tls="),
        ("postgresql+asyncpg://127.0.0.1/shop?channel_binding=require", {}, "'channel_binding'.*psycopg"),
        ("postgresql+psycopg://127.0.0.1/shop?sslmod=require", {}, "'sslmod'"),
        (f"{MYSQL}?ssl-mode=PREFERRED", {}, "one of DISABLED, REQUIRED"),
        (f"{MYSQL}?ssl-mode=DISABLED&ssl-ca=ca.pem", {}, "contradicts"),
        (f"{MYSQL}?ssl-mode=DISABLED&ssl_mode=REQUIRED", {}, "two spellings"),
        (f"{MYSQL}?sslrootcert=ca.pem", {}, "'sslrootcert'"),
        ("sqlite:///mq.db?sslmode=require", {}, "'sslmode'"),
        ("sqlite:///mq.db", {"tls": Tls()}, "no use with sqlite"),
    ],
)
def test_all_refuse_a_wrong_url_by_name(url, options, says):
    for user in (acemq.connect, *STORES):
        with pytest.raises((ConfigurationError, SecurityError), match=says) as refused:
            user(url, **options)
        assert "secret" not in str(refused.value)


@pytest.mark.parametrize("store", STORES)
@pytest.mark.parametrize("option", [{"tls": Tls()}, {"credentials": Credentials("amy", "secret")}])
def test_an_engine_would_ignore_tls_and_credentials(store, option):
    with pytest.raises(SecurityError, match="give it to the engine"):
        store(sa.create_engine("postgresql+psycopg://127.0.0.1/shop"), **option)


async def test_the_prefix_of_a_url_names_all_tables_unless_an_argument_does(tmp_path):
    url = f"sqlite:///{tmp_path}/shop.db?prefix=shop_&lease=60&create_schema=true&timeout=9"
    for store in (*(kind(url) for kind in STORES), DbOutboxStore(url, "mine"), DbJobStore(url, prefix="other_")):
        await store.create()
        await store.close()
    async with acemq.connect(url):
        pass
    with closing(sqlite3.connect(tmp_path / "shop.db")) as file:
        names = {name for (name,) in file.execute("SELECT name FROM sqlite_master")}
    assert {"shop_message", "shop_jobs", "shop_outbox", "shop_idempotency", "mine", "other_jobs"} <= names
    assert not any(name.startswith("acemq_") for name in names)


async def test_a_store_takes_create_schema_from_its_url(tmp_path):
    with pytest.raises(acemq.SchemaMissingError):
        async with Jobs(f"sqlite:///{tmp_path}/shop.db?create_schema=false"):
            pass


@pytest.mark.full
async def test_the_host_may_stand_in_the_query(postgres_url):
    url = sa.make_url(postgres_url)
    hostless = f"postgres://{url.username}@/{url.database}?host={url.host}&port={url.port}&create_schema=true"
    async with acemq.connect(hostless) as mq, mq.jobs() as jobs:
        assert await jobs.get("none") is None
