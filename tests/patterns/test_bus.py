"""Commands and events by class: who handles them, what is on the broker, and what is refused."""

import asyncio
import functools
import sys
import threading
import time
from collections.abc import AsyncIterator, Callable
from dataclasses import dataclass, make_dataclass
from datetime import timedelta
from typing import Any, TypedDict

import pytest
from sqlalchemy.ext.asyncio import create_async_engine

import acemq
from acemq import (
    AceMQ,
    BatchPublishError,
    Bus,
    CapabilityError,
    ClaimCheckCodec,
    ConfigurationError,
    Deliveries,
    Envelope,
    HandlerTypeError,
    JsonCodec,
    MemoryPayloadStore,
    Message,
    PublishRefusedError,
    RetryPolicy,
    Routes,
    Topology,
    TopologyError,
    TopologyMode,
    UnroutableError,
)
from acemq.patterns.bus import other_builds
from tests.engine.also_on_redis import url as url
from tests.support.payloads import BookCourier, OrderPlaced
from tests.support.proxy import Proxy
from tests.support.waiting import LIMIT, LIMIT_SECONDS, QUICK, until

TWICE = RetryPolicy.fixed(2, timedelta())


@dataclass
class CancelCourier:
    order: str


@dataclass
class OrderLost:
    order: str


@dataclass
class PaymentEvent:
    order: str


@dataclass
class PaymentFailed(PaymentEvent):
    reason: str = "no money"


@dataclass
class PaymentExpired(PaymentEvent):
    days: int = 30


class Row(TypedDict):
    order: str


class Recorder:
    """Handlers that note what they get, by name."""

    def __init__(self) -> None:
        self.got: list[tuple[str, Any]] = []

    def __getitem__(self, name: str) -> Callable[[Message[Any]], Any]:
        async def handle(message: Message[Any]) -> None:
            self.got.append((name, message.payload))

        handle.__name__ = name
        return handle

    async def has(self, *expected: tuple[str, Any]) -> None:
        """Return when exactly these were handled, in any order."""
        await until(lambda: len(self.got) >= len(expected))
        assert sorted(self.got, key=repr) == sorted(expected, key=repr)


@pytest.fixture
def recorder() -> Recorder:
    return Recorder()


@pytest.fixture
async def routes(mq: AceMQ, name: str) -> AsyncIterator[Routes]:
    """Routes with an exchange and a command queue of the test's own, which do not exist yet."""
    yield Routes(exchange=name).command(BookCourier, queue=f"{name}.orders").event(OrderPlaced)
    for queue in (f"{name}.{each}{suffix}" for each in ("orders", "a", "b") for suffix in ("", ".dlq", ".parked")):
        await mq.delete(queue)
    await mq.delete(name, "exchange")


# Who handles what


async def test_a_command_is_handled_once_and_an_event_once_by_each_group(
    mq: AceMQ, url: str, routes: Routes, recorder: Recorder
) -> None:
    async with acemq.connect(url) as other:
        first = mq.bus(routes, group="a").handle(BookCourier, recorder["a"]).handle(OrderPlaced, recorder["a"])
        second = other.bus(routes, group="a").handle(BookCourier, recorder["a"]).handle(OrderPlaced, recorder["a"])
        third = other.bus(routes, group="b").handle(OrderPlaced, recorder["b"])
        async with first.start(), second.start(), third.start():
            numbers = [str(number) for number in range(10)]
            await mq.bus(routes).send_many(BookCourier(each) for each in numbers)
            await mq.bus(routes).publish_many(OrderPlaced(each) for each in numbers)
            await recorder.has(
                *(("a", BookCourier(each)) for each in numbers),
                *((group, OrderPlaced(each)) for each in numbers for group in "ab"),
            )


