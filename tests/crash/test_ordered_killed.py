"""Killed owners of ordered partitions: order per key holds, nothing is lost, no key has two handlers at once."""

import asyncio
import random
from collections import defaultdict
from collections.abc import AsyncIterator
from datetime import timedelta
from pathlib import Path

import pytest

import acemq
from acemq import AceMQ, OrderedQueue
from tests.crash.conftest import remove
from tests.crash.process import Worker, Workers
from tests.crash.recording import Line, Recorder
from tests.crash.worker import Entry, Ledger, ordered
from tests.support.waiting import until, until_async

KEYS = ("a", "b", "c")


@pytest.fixture
async def ledger(mq: AceMQ, name: str) -> AsyncIterator[OrderedQueue[Entry]]:
    async with ordered(mq, Ledger(name)).declare() as ledger:
        yield ledger
    await remove(mq, *ledger.queues)


class Fault:
    """One message whose handler fails, whatever process it runs in, until it is mended."""

    def __init__(self, folder: Path) -> None:
        self._file = folder / "record.fails"

    def at(self, name: str) -> None:
        self._file.write_text(name)

    def mend(self) -> None:
        self._file.unlink()


@pytest.fixture
def fault(tmp_path: Path) -> Fault:
    return Fault(tmp_path)


def entries(most: int, *keys: str, seconds: float = 0) -> list[Entry]:
    return [Entry(key, number, seconds) for number in range(1, most + 1) for key in keys]


def kill(worker: Worker, recorder: Recorder) -> None:
    worker.kill()
    recorder.note("killed", str(worker.pid))


def numbers(recorder: Recorder, what: str, key: str) -> list[int]:
    names = (id.split("/") for id in recorder.ids(what) if "/" in id)
    return [int(number) for named, number in names if named == key]


def complete(recorder: Recorder, most: int, *keys: str) -> bool:
    return all(set(numbers(recorder, "ended", key)) == set(range(1, most + 1)) for key in keys)


def expect_order(recorder: Recorder, most: int, *keys: str) -> None:
    """First successes in order; whatever is begun again is what was not accepted; no two handlers of a key at once."""
    by_key: dict[str, list[Line]] = defaultdict(list)
    killed: set[int] = set()
    for line in recorder.lines():
        if line.what == "killed":
            killed.add(int(line.id))
        elif "/" in line.id:
            key = line.id.split("/")[0]
            running = by_key[key][-1] if by_key[key] else None
            if line.what == "began" and running is not None and running.what == "began":
                assert running.pid in killed, f"{line} while {running}"
            if line.what != "began":
                assert running is not None
                assert (running.what, running.id, running.pid) == ("began", line.id, line.pid), (
                    f"{line} after {running}"
                )
            by_key[key].append(line)
    for key in keys:
        done = 0
        for line in by_key[key]:
            number = int(line.id.split("/")[1])
            # The last success may come again: its acceptance may have died with its process. Nothing older does.
            assert number in (done, done + 1), f"{line} after {done} were done"
            if line.what == "ended":
                done = max(done, number)
        assert done == most


async def test_the_owner_killed_while_a_partition_is_halted_the_failed_message_comes_first_again(
    rabbit_url: str, mq: AceMQ, ledger: OrderedQueue[Entry], workers: Workers, fault: Fault
) -> None:
    recorder, plan = workers.recorder, Ledger(ledger.name)
    fault.at("a/7")
    owner = workers.start(rabbit_url, ledger=plan)
    await owner.ready()
    standby = workers.start(rabbit_url, ledger=plan)
    await standby.ready()
    await ledger.send_many(entries(20, *KEYS))
    await until(lambda: complete(recorder, 20, "b", "c") and bool(recorder.lines("halted")))
    assert not recorder.lines("began", pid=standby.pid)

    kill(owner, recorder)
    await until(lambda: bool(recorder.lines("halted", pid=standby.pid)))
    begun = {line.id for line in recorder.lines("began", pid=standby.pid)}
    # The last ones of the others may not have been accepted yet when their process died.
    assert begun - {"b/20", "c/20"} == {"a/7"}
    assert numbers(recorder, "ended", "a") == [1, 2, 3, 4, 5, 6]
    fault.mend()
    await until(lambda: complete(recorder, 20, *KEYS))
    expect_order(recorder, 20, *KEYS)
    assert numbers(recorder, "ended", "a") == list(range(1, 21)), "each once"


@pytest.mark.full
async def test_one_kill_after_many_orderly_stops_lets_the_message_be_tried_again(rabbit_url, ledger, workers):
    async def refuse(message):
        raise LookupError("no such account")

    await ledger.send(Entry("a", 1, seconds=3_600))
    for _ in range(17):
        async with ledger.consume(refuse):
            await until(lambda: ledger.halted_partitions)
            assert [halt.error for halt in ledger.halted_partitions.values()] == ["no such account"]
    owner = workers.start(rabbit_url, ledger=Ledger(ledger.name))
    await until(lambda: workers.recorder.lines("began"))
    owner.kill()
    async with ledger.consume(refuse):
        await until(lambda: ledger.halted_partitions)
        assert [halt.error for halt in ledger.halted_partitions.values()] == ["no such account"]


