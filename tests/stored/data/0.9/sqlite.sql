BEGIN TRANSACTION;
CREATE TABLE acemq_binding (
  exchange TEXT NOT NULL,
  pattern TEXT NOT NULL,
  queue_id INTEGER NOT NULL,
  PRIMARY KEY (exchange, queue_id, pattern)
) WITHOUT ROWID;
INSERT INTO "acemq_binding" VALUES('events','order.*',1);
INSERT INTO "acemq_binding" VALUES('fees','charge',18);
INSERT INTO "acemq_binding" VALUES('fees','mail',19);
INSERT INTO "acemq_binding" VALUES('hops','a',48);
INSERT INTO "acemq_binding" VALUES('hops','b',49);
INSERT INTO "acemq_binding" VALUES('secrets','',24);
INSERT INTO "acemq_binding" VALUES('secrets','',25);
INSERT INTO "acemq_binding" VALUES('sums','a',10);
INSERT INTO "acemq_binding" VALUES('sums','b',11);
CREATE TABLE acemq_exchange (
  name TEXT PRIMARY KEY,
  kind TEXT NOT NULL
) WITHOUT ROWID;
INSERT INTO "acemq_exchange" VALUES('events','topic');
INSERT INTO "acemq_exchange" VALUES('fees','direct');
INSERT INTO "acemq_exchange" VALUES('hops','direct');
INSERT INTO "acemq_exchange" VALUES('secrets','fanout');
INSERT INTO "acemq_exchange" VALUES('sums','direct');
CREATE TABLE acemq_exclusive (
  queue_id INTEGER PRIMARY KEY,
  holder TEXT NOT NULL,
  token INTEGER NOT NULL,
  until_at INTEGER NOT NULL
);
INSERT INTO "acemq_exclusive" VALUES(14,'35b8ae94-ab51-4681/2',1,1799530721240346);
INSERT INTO "acemq_exclusive" VALUES(37,'108cd9bf-6ccd-4772/2',1,0);
INSERT INTO "acemq_exclusive" VALUES(43,'b2195ae7-64cc-43a5/2',1,0);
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
INSERT INTO "acemq_held" VALUES(1,'accounts',0,1,943263163,'ada','c563bf3c-3f74-4e27-8da4-46cf215c733f',1799530707065,'no such account (raised in tests.stored.programs.once:accounts_on.<locals>.book)',1,0,7,X'22616461203122','{"x-acemq-id":"c563bf3c-3f74-4e27-8da4-46cf215c733f","x-acemq-type":"accounts.0","x-acemq-version":1,"x-acemq-correlation":"c563bf3c-3f74-4e27-8da4-46cf215c733f","x-acemq-attempt":1,"x-acemq-first-seen":1799530707056,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"accounts:943263163","x-acemq-mandatory":true}','{"queue": "accounts.0", "exchange": "", "routing_key": "accounts.0", "content_type": "application/json", "enqueued_at": "2027-01-09T21:38:27.057624Z"}');
INSERT INTO "acemq_held" VALUES(2,'accounts',0,1,943263163,'ada','46321937-4c83-4bb3-bee9-819c5b7a4b73',1799530707071,'',0,0,7,X'22616461203222','{"x-acemq-id":"46321937-4c83-4bb3-bee9-819c5b7a4b73","x-acemq-type":"accounts.0","x-acemq-version":1,"x-acemq-correlation":"46321937-4c83-4bb3-bee9-819c5b7a4b73","x-acemq-attempt":1,"x-acemq-first-seen":1799530707058,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"accounts:943263163","x-acemq-mandatory":true}','{"queue": "accounts.0", "exchange": "", "routing_key": "accounts.0", "content_type": "application/json", "enqueued_at": "2027-01-09T21:38:27.058981Z"}');
INSERT INTO "acemq_held" VALUES(3,'volumes',0,1,943263163,'ada','held',1799530707214,'it is older than the claims that its queue still has, so the work may be done',0,0,7,X'22616461203122','{"x-acemq-id":"held","x-acemq-type":"entry","x-acemq-version":1,"x-acemq-correlation":"held","x-acemq-attempt":1,"x-acemq-first-seen":1704067200000,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"volumes:943263163","x-acemq-mandatory":true}','{"queue": "volumes.0", "exchange": "", "routing_key": "volumes.0", "content_type": "application/json", "enqueued_at": "2027-01-09T21:38:27.212224Z"}');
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
INSERT INTO "acemq_idempotency" VALUES('acemq: claims by step alone','CONFIRMED',0,NULL,1799530706299,9007199254740992,NULL);
INSERT INTO "acemq_idempotency" VALUES('acemq: claims by stream alone','CONFIRMED',0,NULL,1799530706299,9007199254740992,NULL);
INSERT INTO "acemq_idempotency" VALUES('acemq: claims by message id alone','CONFIRMED',0,NULL,1799530706300,9007199254740992,NULL);
INSERT INTO "acemq_idempotency" VALUES('mails:mail-1','CONFIRMED',1799530706301,X'AC6D71026B86B273FF34FCE1',1799530706301,4953130706302,-8635749723512340909);
INSERT INTO "acemq_idempotency" VALUES('running','CLAIMED',1799530706309,NULL,1799530706309,4953130706309,NULL);
INSERT INTO "acemq_idempotency" VALUES('billing.check:bill-2','CONFIRMED',1799530706320,X'AC6D71026B86B273FF34FCE1',1799530706320,4953130706322,-2346866983911562828);
INSERT INTO "acemq_idempotency" VALUES('billing.check:bill-1','CONFIRMED',1799530706328,X'AC6D71026B86B273FF34FCE1',1799530706328,4953130706329,-2346866983911562828);
INSERT INTO "acemq_idempotency" VALUES('changes:change-1','CONFIRMED',1799530706353,X'5DC8B1A896057E2E023BE534A9BA157F78EF07B290C10F0FD7A8624A6D9D020B',1799530706353,4953130706354,-9143079095868236851);
INSERT INTO "acemq_idempotency" VALUES('secret-1','CONFIRMED',1799530706368,X'73A4C324BF68A323F3BBA0EC260D6D7EB2910E00A690773B3412A0ADFAD0D5F8',1799530706368,4953130706369,0);
INSERT INTO "acemq_idempotency" VALUES('pay:accepted','CONFIRMED',1799530706837,X'AC6D7101EF2D127DE37B942B',1799530706837,4953130706837,-2976268493509944464);
INSERT INTO "acemq_idempotency" VALUES('pay:rejected','REFUSED',1799530706841,X'5B2272656A6563746564222C302C223933353038373264373132613132376334393464376463333565343662306263222C223230636439333861326561363466363132623335323362633932313931333063222C226566326431323764653337623934326261616430363134356535346230633631222C313736373232353630303030302C302C747275652C5B2234356135333036386565393131396138225D2C2265663264313237646533376239343262225D',1799530706841,-4953130706841,-2976268493509944464);
INSERT INTO "acemq_idempotency" VALUES('pay:parked','REFUSED',1799530706846,X'5B227061726B6564222C302C223933353038373264373132613132376334393464376463333565343662306263222C226262653764336432653332386531663662666461393230613236386232313664222C226566326431323764653337623934326261616430363134356535346230633631222C313736373232353630303030302C302C747275652C5B2230373366333937643335346430393432225D2C2265663264313237646533376239343262225D',1799530706846,-4953130706846,-2976268493509944464);
INSERT INTO "acemq_idempotency" VALUES('pay:failed','REFUSED',1799530706848,X'5B22657868617573746564222C302C223933353038373264373132613132376334393464376463333565343662306263222C223564323861393066343439386138313436316566626166366636323861313964222C226566326431323764653337623934326261616430363134356535346230633631222C313736373232353630303030302C302C66616C73652C5B2237333138323735313835643133653232225D2C2265663264313237646533376239343262225D',1799530706848,-4953130706848,-2976268493509944464);
INSERT INTO "acemq_idempotency" VALUES('audit read by search/note:entry-1','CONFIRMED',1799530706895,X'AC6D71016B86B273FF34FCE1',1799530706895,4953130706895,-5755825663554131000);
INSERT INTO "acemq_idempotency" VALUES('audit read by search/note:entry-2','CONFIRMED',1799530706899,X'AC6D71016B86B273FF34FCE1',1799530706899,4953130706899,-5755825663554131000);
INSERT INTO "acemq_idempotency" VALUES('refunds:accepted','CONFIRMED',1799530706948,X'AC6D7101EF2D127DE37B942B',1799530706948,4953130706948,3062082358046060819);
INSERT INTO "acemq_idempotency" VALUES('refunds:rejected','REFUSED',1799530706952,X'5B2272656A6563746564222C302C223466646331646238636565663130363466396238616136663763363063646334222C223230636439333861326561363466363132623335323362633932313931333063222C226566326431323764653337623934326261616430363134356535346230633631222C313739393533303730363934342C302C747275652C5B2234356135333036386565393131396138225D2C2265663264313237646533376239343262225D',1799530706952,-4953130706952,3062082358046060819);
INSERT INTO "acemq_idempotency" VALUES('refunds:parked','REFUSED',1799530706964,X'5B227061726B6564222C302C223466646331646238636565663130363466396238616136663763363063646334222C226262653764336432653332386531663662666461393230613236386232313664222C226566326431323764653337623934326261616430363134356535346230633631222C313739393533303730363934362C302C747275652C5B2230373366333937643335346430393432225D2C2265663264313237646533376239343262225D',1799530706964,-4953130706964,3062082358046060819);
INSERT INTO "acemq_idempotency" VALUES('refunds:failed','REFUSED',1799530706970,X'5B22657868617573746564222C302C223466646331646238636565663130363466396238616136663763363063646334222C223564323861393066343439386138313436316566626166366636323861313964222C226566326431323764653337623934326261616430363134356535346230633631222C313739393533303730363935302C302C66616C73652C5B2237333138323735313835643133653232225D2C2265663264313237646533376239343262225D',1799530706970,-4953130706970,3062082358046060819);
INSERT INTO "acemq_idempotency" VALUES('accounts:fa635fb8-61bf-4cb6-b712-c3e24da9e033','CONFIRMED',1799530707073,X'AC6D71011E58E16CB5AC6297',1799530707073,4953130707073,6247020864998723512);
INSERT INTO "acemq_idempotency" VALUES('acemq: claims by source 209839067614669657','CONFIRMED',0,NULL,1796506707182,9007199254740992,NULL);
INSERT INTO "acemq_idempotency" VALUES('acemq: claims by source 4005377573332644573','CONFIRMED',0,NULL,1796506707182,9007199254740992,NULL);
INSERT INTO "acemq_idempotency" VALUES('hops.a:h-1','CONFIRMED',1799530707328,X'AC6D71014B227777D4DD1FC6',1799530707328,4953130707328,-8085074588561351219);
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
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-7626-7523-a51f-7c4960417cb6',129220425,1,1,'vm:6650:1181e888',1799530706489452,1799530706517492,'retried','transient','ConnectionError','the carrier is away','  Traceback (most recent call last):
    File "/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away',1799530706517492);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-7626-7523-a51f-7c4960417cb6',129220426,2,1,'vm:6650:1181e888',1799530706522966,1799530706525539,'dead','transient','ConnectionError','the carrier is away','  Traceback (most recent call last):
    File "/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away',NULL);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-7686-7061-9058-073bbb361fa5',129220426,1,1,'vm:6650:b4c189fa',1799530706573299,1799530706586795,'dead','transient','ConnectionError','the carrier is away; a requeue does not repeat the failed step ''ship'', as the code has gone on since. If that work is still needed, requeue with --repeat-step ship, or in Python with repeat_step=''ship''','  Traceback (most recent call last):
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
  ConnectionError: the carrier is away',NULL);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-76ba-772b-b09d-fdde8e9cc454',129220426,1,1,'vm:6650:eb7bc6d7',1799530706626887,1799530706638950,'dead','cancelled','compensated: FatalError','step ''book'' failed: no courier','  Traceback (most recent call last):
    File "/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py", line 66, in refuse
      raise FatalError("no courier")
  acemq.errors.FatalError: no courier',NULL);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-76bc-769a-a2ca-e8cea32cd6ce',129220426,1,1,'vm:6650:eb7bc6d7',1799530706626887,1799530706638950,'dead','fatal','unresolved: FatalError','''reserve'' could not be undone: the bank refuses (the saga ended with FatalError: step ''book'' failed: no courier)','  Traceback (most recent call last):
    File "/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py", line 63, in undo
      await self.do(undoing)
    File "/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  acemq.errors.FatalError: the bank refuses',NULL);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-76f4-7c29-927a-bd659e544b5e',129220426,1,0,'vm:6650:21dc5742',1799530706689611,1799530706732490,'snoozed',NULL,NULL,'waits for signal ''a''; waits for signal ''b''',NULL,2115149906732490);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-76f6-7b0e-bbf1-76208cf5b048',129220426,1,0,'vm:6650:21dc5742',1799530706689611,1799530706735714,'snoozed',NULL,NULL,'step ''flow'' waits for signal ''a''; waits for signal ''b''',NULL,2115149906735714);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-76f4-7c29-927a-bd659e544b5e',129220427,1,0,'vm:6650:a5218a68',1799530706759242,1799530706774240,'snoozed',NULL,NULL,'waits for signal ''a''',NULL,2115149906774240);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-76f6-7b0e-bbf1-76208cf5b048',129220427,1,0,'vm:6650:a5218a68',1799530706759242,1799530706778012,'snoozed',NULL,NULL,'step ''flow'' waits for signal ''a''',NULL,2115149906778012);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-7895-7da4-b9b1-f3f83eb18142',129220428,1,0,'vm:6650:7e43f7e1',1799530707099801,1799530707118288,'snoozed',NULL,NULL,'step ''refuse'' waits for signal ''go''',NULL,2115149907118288);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-7893-7f14-b37f-8be767a56234',129220428,1,0,'vm:6650:7e43f7e1',1799530707099801,1799530707121312,'snoozed',NULL,NULL,'waits for signal ''go''',NULL,2115149907121312);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-7932-754d-bf9e-928a6a66bb05',129220429,1,0,'vm:6650:589777f7',1799530707257341,1799530707272834,'snoozed',NULL,NULL,'waits for signal ''go''',NULL,2115149907272834);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7',1,1,0,'vm:6650:dbe5d859',1704067200000000,1704067200000000,'snoozed',NULL,NULL,'waits for signal ''order'' until 2024-01-31T00:00:00Z',NULL,1706659199997866);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234',1,1,0,'vm:6650:dbe5d859',1704067200000000,1704067200000000,'snoozed',NULL,NULL,'waits for signal ''order'' until 2024-01-31T00:00:00Z',NULL,1706659199996104);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970',1,1,0,'vm:6650:dbe5d859',1704067200000000,1704067200000000,'snoozed',NULL,NULL,'waits for signal ''order'' until 2024-01-31T00:00:00Z',NULL,1706659199996094);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970',2,1,0,'vm:6650:8cf632af',1706659200000000,1706659200000000,'snoozed',NULL,NULL,'waits for signal ''order'' until 2024-03-01T00:00:00Z',NULL,1709251199997801);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234',2,1,0,'vm:6650:8cf632af',1706659200000000,1706659200000000,'snoozed',NULL,NULL,'waits for signal ''order'' until 2024-03-01T00:00:00Z',NULL,1709251199995941);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7',2,1,0,'vm:6650:8cf632af',1706659200000000,1706659200000000,'snoozed',NULL,NULL,'waits for signal ''order'' until 2024-03-01T00:00:00Z',NULL,1709251199995935);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7',3,1,0,'vm:6650:43f5ad8a',1709251200000000,1709251200000000,'snoozed',NULL,NULL,'waits for signal ''order'' until 2024-03-31T00:00:00Z',NULL,1711843199998763);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234',3,1,0,'vm:6650:43f5ad8a',1709251200000000,1709251200000000,'snoozed',NULL,NULL,'waits for signal ''order'' until 2024-03-31T00:00:00Z',NULL,1711843199998765);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970',3,1,0,'vm:6650:43f5ad8a',1709251200000000,1709251200000000,'snoozed',NULL,NULL,'waits for signal ''order'' until 2024-03-31T00:00:00Z',NULL,1711843199998753);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7',4,1,0,'vm:6650:ada73273',1709251200000000,1709251200000000,'snoozed',NULL,NULL,'waits for signal ''order'' until 2024-03-31T00:00:00Z',NULL,1711843199998467);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234',4,1,0,'vm:6650:ada73273',1709251200000000,1709251200000000,'snoozed',NULL,NULL,'waits for signal ''order'' until 2024-03-31T00:00:00Z',NULL,1711843199998464);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970',4,1,0,'vm:6650:ada73273',1709251200000000,1709251200000000,'snoozed',NULL,NULL,'waits for signal ''order'' until 2024-03-31T00:00:00Z',NULL,1711843199998452);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7',5,1,0,'vm:6650:96463bd2',1711843200000000,1711843200000000,'snoozed',NULL,NULL,'waits for signal ''order'' until 2024-04-30T00:00:00Z',NULL,1714435199997009);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970',5,1,0,'vm:6650:96463bd2',1711843200000000,1711843200000000,'snoozed',NULL,NULL,'waits for signal ''order'' until 2024-04-30T00:00:00Z',NULL,1714435199995104);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234',5,1,0,'vm:6650:96463bd2',1711843200000000,1711843200000000,'snoozed',NULL,NULL,'waits for signal ''order'' until 2024-04-30T00:00:00Z',NULL,1714435199995110);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970',6,1,0,'vm:6650:f3f79b42',1714435200000000,1714435200000000,'snoozed',NULL,NULL,'waits for signal ''order'' until 2024-05-30T00:00:00Z',NULL,1717027199995662);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234',6,1,0,'vm:6650:f3f79b42',1714435200000000,1714435200000000,'snoozed',NULL,NULL,'waits for signal ''order'' until 2024-05-30T00:00:00Z',NULL,1717027199995303);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7',6,1,0,'vm:6650:f3f79b42',1714435200000000,1714435200000000,'snoozed',NULL,NULL,'waits for signal ''order'' until 2024-05-30T00:00:00Z',NULL,1717027199998602);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-7b17-7a26-bdce-67b7fb879023',1,1,1,'vm:6650:7b788861',1714435200000000,1714435200000000,'dead','fatal','FatalError','unreadable','  Traceback (most recent call last):
    File "/tmp/acemq-fxina1e0/tests/stored/programs/workflows.py", line 94, in page
      raise FatalError("unreadable")
  acemq.errors.FatalError: unreadable',NULL);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-7b08-79a2-bb47-dca59b199dc8',1,1,0,'vm:6650:7b788861',1714435200000000,1714435200000000,'snoozed',NULL,NULL,'waits for signal ''go''',NULL,1714478400000000);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-7b51-7c71-bb51-ecb63e913adc',1,1,0,'vm:6650:566effdf',1714435200000000,1714435200000000,'snoozed',NULL,NULL,'waits for jobs in ''pages''',NULL,1714478400000000);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-7b50-7d75-b63e-a63fc7a212c3',1,1,0,'vm:6650:b47150d1',1714435200000000,1714435200000000,'snoozed',NULL,NULL,'waits for jobs in ''pages''',NULL,1714478400000000);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-7c1b-73b3-9290-3dc98865d8e9',1,1,1,'vm:6650:defe828b',1714435200000000,1714435200000000,'dead','unreadable','UnreadableResultError','the result of step ''quote'' changes when it is decoded: `result.cents` would arrive with another value; its class converts it at each reading, so convert it before you make the object','',NULL);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-7c19-71d6-a1e0-35df52f87bb5',1,1,0,'vm:6650:defe828b',1714435200000000,1714435200000000,'snoozed',NULL,NULL,'waits for signal ''go''',NULL,2030054400000000);
