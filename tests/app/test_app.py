"""An `App` inside a program: the order of its start and stop, what a failure does, and whose context a handler has."""

import asyncio
import logging
import signal
import threading
from collections.abc import AsyncIterator, Callable
from contextlib import AsyncExitStack, asynccontextmanager
from contextvars import ContextVar
from datetime import timedelta
from functools import partial
from typing import Any

import pytest

import acemq
from acemq import AceMQ, AcemqError, App, ClosedError, ConfigurationError, Message, Topology, TopologyError, testing
from acemq.jobs import Jobs
from tests.services import free_ports
from tests.support.waiting import LIMIT_SECONDS, until

TENANT = ContextVar("tenant", default="of nobody")


def app_with(*queues: str, url: str = "memory://", **options: Any) -> App:
    app = App(url, **options)
    for queue in queues:
        app.declare(Topology().queue(queue))
    return app


@pytest.fixture
def events() -> list[str]:
    """What has happened, in order."""
    return []


def add_services(app: App, events: list[str], *names: str) -> None:
    for name in names:

        async def service(mq: AceMQ, name: str = name) -> AsyncIterator[None]:
            events.append(f"{name} opens")
            yield
            events.append(f"{name} closes")

        app.running(service)


# Start and stop


@pytest.mark.full
async def test_everything_starts_in_order_and_stops_in_reverse(events: list[str]) -> None:
    app, stop = app_with("q"), asyncio.Event()

    @app.on_start
    async def register(mq: AceMQ) -> None:
        events.append("on_start")
        await mq.send("q", 1)  # the queue is there already

    add_services(app, events, "pool", "relay")

    @app.consume("q", int)
    async def handle(message: Message[int]) -> None:
        events.append("handler begins")
        stop.set()
        await asyncio.sleep(0.01)  # the stop begins meanwhile
        events.append("handler ends")

    @app.on_stop
    async def last(mq: AceMQ) -> None:
        events.append(f"on_stop, {(await mq.depth('q')).ready} waiting")

    @app.on_stop
    async def last_but_one(mq: AceMQ) -> None:
        await mq.send("q", 2)

    drained = await app.run(until=stop)
    assert events == [
        *("on_start", "pool opens", "relay opens", "handler begins"),
        *("handler ends", "relay closes", "pool closes", "on_stop, 1 waiting"),
    ]
    assert (drained.finished, drained.handled, drained.abandoned) == (True, 1, 0)


def test_one_app_runs_again_in_another_event_loop() -> None:
    app = app_with("q")
    handled: list[int] = []

    @app.consume("q", int)
    async def handle(message: Message[int]) -> None:
        handled.append(message.payload)

    async def once(payload: int) -> None:
        async with app.lifespan():
            await app.mq.send("q", payload)
            await until(lambda: payload in handled)

    before = [signal.getsignal(number) for number in (signal.SIGINT, signal.SIGTERM)]
    asyncio.run(once(1))
    asyncio.run(once(2))
    other = threading.Thread(target=asyncio.run, args=(once(3),))
    other.start()
    other.join(LIMIT_SECONDS)
    assert handled == [1, 2, 3]
    assert [signal.getsignal(number) for number in (signal.SIGINT, signal.SIGTERM)] == before


async def test_decorators_return_the_function_itself() -> None:
    app = App()

    async def handle(message: Message[int]) -> None: ...
    async def answer(message: Message[int]) -> int:
        return 1

    async def service(mq: AceMQ) -> AsyncIterator[None]:
        yield

    async def hook(mq: AceMQ) -> None: ...

    assert app.consume("a", int)(handle) is handle
    assert app.respond("b", int)(answer) is answer
    assert app.running(service) is service
    assert app.on_start(hook) is app.on_stop(hook) is hook


