"""`tables check` and `doctor` print the size that the table of claims will reach."""

import asyncio
import json
import sys
import time
from datetime import timedelta
from types import SimpleNamespace

import pytest
from sqlalchemy import NullPool, event, text
from sqlalchemy.ext.asyncio import create_async_engine

from acemq import App, DbIdempotencyStore, UnitOfWork
from acemq.ops.setup import claim_sizes
from acemq.stores.sql.claims import rows
from tests.stores.places import DATABASES, url_for
from tests.support.tiers import full_after
from tests.support.urls import memory_url

DAY_MS = 86_400_000


acemq_url = pytest.fixture(memory_url)


async def fill(url, *, per_day, days=1, retention_days=1, name="a"):
    """Add the claims of the last days, at an even rate."""
    engine = create_async_engine(url, poolclass=NullPool)
    await DbIdempotencyStore(engine).create()
    now, step = int(time.time() * 1000), DAY_MS / per_day
    times = [now - int((number + 0.5) * step) for number in range(per_day * days)]
    rows = [{"id": f"{name}{at}", "state": "CONFIRMED", "at": at, "end": at + retention_days * DAY_MS} for at in times]
    columns = "message_id, state, token, recorded_at, expires_at"
    insert = text(f"INSERT INTO acemq_idempotency ({columns}) VALUES (:id, :state, :at, :at, :end)")
    async with engine.begin() as connection:
        await connection.execute(insert, rows)
    return engine


async def estimate(engine):
    (size,) = await claim_sizes.claim_sizes([("idempotency", DbIdempotencyStore(engine))], timedelta(seconds=30))
    return size


@pytest.mark.parametrize("kind", full_after(1, DATABASES))
async def test_only_the_last_day_counts_with_the_retention_of_each_claim(kind, request, tmp_path):
    url = url_for(kind, request, tmp_path)
    await fill(url, per_day=100, days=3)
    size = await estimate(await fill(url, per_day=10, days=9, retention_days=7, name="b"))
    assert (size.claims_per_day, size.bytes) == (110, (100 * 31 + 10 * 37) * 278)


@pytest.mark.full
@pytest.mark.parametrize("kind", DATABASES)
async def test_a_busy_day_is_sampled(kind, request, tmp_path, monkeypatch):
    monkeypatch.setattr(rows, "MAX_ROWS_PER_READ", 100)
    engine = await fill(url_for(kind, request, tmp_path), per_day=86_400)
    statements = []
    event.listen(engine.sync_engine, "before_cursor_execute", lambda *given: statements.append(given[2]))
    assert (await estimate(engine)).claims_per_day == pytest.approx(86_400, rel=0.02)
    assert all("LIMIT" in each for each in statements if "expires_at <" in each)


@pytest.mark.parametrize("command", [("tables", "check", "--only", "idempotency"), ("doctor",)], ids=" ".join)
async def test_the_commands_name_max_wait_only_for_a_large_table(run, tmp_path, monkeypatch, command):
    engine = await fill(f"sqlite+aiosqlite:///{tmp_path / 'shop.db'}", per_day=100)
    monkeypatch.setenv("ACEMQ_DATABASE_URL", f"sqlite:///{tmp_path / 'shop.db'}")

    async def printed(*options):
        ended = await run(*command, "--wide", *options)
        assert ended.code == 0, ended
        return " ".join(ended.out.split())

    small = await printed()
    assert ("about 1 MB, at the last day's rate of 100 claims" in small, "max_wait" in small) == (True, False)
    monkeypatch.setattr(rows, "BYTES_PER_CLAIM", 10**7)
    assert "about 31.0 GB" in (large := await printed())
    assert "max_wait of 30 days; lower max_wait" in large

    app = App(database=engine)
    app.inbox(max_wait=timedelta(days=7))

    @app.once()
    async def book(entry: str, unit: UnitOfWork) -> None: ...

    monkeypatch.setitem(sys.modules, "sized_app", SimpleNamespace(app=app))
    assert "about 8.0 GB" in await printed("--app", "sized_app:app")


async def test_a_slow_count_is_reported_and_fails_no_check(run, tmp_path, monkeypatch):
    await fill(f"sqlite+aiosqlite:///{tmp_path / 'shop.db'}", per_day=1)
    monkeypatch.setattr(claim_sizes, "run_transaction", lambda *_: asyncio.Event().wait())
    database = ("--database", f"sqlite:///{tmp_path / 'shop.db'}", "--only", "idempotency")
    ended = await run("tables", "check", *database, "--timeout", "0.5s", "--json")
    assert (ended.code, [each["bytes"] for each in json.loads(ended.out)["claim_sizes"]]) == (0, [None])
