from datetime import timedelta

import pytest

from acemq import MemoryJobStore
from acemq.jobs import Jobs
from acemq.ops.processes import control
from tests.deck.shop import Shop, Visitor
from tests.support.urls import short_memory_url


@pytest.fixture
def one_process(monkeypatch):
    """The Deck waits for answers until its time is over. With one process, a test can end at that one's answer."""
    ask = control._ask

    async def until_answered(mq, request, kind, answers, wait, is_enough, *more, **options):
        def has_ended():
            return any(getattr(each, "outcome", "") != "begun" for each in answers.values())

        await ask(mq, request, kind, answers, timedelta(seconds=30), has_ended, *more, **options)

    monkeypatch.setattr(control, "_ask", until_answered)


url = pytest.fixture(short_memory_url)


@pytest.fixture
async def calm_shop(tmp_path, url, one_process):
    async with Shop(tmp_path, url).running() as shop:
        yield shop


@pytest.fixture
async def shop(calm_shop):
    await calm_shop.get_into_trouble()
    return calm_shop


@pytest.fixture
def amy(calm_shop):
    return Visitor(calm_shop.deck())


@pytest.fixture
async def jobs():
    async with Jobs(MemoryJobStore()) as jobs:
        yield jobs
