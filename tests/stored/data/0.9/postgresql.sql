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
INSERT INTO public.acemq_binding VALUES ('fees', 'charge', 18);
INSERT INTO public.acemq_binding VALUES ('fees', 'mail', 19);
INSERT INTO public.acemq_binding VALUES ('secrets', '', 24);
INSERT INTO public.acemq_binding VALUES ('secrets', '', 25);
INSERT INTO public.acemq_binding VALUES ('hops', 'a', 48);
INSERT INTO public.acemq_binding VALUES ('hops', 'b', 49);
INSERT INTO public.acemq_exchange VALUES ('events', 'topic');
INSERT INTO public.acemq_exchange VALUES ('sums', 'direct');
INSERT INTO public.acemq_exchange VALUES ('fees', 'direct');
INSERT INTO public.acemq_exchange VALUES ('secrets', 'fanout');
INSERT INTO public.acemq_exchange VALUES ('hops', 'direct');
INSERT INTO public.acemq_exclusive VALUES (14, '5effd181-c834-43a9/2', 1, 1799530727674826);
INSERT INTO public.acemq_exclusive VALUES (37, 'd68d0b3e-3e05-4a77/2', 1, 0);
INSERT INTO public.acemq_exclusive VALUES (43, '2f88950a-dcca-480f/2', 1, 0);
INSERT INTO public.acemq_held VALUES (1, 'accounts', 0, 1, 943263163, 'ada', '81fa317d-1089-4283-a1a0-d997f6d79b11', 1799530714078, 'no such account (raised in tests.stored.programs.once:accounts_on.<locals>.book)', 1, 0, 7, '\x22616461203122', '{"x-acemq-id":"81fa317d-1089-4283-a1a0-d997f6d79b11","x-acemq-type":"accounts.0","x-acemq-version":1,"x-acemq-correlation":"81fa317d-1089-4283-a1a0-d997f6d79b11","x-acemq-attempt":1,"x-acemq-first-seen":1799530714059,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"accounts:943263163","x-acemq-mandatory":true}', '{"queue": "accounts.0", "exchange": "", "routing_key": "accounts.0", "content_type": "application/json", "enqueued_at": "2027-01-09T21:38:34.066742Z"}');
INSERT INTO public.acemq_held VALUES (2, 'accounts', 0, 1, 943263163, 'ada', '372e0379-e6fe-453f-af71-859d7fc6b555', 1799530714087, '', 0, 0, 7, '\x22616461203222', '{"x-acemq-id":"372e0379-e6fe-453f-af71-859d7fc6b555","x-acemq-type":"accounts.0","x-acemq-version":1,"x-acemq-correlation":"372e0379-e6fe-453f-af71-859d7fc6b555","x-acemq-attempt":1,"x-acemq-first-seen":1799530714067,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"accounts:943263163","x-acemq-mandatory":true}', '{"queue": "accounts.0", "exchange": "", "routing_key": "accounts.0", "content_type": "application/json", "enqueued_at": "2027-01-09T21:38:34.067809Z"}');
INSERT INTO public.acemq_held VALUES (3, 'volumes', 0, 1, 943263163, 'ada', 'held', 1799530714400, 'it is older than the claims that its queue still has, so the work may be done', 0, 0, 7, '\x22616461203122', '{"x-acemq-id":"held","x-acemq-type":"entry","x-acemq-version":1,"x-acemq-correlation":"held","x-acemq-attempt":1,"x-acemq-first-seen":1704067200000,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"volumes:943263163","x-acemq-mandatory":true}', '{"queue": "volumes.0", "exchange": "", "routing_key": "volumes.0", "content_type": "application/json", "enqueued_at": "2027-01-09T21:38:34.397307Z"}');
INSERT INTO public.acemq_idempotency VALUES ('acemq: claims by step alone', 'CONFIRMED', 0, NULL, 1799530712766, 9007199254740992, NULL);
INSERT INTO public.acemq_idempotency VALUES ('acemq: claims by stream alone', 'CONFIRMED', 0, NULL, 1799530712767, 9007199254740992, NULL);
INSERT INTO public.acemq_idempotency VALUES ('acemq: claims by message id alone', 'CONFIRMED', 0, NULL, 1799530712767, 9007199254740992, NULL);
INSERT INTO public.acemq_idempotency VALUES ('mails:mail-1', 'CONFIRMED', 1799530712775, '\xac6d71026b86b273ff34fce1', 1799530712775, 4953130712776, -8635749723512340909);
INSERT INTO public.acemq_idempotency VALUES ('running', 'CLAIMED', 1799530712785, NULL, 1799530712785, 4953130712785, NULL);
INSERT INTO public.acemq_idempotency VALUES ('billing.check:bill-1', 'CONFIRMED', 1799530712816, '\xac6d71026b86b273ff34fce1', 1799530712816, 4953130712818, -2346866983911562828);
INSERT INTO public.acemq_idempotency VALUES ('billing.check:bill-2', 'CONFIRMED', 1799530712817, '\xac6d71026b86b273ff34fce1', 1799530712817, 4953130712818, -2346866983911562828);
INSERT INTO public.acemq_idempotency VALUES ('changes:change-1', 'CONFIRMED', 1799530712864, '\x5dc8b1a896057e2e023be534a9ba157f78ef07b290c10f0fd7a8624a6d9d020b', 1799530712864, 4953130712865, -9143079095868236851);
INSERT INTO public.acemq_idempotency VALUES ('secret-1', 'CONFIRMED', 1799530712897, '\x73a4c324bf68a323f3bba0ec260d6d7eb2910e00a690773b3412a0adfad0d5f8', 1799530712897, 4953130712897, 0);
INSERT INTO public.acemq_idempotency VALUES ('pay:accepted', 'CONFIRMED', 1799530713710, '\xac6d7101ef2d127de37b942b', 1799530713710, 4953130713710, -2976268493509944464);
INSERT INTO public.acemq_idempotency VALUES ('pay:rejected', 'REFUSED', 1799530713715, '\x5b2272656a6563746564222c302c223933353038373264373132613132376334393464376463333565343662306263222c223230636439333861326561363466363132623335323362633932313931333063222c226566326431323764653337623934326261616430363134356535346230633631222c313736373232353630303030302c302c747275652c5b2234356135333036386565393131396138225d2c2265663264313237646533376239343262225d', 1799530713715, -4953130713715, -2976268493509944464);
INSERT INTO public.acemq_idempotency VALUES ('pay:parked', 'REFUSED', 1799530713719, '\x5b227061726b6564222c302c223933353038373264373132613132376334393464376463333565343662306263222c226262653764336432653332386531663662666461393230613236386232313664222c226566326431323764653337623934326261616430363134356535346230633631222c313736373232353630303030302c302c747275652c5b2230373366333937643335346430393432225d2c2265663264313237646533376239343262225d', 1799530713719, -4953130713719, -2976268493509944464);
INSERT INTO public.acemq_idempotency VALUES ('pay:failed', 'REFUSED', 1799530713722, '\x5b22657868617573746564222c302c223933353038373264373132613132376334393464376463333565343662306263222c223564323861393066343439386138313436316566626166366636323861313964222c226566326431323764653337623934326261616430363134356535346230633631222c313736373232353630303030302c302c66616c73652c5b2237333138323735313835643133653232225d2c2265663264313237646533376239343262225d', 1799530713722, -4953130713722, -2976268493509944464);
INSERT INTO public.acemq_idempotency VALUES ('audit read by search/note:entry-1', 'CONFIRMED', 1799530713766, '\xac6d71016b86b273ff34fce1', 1799530713766, 4953130713766, -5755825663554131000);
INSERT INTO public.acemq_idempotency VALUES ('audit read by search/note:entry-2', 'CONFIRMED', 1799530713767, '\xac6d71016b86b273ff34fce1', 1799530713767, 4953130713767, -5755825663554131000);
INSERT INTO public.acemq_idempotency VALUES ('refunds:accepted', 'CONFIRMED', 1799530713871, '\xac6d7101ef2d127de37b942b', 1799530713871, 4953130713871, 3062082358046060819);
INSERT INTO public.acemq_idempotency VALUES ('refunds:rejected', 'REFUSED', 1799530713876, '\x5b2272656a6563746564222c302c223466646331646238636565663130363466396238616136663763363063646334222c223230636439333861326561363466363132623335323362633932313931333063222c226566326431323764653337623934326261616430363134356535346230633631222c313739393533303731333836302c302c747275652c5b2234356135333036386565393131396138225d2c2265663264313237646533376239343262225d', 1799530713876, -4953130713876, 3062082358046060819);
INSERT INTO public.acemq_idempotency VALUES ('refunds:parked', 'REFUSED', 1799530713889, '\x5b227061726b6564222c302c223466646331646238636565663130363466396238616136663763363063646334222c226262653764336432653332386531663662666461393230613236386232313664222c226566326431323764653337623934326261616430363134356535346230633631222c313739393533303731333836392c302c747275652c5b2230373366333937643335346430393432225d2c2265663264313237646533376239343262225d', 1799530713889, -4953130713889, 3062082358046060819);
INSERT INTO public.acemq_idempotency VALUES ('refunds:failed', 'REFUSED', 1799530713892, '\x5b22657868617573746564222c302c223466646331646238636565663130363466396238616136663763363063646334222c223564323861393066343439386138313436316566626166366636323861313964222c226566326431323764653337623934326261616430363134356535346230633631222c313739393533303731333837362c302c66616c73652c5b2237333138323735313835643133653232225d2c2265663264313237646533376239343262225d', 1799530713892, -4953130713892, 3062082358046060819);
INSERT INTO public.acemq_idempotency VALUES ('accounts:dba8829f-240d-49e5-b15b-7628adb0f823', 'CONFIRMED', 1799530714089, '\xac6d71011e58e16cb5ac6297', 1799530714089, 4953130714089, 6247020864998723512);
INSERT INTO public.acemq_idempotency VALUES ('acemq: claims by source 209839067614669657', 'CONFIRMED', 0, NULL, 1796506714363, 9007199254740992, NULL);
INSERT INTO public.acemq_idempotency VALUES ('acemq: claims by source 4005377573332644573', 'CONFIRMED', 0, NULL, 1796506714363, 9007199254740992, NULL);
INSERT INTO public.acemq_idempotency VALUES ('hops.a:h-1', 'CONFIRMED', 1799530714701, '\xac6d71014b227777d4dd1fc6', 1799530714701, 4953130714701, -8085074588561351219);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-8ff2-7b94-98e5-623686652209', 129220452, 1, 1, 'vm:6946:0f72f446', 1799530713114464, 1799530713148554, 'retried', 'transient', 'ConnectionError', 'the carrier is away', '  Traceback (most recent call last):
    File "/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', 1799530713148554);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-8ff2-7b94-98e5-623686652209', 129220453, 2, 1, 'vm:6946:0f72f446', 1799530713155437, 1799530713157803, 'dead', 'transient', 'ConnectionError', 'the carrier is away', '  Traceback (most recent call last):
    File "/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', NULL);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-908e-7445-b19a-9d5286747bee', 129220453, 1, 1, 'vm:6946:57a7e2f8', 1799530713266327, 1799530713293062, 'dead', 'transient', 'ConnectionError', 'the carrier is away; a requeue does not repeat the failed step ''ship'', as the code has gone on since. If that work is still needed, requeue with --repeat-step ship, or in Python with repeat_step=''ship''', '  Traceback (most recent call last):
    File "/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py", line 49, in fulfil
      await job.step("ship", self.do, "ship", retry=TWICE)
    File "/tmp/acemq-fxina1e0/acemq/jobs/tasks/context.py", line 301, in step
      return await self._run.steps.run(name, partial(call, *args, **kwargs), retry)
             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-fxina1e0/acemq/jobs/worker/workflow/workflow.py", line 50, in run
      return self._result_of(await self._guarded(step, partial(self._step, step)))
             ~~~~~~~~~~~~~~~^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-fxina1e0/acemq/jobs/worker/workflow/workflow.py", line 58, in _result_of
      return step.unwrap()
             ~~~~~~~~~~~^^
    File "/tmp/acemq-fxina1e0/acemq/jobs/worker/workflow/steps.py", line 73, in unwrap
      raise self.error
    File "/tmp/acemq-fxina1e0/acemq/jobs/worker/workflow/steps.py", line 318, in _call
      returned = await self.guards.around(step, returned)
                 ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-fxina1e0/acemq/jobs/worker/guards/step_guards.py", line 116, in _around
      value = await call
              ^^^^^^^^^^
    File "/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', NULL);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-910a-79cd-8d34-59cc4f34261f', 129220453, 1, 1, 'vm:6946:40743a93', 1799530713388121, 1799530713407437, 'dead', 'cancelled', 'compensated: FatalError', 'step ''book'' failed: no courier', '  Traceback (most recent call last):
    File "/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py", line 66, in refuse
      raise FatalError("no courier")
  acemq.errors.FatalError: no courier', NULL);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-910d-7a73-8724-ed22bc794bba', 129220453, 1, 1, 'vm:6946:40743a93', 1799530713388121, 1799530713407437, 'dead', 'fatal', 'unresolved: FatalError', '''reserve'' could not be undone: the bank refuses (the saga ended with FatalError: step ''book'' failed: no courier)', '  Traceback (most recent call last):
    File "/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py", line 63, in undo
      await self.do(undoing)
    File "/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  acemq.errors.FatalError: the bank refuses', NULL);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-916c-79ea-9a79-05d2b911b3ad', 129220453, 1, 0, 'vm:6946:cf9af98b', 1799530713484336, 1799530713534589, 'snoozed', NULL, NULL, 'waits for signal ''a''; waits for signal ''b''', NULL, 2115149913534589);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-916f-7b7a-830e-c0b053132213', 129220453, 1, 0, 'vm:6946:cf9af98b', 1799530713484336, 1799530713540702, 'snoozed', NULL, NULL, 'step ''flow'' waits for signal ''a''; waits for signal ''b''', NULL, 2115149913540702);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-916c-79ea-9a79-05d2b911b3ad', 129220454, 1, 0, 'vm:6946:19dcee13', 1799530713574936, 1799530713587532, 'snoozed', NULL, NULL, 'waits for signal ''a''', NULL, 2115149913587532);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-916f-7b7a-830e-c0b053132213', 129220454, 1, 0, 'vm:6946:19dcee13', 1799530713574936, 1799530713590397, 'snoozed', NULL, NULL, 'step ''flow'' waits for signal ''a''', NULL, 2115149913590397);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-9408-7c39-a3b9-ce13c35ffa33', 129220456, 1, 0, 'vm:6946:2b7a6fde', 1799530714152422, 1799530714183740, 'snoozed', NULL, NULL, 'waits for signal ''go''', NULL, 2115149914183740);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-940c-758a-a66c-55262d3a420e', 129220456, 1, 0, 'vm:6946:2b7a6fde', 1799530714152422, 1799530714201028, 'snoozed', NULL, NULL, 'step ''refuse'' waits for signal ''go''', NULL, 2115149914201028);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-9576-7014-b085-c73231438e8b', 129220458, 1, 0, 'vm:6946:afdc3fe6', 1799530714519037, 1799530714545829, 'snoozed', NULL, NULL, 'waits for signal ''go''', NULL, 2115149914545829);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 1, 1, 0, 'vm:6946:3ea40b28', 1704067200000000, 1704067200000000, 'snoozed', NULL, NULL, 'waits for signal ''order'' until 2024-01-31T00:00:00Z', NULL, 1706659199998843);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 1, 1, 0, 'vm:6946:3ea40b28', 1704067200000000, 1704067200000000, 'snoozed', NULL, NULL, 'waits for signal ''order'' until 2024-01-31T00:00:00Z', NULL, 1706659199998892);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 1, 1, 0, 'vm:6946:3ea40b28', 1704067200000000, 1704067200000000, 'snoozed', NULL, NULL, 'waits for signal ''order'' until 2024-01-31T00:00:00Z', NULL, 1706659199998472);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 2, 1, 0, 'vm:6946:0aca4793', 1706659200000000, 1706659200000000, 'snoozed', NULL, NULL, 'waits for signal ''order'' until 2024-03-01T00:00:00Z', NULL, 1709251199996870);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 2, 1, 0, 'vm:6946:0aca4793', 1706659200000000, 1706659200000000, 'snoozed', NULL, NULL, 'waits for signal ''order'' until 2024-03-01T00:00:00Z', NULL, 1709251199995374);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 2, 1, 0, 'vm:6946:0aca4793', 1706659200000000, 1706659200000000, 'snoozed', NULL, NULL, 'waits for signal ''order'' until 2024-03-01T00:00:00Z', NULL, 1709251199997842);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 3, 1, 0, 'vm:6946:4a5219c7', 1709251200000000, 1709251200000000, 'snoozed', NULL, NULL, 'waits for signal ''order'' until 2024-03-31T00:00:00Z', NULL, 1711843199997204);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 3, 1, 0, 'vm:6946:4a5219c7', 1709251200000000, 1709251200000000, 'snoozed', NULL, NULL, 'waits for signal ''order'' until 2024-03-31T00:00:00Z', NULL, 1711843199996537);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 3, 1, 0, 'vm:6946:4a5219c7', 1709251200000000, 1709251200000000, 'snoozed', NULL, NULL, 'waits for signal ''order'' until 2024-03-31T00:00:00Z', NULL, 1711843199997712);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 4, 1, 0, 'vm:6946:a1cde6e7', 1709251200000000, 1709251200000000, 'snoozed', NULL, NULL, 'waits for signal ''order'' until 2024-03-31T00:00:00Z', NULL, 1711843199999315);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 4, 1, 0, 'vm:6946:a1cde6e7', 1709251200000000, 1709251200000000, 'snoozed', NULL, NULL, 'waits for signal ''order'' until 2024-03-31T00:00:00Z', NULL, 1711843199999319);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 4, 1, 0, 'vm:6946:a1cde6e7', 1709251200000000, 1709251200000000, 'snoozed', NULL, NULL, 'waits for signal ''order'' until 2024-03-31T00:00:00Z', NULL, 1711843199999309);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 5, 1, 0, 'vm:6946:415a29ed', 1711843200000000, 1711843200000000, 'snoozed', NULL, NULL, 'waits for signal ''order'' until 2024-04-30T00:00:00Z', NULL, 1714435199998317);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 5, 1, 0, 'vm:6946:415a29ed', 1711843200000000, 1711843200000000, 'snoozed', NULL, NULL, 'waits for signal ''order'' until 2024-04-30T00:00:00Z', NULL, 1714435199997697);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 5, 1, 0, 'vm:6946:415a29ed', 1711843200000000, 1711843200000000, 'snoozed', NULL, NULL, 'waits for signal ''order'' until 2024-04-30T00:00:00Z', NULL, 1714435199999068);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 6, 1, 0, 'vm:6946:bdb7660e', 1714435200000000, 1714435200000000, 'snoozed', NULL, NULL, 'waits for signal ''order'' until 2024-05-30T00:00:00Z', NULL, 1717027199998105);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 6, 1, 0, 'vm:6946:bdb7660e', 1714435200000000, 1714435200000000, 'snoozed', NULL, NULL, 'waits for signal ''order'' until 2024-05-30T00:00:00Z', NULL, 1717027199998000);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 6, 1, 0, 'vm:6946:bdb7660e', 1714435200000000, 1714435200000000, 'snoozed', NULL, NULL, 'waits for signal ''order'' until 2024-05-30T00:00:00Z', NULL, 1717027199998694);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-98a0-731d-aa1e-557024738ec0', 1, 1, 1, 'vm:6946:f2bd0f31', 1714435200000000, 1714435200000000, 'dead', 'fatal', 'FatalError', 'unreadable', '  Traceback (most recent call last):
    File "/tmp/acemq-fxina1e0/tests/stored/programs/workflows.py", line 94, in page
      raise FatalError("unreadable")
  acemq.errors.FatalError: unreadable', NULL);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-987f-7540-a5d3-e5ac79a3d278', 1, 1, 0, 'vm:6946:f2bd0f31', 1714435200000000, 1714435200000000, 'snoozed', NULL, NULL, 'waits for signal ''go''', NULL, 1714478400000000);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-98f1-7165-a52e-95766fa2c970', 1, 1, 0, 'vm:6946:90d326f9', 1714435200000000, 1714435200000000, 'snoozed', NULL, NULL, 'waits for jobs in ''pages''', NULL, 1714478400000000);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-98f0-74a3-b5c9-38a406017e08', 1, 1, 0, 'vm:6946:8f71aa52', 1714435200000000, 1714435200000000, 'snoozed', NULL, NULL, 'waits for jobs in ''pages''', NULL, 1714478400000000);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-99c9-7a83-93cc-9c1f0964bca1', 1, 1, 0, 'vm:6946:18154735', 1714435200000000, 1714435200000000, 'snoozed', NULL, NULL, 'waits for signal ''go''', NULL, 2030054400000000);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-99cc-7c8f-b8a6-dc4b990a90c5', 1, 1, 1, 'vm:6946:18154735', 1714435200000000, 1714435200000000, 'dead', 'unreadable', 'UnreadableResultError', 'the result of step ''quote'' changes when it is decoded: `result.cents` would arrive with another value; its class converts it at each reading, so convert it before you make the object', '', NULL);
INSERT INTO public.acemq_job_attempts VALUES ('01a2fc63-9b41-7b89-babb-f1020d0314ec', 1, 1, 1, 'vm:6946:9150530c', 1714435200000000, 1714435200000000, 'retried', 'throttled', 'ThrottledError', 'throttled; try again after 0:10:00', '  Traceback (most recent call last):
    File "/tmp/acemq-fxina1e0/tests/stored/programs/workflows.py", line 218, in ask
      raise ThrottledError(retry_after=600)
  acemq.errors.ThrottledError: throttled; try again after 0:10:00', 1714435800000000);
INSERT INTO public.acemq_job_audit VALUES ('01799530713210867040-69cd532413239e', 1799530713201920, 'code', 'code', NULL, 'limit', 'words', NULL, 1, 0, NULL, '1000 per 60 s');
INSERT INTO public.acemq_job_audit VALUES ('01799530713633373830-23411ef14fbfac', 1799530713633563, 'code', 'code', NULL, 'cap_groups', 'groups', NULL, 1, 0, NULL, '1');
INSERT INTO public.acemq_job_audit VALUES ('01799530715490407507-5b980ed622e0f2', 1714435200000000, 'amy', 'code', NULL, 'cancel', '01a2fc63-98f0-74a3-b5c9-38a406017e08', NULL, 1, 0, '["01a2fc63-98f0-74a3-b5c9-38a406017e08"]', 'mistake');
INSERT INTO public.acemq_job_audit VALUES ('01799530715517787288-14478bb73d5edd', 1714435200000000, 'amy', 'code', NULL, 'cancel', '01a2fc63-9936-717b-9fd9-17717d9aea26', NULL, 1, 0, '["01a2fc63-9936-717b-9fd9-17717d9aea26"]', 'with its parent 01a2fc63-98f0-74a3-b5c9-38a406017e08: mistake');
INSERT INTO public.acemq_job_audit VALUES ('01799530715517808998-aee1c60e360908', 1714435200000000, 'amy', 'code', NULL, 'cancel', '01a2fc63-9936-717b-9fd9-17717d9aea27', NULL, 1, 0, '["01a2fc63-9936-717b-9fd9-17717d9aea27"]', 'with its parent 01a2fc63-98f0-74a3-b5c9-38a406017e08: mistake');
INSERT INTO public.acemq_job_audit VALUES ('01799530715565432649-c07bc94a535aed', 1714435200000000, 'ben', 'code', NULL, 'cancel', '01a2fc63-98f1-7165-a52e-95766fa2c970', NULL, 1, 0, '["01a2fc63-98f1-7165-a52e-95766fa2c970"]', NULL);
INSERT INTO public.acemq_job_dedupe_keys VALUES ('echo', 'key', '01a2fc63-905e-71ce-818f-a0ed12aeccba', 0, NULL);
INSERT INTO public.acemq_job_dedupe_keys VALUES ('subscription.unchanged', 'ada', '01a2fc63-96c3-72ac-a39d-399f3430e8d3', 0, NULL);
INSERT INTO public.acemq_job_dedupe_keys VALUES ('subscription.versioned', 'ada', '01a2fc63-96c8-70e9-a006-10c2f5f5647b', 0, NULL);
INSERT INTO public.acemq_job_dedupe_keys VALUES ('subscription.unversioned', 'ada', '01a2fc63-96ca-7627-8841-fa05d3478118', 0, NULL);
INSERT INTO public.acemq_job_locks VALUES ('account', '01a2fc63-9062-7744-9341-618295016b06');
INSERT INTO public.acemq_job_maintenance VALUES ('retention', 'vm:6946:57a7e2f8', 1799531193332793);
INSERT INTO public.acemq_job_meta VALUES ('installation', '8aa759fd-ee8f-4abf-ac95-45e01afeaf3f');
INSERT INTO public.acemq_job_meta VALUES ('version', '2');
INSERT INTO public.acemq_job_queues VALUES ('results', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('payments', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('words', NULL, 1000, 60000000, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('fulfilments', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('sagas', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('waiting', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('groups', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, 1);
INSERT INTO public.acemq_job_queues VALUES ('bookings', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('imports', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('subscriptions', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('gaps', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('cancels', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('documents', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('invoices', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('questions', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_rates VALUES ('group:-62b1b5e490f4202a:1d1f28f0d9d5780f', 1, 1714435260000000);
INSERT INTO public.acemq_job_rates VALUES ('group:-62b1b5e490f4202a:a1d30957d07339f', 5000, 1714435260000000);
INSERT INTO public.acemq_job_rates VALUES ('group:-62b1b5e490f4202a:ef8874a42f6aa6f', 5000, 1714435260000000);
INSERT INTO public.acemq_job_results VALUES ('01a2fc63-8fb7-7992-8eba-3c3e70a3c06f', 'echo', '{"result":"Zoë €"}', 'application/json', 4953217112915378);
INSERT INTO public.acemq_job_results VALUES ('01a2fc63-8fee-76ce-85e4-9936ef98ebec', 'echo', '{"result":"done"}', 'application/json', 1799617113114724);
INSERT INTO public.acemq_job_results VALUES ('01a2fc63-98a0-731d-aa1e-557024738ebf', 'page', '{"result":0}', 'application/json', 2027203200000000);
INSERT INTO public.acemq_job_results VALUES ('01a2fc63-98a0-731d-aa1e-557024738ec1', 'page', '{"result":2}', 'application/json', 2027203200000000);
INSERT INTO public.acemq_job_schedules VALUES ('yearly', '0 0 1 1 *', 'Europe/Paris', 'echo', 'reports', 0, '{"word":"report"}', 'application/json', 'latest', 86400000000, 60000000, 'skip', 'cluster', 86400000000, 1, 1, 'a9af636ea9371667e9a4e548282ccc8fc2f47e8a6dbff9eb45db0e60d625c36a', 1, NULL, NULL, '{"headers":{},"tags":[],"created_by":null,"max_attempts":2,"max_age":null,"retry_after_crash":false,"lock":null}');
INSERT INTO public.acemq_job_series VALUES (82552178, 'results', 'echo', 'succeeded', 9, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (29992178, 'words', 'echo', 'succeeded', 13, 1, 2141, 2141);
INSERT INTO public.acemq_job_series VALUES (29992178, 'payments', 'pay', 'retried', 14, 1, 34090, 34090);
INSERT INTO public.acemq_job_series VALUES (29992178, 'payments', 'pay', 'dead', 14, 1, 2366, 2366);
INSERT INTO public.acemq_job_series VALUES (29992178, 'fulfilments', 'fulfil', 'dead', 14, 1, 26735, 26735);
INSERT INTO public.acemq_job_series VALUES (29992178, 'sagas', 'saga.place', 'dead', 0, 2, 38632, 19316);
INSERT INTO public.acemq_job_series VALUES (29992178, 'waiting', 'order', 'snoozed', 2, 1, 50253, 50253);
INSERT INTO public.acemq_job_series VALUES (29992178, 'waiting', 'saga.order', 'snoozed', 2, 1, 56366, 56366);
INSERT INTO public.acemq_job_series VALUES (29992178, 'waiting', 'order', 'snoozed', 15, 1, 12596, 12596);
INSERT INTO public.acemq_job_series VALUES (29992178, 'waiting', 'saga.order', 'snoozed', 15, 1, 15461, 15461);
INSERT INTO public.acemq_job_series VALUES (29992178, 'bookings', 'flow', 'snoozed', 13, 1, 31318, 31318);
INSERT INTO public.acemq_job_series VALUES (29992178, 'bookings', 'saga.pay', 'snoozed', 13, 1, 48606, 48606);
INSERT INTO public.acemq_job_series VALUES (29992178, 'imports', 'import', 'snoozed', 15, 1, 26792, 26792);
INSERT INTO public.acemq_job_series VALUES (28401120, 'subscriptions', 'subscription.unchanged', 'snoozed', 7, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (28401120, 'subscriptions', 'subscription.versioned', 'snoozed', 7, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (28401120, 'subscriptions', 'subscription.unversioned', 'snoozed', 7, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (28444320, 'subscriptions', 'subscription.unversioned', 'snoozed', 8, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (28444320, 'subscriptions', 'subscription.unchanged', 'snoozed', 8, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (28444320, 'subscriptions', 'subscription.versioned', 'snoozed', 8, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (28487520, 'subscriptions', 'subscription.unchanged', 'snoozed', 12, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (28487520, 'subscriptions', 'subscription.unversioned', 'snoozed', 12, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (28487520, 'subscriptions', 'subscription.versioned', 'snoozed', 12, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (28487520, 'subscriptions', 'subscription.unchanged', 'snoozed', 6, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (28487520, 'subscriptions', 'subscription.unversioned', 'snoozed', 6, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (28487520, 'subscriptions', 'subscription.versioned', 'snoozed', 6, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (28530720, 'subscriptions', 'subscription.unchanged', 'snoozed', 6, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (28530720, 'subscriptions', 'subscription.unversioned', 'snoozed', 6, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (28530720, 'subscriptions', 'subscription.versioned', 'snoozed', 6, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (28573920, 'subscriptions', 'subscription.unversioned', 'snoozed', 14, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (28573920, 'subscriptions', 'subscription.unchanged', 'snoozed', 14, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (28573920, 'subscriptions', 'subscription.versioned', 'snoozed', 14, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (28573920, 'gaps', 'page', 'dead', 0, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (28573920, 'gaps', 'page', 'succeeded', 0, 2, 0, 0);
INSERT INTO public.acemq_job_series VALUES (28573920, 'gaps', 'gaps', 'snoozed', 0, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (28573920, 'cancels', 'late', 'snoozed', 13, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (28573920, 'documents', 'late', 'snoozed', 1, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (28573920, 'documents', 'acemq.cancel', 'succeeded', 4, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (28573920, 'documents', 'acemq.wake', 'succeeded', 4, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (28573920, 'invoices', 'loose', 'snoozed', 10, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (28573920, 'invoices', 'converted', 'dead', 10, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (28573920, 'questions', 'ask', 'succeeded', 0, 2, 0, 0);
INSERT INTO public.acemq_job_series VALUES (28573920, 'questions', 'ask', 'retried', 1, 1, 0, 0);
INSERT INTO public.acemq_job_starts VALUES ('group:-62b1b5e490f4202a:1d1f28f0d9d5780f', 1, 1714435200000000, 1714435260000000);
INSERT INTO public.acemq_job_starts VALUES ('group:-62b1b5e490f4202a:a1d30957d07339f', 1, 1714435200000000, 1714435260000000);
INSERT INTO public.acemq_job_starts VALUES ('group:-62b1b5e490f4202a:ef8874a42f6aa6f', 1, 1714435200000000, 1714435260000000);
INSERT INTO public.acemq_job_starts VALUES ('holds:questions', 728792133309772703, 1714435260000000, 1714438860000000);
INSERT INTO public.acemq_job_starts VALUES ('holds:questions', 1078760863776025199, 1714435500000000, 1714439100000000);
INSERT INTO public.acemq_job_starts VALUES ('holds:questions', 2098440966289848335, 1714435800000000, 1714439400000000);
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-8ff2-7b94-98e5-623686652209', 'charge', '{"result":"charge","stamp":"{\"at\":\"2027-01-09T21:38:33.126044Z\",\"position\":0}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-908e-7445-b19a-9d5286747bee', 'charge', '{"result":"charge","stamp":"{\"at\":\"2027-01-09T21:38:33.269342Z\",\"position\":0}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-908e-7445-b19a-9d5286747bee', 'acemq.wait nap', '{"since":"2027-01-09T21:38:33.283201Z","until":"2027-01-09T21:38:33.283201Z","version":1,"position":1}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-908e-7445-b19a-9d5286747bee', 'acemq.waited nap', 'null', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-908e-7445-b19a-9d5286747bee', 'acemq.notes 1', '[{"number":1,"kind":"retry","name":"ship","data":{"payload":"{\"fence\":129220453,\"failed_at\":\"2027-01-09T21:38:33.285742Z\",\"until\":\"2027-01-09T21:38:33.285742Z\",\"is_timeout\":false,\"period\":null,\"overdue\":\"P0D\",\"text\":\"the carrier is away\"}","content_type":"application/json"},"error_type":"ConnectionError","stamp":{"at":"2027-01-09T21:38:33.286050Z","position":3}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-908e-7445-b19a-9d5286747bee', 'acemq.notes 2', '[{"number":2,"kind":"failed","name":"ship","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ConnectionError\\\",\\\"builtins:OSError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"the carrier is away\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"the carrier is away\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ConnectionError","stamp":{"at":"2027-01-09T21:38:33.287934Z","position":4},"shows_text":true},{"number":3,"kind":"called","name":"alert","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-908e-7445-b19a-9d5286747bee', 'alert', '{"result":"alert","stamp":"{\"at\":\"2027-01-09T21:38:33.289017Z\",\"position\":5}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-910a-79cd-8d34-59cc4f34261f', 'acemq.notes 1', '[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"reserve\",\"book\"]","content_type":"application/json"}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-910d-7a73-8724-ed22bc794bba', 'acemq.notes 1', '[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"reserve\",\"book\"]","content_type":"application/json"}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-910a-79cd-8d34-59cc4f34261f', '1. done reserve (attempt 1)', '{"result":null,"stamp":"{\"at\":\"2027-01-09T21:38:33.401595Z\",\"position\":1}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-910d-7a73-8724-ed22bc794bba', '1. done reserve (attempt 1)', '{"result":null,"stamp":"{\"at\":\"2027-01-09T21:38:33.402316Z\",\"position\":1}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-910a-79cd-8d34-59cc4f34261f', '2. failed book (attempt 1)', '{"result":{"error_type":"FatalError","text":"step ''book'' failed: no courier","fault":"dc4d41e1b7eb5cb6"},"stamp":"{\"at\":\"2027-01-09T21:38:33.403238Z\",\"position\":2}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-910d-7a73-8724-ed22bc794bba', '2. failed book (attempt 1)', '{"result":{"error_type":"FatalError","text":"step ''book'' failed: no courier","fault":"dc4d41e1b7eb5cb6"},"stamp":"{\"at\":\"2027-01-09T21:38:33.403896Z\",\"position\":2}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-910a-79cd-8d34-59cc4f34261f', '3. undone reserve (attempt 1)', '{"result":null,"stamp":"{\"at\":\"2027-01-09T21:38:33.404353Z\",\"position\":3}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-910d-7a73-8724-ed22bc794bba', '3. unresolved reserve (attempt 1)', '{"result":{"error_type":"FatalError","text":"the bank refuses","fault":"0be016a3a66210fd","after":"0"},"stamp":"{\"at\":\"2027-01-09T21:38:33.404821Z\",\"position\":3}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916c-79ea-9a79-05d2b911b3ad', 'charge', '{"result":"charge","stamp":"{\"at\":\"2027-01-09T21:38:33.487770Z\",\"position\":0}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916c-79ea-9a79-05d2b911b3ad', 'acemq.notes 1', '[{"number":1,"kind":"excused","name":"inner","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916f-7b7a-830e-c0b053132213', 'acemq.notes 1', '[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"charge\",\"flow\"]","content_type":"application/json"}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916c-79ea-9a79-05d2b911b3ad', 'inner', '{"result":"inner","stamp":"{\"at\":\"2027-01-09T21:38:33.497189Z\",\"position\":2}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916f-7b7a-830e-c0b053132213', '1. done charge (attempt 1)', '{"result":"charge","stamp":"{\"at\":\"2027-01-09T21:38:33.497652Z\",\"position\":1}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916c-79ea-9a79-05d2b911b3ad', 'outer', '{"result":"inner","stamp":"{\"at\":\"2027-01-09T21:38:33.498120Z\",\"position\":3}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916f-7b7a-830e-c0b053132213', 'acemq.notes 2', '[{"number":2,"kind":"excused","name":"inner","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916c-79ea-9a79-05d2b911b3ad', 'acemq.notes 2', '[{"number":2,"kind":"failed","name":"caught","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ValueError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"invalid literal for int() with base 10: ''wrong''\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"invalid literal for int() with base 10: ''wrong''\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ValueError","stamp":{"at":"2027-01-09T21:38:33.499714Z","position":4},"shows_text":true},{"number":3,"kind":"called","name":"acemq.wait never","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916f-7b7a-830e-c0b053132213', 'inner', '{"result":"inner","stamp":"{\"at\":\"2027-01-09T21:38:33.500484Z\",\"position\":3}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916f-7b7a-830e-c0b053132213', 'outer', '{"result":"inner","stamp":"{\"at\":\"2027-01-09T21:38:33.501026Z\",\"position\":4}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916c-79ea-9a79-05d2b911b3ad', 'acemq.wait never', '{"since":"2027-01-09T21:38:33.501180Z","until":"2027-01-09T21:38:33.501180Z","type":"str","schema":{"type":"string"},"version":1,"position":5}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916f-7b7a-830e-c0b053132213', 'acemq.notes 3', '[{"number":3,"kind":"failed","name":"caught","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ValueError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"invalid literal for int() with base 10: ''wrong''\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"invalid literal for int() with base 10: ''wrong''\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ValueError","saga_step":"flow","stamp":{"at":"2027-01-09T21:38:33.501776Z","position":5},"shows_text":true},{"number":4,"kind":"called","name":"acemq.wait never","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916f-7b7a-830e-c0b053132213', 'acemq.wait never', '{"since":"2027-01-09T21:38:33.502773Z","until":"2027-01-09T21:38:33.502773Z","type":"str","schema":{"type":"string"},"saga_step":"flow","version":1,"position":6}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916c-79ea-9a79-05d2b911b3ad', 'acemq.signal never
1', '', 'timeout');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916c-79ea-9a79-05d2b911b3ad', 'acemq.receipt never
1', '{"at":"2027-01-09T21:38:33.514276Z","position":1,"id":null,"needs_type":false}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916f-7b7a-830e-c0b053132213', 'acemq.signal never
1', '', 'timeout');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916c-79ea-9a79-05d2b911b3ad', 'acemq.notes 4', '[{"number":4,"kind":"seen","name":"acemq.wait never","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited never"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916c-79ea-9a79-05d2b911b3ad', 'acemq.waited never', '1', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916c-79ea-9a79-05d2b911b3ad', 'acemq.wait nap', '{"since":"2027-01-09T21:38:33.518599Z","until":"2027-01-09T21:38:33.518599Z","version":1,"position":10}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916f-7b7a-830e-c0b053132213', 'acemq.notes 5', '[{"number":5,"kind":"seen","name":"acemq.wait never","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited never","saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916c-79ea-9a79-05d2b911b3ad', 'acemq.notes 5', '[{"number":5,"kind":"called","name":"ask a","data":{"payload":"","content_type":""}},{"number":6,"kind":"called","name":"ask b","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916f-7b7a-830e-c0b053132213', 'acemq.waited never', '1', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916c-79ea-9a79-05d2b911b3ad', 'acemq.waited nap', 'null', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916c-79ea-9a79-05d2b911b3ad', 'ask a', '{"result":"ask a","stamp":"{\"at\":\"2027-01-09T21:38:33.521247Z\",\"position\":13}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916c-79ea-9a79-05d2b911b3ad', 'ask b', '{"result":"ask b","stamp":"{\"at\":\"2027-01-09T21:38:33.521747Z\",\"position\":13}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916f-7b7a-830e-c0b053132213', 'acemq.wait nap', '{"since":"2027-01-09T21:38:33.520495Z","until":"2027-01-09T21:38:33.520495Z","saga_step":"flow","version":1,"position":11}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916f-7b7a-830e-c0b053132213', 'acemq.notes 6', '[{"number":6,"kind":"called","name":"ask a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":7,"kind":"called","name":"ask b","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916c-79ea-9a79-05d2b911b3ad', 'acemq.notes 7', '[{"number":7,"kind":"seen","name":"ask a","data":{"payload":"","content_type":""}},{"number":8,"kind":"called","name":"acemq.wait a","data":{"payload":"","content_type":""}},{"number":9,"kind":"seen","name":"ask b","data":{"payload":"","content_type":""}},{"number":10,"kind":"called","name":"acemq.wait b","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916f-7b7a-830e-c0b053132213', 'acemq.waited nap', 'null', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916f-7b7a-830e-c0b053132213', 'ask a', '{"result":"ask a","stamp":"{\"at\":\"2027-01-09T21:38:33.524001Z\",\"position\":14}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916f-7b7a-830e-c0b053132213', 'ask b', '{"result":"ask b","stamp":"{\"at\":\"2027-01-09T21:38:33.524470Z\",\"position\":14}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916c-79ea-9a79-05d2b911b3ad', 'acemq.wait a', '{"since":"2027-01-09T21:38:33.523312Z","until":null,"type":"str","schema":{"type":"string"},"version":1,"position":16}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916c-79ea-9a79-05d2b911b3ad', 'acemq.wait b', '{"since":"2027-01-09T21:38:33.523312Z","until":null,"type":"str","schema":{"type":"string"},"version":1,"position":16}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916f-7b7a-830e-c0b053132213', 'acemq.notes 8', '[{"number":8,"kind":"seen","name":"ask a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":9,"kind":"called","name":"acemq.wait a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":10,"kind":"seen","name":"ask b","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":11,"kind":"called","name":"acemq.wait b","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916f-7b7a-830e-c0b053132213', 'acemq.wait a', '{"since":"2027-01-09T21:38:33.525939Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":"flow","version":1,"position":17}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916f-7b7a-830e-c0b053132213', 'acemq.wait b', '{"since":"2027-01-09T21:38:33.525939Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":"flow","version":1,"position":17}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916c-79ea-9a79-05d2b911b3ad', 'acemq.signal early
1', '{"result":"got early"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916c-79ea-9a79-05d2b911b3ad', 'acemq.receipt early
1', '{"at":"2027-01-09T21:38:33.564222Z","position":2,"id":null,"needs_type":false}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916f-7b7a-830e-c0b053132213', 'acemq.signal early
1', '{"result":"got early"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916f-7b7a-830e-c0b053132213', 'acemq.receipt early
1', '{"at":"2027-01-09T21:38:33.567571Z","position":2,"id":null,"needs_type":false}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916c-79ea-9a79-05d2b911b3ad', 'acemq.notes 11', '[{"number":11,"kind":"seen","name":"acemq.wait b","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited b"},{"number":12,"kind":"called","name":"got b","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916c-79ea-9a79-05d2b911b3ad', 'acemq.waited b', '1', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916f-7b7a-830e-c0b053132213', 'acemq.notes 12', '[{"number":12,"kind":"seen","name":"acemq.wait b","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited b","saga_step":"flow"},{"number":13,"kind":"called","name":"got b","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916c-79ea-9a79-05d2b911b3ad', 'got b', '{"result":"got b","stamp":"{\"at\":\"2027-01-09T21:38:33.579628Z\",\"position\":24}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916f-7b7a-830e-c0b053132213', 'acemq.waited b', '1', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916f-7b7a-830e-c0b053132213', 'got b', '{"result":"got b","stamp":"{\"at\":\"2027-01-09T21:38:33.580514Z\",\"position\":25}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916c-79ea-9a79-05d2b911b3ad', 'acemq.notes 13', '[{"number":13,"kind":"seen","name":"got b","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916f-7b7a-830e-c0b053132213', 'acemq.notes 14', '[{"number":14,"kind":"seen","name":"got b","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916f-7b7a-830e-c0b053132213', 'acemq.receipt never
1', '{"at":"2027-01-09T21:38:33.517435Z","position":1,"id":null,"needs_type":false}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916c-79ea-9a79-05d2b911b3ad', 'acemq.signal b
1', '{"result":"got b"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916c-79ea-9a79-05d2b911b3ad', 'acemq.receipt b
1', '{"at":"2027-01-09T21:38:33.566774Z","position":3,"id":null,"needs_type":false}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916f-7b7a-830e-c0b053132213', 'acemq.signal b
1', '{"result":"got b"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-916f-7b7a-830e-c0b053132213', 'acemq.receipt b
1', '{"at":"2027-01-09T21:38:33.569421Z","position":3,"id":null,"needs_type":false}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-9408-7c39-a3b9-ce13c35ffa33', 'acemq.notes 1', '[{"number":1,"kind":"called","name":"a","data":{"payload":"","content_type":""}},{"number":2,"kind":"called","name":"b","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-940c-758a-a66c-55262d3a420e', 'acemq.notes 1', '[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"1\",\"refuse\"]","content_type":"application/json"}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-9408-7c39-a3b9-ce13c35ffa33', 'a', '{"result":"a","stamp":"{\"at\":\"2027-01-09T21:38:34.171608Z\",\"position\":1}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-9408-7c39-a3b9-ce13c35ffa33', 'b', '{"result":"b","stamp":"{\"at\":\"2027-01-09T21:38:34.174545Z\",\"position\":2}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-9408-7c39-a3b9-ce13c35ffa33', 'acemq.notes 3', '[{"number":3,"kind":"seen","name":"a","data":{"payload":"","content_type":""}},{"number":4,"kind":"seen","name":"b","data":{"payload":"","content_type":""}},{"number":5,"kind":"called","name":"acemq.wait go","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-940c-758a-a66c-55262d3a420e', '1. done 1 (attempt 1)', '{"result":"1","stamp":"{\"at\":\"2027-01-09T21:38:34.176425Z\",\"position\":1}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-9408-7c39-a3b9-ce13c35ffa33', 'acemq.wait go', '{"since":"2027-01-09T21:38:34.177232Z","until":null,"type":"None","schema":{"type":"null"},"version":1,"position":4}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-940c-758a-a66c-55262d3a420e', 'acemq.wait go', '{"since":"2027-01-09T21:38:34.178766Z","until":null,"type":"None","schema":{"type":"null"},"saga_step":"refuse","version":1,"position":2}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-9576-7014-b085-c73231438e8b', 'start', '{"result":null,"stamp":"{\"at\":\"2027-01-09T21:38:34.534913Z\",\"position\":0,\"children\":[\"01a2fc63-95a2-7680-afbb-2d417f426401\",\"01a2fc63-95a2-7680-afbb-2d417f426402\"]}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-9576-7014-b085-c73231438e8b', 'acemq.wait go', '{"since":"2027-01-09T21:38:34.538249Z","until":null,"type":"None","schema":{"type":"null"},"version":1,"position":1}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 'charge 0', '{"result":"unchanged: charge 0","stamp":"{\"at\":\"2027-01-09T21:38:34.856653Z\",\"position\":0}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 'charge 0', '{"result":"versioned: charge 0","stamp":"{\"at\":\"2027-01-09T21:38:34.859032Z\",\"position\":0}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 'charge 0', '{"result":"unversioned: charge 0","stamp":"{\"at\":\"2027-01-09T21:38:34.859640Z\",\"position\":0}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 'remind 0', '{"result":"unchanged: remind 0","stamp":"{\"at\":\"2027-01-09T21:38:34.872057Z\",\"position\":1}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 'remind 0', '{"result":"versioned: remind 0","stamp":"{\"at\":\"2027-01-09T21:38:34.872628Z\",\"position\":1}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 'remind 0', '{"result":"unversioned: remind 0","stamp":"{\"at\":\"2027-01-09T21:38:34.873131Z\",\"position\":1}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 'acemq.wait month 0', '{"since":"2024-01-01T00:00:00Z","until":"2024-01-31T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":2}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 'acemq.wait month 0', '{"since":"2024-01-01T00:00:00Z","until":"2024-01-31T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":2}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 'acemq.wait month 0', '{"since":"2024-01-01T00:00:00Z","until":"2024-01-31T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":2}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 'acemq.waited month 0', '{"has_timed_out":true}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 'charge 1', '{"result":"unversioned: charge 1","stamp":"{\"at\":\"2027-01-09T21:38:34.951379Z\",\"position\":4}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 'acemq.waited month 0', '{"has_timed_out":true}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 'remind 1', '{"result":"unversioned: remind 1","stamp":"{\"at\":\"2027-01-09T21:38:34.954463Z\",\"position\":5}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 'charge 1', '{"result":"unchanged: charge 1","stamp":"{\"at\":\"2027-01-09T21:38:34.955885Z\",\"position\":4}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 'acemq.waited month 0', '{"has_timed_out":true}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 'acemq.wait month 1', '{"since":"2024-01-31T00:00:00Z","until":"2024-03-01T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":6}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 'remind 1', '{"result":"unchanged: remind 1","stamp":"{\"at\":\"2027-01-09T21:38:34.957990Z\",\"position\":5}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 'charge 1', '{"result":"versioned: charge 1","stamp":"{\"at\":\"2027-01-09T21:38:34.958575Z\",\"position\":4}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 'remind 1', '{"result":"versioned: remind 1","stamp":"{\"at\":\"2027-01-09T21:38:34.959858Z\",\"position\":5}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 'acemq.wait month 1', '{"since":"2024-01-31T00:00:00Z","until":"2024-03-01T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":6}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 'acemq.wait month 1', '{"since":"2024-01-31T00:00:00Z","until":"2024-03-01T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":6}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 'acemq.waited month 1', '{"has_timed_out":true}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 'charge 2', '{"result":"unchanged: charge 2","stamp":"{\"at\":\"2027-01-09T21:38:35.001646Z\",\"position\":8}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 'acemq.waited month 1', '{"has_timed_out":true}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 'remind 2', '{"result":"unchanged: remind 2","stamp":"{\"at\":\"2027-01-09T21:38:35.002880Z\",\"position\":9}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 'charge 2', '{"result":"unversioned: charge 2","stamp":"{\"at\":\"2027-01-09T21:38:35.004112Z\",\"position\":8}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 'acemq.waited month 1', '{"has_timed_out":true}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 'acemq.wait month 2', '{"since":"2024-03-01T00:00:00Z","until":"2024-03-31T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":10}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 'remind 2', '{"result":"unversioned: remind 2","stamp":"{\"at\":\"2027-01-09T21:38:35.005570Z\",\"position\":9}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 'charge 2', '{"result":"versioned: charge 2","stamp":"{\"at\":\"2027-01-09T21:38:35.006026Z\",\"position\":8}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 'remind 2', '{"result":"versioned: remind 2","stamp":"{\"at\":\"2027-01-09T21:38:35.007204Z\",\"position\":9}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 'acemq.wait month 2', '{"since":"2024-03-01T00:00:00Z","until":"2024-03-31T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":10}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 'acemq.wait month 2', '{"since":"2024-03-01T00:00:00Z","until":"2024-03-31T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":10}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 'acemq.signal order
1', '{"result":"pause"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 'acemq.receipt order
1', '{"at":"2024-03-01T00:00:00Z","position":1,"id":null,"needs_type":false}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 'acemq.signal order
1', '{"result":"pause"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 'acemq.receipt order
1', '{"at":"2024-03-01T00:00:00Z","position":1,"id":null,"needs_type":false}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 'acemq.signal order
1', '{"result":"pause"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 'acemq.receipt order
1', '{"at":"2024-03-01T00:00:00Z","position":1,"id":null,"needs_type":false}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 'acemq.waited month 2', '{"signal":"acemq.signal order\n1"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 'acemq.waited month 2', '{"signal":"acemq.signal order\n1"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 'acemq.waited month 2', '{"signal":"acemq.signal order\n1"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 'obey 2', '{"result":"unchanged: pause","stamp":"{\"at\":\"2027-01-09T21:38:35.047264Z\",\"position\":14}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 'obey 2', '{"result":"versioned: pause","stamp":"{\"at\":\"2027-01-09T21:38:35.047758Z\",\"position\":14}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 'obey 2', '{"result":"unversioned: pause","stamp":"{\"at\":\"2027-01-09T21:38:35.048208Z\",\"position\":14}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 'charge 3', '{"result":"unchanged: charge 3","stamp":"{\"at\":\"2027-01-09T21:38:35.049157Z\",\"position\":15}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 'charge 3', '{"result":"versioned: charge 3","stamp":"{\"at\":\"2027-01-09T21:38:35.049694Z\",\"position\":15}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 'charge 3', '{"result":"unversioned: charge 3","stamp":"{\"at\":\"2027-01-09T21:38:35.050182Z\",\"position\":15}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 'remind 3', '{"result":"unchanged: remind 3","stamp":"{\"at\":\"2027-01-09T21:38:35.051021Z\",\"position\":16}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 'remind 3', '{"result":"versioned: remind 3","stamp":"{\"at\":\"2027-01-09T21:38:35.051529Z\",\"position\":16}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 'remind 3', '{"result":"unversioned: remind 3","stamp":"{\"at\":\"2027-01-09T21:38:35.051994Z\",\"position\":16}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 'acemq.wait month 3', '{"since":"2024-03-01T00:00:00Z","until":"2024-03-31T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":17}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 'acemq.wait month 3', '{"since":"2024-03-01T00:00:00Z","until":"2024-03-31T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":17}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 'acemq.wait month 3', '{"since":"2024-03-01T00:00:00Z","until":"2024-03-31T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":17}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 'acemq.version 2', '5', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 'acemq.waited month 3', '{"has_timed_out":true}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 'charge 4', '{"result":"unchanged: charge 4","stamp":"{\"at\":\"2027-01-09T21:38:35.141039Z\",\"position\":19}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 'remind 4', '{"result":"unchanged: remind 4","stamp":"{\"at\":\"2027-01-09T21:38:35.142049Z\",\"position\":20}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 'acemq.waited month 3', '{"has_timed_out":true}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 'charge 4', '{"result":"unversioned: charge 4","stamp":"{\"at\":\"2027-01-09T21:38:35.143985Z\",\"position\":19}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 'acemq.wait month 4', '{"since":"2024-03-31T00:00:00Z","until":"2024-04-30T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":21}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 'acemq.wait month 4', '{"since":"2024-03-31T00:00:00Z","until":"2024-04-30T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":20}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 'acemq.notes 1', '[{"number":1,"kind":"excused","name":"remind 0","data":{"payload":"","content_type":""}},{"number":2,"kind":"excused","name":"remind 1","data":{"payload":"","content_type":""}},{"number":3,"kind":"excused","name":"remind 2","data":{"payload":"","content_type":""}},{"number":4,"kind":"excused","name":"remind 3","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 'acemq.waited month 3', '{"has_timed_out":true}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 'acemq.signal order
2', '{"result":"resume"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 'charge 4', '{"result":"versioned: charge 4","stamp":"{\"at\":\"2027-01-09T21:38:35.155433Z\",\"position\":20}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 'acemq.wait month 4', '{"since":"2024-03-31T00:00:00Z","until":"2024-04-30T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":2,"position":21}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 'acemq.notes 1', '[{"number":1,"kind":"excused","name":"remind 0","data":{"payload":"","content_type":""},"version":2},{"number":2,"kind":"excused","name":"remind 1","data":{"payload":"","content_type":""},"version":2},{"number":3,"kind":"excused","name":"remind 2","data":{"payload":"","content_type":""},"version":2},{"number":4,"kind":"excused","name":"remind 3","data":{"payload":"","content_type":""},"version":2}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 'acemq.waited month 4', '{"has_timed_out":true}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 'charge 5', '{"result":"unversioned: charge 5","stamp":"{\"at\":\"2027-01-09T21:38:35.204574Z\",\"position\":23}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 'acemq.waited month 4', '{"has_timed_out":true}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 'charge 5', '{"result":"unchanged: charge 5","stamp":"{\"at\":\"2027-01-09T21:38:35.206422Z\",\"position\":23}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 'remind 5', '{"result":"unchanged: remind 5","stamp":"{\"at\":\"2027-01-09T21:38:35.207614Z\",\"position\":24}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 'acemq.wait month 5', '{"since":"2024-04-30T00:00:00Z","until":"2024-05-30T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":24}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 'acemq.waited month 4', '{"has_timed_out":true}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 'acemq.wait month 5', '{"since":"2024-04-30T00:00:00Z","until":"2024-05-30T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":25}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 'charge 5', '{"result":"versioned: charge 5","stamp":"{\"at\":\"2027-01-09T21:38:35.208957Z\",\"position\":24}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 'acemq.wait month 5', '{"since":"2024-04-30T00:00:00Z","until":"2024-05-30T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":2,"position":25}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 'acemq.signal rating
1', '{"result":"good"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 'acemq.receipt rating
1', '{"at":"2024-04-30T00:00:00Z","position":2,"id":null,"needs_type":false}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 'acemq.signal rating
1', '{"result":"good"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 'acemq.receipt rating
1', '{"at":"2024-04-30T00:00:00Z","position":2,"id":null,"needs_type":false}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 'acemq.signal rating
1', '{"result":"good"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 'acemq.receipt rating
1', '{"at":"2024-04-30T00:00:00Z","position":2,"id":null,"needs_type":false}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 'acemq.receipt order
2', '{"at":"2024-04-30T00:00:00Z","position":3,"id":"request-7","needs_type":false}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 'acemq.signal order
2', '{"result":"resume"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 'acemq.receipt order
2', '{"at":"2024-04-30T00:00:00Z","position":3,"id":"request-7","needs_type":false}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 'acemq.signal order
2', '{"result":"resume"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 'acemq.receipt order
2', '{"at":"2024-04-30T00:00:00Z","position":3,"id":"request-7","needs_type":false}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-987f-7540-a5d3-e5ac79a3d278', 'acemq.enqueued 3350c4efa19567780e917b8d 01a2fc63-98a0-731d-aa1e-557024738ebf', '[["01a2fc63-98a0-731d-aa1e-557024738ebf","c557a1338f5366c263a30847","3f797a2fccc7204564f16c62","fc665f183270",false,0,true,1799530715,0,1,"cbdd9181096e"],["01a2fc63-98a0-731d-aa1e-557024738ec0","c557a1338f5366c263a30847","b5183e22b13f2f5b11b131a9","fc665f183270",false,0,true,1799530715,0,1,"cbdd9181096e"],["01a2fc63-98a0-731d-aa1e-557024738ec1","c557a1338f5366c263a30847","e588e126c325c1854a359dd0","fc665f183270",false,0,true,1799530715,0,1,"cbdd9181096e"]]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-987f-7540-a5d3-e5ac79a3d278', 'start', '{"result":{"acemq.jobs":"c$|xlRx&V5G)hZ0GuE}VNHowjH#SVsO-wXQ)ipIWH!w0WH?~MkN>kDyLRqo_amoypVs)aG3KG*(f$EVdkZ^ipK{1ezOaX;Uib_*;;6!XJ0ML;#I{"},"stamp":"{\"at\":\"2027-01-09T21:38:35.307056Z\",\"position\":1}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-987f-7540-a5d3-e5ac79a3d278', 'acemq.wait pages', '{"since":"2024-04-30T00:00:00Z","until":null,"jobs":3,"version":1,"position":2}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-987f-7540-a5d3-e5ac79a3d278', 'acemq.result 01a2fc63-98a0-731d-aa1e-557024738ebf', '{"result":0}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-987f-7540-a5d3-e5ac79a3d278', 'acemq.result 01a2fc63-98a0-731d-aa1e-557024738ec1', '{"result":2}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-987f-7540-a5d3-e5ac79a3d278', 'acemq.death 66c8773571277743a902c994 01a2fc63-98a0-731d-aa1e-557024738ec0', '["01a2fc63-98a0-731d-aa1e-557024738ec0","fatal","FatalError: unreadable"]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-987f-7540-a5d3-e5ac79a3d278', 'acemq.waited pages', '{"deaths":"66c8773571277743a902c994"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-987f-7540-a5d3-e5ac79a3d278', 'acemq.wait go', '{"since":"2024-04-30T00:00:00Z","until":null,"type":"None","schema":{"type":"null"},"version":1,"position":7}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-98f1-7165-a52e-95766fa2c970', 'acemq.enqueued 3350c4efa19567780e917b8d 01a2fc63-98f7-77c3-848f-452e4a3e8679', '[["01a2fc63-98f7-77c3-848f-452e4a3e8679","c557a1338f5366c263a30847","e024c6b6ba590d736c9a206b","ddd3fa286de4",true,0,true,1802122715,2592000,1,"cbdd9181096e"],["01a2fc63-98f7-77c3-848f-452e4a3e867a","c557a1338f5366c263a30847","5d7b94dbe84fa8ec24303ca4","ddd3fa286de4",true,0,true,1802122715,2592000,1,"cbdd9181096e"]]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-98f1-7165-a52e-95766fa2c970', 'start', '{"result":{"acemq.jobs":"c$|xlRx&V5G)hZ0GuE}VNHf<pH%~U!wJ@<r(={<QN;OF|PPH&Iw^Y(0Mp>d#tWLC2L1KC;P(7G}@r$7X#UPQAqS90y5D^;-055qXX#"},"stamp":"{\"at\":\"2027-01-09T21:38:35.385352Z\",\"position\":1}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-98f1-7165-a52e-95766fa2c970', 'acemq.wait pages', '{"since":"2024-04-30T00:00:00Z","until":null,"jobs":2,"version":1,"position":2}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-98f0-74a3-b5c9-38a406017e08', 'acemq.enqueued 3350c4efa19567780e917b8d 01a2fc63-9936-717b-9fd9-17717d9aea26', '[["01a2fc63-9936-717b-9fd9-17717d9aea26","c557a1338f5366c263a30847","c01a1757b683861d2cb66430","ddd3fa286de4",true,0,true,1802122715,2592000,1,"cbdd9181096e"],["01a2fc63-9936-717b-9fd9-17717d9aea27","c557a1338f5366c263a30847","24f6158e56865c90bcee1878","ddd3fa286de4",true,0,true,1802122715,2592000,1,"cbdd9181096e"]]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-98f0-74a3-b5c9-38a406017e08', 'start', '{"result":{"acemq.jobs":"c$|xlRx&V5G)hZ0GuE}VG&a*UH#ASuwM<K~)HO5*vQsP*QxlEMlyrzuX08;g6RlK`n4St$52j%JVyHkdNTj5wG*t&g#Kr;uHd7;t"},"stamp":"{\"at\":\"2027-01-09T21:38:35.448135Z\",\"position\":1}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-98f0-74a3-b5c9-38a406017e08', 'acemq.wait pages', '{"since":"2024-04-30T00:00:00Z","until":null,"jobs":2,"version":1,"position":2}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-99c9-7a83-93cc-9c1f0964bca1', 'add up', '{"result":{"fee":"0.30","raw":"AP8=","by year":{"2024":1}},"unfit":["dict[str, typing.Any]","`result[…]` is Decimal, and would arrive as text"],"places":"[[\"fee\",\"Decimal\"],[\"raw\",\"bytes\"],[\"by year\",\"keys int\"]]","stamp":"{\"at\":\"2027-01-09T21:38:35.628847Z\",\"position\":0}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-99cc-7c8f-b8a6-dc4b990a90c5', 'quote', '{"result":{"cents":500},"unfit":["<class ''tests.stored.programs.workflows.Price''>","`result.cents` would arrive with another value"],"converted":["`result.cents` would arrive with another value","cents"],"places":"[]","stamp":"{\"at\":\"2027-01-09T21:38:35.630672Z\",\"position\":0}"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2fc63-99c9-7a83-93cc-9c1f0964bca1', 'acemq.wait go', '{"since":"2024-04-30T00:00:00Z","until":null,"type":"None","schema":{"type":"null"},"version":1,"position":1}', 'application/json');
INSERT INTO public.acemq_job_subqueues VALUES ('words', 'echo', '', 0, 2321834973619618816);
INSERT INTO public.acemq_job_subqueues VALUES ('fulfilments', 'fulfil', '', 0, -1799530713329490);
INSERT INTO public.acemq_job_subqueues VALUES ('payments', 'pay', '', 0, -1799530713329490);
INSERT INTO public.acemq_job_subqueues VALUES ('results', 'echo', '', 0, -1799530713329490);
INSERT INTO public.acemq_job_subqueues VALUES ('sagas', 'saga.place', '', 0, 4001311890350343168);
INSERT INTO public.acemq_job_subqueues VALUES ('waiting', 'order', '', 0, 2041858863841415168);
INSERT INTO public.acemq_job_subqueues VALUES ('waiting', 'saga.order', '', 0, 418214535764175872);
INSERT INTO public.acemq_job_subqueues VALUES ('groups', 'echo', '', 0, 1876530671737537536);
INSERT INTO public.acemq_job_subqueues VALUES ('bookings', 'flow', '', 0, 4001192649783988224);
INSERT INTO public.acemq_job_subqueues VALUES ('bookings', 'saga.pay', '', 0, 757462644072980480);
INSERT INTO public.acemq_job_subqueues VALUES ('imports', 'import', '', 0, 3941653720553220096);
INSERT INTO public.acemq_job_subqueues VALUES ('rows', 'row', '', 0, 6847241559624689475);
INSERT INTO public.acemq_job_subqueues VALUES ('subscriptions', 'subscription.unchanged', '', 0, 8092151747623905349);
INSERT INTO public.acemq_job_subqueues VALUES ('subscriptions', 'subscription.versioned', '', 0, 2476259732726550328);
INSERT INTO public.acemq_job_subqueues VALUES ('subscriptions', 'subscription.unversioned', '', 0, 5812420853219332707);
INSERT INTO public.acemq_job_subqueues VALUES ('gaps', 'gaps', '', 0, 3704077390720833536);
INSERT INTO public.acemq_job_subqueues VALUES ('gaps', 'page', '', 0, 3626189794706664448);
INSERT INTO public.acemq_job_subqueues VALUES ('documents', 'late', '', 0, 2212900050598759424);
INSERT INTO public.acemq_job_subqueues VALUES ('cancels', 'late', '', 0, 860601187630863360);
INSERT INTO public.acemq_job_subqueues VALUES ('pages', 'page', '', 0, 4055866675106333696);
INSERT INTO public.acemq_job_subqueues VALUES ('cancels', 'acemq.wake', '', 0, 865391542915011324);
INSERT INTO public.acemq_job_subqueues VALUES ('documents', 'acemq.wake', '', 0, 6836255026471155146);
INSERT INTO public.acemq_job_subqueues VALUES ('documents', 'acemq.cancel', '', -100, 2612020554622344915);
INSERT INTO public.acemq_job_subqueues VALUES ('cancels', 'acemq.cancel', '', -100, 6565159875606988847);
INSERT INTO public.acemq_job_subqueues VALUES ('invoices', 'loose', '', 0, 2990517847338639360);
INSERT INTO public.acemq_job_subqueues VALUES ('invoices', 'converted', '', 0, 279996353313217536);
INSERT INTO public.acemq_job_subqueues VALUES ('questions', 'ask', '', 0, 3082225192349246464);
INSERT INTO public.acemq_job_subqueues VALUES ('confirmations', 'confirm', '', 0, 4975823901700283612);
INSERT INTO public.acemq_job_ticks VALUES ('yearly', 'cluster', 1799530713083657);
INSERT INTO public.acemq_job_waits VALUES ('01a2fc63-9069-7e14-993e-1143f58184da', '01a2fc63-9067-7ff2-bc73-54f65097a41e', 0);
INSERT INTO public.acemq_job_waits VALUES ('01a2fc63-9069-7e14-993e-1143f58184da', '01a2fc63-905e-71ce-818f-a0ed12aeccba', 0);
INSERT INTO public.acemq_job_waits VALUES ('018f2c4d-1400-717f-8148-4cb41dc63a48', '01a2fc63-98f7-77c3-848f-452e4a3e8679', 0);
INSERT INTO public.acemq_job_waits VALUES ('018f2c4d-1400-717f-8148-4cb41dc63a48', '01a2fc63-98f7-77c3-848f-452e4a3e867a', 0);
INSERT INTO public.acemq_jobs VALUES ('01a2fc63-8fdd-7e04-a84e-5bfa2c9139f5', 'words', 'echo', '', 0, 4953217112915378, 4953130712915378, 4953217112915378, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 4953217112915378, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"never"}', 'application/json', NULL, 1, 0, 1, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2fc63-9062-7744-9341-618295016b06', 'words', 'echo', '', 0, 1799530713187025, 1799530713187025, 1799530713187025, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799530713187025, NULL, NULL, NULL, 'account', NULL, NULL, NULL, NULL, NULL, '{"word":"first"}', 'application/json', NULL, 1, 0, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2fc63-9069-7e14-993e-1143f58184da', 'words', 'echo', '', 0, 1799530713195560, 1799530713195560, 1799530713195560, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799530713195560, NULL, NULL, NULL, NULL, '["01a2fc63-9067-7ff2-bc73-54f65097a41e","01a2fc63-905e-71ce-818f-a0ed12aeccba"]', 0, NULL, NULL, NULL, '{"word":"last"}', 'application/json', NULL, 1, -2, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2fc63-905e-71ce-818f-a0ed12aeccba', 'words', 'echo', '', 0, 1799530713183808, 1799530713183808, 1799530713183808, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799530713183808, NULL, 'key', 0, NULL, NULL, NULL, 1, NULL, NULL, '{"word":"once"}', 'application/json', NULL, 1, 0, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2fc63-9067-7ff2-bc73-54f65097a41e', 'words', 'echo', '', 0, 1799530713192554, 1799530713192554, 1799530713192554, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799530713192554, NULL, NULL, NULL, 'account', NULL, NULL, 1, NULL, NULL, '{"word":"second"}', 'application/json', NULL, 1, -1, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2fc63-916c-79ea-9a79-05d2b911b3ad', 'waiting', 'order', '', 0, 2115149913587532, 1799530713455060, 2115149913587532, 129220454, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799530713455060, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"charge"}', 'application/json', NULL, 1, 0, 4, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2fc63-916f-7b7a-830e-c0b053132213', 'waiting', 'saga.order', '', 0, 2115149913590397, 1799530713455857, 2115149913590397, 129220454, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL, NULL, NULL, NULL, NULL, NULL, 1799530713455857, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"charge"}', 'application/json', '{"acemq-saga":"1"}', 1, 0, 4, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2fc63-9216-7afe-b89a-cca68c590897', 'groups', 'echo', '', 0, 1799530713625237, 1799530713625237, 1799530713625237, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799530713625237, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"a"}', 'application/json', '{"acemq-group":"a"}', 1, 0, 0, NULL, NULL, 69979763407995441);
INSERT INTO public.acemq_jobs VALUES ('01a2fc63-9219-7e5f-8434-53afbd9723a0', 'groups', 'echo', '', 0, 1799530713626038, 1799530713626038, 1799530713626038, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799530713626038, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"a"}', 'application/json', '{"acemq-group":"a"}', 1, 0, 0, NULL, NULL, 69979763407995441);
INSERT INTO public.acemq_jobs VALUES ('01a2fc63-921a-7516-9746-a4fd240cf4c6', 'groups', 'echo', '', 0, 1799530713626416, 1799530713626416, 1799530713626416, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799530713626416, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"a"}', 'application/json', '{"acemq-group":"a"}', 1, 0, 0, NULL, NULL, 69979763407995441);
INSERT INTO public.acemq_jobs VALUES ('01a2fc63-921a-7bd4-84cf-e95803a5117f', 'groups', 'echo', '', 0, 1799530713626855, 1799530713626855, 1799530713626855, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799530713626855, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"b"}', 'application/json', '{"acemq-group":"b"}', 1, 0, 0, NULL, NULL, 320532805010673524);
INSERT INTO public.acemq_jobs VALUES ('01a2fc63-9408-7c39-a3b9-ce13c35ffa33', 'bookings', 'flow', '', 0, 2115149914183740, 1799530714123477, 2115149914183740, 129220456, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 5, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799530714123477, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"flow"}', 'application/json', NULL, 1, 0, 4, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2fc63-940c-758a-a66c-55262d3a420e', 'bookings', 'saga.pay', '', 0, 2115149914201028, 1799530714124681, 2115149914201028, 129220456, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL, NULL, NULL, NULL, NULL, NULL, 1799530714124681, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"saga"}', 'application/json', '{"acemq-saga":"1"}', 1, 0, 4, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2fc63-95a2-7680-afbb-2d417f426401', 'rows', 'row', '', 0, 1799530714533196, 1799530714533196, 1799530714533196, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 5, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799530714533196, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"number":0}', 'application/json', '{"correlation-id":"01a2fc63-9576-7014-b085-c73231438e8b"}', 1, 0, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2fc63-95a2-7680-afbb-2d417f426402', 'rows', 'row', '', 0, 1799530714533196, 1799530714533196, 1799530714533196, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 5, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799530714533196, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"number":1}', 'application/json', '{"correlation-id":"01a2fc63-9576-7014-b085-c73231438e8b"}', 1, 0, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2fc63-9576-7014-b085-c73231438e8b', 'imports', 'import', '', 0, 2115149914545829, 1799530714489414, 2115149914545829, 129220458, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 5, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799530714489414, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{}', 'application/json', NULL, 1, 0, 4, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2fc63-96c3-72ac-a39d-399f3430e8d3', 'subscriptions', 'subscription.unchanged', '', 0, 1714435200000000, 1704067200000000, 1714435200000000, 6, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1704067200000000, NULL, 'ada', 0, NULL, NULL, NULL, NULL, NULL, NULL, '{}', 'application/json', NULL, 1, 0, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2fc63-96c8-70e9-a006-10c2f5f5647b', 'subscriptions', 'subscription.versioned', '', 0, 1714435200000000, 1704067200000000, 1714435200000000, 6, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1704067200000000, NULL, 'ada', 0, NULL, NULL, NULL, NULL, NULL, NULL, '{}', 'application/json', NULL, 1, 0, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2fc63-96ca-7627-8841-fa05d3478118', 'subscriptions', 'subscription.unversioned', '', 0, 1714435200000000, 1704067200000000, 1714435200000000, 6, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1704067200000000, NULL, 'ada', 0, NULL, NULL, NULL, NULL, NULL, NULL, '{}', 'application/json', NULL, 1, 0, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2fc63-987f-7540-a5d3-e5ac79a3d278', 'gaps', 'gaps', '', 0, 1714478400000000, 1714435200000000, 1714478400000000, 1, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1714435200000000, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{}', 'application/json', NULL, 1, 0, 4, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2fc63-98f7-77c3-848f-452e4a3e8679', 'pages', 'page', '', 0, 1717027200000000, 1714435200000000, 1717027200000000, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1717027200000000, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL, NULL, '{"number":20}', 'application/json', '{"correlation-id":"01a2fc63-98f1-7165-a52e-95766fa2c970"}', 1, 0, 1, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2fc63-98f7-77c3-848f-452e4a3e867a', 'pages', 'page', '', 0, 1717027200000000, 1714435200000000, 1717027200000000, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1717027200000000, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL, NULL, '{"number":21}', 'application/json', '{"correlation-id":"01a2fc63-98f1-7165-a52e-95766fa2c970"}', 1, 0, 1, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('018f2c4d-1400-717f-8148-4cb41dc63a48', 'cancels', 'acemq.wake', '', 0, 1714435200000000, 1714435200000001, 1714435200000000, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 5, NULL, 1, NULL, NULL, NULL, NULL, NULL, NULL, 1714435200000000, NULL, NULL, NULL, NULL, '["01a2fc63-98f7-77c3-848f-452e4a3e8679","01a2fc63-98f7-77c3-848f-452e4a3e867a"]', 1, NULL, NULL, NULL, '{"job_id":"01a2fc63-98f1-7165-a52e-95766fa2c970","signal":"acemq.jobs 8c87f8ac69f5ae50c0617f61","number":0}', 'application/json', NULL, 1, -2, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2fc63-99b3-7b2d-bf31-c8741f9ac2f5', 'cancels', 'acemq.cancel', '', -100, 1714435200000000, 1714435200000000, 1714435200000000, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1000, NULL, 1, NULL, NULL, NULL, NULL, NULL, NULL, 1714435200000000, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"job_id":"01a2fc63-98f1-7165-a52e-95766fa2c970","actor":{"by":"ben","via":"code","request":null},"note":""}', 'application/json', NULL, 1, 0, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2fc63-99c9-7a83-93cc-9c1f0964bca1', 'invoices', 'loose', '', 0, 2030054400000000, 1714435200000000, 2030054400000000, 1, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1714435200000000, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{}', 'application/json', NULL, 1, 0, 4, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2fc63-9b3d-7cf7-85c9-dee969979f47', 'questions', 'ask', '', 0, 1714435200000000, 1714435200000000, 1714435200000000, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1714435200000000, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{}', 'application/json', '{"acemq-cost":"5000","acemq-group":"costly"}', 1, 0, 0, NULL, NULL, 1078760863776025199);
INSERT INTO public.acemq_jobs VALUES ('01a2fc63-9b41-7034-b766-fadf041daeeb', 'questions', 'ask', '', 0, 1714435200000000, 1714435200000000, 1714435200000000, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1714435200000000, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{}', 'application/json', '{"acemq-cost":"5000","acemq-group-rate":"5000/60.0","acemq-group":"large"}', 1, 0, 0, NULL, NULL, 728792133309772703);
INSERT INTO public.acemq_jobs VALUES ('01a2fc63-9b41-7b89-babb-f1020d0314ec', 'questions', 'ask', '', 0, 1714435800000000, 1714435200000000, 1714435200000000, 1, 1, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, 'throttled', 'throttled; try again after 0:10:00', NULL, NULL, 1714435200000000, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{}', 'application/json', '{"acemq-group":"throttled"}', 1, 0, 2, NULL, NULL, 2098440966289848335);
INSERT INTO public.acemq_jobs VALUES ('01a2fc63-a2fe-719e-8e68-ed337f32e0a2', 'confirmations', 'confirm', '', 0, 1799530717965978, 1799530717965978, 1799530717965978, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 5, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799530717965978, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"name":"confirmation"}', 'application/json', NULL, 1, 0, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2fc63-8ff2-7b94-98e5-623686652209', 'payments', 'pay', '', 0, 1799530713148554, 1799530713074868, 1799530713074868, 129220453, 2, 0, 'vm:6946:0f72f446', 1799530713155437, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, 'transient', 'the carrier is away', NULL, NULL, 1799530713074868, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{}', 'application/json', NULL, 1, 1799530713157803, 'transient', 'ConnectionError', 'the carrier is away', '  Traceback (most recent call last):
    File "/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', '30a9d5514661b118', 0, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2fc63-908e-7445-b19a-9d5286747bee', 'fulfilments', 'fulfil', '', 0, 1799530713232942, 1799530713232942, 1799530713232942, 129220453, 1, 0, 'vm:6946:57a7e2f8', 1799530713266327, NULL, NULL, NULL, NULL, 1, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799530713232942, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{}', 'application/json', NULL, 1, 1799530713293062, 'transient', 'ConnectionError', 'the carrier is away; a requeue does not repeat the failed step ''ship'', as the code has gone on since. If that work is still needed, requeue with --repeat-step ship, or in Python with repeat_step=''ship''', '  Traceback (most recent call last):
    File "/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py", line 49, in fulfil
      await job.step("ship", self.do, "ship", retry=TWICE)
    File "/tmp/acemq-fxina1e0/acemq/jobs/tasks/context.py", line 301, in step
      return await self._run.steps.run(name, partial(call, *args, **kwargs), retry)
             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-fxina1e0/acemq/jobs/worker/workflow/workflow.py", line 50, in run
      return self._result_of(await self._guarded(step, partial(self._step, step)))
             ~~~~~~~~~~~~~~~^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-fxina1e0/acemq/jobs/worker/workflow/workflow.py", line 58, in _result_of
      return step.unwrap()
             ~~~~~~~~~~~^^
    File "/tmp/acemq-fxina1e0/acemq/jobs/worker/workflow/steps.py", line 73, in unwrap
      raise self.error
    File "/tmp/acemq-fxina1e0/acemq/jobs/worker/workflow/steps.py", line 318, in _call
      returned = await self.guards.around(step, returned)
                 ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-fxina1e0/acemq/jobs/worker/guards/step_guards.py", line 116, in _around
      value = await call
              ^^^^^^^^^^
    File "/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', 'f3286239dd3e7be2', 0, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2fc63-910a-79cd-8d34-59cc4f34261f', 'sagas', 'saga.place', '', 0, 1799530713357072, 1799530713357072, 1799530713357072, 129220453, 1, 0, 'vm:6946:40743a93', 1799530713388121, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL, NULL, NULL, NULL, NULL, NULL, 1799530713357072, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"release"}', 'application/json', '{"acemq-saga":"1"}', 1, 1799530713407437, 'cancelled', 'compensated: FatalError', 'step ''book'' failed: no courier', '  Traceback (most recent call last):
    File "/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py", line 66, in refuse
      raise FatalError("no courier")
  acemq.errors.FatalError: no courier', 'dc4d41e1b7eb5cb6', 0, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2fc63-910d-7a73-8724-ed22bc794bba', 'sagas', 'saga.place', '', 0, 1799530713357785, 1799530713357785, 1799530713357785, 129220453, 1, 0, 'vm:6946:40743a93', 1799530713388121, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL, NULL, NULL, NULL, NULL, NULL, 1799530713357785, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"refund"}', 'application/json', '{"acemq-saga":"1"}', 1, 1799530713407437, 'fatal', 'unresolved: FatalError', '''reserve'' could not be undone: the bank refuses (the saga ended with FatalError: step ''book'' failed: no courier)', '  Traceback (most recent call last):
    File "/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py", line 63, in undo
      await self.do(undoing)
    File "/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  acemq.errors.FatalError: the bank refuses', 'half-done', 0, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2fc63-98a0-731d-aa1e-557024738ec0', 'gaps', 'page', '', 0, 1714435200000000, 1714435200000000, 1714435200000000, 1, 1, 0, 'vm:6946:f2bd0f31', 1714435200000000, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1714435200000000, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"number":1}', 'application/json', '{"correlation-id":"01a2fc63-987f-7540-a5d3-e5ac79a3d278"}', 1, 1714435200000000, 'fatal', 'FatalError', 'unreadable', '  Traceback (most recent call last):
    File "/tmp/acemq-fxina1e0/tests/stored/programs/workflows.py", line 94, in page
      raise FatalError("unreadable")
  acemq.errors.FatalError: unreadable', '4691442cf426e770', 0, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2fc63-98f0-74a3-b5c9-38a406017e08', 'documents', 'late', '', 0, 1714478400000000, 1714435200000000, 1714478400000000, 1, 0, 0, NULL, NULL, 1714435200000000, 'amy', 'mistake', NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1714435200000000, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"first":10}', 'application/json', NULL, 1, 1714435200000000, 'cancelled', NULL, NULL, NULL, NULL, 0, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2fc63-9936-717b-9fd9-17717d9aea26', 'pages', 'page', '', 0, 1717027200000000, 1714435200000000, 1717027200000000, 0, 0, 0, NULL, NULL, 1714435200000000, 'amy', 'with its parent 01a2fc63-98f0-74a3-b5c9-38a406017e08: mistake', NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1717027200000000, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL, NULL, '{"number":10}', 'application/json', '{"correlation-id":"01a2fc63-98f0-74a3-b5c9-38a406017e08"}', 1, 1714435200000000, 'cancelled', NULL, NULL, NULL, NULL, 0, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2fc63-9936-717b-9fd9-17717d9aea27', 'pages', 'page', '', 0, 1717027200000000, 1714435200000000, 1717027200000000, 0, 0, 0, NULL, NULL, 1714435200000000, 'amy', 'with its parent 01a2fc63-98f0-74a3-b5c9-38a406017e08: mistake', NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1717027200000000, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL, NULL, '{"number":11}', 'application/json', '{"correlation-id":"01a2fc63-98f0-74a3-b5c9-38a406017e08"}', 1, 1714435200000000, 'cancelled', NULL, NULL, NULL, NULL, 0, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2fc63-98f1-7165-a52e-95766fa2c970', 'cancels', 'late', '', 0, 1714478400000000, 1714435200000000, 1714478400000000, 1, 0, 0, NULL, NULL, 1714435200000000, 'ben', NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1714435200000000, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"first":20}', 'application/json', NULL, 1, 1714435200000000, 'cancelled', NULL, NULL, NULL, NULL, 0, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2fc63-99cc-7c8f-b8a6-dc4b990a90c5', 'invoices', 'converted', '', 0, 1714435200000000, 1714435200000000, 1714435200000000, 1, 1, 0, 'vm:6946:18154735', 1714435200000000, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1714435200000000, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{}', 'application/json', NULL, 1, 1714435200000000, 'unreadable', 'UnreadableResultError', 'the result of step ''quote'' changes when it is decoded: `result.cents` would arrive with another value; its class converts it at each reading, so convert it before you make the object', '', 'dbe4bff59cfd5e4e', 0, NULL, NULL);
