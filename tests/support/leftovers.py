"""A fixture for the folders whose tests lose links and processes: what a test may not leave behind."""

import asyncio
import gc
import logging
from collections.abc import AsyncIterator

import pytest

from tests.support.waiting import LIMIT_SECONDS


@pytest.fixture(autouse=True)
async def nothing_left_behind(caplog: pytest.LogCaptureFixture) -> AsyncIterator[None]:
    """No task outlives a test, no exception goes unread, the driver says nothing of our connections."""
    yield
    await asyncio.sleep(0)
    left = asyncio.all_tasks() - {asyncio.current_task()}
    if left:
        _, left = await asyncio.wait(left, timeout=LIMIT_SECONDS)  # aiormq tidies up behind a connection that has ended
    assert not left, f"tasks left: {left}"
    # A stream that was reset reads its own error when it is finalised, which has to come before the turn of the future
    # that holds it. A full collection takes generation 0 before 1, so it would swap a pair that is split between them.
    gc.collect(1)
    gc.collect()
    for record in [*caplog.get_records("setup"), *caplog.get_records("call"), *caplog.get_records("teardown")]:
        is_foreign = record.name == "asyncio" or record.name.startswith("aiormq")
        assert not (is_foreign and record.levelno >= logging.WARNING), record.getMessage()
        assert "failed inside the library" not in record.getMessage(), record.exc_text
