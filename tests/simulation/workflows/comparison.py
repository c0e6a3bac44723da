"""Runs a drawn workflow with kills and replays, and once without them."""

import asyncio
import logging
import traceback
from contextlib import suppress
from datetime import timedelta
from random import Random
from tempfile import TemporaryDirectory

from acemq import Depends, FatalError, MovableClock, NotWaitingError, RetryPolicy, Saga
from acemq.core.clock import sleep
from acemq.jobs import JobContext, current_job
from acemq.jobs.formats.notes import notes_of
from tests.jobs.workflows.kills import open_world
from tests.simulation.workflows.one_run import OneRun
from tests.simulation.workflows.program import Drawing, Program
from tests.simulation.workflows.transactions import Transactions
from tests.simulation.workflows.years import check_years

WEEK = timedelta(days=7)
REPAIRS = ("before a repair", "left by a repair")


async def without_replays(drawing):
    async def child(name, seconds):
        await sleep(clock, seconds)
        return await program.effect(name)

    async def start_children(name, seconds):
        return [asyncio.create_task(child(f"{name} child {each}", each * seconds)) for each in range(2)]

    clock = MovableClock()
    program = Program(clock, start_children)
    run = asyncio.create_task(program.run(OneRun(clock, drawing.signals), drawing.tree))
    await clock.advance(WEEK)
    return run.result(), program.effects


async def with_replays(drawing, world, kind, transactions):
    jobs, children = world.jobs, []

    @jobs.task("child", keep_result=timedelta(hours=2))
    async def child(job: JobContext, name: str) -> str:
        children.append(name)
        return await program.effect(name)

    async def start_children(name, seconds):
        return await jobs.enqueue_many(
            child.options(delay=each * seconds).call(f"{name} child {each}") for each in range(2)
        )

    async def handler(seen: int) -> int:
        return await program.run(current_job(), drawing.tree, seen)

    program, options = Program(world.clock, start_children), {"keep_result": WEEK, "retry": RetryPolicy.fixed(99, 1)}

    if transactions:
        program.act = transactions.around(program.act)

    async def in_transaction(seen: int, _=Depends(program.transaction)) -> int:
        return await handler(seen)

    async def ship():
        if not is_repaired:
            raise FatalError("the carrier is away")

    async def with_final_failure(seen: int) -> int:
        """The drawn workflow comes before the failed step, or is the reaction that the repair leaves behind."""
        job = current_job()
        if kind == "before a repair":
            results.append(await handler(seen))
        try:
            await job.step("ship", ship)
        except FatalError:
            await job.step("alert", asyncio.sleep, 0)
            if kind == "left by a repair":
                results.append(await handler(seen))
            raise
        await job.sleep("transit", 1)
        return results[-1]

    results, is_repaired = [], False
    if kind in REPAIRS:
        task = jobs.task("t", **options)(with_final_failure)
    elif kind == "saga":
        task = jobs.saga(Saga("s", int).step("all", handler), **options)
    else:
        task = jobs.task("t", **options)(in_transaction if kind == "transaction" else handler)
    handle = await task.enqueue(0)
    for number, (at, name) in enumerate(drawing.signals):
        await world.advance(at - world.clock.monotonic())
        with suppress(NotWaitingError):
            for _ in range(2):
                await jobs.signal(handle.id, name, number, id=str(number))
    if kind in REPAIRS:
        assert (await world.run(handle, WEEK)).reason == "fatal"
        is_repaired = True
        await jobs.dead.requeue(handle.id, by="amy", repeat_step="ship")
    result = await world.result(handle)
    await check_timeline(jobs, handle, len(children))
    assert (len(children), world.said("wait.stalled")) == (len(set(children)), [])
    notes = notes_of(await world.link.steps(handle.id))
    assert "passed" not in {note.kind for note in notes}, "unchanged code was taken for another build"
    return result, program.effects


async def check_timeline(jobs, handle, children):
    timeline = await jobs.read.timeline(handle.id)
    done = [each for each in timeline if each.state == "done"]
    assert {each.name for each in done} == {
        each.name for each in await jobs.read.steps(handle.id) if each.state == "done"
    }
    assert [each.at for each in done] == sorted(each.at for each in done)
    # `Transactions` counts the receipts of its steps itself.
    assert sum(each.state == "succeeded" for each in timeline if each.name != "receipt") == children


async def check(seed, url=None, *, with_once=False, kind=None):
    drawing = Drawing(random := Random(seed))
    expected, share = await without_replays(drawing), random.choice((0, 0.3, 1))
    async with open_world(url, lambda name: random.random() < share, url if with_once else None) as world:
        transactions = Transactions(world, url, random) if with_once else None
        kind = kind or ("task", "transaction", "task", "saga")[seed % 4]
        result, effects = await with_replays(drawing, world, kind, transactions)
    if transactions:
        transactions.check()
    assert (result, effects) == expected, f"only one of the runs has {sorted(effects ^ expected[1])}"


class DrawnWorkflows:
    """Offers the comparison to `make simulate`."""

    name = "workflows"

    def failure_of(self, seed):
        logging.disable()  # Each kill would be logged.
        try:
            asyncio.run(check(seed))
            asyncio.run(check_years(seed))
            if seed % 5 == 1:
                asyncio.run(check(seed, kind=REPAIRS[seed % 2]))
            if seed % 5 == 0:
                with TemporaryDirectory() as folder:
                    asyncio.run(check(seed, f"sqlite:///{folder}/jobs.db", with_once=True))
        except AssertionError:
            return f'{traceback.format_exc()}To run it again: make simulate ARGS="--of {self.name} --seed {seed}"'
        finally:
            logging.disable(logging.NOTSET)
        return None
