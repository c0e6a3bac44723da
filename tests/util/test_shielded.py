"""Waiting for work that a cancellation of the caller does not reach."""

import asyncio
import gc
import weakref

import pytest

import acemq
from acemq._util.aio import shielded
from acemq.core.transport import NotConnected
from tests.services.server import free_ports
from tests.support.leftovers import nothing_left_behind  # noqa: F401


async def turns() -> None:
    for _ in range(3):
        await asyncio.sleep(0)


async def test_the_caller_gets_the_result_the_failure_or_the_cancellation_of_the_work() -> None:
    works = [asyncio.Future() for _ in range(3)]
    returns, fails, is_cancelled = map(shielded, works)
    works[0].set_result(7)
    works[1].set_exception(KeyError("a bug"))
    works[2].cancel()

    assert await returns == 7
    with pytest.raises(KeyError):
        await fails
    with pytest.raises(asyncio.CancelledError):
        await is_cancelled


async def test_the_work_goes_on_for_others_and_keeps_nothing_of_a_caller_that_left() -> None:
    work = asyncio.Future()
    leaves, stays = shielded(work), shielded(work)
    leaves.cancel()
    left = weakref.ref(leaves)
    del leaves
    await turns()
    assert left() is None

    work.set_result(7)
    assert await stays == 7


@pytest.mark.parametrize("in_the_same_turn", [True, False])
@pytest.mark.parametrize(("error", "is_logged"), [(NotConnected("closed"), False), (KeyError("a bug"), True)])
async def test_of_the_failures_that_no_caller_sees_only_a_bug_is_logged_and_once(
    error: Exception, is_logged: bool, in_the_same_turn: bool, caplog: pytest.LogCaptureFixture
) -> None:
    work = asyncio.Future()
    for _ in range(1 if in_the_same_turn else 2):
        shielded(work).cancel()
    if not in_the_same_turn:
        await turns()
    work.set_exception(error)
    del work
    await turns()
    gc.collect()

    assert [record.exc_info[1] for record in caplog.records] == [error] * is_logged
    caplog.clear()


async def test_a_stop_while_the_broker_is_away_reports_nothing(caplog: pytest.LogCaptureFixture) -> None:
    async with acemq.connect(f"amqp://guest:guest@127.0.0.1:{free_ports(1)[0]}/", wait=False) as mq:
        await mq.declare(acemq.Topology().queue("orders"))
        await turns()
    await turns()

    assert [record.getMessage() for record in caplog.records if record.levelname == "ERROR"] == []
