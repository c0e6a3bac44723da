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
    expires_at bigint NOT NULL,
    source bigint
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
INSERT INTO public.acemq_exclusive VALUES (27, '3324b1f9-d0a6-4148/2', 1, 0);
INSERT INTO public.acemq_held VALUES (1, 'accounts', 0, 1, 943263163, 'ada', '90d5b147-d0d0-432f-b2cb-3405251f2bae', 1799437878699, 'no such account (raised in tests.stored.programs.once:accounts_on.<locals>.book)', 1, 0, 7, '\x22616461203122', '{"x-acemq-id":"90d5b147-d0d0-432f-b2cb-3405251f2bae","x-acemq-type":"accounts.0","x-acemq-version":1,"x-acemq-correlation":"90d5b147-d0d0-432f-b2cb-3405251f2bae","x-acemq-attempt":1,"x-acemq-first-seen":1799437878596,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"accounts:943263163","x-acemq-mandatory":true}', '{"queue": "accounts.0", "exchange": "", "routing_key": "accounts.0", "content_type": "application/json", "enqueued_at": "2027-01-08T19:51:18.637181Z"}');
INSERT INTO public.acemq_held VALUES (2, 'accounts', 0, 1, 943263163, 'ada', 'ad0da030-90ce-4c7b-a646-f61a9fc0accc', 1799437878751, '', 0, 0, 7, '\x22616461203222', '{"x-acemq-id":"ad0da030-90ce-4c7b-a646-f61a9fc0accc","x-acemq-type":"accounts.0","x-acemq-version":1,"x-acemq-correlation":"ad0da030-90ce-4c7b-a646-f61a9fc0accc","x-acemq-attempt":1,"x-acemq-first-seen":1799437878647,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"accounts:943263163","x-acemq-mandatory":true}', '{"queue": "accounts.0", "exchange": "", "routing_key": "accounts.0", "content_type": "application/json", "enqueued_at": "2027-01-08T19:51:18.649703Z"}');
INSERT INTO public.acemq_idempotency VALUES ('acemq: claims by step alone', 'CONFIRMED', 0, NULL, 1799437869757, 9007199254740992, NULL);
INSERT INTO public.acemq_idempotency VALUES ('acemq: claims by stream alone', 'CONFIRMED', 0, NULL, 1799437869761, 9007199254740992, NULL);
INSERT INTO public.acemq_idempotency VALUES ('acemq: claims by message id alone', 'CONFIRMED', 0, NULL, 1799437869764, 9007199254740992, NULL);
INSERT INTO public.acemq_idempotency VALUES ('mails:mail-1', 'CONFIRMED', 1799437869823, '\xac6d71026b86b273ff34fce1', 1799437869823, 4953037869832, NULL);
INSERT INTO public.acemq_idempotency VALUES ('running', 'CLAIMED', 1799437869843, NULL, 1799437869843, 4953037869843, NULL);
INSERT INTO public.acemq_idempotency VALUES ('billing.check:bill-1', 'CONFIRMED', 1799437869972, '\xac6d71026b86b273ff34fce1', 1799437869972, 4953037869977, NULL);
INSERT INTO public.acemq_idempotency VALUES ('billing.check:bill-2', 'CONFIRMED', 1799437869990, '\xac6d71026b86b273ff34fce1', 1799437869990, 4953037869993, NULL);
INSERT INTO public.acemq_idempotency VALUES ('changes:change-1', 'CONFIRMED', 1799437870221, '\x5dc8b1a896057e2e023be534a9ba157f78ef07b290c10f0fd7a8624a6d9d020b', 1799437870221, 4953037870229, NULL);
INSERT INTO public.acemq_idempotency VALUES ('secret-1', 'CONFIRMED', 1799437870372, '\x73a4c324bf68a323f3bba0ec260d6d7eb2910e00a690773b3412a0adfad0d5f8', 1799437870372, 4953037870379, NULL);
INSERT INTO public.acemq_idempotency VALUES ('pay:accepted', 'CONFIRMED', 1799437876164, '\xac6d7101ef2d127de37b942b', 1799437876164, 4953037876164, -8401840553382396272);
INSERT INTO public.acemq_idempotency VALUES ('pay:rejected', 'REFUSED', 1799437876198, '\x5b2272656a6563746564222c302c223933353038373264373132613132376334393464376463333565343662306263222c223230636439333861326561363466363132623335323362633932313931333063222c226566326431323764653337623934326261616430363134356535346230633631222c313736373232353630303030302c302c747275652c5b2234356135333036386565393131396138225d2c2265663264313237646533376239343262225d', 1799437876198, -4953037876198, 0);
INSERT INTO public.acemq_idempotency VALUES ('pay:parked', 'REFUSED', 1799437876226, '\x5b227061726b6564222c302c223933353038373264373132613132376334393464376463333565343662306263222c226262653764336432653332386531663662666461393230613236386232313664222c226566326431323764653337623934326261616430363134356535346230633631222c313736373232353630303030302c302c747275652c5b2230373366333937643335346430393432225d2c2265663264313237646533376239343262225d', 1799437876226, -4953037876226, 0);
INSERT INTO public.acemq_idempotency VALUES ('pay:failed', 'REFUSED', 1799437876249, '\x5b22657868617573746564222c302c223933353038373264373132613132376334393464376463333565343662306263222c223564323861393066343439386138313436316566626166366636323861313964222c226566326431323764653337623934326261616430363134356535346230633631222c313736373232353630303030302c302c66616c73652c5b2237333138323735313835643133653232225d2c2265663264313237646533376239343262225d', 1799437876249, -4953037876249, 0);
INSERT INTO public.acemq_idempotency VALUES ('audit read by search/note:entry-1', 'CONFIRMED', 1799437876463, '\xac6d71016b86b273ff34fce1', 1799437876463, 4953037876463, 845429560999546483);
INSERT INTO public.acemq_idempotency VALUES ('audit read by search/note:entry-2', 'CONFIRMED', 1799437876475, '\xac6d71016b86b273ff34fce1', 1799437876475, 4953037876475, 845429560999546483);
INSERT INTO public.acemq_idempotency VALUES ('refunds:accepted', 'CONFIRMED', 1799437877530, '\xac6d7101ef2d127de37b942b', 1799437877530, 4953037877530, 9174880193684702383);
INSERT INTO public.acemq_idempotency VALUES ('refunds:rejected', 'REFUSED', 1799437877590, '\x5b2272656a6563746564222c302c223466646331646238636565663130363466396238616136663763363063646334222c223230636439333861326561363466363132623335323362633932313931333063222c226566326431323764653337623934326261616430363134356535346230633631222c313739393433373837373338302c302c747275652c5b2234356135333036386565393131396138225d2c2265663264313237646533376239343262225d', 1799437877590, -4953037877590, 0);
INSERT INTO public.acemq_idempotency VALUES ('refunds:parked', 'REFUSED', 1799437877743, '\x5b227061726b6564222c302c223466646331646238636565663130363466396238616136663763363063646334222c226262653764336432653332386531663662666461393230613236386232313664222c226566326431323764653337623934326261616430363134356535346230633631222c313739393433373837373437322c302c747275652c5b2230373366333937643335346430393432225d2c2265663264313237646533376239343262225d', 1799437877743, -4953037877743, 0);
INSERT INTO public.acemq_idempotency VALUES ('refunds:failed', 'REFUSED', 1799437877834, '\x5b22657868617573746564222c302c223466646331646238636565663130363466396238616136663763363063646334222c223564323861393066343439386138313436316566626166366636323861313964222c226566326431323764653337623934326261616430363134356535346230633631222c313739393433373837373538382c302c66616c73652c5b2237333138323735313835643133653232225d2c2265663264313237646533376239343262225d', 1799437877834, -4953037877834, 0);
INSERT INTO public.acemq_idempotency VALUES ('accounts:5134ac21-c74b-4a9e-a202-3c5ecfe353b0', 'CONFIRMED', 1799437878782, '\xac6d71011e58e16cb5ac6297', 1799437878782, 4953037878782, 2211357950687476458);
INSERT INTO public.acemq_idempotency VALUES ('hops.a:h-1', 'CONFIRMED', 1799437880424, '\xac6d71014b227777d4dd1fc6', 1799437880424, 4953037880424, -3120602705274801680);
INSERT INTO public.acemq_job_attempts VALUES ('01a2f6da-e9cf-70b8-a2e1-040f3248cea5', 128849087, 1, 1, 'vm:6402:2559bf1f', 1799437871930850, 1799437872169585, 'retried', 'transient', 'ConnectionError', 'the carrier is away', '  Traceback (most recent call last):
    File "/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', 1799437872169585);
INSERT INTO public.acemq_job_attempts VALUES ('01a2f6da-e9cf-70b8-a2e1-040f3248cea5', 128849088, 2, 1, 'vm:6402:2559bf1f', 1799437872232758, 1799437872254543, 'dead', 'transient', 'ConnectionError', 'the carrier is away', '  Traceback (most recent call last):
    File "/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', NULL);
INSERT INTO public.acemq_job_attempts VALUES ('01a2f6da-edfc-77f7-9313-a98b0a25d0f5', 128849091, 1, 1, 'vm:6402:6c6f21a0', 1799437872864382, 1799437873037656, 'dead', 'transient', 'ConnectionError', 'the carrier is away; a requeue does not repeat the failed step ''ship'', as the code has gone on since. If that work is still needed, requeue with --repeat-step ship, or in Python with repeat_step=''ship''', '  Traceback (most recent call last):
    File "/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py", line 49, in fulfil
      await job.step("ship", self.do, "ship", retry=TWICE)
    File "/tmp/acemq-cf7rg71e/acemq/jobs/tasks/context.py", line 297, in step
      return await self._run.steps.run(name, partial(call, *args, **kwargs), retry)
             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-cf7rg71e/acemq/jobs/worker/workflow/workflow.py", line 56, in run
      return self._result_of(await self._guarded(step, partial(self._step, step)))
             ~~~~~~~~~~~~~~~^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-cf7rg71e/acemq/jobs/worker/workflow/workflow.py", line 64, in _result_of
      return step.unwrap()
             ~~~~~~~~~~~^^
    File "/tmp/acemq-cf7rg71e/acemq/jobs/worker/workflow/steps.py", line 75, in unwrap
      raise self.error
    File "/tmp/acemq-cf7rg71e/acemq/jobs/worker/workflow/steps.py", line 320, in _call
      returned = await self.guards.around(step, returned)
                 ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-cf7rg71e/acemq/jobs/worker/guards/step_guards.py", line 124, in _around
      value = await call
              ^^^^^^^^^^
    File "/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', NULL);
INSERT INTO public.acemq_job_attempts VALUES ('01a2f6da-f145-79d3-b76b-89a8167fa356', 128849094, 1, 1, 'vm:6402:2420cbe2', 1799437873740180, 1799437873910455, 'dead', 'cancelled', 'compensated: FatalError', 'step ''book'' failed: no courier', '  Traceback (most recent call last):
    File "/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py", line 66, in refuse
      raise FatalError("no courier")
  acemq.errors.FatalError: no courier', NULL);
INSERT INTO public.acemq_job_attempts VALUES ('01a2f6da-f153-786c-94a4-6e9856449d8a', 128849094, 1, 1, 'vm:6402:2420cbe2', 1799437873740180, 1799437873910455, 'dead', 'fatal', 'unresolved: FatalError', '''reserve'' could not be undone: the bank refuses (the saga ended with FatalError: step ''book'' failed: no courier)', '  Traceback (most recent call last):
    File "/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py", line 63, in undo
      await self.do(undoing)
    File "/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  acemq.errors.FatalError: the bank refuses', NULL);
INSERT INTO public.acemq_job_attempts VALUES ('01a2f6da-f42d-7064-b7a3-63ca10a4f68a', 128849097, 1, 0, 'vm:6402:fa55fa4f', 1799437874426816, 1799437874791102, 'snoozed', NULL, NULL, 'waits for signal ''a''; waits for signal ''b''', NULL, 2115057074791102);
INSERT INTO public.acemq_job_attempts VALUES ('01a2f6da-f43f-73fc-83e3-ae62efafc711', 128849097, 1, 0, 'vm:6402:fa55fa4f', 1799437874426816, 1799437874856712, 'snoozed', NULL, NULL, 'step ''flow'' waits for signal ''a''; waits for signal ''b''', NULL, 2115057074856712);
INSERT INTO public.acemq_job_attempts VALUES ('01a2f6da-f42d-7064-b7a3-63ca10a4f68a', 128849100, 1, 0, 'vm:6402:ad5dc5fa', 1799437875163259, 1799437875250661, 'snoozed', NULL, NULL, 'waits for signal ''a''', NULL, 2115057075250661);
INSERT INTO public.acemq_job_attempts VALUES ('01a2f6da-f43f-73fc-83e3-ae62efafc711', 128849100, 1, 0, 'vm:6402:ad5dc5fa', 1799437875163259, 1799437875299070, 'snoozed', NULL, NULL, 'step ''flow'' waits for signal ''a''', NULL, 2115057075299070);
INSERT INTO public.acemq_job_attempts VALUES ('01a2f6db-06ce-70cc-af5b-2bdccbda627b', 128849116, 1, 0, 'vm:6402:952b5212', 1799437879184522, 1799437879370166, 'snoozed', NULL, NULL, 'waits for signal ''go''', NULL, 2115057079370166);
INSERT INTO public.acemq_job_attempts VALUES ('01a2f6db-06dd-7141-b320-5582377c93e5', 128849116, 1, 0, 'vm:6402:952b5212', 1799437879184522, 1799437879502634, 'snoozed', NULL, NULL, 'step ''refuse'' waits for signal ''go''', NULL, 2115057079502634);
INSERT INTO public.acemq_job_audit VALUES ('01799437872526267253-610effab7420d3', 1799437872511935, 'code', 'code', NULL, 'limit', 'words', NULL, 1, 0, NULL, '1000 per 60 s');
INSERT INTO public.acemq_job_audit VALUES ('01799437875596078181-9f8089e92c3717', 1799437875597576, 'code', 'code', NULL, 'cap_groups', 'groups', NULL, 1, 0, NULL, '1');
INSERT INTO public.acemq_job_dedupe_keys VALUES ('echo', 'key', '01a2f6da-ecd9-75ea-b6ba-dbc52827dd62', 0, NULL);
INSERT INTO public.acemq_job_locks VALUES ('account', '01a2f6da-ecff-7620-a342-1864e1233a37');
INSERT INTO public.acemq_job_maintenance VALUES ('retention', 'vm:6402:6c6f21a0', 1799438353379290);
INSERT INTO public.acemq_job_meta VALUES ('installation', '4caadae2-0b69-4a29-a451-c13f03004e4a');
INSERT INTO public.acemq_job_meta VALUES ('version', '2');
INSERT INTO public.acemq_job_queues VALUES ('results', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('payments', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('words', NULL, 1000, 60000000, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('fulfilments', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('sagas', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('waiting', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('groups', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, 1);
INSERT INTO public.acemq_job_queues VALUES ('bookings', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_results VALUES ('01a2f6da-e863-7eec-8c36-2216ab21aed6', 'echo', '{"result":"Zoë €"}', 'application/json', 4953124270454943);
INSERT INTO public.acemq_job_results VALUES ('01a2f6da-e9bb-72c2-b0c0-b75128a0589b', 'echo', '{"result":"done"}', 'application/json', 1799524271941020);
INSERT INTO public.acemq_job_schedules VALUES ('yearly', '0 0 1 1 *', 'Europe/Paris', 'echo', 'reports', 0, '{"word":"report"}', 'application/json', 'latest', 86400000000, 60000000, 'skip', 'cluster', 86400000000, 1, 1, 'a9af636ea9371667e9a4e548282ccc8fc2f47e8a6dbff9eb45db0e60d625c36a', 1, NULL, NULL, '{"headers":{},"tags":[],"created_by":null,"max_attempts":2,"max_age":null,"retry_after_crash":false,"lock":null}');
INSERT INTO public.acemq_job_series VALUES (82550631, 'results', 'echo', 'succeeded', 4, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (29990631, 'words', 'echo', 'succeeded', 3, 1, 19648, 19648);
INSERT INTO public.acemq_job_series VALUES (29990631, 'payments', 'pay', 'retried', 13, 1, 238735, 238735);
INSERT INTO public.acemq_job_series VALUES (29990631, 'payments', 'pay', 'dead', 13, 1, 21785, 21785);
INSERT INTO public.acemq_job_series VALUES (29990631, 'fulfilments', 'fulfil', 'dead', 12, 1, 173274, 173274);
INSERT INTO public.acemq_job_series VALUES (29990631, 'sagas', 'saga.place', 'dead', 4, 2, 340550, 170275);
INSERT INTO public.acemq_job_series VALUES (29990631, 'waiting', 'order', 'snoozed', 3, 1, 364286, 364286);
INSERT INTO public.acemq_job_series VALUES (29990631, 'waiting', 'saga.order', 'snoozed', 3, 1, 429896, 429896);
INSERT INTO public.acemq_job_series VALUES (29990631, 'waiting', 'order', 'snoozed', 13, 1, 87402, 87402);
INSERT INTO public.acemq_job_series VALUES (29990631, 'waiting', 'saga.order', 'snoozed', 13, 1, 135811, 135811);
INSERT INTO public.acemq_job_series VALUES (29990631, 'bookings', 'flow', 'snoozed', 3, 1, 185644, 185644);
INSERT INTO public.acemq_job_series VALUES (29990631, 'bookings', 'saga.pay', 'snoozed', 3, 1, 318112, 318112);
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-e9cf-70b8-a2e1-040f3248cea5', 'charge', '{"result":"charge","stamp":"{\"at\":\"2027-01-08T19:51:12.012995Z\",\"position\":0}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-edfc-77f7-9313-a98b0a25d0f5', 'charge', '{"result":"charge","stamp":"{\"at\":\"2027-01-08T19:51:12.872753Z\",\"position\":0}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-edfc-77f7-9313-a98b0a25d0f5', 'acemq.wait nap', '{"since":"2027-01-08T19:51:12.975159Z","until":"2027-01-08T19:51:12.975159Z","version":1,"position":1}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-edfc-77f7-9313-a98b0a25d0f5', 'acemq.waited nap', 'null', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-edfc-77f7-9313-a98b0a25d0f5', 'acemq.notes 1', '[{"number":1,"kind":"retry","name":"ship","data":{"payload":"{\"fence\":128849091,\"failed_at\":\"2027-01-08T19:51:12.990839Z\",\"until\":\"2027-01-08T19:51:12.990839Z\",\"is_timeout\":false,\"period\":null,\"overdue\":\"P0D\",\"text\":\"the carrier is away\"}","content_type":"application/json"},"error_type":"ConnectionError","stamp":{"at":"2027-01-08T19:51:12.992189Z","position":3}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-edfc-77f7-9313-a98b0a25d0f5', 'acemq.notes 2', '[{"number":2,"kind":"failed","name":"ship","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ConnectionError\\\",\\\"builtins:OSError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"the carrier is away\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"the carrier is away\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ConnectionError","stamp":{"at":"2027-01-08T19:51:13.005410Z","position":4},"shows_text":true},{"number":3,"kind":"called","name":"alert","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-edfc-77f7-9313-a98b0a25d0f5', 'alert', '{"result":"alert","stamp":"{\"at\":\"2027-01-08T19:51:13.014484Z\",\"position\":5}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f145-79d3-b76b-89a8167fa356', 'acemq.notes 1', '[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"reserve\",\"book\"]","content_type":"application/json"}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f153-786c-94a4-6e9856449d8a', 'acemq.notes 1', '[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"reserve\",\"book\"]","content_type":"application/json"}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f145-79d3-b76b-89a8167fa356', '1. done reserve (attempt 1)', '{"result":null,"stamp":"{\"at\":\"2027-01-08T19:51:13.871449Z\",\"position\":1}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f153-786c-94a4-6e9856449d8a', '1. done reserve (attempt 1)', '{"result":null,"stamp":"{\"at\":\"2027-01-08T19:51:13.873419Z\",\"position\":1}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f145-79d3-b76b-89a8167fa356', '2. failed book (attempt 1)', '{"result":{"error_type":"FatalError","text":"step ''book'' failed: no courier","fault":"dc4d41e1b7eb5cb6"},"stamp":"{\"at\":\"2027-01-08T19:51:13.882163Z\",\"position\":2}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f153-786c-94a4-6e9856449d8a', '2. failed book (attempt 1)', '{"result":{"error_type":"FatalError","text":"step ''book'' failed: no courier","fault":"dc4d41e1b7eb5cb6"},"stamp":"{\"at\":\"2027-01-08T19:51:13.884773Z\",\"position\":2}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f145-79d3-b76b-89a8167fa356', '3. undone reserve (attempt 1)', '{"result":null,"stamp":"{\"at\":\"2027-01-08T19:51:13.888035Z\",\"position\":3}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f153-786c-94a4-6e9856449d8a', '3. unresolved reserve (attempt 1)', '{"result":{"error_type":"FatalError","text":"the bank refuses","fault":"0be016a3a66210fd","after":"0"},"stamp":"{\"at\":\"2027-01-08T19:51:13.889953Z\",\"position\":3}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f42d-7064-b7a3-63ca10a4f68a', 'charge', '{"result":"charge","stamp":"{\"at\":\"2027-01-08T19:51:14.449497Z\",\"position\":0}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f43f-73fc-83e3-ae62efafc711', 'acemq.notes 1', '[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"charge\",\"flow\"]","content_type":"application/json"}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f42d-7064-b7a3-63ca10a4f68a', 'acemq.notes 1', '[{"number":1,"kind":"excused","name":"inner","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f43f-73fc-83e3-ae62efafc711', '1. done charge (attempt 1)', '{"result":"charge","stamp":"{\"at\":\"2027-01-08T19:51:14.539168Z\",\"position\":1}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f42d-7064-b7a3-63ca10a4f68a', 'inner', '{"result":"inner","stamp":"{\"at\":\"2027-01-08T19:51:14.543985Z\",\"position\":2}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f43f-73fc-83e3-ae62efafc711', 'acemq.notes 2', '[{"number":2,"kind":"excused","name":"inner","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f42d-7064-b7a3-63ca10a4f68a', 'outer', '{"result":"inner","stamp":"{\"at\":\"2027-01-08T19:51:14.559154Z\",\"position\":3}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f43f-73fc-83e3-ae62efafc711', 'inner', '{"result":"inner","stamp":"{\"at\":\"2027-01-08T19:51:14.564836Z\",\"position\":3}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f42d-7064-b7a3-63ca10a4f68a', 'acemq.notes 2', '[{"number":2,"kind":"failed","name":"caught","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ValueError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"invalid literal for int() with base 10: ''wrong''\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"invalid literal for int() with base 10: ''wrong''\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ValueError","stamp":{"at":"2027-01-08T19:51:14.579421Z","position":4},"shows_text":true},{"number":3,"kind":"called","name":"acemq.wait never","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f43f-73fc-83e3-ae62efafc711', 'outer', '{"result":"inner","stamp":"{\"at\":\"2027-01-08T19:51:14.582657Z\",\"position\":4}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f43f-73fc-83e3-ae62efafc711', 'acemq.notes 3', '[{"number":3,"kind":"failed","name":"caught","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ValueError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"invalid literal for int() with base 10: ''wrong''\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"invalid literal for int() with base 10: ''wrong''\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ValueError","saga_step":"flow","stamp":{"at":"2027-01-08T19:51:14.596470Z","position":5},"shows_text":true},{"number":4,"kind":"called","name":"acemq.wait never","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f42d-7064-b7a3-63ca10a4f68a', 'acemq.wait never', '{"since":"2027-01-08T19:51:14.596193Z","until":"2027-01-08T19:51:14.596193Z","type":"str","schema":{"type":"string"},"version":1,"position":5}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f43f-73fc-83e3-ae62efafc711', 'acemq.wait never', '{"since":"2027-01-08T19:51:14.606484Z","until":"2027-01-08T19:51:14.606484Z","type":"str","schema":{"type":"string"},"saga_step":"flow","version":1,"position":6}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f42d-7064-b7a3-63ca10a4f68a', 'acemq.signal never
1', '', 'timeout');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f42d-7064-b7a3-63ca10a4f68a', 'acemq.receipt never
1', '{"at":"2027-01-08T19:51:14.646975Z","position":1,"id":null,"needs_type":false}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f43f-73fc-83e3-ae62efafc711', 'acemq.signal never
1', '', 'timeout');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f42d-7064-b7a3-63ca10a4f68a', 'acemq.notes 4', '[{"number":4,"kind":"seen","name":"acemq.wait never","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited never"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f42d-7064-b7a3-63ca10a4f68a', 'acemq.waited never', '1', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f43f-73fc-83e3-ae62efafc711', 'acemq.notes 5', '[{"number":5,"kind":"seen","name":"acemq.wait never","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited never","saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f42d-7064-b7a3-63ca10a4f68a', 'acemq.wait nap', '{"since":"2027-01-08T19:51:14.690884Z","until":"2027-01-08T19:51:14.690884Z","version":1,"position":10}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f43f-73fc-83e3-ae62efafc711', 'acemq.waited never', '1', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f42d-7064-b7a3-63ca10a4f68a', 'acemq.notes 5', '[{"number":5,"kind":"called","name":"ask a","data":{"payload":"","content_type":""}},{"number":6,"kind":"called","name":"ask b","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f42d-7064-b7a3-63ca10a4f68a', 'acemq.waited nap', 'null', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f43f-73fc-83e3-ae62efafc711', 'acemq.wait nap', '{"since":"2027-01-08T19:51:14.719155Z","until":"2027-01-08T19:51:14.719155Z","saga_step":"flow","version":1,"position":11}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f42d-7064-b7a3-63ca10a4f68a', 'ask a', '{"result":"ask a","stamp":"{\"at\":\"2027-01-08T19:51:14.724415Z\",\"position\":13}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f42d-7064-b7a3-63ca10a4f68a', 'ask b', '{"result":"ask b","stamp":"{\"at\":\"2027-01-08T19:51:14.726093Z\",\"position\":13}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f43f-73fc-83e3-ae62efafc711', 'acemq.notes 6', '[{"number":6,"kind":"called","name":"ask a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":7,"kind":"called","name":"ask b","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f42d-7064-b7a3-63ca10a4f68a', 'acemq.notes 7', '[{"number":7,"kind":"seen","name":"ask a","data":{"payload":"","content_type":""}},{"number":8,"kind":"called","name":"acemq.wait a","data":{"payload":"","content_type":""}},{"number":9,"kind":"seen","name":"ask b","data":{"payload":"","content_type":""}},{"number":10,"kind":"called","name":"acemq.wait b","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f43f-73fc-83e3-ae62efafc711', 'acemq.waited nap', 'null', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f43f-73fc-83e3-ae62efafc711', 'ask a', '{"result":"ask a","stamp":"{\"at\":\"2027-01-08T19:51:14.744332Z\",\"position\":14}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f43f-73fc-83e3-ae62efafc711', 'ask b', '{"result":"ask b","stamp":"{\"at\":\"2027-01-08T19:51:14.750359Z\",\"position\":14}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f42d-7064-b7a3-63ca10a4f68a', 'acemq.wait a', '{"since":"2027-01-08T19:51:14.746044Z","until":null,"type":"str","schema":{"type":"string"},"version":1,"position":16}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f42d-7064-b7a3-63ca10a4f68a', 'acemq.wait b', '{"since":"2027-01-08T19:51:14.746044Z","until":null,"type":"str","schema":{"type":"string"},"version":1,"position":16}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f43f-73fc-83e3-ae62efafc711', 'acemq.notes 8', '[{"number":8,"kind":"seen","name":"ask a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":9,"kind":"called","name":"acemq.wait a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":10,"kind":"seen","name":"ask b","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":11,"kind":"called","name":"acemq.wait b","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f43f-73fc-83e3-ae62efafc711', 'acemq.wait a', '{"since":"2027-01-08T19:51:14.770336Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":"flow","version":1,"position":17}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f43f-73fc-83e3-ae62efafc711', 'acemq.wait b', '{"since":"2027-01-08T19:51:14.770336Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":"flow","version":1,"position":17}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f42d-7064-b7a3-63ca10a4f68a', 'acemq.signal early
1', '{"result":"got early"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f42d-7064-b7a3-63ca10a4f68a', 'acemq.receipt early
1', '{"at":"2027-01-08T19:51:15.051535Z","position":2,"id":null,"needs_type":false}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f43f-73fc-83e3-ae62efafc711', 'acemq.signal early
1', '{"result":"got early"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f43f-73fc-83e3-ae62efafc711', 'acemq.receipt early
1', '{"at":"2027-01-08T19:51:15.079839Z","position":2,"id":null,"needs_type":false}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f42d-7064-b7a3-63ca10a4f68a', 'acemq.notes 11', '[{"number":11,"kind":"seen","name":"acemq.wait b","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited b"},{"number":12,"kind":"called","name":"got b","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f42d-7064-b7a3-63ca10a4f68a', 'acemq.waited b', '1', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f42d-7064-b7a3-63ca10a4f68a', 'got b', '{"result":"got b","stamp":"{\"at\":\"2027-01-08T19:51:15.213189Z\",\"position\":24}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f43f-73fc-83e3-ae62efafc711', 'acemq.notes 12', '[{"number":12,"kind":"seen","name":"acemq.wait b","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited b","saga_step":"flow"},{"number":13,"kind":"called","name":"got b","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f43f-73fc-83e3-ae62efafc711', 'acemq.waited b', '1', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f43f-73fc-83e3-ae62efafc711', 'got b', '{"result":"got b","stamp":"{\"at\":\"2027-01-08T19:51:15.234750Z\",\"position\":25}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f42d-7064-b7a3-63ca10a4f68a', 'acemq.notes 13', '[{"number":13,"kind":"seen","name":"got b","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f43f-73fc-83e3-ae62efafc711', 'acemq.notes 14', '[{"number":14,"kind":"seen","name":"got b","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6db-06ce-70cc-af5b-2bdccbda627b', 'acemq.notes 1', '[{"number":1,"kind":"called","name":"a","data":{"payload":"","content_type":""}},{"number":2,"kind":"called","name":"b","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6db-06dd-7141-b320-5582377c93e5', 'acemq.notes 1', '[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"1\",\"refuse\"]","content_type":"application/json"}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6db-06ce-70cc-af5b-2bdccbda627b', 'a', '{"result":"a","stamp":"{\"at\":\"2027-01-08T19:51:19.283977Z\",\"position\":1}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6db-06ce-70cc-af5b-2bdccbda627b', 'b', '{"result":"b","stamp":"{\"at\":\"2027-01-08T19:51:19.311552Z\",\"position\":2}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6db-06dd-7141-b320-5582377c93e5', '1. done 1 (attempt 1)', '{"result":"1","stamp":"{\"at\":\"2027-01-08T19:51:19.314539Z\",\"position\":1}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6db-06ce-70cc-af5b-2bdccbda627b', 'acemq.notes 3', '[{"number":3,"kind":"seen","name":"a","data":{"payload":"","content_type":""}},{"number":4,"kind":"seen","name":"b","data":{"payload":"","content_type":""}},{"number":5,"kind":"called","name":"acemq.wait go","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6db-06dd-7141-b320-5582377c93e5', 'acemq.wait go', '{"since":"2027-01-08T19:51:19.322642Z","until":null,"type":"None","schema":{"type":"null"},"saga_step":"refuse","version":1,"position":2}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6db-06ce-70cc-af5b-2bdccbda627b', 'acemq.wait go', '{"since":"2027-01-08T19:51:19.326871Z","until":null,"type":"None","schema":{"type":"null"},"version":1,"position":4}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f43f-73fc-83e3-ae62efafc711', 'acemq.receipt never
1', '{"at":"2027-01-08T19:51:14.672087Z","position":1,"id":null,"needs_type":false}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f42d-7064-b7a3-63ca10a4f68a', 'acemq.signal b
1', '{"result":"got b"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f42d-7064-b7a3-63ca10a4f68a', 'acemq.receipt b
1', '{"at":"2027-01-08T19:51:15.073804Z","position":3,"id":null,"needs_type":false}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f43f-73fc-83e3-ae62efafc711', 'acemq.signal b
1', '{"result":"got b"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2f6da-f43f-73fc-83e3-ae62efafc711', 'acemq.receipt b
1', '{"at":"2027-01-08T19:51:15.110775Z","position":3,"id":null,"needs_type":false}', 'application/json');
INSERT INTO public.acemq_job_subqueues VALUES ('words', 'echo', '', 0, 1601111763111281664);
INSERT INTO public.acemq_job_subqueues VALUES ('fulfilments', 'fulfil', '', 0, -1799437873343319);
INSERT INTO public.acemq_job_subqueues VALUES ('payments', 'pay', '', 0, -1799437873343319);
INSERT INTO public.acemq_job_subqueues VALUES ('results', 'echo', '', 0, -1799437873343319);
INSERT INTO public.acemq_job_subqueues VALUES ('sagas', 'saga.place', '', 0, 609492067439287296);
INSERT INTO public.acemq_job_subqueues VALUES ('waiting', 'order', '', 0, 2390178826606431232);
INSERT INTO public.acemq_job_subqueues VALUES ('waiting', 'saga.order', '', 0, 1016073520880594944);
INSERT INTO public.acemq_job_subqueues VALUES ('groups', 'echo', '', 0, 181937831737698304);
INSERT INTO public.acemq_job_subqueues VALUES ('bookings', 'flow', '', 0, 483020167127495680);
INSERT INTO public.acemq_job_subqueues VALUES ('bookings', 'saga.pay', '', 0, 3884442192099888128);
INSERT INTO public.acemq_job_subqueues VALUES ('confirmations', 'confirm', '', 0, 386498926409566629);
INSERT INTO public.acemq_job_ticks VALUES ('yearly', 'cluster', 1799437871619213);
INSERT INTO public.acemq_job_waits VALUES ('01a2f6da-ed43-7097-a2e2-44d2673eda8a', '01a2f6da-ed35-7b8a-a2dc-f08b8297c3b7', 0);
INSERT INTO public.acemq_job_waits VALUES ('01a2f6da-ed43-7097-a2e2-44d2673eda8a', '01a2f6da-ecd9-75ea-b6ba-dbc52827dd62', 0);
INSERT INTO public.acemq_jobs VALUES ('01a2f6da-e960-7fe2-8b0f-afd38313908b', 'words', 'echo', '', 0, 4953124270454943, 4953037870454943, 4953124270454943, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 4953124270454943, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"never"}', 'application/json', NULL, 1, 0, 1, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2f6da-ecff-7620-a342-1864e1233a37', 'words', 'echo', '', 0, 1799437872388180, 1799437872388180, 1799437872388180, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799437872388180, NULL, NULL, NULL, 'account', NULL, NULL, NULL, NULL, NULL, '{"word":"first"}', 'application/json', NULL, 1, 0, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2f6da-ed43-7097-a2e2-44d2673eda8a', 'words', 'echo', '', 0, 1799437872465474, 1799437872465474, 1799437872465474, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799437872465474, NULL, NULL, NULL, NULL, '["01a2f6da-ed35-7b8a-a2dc-f08b8297c3b7","01a2f6da-ecd9-75ea-b6ba-dbc52827dd62"]', 0, NULL, NULL, NULL, '{"word":"last"}', 'application/json', NULL, 1, -2, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2f6da-ecd9-75ea-b6ba-dbc52827dd62', 'words', 'echo', '', 0, 1799437872358999, 1799437872358999, 1799437872358999, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799437872358999, NULL, 'key', 0, NULL, NULL, NULL, 1, NULL, NULL, '{"word":"once"}', 'application/json', NULL, 1, 0, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2f6da-ed35-7b8a-a2dc-f08b8297c3b7', 'words', 'echo', '', 0, 1799437872443972, 1799437872443972, 1799437872443972, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799437872443972, NULL, NULL, NULL, 'account', NULL, NULL, 1, NULL, NULL, '{"word":"second"}', 'application/json', NULL, 1, -1, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2f6da-f42d-7064-b7a3-63ca10a4f68a', 'waiting', 'order', '', 0, 2115057075250661, 1799437874229713, 2115057075250661, 128849100, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799437874229713, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"charge"}', 'application/json', NULL, 1, 0, 4, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2f6da-f43f-73fc-83e3-ae62efafc711', 'waiting', 'saga.order', '', 0, 2115057075299070, 1799437874239926, 2115057075299070, 128849100, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL, NULL, NULL, NULL, NULL, NULL, 1799437874239926, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"charge"}', 'application/json', '{"acemq-saga":"1"}', 1, 0, 4, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2f6da-f951-79a1-b819-1b2eddaca5b1', 'groups', 'echo', '', 0, 1799437875550873, 1799437875550873, 1799437875550873, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799437875550873, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"a"}', 'application/json', '{"acemq-group":"a"}', 1, 0, 0, NULL, NULL, 69979763407995441);
INSERT INTO public.acemq_jobs VALUES ('01a2f6da-f963-7193-b744-5e2b5b024773', 'groups', 'echo', '', 0, 1799437875555757, 1799437875555757, 1799437875555757, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799437875555757, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"a"}', 'application/json', '{"acemq-group":"a"}', 1, 0, 0, NULL, NULL, 69979763407995441);
INSERT INTO public.acemq_jobs VALUES ('01a2f6da-f966-7880-854f-40d9b817313c', 'groups', 'echo', '', 0, 1799437875559044, 1799437875559044, 1799437875559044, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799437875559044, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"a"}', 'application/json', '{"acemq-group":"a"}', 1, 0, 0, NULL, NULL, 69979763407995441);
INSERT INTO public.acemq_jobs VALUES ('01a2f6da-f96b-7d2f-9518-a1afb95dd6a1', 'groups', 'echo', '', 0, 1799437875564253, 1799437875564253, 1799437875564253, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799437875564253, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"b"}', 'application/json', '{"acemq-group":"b"}', 1, 0, 0, NULL, NULL, 320532805010673524);
INSERT INTO public.acemq_jobs VALUES ('01a2f6db-06ce-70cc-af5b-2bdccbda627b', 'bookings', 'flow', '', 0, 2115057079370166, 1799437878997657, 2115057079370166, 128849116, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 5, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799437878997657, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"flow"}', 'application/json', NULL, 1, 0, 4, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2f6db-06dd-7141-b320-5582377c93e5', 'bookings', 'saga.pay', '', 0, 2115057079502634, 1799437879006453, 2115057079502634, 128849116, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL, NULL, NULL, NULL, NULL, NULL, 1799437879006453, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"saga"}', 'application/json', '{"acemq-saga":"1"}', 1, 0, 4, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2f6db-232f-732d-9fde-6695d275ca80', 'confirmations', 'confirm', '', 0, 1799437886313506, 1799437886313506, 1799437886313506, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 5, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799437886313506, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"name":"confirmation"}', 'application/json', NULL, 1, 0, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2f6da-e9cf-70b8-a2e1-040f3248cea5', 'payments', 'pay', '', 0, 1799437872169585, 1799437871567737, 1799437871567737, 128849088, 2, 0, 'vm:6402:2559bf1f', 1799437872232758, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, 'transient', 'the carrier is away', NULL, NULL, 1799437871567737, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{}', 'application/json', NULL, 1, 1799437872254543, 'transient', 'ConnectionError', 'the carrier is away', '  Traceback (most recent call last):
    File "/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', '30a9d5514661b118', 0, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2f6da-edfc-77f7-9313-a98b0a25d0f5', 'fulfilments', 'fulfil', '', 0, 1799437872650808, 1799437872650808, 1799437872650808, 128849091, 1, 0, 'vm:6402:6c6f21a0', 1799437872864382, NULL, NULL, NULL, NULL, 1, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799437872650808, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{}', 'application/json', NULL, 1, 1799437873037656, 'transient', 'ConnectionError', 'the carrier is away; a requeue does not repeat the failed step ''ship'', as the code has gone on since. If that work is still needed, requeue with --repeat-step ship, or in Python with repeat_step=''ship''', '  Traceback (most recent call last):
    File "/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py", line 49, in fulfil
      await job.step("ship", self.do, "ship", retry=TWICE)
    File "/tmp/acemq-cf7rg71e/acemq/jobs/tasks/context.py", line 297, in step
      return await self._run.steps.run(name, partial(call, *args, **kwargs), retry)
             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-cf7rg71e/acemq/jobs/worker/workflow/workflow.py", line 56, in run
      return self._result_of(await self._guarded(step, partial(self._step, step)))
             ~~~~~~~~~~~~~~~^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-cf7rg71e/acemq/jobs/worker/workflow/workflow.py", line 64, in _result_of
      return step.unwrap()
             ~~~~~~~~~~~^^
    File "/tmp/acemq-cf7rg71e/acemq/jobs/worker/workflow/steps.py", line 75, in unwrap
      raise self.error
    File "/tmp/acemq-cf7rg71e/acemq/jobs/worker/workflow/steps.py", line 320, in _call
      returned = await self.guards.around(step, returned)
                 ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-cf7rg71e/acemq/jobs/worker/guards/step_guards.py", line 124, in _around
      value = await call
              ^^^^^^^^^^
    File "/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', 'f3286239dd3e7be2', 0, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2f6da-f145-79d3-b76b-89a8167fa356', 'sagas', 'saga.place', '', 0, 1799437873486081, 1799437873486081, 1799437873486081, 128849094, 1, 0, 'vm:6402:2420cbe2', 1799437873740180, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL, NULL, NULL, NULL, NULL, NULL, 1799437873486081, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"release"}', 'application/json', '{"acemq-saga":"1"}', 1, 1799437873910455, 'cancelled', 'compensated: FatalError', 'step ''book'' failed: no courier', '  Traceback (most recent call last):
    File "/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py", line 66, in refuse
      raise FatalError("no courier")
  acemq.errors.FatalError: no courier', 'dc4d41e1b7eb5cb6', 0, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2f6da-f153-786c-94a4-6e9856449d8a', 'sagas', 'saga.place', '', 0, 1799437873492309, 1799437873492309, 1799437873492309, 128849094, 1, 0, 'vm:6402:2420cbe2', 1799437873740180, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL, NULL, NULL, NULL, NULL, NULL, 1799437873492309, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"refund"}', 'application/json', '{"acemq-saga":"1"}', 1, 1799437873910455, 'fatal', 'unresolved: FatalError', '''reserve'' could not be undone: the bank refuses (the saga ended with FatalError: step ''book'' failed: no courier)', '  Traceback (most recent call last):
    File "/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py", line 63, in undo
      await self.do(undoing)
    File "/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  acemq.errors.FatalError: the bank refuses', 'half-done', 0, NULL, NULL);
INSERT INTO public.acemq_jobs_done VALUES ('01a2f6da-e863-7eec-8c36-2216ab21aed6', 'results', 'echo', '', 0, 4953037870454943, 4953037870454943, 4953037870454943, 1, 1, 0, 'vm:6402:e2e21ab8', 4953037870454943, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 4953037870454943, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"Zoë €"}', 'application/json', NULL, 1, 4953037870454943, 0, 'succeeded', NULL);
INSERT INTO public.acemq_jobs_done VALUES ('01a2f6da-e9bb-72c2-b0c0-b75128a0589b', 'words', 'echo', '', 0, 1799437871561049, 1799437871561049, 1799437871561049, 128849087, 1, 0, 'vm:6402:194a22dc', 1799437871921372, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799437871561049, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"done"}', 'application/json', NULL, 1, 1799437871941020, 19648, 'succeeded', NULL);
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (1, 1, 0, 0, 1799437868558424, 0, NULL, 1799437868558424, NULL, 'events', 'order.placed', '{"x-acemq-id":"o-1","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"o-1","x-acemq-attempt":1,"x-acemq-first-seen":1799437868505,"x-acemq-origin":"acemq@vm","client":"Zo\u00eb \u20ac \ud83d\ude00","number":1}', '{"type":"application/json","ordering_key":"f\u00fcr"}', '\xac010022626f756e6422');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (2, 1, 0, 0, 1799437868613456, 0, NULL, 1799437868613456, NULL, '', 'orders', '{"x-acemq-id":"o-large","x-acemq-type":"orders","x-acemq-version":1,"x-acemq-correlation":"o-large","x-acemq-attempt":1,"x-acemq-first-seen":1799437868567,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac010162353436643739642d343531312d346634362d616434322d316365613839313834326430');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (3, 4, 0, 0, 1799437868617504, 0, NULL, 1799437868617504, NULL, '', 'urgent', '{"x-acemq-id":"ed7dcc10-9b0b-401b-9c64-be065171ef31","x-acemq-type":"urgent","x-acemq-version":1,"x-acemq-correlation":"ed7dcc10-9b0b-401b-9c64-be065171ef31","x-acemq-attempt":1,"x-acemq-first-seen":1799437868615,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac0100226e6f726d616c22');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (4, 3, 0, 0, 1799437868622751, 0, NULL, 1799437868622751, NULL, '', 'urgent.high', '{"x-acemq-id":"f06ada83-2c75-4292-a92a-f4e3816bc674","x-acemq-type":"urgent","x-acemq-version":1,"x-acemq-correlation":"f06ada83-2c75-4292-a92a-f4e3816bc674","x-acemq-attempt":1,"x-acemq-first-seen":1799437868620,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac0100226869676822');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (5, 5, 2, 0, 1799437869628399, 0, NULL, 1799437868628399, NULL, '', 'later', '{"x-acemq-id":"c0e49c0c-e4a2-4858-94eb-5d1fecd5ede0","x-acemq-type":"later","x-acemq-version":1,"x-acemq-correlation":"c0e49c0c-e4a2-4858-94eb-5d1fecd5ede0","x-acemq-attempt":1,"x-acemq-first-seen":1799437869626,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac01002264756522');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (6, 5, 2, 0, 4953037868633240, 0, NULL, 1799437868633240, NULL, '', 'later', '{"x-acemq-id":"0a5c408e-4f5d-4b6b-99b2-d3b38664c655","x-acemq-type":"later","x-acemq-version":1,"x-acemq-correlation":"0a5c408e-4f5d-4b6b-99b2-d3b38664c655","x-acemq-attempt":1,"x-acemq-first-seen":4953037868631,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac0100226e6576657222');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (8, 6, 2, 0, 1799437869917113, 1, NULL, 1799437868857799, NULL, '', 'failing', '{"x-acemq-id":"a1f8a3cf-a855-4df4-a6bd-20439ef8f177","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"a1f8a3cf-a855-4df4-a6bd-20439ef8f177","x-acemq-attempt":2,"x-acemq-first-seen":1799437868818,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\x227265747269656422');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (11, 7, 0, 0, 1799437868919451, 0, NULL, 1799437868919451, NULL, '', 'failing.dlq', '{"x-acemq-id":"79d313a4-4235-4042-ab2f-daab008a91fa","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"79d313a4-4235-4042-ab2f-daab008a91fa","x-acemq-attempt":1,"x-acemq-first-seen":1799437868861,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no such customer","x-acemq-failed-queue":"failing","x-acemq-failed-at":1799437868903,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm"}', '{"type":"application/json"}', '\x2272656a656374656422');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (12, 8, 0, 0, 1799437868919451, 0, NULL, 1799437868919451, NULL, '', 'failing.parked', '{"x-acemq-id":"379c9415-4bed-4983-8183-47ea51f8195c","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"379c9415-4bed-4983-8183-47ea51f8195c","x-acemq-attempt":1,"x-acemq-first-seen":1799437868866,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: look at it","x-acemq-failed-queue":"failing","x-acemq-failed-at":1799437868903,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm"}', '{"type":"application/json"}', '\x227061726b656422');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (13, 9, 0, 0, 1799437869337054, 0, NULL, 1799437869337054, NULL, '', 'ledger.0', '{"x-acemq-id":"42744b0c-d4f9-45a0-b2d0-42bf4748577d","x-acemq-type":"ledger.0","x-acemq-version":1,"x-acemq-correlation":"42744b0c-d4f9-45a0-b2d0-42bf4748577d","x-acemq-attempt":1,"x-acemq-first-seen":1799437869284,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"rgEBa/m9DanDjmxsCDXwhoVODa8ZRsaDB1vLEAc1Q/7XESHxXWIn9pcmmUFT+2/qog==","x-acemq-mandatory":true}', '{"type":"application/vnd.acemq.encrypted"}', '\xae01016bc2f2954949164f92ab85cc42377ad7a2caa88598d97f8c7ec5bfd5d75d');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (14, 9, 0, 0, 1799437869377219, 0, NULL, 1799437869377219, NULL, '', 'ledger.0', '{"x-acemq-id":"cba4b027-3956-49eb-88a6-a3f362b9f754","x-acemq-type":"ledger.0","x-acemq-version":1,"x-acemq-correlation":"cba4b027-3956-49eb-88a6-a3f362b9f754","x-acemq-attempt":1,"x-acemq-first-seen":1799437869339,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"rgEBa8re7E12mWT0J72ZEnCV/LF4bcsoFEvLAzCGFeNwd+RLBMAOvqW79IaQlmUWuQ==","x-acemq-mandatory":true}', '{"type":"application/vnd.acemq.encrypted"}', '\xae01016b3584a11218a91ce9c8344e04e3c14fac54cc8d17755e786dc7a15781c7');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (16, 11, 0, 0, 1799437869592714, 0, NULL, 1799437869592714, NULL, '', 'sums.b', '{"x-acemq-id":"aa9d7f68-33de-48bd-a4c2-20630f45326f","x-acemq-type":"sums","x-acemq-version":1,"x-acemq-correlation":"aa9d7f68-33de-48bd-a4c2-20630f45326f","x-acemq-attempt":1,"x-acemq-first-seen":1799437869514,"x-acemq-origin":"acemq@vm","x-acemq-route":"a,b","x-acemq-route-position":1,"x-acemq-route-id":"72ec8e27-f7e8-4763-b8fb-397d8c19838c"}', '{"type":"application/json"}', '\x32');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (18, 15, 0, 0, 1799437870332713, 0, NULL, 1799437870332713, NULL, 'secrets', 'any', '{"x-acemq-id":"secret-1","x-acemq-type":"any","x-acemq-version":1,"x-acemq-correlation":"secret-1","x-acemq-attempt":1,"x-acemq-first-seen":1799437870289,"x-acemq-origin":"acemq@vm"}', '{"type":"application/vnd.acemq.encrypted"}', '\xae01016b72e82f1915b32f000d0d4af2bab1d5636a27c2756772414c78daa429173761ce7c80cce97dc4');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (23, 21, 0, 0, 1799437876216853, 0, NULL, 1799437876216853, NULL, '', 'pay.dlq', '{"x-acemq-id":"rejected","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no credit","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799437876208,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (24, 22, 0, 0, 1799437876243476, 0, NULL, 1799437876243476, NULL, '', 'pay.parked', '{"x-acemq-id":"parked","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: odd","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799437876237,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (25, 21, 0, 0, 1799437876257943, 0, NULL, 1799437876257943, NULL, '', 'pay.dlq', '{"x-acemq-id":"failed","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"exhausted 1 attempt: no reason given","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799437876255,"x-acemq-failed-as":"exhausted","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (30, 25, 0, 0, 1799437877726598, 0, NULL, 1799437877726598, NULL, '', 'refunds.dlq', '{"x-acemq-id":"rejected","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1799437877380,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no credit","x-acemq-failed-queue":"refunds","x-acemq-failed-at":1799437877667,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm","acemq-refusals":1,"x-acemq-failed-doubt":"1799437877667 notice notices"}', '{"type":"application/json","ordering_key":"ada"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (31, 24, 0, 0, 1799437877739194, 0, NULL, 1799437877739194, NULL, '', 'notices', '{"x-acemq-id":"1427b3f2-b694-45ff-9f5f-08dbef41cca9","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1799437877565,"x-acemq-origin":"acemq@vm","x-acemq-causation":"rejected","x-acemq-notice":"{\"x-acemq-error\":\"the handler rejected it: no credit\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799437877565,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (32, 26, 0, 0, 1799437877799225, 0, NULL, 1799437877799225, NULL, '', 'refunds.parked', '{"x-acemq-id":"parked","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1799437877472,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: odd","x-acemq-failed-queue":"refunds","x-acemq-failed-at":1799437877787,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}', '{"type":"application/json","ordering_key":"ada"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (33, 24, 0, 0, 1799437877843830, 0, NULL, 1799437877843830, NULL, '', 'notices', '{"x-acemq-id":"3774ac54-4cff-4edb-b737-f0d0bb4c1097","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1799437877722,"x-acemq-origin":"acemq@vm","x-acemq-causation":"parked","x-acemq-notice":"{\"x-acemq-error\":\"the handler parked it: odd\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799437877722,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (34, 25, 0, 0, 1799437877869706, 0, NULL, 1799437877869706, NULL, '', 'refunds.dlq', '{"x-acemq-id":"failed","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1799437877588,"x-acemq-origin":"acemq@vm","x-acemq-error":"exhausted 1 attempt: no reason given","x-acemq-failed-queue":"refunds","x-acemq-failed-at":1799437877857,"x-acemq-failed-as":"exhausted","x-acemq-failed-by":"acemq@vm","acemq-refusals":1,"x-acemq-failed-doubt":"1799437877857 notice notices"}', '{"type":"application/json","ordering_key":"ada"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (35, 24, 0, 0, 1799437877882320, 0, NULL, 1799437877882320, NULL, '', 'notices', '{"x-acemq-id":"f8e52503-8f75-427b-a27d-e40d3afe939b","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1799437877807,"x-acemq-origin":"acemq@vm","x-acemq-causation":"failed","x-acemq-notice":"{\"x-acemq-error\":\"exhausted 1 attempt: no reason given\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799437877807,\"x-acemq-failed-as\":\"exhausted\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_meta VALUES ('schema', '1');
INSERT INTO public.acemq_meta VALUES ('topology', '36a9c9a2:28068491779');
INSERT INTO public.acemq_outbox VALUES (1, '1427b3f2-b694-45ff-9f5f-08dbef41cca9', NULL, '', 'notices', '\x35', 'application/json', '{"x-acemq-id":"1427b3f2-b694-45ff-9f5f-08dbef41cca9","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1799437877565,"x-acemq-origin":"acemq@vm","x-acemq-causation":"rejected","x-acemq-notice":"{\"x-acemq-error\":\"the handler rejected it: no credit\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799437877565,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}', 1799437877614, 0, NULL, NULL, NULL, 405593774, 1799437877799);
INSERT INTO public.acemq_outbox VALUES (2, '3774ac54-4cff-4edb-b737-f0d0bb4c1097', NULL, '', 'notices', '\x35', 'application/json', '{"x-acemq-id":"3774ac54-4cff-4edb-b737-f0d0bb4c1097","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1799437877722,"x-acemq-origin":"acemq@vm","x-acemq-causation":"parked","x-acemq-notice":"{\"x-acemq-error\":\"the handler parked it: odd\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799437877722,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}', 1799437877765, 0, NULL, NULL, NULL, 275752998, 1799437877870);
INSERT INTO public.acemq_outbox VALUES (3, 'f8e52503-8f75-427b-a27d-e40d3afe939b', NULL, '', 'notices', '\x35', 'application/json', '{"x-acemq-id":"f8e52503-8f75-427b-a27d-e40d3afe939b","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1799437877807,"x-acemq-origin":"acemq@vm","x-acemq-causation":"failed","x-acemq-notice":"{\"x-acemq-error\":\"exhausted 1 attempt: no reason given\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799437877807,\"x-acemq-failed-as\":\"exhausted\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}', 1799437877847, 0, NULL, NULL, NULL, 477089546, 1799437877942);
INSERT INTO public.acemq_outbox VALUES (5, 'r-1', 'ada', '', 'records', '\x31', 'application/json', '{"x-acemq-id":"r-1","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-1","x-acemq-attempt":1,"x-acemq-first-seen":1799437879845}', 1799437879845, 0, NULL, NULL, NULL, 0, NULL);
INSERT INTO public.acemq_outbox VALUES (6, 'r-2', 'ada', '', 'records', '\x32', 'application/json', '{"x-acemq-id":"r-2","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-2","x-acemq-attempt":1,"x-acemq-first-seen":1799437879847}', 1799437879848, 0, NULL, NULL, NULL, 0, NULL);
INSERT INTO public.acemq_outbox VALUES (4, 'r-0', 'ada', '', 'records', '\x30', 'application/json', '{"x-acemq-id":"r-0","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-0","x-acemq-attempt":1,"x-acemq-first-seen":1799437879837}', 1799437879837, 0, NULL, NULL, NULL, 399876486, 1799437879958);
INSERT INTO public.acemq_outbox VALUES (7, 'd94cc56c-45e6-47a4-8725-32a9c5df4a89', NULL, '', 'hops.b', '\x38', 'application/json', '{"x-acemq-id":"h-1","x-acemq-type":"hops","x-acemq-version":1,"x-acemq-correlation":"h-1","x-acemq-attempt":1,"x-acemq-first-seen":1799437880274,"x-acemq-origin":"acemq@vm","x-acemq-route":"a,b","x-acemq-route-position":1,"x-acemq-route-id":"79952fcc-48af-49d5-99a6-97b0d6716b19"}', 1799437880428, 0, NULL, NULL, NULL, 0, NULL);
INSERT INTO public.acemq_outbox VALUES (8, 'b0fef7fc-b32a-4b18-9ed4-cdd0fae7d2b1', 'bob', '', 'entries', '\x22656e74727922', 'application/json', '{"x-acemq-id":"b0fef7fc-b32a-4b18-9ed4-cdd0fae7d2b1","x-acemq-type":"entries","x-acemq-version":1,"x-acemq-correlation":"b0fef7fc-b32a-4b18-9ed4-cdd0fae7d2b1","x-acemq-attempt":1,"x-acemq-first-seen":1799437886243,"x-acemq-origin":"acemq@vm"}', 1799437886243, 0, NULL, NULL, NULL, 0, NULL);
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
INSERT INTO public.acemq_stream_offsets VALUES ('search', 'audit', 41, 1799437880613);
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
CREATE INDEX acemq_idempotency_source ON public.acemq_idempotency USING btree (source, expires_at);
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
