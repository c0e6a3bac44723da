"""What a program of a released version has stored opens whole with this one.

`stored/` was written by `storing.py` under `fcf3eb7`: `sqlite` is the file itself, the others are dumps by `pg_dump
--inserts` and `mariadb-dump --hex-blob --compact`, without comments. Later releases run `storing.py` for each test.
"""

import shutil
import subprocess
import sys
from datetime import timedelta
from pathlib import Path

import pytest

import acemq
from acemq import ClaimCheckCodec, DbIdempotencyStore, DbOutboxStore, FilePayloadStore, JsonCodec
from tests.conftest import RELEASES
from tests.jobs.databases import new_database
from tests.transports.sql.engines import engine_for
from tests.waiting import until, until_async

STORED = Path(__file__).parent / "stored"
STORING = Path(__file__).with_name("storing.py").read_text()
DATABASES = [f"{kind}-{commit}" for kind in ("sqlite", "postgresql", "mariadb") for commit in RELEASES]
on_databases = pytest.mark.parametrize("stored", DATABASES, indirect=True)


@pytest.fixture(params=[*DATABASES, "redis-f29e087"])
def stored(request, releases, tmp_path):
    """The URL of the data, and the folder of its large payloads."""
    kind, commit = request.param.split("-")
    url = new_database(request, kind)
    if commit != "fcf3eb7":
        (tmp_path / "payloads").mkdir()
        query = "" if kind == "redis" else "?create_schema=true"
        command = [sys.executable, "-W", "ignore", "-c", STORING, url + query, tmp_path / "payloads"]
        subprocess.run(command, cwd=releases[commit], check=True, timeout=60)
        return url, tmp_path / "payloads"
    if kind == "sqlite":
        shutil.copy(STORED / "sqlite", url.removeprefix("sqlite:///"))
    else:
        request.getfixturevalue(kind).execute((STORED / f"{kind}.sql").read_text(), url.rpartition("/")[2])
    return url, STORED / "payloads"


@pytest.fixture
async def engine(stored):
    engine = engine_for(stored[0])
    yield engine
    await engine.dispose()


@pytest.fixture
async def mq(stored):
    url, payloads = stored
    codec = ClaimCheckCodec(JsonCodec(), FilePayloadStore(payloads), threshold=1_000)
    async with acemq.connect(url, codec=codec) as mq:
        yield mq


async def handled(mq, queue, count):
    """The messages that a consumer of the queue is given, by their ids."""
    seen = {}
    async with mq.consume(queue, str, lambda message: seen.update({message.id: message})):
        await until(lambda: len(seen) >= count)
    return seen


async def is_empty(store):
    return (await store.status()).pending == 0


@pytest.mark.full
async def test_waiting_messages_are_handled_with_what_they_carried(mq):
    seen = await handled(mq, "orders", 5)

    assert {id: message.payload for id, message in seen.items() if id != "o-large"} == {
        "o-0": "order 0",
        "o-1": "order 1",
        "o-2": "order 2",
        "o-later": "later",
    }
    assert seen["o-large"].payload == "x" * 5_000
    assert seen["o-2"].envelope.headers == {"client": "Zoë €", "number": 2}
    assert seen["o-2"].type == "order.placed"


@pytest.mark.full
async def test_messages_of_priority_lanes_are_handled(mq):
    assert (await handled(mq, "urgent", 2)).keys() == {"u-normal", "u-high"}


@pytest.mark.full
async def test_a_retry_goes_on_with_its_next_attempt(mq):
    seen = await handled(mq, "failing", 1)

    assert seen["f-retried"].attempt == 2


@pytest.mark.full
async def test_dead_letters_can_be_replayed(mq):
    for source, id in (("failing.dlq", "f-rejected"), ("failing.parked", "f-parked")):
        report = await mq.replay(source).run()
        assert report.replayed == 1
        assert id in await handled(mq, "failing", 1)


@pytest.mark.full
async def test_new_messages_reach_the_old_queues_through_the_old_bindings(mq):
    await mq.publish("events", "order.changed", "new", message_id="new")

    assert "new" in await handled(mq, "orders", 6)


@pytest.mark.full
@on_databases
async def test_the_outbox_goes_on_behind_what_is_published(mq, engine):
    store = DbOutboxStore(engine)
    await store.create()

    async with mq.outbox(store).relay():
        seen = await handled(mq, "orders", 7)
        await until_async(lambda: is_empty(store))

    assert {id for id in seen if id.startswith("r-")} == {"r-1", "r-2"}


@pytest.mark.full
@on_databases
async def test_claims_count_until_they_expire(engine):
    store = DbIdempotencyStore(engine)
    await store.create()
    answers = [(await store.claim(key, lease=timedelta(minutes=1))).answer for key in ("o-0", "o-1", "o-2")]

    assert answers == ["duplicate", "in_progress", "claimed"]


@pytest.mark.parametrize("stored", ["redis-f29e087"], indirect=True)
async def test_claims_in_redis_count_until_they_expire(stored):
    async with acemq.RedisIdempotencyStore(stored[0]) as store:
        answers = [(await store.claim(key, lease=timedelta(minutes=1))).answer for key in ("o-0", "o-1", "o-2")]

    assert answers == ["duplicate", "in_progress", "claimed"]
