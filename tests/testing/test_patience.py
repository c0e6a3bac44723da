"""The clock of a harness stands while a handler, step, job or relay waits for anything but the clock."""

import asyncio
from datetime import timedelta

import pytest

from acemq import (
    Ack,
    App,
    MemoryIdempotencyStore,
    MemoryJobStore,
    MemoryOutboxStore,
    Message,
    RequestTimeoutError,
    RetryPolicy,
    Topology,
)
from acemq.jobs import Jobs
from acemq.testing import JobsHarness, MessageHarness
from acemq.transports.memory import Profile
from tests.support.tiers import full_after

pytestmark = pytest.mark.virtual_time

QUEUES = Topology().queue("q").queue("other")
DAY = 86_400


def real_time() -> float:
    return asyncio.get_running_loop().time()


def outcomes(h: MessageHarness) -> list[str]:
    return [each.handled.outcome for each in h.handled(object)]


async def query(_: object) -> None:
    await asyncio.sleep(3)  # stands for I/O


class SlowClaims(MemoryIdempotencyStore):
    async def claim(self, *args, **options):
        await asyncio.sleep(3)
        return await super().claim(*args, **options)


@pytest.mark.parametrize("call", ["advance", "run_until_idle"])
@pytest.mark.parametrize("kind", full_after(2, ["consume", "batches", "claims", "ordered", "step", "respond"]))
async def test_the_clock_stands_for_each_run_of_a_handler(kind: str, call: str) -> None:
    at = []

    async def handle(message) -> None:
        await query(message)
        at.append(h.clock.monotonic())

    async def step(number: int) -> None:
        await handle(number)

    async with MessageHarness() as h:
        mq, options = h.mq, {"handler_timeout": 1, "concurrency": 1}
        await mq.declare(QUEUES)
        send = lambda number: mq.send("q", number)  # noqa: E731
        if kind == "batches":
            await mq.consume_batches("q", int, handle, most=1, within=1, **options)
        elif kind == "ordered":
            ordered = await mq.ordered("o", int).keyed_by(lambda _: "k").declare()
            send = ordered.send
            await ordered.consume(handle, handler_timeout=1)
        elif kind == "step":
            send = (await mq.pipeline("p", int).step("one", step, **options).start()).send
        elif kind == "respond":
            await mq.respond("q", int, handle, **options)
        else:
            claims = {"idempotency": SlowClaims(clock=h.clock)} if kind == "claims" else {}
            await mq.consume("q", int, handle, **options, **claims)
        for number in range(5):  # together they take longer than the patience
            await send(number)
        await getattr(h, call)(60)
        assert (at, outcomes(h)) == ([0] * 5, ["acked"] * 5)


async def test_after_the_patience_a_time_limit_ends_the_handler_which_can_clean_up(caplog) -> None:
    at = []

    async def hang(message: Message[int]) -> None:
        try:
            await asyncio.Event().wait()
        finally:
            await asyncio.sleep(1)
            at.append(h.clock.monotonic())

    async with MessageHarness(patience=2) as h:
        await h.mq.declare(QUEUES)
        await h.mq.consume("q", int, hang, handler_timeout=60, retry=RetryPolicy.fixed(2, 10))
        await h.mq.send("q", 1)
        began = real_time()
        await h.run_until_idle(DAY)
        assert 6 <= real_time() - began < 7
        assert (at, outcomes(h)) == ([60, 130], ["retried", "dead_lettered"])
    assert "moves on after patience=2 s; still busy: handler " in caplog.text


