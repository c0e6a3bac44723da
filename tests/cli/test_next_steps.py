"""For each entry of the overview, an operator follows the printed steps until the entry is gone.

The operator types only commands that the output before has printed. A repair of the program is a switch of `Shop`.
The reader of a stream needs RabbitMQ, so its halt is in `test_sources.py`.
"""

import asyncio
import re
import shlex
import sys
from contextlib import AsyncExitStack
from datetime import UTC, datetime, timedelta
from pathlib import Path
from types import SimpleNamespace

import pytest
from sqlalchemy.orm import Session

from acemq import (
    App,
    DbJobStore,
    DbOutboxStore,
    Depends,
    Envelope,
    FatalError,
    HealthPart,
    MemoryIdempotencyStore,
    MovableClock,
    OutboxRecord,
    PartitionFailure,
    RetryPolicy,
    Saga,
    Topology,
    connect,
)
from acemq.jobs import Breaker, JobContext, Jobs
from acemq.ops import attention
from acemq.transports.memory import MemoryBroker
from tests.jobs.databases import execute, sync_engine
from tests.support.waiting import until, until_async

MOMENT = timedelta(milliseconds=200)
OFTEN = RetryPolicy.fixed(10_000, MOMENT)
FOLLOWED = set()


def follows(source, what):
    """Name the entry for which the operator of a test looks."""
    FOLLOWED.add((source, what))
    with_entry = pytest.mark.parametrize("entry", [(source, what)], ids=[what])
    return lambda test: pytest.mark.full(with_entry(test))


class Shop:
    """A service whose work fails while it `is_broken`. Each process has an `App` of its own."""

    def __init__(self, url, database, engine):
        self.url, self.database, self.engine = url, database, engine
        self.is_broken, self.done = True, []
        self.app_has_database = False
        self.parts = []
        self.processes = AsyncExitStack()

    def has(self, part):
        self.parts.append(part)

    def build(self, **options):
        engine = sync_engine(self.database)  # A command disposes of the engine of its `App`.
        self.processes.callback(engine.dispose)
        app = App(self.url, control="all", close_timeout=1, database=engine if self.app_has_database else None)
        store = DbJobStore(self.database, **options)
        self.processes.push_async_callback(store.close)  # `create_tables` opens it without its `Jobs`.
        jobs = Jobs(store, **options)
        self.processes.push_async_callback(jobs.close)
        app.declare(Topology().queue("orders", dead_letter=True))
        app.relay(DbOutboxStore(engine, max_attempts=2), interval=MOMENT)
        app.work(jobs, "default", concurrency=1, poll=MOMENT, drain=1, stop_grace=MOMENT)
        process = SimpleNamespace(app=app, jobs=jobs, refuse=jobs.task("refuse")(self.refuse))
        process.parts = [part(process) for part in self.parts]
        return process

    async def start(self):
        process = self.build()
        await self.processes.enter_async_context(process.app.lifespan())
        return process

    async def refuse(self, number: int) -> None:
        if self.is_broken:
            raise FatalError("no such account")
        self.done.append(number)

    async def fail(self, number: int) -> None:
        if self.is_broken:
            raise KeyError("postcode")
        self.done.append(number)

    async def hang(self, number: int) -> None:
        if self.is_broken and number == 0:
            await asyncio.Event().wait()
        self.done.append(number)

    def write(self, count, key=None):
        with self.engine.begin() as connection:
            for number in range(count):
                record = OutboxRecord.of("", "orders", number, envelope=Envelope.of("int", id=f"r '{number}"), key=key)
                DbOutboxStore(self.engine).add_sync(record, connection)