async def test_a_message_goes_to_the_handler_of_its_class_or_of_the_nearest_base(
    mq: AceMQ, routes: Routes, recorder: Recorder
) -> None:
    routes = routes.event(PaymentEvent).event(PaymentFailed, aliases=("payment.refused",)).event(PaymentExpired)
    bus = mq.bus(routes, group="a")
    bus = bus.handle(PaymentEvent, recorder["note"]).handle(PaymentFailed, recorder["hold"])
    bus = bus.handle(object, recorder["log"])
    async with bus.start():
        await bus.publish_many([PaymentFailed("1"), PaymentExpired("2"), OrderPlaced("3")])
        await mq.publish(routes.exchange, "payment.refused", PaymentFailed("4", "stolen card"))
        await recorder.has(
            ("hold", PaymentFailed("1")),
            ("note", PaymentExpired("2")),
            ("log", OrderPlaced("3")),
            ("hold", PaymentFailed("4", "stolen card")),
        )


async def test_a_base_takes_commands_from_the_queues_that_are_consumed_and_from_no_others(
    mq: AceMQ, routes: Routes, recorder: Recorder, name: str
) -> None:
    routes = routes.command(CancelCourier, queue=f"{name}.orders").command(OrderLost, queue=f"{name}.b")
    bus = mq.bus(routes, group="a").handle(BookCourier, recorder["book"]).handle(object, recorder["log"])
    async with bus.start() as running:
        assert set(running.consumers) == {f"{name}.orders", f"{name}.a"}
        await bus.send_many([BookCourier("1"), CancelCourier("2"), OrderLost("3")])
        await recorder.has(("book", BookCourier("1")), ("log", CancelCourier("2")))
        assert (await mq.depth(f"{name}.b")).ready == 1  # for the service that handles it


async def test_a_class_that_is_routed_both_ways_is_handled_as_asked(
    mq: AceMQ, routes: Routes, recorder: Recorder
) -> None:
    routes = routes.event(BookCourier)
    described = mq.bus(routes, group="a")
    async with described.handle(BookCourier, recorder["sent"], deliveries=Deliveries.SENT).start() as running:
        assert list(running.consumers) == [routes.commands[0].queue]
        await described.publish(BookCourier("1"), mandatory=False)
        await described.send(BookCourier("2"))
        await recorder.has(("sent", BookCourier("2")))
    recorder.got.clear()
    async with described.handle(BookCourier, recorder["both"], deliveries=Deliveries.BOTH).start() as running:
        assert len(running.consumers) == 2
        await described.publish(BookCourier("3"))
        await described.send(BookCourier("4"))
        await recorder.has(("both", BookCourier("3")), ("both", BookCourier("4")))


async def test_an_unknown_type_goes_to_the_fallback_as_it_was_sent(
    mq: AceMQ, routes: Routes, recorder: Recorder
) -> None:
    bus = mq.bus(routes, group="a").handle(BookCourier, recorder["book"]).fallback(recorder["fallback"])
    async with bus.start():
        await mq.send(routes.commands[0].queue, OrderLost("1"), type="order.lost")
        await recorder.has(("fallback", b'{"order":"1"}'))


