"""Jobs that a step enqueues, and the wait for them."""

import asyncio
from datetime import timedelta
from uuid import uuid4

import pytest

from acemq import EncryptedCodec, FatalError, JobFailedError, JsonCodec, Keyring, RetryPolicy, Saga
from acemq.jobs import BlockingJobs, Dedupe, JobContext, Place, Until, current_job
from tests.jobs.workflows.kills import open_world

HOUR, DAY = timedelta(hours=1), timedelta(days=1)


@pytest.mark.parametrize("form", ["batch", "loop", "thread"])
async def test_a_step_that_runs_again_neither_doubles_nor_loses_a_job(world, jobs, start, form):
    child, lists = jobs.task("child")(world.do).options(lock="one"), ["aab", "cbaa"]

    async def fan_out():
        names = lists.pop(0)
        if form == "batch":
            await jobs.enqueue_many(map(child.call, names))
        else:
            for name in names:
                await (
                    child.enqueue(name)
                    if form == "loop"
                    else asyncio.to_thread(BlockingJobs(jobs).enqueue, child, name)
                )
        if lists:
            raise ConnectionError

    async def handler(job: JobContext):
        await job.step("start", fan_out)
        await job.step("another", child.enqueue, "a")

    await world.result(await start(handler))
    assert "".join(world.calls) == "aabca"


async def test_new_ids_give_a_failing_step_no_new_attempts(world, jobs, start):
    child = jobs.task("child")(world.do)

    async def fan_out():
        await child.options(dedupe=Dedupe(str(uuid4()), Until.DONE)).enqueue("a")
        raise ConnectionError

    async def handler(job: JobContext):
        await job.step("start", fan_out)

    assert ((await world.run(await start(handler), HOUR)).reason, len(world.calls)) == ("transient", 5)


async def test_a_step_that_runs_again_may_skip_the_rows_that_it_has_marked(world, jobs, start, caplog):
    child, unmarked = jobs.task("child")(world.do), list("abcd")

    async def fan_out(job):
        for row in unmarked.copy():
            await child.enqueue(row)
            if (row, job.fence) == ("b", 1):
                raise ConnectionError
            unmarked.remove(row)

    async def handler(job: JobContext):
        await job.step("start", fan_out, job)

    await world.result(await start(handler))
    assert (sorted(world.calls), caplog.text.count("with other arguments")) == (list("abcd"), 1)


async def test_with_an_encrypting_codec_repeats_are_found_and_errors_are_hidden():
    async with open_world(codec=EncryptedCodec(JsonCodec(), Keyring({"k": bytes(32)}, current="k"))) as world:
        child = world.jobs.task("child")(world.do)

        async def fan_out():
            await child.enqueue("a")
            raise ConnectionError("secret")

        @world.jobs.task("t", keep_result=DAY)
        async def handler(job: JobContext) -> list[int]:
            for _ in range(2):
                with pytest.raises(ConnectionError):
                    await job.step("start", fan_out)
            return [await job.wait_for(name, int, signal="item") for name in "ab"]

        handle = await handler.enqueue()
        for value in (1, 1, 2):
            await world.advance(1)
            await world.jobs.signal(handle.id, "item", value, id=str(value))
        assert (await world.result(handle), world.calls) == ([1, 2], ["a"])
        assert "secret" not in str(await world.link.steps(handle.id))


@pytest.mark.parametrize("catches", [False, True])
async def test_a_requeued_child_counts_unless_its_parent_has_acted_on_its_death(world, jobs, start, catches):
    @jobs.task("child")
    async def child(job: JobContext):
        if job.fence == 1:
            raise FatalError("no account")

    async def handler(job: JobContext) -> object:
        try:
            return await job.wait_for_jobs("all", [await job.step("start", child.enqueue)])
        except JobFailedError as error:
            if not catches:
                raise
            await job.sleep("nap", DAY)
            return error.reason

    handle = await start(handler)
    await world.advance(HOUR)
    for job in (await jobs.dead.page()).rows:
        await jobs.dead.requeue(job.id, by="amy")
    assert await world.result(handle, DAY if catches else 0) == ("fatal" if catches else [None])


async def test_the_parent_keeps_the_ends_of_children_that_are_deleted_before_the_last_one_ends(world, jobs, start):
    child, plain = jobs.task("child", keep_result=DAY)(world.do), jobs.task("plain")(world.do)

    async def handler(job: JobContext) -> list[str]:
        calls = [child.options(delay=9 * DAY).call("late"), child.call("early"), plain.call("plain")]
        return await job.wait_for_jobs("all", await job.step("start", jobs.enqueue_many, calls))

    handle = await start(handler)
    await world.advance(8 * DAY)
    assert (await jobs.read.count(Place.ARCHIVE)).value == 0
    assert await world.result(handle) == ["late", "early", "plain"]


