"""Readers of several processes under one offset name, on RabbitMQ: one reads, and the others stand by."""

import asyncio
import os
import signal
import sys
from contextlib import asynccontextmanager
from datetime import timedelta

import pytest

import acemq
from acemq import DbOffsetStore, From
from acemq.transports.rabbitmq import subscription
from tests.patterns.streams.readers import Seen, Shared
from tests.support.tiers import full_after
from tests.support.waiting import until, until_async


@pytest.fixture(autouse=True)
def quick_turns(monkeypatch):
    for pause in ("ACQUIRE_RETRY_SECONDS", "YIELD_SECONDS", "_RETRY_SECONDS"):
        monkeypatch.setattr(subscription, pause, (0.05, 0.1))


@asynccontextmanager
async def process(url, name, handle, offsets, **options):
    async with (
        acemq.connect(url, reconnect=acemq.Backoff(first=timedelta(milliseconds=20))) as mq,
        mq.stream(name, int).read(handle, offsets=offsets, **options) as reader,
    ):
        yield mq, reader


async def until_health(mq, text):
    async def says():
        return text in (await mq.health()).parts[1].detail

    await until_async(says)


async def test_standby_continues_where_the_closed_reader_has_ended(rabbit, rabbit_url, name):
    stream, offsets, old, new = rabbit.stream(name, int), Shared(), Seen(), Seen()
    await stream.publish(-1)
    async with (
        process(rabbit_url, name, old.handle, offsets) as (active, reader),
        process(rabbit_url, name, new.handle, offsets) as (standby, _),
    ):
        await stream.publish_many(range(3))
        await until(lambda: 2 in old)
        parts = [(await mq.health()).parts[1] for mq in (active, standby)]
        assert [(part.status, "on standby" in part.detail) for part in parts] == [("up", False), ("up", True)]
        await reader.close()
        await stream.publish(3)
        await until(lambda: 3 in new)
    assert (old, new, await offsets.load(name)) == ([0, 1, 2], [3], 4)


async def test_standby_does_not_save_its_later_start(rabbit, rabbit_url, name):
    stream, offsets, new = rabbit.stream(name, int), Shared(), Seen()
    await stream.publish(0)
    async with process(rabbit_url, name, Seen({0: RuntimeError()}).handle, offsets, start=From.first()) as (_, reader):
        await until(lambda: reader.stopped_at == 0)
        async with process(rabbit_url, name, new.handle, offsets):
            assert await offsets.load(name) is None
            await stream.publish(1)
            await reader.close()
            await until(lambda: 1 in new)
    assert new == [1]


@pytest.mark.parametrize("late_answer", full_after(1, [None, RuntimeError("late")]), ids=["succeeds", "fails"])
async def test_reader_that_has_lost_the_name_moves_nothing_back(rabbit, rabbit_url, name, proxy, proxied, late_answer):
    stream, offsets, old, new = rabbit.stream(name, int), Shared(), Seen({1: late_answer}), Seen()
    hangs, may_end = asyncio.Event(), asyncio.Event()
    await stream.publish_many(range(5))

    async def slow(message):
        if message.payload == 1:
            hangs.set()
            await may_end.wait()
        await old.handle(message)

    options = {"start": From.first(), "save_every": 1}
    async with process(proxied, name, slow, offsets, **options) as (mq, first):
        await hangs.wait()
        async with process(rabbit_url, name, new.handle, offsets, **options):
            proxy.refuse()
            proxy.cut()
            await until(lambda: 4 in new)
            may_end.set()
            await until(lambda: first.last_offset == 1 or first.stopped_at == 1)
            proxy.refuse(False)
            await until_health(mq, "on standby")
            assert (await offsets.load(name), first.stopped_at) == (4, None)
        await stream.publish(5)
        await until(lambda: 5 in old)
    assert (old, new) == ([0, 1, 5], [1, 2, 3, 4])


async def test_only_reader_repeats_nothing_after_a_lost_connection(rabbit, name, proxy, proxied):
    stream, seen = rabbit.stream(name, int), Seen()
    await stream.publish_many(range(3))
    async with process(proxied, name, seen.handle, Shared(), start=From.first()):
        await until(lambda: 2 in seen)
        proxy.cut()
        await stream.publish(3)
        await until(lambda: 3 in seen)
    assert seen == [0, 1, 2, 3]


async def test_standby_waits_for_its_store(rabbit, rabbit_url, name):
    stream, offsets, new = rabbit.stream(name, int), Shared(), Seen()
    await stream.publish(0)
    async with (
        process(rabbit_url, name, Seen().handle, offsets, start=From.first()) as (_, reader),
        process(rabbit_url, name, new.handle, offsets, start=From.first()) as (standby, _),
    ):
        await until(lambda: reader.last_offset == 0)
        offsets.error = OSError("no route")
        await reader.close()
        await stream.publish(1)
        await until_health(standby, "cannot be loaded: OSError: no route")
        offsets.error = None
        await until(lambda: 1 in new)
    assert new == [1]


async def test_one_name_in_two_databases_is_two_readers(rabbit, rabbit_url, name, tmp_path):
    here, there = (DbOffsetStore(f"sqlite:///{tmp_path}/{file}.db", "view") for file in ("here", "there"))
    one, other = Seen(), Seen()
    await asyncio.gather(here.create(), there.create(), rabbit.stream(name, int).publish(0))
    async with (
        process(rabbit_url, name, one.handle, here, start=From.first()),
        process(rabbit_url, name, other.handle, there, start=From.first()),
    ):
        await until(lambda: one == other == [0])
    await asyncio.gather(here.close(), there.close())


@pytest.mark.full
async def test_reader_without_the_right_to_a_lock_warns_and_reads(rabbit, rabbitmq, name, caplog):
    await asyncio.to_thread(rabbitmq.ctl, "add_user", name, "secret")
    await asyncio.to_thread(rabbitmq.ctl, "set_permissions", name, f"^{name}", ".*", f"^{name}")
    await rabbit.stream(name, int).publish(0)
    seen = Seen()
    async with (
        acemq.connect(rabbitmq.url_as(name, "secret"), topology=acemq.TopologyMode.NONE) as mq,
        mq.stream(name, int).read(seen.handle, start=From.first(), offsets=Shared()),
    ):
        await until(lambda: seen == [0])
    assert "gets no lock, so each process would handle every entry" in caplog.text


@pytest.mark.full
async def test_standby_takes_over_from_a_process_that_dies_at_its_first_entry(rabbit, rabbit_url, name, tmp_path):
    async def start(dies_at):
        reader = await asyncio.create_subprocess_exec(
            *(sys.executable, "-m", "tests.patterns.streams.readers", name, str(tmp_path), "next", dies_at, "49"),
            env={**os.environ, "ACEMQ_URL": rabbit_url},
            stdout=asyncio.subprocess.PIPE,
        )
        await reader.stdout.readline()
        return reader

    await rabbit.stream(name, int).publish_many(range(100, 150))
    readers = [await start("0"), await start("-1")]
    await rabbit.stream(name, int).publish_many(range(50))
    await asyncio.gather(*(reader.communicate() for reader in readers))
    assert [reader.returncode for reader in readers] == [-signal.SIGKILL, 0]
    assert [int(each) for each in (tmp_path / "seen").read_text().split()] == list(range(50))
