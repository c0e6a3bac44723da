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
INSERT INTO "acemq_exclusive" VALUES(27,'f7b0c56c-ffc1-4bf6/2',1,0);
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
INSERT INTO "acemq_held" VALUES(1,'accounts',0,1,943263163,'ada','2dc35337-bcbc-4c7e-a7a6-5e91ee7b4f74',1799139241799,'no such account',1,0,7,X'22616461203122','{"x-acemq-id":"2dc35337-bcbc-4c7e-a7a6-5e91ee7b4f74","x-acemq-type":"accounts.0","x-acemq-version":1,"x-acemq-correlation":"2dc35337-bcbc-4c7e-a7a6-5e91ee7b4f74","x-acemq-attempt":1,"x-acemq-first-seen":1799139241774,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"accounts:943263163","x-acemq-mandatory":true}','{"queue": "accounts.0", "exchange": "", "routing_key": "accounts.0", "content_type": "application/json"}');
INSERT INTO "acemq_held" VALUES(2,'accounts',0,1,943263163,'ada','193d9f36-a49b-4744-a3ee-8b1b8a0f9235',1799139241811,'',0,0,7,X'22616461203222','{"x-acemq-id":"193d9f36-a49b-4744-a3ee-8b1b8a0f9235","x-acemq-type":"accounts.0","x-acemq-version":1,"x-acemq-correlation":"193d9f36-a49b-4744-a3ee-8b1b8a0f9235","x-acemq-attempt":1,"x-acemq-first-seen":1799139241782,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"accounts:943263163","x-acemq-mandatory":true}','{"queue": "accounts.0", "exchange": "", "routing_key": "accounts.0", "content_type": "application/json"}');
CREATE TABLE acemq_idempotency (
	message_id VARCHAR(255) NOT NULL, 
	state VARCHAR(16) NOT NULL, 
	token BIGINT NOT NULL, 
	fingerprint BLOB, 
	recorded_at BIGINT NOT NULL, 
	expires_at BIGINT NOT NULL, 
	PRIMARY KEY (message_id)
);
INSERT INTO "acemq_idempotency" VALUES('acemq: claims by message id alone','CONFIRMED',0,NULL,1799139240053,9007199254740992);
INSERT INTO "acemq_idempotency" VALUES('mails:mail-1','CONFIRMED',1799139240055,NULL,1799139240055,4952739240060);
INSERT INTO "acemq_idempotency" VALUES('running','CLAIMED',1799139240063,NULL,1799139240063,4952739240063);
INSERT INTO "acemq_idempotency" VALUES('acemq: claims by step alone','CONFIRMED',0,NULL,4953344040064,9007199254740992);
INSERT INTO "acemq_idempotency" VALUES('billing.check:bill-2','CONFIRMED',1799139240079,NULL,1799139240079,4952739240083);
INSERT INTO "acemq_idempotency" VALUES('check:bill-2','CONFIRMED',-1799139240079,NULL,1799139240079,4952739240083);
INSERT INTO "acemq_idempotency" VALUES('billing.check:bill-1','CONFIRMED',1799139240082,NULL,1799139240082,4952739240084);
INSERT INTO "acemq_idempotency" VALUES('check:bill-1','CONFIRMED',-1799139240082,NULL,1799139240082,4952739240084);
INSERT INTO "acemq_idempotency" VALUES('changes:change-1','CONFIRMED',1799139240115,X'5DC8B1A896057E2E023BE534A9BA157F78EF07B290C10F0FD7A8624A6D9D020B',1799139240115,4952739240124);
INSERT INTO "acemq_idempotency" VALUES('secret-1','CONFIRMED',1799139240160,X'73A4C324BF68A323F3BBA0EC260D6D7EB2910E00A690773B3412A0ADFAD0D5F8',1799139240160,4952739240162);
INSERT INTO "acemq_idempotency" VALUES('pay:accepted','CONFIRMED',1799139241345,X'AC6D7101EF2D127DE37B942B',1799139241345,4952739241345);
INSERT INTO "acemq_idempotency" VALUES('pay:rejected','REFUSED',1799139241364,X'5B2272656A6563746564222C302C223933353038373264373132613132376334393464376463333565343662306263222C223230636439333861326561363466363132623335323362633932313931333063222C226566326431323764653337623934326261616430363134356535346230633631222C313736373232353630303030302C302C747275652C5B2234356135333036386565393131396138225D5D',1799139241364,-4952739241364);
INSERT INTO "acemq_idempotency" VALUES('pay:parked','REFUSED',1799139241378,X'5B227061726B6564222C302C223933353038373264373132613132376334393464376463333565343662306263222C226262653764336432653332386531663662666461393230613236386232313664222C226566326431323764653337623934326261616430363134356535346230633631222C313736373232353630303030302C302C747275652C5B2230373366333937643335346430393432225D5D',1799139241378,-4952739241378);
INSERT INTO "acemq_idempotency" VALUES('pay:failed','REFUSED',1799139241394,X'5B22657868617573746564222C302C223933353038373264373132613132376334393464376463333565343662306263222C223564323861393066343439386138313436316566626166366636323861313964222C226566326431323764653337623934326261616430363134356535346230633631222C313736373232353630303030302C302C66616C73652C5B2237333138323735313835643133653232225D5D',1799139241394,-4952739241394);
INSERT INTO "acemq_idempotency" VALUES('acemq: claims by stream alone','CONFIRMED',0,NULL,4953344041347,9007199254740992);
INSERT INTO "acemq_idempotency" VALUES('audit read by search/note:entry-1','CONFIRMED',1799139241460,X'AC6D71016B86B273FF34FCE1',1799139241460,4952739241460);
INSERT INTO "acemq_idempotency" VALUES('audit:entry-1','CONFIRMED',-1799139241460,NULL,1799139241461,4952739241461);
INSERT INTO "acemq_idempotency" VALUES('audit read by search/note:entry-2','CONFIRMED',1799139241469,X'AC6D71016B86B273FF34FCE1',1799139241469,4952739241469);
INSERT INTO "acemq_idempotency" VALUES('audit:entry-2','CONFIRMED',-1799139241469,NULL,1799139241469,4952739241469);
INSERT INTO "acemq_idempotency" VALUES('refunds:accepted','CONFIRMED',1799139241562,X'AC6D7101EF2D127DE37B942B',1799139241562,4952739241562);
INSERT INTO "acemq_idempotency" VALUES('refunds:rejected','REFUSED',1799139241575,X'5B2272656A6563746564222C302C223466646331646238636565663130363466396238616136663763363063646334222C223230636439333861326561363466363132623335323362633932313931333063222C226566326431323764653337623934326261616430363134356535346230633631222C313739393133393234313534322C302C747275652C5B2234356135333036386565393131396138225D5D',1799139241575,-4952739241575);
INSERT INTO "acemq_idempotency" VALUES('refunds:parked','REFUSED',1799139241602,X'5B227061726B6564222C302C223466646331646238636565663130363466396238616136663763363063646334222C226262653764336432653332386531663662666461393230613236386232313664222C226566326431323764653337623934326261616430363134356535346230633631222C313739393133393234313534382C302C747275652C5B2230373366333937643335346430393432225D5D',1799139241602,-4952739241602);
INSERT INTO "acemq_idempotency" VALUES('refunds:failed','REFUSED',1799139241621,X'5B22657868617573746564222C302C223466646331646238636565663130363466396238616136663763363063646334222C223564323861393066343439386138313436316566626166366636323861313964222C226566326431323764653337623934326261616430363134356535346230633631222C313739393133393234313535342C302C66616C73652C5B2237333138323735313835643133653232225D5D',1799139241621,-4952739241621);
INSERT INTO "acemq_idempotency" VALUES('accounts:cd252824-8923-4733-84c5-06bae544f573','CONFIRMED',1799139241818,X'AC6D71011E58E16CB5AC6297',1799139241818,4952739241818);
INSERT INTO "acemq_idempotency" VALUES('hops.a:h-1','CONFIRMED',1799139242053,X'AC6D71014B227777D4DD1FC6',1799139242053,4952739242053);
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
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-296f-76b8-a94d-7695dbb935cc',127654561,1,1,'vm:12460:b7a700f9',1799139240348515,1799139240357352,'retried','transient','ConnectionError','the carrier is away','  Traceback (most recent call last):
    File "/tmp/acemq-5d4755be/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-5d4755be/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away',1799139240357352);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-296f-76b8-a94d-7695dbb935cc',127654562,2,1,'vm:12460:b7a700f9',1799139240367374,1799139240375170,'dead','transient','ConnectionError','the carrier is away','  Traceback (most recent call last):
    File "/tmp/acemq-5d4755be/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-5d4755be/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away',NULL);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-29f5-7bbf-9d37-163ddd03ebb5',127654562,1,1,'vm:12460:71a2a4a8',1799139240536685,1799139240571185,'dead','transient','ConnectionError','the carrier is away; a requeue does not repeat the failed step ''ship'', as the code has gone on since. If that work is still needed, requeue with --repeat-step ship, or in Python with repeat_step=''ship''','  Traceback (most recent call last):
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
  ConnectionError: the carrier is away',NULL);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-2acf-7a86-8b48-ff351e0a92c4',127654562,1,1,'vm:12460:3934f1ae',1799139240686450,1799139240735992,'dead','cancelled','compensated: FatalError','step ''book'' failed: no courier','  Traceback (most recent call last):
    File "/tmp/acemq-5d4755be/tests/stored/programs/jobs.py", line 66, in refuse
      raise FatalError("no courier")
  acemq.errors.FatalError: no courier',NULL);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-2ad8-76f3-9022-4ee5dbf9f4a7',127654562,1,1,'vm:12460:3934f1ae',1799139240686450,1799139240735992,'dead','fatal','unresolved: FatalError','''reserve'' could not be undone: the bank refuses (the saga ended with FatalError: step ''book'' failed: no courier)','  Traceback (most recent call last):
    File "/tmp/acemq-5d4755be/tests/stored/programs/jobs.py", line 63, in undo
      await self.do(undoing)
    File "/tmp/acemq-5d4755be/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  acemq.errors.FatalError: the bank refuses',NULL);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-2b87-7164-a4f6-4c3b2d8ae1ab',127654563,1,0,'vm:12460:3761bc14',1799139240877388,1799139241042537,'snoozed',NULL,NULL,'waits for signal ''a''; waits for signal ''b''',NULL,2114758441042537);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-2b90-73f7-8696-dfc790d8682a',127654563,1,0,'vm:12460:3761bc14',1799139240877388,1799139241054916,'snoozed',NULL,NULL,'step ''flow'' waits for signal ''a''; waits for signal ''b''',NULL,2114758441054916);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-2b87-7164-a4f6-4c3b2d8ae1ab',127654564,1,0,'vm:12460:d979834c',1799139241133515,1799139241172085,'snoozed',NULL,NULL,'waits for signal ''a''',NULL,2114758441172085);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-2b90-73f7-8696-dfc790d8682a',127654564,1,0,'vm:12460:d979834c',1799139241133515,1799139241188991,'snoozed',NULL,NULL,'step ''flow'' waits for signal ''a''',NULL,2114758441188991);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-2f81-738e-90dd-1c97c3a4c747',127654567,1,0,'vm:12460:a15bd942',1799139241874930,1799139241925045,'snoozed',NULL,NULL,'step ''refuse'' waits for signal ''go''',NULL,2114758441925045);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-2f7d-7942-ba0d-aceebf5277a0',127654567,1,0,'vm:12460:a15bd942',1799139241874930,1799139241944600,'snoozed',NULL,NULL,'waits for signal ''go''',NULL,2114758441944600);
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
INSERT INTO "acemq_job_audit" VALUES('01799139240417966599-01c7df4792470b',1799139240416934,'code','code',NULL,'limit','words',NULL,1,0,NULL,'1000 per 60 s');
INSERT INTO "acemq_job_audit" VALUES('01799139241246316348-2b25f1fd62b318',1799139241246336,'code','code',NULL,'cap_groups','groups',NULL,1,0,NULL,'1');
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
INSERT INTO "acemq_job_dedupe_keys" VALUES('echo','key','01a2e50e-29cf-7322-b203-35d482f5b89c',0,NULL);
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
INSERT INTO "acemq_job_locks" VALUES('account','01a2e50e-29d3-76bf-9578-4ec3d4e6ea9b');
CREATE TABLE acemq_job_maintenance (
	name TEXT NOT NULL, 
	worker TEXT NOT NULL, 
	lease_until BIGINT NOT NULL, 
	PRIMARY KEY (name)
);
INSERT INTO "acemq_job_maintenance" VALUES('retention','vm:12460:71a2a4a8',1799139720627863);
CREATE TABLE acemq_job_meta (
	name TEXT NOT NULL, 
	value TEXT NOT NULL, 
	PRIMARY KEY (name)
);
INSERT INTO "acemq_job_meta" VALUES('installation','bc000818-dbc8-4d4f-8d2d-28f542181ee7');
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
INSERT INTO "acemq_job_results" VALUES('01a2e50e-293a-7ed0-b7e4-30fb0fb16c2f','echo','{"result":"Zoë €"}','application/json',4952825640172104);
INSERT INTO "acemq_job_results" VALUES('01a2e50e-296d-7048-b53f-7e9933d3cafb','echo','{"result":"done"}','application/json',1799225640333506);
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
INSERT INTO "acemq_job_series" VALUES(82545654,'results','echo','succeeded',12,1,0,0);
INSERT INTO "acemq_job_series" VALUES(29985654,'words','echo','succeeded',5,1,11418,11418);
INSERT INTO "acemq_job_series" VALUES(29985654,'payments','pay','retried',2,1,8837,8837);
INSERT INTO "acemq_job_series" VALUES(29985654,'payments','pay','dead',2,1,7796,7796);
INSERT INTO "acemq_job_series" VALUES(29985654,'fulfilments','fulfil','dead',0,1,34500,34500);
INSERT INTO "acemq_job_series" VALUES(29985654,'sagas','saga.place','dead',10,2,99084,49542);
INSERT INTO "acemq_job_series" VALUES(29985654,'waiting','order','snoozed',11,1,165149,165149);
INSERT INTO "acemq_job_series" VALUES(29985654,'waiting','saga.order','snoozed',11,1,177528,177528);
INSERT INTO "acemq_job_series" VALUES(29985654,'waiting','order','snoozed',9,1,38570,38570);
INSERT INTO "acemq_job_series" VALUES(29985654,'waiting','saga.order','snoozed',9,1,55476,55476);
INSERT INTO "acemq_job_series" VALUES(29985654,'bookings','saga.pay','snoozed',5,1,50115,50115);
INSERT INTO "acemq_job_series" VALUES(29985654,'bookings','flow','snoozed',5,1,69670,69670);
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
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-296f-76b8-a94d-7695dbb935cc','charge','{"result":"charge","stamp":"{\"at\":\"2027-01-05T08:54:00.351219Z\",\"position\":0}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-29f5-7bbf-9d37-163ddd03ebb5','charge','{"result":"charge","stamp":"{\"at\":\"2027-01-05T08:54:00.541231Z\",\"position\":0}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-29f5-7bbf-9d37-163ddd03ebb5','acemq.wait nap','{"since":"2027-01-05T08:54:00.544503Z","until":"2027-01-05T08:54:00.544503Z","version":1,"position":1}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-29f5-7bbf-9d37-163ddd03ebb5','acemq.waited nap','null','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-29f5-7bbf-9d37-163ddd03ebb5','acemq.notes 1','[{"number":1,"kind":"retry","name":"ship","data":{"payload":"{\"fence\":127654562,\"failed_at\":\"2027-01-05T08:54:00.551867Z\",\"until\":\"2027-01-05T08:54:00.551867Z\",\"is_timeout\":false,\"period\":null,\"overdue\":\"P0D\",\"text\":\"the carrier is away\"}","content_type":"application/json"},"error_type":"ConnectionError","stamp":{"at":"2027-01-05T08:54:00.552011Z","position":3}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-29f5-7bbf-9d37-163ddd03ebb5','acemq.notes 2','[{"number":2,"kind":"failed","name":"ship","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ConnectionError\\\",\\\"builtins:OSError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"the carrier is away\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"the carrier is away\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ConnectionError","stamp":{"at":"2027-01-05T08:54:00.560577Z","position":4},"shows_text":true},{"number":3,"kind":"called","name":"alert","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-29f5-7bbf-9d37-163ddd03ebb5','alert','{"result":"alert","stamp":"{\"at\":\"2027-01-05T08:54:00.562513Z\",\"position\":5}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2acf-7a86-8b48-ff351e0a92c4','acemq.notes 1','[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"reserve\",\"book\"]","content_type":"application/json"}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2ad8-76f3-9022-4ee5dbf9f4a7','acemq.notes 1','[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"reserve\",\"book\"]","content_type":"application/json"}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2acf-7a86-8b48-ff351e0a92c4','1. done reserve (attempt 1)','{"result":null,"stamp":"{\"at\":\"2027-01-05T08:54:00.711149Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2ad8-76f3-9022-4ee5dbf9f4a7','1. done reserve (attempt 1)','{"result":null,"stamp":"{\"at\":\"2027-01-05T08:54:00.712322Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2acf-7a86-8b48-ff351e0a92c4','2. failed book (attempt 1)','{"result":{"error_type":"FatalError","text":"step ''book'' failed: no courier","fault":"dc4d41e1b7eb5cb6"},"stamp":"{\"at\":\"2027-01-05T08:54:00.716837Z\",\"position\":2}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2ad8-76f3-9022-4ee5dbf9f4a7','2. failed book (attempt 1)','{"result":{"error_type":"FatalError","text":"step ''book'' failed: no courier","fault":"dc4d41e1b7eb5cb6"},"stamp":"{\"at\":\"2027-01-05T08:54:00.717913Z\",\"position\":2}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2acf-7a86-8b48-ff351e0a92c4','3. undone reserve (attempt 1)','{"result":null,"stamp":"{\"at\":\"2027-01-05T08:54:00.724606Z\",\"position\":3}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2ad8-76f3-9022-4ee5dbf9f4a7','3. unresolved reserve (attempt 1)','{"result":{"error_type":"FatalError","text":"the bank refuses","fault":"0be016a3a66210fd","after":"0"},"stamp":"{\"at\":\"2027-01-05T08:54:00.725417Z\",\"position\":3}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b87-7164-a4f6-4c3b2d8ae1ab','charge','{"result":"charge","stamp":"{\"at\":\"2027-01-05T08:54:00.888219Z\",\"position\":0}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b90-73f7-8696-dfc790d8682a','acemq.notes 1','[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"charge\",\"flow\"]","content_type":"application/json"}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b87-7164-a4f6-4c3b2d8ae1ab','acemq.notes 1','[{"number":1,"kind":"excused","name":"inner","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b90-73f7-8696-dfc790d8682a','1. done charge (attempt 1)','{"result":"charge","stamp":"{\"at\":\"2027-01-05T08:54:00.900643Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b87-7164-a4f6-4c3b2d8ae1ab','inner','{"result":"inner","stamp":"{\"at\":\"2027-01-05T08:54:00.903089Z\",\"position\":2}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b90-73f7-8696-dfc790d8682a','acemq.notes 2','[{"number":2,"kind":"excused","name":"inner","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b87-7164-a4f6-4c3b2d8ae1ab','outer','{"result":"inner","stamp":"{\"at\":\"2027-01-05T08:54:00.924130Z\",\"position\":3}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b90-73f7-8696-dfc790d8682a','inner','{"result":"inner","stamp":"{\"at\":\"2027-01-05T08:54:00.926319Z\",\"position\":3}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b87-7164-a4f6-4c3b2d8ae1ab','acemq.notes 2','[{"number":2,"kind":"failed","name":"caught","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ValueError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"invalid literal for int() with base 10: ''wrong''\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"invalid literal for int() with base 10: ''wrong''\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ValueError","stamp":{"at":"2027-01-05T08:54:00.929546Z","position":4},"shows_text":true},{"number":3,"kind":"called","name":"acemq.wait never","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b90-73f7-8696-dfc790d8682a','outer','{"result":"inner","stamp":"{\"at\":\"2027-01-05T08:54:00.934045Z\",\"position\":4}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b87-7164-a4f6-4c3b2d8ae1ab','acemq.wait never','{"since":"2027-01-05T08:54:00.935616Z","until":"2027-01-05T08:54:00.935616Z","type":"str","schema":{"type":"string"},"version":1,"position":5}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b90-73f7-8696-dfc790d8682a','acemq.notes 3','[{"number":3,"kind":"failed","name":"caught","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ValueError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"invalid literal for int() with base 10: ''wrong''\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"invalid literal for int() with base 10: ''wrong''\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ValueError","saga_step":"flow","stamp":{"at":"2027-01-05T08:54:00.939288Z","position":5},"shows_text":true},{"number":4,"kind":"called","name":"acemq.wait never","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b87-7164-a4f6-4c3b2d8ae1ab','acemq.signal never
1','','timeout');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b87-7164-a4f6-4c3b2d8ae1ab','acemq.receipt never
1','{"at":"2027-01-05T08:54:00.947033Z","position":1,"id":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b90-73f7-8696-dfc790d8682a','acemq.wait never','{"since":"2027-01-05T08:54:00.949677Z","until":"2027-01-05T08:54:00.949677Z","type":"str","schema":{"type":"string"},"saga_step":"flow","version":1,"position":6}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b87-7164-a4f6-4c3b2d8ae1ab','acemq.notes 4','[{"number":4,"kind":"seen","name":"acemq.wait never","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited never"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b90-73f7-8696-dfc790d8682a','acemq.signal never
1','','timeout');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b90-73f7-8696-dfc790d8682a','acemq.receipt never
1','{"at":"2027-01-05T08:54:00.970479Z","position":1,"id":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b87-7164-a4f6-4c3b2d8ae1ab','acemq.waited never','1','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b90-73f7-8696-dfc790d8682a','acemq.notes 5','[{"number":5,"kind":"seen","name":"acemq.wait never","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited never","saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b87-7164-a4f6-4c3b2d8ae1ab','acemq.wait nap','{"since":"2027-01-05T08:54:00.979685Z","until":"2027-01-05T08:54:00.979685Z","version":1,"position":10}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b90-73f7-8696-dfc790d8682a','acemq.waited never','1','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b87-7164-a4f6-4c3b2d8ae1ab','acemq.notes 5','[{"number":5,"kind":"called","name":"ask a","data":{"payload":"","content_type":""}},{"number":6,"kind":"called","name":"ask b","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b90-73f7-8696-dfc790d8682a','acemq.wait nap','{"since":"2027-01-05T08:54:00.993617Z","until":"2027-01-05T08:54:00.993617Z","saga_step":"flow","version":1,"position":11}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b87-7164-a4f6-4c3b2d8ae1ab','acemq.waited nap','null','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b90-73f7-8696-dfc790d8682a','acemq.notes 6','[{"number":6,"kind":"called","name":"ask a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":7,"kind":"called","name":"ask b","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b87-7164-a4f6-4c3b2d8ae1ab','ask a','{"result":"ask a","stamp":"{\"at\":\"2027-01-05T08:54:01.003484Z\",\"position\":13}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b87-7164-a4f6-4c3b2d8ae1ab','ask b','{"result":"ask b","stamp":"{\"at\":\"2027-01-05T08:54:01.003609Z\",\"position\":13}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b90-73f7-8696-dfc790d8682a','acemq.waited nap','null','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b87-7164-a4f6-4c3b2d8ae1ab','acemq.notes 7','[{"number":7,"kind":"seen","name":"ask a","data":{"payload":"","content_type":""}},{"number":8,"kind":"called","name":"acemq.wait a","data":{"payload":"","content_type":""}},{"number":9,"kind":"seen","name":"ask b","data":{"payload":"","content_type":""}},{"number":10,"kind":"called","name":"acemq.wait b","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b90-73f7-8696-dfc790d8682a','ask a','{"result":"ask a","stamp":"{\"at\":\"2027-01-05T08:54:01.016144Z\",\"position\":14}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b90-73f7-8696-dfc790d8682a','ask b','{"result":"ask b","stamp":"{\"at\":\"2027-01-05T08:54:01.016256Z\",\"position\":14}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b87-7164-a4f6-4c3b2d8ae1ab','acemq.wait a','{"since":"2027-01-05T08:54:01.026183Z","until":null,"type":"str","schema":{"type":"string"},"version":1,"position":16}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b87-7164-a4f6-4c3b2d8ae1ab','acemq.wait b','{"since":"2027-01-05T08:54:01.026183Z","until":null,"type":"str","schema":{"type":"string"},"version":1,"position":16}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b90-73f7-8696-dfc790d8682a','acemq.notes 8','[{"number":8,"kind":"seen","name":"ask a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":9,"kind":"called","name":"acemq.wait a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":10,"kind":"seen","name":"ask b","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":11,"kind":"called","name":"acemq.wait b","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b90-73f7-8696-dfc790d8682a','acemq.wait a','{"since":"2027-01-05T08:54:01.032928Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":"flow","version":1,"position":17}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b90-73f7-8696-dfc790d8682a','acemq.wait b','{"since":"2027-01-05T08:54:01.032928Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":"flow","version":1,"position":17}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b87-7164-a4f6-4c3b2d8ae1ab','acemq.signal early
1','{"result":"got early"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b87-7164-a4f6-4c3b2d8ae1ab','acemq.receipt early
1','{"at":"2027-01-05T08:54:01.107824Z","position":2,"id":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b87-7164-a4f6-4c3b2d8ae1ab','acemq.signal b
1','{"result":"got b"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b87-7164-a4f6-4c3b2d8ae1ab','acemq.receipt b
1','{"at":"2027-01-05T08:54:01.116199Z","position":3,"id":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b90-73f7-8696-dfc790d8682a','acemq.signal early
1','{"result":"got early"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b90-73f7-8696-dfc790d8682a','acemq.receipt early
1','{"at":"2027-01-05T08:54:01.118595Z","position":2,"id":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b90-73f7-8696-dfc790d8682a','acemq.signal b
1','{"result":"got b"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b90-73f7-8696-dfc790d8682a','acemq.receipt b
1','{"at":"2027-01-05T08:54:01.121574Z","position":3,"id":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b87-7164-a4f6-4c3b2d8ae1ab','acemq.notes 11','[{"number":11,"kind":"seen","name":"acemq.wait b","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited b"},{"number":12,"kind":"called","name":"got b","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b90-73f7-8696-dfc790d8682a','acemq.notes 12','[{"number":12,"kind":"seen","name":"acemq.wait b","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited b","saga_step":"flow"},{"number":13,"kind":"called","name":"got b","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b87-7164-a4f6-4c3b2d8ae1ab','acemq.waited b','1','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b90-73f7-8696-dfc790d8682a','acemq.waited b','1','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b87-7164-a4f6-4c3b2d8ae1ab','got b','{"result":"got b","stamp":"{\"at\":\"2027-01-05T08:54:01.156835Z\",\"position\":24}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b90-73f7-8696-dfc790d8682a','got b','{"result":"got b","stamp":"{\"at\":\"2027-01-05T08:54:01.160217Z\",\"position\":25}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b87-7164-a4f6-4c3b2d8ae1ab','acemq.notes 13','[{"number":13,"kind":"seen","name":"got b","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2b90-73f7-8696-dfc790d8682a','acemq.notes 14','[{"number":14,"kind":"seen","name":"got b","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2f7d-7942-ba0d-aceebf5277a0','acemq.notes 1','[{"number":1,"kind":"called","name":"a","data":{"payload":"","content_type":""}},{"number":2,"kind":"called","name":"b","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2f81-738e-90dd-1c97c3a4c747','acemq.notes 1','[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"1\",\"refuse\"]","content_type":"application/json"}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2f81-738e-90dd-1c97c3a4c747','1. done 1 (attempt 1)','{"result":"1","stamp":"{\"at\":\"2027-01-05T08:54:01.901893Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2f7d-7942-ba0d-aceebf5277a0','a','{"result":"a","stamp":"{\"at\":\"2027-01-05T08:54:01.902660Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2f7d-7942-ba0d-aceebf5277a0','b','{"result":"b","stamp":"{\"at\":\"2027-01-05T08:54:01.904938Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2f81-738e-90dd-1c97c3a4c747','acemq.wait go','{"since":"2027-01-05T08:54:01.907273Z","until":null,"type":"None","schema":{"type":"null"},"saga_step":"refuse","version":1,"position":2}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2f7d-7942-ba0d-aceebf5277a0','acemq.notes 3','[{"number":3,"kind":"seen","name":"a","data":{"payload":"","content_type":""}},{"number":4,"kind":"seen","name":"b","data":{"payload":"","content_type":""}},{"number":5,"kind":"called","name":"acemq.wait go","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-2f7d-7942-ba0d-aceebf5277a0','acemq.wait go','{"since":"2027-01-05T08:54:01.917519Z","until":null,"type":"None","schema":{"type":"null"},"version":1,"position":4}','application/json');
CREATE TABLE acemq_job_subqueues (
	queue TEXT NOT NULL, 
	task TEXT NOT NULL, 
	node TEXT NOT NULL, 
	rank_key SMALLINT NOT NULL, 
	nonce BIGINT NOT NULL, 
	PRIMARY KEY (queue, task, node, rank_key, nonce)
);
INSERT INTO "acemq_job_subqueues" VALUES('words','echo','',0,3727408029235770045);
INSERT INTO "acemq_job_subqueues" VALUES('fulfilments','fulfil','',0,-1799139240617538);
INSERT INTO "acemq_job_subqueues" VALUES('payments','pay','',0,-1799139240617538);
INSERT INTO "acemq_job_subqueues" VALUES('results','echo','',0,-1799139240617538);
INSERT INTO "acemq_job_subqueues" VALUES('sagas','saga.place','',0,4942923427186429679);
INSERT INTO "acemq_job_subqueues" VALUES('waiting','order','',0,8322213778097388216);
INSERT INTO "acemq_job_subqueues" VALUES('waiting','saga.order','',0,2742079676213510127);
INSERT INTO "acemq_job_subqueues" VALUES('groups','echo','',0,458591365475637613);
INSERT INTO "acemq_job_subqueues" VALUES('bookings','flow','',0,5912920589101188795);
INSERT INTO "acemq_job_subqueues" VALUES('bookings','saga.pay','',0,827700080837822668);
INSERT INTO "acemq_job_subqueues" VALUES('confirmations','confirm','',0,8481669959799141492);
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
INSERT INTO "acemq_job_ticks" VALUES('yearly','cluster',1799139240307941);
CREATE TABLE acemq_job_waits (
	job_id TEXT NOT NULL, 
	parent TEXT NOT NULL, 
	failed SMALLINT NOT NULL, 
	PRIMARY KEY (job_id, parent)
);
INSERT INTO "acemq_job_waits" VALUES('01a2e50e-29da-7922-b0c6-b440b3958c60','01a2e50e-29d8-72fc-9ba3-1440c3ade4d3',0);
INSERT INTO "acemq_job_waits" VALUES('01a2e50e-29da-7922-b0c6-b440b3958c60','01a2e50e-29cf-7322-b203-35d482f5b89c',0);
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
INSERT INTO "acemq_jobs" VALUES('01a2e50e-2961-7ca6-b1fa-cba7c24a8606','words','echo','',0,4952825640172104,4952739240172104,4952825640172104,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,4952825640172104,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"never"}','application/json',NULL,1,0,1,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-29cf-7322-b203-35d482f5b89c','words','echo','',0,1799139240399355,1799139240399355,1799139240399355,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139240399355,NULL,'key',0,NULL,NULL,NULL,1,NULL,NULL,'{"word":"once"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-29d3-76bf-9578-4ec3d4e6ea9b','words','echo','',0,1799139240403581,1799139240403581,1799139240403581,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139240403581,NULL,NULL,NULL,'account',NULL,NULL,NULL,NULL,NULL,'{"word":"first"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-29d8-72fc-9ba3-1440c3ade4d3','words','echo','',0,1799139240408466,1799139240408466,1799139240408466,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139240408466,NULL,NULL,NULL,'account',NULL,NULL,1,NULL,NULL,'{"word":"second"}','application/json',NULL,1,-1,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-29da-7922-b0c6-b440b3958c60','words','echo','',0,1799139240412248,1799139240412248,1799139240412248,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139240412248,NULL,NULL,NULL,NULL,'["01a2e50e-29d8-72fc-9ba3-1440c3ade4d3","01a2e50e-29cf-7322-b203-35d482f5b89c"]',0,NULL,NULL,NULL,'{"word":"last"}','application/json',NULL,1,-2,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-2b87-7164-a4f6-4c3b2d8ae1ab','waiting','order','',0,2114758441172085,1799139240839505,2114758441172085,127654564,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139240839505,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"charge"}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-2b90-73f7-8696-dfc790d8682a','waiting','saga.order','',0,2114758441188991,1799139240848556,2114758441188991,127654564,0,0,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139240848556,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"charge"}','application/json','{"acemq-saga":"1"}',1,0,4,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-2d0c-7178-b1fd-41ef3f459148','groups','echo','',0,1799139241229521,1799139241229521,1799139241229521,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139241229521,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"a"}','application/json','{"acemq-group":"a"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-2d13-7fe9-86e5-4a0898e6536d','groups','echo','',0,1799139241237931,1799139241237931,1799139241237931,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139241237931,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"a"}','application/json','{"acemq-group":"a"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-2d16-7f12-b978-5571acc9f661','groups','echo','',0,1799139241239201,1799139241239201,1799139241239201,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139241239201,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"a"}','application/json','{"acemq-group":"a"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-2d18-70e0-a157-ed637fbd460a','groups','echo','',0,1799139241240405,1799139241240405,1799139241240405,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139241240405,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"b"}','application/json','{"acemq-group":"b"}',1,0,0,NULL,NULL,320532805010673524);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-2f7d-7942-ba0d-aceebf5277a0','bookings','flow','',0,2114758441944600,1799139241853789,2114758441944600,127654567,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139241853789,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"flow"}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-2f81-738e-90dd-1c97c3a4c747','bookings','saga.pay','',0,2114758441925045,1799139241857402,2114758441925045,127654567,0,0,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139241857402,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"saga"}','application/json','{"acemq-saga":"1"}',1,0,4,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-365e-78fe-98f1-3153f0b83d9b','confirmations','confirm','',0,1799139243629393,1799139243629393,1799139243629393,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139243629393,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"name":"confirmation"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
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
INSERT INTO "acemq_jobs_dead" VALUES('01a2e50e-296f-76b8-a94d-7695dbb935cc','payments','pay','',0,1799139240357352,1799139240303556,1799139240303556,127654562,2,0,'vm:12460:b7a700f9',1799139240367374,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,'transient','the carrier is away',NULL,NULL,1799139240303556,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,1799139240375170,'transient','ConnectionError','the carrier is away','  Traceback (most recent call last):
    File "/tmp/acemq-5d4755be/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-5d4755be/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away','30a9d5514661b118',0,NULL,NULL);
INSERT INTO "acemq_jobs_dead" VALUES('01a2e50e-29f5-7bbf-9d37-163ddd03ebb5','fulfilments','fulfil','',0,1799139240437897,1799139240437897,1799139240437897,127654562,1,0,'vm:12460:71a2a4a8',1799139240536685,NULL,NULL,NULL,NULL,1,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139240437897,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,1799139240571185,'transient','ConnectionError','the carrier is away; a requeue does not repeat the failed step ''ship'', as the code has gone on since. If that work is still needed, requeue with --repeat-step ship, or in Python with repeat_step=''ship''','  Traceback (most recent call last):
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
  ConnectionError: the carrier is away','f3286239dd3e7be2',0,NULL,NULL);
