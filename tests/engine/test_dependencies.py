"""`Depends` in handlers, steps and tasks."""

import asyncio
import functools
import threading
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager, suppress
from contextvars import ContextVar
from typing import TYPE_CHECKING, Annotated, Any

import fastapi
import pytest

from acemq import (
    AceMQ,
    Ack,
    App,
    Depends,
    FatalError,
    HandlerTimeoutError,
    HandlerTypeError,
    MemoryJobStore,
    Message,
    RetryPolicy,
    TaskDefinitionError,
    Topology,
)
from acemq.jobs import JobContext, Jobs
from acemq.testing import MessageHarness, override_dependencies
from tests.support.tiers import full_after
from tests.support.waiting import LIMIT_SECONDS, until, until_async

if TYPE_CHECKING:
    from decimal import Decimal

ONCE = RetryPolicy.none()
events: list[Any] = []


@pytest.fixture(autouse=True)
def no_events() -> None:
    events.clear()


@contextmanager
def transaction() -> Iterator[list[str]]:
    events.append("begin")
    rows: list[str] = []
    try:
        yield rows
    except BaseException as error:
        events.append(f"rollback {type(error).__name__}")
        raise
    if "conflict" in rows:
        raise OSError("the commit is refused")
    events.append("commit")


async def get_session() -> AsyncIterator[list[str]]:
    with transaction() as rows:
        yield rows
        await asyncio.sleep(0)


def get_plain_session() -> Iterator[list[str]]:
    with transaction() as rows:
        yield rows


Session = Annotated[list[str], Depends(get_session)]


def work(order: str, session: list[str]) -> Ack | None:
    session.append(order)
    events.append("work")
    if order == "raises":
        raise KeyError(order)
    return Ack.reject("no") if order == "rejects" else None


async def run(function: Any, order: str = "o-1", kind: str = "handler") -> str | None:
    """Run a function once, as a handler, step or task. Return the reason of its failure."""
    app, jobs = App(retry=ONCE), Jobs(MemoryJobStore())
    app.declare(Topology().queue("shop.work"))
    if kind == "handler":
        app.consume("shop.work", str)(function)
    elif kind == "step":
        pipeline = app.pipeline("shop", str).step("work", function)
    else:
        task = jobs.task("work", retry=ONCE)(function)
    async with MessageHarness(app, jobs=jobs) as h:
        if kind == "task":
            return (await h.run(await task.enqueue(order))).last_error
        await (pipeline.send(order) if kind == "step" else h.mq.send("shop.work", order))
        await h.run_until_idle()
        return next((each.failure.text for each in await h.dead_letters("shop.work", str)), None)


@pytest.mark.parametrize("kind", full_after(2, ["handler", "step", "task"]))
@pytest.mark.parametrize("dependency", full_after(1, [get_session, get_plain_session]))
@pytest.mark.parametrize("is_plain", full_after(1, [False, True]), ids=["async", "plain"])
async def test_only_a_run_that_succeeds_commits_and_a_failed_commit_fails_it(kind, dependency, is_plain) -> None:
    def plain(order: str, session: list[str] = Depends(dependency)) -> Ack | None:
        return work(order, session)

    async def awaited(order: str, session: list[str] = Depends(dependency)) -> Ack | None:
        return work(order, session)

    for order, end, reason in [
        ("o-1", ["commit"], None),
        ("raises", ["rollback KeyError"], "'raises'"),
        ("rejects", ["rollback AcemqError"], "no"),
        ("conflict", [], f"the commit is refused (raised by the dependency {dependency.__name__!r} in its clean-up)"),
    ]:
        events.clear()
        failure = await run(plain if is_plain else awaited, order, kind)
        assert events == ["begin", "work", *end]
        assert failure is None if reason is None else failure.endswith(reason)


async def test_the_clean_up_ends_before_the_result_of_a_step_is_handed_on(mq: AceMQ, name: str) -> None:
    async def slow() -> AsyncIterator[None]:
        yield
        await asyncio.sleep(1)
        events.append("clean-up")

    async def first(order: int, _: None = Depends(slow)) -> int:
        return order

    async def second(order: int) -> None:
        events.append("second")

    async with mq.pipeline(name, int).step("first", first).step("second", second).start() as running:
        await running.send(1)
        await until(lambda: len(events) == 2)
    assert events == ["clean-up", "second"]


class Repository:
    def __init__(self, session: Session, message: Message[str] | None = None, job: JobContext | None = None) -> None:
        self.session, self.subject = session, message or job


