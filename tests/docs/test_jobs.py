"""The code on the pages about jobs does what the pages say."""

import asyncio
from datetime import UTC, date, datetime, timedelta
from pathlib import Path
from unittest.mock import AsyncMock, Mock

import httpx
import pytest
from sqlalchemy import select
from sqlalchemy.exc import IntegrityError

from acemq import FatalError, RetryPolicy, Saga, SoftTimeoutError
from acemq.jobs import Jobs, Place
from acemq.testing import JobsHarness, MessageHarness

DAY = timedelta(days=1)


async def test_a_checkout_sends_its_receipt_later(snippet, clients):
    tasks = snippet("jobs/tasks.py")
    async with JobsHarness(tasks.jobs) as h:
        await tasks.check_out(7, "amy@example.org")
        assert clients.calls == []
        await h.run_until_idle()
    assert clients.calls == [("mail", "amy@example.org", "Your receipt for order 7")]


async def test_changes_share_a_job_and_cannot_put_it_off(snippet, clients):
    module = snippet("jobs/enqueue_options.py")
    async with JobsHarness(module.jobs) as h:
        for _ in range(6):
            await module.product_changed(7)
            await h.advance(20)
        assert clients.calls == [("index", 7)] * 3
        await module.index_all([1, 2])
        await h.run_until_idle()
    assert sorted(clients.calls[3:]) == [("index", 1), ("index", 2)]


@pytest.mark.full
async def test_a_job_exists_only_if_its_order_is_committed(snippet):
    shop = snippet("jobs/in_transaction.py")
    async with shop.engine.begin() as connection:
        await connection.run_sync(shop.Base.metadata.create_all)
    async with shop.jobs:
        await shop.place_order(7)
        with pytest.raises(IntegrityError):
            await shop.place_order(7)
        assert len((await shop.jobs.read.page(Place.ACTIVE)).rows) == 1
        await shop.jobs.run("default", until_idle=True)
        assert not (await shop.jobs.read.page(Place.ACTIVE)).rows
    async with shop.sessions() as session:
        assert list(await session.scalars(select(shop.Invoice.order_id))) == [7]
    await shop.engine.dispose()


@pytest.mark.full
async def test_a_store_uses_the_engine_of_the_program(snippet, monkeypatch):
    monkeypatch.setenv("DATABASE_URL", "sqlite+aiosqlite:///shop.db")
    module = snippet("jobs/own_engine.py")
    async with module.jobs:
        handle = await module.jobs.task("t")(lambda: None).enqueue()
    async with module.engine.connect() as connection:
        assert (await connection.exec_driver_sql("SELECT count(*) FROM acemq_jobs")).scalar() == 1
    await module.engine.dispose()
    assert handle.was_new


async def test_each_night_has_one_report_also_when_clocks_change(snippet, clients):
    async with JobsHarness(snippet("jobs/nightly.py").jobs, at=datetime(2027, 3, 27, tzinfo=UTC)) as h:
        await h.advance(3 * DAY)
    assert clients.calls == [("report", date(2027, 3, day)) for day in (26, 27, 28)]


async def test_a_user_moves_the_time_of_the_digest(snippet):
    digest = snippet("jobs/digest.py")
    async with JobsHarness(digest.jobs) as h:
        await digest.set_digest_time(1, "amy@example.org", 6)
        await digest.set_digest_time(1, "amy@example.org", 8)
        await h.advance(2 * DAY)
        assert [job.scheduled_for.hour for job in h.enqueued(digest.send_digest)] == [8, 8]


async def test_a_retry_holds_up_only_its_own_account(snippet, clients):
    ledger = snippet("jobs/ledger.py")
    post = clients.books.post = AsyncMock(side_effect=[ConnectionError(), None, None, None])
    async with JobsHarness(ledger.jobs) as h:
        await ledger.book("a", 100)
        await h.advance(1)
        await ledger.book("a", -30)
        await ledger.book("b", 5)
        await h.advance(60)
    assert [call.args for call in post.await_args_list] == [("a", 100), ("b", 5), ("a", 100), ("a", -30)]


async def test_the_total_waits_for_all_regions(snippet, clients):
    module = snippet("jobs/fan_in.py")
    async with JobsHarness(module.jobs) as h:
        await module.report_revenue(["north", "east"], "amy@example.org")
        await h.run_until_idle()
    assert clients.calls == [("mail", "amy@example.org", "Revenue: 900")]


@pytest.fixture
async def checkout(snippet, clients):
    checkout = snippet("jobs/checkout.py")
    async with checkout.engine.begin() as connection:
        await connection.run_sync(checkout.Base.metadata.create_all)
    yield checkout
    await checkout.engine.dispose()


async def test_a_retry_writes_no_second_invoice(checkout, clients):
    clients.payments.charge = AsyncMock(side_effect=[ConnectionError(), "payment-7", "payment-8"])
    async with JobsHarness(checkout.jobs) as h:
        buying = asyncio.create_task(checkout.buy(7))
        await h.advance(20)
        assert await buying == "payment-7"
        await checkout.renew.enqueue(8)
        await h.run_until_idle()
    failed, repeated, renewed = clients.payments.charge.call_args_list
    assert (failed, renewed.args) == (repeated, (8,))
    async with checkout.sessions() as session:
        assert list(await session.scalars(select(checkout.Invoice.order_id))) == [7, 8]


async def test_labels_are_awaited_and_a_voucher_is_redeemed_once(checkout):
    redeem = checkout.jobs.task("redeem", keep_result=60)(checkout.redeem)
    async with JobsHarness(checkout.jobs) as h:
        labels = await checkout.fetch_labels.enqueue(["data:,a", "data:,b"])
        vouchers = [await redeem.enqueue("spring") for _ in range(2)]
        await h.run_until_idle()
        assert await labels.result() == ["a", "b"]
        assert {await each.result() for each in vouchers} == {True, False}


