"""What is refused when a database is opened, with the next step; and the tables made by many at once."""

import asyncio
import logging
import os
import secrets
import sqlite3
from pathlib import Path
from typing import Any

import pytest
from sqlalchemy import make_url

import acemq
from acemq import AuthenticationError, ConnectionFailedError, Diagnostic, Topology
from acemq._drivers.sql import dialects
from acemq.core.transport import ServerTooOld
from acemq.transports.sql import schema
from acemq.transports.sql.database import ServerDatabase
from tests.services import PostgreSQL
from tests.support.waiting import LIMIT, until
from tests.transports.sql.engines import engine_for
from tests.transports.sql.parts import parts_of


async def run(url: str, *statements: str) -> None:
    engine = engine_for(url)
    async with engine.begin() as connection:
        for statement in statements:
            await connection.exec_driver_sql(statement)
    await engine.dispose()


def statements_of(url: str) -> list[str]:
    return [each for each in schema.sql(url.partition(":")[0]).split(";\n") if each.strip()]


async def test_missing_tables_are_refused_with_the_command_that_creates_them(url: str) -> None:
    bare = f"{url.partition('?')[0]}?create_schema=false"
    with pytest.raises(ConnectionFailedError, match=r"(acemq_meta.*missing|no file).*acemq tables create"):
        async with acemq.connect(bare, connect_timeout=LIMIT):
            pass


async def test_tables_that_were_printed_and_run_by_another_are_enough(url: str) -> None:
    await run(url, *statements_of(url))
    async with acemq.connect(f"{url.partition('?')[0]}?create_schema=false") as mq:
        await mq.declare(Topology().queue("q"))
        await mq.send("q", 1)


async def test_the_tables_are_made_at_the_first_try(url: str, diagnostics: list[Diagnostic]) -> None:
    async with acemq.connect(url, wait=False, on_diagnostic=diagnostics.append) as mq:
        await mq.declare(Topology().queue("q"))
        await mq.send("q", 1)
    assert not diagnostics


async def test_of_many_who_make_the_tables_at_once_one_does(url: str) -> None:
    async def use(number: int) -> None:
        async with acemq.connect(url) as mq:
            await mq.declare(Topology().queue("q"))
            await mq.send("q", number)

    await asyncio.gather(*(use(number) for number in range(4)))
    async with acemq.connect(url) as mq:
        assert {pulled.payload for pulled in await mq.pull_many("q", int)} == {0, 1, 2, 3}


@pytest.mark.parametrize(("found", "says"), [("7", "version 7.*upgrade acemq"), ("0", "lacks its first rows")])
async def test_tables_of_another_version_are_refused_with_both_numbers(url: str, found: str, says: str) -> None:
    await run(url, *statements_of(url), f"UPDATE acemq_meta SET value = '{found}' WHERE name = 'schema'")
    with pytest.raises(ConnectionFailedError, match=says):
        async with acemq.connect(f"{url.partition('?')[0]}?create_schema=false", connect_timeout=LIMIT):
            pass


async def test_tables_one_version_newer_are_used(url: str) -> None:
    await run(url, *statements_of(url), "UPDATE acemq_meta SET value = '2' WHERE name = 'schema'")
    async with acemq.connect(url) as mq:
        await mq.declare(Topology().queue("q"))


async def test_a_foreign_table_of_that_name_is_left_alone_and_named(url: str) -> None:
    await run(url, "CREATE TABLE acemq_meta (theirs INT)")
    with pytest.raises(ConnectionFailedError, match=r"acemq_meta is there already.*prefix"):
        async with acemq.connect(url, connect_timeout=LIMIT):
            pass
    async with acemq.connect(f"{url}{'&' if '?' in url else '?'}prefix=mq_") as mq:
        await mq.declare(Topology().queue("q"))


async def test_an_old_server_is_refused_before_anything_is_written(url: str, monkeypatch: pytest.MonkeyPatch) -> None:
    def old(self: dialects.Dialect, found: str) -> None:
        raise ServerTooOld(f"{self.title} {found} is too old", found=found, wanted="99")

    monkeypatch.setattr(dialects.Dialect, "check_version", old)
    with pytest.raises(ConnectionFailedError, match="too old"):
        async with acemq.connect(url, connect_timeout=LIMIT):
            pass
    monkeypatch.undo()
    with pytest.raises(ConnectionFailedError, match="missing"):
        async with acemq.connect(f"{url.partition('?')[0]}?create_schema=false", connect_timeout=LIMIT):
            pass


