"""The last release meets a claim that has a note of a kind that it does not know."""

from datetime import timedelta

import pytest
from sqlalchemy.ext.asyncio import create_async_engine

from acemq import DbIdempotencyStore
from acemq.core.claims.claim_fingerprints import LEASED_BODY, note_of, queue_note
from tests.released.handler_process import program

pytestmark = pytest.mark.full

CLAIMING = """
import asyncio, sys
from datetime import timedelta
from sqlalchemy.ext.asyncio import create_async_engine
import acemq

async def claim(key):
    engine = create_async_engine(sys.argv[1])
    made = await acemq.DbIdempotencyStore(engine).claim(key, lease=timedelta(hours=1))
    await engine.dispose()
    return made.answer

for line in sys.stdin:
    print(asyncio.run(claim(line.strip())), flush=True)
"""
HOUR = timedelta(hours=1)


@pytest.mark.parametrize("note", [note_of(b"500", LEASED_BODY), queue_note("pay", "")], ids=["body", "queue"])
async def test_it_waits_during_the_lease_and_skips_after_the_success(released, tmp_path, note):
    engine = create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/claims.db")
    store = DbIdempotencyStore(engine)
    await store.create()
    claim = await store.claim("pay:m-1", lease=HOUR, fingerprint=note)
    with program(released, str(engine.url), CLAIMING) as old:
        assert old("pay:m-1") == "in_progress"
        await store.confirm("pay:m-1", claim.token, retention=HOUR)
        assert old("pay:m-1") == "duplicate"
    await engine.dispose()