async def test_an_approved_order_is_shipped_and_its_reminders_end(snippet, clients):
    approval, signals = snippet("jobs/approval.py"), snippet("jobs/approval_signal.py")
    async with JobsHarness(approval.jobs) as h:
        order = await approval.fulfil.enqueue(7)
        await h.advance(1.5 * DAY)
        assert await signals.approve(order.id, "amy", "click 1") == "received"
        await h.advance(5 * DAY)
        assert await signals.approve(order.id, "amy", "click 1") == "received"
    assert [call[0] for call in clients.calls] == ["reserve", "mail", "mail", "ship"]


async def test_an_order_without_approval_is_released(snippet, clients):
    approval, signals = snippet("jobs/approval.py"), snippet("jobs/approval_signal.py")
    async with JobsHarness(approval.jobs) as h:
        job = await h.run(await approval.fulfil.enqueue(7))
        assert await signals.approve(job.id, "amy", "click 1") == "too late"
    assert [call[0] for call in clients.calls] == ["reserve", "mail", "mail", "mail", "release"]


async def test_a_refused_transfer_is_refunded(snippet, clients):
    module = snippet("jobs/transfer.py")
    async with JobsHarness(module.jobs) as h:
        await h.run(await module.transfer.enqueue("amy", "closed", 5))
    assert clients.calls == [("withdraw", "amy", 5), ("deposit", "amy", 5)]


async def test_a_saga_refunds_what_it_cannot_ship(snippet, clients):
    async def ship(order_id: int) -> None:
        raise ConnectionError("no courier")

    clients.warehouse.ship = ship
    booking = snippet("jobs/booking.py")
    async with JobsHarness(booking.jobs) as h:
        job = await h.run(await booking.place_order.enqueue(7))
    assert job.reason == "compensated"
    assert [call[0] for call in clients.calls] == ["charge", "refund"]
    assert clients.calls[-1] == ("refund", 7, "payment-7")


async def test_a_declined_card_settles_an_unknown_attempt(snippet):
    statuses = iter([500, 402])
    transport = httpx.MockTransport(lambda request: httpx.Response(next(statuses)))
    declined = snippet("jobs/declined.py")
    declined.provider = httpx.AsyncClient(base_url=declined.provider.base_url, transport=transport)
    jobs = Jobs("memory://")
    place = jobs.saga(Saga("order", int).step("charge", declined.charge), retry=RetryPolicy.fixed(3, 1))
    async with JobsHarness(jobs) as h:
        job = await h.run(await place.enqueue(7))
    assert (job.reason, list(statuses)) == ("compensated", [])


async def test_a_minute_has_at_most_100_starts(snippet, clients):
    sms = snippet("jobs/sms.py")
    async with JobsHarness(sms.jobs) as h:
        await sms.jobs.enqueue_many([sms.send_sms.call("amy", "hello")] * 101)
        await h.advance(59)
        assert len(clients.calls) == 100
        await h.advance(2)
        assert len(clients.calls) == 101


@pytest.mark.full
async def test_a_small_tenant_does_not_wait_for_a_large_one(snippet, clients):
    tenants = snippet("jobs/tenants.py")
    async with tenants.jobs:
        await tenants.start_import("large", ["large.csv"] * 20)
        await tenants.start_import("small", ["small.csv"])
        await tenants.jobs.run("imports", concurrency=1, until_idle=True)
    assert clients.calls.index(("load", "small.csv")) < 2


async def test_each_tenant_has_the_rate_of_its_plan(snippet, clients):
    tenants = snippet("jobs/tenants.py")
    async with JobsHarness(tenants.jobs) as h:
        for tenant in ("basic", "premium") * 3:
            await tenants.start_indexing(tenant, tenant, 50_000, tenant == "premium")
        await h.advance(59)
    assert (clients.calls.count(("load", "basic")), clients.calls.count(("load", "premium"))) == (1, 3)


@pytest.mark.full
async def test_a_child_process_renders_the_invoice(snippet):
    rendering = snippet("jobs/rendering.py")
    await rendering.render_invoice.enqueue(7)
    await rendering.jobs.run("default", until_idle=True)
    await rendering.jobs.close()
    assert await asyncio.to_thread(Path("invoice-7.pdf").read_bytes) == b"%PDF invoice 7"


async def test_a_soft_timeout_keeps_the_pages_so_far(snippet, clients):
    crawling = snippet("jobs/crawling.py")
    clients.crawler.download = Mock(side_effect=[None, SoftTimeoutError])
    async with JobsHarness(crawling.jobs) as h:
        handle = await crawling.crawl.enqueue(["home", "shop", "archive"])
        await h.run(handle)
        assert await handle.result() == ["home"]


async def test_a_dead_job_is_escalated(snippet, clients):
    module = snippet("jobs/death_hook.py")
    clients.warehouse.ship = AsyncMock(side_effect=FatalError("no such address"))
    async with JobsHarness(module.jobs) as h:
        await module.ship.enqueue(7)
        await h.advance(10)
    assert clients.calls == [("mail", "help@example.org", "{'order_id': 7}: fatal")]


async def test_a_message_is_tracked_as_a_job(snippet, clients):
    tracked = snippet("jobs/tracked.py")
    async with MessageHarness(tracked.app) as h:
        assert await tracked.import_status("unknown") is None
        receipt = await h.mq.send("imports", ["north.csv", "south.csv"])
        await h.run_until_idle()
        assert (await tracked.import_status(receipt.message_id)).state == "succeeded"
    assert clients.calls == [("load", "north.csv"), ("load", "south.csv")]