async def test_a_wait_for_jobs_can_time_out_or_be_empty(world, jobs, start):
    child = jobs.task("child")(world.do).options(delay=DAY)

    async def handler(job: JobContext):
        assert await job.wait_for_jobs("none", await job.step("nothing", jobs.enqueue_many, [])) == []
        await job.wait_for_jobs("all", [await job.step("start", child.enqueue, "a")], timeout=HOUR)

    assert (await world.run(await start(handler), HOUR)).error_type == "WaitTimeoutError"


async def test_a_harness_is_idle_while_a_child_waits_for_a_signal(world, jobs, start):
    @jobs.task("child")
    async def child(job: JobContext):
        await job.wait_for("approval", None)

    async def handler(job: JobContext):
        await job.wait_for_jobs("all", [await job.step("start", child.enqueue)])

    handle = await start(handler)
    await world.run_until_idle()
    assert [each.jobs for each in await jobs.read.waits(handle.id)] == [1]


@pytest.mark.full
async def test_the_largest_batch_fits_into_one_step_and_one_wait(world, jobs, start):
    child = jobs.task("child", keep_result=DAY)(world.do)
    names = list(map(str, range(10_000)))

    async def handler(job: JobContext) -> bool:
        return (
            await job.wait_for_jobs("all", await job.step("start", jobs.enqueue_many, map(child.call, names))) == names
        )

    assert await world.result(await start(handler), 0)


async def test_a_call_is_known_again_whatever_the_order_of_its_sets_and_keys(world, jobs, start):
    @jobs.task("child")
    async def child(accounts: set[int], cents: dict[int, int]):
        await world.do("child")

    async def fan_out(accounts):
        await child.enqueue(set(accounts), dict.fromkeys(accounts, 1))
        if accounts == [0, 8]:
            raise ConnectionError

    async def handler(job: JobContext):
        await job.step("start", fan_out, [0, 8] if job.fence == 1 else [8, 0])

    await world.result(await start(handler))
    assert world.calls == ["child"]


async def test_calls_with_dedupe_keys_may_change_their_arguments_and_order(world, jobs, start):
    child = jobs.task("child")(world.do)

    async def fan_out(job):
        for name in "a" if job.fence == 1 else "ba":
            await child.options(dedupe=Dedupe(name, Until.DONE)).enqueue(f"{name}{job.fence}")
        if job.fence == 1:
            raise ConnectionError

    async def handler(job: JobContext):
        await job.step("start", fan_out, job)

    await world.result(await start(handler))
    assert world.calls == ["a1", "b2"]


@pytest.mark.parametrize("option", ["headers", "delay", "run_at", "priority"])
async def test_calls_that_differ_only_in_an_option_are_different_jobs(world, jobs, start, option):
    child, unmarked, today = jobs.task("child")(world.do), [1, 2, 3], world.clock.now()

    async def fan_out(job):
        for row in unmarked.copy():
            values = {"headers": {"tenant": str(row)}, "delay": row * DAY, "run_at": today + row * DAY, "priority": row}
            await child.options(**{option: values[option]}).enqueue("remind")
            if (row, job.fence) == (2, 1):
                raise ConnectionError
            unmarked.remove(row)

    async def handler(job: JobContext):
        await job.step("start", fan_out, job)

    await start(handler, retry=RetryPolicy.fixed(2, HOUR))
    await world.advance(4 * DAY)
    assert world.calls == ["remind"] * 3


@pytest.mark.parametrize(
    ("first", "second", "warnings"),
    [
        ({}, {}, 1),
        ({}, {"delay": HOUR}, 0),
        ({"dedupe": Dedupe("a", Until.DONE)}, {"dedupe": Dedupe("b", Until.DONE)}, 0),
    ],
)
async def test_equal_calls_get_a_warning_in_the_first_run(world, jobs, start, caplog, first, second, warnings):
    child = jobs.task("child")(world.do)

    async def handler(job: JobContext):
        await job.step("start", jobs.enqueue_many, [child.options(**each).call("a") for each in (first, second)])

    await start(handler)
    await world.advance(DAY)
    assert world.calls == ["a", "a"]
    assert caplog.text.count("enqueues equal calls") == warnings


