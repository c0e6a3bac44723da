"""The fixture `clock`, for tests that move the time of a connection or a store themselves."""

import pytest

from acemq import MovableClock


@pytest.fixture
def clock() -> MovableClock:
    return MovableClock()
