"""The broker dies under load, or goes away for a while: what was confirmed is there, and everything comes back."""

import asyncio
import gc
import logging
import time
from collections import Counter
from datetime import timedelta
from typing import Literal

import pytest

import acemq
from acemq import AceMQ, Ack, Backoff, ConsumerState, Diagnostic, Message, RetryPolicy, Topology
from acemq.errors import PublishFailedError, PublishRefusedError
from tests.conftest import StartRabbitMQ
from tests.crash import resources
from tests.crash.process import Workers
from tests.crash.worker import Job, Watched
from tests.foreign.client import Foreign
from tests.services import RIPE, LocalRabbitMQ, RabbitMQ
from tests.support.private_node import node as node
from tests.support.waiting import LIMIT, LIMIT_SECONDS, QUICK, until

log = logging.getLogger(__name__)

pytestmark = [pytest.mark.full, pytest.mark.timeout(150)]

type Kind = Literal["classic", "quorum"]
KINDS: tuple[Kind, Kind] = ("classic", "quorum")


@pytest.fixture
def server(node: RabbitMQ) -> RabbitMQ:
    """A node that may be killed; it runs when a test begins."""
    if not node.is_running():
        node.start()
    return node


PUBLISH_LIMIT = timedelta(seconds=1.5)


class Load:
    """Publishers that note how each of their messages ended."""

    def __init__(self, mq: AceMQ, *queues: str) -> None:
        self._mq, self._queues = mq, queues
        self.confirmed: set[str] = set()
        self.refused: set[str] = set()
        self.failed: set[str] = set()
        self.slowest = 0.0
        self._stopping = False

    async def run(self, publishers: int) -> None:
        async with asyncio.TaskGroup() as group:
            for number in range(publishers):
                group.create_task(self._publish(number))

    def stop(self) -> None:
        self._stopping = True

    async def _publish(self, publisher: int) -> None:
        number = 0
        while not self._stopping:
            number += 1
            for queue in self._queues:
                id = f"{queue}-{publisher}-{number}"
                began = time.monotonic()
                try:
                    await self._mq.send(queue, "x" * 200, message_id=id, timeout=PUBLISH_LIMIT)
                except PublishRefusedError:
                    self.refused.add(id)
                except PublishFailedError:
                    self.failed.add(id)
                else:
                    self.confirmed.add(id)
                self.slowest = max(self.slowest, time.monotonic() - began)
            await asyncio.sleep(0.01)  # a pace, and no wait


@pytest.mark.parametrize("kind", KINDS)
async def test_a_broker_killed_under_load_keeps_what_it_confirmed_and_never_gets_what_was_refused(
    server: RabbitMQ, name: str, kind: Kind
) -> None:
    consumed, resting = f"{name}-consumed", f"{name}-resting"
    async with acemq.connect(server.url, reconnect=Backoff(ceiling=timedelta(seconds=4))) as mq:
        await mq.declare(Topology().queue(consumed, type=kind).queue(resting, type=kind))
        ripe_at = time.monotonic() + RIPE
        handled: Counter[str] = Counter()
        consumer = await mq.consume(consumed, str, lambda message: handled.update([message.id]))
        load = Load(mq, consumed, resting)
        running = asyncio.create_task(load.run(8))
        await until(lambda: len(load.confirmed) > 200 and time.monotonic() > ripe_at, within=30)

        await asyncio.to_thread(server.kill)
        await until(lambda: len(load.refused) >= 16)
        await asyncio.to_thread(server.start)
        done_before, confirmed_before = len(handled), len(load.confirmed)
        await until(lambda: len(handled) > done_before and len(load.confirmed) > confirmed_before)
        assert consumer.state is ConsumerState.RUNNING

        load.stop()
        await running
        assert load.slowest < LIMIT_SECONDS, "each publish has ended"
        await until(lambda: {id for id in load.confirmed if id.startswith(consumed)} <= handled.keys())
        await consumer.close()
        there = {*handled}
        for queue in (consumed, resting):
            while pulled := await mq.pull_many(queue, str, most=1_000):
                there.update(message.id for message in pulled)
                for message in pulled:
                    await message.accept()
    assert load.confirmed <= there, "none that was confirmed is lost"
    assert load.refused
    assert not load.refused & there, "none that was refused has arrived after all"
    assert there <= load.confirmed | load.failed


