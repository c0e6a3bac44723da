"""A drawn workflow has the same effects, at the same times, and the same result as one run without replays."""

import pytest

from tests.jobs.databases import DATABASES, new_database
from tests.simulation.quotes import missing_quotes
from tests.simulation.workflows import transactions
from tests.simulation.workflows.comparison import REPAIRS, check
from tests.simulation.workflows.years import check_years


@pytest.mark.parametrize("seed", [*range(4), *(pytest.param(each, marks=pytest.mark.full) for each in range(4, 100))])
async def test_a_drawn_workflow_takes_the_same_path_at_each_replay(seed):
    await check(seed)


async def test_a_drawn_workflow_commits_no_failed_attempt_of_a_step():
    await check(29)


@pytest.mark.full
@pytest.mark.parametrize("seed", range(100, 103))
@pytest.mark.parametrize("kind", ["sqlite", "postgresql", "mariadb", "redis"])
async def test_it_does_so_on_each_store(request, kind, seed):
    await check(seed, new_database(request, kind))


@pytest.mark.full
@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize("kind", DATABASES)
async def test_its_steps_with_once_write_once(request, kind, seed):
    await check(seed, new_database(request, kind), with_once=True)


def test_the_manual_promises_that():
    assert missing_quotes(transactions) == []


@pytest.mark.full
@pytest.mark.parametrize("kind", REPAIRS)
@pytest.mark.parametrize("seed", range(25))
async def test_a_repeated_step_changes_nothing_else_of_a_drawn_workflow(seed, kind):
    await check(seed, kind=kind)


@pytest.mark.parametrize("seed", [0, *(pytest.param(each, marks=pytest.mark.full) for each in range(1, 20))])
async def test_a_drawn_subscription_outlives_its_restarts_and_deploys(seed):
    await check_years(seed)
