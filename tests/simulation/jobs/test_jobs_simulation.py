"""The fixed seeds keep all rules for jobs, and the simulation notices a product that does not."""

import os
import subprocess
import sys
from dataclasses import replace
from datetime import timedelta

import pytest
from msgspec import structs

from acemq import MemoryJobStore
from acemq.jobs import CancelReason, Overlap, Worker
from acemq.jobs.formats.ids import new_job_id
from acemq.jobs.values import Bury, JobClaim, Retry, Snooze, Succeed
from acemq.jobs.values.limits import COST_HEADER
from acemq.jobs.worker.handling.job_run import JobRun
from acemq.jobs.worker.sagas import run as saga_run
from acemq.jobs.worker.settling import death_hooks
from tests.simulation.jobs import checker
from tests.simulation.jobs.scenario import Event, Job, Scenario, Task
from tests.simulation.quotes import ROOT, missing_quotes
from tests.simulation.search import JOBS
from tests.support.tiers import full_after


@pytest.mark.parametrize("seed", full_after(14, JOBS.fixed_seeds))
def test_the_guarantees_hold(seed):
    if failure := JOBS.failure_of(seed):
        pytest.fail(failure, pytrace=False)


def test_a_heartbeat_does_not_hide_a_step_of_the_clock():
    scenario = Scenario(
        seed=891042313408,
        processes=3,
        concurrency=10,
        round_trip=0.3,
        tasks=(Task(name="task0", attempts=2, retry_seconds=6, has_max_age=True, is_renamed=True),),
        jobs=(
            Job(label="job0", task="task0", process=2, work_seconds=20),
            Job(label="job1", task="task0", at=6.0, trouble="deaf"),
        ),
        events=(
            Event(kind="requeue", at=1.3, process=1, seconds=0.5, call="fetch"),
            Event(kind="freeze", at=4.0, seconds=0.5, call="heartbeat", times=4, job="job1"),
            Event(kind="deploy", at=6.1, seconds=0.5, call="start", times=2, job="job1"),
            Event(kind="deploy", at=6.2, seconds=25, call="start", times=2, job="job0"),
            Event(kind="deploy", at=8.0, seconds=2, call="start", job="job0"),
            Event(kind="clock_ahead", at=8.3, seconds=25, call="start", times=4, job="job0"),
            Event(kind="kill_at_answer", at=8.3, process=1, seconds=2, call="start", job="job0"),
        ),
    )
    assert JOBS.violations_of(scenario) == []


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
    close = Worker.close
    patch.setattr(Worker, "close", lambda worker, timeout=None: close(worker, timedelta()))


def forget_to_replace(patch):
    def plain(job):
        return structs.replace(job, dedupe=job.dedupe and structs.replace(job.dedupe, replace=False))

    change_each(patch, "insert", plain)


def forget_steps_of_sagas(patch):
    answer(patch, "record_step", True)


def keep_the_key_open_without_a_result(patch):
    def without_key(end):
        is_empty = isinstance(end, Succeed) and end.result and b"null" in repr(end.result).encode()
        return structs.replace(end, completed=None) if is_empty else end

    change_each(patch, "settle", without_key)


def go_on_without_the_lease(patch):
    cancel = JobRun.cancel
    patch.setattr(JobRun, "cancel", lambda run, reason: reason is CancelReason.LEASE_LOST or cancel(run, reason))


def forget_priorities(patch):
    change_each(patch, "insert", lambda job: structs.replace(job, priority=0))


def miss_signals_during_a_run(patch):
    change_each(patch, "settle", lambda end: structs.replace(end, unless=()) if isinstance(end, Snooze) else end)


def forget_turns(patch):
    patch.setattr("acemq.jobs.stores.memory.subqueues.bisect_right", lambda turns, turn: 0)


def ignore_group_caps(patch):
    answer(patch, "cap_groups", True)


def ignore_costs(patch):
    change_each(patch, "insert", lambda job: structs.replace(job, headers={**job.headers, COST_HEADER: "1"}))


def ignore_holds(patch):
    answer(patch, "hold_group", None)


def has_group_rate(scenario):
    return any(task.has_group_rate for task in scenario.tasks)


def take_timeouts_for_failures(patch):
    patch.setattr(saga_run, "leaves_doubt", lambda error, is_fatal: False)