class Operator:
    def __init__(self, run, shop, entry):
        self._run, self._shop, self._entry = run, shop, entry
        self.screen = ""
        self.timeout = "30s"

    async def _type(self, *words):
        sys.modules["shop"] = self._shop.build()
        return await self._run(*words)

    async def _listed(self, field):
        items = (await self._type("overview", "--app", "shop:app", "--timeout", self.timeout, "--json")).json["items"]
        return [each[field] for each in items if (each["source"], each["what"]) == self._entry]

    async def _steps(self):
        return await self._listed("next_step")

    async def details(self):
        return await self._listed("detail")

    async def notices(self):
        async def is_listed():
            self.screen = "\n".join(await self._steps())
            return bool(self.screen)

        await until_async(is_listed)

    async def follows(self, command, *answer):
        """Paste this command from the screen."""
        printed = re.search(rf"acemq ({command}(?: [^`\n]*)?)", self.screen)
        assert printed, self.screen
        if command == "run":
            assert printed[1] == "run shop:app"
            await self._shop.start()
            return
        ended = await self._type(*shlex.split(printed[1]), *answer)
        self.screen = ended.out + ended.err

    def repairs(self, *as_printed):
        assert all(text in self.screen for text in as_printed), self.screen
        self._shop.is_broken = False

    async def sees_it_end(self, done=()):
        async def is_gone():
            return not await self._steps()

        await until(lambda: set(done) <= set(self._shop.done))
        await until_async(is_gone)


@pytest.fixture
def acemq_url(name):
    return f"memory://{name[-8:]}"


@pytest.fixture
async def shop(mq, acemq_url, tmp_path, monkeypatch):
    monkeypatch.setitem(sys.modules, "shop", None)
    monkeypatch.setattr(sys, "path", [*sys.path])
    for limit in ("jobs.LATE_AFTER", "broker.LATE_AFTER", "remedies.LATE_AFTER"):
        monkeypatch.setattr(f"acemq.ops.attention.{limit}", MOMENT)
    engine = sync_engine(database := f"sqlite:///{tmp_path}/shop.db")
    await mq.declare(Topology().queue("orders", dead_letter=True))
    await DbOutboxStore(engine).create()
    async with Jobs(database):
        shop = Shop(acemq_url, database, engine)
    async with shop.processes:
        yield shop
    engine.dispose()


@pytest.fixture
def operator(run, shop, entry):
    return Operator(run, shop, entry)


def test_each_kind_of_entry_is_followed():
    code = "".join(file.read_text() for file in Path(attention.__file__).parent.glob("*.py"))
    assert set(re.findall(r'Entry\(\s*"([a-z ]+)",\s*"([a-z ]+)"', code)) - FOLLOWED == set()


# Messages


@follows("broker", "dead letters")
async def test_dead_letters_are_replayed(operator, shop, mq):
    shop.has(lambda process: process.app.consume("orders", int)(shop.refuse))
    await shop.start()
    await mq.send("orders", 1)
    await operator.notices()
    await operator.follows("dlq show")
    operator.repairs("no such account")
    await operator.follows("replay", "--yes")
    await operator.sees_it_end(done=[1])


@follows("broker", "dead letters")
async def test_dead_letters_without_a_cause_are_purged(operator, shop, mq):
    await mq.send("orders.dlq", 1)
    await operator.notices()
    await operator.follows("dlq show")
    await operator.follows("dlq purge", "--yes")
    await operator.sees_it_end()


@follows("broker", "dead letters")
async def test_other_work_under_a_known_id_is_replayed_by_force(operator, shop, mq):
    def book(number: int, session: Session = Depends(lambda: Session(shop.engine))) -> None:
        shop.done.append(number)

    shop.app_has_database = True
    shop.has(lambda process: process.app.consume("orders", int, concurrency=1)(process.app.once()(book)))
    await shop.build().app.create_tables()
    await shop.start()
    for number in (1, 2):
        await mq.send("orders", number, message_id="o-1")
    await operator.notices()
    assert await operator.details() == ["orders.parked has 1 message"]
    await operator.follows("dlq show")
    operator.repairs("replay it with --force")
    await operator.follows("replay", "--yes")
    await operator.sees_it_end(done=[1, 2])


def ledger_of(process):
    return process.app.ordered("ledger", int).partitions(1).keyed_by(str).on_failure(PartitionFailure.STOP)


