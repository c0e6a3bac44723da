"""A consumer that has left a message for another build lets the others fetch it first."""

import time
from datetime import timedelta

import acemq
from acemq.transports.sql import subscription
from tests.patterns.pipeline.old_build import old_step
from tests.support.waiting import until
from tests.transports.sql.parts import parts_of


async def test_the_consumer_wakes_only_after_the_head_start(postgres_url, monkeypatch):
    monkeypatch.setattr(subscription, "HEAD_START", timedelta(minutes=30))
    monkeypatch.setattr("acemq.patterns.pipeline.running.pause_after", lambda waited: timedelta(minutes=10))
    async with (
        acemq.connect(f"{postgres_url}?create_schema=true") as mq,
        mq.pipeline("p", int).step("a", old_step).start(),
    ):
        (old,) = parts_of(mq).subscriptions
        assert old._poll_seconds() <= 5
        sent_at = time.monotonic()
        await mq.send("p.a", "ten")
        await until(lambda: old._poll_seconds() + time.monotonic() - sent_at >= 40 * 60)
