BEGIN TRANSACTION;
CREATE TABLE acemq_binding (
  exchange TEXT NOT NULL,
  pattern TEXT NOT NULL,
  queue_id INTEGER NOT NULL,
  PRIMARY KEY (exchange, queue_id, pattern)
) WITHOUT ROWID;
INSERT INTO "acemq_binding" VALUES('events','order.*',1);
INSERT INTO "acemq_binding" VALUES('hops','a',32);
INSERT INTO "acemq_binding" VALUES('hops','b',33);
INSERT INTO "acemq_binding" VALUES('secrets','',14);
INSERT INTO "acemq_binding" VALUES('secrets','',15);
INSERT INTO "acemq_binding" VALUES('sums','a',10);
INSERT INTO "acemq_binding" VALUES('sums','b',11);
CREATE TABLE acemq_exchange (
  name TEXT PRIMARY KEY,
  kind TEXT NOT NULL
) WITHOUT ROWID;
INSERT INTO "acemq_exchange" VALUES('events','topic');
INSERT INTO "acemq_exchange" VALUES('hops','direct');
INSERT INTO "acemq_exchange" VALUES('secrets','fanout');
INSERT INTO "acemq_exchange" VALUES('sums','direct');
CREATE TABLE acemq_exclusive (
  queue_id INTEGER PRIMARY KEY,
  holder TEXT NOT NULL,
  token INTEGER NOT NULL,
  until_at INTEGER NOT NULL
);
INSERT INTO "acemq_exclusive" VALUES(27,'55ea284d-0104-41c2/2',1,0);
CREATE TABLE acemq_held (
	seq INTEGER NOT NULL, 
	name VARCHAR(255) NOT NULL, 
	partition_number INTEGER NOT NULL, 
	partition_count INTEGER NOT NULL, 
	key_hash BIGINT NOT NULL, 
	order_key TEXT, 
	message_id TEXT NOT NULL, 
	held_at BIGINT NOT NULL, 
	last_error TEXT NOT NULL, 
	attempts INTEGER NOT NULL, 
	crashes INTEGER NOT NULL, 
	body_size BIGINT NOT NULL, 
	body BLOB NOT NULL, 
	headers TEXT NOT NULL, 
	properties TEXT NOT NULL, 
	PRIMARY KEY (seq)
);
INSERT INTO "acemq_held" VALUES(1,'accounts',0,1,943263163,'ada','df87f512-3aee-466b-8e58-263e3c6424f1',1799139261417,'no such account (raised in tests.stored.programs.once:accounts_on.<locals>.book)',1,0,7,X'22616461203122','{"x-acemq-id":"df87f512-3aee-466b-8e58-263e3c6424f1","x-acemq-type":"accounts.0","x-acemq-version":1,"x-acemq-correlation":"df87f512-3aee-466b-8e58-263e3c6424f1","x-acemq-attempt":1,"x-acemq-first-seen":1799139261408,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"accounts:943263163","x-acemq-mandatory":true}','{"queue": "accounts.0", "exchange": "", "routing_key": "accounts.0", "content_type": "application/json"}');
INSERT INTO "acemq_held" VALUES(2,'accounts',0,1,943263163,'ada','d64cedad-7d48-41ff-b1d2-c78d1eb8a918',1799139261423,'',0,0,7,X'22616461203222','{"x-acemq-id":"d64cedad-7d48-41ff-b1d2-c78d1eb8a918","x-acemq-type":"accounts.0","x-acemq-version":1,"x-acemq-correlation":"d64cedad-7d48-41ff-b1d2-c78d1eb8a918","x-acemq-attempt":1,"x-acemq-first-seen":1799139261410,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"accounts:943263163","x-acemq-mandatory":true}','{"queue": "accounts.0", "exchange": "", "routing_key": "accounts.0", "content_type": "application/json"}');
CREATE TABLE acemq_idempotency (
	message_id VARCHAR(255) NOT NULL, 
	state VARCHAR(16) NOT NULL, 
	token BIGINT NOT NULL, 
	fingerprint BLOB, 
	recorded_at BIGINT NOT NULL, 
	expires_at BIGINT NOT NULL, 
	PRIMARY KEY (message_id)
);
INSERT INTO "acemq_idempotency" VALUES('acemq: claims by message id alone','CONFIRMED',0,NULL,1799139260653,9007199254740992);
INSERT INTO "acemq_idempotency" VALUES('mails:mail-1','CONFIRMED',1799139260655,NULL,1799139260655,4952739260656);
INSERT INTO "acemq_idempotency" VALUES('running','CLAIMED',1799139260664,NULL,1799139260664,4952739260664);
INSERT INTO "acemq_idempotency" VALUES('acemq: claims by step alone','CONFIRMED',0,NULL,4953344060665,9007199254740992);
INSERT INTO "acemq_idempotency" VALUES('billing.check:bill-2','CONFIRMED',1799139260685,NULL,1799139260685,4952739260689);
INSERT INTO "acemq_idempotency" VALUES('check:bill-2','CONFIRMED',-1799139260685,NULL,1799139260686,4952739260690);
INSERT INTO "acemq_idempotency" VALUES('billing.check:bill-1','CONFIRMED',1799139260689,NULL,1799139260689,4952739260691);
INSERT INTO "acemq_idempotency" VALUES('check:bill-1','CONFIRMED',-1799139260689,NULL,1799139260689,4952739260691);
INSERT INTO "acemq_idempotency" VALUES('changes:change-1','CONFIRMED',1799139260714,X'5DC8B1A896057E2E023BE534A9BA157F78EF07B290C10F0FD7A8624A6D9D020B',1799139260714,4952739260716);
INSERT INTO "acemq_idempotency" VALUES('secret-1','CONFIRMED',1799139260738,X'73A4C324BF68A323F3BBA0EC260D6D7EB2910E00A690773B3412A0ADFAD0D5F8',1799139260738,4952739260739);
INSERT INTO "acemq_idempotency" VALUES('pay:accepted','CONFIRMED',1799139261231,X'AC6D7101EF2D127DE37B942B',1799139261231,4952739261231);
INSERT INTO "acemq_idempotency" VALUES('pay:rejected','REFUSED',1799139261241,X'5B2272656A6563746564222C302C223933353038373264373132613132376334393464376463333565343662306263222C223230636439333861326561363466363132623335323362633932313931333063222C226566326431323764653337623934326261616430363134356535346230633631222C313736373232353630303030302C302C747275652C5B2234356135333036386565393131396138225D2C2265663264313237646533376239343262225D',1799139261241,-4952739261241);
INSERT INTO "acemq_idempotency" VALUES('pay:parked','REFUSED',1799139261247,X'5B227061726B6564222C302C223933353038373264373132613132376334393464376463333565343662306263222C226262653764336432653332386531663662666461393230613236386232313664222C226566326431323764653337623934326261616430363134356535346230633631222C313736373232353630303030302C302C747275652C5B2230373366333937643335346430393432225D2C2265663264313237646533376239343262225D',1799139261247,-4952739261247);
INSERT INTO "acemq_idempotency" VALUES('pay:failed','REFUSED',1799139261251,X'5B22657868617573746564222C302C223933353038373264373132613132376334393464376463333565343662306263222C223564323861393066343439386138313436316566626166366636323861313964222C226566326431323764653337623934326261616430363134356535346230633631222C313736373232353630303030302C302C66616C73652C5B2237333138323735313835643133653232225D2C2265663264313237646533376239343262225D',1799139261251,-4952739261251);
INSERT INTO "acemq_idempotency" VALUES('acemq: claims by stream alone','CONFIRMED',0,NULL,4953344061231,9007199254740992);
INSERT INTO "acemq_idempotency" VALUES('audit read by search/note:entry-1','CONFIRMED',1799139261274,X'AC6D71016B86B273FF34FCE1',1799139261274,4952739261274);
INSERT INTO "acemq_idempotency" VALUES('audit:entry-1','CONFIRMED',-1799139261274,NULL,1799139261275,4952739261275);
INSERT INTO "acemq_idempotency" VALUES('audit read by search/note:entry-2','CONFIRMED',1799139261277,X'AC6D71016B86B273FF34FCE1',1799139261277,4952739261277);
INSERT INTO "acemq_idempotency" VALUES('audit:entry-2','CONFIRMED',-1799139261277,NULL,1799139261277,4952739261277);
INSERT INTO "acemq_idempotency" VALUES('refunds:accepted','CONFIRMED',1799139261329,X'AC6D7101EF2D127DE37B942B',1799139261329,4952739261329);
INSERT INTO "acemq_idempotency" VALUES('refunds:rejected','REFUSED',1799139261336,X'5B2272656A6563746564222C302C223466646331646238636565663130363466396238616136663763363063646334222C223230636439333861326561363466363132623335323362633932313931333063222C226566326431323764653337623934326261616430363134356535346230633631222C313739393133393236313332352C302C747275652C5B2234356135333036386565393131396138225D2C2265663264313237646533376239343262225D',1799139261336,-4952739261336);
INSERT INTO "acemq_idempotency" VALUES('refunds:parked','REFUSED',1799139261349,X'5B227061726B6564222C302C223466646331646238636565663130363466396238616136663763363063646334222C226262653764336432653332386531663662666461393230613236386232313664222C226566326431323764653337623934326261616430363134356535346230633631222C313739393133393236313332372C302C747275652C5B2230373366333937643335346430393432225D2C2265663264313237646533376239343262225D',1799139261349,-4952739261349);
INSERT INTO "acemq_idempotency" VALUES('refunds:failed','REFUSED',1799139261353,X'5B22657868617573746564222C302C223466646331646238636565663130363466396238616136663763363063646334222C223564323861393066343439386138313436316566626166366636323861313964222C226566326431323764653337623934326261616430363134356535346230633631222C313739393133393236313333322C302C66616C73652C5B2237333138323735313835643133653232225D2C2265663264313237646533376239343262225D',1799139261353,-4952739261353);
INSERT INTO "acemq_idempotency" VALUES('accounts:5a8edee4-590a-4fb9-97c2-35c7b7cf519e','CONFIRMED',1799139261425,X'AC6D71011E58E16CB5AC6297',1799139261425,4952739261425);
INSERT INTO "acemq_idempotency" VALUES('hops.a:h-1','CONFIRMED',1799139261569,X'AC6D71014B227777D4DD1FC6',1799139261569,4952739261569);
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
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-799b-77e7-850a-42f6c83fb64f',127654643,1,1,'vm:13502:3fd4dee8',1799139260849566,1799139260854736,'retried','transient','ConnectionError','the carrier is away','  Traceback (most recent call last):
    File "/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away',1799139260854736);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-799b-77e7-850a-42f6c83fb64f',127654644,2,1,'vm:13502:3fd4dee8',1799139260859695,1799139260862324,'dead','transient','ConnectionError','the carrier is away','  Traceback (most recent call last):
    File "/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away',NULL);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-7a1b-71fb-99bf-b2e97b1d3297',127654643,1,1,'vm:13502:4f6ac435',1799139260966112,1799139260978050,'dead','transient','ConnectionError','the carrier is away; a requeue does not repeat the failed step ''ship'', as the code has gone on since. If that work is still needed, requeue with --repeat-step ship, or in Python with repeat_step=''ship''','  Traceback (most recent call last):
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
  ConnectionError: the carrier is away',NULL);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-7a56-709e-8d4f-671ccd4f8154',127654644,1,1,'vm:13502:d00cacbb',1799139261025717,1799139261036543,'dead','cancelled','compensated: FatalError','step ''book'' failed: no courier','  Traceback (most recent call last):
    File "/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py", line 66, in refuse
      raise FatalError("no courier")
  acemq.errors.FatalError: no courier',NULL);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-7a58-74d8-9a03-4d3272d5038c',127654644,1,1,'vm:13502:d00cacbb',1799139261025717,1799139261036543,'dead','fatal','unresolved: FatalError','''reserve'' could not be undone: the bank refuses (the saga ended with FatalError: step ''book'' failed: no courier)','  Traceback (most recent call last):
    File "/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py", line 63, in undo
      await self.do(undoing)
    File "/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  acemq.errors.FatalError: the bank refuses',NULL);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-7a86-74cd-8e55-cb9015670386',127654644,1,0,'vm:13502:0b1aca07',1799139261078027,1799139261123475,'snoozed',NULL,NULL,'waits for signal ''a''; waits for signal ''b''',NULL,2114758461123475);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-7a8c-788a-a7cb-6ba74c9148d7',127654644,1,0,'vm:13502:0b1aca07',1799139261078027,1799139261126932,'snoozed',NULL,NULL,'step ''flow'' waits for signal ''a''; waits for signal ''b''',NULL,2114758461126932);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-7a86-74cd-8e55-cb9015670386',127654645,1,0,'vm:13502:c5db478d',1799139261148480,1799139261166213,'snoozed',NULL,NULL,'waits for signal ''a''',NULL,2114758461166213);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-7a8c-788a-a7cb-6ba74c9148d7',127654645,1,0,'vm:13502:c5db478d',1799139261148480,1799139261168361,'snoozed',NULL,NULL,'step ''flow'' waits for signal ''a''',NULL,2114758461168361);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-7c08-707e-8075-2a6ad55e778b',127654645,1,0,'vm:13502:054d173a',1799139261467954,1799139261500330,'snoozed',NULL,NULL,'waits for signal ''go''',NULL,2114758461500330);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-7c0a-7a96-a115-eec6077f9d1b',127654645,1,0,'vm:13502:054d173a',1799139261467954,1799139261503970,'snoozed',NULL,NULL,'step ''refuse'' waits for signal ''go''',NULL,2114758461503970);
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
INSERT INTO "acemq_job_audit" VALUES('01799139260886232207-963ca9112b48f6',1799139260885147,'code','code',NULL,'limit','words',NULL,1,0,NULL,'1000 per 60 s');
INSERT INTO "acemq_job_audit" VALUES('01799139261195782231-cd0697458070a4',1799139261195793,'code','code',NULL,'cap_groups','groups',NULL,1,0,NULL,'1');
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
INSERT INTO "acemq_job_dedupe_keys" VALUES('echo','key','01a2e50e-79cb-7073-b2d0-19d2efda5bb4',0,NULL);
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
INSERT INTO "acemq_job_locks" VALUES('account','01a2e50e-79cc-7ec3-a909-25f3842f05fe');
CREATE TABLE acemq_job_maintenance (
	name TEXT NOT NULL, 
	worker TEXT NOT NULL, 
	lease_until BIGINT NOT NULL, 
	PRIMARY KEY (name)
);
INSERT INTO "acemq_job_maintenance" VALUES('retention','vm:13502:4f6ac435',1799139740998509);
CREATE TABLE acemq_job_meta (
	name TEXT NOT NULL, 
	value TEXT NOT NULL, 
	PRIMARY KEY (name)
);
INSERT INTO "acemq_job_meta" VALUES('installation','eafabf86-4f95-4177-81c0-92b4e12c93a2');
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
INSERT INTO "acemq_job_results" VALUES('01a2e50e-796b-7d04-9240-7a1ed1e1ef17','echo','{"result":"Zoë €"}','application/json',4952825660746894);
INSERT INTO "acemq_job_results" VALUES('01a2e50e-7999-7773-910f-85eb8f10cb13','echo','{"result":"done"}','application/json',1799225660844003);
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
INSERT INTO "acemq_job_series" VALUES(82545654,'results','echo','succeeded',5,1,0,0);
INSERT INTO "acemq_job_series" VALUES(29985654,'words','echo','succeeded',6,1,4551,4551);
INSERT INTO "acemq_job_series" VALUES(29985654,'payments','pay','retried',5,1,5170,5170);
INSERT INTO "acemq_job_series" VALUES(29985654,'payments','pay','dead',5,1,2629,2629);
INSERT INTO "acemq_job_series" VALUES(29985654,'fulfilments','fulfil','dead',10,1,11938,11938);
INSERT INTO "acemq_job_series" VALUES(29985654,'sagas','saga.place','dead',0,2,21652,10826);
INSERT INTO "acemq_job_series" VALUES(29985654,'waiting','order','snoozed',15,1,45448,45448);
INSERT INTO "acemq_job_series" VALUES(29985654,'waiting','saga.order','snoozed',15,1,48905,48905);
INSERT INTO "acemq_job_series" VALUES(29985654,'waiting','order','snoozed',8,1,17733,17733);
INSERT INTO "acemq_job_series" VALUES(29985654,'waiting','saga.order','snoozed',8,1,19881,19881);
INSERT INTO "acemq_job_series" VALUES(29985654,'bookings','flow','snoozed',12,1,32376,32376);
INSERT INTO "acemq_job_series" VALUES(29985654,'bookings','saga.pay','snoozed',12,1,36016,36016);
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
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-799b-77e7-850a-42f6c83fb64f','charge','{"result":"charge","stamp":"{\"at\":\"2027-01-05T08:54:20.852620Z\",\"position\":0}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a1b-71fb-99bf-b2e97b1d3297','charge','{"result":"charge","stamp":"{\"at\":\"2027-01-05T08:54:20.969505Z\",\"position\":0}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a1b-71fb-99bf-b2e97b1d3297','acemq.wait nap','{"since":"2027-01-05T08:54:20.971195Z","until":"2027-01-05T08:54:20.971195Z","version":1,"position":1}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a1b-71fb-99bf-b2e97b1d3297','acemq.waited nap','null','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a1b-71fb-99bf-b2e97b1d3297','acemq.notes 1','[{"number":1,"kind":"retry","name":"ship","data":{"payload":"{\"fence\":127654643,\"failed_at\":\"2027-01-05T08:54:20.973806Z\",\"until\":\"2027-01-05T08:54:20.973806Z\",\"is_timeout\":false,\"period\":null,\"overdue\":\"P0D\",\"text\":\"the carrier is away\"}","content_type":"application/json"},"error_type":"ConnectionError","stamp":{"at":"2027-01-05T08:54:20.973889Z","position":3}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a1b-71fb-99bf-b2e97b1d3297','acemq.notes 2','[{"number":2,"kind":"failed","name":"ship","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ConnectionError\\\",\\\"builtins:OSError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"the carrier is away\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"the carrier is away\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ConnectionError","stamp":{"at":"2027-01-05T08:54:20.975097Z","position":4},"shows_text":true},{"number":3,"kind":"called","name":"alert","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a1b-71fb-99bf-b2e97b1d3297','alert','{"result":"alert","stamp":"{\"at\":\"2027-01-05T08:54:20.975984Z\",\"position\":5}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a56-709e-8d4f-671ccd4f8154','acemq.notes 1','[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"reserve\",\"book\"]","content_type":"application/json"}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a58-74d8-9a03-4d3272d5038c','acemq.notes 1','[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"reserve\",\"book\"]","content_type":"application/json"}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a56-709e-8d4f-671ccd4f8154','1. done reserve (attempt 1)','{"result":null,"stamp":"{\"at\":\"2027-01-05T08:54:21.031230Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a58-74d8-9a03-4d3272d5038c','1. done reserve (attempt 1)','{"result":null,"stamp":"{\"at\":\"2027-01-05T08:54:21.031794Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a56-709e-8d4f-671ccd4f8154','2. failed book (attempt 1)','{"result":{"error_type":"FatalError","text":"step ''book'' failed: no courier","fault":"dc4d41e1b7eb5cb6"},"stamp":"{\"at\":\"2027-01-05T08:54:21.032976Z\",\"position\":2}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a58-74d8-9a03-4d3272d5038c','2. failed book (attempt 1)','{"result":{"error_type":"FatalError","text":"step ''book'' failed: no courier","fault":"dc4d41e1b7eb5cb6"},"stamp":"{\"at\":\"2027-01-05T08:54:21.033508Z\",\"position\":2}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a56-709e-8d4f-671ccd4f8154','3. undone reserve (attempt 1)','{"result":null,"stamp":"{\"at\":\"2027-01-05T08:54:21.034417Z\",\"position\":3}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a58-74d8-9a03-4d3272d5038c','3. unresolved reserve (attempt 1)','{"result":{"error_type":"FatalError","text":"the bank refuses","fault":"0be016a3a66210fd","after":"0"},"stamp":"{\"at\":\"2027-01-05T08:54:21.034746Z\",\"position\":3}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a86-74cd-8e55-cb9015670386','charge','{"result":"charge","stamp":"{\"at\":\"2027-01-05T08:54:21.083198Z\",\"position\":0}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a8c-788a-a7cb-6ba74c9148d7','acemq.notes 1','[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"charge\",\"flow\"]","content_type":"application/json"}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a86-74cd-8e55-cb9015670386','acemq.notes 1','[{"number":1,"kind":"excused","name":"inner","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a8c-788a-a7cb-6ba74c9148d7','1. done charge (attempt 1)','{"result":"charge","stamp":"{\"at\":\"2027-01-05T08:54:21.088799Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a86-74cd-8e55-cb9015670386','inner','{"result":"inner","stamp":"{\"at\":\"2027-01-05T08:54:21.089521Z\",\"position\":2}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a8c-788a-a7cb-6ba74c9148d7','acemq.notes 2','[{"number":2,"kind":"excused","name":"inner","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a86-74cd-8e55-cb9015670386','outer','{"result":"inner","stamp":"{\"at\":\"2027-01-05T08:54:21.091129Z\",\"position\":3}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a8c-788a-a7cb-6ba74c9148d7','inner','{"result":"inner","stamp":"{\"at\":\"2027-01-05T08:54:21.092078Z\",\"position\":3}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a86-74cd-8e55-cb9015670386','acemq.notes 2','[{"number":2,"kind":"failed","name":"caught","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ValueError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"invalid literal for int() with base 10: ''wrong''\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"invalid literal for int() with base 10: ''wrong''\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ValueError","stamp":{"at":"2027-01-05T08:54:21.094719Z","position":4},"shows_text":true},{"number":3,"kind":"called","name":"acemq.wait never","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a8c-788a-a7cb-6ba74c9148d7','outer','{"result":"inner","stamp":"{\"at\":\"2027-01-05T08:54:21.094984Z\",\"position\":4}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a86-74cd-8e55-cb9015670386','acemq.wait never','{"since":"2027-01-05T08:54:21.096134Z","until":"2027-01-05T08:54:21.096134Z","type":"str","schema":{"type":"string"},"version":1,"position":5}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a8c-788a-a7cb-6ba74c9148d7','acemq.notes 3','[{"number":3,"kind":"failed","name":"caught","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ValueError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"invalid literal for int() with base 10: ''wrong''\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"invalid literal for int() with base 10: ''wrong''\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ValueError","saga_step":"flow","stamp":{"at":"2027-01-05T08:54:21.097175Z","position":5},"shows_text":true},{"number":4,"kind":"called","name":"acemq.wait never","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a86-74cd-8e55-cb9015670386','acemq.signal never
1','','timeout');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a86-74cd-8e55-cb9015670386','acemq.receipt never
1','{"at":"2027-01-05T08:54:21.100275Z","position":1,"id":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a8c-788a-a7cb-6ba74c9148d7','acemq.wait never','{"since":"2027-01-05T08:54:21.099943Z","until":"2027-01-05T08:54:21.099943Z","type":"str","schema":{"type":"string"},"saga_step":"flow","version":1,"position":6}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a86-74cd-8e55-cb9015670386','acemq.notes 4','[{"number":4,"kind":"seen","name":"acemq.wait never","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited never"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a8c-788a-a7cb-6ba74c9148d7','acemq.signal never
1','','timeout');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a8c-788a-a7cb-6ba74c9148d7','acemq.receipt never
1','{"at":"2027-01-05T08:54:21.103768Z","position":1,"id":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a86-74cd-8e55-cb9015670386','acemq.waited never','1','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a8c-788a-a7cb-6ba74c9148d7','acemq.notes 5','[{"number":5,"kind":"seen","name":"acemq.wait never","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited never","saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a86-74cd-8e55-cb9015670386','acemq.wait nap','{"since":"2027-01-05T08:54:21.105579Z","until":"2027-01-05T08:54:21.105579Z","version":1,"position":10}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a8c-788a-a7cb-6ba74c9148d7','acemq.waited never','1','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a86-74cd-8e55-cb9015670386','acemq.notes 5','[{"number":5,"kind":"called","name":"ask a","data":{"payload":"","content_type":""}},{"number":6,"kind":"called","name":"ask b","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a8c-788a-a7cb-6ba74c9148d7','acemq.wait nap','{"since":"2027-01-05T08:54:21.107877Z","until":"2027-01-05T08:54:21.107877Z","saga_step":"flow","version":1,"position":11}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a86-74cd-8e55-cb9015670386','acemq.waited nap','null','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a8c-788a-a7cb-6ba74c9148d7','acemq.notes 6','[{"number":6,"kind":"called","name":"ask a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":7,"kind":"called","name":"ask b","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a86-74cd-8e55-cb9015670386','ask a','{"result":"ask a","stamp":"{\"at\":\"2027-01-05T08:54:21.110515Z\",\"position\":13}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a86-74cd-8e55-cb9015670386','ask b','{"result":"ask b","stamp":"{\"at\":\"2027-01-05T08:54:21.110562Z\",\"position\":13}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a8c-788a-a7cb-6ba74c9148d7','acemq.waited nap','null','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a86-74cd-8e55-cb9015670386','acemq.notes 7','[{"number":7,"kind":"seen","name":"ask a","data":{"payload":"","content_type":""}},{"number":8,"kind":"called","name":"acemq.wait a","data":{"payload":"","content_type":""}},{"number":9,"kind":"seen","name":"ask b","data":{"payload":"","content_type":""}},{"number":10,"kind":"called","name":"acemq.wait b","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a8c-788a-a7cb-6ba74c9148d7','ask a','{"result":"ask a","stamp":"{\"at\":\"2027-01-05T08:54:21.112802Z\",\"position\":14}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a8c-788a-a7cb-6ba74c9148d7','ask b','{"result":"ask b","stamp":"{\"at\":\"2027-01-05T08:54:21.112846Z\",\"position\":14}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a86-74cd-8e55-cb9015670386','acemq.wait a','{"since":"2027-01-05T08:54:21.113125Z","until":null,"type":"str","schema":{"type":"string"},"version":1,"position":16}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a86-74cd-8e55-cb9015670386','acemq.wait b','{"since":"2027-01-05T08:54:21.113125Z","until":null,"type":"str","schema":{"type":"string"},"version":1,"position":16}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a8c-788a-a7cb-6ba74c9148d7','acemq.notes 8','[{"number":8,"kind":"seen","name":"ask a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":9,"kind":"called","name":"acemq.wait a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":10,"kind":"seen","name":"ask b","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":11,"kind":"called","name":"acemq.wait b","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a8c-788a-a7cb-6ba74c9148d7','acemq.wait a','{"since":"2027-01-05T08:54:21.115621Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":"flow","version":1,"position":17}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a8c-788a-a7cb-6ba74c9148d7','acemq.wait b','{"since":"2027-01-05T08:54:21.115621Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":"flow","version":1,"position":17}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a86-74cd-8e55-cb9015670386','acemq.signal early
1','{"result":"got early"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a86-74cd-8e55-cb9015670386','acemq.receipt early
1','{"at":"2027-01-05T08:54:21.140176Z","position":2,"id":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a86-74cd-8e55-cb9015670386','acemq.signal b
1','{"result":"got b"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a86-74cd-8e55-cb9015670386','acemq.receipt b
1','{"at":"2027-01-05T08:54:21.142120Z","position":3,"id":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a8c-788a-a7cb-6ba74c9148d7','acemq.signal early
1','{"result":"got early"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a8c-788a-a7cb-6ba74c9148d7','acemq.receipt early
1','{"at":"2027-01-05T08:54:21.143288Z","position":2,"id":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a8c-788a-a7cb-6ba74c9148d7','acemq.signal b
1','{"result":"got b"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a8c-788a-a7cb-6ba74c9148d7','acemq.receipt b
1','{"at":"2027-01-05T08:54:21.144733Z","position":3,"id":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a86-74cd-8e55-cb9015670386','acemq.notes 11','[{"number":11,"kind":"seen","name":"acemq.wait b","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited b"},{"number":12,"kind":"called","name":"got b","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a8c-788a-a7cb-6ba74c9148d7','acemq.notes 12','[{"number":12,"kind":"seen","name":"acemq.wait b","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited b","saga_step":"flow"},{"number":13,"kind":"called","name":"got b","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a86-74cd-8e55-cb9015670386','acemq.waited b','1','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a8c-788a-a7cb-6ba74c9148d7','acemq.waited b','1','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a86-74cd-8e55-cb9015670386','got b','{"result":"got b","stamp":"{\"at\":\"2027-01-05T08:54:21.157473Z\",\"position\":24}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a8c-788a-a7cb-6ba74c9148d7','got b','{"result":"got b","stamp":"{\"at\":\"2027-01-05T08:54:21.158165Z\",\"position\":25}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a86-74cd-8e55-cb9015670386','acemq.notes 13','[{"number":13,"kind":"seen","name":"got b","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7a8c-788a-a7cb-6ba74c9148d7','acemq.notes 14','[{"number":14,"kind":"seen","name":"got b","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7c08-707e-8075-2a6ad55e778b','acemq.notes 1','[{"number":1,"kind":"called","name":"a","data":{"payload":"","content_type":""}},{"number":2,"kind":"called","name":"b","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7c0a-7a96-a115-eec6077f9d1b','acemq.notes 1','[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"1\",\"refuse\"]","content_type":"application/json"}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7c08-707e-8075-2a6ad55e778b','a','{"result":"a","stamp":"{\"at\":\"2027-01-05T08:54:21.489667Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7c08-707e-8075-2a6ad55e778b','b','{"result":"b","stamp":"{\"at\":\"2027-01-05T08:54:21.491608Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7c0a-7a96-a115-eec6077f9d1b','1. done 1 (attempt 1)','{"result":"1","stamp":"{\"at\":\"2027-01-05T08:54:21.493111Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7c08-707e-8075-2a6ad55e778b','acemq.notes 3','[{"number":3,"kind":"seen","name":"a","data":{"payload":"","content_type":""}},{"number":4,"kind":"seen","name":"b","data":{"payload":"","content_type":""}},{"number":5,"kind":"called","name":"acemq.wait go","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7c0a-7a96-a115-eec6077f9d1b','acemq.wait go','{"since":"2027-01-05T08:54:21.495803Z","until":null,"type":"None","schema":{"type":"null"},"saga_step":"refuse","version":1,"position":2}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-7c08-707e-8075-2a6ad55e778b','acemq.wait go','{"since":"2027-01-05T08:54:21.495855Z","until":null,"type":"None","schema":{"type":"null"},"version":1,"position":4}','application/json');
CREATE TABLE acemq_job_subqueues (
	queue TEXT NOT NULL, 
	task TEXT NOT NULL, 
	node TEXT NOT NULL, 
	rank_key SMALLINT NOT NULL, 
	nonce BIGINT NOT NULL, 
	PRIMARY KEY (queue, task, node, rank_key, nonce)
);
INSERT INTO "acemq_job_subqueues" VALUES('words','echo','',0,6542504282220523063);
INSERT INTO "acemq_job_subqueues" VALUES('fulfilments','fulfil','',0,-1799139260997064);
INSERT INTO "acemq_job_subqueues" VALUES('payments','pay','',0,-1799139260997064);
INSERT INTO "acemq_job_subqueues" VALUES('results','echo','',0,-1799139260997064);
INSERT INTO "acemq_job_subqueues" VALUES('sagas','saga.place','',0,5378473243916154934);
INSERT INTO "acemq_job_subqueues" VALUES('waiting','order','',0,1951461411057668253);
INSERT INTO "acemq_job_subqueues" VALUES('waiting','saga.order','',0,386242734435550164);
INSERT INTO "acemq_job_subqueues" VALUES('groups','echo','',0,983829357667097250);
INSERT INTO "acemq_job_subqueues" VALUES('bookings','flow','',0,5904701287626924219);
INSERT INTO "acemq_job_subqueues" VALUES('bookings','saga.pay','',0,3436771020573154007);
INSERT INTO "acemq_job_subqueues" VALUES('confirmations','confirm','',0,6556729696011069601);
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
INSERT INTO "acemq_job_ticks" VALUES('yearly','cluster',1799139260831450);
CREATE TABLE acemq_job_waits (
	job_id TEXT NOT NULL, 
	parent TEXT NOT NULL, 
	failed SMALLINT NOT NULL, 
	PRIMARY KEY (job_id, parent)
);
INSERT INTO "acemq_job_waits" VALUES('01a2e50e-79d0-7fcd-816c-928a75e14003','01a2e50e-79d0-7365-b299-0c2064e767a2',0);
INSERT INTO "acemq_job_waits" VALUES('01a2e50e-79d0-7fcd-816c-928a75e14003','01a2e50e-79cb-7073-b2d0-19d2efda5bb4',0);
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
INSERT INTO "acemq_jobs" VALUES('01a2e50e-798e-7059-9b49-81885c3bef29','words','echo','',0,4952825660746894,4952739260746894,4952825660746894,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,4952825660746894,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"never"}','application/json',NULL,1,0,1,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-79cb-7073-b2d0-19d2efda5bb4','words','echo','',0,1799139260875235,1799139260875235,1799139260875235,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139260875235,NULL,'key',0,NULL,NULL,NULL,1,NULL,NULL,'{"word":"once"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-79cc-7ec3-a909-25f3842f05fe','words','echo','',0,1799139260877059,1799139260877059,1799139260877059,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139260877059,NULL,NULL,NULL,'account',NULL,NULL,NULL,NULL,NULL,'{"word":"first"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-79d0-7365-b299-0c2064e767a2','words','echo','',0,1799139260880338,1799139260880338,1799139260880338,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139260880338,NULL,NULL,NULL,'account',NULL,NULL,1,NULL,NULL,'{"word":"second"}','application/json',NULL,1,-1,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-79d0-7fcd-816c-928a75e14003','words','echo','',0,1799139260882088,1799139260882088,1799139260882088,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139260882088,NULL,NULL,NULL,NULL,'["01a2e50e-79d0-7365-b299-0c2064e767a2","01a2e50e-79cb-7073-b2d0-19d2efda5bb4"]',0,NULL,NULL,NULL,'{"word":"last"}','application/json',NULL,1,-2,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-7a86-74cd-8e55-cb9015670386','waiting','order','',0,2114758461166213,1799139261062474,2114758461166213,127654645,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139261062474,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"charge"}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-7a8c-788a-a7cb-6ba74c9148d7','waiting','saga.order','',0,2114758461168361,1799139261068670,2114758461168361,127654645,0,0,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139261068670,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"charge"}','application/json','{"acemq-saga":"1"}',1,0,4,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-7b01-7524-bcc6-f653869709ce','groups','echo','',0,1799139261185493,1799139261185493,1799139261185493,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139261185493,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"a"}','application/json','{"acemq-group":"a"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-7b08-7898-b0c7-c4e88bc68c6f','groups','echo','',0,1799139261192668,1799139261192668,1799139261192668,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139261192668,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"a"}','application/json','{"acemq-group":"a"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-7b09-72c6-9923-8135cfd034df','groups','echo','',0,1799139261193277,1799139261193277,1799139261193277,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139261193277,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"a"}','application/json','{"acemq-group":"a"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-7b09-7ba3-9eab-e4a54203d403','groups','echo','',0,1799139261193822,1799139261193822,1799139261193822,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139261193822,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"b"}','application/json','{"acemq-group":"b"}',1,0,0,NULL,NULL,320532805010673524);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-7c08-707e-8075-2a6ad55e778b','bookings','flow','',0,2114758461500330,1799139261448202,2114758461500330,127654645,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139261448202,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"flow"}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-7c0a-7a96-a115-eec6077f9d1b','bookings','saga.pay','',0,2114758461503970,1799139261450818,2114758461503970,127654645,0,0,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139261450818,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"saga"}','application/json','{"acemq-saga":"1"}',1,0,4,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-8193-72a6-a5fd-d9063371c98b','confirmations','confirm','',0,1799139262876013,1799139262876013,1799139262876013,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139262876013,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"name":"confirmation"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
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
INSERT INTO "acemq_jobs_dead" VALUES('01a2e50e-799b-77e7-850a-42f6c83fb64f','payments','pay','',0,1799139260854736,1799139260827623,1799139260827623,127654644,2,0,'vm:13502:3fd4dee8',1799139260859695,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,'transient','the carrier is away',NULL,NULL,1799139260827623,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,1799139260862324,'transient','ConnectionError','the carrier is away','  Traceback (most recent call last):
    File "/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away','30a9d5514661b118',0,NULL,NULL);
INSERT INTO "acemq_jobs_dead" VALUES('01a2e50e-7a1b-71fb-99bf-b2e97b1d3297','fulfilments','fulfil','',0,1799139260955419,1799139260955419,1799139260955419,127654643,1,0,'vm:13502:4f6ac435',1799139260966112,NULL,NULL,NULL,NULL,1,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139260955419,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,1799139260978050,'transient','ConnectionError','the carrier is away; a requeue does not repeat the failed step ''ship'', as the code has gone on since. If that work is still needed, requeue with --repeat-step ship, or in Python with repeat_step=''ship''','  Traceback (most recent call last):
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
  ConnectionError: the carrier is away','f3286239dd3e7be2',0,NULL,NULL);
