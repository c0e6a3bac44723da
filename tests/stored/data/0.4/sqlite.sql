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
INSERT INTO "acemq_idempotency" VALUES('acemq: claims by message id alone','CONFIRMED',0,NULL,1799139230216,9007199254740992);
INSERT INTO "acemq_idempotency" VALUES('mails:mail-1','CONFIRMED',1799139230218,NULL,1799139230218,4952739230220);
INSERT INTO "acemq_idempotency" VALUES('running','CLAIMED',1799139230224,NULL,1799139230224,4952739230224);
INSERT INTO "acemq_idempotency" VALUES('acemq: claims by step alone','CONFIRMED',0,NULL,4953344030225,9007199254740992);
INSERT INTO "acemq_idempotency" VALUES('billing.check:bill-1','CONFIRMED',1799139230248,NULL,1799139230248,4952739230259);
INSERT INTO "acemq_idempotency" VALUES('check:bill-1','CONFIRMED',-1799139230248,NULL,1799139230252,4952739230260);
INSERT INTO "acemq_idempotency" VALUES('billing.check:bill-2','CONFIRMED',1799139230255,NULL,1799139230255,4952739230261);
INSERT INTO "acemq_idempotency" VALUES('check:bill-2','CONFIRMED',-1799139230255,NULL,1799139230255,4952739230261);
INSERT INTO "acemq_idempotency" VALUES('changes:change-1','CONFIRMED',1799139230309,X'5DC8B1A896057E2E023BE534A9BA157F78EF07B290C10F0FD7A8624A6D9D020B',1799139230309,4952739230320);
INSERT INTO "acemq_idempotency" VALUES('secret-1','CONFIRMED',1799139230344,X'73A4C324BF68A323F3BBA0EC260D6D7EB2910E00A690773B3412A0ADFAD0D5F8',1799139230344,4952739230348);
INSERT INTO "acemq_idempotency" VALUES('pay:accepted','CONFIRMED',1799139231393,NULL,1799139231393,4952739231393);
INSERT INTO "acemq_idempotency" VALUES('acemq: claims by stream alone','CONFIRMED',0,NULL,4953344031398,9007199254740992);
INSERT INTO "acemq_idempotency" VALUES('audit read by search/note:entry-1','CONFIRMED',1799139231452,NULL,1799139231452,4952739231452);
INSERT INTO "acemq_idempotency" VALUES('audit:entry-1','CONFIRMED',-1799139231452,NULL,1799139231453,4952739231453);
INSERT INTO "acemq_idempotency" VALUES('audit read by search/note:entry-2','CONFIRMED',1799139231456,NULL,1799139231456,4952739231456);
INSERT INTO "acemq_idempotency" VALUES('audit:entry-2','CONFIRMED',-1799139231456,NULL,1799139231456,4952739231456);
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
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-0338-7a06-887a-37a68f66bb2a',127654522,1,1,'vm:12031:c780225d',1799139230572283,1799139230581067,'retried','transient','ConnectionError','the carrier is away','  Traceback (most recent call last):
    File "/tmp/acemq-80a10149/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-80a10149/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away',1799139230581067);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-0338-7a06-887a-37a68f66bb2a',127654523,2,1,'vm:12031:c780225d',1799139230591529,1799139230601062,'dead','transient','ConnectionError','the carrier is away','  Traceback (most recent call last):
    File "/tmp/acemq-80a10149/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-80a10149/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away',NULL);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-03d5-750d-b8c5-1213e6957373',127654522,1,1,'vm:12031:c8f77fce',1799139230706603,1799139230732248,'dead','transient','ConnectionError','the carrier is away; a requeue does not repeat the failed step ''ship'', as the code has gone on since. If that work is still needed, enqueue a new job for it, and check the step''s own retry=','  Traceback (most recent call last):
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
  ConnectionError: the carrier is away',NULL);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-04c2-73e4-8c92-bb0fde5ba339',127654523,1,1,'vm:12031:9115caa0',1799139230943010,1799139230976176,'dead','cancelled','compensated: FatalError','step ''book'' failed: no courier','  Traceback (most recent call last):
    File "/tmp/acemq-80a10149/tests/stored/programs/jobs.py", line 66, in refuse
      raise FatalError("no courier")
  acemq.errors.FatalError: no courier',NULL);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-04c8-7c65-9a0a-4695d8f354cd',127654523,1,1,'vm:12031:9115caa0',1799139230943010,1799139230976176,'dead','fatal','unresolved: FatalError','''reserve'' could not be undone: the bank refuses (the saga ended with FatalError: step ''book'' failed: no courier)','  Traceback (most recent call last):
    File "/tmp/acemq-80a10149/tests/stored/programs/jobs.py", line 63, in undo
      await self.do(undoing)
    File "/tmp/acemq-80a10149/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  acemq.errors.FatalError: the bank refuses',NULL);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-053e-7d94-b3d3-729c97a8b398',127654524,1,0,'vm:12031:6128c2c8',1799139231062435,1799139231153951,'snoozed',NULL,NULL,'waits for signal ''a''; waits for signal ''b''',NULL,2114758431153951);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-0549-7233-ab39-e8d2d99716e9',127654524,1,0,'vm:12031:6128c2c8',1799139231062435,1799139231170539,'snoozed',NULL,NULL,'step ''flow'' waits for signal ''a''; waits for signal ''b''',NULL,2114758431170539);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-053e-7d94-b3d3-729c97a8b398',127654525,1,0,'vm:12031:f5baf213',1799139231228565,1799139231252679,'snoozed',NULL,NULL,'waits for signal ''a''',NULL,2114758431252679);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-0549-7233-ab39-e8d2d99716e9',127654525,1,0,'vm:12031:f5baf213',1799139231228565,1799139231264881,'snoozed',NULL,NULL,'step ''flow'' waits for signal ''a''',NULL,2114758431264881);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-06fe-7b71-a521-e3ebfddc3bff',127654526,1,0,'vm:12031:2eab79e5',1799139231511203,1799139231561976,'snoozed',NULL,NULL,'step ''refuse'' waits for signal ''go''',NULL,2114758431561976);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-06f8-796f-98ea-6ec12813a3d1',127654526,1,0,'vm:12031:2eab79e5',1799139231511203,1799139231577620,'snoozed',NULL,NULL,'waits for signal ''go''',NULL,2114758431577620);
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
INSERT INTO "acemq_job_audit" VALUES('01799139230662470733-bbcc251b81da40',1799139230661243,'code','code',NULL,'limit','words',NULL,1,0,NULL,'1000 per 60 s');
INSERT INTO "acemq_job_audit" VALUES('01799139231312513189-e2dcd0bdbb2d59',1799139231312525,'code','code',NULL,'cap_groups','groups',NULL,1,0,NULL,'1');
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
INSERT INTO "acemq_job_dedupe_keys" VALUES('echo','key','01a2e50e-03a9-75c7-ba0c-5b87511eb771',0,NULL);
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
INSERT INTO "acemq_job_locks" VALUES('account','01a2e50e-03af-769b-bfbc-bf43e6a7770f');
CREATE TABLE acemq_job_maintenance (
	name TEXT NOT NULL, 
	worker TEXT NOT NULL, 
	lease_until BIGINT NOT NULL, 
	PRIMARY KEY (name)
);
INSERT INTO "acemq_job_maintenance" VALUES('retention','vm:12031:c8f77fce',1799139710896229);
CREATE TABLE acemq_job_meta (
	name TEXT NOT NULL, 
	value TEXT NOT NULL, 
	PRIMARY KEY (name)
);
INSERT INTO "acemq_job_meta" VALUES('installation','090d8967-c01f-416b-846c-0e3ded122453');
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
INSERT INTO "acemq_job_queues" VALUES('fulfilments',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO "acemq_job_queues" VALUES('sagas',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO "acemq_job_queues" VALUES('waiting',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO "acemq_job_queues" VALUES('groups',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,1);
INSERT INTO "acemq_job_queues" VALUES('bookings',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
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
INSERT INTO "acemq_job_results" VALUES('01a2e50e-02e8-73dc-bcf1-b2d7045aa185','echo','{"result":"Zoë €"}','application/json',4952825630358960);
INSERT INTO "acemq_job_results" VALUES('01a2e50e-0332-7e70-ac26-a4ea5d3ae9e6','echo','{"result":"done"}','application/json',1799225630564150);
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
INSERT INTO "acemq_job_series" VALUES(82545653,'results','echo','succeeded',15,1,0,0);
INSERT INTO "acemq_job_series" VALUES(29985653,'words','echo','succeeded',13,1,13138,13138);
INSERT INTO "acemq_job_series" VALUES(29985653,'payments','pay','retried',11,1,8784,8784);
INSERT INTO "acemq_job_series" VALUES(29985653,'payments','pay','dead',11,1,9533,9533);
INSERT INTO "acemq_job_series" VALUES(29985653,'fulfilments','fulfil','dead',15,1,25645,25645);
INSERT INTO "acemq_job_series" VALUES(29985653,'sagas','saga.place','dead',4,2,66332,33166);
INSERT INTO "acemq_job_series" VALUES(29985653,'waiting','order','snoozed',14,1,91516,91516);
INSERT INTO "acemq_job_series" VALUES(29985653,'waiting','saga.order','snoozed',14,1,108104,108104);
INSERT INTO "acemq_job_series" VALUES(29985653,'waiting','order','snoozed',10,1,24114,24114);
INSERT INTO "acemq_job_series" VALUES(29985653,'waiting','saga.order','snoozed',10,1,36316,36316);
INSERT INTO "acemq_job_series" VALUES(29985653,'bookings','saga.pay','snoozed',12,1,50773,50773);
INSERT INTO "acemq_job_series" VALUES(29985653,'bookings','flow','snoozed',12,1,66417,66417);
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
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-0338-7a06-887a-37a68f66bb2a','charge','{"result":"charge"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-03d5-750d-b8c5-1213e6957373','charge','{"result":"charge"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-03d5-750d-b8c5-1213e6957373','acemq.wait nap','{"since":"2027-01-05T08:53:50.720248Z","until":"2027-01-05T08:53:50.720248Z","version":1}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-03d5-750d-b8c5-1213e6957373','acemq.waited nap','null','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-03d5-750d-b8c5-1213e6957373','acemq.notes 1','[{"number":1,"kind":"retry","name":"ship","data":{"payload":"{\"fence\":127654522,\"failed_at\":\"2027-01-05T08:53:50.722675Z\",\"until\":\"2027-01-05T08:53:50.722675Z\",\"is_timeout\":false,\"period\":null,\"overdue\":\"P0D\"}","content_type":"application/json"},"error_type":"ConnectionError"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-03d5-750d-b8c5-1213e6957373','acemq.notes 2','[{"number":2,"kind":"failed","name":"ship","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ConnectionError\\\",\\\"builtins:OSError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"the carrier is away\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"the carrier is away\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ConnectionError"},{"number":3,"kind":"called","name":"alert","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-03d5-750d-b8c5-1213e6957373','alert','{"result":"alert"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-04c2-73e4-8c92-bb0fde5ba339','acemq.notes 1','[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"reserve\",\"book\"]","content_type":"application/json"}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-04c8-7c65-9a0a-4695d8f354cd','acemq.notes 1','[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"reserve\",\"book\"]","content_type":"application/json"}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-04c2-73e4-8c92-bb0fde5ba339','1. done reserve (attempt 1)','{"result":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-04c8-7c65-9a0a-4695d8f354cd','1. done reserve (attempt 1)','{"result":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-04c2-73e4-8c92-bb0fde5ba339','2. failed book (attempt 1)','{"result":{"error_type":"FatalError","text":"step ''book'' failed: no courier","fault":"dc4d41e1b7eb5cb6"}}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-04c8-7c65-9a0a-4695d8f354cd','2. failed book (attempt 1)','{"result":{"error_type":"FatalError","text":"step ''book'' failed: no courier","fault":"dc4d41e1b7eb5cb6"}}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-04c2-73e4-8c92-bb0fde5ba339','3. undone reserve (attempt 1)','{"result":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-04c8-7c65-9a0a-4695d8f354cd','3. unresolved reserve (attempt 1)','{"result":{"error_type":"FatalError","text":"the bank refuses","fault":"0be016a3a66210fd","after":"0"}}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-053e-7d94-b3d3-729c97a8b398','charge','{"result":"charge"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-0549-7233-ab39-e8d2d99716e9','acemq.notes 1','[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"charge\",\"flow\"]","content_type":"application/json"}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-053e-7d94-b3d3-729c97a8b398','acemq.notes 1','[{"number":1,"kind":"excused","name":"inner","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-0549-7233-ab39-e8d2d99716e9','1. done charge (attempt 1)','{"result":"charge"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-053e-7d94-b3d3-729c97a8b398','inner','{"result":"inner"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-0549-7233-ab39-e8d2d99716e9','acemq.notes 2','[{"number":2,"kind":"excused","name":"inner","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-053e-7d94-b3d3-729c97a8b398','outer','{"result":"inner"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-0549-7233-ab39-e8d2d99716e9','inner','{"result":"inner"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-053e-7d94-b3d3-729c97a8b398','acemq.notes 2','[{"number":2,"kind":"failed","name":"caught","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ValueError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"invalid literal for int() with base 10: ''wrong''\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"invalid literal for int() with base 10: ''wrong''\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ValueError"},{"number":3,"kind":"called","name":"acemq.wait never","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-0549-7233-ab39-e8d2d99716e9','outer','{"result":"inner"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-053e-7d94-b3d3-729c97a8b398','acemq.wait never','{"since":"2027-01-05T08:53:51.095411Z","until":"2027-01-05T08:53:51.095411Z","type":"str","schema":{"type":"string"},"version":1}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-0549-7233-ab39-e8d2d99716e9','acemq.notes 3','[{"number":3,"kind":"failed","name":"caught","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ValueError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"invalid literal for int() with base 10: ''wrong''\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"invalid literal for int() with base 10: ''wrong''\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ValueError","saga_step":"flow"},{"number":4,"kind":"called","name":"acemq.wait never","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-053e-7d94-b3d3-729c97a8b398','acemq.signal never
1','','timeout');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-053e-7d94-b3d3-729c97a8b398','acemq.receipt never
1','{"at":"2027-01-05T08:53:51.108483Z","position":1,"id":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-0549-7233-ab39-e8d2d99716e9','acemq.wait never','{"since":"2027-01-05T08:53:51.108007Z","until":"2027-01-05T08:53:51.108007Z","type":"str","schema":{"type":"string"},"saga_step":"flow","version":1}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-053e-7d94-b3d3-729c97a8b398','acemq.notes 4','[{"number":4,"kind":"seen","name":"acemq.wait never","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited never"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-0549-7233-ab39-e8d2d99716e9','acemq.signal never
1','','timeout');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-0549-7233-ab39-e8d2d99716e9','acemq.receipt never
1','{"at":"2027-01-05T08:53:51.121125Z","position":1,"id":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-053e-7d94-b3d3-729c97a8b398','acemq.waited never','1','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-0549-7233-ab39-e8d2d99716e9','acemq.notes 5','[{"number":5,"kind":"seen","name":"acemq.wait never","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited never","saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-053e-7d94-b3d3-729c97a8b398','acemq.wait nap','{"since":"2027-01-05T08:53:51.123638Z","until":"2027-01-05T08:53:51.123638Z","version":1}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-0549-7233-ab39-e8d2d99716e9','acemq.waited never','1','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-053e-7d94-b3d3-729c97a8b398','acemq.notes 5','[{"number":5,"kind":"called","name":"ask a","data":{"payload":"","content_type":""}},{"number":6,"kind":"called","name":"ask b","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-0549-7233-ab39-e8d2d99716e9','acemq.wait nap','{"since":"2027-01-05T08:53:51.129978Z","until":"2027-01-05T08:53:51.129978Z","saga_step":"flow","version":1}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-053e-7d94-b3d3-729c97a8b398','acemq.waited nap','null','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-0549-7233-ab39-e8d2d99716e9','acemq.notes 6','[{"number":6,"kind":"called","name":"ask a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":7,"kind":"called","name":"ask b","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-053e-7d94-b3d3-729c97a8b398','ask a','{"result":"ask a"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-053e-7d94-b3d3-729c97a8b398','ask b','{"result":"ask b"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-0549-7233-ab39-e8d2d99716e9','acemq.waited nap','null','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-053e-7d94-b3d3-729c97a8b398','acemq.notes 7','[{"number":7,"kind":"seen","name":"ask a","data":{"payload":"","content_type":""}},{"number":8,"kind":"called","name":"acemq.wait a","data":{"payload":"","content_type":""}},{"number":9,"kind":"seen","name":"ask b","data":{"payload":"","content_type":""}},{"number":10,"kind":"called","name":"acemq.wait b","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-0549-7233-ab39-e8d2d99716e9','ask a','{"result":"ask a"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-0549-7233-ab39-e8d2d99716e9','ask b','{"result":"ask b"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-053e-7d94-b3d3-729c97a8b398','acemq.wait a','{"since":"2027-01-05T08:53:51.144183Z","until":null,"type":"str","schema":{"type":"string"},"version":1}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-053e-7d94-b3d3-729c97a8b398','acemq.wait b','{"since":"2027-01-05T08:53:51.144183Z","until":null,"type":"str","schema":{"type":"string"},"version":1}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-0549-7233-ab39-e8d2d99716e9','acemq.notes 8','[{"number":8,"kind":"seen","name":"ask a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":9,"kind":"called","name":"acemq.wait a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":10,"kind":"seen","name":"ask b","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":11,"kind":"called","name":"acemq.wait b","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-0549-7233-ab39-e8d2d99716e9','acemq.wait a','{"since":"2027-01-05T08:53:51.148085Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":"flow","version":1}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-0549-7233-ab39-e8d2d99716e9','acemq.wait b','{"since":"2027-01-05T08:53:51.148085Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":"flow","version":1}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-053e-7d94-b3d3-729c97a8b398','acemq.signal early
1','{"result":"got early"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-053e-7d94-b3d3-729c97a8b398','acemq.receipt early
1','{"at":"2027-01-05T08:53:51.206989Z","position":2,"id":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-053e-7d94-b3d3-729c97a8b398','acemq.signal b
1','{"result":"got b"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-053e-7d94-b3d3-729c97a8b398','acemq.receipt b
1','{"at":"2027-01-05T08:53:51.209748Z","position":3,"id":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-0549-7233-ab39-e8d2d99716e9','acemq.signal early
1','{"result":"got early"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-0549-7233-ab39-e8d2d99716e9','acemq.receipt early
1','{"at":"2027-01-05T08:53:51.212828Z","position":2,"id":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-0549-7233-ab39-e8d2d99716e9','acemq.signal b
1','{"result":"got b"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-0549-7233-ab39-e8d2d99716e9','acemq.receipt b
1','{"at":"2027-01-05T08:53:51.217028Z","position":3,"id":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-053e-7d94-b3d3-729c97a8b398','acemq.notes 11','[{"number":11,"kind":"seen","name":"acemq.wait b","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited b"},{"number":12,"kind":"called","name":"got b","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-0549-7233-ab39-e8d2d99716e9','acemq.notes 12','[{"number":12,"kind":"seen","name":"acemq.wait b","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited b","saga_step":"flow"},{"number":13,"kind":"called","name":"got b","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-053e-7d94-b3d3-729c97a8b398','acemq.waited b','1','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-0549-7233-ab39-e8d2d99716e9','acemq.waited b','1','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-053e-7d94-b3d3-729c97a8b398','got b','{"result":"got b"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-0549-7233-ab39-e8d2d99716e9','got b','{"result":"got b"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-053e-7d94-b3d3-729c97a8b398','acemq.notes 13','[{"number":13,"kind":"seen","name":"got b","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-0549-7233-ab39-e8d2d99716e9','acemq.notes 14','[{"number":14,"kind":"seen","name":"got b","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-06f8-796f-98ea-6ec12813a3d1','acemq.notes 1','[{"number":1,"kind":"called","name":"a","data":{"payload":"","content_type":""}},{"number":2,"kind":"called","name":"b","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-06fe-7b71-a521-e3ebfddc3bff','acemq.notes 1','[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"1\",\"refuse\"]","content_type":"application/json"}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-06f8-796f-98ea-6ec12813a3d1','b','{"result":"b"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-06fe-7b71-a521-e3ebfddc3bff','1. done 1 (attempt 1)','{"result":"1"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-06f8-796f-98ea-6ec12813a3d1','a','{"result":"a"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-06fe-7b71-a521-e3ebfddc3bff','acemq.wait go','{"since":"2027-01-05T08:53:51.553096Z","until":null,"type":"None","schema":{"type":"null"},"saga_step":"refuse","version":1}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-06f8-796f-98ea-6ec12813a3d1','acemq.notes 3','[{"number":3,"kind":"seen","name":"b","data":{"payload":"","content_type":""}},{"number":4,"kind":"seen","name":"a","data":{"payload":"","content_type":""}},{"number":5,"kind":"called","name":"acemq.wait go","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-06f8-796f-98ea-6ec12813a3d1','acemq.wait go','{"since":"2027-01-05T08:53:51.559114Z","until":null,"type":"None","schema":{"type":"null"},"version":1}','application/json');
CREATE TABLE acemq_job_subqueues (
	queue TEXT NOT NULL, 
	task TEXT NOT NULL, 
	node TEXT NOT NULL, 
	rank_key SMALLINT NOT NULL, 
	nonce BIGINT NOT NULL, 
	PRIMARY KEY (queue, task, node, rank_key, nonce)
);
INSERT INTO "acemq_job_subqueues" VALUES('words','echo','',0,2534451146150587984);
INSERT INTO "acemq_job_subqueues" VALUES('fulfilments','fulfil','',0,-1799139230889616);
INSERT INTO "acemq_job_subqueues" VALUES('payments','pay','',0,-1799139230889616);
INSERT INTO "acemq_job_subqueues" VALUES('results','echo','',0,-1799139230889616);
INSERT INTO "acemq_job_subqueues" VALUES('sagas','saga.place','',0,8496084253268995368);
INSERT INTO "acemq_job_subqueues" VALUES('waiting','order','',0,6602743418033050079);
INSERT INTO "acemq_job_subqueues" VALUES('waiting','saga.order','',0,8001278771051706722);
INSERT INTO "acemq_job_subqueues" VALUES('groups','echo','',0,4843510530572091447);
INSERT INTO "acemq_job_subqueues" VALUES('bookings','flow','',0,5012988150644740432);
INSERT INTO "acemq_job_subqueues" VALUES('bookings','saga.pay','',0,6189885724187224066);
INSERT INTO "acemq_job_subqueues" VALUES('confirmations','confirm','',0,6211470023879550016);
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
INSERT INTO "acemq_job_ticks" VALUES('yearly','cluster',1799139230530843);
CREATE TABLE acemq_job_waits (
	job_id TEXT NOT NULL, 
	parent TEXT NOT NULL, 
	failed SMALLINT NOT NULL, 
	PRIMARY KEY (job_id, parent)
);
INSERT INTO "acemq_job_waits" VALUES('01a2e50e-03ba-7aba-bbb7-961019380a95','01a2e50e-03b8-726b-840f-259f73f426d9',0);
INSERT INTO "acemq_job_waits" VALUES('01a2e50e-03ba-7aba-bbb7-961019380a95','01a2e50e-03a9-75c7-ba0c-5b87511eb771',0);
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
INSERT INTO "acemq_jobs" VALUES('01a2e50e-0319-7c1f-afe4-d5234cc8d4f8','words','echo','',0,4952825630358960,4952739230358960,4952825630358960,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,4952825630358960,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"never"}','application/json',NULL,1,0,1,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-03a9-75c7-ba0c-5b87511eb771','words','echo','',0,1799139230633557,1799139230633557,1799139230633557,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139230633557,NULL,'key',0,NULL,NULL,NULL,1,NULL,NULL,'{"word":"once"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-03af-769b-bfbc-bf43e6a7770f','words','echo','',0,1799139230639618,1799139230639618,1799139230639618,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139230639618,NULL,NULL,NULL,'account',NULL,NULL,NULL,NULL,NULL,'{"word":"first"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-03b8-726b-840f-259f73f426d9','words','echo','',0,1799139230648342,1799139230648342,1799139230648342,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139230648342,NULL,NULL,NULL,'account',NULL,NULL,1,NULL,NULL,'{"word":"second"}','application/json',NULL,1,-1,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-03ba-7aba-bbb7-961019380a95','words','echo','',0,1799139230652031,1799139230652031,1799139230652031,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139230652031,NULL,NULL,NULL,NULL,'["01a2e50e-03b8-726b-840f-259f73f426d9","01a2e50e-03a9-75c7-ba0c-5b87511eb771"]',0,NULL,NULL,NULL,'{"word":"last"}','application/json',NULL,1,-2,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-053e-7d94-b3d3-729c97a8b398','waiting','order','',0,2114758431252679,1799139231039097,2114758431252679,127654525,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139231039097,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"charge"}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-0549-7233-ab39-e8d2d99716e9','waiting','saga.order','',0,2114758431264881,1799139231049722,2114758431264881,127654525,0,0,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139231049722,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"charge"}','application/json','{"acemq-saga":"1"}',1,0,4,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-0643-7da0-83d7-38e34f8e8e3c','groups','echo','',0,1799139231300058,1799139231300058,1799139231300058,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139231300058,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"a"}','application/json','{"acemq-group":"a"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-0648-7963-96ed-1d8134ad6027','groups','echo','',0,1799139231304768,1799139231304768,1799139231304768,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139231304768,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"a"}','application/json','{"acemq-group":"a"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-0649-7620-87fa-a628f9ce0ad5','groups','echo','',0,1799139231305505,1799139231305505,1799139231305505,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139231305505,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"a"}','application/json','{"acemq-group":"a"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-064d-7d10-8754-563f34d6fabc','groups','echo','',0,1799139231309948,1799139231309948,1799139231309948,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139231309948,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"b"}','application/json','{"acemq-group":"b"}',1,0,0,NULL,NULL,320532805010673524);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-06f8-796f-98ea-6ec12813a3d1','bookings','flow','',0,2114758431577620,1799139231483878,2114758431577620,127654526,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139231483878,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"flow"}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-06fe-7b71-a521-e3ebfddc3bff','bookings','saga.pay','',0,2114758431561976,1799139231486882,2114758431561976,127654526,0,0,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139231486882,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"saga"}','application/json','{"acemq-saga":"1"}',1,0,4,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-0cb0-700b-9c36-5ff75d210927','confirmations','confirm','',0,1799139232965327,1799139232965327,1799139232965327,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139232965327,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"name":"confirmation"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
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
INSERT INTO "acemq_jobs_dead" VALUES('01a2e50e-0338-7a06-887a-37a68f66bb2a','payments','pay','',0,1799139230581067,1799139230520804,1799139230520804,127654523,2,0,'vm:12031:c780225d',1799139230591529,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,'transient','the carrier is away',NULL,NULL,1799139230520804,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,1799139230601062,'transient','ConnectionError','the carrier is away','  Traceback (most recent call last):
    File "/tmp/acemq-80a10149/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-80a10149/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away','30a9d5514661b118',0,NULL,NULL);
INSERT INTO "acemq_jobs_dead" VALUES('01a2e50e-03d5-750d-b8c5-1213e6957373','fulfilments','fulfil','',0,1799139230680149,1799139230680149,1799139230680149,127654522,1,0,'vm:12031:c8f77fce',1799139230706603,NULL,NULL,NULL,NULL,1,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139230680149,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,1799139230732248,'transient','ConnectionError','the carrier is away; a requeue does not repeat the failed step ''ship'', as the code has gone on since. If that work is still needed, enqueue a new job for it, and check the step''s own retry=','  Traceback (most recent call last):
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
  ConnectionError: the carrier is away','f3286239dd3e7be2',0,NULL,NULL);
INSERT INTO "acemq_jobs_dead" VALUES('01a2e50e-04c2-73e4-8c92-bb0fde5ba339','sagas','saga.place','',0,1799139230914434,1799139230914434,1799139230914434,127654523,1,0,'vm:12031:9115caa0',1799139230943010,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139230914434,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"release"}','application/json','{"acemq-saga":"1"}',1,1799139230976176,'cancelled','compensated: FatalError','step ''book'' failed: no courier','  Traceback (most recent call last):
    File "/tmp/acemq-80a10149/tests/stored/programs/jobs.py", line 66, in refuse
      raise FatalError("no courier")
  acemq.errors.FatalError: no courier','dc4d41e1b7eb5cb6',0,NULL,NULL);
INSERT INTO "acemq_jobs_dead" VALUES('01a2e50e-04c8-7c65-9a0a-4695d8f354cd','sagas','saga.place','',0,1799139230920930,1799139230920930,1799139230920930,127654523,1,0,'vm:12031:9115caa0',1799139230943010,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139230920930,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"refund"}','application/json','{"acemq-saga":"1"}',1,1799139230976176,'fatal','unresolved: FatalError','''reserve'' could not be undone: the bank refuses (the saga ended with FatalError: step ''book'' failed: no courier)','  Traceback (most recent call last):
    File "/tmp/acemq-80a10149/tests/stored/programs/jobs.py", line 63, in undo
      await self.do(undoing)
    File "/tmp/acemq-80a10149/tests/stored/programs/jobs.py", line 37, in do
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
INSERT INTO "acemq_jobs_done" VALUES('01a2e50e-02e8-73dc-bcf1-b2d7045aa185','results','echo','',0,4952739230358960,4952739230358960,4952739230358960,1,1,0,'vm:12031:3f601d67',4952739230358960,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,4952739230358960,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"Zoë €"}','application/json',NULL,1,4952739230358960,0,'succeeded',NULL);
INSERT INTO "acemq_jobs_done" VALUES('01a2e50e-0332-7e70-ac26-a4ea5d3ae9e6','words','echo','',0,1799139230515115,1799139230515115,1799139230515115,127654522,1,0,'vm:12031:086f375a',1799139230551012,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139230515115,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"done"}','application/json',NULL,1,1799139230564150,13138,'succeeded',NULL);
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
INSERT INTO "acemq_message" VALUES(1,1,0,0,1799139230068879,0,NULL,1799139230068879,NULL,'events','order.placed','{"x-acemq-id":"o-1","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"o-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139230068,"x-acemq-origin":"acemq@vm","client":"Zo\u00eb \u20ac \ud83d\ude00","number":1}','{"type":"application/json","ordering_key":"f\u00fcr"}',X'AC010022626F756E6422');
INSERT INTO "acemq_message" VALUES(2,1,0,0,1799139230072916,0,NULL,1799139230072916,NULL,'','orders','{"x-acemq-id":"o-large","x-acemq-type":"orders","x-acemq-version":1,"x-acemq-correlation":"o-large","x-acemq-attempt":1,"x-acemq-first-seen":1799139230069,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC010165306461363432352D626434302D343366302D396433332D306264306162623530383732');
INSERT INTO "acemq_message" VALUES(3,4,0,0,1799139230073572,0,NULL,1799139230073572,NULL,'','urgent','{"x-acemq-id":"470f7899-883a-4ca0-9e44-a45f9c6a0ba0","x-acemq-type":"urgent","x-acemq-version":1,"x-acemq-correlation":"470f7899-883a-4ca0-9e44-a45f9c6a0ba0","x-acemq-attempt":1,"x-acemq-first-seen":1799139230073,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC0100226E6F726D616C22');
INSERT INTO "acemq_message" VALUES(4,3,0,0,1799139230074197,0,NULL,1799139230074197,NULL,'','urgent.high','{"x-acemq-id":"2ee590d2-a208-4add-b29e-fff25202cc96","x-acemq-type":"urgent","x-acemq-version":1,"x-acemq-correlation":"2ee590d2-a208-4add-b29e-fff25202cc96","x-acemq-attempt":1,"x-acemq-first-seen":1799139230074,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC0100226869676822');
INSERT INTO "acemq_message" VALUES(5,5,2,0,1799139231074901,0,NULL,1799139230074901,NULL,'','later','{"x-acemq-id":"4d14ed8b-ea3d-498b-a334-03ebf2bf000c","x-acemq-type":"later","x-acemq-version":1,"x-acemq-correlation":"4d14ed8b-ea3d-498b-a334-03ebf2bf000c","x-acemq-attempt":1,"x-acemq-first-seen":1799139230074,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC01002264756522');
INSERT INTO "acemq_message" VALUES(6,5,2,0,4952739230075515,0,NULL,1799139230075515,NULL,'','later','{"x-acemq-id":"96a2a240-4217-4ddf-947f-413e4dff1db7","x-acemq-type":"later","x-acemq-version":1,"x-acemq-correlation":"96a2a240-4217-4ddf-947f-413e4dff1db7","x-acemq-attempt":1,"x-acemq-first-seen":1799139230075,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC0100226E6576657222');
INSERT INTO "acemq_message" VALUES(8,6,2,0,1799139231108766,1,NULL,1799139230092207,NULL,'','failing','{"x-acemq-id":"b0454bb1-c8e7-4176-863e-0fd83efbf637","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"b0454bb1-c8e7-4176-863e-0fd83efbf637","x-acemq-attempt":2,"x-acemq-first-seen":1799139230092,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'227265747269656422');
INSERT INTO "acemq_message" VALUES(11,7,0,0,1799139230109739,0,NULL,1799139230109739,NULL,'','failing.dlq','{"x-acemq-id":"04489b21-6dc8-4b36-a2fe-b6f946767760","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"04489b21-6dc8-4b36-a2fe-b6f946767760","x-acemq-attempt":1,"x-acemq-first-seen":1799139230092,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no such customer","x-acemq-failed-queue":"failing","x-acemq-failed-at":1799139230108,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm"}','{"type":"application/json"}',X'2272656A656374656422');
INSERT INTO "acemq_message" VALUES(12,8,0,0,1799139230109739,0,NULL,1799139230109739,NULL,'','failing.parked','{"x-acemq-id":"f65923b9-1256-4a5f-836b-0d79bb91731f","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"f65923b9-1256-4a5f-836b-0d79bb91731f","x-acemq-attempt":1,"x-acemq-first-seen":1799139230093,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: look at it","x-acemq-failed-queue":"failing","x-acemq-failed-at":1799139230108,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm"}','{"type":"application/json"}',X'227061726B656422');
INSERT INTO "acemq_message" VALUES(13,9,0,0,1799139230152303,0,NULL,1799139230152303,NULL,'','ledger.0','{"x-acemq-id":"3cf5be53-1b0b-4635-be4b-2a50afee434e","x-acemq-type":"ledger.0","x-acemq-version":1,"x-acemq-correlation":"3cf5be53-1b0b-4635-be4b-2a50afee434e","x-acemq-attempt":1,"x-acemq-first-seen":1799139230146,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"ledger:943263163","x-acemq-mandatory":true,"x-acemq-key":"ada"}','{"type":"application/vnd.acemq.encrypted"}',X'AE01016BC4CE4E3ABFD2F65074B248CFA3C12D6388BEBB0F321EF49A436258DB63');
INSERT INTO "acemq_message" VALUES(14,9,0,0,1799139230153076,0,NULL,1799139230153076,NULL,'','ledger.0','{"x-acemq-id":"5e50f8cb-1ebe-4c32-a28c-895ea9c4bf33","x-acemq-type":"ledger.0","x-acemq-version":1,"x-acemq-correlation":"5e50f8cb-1ebe-4c32-a28c-895ea9c4bf33","x-acemq-attempt":1,"x-acemq-first-seen":1799139230152,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"ledger:943263163","x-acemq-mandatory":true,"x-acemq-key":"ada"}','{"type":"application/vnd.acemq.encrypted"}',X'AE01016B0B5C0B9EA4B22D08386C29F3736908D87918133A4F1EC226C5F6725D1F');
INSERT INTO "acemq_message" VALUES(16,11,0,0,1799139230180284,0,NULL,1799139230180284,NULL,'','sums.b','{"x-acemq-id":"5df530a2-5751-4d5a-bc4f-792b288ec4dd","x-acemq-type":"sums","x-acemq-version":1,"x-acemq-correlation":"5df530a2-5751-4d5a-bc4f-792b288ec4dd","x-acemq-attempt":1,"x-acemq-first-seen":1799139230175,"x-acemq-origin":"acemq@vm","x-acemq-route":"a,b","x-acemq-route-position":1,"x-acemq-route-id":"377a8e35-9cf0-4d6f-a42d-61a03d998d6a"}','{"type":"application/json"}',X'32');
INSERT INTO "acemq_message" VALUES(18,15,0,0,1799139230329737,0,NULL,1799139230329737,NULL,'secrets','any','{"x-acemq-id":"secret-1","x-acemq-type":"any","x-acemq-version":1,"x-acemq-correlation":"secret-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139230329,"x-acemq-origin":"acemq@vm"}','{"type":"application/vnd.acemq.encrypted"}',X'AE01016BC7FB1278EC54F5A85FED00109EFA8A523A45132B4CB6700E873C181BA311CABE0CFB50EABC3A');
INSERT INTO "acemq_message" VALUES(23,21,0,0,1799139231401437,0,NULL,1799139231401437,NULL,'','pay.dlq','{"x-acemq-id":"rejected","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no credit","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139231400,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm"}','{"type":"application/json"}',X'35');
INSERT INTO "acemq_message" VALUES(24,22,0,0,1799139231409146,0,NULL,1799139231409146,NULL,'','pay.parked','{"x-acemq-id":"parked","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: odd","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139231405,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm"}','{"type":"application/json"}',X'35');
INSERT INTO "acemq_message" VALUES(25,21,0,0,1799139231411999,0,NULL,1799139231411999,NULL,'','pay.dlq','{"x-acemq-id":"failed","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"exhausted 1 attempt: no reason given","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139231408,"x-acemq-failed-as":"exhausted","x-acemq-failed-by":"acemq@vm"}','{"type":"application/json"}',X'35');
CREATE TABLE acemq_meta (
  name TEXT PRIMARY KEY,
  value TEXT NOT NULL
) WITHOUT ROWID;
INSERT INTO "acemq_meta" VALUES('schema','1');
INSERT INTO "acemq_meta" VALUES('topology','2db26d37:11299373060');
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
INSERT INTO "acemq_outbox" VALUES(1,'r-0','ada','','records',X'30','application/json','{"x-acemq-id":"r-0","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-0","x-acemq-attempt":1,"x-acemq-first-seen":1799139231652}',1799139231652,0,NULL,NULL,NULL,417508308,1799139231661);
INSERT INTO "acemq_outbox" VALUES(2,'r-1','ada','','records',X'31','application/json','{"x-acemq-id":"r-1","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139231653}',1799139231653,0,NULL,NULL,NULL,0,NULL);
INSERT INTO "acemq_outbox" VALUES(3,'r-2','ada','','records',X'32','application/json','{"x-acemq-id":"r-2","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-2","x-acemq-attempt":1,"x-acemq-first-seen":1799139231653}',1799139231653,0,NULL,NULL,NULL,0,NULL);
INSERT INTO "acemq_outbox" VALUES(4,'28487995-c4d1-4a06-8203-99eebc5bd75c','bob','','entries',X'22656E74727922','application/json','{"x-acemq-id":"28487995-c4d1-4a06-8203-99eebc5bd75c","x-acemq-type":"entries","x-acemq-version":1,"x-acemq-correlation":"28487995-c4d1-4a06-8203-99eebc5bd75c","x-acemq-attempt":1,"x-acemq-first-seen":1799139232938,"x-acemq-origin":"acemq@vm"}',1799139232938,0,NULL,NULL,NULL,0,NULL);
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
INSERT INTO "acemq_stream_offsets" VALUES('search','audit',41,1799139231681);
CREATE INDEX acemq_message_ready ON acemq_message (queue_id, rank_key, seq) WHERE state = 0;
CREATE INDEX acemq_message_waiting ON acemq_message (queue_id, visible_at, seq) WHERE state <> 0;
CREATE INDEX acemq_message_expiry ON acemq_message (expires_at) WHERE expires_at IS NOT NULL;
CREATE INDEX acemq_idempotency_expiry ON acemq_idempotency (expires_at);
CREATE INDEX acemq_jobs_pending ON acemq_jobs (queue, task, node, rank_key, due_at, created_at, id) WHERE state = 0;
CREATE INDEX acemq_jobs_scheduled ON acemq_jobs (schedule, scope) WHERE schedule IS NOT NULL;
CREATE INDEX acemq_jobs_turns ON acemq_jobs (queue, task, node, rank_key, turn, due_at, created_at, id) WHERE state BETWEEN 0 AND 0 AND turn IS NOT NULL AND waiting = 0;
CREATE INDEX acemq_jobs_later ON acemq_jobs (queue, task, node, rank_key, due_at) WHERE state BETWEEN 0 AND 0 AND turn IS NOT NULL AND waiting > 0;
CREATE INDEX acemq_jobs_blocked ON acemq_jobs (lock_key, created_at, id) WHERE state < 0;
CREATE INDEX acemq_jobs_blocked_in ON acemq_jobs (queue, state, task) WHERE state < 0;
CREATE INDEX acemq_jobs_leased ON acemq_jobs (queue, task) WHERE state > 0;
CREATE INDEX acemq_jobs_cancelled ON acemq_jobs (worker) WHERE cancel_at IS NOT NULL;
CREATE INDEX acemq_jobs_done_finished_at ON acemq_jobs_done (finished_at, id);
CREATE INDEX acemq_jobs_done_queue_finished_at ON acemq_jobs_done (queue, finished_at, id);
CREATE INDEX acemq_jobs_done_task_finished_at ON acemq_jobs_done (task, finished_at, id);
CREATE INDEX acemq_jobs_dead_reason_dead_at ON acemq_jobs_dead (reason, dead_at, id);
CREATE INDEX acemq_jobs_dead_queue_dead_at ON acemq_jobs_dead (queue, dead_at, id);
CREATE INDEX acemq_jobs_dead_fault_dead_at ON acemq_jobs_dead (fault, dead_at, id);
CREATE INDEX acemq_jobs_dead_dead_at ON acemq_jobs_dead (dead_at, id);
CREATE INDEX acemq_jobs_dead_task_dead_at ON acemq_jobs_dead (task, dead_at, id);
CREATE INDEX acemq_job_waits_parent_failed_job ON acemq_job_waits (parent, failed, job_id);
CREATE INDEX acemq_job_waits_job_id_failed_parent ON acemq_job_waits (job_id, failed, parent);
CREATE INDEX acemq_job_dedupe_keys_expires_at ON acemq_job_dedupe_keys (expires_at);
CREATE INDEX acemq_job_dedupe_keys_job ON acemq_job_dedupe_keys (job_id);
CREATE INDEX acemq_job_claims_job ON acemq_job_claims (job_id);
CREATE INDEX acemq_job_claims_expires_at ON acemq_job_claims (expires_at);
CREATE INDEX acemq_job_tags_job ON acemq_job_tags (job_id);
CREATE INDEX acemq_job_results_expires_at ON acemq_job_results (expires_at);
CREATE INDEX acemq_job_starts_expires_at ON acemq_job_starts (expires_at);
CREATE INDEX acemq_job_occurrences_name_due_at ON acemq_job_occurrences (name, due_at);
CREATE INDEX acemq_job_occurrences_made_at ON acemq_job_occurrences (made_at);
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
