"""Whatever happens to a worker at a commit under `once`, each row, message and child exists once."""

import asyncio
import json
import subprocess
import sys
from pathlib import Path

import pytest

from acemq.jobs import Place
from tests.jobs.databases import execute
from tests.jobs.once.bank import LABELS
from tests.jobs.once.conftest import on_each_database

pytestmark = [pytest.mark.full, pytest.mark.timeout(300)]
in_each_form = pytest.mark.parametrize("kind", ["async", "plain", "django"])


async def crashes(shop, kind, tmp_path, signal, *moments):
    """Run the workflows, check their effects, and return the number of workers that got the signal."""
    (folder := tmp_path / "reached").mkdir()
    command = [sys.executable, "-m", "tests.jobs.once.crashing", shop.url, kind, folder, signal, *moments]
    await asyncio.to_thread(subprocess.run, command, cwd=Path(__file__).parents[3], check=True)
    messages = [bytes(each).decode().strip('"') for each in execute(shop.url, "SELECT body FROM acemq_outbox")]
    children = [json.loads(each)["label"] for each in execute(shop.url, "SELECT payload FROM acemq_jobs")]
    assert shop.entries() == sorted(messages) == sorted(children) == sorted(LABELS)
    assert sorted(execute(shop.url, "SELECT task FROM acemq_jobs_done")) == ["gather", "sequence", "task"]
    assert [job.reason for job in (await shop.jobs.read.page(Place.DEAD)).rows] == ["compensated"]
    return sum(each.name.endswith(moments) for each in folder.iterdir())


@on_each_database
@in_each_form
async def test_workers_are_killed_before_and_after_each_commit(shop, kind, tmp_path):
    kills = await crashes(shop, kind, tmp_path, "SIGKILL", "before commit", "after commit")
    assert kills >= 2 * len(LABELS) - 1  # A kill in one parallel step may come just after the commit of the other.


@on_each_database
@in_each_form
async def test_a_worker_freezes_in_each_step_and_comes_back(shop, kind, tmp_path):
    """On SQLite, a frozen writer stops all others, so the worker freezes just before its transaction."""
    moment = "begin" if shop.url.startswith("sqlite") else "inside"
    assert await crashes(shop, kind, tmp_path, "SIGSTOP", moment) == len(LABELS)


@pytest.mark.parametrize("url", ["postgresql", "mariadb"], indirect=True)
@pytest.mark.parametrize("kind", ["async", "django"])
async def test_a_worker_freezes_between_its_record_and_its_commit(shop, kind, tmp_path):
    assert await crashes(shop, kind, tmp_path, "SIGSTOP", "before commit") == 1


@pytest.mark.parametrize("url", ["postgresql"], indirect=True)
@pytest.mark.parametrize("kind", ["async", "django"])
async def test_a_workflow_with_children_and_a_long_sleep_is_killed_at_each_await(shop, kind, tmp_path):
    (folder := tmp_path / "reached").mkdir()
    command = [sys.executable, "-m", "tests.jobs.once.subscription", shop.url, kind, folder]
    await asyncio.to_thread(subprocess.run, command, cwd=Path(__file__).parents[3], check=True)
    labels = ["apart", "bill", "joined", "open", "start"]
    messages = [bytes(each).decode().strip('"') for each in execute(shop.url, "SELECT body FROM acemq_outbox")]
    receipts = [json.loads(each)["label"] for each in execute(shop.url, "SELECT payload FROM acemq_jobs")]
    assert shop.entries() == sorted(messages) == sorted(receipts) == labels
    assert sorted(execute(shop.url, "SELECT task FROM acemq_jobs_done")) == ["apart", "flow", "joined"]
    kills = {each.name for each in folder.iterdir()}
    awaits = ["open", "start", "enqueue", "trial", "children", "bill"]
    assert kills >= {f"{side} await {each}" for side in ("before", "after") for each in awaits}
    # In Django, the last step commits with a block of the workflow.
    committers = ["apart", "bill" if kind == "async" else "flow", "joined", "open", "start"]
    assert kills >= {f"{each}, {side} commit" for side in ("before", "after") for each in committers}
    assert kills >= {"after insert in enqueue", "before settle in trial", "after settle in trial"}
