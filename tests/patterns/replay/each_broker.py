"""The connection of an operator's script, on each broker."""

import pytest

import acemq
from tests.support.tiers import full_after


@pytest.fixture(params=full_after(1, ["memory", "sqlite", "rabbit_url", "redis_url", "postgres_url"]))
def url(request, name, tmp_path):
    local = {"memory": f"memory://{name}", "sqlite": f"sqlite:///{tmp_path}/messages.db"}
    url = local.get(request.param) or request.getfixturevalue(request.param)
    return f"{url}?create_schema=true" if request.param == "postgres_url" else url


@pytest.fixture
async def script(url):
    async with acemq.connect(url) as mq:
        yield mq
