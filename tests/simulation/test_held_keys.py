"""Held keys in drawn runs, and in their event of the bad day."""

import re

import pytest

from tests.simulation.held_keys import DrawnHeldKeys, DrawnRun, HeldStage, simulate
from tests.simulation.memory.connection import connect
from tests.simulation.quotes import text_of
from tests.support.bad_day import BadDay, ledger_of


@pytest.mark.parametrize("seed", [3, *(pytest.param(seed, marks=pytest.mark.full) for seed in range(4, 14))])
def test_a_drawn_run_keeps_single_effects_and_the_order(seed):
    assert DrawnHeldKeys().failure_of(seed) is None


@pytest.mark.full
@pytest.mark.timeout(300)
@pytest.mark.parametrize(("broker", "concurrency"), [("rabbitmq4", None), ("leased", 16)])
def test_five_of_a_thousand_accounts_fail_for_ten_minutes(broker, concurrency):
    async def play(world):
        async with connect(world, "sender") as mq:
            stage = HeldStage(world, await ledger_of(mq).declare(), concurrency=concurrency)
            # At 4 a second, each poll of a writer that waits for the simulated file would meet the next message.
            day = BadDay(stage, rate=4.3, keys=1_000)
            return [str(figure) for figure in await day.run(lambda: day.failing_keys(600)) if not figure.holds]

    assert simulate(1, broker, play) == []


def test_the_check_quotes_the_manual():
    page = text_of("held-keys.md")
    assert [quote in page for quote in re.findall('"(.+)"', DrawnRun._faults.__doc__)] == [True, True]
