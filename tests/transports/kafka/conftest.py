from __future__ import annotations

import secrets

import pytest

import acemq
from tests.transports.kafka.client import OtherProgram
from tests.transports.kafka.worker import Workers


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
async def mq(url):
    async with acemq.connect(url) as connection:
        yield connection


@pytest.fixture
def workers(url, tmp_path):
    started = Workers(url, tmp_path / "handled")
    yield started
    started.kill_all()
