import pytest

from tests.windows.wine import Windows


@pytest.fixture(scope="session")
def windows():
    return Windows()
