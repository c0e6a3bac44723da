"""Signals by key, signals to dead jobs, and equal signals without an id."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import suppress
from datetime import timedelta

import pytest
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker
from sqlalchemy.orm import Session

from acemq import (
    App,
    CapabilityError,
    ConfigurationError,
    Depends,
    EncryptedCodec,
    FatalError,
    JobRefusedError,
    JsonCodec,
    Keyring,
    LoopError,
    MovableClock,
    NotWaitingError,
    RetryPolicy,
    Topology,
)
from acemq.jobs import Dedupe, JobContext, Jobs, Until
from acemq.testing import JobsHarness, MessageHarness
from tests.jobs.databases import DATABASES, async_engine, job_store, new_database, sync_engine
from tests.jobs.workflows.kills import open_world
from tests.support.tiers import full_after

DAY = timedelta(days=1)
ENCRYPTED = EncryptedCodec(JsonCodec(), Keyring({"k": bytes(32)}, current="k"))


class Account:
    """A workflow that reads orders until one is "close". It first raises the errors in `errors`."""

    def __init__(self, jobs, name="account", **options):
        self.read, self.errors = [], []

        async def begin():
            if self.errors:
                raise self.errors.pop()

        async def note(order: str):
            self.read.append(order)

        @jobs.task(name, retry=RetryPolicy.none(), retry_after_crash=True, **options)
        async def account(job: JobContext):
            await job.step("begin", begin)
            for number in range(10):
                if (order := await job.wait_for(f"order {number}", str, signal="order")) == "close":
                    return
                await job.step(f"note {number}", note, order)

        self.task = account

    def of(self, key):
        return self.task.options(dedupe=Dedupe(key, until=Until.DONE))


@pytest.fixture
def account(jobs):
    return Account(jobs)


# By key


async def test_equal_signals_by_key_count_by_their_ids(world, account):
    await account.of("ada").enqueue()
    await account.of("bob").enqueue()
    orders = (("pause", "a"), ("resume", "b"), ("pause", "a"), ("pause", "c"))
    counted = [await account.task.signal("ada", "order", order, id=id) for order, id in orders]
    await world.advance(1)
    assert (counted, account.read) == ([True, True, False, True], ["pause", "resume", "pause"])
    with pytest.raises(NotWaitingError, match=r"'eve' of task 'account' is not in the store.*Until\.DONE"):
        await account.task.signal("eve", "order", "pause", id="d")


async def test_a_repeat_by_key_after_the_success_says_that_it_is_one(world, account):
    await account.of("ada").enqueue()
    await account.task.signal("ada", "order", "close", id="a")
    await world.advance(1)
    for id in "ab":
        with pytest.raises(NotWaitingError, match="has succeeded") as refusal:
            await account.task.signal("ada", "order", "close", id=id)
        assert refusal.value.is_repeat is (id == "a")


@pytest.mark.parametrize(
    ("key", "name", "value", "id"),
    [("", "order", 1, "a"), (7, "order", 1, "a"), ("ada", "a\nb", 1, "a"), ("ada", "order", object(), "a"),
     ("ada", "order", 1, None), ("ada", "order", 1, "")],
)  # fmt: skip
async def test_bad_input_stores_nothing(world, account, key, name, value, id):
    handle = await account.of("ada").enqueue()
    with pytest.raises(JobRefusedError):
        await account.task.signal(key, name, value, id=id)
    assert await world.link.steps(handle.id) == {}


async def test_the_synchronous_form_needs_a_thread_and_each_form_its_await(world, account):
    await account.of("ada").enqueue()
    with pytest.raises(LoopError, match=r"await task\.signal\("):
        account.task.signal_sync("ada", "order", "pause", id="a")
    with pytest.raises(ConfigurationError, match="signal_sync"):
        account.task.signal("ada", "order", "pause", id="a")
    with pytest.raises(CapabilityError, match=r"Use signal\(\)"):
        await account.task.signal_in(None, "ada", "order", "pause", id="a")
    assert await asyncio.to_thread(account.task.signal_sync, "ada", "order", "pause", id="a", by="amy")
    await world.advance(1)
    assert account.read == ["pause"]
    assert [(each.by, each.action) for each in (await world.jobs.audit.page()).rows] == [("amy", "signal")]


@pytest.mark.parametrize("store", full_after(2, ["stand-in", *DATABASES]))
async def test_a_signal_by_key_commits_with_its_transaction(request, store):
    url, clock = new_database(request, "sqlite" if store == "stand-in" else store), MovableClock()
    jobs = Jobs(job_store(url, create_schema=True, clock=clock))
    account, engine, plain = Account(jobs), async_engine(url), sync_engine(url)
    request.addfinalizer(plain.dispose)
    sessions = async_sessionmaker(engine)

    def send_sync():
        with Session(plain) as session, session.begin():
            return account.task.signal_in_sync(session, "ada", "order", "to the dead job", id="c")

    own = {} if store == "stand-in" else {"store": job_store(url, create_schema=True, clock=clock)}
    async with JobsHarness(jobs, clock=clock, **own) as harness:
        account.errors.append(ConnectionError())
        async with sessions.begin() as session:
            handle = await account.of("ada").enqueue_in(session)
            assert await account.task.signal_in(session, "ada", "order", "with the enqueue", id="a")
            with pytest.raises(NotWaitingError):
                await account.task.signal_in(session, "eve", "order", "unknown", id="a")
        assert (await harness.run(handle)).reason == "transient"
        async with sessions() as session:
            assert await account.task.signal_in(session, "ada", "order", "rolled back", id="b")
        assert await asyncio.to_thread(send_sync)
        await jobs.dead.requeue(handle.id, by="amy")
        await harness.advance(1)
    await engine.dispose()
    assert account.read == ["with the enqueue", "to the dead job"]


async def test_under_once_a_signal_by_key_is_rolled_back_with_its_task(tmp_path):
    engine = async_engine(f"sqlite:///{tmp_path}/shop.db")
    app = App(name="shop", database=engine)
    jobs, errors = app.jobs(), [ConnectionError()]
    account = Account(jobs)

    async def get_session() -> AsyncIterator[AsyncSession]:
        async with async_sessionmaker(engine).begin() as session:
            yield session

    @jobs.task("sender", retry_after_crash=True)
    @app.once()
    async def sender(session: AsyncSession = Depends(get_session)):
        await account.of("ada").enqueue()
        await account.task.signal("ada", "order", "failed" if errors else "committed", id=str(len(errors)))
        if errors:
            raise errors.pop()

    await app.create_tables()
    async with MessageHarness(app, crashes=True) as harness:
        assert (await harness.run(await sender.enqueue())).state == "succeeded"
        await harness.advance(1)
    await engine.dispose()
    assert set(account.read) == {"committed"}


# Dead jobs


async def test_a_job_that_has_failed_reads_its_signals_after_a_requeue(world, jobs, account):
    account.errors.append(ConnectionError())
    handle = await account.of("ada").enqueue()
    await world.advance(1)
    assert await account.task.find("ada") is None
    assert await account.task.signal("ada", "order", "by key", id="a")
    assert await jobs.signal(handle.id, "order", "by id", id="b")
    await world.advance(DAY)
    assert ((await handle.get()).state, account.read) == ("dead", [])
    await jobs.dead.requeue(handle.id, by="amy")
    await world.advance(1)
    assert account.read == ["by key", "by id"]


@pytest.mark.parametrize("reason", ["fatal", "cancelled"])
async def test_a_chosen_death_refuses_signals_even_if_an_older_job_of_the_key_has_failed(world, jobs, account, reason):
    account.errors += [FatalError("sold out")] * (reason == "fatal") + [ConnectionError()]
    await world.run(await account.of("ada").enqueue())
    await world.advance(1)
    handle = await account.of("ada").enqueue()
    await world.advance(1)
    await handle.cancel()
    assert (await handle.get()).reason == reason
    with pytest.raises(NotWaitingError, match="is dead"):
        await jobs.signal(handle.id, "order", "paid")
    with pytest.raises(NotWaitingError, match=f"{handle.id} is dead"):
        await account.task.signal("ada", "order", "paid", id="a")


async def test_a_job_that_has_failed_under_a_former_name_is_found(world, jobs):
    former = Account(jobs, "former")
    former.errors.append(ConnectionError())
    dead = await world.run(await former.of("ada").enqueue())
    renamed = Account(Jobs(world.link), aliases=["former"])
    assert await renamed.task.signal("ada", "order", "pause", id="a")
    assert not await jobs.signal(dead.id, "order", "pause", id="a")


# Equal signals


@pytest.mark.parametrize("codec", [JsonCodec(), ENCRYPTED])
@pytest.mark.parametrize("is_read", [True, False])
async def test_an_equal_signal_without_an_id_is_refused_and_approves_nothing(codec, is_read):
    async with open_world(codec=codec) as world:
        account = Account(world.jobs)
        handle = await account.task.enqueue()
        await world.advance(1)
        for order in ("pause", "resume"):
            assert await world.jobs.signal(handle.id, "order", order)
        if is_read:
            await world.advance(30 * DAY)
        with pytest.raises(JobRefusedError, match="id="):
            await world.jobs.signal(handle.id, "order", "pause")
        assert [await world.jobs.signal(handle.id, "order", "pause", id="a") for _ in range(2)] == [True, False]
        await world.advance(1)
        assert account.read == ["pause", "resume", "pause"]


async def test_before_the_first_wait_and_at_a_single_wait_equal_signals_count_once(world, jobs, start):
    async def handler(job: JobContext) -> list[str]:
        await job.wait_for("single", None)
        orders = []
        with suppress(TimeoutError):
            for name in "ab":
                orders.append(await job.wait_for(name, str, signal="order", timeout=DAY))
        return orders

    handle = await start(handler)
    await world.advance(1)
    assert [await jobs.signal(handle.id, "order", "pause") for _ in range(2)] == [True, False]
    assert [await jobs.signal(handle.id, "single") for _ in range(2)] == [True, False]
    assert await world.result(handle) == ["pause"]


@pytest.mark.parametrize("codec", [JsonCodec(), ENCRYPTED])
@pytest.mark.parametrize("sender", ["step", "job", "message"])
async def test_a_sender_that_acemq_runs_again_repeats_its_signal_and_the_next_sender_is_refused(sender, codec):
    app, jobs, answers = App(name="shop"), Jobs("memory://", codec=codec), []
    account = Account(jobs)

    async def report():
        try:
            answers.append(await jobs.signal(receiver.id, "order", "shipped"))
        except JobRefusedError:
            answers.append("refused")
        if len(answers) == 1:
            raise ConnectionError

    @jobs.task("order")
    async def order(job: JobContext):
        await (job.step("report", report) if sender == "step" else report())

    app.declare(Topology().queue("orders"))

    @app.consume("orders", int, retry=RetryPolicy.fixed(2, 1))
    async def handle(_: int):
        await report()

    async with MessageHarness(app, jobs=jobs) as harness:
        receiver = await account.task.enqueue()
        await harness.advance(1)
        for _ in range(2):
            await (harness.mq.send("orders", 1) if sender == "message" else order.enqueue())
            await harness.advance(60)
    assert (answers, account.read) == ([True, False, "refused"], ["shipped"])


async def test_a_direct_call_signals_by_key_and_by_id(world, jobs, account):
    @jobs.task("send")
    async def send(job: JobContext, job_id: str):
        await job.step("by key", account.task.signal, "ada", "order", "by key", id="a")
        await job.step("by id", jobs.signal, job_id, "order", "by id")

    handle = await account.of("ada").enqueue()
    await send(handle.id)
    await world.advance(1)
    assert account.read == ["by key", "by id"]
