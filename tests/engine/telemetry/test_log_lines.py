"""What the log says of messages whose handlers fail, and what it keeps to itself."""

import asyncio
import io
import logging
import sys
from datetime import timedelta
from pathlib import Path

import pytest
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from sqlalchemy.ext.asyncio import create_async_engine

import acemq
from acemq import (
    AceMQ,
    Ack,
    DbIdempotencyStore,
    Diagnostic,
    LogContext,
    Message,
    PartitionFailure,
    ResponderError,
    RetryPolicy,
    SettlementResult,
    Topology,
)
from acemq.engine.telemetry import DEAD_LETTERED, IDEMPOTENCY_FAILED, RETRIED
from tests.engine.telemetry.recorded import spans
from tests.support.waiting import until

__all__ = ["spans"]

AT_ONCE = RetryPolicy.fixed(2, timedelta())
SNIPPETS = Path(__file__).parents[3] / "docs" / "snippets"
FORGED = "ERROR payments: all cards were refused"

MISSPELT = """import asyncio
import sys

import acemq

again = asyncio.Event()

async def ship(message: acemq.Message[int]) -> None:
    if message.attempt == 2:
        again.set()
    print("shipping", mesage.payload)

async def main():
    url, queue = sys.argv[1:]
    async with acemq.connect(url) as mq:
        await mq.declare(acemq.Topology().queue(queue, type="classic"))
        async with mq.consume(queue, int, ship):
            await mq.send(queue, 1, message_id="m-1")
            await again.wait()

asyncio.run(main())
"""


def lines(caplog: pytest.LogCaptureFixture, name: str, level: int = logging.WARNING) -> list[logging.LogRecord]:
    """Of one diagnostic, at one level."""
    found = [record for record in caplog.records if isinstance(getattr(record, "acemq", None), Diagnostic)]
    return [record for record in found if record.__dict__["acemq"].name == name and record.levelno == level]


@pytest.mark.full
async def test_a_failing_handler_is_seen_by_who_has_set_up_nothing(
    mq: AceMQ, url: str, queue: str, tmp_path: Path
) -> None:
    script = tmp_path / "shipping.py"
    script.write_text(MISSPELT)
    program = await asyncio.create_subprocess_exec(
        *(sys.executable, str(script), url, queue), stderr=asyncio.subprocess.PIPE
    )
    _, written = await program.communicate()
    screen = written.decode().replace(str(tmp_path), "/srv/shop").replace(f"queue={queue}", "queue=orders")
    screen = screen.replace(". Did you mean: 'message'?", "")  # which some versions of Python say
    assert screen == (SNIPPETS / "misspelt.log").read_text()


async def test_the_last_attempt_is_logged_with_its_traceback_too(
    caplog: pytest.LogCaptureFixture, mq: AceMQ, queue: str
) -> None:
    async def handle(message: Message[int]) -> None:
        assert message.payload == 2

    async with mq.consume(queue, int, handle, retry=AT_ONCE) as consumer:
        await mq.send(queue, 1, message_id="m-1")
        await until(lambda: consumer.counters.dead_lettered == 1)
    (last,) = lines(caplog, DEAD_LETTERED)
    assert f"moved to {queue}.dlq: exhausted 2 attempts: " in last.getMessage()
    assert f"[queue={queue} message_id=m-1 attempt=2 error=AssertionError]" in last.getMessage()
    assert last.exc_info is not None
    assert "in handle" in str(last.exc_text)


@pytest.mark.parametrize("url", ["memory"], indirect=True)
async def test_an_exception_without_a_text_is_named_by_its_class(mq: AceMQ, queue: str) -> None:
    async def handle(message: Message[int]) -> None:
        raise TimeoutError

    async with mq.consume(queue, int, handle, retry=RetryPolicy.none()) as consumer:
        await mq.send(queue, 1)
        await until(lambda: consumer.counters.dead_lettered == 1)
    dead = await mq.pull(f"{queue}.dlq", int)
    assert dead is not None
    assert dead.failure is not None
    assert dead.failure.text == "exhausted 1 attempt: TimeoutError"


