-- topology
SELECT value, {now} FROM {t}meta WHERE name = 'topology'

-- schema_version
SELECT value FROM {t}meta WHERE name = 'schema'

-- lock_topology
SELECT value FROM {t}meta WHERE name = 'topology' FOR UPDATE

-- set_topology
UPDATE {t}meta SET value = :value WHERE name = 'topology'

-- routes
-- One statement sees one version of the topology, also at READ COMMITTED.
SELECT 'topology', name, value, 0 FROM {t}meta WHERE name = 'topology'
UNION ALL SELECT 'queue', name, spec, id FROM {t}queue
UNION ALL SELECT 'exchange', name, kind, 0 FROM {t}exchange
UNION ALL SELECT 'binding', exchange, pattern, queue_id FROM {t}binding

-- add_exchange
INSERT INTO {t}exchange (name, kind) VALUES (:name, :kind)

-- add_queue
INSERT INTO {t}queue (name, spec) VALUES (:name, :spec)

-- used_queue_id
SELECT id FROM {t}queue AS added WHERE name = :name AND (
  (SELECT 1 FROM {t}binding WHERE queue_id = added.id LIMIT 1) = 1
  OR (SELECT 1 FROM {t}message WHERE queue_id = added.id AND state = 0 LIMIT 1) = 1
  OR (SELECT 1 FROM {t}message WHERE queue_id = added.id AND state <> 0 LIMIT 1) = 1)

-- add_binding
INSERT INTO {t}binding (exchange, pattern, queue_id) SELECT :exchange, :pattern, id FROM {t}queue WHERE name = :queue

-- delete_binding
DELETE FROM {t}binding WHERE exchange = :exchange AND pattern = :pattern AND queue_id = :queue

-- delete_exchange
DELETE FROM {t}exchange WHERE name = :name

-- delete_exchange_bindings
DELETE FROM {t}binding WHERE exchange = :name

-- delete_queue
DELETE FROM {t}queue WHERE id = :queue

-- delete_queue_bindings
DELETE FROM {t}binding WHERE queue_id = :queue

-- delete_queue_exclusive
DELETE FROM {t}exclusive WHERE queue_id = :queue

-- delete_queue_owners
DELETE FROM {t}owner WHERE queue_id = :queue

-- meta
SELECT value FROM {t}meta WHERE name = :name

-- markers
SELECT name, value FROM {t}meta WHERE name LIKE 'declared:%'

-- add_meta
INSERT INTO {t}meta (name, value) VALUES (:name, :value)

-- set_meta
{add_meta} ON CONFLICT (name) DO UPDATE SET value = :value

-- deleted_queues
SELECT name, value FROM {t}meta WHERE name LIKE 'gone:%'

-- delete_meta
DELETE FROM {t}meta WHERE name = :name

-- delete_metas
DELETE FROM {t}meta WHERE name IN :names

-- owners
SELECT holder, until_at - {now} FROM {t}owner WHERE queue_id = :queue

-- ownerships
SELECT queue_id, holder, until_at - {now} FROM {t}owner

-- add_owner
INSERT INTO {t}owner (queue_id, holder, until_at) VALUES (:queue, :holder, {now} + :lease)

-- set_owner
{add_owner} ON CONFLICT (queue_id, holder) DO UPDATE SET until_at = excluded.until_at

-- renew_owner
UPDATE {t}owner SET until_at = {now} + :lease WHERE holder = :holder

-- delete_owner
DELETE FROM {t}owner WHERE queue_id = :queue AND holder = :holder

-- owner_queues
SELECT queue_id FROM {t}owner WHERE holder = :holder

-- peek
SELECT CASE WHEN EXISTS (SELECT 1 FROM {t}message WHERE queue_id = :queue AND state = 0)
         OR EXISTS (SELECT 1 FROM {t}message WHERE queue_id = :queue AND state <> 0 AND visible_at <= {now})
       THEN 1 ELSE 0 END,
       (SELECT min(visible_at) FROM {t}message WHERE queue_id = :queue AND state <> 0 AND visible_at > {now}) - {now},
       (SELECT value FROM {t}meta WHERE name = 'topology')

-- fetch_again
SELECT seq, token, expires_at, enqueued_at, exchange, routing_key, headers, properties, body, rank_key
FROM {t}message WHERE queue_id = :queue AND state <> 0 AND state = 1 AND holder = :fetch_id ORDER BY rank_key, seq

-- insert
INSERT INTO {t}message (queue_id, state, rank_key, visible_at, expires_at, enqueued_at, exchange, routing_key,
headers, properties, body) VALUES (:queue_id, :state, :rank_key, :visible_at, :expires_at, :enqueued_at, :exchange,
:routing_key, :headers, :properties, :body)

-- lock_held
SELECT seq, holder FROM {t}message WHERE seq IN :seqs AND state = 1 FOR UPDATE

-- existing
SELECT seq FROM {t}message WHERE seq IN :seqs

-- remove
DELETE FROM {t}message WHERE seq IN :seqs

