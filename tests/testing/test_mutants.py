"""Each mutant makes its scenario fail, and its scenario alone is asked."""

from datetime import timedelta

import pytest

from acemq.testing.conformance.runner import run_scenario, scenarios_of
from acemq.transports.memory import Profile
from tests.support.tiers import full_after
from tests.testing.mutants import MUTANTS, MutantConformance

SCENARIOS = scenarios_of(MutantConformance)


@pytest.mark.full
@pytest.mark.parametrize("id", MUTANTS)
def test_a_mutant_makes_its_scenario_fail(id: str) -> None:
    class Suite(MutantConformance):
        mutant = MUTANTS[id]
        lease = timedelta(seconds=30) if id != "C-120" else None
        profile = Profile.RABBITMQ if id == "C-120" else Profile.FULL

    which, body = SCENARIOS[id]
    assert run_scenario(Suite(), which, body).outcome == "failed"


@pytest.mark.parametrize("id", full_after(8, MUTANTS))
def test_without_its_defect_the_same_scenario_passes(id: str) -> None:
    class Suite(MutantConformance):
        lease = timedelta(seconds=30) if id != "C-120" else None
        profile = Profile.RABBITMQ if id == "C-120" else Profile.FULL

    which, body = SCENARIOS[id]
    result = run_scenario(Suite(), which, body)
    assert (result.outcome, result.reason) == ("passed", "")


def test_there_are_enough() -> None:
    assert len(MUTANTS) >= 25
    assert MUTANTS.keys() <= SCENARIOS.keys()
