"""Work that a release has kept for a person still waits for one, and runs when that person decides."""

import pytest

import acemq
from tests.jobs.databases import DATABASES
from tests.stored.opening import take_all, written_since
from tests.stored.programs import doubts, emptied
from tests.stored.programs.once import database_at
from tests.support.waiting import until

pytestmark = pytest.mark.ci


@written_since("0.9", DATABASES)
async def test_a_message_behind_the_horizon_runs_only_with_force(url, engine):
    app, volumes = doubts.archive_on(url, engine, calls := [])
    async with app.lifespan():
        await app.mq.send("archive", "new", envelope=doubts.old("new"))
        await emptied(app.mq, "archive")
        assert calls == ["forced"]
        with pytest.raises(acemq.ReplayError, match="older than the claims"):
            await app.mq.replay("archive.parked").run()
        await app.mq.replay("archive.parked").run(force=True)
        await emptied(app.mq, "archive")
        assert sorted(calls) == ["forced", "new", "parked"]

        queue = await volumes.declared()
        await until(lambda: queue.held_keys)
        assert [(each.key, each.needs_force) for each in queue.held_keys] == [("ada", True)]
        queue.resume(key="ada", force=True)
        await until(lambda: "ada 1" in calls)


@written_since("0.9")
async def test_a_changed_result_is_handed_on_only_with_force(mq):
    async with doubts.fees_on(mq, calls := []).start():
        with pytest.raises(acemq.ReplayError, match="would read another value"):
            await mq.replay("fees.mail.parked").run()
        await mq.replay("fees.mail.parked").run(force=True)
        await emptied(mq, "fees.mail")
    assert calls == [{"fee": "0.30"}]


@written_since("0.9", DATABASES)
async def test_a_send_that_may_be_a_repeat_waits_for_its_release(own_url):
    async with database_at(own_url) as engine, acemq.connect(own_url) as mq:
        store = acemq.DbOutboxStore(engine)

        async def relayed():
            while (await mq.outbox(store).sweep()).published:
                pass
            return [(each.id, each.payload) for each in await take_all(mq, "webhooks", int)]

        assert await relayed() == [("event-1", 5)]
        (kept,) = await store.retired()
        assert await store.release(kept.id)
        assert await relayed() == [(kept.id, 6)]