def ignore_the_causes_of_errors(patch):
    patch.setattr("acemq.core.unknown_outcomes.error_chain", lambda error: [error])


def look_back_only_a_second(patch):
    patch.setattr(death_hooks, "FIRST_LOOK_BACK", timedelta(seconds=1))


def give_each_hook_a_new_id(patch):
    patch.setattr(death_hooks, "derived_job_id", lambda key, at: new_job_id())


def has_hook(scenario):
    return any(task.has_hook for task in scenario.tasks)


def has_event(scenario, *kinds):
    return any(event.kind in kinds for event in scenario.events)


def has_trouble(scenario, *troubles):
    return any(job.trouble in troubles for job in scenario.jobs)


FAULTS = [
    (1, take_deaths_for_successes, lambda scenario: has_trouble(scenario, "fatal", "reject")),
    (2, retry_at_once, lambda scenario: has_trouble(scenario, "fail", "throttle")),
    (3, forget_locks, lambda scenario: any(job.lock for job in scenario.jobs)),
    (4, wait_for_one_dependency, lambda scenario: any(job.after[1:] for job in scenario.jobs)),
    (5, forget_steps, lambda scenario: any(task.steps for task in scenario.tasks)),
    (6, grant_each_claim, lambda scenario: any(task.is_idempotent for task in scenario.tasks)),
    (7, allow_each_overlap, lambda scenario: any(not each.may_overlap for each in scenario.schedules)),
    (8, ignore_pauses, lambda scenario: has_event(scenario, "pause")),
    (9, stop_without_a_drain, lambda scenario: has_event(scenario, "stop", "deploy")),
    (10, forget_to_replace, lambda scenario: any(task.dedupe == "debounce" for task in scenario.tasks)),
    (11, forget_steps_of_sagas, lambda scenario: any(task.saga_steps for task in scenario.tasks)),
    (6, keep_the_key_open_without_a_result, lambda scenario: any(task.returns_none for task in scenario.tasks)),
    (12, go_on_without_the_lease, lambda scenario: has_event(scenario, "cut", "freeze")),
    (13, forget_priorities, lambda scenario: any(job.priority for job in scenario.jobs)),
    (14, miss_signals_during_a_run, lambda scenario: has_event(scenario, "signal")),
    (15, forget_turns, lambda scenario: any(job.group for job in scenario.jobs)),
    (15, ignore_group_caps, lambda scenario: has_event(scenario, "cap_groups")),
    (11, take_timeouts_for_failures, lambda scenario: has_trouble(scenario, "hang")),
    (11, ignore_the_causes_of_errors, lambda scenario: has_trouble(scenario, "fail")),
    (16, look_back_only_a_second, has_hook),
    (16, give_each_hook_a_new_id, has_hook),
    (17, ignore_costs, has_group_rate),
    (17, ignore_holds, has_group_rate),
]
"""The rule that must find it, a fault, and the scenarios that can show it. The others are left out to save time."""


@pytest.mark.full
@pytest.mark.parametrize(("rule", "fault", "can_show_it"), FAULTS, ids=[fault.__name__ for _, fault, _ in FAULTS])
def test_the_fixed_seeds_find_a_deliberate_fault(monkeypatch, rule, fault, can_show_it):
    fault(monkeypatch)
    scenarios = filter(can_show_it, map(JOBS.draw, JOBS.fixed_seeds))
    assert any(violation.rule == rule for each in scenarios for violation in JOBS.violations_of_short(each))


def test_a_failure_shows_its_seed_and_the_smallest_scenario(monkeypatch):
    take_deaths_for_successes(monkeypatch)
    tasks = (Task("mail", attempts=2), Task("report"))
    jobs = (Job("job0", "report"), Job("job1", "mail", at=1, after=("job0",), trouble="fatal"))
    scenario = Scenario(processes=2, tasks=tasks, jobs=jobs, events=(Event("cut", at=3),))
    failure = replace(JOBS, draw=lambda seed: replace(scenario, seed=seed)).failure_of(7)
    assert 'make simulate ARGS="--of jobs --seed 7"' in failure
    source = failure[failure.index("Scenario(") : failure.index("\n)\n") + 2]
    assert eval(source) == Scenario(7, tasks=(Task("mail"),), jobs=(Job("job1", "mail", trouble="fatal"),))
