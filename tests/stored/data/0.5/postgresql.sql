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
CREATE TABLE public.acemq_held (
    seq bigint NOT NULL,
    name character varying(255) NOT NULL,
    partition_number integer NOT NULL,
    partition_count integer NOT NULL,
    key_hash bigint NOT NULL,
    order_key text,
    message_id text NOT NULL,
    held_at bigint NOT NULL,
    last_error text NOT NULL,
    attempts integer NOT NULL,
    crashes integer NOT NULL,
    body_size bigint NOT NULL,
    body bytea NOT NULL,
    headers text NOT NULL,
    properties text NOT NULL
);
CREATE SEQUENCE public.acemq_held_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;
ALTER SEQUENCE public.acemq_held_seq_seq OWNED BY public.acemq_held.seq;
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
ALTER TABLE ONLY public.acemq_held ALTER COLUMN seq SET DEFAULT nextval('public.acemq_held_seq_seq'::regclass);
INSERT INTO public.acemq_binding VALUES ('events', 'order.*', 1);
INSERT INTO public.acemq_binding VALUES ('sums', 'a', 10);
INSERT INTO public.acemq_binding VALUES ('sums', 'b', 11);
INSERT INTO public.acemq_binding VALUES ('secrets', '', 14);
INSERT INTO public.acemq_binding VALUES ('secrets', '', 15);
INSERT INTO public.acemq_binding VALUES ('hops', 'a', 28);
INSERT INTO public.acemq_binding VALUES ('hops', 'b', 29);
INSERT INTO public.acemq_exchange VALUES ('events', 'topic');
INSERT INTO public.acemq_exchange VALUES ('sums', 'direct');
INSERT INTO public.acemq_exchange VALUES ('secrets', 'fanout');
INSERT INTO public.acemq_exchange VALUES ('hops', 'direct');
INSERT INTO public.acemq_exclusive VALUES (23, 'a4688fb8-14df-4de7/2', 1, 0);
INSERT INTO public.acemq_held VALUES (1, 'accounts', 0, 1, 943263163, 'ada', '308953e2-8641-425e-b4ca-cf922853e02c', 1799139242042, 'no such account', 1, 0, 7, '\x22616461203122', '{"x-acemq-id":"308953e2-8641-425e-b4ca-cf922853e02c","x-acemq-type":"accounts.0","x-acemq-version":1,"x-acemq-correlation":"308953e2-8641-425e-b4ca-cf922853e02c","x-acemq-attempt":1,"x-acemq-first-seen":1799139242018,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"accounts:943263163","x-acemq-mandatory":true}', '{"queue": "accounts.0", "exchange": "", "routing_key": "accounts.0", "content_type": "application/json"}');
INSERT INTO public.acemq_held VALUES (2, 'accounts', 0, 1, 943263163, 'ada', '696a1828-0e6c-428f-b1e4-d7e81cb02503', 1799139242055, '', 0, 0, 7, '\x22616461203222', '{"x-acemq-id":"696a1828-0e6c-428f-b1e4-d7e81cb02503","x-acemq-type":"accounts.0","x-acemq-version":1,"x-acemq-correlation":"696a1828-0e6c-428f-b1e4-d7e81cb02503","x-acemq-attempt":1,"x-acemq-first-seen":1799139242029,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"accounts:943263163","x-acemq-mandatory":true}', '{"queue": "accounts.0", "exchange": "", "routing_key": "accounts.0", "content_type": "application/json"}');
INSERT INTO public.acemq_idempotency VALUES ('acemq: claims by message id alone', 'CONFIRMED', 0, NULL, 1799139239341, 9007199254740992);
INSERT INTO public.acemq_idempotency VALUES ('mails:mail-1', 'CONFIRMED', 1799139239381, NULL, 1799139239381, 4952739239388);
INSERT INTO public.acemq_idempotency VALUES ('running', 'CLAIMED', 1799139239397, NULL, 1799139239397, 4952739239397);
INSERT INTO public.acemq_idempotency VALUES ('acemq: claims by step alone', 'CONFIRMED', 0, NULL, 4953344039398, 9007199254740992);
INSERT INTO public.acemq_idempotency VALUES ('billing.check:bill-1', 'CONFIRMED', 1799139239472, NULL, 1799139239472, 4952739239483);
INSERT INTO public.acemq_idempotency VALUES ('check:bill-1', 'CONFIRMED', -1799139239472, NULL, 1799139239480, 4952739239485);
INSERT INTO public.acemq_idempotency VALUES ('billing.check:bill-2', 'CONFIRMED', 1799139239484, NULL, 1799139239484, 4952739239489);
INSERT INTO public.acemq_idempotency VALUES ('check:bill-2', 'CONFIRMED', -1799139239484, NULL, 1799139239488, 4952739239496);
INSERT INTO public.acemq_idempotency VALUES ('changes:change-1', 'CONFIRMED', 1799139239636, '\x5dc8b1a896057e2e023be534a9ba157f78ef07b290c10f0fd7a8624a6d9d020b', 1799139239636, 4952739239644);
INSERT INTO public.acemq_idempotency VALUES ('secret-1', 'CONFIRMED', 1799139239713, '\x73a4c324bf68a323f3bba0ec260d6d7eb2910e00a690773b3412a0adfad0d5f8', 1799139239713, 4952739239733);
INSERT INTO public.acemq_idempotency VALUES ('pay:accepted', 'CONFIRMED', 1799139241775, NULL, 1799139241775, 4952739241775);
INSERT INTO public.acemq_idempotency VALUES ('pay:rejected', 'REFUSED', 1799139241784, '\x5b2272656a6563746564222c302c223933353038373264373132613132376334393464376463333565343662306263222c223230636439333861326561363466363132623335323362633932313931333063222c226566326431323764653337623934326261616430363134356535346230633631225d', 1799139241784, -4952739241784);
INSERT INTO public.acemq_idempotency VALUES ('pay:parked', 'REFUSED', 1799139241793, '\x5b227061726b6564222c302c223933353038373264373132613132376334393464376463333565343662306263222c226262653764336432653332386531663662666461393230613236386232313664222c226566326431323764653337623934326261616430363134356535346230633631225d', 1799139241793, -4952739241793);
INSERT INTO public.acemq_idempotency VALUES ('pay:failed', 'REFUSED', 1799139241798, '\x5b22657868617573746564222c302c223933353038373264373132613132376334393464376463333565343662306263222c223564323861393066343439386138313436316566626166366636323861313964222c226566326431323764653337623934326261616430363134356535346230633631225d', 1799139241798, -4952739241798);
INSERT INTO public.acemq_idempotency VALUES ('acemq: claims by stream alone', 'CONFIRMED', 0, NULL, 4953344041776, 9007199254740992);
INSERT INTO public.acemq_idempotency VALUES ('audit read by search/note:entry-1', 'CONFIRMED', 1799139241860, NULL, 1799139241860, 4952739241860);
INSERT INTO public.acemq_idempotency VALUES ('audit:entry-1', 'CONFIRMED', -1799139241860, NULL, 1799139241861, 4952739241861);
INSERT INTO public.acemq_idempotency VALUES ('audit read by search/note:entry-2', 'CONFIRMED', 1799139241863, NULL, 1799139241863, 4952739241863);
INSERT INTO public.acemq_idempotency VALUES ('audit:entry-2', 'CONFIRMED', -1799139241863, NULL, 1799139241863, 4952739241863);
INSERT INTO public.acemq_idempotency VALUES ('accounts:603cd182-f9f3-46ef-9e73-4ee5b5cbdc36', 'CONFIRMED', 1799139242076, NULL, 1799139242076, 4952739242076);
INSERT INTO public.acemq_idempotency VALUES ('hops.a:h-1', 'CONFIRMED', 1799139242713, NULL, 1799139242713, 4952739242713);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-292d-757a-b5c6-e52adaff4848', 127654561, 1, 1, 'vm:12401:c2d9e7c6', 1799139240340418, 1799139240362086, 'retried', 'transient', 'ConnectionError', 'the carrier is away', '  Traceback (most recent call last):
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', 1799139240362086);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-292d-757a-b5c6-e52adaff4848', 127654562, 2, 1, 'vm:12401:c2d9e7c6', 1799139240374579, 1799139240381959, 'dead', 'transient', 'ConnectionError', 'the carrier is away', '  Traceback (most recent call last):
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', NULL);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-2a41-7ddb-9dac-fafb65cc9f9c', 127654562, 1, 1, 'vm:12401:abac1484', 1799139240622256, 1799139240695350, 'dead', 'transient', 'ConnectionError', 'the carrier is away; a requeue does not repeat the failed step ''ship'', as the code has gone on since. If that work is still needed, requeue with --repeat-step ship, or in Python with repeat_step=''ship''', '  Traceback (most recent call last):
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 49, in fulfil
      await job.step("ship", self.do, "ship", retry=TWICE)
    File "/tmp/acemq-74db69c8/acemq/jobs/context.py", line 274, in step
      return await self._run.steps.run(name, partial(call, *args, **kwargs), retry)
             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-74db69c8/acemq/jobs/worker/workflow/workflow.py", line 54, in run
      return (await self._guarded(step, partial(self._step, step))).unwrap()
             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-74db69c8/acemq/jobs/worker/workflow/steps.py", line 74, in unwrap
      raise self.error
    File "/tmp/acemq-74db69c8/acemq/jobs/worker/workflow/steps.py", line 309, in _call
      returned = await returned
                 ^^^^^^^^^^^^^^
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', NULL);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-2b8f-7e4c-9afc-0f7e3c709da0', 127654563, 1, 1, 'vm:12401:d6976df3', 1799139240980300, 1799139241048924, 'dead', 'cancelled', 'compensated: FatalError', 'step ''book'' failed: no courier', '  Traceback (most recent call last):
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 66, in refuse
      raise FatalError("no courier")
  acemq.errors.FatalError: no courier', NULL);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-2ba2-72cf-a49b-784c5d01ae63', 127654563, 1, 1, 'vm:12401:d6976df3', 1799139240980300, 1799139241048924, 'dead', 'fatal', 'unresolved: FatalError', '''reserve'' could not be undone: the bank refuses (the saga ended with FatalError: step ''book'' failed: no courier)', '  Traceback (most recent call last):
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 63, in undo
      await self.do(undoing)
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  acemq.errors.FatalError: the bank refuses', NULL);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-2cd1-740b-9ff7-b2019b315c66', 127654565, 1, 0, 'vm:12401:458d7fd3', 1799139241282731, 1799139241418701, 'snoozed', NULL, NULL, 'waits for signal ''a''; waits for signal ''b''', NULL, 2114758441418701);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-2cda-795a-bb5c-4c2741460a4e', 127654565, 1, 0, 'vm:12401:458d7fd3', 1799139241282731, 1799139241439290, 'snoozed', NULL, NULL, 'step ''flow'' waits for signal ''a''; waits for signal ''b''', NULL, 2114758441439290);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-2cd1-740b-9ff7-b2019b315c66', 127654566, 1, 0, 'vm:12401:82d1e099', 1799139241525491, 1799139241560021, 'snoozed', NULL, NULL, 'waits for signal ''a''', NULL, 2114758441560021);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-2cda-795a-bb5c-4c2741460a4e', 127654566, 1, 0, 'vm:12401:82d1e099', 1799139241525491, 1799139241576411, 'snoozed', NULL, NULL, 'step ''flow'' waits for signal ''a''', NULL, 2114758441576411);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-308a-7205-a33c-48f2b184f9ef', 127654568, 1, 0, 'vm:12401:1be79f45', 1799139242193286, 1799139242251448, 'snoozed', NULL, NULL, 'waits for signal ''go''', NULL, 2114758442251448);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-3096-752f-9df9-640a51733a41', 127654568, 1, 0, 'vm:12401:1be79f45', 1799139242193286, 1799139242267797, 'snoozed', NULL, NULL, 'step ''refuse'' waits for signal ''go''', NULL, 2114758442267797);
INSERT INTO public.acemq_job_audit VALUES ('01799139240472886954-94be07444ad012', 1799139240468065, 'code', 'code', NULL, 'limit', 'words', NULL, 1, 0, NULL, '1000 per 60 s');
INSERT INTO public.acemq_job_audit VALUES ('01799139241655100906-5b9cc630861491', 1799139241655406, 'code', 'code', NULL, 'cap_groups', 'groups', NULL, 1, 0, NULL, '1');
INSERT INTO public.acemq_job_dedupe_keys VALUES ('echo', 'key', '01a2e50e-29e2-7bb9-add8-9d24b283706f', 0, NULL);
INSERT INTO public.acemq_job_locks VALUES ('account', '01a2e50e-29ee-787f-a50c-20f6bfb865fd');
INSERT INTO public.acemq_job_maintenance VALUES ('retention', 'vm:12401:abac1484', 1799139720795145);
INSERT INTO public.acemq_job_meta VALUES ('installation', '4f34f65c-4aab-4e1a-86d7-070e1a8da181');
INSERT INTO public.acemq_job_meta VALUES ('version', '2');
INSERT INTO public.acemq_job_queues VALUES ('results', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('payments', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('words', NULL, 1000, 60000000, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('fulfilments', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('sagas', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('waiting', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('groups', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, 1);
INSERT INTO public.acemq_job_queues VALUES ('bookings', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_results VALUES ('01a2e50e-289e-7e9b-a6d4-15b1f924f65c', 'echo', '{"result":"Zoë €"}', 'application/json', 4952825639764210);
INSERT INTO public.acemq_job_results VALUES ('01a2e50e-2928-7e88-b443-f357bfe1b8ef', 'echo', '{"result":"done"}', 'application/json', 1799225640341523);
INSERT INTO public.acemq_job_schedules VALUES ('yearly', '0 0 1 1 *', 'Europe/Paris', 'echo', 'reports', 0, '{"word":"report"}', 'application/json', 'latest', 86400000000, 60000000, 'skip', 'cluster', 86400000000, 1, 1, 'a9af636ea9371667e9a4e548282ccc8fc2f47e8a6dbff9eb45db0e60d625c36a', 1, NULL, NULL, '{"headers":{},"tags":[],"created_by":null,"max_attempts":2,"max_age":null,"retry_after_crash":false,"lock":null}');
INSERT INTO public.acemq_job_series VALUES (82545653, 'results', 'echo', 'succeeded', 10, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (29985654, 'words', 'echo', 'succeeded', 4, 1, 16292, 16292);
INSERT INTO public.acemq_job_series VALUES (29985654, 'payments', 'pay', 'retried', 5, 1, 21668, 21668);
INSERT INTO public.acemq_job_series VALUES (29985654, 'payments', 'pay', 'dead', 5, 1, 7380, 7380);
INSERT INTO public.acemq_job_series VALUES (29985654, 'fulfilments', 'fulfil', 'dead', 9, 1, 73094, 73094);
INSERT INTO public.acemq_job_series VALUES (29985654, 'sagas', 'saga.place', 'dead', 8, 2, 137248, 68624);
INSERT INTO public.acemq_job_series VALUES (29985654, 'waiting', 'order', 'snoozed', 4, 1, 135970, 135970);
INSERT INTO public.acemq_job_series VALUES (29985654, 'waiting', 'saga.order', 'snoozed', 4, 1, 156559, 156559);
INSERT INTO public.acemq_job_series VALUES (29985654, 'waiting', 'order', 'snoozed', 14, 1, 34530, 34530);
INSERT INTO public.acemq_job_series VALUES (29985654, 'waiting', 'saga.order', 'snoozed', 14, 1, 50920, 50920);
INSERT INTO public.acemq_job_series VALUES (29985654, 'bookings', 'flow', 'snoozed', 9, 1, 58162, 58162);
INSERT INTO public.acemq_job_series VALUES (29985654, 'bookings', 'saga.pay', 'snoozed', 9, 1, 74511, 74511);
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-292d-757a-b5c6-e52adaff4848', 'charge', '{"result":"charge","stamp":"{\"at\":\"2027-01-05T08:54:00.346663Z\",\"position\":0}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2a41-7ddb-9dac-fafb65cc9f9c', 'charge', '{"result":"charge","stamp":"{\"at\":\"2027-01-05T08:54:00.631569Z\",\"position\":0}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2a41-7ddb-9dac-fafb65cc9f9c', 'acemq.wait nap', '{"since":"2027-01-05T08:54:00.657133Z","until":"2027-01-05T08:54:00.657133Z","version":1,"position":1}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2a41-7ddb-9dac-fafb65cc9f9c', 'acemq.waited nap', 'null', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2a41-7ddb-9dac-fafb65cc9f9c', 'acemq.notes 1', '[{"number":1,"kind":"retry","name":"ship","data":{"payload":"{\"fence\":127654562,\"failed_at\":\"2027-01-05T08:54:00.663472Z\",\"until\":\"2027-01-05T08:54:00.663472Z\",\"is_timeout\":false,\"period\":null,\"overdue\":\"P0D\",\"text\":\"the carrier is away\"}","content_type":"application/json"},"error_type":"ConnectionError","stamp":{"at":"2027-01-05T08:54:00.664899Z","position":3}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2a41-7ddb-9dac-fafb65cc9f9c', 'acemq.notes 2', '[{"number":2,"kind":"failed","name":"ship","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ConnectionError\\\",\\\"builtins:OSError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"the carrier is away\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"the carrier is away\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ConnectionError","stamp":{"at":"2027-01-05T08:54:00.672159Z","position":4},"shows_text":true},{"number":3,"kind":"called","name":"alert","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2a41-7ddb-9dac-fafb65cc9f9c', 'alert', '{"result":"alert","stamp":"{\"at\":\"2027-01-05T08:54:00.673811Z\",\"position\":5}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2b8f-7e4c-9afc-0f7e3c709da0', 'acemq.notes 1', '[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"reserve\",\"book\"]","content_type":"application/json"}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2ba2-72cf-a49b-784c5d01ae63', 'acemq.notes 1', '[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"reserve\",\"book\"]","content_type":"application/json"}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2b8f-7e4c-9afc-0f7e3c709da0', '1. done reserve (attempt 1)', '{"result":null,"stamp":"{\"at\":\"2027-01-05T08:54:01.027010Z\",\"position\":1}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2ba2-72cf-a49b-784c5d01ae63', '1. done reserve (attempt 1)', '{"result":null,"stamp":"{\"at\":\"2027-01-05T08:54:01.028331Z\",\"position\":1}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2b8f-7e4c-9afc-0f7e3c709da0', '2. failed book (attempt 1)', '{"result":{"error_type":"FatalError","text":"step ''book'' failed: no courier","fault":"dc4d41e1b7eb5cb6"},"stamp":"{\"at\":\"2027-01-05T08:54:01.030690Z\",\"position\":2}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2ba2-72cf-a49b-784c5d01ae63', '2. failed book (attempt 1)', '{"result":{"error_type":"FatalError","text":"step ''book'' failed: no courier","fault":"dc4d41e1b7eb5cb6"},"stamp":"{\"at\":\"2027-01-05T08:54:01.032220Z\",\"position\":2}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2b8f-7e4c-9afc-0f7e3c709da0', '3. undone reserve (attempt 1)', '{"result":null,"stamp":"{\"at\":\"2027-01-05T08:54:01.033183Z\",\"position\":3}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2ba2-72cf-a49b-784c5d01ae63', '3. unresolved reserve (attempt 1)', '{"result":{"error_type":"FatalError","text":"the bank refuses","fault":"0be016a3a66210fd","after":"0"},"stamp":"{\"at\":\"2027-01-05T08:54:01.033721Z\",\"position\":3}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cd1-740b-9ff7-b2019b315c66', 'charge', '{"result":"charge","stamp":"{\"at\":\"2027-01-05T08:54:01.296817Z\",\"position\":0}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cda-795a-bb5c-4c2741460a4e', 'acemq.notes 1', '[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"charge\",\"flow\"]","content_type":"application/json"}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cd1-740b-9ff7-b2019b315c66', 'acemq.notes 1', '[{"number":1,"kind":"excused","name":"inner","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cda-795a-bb5c-4c2741460a4e', '1. done charge (attempt 1)', '{"result":"charge","stamp":"{\"at\":\"2027-01-05T08:54:01.330153Z\",\"position\":1}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cd1-740b-9ff7-b2019b315c66', 'inner', '{"result":"inner","stamp":"{\"at\":\"2027-01-05T08:54:01.330986Z\",\"position\":2}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cda-795a-bb5c-4c2741460a4e', 'acemq.notes 2', '[{"number":2,"kind":"excused","name":"inner","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cd1-740b-9ff7-b2019b315c66', 'outer', '{"result":"inner","stamp":"{\"at\":\"2027-01-05T08:54:01.333622Z\",\"position\":3}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cda-795a-bb5c-4c2741460a4e', 'inner', '{"result":"inner","stamp":"{\"at\":\"2027-01-05T08:54:01.335549Z\",\"position\":3}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cda-795a-bb5c-4c2741460a4e', 'outer', '{"result":"inner","stamp":"{\"at\":\"2027-01-05T08:54:01.340340Z\",\"position\":4}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cd1-740b-9ff7-b2019b315c66', 'acemq.notes 2', '[{"number":2,"kind":"failed","name":"caught","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ValueError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"invalid literal for int() with base 10: ''wrong''\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"invalid literal for int() with base 10: ''wrong''\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ValueError","stamp":{"at":"2027-01-05T08:54:01.340081Z","position":4},"shows_text":true},{"number":3,"kind":"called","name":"acemq.wait never","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cda-795a-bb5c-4c2741460a4e', 'acemq.notes 3', '[{"number":3,"kind":"failed","name":"caught","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ValueError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"invalid literal for int() with base 10: ''wrong''\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"invalid literal for int() with base 10: ''wrong''\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ValueError","saga_step":"flow","stamp":{"at":"2027-01-05T08:54:01.343931Z","position":5},"shows_text":true},{"number":4,"kind":"called","name":"acemq.wait never","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cd1-740b-9ff7-b2019b315c66', 'acemq.wait never', '{"since":"2027-01-05T08:54:01.344221Z","until":"2027-01-05T08:54:01.344221Z","type":"str","schema":{"type":"string"},"version":1,"position":5}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cda-795a-bb5c-4c2741460a4e', 'acemq.wait never', '{"since":"2027-01-05T08:54:01.348713Z","until":"2027-01-05T08:54:01.348713Z","type":"str","schema":{"type":"string"},"saga_step":"flow","version":1,"position":6}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cd1-740b-9ff7-b2019b315c66', 'acemq.signal never
1', '', 'timeout');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cd1-740b-9ff7-b2019b315c66', 'acemq.receipt never
1', '{"at":"2027-01-05T08:54:01.373154Z","position":1,"id":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cda-795a-bb5c-4c2741460a4e', 'acemq.signal never
1', '', 'timeout');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cd1-740b-9ff7-b2019b315c66', 'acemq.notes 4', '[{"number":4,"kind":"seen","name":"acemq.wait never","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited never"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cd1-740b-9ff7-b2019b315c66', 'acemq.waited never', '1', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cd1-740b-9ff7-b2019b315c66', 'acemq.wait nap', '{"since":"2027-01-05T08:54:01.386024Z","until":"2027-01-05T08:54:01.386024Z","version":1,"position":10}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cda-795a-bb5c-4c2741460a4e', 'acemq.notes 5', '[{"number":5,"kind":"seen","name":"acemq.wait never","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited never","saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cd1-740b-9ff7-b2019b315c66', 'acemq.notes 5', '[{"number":5,"kind":"called","name":"ask a","data":{"payload":"","content_type":""}},{"number":6,"kind":"called","name":"ask b","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cda-795a-bb5c-4c2741460a4e', 'acemq.waited never', '1', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cd1-740b-9ff7-b2019b315c66', 'acemq.waited nap', 'null', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cda-795a-bb5c-4c2741460a4e', 'acemq.wait nap', '{"since":"2027-01-05T08:54:01.391819Z","until":"2027-01-05T08:54:01.391819Z","saga_step":"flow","version":1,"position":11}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cd1-740b-9ff7-b2019b315c66', 'ask a', '{"result":"ask a","stamp":"{\"at\":\"2027-01-05T08:54:01.395543Z\",\"position\":13}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cd1-740b-9ff7-b2019b315c66', 'ask b', '{"result":"ask b","stamp":"{\"at\":\"2027-01-05T08:54:01.395649Z\",\"position\":13}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cda-795a-bb5c-4c2741460a4e', 'acemq.notes 6', '[{"number":6,"kind":"called","name":"ask a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":7,"kind":"called","name":"ask b","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cda-795a-bb5c-4c2741460a4e', 'acemq.waited nap', 'null', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cd1-740b-9ff7-b2019b315c66', 'acemq.notes 7', '[{"number":7,"kind":"seen","name":"ask a","data":{"payload":"","content_type":""}},{"number":8,"kind":"called","name":"acemq.wait a","data":{"payload":"","content_type":""}},{"number":9,"kind":"seen","name":"ask b","data":{"payload":"","content_type":""}},{"number":10,"kind":"called","name":"acemq.wait b","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cda-795a-bb5c-4c2741460a4e', 'ask a', '{"result":"ask a","stamp":"{\"at\":\"2027-01-05T08:54:01.399418Z\",\"position\":14}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cda-795a-bb5c-4c2741460a4e', 'ask b', '{"result":"ask b","stamp":"{\"at\":\"2027-01-05T08:54:01.399491Z\",\"position\":14}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cd1-740b-9ff7-b2019b315c66', 'acemq.wait a', '{"since":"2027-01-05T08:54:01.400801Z","until":null,"type":"str","schema":{"type":"string"},"version":1,"position":16}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cd1-740b-9ff7-b2019b315c66', 'acemq.wait b', '{"since":"2027-01-05T08:54:01.400801Z","until":null,"type":"str","schema":{"type":"string"},"version":1,"position":16}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cda-795a-bb5c-4c2741460a4e', 'acemq.notes 8', '[{"number":8,"kind":"seen","name":"ask a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":9,"kind":"called","name":"acemq.wait a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":10,"kind":"seen","name":"ask b","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":11,"kind":"called","name":"acemq.wait b","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cda-795a-bb5c-4c2741460a4e', 'acemq.wait a', '{"since":"2027-01-05T08:54:01.404329Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":"flow","version":1,"position":17}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cda-795a-bb5c-4c2741460a4e', 'acemq.wait b', '{"since":"2027-01-05T08:54:01.404329Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":"flow","version":1,"position":17}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cd1-740b-9ff7-b2019b315c66', 'acemq.signal early
1', '{"result":"got early"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cd1-740b-9ff7-b2019b315c66', 'acemq.receipt early
1', '{"at":"2027-01-05T08:54:01.474397Z","position":2,"id":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cda-795a-bb5c-4c2741460a4e', 'acemq.signal early
1', '{"result":"got early"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cda-795a-bb5c-4c2741460a4e', 'acemq.receipt early
1', '{"at":"2027-01-05T08:54:01.488413Z","position":2,"id":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cd1-740b-9ff7-b2019b315c66', 'acemq.notes 11', '[{"number":11,"kind":"seen","name":"acemq.wait b","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited b"},{"number":12,"kind":"called","name":"got b","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cd1-740b-9ff7-b2019b315c66', 'acemq.waited b', '1', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cda-795a-bb5c-4c2741460a4e', 'acemq.notes 12', '[{"number":12,"kind":"seen","name":"acemq.wait b","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited b","saga_step":"flow"},{"number":13,"kind":"called","name":"got b","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cd1-740b-9ff7-b2019b315c66', 'got b', '{"result":"got b","stamp":"{\"at\":\"2027-01-05T08:54:01.539257Z\",\"position\":24}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cda-795a-bb5c-4c2741460a4e', 'acemq.waited b', '1', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cda-795a-bb5c-4c2741460a4e', 'got b', '{"result":"got b","stamp":"{\"at\":\"2027-01-05T08:54:01.544779Z\",\"position\":25}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cd1-740b-9ff7-b2019b315c66', 'acemq.notes 13', '[{"number":13,"kind":"seen","name":"got b","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cda-795a-bb5c-4c2741460a4e', 'acemq.notes 14', '[{"number":14,"kind":"seen","name":"got b","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cda-795a-bb5c-4c2741460a4e', 'acemq.receipt never
1', '{"at":"2027-01-05T08:54:01.382893Z","position":1,"id":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cd1-740b-9ff7-b2019b315c66', 'acemq.signal b
1', '{"result":"got b"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cd1-740b-9ff7-b2019b315c66', 'acemq.receipt b
1', '{"at":"2027-01-05T08:54:01.482877Z","position":3,"id":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cda-795a-bb5c-4c2741460a4e', 'acemq.signal b
1', '{"result":"got b"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-2cda-795a-bb5c-4c2741460a4e', 'acemq.receipt b
1', '{"at":"2027-01-05T08:54:01.496566Z","position":3,"id":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-308a-7205-a33c-48f2b184f9ef', 'acemq.notes 1', '[{"number":1,"kind":"called","name":"a","data":{"payload":"","content_type":""}},{"number":2,"kind":"called","name":"b","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-3096-752f-9df9-640a51733a41', 'acemq.notes 1', '[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"1\",\"refuse\"]","content_type":"application/json"}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-308a-7205-a33c-48f2b184f9ef', 'a', '{"result":"a","stamp":"{\"at\":\"2027-01-05T08:54:02.228590Z\",\"position\":1}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-308a-7205-a33c-48f2b184f9ef', 'b', '{"result":"b","stamp":"{\"at\":\"2027-01-05T08:54:02.233976Z\",\"position\":2}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-3096-752f-9df9-640a51733a41', '1. done 1 (attempt 1)', '{"result":"1","stamp":"{\"at\":\"2027-01-05T08:54:02.234483Z\",\"position\":1}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-308a-7205-a33c-48f2b184f9ef', 'acemq.notes 3', '[{"number":3,"kind":"seen","name":"a","data":{"payload":"","content_type":""}},{"number":4,"kind":"seen","name":"b","data":{"payload":"","content_type":""}},{"number":5,"kind":"called","name":"acemq.wait go","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-3096-752f-9df9-640a51733a41', 'acemq.wait go', '{"since":"2027-01-05T08:54:02.238304Z","until":null,"type":"None","schema":{"type":"null"},"saga_step":"refuse","version":1,"position":2}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-308a-7205-a33c-48f2b184f9ef', 'acemq.wait go', '{"since":"2027-01-05T08:54:02.239217Z","until":null,"type":"None","schema":{"type":"null"},"version":1,"position":4}', 'application/json');
INSERT INTO public.acemq_job_subqueues VALUES ('words', 'echo', '', 0, 3934726994367083520);
INSERT INTO public.acemq_job_subqueues VALUES ('fulfilments', 'fulfil', '', 0, -1799139240775327);
INSERT INTO public.acemq_job_subqueues VALUES ('payments', 'pay', '', 0, -1799139240775327);
INSERT INTO public.acemq_job_subqueues VALUES ('results', 'echo', '', 0, -1799139240775327);
INSERT INTO public.acemq_job_subqueues VALUES ('sagas', 'saga.place', '', 0, 3088066811879090176);
INSERT INTO public.acemq_job_subqueues VALUES ('waiting', 'order', '', 0, 3238209737389915136);
INSERT INTO public.acemq_job_subqueues VALUES ('waiting', 'saga.order', '', 0, 123590844302871552);
INSERT INTO public.acemq_job_subqueues VALUES ('groups', 'echo', '', 0, 1001752332626656256);
INSERT INTO public.acemq_job_subqueues VALUES ('bookings', 'flow', '', 0, 3800844531328505856);
INSERT INTO public.acemq_job_subqueues VALUES ('bookings', 'saga.pay', '', 0, 1081279873762919424);
INSERT INTO public.acemq_job_subqueues VALUES ('confirmations', 'confirm', '', 0, 2176080712856056380);
INSERT INTO public.acemq_job_ticks VALUES ('yearly', 'cluster', 1799139240253261);
INSERT INTO public.acemq_job_waits VALUES ('01a2e50e-2a04-712c-983c-6f7b1ee00d0f', '01a2e50e-29f9-7c93-9a0b-801b84b555c6', 0);
INSERT INTO public.acemq_job_waits VALUES ('01a2e50e-2a04-712c-983c-6f7b1ee00d0f', '01a2e50e-29e2-7bb9-add8-9d24b283706f', 0);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-2900-7729-9dd7-e1a46d5c8857', 'words', 'echo', '', 0, 4952825639764210, 4952739239764210, 4952825639764210, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 4952825639764210, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"never"}', 'application/json', NULL, 1, 0, 1, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-29ee-787f-a50c-20f6bfb865fd', 'words', 'echo', '', 0, 1799139240431036, 1799139240431036, 1799139240431036, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139240431036, NULL, NULL, NULL, 'account', NULL, NULL, NULL, NULL, NULL, '{"word":"first"}', 'application/json', NULL, 1, 0, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-2a04-712c-983c-6f7b1ee00d0f', 'words', 'echo', '', 0, 1799139240453969, 1799139240453969, 1799139240453969, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139240453969, NULL, NULL, NULL, NULL, '["01a2e50e-29f9-7c93-9a0b-801b84b555c6","01a2e50e-29e2-7bb9-add8-9d24b283706f"]', 0, NULL, NULL, NULL, '{"word":"last"}', 'application/json', NULL, 1, -2, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-29e2-7bb9-add8-9d24b283706f', 'words', 'echo', '', 0, 1799139240420028, 1799139240420028, 1799139240420028, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139240420028, NULL, 'key', 0, NULL, NULL, NULL, 1, NULL, NULL, '{"word":"once"}', 'application/json', NULL, 1, 0, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-29f9-7c93-9a0b-801b84b555c6', 'words', 'echo', '', 0, 1799139240442289, 1799139240442289, 1799139240442289, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139240442289, NULL, NULL, NULL, 'account', NULL, NULL, 1, NULL, NULL, '{"word":"second"}', 'application/json', NULL, 1, -1, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-2cd1-740b-9ff7-b2019b315c66', 'waiting', 'order', '', 0, 2114758441560021, 1799139241174526, 2114758441560021, 127654566, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139241174526, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"charge"}', 'application/json', NULL, 1, 0, 4, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-2cda-795a-bb5c-4c2741460a4e', 'waiting', 'saga.order', '', 0, 2114758441576411, 1799139241178956, 2114758441576411, 127654566, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL, NULL, NULL, NULL, NULL, NULL, 1799139241178956, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"charge"}', 'application/json', '{"acemq-saga":"1"}', 1, 0, 4, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-2ea1-73a1-820f-8ab66bdf53db', 'groups', 'echo', '', 0, 1799139241637977, 1799139241637977, 1799139241637977, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139241637977, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"a"}', 'application/json', '{"acemq-group":"a"}', 1, 0, 0, NULL, NULL, 69979763407995441);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-2ea7-71dc-82d3-0bcff0640d33', 'groups', 'echo', '', 0, 1799139241639304, 1799139241639304, 1799139241639304, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139241639304, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"a"}', 'application/json', '{"acemq-group":"a"}', 1, 0, 0, NULL, NULL, 69979763407995441);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-2ea7-7eeb-9d27-1e268b9e90a6', 'groups', 'echo', '', 0, 1799139241640151, 1799139241640151, 1799139241640151, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139241640151, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"a"}', 'application/json', '{"acemq-group":"a"}', 1, 0, 0, NULL, NULL, 69979763407995441);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-2ea8-7f58-90b5-50bfe60eba18', 'groups', 'echo', '', 0, 1799139241641104, 1799139241641104, 1799139241641104, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139241641104, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"b"}', 'application/json', '{"acemq-group":"b"}', 1, 0, 0, NULL, NULL, 320532805010673524);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-308a-7205-a33c-48f2b184f9ef', 'bookings', 'flow', '', 0, 2114758442251448, 1799139242125489, 2114758442251448, 127654568, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 5, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139242125489, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"flow"}', 'application/json', NULL, 1, 0, 4, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-3096-752f-9df9-640a51733a41', 'bookings', 'saga.pay', '', 0, 2114758442267797, 1799139242134905, 2114758442267797, 127654568, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL, NULL, NULL, NULL, NULL, NULL, 1799139242134905, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"saga"}', 'application/json', '{"acemq-saga":"1"}', 1, 0, 4, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-390e-76eb-887b-87b3c0eb9702', 'confirmations', 'confirm', '', 0, 1799139244331637, 1799139244331637, 1799139244331637, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 5, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139244331637, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"name":"confirmation"}', 'application/json', NULL, 1, 0, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2e50e-292d-757a-b5c6-e52adaff4848', 'payments', 'pay', '', 0, 1799139240362086, 1799139240237516, 1799139240237516, 127654562, 2, 0, 'vm:12401:c2d9e7c6', 1799139240374579, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, 'transient', 'the carrier is away', NULL, NULL, 1799139240237516, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{}', 'application/json', NULL, 1, 1799139240381959, 'transient', 'ConnectionError', 'the carrier is away', '  Traceback (most recent call last):
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', '30a9d5514661b118', 0, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2e50e-2a41-7ddb-9dac-fafb65cc9f9c', 'fulfilments', 'fulfil', '', 0, 1799139240516969, 1799139240516969, 1799139240516969, 127654562, 1, 0, 'vm:12401:abac1484', 1799139240622256, NULL, NULL, NULL, NULL, 1, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139240516969, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{}', 'application/json', NULL, 1, 1799139240695350, 'transient', 'ConnectionError', 'the carrier is away; a requeue does not repeat the failed step ''ship'', as the code has gone on since. If that work is still needed, requeue with --repeat-step ship, or in Python with repeat_step=''ship''', '  Traceback (most recent call last):
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 49, in fulfil
      await job.step("ship", self.do, "ship", retry=TWICE)
    File "/tmp/acemq-74db69c8/acemq/jobs/context.py", line 274, in step
      return await self._run.steps.run(name, partial(call, *args, **kwargs), retry)
             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-74db69c8/acemq/jobs/worker/workflow/workflow.py", line 54, in run
      return (await self._guarded(step, partial(self._step, step))).unwrap()
             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-74db69c8/acemq/jobs/worker/workflow/steps.py", line 74, in unwrap
      raise self.error
    File "/tmp/acemq-74db69c8/acemq/jobs/worker/workflow/steps.py", line 309, in _call
      returned = await returned
                 ^^^^^^^^^^^^^^
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', 'f3286239dd3e7be2', 0, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2e50e-2b8f-7e4c-9afc-0f7e3c709da0', 'sagas', 'saga.place', '', 0, 1799139240853285, 1799139240853285, 1799139240853285, 127654563, 1, 0, 'vm:12401:d6976df3', 1799139240980300, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL, NULL, NULL, NULL, NULL, NULL, 1799139240853285, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"release"}', 'application/json', '{"acemq-saga":"1"}', 1, 1799139241048924, 'cancelled', 'compensated: FatalError', 'step ''book'' failed: no courier', '  Traceback (most recent call last):
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 66, in refuse
      raise FatalError("no courier")
  acemq.errors.FatalError: no courier', 'dc4d41e1b7eb5cb6', 0, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2e50e-2ba2-72cf-a49b-784c5d01ae63', 'sagas', 'saga.place', '', 0, 1799139240867370, 1799139240867370, 1799139240867370, 127654563, 1, 0, 'vm:12401:d6976df3', 1799139240980300, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL, NULL, NULL, NULL, NULL, NULL, 1799139240867370, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"refund"}', 'application/json', '{"acemq-saga":"1"}', 1, 1799139241048924, 'fatal', 'unresolved: FatalError', '''reserve'' could not be undone: the bank refuses (the saga ended with FatalError: step ''book'' failed: no courier)', '  Traceback (most recent call last):
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 63, in undo
      await self.do(undoing)
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  acemq.errors.FatalError: the bank refuses', 'half-done', 0, NULL, NULL);
INSERT INTO public.acemq_jobs_done VALUES ('01a2e50e-289e-7e9b-a6d4-15b1f924f65c', 'results', 'echo', '', 0, 4952739239764210, 4952739239764210, 4952739239764210, 1, 1, 0, 'vm:12401:03bfe836', 4952739239764210, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 4952739239764210, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"Zoë €"}', 'application/json', NULL, 1, 4952739239764210, 0, 'succeeded', NULL);
INSERT INTO public.acemq_jobs_done VALUES ('01a2e50e-2928-7e88-b443-f357bfe1b8ef', 'words', 'echo', '', 0, 1799139240236426, 1799139240236426, 1799139240236426, 127654561, 1, 0, 'vm:12401:7dddf212', 1799139240325231, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139240236426, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"done"}', 'application/json', NULL, 1, 1799139240341523, 16292, 'succeeded', NULL);
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (1, 1, 0, 0, 1799139238864188, 0, NULL, 1799139238864188, NULL, 'events', 'order.placed', '{"x-acemq-id":"o-1","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"o-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139238850,"x-acemq-origin":"acemq@vm","client":"Zo\u00eb \u20ac \ud83d\ude00","number":1}', '{"type":"application/json","ordering_key":"f\u00fcr"}', '\xac010022626f756e6422');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (2, 1, 0, 0, 1799139238883921, 0, NULL, 1799139238883921, NULL, '', 'orders', '{"x-acemq-id":"o-large","x-acemq-type":"orders","x-acemq-version":1,"x-acemq-correlation":"o-large","x-acemq-attempt":1,"x-acemq-first-seen":1799139238868,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac010133396665613666392d663830372d343034662d393962632d303464306233316361316566');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (3, 4, 0, 0, 1799139238888858, 0, NULL, 1799139238888858, NULL, '', 'urgent', '{"x-acemq-id":"676a8cee-ae7c-4645-a767-71fa7ffc820d","x-acemq-type":"urgent","x-acemq-version":1,"x-acemq-correlation":"676a8cee-ae7c-4645-a767-71fa7ffc820d","x-acemq-attempt":1,"x-acemq-first-seen":1799139238888,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac0100226e6f726d616c22');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (4, 3, 0, 0, 1799139238892836, 0, NULL, 1799139238892836, NULL, '', 'urgent.high', '{"x-acemq-id":"e4c386f1-3b3d-4615-92a0-ca26ba3220c8","x-acemq-type":"urgent","x-acemq-version":1,"x-acemq-correlation":"e4c386f1-3b3d-4615-92a0-ca26ba3220c8","x-acemq-attempt":1,"x-acemq-first-seen":1799139238892,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac0100226869676822');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (5, 5, 2, 0, 1799139239896748, 0, NULL, 1799139238896748, NULL, '', 'later', '{"x-acemq-id":"f4025c5c-ec18-4de2-96fe-f8990ad560a6","x-acemq-type":"later","x-acemq-version":1,"x-acemq-correlation":"f4025c5c-ec18-4de2-96fe-f8990ad560a6","x-acemq-attempt":1,"x-acemq-first-seen":1799139239896,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac01002264756522');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (6, 5, 2, 0, 4952739238900638, 0, NULL, 1799139238900638, NULL, '', 'later', '{"x-acemq-id":"5fff9d93-44eb-48a9-9360-03d95d7e0044","x-acemq-type":"later","x-acemq-version":1,"x-acemq-correlation":"5fff9d93-44eb-48a9-9360-03d95d7e0044","x-acemq-attempt":1,"x-acemq-first-seen":4952739238900,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac0100226e6576657222');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (11, 7, 0, 0, 1799139239037842, 0, NULL, 1799139239037842, NULL, '', 'failing.dlq', '{"x-acemq-id":"ea38e765-f44b-4fe6-8b5a-ec5fa98978ff","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"ea38e765-f44b-4fe6-8b5a-ec5fa98978ff","x-acemq-attempt":1,"x-acemq-first-seen":1799139239004,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no such customer","x-acemq-failed-queue":"failing","x-acemq-failed-at":1799139239036,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm"}', '{"type":"application/json"}', '\x2272656a656374656422');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (12, 8, 0, 0, 1799139239037842, 0, NULL, 1799139239037842, NULL, '', 'failing.parked', '{"x-acemq-id":"603818ba-a3aa-488f-8b55-94f65b61a002","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"603818ba-a3aa-488f-8b55-94f65b61a002","x-acemq-attempt":1,"x-acemq-first-seen":1799139239008,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: look at it","x-acemq-failed-queue":"failing","x-acemq-failed-at":1799139239036,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm"}', '{"type":"application/json"}', '\x227061726b656422');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (8, 6, 2, 0, 1799139240040325, 1, NULL, 1799139239000239, NULL, '', 'failing', '{"x-acemq-id":"56423d29-9907-44d0-b189-9085992b37ee","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"56423d29-9907-44d0-b189-9085992b37ee","x-acemq-attempt":2,"x-acemq-first-seen":1799139238984,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\x227265747269656422');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (13, 9, 0, 0, 1799139239143474, 0, NULL, 1799139239143474, NULL, '', 'ledger.0', '{"x-acemq-id":"6e76c460-ec22-495c-96af-3d2097009ff4","x-acemq-type":"ledger.0","x-acemq-version":1,"x-acemq-correlation":"6e76c460-ec22-495c-96af-3d2097009ff4","x-acemq-attempt":1,"x-acemq-first-seen":1799139239130,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"rgEBa7jKIs1/NadK7hMszuntsLPFbicxI9SgD5TMt128BbDVmyeintwOekywYCTVKw==","x-acemq-mandatory":true}', '{"type":"application/vnd.acemq.encrypted"}', '\xae01016b1c0758cdd6056f3cbeb5f3b8924942b3a0109f751df64357991ad9d78e');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (14, 9, 0, 0, 1799139239157568, 0, NULL, 1799139239157568, NULL, '', 'ledger.0', '{"x-acemq-id":"4345dee2-504e-40ef-94f4-a434d299c013","x-acemq-type":"ledger.0","x-acemq-version":1,"x-acemq-correlation":"4345dee2-504e-40ef-94f4-a434d299c013","x-acemq-attempt":1,"x-acemq-first-seen":1799139239148,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"rgEBa9NeTBu0VLOXPBcRcCHpunDA9yAD58RfBIvOnc+4n/DOn4Iobw+UWZ8gxKHfag==","x-acemq-mandatory":true}', '{"type":"application/vnd.acemq.encrypted"}', '\xae01016bfbd48ac3fe63a73f967034d8c07cdd3c5e44edc68dd56cfd291aed965b');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (16, 11, 0, 0, 1799139239260428, 0, NULL, 1799139239260428, NULL, '', 'sums.b', '{"x-acemq-id":"aedb7026-250f-414d-b918-79ace412d9f7","x-acemq-type":"sums","x-acemq-version":1,"x-acemq-correlation":"aedb7026-250f-414d-b918-79ace412d9f7","x-acemq-attempt":1,"x-acemq-first-seen":1799139239229,"x-acemq-origin":"acemq@vm","x-acemq-route":"a,b","x-acemq-route-position":1,"x-acemq-route-id":"21b0e727-c9ab-4166-83d6-f15cd33b17fd"}', '{"type":"application/json"}', '\x32');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (18, 15, 0, 0, 1799139239689466, 0, NULL, 1799139239689466, NULL, 'secrets', 'any', '{"x-acemq-id":"secret-1","x-acemq-type":"any","x-acemq-version":1,"x-acemq-correlation":"secret-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139239672,"x-acemq-origin":"acemq@vm"}', '{"type":"application/vnd.acemq.encrypted"}', '\xae01016b8a744ad01ae7438c5e53f888c3d2918bcf6376efda21f3afe1806d9720ee15447ce0529bd315');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (23, 21, 0, 0, 1799139241790691, 0, NULL, 1799139241790691, NULL, '', 'pay.dlq', '{"x-acemq-id":"rejected","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no credit","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139241788,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (24, 22, 0, 0, 1799139241796657, 0, NULL, 1799139241796657, NULL, '', 'pay.parked', '{"x-acemq-id":"parked","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: odd","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139241795,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (25, 21, 0, 0, 1799139241801955, 0, NULL, 1799139241801955, NULL, '', 'pay.dlq', '{"x-acemq-id":"failed","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"exhausted 1 attempt: no reason given","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139241801,"x-acemq-failed-as":"exhausted","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_meta VALUES ('schema', '1');
INSERT INTO public.acemq_meta VALUES ('topology', 'b696e0e1:18384747373');
INSERT INTO public.acemq_outbox VALUES (2, 'r-1', 'ada', '', 'records', '\x31', 'application/json', '{"x-acemq-id":"r-1","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139242398}', 1799139242398, 0, NULL, NULL, NULL, 0, NULL);
INSERT INTO public.acemq_outbox VALUES (3, 'r-2', 'ada', '', 'records', '\x32', 'application/json', '{"x-acemq-id":"r-2","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-2","x-acemq-attempt":1,"x-acemq-first-seen":1799139242399}', 1799139242399, 0, NULL, NULL, NULL, 0, NULL);
INSERT INTO public.acemq_outbox VALUES (1, 'r-0', 'ada', '', 'records', '\x30', 'application/json', '{"x-acemq-id":"r-0","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-0","x-acemq-attempt":1,"x-acemq-first-seen":1799139242395}', 1799139242395, 0, NULL, NULL, NULL, 494371561, 1799139242579);
INSERT INTO public.acemq_outbox VALUES (4, '2be1874a-5f82-444b-b37d-eb1f8a43e83c', NULL, '', 'hops.b', '\x38', 'application/json', '{"x-acemq-id":"h-1","x-acemq-type":"hops","x-acemq-version":1,"x-acemq-correlation":"h-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139242672,"x-acemq-origin":"acemq@vm","x-acemq-route":"a,b","x-acemq-route-position":1,"x-acemq-route-id":"b57a49ad-1e06-4550-9717-75261d088e90"}', 1799139242714, 0, NULL, NULL, NULL, 0, NULL);
INSERT INTO public.acemq_outbox VALUES (5, '45ed7ef4-3084-4506-a92a-1dc78b0f01ce', 'bob', '', 'entries', '\x22656e74727922', 'application/json', '{"x-acemq-id":"45ed7ef4-3084-4506-a92a-1dc78b0f01ce","x-acemq-type":"entries","x-acemq-version":1,"x-acemq-correlation":"45ed7ef4-3084-4506-a92a-1dc78b0f01ce","x-acemq-attempt":1,"x-acemq-first-seen":1799139244295,"x-acemq-origin":"acemq@vm"}', 1799139244295, 0, NULL, NULL, NULL, 0, NULL);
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
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (23, 'accounts.0', '{"ordered":true}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (24, 'accounts.0.dlq', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (25, 'accounts.0.parked', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (26, 'records', '{}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (27, 'entries', '{}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (28, 'hops.a', '{}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (29, 'hops.b', '{}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (30, 'hops.a.dlq', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (31, 'hops.a.parked', '{"type":"classic"}');
INSERT INTO public.acemq_schema_registry VALUES (1, 'orders', 1, 'avro', '{"type": "string"}', '38a346cadbd3820527bdd4c8fa746275ff6b6435dcb4a7c22e0b2c68bcfed961');
INSERT INTO public.acemq_stream_offsets VALUES ('search', 'audit', 41, 1799139242788);
SELECT pg_catalog.setval('public.acemq_held_seq_seq', 2, true);
SELECT pg_catalog.setval('public.acemq_message_seq_seq', 29, true);
SELECT pg_catalog.setval('public.acemq_outbox_seq_seq', 5, true);
SELECT pg_catalog.setval('public.acemq_queue_id_seq', 31, true);
ALTER TABLE ONLY public.acemq_binding
    ADD CONSTRAINT acemq_binding_pkey PRIMARY KEY (exchange, queue_id, pattern);
ALTER TABLE ONLY public.acemq_exchange
    ADD CONSTRAINT acemq_exchange_pkey PRIMARY KEY (name);
ALTER TABLE ONLY public.acemq_exclusive
    ADD CONSTRAINT acemq_exclusive_pkey PRIMARY KEY (queue_id);
ALTER TABLE ONLY public.acemq_held
    ADD CONSTRAINT acemq_held_pkey PRIMARY KEY (seq);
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
CREATE INDEX acemq_held_keys ON public.acemq_held USING btree (partition_number, name, key_hash, seq);
CREATE INDEX acemq_held_order ON public.acemq_held USING btree (key_hash, name, seq);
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
