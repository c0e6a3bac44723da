"""The first guesses of a user of Celery or Dramatiq work, or get an error with what to write."""

import inspect
import re
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path, PurePosixPath

import pydantic
import pytest

import acemq
from acemq import JobRefusedError
from acemq.jobs import Jobs
from acemq.jobs.tasks import advice
from acemq.testing import JobsHarness


def add(a: int, b: int) -> int:
    return a + b


@pytest.mark.parametrize(
    ("guess", "answer"),
    [
        ("Jobs('shop', broker='redis://')", "Jobs('redis://localhost')"),
        ("Jobs('memory://', task_always_eager=True)", "JobsHarness"),
        ("app.task", "app.jobs()"),
        ("app.jobs(concurrency=1)", "app.work("),
        ("jobs.conf", "jobs.schedule("),
        ("jobs.worker", "jobs.work("),
        ("jobs.control", "handle.cancel()"),
        ("jobs.task('a', retries=3)", "retry=acemq.RetryPolicy"),
        ("jobs.task('a', autoretry_for=[OSError])", "classify="),
        ("jobs.task('a', autoretry_for=[OSError], max_retries=3)", "FATAL. Also, for three retries, write retry="),
        ("jobs.task(print)", "task.options(delay=60)"),
        ("jobs.task('a', rate_limit='2/s')", "rate=acemq.jobs.Rate"),
        ("jobs.task('a', concurrency=1)", "options(lock="),
        ("jobs.task('a', unique=True)", "options(dedupe="),
        ("jobs.task('a', keep_results=5)", "Did you mean 'keep_result'?"),
        ("jobs.schedule('a', '@daily', task.call(1, 2), timezone='UTC')", "zone="),
        ("jobs.schedule('a', timedelta(seconds=2), task.call(1, 2))", "'@every 2s'"),
        ("task.delay(1, 2)", "enqueue_sync("),
        ("task.apply_async((1, 2), countdown=5)", "options(delay="),
        ("task.s(1, 2)", "enqueue_many("),
        ("task.enqueue(1, 2, countdown=5)", "options(delay="),
        ("task.enqueue(1, 2, priority=5)", "options(priority="),
        ("task.options(eta=None)", "run_at="),
        ("task.options(dedupe='a')", "Dedupe('a', until=Until.DONE)"),
        ("handle.get(timeout=5)", "handle.result(timeout="),
        ("handle.revoke()", "handle.cancel()"),
    ],
)
async def test_a_wrong_word_gets_the_right_one(jobs, guess, answer):
    task = jobs.task("add")(add)
    names = {"Jobs": Jobs, "timedelta": timedelta, "app": acemq.App("memory://"), "jobs": jobs, "task": task}
    names["handle"] = await task.enqueue(1, 2)

    async def attempt():
        if inspect.isawaitable(result := eval(guess, names)):
            await result

    with pytest.raises((TypeError, AttributeError, acemq.AcemqError), match=re.escape(answer)):
        await attempt()


async def test_a_caller_that_awaits_no_result_is_answered_at_the_call(jobs):
    handle = await jobs.task("add")(add).enqueue(1, 2)
    with pytest.raises(TypeError, match=re.escape("acemq.jobs.BlockingJobs(jobs).result(handle, timeout=…)")):
        handle.get(timeout=10)


@pytest.mark.parametrize("word", ["retries", "autoretry_for", "throws", "rate_limit", "acks_late"])
def test_the_advised_options_of_a_task_are_accepted(word):
    options = advice.FOR_TASK[word].partition("write ")[2].partition(", as ")[0]
    assert eval(f"jobs.task('a', {options})", {"acemq": acemq, "jobs": Jobs("memory://")})(add).name == "a"


@pytest.mark.parametrize("word", ["concurrency", "unique"])
def test_the_advised_options_of_a_call_are_accepted(word):
    task = Jobs("memory://").task("add")(add)
    changed = eval(advice.FOR_TASK[word].partition(": ")[2], {"acemq": acemq, "task": task})
    assert changed.call(1, 2) != task.call(1, 2)


def test_a_parameter_with_the_name_of_an_option_gets_no_advice():
    task = Jobs("memory://").task("nap")(lambda delay, name: None)
    with pytest.raises(TypeError, match=r"missing a required argument: 'name'$"):
        task.call(delay=1)


async def test_the_url_of_memory_gives_a_store():
    jobs = Jobs("memory://")
    task = jobs.task("add", keep_result=60)(add)
    async with jobs, jobs.work("default"):
        assert await (await task.enqueue(1, 2)).result() == 3


@dataclass
class Scan:
    pages: list[Path]


async def test_a_path_arrives_as_its_annotation_says(jobs):
    arrived = []

    @jobs.task("file", keep_result=60)
    def file(source: Path, scan: Scan, key: PurePosixPath | None = None) -> Path:
        arrived.extend((source, scan, key))
        return source / "done"

    given = [Path("/in/ä b"), Scan([Path("1.png")]), PurePosixPath("a/b")]
    async with JobsHarness(jobs) as h:
        await h.run(handle := await file.enqueue(*given))
        assert (arrived, await handle.result()) == (given, Path("/in/ä b/done"))


def test_a_path_that_would_arrive_as_text_is_refused():
    task = Jobs("memory://").task("file")(lambda source: None)
    for value in (Path("a"), {"pages": [Path("a")]}):
        with pytest.raises(JobRefusedError, match="Path, and would arrive as str"):
            task.call(value)


class Upload(pydantic.BaseModel):
    file: Path


class UploadRow(pydantic.BaseModel):
    file: str


@pytest.mark.parametrize("kind", [object, dict, UploadRow])
def test_a_path_within_a_model_passes_for_another_annotation(kind):
    def keep(upload: kind) -> None: ...

    assert '{"file":"b"}' in Jobs("memory://").task("keep")(keep).call(Upload(file="b")).payload


def test_a_model_decides_itself_how_it_writes_a_path():
    class Note(pydantic.BaseModel):
        details: dict

    def keep(note: Note) -> None: ...

    assert Jobs("memory://").task("keep")(keep).call(Note(details={"a": Path("b")})).payload.count('"b"') == 1
