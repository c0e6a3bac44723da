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
INSERT INTO public.acemq_idempotency VALUES ('acemq: claims by message id alone', 'CONFIRMED', 0, NULL, 1799139234892, 9007199254740992);
INSERT INTO public.acemq_idempotency VALUES ('mails:mail-1', 'CONFIRMED', 1799139234903, NULL, 1799139234903, 4952739234905);
INSERT INTO public.acemq_idempotency VALUES ('running', 'CLAIMED', 1799139234914, NULL, 1799139234914, 4952739234914);
INSERT INTO public.acemq_idempotency VALUES ('acemq: claims by step alone', 'CONFIRMED', 0, NULL, 4953344034916, 9007199254740992);
INSERT INTO public.acemq_idempotency VALUES ('billing.check:bill-1', 'CONFIRMED', 1799139234957, NULL, 1799139234957, 4952739234959);
INSERT INTO public.acemq_idempotency VALUES ('check:bill-1', 'CONFIRMED', -1799139234957, NULL, 1799139234957, 4952739234959);
INSERT INTO public.acemq_idempotency VALUES ('billing.check:bill-2', 'CONFIRMED', 1799139234962, NULL, 1799139234962, 4952739234964);
INSERT INTO public.acemq_idempotency VALUES ('check:bill-2', 'CONFIRMED', -1799139234962, NULL, 1799139234963, 4952739234965);
INSERT INTO public.acemq_idempotency VALUES ('changes:change-1', 'CONFIRMED', 1799139235031, '\x5dc8b1a896057e2e023be534a9ba157f78ef07b290c10f0fd7a8624a6d9d020b', 1799139235031, 4952739235033);
INSERT INTO public.acemq_idempotency VALUES ('secret-1', 'CONFIRMED', 1799139235069, '\x73a4c324bf68a323f3bba0ec260d6d7eb2910e00a690773b3412a0adfad0d5f8', 1799139235069, 4952739235070);
INSERT INTO public.acemq_idempotency VALUES ('pay:accepted', 'CONFIRMED', 1799139237280, NULL, 1799139237280, 4952739237280);
INSERT INTO public.acemq_idempotency VALUES ('acemq: claims by stream alone', 'CONFIRMED', 0, NULL, 4953344037280, 9007199254740992);
INSERT INTO public.acemq_idempotency VALUES ('audit read by search/note:entry-1', 'CONFIRMED', 1799139237384, NULL, 1799139237384, 4952739237384);
INSERT INTO public.acemq_idempotency VALUES ('audit:entry-1', 'CONFIRMED', -1799139237384, NULL, 1799139237384, 4952739237384);
INSERT INTO public.acemq_idempotency VALUES ('audit read by search/note:entry-2', 'CONFIRMED', 1799139237388, NULL, 1799139237388, 4952739237388);
INSERT INTO public.acemq_idempotency VALUES ('audit:entry-2', 'CONFIRMED', -1799139237388, NULL, 1799139237389, 4952739237389);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-16c8-71dc-b869-d06d6eb21858', 127654542, 1, 1, 'vm:12176:703349e9', 1799139235672119, 1799139235708257, 'retried', 'transient', 'ConnectionError', 'the carrier is away', '  Traceback (most recent call last):
    File "/tmp/acemq-80a10149/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-80a10149/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', 1799139235708257);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-16c8-71dc-b869-d06d6eb21858', 127654543, 2, 1, 'vm:12176:703349e9', 1799139235725183, 1799139235732690, 'dead', 'transient', 'ConnectionError', 'the carrier is away', '  Traceback (most recent call last):
    File "/tmp/acemq-80a10149/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-80a10149/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', NULL);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-182a-702e-8c1d-9a608494be67', 127654543, 1, 1, 'vm:12176:f4cd6c58', 1799139235979451, 1799139236049677, 'dead', 'transient', 'ConnectionError', 'the carrier is away; a requeue does not repeat the failed step ''ship'', as the code has gone on since. If that work is still needed, enqueue a new job for it, and check the step''s own retry=', '  Traceback (most recent call last):
    File "/tmp/acemq-80a10149/tests/stored/programs/jobs.py", line 49, in fulfil
      await job.step("ship", self.do, "ship", retry=TWICE)
    File "/tmp/acemq-80a10149/acemq/jobs/context.py", line 278, in step
      return await self._run.steps.run(name, partial(call, *args, **kwargs), retry)
             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-80a10149/acemq/jobs/worker/workflow/workflow.py", line 53, in run
      return (await self._guarded(step, partial(self._step, step))).unwrap()
             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-80a10149/acemq/jobs/worker/workflow/steps.py", line 75, in unwrap
      raise self.error
    File "/tmp/acemq-80a10149/acemq/jobs/worker/workflow/steps.py", line 314, in _call
      returned = await returned
                 ^^^^^^^^^^^^^^
    File "/tmp/acemq-80a10149/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', NULL);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-1965-772e-9a94-7477878f7859', 127654545, 1, 1, 'vm:12176:0e232f0c', 1799139236311014, 1799139236374632, 'dead', 'cancelled', 'compensated: FatalError', 'step ''book'' failed: no courier', '  Traceback (most recent call last):
    File "/tmp/acemq-80a10149/tests/stored/programs/jobs.py", line 66, in refuse
      raise FatalError("no courier")
  acemq.errors.FatalError: no courier', NULL);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-196f-7f3c-a9e4-fd5a893b69b8', 127654545, 1, 1, 'vm:12176:0e232f0c', 1799139236311014, 1799139236374632, 'dead', 'fatal', 'unresolved: FatalError', '''reserve'' could not be undone: the bank refuses (the saga ended with FatalError: step ''book'' failed: no courier)', '  Traceback (most recent call last):
    File "/tmp/acemq-80a10149/tests/stored/programs/jobs.py", line 63, in undo
      await self.do(undoing)
    File "/tmp/acemq-80a10149/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  acemq.errors.FatalError: the bank refuses', NULL);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-1a80-7d23-b29f-4977041cea8b', 127654546, 1, 0, 'vm:12176:735f35c5', 1799139236594677, 1799139236822652, 'snoozed', NULL, NULL, 'waits for signal ''a''; waits for signal ''b''', NULL, 2114758436822652);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-1a8c-75d9-9333-fa9948832729', 127654546, 1, 0, 'vm:12176:735f35c5', 1799139236594677, 1799139236858533, 'snoozed', NULL, NULL, 'step ''flow'' waits for signal ''a''; waits for signal ''b''', NULL, 2114758436858533);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-1a80-7d23-b29f-4977041cea8b', 127654547, 1, 0, 'vm:12176:4cec5860', 1799139236956202, 1799139237013781, 'snoozed', NULL, NULL, 'waits for signal ''a''', NULL, 2114758437013781);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-1a8c-75d9-9333-fa9948832729', 127654547, 1, 0, 'vm:12176:4cec5860', 1799139236956202, 1799139237023985, 'snoozed', NULL, NULL, 'step ''flow'' waits for signal ''a''', NULL, 2114758437023985);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-1e34-7636-a61b-2fda32f9935d', 127654550, 1, 0, 'vm:12176:418748e1', 1799139237505792, 1799139237598248, 'snoozed', NULL, NULL, 'waits for signal ''go''', NULL, 2114758437598248);
