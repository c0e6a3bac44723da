"""Streams in an `App`: in the harness, and for an operator."""

import json
from datetime import timedelta

import pytest

import acemq
from acemq import App, MemoryOffsetStore
from acemq.ops.setup.tables import parts_among
from acemq.testing import MessageHarness
from tests.cli.conftest import run as run
from tests.patterns.streams.apps import app_with
from tests.patterns.streams.readers import Seen, named
from tests.support.waiting import until


@pytest.mark.parametrize("mode", [acemq.ApplyMode.CREATE, acemq.ApplyMode.VERIFY])
async def test_harness_gives_every_entry_to_each_reader(mode):
    one, other = Seen(), Seen()
    app, audit = app_with("audit", one, other, mode=mode)
    async with MessageHarness(app) as h:
        await audit.publish_many(range(250))
        await h.mq.publish("audit", "", 250)
        await h.run_until_idle()
        assert one == other == list(range(251))
        assert len(h.handled(int, queue="audit")) == 502


async def test_harness_leaves_the_offsets_of_the_real_stream_alone():
    seen, offsets = Seen(), MemoryOffsetStore()
    await offsets.save("audit", 900)
    app, audit = app_with("audit", seen, offsets=offsets)
    async with MessageHarness(app) as h:
        await audit.publish(1)
        await h.run_until_idle()
        await h.advance(timedelta(minutes=1))
    assert (seen, await offsets.load("audit")) == ([1], 900)


def test_tables_of_an_app_include_its_offsets(tmp_path):
    offsets = acemq.DbOffsetStore(f"sqlite:///{tmp_path}/shop.db", "view")
    assert parts_among([app_with("audit", Seen(), offsets=offsets)[0]], None) == [("offsets", offsets)]


def test_mistakes_show_at_import():
    with pytest.raises(acemq.ConfigurationError, match="a store of its own"):
        app_with("audit", Seen(), Seen(), offsets=MemoryOffsetStore())
    with pytest.raises(acemq.ConfigurationError, match="prefetch=0"):
        App().stream("audit", int).read(prefetch=0)(print)


def test_readers_with_one_name_in_one_table_are_refused(tmp_path):
    audit, url = App().stream("audit", int), f"sqlite:///{tmp_path}/shop.db"
    audit.read(offsets=acemq.DbOffsetStore(url, "view"))(Seen().handle)
    audit.read(offsets=acemq.DbOffsetStore(url, "index"))(Seen().handle)
    with pytest.raises(acemq.ConfigurationError, match="have the same offsets="):
        audit.read(offsets=acemq.DbOffsetStore(url, "view"))(Seen().handle)


async def test_app_on_another_transport_does_not_start():
    app, _ = app_with("audit", Seen(), url="memory://")
    with pytest.raises(acemq.CapabilityError, match="needs streams, which memory"):
        await app.run()


@pytest.fixture
def acemq_url(rabbit_url):
    return rabbit_url


@pytest.mark.full
async def test_stopped_reader_is_in_the_attention_list_and_its_next_step_works(
    rabbit, rabbit_url, name, run, diagnostics
):
    seen = Seen({1: RuntimeError("no such user"), 2: RuntimeError("broken")})
    app, audit = app_with(name, seen, url=rabbit_url, control="all", on_diagnostic=diagnostics.append)
    async with app.lifespan():
        await audit.publish_many(range(4))
        await until(lambda: len(named(diagnostics, "reader.stopped")) == 1)
        overview = await run("overview", "--json")
        (entry,) = [each for each in json.loads(overview.out)["items"] if name in each["detail"]]
        assert (overview.code, entry["what"], entry["subject"]) == (1, "halted", name)
        assert entry["detail"].endswith("at offset 1: no such user")

        del seen.answers[1]
        assert entry["next_step"] == f"acemq streams resume {name} 1"
        assert (await run(*entry["next_step"].split()[1:])).code == 0
        await until(lambda: len(named(diagnostics, "reader.stopped")) == 2)
        repeated = await run("streams", "skip", name, "1", "--yes")
        assert (repeated.code, seen) == (2, [0, 1, 1, 2])
        assert (await run("streams", "skip", name, "2", "--yes")).code == 0
        await until(lambda: 3 in seen)
        await app.mq.delete(name, "exchange")
