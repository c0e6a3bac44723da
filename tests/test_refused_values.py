"""A value that acemq refuses to write ends its run. A retry would repeat all that came before the refusal."""

import math
import uuid
from dataclasses import dataclass, field
from decimal import Decimal

import pytest
from pydantic import BaseModel, Field

from acemq import (
    App,
    Batch,
    BatchPublishError,
    ConfigurationError,
    EncodeError,
    JobRefusedError,
    JsonCodec,
    MemoryIdempotencyStore,
    MemoryJobStore,
    ResponderError,
    RetryPolicy,
    Saga,
    Topology,
)
from acemq.jobs import JobContext, Jobs, current_job
from acemq.testing import JobsHarness, MessageHarness

THRICE = RetryPolicy.fixed(3, 1)


@dataclass
class Welcomed:
    details: dict


UNWRITABLE = Welcomed({"score": math.nan})
CHANGING = Welcomed({"credit": Decimal("9.90")})


def consuming(app, welcome):
    app.consume("signups", str, idempotency=MemoryIdempotencyStore(), retry=THRICE)(welcome)
    return lambda: app.mq.send("signups", "amy")


def consuming_batches(app, welcome):
    @app.consume_batches("signups", str, retry=THRICE)
    async def welcome_all(batch: Batch[str]) -> None:
        await welcome(batch[0].payload)

    return lambda: app.mq.send("signups", "amy")


def in_a_pipeline(app, welcome):
    signups = app.pipeline("signups", str).step("welcome", welcome, retry=THRICE)
    return lambda: signups.send("amy")


@pytest.fixture
def mails():
    return []


@pytest.fixture
def app():
    app = App(name="shop")
    app.declare(Topology().queue("signups").queue("crm"))
    return app


@pytest.fixture
def welcome(app, mails):
    async def welcome(address: str) -> None:
        mails.append(address)
        await app.mq.send("crm", UNWRITABLE)

    return welcome


@pytest.mark.parametrize(
    ("declare", "queue"), [(consuming, "signups"), (consuming_batches, "signups"), (in_a_pipeline, "signups.welcome")]
)
async def test_a_handler_sends_its_mail_once_and_its_message_is_kept(app, welcome, mails, declare, queue):
    send = declare(app, welcome)
    async with MessageHarness(app) as harness:
        await send()
        await harness.advance(600)
        assert (mails, len(await harness.dead_letters(queue, str))) == (["amy"], 1)


async def test_an_ordered_queue_halts_and_waits_for_an_operator(app, welcome, mails):
    accounts = app.ordered("accounts", str).partitions(1).keyed_by(str)
    accounts.consume()(welcome)
    async with MessageHarness(app) as harness:
        await accounts.send("amy")
        await harness.advance(600)
        assert (mails, len((await accounts.declared()).halted_partitions)) == (["amy"], 1)


async def test_a_responder_tells_its_caller_that_the_work_may_be_done(app, welcome, mails):
    app.respond("signups", str)(welcome)
    async with MessageHarness(app) as harness:
        with pytest.raises(ResponderError, match="NaN") as raised:
            await harness.mq.request("", "signups", "amy", str)
    assert (mails, raised.value.is_in_doubt) == (["amy"], True)


@pytest.fixture
def jobs():
    return Jobs(MemoryJobStore())


@pytest.fixture
def note(jobs):
    @jobs.task("note")
    async def note(event: Welcomed) -> None: ...

    return note


@pytest.mark.parametrize("event", [UNWRITABLE, CHANGING])
@pytest.mark.parametrize("in_step", [False, True])
async def test_a_task_or_a_step_sends_its_mail_once(jobs, note, event, in_step):
    mails = []

    async def mail() -> None:
        mails.append("amy")
        await note.enqueue(event)

    @jobs.task("welcome", retry=THRICE)
    async def welcome(job: JobContext) -> None:
        await (job.step("mail", mail, retry=THRICE) if in_step else mail())

    async with JobsHarness(jobs) as harness:
        ended = await harness.run(await welcome.enqueue())
    assert (mails, ended.reason) == (["amy"], "fatal")


