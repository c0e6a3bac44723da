from datetime import timedelta

import acemq
from acemq import Message, MovableClock, RetryPolicy, Topology


async def ship(message: Message[str]) -> None:
    raise ConnectionError("the carrier does not answer")


async def test_the_third_failure_dead_letters_the_order() -> None:
    clock = MovableClock()
    policy = RetryPolicy.fixed(3, timedelta(minutes=10))
    async with acemq.connect("memory://", clock=clock) as mq:
        await mq.declare(Topology().queue("orders"))
        async with mq.consume("orders", str, ship, retry=policy):
            await mq.send("orders", "o-1")
            await clock.advance(timedelta(minutes=19))
            assert (await mq.depth("orders.dlq")).ready == 0

            await clock.advance(timedelta(minutes=1))
            failed = await mq.pull("orders.dlq", str)

    assert failed is not None
    assert (failed.payload, failed.attempt) == ("o-1", 3)
    assert failed.failure is not None
    assert failed.failure.error_type == "builtins.ConnectionError"
