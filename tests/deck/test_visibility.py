"""Each page, with a marked value in each place where a program can write one."""

import re
from datetime import timedelta
from html import unescape
from urllib.parse import urlencode, urljoin

import pytest

from acemq import Envelope, OutboxRecord, RetryPolicy
from tests.cli.bank import CIPHER
from tests.deck.shop import Shop, Visitor

MARKS = (
    "job-header",
    "471147114711",
    "message-header",
    "message-body",
    "record-header",
    "record-body",
    "secret-key",
    "receipt-7",
)


async def write_marks(shop):
    """Return the pages that show the marked things."""
    job = await shop.report.options(delay=timedelta(hours=1), headers={"authorization": "job-header"}).enqueue(
        471147114711
    )
    await shop.jobs.schedules.save("nightly", "@daily", shop.report.call(471147114711), by="amy")
    (workflow,) = await shop.fail_workflows(1)
    await shop.app.mq.send("orders.dlq", "message-body", message_id="m-9", headers={"token": "message-header"})
    for id, options in (("r-1", {}), ("r-2", {"codec": CIPHER, "key": "secret-key"})):
        envelope = Envelope.of("order.placed", id=id, headers={"token": "record-header"})
        await shop.outbox.add(OutboxRecord.of("", "orders", "record-body", envelope=envelope, **options))
    batch = await shop.outbox.claim(2)
    for each in batch.records:
        await shop.outbox.failed(each.id, "refused", batch.token)
    ids = (job.id, workflow, "m-9", "r-1", "r-2")
    return [
        *("", "dead", "dead?source=orders.dlq", "dead/orders.dlq/m-9", "dead?reason=transient", "jobs"),
        *("jobs?place=dead", f"jobs/{job.id}", f"jobs/{workflow}", "queues/jobs/reports", "queues/broker/orders"),
        *(
            "outbox",
            "outbox/r-1",
            "outbox/r-2",
            "workers",
            "audit",
            "schedules",
            "schedules/nightly",
            *(f"explain/{id}" for id in ids),
        ),
    ]


@pytest.mark.parametrize(("role", "expected"), [("view", ()), ("operate", MARKS)])
async def test_only_the_role_operate_sees_contents(calm_shop, role, expected):
    visitor, seen = Visitor(calm_shop.deck(), role), {}
    for address in await write_marks(calm_shop):
        page = await visitor.open(address)
        assert page.status == 200, address
        seen |= {mark: address for mark in MARKS if mark in page.html}
    assert seen.keys() == set(expected), seen
    assert "Sign out" not in page.html, "the host of a mounted Deck has the login"


CAUSE = "quokka"


async def crawl(visitor, starts):
    """Return all pages to which links lead, by their addresses."""
    pages, left = {}, [*starts]
    while left:
        if (address := left.pop()) not in pages:
            pages[address] = html = (await visitor.open(address)).html
            links = (urljoin(f"/{address}", unescape(each)) for each in re.findall(r'<a [^>]*href="([^"#]+)', html))
            left += (each[1:] for each in links if re.match("/(jobs|dead|queues|explain|outbox)", each))
    return pages


@pytest.mark.full
async def test_the_role_view_reads_the_text_of_no_error(tmp_path, url, one_process):
    async with Shop(tmp_path, url, cause=CAUSE).running() as shop:
        await shop.get_into_trouble(1)
        (workflow,) = await shop.fail_workflows(1, retry=RetryPolicy.fixed(2, 0))
        starts = ["", "dead", "workers", "outbox", "audit", "jobs?place=dead", f"jobs/{workflow}"]
        pages = await crawl(Visitor(shop.deck(), "view"), starts)
        for_operator = {address: (await Visitor(shop.deck(), "operate").open(address)).html for address in pages}
    texts = (CAUSE, "is closed", "Traceback")
    assert [address for address, html in pages.items() if any(text in html for text in texts)] == []
    showing = {
        re.split("[/?]", address)[0] for address, html in for_operator.items() if any(text in html for text in texts)
    }
    assert showing >= {"", "dead", "jobs", "queues", "explain", "outbox"}


async def test_the_role_view_gets_the_class_the_place_and_the_sentence_of_an_error(shop):
    viewer = Visitor(shop.deck(), "view")
    job = (await viewer.open(f"jobs/{shop.dead[0]}")).html
    assert re.search(r"FatalError: \(its text needs the role operate\), raised in send at shop.py:\d+", job)
    faults = (await viewer.open("dead?source=orders.dlq")).html
    assert ("CardDeclined" in faults, "tests.deck.shop" in faults, "said no" in faults) == (True, True, False)
    overview = (await viewer.open("")).html
    assert re.search(r"has 3 retired records; the oldest: \(its text needs the role operate\)", overview)
    assert not any(text in job + overview for text in ("no such mailbox", "said no"))


@pytest.mark.parametrize(
    ("where", "status"), [("error~said", 403), ("error != no", 403), ("error-type=CardDeclined", 200)]
)
async def test_the_role_view_cannot_search_the_texts_of_errors(shop, where, status):
    address = f"dead?{urlencode({'source': 'orders.dlq', 'where': where})}"
    assert (await Visitor(shop.deck(), "view").open(address)).status == status
    assert (await Visitor(shop.deck(), "operate").open(address)).status == 200


async def test_the_role_view_still_sees_that_a_step_is_retried(calm_shop):
    calm_shop.cause = CAUSE
    (workflow,) = await calm_shop.fail_workflows(1, retry=RetryPolicy.fixed(2, 3600))
    page = await Visitor(calm_shop.deck(), "view").open(f"jobs/{workflow}")
    assert ("(step 'ship' is retried)" in page.text, CAUSE in page.html) == (True, False)