async def test_a_responder_answers_while_handlers_of_the_same_app_end() -> None:
    app, began = app_with("questions", "orders"), asyncio.Event()
    prices: list[int] = []

    @app.respond("questions", int)
    async def price(message: Message[int]) -> int:
        return message.payload * 100

    @app.consume("orders", int)
    async def order(message: Message[int]) -> None:
        began.set()
        await asyncio.sleep(0.02)  # the stop begins meanwhile
        prices.append(await app.mq.request("", "questions", message.payload, int))

    async with app.lifespan():
        await app.mq.send("orders", 7)
        await began.wait()
    assert prices == [700]


async def test_subscriptions_of_a_group_and_of_an_instance_each_get_every_message() -> None:
    app = app_with()
    seen: list[str] = []

    @app.subscribe("prices", "price.*", int, group="shop")
    async def shared(message: Message[int]) -> None:
        seen.append("group")

    for _ in range(2):  # each has a queue of its own

        @app.subscribe("prices", "price.*", int, group=None)
        async def private(message: Message[int]) -> None:
            seen.append("instance")

    with pytest.raises(ConfigurationError, match=r"queue 'prices\.shop' has two handlers"):
        app.subscribe("prices", "other", int, group="shop")(shared)
    async with app.lifespan():
        await app.mq.publish("prices", "price.changed", 1)
        await until(lambda: len(seen) == 3)
    assert sorted(seen) == ["group", "instance", "instance"]


async def test_cancelling_run_drains_and_stops(events: list[str]) -> None:
    app, began = app_with("q"), asyncio.Event()
    add_services(app, events, "pool")
    app.on_start(lambda mq: _send(mq, "q"))

    @app.consume("q", int)
    async def handle(message: Message[int]) -> None:
        began.set()
        await asyncio.sleep(0.05)  # the work
        events.append("handled")

    running = asyncio.create_task(app.run())
    await began.wait()
    running.cancel()
    with pytest.raises(asyncio.CancelledError):
        await running
    assert events == ["pool opens", "handled", "pool closes"]


async def _send(mq: AceMQ, queue: str) -> None:
    await mq.send(queue, 1)


async def test_handlers_leave_time_for_the_services_to_close(events: list[str]) -> None:
    app = app_with("q", "gone", close_timeout=timedelta(seconds=1))
    running = 0

    @app.running
    async def pool(mq: AceMQ) -> AsyncIterator[None]:
        yield
        await asyncio.sleep(0.2)  # the time that closing takes
        events.append("pool closed")

    @app.consume("q", float)
    async def handle(message: Message[float]) -> None:
        nonlocal running
        running += 1
        await asyncio.sleep(message.payload)
        events.append(f"row {message.payload}")

    @app.on_stop
    async def say(mq: AceMQ) -> None:
        await mq.send("gone", "worker.gone")
        events.append("told")

    @app.on_start
    async def fill(mq: AceMQ) -> None:
        await mq.send_many("q", [0.1, 0.2, 3600.0])

    stop = asyncio.Event()
    ended = asyncio.create_task(app.run(until=stop))
    await until(lambda: running == 3)
    stop.set()
    began = asyncio.get_running_loop().time()
    drained = await ended
    assert asyncio.get_running_loop().time() - began < 1.5
    assert events == ["row 0.1", "row 0.2", "pool closed", "told"]
    assert (drained.finished, drained.handled, drained.abandoned, drained.queues) == (False, 2, 1, {"q": 1})


async def test_handlers_and_responders_that_never_end_leave_a_second_to_the_services(events: list[str]) -> None:
    app, stop = app_with("q", "asked", close_timeout=timedelta(seconds=2)), asyncio.Event()
    running = 0

    @app.running
    async def pool(mq: AceMQ) -> AsyncIterator[None]:
        await mq.send("q", 1)
        await mq.send("asked", 1)
        yield
        await asyncio.sleep(0.7)  # the time that closing takes
        events.append("pool closed")

    async def never_end(message: Message[int]) -> None:
        nonlocal running
        running += 1
        await asyncio.Event().wait()

    app.consume("q", int)(never_end)
    app.respond("asked", int)(never_end)
    ended = asyncio.create_task(app.run(until=stop))
    await until(lambda: running == 2)
    stop.set()
    assert (await ended).queues == {"q": 1, "asked": 1}
    assert events == ["pool closed"]


