SELECT pg_catalog.set_config('search_path', '', false);
CREATE TABLE public.acemq_binding (
    exchange text NOT NULL COLLATE pg_catalog."C",
    pattern text NOT NULL COLLATE pg_catalog."C",
    queue_id integer NOT NULL
);
CREATE TABLE public.acemq_exchange (
    name text NOT NULL COLLATE pg_catalog."C",
    kind text NOT NULL
);
CREATE TABLE public.acemq_exclusive (
    queue_id integer NOT NULL,
    holder text NOT NULL,
    token bigint NOT NULL,
    until_at bigint NOT NULL
);
CREATE TABLE public.acemq_idempotency (
    message_id character varying(255) NOT NULL,
    state character varying(16) NOT NULL,
    token bigint NOT NULL,
    fingerprint bytea,
    recorded_at bigint NOT NULL,
    expires_at bigint NOT NULL
);
CREATE TABLE public.acemq_job_attempts (
    job_id character varying(36) NOT NULL COLLATE pg_catalog."C",
    fence bigint NOT NULL,
    attempt integer NOT NULL,
    counted smallint NOT NULL,
    worker text,
    started_at bigint,
    ended_at bigint NOT NULL,
    outcome character varying(16) NOT NULL COLLATE pg_catalog."C",
    reason character varying(32) COLLATE pg_catalog."C",
    error_type text,
    error text,
    traceback text,
    retry_at bigint
);
CREATE TABLE public.acemq_job_audit (
    id character varying(36) NOT NULL COLLATE pg_catalog."C",
    at bigint NOT NULL,
    by text NOT NULL,
    via character varying(16) NOT NULL COLLATE pg_catalog."C",
    request text,
    action character varying(40) NOT NULL COLLATE pg_catalog."C",
    target text NOT NULL,
    filter text,
    affected integer NOT NULL,
    skipped integer NOT NULL,
    sample text,
    detail text
);
CREATE TABLE public.acemq_job_breakers (
    task character varying(128) NOT NULL COLLATE pg_catalog."C",
    state smallint DEFAULT 0 NOT NULL,
    generation integer DEFAULT 0 NOT NULL,
    forced_by text,
    window_at bigint DEFAULT 0 NOT NULL,
    failures integer DEFAULT 0 NOT NULL,
    ended integer DEFAULT 0 NOT NULL,
    until bigint,
    probes integer DEFAULT 1 NOT NULL,
    good integer DEFAULT 0 NOT NULL
);
CREATE TABLE public.acemq_job_claims (
    task character varying(128) NOT NULL COLLATE pg_catalog."C",
    idempotency_key character varying(255) NOT NULL COLLATE pg_catalog."C",
    job_id character varying(36) NOT NULL COLLATE pg_catalog."C",
    fence bigint NOT NULL,
    state smallint NOT NULL,
    expires_at bigint
);
CREATE TABLE public.acemq_job_dedupe_keys (
    task character varying(128) NOT NULL COLLATE pg_catalog."C",
    dedupe_key character varying(255) NOT NULL COLLATE pg_catalog."C",
    job_id character varying(36) NOT NULL COLLATE pg_catalog."C",
    until smallint NOT NULL,
    expires_at bigint
);
CREATE TABLE public.acemq_job_followups (
    at bigint NOT NULL,
    nonce bigint NOT NULL,
    kind character varying(16) NOT NULL COLLATE pg_catalog."C",
    name character varying(255) NOT NULL COLLATE pg_catalog."C"
);
CREATE TABLE public.acemq_job_locks (
    lock_key character varying(255) NOT NULL COLLATE pg_catalog."C",
    head character varying(36) COLLATE pg_catalog."C"
);
CREATE TABLE public.acemq_job_maintenance (
    name character varying(128) NOT NULL COLLATE pg_catalog."C",
    worker text NOT NULL,
    lease_until bigint NOT NULL
);
CREATE TABLE public.acemq_job_meta (
    name character varying(128) NOT NULL COLLATE pg_catalog."C",
    value text NOT NULL
);
CREATE TABLE public.acemq_job_occurrences (
    id character varying(220) NOT NULL COLLATE pg_catalog."C",
    name character varying(128) NOT NULL COLLATE pg_catalog."C",
    scope character varying(70) NOT NULL COLLATE pg_catalog."C",
    due_at bigint NOT NULL,
    outcome character varying(16) NOT NULL COLLATE pg_catalog."C",
    job_id character varying(36) COLLATE pg_catalog."C",
    count integer NOT NULL,
    made_at bigint NOT NULL,
    triggered_by text
);
CREATE TABLE public.acemq_job_queues (
    name character varying(128) NOT NULL COLLATE pg_catalog."C",
    cap integer,
    rate_starts integer,
    rate_per bigint,
    paused_at bigint,
    paused_by text,
    note text,
    keep_done bigint,
    keep_dead bigint,
    revision integer DEFAULT 1 NOT NULL,
    group_cap integer
);
CREATE TABLE public.acemq_job_rates (
    rate_key character varying(140) NOT NULL COLLATE pg_catalog."C",
    started bigint DEFAULT 0 NOT NULL,
    held_until bigint
);
CREATE TABLE public.acemq_job_results (
    job_id character varying(36) NOT NULL COLLATE pg_catalog."C",
    task character varying(128) NOT NULL COLLATE pg_catalog."C",
    payload text NOT NULL,
    content_type text NOT NULL,
    expires_at bigint NOT NULL
);
CREATE TABLE public.acemq_job_schedules (
    name character varying(128) NOT NULL COLLATE pg_catalog."C",
    cron character varying(200) NOT NULL COLLATE pg_catalog."C",
    zone character varying(64) NOT NULL COLLATE pg_catalog."C",
    task character varying(128) NOT NULL COLLATE pg_catalog."C",
    queue character varying(128) NOT NULL COLLATE pg_catalog."C",
    rank_key smallint NOT NULL,
    payload text NOT NULL,
    content_type text NOT NULL,
    misfire character varying(16) NOT NULL COLLATE pg_catalog."C",
    "window" bigint NOT NULL,
    tolerance bigint NOT NULL,
    overlap character varying(16) NOT NULL COLLATE pg_catalog."C",
    scope character varying(16) NOT NULL COLLATE pg_catalog."C",
    node_timeout bigint NOT NULL,
    enabled smallint NOT NULL,
    version integer NOT NULL,
    declared character varying(64) NOT NULL COLLATE pg_catalog."C",
    revision integer NOT NULL,
    edited_by text,
    edited_at bigint,
    job_options text
);
CREATE TABLE public.acemq_job_series (
    minute bigint NOT NULL,
    queue character varying(128) NOT NULL COLLATE pg_catalog."C",
    task character varying(128) NOT NULL COLLATE pg_catalog."C",
    outcome character varying(16) NOT NULL COLLATE pg_catalog."C",
    stripe smallint NOT NULL,
    n bigint NOT NULL,
    total_us bigint NOT NULL,
    max_us bigint NOT NULL
);
CREATE TABLE public.acemq_job_starts (
    rate_key character varying(140) NOT NULL COLLATE pg_catalog."C",
    number bigint NOT NULL,
    at bigint NOT NULL,
    expires_at bigint NOT NULL
);
CREATE TABLE public.acemq_job_steps (
    job_id character varying(36) NOT NULL COLLATE pg_catalog."C",
    name character varying(128) NOT NULL COLLATE pg_catalog."C",
    payload text NOT NULL,
    content_type text NOT NULL
);
CREATE TABLE public.acemq_job_subqueues (
    queue character varying(128) NOT NULL COLLATE pg_catalog."C",
    task character varying(128) NOT NULL COLLATE pg_catalog."C",
    node character varying(64) NOT NULL COLLATE pg_catalog."C",
    rank_key smallint NOT NULL,
    nonce bigint NOT NULL
);
CREATE TABLE public.acemq_job_tags (
    tag character varying(64) NOT NULL COLLATE pg_catalog."C",
    job_id character varying(36) NOT NULL COLLATE pg_catalog."C"
);
CREATE TABLE public.acemq_job_ticks (
    name character varying(128) NOT NULL COLLATE pg_catalog."C",
    scope character varying(70) NOT NULL COLLATE pg_catalog."C",
    checked_until bigint NOT NULL
);
CREATE TABLE public.acemq_job_waits (
    job_id character varying(36) NOT NULL COLLATE pg_catalog."C",
    parent character varying(36) NOT NULL COLLATE pg_catalog."C",
    failed smallint NOT NULL
);
CREATE TABLE public.acemq_job_workers (
    id character varying(255) NOT NULL COLLATE pg_catalog."C",
    node character varying(64) NOT NULL COLLATE pg_catalog."C",
    host text NOT NULL,
    pid bigint NOT NULL,
    version text NOT NULL,
    queues text NOT NULL,
    tasks text NOT NULL,
    concurrency integer NOT NULL,
    in_flight integer NOT NULL,
    state character varying(16) NOT NULL COLLATE pg_catalog."C",
    started_at bigint NOT NULL,
    heartbeat_at bigint NOT NULL,
    alive_until bigint NOT NULL,
    longest_block bigint DEFAULT 0 NOT NULL
);
CREATE TABLE public.acemq_jobs (
    id character varying(36) NOT NULL COLLATE pg_catalog."C",
    queue character varying(128) NOT NULL COLLATE pg_catalog."C",
    task character varying(128) NOT NULL COLLATE pg_catalog."C",
    node character varying(64) DEFAULT ''::character varying NOT NULL COLLATE pg_catalog."C",
    rank_key smallint DEFAULT 0 NOT NULL,
    due_at bigint NOT NULL,
    created_at bigint NOT NULL,
    eligible_since bigint NOT NULL,
    fence bigint DEFAULT 0 NOT NULL,
    attempt integer DEFAULT 0 NOT NULL,
    interruptions integer DEFAULT 0 NOT NULL,
    worker text,
    started_at bigint,
    cancel_at bigint,
    cancel_by text,
    cancel_note text,
    requeued_by text,
    max_attempts integer,
    max_age bigint,
    retry_after_crash smallint DEFAULT 0 NOT NULL,
    progress smallint,
    progress_note text,
    last_reason character varying(32) COLLATE pg_catalog."C",
    last_error text,
    schedule character varying(128) COLLATE pg_catalog."C",
    scope character varying(70) COLLATE pg_catalog."C",
    scheduled_for bigint,
    occurrence character varying(220) COLLATE pg_catalog."C",
    dedupe_key character varying(255) COLLATE pg_catalog."C",
    dedupe_until smallint,
    lock_key character varying(255) COLLATE pg_catalog."C",
    after_ids text,
    after_end smallint,
    awaited smallint,
    created_by text,
    tags text,
    payload text NOT NULL,
    content_type text NOT NULL,
    headers text,
    revision integer DEFAULT 1 NOT NULL,
    state smallint NOT NULL,
    waiting smallint DEFAULT 0 NOT NULL,
    fetch_id character varying(36) COLLATE pg_catalog."C",
    lease_until bigint,
    turn bigint
)
WITH (fillfactor='70', autovacuum_vacuum_scale_factor='0.02');
CREATE TABLE public.acemq_jobs_dead (
    id character varying(36) NOT NULL COLLATE pg_catalog."C",
    queue character varying(128) NOT NULL COLLATE pg_catalog."C",
    task character varying(128) NOT NULL COLLATE pg_catalog."C",
    node character varying(64) DEFAULT ''::character varying NOT NULL COLLATE pg_catalog."C",
    rank_key smallint DEFAULT 0 NOT NULL,
    due_at bigint NOT NULL,
    created_at bigint NOT NULL,
    eligible_since bigint NOT NULL,
    fence bigint DEFAULT 0 NOT NULL,
    attempt integer DEFAULT 0 NOT NULL,
    interruptions integer DEFAULT 0 NOT NULL,
    worker text,
    started_at bigint,
    cancel_at bigint,
    cancel_by text,
    cancel_note text,
    requeued_by text,
    max_attempts integer,
    max_age bigint,
    retry_after_crash smallint DEFAULT 0 NOT NULL,
    progress smallint,
    progress_note text,
    last_reason character varying(32) COLLATE pg_catalog."C",
    last_error text,
    schedule character varying(128) COLLATE pg_catalog."C",
    scope character varying(70) COLLATE pg_catalog."C",
    scheduled_for bigint,
    occurrence character varying(220) COLLATE pg_catalog."C",
    dedupe_key character varying(255) COLLATE pg_catalog."C",
    dedupe_until smallint,
    lock_key character varying(255) COLLATE pg_catalog."C",
    after_ids text,
    after_end smallint,
    awaited smallint,
    created_by text,
    tags text,
    payload text NOT NULL,
    content_type text NOT NULL,
    headers text,
    revision integer DEFAULT 1 NOT NULL,
    dead_at bigint NOT NULL,
    reason character varying(32) NOT NULL COLLATE pg_catalog."C",
    error_type text,
    error text,
    traceback text,
    fault character varying(16) COLLATE pg_catalog."C",
    abandoned smallint DEFAULT 0 NOT NULL,
    original_payload text,
    edited_by text
);
CREATE TABLE public.acemq_jobs_done (
    id character varying(36) NOT NULL COLLATE pg_catalog."C",
    queue character varying(128) NOT NULL COLLATE pg_catalog."C",
    task character varying(128) NOT NULL COLLATE pg_catalog."C",
    node character varying(64) DEFAULT ''::character varying NOT NULL COLLATE pg_catalog."C",
    rank_key smallint DEFAULT 0 NOT NULL,
    due_at bigint NOT NULL,
    created_at bigint NOT NULL,
    eligible_since bigint NOT NULL,
    fence bigint DEFAULT 0 NOT NULL,
    attempt integer DEFAULT 0 NOT NULL,
    interruptions integer DEFAULT 0 NOT NULL,
    worker text,
    started_at bigint,
    cancel_at bigint,
    cancel_by text,
    cancel_note text,
    requeued_by text,
    max_attempts integer,
    max_age bigint,
    retry_after_crash smallint DEFAULT 0 NOT NULL,
    progress smallint,
    progress_note text,
    last_reason character varying(32) COLLATE pg_catalog."C",
    last_error text,
    schedule character varying(128) COLLATE pg_catalog."C",
    scope character varying(70) COLLATE pg_catalog."C",
    scheduled_for bigint,
    occurrence character varying(220) COLLATE pg_catalog."C",
    dedupe_key character varying(255) COLLATE pg_catalog."C",
    dedupe_until smallint,
    lock_key character varying(255) COLLATE pg_catalog."C",
    after_ids text,
    after_end smallint,
    awaited smallint,
    created_by text,
    tags text,
    payload text NOT NULL,
    content_type text NOT NULL,
    headers text,
    revision integer DEFAULT 1 NOT NULL,
    finished_at bigint NOT NULL,
    duration bigint NOT NULL,
    outcome character varying(16) NOT NULL COLLATE pg_catalog."C",
    note text
);
CREATE TABLE public.acemq_message (
    seq bigint NOT NULL,
    queue_id integer NOT NULL,
    state smallint NOT NULL,
    rank_key smallint NOT NULL,
    visible_at bigint NOT NULL,
    token bigint DEFAULT 0 NOT NULL,
    expires_at bigint,
    enqueued_at bigint NOT NULL,
    holder text,
    exchange text NOT NULL,
    routing_key text NOT NULL,
    headers text NOT NULL,
    properties text NOT NULL,
    body bytea NOT NULL
)
WITH (fillfactor='85', autovacuum_vacuum_scale_factor='0.02');
ALTER TABLE public.acemq_message ALTER COLUMN seq ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.acemq_message_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.acemq_meta (
    name text NOT NULL COLLATE pg_catalog."C",
    value text NOT NULL
);
CREATE TABLE public.acemq_outbox (
    seq bigint NOT NULL,
    id character varying(64) NOT NULL,
    order_key character varying(255),
    exchange_name character varying(255) NOT NULL,
    routing_key character varying(255) NOT NULL,
    body bytea NOT NULL,
    content_type character varying(255),
    headers text NOT NULL,
    created_at bigint NOT NULL,
    attempts integer DEFAULT 0 NOT NULL,
    last_error character varying(1000),
    not_before bigint,
    leased_until bigint,
    lease_token bigint DEFAULT '0'::bigint NOT NULL,
    published_at bigint
)
WITH (fillfactor='70');
ALTER TABLE public.acemq_outbox ALTER COLUMN seq ADD GENERATED BY DEFAULT AS IDENTITY (
    SEQUENCE NAME public.acemq_outbox_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.acemq_owner (
    queue_id integer NOT NULL,
    holder text NOT NULL,
    until_at bigint NOT NULL
);
CREATE TABLE public.acemq_queue (
    id integer NOT NULL,
    name text NOT NULL COLLATE pg_catalog."C",
    spec text NOT NULL
);
ALTER TABLE public.acemq_queue ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.acemq_queue_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);
CREATE TABLE public.acemq_schema_registry (
    id bigint NOT NULL,
    subject character varying(255) NOT NULL,
    version integer NOT NULL,
    kind character varying(255) NOT NULL,
    definition text NOT NULL,
    fingerprint character varying(64) NOT NULL
);
CREATE TABLE public.acemq_stream_offsets (
    reader character varying(255) NOT NULL,
    stream character varying(255) NOT NULL,
    last_offset bigint NOT NULL,
    saved_at bigint NOT NULL
);
INSERT INTO public.acemq_binding VALUES ('events', 'order.*', 1);
INSERT INTO public.acemq_binding VALUES ('sums', 'a', 10);
INSERT INTO public.acemq_binding VALUES ('sums', 'b', 11);
INSERT INTO public.acemq_binding VALUES ('secrets', '', 14);
INSERT INTO public.acemq_binding VALUES ('secrets', '', 15);
INSERT INTO public.acemq_exchange VALUES ('events', 'topic');
INSERT INTO public.acemq_exchange VALUES ('sums', 'direct');
INSERT INTO public.acemq_exchange VALUES ('secrets', 'fanout');
INSERT INTO public.acemq_idempotency VALUES ('acemq: claims by message id alone', 'CONFIRMED', 0, NULL, 1799139228146, 9007199254740992);
INSERT INTO public.acemq_idempotency VALUES ('mails:mail-1', 'CONFIRMED', 1799139228147, NULL, 1799139228147, 4952739228150);
INSERT INTO public.acemq_idempotency VALUES ('running', 'CLAIMED', 1799139228152, NULL, 1799139228152, 4952739228152);
INSERT INTO public.acemq_idempotency VALUES ('acemq: claims by step alone', 'CONFIRMED', 0, NULL, 4953344028153, 9007199254740992);
INSERT INTO public.acemq_idempotency VALUES ('billing.check:bill-1', 'CONFIRMED', 1799139228197, NULL, 1799139228197, 4952739228201);
INSERT INTO public.acemq_idempotency VALUES ('check:bill-1', 'CONFIRMED', -1799139228197, NULL, 1799139228199, 4952739228202);
INSERT INTO public.acemq_idempotency VALUES ('billing.check:bill-2', 'CONFIRMED', 1799139228200, NULL, 1799139228200, 4952739228206);
INSERT INTO public.acemq_idempotency VALUES ('check:bill-2', 'CONFIRMED', -1799139228200, NULL, 1799139228203, 4952739228207);
INSERT INTO public.acemq_idempotency VALUES ('changes:change-1', 'CONFIRMED', 1799139228295, '\x5dc8b1a896057e2e023be534a9ba157f78ef07b290c10f0fd7a8624a6d9d020b', 1799139228295, 4952739228296);
INSERT INTO public.acemq_idempotency VALUES ('secret-1', 'CONFIRMED', 1799139228339, '\x73a4c324bf68a323f3bba0ec260d6d7eb2910e00a690773b3412a0adfad0d5f8', 1799139228339, 4952739228343);
INSERT INTO public.acemq_idempotency VALUES ('pay:accepted', 'CONFIRMED', 1799139229713, NULL, 1799139229713, 4952739229713);
INSERT INTO public.acemq_idempotency VALUES ('audit:entry-1', 'CONFIRMED', 1799139229789, NULL, 1799139229789, 4952739229789);
INSERT INTO public.acemq_idempotency VALUES ('audit:entry-2', 'CONFIRMED', 1799139229795, NULL, 1799139229795, 4952739229795);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50d-fbdc-71bd-b803-1ee798f5ea44', 127654514, 1, 1, 'vm:11935:d3a03849', 1799139228703632, 1799139228733628, 'retried', 'transient', 'ConnectionError', 'the carrier is away', '  Traceback (most recent call last):
    File "/tmp/acemq-97a44fb/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-97a44fb/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', 1799139228733628);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50d-fbdc-71bd-b803-1ee798f5ea44', 127654515, 2, 1, 'vm:11935:d3a03849', 1799139228747031, 1799139228754026, 'dead', 'transient', 'ConnectionError', 'the carrier is away', '  Traceback (most recent call last):
    File "/tmp/acemq-97a44fb/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-97a44fb/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', NULL);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50d-fcd1-79d5-88d0-9de52ab74ade', 127654515, 1, 1, 'vm:11935:dd1fd01d', 1799139228924577, 1799139228968272, 'dead', 'cancelled', 'compensated: FatalError', 'step ''book'' failed: no courier', '  Traceback (most recent call last):
    File "/tmp/acemq-97a44fb/tests/stored/programs/jobs.py", line 66, in refuse
      raise FatalError("no courier")
  acemq.errors.FatalError: no courier', NULL);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50d-fcd8-7db7-9820-ab2a273314d5', 127654515, 1, 1, 'vm:11935:dd1fd01d', 1799139228924577, 1799139228968272, 'dead', 'fatal', 'unresolved: FatalError', '''reserve'' could not be undone: the bank refuses (the saga ended with FatalError: step ''book'' failed: no courier)', '  Traceback (most recent call last):
    File "/tmp/acemq-97a44fb/tests/stored/programs/jobs.py", line 63, in undo
      await self.do(undoing)
    File "/tmp/acemq-97a44fb/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  acemq.errors.FatalError: the bank refuses', NULL);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50d-fdee-7066-9088-3798d9053fcc', 127654516, 1, 0, 'vm:11935:df258694', 1799139229222283, 1799139229327380, 'snoozed', NULL, NULL, 'waits for signal ''a''; waits for signal ''b''', NULL, 2114758429327380);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50d-fdf6-73af-9cba-835a29132750', 127654516, 1, 0, 'vm:11935:df258694', 1799139229222283, 1799139229360000, 'snoozed', NULL, NULL, 'step ''flow'' waits for signal ''a''; waits for signal ''b''', NULL, 2114758429360000);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50d-fdee-7066-9088-3798d9053fcc', 127654517, 1, 0, 'vm:11935:c9a15a04', 1799139229441146, 1799139229465202, 'snoozed', NULL, NULL, 'waits for signal ''a''', NULL, 2114758429465202);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50d-fdf6-73af-9cba-835a29132750', 127654517, 1, 0, 'vm:11935:c9a15a04', 1799139229441146, 1799139229485018, 'snoozed', NULL, NULL, 'step ''flow'' waits for signal ''a''', NULL, 2114758429485018);
INSERT INTO public.acemq_job_audit VALUES ('01799139228841617207-246c8ab80d1de1', 1799139228838197, 'code', 'code', NULL, 'limit', 'words', NULL, 1, 0, NULL, '1000 per 60 s');
INSERT INTO public.acemq_job_audit VALUES ('01799139229564740473-8cacd898a0fa7e', 1799139229565127, 'code', 'code', NULL, 'cap_groups', 'groups', NULL, 1, 0, NULL, '1');
INSERT INTO public.acemq_job_dedupe_keys VALUES ('echo', 'key', '01a2e50d-fc84-7bff-8e6a-16f024a32720', 0, NULL);
INSERT INTO public.acemq_job_locks VALUES ('account', '01a2e50d-fc8b-7cf4-a96c-69050ac3770b');
INSERT INTO public.acemq_job_maintenance VALUES ('retention', 'vm:11935:dd1fd01d', 1799139709125148);
INSERT INTO public.acemq_job_meta VALUES ('installation', '2822e4a8-391f-4b6a-a913-4e56f16d3053');
INSERT INTO public.acemq_job_meta VALUES ('version', '2');
INSERT INTO public.acemq_job_queues VALUES ('results', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('payments', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('words', NULL, 1000, 60000000, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('sagas', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('waiting', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('groups', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, 1);
INSERT INTO public.acemq_job_results VALUES ('01a2e50d-fb6e-768b-99a2-477655b2c35b', 'echo', '{"result":"Zoë €"}', 'application/json', 4952825628377629);
INSERT INTO public.acemq_job_results VALUES ('01a2e50d-fbd7-7a4f-a920-e110b9a08d61', 'echo', '{"result":"done"}', 'application/json', 1799225628713163);
INSERT INTO public.acemq_job_schedules VALUES ('yearly', '0 0 1 1 *', 'Europe/Paris', 'echo', 'reports', 0, '{"word":"report"}', 'application/json', 'latest', 86400000000, 60000000, 'skip', 'cluster', 86400000000, 1, 1, 'a9af636ea9371667e9a4e548282ccc8fc2f47e8a6dbff9eb45db0e60d625c36a', 1, NULL, NULL, '{"headers":{},"tags":[],"created_by":null,"max_attempts":2,"max_age":null,"retry_after_crash":false,"lock":null}');
INSERT INTO public.acemq_job_series VALUES (82545653, 'results', 'echo', 'succeeded', 8, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (29985653, 'words', 'echo', 'succeeded', 8, 1, 11091, 11091);
INSERT INTO public.acemq_job_series VALUES (29985653, 'payments', 'pay', 'retried', 0, 1, 29996, 29996);
INSERT INTO public.acemq_job_series VALUES (29985653, 'payments', 'pay', 'dead', 0, 1, 6995, 6995);
INSERT INTO public.acemq_job_series VALUES (29985653, 'sagas', 'saga.place', 'dead', 10, 2, 87390, 43695);
INSERT INTO public.acemq_job_series VALUES (29985653, 'waiting', 'order', 'snoozed', 2, 1, 105097, 105097);
INSERT INTO public.acemq_job_series VALUES (29985653, 'waiting', 'saga.order', 'snoozed', 2, 1, 137717, 137717);
INSERT INTO public.acemq_job_series VALUES (29985653, 'waiting', 'order', 'snoozed', 13, 1, 24056, 24056);
INSERT INTO public.acemq_job_series VALUES (29985653, 'waiting', 'saga.order', 'snoozed', 13, 1, 43872, 43872);
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fbdc-71bd-b803-1ee798f5ea44', 'charge', '{"result":"charge"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fcd1-79d5-88d0-9de52ab74ade', '1. done reserve (attempt 1)', '{"result":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fcd8-7db7-9820-ab2a273314d5', '1. done reserve (attempt 1)', '{"result":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fcd1-79d5-88d0-9de52ab74ade', '2. failed book (attempt 1)', '{"result":{"error_type":"FatalError","text":"step ''book'' failed: no courier","fault":"6bce080989912023"}}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fcd8-7db7-9820-ab2a273314d5', '2. failed book (attempt 1)', '{"result":{"error_type":"FatalError","text":"step ''book'' failed: no courier","fault":"6bce080989912023"}}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fcd1-79d5-88d0-9de52ab74ade', '3. undone reserve (attempt 1)', '{"result":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fcd8-7db7-9820-ab2a273314d5', '3. unresolved reserve (attempt 1)', '{"result":{"error_type":"FatalError","text":"the bank refuses","fault":"c3760b8521d31b1c","after":"0"}}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdee-7066-9088-3798d9053fcc', 'charge', '{"result":"charge"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdf6-73af-9cba-835a29132750', '1. done charge (attempt 1)', '{"result":"charge"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdee-7066-9088-3798d9053fcc', 'inner', '{"result":"inner"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdf6-73af-9cba-835a29132750', 'inner', '{"result":"inner"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdee-7066-9088-3798d9053fcc', 'outer', '{"result":"inner"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdf6-73af-9cba-835a29132750', 'outer', '{"result":"inner"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdee-7066-9088-3798d9053fcc', 'acemq.wait never', '{"since":"2027-01-05T08:53:49.265535Z","until":"2027-01-05T08:53:49.265535Z","type":"str","schema":{"type":"string"},"saga_step":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdf6-73af-9cba-835a29132750', 'acemq.wait never', '{"since":"2027-01-05T08:53:49.272475Z","until":"2027-01-05T08:53:49.272475Z","type":"str","schema":{"type":"string"},"saga_step":"flow"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdee-7066-9088-3798d9053fcc', 'acemq.signal never
1', '', 'timeout');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdee-7066-9088-3798d9053fcc', 'acemq.wait nap', '{"since":"2027-01-05T08:53:49.290283Z","until":"2027-01-05T08:53:49.290283Z","type":null,"schema":{},"saga_step":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdf6-73af-9cba-835a29132750', 'acemq.signal never
1', '', 'timeout');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdee-7066-9088-3798d9053fcc', 'acemq.waited never', '1', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdee-7066-9088-3798d9053fcc', 'acemq.waited nap', 'null', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdee-7066-9088-3798d9053fcc', 'ask a', '{"result":"ask a"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdee-7066-9088-3798d9053fcc', 'ask b', '{"result":"ask b"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdf6-73af-9cba-835a29132750', 'acemq.wait nap', '{"since":"2027-01-05T08:53:49.305669Z","until":"2027-01-05T08:53:49.305669Z","type":null,"schema":{},"saga_step":"flow"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdee-7066-9088-3798d9053fcc', 'acemq.wait a', '{"since":"2027-01-05T08:53:49.311118Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdee-7066-9088-3798d9053fcc', 'acemq.wait b', '{"since":"2027-01-05T08:53:49.312874Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdf6-73af-9cba-835a29132750', 'acemq.waited never', '1', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdf6-73af-9cba-835a29132750', 'acemq.waited nap', 'null', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdf6-73af-9cba-835a29132750', 'ask a', '{"result":"ask a"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdf6-73af-9cba-835a29132750', 'ask b', '{"result":"ask b"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdf6-73af-9cba-835a29132750', 'acemq.wait a', '{"since":"2027-01-05T08:53:49.339196Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":"flow"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdf6-73af-9cba-835a29132750', 'acemq.wait b', '{"since":"2027-01-05T08:53:49.342518Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":"flow"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdee-7066-9088-3798d9053fcc', 'acemq.signal early
1', '{"result":"got early"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdee-7066-9088-3798d9053fcc', 'acemq.signal b
1', '{"result":"got b"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdf6-73af-9cba-835a29132750', 'acemq.signal early
1', '{"result":"got early"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdf6-73af-9cba-835a29132750', 'acemq.signal b
1', '{"result":"got b"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdee-7066-9088-3798d9053fcc', 'acemq.waited b', '1', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdf6-73af-9cba-835a29132750', 'acemq.waited b', '1', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdee-7066-9088-3798d9053fcc', 'got b', '{"result":"got b"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50d-fdf6-73af-9cba-835a29132750', 'got b', '{"result":"got b"}', 'application/json');
INSERT INTO public.acemq_job_subqueues VALUES ('words', 'echo', '', 0, 493126345030721536);
INSERT INTO public.acemq_job_subqueues VALUES ('payments', 'pay', '', 0, -1799139229118892);
INSERT INTO public.acemq_job_subqueues VALUES ('results', 'echo', '', 0, -1799139229118892);
INSERT INTO public.acemq_job_subqueues VALUES ('sagas', 'saga.place', '', 0, -1799139229118892);
INSERT INTO public.acemq_job_subqueues VALUES ('waiting', 'order', '', 0, 4570751551065540608);
INSERT INTO public.acemq_job_subqueues VALUES ('waiting', 'saga.order', '', 0, 1347275906918834176);
INSERT INTO public.acemq_job_subqueues VALUES ('groups', 'echo', '', 0, 2225006105505881088);
INSERT INTO public.acemq_job_subqueues VALUES ('confirmations', 'confirm', '', 0, 8734079729822697511);
INSERT INTO public.acemq_job_ticks VALUES ('yearly', 'cluster', 1799139228646146);
INSERT INTO public.acemq_job_waits VALUES ('01a2e50d-fc9b-763d-ba18-ffd825078381', '01a2e50d-fc94-750e-8085-a9577f9dfd12', 0);
INSERT INTO public.acemq_job_waits VALUES ('01a2e50d-fc9b-763d-ba18-ffd825078381', '01a2e50d-fc84-7bff-8e6a-16f024a32720', 0);
INSERT INTO public.acemq_jobs VALUES ('01a2e50d-fbbb-771c-8bab-cbaeb8d2369e', 'words', 'echo', '', 0, 4952825628377629, 4952739228377629, 4952825628377629, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 4952825628377629, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"never"}', 'application/json', NULL, 1, 0, 1, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50d-fc8b-7cf4-a96c-69050ac3770b', 'words', 'echo', '', 0, 1799139228812272, 1799139228812272, 1799139228812272, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139228812272, NULL, NULL, NULL, 'account', NULL, NULL, NULL, NULL, NULL, '{"word":"first"}', 'application/json', NULL, 1, 0, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50d-fc9b-763d-ba18-ffd825078381', 'words', 'echo', '', 0, 1799139228830296, 1799139228830296, 1799139228830296, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139228830296, NULL, NULL, NULL, NULL, '["01a2e50d-fc94-750e-8085-a9577f9dfd12","01a2e50d-fc84-7bff-8e6a-16f024a32720"]', 0, NULL, NULL, NULL, '{"word":"last"}', 'application/json', NULL, 1, -2, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50d-fc84-7bff-8e6a-16f024a32720', 'words', 'echo', '', 0, 1799139228805311, 1799139228805311, 1799139228805311, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139228805311, NULL, 'key', 0, NULL, NULL, NULL, 1, NULL, NULL, '{"word":"once"}', 'application/json', NULL, 1, 0, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50d-fc94-750e-8085-a9577f9dfd12', 'words', 'echo', '', 0, 1799139228822684, 1799139228822684, 1799139228822684, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139228822684, NULL, NULL, NULL, 'account', NULL, NULL, 1, NULL, NULL, '{"word":"second"}', 'application/json', NULL, 1, -1, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50d-fdee-7066-9088-3798d9053fcc', 'waiting', 'order', '', 0, 2114758429465202, 1799139229169459, 2114758429465202, 127654517, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139229169459, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"charge"}', 'application/json', NULL, 1, 0, 4, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50d-fdf6-73af-9cba-835a29132750', 'waiting', 'saga.order', '', 0, 2114758429485018, 1799139229174429, 2114758429485018, 127654517, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL, NULL, NULL, NULL, NULL, NULL, 1799139229174429, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"charge"}', 'application/json', '{"acemq-saga":"1"}', 1, 0, 4, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50d-ff66-7266-937d-e166bc7bd389', 'groups', 'echo', '', 0, 1799139229545558, 1799139229545558, 1799139229545558, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139229545558, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"a"}', 'application/json', '{"acemq-group":"a"}', 1, 0, 0, NULL, NULL, 69979763407995441);
INSERT INTO public.acemq_jobs VALUES ('01a2e50d-ff6a-7964-a544-da9f1cf46e2a', 'groups', 'echo', '', 0, 1799139229546948, 1799139229546948, 1799139229546948, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139229546948, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"a"}', 'application/json', '{"acemq-group":"a"}', 1, 0, 0, NULL, NULL, 69979763407995441);
INSERT INTO public.acemq_jobs VALUES ('01a2e50d-ff6b-7912-aaa0-fcc98fbc2b89', 'groups', 'echo', '', 0, 1799139229547927, 1799139229547927, 1799139229547927, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139229547927, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"a"}', 'application/json', '{"acemq-group":"a"}', 1, 0, 0, NULL, NULL, 69979763407995441);
INSERT INTO public.acemq_jobs VALUES ('01a2e50d-ff6c-7ab6-8884-94aa013a4a3d', 'groups', 'echo', '', 0, 1799139229548882, 1799139229548882, 1799139229548882, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139229548882, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"b"}', 'application/json', '{"acemq-group":"b"}', 1, 0, 0, NULL, NULL, 320532805010673524);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-062e-704b-bd6a-0c95c5831d05', 'confirmations', 'confirm', '', 0, 1799139231441193, 1799139231441193, 1799139231441193, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 5, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139231441193, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"name":"confirmation"}', 'application/json', NULL, 1, 0, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2e50d-fbdc-71bd-b803-1ee798f5ea44', 'payments', 'pay', '', 0, 1799139228733628, 1799139228636279, 1799139228636279, 127654515, 2, 0, 'vm:11935:d3a03849', 1799139228747031, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, 'transient', 'the carrier is away', NULL, NULL, 1799139228636279, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{}', 'application/json', NULL, 1, 1799139228754026, 'transient', 'ConnectionError', 'the carrier is away', '  Traceback (most recent call last):
    File "/tmp/acemq-97a44fb/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-97a44fb/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', '7079c33b19b3da32', 0, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2e50d-fcd1-79d5-88d0-9de52ab74ade', 'sagas', 'saga.place', '', 0, 1799139228887286, 1799139228887286, 1799139228887286, 127654515, 1, 0, 'vm:11935:dd1fd01d', 1799139228924577, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL, NULL, NULL, NULL, NULL, NULL, 1799139228887286, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"release"}', 'application/json', '{"acemq-saga":"1"}', 1, 1799139228968272, 'cancelled', 'compensated: FatalError', 'step ''book'' failed: no courier', '  Traceback (most recent call last):
    File "/tmp/acemq-97a44fb/tests/stored/programs/jobs.py", line 66, in refuse
      raise FatalError("no courier")
  acemq.errors.FatalError: no courier', '6bce080989912023', 0, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2e50d-fcd8-7db7-9820-ab2a273314d5', 'sagas', 'saga.place', '', 0, 1799139228889039, 1799139228889039, 1799139228889039, 127654515, 1, 0, 'vm:11935:dd1fd01d', 1799139228924577, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL, NULL, NULL, NULL, NULL, NULL, 1799139228889039, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"refund"}', 'application/json', '{"acemq-saga":"1"}', 1, 1799139228968272, 'fatal', 'unresolved: FatalError', '''reserve'' could not be undone: the bank refuses (the saga ended with FatalError: step ''book'' failed: no courier)', '  Traceback (most recent call last):
    File "/tmp/acemq-97a44fb/tests/stored/programs/jobs.py", line 63, in undo
      await self.do(undoing)
    File "/tmp/acemq-97a44fb/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  acemq.errors.FatalError: the bank refuses', 'half-done', 0, NULL, NULL);