@pytest.mark.full
@pytest.mark.ci
async def test_the_owner_killed_while_it_is_busy_the_other_begins_with_what_was_in_hand(
    rabbit_url: str, mq: AceMQ, ledger: OrderedQueue[Entry], workers: Workers
) -> None:
    recorder, plan = workers.recorder, Ledger(ledger.name)
    owner = workers.start(rabbit_url, ledger=plan)
    await owner.ready()
    standby = workers.start(rabbit_url, ledger=plan)
    await standby.ready()
    await ledger.send_many(entries(15, *KEYS, seconds=0.05))
    await until(lambda: len(recorder.lines("ended")) >= 12)
    await until(lambda: len(recorder.lines("began")) > len(recorder.lines("ended")))
    kill(owner, recorder)
    in_hand = {line.id for line in recorder.lines("began")} - {line.id for line in recorder.lines("ended")}
    await until(lambda: complete(recorder, 15, *KEYS))
    expect_order(recorder, 15, *KEYS)
    begun = [line.id for line in recorder.lines("began", pid=standby.pid)]
    first = {next(id for id in begun if id.startswith(f"{key}/")) for key in KEYS}
    assert in_hand <= first


@pytest.mark.full
@pytest.mark.timeout(200)
async def test_the_order_outlasts_deploys_that_add_and_remove_concurrency(
    rabbit_url: str, mq: AceMQ, name: str, workers: Workers
) -> None:
    recorder, keys = workers.recorder, [f"k{number}" for number in range(4)]
    ledger = await ordered(mq, Ledger(name, partitions=2)).declare()
    await ledger.send_many(entries(500, *keys, seconds=0.005))
    deploys = [(4, 20, "kill"), (None, 5, "kill"), (None, 5, "stop"), (4, 20, "stop"), (None, 5, "stop")]
    # The first of these outlasts the returned messages, so the second fetches one at a time again.
    deploys += [(None, 600, "kill"), (None, 5, "kill"), (4, 20, "kill"), (None, 5, "kill")]
    for concurrency, count, end in deploys:
        worker = workers.start(rabbit_url, ledger=Ledger(name, partitions=2, concurrency=concurrency), grace=20)
        await until(lambda pid=worker.pid, count=count: len(recorder.lines("ended", pid=pid)) >= count)
        if end == "kill":
            kill(worker, recorder)
        else:
            worker.terminate()
            assert await worker.ended() == 0
    worker = workers.start(rabbit_url, ledger=Ledger(name, partitions=2, concurrency=4))
    await until(lambda: complete(recorder, 500, *keys))
    expect_order(recorder, 500, *keys)
    worker.kill()
    await remove(mq, *ledger.queues)


@pytest.mark.full
@pytest.mark.timeout(400)
async def test_ten_kills_at_random_moments_lose_nothing_and_keep_the_order_of_fifty_keys(
    rabbit_url: str, mq: AceMQ, name: str, workers: Workers
) -> None:
    recorder, keys = workers.recorder, [f"k{number}" for number in range(50)]
    plan = Ledger(name, partitions=8, at_most=4, take_over_after=1)
    ledger = await ordered(mq, plan).declare()
    running = [workers.start(rabbit_url, ledger=plan) for _ in range(2)]
    for worker in running:
        await worker.ready()
    all_entries = list(entries(200, *keys, seconds=0.02))
    dice = random.Random(5)
    for first in range(0, len(all_entries), 1_000):  # Each kill has entries left, however slowly a worker starts.
        seen = len(recorder.lines("began"))
        await ledger.send_many(all_entries[first : first + 1_000])
        more = dice.randrange(50, 400)
        await until(lambda seen=seen, more=more: len(recorder.lines("began")) >= seen + more, within=60)
        which = dice.randrange(2)
        kill(running[which], recorder)
        running[which] = workers.start(rabbit_url, ledger=plan)
        await running[which].ready()
    await until(lambda: len(set(recorder.ids("ended"))) == 50 * 200, within=200)
    expect_order(recorder, 200, *keys)

    async def is_drained() -> bool:
        return not any((await ledger.depths()).values())

    await until_async(is_drained)
    for worker in running:
        worker.kill()
    await remove(mq, *ledger.queues)


@pytest.mark.full
@pytest.mark.timeout(900)
async def test_64_shared_partitions_lose_and_reorder_nothing_through_ten_kills_and_a_restart_of_the_broker(
    start_rabbitmq, workers
):
    server = await asyncio.to_thread(start_rabbitmq)
    recorder, keys = workers.recorder, [f"k{number}" for number in range(256)]
    plan, dice = Ledger("ledger", partitions=64, counts_processes=True), random.Random(5)
    mishaps, per_round = [*["kill"] * 5, "restart", *["kill"] * 5], 2
    async with acemq.connect(server.url) as mq:
        ledger = await ordered(mq, plan).declare()
        running = [workers.start(server.url, own_session=True, ledger=plan) for _ in range(4)]
        for turn, mishap in enumerate(mishaps):
            for worker in running:
                await worker.ready(within=120)
            numbers_now = range(turn * per_round + 1, (turn + 1) * per_round + 1)
            seen = len(recorder.lines("began"))
            batch = [Entry(key, number, 0.3) for number in numbers_now for key in keys]
            await ledger.send_many(batch, timeout=timedelta(minutes=2))
            await until(lambda seen=seen: len(recorder.lines("began")) > seen + len(keys), within=120)
            if mishap == "restart":
                await asyncio.to_thread(server.restart)
                await until(lambda: mq.state.phase == "connected", within=120)
                continue
            busy = {line.pid for line in recorder.lines("began")[seen:]}
            victim = dice.choice([each for each in running if each.pid in busy] or running)
            kill(victim, recorder)
            running[running.index(victim)] = workers.start(server.url, own_session=True, ledger=plan)
        most = len(mishaps) * per_round
        await until(lambda: len(set(recorder.ids("ended"))) == len(keys) * most, within=240)
        for worker in running:
            worker.kill()
    for key in keys:
        assert list(dict.fromkeys(numbers(recorder, "ended", key))) == list(range(1, most + 1)), key