@pytest.mark.parametrize("kind", [JobRefusedError, ValueError, EncodeError])
def test_a_changed_argument_is_caught_by_each_of_its_classes(note, kind):
    with pytest.raises(kind, match="would arrive as text"):
        note.call(CHANGING)


async def test_an_argument_that_does_not_fit_keeps_the_retries_as_the_next_one_may(jobs):
    answers, saved = iter([{"total": "about ten"}, {"total": 10}]), []

    @jobs.task("save")
    async def save(fields: dict[str, int]) -> None:
        saved.append(fields)

    @jobs.task("extract", retry=THRICE)
    async def extract() -> None:
        await save.enqueue(next(answers))

    async with JobsHarness(jobs) as harness:
        await harness.run(await extract.enqueue())
        await harness.advance(1)
    assert saved == [{"total": 10}]


@pytest.mark.parametrize("event", [UNWRITABLE, CHANGING])
async def test_a_saga_charges_once_and_is_not_compensated(jobs, note, event):
    charges = []

    async def charge(order: str) -> None:
        charges.append(order)
        await note.enqueue(event)

    saga = Saga("order", str).step("charge", charge)
    place = jobs.saga(saga, retry=THRICE)
    async with JobsHarness(jobs) as harness:
        assert (await harness.run(await place.enqueue("o-1"))).reason == "unresolved"
        assert (await saga.run("o-2")).is_in_doubt
    assert charges == ["o-1", "o-2"]


async def test_an_undo_function_with_attempts_of_its_own_refunds_once(jobs, note):
    refunds = []

    async def charge(order: str) -> None: ...

    async def refund(order: str, charged: None) -> None:
        refunds.append(order)
        await note.enqueue(UNWRITABLE)

    async def ship(order: str) -> None:
        raise LookupError("no such address")

    saga = Saga("order", str).step("charge", charge).undo(refund, attempts=3, delay=0).step("ship", ship)
    place = jobs.saga(saga, retry=RetryPolicy.none())
    async with JobsHarness(jobs) as harness:
        assert (await harness.run(await place.enqueue("o-1"))).reason == "unresolved"
        assert (await saga.run("o-2")).unresolved == ("charge",)
    assert refunds == ["o-1", "o-2"]


# Refusals within other errors


async def send_batch(app, jobs):
    await app.mq.send_many("crm", [Welcomed({}), UNWRITABLE])


async def send_signal(app, jobs):
    await jobs.signal(current_job().id, "welcomed", UNWRITABLE)


async def forget_await(app, jobs):
    app.mq.send("crm", "amy")


@pytest.mark.parametrize(
    ("refused", "kind"),
    [(send_batch, BatchPublishError), (send_signal, JobRefusedError), (forget_await, ConfigurationError)],
)
async def test_a_refusal_of_another_class_is_final_too_and_leaves_doubt(app, jobs, refused, kind):
    errors = []

    async def charge(order: str) -> None:
        try:
            await refused(app, jobs)
        except kind as error:
            errors.append(error)
            raise

    place = jobs.saga(Saga("order", str).step("charge", charge), retry=THRICE)
    async with MessageHarness(app), JobsHarness(jobs) as harness:
        ended = await harness.run(await place.enqueue("o-1"))
    assert (len(errors), ended.reason) == (1, "unresolved")


async def test_a_signal_that_would_arrive_changed_is_final(jobs):
    @jobs.task("approve")
    async def approve(job: JobContext) -> None:
        await job.wait_for("credit", dict)

    async with JobsHarness(jobs) as harness:
        handle = await approve.enqueue()
        await harness.advance(1)
        with pytest.raises(EncodeError, match="would arrive as text"):
            await jobs.signal(handle.id, "credit", CHANGING.details)


