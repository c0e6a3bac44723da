import pytest

from tests.jobs.databases import DATABASES, new_database


def pytest_itemcollected(item):
    # The suite limits each step of this scenario. All steps together take minutes on a busy machine.
    if item.name.startswith("test_j118"):
        item.add_marker(pytest.mark.timeout(1_500))


@pytest.fixture(params=DATABASES)
def url(request):
    return new_database(request, request.param)
