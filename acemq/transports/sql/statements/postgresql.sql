-- Leased rows are looked up by `seq`. `state + 0` keeps the planner from the index of waiting rows, which it would read
-- completely while its statistics say that nothing waits. For the same reason, a join with `seq` is written with `ANY`,
-- which leaves the planner only the lookup of each row.

-- publish_ending
-- The common end of both statements that publish. If an array has a single exchange, key or properties, that holds for
-- all messages. An empty array stands for the default: no rank, no delay, no expiry.
clock AS (SELECT {now} AS now),
 written AS (
  INSERT INTO {t}message (queue_id, state, rank_key, visible_at, expires_at, enqueued_at, exchange, routing_key,
                          headers, properties, body)
  SELECT copy.queue_id, CASE WHEN copy.delay > 0 THEN 2 ELSE 0 END, coalesce(copy.rank_key, 0),
         clock.now + coalesce(copy.delay, 0), clock.now + copy.life, clock.now,
         coalesce(copy.exchange, (CAST(:exchanges AS text[]))[1]), coalesce(copy.routing_key, (CAST(:keys AS text[]))[1]),
         copy.headers, coalesce(copy.properties, (CAST(:properties AS text[]))[1]), copy.body
  FROM copy CROSS JOIN clock
  WHERE (SELECT value FROM {t}meta WHERE name = 'topology') = CAST(:topology AS text)
  ORDER BY copy.place
  RETURNING 1)
SELECT count(*), (
  SELECT max(CASE WHEN CAST(:can_wait AS boolean) THEN {notify_if_alone}
             ELSE CAST(pg_notify(channel, payload) AS text) END)
  FROM (SELECT CAST(:channel AS text) AS channel, CAST(queue AS text) || '@' || CAST(:sender AS text) AS payload
        FROM unnest(CAST(:notified AS integer[])) AS queue) AS notified)
FROM written

-- publish_each
-- For a batch in which each message goes to one queue. It saves the join, a quarter of the time of `publish`.
WITH copy AS (
  SELECT * FROM unnest(CAST(:queues AS integer[]), CAST(:ranks AS smallint[]), CAST(:delays AS bigint[]),
                       CAST(:lives AS bigint[]), CAST(:exchanges AS text[]), CAST(:keys AS text[]),
                       CAST(:headers AS text[]), CAST(:properties AS text[]), CAST(:bodies AS bytea[]))
    WITH ORDINALITY AS c (queue_id, rank_key, delay, life, exchange, routing_key, headers, properties, body, place)),
 {publish_ending}

-- publish
-- For a batch in which a message goes to several queues or to none. `numbers` has the message of each copy.
WITH message AS (
  SELECT * FROM unnest(CAST(:exchanges AS text[]), CAST(:keys AS text[]), CAST(:headers AS text[]),
                       CAST(:properties AS text[]), CAST(:bodies AS bytea[]))
    WITH ORDINALITY AS m (exchange, routing_key, headers, properties, body, number)),
 copy AS (
  SELECT * FROM unnest(CAST(:numbers AS bigint[]), CAST(:queues AS integer[]), CAST(:ranks AS smallint[]),
                       CAST(:delays AS bigint[]), CAST(:lives AS bigint[]))
    WITH ORDINALITY AS c (number, queue_id, rank_key, delay, life, place)
  JOIN message USING (number)),
 {publish_ending}

-- has_fence
(CAST(:fence AS bigint) IS NULL OR EXISTS (SELECT 1 FROM {t}exclusive
  WHERE queue_id = :queue AND holder = :holder AND token = :fence FOR SHARE))

-- take_picked
pick AS (
  SELECT seq FROM (SELECT * FROM due UNION ALL SELECT * FROM fresh) AS both_kinds ORDER BY rank_key, seq LIMIT :most),
 taken AS (
  UPDATE {t}message SET state = 1, token = token + 1, visible_at = (SELECT now FROM clock) + :lease, holder = :fetch_id
  WHERE seq = ANY (ARRAY(SELECT seq FROM pick))
  RETURNING seq, token, expires_at, enqueued_at, exchange, routing_key, headers, properties, body, rank_key)