async def test_the_good_messages_of_a_batch_are_sent_once(app, jobs):
    @app.consume("signups", str, retry=THRICE)
    async def welcome(address: str) -> None:
        try:
            await send_batch(app, jobs)
        except EncodeError:
            pytest.fail("this clause is for a call that has sent nothing")

    async with MessageHarness(app) as harness:
        await app.mq.send("signups", "amy")
        await harness.advance(600)
        assert ((await app.mq.depth("crm")).ready, len(await harness.dead_letters("signups", str))) == (1, 1)


@pytest.mark.parametrize(
    ("details", "path"),
    [({"a": {"n": 1.0, "ratio": math.nan}}, "details.a.ratio"), ({"amy@a.example": [0, math.inf]}, "details[…][1]")],
)
def test_the_error_names_the_field_that_is_not_finite(details, path):
    with pytest.raises(EncodeError) as raised:
        JsonCodec().encode(Welcomed(details))
    assert f"`{path}`" in str(raised.value)


# Values that are only warned of


@dataclass
class Receipt:
    trace: str = field(init=False)

    def __post_init__(self):
        self.trace = uuid.uuid4().hex


class Query(BaseModel):
    log_id: uuid.UUID = Field(default_factory=uuid.uuid4, exclude=True)


class Offer(BaseModel):
    note: str = Field("", exclude=True)


@pytest.mark.parametrize(("value", "is_renewed"), [(Receipt(), True), (Query(), True), (Offer(note="hi"), False)])
async def test_a_value_that_is_new_at_each_reading_is_sent_and_its_warning_says_so(jobs, caplog, value, is_renewed):
    async def make() -> type(value):
        return value

    @jobs.task("file")
    async def file(job: JobContext, given: type(value)) -> None:
        await job.step("make", make)

    async with JobsHarness(jobs) as harness:
        assert (await harness.run(await file.enqueue(value))).state == "succeeded"
    [warning] = caplog.messages
    assert "would arrive with another value" in warning
    assert ("each attempt sees another one" in warning and "default_factory" in warning) is is_renewed


# Results of steps

HAS_RUN = "; the step has run, and a requeue runs it again"


async def score(order: str) -> float:
    return math.nan


async def test_the_error_of_a_result_says_that_its_step_has_run(jobs):
    @jobs.task("rate")
    async def rate(job: JobContext) -> None:
        await job.step("score", score, "o-1")

    async with JobsHarness(jobs) as harness:
        ended = await harness.run(await rate.enqueue())
    assert ended.reason == "fatal"
    assert ended.last_error.endswith(HAS_RUN)


async def test_a_saga_names_the_step_whose_result_is_lost_until_a_requeue_has_repeated_it(jobs):
    fees = iter([math.nan, math.nan, 0.3])

    async def reserve(order: str) -> None: ...

    async def charge(order: str) -> float:
        return next(fees)

    place = jobs.saga(Saga("order", str).step("reserve", reserve).step("charge", charge))
    async with JobsHarness(jobs) as harness:
        handle = await place.enqueue("o-1")
        for _ in range(2):
            assert (await harness.run(handle)).last_error.endswith(HAS_RUN)
            progress = await jobs.read.saga(handle.id)
            assert (str(progress), progress.is_half_done) == ("reserve done, charge unresolved", True)
            await jobs.dead.requeue(handle.id, by="amy")
        assert (await harness.run(handle)).state == "succeeded"
        assert str(await jobs.read.saga(handle.id)) == "reserve done, charge done"


@pytest.mark.parametrize("receipt", [math.nan, "x" * 2_000_000], ids=["unwritable", "too large"])
async def test_a_saga_is_half_done_if_the_result_of_an_inner_step_is_lost(jobs, receipt):
    async def pay() -> float | str:
        return receipt

    async def charge(order: str) -> None:
        await current_job().step("pay", pay)

    place = jobs.saga(Saga("order", str).step("charge", charge))
    async with JobsHarness(jobs) as harness:
        ended = await harness.run(await place.enqueue("o-1"))
    assert ended.fault == "half-done"
    assert ended.last_error.endswith(HAS_RUN)
