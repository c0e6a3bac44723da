import pytest

from tests.ops.explain.order_shop import Service
from tests.ops.explain.two_services import TwoServices
from tests.stores.places import engine_for, url_for
from tests.support.urls import short_memory_url


@pytest.fixture
async def engine(request, tmp_path):
    """SQLite, unless a parameter names another database."""
    kind = getattr(request, "param", "sqlite")
    engine = engine_for(url_for(kind, request, tmp_path) + ("?timeout=30" if kind == "sqlite" else ""))
    yield engine
    await engine.dispose()


url = pytest.fixture(short_memory_url)


@pytest.fixture
def service(url, engine):
    return Service(url, engine)


@pytest.fixture
async def both(name, engine, tmp_path):
    """The shop has `engine`, and billing a file of SQLite."""
    of_billing = engine_for(f"sqlite+aiosqlite:///{tmp_path}/billing.db?timeout=30")
    async with TwoServices(f"memory://{name[-24:].strip('-')}", engine, of_billing).running() as both:
        yield both
    await of_billing.dispose()