@pytest.mark.parametrize("kind", KINDS)
async def test_a_broker_killed_with_publishes_outstanding_has_each_of_the_thousands_that_it_confirmed(
    server: RabbitMQ, name: str, kind: Kind
) -> None:
    consumed, resting = f"{name}-consumed", f"{name}-resting"
    async with acemq.connect(server.url, reconnect=Backoff(ceiling=timedelta(seconds=4))) as mq:
        await mq.declare(Topology().queue(consumed, type=kind).queue(resting, type=kind))
        declared_at = time.monotonic()
        handled: Counter[str] = Counter()
        consumer = await mq.consume(consumed, str, lambda message: handled.update([message.id]))
        await until(lambda: time.monotonic() - declared_at > RIPE)
        load = Load(mq, consumed, resting)
        running = asyncio.create_task(load.run(300))
        await until(lambda: len(load.confirmed) >= 2_000 and mq.state.outstanding >= 50, within=30)

        outstanding, confirmed = mq.state.outstanding, len(load.confirmed)
        server.kill()  # in this turn of the loop, so that both numbers hold at the death
        assert outstanding >= 50
        assert 2_000 <= confirmed <= 8_000
        await until(lambda: mq.state.phase == "reconnecting" and len(load.failed | load.refused) >= 50)
        load.stop()
        await running
        unanswered = len(load.failed)

        await asyncio.to_thread(server.start)
        back_at = time.monotonic()
        await mq.send(consumed, "after", message_id="after", timeout=LIMIT)
        await until(lambda: "after" in handled)
        took = time.monotonic() - back_at
        assert consumer.state is ConsumerState.RUNNING
        await until(lambda: {id for id in load.confirmed if id.startswith(consumed)} <= handled.keys(), within=30)
        await consumer.close()
        there = {*handled} - {"after"}
        for queue in (consumed, resting):
            while pulled := await mq.pull_many(queue, str, most=1_000):
                there.update(message.id for message in pulled)
                for message in pulled:
                    await message.accept()
    log.info(
        "%s: %d outstanding and %d confirmed at its death, %d never answered, consumers back after %.1f s",
        *(kind, outstanding, confirmed, unanswered, took),
    )
    assert unanswered, "some had no answer when it died"
    assert load.confirmed <= there, "none that was confirmed is lost"
    assert not load.refused & there, "none that was refused has arrived after all"
    assert there <= load.confirmed | load.failed


async def test_three_consumers_return_after_a_restart_each_once_without_any_variable_holding_them(
    server: RabbitMQ, name: str
) -> None:
    queues = [f"{name}-{letter}" for letter in "abc"]
    handled: Counter[tuple[str, int]] = Counter()

    def handle(message: Message[int]) -> None:
        handled[message.queue, message.payload] += 1

    async def consumers() -> list[tuple[str, str]]:
        """Queue and name of each."""
        found: list[tuple[str, str]] = (await resources.on_broker(server))["consumers"]
        return [consumer for consumer in found if consumer[0] in queues]

    # With the default ceiling of 30 s a rare draw may be a longer pause than this test waits.
    async with acemq.connect(server.url, reconnect=Backoff(ceiling=timedelta(seconds=8))) as mq:
        for queue in queues:
            await mq.declare(Topology().queue(queue))
            await mq.consume(queue, int, handle)
        gc.collect()
        before = await consumers()
        assert [queue for queue, _ in before] == queues
        ripe_at = time.monotonic() + RIPE
        await until(lambda: time.monotonic() > ripe_at)

        await asyncio.to_thread(server.stop)
        gc.collect()
        await until(lambda: mq.state.phase == "reconnecting")
        await asyncio.to_thread(server.start)
        for queue in queues:
            await mq.send_many(queue, range(10), timeout=LIMIT)
        await until(lambda: len(handled) == 30)
        assert await consumers() == before, "under their names, too"
    assert set(handled.values()) == {1}


async def test_attempts_are_counted_over_a_restart_of_the_broker_and_of_the_process(
    server: RabbitMQ, name: str, workers: Workers
) -> None:
    """Of two queues the waits are spent on rungs, where a restart cuts no run; of the others in the consumer."""
    recorder = workers.recorder
    rungs: dict[Kind, str] = {kind: f"{name}-{kind}-rungs" for kind in KINDS}
    held: dict[Kind, str] = {kind: f"{name}-{kind}-held" for kind in KINDS}
    queues = [*rungs.values(), *held.values()]
    ids: dict[str, str] = {}
    async with acemq.connect(server.url) as mq:
        for group in (rungs, held):
            for kind, queue in group.items():
                await mq.declare(Topology().queue(queue, type=kind))
        ripe_at = time.monotonic() + RIPE
        for queue in queues:
            ids[(await mq.send(queue, Job("fail"))).message_id] = queue

    def attempts(queue: str) -> list[int]:
        return [line.attempt for line in recorder.lines("began") if ids[line.id] == queue]

    def all_at(attempt: int) -> bool:
        return all(max(attempts(queue), default=0) >= attempt for queue in queues)

    def on_rungs(rung: str) -> bool:
        with Foreign(server.url) as foreign:
            return all(foreign.depth(f"{queue}.retry.{rung}.quorum") == 1 for queue in rungs.values())

    consume = [Watched(queue, waits=[2, 15, 2], rungs_from=2) for queue in rungs.values()]
    consume += [Watched(queue, waits=[2, 2, 2]) for queue in held.values()]
    first = workers.start(server.url, consume=consume)
    await until(lambda: all_at(1))
    await until(lambda: on_rungs("2s"))
    first.kill()

    workers.start(server.url, consume=consume)
    await until(lambda: all_at(2) and time.monotonic() > ripe_at, within=30)
    await until(lambda: on_rungs("15s"))
    await asyncio.to_thread(server.stop)
    await asyncio.to_thread(server.start)
    await until(lambda: all_at(4), within=60)

    with Foreign(server.url) as foreign:
        for queue in queues:
            await until(lambda queue=queue: foreign.depth(f"{queue}.dlq") == 1)
            (letter,) = foreign.take(f"{queue}.dlq")
            assert letter.headers["x-acemq-attempt"] == 4
            assert letter.headers["x-acemq-error"] == "exhausted 4 attempts: boom"
            assert foreign.depth(queue) == 0
    for queue in rungs.values():
        assert attempts(queue) == [1, 2, 3, 4]
    for queue in held.values():
        seen = attempts(queue)
        assert seen == sorted(seen)
        assert {*seen} == {1, 2, 3, 4}
        assert len(seen) <= 6, "one run more for each restart that has cut a wait"


