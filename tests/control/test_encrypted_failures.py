"""A service with encryption fails in each way that it can. A client without the key learns nothing of its payloads."""

import json
import sys
from dataclasses import dataclass
from types import SimpleNamespace

import pytest
from sqlalchemy import NullPool
from sqlalchemy.ext.asyncio import create_async_engine

import acemq
from acemq import (
    Ack,
    App,
    ClaimCheckCodec,
    ConsumeInterceptor,
    EncryptedCodec,
    FatalError,
    From,
    JsonCodec,
    Keyring,
    MemoryPayloadStore,
    ResponderError,
    RetryPolicy,
    Topology,
    UnitOfWork,
)
from acemq.jobs import Actor
from acemq.ops.processes.control import read_processes, skip_message
from acemq.stores.sql.held import DbHeldStore
from tests.cli.conftest import run as run
from tests.patterns.held_bank import HeldBank
from tests.support.urls import memory_url
from tests.support.waiting import LIMIT, NEVER, until_async

MARK = "Ada-" + "9876543"  # A traceback quotes the lines of this file.
CODEC = EncryptedCodec(JsonCodec(), Keyring({"k": bytes(32)}, current="k"))
ONE_TRY = RetryPolicy.none()
DEAD = ("exhausted", "fatal", "asked", "group", "refused", "batch", "once", "requests", "stored", "own")
LETTERS = (*(f"{each}.dlq" for each in DEAD), "invalid.parked", "notices", "pay.book.dlq")
SKIPPED = ("halted.0.dlq", "held.0.dlq", "crowded.0.dlq", "unreadable.0.parked")


@dataclass
class Salary:
    name: str


@dataclass
class Checked:
    name: str

    def __post_init__(self):
        raise ValueError(f"{self.name} is unknown")


class Refuses(ConsumeInterceptor):
    def before_handle(self, message):
        raise PermissionError(message.payload.name)


async def fail(salary: Salary) -> None:
    raise OSError(salary.name) from KeyError(salary.name)


async def fail_for_good(salary: Salary) -> None:
    raise FatalError(salary.name)


async def ask_for_retry(salary: Salary) -> Ack:
    return Ack.retry(ValueError(salary.name))


async def fail_twice(salary: Salary) -> None:
    raise ExceptionGroup(salary.name, [OSError(salary.name), ValueError(salary.name)])


async def fail_in_unit(salary: Salary, unit: UnitOfWork) -> None:
    raise FatalError(salary.name)


async def fail_all(batch) -> None:
    raise OSError(batch[0].payload.name)


async def take(checked: Checked) -> None: ...


class Payroll:
    def __init__(self, url, engine, **options):
        self.app = app = App(url, name="payroll", database=engine, codec=CODEC, control="all", retry=ONE_TRY, **options)
        has_streams = not url.startswith("memory")
        topology = Topology().stream("log") if has_streams else Topology()
        for queue in (*DEAD, "invalid", "notices"):
            topology = topology.queue(queue)
        app.declare(topology)
        app.outbox()
        app.consume("exhausted", Salary, retry=RetryPolicy.fixed(2, 0))(fail)
        app.consume("fatal", Salary)(fail_for_good)
        app.consume("asked", Salary)(ask_for_retry)
        app.consume("group", Salary)(fail_twice)
        app.consume("refused", Salary, interceptors=[Refuses()])(fail)
        app.consume("invalid", Checked)(take)
        app.consume_batches("batch", Salary, most=2)(fail_all)
        app.consume("once", Salary)(app.once(failures_to="notices")(fail_in_unit))
        app.respond("requests", Salary)(fail)
        self.codecs = {
            "stored": ClaimCheckCodec(CODEC, MemoryPayloadStore(), threshold=1),
            "own": EncryptedCodec(JsonCodec(), Keyring({"own": b"o" * 32}, current="own")),
        }
        for queue, codec in self.codecs.items():
            app.consume(queue, Salary, codec=codec)(fail)
        self.pipeline = app.pipeline("pay", Salary).step("book", fail)
        self.streams = [app.stream("log", Salary)] if has_streams else []
        for stream in self.streams:
            stream.read(start=From.first(), attempts=1)(fail)
        self.ordered = {name: self._ordered(name) for name in ("halted", "retried", "held", "crowded")}
        self.ordered["halted"].consume()(fail_for_good)
        self.ordered["retried"].consume(retry=RetryPolicy.fixed(2, NEVER / 10))(fail)
        self.ordered["held"].hold_keys().consume()(app.once()(fail_in_unit))
        self.ordered["crowded"].hold_keys(at_most=1).consume()(app.once()(fail_in_unit))
        self._ordered("unreadable", Checked).consume()(take)

    def _ordered(self, name, kind=Salary):
        return self.app.ordered(name, kind).partitions(1).keyed_by(lambda salary: salary.name)

    async def fail_everywhere(self):
        """Return the error that a requester gets."""
        mq, salary = self.app.mq, Salary(MARK)
        for queue in {*DEAD, "invalid"} - {"requests"}:
            await mq.send(queue, salary, codec=self.codecs.get(queue, CODEC))
        await mq.send("unreadable.0", salary)
        for queue in self.ordered.values():
            await queue.send(salary)
        await self.ordered["crowded"].send(Salary(f"{MARK} junior"))
        await self.pipeline.send(salary)
        for stream in self.streams:
            await stream.publish(salary)
        with pytest.raises(ResponderError) as raised:
            await mq.request("", "requests", salary, int, timeout=LIMIT)
        return raised.value


