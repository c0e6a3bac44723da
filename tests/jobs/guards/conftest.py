import pytest

from acemq._guards.handlers import left_work


@pytest.fixture
def no_wait(monkeypatch):
    monkeypatch.setattr(left_work, "_WAIT_SECONDS", 0)