@pytest.mark.parametrize("kind", ["classic", "quorum"])
async def test_a_copy_whose_rung_expires_while_the_broker_is_away_comes_home(
    server: RabbitMQ, name: str, kind: Kind
) -> None:
    handled: Counter[int] = Counter()

    def handle(message: Message[int]) -> Ack | None:
        handled[message.payload] += 1
        return Ack.retry("not yet") if message.attempt == 1 else None

    delay = timedelta(seconds=10)
    policy = RetryPolicy.fixed(3, delay).wait_in_broker_from(delay)
    async with acemq.connect(server.url, reconnect=Backoff(ceiling=timedelta(seconds=1))) as mq:
        await mq.declare(Topology().queue(name, type=kind))
        async with mq.consume(name, int, handle, retry=policy) as consumer:
            ripe_at = time.monotonic() + RIPE
            await until(lambda: time.monotonic() > ripe_at)
            await mq.send_many(name, range(10))
            await until(lambda: consumer.counters.retried == 10)
        expired_at = time.monotonic() + delay.total_seconds()
        # Without a consumer: a broker that is slow to stop would deliver the copies, and lose their acknowledgements.
        await asyncio.to_thread(server.stop)
        await until(lambda: mq.state.phase != "connected" and time.monotonic() > expired_at)
        await asyncio.to_thread(server.start)
        await until(lambda: mq.state.phase == "connected")
        async with mq.consume(name, int, handle, retry=policy) as consumer:
            await until(lambda: consumer.counters.acked == 10)
    assert handled == dict.fromkeys(range(10), 2)


async def test_a_broker_born_again_gets_back_what_was_applied_and_nothing_that_was_not(
    start_rabbitmq: StartRabbitMQ, name: str, diagnostics: list[Diagnostic]
) -> None:
    server = await asyncio.to_thread(start_rabbitmq)
    if not isinstance(server, LocalRabbitMQ):
        pytest.skip("the data of a node in a container are out of reach")
    ours, theirs, exchange = f"{name}-ours", f"{name}-theirs", f"{name}-x"
    handled: list[str] = []

    def bear_again() -> None:
        server.stop()
        server.forget()
        server.start()

    async with (
        acemq.connect(server.url, reconnect=QUICK, on_diagnostic=diagnostics.append) as mq,
        acemq.connect(server.url, reconnect=QUICK) as publisher,
        acemq.connect(server.url, reconnect=QUICK) as other,
    ):
        await mq.declare(Topology().exchange(exchange, "topic").queue(ours).bind(ours, exchange, "order.*"))
        await other.declare(Topology().queue(theirs, type="classic"))
        await publisher.declare(Topology().exchange(f"{exchange}-2").queue(ours).bind(ours, f"{exchange}-2", "k"))
        consumer = await mq.consume(ours, str, lambda message: handled.append(message.payload))
        foreign = await mq.consume(theirs, str, lambda message: handled.append(message.payload), declare=False)
        await other.close()
        await asyncio.to_thread(bear_again)
        await until(lambda: consumer.state is ConsumerState.RUNNING)
        assert consumer.subscription is not None
        assert consumer.subscription.gap
        await mq.publish(exchange, "order.placed", "one")
        await publisher.publish(f"{exchange}-2", "k", "two")  # it only publishes, and has its exchange back, too
        await until(lambda: set(handled) == {"one", "two"})
        await until(lambda: foreign.last_error is not None and theirs in foreign.last_error)
        assert foreign.state is ConsumerState.RECOVERING
        assert not await mq.exists(theirs), "what nobody here has applied is not made up"
