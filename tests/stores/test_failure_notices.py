"""`once(failures_to=…)`: one notice for each message that is dead-lettered or parked."""

import asyncio
import logging

import pytest
from sqlalchemy import event
from sqlalchemy.orm import Session

from acemq import (
    Ack,
    ConfigurationError,
    DbOutboxStore,
    Depends,
    EncryptedCodec,
    Envelope,
    FatalError,
    HandlerTypeError,
    JsonCodec,
    Keyring,
    Message,
    PartitionFailure,
    Topology,
    UnitOfWork,
    connect,
)
from acemq.app import program_of
from acemq.app.asyncapi import describe
from tests.jobs.databases import execute, sync_engine
from tests.stores.shop import note, on_all, running
from tests.stores.shop import shop as shop
from tests.support.waiting import until

SECRET = EncryptedCodec(JsonCodec(), Keyring({"k": b"k" * 32}, current="k"))


class Service:
    """Its handler has these outcomes and then succeeds. The handler of the notices has `once`, too."""

    def __init__(self, shop, *outcomes, **options):
        self.app = app = shop.app(**options)
        app.declare(Topology().queue("pay", dead_letter=True).queue("failed", dead_letter=True))
        self.outbox, self.notices, self.troubles = app.outbox(), [], []
        left = list(outcomes)

        async def pay(amount: int, session: shop.Session):
            outcome = left.pop(0) if left else None
            if isinstance(outcome, Exception):
                raise outcome
            return outcome

        self.pay = app.once(failures_to="failed")(pay)

        @app.consume("failed", int)
        @app.once()
        async def cancel(message: Message[int], session: shop.Session):
            self.notices.append(message)
            await note(session, message.payload)
            return self.troubles.pop(0) if self.troubles else None

    def consuming(self):
        self.app.consume("pay", int)(self.pay)
        return self.running()

    def running(self):
        return running(self.app, self.outbox)

    def told(self):
        return [(each.payload, each.failure.queue, each.failure.how) for each in self.notices]


async def send(h, amount=5, to="pay"):
    await h.mq.send(to, amount, message_id=f"m-{amount}", headers={"tenant": "a"})
    await h.run_until_idle(60)


async def replay(h, queue="pay.dlq"):
    await h.mq.replay(queue).run(force=True)
    await h.run_until_idle(60)


@on_all
async def test_each_final_failure_has_one_notice_and_a_refused_copy_has_none(shop):
    service = Service(shop, Ack.reject("no credit"), Ack.reject("still none"))
    async with service.consuming() as h:
        await send(h)
        await send(h)
        assert (shop.notes(), len(await h.dead_letters("pay", int))) == (["5"], 2)
        await replay(h)
        assert shop.notes() == ["5", "5"]
        await replay(h)
        assert await h.dead_letters("pay", int) == []
    assert [each.failure.reason for each in service.notices] == ["no credit", "still none"]
    first, second = service.notices
    assert len({first.id, second.id, "m-5"}) == 3
    for each in service.notices:
        assert (each.envelope.causation_id, each.attempt, dict(each.headers)) == ("m-5", 1, {"tenant": "a"})


@pytest.mark.parametrize("outcomes", [[Ack.park()], [FatalError("no")], [RuntimeError(), KeyError("card")]], ids=str)
async def test_the_notice_has_the_failure_of_the_dead_letter(shop, outcomes):
    service = Service(shop, *outcomes)
    async with service.consuming() as h:
        await send(h)
        (letter,) = await (h.parked("pay") if outcomes == [Ack.park()] else h.dead_letters("pay", int))
    (notice,) = service.notices
    for field in ("text", "queue", "how", "error_type", "traceback", "faults", "is_final"):
        assert getattr(notice.failure, field) == getattr(letter.failure, field)
    assert notice.attempt == 1


def warnings_with(text, caplog):
    return [
        each.getMessage() for each in caplog.records if each.levelno >= logging.WARNING and text in each.getMessage()
    ]


