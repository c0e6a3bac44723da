"""Tasks and enqueueing: what is stored, and what is refused before anything is."""

from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from functools import partial

import pytest

from acemq import ConfigurationError, EncodeError, FatalError, MsgpackCodec, RetryPolicy
from acemq.errors import CapabilityError, JobRefusedError, StoreUnavailableError, TaskDefinitionError
from acemq.jobs import (
    Breaker,
    Dedupe,
    Failure,
    JobContext,
    JobIdempotency,
    JobLimits,
    Jobs,
    JobState,
    Until,
    current_job,
)
from acemq.jobs.stores.memory import MemoryJobStore
from tests.support.waiting import LIMIT


@dataclass
class Order:
    id: str
    lines: dict[str, int]


async def test_arguments_come_as_their_annotations_say(jobs):
    got = []

    @jobs.task("take")
    async def take(job: JobContext, order: Order, *, at: datetime, note: str | None = None):
        got.append((order, at, note, dict(job.arguments)))

    at = datetime(2027, 1, 1, tzinfo=UTC)
    async with jobs.work("default"):
        handle = await take.enqueue(Order("ö-1", {"a": 1}), at=at)
        assert (await handle.wait(LIMIT)).state is JobState.SUCCEEDED
    assert got == [(Order("ö-1", {"a": 1}), at, None, {"order": Order("ö-1", {"a": 1}), "at": at})]


async def test_the_default_value_is_that_of_the_function_that_runs(jobs):
    @jobs.task("take")
    async def take(number: int, factor: int = 2): ...

    record = await (await take.enqueue(1)).get()
    assert record.payload == '{"number":1}'


async def test_a_codec_whose_output_is_no_text_is_kept_as_text():
    got = []
    async with Jobs(MemoryJobStore(), codec=MsgpackCodec()) as jobs:

        @jobs.task("take")
        async def take(data: bytes):
            got.append(data)

        async with jobs.work("default"):
            await (await take.enqueue(b"\x00\xff")).wait(LIMIT)
    assert got == [b"\x00\xff"]


async def test_a_task_can_be_called_like_its_function(jobs):
    @jobs.task("double")
    def double(number: int) -> int:
        return number * 2

    assert double(4) == 8
    assert (await jobs.read.count("active")).value == 0


def context_by_keyword(*, job: JobContext): ...
def optional_context(job: JobContext | None): ...
def takes_an_object(number: int, store: MemoryJobStore): ...


@pytest.mark.parametrize(
    ("function", "says"),
    [
        (lambda *numbers: None, "has no name"),
        (lambda **options: None, "has no name"),
        (lambda number, /: None, "has no name"),
        ("no function", "must be a function"),
        (Order, "must be a function"),
        (max, "must be a function"),
        (Jobs(MemoryJobStore()).task("old")(lambda: None), "aliases="),
        (context_by_keyword, "first parameter"),
        (optional_context, "first parameter"),
        (takes_an_object, "parameter 'store'"),
    ],
)
def test_a_function_whose_calls_cannot_be_stored_is_refused(function, says):
    with pytest.raises(TaskDefinitionError, match=says):
        Jobs(MemoryJobStore()).task("take")(function)


def test_the_decorator_without_a_name_shows_how_to_give_one():
    with pytest.raises(TaskDefinitionError, match=r"@jobs.task\('takes_an_object'\)"):
        Jobs(MemoryJobStore()).task(takes_an_object)


async def test_a_partial_keeps_its_annotations_and_supplies_what_it_binds(jobs):
    got = []

    async def take(into: list, job: JobContext, order: Order, *, store: MemoryJobStore):
        into.append((job.attempt, order, store))

    handle = await jobs.task("take")(partial(take, got, store=jobs.store)).enqueue(Order("o-1", {}))
    async with jobs.work("default"):
        await handle.wait(LIMIT)
    assert got == [(1, Order("o-1", {}), jobs.store)]


async def test_arguments_that_no_worker_could_read_are_refused_at_the_call(jobs):
    @jobs.task("take")
    async def take(order: Order): ...

    with pytest.raises(JobRefusedError, match=r"do not fit task 'take'.*order\.lines") as refused:
        await take.enqueue(Order("o-1", {"a": "hunter2"}))
    assert "hunter2" not in str(refused.value)


def test_two_tasks_with_one_name_are_refused():
    jobs = Jobs(MemoryJobStore())
    jobs.task("take", aliases=["old"])(lambda: None)
    for name in ("take", "old"):
        with pytest.raises(TaskDefinitionError, match=f"{name!r} exists already"):
            jobs.task(name)(lambda: None)


@pytest.mark.parametrize(
    ("options", "error", "says"),
    [
        ({"delay": True}, ConfigurationError, "timedelta"),
        ({"delay": -timedelta(seconds=1)}, ConfigurationError, "zero or more"),
        ({"delay": timedelta(days=4_000)}, JobRefusedError, "ten years"),
        ({"run_at": datetime(2027, 1, 1)}, ConfigurationError, "time zone"),
        ({"run_at": datetime(2077, 1, 1, tzinfo=UTC)}, JobRefusedError, "ten years"),
        ({"delay": timedelta(), "run_at": datetime(2027, 1, 1, tzinfo=UTC)}, ConfigurationError, "exclude each other"),
        ({"priority": 101}, ConfigurationError, "from -100 to 100"),
        ({"priority": "high"}, ConfigurationError, "from -100 to 100"),
        ({"tags": "urgent"}, ConfigurationError, r"tags=\['urgent'\]"),
        ({"tags": [str(number) for number in range(17)]}, JobRefusedError, "at most 16"),
        ({"tags": ["x" * 65]}, JobRefusedError, "1 to 64"),
        ({"created_by": ""}, JobRefusedError, "1 to 128"),
        ({"queue": "with space"}, JobRefusedError, "letters, digits"),
        ({"queue": "q" * 129}, JobRefusedError, "1 to 128"),
    ],
)
def test_bad_options_are_refused_at_the_call(options, error, says):
    task = Jobs(MemoryJobStore()).task("take")(lambda: None)
    with pytest.raises(error, match=says):
        task.options(**options)


