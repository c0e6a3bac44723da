"""What `crashes=True` finds in twenty small services, and that it raises no false alarm in their correct forms.

The mistakes are model-labelled, and were chosen with knowledge of the option.
"""

import os

import pytest
from sqlalchemy.ext.asyncio import create_async_engine

from tests.testing.small_services import SERVICES, World

MISSED = {"processed_id_is_stored_in_a_later_transaction", "processed_ids_are_kept_in_memory"}
"""No crash comes between two commits of a handler, and the process keeps its memory. The guide says so."""
IS_FULL_SCALE = os.environ.get("ACEMQ_FULL_SCALE") == "1"

each_service = pytest.mark.parametrize("service", SERVICES, ids=lambda service: service.__name__)


async def run(service, folder, url=None, *, wrong, crashes):
    folder.mkdir()
    engine = create_async_engine(url or f"sqlite+aiosqlite:///{folder}/shop.db?timeout=30")
    try:
        await service(World(engine, folder, wrong=wrong, crashes=crashes))
    finally:
        await engine.dispose()


@each_service
async def test_a_correct_service_passes(service, tmp_path):
    for number in range(20 if IS_FULL_SCALE else 1):
        await run(service, tmp_path / str(number), wrong=False, crashes=True)


@pytest.mark.full
@each_service
async def test_a_correct_service_passes_on_postgresql(service, tmp_path, postgres_url):
    url = postgres_url.replace("postgresql:", "postgresql+asyncpg:")
    for number in range(5 if IS_FULL_SCALE else 1):
        await run(service, tmp_path / str(number), url, wrong=False, crashes=True)


@pytest.mark.full
@each_service
async def test_only_crashes_expose_a_mistake(service, tmp_path):
    await run(service, tmp_path / "plain", wrong=True, crashes=False)
    if service.__name__ in MISSED:
        await run(service, tmp_path / "crashes", wrong=True, crashes=True)
    else:
        with pytest.raises(AssertionError, match=r"simulated (a )?crash before"):
            await run(service, tmp_path / "crashes", wrong=True, crashes=True)
