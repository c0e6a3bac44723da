"""A message that failed leaves its queue, whatever it holds and whatever its error says."""

from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest

import acemq
from acemq import (
    AceMQ,
    Ack,
    ConfigurationError,
    Envelope,
    Idempotency,
    MemoryIdempotencyStore,
    Message,
    MovableClock,
    RetryPolicy,
    Topology,
)
from acemq.core import headers as h
from acemq.transports.memory import MemoryBroker, raises
from tests.engine.queues import put
from tests.support.waiting import until

TWICE = RetryPolicy.fixed(2, timedelta(milliseconds=1))
LARGEST = 2**63 - 1


async def dead_letter(mq: AceMQ, queue: str) -> acemq.PulledMessage[Any]:
    letter = await mq.pull(f"{queue}.dlq", object, wait=timedelta(seconds=5))
    assert letter is not None
    return letter


async def until_given_up(consumer: acemq.Consumer) -> None:
    """After two attempts. The retry may be counted last, for its copy can be handled before its confirm is here."""
    counters = consumer.counters
    await until(lambda: (counters.retried, counters.dead_lettered) == (1, 1))
    assert counters.move_failed == 0


async def test_an_error_that_quotes_a_file_name_that_is_no_utf8_is_written_escaped(mq: AceMQ, queue: str) -> None:
    async def fail(message: Message[int]) -> None:
        raise FileNotFoundError("plan_\udce4.pdf")

    async with mq.consume(queue, int, fail, retry=TWICE) as consumer:
        await mq.send(queue, 1)
        await until_given_up(consumer)
    letter = await dead_letter(mq, queue)
    assert letter.failure is not None
    assert letter.failure.text == r"exhausted 2 attempts: plan_\udce4.pdf"


@pytest.mark.parametrize("size", [1_200, 5_000], ids=["leaves no room for the error", "is larger than may be sent"])
@pytest.mark.parametrize("database", [False, True], ids=["memory", "sqlite"])
async def test_the_limit_of_what_may_be_sent_keeps_no_message_in_its_queue(
    tmp_path: Path, name: str, size: int, database: bool
) -> None:
    url = f"sqlite:///{tmp_path}/mq.db" if database else f"memory://{name}"
    limited = f"{url}?max_message=2000" if database else url

    async def fail(message: Message[str]) -> None:
        raise ValueError("y" * 900)

    async with acemq.connect(url) as sender, acemq.connect(limited) as mq:
        await sender.declare(Topology().queue("q"))
        await sender.send("q", "x" * size)
        if not database:
            MemoryBroker.named(name).max_message = 2_000
        async with mq.consume("q", str, fail, retry=TWICE) as consumer:
            await until_given_up(consumer)
        letter = await dead_letter(mq, "q")
        assert letter.payload == "x" * size
        await mq.replay("q.dlq").run()


async def test_an_attempt_that_cannot_grow_any_more_stays_and_the_next_messages_are_handled(
    mq: AceMQ, queue: str
) -> None:
    failed, handled = list[int](), list[int]()

    async def handle(message: Message[int]) -> None:
        if message.payload == 0:
            failed.append(message.attempt)
            raise ValueError("no")
        handled.append(message.payload)

    policy = RetryPolicy.forever(first=timedelta(milliseconds=1), ceiling=timedelta(milliseconds=1))
    async with mq.consume(queue, int, handle, retry=policy, concurrency=1, prefetch=1) as consumer:
        await put(mq, queue, {h.ATTEMPT: LARGEST}, b"0")
        await until(lambda: len(failed) >= 3)
        await mq.send(queue, 1)
        await until(lambda: handled == [1])
        assert consumer.counters.move_failed == 0
    assert set(failed) == {LARGEST}


async def test_a_replay_count_that_cannot_grow_any_more_stays_and_the_replay_goes_on(mq: AceMQ, queue: str) -> None:
    async with mq.consume(queue, int, lambda message: Ack.reject("no")) as consumer:
        await mq.send(queue, 0, headers={h.REPLAY_COUNT: LARGEST})
        await mq.send(queue, 1)
        await until(lambda: consumer.counters.rejected == 2)
    assert (await mq.replay(f"{queue}.dlq").run()).replayed == 2
    counts = {message.payload: message.headers[h.REPLAY_COUNT] for message in await mq.pull_many(queue, int, most=2)}
    assert counts == {0: LARGEST, 1: 1}