@pytest.mark.parametrize(("kind", "subject"), [("handler", Message), ("step", Message), ("task", JobContext)])
async def test_a_dependency_is_called_once_in_a_run_and_can_have_dependencies(kind: str, subject: type) -> None:
    async def handle(
        order: str,
        session: Annotated[Decimal, fastapi.Depends(get_session)],
        repository: Annotated[Repository, fastapi.Depends()],
        own: list[str] = fastapi.Depends(get_session, use_cache=False),
    ) -> None:
        assert repository.session is session is not own
        assert isinstance(repository.subject, subject)

    assert await run(handle, kind=kind) is None
    assert events == ["begin", "begin", "commit", "commit"]


class Opener:
    async def __call__(self, session: Session) -> AsyncIterator[list[str]]:
        yield session


@pytest.mark.parametrize(
    "dependency", [Opener(), functools.partial(get_session), asynccontextmanager(get_session), transaction]
)
async def test_a_dependency_may_be_an_object_a_partial_or_a_context_manager(dependency: Any) -> None:
    async def handle(order: str, session: list[str] = Depends(dependency)) -> None:
        work(order, session)

    assert await run(handle) is None
    assert events == ["begin", "work", "commit"]


async def test_a_generator_that_swallows_the_error_makes_no_success_of_the_run() -> None:
    async def swallows() -> AsyncIterator[None]:
        with suppress(Exception):
            yield

    async def handle(order: str, session: Session, _: None = Depends(swallows)) -> None:
        work(order, session)

    assert "raises" in await run(handle, "raises")
    assert events == ["begin", "work", "rollback KeyError"]


@pytest.mark.parametrize(("count", "text"), [(0, "ended without a `yield`"), (2, "has a second `yield`")])
async def test_a_generator_must_yield_once(count: int, text: str) -> None:
    def plain() -> Iterator[int]:
        yield from range(count)

    async def awaited() -> AsyncIterator[int]:
        for each in range(count):
            yield each

    for dependency in (plain, awaited):

        async def handle(order: str, number: int = Depends(dependency)) -> None: ...

        assert text in await run(handle)


@pytest.mark.parametrize("kind", ["handler", "task"])
async def test_a_dependency_that_raises_is_named_and_earlier_ones_roll_back(kind: str) -> None:
    async def get_tenant() -> str:
        raise FatalError("no such tenant")

    async def handle(order: str, session: Session, tenant: str = Depends(get_tenant)) -> None:
        work(order, session)

    assert "no such tenant (raised by the dependency 'get_tenant' in its set-up)" in await run(handle, kind=kind)
    assert events == ["begin", "rollback FatalError"]


@pytest.mark.parametrize("kind", ["handler", "step", "task"])
async def test_a_plain_function_shares_its_thread_with_plain_dependencies_only(kind: str) -> None:
    def in_thread() -> Iterator[None]:
        events.append(threading.current_thread())
        yield
        events.append(threading.current_thread())

    async def on_loop() -> AsyncIterator[None]:
        task = asyncio.current_task()
        yield
        assert asyncio.current_task() is task
        events.append(threading.current_thread())

    def handle(order: str, a: None = Depends(on_loop), b: None = Depends(in_thread)) -> None:
        events.append(threading.current_thread())

    assert await run(handle, kind=kind) is None
    assert events[0] is events[1] is events[2] is not events[3] is threading.current_thread()


@pytest.mark.parametrize(("swallows", "thrown"), [(False, "CancelledError"), (True, "HandlerTimeoutError")])
async def test_a_handler_does_not_commit_after_its_time_limit(mq: AceMQ, queue: str, swallows, thrown) -> None:
    async def handle(order: str, session: Session) -> None:
        with suppress(*[asyncio.CancelledError] * swallows):
            await asyncio.Event().wait()

    async with mq.consume(queue, str, handle, handler_timeout=0.05, retry=ONCE) as consumer:
        await mq.send(queue, "o-1")
        await until(lambda: consumer.counters.dead_lettered == 1)
    assert events == ["begin", f"rollback {thrown}"]
    assert (await mq.pull(f"{queue}.dlq", str)).failure.error_type.endswith(HandlerTimeoutError.__name__)


@pytest.mark.parametrize("phase", ["set-up", "clean-up"])
async def test_the_time_limit_cancels_a_dependency_that_hangs(mq: AceMQ, queue: str, phase: str) -> None:
    async def hangs() -> AsyncIterator[None]:
        if phase == "clean-up":
            yield
        await asyncio.Event().wait()

    async def handle(order: str, session: Session, _: None = Depends(hangs)) -> None: ...

    async with mq.consume(queue, str, handle, handler_timeout=0.05, retry=ONCE) as consumer:
        await mq.send(queue, "o-1")
        await until(lambda: consumer.counters.dead_lettered == 1)
    assert events == ["begin", "rollback CancelledError"]


