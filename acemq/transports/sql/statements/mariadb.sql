-- FORCE INDEX makes the optimiser look rows up by their key. It prefers to scan a small table, and a scan would wait for
-- every row that an open transaction has written.

-- peek
SELECT CASE WHEN EXISTS (SELECT 1 FROM {t}message WHERE queue_id = :queue AND state = 0)
         OR EXISTS (SELECT 1 FROM {t}message WHERE queue_id = :queue AND state = 1 AND visible_at <= {now})
         OR EXISTS (SELECT 1 FROM {t}message WHERE queue_id = :queue AND state = 2 AND visible_at <= {now})
       THEN 1 ELSE 0 END,
       nullif(least(
         coalesce((SELECT min(visible_at) FROM {t}message WHERE queue_id = :queue AND state = 1 AND visible_at > {now}), 9223372036854775807),
         coalesce((SELECT min(visible_at) FROM {t}message WHERE queue_id = :queue AND state = 2 AND visible_at > {now}), 9223372036854775807)
       ), 9223372036854775807) - {now},
       (SELECT value FROM {t}meta WHERE name = 'topology')

-- set_meta
{add_meta} ON DUPLICATE KEY UPDATE value = :value

-- set_owner
{add_owner} ON DUPLICATE KEY UPDATE until_at = {now} + :lease

-- candidates_due
SELECT seq FROM {t}message WHERE queue_id = :queue AND state = :state AND visible_at <= :now
ORDER BY visible_at, seq LIMIT :most

-- candidates
SELECT seq FROM {t}message WHERE queue_id = :queue AND state = 0 ORDER BY rank_key, seq LIMIT :most

-- chosen
SELECT seq, token + 1, expires_at, enqueued_at, exchange, routing_key, headers, properties, body, rank_key
FROM {t}message FORCE INDEX (PRIMARY) WHERE seq IN :seqs AND (state = 0 OR visible_at <= :now)
FOR UPDATE SKIP LOCKED

-- others
SELECT seq, token + 1, expires_at, enqueued_at, exchange, routing_key, headers, properties, body, rank_key
FROM {t}message WHERE queue_id = :queue AND state = 0 AND seq NOT IN :seqs ORDER BY rank_key, seq LIMIT :most
FOR UPDATE SKIP LOCKED

-- take
UPDATE {t}message FORCE INDEX (PRIMARY)
SET state = 1, token = token + 1, visible_at = {now} + :lease, holder = :fetch_id WHERE seq IN :seqs

-- lock_held
SELECT seq, holder FROM {t}message FORCE INDEX (PRIMARY) WHERE seq IN :seqs AND state = 1 FOR UPDATE

-- remove
DELETE m FROM {t}message AS m FORCE INDEX (PRIMARY) WHERE m.seq IN :seqs

-- remove_held
DELETE m FROM {t}message AS m FORCE INDEX (PRIMARY)
WHERE m.seq IN :seqs AND (m.seq, m.holder) IN :pairs AND m.state = 1

-- requeue
UPDATE {t}message FORCE INDEX (PRIMARY)
SET state = CASE WHEN :delay > 0 THEN 2 ELSE 0 END, visible_at = {now} + :delay, holder = NULL WHERE seq IN :seqs

-- undo_fetch
UPDATE {t}message FORCE INDEX (PRIMARY) SET state = 0, token = token - 1, visible_at = {now}, holder = NULL
WHERE seq IN :seqs AND holder = :fetch_id AND state = 1

-- extend_leases
UPDATE {t}message FORCE INDEX (PRIMARY) SET visible_at = {now} + :lease WHERE seq IN :seqs

-- some_ready
SELECT seq FROM {t}message WHERE queue_id = :queue AND state = 0 ORDER BY rank_key, seq LIMIT :most FOR UPDATE SKIP LOCKED

-- is_waiting
state IN (1, 2)

-- some_due
SELECT seq FROM {t}message WHERE queue_id = :queue AND state = 2 AND visible_at <= {now}
ORDER BY visible_at, seq LIMIT :most FOR UPDATE SKIP LOCKED

-- has_exclusive
-- With a lock, so that the next token is given out only after this fetch has ended.
SELECT 1 FROM {t}exclusive WHERE queue_id = :queue AND holder = :holder AND token = :fence LOCK IN SHARE MODE
