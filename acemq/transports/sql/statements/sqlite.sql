-- lock_topology
SELECT value FROM {t}meta WHERE name = 'topology'

-- lock_held
SELECT seq, holder FROM {t}message WHERE seq IN :seqs AND state = 1

-- exclusive
SELECT holder, token, until_at - {now} FROM {t}exclusive WHERE queue_id = :queue

-- exclusive_unless_locked
SELECT holder, token, until_at - {now} FROM {t}exclusive WHERE queue_id = :queue

-- some_ready
SELECT seq FROM {t}message WHERE queue_id = :queue AND state = 0 ORDER BY rank_key, seq LIMIT :most

-- some_due
SELECT seq FROM {t}message WHERE queue_id = :queue AND state <> 0 AND state = 2 AND visible_at <= {now}
ORDER BY visible_at, seq LIMIT :most

-- some_of
-- `unlikely` keeps SQLite from reading the whole table when its statistics are from a few long queues.
SELECT seq FROM {t}message WHERE unlikely(queue_id IN :queues) AND state = 0
UNION ALL SELECT seq FROM {t}message WHERE unlikely(queue_id IN :queues) AND state <> 0 LIMIT :most

-- some_expired
SELECT seq, queue_id FROM {t}message WHERE expires_at IS NOT NULL AND expires_at <= {now} AND (state <> 1 OR visible_at <= {now})
ORDER BY expires_at LIMIT :most

-- some_old
SELECT seq FROM (SELECT seq, enqueued_at FROM {t}message WHERE queue_id = :queue AND state = 0 AND rank_key = :rank
                 ORDER BY rank_key, seq LIMIT :most)
WHERE enqueued_at <= {now} - :age

-- fetch
UPDATE {t}message SET state = 1, token = token + 1, visible_at = {now} + :lease, holder = :fetch_id
WHERE seq IN (
  SELECT seq FROM (
    SELECT seq, rank_key FROM (
      SELECT seq, rank_key FROM {t}message WHERE queue_id = :queue AND state <> 0 AND visible_at <= {now}
      ORDER BY visible_at, seq LIMIT :most)
    UNION ALL
    SELECT seq, rank_key FROM (
      SELECT seq, rank_key FROM {t}message WHERE queue_id = :queue AND state = 0 ORDER BY rank_key, seq LIMIT :most))
  ORDER BY rank_key, seq LIMIT :most)
-- As bytes, because the driver raises for text that is not UTF-8. One such message of another program would block the
-- queue.
RETURNING seq, token, expires_at, enqueued_at, CAST(exchange AS BLOB), CAST(routing_key AS BLOB),
  CAST(headers AS BLOB), CAST(properties AS BLOB), CAST(body AS BLOB), rank_key

-- fetch_again
SELECT seq, token, expires_at, enqueued_at, CAST(exchange AS BLOB), CAST(routing_key AS BLOB),
  CAST(headers AS BLOB), CAST(properties AS BLOB), CAST(body AS BLOB), rank_key
FROM {t}message WHERE queue_id = :queue AND state <> 0 AND state = 1 AND holder = :fetch_id ORDER BY rank_key, seq

-- remove_held
DELETE FROM {t}message WHERE seq IN (
  SELECT m.seq FROM json_each(:commands) AS command CROSS JOIN {t}message AS m
  ON m.seq = CAST(command.key AS INTEGER) WHERE m.holder = command.value AND m.state = 1)
RETURNING seq
