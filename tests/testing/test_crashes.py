"""`crashes=True`: where work meets a crash, what its repeat gets, and what the test is told."""

import asyncio
import gc
import logging
import subprocess
import sys
from pathlib import Path

import pytest
from sqlalchemy import create_engine, text
from sqlalchemy.orm import Session

from acemq import (
    Ack,
    App,
    Batch,
    ConfigurationError,
    ConsumeInterceptor,
    Depends,
    FatalError,
    From,
    MemoryIdempotencyStore,
    Message,
    RetryPolicy,
    RoutingSlip,
    Saga,
    Topology,
)
from acemq.jobs import Dedupe, JobContext, Jobs, Until
from acemq.testing import JobsHarness, MessageHarness
from acemq.transports.memory import Profile

PROFILES = pytest.mark.parametrize("profile", ["FULL", "RABBITMQ", "AWS"])


@pytest.fixture
def app():
    app = App(name="shop")
    app.declare(Topology().queue("in", dead_letter=True).queue("out"))
    return app


@pytest.fixture
def jobs():
    return Jobs("memory://")


def crashes_in(caplog):
    return [each.args[0] for each in caplog.records if each.name == "acemq.testing" and each.levelno == logging.INFO]


def outcomes(h, kind=int):
    return [each.handled.outcome for each in h.handled(kind)]


async def send_and_run(h, *payloads):
    for payload in payloads:
        await h.mq.send("in", payload, message_id=f"m{payload}")
    await h.run_until_idle(60)


# Handlers


@PROFILES
async def test_a_message_comes_again_and_uses_no_attempt_or_delivery(app, profile, caplog):
    seen = []

    @app.consume("in", int, retry=RetryPolicy.none(), max_deliveries=2)
    async def handle(message: Message[int]) -> None:
        seen.append((message.redelivered, message.attempt, message.deliveries or 1))

    async with MessageHarness(app, profile=getattr(Profile, profile), crashes=True) as h:
        await send_and_run(h, 1)
        assert (seen, outcomes(h)) == ([(False, 1, 1), (True, 1, 1)], ["acked"])
    assert crashes_in(caplog) == ["the acknowledgement of message m1 in 'in'"]


async def test_a_failure_meets_no_crash(app, caplog):
    @app.consume("in", int, retry=RetryPolicy.fixed(2, 1))
    async def handle(number: int) -> None:
        raise ValueError

    async with MessageHarness(app, crashes=True) as h:
        await send_and_run(h, 1)
        assert (outcomes(h), crashes_in(caplog)) == (["retried", "dead_lettered"], [])


async def test_a_batch_repeats_only_its_accepted_messages(app):
    seen = []

    @app.consume_batches("in", int, most=3)
    async def handle(batch: Batch[int]) -> None:
        seen.append([each.payload for each in batch])
        for each in batch:
            if each.payload == 2:
                batch.settle(each, Ack.reject("even"))
        await app.mq.send("out", "done", message_id="done")

    async with MessageHarness(app, crashes=True) as h:
        await send_and_run(h, 1, 2, 3)
        assert seen == [[1, 2, 3], [1, 2, 3], [1, 3]]
        assert sorted(outcomes(h)) == ["acked", "acked", "rejected"]


@pytest.mark.parametrize("profile", ["FULL", "RABBITMQ"])
async def test_no_message_of_an_ordered_queue_overtakes_a_repeat(app, profile):
    seen, ledger = [], app.ordered("ledger", list).partitions(1).keyed_by(lambda _: "ada")

    @ledger.consume()
    def book(amounts: list) -> None:
        seen.append(amounts.pop())

    async with MessageHarness(app, profile=getattr(Profile, profile), crashes=True) as h:
        await ledger.send_many([[1], [2], [3]])
        await h.run_until_idle()
        assert (seen, outcomes(h, list)) == ([1, 1, 2, 2, 3, 3], ["acked"] * 3)


async def test_each_reader_of_a_stream_loses_its_offset(app, caplog):
    app.declare(Topology().stream("log"))
    seen, log = [], app.stream("log", int)

    @log.read(start=From.first())
    async def index(number: int) -> None:
        seen.append(number)

    @log.read(start=From.first())
    async def count(number: int) -> None:
        seen.append(-number)

    async with MessageHarness(app, crashes=True) as h:
        await log.publish(1, message_id="m1")
        await h.run_until_idle()
    assert sorted(seen) == [-1, -1, 1, 1]
    assert crashes_in(caplog) == ["saving the offset of message m1 in 'log'"] * 2


