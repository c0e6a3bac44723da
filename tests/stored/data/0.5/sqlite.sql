BEGIN TRANSACTION;
CREATE TABLE acemq_binding (
  exchange TEXT NOT NULL,
  pattern TEXT NOT NULL,
  queue_id INTEGER NOT NULL,
  PRIMARY KEY (exchange, queue_id, pattern)
) WITHOUT ROWID;
INSERT INTO "acemq_binding" VALUES('events','order.*',1);
INSERT INTO "acemq_binding" VALUES('hops','a',28);
INSERT INTO "acemq_binding" VALUES('hops','b',29);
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
INSERT INTO "acemq_exclusive" VALUES(23,'5f4e047c-d947-41d6/2',1,0);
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
INSERT INTO "acemq_held" VALUES(1,'accounts',0,1,943263163,'ada','5d5142d8-1642-4f62-b0ef-353eb158b395',1799139235164,'no such account',1,0,7,X'22616461203122','{"x-acemq-id":"5d5142d8-1642-4f62-b0ef-353eb158b395","x-acemq-type":"accounts.0","x-acemq-version":1,"x-acemq-correlation":"5d5142d8-1642-4f62-b0ef-353eb158b395","x-acemq-attempt":1,"x-acemq-first-seen":1799139235144,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"accounts:943263163","x-acemq-mandatory":true}','{"queue": "accounts.0", "exchange": "", "routing_key": "accounts.0", "content_type": "application/json"}');
INSERT INTO "acemq_held" VALUES(2,'accounts',0,1,943263163,'ada','fcecb5bf-b7c9-43ea-954a-5ec0d9c0b13a',1799139235175,'',0,0,7,X'22616461203222','{"x-acemq-id":"fcecb5bf-b7c9-43ea-954a-5ec0d9c0b13a","x-acemq-type":"accounts.0","x-acemq-version":1,"x-acemq-correlation":"fcecb5bf-b7c9-43ea-954a-5ec0d9c0b13a","x-acemq-attempt":1,"x-acemq-first-seen":1799139235151,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"accounts:943263163","x-acemq-mandatory":true}','{"queue": "accounts.0", "exchange": "", "routing_key": "accounts.0", "content_type": "application/json"}');
CREATE TABLE acemq_idempotency (
	message_id VARCHAR(255) NOT NULL, 
	state VARCHAR(16) NOT NULL, 
	token BIGINT NOT NULL, 
	fingerprint BLOB, 
	recorded_at BIGINT NOT NULL, 
	expires_at BIGINT NOT NULL, 
	PRIMARY KEY (message_id)
);
INSERT INTO "acemq_idempotency" VALUES('acemq: claims by message id alone','CONFIRMED',0,NULL,1799139234112,9007199254740992);
INSERT INTO "acemq_idempotency" VALUES('mails:mail-1','CONFIRMED',1799139234114,NULL,1799139234114,4952739234119);
INSERT INTO "acemq_idempotency" VALUES('running','CLAIMED',1799139234132,NULL,1799139234132,4952739234132);
INSERT INTO "acemq_idempotency" VALUES('acemq: claims by step alone','CONFIRMED',0,NULL,4953344034133,9007199254740992);
INSERT INTO "acemq_idempotency" VALUES('billing.check:bill-1','CONFIRMED',1799139234164,NULL,1799139234164,4952739234167);
INSERT INTO "acemq_idempotency" VALUES('check:bill-1','CONFIRMED',-1799139234164,NULL,1799139234164,4952739234168);
INSERT INTO "acemq_idempotency" VALUES('billing.check:bill-2','CONFIRMED',1799139234171,NULL,1799139234171,4952739234172);
INSERT INTO "acemq_idempotency" VALUES('check:bill-2','CONFIRMED',-1799139234171,NULL,1799139234171,4952739234173);
INSERT INTO "acemq_idempotency" VALUES('changes:change-1','CONFIRMED',1799139234201,X'5DC8B1A896057E2E023BE534A9BA157F78EF07B290C10F0FD7A8624A6D9D020B',1799139234201,4952739234202);
INSERT INTO "acemq_idempotency" VALUES('secret-1','CONFIRMED',1799139234224,X'73A4C324BF68A323F3BBA0EC260D6D7EB2910E00A690773B3412A0ADFAD0D5F8',1799139234224,4952739234227);
INSERT INTO "acemq_idempotency" VALUES('pay:accepted','CONFIRMED',1799139235027,NULL,1799139235027,4952739235027);
INSERT INTO "acemq_idempotency" VALUES('pay:rejected','REFUSED',1799139235033,X'5B2272656A6563746564222C302C223933353038373264373132613132376334393464376463333565343662306263222C223230636439333861326561363466363132623335323362633932313931333063222C226566326431323764653337623934326261616430363134356535346230633631225D',1799139235033,-4952739235033);
INSERT INTO "acemq_idempotency" VALUES('pay:parked','REFUSED',1799139235040,X'5B227061726B6564222C302C223933353038373264373132613132376334393464376463333565343662306263222C226262653764336432653332386531663662666461393230613236386232313664222C226566326431323764653337623934326261616430363134356535346230633631225D',1799139235040,-4952739235040);
INSERT INTO "acemq_idempotency" VALUES('pay:failed','REFUSED',1799139235043,X'5B22657868617573746564222C302C223933353038373264373132613132376334393464376463333565343662306263222C223564323861393066343439386138313436316566626166366636323861313964222C226566326431323764653337623934326261616430363134356535346230633631225D',1799139235043,-4952739235043);
INSERT INTO "acemq_idempotency" VALUES('acemq: claims by stream alone','CONFIRMED',0,NULL,4953344035028,9007199254740992);
INSERT INTO "acemq_idempotency" VALUES('audit read by search/note:entry-1','CONFIRMED',1799139235075,NULL,1799139235075,4952739235075);
INSERT INTO "acemq_idempotency" VALUES('audit:entry-1','CONFIRMED',-1799139235075,NULL,1799139235075,4952739235075);
INSERT INTO "acemq_idempotency" VALUES('audit read by search/note:entry-2','CONFIRMED',1799139235079,NULL,1799139235079,4952739235079);
INSERT INTO "acemq_idempotency" VALUES('audit:entry-2','CONFIRMED',-1799139235079,NULL,1799139235080,4952739235080);
INSERT INTO "acemq_idempotency" VALUES('accounts:faa194f0-cc74-45ba-ac41-45c2d6bf6283','CONFIRMED',1799139235180,NULL,1799139235180,4952739235180);
INSERT INTO "acemq_idempotency" VALUES('hops.a:h-1','CONFIRMED',1799139235371,NULL,1799139235371,4952739235371);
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
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-1238-7fd2-b1a2-7422cba1bc13',127654537,1,1,'vm:12171:4a82e3cd',1799139234402312,1799139234413305,'retried','transient','ConnectionError','the carrier is away','  Traceback (most recent call last):
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away',1799139234413305);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-1238-7fd2-b1a2-7422cba1bc13',127654538,2,1,'vm:12171:4a82e3cd',1799139234424987,1799139234429195,'dead','transient','ConnectionError','the carrier is away','  Traceback (most recent call last):
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away',NULL);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-12ab-7900-85b1-32233fe8ca7f',127654537,1,1,'vm:12171:d8c080d9',1799139234485085,1799139234606436,'dead','transient','ConnectionError','the carrier is away; a requeue does not repeat the failed step ''ship'', as the code has gone on since. If that work is still needed, requeue with --repeat-step ship, or in Python with repeat_step=''ship''','  Traceback (most recent call last):
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 49, in fulfil
      await job.step("ship", self.do, "ship", retry=TWICE)
    File "/tmp/acemq-74db69c8/acemq/jobs/context.py", line 274, in step
      return await self._run.steps.run(name, partial(call, *args, **kwargs), retry)
             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-74db69c8/acemq/jobs/worker/workflow/workflow.py", line 54, in run
      return (await self._guarded(step, partial(self._step, step))).unwrap()
             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-74db69c8/acemq/jobs/worker/workflow/steps.py", line 74, in unwrap
      raise self.error
    File "/tmp/acemq-74db69c8/acemq/jobs/worker/workflow/steps.py", line 309, in _call
      returned = await returned
                 ^^^^^^^^^^^^^^
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away',NULL);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-1355-7125-84fb-df51ccf6e3c1',127654538,1,1,'vm:12171:a6a38c34',1799139234659260,1799139234677710,'dead','cancelled','compensated: FatalError','step ''book'' failed: no courier','  Traceback (most recent call last):
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 66, in refuse
      raise FatalError("no courier")
  acemq.errors.FatalError: no courier',NULL);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-1358-7e82-a642-27ee12ab0a62',127654538,1,1,'vm:12171:a6a38c34',1799139234659260,1799139234677710,'dead','fatal','unresolved: FatalError','''reserve'' could not be undone: the bank refuses (the saga ended with FatalError: step ''book'' failed: no courier)','  Traceback (most recent call last):
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 63, in undo
      await self.do(undoing)
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  acemq.errors.FatalError: the bank refuses',NULL);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-13a3-73c0-a49f-334f1e4c4f21',127654538,1,0,'vm:12171:e359db79',1799139234738732,1799139234816726,'snoozed',NULL,NULL,'waits for signal ''a''; waits for signal ''b''',NULL,2114758434816726);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-13a6-7cef-b7dd-f4c011162f9d',127654538,1,0,'vm:12171:e359db79',1799139234738732,1799139234825033,'snoozed',NULL,NULL,'step ''flow'' waits for signal ''a''; waits for signal ''b''',NULL,2114758434825033);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-13a3-73c0-a49f-334f1e4c4f21',127654539,1,0,'vm:12171:e1ea54ae',1799139234875566,1799139234907535,'snoozed',NULL,NULL,'waits for signal ''a''',NULL,2114758434907535);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-13a6-7cef-b7dd-f4c011162f9d',127654539,1,0,'vm:12171:e1ea54ae',1799139234875566,1799139234911547,'snoozed',NULL,NULL,'step ''flow'' waits for signal ''a''',NULL,2114758434911547);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-1597-7954-ae57-05bfdab56d7e',127654540,1,0,'vm:12171:bc131077',1799139235238105,1799139235265619,'snoozed',NULL,NULL,'step ''refuse'' waits for signal ''go''',NULL,2114758435265619);
INSERT INTO "acemq_job_attempts" VALUES('01a2e50e-158c-7e18-a418-5d2b10b43375',127654540,1,0,'vm:12171:bc131077',1799139235238105,1799139235269787,'snoozed',NULL,NULL,'waits for signal ''go''',NULL,2114758435269787);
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
INSERT INTO "acemq_job_audit" VALUES('01799139234466679790-4dca05ccb739a3',1799139234464782,'code','code',NULL,'limit','words',NULL,1,0,NULL,'1000 per 60 s');
INSERT INTO "acemq_job_audit" VALUES('01799139234968097216-6a99b04c3f578b',1799139234968110,'code','code',NULL,'cap_groups','groups',NULL,1,0,NULL,'1');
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
INSERT INTO "acemq_job_dedupe_keys" VALUES('echo','key','01a2e50e-1293-73de-ba0a-02ef276ab075',0,NULL);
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
INSERT INTO "acemq_job_locks" VALUES('account','01a2e50e-1296-704d-ba1e-10bfd64ec3c9');
CREATE TABLE acemq_job_maintenance (
	name TEXT NOT NULL, 
	worker TEXT NOT NULL, 
	lease_until BIGINT NOT NULL, 
	PRIMARY KEY (name)
);
INSERT INTO "acemq_job_maintenance" VALUES('retention','vm:12171:d8c080d9',1799139714634216);
CREATE TABLE acemq_job_meta (
	name TEXT NOT NULL, 
	value TEXT NOT NULL, 
	PRIMARY KEY (name)
);
INSERT INTO "acemq_job_meta" VALUES('installation','16b11bd6-92f1-4f99-afab-0e49173bc45e');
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
INSERT INTO "acemq_job_results" VALUES('01a2e50e-11ff-784d-ba41-1ce6e6c607e4','echo','{"result":"Zoë €"}','application/json',4952825634240727);
INSERT INTO "acemq_job_results" VALUES('01a2e50e-1236-7144-b188-4939beb3cf75','echo','{"result":"done"}','application/json',1799225634392644);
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
INSERT INTO "acemq_job_series" VALUES(82545653,'results','echo','succeeded',11,1,0,0);
INSERT INTO "acemq_job_series" VALUES(29985653,'words','echo','succeeded',9,1,7238,7238);
INSERT INTO "acemq_job_series" VALUES(29985653,'payments','pay','retried',10,1,10993,10993);
INSERT INTO "acemq_job_series" VALUES(29985653,'payments','pay','dead',10,1,4208,4208);
INSERT INTO "acemq_job_series" VALUES(29985653,'fulfilments','fulfil','dead',4,1,121351,121351);
INSERT INTO "acemq_job_series" VALUES(29985653,'sagas','saga.place','dead',1,2,36900,18450);
INSERT INTO "acemq_job_series" VALUES(29985653,'waiting','order','snoozed',8,1,77994,77994);
INSERT INTO "acemq_job_series" VALUES(29985653,'waiting','saga.order','snoozed',8,1,86301,86301);
INSERT INTO "acemq_job_series" VALUES(29985653,'waiting','order','snoozed',4,1,31969,31969);
INSERT INTO "acemq_job_series" VALUES(29985653,'waiting','saga.order','snoozed',4,1,35981,35981);
INSERT INTO "acemq_job_series" VALUES(29985653,'bookings','saga.pay','snoozed',8,1,27514,27514);
INSERT INTO "acemq_job_series" VALUES(29985653,'bookings','flow','snoozed',8,1,31682,31682);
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
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-1238-7fd2-b1a2-7422cba1bc13','charge','{"result":"charge","stamp":"{\"at\":\"2027-01-05T08:53:54.407481Z\",\"position\":0}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-12ab-7900-85b1-32233fe8ca7f','charge','{"result":"charge","stamp":"{\"at\":\"2027-01-05T08:53:54.491263Z\",\"position\":0}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-12ab-7900-85b1-32233fe8ca7f','acemq.wait nap','{"since":"2027-01-05T08:53:54.494618Z","until":"2027-01-05T08:53:54.494618Z","version":1,"position":1}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-12ab-7900-85b1-32233fe8ca7f','acemq.waited nap','null','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-12ab-7900-85b1-32233fe8ca7f','acemq.notes 1','[{"number":1,"kind":"retry","name":"ship","data":{"payload":"{\"fence\":127654537,\"failed_at\":\"2027-01-05T08:53:54.497399Z\",\"until\":\"2027-01-05T08:53:54.497399Z\",\"is_timeout\":false,\"period\":null,\"overdue\":\"P0D\",\"text\":\"the carrier is away\"}","content_type":"application/json"},"error_type":"ConnectionError","stamp":{"at":"2027-01-05T08:53:54.497482Z","position":3}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-12ab-7900-85b1-32233fe8ca7f','acemq.notes 2','[{"number":2,"kind":"failed","name":"ship","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ConnectionError\\\",\\\"builtins:OSError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"the carrier is away\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"the carrier is away\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ConnectionError","stamp":{"at":"2027-01-05T08:53:54.499068Z","position":4},"shows_text":true},{"number":3,"kind":"called","name":"alert","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-12ab-7900-85b1-32233fe8ca7f','alert','{"result":"alert","stamp":"{\"at\":\"2027-01-05T08:53:54.600931Z\",\"position\":5}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-1355-7125-84fb-df51ccf6e3c1','acemq.notes 1','[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"reserve\",\"book\"]","content_type":"application/json"}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-1358-7e82-a642-27ee12ab0a62','acemq.notes 1','[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"reserve\",\"book\"]","content_type":"application/json"}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-1355-7125-84fb-df51ccf6e3c1','1. done reserve (attempt 1)','{"result":null,"stamp":"{\"at\":\"2027-01-05T08:53:54.667101Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-1358-7e82-a642-27ee12ab0a62','1. done reserve (attempt 1)','{"result":null,"stamp":"{\"at\":\"2027-01-05T08:53:54.667702Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-1355-7125-84fb-df51ccf6e3c1','2. failed book (attempt 1)','{"result":{"error_type":"FatalError","text":"step ''book'' failed: no courier","fault":"dc4d41e1b7eb5cb6"},"stamp":"{\"at\":\"2027-01-05T08:53:54.669400Z\",\"position\":2}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-1358-7e82-a642-27ee12ab0a62','2. failed book (attempt 1)','{"result":{"error_type":"FatalError","text":"step ''book'' failed: no courier","fault":"dc4d41e1b7eb5cb6"},"stamp":"{\"at\":\"2027-01-05T08:53:54.669981Z\",\"position\":2}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-1355-7125-84fb-df51ccf6e3c1','3. undone reserve (attempt 1)','{"result":null,"stamp":"{\"at\":\"2027-01-05T08:53:54.672113Z\",\"position\":3}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-1358-7e82-a642-27ee12ab0a62','3. unresolved reserve (attempt 1)','{"result":{"error_type":"FatalError","text":"the bank refuses","fault":"0be016a3a66210fd","after":"0"},"stamp":"{\"at\":\"2027-01-05T08:53:54.672464Z\",\"position\":3}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a3-73c0-a49f-334f1e4c4f21','charge','{"result":"charge","stamp":"{\"at\":\"2027-01-05T08:53:54.744871Z\",\"position\":0}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a6-7cef-b7dd-f4c011162f9d','acemq.notes 1','[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"charge\",\"flow\"]","content_type":"application/json"}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a3-73c0-a49f-334f1e4c4f21','acemq.notes 1','[{"number":1,"kind":"excused","name":"inner","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a6-7cef-b7dd-f4c011162f9d','1. done charge (attempt 1)','{"result":"charge","stamp":"{\"at\":\"2027-01-05T08:53:54.749662Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a3-73c0-a49f-334f1e4c4f21','inner','{"result":"inner","stamp":"{\"at\":\"2027-01-05T08:53:54.751377Z\",\"position\":2}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a3-73c0-a49f-334f1e4c4f21','outer','{"result":"inner","stamp":"{\"at\":\"2027-01-05T08:53:54.757467Z\",\"position\":3}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a6-7cef-b7dd-f4c011162f9d','acemq.notes 2','[{"number":2,"kind":"excused","name":"inner","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a3-73c0-a49f-334f1e4c4f21','acemq.notes 2','[{"number":2,"kind":"failed","name":"caught","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ValueError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"invalid literal for int() with base 10: ''wrong''\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"invalid literal for int() with base 10: ''wrong''\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ValueError","stamp":{"at":"2027-01-05T08:53:54.762498Z","position":4},"shows_text":true},{"number":3,"kind":"called","name":"acemq.wait never","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a6-7cef-b7dd-f4c011162f9d','inner','{"result":"inner","stamp":"{\"at\":\"2027-01-05T08:53:54.762940Z\",\"position\":3}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a3-73c0-a49f-334f1e4c4f21','acemq.wait never','{"since":"2027-01-05T08:53:54.764678Z","until":"2027-01-05T08:53:54.764678Z","type":"str","schema":{"type":"string"},"version":1,"position":5}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a6-7cef-b7dd-f4c011162f9d','outer','{"result":"inner","stamp":"{\"at\":\"2027-01-05T08:53:54.766474Z\",\"position\":4}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a3-73c0-a49f-334f1e4c4f21','acemq.signal never
1','','timeout');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a3-73c0-a49f-334f1e4c4f21','acemq.receipt never
1','{"at":"2027-01-05T08:53:54.772296Z","position":1,"id":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a6-7cef-b7dd-f4c011162f9d','acemq.notes 3','[{"number":3,"kind":"failed","name":"caught","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ValueError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"invalid literal for int() with base 10: ''wrong''\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"invalid literal for int() with base 10: ''wrong''\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ValueError","saga_step":"flow","stamp":{"at":"2027-01-05T08:53:54.775384Z","position":5},"shows_text":true},{"number":4,"kind":"called","name":"acemq.wait never","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a3-73c0-a49f-334f1e4c4f21','acemq.notes 4','[{"number":4,"kind":"seen","name":"acemq.wait never","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited never"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a6-7cef-b7dd-f4c011162f9d','acemq.wait never','{"since":"2027-01-05T08:53:54.781238Z","until":"2027-01-05T08:53:54.781238Z","type":"str","schema":{"type":"string"},"saga_step":"flow","version":1,"position":6}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a3-73c0-a49f-334f1e4c4f21','acemq.waited never','1','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a6-7cef-b7dd-f4c011162f9d','acemq.signal never
1','','timeout');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a6-7cef-b7dd-f4c011162f9d','acemq.receipt never
1','{"at":"2027-01-05T08:53:54.787616Z","position":1,"id":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a3-73c0-a49f-334f1e4c4f21','acemq.wait nap','{"since":"2027-01-05T08:53:54.788192Z","until":"2027-01-05T08:53:54.788192Z","version":1,"position":10}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a6-7cef-b7dd-f4c011162f9d','acemq.notes 5','[{"number":5,"kind":"seen","name":"acemq.wait never","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited never","saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a3-73c0-a49f-334f1e4c4f21','acemq.notes 5','[{"number":5,"kind":"called","name":"ask a","data":{"payload":"","content_type":""}},{"number":6,"kind":"called","name":"ask b","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a6-7cef-b7dd-f4c011162f9d','acemq.waited never','1','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a3-73c0-a49f-334f1e4c4f21','acemq.waited nap','null','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a6-7cef-b7dd-f4c011162f9d','acemq.wait nap','{"since":"2027-01-05T08:53:54.796459Z","until":"2027-01-05T08:53:54.796459Z","saga_step":"flow","version":1,"position":11}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a3-73c0-a49f-334f1e4c4f21','ask a','{"result":"ask a","stamp":"{\"at\":\"2027-01-05T08:53:54.796783Z\",\"position\":13}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a3-73c0-a49f-334f1e4c4f21','ask b','{"result":"ask b","stamp":"{\"at\":\"2027-01-05T08:53:54.796856Z\",\"position\":13}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a6-7cef-b7dd-f4c011162f9d','acemq.notes 6','[{"number":6,"kind":"called","name":"ask a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":7,"kind":"called","name":"ask b","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a3-73c0-a49f-334f1e4c4f21','acemq.notes 7','[{"number":7,"kind":"seen","name":"ask a","data":{"payload":"","content_type":""}},{"number":8,"kind":"called","name":"acemq.wait a","data":{"payload":"","content_type":""}},{"number":9,"kind":"seen","name":"ask b","data":{"payload":"","content_type":""}},{"number":10,"kind":"called","name":"acemq.wait b","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a6-7cef-b7dd-f4c011162f9d','acemq.waited nap','null','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a3-73c0-a49f-334f1e4c4f21','acemq.wait a','{"since":"2027-01-05T08:53:54.806835Z","until":null,"type":"str","schema":{"type":"string"},"version":1,"position":16}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a3-73c0-a49f-334f1e4c4f21','acemq.wait b','{"since":"2027-01-05T08:53:54.806835Z","until":null,"type":"str","schema":{"type":"string"},"version":1,"position":16}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a6-7cef-b7dd-f4c011162f9d','ask a','{"result":"ask a","stamp":"{\"at\":\"2027-01-05T08:53:54.807266Z\",\"position\":14}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a6-7cef-b7dd-f4c011162f9d','ask b','{"result":"ask b","stamp":"{\"at\":\"2027-01-05T08:53:54.807337Z\",\"position\":14}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a6-7cef-b7dd-f4c011162f9d','acemq.notes 8','[{"number":8,"kind":"seen","name":"ask a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":9,"kind":"called","name":"acemq.wait a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":10,"kind":"seen","name":"ask b","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":11,"kind":"called","name":"acemq.wait b","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a6-7cef-b7dd-f4c011162f9d','acemq.wait a','{"since":"2027-01-05T08:53:54.810843Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":"flow","version":1,"position":17}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a6-7cef-b7dd-f4c011162f9d','acemq.wait b','{"since":"2027-01-05T08:53:54.810843Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":"flow","version":1,"position":17}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a3-73c0-a49f-334f1e4c4f21','acemq.signal early
1','{"result":"got early"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a3-73c0-a49f-334f1e4c4f21','acemq.receipt early
1','{"at":"2027-01-05T08:53:54.854564Z","position":2,"id":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a3-73c0-a49f-334f1e4c4f21','acemq.signal b
1','{"result":"got b"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a3-73c0-a49f-334f1e4c4f21','acemq.receipt b
1','{"at":"2027-01-05T08:53:54.860653Z","position":3,"id":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a6-7cef-b7dd-f4c011162f9d','acemq.signal early
1','{"result":"got early"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a6-7cef-b7dd-f4c011162f9d','acemq.receipt early
1','{"at":"2027-01-05T08:53:54.862421Z","position":2,"id":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a6-7cef-b7dd-f4c011162f9d','acemq.signal b
1','{"result":"got b"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a6-7cef-b7dd-f4c011162f9d','acemq.receipt b
1','{"at":"2027-01-05T08:53:54.869062Z","position":3,"id":null}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a3-73c0-a49f-334f1e4c4f21','acemq.notes 11','[{"number":11,"kind":"seen","name":"acemq.wait b","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited b"},{"number":12,"kind":"called","name":"got b","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a3-73c0-a49f-334f1e4c4f21','acemq.waited b','1','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a6-7cef-b7dd-f4c011162f9d','acemq.notes 12','[{"number":12,"kind":"seen","name":"acemq.wait b","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited b","saga_step":"flow"},{"number":13,"kind":"called","name":"got b","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a3-73c0-a49f-334f1e4c4f21','got b','{"result":"got b","stamp":"{\"at\":\"2027-01-05T08:53:54.898032Z\",\"position\":24}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a6-7cef-b7dd-f4c011162f9d','acemq.waited b','1','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a6-7cef-b7dd-f4c011162f9d','got b','{"result":"got b","stamp":"{\"at\":\"2027-01-05T08:53:54.900876Z\",\"position\":25}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a3-73c0-a49f-334f1e4c4f21','acemq.notes 13','[{"number":13,"kind":"seen","name":"got b","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-13a6-7cef-b7dd-f4c011162f9d','acemq.notes 14','[{"number":14,"kind":"seen","name":"got b","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-158c-7e18-a418-5d2b10b43375','acemq.notes 1','[{"number":1,"kind":"called","name":"a","data":{"payload":"","content_type":""}},{"number":2,"kind":"called","name":"b","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-1597-7954-ae57-05bfdab56d7e','acemq.notes 1','[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"1\",\"refuse\"]","content_type":"application/json"}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-158c-7e18-a418-5d2b10b43375','b','{"result":"b","stamp":"{\"at\":\"2027-01-05T08:53:55.253473Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-1597-7954-ae57-05bfdab56d7e','1. done 1 (attempt 1)','{"result":"1","stamp":"{\"at\":\"2027-01-05T08:53:55.256235Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-158c-7e18-a418-5d2b10b43375','a','{"result":"a","stamp":"{\"at\":\"2027-01-05T08:53:55.256293Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-158c-7e18-a418-5d2b10b43375','acemq.notes 3','[{"number":3,"kind":"seen","name":"b","data":{"payload":"","content_type":""}},{"number":4,"kind":"seen","name":"a","data":{"payload":"","content_type":""}},{"number":5,"kind":"called","name":"acemq.wait go","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-1597-7954-ae57-05bfdab56d7e','acemq.wait go','{"since":"2027-01-05T08:53:55.258172Z","until":null,"type":"None","schema":{"type":"null"},"saga_step":"refuse","version":1,"position":2}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2e50e-158c-7e18-a418-5d2b10b43375','acemq.wait go','{"since":"2027-01-05T08:53:55.259234Z","until":null,"type":"None","schema":{"type":"null"},"version":1,"position":4}','application/json');
CREATE TABLE acemq_job_subqueues (
	queue TEXT NOT NULL, 
	task TEXT NOT NULL, 
	node TEXT NOT NULL, 
	rank_key SMALLINT NOT NULL, 
	nonce BIGINT NOT NULL, 
	PRIMARY KEY (queue, task, node, rank_key, nonce)
);
INSERT INTO "acemq_job_subqueues" VALUES('words','echo','',0,5800694293651748212);
INSERT INTO "acemq_job_subqueues" VALUES('fulfilments','fulfil','',0,-1799139234632746);
INSERT INTO "acemq_job_subqueues" VALUES('payments','pay','',0,-1799139234632746);
INSERT INTO "acemq_job_subqueues" VALUES('results','echo','',0,-1799139234632746);
INSERT INTO "acemq_job_subqueues" VALUES('sagas','saga.place','',0,2617246871072635443);
INSERT INTO "acemq_job_subqueues" VALUES('waiting','order','',0,1650695444978140026);
INSERT INTO "acemq_job_subqueues" VALUES('waiting','saga.order','',0,6632354070279650335);
INSERT INTO "acemq_job_subqueues" VALUES('groups','echo','',0,5180722327733169688);
INSERT INTO "acemq_job_subqueues" VALUES('bookings','flow','',0,8512930497322157505);
INSERT INTO "acemq_job_subqueues" VALUES('bookings','saga.pay','',0,6353239790628127532);
INSERT INTO "acemq_job_subqueues" VALUES('confirmations','confirm','',0,137393240182497598);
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
INSERT INTO "acemq_job_ticks" VALUES('yearly','cluster',1799139234368513);
CREATE TABLE acemq_job_waits (
	job_id TEXT NOT NULL, 
	parent TEXT NOT NULL, 
	failed SMALLINT NOT NULL, 
	PRIMARY KEY (job_id, parent)
);
INSERT INTO "acemq_job_waits" VALUES('01a2e50e-129b-72eb-83f2-e3c3e5947600','01a2e50e-129a-76a7-9699-9df9f3aa19de',0);
INSERT INTO "acemq_job_waits" VALUES('01a2e50e-129b-72eb-83f2-e3c3e5947600','01a2e50e-1293-73de-ba0a-02ef276ab075',0);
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
INSERT INTO "acemq_jobs" VALUES('01a2e50e-1224-70a5-b42c-5f5e9ccdb9c6','words','echo','',0,4952825634240727,4952739234240727,4952825634240727,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,4952825634240727,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"never"}','application/json',NULL,1,0,1,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-1293-73de-ba0a-02ef276ab075','words','echo','',0,1799139234451400,1799139234451400,1799139234451400,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139234451400,NULL,'key',0,NULL,NULL,NULL,1,NULL,NULL,'{"word":"once"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-1296-704d-ba1e-10bfd64ec3c9','words','echo','',0,1799139234454180,1799139234454180,1799139234454180,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139234454180,NULL,NULL,NULL,'account',NULL,NULL,NULL,NULL,NULL,'{"word":"first"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-129a-76a7-9699-9df9f3aa19de','words','echo','',0,1799139234458561,1799139234458561,1799139234458561,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139234458561,NULL,NULL,NULL,'account',NULL,NULL,1,NULL,NULL,'{"word":"second"}','application/json',NULL,1,-1,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-129b-72eb-83f2-e3c3e5947600','words','echo','',0,1799139234460613,1799139234460613,1799139234460613,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139234460613,NULL,NULL,NULL,NULL,'["01a2e50e-129a-76a7-9699-9df9f3aa19de","01a2e50e-1293-73de-ba0a-02ef276ab075"]',0,NULL,NULL,NULL,'{"word":"last"}','application/json',NULL,1,-2,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-13a3-73c0-a49f-334f1e4c4f21','waiting','order','',0,2114758434907535,1799139234724123,2114758434907535,127654539,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139234724123,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"charge"}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-13a6-7cef-b7dd-f4c011162f9d','waiting','saga.order','',0,2114758434911547,1799139234726991,2114758434911547,127654539,0,0,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139234726991,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"charge"}','application/json','{"acemq-saga":"1"}',1,0,4,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-1485-7bc5-92a2-7da2ece3b005','groups','echo','',0,1799139234950315,1799139234950315,1799139234950315,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139234950315,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"a"}','application/json','{"acemq-group":"a"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-1491-7bf1-8845-2530337029ec','groups','echo','',0,1799139234962022,1799139234962022,1799139234962022,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139234962022,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"a"}','application/json','{"acemq-group":"a"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-1493-7778-b260-7d80836b7acb','groups','echo','',0,1799139234963654,1799139234963654,1799139234963654,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139234963654,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"a"}','application/json','{"acemq-group":"a"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-1494-7d29-bbbc-4a7d344495c3','groups','echo','',0,1799139234965205,1799139234965205,1799139234965205,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139234965205,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"b"}','application/json','{"acemq-group":"b"}',1,0,0,NULL,NULL,320532805010673524);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-158c-7e18-a418-5d2b10b43375','bookings','flow','',0,2114758435269787,1799139235213048,2114758435269787,127654540,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139235213048,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"flow"}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-1597-7954-ae57-05bfdab56d7e','bookings','saga.pay','',0,2114758435265619,1799139235223856,2114758435265619,127654540,0,0,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139235223856,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"saga"}','application/json','{"acemq-saga":"1"}',1,0,4,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2e50e-1b8d-7a0e-b49f-822d94b0c52b','confirmations','confirm','',0,1799139236758991,1799139236758991,1799139236758991,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139236758991,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"name":"confirmation"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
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
INSERT INTO "acemq_jobs_dead" VALUES('01a2e50e-1238-7fd2-b1a2-7422cba1bc13','payments','pay','',0,1799139234413305,1799139234361390,1799139234361390,127654538,2,0,'vm:12171:4a82e3cd',1799139234424987,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,'transient','the carrier is away',NULL,NULL,1799139234361390,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,1799139234429195,'transient','ConnectionError','the carrier is away','  Traceback (most recent call last):
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away','30a9d5514661b118',0,NULL,NULL);
INSERT INTO "acemq_jobs_dead" VALUES('01a2e50e-12ab-7900-85b1-32233fe8ca7f','fulfilments','fulfil','',0,1799139234475706,1799139234475706,1799139234475706,127654537,1,0,'vm:12171:d8c080d9',1799139234485085,NULL,NULL,NULL,NULL,1,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139234475706,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,1799139234606436,'transient','ConnectionError','the carrier is away; a requeue does not repeat the failed step ''ship'', as the code has gone on since. If that work is still needed, requeue with --repeat-step ship, or in Python with repeat_step=''ship''','  Traceback (most recent call last):
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 49, in fulfil
      await job.step("ship", self.do, "ship", retry=TWICE)
    File "/tmp/acemq-74db69c8/acemq/jobs/context.py", line 274, in step
      return await self._run.steps.run(name, partial(call, *args, **kwargs), retry)
             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-74db69c8/acemq/jobs/worker/workflow/workflow.py", line 54, in run
      return (await self._guarded(step, partial(self._step, step))).unwrap()
             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
    File "/tmp/acemq-74db69c8/acemq/jobs/worker/workflow/steps.py", line 74, in unwrap
      raise self.error
    File "/tmp/acemq-74db69c8/acemq/jobs/worker/workflow/steps.py", line 309, in _call
      returned = await returned
                 ^^^^^^^^^^^^^^
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away','f3286239dd3e7be2',0,NULL,NULL);
INSERT INTO "acemq_jobs_dead" VALUES('01a2e50e-1355-7125-84fb-df51ccf6e3c1','sagas','saga.place','',0,1799139234645249,1799139234645249,1799139234645249,127654538,1,0,'vm:12171:a6a38c34',1799139234659260,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139234645249,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"release"}','application/json','{"acemq-saga":"1"}',1,1799139234677710,'cancelled','compensated: FatalError','step ''book'' failed: no courier','  Traceback (most recent call last):
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 66, in refuse
      raise FatalError("no courier")
  acemq.errors.FatalError: no courier','dc4d41e1b7eb5cb6',0,NULL,NULL);
INSERT INTO "acemq_jobs_dead" VALUES('01a2e50e-1358-7e82-a642-27ee12ab0a62','sagas','saga.place','',0,1799139234649095,1799139234649095,1799139234649095,127654538,1,0,'vm:12171:a6a38c34',1799139234659260,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139234649095,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"refund"}','application/json','{"acemq-saga":"1"}',1,1799139234677710,'fatal','unresolved: FatalError','''reserve'' could not be undone: the bank refuses (the saga ended with FatalError: step ''book'' failed: no courier)','  Traceback (most recent call last):
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 63, in undo
      await self.do(undoing)
    File "/tmp/acemq-74db69c8/tests/stored/programs/jobs.py", line 37, in do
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
INSERT INTO "acemq_jobs_done" VALUES('01a2e50e-11ff-784d-ba41-1ce6e6c607e4','results','echo','',0,4952739234240727,4952739234240727,4952739234240727,1,1,0,'vm:12171:6d5bcb2d',4952739234240727,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,4952739234240727,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"Zoë €"}','application/json',NULL,1,4952739234240727,0,'succeeded',NULL);
INSERT INTO "acemq_jobs_done" VALUES('01a2e50e-1236-7144-b188-4939beb3cf75','words','echo','',0,1799139234358256,1799139234358256,1799139234358256,127654537,1,0,'vm:12171:fa14a475',1799139234385406,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139234358256,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"done"}','application/json',NULL,1,1799139234392644,7238,'succeeded',NULL);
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
INSERT INTO "acemq_message" VALUES(1,1,0,0,1799139233983677,0,NULL,1799139233983677,NULL,'events','order.placed','{"x-acemq-id":"o-1","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"o-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139233983,"x-acemq-origin":"acemq@vm","client":"Zo\u00eb \u20ac \ud83d\ude00","number":1}','{"type":"application/json","ordering_key":"f\u00fcr"}',X'AC010022626F756E6422');
INSERT INTO "acemq_message" VALUES(2,1,0,0,1799139233990512,0,NULL,1799139233990512,NULL,'','orders','{"x-acemq-id":"o-large","x-acemq-type":"orders","x-acemq-version":1,"x-acemq-correlation":"o-large","x-acemq-attempt":1,"x-acemq-first-seen":1799139233984,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC010163333464633966322D393938312D343036662D396232362D313135343163626163613139');
INSERT INTO "acemq_message" VALUES(3,4,0,0,1799139233991352,0,NULL,1799139233991352,NULL,'','urgent','{"x-acemq-id":"96756d3c-febe-44e0-ae1c-e6edfa4f5934","x-acemq-type":"urgent","x-acemq-version":1,"x-acemq-correlation":"96756d3c-febe-44e0-ae1c-e6edfa4f5934","x-acemq-attempt":1,"x-acemq-first-seen":1799139233991,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC0100226E6F726D616C22');
INSERT INTO "acemq_message" VALUES(4,3,0,0,1799139233992006,0,NULL,1799139233992006,NULL,'','urgent.high','{"x-acemq-id":"c051376c-c828-4636-93fb-fee012836536","x-acemq-type":"urgent","x-acemq-version":1,"x-acemq-correlation":"c051376c-c828-4636-93fb-fee012836536","x-acemq-attempt":1,"x-acemq-first-seen":1799139233991,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC0100226869676822');
INSERT INTO "acemq_message" VALUES(5,5,2,0,1799139234992925,0,NULL,1799139233992925,NULL,'','later','{"x-acemq-id":"9bf179b7-d6ad-4175-91ba-3fa45eaf1134","x-acemq-type":"later","x-acemq-version":1,"x-acemq-correlation":"9bf179b7-d6ad-4175-91ba-3fa45eaf1134","x-acemq-attempt":1,"x-acemq-first-seen":1799139234992,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC01002264756522');
INSERT INTO "acemq_message" VALUES(6,5,2,0,4952739233994099,0,NULL,1799139233994099,NULL,'','later','{"x-acemq-id":"d4bb23b7-a7e8-4605-a421-6f84d3730e11","x-acemq-type":"later","x-acemq-version":1,"x-acemq-correlation":"d4bb23b7-a7e8-4605-a421-6f84d3730e11","x-acemq-attempt":1,"x-acemq-first-seen":4952739233993,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC0100226E6576657222');
INSERT INTO "acemq_message" VALUES(8,6,2,0,1799139235025061,1,NULL,1799139234012038,NULL,'','failing','{"x-acemq-id":"aae35628-8472-4892-bca4-a8879a07c640","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"aae35628-8472-4892-bca4-a8879a07c640","x-acemq-attempt":2,"x-acemq-first-seen":1799139234011,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'227265747269656422');
INSERT INTO "acemq_message" VALUES(11,7,0,0,1799139234025795,0,NULL,1799139234025795,NULL,'','failing.dlq','{"x-acemq-id":"89504e70-dce7-437a-954c-227ad10a00d2","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"89504e70-dce7-437a-954c-227ad10a00d2","x-acemq-attempt":1,"x-acemq-first-seen":1799139234012,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no such customer","x-acemq-failed-queue":"failing","x-acemq-failed-at":1799139234024,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm"}','{"type":"application/json"}',X'2272656A656374656422');
INSERT INTO "acemq_message" VALUES(12,8,0,0,1799139234025795,0,NULL,1799139234025795,NULL,'','failing.parked','{"x-acemq-id":"d221c3d8-9638-46e6-89cc-9d0f45a83819","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"d221c3d8-9638-46e6-89cc-9d0f45a83819","x-acemq-attempt":1,"x-acemq-first-seen":1799139234012,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: look at it","x-acemq-failed-queue":"failing","x-acemq-failed-at":1799139234024,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm"}','{"type":"application/json"}',X'227061726B656422');
INSERT INTO "acemq_message" VALUES(13,9,0,0,1799139234053283,0,NULL,1799139234053283,NULL,'','ledger.0','{"x-acemq-id":"d2ce032c-8bc1-4758-a6a9-86f2d46ed882","x-acemq-type":"ledger.0","x-acemq-version":1,"x-acemq-correlation":"d2ce032c-8bc1-4758-a6a9-86f2d46ed882","x-acemq-attempt":1,"x-acemq-first-seen":1799139234051,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"rgEBa441xTl75QadvTErZelIxy7jyo9TqiGggmuedjsq5HljD18OKy+Q+9t3qvUOhQ==","x-acemq-mandatory":true}','{"type":"application/vnd.acemq.encrypted"}',X'AE01016BEBEE3E14D33E81B0AD1B67D8AE684CCA285481A5E011D5BBA409F3DA10');
INSERT INTO "acemq_message" VALUES(14,9,0,0,1799139234054689,0,NULL,1799139234054689,NULL,'','ledger.0','{"x-acemq-id":"ed4e1ad7-a8bf-443d-8292-d93947d6b90e","x-acemq-type":"ledger.0","x-acemq-version":1,"x-acemq-correlation":"ed4e1ad7-a8bf-443d-8292-d93947d6b90e","x-acemq-attempt":1,"x-acemq-first-seen":1799139234054,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"rgEBawNjMdENq3TcenB5XY1obxf4ajfmiHyMRvM6ej7PGKJxNewDDmYcUMVUMUmbTg==","x-acemq-mandatory":true}','{"type":"application/vnd.acemq.encrypted"}',X'AE01016B542D2100E5D34388BFD83A6C7B73445A3B5DA5A7594EB5029E79E114AF');
INSERT INTO "acemq_message" VALUES(16,11,0,0,1799139234072722,0,NULL,1799139234072722,NULL,'','sums.b','{"x-acemq-id":"0180f292-1a5f-4395-851c-c301c28df0ff","x-acemq-type":"sums","x-acemq-version":1,"x-acemq-correlation":"0180f292-1a5f-4395-851c-c301c28df0ff","x-acemq-attempt":1,"x-acemq-first-seen":1799139234068,"x-acemq-origin":"acemq@vm","x-acemq-route":"a,b","x-acemq-route-position":1,"x-acemq-route-id":"e1765681-32c3-4bb6-a6dc-3485abf1fb71"}','{"type":"application/json"}',X'32');
INSERT INTO "acemq_message" VALUES(18,15,0,0,1799139234212192,0,NULL,1799139234212192,NULL,'secrets','any','{"x-acemq-id":"secret-1","x-acemq-type":"any","x-acemq-version":1,"x-acemq-correlation":"secret-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139234211,"x-acemq-origin":"acemq@vm"}','{"type":"application/vnd.acemq.encrypted"}',X'AE01016BF9017D92A48F87AD2E556BDECCED5C94945CFFF1ED36B4A60982D0327F037EFAD55FDB1A88AF');
INSERT INTO "acemq_message" VALUES(23,21,0,0,1799139235035269,0,NULL,1799139235035269,NULL,'','pay.dlq','{"x-acemq-id":"rejected","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no credit","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139235034,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}','{"type":"application/json"}',X'35');
INSERT INTO "acemq_message" VALUES(24,22,0,0,1799139235041592,0,NULL,1799139235041592,NULL,'','pay.parked','{"x-acemq-id":"parked","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: odd","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139235041,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}','{"type":"application/json"}',X'35');
INSERT INTO "acemq_message" VALUES(25,21,0,0,1799139235045719,0,NULL,1799139235045719,NULL,'','pay.dlq','{"x-acemq-id":"failed","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"exhausted 1 attempt: no reason given","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139235043,"x-acemq-failed-as":"exhausted","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}','{"type":"application/json"}',X'35');
CREATE TABLE acemq_meta (
  name TEXT PRIMARY KEY,
  value TEXT NOT NULL
) WITHOUT ROWID;
INSERT INTO "acemq_meta" VALUES('schema','1');
INSERT INTO "acemq_meta" VALUES('topology','5e7de935:26366179493');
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
INSERT INTO "acemq_outbox" VALUES(1,'r-0','ada','','records',X'30','application/json','{"x-acemq-id":"r-0","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-0","x-acemq-attempt":1,"x-acemq-first-seen":1799139235318}',1799139235319,0,NULL,NULL,NULL,416557789,1799139235333);
INSERT INTO "acemq_outbox" VALUES(2,'r-1','ada','','records',X'31','application/json','{"x-acemq-id":"r-1","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139235323}',1799139235323,0,NULL,NULL,NULL,0,NULL);
INSERT INTO "acemq_outbox" VALUES(3,'r-2','ada','','records',X'32','application/json','{"x-acemq-id":"r-2","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-2","x-acemq-attempt":1,"x-acemq-first-seen":1799139235324}',1799139235324,0,NULL,NULL,NULL,0,NULL);
INSERT INTO "acemq_outbox" VALUES(4,'1e9fc51c-23b1-4159-8bdb-da307994a3af',NULL,'','hops.b',X'38','application/json','{"x-acemq-id":"h-1","x-acemq-type":"hops","x-acemq-version":1,"x-acemq-correlation":"h-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139235358,"x-acemq-origin":"acemq@vm","x-acemq-route":"a,b","x-acemq-route-position":1,"x-acemq-route-id":"a415652e-9ebf-4686-b81e-d78aefb11751"}',1799139235372,0,NULL,NULL,NULL,0,NULL);
INSERT INTO "acemq_outbox" VALUES(5,'fd381ee1-54f9-43ee-92a9-8b92756f69d8','bob','','entries',X'22656E74727922','application/json','{"x-acemq-id":"fd381ee1-54f9-43ee-92a9-8b92756f69d8","x-acemq-type":"entries","x-acemq-version":1,"x-acemq-correlation":"fd381ee1-54f9-43ee-92a9-8b92756f69d8","x-acemq-attempt":1,"x-acemq-first-seen":1799139236748,"x-acemq-origin":"acemq@vm"}',1799139236748,0,NULL,NULL,NULL,0,NULL);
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
INSERT INTO "acemq_queue" VALUES(23,'accounts.0','{"ordered":true}');
INSERT INTO "acemq_queue" VALUES(24,'accounts.0.dlq','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(25,'accounts.0.parked','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(26,'records','{}');
INSERT INTO "acemq_queue" VALUES(27,'entries','{}');
INSERT INTO "acemq_queue" VALUES(28,'hops.a','{}');
INSERT INTO "acemq_queue" VALUES(29,'hops.b','{}');
INSERT INTO "acemq_queue" VALUES(30,'hops.a.dlq','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(31,'hops.a.parked','{"type":"classic"}');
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
INSERT INTO "acemq_stream_offsets" VALUES('search','audit',41,1799139235403);
CREATE INDEX acemq_message_ready ON acemq_message (queue_id, rank_key, seq) WHERE state = 0;
CREATE INDEX acemq_message_waiting ON acemq_message (queue_id, visible_at, seq) WHERE state <> 0;
CREATE INDEX acemq_message_expiry ON acemq_message (expires_at) WHERE expires_at IS NOT NULL;
CREATE INDEX acemq_idempotency_expiry ON acemq_idempotency (expires_at);
CREATE INDEX acemq_jobs_pending ON acemq_jobs (queue, task, node, rank_key, due_at, created_at, id) WHERE state = 0;
CREATE INDEX acemq_jobs_blocked ON acemq_jobs (lock_key, created_at, id) WHERE state < 0;
CREATE INDEX acemq_jobs_blocked_in ON acemq_jobs (queue, state, task) WHERE state < 0;
CREATE INDEX acemq_jobs_later ON acemq_jobs (queue, task, node, rank_key, due_at) WHERE state BETWEEN 0 AND 0 AND turn IS NOT NULL AND waiting > 0;
CREATE INDEX acemq_jobs_cancelled ON acemq_jobs (worker) WHERE cancel_at IS NOT NULL;
CREATE INDEX acemq_jobs_scheduled ON acemq_jobs (schedule, scope) WHERE schedule IS NOT NULL;
CREATE INDEX acemq_jobs_leased ON acemq_jobs (queue, task) WHERE state > 0;
CREATE INDEX acemq_jobs_turns ON acemq_jobs (queue, task, node, rank_key, turn, due_at, created_at, id) WHERE state BETWEEN 0 AND 0 AND turn IS NOT NULL AND waiting = 0;
CREATE INDEX acemq_jobs_done_queue_finished_at ON acemq_jobs_done (queue, finished_at, id);
CREATE INDEX acemq_jobs_done_task_finished_at ON acemq_jobs_done (task, finished_at, id);
CREATE INDEX acemq_jobs_done_finished_at ON acemq_jobs_done (finished_at, id);
CREATE INDEX acemq_jobs_dead_queue_dead_at ON acemq_jobs_dead (queue, dead_at, id);
CREATE INDEX acemq_jobs_dead_task_dead_at ON acemq_jobs_dead (task, dead_at, id);
CREATE INDEX acemq_jobs_dead_reason_dead_at ON acemq_jobs_dead (reason, dead_at, id);
CREATE INDEX acemq_jobs_dead_dead_at ON acemq_jobs_dead (dead_at, id);
CREATE INDEX acemq_jobs_dead_fault_dead_at ON acemq_jobs_dead (fault, dead_at, id);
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
CREATE INDEX acemq_held_keys ON acemq_held (partition_number, name, key_hash, seq);
CREATE INDEX acemq_held_order ON acemq_held (key_hash, name, seq);
CREATE INDEX acemq_outbox_order ON acemq_outbox (order_key, seq) WHERE COALESCE(published_at, 0) = 0;
CREATE INDEX acemq_outbox_pending ON acemq_outbox (created_at, id) WHERE published_at IS NULL;
CREATE INDEX acemq_outbox_published ON acemq_outbox (published_at) WHERE published_at IS NOT NULL;
DELETE FROM "sqlite_sequence";
INSERT INTO "sqlite_sequence" VALUES('acemq_queue',31);
INSERT INTO "sqlite_sequence" VALUES('acemq_message',29);
INSERT INTO "sqlite_sequence" VALUES('acemq_outbox',5);
COMMIT;
