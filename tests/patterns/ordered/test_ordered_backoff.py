"""`retry=` sets the attempts of an ordered queue, and `on_failure` what follows the last one."""

import pytest

from acemq import App, ConfigurationError, PartitionFailure, RetryPolicy
from acemq.testing import MessageHarness

GROWING = RetryPolicy.exponential(4, first=10).with_jitter(0)


def bank(mode):
    app, calls = App(), []
    queue = app.ordered("settlements", str).keyed_by(lambda text: "one key").on_failure(mode)

    @queue.consume(retry=GROWING)
    async def settle(text: str) -> None:
        calls.append(text)
        if text == "bad":
            raise ConnectionError("the bank is away")

    return app, queue, calls


async def test_a_message_is_skipped_after_growing_waits():
    app, queue, calls = bank(PartitionFailure.SKIP)
    async with MessageHarness(app) as harness:
        await queue.send_many(["bad", "good"])
        counts = []
        for seconds in (9, 2, 18, 2, 38, 2):
            await harness.advance(seconds)
            counts.append(len(calls))
        assert counts == [1, 2, 2, 3, 3, 5]
        assert calls[-1] == "good"
        assert [each.payload for each in await harness.dead_letters("settlements", str)] == ["bad"]


async def test_with_stop_the_halt_after_growing_waits_needs_an_operator():
    app, queue, calls = bank(PartitionFailure.STOP)
    async with MessageHarness(app) as harness:
        await queue.send_many(["bad", "good"])
        await harness.advance(600)
        assert calls == ["bad"] * 4
        assert len((await queue.declared()).halted_partitions) == 1


@pytest.mark.parametrize("handler_first", [False, True])
@pytest.mark.parametrize(
    ("mode", "options"),
    [
        (PartitionFailure.SKIP, {"attempts": 3}),
        (PartitionFailure.STOP, {"delay": 1}),
        (PartitionFailure.RETRY_IN_PLACE, {}),
    ],
)
def test_attempts_that_are_set_twice_are_refused_even_if_they_are_the_defaults(mode, options, handler_first):
    queue = App().ordered("settlements", str)

    async def settle(text: str) -> None: ...

    steps = [lambda: queue.on_failure(mode, **options), lambda: queue.consume(retry=GROWING)(settle)]
    first, second = reversed(steps) if handler_first else steps
    first()
    with pytest.raises(ConfigurationError, match="both set the attempts"):
        second()
