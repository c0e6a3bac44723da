"""The rates of groups and the costs of jobs, with workers. The conformance suite has the rules of the stores."""

from collections import defaultdict
from datetime import timedelta
from decimal import Decimal

import pytest

from acemq import Ack, ConfigurationError, JobRefusedError, RetryPolicy, Saga, ThrottledError
from acemq.jobs import Actor, Breaker, Failure, JobContext, Place, Rate, current_job
from acemq.jobs.values import GROUP_HEADER
from acemq.jobs.values.limits import COST_HEADER, GROUP_RATE_HEADER, cost_of, group_limit_of
from acemq.ops.jobs.jobs import enqueue
from tests.jobs.worker.each_store import bench as bench
from tests.support.handlers import nothing

THOUSAND = Rate(1_000, per=60)
HOUR = timedelta(hours=1)


class Starts(defaultdict):
    """The seconds at which the jobs of each group have started."""

    def __init__(self, sim):
        super().__init__(list)
        self._clock, self._began = sim.clock, sim.clock.now()

    def note(self, job):
        """Return whether it is the group's first start."""
        self[job.group].append((self._clock.now() - self._began).total_seconds())
        return len(self[job.group]) == 1


async def test_three_workers_give_each_tenant_the_rate_of_its_plan(sim):
    starts = Starts(sim)

    async def ask(job: JobContext):
        starts.note(job)

    for jobs in [sim.program() for _ in range(3)]:
        task = jobs.task("ask", group_rate=THOUSAND)(ask)
        await jobs.work("default", poll=HOUR)
    await jobs.enqueue_many([task.options(group="basic", cost=500).call()] * 5)
    await jobs.enqueue_many([task.options(cost=500, group_rate=Rate(2_000, per=60)).options(group="large").call()] * 5)
    await jobs.enqueue_many([task.options(group="huge jobs", cost=5_000).call()] * 2)
    await sim.advance(400)
    assert starts == {"basic": [0, 0, 60, 60, 120], "large": [0, 0, 0, 0, 60], "huge jobs": [0, 300]}


async def test_a_retry_pays_its_cost_toward_the_rate_of_the_task_again(sim):
    starts = Starts(sim)

    @sim.jobs.task("ask", rate=THOUSAND, retry=RetryPolicy.fixed(3, 1))
    async def ask(job: JobContext):
        starts.note(job)
        raise ConnectionError

    await ask.options(cost=1_500).enqueue()
    await sim.jobs.work("default", poll=HOUR)
    await sim.advance(400)
    assert starts == {None: [0, 90, 180]}


@pytest.mark.parametrize("way", ["raised", "classified", "last attempt", "step", "saga"])
async def test_a_throttled_failure_holds_only_its_group_and_opens_no_breaker(sim, way):
    starts = Starts(sim)
    options = {"group_rate": THOUSAND, "breaker": Breaker(failures=1), "retry": RetryPolicy.fixed(2, 100)}

    async def call_provider(job: JobContext) -> None:
        if starts.note(job) and job.group == "refused":
            raise KeyError("429") if way == "classified" else ThrottledError(retry_after=40)

    async def in_step(job: JobContext):
        await job.step("call", call_provider, job, retry=RetryPolicy.fixed(2, 100))

    async def in_saga(subject: int) -> None:
        await call_provider(current_job())

    if way == "saga":
        task = sim.jobs.saga(Saga("ask", int).step("call", in_saga), **options)
    else:
        options |= {"retry": RetryPolicy.none()} if way == "last attempt" else {}
        options |= {"classify": lambda _: Failure.throttled(40)} if way == "classified" else {}
        task = sim.jobs.task("ask", **options)(in_step if way == "step" else call_provider)
    arguments = [1] if way == "saga" else []
    await sim.jobs.enqueue_many([task.options(group="refused").call(*arguments)] * 2)
    await sim.jobs.work("default", poll=HOUR, concurrency=1)
    await sim.advance(1)
    await task.options(group="other").enqueue(*arguments)
    await sim.advance(60)
    assert starts == {"refused": [0, 40], "other": [1]}


async def starts_after_a_429(sim, header, retry, way="raised"):
    """Return when the refused job and the next one of its tenant start."""
    starts, began = [], sim.clock.monotonic()
    classify = (lambda _: Failure.throttled(header)) if way == "classified" else None

    @sim.jobs.task("ask", group_rate=THOUSAND, retry=retry, classify=classify)
    async def ask(job: str):
        starts.append((job, sim.clock.monotonic() - began))
        if len(starts) > 1:
            return None
        if way == "returned":
            return Ack.retry(ThrottledError(retry_after=header))
        raise KeyError("429") if way == "classified" else ThrottledError(retry_after=header)

    await sim.jobs.enqueue_many(ask.options(group="a").call(job) for job in ("refused", "next"))
    await sim.jobs.work("default", poll=HOUR, concurrency=1)
    await sim.advance(130)
    return dict(starts)