-- fetch
-- Most fetches of a busy queue begin at `floor`, which is a guess, and do not look for `due` messages. An exclusive
-- consumer first locks its lease, so that the next token is given out only after this fetch has ended.
WITH clock AS MATERIALIZED (SELECT {now} AS now),
 due AS (
  SELECT seq, rank_key FROM {t}message
  WHERE CAST(:due AS boolean) AND queue_id = :queue AND state <> 0 AND visible_at <= (SELECT now FROM clock)
    AND {has_fence}
  ORDER BY visible_at, seq LIMIT :most FOR UPDATE SKIP LOCKED),
 fresh AS (
  SELECT seq, rank_key FROM {t}message
  WHERE queue_id = :queue AND state = 0 AND (rank_key, seq) >= (CAST(:rank AS smallint), CAST(:floor AS bigint))
    AND {has_fence}
  ORDER BY rank_key, seq LIMIT :most FOR UPDATE SKIP LOCKED),
 {take_picked}
SELECT clock.now,
       (SELECT value FROM {t}meta WHERE name = 'topology'),
       (SELECT count(*) FROM due),
       (SELECT min(visible_at) FROM {t}message
        WHERE CAST(:due AS boolean) AND queue_id = :queue AND state <> 0
          AND visible_at > (SELECT now FROM clock)) - clock.now,
       pg_relation_size('{t}message'), {table_version}, (SELECT {statement_seconds}),
       taken.*
FROM clock LEFT JOIN taken ON true

-- is_above_floor
queue_id = (SELECT queue FROM floor) AND (queue_id, seq) >= ((SELECT queue FROM floor), (SELECT seq FROM floor))

-- is_listed
seq = ANY (CAST((SELECT listed FROM floor) AS bigint[]))

-- fetch_from_floor
-- A complete fetch that begins at a certain floor; see `floors.py`. If that no longer holds, it takes nothing, and
-- returns no time for the next fetch. `is_above_floor` compares rows: so it is checked within the indexes of a queue,
-- and cannot lead the planner to the primary key.
WITH clock AS MATERIALIZED (SELECT {now} AS now),
 floor AS MATERIALIZED (
  SELECT CAST(:queue AS integer) AS queue, CAST(:floor_seq AS bigint) AS seq,
         CAST(:floor_visible_at AS bigint) AS visible_at, CAST(:listed AS bigint[]) AS listed,
         CAST(:ends_at AS bigint) AS ends_at
  FROM clock WHERE now BETWEEN :found_at AND :ends_at AND {table_version} = :table_version),
 due_above AS (
  SELECT seq, rank_key FROM {t}message
  WHERE {is_above_floor} AND state <> 0
    AND visible_at BETWEEN (SELECT visible_at FROM floor) AND (SELECT now FROM clock) AND {has_fence}
  ORDER BY visible_at, seq LIMIT :most FOR UPDATE SKIP LOCKED),
 due_below AS (
  SELECT seq, rank_key FROM {t}message
  WHERE {is_listed} AND (state + 0 = 0 OR visible_at + 0 <= (SELECT now FROM clock)) AND {has_fence}
  ORDER BY rank_key, seq LIMIT :most FOR UPDATE SKIP LOCKED),
 due AS (SELECT * FROM due_above UNION ALL SELECT * FROM due_below),
 fresh AS (
  SELECT seq, rank_key FROM {t}message
  WHERE {is_above_floor} AND state = 0 AND (rank_key, seq) >= (CAST(:rank AS smallint), (SELECT seq FROM floor))
    AND {has_fence}
  ORDER BY rank_key, seq LIMIT :most FOR UPDATE SKIP LOCKED),
 {take_picked}
