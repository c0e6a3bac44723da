from __future__ import annotations

import secrets

import pytest

from tests.transports.kafka.client import OtherProgram


@pytest.fixture
def other(kafka):
    """Another program on the cluster. The test's topics have its prefix, and are deleted afterwards."""
    program = OtherProgram(kafka.address, f"t{secrets.token_hex(4)}.")
    yield program
    program.delete_topics()


@pytest.fixture
def url(kafka, other):
    return f"{kafka.url}?prefix={other.prefix}&partitions=2&session_timeout=4"