async def test_a_repeat_under_a_claim_forwards_with_the_same_id(app):
    @app.consume("in", int, idempotency=MemoryIdempotencyStore())
    async def stop(message: Message[int]) -> None:
        await app.mq.forward(RoutingSlip.of(message).advance(), message.payload, message.envelope)

    async with MessageHarness(app, crashes=True) as h:
        await h.mq.send_along(RoutingSlip.start_of("in", "out"), 1)
        await h.run_until_idle()
        assert ((await h.mq.depth("out")).ready, len(h.published(int, queue="out"))) == (2, 1)


@pytest.mark.parametrize("sender", ["coroutine", "task group", "thread"])
async def test_a_handler_sends_nothing_after_its_crash(app, sender):
    runs, sent = [], []

    async def send(number):
        await app.mq.send("out", "a")
        sent.append(number)

    async def in_coroutine(number: int) -> None:
        runs.append(number)
        try:
            await send(len(runs))
        except BaseException:
            await send(len(runs))

    async def in_group(number: int) -> None:
        runs.append(number)
        async with asyncio.TaskGroup() as group:
            group.create_task(send(len(runs)))

    def in_thread(number: int) -> None:
        runs.append(number)
        app.mq.blocking.send("out", "a")
        sent.append(len(runs))

    app.consume("in", int)({"coroutine": in_coroutine, "task group": in_group, "thread": in_thread}[sender])
    async with MessageHarness(app, crashes=True) as h:
        await send_and_run(h, 1)
        assert (sent, outcomes(h), len(h.published(str))) == ([2, 3], ["acked"], 2)


@pytest.mark.parametrize("failure", [FatalError("known"), Ack.reject("known")], ids=["raises", "rejects"])
@pytest.mark.parametrize("options", [{}, {"idempotency": MemoryIdempotencyStore}], ids=["redelivered", "in place"])
async def test_a_repeat_that_fails_fails_the_test(app, failure, options):
    @app.consume("in", int, **{name: make() for name, make in options.items()})
    async def handle(message: Message[int]) -> Ack | None:
        if message.redelivered and isinstance(failure, Exception):
            raise failure
        return failure if message.redelivered else None

    with pytest.raises(AssertionError, match=r"message m1 in 'in', the repeat has r.*known.* under once\(\)"):
        async with MessageHarness(app, crashes=True) as h:
            await send_and_run(h, 1)


@pytest.mark.parametrize("is_ordered", [False, True])
@pytest.mark.parametrize(("until", "charges"), [(Until.STARTED, 2), (Until.DONE, 2), (86_400, 1)])
async def test_a_message_comes_again_after_its_job_has_freed_its_key(app, jobs, is_ordered, until, charges):
    @jobs.task("charge")
    async def charge(cents: int) -> None: ...

    async def order(message: Message[int]) -> None:
        await charge.options(dedupe=Dedupe(message.id, until=until)).enqueue(message.payload)

    app.work(jobs, "default")
    ledger = app.ordered("ledger", int).partitions(1) if is_ordered else None
    (ledger.consume() if is_ordered else app.consume("in", int))(order)
    async with MessageHarness(app, crashes=True) as h:
        await (ledger.send(500, key="amy") if is_ordered else h.mq.send("in", 500))
        await h.advance(0)
        assert [job.state for job in h.enqueued(charge)] == ["succeeded"] * charges
        assert len(h.handled(int)) == 1


@pytest.mark.full
async def test_crashes_end_after_a_thousand(app, caplog):
    @app.consume("in", int)
    async def handle(number: int) -> None: ...

    async with MessageHarness(app, crashes=True) as h:
        await h.mq.send_many("in", range(1_001))
        await h.run_until_idle()
        assert (len(h.handled(int)), len(crashes_in(caplog))) == (1_001, 1_000)
    assert "gets no more" in caplog.text


class Billing:
    """A plain handler with `once`, which notes its runs, and writes a row with a unique number."""

    def __init__(self, folder):
        self.engine, self.runs = create_engine(f"sqlite:///{folder}/shop.db?timeout=30"), []
        self.app = App(name="billing", database=self.engine)
        with self.engine.begin() as connection:
            connection.execute(text("CREATE TABLE bills (n int UNIQUE)"))

        def get_session():
            with Session(self.engine) as session, session.begin():
                yield session

        @self.app.once()
        def bill(numbers: list, session: Session = Depends(get_session)) -> None:
            self.runs.append(number := numbers.pop())
            session.execute(text("INSERT INTO bills VALUES (:n)"), {"n": number})

        self.bill = bill

    def rows(self):
        with self.engine.connect() as connection:
            return list(connection.scalars(text("SELECT n FROM bills ORDER BY rowid")))


