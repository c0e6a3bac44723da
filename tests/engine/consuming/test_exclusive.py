"""One consumer in the world, the others stand by."""

import asyncio
from collections.abc import AsyncIterator, Sequence
from contextlib import AsyncExitStack
from typing import cast

import pytest

import acemq
from acemq import AceMQ, CapabilityError, Message, TopologyError
from acemq.core.optional_parts import Claims, GivesBack
from acemq.core.transport import (
    Delivery,
    LostBy,
    QueueMissing,
    Settled,
    Settlement,
    SubscriptionPhase,
    SubscriptionState,
    Verb,
)
from acemq.engine.connection import runtime_of
from acemq.transports.memory import MemoryBroker, Profile
from acemq.transports.rabbitmq.delivery_channel import ConsumerChannel
from acemq.transports.rabbitmq.subscription import ACQUIRE_RETRY_SECONDS
from tests.services import RabbitMQ
from tests.support.proxy import WAYS, Proxy
from tests.support.tiers import full_after
from tests.support.virtual_time import is_virtual
from tests.support.waiting import LIMIT_SECONDS, NEVER, QUICK, until, until_async
from tests.transports.rabbitmq.helpers import suspend_leader


class Watched:
    """Who handles, and whether two ever did at once."""

    def __init__(self) -> None:
        self.at_once = self.most = 0
        self.by: list[tuple[str, int]] = []

    def of(self, who: str) -> acemq.Handler[int]:
        async def handle(message: Message[int]) -> None:
            self.at_once += 1
            self.most = max(self.most, self.at_once)
            await asyncio.sleep(0.001)
            self.at_once -= 1
            self.by.append((who, message.payload))

        return handle

    def handled(self, who: str) -> int:
        return sum(each == who for each, _ in self.by)


@pytest.fixture
def watched() -> Watched:
    return Watched()


@pytest.fixture(params=["classic", "quorum"])
async def queue(request: pytest.FixtureRequest, mq: AceMQ, name: str) -> AsyncIterator[str]:
    await mq.declare(acemq.Topology().queue(name, type=request.param))
    yield name
    for each in (name, f"{name}.dlq", f"{name}.parked"):
        await mq.delete(each)


async def test_of_two_exclusive_consumers_one_delivers_and_the_other_takes_over_when_it_closes(
    url: str, mq: AceMQ, queue: str, watched: Watched
) -> None:
    async with acemq.connect(url) as other:
        first = await mq.consume(queue, int, watched.of("first"), exclusive=True, concurrency=1)
        second = await other.consume(queue, int, watched.of("second"), exclusive=True, concurrency=1)
        await mq.send_many(queue, range(30))
        await until(lambda: watched.handled("first") == 30)
        assert second.in_flight == second.held == 0
        await first.close()
        await mq.send_many(queue, range(30))
        await until(lambda: watched.handled("second") == 30, within=5 if is_virtual() else LIMIT_SECONDS)
        await until(lambda: first.counters.acked == second.counters.acked == 30)
    assert watched.most == 1


async def test_two_of_one_connection_exclude_each_other_as_well(mq: AceMQ, queue: str, watched: Watched) -> None:
    first = await mq.consume(queue, int, watched.of("first"), exclusive=True, concurrency=1)
    async with mq.consume(queue, int, watched.of("second"), exclusive=True, concurrency=1):
        await mq.send_many(queue, range(30))
        await until(lambda: watched.handled("first") == 30)
        await first.close()
        await mq.send_many(queue, range(30))
        await until(lambda: watched.handled("second") == 30, within=5 if is_virtual() else LIMIT_SECONDS)
    assert watched.most == 1


async def test_a_paused_owner_keeps_its_queue(url: str, mq: AceMQ, queue: str, watched: Watched) -> None:
    async with (
        acemq.connect(url) as other,
        mq.consume(queue, int, watched.of("first"), exclusive=True) as first,
        other.consume(queue, int, watched.of("second"), exclusive=True),
    ):
        first.pause()
        await mq.send_many(queue, range(5))
        first.resume()
        await until(lambda: watched.handled("first") == 5)
    assert watched.handled("second") == 0