@follows("broker", "halted")
async def test_a_halted_partition_is_resumed(operator, shop, mq):
    shop.has(lambda process: ledger_of(process).consume()(shop.refuse))
    await shop.start()
    await mq.send("ledger.0", 1)
    await operator.notices()
    operator.repairs()
    await operator.follows("ordered resume")
    await operator.sees_it_end(done=[1])


@follows("broker", "halted")
async def test_an_undecodable_message_is_skipped(operator, shop, mq):
    shop.has(lambda process: ledger_of(process).consume()(shop.hang))
    await shop.start()
    await mq.send_many("ledger.0", ["one", 2])
    await operator.notices()
    await operator.follows("ordered ls")
    listed = operator.screen
    await operator.follows("ordered skip")  # It has no terminal to ask at.
    assert re.search(r"`acemq explain \S+ --app shop:app` shows its body", operator.screen), operator.screen
    operator.screen = listed
    await operator.follows("ordered skip", "--yes")
    await operator.sees_it_end(done=[2])


@follows("broker", "held")
async def test_a_held_key_is_resumed(operator, shop, mq):
    def get_session():
        with Session(shop.engine) as session:
            yield session

    def book(number: int, session: Session = Depends(get_session)) -> None:
        if shop.is_broken:
            raise FatalError("no such account")
        shop.done.append(number)

    shop.app_has_database = True
    shop.has(lambda process: ledger_of(process).hold_keys().consume()(process.app.once()(book)))
    await shop.build().app.create_tables()
    await shop.start()
    await mq.send("ledger.0", 1)
    await operator.notices()
    await operator.follows("ordered ls")
    operator.repairs("no such account")
    await operator.follows("ordered resume")
    await operator.sees_it_end(done=[1])


@follows("broker", "failing")
async def test_a_failing_handler_is_repaired(operator, shop, mq):
    shop.has(lambda process: process.app.consume("orders", int, retry=OFTEN)(shop.fail))
    await shop.start()
    await mq.send("orders", 0)
    await operator.notices()
    await operator.follows("consumers ls")
    operator.repairs("KeyError: 'postcode'", "Repair the handler")
    await mq.send_many("orders", range(1, 500))  # Without new work, the failures would count for two minutes.
    await operator.sees_it_end(done=range(500))


@follows("broker", "late")
async def test_a_hanging_handler_is_restarted(operator, shop, mq):
    shop.has(lambda process: process.app.consume("orders", int)(shop.hang))
    await shop.start()
    await mq.send("orders", 0)
    await operator.notices()
    await operator.follows("consumers ls")
    operator.repairs("restart its process")
    await shop.processes.aclose()
    await operator.follows("run")
    await operator.sees_it_end(done=[0])


@follows("broker", "late")
async def test_the_process_that_holds_a_partition_is_restarted(operator, shop, mq, run, monkeypatch):
    monkeypatch.setattr("acemq.cli.control.LATE_AFTER", MOMENT)
    shop.has(lambda process: ledger_of(process).consume()(shop.hang))
    await shop.start()
    await mq.send_many("ledger.0", [0, 1])

    async def is_hang_shown():
        return "the handler does not end" in (await run("ordered", "ls")).out

    await until_async(is_hang_shown)
    await operator.notices()
    await operator.follows("consumers ls")
    operator.repairs("Stop that process")
    await shop.processes.aclose()
    await operator.follows("run")
    await operator.sees_it_end(done=[0, 1])
    assert shop.done == [0, 1]


class Claims(MemoryIdempotencyStore):
    """A store that cannot be reached while the shop is broken."""

    def __init__(self, shop):
        super().__init__()
        self.shop = shop

    def reach(self):
        if self.shop.is_broken:
            raise ConnectionError("no route to the claims")

    async def claim(self, *arguments, **options):
        self.reach()
        return await super().claim(*arguments, **options)

    async def release(self, *arguments, **options):
        self.reach()
        return await super().release(*arguments, **options)


