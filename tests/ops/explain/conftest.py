import pytest

from tests.ops.explain.order_shop import Service
from tests.stores.places import engine_for, url_for


@pytest.fixture
async def engine(request, tmp_path):
    """SQLite, unless a parameter names another database."""
    kind = getattr(request, "param", "sqlite")
    engine = engine_for(url_for(kind, request, tmp_path) + ("?timeout=30" if kind == "sqlite" else ""))
    yield engine
    await engine.dispose()


@pytest.fixture
def url(name):
    return f"memory://{name[-24:].strip('-')}"


@pytest.fixture
def service(url, engine):
    return Service(url, engine)
