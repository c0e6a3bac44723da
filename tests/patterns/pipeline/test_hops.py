"""What happens between two stops of a route: the hand-over, the identity of a visit, and other versions."""

import asyncio
import uuid
from dataclasses import dataclass
from datetime import timedelta
from types import SimpleNamespace

import pydantic
import pytest
from sqlalchemy.ext.asyncio import create_async_engine

from acemq import (
    Ack,
    ConfigurationError,
    Envelope,
    Idempotency,
    Itinerary,
    MemoryIdempotencyStore,
    PipelineTypeError,
    RetryPolicy,
    Route,
    RoutingSlip,
    SlipForm,
    Topology,
    body_fingerprint,
    connect,
    current_message,
)
from acemq.core import headers as h
from acemq.core.transport import Outgoing
from acemq.engine.connection import runtime_of
from acemq.stores.sql import DbIdempotencyStore
from acemq.testing import MessageHarness
from acemq.transports.memory import Profile, delay
from tests.support.payloads import Order
from tests.support.waiting import until

SECOND, MINUTE = timedelta(seconds=1), timedelta(minutes=1)
each_form = pytest.mark.parametrize("form", list(SlipForm))


@pytest.fixture
def options():
    return {}


@pytest.fixture
async def at(options):
    async with MessageHarness(profile=Profile.RABBITMQ, **options) as harness:
        yield harness


class Steps:
    """Steps that note their messages. One with an entry in `answers` returns or raises that, once."""

    def __init__(self, at):
        self.at, self.messages, self.answers = at, [], {}
        self.claims = MemoryIdempotencyStore(clock=at.mq.clock)

    @property
    def ran(self):
        return [message.queue.partition(".")[2] for message in self.messages]

    def pipeline(self, route, name="orders", **options):
        described = self.at.mq.pipeline(name, int)
        for step in route.split():
            described = described.step(step, self.run, takes=int, **{"idempotency": self.claims, **options})
        return described

    async def run(self, number):
        self.messages.append(current_message())
        return self.answers.pop(self.ran[-1], number)


@pytest.fixture
def steps(at):
    return Steps(at)


async def put(at, queue, headers):
    """Publish as another library would."""
    message = Outgoing(
        exchange="", routing_key=queue, body=b"1", headers=headers, message_id="m-1", content_type="application/json"
    )
    await runtime_of(at.mq).producer.publish_copy(message)


# The hand-over


async def test_a_blocked_broker_costs_a_step_neither_an_attempt_nor_its_time_limit(at, steps, caplog):
    described = steps.pipeline("charge store", handler_timeout=SECOND, retry=RetryPolicy.none())
    await (await described.start(only=())).send(1)
    at.broker.block("low on memory")
    running = await described.start()
    await at.advance(5 * MINUTE)
    assert steps.ran == ["charge"]
    assert (await steps.claims.claim(f"orders.charge:{steps.messages[0].id}", lease=MINUTE)).answer == "in_progress"

    at.broker.unblock()
    await at.advance(5 * SECOND)

    assert steps.ran == ["charge", "store"]
    assert (running.counters.completed, running.counters.failed) == (1, 0)
    assert caplog.text.count("acemq.move.failed") == 1


@pytest.mark.parametrize("fault", ["refuse", "fail", "lose_answer"])
async def test_a_result_is_sent_until_it_is_confirmed(at, steps, fault):
    running = await steps.pipeline("charge store", retry=RetryPolicy.none()).start()
    at.broker.faults.next("publish", fault, times=8, match=lambda sent: sent.routing_key == "orders.store")
    await running.send(1)
    await at.advance(MINUTE)
    assert steps.ran == ["charge", "store"]
    assert running.counters.failed == 0


async def test_a_result_that_cannot_be_encoded_is_given_up_at_once(at, steps):
    steps.answers["charge"] = object()
    await (await steps.pipeline("charge store").start()).send(1)
    await at.run_until_idle()
    (dead,) = await at.dead_letters("orders.charge", int)
    assert "the step has run, but its result could not be sent" in dead.failure.text
    assert steps.ran == ["charge"]


async def test_a_result_waits_by_the_retry_policy_for_a_missing_queue(at, steps):
    described = steps.pipeline("charge store", retry=RetryPolicy.fixed(3, 10 * SECOND))
    running = await described.start(only=["charge"])
    await at.mq.delete("orders.store")
    await running.send(1)
    await at.advance(15 * SECOND)
    await described.start(only=["store"])
    await at.advance(10 * SECOND)
    assert steps.ran == ["charge", "store"]


