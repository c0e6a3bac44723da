"""How type checkers see tasks: the parameters of `enqueue` are those of the function, without the context."""

from datetime import timedelta
from typing import Any, assert_type

from acemq import Saga
from acemq.jobs import (
    BlockingJobs,
    Dedupe,
    Failure,
    JobContext,
    JobHandle,
    JobRecord,
    Jobs,
    Page,
    SagaProgress,
    Until,
    Worker,
)
from acemq.jobs.stores import JobStore
from tests.typing.accepts import Order, charge, refund


async def check(store: JobStore) -> None:
    jobs = Jobs(store)

    @jobs.task("report")
    async def report(job: JobContext, account: str, *, month: str) -> int:
        return len(account + month)

    @jobs.task("plain")
    def plain(number: int) -> str:
        return str(number)

    assert_type(await report.enqueue("a", month="b"), JobHandle[int])
    assert_type(plain(1), str)
    plain.options(lock="a", after=[await plain.enqueue(1), await report.enqueue("a", month="b"), "id", 0])
    plain.options(after=await plain.enqueue(1))  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
    await plain.options(delay=timedelta(seconds=1), dedupe=Dedupe("key", until=Until.DONE)).enqueue(number=1)
    await jobs.enqueue_many([report.call("a", month="b"), plain.call(1)])
    assert_type(await report("a", month="b"), int)
    assert_type(await jobs.dead.page(), Page[JobRecord])
    assert_type(await jobs.work("default", concurrency=4), Worker)
    assert_type(BlockingJobs(jobs).enqueue(report, "a", month="b"), JobHandle[int])
    assert_type(BlockingJobs(jobs).result(BlockingJobs(jobs).enqueue(plain, 1)), str)
    jobs.task("strict", classify=lambda error: Failure.FATAL if isinstance(error, KeyError) else None)

    BlockingJobs(jobs).enqueue(plain, "1")  # type: ignore[call-overload]  # pyright: ignore[reportCallIssue, reportArgumentType]
    await jobs.queues.pause("default")  # type: ignore[call-arg]  # pyright: ignore[reportCallIssue]
    await jobs.work("default", drain="20")  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
    await report.enqueue("a")  # type: ignore[call-overload]  # pyright: ignore[reportCallIssue]
    await report.enqueue(1, month="b")  # type: ignore[call-overload]  # pyright: ignore[reportCallIssue, reportArgumentType]
    await report.enqueue("a", moth="b")  # type: ignore[call-overload]  # pyright: ignore[reportCallIssue]
    await plain.enqueue("1")  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
    plain.options(delay="5")  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
    Dedupe("key")  # type: ignore[call-arg]  # pyright: ignore[reportCallIssue]


async def sagas(jobs: Jobs) -> None:
    place = Saga("place", Order).step("charge", charge)
    placing = jobs.saga(place.undo(refund), queue="orders", timeout=timedelta(hours=1))
    assert_type(await placing.enqueue(Order("o")), JobHandle[Any])
    assert_type(await jobs.saga(place).options(lock="o").enqueue(Order("o")), JobHandle[Any])
    assert_type(await jobs.read.saga("id"), SagaProgress | None)

    await placing.enqueue("o")  # type: ignore[call-overload]  # pyright: ignore[reportCallIssue, reportArgumentType]
    jobs.saga(place, timeout="5")  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
    jobs.saga(place, process=True)  # type: ignore[call-arg]  # pyright: ignore[reportCallIssue]


async def waits(job: JobContext) -> None:
    assert_type(await job.wait_for("order", Order, timeout=60), Order)
    assert_type(job.wait_for_sync("order", Order), Order)
    await job.wait_for("ping", None)

    await job.sleep("nap", "1")  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
