"""Groups and signals in Redis: the bounds of a step, and the keys. The rules are in the conformance suite."""

import asyncio

import pytest

from acemq import NotWaitingError
from acemq.jobs import Retention
from acemq.jobs.stores.signals import as_entry, signals_for
from acemq.jobs.values import GROUP_HEADER, EncodedResult, Rate, RateLimit, Signal
from acemq.testing.conformance.jobs.bench import DAY, HOUR, OPERATOR, SECOND
from tests.jobs.stores.redis.server import PREFIX, RIGHTS, contents


async def add(bench, groups, **fields):
    jobs = [bench.job(headers={GROUP_HEADER: str(group)}, **fields) for group in groups]
    return [each.id for each in await bench.insert(*jobs)]


async def groups_fetched(bench, most=1, **options):
    return [each.headers.get(GROUP_HEADER) for each in await bench.fetch(most, **options)]


async def test_the_commands_of_a_fetch_grow_neither_with_groups_nor_with_later_jobs(bench, redis_server):
    async def commands():
        await bench.fetch()
        redis_server.execute("CONFIG", "RESETSTAT")
        assert len(await bench.fetch(10)) == 10
        return int(redis_server.info("stats")["total_commands_processed"])

    await add(bench, range(50))
    few = await commands()
    await add(bench, range(50, 1_000))
    await add(bench, range(1_000), delay=DAY)
    assert await commands() <= few + 1  # a round may pass its end


async def test_many_jobs_that_become_due_at_once_get_their_turns_in_batches(bench):
    await add(bench, "a" * 600 + "b", delay=HOUR)
    await bench.store.cap_groups("q", 1, OPERATOR)
    await bench.forward(HOUR)
    assert [await groups_fetched(bench, 5) for _ in range(3)] == [["a"], ["b"], []]


async def test_a_cap_of_nothing_passes_only_jobs_without_a_group(bench):
    await add(bench, range(20))
    await bench.add(2)
    await bench.store.cap_groups("q", 0, OPERATOR)
    assert await groups_fetched(bench, 9) == [None, None]


async def test_a_new_cap_counts_the_jobs_that_run_already(bench):
    await add(bench, "a" * 9)
    await add(bench, "a", queue="r")
    await bench.run(queues="r")
    first, _ = await bench.run(2)
    for _ in range(2):
        await bench.store.cap_groups("q", 3, OPERATOR)
        (run,) = await bench.run(9)
        await bench.store.cap_groups("q", None, OPERATOR)
        await bench.succeed(first)
        first = run


async def test_jobs_of_another_task_cost_no_group_its_turn(bench):
    await add(bench, "abc" * 3)
    await add(bench, "a" * 9, task="u")
    found = []
    for _ in range(3):
        await bench.fetch(tasks="u")
        found += await groups_fetched(bench)
    assert sorted(found) == [*"abc"]


async def test_groups_share_the_rate_limit_of_a_task_beside_a_task_without_one(bench):
    await add(bench, "abc" * 3)
    await add(bench, "z" * 20, task="u")
    limit, found = RateLimit("task:t", Rate(1, per=SECOND)), []
    for _ in range(3):
        await bench.forward(2 * SECOND)
        found += await groups_fetched(bench, 4, tasks="tu", rates={"t": limit})
    assert sorted(set(found)) == [*"abcz"]


@pytest.mark.full
async def test_a_fetch_of_large_jobs_that_is_cut_short_costs_no_group_its_turn(bench):
    await add(bench, [*range(18)] * 2, payload="x" * 999_000)
    found = await groups_fetched(bench, 18) + await groups_fetched(bench, 1)
    assert len(set(found)) == 18


@pytest.mark.parametrize("delay", [None, SECOND])
async def test_a_grouped_job_whose_key_was_deleted_blocks_no_other(bench, redis_server, delay):
    first, second = await add(bench, "aa", delay=delay)
    redis_server.execute("DEL", f"{PREFIX}job:{first}")
    await bench.forward(SECOND)
    assert await bench.fetch_ids(2) == [second]
    assert [queue.pending for queue in await bench.store.queues()] == [0]


async def test_the_largest_of_many_groups_are_found(bench):
    await add(bench, [*range(2_100), 999, 999, 7])
    assert [(each.name, each.pending) for each in await bench.store.groups("q", 3)] == [("999", 3), ("7", 2), ("0", 1)]


async def test_groups_need_no_further_right_and_leave_no_key(bench, redis_server):
    redis_server.execute("ACL", "SETUSER", "default", "-@all", *RIGHTS.split(), "+keys", "+dump", "+acl", "+select")
    try:
        await bench.add(delay=999 * DAY)
        await add(bench, "ab")
        await bench.add()
        await bench.succeed(*await bench.run(3))
        await bench.store.purge_expired(Retention(), 100)
        kinds = {key.removeprefix(PREFIX).partition(":")[0] for key in contents(redis_server)}
    finally:
        redis_server.execute("ACL", "SETUSER", "default", "+@all")
    assert not kinds & {"turns", "runs", "members", "round"}


def signal(id, value, name="paid"):
    return Signal(job_id=id, name=name, value=as_entry(value), plain=value)


async def test_a_signal_transfers_no_step_of_another_name(bench, redis_server):
    await bench.add()
    run, large = await bench.run_one(), "x" * 60_000
    await bench.store.record_step(run, "large", EncodedResult(large, "text"))
    await bench.store.signal(signal(run.id, large, "paid twice"))
    redis_server.execute("CONFIG", "RESETSTAT")
    assert await bench.store.signal(signal(run.id, 1))
    assert int(redis_server.info("stats")["total_net_output_bytes"]) < len(large)


async def test_signals_at_once_are_all_kept(bench):
    (id,) = await bench.add()
    assert sum(await asyncio.gather(*(bench.store.signal(signal(id, number)) for number in range(8)))) == 1
    assert len(signals_for("paid", await bench.store.steps(id))) == 8


async def test_a_job_that_ends_between_the_two_calls_of_a_signal_refuses_it(bench, monkeypatch):
    (id,) = await bench.add()
    runner = bench.store._runner
    step = runner.step

    async def cancelling(name, /, **arguments):
        if name == "signal":
            await bench.store.cancel(id, OPERATOR)
        return await step(name, **arguments)

    monkeypatch.setattr(runner, "step", cancelling)
    with pytest.raises(NotWaitingError, match="is dead"):
        await bench.store.signal(signal(id, 1))
    assert not await bench.store.steps(id)
