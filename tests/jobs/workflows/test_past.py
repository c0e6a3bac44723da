"""A deploy cannot change the past of a job, and `job.changed` applies a change from now on."""

import asyncio
from contextlib import asynccontextmanager, suppress
from datetime import timedelta

import pytest
from sqlalchemy import NullPool, create_engine

from acemq import (
    Ack,
    EncryptedCodec,
    FatalError,
    JobRefusedError,
    JsonCodec,
    Keyring,
    MemoryJobStore,
    MovableClock,
    RetryPolicy,
    Saga,
)
from acemq.jobs import JobContext, JobRestart, Jobs, current_job
from acemq.jobs.worker.workflow import names
from acemq.ops.attention.stalled_jobs import stalled_findings
from acemq.ops.jobs import jobs as ops
from acemq.testing import JobsHarness
from tests.jobs.databases import async_engine, job_store, new_database

HOUR = timedelta(hours=1)
MONTH = 3 * HOUR
"""It is short, as a stalled job runs each hour."""
ENCRYPTED = EncryptedCodec(JsonCodec(), Keyring({"k": bytes(32)}, current="k"))


class Service:
    """Runs one job with one handler after another."""

    def __init__(self):
        self.clock, self.id = MovableClock(), None
        self.store = MemoryJobStore(clock=self.clock)
        self.calls, self.told, self.options, self.crashes = [], [], {}, False

    def book(self, what: str) -> None:
        self.calls.append(what)

    def months_of(self, kind):
        return [int(each.split()[1]) for each in dict.fromkeys(self.calls) if each.startswith(kind)]

    @asynccontextmanager
    async def build(self, handler, **options):
        jobs = Jobs(MemoryJobStore(), on_diagnostic=self.told.append, **self.options)
        self.task = jobs.task("t", retry_after_crash=True, **options)(handler)
        async with JobsHarness(jobs, clock=self.clock, store=self.store, patience=60, crashes=self.crashes) as harness:
            self.id = self.id or (await self.task.enqueue()).id
            yield jobs, harness

    async def run(self, handler, months, **options):
        async with self.build(handler, **options) as (jobs, harness):
            await harness.advance(months * MONTH)
            return await jobs.get(self.id)

    @property
    def stalls(self):
        return [each.message for each in self.told if each.name == "acemq.job.wait.stalled"]

    def billing(self, fee=None):
        """`fee` decides whether a month has one."""

        async def handler(job: JobContext):
            for month in range(9):
                await job.step(f"plan {month}", self.book, f"plan {month}")
                if fee and await fee(job, month):
                    await job.step(f"fee {month}", self.book, f"fee {month}")
                await job.sleep(f"month {month}", MONTH)

        return handler


async def always(job, month):
    return True


def from_now_on(job, month):
    return job.changed(f"fee {month}")


@pytest.fixture
def service():
    return Service()


# The guard


@pytest.mark.parametrize("version", [1, 2])
@pytest.mark.parametrize("mended", [None, from_now_on], ids=["old code", "changed"])
async def test_a_new_step_stalls_the_job_until_a_deploy_that_fits(service, version, mended):
    await service.run(service.billing(), 2.5)
    job = await service.run(service.billing(always), 1, version=version)
    assert (job.view, service.months_of("plan"), service.months_of("fee")) == ("suspended", [0, 1, 2], [])

    await service.run(service.billing(mended), 1.2, version=version)
    assert (service.months_of("plan"), service.months_of("fee")) == ([0, 1, 2, 3, 4], [3, 4] if mended else [])


async def test_a_stall_names_its_step_and_the_ways_out_and_tries_ever_less_often(service):
    await service.run(service.billing(), 1.5)
    async with service.build(service.billing(always)) as (jobs, harness):
        pauses = []
        while len(pauses) < 8:
            await harness.advance((await jobs.get(service.id)).due_at - service.clock.now())
            pauses.append(((await jobs.get(service.id)).due_at - service.clock.now()) / timedelta(minutes=1))
        (entry,) = (await stalled_findings(service.store, service.clock.now())).entries
        assert len(await jobs.read.attempts(service.id)) == 3, "each try replaces the last one"
    assert pauses == [1, 2, 4, 8, 16, 32, 60, 60]
    for text in (service.stalls[0], entry.detail):
        assert "wait 'month 0' as finished, but would now run the new step 'fee 0'" in text
        assert 'job.changed(…) or the old code, or signal acemq.allow with "fee 0"' in text