@pytest.mark.parametrize(
    ("header", "way"),
    [
        ("120", "raised"),
        (Decimal(120), "raised"),
        ("Fri, 01 Jan 2027 00:02:00 GMT", "raised"),
        ("Friday, 01-Jan-27 00:02:00 GMT", "raised"),
        ("Fri Jan  1 00:02:00 2027", "raised"),
        ("Fri, 01 Jan 2027 00:02:00 GMT", "classified"),
        ("120", "returned"),
    ],
)
async def test_each_form_of_retry_after_holds_the_job_and_its_group(sim, header, way):
    assert await starts_after_a_429(sim, header, RetryPolicy.fixed(2, 10), way) == {"refused": 120, "next": 120}


@pytest.mark.parametrize("header", [None, "0", 0, "", "soon", "-5", "Thu, 31 Dec 2026 23:00:00 GMT", float("nan")])
async def test_a_429_without_a_usable_time_holds_the_group_for_the_wait_of_the_policy(sim, header):
    assert await starts_after_a_429(sim, header, RetryPolicy.fixed(2, 10)) == {"refused": 10, "next": 10}


@pytest.mark.parametrize(("retry", "hold"), [(RetryPolicy.fixed(24, HOUR), 60), (RetryPolicy.fixed(1, 0), 1)])
async def test_such_a_hold_lasts_from_a_second_to_a_minute(sim, retry, hold):
    assert await starts_after_a_429(sim, None, retry) == {"refused": 0, "next": hold}


async def test_a_number_that_no_timedelta_can_hold_still_holds_the_group(sim):
    assert await starts_after_a_429(sim, "9" * 30, RetryPolicy.fixed(2, 10)) == {"refused": 0}


@pytest.mark.parametrize(("is_stored", "second_start"), [(True, 3_600), (False, 0)])
async def test_a_hold_lasts_at_most_an_hour_and_a_lost_one_loses_no_outcome(sim, is_stored, second_start):
    starts = Starts(sim)

    @sim.jobs.task("ask", group_rate=THOUSAND)
    async def ask(job: JobContext):
        if starts.note(job):
            raise ThrottledError(retry_after=5 * HOUR)

    sim.link.refused |= set() if is_stored else {"hold_group"}
    first, _ = await sim.jobs.enqueue_many([ask.options(group="a").call()] * 2)
    await sim.jobs.work("default", poll=HOUR, concurrency=1, heartbeat=600, heartbeat_timeout=HOUR)
    await sim.advance(3_601)
    assert (starts["a"], await sim.state(first)) == ([0, second_start], ("retrying", 1))


async def test_without_a_group_rate_a_throttled_failure_holds_nothing(sim):
    @sim.jobs.task("ask")
    async def ask():
        raise ThrottledError(retry_after=40)

    handles = await sim.jobs.enqueue_many([ask.options(group="a").call()] * 2)
    await sim.jobs.work("default", concurrency=1)
    await sim.advance(1)
    assert [await sim.state(each) for each in handles] == [("retrying", 1)] * 2
    assert sim.link.calls["hold_group"] == 0


async def test_after_a_reset_a_customer_starts_at_once_under_the_larger_plan(sim):
    starts, month = Starts(sim), timedelta(days=30)

    @sim.jobs.task("report", group_rate=Rate(1, per=month))
    async def report(job: JobContext):
        starts.note(job)

    await sim.jobs.enqueue_many(report.options(group=each).call() for each in ("pays", "stays") * 2)
    await sim.jobs.work("default", poll=HOUR)
    await sim.advance(10)
    assert await sim.jobs.queues.reset_group("default", "pays", by="shop")
    await sim.advance(10)
    assert starts == {"pays": [0, 10], "stays": [0]}
    with pytest.raises(JobRefusedError, match="group"):
        await sim.jobs.queues.reset_group("default", "")


async def test_an_estimate_of_no_cost_counts_as_one(sim):
    task = sim.jobs.task("ask", group_rate=THOUSAND)(nothing).options(group="a", cost=5)
    handle = await task.options(cost=0).enqueue()
    assert COST_HEADER not in (await handle.get()).headers