@pytest.fixture
def after_the_deploy(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(other_builds, "DEPLOY_TIME", timedelta())


@pytest.mark.usefixtures("after_the_deploy")
async def test_an_unknown_type_is_retried_and_then_dead_lettered_with_the_reason(
    mq: AceMQ, routes: Routes, recorder: Recorder
) -> None:
    queue = routes.commands[0].queue
    async with mq.bus(routes).handle(BookCourier, recorder["book"]).start(retry=TWICE) as running:
        await mq.send(queue, OrderLost("1"), type="order.lost")
        dead = await mq.pull(f"{queue}.dlq", OrderLost, wait=LIMIT)
        assert dead is not None
        assert dead.payload == OrderLost("1")
        assert dead.failure is not None
        assert dead.failure.text == "exhausted 2 attempts: no handler for 'order.lost'"
        await dead.accept()
        await until(lambda: (running.counters.retried, running.counters.dead_lettered) == (1, 1))


async def test_a_body_that_does_not_fit_its_class_is_parked(mq: AceMQ, routes: Routes, recorder: Recorder) -> None:
    queue = routes.commands[0].queue
    async with mq.bus(routes).handle(BookCourier, recorder["book"]).start():
        await mq.send(queue, {"order": 1}, type="book.courier")
        parked = await mq.pull(f"{queue}.parked", bytes, wait=LIMIT)
        assert parked is not None
        assert parked.failure is not None
        assert parked.failure.how == "undecodable"
        await parked.accept()


async def test_a_message_without_a_type_is_handled_where_one_class_arrives(
    mq: AceMQ, routes: Routes, recorder: Recorder
) -> None:
    queue = routes.commands[0].queue
    attempts: list[int] = []

    async def book(message: Message[BookCourier]) -> None:
        attempts.append(message.attempt)
        if message.attempt == 1:
            raise ValueError("later")
        await recorder["book"](message)

    async with mq.bus(routes).handle(BookCourier, book).start(retry=TWICE):
        await mq.send(queue, {"order": "1"})  # a plain client names the queue, and so the type is its name
        await recorder.has(("book", BookCourier("1")))
        assert attempts == [1, 2]
    recorder.got.clear()
    both = mq.bus(routes.command(CancelCourier, queue=queue)).handle(BookCourier, book).fallback(recorder["fallback"])
    async with both.start():
        await mq.send(queue, {"order": "2"})
        await recorder.has(("fallback", b'{"order":"2"}'))


async def test_an_event_without_a_type_is_known_by_its_routing_key(
    mq: AceMQ, routes: Routes, recorder: Recorder
) -> None:
    routes = routes.event(OrderLost, routing_key="lost", type="shop.order.lost")
    bus = mq.bus(routes, group="a").handle(OrderLost, recorder["lost"]).handle(OrderPlaced, recorder["placed"])
    async with bus.start():
        await mq.publish(routes.exchange, "lost", {"order": "1"})
        await bus.publish(OrderLost("2"))
        await recorder.has(("lost", OrderLost("1")), ("lost", OrderLost("2")))


async def test_plain_and_asynchronous_handlers_work_side_by_side(mq: AceMQ, routes: Routes, recorder: Recorder) -> None:
    threads: list[threading.Thread] = []

    def book(message: Message[BookCourier]) -> None:
        threads.append(threading.current_thread())
        assert acemq.current_message() is message
        recorder.got.append(("book", message.payload))

    async def cancel(message: Message[CancelCourier]) -> None:
        threads.append(threading.current_thread())
        assert acemq.current_message() is message
        recorder.got.append(("cancel", message.payload))

    routes = routes.command(CancelCourier, queue=routes.commands[0].queue)
    async with mq.bus(routes).handle(BookCourier, book).handle(CancelCourier, cancel).start(concurrency=1) as running:
        await mq.bus(routes).send_many([BookCourier("1"), CancelCourier("2")])
        await recorder.has(("book", BookCourier("1")), ("cancel", CancelCourier("2")))
        await until(lambda: running.counters.acked == 2)
    assert [each is threading.main_thread() for each in threads] == [False, True]


async def test_consumers_of_a_bus_pause_and_drain_together(mq: AceMQ, routes: Routes, recorder: Recorder) -> None:
    bus = mq.bus(routes, group="a").handle(BookCourier, recorder["book"]).handle(OrderPlaced, recorder["plan"])
    running = await bus.start(name="worker")
    assert len({consumer.name for consumer in running.consumers.values()}) == 2
    running.pause()
    await bus.send(BookCourier("1"))
    await bus.publish(OrderPlaced("1"))
    assert {str(consumer.state) for consumer in running.consumers.values()} == {"paused"}
    running.resume()
    await recorder.has(("book", BookCourier("1")), ("plan", OrderPlaced("1")))
    drained = await running.close()
    assert drained.finished
    assert {str(consumer.state) for consumer in running.consumers.values()} == {"closed"}


@pytest.mark.ci
async def test_a_replay_after_a_failure_concerns_the_group_that_failed_alone(
    mq: AceMQ, routes: Routes, recorder: Recorder, name: str
) -> None:
    is_repaired = False

    async def ship(message: Message[OrderPlaced]) -> None:
        if int(message.payload.order) % 10 == 0 and not is_repaired:
            raise ValueError("the carrier is closed")
        await recorder["b"](message)

    mail = mq.bus(routes, group="a").handle(OrderPlaced, recorder["a"])
    shipping = mq.bus(routes, group="b").handle(OrderPlaced, ship)
    async with mail.start(), shipping.start(retry=TWICE) as failing:
        numbers = [str(number) for number in range(100)]
        await mq.bus(routes).publish_many(map(OrderPlaced, numbers))
        await until(lambda: failing.counters.dead_lettered == 10 and len(recorder.got) == 190)
        is_repaired = True
        assert (await mq.replay(f"{name}.b.dlq").run()).replayed == 10
        await recorder.has(*((group, OrderPlaced(number)) for number in numbers for group in "ab"))


@pytest.mark.ci
def test_a_bus_works_without_an_event_loop(url: str, name: str, recorder: Recorder) -> None:
    done = threading.Semaphore(0)

    def book(message: Message[Any]) -> None:
        recorder.got.append(("book", message.payload))
        done.release()

    routes = Routes(name).command(BookCourier, queue=f"{name}.orders").event(OrderPlaced)
    with acemq.blocking.connect(url) as mq:
        bus = mq.bus(routes, group="a")
        handlers = bus.handle(BookCourier, book).handle(OrderPlaced, book).fallback(book)
        with handlers.start() as running, mq.subscribe(name, "#", OrderPlaced, book, group=None):
            bus.send(BookCourier("1"))
            bus.publish(OrderPlaced("2"))
            assert [done.acquire(timeout=LIMIT_SECONDS) for _ in range(3)] == [True] * 3
            assert set(running.consumers) == {f"{name}.orders", f"{name}.a"}
        assert recorder.got.count(("book", BookCourier("1"))) == 1
        assert recorder.got.count(("book", OrderPlaced("2"))) == 2
        assert running.counters.acked == 2
        assert [len(sent) for sent in (bus.send_many([BookCourier("3")]), bus.publish_many([OrderPlaced("4")]))] == [
            1,
            1,
        ]
        for queue in handlers.topology().spelled_out().queues:
            mq.delete(queue.name)
        for each in (f"{name}.acemq.dlq", f"{name}.acemq.parked"):
            mq.delete(each)
        mq.delete(name, "exchange")


# Names and topology


def test_names_follow_from_the_class() -> None:
    routes = Routes().command(BookCourier).event(PaymentFailed)
    (command,), (event,) = routes.commands, routes.events
    assert (command.type, command.queue) == ("book.courier", "book-courier")
    assert (event.exchange, event.type, event.key) == ("events", "payment.failed", "payment.failed")
    own = Routes("shop", lambda kind: f"shop.{kind.__name__}").event(PaymentFailed)
    assert (own.events[0].exchange, own.events[0].key) == ("shop", "shop.PaymentFailed")


async def test_the_topology_is_what_the_broker_has_after_the_start(
    mq: AceMQ, routes: Routes, recorder: Recorder
) -> None:
    bus = mq.bus(routes, group="a").handle(BookCourier, recorder["book"]).handle(OrderPlaced, recorder["plan"])
    described = bus.topology()
    assert (await mq.plan(described)).missing
    async with bus.start():
        plan = await mq.plan(described)
        assert not plan.missing
        assert not plan.drifted
        assert set(map(str, mq.declared().describe())) == set(map(str, described.describe()))


async def test_all_that_is_missing_is_one_error_before_a_consumer_starts(
    mq: AceMQ, url: str, routes: Routes, recorder: Recorder, name: str
) -> None:
    async with acemq.connect(url, topology=TopologyMode.VERIFY) as careful:
        bus = careful.bus(routes, group="a").handle(BookCourier, recorder["a"]).handle(OrderPlaced, recorder["a"])
        with pytest.raises(TopologyError) as missing:
            await bus.start()
        queues = [f"{name}.{each}{suffix}" for each in ("orders", "a") for suffix in ("", ".dlq", ".parked")]
        for each in (f"exchange {name!r}", *(f"queue {queue!r}" for queue in queues)):
            assert f"{each} is missing" in missing.value.problems
        with pytest.raises(TopologyError, match=f"queue '{name}.orders' is missing"):
            await bus.send(BookCourier("1"))
        await mq.declare(bus.topology())
        async with bus.start():
            await bus.send(BookCourier("1"))
            await recorder.has(("a", BookCourier("1")))


async def test_a_queue_that_exists_is_used_as_it_is(mq: AceMQ, routes: Routes, recorder: Recorder) -> None:
    queue = routes.commands[0].queue
    await mq.declare(Topology().queue(queue, type="classic", ttl=timedelta(hours=1)))
    bus = mq.bus(routes).handle(BookCourier, recorder["book"])
    await bus.send(BookCourier("1"))
    async with bus.start():
        await recorder.has(("book", BookCourier("1")))


async def test_a_sender_creates_the_queue_of_a_command_before_any_handler_runs(
    mq: AceMQ, routes: Routes, recorder: Recorder
) -> None:
    bus = mq.bus(routes)
    await asyncio.gather(*(bus.send(BookCourier(str(number))) for number in range(5)))
    async with bus.handle(BookCourier, recorder["book"]).start():
        await recorder.has(*(("book", BookCourier(str(number))) for number in range(5)))


async def test_an_event_without_a_subscriber_is_unroutable(mq: AceMQ, routes: Routes) -> None:
    with pytest.raises(UnroutableError):
        await mq.bus(routes).publish(OrderPlaced("1"))
    await mq.bus(routes).publish(OrderPlaced("1"), mandatory=False)
    with pytest.raises(BatchPublishError):
        await mq.bus(routes).publish_many([OrderPlaced("1"), OrderPlaced("2")])


async def test_an_envelope_keeps_its_id_and_gets_the_type_of_the_routes(mq: AceMQ, routes: Routes) -> None:
    sent = await mq.bus(routes).send(BookCourier("1"), envelope=Envelope.of("anything"))
    received = await mq.pull(routes.commands[0].queue, BookCourier, wait=LIMIT)
    assert received is not None
    assert (received.id, received.type) == (sent.message_id, "book.courier")
    await received.accept()


@pytest.mark.ci
async def test_a_delay_keeps_the_type_of_commands_and_events(mq: AceMQ, routes: Routes, recorder: Recorder) -> None:
    bus = mq.bus(routes, group="a").handle(BookCourier, recorder["book"]).handle(OrderPlaced, recorder["plan"])
    async with mq.scheduler(), bus.start():
        await bus.send(BookCourier("1"), delay=1)
        await bus.publish(OrderPlaced("2"), delay=1)
        await recorder.has(("book", BookCourier("1")), ("plan", OrderPlaced("2")))


async def test_with_interop_only_a_command_with_its_own_queue_is_delayed(url, routes, recorder):
    async with acemq.connect(url, interop=True) as mq:
        shared = mq.bus(routes.command(CancelCourier, queue=routes.commands[0].queue))
        if mq.capabilities.publish_delay is None:
            for late in (shared.send(BookCourier("1"), delay=1), shared.publish(OrderPlaced("1"), delay=1)):
                with pytest.raises(CapabilityError, match="only a command with a queue of its own can be delayed"):
                    await late
        async with mq.scheduler(), mq.bus(routes).handle(BookCourier, recorder["book"]).start():
            await mq.bus(routes).send(BookCourier("2"), delay=1)
            await recorder.has(("book", BookCourier("2")))


@pytest.mark.ci
async def test_a_codec_that_is_awaited_decodes_by_type_too(
    mq: AceMQ, url: str, routes: Routes, recorder: Recorder
) -> None:
    codec = ClaimCheckCodec(JsonCodec(), MemoryPayloadStore(), threshold=0)
    async with acemq.connect(url, codec=codec) as large:
        bus = large.bus(routes, group="a").handle(BookCourier, recorder["book"]).handle(OrderPlaced, recorder["plan"])
        async with bus.fallback(recorder["fallback"]).start():
            await bus.send(BookCourier("1"))
            await bus.publish(OrderPlaced("2"))
            await large.send(routes.commands[0].queue, OrderLost("3"), type="order.lost")
            await recorder.has(("book", BookCourier("1")), ("plan", OrderPlaced("2")), ("fallback", b'{"order":"3"}'))


# While there is no broker


async def test_a_bus_starts_before_its_broker_can_be_reached(
    rabbit_url: str, proxied: str, proxy: Proxy, name: str, recorder: Recorder
) -> None:
    proxy.refuse()
    routes = Routes(name).command(BookCourier, queue=f"{name}.orders").event(OrderPlaced)
    async with acemq.connect(proxied, wait=False, reconnect=QUICK) as mq:
        bus = mq.bus(routes, group="a").handle(BookCourier, recorder["book"]).handle(OrderPlaced, recorder["plan"])
        async with bus.start() as running:
            with pytest.raises(PublishRefusedError):
                await bus.send(BookCourier("1"), timeout=timedelta(milliseconds=50))
            proxy.refuse(False)
            await until(lambda: all(each.state == "running" for each in running.consumers.values()))
            await bus.send(BookCourier("2"))
            await bus.publish(OrderPlaced("3"))
            await recorder.has(("book", BookCourier("2")), ("plan", OrderPlaced("3")))
        for queue in bus.topology().spelled_out().queues:
            await mq.delete(queue.name)
        await mq.delete(name, "exchange")


# Renamed classes


async def test_a_new_group_handles_events_of_publishers_that_use_the_old_name(
    mq: AceMQ, routes: Routes, recorder: Recorder
) -> None:
    @dataclass
    class OrderAccepted:
        order: str

    renamed = Routes(routes.exchange).event(OrderAccepted, aliases=("order.placed",))
    async with mq.bus(renamed, group="a").handle(OrderAccepted, recorder["accepted"]).start():
        await mq.bus(routes).publish(OrderPlaced("1"))
        await recorder.has(("accepted", OrderAccepted("1")))


async def test_a_renamed_command_takes_over_what_waits_in_its_queue(
    mq: AceMQ, routes: Routes, recorder: Recorder
) -> None:
    @dataclass
    class OrderCourier:
        order: str

    queue = routes.commands[0].queue
    await mq.bus(routes).send_many(BookCourier(str(number)) for number in range(10))
    renamed = Routes().command(OrderCourier, queue=queue, aliases=("book.courier",))
    async with mq.bus(renamed).handle(OrderCourier, recorder["book"]).start():
        await recorder.has(*(("book", OrderCourier(str(number))) for number in range(10)))


def test_the_module_of_a_class_is_not_part_of_its_names() -> None:
    moved = type("BookCourier", (), {"__module__": "another.package"})
    before, after = Routes().command(BookCourier).commands[0], Routes().command(moved).commands[0]
    assert (before.type, before.queue) == (after.type, after.queue)


# Refusals


def bus(group: str | None = "shipping") -> Bus:
    routes = Routes().command(BookCourier).event(OrderPlaced).event(PaymentFailed)
    return AceMQ("memory://").bus(routes, group=group)


async def handle(message: Message[Any]) -> None: ...


def untyped(value: Any) -> Any:
    """Lets a call through that a type checker would refuse."""
    return value


REFUSED: dict[str, tuple[Callable[[], object], str]] = {
    "the verb of events for a command": (
        lambda: bus().publish(BookCourier("1")),
        r"BookCourier has no event route; send\(\) it, or add \.event\(BookCourier\)",
    ),
    "the verb of commands for an event": (
        lambda: bus().send(OrderPlaced("1")),
        r"OrderPlaced has no command route; publish\(\) it, or add \.command\(OrderPlaced\)",
    ),
    "a class without a route": (
        lambda: bus().send_many([BookCourier("1"), OrderLost("1")]),
        r"OrderLost has no command route; add \.command\(OrderLost\)",
    ),
    "another type": (lambda: bus().send(BookCourier("1"), type="x"), "type= comes from the routes"),
    "one id for many": (lambda: bus().send_many([BookCourier("1")], message_id="x"), "belong to one message"),
    "a handler of a class without a route": (
        lambda: bus().handle(OrderLost, handle),
        r"OrderLost is not in the routes; add \.command\(OrderLost\) or \.event\(OrderLost\)",
    ),
    "a second handler of a class": (
        lambda: bus().handle(OrderPlaced, handle).handle(OrderPlaced, handle),
        "OrderPlaced has a handler already: 'handle'",
    ),
    "a second fallback": (lambda: bus().fallback(handle).fallback(handle), "has a fallback already: 'handle'"),
    "published copies of a command": (
        lambda: bus().handle(BookCourier, handle, deliveries=Deliveries.BOTH),
        r"BookCourier has no event route; add \.event\(BookCourier\)",
    ),
    "an empty group": (lambda: bus(""), "group '' must be a name"),
    "events without a group": (lambda: bus(None).handle(OrderPlaced, handle), "group='shipping'"),
    "a start without handlers": (lambda: bus().start(), "the bus has no handlers"),
    "a handler to which no queue leads": (
        lambda: AceMQ("memory://").bus(Routes().command(PaymentFailed)).handle(PaymentEvent, handle).start(),
        "no queue leads to the handler of PaymentEvent",
    ),
    "one type for two classes": (
        lambda: Routes().event(OrderPlaced).event(OrderLost, aliases=("order.placed",)),
        "type 'order.placed' stands for both OrderPlaced and OrderLost",
    ),
    "a command twice": (
        lambda: Routes().command(BookCourier).command(BookCourier, queue="q"),
        "BookCourier is a command to queue 'book-courier' already",
    ),
    "an event twice": (
        lambda: Routes().event(OrderPlaced).event(OrderPlaced, exchange="x"),
        "OrderPlaced is an event of exchange 'events' already",
    ),
    "one alias as text": (lambda: Routes().event(OrderPlaced, aliases="order"), r"aliases=\('order',\)"),
    "a pattern as a routing key": (lambda: Routes().event(OrderPlaced, routing_key="order.*"), "without \\* and #"),
    "an object in place of a class": (lambda: Routes().event(OrderPlaced("1")), "must be a class with objects"),  # type: ignore[arg-type]
    "no routes": (
        lambda: AceMQ("memory://").bus(untyped(Routes)),
        r"is not a Routes; describe an event with Routes\(\)",
    ),
    "the handler before the class": (
        lambda: bus().handle(untyped(handle), untyped(OrderPlaced)),
        "<function handle .* must be a class with objects",
    ),
    "deliveries by name": (
        lambda: bus().handle(BookCourier, handle, deliveries=untyped("sent")),
        r"deliveries='sent' must be Deliveries\.SENT",
    ),
    "a time limit as text": (lambda: bus().publish(OrderPlaced("1"), timeout=untyped("5")), "a number of seconds"),
    "an id as envelope": (lambda: bus().publish(OrderPlaced("1"), envelope=untyped("1")), "must be an Envelope"),
    "no aliases": (lambda: Routes().event(OrderPlaced, aliases=untyped(None)), "aliases=None must be a collection"),
    "a naming that is no function": (lambda: Routes(naming=untyped(5)), "naming=5 must be a function"),
    "an exchange without a name": (lambda: Routes(exchange=""), "exchange '' must be a name"),
    "rows of dicts": (lambda: Routes().event(Row), "must be a class with objects"),
}


@pytest.mark.parametrize("what", REFUSED)
async def test_what_cannot_work_is_refused_before_any_connection(what: str) -> None:
    call, text = REFUSED[what]

    async def act() -> None:
        answer = call()
        if asyncio.iscoroutine(answer):
            await answer

    with pytest.raises(ConfigurationError, match=text):
        await act()


def test_a_handler_of_another_class_is_refused() -> None:
    async def plan(message: Message[OrderPlaced]) -> None: ...

    with pytest.raises(HandlerTypeError, match="OrderPlaced"):
        bus().handle(BookCourier, plan)  # type: ignore[arg-type]


def test_the_name_of_a_connection_is_the_group() -> None:
    routes = Routes().event(OrderPlaced)
    assert AceMQ("memory://", name="mail").bus(routes).handle(OrderPlaced, handle).group == "mail"
    assert AceMQ("memory://", name="mail").bus(routes, group="shipping").group == "shipping"


async def test_two_buses_on_one_queue_of_a_connection_are_refused(mq: AceMQ, routes: Routes) -> None:
    async with mq.bus(routes, group="a").handle(OrderPlaced, handle).start() as running:
        with pytest.raises(ConfigurationError, match="handle all classes of a queue in one bus"):
            await mq.bus(routes, group="a").handle(OrderPlaced, handle).handle(BookCourier, handle).start()
        with pytest.raises(ConfigurationError, match="use a bus"):
            await mq.subscribe(routes.exchange, "#", OrderPlaced, handle, group="a")
        assert len(running.consumers) == 1
    async with mq.bus(routes, group="a").handle(OrderPlaced, handle).handle(BookCourier, handle).start() as running:
        assert len(running.consumers) == 2


async def test_the_start_of_a_bus_costs_no_more_than_its_queues() -> None:
    """Counted in calls, since time depends on the machine."""

    async def handle(message: Message[Any]) -> None: ...

    def calls_of_start(commands: int) -> int:
        classes = [make_dataclass(f"Command{number}", [("id", int)]) for number in range(commands)]
        routes = functools.reduce(Routes.command, classes, Routes())
        bus = functools.reduce(lambda bus, each: bus.handle(each, handle), classes, mq.bus(routes))
        calls = 0

        def count(frame: object, event: str, argument: object) -> None:
            nonlocal calls
            calls += event == "call"

        sys.setprofile(count)
        try:
            bus.start().drop()
        finally:
            sys.setprofile(None)
        return calls

    async with acemq.connect("memory://") as mq:
        calls_of_start(5)  # which fills caches
        few, many = calls_of_start(40), calls_of_start(160)
        assert many < 8 * few, (few, many)


async def test_the_cost_of_routes_and_their_topology_grows_as_their_number() -> None:
    classes = [type(f"Event{number}", (), {}) for number in range(4_000)]

    async def handle(message: Message[object]) -> None: ...

    async with acemq.connect("memory://") as mq:

        def seconds(count: int) -> float:
            began, routes = time.process_time(), Routes()
            for each in classes[:count]:
                routes = routes.event(each)
            assert len(mq.bus(routes, group="shop").handle(object, handle).topology().bindings) == count
            return time.process_time() - began

        few, many = (min(seconds(count) for _ in range(3)) for count in (500, 4_000))
    assert many < 3 * 8 * few


def test_routes_that_others_have_added_to_stay_as_they_are() -> None:
    base = Routes().event(OrderPlaced)
    one, other = base.command(BookCourier, type="book"), base.command(CancelCourier, type="book")
    assert [len(each.commands) for each in (base, one, other)] == [0, 1, 1]
    assert dict(other.types()) == {"order.placed": OrderPlaced, "book": CancelCourier}
    with pytest.raises(ConfigurationError, match="stands for both BookCourier and CancelCourier"):
        one.command(CancelCourier, type="book")
    assert one.command(CancelCourier).commands[1].payload is CancelCourier


async def test_the_first_command_can_be_sent_in_a_transaction_that_has_written_to_sqlite(tmp_path):
    engine = create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/shop.db")
    async with acemq.connect(f"sqlite:///{tmp_path}/shop.db") as mq:
        await mq.declare(Topology().queue("book-courier", dead_letter=True).queue("audit"))
        async with engine.begin() as transaction:
            await mq.send("audit", "o-1", transaction=transaction)
            await mq.bus(Routes().command(BookCourier)).send(BookCourier("o-1"), transaction=transaction)
        assert (await mq.depth("book-courier")).ready == 1
    await engine.dispose()


@pytest.mark.usefixtures("after_the_deploy")
async def test_a_command_without_a_handler_may_share_a_queue_and_be_an_event_too():
    routes = Routes().command(BookCourier, queue="couriers").command(CancelCourier, queue="couriers")
    booked = []

    async def book(message):
        booked.append(message.payload)

    async with acemq.connect("memory://", name="shipping") as mq:
        bus = mq.bus(routes.event(CancelCourier)).handle(BookCourier, book)
        async with bus.start(retry=TWICE) as consumers:
            await bus.send_many([CancelCourier("o-1"), BookCourier("o-2")])
            await until(lambda: booked and consumers.counters.dead_lettered)
    assert booked == [BookCourier("o-2")]