async def test_the_overview_counts_the_stalled_jobs_of_a_task_and_a_permission_is_confirmed(service):
    async with service.build(service.billing()) as (_, harness):
        await service.task.enqueue()
        await harness.advance(1.5 * MONTH)
    async with service.build(service.billing(always)) as (jobs, harness):
        await harness.advance(MONTH)
        (entry,) = (await stalled_findings(service.store, service.clock.now())).entries
        assert entry.detail.startswith("2 jobs of t cannot go on; the last one: has recorded")
        assert (await ops.signal(jobs, service.id, "acemq.allow", '"fee 0"', by="amy"))[1].startswith("The permission")


@pytest.mark.parametrize("options", [{}, {"codec": ENCRYPTED}], ids=["plain", "encrypted"])
async def test_an_operator_allows_one_step_at_a_time(service, options):
    service.options = options
    await service.run(service.billing(), 2.5)
    async with service.build(service.billing(always)) as (jobs, harness):
        await harness.advance(MONTH / 2)
        with pytest.raises(JobRefusedError, match="is not of type str"):
            await jobs.signal(service.id, "acemq.allow", 0)
        for step, fees in (("fee 0", [0]), ("fee 7", [0]), ("fee 1", [0, 1, 2, 3])):
            assert await jobs.signal(service.id, "acemq.allow", step)
            await harness.advance(0)
            assert service.months_of("fee") == fees


@pytest.mark.parametrize("is_at_first_line", [False, True])
@pytest.mark.parametrize(
    ("end", "state"), [("return", "succeeded"), ("raise", "dead"), ("reject", "dead"), ("restart", "pending")]
)
async def test_a_job_ends_in_its_past_only_if_that_is_allowed(service, end, state, is_at_first_line):
    async def handler(job: JobContext, is_restarted: bool = False):
        if is_restarted:
            return await job.sleep("for ever", 99 * MONTH)
        if not is_at_first_line:
            await job.step("plan 0", service.book, "plan 0")
        if end == "raise":
            raise FatalError("unpaid")
        return {"reject": Ack.reject("unpaid"), "restart": JobRestart(service.task.call(True))}.get(end)

    await service.run(service.billing(), 1.5)
    async with service.build(handler, version=2) as (jobs, harness):
        await harness.advance(MONTH / 2)
        assert "would now end before it" in service.stalls[0]
        assert [each.name for each in await jobs.read.steps(service.id)] == ["plan 0", "plan 1"]
        await jobs.signal(service.id, "acemq.allow", "return")
        await harness.advance(0)
        assert ((await jobs.get(service.id)).state, len(service.stalls)) == (state, 1)


@pytest.mark.parametrize("place", ["after a step", "first", "first in a thread"])
async def test_finish_in_does_not_end_a_job_in_its_past(request, service, place):
    async def handler(job: JobContext):
        if place == "after a step":
            await job.step("plan 0", service.book, "plan 0")
        async with engine.begin() as connection:
            await job.finish_in(connection)

    def plain_handler(job: JobContext):
        with create_engine(url, poolclass=NullPool).begin() as connection:
            job.finish_in_sync(connection)

    engine = async_engine(url := new_database(request, "sqlite"))
    service.store = job_store(url, clock=service.clock, create_schema=True)
    await service.run(service.billing(), 1.5)
    job = await service.run(plain_handler if place == "first in a thread" else handler, 0.5)
    await engine.dispose()
    assert (job.view, len(service.stalls)) == ("suspended", 1)


@pytest.mark.parametrize(("allowed", "calls"), [("fee", ["paid", "fee", "shipped"]), ("return", ["paid"])])
async def test_a_permission_passes_a_wait_for_a_signal_without_a_raised_version(service, allowed, calls):
    async def handler(job: JobContext):
        await job.step("begin", bool)
        if change == "return":
            return
        if change == "fee":
            await job.step("fee", service.book, "fee")
        await job.wait_for("order", None)
        await job.step("paid", service.book, "paid")
        await job.sleep("month", MONTH)
        await job.step("shipped", service.book, "shipped")

    change = None
    async with service.build(handler) as (jobs, harness):
        await jobs.signal(service.id, "order")
        await harness.advance(MONTH / 2)
    change = allowed
    async with service.build(handler) as (jobs, harness):
        await harness.advance(MONTH)
        await jobs.signal(service.id, "acemq.allow", allowed)
        await harness.advance(MONTH)
        assert ((await jobs.get(service.id)).state, service.calls) == ("succeeded", calls)