async def test_one_that_stands_by_opens_pauses_and_closes_at_once(url: str, mq: AceMQ, queue: str) -> None:
    async with (
        acemq.connect(url, close_timeout=NEVER) as other,
        mq.consume(queue, int, lambda m: None, exclusive=True) as owner,
    ):
        standby = await other.consume(queue, int, lambda m: None, exclusive=True)
        standby.pause()
        standby.resume()
        drained = await asyncio.wait_for(standby.close(), 2 if is_virtual() else LIMIT_SECONDS)
        assert drained.finished
        await mq.send(queue, 1)
        await until(lambda: owner.counters.acked == 1)


@pytest.mark.parametrize("while_subscribing", full_after(1, [False, True]))
async def test_on_rabbitmq_a_paused_standby_leaves_the_queue_to_others(
    rabbit_url, name, watched, monkeypatch, while_subscribing
):
    monkeypatch.setattr("acemq.transports.rabbitmq.subscription.ACQUIRE_RETRY_SECONDS", (0.02, 0.02))
    register = ConsumerChannel.register

    async def pause_and_register(channel):
        standby.pause()
        await register(channel)

    async with acemq.connect(rabbit_url) as mq, acemq.connect(rabbit_url) as other:
        await mq.declare(acemq.Topology().queue(name))
        owner = await mq.consume(name, int, watched.of("owner"), exclusive=True)
        standby = await other.consume(name, int, watched.of("standby"), exclusive=True)
        await asyncio.sleep(0.1)  # its first attempt is over
        if while_subscribing:
            monkeypatch.setattr(ConsumerChannel, "register", pause_and_register)
        else:
            standby.pause()
        await owner.close()
        await mq.send_many(name, range(5))
        await until(lambda: standby.state == "paused")
        await asyncio.sleep(0.2)  # time to take over, if it would

        async with mq.consume(name, int, watched.of("third"), exclusive=True, concurrency=1):
            await until(lambda: watched.handled("third") == 5)
        assert [number for _, number in watched.by] == list(range(5))
        assert standby.subscription.phase is SubscriptionPhase.WAITING

        monkeypatch.setattr(ConsumerChannel, "register", register)
        standby.resume()
        await mq.send(name, 5)
        await until(lambda: watched.handled("standby") == 1)


class Collecting:
    """A sink that keeps what it is given."""

    def __init__(self) -> None:
        self.got: list[Delivery] = []

    def deliver(self, batch: Sequence[Delivery], /) -> None:
        self.got += batch

    def lost(self, batch: Sequence[Delivery], by: LostBy, /) -> None: ...
    def changed(self, state: SubscriptionState, /) -> None: ...


async def test_giving_back_keeps_the_places_and_the_queue(url: str, mq: AceMQ, queue: str, watched: Watched) -> None:
    sink = Collecting()
    subscription = await runtime_of(mq).transport.subscribe(queue, sink, prefetch=2, exclusive=True)
    async with acemq.connect(url) as other:
        async with other.consume(queue, int, watched.of("other"), exclusive=True):
            await mq.send_many(queue, range(4))
            await until(lambda: [delivery.body for delivery in sink.got] == [b"0", b"1"])
            assert isinstance(subscription, GivesBack)
            await subscription.give_back()
            await subscription.give_back()  # there is nothing any more

            async def are_back() -> bool:
                return (await mq.depth(queue)).ready == 4

            await until_async(are_back)
            late = [Settlement(delivery, Verb.ACCEPT) for delivery in sink.got]
            assert await runtime_of(mq).transport.settle(late) == [Settled.STALE] * 2
            sink.got.clear()
            subscription.resume()
            await until(lambda: [delivery.body for delivery in sink.got] == [b"0", b"1"])
            assert watched.by == []
            await subscription.close()
            await until(lambda: [number for _, number in watched.by] == [0, 1, 2, 3])


async def test_whether_a_queue_is_claimed_is_seen_without_taking_it(url: str, mq: AceMQ, queue: str) -> None:
    looks = runtime_of(mq).transport
    assert isinstance(looks, Claims)
    assert not await looks.is_claimed(queue)
    async with acemq.connect(url) as other:
        async with other.consume(queue, int, lambda m: None, exclusive=True) as owner:
            assert await looks.is_claimed(queue)
            assert await cast("Claims", runtime_of(other).transport).is_claimed(queue)
            await mq.send(queue, 1)
            await until(lambda: owner.counters.acked == 1)

        async def is_free() -> bool:
            return not await looks.is_claimed(queue)

        await until_async(is_free)
        async with other.consume(queue, int, lambda m: None):
            assert await looks.is_claimed(queue)
    with pytest.raises(QueueMissing):
        await looks.is_claimed(f"{queue}-missing")


