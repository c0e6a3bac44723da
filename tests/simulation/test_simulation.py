"""The fixed seeds keep all rules, and the simulation notices a product that does not."""

import os
import re
import subprocess
import sys
from dataclasses import replace

import pytest

from acemq import RoutingSlip
from acemq.core.consuming.idempotency import IdempotencyGuard
from acemq.core.consuming.outcomes import Case
from acemq.core.consuming.poison import PoisonDetector
from acemq.core.publishing.producer import Producer
from acemq.core.transport import ROUTED
from acemq.patterns.ordered import processor
from tests.simulation import checker
from tests.simulation.drawing import draw
from tests.simulation.memory import run
from tests.simulation.quotes import ROOT, missing_quotes
from tests.simulation.scenario import Event, Ordered, Pipeline, Queue, Scenario, Send
from tests.simulation.search import AWS, MESSAGES

SEEDS = range(50)


@pytest.mark.parametrize("seed", SEEDS)
def test_the_guarantees_hold(seed):
    if failure := MESSAGES.failure_of(seed):
        pytest.fail(failure, pytrace=False)


@pytest.mark.parametrize("seed", [1, 2, 4, 6, 7, 8, 86])
def test_the_guarantees_hold_on_aws(seed):
    if failure := AWS.failure_of(seed):
        pytest.fail(failure, pytrace=False)


def test_a_count_that_could_not_be_set_back_is_not_charged_to_the_message():
    events = (Event("failed_ack", times=25), Event("expire_leases", times=25), Event("slow_confirm", at=5.8))
    assert AWS.violations_of(Scenario(538, "aws", 1, (Queue("orders"),), (Send("orders", 0),), events)) == []


def test_offers_of_a_partition_do_not_hide_a_message_that_crashes_its_process():
    crashing = Send(flow="ledger", number=4, key="m", trouble="crash", times=1_000_000)
    ledger = Ordered(name="ledger", partitions=4, share=1)
    scenario = Scenario(363049890483, "memory", processes=1, flows=(ledger,), sends=(crashing,), events=())
    assert MESSAGES.violations_of(scenario) == []


def test_a_run_that_crashes_its_process_does_not_multiply_at_the_steps_before():
    crashing = Send(flow="orders", number=0, at=1, trouble="crash", times=1_000_000, stage=2)
    orders = Pipeline(name="orders", steps=("a", "b", "c"), concurrency=3)
    history = run(Scenario(0, "leased", processes=1, flows=(orders,), sends=(crashing,), events=()))
    # Only after two deliveries does a message wait for the others of its run.
    assert len(history.runs_of(crashing.label, stage=0)) <= 3


def test_a_good_message_that_had_to_wait_for_its_claim_can_finish_its_trial():
    sends = (
        Send(flow="orders", number=0, at=1.5, work_seconds=6),
        Send(flow="orders", number=2, at=8, trouble="crash", times=1_000_000, stage=1),
        Send(flow="orders", number=3, at=9, work_seconds=6),
    )
    orders = Pipeline(name="orders", is_idempotent=True)
    assert MESSAGES.violations_of(Scenario(8001870, "rabbitmq3", 1, (orders,), sends, events=())) == []


def test_a_message_that_waits_for_the_trial_of_another_is_not_blamed_for_its_lost_leases():
    flows = (Pipeline(name="orders", steps=("a", "b", "c", "d")), Queue(name="mails", concurrency=3))
    sends = (Send("orders", 1, at=2, work_seconds=2), Send("mails", 1, work_seconds=6, trouble="hang"))
    events = (Event("expire_leases", at=10, times=25),)
    assert MESSAGES.violations_of(Scenario(882574278106, "leased", 1, flows, sends, events)) == []