@pytest.mark.parametrize("change", ["new step", "renamed wait"])
async def test_a_stalled_job_collects_the_results_of_its_children(service, change):
    async def child() -> int:
        return 7

    async def handler(job: JobContext):
        if deployed == "new step":
            await job.step("fee", service.book, "fee")
        await job.sleep("renamed" if deployed == "renamed wait" else "first", 1)
        handle = await job.step("start", task.options(delay=MONTH).enqueue)
        await job.sleep("month", 2 * MONTH)
        service.calls += await job.wait_for_jobs("end", [handle])

    for build, months in ((None, 0.5), (change, 0.9), (None, 2)):
        deployed = build
        async with service.build(handler) as (jobs, harness):
            task = jobs.task("child", keep_result=HOUR)(child)
            await harness.advance(months * MONTH)
    assert service.stalls
    assert service.calls == [7]


async def test_a_passing_error_before_the_records_is_retried(service):
    async def handler(job: JobContext):
        if errors:
            raise errors.pop()
        await service.billing()(job)

    errors = []
    await service.run(handler, 1.5, retry=RetryPolicy.fixed(2, 1))
    errors.append(OSError("away"))
    await service.run(handler, 1, retry=RetryPolicy.fixed(2, 1))
    assert (service.months_of("plan"), service.stalls) == ([0, 1, 2], [])


@pytest.mark.parametrize(("version", "calls"), [(1, ["ship"]), (2, [])])
async def test_only_a_raised_version_guards_a_loop_of_sleeps(service, version, calls):
    async def handler(job: JobContext):
        for number in range(polls):
            await job.sleep(f"poll {number}", MONTH)
        await job.step("ship", service.book, "ship")

    polls = 9
    await service.run(handler, 3.5)
    polls = 1
    await service.run(handler, 0.5, version=version)
    assert service.calls == calls


async def test_a_loop_that_leaves_on_a_value_outside_of_steps_stalls_until_a_step_reads_it(service):
    async def is_paid() -> bool:
        return has_paid

    async def handler(job: JobContext):
        for day in range(9):
            await job.step(f"remind {day}", service.book, f"remind {day}")
            await job.sleep(f"day {day}", MONTH)
            if is_mended:
                if await job.changed(f"paid {day}") and await job.step(f"paid {day}", is_paid):
                    break
            elif has_paid:
                break
        await job.step("thank", service.book, "thank")

    has_paid = is_mended = False
    await service.run(handler, 2.5)
    has_paid = True
    assert (await service.run(handler, 1)).view == "suspended"
    is_mended = True
    assert (await service.run(handler, 1)).state == "succeeded"
    assert service.calls == ["remind 0", "remind 1", "remind 2", "thank"]


# job.changed


@pytest.mark.parametrize("crashes", [False, True])
@pytest.mark.parametrize("form", ["async", "plain", "branch"])
async def test_a_change_applies_from_the_next_month(service, form, crashes):
    def plain(job: JobContext):
        for month in range(9):
            job.step_sync(f"plan {month}", service.book, f"plan {month}")
            if fee and job.changed_sync(f"fee {month}"):
                job.step_sync(f"fee {month}", service.book, f"fee {month}")
            job.sleep_sync(f"month {month}", MONTH)

    async def report(job):
        for number in range(9):
            await job.step(f"report {number}", service.book, f"report {number}")
            await job.sleep(f"rest {number}", 0.7 * MONTH)

    async def branch(job: JobContext):
        await asyncio.gather(service.billing(fee)(job), report(job))

    service.crashes = crashes
    for fee in (None, from_now_on):
        await service.run({"async": service.billing(fee), "plain": plain, "branch": branch}[form], 2.3)
    assert (service.months_of("plan"), service.months_of("fee"), service.stalls) == ([0, 1, 2, 3, 4], [3, 4], [])


