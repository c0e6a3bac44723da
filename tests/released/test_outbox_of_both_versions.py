"""Programs of the last release and of this one share an outbox, as they do during a deploy."""

import asyncio
from datetime import UTC, datetime, timedelta

import pytest
from msgspec.structs import replace

import acemq
from acemq import Envelope, OutboxRecord
from tests.released import THIS_VERSION
from tests.released.outbox_process import CLAIMING, RELAYING, program
from tests.stores.places import place_at, url_for
from tests.support.waiting import until_async

WAITING = {
    "postgresql": "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'advisory' AND datname = current_database()",
    "mariadb": "SELECT 1 FROM information_schema.innodb_trx WHERE trx_state = 'LOCK WAIT'",
}


@pytest.mark.full
@pytest.mark.parametrize("kind", WAITING)
@pytest.mark.parametrize("first", ["old", "new"])
async def test_records_of_a_key_leave_in_the_order_of_their_commits(kind, first, released, request, tmp_path):
    url = url_for(kind, request, tmp_path)
    versions = [released, THIS_VERSION] if first == "old" else [THIS_VERSION, released]

    async with place_at(kind, url) as place:

        async def is_waiting():
            await asyncio.sleep(0.15)  # MariaDB refreshes innodb_trx only after 0.1 s without a reader
            return bool(await place.execute(WAITING[kind]))

        with program(versions[0], url) as (tell, said), program(versions[1], url) as (tell_second, second_said):
            tell("a k")
            assert said() == "added"
            tell_second("b k")
            await until_async(is_waiting)
            tell("")
            assert said() == "committed"
            assert second_said() == "added"
            tell_second("")
            assert second_said() == "committed"
        assert await place.execute("SELECT id FROM acemq_outbox ORDER BY seq") in ([("a",), ("b",)], [(b"a",), (b"b",)])


@pytest.mark.full
@pytest.mark.parametrize("kind", WAITING)
async def test_each_record_is_claimed_by_one_of_both_versions(kind, released, request, tmp_path):
    url = url_for(kind, request, tmp_path)
    ids = [f"m-{number}" for number in range(300)]
    async with place_at(kind, url) as place:
        store = await place.outbox()
        records = (OutboxRecord.of("", "q", 1, envelope=Envelope.of("t", id=id), key=id[:3]) for id in ids)
        await place.add(store, *records)
        with (
            program(released, url, CLAIMING) as (tell, said),
            program(THIS_VERSION, url, CLAIMING) as (tell_new, new),
        ):
            tell("")
            tell_new("")
            old_ids, new_ids = (list(iter(read, "")) for read in (said, new))
    assert sorted(old_ids + new_ids) == sorted(ids)
    assert old_ids
    assert new_ids


@pytest.mark.full
@pytest.mark.parametrize("kind", ["sqlite", *WAITING])
async def test_a_released_relay_fetches_a_delayed_record_only_when_it_is_due(kind, released, request, tmp_path):
    url, now = url_for(kind, request, tmp_path), datetime.now(UTC)
    async with place_at(kind, url) as place:
        store = await place.outbox()
        for id, hours in (("waits", 1), ("due", -1)):
            record = OutboxRecord.of("", "q", 1, envelope=Envelope.of("t", id=id))
            await place.add(store, replace(record, due_at=now + timedelta(hours=hours)))
        with program(released, url, CLAIMING) as (tell, said):
            tell("")
            first = said()  # both would be in one batch
            await place.execute("DELETE FROM acemq_outbox")
            assert [first, *iter(said, "")] == ["due"]


@pytest.mark.full
@pytest.mark.parametrize("kind", ["sqlite", *WAITING])
async def test_both_versions_write_and_relay_at_once_and_keep_the_order_of_each_key(
    kind, released, request, tmp_path, redis_url, monkeypatch
):
    url = url_for(kind, request, tmp_path)
    monkeypatch.setenv("ACEMQ_URL", redis_url)
    async with place_at(kind, url) as place, acemq.connect(redis_url) as mq:
        await mq.declare(acemq.Topology().queue("entries"))
        await place.execute("CREATE TABLE turns (name VARCHAR(8) PRIMARY KEY, taken TEXT)")
        await place.execute("INSERT INTO turns VALUES ('a', ''), ('b', ''), ('c', '')")
        with (
            program(released, url, RELAYING) as (tell, said),
            program(THIS_VERSION, url, RELAYING) as (tell_new, new),
        ):
            tell("old")
            tell_new("new")
            relayed = [int(await asyncio.to_thread(read)) for read in (said, new)]
        arrived = [each.payload for each in await mq.pull_many("entries", str, most=1_000)]
        assert all(relayed)
        assert len(arrived) == 180
        for key, committed in await place.execute("SELECT name, taken FROM turns"):
            assert [each for each in arrived if each.startswith(key)] == committed.split()