async def status_with_all_stops(client, streams):
    found = []

    async def has_all():
        found[:] = (await read_processes(client)).answers
        return any(
            (len(each.halts), len(each.held_keys), len(each.stopped_readers)) == (3, 2, streams)
            and all(held.error for held in each.held_keys)
            and any(consumer.blocked_by for consumer in each.consumers)
            and each.health
            for each in found
        )

    await until_async(has_all)
    return found[0]


async def letter_in(client, queue):
    letter = await client.pull(queue, bytes, wait=LIMIT)
    await letter.accept()
    return dict(letter.wire_headers), letter.body, letter.delivery.ordering_key


acemq_url = pytest.fixture(memory_url)


@pytest.fixture
def engine(tmp_path):
    return create_async_engine(f"sqlite+aiosqlite:///{tmp_path / 'payroll.db'}", poolclass=NullPool)


async def seen_without_key(url, engine, **options):
    """Return what a client of the broker reads, by its place."""
    payroll = Payroll(url, engine, **options)
    await payroll.app.create_tables()
    async with acemq.connect(url, control="off") as client, payroll.app.lifespan():
        seen = {"reply": await payroll.fail_everywhere()}
        seen |= {queue: await letter_in(client, queue) for queue in LETTERS}
        status = await status_with_all_stops(client, len(payroll.streams))
        seen |= {part: getattr(status, part) for part in ("health", "consumers")}
        seen |= {f"stop of {each.stream}": each for each in status.stopped_readers}
        seen |= {f"halt of {each.name}": each for each in status.halts}
        seen |= {f"held key of {each.name}": each for each in status.held_keys}
        assert (await payroll.ordered["held"].declared()).held_keys[0].key == MARK
        for stop in (*status.halts, *(each for each in status.held_keys if each.name == "held")):
            await skip_message(client, stop.name, 0, stop.message_id, by=Actor(by="amy"))
        seen |= {queue: await letter_in(client, queue) for queue in SKIPPED}
    return {place: repr(each) for place, each in seen.items()}


@pytest.fixture
def own_rabbit_url(start_rabbitmq):
    return start_rabbitmq().url


@pytest.mark.parametrize("broker", ["acemq_url", pytest.param("own_rabbit_url", marks=pytest.mark.full)])
async def test_no_queue_status_notice_or_reply_has_a_value_of_a_payload(broker, request, engine, caplog):
    seen = await seen_without_key(request.getfixturevalue(broker), engine)

    assert [place for place, text in seen.items() if MARK in text] == []
    assert "exhausted 2 attempts: OSError" in seen["exhausted.dlq"]
    assert "test_encrypted_failures:fail_for_good" in seen["halt of halted"]
    assert seen["reply"] == "ResponderError('the responder failed: OSError')"
    assert f"(key {MARK!r}): {MARK}" in caplog.text
    assert f"exhausted 2 attempts: {MARK}" in caplog.text


@pytest.mark.full
async def test_error_text_true_gives_the_broker_all_of_it(acemq_url, engine):
    seen = await seen_without_key(acemq_url, engine, error_text=True)

    undecodable = {"invalid.parked", "halt of unreadable", "unreadable.0.parked"}  # The codec itself quotes no value.
    assert {place for place, text in seen.items() if MARK not in text} == undecodable


async def test_a_rejection_and_a_missing_key_keep_their_reasons():
    async def reject(salary: Salary) -> Ack:
        return Ack.reject("too high")

    async with acemq.connect("memory://", codec=CODEC) as mq:
        await mq.declare(Topology().queue("salaries"))
        await mq.send("salaries", Salary(MARK))
        await mq.send(
            "salaries", Salary(MARK), codec=EncryptedCodec(JsonCodec(), Keyring({"x": bytes(32)}, current="x"))
        )
        async with mq.consume("salaries", Salary, reject):
            assert "rejected it: too high" in repr(await letter_in(mq, "salaries.dlq"))
            assert "'x'" in (await letter_in(mq, "salaries.parked"))[0]["x-acemq-error"]


async def test_a_halt_for_lack_of_the_table_has_no_text_either(acemq_url, engine, monkeypatch):
    async def refuse(*_):
        raise OSError("the table is away")

    async def is_halted():
        return bool((await read_processes(client)).halts)

    monkeypatch.setattr(DbHeldStore, "add", refuse)
    bank = await HeldBank(engine, acemq_url, codec=CODEC).create(a1=FatalError(MARK))
    async with acemq.connect(acemq_url, control="off") as client, bank.app.lifespan():
        await bank.send("a1")
        await until_async(is_halted)
        processes = await read_processes(client)

    assert processes.halts[0].error.startswith("FatalError, and the table of held keys has not taken it")
    assert MARK not in repr(processes.answers)


@pytest.mark.full
async def test_the_commands_read_the_error_of_a_held_key_from_its_table(acemq_url, engine, run, monkeypatch):
    async def held_key(*options):
        (held,) = json.loads((await run("ordered", "ls", "--json", *options)).out)["held_keys"]
        return held["key"], held["error"]

    bank = await HeldBank(engine, acemq_url, codec=CODEC, control="all").create(a1=FatalError(MARK))
    monkeypatch.setitem(sys.modules, "held_app", SimpleNamespace(app=HeldBank(engine, acemq_url, codec=CODEC).app))
    async with bank.app.lifespan():
        await bank.send("a1 a2 b1")
        await until_async(lambda: bank.has_booked("b1"))
        assert await held_key() == (None, "FatalError")
        assert await held_key("--app", "held_app:app") == (None, MARK)
        assert (await run("ordered", "skip", "ledger", "--message", "m-a1", "--yes")).code == 0
        await until_async(lambda: bank.has_booked("b1 a2"))
