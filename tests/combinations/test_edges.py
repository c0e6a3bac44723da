"""The conditions of some cells, and two additions together."""

import asyncio
from functools import partial

import pytest
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker

from acemq import (
    ConfigurationError,
    DbIdempotencyStore,
    Depends,
    From,
    Idempotency,
    MemoryIdempotencyStore,
    RetryPolicy,
    UnitOfWork,
)
from tests.combinations.ways import JOB_WAYS, TABLE, WAYS
from tests.support.payloads import Order
from tests.support.waiting import NEVER

WITH_BOTH = [
    way for way in WAYS if "no" not in (TABLE[way, "once"], TABLE[way, "idempotency="]) and way not in JOB_WAYS
]


async def ignore(order: Order) -> None: ...


async def in_unit(order: Order, unit: UnitOfWork) -> None: ...


@pytest.mark.parametrize("way", [way for way in WAYS if TABLE[way, "once"] == "if -> None"])
def test_once_is_refused_for_a_function_with_a_result(service):
    @service.app.once()
    async def price(order: Order, unit: UnitOfWork) -> int: ...

    with pytest.raises(ConfigurationError, match="keeps no result"):
        service.declare(price)


@pytest.mark.parametrize("way", ["task"])
def test_once_is_refused_above_a_task(service):
    service.declare(ignore)
    with pytest.raises(ConfigurationError, match="is a task already"):
        service.app.once()(service.target)


@pytest.mark.parametrize("way", ["queue"])
async def test_once_holds_within_a_partial(service):
    calls = []

    @service.app.once()
    async def handle(order: Order, session: AsyncSession = Depends(service.session), *, region: str = "eu") -> None:
        calls.append(region)

    service.declare(partial(handle, region="us"))
    async with service.running():
        await service.send("a")
        await service.send("a")
        await service.until_accepted(2)
    assert calls == ["us"]


@pytest.mark.parametrize("way", WITH_BOTH)
def test_once_is_refused_where_it_would_wait_for_the_claim_of_idempotency(service):
    with pytest.raises(ConfigurationError, match="would wait for its own claim"):
        service.declare(service.app.once()(in_unit), idempotency=DbIdempotencyStore(service.engine))


@pytest.mark.parametrize("way", ["queue"])
@pytest.mark.parametrize("other", ["store", "key"])
async def test_once_works_beside_idempotency_with_other_claims(service, other):
    by_order = Idempotency(store=service.app.inbox(), key=lambda message: f"order {message.payload.id}")
    service.declare(service.app.once()(in_unit), idempotency=by_order if other == "key" else MemoryIdempotencyStore())
    async with service.running():
        await service.send("a")
        await service.until_accepted(1)


@pytest.mark.parametrize("way", ["request"])
async def test_a_request_with_once_waits_for_its_claim_and_its_duplicate_is_answered(service):
    @service.app.once(key=lambda message: message.payload.id)
    async def handle(order: Order, unit: UnitOfWork) -> None:
        await service.book(unit.session, order)

    service.declare(handle)
    async with service.running():
        ask = partial(service.app.mq.request, "", service.name, Order("a"), type(None), timeout=NEVER)
        claim = await service.app.inbox().claim("a", lease=NEVER)
        asking = asyncio.create_task(ask())
        await service.until(lambda: service.harness.handled(Order))
        assert not asking.done()
        await service.app.inbox().release("a", claim.token)
        await service.until(asking.done)
        assert [await asking, await ask()] == [None, None]
    assert service.booked == ["a"]


@pytest.mark.parametrize("way", ["pipeline step"])
async def test_a_step_takes_once_of_a_connection_and_a_duplicate_completes_no_run(service):
    async def book(order: Order, unit: UnitOfWork) -> None:
        await service.book(unit.session, order)

    service.declare(ignore, idempotency=service.app.inbox())
    async with service.running():
        mq = service.app.mq
        once = mq.once(book, session=async_sessionmaker(service.engine), inbox=service.app.inbox())
        async with mq.pipeline("other", Order).step("book", once).start() as pipeline:
            for _ in range(2):
                await pipeline.send(Order("a"), message_id="a")
                await service.harness.run_until_idle()
            assert pipeline.counters.completed == 1
    assert service.booked == ["a"]


@pytest.mark.parametrize("way", ["stream"])
async def test_each_reader_has_its_own_claims_and_a_failure_frees_one(service):
    calls = []

    async def mail(order: Order) -> None:
        calls.append("mail")
        if calls.count("mail") == 1:
            raise ConnectionError

    async def index(order: Order) -> None:
        calls.append("index")

    service.declare(mail, idempotency=service.app.inbox(), attempts=2)
    service.target.read(start=From.first(), idempotency=service.app.inbox())(index)
    async with service.running():
        await service.send("a")
        await service.send("a")
        await service.until_accepted(4)
        with pytest.raises(ConfigurationError, match="two readers"):
            await service.app.mq.stream(service.name, Order).read(mail, idempotency=service.app.inbox())
    assert sorted(calls) == ["index", "mail", "mail"]


@pytest.mark.parametrize("way", ["stream"])
async def test_no_entry_passes_one_whose_claim_a_dead_reader_holds(service):
    calls = []

    async def handle(order: Order) -> None:
        calls.append(order.id)

    store = MemoryIdempotencyStore()
    claim = await store.claim("a", lease=NEVER)
    service.declare(handle, idempotency=Idempotency(store=store, key=lambda message: message.id))
    async with service.running():
        await service.send("a")
        await service.send("b")
        await service.harness.advance(20)
        assert not calls
        await store.release("a", claim.token)
        await service.until_accepted(2)
    assert calls == ["a", "b"]


@pytest.mark.parametrize("way", ["stream"])
async def test_a_reader_waits_by_its_policy_in_place_and_then_stops(service):
    calls = []

    async def handle(order: Order) -> None:
        calls.append(service.harness.clock.now())
        raise ConnectionError

    service.declare(handle, retry=RetryPolicy.exponential(3, first=60, ceiling=600))
    async with service.running():
        await service.send("a")
        await service.send("b")
        await service.harness.advance(1000)
        assert "has stopped at offset 0" in service.consumers[0].halted
    assert [round((each - calls[0]).total_seconds()) for each in calls] == [0, 60, 180]


@pytest.mark.parametrize("way", ["saga step"])
async def test_a_plain_step_without_annotations_is_not_repeated(service):
    calls = []

    def charge(order):
        calls.append(order.id)

    service.declare(charge)
    async with service.running():
        await service.send("a")
        await service.harness.run_until_idle(3600)
        (dead,) = await service.harness.dead_jobs()
        assert "is not `async def`" in str(await service.jobs.store.attempts(dead.id))
    assert calls == ["a"]
