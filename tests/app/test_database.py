"""An `App` that names its database once: its outbox, inbox, jobs and tables."""

import asyncio

import pytest
from alembic.autogenerate import compare_metadata
from alembic.migration import MigrationContext
from sqlalchemy import MetaData, create_engine
from sqlalchemy.ext.asyncio import async_sessionmaker
from sqlalchemy.orm import DeclarativeBase, Mapped, MappedAsDataclass, mapped_column

from acemq import (
    App,
    ConfigurationError,
    DbIdempotencyStore,
    DbOutboxStore,
    Depends,
    MemoryJobStore,
    RetryPolicy,
    Topology,
    TopologyError,
    UnitOfWork,
)
from acemq.app import program_of
from acemq.errors import StoreUnavailableError
from acemq.jobs import Dedupe, Jobs, Until
from acemq.testing import JobsHarness, MessageHarness
from acemq.transports.memory import Profile
from tests.stores.engines import engine as engine
from tests.stores.places import DATABASES, engine_away
from tests.support.tiers import full_after
from tests.support.waiting import until


@pytest.mark.full
@pytest.mark.parametrize("engine", DATABASES, indirect=True)
async def test_an_app_runs_on_the_tables_of_a_generated_migration_and_runs_again(engine, name, caplog):
    app, notified = App(f"memory://{name}", database=engine), []
    app.declare(Topology().queue("orders"))
    outbox, jobs = app.outbox(), app.jobs()

    @app.consume("orders", int)
    @app.once()
    async def book(order: int, unit: UnitOfWork) -> None:
        await notify.enqueue_in(unit.session, order)

    @jobs.task("notify", queue="mail")
    async def notify(order: int) -> None:
        notified.append(order)

    with pytest.raises(TopologyError, match=r"no table 'acemq_idempotency'.*acemq tables create --app"):
        await app.run()
    app.tables(metadata := MetaData())
    async with engine.begin() as connection:
        await connection.run_sync(metadata.create_all)
    for order in (1, 2):
        async with app.lifespan():
            async with async_sessionmaker(engine)() as session, session.begin_nested():
                await outbox.bind(session).send("orders", 0, key="ada")  # its transaction is rolled back
            async with engine.begin() as connection:
                await outbox.bind(connection).send("orders", order, key="ada")
            await until(lambda order=order: order in notified)
        await app.create_tables()
    assert notified == [1, 2]
    assert "could not be checked" not in caplog.text
    async with engine.connect() as connection:
        assert await connection.run_sync(lambda own: compare_metadata(MigrationContext.configure(own), metadata)) == []


@pytest.mark.full
@pytest.mark.parametrize("engine", DATABASES, indirect=True)
async def test_a_broker_in_the_same_database_works_after_the_migration_and_create_tables(engine):
    url = engine.url.set(drivername=engine.url.get_backend_name()).render_as_string(hide_password=False)
    app = App(url, database=engine)
    app.declare(Topology().queue("orders"))
    app.tables(metadata := MetaData())
    assert "acemq_message" in metadata.tables
    async with engine.begin() as connection:
        await connection.run_sync(metadata.create_all)
    await app.create_tables()
    async with app.lifespan():
        await app.mq.send("orders", 1)
        assert (await app.mq.pull("orders", int)).payload == 1


@pytest.mark.parametrize("engine", ["postgresql"], indirect=True)
@pytest.mark.parametrize("part", ["outbox", "jobs"])
async def test_a_web_process_does_not_start_without_its_tables(engine, part):
    app = App("memory://", database=engine)
    getattr(app, part)()
    with pytest.raises(TopologyError, match=f"no table 'acemq_{part[:3]}"):
        await app.lifespan(consume=False).__aenter__()


async def test_a_database_that_is_away_does_not_stop_a_start(tmp_path, caplog):
    with engine_away(tmp_path) as away:
        app = App("memory://", database=away)
        app.outbox()
        async with app.lifespan(consume=False):
            assert "could not be checked" in caplog.text