@follows("broker", "unhealthy")
async def test_the_idempotency_store_of_a_queue_is_repaired(operator, shop, mq):
    shop.has(lambda process: process.app.consume("orders", int, idempotency=Claims(shop))(shop.hang))
    await shop.start()
    await mq.send("orders", 1)
    await operator.notices()
    await operator.follows("consumers ls")
    operator.repairs("idempotency store", "no route to the claims")
    await operator.sees_it_end(done=[1])


@follows("broker", "failing")
async def test_the_idempotency_store_of_a_partition_is_repaired(operator, shop, mq, monkeypatch):
    monkeypatch.setattr("acemq.patterns.ordered.handovers.PATIENCE_SECONDS", 1)
    shop.has(lambda process: ledger_of(process).consume(idempotency=Claims(shop))(shop.hang))
    await shop.start()
    await mq.send("ledger.0", 1)
    await operator.notices()
    await operator.follows("consumers ls")
    operator.repairs("reaches its idempotency store", "no route to the claims")
    await operator.sees_it_end(done=[1])


@follows("broker", "unhealthy")
async def test_a_build_that_reads_the_message_of_a_step_is_deployed(operator, shop, mq, monkeypatch):
    async def newer(number: str) -> None:
        shop.done.append(number)

    def pipeline(process):
        takes, step = (int, shop.fail) if shop.is_broken else (str, newer)
        process.app.pipeline("flow", takes).step("note", step)

    monkeypatch.setattr("acemq.patterns.pipeline.running.LONGEST_PAUSE", timedelta())
    shop.has(pipeline)
    await shop.start()
    await mq.send("flow.note", "one")
    await operator.notices()
    await operator.follows("consumers ls")
    operator.repairs("Deploy a build", "Expected `int`")
    await shop.processes.aclose()
    await shop.start()
    await operator.sees_it_end(done=["one"])


@follows("broker", "unserved")
async def test_a_service_is_started(operator, shop, mq):
    shop.has(lambda process: process.app.consume("orders", int)(shop.hang))
    await mq.send("orders", 1)
    await operator.notices()
    await operator.follows("run")
    await operator.sees_it_end(done=[1])


@follows("broker", "paused")
async def test_consumers_are_resumed(operator, shop, mq, run):
    shop.has(lambda process: process.app.consume("orders", int)(shop.hang))
    await shop.start()
    await run("consumers", "pause", "orders")
    await mq.send("orders", 1)
    await operator.notices()
    await operator.follows("consumers resume")
    await operator.sees_it_end(done=[1])


@follows("broker", "unhealthy")
async def test_an_unhealthy_part_is_repaired(operator, shop):
    process = await shop.start()
    process.app.mq.add_health(
        "cache", lambda: HealthPart("cache", "down" if shop.is_broken else "up", "no \x1b[2Jroom")
    )
    await operator.notices()
    await operator.follows("consumers ls")
    operator.repairs("Repair cache", "room")
    assert "\x1b" not in operator.screen
    await operator.sees_it_end()


@follows("broker", "unknown")
async def test_a_silent_process_is_restarted(operator, shop, mq):
    shop.has(lambda process: process.app.consume("orders", int)(shop.hang))
    async with connect(shop.url, close_timeout=MOMENT) as silent:
        await silent.consume("orders", int, shop.hang)
        await mq.send("orders", 0)
        await operator.notices()
        await operator.follows("consumers ls")
        operator.repairs("restart it", "acemq doctor --worker")
    await shop.start()
    await operator.sees_it_end(done=[0])


@follows("broker", "blocked")
async def test_an_alarm_of_the_broker_ends_without_a_restart(operator, shop):
    shop.has(lambda process: process.app.consume("orders", int)(shop.refuse))
    await shop.start()
    broker, operator.timeout = MemoryBroker.named(shop.url.removeprefix("memory://")), "2s"
    broker.block("low on disk")
    await operator.notices()
    await operator.follows("overview", "--timeout", "2s")
    operator.repairs("alarm", "free its memory or disk")
    broker.unblock()
    operator.timeout = "30s"
    await operator.sees_it_end()