async def test_the_notice_of_a_parked_message_is_not_final_and_the_log_says_so(shop, caplog):
    service = Service(shop, Ack.park("a person must approve it"), Ack.reject("not approved"))
    async with service.consuming() as h:
        await send(h)
        await send(h)
        await h.mq.replay("pay.parked").run(limit=1)
        await h.run_until_idle(60)
    told = [(each.failure.how, each.failure.is_final) for each in service.notices]
    assert told == [("parked", False), ("rejected", True)]
    (line,) = warnings_with("failure.is_final", caplog)
    assert "moved to pay.parked: the handler parked it: a person must approve it. A notice has gone to 'failed'" in line


@pytest.mark.parametrize("mode", [PartitionFailure.STOP, PartitionFailure.SKIP])
async def test_the_notice_of_an_undecodable_message_is_final_only_after_the_skip_of_an_operator(shop, caplog, mode):
    service, failures = Service(shop), []
    ledger = service.app.ordered("ledger", int).partitions(1).keyed_by(str).on_failure(mode)
    service.app.declare(Topology().queue("unread"))

    @ledger.consume()
    @service.app.once(failures_to="unread")
    async def book(amount: int, session: shop.Session): ...

    @service.app.consume("unread", bytes)
    async def tell(notice: Message[bytes]):
        failures.append(notice.failure)

    service.app.consume("pay", int)(service.pay)
    by_operator = mode is PartitionFailure.STOP
    async with service.running() as h:
        await h.mq.send("ledger.0", "five")
        await h.advance(60)
        if by_operator:
            assert failures == []
            await (await ledger.declared()).skip(0)
            await h.advance(60)
    assert [(each.how, each.is_final) for each in failures] == [("undecodable", by_operator)]
    assert bool(warnings_with("failure.is_final", caplog)) != by_operator


async def test_a_message_that_another_library_has_parked_is_not_final(shop):
    async with Service(shop).consuming() as h:
        for queue, is_final in (("pay.parked", False), ("pay.dlq", True)):
            await h.mq.send(queue, 5, envelope=Envelope.of("pay").replace(error="could not be read"))
            assert (await h.mq.pull(queue, int)).failure.is_final is is_final


@pytest.mark.parametrize("is_encrypted", [False, True], ids=["plain", "encrypted"])
async def test_a_notice_tells_the_ordering_key_unless_the_body_is_encrypted(shop, is_encrypted):
    service = Service(shop, Ack.reject(), Ack.reject(), codec=SECRET if is_encrypted else JsonCodec())
    async with service.consuming() as h:
        await h.mq.send("pay", 5, ordering_key="amy")
        await h.run_until_idle(60)
        await send(h, 6)
    assert [each.failure.key for each in service.notices] == [None if is_encrypted else "amy", None]
    assert ("amy" in str(service.notices[0].wire_headers)) != is_encrypted
    assert service.notices[0].delivery.ordering_key is None


@on_all
async def test_a_repeat_runs_after_the_notice_of_a_last_attempt_and_is_reported(shop, caplog):
    service = Service(shop, *[ConnectionError("the bank is away")] * 3)
    async with service.consuming() as h:
        for _ in range(3):
            await send(h)
            await h.advance(1)
        assert len(await h.dead_letters("pay", int)) == len(service.notices) == 1
    (line,) = warnings_with("has had a notice", caplog)
    assert line.startswith("message m-5 in 'pay' was sent again and has been handled, although its earlier failure")
    assert "a notice to 'failed'" in line


async def test_a_correction_after_a_notice_is_reported_also_in_a_batch(shop, caplog):
    service = Service(shop)

    @service.app.consume_batches("pay", int)
    @service.app.once(failures_to="failed")
    async def pay_all(amounts: list[int], session: shop.Session):
        return Ack.reject() if 5 in amounts else None

    async with service.running() as h:
        await send(h)
        await asyncio.gather(h.mq.send("pay", 1), h.mq.send("pay", 6, message_id="m-5"))
        await h.run_until_idle(60)
    assert [each.split()[1] for each in warnings_with("has had a notice", caplog)] == ["m-5"]


