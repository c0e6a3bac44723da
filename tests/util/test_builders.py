"""A changed copy that a statement drops does not pass silently."""

from dataclasses import dataclass
from functools import reduce

import pytest

import acemq
from acemq import ConfigurationError, Topology
from tests.support.handlers import double


@dataclass
class Placed:
    id: str


@pytest.fixture
def mq():
    return acemq.AceMQ("memory://")


@pytest.mark.parametrize(
    ("statement", "method"),
    [
        ("ledger.partitions(8)", "Ordered.partitions"),
        ("ledger.keyed_by(str.lower).sharing(2 if options else 3)", "Ordered.sharing"),
        ("mq.replay('orders.dlq').at_rate(5)", "Replay.at_rate"),
        ("mq.pipeline('fulfil', int).step('double', double)", "Pipeline.step"),
        ("Topology().queue('orders', **options)", "Topology.queue"),
        ("(Topology()\n.queue('orders')\n.exchange('events'))", "Topology.exchange"),
        ("RetryPolicy.none().with_jitter(0.1)", "RetryPolicy.with_jitter"),
        ("Routes().event(Placed)", "Routes.event"),
        ("Saga('place', int).step('double', double)", "Saga.step"),
    ],
)
def test_a_statement_that_drops_a_copy_is_refused(mq, statement, method):
    names = {"mq": mq, "ledger": mq.ordered("ledger", str), "options": {"dead_letter": True}}
    with pytest.raises(ConfigurationError, match=rf"{method}\(\) returns a changed copy"):
        exec(statement, {**vars(acemq), "double": double, "Placed": Placed, "Routes": acemq.Routes, **names})


@pytest.mark.parametrize("line", ["replay.where(bool)", "replay.into('repair')", "replay.where(bool).at_rate(5)"])
def test_the_prompt_does_not_lose_the_filter_or_target_of_a_replay(mq, line):
    with pytest.raises(ConfigurationError, match="changed copy"):
        exec(compile(line, "<stdin>", "single"), {"replay": mq.replay("orders.dlq")})


def test_the_prompt_shows_other_copies(mq, capsys):
    for line in ("acemq.RetryPolicy.none().with_jitter(0.1)", "kept = replay.where(bool); kept.at_rate(5)"):
        exec(compile(line, "<stdin>", "single"), {"acemq": acemq, "replay": mq.replay("orders.dlq")})
    assert [line.partition("(")[0] for line in capsys.readouterr().out.splitlines()] == ["RetryPolicy", "Replay"]


async def test_a_replay_does_not_run_without_its_filter_or_target():
    async with acemq.connect("memory://") as mq:
        for replay in (mq.replay("orders.dlq"), mq.blocking.replay("orders.dlq")):
            with pytest.raises(ConfigurationError, match=r"keep the result: x = x\.where"):
                replay.where(bool)
            with pytest.raises(ConfigurationError, match=r"keep the result: x = x\.into"):
                replay.into("repair")


async def test_a_replay_that_is_never_run_is_refused():
    async with acemq.connect("memory://") as mq:
        for each in (mq, mq.blocking):
            with pytest.raises(ConfigurationError, match=r"has replayed nothing; write .*\.run\(\)"):
                each.replay("orders.dlq")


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