async def test_bad_rates_and_costs_are_refused_and_nothing_is_stored(sim):
    limited = sim.jobs.task("limited", group_rate=THOUSAND)(nothing)
    plain = sim.jobs.task("plain")(nothing)
    for cost in (-1, 1.5, True, "10", 2_000_000_001):
        with pytest.raises(ConfigurationError, match="cost="):
            limited.options(group="a", cost=cost)
    with pytest.raises(ConfigurationError, match="group_rate=100 must be a Rate"):
        limited.options(group_rate=100)
    with pytest.raises(ConfigurationError, match="group_rate=100 must be a Rate"):
        sim.jobs.task("other", group_rate=100)
    with pytest.raises(ConfigurationError, match="has no group_rate that a call could replace"):
        plain.options(group="a", group_rate=THOUSAND)
    with pytest.raises(JobRefusedError, match="need a group"):
        await limited.options(cost=5).enqueue()
    with pytest.raises(ConfigurationError, match="gives its jobs no group"):
        limited.tracking()
    with pytest.raises(ConfigurationError, match="share one count"):
        sim.jobs.task("other", group_rate=Rate(5, per=1))(nothing)
    with pytest.raises(ConfigurationError, match="at most 1,000,000"):
        await sim.jobs.queues.limit("default", Rate(1_000_001, per=1))
    sim.jobs.task("other", group_rate=Rate(5, per=1), queue="other")(nothing)
    sim.jobs.task("same", group_rate=THOUSAND)(nothing)
    assert (await sim.jobs.read.count(Place.ACTIVE)).value == 0


@pytest.mark.parametrize("option", ["rate", "group_rate"])
@pytest.mark.parametrize(("rate", "most"), [(THOUSAND, 1_440_000), (Rate(1_000, per=720 * HOUR), 1_000)])
async def test_a_cost_that_would_hold_the_others_for_more_than_a_day_is_refused(sim, option, rate, most):
    task = sim.jobs.task("ask", **{option: rate})(nothing).options(group="a")
    calls = [task.options(cost=cost).call() for cost in (most, most + 1)]
    with pytest.raises(JobRefusedError, match=f"the {option} of task 'ask'.* at most {most:,}"):
        await sim.jobs.enqueue_many(calls)
    with pytest.raises(JobRefusedError, match="for more than a day"):
        sim.jobs.schedule("nightly", "0 2 * * *", calls[1])
    await sim.jobs.enqueue_many(calls[:1])
    assert (await sim.jobs.read.count(Place.ACTIVE)).value == 1


async def test_the_plan_of_a_call_decides_on_its_largest_cost(sim):
    task = sim.jobs.task("ask", group_rate=THOUSAND)(nothing).options(group="a")
    await task.options(cost=2_880_000, group_rate=Rate(2_000, per=60)).enqueue()
    with pytest.raises(JobRefusedError, match="at most 1,440,"):
        await task.options(cost=1_441, group_rate=Rate(1, per=60)).enqueue()


async def test_a_job_that_an_operator_repeats_keeps_its_cost_and_plan(sim):
    task = sim.jobs.task("ask", group_rate=THOUSAND)(nothing)
    first = await task.options(group="a", cost=7, group_rate=Rate(9, per=0.5)).enqueue()
    again = await enqueue(sim.jobs, "ask", {}, by=Actor(by="amy"), group="a", like=first.id)
    headers = (await sim.jobs.get(again.id)).headers
    assert (cost_of(headers), group_limit_of(headers, THOUSAND).rate) == (7, Rate(9, per=0.5))


@pytest.mark.parametrize("text", ["", "x", "-1", "0/1", "1/nan", "1/inf", "1/1e300", "9" * 5_000])
def test_a_damaged_header_counts_as_missing(text):
    headers = {GROUP_HEADER: "a", COST_HEADER: text, GROUP_RATE_HEADER: text}
    assert (cost_of(headers), group_limit_of(headers, THOUSAND).rate) == (1, THOUSAND)


@pytest.mark.full
async def test_a_busy_group_is_served_at_once_beside_many_held_ones_and_a_new_one_soon(bench):
    limits = {"group_rates": {"t": THOUSAND}}
    names = [f"held {number}" for number in range(1_300)]
    await bench.insert(*(bench.job(headers={GROUP_HEADER: name}) for name in names))
    for name in names:
        await bench.store.hold_group("q", name, HOUR)

    async def wait_for(group):
        began = bench.clock.now()
        while group not in [job.headers[GROUP_HEADER] for job in (await bench.request(5, **limits)).jobs]:
            await bench.forward(timedelta(milliseconds=50))
        return (bench.clock.now() - began).total_seconds()

    await bench.add(300, headers={GROUP_HEADER: "busy"})
    assert await wait_for("busy") <= 0.6
    assert [await wait_for("busy") for _ in range(10)] == [0] * 10
    await bench.add(headers={GROUP_HEADER: "new"})
    assert await wait_for("new") <= 0.7
    for _ in range(100):  # An idle worker learns in the end that no group has a job for it.
        if not ((found := await bench.request(100, **limits)).jobs or found.is_partial):
            break
        await bench.forward(timedelta() if found.jobs else found.next_due - found.now)
    assert (found.jobs, found.is_partial) == ((), False)


async def test_the_largest_rate_takes_the_largest_cost(sim):
    task = sim.jobs.task("ask", group_rate=Rate(2_000_000_000, per=60))(nothing)
    assert (await task.options(group="a", cost=2_000_000_000).enqueue()).was_new