@pytest.mark.parametrize("key", ["", "k" * 256, 5])
def test_a_dedupe_key_that_no_store_can_keep_is_refused(key):
    with pytest.raises(JobRefusedError, match="1 to 255"):
        Dedupe(key, until=Until.DONE)


@pytest.mark.parametrize(
    "options",
    [
        {"max_age": timedelta()},
        {"timeout": timedelta()},
        {"priority": -101},
        {"retry": RetryPolicy.none().give_up_after(timedelta.max)},
        {"idempotency": JobIdempotency(key=lambda: "", retention=timedelta(days=31))},
    ],
)
def test_bad_options_of_a_task_are_refused(options):
    with pytest.raises(ConfigurationError):
        Jobs(MemoryJobStore()).task("take", **options)


async def test_arguments_that_cannot_be_stored_name_the_parameter(jobs):
    @jobs.task("take")
    async def take(a: int, b: object): ...

    with pytest.raises(EncodeError, match="argument 'b' of 'take'"):
        await take.enqueue(1, object())
    with pytest.raises(TypeError, match="missing a required argument: 'b'"):
        await take.enqueue(1)
    with pytest.raises(TypeError, match="unexpected keyword argument 'c'"):
        await take.enqueue(1, 2, c=3)


async def test_a_payload_beyond_the_limit_is_refused_with_both_numbers():
    async with Jobs(MemoryJobStore(), limits=JobLimits(payload=100)) as jobs:

        @jobs.task("take")
        async def take(text: str): ...

        fits = "x" * (100 - len('{"text":""}'))
        await take.enqueue(fits)
        with pytest.raises(JobRefusedError, match=r"101 bytes .* may have 100"):
            await take.enqueue(fits + "x")
        with pytest.raises(JobRefusedError, match="payload of call 1"):
            await jobs.enqueue_many([take.call(fits), take.call(fits + "x")])
        assert (await jobs.read.count("active")).value == 1


async def test_only_the_first_job_with_a_key_is_stored(jobs):
    @jobs.task("take")
    async def take(number: int): ...

    keyed = take.options(dedupe=Dedupe("k", until=Until.DONE))
    first, second = await keyed.enqueue(1), await keyed.enqueue(2)
    assert (first.was_new, second.was_new, second.id) == (True, False, first.id)
    assert (await second.get()).payload == '{"number":1}'


async def test_a_batch_keeps_its_order(jobs):
    @jobs.task("take")
    async def take(number: int): ...

    handles = await jobs.enqueue_many(take.call(number) for number in range(100))
    ids = [handle.id for handle in handles]
    assert ids == sorted(ids)
    assert (await handles[42].get()).payload == '{"number":42}'
    assert await jobs.enqueue_many([]) == []


async def test_a_lost_response_makes_one_job(jobs, monkeypatch):
    @jobs.task("take")
    async def take(): ...

    insert, lost = jobs.store.insert, []

    async def insert_unheard(given, *, repeated=False):
        stored = await insert(given, repeated=repeated)
        if not lost:
            lost.append(stored)
            raise StoreUnavailableError("the link was lost")
        return stored

    monkeypatch.setattr(jobs.store, "insert", insert_unheard)
    handle = await take.enqueue()
    assert handle.id == lost[0][0].id
    assert (await jobs.read.count("active")).value == 1


async def test_a_store_that_stays_away_names_the_job(jobs, monkeypatch):
    @jobs.task("take")
    async def take(): ...

    async def refuse(given, *, repeated=False):
        raise StoreUnavailableError("no route")

    monkeypatch.setattr(jobs.store, "insert", refuse)
    with pytest.raises(StoreUnavailableError, match="no route") as raised:
        await take.enqueue()
    assert len(raised.value.job_ids) == 1


async def test_memory_joins_no_transaction(jobs):
    @jobs.task("take")
    async def take(): ...

    with pytest.raises(CapabilityError, match="transactions of the caller"):
        await take.enqueue_in(None)


async def test_outside_of_a_job_there_is_none():
    """JC-31"""
    with pytest.raises(LookupError, match="no job runs here"):
        current_job()


def test_limits_of_breakers_are_checked():
    for options in ({"failures": 0}, {"ratio": 0}, {"ratio": 1.1}, {"probes": 0}, {"within": timedelta()}):
        with pytest.raises(ConfigurationError):
            Breaker(**options)


async def test_an_error_that_no_retry_repairs_is_named_in_the_policy(jobs):
    @jobs.task("take", retry=RetryPolicy.fixed(3, timedelta(0)).except_for(NotImplementedError))
    async def take(kind: str):
        raise {"named": NotImplementedError, "fatal": FatalError}[kind]("no")

    async with jobs.work("default"):
        for kind in ("named", "fatal"):
            record = await (await take.enqueue(kind)).wait(LIMIT)
            assert (record.state, record.reason, record.attempt) == (JobState.DEAD, "fatal", 1)


@pytest.mark.parametrize(
    ("arguments", "reason"),
    [(("fatl",), "Failure.FATAL"), (("throttled", "5"), "retry_after"), (("throttled", -LIMIT), "retry_after")],
)
def test_a_failure_of_an_unknown_kind_or_with_a_wrong_wait_is_refused(arguments, reason):
    with pytest.raises(ConfigurationError, match=reason):
        Failure(*arguments)
