"""Under `once`, a plain function has one thread and one synchronous session, from its claim to its commit."""

import asyncio
import threading
from collections.abc import Iterator
from contextvars import ContextVar
from typing import Annotated

import pytest
from sqlalchemy import event, select
from sqlalchemy.orm import Session

from acemq import Ack, App, ConfigurationError, Depends, HandlerTypeError, RetryPolicy, Topology, UnitOfWork
from acemq.testing import MessageHarness
from tests.jobs.databases import DATABASES, execute, new_database, sync_engine
from tests.stores.once_bank import DEBIT, deadlock
from tests.support.proxy import Proxy
from tests.support.waiting import LIMIT_SECONDS, until

ALL, NOTHING = [1, 1, 1], [0, 0, 0]


class Bank:
    def __init__(self, url):
        self.url, self.engine = url, sync_engine(url)
        self.app = App(database=self.engine, retry=RetryPolicy.none())
        self.app.declare(Topology().queue("debits", dead_letter=True))
        self.outbox = self.app.outbox(relay=False)
        self.endings, self.payloads = [], []

    def begins(self) -> Iterator[Session]:
        with Session(self.engine) as session, session.begin():
            yield session

    def only_closes(self) -> Iterator[Session]:
        with Session(self.engine) as session:
            yield session

    def consume(self, get_session, **options):
        @self.app.consume("debits", list[int], **options)
        @self.app.once()
        def debit(cents: list[int], session: Annotated[Session, Depends(get_session)]):
            assert threading.current_thread() is not threading.main_thread()
            self.payloads.append(cents.pop())
            session.execute(DEBIT)
            self.outbox.bind_sync(session).send("receipts", 1)
            return self.endings.pop(0)(session) if self.endings else None

    def found(self):
        tables = ("debit", "acemq_outbox", "acemq_idempotency WHERE token > 0 AND state <> 'REFUSED'")
        return [execute(self.url, f"SELECT count(*) FROM {each}")[0] for each in tables]


@pytest.fixture
async def bank(request):
    bank = Bank(new_database(request, getattr(request, "param", "sqlite")))
    await bank.app.create_tables()
    execute(bank.url, "CREATE TABLE debit (n INTEGER)")
    yield bank
    bank.engine.dispose()


def meet_deadlock(session):
    raise deadlock()


def write_beside(session):
    with Session(session.bind) as other:
        other.execute(DEBIT)


@pytest.mark.parametrize("style", ["begins", "only_closes"])
@pytest.mark.parametrize(
    "bank", ["sqlite", *(pytest.param(each, marks=pytest.mark.full) for each in DATABASES[1:])], indirect=True
)
async def test_a_failure_leaves_nothing_and_a_success_leaves_all_once(bank, style):
    bank.consume(getattr(bank, style))
    failures = [lambda _: 1 / 0, lambda _: Ack.reject("no"), Session.commit, write_beside]
    bank.endings += [*failures, meet_deadlock]
    async with MessageHarness(bank.app) as h:
        for replays, expected in enumerate((*[NOTHING] * len(failures), ALL, ALL)):
            await h.mq.send("debits", [7], message_id="m-1", headers={"acemq-replay-count": replays})
            await h.run_until_idle()
            assert bank.found() == expected
        *_, last = await h.dead_letters("debits", list[int])
    assert "second transaction" in last.envelope.error
    assert bank.payloads == [7] * (len(failures) + 2)


async def test_a_thread_that_outlasts_its_time_limit_commits_nothing(bank):
    may_end = threading.Event()
    bank.consume(bank.begins, handler_timeout=5)
    bank.endings.append(lambda _: may_end.wait(LIMIT_SECONDS) and None)
    async with MessageHarness(bank.app) as h:
        await h.mq.send("debits", [7])
        await until(lambda: bank.payloads)
        await h.clock.advance(6)
        may_end.set()
        await h.run_until_idle()
    assert bank.found() == NOTHING


async def test_the_wait_for_the_claim_is_outside_the_time_limit(bank):
    is_claiming, may_claim = threading.Event(), threading.Event()

    def slow_session() -> Iterator[Session]:
        with Session(bank.engine) as session:
            event.listen(session, "after_begin", lambda *_: is_claiming.set() or may_claim.wait(LIMIT_SECONDS))
            yield session

    bank.consume(slow_session, handler_timeout=5)
    async with MessageHarness(bank.app) as h:
        await h.mq.send("debits", [7])
        await until(is_claiming.is_set)
        await h.clock.advance(6)
        may_claim.set()
        await h.run_until_idle()
    assert bank.found() == ALL


@pytest.mark.full
@pytest.mark.parametrize("bank", DATABASES[1:], indirect=True)
async def test_a_claim_gives_up_a_silent_connection(bank, monkeypatch):
    monkeypatch.setattr("acemq._drivers.sql.watch.thread.MAX_STORE_CALL_SECONDS", 1)
    bank.consume(bank.begins)
    async with MessageHarness(bank.app) as h, Proxy(bank.engine.url.host, bank.engine.url.port) as proxy:
        await h.mq.send("debits", [1])
        await h.run_until_idle()
        bank.engine.dispose()
        ports = [proxy.port]
        is_ours = ContextVar("false in the probe of the watch", default=False)
        is_ours.set(True)

        @event.listens_for(bank.engine, "do_connect")
        def first_through_proxy(dialect, record, arguments, options):
            options["port"] = ports.pop() if ports and is_ours.get() else bank.engine.url.port

        await asyncio.to_thread(lambda: bank.engine.connect().close())
        proxy.swallow("to_server")
        await h.mq.send("debits", [2])
        await h.run_until_idle()
        assert proxy.taken["to_server"] > proxy.passed["to_server"]
        assert bank.found() == [2, 2, 2]


async def test_a_function_without_a_session_is_refused(bank):
    def with_unit(cents: int, unit: UnitOfWork): ...

    for function in (with_unit, lambda cents: None):
        with pytest.raises(HandlerTypeError, match=r"A plain function takes `session: Annotated\[Session"):
            bank.app.once()(function)


async def test_a_session_of_another_database_is_refused_at_the_start(bank, tmp_path):
    bank.consume(lambda: Session(sync_engine(f"sqlite:///{tmp_path}/elsewhere.db")))
    with pytest.raises(ConfigurationError, match="one transaction cannot be on both"):
        async with MessageHarness(bank.app):
            pass


async def test_a_dependency_that_reads_after_its_commit_keeps_no_connection(bank):
    session = Session(bank.engine)

    def get_session() -> Iterator[Session]:
        with session:
            yield session
            session.commit()
            session.execute(select(1))

    bank.consume(get_session)
    async with MessageHarness(bank.app) as h:
        await h.mq.send("debits", [7])
        await h.run_until_idle()
        assert not session.in_transaction()
    assert bank.found() == ALL