async def test_a_service_that_does_not_close_is_cancelled_at_the_time_limit(caplog: pytest.LogCaptureFixture) -> None:
    app = app_with(close_timeout=timedelta(seconds=0.2))

    @app.running
    async def endless(mq: AceMQ) -> AsyncIterator[None]:
        yield
        await asyncio.Event().wait()

    stop = asyncio.Event()
    stop.set()
    drained = await app.run(until=stop)
    assert not drained.finished
    assert "background task 'endless' has not ended within the time limit" in caplog.text


async def test_consumers_of_a_service_share_the_time_limit_and_are_counted(events: list[str]) -> None:
    app, began = app_with("q", close_timeout=timedelta(seconds=0.4)), asyncio.Event()

    async def handle(message: Message[int]) -> None:
        began.set()
        await asyncio.Event().wait()

    @app.running
    async def own(mq: AceMQ) -> AsyncIterator[None]:
        async with mq.consume("q", int, handle):
            await mq.send("q", 1)
            yield

    stop = asyncio.Event()
    ended = asyncio.create_task(app.run(until=stop))
    await began.wait()
    stop.set()
    stopped_at = asyncio.get_running_loop().time()
    drained = await ended
    assert asyncio.get_running_loop().time() - stopped_at < 1.5
    assert (drained.finished, drained.queues) == (False, {"q": 1})


@pytest.mark.parametrize("kind", ["consume", "in a task", "pipeline", "ordered", "subscribe", "receive"])
async def test_a_consumer_of_a_service_stops_fetching_with_all_others(kind: str, events: list[str]) -> None:
    app = app_with("exports", "q")

    @app.consume("exports", int)
    async def export(message: Message[int]) -> None:
        await asyncio.sleep(10)

    async def handle(message: Message[int]) -> None:
        events.append("begins")
        await asyncio.sleep(2)
        events.append("ends")

    async def step(number: int) -> None:
        await handle(testing.message(number))

    async def open_later(mq: AceMQ) -> None:
        await asyncio.sleep(0.1)
        await mq.consume("q", int, handle, concurrency=1)

    async def iterate(stream: Any) -> None:
        async for each in stream:
            await handle(each)
            assert await each.accept()

    @app.running
    async def own(mq: AceMQ) -> AsyncIterator[None]:
        async with asyncio.TaskGroup() as tasks, AsyncExitStack() as stack:
            send: Any = partial(mq.send, "q")
            if kind == "consume":
                await stack.enter_async_context(mq.consume("q", int, handle, concurrency=1))
            elif kind == "in a task":
                tasks.create_task(open_later(mq))
            elif kind == "pipeline":
                pipeline = mq.pipeline("p", int).step("one", step, concurrency=1)
                send = (await stack.enter_async_context(pipeline.start())).send
            elif kind == "ordered":
                ordered = await mq.ordered("o", int).keyed_by(lambda _: "k").declare()
                send = ordered.send
                await stack.enter_async_context(ordered.consume(handle))
            elif kind == "subscribe":
                await mq.declare(Topology().exchange("e", "topic"))
                send = partial(mq.publish, "e", "k")
                await stack.enter_async_context(mq.subscribe("e", "k", int, handle, group=None, concurrency=1))
            else:
                tasks.create_task(iterate(await stack.enter_async_context(mq.receive("q", int))))
            for number in range(9):
                await send(number)
            await mq.send("exports", 1)
            yield
            events.append("closes")

    async with app.lifespan():
        await asyncio.sleep(1)
    assert events == ["begins", "ends", "closes"]


