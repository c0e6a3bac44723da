BEGIN TRANSACTION;
CREATE TABLE acemq_job_attempts (
	job_id TEXT NOT NULL, 
	fence BIGINT NOT NULL, 
	attempt INTEGER NOT NULL, 
	counted SMALLINT NOT NULL, 
	worker TEXT, 
	started_at BIGINT, 
	ended_at BIGINT NOT NULL, 
	outcome TEXT NOT NULL, 
	reason TEXT, 
	error_type TEXT, 
	error TEXT, 
	traceback TEXT, 
	retry_at BIGINT, 
	PRIMARY KEY (job_id, fence)
);
INSERT INTO "acemq_job_attempts" VALUES('01a2f6dc-8a57-79b6-bdd8-e9e0c14898ee',128849513,1,0,'vm:8177:25e890d3',1799437978254422,1799437978367268,'snoozed',NULL,NULL,'waits for signal ''go''',NULL,2115057178367268);
INSERT INTO "acemq_job_attempts" VALUES('01a2f6dc-8a63-79b2-9d35-a078c75697ec',128849513,1,0,'vm:8177:25e890d3',1799437978254422,1799437978393288,'snoozed',NULL,NULL,'waits for signal ''go''',NULL,2115057178393288);
CREATE TABLE acemq_job_audit (
	id TEXT NOT NULL, 
	at BIGINT NOT NULL, 
	"by" TEXT NOT NULL, 
	via TEXT NOT NULL, 
	request TEXT, 
	action TEXT NOT NULL, 
	target TEXT NOT NULL, 
	filter TEXT, 
	affected INTEGER NOT NULL, 
	skipped INTEGER NOT NULL, 
	sample TEXT, 
	detail TEXT, 
	PRIMARY KEY (id)
);
CREATE TABLE acemq_job_breakers (
	task TEXT NOT NULL, 
	state SMALLINT DEFAULT 0 NOT NULL, 
	generation INTEGER DEFAULT 0 NOT NULL, 
	forced_by TEXT, 
	window_at BIGINT DEFAULT 0 NOT NULL, 
	failures INTEGER DEFAULT 0 NOT NULL, 
	ended INTEGER DEFAULT 0 NOT NULL, 
	until BIGINT, 
	probes INTEGER DEFAULT 1 NOT NULL, 
	good INTEGER DEFAULT 0 NOT NULL, 
	PRIMARY KEY (task)
);
CREATE TABLE acemq_job_claims (
	task TEXT NOT NULL, 
	idempotency_key TEXT NOT NULL, 
	job_id TEXT NOT NULL, 
	fence BIGINT NOT NULL, 
	state SMALLINT NOT NULL, 
	expires_at BIGINT, 
	PRIMARY KEY (task, idempotency_key)
);
CREATE TABLE acemq_job_dedupe_keys (
	task TEXT NOT NULL, 
	dedupe_key TEXT NOT NULL, 
	job_id TEXT NOT NULL, 
	until SMALLINT NOT NULL, 
	expires_at BIGINT, 
	PRIMARY KEY (task, dedupe_key)
);
CREATE TABLE acemq_job_followups (
	at BIGINT NOT NULL, 
	nonce BIGINT NOT NULL, 
	kind TEXT NOT NULL, 
	name TEXT NOT NULL, 
	PRIMARY KEY (at, nonce)
);
CREATE TABLE acemq_job_locks (
	lock_key TEXT NOT NULL, 
	head TEXT, 
	PRIMARY KEY (lock_key)
);
CREATE TABLE acemq_job_maintenance (
	name TEXT NOT NULL, 
	worker TEXT NOT NULL, 
	lease_until BIGINT NOT NULL, 
	PRIMARY KEY (name)
);
INSERT INTO "acemq_job_maintenance" VALUES('retention','vm:8177:25e890d3',1799438458467406);
CREATE TABLE acemq_job_meta (
	name TEXT NOT NULL, 
	value TEXT NOT NULL, 
	PRIMARY KEY (name)
);
INSERT INTO "acemq_job_meta" VALUES('installation','416226af-1fb1-4fe4-b189-f31fc078f4e2');
INSERT INTO "acemq_job_meta" VALUES('version','2');
CREATE TABLE acemq_job_occurrences (
	id TEXT NOT NULL, 
	name TEXT NOT NULL, 
	scope TEXT NOT NULL, 
	due_at BIGINT NOT NULL, 
	outcome TEXT NOT NULL, 
	job_id TEXT, 
	count INTEGER NOT NULL, 
	made_at BIGINT NOT NULL, 
	triggered_by TEXT, 
	PRIMARY KEY (id)
);
CREATE TABLE acemq_job_queues (
	name TEXT NOT NULL, 
	cap INTEGER, 
	rate_starts INTEGER, 
	rate_per BIGINT, 
	paused_at BIGINT, 
	paused_by TEXT, 
	note TEXT, 
	keep_done BIGINT, 
	keep_dead BIGINT, 
	revision INTEGER DEFAULT 1 NOT NULL, 
	group_cap INTEGER, 
	PRIMARY KEY (name)
);
INSERT INTO "acemq_job_queues" VALUES('branches',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
CREATE TABLE acemq_job_rates (
	rate_key TEXT NOT NULL, 
	started BIGINT DEFAULT 0 NOT NULL, 
	held_until BIGINT, 
	PRIMARY KEY (rate_key)
);
CREATE TABLE acemq_job_results (
	job_id TEXT NOT NULL, 
	task TEXT NOT NULL, 
	payload TEXT NOT NULL, 
	content_type TEXT NOT NULL, 
	expires_at BIGINT NOT NULL, 
	PRIMARY KEY (job_id)
);
CREATE TABLE acemq_job_schedules (
	name TEXT NOT NULL, 
	cron TEXT NOT NULL, 
	zone TEXT NOT NULL, 
	task TEXT NOT NULL, 
	queue TEXT NOT NULL, 
	rank_key SMALLINT NOT NULL, 
	payload TEXT NOT NULL, 
	content_type TEXT NOT NULL, 
	misfire TEXT NOT NULL, 
	window BIGINT NOT NULL, 
	tolerance BIGINT NOT NULL, 
	overlap TEXT NOT NULL, 
	scope TEXT NOT NULL, 
	node_timeout BIGINT NOT NULL, 
	enabled SMALLINT NOT NULL, 
	version INTEGER NOT NULL, 
	declared TEXT NOT NULL, 
	revision INTEGER NOT NULL, 
	edited_by TEXT, 
	edited_at BIGINT, 
	job_options TEXT, 
	PRIMARY KEY (name)
);
CREATE TABLE acemq_job_series (
	minute BIGINT NOT NULL, 
	queue TEXT NOT NULL, 
	task TEXT NOT NULL, 
	outcome TEXT NOT NULL, 
	stripe SMALLINT NOT NULL, 
	n BIGINT NOT NULL, 
	total_us BIGINT NOT NULL, 
	max_us BIGINT NOT NULL, 
	PRIMARY KEY (minute, queue, task, outcome, stripe)
);
INSERT INTO "acemq_job_series" VALUES(29990632,'branches','limited','snoozed',6,1,112846,112846);
INSERT INTO "acemq_job_series" VALUES(29990632,'branches','parallel','snoozed',6,1,138866,138866);
CREATE TABLE acemq_job_starts (
	rate_key TEXT NOT NULL, 
	number BIGINT NOT NULL, 
	at BIGINT NOT NULL, 
	expires_at BIGINT NOT NULL, 
	PRIMARY KEY (rate_key, number)
);
CREATE TABLE acemq_job_steps (
	job_id TEXT NOT NULL, 
	name TEXT NOT NULL, 
	payload TEXT NOT NULL, 
	content_type TEXT NOT NULL, 
	PRIMARY KEY (job_id, name)
);
INSERT INTO "acemq_job_steps" VALUES('01a2f6dc-8a57-79b6-bdd8-e9e0c14898ee','acemq.notes 1','[{"number":1,"kind":"called","name":"charge","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6dc-8a63-79b2-9d35-a078c75697ec','acemq.notes 1','[{"number":1,"kind":"called","name":"reserve hotel","data":{"payload":"","content_type":""}},{"number":2,"kind":"called","name":"reserve flight","data":{"payload":"","content_type":""}},{"number":3,"kind":"called","name":"insure","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6dc-8a57-79b6-bdd8-e9e0c14898ee','charge','{"result":"charge","stamp":"{\"at\":\"2027-01-08T19:52:58.316320Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6dc-8a63-79b2-9d35-a078c75697ec','reserve hotel','{"result":"reserve hotel","stamp":"{\"at\":\"2027-01-08T19:52:58.319819Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6dc-8a63-79b2-9d35-a078c75697ec','reserve flight','{"result":"reserve flight","stamp":"{\"at\":\"2027-01-08T19:52:58.322238Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6dc-8a63-79b2-9d35-a078c75697ec','insure','{"result":"insure","stamp":"{\"at\":\"2027-01-08T19:52:58.324223Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6dc-8a63-79b2-9d35-a078c75697ec','acemq.notes 4','[{"number":4,"kind":"seen","name":"reserve hotel","data":{"payload":"","content_type":""}},{"number":5,"kind":"called","name":"book hotel","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6dc-8a57-79b6-bdd8-e9e0c14898ee','acemq.notes 2','[{"number":2,"kind":"seen","name":"charge","data":{"payload":"","content_type":""}},{"number":3,"kind":"called","name":"acemq.wait go","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6dc-8a63-79b2-9d35-a078c75697ec','book hotel','{"result":"book hotel","stamp":"{\"at\":\"2027-01-08T19:52:58.339199Z\",\"position\":5}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6dc-8a63-79b2-9d35-a078c75697ec','acemq.notes 6','[{"number":6,"kind":"seen","name":"reserve flight","data":{"payload":"","content_type":""}},{"number":7,"kind":"called","name":"book flight","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6dc-8a57-79b6-bdd8-e9e0c14898ee','acemq.wait go','{"since":"2027-01-08T19:52:58.344255Z","until":null,"type":"str","schema":{"type":"string"},"version":1,"position":3}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6dc-8a63-79b2-9d35-a078c75697ec','book flight','{"result":"book flight","stamp":"{\"at\":\"2027-01-08T19:52:58.348263Z\",\"position\":7}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6dc-8a63-79b2-9d35-a078c75697ec','acemq.notes 8','[{"number":8,"kind":"seen","name":"insure","data":{"payload":"","content_type":""}},{"number":9,"kind":"seen","name":"book hotel","data":{"payload":"","content_type":""}},{"number":10,"kind":"seen","name":"book flight","data":{"payload":"","content_type":""}},{"number":11,"kind":"called","name":"acemq.wait go","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6dc-8a63-79b2-9d35-a078c75697ec','acemq.wait go','{"since":"2027-01-08T19:52:58.383967Z","until":null,"type":"str","schema":{"type":"string"},"version":1,"position":9}','application/json');
CREATE TABLE acemq_job_subqueues (
	queue TEXT NOT NULL, 
	task TEXT NOT NULL, 
	node TEXT NOT NULL, 
	rank_key SMALLINT NOT NULL, 
	nonce BIGINT NOT NULL, 
	PRIMARY KEY (queue, task, node, rank_key, nonce)
);
INSERT INTO "acemq_job_subqueues" VALUES('branches','limited','',0,6690834446542831751);
INSERT INTO "acemq_job_subqueues" VALUES('branches','parallel','',0,3779104057054126805);
CREATE TABLE acemq_job_tags (
	tag TEXT NOT NULL, 
	job_id TEXT NOT NULL, 
	PRIMARY KEY (tag, job_id)
);
CREATE TABLE acemq_job_ticks (
	name TEXT NOT NULL, 
	scope TEXT NOT NULL, 
	checked_until BIGINT NOT NULL, 
	PRIMARY KEY (name, scope)
);
CREATE TABLE acemq_job_waits (
	job_id TEXT NOT NULL, 
	parent TEXT NOT NULL, 
	failed SMALLINT NOT NULL, 
	PRIMARY KEY (job_id, parent)
);
CREATE TABLE acemq_job_workers (
	id TEXT NOT NULL, 
	node TEXT NOT NULL, 
	host TEXT NOT NULL, 
	pid BIGINT NOT NULL, 
	version TEXT NOT NULL, 
	queues TEXT NOT NULL, 
	tasks TEXT NOT NULL, 
	concurrency INTEGER NOT NULL, 
	in_flight INTEGER NOT NULL, 
	state TEXT NOT NULL, 
	started_at BIGINT NOT NULL, 
	heartbeat_at BIGINT NOT NULL, 
	alive_until BIGINT NOT NULL, 
	longest_block BIGINT DEFAULT 0 NOT NULL, 
	PRIMARY KEY (id)
);
CREATE TABLE acemq_jobs (
	id TEXT NOT NULL, 
	queue TEXT NOT NULL, 
	task TEXT NOT NULL, 
	node TEXT DEFAULT '' NOT NULL, 
	rank_key SMALLINT DEFAULT 0 NOT NULL, 
	due_at BIGINT NOT NULL, 
	created_at BIGINT NOT NULL, 
	eligible_since BIGINT NOT NULL, 
	fence BIGINT DEFAULT 0 NOT NULL, 
	attempt INTEGER DEFAULT 0 NOT NULL, 
	interruptions INTEGER DEFAULT 0 NOT NULL, 
	worker TEXT, 
	started_at BIGINT, 
	cancel_at BIGINT, 
	cancel_by TEXT, 
	cancel_note TEXT, 
	requeued_by TEXT, 
	max_attempts INTEGER, 
	max_age BIGINT, 
	retry_after_crash SMALLINT DEFAULT 0 NOT NULL, 
	progress SMALLINT, 
	progress_note TEXT, 
	last_reason TEXT, 
	last_error TEXT, 
	schedule TEXT, 
	scope TEXT, 
	scheduled_for BIGINT, 
	occurrence TEXT, 
	dedupe_key TEXT, 
	dedupe_until SMALLINT, 
	lock_key TEXT, 
	after_ids TEXT, 
	after_end SMALLINT, 
	awaited SMALLINT, 
	created_by TEXT, 
	tags TEXT, 
	payload TEXT NOT NULL, 
	content_type TEXT NOT NULL, 
	headers TEXT, 
	revision INTEGER DEFAULT 1 NOT NULL, 
	state SMALLINT NOT NULL, 
	waiting SMALLINT DEFAULT 0 NOT NULL, 
	fetch_id TEXT, 
	lease_until BIGINT, 
	turn BIGINT, 
	PRIMARY KEY (id)
);
INSERT INTO "acemq_jobs" VALUES('01a2f6dc-8a57-79b6-bdd8-e9e0c14898ee','branches','limited','',0,2115057178367268,1799437978204569,2115057178367268,128849513,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799437978204569,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2f6dc-8a63-79b2-9d35-a078c75697ec','branches','parallel','',0,2115057178393288,1799437978212860,2115057178393288,128849513,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799437978212860,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,0,4,NULL,NULL,NULL);
CREATE TABLE acemq_jobs_dead (
	id TEXT NOT NULL, 
	queue TEXT NOT NULL, 
	task TEXT NOT NULL, 
	node TEXT DEFAULT '' NOT NULL, 
	rank_key SMALLINT DEFAULT 0 NOT NULL, 
	due_at BIGINT NOT NULL, 
	created_at BIGINT NOT NULL, 
	eligible_since BIGINT NOT NULL, 
	fence BIGINT DEFAULT 0 NOT NULL, 
	attempt INTEGER DEFAULT 0 NOT NULL, 
	interruptions INTEGER DEFAULT 0 NOT NULL, 
	worker TEXT, 
	started_at BIGINT, 
	cancel_at BIGINT, 
	cancel_by TEXT, 
	cancel_note TEXT, 
	requeued_by TEXT, 
	max_attempts INTEGER, 
	max_age BIGINT, 
	retry_after_crash SMALLINT DEFAULT 0 NOT NULL, 
	progress SMALLINT, 
	progress_note TEXT, 
	last_reason TEXT, 
	last_error TEXT, 
	schedule TEXT, 
	scope TEXT, 
	scheduled_for BIGINT, 
	occurrence TEXT, 
	dedupe_key TEXT, 
	dedupe_until SMALLINT, 
	lock_key TEXT, 
	after_ids TEXT, 
	after_end SMALLINT, 
	awaited SMALLINT, 
	created_by TEXT, 
	tags TEXT, 
	payload TEXT NOT NULL, 
	content_type TEXT NOT NULL, 
	headers TEXT, 
	revision INTEGER DEFAULT 1 NOT NULL, 
	dead_at BIGINT NOT NULL, 
	reason TEXT NOT NULL, 
	error_type TEXT, 
	error TEXT, 
	traceback TEXT, 
	fault TEXT, 
	abandoned SMALLINT DEFAULT 0 NOT NULL, 
	original_payload TEXT, 
	edited_by TEXT, 
	PRIMARY KEY (id)
);
CREATE TABLE acemq_jobs_done (
	id TEXT NOT NULL, 
	queue TEXT NOT NULL, 
	task TEXT NOT NULL, 
	node TEXT DEFAULT '' NOT NULL, 
	rank_key SMALLINT DEFAULT 0 NOT NULL, 
	due_at BIGINT NOT NULL, 
	created_at BIGINT NOT NULL, 
	eligible_since BIGINT NOT NULL, 
	fence BIGINT DEFAULT 0 NOT NULL, 
	attempt INTEGER DEFAULT 0 NOT NULL, 
	interruptions INTEGER DEFAULT 0 NOT NULL, 
	worker TEXT, 
	started_at BIGINT, 
	cancel_at BIGINT, 
	cancel_by TEXT, 
	cancel_note TEXT, 
	requeued_by TEXT, 
	max_attempts INTEGER, 
	max_age BIGINT, 
	retry_after_crash SMALLINT DEFAULT 0 NOT NULL, 
	progress SMALLINT, 
	progress_note TEXT, 
	last_reason TEXT, 
	last_error TEXT, 
	schedule TEXT, 
	scope TEXT, 
	scheduled_for BIGINT, 
	occurrence TEXT, 
	dedupe_key TEXT, 
	dedupe_until SMALLINT, 
	lock_key TEXT, 
	after_ids TEXT, 
	after_end SMALLINT, 
	awaited SMALLINT, 
	created_by TEXT, 
	tags TEXT, 
	payload TEXT NOT NULL, 
	content_type TEXT NOT NULL, 
	headers TEXT, 
	revision INTEGER DEFAULT 1 NOT NULL, 
	finished_at BIGINT NOT NULL, 
	duration BIGINT NOT NULL, 
	outcome TEXT NOT NULL, 
	note TEXT, 
	PRIMARY KEY (id)
);
CREATE INDEX acemq_jobs_pending ON acemq_jobs (queue, task, node, rank_key, due_at, created_at, id) WHERE state = 0;
CREATE INDEX acemq_jobs_turns ON acemq_jobs (queue, task, node, rank_key, turn, due_at, created_at, id) WHERE state BETWEEN 0 AND 0 AND turn IS NOT NULL AND waiting = 0;
CREATE INDEX acemq_jobs_blocked_in ON acemq_jobs (queue, state, task) WHERE state < 0;
CREATE INDEX acemq_jobs_later ON acemq_jobs (queue, task, node, rank_key, due_at) WHERE state BETWEEN 0 AND 0 AND turn IS NOT NULL AND waiting > 0;
CREATE INDEX acemq_jobs_cancelled ON acemq_jobs (worker) WHERE cancel_at IS NOT NULL;
CREATE INDEX acemq_jobs_blocked ON acemq_jobs (lock_key, created_at, id) WHERE state < 0;
CREATE INDEX acemq_jobs_scheduled ON acemq_jobs (schedule, scope) WHERE schedule IS NOT NULL;
CREATE INDEX acemq_jobs_leased ON acemq_jobs (queue, task) WHERE state > 0;
CREATE INDEX acemq_jobs_done_queue_finished_at ON acemq_jobs_done (queue, finished_at, id);
CREATE INDEX acemq_jobs_done_finished_at ON acemq_jobs_done (finished_at, id);
CREATE INDEX acemq_jobs_done_task_finished_at ON acemq_jobs_done (task, finished_at, id);
CREATE INDEX acemq_jobs_dead_fault_dead_at ON acemq_jobs_dead (fault, dead_at, id);
CREATE INDEX acemq_jobs_dead_dead_at ON acemq_jobs_dead (dead_at, id);
CREATE INDEX acemq_jobs_dead_queue_dead_at ON acemq_jobs_dead (queue, dead_at, id);
CREATE INDEX acemq_jobs_dead_task_dead_at ON acemq_jobs_dead (task, dead_at, id);
CREATE INDEX acemq_jobs_dead_reason_dead_at ON acemq_jobs_dead (reason, dead_at, id);
CREATE INDEX acemq_job_waits_parent_failed_job ON acemq_job_waits (parent, failed, job_id);
CREATE INDEX acemq_job_waits_job_id_failed_parent ON acemq_job_waits (job_id, failed, parent);
CREATE INDEX acemq_job_dedupe_keys_expires_at ON acemq_job_dedupe_keys (expires_at);
CREATE INDEX acemq_job_dedupe_keys_job ON acemq_job_dedupe_keys (job_id);
CREATE INDEX acemq_job_claims_expires_at ON acemq_job_claims (expires_at);
CREATE INDEX acemq_job_claims_job ON acemq_job_claims (job_id);
CREATE INDEX acemq_job_tags_job ON acemq_job_tags (job_id);
CREATE INDEX acemq_job_results_expires_at ON acemq_job_results (expires_at);
CREATE INDEX acemq_job_starts_expires_at ON acemq_job_starts (expires_at);
CREATE INDEX acemq_job_occurrences_made_at ON acemq_job_occurrences (made_at);
CREATE INDEX acemq_job_occurrences_name_due_at ON acemq_job_occurrences (name, due_at);
CREATE INDEX acemq_job_audit_at ON acemq_job_audit (at, id);
CREATE INDEX acemq_job_audit_target_at ON acemq_job_audit (target, at);
COMMIT;