INSERT INTO public.acemq_job_attempts VALUES ('01a2e50e-1e3c-72e5-84d8-2fa51e0e9842', 127654550, 1, 0, 'vm:12176:418748e1', 1799139237505792, 1799139237621047, 'snoozed', NULL, NULL, 'step ''refuse'' waits for signal ''go''', NULL, 2114758437621047);
INSERT INTO public.acemq_job_audit VALUES ('01799139235828920018-58e60e4bce3410', 1799139235822679, 'code', 'code', NULL, 'limit', 'words', NULL, 1, 0, NULL, '1000 per 60 s');
INSERT INTO public.acemq_job_audit VALUES ('01799139237118566583-e902f30cac84f5', 1799139237118795, 'code', 'code', NULL, 'cap_groups', 'groups', NULL, 1, 0, NULL, '1');
INSERT INTO public.acemq_job_dedupe_keys VALUES ('echo', 'key', '01a2e50e-17b4-72a5-bc88-5c19da91c131', 0, NULL);
INSERT INTO public.acemq_job_locks VALUES ('account', '01a2e50e-17c4-72be-b9de-700d592033f6');
INSERT INTO public.acemq_job_maintenance VALUES ('retention', 'vm:12176:f4cd6c58', 1799139716147949);
INSERT INTO public.acemq_job_meta VALUES ('installation', '979e1994-af32-4c68-9003-a7a3f720b1c0');
INSERT INTO public.acemq_job_meta VALUES ('version', '2');
INSERT INTO public.acemq_job_queues VALUES ('results', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('payments', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('words', NULL, 1000, 60000000, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('fulfilments', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('sagas', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('waiting', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_queues VALUES ('groups', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, 1);
INSERT INTO public.acemq_job_queues VALUES ('bookings', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL);
INSERT INTO public.acemq_job_results VALUES ('01a2e50e-1630-7a4d-91bb-1f8ce72ded59', 'echo', '{"result":"Zoë €"}', 'application/json', 4952825635096256);
INSERT INTO public.acemq_job_results VALUES ('01a2e50e-16bd-7427-82df-726a5623a304', 'echo', '{"result":"done"}', 'application/json', 1799225635673888);
INSERT INTO public.acemq_job_schedules VALUES ('yearly', '0 0 1 1 *', 'Europe/Paris', 'echo', 'reports', 0, '{"word":"report"}', 'application/json', 'latest', 86400000000, 60000000, 'skip', 'cluster', 86400000000, 1, 1, 'a9af636ea9371667e9a4e548282ccc8fc2f47e8a6dbff9eb45db0e60d625c36a', 1, NULL, NULL, '{"headers":{},"tags":[],"created_by":null,"max_attempts":2,"max_age":null,"retry_after_crash":false,"lock":null}');
INSERT INTO public.acemq_job_series VALUES (82545653, 'results', 'echo', 'succeeded', 4, 1, 0, 0);
INSERT INTO public.acemq_job_series VALUES (29985653, 'words', 'echo', 'succeeded', 2, 1, 37023, 37023);
INSERT INTO public.acemq_job_series VALUES (29985653, 'payments', 'pay', 'retried', 14, 1, 36138, 36138);
INSERT INTO public.acemq_job_series VALUES (29985653, 'payments', 'pay', 'dead', 14, 1, 7507, 7507);
INSERT INTO public.acemq_job_series VALUES (29985653, 'fulfilments', 'fulfil', 'dead', 6, 1, 70226, 70226);
INSERT INTO public.acemq_job_series VALUES (29985653, 'sagas', 'saga.place', 'dead', 8, 2, 127236, 63618);
INSERT INTO public.acemq_job_series VALUES (29985653, 'waiting', 'order', 'snoozed', 5, 1, 227975, 227975);
INSERT INTO public.acemq_job_series VALUES (29985653, 'waiting', 'saga.order', 'snoozed', 5, 1, 263856, 263856);
INSERT INTO public.acemq_job_series VALUES (29985653, 'waiting', 'order', 'snoozed', 7, 1, 57579, 57579);
INSERT INTO public.acemq_job_series VALUES (29985653, 'waiting', 'saga.order', 'snoozed', 7, 1, 67783, 67783);
INSERT INTO public.acemq_job_series VALUES (29985653, 'bookings', 'flow', 'snoozed', 15, 1, 92456, 92456);
INSERT INTO public.acemq_job_series VALUES (29985653, 'bookings', 'saga.pay', 'snoozed', 15, 1, 115255, 115255);
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-16c8-71dc-b869-d06d6eb21858', 'charge', '{"result":"charge"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-182a-702e-8c1d-9a608494be67', 'charge', '{"result":"charge"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-182a-702e-8c1d-9a608494be67', 'acemq.wait nap', '{"since":"2027-01-05T08:53:56.008874Z","until":"2027-01-05T08:53:56.008874Z","version":1}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-182a-702e-8c1d-9a608494be67', 'acemq.waited nap', 'null', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-182a-702e-8c1d-9a608494be67', 'acemq.notes 1', '[{"number":1,"kind":"retry","name":"ship","data":{"payload":"{\"fence\":127654543,\"failed_at\":\"2027-01-05T08:53:56.024778Z\",\"until\":\"2027-01-05T08:53:56.024778Z\",\"is_timeout\":false,\"period\":null,\"overdue\":\"P0D\"}","content_type":"application/json"},"error_type":"ConnectionError"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-182a-702e-8c1d-9a608494be67', 'acemq.notes 2', '[{"number":2,"kind":"failed","name":"ship","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ConnectionError\\\",\\\"builtins:OSError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"the carrier is away\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"the carrier is away\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ConnectionError"},{"number":3,"kind":"called","name":"alert","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-182a-702e-8c1d-9a608494be67', 'alert', '{"result":"alert"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1965-772e-9a94-7477878f7859', 'acemq.notes 1', '[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"reserve\",\"book\"]","content_type":"application/json"}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-196f-7f3c-a9e4-fd5a893b69b8', 'acemq.notes 1', '[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"reserve\",\"book\"]","content_type":"application/json"}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1965-772e-9a94-7477878f7859', '1. done reserve (attempt 1)', '{"result":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-196f-7f3c-a9e4-fd5a893b69b8', '1. done reserve (attempt 1)', '{"result":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1965-772e-9a94-7477878f7859', '2. failed book (attempt 1)', '{"result":{"error_type":"FatalError","text":"step ''book'' failed: no courier","fault":"dc4d41e1b7eb5cb6"}}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-196f-7f3c-a9e4-fd5a893b69b8', '2. failed book (attempt 1)', '{"result":{"error_type":"FatalError","text":"step ''book'' failed: no courier","fault":"dc4d41e1b7eb5cb6"}}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1965-772e-9a94-7477878f7859', '3. undone reserve (attempt 1)', '{"result":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-196f-7f3c-a9e4-fd5a893b69b8', '3. unresolved reserve (attempt 1)', '{"result":{"error_type":"FatalError","text":"the bank refuses","fault":"0be016a3a66210fd","after":"0"}}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a80-7d23-b29f-4977041cea8b', 'charge', '{"result":"charge"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a80-7d23-b29f-4977041cea8b', 'acemq.notes 1', '[{"number":1,"kind":"excused","name":"inner","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a8c-75d9-9333-fa9948832729', 'acemq.notes 1', '[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"charge\",\"flow\"]","content_type":"application/json"}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a80-7d23-b29f-4977041cea8b', 'inner', '{"result":"inner"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a8c-75d9-9333-fa9948832729', '1. done charge (attempt 1)', '{"result":"charge"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a80-7d23-b29f-4977041cea8b', 'outer', '{"result":"inner"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a8c-75d9-9333-fa9948832729', 'acemq.notes 2', '[{"number":2,"kind":"excused","name":"inner","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a80-7d23-b29f-4977041cea8b', 'acemq.notes 2', '[{"number":2,"kind":"failed","name":"caught","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ValueError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"invalid literal for int() with base 10: ''wrong''\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"invalid literal for int() with base 10: ''wrong''\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ValueError"},{"number":3,"kind":"called","name":"acemq.wait never","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a8c-75d9-9333-fa9948832729', 'inner', '{"result":"inner"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a8c-75d9-9333-fa9948832729', 'outer', '{"result":"inner"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a80-7d23-b29f-4977041cea8b', 'acemq.wait never', '{"since":"2027-01-05T08:53:56.696083Z","until":"2027-01-05T08:53:56.696083Z","type":"str","schema":{"type":"string"},"version":1}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a8c-75d9-9333-fa9948832729', 'acemq.notes 3', '[{"number":3,"kind":"failed","name":"caught","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ValueError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"invalid literal for int() with base 10: ''wrong''\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"invalid literal for int() with base 10: ''wrong''\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ValueError","saga_step":"flow"},{"number":4,"kind":"called","name":"acemq.wait never","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a80-7d23-b29f-4977041cea8b', 'acemq.signal never
1', '', 'timeout');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a80-7d23-b29f-4977041cea8b', 'acemq.receipt never
1', '{"at":"2027-01-05T08:53:56.720957Z","position":1,"id":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a80-7d23-b29f-4977041cea8b', 'acemq.notes 4', '[{"number":4,"kind":"seen","name":"acemq.wait never","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited never"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a8c-75d9-9333-fa9948832729', 'acemq.wait never', '{"since":"2027-01-05T08:53:56.725363Z","until":"2027-01-05T08:53:56.725363Z","type":"str","schema":{"type":"string"},"saga_step":"flow","version":1}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a80-7d23-b29f-4977041cea8b', 'acemq.waited never', '1', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a8c-75d9-9333-fa9948832729', 'acemq.signal never
1', '', 'timeout');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a8c-75d9-9333-fa9948832729', 'acemq.receipt never
1', '{"at":"2027-01-05T08:53:56.745371Z","position":1,"id":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a80-7d23-b29f-4977041cea8b', 'acemq.wait nap', '{"since":"2027-01-05T08:53:56.748202Z","until":"2027-01-05T08:53:56.748202Z","version":1}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a8c-75d9-9333-fa9948832729', 'acemq.notes 5', '[{"number":5,"kind":"seen","name":"acemq.wait never","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited never","saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a80-7d23-b29f-4977041cea8b', 'acemq.notes 5', '[{"number":5,"kind":"called","name":"ask a","data":{"payload":"","content_type":""}},{"number":6,"kind":"called","name":"ask b","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a8c-75d9-9333-fa9948832729', 'acemq.waited never', '1', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a80-7d23-b29f-4977041cea8b', 'acemq.waited nap', 'null', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a80-7d23-b29f-4977041cea8b', 'ask a', '{"result":"ask a"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a80-7d23-b29f-4977041cea8b', 'ask b', '{"result":"ask b"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a8c-75d9-9333-fa9948832729', 'acemq.wait nap', '{"since":"2027-01-05T08:53:56.776382Z","until":"2027-01-05T08:53:56.776382Z","saga_step":"flow","version":1}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a80-7d23-b29f-4977041cea8b', 'acemq.notes 7', '[{"number":7,"kind":"seen","name":"ask a","data":{"payload":"","content_type":""}},{"number":8,"kind":"called","name":"acemq.wait a","data":{"payload":"","content_type":""}},{"number":9,"kind":"seen","name":"ask b","data":{"payload":"","content_type":""}},{"number":10,"kind":"called","name":"acemq.wait b","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a8c-75d9-9333-fa9948832729', 'acemq.notes 6', '[{"number":6,"kind":"called","name":"ask a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":7,"kind":"called","name":"ask b","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a8c-75d9-9333-fa9948832729', 'acemq.waited nap', 'null', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a80-7d23-b29f-4977041cea8b', 'acemq.wait a', '{"since":"2027-01-05T08:53:56.796252Z","until":null,"type":"str","schema":{"type":"string"},"version":1}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a80-7d23-b29f-4977041cea8b', 'acemq.wait b', '{"since":"2027-01-05T08:53:56.796252Z","until":null,"type":"str","schema":{"type":"string"},"version":1}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a8c-75d9-9333-fa9948832729', 'ask a', '{"result":"ask a"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a8c-75d9-9333-fa9948832729', 'ask b', '{"result":"ask b"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a8c-75d9-9333-fa9948832729', 'acemq.notes 8', '[{"number":8,"kind":"seen","name":"ask a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":9,"kind":"called","name":"acemq.wait a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":10,"kind":"seen","name":"ask b","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":11,"kind":"called","name":"acemq.wait b","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a8c-75d9-9333-fa9948832729', 'acemq.wait a', '{"since":"2027-01-05T08:53:56.836332Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":"flow","version":1}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a8c-75d9-9333-fa9948832729', 'acemq.wait b', '{"since":"2027-01-05T08:53:56.836332Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":"flow","version":1}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a80-7d23-b29f-4977041cea8b', 'acemq.signal early
1', '{"result":"got early"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a80-7d23-b29f-4977041cea8b', 'acemq.receipt early
1', '{"at":"2027-01-05T08:53:56.908782Z","position":2,"id":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a80-7d23-b29f-4977041cea8b', 'acemq.signal b
1', '{"result":"got b"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a80-7d23-b29f-4977041cea8b', 'acemq.receipt b
1', '{"at":"2027-01-05T08:53:56.918534Z","position":3,"id":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a8c-75d9-9333-fa9948832729', 'acemq.signal early
1', '{"result":"got early"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a8c-75d9-9333-fa9948832729', 'acemq.receipt early
1', '{"at":"2027-01-05T08:53:56.920393Z","position":2,"id":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a8c-75d9-9333-fa9948832729', 'acemq.signal b
1', '{"result":"got b"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a8c-75d9-9333-fa9948832729', 'acemq.receipt b
1', '{"at":"2027-01-05T08:53:56.930390Z","position":3,"id":null}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a80-7d23-b29f-4977041cea8b', 'acemq.notes 11', '[{"number":11,"kind":"seen","name":"acemq.wait b","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited b"},{"number":12,"kind":"called","name":"got b","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a8c-75d9-9333-fa9948832729', 'acemq.notes 12', '[{"number":12,"kind":"seen","name":"acemq.wait b","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited b","saga_step":"flow"},{"number":13,"kind":"called","name":"got b","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a80-7d23-b29f-4977041cea8b', 'acemq.waited b', '1', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a8c-75d9-9333-fa9948832729', 'acemq.waited b', '1', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a80-7d23-b29f-4977041cea8b', 'got b', '{"result":"got b"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a8c-75d9-9333-fa9948832729', 'got b', '{"result":"got b"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a80-7d23-b29f-4977041cea8b', 'acemq.notes 13', '[{"number":13,"kind":"seen","name":"got b","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1a8c-75d9-9333-fa9948832729', 'acemq.notes 14', '[{"number":14,"kind":"seen","name":"got b","data":{"payload":"","content_type":""},"saga_step":"flow"}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1e34-7636-a61b-2fda32f9935d', 'acemq.notes 1', '[{"number":1,"kind":"called","name":"a","data":{"payload":"","content_type":""}},{"number":2,"kind":"called","name":"b","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1e3c-72e5-84d8-2fa51e0e9842', 'acemq.notes 1', '[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"1\",\"refuse\"]","content_type":"application/json"}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1e34-7636-a61b-2fda32f9935d', 'a', '{"result":"a"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1e3c-72e5-84d8-2fa51e0e9842', '1. done 1 (attempt 1)', '{"result":"1"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1e34-7636-a61b-2fda32f9935d', 'b', '{"result":"b"}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1e34-7636-a61b-2fda32f9935d', 'acemq.notes 3', '[{"number":3,"kind":"seen","name":"a","data":{"payload":"","content_type":""}},{"number":4,"kind":"seen","name":"b","data":{"payload":"","content_type":""}},{"number":5,"kind":"called","name":"acemq.wait go","data":{"payload":"","content_type":""}}]', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1e3c-72e5-84d8-2fa51e0e9842', 'acemq.wait go', '{"since":"2027-01-05T08:53:57.573128Z","until":null,"type":"None","schema":{"type":"null"},"saga_step":"refuse","version":1}', 'application/json');
INSERT INTO public.acemq_job_steps VALUES ('01a2e50e-1e34-7636-a61b-2fda32f9935d', 'acemq.wait go', '{"since":"2027-01-05T08:53:57.580405Z","until":null,"type":"None","schema":{"type":"null"},"version":1}', 'application/json');
INSERT INTO public.acemq_job_subqueues VALUES ('words', 'echo', '', 0, 3590468522895996928);
INSERT INTO public.acemq_job_subqueues VALUES ('fulfilments', 'fulfil', '', 0, -1799139236140169);
INSERT INTO public.acemq_job_subqueues VALUES ('payments', 'pay', '', 0, -1799139236140169);
INSERT INTO public.acemq_job_subqueues VALUES ('results', 'echo', '', 0, -1799139236140169);
INSERT INTO public.acemq_job_subqueues VALUES ('sagas', 'saga.place', '', 0, 1351764856457517056);
INSERT INTO public.acemq_job_subqueues VALUES ('waiting', 'order', '', 0, 2941631494498342912);
INSERT INTO public.acemq_job_subqueues VALUES ('waiting', 'saga.order', '', 0, 4538200553285904384);
INSERT INTO public.acemq_job_subqueues VALUES ('groups', 'echo', '', 0, 1639590329748829184);
INSERT INTO public.acemq_job_subqueues VALUES ('bookings', 'flow', '', 0, 3086854929501806592);
INSERT INTO public.acemq_job_subqueues VALUES ('bookings', 'saga.pay', '', 0, 4048728682019366912);
INSERT INTO public.acemq_job_subqueues VALUES ('confirmations', 'confirm', '', 0, 2759244388770557314);
INSERT INTO public.acemq_job_ticks VALUES ('yearly', 'cluster', 1799139235558406);
INSERT INTO public.acemq_job_waits VALUES ('01a2e50e-17dc-7254-9499-caa63e0e872a', '01a2e50e-17d4-748d-9c17-89363ef42228', 0);
INSERT INTO public.acemq_job_waits VALUES ('01a2e50e-17dc-7254-9499-caa63e0e872a', '01a2e50e-17b4-72a5-bc88-5c19da91c131', 0);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-1688-7354-ad43-995317ccbc7d', 'words', 'echo', '', 0, 4952825635096256, 4952739235096256, 4952825635096256, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 4952825635096256, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"never"}', 'application/json', NULL, 1, 0, 1, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-17c4-72be-b9de-700d592033f6', 'words', 'echo', '', 0, 1799139235780761, 1799139235780761, 1799139235780761, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139235780761, NULL, NULL, NULL, 'account', NULL, NULL, NULL, NULL, NULL, '{"word":"first"}', 'application/json', NULL, 1, 0, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-17dc-7254-9499-caa63e0e872a', 'words', 'echo', '', 0, 1799139235808396, 1799139235808396, 1799139235808396, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139235808396, NULL, NULL, NULL, NULL, '["01a2e50e-17d4-748d-9c17-89363ef42228","01a2e50e-17b4-72a5-bc88-5c19da91c131"]', 0, NULL, NULL, NULL, '{"word":"last"}', 'application/json', NULL, 1, -2, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-17b4-72a5-bc88-5c19da91c131', 'words', 'echo', '', 0, 1799139235764654, 1799139235764654, 1799139235764654, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139235764654, NULL, 'key', 0, NULL, NULL, NULL, 1, NULL, NULL, '{"word":"once"}', 'application/json', NULL, 1, 0, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-17d4-748d-9c17-89363ef42228', 'words', 'echo', '', 0, 1799139235796952, 1799139235796952, 1799139235796952, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139235796952, NULL, NULL, NULL, 'account', NULL, NULL, 1, NULL, NULL, '{"word":"second"}', 'application/json', NULL, 1, -1, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-1a80-7d23-b29f-4977041cea8b', 'waiting', 'order', '', 0, 2114758437013781, 1799139236484277, 2114758437013781, 127654547, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139236484277, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"charge"}', 'application/json', NULL, 1, 0, 4, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-1a8c-75d9-9333-fa9948832729', 'waiting', 'saga.order', '', 0, 2114758437023985, 1799139236492701, 2114758437023985, 127654547, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL, NULL, NULL, NULL, NULL, NULL, 1799139236492701, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"charge"}', 'application/json', '{"acemq-saga":"1"}', 1, 0, 4, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-1ce5-71b9-acb6-17bb48479470', 'groups', 'echo', '', 0, 1799139237098827, 1799139237098827, 1799139237098827, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139237098827, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"a"}', 'application/json', '{"acemq-group":"a"}', 1, 0, 0, NULL, NULL, 69979763407995441);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-1ceb-7e94-b454-00afc15e2d9b', 'groups', 'echo', '', 0, 1799139237100115, 1799139237100115, 1799139237100115, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139237100115, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"a"}', 'application/json', '{"acemq-group":"a"}', 1, 0, 0, NULL, NULL, 69979763407995441);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-1cf2-7b52-99a9-2415d3097ae0', 'groups', 'echo', '', 0, 1799139237106931, 1799139237106931, 1799139237106931, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139237106931, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"a"}', 'application/json', '{"acemq-group":"a"}', 1, 0, 0, NULL, NULL, 69979763407995441);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-1cf4-740e-958b-b01201524832', 'groups', 'echo', '', 0, 1799139237108478, 1799139237108478, 1799139237108478, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139237108478, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"b"}', 'application/json', '{"acemq-group":"b"}', 1, 0, 0, NULL, NULL, 320532805010673524);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-1e34-7636-a61b-2fda32f9935d', 'bookings', 'flow', '', 0, 2114758437598248, 1799139237433118, 2114758437598248, 127654550, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 5, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139237433118, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"flow"}', 'application/json', NULL, 1, 0, 4, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-1e3c-72e5-84d8-2fa51e0e9842', 'bookings', 'saga.pay', '', 0, 2114758437621047, 1799139237436517, 2114758437621047, 127654550, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL, NULL, NULL, NULL, NULL, NULL, 1799139237436517, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"saga"}', 'application/json', '{"acemq-saga":"1"}', 1, 0, 4, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs VALUES ('01a2e50e-25e1-7e15-a198-db73fb11d0e8', 'confirmations', 'confirm', '', 0, 1799139239426309, 1799139239426309, 1799139239426309, 0, 0, 0, NULL, NULL, NULL, NULL, NULL, NULL, 5, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139239426309, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"name":"confirmation"}', 'application/json', NULL, 1, 0, 0, NULL, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2e50e-16c8-71dc-b869-d06d6eb21858', 'payments', 'pay', '', 0, 1799139235708257, 1799139235528347, 1799139235528347, 127654543, 2, 0, 'vm:12176:703349e9', 1799139235725183, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, 'transient', 'the carrier is away', NULL, NULL, 1799139235528347, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{}', 'application/json', NULL, 1, 1799139235732690, 'transient', 'ConnectionError', 'the carrier is away', '  Traceback (most recent call last):
    File "/tmp/acemq-80a10149/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-80a10149/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', '30a9d5514661b118', 0, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2e50e-182a-702e-8c1d-9a608494be67', 'fulfilments', 'fulfil', '', 0, 1799139235890554, 1799139235890554, 1799139235890554, 127654543, 1, 0, 'vm:12176:f4cd6c58', 1799139235979451, NULL, NULL, NULL, NULL, 1, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139235890554, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{}', 'application/json', NULL, 1, 1799139236049677, 'transient', 'ConnectionError', 'the carrier is away; a requeue does not repeat the failed step ''ship'', as the code has gone on since. If that work is still needed, enqueue a new job for it, and check the step''s own retry=', '  Traceback (most recent call last):
    File "/tmp/acemq-80a10149/tests/stored/programs/jobs.py", line 49, in fulfil
      await job.step("ship", self.do, "ship", retry=TWICE)
    File "/tmp/acemq-80a10149/acemq/jobs/context.py", line 278, in step
      return await self._run.steps.run(name, partial(call, *args, **kwargs), retry)
             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-80a10149/acemq/jobs/worker/workflow/workflow.py", line 53, in run
      return (await self._guarded(step, partial(self._step, step))).unwrap()
             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-80a10149/acemq/jobs/worker/workflow/steps.py", line 75, in unwrap
      raise self.error
    File "/tmp/acemq-80a10149/acemq/jobs/worker/workflow/steps.py", line 314, in _call
      returned = await returned
                 ^^^^^^^^^^^^^^
    File "/tmp/acemq-80a10149/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away', 'f3286239dd3e7be2', 0, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2e50e-1965-772e-9a94-7477878f7859', 'sagas', 'saga.place', '', 0, 1799139236202482, 1799139236202482, 1799139236202482, 127654545, 1, 0, 'vm:12176:0e232f0c', 1799139236311014, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL, NULL, NULL, NULL, NULL, NULL, 1799139236202482, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"release"}', 'application/json', '{"acemq-saga":"1"}', 1, 1799139236374632, 'cancelled', 'compensated: FatalError', 'step ''book'' failed: no courier', '  Traceback (most recent call last):
    File "/tmp/acemq-80a10149/tests/stored/programs/jobs.py", line 66, in refuse
      raise FatalError("no courier")
  acemq.errors.FatalError: no courier', 'dc4d41e1b7eb5cb6', 0, NULL, NULL);
INSERT INTO public.acemq_jobs_dead VALUES ('01a2e50e-196f-7f3c-a9e4-fd5a893b69b8', 'sagas', 'saga.place', '', 0, 1799139236208143, 1799139236208143, 1799139236208143, 127654545, 1, 0, 'vm:12176:0e232f0c', 1799139236311014, NULL, NULL, NULL, NULL, NULL, NULL, 1, NULL, NULL, NULL, NULL, NULL, NULL, 1799139236208143, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"subject":"refund"}', 'application/json', '{"acemq-saga":"1"}', 1, 1799139236374632, 'fatal', 'unresolved: FatalError', '''reserve'' could not be undone: the bank refuses (the saga ended with FatalError: step ''book'' failed: no courier)', '  Traceback (most recent call last):
    File "/tmp/acemq-80a10149/tests/stored/programs/jobs.py", line 63, in undo
      await self.do(undoing)
    File "/tmp/acemq-80a10149/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  acemq.errors.FatalError: the bank refuses', 'half-done', 0, NULL, NULL);
INSERT INTO public.acemq_jobs_done VALUES ('01a2e50e-1630-7a4d-91bb-1f8ce72ded59', 'results', 'echo', '', 0, 4952739235096256, 4952739235096256, 4952739235096256, 1, 1, 0, 'vm:12176:12c2397b', 4952739235096256, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 4952739235096256, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"Zoë €"}', 'application/json', NULL, 1, 4952739235096256, 0, 'succeeded', NULL);
INSERT INTO public.acemq_jobs_done VALUES ('01a2e50e-16bd-7427-82df-726a5623a304', 'words', 'echo', '', 0, 1799139235520281, 1799139235520281, 1799139235520281, 127654542, 1, 0, 'vm:12176:48d878d3', 1799139235636865, NULL, NULL, NULL, NULL, 2, NULL, 0, NULL, NULL, NULL, NULL, NULL, NULL, 1799139235520281, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, '{"word":"done"}', 'application/json', NULL, 1, 1799139235673888, 37023, 'succeeded', NULL);
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (1, 1, 0, 0, 1799139234532477, 0, NULL, 1799139234532477, NULL, 'events', 'order.placed', '{"x-acemq-id":"o-1","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"o-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139234523,"x-acemq-origin":"acemq@vm","client":"Zo\u00eb \u20ac \ud83d\ude00","number":1}', '{"type":"application/json","ordering_key":"f\u00fcr"}', '\xac010022626f756e6422');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (2, 1, 0, 0, 1799139234546080, 0, NULL, 1799139234546080, NULL, '', 'orders', '{"x-acemq-id":"o-large","x-acemq-type":"orders","x-acemq-version":1,"x-acemq-correlation":"o-large","x-acemq-attempt":1,"x-acemq-first-seen":1799139234533,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac010136633738656331642d646563352d346461312d616464622d643065303636623332353934');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (3, 4, 0, 0, 1799139234549181, 0, NULL, 1799139234549181, NULL, '', 'urgent', '{"x-acemq-id":"45ed5edb-21f5-4acb-9a32-13a7c5769549","x-acemq-type":"urgent","x-acemq-version":1,"x-acemq-correlation":"45ed5edb-21f5-4acb-9a32-13a7c5769549","x-acemq-attempt":1,"x-acemq-first-seen":1799139234548,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac0100226e6f726d616c22');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (4, 3, 0, 0, 1799139234551095, 0, NULL, 1799139234551095, NULL, '', 'urgent.high', '{"x-acemq-id":"00f2c84e-75a0-4e52-9132-745a29e99525","x-acemq-type":"urgent","x-acemq-version":1,"x-acemq-correlation":"00f2c84e-75a0-4e52-9132-745a29e99525","x-acemq-attempt":1,"x-acemq-first-seen":1799139234550,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac0100226869676822');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (5, 5, 2, 0, 1799139235552802, 0, NULL, 1799139234552802, NULL, '', 'later', '{"x-acemq-id":"8445a654-3015-4875-8c39-c343ed390524","x-acemq-type":"later","x-acemq-version":1,"x-acemq-correlation":"8445a654-3015-4875-8c39-c343ed390524","x-acemq-attempt":1,"x-acemq-first-seen":1799139234552,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac01002264756522');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (6, 5, 2, 0, 4952739234554166, 0, NULL, 1799139234554166, NULL, '', 'later', '{"x-acemq-id":"13f2f45b-6ab1-441e-8af8-eaf8589f91b4","x-acemq-type":"later","x-acemq-version":1,"x-acemq-correlation":"13f2f45b-6ab1-441e-8af8-eaf8589f91b4","x-acemq-attempt":1,"x-acemq-first-seen":1799139234553,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\xac0100226e6576657222');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (8, 6, 2, 0, 1799139235652434, 1, NULL, 1799139234626324, NULL, '', 'failing', '{"x-acemq-id":"0e13423d-efbf-4d5b-8862-92d3159c9ffd","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"0e13423d-efbf-4d5b-8862-92d3159c9ffd","x-acemq-attempt":2,"x-acemq-first-seen":1799139234615,"x-acemq-origin":"acemq@vm"}', '{"type":"application/json"}', '\x227265747269656422');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (11, 7, 0, 0, 1799139234653599, 0, NULL, 1799139234653599, NULL, '', 'failing.dlq', '{"x-acemq-id":"42859640-946d-4f6f-93cf-e5e51c935c47","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"42859640-946d-4f6f-93cf-e5e51c935c47","x-acemq-attempt":1,"x-acemq-first-seen":1799139234627,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no such customer","x-acemq-failed-queue":"failing","x-acemq-failed-at":1799139234649,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm"}', '{"type":"application/json"}', '\x2272656a656374656422');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (12, 8, 0, 0, 1799139234653599, 0, NULL, 1799139234653599, NULL, '', 'failing.parked', '{"x-acemq-id":"0a7f046a-241f-4221-9e0b-946b5f0e2870","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"0a7f046a-241f-4221-9e0b-946b5f0e2870","x-acemq-attempt":1,"x-acemq-first-seen":1799139234629,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: look at it","x-acemq-failed-queue":"failing","x-acemq-failed-at":1799139234649,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm"}', '{"type":"application/json"}', '\x227061726b656422');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (13, 9, 0, 0, 1799139234734526, 0, NULL, 1799139234734526, NULL, '', 'ledger.0', '{"x-acemq-id":"57136537-d24d-4bf5-8016-c3890d836efd","x-acemq-type":"ledger.0","x-acemq-version":1,"x-acemq-correlation":"57136537-d24d-4bf5-8016-c3890d836efd","x-acemq-attempt":1,"x-acemq-first-seen":1799139234725,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"ledger:943263163","x-acemq-mandatory":true,"x-acemq-key":"ada"}', '{"type":"application/vnd.acemq.encrypted"}', '\xae01016b2cdb431beb0ccfe6ce270ce88b825e4489351b8ca29e3798fa5be60613');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (14, 9, 0, 0, 1799139234746098, 0, NULL, 1799139234746098, NULL, '', 'ledger.0', '{"x-acemq-id":"ccfb65e1-1d30-4621-97bf-adc6a84650bb","x-acemq-type":"ledger.0","x-acemq-version":1,"x-acemq-correlation":"ccfb65e1-1d30-4621-97bf-adc6a84650bb","x-acemq-attempt":1,"x-acemq-first-seen":1799139234736,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"ledger:943263163","x-acemq-mandatory":true,"x-acemq-key":"ada"}', '{"type":"application/vnd.acemq.encrypted"}', '\xae01016ba2c01f67b29482e51ef01a5cda6214fb488b9817a024e4921c9f4ecbcc');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (16, 11, 0, 0, 1799139234825176, 0, NULL, 1799139234825176, NULL, '', 'sums.b', '{"x-acemq-id":"4c6a71d1-4c7b-45b2-a260-0038709f5479","x-acemq-type":"sums","x-acemq-version":1,"x-acemq-correlation":"4c6a71d1-4c7b-45b2-a260-0038709f5479","x-acemq-attempt":1,"x-acemq-first-seen":1799139234801,"x-acemq-origin":"acemq@vm","x-acemq-route":"a,b","x-acemq-route-position":1,"x-acemq-route-id":"1bf26842-2cd6-4c84-a655-5bb79a4e895b"}', '{"type":"application/json"}', '\x32');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (18, 15, 0, 0, 1799139235057019, 0, NULL, 1799139235057019, NULL, 'secrets', 'any', '{"x-acemq-id":"secret-1","x-acemq-type":"any","x-acemq-version":1,"x-acemq-correlation":"secret-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139235046,"x-acemq-origin":"acemq@vm"}', '{"type":"application/vnd.acemq.encrypted"}', '\xae01016b106294eec632a98822393ad786033830466a07dd85a4489fae0c3b8aed96ec019e5b912cbaae');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (23, 21, 0, 0, 1799139237286854, 0, NULL, 1799139237286854, NULL, '', 'pay.dlq', '{"x-acemq-id":"rejected","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no credit","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139237286,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm"}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (24, 22, 0, 0, 1799139237302096, 0, NULL, 1799139237302096, NULL, '', 'pay.parked', '{"x-acemq-id":"parked","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: odd","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139237293,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm"}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_message OVERRIDING SYSTEM VALUE VALUES (25, 21, 0, 0, 1799139237303583, 0, NULL, 1799139237303583, NULL, '', 'pay.dlq', '{"x-acemq-id":"failed","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"exhausted 1 attempt: no reason given","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139237301,"x-acemq-failed-as":"exhausted","x-acemq-failed-by":"acemq@vm"}', '{"type":"application/json"}', '\x35');
INSERT INTO public.acemq_meta VALUES ('schema', '1');
INSERT INTO public.acemq_meta VALUES ('topology', '7f3fe616:13298579213');
INSERT INTO public.acemq_outbox VALUES (2, 'r-1', 'ada', '', 'records', '\x31', 'application/json', '{"x-acemq-id":"r-1","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139237817}', 1799139237817, 0, NULL, NULL, NULL, 0, NULL);
INSERT INTO public.acemq_outbox VALUES (3, 'r-2', 'ada', '', 'records', '\x32', 'application/json', '{"x-acemq-id":"r-2","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-2","x-acemq-attempt":1,"x-acemq-first-seen":1799139237817}', 1799139237817, 0, NULL, NULL, NULL, 0, NULL);
INSERT INTO public.acemq_outbox VALUES (1, 'r-0', 'ada', '', 'records', '\x30', 'application/json', '{"x-acemq-id":"r-0","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-0","x-acemq-attempt":1,"x-acemq-first-seen":1799139237813}', 1799139237813, 0, NULL, NULL, NULL, 523371047, 1799139237848);
INSERT INTO public.acemq_outbox VALUES (4, '85ce8595-4201-4bb6-9072-30dd69139c19', 'bob', '', 'entries', '\x22656e74727922', 'application/json', '{"x-acemq-id":"85ce8595-4201-4bb6-9072-30dd69139c19","x-acemq-type":"entries","x-acemq-version":1,"x-acemq-correlation":"85ce8595-4201-4bb6-9072-30dd69139c19","x-acemq-attempt":1,"x-acemq-first-seen":1799139239389,"x-acemq-origin":"acemq@vm"}', 1799139239389, 0, NULL, NULL, NULL, 0, NULL);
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
INSERT INTO public.acemq_stream_offsets VALUES ('search', 'audit', 41, 1799139237916);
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