@follows("broker", "no answer")
async def test_the_way_to_a_silent_broker_is_repaired(operator, shop, proxy, proxied):
    shop.url, operator.timeout = proxied, "1s"
    proxy.swallow("to_client")
    await operator.notices()
    await operator.follows("doctor", "--timeout", "1s")
    operator.repairs(f"127.0.0.1:{proxy.port}", "that the broker runs", "firewall")
    proxy.release()
    operator.timeout = "30s"
    await operator.sees_it_end()


# The outbox


@follows("outbox", "retired")
@pytest.mark.parametrize(("way", "done"), [("release", [0, 1, 2]), ("discard", [1, 2])])
async def test_a_retired_record_is_released_or_discarded(operator, shop, way, done):
    shop.has(lambda process: process.app.consume("orders", int, concurrency=1)(shop.refuse))
    shop.write(3, key="acme")
    execute(shop.database, "UPDATE acemq_outbox SET attempts = 2, last_error = 'too large' WHERE seq = 1")
    await shop.start()
    await operator.notices()
    await operator.follows("outbox retired")
    operator.repairs("too large", "hold back 2 later records")
    await operator.follows(f"outbox {way}", "--yes")
    await operator.sees_it_end(done)
    assert shop.done == done


@follows("outbox", "failing")
async def test_failing_records_are_released(operator, shop):
    shop.write(5)
    execute(shop.database, "UPDATE acemq_outbox SET attempts = 1, last_error = 'no queue'")
    await operator.notices()
    await operator.follows("outbox status")
    await operator.follows("outbox retired")
    await operator.follows("outbox release", "--yes")
    assert "1 of 1 released" in operator.screen
    await operator.sees_it_end()


@follows("outbox", "late")
async def test_a_relay_is_started(operator, shop):
    shop.write(1)
    execute(shop.database, "UPDATE acemq_outbox SET created_at = created_at - 600000")
    await operator.notices()
    await operator.follows("outbox status")
    assert "acemq doctor --worker HOST:PORT" in operator.screen
    await operator.follows("run")
    await operator.sees_it_end()


@follows("outbox", "no answer")
async def test_a_missing_table_is_created(operator, shop):
    execute(shop.database, "DROP TABLE acemq_outbox")
    await operator.notices()
    await operator.follows("outbox status")
    await operator.follows("tables create")
    await operator.sees_it_end()


# Jobs


@follows("job store", "dead jobs")
@pytest.mark.parametrize("is_abandoned", [False, True])
async def test_dead_jobs_are_requeued(operator, shop, is_abandoned):
    await (await shop.start()).refuse.enqueue(1)
    await operator.notices()
    execute(shop.database, f"UPDATE acemq_jobs_dead SET abandoned = {int(is_abandoned)}")
    await operator.follows("jobs ls")
    operator.repairs("no such account")
    assert ("--inspected" in operator.screen) is is_abandoned
    await operator.follows("jobs requeue", "--yes")
    await operator.sees_it_end(done=[1])


@follows("job store", "dead jobs")
async def test_further_faults_are_purged(operator, shop, monkeypatch):
    monkeypatch.setattr("acemq.ops.attention.jobs.MAX_FAULT_ENTRIES", 0)
    await (await shop.start()).refuse.enqueue(1)
    await operator.notices()
    await operator.follows("jobs faults")
    await operator.follows("jobs ls")
    await operator.follows("jobs purge", "--yes")
    await operator.sees_it_end()


@follows("job store", "dead jobs")
async def test_dead_jobs_of_a_second_store_are_requeued(operator, shop, tmp_path):
    def second_store(process):
        process.second = Jobs(f"sqlite:///{tmp_path}/second.db")
        process.app.work(process.second, "default", poll=MOMENT)
        return process.second.task("refuse")(shop.refuse)

    shop.has(second_store)
    await (await shop.start()).parts[0].enqueue(1)
    await operator.notices()
    await operator.follows("overview", "--timeout", "30s")
    await operator.follows("jobs ls")
    operator.repairs("no such account")
    await operator.follows("jobs requeue", "--yes")
    await operator.sees_it_end(done=[1])


