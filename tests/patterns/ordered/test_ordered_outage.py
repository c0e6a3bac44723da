"""A halt ends when its cause does, and `retry=` sets the attempts before it."""

import asyncio
from datetime import timedelta

import pytest

from acemq import AceMQ, App, CapabilityError, ConfigurationError, FatalError, Message, PartitionFailure, RetryPolicy
from acemq.app import program_of
from acemq.cli.run.limits import LimitWatch
from acemq.core.clock import sleep
from acemq.testing import MessageHarness
from acemq.transports.memory import Profile
from tests.support.waiting import until


class Service:
    """Consumes two messages of one key. The first fails while there is an `error`."""

    def __init__(self, h):
        self.h, self.error, self.seconds = h, OSError("away"), 0
        self.tries, self.done = [], []

    async def apply(self, number: int):
        if number == 1:
            self.tries.append(round(self.h.clock.monotonic()))
            await sleep(self.h.clock, self.seconds)
            if self.error:
                raise self.error
        self.done.append(number)

    async def start(self, mode=None, **options):
        described = self.h.mq.ordered("ledger", int).partitions(1).keyed_by(lambda _: "a")
        ledger = await (described.on_failure(mode) if mode else described).declare()
        await ledger.send_many([1, 2])
        self.consumer = await ledger.consume(self.apply, **options)
        await self.h.run_until_idle(60)
        return ledger


@pytest.fixture
async def h(request):
    async with MessageHarness(**{"profile": Profile.RABBITMQ, **getattr(request, "param", {})}) as h:
        yield h


@pytest.fixture
def service(h):
    return Service(h)


@pytest.mark.parametrize("options", [{}, {"hold": 30}, {"concurrency": 4}], ids=str)
async def test_a_halted_partition_tries_again_with_growing_pauses_and_alerts_once(h, service, options, caplog):
    caplog.set_level("INFO", "acemq")
    ledger = await service.start(**options)
    since = ledger.halted_partitions[0].since
    assert service.tries == [0, 1, 2]
    await h.advance(200)
    assert service.tries[3:] == [7, 17, 37, 77, 117, 157, 197]
    halt = ledger.halted_partitions[0]
    assert (halt.since, halt.attempts, halt.is_retried, ledger.counters.halted) == (since, 10, True, 1)
    service.error = None
    await h.advance(60)
    assert (service.done, ledger.halted_partitions) == ([1, 2], {})
    assert caplog.messages.count("partition 0 of 'ledger' is no longer halted") == 1


@pytest.mark.parametrize(("h", "mode"), [({}, PartitionFailure.STOP), ({"interop": True}, None)], indirect=["h"])
async def test_on_failure_and_interop_wait_for_an_operator(h, service, mode):
    await service.start(mode)
    await h.advance(70)
    assert service.tries == [0, 1, 2]


@pytest.mark.parametrize(("payload", "crashes"), [("no number", 0), (2, 15)])
async def test_an_unreadable_body_and_a_suspected_crash_wait_for_an_operator(h, service, payload, crashes):
    ledger = await h.mq.ordered("ledger", int).partitions(1).declare()
    await h.mq.send("ledger.0", payload)
    for _ in range(crashes):
        await (await h.mq.pull("ledger.0", int)).release()
    await ledger.consume(service.apply)
    await h.advance(70)
    assert (service.done, [halt.is_retried for halt in ledger.halted_partitions.values()]) == ([], [False])


async def test_a_fatal_error_ends_the_tries_and_alerts_again(h, service):
    ledger = await service.start()
    service.error = FatalError("closed")
    await h.advance(70)
    assert (service.tries, ledger.halted_partitions[0].is_retried, ledger.counters.halted) == ([0, 1, 2, 7], False, 2)


@pytest.mark.parametrize(
    ("retry", "tries", "is_retried"),
    [
        (RetryPolicy.delays(3, 30), [0, 3, 33], True),
        (RetryPolicy.fixed(9, 2).give_up_after(3), [0, 2, 4], True),
        (RetryPolicy.fixed(9, 2).except_for(OSError), [0], False),
    ],
)
async def test_a_policy_sets_the_attempts_before_the_halt(h, service, retry, tries, is_retried):
    ledger = await service.start(retry=retry)
    assert (service.tries, service.done, ledger.halted_partitions[0].is_retried) == (tries, [], is_retried)
    assert not [queue for queue in h.broker.queues if "retry" in queue]


async def test_a_skip_during_a_try_waits_for_its_failure_and_keeps_the_attempt(h, service):
    ledger = await service.start()
    service.seconds = 2
    await h.advance(6)
    skipping = asyncio.ensure_future(ledger.skip(0))
    await h.advance(2)
    (dead,) = await h.dead_letters("ledger", int)
    assert (dead.id, dead.attempt, service.done) == (skipping.result(), 4, [2])


async def test_a_skip_during_a_try_that_succeeds_skips_nothing(h, service):
    ledger = await service.start()
    service.seconds, service.error = 2, None
    await h.advance(6)
    with pytest.raises(ConfigurationError, match="is not halted"):
        await asyncio.gather(ledger.skip(0), h.advance(2))
    await h.run_until_idle()
    assert (service.done, ledger.counters.skipped) == ([1, 2], 0)


async def test_a_paused_partition_tries_nothing_and_its_message_can_be_skipped(h, service):
    ledger = await service.start()
    service.consumer.pause()
    await h.advance(20)
    await ledger.skip(0)
    assert service.tries == [0, 1, 2]


@pytest.mark.parametrize("h", [{"profile": Profile.AWS}], indirect=True)
async def test_orderly_restarts_on_sqs_do_not_look_like_crashes(h, service):
    ledger = await service.start()
    await service.consumer.close()
    for _ in range(17):
        async with ledger.consume(service.apply, retry=RetryPolicy.none()):
            await h.advance(2)
            assert ledger.halted_partitions[0].error == "away"
    await h.mq.purge("ledger.0.head")  # only the mark explains the count
    async with ledger.consume(service.apply):
        await h.advance(2)
        assert "as after crashes" in ledger.halted_partitions[0].error


async def test_a_wait_that_the_broker_cannot_keep_is_refused(service):
    with pytest.raises(CapabilityError, match=r"retry= with a wait of 1:00:00.*Wait for less"):
        await service.start(retry=RetryPolicy.fixed(2, timedelta(hours=1)))


@pytest.mark.parametrize("direction", [1, -1])
def test_retry_beside_on_failure_is_refused_in_either_order(direction):
    ledger = App("memory://").ordered("ledger", int)
    first, second = [
        lambda: ledger.on_failure(PartitionFailure.STOP, attempts=3),
        lambda: ledger.consume(retry=RetryPolicy.none())(Service(None).apply),
    ][::direction]
    first()
    with pytest.raises(ConfigurationError, match=r"retry= and on_failure\(\) both"):
        second()


async def test_max_jobs_waits_until_a_message_has_had_its_attempts():
    app, attempts = App("memory://"), []
    ledger = app.ordered("ledger", int).partitions(1).keyed_by(str).on_failure(PartitionFailure.SKIP)

    @ledger.consume()
    async def apply(message: Message[int]):
        if message.payload == 2:
            attempts.append(message.attempt)
            raise OSError("away")

    run = program_of(app).start_on(AceMQ("memory://"))
    await run.started()
    await ledger.send_many([1, 2])
    await until(lambda: attempts)
    await LimitWatch(run, max_jobs=1, max_memory=None, is_only_process=True).reached()
    run.stop()
    await run.ended()
    assert attempts == [1, 2, 3]
