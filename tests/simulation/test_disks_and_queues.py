"""Full disks and deleted queues change no result, and each rule notices a product in which they do."""

import pytest

from acemq.app import outages
from acemq.engine.connection.health import HealthPart
from acemq.engine.connection.lost_queues import LostQueues
from acemq.patterns.outbox import publisher
from tests.simulation import disks_and_queues
from tests.simulation.disks_and_queues import DrawnDisksAndQueues
from tests.simulation.quotes import missing_quotes


@pytest.mark.parametrize("seed", [13, 15, *(pytest.param(each, marks=pytest.mark.full) for each in range(13))])
def test_the_results_are_those_of_a_calm_run(seed):
    if failure := DrawnDisksAndQueues().failure_of(seed):
        pytest.fail(failure, pytrace=False)


async def _decline(*_):
    return False


_FAULTS = {
    "handler is charged": (1, (outages, "full_disk_in", lambda _: None), ["handler_attempts", "healthy_messages"]),
    "record is charged": (15, (publisher, "is_outage", lambda _: False), ["outbox_records"]),
    "not declared": (13, (LostQueues, "_restore", _decline), ["queues_return", "work_goes_on"]),
    "not reported": (13, (LostQueues, "_note_loss", lambda *_, obstacle: None), ["losses_are_reported"]),
    "health is up": (13, (LostQueues, "_check", lambda _: HealthPart("lost queues", "up")), ["losses_are_reported"]),
}
"""A seed that meets the fault, the fault, and the rules that it breaks."""


@pytest.mark.full
@pytest.mark.parametrize(("seed", "fault", "rules"), _FAULTS.values(), ids=list(_FAULTS))
def test_a_fault_is_noticed(seed, fault, rules, monkeypatch):
    monkeypatch.setattr(*fault)
    failure = DrawnDisksAndQueues().failure_of(seed) or ""
    assert [rule for rule in rules if f"\n{rule}: " not in failure] == []


def test_the_rules_quote_the_manual():
    assert missing_quotes(disks_and_queues) == []