async def test_a_task_does_not_commit_after_its_run_was_abandoned() -> None:
    jobs, may_end = Jobs(MemoryJobStore()), threading.Event()

    @jobs.task("bill", timeout=0.01, retry=ONCE)
    def bill(session: list[str] = Depends(get_plain_session)) -> None:
        may_end.wait(LIMIT_SECONDS)

    async with jobs, jobs.work("default", stop_grace=0.01):
        handle = await bill.enqueue()

        async def is_dead() -> bool:
            return (await handle.get()).state == "dead"

        await until_async(is_dead)
        may_end.set()
        await until(lambda: len(events) == 2)
    assert events == ["begin", "rollback LeaseLostError"]


@pytest.mark.parametrize("thrown", full_after(1, ["HandlerTimeoutError", "ClosedError"]))
async def test_a_thread_does_not_commit_after_its_time_limit_or_its_stop(mq: AceMQ, queue: str, thrown) -> None:
    may_end = threading.Event()

    def handle(order: str, session: Session) -> None:
        may_end.wait(LIMIT_SECONDS)

    options = {"handler_timeout": 1} if thrown == "HandlerTimeoutError" else {}
    async with mq.consume(queue, str, handle, retry=ONCE, **options) as consumer:
        await mq.send(queue, "o-1")
        await until(lambda: bool(consumer.stuck if options else events))
        if not options:
            await consumer.close(0)
        may_end.set()
        await until(lambda: len(events) == 2)
    assert events == ["begin", f"rollback {thrown}"]


@pytest.mark.parametrize("kind", ["handler", "step", "task"])
async def test_a_test_overrides_a_dependency_also_by_the_dict_of_fastapi(kind: str) -> None:
    async def handle(order: str, repository: Annotated[Repository, Depends()]) -> None:
        events.append(repository.session)

    web = fastapi.FastAPI()
    with override_dependencies(web.dependency_overrides):
        web.dependency_overrides[get_session] = lambda: ["fake"]
        await run(handle, kind=kind)
    await run(handle, kind=kind)
    assert events == [["fake"], "begin", [], "commit"]


def hen(egg: Annotated[str, Depends(egg)]) -> str: ...
def egg(hen: Annotated[str, Depends(hen)]) -> str: ...
def get_user(request: fastapi.Request) -> str: ...
def get_token(token: str = fastapi.Header("")) -> str: ...
def get_local(rate: Annotated[int, Depends(not_here)]) -> str: ...  # noqa: F821


@pytest.mark.parametrize(
    ("marker", "text"),
    [
        (Depends(hen), "the dependencies of 'handle' form a cycle: hen -> egg -> hen"),
        (Depends(get_user), r"nothing supplies parameter 'request' of 'get_user', a dependency of 'handle' \(Request"),
        (Depends(get_token), "nothing supplies parameter 'token'"),
        (Depends(get_local), "names 'not_here', which its module lacks at run time"),
        (Depends("session"), "depends on 'session'; give Depends.. a function"),
        (Depends(), "depends on nothing"),
    ],
)
def test_a_dependency_that_cannot_be_called_is_refused_at_the_declaration(marker: Any, text: str) -> None:
    async def handle(order: str, needed=marker) -> None: ...

    with pytest.raises(HandlerTypeError, match=text):
        App().consume("orders", str)(handle)
    with pytest.raises(HandlerTypeError, match=text):
        App().pipeline("orders", str).step("handle", handle)
    with pytest.raises(TaskDefinitionError, match=text):
        Jobs(MemoryJobStore()).task("handle")(handle)


def test_a_dependency_cannot_stand_before_the_payload() -> None:
    async def handle(session: Session, order: str) -> None: ...

    with pytest.raises(HandlerTypeError, match="before its dependencies; move 'session' to the end"):
        App().consume("orders", str)(handle)


async def test_a_dependency_is_no_argument_of_a_job_but_a_direct_call_may_give_it() -> None:
    @Jobs(MemoryJobStore()).task("bill")
    async def bill(job: JobContext, order: str, session: list[str] = Depends(get_session)) -> None:
        work(order, session)

    assert bill.call("o-1").payload == '{"order":"o-1"}'
    with pytest.raises(TypeError, match="unexpected keyword argument 'session'"):
        bill.call("o-1", session=[])
    await bill("o-1", own := [])
    await bill("o-2")
    assert (own, events) == (["o-1"], ["work", "begin", "work", "commit"])


