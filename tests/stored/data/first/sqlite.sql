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
INSERT INTO "acemq_idempotency" VALUES('mail-1','CONFIRMED',1799139220136,NULL,1799139220136,4952739220140);
INSERT INTO "acemq_idempotency" VALUES('running','CLAIMED',1799139220146,NULL,1799139220146,4952739220146);
INSERT INTO "acemq_idempotency" VALUES('check:bill-1','CONFIRMED',1799139220168,NULL,1799139220168,4952739220170);
INSERT INTO "acemq_idempotency" VALUES('check:bill-2','CONFIRMED',1799139220172,NULL,1799139220172,4952739220173);
INSERT INTO "acemq_idempotency" VALUES('change-1','CONFIRMED',1799139220203,X'5DC8B1A896057E2E023BE534A9BA157F78EF07B290C10F0FD7A8624A6D9D020B',1799139220203,4952739220208);
INSERT INTO "acemq_idempotency" VALUES('secret-1','CONFIRMED',1799139220226,X'6FAAB015642BAE1A96DB7A903FA80B7852B4CCD1DF0A5B1063C25FBBAD1049E4',1799139220226,4952739220227);
INSERT INTO "acemq_idempotency" VALUES('accepted','CONFIRMED',1799139220265,NULL,1799139220265,4952739220265);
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
INSERT INTO "acemq_message" VALUES(1,1,0,0,1799139220004266,0,NULL,1799139220004266,NULL,'events','order.placed','{"x-acemq-id":"o-1","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"o-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139220003,"x-acemq-origin":"acemq@vm","client":"Zoë € 😀","number":1}','{"type":"application/json","ordering_key":"für"}',X'AC010022626F756E6422');
INSERT INTO "acemq_message" VALUES(2,1,0,0,1799139220008616,0,NULL,1799139220008616,NULL,'','orders','{"x-acemq-id":"o-large","x-acemq-type":"orders","x-acemq-version":1,"x-acemq-correlation":"o-large","x-acemq-attempt":1,"x-acemq-first-seen":1799139220004,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC010136303836323830632D353265612D346136662D626662332D393364636230376433363134');
INSERT INTO "acemq_message" VALUES(3,3,0,0,1799139220009188,0,NULL,1799139220009188,NULL,'','urgent','{"x-acemq-id":"13befe6b-a7bf-44aa-a679-5051f064feca","x-acemq-type":"urgent","x-acemq-version":1,"x-acemq-correlation":"13befe6b-a7bf-44aa-a679-5051f064feca","x-acemq-attempt":1,"x-acemq-first-seen":1799139220009,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC0100226E6F726D616C22');
INSERT INTO "acemq_message" VALUES(4,4,0,0,1799139220009777,0,NULL,1799139220009777,NULL,'','urgent.high','{"x-acemq-id":"2531779c-b064-4231-8a65-44f0ea4d83e4","x-acemq-type":"urgent","x-acemq-version":1,"x-acemq-correlation":"2531779c-b064-4231-8a65-44f0ea4d83e4","x-acemq-attempt":1,"x-acemq-first-seen":1799139220009,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC0100226869676822');
INSERT INTO "acemq_message" VALUES(5,5,2,0,1799139221010315,0,NULL,1799139220010315,NULL,'','later','{"x-acemq-id":"dffb4531-259d-4d85-b867-6956e38fc8fb","x-acemq-type":"later","x-acemq-version":1,"x-acemq-correlation":"dffb4531-259d-4d85-b867-6956e38fc8fb","x-acemq-attempt":1,"x-acemq-first-seen":1799139220010,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC01002264756522');
INSERT INTO "acemq_message" VALUES(6,5,2,0,4952739220010835,0,NULL,1799139220010835,NULL,'','later','{"x-acemq-id":"6a0710d9-be37-48f6-9166-05f33a5c4733","x-acemq-type":"later","x-acemq-version":1,"x-acemq-correlation":"6a0710d9-be37-48f6-9166-05f33a5c4733","x-acemq-attempt":1,"x-acemq-first-seen":1799139220010,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'AC0100226E6576657222');
INSERT INTO "acemq_message" VALUES(8,6,2,0,1799139221035383,1,NULL,1799139220025028,NULL,'','failing','{"x-acemq-id":"2658b91a-f871-46e6-aa21-8918793fb8c9","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"2658b91a-f871-46e6-aa21-8918793fb8c9","x-acemq-attempt":2,"x-acemq-first-seen":1799139220024,"x-acemq-origin":"acemq@vm"}','{"type":"application/json"}',X'227265747269656422');
INSERT INTO "acemq_message" VALUES(11,7,0,0,1799139220036174,0,NULL,1799139220036174,NULL,'','failing.dlq','{"x-acemq-id":"b4c6cd2b-c8f2-4297-9f9d-4cf3c4c1979b","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"b4c6cd2b-c8f2-4297-9f9d-4cf3c4c1979b","x-acemq-attempt":1,"x-acemq-first-seen":1799139220025,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no such customer","x-acemq-failed-queue":"failing","x-acemq-failed-at":1799139220035,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm"}','{"type":"application/json"}',X'2272656A656374656422');
INSERT INTO "acemq_message" VALUES(12,8,0,0,1799139220036174,0,NULL,1799139220036174,NULL,'','failing.parked','{"x-acemq-id":"7e385b41-1920-456c-af1a-539cbfad12b4","x-acemq-type":"failing","x-acemq-version":1,"x-acemq-correlation":"7e385b41-1920-456c-af1a-539cbfad12b4","x-acemq-attempt":1,"x-acemq-first-seen":1799139220025,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: look at it","x-acemq-failed-queue":"failing","x-acemq-failed-at":1799139220035,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm"}','{"type":"application/json"}',X'227061726B656422');
INSERT INTO "acemq_message" VALUES(13,9,0,0,1799139220067809,0,NULL,1799139220067809,NULL,'','ledger.0','{"x-acemq-id":"acb7145c-c7c7-4f89-ae36-f736230b1c19","x-acemq-type":"ledger.0","x-acemq-version":1,"x-acemq-correlation":"acb7145c-c7c7-4f89-ae36-f736230b1c19","x-acemq-attempt":1,"x-acemq-first-seen":1799139220064,"x-acemq-origin":"acemq@vm"}','{"type":"application/vnd.acemq.encrypted"}',X'AE01016B6384FBD31FEF093BD5C2FA57A16B5EBC34661BEA738215714E0DD8FAD4');
INSERT INTO "acemq_message" VALUES(14,9,0,0,1799139220068549,0,NULL,1799139220068549,NULL,'','ledger.0','{"x-acemq-id":"50424aff-cdc3-4421-b81c-a24904c955b4","x-acemq-type":"ledger.0","x-acemq-version":1,"x-acemq-correlation":"50424aff-cdc3-4421-b81c-a24904c955b4","x-acemq-attempt":1,"x-acemq-first-seen":1799139220068,"x-acemq-origin":"acemq@vm"}','{"type":"application/vnd.acemq.encrypted"}',X'AE01016BF9F4D4DE677A3FD2CFBD3416808946F8AAB875B0D416B1B2C87CB7660B');
INSERT INTO "acemq_message" VALUES(16,11,0,0,1799139220086163,0,NULL,1799139220086163,NULL,'','sums.b','{"x-acemq-id":"65f38867-a809-466e-b80a-d5983b86f146","x-acemq-type":"sums","x-acemq-version":1,"x-acemq-correlation":"65f38867-a809-466e-b80a-d5983b86f146","x-acemq-attempt":1,"x-acemq-first-seen":1799139220081,"x-acemq-origin":"acemq@vm","x-acemq-route":"a,b","x-acemq-route-position":1,"x-acemq-route-id":"a0d00238-ddd1-40b8-9d4a-427ab32de695"}','{"type":"application/json"}',X'32');
INSERT INTO "acemq_message" VALUES(18,15,0,0,1799139220218289,0,NULL,1799139220218289,NULL,'secrets','any','{"x-acemq-id":"secret-1","x-acemq-type":"any","x-acemq-version":1,"x-acemq-correlation":"secret-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139220218,"x-acemq-origin":"acemq@vm"}','{"type":"application/vnd.acemq.encrypted"}',X'AE01016B2D6FA2555CAC6C8F5DEA1B76B45EBB4DD1D82EB7E17AE8797203EA183484AF179A65480922F6');
INSERT INTO "acemq_message" VALUES(23,21,0,0,1799139220274125,0,NULL,1799139220274125,NULL,'','pay.dlq','{"x-acemq-id":"rejected","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"rejected","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler rejected it: no credit","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139220273,"x-acemq-failed-as":"rejected","x-acemq-failed-by":"acemq@vm"}','{"type":"application/json"}',X'35');
INSERT INTO "acemq_message" VALUES(24,22,0,0,1799139220276718,0,NULL,1799139220276718,NULL,'','pay.parked','{"x-acemq-id":"parked","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"parked","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"the handler parked it: odd","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139220276,"x-acemq-failed-as":"parked","x-acemq-failed-by":"acemq@vm"}','{"type":"application/json"}',X'35');
INSERT INTO "acemq_message" VALUES(25,21,0,0,1799139220281424,0,NULL,1799139220281424,NULL,'','pay.dlq','{"x-acemq-id":"failed","x-acemq-type":"pay","x-acemq-version":1,"x-acemq-correlation":"failed","x-acemq-attempt":1,"x-acemq-first-seen":1767225600000,"x-acemq-origin":"acemq@vm","x-acemq-error":"exhausted 1 attempt: no reason given","x-acemq-failed-queue":"pay","x-acemq-failed-at":1799139220280,"x-acemq-failed-as":"exhausted","x-acemq-failed-by":"acemq@vm"}','{"type":"application/json"}',X'35');
CREATE TABLE acemq_meta (
  name TEXT PRIMARY KEY,
  value TEXT NOT NULL
) WITHOUT ROWID;
INSERT INTO "acemq_meta" VALUES('schema','1');
INSERT INTO "acemq_meta" VALUES('topology','f2b5cc85:7');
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
INSERT INTO "acemq_outbox" VALUES(1,'r-0','ada','','records',X'30','application/json','{"x-acemq-id":"r-0","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-0","x-acemq-attempt":1,"x-acemq-first-seen":1799139220356}',1799139220356,0,NULL,NULL,NULL,1,1799139220364);
INSERT INTO "acemq_outbox" VALUES(2,'r-1','ada','','records',X'31','application/json','{"x-acemq-id":"r-1","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-1","x-acemq-attempt":1,"x-acemq-first-seen":1799139220357}',1799139220357,0,NULL,NULL,NULL,0,NULL);
INSERT INTO "acemq_outbox" VALUES(3,'r-2','ada','','records',X'32','application/json','{"x-acemq-id":"r-2","x-acemq-type":"order.placed","x-acemq-version":1,"x-acemq-correlation":"r-2","x-acemq-attempt":1,"x-acemq-first-seen":1799139220357}',1799139220357,0,NULL,NULL,NULL,0,NULL);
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
INSERT INTO "acemq_queue" VALUES(3,'urgent','{}');
INSERT INTO "acemq_queue" VALUES(4,'urgent.high','{}');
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
CREATE INDEX acemq_message_ready ON acemq_message (queue_id, rank_key, seq) WHERE state = 0;
CREATE INDEX acemq_message_waiting ON acemq_message (queue_id, visible_at, seq) WHERE state <> 0;
CREATE INDEX acemq_message_expiry ON acemq_message (expires_at) WHERE expires_at IS NOT NULL;
CREATE INDEX acemq_idempotency_expiry ON acemq_idempotency (expires_at);
CREATE INDEX acemq_outbox_order ON acemq_outbox (order_key, seq) WHERE COALESCE(published_at, 0) = 0;
CREATE INDEX acemq_outbox_pending ON acemq_outbox (created_at, id) WHERE published_at IS NULL;
CREATE INDEX acemq_outbox_published ON acemq_outbox (published_at) WHERE published_at IS NOT NULL;
DELETE FROM "sqlite_sequence";
INSERT INTO "sqlite_sequence" VALUES('acemq_queue',24);
INSERT INTO "sqlite_sequence" VALUES('acemq_message',25);
INSERT INTO "sqlite_sequence" VALUES('acemq_outbox',3);
COMMIT;
