import pytest


@pytest.fixture
def clients(snippet):
    return snippet("jobs/clients.py")
