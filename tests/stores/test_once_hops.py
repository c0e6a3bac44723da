"""Under `once`, the message for the next step of a pipeline or slip is committed with the writes and the claim."""

import uuid
from contextlib import nullcontext, suppress

import pytest
from sqlalchemy.orm import Session
from sqlmodel import Field, SQLModel

import acemq
from acemq import (
    Ack,
    ConfigurationError,
    DbIdempotencyStore,
    Depends,
    Envelope,
    Itinerary,
    Message,
    RoutingSlip,
    SlipForm,
    Topology,
)
from acemq.errors import PayloadStoreError, PipelineTypeError
from tests.jobs.databases import execute, sync_engine
from tests.stores.shop import NOTE, note, on_all, running
from tests.stores.shop import shop as shop
from tests.support.tiers import full_after


def three_steps(shop, app, outcomes=None, **options):
    """Return a pipeline whose steps each add one, and its messages. `outcomes` replace one result of a step."""
    pipeline, seen, outcomes = app.pipeline("orders", int), [], outcomes or {}

    def step(name):
        @app.once(**options)
        async def add_one(number: int, message: Message, session: shop.Session) -> int | Ack | None:
            seen.append(message)
            await note(session, f"{name}{number}")
            return outcomes.pop(f"{name}{number}", number + 1)

        return add_one

    for name in "abc":
        pipeline.step(name, step(name))
    return pipeline, seen


@on_all
async def test_each_step_writes_once_and_passes_its_result_on_once(shop):
    app = shop.app()
    pipeline, seen = three_steps(shop, app, {"b8": None})
    async with running(app, app.outbox()) as h:
        shop.failing_commits = 1
        for number in (1, 1, 7):
            await pipeline.send(number, message_id=str(number) * 100, headers={"tenant": "north"})
            await h.run_until_idle()
        counters = (await pipeline.declared()).counters
        assert [each.payload for each in h.published(int, queue="orders.b")] == [2, 8]
    assert shop.notes() == ["a1", "a7", "b2", "b8", "c3"]
    assert (counters.completed, counters.ended_early, counters.failed) == (1, 1, 0)
    assert [each.attempt for each in seen[:4]] == [1, 2, 1, 1]
    assert {(each.id, each.delivery.message_id, each.headers["tenant"]) for each in seen[:4]} == {
        ("1" * 100, "1" * 100, "north")
    }


@pytest.mark.parametrize(("form", "interop"), [(SlipForm.ITINERARY, False), (SlipForm.DECLARED, True)])
async def test_one_key_serves_all_steps_and_each_visit(shop, form, interop):
    app = shop.app(interop=interop)
    pipeline, _ = three_steps(shop, app, key=lambda _: "order-1")
    pipeline.writing_slip_as(form)
    async with running(app, app.outbox()) as h:
        for _ in range(2):
            await pipeline.send(1, via=["c", "a", "c"])
        await h.run_until_idle()
    assert shop.notes() == ["a2", "c1", "c3"]


@pytest.mark.parametrize("how", full_after(1, ["replay", "resume", "rewind"]))
async def test_a_refused_run_can_be_continued(shop, how):
    app = shop.app()
    pipeline, _ = three_steps(shop, app, {"b2": Ack.reject()})
    async with running(app, app.outbox()) as h:
        await pipeline.send(1)
        await h.run_until_idle()
        (letter,) = await h.dead_letters("orders.b", int)
        assert shop.notes() == ["a1"]
        for _ in range(2):
            if how == "resume":
                await (await pipeline.declared()).resume(letter.payload, letter.wire_headers)
            else:
                await h.mq.replay("orders.b.dlq").into("orders.a" if how == "rewind" else "orders.b").run()
            await h.run_until_idle()
    assert shop.notes() == (["a1", "a2", "b3", "c4"] if how == "rewind" else ["a1", "b2", "c3"])