@pytest.mark.full
async def test_a_backlog_that_takes_the_whole_pool_does_not_stop_a_start(engine, monkeypatch):
    app, is_pool_free, has_run = App("memory://", database=engine), asyncio.Event(), asyncio.Event()
    app.outbox()
    jobs = app.jobs()
    work = jobs.work

    def work_if_pool_is_free(*queues, **options):
        if not is_pool_free.is_set():
            raise StoreUnavailableError("no answer in time")
        return work(*queues, **options)

    @jobs.task("notify")
    async def notify() -> None:
        has_run.set()

    monkeypatch.setattr(jobs, "work", work_if_pool_is_free)
    await app.create_tables()
    async with app.lifespan():
        is_pool_free.set()
        await notify.enqueue()
        await until(has_run.is_set)


async def test_its_tables_are_those_of_all_stores_in_its_database(engine, tmp_path):
    app = App(f"sqlite:///{tmp_path}/broker.db", database=engine)
    app.outbox()
    app.outbox(DbOutboxStore(f"sqlite:///{tmp_path}/other.db", "other"))
    app.consume("mails", int, idempotency=DbIdempotencyStore(engine, "mailed"))(lambda message: None)
    metadata = MetaData()
    assert app.tables(metadata) == app.tables(metadata)
    assert set(metadata.tables) == {"acemq_idempotency", "acemq_outbox", "mailed"}


@pytest.mark.parametrize(("work", "queues"), [(True, [("mail",), ("default", "night")]), (False, [("mail",)])])
async def test_it_works_on_the_queues_that_no_named_worker_has(engine, work, queues):
    app = App(database=engine)
    app.work(jobs := app.jobs(work=work), "mail", concurrency=1)

    async def nothing() -> None: ...

    jobs.task("mail", queue="mail")(nothing)
    jobs.schedule("nightly", "0 3 * * *", jobs.task("sum")(nothing).options(queue="night").call())
    assert [each.queues for each in program_of(app).workers] == queues


async def test_bad_input_says_what_to_do(engine):
    for call in (App().outbox, App().jobs, App().once, lambda: App().tables(MetaData())):
        with pytest.raises(ConfigurationError, match=r"no database.*App\(url, database=engine\)"):
            call()
    with pytest.raises(ConfigurationError, match="must be a SQLAlchemy engine, not str"):
        App(database="sqlite:///shop.db")

    async def handle(payload: str, unit): ...

    with pytest.raises(ConfigurationError, match="needs an asynchronous engine"):
        App(database=create_engine(f"sqlite:///{engine.url.database}")).once()(handle)
    app = App(database=engine)
    assert (app.outbox(), app.jobs()) == (app.outbox(), app.jobs())
    for call in (lambda: app.outbox(relay=False), lambda: app.jobs(timeout=5)):
        with pytest.raises(ConfigurationError, match="give options to the first call"):
            call()
    with pytest.raises(ConfigurationError, match="must be an async_sessionmaker"):
        app.once(session=lambda: None)


@pytest.mark.parametrize("harness", [MessageHarness, lambda app: JobsHarness(app.jobs())], ids=["messages", "jobs"])
async def test_both_harnesses_honour_the_transaction_of_the_caller(engine, harness):
    app, seen = App(database=engine), []

    @app.jobs().task("deliver")
    async def deliver(end: str) -> None:
        seen.append(end)

    async with harness(app) as h:
        for end in ("rollback", "commit"):
            async with async_sessionmaker(engine)() as session:
                await deliver.enqueue_in(session, end)
                assert h.enqueued(deliver) == []
                await getattr(session, end)()
        await h.run_until_idle()
    assert seen == ["commit"]


async def test_a_harness_is_idle_with_messages_for_other_services_but_not_with_a_retry():
    app, retry = App(), RetryPolicy.fixed(2, 60)
    app.declare(Topology().queue("orders", retry=retry).queue("invoices", priorities="lanes", ttl=3600))
    ledger = app.ordered("ledger", int).keyed_by(str)

    @app.consume("orders", int, retry=retry)
    async def bill(message):
        assert message.attempt == 2
        await app.mq.send("invoices", 1)
        await ledger.send(1)

    async with MessageHarness(app, profile=Profile.RABBITMQ) as h:
        await h.mq.send("orders", 1)
        await h.run_until_idle(100)
        assert (await h.mq.depth("invoices")).ready == 1