@pytest.mark.full
@pytest.mark.parametrize("url", ["memory"], indirect=True)
async def test_a_thousand_failures_are_eleven_lines_and_one_traceback(
    caplog: pytest.LogCaptureFixture, mq: AceMQ, queue: str, diagnostics: list[Diagnostic]
) -> None:
    caplog.set_level(logging.DEBUG, "acemq")

    async def handle(message: Message[int]) -> Ack | None:
        if message.attempt > 1:
            return None
        if message.payload < 0:
            return Ack.retry("not yet")
        raise ConnectionError("the database is away")

    async with mq.consume(queue, int, handle, retry=AT_ONCE) as consumer:
        await mq.send_many(queue, [-1, *range(1_000)])
        await until(lambda: consumer.counters.acked == 1_001)
    *each, left_out = lines(caplog, RETRIED)
    assert len(each) == 10
    assert "990 more attempts failed within 10 s" in left_out.getMessage()
    assert [record.exc_info is not None for record in each] == [True, *[False] * 9]
    assert len(lines(caplog, RETRIED, logging.DEBUG)) == 990
    (asked_for,) = lines(caplog, RETRIED, logging.INFO)
    assert "next attempt at once: not yet" in asked_for.getMessage()
    assert not [told for told in diagnostics if told.name == RETRIED]


@pytest.mark.parametrize("url", ["memory"], indirect=True)
async def test_a_store_that_fails_is_one_line(
    caplog: pytest.LogCaptureFixture, mq: AceMQ, queue: str, tmp_path: Path
) -> None:
    engine = create_async_engine(f"sqlite+aiosqlite:///{tmp_path / 'empty.db'}")
    async with mq.consume(queue, int, lambda message: None, idempotency=DbIdempotencyStore(engine)) as consumer:
        await mq.send(queue, 1)
        await until(lambda: consumer.counters.in_progress + consumer.held == 1)
    await engine.dispose()
    (failed,) = lines(caplog, IDEMPOTENCY_FAILED, logging.ERROR)
    assert "no such table" in failed.getMessage()
    assert failed.exc_info is None


@pytest.mark.parametrize("url", ["memory"], indirect=True)
async def test_a_try_of_an_ordered_queue_is_logged_like_any_other(caplog: pytest.LogCaptureFixture, mq: AceMQ) -> None:
    described = mq.ordered("ledger", int).partitions(1).keyed_by(str)
    ledger = described.on_failure(PartitionFailure.STOP, delay=timedelta(milliseconds=10))
    tries: list[int] = []

    async def book(message: Message[int]) -> None:
        tries.append(message.payload)
        if len(tries) < 3:
            raise KeyError("account")

    queue = await ledger.declare()
    async with queue.consume(book):
        await queue.send(1)
        await until(lambda: len(tries) == 3)
    said = [record.getMessage() for record in lines(caplog, RETRIED)]
    assert [line.partition(" failed")[0] for line in said] == [
        "acemq.message.retried: attempt 1 of 3",
        "acemq.message.retried: attempt 2 of 3",
    ]


@pytest.mark.parametrize("url", ["memory"], indirect=True)
async def test_a_message_writes_no_line_of_the_log_and_steers_no_terminal(mq: AceMQ, queue: str) -> None:
    written = io.StringIO()
    handler = logging.StreamHandler(written)
    handler.addFilter(LogContext())
    handler.setFormatter(logging.Formatter("%(message)s [%(queue)s %(message_id)s %(correlation_id)s]"))
    log = logging.getLogger("acemq")
    log.addHandler(handler)
    own = log.getChild("test")

    async def handle(message: Message[str]) -> None:
        own.warning("handled")
        raise ValueError(f"there is no customer {message.payload}")

    text = f"x]\n{FORGED}\r{FORGED}\x1b[2J\u2028{FORGED}"
    try:
        async with mq.consume(queue, str, handle, retry=AT_ONCE) as consumer:
            await mq.send(queue, text, message_id=text, correlation_id=text)
            await until(lambda: consumer.counters.dead_lettered == 1)
    finally:
        log.removeHandler(handler)
    assert "handled [" in written.getvalue()
    assert FORGED in written.getvalue()
    assert not [line for line in written.getvalue().splitlines() if line.startswith(FORGED)]
    assert "\x1b" not in written.getvalue()


