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
INSERT INTO public.acemq_exclusive VALUES (27, '84334ecb-3ed9-4bda/2', 1, 0);
INSERT INTO public.acemq_held VALUES (1, 'accounts', 0, 1, 943263163, 'ada', '0f2268ef-35ab-4a40-8f4b-dcbb5ae3156d', 1799139266269, 'no such account (raised in tests.stored.programs.once:accounts_on.<locals>.book)', 1, 0, 7, '\x22616461203122', '{"x-acemq-id":"0f2268ef-35ab-4a40-8f4b-dcbb5ae3156d","x-acemq-type":"accounts.0","x-acemq-version":1,"x-acemq-correlation":"0f2268ef-35ab-4a40-8f4b-dcbb5ae3156d","x-acemq-attempt":1,"x-acemq-first-seen":1799139266254,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"accounts:943263163","x-acemq-mandatory":true}', '{"queue": "accounts.0", "exchange": "", "routing_key": "accounts.0", "content_type": "application/json"}');
INSERT INTO public.acemq_held VALUES (2, 'accounts', 0, 1, 943263163, 'ada', '53e04db3-d016-437c-9ec3-9af11a87e00c', 1799139266282, '', 0, 0, 7, '\x22616461203222', '{"x-acemq-id":"53e04db3-d016-437c-9ec3-9af11a87e00c","x-acemq-type":"accounts.0","x-acemq-version":1,"x-acemq-correlation":"53e04db3-d016-437c-9ec3-9af11a87e00c","x-acemq-attempt":1,"x-acemq-first-seen":1799139266262,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"accounts:943263163","x-acemq-mandatory":true}', '{"queue": "accounts.0", "exchange": "", "routing_key": "accounts.0", "content_type": "application/json"}');
INSERT INTO public.acemq_idempotency VALUES ('acemq: claims by message id alone', 'CONFIRMED', 0, NULL, 1799139264382, 9007199254740992);
INSERT INTO public.acemq_idempotency VALUES ('mails:mail-1', 'CONFIRMED', 1799139264395, NULL, 1799139264395, 4952739264396);
INSERT INTO public.acemq_idempotency VALUES ('running', 'CLAIMED', 1799139264401, NULL, 1799139264401, 4952739264401);
INSERT INTO public.acemq_idempotency VALUES ('acemq: claims by step alone', 'CONFIRMED', 0, NULL, 4953344064403, 9007199254740992);
INSERT INTO public.acemq_idempotency VALUES ('billing.check:bill-1', 'CONFIRMED', 1799139264466, NULL, 1799139264466, 4952739264475);
INSERT INTO public.acemq_idempotency VALUES ('check:bill-1', 'CONFIRMED', -1799139264466, NULL, 1799139264472, 4952739264475);
INSERT INTO public.acemq_idempotency VALUES ('billing.check:bill-2', 'CONFIRMED', 1799139264473, NULL, 1799139264473, 4952739264475);
INSERT INTO public.acemq_idempotency VALUES ('check:bill-2', 'CONFIRMED', -1799139264473, NULL, 1799139264474, 4952739264480);
INSERT INTO public.acemq_idempotency VALUES ('changes:change-1', 'CONFIRMED', 1799139264575, '\x5dc8b1a896057e2e023be534a9ba157f78ef07b290c10f0fd7a8624a6d9d020b', 1799139264575, 4952739264581);
INSERT INTO public.acemq_idempotency VALUES ('secret-1', 'CONFIRMED', 1799139264625, '\x73a4c324bf68a323f3bba0ec260d6d7eb2910e00a690773b3412a0adfad0d5f8', 1799139264625, 4952739264626);
INSERT INTO public.acemq_idempotency VALUES ('pay:accepted', 'CONFIRMED', 1799139265887, '\xac6d7101ef2d127de37b942b', 1799139265887, 4952739265887);
INSERT INTO public.acemq_idempotency VALUES ('pay:rejected', 'REFUSED', 1799139265891, '\x5b2272656a6563746564222c302c223933353038373264373132613132376334393464376463333565343662306263222c223230636439333861326561363466363132623335323362633932313931333063222c226566326431323764653337623934326261616430363134356535346230633631222c313736373232353630303030302c302c747275652c5b2234356135333036386565393131396138225d2c2265663264313237646533376239343262225d', 1799139265891, -4952739265891);
INSERT INTO public.acemq_idempotency VALUES ('pay:parked', 'REFUSED', 1799139265895, '\x5b227061726b6564222c302c223933353038373264373132613132376334393464376463333565343662306263222c226262653764336432653332386531663662666461393230613236386232313664222c226566326431323764653337623934326261616430363134356535346230633631222c313736373232353630303030302c302c747275652c5b2230373366333937643335346430393432225d2c2265663264313237646533376239343262225d', 1799139265895, -4952739265895);
INSERT INTO public.acemq_idempotency VALUES ('pay:failed', 'REFUSED', 1799139265898, '\x5b22657868617573746564222c302c223933353038373264373132613132376334393464376463333565343662306263222c223564323861393066343439386138313436316566626166366636323861313964222c226566326431323764653337623934326261616430363134356535346230633631222c313736373232353630303030302c302c66616c73652c5b2237333138323735313835643133653232225d2c2265663264313237646533376239343262225d', 1799139265898, -4952739265898);
INSERT INTO public.acemq_idempotency VALUES ('acemq: claims by stream alone', 'CONFIRMED', 0, NULL, 4953344065888, 9007199254740992);
INSERT INTO public.acemq_idempotency VALUES ('audit read by search/note:entry-1', 'CONFIRMED', 1799139265941, '\xac6d71016b86b273ff34fce1', 1799139265941, 4952739265941);
INSERT INTO public.acemq_idempotency VALUES ('audit:entry-1', 'CONFIRMED', -1799139265941, NULL, 1799139265941, 4952739265941);
INSERT INTO public.acemq_idempotency VALUES ('audit read by search/note:entry-2', 'CONFIRMED', 1799139265943, '\xac6d71016b86b273ff34fce1', 1799139265943, 4952739265943);
INSERT INTO public.acemq_idempotency VALUES ('audit:entry-2', 'CONFIRMED', -1799139265943, NULL, 1799139265943, 4952739265943);
INSERT INTO public.acemq_idempotency VALUES ('refunds:accepted', 'CONFIRMED', 1799139266075, '\xac6d7101ef2d127de37b942b', 1799139266075, 4952739266075);
INSERT INTO public.acemq_idempotency VALUES ('refunds:rejected', 'REFUSED', 1799139266080, '\x5b2272656a6563746564222c302c223466646331646238636565663130363466396238616136663763363063646334222c223230636439333861326561363466363132623335323362633932313931333063222c226566326431323764653337623934326261616430363134356535346230633631222c313739393133393236363035392c302c747275652c5b2234356135333036386565393131396138225d2c2265663264313237646533376239343262225d', 1799139266080, -4952739266080);
INSERT INTO public.acemq_idempotency VALUES ('refunds:parked', 'REFUSED', 1799139266086, '\x5b227061726b6564222c302c223466646331646238636565663130363466396238616136663763363063646334222c226262653764336432653332386531663662666461393230613236386232313664222c226566326431323764653337623934326261616430363134356535346230633631222c313739393133393236363036382c302c747275652c5b2230373366333937643335346430393432225d2c2265663264313237646533376239343262225d', 1799139266086, -4952739266086);
INSERT INTO public.acemq_idempotency VALUES ('refunds:failed', 'REFUSED', 1799139266089, '\x5b22657868617573746564222c302c223466646331646238636565663130363466396238616136663763363063646334222c223564323861393066343439386138313436316566626166366636323861313964222c226566326431323764653337623934326261616430363134356535346230633631222c313739393133393236363037372c302c66616c73652c5b2237333138323735313835643133653232225d2c2265663264313237646533376239343262225d', 1799139266089, -4952739266089);
INSERT INTO public.acemq_idempotency VALUES ('accounts:06810ddc-5ec5-4013-b32d-220728b71775', 'CONFIRMED', 1799139266285, '\xac6d71011e58e16cb5ac6297', 1799139266285, 4952739266285);
INSERT INTO public.acemq_idempotency VALUES ('hops.a:h-1', 'CONFIRMED', 1799139266648, '\xac6d71014b227777d4dd1fc6', 1799139266648, 4952739266648);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-89c2-7ec5-bfd3-28d389e7027c', 127654660, 1, 1, 'vm:13607:3f63d9ab', 1799139265059525, 1799139265080317, 'retried', 'transient', 'ConnectionError', 'the carrier is away', '  Traceback (most recent call last):
    File "/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', 1799139265080317);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-89c2-7ec5-bfd3-28d389e7027c', 127654661, 2, 1, 'vm:13607:3f63d9ab', 1799139265087239, 1799139265090870, 'dead', 'transient', 'ConnectionError', 'the carrier is away', '  Traceback (most recent call last):
    File "/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', NULL);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-8ab2-7dd7-8d54-bcdef3815203', 127654661, 1, 1, 'vm:13607:2335d850', 1799139265271458, 1799139265315792, 'dead', 'transient', 'ConnectionError', 'the carrier is away; a requeue does not repeat the failed step ''ship'', as the code has gone on since. If that work is still needed, requeue with --repeat-step ship, or in Python with repeat_step=''ship''', '  Traceback (most recent call last):
    File "/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py", line 49, in fulfil
      await job.step("ship", self.do, "ship", retry=TWICE)
    File "/tmp/acemq-4mylj6tm/acemq/jobs/tasks/context.py", line 279, in step
      return await self._run.steps.run(name, partial(call, *args, **kwargs), retry)
             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-4mylj6tm/acemq/jobs/worker/workflow/workflow.py", line 55, in run
      return (await self._guarded(step, partial(self._step, step))).unwrap()
             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-4mylj6tm/acemq/jobs/worker/workflow/steps.py", line 75, in unwrap
      raise self.error
    File "/tmp/acemq-4mylj6tm/acemq/jobs/worker/workflow/steps.py", line 312, in _call
      returned = await returned
                 ^^^^^^^^^^^^^^
    File "/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', NULL);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-8b87-7328-91a4-1a3774798ece', 127654661, 1, 1, 'vm:13607:efc5bff3', 1799139265461245, 1799139265487392, 'dead', 'cancelled', 'compensated: FatalError', 'step ''book'' failed: no courier', '  Traceback (most recent call last):
    File "/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py", line 66, in refuse
      raise FatalError("no courier")
  acemq.errors.FatalError: no courier', NULL);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-8b8c-7011-b416-38fe277f8d54', 127654661, 1, 1, 'vm:13607:efc5bff3', 1799139265461245, 1799139265487392, 'dead', 'fatal', 'unresolved: FatalError', '''reserve'' could not be undone: the bank refuses (the saga ended with FatalError: step ''book'' failed: no courier)', '  Traceback (most recent call last):
    File "/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py", line 63, in undo
      await self.do(undoing)
    File "/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  acemq.errors.FatalError: the bank refuses', NULL);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-8c22-7a0d-ac67-4828bfaff409', 127654662, 1, 0, 'vm:13607:82d4af7f', 1799139265628560, 1799139265691817, 'snoozed', NULL, NULL, 'waits for signal ''a''; waits for signal ''b''', NULL, 2114758465691817);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-8c2b-795d-a18d-64757222c9ea', 127654662, 1, 0, 'vm:13607:82d4af7f', 1799139265628560, 1799139265701573, 'snoozed', NULL, NULL, 'step ''flow'' waits for signal ''a''; waits for signal ''b''', NULL, 2114758465701573);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-8c22-7a0d-ac67-4828bfaff409', 127654663, 1, 0, 'vm:13607:f747b94b', 1799139265739729, 1799139265755427, 'snoozed', NULL, NULL, 'waits for signal ''a''', NULL, 2114758465755427);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-8c2b-795d-a18d-64757222c9ea', 127654663, 1, 0, 'vm:13607:f747b94b', 1799139265739729, 1799139265759468, 'snoozed', NULL, NULL, 'step ''flow'' waits for signal ''a''', NULL, 2114758465759468);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-8f19-7562-9cf5-840e06b5f7bc', 127654665, 1, 0, 'vm:13607:a228d865', 1799139266444806, 1799139266475289, 'snoozed', NULL, NULL, 'step ''refuse'' waits for signal ''go''', NULL, 2114758466475289);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-8f15-7044-b11a-5e6c14344ac8', 127654665, 1, 0, 'vm:13607:a228d865', 1799139266444806, 1799139266482540, 'snoozed', NULL, NULL, 'waits for signal ''go''', NULL, 2114758466482540);
INSERT INTO public.acemq_job_audit VALUES ('01799139265163342101-9dc0c001790cd8', 1799139265160915, 'code', 'code', NULL, 'limit', 'words', NULL, 1, 0, NULL, '1000 per 60 s');
INSERT INTO public.acemq_job_audit VALUES ('01799139265802313328-6b8b154460deb5', 1799139265802601, 'code', 'code', NULL, 'cap_groups', 'groups', NULL, 1, 0, NULL, '1');
INSERT INTO public.acemq_job_dedupe_keys VALUES ('echo', 'key', '01a2e50e-8a60-7b6d-85ad-b247acbf9d6c', 0, NULL);
INSERT INTO public.acemq_job_locks VALUES ('account', '01a2e50e-8a68-7192-9104-3f5e2d45b590');
INSERT INTO public.acemq_job_maintenance VALUES ('retention', 'vm:13607:2335d850', 1799139745389382);
INSERT INTO public.acemq_job_meta VALUES ('installation', 'a554c4ff-d13a-41f1-a95d-318fabcbc117');
INSERT INTO public.acemq_job_meta VALUES ('version', '2');
INSERT INTO public.acemq_job_queues VALUES ('results', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('payments', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('words', NULL, 1000, 60000000, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('fulfilments', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('sagas', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('waiting', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('groups', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, 1);
INSERT INTO public.acemq_job_queues VALUES ('bookings', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_results VALUES ('01a2e50e-8962-7e2c-b848-e58cf01350c7', 'echo', '{"result":"Zoë €"}', 'application/json', 4952825664649068);
INSERT INTO public.acemq_job_results VALUES ('01a2e50e-89bf-708b-8ba2-6b60ebe64b5b', 'echo', '{"result":"done"}', 'application/json', 1799225665063017);
INSERT INTO public.acemq_job_schedules VALUES ('yearly', '0 0 1 1 *', 'Europe/Paris', 'echo', 'reports', 0, '{"word":"report"}', 'application/json', 'latest', 86400000000, 60000000, 'skip', 'cluster', 86400000000, 1, 1, 'a9af636ea9371667e9a4e548282ccc8fc2f47e8a6dbff9eb45db0e60d625c36a', 1, NULL, NULL, '{"headers":{},"tags":[],"created_by":null,"max_attempts":2,"max_age":null,"retry_after_crash":false,"lock":null}');
INSERT INTO public.acemq_job_series VALUES (82545654, 'results', 'echo', 'succeeded', 8, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (29985654, 'words', 'echo', 'succeeded', 9, 1, 26584, 26584);
INSERT INTO public.acemq_job_series VALUES (29985654, 'payments', 'pay', 'retried', 7, 1, 20792, 20792);
INSERT INTO public.acemq_job_series VALUES (29985654, 'payments', 'pay', 'dead', 7, 1, 3631, 3631);
INSERT INTO public.acemq_job_series VALUES (29985654, 'fulfilments', 'fulfil', 'dead', 5, 1, 44334, 44334);
INSERT INTO public.acemq_job_series VALUES (29985654, 'sagas', 'saga.place', 'dead', 6, 2, 52294, 26147);
INSERT INTO public.acemq_job_series VALUES (29985654, 'waiting', 'order', 'snoozed', 13, 1, 63257, 63257);
INSERT INTO public.acemq_job_series VALUES (29985654, 'waiting', 'saga.order', 'snoozed', 13, 1, 73013, 73013);
INSERT INTO public.acemq_job_series VALUES (29985654, 'waiting', 'order', 'snoozed', 0, 1, 15698, 15698);
INSERT INTO public.acemq_job_series VALUES (29985654, 'waiting', 'saga.order', 'snoozed', 0, 1, 19739, 19739);
INSERT INTO public.acemq_job_series VALUES (29985654, 'bookings', 'saga.pay', 'snoozed', 12, 1, 30483, 30483);
INSERT INTO public.acemq_job_series VALUES (29985654, 'bookings', 'flow', 'snoozed', 12, 1, 37734, 37734);
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-89c2-7ec5-bfd3-28d389e7027c', 'charge', '{"result":"charge","stamp":"{\"at\":\"2027-01-05T08:54:25.063825Z\",\"position\":0}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8ab2-7dd7-8d54-bcdef3815203', 'charge', '{"result":"charge","stamp":"{\"at\":\"2027-01-05T08:54:25.276580Z\",\"position\":0}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8ab2-7dd7-8d54-bcdef3815203', 'acemq.wait nap', '{"since":"2027-01-05T08:54:25.293177Z","until":"2027-01-05T08:54:25.293177Z","version":1,"position":1}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8ab2-7dd7-8d54-bcdef3815203', 'acemq.waited nap', 'null', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8ab2-7dd7-8d54-bcdef3815203', 'acemq.notes 1', '[{"number":1,"kind":"retry","name":"ship","data":{"payload":"{\"fence\":127654661,\"failed_at\":\"2027-01-05T08:54:25.300921Z\",\"until\":\"2027-01-05T08:54:25.300921Z\",\"is_timeout\":false,\"period\":null,\"overdue\":\"P0D\",\"text\":\"the carrier is away\"}","content_type":"application/json"},"error_type":"ConnectionError","stamp":{"at":"2027-01-05T08:54:25.301279Z","position":3}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8ab2-7dd7-8d54-bcdef3815203', 'acemq.notes 2', '[{"number":2,"kind":"failed","name":"ship","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ConnectionError\\\",\\\"builtins:OSError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"the carrier is away\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"the carrier is away\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ConnectionError","stamp":{"at":"2027-01-05T08:54:25.304289Z","position":4},"shows_text":true},{"number":3,"kind":"called","name":"alert","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8ab2-7dd7-8d54-bcdef3815203', 'alert', '{"result":"alert","stamp":"{\"at\":\"2027-01-05T08:54:25.307951Z\",\"position\":5}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8b87-7328-91a4-1a3774798ece', 'acemq.notes 1', '[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"reserve\",\"book\"]","content_type":"application/json"}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8b8c-7011-b416-38fe277f8d54', 'acemq.notes 1', '[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"reserve\",\"book\"]","content_type":"application/json"}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8b87-7328-91a4-1a3774798ece', '1. done reserve (attempt 1)', '{"result":null,"stamp":"{\"at\":\"2027-01-05T08:54:25.479921Z\",\"position\":1}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8b8c-7011-b416-38fe277f8d54', '1. done reserve (attempt 1)', '{"result":null,"stamp":"{\"at\":\"2027-01-05T08:54:25.480600Z\",\"position\":1}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8b87-7328-91a4-1a3774798ece', '2. failed book (attempt 1)', '{"result":{"error_type":"FatalError","text":"step ''book'' failed: no courier","fault":"dc4d41e1b7eb5cb6"},"stamp":"{\"at\":\"2027-01-05T08:54:25.481653Z\",\"position\":2}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8b8c-7011-b416-38fe277f8d54', '2. failed book (attempt 1)', '{"result":{"error_type":"FatalError","text":"step ''book'' failed: no courier","fault":"dc4d41e1b7eb5cb6"},"stamp":"{\"at\":\"2027-01-05T08:54:25.482362Z\",\"position\":2}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8b87-7328-91a4-1a3774798ece', '3. undone reserve (attempt 1)', '{"result":null,"stamp":"{\"at\":\"2027-01-05T08:54:25.483080Z\",\"position\":3}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8b8c-7011-b416-38fe277f8d54', '3. unresolved reserve (attempt 1)', '{"result":{"error_type":"FatalError","text":"the bank refuses","fault":"0be016a3a66210fd","after":"0"},"stamp":"{\"at\":\"2027-01-05T08:54:25.483422Z\",\"position\":3}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c22-7a0d-ac67-4828bfaff409', 'charge', '{"result":"charge","stamp":"{\"at\":\"2027-01-05T08:54:25.634676Z\",\"position\":0}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c22-7a0d-ac67-4828bfaff409', 'acemq.notes 1', '[{"number":1,"kind":"excused","name":"inner","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c22-7a0d-ac67-4828bfaff409', 'inner', '{"result":"inner","stamp":"{\"at\":\"2027-01-05T08:54:25.652630Z\",\"position\":2}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c2b-795d-a18d-64757222c9ea', 'acemq.notes 1', '[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"charge\",\"flow\"]","content_type":"application/json"}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c22-7a0d-ac67-4828bfaff409', 'outer', '{"result":"inner","stamp":"{\"at\":\"2027-01-05T08:54:25.653819Z\",\"position\":3}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c2b-795d-a18d-64757222c9ea', '1. done charge (attempt 1)', '{"result":"charge","stamp":"{\"at\":\"2027-01-05T08:54:25.654643Z\",\"position\":1}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c22-7a0d-ac67-4828bfaff409', 'acemq.notes 2', '[{"number":2,"kind":"failed","name":"caught","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ValueError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"invalid literal for int() with base 10: ''wrong''\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"invalid literal for int() with base 10: ''wrong''\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ValueError","stamp":{"at":"2027-01-05T08:54:25.655722Z","position":4},"shows_text":true},{"number":3,"kind":"called","name":"acemq.wait never","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c2b-795d-a18d-64757222c9ea', 'acemq.notes 2', '[{"number":2,"kind":"excused","name":"inner","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c2b-795d-a18d-64757222c9ea', 'inner', '{"result":"inner","stamp":"{\"at\":\"2027-01-05T08:54:25.657495Z\",\"position\":3}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c22-7a0d-ac67-4828bfaff409', 'acemq.wait never', '{"since":"2027-01-05T08:54:25.657441Z","until":"2027-01-05T08:54:25.657441Z","type":"str","schema":{"type":"string"},"version":1,"position":5}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c2b-795d-a18d-64757222c9ea', 'outer', '{"result":"inner","stamp":"{\"at\":\"2027-01-05T08:54:25.658222Z\",\"position\":4}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c2b-795d-a18d-64757222c9ea', 'acemq.notes 3', '[{"number":3,"kind":"failed","name":"caught","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ValueError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"invalid literal for int() with base 10: ''wrong''\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"invalid literal for int() with base 10: ''wrong''\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ValueError","saga_step":"flow","stamp":{"at":"2027-01-05T08:54:25.659446Z","position":5},"shows_text":true},{"number":4,"kind":"called","name":"acemq.wait never","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c22-7a0d-ac67-4828bfaff409', 'acemq.signal never
1', '', 'timeout');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c22-7a0d-ac67-4828bfaff409', 'acemq.receipt never
1', '{"at":"2027-01-05T08:54:25.665188Z","position":1,"id":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c22-7a0d-ac67-4828bfaff409', 'acemq.notes 4', '[{"number":4,"kind":"seen","name":"acemq.wait never","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited never"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c2b-795d-a18d-64757222c9ea', 'acemq.signal never
1', '', 'timeout');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c2b-795d-a18d-64757222c9ea', 'acemq.wait never', '{"since":"2027-01-05T08:54:25.669390Z","until":"2027-01-05T08:54:25.669390Z","type":"str","schema":{"type":"string"},"saga_step":"flow","version":1,"position":6}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c22-7a0d-ac67-4828bfaff409', 'acemq.waited never', '1', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c22-7a0d-ac67-4828bfaff409', 'acemq.wait nap', '{"since":"2027-01-05T08:54:25.672034Z","until":"2027-01-05T08:54:25.672034Z","version":1,"position":10}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c22-7a0d-ac67-4828bfaff409', 'acemq.notes 5', '[{"number":5,"kind":"called","name":"ask a","data":{"payload":"","content_type":""}},{"number":6,"kind":"called","name":"ask b","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c22-7a0d-ac67-4828bfaff409', 'acemq.waited nap', 'null', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c22-7a0d-ac67-4828bfaff409', 'ask a', '{"result":"ask a","stamp":"{\"at\":\"2027-01-05T08:54:25.676561Z\",\"position\":13}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c22-7a0d-ac67-4828bfaff409', 'ask b', '{"result":"ask b","stamp":"{\"at\":\"2027-01-05T08:54:25.676636Z\",\"position\":13}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c2b-795d-a18d-64757222c9ea', 'acemq.notes 5', '[{"number":5,"kind":"seen","name":"acemq.wait never","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited never","saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c22-7a0d-ac67-4828bfaff409', 'acemq.notes 7', '[{"number":7,"kind":"seen","name":"ask a","data":{"payload":"","content_type":""}},{"number":8,"kind":"called","name":"acemq.wait a","data":{"payload":"","content_type":""}},{"number":9,"kind":"seen","name":"ask b","data":{"payload":"","content_type":""}},{"number":10,"kind":"called","name":"acemq.wait b","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c2b-795d-a18d-64757222c9ea', 'acemq.waited never', '1', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c22-7a0d-ac67-4828bfaff409', 'acemq.wait a', '{"since":"2027-01-05T08:54:25.678376Z","until":null,"type":"str","schema":{"type":"string"},"version":1,"position":16}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c22-7a0d-ac67-4828bfaff409', 'acemq.wait b', '{"since":"2027-01-05T08:54:25.678376Z","until":null,"type":"str","schema":{"type":"string"},"version":1,"position":16}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c2b-795d-a18d-64757222c9ea', 'acemq.wait nap', '{"since":"2027-01-05T08:54:25.679147Z","until":"2027-01-05T08:54:25.679147Z","saga_step":"flow","version":1,"position":11}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c2b-795d-a18d-64757222c9ea', 'acemq.notes 6', '[{"number":6,"kind":"called","name":"ask a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":7,"kind":"called","name":"ask b","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c2b-795d-a18d-64757222c9ea', 'acemq.waited nap', 'null', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c2b-795d-a18d-64757222c9ea', 'ask a', '{"result":"ask a","stamp":"{\"at\":\"2027-01-05T08:54:25.683890Z\",\"position\":14}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c2b-795d-a18d-64757222c9ea', 'ask b', '{"result":"ask b","stamp":"{\"at\":\"2027-01-05T08:54:25.683950Z\",\"position\":14}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c2b-795d-a18d-64757222c9ea', 'acemq.notes 8', '[{"number":8,"kind":"seen","name":"ask a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":9,"kind":"called","name":"acemq.wait a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":10,"kind":"seen","name":"ask b","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":11,"kind":"called","name":"acemq.wait b","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c2b-795d-a18d-64757222c9ea', 'acemq.wait a', '{"since":"2027-01-05T08:54:25.688454Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":"flow","version":1,"position":17}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c2b-795d-a18d-64757222c9ea', 'acemq.wait b', '{"since":"2027-01-05T08:54:25.688454Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":"flow","version":1,"position":17}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c22-7a0d-ac67-4828bfaff409', 'acemq.signal early
1', '{"result":"got early"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c22-7a0d-ac67-4828bfaff409', 'acemq.receipt early
1', '{"at":"2027-01-05T08:54:25.724558Z","position":2,"id":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c2b-795d-a18d-64757222c9ea', 'acemq.signal early
1', '{"result":"got early"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c2b-795d-a18d-64757222c9ea', 'acemq.receipt early
1', '{"at":"2027-01-05T08:54:25.728838Z","position":2,"id":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c22-7a0d-ac67-4828bfaff409', 'acemq.notes 11', '[{"number":11,"kind":"seen","name":"acemq.wait b","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited b"},{"number":12,"kind":"called","name":"got b","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c2b-795d-a18d-64757222c9ea', 'acemq.notes 12', '[{"number":12,"kind":"seen","name":"acemq.wait b","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited b","saga_step":"flow"},{"number":13,"kind":"called","name":"got b","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c22-7a0d-ac67-4828bfaff409', 'acemq.waited b', '1', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c2b-795d-a18d-64757222c9ea', 'acemq.waited b', '1', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c22-7a0d-ac67-4828bfaff409', 'got b', '{"result":"got b","stamp":"{\"at\":\"2027-01-05T08:54:25.746453Z\",\"position\":24}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c2b-795d-a18d-64757222c9ea', 'got b', '{"result":"got b","stamp":"{\"at\":\"2027-01-05T08:54:25.746849Z\",\"position\":25}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c22-7a0d-ac67-4828bfaff409', 'acemq.notes 13', '[{"number":13,"kind":"seen","name":"got b","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c2b-795d-a18d-64757222c9ea', 'acemq.notes 14', '[{"number":14,"kind":"seen","name":"got b","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c2b-795d-a18d-64757222c9ea', 'acemq.receipt never
1', '{"at":"2027-01-05T08:54:25.674215Z","position":1,"id":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c22-7a0d-ac67-4828bfaff409', 'acemq.signal b
1', '{"result":"got b"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c22-7a0d-ac67-4828bfaff409', 'acemq.receipt b
1', '{"at":"2027-01-05T08:54:25.727796Z","position":3,"id":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c2b-795d-a18d-64757222c9ea', 'acemq.signal b
1', '{"result":"got b"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8c2b-795d-a18d-64757222c9ea', 'acemq.receipt b
1', '{"at":"2027-01-05T08:54:25.731226Z","position":3,"id":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8f15-7044-b11a-5e6c14344ac8', 'acemq.notes 1', '[{"number":1,"kind":"called","name":"a","data":{"payload":"","content_type":""}},{"number":2,"kind":"called","name":"b","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8f19-7562-9cf5-840e06b5f7bc', 'acemq.notes 1', '[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"1\",\"refuse\"]","content_type":"application/json"}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8f15-7044-b11a-5e6c14344ac8', 'a', '{"result":"a","stamp":"{\"at\":\"2027-01-05T08:54:26.464183Z\",\"position\":1}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8f19-7562-9cf5-840e06b5f7bc', '1. done 1 (attempt 1)', '{"result":"1","stamp":"{\"at\":\"2027-01-05T08:54:26.466002Z\",\"position\":1}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8f19-7562-9cf5-840e06b5f7bc', 'acemq.wait go', '{"since":"2027-01-05T08:54:26.467497Z","until":null,"type":"None","schema":{"type":"null"},"saga_step":"refuse","version":1,"position":2}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8f15-7044-b11a-5e6c14344ac8', 'b', '{"result":"b","stamp":"{\"at\":\"2027-01-05T08:54:26.468173Z\",\"position\":2}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8f15-7044-b11a-5e6c14344ac8', 'acemq.notes 3', '[{"number":3,"kind":"seen","name":"a","data":{"payload":"","content_type":""}},{"number":4,"kind":"seen","name":"b","data":{"payload":"","content_type":""}},{"number":5,"kind":"called","name":"acemq.wait go","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-8f15-7044-b11a-5e6c14344ac8', 'acemq.wait go', '{"since":"2027-01-05T08:54:26.470871Z","until":null,"type":"None","schema":{"type":"null"},"version":1,"position":4}', 'application/json');
INSERT INTO public.acemq_job_subqueues VALUES ('words', 'echo', '', 0, 2706463976473382912);
INSERT INTO public.acemq_job_subqueues VALUES ('fulfilments', 'fulfil', '', 0, -1799139265385672);
INSERT INTO public.acemq_job_subqueues VALUES ('payments', 'pay', '', 0, -1799139265385672);
INSERT INTO public.acemq_job_subqueues VALUES ('results', 'echo', '', 0, -1799139265385672);
INSERT INTO public.acemq_job_subqueues VALUES ('sagas', 'saga.place', '', 0, 651945361645977600);
INSERT INTO public.acemq_job_subqueues VALUES ('waiting', 'order', '', 0, 3337167071488133120);
INSERT INTO public.acemq_job_subqueues VALUES ('waiting', 'saga.order', '', 0, 1249410927362743296);
INSERT INTO public.acemq_job_subqueues VALUES ('groups', 'echo', '', 0, 245686263577912320);
INSERT INTO public.acemq_job_subqueues VALUES ('bookings', 'flow', '', 0, 4517314912909466624);
INSERT INTO public.acemq_job_subqueues VALUES ('bookings', 'saga.pay', '', 0, 2294968586597021696);
INSERT INTO public.acemq_job_subqueues VALUES ('confirmations', 'confirm', '', 0, 4002320464649495343);
INSERT INTO public.acemq_job_ticks VALUES ('yearly', 'cluster', 1799139264984373);
INSERT INTO public.acemq_job_waits VALUES ('01a2e50e-8a7b-7416-8538-e36e1b990e59', '01a2e50e-8a75-7e37-b38a-22376c029fea', 0);
INSERT INTO public.acemq_job_waits VALUES ('01a2e50e-8a7b-7416-8538-e36e1b990e59', '01a2e50e-8a60-7b6d-85ad-b247acbf9d6c', 0);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-89aa-77ad-b0d2-b85007caff3b', 'words', 'echo', '', 0, 4952825664649068, 4952739264649068, 4952825664649068, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 4952825664649068, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"never"}', 'application/json', NULL, 1, 0, 1, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-8a68-7192-9104-3f5e2d45b590', 'words', 'echo', '', 0, 1799139265128714, 1799139265128714, 1799139265128714, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139265128714, NULL, NULL, NULL, 'account', NULL, NULL, NULL, NULL, NULL, '{"word":"first"}', 'application/json', NULL, 1, 0, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-8a7b-7416-8538-e36e1b990e59', 'words', 'echo', '', 0, 1799139265151200, 1799139265151200, 1799139265151200, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139265151200, NULL, NULL, NULL, NULL, '["01a2e50e-8a75-7e37-b38a-22376c029fea","01a2e50e-8a60-7b6d-85ad-b247acbf9d6c"]', 0, NULL, NULL, NULL, '{"word":"last"}', 'application/json', NULL, 1, -2, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-8a60-7b6d-85ad-b247acbf9d6c', 'words', 'echo', '', 0, 1799139265121272, 1799139265121272, 1799139265121272, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139265121272, NULL, 'key', 0, NULL, NULL, NULL, 1, NULL, NULL, '{"word":"once"}', 'application/json', NULL, 1, 0, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-8a75-7e37-b38a-22376c029fea', 'words', 'echo', '', 0, 1799139265142742, 1799139265142742, 1799139265142742, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139265142742, NULL, NULL, NULL, 'account', NULL, NULL, 1, NULL, NULL, '{"word":"second"}', 'application/json', NULL, 1, -1, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-8c22-7a0d-ac67-4828bfaff409', 'waiting', 'order', '', 0, 2114758465755427, 1799139265578362, 2114758465755427, 127654663, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139265578362, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"charge"}', 'application/json', NULL, 1, 0, 4, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-8c2b-795d-a18d-64757222c9ea', 'waiting', 'saga.order', '', 0, 2114758465759468, 1799139265579833, 2114758465759468, 127654663, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL, NULL, NULL, NULL, NULL, NULL, 1799139265579833, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"charge"}', 'application/json', '{"acemq-saga":"1"}', 1, 0, 4, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-8cfe-70c2-a0de-32244acd3fb0', 'groups', 'echo', '', 0, 1799139265792965, 1799139265792965, 1799139265792965, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139265792965, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"a"}', 'application/json', '{"acemq-group":"a"}', 1, 0, 0, NULL, NULL, 69979763407995441);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-8d01-7ca9-995e-021216dcca1c', 'groups', 'echo', '', 0, 1799139265793925, 1799139265793925, 1799139265793925, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139265793925, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"a"}', 'application/json', '{"acemq-group":"a"}', 1, 0, 0, NULL, NULL, 69979763407995441);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-8d02-7499-acbb-b5d98a0005e2', 'groups', 'echo', '', 0, 1799139265794390, 1799139265794390, 1799139265794390, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139265794390, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"a"}', 'application/json', '{"acemq-group":"a"}', 1, 0, 0, NULL, NULL, 69979763407995441);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-8d02-7a7c-8bcc-f3f4dddc8f27', 'groups', 'echo', '', 0, 1799139265794752, 1799139265794752, 1799139265794752, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139265794752, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"b"}', 'application/json', '{"acemq-group":"b"}', 1, 0, 0, NULL, NULL, 320532805010673524);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-8f19-7562-9cf5-840e06b5f7bc', 'bookings', 'saga.pay', '', 0, 2114758466475289, 1799139266329713, 2114758466475289, 127654665, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL, NULL, NULL, NULL, NULL, NULL, 1799139266329713, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"saga"}', 'application/json', '{"acemq-saga":"1"}', 1, 0, 4, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-8f15-7044-b11a-5e6c14344ac8', 'bookings', 'flow', '', 0, 2114758466482540, 1799139266328084, 2114758466482540, 127654665, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 5, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139266328084, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"flow"}', 'application/json', NULL, 1, 0, 4, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-950c-7640-9f71-6f8bcc5887cb', 'confirmations', 'confirm', '', 0, 1799139267867945, 1799139267867945, 1799139267867945, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 5, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139267867945, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"name":"confirmation"}', 'application/json', NULL, 1, 0, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2e50e-89c2-7ec5-bfd3-28d389e7027c', 'payments', 'pay', '', 0, 1799139265080317, 1799139264963066, 1799139264963066, 127654661, 2, 0, 'vm:13607:3f63d9ab', 1799139265087239, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, 'transient', 'the carrier is away', NULL, NULL, 1799139264963066, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{}', 'application/json', NULL, 1, 1799139265090870, 'transient', 'ConnectionError', 'the carrier is away', '  Traceback (most recent call last):
    File "/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', '30a9d5514661b118', 0, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2e50e-8ab2-7dd7-8d54-bcdef3815203', 'fulfilments', 'fulfil', '', 0, 1799139265206438, 1799139265206438, 1799139265206438, 127654661, 1, 0, 'vm:13607:2335d850', 1799139265271458, NULL, NULL, NULL, NULL, 1, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139265206438, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{}', 'application/json', NULL, 1, 1799139265315792, 'transient', 'ConnectionError', 'the carrier is away; a requeue does not repeat the failed step ''ship'', as the code has gone on since. If that work is still needed, requeue with --repeat-step ship, or in Python with repeat_step=''ship''', '  Traceback (most recent call last):
    File "/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py", line 49, in fulfil
      await job.step("ship", self.do, "ship", retry=TWICE)
    File "/tmp/acemq-4mylj6tm/acemq/jobs/tasks/context.py", line 279, in step
      return await self._run.steps.run(name, partial(call, *args, **kwargs), retry)
             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-4mylj6tm/acemq/jobs/worker/workflow/workflow.py", line 55, in run
      return (await self._guarded(step, partial(self._step, step))).unwrap()
             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-4mylj6tm/acemq/jobs/worker/workflow/steps.py", line 75, in unwrap
      raise self.error
    File "/tmp/acemq-4mylj6tm/acemq/jobs/worker/workflow/steps.py", line 312, in _call
      returned = await returned
                 ^^^^^^^^^^^^^^
    File "/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', 'f3286239dd3e7be2', 0, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2e50e-8b87-7328-91a4-1a3774798ece', 'sagas', 'saga.place', '', 0, 1799139265418928, 1799139265418928, 1799139265418928, 127654661, 1, 0, 'vm:13607:efc5bff3', 1799139265461245, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL, NULL, NULL, NULL, NULL, NULL, 1799139265418928, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"release"}', 'application/json', '{"acemq-saga":"1"}', 1, 1799139265487392, 'cancelled', 'compensated: FatalError', 'step ''book'' failed: no courier', '  Traceback (most recent call last):
    File "/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py", line 66, in refuse
      raise FatalError("no courier")
  acemq.errors.FatalError: no courier', 'dc4d41e1b7eb5cb6', 0, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2e50e-8b8c-7011-b416-38fe277f8d54', 'sagas', 'saga.place', '', 0, 1799139265420192, 1799139265420192, 1799139265420192, 127654661, 1, 0, 'vm:13607:efc5bff3', 1799139265461245, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL, NULL, NULL, NULL, NULL, NULL, 1799139265420192, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"refund"}', 'application/json', '{"acemq-saga":"1"}', 1, 1799139265487392, 'fatal', 'unresolved: FatalError', '''reserve'' could not be undone: the bank refuses (the saga ended with FatalError: step ''book'' failed: no courier)', '  Traceback (most recent call last):
    File "/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py", line 63, in undo
      await self.do(undoing)
    File "/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  acemq.errors.FatalError: the bank refuses', 'half-done', 0, NULL, NULL);
