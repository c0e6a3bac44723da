"""A changed copy that a statement drops does not pass silently. Warnings are errors here, so others give none."""

from dataclasses import dataclass
from functools import reduce

import pytest

import acemq
from acemq import ConfigurationError, RetryPolicy, Routes, Saga, Topology


async def double(number: int) -> int:
    return 2 * number


@dataclass
class Placed:
    id: str


@pytest.fixture
def mq():
    return acemq.AceMQ("memory://")


def test_a_dropped_copy_warns_at_its_line(mq):
    ledger, options = mq.ordered("ledger", str), {"dead_letter": True}
    with pytest.warns(RuntimeWarning, match="returns a changed copy") as warned:  # noqa: PT031
        ledger.partitions(8)
        ledger.keyed_by(str.lower).sharing(2 if options else 3)
        mq.replay("orders.dlq").at_rate(5)
        mq.pipeline("fulfil", int).step("double", double)
        Topology().queue("orders", **options)
        (
            Topology()
            .queue("orders")  # on several lines
            .exchange("events")
        )
        RetryPolicy.none().with_jitter(0.1)
        Routes().event(Placed)
        Saga("place", int).step("double", double)
    assert [str(each.message).partition("(")[0] for each in warned] == [
        *("Ordered.partitions", "Ordered.sharing", "Replay.at_rate", "Pipeline.step"),
        *("Topology.queue", "Topology.exchange", "RetryPolicy.with_jitter", "Routes.event", "Saga.step"),
    ]
    assert {each.filename for each in warned} == {__file__}


async def test_a_replay_does_not_run_without_its_filter_or_target():
    async with acemq.connect("memory://") as mq:
        for replay in (mq.replay("orders.dlq"), mq.blocking.replay("orders.dlq")):
            with pytest.raises(ConfigurationError, match=r"keep the result: x = x\.where"):
                replay.where(bool)
            with pytest.raises(ConfigurationError, match=r"keep the result: x = x\.into"):
                replay.into("repair")


async def test_a_replay_that_is_never_run_warns_at_its_line():
    async with acemq.connect("memory://") as mq:
        for each in (mq, mq.blocking):
            with pytest.warns(RuntimeWarning, match=r"has replayed nothing; write .*\.run\(\)") as warned:
                each.replay("orders.dlq")
            assert [warning.filename for warning in warned] == [__file__]


def test_a_lost_filter_is_refused_also_within_a_dropped_chain(mq):
    with pytest.raises(ConfigurationError, match="changed copy"):
        mq.replay("orders.dlq").where(bool).in_batches(10)


def test_a_copy_that_is_kept_passed_on_or_not_needed_gives_no_alarm(mq):
    replay, kept = mq.replay("orders.dlq"), []
    unneeded = replay.where(bool)
    del unneeded
    _ = replay.where(bool).at_rate(5)
    kept.append(replay.where(bool))
    kept.extend(map(replay.where, [bool, bool]))
    kept.append(reduce(Topology.queue, ["a", "b"], Topology()))
    (lambda: replay.where(bool))()
    assert len(kept) == 4


def test_the_patterns_of_an_app_change_themselves_without_an_alarm():
    app = acemq.App("memory://")
    ledger, fulfil = app.ordered("ledger", str), app.pipeline("fulfil", int)
    ledger.partitions(8)
    fulfil.step("double", double)
