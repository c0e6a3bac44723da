"""`acemq tables` creates, prints and checks all tables of a program."""

import sqlite3
import sys
from contextlib import closing

import pytest

import acemq
from acemq.cli.exit_codes import ExitCode
from acemq.stores.sql import DbIdempotencyStore, DbOutboxStore
from tests.jobs.databases import execute
from tests.services import free_ports
from tests.support.tiers import full_after

PARTS = ["messages", "jobs", "outbox", "idempotency"]


@pytest.fixture
def acemq_url():
    return "memory://"


@pytest.fixture(params=full_after(1, ["sqlite", "postgres_url", "mariadb_url"]))
def url(request, tmp_path):
    plain = f"sqlite:///{tmp_path}/shop.db" if request.param == "sqlite" else request.getfixturevalue(request.param)
    return f"{plain}?prefix=shop_&create_schema=false{'&schema=mq' if request.param == 'postgres_url' else ''}"


async def states(run, *words):
    ended = await run("tables", *words, "--json")
    return ended.code, [(each["part"], each["state"]) for each in ended.json["items"]]


@pytest.mark.full
async def test_one_command_creates_all_that_a_program_uses(run, url):
    at = ("--database", url)
    assert await states(run, "check", *at) == (ExitCode.ATTENTION, [(part, "missing") for part in PARTS])
    assert await states(run, "create", *at, "--only", "outbox") == (ExitCode.DONE, [("outbox", "created")])
    expected = [(part, "ready" if part == "outbox" else "created") for part in PARTS]
    assert await states(run, "create", *at) == (ExitCode.DONE, expected)
    assert await states(run, "check", *at) == (ExitCode.DONE, [(part, "ready") for part in PARTS])
    async with acemq.connect(url) as mq, mq.jobs() as jobs:
        assert await jobs.get("none") is None
    for store in (DbOutboxStore(url), DbIdempotencyStore(url)):
        await store.check()
        await store.close()
    for older in (("jobs", "check"), ("outbox", "status")):
        assert (await run(*older, *at)).code == ExitCode.DONE


@pytest.mark.full
async def test_the_table_of_schemas_is_created_on_request(run, url):
    at = ("--database", url, "--only", "schemas")
    assert await states(run, "check", *at) == (ExitCode.ATTENTION, [("schemas", "missing")])
    assert await states(run, "create", *at) == (ExitCode.DONE, [("schemas", "created")])
    registry = acemq.DbSchemaRegistry(url)
    assert (registry.name, (await registry.register("s", "avro", "a")).id) == ("shop_schema_registry", 1)
    await registry.close()


async def test_the_tables_of_jobs_are_created_where_the_commands_for_jobs_look(run, tmp_path, monkeypatch):
    monkeypatch.setenv("ACEMQ_DATABASE_URL", f"sqlite:///{tmp_path}/shop.db")
    monkeypatch.setenv("ACEMQ_JOBS_URL", f"sqlite:///{tmp_path}/jobs.db")
    assert await states(run, "create", "--only", "jobs") == (ExitCode.DONE, [("jobs", "created")])
    assert (await run("jobs", "check")).code == ExitCode.DONE


async def test_a_table_of_an_older_version_is_outdated_and_gets_upgraded(run, tmp_path):
    at = ("--database", f"sqlite:///{tmp_path}/shop.db", "--only", "idempotency")
    await run("tables", "create", *at)
    with closing(sqlite3.connect(tmp_path / "shop.db")) as database:
        database.executescript("DROP INDEX acemq_idempotency_source; ALTER TABLE acemq_idempotency DROP source")
    assert await states(run, "check", *at) == (ExitCode.ATTENTION, [("idempotency", "outdated")])
    assert await states(run, "create", *at) == (ExitCode.DONE, [("idempotency", "upgraded")])
    assert await states(run, "check", *at) == (ExitCode.DONE, [("idempotency", "ready")])


async def test_the_table_of_offsets_is_created_on_request(run, url):
    at = ("--database", url, "--only", "offsets")
    assert await states(run, "check", *at) == (ExitCode.ATTENTION, [("offsets", "missing")])
    assert await states(run, "create", *at) == (ExitCode.DONE, [("offsets", "created")])
    store = acemq.DbOffsetStore(url, "view")
    assert (store.name, await store.load("audit")) == ("shop_stream_offsets", None)
    await store.close()


