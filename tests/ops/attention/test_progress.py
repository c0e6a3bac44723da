"""The lag that consumers measure, and the entries about queues for which none answers."""

import asyncio
import time
from datetime import UTC, datetime, timedelta

import pytest
from msgspec.structs import replace

import acemq
from acemq import App, FatalError, RetryPolicy, Topology
from acemq.app.app import program_of
from acemq.control.messages import ConsumerStatus, HaltStatus, Process, ProcessStatus
from acemq.core import headers as h
from acemq.core.transport import AccessDenied, Outgoing
from acemq.deck import Deck
from acemq.deck.deck import sources_of
from acemq.engine.connection import runtime_of
from acemq.ops.attention.broker import broker_findings
from acemq.ops.attention.overview import read_overview
from acemq.ops.attention.remedies import for_consumers
from acemq.ops.base.sources import Sources
from acemq.ops.base.trend import Trend
from acemq.ops.processes.broker_survey import TIME_OVER_NOTE, BrokerQueue, BrokerSurvey
from acemq.ops.processes.control import Processes, read_processes
from acemq.transports.memory import MemoryBroker
from tests.deck.shop import Visitor, by_header
from tests.ops.troubled import fail, handle, hang
from tests.support.waiting import LIMIT


@pytest.fixture
async def mq(name):
    async with acemq.connect(f"memory://{name[-8:]}", control="resume") as mq:
        await mq.declare(Topology().queue("orders", dead_letter=True))
        yield mq


async def live(mq, seconds, each_second=None):
    """Let time pass with a sample each second, which a thread takes in real time."""
    for _ in range(seconds):
        await asyncio.gather(asyncio.sleep(1), *([each_second()] if each_second else []))
        runtime_of(mq).blocked_loop.answered(0)


async def send(mq, count, headers=None):
    message = Outgoing(
        exchange="", routing_key="orders", body=b"1", headers=headers or {}, message_id="m",
        content_type="application/json",
    )  # fmt: skip
    await runtime_of(mq).transport.publish([message] * count, within=LIMIT)


async def entries(mq, *more):
    async def connected():
        return mq

    return (await read_overview(Sources(broker=connected, queues=("orders", *more)), within=LIMIT)).entries


def lasting(seconds):
    async def take(number: int) -> None:
        await asyncio.sleep(seconds)

    return take


@pytest.mark.virtual_time
async def test_the_lag_is_the_wait_of_the_oldest_message_in_the_broker(mq):
    consumer = await mq.consume("orders", int, lasting(0.5), prefetch=1, concurrency=1)
    await live(mq, 100, lambda: send(mq, 4))
    assert consumer.lag.seconds == pytest.approx(50, abs=2)
    await live(mq, 112)
    assert consumer.lag.seconds == 0


@pytest.mark.virtual_time
async def test_a_new_consumer_sees_how_old_the_backlog_of_an_outage_is(mq):
    await send(mq, 500)
    await asyncio.sleep(3_600)
    await mq.consume("orders", int, lasting(1), concurrency=1)
    await live(mq, 3)
    ((what, age),) = [(each.what, each.age.total_seconds()) for each in await entries(mq)]
    assert (what, age) == ("late", pytest.approx(3_603, abs=1))


@pytest.mark.virtual_time
@pytest.mark.parametrize(
    ("keys", "options", "expected"),
    [
        ("bbba", {}, "'b' (75% of the time), and a handler takes 500 ms; make the handler quicker"),
        ("b", {"concurrency": 4}, "'b' (100% of the time), and a handler takes 500 ms; make the handler quicker"),
        ("abbcd", {}, "'b' (40% of the time), and a handler takes 500 ms; run more keys at once"),
    ],
)
async def test_a_late_partition_is_listed_with_its_busiest_key(mq, keys, options, expected):
    ledger = await mq.ordered("ledger", int).partitions(1).declare()
    for number in range(300):
        await ledger.send(number, key=keys[number % len(keys)] if number > 20 or options else "earlier")
    consumer = await ledger.consume(lasting(0.5), **options)
    await live(mq, 70)
    await asyncio.sleep(0.4999)  # the current run counts with its time so far
    (entry,) = await entries(mq)
    await consumer.close()
    assert (entry.what, entry.subject, entry.next_step.command) == ("late", "ledger", "ordered ls")
    assert f"The busiest key is {expected}" in entry.detail