async def test_a_step_hands_on_the_row_that_its_session_has_committed(engine):
    class Base(MappedAsDataclass, DeclarativeBase): ...

    class Invoice(Base):
        __tablename__ = "invoices"
        cents: Mapped[int]
        id: Mapped[int] = mapped_column(primary_key=True, init=False)

    async def get_session():
        async with async_sessionmaker(engine).begin() as session:
            yield session

    async def write(cents: int, session=Depends(get_session)):
        session.add(invoice := Invoice(cents))
        return invoice

    async def post(invoice: dict) -> None:
        posted.append(invoice)

    app, posted = App(database=engine), []
    billing = app.pipeline("billing", int).step("write", write).step("post", post)
    async with engine.begin() as connection:
        await connection.run_sync(Base.metadata.create_all)
    async with MessageHarness(app) as h:
        await billing.send(500)
        await h.run_until_idle()
    assert posted == [{"cents": 500, "id": 1}]


async def test_a_decorator_without_parentheses_is_refused(engine):
    app = App(database=engine)
    for bare in (app.once, app.ordered("ledger", int).consume, app.stream("events", int).read):
        with pytest.raises(ConfigurationError, match=rf"with parentheses: {bare.__name__}\(\)"):
            bare(lambda payload: None)


async def test_the_outbox_refuses_the_name_of_an_ordered_queue_unless_a_plain_queue_has_it(engine):
    app = App(database=engine)
    outbox, ledger = app.outbox(), app.ordered("ledger", int).keyed_by(str)
    await app.create_tables()
    async with engine.begin() as connection:
        bound = outbox.bind(connection)
        for send in (
            bound.send("ledger", 1),
            bound.send_many("ledger", [1]),
            connection.run_sync(lambda own: outbox.bind_sync(own).send("ledger", 1)),
        ):
            with pytest.raises(ConfigurationError, match="'ledger' is an ordered queue"):
                await send
        await bound.send(ledger, 1)
        app.declare(Topology().queue("ledger"))
        await bound.send("ledger", 1)
    assert await outbox.store.pending_count() == 2


@pytest.mark.parametrize("call", full_after(1, ["signal", "signal with id", "signal with session=", "cancel"]))
async def test_once_refuses_or_logs_a_signal_or_cancel_of_a_job_in_another_database(engine, tmp_path, caplog, call):
    app, passed = App(database=engine), []
    app.declare(Topology().queue("orders", dead_letter=True))
    jobs = Jobs(f"sqlite:///{tmp_path}/other.db")
    hold = jobs.task("hold")(lambda: None)
    released = {"session": async_sessionmaker(engine), "inbox": DbIdempotencyStore(engine)}

    @app.consume("orders", str)
    @app.once(**(released if "session" in call else {}))
    async def confirm(job_id: str, unit: UnitOfWork) -> None:
        if call == "cancel":
            await jobs.cancel(job_id, by="amy")
        else:
            await jobs.signal(job_id, "paid", id="p-1" if "id" in call else None)
        passed.append(call)

    await app.create_tables()
    async with MessageHarness(app) as h:
        await app.mq.send("orders", (await hold.options(delay=3600).enqueue()).id)
        await h.run_until_idle()
    assert passed == ([] if call in ("signal", "signal with session=") else [call])
    assert "a job outside of the transaction of once()" in caplog.text


@pytest.mark.parametrize(
    ("dedupe", "jobs_made", "error"),
    [(None, 0, "a dedupe key for a job in Redis"), (Dedupe("order-7", until=Until.DONE), 1, "no stock")],
)
async def test_once_needs_a_dedupe_key_for_a_job_store_without_transactions(engine, dedupe, jobs_made, error):
    app, job_ids = App(database=engine), set()
    app.declare(Topology().queue("orders", dead_letter=True))
    jobs = Jobs(MemoryJobStore())
    ship = jobs.task("ship")(lambda: None).options(dedupe=dedupe)

    @app.consume("orders", int, retry=RetryPolicy.fixed(2, 0.01))
    @app.once()
    async def confirm(order: int, unit: UnitOfWork) -> None:
        job_ids.add((await ship.enqueue()).id)
        raise RuntimeError("no stock")

    await app.create_tables()
    async with jobs, MessageHarness(app) as h:
        await app.mq.send("orders", 7)
        await h.run_until_idle()
        (dead,) = await h.dead_letters("orders", int)
    assert len(job_ids) == jobs_made
    assert error in dead.envelope.error
