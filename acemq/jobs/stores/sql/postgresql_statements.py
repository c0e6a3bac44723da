"""The frequent steps on PostgreSQL, each as one statement for a batch of any size.

`$1` is the time of a test's clock, or null. `{name}` is a table.

The statements leave the planner one index to choose. Its statistics do not show the entries of finished jobs, which
stay in the partial indexes while any transaction keeps an old snapshot.
"""

from functools import lru_cache

import sqlalchemy as sa
from sqlalchemy.dialects.postgresql.base import PGDialect

from acemq._drivers.sql.dialects import POSTGRESQL
from acemq.jobs.stores.changes import ANY_QUEUE
from acemq.jobs.stores.sql.rows import LOCKED
from acemq.jobs.stores.sql.tables import KEPT, JobTables
from acemq.jobs.stores.sql.transaction import ROWS_PER_STATEMENT


def table_names(tables: JobTables) -> dict[str, str]:
    quote = PGDialect(paramstyle="named").identifier_preparer.format_table  # type: ignore[no-untyped-call]
    return {name: quote(table) for name, table in vars(tables).items() if any(table is each for each in tables.all)}


@lru_cache(maxsize=16)
def statement_for(tables: JobTables, text: str) -> sa.TextClause:
    """Return a statement with named parameters, for a caller's transaction."""
    return sa.text(text.format_map(table_names(tables)))


NOW = f"(SELECT coalesce($1::bigint, {POSTGRESQL.statement_now}))"
NAMED_NOW = f"coalesce(:given_now, {POSTGRESQL.statement_now})"
"""The statements in a caller's transaction go through SQLAlchemy or Django, and name their parameters."""

HAS_TURN = "{jobs} WHERE state BETWEEN 0 AND 0 AND turn IS NOT NULL"

WAIT_BRIEFLY = "set_config('lock_timeout', '20ms', true) IS NOT NULL"
"""A condition for a statement on a shared connection, which must not wait for a caller's open transaction."""

_IS_RUN = "j.id = ANY (ARRAY[b.id]) AND j.fence = b.fence"
"""`ANY` rules out hash and merge joins. Rows are found by their key, and locked in the order of the batch."""

START = f"""
WITH keyed AS MATERIALIZED (SELECT job_id FROM {{dedupe_keys}} WHERE job_id = ANY ($2::text::text[]) AND until = 1),
locked AS MATERIALIZED (
  SELECT FROM {{dedupe_keys}} WHERE job_id = ANY (ARRAY(
    SELECT id FROM {{jobs}} WHERE id = ANY (ARRAY(SELECT job_id FROM keyed)) FOR UPDATE SKIP LOCKED))
  FOR UPDATE SKIP LOCKED),
started AS (
  UPDATE {{jobs}} j SET state = 2, attempt = attempt + 1, started_at = {NOW}, lease_until = {NOW} + b.lease,
    max_attempts = b.max_attempts, max_age = b.max_age, retry_after_crash = b.again
  FROM unnest($2::text::text[], $3::text::bigint[], $4::text::bigint[], $5::text::int[], $6::text::bigint[],
    $7::text::smallint[]) AS b (id, fence, lease, max_attempts, max_age, again)
  WHERE {_IS_RUN} AND j.state + 0 = 1 AND (SELECT count(*) FROM locked) = (SELECT count(*) FROM keyed)
    AND j.queue <> ALL (ARRAY(SELECT name FROM {{queues}} WHERE paused_at IS NOT NULL OR rate_starts IS NOT NULL))
  RETURNING j.id, j.dedupe_until),
freed AS (DELETE FROM {{dedupe_keys}} WHERE job_id = ANY (ARRAY(SELECT id FROM started WHERE dedupe_until = 1)))
SELECT count(*) FROM started"""
"""It starts nothing if it would have to wait for a dedupe key. `leases.start` then decides which jobs start."""


_ADD_TO_SERIES = """ON CONFLICT (minute, queue, task, outcome, stripe) DO UPDATE SET n = s.n + excluded.n,
    total_us = s.total_us + excluded.total_us, max_us = greatest(s.max_us, excluded.max_us)"""


