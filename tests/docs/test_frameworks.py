"""The code of the pages on web frameworks, and on moving from other libraries. `tests/examples` runs Django's."""

import asyncio
import os
import subprocess
import sys
from datetime import timedelta

import aio_pika
import pytest
import sqlalchemy as sa
from alembic.autogenerate import compare_metadata
from alembic.migration import MigrationContext
from httpx import ASGITransport, AsyncClient

from acemq.jobs import Jobs
from acemq.testing import JobsHarness, MessageHarness
from tests.support.snippets import SNIPPETS
from tests.support.waiting import until


def client(web):
    return AsyncClient(transport=ASGITransport(web), base_url="http://shop")


@pytest.mark.full
async def test_changes_made_before_the_worker_starts_reach_it_in_order(snippet, monkeypatch, tmp_path):
    monkeypatch.setenv("DATABASE_URL", f"sqlite+aiosqlite:///{tmp_path}/shop.db")
    api, db = snippet("frameworks/orders_api.py"), snippet("frameworks/orders_db.py")
    statuses = ["placed", "paid", "sent"]
    try:
        async with db.engine.begin() as connection:
            await connection.run_sync(db.Base.metadata.create_all)
        await api.app.create_tables()
        async with client(api.web) as shop:
            for status in statuses:
                assert (await shop.post("/changes", json={"order": "o-1", "status": status})).status_code == 204
        async with MessageHarness(api.app) as h:
            await h.run_until_idle()
            assert [each.message.payload.status for each in h.handled(api.Change)] == statuses
        async with db.sessions() as session:
            assert (await session.get_one(db.Tracking, "o-1")).status == "sent"
    finally:
        await db.engine.dispose()


@pytest.mark.full
async def test_the_app_runs_in_the_web_process_and_a_request_publishes(snippet, monkeypatch):
    monkeypatch.setenv("ACEMQ_URL", "memory://")
    module = snippet("frameworks/one_process.py")
    async with module.lifespan(module.web), client(module.web) as shop:
        assert (await shop.post("/searches", params={"term": "lamp"})).status_code == 204
        assert (await shop.get("/health/acemq/ready")).status_code == 200
        assert [each.payload for each in await module.app.mq.pull_many("searches", str)] == ["lamp"]


@pytest.mark.full
async def test_flask_sends_only_what_it_commits(snippet, monkeypatch, tmp_path):
    monkeypatch.setenv("DATABASE_URL", f"sqlite:///{tmp_path}/shop.db")
    module = snippet("frameworks/flask_shop.py")
    try:
        module.Base.metadata.create_all(module.engine)
        await module.outbox.store.create()
        post = module.web.test_client().post
        assert [(await asyncio.to_thread(post, "/orders/o-1")).status_code for _ in range(2)] == [200, 500]
        async with MessageHarness(module.app) as h:
            await h.advance(timedelta(seconds=5))
            assert [each.payload for each in await h.mq.pull_many("orders", str)] == ["o-1"]
    finally:
        module.engine.dispose()


async def test_a_flask_view_enqueues_a_task_that_has_the_application_context(snippet, monkeypatch, capsys):
    monkeypatch.setenv("ACEMQ_JOBS_URL", "memory://")
    module = snippet("frameworks/flask_jobs.py")
    async with JobsHarness(module.jobs) as h:
        await asyncio.to_thread(module.web.test_client().post, "/users/ada")
        await h.run_until_idle()
    assert capsys.readouterr().out == "Welcome to the shop, ada\n"


async def test_alembic_keeps_the_tables_of_plain_jobs_that_it_is_shown(tmp_path):
    url, metadata = f"sqlite:///{tmp_path}/shop.db", sa.MetaData()
    async with Jobs(url) as jobs:
        jobs.store.tables(metadata)
    with sa.create_engine(url, poolclass=sa.NullPool).connect() as connection:
        assert compare_metadata(MigrationContext.configure(connection), metadata) == []


@pytest.mark.full
async def test_each_migrate_applies_the_schedule_of_the_configuration(tmp_path):
    (tmp_path / "settings.py").write_text(
        "INSTALLED_APPS = ['acemq.contrib.django', 'archive']\n"
        "DATABASES = {'default': {'ENGINE': 'django.db.backends.sqlite3', 'NAME': 'archive.db'}}\n"
    )
    command = [sys.executable, "-m", "django", "migrate", "--settings", "settings"]
    for cron in ("disable", "0 2 * * *", "0 4 * * *", "disable", "0 4 * * *"):
        variables = {"EMPTY_TRASH_CRON": cron, "PYTHONPATH": str(SNIPPETS / "django_project")}
        await asyncio.to_thread(subprocess.run, command, cwd=tmp_path, env=os.environ | variables, check=True)
        async with Jobs(f"sqlite:///{tmp_path}/archive.db") as jobs:
            assert [each.cron for each in await jobs.schedules.all()] == ([] if cron == "disable" else [cron])


async def test_the_chord_and_the_schedule_from_celery(snippet, monkeypatch):
    monkeypatch.setenv("ACEMQ_JOBS_URL", "sqlite:///jobs.db")
    module = snippet("frameworks/from_celery.py")
    async with JobsHarness(module.jobs) as h:
        await module.quote("tea", "cake")
        await h.run_until_idle()
        (total,) = h.enqueued(module.total)
        assert await module.total.handle(total.id).result() == 7
        await h.advance(timedelta(days=1))
        assert len(h.enqueued(module.price)) == 3


async def test_the_lock_and_the_schedule_from_other_job_queues(snippet, monkeypatch):
    monkeypatch.setenv("ACEMQ_JOBS_URL", "sqlite:///jobs.db")
    module = snippet("frameworks/from_job_queues.py")
    async with JobsHarness(module.jobs) as h:
        await module.pay("ada", 10)
        await module.pay("ada", -4)
        await h.advance(timedelta(days=1))  # the harness begins on the first of a month
    assert sys.modules["shop_services"].calls == [("ada", 10), ("ada", -4), ("rent", 900)]


async def test_the_handler_from_faststream_sends_an_invoice(snippet):
    module = snippet("frameworks/from_faststream.py")
    async with MessageHarness(module.app) as h:
        await h.mq.send("orders", module.Order(id="o-1"))
        await h.advance(timedelta(seconds=5))
        assert [each.payload.id for each in h.published(module.Order, queue="invoices")] == ["o-1"]


@pytest.mark.full
async def test_acemq_consumes_on_the_connection_of_aio_pika(snippet, rabbit_url):
    module = snippet("frameworks/beside_aio_pika.py")
    calls = sys.modules["shop_services"].calls
    async with await aio_pika.connect_robust(rabbit_url) as connection:
        channel = await connection.channel()
        async with module.shipping(connection):
            order = aio_pika.Message(b'"o-1"', content_type="application/json")
            await channel.default_exchange.publish(order, "shipments")
            await until(lambda: calls == [("carrier", "o-1")])
        for suffix in ("", ".dlq", ".parked"):  # the connection is still open
            await channel.queue_delete(f"shipments{suffix}")