async def test_a_worker_of_a_service_stops_fetching_with_all_others(events: list[str]) -> None:
    app = app_with("exports")

    @app.consume("exports", int)
    async def export(message: Message[int]) -> None:
        await asyncio.sleep(10)

    @app.running
    async def own(mq: AceMQ) -> AsyncIterator[None]:
        jobs = Jobs(acemq.MemoryJobStore())

        @jobs.task("slow")
        async def slow() -> None:
            await asyncio.sleep(2)
            events.append("ends")

        async with jobs.work("default", concurrency=1):
            for _ in range(9):
                await slow.enqueue()
            await mq.send("exports", 1)
            yield

    async with app.lifespan():
        await asyncio.sleep(1)
    assert events == ["ends"]


async def test_a_stop_leaves_replies_to_services_and_its_own_consumer_to_a_handler(events: list[str]) -> None:
    app = app_with("exports", "parts", "prices", url="memory://leaving")

    @app.consume("exports", int)
    async def export(message: Message[int]) -> None:
        async with app.mq.receive("parts", str) as parts:
            await asyncio.sleep(2)
            await app.mq.send("parts", "a part")
            events.append((await anext(parts)).payload)

    @app.running
    async def own(mq: AceMQ) -> AsyncIterator[None]:
        events.append(await mq.request("", "prices", "hello", str))
        yield
        events.append(await mq.request("", "prices", "goodbye", str))

    async def answer(message: Message[str]) -> str:
        return message.payload

    async with acemq.connect("memory://leaving") as other:
        await other.declare(Topology().queue("prices"))
        async with other.respond("prices", str, answer), app.lifespan():
            await app.mq.send("exports", 1)
            await asyncio.sleep(1)
    assert events == ["hello", "a part", "goodbye"]


async def test_the_start_of_a_worker_is_one_line_of_the_log(caplog: pytest.LogCaptureFixture) -> None:
    app, told = App(name="shop"), []
    jobs = Jobs(acemq.MemoryJobStore(), on_diagnostic=told.append)
    app.work(jobs, "default", drain=10)
    with caplog.at_level(logging.INFO, "acemq"):
        async with app.lifespan():
            pass
    (line,) = [each for each in caplog.messages if "started" in each]
    assert line == f"shop has started; {told[0].message}"
    assert [each.name for each in told] == ["acemq.job.worker.started", "acemq.job.worker.stopped"]


# Failures


async def test_a_start_that_fails_closes_what_had_started(events: list[str]) -> None:
    app = app_with("q", url="memory://shared")
    add_services(app, events, "first", "second")

    @app.running
    async def third(mq: AceMQ) -> AsyncIterator[None]:
        raise OSError("no licence")
        yield

    @app.consume("q", int)
    async def handle(message: Message[int]) -> None:
        events.append("handled")

    async with acemq.connect("memory://shared") as mq:
        await mq.declare(Topology().queue("q"))
        await mq.send("q", 1)
        for start in (app.run(), app.lifespan().__aenter__()):
            with pytest.raises(OSError, match="no licence"):
                await start
            assert events == ["first opens", "second opens", "second closes", "first closes"]
            events.clear()
        assert (await mq.depth("q")).ready == 1
    with pytest.raises(ClosedError, match="background task 'third' raised OSError: no licence"):
        app.mq  # noqa: B018


async def takes_nothing() -> None: ...


async def serves_nothing() -> AsyncIterator[None]:
    yield


async def serves(mq: AceMQ) -> AsyncIterator[None]:
    yield


MISTAKES: dict[str, tuple[Callable[[Any], object], str]] = {
    "a hook that is called": (lambda app: app.on_start(None), r"None is not a function; .* without calling it"),
    "a hook without an argument": (lambda app: app.on_stop(takes_nothing), r"'takes_nothing' must take one argument"),
    "a service as a hook": (lambda app: app.on_start(serves), r"'serves' has a `yield`; decorate it with `running`"),
    "a service without an argument": (lambda app: app.running(serves_nothing), r"'serves_nothing' must take one"),
    "a mode by name": (lambda app: app.declare(Topology(), mode="create"), r"mode='create' must be an ApplyMode"),
}


