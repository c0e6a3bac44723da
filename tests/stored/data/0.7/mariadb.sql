CREATE TABLE `acemq_binding` (
  `exchange` varbinary(255) NOT NULL,
  `pattern` varbinary(255) NOT NULL,
  `queue_id` int(11) NOT NULL,
  PRIMARY KEY (`exchange`,`queue_id`,`pattern`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_binding` VALUES (0x6576656E7473,0x6F726465722E2A,1);
INSERT INTO `acemq_binding` VALUES (0x686F7073,0x61,32);
INSERT INTO `acemq_binding` VALUES (0x686F7073,0x62,33);
INSERT INTO `acemq_binding` VALUES (0x73656372657473,'',14);
INSERT INTO `acemq_binding` VALUES (0x73656372657473,'',15);
INSERT INTO `acemq_binding` VALUES (0x73756D73,0x61,10);
INSERT INTO `acemq_binding` VALUES (0x73756D73,0x62,11);
CREATE TABLE `acemq_exchange` (
  `name` varbinary(255) NOT NULL,
  `kind` varbinary(16) NOT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_exchange` VALUES (0x6576656E7473,0x746F706963);
INSERT INTO `acemq_exchange` VALUES (0x686F7073,0x646972656374);
INSERT INTO `acemq_exchange` VALUES (0x73656372657473,0x66616E6F7574);
INSERT INTO `acemq_exchange` VALUES (0x73756D73,0x646972656374);
CREATE TABLE `acemq_exclusive` (
  `queue_id` int(11) NOT NULL,
  `holder` varbinary(255) NOT NULL,
  `token` bigint(20) NOT NULL,
  `until_at` bigint(20) NOT NULL,
  PRIMARY KEY (`queue_id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_exclusive` VALUES (27,0x31633061616538342D363833302D343564612F32,1,0);
CREATE TABLE `acemq_held` (
  `seq` bigint(20) NOT NULL AUTO_INCREMENT,
  `name` varbinary(255) NOT NULL,
  `partition_number` int(11) NOT NULL,
  `partition_count` int(11) NOT NULL,
  `key_hash` bigint(20) NOT NULL,
  `order_key` text DEFAULT NULL,
  `message_id` text NOT NULL,
  `held_at` bigint(20) NOT NULL,
  `last_error` text NOT NULL,
  `attempts` int(11) NOT NULL,
  `crashes` int(11) NOT NULL,
  `body_size` bigint(20) NOT NULL,
  `body` longblob NOT NULL,
  `headers` longtext NOT NULL,
  `properties` text NOT NULL,
  PRIMARY KEY (`seq`),
  KEY `acemq_held_keys` (`partition_number`,`name`,`key_hash`,`seq`),
  KEY `acemq_held_order` (`key_hash`,`name`,`seq`)
) ENGINE=InnoDB AUTO_INCREMENT=3 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_held` VALUES (1,0x6163636F756E7473,0,1,943263163,'ada','7e58a746-3caf-45b2-a739-9987e242cf49',1799139270395,'no such account (raised in tests.stored.programs.once:accounts_on.<locals>.book)',1,0,7,0x22616461203122,'{\"x-acemq-id\":\"7e58a746-3caf-45b2-a739-9987e242cf49\",\"x-acemq-type\":\"accounts.0\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"7e58a746-3caf-45b2-a739-9987e242cf49\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139270382,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-key-hash\":\"accounts:943263163\",\"x-acemq-mandatory\":true}','{\"queue\": \"accounts.0\", \"exchange\": \"\", \"routing_key\": \"accounts.0\", \"content_type\": \"application/json\"}');
INSERT INTO `acemq_held` VALUES (2,0x6163636F756E7473,0,1,943263163,'ada','e5a53f13-b54b-4155-81d9-2c4ec603e795',1799139270402,'',0,0,7,0x22616461203222,'{\"x-acemq-id\":\"e5a53f13-b54b-4155-81d9-2c4ec603e795\",\"x-acemq-type\":\"accounts.0\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"e5a53f13-b54b-4155-81d9-2c4ec603e795\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139270386,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-key-hash\":\"accounts:943263163\",\"x-acemq-mandatory\":true}','{\"queue\": \"accounts.0\", \"exchange\": \"\", \"routing_key\": \"accounts.0\", \"content_type\": \"application/json\"}');
CREATE TABLE `acemq_idempotency` (
  `message_id` varbinary(255) NOT NULL,
  `state` varchar(16) NOT NULL,
  `token` bigint(20) NOT NULL,
  `fingerprint` tinyblob DEFAULT NULL,
  `recorded_at` bigint(20) NOT NULL,
  `expires_at` bigint(20) NOT NULL,
  PRIMARY KEY (`message_id`),
  KEY `acemq_idempotency_expiry` (`expires_at`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_idempotency` VALUES (0x6163636F756E74733A63653136356233382D623039642D346265362D393836372D643762646333303431666333,'CONFIRMED',1799139270406,0xAC6D71011E58E16CB5AC6297,1799139270406,4952739270406);
INSERT INTO `acemq_idempotency` VALUES (0x6163656D713A20636C61696D73206279206D65737361676520696420616C6F6E65,'CONFIRMED',0,NULL,1799139269203,9007199254740992);
INSERT INTO `acemq_idempotency` VALUES (0x6163656D713A20636C61696D73206279207374657020616C6F6E65,'CONFIRMED',0,NULL,4953344069215,9007199254740992);
INSERT INTO `acemq_idempotency` VALUES (0x6163656D713A20636C61696D732062792073747265616D20616C6F6E65,'CONFIRMED',0,NULL,4953344070057,9007199254740992);
INSERT INTO `acemq_idempotency` VALUES (0x61756469742072656164206279207365617263682F6E6F74653A656E7472792D31,'CONFIRMED',1799139270104,0xAC6D71016B86B273FF34FCE1,1799139270104,4952739270104);
INSERT INTO `acemq_idempotency` VALUES (0x61756469742072656164206279207365617263682F6E6F74653A656E7472792D32,'CONFIRMED',1799139270106,0xAC6D71016B86B273FF34FCE1,1799139270106,4952739270106);
INSERT INTO `acemq_idempotency` VALUES (0x61756469743A656E7472792D31,'CONFIRMED',-1799139270104,NULL,1799139270104,4952739270104);
INSERT INTO `acemq_idempotency` VALUES (0x61756469743A656E7472792D32,'CONFIRMED',-1799139270106,NULL,1799139270106,4952739270106);
INSERT INTO `acemq_idempotency` VALUES (0x62696C6C696E672E636865636B3A62696C6C2D31,'CONFIRMED',1799139269230,NULL,1799139269230,4952739269232);
INSERT INTO `acemq_idempotency` VALUES (0x62696C6C696E672E636865636B3A62696C6C2D32,'CONFIRMED',1799139269229,NULL,1799139269229,4952739269231);
INSERT INTO `acemq_idempotency` VALUES (0x6368616E6765733A6368616E67652D31,'CONFIRMED',1799139269264,0x5DC8B1A896057E2E023BE534A9BA157F78EF07B290C10F0FD7A8624A6D9D020B,1799139269264,4952739269265);
INSERT INTO `acemq_idempotency` VALUES (0x636865636B3A62696C6C2D31,'CONFIRMED',-1799139269230,NULL,1799139269230,4952739269232);
INSERT INTO `acemq_idempotency` VALUES (0x636865636B3A62696C6C2D32,'CONFIRMED',-1799139269229,NULL,1799139269229,4952739269231);
INSERT INTO `acemq_idempotency` VALUES (0x686F70732E613A682D31,'CONFIRMED',1799139270578,0xAC6D71014B227777D4DD1FC6,1799139270578,4952739270578);
INSERT INTO `acemq_idempotency` VALUES (0x6D61696C733A6D61696C2D31,'CONFIRMED',1799139269208,NULL,1799139269208,4952739269210);
INSERT INTO `acemq_idempotency` VALUES (0x7061793A6163636570746564,'CONFIRMED',1799139270057,0xAC6D7101EF2D127DE37B942B,1799139270057,4952739270057);
INSERT INTO `acemq_idempotency` VALUES (0x7061793A6661696C6564,'REFUSED',1799139270069,0x5B22657868617573746564222C302C223933353038373264373132613132376334393464376463333565343662306263222C223564323861393066343439386138313436316566626166366636323861313964222C226566326431323764653337623934326261616430363134356535346230633631222C313736373232353630303030302C302C66616C73652C5B2237333138323735313835643133653232225D2C2265663264313237646533376239343262225D,1799139270069,-4952739270069);
INSERT INTO `acemq_idempotency` VALUES (0x7061793A7061726B6564,'REFUSED',1799139270065,0x5B227061726B6564222C302C223933353038373264373132613132376334393464376463333565343662306263222C226262653764336432653332386531663662666461393230613236386232313664222C226566326431323764653337623934326261616430363134356535346230633631222C313736373232353630303030302C302C747275652C5B2230373366333937643335346430393432225D2C2265663264313237646533376239343262225D,1799139270065,-4952739270065);
INSERT INTO `acemq_idempotency` VALUES (0x7061793A72656A6563746564,'REFUSED',1799139270061,0x5B2272656A6563746564222C302C223933353038373264373132613132376334393464376463333565343662306263222C223230636439333861326561363466363132623335323362633932313931333063222C226566326431323764653337623934326261616430363134356535346230633631222C313736373232353630303030302C302C747275652C5B2234356135333036386565393131396138225D2C2265663264313237646533376239343262225D,1799139270061,-4952739270061);
INSERT INTO `acemq_idempotency` VALUES (0x726566756E64733A6163636570746564,'CONFIRMED',1799139270253,0xAC6D7101EF2D127DE37B942B,1799139270253,4952739270253);
INSERT INTO `acemq_idempotency` VALUES (0x726566756E64733A6661696C6564,'REFUSED',1799139270269,0x5B22657868617573746564222C302C223466646331646238636565663130363466396238616136663763363063646334222C223564323861393066343439386138313436316566626166366636323861313964222C226566326431323764653337623934326261616430363134356535346230633631222C313739393133393237303234382C302C66616C73652C5B2237333138323735313835643133653232225D2C2265663264313237646533376239343262225D,1799139270269,-4952739270269);
INSERT INTO `acemq_idempotency` VALUES (0x726566756E64733A7061726B6564,'REFUSED',1799139270262,0x5B227061726B6564222C302C223466646331646238636565663130363466396238616136663763363063646334222C226262653764336432653332386531663662666461393230613236386232313664222C226566326431323764653337623934326261616430363134356535346230633631222C313739393133393237303234362C302C747275652C5B2230373366333937643335346430393432225D2C2265663264313237646533376239343262225D,1799139270262,-4952739270262);
INSERT INTO `acemq_idempotency` VALUES (0x726566756E64733A72656A6563746564,'REFUSED',1799139270256,0x5B2272656A6563746564222C302C223466646331646238636565663130363466396238616136663763363063646334222C223230636439333861326561363466363132623335323362633932313931333063222C226566326431323764653337623934326261616430363134356535346230633631222C313739393133393237303234352C302C747275652C5B2234356135333036386565393131396138225D2C2265663264313237646533376239343262225D,1799139270256,-4952739270256);
INSERT INTO `acemq_idempotency` VALUES (0x72756E6E696E67,'CLAIMED',1799139269214,NULL,1799139269214,4952739269214);
INSERT INTO `acemq_idempotency` VALUES (0x7365637265742D31,'CONFIRMED',1799139269280,0x73A4C324BF68A323F3BBA0EC260D6D7EB2910E00A690773B3412A0ADFAD0D5F8,1799139269280,4952739269281);
CREATE TABLE `acemq_job_attempts` (
  `job_id` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `fence` bigint(20) NOT NULL,
  `attempt` int(11) NOT NULL,
  `counted` smallint(6) NOT NULL,
  `worker` varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `started_at` bigint(20) DEFAULT NULL,
  `ended_at` bigint(20) NOT NULL,
  `outcome` varchar(16) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `reason` varchar(32) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `error_type` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `error` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `traceback` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `retry_at` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`job_id`,`fence`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-9bae-7b6c-b817-260659c02457',127654678,1,1,'vm:13840:0533634f',1799139269600013,1799139269610274,'retried','transient','ConnectionError','the carrier is away','  Traceback (most recent call last):\n    File \"/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py\", line 29, in pay\n      await self.do(\"ship\")\n    File \"/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  ConnectionError: the carrier is away',1799139269610274);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-9bae-7b6c-b817-260659c02457',127654679,2,1,'vm:13840:0533634f',1799139269619149,1799139269623628,'dead','transient','ConnectionError','the carrier is away','  Traceback (most recent call last):\n    File \"/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py\", line 29, in pay\n      await self.do(\"ship\")\n    File \"/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  ConnectionError: the carrier is away',NULL);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-9c22-7f94-836d-4e15e30ae45a',127654678,1,1,'vm:13840:72abb78b',1799139269689428,1799139269709776,'dead','transient','ConnectionError','the carrier is away; a requeue does not repeat the failed step \'ship\', as the code has gone on since. If that work is still needed, requeue with --repeat-step ship, or in Python with repeat_step=\'ship\'','  Traceback (most recent call last):\n    File \"/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py\", line 49, in fulfil\n      await job.step(\"ship\", self.do, \"ship\", retry=TWICE)\n    File \"/tmp/acemq-4mylj6tm/acemq/jobs/tasks/context.py\", line 279, in step\n      return await self._run.steps.run(name, partial(call, *args, **kwargs), retry)\n             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n    File \"/tmp/acemq-4mylj6tm/acemq/jobs/worker/workflow/workflow.py\", line 55, in run\n      return (await self._guarded(step, partial(self._step, step))).unwrap()\n             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n    File \"/tmp/acemq-4mylj6tm/acemq/jobs/worker/workflow/steps.py\", line 75, in unwrap\n      raise self.error\n    File \"/tmp/acemq-4mylj6tm/acemq/jobs/worker/workflow/steps.py\", line 312, in _call\n      returned = await returned\n                 ^^^^^^^^^^^^^^\n    File \"/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  ConnectionError: the carrier is away',NULL);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-9c7c-7f71-ba53-ff096ad3423f',127654679,1,1,'vm:13840:73ddad2a',1799139269780576,1799139269795718,'dead','cancelled','compensated: FatalError','step \'book\' failed: no courier','  Traceback (most recent call last):\n    File \"/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py\", line 66, in refuse\n      raise FatalError(\"no courier\")\n  acemq.errors.FatalError: no courier',NULL);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-9c7f-7b8e-b4cb-19eaead3ae92',127654679,1,1,'vm:13840:73ddad2a',1799139269780576,1799139269795718,'dead','fatal','unresolved: FatalError','\'reserve\' could not be undone: the bank refuses (the saga ended with FatalError: step \'book\' failed: no courier)','  Traceback (most recent call last):\n    File \"/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py\", line 63, in undo\n      await self.do(undoing)\n    File \"/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  acemq.errors.FatalError: the bank refuses',NULL);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-9cc3-72c3-85df-d601fcc01091',127654679,1,0,'vm:13840:66aa879c',1799139269852883,1799139269914601,'snoozed',NULL,NULL,'waits for signal \'a\'; waits for signal \'b\'',NULL,2114758469914601);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-9cc3-72c3-85df-d601fcc01091',127654680,1,0,'vm:13840:166a2dba',1799139269959186,1799139269981273,'snoozed',NULL,NULL,'waits for signal \'a\'',NULL,2114758469981273);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-9cc6-7342-b027-0c38a2cf0ece',127654679,1,0,'vm:13840:66aa879c',1799139269852883,1799139269921372,'snoozed',NULL,NULL,'step \'flow\' waits for signal \'a\'; waits for signal \'b\'',NULL,2114758469921372);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-9cc6-7342-b027-0c38a2cf0ece',127654680,1,0,'vm:13840:166a2dba',1799139269959186,1799139269984353,'snoozed',NULL,NULL,'step \'flow\' waits for signal \'a\'',NULL,2114758469984353);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-9f17-7e85-bfb6-e3eb05c0ce5f',127654681,1,0,'vm:13840:db2bd3d5',1799139270445790,1799139270473967,'snoozed',NULL,NULL,'waits for signal \'go\'',NULL,2114758470473967);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-9f1a-7bf0-bd86-10aa937287ff',127654681,1,0,'vm:13840:db2bd3d5',1799139270445790,1799139270469220,'snoozed',NULL,NULL,'step \'refuse\' waits for signal \'go\'',NULL,2114758470469220);
CREATE TABLE `acemq_job_audit` (
  `id` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `at` bigint(20) NOT NULL,
  `by` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `via` varchar(16) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `request` varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `action` varchar(40) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `target` varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `filter` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `affected` int(11) NOT NULL,
  `skipped` int(11) NOT NULL,
  `sample` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `detail` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  PRIMARY KEY (`id`),
  KEY `acemq_job_audit_at` (`at`,`id`),
  KEY `acemq_job_audit_target_at` (`target`,`at`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_audit` VALUES ('01799139269657047687-71e2c2b072e3c7',1799139269655381,'code','code',NULL,'limit','words',NULL,1,0,NULL,'1000 per 60 s');
INSERT INTO `acemq_job_audit` VALUES ('01799139270015258681-e09995e41325a8',1799139270015310,'code','code',NULL,'cap_groups','groups',NULL,1,0,NULL,'1');
CREATE TABLE `acemq_job_breakers` (
  `task` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `state` smallint(6) NOT NULL DEFAULT 0,
  `generation` int(11) NOT NULL DEFAULT 0,
  `forced_by` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `window_at` bigint(20) NOT NULL DEFAULT 0,
  `failures` int(11) NOT NULL DEFAULT 0,
  `ended` int(11) NOT NULL DEFAULT 0,
  `until` bigint(20) DEFAULT NULL,
  `probes` int(11) NOT NULL DEFAULT 1,
  `good` int(11) NOT NULL DEFAULT 0,
  PRIMARY KEY (`task`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
CREATE TABLE `acemq_job_claims` (
  `task` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `idempotency_key` varbinary(1020) NOT NULL,
  `job_id` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `fence` bigint(20) NOT NULL,
  `state` smallint(6) NOT NULL,
  `expires_at` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`task`,`idempotency_key`),
  KEY `acemq_job_claims_expires_at` (`expires_at`),
  KEY `acemq_job_claims_job` (`job_id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
CREATE TABLE `acemq_job_dedupe_keys` (
  `task` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `dedupe_key` varbinary(1020) NOT NULL,
  `job_id` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `until` smallint(6) NOT NULL,
  `expires_at` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`task`,`dedupe_key`),
  KEY `acemq_job_dedupe_keys_job` (`job_id`),
  KEY `acemq_job_dedupe_keys_expires_at` (`expires_at`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_dedupe_keys` VALUES ('echo',0x6B6579,'01a2e50e-9c06-753a-a946-4767376aa8c2',0,NULL);
CREATE TABLE `acemq_job_followups` (
  `at` bigint(20) NOT NULL,
  `nonce` bigint(20) NOT NULL,
  `kind` varchar(16) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `name` varbinary(1020) NOT NULL,
  PRIMARY KEY (`at`,`nonce`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
CREATE TABLE `acemq_job_locks` (
  `lock_key` varbinary(1020) NOT NULL,
  `head` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  PRIMARY KEY (`lock_key`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_locks` VALUES (0x6163636F756E74,'01a2e50e-9c09-7dfa-8016-caf68fa4a371');
CREATE TABLE `acemq_job_maintenance` (
  `name` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `worker` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `lease_until` bigint(20) NOT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_maintenance` VALUES ('retention','vm:13840:72abb78b',1799139749745120);
CREATE TABLE `acemq_job_meta` (
  `name` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `value` varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_meta` VALUES ('installation','aa516464-6184-49e4-bf2e-3514d762693f');
INSERT INTO `acemq_job_meta` VALUES ('version','2');
CREATE TABLE `acemq_job_occurrences` (
  `id` varchar(220) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `name` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `scope` varchar(70) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `due_at` bigint(20) NOT NULL,
  `outcome` varchar(16) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `job_id` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `count` int(11) NOT NULL,
  `made_at` bigint(20) NOT NULL,
  `triggered_by` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  PRIMARY KEY (`id`),
  KEY `acemq_job_occurrences_name_due_at` (`name`,`due_at`),
  KEY `acemq_job_occurrences_made_at` (`made_at`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
CREATE TABLE `acemq_job_queues` (
  `name` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `cap` int(11) DEFAULT NULL,
  `rate_starts` int(11) DEFAULT NULL,
  `rate_per` bigint(20) DEFAULT NULL,
  `paused_at` bigint(20) DEFAULT NULL,
  `paused_by` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `note` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `keep_done` bigint(20) DEFAULT NULL,
  `keep_dead` bigint(20) DEFAULT NULL,
  `revision` int(11) NOT NULL DEFAULT 1,
  `group_cap` int(11) DEFAULT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_queues` VALUES ('bookings',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO `acemq_job_queues` VALUES ('fulfilments',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO `acemq_job_queues` VALUES ('groups',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,1);
INSERT INTO `acemq_job_queues` VALUES ('payments',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO `acemq_job_queues` VALUES ('results',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO `acemq_job_queues` VALUES ('sagas',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO `acemq_job_queues` VALUES ('waiting',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL);
INSERT INTO `acemq_job_queues` VALUES ('words',NULL,1000,60000000,NULL,NULL,NULL,NULL,NULL,1,NULL);
CREATE TABLE `acemq_job_rates` (
  `rate_key` varchar(140) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `started` bigint(20) NOT NULL DEFAULT 0,
  `held_until` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`rate_key`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
CREATE TABLE `acemq_job_results` (
  `job_id` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `task` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `payload` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `content_type` varchar(100) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `expires_at` bigint(20) NOT NULL,
  PRIMARY KEY (`job_id`),
  KEY `acemq_job_results_expires_at` (`expires_at`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_results` VALUES ('01a2e50e-9b41-78f9-8dbd-f0516947e19c','echo','{\"result\":\"Zoë €\"}','application/json',4952825669292542);
INSERT INTO `acemq_job_results` VALUES ('01a2e50e-9bab-7eda-bff3-ab00daa90f55','echo','{\"result\":\"done\"}','application/json',1799225669586931);
CREATE TABLE `acemq_job_schedules` (
  `name` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `cron` varchar(200) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `zone` varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `task` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `queue` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `rank_key` smallint(6) NOT NULL,
  `payload` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `content_type` varchar(100) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `misfire` varchar(16) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `window` bigint(20) NOT NULL,
  `tolerance` bigint(20) NOT NULL,
  `overlap` varchar(16) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `scope` varchar(16) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `node_timeout` bigint(20) NOT NULL,
  `enabled` smallint(6) NOT NULL,
  `version` int(11) NOT NULL,
  `declared` varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `revision` int(11) NOT NULL,
  `edited_by` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `edited_at` bigint(20) DEFAULT NULL,
  `job_options` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_schedules` VALUES ('yearly','0 0 1 1 *','Europe/Paris','echo','reports',0,'{\"word\":\"report\"}','application/json','latest',86400000000,60000000,'skip','cluster',86400000000,1,1,'a9af636ea9371667e9a4e548282ccc8fc2f47e8a6dbff9eb45db0e60d625c36a',1,NULL,NULL,'{\"headers\":{},\"tags\":[],\"created_by\":null,\"max_attempts\":2,\"max_age\":null,\"retry_after_crash\":false,\"lock\":null}');
CREATE TABLE `acemq_job_series` (
  `minute` bigint(20) NOT NULL,
  `queue` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `task` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `outcome` varchar(16) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `stripe` smallint(6) NOT NULL,
  `n` bigint(20) NOT NULL,
  `total_us` bigint(20) NOT NULL,
  `max_us` bigint(20) NOT NULL,
  PRIMARY KEY (`minute`,`queue`,`task`,`outcome`,`stripe`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_series` VALUES (29985654,'bookings','flow','snoozed',7,1,28177,28177);
INSERT INTO `acemq_job_series` VALUES (29985654,'bookings','saga.pay','snoozed',7,1,23430,23430);
INSERT INTO `acemq_job_series` VALUES (29985654,'fulfilments','fulfil','dead',3,1,20348,20348);
INSERT INTO `acemq_job_series` VALUES (29985654,'payments','pay','dead',15,1,4479,4479);
INSERT INTO `acemq_job_series` VALUES (29985654,'payments','pay','retried',15,1,10261,10261);
INSERT INTO `acemq_job_series` VALUES (29985654,'sagas','saga.place','dead',3,2,30284,15142);
INSERT INTO `acemq_job_series` VALUES (29985654,'waiting','order','snoozed',7,1,22087,22087);
INSERT INTO `acemq_job_series` VALUES (29985654,'waiting','order','snoozed',15,1,61718,61718);
INSERT INTO `acemq_job_series` VALUES (29985654,'waiting','saga.order','snoozed',7,1,25167,25167);
INSERT INTO `acemq_job_series` VALUES (29985654,'waiting','saga.order','snoozed',15,1,68489,68489);
INSERT INTO `acemq_job_series` VALUES (29985654,'words','echo','succeeded',13,1,8064,8064);
INSERT INTO `acemq_job_series` VALUES (82545654,'results','echo','succeeded',10,1,0,0);
CREATE TABLE `acemq_job_starts` (
  `rate_key` varchar(140) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `number` bigint(20) NOT NULL,
  `at` bigint(20) NOT NULL,
  `expires_at` bigint(20) NOT NULL,
  PRIMARY KEY (`rate_key`,`number`),
  KEY `acemq_job_starts_expires_at` (`expires_at`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
CREATE TABLE `acemq_job_steps` (
  `job_id` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `name` varbinary(512) NOT NULL,
  `payload` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `content_type` varchar(100) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  PRIMARY KEY (`job_id`,`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9bae-7b6c-b817-260659c02457',0x636861726765,'{\"result\":\"charge\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:29.606888Z\\\",\\\"position\\\":0}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9c22-7f94-836d-4e15e30ae45a',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"retry\",\"name\":\"ship\",\"data\":{\"payload\":\"{\\\"fence\\\":127654678,\\\"failed_at\\\":\\\"2027-01-05T08:54:29.701255Z\\\",\\\"until\\\":\\\"2027-01-05T08:54:29.701255Z\\\",\\\"is_timeout\\\":false,\\\"period\\\":null,\\\"overdue\\\":\\\"P0D\\\",\\\"text\\\":\\\"the carrier is away\\\"}\",\"content_type\":\"application/json\"},\"error_type\":\"ConnectionError\",\"stamp\":{\"at\":\"2027-01-05T08:54:29.701527Z\",\"position\":3}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9c22-7f94-836d-4e15e30ae45a',0x6163656D712E6E6F7465732032,'[{\"number\":2,\"kind\":\"failed\",\"name\":\"ship\",\"data\":{\"payload\":\"{\\\"result\\\":\\\"{\\\\\\\"classes\\\\\\\":[\\\\\\\"builtins:ConnectionError\\\\\\\",\\\\\\\"builtins:OSError\\\\\\\",\\\\\\\"builtins:Exception\\\\\\\"],\\\\\\\"is_global\\\\\\\":true,\\\\\\\"text\\\\\\\":\\\\\\\"the carrier is away\\\\\\\",\\\\\\\"args\\\\\\\":[[\\\\\\\"builtins:str\\\\\\\",\\\\\\\"the carrier is away\\\\\\\",true,true,null]],\\\\\\\"attributes\\\\\\\":{},\\\\\\\"members\\\\\\\":[],\\\\\\\"cause\\\\\\\":null}\\\"}\",\"content_type\":\"application/json\"},\"error_type\":\"ConnectionError\",\"stamp\":{\"at\":\"2027-01-05T08:54:29.703832Z\",\"position\":4},\"shows_text\":true},{\"number\":3,\"kind\":\"called\",\"name\":\"alert\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9c22-7f94-836d-4e15e30ae45a',0x6163656D712E77616974206E6170,'{\"since\":\"2027-01-05T08:54:29.697091Z\",\"until\":\"2027-01-05T08:54:29.697091Z\",\"version\":1,\"position\":1}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9c22-7f94-836d-4e15e30ae45a',0x6163656D712E776169746564206E6170,'null','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9c22-7f94-836d-4e15e30ae45a',0x616C657274,'{\"result\":\"alert\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:29.705438Z\\\",\\\"position\\\":5}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9c22-7f94-836d-4e15e30ae45a',0x636861726765,'{\"result\":\"charge\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:29.694044Z\\\",\\\"position\\\":0}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9c7c-7f71-ba53-ff096ad3423f',0x312E20646F6E6520726573657276652028617474656D7074203129,'{\"result\":null,\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:29.788023Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9c7c-7f71-ba53-ff096ad3423f',0x322E206661696C656420626F6F6B2028617474656D7074203129,'{\"result\":{\"error_type\":\"FatalError\",\"text\":\"step \'book\' failed: no courier\",\"fault\":\"dc4d41e1b7eb5cb6\"},\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:29.790526Z\\\",\\\"position\\\":2}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9c7c-7f71-ba53-ff096ad3423f',0x332E20756E646F6E6520726573657276652028617474656D7074203129,'{\"result\":null,\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:29.792780Z\\\",\\\"position\\\":3}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9c7c-7f71-ba53-ff096ad3423f',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"plan\",\"name\":\"\",\"data\":{\"payload\":\"[\\\"reserve\\\",\\\"book\\\"]\",\"content_type\":\"application/json\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9c7f-7b8e-b4cb-19eaead3ae92',0x312E20646F6E6520726573657276652028617474656D7074203129,'{\"result\":null,\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:29.788653Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9c7f-7b8e-b4cb-19eaead3ae92',0x322E206661696C656420626F6F6B2028617474656D7074203129,'{\"result\":{\"error_type\":\"FatalError\",\"text\":\"step \'book\' failed: no courier\",\"fault\":\"dc4d41e1b7eb5cb6\"},\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:29.791088Z\\\",\\\"position\\\":2}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9c7f-7b8e-b4cb-19eaead3ae92',0x332E20756E7265736F6C76656420726573657276652028617474656D7074203129,'{\"result\":{\"error_type\":\"FatalError\",\"text\":\"the bank refuses\",\"fault\":\"0be016a3a66210fd\",\"after\":\"0\"},\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:29.793114Z\\\",\\\"position\\\":3}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9c7f-7b8e-b4cb-19eaead3ae92',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"plan\",\"name\":\"\",\"data\":{\"payload\":\"[\\\"reserve\\\",\\\"book\\\"]\",\"content_type\":\"application/json\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc3-72c3-85df-d601fcc01091',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"excused\",\"name\":\"inner\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc3-72c3-85df-d601fcc01091',0x6163656D712E6E6F746573203131,'[{\"number\":11,\"kind\":\"seen\",\"name\":\"acemq.wait b\",\"data\":{\"payload\":\"1\",\"content_type\":\"application/json\"},\"entry\":\"acemq.waited b\"},{\"number\":12,\"kind\":\"called\",\"name\":\"got b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc3-72c3-85df-d601fcc01091',0x6163656D712E6E6F746573203133,'[{\"number\":13,\"kind\":\"seen\",\"name\":\"got b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc3-72c3-85df-d601fcc01091',0x6163656D712E6E6F7465732032,'[{\"number\":2,\"kind\":\"failed\",\"name\":\"caught\",\"data\":{\"payload\":\"{\\\"result\\\":\\\"{\\\\\\\"classes\\\\\\\":[\\\\\\\"builtins:ValueError\\\\\\\",\\\\\\\"builtins:Exception\\\\\\\"],\\\\\\\"is_global\\\\\\\":true,\\\\\\\"text\\\\\\\":\\\\\\\"invalid literal for int() with base 10: \'wrong\'\\\\\\\",\\\\\\\"args\\\\\\\":[[\\\\\\\"builtins:str\\\\\\\",\\\\\\\"invalid literal for int() with base 10: \'wrong\'\\\\\\\",true,true,null]],\\\\\\\"attributes\\\\\\\":{},\\\\\\\"members\\\\\\\":[],\\\\\\\"cause\\\\\\\":null}\\\"}\",\"content_type\":\"application/json\"},\"error_type\":\"ValueError\",\"stamp\":{\"at\":\"2027-01-05T08:54:29.868815Z\",\"position\":4},\"shows_text\":true},{\"number\":3,\"kind\":\"called\",\"name\":\"acemq.wait never\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc3-72c3-85df-d601fcc01091',0x6163656D712E6E6F7465732034,'[{\"number\":4,\"kind\":\"seen\",\"name\":\"acemq.wait never\",\"data\":{\"payload\":\"1\",\"content_type\":\"application/json\"},\"entry\":\"acemq.waited never\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc3-72c3-85df-d601fcc01091',0x6163656D712E6E6F7465732035,'[{\"number\":5,\"kind\":\"called\",\"name\":\"ask a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":6,\"kind\":\"called\",\"name\":\"ask b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc3-72c3-85df-d601fcc01091',0x6163656D712E6E6F7465732037,'[{\"number\":7,\"kind\":\"seen\",\"name\":\"ask a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":8,\"kind\":\"called\",\"name\":\"acemq.wait a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":9,\"kind\":\"seen\",\"name\":\"ask b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":10,\"kind\":\"called\",\"name\":\"acemq.wait b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc3-72c3-85df-d601fcc01091',0x6163656D712E7265636569707420620A31,'{\"at\":\"2027-01-05T08:54:29.945502Z\",\"position\":3,\"id\":null}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc3-72c3-85df-d601fcc01091',0x6163656D712E72656365697074206561726C790A31,'{\"at\":\"2027-01-05T08:54:29.942566Z\",\"position\":2,\"id\":null}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc3-72c3-85df-d601fcc01091',0x6163656D712E72656365697074206E657665720A31,'{\"at\":\"2027-01-05T08:54:29.880396Z\",\"position\":1,\"id\":null}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc3-72c3-85df-d601fcc01091',0x6163656D712E7369676E616C20620A31,'{\"result\":\"got b\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc3-72c3-85df-d601fcc01091',0x6163656D712E7369676E616C206561726C790A31,'{\"result\":\"got early\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc3-72c3-85df-d601fcc01091',0x6163656D712E7369676E616C206E657665720A31,'','timeout');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc3-72c3-85df-d601fcc01091',0x6163656D712E776169742061,'{\"since\":\"2027-01-05T08:54:29.902568Z\",\"until\":null,\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"version\":1,\"position\":16}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc3-72c3-85df-d601fcc01091',0x6163656D712E776169742062,'{\"since\":\"2027-01-05T08:54:29.902568Z\",\"until\":null,\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"version\":1,\"position\":16}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc3-72c3-85df-d601fcc01091',0x6163656D712E77616974206E6170,'{\"since\":\"2027-01-05T08:54:29.889323Z\",\"until\":\"2027-01-05T08:54:29.889323Z\",\"version\":1,\"position\":10}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc3-72c3-85df-d601fcc01091',0x6163656D712E77616974206E65766572,'{\"since\":\"2027-01-05T08:54:29.872593Z\",\"until\":\"2027-01-05T08:54:29.872593Z\",\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"version\":1,\"position\":5}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc3-72c3-85df-d601fcc01091',0x6163656D712E7761697465642062,'1','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc3-72c3-85df-d601fcc01091',0x6163656D712E776169746564206E6170,'null','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc3-72c3-85df-d601fcc01091',0x6163656D712E776169746564206E65766572,'1','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc3-72c3-85df-d601fcc01091',0x61736B2061,'{\"result\":\"ask a\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:29.896149Z\\\",\\\"position\\\":13}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc3-72c3-85df-d601fcc01091',0x61736B2062,'{\"result\":\"ask b\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:29.896194Z\\\",\\\"position\\\":13}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc3-72c3-85df-d601fcc01091',0x636861726765,'{\"result\":\"charge\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:29.857518Z\\\",\\\"position\\\":0}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc3-72c3-85df-d601fcc01091',0x676F742062,'{\"result\":\"got b\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:29.969235Z\\\",\\\"position\\\":24}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc3-72c3-85df-d601fcc01091',0x696E6E6572,'{\"result\":\"inner\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:29.862410Z\\\",\\\"position\\\":2}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc3-72c3-85df-d601fcc01091',0x6F75746572,'{\"result\":\"inner\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:29.865024Z\\\",\\\"position\\\":3}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc6-7342-b027-0c38a2cf0ece',0x312E20646F6E65206368617267652028617474656D7074203129,'{\"result\":\"charge\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:29.863674Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc6-7342-b027-0c38a2cf0ece',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"plan\",\"name\":\"\",\"data\":{\"payload\":\"[\\\"charge\\\",\\\"flow\\\"]\",\"content_type\":\"application/json\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc6-7342-b027-0c38a2cf0ece',0x6163656D712E6E6F746573203132,'[{\"number\":12,\"kind\":\"seen\",\"name\":\"acemq.wait b\",\"data\":{\"payload\":\"1\",\"content_type\":\"application/json\"},\"entry\":\"acemq.waited b\",\"saga_step\":\"flow\"},{\"number\":13,\"kind\":\"called\",\"name\":\"got b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc6-7342-b027-0c38a2cf0ece',0x6163656D712E6E6F746573203134,'[{\"number\":14,\"kind\":\"seen\",\"name\":\"got b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc6-7342-b027-0c38a2cf0ece',0x6163656D712E6E6F7465732032,'[{\"number\":2,\"kind\":\"excused\",\"name\":\"inner\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc6-7342-b027-0c38a2cf0ece',0x6163656D712E6E6F7465732033,'[{\"number\":3,\"kind\":\"failed\",\"name\":\"caught\",\"data\":{\"payload\":\"{\\\"result\\\":\\\"{\\\\\\\"classes\\\\\\\":[\\\\\\\"builtins:ValueError\\\\\\\",\\\\\\\"builtins:Exception\\\\\\\"],\\\\\\\"is_global\\\\\\\":true,\\\\\\\"text\\\\\\\":\\\\\\\"invalid literal for int() with base 10: \'wrong\'\\\\\\\",\\\\\\\"args\\\\\\\":[[\\\\\\\"builtins:str\\\\\\\",\\\\\\\"invalid literal for int() with base 10: \'wrong\'\\\\\\\",true,true,null]],\\\\\\\"attributes\\\\\\\":{},\\\\\\\"members\\\\\\\":[],\\\\\\\"cause\\\\\\\":null}\\\"}\",\"content_type\":\"application/json\"},\"error_type\":\"ValueError\",\"saga_step\":\"flow\",\"stamp\":{\"at\":\"2027-01-05T08:54:29.874700Z\",\"position\":5},\"shows_text\":true},{\"number\":4,\"kind\":\"called\",\"name\":\"acemq.wait never\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc6-7342-b027-0c38a2cf0ece',0x6163656D712E6E6F7465732035,'[{\"number\":5,\"kind\":\"seen\",\"name\":\"acemq.wait never\",\"data\":{\"payload\":\"1\",\"content_type\":\"application/json\"},\"entry\":\"acemq.waited never\",\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc6-7342-b027-0c38a2cf0ece',0x6163656D712E6E6F7465732036,'[{\"number\":6,\"kind\":\"called\",\"name\":\"ask a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"},{\"number\":7,\"kind\":\"called\",\"name\":\"ask b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc6-7342-b027-0c38a2cf0ece',0x6163656D712E6E6F7465732038,'[{\"number\":8,\"kind\":\"seen\",\"name\":\"ask a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"},{\"number\":9,\"kind\":\"called\",\"name\":\"acemq.wait a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"},{\"number\":10,\"kind\":\"seen\",\"name\":\"ask b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"},{\"number\":11,\"kind\":\"called\",\"name\":\"acemq.wait b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc6-7342-b027-0c38a2cf0ece',0x6163656D712E7265636569707420620A31,'{\"at\":\"2027-01-05T08:54:29.950590Z\",\"position\":3,\"id\":null}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc6-7342-b027-0c38a2cf0ece',0x6163656D712E72656365697074206561726C790A31,'{\"at\":\"2027-01-05T08:54:29.947985Z\",\"position\":2,\"id\":null}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc6-7342-b027-0c38a2cf0ece',0x6163656D712E72656365697074206E657665720A31,'{\"at\":\"2027-01-05T08:54:29.886678Z\",\"position\":1,\"id\":null}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc6-7342-b027-0c38a2cf0ece',0x6163656D712E7369676E616C20620A31,'{\"result\":\"got b\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc6-7342-b027-0c38a2cf0ece',0x6163656D712E7369676E616C206561726C790A31,'{\"result\":\"got early\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc6-7342-b027-0c38a2cf0ece',0x6163656D712E7369676E616C206E657665720A31,'','timeout');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc6-7342-b027-0c38a2cf0ece',0x6163656D712E776169742061,'{\"since\":\"2027-01-05T08:54:29.907556Z\",\"until\":null,\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"saga_step\":\"flow\",\"version\":1,\"position\":17}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc6-7342-b027-0c38a2cf0ece',0x6163656D712E776169742062,'{\"since\":\"2027-01-05T08:54:29.907556Z\",\"until\":null,\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"saga_step\":\"flow\",\"version\":1,\"position\":17}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc6-7342-b027-0c38a2cf0ece',0x6163656D712E77616974206E6170,'{\"since\":\"2027-01-05T08:54:29.894583Z\",\"until\":\"2027-01-05T08:54:29.894583Z\",\"saga_step\":\"flow\",\"version\":1,\"position\":11}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc6-7342-b027-0c38a2cf0ece',0x6163656D712E77616974206E65766572,'{\"since\":\"2027-01-05T08:54:29.877384Z\",\"until\":\"2027-01-05T08:54:29.877384Z\",\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"saga_step\":\"flow\",\"version\":1,\"position\":6}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc6-7342-b027-0c38a2cf0ece',0x6163656D712E7761697465642062,'1','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc6-7342-b027-0c38a2cf0ece',0x6163656D712E776169746564206E6170,'null','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc6-7342-b027-0c38a2cf0ece',0x6163656D712E776169746564206E65766572,'1','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc6-7342-b027-0c38a2cf0ece',0x61736B2061,'{\"result\":\"ask a\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:29.902630Z\\\",\\\"position\\\":14}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc6-7342-b027-0c38a2cf0ece',0x61736B2062,'{\"result\":\"ask b\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:29.902684Z\\\",\\\"position\\\":14}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc6-7342-b027-0c38a2cf0ece',0x676F742062,'{\"result\":\"got b\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:29.970558Z\\\",\\\"position\\\":25}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc6-7342-b027-0c38a2cf0ece',0x696E6E6572,'{\"result\":\"inner\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:29.869791Z\\\",\\\"position\\\":3}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9cc6-7342-b027-0c38a2cf0ece',0x6F75746572,'{\"result\":\"inner\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:29.872629Z\\\",\\\"position\\\":4}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9f17-7e85-bfb6-e3eb05c0ce5f',0x61,'{\"result\":\"a\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:30.455618Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9f17-7e85-bfb6-e3eb05c0ce5f',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"called\",\"name\":\"a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":2,\"kind\":\"called\",\"name\":\"b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9f17-7e85-bfb6-e3eb05c0ce5f',0x6163656D712E6E6F7465732033,'[{\"number\":3,\"kind\":\"seen\",\"name\":\"a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":4,\"kind\":\"seen\",\"name\":\"b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":5,\"kind\":\"called\",\"name\":\"acemq.wait go\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9f17-7e85-bfb6-e3eb05c0ce5f',0x6163656D712E7761697420676F,'{\"since\":\"2027-01-05T08:54:30.463450Z\",\"until\":null,\"type\":\"None\",\"schema\":{\"type\":\"null\"},\"version\":1,\"position\":4}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9f17-7e85-bfb6-e3eb05c0ce5f',0x62,'{\"result\":\"b\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:30.457450Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9f1a-7bf0-bd86-10aa937287ff',0x312E20646F6E6520312028617474656D7074203129,'{\"result\":\"1\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:30.458179Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9f1a-7bf0-bd86-10aa937287ff',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"plan\",\"name\":\"\",\"data\":{\"payload\":\"[\\\"1\\\",\\\"refuse\\\"]\",\"content_type\":\"application/json\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-9f1a-7bf0-bd86-10aa937287ff',0x6163656D712E7761697420676F,'{\"since\":\"2027-01-05T08:54:30.461468Z\",\"until\":null,\"type\":\"None\",\"schema\":{\"type\":\"null\"},\"saga_step\":\"refuse\",\"version\":1,\"position\":2}','application/json');
CREATE TABLE `acemq_job_subqueues` (
  `queue` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `task` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `node` varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `rank_key` smallint(6) NOT NULL,
  `nonce` bigint(20) NOT NULL,
  PRIMARY KEY (`queue`,`task`,`node`,`rank_key`,`nonce`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_subqueues` VALUES ('bookings','flow','',0,6030501155047230886);
INSERT INTO `acemq_job_subqueues` VALUES ('bookings','saga.pay','',0,5706589295739412953);
INSERT INTO `acemq_job_subqueues` VALUES ('confirmations','confirm','',0,8343041939400110833);
INSERT INTO `acemq_job_subqueues` VALUES ('fulfilments','fulfil','',0,-1799139269742148);
INSERT INTO `acemq_job_subqueues` VALUES ('groups','echo','',0,9162532975391242749);
INSERT INTO `acemq_job_subqueues` VALUES ('payments','pay','',0,-1799139269742148);
INSERT INTO `acemq_job_subqueues` VALUES ('results','echo','',0,-1799139269742148);
INSERT INTO `acemq_job_subqueues` VALUES ('sagas','saga.place','',0,4220183026427905045);
INSERT INTO `acemq_job_subqueues` VALUES ('waiting','order','',0,6859823632135580691);
INSERT INTO `acemq_job_subqueues` VALUES ('waiting','saga.order','',0,2785649862910417052);
INSERT INTO `acemq_job_subqueues` VALUES ('words','echo','',0,974497220311551329);
CREATE TABLE `acemq_job_tags` (
  `tag` varbinary(256) NOT NULL,
  `job_id` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  PRIMARY KEY (`tag`,`job_id`),
  KEY `acemq_job_tags_job` (`job_id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
CREATE TABLE `acemq_job_ticks` (
  `name` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `scope` varchar(70) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `checked_until` bigint(20) NOT NULL,
  PRIMARY KEY (`name`,`scope`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_ticks` VALUES ('yearly','cluster',1799139269558279);
CREATE TABLE `acemq_job_waits` (
  `job_id` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `parent` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `failed` smallint(6) NOT NULL,
  PRIMARY KEY (`job_id`,`parent`),
  KEY `acemq_job_waits_job_id_failed_parent` (`job_id`,`failed`,`parent`),
  KEY `acemq_job_waits_parent_failed_job` (`parent`,`failed`,`job_id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_waits` VALUES ('01a2e50e-9c11-72ce-935a-be4dac8656f6','01a2e50e-9c06-753a-a946-4767376aa8c2',0);
INSERT INTO `acemq_job_waits` VALUES ('01a2e50e-9c11-72ce-935a-be4dac8656f6','01a2e50e-9c0f-7304-8457-147b38fafee7',0);
CREATE TABLE `acemq_job_workers` (
  `id` varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `node` varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `host` varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `pid` bigint(20) NOT NULL,
  `version` varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `queues` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `tasks` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `concurrency` int(11) NOT NULL,
  `in_flight` int(11) NOT NULL,
  `state` varchar(16) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `started_at` bigint(20) NOT NULL,
  `heartbeat_at` bigint(20) NOT NULL,
  `alive_until` bigint(20) NOT NULL,
  `longest_block` bigint(20) NOT NULL DEFAULT 0,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
CREATE TABLE `acemq_jobs` (
  `id` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `queue` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `task` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `node` varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL DEFAULT '',
  `rank_key` smallint(6) NOT NULL DEFAULT 0,
  `due_at` bigint(20) NOT NULL,
  `created_at` bigint(20) NOT NULL,
  `eligible_since` bigint(20) NOT NULL,
  `fence` bigint(20) NOT NULL DEFAULT 0,
  `attempt` int(11) NOT NULL DEFAULT 0,
  `interruptions` int(11) NOT NULL DEFAULT 0,
  `worker` varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `started_at` bigint(20) DEFAULT NULL,
  `cancel_at` bigint(20) DEFAULT NULL,
  `cancel_by` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `cancel_note` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `requeued_by` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `max_attempts` int(11) DEFAULT NULL,
  `max_age` bigint(20) DEFAULT NULL,
  `retry_after_crash` smallint(6) NOT NULL DEFAULT 0,
  `progress` smallint(6) DEFAULT NULL,
  `progress_note` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `last_reason` varchar(32) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `last_error` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `schedule` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `scope` varchar(70) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `scheduled_for` bigint(20) DEFAULT NULL,
  `occurrence` varchar(220) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `dedupe_key` varbinary(1020) DEFAULT NULL,
  `dedupe_until` smallint(6) DEFAULT NULL,
  `lock_key` varbinary(1020) DEFAULT NULL,
  `after_ids` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `after_end` smallint(6) DEFAULT NULL,
  `awaited` smallint(6) DEFAULT NULL,
  `created_by` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `tags` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `payload` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `content_type` varchar(100) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `headers` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `revision` int(11) NOT NULL DEFAULT 1,
  `state` smallint(6) NOT NULL,
  `waiting` smallint(6) NOT NULL DEFAULT 0,
  `fetch_id` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `lease_until` bigint(20) DEFAULT NULL,
  `turn` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`id`),
  KEY `acemq_jobs_scheduled` (`schedule`,`scope`),
  KEY `acemq_jobs_later` (`waiting`,`state`,`queue`,`task`,`node`,`rank_key`,`due_at`),
  KEY `acemq_jobs_turns` (`waiting`,`state`,`queue`,`task`,`node`,`rank_key`,`turn`,`due_at`,`created_at`,`id`),
  KEY `acemq_jobs_leased` (`lease_until`,`state`),
  KEY `acemq_jobs_cancelled` (`worker`,`cancel_at`),
  KEY `acemq_jobs_blocked` (`lock_key`,`created_at`,`id`),
  KEY `acemq_jobs_pending` (`state`,`queue`,`task`,`node`,`rank_key`,`due_at`,`created_at`,`id`),
  KEY `acemq_jobs_fetched` (`fetch_id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-9ba0-702e-aa10-e07e6ebaf75f','words','echo','',0,4952825669292542,4952739269292542,4952825669292542,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,4952825669292542,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"never\"}','application/json',NULL,1,0,1,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-9c06-753a-a946-4767376aa8c2','words','echo','',0,1799139269638747,1799139269638747,1799139269638747,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139269638747,NULL,0x6B6579,0,NULL,NULL,NULL,1,NULL,NULL,'{\"word\":\"once\"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-9c09-7dfa-8016-caf68fa4a371','words','echo','',0,1799139269642284,1799139269642284,1799139269642284,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139269642284,NULL,NULL,NULL,0x6163636F756E74,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"first\"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-9c0f-7304-8457-147b38fafee7','words','echo','',0,1799139269647543,1799139269647543,1799139269647543,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139269647543,NULL,NULL,NULL,0x6163636F756E74,NULL,NULL,1,NULL,NULL,'{\"word\":\"second\"}','application/json',NULL,1,-1,0,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-9c11-72ce-935a-be4dac8656f6','words','echo','',0,1799139269650421,1799139269650421,1799139269650421,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139269650421,NULL,NULL,NULL,NULL,'[\"01a2e50e-9c0f-7304-8457-147b38fafee7\",\"01a2e50e-9c06-753a-a946-4767376aa8c2\"]',0,NULL,NULL,NULL,'{\"word\":\"last\"}','application/json',NULL,1,-2,0,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-9cc3-72c3-85df-d601fcc01091','waiting','order','',0,2114758469981273,1799139269827626,2114758469981273,127654680,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139269827626,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"charge\"}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-9cc6-7342-b027-0c38a2cf0ece','waiting','saga.order','',0,2114758469984353,1799139269830566,2114758469984353,127654680,0,0,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139269830566,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"charge\"}','application/json','{\"acemq-saga\":\"1\"}',1,0,4,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-9d76-765a-be75-730a500c7de6','groups','echo','',0,1799139270006773,1799139270006773,1799139270006773,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139270006773,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"a\"}','application/json','{\"acemq-group\":\"a\"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-9d79-70f7-816d-477e9e54f7f9','groups','echo','',0,1799139270009366,1799139270009366,1799139270009366,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139270009366,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"a\"}','application/json','{\"acemq-group\":\"a\"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-9d7a-7619-bfda-828e9ff03347','groups','echo','',0,1799139270010680,1799139270010680,1799139270010680,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139270010680,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"a\"}','application/json','{\"acemq-group\":\"a\"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-9d7b-7b52-b416-349cbd67699c','groups','echo','',0,1799139270012087,1799139270012087,1799139270012087,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139270012087,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"b\"}','application/json','{\"acemq-group\":\"b\"}',1,0,0,NULL,NULL,320532805010673524);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-9f17-7e85-bfb6-e3eb05c0ce5f','bookings','flow','',0,2114758470473967,1799139270424377,2114758470473967,127654681,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139270424377,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"flow\"}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-9f1a-7bf0-bd86-10aa937287ff','bookings','saga.pay','',0,2114758470469220,1799139270427136,2114758470469220,127654681,0,0,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139270427136,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"saga\"}','application/json','{\"acemq-saga\":\"1\"}',1,0,4,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-a487-773f-a323-c8ff6af0e0a9','confirmations','confirm','',0,1799139271823628,1799139271823628,1799139271823628,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139271823628,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"name\":\"confirmation\"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
CREATE TABLE `acemq_jobs_dead` (
  `id` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `queue` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `task` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `node` varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL DEFAULT '',
  `rank_key` smallint(6) NOT NULL DEFAULT 0,
  `due_at` bigint(20) NOT NULL,
  `created_at` bigint(20) NOT NULL,
  `eligible_since` bigint(20) NOT NULL,
  `fence` bigint(20) NOT NULL DEFAULT 0,
  `attempt` int(11) NOT NULL DEFAULT 0,
  `interruptions` int(11) NOT NULL DEFAULT 0,
  `worker` varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `started_at` bigint(20) DEFAULT NULL,
  `cancel_at` bigint(20) DEFAULT NULL,
  `cancel_by` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `cancel_note` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `requeued_by` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `max_attempts` int(11) DEFAULT NULL,
  `max_age` bigint(20) DEFAULT NULL,
  `retry_after_crash` smallint(6) NOT NULL DEFAULT 0,
  `progress` smallint(6) DEFAULT NULL,
  `progress_note` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `last_reason` varchar(32) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `last_error` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `schedule` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `scope` varchar(70) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `scheduled_for` bigint(20) DEFAULT NULL,
  `occurrence` varchar(220) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `dedupe_key` varbinary(1020) DEFAULT NULL,
  `dedupe_until` smallint(6) DEFAULT NULL,
  `lock_key` varbinary(1020) DEFAULT NULL,
  `after_ids` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `after_end` smallint(6) DEFAULT NULL,
  `awaited` smallint(6) DEFAULT NULL,
  `created_by` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `tags` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `payload` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `content_type` varchar(100) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `headers` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `revision` int(11) NOT NULL DEFAULT 1,
  `dead_at` bigint(20) NOT NULL,
  `reason` varchar(32) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `error_type` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `error` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `traceback` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `fault` varchar(16) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `abandoned` smallint(6) NOT NULL DEFAULT 0,
  `original_payload` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `edited_by` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  PRIMARY KEY (`id`),
  KEY `acemq_jobs_dead_dead_at` (`dead_at`,`id`),
  KEY `acemq_jobs_dead_queue_dead_at` (`queue`,`dead_at`,`id`),
  KEY `acemq_jobs_dead_reason_dead_at` (`reason`,`dead_at`,`id`),
  KEY `acemq_jobs_dead_task_dead_at` (`task`,`dead_at`,`id`),
  KEY `acemq_jobs_dead_fault_dead_at` (`fault`,`dead_at`,`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_jobs_dead` VALUES ('01a2e50e-9bae-7b6c-b817-260659c02457','payments','pay','',0,1799139269610274,1799139269551135,1799139269551135,127654679,2,0,'vm:13840:0533634f',1799139269619149,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,'transient','the carrier is away',NULL,NULL,1799139269551135,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,1799139269623628,'transient','ConnectionError','the carrier is away','  Traceback (most recent call last):\n    File \"/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py\", line 29, in pay\n      await self.do(\"ship\")\n    File \"/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  ConnectionError: the carrier is away','30a9d5514661b118',0,NULL,NULL);
INSERT INTO `acemq_jobs_dead` VALUES ('01a2e50e-9c22-7f94-836d-4e15e30ae45a','fulfilments','fulfil','',0,1799139269667367,1799139269667367,1799139269667367,127654678,1,0,'vm:13840:72abb78b',1799139269689428,NULL,NULL,NULL,NULL,1,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139269667367,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,1799139269709776,'transient','ConnectionError','the carrier is away; a requeue does not repeat the failed step \'ship\', as the code has gone on since. If that work is still needed, requeue with --repeat-step ship, or in Python with repeat_step=\'ship\'','  Traceback (most recent call last):\n    File \"/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py\", line 49, in fulfil\n      await job.step(\"ship\", self.do, \"ship\", retry=TWICE)\n    File \"/tmp/acemq-4mylj6tm/acemq/jobs/tasks/context.py\", line 279, in step\n      return await self._run.steps.run(name, partial(call, *args, **kwargs), retry)\n             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n    File \"/tmp/acemq-4mylj6tm/acemq/jobs/worker/workflow/workflow.py\", line 55, in run\n      return (await self._guarded(step, partial(self._step, step))).unwrap()\n             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n    File \"/tmp/acemq-4mylj6tm/acemq/jobs/worker/workflow/steps.py\", line 75, in unwrap\n      raise self.error\n    File \"/tmp/acemq-4mylj6tm/acemq/jobs/worker/workflow/steps.py\", line 312, in _call\n      returned = await returned\n                 ^^^^^^^^^^^^^^\n    File \"/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  ConnectionError: the carrier is away','f3286239dd3e7be2',0,NULL,NULL);
INSERT INTO `acemq_jobs_dead` VALUES ('01a2e50e-9c7c-7f71-ba53-ff096ad3423f','sagas','saga.place','',0,1799139269757470,1799139269757470,1799139269757470,127654679,1,0,'vm:13840:73ddad2a',1799139269780576,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139269757470,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"release\"}','application/json','{\"acemq-saga\":\"1\"}',1,1799139269795718,'cancelled','compensated: FatalError','step \'book\' failed: no courier','  Traceback (most recent call last):\n    File \"/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py\", line 66, in refuse\n      raise FatalError(\"no courier\")\n  acemq.errors.FatalError: no courier','dc4d41e1b7eb5cb6',0,NULL,NULL);
INSERT INTO `acemq_jobs_dead` VALUES ('01a2e50e-9c7f-7b8e-b4cb-19eaead3ae92','sagas','saga.place','',0,1799139269760087,1799139269760087,1799139269760087,127654679,1,0,'vm:13840:73ddad2a',1799139269780576,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139269760087,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"refund\"}','application/json','{\"acemq-saga\":\"1\"}',1,1799139269795718,'fatal','unresolved: FatalError','\'reserve\' could not be undone: the bank refuses (the saga ended with FatalError: step \'book\' failed: no courier)','  Traceback (most recent call last):\n    File \"/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py\", line 63, in undo\n      await self.do(undoing)\n    File \"/tmp/acemq-4mylj6tm/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  acemq.errors.FatalError: the bank refuses','half-done',0,NULL,NULL);
CREATE TABLE `acemq_jobs_done` (
  `id` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `queue` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `task` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `node` varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL DEFAULT '',
  `rank_key` smallint(6) NOT NULL DEFAULT 0,
  `due_at` bigint(20) NOT NULL,
  `created_at` bigint(20) NOT NULL,
  `eligible_since` bigint(20) NOT NULL,
  `fence` bigint(20) NOT NULL DEFAULT 0,
  `attempt` int(11) NOT NULL DEFAULT 0,
  `interruptions` int(11) NOT NULL DEFAULT 0,
  `worker` varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `started_at` bigint(20) DEFAULT NULL,
  `cancel_at` bigint(20) DEFAULT NULL,
  `cancel_by` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `cancel_note` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `requeued_by` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `max_attempts` int(11) DEFAULT NULL,
  `max_age` bigint(20) DEFAULT NULL,
  `retry_after_crash` smallint(6) NOT NULL DEFAULT 0,
  `progress` smallint(6) DEFAULT NULL,
  `progress_note` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `last_reason` varchar(32) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `last_error` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `schedule` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `scope` varchar(70) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `scheduled_for` bigint(20) DEFAULT NULL,
  `occurrence` varchar(220) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `dedupe_key` varbinary(1020) DEFAULT NULL,
  `dedupe_until` smallint(6) DEFAULT NULL,
  `lock_key` varbinary(1020) DEFAULT NULL,
  `after_ids` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `after_end` smallint(6) DEFAULT NULL,
  `awaited` smallint(6) DEFAULT NULL,
  `created_by` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `tags` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `payload` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `content_type` varchar(100) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `headers` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `revision` int(11) NOT NULL DEFAULT 1,
  `finished_at` bigint(20) NOT NULL,
  `duration` bigint(20) NOT NULL,
  `outcome` varchar(16) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `note` mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  PRIMARY KEY (`id`),
  KEY `acemq_jobs_done_queue_finished_at` (`queue`,`finished_at`,`id`),
  KEY `acemq_jobs_done_task_finished_at` (`task`,`finished_at`,`id`),
  KEY `acemq_jobs_done_finished_at` (`finished_at`,`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_jobs_done` VALUES ('01a2e50e-9b41-78f9-8dbd-f0516947e19c','results','echo','',0,4952739269292542,4952739269292542,4952739269292542,1,1,0,'vm:13840:e65f098e',4952739269292542,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,4952739269292542,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"Zoë €\"}','application/json',NULL,1,4952739269292542,0,'succeeded',NULL);
INSERT INTO `acemq_jobs_done` VALUES ('01a2e50e-9bab-7eda-bff3-ab00daa90f55','words','echo','',0,1799139269548368,1799139269548368,1799139269548368,127654678,1,0,'vm:13840:49549d9c',1799139269578867,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139269548368,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"done\"}','application/json',NULL,1,1799139269586931,8064,'succeeded',NULL);
CREATE TABLE `acemq_message` (
  `seq` bigint(20) NOT NULL AUTO_INCREMENT,
  `queue_id` int(11) NOT NULL,
  `state` smallint(6) NOT NULL,
  `rank_key` smallint(6) NOT NULL,
  `visible_at` bigint(20) NOT NULL,
  `token` bigint(20) NOT NULL DEFAULT 0,
  `expires_at` bigint(20) DEFAULT NULL,
  `enqueued_at` bigint(20) NOT NULL,
  `holder` varbinary(255) DEFAULT NULL,
  `exchange` varbinary(255) NOT NULL,
  `routing_key` varbinary(255) NOT NULL,
  `headers` longtext NOT NULL,
  `properties` longtext NOT NULL,
  `body` longblob NOT NULL,
  PRIMARY KEY (`seq`),
  KEY `acemq_message_ready` (`queue_id`,`state`,`rank_key`,`seq`),
  KEY `acemq_message_waiting` (`queue_id`,`state`,`visible_at`,`seq`),
  KEY `acemq_message_expiry` (`expires_at`)
) ENGINE=InnoDB AUTO_INCREMENT=40 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_message` VALUES (1,1,0,0,1799139269099301,0,NULL,1799139269099301,NULL,0x6576656E7473,0x6F726465722E706C61636564,'{\"x-acemq-id\":\"o-1\",\"x-acemq-type\":\"order.placed\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"o-1\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139269098,\"x-acemq-origin\":\"acemq@vm\",\"client\":\"Zo\\u00eb \\u20ac \\ud83d\\ude00\",\"number\":1}','{\"type\":\"application/json\",\"ordering_key\":\"f\\u00fcr\"}',0xAC010022626F756E6422);
INSERT INTO `acemq_message` VALUES (2,1,0,0,1799139269101342,0,NULL,1799139269101342,NULL,'',0x6F7264657273,'{\"x-acemq-id\":\"o-large\",\"x-acemq-type\":\"orders\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"o-large\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139269100,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0xAC010161346631306136352D653565642D343465332D383163322D326238306235363639356665);
INSERT INTO `acemq_message` VALUES (3,4,0,0,1799139269102283,0,NULL,1799139269102283,NULL,'',0x757267656E74,'{\"x-acemq-id\":\"6e0f3916-66dc-4ba4-bf23-2e2499eda16e\",\"x-acemq-type\":\"urgent\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"6e0f3916-66dc-4ba4-bf23-2e2499eda16e\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139269102,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0xAC0100226E6F726D616C22);
INSERT INTO `acemq_message` VALUES (4,3,0,0,1799139269103046,0,NULL,1799139269103046,NULL,'',0x757267656E742E68696768,'{\"x-acemq-id\":\"1313573b-2db9-480d-9a12-5cfd3a672862\",\"x-acemq-type\":\"urgent\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"1313573b-2db9-480d-9a12-5cfd3a672862\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139269102,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0xAC0100226869676822);
INSERT INTO `acemq_message` VALUES (5,5,2,0,1799139270103808,0,NULL,1799139269103808,NULL,'',0x6C61746572,'{\"x-acemq-id\":\"a5affb65-70e1-4c97-b5ab-c8055872fb0a\",\"x-acemq-type\":\"later\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"a5affb65-70e1-4c97-b5ab-c8055872fb0a\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139270103,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0xAC01002264756522);
INSERT INTO `acemq_message` VALUES (6,5,2,0,4952739269104529,0,NULL,1799139269104529,NULL,'',0x6C61746572,'{\"x-acemq-id\":\"dad78416-28a9-4b78-8b2c-d7ac77322337\",\"x-acemq-type\":\"later\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"dad78416-28a9-4b78-8b2c-d7ac77322337\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":4952739269104,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0xAC0100226E6576657222);
INSERT INTO `acemq_message` VALUES (8,6,2,0,1799139270129459,1,NULL,1799139269117559,NULL,'',0x6661696C696E67,'{\"x-acemq-id\":\"31229006-44c1-412e-ae38-2a6039212a12\",\"x-acemq-type\":\"failing\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"31229006-44c1-412e-ae38-2a6039212a12\",\"x-acemq-attempt\":2,\"x-acemq-first-seen\":1799139269117,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0x227265747269656422);
INSERT INTO `acemq_message` VALUES (11,7,0,0,1799139269128820,0,NULL,1799139269128820,NULL,'',0x6661696C696E672E646C71,'{\"x-acemq-id\":\"b72522ef-2e27-45ab-87f7-be63eff426a6\",\"x-acemq-type\":\"failing\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"b72522ef-2e27-45ab-87f7-be63eff426a6\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139269118,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler rejected it: no such customer\",\"x-acemq-failed-queue\":\"failing\",\"x-acemq-failed-at\":1799139269128,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0x2272656A656374656422);
INSERT INTO `acemq_message` VALUES (12,8,0,0,1799139269128820,0,NULL,1799139269128820,NULL,'',0x6661696C696E672E7061726B6564,'{\"x-acemq-id\":\"3d4c7bb2-6d22-491b-84ab-8d9bebf15e25\",\"x-acemq-type\":\"failing\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"3d4c7bb2-6d22-491b-84ab-8d9bebf15e25\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139269118,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler parked it: look at it\",\"x-acemq-failed-queue\":\"failing\",\"x-acemq-failed-at\":1799139269128,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0x227061726B656422);
INSERT INTO `acemq_message` VALUES (13,9,0,0,1799139269152509,0,NULL,1799139269152509,NULL,'',0x6C65646765722E30,'{\"x-acemq-id\":\"c19b13da-dd78-4be1-84ce-645454dae862\",\"x-acemq-type\":\"ledger.0\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"c19b13da-dd78-4be1-84ce-645454dae862\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139269151,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-key-hash\":\"rgEBa2rxE9RfWQ0srr7jNjslQFRZmTrwn2/ZtGb8UfKJ+5ko88GddnfulvZwK1WIgA==\",\"x-acemq-mandatory\":true}','{\"type\":\"application/vnd.acemq.encrypted\"}',0xAE01016B74832FF37C98622E54E11014332E7D34E1EC931D3CF5CCED858CB07D11);
INSERT INTO `acemq_message` VALUES (14,9,0,0,1799139269153378,0,NULL,1799139269153378,NULL,'',0x6C65646765722E30,'{\"x-acemq-id\":\"12bf1215-2832-4d7c-9d09-5c9a3d22a94f\",\"x-acemq-type\":\"ledger.0\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"12bf1215-2832-4d7c-9d09-5c9a3d22a94f\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139269153,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-key-hash\":\"rgEBa+RC1aahruvv1sKZtUm/nkHfTHB7/ebiibZZ91qrGY9O7E2ScGjUOyGw1ViCAA==\",\"x-acemq-mandatory\":true}','{\"type\":\"application/vnd.acemq.encrypted\"}',0xAE01016B1477CA3E1645081D46C7403C9DAB31EF3EAEEAA62263ECA630664AF4A1);
INSERT INTO `acemq_message` VALUES (16,11,0,0,1799139269174084,0,NULL,1799139269174084,NULL,'',0x73756D732E62,'{\"x-acemq-id\":\"ac334a9d-e017-41e7-bc87-28fbd958545f\",\"x-acemq-type\":\"sums\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"ac334a9d-e017-41e7-bc87-28fbd958545f\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139269167,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-route\":\"a,b\",\"x-acemq-route-position\":1,\"x-acemq-route-id\":\"22511c14-da75-4852-9ddf-408765fb57bb\"}','{\"type\":\"application/json\"}',0x32);
INSERT INTO `acemq_message` VALUES (18,15,0,0,1799139269272471,0,NULL,1799139269272471,NULL,0x73656372657473,0x616E79,'{\"x-acemq-id\":\"secret-1\",\"x-acemq-type\":\"any\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"secret-1\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139269272,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/vnd.acemq.encrypted\"}',0xAE01016BCDD66476F2C7AC562C12B3569BA4FC4DEAF6DE760C7CA8E61796C86FD61BD34CA30255419A8B);
INSERT INTO `acemq_message` VALUES (23,21,0,0,1799139270063403,0,NULL,1799139270063403,NULL,'',0x7061792E646C71,'{\"x-acemq-id\":\"rejected\",\"x-acemq-type\":\"pay\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"rejected\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1767225600000,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler rejected it: no credit\",\"x-acemq-failed-queue\":\"pay\",\"x-acemq-failed-at\":1799139270063,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\",\"acemq-refusals\":1}','{\"type\":\"application/json\"}',0x35);
INSERT INTO `acemq_message` VALUES (24,22,0,0,1799139270067195,0,NULL,1799139270067195,NULL,'',0x7061792E7061726B6564,'{\"x-acemq-id\":\"parked\",\"x-acemq-type\":\"pay\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"parked\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1767225600000,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler parked it: odd\",\"x-acemq-failed-queue\":\"pay\",\"x-acemq-failed-at\":1799139270066,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\",\"acemq-refusals\":1}','{\"type\":\"application/json\"}',0x35);
INSERT INTO `acemq_message` VALUES (25,21,0,0,1799139270070682,0,NULL,1799139270070682,NULL,'',0x7061792E646C71,'{\"x-acemq-id\":\"failed\",\"x-acemq-type\":\"pay\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"failed\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1767225600000,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"exhausted 1 attempt: no reason given\",\"x-acemq-failed-queue\":\"pay\",\"x-acemq-failed-at\":1799139270070,\"x-acemq-failed-as\":\"exhausted\",\"x-acemq-failed-by\":\"acemq@vm\",\"acemq-refusals\":1}','{\"type\":\"application/json\"}',0x35);
INSERT INTO `acemq_message` VALUES (30,25,0,0,1799139270259632,0,NULL,1799139270259632,NULL,'',0x726566756E64732E646C71,'{\"x-acemq-id\":\"rejected\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"rejected\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139270245,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler rejected it: no credit\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799139270259,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\",\"acemq-refusals\":1}','{\"type\":\"application/json\",\"ordering_key\":\"ada\"}',0x35);
INSERT INTO `acemq_message` VALUES (31,24,0,0,1799139270264475,0,NULL,1799139270264475,NULL,'',0x6E6F7469636573,'{\"x-acemq-id\":\"d9d44e60-13ba-4dab-b87b-c507e0a093f0\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"rejected\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139270255,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-causation\":\"rejected\",\"x-acemq-notice\":\"{\\\"x-acemq-error\\\":\\\"the handler rejected it: no credit\\\",\\\"x-acemq-failed-queue\\\":\\\"refunds\\\",\\\"x-acemq-failed-at\\\":1799139270255,\\\"x-acemq-failed-as\\\":\\\"rejected\\\",\\\"x-acemq-failed-by\\\":\\\"acemq@vm\\\",\\\"key\\\":\\\"ada\\\"}\"}','{\"type\":\"application/json\"}',0x35);
INSERT INTO `acemq_message` VALUES (32,26,0,0,1799139270266936,0,NULL,1799139270266936,NULL,'',0x726566756E64732E7061726B6564,'{\"x-acemq-id\":\"parked\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"parked\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139270246,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler parked it: odd\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799139270266,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\",\"acemq-refusals\":1}','{\"type\":\"application/json\",\"ordering_key\":\"ada\"}',0x35);
INSERT INTO `acemq_message` VALUES (33,24,0,0,1799139270269612,0,NULL,1799139270269612,NULL,'',0x6E6F7469636573,'{\"x-acemq-id\":\"8db0c41b-9db6-43a6-adf0-38fb52e42ba4\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"parked\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139270261,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-causation\":\"parked\",\"x-acemq-notice\":\"{\\\"x-acemq-error\\\":\\\"the handler parked it: odd\\\",\\\"x-acemq-failed-queue\\\":\\\"refunds\\\",\\\"x-acemq-failed-at\\\":1799139270261,\\\"x-acemq-failed-as\\\":\\\"parked\\\",\\\"x-acemq-failed-by\\\":\\\"acemq@vm\\\",\\\"key\\\":\\\"ada\\\"}\"}','{\"type\":\"application/json\"}',0x35);
INSERT INTO `acemq_message` VALUES (34,25,0,0,1799139270271503,0,NULL,1799139270271503,NULL,'',0x726566756E64732E646C71,'{\"x-acemq-id\":\"failed\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"failed\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139270248,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"exhausted 1 attempt: no reason given\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799139270271,\"x-acemq-failed-as\":\"exhausted\",\"x-acemq-failed-by\":\"acemq@vm\",\"acemq-refusals\":1}','{\"type\":\"application/json\",\"ordering_key\":\"ada\"}',0x35);
INSERT INTO `acemq_message` VALUES (35,24,0,0,1799139270273252,0,NULL,1799139270273252,NULL,'',0x6E6F7469636573,'{\"x-acemq-id\":\"f9511574-6a07-4627-aa0f-907e41593904\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"failed\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139270268,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-causation\":\"failed\",\"x-acemq-notice\":\"{\\\"x-acemq-error\\\":\\\"exhausted 1 attempt: no reason given\\\",\\\"x-acemq-failed-queue\\\":\\\"refunds\\\",\\\"x-acemq-failed-at\\\":1799139270268,\\\"x-acemq-failed-as\\\":\\\"exhausted\\\",\\\"x-acemq-failed-by\\\":\\\"acemq@vm\\\",\\\"key\\\":\\\"ada\\\"}\"}','{\"type\":\"application/json\"}',0x35);
CREATE TABLE `acemq_meta` (
  `name` varbinary(255) NOT NULL,
  `value` varbinary(255) NOT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_meta` VALUES (0x736368656D61,0x31);
INSERT INTO `acemq_meta` VALUES (0x746F706F6C6F6779,0x63633937316365313A3236363739303039333934);
CREATE TABLE `acemq_outbox` (
  `seq` bigint(20) NOT NULL AUTO_INCREMENT,
  `id` varbinary(64) NOT NULL,
  `order_key` varbinary(255) DEFAULT NULL,
  `exchange_name` varchar(255) NOT NULL,
  `routing_key` varchar(255) NOT NULL,
  `body` longblob NOT NULL,
  `content_type` varchar(255) DEFAULT NULL,
  `headers` longtext NOT NULL,
  `created_at` bigint(20) NOT NULL,
  `attempts` int(11) NOT NULL DEFAULT 0,
  `last_error` varchar(1000) DEFAULT NULL,
  `not_before` bigint(20) DEFAULT NULL,
  `leased_until` bigint(20) DEFAULT NULL,
  `lease_token` bigint(20) NOT NULL DEFAULT 0,
  `published_at` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`seq`),
  UNIQUE KEY `id` (`id`),
  KEY `acemq_outbox_pending` (`published_at`,`created_at`,`id`),
  KEY `acemq_outbox_order` (`order_key`,`published_at`,`seq`)
) ENGINE=InnoDB AUTO_INCREMENT=9 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_outbox` VALUES (1,0x64396434346536302D313362612D346461622D623837622D633530376530613039336630,NULL,'','notices',0x35,'application/json','{\"x-acemq-id\":\"d9d44e60-13ba-4dab-b87b-c507e0a093f0\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"rejected\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139270255,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-causation\":\"rejected\",\"x-acemq-notice\":\"{\\\"x-acemq-error\\\":\\\"the handler rejected it: no credit\\\",\\\"x-acemq-failed-queue\\\":\\\"refunds\\\",\\\"x-acemq-failed-at\\\":1799139270255,\\\"x-acemq-failed-as\\\":\\\"rejected\\\",\\\"x-acemq-failed-by\\\":\\\"acemq@vm\\\",\\\"key\\\":\\\"ada\\\"}\"}',1799139270257,0,NULL,NULL,NULL,386254720,1799139270266);
INSERT INTO `acemq_outbox` VALUES (2,0x38646230633431622D396462362D343361362D616466302D333866623532653432626134,NULL,'','notices',0x35,'application/json','{\"x-acemq-id\":\"8db0c41b-9db6-43a6-adf0-38fb52e42ba4\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"parked\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139270261,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-causation\":\"parked\",\"x-acemq-notice\":\"{\\\"x-acemq-error\\\":\\\"the handler parked it: odd\\\",\\\"x-acemq-failed-queue\\\":\\\"refunds\\\",\\\"x-acemq-failed-at\\\":1799139270261,\\\"x-acemq-failed-as\\\":\\\"parked\\\",\\\"x-acemq-failed-by\\\":\\\"acemq@vm\\\",\\\"key\\\":\\\"ada\\\"}\"}',1799139270264,0,NULL,NULL,NULL,284711998,1799139270271);
INSERT INTO `acemq_outbox` VALUES (3,0x66393531313537342D366130372D343632372D616130662D393037653431353933393034,NULL,'','notices',0x35,'application/json','{\"x-acemq-id\":\"f9511574-6a07-4627-aa0f-907e41593904\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"failed\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139270268,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-causation\":\"failed\",\"x-acemq-notice\":\"{\\\"x-acemq-error\\\":\\\"exhausted 1 attempt: no reason given\\\",\\\"x-acemq-failed-queue\\\":\\\"refunds\\\",\\\"x-acemq-failed-at\\\":1799139270268,\\\"x-acemq-failed-as\\\":\\\"exhausted\\\",\\\"x-acemq-failed-by\\\":\\\"acemq@vm\\\",\\\"key\\\":\\\"ada\\\"}\"}',1799139270270,0,NULL,NULL,NULL,411581112,1799139270324);
INSERT INTO `acemq_outbox` VALUES (4,0x722D30,0x616461,'','records',0x30,'application/json','{\"x-acemq-id\":\"r-0\",\"x-acemq-type\":\"order.placed\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"r-0\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139270524}',1799139270524,0,NULL,NULL,NULL,359389217,1799139270532);
INSERT INTO `acemq_outbox` VALUES (5,0x722D31,0x616461,'','records',0x31,'application/json','{\"x-acemq-id\":\"r-1\",\"x-acemq-type\":\"order.placed\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"r-1\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139270525}',1799139270525,0,NULL,NULL,NULL,0,NULL);
INSERT INTO `acemq_outbox` VALUES (6,0x722D32,0x616461,'','records',0x32,'application/json','{\"x-acemq-id\":\"r-2\",\"x-acemq-type\":\"order.placed\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"r-2\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139270525}',1799139270525,0,NULL,NULL,NULL,0,NULL);
INSERT INTO `acemq_outbox` VALUES (7,0x36623665373233322D323930622D343237662D396135342D383133396233633433303462,NULL,'','hops.b',0x38,'application/json','{\"x-acemq-id\":\"h-1\",\"x-acemq-type\":\"hops\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"h-1\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139270566,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-route\":\"a,b\",\"x-acemq-route-position\":1,\"x-acemq-route-id\":\"7977345e-19aa-4da7-83fc-c4dc24ea589a\"}',1799139270579,0,NULL,NULL,NULL,0,NULL);
INSERT INTO `acemq_outbox` VALUES (8,0x65643333323538372D653834642D343464662D623162352D633864366130623161383561,0x626F62,'','entries',0x22656E74727922,'application/json','{\"x-acemq-id\":\"ed332587-e84d-44df-b1b5-c8d6a0b1a85a\",\"x-acemq-type\":\"entries\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"ed332587-e84d-44df-b1b5-c8d6a0b1a85a\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139271813,\"x-acemq-origin\":\"acemq@vm\"}',1799139271814,0,NULL,NULL,NULL,0,NULL);
CREATE TABLE `acemq_outbox_slots` (
  `slot` smallint(6) NOT NULL,
  PRIMARY KEY (`slot`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_outbox_slots` SELECT CAST(seq AS SIGNED) + -32768 FROM seq_0_to_65535;
CREATE TABLE `acemq_owner` (
  `queue_id` int(11) NOT NULL,
  `holder` varbinary(255) NOT NULL,
  `until_at` bigint(20) NOT NULL,
  PRIMARY KEY (`queue_id`,`holder`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
CREATE TABLE `acemq_queue` (
  `id` int(11) NOT NULL AUTO_INCREMENT,
  `name` varbinary(255) NOT NULL,
  `spec` longtext NOT NULL,
  PRIMARY KEY (`id`),
  UNIQUE KEY `name` (`name`)
) ENGINE=InnoDB AUTO_INCREMENT=36 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_queue` VALUES (1,0x6F7264657273,'{}');
INSERT INTO `acemq_queue` VALUES (2,0x757267656E742E6C6F77,'{}');
INSERT INTO `acemq_queue` VALUES (3,0x757267656E742E68696768,'{}');
INSERT INTO `acemq_queue` VALUES (4,0x757267656E74,'{}');
INSERT INTO `acemq_queue` VALUES (5,0x6C61746572,'{}');
INSERT INTO `acemq_queue` VALUES (6,0x6661696C696E67,'{\"dead_letter\":true}');
INSERT INTO `acemq_queue` VALUES (7,0x6661696C696E672E646C71,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (8,0x6661696C696E672E7061726B6564,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (9,0x6C65646765722E30,'{\"ordered\":true}');
INSERT INTO `acemq_queue` VALUES (10,0x73756D732E61,'{}');
INSERT INTO `acemq_queue` VALUES (11,0x73756D732E62,'{}');
INSERT INTO `acemq_queue` VALUES (12,0x73756D732E612E646C71,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (13,0x73756D732E612E7061726B6564,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (14,0x736563726574,'{\"dead_letter\":true}');
INSERT INTO `acemq_queue` VALUES (15,0x7365637265742D636F7079,'{\"dead_letter\":true}');
INSERT INTO `acemq_queue` VALUES (16,0x7365637265742E646C71,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (17,0x7365637265742E7061726B6564,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (18,0x7365637265742D636F70792E646C71,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (19,0x7365637265742D636F70792E7061726B6564,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (20,0x706179,'{\"dead_letter\":true}');
INSERT INTO `acemq_queue` VALUES (21,0x7061792E646C71,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (22,0x7061792E7061726B6564,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (23,0x726566756E6473,'{\"dead_letter\":true}');
INSERT INTO `acemq_queue` VALUES (24,0x6E6F7469636573,'{}');
INSERT INTO `acemq_queue` VALUES (25,0x726566756E64732E646C71,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (26,0x726566756E64732E7061726B6564,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (27,0x6163636F756E74732E30,'{\"ordered\":true}');
INSERT INTO `acemq_queue` VALUES (28,0x6163636F756E74732E302E646C71,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (29,0x6163636F756E74732E302E7061726B6564,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (30,0x7265636F726473,'{}');
INSERT INTO `acemq_queue` VALUES (31,0x656E7472696573,'{}');
INSERT INTO `acemq_queue` VALUES (32,0x686F70732E61,'{}');
INSERT INTO `acemq_queue` VALUES (33,0x686F70732E62,'{}');
INSERT INTO `acemq_queue` VALUES (34,0x686F70732E612E646C71,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (35,0x686F70732E612E7061726B6564,'{\"type\":\"classic\"}');
CREATE TABLE `acemq_schema_registry` (
  `id` bigint(20) NOT NULL,
  `subject` varbinary(255) NOT NULL,
  `version` int(11) NOT NULL,
  `kind` varchar(255) NOT NULL,
  `definition` longtext NOT NULL,
  `fingerprint` varchar(64) NOT NULL,
  PRIMARY KEY (`id`),
  UNIQUE KEY `acemq_schema_registry_version` (`subject`,`version`),
  UNIQUE KEY `acemq_schema_registry_fingerprint` (`subject`,`fingerprint`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_schema_registry` VALUES (1,0x6F7264657273,1,'avro','{\"type\": \"string\"}','38a346cadbd3820527bdd4c8fa746275ff6b6435dcb4a7c22e0b2c68bcfed961');
CREATE TABLE `acemq_stream_offsets` (
  `reader` varbinary(255) NOT NULL,
  `stream` varbinary(255) NOT NULL,
  `last_offset` bigint(20) NOT NULL,
  `saved_at` bigint(20) NOT NULL,
  PRIMARY KEY (`reader`,`stream`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_stream_offsets` VALUES (0x736561726368,0x6175646974,41,1799139270703);