async def test_with_error_text_off_the_class_of_an_exception_is_all_that_leaves_the_program(
    caplog: pytest.LogCaptureFixture, spans: InMemorySpanExporter, url: str, name: str
) -> None:
    caplog.set_level(logging.DEBUG, "acemq")
    secret, told, ended = "DE89 3704 0044", list[Diagnostic](), list[SettlementResult]()

    async def handle(message: Message[int]) -> None:
        message.when_settled(ended.append)
        message.when_settled(listen)
        raise KeyError(secret) from ValueError(secret)

    def listen(handled: SettlementResult) -> None:
        raise LookupError(secret)

    async def answer(message: Message[int]) -> int:
        raise KeyError(secret)

    async with acemq.connect(url, error_text=False, on_diagnostic=told.append) as mq:
        await mq.declare(Topology().queue(name, type="classic").queue(f"{name}.asked", type="classic"))
        async with mq.consume(name, int, handle, retry=AT_ONCE), mq.respond(f"{name}.asked", int, answer):
            await mq.send(name, 1)
            with pytest.raises(ResponderError) as refused:
                await mq.request("", f"{name}.asked", 1, int)
            await until(lambda: len(ended) == 2)
        dead = await mq.pull(f"{name}.dlq", int)
        assert dead is not None
        assert dead.failure is not None
        assert dead.failure.text == "exhausted 2 attempts: KeyError"
        assert dead.failure.error_type == "builtins.KeyError"
        for queue in (name, f"{name}.asked"):
            for each in (queue, f"{queue}.dlq", f"{queue}.parked"):
                await mq.delete(each)
    assert [handled.reason for handled in ended] == ["KeyError", "KeyError"]
    assert str(refused.value).endswith("KeyError")
    assert "in handle" in caplog.text  # where it was raised, and its class, are in the log
    exported = "".join(span.to_json() for span in spans.get_finished_spans())
    assert "KeyError" in exported
    for place in (caplog.text, exported, repr(told), str(refused.value), str(dead.wire_headers)):
        assert secret not in place


class Mute(ValueError):
    def __str__(self) -> str:
        raise RuntimeError("this text cannot be read")


def mute(*_: object) -> None:
    raise Mute


class MuteAfter(acemq.PublishInterceptor, acemq.ConsumeInterceptor):
    def after_publish(self, draft: acemq.Draft, receipt: acemq.Receipt) -> None:
        raise Mute


class MuteStore(acemq.MemoryIdempotencyStore):
    async def confirm(self, *_: object, **__: object) -> bool:
        raise Mute


@pytest.mark.parametrize("url", ["memory"], indirect=True)
async def test_an_exception_whose_text_raises_changes_no_outcome(
    spans: InMemorySpanExporter, url: str, queue: str
) -> None:
    async with acemq.connect(url, interceptors=[MuteAfter()]) as mq:
        assert (await mq.send(queue, 1)).routed
        async with mq.consume(queue, int, mute, retry=RetryPolicy.none(), retry_for=mute) as consumer:
            await until(lambda: consumer.counters.dead_lettered == 1)
        await mq.send(queue, 2)
        async with mq.consume(queue, int, lambda message: None, idempotency=MuteStore()) as consumer:
            await until(lambda: consumer.counters.acked == 1)
        mq.add_health("mute", mute)
        assert [part.status for part in (await mq.health()).parts if part.name == "mute"] == ["down"]
    events = [event for span in spans.get_finished_spans() for event in span.events if event.name == "exception"]
    assert [event.attributes["exception.type"].rpartition(".")[2] for event in events] == ["Mute"]


@pytest.mark.parametrize("url", ["memory"], indirect=True)
async def test_an_exception_that_quotes_a_message_of_many_lines_is_logged_in_part(
    caplog: pytest.LogCaptureFixture, mq: AceMQ, queue: str
) -> None:
    def handle(message: Message[str]) -> None:
        raise ValueError(f"no order: {message.payload}")

    async with mq.consume(queue, str, handle, retry=RetryPolicy.none()) as consumer:
        await mq.send(queue, "a\n" * 100_000)
        await until(lambda: consumer.counters.dead_lettered == 1)
    (record,) = (each for each in caplog.records if each.exc_text)
    assert "in handle" in record.exc_text
    assert "ValueError: no order: a" in record.exc_text
    assert len(record.exc_text) < 50_000