@pytest.mark.parametrize("runner", ["handler", "job"])
@pytest.mark.parametrize("wait", ["request", "requests", "pull", "publish"])
async def test_a_wait_for_the_clock_takes_no_real_time(wait: str, runner: str) -> None:
    jobs, at = Jobs(MemoryJobStore()), []

    async def ask() -> None:
        with pytest.raises(RequestTimeoutError):
            await h.mq.request("", "other", 1, int, timeout=5)

    @jobs.task("work")
    async def work() -> None:
        if wait == "pull":
            await h.mq.pull("other", int, wait=5)
        elif wait == "publish":
            h.broker.stall("publish")
            h.clock.call_later(5, lambda: h.broker.release("publish"))
            await h.mq.send("other", 1)
        else:
            await (ask() if wait == "request" else asyncio.gather(ask(), ask()))
        await query(None)
        at.append(h.clock.monotonic())

    async def handle(message: Message[int]) -> None:
        await work()

    async with MessageHarness(jobs=jobs, patience=DAY) as h:
        await h.mq.declare(QUEUES)
        await h.mq.consume("q", int, handle)
        began = real_time()
        await (work.enqueue() if runner == "job" else h.mq.send("q", 1))
        await h.advance(60)
        assert at == [5]
        assert real_time() - began < 4


async def test_a_partition_that_retries_or_is_halted_takes_no_real_time() -> None:
    async def fail(message: Message[int]) -> None:
        raise ConnectionError

    async with MessageHarness() as h:
        ordered = await h.mq.ordered("o", int).keyed_by(lambda _: "k").declare()
        await ordered.consume(fail)
        await ordered.send(1)
        began = real_time()
        await h.advance(600)
        assert outcomes(h) == ["retried"] * (3 + 17)  # before the halt, and during it
        assert real_time() - began < 1


@pytest.mark.full
async def test_a_message_that_returns_at_once_for_ever_lets_the_clock_move() -> None:
    async def wait_for_the_morning(message: Message[int]) -> Ack | None:
        return None if h.clock.monotonic() else Ack.release()

    async with MessageHarness(profile=Profile.RABBITMQ) as h:
        await h.mq.declare(Topology().queue("q", type="classic"))
        await h.mq.consume("q", int, wait_for_the_morning, max_deliveries=None)
        await h.mq.send("q", 1)
        await h.advance(1)
        assert outcomes(h)[-1] == "acked"


async def test_a_jobs_harness_on_the_same_clock_waits_for_handlers_too() -> None:
    async with MessageHarness() as h, JobsHarness(Jobs(MemoryJobStore()), clock=h.clock) as of_jobs:
        await h.mq.declare(QUEUES)
        await h.mq.consume("q", int, query, handler_timeout=1)
        await h.mq.send("q", 1)
        await of_jobs.advance(60)
        assert outcomes(h) == ["acked"]


async def test_a_timer_at_the_end_fires_after_many_uneven_steps() -> None:
    async with MessageHarness() as h:
        await h.advance(400 * DAY)
        for days in range(1, 20):
            fired = []
            for number in range(1, 10):
                h.clock.call_later(number * 1234.567891, lambda: None)
            h.clock.call_later(days * DAY, lambda fired=fired: fired.append(True))
            await h.advance(days * DAY)
            assert fired


@pytest.mark.filterwarnings("ignore:MemoryOutboxStore")
async def test_a_delayed_record_comes_at_its_time_and_an_idle_relay_seldom_fetches() -> None:
    app, store, at = App("amqp://rabbit.example"), MemoryOutboxStore(), []
    app.declare(QUEUES)
    app.relay(store)

    @app.consume("q", int)
    async def handle(message: Message[int]) -> None:
        at.append(h.clock.monotonic())

    fetches, claim = [], store.claim
    store.claim = lambda most: fetches.append(most) or claim(most)
    async with MessageHarness(app) as h:
        for delay in (0.05, 7.5, 1000.25, 3600):
            await h.mq.outbox(store).bind(None).send("q", 1, delay=delay)
        await h.run_until_idle()
        assert at == pytest.approx([0.05, 7.5])
        await h.advance(timedelta(hours=1))
        assert at == pytest.approx([0.05, 7.5, 1000.25, 3600])
        assert len(fetches) < 100