async def test_a_stop_starts_nothing_in_any_step(at):
    started, go = [], asyncio.Event()

    async def work(number: int) -> int:
        started.append(current_message().queue)
        await go.wait()
        return number

    running = await at.mq.pipeline("orders", int).step("a", work).step("b", work).start()
    await running.send(1)
    await at.advance(SECOND)
    closing = asyncio.ensure_future(running.close())
    await at.advance(SECOND)
    go.set()

    assert (await closing).finished
    assert started == ["orders.a"]
    assert await running.depths() == {"a": 0, "b": 1}


# An Ack from a step


@pytest.mark.parametrize("step", ["charge", "store"])
async def test_an_ack_from_a_step_decides_about_its_message(at, steps, step):
    running = await steps.pipeline("charge store").start()
    for answer in (Ack.retry("away"), Ack.release(), Ack.reject("no customer"), Ack.park("odd")):
        steps.answers[step] = answer
        await running.send(1)
        await at.advance(MINUTE)
    assert (running.counters.completed, running.counters.failed) == (2, 2)
    assert [dead.failure.how for dead in await at.dead_letters(f"orders.{step}", int)] == ["rejected"]
    assert len(await at.parked(f"orders.{step}")) == 1


async def test_a_step_that_gives_data_or_an_ack_fits_one_that_takes_the_data(at):
    stored = []

    async def check(number: int) -> int | Ack:
        return number or Ack.accept()

    async def store(number: int) -> None:
        stored.append(number)

    running = await at.mq.pipeline("orders", int).step("check", check).step("store", store).start()
    await running.send(0)
    await running.send(1)
    await at.run_until_idle()
    assert (stored, running.counters.ended_early) == ([1], 1)


# A key names one stop of one run


async def test_pipelines_with_a_step_of_one_name_share_a_store(at, steps):
    for name in ("billing", "shipping"):
        running = await steps.pipeline("validate", name).start()
        for _ in range(2):
            await running.send(1, message_id="o-1")
            await at.run_until_idle()
    assert [message.queue for message in steps.messages] == ["billing.validate", "shipping.validate"]


async def test_pipelines_with_a_step_of_one_name_share_a_database_behind_a_wrapper(tmp_path):
    engine, ran = create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/claims.db"), []
    store = DbIdempotencyStore(engine)
    await store.create()
    wrapper = SimpleNamespace(claim=store.claim, renew=store.renew, confirm=store.confirm, release=store.release)

    async def validate(number: int) -> None:
        ran.append(current_message().queue)

    async with connect("memory://") as mq:
        for name in ("billing", "shipping"):
            async with mq.pipeline(name, int).step("validate", validate, idempotency=wrapper).start() as running:
                await running.send(1, message_id="o-1")
                await until(lambda name=name: f"{name}.validate" in ran)
    await engine.dispose()


async def test_a_claim_under_the_step_alone_counts_in_any_store(at, steps):
    for id, body in (("same", b"1"), ("other", b"2")):
        fingerprint = body_fingerprint(type("Sent", (), {"body": body}))
        claim = await steps.claims.claim(f"charge:{id}", lease=MINUTE, fingerprint=fingerprint)
        await steps.claims.confirm(f"charge:{id}", claim.token, retention=MINUTE)
    idempotency = Idempotency(store=steps.claims, fingerprint=body_fingerprint)
    running = await steps.pipeline("charge", idempotency=idempotency).start()
    for id in ("same", "other", "new"):
        await running.send(1, message_id=id)
    await at.run_until_idle()
    assert [message.id for message in steps.messages] == ["new"]
    assert [dead.id for dead in await at.dead_letters("orders.charge", int)] == ["other"]


@each_form
@pytest.mark.parametrize("options", [{}, {"interop": True}])
async def test_each_visit_of_a_step_runs_once_although_its_hop_is_sent_twice(at, steps, form):
    route = ["review", "fix", "review", "ship"]
    running = await steps.pipeline("review fix ship").writing_slip_as(form).start()
    for position in (1, 2, 3):
        to = lambda sent, position=position: Route.from_headers(sent.headers).position == position  # noqa: E731
        at.broker.faults.next("publish", "lose_answer", match=to)
    await running.send(1, via=route)
    await at.advance(MINUTE)
    assert steps.ran == route
    assert not at.broker.faults.planned


@each_form
async def test_a_run_that_is_replayed_into_an_earlier_step_goes_on_from_there(at, steps, form):
    running = await steps.pipeline("validate charge ship").writing_slip_as(form).start()
    steps.answers["charge"] = Ack.reject()
    await running.send(1)
    await at.run_until_idle()
    for again in ({"charge": Ack.reject()}, {}):
        steps.answers = again
        await at.mq.replay("orders.charge.dlq").into("orders.validate").run()
        await at.run_until_idle()
    assert steps.ran == ["validate", "charge"] * 3 + ["ship"]