-- remove_held
DELETE FROM {t}message WHERE seq IN :seqs AND (seq, holder) IN :pairs AND state = 1

-- requeue
UPDATE {t}message SET state = CASE WHEN :delay > 0 THEN 2 ELSE 0 END, visible_at = {now} + :delay, holder = NULL
WHERE seq IN :seqs

-- requeue_changed
UPDATE {t}message SET state = CASE WHEN :delay > 0 THEN 2 ELSE 0 END, visible_at = {now} + :delay, holder = NULL,
headers = :headers, properties = :properties WHERE seq = :seq

-- undo_fetch
-- After a takeover, a ready row still has its holder. The new consumer would skip it while it is locked here.
UPDATE {t}message SET state = 0, token = token - 1, visible_at = {now}, holder = NULL
WHERE seq IN :seqs AND holder = :fetch_id AND state + 0 = 1

-- extend_leases
UPDATE {t}message SET visible_at = {now} + :lease WHERE seq IN :seqs

-- dead_letter
INSERT INTO {t}message (queue_id, state, rank_key, visible_at, expires_at, enqueued_at, exchange, routing_key, headers,
properties, body)
SELECT :dead_letter_queue, 0, 0, {now}, NULL, {now}, exchange, routing_key, headers, properties, body
FROM {t}message WHERE seq IN :seqs ORDER BY seq

-- is_waiting
state <> 0

-- count_queue
-- The id, and the numbers of ready, waiting, due and leased messages.
SELECT :queue,
  (SELECT count(*) FROM (SELECT 1 AS one FROM {t}message WHERE queue_id = :queue AND state = 0 LIMIT :most) AS ready),
  count(*), count(CASE WHEN visible_at <= {now} THEN 1 END), count(CASE WHEN visible_at > {now} AND state = 1 THEN 1 END)
FROM (SELECT state, visible_at FROM {t}message WHERE queue_id = :queue AND {is_waiting} LIMIT :most) AS waiting

-- some_ready
-- In the order of the index. With `seq` alone, the planner would read the messages of other queues.
SELECT seq FROM {t}message WHERE queue_id = :queue AND state = 0 ORDER BY rank_key, seq LIMIT :most FOR UPDATE

-- some_due
SELECT seq FROM {t}message WHERE queue_id = :queue AND state <> 0 AND state = 2 AND visible_at <= {now}
ORDER BY visible_at, seq LIMIT :most FOR UPDATE

-- some_of
-- In two parts, because each index covers one of them.
SELECT seq FROM {t}message WHERE queue_id IN :queues AND state = 0
UNION ALL SELECT seq FROM {t}message WHERE queue_id IN :queues AND state <> 0 LIMIT :most

-- some_expired
SELECT seq, queue_id FROM {t}message WHERE expires_at IS NOT NULL AND expires_at <= {now} AND (state <> 1 OR visible_at <= {now})
ORDER BY expires_at LIMIT :most FOR UPDATE SKIP LOCKED

-- some_old
-- Reads only the first messages. Those behind a young message are young, too.
SELECT seq FROM {t}message WHERE state = 0 AND seq IN (
  SELECT seq FROM (SELECT seq, enqueued_at FROM {t}message WHERE queue_id = :queue AND state = 0 AND rank_key = :rank
                   ORDER BY rank_key, seq LIMIT :most) AS first
  WHERE enqueued_at <= {now} - :age)
FOR UPDATE SKIP LOCKED

-- exclusive
SELECT holder, token, until_at - {now} FROM {t}exclusive WHERE queue_id = :queue FOR UPDATE

-- exclusive_unless_locked
SELECT holder, token, until_at - {now} FROM {t}exclusive WHERE queue_id = :queue FOR UPDATE SKIP LOCKED

-- exclusive_exists
SELECT 1 FROM {t}exclusive WHERE queue_id = :queue

-- exclusive_holders
SELECT queue_id, holder FROM {t}exclusive WHERE queue_id IN :queues AND until_at > {now}

-- insert_exclusive
INSERT INTO {t}exclusive (queue_id, holder, token, until_at) VALUES (:queue, :holder, 1, {now} + :lease)

-- take_exclusive
UPDATE {t}exclusive SET holder = :holder, token = token + 1, until_at = {now} + :lease WHERE queue_id = :queue

-- return_held
UPDATE {t}message SET state = 0 WHERE queue_id = :queue AND state <> 0 AND state = 1

-- renew_exclusive
UPDATE {t}exclusive SET until_at = {now} + :lease WHERE queue_id = :queue AND holder = :holder AND token = :fence

-- release_exclusive
UPDATE {t}exclusive SET until_at = 0 WHERE queue_id = :queue AND holder = :holder

-- clock
SELECT {now}, (SELECT value FROM {t}meta WHERE name = 'topology'), ({has_exclusive})

-- has_exclusive
SELECT 1 FROM {t}exclusive WHERE queue_id = :queue AND holder = :holder AND token = :fence