async def test_the_records_of_another_branch_do_not_keep_a_change_from_a_new_job(world, start):
    async def charge(job):
        await job.step("plan", world.do, "plan")
        await asyncio.sleep(0)
        if job.attempt == 1:
            await reported.wait()
            raise OSError("away")
        return await job.changed("fee")

    async def report(job):
        for page in range(3):
            await job.step(f"page {page}", world.do, "page")
        reported.set()

    async def handler(job: JobContext) -> bool:
        return (await asyncio.gather(charge(job), report(job)))[0]

    reported = asyncio.Event()
    assert await world.result(await start(handler)) is True


async def test_a_repeated_step_does_not_bring_a_change_to_the_months_after_it(service):
    async def welcome():
        if not is_mended:
            raise FatalError("no address")

    async def handler(job: JobContext):
        with suppress(FatalError):
            await job.step("welcome", welcome)
        await service.billing(fee)(job)

    is_mended, fee = False, None
    async with service.build(handler) as (jobs, harness):
        await harness.advance(2.5 * MONTH)
        await jobs.cancel(service.id, by="amy")
        await jobs.dead.requeue(service.id, by="amy", repeat_step="welcome")
        is_mended, fee = True, from_now_on
        await harness.advance(MONTH)
    assert service.months_of("fee") == [3]


async def test_a_job_that_is_dead_at_the_limit_of_steps_can_adopt_a_restart(service, monkeypatch):
    async def handler(job: JobContext, first: int = 0):
        for month in range(first, 99):
            await job.step(f"plan {month}", service.book, f"plan {month}")
            await job.sleep(f"month {month}", MONTH)
            if restarts and await job.changed(f"restart {month}"):
                return JobRestart(service.task.call(month + 1))
        return None

    monkeypatch.setattr(names, "MAX_STEPS_PER_JOB", 6)
    restarts = False
    assert "return JobRestart" in (await service.run(handler, 4)).last_error
    restarts = True
    async with service.build(handler) as (jobs, harness):
        await jobs.dead.requeue(service.id, by="amy")
        await harness.advance(4.5 * MONTH)
    assert service.months_of("plan") == [*range(8)]


async def twice(job: JobContext):
    await job.changed("fee")
    await job.changed("fee")


async def within_a_step(job: JobContext):
    await job.step("charge", job.changed, "fee")


async def without_a_name(job: JobContext):
    await job.changed("")


async def blocking(job: JobContext):
    job.changed_sync("fee")


def not_awaited(job: JobContext):
    if job.changed("fee"):
        job.step_sync("fee", pytest.fail)


@pytest.mark.parametrize(
    ("handler", "error"),
    [
        (twice, "occurs twice in this run; in a loop, give each round its own name"),
        (within_a_step, "is inside step 'charge'"),
        (without_a_name, "name of the change"),
        (blocking, "would block the event loop"),
        (not_awaited, "changed_sync"),
    ],
)
async def test_a_wrong_call_of_changed_is_fatal(world, start, handler, error):
    job = await world.run(await start(handler))
    assert job.reason == "fatal"
    assert error in job.last_error


async def test_a_saga_cannot_call_changed(world, jobs):
    async def charge(subject: int):
        await current_job().changed("fee")

    job = await world.run(await jobs.saga(Saga("s", int).step("charge", charge)).enqueue(1))
    assert "between the steps of a workflow" in job.last_error


# job.now


@pytest.mark.parametrize("form", ["async", "plain"])
async def test_now_records_the_time_of_the_store(world, start, form):
    async def handler(job: JobContext):
        for name in "ab":
            seen.append(await job.now(f"before {name}"))
            await job.sleep(name, HOUR)

    def plain(job: JobContext):
        for name in "ab":
            seen.append(job.now_sync(f"before {name}"))
            job.sleep_sync(name, HOUR)

    seen, began_at = [], world.clock.now()
    await world.result(await start(handler if form == "async" else plain))
    assert [(each - began_at) / HOUR for each in seen] == [0, 0, 1, 0, 1]


async def test_a_direct_call_takes_each_change_and_has_the_time_of_the_harness(world, jobs):
    @jobs.task("async")
    async def handler(job: JobContext):
        return await job.changed("fee"), await job.now("now")

    @jobs.task("plain")
    def plain(job: JobContext):
        return job.changed_sync("fee"), job.now_sync("now")

    assert await handler() == plain() == (True, world.clock.now())
