import pytest

from tests.jobs.databases import DATABASES, new_database


@pytest.fixture(params=DATABASES)
def url(request):
    return new_database(request, request.param)
