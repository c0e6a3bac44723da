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
INSERT INTO public.acemq_binding VALUES ('hops', 'a', 32);
INSERT INTO public.acemq_binding VALUES ('hops', 'b', 33);
INSERT INTO public.acemq_exchange VALUES ('events', 'topic');
INSERT INTO public.acemq_exchange VALUES ('sums', 'direct');
INSERT INTO public.acemq_exchange VALUES ('secrets', 'fanout');
INSERT INTO public.acemq_exchange VALUES ('hops', 'direct');
INSERT INTO public.acemq_exclusive VALUES (27, '97763a00-fb39-4fb0/2', 1, 0);
INSERT INTO public.acemq_held VALUES (1, 'accounts', 0, 1, 943263163, 'ada', '0848f9ea-d15e-4a67-b811-94c426e857a1', 1799139250244, 'no such account', 1, 0, 7, '\x22616461203122', '{"x-acemq-id":"0848f9ea-d15e-4a67-b811-94c426e857a1","x-acemq-type":"accounts.0","x-acemq-version":1,"x-acemq-correlation":"0848f9ea-d15e-4a67-b811-94c426e857a1","x-acemq-attempt":1,"x-acemq-first-seen":1799139250209,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"accounts:943263163","x-acemq-mandatory":true}', '{"queue": "accounts.0", "exchange": "", "routing_key": "accounts.0", "content_type": "application/json"}');
INSERT INTO public.acemq_held VALUES (2, 'accounts', 0, 1, 943263163, 'ada', '11056864-bdda-4d1d-aaf8-e8eccb658f92', 1799139250261, '', 0, 0, 7, '\x22616461203222', '{"x-acemq-id":"11056864-bdda-4d1d-aaf8-e8eccb658f92","x-acemq-type":"accounts.0","x-acemq-version":1,"x-acemq-correlation":"11056864-bdda-4d1d-aaf8-e8eccb658f92","x-acemq-attempt":1,"x-acemq-first-seen":1799139250219,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"accounts:943263163","x-acemq-mandatory":true}', '{"queue": "accounts.0", "exchange": "", "routing_key": "accounts.0", "content_type": "application/json"}');
INSERT INTO public.acemq_idempotency VALUES ('acemq: claims by message id alone', 'CONFIRMED', 0, NULL, 1799139246867, 9007199254740992);
INSERT INTO public.acemq_idempotency VALUES ('mails:mail-1', 'CONFIRMED', 1799139246910, NULL, 1799139246910, 4952739246913);
INSERT INTO public.acemq_idempotency VALUES ('running', 'CLAIMED', 1799139246928, NULL, 1799139246928, 4952739246928);
INSERT INTO public.acemq_idempotency VALUES ('acemq: claims by step alone', 'CONFIRMED', 0, NULL, 4953344046932, 9007199254740992);
INSERT INTO public.acemq_idempotency VALUES ('billing.check:bill-1', 'CONFIRMED', 1799139247004, NULL, 1799139247004, 4952739247012);
INSERT INTO public.acemq_idempotency VALUES ('check:bill-1', 'CONFIRMED', -1799139247004, NULL, 1799139247008, 4952739247016);
INSERT INTO public.acemq_idempotency VALUES ('billing.check:bill-2', 'CONFIRMED', 1799139247007, NULL, 1799139247007, 4952739247020);
INSERT INTO public.acemq_idempotency VALUES ('check:bill-2', 'CONFIRMED', -1799139247007, NULL, 1799139247011, 4952739247020);
INSERT INTO public.acemq_idempotency VALUES ('changes:change-1', 'CONFIRMED', 1799139247204, '\x5dc8b1a896057e2e023be534a9ba157f78ef07b290c10f0fd7a8624a6d9d020b', 1799139247204, 4952739247209);
INSERT INTO public.acemq_idempotency VALUES ('secret-1', 'CONFIRMED', 1799139247316, '\x73a4c324bf68a323f3bba0ec260d6d7eb2910e00a690773b3412a0adfad0d5f8', 1799139247316, 4952739247328);
INSERT INTO public.acemq_idempotency VALUES ('pay:accepted', 'CONFIRMED', 1799139249490, '\xac6d7101ef2d127de37b942b', 1799139249490, 4952739249490);
INSERT INTO public.acemq_idempotency VALUES ('pay:rejected', 'REFUSED', 1799139249508, '\x5b2272656a6563746564222c302c223933353038373264373132613132376334393464376463333565343662306263222c223230636439333861326561363466363132623335323362633932313931333063222c226566326431323764653337623934326261616430363134356535346230633631222c313736373232353630303030302c302c747275652c5b2234356135333036386565393131396138225d5d', 1799139249508, -4952739249508);
INSERT INTO public.acemq_idempotency VALUES ('pay:parked', 'REFUSED', 1799139249523, '\x5b227061726b6564222c302c223933353038373264373132613132376334393464376463333565343662306263222c226262653764336432653332386531663662666461393230613236386232313664222c226566326431323764653337623934326261616430363134356535346230633631222c313736373232353630303030302c302c747275652c5b2230373366333937643335346430393432225d5d', 1799139249523, -4952739249523);
INSERT INTO public.acemq_idempotency VALUES ('pay:failed', 'REFUSED', 1799139249527, '\x5b22657868617573746564222c302c223933353038373264373132613132376334393464376463333565343662306263222c223564323861393066343439386138313436316566626166366636323861313964222c226566326431323764653337623934326261616430363134356535346230633631222c313736373232353630303030302c302c66616c73652c5b2237333138323735313835643133653232225d5d', 1799139249527, -4952739249527);
INSERT INTO public.acemq_idempotency VALUES ('acemq: claims by stream alone', 'CONFIRMED', 0, NULL, 4953344049491, 9007199254740992);
INSERT INTO public.acemq_idempotency VALUES ('audit read by search/note:entry-1', 'CONFIRMED', 1799139249604, '\xac6d71016b86b273ff34fce1', 1799139249604, 4952739249604);
INSERT INTO public.acemq_idempotency VALUES ('audit:entry-1', 'CONFIRMED', -1799139249604, NULL, 1799139249604, 4952739249604);
INSERT INTO public.acemq_idempotency VALUES ('audit read by search/note:entry-2', 'CONFIRMED', 1799139249607, '\xac6d71016b86b273ff34fce1', 1799139249607, 4952739249607);
INSERT INTO public.acemq_idempotency VALUES ('audit:entry-2', 'CONFIRMED', -1799139249607, NULL, 1799139249607, 4952739249607);
INSERT INTO public.acemq_idempotency VALUES ('refunds:accepted', 'CONFIRMED', 1799139249896, '\xac6d7101ef2d127de37b942b', 1799139249896, 4952739249896);
INSERT INTO public.acemq_idempotency VALUES ('refunds:rejected', 'REFUSED', 1799139249909, '\x5b2272656a6563746564222c302c223466646331646238636565663130363466396238616136663763363063646334222c223230636439333861326561363466363132623335323362633932313931333063222c226566326431323764653337623934326261616430363134356535346230633631222c313739393133393234393836392c302c747275652c5b2234356135333036386565393131396138225d5d', 1799139249909, -4952739249909);
INSERT INTO public.acemq_idempotency VALUES ('refunds:parked', 'REFUSED', 1799139249920, '\x5b227061726b6564222c302c223466646331646238636565663130363466396238616136663763363063646334222c226262653764336432653332386531663662666461393230613236386232313664222c226566326431323764653337623934326261616430363134356535346230633631222c313739393133393234393838312c302c747275652c5b2230373366333937643335346430393432225d5d', 1799139249920, -4952739249920);
INSERT INTO public.acemq_idempotency VALUES ('refunds:failed', 'REFUSED', 1799139249933, '\x5b22657868617573746564222c302c223466646331646238636565663130363466396238616136663763363063646334222c223564323861393066343439386138313436316566626166366636323861313964222c226566326431323764653337623934326261616430363134356535346230633631222c313739393133393234393930302c302c66616c73652c5b2237333138323735313835643133653232225d5d', 1799139249933, -4952739249933);
INSERT INTO public.acemq_idempotency VALUES ('accounts:d8be4cbc-6c64-4922-9071-0dd03e6e54ca', 'CONFIRMED', 1799139250266, '\xac6d71011e58e16cb5ac6297', 1799139250266, 4952739250266);
INSERT INTO public.acemq_idempotency VALUES ('hops.a:h-1', 'CONFIRMED', 1799139250882, '\xac6d71014b227777d4dd1fc6', 1799139250882, 4952739250882);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-4848-7396-9302-5221a2b8bdb2', 127654593, 1, 1, 'vm:12774:c3b3b4f7', 1799139248356202, 1799139248378267, 'retried', 'transient', 'ConnectionError', 'the carrier is away', '  Traceback (most recent call last):
    File "/tmp/acemq-5d4755be/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-5d4755be/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', 1799139248378267);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-4848-7396-9302-5221a2b8bdb2', 127654594, 2, 1, 'vm:12774:c3b3b4f7', 1799139248392346, 1799139248398556, 'dead', 'transient', 'ConnectionError', 'the carrier is away', '  Traceback (most recent call last):
    File "/tmp/acemq-5d4755be/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-5d4755be/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', NULL);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-4971-72c3-936e-8ef1983b5b8f', 127654594, 1, 1, 'vm:12774:24b587e5', 1799139248548403, 1799139248583177, 'dead', 'transient', 'ConnectionError', 'the carrier is away; a requeue does not repeat the failed step ''ship'', as the code has gone on since. If that work is still needed, requeue with --repeat-step ship, or in Python with repeat_step=''ship''', '  Traceback (most recent call last):
    File "/tmp/acemq-5d4755be/tests/stored/programs/jobs.py", line 49, in fulfil
      await job.step("ship", self.do, "ship", retry=TWICE)
    File "/tmp/acemq-5d4755be/acemq/jobs/tasks/context.py", line 279, in step
      return await self._run.steps.run(name, partial(call, *args, **kwargs), retry)
             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-5d4755be/acemq/jobs/worker/workflow/workflow.py", line 55, in run
      return (await self._guarded(step, partial(self._step, step))).unwrap()
             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-5d4755be/acemq/jobs/worker/workflow/steps.py", line 75, in unwrap
      raise self.error
    File "/tmp/acemq-5d4755be/acemq/jobs/worker/workflow/steps.py", line 312, in _call
      returned = await returned
                 ^^^^^^^^^^^^^^
    File "/tmp/acemq-5d4755be/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', NULL);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-4a29-76e9-a99d-44a01c5458de', 127654594, 1, 1, 'vm:12774:a7c75277', 1799139248744916, 1799139248783112, 'dead', 'cancelled', 'compensated: FatalError', 'step ''book'' failed: no courier', '  Traceback (most recent call last):
    File "/tmp/acemq-5d4755be/tests/stored/programs/jobs.py", line 66, in refuse
      raise FatalError("no courier")
  acemq.errors.FatalError: no courier', NULL);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-4a2d-7f12-a984-2ad51c513c20', 127654594, 1, 1, 'vm:12774:a7c75277', 1799139248744916, 1799139248783112, 'dead', 'fatal', 'unresolved: FatalError', '''reserve'' could not be undone: the bank refuses (the saga ended with FatalError: step ''book'' failed: no courier)', '  Traceback (most recent call last):
    File "/tmp/acemq-5d4755be/tests/stored/programs/jobs.py", line 63, in undo
      await self.do(undoing)
    File "/tmp/acemq-5d4755be/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  acemq.errors.FatalError: the bank refuses', NULL);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-4ada-7c78-9389-989413a2ccc7', 127654595, 1, 0, 'vm:12774:1e5808e4', 1799139248944096, 1799139249062263, 'snoozed', NULL, NULL, 'waits for signal ''a''; waits for signal ''b''', NULL, 2114758449062263);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-4ae0-70d8-86cb-8e9e1bfdce2b', 127654595, 1, 0, 'vm:12774:1e5808e4', 1799139248944096, 1799139249071676, 'snoozed', NULL, NULL, 'step ''flow'' waits for signal ''a''; waits for signal ''b''', NULL, 2114758449071676);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-4ada-7c78-9389-989413a2ccc7', 127654596, 1, 0, 'vm:12774:02674fd1', 1799139249143693, 1799139249168631, 'snoozed', NULL, NULL, 'waits for signal ''a''', NULL, 2114758449168631);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-4ae0-70d8-86cb-8e9e1bfdce2b', 127654596, 1, 0, 'vm:12774:02674fd1', 1799139249143693, 1799139249177297, 'snoozed', NULL, NULL, 'step ''flow'' waits for signal ''a''', NULL, 2114758449177297);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-5092-7631-9634-f6d045da9a8e', 127654601, 1, 0, 'vm:12774:76879cb1', 1799139250391522, 1799139250568308, 'snoozed', NULL, NULL, 'waits for signal ''go''', NULL, 2114758450568308);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-5099-708f-b4aa-8143aa5910aa', 127654601, 1, 0, 'vm:12774:76879cb1', 1799139250391522, 1799139250582424, 'snoozed', NULL, NULL, 'step ''refuse'' waits for signal ''go''', NULL, 2114758450582424);
INSERT INTO public.acemq_job_audit VALUES ('01799139248466318780-51030ef13e03dd', 1799139248464044, 'code', 'code', NULL, 'limit', 'words', NULL, 1, 0, NULL, '1000 per 60 s');
INSERT INTO public.acemq_job_audit VALUES ('01799139249300690901-15522e747db358', 1799139249301072, 'code', 'code', NULL, 'cap_groups', 'groups', NULL, 1, 0, NULL, '1');
INSERT INTO public.acemq_job_dedupe_keys VALUES ('echo', 'key', '01a2e50e-4932-7c99-8a0b-17d8dd8f56d6', 0, NULL);
INSERT INTO public.acemq_job_locks VALUES ('account', '01a2e50e-4939-7c95-9cc7-e68bccd3bfa5');
INSERT INTO public.acemq_job_maintenance VALUES ('retention', 'vm:12774:24b587e5', 1799139728645803);
INSERT INTO public.acemq_job_meta VALUES ('installation', '8cf80ac9-2200-49d1-9b3e-c6e64c3a652e');
INSERT INTO public.acemq_job_meta VALUES ('version', '2');
INSERT INTO public.acemq_job_queues VALUES ('results', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('payments', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('words', NULL, 1000, 60000000, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('fulfilments', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('sagas', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('waiting', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('groups', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, 1);
INSERT INTO public.acemq_job_queues VALUES ('bookings', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_results VALUES ('01a2e50e-4788-7c05-a1d0-48be1ce9e192', 'echo', '{"result":"Zoë €"}', 'application/json', 4952825647369676);
INSERT INTO public.acemq_job_results VALUES ('01a2e50e-4837-7435-bf13-cbe0c26e70f1', 'echo', '{"result":"done"}', 'application/json', 1799225648360694);
INSERT INTO public.acemq_job_schedules VALUES ('yearly', '0 0 1 1 *', 'Europe/Paris', 'echo', 'reports', 0, '{"word":"report"}', 'application/json', 'latest', 86400000000, 60000000, 'skip', 'cluster', 86400000000, 1, 1, 'a9af636ea9371667e9a4e548282ccc8fc2f47e8a6dbff9eb45db0e60d625c36a', 1, NULL, NULL, '{"headers":{},"tags":[],"created_by":null,"max_attempts":2,"max_age":null,"retry_after_crash":false,"lock":null}');
INSERT INTO public.acemq_job_series VALUES (82545654, 'results', 'echo', 'succeeded', 9, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (29985654, 'words', 'echo', 'succeeded', 14, 1, 27492, 27492);
INSERT INTO public.acemq_job_series VALUES (29985654, 'payments', 'pay', 'retried', 9, 1, 22065, 22065);
INSERT INTO public.acemq_job_series VALUES (29985654, 'payments', 'pay', 'dead', 9, 1, 6210, 6210);
INSERT INTO public.acemq_job_series VALUES (29985654, 'fulfilments', 'fulfil', 'dead', 15, 1, 34774, 34774);
INSERT INTO public.acemq_job_series VALUES (29985654, 'sagas', 'saga.place', 'dead', 14, 2, 76392, 38196);
INSERT INTO public.acemq_job_series VALUES (29985654, 'waiting', 'order', 'snoozed', 5, 1, 118167, 118167);
INSERT INTO public.acemq_job_series VALUES (29985654, 'waiting', 'saga.order', 'snoozed', 5, 1, 127580, 127580);
INSERT INTO public.acemq_job_series VALUES (29985654, 'waiting', 'order', 'snoozed', 14, 1, 24938, 24938);
INSERT INTO public.acemq_job_series VALUES (29985654, 'waiting', 'saga.order', 'snoozed', 14, 1, 33604, 33604);
INSERT INTO public.acemq_job_series VALUES (29985654, 'bookings', 'flow', 'snoozed', 4, 1, 176786, 176786);
INSERT INTO public.acemq_job_series VALUES (29985654, 'bookings', 'saga.pay', 'snoozed', 4, 1, 190902, 190902);
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4848-7396-9302-5221a2b8bdb2', 'charge', '{"result":"charge","stamp":"{\"at\":\"2027-01-05T08:54:08.361595Z\",\"position\":0}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4971-72c3-936e-8ef1983b5b8f', 'charge', '{"result":"charge","stamp":"{\"at\":\"2027-01-05T08:54:08.553713Z\",\"position\":0}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4971-72c3-936e-8ef1983b5b8f', 'acemq.wait nap', '{"since":"2027-01-05T08:54:08.567516Z","until":"2027-01-05T08:54:08.567516Z","version":1,"position":1}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4971-72c3-936e-8ef1983b5b8f', 'acemq.waited nap', 'null', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4971-72c3-936e-8ef1983b5b8f', 'acemq.notes 1', '[{"number":1,"kind":"retry","name":"ship","data":{"payload":"{\"fence\":127654594,\"failed_at\":\"2027-01-05T08:54:08.574730Z\",\"until\":\"2027-01-05T08:54:08.574730Z\",\"is_timeout\":false,\"period\":null,\"overdue\":\"P0D\",\"text\":\"the carrier is away\"}","content_type":"application/json"},"error_type":"ConnectionError","stamp":{"at":"2027-01-05T08:54:08.575014Z","position":3}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4971-72c3-936e-8ef1983b5b8f', 'acemq.notes 2', '[{"number":2,"kind":"failed","name":"ship","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ConnectionError\\\",\\\"builtins:OSError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"the carrier is away\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"the carrier is away\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ConnectionError","stamp":{"at":"2027-01-05T08:54:08.576806Z","position":4},"shows_text":true},{"number":3,"kind":"called","name":"alert","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4971-72c3-936e-8ef1983b5b8f', 'alert', '{"result":"alert","stamp":"{\"at\":\"2027-01-05T08:54:08.577554Z\",\"position\":5}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4a29-76e9-a99d-44a01c5458de', 'acemq.notes 1', '[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"reserve\",\"book\"]","content_type":"application/json"}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4a2d-7f12-a984-2ad51c513c20', 'acemq.notes 1', '[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"reserve\",\"book\"]","content_type":"application/json"}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4a29-76e9-a99d-44a01c5458de', '1. done reserve (attempt 1)', '{"result":null,"stamp":"{\"at\":\"2027-01-05T08:54:08.771664Z\",\"position\":1}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4a2d-7f12-a984-2ad51c513c20', '1. done reserve (attempt 1)', '{"result":null,"stamp":"{\"at\":\"2027-01-05T08:54:08.772774Z\",\"position\":1}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4a29-76e9-a99d-44a01c5458de', '2. failed book (attempt 1)', '{"result":{"error_type":"FatalError","text":"step ''book'' failed: no courier","fault":"dc4d41e1b7eb5cb6"},"stamp":"{\"at\":\"2027-01-05T08:54:08.774524Z\",\"position\":2}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4a2d-7f12-a984-2ad51c513c20', '2. failed book (attempt 1)', '{"result":{"error_type":"FatalError","text":"step ''book'' failed: no courier","fault":"dc4d41e1b7eb5cb6"},"stamp":"{\"at\":\"2027-01-05T08:54:08.775446Z\",\"position\":2}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4a29-76e9-a99d-44a01c5458de', '3. undone reserve (attempt 1)', '{"result":null,"stamp":"{\"at\":\"2027-01-05T08:54:08.776503Z\",\"position\":3}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4a2d-7f12-a984-2ad51c513c20', '3. unresolved reserve (attempt 1)', '{"result":{"error_type":"FatalError","text":"the bank refuses","fault":"0be016a3a66210fd","after":"0"},"stamp":"{\"at\":\"2027-01-05T08:54:08.776897Z\",\"position\":3}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ada-7c78-9389-989413a2ccc7', 'charge', '{"result":"charge","stamp":"{\"at\":\"2027-01-05T08:54:08.949755Z\",\"position\":0}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ae0-70d8-86cb-8e9e1bfdce2b', 'acemq.notes 1', '[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"charge\",\"flow\"]","content_type":"application/json"}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ada-7c78-9389-989413a2ccc7', 'acemq.notes 1', '[{"number":1,"kind":"excused","name":"inner","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ae0-70d8-86cb-8e9e1bfdce2b', '1. done charge (attempt 1)', '{"result":"charge","stamp":"{\"at\":\"2027-01-05T08:54:08.988169Z\",\"position\":1}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ada-7c78-9389-989413a2ccc7', 'inner', '{"result":"inner","stamp":"{\"at\":\"2027-01-05T08:54:08.991995Z\",\"position\":2}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ae0-70d8-86cb-8e9e1bfdce2b', 'acemq.notes 2', '[{"number":2,"kind":"excused","name":"inner","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ada-7c78-9389-989413a2ccc7', 'outer', '{"result":"inner","stamp":"{\"at\":\"2027-01-05T08:54:08.997994Z\",\"position\":3}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ae0-70d8-86cb-8e9e1bfdce2b', 'inner', '{"result":"inner","stamp":"{\"at\":\"2027-01-05T08:54:08.999861Z\",\"position\":3}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ae0-70d8-86cb-8e9e1bfdce2b', 'outer', '{"result":"inner","stamp":"{\"at\":\"2027-01-05T08:54:09.003876Z\",\"position\":4}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ada-7c78-9389-989413a2ccc7', 'acemq.notes 2', '[{"number":2,"kind":"failed","name":"caught","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ValueError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"invalid literal for int() with base 10: ''wrong''\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"invalid literal for int() with base 10: ''wrong''\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ValueError","stamp":{"at":"2027-01-05T08:54:09.004765Z","position":4},"shows_text":true},{"number":3,"kind":"called","name":"acemq.wait never","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ae0-70d8-86cb-8e9e1bfdce2b', 'acemq.notes 3', '[{"number":3,"kind":"failed","name":"caught","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ValueError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"invalid literal for int() with base 10: ''wrong''\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"invalid literal for int() with base 10: ''wrong''\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ValueError","saga_step":"flow","stamp":{"at":"2027-01-05T08:54:09.005434Z","position":5},"shows_text":true},{"number":4,"kind":"called","name":"acemq.wait never","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ada-7c78-9389-989413a2ccc7', 'acemq.wait never', '{"since":"2027-01-05T08:54:09.008010Z","until":"2027-01-05T08:54:09.008010Z","type":"str","schema":{"type":"string"},"version":1,"position":5}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ae0-70d8-86cb-8e9e1bfdce2b', 'acemq.wait never', '{"since":"2027-01-05T08:54:09.012486Z","until":"2027-01-05T08:54:09.012486Z","type":"str","schema":{"type":"string"},"saga_step":"flow","version":1,"position":6}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ada-7c78-9389-989413a2ccc7', 'acemq.signal never
1', '', 'timeout');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ada-7c78-9389-989413a2ccc7', 'acemq.receipt never
1', '{"at":"2027-01-05T08:54:09.025829Z","position":1,"id":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ae0-70d8-86cb-8e9e1bfdce2b', 'acemq.signal never
1', '', 'timeout');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ae0-70d8-86cb-8e9e1bfdce2b', 'acemq.receipt never
1', '{"at":"2027-01-05T08:54:09.031391Z","position":1,"id":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ada-7c78-9389-989413a2ccc7', 'acemq.signal b
1', '{"result":"got b"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ada-7c78-9389-989413a2ccc7', 'acemq.receipt b
1', '{"at":"2027-01-05T08:54:09.127698Z","position":3,"id":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ae0-70d8-86cb-8e9e1bfdce2b', 'acemq.signal b
1', '{"result":"got b"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ae0-70d8-86cb-8e9e1bfdce2b', 'acemq.receipt b
1', '{"at":"2027-01-05T08:54:09.135232Z","position":3,"id":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ada-7c78-9389-989413a2ccc7', 'acemq.notes 4', '[{"number":4,"kind":"seen","name":"acemq.wait never","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited never"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ada-7c78-9389-989413a2ccc7', 'acemq.waited never', '1', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ae0-70d8-86cb-8e9e1bfdce2b', 'acemq.notes 5', '[{"number":5,"kind":"seen","name":"acemq.wait never","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited never","saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ada-7c78-9389-989413a2ccc7', 'acemq.wait nap', '{"since":"2027-01-05T08:54:09.036380Z","until":"2027-01-05T08:54:09.036380Z","version":1,"position":10}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ae0-70d8-86cb-8e9e1bfdce2b', 'acemq.waited never', '1', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ada-7c78-9389-989413a2ccc7', 'acemq.notes 5', '[{"number":5,"kind":"called","name":"ask a","data":{"payload":"","content_type":""}},{"number":6,"kind":"called","name":"ask b","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ada-7c78-9389-989413a2ccc7', 'acemq.waited nap', 'null', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ae0-70d8-86cb-8e9e1bfdce2b', 'acemq.wait nap', '{"since":"2027-01-05T08:54:09.041494Z","until":"2027-01-05T08:54:09.041494Z","saga_step":"flow","version":1,"position":11}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ada-7c78-9389-989413a2ccc7', 'ask a', '{"result":"ask a","stamp":"{\"at\":\"2027-01-05T08:54:09.043161Z\",\"position\":13}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ada-7c78-9389-989413a2ccc7', 'ask b', '{"result":"ask b","stamp":"{\"at\":\"2027-01-05T08:54:09.043240Z\",\"position\":13}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ae0-70d8-86cb-8e9e1bfdce2b', 'acemq.notes 6', '[{"number":6,"kind":"called","name":"ask a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":7,"kind":"called","name":"ask b","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ae0-70d8-86cb-8e9e1bfdce2b', 'acemq.waited nap', 'null', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ada-7c78-9389-989413a2ccc7', 'acemq.notes 7', '[{"number":7,"kind":"seen","name":"ask a","data":{"payload":"","content_type":""}},{"number":8,"kind":"called","name":"acemq.wait a","data":{"payload":"","content_type":""}},{"number":9,"kind":"seen","name":"ask b","data":{"payload":"","content_type":""}},{"number":10,"kind":"called","name":"acemq.wait b","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ae0-70d8-86cb-8e9e1bfdce2b', 'ask a', '{"result":"ask a","stamp":"{\"at\":\"2027-01-05T08:54:09.048236Z\",\"position\":14}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ae0-70d8-86cb-8e9e1bfdce2b', 'ask b', '{"result":"ask b","stamp":"{\"at\":\"2027-01-05T08:54:09.048298Z\",\"position\":14}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ada-7c78-9389-989413a2ccc7', 'acemq.wait a', '{"since":"2027-01-05T08:54:09.049773Z","until":null,"type":"str","schema":{"type":"string"},"version":1,"position":16}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ada-7c78-9389-989413a2ccc7', 'acemq.wait b', '{"since":"2027-01-05T08:54:09.049773Z","until":null,"type":"str","schema":{"type":"string"},"version":1,"position":16}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ae0-70d8-86cb-8e9e1bfdce2b', 'acemq.notes 8', '[{"number":8,"kind":"seen","name":"ask a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":9,"kind":"called","name":"acemq.wait a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":10,"kind":"seen","name":"ask b","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":11,"kind":"called","name":"acemq.wait b","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ae0-70d8-86cb-8e9e1bfdce2b', 'acemq.wait a', '{"since":"2027-01-05T08:54:09.053521Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":"flow","version":1,"position":17}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ae0-70d8-86cb-8e9e1bfdce2b', 'acemq.wait b', '{"since":"2027-01-05T08:54:09.053521Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":"flow","version":1,"position":17}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ada-7c78-9389-989413a2ccc7', 'acemq.signal early
1', '{"result":"got early"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ada-7c78-9389-989413a2ccc7', 'acemq.receipt early
1', '{"at":"2027-01-05T08:54:09.123048Z","position":2,"id":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ae0-70d8-86cb-8e9e1bfdce2b', 'acemq.signal early
1', '{"result":"got early"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ae0-70d8-86cb-8e9e1bfdce2b', 'acemq.receipt early
1', '{"at":"2027-01-05T08:54:09.131252Z","position":2,"id":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ada-7c78-9389-989413a2ccc7', 'acemq.notes 11', '[{"number":11,"kind":"seen","name":"acemq.wait b","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited b"},{"number":12,"kind":"called","name":"got b","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ae0-70d8-86cb-8e9e1bfdce2b', 'acemq.notes 12', '[{"number":12,"kind":"seen","name":"acemq.wait b","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited b","saga_step":"flow"},{"number":13,"kind":"called","name":"got b","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ada-7c78-9389-989413a2ccc7', 'acemq.waited b', '1', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ae0-70d8-86cb-8e9e1bfdce2b', 'acemq.waited b', '1', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ada-7c78-9389-989413a2ccc7', 'got b', '{"result":"got b","stamp":"{\"at\":\"2027-01-05T08:54:09.153529Z\",\"position\":24}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ae0-70d8-86cb-8e9e1bfdce2b', 'got b', '{"result":"got b","stamp":"{\"at\":\"2027-01-05T08:54:09.154004Z\",\"position\":25}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ada-7c78-9389-989413a2ccc7', 'acemq.notes 13', '[{"number":13,"kind":"seen","name":"got b","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-4ae0-70d8-86cb-8e9e1bfdce2b', 'acemq.notes 14', '[{"number":14,"kind":"seen","name":"got b","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-5092-7631-9634-f6d045da9a8e', 'acemq.notes 1', '[{"number":1,"kind":"called","name":"a","data":{"payload":"","content_type":""}},{"number":2,"kind":"called","name":"b","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-5099-708f-b4aa-8143aa5910aa', 'acemq.notes 1', '[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"1\",\"refuse\"]","content_type":"application/json"}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-5092-7631-9634-f6d045da9a8e', 'a', '{"result":"a","stamp":"{\"at\":\"2027-01-05T08:54:10.544809Z\",\"position\":1}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-5099-708f-b4aa-8143aa5910aa', '1. done 1 (attempt 1)', '{"result":"1","stamp":"{\"at\":\"2027-01-05T08:54:10.551928Z\",\"position\":1}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-5092-7631-9634-f6d045da9a8e', 'b', '{"result":"b","stamp":"{\"at\":\"2027-01-05T08:54:10.552304Z\",\"position\":2}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-5092-7631-9634-f6d045da9a8e', 'acemq.notes 3', '[{"number":3,"kind":"seen","name":"a","data":{"payload":"","content_type":""}},{"number":4,"kind":"seen","name":"b","data":{"payload":"","content_type":""}},{"number":5,"kind":"called","name":"acemq.wait go","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-5099-708f-b4aa-8143aa5910aa', 'acemq.wait go', '{"since":"2027-01-05T08:54:10.556248Z","until":null,"type":"None","schema":{"type":"null"},"saga_step":"refuse","version":1,"position":2}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-5092-7631-9634-f6d045da9a8e', 'acemq.wait go', '{"since":"2027-01-05T08:54:10.556298Z","until":null,"type":"None","schema":{"type":"null"},"version":1,"position":4}', 'application/json');
INSERT INTO public.acemq_job_subqueues VALUES ('words', 'echo', '', 0, 860241539729142784);
INSERT INTO public.acemq_job_subqueues VALUES ('fulfilments', 'fulfil', '', 0, -1799139248640555);
INSERT INTO public.acemq_job_subqueues VALUES ('payments', 'pay', '', 0, -1799139248640555);
INSERT INTO public.acemq_job_subqueues VALUES ('results', 'echo', '', 0, -1799139248640555);
INSERT INTO public.acemq_job_subqueues VALUES ('sagas', 'saga.place', '', 0, 1603519592952962048);
INSERT INTO public.acemq_job_subqueues VALUES ('waiting', 'order', '', 0, 1025821048526319616);
INSERT INTO public.acemq_job_subqueues VALUES ('waiting', 'saga.order', '', 0, 4381795134319616000);
INSERT INTO public.acemq_job_subqueues VALUES ('groups', 'echo', '', 0, 3357252284781919232);
INSERT INTO public.acemq_job_subqueues VALUES ('bookings', 'flow', '', 0, 957542678972725248);
INSERT INTO public.acemq_job_subqueues VALUES ('bookings', 'saga.pay', '', 0, 1580430017349062656);
INSERT INTO public.acemq_job_subqueues VALUES ('confirmations', 'confirm', '', 0, 2350019320506386916);
INSERT INTO public.acemq_job_ticks VALUES ('yearly', 'cluster', 1799139248246300);
INSERT INTO public.acemq_job_waits VALUES ('01a2e50e-4946-724a-b786-2ad80f4f24d0', '01a2e50e-4942-7e2e-ba71-860136a99a1b', 0);
INSERT INTO public.acemq_job_waits VALUES ('01a2e50e-4946-724a-b786-2ad80f4f24d0', '01a2e50e-4932-7c99-8a0b-17d8dd8f56d6', 0);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-4805-7bd1-817e-76aa2766db00', 'words', 'echo', '', 0, 4952825647369676, 4952739247369676, 4952825647369676, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 4952825647369676, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"never"}', 'application/json', NULL, 1, 0, 1, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-4939-7c95-9cc7-e68bccd3bfa5', 'words', 'echo', '', 0, 1799139248442640, 1799139248442640, 1799139248442640, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139248442640, NULL, NULL, NULL, 'account', NULL, NULL, NULL, NULL, NULL, '{"word":"first"}', 'application/json', NULL, 1, 0, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-4946-724a-b786-2ad80f4f24d0', 'words', 'echo', '', 0, 1799139248457400, 1799139248457400, 1799139248457400, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139248457400, NULL, NULL, NULL, NULL, '["01a2e50e-4942-7e2e-ba71-860136a99a1b","01a2e50e-4932-7c99-8a0b-17d8dd8f56d6"]', 0, NULL, NULL, NULL, '{"word":"last"}', 'application/json', NULL, 1, -2, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-4932-7c99-8a0b-17d8dd8f56d6', 'words', 'echo', '', 0, 1799139248435378, 1799139248435378, 1799139248435378, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139248435378, NULL, 'key', 0, NULL, NULL, NULL, 1, NULL, NULL, '{"word":"once"}', 'application/json', NULL, 1, 0, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-4942-7e2e-ba71-860136a99a1b', 'words', 'echo', '', 0, 1799139248451404, 1799139248451404, 1799139248451404, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139248451404, NULL, NULL, NULL, 'account', NULL, NULL, 1, NULL, NULL, '{"word":"second"}', 'application/json', NULL, 1, -1, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-4ada-7c78-9389-989413a2ccc7', 'waiting', 'order', '', 0, 2114758449168631, 1799139248862960, 2114758449168631, 127654596, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139248862960, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"charge"}', 'application/json', NULL, 1, 0, 4, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-4ae0-70d8-86cb-8e9e1bfdce2b', 'waiting', 'saga.order', '', 0, 2114758449177297, 1799139248864293, 2114758449177297, 127654596, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL, NULL, NULL, NULL, NULL, NULL, 1799139248864293, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"charge"}', 'application/json', '{"acemq-saga":"1"}', 1, 0, 4, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-4c6e-7ca3-9895-0eb4162b20df', 'groups', 'echo', '', 0, 1799139249270637, 1799139249270637, 1799139249270637, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139249270637, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"a"}', 'application/json', '{"acemq-group":"a"}', 1, 0, 0, NULL, NULL, 69979763407995441);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-4c7c-718e-8466-645e2f8a6416', 'groups', 'echo', '', 0, 1799139249276346, 1799139249276346, 1799139249276346, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139249276346, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"a"}', 'application/json', '{"acemq-group":"a"}', 1, 0, 0, NULL, NULL, 69979763407995441);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-4c7f-7f7e-a677-de6bcf13c9f3', 'groups', 'echo', '', 0, 1799139249280192, 1799139249280192, 1799139249280192, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139249280192, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"a"}', 'application/json', '{"acemq-group":"a"}', 1, 0, 0, NULL, NULL, 69979763407995441);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-4c83-7ce8-8a1a-d35546a53684', 'groups', 'echo', '', 0, 1799139249284051, 1799139249284051, 1799139249284051, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139249284051, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"b"}', 'application/json', '{"acemq-group":"b"}', 1, 0, 0, NULL, NULL, 320532805010673524);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-5092-7631-9634-f6d045da9a8e', 'bookings', 'flow', '', 0, 2114758450568308, 1799139250326031, 2114758450568308, 127654601, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 5, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139250326031, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"flow"}', 'application/json', NULL, 1, 0, 4, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-5099-708f-b4aa-8143aa5910aa', 'bookings', 'saga.pay', '', 0, 2114758450582424, 1799139250329689, 2114758450582424, 127654601, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL, NULL, NULL, NULL, NULL, NULL, 1799139250329689, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"saga"}', 'application/json', '{"acemq-saga":"1"}', 1, 0, 4, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-57b6-7623-877c-892752de53e3', 'confirmations', 'confirm', '', 0, 1799139252168251, 1799139252168251, 1799139252168251, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 5, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139252168251, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"name":"confirmation"}', 'application/json', NULL, 1, 0, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2e50e-4848-7396-9302-5221a2b8bdb2', 'payments', 'pay', '', 0, 1799139248378267, 1799139248200512, 1799139248200512, 127654594, 2, 0, 'vm:12774:c3b3b4f7', 1799139248392346, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, 'transient', 'the carrier is away', NULL, NULL, 1799139248200512, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{}', 'application/json', NULL, 1, 1799139248398556, 'transient', 'ConnectionError', 'the carrier is away', '  Traceback (most recent call last):
    File "/tmp/acemq-5d4755be/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-5d4755be/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', '30a9d5514661b118', 0, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2e50e-4971-72c3-936e-8ef1983b5b8f', 'fulfilments', 'fulfil', '', 0, 1799139248500149, 1799139248500149, 1799139248500149, 127654594, 1, 0, 'vm:12774:24b587e5', 1799139248548403, NULL, NULL, NULL, NULL, 1, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139248500149, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{}', 'application/json', NULL, 1, 1799139248583177, 'transient', 'ConnectionError', 'the carrier is away; a requeue does not repeat the failed step ''ship'', as the code has gone on since. If that work is still needed, requeue with --repeat-step ship, or in Python with repeat_step=''ship''', '  Traceback (most recent call last):
    File "/tmp/acemq-5d4755be/tests/stored/programs/jobs.py", line 49, in fulfil
      await job.step("ship", self.do, "ship", retry=TWICE)
    File "/tmp/acemq-5d4755be/acemq/jobs/tasks/context.py", line 279, in step
      return await self._run.steps.run(name, partial(call, *args, **kwargs), retry)
             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-5d4755be/acemq/jobs/worker/workflow/workflow.py", line 55, in run
      return (await self._guarded(step, partial(self._step, step))).unwrap()
             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-5d4755be/acemq/jobs/worker/workflow/steps.py", line 75, in unwrap
      raise self.error
    File "/tmp/acemq-5d4755be/acemq/jobs/worker/workflow/steps.py", line 312, in _call
      returned = await returned
                 ^^^^^^^^^^^^^^
    File "/tmp/acemq-5d4755be/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', 'f3286239dd3e7be2', 0, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2e50e-4a29-76e9-a99d-44a01c5458de', 'sagas', 'saga.place', '', 0, 1799139248685053, 1799139248685053, 1799139248685053, 127654594, 1, 0, 'vm:12774:a7c75277', 1799139248744916, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL, NULL, NULL, NULL, NULL, NULL, 1799139248685053, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"release"}', 'application/json', '{"acemq-saga":"1"}', 1, 1799139248783112, 'cancelled', 'compensated: FatalError', 'step ''book'' failed: no courier', '  Traceback (most recent call last):
    File "/tmp/acemq-5d4755be/tests/stored/programs/jobs.py", line 66, in refuse
      raise FatalError("no courier")
  acemq.errors.FatalError: no courier', 'dc4d41e1b7eb5cb6', 0, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2e50e-4a2d-7f12-a984-2ad51c513c20', 'sagas', 'saga.place', '', 0, 1799139248686139, 1799139248686139, 1799139248686139, 127654594, 1, 0, 'vm:12774:a7c75277', 1799139248744916, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL, NULL, NULL, NULL, NULL, NULL, 1799139248686139, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"refund"}', 'application/json', '{"acemq-saga":"1"}', 1, 1799139248783112, 'fatal', 'unresolved: FatalError', '''reserve'' could not be undone: the bank refuses (the saga ended with FatalError: step ''book'' failed: no courier)', '  Traceback (most recent call last):
    File "/tmp/acemq-5d4755be/tests/stored/programs/jobs.py", line 63, in undo
      await self.do(undoing)
    File "/tmp/acemq-5d4755be/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  acemq.errors.FatalError: the bank refuses', 'half-done', 0, NULL, NULL);
