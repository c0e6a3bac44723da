BEGIN TRANSACTION;
CREATE TABLE acemq_binding (
  exchange TEXT NOT NULL,
  pattern TEXT NOT NULL,
  queue_id INTEGER NOT NULL,
  PRIMARY KEY (exchange, queue_id, pattern)
) WITHOUT ROWID;
INSERT INTO "acemq_binding" VALUES('events','order.*',1);
INSERT INTO "acemq_binding" VALUES('secrets','',14);
INSERT INTO "acemq_binding" VALUES('secrets','',15);
INSERT INTO "acemq_binding" VALUES('sums','a',10);
INSERT INTO "acemq_binding" VALUES('sums','b',11);
CREATE TABLE acemq_exchange (
  name TEXT PRIMARY KEY,
  kind TEXT NOT NULL
) WITHOUT ROWID;
INSERT INTO "acemq_exchange" VALUES('events','topic');
INSERT INTO "acemq_exchange" VALUES('secrets','fanout');
INSERT INTO "acemq_exchange" VALUES('sums','direct');
CREATE TABLE acemq_exclusive (
  queue_id INTEGER PRIMARY KEY,
  holder TEXT NOT NULL,
  token INTEGER NOT NULL,
  until_at INTEGER NOT NULL
);
CREATE TABLE acemq_idempotency (
	message_id VARCHAR(255) NOT NULL, 
	state VARCHAR(16) NOT NULL, 
	token BIGINT NOT NULL, 
	fingerprint BLOB, 
	recorded_at BIGINT NOT NULL, 
	expires_at BIGINT NOT NULL, 
	PRIMARY KEY (message_id)
);
INSERT INTO "acemq_idempotency" VALUES('acemq: claims by message id alone','CONFIRMED',0,NULL,1799139224697,9007199254740992);
INSERT INTO "acemq_idempotency" VALUES('mails:mail-1','CONFIRMED',1799139224700,NULL,1799139224700,4952739224706);
INSERT INTO "acemq_idempotency" VALUES('running','CLAIMED',1799139224718,NULL,1799139224718,4952739224718);
INSERT INTO "acemq_idempotency" VALUES('acemq: claims by step alone','CONFIRMED',0,NULL,4953344024721,9007199254740992);
INSERT INTO "acemq_idempotency" VALUES('billing.check:bill-1','CONFIRMED',1799139224740,NULL,1799139224740,4952739224749);
INSERT INTO "acemq_idempotency" VALUES('check:bill-1','CONFIRMED',-1799139224740,NULL,1799139224740,4952739224749);
INSERT INTO "acemq_idempotency" VALUES('billing.check:bill-2','CONFIRMED',1799139224748,NULL,1799139224748,4952739224750);
INSERT INTO "acemq_idempotency" VALUES('check:bill-2','CONFIRMED',-1799139224748,NULL,1799139224748,4952739224751);
INSERT INTO "acemq_idempotency" VALUES('changes:change-1','CONFIRMED',1799139224771,X'5DC8B1A896057E2E023BE534A9BA157F78EF07B290C10F0FD7A8624A6D9D020B',1799139224771,4952739224775);
INSERT INTO "acemq_idempotency" VALUES('secret-1','CONFIRMED',1799139224800,X'73A4C324BF68A323F3BBA0EC260D6D7EB2910E00A690773B3412A0ADFAD0D5F8',1799139224800,4952739224802);
INSERT INTO "acemq_idempotency" VALUES('pay:accepted','CONFIRMED',1799139225423,NULL,1799139225423,4952739225423);
INSERT INTO "acemq_idempotency" VALUES('audit:entry-1','CONFIRMED',1799139225477,NULL,1799139225477,4952739225477);
INSERT INTO "acemq_idempotency" VALUES('audit:entry-2','CONFIRMED',1799139225481,NULL,1799139225481,4952739225481);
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
INSERT INTO "acemq_job_attempts" VALUES('01a2e50d-ed81-7cb2-8481-c2f185238081',127654500,1,1,'vm:11737:d3f73f71',1799139225002861,1799139225012826,'retried','transient','ConnectionError','the carrier is away','  Traceback (most recent call last):
    File "/tmp/acemq-97a44fb/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-97a44fb/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away',1799139225012826);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50d-ed81-7cb2-8481-c2f185238081',127654501,2,1,'vm:11737:d3f73f71',1799139225034834,1799139225040554,'dead','transient','ConnectionError','the carrier is away','  Traceback (most recent call last):
    File "/tmp/acemq-97a44fb/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-97a44fb/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away',NULL);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50d-ee0b-7772-9ef8-747c075f6bf3',127654500,1,1,'vm:11737:7becfae2',1799139225114048,1799139225125452,'dead','cancelled','compensated: FatalError','step ''book'' failed: no courier','  Traceback (most recent call last):
    File "/tmp/acemq-97a44fb/tests/stored/programs/jobs.py", line 66, in refuse
      raise FatalError("no courier")
  acemq.errors.FatalError: no courier',NULL);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50d-ee0e-7881-a58f-daba32f3530d',127654500,1,1,'vm:11737:7becfae2',1799139225114048,1799139225125452,'dead','fatal','unresolved: FatalError','''reserve'' could not be undone: the bank refuses (the saga ended with FatalError: step ''book'' failed: no courier)','  Traceback (most recent call last):
    File "/tmp/acemq-97a44fb/tests/stored/programs/jobs.py", line 63, in undo
      await self.do(undoing)
    File "/tmp/acemq-97a44fb/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  acemq.errors.FatalError: the bank refuses',NULL);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50d-ee46-7a08-b7b1-865e1d8b1d27',127654500,1,0,'vm:11737:abf3f7c5',1799139225178947,1799139225208382,'snoozed',NULL,NULL,'waits for signal ''a''; waits for signal ''b''',NULL,2114758425208382);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50d-ee4a-7841-8889-2e0041410808',127654500,1,0,'vm:11737:abf3f7c5',1799139225178947,1799139225213002,'snoozed',NULL,NULL,'step ''flow'' waits for signal ''a''; waits for signal ''b''',NULL,2114758425213002);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50d-ee46-7a08-b7b1-865e1d8b1d27',127654501,1,0,'vm:11737:5ed09611',1799139225334717,1799139225346516,'snoozed',NULL,NULL,'waits for signal ''a''',NULL,2114758425346516);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50d-ee4a-7841-8889-2e0041410808',127654501,1,0,'vm:11737:5ed09611',1799139225334717,1799139225349847,'snoozed',NULL,NULL,'step ''flow'' waits for signal ''a''',NULL,2114758425349847);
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
INSERT INTO "acemq_job_audit" VALUES('01799139225089763052-637089b898a762',1799139225088529,'code','code',NULL,'limit','words',NULL,1,0,NULL,'1000 per 60 s');
INSERT INTO "acemq_job_audit" VALUES('01799139225386454070-ab9fbb8adf4fd6',1799139225386465,'code','code',NULL,'cap_groups','groups',NULL,1,0,NULL,'1');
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
INSERT INTO "acemq_job_dedupe_keys" VALUES('echo','key','01a2e50d-ede6-79ea-8fd4-bb08a10e64fa',0,NULL);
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
INSERT INTO "acemq_job_locks" VALUES('account','01a2e50d-edeb-7e38-905b-0ddcfe9ef1ad');
CREATE TABLE acemq_job_maintenance (
	name TEXT NOT NULL, 
	worker TEXT NOT NULL, 
	lease_until BIGINT NOT NULL, 
	PRIMARY KEY (name)
);
INSERT INTO "acemq_job_maintenance" VALUES('retention','vm:11737:7becfae2',1799139705147798);
CREATE TABLE acemq_job_meta (
	name TEXT NOT NULL, 
	value TEXT NOT NULL, 
	PRIMARY KEY (name)
);
INSERT INTO "acemq_job_meta" VALUES('installation','4d5c7ff3-489e-4254-999c-f8d0f8f85404');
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
INSERT INTO "acemq_job_queues" VALUES('results',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO "acemq_job_queues" VALUES('words',NULL,1000,60000000,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO "acemq_job_queues" VALUES('payments',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO "acemq_job_queues" VALUES('sagas',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO "acemq_job_queues" VALUES('waiting',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO "acemq_job_queues" VALUES('groups',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,1);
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
INSERT INTO "acemq_job_results" VALUES('01a2e50d-ed41-7704-985f-848cd2cfd257','echo','{"result":"Zoë €"}','application/json',4952825624821690);
INSERT INTO "acemq_job_results" VALUES('01a2e50d-ed7e-7dc8-a5e5-50d179419ed9','echo','{"result":"done"}','application/json',1799225624991198);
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
INSERT INTO "acemq_job_schedules" VALUES('yearly','0 0 1 1 *','Europe/Paris','echo','reports',0,'{"word":"report"}','application/json','latest',86400000000,60000000,'skip','cluster',86400000000,1,1,'a9af636ea9371667e9a4e548282ccc8fc2f47e8a6dbff9eb45db0e60d625c36a',1,NULL,NULL,'{"headers":{},"tags":[],"created_by":null,"max_attempts":2,"max_age":null,"retry_after_crash":false,"lock":null}');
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
INSERT INTO "acemq_job_series" VALUES(82545653,'results','echo','succeeded',3,1,0,0);
INSERT INTO "acemq_job_series" VALUES(29985653,'words','echo','succeeded',8,1,8511,8511);
INSERT INTO "acemq_job_series" VALUES(29985653,'payments','pay','retried',0,1,9965,9965);
INSERT INTO "acemq_job_series" VALUES(29985653,'payments','pay','dead',0,1,5720,5720);
INSERT INTO "acemq_job_series" VALUES(29985653,'sagas','saga.place','dead',10,2,22808,11404);
INSERT INTO "acemq_job_series" VALUES(29985653,'waiting','order','snoozed',9,1,29435,29435);
INSERT INTO "acemq_job_series" VALUES(29985653,'waiting','saga.order','snoozed',9,1,34055,34055);
INSERT INTO "acemq_job_series" VALUES(29985653,'waiting','order','snoozed',12,1,11799,11799);
INSERT INTO "acemq_job_series" VALUES(29985653,'waiting','saga.order','snoozed',12,1,15130,15130);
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
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ed81-7cb2-8481-c2f185238081','charge','{"result":"charge"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee0b-7772-9ef8-747c075f6bf3','1. done reserve (attempt 1)','{"result":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee0e-7881-a58f-daba32f3530d','1. done reserve (attempt 1)','{"result":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee0b-7772-9ef8-747c075f6bf3','2. failed book (attempt 1)','{"result":{"error_type":"FatalError","text":"step ''book'' failed: no courier","fault":"6bce080989912023"}}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee0e-7881-a58f-daba32f3530d','2. failed book (attempt 1)','{"result":{"error_type":"FatalError","text":"step ''book'' failed: no courier","fault":"6bce080989912023"}}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee0b-7772-9ef8-747c075f6bf3','3. undone reserve (attempt 1)','{"result":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee0e-7881-a58f-daba32f3530d','3. unresolved reserve (attempt 1)','{"result":{"error_type":"FatalError","text":"the bank refuses","fault":"c3760b8521d31b1c","after":"0"}}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee46-7a08-b7b1-865e1d8b1d27','charge','{"result":"charge"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee4a-7841-8889-2e0041410808','1. done charge (attempt 1)','{"result":"charge"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee46-7a08-b7b1-865e1d8b1d27','inner','{"result":"inner"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee4a-7841-8889-2e0041410808','inner','{"result":"inner"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee46-7a08-b7b1-865e1d8b1d27','outer','{"result":"inner"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee4a-7841-8889-2e0041410808','outer','{"result":"inner"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee46-7a08-b7b1-865e1d8b1d27','acemq.wait never','{"since":"2027-01-05T08:53:45.192069Z","until":"2027-01-05T08:53:45.192069Z","type":"str","schema":{"type":"string"},"saga_step":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee4a-7841-8889-2e0041410808','acemq.wait never','{"since":"2027-01-05T08:53:45.192918Z","until":"2027-01-05T08:53:45.192918Z","type":"str","schema":{"type":"string"},"saga_step":"flow"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee46-7a08-b7b1-865e1d8b1d27','acemq.signal never
1','','timeout');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee4a-7841-8889-2e0041410808','acemq.signal never
1','','timeout');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee46-7a08-b7b1-865e1d8b1d27','acemq.wait nap','{"since":"2027-01-05T08:53:45.197315Z","until":"2027-01-05T08:53:45.197315Z","type":null,"schema":{},"saga_step":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee4a-7841-8889-2e0041410808','acemq.wait nap','{"since":"2027-01-05T08:53:45.198775Z","until":"2027-01-05T08:53:45.198775Z","type":null,"schema":{},"saga_step":"flow"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee46-7a08-b7b1-865e1d8b1d27','acemq.waited never','1','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee4a-7841-8889-2e0041410808','acemq.waited never','1','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee46-7a08-b7b1-865e1d8b1d27','acemq.waited nap','null','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee4a-7841-8889-2e0041410808','acemq.waited nap','null','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee46-7a08-b7b1-865e1d8b1d27','ask a','{"result":"ask a"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee46-7a08-b7b1-865e1d8b1d27','ask b','{"result":"ask b"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee4a-7841-8889-2e0041410808','ask a','{"result":"ask a"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee4a-7841-8889-2e0041410808','ask b','{"result":"ask b"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee46-7a08-b7b1-865e1d8b1d27','acemq.wait a','{"since":"2027-01-05T08:53:45.203712Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee46-7a08-b7b1-865e1d8b1d27','acemq.wait b','{"since":"2027-01-05T08:53:45.203770Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee4a-7841-8889-2e0041410808','acemq.wait a','{"since":"2027-01-05T08:53:45.205011Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":"flow"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee4a-7841-8889-2e0041410808','acemq.wait b','{"since":"2027-01-05T08:53:45.205034Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":"flow"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee46-7a08-b7b1-865e1d8b1d27','acemq.signal early
1','{"result":"got early"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee46-7a08-b7b1-865e1d8b1d27','acemq.signal b
1','{"result":"got b"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee4a-7841-8889-2e0041410808','acemq.signal early
1','{"result":"got early"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee4a-7841-8889-2e0041410808','acemq.signal b
1','{"result":"got b"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee46-7a08-b7b1-865e1d8b1d27','acemq.waited b','1','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee4a-7841-8889-2e0041410808','acemq.waited b','1','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee46-7a08-b7b1-865e1d8b1d27','got b','{"result":"got b"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50d-ee4a-7841-8889-2e0041410808','got b','{"result":"got b"}','application/json');
CREATE TABLE acemq_job_subqueues (
	queue TEXT NOT NULL, 
	task TEXT NOT NULL, 
	node TEXT NOT NULL, 
	rank_key SMALLINT NOT NULL, 
	nonce BIGINT NOT NULL, 
	PRIMARY KEY (queue, task, node, rank_key, nonce)
);
INSERT INTO "acemq_job_subqueues" VALUES('words','echo','',0,2393269422970589199);
INSERT INTO "acemq_job_subqueues" VALUES('payments','pay','',0,-1799139225146061);
INSERT INTO "acemq_job_subqueues" VALUES('results','echo','',0,-1799139225146061);
INSERT INTO "acemq_job_subqueues" VALUES('sagas','saga.place','',0,-1799139225146061);
INSERT INTO "acemq_job_subqueues" VALUES('waiting','order','',0,705779469016877274);
INSERT INTO "acemq_job_subqueues" VALUES('waiting','saga.order','',0,1218547795998692105);
INSERT INTO "acemq_job_subqueues" VALUES('groups','echo','',0,7702424859793236949);
INSERT INTO "acemq_job_subqueues" VALUES('confirmations','confirm','',0,6437288280981619475);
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
INSERT INTO "acemq_job_ticks" VALUES('yearly','cluster',1799139224965820);
CREATE TABLE acemq_job_waits (
	job_id TEXT NOT NULL, 
	parent TEXT NOT NULL, 
	failed SMALLINT NOT NULL, 
	PRIMARY KEY (job_id, parent)
);
INSERT INTO "acemq_job_waits" VALUES('01a2e50d-edf8-792e-8a11-ce51ab256bb6','01a2e50d-edf6-779b-a6b4-ba25551fac53',0);
INSERT INTO "acemq_job_waits" VALUES('01a2e50d-edf8-792e-8a11-ce51ab256bb6','01a2e50d-ede6-79ea-8fd4-bb08a10e64fa',0);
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
INSERT INTO "acemq_jobs" VALUES('01a2e50d-ed6b-76c6-ae2e-dc8ebaf506fd','words','echo','',0,4952825624821690,4952739224821690,4952825624821690,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,4952825624821690,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"never"}','application/json',NULL,1,0,1,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50d-ede6-79ea-8fd4-bb08a10e64fa','words','echo','',0,1799139225062872,1799139225062872,1799139225062872,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139225062872,NULL,'key',0,NULL,NULL,NULL,1,NULL,NULL,'{"word":"once"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50d-edeb-7e38-905b-0ddcfe9ef1ad','words','echo','',0,1799139225068049,1799139225068049,1799139225068049,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139225068049,NULL,NULL,NULL,'account',NULL,NULL,NULL,NULL,NULL,'{"word":"first"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50d-edf6-779b-a6b4-ba25551fac53','words','echo','',0,1799139225078687,1799139225078687,1799139225078687,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139225078687,NULL,NULL,NULL,'account',NULL,NULL,1,NULL,NULL,'{"word":"second"}','application/json',NULL,1,-1,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50d-edf8-792e-8a11-ce51ab256bb6','words','echo','',0,1799139225082337,1799139225082337,1799139225082337,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139225082337,NULL,NULL,NULL,NULL,'["01a2e50d-edf6-779b-a6b4-ba25551fac53","01a2e50d-ede6-79ea-8fd4-bb08a10e64fa"]',0,NULL,NULL,NULL,'{"word":"last"}','application/json',NULL,1,-2,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50d-ee46-7a08-b7b1-865e1d8b1d27','waiting','order','',0,2114758425346516,1799139225160416,2114758425346516,127654501,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139225160416,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"charge"}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50d-ee4a-7841-8889-2e0041410808','waiting','saga.order','',0,2114758425349847,1799139225162649,2114758425349847,127654501,0,0,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139225162649,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"charge"}','application/json','{"acemq-saga":"1"}',1,0,4,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50d-ef21-70e3-8177-a480c85e554f','groups','echo','',0,1799139225377667,1799139225377667,1799139225377667,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139225377667,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"a"}','application/json','{"acemq-group":"a"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO "acemq_jobs" VALUES('01a2e50d-ef25-7314-a7b0-b273c0b61b25','groups','echo','',0,1799139225381338,1799139225381338,1799139225381338,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139225381338,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"a"}','application/json','{"acemq-group":"a"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO "acemq_jobs" VALUES('01a2e50d-ef27-76c2-83f3-3d87fca01924','groups','echo','',0,1799139225383558,1799139225383558,1799139225383558,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139225383558,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"a"}','application/json','{"acemq-group":"a"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO "acemq_jobs" VALUES('01a2e50d-ef28-735d-821a-95488c7e4991','groups','echo','',0,1799139225384319,1799139225384319,1799139225384319,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139225384319,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"b"}','application/json','{"acemq-group":"b"}',1,0,0,NULL,NULL,320532805010673524);
INSERT INTO "acemq_jobs" VALUES('01a2e50d-f323-7219-921c-e003dd207407','confirmations','confirm','',0,1799139226411332,1799139226411332,1799139226411332,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139226411332,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"name":"confirmation"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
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
INSERT INTO "acemq_jobs_dead" VALUES('01a2e50d-ed81-7cb2-8481-c2f185238081','payments','pay','',0,1799139225012826,1799139224962017,1799139224962017,127654501,2,0,'vm:11737:d3f73f71',1799139225034834,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,'transient','the carrier is away',NULL,NULL,1799139224962017,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,1799139225040554,'transient','ConnectionError','the carrier is away','  Traceback (most recent call last):
    File "/tmp/acemq-97a44fb/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-97a44fb/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away','7079c33b19b3da32',0,NULL,NULL);
INSERT INTO "acemq_jobs_dead" VALUES('01a2e50d-ee0b-7772-9ef8-747c075f6bf3','sagas','saga.place','',0,1799139225100132,1799139225100132,1799139225100132,127654500,1,0,'vm:11737:7becfae2',1799139225114048,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139225100132,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"release"}','application/json','{"acemq-saga":"1"}',1,1799139225125452,'cancelled','compensated: FatalError','step ''book'' failed: no courier','  Traceback (most recent call last):
    File "/tmp/acemq-97a44fb/tests/stored/programs/jobs.py", line 66, in refuse
      raise FatalError("no courier")
  acemq.errors.FatalError: no courier','6bce080989912023',0,NULL,NULL);
INSERT INTO "acemq_jobs_dead" VALUES('01a2e50d-ee0e-7881-a58f-daba32f3530d','sagas','saga.place','',0,1799139225102653,1799139225102653,1799139225102653,127654500,1,0,'vm:11737:7becfae2',1799139225114048,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139225102653,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"refund"}','application/json','{"acemq-saga":"1"}',1,1799139225125452,'fatal','unresolved: FatalError','''reserve'' could not be undone: the bank refuses (the saga ended with FatalError: step ''book'' failed: no courier)','  Traceback (most recent call last):
    File "/tmp/acemq-97a44fb/tests/stored/programs/jobs.py", line 63, in undo
      await self.do(undoing)
    File "/tmp/acemq-97a44fb/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  acemq.errors.FatalError: the bank refuses','half-done',0,NULL,NULL);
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
INSERT INTO "acemq_jobs_done" VALUES('01a2e50d-ed41-7704-985f-848cd2cfd257','results','echo','',0,4952739224821690,4952739224821690,4952739224821690,1,1,0,'vm:11737:2e70166f',4952739224821690,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,4952739224821690,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"Zoë €"}','application/json',NULL,1,4952739224821690,0,'succeeded',NULL);
INSERT INTO "acemq_jobs_done" VALUES('01a2e50d-ed7e-7dc8-a5e5-50d179419ed9','words','echo','',0,1799139224959044,1799139224959044,1799139224959044,127654499,1,0,'vm:11737:7aff897a',1799139224982687,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139224959044,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"done"}','application/json',NULL,1,1799139224991198,8511,'succeeded',NULL);
CREATE TABLE acemq_message (
  seq INTEGER PRIMARY KEY AUTOINCREMENT,
  queue_id INTEGER NOT NULL,
  state INTEGER NOT NULL,
  rank_key INTEGER NOT NULL,
  visible_at INTEGER NOT NULL,
  token INTEGER NOT NULL DEFAULT 0,
  expires_at INTEGER,
  enqueued_at INTEGER NOT NULL,
  holder TEXT,
  exchange TEXT NOT NULL,
  routing_key TEXT NOT NULL,
  headers TEXT NOT NULL,
  properties TEXT NOT NULL,
  body BLOB NOT NULL
);
INSERT INTO "acemq_message" VALUES(1,1,0,0,1799139224553581,0,NULL,1799139224553581,NULL,'events','order.placed','{"x-acemq-id":"o-1","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"o-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139224553,"x-acemq-origin":"acemq@vm","client":"Zo\u00eb \u20ac \ud83d\ude00","number":1}','{"type":"application/json","ordering_key":"f\u00fcr"}',X'AC010022626F756E6422');
INSERT INTO "acemq_message" VALUES(2,1,0,0,1799139224556899,0,NULL,1799139224556899,NULL,'','orders','{"x-acemq-id":"o-large","x-acemq-type":"orders","x-acemq-version":1,"x-acemq-correlation":"o-large","x-acemq-attempt":1,"x-acemq-first-seen":1799139224554,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC010165346639613763392D666130642D346336352D616465622D353834616365393636653363');
INSERT INTO "acemq_message" VALUES(3,4,0,0,1799139224557646,0,NULL,1799139224557646,NULL,'','urgent','{"x-acemq-id":"2022144c-5925-47bd-abc2-3f82fdca91e7","x-acemq-type":"urgent","x-acemq-version":1,"x-acemq-correlation":"2022144c-5925-47bd-abc2-3f82fdca91e7","x-acemq-attempt":1,"x-acemq-first-seen":1799139224557,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC0100226E6F726D616C22');
INSERT INTO "acemq_message" VALUES(4,3,0,0,1799139224559134,0,NULL,1799139224559134,NULL,'','urgent.high','{"x-acemq-id":"995aba73-1f22-41c7-801d-3914294a0889","x-acemq-type":"urgent","x-acemq-version":1,"x-acemq-correlation":"995aba73-1f22-41c7-801d-3914294a0889","x-acemq-attempt":1,"x-acemq-first-seen":1799139224558,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC0100226869676822');
INSERT INTO "acemq_message" VALUES(5,5,2,0,1799139225559836,0,NULL,1799139224559836,NULL,'','later','{"x-acemq-id":"f8af9102-ac19-481a-918f-e0888ede491b","x-acemq-type":"later","x-acemq-version":1,"x-acemq-correlation":"f8af9102-ac19-481a-918f-e0888ede491b","x-acemq-attempt":1,"x-acemq-first-seen":1799139224559,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC01002264756522');
INSERT INTO "acemq_message" VALUES(6,5,2,0,4952739224560431,0,NULL,1799139224560431,NULL,'','later','{"x-acemq-id":"1ae22829-8967-44f6-8f53-2ec606c5a206","x-acemq-type":"later","x-acemq-version":1,"x-acemq-correlation":"1ae22829-8967-44f6-8f53-2ec606c5a206","x-acemq-attempt":1,"x-acemq-first-seen":1799139224560,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC0100226E6576657222');
INSERT INTO "acemq_message" VALUES(8,6,2,0,1799139225598107,1,NULL,1799139224577086,NULL,'','failing','{"x-acemq-id":"39e4093a-8868-4a76-ba89-95c1c2229489","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"39e4093a-8868-4a76-ba89-95c1c2229489","x-acemq-attempt":2,"x-acemq-first-seen":1799139224576,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'227265747269656422');
INSERT INTO "acemq_message" VALUES(11,7,0,0,1799139224599155,0,NULL,1799139224599155,NULL,'','failing.dlq','{"x-acemq-id":"3154037c-a260-44b2-90b2-e8e2f818a5fb","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"3154037c-a260-44b2-90b2-e8e2f818a5fb","x-acemq-attempt":1,"x-acemq-first-seen":1799139224578,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no such customer","x-acemq-failed-queue":"failing","x-acemq-failed-at":1799139224596,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm"}','{"type":"application/json"}',X'2272656A656374656422');
INSERT INTO "acemq_message" VALUES(12,8,0,0,1799139224599155,0,NULL,1799139224599155,NULL,'','failing.parked','{"x-acemq-id":"a5461265-eace-45c9-a31a-685c775acdbd","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"a5461265-eace-45c9-a31a-685c775acdbd","x-acemq-attempt":1,"x-acemq-first-seen":1799139224579,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: look at it","x-acemq-failed-queue":"failing","x-acemq-failed-at":1799139224596,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm"}','{"type":"application/json"}',X'227061726B656422');
INSERT INTO "acemq_message" VALUES(13,9,0,0,1799139224643701,0,NULL,1799139224643701,NULL,'','ledger.0','{"x-acemq-id":"28ed1af1-a74a-4ea9-98e9-92a29addf079","x-acemq-type":"ledger.0","x-acemq-version":1,"x-acemq-correlation":"28ed1af1-a74a-4ea9-98e9-92a29addf079","x-acemq-attempt":1,"x-acemq-first-seen":1799139224643,"x-acemq-origin":"acemq@vm"}','{"type":"application/vnd.acemq.encrypted"}',X'AE01016BF576E3881FE00F57021CDA4CD4170FCFA7654854685E85C72401E1AA60');
INSERT INTO "acemq_message" VALUES(14,9,0,0,1799139224644557,0,NULL,1799139224644557,NULL,'','ledger.0','{"x-acemq-id":"29885a54-e69e-46f9-8e1f-47c7a962cfc0","x-acemq-type":"ledger.0","x-acemq-version":1,"x-acemq-correlation":"29885a54-e69e-46f9-8e1f-47c7a962cfc0","x-acemq-attempt":1,"x-acemq-first-seen":1799139224644,"x-acemq-origin":"acemq@vm"}','{"type":"application/vnd.acemq.encrypted"}',X'AE01016B074EC6AAB5A0890B70A67C40257F585606D5072716D270E0238FF124BF');
INSERT INTO "acemq_message" VALUES(16,11,0,0,1799139224668813,0,NULL,1799139224668813,NULL,'','sums.b','{"x-acemq-id":"805c7969-43db-4bf0-85b3-1cb375e4d807","x-acemq-type":"sums","x-acemq-version":1,"x-acemq-correlation":"805c7969-43db-4bf0-85b3-1cb375e4d807","x-acemq-attempt":1,"x-acemq-first-seen":1799139224666,"x-acemq-origin":"acemq@vm","x-acemq-route":"a,b","x-acemq-route-position":1,"x-acemq-route-id":"1ff17a64-2988-4dbd-a08f-542e0e405622"}','{"type":"application/json"}',X'32');
INSERT INTO "acemq_message" VALUES(18,15,0,0,1799139224784765,0,NULL,1799139224784765,NULL,'secrets','any','{"x-acemq-id":"secret-1","x-acemq-type":"any","x-acemq-version":1,"x-acemq-correlation":"secret-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139224783,"x-acemq-origin":"acemq@vm"}','{"type":"application/vnd.acemq.encrypted"}',X'AE01016B79646940EC7395CB1B1876B316ACE4C310E365D24863DA048AD3DDCD12BB9C7E9E61160E4F5F');
INSERT INTO "acemq_message" VALUES(23,21,0,0,1799139225433358,0,NULL,1799139225433358,NULL,'','pay.dlq','{"x-acemq-id":"rejected","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no credit","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139225432,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm"}','{"type":"application/json"}',X'35');
INSERT INTO "acemq_message" VALUES(24,22,0,0,1799139225440564,0,NULL,1799139225440564,NULL,'','pay.parked','{"x-acemq-id":"parked","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: odd","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139225435,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm"}','{"type":"application/json"}',X'35');
INSERT INTO "acemq_message" VALUES(25,21,0,0,1799139225444715,0,NULL,1799139225444715,NULL,'','pay.dlq','{"x-acemq-id":"failed","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"exhausted 1 attempt: no reason given","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139225436,"x-acemq-failed-as":"exhausted","x-acemq-failed-by":"acemq@vm"}','{"type":"application/json"}',X'35');
CREATE TABLE acemq_meta (
  name TEXT PRIMARY KEY,
  value TEXT NOT NULL
) WITHOUT ROWID;
INSERT INTO "acemq_meta" VALUES('schema','1');
INSERT INTO "acemq_meta" VALUES('topology','60a100a0:18601256628');
CREATE TABLE acemq_outbox (
	seq INTEGER NOT NULL PRIMARY KEY AUTOINCREMENT, 
	id VARCHAR(64) NOT NULL, 
	order_key VARCHAR(255), 
	exchange_name VARCHAR(255) NOT NULL, 
	routing_key VARCHAR(255) NOT NULL, 
	body BLOB NOT NULL, 
	content_type VARCHAR(255), 
	headers TEXT NOT NULL, 
	created_at BIGINT NOT NULL, 
	attempts INTEGER DEFAULT '0' NOT NULL, 
	last_error VARCHAR(1000), 
	not_before BIGINT, 
	leased_until BIGINT, 
	lease_token BIGINT DEFAULT '0' NOT NULL, 
	published_at BIGINT, 
	UNIQUE (id)
);
INSERT INTO "acemq_outbox" VALUES(1,'r-0','ada','','records',X'30','application/json','{"x-acemq-id":"r-0","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-0","x-acemq-attempt":1,"x-acemq-first-seen":1799139225512}',1799139225512,0,NULL,NULL,NULL,1,1799139225517);
INSERT INTO "acemq_outbox" VALUES(2,'r-1','ada','','records',X'31','application/json','{"x-acemq-id":"r-1","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139225513}',1799139225513,0,NULL,NULL,NULL,0,NULL);
INSERT INTO "acemq_outbox" VALUES(3,'r-2','ada','','records',X'32','application/json','{"x-acemq-id":"r-2","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-2","x-acemq-attempt":1,"x-acemq-first-seen":1799139225513}',1799139225513,0,NULL,NULL,NULL,0,NULL);
INSERT INTO "acemq_outbox" VALUES(4,'16059067-2815-49a6-b8c1-5bffd2b024ca','bob','','entries',X'22656E74727922','application/json','{"x-acemq-id":"16059067-2815-49a6-b8c1-5bffd2b024ca","x-acemq-type":"entries","x-acemq-version":1,"x-acemq-correlation":"16059067-2815-49a6-b8c1-5bffd2b024ca","x-acemq-attempt":1,"x-acemq-first-seen":1799139226402,"x-acemq-origin":"bank@vm"}',1799139226402,0,NULL,NULL,NULL,0,NULL);
CREATE TABLE acemq_owner (
  queue_id INTEGER NOT NULL,
  holder TEXT NOT NULL,
  until_at INTEGER NOT NULL,
  PRIMARY KEY (queue_id, holder)
) WITHOUT ROWID;
CREATE TABLE acemq_queue (
  id INTEGER PRIMARY KEY AUTOINCREMENT,
  name TEXT NOT NULL UNIQUE,
  spec TEXT NOT NULL
);
INSERT INTO "acemq_queue" VALUES(1,'orders','{}');
INSERT INTO "acemq_queue" VALUES(2,'urgent.low','{}');
INSERT INTO "acemq_queue" VALUES(3,'urgent.high','{}');
INSERT INTO "acemq_queue" VALUES(4,'urgent','{}');
INSERT INTO "acemq_queue" VALUES(5,'later','{}');
INSERT INTO "acemq_queue" VALUES(6,'failing','{"dead_letter":true}');
INSERT INTO "acemq_queue" VALUES(7,'failing.dlq','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(8,'failing.parked','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(9,'ledger.0','{"ordered":true}');
INSERT INTO "acemq_queue" VALUES(10,'sums.a','{}');
INSERT INTO "acemq_queue" VALUES(11,'sums.b','{}');
INSERT INTO "acemq_queue" VALUES(12,'sums.a.dlq','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(13,'sums.a.parked','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(14,'secret','{"dead_letter":true}');
INSERT INTO "acemq_queue" VALUES(15,'secret-copy','{"dead_letter":true}');
INSERT INTO "acemq_queue" VALUES(16,'secret.dlq','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(17,'secret.parked','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(18,'secret-copy.dlq','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(19,'secret-copy.parked','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(20,'pay','{"dead_letter":true}');
INSERT INTO "acemq_queue" VALUES(21,'pay.dlq','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(22,'pay.parked','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(23,'records','{}');
INSERT INTO "acemq_queue" VALUES(24,'entries','{}');
CREATE TABLE acemq_schema_registry (
	id BIGINT NOT NULL, 
	subject VARCHAR(255) NOT NULL, 
	version INTEGER NOT NULL, 
	kind VARCHAR(255) NOT NULL, 
	definition TEXT NOT NULL, 
	fingerprint VARCHAR(64) NOT NULL, 
	PRIMARY KEY (id), 
	CONSTRAINT acemq_schema_registry_version UNIQUE (subject, version), 
	CONSTRAINT acemq_schema_registry_fingerprint UNIQUE (subject, fingerprint)
);
INSERT INTO "acemq_schema_registry" VALUES(1,'orders',1,'avro','{"type": "string"}','38a346cadbd3820527bdd4c8fa746275ff6b6435dcb4a7c22e0b2c68bcfed961');
CREATE TABLE acemq_stream_offsets (
	reader VARCHAR(255) NOT NULL, 
	stream VARCHAR(255) NOT NULL, 
	last_offset BIGINT NOT NULL, 
	saved_at BIGINT NOT NULL, 
	PRIMARY KEY (reader, stream)
);
INSERT INTO "acemq_stream_offsets" VALUES('search','audit',41,1799139225535);
CREATE INDEX acemq_message_ready ON acemq_message (queue_id, rank_key, seq) WHERE state = 0;
CREATE INDEX acemq_message_waiting ON acemq_message (queue_id, visible_at, seq) WHERE state <> 0;
CREATE INDEX acemq_message_expiry ON acemq_message (expires_at) WHERE expires_at IS NOT NULL;
CREATE INDEX acemq_idempotency_expiry ON acemq_idempotency (expires_at);
CREATE INDEX acemq_jobs_later ON acemq_jobs (queue, task, node, rank_key, due_at) WHERE state BETWEEN 0 AND 0 AND turn IS NOT NULL AND waiting > 0;
CREATE INDEX acemq_jobs_leased ON acemq_jobs (queue, task) WHERE state > 0;
CREATE INDEX acemq_jobs_blocked ON acemq_jobs (lock_key, created_at, id) WHERE state < 0;
CREATE INDEX acemq_jobs_blocked_in ON acemq_jobs (queue, state, task) WHERE state < 0;
CREATE INDEX acemq_jobs_cancelled ON acemq_jobs (worker) WHERE cancel_at IS NOT NULL;
CREATE INDEX acemq_jobs_pending ON acemq_jobs (queue, task, node, rank_key, due_at, created_at, id) WHERE state = 0;
CREATE INDEX acemq_jobs_scheduled ON acemq_jobs (schedule, scope) WHERE schedule IS NOT NULL;
CREATE INDEX acemq_jobs_turns ON acemq_jobs (queue, task, node, rank_key, turn, due_at, created_at, id) WHERE state BETWEEN 0 AND 0 AND turn IS NOT NULL AND waiting = 0;
CREATE INDEX acemq_jobs_done_finished_at ON acemq_jobs_done (finished_at, id);
CREATE INDEX acemq_jobs_done_task_finished_at ON acemq_jobs_done (task, finished_at, id);
CREATE INDEX acemq_jobs_done_queue_finished_at ON acemq_jobs_done (queue, finished_at, id);
CREATE INDEX acemq_jobs_dead_reason_dead_at ON acemq_jobs_dead (reason, dead_at, id);
CREATE INDEX acemq_jobs_dead_queue_dead_at ON acemq_jobs_dead (queue, dead_at, id);
CREATE INDEX acemq_jobs_dead_task_dead_at ON acemq_jobs_dead (task, dead_at, id);
CREATE INDEX acemq_jobs_dead_fault_dead_at ON acemq_jobs_dead (fault, dead_at, id);
CREATE INDEX acemq_jobs_dead_dead_at ON acemq_jobs_dead (dead_at, id);
CREATE INDEX acemq_job_waits_parent_failed_job ON acemq_job_waits (parent, failed, job_id);
CREATE INDEX acemq_job_waits_job_id_failed_parent ON acemq_job_waits (job_id, failed, parent);
CREATE INDEX acemq_job_dedupe_keys_job ON acemq_job_dedupe_keys (job_id);
CREATE INDEX acemq_job_dedupe_keys_expires_at ON acemq_job_dedupe_keys (expires_at);
CREATE INDEX acemq_job_claims_job ON acemq_job_claims (job_id);
CREATE INDEX acemq_job_claims_expires_at ON acemq_job_claims (expires_at);
CREATE INDEX acemq_job_tags_job ON acemq_job_tags (job_id);
CREATE INDEX acemq_job_results_expires_at ON acemq_job_results (expires_at);
CREATE INDEX acemq_job_starts_expires_at ON acemq_job_starts (expires_at);
CREATE INDEX acemq_job_occurrences_made_at ON acemq_job_occurrences (made_at);
CREATE INDEX acemq_job_occurrences_name_due_at ON acemq_job_occurrences (name, due_at);
CREATE INDEX acemq_job_audit_at ON acemq_job_audit (at, id);
CREATE INDEX acemq_job_audit_target_at ON acemq_job_audit (target, at);
CREATE INDEX acemq_outbox_order ON acemq_outbox (order_key, seq) WHERE COALESCE(published_at, 0) = 0;
CREATE INDEX acemq_outbox_pending ON acemq_outbox (created_at, id) WHERE published_at IS NULL;
CREATE INDEX acemq_outbox_published ON acemq_outbox (published_at) WHERE published_at IS NOT NULL;
DELETE FROM "sqlite_sequence";
INSERT INTO "sqlite_sequence" VALUES('acemq_queue',24);
INSERT INTO "sqlite_sequence" VALUES('acemq_message',25);
INSERT INTO "sqlite_sequence" VALUES('acemq_outbox',4);
COMMIT;