INSERT INTO "acemq_jobs_dead" VALUES('01a2e50e-2acf-7a86-8b48-ff351e0a92c4','sagas','saga.place','',0,1799139240659017,1799139240659017,1799139240659017,127654562,1,0,'vm:12460:3934f1ae',1799139240686450,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139240659017,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"release"}','application/json','{"acemq-saga":"1"}',1,1799139240735992,'cancelled','compensated: FatalError','step ''book'' failed: no courier','  Traceback (most recent call last):
    File "/tmp/acemq-5d4755be/tests/stored/programs/jobs.py", line 66, in refuse
      raise FatalError("no courier")
  acemq.errors.FatalError: no courier','dc4d41e1b7eb5cb6',0,NULL,NULL);
INSERT INTO "acemq_jobs_dead" VALUES('01a2e50e-2ad8-76f3-9022-4ee5dbf9f4a7','sagas','saga.place','',0,1799139240665793,1799139240665793,1799139240665793,127654562,1,0,'vm:12460:3934f1ae',1799139240686450,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139240665793,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"refund"}','application/json','{"acemq-saga":"1"}',1,1799139240735992,'fatal','unresolved: FatalError','''reserve'' could not be undone: the bank refuses (the saga ended with FatalError: step ''book'' failed: no courier)','  Traceback (most recent call last):
    File "/tmp/acemq-5d4755be/tests/stored/programs/jobs.py", line 63, in undo
      await self.do(undoing)
    File "/tmp/acemq-5d4755be/tests/stored/programs/jobs.py", line 37, in do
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
INSERT INTO "acemq_jobs_done" VALUES('01a2e50e-293a-7ed0-b7e4-30fb0fb16c2f','results','echo','',0,4952739240172104,4952739240172104,4952739240172104,1,1,0,'vm:12460:a4923b02',4952739240172104,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,4952739240172104,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"Zoë €"}','application/json',NULL,1,4952739240172104,0,'succeeded',NULL);
INSERT INTO "acemq_jobs_done" VALUES('01a2e50e-296d-7048-b53f-7e9933d3cafb','words','echo','',0,1799139240301178,1799139240301178,1799139240301178,127654561,1,0,'vm:12460:fb567f27',1799139240322088,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139240301178,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"done"}','application/json',NULL,1,1799139240333506,11418,'succeeded',NULL);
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
INSERT INTO "acemq_message" VALUES(1,1,0,0,1799139239905382,0,NULL,1799139239905382,NULL,'events','order.placed','{"x-acemq-id":"o-1","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"o-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139239905,"x-acemq-origin":"acemq@vm","client":"Zo\u00eb \u20ac \ud83d\ude00","number":1}','{"type":"application/json","ordering_key":"f\u00fcr"}',X'AC010022626F756E6422');
INSERT INTO "acemq_message" VALUES(2,1,0,0,1799139239909020,0,NULL,1799139239909020,NULL,'','orders','{"x-acemq-id":"o-large","x-acemq-type":"orders","x-acemq-version":1,"x-acemq-correlation":"o-large","x-acemq-attempt":1,"x-acemq-first-seen":1799139239907,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC010131393436393331352D323162362D343262382D386235612D393961353766623830303563');
INSERT INTO "acemq_message" VALUES(3,4,0,0,1799139239909701,0,NULL,1799139239909701,NULL,'','urgent','{"x-acemq-id":"19b638cb-93f3-4b29-b415-2d50246316e3","x-acemq-type":"urgent","x-acemq-version":1,"x-acemq-correlation":"19b638cb-93f3-4b29-b415-2d50246316e3","x-acemq-attempt":1,"x-acemq-first-seen":1799139239909,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC0100226E6F726D616C22');
INSERT INTO "acemq_message" VALUES(4,3,0,0,1799139239910320,0,NULL,1799139239910320,NULL,'','urgent.high','{"x-acemq-id":"b5c9612d-13a3-473a-b91b-3182c1fe8a7f","x-acemq-type":"urgent","x-acemq-version":1,"x-acemq-correlation":"b5c9612d-13a3-473a-b91b-3182c1fe8a7f","x-acemq-attempt":1,"x-acemq-first-seen":1799139239910,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC0100226869676822');
INSERT INTO "acemq_message" VALUES(5,5,2,0,1799139240911984,0,NULL,1799139239911984,NULL,'','later','{"x-acemq-id":"36b62ceb-aec9-4ebb-bac5-fcf7a62cc559","x-acemq-type":"later","x-acemq-version":1,"x-acemq-correlation":"36b62ceb-aec9-4ebb-bac5-fcf7a62cc559","x-acemq-attempt":1,"x-acemq-first-seen":1799139240911,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC01002264756522');
INSERT INTO "acemq_message" VALUES(6,5,2,0,4952739239912671,0,NULL,1799139239912671,NULL,'','later','{"x-acemq-id":"289ba73c-dfbe-4225-97ce-4d9cabf2dafb","x-acemq-type":"later","x-acemq-version":1,"x-acemq-correlation":"289ba73c-dfbe-4225-97ce-4d9cabf2dafb","x-acemq-attempt":1,"x-acemq-first-seen":4952739239912,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC0100226E6576657222');
INSERT INTO "acemq_message" VALUES(8,6,2,0,1799139240939009,1,NULL,1799139239927203,NULL,'','failing','{"x-acemq-id":"aba7e34b-0a52-47e9-9e87-5ba2992aaa14","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"aba7e34b-0a52-47e9-9e87-5ba2992aaa14","x-acemq-attempt":2,"x-acemq-first-seen":1799139239927,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'227265747269656422');
INSERT INTO "acemq_message" VALUES(11,7,0,0,1799139239939927,0,NULL,1799139239939927,NULL,'','failing.dlq','{"x-acemq-id":"91100d63-2c31-49b5-8220-ebfe2c23dd0c","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"91100d63-2c31-49b5-8220-ebfe2c23dd0c","x-acemq-attempt":1,"x-acemq-first-seen":1799139239927,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no such customer","x-acemq-failed-queue":"failing","x-acemq-failed-at":1799139239938,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm"}','{"type":"application/json"}',X'2272656A656374656422');
INSERT INTO "acemq_message" VALUES(12,8,0,0,1799139239939927,0,NULL,1799139239939927,NULL,'','failing.parked','{"x-acemq-id":"d8122611-610b-46a8-8509-7ba597deb0e7","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"d8122611-610b-46a8-8509-7ba597deb0e7","x-acemq-attempt":1,"x-acemq-first-seen":1799139239928,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: look at it","x-acemq-failed-queue":"failing","x-acemq-failed-at":1799139239938,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm"}','{"type":"application/json"}',X'227061726B656422');
INSERT INTO "acemq_message" VALUES(13,9,0,0,1799139239980235,0,NULL,1799139239980235,NULL,'','ledger.0','{"x-acemq-id":"9f0e7ef2-93bc-4f63-8db7-6fe6c374f73b","x-acemq-type":"ledger.0","x-acemq-version":1,"x-acemq-correlation":"9f0e7ef2-93bc-4f63-8db7-6fe6c374f73b","x-acemq-attempt":1,"x-acemq-first-seen":1799139239975,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"rgEBazBOEdj/UgNNmbr+V1zH1XYHZbvuCCFtQvz9H/Ce3W2qFcTnXFxh15oQpA6GSg==","x-acemq-mandatory":true}','{"type":"application/vnd.acemq.encrypted"}',X'AE01016B06E533B8DFB7B9B2937EFEA777703847723F25D64E7318E3BA3AFC178B');
INSERT INTO "acemq_message" VALUES(14,9,0,0,1799139239980972,0,NULL,1799139239980972,NULL,'','ledger.0','{"x-acemq-id":"b22eb22b-113b-40d5-9f9a-b56a4195f09f","x-acemq-type":"ledger.0","x-acemq-version":1,"x-acemq-correlation":"b22eb22b-113b-40d5-9f9a-b56a4195f09f","x-acemq-attempt":1,"x-acemq-first-seen":1799139239980,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"rgEBaw2ko6A6CKz6udQC50lltCYt2EYcCgmfmfGKpXAYAVhtjdOd1EJMOqEBqKkMzA==","x-acemq-mandatory":true}','{"type":"application/vnd.acemq.encrypted"}',X'AE01016B41C8B462175D15FC1C1D485FD63ADAE04ED00E176BA3A5FC2D2CB6B228');
INSERT INTO "acemq_message" VALUES(16,11,0,0,1799139240007803,0,NULL,1799139240007803,NULL,'','sums.b','{"x-acemq-id":"58b93d5a-bede-4fd2-9286-6a66930902fc","x-acemq-type":"sums","x-acemq-version":1,"x-acemq-correlation":"58b93d5a-bede-4fd2-9286-6a66930902fc","x-acemq-attempt":1,"x-acemq-first-seen":1799139239999,"x-acemq-origin":"acemq@vm","x-acemq-route":"a,b","x-acemq-route-position":1,"x-acemq-route-id":"2f3a405d-2269-477a-84c8-06a3ea89005b"}','{"type":"application/json"}',X'32');
INSERT INTO "acemq_message" VALUES(18,15,0,0,1799139240141526,0,NULL,1799139240141526,NULL,'secrets','any','{"x-acemq-id":"secret-1","x-acemq-type":"any","x-acemq-version":1,"x-acemq-correlation":"secret-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139240139,"x-acemq-origin":"acemq@vm"}','{"type":"application/vnd.acemq.encrypted"}',X'AE01016B0FC6ADCDA38AA994765CACA84A30BEE8C97C813145B16CCB68EF3B91C804E6C208BB9A00B96D');
INSERT INTO "acemq_message" VALUES(23,21,0,0,1799139241371476,0,NULL,1799139241371476,NULL,'','pay.dlq','{"x-acemq-id":"rejected","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no credit","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139241369,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}','{"type":"application/json"}',X'35');
INSERT INTO "acemq_message" VALUES(24,22,0,0,1799139241388492,0,NULL,1799139241388492,NULL,'','pay.parked','{"x-acemq-id":"parked","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: odd","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139241381,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}','{"type":"application/json"}',X'35');
INSERT INTO "acemq_message" VALUES(25,21,0,0,1799139241397065,0,NULL,1799139241397065,NULL,'','pay.dlq','{"x-acemq-id":"failed","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"exhausted 1 attempt: no reason given","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139241396,"x-acemq-failed-as":"exhausted","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}','{"type":"application/json"}',X'35');
INSERT INTO "acemq_message" VALUES(30,25,0,0,1799139241590641,0,NULL,1799139241590641,NULL,'','refunds.dlq','{"x-acemq-id":"rejected","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1799139241542,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no credit","x-acemq-failed-queue":"refunds","x-acemq-failed-at":1799139241580,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}','{"type":"application/json","ordering_key":"ada"}',X'35');
INSERT INTO "acemq_message" VALUES(31,24,0,0,1799139241594506,0,NULL,1799139241594506,NULL,'','notices','{"x-acemq-id":"bc55a145-51ec-4331-ad4e-8788fc47c53b","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1799139241572,"x-acemq-origin":"acemq@vm","x-acemq-causation":"rejected","x-acemq-notice":"{\"x-acemq-error\":\"the handler rejected it: no credit\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799139241572,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\"}"}','{"type":"application/json"}',X'35');
INSERT INTO "acemq_message" VALUES(32,26,0,0,1799139241627962,0,NULL,1799139241627962,NULL,'','refunds.parked','{"x-acemq-id":"parked","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1799139241548,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: odd","x-acemq-failed-queue":"refunds","x-acemq-failed-at":1799139241606,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}','{"type":"application/json","ordering_key":"ada"}',X'35');
INSERT INTO "acemq_message" VALUES(33,24,0,0,1799139241630634,0,NULL,1799139241630634,NULL,'','notices','{"x-acemq-id":"db6c4783-abe4-4c13-88c3-eef3b4461547","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1799139241602,"x-acemq-origin":"acemq@vm","x-acemq-causation":"parked","x-acemq-notice":"{\"x-acemq-error\":\"the handler parked it: odd\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799139241602,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\"}"}','{"type":"application/json"}',X'35');
INSERT INTO "acemq_message" VALUES(34,25,0,0,1799139241630634,0,NULL,1799139241630634,NULL,'','refunds.dlq','{"x-acemq-id":"failed","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1799139241554,"x-acemq-origin":"acemq@vm","x-acemq-error":"exhausted 1 attempt: no reason given","x-acemq-failed-queue":"refunds","x-acemq-failed-at":1799139241625,"x-acemq-failed-as":"exhausted","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}','{"type":"application/json","ordering_key":"ada"}',X'35');
INSERT INTO "acemq_message" VALUES(35,24,0,0,1799139241637814,0,NULL,1799139241637814,NULL,'','notices','{"x-acemq-id":"9de55038-bdfe-47fd-8bfe-3df083ff59d0","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1799139241619,"x-acemq-origin":"acemq@vm","x-acemq-causation":"failed","x-acemq-notice":"{\"x-acemq-error\":\"exhausted 1 attempt: no reason given\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799139241619,\"x-acemq-failed-as\":\"exhausted\",\"x-acemq-failed-by\":\"acemq@vm\"}"}','{"type":"application/json"}',X'35');
CREATE TABLE acemq_meta (
  name TEXT PRIMARY KEY,
  value TEXT NOT NULL
) WITHOUT ROWID;
INSERT INTO "acemq_meta" VALUES('schema','1');
INSERT INTO "acemq_meta" VALUES('topology','af39202c:22392746907');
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
INSERT INTO "acemq_outbox" VALUES(1,'bc55a145-51ec-4331-ad4e-8788fc47c53b',NULL,'','notices',X'35','application/json','{"x-acemq-id":"bc55a145-51ec-4331-ad4e-8788fc47c53b","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1799139241572,"x-acemq-origin":"acemq@vm","x-acemq-causation":"rejected","x-acemq-notice":"{\"x-acemq-error\":\"the handler rejected it: no credit\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799139241572,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\"}"}',1799139241577,0,NULL,NULL,NULL,337439591,1799139241606);
INSERT INTO "acemq_outbox" VALUES(2,'db6c4783-abe4-4c13-88c3-eef3b4461547',NULL,'','notices',X'35','application/json','{"x-acemq-id":"db6c4783-abe4-4c13-88c3-eef3b4461547","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1799139241602,"x-acemq-origin":"acemq@vm","x-acemq-causation":"parked","x-acemq-notice":"{\"x-acemq-error\":\"the handler parked it: odd\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799139241602,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\"}"}',1799139241603,0,NULL,NULL,NULL,316091816,1799139241634);
INSERT INTO "acemq_outbox" VALUES(3,'9de55038-bdfe-47fd-8bfe-3df083ff59d0',NULL,'','notices',X'35','application/json','{"x-acemq-id":"9de55038-bdfe-47fd-8bfe-3df083ff59d0","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1799139241619,"x-acemq-origin":"acemq@vm","x-acemq-causation":"failed","x-acemq-notice":"{\"x-acemq-error\":\"exhausted 1 attempt: no reason given\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799139241619,\"x-acemq-failed-as\":\"exhausted\",\"x-acemq-failed-by\":\"acemq@vm\"}"}',1799139241622,0,NULL,NULL,NULL,274263172,1799139241691);
INSERT INTO "acemq_outbox" VALUES(4,'r-0','ada','','records',X'30','application/json','{"x-acemq-id":"r-0","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-0","x-acemq-attempt":1,"x-acemq-first-seen":1799139241998}',1799139241999,0,NULL,NULL,NULL,441358262,1799139242011);
INSERT INTO "acemq_outbox" VALUES(5,'r-1','ada','','records',X'31','application/json','{"x-acemq-id":"r-1","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139242000}',1799139242000,0,NULL,NULL,NULL,0,NULL);
INSERT INTO "acemq_outbox" VALUES(6,'r-2','ada','','records',X'32','application/json','{"x-acemq-id":"r-2","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-2","x-acemq-attempt":1,"x-acemq-first-seen":1799139242001}',1799139242001,0,NULL,NULL,NULL,0,NULL);
INSERT INTO "acemq_outbox" VALUES(7,'8c73e293-cad0-4133-8a15-cda2d02a723b',NULL,'','hops.b',X'38','application/json','{"x-acemq-id":"h-1","x-acemq-type":"hops","x-acemq-version":1,"x-acemq-correlation":"h-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139242045,"x-acemq-origin":"acemq@vm","x-acemq-route":"a,b","x-acemq-route-position":1,"x-acemq-route-id":"8e3bdc6f-1f8e-4c26-9078-110105bb9171"}',1799139242055,0,NULL,NULL,NULL,0,NULL);
INSERT INTO "acemq_outbox" VALUES(8,'6c02cb99-92ef-48f4-88b2-6e4c2756efe1','bob','','entries',X'22656E74727922','application/json','{"x-acemq-id":"6c02cb99-92ef-48f4-88b2-6e4c2756efe1","x-acemq-type":"entries","x-acemq-version":1,"x-acemq-correlation":"6c02cb99-92ef-48f4-88b2-6e4c2756efe1","x-acemq-attempt":1,"x-acemq-first-seen":1799139243613,"x-acemq-origin":"acemq@vm"}',1799139243613,0,NULL,NULL,NULL,0,NULL);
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
INSERT INTO "acemq_stream_offsets" VALUES('search','audit',41,1799139242086);
CREATE INDEX acemq_message_ready ON acemq_message (queue_id, rank_key, seq) WHERE state = 0;
CREATE INDEX acemq_message_waiting ON acemq_message (queue_id, visible_at, seq) WHERE state <> 0;
CREATE INDEX acemq_message_expiry ON acemq_message (expires_at) WHERE expires_at IS NOT NULL;
CREATE INDEX acemq_idempotency_expiry ON acemq_idempotency (expires_at);
CREATE INDEX acemq_jobs_pending ON acemq_jobs (queue, task, node, rank_key, due_at, created_at, id) WHERE state = 0;
CREATE INDEX acemq_jobs_blocked ON acemq_jobs (lock_key, created_at, id) WHERE state < 0;
CREATE INDEX acemq_jobs_later ON acemq_jobs (queue, task, node, rank_key, due_at) WHERE state BETWEEN 0 AND 0 AND turn IS NOT NULL AND waiting > 0;
CREATE INDEX acemq_jobs_scheduled ON acemq_jobs (schedule, scope) WHERE schedule IS NOT NULL;
CREATE INDEX acemq_jobs_blocked_in ON acemq_jobs (queue, state, task) WHERE state < 0;
CREATE INDEX acemq_jobs_cancelled ON acemq_jobs (worker) WHERE cancel_at IS NOT NULL;
CREATE INDEX acemq_jobs_turns ON acemq_jobs (queue, task, node, rank_key, turn, due_at, created_at, id) WHERE state BETWEEN 0 AND 0 AND turn IS NOT NULL AND waiting = 0;
CREATE INDEX acemq_jobs_leased ON acemq_jobs (queue, task) WHERE state > 0;
CREATE INDEX acemq_jobs_done_task_finished_at ON acemq_jobs_done (task, finished_at, id);
CREATE INDEX acemq_jobs_done_finished_at ON acemq_jobs_done (finished_at, id);
CREATE INDEX acemq_jobs_done_queue_finished_at ON acemq_jobs_done (queue, finished_at, id);
CREATE INDEX acemq_jobs_dead_queue_dead_at ON acemq_jobs_dead (queue, dead_at, id);
CREATE INDEX acemq_jobs_dead_fault_dead_at ON acemq_jobs_dead (fault, dead_at, id);
CREATE INDEX acemq_jobs_dead_dead_at ON acemq_jobs_dead (dead_at, id);
CREATE INDEX acemq_jobs_dead_reason_dead_at ON acemq_jobs_dead (reason, dead_at, id);
CREATE INDEX acemq_jobs_dead_task_dead_at ON acemq_jobs_dead (task, dead_at, id);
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
CREATE INDEX acemq_job_audit_target_at ON acemq_job_audit (target, at);
CREATE INDEX acemq_job_audit_at ON acemq_job_audit (at, id);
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
