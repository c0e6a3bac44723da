"""The reads of an operator end at their limit, also if PostgreSQL has no statistics of a burst of dead jobs."""

from datetime import UTC, datetime
from functools import partial

import sqlalchemy as sa

from acemq import DbJobStore
from acemq.jobs import DeadReason, JobFilter, Place
from acemq.jobs.stores.sql import listing
from tests.jobs.databases import new_database

BURST = sa.text("""
INSERT INTO acemq_jobs_dead
  (id, queue, task, due_at, created_at, eligible_since, payload, content_type, dead_at, reason, fault)
SELECT n, 'q', 't', 0, 0, 0, '{}', 'application/json', n, 'fatal', 'f' FROM generate_series(1, 20000) n""")
ROWS_READ = sa.text("""
SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_xact_user_tables WHERE relname = 'acemq_jobs_dead'""")


def rows_read(read, tx):
    before = tx.connection.scalar(ROWS_READ)
    read(tx)
    return tx.connection.scalar(ROWS_READ) - before


async def test_a_page_a_count_and_the_faults_read_no_more_than_their_limit(request):
    store, now = DbJobStore(new_database(request, "postgresql"), create_schema=True), datetime.now(UTC)
    try:
        await store.open()
        await store._runner.database.run(lambda connection: connection.execute(BURST))
        matches = [JobFilter(since=now), JobFilter(fault="f", until=now), JobFilter(reason=DeadReason.FATAL, until=now)]
        for match in matches:
            for read in (
                partial(listing.page, place=Place.DEAD, match=match, after=None, most=10),
                partial(listing.count, place=Place.DEAD, match=match, ceiling=10),
                partial(listing.faults, match=match, newest=10),
            ):
                assert await store._runner.read(partial(rows_read, read)) < 20, read
    finally:
        await store.close()