INSERT INTO public.acemq_jobs_done VALUES ('01a2fc63-8fb7-7992-8eba-3c3e70a3c06f', 'results', 'echo', '', 0, 4953130712915378, 4953130712915378, 4953130712915378, 1, 1, 0, 'vm:6946:84ceb221', 4953130712915378, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 4953130712915378, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"Zoë €"}', 'application/json', NULL, 1, 4953130712915378, 0, 'succeeded', NULL);
INSERT INTO public.acemq_jobs_done VALUES ('01a2fc63-8fee-76ce-85e4-9936ef98ebec', 'words', 'echo', '', 0, 1799530713073699, 1799530713073699, 1799530713073699, 129220452, 1, 0, 'vm:6946:72475c8f', 1799530713112583, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799530713073699, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"done"}', 'application/json', NULL, 1, 1799530713114724, 2141, 'succeeded', NULL);
INSERT INTO public.acemq_jobs_done VALUES ('01a2fc63-98a0-731d-aa1e-557024738ebf', 'gaps', 'page', '', 0, 1714435200000000, 1714435200000000, 1714435200000000, 1, 1, 0, 'vm:6946:f2bd0f31', 1714435200000000, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1714435200000000, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"number":0}', 'application/json', '{"correlation-id":"01a2fc63-987f-7540-a5d3-e5ac79a3d278"}', 1, 1714435200000000, 0, 'succeeded', NULL);
INSERT INTO public.acemq_jobs_done VALUES ('01a2fc63-98a0-731d-aa1e-557024738ec1', 'gaps', 'page', '', 0, 1714435200000000, 1714435200000000, 1714435200000000, 1, 1, 0, 'vm:6946:f2bd0f31', 1714435200000000, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1714435200000000, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"number":2}', 'application/json', '{"correlation-id":"01a2fc63-987f-7540-a5d3-e5ac79a3d278"}', 1, 1714435200000000, 0, 'succeeded', NULL);
INSERT INTO public.acemq_jobs_done VALUES ('01a2fc63-9967-7b4c-8682-6a57e772d19e', 'documents', 'acemq.cancel', '', -100, 1714435200000000, 1714435200000000, 1714435200000000, 1, 1, 0, 'vm:6946:157d798d', 1714435200000000, NULL, NULL, NULL, NULL, 1000, NULL, 1, NULL, NULL, NULL, NULL, NULL, NULL, 1714435200000000, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"job_id":"01a2fc63-98f0-74a3-b5c9-38a406017e08","actor":{"by":"amy","via":"code","request":null},"note":"mistake"}', 'application/json', NULL, 1, 1714435200000000, 0, 'succeeded', NULL);
INSERT INTO public.acemq_jobs_done VALUES ('018f2c4d-1400-7353-8031-131bdb446e47', 'documents', 'acemq.wake', '', 0, 1714435200000000, 1714435200000001, 1714435200000000, 1, 1, 0, 'vm:6946:157d798d', 1714435200000000, NULL, NULL, NULL, NULL, 5, NULL, 1, NULL, NULL, NULL, NULL, NULL, NULL, 1714435200000000, NULL, NULL, NULL, NULL, '["01a2fc63-9936-717b-9fd9-17717d9aea26","01a2fc63-9936-717b-9fd9-17717d9aea27"]', 1, NULL, NULL, NULL, '{"job_id":"01a2fc63-98f0-74a3-b5c9-38a406017e08","signal":"acemq.jobs 8c87f8ac69f5ae50c0617f61","number":0}', 'application/json', NULL, 1, 1714435200000000, 0, 'succeeded', NULL);
INSERT INTO public.acemq_jobs_done VALUES ('01a2fc63-9b3d-7cf7-85c9-dee969979f46', 'questions', 'ask', '', 0, 1714435200000000, 1714435200000000, 1714435200000000, 1, 1, 0, 'vm:6946:9150530c', 1714435200000000, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1714435200000000, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{}', 'application/json', '{"acemq-cost":"5000","acemq-group":"costly"}', 1, 1714435200000000, 0, 'succeeded', NULL);
INSERT INTO public.acemq_jobs_done VALUES ('01a2fc63-9b41-7034-b766-fadf041daeea', 'questions', 'ask', '', 0, 1714435200000000, 1714435200000000, 1714435200000000, 1, 1, 0, 'vm:6946:9150530c', 1714435200000000, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1714435200000000, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{}', 'application/json', '{"acemq-cost":"5000","acemq-group-rate":"5000/60.0","acemq-group":"large"}', 1, 1714435200000000, 0, 'succeeded', NULL);
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (1, 1, 0, 0, 1799530711587702, 0, NULL, 1799530711587702, NULL, 'events', 'order.placed', '{"x-acemq-id":"o-1","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"o-1","x-acemq-attempt":1,"x-acemq-first-seen":1799530711579,"x-acemq-origin":"acemq@vm","client":"Zo\u00eb \u20ac \ud83d\ude00","number":1}', '{"type":"application/json","ordering_key":"f\u00fcr"}', '\xac010022626f756e6422');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (2, 1, 0, 0, 1799530711597822, 0, NULL, 1799530711597822, NULL, '', 'orders', '{"x-acemq-id":"o-large","x-acemq-type":"orders","x-acemq-version":1,"x-acemq-correlation":"o-large","x-acemq-attempt":1,"x-acemq-first-seen":1799530711588,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac010165663464393363332d616335642d346534382d613561652d363630323365633963333339');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (3, 4, 0, 0, 1799530711599489, 0, NULL, 1799530711599489, NULL, '', 'urgent', '{"x-acemq-id":"966ff4ff-9f6b-477b-8311-411767c19fb4","x-acemq-type":"urgent","x-acemq-version":1,"x-acemq-correlation":"966ff4ff-9f6b-477b-8311-411767c19fb4","x-acemq-attempt":1,"x-acemq-first-seen":1799530711598,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac0100226e6f726d616c22');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (4, 3, 0, 0, 1799530711600395, 0, NULL, 1799530711600395, NULL, '', 'urgent.high', '{"x-acemq-id":"e73feb86-e228-4a67-8f1e-76d8f2e97077","x-acemq-type":"urgent","x-acemq-version":1,"x-acemq-correlation":"e73feb86-e228-4a67-8f1e-76d8f2e97077","x-acemq-attempt":1,"x-acemq-first-seen":1799530711599,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac0100226869676822');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (5, 5, 2, 0, 1799530712601115, 0, NULL, 1799530711601115, NULL, '', 'later', '{"x-acemq-id":"ea32c424-dcfe-4ff4-99d7-f051b2ce63bd","x-acemq-type":"later","x-acemq-version":1,"x-acemq-correlation":"ea32c424-dcfe-4ff4-99d7-f051b2ce63bd","x-acemq-attempt":1,"x-acemq-first-seen":1799530712600,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac01002264756522');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (6, 5, 2, 0, 4953130711601849, 0, NULL, 1799530711601849, NULL, '', 'later', '{"x-acemq-id":"a28aa63f-f8e9-40ba-bbee-4f3baf822579","x-acemq-type":"later","x-acemq-version":1,"x-acemq-correlation":"a28aa63f-f8e9-40ba-bbee-4f3baf822579","x-acemq-attempt":1,"x-acemq-first-seen":4953130711601,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac0100226e6576657222');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (8, 6, 2, 0, 1799530712654674, 1, NULL, 1799530711644527, NULL, '', 'failing', '{"x-acemq-id":"6e88827d-f6b9-43fc-9378-6effe7f31d8b","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"6e88827d-f6b9-43fc-9378-6effe7f31d8b","x-acemq-attempt":2,"x-acemq-first-seen":1799530711639,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\x227265747269656422');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (11, 7, 0, 0, 1799530711655129, 0, NULL, 1799530711655129, NULL, '', 'failing.dlq', '{"x-acemq-id":"fbcc9f25-9e32-485e-8c09-dd9d0d3dcdb4","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"fbcc9f25-9e32-485e-8c09-dd9d0d3dcdb4","x-acemq-attempt":1,"x-acemq-first-seen":1799530711645,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no such customer","x-acemq-failed-queue":"failing","x-acemq-failed-at":1799530711653,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm"}', '{"type":"application/json"}', '\x2272656a656374656422');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (12, 8, 0, 0, 1799530711655129, 0, NULL, 1799530711655129, NULL, '', 'failing.parked', '{"x-acemq-id":"426ca5d3-ce17-489d-bf64-c6da96d496a0","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"426ca5d3-ce17-489d-bf64-c6da96d496a0","x-acemq-attempt":1,"x-acemq-first-seen":1799530711645,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: look at it","x-acemq-failed-queue":"failing","x-acemq-failed-at":1799530711653,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm"}', '{"type":"application/json"}', '\x227061726b656422');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (13, 9, 0, 0, 1799530711718030, 0, NULL, 1799530711718030, NULL, '', 'ledger.0', '{"x-acemq-id":"0b3fc78b-e1bf-42c7-9089-8fdc329120e0","x-acemq-type":"ledger.0","x-acemq-version":1,"x-acemq-correlation":"0b3fc78b-e1bf-42c7-9089-8fdc329120e0","x-acemq-attempt":1,"x-acemq-first-seen":1799530711710,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"rgEBawzzNrT/jC8S1qJWX+tgt7vKbeZaDIcTgbFm6Pc4P96yZVURVBlc74fa85alNA==","x-acemq-mandatory":true}', '{"type":"application/vnd.acemq.encrypted"}', '\xae01016b423617e6ed77ae01a4da8e3452d940d0041f0712b0ea2d700371b1ded3');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (14, 9, 0, 0, 1799530711725981, 0, NULL, 1799530711725981, NULL, '', 'ledger.0', '{"x-acemq-id":"97e85053-82f3-495a-9d73-71dc6c29618f","x-acemq-type":"ledger.0","x-acemq-version":1,"x-acemq-correlation":"97e85053-82f3-495a-9d73-71dc6c29618f","x-acemq-attempt":1,"x-acemq-first-seen":1799530711719,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"rgEBaxxx+OzNh6K3eaNFX/VyRYSlaeqBZ1C90mDPDMkhFMn0nUb+c6PKNZSSaPmO9w==","x-acemq-mandatory":true}', '{"type":"application/vnd.acemq.encrypted"}', '\xae01016b2b2a7287292def9870731d93918d8d4e1d8705f7449ee46baf8689f46b');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (16, 11, 0, 0, 1799530711780611, 0, NULL, 1799530711780611, NULL, '', 'sums.b', '{"x-acemq-id":"a6d3609e-28a1-4833-968b-3ee77f36447b","x-acemq-type":"sums","x-acemq-version":1,"x-acemq-correlation":"a6d3609e-28a1-4833-968b-3ee77f36447b","x-acemq-attempt":1,"x-acemq-first-seen":1799530711763,"x-acemq-origin":"acemq@vm","x-acemq-route":"a,b","x-acemq-route-position":1,"x-acemq-route-id":"60706c85-c570-4209-936e-9db7db668c91"}', '{"type":"application/json"}', '\x32');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (18, 14, 1, 0, 1799530742676420, 1, NULL, 1799530712492745, '5effd181-c834-43a9/3', '', 'journal.0', '{"x-acemq-id":"3d122446-65aa-4cd0-810f-bc073312d3c9","x-acemq-type":"journal.0","x-acemq-version":1,"x-acemq-correlation":"3d122446-65aa-4cd0-810f-bc073312d3c9","x-acemq-attempt":1,"x-acemq-first-seen":1799530712486,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"journal:943263163","x-acemq-mandatory":true,"x-acemq-key":"ada"}', '{"type":"application/json"}', '\x32');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (17, 14, 1, 0, 1799530742676420, 7, NULL, 1799530712486444, '5effd181-c834-43a9/3', '', 'journal.0', '{"x-acemq-id":"7629caca-5ba6-4824-b629-a76b251e1fb3","x-acemq-type":"journal.0","x-acemq-version":1,"x-acemq-correlation":"7629caca-5ba6-4824-b629-a76b251e1fb3","x-acemq-attempt":1,"x-acemq-first-seen":1799530712477,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"journal:943263163","x-acemq-mandatory":true,"x-acemq-key":"ada"}', '{"type":"application/json"}', '\x31');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (19, 17, 0, 0, 1799530712680622, 0, NULL, 1799530712680622, NULL, '', 'journal.0.head', '{"x-acemq-end-of-head":true,"x-acemq-orderly-stop":true,"x-acemq-crashes":3}', '{"id":"23026acd-638c-4886-8e66-2b3c4baaf41f"}', '\x');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (35, 35, 0, 0, 1799530713881712, 0, NULL, 1799530713881712, NULL, '', 'refunds.dlq', '{"x-acemq-id":"rejected","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1799530713860,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no credit","x-acemq-failed-queue":"refunds","x-acemq-failed-at":1799530713879,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm","acemq-refusals":1,"x-acemq-failed-doubt":"1799530713879 notice notices"}', '{"type":"application/json","ordering_key":"ada"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (37, 36, 0, 0, 1799530713891818, 0, NULL, 1799530713891818, NULL, '', 'refunds.parked', '{"x-acemq-id":"parked","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1799530713869,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: odd","x-acemq-failed-queue":"refunds","x-acemq-failed-at":1799530713890,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}', '{"type":"application/json","ordering_key":"ada"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (38, 34, 0, 0, 1799530713894176, 0, NULL, 1799530713894176, NULL, '', 'notices', '{"x-acemq-id":"2c21f052-acd1-4c61-b413-f46f068d9263","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1799530713886,"x-acemq-origin":"acemq@vm","x-acemq-causation":"parked","x-acemq-notice":"{\"x-acemq-error\":\"the handler parked it: odd\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799530713886,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (40, 34, 0, 0, 1799530713897919, 0, NULL, 1799530713897919, NULL, '', 'notices', '{"x-acemq-id":"9443d64a-e03e-432e-894b-4c2cabe87cbb","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1799530713892,"x-acemq-origin":"acemq@vm","x-acemq-causation":"failed","x-acemq-notice":"{\"x-acemq-error\":\"exhausted 1 attempt: no reason given\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799530713892,\"x-acemq-failed-as\":\"exhausted\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (21, 23, 0, 0, 1799530712736624, 0, NULL, 1799530712736624, NULL, '', 'fees.mail.parked', '{"x-acemq-id":"facbafa3-2cbb-4368-a9a2-c033ad9b66cf","x-acemq-type":"fees","x-acemq-version":1,"x-acemq-correlation":"facbafa3-2cbb-4368-a9a2-c033ad9b66cf","x-acemq-attempt":1,"x-acemq-first-seen":1799530712721,"x-acemq-origin":"acemq@vm","x-acemq-route":"charge,mail","x-acemq-route-position":1,"x-acemq-route-id":"27a2eadd-031d-4f14-b669-66323842440f","x-acemq-error":"the step in fees.charge has run, but its result would change: dict is not sent, because `dict[\u2026]` is Decimal, and would arrive as text; annotate it, as in dict[int, Decimal], or pass its JSON form: str(value), model_dump(mode=\"json\") or msgspec.to_builtins(value, str_keys=True)","x-acemq-failed-at":1799530712730,"x-acemq-failed-as":"parked","x-acemq-failed-doubt":"1799530712730 result","x-acemq-failed-queue":"fees.mail"}', '{"type":"application/json"}', '\x7b22666565223a22302e3330227d');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (23, 25, 0, 0, 1799530712889850, 0, NULL, 1799530712889850, NULL, 'secrets', 'any', '{"x-acemq-id":"secret-1","x-acemq-type":"any","x-acemq-version":1,"x-acemq-correlation":"secret-1","x-acemq-attempt":1,"x-acemq-first-seen":1799530712880,"x-acemq-origin":"acemq@vm"}', '{"type":"application/vnd.acemq.encrypted"}', '\xae01016bde92144987fc6ea98893aa6991917c55c0ebd406e4a307d253e682269f457051eb79ab1dd9e1');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (28, 31, 0, 0, 1799530713717809, 0, NULL, 1799530713717809, NULL, '', 'pay.dlq', '{"x-acemq-id":"rejected","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no credit","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799530713717,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (29, 32, 0, 0, 1799530713720804, 0, NULL, 1799530713720804, NULL, '', 'pay.parked', '{"x-acemq-id":"parked","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: odd","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799530713720,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (30, 31, 0, 0, 1799530713722842, 0, NULL, 1799530713722842, NULL, '', 'pay.dlq', '{"x-acemq-id":"failed","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"exhausted 1 attempt: no reason given","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799530713722,"x-acemq-failed-as":"exhausted","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (36, 34, 0, 0, 1799530713885515, 0, NULL, 1799530713885515, NULL, '', 'notices', '{"x-acemq-id":"ec65d0c8-e4c1-4cb8-8612-0e9e79e3fe4b","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1799530713874,"x-acemq-origin":"acemq@vm","x-acemq-causation":"rejected","x-acemq-notice":"{\"x-acemq-error\":\"the handler rejected it: no credit\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799530713874,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (39, 35, 0, 0, 1799530713896170, 0, NULL, 1799530713896170, NULL, '', 'refunds.dlq', '{"x-acemq-id":"failed","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1799530713876,"x-acemq-origin":"acemq@vm","x-acemq-error":"exhausted 1 attempt: no reason given","x-acemq-failed-queue":"refunds","x-acemq-failed-at":1799530713894,"x-acemq-failed-as":"exhausted","x-acemq-failed-by":"acemq@vm","acemq-refusals":1,"x-acemq-failed-doubt":"1799530713894 notice notices"}', '{"type":"application/json","ordering_key":"ada"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (49, 42, 0, 0, 1799530714385195, 0, NULL, 1799530714385195, NULL, '', 'archive.parked', '{"x-acemq-id":"parked","x-acemq-type":"entry","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1704067200000,"x-acemq-origin":"acemq@vm","x-acemq-error":"it may be a duplicate: it is older than the claims that its queue still has, so the work may be done. If the work is done, purge or skip it. Otherwise replay or resume it with force. To let messages wait longer, raise max_wait of the inbox","x-acemq-failed-queue":"archive","x-acemq-failed-at":1799530714384,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm","x-acemq-failed-doubt":"1799530714384 age"}', '{"type":"application/json"}', '\x227061726b656422');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (51, 40, 0, 0, 1799530714466695, 0, NULL, 1799530714466695, NULL, '', 'archive', '{"x-acemq-id":"forced","x-acemq-type":"entry","x-acemq-version":1,"x-acemq-correlation":"forced","x-acemq-attempt":1,"x-acemq-first-seen":1704067200000,"x-acemq-origin":"acemq@vm","acemq-replayed-from":"archive.parked","acemq-replayed-at":"2027-01-09T21:38:34Z","acemq-replay-count":1,"x-acemq-forced-at":1799530714460}', '{"type":"application/json"}', '\x22666f7263656422');
INSERT INTO public.acemq_meta VALUES ('schema', '1');
INSERT INTO public.acemq_meta VALUES ('declared:5effd181-c834-43a9', '1799530712679147:98276ba9:9be6bef9-edf2-4d61-98a8-8c7cf38d6a98');
INSERT INTO public.acemq_meta VALUES ('topology', '98276ba9:49076622169');
INSERT INTO public.acemq_outbox VALUES (1, 'ec65d0c8-e4c1-4cb8-8612-0e9e79e3fe4b', NULL, '', 'notices', '\x35', 'application/json', '{"x-acemq-id":"ec65d0c8-e4c1-4cb8-8612-0e9e79e3fe4b","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1799530713874,"x-acemq-origin":"acemq@vm","x-acemq-causation":"rejected","x-acemq-notice":"{\"x-acemq-error\":\"the handler rejected it: no credit\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799530713874,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}', 1799530713877, 0, NULL, NULL, NULL, 356325457, 1799530713892);
INSERT INTO public.acemq_outbox VALUES (2, '2c21f052-acd1-4c61-b413-f46f068d9263', NULL, '', 'notices', '\x35', 'application/json', '{"x-acemq-id":"2c21f052-acd1-4c61-b413-f46f068d9263","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1799530713886,"x-acemq-origin":"acemq@vm","x-acemq-causation":"parked","x-acemq-notice":"{\"x-acemq-error\":\"the handler parked it: odd\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799530713886,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}', 1799530713890, 0, NULL, NULL, NULL, 279351170, 1799530713896);
INSERT INTO public.acemq_outbox VALUES (3, '9443d64a-e03e-432e-894b-4c2cabe87cbb', NULL, '', 'notices', '\x35', 'application/json', '{"x-acemq-id":"9443d64a-e03e-432e-894b-4c2cabe87cbb","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1799530713892,"x-acemq-origin":"acemq@vm","x-acemq-causation":"failed","x-acemq-notice":"{\"x-acemq-error\":\"exhausted 1 attempt: no reason given\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799530713892,\"x-acemq-failed-as\":\"exhausted\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}', 1799530713893, 0, NULL, NULL, NULL, 530493041, 1799530713949);
INSERT INTO public.acemq_outbox VALUES (5, 'r-1', 'ada', '', 'records', '\x31', 'application/json', '{"x-acemq-id":"r-1","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-1","x-acemq-attempt":1,"x-acemq-first-seen":1799530714627}', 1799530714627, 0, NULL, NULL, NULL, 0, NULL);
INSERT INTO public.acemq_outbox VALUES (6, 'r-2', 'ada', '', 'records', '\x32', 'application/json', '{"x-acemq-id":"r-2","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-2","x-acemq-attempt":1,"x-acemq-first-seen":1799530714628}', 1799530714628, 0, NULL, NULL, NULL, 0, NULL);
INSERT INTO public.acemq_outbox VALUES (4, 'r-0', 'ada', '', 'records', '\x30', 'application/json', '{"x-acemq-id":"r-0","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-0","x-acemq-attempt":1,"x-acemq-first-seen":1799530714624}', 1799530714624, 0, NULL, NULL, NULL, 430593484, 1799530714641);
INSERT INTO public.acemq_outbox VALUES (7, 'c85bb1f8-f2f0-4ee8-bcaa-a4554509ac65', NULL, '', 'hops.b', '\x38', 'application/json', '{"x-acemq-id":"h-1","x-acemq-type":"hops","x-acemq-version":1,"x-acemq-correlation":"h-1","x-acemq-attempt":1,"x-acemq-first-seen":1799530714681,"x-acemq-origin":"acemq@vm","x-acemq-route":"a,b","x-acemq-route-position":1,"x-acemq-route-id":"cc4f6890-eb0d-4d58-b9f7-c12784936a4e"}', 1799530714703, 0, NULL, NULL, NULL, 0, NULL);
INSERT INTO public.acemq_outbox VALUES (8, '04634845-0cd3-4b25-8c97-51c7113ed458', 'ada', '', 'vaults.3', '\xae01016b596670c0bbe7bb3fe7c3b67043b2762b6d7a680d977215964ffd69aecfebc8970e', 'application/vnd.acemq.encrypted', '{"x-acemq-id":"04634845-0cd3-4b25-8c97-51c7113ed458","x-acemq-type":"vaults.3","x-acemq-version":1,"x-acemq-correlation":"04634845-0cd3-4b25-8c97-51c7113ed458","x-acemq-attempt":1,"x-acemq-first-seen":1799530714747,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"rgEBax2ihhYxzZyOVWQqh0stK8K39tY58p8+qceZQS+72LiETJI9eqWjGEncU+KTIw==","x-acemq-mandatory":true,"x-acemq-earlier-routing-key":{"$map":{"x-acemq-key-hash":"rgEBa2LRTtBcfCl26inHBl7G+rSbnEroFGtmC4RRmAr7LfIuM6/FfPGeHKs4cc6MgA==","x-acemq-mandatory":true,"x-acemq-partition-key":313287821,"routing key":"vaults.1","x-acemq-target":"ordered 4 313287821"}},"x-acemq-target":"ordered 4 943263163"}', 1799530714748, 0, NULL, NULL, NULL, 0, NULL);
INSERT INTO public.acemq_outbox VALUES (9, 'b0c5f8a1-c75a-468a-887f-3f08446576cf', 'bob', '', 'vaults.0', '\xae01016b712295795f64d87836a59dfd4c34eed03e7190ae73c06ae27847e8bbe328a0798f', 'application/vnd.acemq.encrypted', '{"x-acemq-id":"b0c5f8a1-c75a-468a-887f-3f08446576cf","x-acemq-type":"vaults.0","x-acemq-version":1,"x-acemq-correlation":"b0c5f8a1-c75a-468a-887f-3f08446576cf","x-acemq-attempt":1,"x-acemq-first-seen":1799530714754,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"rgEBa6kokqIVjRt2CeswOIqnbrqaRFv1kbKg94gnKz/iY8KAGhXTgSCNBujzBQQOqw==","x-acemq-mandatory":true,"x-acemq-earlier-routing-key":{"$map":{"x-acemq-key-hash":"rgEBa99dcr0CYSowwfvO6Omit+rWTrU2+S40jPkr4qbRxlavKhHjqzLpwNIlR5B5OA==","x-acemq-mandatory":true,"x-acemq-partition-key":99338958,"routing key":"vaults.2","x-acemq-target":"ordered 4 99338958"}},"x-acemq-target":"ordered 4 2261164244"}', 1799530714755, 0, NULL, NULL, NULL, 0, NULL);
INSERT INTO public.acemq_outbox VALUES (10, 'f2722fa2-1ea7-43f9-9858-a4ce788bd951', 'eve', '', 'vaults.1', '\xae01016b28af895bb03646720580c1db361aa1f275e44dc103b5e81f58da776f9789bcc23d', 'application/vnd.acemq.encrypted', '{"x-acemq-id":"f2722fa2-1ea7-43f9-9858-a4ce788bd951","x-acemq-type":"vaults.1","x-acemq-version":1,"x-acemq-correlation":"f2722fa2-1ea7-43f9-9858-a4ce788bd951","x-acemq-attempt":1,"x-acemq-first-seen":1799530714755,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"rgEBaxQH629ZJh/r72/q0mIvI0pJVyvxHaF2i63jpqLq483tbFeI1xfGBugRUr/lvg==","x-acemq-mandatory":true,"x-acemq-earlier-routing-key":{"$map":{"x-acemq-key-hash":"rgEBa0PEcU4bDnLE7AvjGTuXHzuk8QlzHwaRma9WDRMeW2fAaD53DX6X742E7Pec8g==","x-acemq-mandatory":true,"x-acemq-partition-key":576221780,"routing key":"vaults.0","x-acemq-target":"ordered 4 576221780"}},"x-acemq-target":"ordered 4 1537336773"}', 1799530714755, 0, NULL, NULL, NULL, 0, NULL);
INSERT INTO public.acemq_outbox VALUES (11, 'f9b99069-f13e-48b8-8966-04a4ef8a8c1d', 'zoë', '', 'vaults.0', '\xae01016b94175144a543792079a7d387e23a66c140a7aa2f3d583e71c328179ecae1765f6da0', 'application/vnd.acemq.encrypted', '{"x-acemq-id":"f9b99069-f13e-48b8-8966-04a4ef8a8c1d","x-acemq-type":"vaults.0","x-acemq-version":1,"x-acemq-correlation":"f9b99069-f13e-48b8-8966-04a4ef8a8c1d","x-acemq-attempt":1,"x-acemq-first-seen":1799530714755,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"rgEBazYbHdOHaOfF5Eu5VZ2oEeQAmGWMbnZRNfIswZvdrW3Ah84aldCoA2IqsPcD9g==","x-acemq-mandatory":true,"x-acemq-earlier-routing-key":{"$map":{"x-acemq-key-hash":"rgEBa1JSgIzy1oZJ8mZUb410aJEJVkRTUHjimlJmPR1zcoUYzV6JX5gQUHmybo5lFg==","x-acemq-mandatory":true,"x-acemq-partition-key":1047649164,"routing key":"vaults.0","x-acemq-target":"ordered 4 1047649164"}},"x-acemq-target":"ordered 4 1125401212"}', 1799530714755, 0, NULL, NULL, NULL, 0, NULL);
INSERT INTO public.acemq_outbox VALUES (12, 'event-1', NULL, '', 'webhooks', '\x35', 'application/json', '{"x-acemq-id":"event-1","x-acemq-type":"webhooks","x-acemq-version":1,"x-acemq-correlation":"event-1","x-acemq-attempt":1,"x-acemq-first-seen":1799530714780,"x-acemq-origin":"acemq@vm"}', 1799530714780, 0, NULL, NULL, NULL, 0, NULL);
INSERT INTO public.acemq_outbox VALUES (14, 'f1bd9333-3405-5d65-93e8-433c47edc47d', NULL, '', 'webhooks', '\x36', 'application/json', '{"x-acemq-id":"f1bd9333-3405-5d65-93e8-433c47edc47d","x-acemq-type":"webhooks","x-acemq-version":1,"x-acemq-correlation":"event-1","x-acemq-attempt":1,"x-acemq-first-seen":1799530714786,"x-acemq-origin":"acemq@vm"}', 1799530714786, 2147483647, 'may be a repeat: the outbox has message event-1 with another body or due time', NULL, NULL, 0, NULL);
INSERT INTO public.acemq_outbox VALUES (15, '0c71c2a7-29c0-4d5f-bf82-7068b3213561', 'bob', '', 'entries', '\x22656e74727922', 'application/json', '{"x-acemq-id":"0c71c2a7-29c0-4d5f-bf82-7068b3213561","x-acemq-type":"entries","x-acemq-version":1,"x-acemq-correlation":"0c71c2a7-29c0-4d5f-bf82-7068b3213561","x-acemq-attempt":1,"x-acemq-first-seen":1799530717946,"x-acemq-origin":"acemq@vm"}', 1799530717946, 0, NULL, NULL, NULL, 0, NULL);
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
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (14, 'journal.0', '{"ordered":true}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (15, 'journal.0.dlq', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (16, 'journal.0.parked', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (17, 'journal.0.head', '{}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (18, 'fees.charge', '{}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (19, 'fees.mail', '{}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (20, 'fees.charge.dlq', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (21, 'fees.charge.parked', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (22, 'fees.mail.dlq', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (23, 'fees.mail.parked', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (24, 'secret', '{"dead_letter":true}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (25, 'secret-copy', '{"dead_letter":true}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (26, 'secret.dlq', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (27, 'secret.parked', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (28, 'secret-copy.dlq', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (29, 'secret-copy.parked', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (30, 'pay', '{"dead_letter":true}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (31, 'pay.dlq', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (32, 'pay.parked', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (33, 'refunds', '{"dead_letter":true}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (34, 'notices', '{}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (35, 'refunds.dlq', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (36, 'refunds.parked', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (37, 'accounts.0', '{"ordered":true}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (38, 'accounts.0.dlq', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (39, 'accounts.0.parked', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (40, 'archive', '{"dead_letter":true}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (41, 'archive.dlq', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (42, 'archive.parked', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (43, 'volumes.0', '{"ordered":true}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (44, 'volumes.0.dlq', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (45, 'volumes.0.parked', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (46, 'records', '{}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (47, 'entries', '{}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (48, 'hops.a', '{}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (49, 'hops.b', '{}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (50, 'hops.a.dlq', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (51, 'hops.a.parked', '{"type":"classic"}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (52, 'vaults.3', '{"ordered":true}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (53, 'vaults.2', '{"ordered":true}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (54, 'vaults.1', '{"ordered":true}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (55, 'vaults.0', '{"ordered":true}');
INSERT INTO public.acemq_queue OVERRIDING SYSTEM VALUE VALUES (56, 'webhooks', '{}');
INSERT INTO public.acemq_schema_registry VALUES (1, 'orders', 1, 'avro', '{"type": "string"}', '38a346cadbd3820527bdd4c8fa746275ff6b6435dcb4a7c22e0b2c68bcfed961');
INSERT INTO public.acemq_stream_offsets VALUES ('search', 'audit', 41, 1799530714801);
SELECT pg_catalog.setval('public.acemq_held_seq_seq', 3, true);
SELECT pg_catalog.setval('public.acemq_message_seq_seq', 52, true);
SELECT pg_catalog.setval('public.acemq_outbox_seq_seq', 15, true);
SELECT pg_catalog.setval('public.acemq_queue_id_seq', 56, true);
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
