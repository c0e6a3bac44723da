"""Each page, with a marked value in each place where a program can write one."""

from datetime import timedelta

import pytest

from acemq import Envelope, OutboxRecord
from tests.cli.bank import CIPHER
from tests.deck.shop import Visitor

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
