"""Each cell of the manual's table of combinations has its effect, or is refused at the declaration with the reason."""

import asyncio
import os
import subprocess
import sys
import threading

import pytest
from sqlalchemy.ext.asyncio import AsyncSession

from acemq import ConfigurationError, Depends, FatalError, RetryPolicy
from acemq.jobs import JobIdempotency
from tests.combinations.ways import JOB_WAYS, PAGE, TABLE, WAYS, id_of
from tests.support.payloads import Order

REASONS = {
    ("batch", "idempotency="): "claims one message at a time",
    ("request", "retry="): "the requester gets the error at once",
    ("saga step", "Depends"): "does not supply the dependency",
    ("saga step", "plain def"): "a thread cannot be cancelled",
}
QUICK = RetryPolicy.fixed(7, 0.001)
"""It has more attempts than any default."""


async def with_once(service):
    calls = []
    is_job = service.way in JOB_WAYS
    if is_job:
        service.jobs = service.app.jobs()

    @service.app.once()
    async def handle(payload: service.payload, session: AsyncSession = Depends(service.session)) -> None:
        await service.book(session, payload)
        calls.append(id_of(payload))
        if len(calls) == 1:
            raise ConnectionError("the first call fails after its write")

    service.declare(handle, **({} if service.way == "request" else {"retry": QUICK}))
    yield
    async with service.running():
        if service.way == "request":  # Its sender repeats a request that has failed.
            await service.send("a")
            await service.until(lambda: calls)
        for count, id in enumerate("ab" if is_job else "aab", 1):  # Each enqueue is a new job.
            await service.send(id)
            await service.until_accepted(count)
        assert is_job or sum(each.counters.duplicates for each in service.consumers) == 1
    assert calls == ["a", "a", "b"]
    assert service.booked == ["a", "b"]


async def with_idempotency(service):
    calls = []

    async def handle(subject: service.payload) -> None:
        calls.append(id_of(subject))

    by_id = JobIdempotency(key=lambda subject: subject.id, retention=3600)
    service.declare(handle, idempotency=by_id if service.way in JOB_WAYS else service.app.inbox())
    yield
    async with service.running():
        for count, id in enumerate("aab", 1):
            await service.send(id)
            await service.until_accepted(count)
    assert calls == ["a", "b"]


async def with_dependencies(service):
    failed = []

    async def handle(payload: service.payload, session: AsyncSession = Depends(service.session)) -> None:
        await service.book(session, payload)
        if id_of(payload) == "bad":
            failed.append(payload)
            raise FatalError("this write must be rolled back")

    service.declare(handle)
    yield
    async with service.running():
        await service.send("a")
        await service.until_accepted(1)
        assert service.booked == ["a"]
        await service.send("bad")
        await service.until(lambda: failed)
    assert service.booked == ["a"]


async def with_plain_function(service):
    calls = []

    def handle(payload: service.payload) -> None:
        calls.append((id_of(payload), threading.current_thread()))

    service.declare(handle)
    yield
    async with service.running():
        await service.send("a")
        await service.until_accepted(1)
    ((id, thread),) = calls
    assert id == "a"
    assert thread is not threading.current_thread()


async def with_retry(service):
    calls = []

    async def handle(payload: service.payload) -> None:
        calls.append(id_of(payload))
        if len(calls) < QUICK.max_attempts:
            raise ConnectionError("only the last attempt succeeds")

    service.declare(handle, retry=QUICK)
    yield
    async with service.running():
        await service.send("a")
        await service.until_accepted(1)
    assert calls == ["a"] * QUICK.max_attempts


async def with_time_limit(service):
    cancelled = []

    async def handle(payload: service.payload) -> None:
        try:
            await asyncio.Event().wait()
        except asyncio.CancelledError:
            cancelled.append(id_of(payload))
            raise

    option = TABLE[service.way, "time limit"].removesuffix("=")
    service.declare(handle, retry=RetryPolicy.none(), **{option: 0.05})
    yield
    async with service.running(patience=0.01):
        await service.send("a")
        await service.until(lambda: cancelled)
        await service.until_accepted(0)
    assert set(cancelled) == {"a"}


async def with_harness(service):
    async def handle(payload: service.payload) -> None:
        async with service.engine.begin() as connection:
            await service.book(connection, payload)

    service.declare(handle)
    yield
    async with service.running():
        await service.send("a")
        await service.harness.run_until_idle()
        assert service.booked == ["a"]
        if service.way in JOB_WAYS:
            assert [job.state for job in service.harness.enqueued(service.target)] == ["succeeded"]
        else:
            assert service.harness.handled(Order)[-1].handled.outcome == "acked"


CHECKS = {
    "once": with_once,
    "idempotency=": with_idempotency,
    "Depends": with_dependencies,
    "plain def": with_plain_function,
    "retry=": with_retry,
    "time limit": with_time_limit,
    "harness": with_harness,
}
"""Each declares its handler before its `yield`, and runs it afterwards."""


def working_cells():
    for (way, addition), text in TABLE.items():
        if text == "no" or addition == "Django":
            continue
        yield pytest.param(way, addition, "harness", marks=() if addition == "once" else pytest.mark.full)
        if addition != "harness":
            for broker in ("rabbitmq",) if way == "stream" else ("memory", "sqlite"):
                yield pytest.param(way, addition, broker, marks=pytest.mark.full)


@pytest.mark.parametrize(("way", "addition", "broker"), list(working_cells()))
async def test_an_addition_has_its_effect(service, addition):
    async for _ in CHECKS[addition](service):
        pass


@pytest.mark.parametrize(("way", "addition"), REASONS)
async def test_an_addition_is_refused_at_the_declaration(service, way, addition):
    with pytest.raises(ConfigurationError, match=REASONS[way, addition]):
        await anext(CHECKS[addition](service))


def test_the_table_has_the_cells_of_these_tests():
    assert len(WAYS) == 9
    assert {addition for _, addition in TABLE} == {*CHECKS, "Django"}
    assert {cell for cell, text in TABLE.items() if text == "no"} == REASONS.keys()


@pytest.mark.full
def test_each_way_writes_with_the_orm_of_django(tmp_path):
    environment = {**os.environ, "PYTHONPATH": str(PAGE.parents[2])}
    command = [sys.executable, "-m", "tests.combinations.django_service"]
    done = subprocess.run(command, cwd=tmp_path, env=environment, text=True, capture_output=True, check=False)
    assert done.returncode == 0, done.stderr