@pytest.mark.virtual_time
@pytest.mark.parametrize(
    ("keys", "concurrency", "expected"),
    [("b", 4, "'b' (100% of the time)"), ("abc", 4, "make the handler quicker"), ("abc", 2, "run more keys at once")],
)
async def test_hot_keys_are_hidden_neither_by_earlier_runs_nor_by_each_other(mq, keys, concurrency, expected):
    ledger = await mq.ordered("ledger", int).partitions(1).declare()
    consumer = await ledger.consume(lasting(5), concurrency=concurrency)
    for number in range(20):
        await ledger.send(number, key=f"earlier-{number}")
    await live(mq, 60)
    for number in range(90):
        await ledger.send(number, key=keys[number % len(keys)])
    await live(mq, 72)
    (entry,) = await entries(mq)
    await consumer.close()
    assert expected in entry.detail


@pytest.mark.virtual_time
async def test_a_partition_that_waits_for_a_claim_is_not_blamed_on_its_key(mq):
    store = acemq.MemoryIdempotencyStore()
    await store.claim("ledger:m-5", lease=timedelta(hours=1))
    ledger = await mq.ordered("ledger", int).partitions(1).declare()
    for number in range(20):
        await ledger.send(number, key="a", message_id=f"m-{number}")
    async with ledger.consume(lasting(0.5), idempotency=store):
        await live(mq, 75)
        late, *_ = await entries(mq)
        advice = " ".join(each.text for each in for_consumers(await read_processes(mq)))
    assert (late.what, late.next_step.command) == ("late", "consumers ls")
    assert "waits for message m-5: another consumer has its idempotency claim" in late.detail
    assert not [wrong for wrong in ("busiest key", "concurrency", "does not end") if wrong in advice]


@pytest.mark.virtual_time
@pytest.mark.parametrize("error", [OSError, FatalError])
async def test_a_halt_says_whether_it_is_retried(mq, error):
    async def book(number: int):
        raise error("away")

    ledger = await mq.ordered("ledger", int).partitions(1).declare()
    await ledger.send(1, key="a")
    await ledger.consume(book)
    await live(mq, 4)
    (entry,) = await entries(mq)
    assert (entry.what, "it is retried" in entry.detail) == ("halted", error is OSError)


@pytest.mark.virtual_time
async def test_partitions_that_all_processes_have_left_are_listed_with_the_failure_of_the_store(mq):
    class Away(acemq.MemoryIdempotencyStore):
        async def claim(self, *_, **__):
            raise ConnectionError("no route")

        release = claim

    ledger = await mq.ordered("ledger", int).partitions(1).declare()
    await ledger.consume(lasting(0), idempotency=Away())
    await ledger.send(1, key="a")
    await live(mq, 20)
    found = {each.what: each.detail for each in await entries(mq, "ledger.0")}
    assert "unserved" not in found
    assert found["failing"] == "ledger waits, as no process reaches its idempotency store: ConnectionError: no route"


@pytest.mark.virtual_time
async def test_a_slow_fetch_does_not_end_a_backlog(mq):
    await send(mq, 500)
    consumer = await mq.consume("orders", int, lasting(1), prefetch=2, concurrency=1)
    await live(mq, 70)
    consumer._subscriber.subscription.pause()
    await live(mq, 5)
    assert (consumer.in_flight, consumer.held, consumer.lag.seconds) == (0, 0, pytest.approx(75, abs=1))


@pytest.mark.virtual_time
async def test_a_steady_flow_of_messages_that_look_old_has_no_lag(mq, monkeypatch):
    """As on RabbitMQ, where a retry and the next step of a pipeline have only the time of the first send."""
    monkeypatch.setattr(
        "acemq.engine.consuming.watching.lag.LagMeter._sent_at", lambda self, delivery, now: now - 3_600
    )
    consumer, lags = await mq.consume("orders", int, lasting(0.1), concurrency=1), []
    for _ in range(90):
        await live(mq, 1, lambda: send(mq, 10, {h.FIRST_SEEN: 1}))
        lags.append(consumer.lag.seconds)
    assert max(lags) <= 2


@pytest.mark.virtual_time
async def test_new_messages_of_one_priority_lane_hide_no_backlog_of_another(mq):
    await mq.declare(Topology().queue("lanes", priorities="lanes"))
    await asyncio.gather(*(mq.send("lanes", 1, priority=0) for _ in range(1_000)))
    await asyncio.sleep(100)
    consumer = await mq.consume("lanes", int, lasting(0.1), concurrency=1)
    await live(mq, 20, lambda: mq.send("lanes", 1, priority=2))
    assert consumer.lag.seconds == pytest.approx(120, abs=2)