INSERT INTO public.acemq_jobs_done VALUES ('01a2e50d-fb6e-768b-99a2-477655b2c35b', 'results', 'echo', '', 0, 4952739228377629, 4952739228377629, 4952739228377629, 1, 1, 0, 'vm:11935:e110fc65', 4952739228377629, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 4952739228377629, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"Zoë €"}', 'application/json', NULL, 1, 4952739228377629, 0, 'succeeded', NULL);
INSERT INTO public.acemq_jobs_done VALUES ('01a2e50d-fbd7-7a4f-a920-e110b9a08d61', 'words', 'echo', '', 0, 1799139228635198, 1799139228635198, 1799139228635198, 127654514, 1, 0, 'vm:11935:841f3e61', 1799139228702072, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139228635198, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"done"}', 'application/json', NULL, 1, 1799139228713163, 11091, 'succeeded', NULL);
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (1, 1, 0, 0, 1799139227764416, 0, NULL, 1799139227764416, NULL, 'events', 'order.placed', '{"x-acemq-id":"o-1","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"o-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139227748,"x-acemq-origin":"acemq@vm","client":"Zo\u00eb \u20ac \ud83d\ude00","number":1}', '{"type":"application/json","ordering_key":"f\u00fcr"}', '\xac010022626f756e6422');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (2, 1, 0, 0, 1799139227776552, 0, NULL, 1799139227776552, NULL, '', 'orders', '{"x-acemq-id":"o-large","x-acemq-type":"orders","x-acemq-version":1,"x-acemq-correlation":"o-large","x-acemq-attempt":1,"x-acemq-first-seen":1799139227767,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac010164363161643364622d623030312d343438332d616130362d383833363131383539653532');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (3, 4, 0, 0, 1799139227778385, 0, NULL, 1799139227778385, NULL, '', 'urgent', '{"x-acemq-id":"634301ff-3855-4ebd-bc8d-2823aeb44c9d","x-acemq-type":"urgent","x-acemq-version":1,"x-acemq-correlation":"634301ff-3855-4ebd-bc8d-2823aeb44c9d","x-acemq-attempt":1,"x-acemq-first-seen":1799139227777,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac0100226e6f726d616c22');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (4, 3, 0, 0, 1799139227780925, 0, NULL, 1799139227780925, NULL, '', 'urgent.high', '{"x-acemq-id":"8ae3a94e-e3f0-4126-9f25-6508b73cd8c8","x-acemq-type":"urgent","x-acemq-version":1,"x-acemq-correlation":"8ae3a94e-e3f0-4126-9f25-6508b73cd8c8","x-acemq-attempt":1,"x-acemq-first-seen":1799139227780,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac0100226869676822');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (5, 5, 2, 0, 1799139228782685, 0, NULL, 1799139227782685, NULL, '', 'later', '{"x-acemq-id":"1ee233b0-f482-41b8-91d9-b32ca9435720","x-acemq-type":"later","x-acemq-version":1,"x-acemq-correlation":"1ee233b0-f482-41b8-91d9-b32ca9435720","x-acemq-attempt":1,"x-acemq-first-seen":1799139227781,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac01002264756522');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (6, 5, 2, 0, 4952739227784401, 0, NULL, 1799139227784401, NULL, '', 'later', '{"x-acemq-id":"01d8299f-00d6-41c5-9597-b200627b1586","x-acemq-type":"later","x-acemq-version":1,"x-acemq-correlation":"01d8299f-00d6-41c5-9597-b200627b1586","x-acemq-attempt":1,"x-acemq-first-seen":1799139227783,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac0100226e6576657222');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (8, 6, 2, 0, 1799139228912751, 1, NULL, 1799139227876671, NULL, '', 'failing', '{"x-acemq-id":"52771ad3-60f9-4c6b-9bd6-06d102dbf010","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"52771ad3-60f9-4c6b-9bd6-06d102dbf010","x-acemq-attempt":2,"x-acemq-first-seen":1799139227864,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\x227265747269656422');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (11, 7, 0, 0, 1799139227924571, 0, NULL, 1799139227924571, NULL, '', 'failing.dlq', '{"x-acemq-id":"aaa9efd0-272d-4536-b07b-61465ed2f73d","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"aaa9efd0-272d-4536-b07b-61465ed2f73d","x-acemq-attempt":1,"x-acemq-first-seen":1799139227884,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no such customer","x-acemq-failed-queue":"failing","x-acemq-failed-at":1799139227909,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm"}', '{"type":"application/json"}', '\x2272656a656374656422');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (12, 8, 0, 0, 1799139227924571, 0, NULL, 1799139227924571, NULL, '', 'failing.parked', '{"x-acemq-id":"677a0489-eea0-4ed4-bdb8-e4ce46cd55be","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"677a0489-eea0-4ed4-bdb8-e4ce46cd55be","x-acemq-attempt":1,"x-acemq-first-seen":1799139227888,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: look at it","x-acemq-failed-queue":"failing","x-acemq-failed-at":1799139227909,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm"}', '{"type":"application/json"}', '\x227061726b656422');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (13, 9, 0, 0, 1799139228000308, 0, NULL, 1799139228000308, NULL, '', 'ledger.0', '{"x-acemq-id":"1fc9850e-6a0a-4df5-ab3c-1ac7ee5da473","x-acemq-type":"ledger.0","x-acemq-version":1,"x-acemq-correlation":"1fc9850e-6a0a-4df5-ab3c-1ac7ee5da473","x-acemq-attempt":1,"x-acemq-first-seen":1799139227989,"x-acemq-origin":"acemq@vm"}', '{"type":"application/vnd.acemq.encrypted"}', '\xae01016b9d55bcd1b013bc50dd542604b387a3bd0592061879d4dcd59f2ba62573');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (14, 9, 0, 0, 1799139228015137, 0, NULL, 1799139228015137, NULL, '', 'ledger.0', '{"x-acemq-id":"6b7777cc-0bfb-4de2-877a-a1d7fd669ddd","x-acemq-type":"ledger.0","x-acemq-version":1,"x-acemq-correlation":"6b7777cc-0bfb-4de2-877a-a1d7fd669ddd","x-acemq-attempt":1,"x-acemq-first-seen":1799139228002,"x-acemq-origin":"acemq@vm"}', '{"type":"application/vnd.acemq.encrypted"}', '\xae01016bb00b17241865ebc59753eface0b8c09388bc8365a7e2de6b120408390e');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (16, 11, 0, 0, 1799139228091347, 0, NULL, 1799139228091347, NULL, '', 'sums.b', '{"x-acemq-id":"619c3568-7928-4c78-8435-88611bd958a0","x-acemq-type":"sums","x-acemq-version":1,"x-acemq-correlation":"619c3568-7928-4c78-8435-88611bd958a0","x-acemq-attempt":1,"x-acemq-first-seen":1799139228065,"x-acemq-origin":"acemq@vm","x-acemq-route":"a,b","x-acemq-route-position":1,"x-acemq-route-id":"0690c5b7-a74c-4c4f-80e5-408ece416c38"}', '{"type":"application/json"}', '\x32');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (18, 15, 0, 0, 1799139228329782, 0, NULL, 1799139228329782, NULL, 'secrets', 'any', '{"x-acemq-id":"secret-1","x-acemq-type":"any","x-acemq-version":1,"x-acemq-correlation":"secret-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139228316,"x-acemq-origin":"acemq@vm"}', '{"type":"application/vnd.acemq.encrypted"}', '\xae01016bc5867ecf76e065c95bdd656a26cf391e045bca859b028e02dcf26abb8595a1a2f246189ee69d');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (23, 21, 0, 0, 1799139229721142, 0, NULL, 1799139229721142, NULL, '', 'pay.dlq', '{"x-acemq-id":"rejected","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no credit","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139229720,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm"}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (24, 22, 0, 0, 1799139229728475, 0, NULL, 1799139229728475, NULL, '', 'pay.parked', '{"x-acemq-id":"parked","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: odd","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139229722,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm"}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (25, 21, 0, 0, 1799139229732094, 0, NULL, 1799139229732094, NULL, '', 'pay.dlq', '{"x-acemq-id":"failed","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"exhausted 1 attempt: no reason given","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139229730,"x-acemq-failed-as":"exhausted","x-acemq-failed-by":"acemq@vm"}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_meta VALUES ('schema', '1');
INSERT INTO public.acemq_meta VALUES ('topology', '3ed7f0e2:20959485601');
INSERT INTO public.acemq_outbox VALUES (2, 'r-1', 'ada', '', 'records', '\x31', 'application/json', '{"x-acemq-id":"r-1","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139229896}', 1799139229897, 0, NULL, NULL, NULL, 0, NULL);
INSERT INTO public.acemq_outbox VALUES (3, 'r-2', 'ada', '', 'records', '\x32', 'application/json', '{"x-acemq-id":"r-2","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-2","x-acemq-attempt":1,"x-acemq-first-seen":1799139229899}', 1799139229899, 0, NULL, NULL, NULL, 0, NULL);
INSERT INTO public.acemq_outbox VALUES (1, 'r-0', 'ada', '', 'records', '\x30', 'application/json', '{"x-acemq-id":"r-0","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-0","x-acemq-attempt":1,"x-acemq-first-seen":1799139229894}', 1799139229894, 0, NULL, NULL, NULL, 1, 1799139229912);
INSERT INTO public.acemq_outbox VALUES (4, '4be02c5f-2efb-40ed-9b83-3b83d1af5d9b', 'bob', '', 'entries', '\x22656e74727922', 'application/json', '{"x-acemq-id":"4be02c5f-2efb-40ed-9b83-3b83d1af5d9b","x-acemq-type":"entries","x-acemq-version":1,"x-acemq-correlation":"4be02c5f-2efb-40ed-9b83-3b83d1af5d9b","x-acemq-attempt":1,"x-acemq-first-seen":1799139231275,"x-acemq-origin":"bank@vm"}', 1799139231275, 0, NULL, NULL, NULL, 0, NULL);
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (1, 'orders', '{}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (2, 'urgent.low', '{}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (3, 'urgent.high', '{}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (4, 'urgent', '{}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (5, 'later', '{}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (6, 'failing', '{"dead_letter":true}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (7, 'failing.dlq', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (8, 'failing.parked', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (9, 'ledger.0', '{"ordered":true}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (10, 'sums.a', '{}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (11, 'sums.b', '{}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (12, 'sums.a.dlq', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (13, 'sums.a.parked', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (14, 'secret', '{"dead_letter":true}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (15, 'secret-copy', '{"dead_letter":true}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (16, 'secret.dlq', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (17, 'secret.parked', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (18, 'secret-copy.dlq', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (19, 'secret-copy.parked', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (20, 'pay', '{"dead_letter":true}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (21, 'pay.dlq', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (22, 'pay.parked', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (23, 'records', '{}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (24, 'entries', '{}');
INSERT INTO public.acemq_schema_registry VALUES (1, 'orders', 1, 'avro', '{"type": "string"}', '38a346cadbd3820527bdd4c8fa746275ff6b6435dcb4a7c22e0b2c68bcfed961');
INSERT INTO public.acemq_stream_offsets VALUES ('search', 'audit', 41, 1799139229974);
SELECT pg_catalog.setval('public.acemq_message_seq_seq', 25, true);
SELECT pg_catalog.setval('public.acemq_outbox_seq_seq', 4, true);
SELECT pg_catalog.setval('public.acemq_queue_id_seq', 24, true);
ALTER TABLE ONLY public.acemq_binding
    ADD CONSTRAINT acemq_binding_pkey PRIMARY KEY (exchange, queue_id, pattern);
ALTER TABLE ONLY public.acemq_exchange
    ADD CONSTRAINT acemq_exchange_pkey PRIMARY KEY (name);
ALTER TABLE ONLY public.acemq_exclusive
    ADD CONSTRAINT acemq_exclusive_pkey PRIMARY KEY (queue_id);
ALTER TABLE ONLY public.acemq_idempotency
    ADD CONSTRAINT acemq_idempotency_pkey PRIMARY KEY (message_id);
ALTER TABLE ONLY public.acemq_job_attempts
    ADD CONSTRAINT acemq_job_attempts_pkey PRIMARY KEY (job_id, fence);
ALTER TABLE ONLY public.acemq_job_audit
    ADD CONSTRAINT acemq_job_audit_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.acemq_job_breakers
    ADD CONSTRAINT acemq_job_breakers_pkey PRIMARY KEY (task);
ALTER TABLE ONLY public.acemq_job_claims
    ADD CONSTRAINT acemq_job_claims_pkey PRIMARY KEY (task, idempotency_key);
ALTER TABLE ONLY public.acemq_job_dedupe_keys
    ADD CONSTRAINT acemq_job_dedupe_keys_pkey PRIMARY KEY (task, dedupe_key);
ALTER TABLE ONLY public.acemq_job_followups
    ADD CONSTRAINT acemq_job_followups_pkey PRIMARY KEY (at, nonce);
ALTER TABLE ONLY public.acemq_job_locks
    ADD CONSTRAINT acemq_job_locks_pkey PRIMARY KEY (lock_key);
ALTER TABLE ONLY public.acemq_job_maintenance
    ADD CONSTRAINT acemq_job_maintenance_pkey PRIMARY KEY (name);
ALTER TABLE ONLY public.acemq_job_meta
    ADD CONSTRAINT acemq_job_meta_pkey PRIMARY KEY (name);
ALTER TABLE ONLY public.acemq_job_occurrences
    ADD CONSTRAINT acemq_job_occurrences_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.acemq_job_queues
    ADD CONSTRAINT acemq_job_queues_pkey PRIMARY KEY (name);
ALTER TABLE ONLY public.acemq_job_rates
    ADD CONSTRAINT acemq_job_rates_pkey PRIMARY KEY (rate_key);
ALTER TABLE ONLY public.acemq_job_results
    ADD CONSTRAINT acemq_job_results_pkey PRIMARY KEY (job_id);
ALTER TABLE ONLY public.acemq_job_schedules
    ADD CONSTRAINT acemq_job_schedules_pkey PRIMARY KEY (name);
ALTER TABLE ONLY public.acemq_job_series
    ADD CONSTRAINT acemq_job_series_pkey PRIMARY KEY (minute, queue, task, outcome, stripe);
ALTER TABLE ONLY public.acemq_job_starts
    ADD CONSTRAINT acemq_job_starts_pkey PRIMARY KEY (rate_key, number);
ALTER TABLE ONLY public.acemq_job_steps
    ADD CONSTRAINT acemq_job_steps_pkey PRIMARY KEY (job_id, name);
ALTER TABLE ONLY public.acemq_job_subqueues
    ADD CONSTRAINT acemq_job_subqueues_pkey PRIMARY KEY (queue, task, node, rank_key, nonce);
ALTER TABLE ONLY public.acemq_job_tags
    ADD CONSTRAINT acemq_job_tags_pkey PRIMARY KEY (tag, job_id);
ALTER TABLE ONLY public.acemq_job_ticks
    ADD CONSTRAINT acemq_job_ticks_pkey PRIMARY KEY (name, scope);
ALTER TABLE ONLY public.acemq_job_waits
    ADD CONSTRAINT acemq_job_waits_pkey PRIMARY KEY (job_id, parent);
ALTER TABLE ONLY public.acemq_job_workers
    ADD CONSTRAINT acemq_job_workers_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.acemq_jobs_dead
    ADD CONSTRAINT acemq_jobs_dead_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.acemq_jobs_done
    ADD CONSTRAINT acemq_jobs_done_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.acemq_jobs
    ADD CONSTRAINT acemq_jobs_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.acemq_message
    ADD CONSTRAINT acemq_message_pkey PRIMARY KEY (seq);
ALTER TABLE ONLY public.acemq_meta
    ADD CONSTRAINT acemq_meta_pkey PRIMARY KEY (name);
ALTER TABLE ONLY public.acemq_outbox
    ADD CONSTRAINT acemq_outbox_id_key UNIQUE (id);
ALTER TABLE ONLY public.acemq_outbox
    ADD CONSTRAINT acemq_outbox_pkey PRIMARY KEY (seq);
ALTER TABLE ONLY public.acemq_owner
    ADD CONSTRAINT acemq_owner_pkey PRIMARY KEY (queue_id, holder);
ALTER TABLE ONLY public.acemq_queue
    ADD CONSTRAINT acemq_queue_name_key UNIQUE (name);
ALTER TABLE ONLY public.acemq_queue
    ADD CONSTRAINT acemq_queue_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.acemq_schema_registry
    ADD CONSTRAINT acemq_schema_registry_fingerprint UNIQUE (subject, fingerprint);
ALTER TABLE ONLY public.acemq_schema_registry
    ADD CONSTRAINT acemq_schema_registry_pkey PRIMARY KEY (id);
ALTER TABLE ONLY public.acemq_schema_registry
    ADD CONSTRAINT acemq_schema_registry_version UNIQUE (subject, version);
ALTER TABLE ONLY public.acemq_stream_offsets
    ADD CONSTRAINT acemq_stream_offsets_pkey PRIMARY KEY (reader, stream);
CREATE INDEX acemq_idempotency_expiry ON public.acemq_idempotency USING btree (expires_at);
CREATE INDEX acemq_job_audit_at ON public.acemq_job_audit USING btree (at, id);
CREATE INDEX acemq_job_audit_target_at ON public.acemq_job_audit USING btree (target, at);
CREATE INDEX acemq_job_claims_expires_at ON public.acemq_job_claims USING btree (expires_at);
CREATE INDEX acemq_job_claims_job ON public.acemq_job_claims USING btree (job_id);
CREATE INDEX acemq_job_dedupe_keys_expires_at ON public.acemq_job_dedupe_keys USING btree (expires_at);
CREATE INDEX acemq_job_dedupe_keys_job ON public.acemq_job_dedupe_keys USING btree (job_id);
CREATE INDEX acemq_job_occurrences_made_at ON public.acemq_job_occurrences USING btree (made_at);
CREATE INDEX acemq_job_occurrences_name_due_at ON public.acemq_job_occurrences USING btree (name, due_at);
CREATE INDEX acemq_job_results_expires_at ON public.acemq_job_results USING btree (expires_at);
CREATE INDEX acemq_job_starts_expires_at ON public.acemq_job_starts USING btree (expires_at);
CREATE INDEX acemq_job_tags_job ON public.acemq_job_tags USING btree (job_id);
CREATE INDEX acemq_job_waits_job_id_failed_parent ON public.acemq_job_waits USING btree (job_id, failed, parent);
CREATE INDEX acemq_job_waits_parent_failed_job ON public.acemq_job_waits USING btree (parent, failed, job_id);
CREATE INDEX acemq_jobs_blocked ON public.acemq_jobs USING btree (lock_key, created_at, id) WHERE (state < 0);
CREATE INDEX acemq_jobs_blocked_in ON public.acemq_jobs USING btree (queue, state, task) WHERE (state < 0);
CREATE INDEX acemq_jobs_cancelled ON public.acemq_jobs USING btree (worker) WHERE (cancel_at IS NOT NULL);
CREATE INDEX acemq_jobs_dead_dead_at ON public.acemq_jobs_dead USING btree (dead_at, id);
CREATE INDEX acemq_jobs_dead_fault_dead_at ON public.acemq_jobs_dead USING btree (fault, dead_at, id);
CREATE INDEX acemq_jobs_dead_queue_dead_at ON public.acemq_jobs_dead USING btree (queue, dead_at, id);
CREATE INDEX acemq_jobs_dead_reason_dead_at ON public.acemq_jobs_dead USING btree (reason, dead_at, id);
CREATE INDEX acemq_jobs_dead_task_dead_at ON public.acemq_jobs_dead USING btree (task, dead_at, id);
CREATE INDEX acemq_jobs_done_finished_at ON public.acemq_jobs_done USING btree (finished_at, id);
CREATE INDEX acemq_jobs_done_queue_finished_at ON public.acemq_jobs_done USING btree (queue, finished_at, id);
CREATE INDEX acemq_jobs_done_task_finished_at ON public.acemq_jobs_done USING btree (task, finished_at, id);
CREATE INDEX acemq_jobs_later ON public.acemq_jobs USING btree (queue, task, node, rank_key, due_at) WHERE (((state >= 0) AND (state <= 0)) AND (turn IS NOT NULL) AND (waiting > 0));
CREATE INDEX acemq_jobs_leased ON public.acemq_jobs USING btree (queue, task) WHERE (state > 0);
CREATE INDEX acemq_jobs_pending ON public.acemq_jobs USING btree (queue, task, node, rank_key, due_at, created_at, id) WHERE (state = 0);
CREATE INDEX acemq_jobs_scheduled ON public.acemq_jobs USING btree (schedule, scope) WHERE (schedule IS NOT NULL);
CREATE INDEX acemq_jobs_turns ON public.acemq_jobs USING btree (queue, task, node, rank_key, turn, due_at, created_at, id) WHERE (((state >= 0) AND (state <= 0)) AND (turn IS NOT NULL) AND (waiting = 0));
CREATE INDEX acemq_message_expiry ON public.acemq_message USING btree (expires_at) WHERE (expires_at IS NOT NULL);
CREATE INDEX acemq_message_ready ON public.acemq_message USING btree (queue_id, rank_key, seq) WHERE (state = 0);
CREATE INDEX acemq_message_waiting ON public.acemq_message USING btree (queue_id, visible_at, seq) WHERE (state <> 0);
CREATE INDEX acemq_outbox_order ON public.acemq_outbox USING btree (order_key, seq) WHERE (COALESCE(published_at, (0)::bigint) = 0);
CREATE INDEX acemq_outbox_pending ON public.acemq_outbox USING btree (created_at, id) WHERE (published_at IS NULL);
CREATE INDEX acemq_outbox_published ON public.acemq_outbox USING btree (published_at) WHERE (published_at IS NOT NULL);