async def test_ids_that_are_no_utf8_stay_apart(mq: AceMQ, queue: str) -> None:
    handled: list[str] = []
    once = Idempotency(store=MemoryIdempotencyStore())
    async with mq.consume(queue, int, lambda message: handled.append(message.id), idempotency=once) as consumer:
        for name in ("Jäger-1", "Jüger-1"):
            await put(mq, queue, {h.ID: name.encode("latin-1")})
        await until(lambda: consumer.counters.acked == 2)
    assert sorted(handled) == [r"J\xe4ger-1", r"J\xfcger-1"]


# Expiry


async def test_an_expiry_counts_from_the_publish_and_not_from_an_older_envelope(mq: AceMQ, queue: str) -> None:
    old = Envelope.of("order", first_seen=datetime.now(UTC) - timedelta(hours=1))
    attempts: list[int] = []

    async def fail_once(message: Message[int]) -> None:
        attempts.append(message.attempt)
        if message.attempt == 1:
            raise ValueError("not yet")

    async with mq.consume(queue, int, fail_once, retry=TWICE, expired="drop") as consumer:
        await mq.send(queue, 1, envelope=old, expires_in=timedelta(minutes=10))
        await until(lambda: consumer.counters.acked == 1)
        assert consumer.counters.expired == 0
    assert attempts == [1, 2]


async def test_a_message_that_would_expire_before_it_is_due_is_refused(name: str, clock: MovableClock) -> None:
    async with acemq.connect(f"memory://{name}", clock=clock) as mq:
        await mq.declare(Topology().queue("q"))
        minute = timedelta(minutes=1)
        for expires_in in (minute, minute / 2):
            with pytest.raises(ConfigurationError, match="ends before delay"):
                await mq.send("q", 1, delay=minute, expires_in=expires_in)
        await mq.send("q", 1, delay=minute, expires_in=2 * minute)
        await clock.advance(minute)
        assert await mq.pull("q", int) is not None


@pytest.mark.parametrize("expires_in", [timedelta.max, timedelta(days=3_000_000)])
async def test_an_expiry_beyond_every_date_means_never(mq: AceMQ, queue: str, expires_in: timedelta) -> None:
    async with mq.consume(queue, int, lambda message: Ack.retry("no"), retry=TWICE) as consumer:
        await mq.send(queue, 1, expires_in=expires_in)
        await until_given_up(consumer)


# Priority


@pytest.mark.ci
@pytest.mark.parametrize("url", ["memory", "sqlite", "rabbit_url", "redis_url"])
async def test_a_dead_letter_keeps_its_priority_for_a_replay(url, name, request, tmp_path):
    local = {"memory": "memory://", "sqlite": f"sqlite:///{tmp_path}/broker.db"}
    async with acemq.connect(local.get(url) or request.getfixturevalue(url)) as mq:
        await mq.declare(Topology().queue(name, type="classic", priorities=5, dead_letter=True))
        await mq.send(name, "express", priority=4)
        await (await mq.pull(name, str, wait=timedelta(seconds=30))).reject("the carrier is closed")
        await mq.send_many(name, ["catalogue"] * 3, priority=1)
        await mq.replay(f"{name}.dlq").run()
        assert (await mq.pull(name, str)).payload == "express"


async def test_a_priority_above_the_levels_of_a_queue_counts_as_its_highest():
    async with acemq.connect("memory://") as mq:
        await mq.declare(Topology().queue("five", type="classic", priorities=5, dead_letter=True))
        await mq.declare(Topology().queue("two", type="classic", priorities=2))
        await mq.send("five", "replayed", priority=4)
        await (await mq.pull("five", str)).reject()
        await mq.send("two", "low", priority=0)
        await mq.send("two", "high", priority=1)
        await mq.replay("five.dlq").into("two").run()
        assert [each.payload for each in await mq.pull_many("two", str, most=3)] == ["high", "replayed", "low"]


async def test_a_transport_that_refuses_the_priority_of_a_copy_gets_it_without(name):
    async with acemq.connect(f"memory://{name}") as mq:
        await mq.declare(Topology().queue("parcels", type="classic", priorities=5, dead_letter=True))
        await mq.send("parcels", "express", priority=4)
        refusal = raises(acemq.CapabilityError("own", "5 priority levels", "priority=4"))
        MemoryBroker.named(name).faults.next("publish", refusal, times=9, match=lambda copy: copy.priority is not None)
        assert await (await mq.pull("parcels", str)).reject()
        assert (await dead_letter(mq, "parcels")).payload == "express"