@pytest.mark.virtual_time
async def test_a_consumer_does_not_stand_for_a_queue_that_is_named_like_its_lane(mq):
    await mq.declare(Topology().queue("orders.high"))
    await mq.consume("orders", int, handle)
    await mq.send("orders.high", 1)
    assert [(each.what, each.subject) for each in await entries(mq, "orders.high")] == [("unserved", "orders.high")]


def answer(app, **consumer):
    process = Process(id=app, name=app, host="h", pid=1, version="1", control="resume")
    status = ConsumerStatus(**{"name": "c", "state": "running", "in_flight": 0, "held": 0, "counters": {}, **consumer})
    return ProcessStatus(process=process, health=(), consumers=(status,), ordered=(), halts=())


def found_by(app, queue, *answers):
    survey = BrokerSurvey(datetime.now(UTC), Processes(answers), (BrokerQueue(queue, 0, 0, 0, 2),), ())
    return [each.what for each in broker_findings(survey, Sources(queues=(queue,), program=program_of(app))).entries]


def test_the_reader_of_another_program_does_not_stand_for_a_dead_one():
    app = App(name="billing")
    app.stream("events", int).read()(handle)
    others = (
        answer("search", queue="events", handler="handle", lag=0),
        answer("billing", queue="events", handler="x", lag=0),
    )
    assert found_by(app, "events", *others) == ["unserved"]
    assert found_by(app, "events", *others, answer("billing", queue="events", handler="handle", lag=0)) == []


@pytest.mark.full
def test_a_halted_partition_that_is_offered_to_other_builds_blames_no_process():
    app = App()
    app.ordered("ledger", int).consume()(handle)
    since = datetime.now(UTC)
    halt = HaltStatus(name="ledger", partition=2, message_id="m", key="a", error="unreadable", attempts=0, since=since)
    process = replace(answer("books", queue="ledger.1", lag=0), halts=(halt,))
    assert found_by(app, "ledger.2", process) == ["halted"]


@pytest.mark.virtual_time
async def test_the_caller_of_receive_is_late_if_it_takes_no_message(mq):
    async with mq.receive("orders", int):
        await send(mq, 1)
        await live(mq, 65)
        assert [each.detail for each in await entries(mq)] == ["orders has at least 1 waiting message, and 0 running"]


@pytest.mark.parametrize(("options", "expected"), [({}, ["late"]), ({"handler_timeout": 600}, [])])
@pytest.mark.virtual_time
async def test_a_long_handler_is_late_unless_it_has_a_time_limit(mq, options, expected):
    consumer = await mq.consume("orders", int, hang, **options)
    await send(mq, 1)
    await live(mq, 65)
    found = await entries(mq)
    await consumer.close(0)
    assert [each.what for each in found if "handler_timeout" in each.detail] == expected == [e.what for e in found]


@pytest.mark.virtual_time
async def test_a_paused_consumer_has_one_entry(mq):
    (await mq.consume("orders", int, handle)).pause()
    await send(mq, 5)
    await live(mq, 70)
    assert [each.what for each in await entries(mq)] == ["paused"]


@pytest.mark.virtual_time
async def test_a_blocked_event_loop_shows_in_the_gauge(mq):
    await mq.consume("orders", int, handle)
    await live(mq, 1)
    statistics = runtime_of(mq).statistics
    assert statistics.reading().lags == {"orders": 0}
    statistics._sampled_at = time.monotonic() - 70
    assert statistics.reading().lags["orders"] > 60


@pytest.mark.virtual_time
async def test_a_queue_fails_while_its_retries_wait_and_no_longer(mq):
    async def call(number: int) -> None:
        if is_down:
            await fail(number)

    is_down = True
    await mq.consume("orders", int, call, retry=RetryPolicy.fixed(5, timedelta(minutes=10)).with_jitter(0))
    await send(mq, 6)
    await live(mq, 400)
    expected = "orders: 6 of the last 6 attempts have failed; the last: ConnectionError: the gateway is down"
    assert [each.detail for each in await entries(mq)] == [expected]
    is_down = False
    await live(mq, 210)
    assert await entries(mq) == ()


