"""A check that the tests of TLS share."""

import asyncio

import pytest

from acemq import AceMQ, Opening, SecurityError
from tests.support.waiting import LIMIT_SECONDS


async def is_refused_at_once(opening: Opening[AceMQ], setting: str) -> SecurityError:
    """With `connect_timeout=NEVER`, an opening that tries again does not end."""
    with pytest.raises(SecurityError) as refused:
        await asyncio.wait_for(opening, LIMIT_SECONDS)
    assert refused.value.setting == setting
    return refused.value
