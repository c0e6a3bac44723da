"""Drawn workflows with children keep their rules, and the rules notice a product that does not."""

import pytest

from acemq import MemoryJobStore
from acemq.jobs.tasks.children import Children
from acemq.jobs.values import JobStatus
from acemq.jobs.worker.workflow.child_jobs import AwaitedJobs
from tests.simulation.jobs import families
from tests.simulation.quotes import missing_quotes
from tests.support.tiers import full_after

SEEDS = range(20)


@pytest.mark.parametrize("seed", full_after(2, SEEDS))
def test_the_guarantees_hold(seed):
    assert families.violations_of(seed) == []


def test_the_rules_quote_the_manual():
    assert missing_quotes(families) == []


async def leave_grandchildren(children, job, ids_of=Children.ids_of):
    return [] if isinstance(job, JobStatus) else await ids_of(children, job)


async def count_one_as_left(store, job_id):
    return 1, 1


@pytest.mark.full
@pytest.mark.parametrize(
    ("owner", "name", "fault", "text"),
    [
        (AwaitedJobs, "_result_of", lambda jobs, handle: None, "has got"),
        (Children, "ids_of", leave_grandchildren, "has run after the cancel"),
        (MemoryJobStore, "count_dependencies", count_one_as_left, "last update"),
    ],
)
def test_the_seeds_find_a_deliberate_fault(monkeypatch, owner, name, fault, text):
    monkeypatch.setattr(owner, name, fault)
    assert any(text in each for seed in SEEDS for each in families.violations_of(seed))