@follows("job store", "half done")
async def test_a_half_done_saga_is_undone(operator, shop):
    async def book(number: int) -> None: ...

    async def undo(number: int, result: None) -> None:
        await shop.refuse(number)

    saga = Saga("order", int).step("book", book).undo(undo).step("pay", shop.refuse)
    shop.has(lambda process: process.jobs.saga(saga))
    await (await shop.start()).parts[0].enqueue(1)
    await operator.notices()
    await operator.follows("jobs show")
    operator.repairs("could not be undone")
    await operator.follows("jobs requeue")
    await operator.sees_it_end(done=[1])


@follows("job store", "stalled")
async def test_a_job_whose_wait_was_renamed_is_cancelled(operator, shop):
    async def approve(job: JobContext) -> None:
        await job.wait_for(name, None)

    async def is_suspended():
        return (await process.jobs.get(handle.id)).view == "suspended"

    name = "approval"
    shop.has(lambda process: process.jobs.task("approve", retry_after_crash=True)(approve))
    process = await shop.start()
    handle = await process.parts[0].enqueue()
    await until_async(is_suspended)
    await process.jobs.signal(handle.id, name := "decision")
    await operator.notices()
    await operator.follows("jobs show")
    await operator.follows("jobs cancel")
    await operator.sees_it_end()


@follows("job store", "stalled")
async def test_a_new_step_in_the_past_of_a_job_is_allowed(operator, shop):
    async def approve(job: JobContext) -> None:
        if has_fee:
            await job.step("the fee", shop.done.append, "fee")
        await job.sleep("trial", 0)
        await job.step("ask", int)
        await job.wait_for("approval", None)

    async def is_suspended():
        return (await process.jobs.get(handle.id)).view == "suspended"

    has_fee = False
    shop.has(lambda process: process.jobs.task("approve", retry_after_crash=True)(approve))
    process = await shop.start()
    handle = await process.parts[0].enqueue()
    await until_async(is_suspended)
    has_fee = True
    await process.jobs.signal(handle.id, "approval")
    await operator.notices()
    await operator.follows("jobs show")
    operator.repairs("the new step 'the fee'", "job.changed")
    await operator.follows("jobs signal")
    await operator.sees_it_end(done=["fee"])


@follows("job store", "stalled")
async def test_a_build_that_reads_a_job_is_deployed(operator, shop):
    async def newer(number: str) -> None:
        shop.done.append(number)

    shop.has(lambda process: process.jobs.task("note")(shop.fail if shop.is_broken else newer))
    await shop.start()
    async with Jobs(shop.database) as jobs:
        await jobs.task("note")(newer).enqueue("one")
    await operator.notices()
    await operator.follows("jobs show")
    operator.repairs("Deploy a build")
    await shop.processes.aclose()
    await shop.start()
    await operator.sees_it_end(done=["one"])


@follows("job store", "failing")
async def test_a_failing_task_is_repaired(operator, shop):
    shop.has(lambda process: process.jobs.task("fail", retry=OFTEN)(shop.fail))
    await (await shop.start()).parts[0].enqueue(1)
    await operator.notices()
    await operator.follows("jobs ls")
    await operator.follows("jobs show")
    operator.repairs("KeyError: 'postcode'", "Repair the task")
    await operator.sees_it_end(done=[1])


@follows("job store", "breaker open")
@pytest.mark.parametrize("by", ["failures", "hand"])
async def test_a_breaker_is_closed(operator, shop, by):
    breaker = Breaker(failures=1, open_for=600)
    shop.has(lambda process: process.jobs.task("fail", retry=OFTEN, breaker=breaker)(shop.fail))
    process = await shop.start()
    if by == "hand":
        await process.jobs.breakers.open("fail", by="amy")
    await process.parts[0].enqueue(1)
    await operator.notices()
    if by == "failures":
        await operator.follows("jobs ls")
    operator.repairs()
    await operator.follows("jobs breakers")
    await operator.sees_it_end(done=[1])