SELECT clock.now,
       (SELECT value FROM {t}meta WHERE name = 'topology'),
       (SELECT count(*) FROM due),
       least((SELECT ends_at FROM floor),
             (SELECT visible_at FROM {t}message WHERE {is_above_floor} AND state <> 0
                AND visible_at > (SELECT now FROM clock) AND visible_at < (SELECT ends_at FROM floor)
              ORDER BY visible_at LIMIT 1),
             (SELECT min(visible_at + 0) FROM {t}message
              WHERE {is_listed} AND visible_at + 0 > (SELECT now FROM clock))) - clock.now,
       pg_relation_size('{t}message'), {table_version}, 0,
       taken.*
FROM clock LEFT JOIN taken ON true

-- peek_from_floor
-- Whether a fetch would find anything.
WITH clock AS MATERIALIZED (SELECT {now} AS now),
 floor AS MATERIALIZED (
  SELECT CAST(:queue AS integer) AS queue, CAST(:floor_seq AS bigint) AS seq,
         CAST(:floor_visible_at AS bigint) AS visible_at, CAST(:listed AS bigint[]) AS listed)
SELECT coalesce(
  (SELECT seq FROM {t}message
   WHERE {is_above_floor} AND state = 0 AND (rank_key, seq) >= (CAST(:rank AS smallint), (SELECT seq FROM floor))
   ORDER BY rank_key, seq LIMIT 1),
  (SELECT seq FROM {t}message
   WHERE {is_above_floor} AND state <> 0 AND visible_at BETWEEN (SELECT visible_at FROM floor) AND (SELECT now FROM clock)
   ORDER BY visible_at LIMIT 1),
  (SELECT min(seq + 0) FROM {t}message WHERE {is_listed} AND (state + 0 = 0 OR visible_at + 0 <= (SELECT now FROM clock)))
) IS NOT NULL

-- find_floor
-- The look. It begins at the last floor while that holds, and otherwise at the first row. It then reads the leased and
-- delayed rows only if the way to the first row of each index was slow. The horizon lies in the future after
-- the clock was set back.
WITH clock AS MATERIALIZED (SELECT {now} AS now),
 floor AS MATERIALIZED (
  SELECT CAST(:floor_seq AS bigint) AS seq, CAST(:floor_visible_at AS bigint) AS visible_at,
         CAST(:listed AS bigint[]) AS listed
  FROM clock WHERE now BETWEEN :found_at AND :ends_at),
 first AS MATERIALIZED (
  SELECT now,
         least((SELECT min(seq + 0) FROM {t}message WHERE {is_listed} AND state + 0 = 0),
               (SELECT min(ready.seq) FROM unnest(CAST(:ranks AS smallint[])) AS ranks (rank), LATERAL (
                  SELECT seq FROM {t}message
                  WHERE queue_id = :queue AND state = 0 AND rank_key <= rank
                    AND (rank_key, seq) >= (rank, coalesce((SELECT seq FROM floor), 0))
                  ORDER BY rank_key, seq LIMIT 1) AS ready)) AS seq,
         (SELECT visible_at FROM {t}message
          WHERE queue_id = :queue AND state <> 0
            AND visible_at >= coalesce((SELECT visible_at FROM floor), -9223372036854775807)
          ORDER BY visible_at LIMIT 1) AS visible_at,
         EXISTS (SELECT FROM floor) OR {statement_seconds} >= :slow AS is_slow
  FROM clock),
 passed AS MATERIALIZED (
  SELECT ARRAY(
    SELECT seq FROM {t}message
    WHERE (SELECT is_slow FROM first) AND queue_id = :queue AND state <> 0
      AND visible_at BETWEEN (SELECT visible_at FROM first) AND (SELECT 9223372036854775807)
      AND (state = 1 OR visible_at <= (SELECT now FROM first) + :life)
      AND seq + 0 < least((SELECT seq FROM first), CAST(:horizon_seq AS bigint) + 1)
    ORDER BY seq + 0 LIMIT CAST(:most AS integer) + 1) AS seqs)
SELECT least(first.seq, CAST(:horizon_seq AS bigint) + 1, seqs[CAST(:most AS integer) + 1]),
       least(first.visible_at, least(CAST(:horizon_at AS bigint), now) - 1000000), seqs[1 : CAST(:most AS integer)],
       now, now + :life, is_slow, NOT EXISTS (SELECT FROM floor), {statement_seconds}