@pytest.mark.parametrize("mistake", MISTAKES)
def test_a_mistake_in_a_definition_is_refused_where_it_is(mistake: str) -> None:
    define, text = MISTAKES[mistake]
    with pytest.raises(ConfigurationError, match=text):
        define(App())


@pytest.mark.parametrize("stop", [5, timedelta(seconds=5), threading.Event()], ids=["number", "time", "of threads"])
async def test_run_refuses_what_it_cannot_wait_for(stop: Any) -> None:
    app = app_with()
    with pytest.raises(ConfigurationError, match=r"until=.* must be an asyncio\.Event"):
        await app.run(until=stop)
    async with app.lifespan():  # it has not started
        pass


async def test_a_hook_that_is_not_async_says_so() -> None:
    app, hook = app_with(), lambda mq: None
    app.on_start(hook)
    with pytest.raises(ConfigurationError, match="returned nothing to await; write it as `async def`"):
        await app.run()


@pytest.mark.parametrize("kind", ["on_start function", "background task"])
async def test_a_start_that_awaits_a_cancelled_task_fails(events: list[str], kind: str) -> None:
    app = app_with("q")
    add_services(app, events, "pool")

    async def warm_up() -> None:
        task = asyncio.create_task(asyncio.sleep(60))
        task.cancel()
        await task

    if kind == "background task":

        @app.running
        async def cache(mq: AceMQ) -> AsyncIterator[None]:
            await warm_up()
            yield
    else:

        @app.on_start
        async def load(mq: AceMQ) -> None:
            await warm_up()

    with pytest.raises(AcemqError, match=f"{kind} '.*' was cancelled, though nothing stopped it"):
        await app.run()
    assert events in ([], ["pool opens", "pool closes"])


async def test_a_queue_that_is_missing_fails_the_start(events: list[str]) -> None:
    app = App("memory://")
    add_services(app, events, "pool")

    @app.consume("nowhere", int)
    async def handle(message: Message[int]) -> None: ...

    with pytest.raises(TopologyError, match="nowhere"):
        await app.run()
    assert events == ["pool opens", "pool closes"]


async def fail() -> None:
    raise ValueError("the ledger is torn")


async def test_a_service_that_fails_ends_run_with_its_error(events: list[str]) -> None:
    app = app_with()
    add_services(app, events, "pool")

    @app.running
    async def ledger(mq: AceMQ) -> AsyncIterator[None]:
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(fail())
            yield

    with pytest.raises(ExceptionGroup) as raised:
        await app.run()
    assert [str(error) for error in raised.value.exceptions] == ["the ledger is torn"]
    assert events == ["pool opens", "pool closes"]


@pytest.mark.virtual_time
async def test_a_service_that_fails_in_a_web_application_is_logged_once_and_raised_at_the_end(
    caplog: pytest.LogCaptureFixture,
) -> None:
    app = app_with("q")

    @app.running
    async def limited(mq: AceMQ) -> AsyncIterator[None]:
        async with asyncio.timeout(0.01):
            yield

    def has_ended() -> bool:
        try:
            return app.mq is None
        except ClosedError:
            return True

    host = app.lifespan()
    await host.__aenter__()
    await until(has_ended, within=1)
    with pytest.raises(ClosedError, match="background task 'limited' raised TimeoutError"):
        await app.mq.send("q", 1)
    assert [record.levelname for record in caplog.records if record.levelno >= logging.ERROR] == ["ERROR"]
    with pytest.raises(TimeoutError):
        await host.__aexit__(None, None, None)