@pytest.mark.parametrize(("result", "reason"), [(object(), "cannot be sent"), (Ack.reject, "without calling it")])
async def test_a_result_that_cannot_go_on_undoes_its_step(shop, result, reason):
    app = shop.app()
    pipeline, seen = three_steps(shop, app, {"a1": result})
    async with running(app, app.outbox()) as h:
        await pipeline.send(1)
        await h.run_until_idle()
        (letter,) = await h.dead_letters("orders.a", int)
    assert reason in letter.failure.reason
    assert (len(seen), shop.notes()) == (1, [])


@pytest.mark.parametrize("queues", [("orders.audit", "audit"), ("audit",)])
async def test_a_result_reaches_a_step_that_this_process_does_not_know(shop, queues):
    app = shop.app()
    three_steps(shop, app)
    for queue in queues:
        app.declare(Topology().queue(queue))
    async with running(app, app.outbox()) as h:
        await h.mq.send_along(RoutingSlip.start_of("orders.a", "audit"), 1)
        await h.advance(1)
        assert (await h.mq.depth(queues[0])).ready == 1


async def test_a_plain_step_waits_for_the_store_of_its_result_without_using_attempts(shop):
    engine, outages = sync_engine(shop.url), [1, 2, 3]

    class Flaky(acemq.PublishInterceptor):
        async def before_publish(self, draft):
            if draft.routing_key == "orders.b" and outages:
                raise PayloadStoreError(f"outage {outages.pop()}")

    def get_session():
        with Session(engine) as session, session.begin():
            yield session

    app = shop.app(database=engine, interceptors=[Flaky()])

    @app.once()
    def double(number, session: Session = Depends(get_session)) -> int:
        session.execute(NOTE, {"what": number})
        return 2 * number

    pipeline = app.pipeline("orders", int).step("a", double).step("b", double)
    async with running(app, app.outbox()) as h:
        await pipeline.send(1)
        await h.run_until_idle(60)
    engine.dispose()
    assert (outages, shop.notes()) == ([], ["1", "2"])


async def test_a_step_with_one_handler_keeps_the_order_of_its_results(shop):
    app = shop.app()

    @app.once()
    async def pass_on(number: int, unit) -> int:
        return number

    pipeline = app.pipeline("orders", int).step("a", pass_on, concurrency=1).elsewhere("b", int)
    outbox = app.outbox(relay=False)
    async with running(app) as h:
        for number in range(8):
            await pipeline.send(number)
        await h.run_until_idle()
        while (await h.mq.outbox(outbox.store).sweep()).published:
            pass
        assert [each.payload for each in h.published(int, queue="orders.b")] == list(range(8))


async def test_a_step_with_a_result_does_not_start_without_an_outbox(shop):
    app = shop.app()
    three_steps(shop, app)
    with pytest.raises(ConfigurationError, match=r"step 'a' has once\(\).*app\.outbox\(\)"):
        async with running(app):
            pass


def forwarding(shop, app, other=None):
    app.declare(Topology().queue("pay").queue("pack").queue("ship"))

    async def stop(message: Message[int], session: shop.Session):
        await note(session, f"{message.queue}{message.payload}")
        receipt = await (other or app.mq).forward(acemq.Route.of(message).advance(), message.payload, message.envelope)
        assert receipt.message_id == message.id

    for queue in ("pay", "pack"):
        app.consume(queue, int)(app.once()(stop))


@pytest.mark.parametrize(
    "slip", [RoutingSlip.start_of("pay", "pack", "ship"), Itinerary().then("", "pay").then("", "pack").then("", "ship")]
)
async def test_forward_is_committed_or_undone_with_its_handler(shop, slip):
    app = shop.app()
    forwarding(shop, app)
    async with running(app, app.outbox()) as h:
        shop.failing_commits = 3
        for number in (1, 2):
            await h.mq.send_along(slip, number, message_id=f"m-{number}", headers={"tenant": "north"})
            await h.advance(5)
        assert [each.payload for each in h.published(int, queue="pack")] == [2]
        shipped = await h.mq.pull("ship", int)
        await shipped.accept()
    assert (shipped.id, shipped.headers["tenant"]) == ("m-2", "north")
    assert shop.notes() == ["pack2", "pay2"]


