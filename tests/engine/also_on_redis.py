"""A module that imports `url` from here runs on Redis, too."""

import pytest

from tests.support.tiers import full_after


@pytest.fixture(params=full_after(1, ["memory", "rabbitmq", "redis"]))
def url(request: pytest.FixtureRequest, name: str) -> str:
    if request.param == "memory":
        return f"memory://{name}"
    return request.getfixturevalue("redis_url" if request.param == "redis" else "rabbit_url")
