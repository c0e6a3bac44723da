"""Loads frozen data into a store, and upgrades it as an operator does."""

import asyncio

import pytest
from typer.testing import CliRunner

from acemq.cli.commands import app as commands
from tests.jobs.databases import DATABASES
from tests.stored import DATA, dumps, since
from tests.support.tiers import full_after

STORES = (*DATABASES, "redis")


def written_since(release, kinds=STORES):
    """Give the test the `url` of the data of each of these stores, from this release on."""
    on_sqlite = [f"sqlite-{each}" for each in since(release)]
    on_servers = [f"{kind}-{each}" for each in since(release) for kind in kinds if kind != "sqlite"]
    cases = [each for each in on_sqlite + on_servers if each != "redis-first"]
    return pytest.mark.parametrize("written", full_after(len(on_sqlite), cases))


def load(written, url):
    kind, release = written.split("-")
    dumps.load(kind, url, (DATA / release / dumps.FILES[kind]).read_text("utf-8"))


def create_tables(url):
    for command in ("create", "check"):
        done = CliRunner().invoke(commands, ["tables", command, "--database", url, "--timeout", "30s"])
        assert done.exit_code == 0, done.output


async def take_all(mq, queue, kind):
    """Take the messages that are due."""
    messages = await mq.pull_many(queue, kind, most=100)
    await asyncio.gather(*(each.accept() for each in messages))
    return messages
