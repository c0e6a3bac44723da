"""The fixture `broker`: a memory broker with the profile of AWS, on a clock that stands still."""

import pytest

from acemq.transports.memory import MemoryBroker, Profile


@pytest.fixture
def broker(name, clock):
    return MemoryBroker.named(name, clock=clock, profile=Profile.AWS)