@pytest.mark.parametrize("options", [{}, {"interop": True}])
async def test_a_run_that_goes_back_passes_steps_with_a_key_of_their_own_again(at, steps):
    idempotency = Idempotency(store=steps.claims, key=lambda message: f"order-{message.payload}")
    running = await steps.pipeline("validate charge ship", idempotency=idempotency).start()
    steps.answers["ship"] = Ack.reject()
    await running.send(1)
    await at.run_until_idle()
    await at.mq.replay("orders.ship.dlq").into("orders.validate").run()
    await at.run_until_idle()
    assert steps.ran == ["validate", "charge", "ship"] * 2


@each_form
async def test_a_step_that_is_not_on_the_slip_does_not_run(at, steps, form):
    running = await steps.pipeline("validate charge ship").writing_slip_as(form).start()
    steps.answers["charge"] = Ack.reject()
    await running.send(1, via=["charge", "ship"])
    await at.run_until_idle()
    await at.mq.replay("orders.charge.dlq").into("orders.validate").run()
    await at.run_until_idle()
    (dead,) = await at.dead_letters("orders.validate", int)
    assert "not on its routing slip" in dead.failure.text
    assert steps.ran == ["charge"]


async def test_an_itinerary_may_reach_a_step_over_an_exchange_of_the_user(at, steps):
    await steps.pipeline("charge ship").start()
    await at.mq.declare(Topology().exchange("offices").queue("orders.charge").bind("orders.charge", "offices", "north"))
    await at.mq.send_along(Itinerary().then("offices", "north").then("", "orders.ship"), 1)
    await at.run_until_idle()
    assert steps.ran == ["charge", "ship"]


FIRST_SLIPS = {
    "goes back": RoutingSlip.start_of("review", "fix"),
    "goes back in an itinerary": Itinerary().then("", "review").then("", "fix"),
    "is new at each stop": None,
}


@pytest.mark.parametrize("first", FIRST_SLIPS.values(), ids=FIRST_SLIPS)
async def test_a_forwarded_message_is_handled_once_at_each_visit(at, first):
    visits, claims = [], MemoryIdempotencyStore()

    async def handle(message):
        visits.append(message.queue)
        to = 1 if message.queue == "review" else 0
        onward = Route.of(message).advance_to(to) if first else RoutingSlip.start_of(("review", "fix")[to], "review")
        if message.payload < 5:
            await at.mq.forward(onward, message.payload + 1, message.envelope)
            hop = at.published(int)[-1]
            await at.mq.send(hop.routing_key, hop.payload, envelope=hop.envelope)  # a copy of that hop

    for queue in ("review", "fix"):
        await at.mq.declare(Topology().queue(queue))
        await at.mq.consume(queue, int, handle, idempotency=claims)
    await (at.mq.send_along(first, 0) if first else at.mq.send("review", 0))
    await at.advance(MINUTE)
    assert visits == ["review", "fix"] * 3


# Other versions, and other libraries


@each_form
@pytest.mark.parametrize("options", [{}, {"interop": True}, {"allowed_targets": ["orders.*"]}])
async def test_a_process_follows_the_slip_to_a_step_that_it_does_not_know(at, steps, form):
    await at.mq.declare(Topology().queue("fraud"))
    await steps.pipeline("charge store").start()
    await (await steps.pipeline("charge fraud store").writing_slip_as(form).start(only=["fraud"])).send(1)
    await at.run_until_idle()
    assert steps.ran == ["charge", "fraud", "store"]


@pytest.mark.parametrize("options", [{}, {"interop": True}])
async def test_a_name_that_is_no_step_anywhere_is_a_queue(at, steps):
    await at.mq.declare(Topology().queue("archive"))
    await steps.pipeline("charge").start()
    await put(at, "orders.charge", {h.ROUTE: "charge,archive"})
    await at.advance(SECOND)
    assert (await at.mq.depth("archive")).ready == 1


ARRIVED = {h.ID: "m-1", "x-acemq-future": "kept", h.EXPIRES_AT: 2**45, h.FAILED_BY: "a", "x-tenant": "acme"}