def test_a_message_of_the_head_queue_does_not_start_after_its_connection_was_lost():
    sends = (
        Send("flow0", 0, at=1.7),
        *(Send("flow0", number, work_seconds=seconds) for number, seconds in ((2, 2), (3, 2), (5, 6))),
        Send("flow0", 8, key="p", work_seconds=6),
    )
    events = (
        Event("stop", at=1.3, seconds=25),
        Event("cut", process=1, seconds=70, times=25),
        Event("kill", at=5.0, process=1, seconds=70),
    )
    flows = (Ordered(name="flow0", partitions=2, share=1),)
    assert MESSAGES.violations_of(Scenario(997087940821, "rabbitmq4", 2, flows, sends, events)) == []


def test_the_rules_quote_the_manual():
    assert missing_quotes(checker) == []


@pytest.mark.full
def test_a_seed_has_the_same_history_in_another_process():
    seeds = range(4)
    program = f"from tests.simulation.search import MESSAGES as m; print([m.run(m.draw(seed)) for seed in {seeds}])"
    environment = {**os.environ, "PYTHONHASHSEED": "1"}
    there = subprocess.run([sys.executable, "-c", program], cwd=ROOT, env=environment, capture_output=True, text=True)
    assert there.stdout == f"{[run(draw(seed)) for seed in seeds]}\n", there.stderr


# Deliberate faults


def drop_dead_letters(patch):
    publish_copy = Producer.publish_copy

    async def publish_others(producer, copy):
        return ROUTED if copy.routing_key.endswith(".dlq") else await publish_copy(producer, copy)

    patch.setattr(Producer, "publish_copy", publish_others)


def forget_successes(patch):
    patch.setattr(IdempotencyGuard, "_confirm", IdempotencyGuard._release)


def retry_at_the_end_of_the_partition(patch):
    patch.delitem(processor._KEEPS_PLACE, Case.RETRY)


def skip_the_second_step(patch):
    advance = RoutingSlip.advance
    patch.setattr(RoutingSlip, "advance", lambda slip: advance(advance(slip)) if slip.position == 0 else advance(slip))


def take_each_redelivery_for_a_crash(patch):
    patch.setattr(PoisonDetector, "is_over_limit", lambda detector, delivery: delivery.redelivered)


@pytest.mark.parametrize(
    ("rule", "fault", "concerns"),
    [
        (1, drop_dead_letters, lambda flow: True),
        (2, forget_successes, lambda flow: flow.is_idempotent),
        (3, retry_at_the_end_of_the_partition, lambda flow: isinstance(flow, Ordered)),
        (4, skip_the_second_step, lambda flow: isinstance(flow, Pipeline)),
        (5, take_each_redelivery_for_a_crash, lambda flow: True),
    ],
    ids=["lost", "repeated", "out_of_order", "step_skipped", "dead_lettered"],
)
def test_the_fixed_seeds_find_a_deliberate_fault(monkeypatch, rule, fault, concerns):
    fault(monkeypatch)
    # To save time, scenarios are left out that need a database or lack the faulty feature.
    scenarios = (each for each in map(draw, SEEDS) if any(map(concerns, each.flows)) and not each.has_database)
    assert any(violation.rule == rule for each in scenarios for violation in MESSAGES.violations_of(each))


def test_a_failure_shows_its_seed_and_the_smallest_scenario(monkeypatch):
    drop_dead_letters(monkeypatch)
    flows = (Queue("orders", prefetch=3), Ordered("ledger"))
    sends = (Send("orders", 0, at=1), Send("orders", 1, at=2, trouble="fatal"), Send("ledger", 0))
    scenario = Scenario(0, "leased", 2, flows, sends, (Event("cut", at=1),))
    failure = replace(MESSAGES, draw=lambda seed: replace(scenario, seed=seed)).failure_of(7)
    assert failure.startswith("Seed 7 breaks rule 1: orders/1 was confirmed, and is neither handled nor in a queue\n")
    source = re.search(r"^Scenario\(.*?^\)", failure, re.DOTALL | re.MULTILINE)[0]
    assert eval(source) == Scenario(7, flows=(Queue("orders"),), sends=(Send("orders", 1, trouble="fatal"),))
