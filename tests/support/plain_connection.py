"""A fixture `mq` with default options. Unlike the one in `connections.py`, it collects no diagnostics."""

from collections.abc import AsyncIterator

import pytest

import acemq
from acemq import AceMQ


@pytest.fixture
async def mq(url: str) -> AsyncIterator[AceMQ]:
    async with acemq.connect(url) as mq:
        yield mq
