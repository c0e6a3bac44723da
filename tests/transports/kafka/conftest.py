import secrets

import pytest
from sqlalchemy.ext.asyncio import create_async_engine

from tests.support.plain_connection import mq as mq
from tests.transports.kafka.client import OtherProgram
from tests.transports.kafka.worker import Workers


def pytest_itemcollected(item):
    if item.name.startswith("test_c111"):
        item.add_marker(pytest.mark.timeout(1_500))


@pytest.fixture
def other(kafka):
    """Another program on the cluster. The test's topics have its prefix, and are deleted afterwards."""
    program = OtherProgram(kafka.address, f"t{secrets.token_hex(4)}.")
    yield program
    program.delete_topics()


@pytest.fixture
def url(kafka, other):
    return f"{kafka.url}?prefix={other.prefix}&partitions=2&session_timeout=4"


@pytest.fixture
async def engine(tmp_path):
    made = create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/shop.db")
    yield made
    await made.dispose()


@pytest.fixture
def workers(url, tmp_path):
    started = Workers(url, tmp_path / "handled")
    yield started
    started.kill_all()


@pytest.fixture
def acemq_url(url):
    return url