INSERT INTO public.acemq_jobs_done VALUES ('01a2e50e-8962-7e2c-b848-e58cf01350c7', 'results', 'echo', '', 0, 4952739264649068, 4952739264649068, 4952739264649068, 1, 1, 0, 'vm:13607:eb6ea353', 4952739264649068, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 4952739264649068, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"Zoë €"}', 'application/json', NULL, 1, 4952739264649068, 0, 'succeeded', NULL);
INSERT INTO public.acemq_jobs_done VALUES ('01a2e50e-89bf-708b-8ba2-6b60ebe64b5b', 'words', 'echo', '', 0, 1799139264961918, 1799139264961918, 1799139264961918, 127654660, 1, 0, 'vm:13607:58ebac0b', 1799139265036433, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139264961918, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"done"}', 'application/json', NULL, 1, 1799139265063017, 26584, 'succeeded', NULL);
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (1, 1, 0, 0, 1799139264111552, 0, NULL, 1799139264111552, NULL, 'events', 'order.placed', '{"x-acemq-id":"o-1","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"o-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139264102,"x-acemq-origin":"acemq@vm","client":"Zo\u00eb \u20ac \ud83d\ude00","number":1}', '{"type":"application/json","ordering_key":"f\u00fcr"}', '\xac010022626f756e6422');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (2, 1, 0, 0, 1799139264122813, 0, NULL, 1799139264122813, NULL, '', 'orders', '{"x-acemq-id":"o-large","x-acemq-type":"orders","x-acemq-version":1,"x-acemq-correlation":"o-large","x-acemq-attempt":1,"x-acemq-first-seen":1799139264112,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac010131366634306266362d613366332d346237662d383933632d656564633162636331626530');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (3, 4, 0, 0, 1799139264124040, 0, NULL, 1799139264124040, NULL, '', 'urgent', '{"x-acemq-id":"8a78fbb6-12af-4909-98fd-a7ba5611693c","x-acemq-type":"urgent","x-acemq-version":1,"x-acemq-correlation":"8a78fbb6-12af-4909-98fd-a7ba5611693c","x-acemq-attempt":1,"x-acemq-first-seen":1799139264123,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac0100226e6f726d616c22');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (4, 3, 0, 0, 1799139264125124, 0, NULL, 1799139264125124, NULL, '', 'urgent.high', '{"x-acemq-id":"924a2973-53e3-49ae-8715-2d7687bcc9eb","x-acemq-type":"urgent","x-acemq-version":1,"x-acemq-correlation":"924a2973-53e3-49ae-8715-2d7687bcc9eb","x-acemq-attempt":1,"x-acemq-first-seen":1799139264124,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac0100226869676822');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (5, 5, 2, 0, 1799139265126130, 0, NULL, 1799139264126130, NULL, '', 'later', '{"x-acemq-id":"f294e894-4b68-464b-add7-edf8997c4d54","x-acemq-type":"later","x-acemq-version":1,"x-acemq-correlation":"f294e894-4b68-464b-add7-edf8997c4d54","x-acemq-attempt":1,"x-acemq-first-seen":1799139265125,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac01002264756522');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (6, 5, 2, 0, 4952739264127134, 0, NULL, 1799139264127134, NULL, '', 'later', '{"x-acemq-id":"97a926f3-967b-42b0-930c-e23ee8302652","x-acemq-type":"later","x-acemq-version":1,"x-acemq-correlation":"97a926f3-967b-42b0-930c-e23ee8302652","x-acemq-attempt":1,"x-acemq-first-seen":4952739264126,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac0100226e6576657222');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (11, 7, 0, 0, 1799139264188469, 0, NULL, 1799139264188469, NULL, '', 'failing.dlq', '{"x-acemq-id":"ca4ff8db-424c-4921-8a29-a6ac6cf490af","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"ca4ff8db-424c-4921-8a29-a6ac6cf490af","x-acemq-attempt":1,"x-acemq-first-seen":1799139264175,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no such customer","x-acemq-failed-queue":"failing","x-acemq-failed-at":1799139264187,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm"}', '{"type":"application/json"}', '\x2272656a656374656422');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (12, 8, 0, 0, 1799139264188469, 0, NULL, 1799139264188469, NULL, '', 'failing.parked', '{"x-acemq-id":"0f0b4ac8-8d8e-468d-bf0e-40908ed72b88","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"0f0b4ac8-8d8e-468d-bf0e-40908ed72b88","x-acemq-attempt":1,"x-acemq-first-seen":1799139264176,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: look at it","x-acemq-failed-queue":"failing","x-acemq-failed-at":1799139264187,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm"}', '{"type":"application/json"}', '\x227061726b656422');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (8, 6, 2, 0, 1799139265189144, 1, NULL, 1799139264175047, NULL, '', 'failing', '{"x-acemq-id":"6c88804b-992b-4bc8-a529-de43f8afea44","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"6c88804b-992b-4bc8-a529-de43f8afea44","x-acemq-attempt":2,"x-acemq-first-seen":1799139264168,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\x227265747269656422');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (13, 9, 0, 0, 1799139264253518, 0, NULL, 1799139264253518, NULL, '', 'ledger.0', '{"x-acemq-id":"4318967b-d1f4-4225-9fd3-f8381ed5fe9e","x-acemq-type":"ledger.0","x-acemq-version":1,"x-acemq-correlation":"4318967b-d1f4-4225-9fd3-f8381ed5fe9e","x-acemq-attempt":1,"x-acemq-first-seen":1799139264243,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"rgEBa63So25S6mddGLfzZ0Iyf08kOwnTPZxzYnm9o5HMXaVd6JKPJMG9le6h8ASBtw==","x-acemq-mandatory":true}', '{"type":"application/vnd.acemq.encrypted"}', '\xae01016b299dec08b2f9cdef0eeb4d411b9976b02a4397ea70ab6e47be38f166a4');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (14, 9, 0, 0, 1799139264262648, 0, NULL, 1799139264262648, NULL, '', 'ledger.0', '{"x-acemq-id":"34120b75-d85f-431e-a06c-e1c08aa882bd","x-acemq-type":"ledger.0","x-acemq-version":1,"x-acemq-correlation":"34120b75-d85f-431e-a06c-e1c08aa882bd","x-acemq-attempt":1,"x-acemq-first-seen":1799139264254,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"rgEBa+3aRGuiC8W0Ty1UdQfpn7ZSR03ViUArdng+D/dJUVw7MVcrybI/32f7AahMhA==","x-acemq-mandatory":true}', '{"type":"application/vnd.acemq.encrypted"}', '\xae01016bd62b9237d373f9a4c2c984f48285544c66292924f6304c34c763f0cd15');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (16, 11, 0, 0, 1799139264329919, 0, NULL, 1799139264329919, NULL, '', 'sums.b', '{"x-acemq-id":"8a45135e-9160-4959-887f-cee53fa8cb68","x-acemq-type":"sums","x-acemq-version":1,"x-acemq-correlation":"8a45135e-9160-4959-887f-cee53fa8cb68","x-acemq-attempt":1,"x-acemq-first-seen":1799139264306,"x-acemq-origin":"acemq@vm","x-acemq-route":"a,b","x-acemq-route-position":1,"x-acemq-route-id":"6506c63b-f209-4769-919e-47ab7b4aa1f3"}', '{"type":"application/json"}', '\x32');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (18, 15, 0, 0, 1799139264616810, 0, NULL, 1799139264616810, NULL, 'secrets', 'any', '{"x-acemq-id":"secret-1","x-acemq-type":"any","x-acemq-version":1,"x-acemq-correlation":"secret-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139264598,"x-acemq-origin":"acemq@vm"}', '{"type":"application/vnd.acemq.encrypted"}', '\xae01016ba8843acd0b6897dd2779d3dbad85fa1590ba5e5f77cedf7d80d4019ed5236bb15a653a0c3293');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (23, 21, 0, 0, 1799139265893566, 0, NULL, 1799139265893566, NULL, '', 'pay.dlq', '{"x-acemq-id":"rejected","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no credit","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139265892,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (24, 22, 0, 0, 1799139265896534, 0, NULL, 1799139265896534, NULL, '', 'pay.parked', '{"x-acemq-id":"parked","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: odd","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139265895,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (25, 21, 0, 0, 1799139265899418, 0, NULL, 1799139265899418, NULL, '', 'pay.dlq', '{"x-acemq-id":"failed","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"exhausted 1 attempt: no reason given","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139265899,"x-acemq-failed-as":"exhausted","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (30, 25, 0, 0, 1799139266085148, 0, NULL, 1799139266085148, NULL, '', 'refunds.dlq', '{"x-acemq-id":"rejected","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1799139266059,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no credit","x-acemq-failed-queue":"refunds","x-acemq-failed-at":1799139266084,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}', '{"type":"application/json","ordering_key":"ada"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (31, 24, 0, 0, 1799139266086793, 0, NULL, 1799139266086793, NULL, '', 'notices', '{"x-acemq-id":"6a381aee-9296-401a-938d-dda640221086","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1799139266078,"x-acemq-origin":"acemq@vm","x-acemq-causation":"rejected","x-acemq-notice":"{\"x-acemq-error\":\"the handler rejected it: no credit\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799139266078,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (32, 26, 0, 0, 1799139266089549, 0, NULL, 1799139266089549, NULL, '', 'refunds.parked', '{"x-acemq-id":"parked","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1799139266068,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: odd","x-acemq-failed-queue":"refunds","x-acemq-failed-at":1799139266088,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}', '{"type":"application/json","ordering_key":"ada"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (33, 24, 0, 0, 1799139266091608, 0, NULL, 1799139266091608, NULL, '', 'notices', '{"x-acemq-id":"01ed0ca1-ac1f-4ada-916f-4921db21abeb","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1799139266085,"x-acemq-origin":"acemq@vm","x-acemq-causation":"parked","x-acemq-notice":"{\"x-acemq-error\":\"the handler parked it: odd\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799139266085,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (34, 25, 0, 0, 1799139266092226, 0, NULL, 1799139266092226, NULL, '', 'refunds.dlq', '{"x-acemq-id":"failed","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1799139266077,"x-acemq-origin":"acemq@vm","x-acemq-error":"exhausted 1 attempt: no reason given","x-acemq-failed-queue":"refunds","x-acemq-failed-at":1799139266091,"x-acemq-failed-as":"exhausted","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}', '{"type":"application/json","ordering_key":"ada"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (35, 24, 0, 0, 1799139266095963, 0, NULL, 1799139266095963, NULL, '', 'notices', '{"x-acemq-id":"694f3ca0-5726-4153-82c0-26fec0732791","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1799139266089,"x-acemq-origin":"acemq@vm","x-acemq-causation":"failed","x-acemq-notice":"{\"x-acemq-error\":\"exhausted 1 attempt: no reason given\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799139266089,\"x-acemq-failed-as\":\"exhausted\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_meta VALUES ('schema', '1');
INSERT INTO public.acemq_meta VALUES ('topology', 'c23aba51:23775832342');
INSERT INTO public.acemq_outbox VALUES (1, '6a381aee-9296-401a-938d-dda640221086', NULL, '', 'notices', '\x35', 'application/json', '{"x-acemq-id":"6a381aee-9296-401a-938d-dda640221086","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1799139266078,"x-acemq-origin":"acemq@vm","x-acemq-causation":"rejected","x-acemq-notice":"{\"x-acemq-error\":\"the handler rejected it: no credit\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799139266078,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}', 1799139266081, 0, NULL, NULL, NULL, 523148007, 1799139266089);
INSERT INTO public.acemq_outbox VALUES (2, '01ed0ca1-ac1f-4ada-916f-4921db21abeb', NULL, '', 'notices', '\x35', 'application/json', '{"x-acemq-id":"01ed0ca1-ac1f-4ada-916f-4921db21abeb","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1799139266085,"x-acemq-origin":"acemq@vm","x-acemq-causation":"parked","x-acemq-notice":"{\"x-acemq-error\":\"the handler parked it: odd\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799139266085,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}', 1799139266086, 0, NULL, NULL, NULL, 534074924, 1799139266092);
INSERT INTO public.acemq_outbox VALUES (3, '694f3ca0-5726-4153-82c0-26fec0732791', NULL, '', 'notices', '\x35', 'application/json', '{"x-acemq-id":"694f3ca0-5726-4153-82c0-26fec0732791","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1799139266089,"x-acemq-origin":"acemq@vm","x-acemq-causation":"failed","x-acemq-notice":"{\"x-acemq-error\":\"exhausted 1 attempt: no reason given\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799139266089,\"x-acemq-failed-as\":\"exhausted\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}', 1799139266090, 0, NULL, NULL, NULL, 300255618, 1799139266147);
INSERT INTO public.acemq_outbox VALUES (5, 'r-1', 'ada', '', 'records', '\x31', 'application/json', '{"x-acemq-id":"r-1","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139266558}', 1799139266558, 0, NULL, NULL, NULL, 0, NULL);
INSERT INTO public.acemq_outbox VALUES (6, 'r-2', 'ada', '', 'records', '\x32', 'application/json', '{"x-acemq-id":"r-2","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-2","x-acemq-attempt":1,"x-acemq-first-seen":1799139266558}', 1799139266558, 0, NULL, NULL, NULL, 0, NULL);
INSERT INTO public.acemq_outbox VALUES (4, 'r-0', 'ada', '', 'records', '\x30', 'application/json', '{"x-acemq-id":"r-0","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-0","x-acemq-attempt":1,"x-acemq-first-seen":1799139266556}', 1799139266556, 0, NULL, NULL, NULL, 300400553, 1799139266573);
INSERT INTO public.acemq_outbox VALUES (7, '0209461e-08ec-4a53-822f-e16e376bd77c', NULL, '', 'hops.b', '\x38', 'application/json', '{"x-acemq-id":"h-1","x-acemq-type":"hops","x-acemq-version":1,"x-acemq-correlation":"h-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139266625,"x-acemq-origin":"acemq@vm","x-acemq-route":"a,b","x-acemq-route-position":1,"x-acemq-route-id":"c9f17b80-c184-4061-8d8a-5db0756440a2"}', 1799139266648, 0, NULL, NULL, NULL, 0, NULL);
INSERT INTO public.acemq_outbox VALUES (8, 'db329e35-0e4d-4469-94ad-f656bdf99084', 'bob', '', 'entries', '\x22656e74727922', 'application/json', '{"x-acemq-id":"db329e35-0e4d-4469-94ad-f656bdf99084","x-acemq-type":"entries","x-acemq-version":1,"x-acemq-correlation":"db329e35-0e4d-4469-94ad-f656bdf99084","x-acemq-attempt":1,"x-acemq-first-seen":1799139267848,"x-acemq-origin":"acemq@vm"}', 1799139267848, 0, NULL, NULL, NULL, 0, NULL);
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
INSERT INTO public.acemq_stream_offsets VALUES ('search', 'audit', 41, 1799139266685);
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