INSERT INTO "acemq_job_attempts" VALUES('01a2fc63-7c57-7089-816e-068ebdaf52c8',1,1,1,'vm:6650:c4d90e97',1714435200000000,1714435200000000,'retried','throttled','ThrottledError','throttled; try again after 0:10:00','  Traceback (most recent call last):
    File "/tmp/acemq-fxina1e0/tests/stored/programs/workflows.py", line 218, in ask
      raise ThrottledError(retry_after=600)
  acemq.errors.ThrottledError: throttled; try again after 0:10:00',1714435800000000);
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
INSERT INTO "acemq_job_audit" VALUES('01799530706555597683-5d7ce5a3ead350',1799530706554541,'code','code',NULL,'limit','words',NULL,1,0,NULL,'1000 per 60 s');
INSERT INTO "acemq_job_audit" VALUES('01799530706798111484-58162ed1d30ef6',1799530706798118,'code','code',NULL,'cap_groups','groups',NULL,1,0,NULL,'1');
INSERT INTO "acemq_job_audit" VALUES('01799530707895230339-dc339d35010f22',1714435200000000,'amy','code',NULL,'cancel','01a2fc63-7b50-7d75-b63e-a63fc7a212c3',NULL,1,0,'["01a2fc63-7b50-7d75-b63e-a63fc7a212c3"]','mistake');
INSERT INTO "acemq_job_audit" VALUES('01799530707918729964-8e4ce7dc6e0cf0',1714435200000000,'amy','code',NULL,'cancel','01a2fc63-7b84-77f0-bf84-5f82c1444619',NULL,1,0,'["01a2fc63-7b84-77f0-bf84-5f82c1444619"]','with its parent 01a2fc63-7b50-7d75-b63e-a63fc7a212c3: mistake');
INSERT INTO "acemq_job_audit" VALUES('01799530707918748124-20cedc65b6723a',1714435200000000,'amy','code',NULL,'cancel','01a2fc63-7b84-77f0-bf84-5f82c144461a',NULL,1,0,'["01a2fc63-7b84-77f0-bf84-5f82c144461a"]','with its parent 01a2fc63-7b50-7d75-b63e-a63fc7a212c3: mistake');
INSERT INTO "acemq_job_audit" VALUES('01799530707980747457-b809613f7fd8b1',1714435200000000,'ben','code',NULL,'cancel','01a2fc63-7b51-7c71-bb51-ecb63e913adc',NULL,1,0,'["01a2fc63-7b51-7c71-bb51-ecb63e913adc"]',NULL);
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
INSERT INTO "acemq_job_dedupe_keys" VALUES('echo','key','01a2fc63-7670-71df-a5c7-74f3b2a78663',0,NULL);
INSERT INTO "acemq_job_dedupe_keys" VALUES('subscription.unchanged','ada','01a2fc63-79bb-7e94-a17d-b11a0993f1e7',0,NULL);
INSERT INTO "acemq_job_dedupe_keys" VALUES('subscription.versioned','ada','01a2fc63-79bf-75ee-b470-8289ea736234',0,NULL);
INSERT INTO "acemq_job_dedupe_keys" VALUES('subscription.unversioned','ada','01a2fc63-79c0-7ab2-b583-5a17c3859970',0,NULL);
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
INSERT INTO "acemq_job_locks" VALUES('account','01a2fc63-7671-7d03-9bd6-7760b334bd18');
CREATE TABLE acemq_job_maintenance (
	name TEXT NOT NULL, 
	worker TEXT NOT NULL, 
	lease_until BIGINT NOT NULL, 
	PRIMARY KEY (name)
);
INSERT INTO "acemq_job_maintenance" VALUES('retention','vm:6650:b4c189fa',1799531186608480);
CREATE TABLE acemq_job_meta (
	name TEXT NOT NULL, 
	value TEXT NOT NULL, 
	PRIMARY KEY (name)
);
INSERT INTO "acemq_job_meta" VALUES('installation','7716cfc8-ee12-4274-a168-aa08a8517d31');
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
INSERT INTO "acemq_job_queues" VALUES('imports',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO "acemq_job_queues" VALUES('subscriptions',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO "acemq_job_queues" VALUES('gaps',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO "acemq_job_queues" VALUES('cancels',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO "acemq_job_queues" VALUES('documents',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO "acemq_job_queues" VALUES('invoices',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO "acemq_job_queues" VALUES('questions',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
CREATE TABLE acemq_job_rates (
	rate_key TEXT NOT NULL, 
	started BIGINT DEFAULT 0 NOT NULL, 
	held_until BIGINT, 
	PRIMARY KEY (rate_key)
);
INSERT INTO "acemq_job_rates" VALUES('group:-62b1b5e490f4202a:1d1f28f0d9d5780f',1,1714435260000000);
INSERT INTO "acemq_job_rates" VALUES('group:-62b1b5e490f4202a:a1d30957d07339f',5000,1714435260000000);
INSERT INTO "acemq_job_rates" VALUES('group:-62b1b5e490f4202a:ef8874a42f6aa6f',5000,1714435260000000);
CREATE TABLE acemq_job_results (
	job_id TEXT NOT NULL, 
	task TEXT NOT NULL, 
	payload TEXT NOT NULL, 
	content_type TEXT NOT NULL, 
	expires_at BIGINT NOT NULL, 
	PRIMARY KEY (job_id)
);
INSERT INTO "acemq_job_results" VALUES('01a2fc63-75f6-750f-8e5f-fb206745ca55','echo','{"result":"Zoë €"}','application/json',4953217106380829);
INSERT INTO "acemq_job_results" VALUES('01a2fc63-7624-78a0-ad4e-589bb1ee7e23','echo','{"result":"done"}','application/json',1799617106484276);
INSERT INTO "acemq_job_results" VALUES('01a2fc63-7b17-7a26-bdce-67b7fb879022','page','{"result":0}','application/json',2027203200000000);
INSERT INTO "acemq_job_results" VALUES('01a2fc63-7b17-7a26-bdce-67b7fb879024','page','{"result":2}','application/json',2027203200000000);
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
INSERT INTO "acemq_job_series" VALUES(82552178,'results','echo','succeeded',8,1,0,0);
INSERT INTO "acemq_job_series" VALUES(29992178,'words','echo','succeeded',9,1,3995,3995);
INSERT INTO "acemq_job_series" VALUES(29992178,'payments','pay','retried',11,1,28040,28040);
INSERT INTO "acemq_job_series" VALUES(29992178,'payments','pay','dead',11,1,2573,2573);
INSERT INTO "acemq_job_series" VALUES(29992178,'fulfilments','fulfil','dead',15,1,13496,13496);
INSERT INTO "acemq_job_series" VALUES(29992178,'sagas','saga.place','dead',12,2,24126,12063);
INSERT INTO "acemq_job_series" VALUES(29992178,'waiting','order','snoozed',2,1,42879,42879);
INSERT INTO "acemq_job_series" VALUES(29992178,'waiting','saga.order','snoozed',2,1,46103,46103);
INSERT INTO "acemq_job_series" VALUES(29992178,'waiting','order','snoozed',6,1,14998,14998);
INSERT INTO "acemq_job_series" VALUES(29992178,'waiting','saga.order','snoozed',6,1,18770,18770);
INSERT INTO "acemq_job_series" VALUES(29992178,'bookings','saga.pay','snoozed',13,1,18487,18487);
INSERT INTO "acemq_job_series" VALUES(29992178,'bookings','flow','snoozed',13,1,21511,21511);
INSERT INTO "acemq_job_series" VALUES(29992178,'imports','import','snoozed',8,1,15493,15493);
INSERT INTO "acemq_job_series" VALUES(28401120,'subscriptions','subscription.unchanged','snoozed',4,1,0,0);
INSERT INTO "acemq_job_series" VALUES(28401120,'subscriptions','subscription.unversioned','snoozed',4,1,0,0);
INSERT INTO "acemq_job_series" VALUES(28401120,'subscriptions','subscription.versioned','snoozed',4,1,0,0);
INSERT INTO "acemq_job_series" VALUES(28444320,'subscriptions','subscription.unversioned','snoozed',15,1,0,0);
INSERT INTO "acemq_job_series" VALUES(28444320,'subscriptions','subscription.unchanged','snoozed',15,1,0,0);
INSERT INTO "acemq_job_series" VALUES(28444320,'subscriptions','subscription.versioned','snoozed',15,1,0,0);
INSERT INTO "acemq_job_series" VALUES(28487520,'subscriptions','subscription.unchanged','snoozed',2,1,0,0);
INSERT INTO "acemq_job_series" VALUES(28487520,'subscriptions','subscription.unversioned','snoozed',2,1,0,0);
INSERT INTO "acemq_job_series" VALUES(28487520,'subscriptions','subscription.versioned','snoozed',2,1,0,0);
INSERT INTO "acemq_job_series" VALUES(28487520,'subscriptions','subscription.unchanged','snoozed',13,1,0,0);
INSERT INTO "acemq_job_series" VALUES(28487520,'subscriptions','subscription.unversioned','snoozed',13,1,0,0);
INSERT INTO "acemq_job_series" VALUES(28487520,'subscriptions','subscription.versioned','snoozed',13,1,0,0);
INSERT INTO "acemq_job_series" VALUES(28530720,'subscriptions','subscription.unchanged','snoozed',5,1,0,0);
INSERT INTO "acemq_job_series" VALUES(28530720,'subscriptions','subscription.unversioned','snoozed',5,1,0,0);
INSERT INTO "acemq_job_series" VALUES(28530720,'subscriptions','subscription.versioned','snoozed',5,1,0,0);
INSERT INTO "acemq_job_series" VALUES(28573920,'subscriptions','subscription.unversioned','snoozed',4,1,0,0);
INSERT INTO "acemq_job_series" VALUES(28573920,'subscriptions','subscription.versioned','snoozed',4,1,0,0);
INSERT INTO "acemq_job_series" VALUES(28573920,'subscriptions','subscription.unchanged','snoozed',4,1,0,0);
INSERT INTO "acemq_job_series" VALUES(28573920,'gaps','page','dead',7,1,0,0);
INSERT INTO "acemq_job_series" VALUES(28573920,'gaps','page','succeeded',7,2,0,0);
INSERT INTO "acemq_job_series" VALUES(28573920,'gaps','gaps','snoozed',7,1,0,0);
INSERT INTO "acemq_job_series" VALUES(28573920,'cancels','late','snoozed',11,1,0,0);
INSERT INTO "acemq_job_series" VALUES(28573920,'documents','late','snoozed',10,1,0,0);
INSERT INTO "acemq_job_series" VALUES(28573920,'documents','acemq.cancel','succeeded',3,1,0,0);
INSERT INTO "acemq_job_series" VALUES(28573920,'documents','acemq.wake','succeeded',3,1,0,0);
INSERT INTO "acemq_job_series" VALUES(28573920,'invoices','converted','dead',2,1,0,0);
INSERT INTO "acemq_job_series" VALUES(28573920,'invoices','loose','snoozed',2,1,0,0);
INSERT INTO "acemq_job_series" VALUES(28573920,'questions','ask','succeeded',9,2,0,0);
INSERT INTO "acemq_job_series" VALUES(28573920,'questions','ask','retried',9,1,0,0);
CREATE TABLE acemq_job_starts (
	rate_key TEXT NOT NULL, 
	number BIGINT NOT NULL, 
	at BIGINT NOT NULL, 
	expires_at BIGINT NOT NULL, 
	PRIMARY KEY (rate_key, number)
);
INSERT INTO "acemq_job_starts" VALUES('group:-62b1b5e490f4202a:a1d30957d07339f',1,1714435200000000,1714435260000000);
INSERT INTO "acemq_job_starts" VALUES('group:-62b1b5e490f4202a:ef8874a42f6aa6f',1,1714435200000000,1714435260000000);
INSERT INTO "acemq_job_starts" VALUES('group:-62b1b5e490f4202a:1d1f28f0d9d5780f',1,1714435200000000,1714435260000000);
INSERT INTO "acemq_job_starts" VALUES('holds:questions',728792133309772703,1714435260000000,1714438860000000);
INSERT INTO "acemq_job_starts" VALUES('holds:questions',1078760863776025199,1714435500000000,1714439100000000);
INSERT INTO "acemq_job_starts" VALUES('holds:questions',2098440966289848335,1714435800000000,1714439400000000);
CREATE TABLE acemq_job_steps (
	job_id TEXT NOT NULL, 
	name TEXT NOT NULL, 
	payload TEXT NOT NULL, 
	content_type TEXT NOT NULL, 
	PRIMARY KEY (job_id, name)
);
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7626-7523-a51f-7c4960417cb6','charge','{"result":"charge","stamp":"{\"at\":\"2027-01-09T21:38:26.507024Z\",\"position\":0}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7686-7061-9058-073bbb361fa5','charge','{"result":"charge","stamp":"{\"at\":\"2027-01-09T21:38:26.577046Z\",\"position\":0}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7686-7061-9058-073bbb361fa5','acemq.wait nap','{"since":"2027-01-09T21:38:26.579107Z","until":"2027-01-09T21:38:26.579107Z","version":1,"position":1}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7686-7061-9058-073bbb361fa5','acemq.waited nap','null','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7686-7061-9058-073bbb361fa5','acemq.notes 1','[{"number":1,"kind":"retry","name":"ship","data":{"payload":"{\"fence\":129220426,\"failed_at\":\"2027-01-09T21:38:26.581360Z\",\"until\":\"2027-01-09T21:38:26.581360Z\",\"is_timeout\":false,\"period\":null,\"overdue\":\"P0D\",\"text\":\"the carrier is away\"}","content_type":"application/json"},"error_type":"ConnectionError","stamp":{"at":"2027-01-09T21:38:26.581500Z","position":3}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7686-7061-9058-073bbb361fa5','acemq.notes 2','[{"number":2,"kind":"failed","name":"ship","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ConnectionError\\\",\\\"builtins:OSError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"the carrier is away\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"the carrier is away\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ConnectionError","stamp":{"at":"2027-01-09T21:38:26.583020Z","position":4},"shows_text":true},{"number":3,"kind":"called","name":"alert","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7686-7061-9058-073bbb361fa5','alert','{"result":"alert","stamp":"{\"at\":\"2027-01-09T21:38:26.584235Z\",\"position\":5}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76ba-772b-b09d-fdde8e9cc454','acemq.notes 1','[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"reserve\",\"book\"]","content_type":"application/json"}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76bc-769a-a2ca-e8cea32cd6ce','acemq.notes 1','[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"reserve\",\"book\"]","content_type":"application/json"}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76ba-772b-b09d-fdde8e9cc454','1. done reserve (attempt 1)','{"result":null,"stamp":"{\"at\":\"2027-01-09T21:38:26.632575Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76bc-769a-a2ca-e8cea32cd6ce','1. done reserve (attempt 1)','{"result":null,"stamp":"{\"at\":\"2027-01-09T21:38:26.633340Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76ba-772b-b09d-fdde8e9cc454','2. failed book (attempt 1)','{"result":{"error_type":"FatalError","text":"step ''book'' failed: no courier","fault":"dc4d41e1b7eb5cb6"},"stamp":"{\"at\":\"2027-01-09T21:38:26.634558Z\",\"position\":2}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76bc-769a-a2ca-e8cea32cd6ce','2. failed book (attempt 1)','{"result":{"error_type":"FatalError","text":"step ''book'' failed: no courier","fault":"dc4d41e1b7eb5cb6"},"stamp":"{\"at\":\"2027-01-09T21:38:26.635280Z\",\"position\":2}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76ba-772b-b09d-fdde8e9cc454','3. undone reserve (attempt 1)','{"result":null,"stamp":"{\"at\":\"2027-01-09T21:38:26.636090Z\",\"position\":3}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76bc-769a-a2ca-e8cea32cd6ce','3. unresolved reserve (attempt 1)','{"result":{"error_type":"FatalError","text":"the bank refuses","fault":"0be016a3a66210fd","after":"0"},"stamp":"{\"at\":\"2027-01-09T21:38:26.636716Z\",\"position\":3}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f4-7c29-927a-bd659e544b5e','charge','{"result":"charge","stamp":"{\"at\":\"2027-01-09T21:38:26.695066Z\",\"position\":0}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f6-7b0e-bbf1-76208cf5b048','acemq.notes 1','[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"charge\",\"flow\"]","content_type":"application/json"}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f4-7c29-927a-bd659e544b5e','acemq.notes 1','[{"number":1,"kind":"excused","name":"inner","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f6-7b0e-bbf1-76208cf5b048','1. done charge (attempt 1)','{"result":"charge","stamp":"{\"at\":\"2027-01-09T21:38:26.699010Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f4-7c29-927a-bd659e544b5e','inner','{"result":"inner","stamp":"{\"at\":\"2027-01-09T21:38:26.700174Z\",\"position\":2}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f6-7b0e-bbf1-76208cf5b048','acemq.notes 2','[{"number":2,"kind":"excused","name":"inner","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f4-7c29-927a-bd659e544b5e','outer','{"result":"inner","stamp":"{\"at\":\"2027-01-09T21:38:26.701877Z\",\"position\":3}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f6-7b0e-bbf1-76208cf5b048','inner','{"result":"inner","stamp":"{\"at\":\"2027-01-09T21:38:26.703198Z\",\"position\":3}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f4-7c29-927a-bd659e544b5e','acemq.notes 2','[{"number":2,"kind":"failed","name":"caught","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ValueError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"invalid literal for int() with base 10: ''wrong''\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"invalid literal for int() with base 10: ''wrong''\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ValueError","stamp":{"at":"2027-01-09T21:38:26.704668Z","position":4},"shows_text":true},{"number":3,"kind":"called","name":"acemq.wait never","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f6-7b0e-bbf1-76208cf5b048','outer','{"result":"inner","stamp":"{\"at\":\"2027-01-09T21:38:26.704996Z\",\"position\":4}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f4-7c29-927a-bd659e544b5e','acemq.wait never','{"since":"2027-01-09T21:38:26.705591Z","until":"2027-01-09T21:38:26.705591Z","type":"str","schema":{"type":"string"},"version":1,"position":5}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f6-7b0e-bbf1-76208cf5b048','acemq.notes 3','[{"number":3,"kind":"failed","name":"caught","data":{"payload":"{\"result\":\"{\\\"classes\\\":[\\\"builtins:ValueError\\\",\\\"builtins:Exception\\\"],\\\"is_global\\\":true,\\\"text\\\":\\\"invalid literal for int() with base 10: ''wrong''\\\",\\\"args\\\":[[\\\"builtins:str\\\",\\\"invalid literal for int() with base 10: ''wrong''\\\",true,true,null]],\\\"attributes\\\":{},\\\"members\\\":[],\\\"cause\\\":null}\"}","content_type":"application/json"},"error_type":"ValueError","saga_step":"flow","stamp":{"at":"2027-01-09T21:38:26.706751Z","position":5},"shows_text":true},{"number":4,"kind":"called","name":"acemq.wait never","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f4-7c29-927a-bd659e544b5e','acemq.signal never
1','','timeout');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f4-7c29-927a-bd659e544b5e','acemq.receipt never
1','{"at":"2027-01-09T21:38:26.709886Z","position":1,"id":null,"needs_type":false}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f6-7b0e-bbf1-76208cf5b048','acemq.wait never','{"since":"2027-01-09T21:38:26.709433Z","until":"2027-01-09T21:38:26.709433Z","type":"str","schema":{"type":"string"},"saga_step":"flow","version":1,"position":6}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f4-7c29-927a-bd659e544b5e','acemq.notes 4','[{"number":4,"kind":"seen","name":"acemq.wait never","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited never"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f6-7b0e-bbf1-76208cf5b048','acemq.signal never
1','','timeout');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f6-7b0e-bbf1-76208cf5b048','acemq.receipt never
1','{"at":"2027-01-09T21:38:26.713323Z","position":1,"id":null,"needs_type":false}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f4-7c29-927a-bd659e544b5e','acemq.waited never','1','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f6-7b0e-bbf1-76208cf5b048','acemq.notes 5','[{"number":5,"kind":"seen","name":"acemq.wait never","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited never","saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f4-7c29-927a-bd659e544b5e','acemq.wait nap','{"since":"2027-01-09T21:38:26.714747Z","until":"2027-01-09T21:38:26.714747Z","version":1,"position":10}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f6-7b0e-bbf1-76208cf5b048','acemq.waited never','1','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f4-7c29-927a-bd659e544b5e','acemq.notes 5','[{"number":5,"kind":"called","name":"ask a","data":{"payload":"","content_type":""}},{"number":6,"kind":"called","name":"ask b","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f6-7b0e-bbf1-76208cf5b048','acemq.wait nap','{"since":"2027-01-09T21:38:26.716397Z","until":"2027-01-09T21:38:26.716397Z","saga_step":"flow","version":1,"position":11}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f4-7c29-927a-bd659e544b5e','acemq.waited nap','null','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f6-7b0e-bbf1-76208cf5b048','acemq.notes 6','[{"number":6,"kind":"called","name":"ask a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":7,"kind":"called","name":"ask b","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f4-7c29-927a-bd659e544b5e','ask a','{"result":"ask a","stamp":"{\"at\":\"2027-01-09T21:38:26.718867Z\",\"position\":13}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f4-7c29-927a-bd659e544b5e','ask b','{"result":"ask b","stamp":"{\"at\":\"2027-01-09T21:38:26.719671Z\",\"position\":13}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f6-7b0e-bbf1-76208cf5b048','acemq.waited nap','null','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f4-7c29-927a-bd659e544b5e','acemq.notes 7','[{"number":7,"kind":"seen","name":"ask a","data":{"payload":"","content_type":""}},{"number":8,"kind":"called","name":"acemq.wait a","data":{"payload":"","content_type":""}},{"number":9,"kind":"seen","name":"ask b","data":{"payload":"","content_type":""}},{"number":10,"kind":"called","name":"acemq.wait b","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f6-7b0e-bbf1-76208cf5b048','ask a','{"result":"ask a","stamp":"{\"at\":\"2027-01-09T21:38:26.721685Z\",\"position\":14}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f6-7b0e-bbf1-76208cf5b048','ask b','{"result":"ask b","stamp":"{\"at\":\"2027-01-09T21:38:26.722139Z\",\"position\":14}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f4-7c29-927a-bd659e544b5e','acemq.wait a','{"since":"2027-01-09T21:38:26.723016Z","until":null,"type":"str","schema":{"type":"string"},"version":1,"position":16}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f4-7c29-927a-bd659e544b5e','acemq.wait b','{"since":"2027-01-09T21:38:26.723016Z","until":null,"type":"str","schema":{"type":"string"},"version":1,"position":16}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f6-7b0e-bbf1-76208cf5b048','acemq.notes 8','[{"number":8,"kind":"seen","name":"ask a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":9,"kind":"called","name":"acemq.wait a","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":10,"kind":"seen","name":"ask b","data":{"payload":"","content_type":""},"saga_step":"flow"},{"number":11,"kind":"called","name":"acemq.wait b","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f6-7b0e-bbf1-76208cf5b048','acemq.wait a','{"since":"2027-01-09T21:38:26.724801Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":"flow","version":1,"position":17}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f6-7b0e-bbf1-76208cf5b048','acemq.wait b','{"since":"2027-01-09T21:38:26.724801Z","until":null,"type":"str","schema":{"type":"string"},"saga_step":"flow","version":1,"position":17}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f4-7c29-927a-bd659e544b5e','acemq.signal early
1','{"result":"got early"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f4-7c29-927a-bd659e544b5e','acemq.receipt early
1','{"at":"2027-01-09T21:38:26.750892Z","position":2,"id":null,"needs_type":false}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f4-7c29-927a-bd659e544b5e','acemq.signal b
1','{"result":"got b"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f4-7c29-927a-bd659e544b5e','acemq.receipt b
1','{"at":"2027-01-09T21:38:26.752938Z","position":3,"id":null,"needs_type":false}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f6-7b0e-bbf1-76208cf5b048','acemq.signal early
1','{"result":"got early"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f6-7b0e-bbf1-76208cf5b048','acemq.receipt early
1','{"at":"2027-01-09T21:38:26.754221Z","position":2,"id":null,"needs_type":false}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f6-7b0e-bbf1-76208cf5b048','acemq.signal b
1','{"result":"got b"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f6-7b0e-bbf1-76208cf5b048','acemq.receipt b
1','{"at":"2027-01-09T21:38:26.755782Z","position":3,"id":null,"needs_type":false}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f4-7c29-927a-bd659e544b5e','acemq.notes 11','[{"number":11,"kind":"seen","name":"acemq.wait b","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited b"},{"number":12,"kind":"called","name":"got b","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f4-7c29-927a-bd659e544b5e','acemq.waited b','1','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f4-7c29-927a-bd659e544b5e','got b','{"result":"got b","stamp":"{\"at\":\"2027-01-09T21:38:26.765647Z\",\"position\":24}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f6-7b0e-bbf1-76208cf5b048','acemq.notes 12','[{"number":12,"kind":"seen","name":"acemq.wait b","data":{"payload":"1","content_type":"application/json"},"entry":"acemq.waited b","saga_step":"flow"},{"number":13,"kind":"called","name":"got b","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f6-7b0e-bbf1-76208cf5b048','acemq.waited b','1','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f6-7b0e-bbf1-76208cf5b048','got b','{"result":"got b","stamp":"{\"at\":\"2027-01-09T21:38:26.768023Z\",\"position\":25}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f4-7c29-927a-bd659e544b5e','acemq.notes 13','[{"number":13,"kind":"seen","name":"got b","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-76f6-7b0e-bbf1-76208cf5b048','acemq.notes 14','[{"number":14,"kind":"seen","name":"got b","data":{"payload":"","content_type":""},"saga_step":"flow"}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7893-7f14-b37f-8be767a56234','acemq.notes 1','[{"number":1,"kind":"called","name":"a","data":{"payload":"","content_type":""}},{"number":2,"kind":"called","name":"b","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7895-7da4-b9b1-f3f83eb18142','acemq.notes 1','[{"number":1,"kind":"plan","name":"","data":{"payload":"[\"1\",\"refuse\"]","content_type":"application/json"}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7893-7f14-b37f-8be767a56234','a','{"result":"a","stamp":"{\"at\":\"2027-01-09T21:38:27.110646Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7893-7f14-b37f-8be767a56234','b','{"result":"b","stamp":"{\"at\":\"2027-01-09T21:38:27.112146Z\",\"position\":2}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7895-7da4-b9b1-f3f83eb18142','1. done 1 (attempt 1)','{"result":"1","stamp":"{\"at\":\"2027-01-09T21:38:27.112251Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7893-7f14-b37f-8be767a56234','acemq.notes 3','[{"number":3,"kind":"seen","name":"a","data":{"payload":"","content_type":""}},{"number":4,"kind":"seen","name":"b","data":{"payload":"","content_type":""}},{"number":5,"kind":"called","name":"acemq.wait go","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7895-7da4-b9b1-f3f83eb18142','acemq.wait go','{"since":"2027-01-09T21:38:27.113492Z","until":null,"type":"None","schema":{"type":"null"},"saga_step":"refuse","version":1,"position":2}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7893-7f14-b37f-8be767a56234','acemq.wait go','{"since":"2027-01-09T21:38:27.114543Z","until":null,"type":"None","schema":{"type":"null"},"version":1,"position":4}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7932-754d-bf9e-928a6a66bb05','start','{"result":null,"stamp":"{\"at\":\"2027-01-09T21:38:27.266918Z\",\"position\":0,\"children\":[\"01a2fc63-7940-7c8c-a04b-3caaaa7142b9\",\"01a2fc63-7940-7c8c-a04b-3caaaa7142ba\"]}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7932-754d-bf9e-928a6a66bb05','acemq.wait go','{"since":"2027-01-09T21:38:27.269733Z","until":null,"type":"None","schema":{"type":"null"},"version":1,"position":1}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7','charge 0','{"result":"unchanged: charge 0","stamp":"{\"at\":\"2027-01-09T21:38:27.417898Z\",\"position\":0}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234','charge 0','{"result":"versioned: charge 0","stamp":"{\"at\":\"2027-01-09T21:38:27.418978Z\",\"position\":0}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970','charge 0','{"result":"unversioned: charge 0","stamp":"{\"at\":\"2027-01-09T21:38:27.419580Z\",\"position\":0}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7','remind 0','{"result":"unchanged: remind 0","stamp":"{\"at\":\"2027-01-09T21:38:27.422380Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234','remind 0','{"result":"versioned: remind 0","stamp":"{\"at\":\"2027-01-09T21:38:27.422948Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970','remind 0','{"result":"unversioned: remind 0","stamp":"{\"at\":\"2027-01-09T21:38:27.423476Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7','acemq.wait month 0','{"since":"2024-01-01T00:00:00Z","until":"2024-01-31T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":2}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234','acemq.wait month 0','{"since":"2024-01-01T00:00:00Z","until":"2024-01-31T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":2}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970','acemq.wait month 0','{"since":"2024-01-01T00:00:00Z","until":"2024-01-31T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":2}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970','acemq.waited month 0','{"has_timed_out":true}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234','acemq.waited month 0','{"has_timed_out":true}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7','acemq.waited month 0','{"has_timed_out":true}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970','charge 1','{"result":"unversioned: charge 1","stamp":"{\"at\":\"2027-01-09T21:38:27.468790Z\",\"position\":4}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234','charge 1','{"result":"versioned: charge 1","stamp":"{\"at\":\"2027-01-09T21:38:27.469911Z\",\"position\":4}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7','charge 1','{"result":"unchanged: charge 1","stamp":"{\"at\":\"2027-01-09T21:38:27.470387Z\",\"position\":4}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970','remind 1','{"result":"unversioned: remind 1","stamp":"{\"at\":\"2027-01-09T21:38:27.471551Z\",\"position\":5}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234','remind 1','{"result":"versioned: remind 1","stamp":"{\"at\":\"2027-01-09T21:38:27.472676Z\",\"position\":5}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7','remind 1','{"result":"unchanged: remind 1","stamp":"{\"at\":\"2027-01-09T21:38:27.473204Z\",\"position\":5}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970','acemq.wait month 1','{"since":"2024-01-31T00:00:00Z","until":"2024-03-01T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":6}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234','acemq.wait month 1','{"since":"2024-01-31T00:00:00Z","until":"2024-03-01T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":6}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7','acemq.wait month 1','{"since":"2024-01-31T00:00:00Z","until":"2024-03-01T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":6}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7','acemq.waited month 1','{"has_timed_out":true}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234','acemq.waited month 1','{"has_timed_out":true}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970','acemq.waited month 1','{"has_timed_out":true}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7','charge 2','{"result":"unchanged: charge 2","stamp":"{\"at\":\"2027-01-09T21:38:27.513100Z\",\"position\":8}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234','charge 2','{"result":"versioned: charge 2","stamp":"{\"at\":\"2027-01-09T21:38:27.513668Z\",\"position\":8}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970','charge 2','{"result":"unversioned: charge 2","stamp":"{\"at\":\"2027-01-09T21:38:27.514129Z\",\"position\":8}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7','remind 2','{"result":"unchanged: remind 2","stamp":"{\"at\":\"2027-01-09T21:38:27.515341Z\",\"position\":9}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234','remind 2','{"result":"versioned: remind 2","stamp":"{\"at\":\"2027-01-09T21:38:27.515897Z\",\"position\":9}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970','remind 2','{"result":"unversioned: remind 2","stamp":"{\"at\":\"2027-01-09T21:38:27.516417Z\",\"position\":9}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7','acemq.wait month 2','{"since":"2024-03-01T00:00:00Z","until":"2024-03-31T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":10}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234','acemq.wait month 2','{"since":"2024-03-01T00:00:00Z","until":"2024-03-31T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":10}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970','acemq.wait month 2','{"since":"2024-03-01T00:00:00Z","until":"2024-03-31T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":10}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7','acemq.signal order
1','{"result":"pause"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7','acemq.receipt order
1','{"at":"2024-03-01T00:00:00Z","position":1,"id":null,"needs_type":false}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234','acemq.signal order
1','{"result":"pause"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234','acemq.receipt order
1','{"at":"2024-03-01T00:00:00Z","position":1,"id":null,"needs_type":false}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970','acemq.signal order
1','{"result":"pause"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970','acemq.receipt order
1','{"at":"2024-03-01T00:00:00Z","position":1,"id":null,"needs_type":false}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7','acemq.waited month 2','{"signal":"acemq.signal order\n1"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234','acemq.waited month 2','{"signal":"acemq.signal order\n1"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970','acemq.waited month 2','{"signal":"acemq.signal order\n1"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7','obey 2','{"result":"unchanged: pause","stamp":"{\"at\":\"2027-01-09T21:38:27.556274Z\",\"position\":14}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234','obey 2','{"result":"versioned: pause","stamp":"{\"at\":\"2027-01-09T21:38:27.556802Z\",\"position\":14}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970','obey 2','{"result":"unversioned: pause","stamp":"{\"at\":\"2027-01-09T21:38:27.557299Z\",\"position\":14}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7','charge 3','{"result":"unchanged: charge 3","stamp":"{\"at\":\"2027-01-09T21:38:27.558498Z\",\"position\":15}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234','charge 3','{"result":"versioned: charge 3","stamp":"{\"at\":\"2027-01-09T21:38:27.559037Z\",\"position\":15}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970','charge 3','{"result":"unversioned: charge 3","stamp":"{\"at\":\"2027-01-09T21:38:27.559613Z\",\"position\":15}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7','remind 3','{"result":"unchanged: remind 3","stamp":"{\"at\":\"2027-01-09T21:38:27.560788Z\",\"position\":16}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234','remind 3','{"result":"versioned: remind 3","stamp":"{\"at\":\"2027-01-09T21:38:27.561356Z\",\"position\":16}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970','remind 3','{"result":"unversioned: remind 3","stamp":"{\"at\":\"2027-01-09T21:38:27.561862Z\",\"position\":16}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7','acemq.wait month 3','{"since":"2024-03-01T00:00:00Z","until":"2024-03-31T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":17}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234','acemq.wait month 3','{"since":"2024-03-01T00:00:00Z","until":"2024-03-31T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":17}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970','acemq.wait month 3','{"since":"2024-03-01T00:00:00Z","until":"2024-03-31T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":17}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234','acemq.version 2','5','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7','acemq.waited month 3','{"has_timed_out":true}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7','charge 4','{"result":"unchanged: charge 4","stamp":"{\"at\":\"2027-01-09T21:38:27.614734Z\",\"position\":19}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7','remind 4','{"result":"unchanged: remind 4","stamp":"{\"at\":\"2027-01-09T21:38:27.617266Z\",\"position\":20}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970','acemq.waited month 3','{"has_timed_out":true}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234','acemq.waited month 3','{"has_timed_out":true}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7','acemq.wait month 4','{"since":"2024-03-31T00:00:00Z","until":"2024-04-30T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":21}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970','charge 4','{"result":"unversioned: charge 4","stamp":"{\"at\":\"2027-01-09T21:38:27.619761Z\",\"position\":19}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234','charge 4','{"result":"versioned: charge 4","stamp":"{\"at\":\"2027-01-09T21:38:27.620996Z\",\"position\":20}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970','acemq.wait month 4','{"since":"2024-03-31T00:00:00Z","until":"2024-04-30T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":20}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234','acemq.wait month 4','{"since":"2024-03-31T00:00:00Z","until":"2024-04-30T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":2,"position":21}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970','acemq.notes 1','[{"number":1,"kind":"excused","name":"remind 0","data":{"payload":"","content_type":""}},{"number":2,"kind":"excused","name":"remind 1","data":{"payload":"","content_type":""}},{"number":3,"kind":"excused","name":"remind 2","data":{"payload":"","content_type":""}},{"number":4,"kind":"excused","name":"remind 3","data":{"payload":"","content_type":""}}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234','acemq.notes 1','[{"number":1,"kind":"excused","name":"remind 0","data":{"payload":"","content_type":""},"version":2},{"number":2,"kind":"excused","name":"remind 1","data":{"payload":"","content_type":""},"version":2},{"number":3,"kind":"excused","name":"remind 2","data":{"payload":"","content_type":""},"version":2},{"number":4,"kind":"excused","name":"remind 3","data":{"payload":"","content_type":""},"version":2}]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970','acemq.waited month 4','{"has_timed_out":true}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234','acemq.waited month 4','{"has_timed_out":true}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7','acemq.waited month 4','{"has_timed_out":true}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970','charge 5','{"result":"unversioned: charge 5","stamp":"{\"at\":\"2027-01-09T21:38:27.666588Z\",\"position\":23}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234','charge 5','{"result":"versioned: charge 5","stamp":"{\"at\":\"2027-01-09T21:38:27.667978Z\",\"position\":24}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7','charge 5','{"result":"unchanged: charge 5","stamp":"{\"at\":\"2027-01-09T21:38:27.668501Z\",\"position\":23}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970','acemq.wait month 5','{"since":"2024-04-30T00:00:00Z","until":"2024-05-30T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":24}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7','remind 5','{"result":"unchanged: remind 5","stamp":"{\"at\":\"2027-01-09T21:38:27.670629Z\",\"position\":24}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234','acemq.wait month 5','{"since":"2024-04-30T00:00:00Z","until":"2024-05-30T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":2,"position":25}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7','acemq.wait month 5','{"since":"2024-04-30T00:00:00Z","until":"2024-05-30T00:00:00Z","type":"str","signals":{"order":{"name":"str","schema":{"type":"string"}}},"version":1,"position":25}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7','acemq.signal rating
1','{"result":"good"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7','acemq.receipt rating
1','{"at":"2024-04-30T00:00:00Z","position":2,"id":null,"needs_type":false}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7','acemq.signal order
2','{"result":"resume"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7','acemq.receipt order
2','{"at":"2024-04-30T00:00:00Z","position":3,"id":"request-7","needs_type":false}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234','acemq.signal rating
1','{"result":"good"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234','acemq.receipt rating
1','{"at":"2024-04-30T00:00:00Z","position":2,"id":null,"needs_type":false}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234','acemq.signal order
2','{"result":"resume"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234','acemq.receipt order
2','{"at":"2024-04-30T00:00:00Z","position":3,"id":"request-7","needs_type":false}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970','acemq.signal rating
1','{"result":"good"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970','acemq.receipt rating
1','{"at":"2024-04-30T00:00:00Z","position":2,"id":null,"needs_type":false}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970','acemq.signal order
2','{"result":"resume"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970','acemq.receipt order
2','{"at":"2024-04-30T00:00:00Z","position":3,"id":"request-7","needs_type":false}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7b08-79a2-bb47-dca59b199dc8','acemq.enqueued 3350c4efa19567780e917b8d 01a2fc63-7b17-7a26-bdce-67b7fb879022','[["01a2fc63-7b17-7a26-bdce-67b7fb879022","c557a1338f5366c263a30847","3f797a2fccc7204564f16c62","fc665f183270",false,0,true,1799530708,0,1,"cbdd9181096e"],["01a2fc63-7b17-7a26-bdce-67b7fb879023","c557a1338f5366c263a30847","b5183e22b13f2f5b11b131a9","fc665f183270",false,0,true,1799530708,0,1,"cbdd9181096e"],["01a2fc63-7b17-7a26-bdce-67b7fb879024","c557a1338f5366c263a30847","e588e126c325c1854a359dd0","fc665f183270",false,0,true,1799530708,0,1,"cbdd9181096e"]]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7b08-79a2-bb47-dca59b199dc8','start','{"result":{"acemq.jobs":"c$|xlRx&V5G)hZ0GuAavGBnpUPc$;qO-e~l)ipCuGEYmgFt;=?GE&kZMwu~j%1o4Eb)uCD64O(G>X9jsaC%}vF_4c;0fkG7N>g><L~JYoQvEYk"},"stamp":"{\"at\":\"2027-01-09T21:38:27.740844Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7b08-79a2-bb47-dca59b199dc8','acemq.wait pages','{"since":"2024-04-30T00:00:00Z","until":null,"jobs":3,"version":1,"position":2}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7b08-79a2-bb47-dca59b199dc8','acemq.result 01a2fc63-7b17-7a26-bdce-67b7fb879022','{"result":0}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7b08-79a2-bb47-dca59b199dc8','acemq.result 01a2fc63-7b17-7a26-bdce-67b7fb879024','{"result":2}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7b08-79a2-bb47-dca59b199dc8','acemq.death 082978ca4ddf9bbaa440b659 01a2fc63-7b17-7a26-bdce-67b7fb879023','["01a2fc63-7b17-7a26-bdce-67b7fb879023","fatal","FatalError: unreadable"]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7b08-79a2-bb47-dca59b199dc8','acemq.waited pages','{"deaths":"082978ca4ddf9bbaa440b659"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7b08-79a2-bb47-dca59b199dc8','acemq.wait go','{"since":"2024-04-30T00:00:00Z","until":null,"type":"None","schema":{"type":"null"},"version":1,"position":7}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7b51-7c71-bb51-ecb63e913adc','acemq.enqueued 3350c4efa19567780e917b8d 01a2fc63-7b56-727f-8a78-2fd8b8c700fb','[["01a2fc63-7b56-727f-8a78-2fd8b8c700fb","c557a1338f5366c263a30847","e024c6b6ba590d736c9a206b","ddd3fa286de4",true,0,true,1802122708,2592000,1,"cbdd9181096e"],["01a2fc63-7b56-727f-8a78-2fd8b8c700fc","c557a1338f5366c263a30847","5d7b94dbe84fa8ec24303ca4","ddd3fa286de4",true,0,true,1802122708,2592000,1,"cbdd9181096e"]]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7b51-7c71-bb51-ecb63e913adc','start','{"result":{"acemq.jobs":"c$|xlRx&V5G)hZ0GuAavGBwjRH!@GtwMaC#&^1a+u}HE=Ha9RxOH$GyMp?2_tWLC2L1KC;P(7G}@r$7X#UPQAqS90y5D^;-0B+_aH~"},"stamp":"{\"at\":\"2027-01-09T21:38:27.800176Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7b51-7c71-bb51-ecb63e913adc','acemq.wait pages','{"since":"2024-04-30T00:00:00Z","until":null,"jobs":2,"version":1,"position":2}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7b50-7d75-b63e-a63fc7a212c3','acemq.enqueued 3350c4efa19567780e917b8d 01a2fc63-7b84-77f0-bf84-5f82c1444619','[["01a2fc63-7b84-77f0-bf84-5f82c1444619","c557a1338f5366c263a30847","c01a1757b683861d2cb66430","ddd3fa286de4",true,0,true,1802122708,2592000,1,"cbdd9181096e"],["01a2fc63-7b84-77f0-bf84-5f82c144461a","c557a1338f5366c263a30847","24f6158e56865c90bcee1878","ddd3fa286de4",true,0,true,1802122708,2592000,1,"cbdd9181096e"]]','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7b50-7d75-b63e-a63fc7a212c3','start','{"result":{"acemq.jobs":"c$|xlRx&V5G)hZ0GuAavvM|v#H%~LrO-ci@Ow%lkk_}BvOw0@|m2`+vmZ%h~6RlK`n4St$52j%JVyHkdNTj5wG*t&g#Kr;uD3~KZ"},"stamp":"{\"at\":\"2027-01-09T21:38:27.847939Z\",\"position\":1}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7b50-7d75-b63e-a63fc7a212c3','acemq.wait pages','{"since":"2024-04-30T00:00:00Z","until":null,"jobs":2,"version":1,"position":2}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7c19-71d6-a1e0-35df52f87bb5','add up','{"result":{"fee":"0.30","raw":"AP8=","by year":{"2024":1}},"unfit":["dict[str, typing.Any]","`result[…]` is Decimal, and would arrive as text"],"places":"[[\"fee\",\"Decimal\"],[\"raw\",\"bytes\"],[\"by year\",\"keys int\"]]","stamp":"{\"at\":\"2027-01-09T21:38:28.005577Z\",\"position\":0}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7c1b-73b3-9290-3dc98865d8e9','quote','{"result":{"cents":500},"unfit":["<class ''tests.stored.programs.workflows.Price''>","`result.cents` would arrive with another value"],"converted":["`result.cents` would arrive with another value","cents"],"places":"[]","stamp":"{\"at\":\"2027-01-09T21:38:28.007029Z\",\"position\":0}"}','application/json');
INSERT INTO "acemq_job_steps" VALUES('01a2fc63-7c19-71d6-a1e0-35df52f87bb5','acemq.wait go','{"since":"2024-04-30T00:00:00Z","until":null,"type":"None","schema":{"type":"null"},"version":1,"position":1}','application/json');
CREATE TABLE acemq_job_subqueues (
	queue TEXT NOT NULL, 
	task TEXT NOT NULL, 
	node TEXT NOT NULL, 
	rank_key SMALLINT NOT NULL, 
	nonce BIGINT NOT NULL, 
	PRIMARY KEY (queue, task, node, rank_key, nonce)
);
INSERT INTO "acemq_job_subqueues" VALUES('words','echo','',0,2017537837127614017);
INSERT INTO "acemq_job_subqueues" VALUES('fulfilments','fulfil','',0,-1799530706607118);
INSERT INTO "acemq_job_subqueues" VALUES('payments','pay','',0,-1799530706607118);
INSERT INTO "acemq_job_subqueues" VALUES('results','echo','',0,-1799530706607118);
INSERT INTO "acemq_job_subqueues" VALUES('sagas','saga.place','',0,4157573954343492144);
INSERT INTO "acemq_job_subqueues" VALUES('waiting','order','',0,1093416220586485021);
INSERT INTO "acemq_job_subqueues" VALUES('waiting','saga.order','',0,3558061726119939950);
INSERT INTO "acemq_job_subqueues" VALUES('groups','echo','',0,615950454650423344);
INSERT INTO "acemq_job_subqueues" VALUES('bookings','flow','',0,823022845502373941);
INSERT INTO "acemq_job_subqueues" VALUES('bookings','saga.pay','',0,6277808193316458962);
INSERT INTO "acemq_job_subqueues" VALUES('imports','import','',0,7382390452108892902);
INSERT INTO "acemq_job_subqueues" VALUES('rows','row','',0,8265182117748575053);
INSERT INTO "acemq_job_subqueues" VALUES('subscriptions','subscription.unchanged','',0,7824490452128371922);
INSERT INTO "acemq_job_subqueues" VALUES('subscriptions','subscription.versioned','',0,296851397839300844);
INSERT INTO "acemq_job_subqueues" VALUES('subscriptions','subscription.unversioned','',0,807199009295312957);
INSERT INTO "acemq_job_subqueues" VALUES('gaps','gaps','',0,5390270434648078526);
INSERT INTO "acemq_job_subqueues" VALUES('gaps','page','',0,9015935981856944222);
INSERT INTO "acemq_job_subqueues" VALUES('documents','late','',0,4652042363495430937);
INSERT INTO "acemq_job_subqueues" VALUES('cancels','late','',0,7859965118741590762);
INSERT INTO "acemq_job_subqueues" VALUES('pages','page','',0,5505543926872592235);
INSERT INTO "acemq_job_subqueues" VALUES('cancels','acemq.wake','',0,6818216663269630477);
INSERT INTO "acemq_job_subqueues" VALUES('documents','acemq.wake','',0,3479963141306926332);
INSERT INTO "acemq_job_subqueues" VALUES('documents','acemq.cancel','',-100,6061395615461803579);
INSERT INTO "acemq_job_subqueues" VALUES('cancels','acemq.cancel','',-100,6259610057008643304);
INSERT INTO "acemq_job_subqueues" VALUES('invoices','loose','',0,3863553806685409913);
INSERT INTO "acemq_job_subqueues" VALUES('invoices','converted','',0,645315812839533544);
INSERT INTO "acemq_job_subqueues" VALUES('questions','ask','',0,7350059718530879940);
INSERT INTO "acemq_job_subqueues" VALUES('confirmations','confirm','',0,3512010225009560313);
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
INSERT INTO "acemq_job_ticks" VALUES('yearly','cluster',1799530706474334);
CREATE TABLE acemq_job_waits (
	job_id TEXT NOT NULL, 
	parent TEXT NOT NULL, 
	failed SMALLINT NOT NULL, 
	PRIMARY KEY (job_id, parent)
);
INSERT INTO "acemq_job_waits" VALUES('01a2fc63-7675-7fdc-8f75-e9bba9220ece','01a2fc63-7675-73b7-ae72-93bc5b7635f1',0);
INSERT INTO "acemq_job_waits" VALUES('01a2fc63-7675-7fdc-8f75-e9bba9220ece','01a2fc63-7670-71df-a5c7-74f3b2a78663',0);
INSERT INTO "acemq_job_waits" VALUES('018f2c4d-1400-7e99-812f-de189e5b2388','01a2fc63-7b56-727f-8a78-2fd8b8c700fb',0);
INSERT INTO "acemq_job_waits" VALUES('018f2c4d-1400-7e99-812f-de189e5b2388','01a2fc63-7b56-727f-8a78-2fd8b8c700fc',0);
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
INSERT INTO "acemq_jobs" VALUES('01a2fc63-761b-7127-8c51-e6946907be28','words','echo','',0,4953217106380829,4953130706380829,4953217106380829,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,4953217106380829,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"never"}','application/json',NULL,1,0,1,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2fc63-7670-71df-a5c7-74f3b2a78663','words','echo','',0,1799530706544364,1799530706544364,1799530706544364,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530706544364,NULL,'key',0,NULL,NULL,NULL,1,NULL,NULL,'{"word":"once"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2fc63-7671-7d03-9bd6-7760b334bd18','words','echo','',0,1799530706546030,1799530706546030,1799530706546030,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530706546030,NULL,NULL,NULL,'account',NULL,NULL,NULL,NULL,NULL,'{"word":"first"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2fc63-7675-73b7-ae72-93bc5b7635f1','words','echo','',0,1799530706549460,1799530706549460,1799530706549460,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530706549460,NULL,NULL,NULL,'account',NULL,NULL,1,NULL,NULL,'{"word":"second"}','application/json',NULL,1,-1,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2fc63-7675-7fdc-8f75-e9bba9220ece','words','echo','',0,1799530706551234,1799530706551234,1799530706551234,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530706551234,NULL,NULL,NULL,NULL,'["01a2fc63-7675-73b7-ae72-93bc5b7635f1","01a2fc63-7670-71df-a5c7-74f3b2a78663"]',0,NULL,NULL,NULL,'{"word":"last"}','application/json',NULL,1,-2,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2fc63-76f4-7c29-927a-bd659e544b5e','waiting','order','',0,2115149906774240,1799530706677745,2115149906774240,129220427,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530706677745,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"charge"}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2fc63-76f6-7b0e-bbf1-76208cf5b048','waiting','saga.order','',0,2115149906778012,1799530706678965,2115149906778012,129220427,0,0,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799530706678965,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"charge"}','application/json','{"acemq-saga":"1"}',1,0,4,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2fc63-7768-7ec6-806e-e9b5a66a6ff1','groups','echo','',0,1799530706794010,1799530706794010,1799530706794010,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530706794010,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"a"}','application/json','{"acemq-group":"a"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO "acemq_jobs" VALUES('01a2fc63-776b-7318-8dbd-80f6ff3b3a87','groups','echo','',0,1799530706795415,1799530706795415,1799530706795415,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530706795415,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"a"}','application/json','{"acemq-group":"a"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO "acemq_jobs" VALUES('01a2fc63-776b-7b42-bbd0-c29b3f676ce9','groups','echo','',0,1799530706795884,1799530706795884,1799530706795884,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530706795884,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"a"}','application/json','{"acemq-group":"a"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO "acemq_jobs" VALUES('01a2fc63-776c-723e-b033-c693aec7aebd','groups','echo','',0,1799530706796324,1799530706796324,1799530706796324,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530706796324,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"b"}','application/json','{"acemq-group":"b"}',1,0,0,NULL,NULL,320532805010673524);
INSERT INTO "acemq_jobs" VALUES('01a2fc63-7893-7f14-b37f-8be767a56234','bookings','flow','',0,2115149907121312,1799530707092923,2115149907121312,129220428,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530707092923,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"flow"}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2fc63-7895-7da4-b9b1-f3f83eb18142','bookings','saga.pay','',0,2115149907118288,1799530707094102,2115149907118288,129220428,0,0,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799530707094102,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"saga"}','application/json','{"acemq-saga":"1"}',1,0,4,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2fc63-7932-754d-bf9e-928a6a66bb05','imports','import','',0,2115149907272834,1799530707251343,2115149907272834,129220429,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530707251343,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2fc63-7940-7c8c-a04b-3caaaa7142b9','rows','row','',0,1799530707266228,1799530707266228,1799530707266228,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530707266228,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"number":0}','application/json','{"correlation-id":"01a2fc63-7932-754d-bf9e-928a6a66bb05"}',1,0,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2fc63-7940-7c8c-a04b-3caaaa7142ba','rows','row','',0,1799530707266228,1799530707266228,1799530707266228,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530707266228,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"number":1}','application/json','{"correlation-id":"01a2fc63-7932-754d-bf9e-928a6a66bb05"}',1,0,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2fc63-79bb-7e94-a17d-b11a0993f1e7','subscriptions','subscription.unchanged','',0,1714435200000000,1704067200000000,1714435200000000,6,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1704067200000000,NULL,'ada',0,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2fc63-79bf-75ee-b470-8289ea736234','subscriptions','subscription.versioned','',0,1714435200000000,1704067200000000,1714435200000000,6,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1704067200000000,NULL,'ada',0,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2fc63-79c0-7ab2-b583-5a17c3859970','subscriptions','subscription.unversioned','',0,1714435200000000,1704067200000000,1714435200000000,6,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1704067200000000,NULL,'ada',0,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2fc63-7b08-79a2-bb47-dca59b199dc8','gaps','gaps','',0,1714478400000000,1714435200000000,1714478400000000,1,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2fc63-7b56-727f-8a78-2fd8b8c700fb','pages','page','',0,1717027200000000,1714435200000000,1717027200000000,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1717027200000000,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,'{"number":20}','application/json','{"correlation-id":"01a2fc63-7b51-7c71-bb51-ecb63e913adc"}',1,0,1,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2fc63-7b56-727f-8a78-2fd8b8c700fc','pages','page','',0,1717027200000000,1714435200000000,1717027200000000,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1717027200000000,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,'{"number":21}','application/json','{"correlation-id":"01a2fc63-7b51-7c71-bb51-ecb63e913adc"}',1,0,1,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('018f2c4d-1400-7e99-812f-de189e5b2388','cancels','acemq.wake','',0,1714435200000000,1714435200000001,1714435200000000,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,'["01a2fc63-7b56-727f-8a78-2fd8b8c700fb","01a2fc63-7b56-727f-8a78-2fd8b8c700fc"]',1,NULL,NULL,NULL,'{"job_id":"01a2fc63-7b51-7c71-bb51-ecb63e913adc","signal":"acemq.jobs 8c87f8ac69f5ae50c0617f61","number":0}','application/json',NULL,1,-2,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2fc63-7c0e-7d15-909d-e61cdbcf7fbb','cancels','acemq.cancel','',-100,1714435200000000,1714435200000000,1714435200000000,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,1000,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"job_id":"01a2fc63-7b51-7c71-bb51-ecb63e913adc","actor":{"by":"ben","via":"code","request":null},"note":""}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2fc63-7c19-71d6-a1e0-35df52f87bb5','invoices','loose','',0,2030054400000000,1714435200000000,2030054400000000,1,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO "acemq_jobs" VALUES('01a2fc63-7c54-7949-a30b-ef6ef903370b','questions','ask','',0,1714435200000000,1714435200000000,1714435200000000,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json','{"acemq-cost":"5000","acemq-group":"costly"}',1,0,0,NULL,NULL,1078760863776025199);
INSERT INTO "acemq_jobs" VALUES('01a2fc63-7c56-784d-9245-bda99c21797f','questions','ask','',0,1714435200000000,1714435200000000,1714435200000000,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json','{"acemq-cost":"5000","acemq-group-rate":"5000/60.0","acemq-group":"large"}',1,0,0,NULL,NULL,728792133309772703);
INSERT INTO "acemq_jobs" VALUES('01a2fc63-7c57-7089-816e-068ebdaf52c8','questions','ask','',0,1714435800000000,1714435200000000,1714435200000000,1,1,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,'throttled','throttled; try again after 0:10:00',NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json','{"acemq-group":"throttled"}',1,0,2,NULL,NULL,2098440966289848335);
INSERT INTO "acemq_jobs" VALUES('01a2fc63-8339-706c-92b0-fbf11a8fedc5','confirmations','confirm','',0,1799530709827552,1799530709827552,1799530709827552,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530709827552,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"name":"confirmation"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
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
INSERT INTO "acemq_jobs_dead" VALUES('01a2fc63-7626-7523-a51f-7c4960417cb6','payments','pay','',0,1799530706517492,1799530706470704,1799530706470704,129220426,2,0,'vm:6650:1181e888',1799530706522966,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,'transient','the carrier is away',NULL,NULL,1799530706470704,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,1799530706525539,'transient','ConnectionError','the carrier is away','  Traceback (most recent call last):
    File "/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py", line 29, in pay
      await self.do("ship")
    File "/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  ConnectionError: the carrier is away','30a9d5514661b118',0,NULL,NULL);
INSERT INTO "acemq_jobs_dead" VALUES('01a2fc63-7686-7061-9058-073bbb361fa5','fulfilments','fulfil','',0,1799530706567009,1799530706567009,1799530706567009,129220426,1,0,'vm:6650:b4c189fa',1799530706573299,NULL,NULL,NULL,NULL,1,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530706567009,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,1799530706586795,'transient','ConnectionError','the carrier is away; a requeue does not repeat the failed step ''ship'', as the code has gone on since. If that work is still needed, requeue with --repeat-step ship, or in Python with repeat_step=''ship''','  Traceback (most recent call last):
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
  ConnectionError: the carrier is away','f3286239dd3e7be2',0,NULL,NULL);
INSERT INTO "acemq_jobs_dead" VALUES('01a2fc63-76ba-772b-b09d-fdde8e9cc454','sagas','saga.place','',0,1799530706619516,1799530706619516,1799530706619516,129220426,1,0,'vm:6650:eb7bc6d7',1799530706626887,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799530706619516,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"release"}','application/json','{"acemq-saga":"1"}',1,1799530706638950,'cancelled','compensated: FatalError','step ''book'' failed: no courier','  Traceback (most recent call last):
    File "/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py", line 66, in refuse
      raise FatalError("no courier")
  acemq.errors.FatalError: no courier','dc4d41e1b7eb5cb6',0,NULL,NULL);
INSERT INTO "acemq_jobs_dead" VALUES('01a2fc63-76bc-769a-a2ca-e8cea32cd6ce','sagas','saga.place','',0,1799530706620653,1799530706620653,1799530706620653,129220426,1,0,'vm:6650:eb7bc6d7',1799530706626887,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799530706620653,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"subject":"refund"}','application/json','{"acemq-saga":"1"}',1,1799530706638950,'fatal','unresolved: FatalError','''reserve'' could not be undone: the bank refuses (the saga ended with FatalError: step ''book'' failed: no courier)','  Traceback (most recent call last):
    File "/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py", line 63, in undo
      await self.do(undoing)
    File "/tmp/acemq-fxina1e0/tests/stored/programs/jobs.py", line 37, in do
      raise FatalError("the bank refuses") if what == "refund" else ConnectionError("the carrier is away")
  acemq.errors.FatalError: the bank refuses','half-done',0,NULL,NULL);
INSERT INTO "acemq_jobs_dead" VALUES('01a2fc63-7b17-7a26-bdce-67b7fb879023','gaps','page','',0,1714435200000000,1714435200000000,1714435200000000,1,1,0,'vm:6650:7b788861',1714435200000000,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"number":1}','application/json','{"correlation-id":"01a2fc63-7b08-79a2-bb47-dca59b199dc8"}',1,1714435200000000,'fatal','FatalError','unreadable','  Traceback (most recent call last):
    File "/tmp/acemq-fxina1e0/tests/stored/programs/workflows.py", line 94, in page
      raise FatalError("unreadable")
  acemq.errors.FatalError: unreadable','4691442cf426e770',0,NULL,NULL);
INSERT INTO "acemq_jobs_dead" VALUES('01a2fc63-7b50-7d75-b63e-a63fc7a212c3','documents','late','',0,1714478400000000,1714435200000000,1714478400000000,1,0,0,NULL,NULL,1714435200000000,'amy','mistake',NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"first":10}','application/json',NULL,1,1714435200000000,'cancelled',NULL,NULL,NULL,NULL,0,NULL,NULL);
INSERT INTO "acemq_jobs_dead" VALUES('01a2fc63-7b84-77f0-bf84-5f82c1444619','pages','page','',0,1717027200000000,1714435200000000,1717027200000000,0,0,0,NULL,NULL,1714435200000000,'amy','with its parent 01a2fc63-7b50-7d75-b63e-a63fc7a212c3: mistake',NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1717027200000000,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,'{"number":10}','application/json','{"correlation-id":"01a2fc63-7b50-7d75-b63e-a63fc7a212c3"}',1,1714435200000000,'cancelled',NULL,NULL,NULL,NULL,0,NULL,NULL);
INSERT INTO "acemq_jobs_dead" VALUES('01a2fc63-7b84-77f0-bf84-5f82c144461a','pages','page','',0,1717027200000000,1714435200000000,1717027200000000,0,0,0,NULL,NULL,1714435200000000,'amy','with its parent 01a2fc63-7b50-7d75-b63e-a63fc7a212c3: mistake',NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1717027200000000,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,'{"number":11}','application/json','{"correlation-id":"01a2fc63-7b50-7d75-b63e-a63fc7a212c3"}',1,1714435200000000,'cancelled',NULL,NULL,NULL,NULL,0,NULL,NULL);
INSERT INTO "acemq_jobs_dead" VALUES('01a2fc63-7b51-7c71-bb51-ecb63e913adc','cancels','late','',0,1714478400000000,1714435200000000,1714478400000000,1,0,0,NULL,NULL,1714435200000000,'ben',NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"first":20}','application/json',NULL,1,1714435200000000,'cancelled',NULL,NULL,NULL,NULL,0,NULL,NULL);
INSERT INTO "acemq_jobs_dead" VALUES('01a2fc63-7c1b-73b3-9290-3dc98865d8e9','invoices','converted','',0,1714435200000000,1714435200000000,1714435200000000,1,1,0,'vm:6650:defe828b',1714435200000000,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,1714435200000000,'unreadable','UnreadableResultError','the result of step ''quote'' changes when it is decoded: `result.cents` would arrive with another value; its class converts it at each reading, so convert it before you make the object','','dbe4bff59cfd5e4e',0,NULL,NULL);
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
INSERT INTO "acemq_jobs_done" VALUES('01a2fc63-75f6-750f-8e5f-fb206745ca55','results','echo','',0,4953130706380829,4953130706380829,4953130706380829,1,1,0,'vm:6650:bf71ed6a',4953130706380829,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,4953130706380829,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"Zoë €"}','application/json',NULL,1,4953130706380829,0,'succeeded',NULL);
INSERT INTO "acemq_jobs_done" VALUES('01a2fc63-7624-78a0-ad4e-589bb1ee7e23','words','echo','',0,1799530706469347,1799530706469347,1799530706469347,129220425,1,0,'vm:6650:06751991',1799530706480281,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799530706469347,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"word":"done"}','application/json',NULL,1,1799530706484276,3995,'succeeded',NULL);
INSERT INTO "acemq_jobs_done" VALUES('01a2fc63-7b17-7a26-bdce-67b7fb879022','gaps','page','',0,1714435200000000,1714435200000000,1714435200000000,1,1,0,'vm:6650:7b788861',1714435200000000,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"number":0}','application/json','{"correlation-id":"01a2fc63-7b08-79a2-bb47-dca59b199dc8"}',1,1714435200000000,0,'succeeded',NULL);
INSERT INTO "acemq_jobs_done" VALUES('01a2fc63-7b17-7a26-bdce-67b7fb879024','gaps','page','',0,1714435200000000,1714435200000000,1714435200000000,1,1,0,'vm:6650:7b788861',1714435200000000,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"number":2}','application/json','{"correlation-id":"01a2fc63-7b08-79a2-bb47-dca59b199dc8"}',1,1714435200000000,0,'succeeded',NULL);
INSERT INTO "acemq_jobs_done" VALUES('01a2fc63-7bb9-7d39-b917-238099d8d987','documents','acemq.cancel','',-100,1714435200000000,1714435200000000,1714435200000000,1,1,0,'vm:6650:1fb56408',1714435200000000,NULL,NULL,NULL,NULL,1000,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{"job_id":"01a2fc63-7b50-7d75-b63e-a63fc7a212c3","actor":{"by":"amy","via":"code","request":null},"note":"mistake"}','application/json',NULL,1,1714435200000000,0,'succeeded',NULL);
INSERT INTO "acemq_jobs_done" VALUES('018f2c4d-1400-7309-80c4-c697ea351552','documents','acemq.wake','',0,1714435200000000,1714435200000001,1714435200000000,1,1,0,'vm:6650:1fb56408',1714435200000000,NULL,NULL,NULL,NULL,5,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,'["01a2fc63-7b84-77f0-bf84-5f82c1444619","01a2fc63-7b84-77f0-bf84-5f82c144461a"]',1,NULL,NULL,NULL,'{"job_id":"01a2fc63-7b50-7d75-b63e-a63fc7a212c3","signal":"acemq.jobs 8c87f8ac69f5ae50c0617f61","number":0}','application/json',NULL,1,1714435200000000,0,'succeeded',NULL);
INSERT INTO "acemq_jobs_done" VALUES('01a2fc63-7c54-7949-a30b-ef6ef903370a','questions','ask','',0,1714435200000000,1714435200000000,1714435200000000,1,1,0,'vm:6650:c4d90e97',1714435200000000,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json','{"acemq-cost":"5000","acemq-group":"costly"}',1,1714435200000000,0,'succeeded',NULL);
INSERT INTO "acemq_jobs_done" VALUES('01a2fc63-7c56-784d-9245-bda99c21797e','questions','ask','',0,1714435200000000,1714435200000000,1714435200000000,1,1,0,'vm:6650:c4d90e97',1714435200000000,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1714435200000000,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json','{"acemq-cost":"5000","acemq-group-rate":"5000/60.0","acemq-group":"large"}',1,1714435200000000,0,'succeeded',NULL);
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
INSERT INTO "acemq_message" VALUES(1,1,0,0,1799530705444878,0,NULL,1799530705444878,NULL,'events','order.placed','{"x-acemq-id":"o-1","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"o-1","x-acemq-attempt":1,"x-acemq-first-seen":1799530705444,"x-acemq-origin":"acemq@vm","client":"Zo\u00eb \u20ac \ud83d\ude00","number":1}','{"type":"application/json","ordering_key":"f\u00fcr"}',X'AC010022626F756E6422');
INSERT INTO "acemq_message" VALUES(2,1,0,0,1799530705446219,0,NULL,1799530705446219,NULL,'','orders','{"x-acemq-id":"o-large","x-acemq-type":"orders","x-acemq-version":1,"x-acemq-correlation":"o-large","x-acemq-attempt":1,"x-acemq-first-seen":1799530705445,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC010163613964393930372D343964662D343531382D386432652D663936396438366264336166');
INSERT INTO "acemq_message" VALUES(3,4,0,0,1799530705446564,0,NULL,1799530705446564,NULL,'','urgent','{"x-acemq-id":"cfb9daac-8152-4573-be6e-4cc7ee056757","x-acemq-type":"urgent","x-acemq-version":1,"x-acemq-correlation":"cfb9daac-8152-4573-be6e-4cc7ee056757","x-acemq-attempt":1,"x-acemq-first-seen":1799530705446,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC0100226E6F726D616C22');
INSERT INTO "acemq_message" VALUES(4,3,0,0,1799530705446851,0,NULL,1799530705446851,NULL,'','urgent.high','{"x-acemq-id":"df7f9290-5ebc-4339-8ae3-09dce7a8b55e","x-acemq-type":"urgent","x-acemq-version":1,"x-acemq-correlation":"df7f9290-5ebc-4339-8ae3-09dce7a8b55e","x-acemq-attempt":1,"x-acemq-first-seen":1799530705446,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC0100226869676822');
INSERT INTO "acemq_message" VALUES(5,5,2,0,1799530706447144,0,NULL,1799530705447144,NULL,'','later','{"x-acemq-id":"31f81cc5-7384-469b-b865-6210ca90fa38","x-acemq-type":"later","x-acemq-version":1,"x-acemq-correlation":"31f81cc5-7384-469b-b865-6210ca90fa38","x-acemq-attempt":1,"x-acemq-first-seen":1799530706447,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC01002264756522');
INSERT INTO "acemq_message" VALUES(6,5,2,0,4953130705447402,0,NULL,1799530705447402,NULL,'','later','{"x-acemq-id":"483fba7b-580c-4a0d-a79f-ff7eda3b3ef6","x-acemq-type":"later","x-acemq-version":1,"x-acemq-correlation":"483fba7b-580c-4a0d-a79f-ff7eda3b3ef6","x-acemq-attempt":1,"x-acemq-first-seen":4953130705447,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC0100226E6576657222');
INSERT INTO "acemq_message" VALUES(8,6,2,0,1799530706461200,1,NULL,1799530705455867,NULL,'','failing','{"x-acemq-id":"4a4e8951-b49e-4b2e-bc5d-ceaf673c6fdd","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"4a4e8951-b49e-4b2e-bc5d-ceaf673c6fdd","x-acemq-attempt":2,"x-acemq-first-seen":1799530705455,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'227265747269656422');
INSERT INTO "acemq_message" VALUES(11,7,0,0,1799530705461913,0,NULL,1799530705461913,NULL,'','failing.dlq','{"x-acemq-id":"8fa0e1f2-d684-47a8-a4e8-422a078aa89d","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"8fa0e1f2-d684-47a8-a4e8-422a078aa89d","x-acemq-attempt":1,"x-acemq-first-seen":1799530705456,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no such customer","x-acemq-failed-queue":"failing","x-acemq-failed-at":1799530705460,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm"}','{"type":"application/json"}',X'2272656A656374656422');
INSERT INTO "acemq_message" VALUES(12,8,0,0,1799530705461913,0,NULL,1799530705461913,NULL,'','failing.parked','{"x-acemq-id":"c692a045-f953-492c-a231-0548429730ff","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"c692a045-f953-492c-a231-0548429730ff","x-acemq-attempt":1,"x-acemq-first-seen":1799530705456,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: look at it","x-acemq-failed-queue":"failing","x-acemq-failed-at":1799530705461,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm"}','{"type":"application/json"}',X'227061726B656422');
INSERT INTO "acemq_message" VALUES(13,9,0,0,1799530705486305,0,NULL,1799530705486305,NULL,'','ledger.0','{"x-acemq-id":"ab821b94-7c22-4d4e-b988-c7c81aea15a7","x-acemq-type":"ledger.0","x-acemq-version":1,"x-acemq-correlation":"ab821b94-7c22-4d4e-b988-c7c81aea15a7","x-acemq-attempt":1,"x-acemq-first-seen":1799530705485,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"rgEBa9IeBtIc6IO029brtqpSxy0niESQP28zjC+O+WbZtfinbVE+569dj7l1mqMNpQ==","x-acemq-mandatory":true}','{"type":"application/vnd.acemq.encrypted"}',X'AE01016B4BD6AA8B28AD442FA6C8CF5A1FE4BED36C73FF79C14438EDBFE346128B');
INSERT INTO "acemq_message" VALUES(14,9,0,0,1799530705486870,0,NULL,1799530705486870,NULL,'','ledger.0','{"x-acemq-id":"7fb9eaa7-2d3e-45fb-add9-cb143c98a671","x-acemq-type":"ledger.0","x-acemq-version":1,"x-acemq-correlation":"7fb9eaa7-2d3e-45fb-add9-cb143c98a671","x-acemq-attempt":1,"x-acemq-first-seen":1799530705486,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"rgEBa5u1jtl56g+6b02cD9R9V4Nw5NiNdQ3UpgKN5a10yJdEW1B2z7uzYB/fZHw6Kw==","x-acemq-mandatory":true}','{"type":"application/vnd.acemq.encrypted"}',X'AE01016BD6B0B8921E4B311C4FB55A6BE209D4A47712447AF22B4671D8CD720536');
INSERT INTO "acemq_message" VALUES(16,11,0,0,1799530705496554,0,NULL,1799530705496554,NULL,'','sums.b','{"x-acemq-id":"9529ff9f-7a7b-4def-8a8a-bf0b04d00b84","x-acemq-type":"sums","x-acemq-version":1,"x-acemq-correlation":"9529ff9f-7a7b-4def-8a8a-bf0b04d00b84","x-acemq-attempt":1,"x-acemq-first-seen":1799530705494,"x-acemq-origin":"acemq@vm","x-acemq-route":"a,b","x-acemq-route-position":1,"x-acemq-route-id":"f8aa4863-02cf-47fe-9725-d7d73a3cbf23"}','{"type":"application/json"}',X'32');
INSERT INTO "acemq_message" VALUES(17,14,1,0,1799530736241638,7,NULL,1799530706188370,'35b8ae94-ab51-4681/3','','journal.0','{"x-acemq-id":"860da3f3-73c6-445c-a443-deebb7818267","x-acemq-type":"journal.0","x-acemq-version":1,"x-acemq-correlation":"860da3f3-73c6-445c-a443-deebb7818267","x-acemq-attempt":1,"x-acemq-first-seen":1799530706187,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"journal:943263163","x-acemq-mandatory":true,"x-acemq-key":"ada"}','{"type":"application/json"}',X'31');
INSERT INTO "acemq_message" VALUES(18,14,1,0,1799530736241638,1,NULL,1799530706188995,'35b8ae94-ab51-4681/3','','journal.0','{"x-acemq-id":"285ac1d5-d366-45b9-a9c8-4d0d0ede1bef","x-acemq-type":"journal.0","x-acemq-version":1,"x-acemq-correlation":"285ac1d5-d366-45b9-a9c8-4d0d0ede1bef","x-acemq-attempt":1,"x-acemq-first-seen":1799530706188,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"journal:943263163","x-acemq-mandatory":true,"x-acemq-key":"ada"}','{"type":"application/json"}',X'32');
INSERT INTO "acemq_message" VALUES(19,17,0,0,1799530706245924,0,NULL,1799530706245924,NULL,'','journal.0.head','{"x-acemq-end-of-head":true,"x-acemq-orderly-stop":true,"x-acemq-crashes":3}','{"id":"c4096983-2139-4650-9bac-97cb5f0b10b8"}',X'');
INSERT INTO "acemq_message" VALUES(21,23,0,0,1799530706274611,0,NULL,1799530706274611,NULL,'','fees.mail.parked','{"x-acemq-id":"719cf93f-f4ed-4150-9ac0-5023e692e5c5","x-acemq-type":"fees","x-acemq-version":1,"x-acemq-correlation":"719cf93f-f4ed-4150-9ac0-5023e692e5c5","x-acemq-attempt":1,"x-acemq-first-seen":1799530706268,"x-acemq-origin":"acemq@vm","x-acemq-route":"charge,mail","x-acemq-route-position":1,"x-acemq-route-id":"029c9cf2-a2b3-444d-9cfb-acd4f050a56f","x-acemq-error":"the step in fees.charge has run, but its result would change: dict is not sent, because `dict[\u2026]` is Decimal, and would arrive as text; annotate it, as in dict[int, Decimal], or pass its JSON form: str(value), model_dump(mode=\"json\") or msgspec.to_builtins(value, str_keys=True)","x-acemq-failed-at":1799530706273,"x-acemq-failed-as":"parked","x-acemq-failed-doubt":"1799530706273 result","x-acemq-failed-queue":"fees.mail"}','{"type":"application/json"}',X'7B22666565223A22302E3330227D');
INSERT INTO "acemq_message" VALUES(23,25,0,0,1799530706363807,0,NULL,1799530706363807,NULL,'secrets','any','{"x-acemq-id":"secret-1","x-acemq-type":"any","x-acemq-version":1,"x-acemq-correlation":"secret-1","x-acemq-attempt":1,"x-acemq-first-seen":1799530706363,"x-acemq-origin":"acemq@vm"}','{"type":"application/vnd.acemq.encrypted"}',X'AE01016BF49A8861519C955C5EB77C7FC371F46700451548FED9B5BBE1019A8DC669E289E1590BBE424A');
INSERT INTO "acemq_message" VALUES(28,31,0,0,1799530706843508,0,NULL,1799530706843508,NULL,'','pay.dlq','{"x-acemq-id":"rejected","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no credit","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799530706843,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}','{"type":"application/json"}',X'35');
INSERT INTO "acemq_message" VALUES(29,32,0,0,1799530706852516,0,NULL,1799530706852516,NULL,'','pay.parked','{"x-acemq-id":"parked","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: odd","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799530706846,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}','{"type":"application/json"}',X'35');
INSERT INTO "acemq_message" VALUES(30,31,0,0,1799530706853457,0,NULL,1799530706853457,NULL,'','pay.dlq','{"x-acemq-id":"failed","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"exhausted 1 attempt: no reason given","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799530706848,"x-acemq-failed-as":"exhausted","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}','{"type":"application/json"}',X'35');
INSERT INTO "acemq_message" VALUES(35,35,0,0,1799530706955892,0,NULL,1799530706955892,NULL,'','refunds.dlq','{"x-acemq-id":"rejected","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1799530706944,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no credit","x-acemq-failed-queue":"refunds","x-acemq-failed-at":1799530706954,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm","acemq-refusals":1,"x-acemq-failed-doubt":"1799530706954 notice notices"}','{"type":"application/json","ordering_key":"ada"}',X'35');
INSERT INTO "acemq_message" VALUES(36,34,0,0,1799530706960015,0,NULL,1799530706960015,NULL,'','notices','{"x-acemq-id":"581fa3bc-f16f-4d07-acb2-c7de2b4dc4f1","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1799530706952,"x-acemq-origin":"acemq@vm","x-acemq-causation":"rejected","x-acemq-notice":"{\"x-acemq-error\":\"the handler rejected it: no credit\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799530706952,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}','{"type":"application/json"}',X'35');
INSERT INTO "acemq_message" VALUES(37,36,0,0,1799530706966080,0,NULL,1799530706966080,NULL,'','refunds.parked','{"x-acemq-id":"parked","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1799530706946,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: odd","x-acemq-failed-queue":"refunds","x-acemq-failed-at":1799530706965,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm","acemq-refusals":1}','{"type":"application/json","ordering_key":"ada"}',X'35');
INSERT INTO "acemq_message" VALUES(38,34,0,0,1799530706968803,0,NULL,1799530706968803,NULL,'','notices','{"x-acemq-id":"d8d51e3f-f2b4-4a6b-beea-6a750aa077c9","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1799530706964,"x-acemq-origin":"acemq@vm","x-acemq-causation":"parked","x-acemq-notice":"{\"x-acemq-error\":\"the handler parked it: odd\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799530706964,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}','{"type":"application/json"}',X'35');
INSERT INTO "acemq_message" VALUES(39,35,0,0,1799530706971512,0,NULL,1799530706971512,NULL,'','refunds.dlq','{"x-acemq-id":"failed","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1799530706950,"x-acemq-origin":"acemq@vm","x-acemq-error":"exhausted 1 attempt: no reason given","x-acemq-failed-queue":"refunds","x-acemq-failed-at":1799530706971,"x-acemq-failed-as":"exhausted","x-acemq-failed-by":"acemq@vm","acemq-refusals":1,"x-acemq-failed-doubt":"1799530706971 notice notices"}','{"type":"application/json","ordering_key":"ada"}',X'35');
INSERT INTO "acemq_message" VALUES(40,34,0,0,1799530706973672,0,NULL,1799530706973672,NULL,'','notices','{"x-acemq-id":"f743f211-50a7-4d8c-baf6-f5727f809a4a","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1799530706970,"x-acemq-origin":"acemq@vm","x-acemq-causation":"failed","x-acemq-notice":"{\"x-acemq-error\":\"exhausted 1 attempt: no reason given\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799530706970,\"x-acemq-failed-as\":\"exhausted\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}','{"type":"application/json"}',X'35');
INSERT INTO "acemq_message" VALUES(49,42,0,0,1799530707201194,0,NULL,1799530707201194,NULL,'','archive.parked','{"x-acemq-id":"parked","x-acemq-type":"entry","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1704067200000,"x-acemq-origin":"acemq@vm","x-acemq-error":"it may be a duplicate: it is older than the claims that its queue still has, so the work may be done. If the work is done, purge or skip it. Otherwise replay or resume it with force. To let messages wait longer, raise max_wait of the inbox","x-acemq-failed-queue":"archive","x-acemq-failed-at":1799530707201,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm","x-acemq-failed-doubt":"1799530707201 age"}','{"type":"application/json"}',X'227061726B656422');
INSERT INTO "acemq_message" VALUES(51,40,0,0,1799530707242555,0,NULL,1799530707242555,NULL,'','archive','{"x-acemq-id":"forced","x-acemq-type":"entry","x-acemq-version":1,"x-acemq-correlation":"forced","x-acemq-attempt":1,"x-acemq-first-seen":1704067200000,"x-acemq-origin":"acemq@vm","acemq-replayed-from":"archive.parked","acemq-replayed-at":"2027-01-09T21:38:27Z","acemq-replay-count":1,"x-acemq-forced-at":1799530707242}','{"type":"application/json"}',X'22666F7263656422');
CREATE TABLE acemq_meta (
  name TEXT PRIMARY KEY,
  value TEXT NOT NULL
) WITHOUT ROWID;
INSERT INTO "acemq_meta" VALUES('declared:35b8ae94-ab51-4681','1799530706245017:2e782404:cf3facec-86c9-449a-92b6-073dbb750239');
INSERT INTO "acemq_meta" VALUES('schema','1');
INSERT INTO "acemq_meta" VALUES('topology','2e782404:53527045728');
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
INSERT INTO "acemq_outbox" VALUES(1,'581fa3bc-f16f-4d07-acb2-c7de2b4dc4f1',NULL,'','notices',X'35','application/json','{"x-acemq-id":"581fa3bc-f16f-4d07-acb2-c7de2b4dc4f1","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1799530706952,"x-acemq-origin":"acemq@vm","x-acemq-causation":"rejected","x-acemq-notice":"{\"x-acemq-error\":\"the handler rejected it: no credit\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799530706952,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}',1799530706953,0,NULL,NULL,NULL,380139747,1799530706967);
INSERT INTO "acemq_outbox" VALUES(2,'d8d51e3f-f2b4-4a6b-beea-6a750aa077c9',NULL,'','notices',X'35','application/json','{"x-acemq-id":"d8d51e3f-f2b4-4a6b-beea-6a750aa077c9","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1799530706964,"x-acemq-origin":"acemq@vm","x-acemq-causation":"parked","x-acemq-notice":"{\"x-acemq-error\":\"the handler parked it: odd\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799530706964,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}',1799530706964,0,NULL,NULL,NULL,429800158,1799530706972);
INSERT INTO "acemq_outbox" VALUES(3,'f743f211-50a7-4d8c-baf6-f5727f809a4a',NULL,'','notices',X'35','application/json','{"x-acemq-id":"f743f211-50a7-4d8c-baf6-f5727f809a4a","x-acemq-type":"refunds","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1799530706970,"x-acemq-origin":"acemq@vm","x-acemq-causation":"failed","x-acemq-notice":"{\"x-acemq-error\":\"exhausted 1 attempt: no reason given\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799530706970,\"x-acemq-failed-as\":\"exhausted\",\"x-acemq-failed-by\":\"acemq@vm\",\"key\":\"ada\"}"}',1799530706970,0,NULL,NULL,NULL,527256080,1799530707025);
INSERT INTO "acemq_outbox" VALUES(4,'r-0','ada','','records',X'30','application/json','{"x-acemq-id":"r-0","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-0","x-acemq-attempt":1,"x-acemq-first-seen":1799530707303}',1799530707303,0,NULL,NULL,NULL,484145441,1799530707308);
INSERT INTO "acemq_outbox" VALUES(5,'r-1','ada','','records',X'31','application/json','{"x-acemq-id":"r-1","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-1","x-acemq-attempt":1,"x-acemq-first-seen":1799530707303}',1799530707304,0,NULL,NULL,NULL,0,NULL);
INSERT INTO "acemq_outbox" VALUES(6,'r-2','ada','','records',X'32','application/json','{"x-acemq-id":"r-2","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-2","x-acemq-attempt":1,"x-acemq-first-seen":1799530707304}',1799530707304,0,NULL,NULL,NULL,0,NULL);
INSERT INTO "acemq_outbox" VALUES(7,'92561837-f48f-4ad8-8a38-b4e946d2a597',NULL,'','hops.b',X'38','application/json','{"x-acemq-id":"h-1","x-acemq-type":"hops","x-acemq-version":1,"x-acemq-correlation":"h-1","x-acemq-attempt":1,"x-acemq-first-seen":1799530707324,"x-acemq-origin":"acemq@vm","x-acemq-route":"a,b","x-acemq-route-position":1,"x-acemq-route-id":"810672dd-3661-4f71-8010-ade54d620827"}',1799530707329,0,NULL,NULL,NULL,0,NULL);
INSERT INTO "acemq_outbox" VALUES(8,'cf1f20d8-6488-46dd-a5a0-5b3d3c869d83','ada','','vaults.3',X'AE01016BE681AD9544D1F2EAF17020516CF40E008A8BE75D43BBC104D2E4CD4CC8A894D5CD','application/vnd.acemq.encrypted','{"x-acemq-id":"cf1f20d8-6488-46dd-a5a0-5b3d3c869d83","x-acemq-type":"vaults.3","x-acemq-version":1,"x-acemq-correlation":"cf1f20d8-6488-46dd-a5a0-5b3d3c869d83","x-acemq-attempt":1,"x-acemq-first-seen":1799530707348,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"rgEBazS9GUhSVe0mZNZeNbb4VQPogOoLCpRyKQmFpd4duYBxbWk1X5RJ3twtyisrqw==","x-acemq-mandatory":true,"x-acemq-earlier-routing-key":{"$map":{"x-acemq-key-hash":"rgEBa8d1sGnKeWcdtjzMr54AHFTaTIUPp5ztJIL4ON6zmwEikoJV1tmX0tEwwrQaXg==","x-acemq-mandatory":true,"x-acemq-partition-key":313287821,"routing key":"vaults.1","x-acemq-target":"ordered 4 313287821"}},"x-acemq-target":"ordered 4 943263163"}',1799530707348,0,NULL,NULL,NULL,0,NULL);
INSERT INTO "acemq_outbox" VALUES(9,'59e95e6a-293b-44c5-a115-f218ae4f97b2','bob','','vaults.0',X'AE01016B3F406F0C82F0C8815008818E94CAC0E9F7E7009974993252EC60048D95C5F3194E','application/vnd.acemq.encrypted','{"x-acemq-id":"59e95e6a-293b-44c5-a115-f218ae4f97b2","x-acemq-type":"vaults.0","x-acemq-version":1,"x-acemq-correlation":"59e95e6a-293b-44c5-a115-f218ae4f97b2","x-acemq-attempt":1,"x-acemq-first-seen":1799530707350,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"rgEBa8YzjPu7JlsY5htxpOB3iVjIlkeWCwUK0yZf+3hIUtZB3aeu9Ao3vvAIz2v/nA==","x-acemq-mandatory":true,"x-acemq-earlier-routing-key":{"$map":{"x-acemq-key-hash":"rgEBayfZqsN/NNwcUM7tVnKRMwX/LdDA7415IBQJxxiAVyjFnO36aNoobONx1wvz8w==","x-acemq-mandatory":true,"x-acemq-partition-key":99338958,"routing key":"vaults.2","x-acemq-target":"ordered 4 99338958"}},"x-acemq-target":"ordered 4 2261164244"}',1799530707350,0,NULL,NULL,NULL,0,NULL);
INSERT INTO "acemq_outbox" VALUES(10,'f83cd91e-699d-497b-a87c-54c62ff3cd93','eve','','vaults.1',X'AE01016B84D145712789515EE3C699C4D8882D27DF3A54B881D3468C487A917F9D375F3039','application/vnd.acemq.encrypted','{"x-acemq-id":"f83cd91e-699d-497b-a87c-54c62ff3cd93","x-acemq-type":"vaults.1","x-acemq-version":1,"x-acemq-correlation":"f83cd91e-699d-497b-a87c-54c62ff3cd93","x-acemq-attempt":1,"x-acemq-first-seen":1799530707350,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"rgEBa6mxOpS4uVkmuptQxf620sICRP97tCwQUGWf802UMFWePtzXVBHtCW2BaleQFA==","x-acemq-mandatory":true,"x-acemq-earlier-routing-key":{"$map":{"x-acemq-key-hash":"rgEBawi+K3Y7g8K4dXipbysk0qAFV8XZ47f96FLr/XAk6xmZn7D6z8VwKxwXZLOiEg==","x-acemq-mandatory":true,"x-acemq-partition-key":576221780,"routing key":"vaults.0","x-acemq-target":"ordered 4 576221780"}},"x-acemq-target":"ordered 4 1537336773"}',1799530707350,0,NULL,NULL,NULL,0,NULL);
INSERT INTO "acemq_outbox" VALUES(11,'9ded5ed1-2c83-4e20-9f27-e2a6baf05308','zoë','','vaults.0',X'AE01016B9E8739B88361216776F3918176A2C44F6CA5674E975D9F7BE19E7AF5053411A3B1C3','application/vnd.acemq.encrypted','{"x-acemq-id":"9ded5ed1-2c83-4e20-9f27-e2a6baf05308","x-acemq-type":"vaults.0","x-acemq-version":1,"x-acemq-correlation":"9ded5ed1-2c83-4e20-9f27-e2a6baf05308","x-acemq-attempt":1,"x-acemq-first-seen":1799530707350,"x-acemq-origin":"acemq@vm","x-acemq-key-hash":"rgEBaynZ0wcIJoGUAeydzlAlrF3PhydYKm3kNhpBuR/dnyzfMrcFRRja7DvdP68IHQ==","x-acemq-mandatory":true,"x-acemq-earlier-routing-key":{"$map":{"x-acemq-key-hash":"rgEBawebny7M2Jzh9lVYkyCNladPfZ0WkZ9Z8bN9UuynrpOe5fcQED6QPHK5fjJwDA==","x-acemq-mandatory":true,"x-acemq-partition-key":1047649164,"routing key":"vaults.0","x-acemq-target":"ordered 4 1047649164"}},"x-acemq-target":"ordered 4 1125401212"}',1799530707350,0,NULL,NULL,NULL,0,NULL);
INSERT INTO "acemq_outbox" VALUES(12,'event-1',NULL,'','webhooks',X'35','application/json','{"x-acemq-id":"event-1","x-acemq-type":"webhooks","x-acemq-version":1,"x-acemq-correlation":"event-1","x-acemq-attempt":1,"x-acemq-first-seen":1799530707366,"x-acemq-origin":"acemq@vm"}',1799530707366,0,NULL,NULL,NULL,0,NULL);
INSERT INTO "acemq_outbox" VALUES(14,'f1bd9333-3405-5d65-93e8-433c47edc47d',NULL,'','webhooks',X'36','application/json','{"x-acemq-id":"f1bd9333-3405-5d65-93e8-433c47edc47d","x-acemq-type":"webhooks","x-acemq-version":1,"x-acemq-correlation":"event-1","x-acemq-attempt":1,"x-acemq-first-seen":1799530707368,"x-acemq-origin":"acemq@vm"}',1799530707368,2147483647,'may be a repeat: the outbox has message event-1 with another body or due time',NULL,NULL,0,NULL);
INSERT INTO "acemq_outbox" VALUES(15,'ae86778e-453f-40a2-98bd-3df0e4683cfb','bob','','entries',X'22656E74727922','application/json','{"x-acemq-id":"ae86778e-453f-40a2-98bd-3df0e4683cfb","x-acemq-type":"entries","x-acemq-version":1,"x-acemq-correlation":"ae86778e-453f-40a2-98bd-3df0e4683cfb","x-acemq-attempt":1,"x-acemq-first-seen":1799530709815,"x-acemq-origin":"acemq@vm"}',1799530709815,0,NULL,NULL,NULL,0,NULL);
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
INSERT INTO "acemq_queue" VALUES(14,'journal.0','{"ordered":true}');
INSERT INTO "acemq_queue" VALUES(15,'journal.0.dlq','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(16,'journal.0.parked','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(17,'journal.0.head','{}');
INSERT INTO "acemq_queue" VALUES(18,'fees.charge','{}');
INSERT INTO "acemq_queue" VALUES(19,'fees.mail','{}');
INSERT INTO "acemq_queue" VALUES(20,'fees.charge.dlq','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(21,'fees.charge.parked','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(22,'fees.mail.dlq','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(23,'fees.mail.parked','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(24,'secret','{"dead_letter":true}');
INSERT INTO "acemq_queue" VALUES(25,'secret-copy','{"dead_letter":true}');
INSERT INTO "acemq_queue" VALUES(26,'secret.dlq','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(27,'secret.parked','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(28,'secret-copy.dlq','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(29,'secret-copy.parked','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(30,'pay','{"dead_letter":true}');
INSERT INTO "acemq_queue" VALUES(31,'pay.dlq','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(32,'pay.parked','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(33,'refunds','{"dead_letter":true}');
INSERT INTO "acemq_queue" VALUES(34,'notices','{}');
INSERT INTO "acemq_queue" VALUES(35,'refunds.dlq','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(36,'refunds.parked','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(37,'accounts.0','{"ordered":true}');
INSERT INTO "acemq_queue" VALUES(38,'accounts.0.dlq','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(39,'accounts.0.parked','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(40,'archive','{"dead_letter":true}');
INSERT INTO "acemq_queue" VALUES(41,'archive.dlq','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(42,'archive.parked','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(43,'volumes.0','{"ordered":true}');
INSERT INTO "acemq_queue" VALUES(44,'volumes.0.dlq','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(45,'volumes.0.parked','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(46,'records','{}');
INSERT INTO "acemq_queue" VALUES(47,'entries','{}');
INSERT INTO "acemq_queue" VALUES(48,'hops.a','{}');
INSERT INTO "acemq_queue" VALUES(49,'hops.b','{}');
INSERT INTO "acemq_queue" VALUES(50,'hops.a.dlq','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(51,'hops.a.parked','{"type":"classic"}');
INSERT INTO "acemq_queue" VALUES(52,'vaults.3','{"ordered":true}');
INSERT INTO "acemq_queue" VALUES(53,'vaults.2','{"ordered":true}');
INSERT INTO "acemq_queue" VALUES(54,'vaults.1','{"ordered":true}');
INSERT INTO "acemq_queue" VALUES(55,'vaults.0','{"ordered":true}');
INSERT INTO "acemq_queue" VALUES(56,'webhooks','{}');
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
INSERT INTO "acemq_stream_offsets" VALUES('search','audit',41,1799530707376);
CREATE INDEX acemq_message_ready ON acemq_message (queue_id, rank_key, seq) WHERE state = 0;
CREATE INDEX acemq_message_waiting ON acemq_message (queue_id, visible_at, seq) WHERE state <> 0;
CREATE INDEX acemq_message_expiry ON acemq_message (expires_at) WHERE expires_at IS NOT NULL;
CREATE INDEX acemq_idempotency_expiry ON acemq_idempotency (expires_at);
CREATE INDEX acemq_idempotency_source ON acemq_idempotency (source, expires_at);
CREATE INDEX acemq_jobs_pending ON acemq_jobs (queue, task, node, rank_key, due_at, created_at, id) WHERE state = 0;
CREATE INDEX acemq_jobs_blocked_in ON acemq_jobs (queue, state, task) WHERE state < 0;
CREATE INDEX acemq_jobs_cancelled ON acemq_jobs (worker) WHERE cancel_at IS NOT NULL;
CREATE INDEX acemq_jobs_blocked ON acemq_jobs (lock_key, created_at, id) WHERE state < 0;
CREATE INDEX acemq_jobs_later ON acemq_jobs (queue, task, node, rank_key, due_at) WHERE state BETWEEN 0 AND 0 AND turn IS NOT NULL AND waiting > 0;
CREATE INDEX acemq_jobs_leased ON acemq_jobs (queue, task) WHERE state > 0;
CREATE INDEX acemq_jobs_scheduled ON acemq_jobs (schedule, scope) WHERE schedule IS NOT NULL;
CREATE INDEX acemq_jobs_turns ON acemq_jobs (queue, task, node, rank_key, turn, due_at, created_at, id) WHERE state BETWEEN 0 AND 0 AND turn IS NOT NULL AND waiting = 0;
CREATE INDEX acemq_jobs_done_queue_finished_at ON acemq_jobs_done (queue, finished_at, id);
CREATE INDEX acemq_jobs_done_task_finished_at ON acemq_jobs_done (task, finished_at, id);
CREATE INDEX acemq_jobs_done_finished_at ON acemq_jobs_done (finished_at, id);
CREATE INDEX acemq_jobs_dead_reason_dead_at ON acemq_jobs_dead (reason, dead_at, id);
CREATE INDEX acemq_jobs_dead_fault_dead_at ON acemq_jobs_dead (fault, dead_at, id);
CREATE INDEX acemq_jobs_dead_queue_dead_at ON acemq_jobs_dead (queue, dead_at, id);
CREATE INDEX acemq_jobs_dead_dead_at ON acemq_jobs_dead (dead_at, id);
CREATE INDEX acemq_jobs_dead_task_dead_at ON acemq_jobs_dead (task, dead_at, id);
CREATE INDEX acemq_job_waits_job_id_failed_parent ON acemq_job_waits (job_id, failed, parent);
CREATE INDEX acemq_job_waits_parent_failed_job ON acemq_job_waits (parent, failed, job_id);
CREATE INDEX acemq_job_dedupe_keys_job ON acemq_job_dedupe_keys (job_id);
CREATE INDEX acemq_job_dedupe_keys_expires_at ON acemq_job_dedupe_keys (expires_at);
CREATE INDEX acemq_job_claims_expires_at ON acemq_job_claims (expires_at);
CREATE INDEX acemq_job_claims_job ON acemq_job_claims (job_id);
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
INSERT INTO "sqlite_sequence" VALUES('acemq_queue',56);
INSERT INTO "sqlite_sequence" VALUES('acemq_message',52);
INSERT INTO "sqlite_sequence" VALUES('acemq_outbox',15);
COMMIT;