async def test_an_error_of_the_host_is_not_replaced(events: list[str]) -> None:
    app = app_with()
    add_services(app, events, "pool")
    with pytest.raises(KeyError, match="of the host"):
        async with app.lifespan():
            raise KeyError("of the host")
    assert events == ["pool opens", "pool closes"]


async def test_an_app_that_is_not_started_says_how_to_start_it() -> None:
    app = App("memory://")
    with pytest.raises(ClosedError, match="servers run no lifespan of a mounted application"):
        app.mq  # noqa: B018
    async with app.lifespan():
        assert app.mq.state.phase == "connected"
    with pytest.raises(ClosedError, match="not started"):
        app.mq  # noqa: B018


async def test_a_lifespan_of_the_host_opens_first_and_closes_after_the_last_handler(events: list[str]) -> None:
    app, began = app_with("q"), asyncio.Event()

    @app.consume("q", int)
    async def handle(message: Message[int]) -> None:
        began.set()
        await asyncio.sleep(0.02)  # the host stops meanwhile
        events.append("handled")

    @asynccontextmanager
    async def lifespan(web: object) -> AsyncIterator[None]:
        events.append("pool opens")
        async with app.lifespan(web):
            yield
        events.append("pool closes")

    async with lifespan(None):
        await app.mq.send("q", 1)
        await began.wait()
    assert events == ["pool opens", "handled", "pool closes"]


async def test_without_consume_it_only_publishes() -> None:
    app = app_with("q")

    @app.consume("q", int)
    async def handle(message: Message[int]) -> None: ...

    async with app.lifespan(consume=False):
        await app.mq.send("q", 1)
        assert [part.name for part in (await app.mq.health()).parts] == ["connection"]
        assert (await app.mq.depth("q")).ready == 1


async def test_without_wait_the_host_serves_while_the_broker_is_away() -> None:
    (port,) = free_ports(1)
    app = app_with("q", url=f"amqp://127.0.0.1:{port}")

    @app.consume("q", int)
    async def handle(message: Message[int]) -> None: ...

    async with asyncio.timeout(LIMIT_SECONDS):
        async with app.lifespan(wait=False):
            assert (await app.mq.health()).status != "up"


async def test_two_apps_in_one_process_do_not_meet() -> None:
    handled: dict[str, list[int]] = {"a": [], "b": []}
    apps = {name: app_with("orders", name=name) for name in handled}
    for name, app in apps.items():

        @app.consume("orders", int)
        async def handle(message: Message[int], name: str = name) -> None:
            handled[name].append(message.payload)

    async with apps["a"].lifespan(), apps["b"].lifespan():
        await apps["a"].mq.send("orders", 1)
        await apps["b"].mq.send("orders", 2)
        await until(lambda: all(handled.values()))
    assert handled == {"a": [1], "b": [2]}


# Context


@pytest.mark.parametrize("concurrency", [1, 4])
async def test_no_handler_sees_a_context_variable_of_another_message(concurrency: int) -> None:
    app = app_with("async", "plain", "asked")
    seen: list[str] = []

    @app.on_start
    async def hook(mq: AceMQ) -> None:
        TENANT.set("of a hook")

    @app.running
    async def service(mq: AceMQ) -> AsyncIterator[None]:
        TENANT.set("of a service")
        yield

    def note(message: Message[int]) -> None:
        seen.append(TENANT.get())
        TENANT.set(f"of {message.payload}")
        if message.payload % 3 == 0:
            raise ValueError("boom")

    @app.consume("async", int, concurrency=concurrency, retry=acemq.RetryPolicy.none())
    async def handle(message: Message[int]) -> None:
        note(message)
        await asyncio.sleep(0)

    app.consume("plain", int, concurrency=concurrency, retry=acemq.RetryPolicy.none())(note)

    @app.respond("asked", int, concurrency=concurrency)
    async def answer(message: Message[int]) -> int:
        note(message)
        return 1

    TENANT.set("of the program")
    async with app.lifespan():
        TENANT.set("later")
        for queue in ("async", "plain", "asked"):
            await app.mq.send_many(queue, range(20))
        await until(lambda: len(seen) == 60)
    assert set(seen) == {"of the program"}


