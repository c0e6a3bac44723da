"""The fetch on PostgreSQL lists few jobs of each task, and still takes exactly the first ones."""

import json
import random
from collections import Counter

import pytest

from acemq.jobs.stores.sql.groups import TURNS, turn_of
from acemq.jobs.stores.sql.postgresql_fetch import Depths
from acemq.jobs.values import GROUP_HEADER, Rate, StartPermit, TaskLimits
from acemq.testing.conformance.jobs.bench import DAY, HEARTBEAT_TIMEOUT, MINUTE

TASKS = [f"t{number}" for number in range(10)]
MOST = 100


@pytest.fixture
async def bench(postgres_url, opened):
    return await opened(postgres_url)


@pytest.fixture
def depths(monkeypatch):
    """The depths that each fetch has asked for."""
    asked = []
    to_text = Depths.to_text

    def noting(self, most):
        text = to_text(self, most)
        asked.append(json.loads(text))
        return text

    monkeypatch.setattr(Depths, "to_text", noting)
    return asked


def draw_jobs(bench, seed, groups):
    """Phases of one task and of all tasks follow each other, so that the guesses fail."""
    draw = random.Random(seed)
    jobs = []
    for _ in range(8):
        tasks = draw.sample(TASKS, draw.choice([1, 2, 10]))
        for _ in range(150):
            headers = {GROUP_HEADER: f"tenant {draw.randrange(groups)}"} if groups else {}
            jobs.append(bench.job(task=draw.choice(tasks), priority=int(draw.random() < 0.2), headers=headers))
    return jobs


def first_of(jobs, cursors):
    """Return the next fetch: by priority, one job of each group in turn, and a group's jobs by age."""
    rounds = Counter()

    def place(job):
        rounds[job.priority, job.group] += 1
        return -job.priority, rounds[job.priority, job.group], (turn_of(job.group) - cursors[job.priority] - 1) % TURNS

    return sorted(jobs, key=place)[:MOST]


@pytest.mark.parametrize("groups", [0, 4, 400])
async def test_each_fetch_takes_the_first_jobs_of_all_tasks_whatever_the_last_one_took(bench, depths, groups):
    left = draw_jobs(bench, groups, groups)
    await bench.insert(*left)
    cursors = dict.fromkeys((0, 1), bench.store._runner.turns.start)
    while left:
        expected = first_of(left, cursors)
        assert await bench.fetch_ids(MOST, tasks=TASKS) == [job.id for job in expected]
        cursors |= {job.priority: turn_of(job.group) for job in expected}
        left = [job for job in left if job not in expected]
    assert any(depth < MOST / 2 for each in depths for depth in each.values())


@pytest.mark.parametrize("has_groups", [False, True])
async def test_a_fetch_from_ten_tasks_lists_little_more_than_it_takes(bench, depths, has_groups):
    headers = [{GROUP_HEADER: f"tenant {number}"} if has_groups else {} for number in range(1_000)]
    await bench.insert(*(bench.job(task=TASKS[number % 10], headers=each) for number, each in enumerate(headers)))
    for _ in range(4):
        assert len(await bench.fetch(MOST, tasks=TASKS)) == MOST
    assert len(depths[-1]) == 10
    assert sum(depths[-1].values()) < 3 * MOST


async def test_a_permit_starts_no_job_whose_group_rate_must_count_it(bench):
    tenant = {GROUP_HEADER: "tenant"}
    await bench.insert(*(bench.job(task=task, headers=tenant) for task in ("plain", "rated") * 2))
    limits = frozenset(TaskLimits(task, 3, DAY, False) for task in ("plain", "rated"))
    permit = StartPermit(heartbeat_at=(await bench.heartbeat()).now, lease=HEARTBEAT_TIMEOUT, tasks=limits)
    request = {"tasks": ("plain", "rated"), "group_rates": {"rated": Rate(5, per=MINUTE)}, "start": permit}
    for _ in range(2):  # The first fetch of a queue with groups is a general one.
        assert {job.task: job.is_started for job in await bench.fetch(2, **request)} == {"plain": True, "rated": False}