async def test_neither_a_replay_nor_a_repeat_without_notices_is_reported(shop, caplog):
    service, outcomes = Service(shop, Ack.reject()), [Ack.retry(), Ack.retry(), None]
    service.app.declare(Topology().queue("plain"))

    @service.app.consume("plain", int)
    @service.app.once()
    async def plain(amount: int, session: shop.Session):
        return outcomes.pop(0)

    async with service.consuming() as h:
        await send(h)
        await replay(h)
        for _ in range(2):
            await send(h, to="plain")
        assert (await h.dead_letters("pay", int), outcomes) == ([], [])
    assert warnings_with("has had a notice", caplog) == []


@pytest.mark.full
@pytest.mark.parametrize("shop", ["mariadb"], indirect=True)
@pytest.mark.parametrize("driver", ["asyncmy", "pymysql"])
async def test_a_notice_that_is_too_large_for_the_server_does_not_stop_its_dead_letter(shop, caplog, driver):
    (limit,) = execute(shop.url, "SELECT @@max_allowed_packet")
    engine = shop.engine if driver == "asyncmy" else sync_engine(shop.url)
    app, noticed = shop.app(database=engine), []
    app.declare(Topology().queue("scans", dead_letter=True).queue("failed"))
    outbox = app.outbox()

    def get_session():
        with Session(engine) as session:
            yield session

    def store_plainly(scan: bytes, session: Session = Depends(get_session)):
        return Ack.reject()

    async def store(scan: bytes, unit: UnitOfWork):
        return Ack.reject()

    app.consume("scans", bytes)(app.once(failures_to="failed")(store if driver == "asyncmy" else store_plainly))

    @app.consume("failed", bytes)
    async def tell(notice: Message[bytes]):
        noticed.append(notice.envelope.causation_id)

    async with running(app, outbox) as h:
        # Each version of a driver sends two bytes for a NUL.
        for id, size in (("large", limit // 2), ("fits", limit // 2 - 10_000), ("large", limit // 2)):
            await h.mq.send("scans", bytes(size), message_id=id)
            await h.run_until_idle(60)
        assert [each.id for each in await h.dead_letters("scans", bytes)] == ["large", "fits", "large"]
    if driver == "pymysql":
        engine.dispose()
    assert noticed == ["fits"]
    (line,) = warnings_with("gets no notice", caplog)
    assert "of message large" in line
    assert "Raise max_allowed_packet" in line


async def test_the_start_warns_of_a_queue_for_notices_that_does_not_exist(shop, caplog, name):
    app = shop.app(url=(url := f"memory://{name[-24:].strip('-')}"))
    app.declare(Topology().queue("pay").queue("own"))
    app.outbox()

    async def pay(amount: int, session: shop.Session): ...

    app.consume("pay", int)(app.once(failures_to="of.another.service")(pay))
    app.once(failures_to="own")(pay)
    app.once(failures_to="typo")(pay)
    await app.create_tables()
    async with connect(url) as mq:
        await mq.declare(Topology().queue("of.another.service"))
        async with app.lifespan():
            await until(lambda: "failures_to='typo' names a queue that does not exist" in caplog.text)
    assert len(warnings_with("failures_to=", caplog)) == 1


async def test_a_failed_attempt_gives_no_notice(shop):
    service = Service(shop, RuntimeError())
    async with service.consuming() as h:
        await send(h)
    assert service.notices == []


async def test_a_notice_keeps_its_failure_through_its_own_retry_and_replay(shop):
    service = Service(shop, Ack.reject("no credit"))
    service.troubles += [Ack.retry(RuntimeError("mail is slow")), Ack.reject("no such customer")]
    async with service.consuming() as h:
        await send(h)
        assert [each.failure.reason for each in await h.dead_letters("failed", int)] == ["no such customer"]
        await replay(h, "failed.dlq")
    assert [each.failure.reason for each in service.notices] == ["no credit"] * 3
    assert shop.notes() == ["5"]


async def test_an_undecodable_message_has_a_notice_with_its_body(shop):
    async with Service(shop).consuming() as h:
        await send(h, "five")
        await send(h, "five")
        assert [each.payload for each in await h.parked("failed")] == [b'"five"']


@on_all
async def test_the_notice_and_the_refusal_commit_together(shop, monkeypatch):
    add_on, calls = DbOutboxStore.add_on, []

    def time_out_once(store, connection, record):
        add_on(store, connection, record)
        calls.append(record)
        if len(calls) == 1:
            raise TimeoutError

    monkeypatch.setattr(DbOutboxStore, "add_on", time_out_once)
    async with Service(shop, Ack.reject()).consuming() as h:
        await send(h)
    assert (len(calls), shop.notes()) == (2, ["5"])


async def test_only_the_failed_message_of_a_batch_has_a_notice(shop):
    service = Service(shop)

    @service.app.consume_batches("pay", int)
    @service.app.once(failures_to="failed")
    async def pay_all(amounts: list[int], session: shop.Session):
        return Ack.reject() if 2 in amounts else None

    async with service.running() as h:
        await asyncio.gather(*(h.mq.send("pay", each, message_id=f"m-{each}") for each in (1, 2, 3, 2)))
        await h.run_until_idle(60)
    assert service.told() == [(2, "pay", "rejected")]


async def test_the_step_of_a_pipeline_has_a_notice_with_its_own_input(shop):
    service = Service(shop, Ack.reject())

    async def double(amount: int) -> int:
        return 2 * amount

    pipeline = service.app.pipeline("order", int).step("double", double).step("pay", service.pay)
    async with service.running() as h:
        for _ in range(2):
            await pipeline.send(5, message_id="run")
            await h.run_until_idle(60)
    assert service.told() == [(10, "order.pay", "rejected")]
    assert not [name for name in service.notices[0].wire_headers if "rout" in name]


async def test_a_skipped_message_of_an_ordered_queue_has_a_notice(shop):
    service = Service(shop, RuntimeError(), RuntimeError())
    ledger = service.app.ordered("ledger", int).partitions(1).keyed_by(str)
    ledger.on_failure(PartitionFailure.SKIP, attempts=2).consume()(service.pay)
    async with service.running() as h:
        await ledger.send_many([5, 6])
        await h.run_until_idle(60)
    assert [(payload, queue) for payload, queue, _ in service.told()] == [(5, "ledger.0")]


async def test_only_the_skipped_message_of_an_ordered_batch_has_a_notice(shop):
    service = Service(shop)
    ledger = service.app.ordered("ledger", int).partitions(1).keyed_by(str)

    @ledger.on_failure(PartitionFailure.SKIP, attempts=1).consume_batches()
    @service.app.once(failures_to="failed")
    async def pay_all(amounts: list[int], session: shop.Session):
        if 2 in amounts:
            raise RuntimeError

    async with service.running() as h:
        await ledger.send_many([1, 2, 3])
        await h.run_until_idle(60)
    assert shop.notes() == ["2"]


async def test_a_halted_message_has_its_notice_only_when_it_is_skipped(shop):
    service = Service(shop, RuntimeError())
    ledger = service.app.ordered("ledger", int).partitions(1).keyed_by(str)
    ledger.on_failure(PartitionFailure.STOP, attempts=1).consume()(service.pay)
    async with service.running() as h:
        await ledger.send(5)
        await h.run_until_idle(5)
        assert service.notices == []
        await (await ledger.declared()).skip(0)
        await h.run_until_idle(60)
    assert shop.notes() == ["5"]


async def test_the_message_of_a_held_key_has_its_notice_only_when_it_is_skipped(shop):
    service = Service(shop, *[RuntimeError()] * 20)
    ledger = service.app.ordered("ledger", int).partitions(1).keyed_by(str)
    ledger.on_failure(PartitionFailure.STOP, attempts=1).hold_keys().consume()(service.pay)
    async with service.running() as h:
        await ledger.send(5)
        await h.run_until_idle(5)
        assert service.notices == []
        await (await ledger.declared()).skip(key="5")
        await h.run_until_idle(60)
    assert shop.notes() == ["5"]


async def test_an_encrypted_body_stays_encrypted(shop):
    service = Service(shop, KeyError(4711), KeyError(4711), codec=SECRET)
    async with service.consuming() as h:
        await send(h, 123456789)
        (letter,) = await h.dead_letters("pay", int)
    (notice,) = service.notices
    assert (notice.payload, notice.delivery.body) == (123456789, letter.delivery.body)
    assert b"123456789" not in notice.delivery.body
    assert (notice.failure.text, notice.failure.traceback) == (letter.failure.text, letter.failure.traceback)


async def test_a_healthy_message_needs_no_further_write(shop):
    service, statements = Service(shop), []

    @service.app.consume("plain", int)
    @service.app.once()
    async def plain(amount: int, session: shop.Session): ...

    service.app.declare(Topology().queue("plain"))
    event.listen(shop.engine.sync_engine, "before_cursor_execute", lambda *call: statements.append(call[2]))
    async with service.consuming() as h:
        made = []
        for amount, queue in enumerate(("plain", "plain", "pay")):
            statements.clear()
            await send(h, amount, queue)
            made.append([each for each in statements if "INSERT" in each or "UPDATE acemq_idem" in each])
    assert made[1] == made[2] != []


def test_the_asyncapi_document_has_the_notices(shop):
    service = Service(shop)
    service.app.consume("pay", int)(service.pay)
    operations = describe(program_of(service.app), title="t", version="1")["operations"]
    assert operations["send_to_failed"]["messages"] == operations["cancel"]["messages"]


@pytest.mark.parametrize(
    ("target", "has_outbox", "text"),
    [
        ("failed", False, r"needs an outbox in the database of once\(\); add app.outbox\(\)"),
        ("pay", True, "is the queue of its own handler"),
        ("ledger", True, "is an ordered queue"),
    ],
)
async def test_a_target_that_cannot_work_is_refused_at_the_start(shop, target, has_outbox, text):
    app = shop.app(url="memory://")
    app.ordered("ledger", int).partitions(1).keyed_by(str)

    @app.consume("pay", int)
    @app.once(failures_to=target)
    async def pay(amount: int, session: shop.Session): ...

    if has_outbox:
        app.outbox()
    with pytest.raises(ConfigurationError, match=text):
        await app.run()


async def test_a_task_or_step_is_told_of_on_death(shop):
    app = shop.app(url="memory://")
    jobs, once = app.jobs(), app.once(failures_to="failed")
    app.outbox()

    async def like_a_handler(amount: int, session: shop.Session): ...
    async def like_no_handler(amount: int, account: str, note: str, session: shop.Session): ...

    with pytest.raises(ConfigurationError, match="on_death="):
        jobs.task("pay")(once(like_a_handler))
    with pytest.raises(HandlerTypeError, match="on_death="):
        once(like_no_handler)
    with pytest.raises(ConfigurationError, match="handles no queue; for the step of a job, give its task on_death="):
        await app.run()


@pytest.mark.parametrize("name", ["", 5, "pay.dlq", "pay.parked"])
def test_a_bad_name_is_refused_at_once(shop, name):
    with pytest.raises(ConfigurationError, match="failures_to"):
        shop.app().once(failures_to=name)