# Refused


def test_a_second_handler_of_a_queue_is_refused_naming_both() -> None:
    app = App()

    @app.consume("orders", int)
    async def ship(message: Message[int]) -> None: ...

    async def pack(message: Message[int]) -> None: ...

    with pytest.raises(ConfigurationError, match=r"'orders' has two handlers, \S+\.ship \(.+:\d+\) and \S+\.pack \("):
        app.consume("orders", int)(pack)


@pytest.mark.parametrize(
    ("define", "error", "text"),
    [
        (lambda app: app.consume("", int), ConfigurationError, "queue"),
        (lambda app: app.consume("q", int, concurency=3), TypeError, "concurency"),
        (lambda app: app.consume("q", int, concurrency="3"), ConfigurationError, "concurrency='3' is text"),
        (lambda app: app.consume("q", int)(lambda: None), acemq.HandlerTypeError, "one argument"),
        (lambda app: app.declare("q"), ConfigurationError, "not a Topology"),
        (lambda app: app.running(_send), ConfigurationError, "with one `yield`"),
        (lambda app: App(nam="x"), TypeError, "nam"),
    ],
)
def test_a_mistake_is_refused_where_it_is_written(define: Any, error: type[Exception], text: str) -> None:
    with pytest.raises(error, match=text):
        define(App())


async def test_an_app_without_a_url_takes_it_from_the_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("ACEMQ_URL", raising=False)
    app = App()
    with pytest.raises(ConfigurationError, match="ACEMQ_URL"):
        await app.run()
    monkeypatch.setenv("ACEMQ_URL", "memory://")
    async with app.lifespan():
        assert app.mq.capabilities.transport == "memory"


async def test_what_cannot_run_is_refused_before_it_connects(events: list[str]) -> None:
    app = app_with("q")
    add_services(app, events, "pool")

    @app.consume("q", int, prefetch=1, concurrency=2)
    async def handle(message: Message[int]) -> None: ...

    with pytest.raises(ConfigurationError, match="prefetch=1"):
        await app.run()
    assert events == []


async def test_a_running_app_takes_no_second_start_and_no_more_handlers() -> None:
    app = App("memory://")

    @app.on_start
    async def load_more(mq: AceMQ) -> None:
        app.declare(Topology().queue("q"))
        await mq.declare(Topology().queue("q"))
        app.consume("q", int)(_ignore)

    async with app.lifespan():
        with pytest.raises(ConfigurationError, match="runs already"):
            await app.run()
        with pytest.raises(ConfigurationError, match="'_ignore' is defined too late"):
            app.consume("other", int)(_ignore)
        assert [part.name.partition(" ")[0] for part in (await app.mq.health()).parts] == ["connection", "consumer"]


async def _ignore(message: Message[int]) -> None: ...


async def test_a_handler_with_more_time_than_a_stop_is_warned_of(caplog):
    app = App("memory://")
    for queue, seconds in (("quick", 5), ("slow", 60)):
        app.declare(Topology().queue(queue))
        app.consume(queue, int, handler_timeout=timedelta(seconds=seconds))(lambda message: None)
    async with app.lifespan():
        (warning,) = [text for text in caplog.messages if "close_timeout" in text]
    assert "handler_timeout=0:01:00 of 'slow' is longer than close_timeout=0:00:20" in warning


async def test_an_app_whose_connection_a_handler_has_closed_ends(events):
    app = app_with("q")

    @app.running
    async def pool(mq):
        await mq.send("q", "stop")
        yield
        events.append("closed")

    @app.consume("q", str)
    async def handle(message):
        await app.mq.close()

    running = asyncio.create_task(app.run())
    await until(running.done)
    assert running.result().finished
    assert events == ["closed"]
