"""The error of a job carries neither the secrets of a URL nor a redacted argument out of the program."""

import logging
from contextlib import suppress

import pydantic
import pytest

from acemq import Ack, RetryPolicy, Saga
from acemq.codec import MsgpackCodec
from acemq.jobs import JobContext, Jobs
from acemq.testing import JobsHarness
from tests.engine.telemetry.recorded import spans as spans
from tests.jobs import child_tasks
from tests.jobs.worker.children import ended, in_child

ONCE = RetryPolicy.none()
KEY, CODE = "k3y-" + "of-the-api", "c0de-" + "of-a-reset"  # A traceback quotes the lines of this file.


async def look_up(code: str, result: None = None) -> None:
    raise KeyError(code) from OSError(f"503 for https://shop:{KEY}@rates.example/today?appid={KEY}")


@pytest.fixture
def places(jobs, spans, told, caplog):
    """Returns a function that gives all that operators can read of some jobs."""
    caplog.set_level(logging.DEBUG, "acemq")

    async def read(*handles):
        found = [caplog.text, told, [each.to_json() for each in spans.get_finished_spans()]]
        for each in handles:
            found += await each.get(), await jobs.store.attempts(each.id), await jobs.read.timeline(each.id)
        return repr(found)

    return read


async def test_no_way_to_fail_shows_them(spans, jobs, places):
    classified = []

    @jobs.task("raises", retry=RetryPolicy.fixed(2, 0), redact=["user"], classify=classified.append)
    async def raises(user: dict) -> None:
        await look_up(user.pop("codes")[0])

    @jobs.task("rejects", redact=["code"])
    async def rejects(code: str) -> Ack:
        return Ack.reject(f"{code} is wrong")

    @jobs.task("steps", retry=ONCE, redact=["code"])
    async def steps(job: JobContext, code: str) -> None:
        with suppress(KeyError):
            await job.step("caught", look_up, code)
        await job.step("retried", look_up, code, retry=RetryPolicy.fixed(2, 0))

    async def book(code: str) -> None: ...

    order = Saga("order", str).step("book", book).undo(look_up).step("pay", look_up)
    saga = jobs.saga(order, retry=ONCE, redact=["subject"])
    async with JobsHarness(jobs) as harness:
        handles = [
            await raises.enqueue({"codes": [CODE]}),
            *[await each.enqueue(CODE) for each in (rejects, steps, saga)],
        ]
        await harness.advance(60)

        first, second, *_ = dead = [await jobs.dead.get(each.id) for each in handles]
        assert (first.error_type, first.last_error, second.last_error) == ("KeyError", "'•••'", "••• is wrong")
        assert "OSError: 503 for https://rates.example/today?appid=…" in first.traceback
        assert {error.args for error in classified} == {(CODE,)}
        shown = await places(*handles) + repr(dead)
    assert CODE not in shown
    assert KEY not in shown


@pytest.mark.parametrize("options", [{}, {"codec": MsgpackCodec()}])
async def test_bytes_a_key_and_a_shortened_value_are_hidden(options):
    jobs = Jobs("memory://", retry=ONCE, **options)

    @jobs.task("signs", redact=["raw", "text"])
    async def signs(raw: bytes, text: bytes) -> None:
        raise OSError(f"{raw} {text.decode()}")

    @jobs.task("finds", redact=["codes"])
    async def finds(codes: dict[str, int]) -> None:
        raise KeyError(*codes)

    @jobs.task("validates", redact=["code"])
    async def validates(code: str) -> None:
        pydantic.TypeAdapter(int).validate_python(code)

    calls = [signs.call(b"\xff" + KEY.encode(), f"ä{CODE}".encode()), finds.call({CODE: 1}), validates.call(CODE * 9)]
    async with JobsHarness(jobs) as harness:
        first, second, third = [(await harness.run(each)).last_error for each in await jobs.enqueue_many(calls)]
    assert (first, second) == ("b'•••' •••", "'•••'")
    assert "input_value=•••, input_type=str" in third


async def test_the_timeline_shows_a_caught_error_without_them(jobs):
    async def fetch():
        raise OSError(f"503 for /today?appid={KEY}")

    @jobs.task("steps", retry=ONCE)
    async def steps(job: JobContext) -> None:
        with suppress(OSError):
            await job.step("fetch", fetch)
        await job.step("again", fetch)

    async with JobsHarness(jobs) as harness:
        handle = await steps.enqueue()
        await harness.advance(1)
        caught, *_ = await jobs.read.timeline(handle.id)
    assert "OSError: 503 for /today?appid=…" in repr(caught)


async def test_short_values_and_the_parameters_of_a_statement_stay(jobs):
    text = "503 Service Unavailable [SQL: UPDATE stock SET half = n/2 WHERE sku=?] [parameters: ('A-4711',)]"

    @jobs.task("pay", retry=ONCE, redact=["cents", "unit"])
    async def pay(cents: int, unit: str, sku: str) -> None:
        raise ConnectionError(text)

    async with jobs.work("default"):
        assert (await ended(await pay.enqueue(50, "e", "A-4711"))).last_error == text


@pytest.mark.full
async def test_the_error_of_a_child_process_shows_none(spans, jobs, places):
    task = in_child(jobs, child_tasks.decline, redact=["card"])
    async with jobs.work("default"):
        job = await ended(handle := await task.enqueue(CODE))

    assert (job.error_type, job.last_error) == ("Declined", "card ••• is declined")
    assert CODE not in await places(handle)