INSERT INTO public.acemq_jobs_done VALUES ('01a2e50e-4788-7c05-a1d0-48be1ce9e192', 'results', 'echo', '', 0, 4952739247369676, 4952739247369676, 4952739247369676, 1, 1, 0, 'vm:12774:11a375ee', 4952739247369676, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 4952739247369676, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"Zoë €"}', 'application/json', NULL, 1, 4952739247369676, 0, 'succeeded', NULL);
INSERT INTO public.acemq_jobs_done VALUES ('01a2e50e-4837-7435-bf13-cbe0c26e70f1', 'words', 'echo', '', 0, 1799139248192831, 1799139248192831, 1799139248192831, 127654593, 1, 0, 'vm:12774:9dc3b507', 1799139248333202, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139248192831, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"done"}', 'application/json', NULL, 1, 1799139248360694, 27492, 'succeeded', NULL);
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (1, 1, 0, 0, 1799139246092363, 0, NULL, 1799139246092363, NULL, 'events', 'order.placed', '{"x-acemq-id":"o-1","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"o-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139246072,"x-acemq-origin":"acemq@vm","client":"Zo\u00eb \u20ac \ud83d\ude00","number":1}', '{"type":"application/json","ordering_key":"f\u00fcr"}', '\xac010022626f756e6422');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (2, 1, 0, 0, 1799139246120395, 0, NULL, 1799139246120395, NULL, '', 'orders', '{"x-acemq-id":"o-large","x-acemq-type":"orders","x-acemq-version":1,"x-acemq-correlation":"o-large","x-acemq-attempt":1,"x-acemq-first-seen":1799139246100,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac010135666433393435392d343461312d346333312d383734642d333365313362343832643636');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (3, 4, 0, 0, 1799139246124876, 0, NULL, 1799139246124876, NULL, '', 'urgent', '{"x-acemq-id":"cefb6b7c-1f6d-4268-a7ba-a91681c49f5b","x-acemq-type":"urgent","x-acemq-version":1,"x-acemq-correlation":"cefb6b7c-1f6d-4268-a7ba-a91681c49f5b","x-acemq-attempt":1,"x-acemq-first-seen":1799139246124,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac0100226e6f726d616c22');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (4, 3, 0, 0, 1799139246128888, 0, NULL, 1799139246128888, NULL, '', 'urgent.high', '{"x-acemq-id":"7baf7103-5f6f-4e60-8265-86ab800ea32c","x-acemq-type":"urgent","x-acemq-version":1,"x-acemq-correlation":"7baf7103-5f6f-4e60-8265-86ab800ea32c","x-acemq-attempt":1,"x-acemq-first-seen":1799139246128,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac0100226869676822');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (5, 5, 2, 0, 1799139247132892, 0, NULL, 1799139246132892, NULL, '', 'later', '{"x-acemq-id":"ce9aa712-a04f-4db9-8839-5615d06edb12","x-acemq-type":"later","x-acemq-version":1,"x-acemq-correlation":"ce9aa712-a04f-4db9-8839-5615d06edb12","x-acemq-attempt":1,"x-acemq-first-seen":1799139247132,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac01002264756522');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (6, 5, 2, 0, 4952739246140937, 0, NULL, 1799139246140937, NULL, '', 'later', '{"x-acemq-id":"7b555e98-5809-43ec-b406-d2a130da0aa7","x-acemq-type":"later","x-acemq-version":1,"x-acemq-correlation":"7b555e98-5809-43ec-b406-d2a130da0aa7","x-acemq-attempt":1,"x-acemq-first-seen":4952739246140,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac0100226e6576657222');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (8, 6, 2, 0, 1799139247348263, 1, NULL, 1799139246303031, NULL, '', 'failing', '{"x-acemq-id":"910ae7e8-4989-40c6-9753-8d6a6ab3ce89","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"910ae7e8-4989-40c6-9753-8d6a6ab3ce89","x-acemq-attempt":2,"x-acemq-first-seen":1799139246281,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\x227265747269656422');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (11, 7, 0, 0, 1799139246348597, 0, NULL, 1799139246348597, NULL, '', 'failing.dlq', '{"x-acemq-id":"9cb5a0fa-03f5-422b-b49a-ee24807c50d3","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"9cb5a0fa-03f5-422b-b49a-ee24807c50d3","x-acemq-attempt":1,"x-acemq-first-seen":1799139246308,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no such customer","x-acemq-failed-queue":"failing","x-acemq-failed-at":1799139246343,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm"}', '{"type":"application/json"}', '\x2272656a656374656422');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (12, 8, 0, 0, 1799139246348597, 0, NULL, 1799139246348597, NULL, '', 'failing.parked', '{"x-acemq-id":"da7406a3-ed1e-4219-b146-756ea8d6d760","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"da7406a3-ed1e-4219-b146-756ea8d6d760","x-acemq-attempt":1,"x-acemq-first-seen":1799139246316,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: look at it","x-acemq-failed-queue":"failing","x-acemq-failed-at":1799139246343,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm"}', '{"type":"application/json"}', '\x227061726b656422');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (13, 9, 0, 0, 1799139246524579, 0, NULL, 1799139246524579, NULL, '', 'ledger.0', '{"x-acemq-id":"3e2141a1-12a2-4129-acdd-c5ab447bf516","x-acemq-type":"ledger.0","x-acemq-version":1,"x-acemq-correlation":"3e2141a1-12a2-4129-acdd-c5ab447bf516","x-acemq-attempt":1,"x-acemq-first-seen":1799139246505,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"rgEBa2wMz+Zjckh9gLKAv8WiATao66dpoR5IyT33i/RNr08u+M9s6ye0sRx97tZj8w==","x-acemq-mandatory":true}', '{"type":"application/vnd.acemq.encrypted"}', '\xae01016be4387a8869924df43e17bded81eebe710d95a1fd8efd8fa1d7fbfede1b');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (14, 9, 0, 0, 1799139246556793, 0, NULL, 1799139246556793, NULL, '', 'ledger.0', '{"x-acemq-id":"bec1e392-5692-4456-b3f2-e682fdb69007","x-acemq-type":"ledger.0","x-acemq-version":1,"x-acemq-correlation":"bec1e392-5692-4456-b3f2-e682fdb69007","x-acemq-attempt":1,"x-acemq-first-seen":1799139246532,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"rgEBa2R1uVf3inmC5zbBXRUYjfRV5gN62Hw1tmHXFnpEIzpUjVnyaNbGE96RQ9BneQ==","x-acemq-mandatory":true}', '{"type":"application/vnd.acemq.encrypted"}', '\xae01016becb6637751e97210a09613cd92d132e4fc2a42d4548935c77b04364d3f');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (16, 11, 0, 0, 1799139246721101, 0, NULL, 1799139246721101, NULL, '', 'sums.b', '{"x-acemq-id":"e48ec2d4-5371-4cec-9978-46a36aba71c4","x-acemq-type":"sums","x-acemq-version":1,"x-acemq-correlation":"e48ec2d4-5371-4cec-9978-46a36aba71c4","x-acemq-attempt":1,"x-acemq-first-seen":1799139246676,"x-acemq-origin":"acemq@vm","x-acemq-route":"a,b","x-acemq-route-position":1,"x-acemq-route-id":"9be942e8-1e2f-4a4b-a6a0-803d13b87a3c"}', '{"type":"application/json"}', '\x32');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (18, 15, 0, 0, 1799139247267814, 0, NULL, 1799139247267814, NULL, 'secrets', 'any', '{"x-acemq-id":"secret-1","x-acemq-type":"any","x-acemq-version":1,"x-acemq-correlation":"secret-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139247239,"x-acemq-origin":"acemq@vm"}', '{"type":"application/vnd.acemq.encrypted"}', '\xae01016b1d3d70e4883782d8a0e8f4b0e9267fcfd45fad91ffc6270960000c3e6db81a13fe7975c82580');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (23, 21, 0, 0, 1799139249517729, 0, NULL, 1799139249517729, NULL, '', 'pay.dlq', '{"x-acemq-id":"rejected","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no credit","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139249516,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (24, 22, 0, 0, 1799139249525325, 0, NULL, 1799139249525325, NULL, '', 'pay.parked', '{"x-acemq-id":"parked","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: odd","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139249524,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (25, 21, 0, 0, 1799139249530352, 0, NULL, 1799139249530352, NULL, '', 'pay.dlq', '{"x-acemq-id":"failed","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"exhausted 1 attempt: no reason given","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139249529,"x-acemq-failed-as":"exhausted","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (30, 25, 0, 0, 1799139249918697, 0, NULL, 1799139249918697, NULL, '', 'refunds.dlq', '{"x-acemq-id":"rejected","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1799139249869,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no credit","x-acemq-failed-queue":"refunds","x-acemq-failed-at":1799139249916,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}', '{"type":"application/json","ordering_key":"ada"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (31, 24, 0, 0, 1799139249919854, 0, NULL, 1799139249919854, NULL, '', 'notices', '{"x-acemq-id":"bf42fa90-11ef-4a6c-b5b0-d211e31b1119","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1799139249905,"x-acemq-origin":"acemq@vm","x-acemq-causation":"rejected","x-acemq-notice":"{\"x-acemq-error\":\"the handler rejected it: no credit\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799139249905,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\"}"}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (32, 26, 0, 0, 1799139249931980, 0, NULL, 1799139249931980, NULL, '', 'refunds.parked', '{"x-acemq-id":"parked","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1799139249881,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: odd","x-acemq-failed-queue":"refunds","x-acemq-failed-at":1799139249928,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}', '{"type":"application/json","ordering_key":"ada"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (33, 24, 0, 0, 1799139249933301, 0, NULL, 1799139249933301, NULL, '', 'notices', '{"x-acemq-id":"8e6f06b7-b4fe-46d6-a84a-bdc9c79e2979","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1799139249919,"x-acemq-origin":"acemq@vm","x-acemq-causation":"parked","x-acemq-notice":"{\"x-acemq-error\":\"the handler parked it: odd\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799139249919,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\"}"}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (34, 24, 0, 0, 1799139249941506, 0, NULL, 1799139249941506, NULL, '', 'notices', '{"x-acemq-id":"c31a4503-94cf-4861-a291-682d2c4abb31","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1799139249933,"x-acemq-origin":"acemq@vm","x-acemq-causation":"failed","x-acemq-notice":"{\"x-acemq-error\":\"exhausted 1 attempt: no reason given\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799139249933,\"x-acemq-failed-as\":\"exhausted\",\"x-acemq-failed-by\":\"acemq@vm\"}"}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (35, 25, 0, 0, 1799139249943636, 0, NULL, 1799139249943636, NULL, '', 'refunds.dlq', '{"x-acemq-id":"failed","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1799139249900,"x-acemq-origin":"acemq@vm","x-acemq-error":"exhausted 1 attempt: no reason given","x-acemq-failed-queue":"refunds","x-acemq-failed-at":1799139249938,"x-acemq-failed-as":"exhausted","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}', '{"type":"application/json","ordering_key":"ada"}', '\x35');
INSERT INTO public.acemq_meta VALUES ('schema', '1');
INSERT INTO public.acemq_meta VALUES ('topology', '3f03e74e:19425307498');
INSERT INTO public.acemq_outbox VALUES (1, 'bf42fa90-11ef-4a6c-b5b0-d211e31b1119', NULL, '', 'notices', '\x35', 'application/json', '{"x-acemq-id":"bf42fa90-11ef-4a6c-b5b0-d211e31b1119","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1799139249905,"x-acemq-origin":"acemq@vm","x-acemq-causation":"rejected","x-acemq-notice":"{\"x-acemq-error\":\"the handler rejected it: no credit\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799139249905,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\"}"}', 1799139249912, 0, NULL, NULL, NULL, 271860790, 1799139249929);
INSERT INTO public.acemq_outbox VALUES (2, '8e6f06b7-b4fe-46d6-a84a-bdc9c79e2979', NULL, '', 'notices', '\x35', 'application/json', '{"x-acemq-id":"8e6f06b7-b4fe-46d6-a84a-bdc9c79e2979","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1799139249919,"x-acemq-origin":"acemq@vm","x-acemq-causation":"parked","x-acemq-notice":"{\"x-acemq-error\":\"the handler parked it: odd\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799139249919,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\"}"}', 1799139249924, 0, NULL, NULL, NULL, 297128461, 1799139249939);
INSERT INTO public.acemq_outbox VALUES (3, 'c31a4503-94cf-4861-a291-682d2c4abb31', NULL, '', 'notices', '\x35', 'application/json', '{"x-acemq-id":"c31a4503-94cf-4861-a291-682d2c4abb31","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1799139249933,"x-acemq-origin":"acemq@vm","x-acemq-causation":"failed","x-acemq-notice":"{\"x-acemq-error\":\"exhausted 1 attempt: no reason given\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799139249933,\"x-acemq-failed-as\":\"exhausted\",\"x-acemq-failed-by\":\"acemq@vm\"}"}', 1799139249937, 0, NULL, NULL, NULL, 440307420, 1799139249996);
INSERT INTO public.acemq_outbox VALUES (5, 'r-1', 'ada', '', 'records', '\x31', 'application/json', '{"x-acemq-id":"r-1","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139250720}', 1799139250720, 0, NULL, NULL, NULL, 0, NULL);
INSERT INTO public.acemq_outbox VALUES (6, 'r-2', 'ada', '', 'records', '\x32', 'application/json', '{"x-acemq-id":"r-2","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-2","x-acemq-attempt":1,"x-acemq-first-seen":1799139250721}', 1799139250721, 0, NULL, NULL, NULL, 0, NULL);
INSERT INTO public.acemq_outbox VALUES (4, 'r-0', 'ada', '', 'records', '\x30', 'application/json', '{"x-acemq-id":"r-0","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-0","x-acemq-attempt":1,"x-acemq-first-seen":1799139250718}', 1799139250718, 0, NULL, NULL, NULL, 490423947, 1799139250751);
INSERT INTO public.acemq_outbox VALUES (7, '62224e00-7c6f-44ce-a72f-5fd87381bade', NULL, '', 'hops.b', '\x38', 'application/json', '{"x-acemq-id":"h-1","x-acemq-type":"hops","x-acemq-version":1,"x-acemq-correlation":"h-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139250853,"x-acemq-origin":"acemq@vm","x-acemq-route":"a,b","x-acemq-route-position":1,"x-acemq-route-id":"60e92399-4516-429c-9ec7-e904848efd85"}', 1799139250884, 0, NULL, NULL, NULL, 0, NULL);
INSERT INTO public.acemq_outbox VALUES (8, '1dbcd848-4251-4200-a27b-62bac38e6e4e', 'bob', '', 'entries', '\x22656e74727922', 'application/json', '{"x-acemq-id":"1dbcd848-4251-4200-a27b-62bac38e6e4e","x-acemq-type":"entries","x-acemq-version":1,"x-acemq-correlation":"1dbcd848-4251-4200-a27b-62bac38e6e4e","x-acemq-attempt":1,"x-acemq-first-seen":1799139252145,"x-acemq-origin":"acemq@vm"}', 1799139252146, 0, NULL, NULL, NULL, 0, NULL);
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
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (23, 'refunds', '{"dead_letter":true}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (24, 'notices', '{}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (25, 'refunds.dlq', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (26, 'refunds.parked', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (27, 'accounts.0', '{"ordered":true}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (28, 'accounts.0.dlq', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (29, 'accounts.0.parked', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (30, 'records', '{}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (31, 'entries', '{}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (32, 'hops.a', '{}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (33, 'hops.b', '{}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (34, 'hops.a.dlq', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (35, 'hops.a.parked', '{"type":"classic"}');
INSERT INTO public.acemq_schema_registry VALUES (1, 'orders', 1, 'avro', '{"type": "string"}', '38a346cadbd3820527bdd4c8fa746275ff6b6435dcb4a7c22e0b2c68bcfed961');
INSERT INTO public.acemq_stream_offsets VALUES ('search', 'audit', 41, 1799139250939);
SELECT pg_catalog.setval('public.acemq_held_seq_seq', 2, true);
SELECT pg_catalog.setval('public.acemq_message_seq_seq', 39, true);
SELECT pg_catalog.setval('public.acemq_outbox_seq_seq', 8, true);
SELECT pg_catalog.setval('public.acemq_queue_id_seq', 35, true);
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
