"""A consumer keeps its messages while its event loop is slow, and loses them when the loop hangs."""

import asyncio

import pytest

import acemq
from acemq import Topology
from acemq.core.lease_standby import is_standby_thread
from tests.support.blocked_loop import clock as clock
from tests.support.waiting import until

LEASE_SECONDS = 60


@pytest.fixture
def cancelled_after(clock, tmp_path):
    """Returns how many handlers are cancelled. Each blocks for the given seconds, with a turn of the loop between."""

    async def cancelled_after(blocks, *, handlers):
        has_blocked, cancelled = [], []
        all_have_begun, may_end = asyncio.Barrier(handlers), asyncio.Event()

        async def handle(message):
            await all_have_begun.wait()
            for seconds in blocks:
                await asyncio.sleep(0)
                clock.block(seconds)
            has_blocked.append(message)
            try:
                await may_end.wait()
            except asyncio.CancelledError:
                cancelled.append(message)
                raise

        async with acemq.connect(f"sqlite:///{tmp_path}/mq.db?lease={LEASE_SECONDS}", clock=clock) as mq:
            await mq.declare(Topology().queue("q"))
            await mq.send_many("q", range(handlers))
            async with mq.consume("q", int, handle, concurrency=handlers, prefetch=handlers):
                await until(lambda: len(has_blocked) == handlers)
                await clock.advance(0)
                may_end.set()
        return len(cancelled)

    return cancelled_after


async def test_handlers_that_together_block_one_turn_for_longer_than_a_lease_keep_their_messages(cancelled_after):
    assert await cancelled_after([20], handlers=6) == 0


async def test_a_handler_that_blocks_again_and_again_keeps_its_message_with_one_warning(cancelled_after, caplog):
    assert await cancelled_after([40, 40, 40, 5], handlers=1) == 0
    assert caplog.text.count("renewed on an extra one") == 1


async def test_a_handler_that_blocks_for_a_whole_lease_loses_its_message(cancelled_after):
    assert await cancelled_after([10, LEASE_SECONDS + 5], handlers=1) == 1


async def test_the_standby_would_give_up_a_silent_connection_in_time_for_another_try(cancelled_after, monkeypatch):
    limits, wait_for = [], asyncio.wait_for

    def noting_limit(call, timeout):
        if is_standby_thread():
            limits.append(timeout)
        return wait_for(call, timeout)

    monkeypatch.setattr(asyncio, "wait_for", noting_limit)
    await cancelled_after([40, 5], handlers=1)
    assert max(limits) <= LEASE_SECONDS / 4