@follows("job store", "late")
@pytest.mark.parametrize("way", ["run", "jobs cap"])
async def test_a_late_queue_gets_a_worker_or_a_higher_cap(operator, shop, run, way):
    async def is_running():
        return (await process.jobs.get(first.id)).state == "running"

    shop.has(lambda process: process.jobs.task("hang")(shop.hang))
    process = await shop.start()
    first = await process.parts[0].enqueue(0)
    await until_async(is_running)
    if way == "jobs cap":
        await run("jobs", "cap", "default", "1", "--jobs", shop.database)
        await shop.start()
    await process.parts[0].enqueue(1)
    await operator.notices()
    await operator.follows("jobs ls")
    await operator.follows(way)
    await operator.sees_it_end(done=[1])


@follows("job store", "unserved")
async def test_a_worker_is_started(operator, shop):
    async with (process := shop.build()).jobs:
        await process.refuse.enqueue(1)
    await operator.notices()
    operator.repairs()
    await operator.follows("run")
    await operator.sees_it_end(done=[1])


@follows("job store", "paused")
@pytest.mark.parametrize(("hold", "way"), [("pause default", "jobs resume"), ("cap default 0", "jobs cap")])
async def test_a_held_queue_is_let_go(operator, shop, run, hold, way):
    async with (process := shop.build()).jobs:
        await process.refuse.enqueue(1)
    await run("jobs", *hold.split(), "--jobs", shop.database)
    await operator.notices()
    await operator.follows(way)
    await operator.sees_it_end()


@follows("job store", "schedule unserved")
async def test_the_schedule_of_a_deleted_task_is_removed(operator, shop):
    async with Jobs(shop.database) as jobs:
        jobs.schedule("nightly", "@daily", jobs.task("gone")(shop.fail).call(1))
        await jobs.run("default", until_idle=True)
    process = await shop.start()
    await until_async(process.jobs.workers.all)
    await operator.notices()
    await operator.follows("schedules show")
    await operator.follows("schedules remove", "--yes")
    await operator.sees_it_end()


@follows("job store", "missed")
async def test_a_missed_occurrence_is_triggered(operator, shop):
    clock = MovableClock(datetime.now(UTC) - timedelta(hours=3))
    night = clock.now() + timedelta(hours=1)
    process = shop.build(clock=clock)
    process.jobs.schedule("nightly", f"{night.minute} {night.hour} * * *", process.refuse.call(1), misfire="skip")
    async with process.jobs:
        await process.jobs.run("default", until_idle=True)
        await clock.advance(timedelta(hours=3))
        await process.jobs.run("default", until_idle=True)
    await operator.notices()
    await operator.follows("schedules trigger")
    await operator.sees_it_end()


@follows("job store", "unknown")
async def test_a_slow_store_gets_more_time(operator, shop, monkeypatch):
    read = DbJobStore.breakers

    async def slowly(store):
        await asyncio.sleep(3.5)
        return await read(store)

    monkeypatch.setattr(DbJobStore, "breakers", slowly)
    operator.timeout = "3s"
    await operator.notices()
    await operator.follows("jobs check")
    await operator.follows("overview")
    assert "job store (read)" in operator.screen
    assert "were not read" not in operator.screen


@pytest.mark.full
async def test_a_worker_without_heartbeats_is_listed_as_lost(shop, run):
    async def states():
        return [
            each["state"] for each in (await run("jobs", "workers", "--jobs", shop.database, "--json")).json["items"]
        ]

    jobs = shop.build(clock=MovableClock(datetime.now(UTC) - timedelta(hours=1))).jobs
    async with jobs, jobs.work("default"):
        await until_async(states)
        assert await states() == ["lost"]