def _archiving(condition: str) -> str:
    """Return the beginning of a statement that archives the successful runs whose jobs meet the condition."""
    return f"""
WITH gone AS (
  DELETE FROM {{jobs}} j USING unnest($2::text::text[], $3::text::bigint[]) WITH ORDINALITY AS b (id, fence, number)
  WHERE {_IS_RUN} AND j.state + 0 = 2 AND {condition}
  RETURNING number, greatest(0, {NOW} - started_at) AS duration, j.*),
freed AS (
  DELETE FROM {{dedupe_keys}} WHERE job_id = ANY (ARRAY(SELECT id FROM gone WHERE dedupe_until = 0)) RETURNING 1),
counted AS (
  INSERT INTO {{series}} AS s (minute, queue, task, outcome, stripe, n, total_us, max_us)
  SELECT {NOW} / 60000000, queue, task, 'succeeded', $4, count(*), sum(duration), max(duration)
  FROM gone GROUP BY queue, task ORDER BY queue, task
  {_ADD_TO_SERIES} RETURNING 1),
kept AS (
  INSERT INTO {{results}} (job_id, task, payload, content_type, expires_at)
  SELECT id, task, ($7::text[])[place], ($8::text[])[place], {NOW} + keep
  FROM unnest($6::text::bigint[], $9::text::bigint[]) WITH ORDINALITY AS r (number, keep, place)
    JOIN gone USING (number) ON CONFLICT DO NOTHING),
archived AS (
  INSERT INTO {{done}} ({", ".join(KEPT)}, finished_at, duration, outcome)
  SELECT {", ".join(KEPT)}, {NOW}, duration, 'succeeded' FROM gone)"""


_ARCHIVED = """
SELECT ARRAY(SELECT number FROM gone) AS numbers, (SELECT count(*) FROM gone) < $5 AND (SELECT count(*) FROM gone) < (
  SELECT count(*) FROM {jobs} WHERE id = ANY ($2::text::text[])) AS has_more"""

SUCCEED = _archiving("j.lock_key IS NULL AND j.awaited IS NULL") + _ARCHIVED
"""Returns the numbers of the archived runs, from 1, and whether others of the `$5` jobs are still active.

It leaves out jobs with a lock or with dependants. Dependants need a snapshot from after the row's lock.

`$6` to `$9` are the results of some runs. The payloads stay out of the join, which may read its rows for each run."""

SUCCEED_AND_PASS_ON = f"""{_archiving("j.awaited IS NULL")},
seen AS MATERIALIZED (
  SELECT lock_key, (SELECT xmin FROM {{locks}} WHERE lock_key = g.lock_key AND head = g.id) AS version,
    (SELECT id FROM {{jobs}} WHERE state < 0 AND lock_key = g.lock_key ORDER BY created_at, id LIMIT 1) AS next
  FROM gone g WHERE lock_key IS NOT NULL AND (SELECT count(*) FROM freed) + (SELECT count(*) FROM counted) > 0),
held AS MATERIALIZED (
  SELECT s.* FROM seen s, LATERAL (
    SELECT FROM {{locks}} WHERE lock_key = s.lock_key AND xmin = s.version FOR UPDATE SKIP LOCKED) unchanged),
heads AS (
  UPDATE {{jobs}} SET state = 0, due_at = greatest(due_at, {NOW}), eligible_since = greatest(due_at, {NOW})
  WHERE id = ANY (ARRAY(
    SELECT id FROM {{jobs}} WHERE id = ANY (ARRAY(SELECT next FROM held)) AND state + 0 = {LOCKED}
    FOR UPDATE SKIP LOCKED))
  RETURNING id, lock_key, queue),
passed AS (
  UPDATE {{locks}} t SET head = h.id FROM heads h WHERE t.lock_key = ANY (ARRAY[h.lock_key]) RETURNING t.lock_key),
unused AS (
  DELETE FROM {{locks}} WHERE lock_key = ANY (ARRAY(SELECT lock_key FROM held WHERE next IS NULL)) RETURNING lock_key),
put_off AS (
  INSERT INTO {{followups}} (at, nonce, kind, name)
  SELECT {NOW}, random() * 2 ^ 62, 'lock', lock_key FROM seen
  WHERE lock_key NOT IN (SELECT lock_key FROM passed UNION ALL SELECT lock_key FROM unused) RETURNING 1)
{_ARCHIVED}, (
  SELECT count(pg_notify($10, queue)::text)
  FROM (SELECT queue::text FROM heads UNION SELECT '{ANY_QUEUE}' FROM put_off) woken WHERE $10::text IS NOT NULL)"""