async def test_a_forward_to_a_missing_queue_holds_back_none_to_other_queues(shop):
    app = shop.app()
    app.declare(Topology().queue("pay").queue("ship"))
    outbox = app.outbox(relay=False)

    @app.consume("pay", int, concurrency=1)
    @app.once()
    async def pay(message: Message[int], session: shop.Session):
        await app.mq.forward(RoutingSlip.of(message).advance(), message.payload, message.envelope)

    async with running(app) as h:
        for number, queue in enumerate(["shpi", "ship"]):
            await h.mq.send_along(RoutingSlip.start_of("pay", queue), number)
        await h.advance(1)
        await h.mq.outbox(outbox.store).sweep()
        assert (await h.mq.depth("ship")).ready == 1


async def test_without_an_outbox_a_forward_is_refused_even_if_the_handler_catches_that(shop):
    app = shop.app()
    app.declare(Topology().queue("pay").queue("ship"))

    @app.consume("pay", int)
    @app.once()
    async def pay(message: Message[int], session: shop.Session):
        await note(session, "paid")
        with suppress(Exception):
            await app.mq.forward(RoutingSlip.of(message).advance(), message.payload, message.envelope)

    async with running(app) as h:
        await h.mq.send_along(RoutingSlip.start_of("pay", "ship"), 1)
        await h.advance(5)
        (letter,) = await h.dead_letters("pay", int)
        assert ((await h.mq.depth("ship")).ready, shop.notes()) == (0, [])
    assert "Add app.outbox()" in letter.failure.reason


async def test_parts_that_are_sent_along_a_slip_are_no_duplicates(shop):
    app = shop.app()
    app.declare(Topology().queue("split"))
    forwarding(shop, app)

    @app.consume("split", int)
    @app.once()
    async def split(message: Message[int], unit):
        await unit.send_many(RoutingSlip.of(message).advance(), range(message.payload))

    async with running(app, app.outbox()) as h:
        await h.mq.send_along(RoutingSlip.start_of("split", "pack", "ship"), 3)
        await h.advance(1)
    assert shop.notes() == ["pack0", "pack1", "pack2"]


async def test_a_forward_to_another_broker_is_refused(shop):
    app = shop.app()
    async with acemq.connect("memory://partner") as partner:
        await partner.declare(Topology().queue("ship"))
        forwarding(shop, app, partner)
        async with running(app, app.outbox()) as h:
            await h.mq.send_along(RoutingSlip.start_of("pay", "ship"), 1)
            await h.advance(1)
            assert "another broker" in (await h.dead_letters("pay", int))[0].failure.reason
        assert (await partner.depth("ship")).ready == 0


@pytest.mark.parametrize(
    ("gives", "takes", "is_misfit"),
    [
        (list[str], str, True),
        (str, list[str], True),
        (dict[str, str] | str, str, True),
        (list[str], list[str] | str, False),
        (list[str], object, False),
    ],
)
def test_a_container_for_a_step_that_takes_one_member_is_refused(gives, takes, is_misfit):
    async def split(order: int) -> gives: ...
    async def pick(line: takes) -> None: ...

    splitting = acemq.App().pipeline("orders", int).step("split", split)
    with pytest.raises(PipelineTypeError, match="called once with the whole value") if is_misfit else nullcontext():
        assert splitting.step("pick", pick)


class Receipt(SQLModel, table=True):
    id: int | None = Field(default=None, primary_key=True)
    cents: int


async def test_a_row_that_a_step_returns_has_its_generated_id(shop):
    app, seen = shop.app(), []
    execute(shop.url, "CREATE TABLE receipt (id INTEGER PRIMARY KEY, cents INTEGER)")

    @app.once()
    async def bill(cents: int, session: shop.Session) -> Receipt:
        session.add(receipt := Receipt(cents=cents))
        return receipt

    async def mail(receipt: Receipt) -> None:
        seen.append((receipt.id, receipt.cents))

    pipeline = app.pipeline("billing", int).step("bill", bill).step("mail", mail)
    async with running(app, app.outbox()) as h:
        await pipeline.send(500)
        await h.run_until_idle()
    assert seen == [(1, 500)]