INSERT INTO "acemq_jobs_dead" VALUES('01a2e50e-7a56-709e-8d4f-671ccd4f8154','sagas','saga.place','',0,1799139261014207,1799139261014207,1799139261014207,127654644,1,0,'vm:13502:d00cacbb',1799139261025717,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139261014207,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"release"}','application/json','{"acemq-saga":"1"}',1,1799139261036543,'cancelled','compensated: FatalError','step ''book'' failed: no courier','  Traceback (most recent call last):
    File "/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py", line 66, in refuse
      raise FatalError("no courier")
  acemq.errors.FatalError: no courier','dc4d41e1b7eb5cb6',0,NULL,NULL);
INSERT INTO "acemq_jobs_dead" VALUES('01a2e50e-7a58-74d8-9a03-4d3272d5038c','sagas','saga.place','',0,1799139261016426,1799139261016426,1799139261016426,127654644,1,0,'vm:13502:d00cacbb',1799139261025717,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139261016426,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"refund"}','application/json','{"acemq-saga":"1"}',1,1799139261036543,'fatal','unresolved: FatalError','''reserve'' could not be undone: the bank refuses (the saga ended with FatalError: step ''book'' failed: no courier)','  Traceback (most recent call last):
    File "/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py", line 63, in undo
      await self.do(undoing)
    File "/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py", line 37, in do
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
INSERT INTO "acemq_jobs_done" VALUES('01a2e50e-796b-7d04-9240-7a1ed1e1ef17','results','echo','',0,4952739260746894,4952739260746894,4952739260746894,1,1,0,'vm:13502:009d31f3',4952739260746894,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,4952739260746894,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"Zoë €"}','application/json',NULL,1,4952739260746894,0,'succeeded',NULL);
INSERT INTO "acemq_jobs_done" VALUES('01a2e50e-7999-7773-910f-85eb8f10cb13','words','echo','',0,1799139260825611,1799139260825611,1799139260825611,127654643,1,0,'vm:13502:75e3c73f',1799139260839452,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139260825611,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"done"}','application/json',NULL,1,1799139260844003,4551,'succeeded',NULL);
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
INSERT INTO "acemq_message" VALUES(1,1,0,0,1799139260567702,0,NULL,1799139260567702,NULL,'events','order.placed','{"x-acemq-id":"o-1","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"o-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139260567,"x-acemq-origin":"acemq@vm","client":"Zo\u00eb \u20ac \ud83d\ude00","number":1}','{"type":"application/json","ordering_key":"f\u00fcr"}',X'AC010022626F756E6422');
INSERT INTO "acemq_message" VALUES(2,1,0,0,1799139260569674,0,NULL,1799139260569674,NULL,'','orders','{"x-acemq-id":"o-large","x-acemq-type":"orders","x-acemq-version":1,"x-acemq-correlation":"o-large","x-acemq-attempt":1,"x-acemq-first-seen":1799139260568,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC010135326136653633642D303861312D346262342D616535642D383637386266303339653961');
INSERT INTO "acemq_message" VALUES(3,4,0,0,1799139260570258,0,NULL,1799139260570258,NULL,'','urgent','{"x-acemq-id":"a309d06f-8e12-4428-8ccc-adc2b1ed9d4f","x-acemq-type":"urgent","x-acemq-version":1,"x-acemq-correlation":"a309d06f-8e12-4428-8ccc-adc2b1ed9d4f","x-acemq-attempt":1,"x-acemq-first-seen":1799139260570,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC0100226E6F726D616C22');
INSERT INTO "acemq_message" VALUES(4,3,0,0,1799139260570827,0,NULL,1799139260570827,NULL,'','urgent.high','{"x-acemq-id":"56202d1e-8c16-4e5c-8aa5-42a900feec13","x-acemq-type":"urgent","x-acemq-version":1,"x-acemq-correlation":"56202d1e-8c16-4e5c-8aa5-42a900feec13","x-acemq-attempt":1,"x-acemq-first-seen":1799139260570,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC0100226869676822');
INSERT INTO "acemq_message" VALUES(5,5,2,0,1799139261571431,0,NULL,1799139260571431,NULL,'','later','{"x-acemq-id":"42e89d1b-3a15-4740-a5f1-d60f5e555ed3","x-acemq-type":"later","x-acemq-version":1,"x-acemq-correlation":"42e89d1b-3a15-4740-a5f1-d60f5e555ed3","x-acemq-attempt":1,"x-acemq-first-seen":1799139261571,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC01002264756522');
INSERT INTO "acemq_message" VALUES(6,5,2,0,4952739260572080,0,NULL,1799139260572080,NULL,'','later','{"x-acemq-id":"bf875ee2-a2b2-4f98-a315-5e9875032d82","x-acemq-type":"later","x-acemq-version":1,"x-acemq-correlation":"bf875ee2-a2b2-4f98-a315-5e9875032d82","x-acemq-attempt":1,"x-acemq-first-seen":4952739260571,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC0100226E6576657222');
INSERT INTO "acemq_message" VALUES(8,6,2,0,1799139261586375,1,NULL,1799139260580228,NULL,'','failing','{"x-acemq-id":"0c304759-c430-4e73-8d26-7e11d3d7c441","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"0c304759-c430-4e73-8d26-7e11d3d7c441","x-acemq-attempt":2,"x-acemq-first-seen":1799139260580,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'227265747269656422');
INSERT INTO "acemq_message" VALUES(11,7,0,0,1799139260587006,0,NULL,1799139260587006,NULL,'','failing.dlq','{"x-acemq-id":"ec41a1cd-14b8-4f51-a4f6-300772757928","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"ec41a1cd-14b8-4f51-a4f6-300772757928","x-acemq-attempt":1,"x-acemq-first-seen":1799139260580,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no such customer","x-acemq-failed-queue":"failing","x-acemq-failed-at":1799139260586,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm"}','{"type":"application/json"}',X'2272656A656374656422');
INSERT INTO "acemq_message" VALUES(12,8,0,0,1799139260587006,0,NULL,1799139260587006,NULL,'','failing.parked','{"x-acemq-id":"3517fbeb-6459-40bd-8119-3aa43304d372","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"3517fbeb-6459-40bd-8119-3aa43304d372","x-acemq-attempt":1,"x-acemq-first-seen":1799139260581,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: look at it","x-acemq-failed-queue":"failing","x-acemq-failed-at":1799139260586,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm"}','{"type":"application/json"}',X'227061726B656422');
INSERT INTO "acemq_message" VALUES(13,9,0,0,1799139260614898,0,NULL,1799139260614898,NULL,'','ledger.0','{"x-acemq-id":"172eed55-0798-43ae-b016-5616672470e6","x-acemq-type":"ledger.0","x-acemq-version":1,"x-acemq-correlation":"172eed55-0798-43ae-b016-5616672470e6","x-acemq-attempt":1,"x-acemq-first-seen":1799139260614,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"rgEBa705SSuxeSpDn+7UIUwVOtgT+VRcJFJdVp5xxkGevRe78GFoR+bCBZi2dxnoTw==","x-acemq-mandatory":true}','{"type":"application/vnd.acemq.encrypted"}',X'AE01016B283219DD6FAAC30E27B2D4B6D9FD79103BC037C437B8199987FC313F08');
INSERT INTO "acemq_message" VALUES(14,9,0,0,1799139260615663,0,NULL,1799139260615663,NULL,'','ledger.0','{"x-acemq-id":"950b6294-1315-49c2-9e12-f880705ebed6","x-acemq-type":"ledger.0","x-acemq-version":1,"x-acemq-correlation":"950b6294-1315-49c2-9e12-f880705ebed6","x-acemq-attempt":1,"x-acemq-first-seen":1799139260615,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"rgEBa0Qlm/3mUyHi7DMNAcxl0p3iZOVx/uUG5iXcaoT0wU3kYsCT55mJ/GbIjdbZmQ==","x-acemq-mandatory":true}','{"type":"application/vnd.acemq.encrypted"}',X'AE01016BF14D044A123B22F44ED2483FB5641E5FF996B5D46B921F57807C513F17');
INSERT INTO "acemq_message" VALUES(16,11,0,0,1799139260629219,0,NULL,1799139260629219,NULL,'','sums.b','{"x-acemq-id":"b193dcc1-b241-4559-9eef-255852f06af1","x-acemq-type":"sums","x-acemq-version":1,"x-acemq-correlation":"b193dcc1-b241-4559-9eef-255852f06af1","x-acemq-attempt":1,"x-acemq-first-seen":1799139260626,"x-acemq-origin":"acemq@vm","x-acemq-route":"a,b","x-acemq-route-position":1,"x-acemq-route-id":"c7e2c11a-4c53-42fb-8319-3995de647ead"}','{"type":"application/json"}',X'32');
INSERT INTO "acemq_message" VALUES(18,15,0,0,1799139260725541,0,NULL,1799139260725541,NULL,'secrets','any','{"x-acemq-id":"secret-1","x-acemq-type":"any","x-acemq-version":1,"x-acemq-correlation":"secret-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139260725,"x-acemq-origin":"acemq@vm"}','{"type":"application/vnd.acemq.encrypted"}',X'AE01016B7C340F717C3E88CC8DD12033BF524B4825F3CF2511F75D03865C70E2C015CE72C11B21321347');
INSERT INTO "acemq_message" VALUES(23,21,0,0,1799139261243197,0,NULL,1799139261243197,NULL,'','pay.dlq','{"x-acemq-id":"rejected","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no credit","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139261242,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}','{"type":"application/json"}',X'35');
INSERT INTO "acemq_message" VALUES(24,22,0,0,1799139261248895,0,NULL,1799139261248895,NULL,'','pay.parked','{"x-acemq-id":"parked","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: odd","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139261248,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}','{"type":"application/json"}',X'35');
INSERT INTO "acemq_message" VALUES(25,21,0,0,1799139261252155,0,NULL,1799139261252155,NULL,'','pay.dlq','{"x-acemq-id":"failed","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"exhausted 1 attempt: no reason given","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139261252,"x-acemq-failed-as":"exhausted","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}','{"type":"application/json"}',X'35');
INSERT INTO "acemq_message" VALUES(30,25,0,0,1799139261342986,0,NULL,1799139261342986,NULL,'','refunds.dlq','{"x-acemq-id":"rejected","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1799139261325,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no credit","x-acemq-failed-queue":"refunds","x-acemq-failed-at":1799139261339,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}','{"type":"application/json","ordering_key":"ada"}',X'35');
INSERT INTO "acemq_message" VALUES(31,24,0,0,1799139261344026,0,NULL,1799139261344026,NULL,'','notices','{"x-acemq-id":"85ce2241-94e3-4fb2-940d-3a4ac2f631c1","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1799139261335,"x-acemq-origin":"acemq@vm","x-acemq-causation":"rejected","x-acemq-notice":"{\"x-acemq-error\":\"the handler rejected it: no credit\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799139261335,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}','{"type":"application/json"}',X'35');
INSERT INTO "acemq_message" VALUES(32,26,0,0,1799139261352239,0,NULL,1799139261352239,NULL,'','refunds.parked','{"x-acemq-id":"parked","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1799139261327,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: odd","x-acemq-failed-queue":"refunds","x-acemq-failed-at":1799139261350,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}','{"type":"application/json","ordering_key":"ada"}',X'35');
INSERT INTO "acemq_message" VALUES(33,25,0,0,1799139261355155,0,NULL,1799139261355155,NULL,'','refunds.dlq','{"x-acemq-id":"failed","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1799139261332,"x-acemq-origin":"acemq@vm","x-acemq-error":"exhausted 1 attempt: no reason given","x-acemq-failed-queue":"refunds","x-acemq-failed-at":1799139261355,"x-acemq-failed-as":"exhausted","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}','{"type":"application/json","ordering_key":"ada"}',X'35');
INSERT INTO "acemq_message" VALUES(34,24,0,0,1799139261363401,0,NULL,1799139261363401,NULL,'','notices','{"x-acemq-id":"d69fe37f-97c2-4053-935a-d10b6bd6c054","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1799139261348,"x-acemq-origin":"acemq@vm","x-acemq-causation":"parked","x-acemq-notice":"{\"x-acemq-error\":\"the handler parked it: odd\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799139261348,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}','{"type":"application/json"}',X'35');
INSERT INTO "acemq_message" VALUES(35,24,0,0,1799139261363401,0,NULL,1799139261363401,NULL,'','notices','{"x-acemq-id":"18b27b28-d1fc-4ded-8393-30d1beaebcb3","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1799139261351,"x-acemq-origin":"acemq@vm","x-acemq-causation":"failed","x-acemq-notice":"{\"x-acemq-error\":\"exhausted 1 attempt: no reason given\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799139261351,\"x-acemq-failed-as\":\"exhausted\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}','{"type":"application/json"}',X'35');
CREATE TABLE acemq_meta (
  name TEXT PRIMARY KEY,
  value TEXT NOT NULL
) WITHOUT ROWID;
INSERT INTO "acemq_meta" VALUES('schema','1');
INSERT INTO "acemq_meta" VALUES('topology','97610bb3:24202860286');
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
INSERT INTO "acemq_outbox" VALUES(1,'85ce2241-94e3-4fb2-940d-3a4ac2f631c1',NULL,'','notices',X'35','application/json','{"x-acemq-id":"85ce2241-94e3-4fb2-940d-3a4ac2f631c1","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1799139261335,"x-acemq-origin":"acemq@vm","x-acemq-causation":"rejected","x-acemq-notice":"{\"x-acemq-error\":\"the handler rejected it: no credit\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799139261335,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}',1799139261337,0,NULL,NULL,NULL,349431083,1799139261359);
INSERT INTO "acemq_outbox" VALUES(2,'d69fe37f-97c2-4053-935a-d10b6bd6c054',NULL,'','notices',X'35','application/json','{"x-acemq-id":"d69fe37f-97c2-4053-935a-d10b6bd6c054","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1799139261348,"x-acemq-origin":"acemq@vm","x-acemq-causation":"parked","x-acemq-notice":"{\"x-acemq-error\":\"the handler parked it: odd\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799139261348,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}',1799139261349,0,NULL,NULL,NULL,335738320,1799139261364);
INSERT INTO "acemq_outbox" VALUES(3,'18b27b28-d1fc-4ded-8393-30d1beaebcb3',NULL,'','notices',X'35','application/json','{"x-acemq-id":"18b27b28-d1fc-4ded-8393-30d1beaebcb3","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1799139261351,"x-acemq-origin":"acemq@vm","x-acemq-causation":"failed","x-acemq-notice":"{\"x-acemq-error\":\"exhausted 1 attempt: no reason given\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799139261351,\"x-acemq-failed-as\":\"exhausted\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}',1799139261354,0,NULL,NULL,NULL,335738320,1799139261364);
INSERT INTO "acemq_outbox" VALUES(4,'r-0','ada','','records',X'30','application/json','{"x-acemq-id":"r-0","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-0","x-acemq-attempt":1,"x-acemq-first-seen":1799139261535}',1799139261535,0,NULL,NULL,NULL,365695849,1799139261541);
INSERT INTO "acemq_outbox" VALUES(5,'r-1','ada','','records',X'31','application/json','{"x-acemq-id":"r-1","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139261536}',1799139261536,0,NULL,NULL,NULL,0,NULL);
INSERT INTO "acemq_outbox" VALUES(6,'r-2','ada','','records',X'32','application/json','{"x-acemq-id":"r-2","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-2","x-acemq-attempt":1,"x-acemq-first-seen":1799139261536}',1799139261536,0,NULL,NULL,NULL,0,NULL);
INSERT INTO "acemq_outbox" VALUES(7,'48d7d229-2dac-4928-91f6-9fdcbfb6afb1',NULL,'','hops.b',X'38','application/json','{"x-acemq-id":"h-1","x-acemq-type":"hops","x-acemq-version":1,"x-acemq-correlation":"h-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139261562,"x-acemq-origin":"acemq@vm","x-acemq-route":"a,b","x-acemq-route-position":1,"x-acemq-route-id":"f337c9d3-d59b-4cda-b533-80a70372d249"}',1799139261570,0,NULL,NULL,NULL,0,NULL);
INSERT INTO "acemq_outbox" VALUES(8,'00827b36-9655-42c7-be0a-c277865873d8','bob','','entries',X'22656E74727922','application/json','{"x-acemq-id":"00827b36-9655-42c7-be0a-c277865873d8","x-acemq-type":"entries","x-acemq-version":1,"x-acemq-correlation":"00827b36-9655-42c7-be0a-c277865873d8","x-acemq-attempt":1,"x-acemq-first-seen":1799139262865,"x-acemq-origin":"acemq@vm"}',1799139262865,0,NULL,NULL,NULL,0,NULL);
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
INSERT INTO "acemq_queue" VALUES(23,'refunds','{"dead_letter":true}');
INSERT INTO "acemq_queue" VALUES(24,'notices','{}');
INSERT INTO "acemq_queue" VALUES(25,'refunds.dlq','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(26,'refunds.parked','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(27,'accounts.0','{"ordered":true}');
INSERT INTO "acemq_queue" VALUES(28,'accounts.0.dlq','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(29,'accounts.0.parked','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(30,'records','{}');
INSERT INTO "acemq_queue" VALUES(31,'entries','{}');
INSERT INTO "acemq_queue" VALUES(32,'hops.a','{}');
INSERT INTO "acemq_queue" VALUES(33,'hops.b','{}');
INSERT INTO "acemq_queue" VALUES(34,'hops.a.dlq','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(35,'hops.a.parked','{"type":"classic"}');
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
INSERT INTO "acemq_stream_offsets" VALUES('search','audit',41,1799139261587);
CREATE INDEX acemq_message_ready ON acemq_message (queue_id, rank_key, seq) WHERE state = 0;
CREATE INDEX acemq_message_waiting ON acemq_message (queue_id, visible_at, seq) WHERE state <> 0;
CREATE INDEX acemq_message_expiry ON acemq_message (expires_at) WHERE expires_at IS NOT NULL;
CREATE INDEX acemq_idempotency_expiry ON acemq_idempotency (expires_at);
CREATE INDEX acemq_jobs_later ON acemq_jobs (queue, task, node, rank_key, due_at) WHERE state BETWEEN 0 AND 0 AND turn IS NOT NULL AND waiting > 0;
CREATE INDEX acemq_jobs_pending ON acemq_jobs (queue, task, node, rank_key, due_at, created_at, id) WHERE state = 0;
CREATE INDEX acemq_jobs_cancelled ON acemq_jobs (worker) WHERE cancel_at IS NOT NULL;
CREATE INDEX acemq_jobs_blocked ON acemq_jobs (lock_key, created_at, id) WHERE state < 0;
CREATE INDEX acemq_jobs_turns ON acemq_jobs (queue, task, node, rank_key, turn, due_at, created_at, id) WHERE state BETWEEN 0 AND 0 AND turn IS NOT NULL AND waiting = 0;
CREATE INDEX acemq_jobs_blocked_in ON acemq_jobs (queue, state, task) WHERE state < 0;
CREATE INDEX acemq_jobs_leased ON acemq_jobs (queue, task) WHERE state > 0;
CREATE INDEX acemq_jobs_scheduled ON acemq_jobs (schedule, scope) WHERE schedule IS NOT NULL;
CREATE INDEX acemq_jobs_done_task_finished_at ON acemq_jobs_done (task, finished_at, id);
CREATE INDEX acemq_jobs_done_finished_at ON acemq_jobs_done (finished_at, id);
CREATE INDEX acemq_jobs_done_queue_finished_at ON acemq_jobs_done (queue, finished_at, id);
CREATE INDEX acemq_jobs_dead_fault_dead_at ON acemq_jobs_dead (fault, dead_at, id);
CREATE INDEX acemq_jobs_dead_queue_dead_at ON acemq_jobs_dead (queue, dead_at, id);
CREATE INDEX acemq_jobs_dead_task_dead_at ON acemq_jobs_dead (task, dead_at, id);
CREATE INDEX acemq_jobs_dead_reason_dead_at ON acemq_jobs_dead (reason, dead_at, id);
CREATE INDEX acemq_jobs_dead_dead_at ON acemq_jobs_dead (dead_at, id);
CREATE INDEX acemq_job_waits_parent_failed_job ON acemq_job_waits (parent, failed, job_id);
CREATE INDEX acemq_job_waits_job_id_failed_parent ON acemq_job_waits (job_id, failed, parent);
CREATE INDEX acemq_job_dedupe_keys_job ON acemq_job_dedupe_keys (job_id);
CREATE INDEX acemq_job_dedupe_keys_expires_at ON acemq_job_dedupe_keys (expires_at);
CREATE INDEX acemq_job_claims_expires_at ON acemq_job_claims (expires_at);
CREATE INDEX acemq_job_claims_job ON acemq_job_claims (job_id);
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
CREATE INDEX acemq_held_keys ON acemq_held (partition_number, name, key_hash, seq);
CREATE INDEX acemq_held_order ON acemq_held (key_hash, name, seq);
DELETE FROM "sqlite_sequence";
INSERT INTO "sqlite_sequence" VALUES('acemq_queue',35);
INSERT INTO "sqlite_sequence" VALUES('acemq_message',39);
INSERT INTO "sqlite_sequence" VALUES('acemq_outbox',8);
COMMIT;
