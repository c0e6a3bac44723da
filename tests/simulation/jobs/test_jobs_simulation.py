"""The fixed seeds keep all rules for jobs, and the simulation notices a product that does not."""

import os
import subprocess
import sys
from dataclasses import replace
from datetime import timedelta

import pytest
from msgspec import structs

from acemq import MemoryJobStore
from acemq.jobs import Overlap, Worker
from acemq.jobs.values import Bury, JobClaim, Retry, Succeed
from tests.simulation.jobs import checker
from tests.simulation.jobs.scenario import Event, Job, Scenario, Task
from tests.simulation.quotes import ROOT, missing_quotes
from tests.simulation.search import JOBS

SEEDS = range(60)
HEARTBEAT_HIDES_CLOCK_STEP = 891042313408


@pytest.mark.parametrize("seed", [*SEEDS, HEARTBEAT_HIDES_CLOCK_STEP])
def test_the_guarantees_hold(seed):
    if failure := JOBS.failure_of(seed):
        pytest.fail(failure, pytrace=False)


def test_the_rules_quote_the_manual():
    assert missing_quotes(checker) == []


@pytest.mark.full
def test_a_seed_has_the_same_history_in_another_process():
    seeds = range(4)
    program = f"from tests.simulation.search import JOBS; print([JOBS.run(JOBS.draw(seed)) for seed in {seeds}])"
    environment = {**os.environ, "PYTHONHASHSEED": "1"}
    there = subprocess.run([sys.executable, "-c", program], cwd=ROOT, env=environment, capture_output=True, text=True)
    assert there.stdout == f"{[JOBS.run(JOBS.draw(seed)) for seed in seeds]}\n", there.stderr


# Deliberate faults


def change_each(patch, call, change):
    """Change each item of the batch that the store gets in this call."""
    original = getattr(MemoryJobStore, call)
    patch.setattr(MemoryJobStore, call, lambda store, batch, **more: original(store, list(map(change, batch)), **more))


def answer(patch, call, value):
    async def answering(*arguments, **options):
        return value

    patch.setattr(MemoryJobStore, call, answering)


def take_deaths_for_successes(patch):
    change_each(patch, "settle", lambda end: Succeed(job=end.job) if isinstance(end, Bury) else end)


def retry_at_once(patch):
    change_each(patch, "settle", lambda end: structs.replace(end, delay=timedelta()) if isinstance(end, Retry) else end)


def forget_locks(patch):
    change_each(patch, "insert", lambda job: structs.replace(job, lock=None))


def wait_for_one_dependency(patch):
    change_each(patch, "insert", lambda job: structs.replace(job, after=job.after[:1]))


def forget_steps(patch):
    answer(patch, "steps", {})


def grant_each_claim(patch):
    answer(patch, "claim", JobClaim("claimed"))


def allow_each_overlap(patch):
    tick = MemoryJobStore.tick
    patch.setattr(MemoryJobStore, "tick", lambda store, due: tick(store, structs.replace(due, overlap=Overlap.ALLOW)))


def ignore_pauses(patch):
    answer(patch, "pause", True)


def stop_without_a_drain(patch):
    drain = Worker.drain
    patch.setattr(Worker, "drain", lambda worker: drain(worker, timedelta()))


def forget_to_replace(patch):
    def plain(job):
        return structs.replace(job, dedupe=job.dedupe and structs.replace(job.dedupe, replace=False))

    change_each(patch, "insert", plain)


def forget_steps_of_sagas(patch):
    answer(patch, "record_step", True)


def has_event(scenario, *kinds):
    return any(event.kind in kinds for event in scenario.events)


def has_trouble(scenario, *troubles):
    return any(job.trouble in troubles for job in scenario.jobs)


FAULTS = {
    1: (take_deaths_for_successes, lambda scenario: has_trouble(scenario, "fatal", "reject")),
    2: (retry_at_once, lambda scenario: has_trouble(scenario, "fail", "throttle")),
    3: (forget_locks, lambda scenario: any(job.lock for job in scenario.jobs)),
    4: (wait_for_one_dependency, lambda scenario: any(job.after[1:] for job in scenario.jobs)),
    5: (forget_steps, lambda scenario: any(task.steps for task in scenario.tasks)),
    6: (grant_each_claim, lambda scenario: any(task.is_idempotent for task in scenario.tasks)),
    7: (allow_each_overlap, lambda scenario: any(not each.may_overlap for each in scenario.schedules)),
    8: (ignore_pauses, lambda scenario: has_event(scenario, "pause")),
    9: (stop_without_a_drain, lambda scenario: has_event(scenario, "stop", "deploy")),
    10: (forget_to_replace, lambda scenario: any(task.dedupe == "debounce" for task in scenario.tasks)),
    11: (forget_steps_of_sagas, lambda scenario: any(task.saga_steps for task in scenario.tasks)),
}
"""By rule: a fault, and the scenarios that can show it. The others are left out to save time."""


@pytest.mark.parametrize("rule", checker.RULES, ids=lambda rule: FAULTS[rule][0].__name__)
def test_the_fixed_seeds_find_a_deliberate_fault(monkeypatch, rule):
    fault, can_show_it = FAULTS[rule]
    fault(monkeypatch)
    scenarios = filter(can_show_it, map(JOBS.draw, SEEDS))
    assert any(violation.rule == rule for each in scenarios for violation in JOBS.violations_of(each))


def test_a_failure_shows_its_seed_and_the_smallest_scenario(monkeypatch):
    take_deaths_for_successes(monkeypatch)
    tasks = (Task("mail", attempts=2), Task("report"))
    jobs = (Job("job0", "report"), Job("job1", "mail", at=1, after=("job0",), trouble="fatal"))
    scenario = Scenario(processes=2, tasks=tasks, jobs=jobs, events=(Event("cut", at=3),))
    failure = replace(JOBS, draw=lambda seed: replace(scenario, seed=seed)).failure_of(7)
    assert 'make simulate ARGS="--of jobs --seed 7"' in failure
    source = failure[failure.index("Scenario(") : failure.index("\n)\n") + 2]
    assert eval(source) == Scenario(7, tasks=(Task("mail"),), jobs=(Job("job1", "mail", trouble="fatal"),))