@pytest.mark.virtual_time
async def test_dead_letters_have_their_number_and_lead_to_their_causes(mq):
    async def refuse(number: int) -> None:
        raise FatalError("no route to amqp://shop:secret@host")

    await mq.consume("orders", int, refuse)
    await send(mq, 1)
    await asyncio.sleep(300)
    (entry,) = await entries(mq)
    assert (entry.detail, entry.age, entry.next_step.command) == ("orders.dlq has 1 message", None, "dlq show")


@pytest.mark.parametrize(
    ("transport", "ready", "consumers", "held", "drains_in", "expected"),
    [
        ("rabbitmq", 500, 0, None, None, ["unserved"]),
        ("redis", 500, None, 0, None, ["unserved"]),
        ("redis", 500, None, 20, None, ["unknown"]),
        ("rabbitmq", 500, 1, None, None, ["unknown"]),
        ("rabbitmq", 0, 1, None, None, ["unknown"]),  # a process that hangs has fetched them all
        ("rabbitmq", 0, 0, None, None, []),
        ("aws", 0, None, 3, None, []),  # there, processes do not answer by default
        ("aws", 500, None, 10, 30, []),
        ("aws", 500, None, 0, 3_000, ["unknown"]),
    ],
)
def test_a_queue_for_which_no_process_answers(transport, ready, consumers, held, drains_in, expected):
    app = App()
    app.consume("orders", int)(handle)
    queue = BrokerQueue("orders", ready, 0, 0, consumers, held, drains_in and timedelta(seconds=drains_in))
    survey = BrokerSurvey(datetime.now(UTC), Processes(), (queue,), (), transport=transport)
    found = broker_findings(survey, Sources(queues=("orders",), program=program_of(app)))
    assert [each.what for each in found.entries] == expected


@pytest.mark.parametrize(("sources", "unread"), [(Sources(), ()), (Sources(queues=("a",)), ("a",))])
def test_unknown_and_unread_queues_are_no_all_clear(sources, unread):
    survey = BrokerSurvey(datetime.now(UTC), Processes(), (), (), unread)
    assert [each.what for each in broker_findings(survey, sources).entries] == ["unknown"]


@pytest.mark.parametrize(
    ("runs", "failed", "is_retrying", "expected"),
    [
        ((10, 10), (10, 1), False, (11, 20)),
        ((10, 10), (10, 0), False, None),
        ((4,), (4,), True, None),
        ((0, 0, 0, 8), (0, 0, 0, 8), True, (8, 8)),
        ((0, 0, 0, 8), (0, 0, 0, 8), False, None),
        ((10, 0, 90), (0, 0, 90), True, None),
    ],
)
def test_most_recent_runs_fail(runs, failed, is_retrying, expected):
    assert Trend(runs, failed).failing(is_retrying=is_retrying) == expected


def test_a_survey_that_ran_out_of_time_blames_no_process():
    app = App()
    app.consume("orders", int)(handle)
    app.consume("mails", int)(handle)
    queues = (BrokerQueue("orders", 0, 0, 0, 1), BrokerQueue("mails", 5, 0, 0, 1))
    survey = BrokerSurvey(datetime.now(UTC), Processes(), queues, (TIME_OVER_NOTE,), transport="rabbitmq")
    (entry,) = broker_findings(survey, Sources(queues=("orders", "mails"), program=program_of(app))).entries
    assert entry.what == "unknown"
    assert entry.detail.endswith("the consumers of orders, mails could answer; try a longer --timeout")


@pytest.mark.parametrize("trouble", ["alarm", "no right"])
async def test_a_question_that_was_not_sent_blames_no_consumer(name, trouble, monkeypatch):
    app = App(f"memory://{name[-8:]}")
    app.declare(Topology().queue("orders", dead_letter=True))
    app.consume("orders", int)(handle)

    async def refuse(*_, **__):
        raise AccessDenied("no right to declare a queue")

    async with app.lifespan():
        transport = runtime_of(app.mq).transport
        if trouble == "alarm":
            MemoryBroker.named(name[-8:]).block("low on disk")
        else:
            monkeypatch.setattr(transport, "apply", refuse)
        (entry,) = (await read_overview(sources_of(app, None, None, None)())).entries
        page = await Visitor(Deck(app, authorize=by_header)).open()
        MemoryBroker.named(name[-8:]).unblock()
    if trouble == "alarm":
        assert (entry.level, entry.what, "no publishes: low on disk" in entry.detail) == ("stopped", "blocked", True)
    else:
        assert (entry.what, entry.detail) == ("unknown", "the consumers of orders could not be asked")
    assert (entry.detail in page.text, "has just died" in page.text) == (True, False)
