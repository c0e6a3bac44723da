import logging

import pytest

import acemq
from tests.control.ledger import Ledger
from tests.support.urls import short_memory_url


@pytest.fixture(autouse=True)
def no_settings(monkeypatch, caplog):
    for variable in ("ACEMQ_CONTROL", "ACEMQ_JOBS_URL", "ACEMQ_DATABASE_URL", "ACEMQ_OPERATOR"):
        monkeypatch.delenv(variable, raising=False)
    caplog.set_level(logging.INFO, "acemq.audit")


url = pytest.fixture(short_memory_url)


@pytest.fixture
async def mq(url):
    """The connection of an operator."""
    async with acemq.connect(url) as mq:
        yield mq


@pytest.fixture
async def ledger(tmp_path, url):
    async with Ledger(tmp_path, url, control="all").running() as ledger:
        yield ledger
