"""Runs `acemq jobs` on a database of the test's own."""

import asyncio

import pytest
from typer.testing import CliRunner

from acemq import DbJobStore
from acemq.cli.commands import app
from acemq.jobs import Jobs
from tests.cli.conftest import Ended


async def run(*words):
    result = await asyncio.to_thread(CliRunner().invoke, app, ("jobs", *words), catch_exceptions=False)
    return Ended(result.exit_code, result.stdout, result.stderr)


@pytest.fixture
async def jobs(tmp_path, monkeypatch):
    monkeypatch.setenv("ACEMQ_DATABASE_URL", url := f"sqlite:///{tmp_path}/jobs.db")
    async with Jobs(DbJobStore(url)) as jobs:
        yield jobs
