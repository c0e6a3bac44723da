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
INSERT INTO "acemq_exclusive" VALUES(27,'db044431-2896-4a28/2',1,0);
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
INSERT INTO "acemq_held" VALUES(1,'accounts',0,1,943263163,'ada','cbe65071-884e-4e00-9ca1-9a6727f21b59',1799437857535,'no such account (raised in tests.stored.programs.once:accounts_on.<locals>.book)',1,0,7,X'22616461203122','{"x-acemq-id":"cbe65071-884e-4e00-9ca1-9a6727f21b59","x-acemq-type":"accounts.0","x-acemq-version":1,"x-acemq-correlation":"cbe65071-884e-4e00-9ca1-9a6727f21b59","x-acemq-attempt":1,"x-acemq-first-seen":1799437857483,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"accounts:943263163","x-acemq-mandatory":true}','{"queue": "accounts.0", "exchange": "", "routing_key": "accounts.0", "content_type": "application/json", "enqueued_at": "2027-01-08T19:50:57.492782Z"}');
INSERT INTO "acemq_held" VALUES(2,'accounts',0,1,943263163,'ada','981eecd2-f52e-4c50-a5ec-4fd631de6ccb',1799437857563,'',0,0,7,X'22616461203222','{"x-acemq-id":"981eecd2-f52e-4c50-a5ec-4fd631de6ccb","x-acemq-type":"accounts.0","x-acemq-version":1,"x-acemq-correlation":"981eecd2-f52e-4c50-a5ec-4fd631de6ccb","x-acemq-attempt":1,"x-acemq-first-seen":1799437857499,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"accounts:943263163","x-acemq-mandatory":true}','{"queue": "accounts.0", "exchange": "", "routing_key": "accounts.0", "content_type": "application/json", "enqueued_at": "2027-01-08T19:50:57.505033Z"}');
CREATE TABLE acemq_idempotency (
	message_id VARCHAR(255) NOT NULL, 
	state VARCHAR(16) NOT NULL, 
	token BIGINT NOT NULL, 
	fingerprint BLOB, 
	recorded_at BIGINT NOT NULL, 
	expires_at BIGINT NOT NULL, 
	source BIGINT, 
	PRIMARY KEY (message_id)
);
INSERT INTO "acemq_idempotency" VALUES('acemq: claims by step alone','CONFIRMED',0,NULL,1799437854262,9007199254740992,NULL);
INSERT INTO "acemq_idempotency" VALUES('acemq: claims by stream alone','CONFIRMED',0,NULL,1799437854268,9007199254740992,NULL);
INSERT INTO "acemq_idempotency" VALUES('acemq: claims by message id alone','CONFIRMED',0,NULL,1799437854273,9007199254740992,NULL);
INSERT INTO "acemq_idempotency" VALUES('mails:mail-1','CONFIRMED',1799437854288,X'AC6D71026B86B273FF34FCE1',1799437854288,4953037854294,NULL);
INSERT INTO "acemq_idempotency" VALUES('running','CLAIMED',1799437854311,NULL,1799437854311,4953037854311,NULL);
INSERT INTO "acemq_idempotency" VALUES('billing.check:bill-2','CONFIRMED',1799437854417,X'AC6D71026B86B273FF34FCE1',1799437854417,4953037854426,NULL);
INSERT INTO "acemq_idempotency" VALUES('billing.check:bill-1','CONFIRMED',1799437854435,X'AC6D71026B86B273FF34FCE1',1799437854435,4953037854447,NULL);
INSERT INTO "acemq_idempotency" VALUES('changes:change-1','CONFIRMED',1799437854694,X'5DC8B1A896057E2E023BE534A9BA157F78EF07B290C10F0FD7A8624A6D9D020B',1799437854694,4953037854703,NULL);
INSERT INTO "acemq_idempotency" VALUES('secret-1','CONFIRMED',1799437854744,X'73A4C324BF68A323F3BBA0EC260D6D7EB2910E00A690773B3412A0ADFAD0D5F8',1799437854744,4953037854748,NULL);
INSERT INTO "acemq_idempotency" VALUES('pay:accepted','CONFIRMED',1799437856588,X'AC6D7101EF2D127DE37B942B',1799437856588,4953037856588,-8401840553382396272);
INSERT INTO "acemq_idempotency" VALUES('pay:rejected','REFUSED',1799437856620,X'5B2272656A6563746564222C302C223933353038373264373132613132376334393464376463333565343662306263222C223230636439333861326561363466363132623335323362633932313931333063222C226566326431323764653337623934326261616430363134356535346230633631222C313736373232353630303030302C302C747275652C5B2234356135333036386565393131396138225D2C2265663264313237646533376239343262225D',1799437856620,-4953037856620,0);
INSERT INTO "acemq_idempotency" VALUES('pay:parked','REFUSED',1799437856645,X'5B227061726B6564222C302C223933353038373264373132613132376334393464376463333565343662306263222C226262653764336432653332386531663662666461393230613236386232313664222C226566326431323764653337623934326261616430363134356535346230633631222C313736373232353630303030302C302C747275652C5B2230373366333937643335346430393432225D2C2265663264313237646533376239343262225D',1799437856645,-4953037856645,0);
INSERT INTO "acemq_idempotency" VALUES('pay:failed','REFUSED',1799437856675,X'5B22657868617573746564222C302C223933353038373264373132613132376334393464376463333565343662306263222C223564323861393066343439386138313436316566626166366636323861313964222C226566326431323764653337623934326261616430363134356535346230633631222C313736373232353630303030302C302C66616C73652C5B2237333138323735313835643133653232225D2C2265663264313237646533376239343262225D',1799437856675,-4953037856675,0);
INSERT INTO "acemq_idempotency" VALUES('audit read by search/note:entry-1','CONFIRMED',1799437856777,X'AC6D71016B86B273FF34FCE1',1799437856777,4953037856777,845429560999546483);
INSERT INTO "acemq_idempotency" VALUES('audit read by search/note:entry-2','CONFIRMED',1799437856787,X'AC6D71016B86B273FF34FCE1',1799437856787,4953037856787,845429560999546483);
INSERT INTO "acemq_idempotency" VALUES('refunds:accepted','CONFIRMED',1799437857079,X'AC6D7101EF2D127DE37B942B',1799437857079,4953037857079,9174880193684702383);
INSERT INTO "acemq_idempotency" VALUES('refunds:rejected','REFUSED',1799437857103,X'5B2272656A6563746564222C302C223466646331646238636565663130363466396238616136663763363063646334222C223230636439333861326561363466363132623335323362633932313931333063222C226566326431323764653337623934326261616430363134356535346230633631222C313739393433373835373031392C302C747275652C5B2234356135333036386565393131396138225D2C2265663264313237646533376239343262225D',1799437857103,-4953037857103,0);
INSERT INTO "acemq_idempotency" VALUES('refunds:parked','REFUSED',1799437857133,X'5B227061726B6564222C302C223466646331646238636565663130363466396238616136663763363063646334222C226262653764336432653332386531663662666461393230613236386232313664222C226566326431323764653337623934326261616430363134356535346230633631222C313739393433373835373033302C302C747275652C5B2230373366333937643335346430393432225D2C2265663264313237646533376239343262225D',1799437857133,-4953037857133,0);
INSERT INTO "acemq_idempotency" VALUES('refunds:failed','REFUSED',1799437857149,X'5B22657868617573746564222C302C223466646331646238636565663130363466396238616136663763363063646334222C223564323861393066343439386138313436316566626166366636323861313964222C226566326431323764653337623934326261616430363134356535346230633631222C313739393433373835373034312C302C66616C73652C5B2237333138323735313835643133653232225D2C2265663264313237646533376239343262225D',1799437857149,-4953037857149,0);
INSERT INTO "acemq_idempotency" VALUES('accounts:8b1266db-c06b-405b-b3e1-ba62daa8422b','CONFIRMED',1799437857583,X'AC6D71011E58E16CB5AC6297',1799437857583,4953037857583,2211357950687476458);
INSERT INTO "acemq_idempotency" VALUES('hops.a:h-1','CONFIRMED',1799437858194,X'AC6D71014B227777D4DD1FC6',1799437858194,4953037858194,-3120602705274801680);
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
INSERT INTO "acemq_job_attempts" VALUES('01a2f6da-a988-70ba-9d51-023ae0722c7c',128849020,1,1,'vm:6161:846cd21c',1799437855187125,1799437855249096,'retried','transient','ConnectionError','the carrier is away','  Traceback (most recent call last):
    File "/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away',1799437855249096);
INSERT INTO "acemq_job_attempts" VALUES('01a2f6da-a988-70ba-9d51-023ae0722c7c',128849021,2,1,'vm:6161:846cd21c',1799437855267291,1799437855289196,'dead','transient','ConnectionError','the carrier is away','  Traceback (most recent call last):
    File "/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away',NULL);
INSERT INTO "acemq_job_attempts" VALUES('01a2f6da-aad1-7659-bcad-bffbf2b2be09',128849021,1,1,'vm:6161:7eb5d89a',1799437855469198,1799437855526309,'dead','transient','ConnectionError','the carrier is away; a requeue does not repeat the failed step ''ship'', as the code has gone on since. If that work is still needed, requeue with --repeat-step ship, or in Python with repeat_step=''ship''','  Traceback (most recent call last):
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
  ConnectionError: the carrier is away',NULL);
INSERT INTO "acemq_job_attempts" VALUES('01a2f6da-ab76-7fc4-8ccb-fca3a8fcdaf4',128849022,1,1,'vm:6161:f3a6c494',1799437855641062,1799437855699213,'dead','cancelled','compensated: FatalError','step ''book'' failed: no courier','  Traceback (most recent call last):
    File "/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py", line 66, in refuse
      raise FatalError("no courier")
  acemq.errors.FatalError: no courier',NULL);
INSERT INTO "acemq_job_attempts" VALUES('01a2f6da-ab81-7a02-a844-73cbc7763538',128849022,1,1,'vm:6161:f3a6c494',1799437855641062,1799437855699213,'dead','fatal','unresolved: FatalError','''reserve'' could not be undone: the bank refuses (the saga ended with FatalError: step ''book'' failed: no courier)','  Traceback (most recent call last):
    File "/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py", line 63, in undo
      await self.do(undoing)
    File "/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  acemq.errors.FatalError: the bank refuses',NULL);
INSERT INTO "acemq_job_attempts" VALUES('01a2f6da-ac32-75a6-8403-6c45f5bf045b',128849023,1,0,'vm:6161:107a6520',1799437855848794,1799437856091973,'snoozed',NULL,NULL,'waits for signal ''a''; waits for signal ''b''',NULL,2115057056091973);
INSERT INTO "acemq_job_attempts" VALUES('01a2f6da-ac3f-711c-9432-7beea5e560ed',128849023,1,0,'vm:6161:107a6520',1799437855848794,1799437856139476,'snoozed',NULL,NULL,'step ''flow'' waits for signal ''a''; waits for signal ''b''',NULL,2115057056139476);
INSERT INTO "acemq_job_attempts" VALUES('01a2f6da-ac32-75a6-8403-6c45f5bf045b',128849024,1,0,'vm:6161:6fa9f11c',1799437856230714,1799437856321202,'snoozed',NULL,NULL,'waits for signal ''a''',NULL,2115057056321202);
INSERT INTO "acemq_job_attempts" VALUES('01a2f6da-ac3f-711c-9432-7beea5e560ed',128849024,1,0,'vm:6161:6fa9f11c',1799437856230714,1799437856338120,'snoozed',NULL,NULL,'step ''flow'' waits for signal ''a''',NULL,2115057056338120);
INSERT INTO "acemq_job_attempts" VALUES('01a2f6da-b378-70d9-aa6b-3e5302d4ef75',128849030,1,0,'vm:6161:e2c13fea',1799437857710281,1799437857842360,'snoozed',NULL,NULL,'waits for signal ''go''',NULL,2115057057842360);
INSERT INTO "acemq_job_attempts" VALUES('01a2f6da-b38b-7934-90fc-380ebfdd7252',128849030,1,0,'vm:6161:e2c13fea',1799437857710281,1799437857858302,'snoozed',NULL,NULL,'step ''refuse'' waits for signal ''go''',NULL,2115057057858302);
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
INSERT INTO "acemq_job_audit" VALUES('01799437855409302614-f616eefe46fa4f',1799437855407597,'code','code',NULL,'limit','words',NULL,1,0,NULL,'1000 per 60 s');
INSERT INTO "acemq_job_audit" VALUES('01799437856458016413-181d33510e900f',1799437856458055,'code','code',NULL,'cap_groups','groups',NULL,1,0,NULL,'1');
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
INSERT INTO "acemq_job_dedupe_keys" VALUES('echo','key','01a2f6da-aa8f-74cc-97e8-9b483446dddb',0,NULL);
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
INSERT INTO "acemq_job_locks" VALUES('account','01a2f6da-aa99-7074-992f-db2eed31ff06');
CREATE TABLE acemq_job_maintenance (
	name TEXT NOT NULL, 
	worker TEXT NOT NULL, 
	lease_until BIGINT NOT NULL, 
	PRIMARY KEY (name)
);
INSERT INTO "acemq_job_maintenance" VALUES('retention','vm:6161:7eb5d89a',1799438335580334);
CREATE TABLE acemq_job_meta (
	name TEXT NOT NULL, 
	value TEXT NOT NULL, 
	PRIMARY KEY (name)
);
INSERT INTO "acemq_job_meta" VALUES('installation','b1103709-c39a-48f9-89a5-ffd7bd1cca08');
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
INSERT INTO "acemq_job_results" VALUES('01a2f6da-a8c6-7550-bcf1-c4927a772743','echo','{"result":"Zoë €"}','application/json',4953124254783517);
INSERT INTO "acemq_job_results" VALUES('01a2f6da-a97f-7157-8322-800d3ae20aba','echo','{"result":"done"}','application/json',1799524255168795);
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
INSERT INTO "acemq_job_series" VALUES(82550630,'results','echo','succeeded',11,1,0,0);
INSERT INTO "acemq_job_series" VALUES(29990630,'words','echo','succeeded',6,1,16545,16545);
INSERT INTO "acemq_job_series" VALUES(29990630,'payments','pay','retried',10,1,61971,61971);
INSERT INTO "acemq_job_series" VALUES(29990630,'payments','pay','dead',10,1,21905,21905);
INSERT INTO "acemq_job_series" VALUES(29990630,'fulfilments','fulfil','dead',13,1,57111,57111);
INSERT INTO "acemq_job_series" VALUES(29990630,'sagas','saga.place','dead',0,2,116302,58151);
INSERT INTO "acemq_job_series" VALUES(29990630,'waiting','order','snoozed',6,1,243179,243179);
INSERT INTO "acemq_job_series" VALUES(29990630,'waiting','saga.order','snoozed',6,1,290682,290682);
INSERT INTO "acemq_job_series" VALUES(29990630,'waiting','order','snoozed',1,1,90488,90488);
INSERT INTO "acemq_job_series" VALUES(29990630,'waiting','saga.order','snoozed',1,1,107406,107406);
INSERT INTO "acemq_job_series" VALUES(29990630,'bookings','flow','snoozed',3,1,132079,132079);
INSERT INTO "acemq_job_series" VALUES(29990630,'bookings','saga.pay','snoozed',3,1,148021,148021);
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
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-a988-70ba-9d51-023ae0722c7c','charge','{"result":"charge","stamp":"{\"at\":\"2027-01-08T19:50:55.219000Z\",\"position\":0}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-aad1-7659-bcad-bffbf2b2be09','charge','{"result":"charge","stamp":"{\"at\":\"2027-01-08T19:50:55.484617Z\",\"position\":0}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-aad1-7659-bcad-bffbf2b2be09','acemq.wait nap','{"since":"2027-01-08T19:50:55.495594Z","until":"2027-01-08T19:50:55.495594Z","version":1,"position":1}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-aad1-7659-bcad-bffbf2b2be09','acemq.waited nap','null','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-aad1-7659-bcad-bffbf2b2be09','acemq.notes 1','[{"number":1,"kind":"retry","name":"ship","data":{"payload":"{\"fence\":128849021,\"failed_at\":\"2027-01-08T19:50:55.506385Z\",\"until\":\"2027-01-08T19:50:55.506385Z\",\"is_timeout\":false,\"period\":null,\"overdue\":\"P0D\",\"text\":\"the carrier is away\"}","content_type":"application/json"},"error_type":"ConnectionError","stamp":{"at":"2027-01-08T19:50:55.506981Z","position":3}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-aad1-7659-bcad-bffbf2b2be09','acemq.notes 2','[{"number":2,"kind":"failed","name":"ship","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ConnectionError\\\",\\\"builtins:OSError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"the carrier is away\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"the carrier is away\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ConnectionError","stamp":{"at":"2027-01-08T19:50:55.513401Z","position":4},"shows_text":true},{"number":3,"kind":"called","name":"alert","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-aad1-7659-bcad-bffbf2b2be09','alert','{"result":"alert","stamp":"{\"at\":\"2027-01-08T19:50:55.517455Z\",\"position\":5}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ab76-7fc4-8ccb-fca3a8fcdaf4','acemq.notes 1','[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"reserve\",\"book\"]","content_type":"application/json"}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ab81-7a02-a844-73cbc7763538','acemq.notes 1','[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"reserve\",\"book\"]","content_type":"application/json"}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ab76-7fc4-8ccb-fca3a8fcdaf4','1. done reserve (attempt 1)','{"result":null,"stamp":"{\"at\":\"2027-01-08T19:50:55.675211Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ab81-7a02-a844-73cbc7763538','1. done reserve (attempt 1)','{"result":null,"stamp":"{\"at\":\"2027-01-08T19:50:55.676532Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ab76-7fc4-8ccb-fca3a8fcdaf4','2. failed book (attempt 1)','{"result":{"error_type":"FatalError","text":"step ''book'' failed: no courier","fault":"dc4d41e1b7eb5cb6"},"stamp":"{\"at\":\"2027-01-08T19:50:55.680489Z\",\"position\":2}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ab81-7a02-a844-73cbc7763538','2. failed book (attempt 1)','{"result":{"error_type":"FatalError","text":"step ''book'' failed: no courier","fault":"dc4d41e1b7eb5cb6"},"stamp":"{\"at\":\"2027-01-08T19:50:55.682497Z\",\"position\":2}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ab76-7fc4-8ccb-fca3a8fcdaf4','3. undone reserve (attempt 1)','{"result":null,"stamp":"{\"at\":\"2027-01-08T19:50:55.687275Z\",\"position\":3}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ab81-7a02-a844-73cbc7763538','3. unresolved reserve (attempt 1)','{"result":{"error_type":"FatalError","text":"the bank refuses","fault":"0be016a3a66210fd","after":"0"},"stamp":"{\"at\":\"2027-01-08T19:50:55.688627Z\",\"position\":3}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac32-75a6-8403-6c45f5bf045b','charge','{"result":"charge","stamp":"{\"at\":\"2027-01-08T19:50:55.875135Z\",\"position\":0}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac3f-711c-9432-7beea5e560ed','acemq.notes 1','[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"charge\",\"flow\"]","content_type":"application/json"}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac32-75a6-8403-6c45f5bf045b','acemq.notes 1','[{"number":1,"kind":"excused","name":"inner","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac3f-711c-9432-7beea5e560ed','1. done charge (attempt 1)','{"result":"charge","stamp":"{\"at\":\"2027-01-08T19:50:55.898336Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac32-75a6-8403-6c45f5bf045b','inner','{"result":"inner","stamp":"{\"at\":\"2027-01-08T19:50:55.904420Z\",\"position\":2}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac3f-711c-9432-7beea5e560ed','acemq.notes 2','[{"number":2,"kind":"excused","name":"inner","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac32-75a6-8403-6c45f5bf045b','outer','{"result":"inner","stamp":"{\"at\":\"2027-01-08T19:50:55.914888Z\",\"position\":3}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac3f-711c-9432-7beea5e560ed','inner','{"result":"inner","stamp":"{\"at\":\"2027-01-08T19:50:55.921776Z\",\"position\":3}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac32-75a6-8403-6c45f5bf045b','acemq.notes 2','[{"number":2,"kind":"failed","name":"caught","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ValueError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"invalid literal for int() with base 10: ''wrong''\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"invalid literal for int() with base 10: ''wrong''\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ValueError","stamp":{"at":"2027-01-08T19:50:55.931728Z","position":4},"shows_text":true},{"number":3,"kind":"called","name":"acemq.wait never","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac3f-711c-9432-7beea5e560ed','outer','{"result":"inner","stamp":"{\"at\":\"2027-01-08T19:50:55.933231Z\",\"position\":4}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac32-75a6-8403-6c45f5bf045b','acemq.wait never','{"since":"2027-01-08T19:50:55.940337Z","until":"2027-01-08T19:50:55.940337Z","type":"str","schema":{"type":"string"},"version":1,"position":5}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac3f-711c-9432-7beea5e560ed','acemq.notes 3','[{"number":3,"kind":"failed","name":"caught","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ValueError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"invalid literal for int() with base 10: ''wrong''\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"invalid literal for int() with base 10: ''wrong''\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ValueError","saga_step":"flow","stamp":{"at":"2027-01-08T19:50:55.943268Z","position":5},"shows_text":true},{"number":4,"kind":"called","name":"acemq.wait never","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac32-75a6-8403-6c45f5bf045b','acemq.signal never
1','','timeout');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac32-75a6-8403-6c45f5bf045b','acemq.receipt never
1','{"at":"2027-01-08T19:50:55.968401Z","position":1,"id":null,"needs_type":false}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac3f-711c-9432-7beea5e560ed','acemq.wait never','{"since":"2027-01-08T19:50:55.958638Z","until":"2027-01-08T19:50:55.958638Z","type":"str","schema":{"type":"string"},"saga_step":"flow","version":1,"position":6}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac32-75a6-8403-6c45f5bf045b','acemq.notes 4','[{"number":4,"kind":"seen","name":"acemq.wait never","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited never"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac32-75a6-8403-6c45f5bf045b','acemq.waited never','1','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac3f-711c-9432-7beea5e560ed','acemq.signal never
1','','timeout');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac3f-711c-9432-7beea5e560ed','acemq.receipt never
1','{"at":"2027-01-08T19:50:55.997334Z","position":1,"id":null,"needs_type":false}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac32-75a6-8403-6c45f5bf045b','acemq.wait nap','{"since":"2027-01-08T19:50:55.993228Z","until":"2027-01-08T19:50:55.993228Z","version":1,"position":10}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac3f-711c-9432-7beea5e560ed','acemq.notes 5','[{"number":5,"kind":"seen","name":"acemq.wait never","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited never","saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac32-75a6-8403-6c45f5bf045b','acemq.notes 5','[{"number":5,"kind":"called","name":"ask a","data":{"payload":"","content_type":""}},{"number":6,"kind":"called","name":"ask b","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac3f-711c-9432-7beea5e560ed','acemq.waited never','1','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac32-75a6-8403-6c45f5bf045b','acemq.waited nap','null','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac3f-711c-9432-7beea5e560ed','acemq.wait nap','{"since":"2027-01-08T19:50:56.025958Z","until":"2027-01-08T19:50:56.025958Z","saga_step":"flow","version":1,"position":11}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac32-75a6-8403-6c45f5bf045b','ask a','{"result":"ask a","stamp":"{\"at\":\"2027-01-08T19:50:56.030200Z\",\"position\":13}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac32-75a6-8403-6c45f5bf045b','ask b','{"result":"ask b","stamp":"{\"at\":\"2027-01-08T19:50:56.031406Z\",\"position\":13}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac3f-711c-9432-7beea5e560ed','acemq.notes 6','[{"number":6,"kind":"called","name":"ask a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":7,"kind":"called","name":"ask b","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac32-75a6-8403-6c45f5bf045b','acemq.notes 7','[{"number":7,"kind":"seen","name":"ask a","data":{"payload":"","content_type":""}},{"number":8,"kind":"called","name":"acemq.wait a","data":{"payload":"","content_type":""}},{"number":9,"kind":"seen","name":"ask b","data":{"payload":"","content_type":""}},{"number":10,"kind":"called","name":"acemq.wait b","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac3f-711c-9432-7beea5e560ed','acemq.waited nap','null','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac32-75a6-8403-6c45f5bf045b','acemq.wait a','{"since":"2027-01-08T19:50:56.051554Z","until":null,"type":"str","schema":{"type":"string"},"version":1,"position":16}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac32-75a6-8403-6c45f5bf045b','acemq.wait b','{"since":"2027-01-08T19:50:56.051554Z","until":null,"type":"str","schema":{"type":"string"},"version":1,"position":16}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac3f-711c-9432-7beea5e560ed','ask a','{"result":"ask a","stamp":"{\"at\":\"2027-01-08T19:50:56.059445Z\",\"position\":14}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac3f-711c-9432-7beea5e560ed','ask b','{"result":"ask b","stamp":"{\"at\":\"2027-01-08T19:50:56.060728Z\",\"position\":14}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac3f-711c-9432-7beea5e560ed','acemq.notes 8','[{"number":8,"kind":"seen","name":"ask a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":9,"kind":"called","name":"acemq.wait a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":10,"kind":"seen","name":"ask b","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":11,"kind":"called","name":"acemq.wait b","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac3f-711c-9432-7beea5e560ed','acemq.wait a','{"since":"2027-01-08T19:50:56.086667Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":"flow","version":1,"position":17}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac3f-711c-9432-7beea5e560ed','acemq.wait b','{"since":"2027-01-08T19:50:56.086667Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":"flow","version":1,"position":17}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac32-75a6-8403-6c45f5bf045b','acemq.signal early
1','{"result":"got early"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac32-75a6-8403-6c45f5bf045b','acemq.receipt early
1','{"at":"2027-01-08T19:50:56.184136Z","position":2,"id":null,"needs_type":false}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac32-75a6-8403-6c45f5bf045b','acemq.signal b
1','{"result":"got b"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac32-75a6-8403-6c45f5bf045b','acemq.receipt b
1','{"at":"2027-01-08T19:50:56.196012Z","position":3,"id":null,"needs_type":false}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac3f-711c-9432-7beea5e560ed','acemq.signal early
1','{"result":"got early"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac3f-711c-9432-7beea5e560ed','acemq.receipt early
1','{"at":"2027-01-08T19:50:56.202696Z","position":2,"id":null,"needs_type":false}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac3f-711c-9432-7beea5e560ed','acemq.signal b
1','{"result":"got b"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac3f-711c-9432-7beea5e560ed','acemq.receipt b
1','{"at":"2027-01-08T19:50:56.212336Z","position":3,"id":null,"needs_type":false}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac32-75a6-8403-6c45f5bf045b','acemq.notes 11','[{"number":11,"kind":"seen","name":"acemq.wait b","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited b"},{"number":12,"kind":"called","name":"got b","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac3f-711c-9432-7beea5e560ed','acemq.notes 12','[{"number":12,"kind":"seen","name":"acemq.wait b","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited b","saga_step":"flow"},{"number":13,"kind":"called","name":"got b","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac32-75a6-8403-6c45f5bf045b','acemq.waited b','1','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac3f-711c-9432-7beea5e560ed','acemq.waited b','1','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac32-75a6-8403-6c45f5bf045b','got b','{"result":"got b","stamp":"{\"at\":\"2027-01-08T19:50:56.276332Z\",\"position\":24}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac3f-711c-9432-7beea5e560ed','got b','{"result":"got b","stamp":"{\"at\":\"2027-01-08T19:50:56.288081Z\",\"position\":25}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac32-75a6-8403-6c45f5bf045b','acemq.notes 13','[{"number":13,"kind":"seen","name":"got b","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-ac3f-711c-9432-7beea5e560ed','acemq.notes 14','[{"number":14,"kind":"seen","name":"got b","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-b378-70d9-aa6b-3e5302d4ef75','acemq.notes 1','[{"number":1,"kind":"called","name":"a","data":{"payload":"","content_type":""}},{"number":2,"kind":"called","name":"b","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-b38b-7934-90fc-380ebfdd7252','acemq.notes 1','[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"1\",\"refuse\"]","content_type":"application/json"}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-b378-70d9-aa6b-3e5302d4ef75','a','{"result":"a","stamp":"{\"at\":\"2027-01-08T19:50:57.788137Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-b378-70d9-aa6b-3e5302d4ef75','b','{"result":"b","stamp":"{\"at\":\"2027-01-08T19:50:57.791812Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-b38b-7934-90fc-380ebfdd7252','1. done 1 (attempt 1)','{"result":"1","stamp":"{\"at\":\"2027-01-08T19:50:57.799954Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-b378-70d9-aa6b-3e5302d4ef75','acemq.notes 3','[{"number":3,"kind":"seen","name":"a","data":{"payload":"","content_type":""}},{"number":4,"kind":"seen","name":"b","data":{"payload":"","content_type":""}},{"number":5,"kind":"called","name":"acemq.wait go","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-b38b-7934-90fc-380ebfdd7252','acemq.wait go','{"since":"2027-01-08T19:50:57.811068Z","until":null,"type":"None","schema":{"type":"null"},"saga_step":"refuse","version":1,"position":2}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2f6da-b378-70d9-aa6b-3e5302d4ef75','acemq.wait go','{"since":"2027-01-08T19:50:57.816810Z","until":null,"type":"None","schema":{"type":"null"},"version":1,"position":4}','application/json');
CREATE TABLE acemq_job_subqueues (
	queue TEXT NOT NULL, 
	task TEXT NOT NULL, 
	node TEXT NOT NULL, 
	rank_key SMALLINT NOT NULL, 
	nonce BIGINT NOT NULL, 
	PRIMARY KEY (queue, task, node, rank_key, nonce)
);
INSERT INTO "acemq_job_subqueues" VALUES('words','echo','',0,1707201566007295042);
INSERT INTO "acemq_job_subqueues" VALUES('fulfilments','fulfil','',0,-1799437855577360);
INSERT INTO "acemq_job_subqueues" VALUES('payments','pay','',0,-1799437855577360);
INSERT INTO "acemq_job_subqueues" VALUES('results','echo','',0,-1799437855577360);
INSERT INTO "acemq_job_subqueues" VALUES('sagas','saga.place','',0,7211162820082499576);
INSERT INTO "acemq_job_subqueues" VALUES('waiting','order','',0,6278426174245645893);
INSERT INTO "acemq_job_subqueues" VALUES('waiting','saga.order','',0,1916867385037236243);
INSERT INTO "acemq_job_subqueues" VALUES('groups','echo','',0,3029571475829998536);
INSERT INTO "acemq_job_subqueues" VALUES('bookings','flow','',0,5347964709031420298);
INSERT INTO "acemq_job_subqueues" VALUES('bookings','saga.pay','',0,7951770107761071636);
INSERT INTO "acemq_job_subqueues" VALUES('confirmations','confirm','',0,1734315395650404789);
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
INSERT INTO "acemq_job_ticks" VALUES('yearly','cluster',1799437855125621);
CREATE TABLE acemq_job_waits (
	job_id TEXT NOT NULL, 
	parent TEXT NOT NULL, 
	failed SMALLINT NOT NULL, 
	PRIMARY KEY (job_id, parent)
);
INSERT INTO "acemq_job_waits" VALUES('01a2f6da-aaa8-70a5-a498-4b1664bb4683','01a2f6da-aaa5-78ae-b31c-10101e95dc87',0);
INSERT INTO "acemq_job_waits" VALUES('01a2f6da-aaa8-70a5-a498-4b1664bb4683','01a2f6da-aa8f-74cc-97e8-9b483446dddb',0);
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
INSERT INTO "acemq_jobs" VALUES('01a2f6da-a956-7598-834f-df21ab941540','words','echo','',0,4953124254783517,4953037854783517,4953124254783517,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,4953124254783517,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"never"}','application/json',NULL,1,0,1,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2f6da-aa8f-74cc-97e8-9b483446dddb','words','echo','',0,1799437855377328,1799437855377328,1799437855377328,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799437855377328,NULL,'key',0,NULL,NULL,NULL,1,NULL,NULL,'{"word":"once"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2f6da-aa99-7074-992f-db2eed31ff06','words','echo','',0,1799437855386220,1799437855386220,1799437855386220,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799437855386220,NULL,NULL,NULL,'account',NULL,NULL,NULL,NULL,NULL,'{"word":"first"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2f6da-aaa5-78ae-b31c-10101e95dc87','words','echo','',0,1799437855398313,1799437855398313,1799437855398313,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799437855398313,NULL,NULL,NULL,'account',NULL,NULL,1,NULL,NULL,'{"word":"second"}','application/json',NULL,1,-1,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2f6da-aaa8-70a5-a498-4b1664bb4683','words','echo','',0,1799437855402415,1799437855402415,1799437855402415,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799437855402415,NULL,NULL,NULL,NULL,'["01a2f6da-aaa5-78ae-b31c-10101e95dc87","01a2f6da-aa8f-74cc-97e8-9b483446dddb"]',0,NULL,NULL,NULL,'{"word":"last"}','application/json',NULL,1,-2,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2f6da-ac32-75a6-8403-6c45f5bf045b','waiting','order','',0,2115057056321202,1799437855798600,2115057056321202,128849024,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799437855798600,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"charge"}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2f6da-ac3f-711c-9432-7beea5e560ed','waiting','saga.order','',0,2115057056338120,1799437855808666,2115057056338120,128849024,0,0,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799437855808666,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"charge"}','application/json','{"acemq-saga":"1"}',1,0,4,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2f6da-aeb6-79f3-be5b-2a65e7b5659c','groups','echo','',0,1799437856441346,1799437856441346,1799437856441346,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799437856441346,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"a"}','application/json','{"acemq-group":"a"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO "acemq_jobs" VALUES('01a2f6da-aebd-75a8-a601-caf9fe47ce14','groups','echo','',0,1799437856446189,1799437856446189,1799437856446189,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799437856446189,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"a"}','application/json','{"acemq-group":"a"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO "acemq_jobs" VALUES('01a2f6da-aebf-7e01-bf5b-0f85b1120df6','groups','echo','',0,1799437856448594,1799437856448594,1799437856448594,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799437856448594,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"a"}','application/json','{"acemq-group":"a"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO "acemq_jobs" VALUES('01a2f6da-aec3-7056-8206-e91baa8cfe17','groups','echo','',0,1799437856451914,1799437856451914,1799437856451914,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799437856451914,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"b"}','application/json','{"acemq-group":"b"}',1,0,0,NULL,NULL,320532805010673524);
INSERT INTO "acemq_jobs" VALUES('01a2f6da-b378-70d9-aa6b-3e5302d4ef75','bookings','flow','',0,2115057057842360,1799437857661082,2115057057842360,128849030,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799437857661082,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"flow"}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2f6da-b38b-7934-90fc-380ebfdd7252','bookings','saga.pay','',0,2115057057858302,1799437857677225,2115057057858302,128849030,0,0,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799437857677225,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"saga"}','application/json','{"acemq-saga":"1"}',1,0,4,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2f6da-cb60-7dfe-a1cd-4a2605ea0c7f','confirmations','confirm','',0,1799437863803859,1799437863803859,1799437863803859,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799437863803859,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"name":"confirmation"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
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
INSERT INTO "acemq_jobs_dead" VALUES('01a2f6da-a988-70ba-9d51-023ae0722c7c','payments','pay','',0,1799437855249096,1799437855113414,1799437855113414,128849021,2,0,'vm:6161:846cd21c',1799437855267291,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,'transient','the carrier is away',NULL,NULL,1799437855113414,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,1799437855289196,'transient','ConnectionError','the carrier is away','  Traceback (most recent call last):
    File "/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away','30a9d5514661b118',0,NULL,NULL);
INSERT INTO "acemq_jobs_dead" VALUES('01a2f6da-aad1-7659-bcad-bffbf2b2be09','fulfilments','fulfil','',0,1799437855445308,1799437855445308,1799437855445308,128849021,1,0,'vm:6161:7eb5d89a',1799437855469198,NULL,NULL,NULL,NULL,1,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799437855445308,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,1799437855526309,'transient','ConnectionError','the carrier is away; a requeue does not repeat the failed step ''ship'', as the code has gone on since. If that work is still needed, requeue with --repeat-step ship, or in Python with repeat_step=''ship''','  Traceback (most recent call last):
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
  ConnectionError: the carrier is away','f3286239dd3e7be2',0,NULL,NULL);
INSERT INTO "acemq_jobs_dead" VALUES('01a2f6da-ab76-7fc4-8ccb-fca3a8fcdaf4','sagas','saga.place','',0,1799437855612009,1799437855612009,1799437855612009,128849022,1,0,'vm:6161:f3a6c494',1799437855641062,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799437855612009,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"release"}','application/json','{"acemq-saga":"1"}',1,1799437855699213,'cancelled','compensated: FatalError','step ''book'' failed: no courier','  Traceback (most recent call last):
    File "/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py", line 66, in refuse
      raise FatalError("no courier")
  acemq.errors.FatalError: no courier','dc4d41e1b7eb5cb6',0,NULL,NULL);
INSERT INTO "acemq_jobs_dead" VALUES('01a2f6da-ab81-7a02-a844-73cbc7763538','sagas','saga.place','',0,1799437855618700,1799437855618700,1799437855618700,128849022,1,0,'vm:6161:f3a6c494',1799437855641062,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799437855618700,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"refund"}','application/json','{"acemq-saga":"1"}',1,1799437855699213,'fatal','unresolved: FatalError','''reserve'' could not be undone: the bank refuses (the saga ended with FatalError: step ''book'' failed: no courier)','  Traceback (most recent call last):
    File "/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py", line 63, in undo
      await self.do(undoing)
    File "/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py", line 37, in do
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
INSERT INTO "acemq_jobs_done" VALUES('01a2f6da-a8c6-7550-bcf1-c4927a772743','results','echo','',0,4953037854783517,4953037854783517,4953037854783517,1,1,0,'vm:6161:92838a20',4953037854783517,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,4953037854783517,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"Zoë €"}','application/json',NULL,1,4953037854783517,0,'succeeded',NULL);
INSERT INTO "acemq_jobs_done" VALUES('01a2f6da-a97f-7157-8322-800d3ae20aba','words','echo','',0,1799437855106407,1799437855106407,1799437855106407,128849020,1,0,'vm:6161:1d92d8e1',1799437855152250,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799437855106407,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"done"}','application/json',NULL,1,1799437855168795,16545,'succeeded',NULL);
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
INSERT INTO "acemq_message" VALUES(1,1,0,0,1799437853931986,0,NULL,1799437853931986,NULL,'events','order.placed','{"x-acemq-id":"o-1","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"o-1","x-acemq-attempt":1,"x-acemq-first-seen":1799437853931,"x-acemq-origin":"acemq@vm","client":"Zo\u00eb \u20ac \ud83d\ude00","number":1}','{"type":"application/json","ordering_key":"f\u00fcr"}',X'AC010022626F756E6422');
INSERT INTO "acemq_message" VALUES(2,1,0,0,1799437853941134,0,NULL,1799437853941134,NULL,'','orders','{"x-acemq-id":"o-large","x-acemq-type":"orders","x-acemq-version":1,"x-acemq-correlation":"o-large","x-acemq-attempt":1,"x-acemq-first-seen":1799437853933,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC010136623864386364332D393735642D343033662D383562372D303837393831663830366565');
INSERT INTO "acemq_message" VALUES(3,4,0,0,1799437853947026,0,NULL,1799437853947026,NULL,'','urgent','{"x-acemq-id":"6b3b7fed-fa3c-4662-b35c-3d90e904c2a4","x-acemq-type":"urgent","x-acemq-version":1,"x-acemq-correlation":"6b3b7fed-fa3c-4662-b35c-3d90e904c2a4","x-acemq-attempt":1,"x-acemq-first-seen":1799437853946,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC0100226E6F726D616C22');
INSERT INTO "acemq_message" VALUES(4,3,0,0,1799437853950623,0,NULL,1799437853950623,NULL,'','urgent.high','{"x-acemq-id":"ee7018b3-db2f-4ab9-b8cd-402542cde3d7","x-acemq-type":"urgent","x-acemq-version":1,"x-acemq-correlation":"ee7018b3-db2f-4ab9-b8cd-402542cde3d7","x-acemq-attempt":1,"x-acemq-first-seen":1799437853950,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC0100226869676822');
INSERT INTO "acemq_message" VALUES(5,5,2,0,1799437854953274,0,NULL,1799437853953274,NULL,'','later','{"x-acemq-id":"835b6db3-d13d-4cb8-83de-37b738a40991","x-acemq-type":"later","x-acemq-version":1,"x-acemq-correlation":"835b6db3-d13d-4cb8-83de-37b738a40991","x-acemq-attempt":1,"x-acemq-first-seen":1799437854952,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC01002264756522');
INSERT INTO "acemq_message" VALUES(6,5,2,0,4953037853955614,0,NULL,1799437853955614,NULL,'','later','{"x-acemq-id":"2502aa16-f5bb-4acb-9f8b-f2bd8338ccb5","x-acemq-type":"later","x-acemq-version":1,"x-acemq-correlation":"2502aa16-f5bb-4acb-9f8b-f2bd8338ccb5","x-acemq-attempt":1,"x-acemq-first-seen":4953037853955,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC0100226E6576657222');
INSERT INTO "acemq_message" VALUES(8,6,2,0,1799437855032931,1,NULL,1799437853992533,NULL,'','failing','{"x-acemq-id":"df472479-3b14-4015-bffe-5f072b58724c","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"df472479-3b14-4015-bffe-5f072b58724c","x-acemq-attempt":2,"x-acemq-first-seen":1799437853991,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'227265747269656422');
INSERT INTO "acemq_message" VALUES(11,7,0,0,1799437854036470,0,NULL,1799437854036470,NULL,'','failing.dlq','{"x-acemq-id":"5e1e4dbc-4456-4c18-a4eb-377abdef3df5","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"5e1e4dbc-4456-4c18-a4eb-377abdef3df5","x-acemq-attempt":1,"x-acemq-first-seen":1799437853996,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no such customer","x-acemq-failed-queue":"failing","x-acemq-failed-at":1799437854032,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm"}','{"type":"application/json"}',X'2272656A656374656422');
INSERT INTO "acemq_message" VALUES(12,8,0,0,1799437854036470,0,NULL,1799437854036470,NULL,'','failing.parked','{"x-acemq-id":"12600272-b0a1-4e29-9f88-6919a601392d","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"12600272-b0a1-4e29-9f88-6919a601392d","x-acemq-attempt":1,"x-acemq-first-seen":1799437854002,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: look at it","x-acemq-failed-queue":"failing","x-acemq-failed-at":1799437854032,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm"}','{"type":"application/json"}',X'227061726B656422');
INSERT INTO "acemq_message" VALUES(13,9,0,0,1799437854110591,0,NULL,1799437854110591,NULL,'','ledger.0','{"x-acemq-id":"c8a085cd-77e0-4673-b90a-033de4fe33f6","x-acemq-type":"ledger.0","x-acemq-version":1,"x-acemq-correlation":"c8a085cd-77e0-4673-b90a-033de4fe33f6","x-acemq-attempt":1,"x-acemq-first-seen":1799437854106,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"rgEBaxpFp1HD0FKOt4fvDojnG4zQN4v2SZERsxuhI6ylDYw1rUEr3mGNO7aQCc1KnQ==","x-acemq-mandatory":true}','{"type":"application/vnd.acemq.encrypted"}',X'AE01016BB76161B7C71FD24A020B7CB6B433A827EDCEF79E8F8DF5ABE07548B1D4');
INSERT INTO "acemq_message" VALUES(14,9,0,0,1799437854114386,0,NULL,1799437854114386,NULL,'','ledger.0','{"x-acemq-id":"ed1fe527-3f7a-444d-b812-e10f7c465e8c","x-acemq-type":"ledger.0","x-acemq-version":1,"x-acemq-correlation":"ed1fe527-3f7a-444d-b812-e10f7c465e8c","x-acemq-attempt":1,"x-acemq-first-seen":1799437854113,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"rgEBa5U/102bp6jq5tqKTnSC68xKL45CDVGgKbkoOY8WRsEPgBDbn0M0V+19TbcMPw==","x-acemq-mandatory":true}','{"type":"application/vnd.acemq.encrypted"}',X'AE01016B10F8157D33E60B40A33E2E1894C908DC4D65DA0CB16EC4CBFF00418123');
INSERT INTO "acemq_message" VALUES(16,11,0,0,1799437854172947,0,NULL,1799437854172947,NULL,'','sums.b','{"x-acemq-id":"50bf1d99-0c0e-4ee3-8938-630bac7bdae8","x-acemq-type":"sums","x-acemq-version":1,"x-acemq-correlation":"50bf1d99-0c0e-4ee3-8938-630bac7bdae8","x-acemq-attempt":1,"x-acemq-first-seen":1799437854156,"x-acemq-origin":"acemq@vm","x-acemq-route":"a,b","x-acemq-route-position":1,"x-acemq-route-id":"f1a064af-5644-49e0-82c9-b33251153bd3"}','{"type":"application/json"}',X'32');
INSERT INTO "acemq_message" VALUES(18,15,0,0,1799437854726081,0,NULL,1799437854726081,NULL,'secrets','any','{"x-acemq-id":"secret-1","x-acemq-type":"any","x-acemq-version":1,"x-acemq-correlation":"secret-1","x-acemq-attempt":1,"x-acemq-first-seen":1799437854725,"x-acemq-origin":"acemq@vm"}','{"type":"application/vnd.acemq.encrypted"}',X'AE01016B760F5872FF822C9204D15924C097B973831EA55C3961B5F465E5F25187D143366BCAE0777B37');
INSERT INTO "acemq_message" VALUES(23,21,0,0,1799437856687708,0,NULL,1799437856687708,NULL,'','pay.dlq','{"x-acemq-id":"rejected","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no credit","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799437856631,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}','{"type":"application/json"}',X'35');
INSERT INTO "acemq_message" VALUES(24,22,0,0,1799437856696130,0,NULL,1799437856696130,NULL,'','pay.parked','{"x-acemq-id":"parked","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: odd","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799437856655,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}','{"type":"application/json"}',X'35');
INSERT INTO "acemq_message" VALUES(25,21,0,0,1799437856696130,0,NULL,1799437856696130,NULL,'','pay.dlq','{"x-acemq-id":"failed","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"exhausted 1 attempt: no reason given","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799437856682,"x-acemq-failed-as":"exhausted","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}','{"type":"application/json"}',X'35');
INSERT INTO "acemq_message" VALUES(30,25,0,0,1799437857170744,0,NULL,1799437857170744,NULL,'','refunds.dlq','{"x-acemq-id":"rejected","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1799437857019,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no credit","x-acemq-failed-queue":"refunds","x-acemq-failed-at":1799437857112,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm","acemq-refusals":1,"x-acemq-failed-doubt":"1799437857112 notice notices"}','{"type":"application/json","ordering_key":"ada"}',X'35');
INSERT INTO "acemq_message" VALUES(31,24,0,0,1799437857182669,0,NULL,1799437857182669,NULL,'','notices','{"x-acemq-id":"ce230e93-f7b5-4de1-af0e-5b91957d6fd9","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1799437857093,"x-acemq-origin":"acemq@vm","x-acemq-causation":"rejected","x-acemq-notice":"{\"x-acemq-error\":\"the handler rejected it: no credit\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799437857093,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}','{"type":"application/json"}',X'35');
INSERT INTO "acemq_message" VALUES(32,26,0,0,1799437857182669,0,NULL,1799437857182669,NULL,'','refunds.parked','{"x-acemq-id":"parked","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1799437857030,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: odd","x-acemq-failed-queue":"refunds","x-acemq-failed-at":1799437857140,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}','{"type":"application/json","ordering_key":"ada"}',X'35');
INSERT INTO "acemq_message" VALUES(33,25,0,0,1799437857182669,0,NULL,1799437857182669,NULL,'','refunds.dlq','{"x-acemq-id":"failed","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1799437857041,"x-acemq-origin":"acemq@vm","x-acemq-error":"exhausted 1 attempt: no reason given","x-acemq-failed-queue":"refunds","x-acemq-failed-at":1799437857156,"x-acemq-failed-as":"exhausted","x-acemq-failed-by":"acemq@vm","acemq-refusals":1,"x-acemq-failed-doubt":"1799437857156 notice notices"}','{"type":"application/json","ordering_key":"ada"}',X'35');
INSERT INTO "acemq_message" VALUES(34,24,0,0,1799437857221327,0,NULL,1799437857221327,NULL,'','notices','{"x-acemq-id":"b8a879c4-7602-4a2a-97ab-231d862b8683","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1799437857131,"x-acemq-origin":"acemq@vm","x-acemq-causation":"parked","x-acemq-notice":"{\"x-acemq-error\":\"the handler parked it: odd\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799437857131,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}','{"type":"application/json"}',X'35');
INSERT INTO "acemq_message" VALUES(35,24,0,0,1799437857221327,0,NULL,1799437857221327,NULL,'','notices','{"x-acemq-id":"29eaeb10-489a-486b-8765-2d2e1b5dbf42","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1799437857147,"x-acemq-origin":"acemq@vm","x-acemq-causation":"failed","x-acemq-notice":"{\"x-acemq-error\":\"exhausted 1 attempt: no reason given\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799437857147,\"x-acemq-failed-as\":\"exhausted\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}','{"type":"application/json"}',X'35');
CREATE TABLE acemq_meta (
  name TEXT PRIMARY KEY,
  value TEXT NOT NULL
) WITHOUT ROWID;
INSERT INTO "acemq_meta" VALUES('schema','1');
INSERT INTO "acemq_meta" VALUES('topology','b02da4c0:29785369508');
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
INSERT INTO "acemq_outbox" VALUES(1,'ce230e93-f7b5-4de1-af0e-5b91957d6fd9',NULL,'','notices',X'35','application/json','{"x-acemq-id":"ce230e93-f7b5-4de1-af0e-5b91957d6fd9","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1799437857093,"x-acemq-origin":"acemq@vm","x-acemq-causation":"rejected","x-acemq-notice":"{\"x-acemq-error\":\"the handler rejected it: no credit\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799437857093,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}',1799437857105,0,NULL,NULL,NULL,314248064,1799437857200);
INSERT INTO "acemq_outbox" VALUES(2,'b8a879c4-7602-4a2a-97ab-231d862b8683',NULL,'','notices',X'35','application/json','{"x-acemq-id":"b8a879c4-7602-4a2a-97ab-231d862b8683","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1799437857131,"x-acemq-origin":"acemq@vm","x-acemq-causation":"parked","x-acemq-notice":"{\"x-acemq-error\":\"the handler parked it: odd\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799437857131,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}',1799437857135,0,NULL,NULL,NULL,347143082,1799437857279);
INSERT INTO "acemq_outbox" VALUES(3,'29eaeb10-489a-486b-8765-2d2e1b5dbf42',NULL,'','notices',X'35','application/json','{"x-acemq-id":"29eaeb10-489a-486b-8765-2d2e1b5dbf42","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1799437857147,"x-acemq-origin":"acemq@vm","x-acemq-causation":"failed","x-acemq-notice":"{\"x-acemq-error\":\"exhausted 1 attempt: no reason given\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799437857147,\"x-acemq-failed-as\":\"exhausted\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}',1799437857152,0,NULL,NULL,NULL,347143082,1799437857279);
INSERT INTO "acemq_outbox" VALUES(4,'r-0','ada','','records',X'30','application/json','{"x-acemq-id":"r-0","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-0","x-acemq-attempt":1,"x-acemq-first-seen":1799437857992}',1799437857992,0,NULL,NULL,NULL,412867912,1799437858028);
INSERT INTO "acemq_outbox" VALUES(5,'r-1','ada','','records',X'31','application/json','{"x-acemq-id":"r-1","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-1","x-acemq-attempt":1,"x-acemq-first-seen":1799437858000}',1799437858000,0,NULL,NULL,NULL,0,NULL);
INSERT INTO "acemq_outbox" VALUES(6,'r-2','ada','','records',X'32','application/json','{"x-acemq-id":"r-2","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-2","x-acemq-attempt":1,"x-acemq-first-seen":1799437858002}',1799437858002,0,NULL,NULL,NULL,0,NULL);
INSERT INTO "acemq_outbox" VALUES(7,'0baf4b72-cf2c-46f1-9c2d-4c2a4f3a3853',NULL,'','hops.b',X'38','application/json','{"x-acemq-id":"h-1","x-acemq-type":"hops","x-acemq-version":1,"x-acemq-correlation":"h-1","x-acemq-attempt":1,"x-acemq-first-seen":1799437858163,"x-acemq-origin":"acemq@vm","x-acemq-route":"a,b","x-acemq-route-position":1,"x-acemq-route-id":"953fa9b4-c9de-4fe2-befe-ee11d4c02a7a"}',1799437858197,0,NULL,NULL,NULL,0,NULL);
INSERT INTO "acemq_outbox" VALUES(8,'12d73f71-da20-4a0a-9f94-412936fa5250','bob','','entries',X'22656E74727922','application/json','{"x-acemq-id":"12d73f71-da20-4a0a-9f94-412936fa5250","x-acemq-type":"entries","x-acemq-version":1,"x-acemq-correlation":"12d73f71-da20-4a0a-9f94-412936fa5250","x-acemq-attempt":1,"x-acemq-first-seen":1799437863773,"x-acemq-origin":"acemq@vm"}',1799437863773,0,NULL,NULL,NULL,0,NULL);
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
INSERT INTO "acemq_stream_offsets" VALUES('search','audit',41,1799437858257);
CREATE INDEX acemq_message_ready ON acemq_message (queue_id, rank_key, seq) WHERE state = 0;
CREATE INDEX acemq_message_waiting ON acemq_message (queue_id, visible_at, seq) WHERE state <> 0;
CREATE INDEX acemq_message_expiry ON acemq_message (expires_at) WHERE expires_at IS NOT NULL;
CREATE INDEX acemq_idempotency_expiry ON acemq_idempotency (expires_at);
CREATE INDEX acemq_idempotency_source ON acemq_idempotency (source, expires_at);
CREATE INDEX acemq_jobs_scheduled ON acemq_jobs (schedule, scope) WHERE schedule IS NOT NULL;
CREATE INDEX acemq_jobs_cancelled ON acemq_jobs (worker) WHERE cancel_at IS NOT NULL;
CREATE INDEX acemq_jobs_pending ON acemq_jobs (queue, task, node, rank_key, due_at, created_at, id) WHERE state = 0;
CREATE INDEX acemq_jobs_blocked_in ON acemq_jobs (queue, state, task) WHERE state < 0;
CREATE INDEX acemq_jobs_turns ON acemq_jobs (queue, task, node, rank_key, turn, due_at, created_at, id) WHERE state BETWEEN 0 AND 0 AND turn IS NOT NULL AND waiting = 0;
CREATE INDEX acemq_jobs_blocked ON acemq_jobs (lock_key, created_at, id) WHERE state < 0;
CREATE INDEX acemq_jobs_later ON acemq_jobs (queue, task, node, rank_key, due_at) WHERE state BETWEEN 0 AND 0 AND turn IS NOT NULL AND waiting > 0;
CREATE INDEX acemq_jobs_leased ON acemq_jobs (queue, task) WHERE state > 0;
CREATE INDEX acemq_jobs_done_queue_finished_at ON acemq_jobs_done (queue, finished_at, id);
CREATE INDEX acemq_jobs_done_task_finished_at ON acemq_jobs_done (task, finished_at, id);
CREATE INDEX acemq_jobs_done_finished_at ON acemq_jobs_done (finished_at, id);
CREATE INDEX acemq_jobs_dead_reason_dead_at ON acemq_jobs_dead (reason, dead_at, id);
CREATE INDEX acemq_jobs_dead_queue_dead_at ON acemq_jobs_dead (queue, dead_at, id);
CREATE INDEX acemq_jobs_dead_task_dead_at ON acemq_jobs_dead (task, dead_at, id);
CREATE INDEX acemq_jobs_dead_dead_at ON acemq_jobs_dead (dead_at, id);
CREATE INDEX acemq_jobs_dead_fault_dead_at ON acemq_jobs_dead (fault, dead_at, id);
CREATE INDEX acemq_job_waits_parent_failed_job ON acemq_job_waits (parent, failed, job_id);
CREATE INDEX acemq_job_waits_job_id_failed_parent ON acemq_job_waits (job_id, failed, parent);
CREATE INDEX acemq_job_dedupe_keys_job ON acemq_job_dedupe_keys (job_id);
CREATE INDEX acemq_job_dedupe_keys_expires_at ON acemq_job_dedupe_keys (expires_at);
CREATE INDEX acemq_job_claims_job ON acemq_job_claims (job_id);
CREATE INDEX acemq_job_claims_expires_at ON acemq_job_claims (expires_at);
CREATE INDEX acemq_job_tags_job ON acemq_job_tags (job_id);
CREATE INDEX acemq_job_results_expires_at ON acemq_job_results (expires_at);
CREATE INDEX acemq_job_starts_expires_at ON acemq_job_starts (expires_at);
CREATE INDEX acemq_job_occurrences_name_due_at ON acemq_job_occurrences (name, due_at);
CREATE INDEX acemq_job_occurrences_made_at ON acemq_job_occurrences (made_at);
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