"""`SUCCEED` that also archives jobs with a lock, and gives each lock to its oldest job. `$10` is the channel.

Each look of `locks.pass_on` writes a new version of the lock's row. If the row still has the version of this snapshot,
the statement has therefore missed no look, and each later one sees its result. Otherwise it stores a follow-up, as it
does if the next job is being changed or waits for a dependency.

`seen` reads `freed` and `counted` so that they run first: to wait for their rows with that of a lock could deadlock."""

FINISH = f"""
WITH gone AS (
  DELETE FROM {{jobs}} WHERE id = :job AND fence = :run AND state + 0 = 2 AND dedupe_until IS NULL AND awaited IS NULL
  RETURNING *, {NAMED_NOW} AS now, greatest(0, {NAMED_NOW} - started_at) AS duration),
archived AS (
  INSERT INTO {{done}} ({", ".join(KEPT)}, finished_at, duration, outcome)
  SELECT {", ".join(KEPT)}, now, duration, 'succeeded' FROM gone ON CONFLICT DO NOTHING),
kept AS (
  INSERT INTO {{results}} (job_id, task, payload, content_type, expires_at)
  SELECT id, task, :result, :result_type, now + :keep FROM gone WHERE CAST(:keep AS bigint) IS NOT NULL
  ON CONFLICT DO NOTHING),
counted AS (
  INSERT INTO {{series}} AS s (minute, queue, task, outcome, stripe, n, total_us, max_us)
  SELECT now / 60000000, queue, task, 'succeeded', :stripe, 1, duration, duration FROM gone {_ADD_TO_SERIES}),
put_off AS (
  INSERT INTO {{followups}} (at, nonce, kind, name)
  SELECT now, :nonce, 'lock', lock_key FROM gone WHERE lock_key IS NOT NULL)
SELECT lock_key FROM gone"""
"""Archives one run with its result, and leaves its lock to a follow-up. It skips a job with a key or dependants."""

PASS_ON = f"""
WITH noted AS MATERIALIZED (
  SELECT ctid, kind, name FROM {{followups}} ORDER BY at, nonce LIMIT {ROWS_PER_STATEMENT} FOR UPDATE SKIP LOCKED),
seen AS MATERIALIZED (
  SELECT name AS lock_key, version, (SELECT state >= 0 FROM {{jobs}} WHERE id = t.head) IS TRUE AS is_taken,
    (SELECT id FROM {{jobs}} WHERE state < 0 AND lock_key = name ORDER BY created_at, id LIMIT 1) AS next
  FROM (SELECT DISTINCT name FROM noted WHERE kind = 'lock') n
    LEFT JOIN LATERAL (SELECT xmin AS version, head FROM {{locks}} WHERE lock_key = name LIMIT 1) t ON true),
ready AS MATERIALIZED (
  SELECT id FROM {{jobs}} WHERE id = ANY (ARRAY(SELECT next FROM seen WHERE NOT is_taken)) AND state + 0 = {LOCKED}
  FOR UPDATE SKIP LOCKED),
created AS (
  INSERT INTO {{locks}} (lock_key, head)
  SELECT lock_key, next FROM seen WHERE version IS NULL AND next IN (SELECT id FROM ready) ORDER BY lock_key COLLATE "C"
  ON CONFLICT DO NOTHING RETURNING lock_key, head),
held AS MATERIALIZED (
  SELECT s.* FROM seen s, LATERAL (
    SELECT FROM {{locks}} WHERE lock_key = s.lock_key AND xmin = s.version FOR UPDATE SKIP LOCKED) unchanged
  WHERE (SELECT count(*) FROM created) >= 0),
written AS (
  UPDATE {{locks}} t SET head = CASE WHEN is_taken THEN head ELSE next END FROM held h
  WHERE t.lock_key = ANY (ARRAY[h.lock_key]) AND (is_taken OR next IN (SELECT id FROM ready))
  RETURNING t.lock_key, head, is_taken),
unused AS (
  DELETE FROM {{locks}} WHERE lock_key = ANY (ARRAY(SELECT lock_key FROM held WHERE NOT is_taken AND next IS NULL))
  RETURNING lock_key),
heads AS (
  UPDATE {{jobs}} SET state = 0, due_at = greatest(due_at, {NOW}), eligible_since = greatest(due_at, {NOW})
  WHERE id = ANY (ARRAY(SELECT head FROM created UNION ALL SELECT head FROM written WHERE NOT is_taken))
  RETURNING queue),
handled AS (
  DELETE FROM {{followups}} WHERE ctid = ANY (ARRAY(SELECT ctid FROM noted WHERE kind = 'lock' AND name IN (
    SELECT lock_key FROM created UNION ALL SELECT lock_key FROM written UNION ALL SELECT lock_key FROM unused
    UNION ALL SELECT lock_key FROM seen WHERE version IS NULL AND next IS NULL)))
  RETURNING 1)
SELECT count(*) < {ROWS_PER_STATEMENT} AND count(*) = (SELECT count(*) FROM noted) AS is_done,
  ARRAY(SELECT DISTINCT queue::text FROM heads) AS queues,
  (SELECT count(pg_notify($2, queue)::text) FROM heads WHERE $2::text IS NOT NULL)
FROM handled"""
"""Handles the stored follow-ups of locks. Returns whether it has left none, and the queues of the new heads.

It checks the version of a lock's row as `SUCCEED_AND_PASS_ON` does. If that row or the next job is being changed, the
follow-up stays for the general fetch. `$2` is the channel.

Only a new row can make it wait. `held` reads `created`, so that those come first, in the order of `locks.pass_on`."""