FROM first, passed

-- settle
-- If all messages are acknowledged, the arrays from `delays` on are empty. A single fetch id holds for all.
-- The subquery hides the length of `seqs`. Otherwise PostgreSQL would plan each call for a few messages anew, which takes
-- several times as long as running it.
WITH command AS (
  SELECT seq, coalesce(fetch_id, (CAST(:fetch_ids AS text[]))[1]) AS fetch_id, delay, headers, properties
  FROM unnest((SELECT CAST(:seqs AS bigint[])), CAST(:fetch_ids AS text[]), CAST(:delays AS bigint[]),
              CAST(:headers AS text[]), CAST(:properties AS text[]))
    AS command (seq, fetch_id, delay, headers, properties)),
 removed AS (
  DELETE FROM {t}message AS m USING command
  WHERE command.delay IS NULL AND m.seq = ANY (ARRAY[command.seq]) AND m.holder = command.fetch_id AND m.state + 0 = 1
  RETURNING m.seq),
 returned AS (
  UPDATE {t}message AS m SET state = CASE WHEN command.delay > 0 THEN 2 ELSE 0 END, visible_at = {now} + command.delay,
         holder = NULL, headers = coalesce(command.headers, m.headers), properties = coalesce(command.properties, m.properties)
  FROM command
  WHERE command.delay IS NOT NULL AND m.seq = ANY (ARRAY[command.seq]) AND m.holder = command.fetch_id
    AND m.state + 0 = 1 RETURNING m.seq)
SELECT seq FROM removed UNION ALL SELECT seq FROM returned

-- undo_fetch
UPDATE {t}message SET state = 0, token = token - 1, visible_at = {now}, holder = NULL
WHERE seq = ANY (CAST(:seqs AS bigint[])) AND holder = :fetch_id AND state + 0 = 1

-- renew
UPDATE {t}message AS m SET visible_at = {now} + :lease
FROM unnest(CAST(:seqs AS bigint[]), CAST(:fetch_ids AS text[])) AS command (seq, fetch_id)
WHERE m.seq = ANY (ARRAY[command.seq]) AND m.holder = coalesce(command.fetch_id, (CAST(:fetch_ids AS text[]))[1])
  AND m.state + 0 = 1 RETURNING m.seq

-- expire
WITH gone AS (
  DELETE FROM {t}message AS m
  WHERE m.seq = ANY (CAST(:seqs AS bigint[])) AND m.holder = :fetch_id AND m.state + 0 = 1
  RETURNING m.seq, m.exchange, m.routing_key, m.headers, m.properties, m.body)
INSERT INTO {t}message (queue_id, state, rank_key, visible_at, expires_at, enqueued_at, exchange, routing_key, headers,
                        properties, body)
SELECT CAST(:dead_letter_queue AS integer), 0, 0, {now}, NULL, {now}, exchange, routing_key, headers, properties, body
FROM gone WHERE CAST(:dead_letter_queue AS integer) IS NOT NULL ORDER BY seq

-- count_queues
-- As `count_queue`.
SELECT asked.id,
  (SELECT count(*) FROM (
    SELECT 1 FROM {t}message WHERE queue_id = asked.id AND state = 0 LIMIT :most) AS ready),
  counted.*
FROM unnest(CAST(:queues AS integer[])) AS asked (id), LATERAL (
  SELECT count(*), count(*) FILTER (WHERE visible_at <= {now}), count(*) FILTER (WHERE visible_at > {now} AND state = 1)
  FROM (SELECT state, visible_at FROM {t}message WHERE queue_id = asked.id AND state <> 0 LIMIT :most) AS waiting
) AS counted

-- delete_whole_queue
WITH queues AS ({delete_queue}), bindings AS ({delete_queue_bindings}), leases AS ({delete_queue_exclusive}),
 owners AS ({delete_queue_owners})
{add_meta}

-- use_indexes
SET LOCAL enable_seqscan = off

-- notify
SELECT pg_notify(CAST(:channel AS text), CAST(:payload AS text))

-- find_writers
{writers_of_messages}
