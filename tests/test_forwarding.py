"""Stores and codecs behind a wrapper that forwards by `__getattr__`, as for timing them. They keep all their parts."""

import ast
import os
import re
from pathlib import Path
from typing import Any

import pytest
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

import acemq
from acemq import AceMQ, ConfigurationError, DbJobStore, DbOutboxStore, EncryptedCodec, JsonCodec, Keyring
from acemq.jobs import Jobs
from tests.support.waiting import until_async


class Forwarding:
    def __init__(self, inner: object) -> None:
        self._inner = inner

    def __getattr__(self, name: str) -> Any:
        return getattr(self._inner, name)


async def test_an_outbox_store_is_written_to_and_its_relay_sees_retired_records(mq: AceMQ, tmp_path: Path) -> None:
    engine = acemq.with_savepoints(create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/shop.db"))
    store = DbOutboxStore(engine, max_attempts=1)
    await store.create()
    outbox = mq.outbox(Forwarding(store))
    async with engine.begin() as transaction:
        await outbox.bind(transaction).send("nowhere", 1)

    async def health_names_the_record() -> bool:
        return any("retired" in part.detail for part in (await mq.health()).parts)

    async with outbox.relay():
        await until_async(health_names_the_record)
    await engine.dispose()


async def test_a_job_store_joins_a_transaction(tmp_path: Path) -> None:
    async def ship() -> None: ...

    url = f"sqlite+aiosqlite:///{tmp_path}/shop.db"
    engine = acemq.with_savepoints(create_async_engine(url))
    async with Jobs(Forwarding(DbJobStore(url, create_schema=True))) as jobs:
        task = jobs.task(name="ship")(ship)
        async with AsyncSession(engine) as session, session.begin():
            handle = await task.enqueue_in(session)
        assert (await handle.get()).task == "ship"
    await engine.dispose()


def test_a_codec_that_encrypts_gets_payloads_of_bytes_too() -> None:
    class Timed(Forwarding):
        def encode(self, payload: object) -> bytes:
            return self._inner.encode(payload)

        def decode(self, body: bytes, into: Any) -> Any:
            return self._inner.decode(body, into)

    codecs = acemq.Codecs(Timed(EncryptedCodec(JsonCodec(), Keyring({"k1": os.urandom(32)}, current="k1"))))
    body, content_type = codecs.write(b"a secret")

    assert b"a secret" not in body
    assert codecs.unwrapper_of(content_type).decode(body, bytes) == b"a secret"


async def test_a_method_that_is_set_to_none_is_missing(mq: AceMQ) -> None:
    class Unclaimable(Forwarding):
        claim = None

    with pytest.raises(ConfigurationError, match="is not an outbox store"):
        mq.outbox(Unclaimable(DbOutboxStore(create_async_engine("sqlite+aiosqlite:///never-opened.db"))))


@pytest.mark.full
def test_no_module_asks_isinstance_about_a_protocol() -> None:
    """It does not see what a wrapper forwards. `implements` does."""
    sources = {path: path.read_text() for path in Path(acemq.__file__).parent.rglob("*.py")}
    protocols = {name for text in sources.values() for name in re.findall(r"@runtime_checkable\nclass (\w+)", text)}
    assert "OutboxKeeper" in protocols
    asking = [
        f"{path}:{node.lineno}"
        for path, text in sources.items()
        if any(name in text for name in protocols)
        for node in ast.walk(ast.parse(text))
        if isinstance(node, ast.Call)
        and getattr(node.func, "id", "") in ("isinstance", "issubclass")
        and protocols.intersection(re.findall(r"\w+", ast.unparse(node.args[1])))
    ]
    assert asking == []