async def test_a_hop_carries_unknown_reserved_headers_and_none_about_one_queue(at, steps):
    await at.mq.declare(Topology().queue("archive"))
    await steps.pipeline("charge store").start()
    await put(at, "orders.charge", ARRIVED)
    await at.run_until_idle()
    await at.mq.forward(RoutingSlip.start_of("archive"), 1, steps.messages[0].envelope)
    for hop in (steps.messages[1], await at.mq.pull("archive", int)):
        assert hop.wire_headers.keys() & ARRIVED.keys() == {h.ID, "x-acemq-future", "x-tenant"}
        assert hop.id == "m-1"


@pytest.mark.parametrize("options", [{"interop": True}])
async def test_with_interop_a_hop_passes_the_exchange_and_is_caused_by_the_one_before(at, steps):
    running = await steps.pipeline("validate charge store").start()
    await running.send(1, message_id="m-1")
    await at.run_until_idle()
    first, second, third = steps.messages
    assert [(each.exchange, each.routing_key) for each in steps.messages] == [("orders", step) for step in steps.ran]
    assert [each.envelope.causation_id for each in steps.messages] == [None, first.id, second.id]
    assert {each.correlation_id for each in steps.messages} == {"m-1"}
    assert second.id == "d7c75e16-d531-5c5d-9c57-48136e2cbf06"  # every version must derive the same
    assert uuid.UUID(third.id).version == 5


@pytest.mark.parametrize("options", [{"interop": True}])
async def test_with_interop_forward_gives_each_stop_an_id_of_its_own(at):
    await at.mq.declare(Topology().queue("a").queue("b"))
    handled = Envelope.of("order", id="m-1")
    ids = [(await at.mq.forward(RoutingSlip.start_of(stop), 1, handled)).message_id for stop in "aab"]
    assert ids[0] == ids[1]
    assert len({*ids, "m-1"}) == 3
    assert (await at.mq.pull("b", int)).envelope.causation_id == "m-1"


# via=


@dataclass
class Charged:
    id: str
    receipt: str


async def test_via_is_refused_where_a_step_could_not_read_what_it_gets(at):
    async def validate(order: Order) -> Order:
        return order

    async def charge(order: Order) -> Charged:
        return Charged(order.id, "r-1")

    async def store(charged: Charged) -> None: ...

    described = at.mq.pipeline("orders", Order).step("validate", validate).step("charge", charge).step("store", store)
    running = await described.start()
    for via, reason in (
        (["validate", "store"], "'store' takes Charged, but in via= it follows 'validate', which gives Order"),
        (["store"], "'store' takes Charged, but via= starts there with Order"),
        (["charge", "store", "validate"], "'validate' never runs"),
    ):
        with pytest.raises(PipelineTypeError, match=reason):
            await running.send(Order("o-1"), via=via)
    for unordered in ("store", {"charge", "store"}):
        with pytest.raises(ConfigurationError, match="must be a list"):
            await running.send(Order("o-1"), via=unordered)
    with pytest.raises(ConfigurationError, match="must be a list"):
        described.start(only="store")
    # A `Charged` has all that an `Order` needs.
    await running.send(Order("o-1"), via=["charge", "validate"])
    await running.send({"id": "o-1", "receipt": "r-1"}, via=["store"])
    await at.run_until_idle()
    assert (running.counters.entered, running.counters.completed) == (2, 2)


class Aliased(pydantic.BaseModel):
    key: str = pydantic.Field(alias="id")


@pytest.mark.parametrize(
    ("gives", "result", "takes"),
    [
        (uuid.UUID, uuid.UUID(int=1), str),
        (object, Order("o-1"), Order),
        (Order | int, Order("o-1"), Order),
        (Order, Order("o-1"), bytes),
        (Order, Order("o-1"), Aliased),
    ],
)
async def test_via_takes_a_route_whose_types_may_fit(at, gives, result, takes):
    async def first(number: int) -> gives:
        return result

    async def skipped(given: gives) -> takes: ...

    async def last(given: takes) -> None: ...

    described = at.mq.pipeline("orders", int).step("first", first).step("skipped", skipped).step("last", last)
    running = await described.start()
    await running.send(1, via=["first", "last"])
    await at.run_until_idle()
    assert running.counters.completed == 1


async def test_the_time_to_send_a_reply_does_not_count_as_the_responders(at):
    async def quote(message):
        return 7

    await at.mq.declare(Topology().queue("quotes").queue("answers"))
    responder = await at.mq.respond("quotes", int, quote, handler_timeout=SECOND)
    at.broker.faults.next("publish", delay(3 * SECOND), match=lambda sent: sent.routing_key == "answers")
    await at.mq.send("quotes", 1, reply_to="answers")
    await at.advance(5 * SECOND)
    assert (responder.counters.acked, responder.counters.dead_lettered) == (1, 0)
    assert (await at.mq.pull("answers", int)).payload == 7