RECORD_STEPS = """
WITH held AS MATERIALIZED (
  SELECT s.*, j.has_failed
  FROM unnest($1::text[], $2::bigint[], $3::text[], $4::text[], $5::text[], $6::bool[])
    WITH ORDINALITY AS s (id, fence, name, payload, content_type, is_progress, number),
  LATERAL (
    SELECT attempt > 1 OR interruptions > 0 AS has_failed FROM {jobs}
    WHERE id = s.id AND fence = s.fence AND state + 0 = 2 FOR UPDATE SKIP LOCKED) j),
stored AS (
  INSERT INTO {steps} (job_id, name, payload, content_type) SELECT id, name, payload, content_type FROM held
  ON CONFLICT DO NOTHING),
renewed AS (
  UPDATE {jobs} SET attempt = 1, interruptions = 0
  WHERE id = ANY (ARRAY(SELECT id FROM held WHERE has_failed AND is_progress)))
SELECT number FROM held"""
"""Returns the numbers of the recorded steps, from 1. It shares its connection, so it leaves out a locked job."""

RECORD_NEW_STEP = """
WITH held AS MATERIALIZED (
  SELECT id, attempt > 1 OR interruptions > 0 AS has_failed FROM {jobs}
  WHERE id = :job_id AND fence = :run AND state + 0 = 2 FOR UPDATE),
renewed AS (UPDATE {jobs} SET attempt = 1, interruptions = 0 WHERE id = (SELECT id FROM held WHERE has_failed))
INSERT INTO {steps} (job_id, name, payload, content_type) SELECT id, :name, :payload, :content_type FROM held
RETURNING 1"""
"""Records a step in its own transaction, and returns a row if the run has the job. It fails if the step is there."""

STEPS = "SELECT * FROM {steps} WHERE job_id = ANY ($1::text[])"

WAIT = f"""
SELECT name, CASE WHEN name ^@ ANY ($4::text[]) THEN payload ELSE '' END AS payload, content_type, {NOW} AS now
FROM {{steps}} WHERE job_id = $2 AND name ^@ $3::text"""
"""Returns the entries of a job that begin with `$3`. Only those that begin with one of `$4` have their payloads."""

WAKE = f"""
WITH job AS MATERIALIZED (
  SELECT id FROM {{jobs}} WHERE id = $2 AND state + 0 = 0 AND waiting + 0 = 4
    AND {WAIT_BRIEFLY} FOR UPDATE SKIP LOCKED),
stored AS (
  INSERT INTO {{steps}} (job_id, name, payload, content_type) SELECT id, $3, $4, $5 FROM job
  ON CONFLICT DO NOTHING RETURNING job_id),
receipt AS (
  INSERT INTO {{steps}} (job_id, name, payload, content_type) SELECT job_id, $7, $8, $9 FROM stored)
UPDATE {{jobs}} SET due_at = least(due_at, {NOW}), eligible_since = least(due_at, {NOW}), waiting = 0
WHERE id = (SELECT job_id FROM stored)
RETURNING queue, CASE WHEN $6::text IS NOT NULL THEN pg_notify($6, queue)::text END"""
"""Stores a signal for a suspended job. Enqueues share its connection, so it waits for no caller's signal."""