@pytest.fixture
async def billing(tmp_path):
    yield (billing := Billing(tmp_path))
    billing.engine.dispose()


async def test_once_loses_its_first_commit_and_skips_the_later_delivery(billing, caplog):
    billing.app.declare(Topology().queue("in"))
    billing.app.consume("in", list)(billing.bill)
    await billing.app.create_tables()
    async with MessageHarness(billing.app, crashes=True) as h:
        await h.mq.send("in", [7], message_id="m")
        await h.run_until_idle()
        assert (billing.runs, billing.rows(), outcomes(h, list)) == ([7, 7], [7], ["acked"])
    assert crashes_in(caplog) == ["the commit of message m in 'in'", "the acknowledgement of message m in 'in'"]


async def test_a_held_key_catches_up_in_order(billing):
    ledger = billing.app.ordered("ledger", list).partitions(1).keyed_by(lambda _: "ada").hold_keys()
    ledger.consume(retry=RetryPolicy.none())(billing.bill)
    await billing.app.create_tables()
    with billing.engine.begin() as connection:
        connection.execute(text("INSERT INTO bills VALUES (2)"))
    async with MessageHarness(billing.app, crashes=True) as h:
        await ledger.send_many([[1], [2], [3]])
        await h.run_until_idle()
        assert billing.rows() == [2, 1]
        with billing.engine.begin() as connection:
            connection.execute(text("DELETE FROM bills WHERE n = 2"))
        await h.advance(120)
    assert (billing.rows(), billing.runs[-4:]) == ([1, 2, 3], [2, 2, 3, 3])


# Jobs


async def test_a_workflow_replays_after_each_step_and_uses_no_attempt(jobs):
    seen = []

    async def note(number: int) -> None:
        seen.append(number)

    @jobs.task("long", retry=RetryPolicy.none(), retry_after_crash=True)
    async def long(job: JobContext) -> None:
        for number in range(30):
            await job.step(f"step {number}", note, number)
        await job.sleep("pause", 60)
        await asyncio.gather(*(job.step(f"part {number}", note, number) for number in range(30, 60)))

    async with JobsHarness(jobs, crashes=True) as h:
        job = await h.run(await long.enqueue())
    assert (job.state, job.attempt, sorted(seen)) == ("succeeded", 1, sorted([*range(60)] * 2))


async def test_a_single_attempt_and_a_failure_meet_no_crash(jobs, caplog):
    @jobs.task("single", retry=RetryPolicy.none())
    async def single() -> None:
        await failing.enqueue()

    @jobs.task("failing", retry=RetryPolicy.fixed(2, 1))
    async def failing() -> None:
        raise ValueError

    async with JobsHarness(jobs, crashes=True) as h:
        await single.enqueue()
        await h.run_until_idle()
        assert ([job.task for job in await h.dead()], crashes_in(caplog)) == (["failing"], [])


@pytest.mark.parametrize("kind", ["task", "step", "saga"])
async def test_a_job_whose_repeat_fails_fails_the_test(jobs, kind):
    made = []

    async def create(name: str) -> None:
        if made:
            raise FatalError("it exists")
        made.append(name)

    async def workflow(job: JobContext, name: str) -> None:
        await job.step("create", create, name)

    if kind == "saga":
        task = jobs.saga(Saga("create", str).step("create", create))
    else:
        task = jobs.task("create")(create if kind == "task" else workflow)
    with pytest.raises(AssertionError, match=r"create\), the repeat has failed"):
        async with JobsHarness(jobs, crashes=True) as h:
            await h.run(await task.enqueue("a"))


async def test_a_replay_that_leaves_out_the_lost_step_fails_the_test(jobs):
    made = []

    @jobs.task("join")
    async def join(job: JobContext) -> None:
        if not made:
            await job.step("create", lambda: made.append(1))

    with pytest.raises(AssertionError, match=r"step 'create' .* has taken another path"):
        async with JobsHarness(jobs, crashes=True) as h:
            await h.run(await join.enqueue())


