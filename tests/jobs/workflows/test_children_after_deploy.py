"""A step enqueues jobs and fails, and another build of the program repeats it."""

import asyncio
from contextlib import suppress
from dataclasses import dataclass
from functools import wraps

import pydantic
import pytest

from acemq import EncryptedCodec, JsonCodec, Keyring, MemoryJobStore, MovableClock, RetryPolicy, Saga
from acemq.jobs import BlockingJobs, Dedupe, JobContext, Jobs, Until
from acemq.testing import JobsHarness


@dataclass
class Pay:
    to: str


@dataclass
class NotedPay:
    to: str
    note: str = ""


class Model(pydantic.BaseModel):
    to: str


class NotedModel(Model):
    note: str = ""


class RenamedModel(pydantic.BaseModel):
    payee: str = pydantic.Field(validation_alias=pydantic.AliasChoices("payee", "to"))


def with_class(kind, **fields):
    async def pay(order: kind): ...

    return pay, lambda task, to: task.call(kind(to=to, **fields))


def with_parameter(**given):
    async def pay(order: Pay, note: str = ""): ...

    return pay, lambda task, to: task.call(Pay(to), **given)


PLAIN = with_class(Pay)
DEDUPED = PLAIN[0], lambda task, to: task.options(dedupe=Dedupe(to, Until.DONE)).call(Pay(to))


class Payroll:
    def __init__(self, form="batch", **options):
        self._form, self._options, self._clock, self._id = form, options, MovableClock(), None
        self._store = MemoryJobStore(clock=self._clock)
        self._payments = 0

    async def run(self, build, payees="ab", *, name="pay", workflow_version=1, requeue=False, **options):
        """Return how the workflow has ended, and the number of all payments. The first run fails."""
        jobs, is_first = Jobs(self._store, retry=RetryPolicy.fixed(5, 60), **self._options), self._id is None
        function, make_call = build

        @wraps(function)
        async def counted(**arguments):
            self._payments += 1

        child = jobs.task(name, **options)(counted)
        calls = [make_call(child, to) for to in payees]

        async def fan_out(subject):
            with suppress(Exception):
                if self._form == "gather":
                    await asyncio.gather(*(jobs.enqueue_many([call]) for call in calls))
                else:
                    await jobs.enqueue_many(calls)
            if is_first:
                raise ConnectionError

        def fan_out_sync():
            BlockingJobs(jobs).enqueue_many(calls)
            if is_first:
                raise ConnectionError

        async def handler(job: JobContext, subject: int):
            await job.step("start", fan_out, subject)

        def plain_handler(job: JobContext, subject: int):
            job.step_sync("start", fan_out_sync)

        if self._form == "saga":
            task = jobs.saga(
                Saga("s", int).step("start", fan_out), retry=RetryPolicy.fixed(5, 60), version=workflow_version
            )
        else:
            task = jobs.task("t", version=workflow_version)(plain_handler if self._form == "thread" else handler)
        async with JobsHarness(jobs, clock=self._clock, store=self._store, patience=60) as harness:
            self._id = self._id or (await task.enqueue(1)).id
            if requeue:
                assert "may repeat a job" in (await jobs.get(self._id)).last_error
                await jobs.dead.requeue(self._id, by="amy")
            await harness.advance(1 if is_first else 100)
            job = await jobs.get(self._id)
        return job.reason if job.state == "dead" else job.state, self._payments


COMPATIBLE = {
    "added field": (PLAIN, with_class(NotedPay), {}),
    "removed field": (with_class(NotedPay, note="May"), PLAIN, {}),
    "renamed field": (with_class(Model), with_class(RenamedModel), {}),
    "added parameter": (PLAIN, with_parameter(note=""), {}),
    "removed parameter": (with_parameter(note="May"), PLAIN, {}),
    "alias": (PLAIN, PLAIN, {"name": "payout", "aliases": ["pay"]}),
    "queue": (PLAIN, PLAIN, {"queue": "money"}),
    "priority": (PLAIN, PLAIN, {"priority": 5}),
    "dedupe key": (DEDUPED, DEDUPED, {"name": "payout", "aliases": ["pay"], "queue": "money"}),
}
UNCLEAR = {
    "value of a new field": (PLAIN, with_class(NotedPay, note="May"), {}),
    "value of a model's new field": (with_class(Model), with_class(NotedModel, note="May"), {}),
    "value of a new parameter": (PLAIN, with_parameter(note="May"), {}),
    "name without alias": (PLAIN, PLAIN, {"name": "payout"}),
    "version of the child": (with_parameter(), with_parameter(note="May"), {"version": 2}),
    "version of the workflow": (with_parameter(), with_parameter(note="May"), {"workflow_version": 2}),
}


@pytest.mark.parametrize("codec", [JsonCodec(), EncryptedCodec(JsonCodec(), Keyring({"k": bytes(32)}, current="k"))])
@pytest.mark.parametrize("change", COMPATIBLE)
async def test_calls_are_recognised_after_a_compatible_change_of_their_task(change, codec):
    payroll, (old, new, options) = Payroll(codec=codec), COMPATIBLE[change]
    await payroll.run(old)
    assert await payroll.run(new, "cba", workflow_version=2, **options) == ("succeeded", 3)


@pytest.mark.parametrize("change", COMPATIBLE)
async def test_the_new_build_may_skip_finished_rows(change):
    payroll, (old, new, options) = Payroll("gather"), COMPATIBLE[change]
    await payroll.run(old)
    assert await payroll.run(new, "cbd", **options) == ("succeeded", 4)


async def test_a_further_argument_makes_another_job_while_the_task_is_unchanged():
    payroll = Payroll()
    await payroll.run(with_parameter())
    assert await payroll.run(with_parameter(note="bonus")) == ("succeeded", 4)


@pytest.mark.parametrize(
    ("change", "form"),
    [
        *((each, "batch") for each in UNCLEAR),
        *(("value of a new field", each) for each in ("gather", "thread", "saga")),
    ],
)
async def test_calls_that_may_repeat_earlier_ones_wait_for_a_requeue(change, form):
    payroll, (old, new, options) = Payroll(form), UNCLEAR[change]
    await payroll.run(old)
    assert await payroll.run(new, **options) == ("fatal", 2)
    assert await payroll.run(new, requeue=True, **options) == ("succeeded", 4)