async def test_a_missing_queue_is_named_whoever_owns_it(mq: AceMQ, name: str) -> None:
    with pytest.raises(TopologyError, match=name):
        await mq.consume(name, int, lambda m: None, exclusive=True)


async def test_a_transport_without_exclusive_consumers_refuses_at_the_call(name: str) -> None:
    broker = MemoryBroker.named(name, profile=Profile.BARE)
    async with acemq.connect(f"memory://{broker.name}") as mq:
        with pytest.raises(CapabilityError, match="exclusive=True"):
            mq.consume("q", int, lambda m: None, exclusive=True)


class TestOnRabbitMQ:
    @pytest.fixture
    def url(self, rabbit_url: str) -> str:
        return rabbit_url

    @pytest.mark.full
    async def test_the_first_closed_by_force_the_second_delivers_and_never_both(
        self, url: str, mq: AceMQ, queue: str, proxy: Proxy, proxied: str, watched: Watched
    ) -> None:
        assert max(ACQUIRE_RETRY_SECONDS) < 5, "the longest pause before a standby asks again"
        async with AsyncExitStack() as stack:
            first = await stack.enter_async_context(acemq.connect(proxied))
            second = await stack.enter_async_context(acemq.connect(url))
            await first.consume(queue, int, watched.of("first"), exclusive=True, concurrency=1)
            standby = await second.consume(queue, int, watched.of("second"), exclusive=True, concurrency=1)
            await mq.send_many(queue, range(20))
            await until(lambda: watched.handled("first") == 20)
            proxy.cut()  # the first may dial again at once, and does
            await mq.send_many(queue, range(20, 40))
            # What the first accepted last may come again: the cut took the acceptance with it.
            await until(lambda: {n for who, n in watched.by if who == "second"} >= set(range(20, 40)))
            assert watched.handled("first") == 20
            await standby.close()
            await mq.send_many(queue, range(40, 60))
            await until(lambda: watched.handled("first") == 40)
        assert watched.most == 1

    @pytest.mark.full
    async def test_an_owner_that_lost_its_link_and_has_no_rival_goes_on(
        self, mq: AceMQ, queue: str, proxy: Proxy, proxied: str, watched: Watched
    ) -> None:
        async with acemq.connect(proxied) as alone:
            await alone.consume(queue, int, watched.of("alone"), exclusive=True)
            proxy.cut()
            await mq.send_many(queue, range(10))
            await until(lambda: watched.handled("alone") == 10)

    @pytest.mark.full
    async def test_while_the_broker_takes_a_dead_line_for_the_owner_one_alone_is_active_and_soon_one_is(
        self, rabbitmq: RabbitMQ, mq: AceMQ, queue: str, watched: Watched
    ) -> None:
        heartbeat = 2
        async with Proxy("127.0.0.1", rabbitmq.port) as one, Proxy("127.0.0.1", rabbitmq.port) as two:
            hosts = f"{rabbitmq.url_through(one.port, two.port)}?heartbeat={heartbeat}"
            two.refuse()
            async with (
                acemq.connect(hosts, reconnect=QUICK) as first,
                acemq.connect(f"{rabbitmq.url}?heartbeat={heartbeat}") as second,
            ):
                owner = await first.consume(queue, int, watched.of("first"), exclusive=True, concurrency=1)
                await second.consume(queue, int, watched.of("second"), exclusive=True, concurrency=1)
                await mq.send_many(queue, range(10))
                await until(lambda: watched.handled("first") == 10)
                for way in WAYS:
                    one.swallow(way)
                one.refuse()  # old lines hang, new ones pass
                two.refuse(False)
                await mq.send_many(queue, range(10, 20))
                await until(lambda: first.state.generation == 2)
                assert owner.subscription is not None
                assert owner.subscription.phase != "closed", "it waits, and has not failed"
                await until(lambda: {n for _, n in watched.by} == set(range(20)))
        assert watched.most == 1

    async def test_others_that_consume_are_waited_for(self, url: str, mq: AceMQ, queue: str, watched: Watched) -> None:
        plain = await mq.consume(queue, int, watched.of("plain"), concurrency=1)
        async with acemq.connect(url) as other:
            await other.consume(queue, int, watched.of("exclusive"), exclusive=True, concurrency=1)
            await mq.send_many(queue, range(20))
            await until(lambda: watched.handled("plain") == 20)
            await plain.close()
            await mq.send_many(queue, range(20))
            await until(lambda: watched.handled("exclusive") == 20)
        assert watched.most == 1

    @pytest.mark.full
    async def test_others_that_a_silent_queue_does_not_tell_of_are_waited_for(
        self, rabbitmq: RabbitMQ, url: str, mq: AceMQ, name: str, watched: Watched
    ) -> None:
        await mq.declare(acemq.Topology().queue(name))
        await mq.send_many(name, [1, 2])
        answer = asyncio.Event()
        plain = await mq.consume(name, int, lambda m: answer.wait(), concurrency=1, prefetch=1)
        await until(lambda: plain.in_flight == 1)
        async with acemq.connect(url) as other:
            await suspend_leader(rabbitmq, name)
            exclusive = await other.consume(name, int, watched.of("exclusive"), exclusive=True)
            assert exclusive.subscription is not None
            assert exclusive.subscription.phase == "waiting"
            closing = asyncio.create_task(plain.close())
            answer.set()
            await closing
            await until(lambda: watched.handled("exclusive") > 0)
        await mq.delete(name)

    @pytest.mark.full
    async def test_a_policy_that_deletes_unused_queues_leaves_the_owner_s(
        self, rabbitmq: RabbitMQ, mq: AceMQ, queue: str
    ) -> None:
        owners, unused = f"acemq.owner.{queue}", f"{queue}-unused"

        def put_policy() -> None:
            rabbitmq.ctl("set_policy", queue, f"^({owners}|{unused})$", '{"expires": 200}', "--apply-to", "queues")

        def are_there() -> set[str]:
            return {owners, unused} & {row["name"] for row in rabbitmq.list_queues("name")}

        async with mq.consume(queue, int, lambda m: None, exclusive=True):
            await mq.declare(acemq.Topology().queue(unused, type="classic"))
            await asyncio.to_thread(put_policy)
            while unused in (there := await asyncio.to_thread(are_there)):
                pass
            assert there == {owners}
        await asyncio.to_thread(rabbitmq.ctl, "clear_policy", queue)

    @pytest.mark.full
    async def test_others_that_go_on_consuming_are_reported(
        self, url: str, mq: AceMQ, queue: str, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        from acemq.transports.rabbitmq import subscription

        monkeypatch.setattr(subscription, "REPORT_CONSUMERS_AFTER_SECONDS", 0.5)
        said: list[acemq.Diagnostic] = []
        async with (
            mq.consume(queue, int, lambda m: None),
            acemq.connect(url, on_diagnostic=said.append) as other,
            other.consume(queue, int, lambda m: None, exclusive=True) as consumer,
        ):
            await until(lambda: bool(said))
            assert (said[0].name, said[0].queue) == ("acemq.consumer.lost", queue)
            assert "other consumers" in said[0].message
            assert consumer.last_error is not None
            await asyncio.sleep(0.5)
            assert len(said) == 1

    async def test_the_owner_s_queue_is_exclusive_transient_and_gone_when_it_closes(
        self, mq: AceMQ, queue: str
    ) -> None:
        async with mq.consume(queue, int, lambda m: None, exclusive=True):
            assert await mq.exists(f"acemq.owner.{queue}")

        async def is_gone() -> bool:
            return not await mq.exists(f"acemq.owner.{queue}")

        await until_async(is_gone)

    async def test_a_queue_deleted_and_made_again_is_consumed_again_by_its_owner(
        self, mq: AceMQ, name: str, watched: Watched
    ) -> None:
        topology = acemq.Topology().queue(name, type="classic")
        await mq.declare(topology)
        async with mq.consume(name, int, watched.of("owner"), exclusive=True):
            await mq.delete(name)
            await mq.declare(topology)
            await mq.send(name, 1)
            await until(lambda: watched.handled("owner") == 1)
        for each in (name, f"{name}.dlq", f"{name}.parked"):
            await mq.delete(each)