async def test_the_printed_statements_leave_nothing_to_create(run, url):
    printed = await run("tables", "sql", "--database", url)
    execute(url.partition("?")[0], *printed.out.split(";\n")[:-1])
    assert await states(run, "create", "--database", url) == (ExitCode.DONE, [(part, "ready") for part in PARTS])


@pytest.mark.full
async def test_looking_makes_no_file_and_errors_name_the_command(run, tmp_path):
    url = f"sqlite:///{tmp_path}/shop.db"
    assert "there is no file" in (await run("tables", "check", "--database", url)).out
    assert (await run("tables", "sql", "--database", url, "--json")).json["items"][1]["part"] == "jobs"
    assert list(tmp_path.iterdir()) == []
    sqlite3.connect(tmp_path / "shop.db").close()
    assert (await run("tables", "check", "--database", url)).out.count("acemq tables create") == len(PARTS)


@pytest.fixture
def program(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", list(sys.path))
    (tmp_path / "till_stores.py").write_text(
        "import acemq.jobs, sqlalchemy.ext.asyncio as sa\n"
        "outbox = acemq.DbOutboxStore(sa.create_async_engine('sqlite+aiosqlite:///orders.db'), 'sent')\n"
        "jobs = acemq.jobs.Jobs('sqlite:///jobs.db')\n"
        "@jobs.task('count')\nasync def count() -> None: ...\n"
    )
    (tmp_path / "till.py").write_text(
        "import acemq, till_stores\napp = acemq.App('sqlite:///mq.db?prefix=till_')\n"
        "app.work(till_stores.jobs, 'default')\n"
    )

    async def forgotten(run, *words):
        try:
            return await run("tables", *words, "--app", "till:app")
        finally:
            for module in ("till", "till_stores"):
                sys.modules.pop(module, None)

    return forgotten


async def test_a_program_gets_its_own_tables_in_its_own_databases(run, program, tmp_path):
    created = await program(run, "create", "--json")
    found = [(each["part"], each["table"], each["database"].rpartition("/")[2]) for each in created.json["items"]]
    assert found == [
        ("messages", "till_message", "mq.db"),
        ("jobs", "acemq_jobs", "jobs.db"),
        ("outbox", "sent", "orders.db"),
    ]
    with closing(sqlite3.connect(tmp_path / "orders.db")) as file:
        assert file.execute("SELECT count(*) FROM sent").fetchone() == (0,)
    absent = await program(run, "check", "--only", "idempotency")
    assert (absent.code, "no tables for idempotency" in absent.err) == (ExitCode.USAGE, True)


@pytest.mark.parametrize(
    ("words", "code", "says"),
    [
        ("--database amqp://amy:secret@127.0.0.1", ExitCode.USAGE, "which is a broker"),
        ("--database postgres://amy:secret@127.0.0.1:{port}/shop?shema=mq", ExitCode.USAGE, "you mean schema?"),
        ("--database sqlite:///shop.db --app shop:app", ExitCode.USAGE, "leave out --database"),
        ("", ExitCode.USAGE, "give --database or --app"),
        ("--app acemq:app_", ExitCode.USAGE, "has no 'app_'"),
        ("--database sqlite:///shop.db --only queues", ExitCode.USAGE, "'queues'"),
        *(
            (f"--database postgres://amy:secret@127.0.0.1:{{port}}/shop --only {part}", ExitCode.UNREACHABLE, "/shop")
            for part in PARTS
        ),
    ],
)
async def test_a_failure_has_its_exit_code(run, words, code, says):
    ended = await run("tables", "create", *words.format(port=free_ports(1)[0]).split())
    assert (ended.code, says in ended.err, "secret" in ended.err) == (code, True, False), ended.err


@pytest.mark.full
async def test_the_outbox_commands_use_the_driver_that_the_application_has(run, mariadb_url, monkeypatch):
    url = mariadb_url.replace("://", "+pymysql://")
    with monkeypatch.context() as patch:
        patch.setitem(sys.modules, "asyncmy", None)
        ended = await run("outbox", "status", "--database", f"{url}?prefix=shop_&ssl_disabled=true")
    assert "there is no table 'shop_outbox'" in ended.err