async def test_a_due_time_from_the_clock_makes_no_other_job(world, jobs, start):
    child, tomorrow = jobs.task("child")(world.do), world.clock.now() + DAY

    async def fan_out(job):
        await child.options(delay=tomorrow - world.clock.now()).enqueue("a")
        await child.options(run_at=world.clock.now() + 2 * DAY).enqueue("b")
        if job.fence == 1:
            raise ConnectionError

    async def handler(job: JobContext):
        await job.step("start", fan_out, job)

    await start(handler, retry=RetryPolicy.fixed(2, HOUR))
    await world.advance(4 * DAY)
    assert world.calls == ["a", "b"]


async def test_a_step_does_not_share_its_jobs_with_a_saga_step_of_its_name(world, jobs):
    child = jobs.task("child")(world.do)

    async def notify(order):
        await child.enqueue("a")
        await current_job().step("notify", child.enqueue, "a")

    await jobs.saga(Saga("s", int).step("notify", notify)).enqueue(1)
    await world.advance(1)
    assert world.calls == ["a", "a"]


async def test_a_wait_for_a_child_with_the_own_lock_is_fatal_and_frees_the_lock(world, jobs):
    post = jobs.task("post")(world.do)

    @jobs.task("close")
    async def close(job: JobContext):
        calls = [post.options(delay=HOUR).call("other"), post.options(lock="SE-1").call("fee")]
        await job.wait_for_jobs("fee", await job.step("book", jobs.enqueue_many, calls))

    handle = await close.options(lock="SE-1").enqueue()
    job = await world.run(handle, 0)
    await post.options(lock="SE-1").enqueue("deposit")
    await world.advance(1)
    assert (job.reason, world.calls) == ("fatal", ["fee", "deposit"])
    assert f"of 'post' needs the lock 'SE-1', which job {handle.id} keeps" in job.last_error
    await jobs.dead.requeue(handle.id, by="amy")
    assert (await world.run(handle)).state == "succeeded"


async def test_a_saga_that_waits_for_a_child_with_its_lock_is_undone_at_its_time_limit(world, jobs):
    post = jobs.task("post")(world.do)

    async def pay_fee(account: str):
        await current_job().wait_for_jobs("fee", [await post.options(lock="SE-1").enqueue("fee")])

    close = jobs.saga(Saga("close", str).step("fee", pay_fee), timeout=HOUR)
    assert (await world.run(await close.options(lock="SE-1").enqueue("SE-1"), 2 * HOUR)).reason == "compensated"


async def test_a_step_that_returns_handles_in_a_dict_is_told_to_return_a_list(world, jobs):
    post = jobs.task("post")(world.do)

    async def book():
        return {"fee": await post.enqueue("fee")}

    @jobs.task("close")
    async def close(job: JobContext):
        await job.step("book", book)

    assert "handles of jobs in a dict; return one, or a list" in (await world.run(await close.enqueue())).last_error


async def test_a_child_may_have_the_own_lock_if_no_wait_for_it_is_endless(world, jobs):
    post = jobs.task("post")(world.do)

    @jobs.task("close")
    async def close(job: JobContext):
        follow_up = await job.step("follow up", post.options(lock="SE-1").enqueue, "follow-up")
        await job.wait_for_jobs("other", [await job.step("other", post.options(lock="SE-2").enqueue, "child")])
        with pytest.raises(TimeoutError):
            await job.wait_for_jobs("follow-up", [follow_up], timeout=DAY)
        await world.do("closed")

    await close.options(lock="SE-1").enqueue()
    await world.advance(2 * DAY)
    assert world.calls == ["child", "closed", "follow-up"]


async def nothing(number: str) -> None:
    """Without a result, only the job itself tells of its end."""


async def test_the_ends_of_many_children_are_read_at_the_same_time(world, jobs, start, monkeypatch):
    child, get, reading, rounds = jobs.task("child")(nothing), world.link.get, set(), []

    async def slow_get(job_id):
        if not reading:
            rounds.append(job_id)
        reading.add(job_id)
        await asyncio.sleep(0)
        reading.remove(job_id)
        return await get(job_id)

    async def handler(job: JobContext) -> list[str | None]:
        calls = [child.options(delay=HOUR).call(str(number)) for number in range(300)]
        return await job.wait_for_jobs("all", await job.step("start", jobs.enqueue_many, calls))

    monkeypatch.setattr(world.link, "get", slow_get)
    world.link.calls.clear()
    handle = await start(handler)
    await world.advance(1)
    assert world.link.calls["state_of_job"] + world.link.calls["get"] < 5  # The first unfinished child ends it.
    assert await world.result(handle) == [None] * 300
    assert len(rounds) < 30