@pytest.mark.parametrize("kind", ["handler", "step", "task"])
async def test_a_plain_function_sees_the_context_that_its_async_dependency_has_set(kind) -> None:
    tenant = ContextVar("tenant", default="none")

    async def as_tenant() -> AsyncIterator[None]:
        token = tenant.set("acme")
        yield
        tenant.reset(token)

    def with_tenant(order: str, _: None = Depends(as_tenant)) -> None:
        events.append(tenant.get())

    def without(order: str) -> None:
        events.append(tenant.get())

    assert [await run(function, kind=kind) for function in (with_tenant, without)] == [None, None]
    assert events == ["acme", "none"]


async def test_a_plain_handler_does_not_start_if_its_dependencies_have_used_up_its_time() -> None:
    app, is_late = App(retry=ONCE), asyncio.Event()
    app.declare(Topology().queue("orders"))

    async def slow(session: Session) -> None:
        await is_late.wait()

    @app.consume("orders", str, handler_timeout=5)
    def ship(order: str, _: None = Depends(slow)) -> None:
        events.append("work")

    async with MessageHarness(app) as h:
        await h.mq.send("orders", "o-1")
        await until(lambda: events)
        await h.clock.advance(6)
        is_late.set()
        await until(lambda: len(events) > 1)
    assert events == ["begin", "rollback HandlerTimeoutError"]


async def test_a_batch_whose_commit_fails_acknowledges_no_message_that_it_had_accepted() -> None:
    app = App(retry=ONCE)
    app.declare(Topology().queue("orders"))

    @app.consume_batches("orders", str)
    async def ship(batch, session: Session) -> None:
        for message in batch:
            session.append(message.payload)
            batch.settle(message, Ack.accept())

    async with MessageHarness(app) as h:
        await h.mq.send_many("orders", ["o-1", "conflict"])
        await h.run_until_idle()
        assert sorted(each.payload for each in await h.dead_letters("orders", str)) == ["conflict", "o-1"]


@pytest.mark.parametrize("kind", ["handler", "step", "task"])
async def test_a_plain_dependency_of_fastapi_has_a_thread_and_passes_on_its_context(kind) -> None:
    tenant, threads = ContextVar("tenant"), []

    def get_tenant() -> str:
        threads.append(threading.current_thread())
        return "ada"

    def blocking(name: str = fastapi.Depends(get_tenant)) -> Iterator[list[str]]:
        token = tenant.set(name)
        threads.append(threading.current_thread())
        yield from get_plain_session()
        threads.append(threading.current_thread())
        tenant.reset(token)

    async def handle(order: str, session: list[str] = fastapi.Depends(blocking)) -> None:
        events.append(tenant.get())
        work(order, session)

    assert await run(handle, "o-1", kind) is None
    assert threads[1] is threads[2]
    assert threading.current_thread() not in threads
    assert (await run(handle, "raises", kind)).endswith("'raises'")
    assert events == ["begin", "ada", "work", "commit", "begin", "ada", "work", "rollback KeyError"]
    assert "the commit is refused" in await run(handle, "conflict", kind)


async def test_a_variable_that_a_dependency_resets_in_its_thread_is_reset_for_the_handler() -> None:
    tenant = ContextVar("tenant", default="nobody")

    async def outer():
        yield
        events.append(tenant.get())

    def of_tenant():
        token = tenant.set("ada")
        yield
        tenant.reset(token)

    async def handle(order: str, first=fastapi.Depends(outer), second=fastapi.Depends(of_tenant)) -> None:
        events.append(tenant.get())

    await run(handle, "o-1", "handler")
    assert events == ["ada", "nobody"]


async def test_a_time_limit_cancels_an_async_handler_behind_a_plain_decorator(mq: AceMQ, queue: str) -> None:
    async def handle(order: str, session: Session) -> None:
        await asyncio.Event().wait()

    decorated = functools.wraps(handle)(lambda *args, **kwargs: handle(*args, **kwargs))
    async with mq.consume(queue, str, decorated, retry=ONCE, handler_timeout=0.1) as consumer:
        await mq.send(queue, "o-1")
        await until(lambda: consumer.counters.dead_lettered == 1)
    assert events[-1].startswith("rollback")


@pytest.mark.parametrize("kind", ["handler", "step"])
async def test_an_optional_parameter_gets_the_message(kind) -> None:
    async def handle(order: str, message: Message[str] | None = None) -> None:
        events.append(message.payload)

    assert (await run(handle, kind=kind), events) == (None, ["o-1"])