# What the test is told


def test_the_option_is_true_or_false(jobs):
    with pytest.raises(ConfigurationError, match="must be True or False"):
        JobsHarness(jobs, crashes="no")


FAILING_TEST = """
import pytest
from acemq import App, Topology
from acemq.testing import MessageHarness

app, charges = App(name="shop"), []
app.declare(Topology().queue("orders"))

@app.consume("orders", int)
async def charge(cents: int) -> None:
    charges.append(cents)

@pytest.fixture
async def h():
    async with MessageHarness(app, crashes=True) as h:
        yield h

async def test_it(h):
    await h.mq.send("orders", 500, message_id="o-1")
    await h.run_until_idle()
    assert charges == [500]
"""


@pytest.mark.full
def test_the_report_of_pytest_names_the_crash_and_its_rule(tmp_path):
    (file := tmp_path / "test_shop.py").write_text(FAILING_TEST)
    command = [sys.executable, "-m", "pytest", "--asyncio-mode=auto", "-p", "no:cacheprovider", file]
    done = subprocess.run(command, cwd=Path(__file__).parents[2], capture_output=True, text=True, check=False)
    assert "[500, 500] == [500]" in done.stdout
    assert "simulated a crash before the acknowledgement of message o-1 in 'orders'. Write to the" in done.stdout


async def test_the_repeat_of_a_batch_is_not_mixed_with_a_message_that_fails(app):
    @app.consume_batches("in", int, most=3)
    async def handle(numbers: list[int]) -> None:
        if 4 in numbers:
            raise FatalError("four")

    async with MessageHarness(app, crashes=True) as h:
        await h.mq.send_many("in", [1, 2, 3, 4, 5])
        await h.run_until_idle(60)
        assert sorted(each.payload for each in await h.dead_letters("in", int)) == [4, 5]


async def test_a_task_that_the_crashed_run_has_not_awaited_is_no_failure(app, jobs):
    @app.consume("in", int)
    async def handle(message: Message[int]) -> None:
        audit = asyncio.create_task(app.mq.send("out", "audit", message_id="audit"))
        await app.mq.send("out", "done", message_id="done")
        await audit

    async def double(number: int) -> int:
        return 2 * number

    @jobs.task("steps", retry_after_crash=True)
    async def steps(job: JobContext) -> None:
        for each in [asyncio.create_task(job.step(f"s{number}", double, number)) for number in range(3)]:
            await each

    async with MessageHarness(app, jobs=jobs, crashes=True) as h:
        await send_and_run(h, 1)
        assert (await h.run(await steps.enqueue())).state == "succeeded"
        gc.collect()
        assert len(h.published(str)) == 2


async def test_a_repeat_gets_the_state_that_the_interceptors_have_left(app):
    class Login(ConsumeInterceptor):
        def before_handle(self, message):
            message.state["user"] = "ada"

    @app.consume("in", int, interceptors=[Login()])
    async def handle(message: Message[int]) -> None:
        await app.mq.send("out", message.state.pop("user"), message_id=message.id)

    async with MessageHarness(app, crashes=True) as h:
        await send_and_run(h, 1)
        assert outcomes(h) == ["acked"]


async def test_two_harnesses_of_the_same_jobs_must_both_make_crashes(app, jobs):
    @jobs.task("tell", retry_after_crash=True)
    async def tell(job: JobContext) -> None:
        await app.mq.send("out", "done", message_id=job.id)

    async with JobsHarness(jobs, crashes=True), MessageHarness(app, jobs=jobs, crashes=True) as h:
        await h.run(await tell.enqueue())
        assert len(h.published(str)) == 1
    with pytest.raises(ConfigurationError, match="give it crashes=True, too"):
        async with JobsHarness(jobs), MessageHarness(app, jobs=jobs, crashes=True):
            pass


async def test_a_step_whose_name_changes_is_reported_in_a_few_lines(jobs):
    runs = []

    async def charge() -> None:
        runs.append("charge")

    @jobs.task("pay", retry_after_crash=True)
    async def pay(job: JobContext) -> None:
        await job.step(f"charge {len(runs)}", charge)

    async def run() -> None:
        async with JobsHarness(jobs, crashes=True) as h:
            await pay.enqueue()
            await h.run_until_idle()

    with pytest.raises(AssertionError, match="the same name in each run") as raised:
        await run()
    assert len(str(raised.value).splitlines()) == 3