def behind_another_language(shop, outcomes=(), *, has_result=False, **options):
    app, left = shop.app(**options), list(outcomes)

    async def book(number: int, session: shop.Session) -> None:
        await note(session, number)
        return left.pop(0) if left else None

    async def book_with_result(number: int, session: shop.Session) -> int | Ack | None:
        return await book(number, session)

    app.outbox()
    app.pipeline("orders", int).elsewhere("price", int).step(
        "book", app.once()(book_with_result if has_result else book)
    )
    return app


async def hop(h, number, run, id=None, position=1):
    """Pass a run on as the sister libraries do, with a new id and a new time."""
    envelope = Envelope.of("orders", id=id or str(uuid.uuid4()), causation_id=f"before {run}", now=h.clock.now())
    slip = RoutingSlip(("price", "book", "price", "book"), position, run)
    await h.mq.send("orders.book", number, envelope=slip.on(envelope))
    await h.advance(1)


@on_all
@pytest.mark.parametrize(("interop", "has_result"), [(True, False), (False, True)])
async def test_a_step_behind_another_language_knows_a_run_by_its_id_and_position(shop, interop, has_result):
    async with running(behind_another_language(shop, has_result=has_result, interop=interop)) as h:
        for number, run, position in ((1, "a", 1), (1, "a", 1), (2, "b", 1), (3, "a", 3), (3, "a", 3)):
            await hop(h, number, run, position=position)
    assert shop.notes() == ["1", "2", "3"]


async def test_that_step_still_knows_a_message_by_its_id(shop):
    async with running(behind_another_language(shop)) as h:
        async with shop.engine.begin() as connection:
            await DbIdempotencyStore(shop.engine).claim_within("orders.book:handled before", connection)
        await hop(h, 1, "a", id="handled before")
        await hop(h, 2, "b", id="sent twice")
        await hop(h, 2, "c", id="sent twice")
    assert shop.notes() == ["2"]


async def test_a_rejected_run_stays_refused_under_a_new_id_until_its_replay(shop):
    async with running(behind_another_language(shop, [Ack.reject()])) as h:
        await hop(h, 1, "a", id="first")
        await hop(h, 1, "a")
        await hop(h, 1, "b", id="first")
        assert (len(await h.dead_letters("orders.book", int)), shop.notes()) == (3, [])
        # The other two are copies of the first but not of each other, so they must not overtake it.
        for limit in (1, 2):
            await h.mq.replay("orders.book.dlq").run(limit)
            await h.run_until_idle()
            assert shop.notes() == ["1"]
        assert await h.dead_letters("orders.book", int) == []


@pytest.mark.parametrize("form", list(SlipForm))
async def test_a_rejected_hop_stays_refused_if_the_step_before_runs_again_with_another_result(shop, form):
    app, inputs, outcomes = shop.app(), [], [Ack.reject("not enough credit"), None]

    async def price(cents: int, message: Message) -> str:
        inputs.append(message)
        return f"{cents} by quote {len(inputs)}"

    @app.once()
    async def book(quote: str, session: shop.Session) -> None:
        await note(session, quote)
        return outcomes.pop(0)

    pipeline = app.pipeline("orders", int).writing_slip_as(form).step("price", price).step("book", book)
    async with running(app) as h:
        await pipeline.send(500, message_id="o-1")
        await h.advance(1)
        await h.mq.send("orders.price", 500, envelope=inputs[0].envelope)  # as after a crash before its acknowledgement
        await h.advance(1)
        assert (len(await h.dead_letters("orders.book", str)), shop.notes()) == (2, [])
        await pipeline.send(400, message_id="o-1")
        await h.advance(1)
    assert shop.notes() == ["400 by quote 3"]