async def test_a_file_that_cannot_be_had_is_refused_at_once(tmp_path: Path) -> None:
    text = tmp_path / "text.db"
    text.write_text("this is no database, but it is long enough to be taken for one" * 100)
    for file, why in ((tmp_path / "nowhere" / "messages.db", "no folder"), (text, "not a database")):
        with pytest.raises(ConnectionFailedError, match=why) as refused:
            async with acemq.connect(f"sqlite:///{file}"):
                pass
        assert not isinstance(refused.value, AuthenticationError)


async def test_a_database_that_is_not_there_is_named(postgresql: PostgreSQL) -> None:
    with pytest.raises(ConnectionFailedError, match=r"nowhere.*Create the database first"):
        async with acemq.connect(postgresql.url_of("nowhere"), connect_timeout=LIMIT):
            pass


async def test_a_server_that_does_not_let_us_listen_is_polled_and_said_so_once(
    postgres_url: str, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    def refuse(self: ServerDatabase) -> object:
        raise OSError("LISTEN is not supported here")

    monkeypatch.setattr(ServerDatabase, "listener_engine", refuse)
    got: list[int] = []

    async def take(message: acemq.Message[int]) -> None:
        got.append(message.payload)

    async with acemq.connect(f"{postgres_url}?create_schema=true") as mq:
        await mq.declare(Topology().queue("q"))
        async with mq.consume("q", int, take), acemq.connect(f"{postgres_url}?listen=false") as other:
            await other.send("q", 1)
            assert not parts_of(mq).wake_ups.is_notified
            await until(lambda: bool(got))
    said = [
        record for record in caplog.records if record.levelno == logging.WARNING and "listen" in record.getMessage()
    ]
    assert len(said) == 1
    assert "listen=false" in said[0].getMessage()


async def test_the_file_is_in_wal_mode_and_as_durable_as_was_asked(tmp_path: Path) -> None:
    async with acemq.connect(f"sqlite:///{tmp_path}/messages.db?durability=process") as mq:
        with sqlite3.connect(tmp_path / "messages.db") as file:
            assert file.execute("PRAGMA journal_mode").fetchone() == ("wal",)
        file.close()
        assert any("power" in note for note in mq.capabilities.notes)


async def test_where_no_write_ahead_log_can_be_kept_a_file_works_and_one_warning_says_so(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    connect = sqlite3.connect

    def without_shared_memory(path: str, **options: Any) -> sqlite3.Connection:
        return connect(f"file:{path}?vfs=unix-dotfile", uri=True, **options)

    for module in (sqlite3, sqlite3.dbapi2):
        monkeypatch.setattr(module, "connect", without_shared_memory)
    async with acemq.connect(f"sqlite:///{tmp_path / 'a.db'}") as mq:
        await mq.declare(Topology().queue("q"))
        await mq.send("q", 1)
        assert (await mq.depth("q")).ready == 1
    assert len([each for each in caplog.messages if "no write-ahead log" in each]) == 1

    monkeypatch.undo()
    caplog.clear()
    async with acemq.connect(f"sqlite:///{tmp_path / 'b.db'}"):
        assert caplog.messages == []


async def test_tables_without_the_right_to_them_are_refused_until_it_is_granted(postgres_url: str) -> None:
    await run(postgres_url, *statements_of(postgres_url))
    name = f"reader_{secrets.token_hex(4)}"
    await run(postgres_url, f"CREATE ROLE {name} LOGIN PASSWORD 'p'")
    theirs = make_url(postgres_url).set(username=name, password="p").render_as_string(hide_password=False)
    with pytest.raises(AuthenticationError, match="permission denied for table acemq_meta"):
        async with acemq.connect(theirs, connect_timeout=LIMIT):
            pass
    await run(postgres_url, f"GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO {name}")
    async with acemq.connect(theirs) as mq:
        await mq.declare(Topology().queue("q"))
        await mq.send("q", 1)
        assert await mq.pull("q", int) is not None
    await run(postgres_url, f"DROP OWNED BY {name}", f"DROP ROLE {name}")


@pytest.mark.parametrize("schema", ["Sales", "order"])
async def test_capitals_and_reserved_words_name_the_tables_of_postgresql(postgres_url: str, schema: str) -> None:
    await run(postgres_url, f'CREATE SCHEMA "{schema.lower()}"')
    for _ in range(2):
        async with acemq.connect(f"{postgres_url}?create_schema=true&prefix=Shop_&schema={schema}") as mq:
            await mq.declare(Topology().queue("q"))
            await mq.send("q", 1)
    await run(postgres_url, f'SELECT * FROM "{schema.lower()}".shop_message')


async def test_a_file_is_closed_with_its_connection_and_can_be_copied(tmp_path: Path) -> None:
    async with acemq.connect(f"sqlite:///{tmp_path}/messages.db") as mq:
        await mq.declare(Topology().queue("q"))
        await mq.send_many("q", range(10))
    assert os.listdir(tmp_path) == ["messages.db"]
