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
INSERT INTO `acemq_exclusive` VALUES (27,0x64356361313136662D323135362D346663632F32,1,0);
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
INSERT INTO `acemq_held` VALUES (1,0x6163636F756E7473,0,1,943263163,'ada','53db494f-2b34-4c11-a685-2458adfe5b0c',1799139254875,'no such account',1,0,7,0x22616461203122,'{\"x-acemq-id\":\"53db494f-2b34-4c11-a685-2458adfe5b0c\",\"x-acemq-type\":\"accounts.0\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"53db494f-2b34-4c11-a685-2458adfe5b0c\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139254863,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-key-hash\":\"accounts:943263163\",\"x-acemq-mandatory\":true}','{\"queue\": \"accounts.0\", \"exchange\": \"\", \"routing_key\": \"accounts.0\", \"content_type\": \"application/json\"}');
INSERT INTO `acemq_held` VALUES (2,0x6163636F756E7473,0,1,943263163,'ada','a73f7cdc-cafb-4b2f-9908-8403efe645a4',1799139254882,'',0,0,7,0x22616461203222,'{\"x-acemq-id\":\"a73f7cdc-cafb-4b2f-9908-8403efe645a4\",\"x-acemq-type\":\"accounts.0\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"a73f7cdc-cafb-4b2f-9908-8403efe645a4\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139254867,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-key-hash\":\"accounts:943263163\",\"x-acemq-mandatory\":true}','{\"queue\": \"accounts.0\", \"exchange\": \"\", \"routing_key\": \"accounts.0\", \"content_type\": \"application/json\"}');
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
INSERT INTO `acemq_idempotency` VALUES (0x6163636F756E74733A64396332336566332D643539652D343230322D386361642D336331336533373237343039,'CONFIRMED',1799139254886,0xAC6D71011E58E16CB5AC6297,1799139254886,4952739254886);
INSERT INTO `acemq_idempotency` VALUES (0x6163656D713A20636C61696D73206279206D65737361676520696420616C6F6E65,'CONFIRMED',0,NULL,1799139253657,9007199254740992);
INSERT INTO `acemq_idempotency` VALUES (0x6163656D713A20636C61696D73206279207374657020616C6F6E65,'CONFIRMED',0,NULL,4953344053668,9007199254740992);
INSERT INTO `acemq_idempotency` VALUES (0x6163656D713A20636C61696D732062792073747265616D20616C6F6E65,'CONFIRMED',0,NULL,4953344054537,9007199254740992);
INSERT INTO `acemq_idempotency` VALUES (0x61756469742072656164206279207365617263682F6E6F74653A656E7472792D31,'CONFIRMED',1799139254585,0xAC6D71016B86B273FF34FCE1,1799139254585,4952739254585);
INSERT INTO `acemq_idempotency` VALUES (0x61756469742072656164206279207365617263682F6E6F74653A656E7472792D32,'CONFIRMED',1799139254587,0xAC6D71016B86B273FF34FCE1,1799139254587,4952739254587);
INSERT INTO `acemq_idempotency` VALUES (0x61756469743A656E7472792D31,'CONFIRMED',-1799139254585,NULL,1799139254585,4952739254585);
INSERT INTO `acemq_idempotency` VALUES (0x61756469743A656E7472792D32,'CONFIRMED',-1799139254587,NULL,1799139254587,4952739254587);
INSERT INTO `acemq_idempotency` VALUES (0x62696C6C696E672E636865636B3A62696C6C2D31,'CONFIRMED',1799139253685,NULL,1799139253685,4952739253688);
INSERT INTO `acemq_idempotency` VALUES (0x62696C6C696E672E636865636B3A62696C6C2D32,'CONFIRMED',1799139253686,NULL,1799139253686,4952739253689);
INSERT INTO `acemq_idempotency` VALUES (0x6368616E6765733A6368616E67652D31,'CONFIRMED',1799139253718,0x5DC8B1A896057E2E023BE534A9BA157F78EF07B290C10F0FD7A8624A6D9D020B,1799139253718,4952739253719);
INSERT INTO `acemq_idempotency` VALUES (0x636865636B3A62696C6C2D31,'CONFIRMED',-1799139253685,NULL,1799139253686,4952739253688);
INSERT INTO `acemq_idempotency` VALUES (0x636865636B3A62696C6C2D32,'CONFIRMED',-1799139253686,NULL,1799139253687,4952739253689);
INSERT INTO `acemq_idempotency` VALUES (0x686F70732E613A682D31,'CONFIRMED',1799139255052,0xAC6D71014B227777D4DD1FC6,1799139255052,4952739255052);
INSERT INTO `acemq_idempotency` VALUES (0x6D61696C733A6D61696C2D31,'CONFIRMED',1799139253662,NULL,1799139253662,4952739253663);
INSERT INTO `acemq_idempotency` VALUES (0x7061793A6163636570746564,'CONFIRMED',1799139254537,0xAC6D7101EF2D127DE37B942B,1799139254537,4952739254537);
INSERT INTO `acemq_idempotency` VALUES (0x7061793A6661696C6564,'REFUSED',1799139254551,0x5B22657868617573746564222C302C223933353038373264373132613132376334393464376463333565343662306263222C223564323861393066343439386138313436316566626166366636323861313964222C226566326431323764653337623934326261616430363134356535346230633631222C313736373232353630303030302C302C66616C73652C5B2237333138323735313835643133653232225D5D,1799139254551,-4952739254551);
INSERT INTO `acemq_idempotency` VALUES (0x7061793A7061726B6564,'REFUSED',1799139254547,0x5B227061726B6564222C302C223933353038373264373132613132376334393464376463333565343662306263222C226262653764336432653332386531663662666461393230613236386232313664222C226566326431323764653337623934326261616430363134356535346230633631222C313736373232353630303030302C302C747275652C5B2230373366333937643335346430393432225D5D,1799139254547,-4952739254547);
INSERT INTO `acemq_idempotency` VALUES (0x7061793A72656A6563746564,'REFUSED',1799139254543,0x5B2272656A6563746564222C302C223933353038373264373132613132376334393464376463333565343662306263222C223230636439333861326561363466363132623335323362633932313931333063222C226566326431323764653337623934326261616430363134356535346230633631222C313736373232353630303030302C302C747275652C5B2234356135333036386565393131396138225D5D,1799139254543,-4952739254543);
INSERT INTO `acemq_idempotency` VALUES (0x726566756E64733A6163636570746564,'CONFIRMED',1799139254732,0xAC6D7101EF2D127DE37B942B,1799139254732,4952739254732);
INSERT INTO `acemq_idempotency` VALUES (0x726566756E64733A6661696C6564,'REFUSED',1799139254752,0x5B22657868617573746564222C302C223466646331646238636565663130363466396238616136663763363063646334222C223564323861393066343439386138313436316566626166366636323861313964222C226566326431323764653337623934326261616430363134356535346230633631222C313739393133393235343732352C302C66616C73652C5B2237333138323735313835643133653232225D5D,1799139254752,-4952739254752);
INSERT INTO `acemq_idempotency` VALUES (0x726566756E64733A7061726B6564,'REFUSED',1799139254744,0x5B227061726B6564222C302C223466646331646238636565663130363466396238616136663763363063646334222C226262653764336432653332386531663662666461393230613236386232313664222C226566326431323764653337623934326261616430363134356535346230633631222C313739393133393235343732342C302C747275652C5B2230373366333937643335346430393432225D5D,1799139254744,-4952739254744);
INSERT INTO `acemq_idempotency` VALUES (0x726566756E64733A72656A6563746564,'REFUSED',1799139254736,0x5B2272656A6563746564222C302C223466646331646238636565663130363466396238616136663763363063646334222C223230636439333861326561363466363132623335323362633932313931333063222C226566326431323764653337623934326261616430363134356535346230633631222C313739393133393235343732332C302C747275652C5B2234356135333036386565393131396138225D5D,1799139254736,-4952739254736);
INSERT INTO `acemq_idempotency` VALUES (0x72756E6E696E67,'CLAIMED',1799139253667,NULL,1799139253667,4952739253667);
INSERT INTO `acemq_idempotency` VALUES (0x7365637265742D31,'CONFIRMED',1799139253740,0x73A4C324BF68A323F3BBA0EC260D6D7EB2910E00A690773B3412A0ADFAD0D5F8,1799139253740,4952739253742);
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
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-5f11-7f5d-ae25-9ddf7896c110',127654616,1,1,'vm:13214:4351917e',1799139254079387,1799139254087001,'retried','transient','ConnectionError','the carrier is away','  Traceback (most recent call last):\n    File \"/tmp/acemq-5d4755be/tests/stored/programs/jobs.py\", line 29, in pay\n      await self.do(\"ship\")\n    File \"/tmp/acemq-5d4755be/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  ConnectionError: the carrier is away',1799139254087001);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-5f11-7f5d-ae25-9ddf7896c110',127654617,2,1,'vm:13214:4351917e',1799139254095105,1799139254099340,'dead','transient','ConnectionError','the carrier is away','  Traceback (most recent call last):\n    File \"/tmp/acemq-5d4755be/tests/stored/programs/jobs.py\", line 29, in pay\n      await self.do(\"ship\")\n    File \"/tmp/acemq-5d4755be/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  ConnectionError: the carrier is away',NULL);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-5f7d-743d-81f2-638926a23d65',127654616,1,1,'vm:13214:6dcd55b6',1799139254160371,1799139254179104,'dead','transient','ConnectionError','the carrier is away; a requeue does not repeat the failed step \'ship\', as the code has gone on since. If that work is still needed, requeue with --repeat-step ship, or in Python with repeat_step=\'ship\'','  Traceback (most recent call last):\n    File \"/tmp/acemq-5d4755be/tests/stored/programs/jobs.py\", line 49, in fulfil\n      await job.step(\"ship\", self.do, \"ship\", retry=TWICE)\n    File \"/tmp/acemq-5d4755be/acemq/jobs/tasks/context.py\", line 279, in step\n      return await self._run.steps.run(name, partial(call, *args, **kwargs), retry)\n             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n    File \"/tmp/acemq-5d4755be/acemq/jobs/worker/workflow/workflow.py\", line 55, in run\n      return (await self._guarded(step, partial(self._step, step))).unwrap()\n             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n    File \"/tmp/acemq-5d4755be/acemq/jobs/worker/workflow/steps.py\", line 75, in unwrap\n      raise self.error\n    File \"/tmp/acemq-5d4755be/acemq/jobs/worker/workflow/steps.py\", line 312, in _call\n      returned = await returned\n                 ^^^^^^^^^^^^^^\n    File \"/tmp/acemq-5d4755be/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  ConnectionError: the carrier is away',NULL);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-5fd3-7451-a06c-daaf978028d9',127654616,1,1,'vm:13214:ef2c7865',1799139254249724,1799139254264629,'dead','cancelled','compensated: FatalError','step \'book\' failed: no courier','  Traceback (most recent call last):\n    File \"/tmp/acemq-5d4755be/tests/stored/programs/jobs.py\", line 66, in refuse\n      raise FatalError(\"no courier\")\n  acemq.errors.FatalError: no courier',NULL);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-5fd6-7286-b7f3-33841c05f79e',127654616,1,1,'vm:13214:ef2c7865',1799139254249724,1799139254264629,'dead','fatal','unresolved: FatalError','\'reserve\' could not be undone: the bank refuses (the saga ended with FatalError: step \'book\' failed: no courier)','  Traceback (most recent call last):\n    File \"/tmp/acemq-5d4755be/tests/stored/programs/jobs.py\", line 63, in undo\n      await self.do(undoing)\n    File \"/tmp/acemq-5d4755be/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  acemq.errors.FatalError: the bank refuses',NULL);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-6016-7aee-b93e-b7d691f4dc87',127654617,1,0,'vm:13214:e572f1e0',1799139254319549,1799139254383917,'snoozed',NULL,NULL,'waits for signal \'a\'; waits for signal \'b\'',NULL,2114758454383917);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-6016-7aee-b93e-b7d691f4dc87',127654618,1,0,'vm:13214:f3d2d3f2',1799139254433274,1799139254455368,'snoozed',NULL,NULL,'waits for signal \'a\'',NULL,2114758454455368);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-6019-7870-a196-95a5e1381af0',127654617,1,0,'vm:13214:e572f1e0',1799139254319549,1799139254391401,'snoozed',NULL,NULL,'step \'flow\' waits for signal \'a\'; waits for signal \'b\'',NULL,2114758454391401);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-6019-7870-a196-95a5e1381af0',127654618,1,0,'vm:13214:f3d2d3f2',1799139254433274,1799139254458779,'snoozed',NULL,NULL,'step \'flow\' waits for signal \'a\'',NULL,2114758454458779);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-6279-70e8-bbee-9ef40872e358',127654619,1,0,'vm:13214:c4467dee',1799139254927492,1799139254954576,'snoozed',NULL,NULL,'waits for signal \'go\'',NULL,2114758454954576);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-627b-7e08-a786-46e900d2ab99',127654619,1,0,'vm:13214:c4467dee',1799139254927492,1799139254949707,'snoozed',NULL,NULL,'step \'refuse\' waits for signal \'go\'',NULL,2114758454949707);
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
INSERT INTO `acemq_job_audit` VALUES ('01799139254132252852-3e8cde5e9abf89',1799139254130615,'code','code',NULL,'limit','words',NULL,1,0,NULL,'1000 per 60 s');
INSERT INTO `acemq_job_audit` VALUES ('01799139254491241958-4aeca040c8d85c',1799139254491294,'code','code',NULL,'cap_groups','groups',NULL,1,0,NULL,'1');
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
INSERT INTO `acemq_job_dedupe_keys` VALUES ('echo',0x6B6579,'01a2e50e-5f62-71df-9459-3e7784a24dc0',0,NULL);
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
INSERT INTO `acemq_job_locks` VALUES (0x6163636F756E74,'01a2e50e-5f65-7766-8084-c2a402798385');
CREATE TABLE `acemq_job_maintenance` (
  `name` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `worker` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `lease_until` bigint(20) NOT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_maintenance` VALUES ('retention','vm:13214:6dcd55b6',1799139734214577);
CREATE TABLE `acemq_job_meta` (
  `name` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `value` varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_meta` VALUES ('installation','f4c3468f-ba90-4565-85f1-999f01ace6cb');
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
INSERT INTO `acemq_job_results` VALUES ('01a2e50e-5e93-7251-8913-f061e3dc2128','echo','{\"result\":\"Zoë €\"}','application/json',4952825653752036);
INSERT INTO `acemq_job_results` VALUES ('01a2e50e-5ebf-7932-85cb-4f7a570a7b7e','echo','{\"result\":\"done\"}','application/json',1799225654068399);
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
INSERT INTO `acemq_job_series` VALUES (29985654,'bookings','flow','snoozed',0,1,27084,27084);
INSERT INTO `acemq_job_series` VALUES (29985654,'bookings','saga.pay','snoozed',0,1,22215,22215);
INSERT INTO `acemq_job_series` VALUES (29985654,'fulfilments','fulfil','dead',4,1,18733,18733);
INSERT INTO `acemq_job_series` VALUES (29985654,'payments','pay','dead',10,1,4235,4235);
INSERT INTO `acemq_job_series` VALUES (29985654,'payments','pay','retried',10,1,7614,7614);
INSERT INTO `acemq_job_series` VALUES (29985654,'sagas','saga.place','dead',8,2,29810,14905);
INSERT INTO `acemq_job_series` VALUES (29985654,'waiting','order','snoozed',0,1,22094,22094);
INSERT INTO `acemq_job_series` VALUES (29985654,'waiting','order','snoozed',10,1,64368,64368);
INSERT INTO `acemq_job_series` VALUES (29985654,'waiting','saga.order','snoozed',0,1,25505,25505);
INSERT INTO `acemq_job_series` VALUES (29985654,'waiting','saga.order','snoozed',10,1,71852,71852);
INSERT INTO `acemq_job_series` VALUES (29985654,'words','echo','succeeded',15,1,7109,7109);
INSERT INTO `acemq_job_series` VALUES (82545654,'results','echo','succeeded',2,1,0,0);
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
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-5f11-7f5d-ae25-9ddf7896c110',0x636861726765,'{\"result\":\"charge\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:14.083633Z\\\",\\\"position\\\":0}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-5f7d-743d-81f2-638926a23d65',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"retry\",\"name\":\"ship\",\"data\":{\"payload\":\"{\\\"fence\\\":127654616,\\\"failed_at\\\":\\\"2027-01-05T08:54:14.171561Z\\\",\\\"until\\\":\\\"2027-01-05T08:54:14.171561Z\\\",\\\"is_timeout\\\":false,\\\"period\\\":null,\\\"overdue\\\":\\\"P0D\\\",\\\"text\\\":\\\"the carrier is away\\\"}\",\"content_type\":\"application/json\"},\"error_type\":\"ConnectionError\",\"stamp\":{\"at\":\"2027-01-05T08:54:14.171912Z\",\"position\":3}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-5f7d-743d-81f2-638926a23d65',0x6163656D712E6E6F7465732032,'[{\"number\":2,\"kind\":\"failed\",\"name\":\"ship\",\"data\":{\"payload\":\"{\\\"result\\\":\\\"{\\\\\\\"classes\\\\\\\":[\\\\\\\"builtins:ConnectionError\\\\\\\",\\\\\\\"builtins:OSError\\\\\\\",\\\\\\\"builtins:Exception\\\\\\\"],\\\\\\\"is_global\\\\\\\":true,\\\\\\\"text\\\\\\\":\\\\\\\"the carrier is away\\\\\\\",\\\\\\\"args\\\\\\\":[[\\\\\\\"builtins:str\\\\\\\",\\\\\\\"the carrier is away\\\\\\\",true,true,null]],\\\\\\\"attributes\\\\\\\":{},\\\\\\\"members\\\\\\\":[],\\\\\\\"cause\\\\\\\":null}\\\"}\",\"content_type\":\"application/json\"},\"error_type\":\"ConnectionError\",\"stamp\":{\"at\":\"2027-01-05T08:54:14.174301Z\",\"position\":4},\"shows_text\":true},{\"number\":3,\"kind\":\"called\",\"name\":\"alert\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-5f7d-743d-81f2-638926a23d65',0x6163656D712E77616974206E6170,'{\"since\":\"2027-01-05T08:54:14.167552Z\",\"until\":\"2027-01-05T08:54:14.167552Z\",\"version\":1,\"position\":1}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-5f7d-743d-81f2-638926a23d65',0x6163656D712E776169746564206E6170,'null','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-5f7d-743d-81f2-638926a23d65',0x616C657274,'{\"result\":\"alert\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:14.175726Z\\\",\\\"position\\\":5}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-5f7d-743d-81f2-638926a23d65',0x636861726765,'{\"result\":\"charge\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:14.164749Z\\\",\\\"position\\\":0}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-5fd3-7451-a06c-daaf978028d9',0x312E20646F6E6520726573657276652028617474656D7074203129,'{\"result\":null,\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:14.256931Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-5fd3-7451-a06c-daaf978028d9',0x322E206661696C656420626F6F6B2028617474656D7074203129,'{\"result\":{\"error_type\":\"FatalError\",\"text\":\"step \'book\' failed: no courier\",\"fault\":\"dc4d41e1b7eb5cb6\"},\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:14.259399Z\\\",\\\"position\\\":2}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-5fd3-7451-a06c-daaf978028d9',0x332E20756E646F6E6520726573657276652028617474656D7074203129,'{\"result\":null,\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:14.261562Z\\\",\\\"position\\\":3}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-5fd3-7451-a06c-daaf978028d9',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"plan\",\"name\":\"\",\"data\":{\"payload\":\"[\\\"reserve\\\",\\\"book\\\"]\",\"content_type\":\"application/json\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-5fd6-7286-b7f3-33841c05f79e',0x312E20646F6E6520726573657276652028617474656D7074203129,'{\"result\":null,\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:14.257545Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-5fd6-7286-b7f3-33841c05f79e',0x322E206661696C656420626F6F6B2028617474656D7074203129,'{\"result\":{\"error_type\":\"FatalError\",\"text\":\"step \'book\' failed: no courier\",\"fault\":\"dc4d41e1b7eb5cb6\"},\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:14.260045Z\\\",\\\"position\\\":2}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-5fd6-7286-b7f3-33841c05f79e',0x332E20756E7265736F6C76656420726573657276652028617474656D7074203129,'{\"result\":{\"error_type\":\"FatalError\",\"text\":\"the bank refuses\",\"fault\":\"0be016a3a66210fd\",\"after\":\"0\"},\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:14.261952Z\\\",\\\"position\\\":3}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-5fd6-7286-b7f3-33841c05f79e',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"plan\",\"name\":\"\",\"data\":{\"payload\":\"[\\\"reserve\\\",\\\"book\\\"]\",\"content_type\":\"application/json\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6016-7aee-b93e-b7d691f4dc87',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"excused\",\"name\":\"inner\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6016-7aee-b93e-b7d691f4dc87',0x6163656D712E6E6F746573203131,'[{\"number\":11,\"kind\":\"seen\",\"name\":\"acemq.wait b\",\"data\":{\"payload\":\"1\",\"content_type\":\"application/json\"},\"entry\":\"acemq.waited b\"},{\"number\":12,\"kind\":\"called\",\"name\":\"got b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6016-7aee-b93e-b7d691f4dc87',0x6163656D712E6E6F746573203133,'[{\"number\":13,\"kind\":\"seen\",\"name\":\"got b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6016-7aee-b93e-b7d691f4dc87',0x6163656D712E6E6F7465732032,'[{\"number\":2,\"kind\":\"failed\",\"name\":\"caught\",\"data\":{\"payload\":\"{\\\"result\\\":\\\"{\\\\\\\"classes\\\\\\\":[\\\\\\\"builtins:ValueError\\\\\\\",\\\\\\\"builtins:Exception\\\\\\\"],\\\\\\\"is_global\\\\\\\":true,\\\\\\\"text\\\\\\\":\\\\\\\"invalid literal for int() with base 10: \'wrong\'\\\\\\\",\\\\\\\"args\\\\\\\":[[\\\\\\\"builtins:str\\\\\\\",\\\\\\\"invalid literal for int() with base 10: \'wrong\'\\\\\\\",true,true,null]],\\\\\\\"attributes\\\\\\\":{},\\\\\\\"members\\\\\\\":[],\\\\\\\"cause\\\\\\\":null}\\\"}\",\"content_type\":\"application/json\"},\"error_type\":\"ValueError\",\"stamp\":{\"at\":\"2027-01-05T08:54:14.336193Z\",\"position\":4},\"shows_text\":true},{\"number\":3,\"kind\":\"called\",\"name\":\"acemq.wait never\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6016-7aee-b93e-b7d691f4dc87',0x6163656D712E6E6F7465732034,'[{\"number\":4,\"kind\":\"seen\",\"name\":\"acemq.wait never\",\"data\":{\"payload\":\"1\",\"content_type\":\"application/json\"},\"entry\":\"acemq.waited never\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6016-7aee-b93e-b7d691f4dc87',0x6163656D712E6E6F7465732035,'[{\"number\":5,\"kind\":\"called\",\"name\":\"ask a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":6,\"kind\":\"called\",\"name\":\"ask b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6016-7aee-b93e-b7d691f4dc87',0x6163656D712E6E6F7465732037,'[{\"number\":7,\"kind\":\"seen\",\"name\":\"ask a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":8,\"kind\":\"called\",\"name\":\"acemq.wait a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":9,\"kind\":\"seen\",\"name\":\"ask b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":10,\"kind\":\"called\",\"name\":\"acemq.wait b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6016-7aee-b93e-b7d691f4dc87',0x6163656D712E7265636569707420620A31,'{\"at\":\"2027-01-05T08:54:14.416718Z\",\"position\":3,\"id\":null}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6016-7aee-b93e-b7d691f4dc87',0x6163656D712E72656365697074206561726C790A31,'{\"at\":\"2027-01-05T08:54:14.412924Z\",\"position\":2,\"id\":null}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6016-7aee-b93e-b7d691f4dc87',0x6163656D712E72656365697074206E657665720A31,'{\"at\":\"2027-01-05T08:54:14.347640Z\",\"position\":1,\"id\":null}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6016-7aee-b93e-b7d691f4dc87',0x6163656D712E7369676E616C20620A31,'{\"result\":\"got b\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6016-7aee-b93e-b7d691f4dc87',0x6163656D712E7369676E616C206561726C790A31,'{\"result\":\"got early\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6016-7aee-b93e-b7d691f4dc87',0x6163656D712E7369676E616C206E657665720A31,'','timeout');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6016-7aee-b93e-b7d691f4dc87',0x6163656D712E776169742061,'{\"since\":\"2027-01-05T08:54:14.371926Z\",\"until\":null,\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"version\":1,\"position\":16}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6016-7aee-b93e-b7d691f4dc87',0x6163656D712E776169742062,'{\"since\":\"2027-01-05T08:54:14.371926Z\",\"until\":null,\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"version\":1,\"position\":16}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6016-7aee-b93e-b7d691f4dc87',0x6163656D712E77616974206E6170,'{\"since\":\"2027-01-05T08:54:14.358589Z\",\"until\":\"2027-01-05T08:54:14.358589Z\",\"version\":1,\"position\":10}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6016-7aee-b93e-b7d691f4dc87',0x6163656D712E77616974206E65766572,'{\"since\":\"2027-01-05T08:54:14.339384Z\",\"until\":\"2027-01-05T08:54:14.339384Z\",\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"version\":1,\"position\":5}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6016-7aee-b93e-b7d691f4dc87',0x6163656D712E7761697465642062,'1','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6016-7aee-b93e-b7d691f4dc87',0x6163656D712E776169746564206E6170,'null','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6016-7aee-b93e-b7d691f4dc87',0x6163656D712E776169746564206E65766572,'1','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6016-7aee-b93e-b7d691f4dc87',0x61736B2061,'{\"result\":\"ask a\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:14.365311Z\\\",\\\"position\\\":13}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6016-7aee-b93e-b7d691f4dc87',0x61736B2062,'{\"result\":\"ask b\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:14.365369Z\\\",\\\"position\\\":13}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6016-7aee-b93e-b7d691f4dc87',0x636861726765,'{\"result\":\"charge\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:14.324207Z\\\",\\\"position\\\":0}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6016-7aee-b93e-b7d691f4dc87',0x676F742062,'{\"result\":\"got b\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:14.443447Z\\\",\\\"position\\\":24}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6016-7aee-b93e-b7d691f4dc87',0x696E6E6572,'{\"result\":\"inner\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:14.329443Z\\\",\\\"position\\\":2}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6016-7aee-b93e-b7d691f4dc87',0x6F75746572,'{\"result\":\"inner\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:14.332021Z\\\",\\\"position\\\":3}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6019-7870-a196-95a5e1381af0',0x312E20646F6E65206368617267652028617474656D7074203129,'{\"result\":\"charge\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:14.330801Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6019-7870-a196-95a5e1381af0',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"plan\",\"name\":\"\",\"data\":{\"payload\":\"[\\\"charge\\\",\\\"flow\\\"]\",\"content_type\":\"application/json\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6019-7870-a196-95a5e1381af0',0x6163656D712E6E6F746573203132,'[{\"number\":12,\"kind\":\"seen\",\"name\":\"acemq.wait b\",\"data\":{\"payload\":\"1\",\"content_type\":\"application/json\"},\"entry\":\"acemq.waited b\",\"saga_step\":\"flow\"},{\"number\":13,\"kind\":\"called\",\"name\":\"got b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6019-7870-a196-95a5e1381af0',0x6163656D712E6E6F746573203134,'[{\"number\":14,\"kind\":\"seen\",\"name\":\"got b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6019-7870-a196-95a5e1381af0',0x6163656D712E6E6F7465732032,'[{\"number\":2,\"kind\":\"excused\",\"name\":\"inner\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6019-7870-a196-95a5e1381af0',0x6163656D712E6E6F7465732033,'[{\"number\":3,\"kind\":\"failed\",\"name\":\"caught\",\"data\":{\"payload\":\"{\\\"result\\\":\\\"{\\\\\\\"classes\\\\\\\":[\\\\\\\"builtins:ValueError\\\\\\\",\\\\\\\"builtins:Exception\\\\\\\"],\\\\\\\"is_global\\\\\\\":true,\\\\\\\"text\\\\\\\":\\\\\\\"invalid literal for int() with base 10: \'wrong\'\\\\\\\",\\\\\\\"args\\\\\\\":[[\\\\\\\"builtins:str\\\\\\\",\\\\\\\"invalid literal for int() with base 10: \'wrong\'\\\\\\\",true,true,null]],\\\\\\\"attributes\\\\\\\":{},\\\\\\\"members\\\\\\\":[],\\\\\\\"cause\\\\\\\":null}\\\"}\",\"content_type\":\"application/json\"},\"error_type\":\"ValueError\",\"saga_step\":\"flow\",\"stamp\":{\"at\":\"2027-01-05T08:54:14.341554Z\",\"position\":5},\"shows_text\":true},{\"number\":4,\"kind\":\"called\",\"name\":\"acemq.wait never\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6019-7870-a196-95a5e1381af0',0x6163656D712E6E6F7465732035,'[{\"number\":5,\"kind\":\"seen\",\"name\":\"acemq.wait never\",\"data\":{\"payload\":\"1\",\"content_type\":\"application/json\"},\"entry\":\"acemq.waited never\",\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6019-7870-a196-95a5e1381af0',0x6163656D712E6E6F7465732036,'[{\"number\":6,\"kind\":\"called\",\"name\":\"ask a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"},{\"number\":7,\"kind\":\"called\",\"name\":\"ask b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6019-7870-a196-95a5e1381af0',0x6163656D712E6E6F7465732038,'[{\"number\":8,\"kind\":\"seen\",\"name\":\"ask a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"},{\"number\":9,\"kind\":\"called\",\"name\":\"acemq.wait a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"},{\"number\":10,\"kind\":\"seen\",\"name\":\"ask b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"},{\"number\":11,\"kind\":\"called\",\"name\":\"acemq.wait b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6019-7870-a196-95a5e1381af0',0x6163656D712E7265636569707420620A31,'{\"at\":\"2027-01-05T08:54:14.422067Z\",\"position\":3,\"id\":null}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6019-7870-a196-95a5e1381af0',0x6163656D712E72656365697074206561726C790A31,'{\"at\":\"2027-01-05T08:54:14.419187Z\",\"position\":2,\"id\":null}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6019-7870-a196-95a5e1381af0',0x6163656D712E72656365697074206E657665720A31,'{\"at\":\"2027-01-05T08:54:14.355850Z\",\"position\":1,\"id\":null}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6019-7870-a196-95a5e1381af0',0x6163656D712E7369676E616C20620A31,'{\"result\":\"got b\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6019-7870-a196-95a5e1381af0',0x6163656D712E7369676E616C206561726C790A31,'{\"result\":\"got early\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6019-7870-a196-95a5e1381af0',0x6163656D712E7369676E616C206E657665720A31,'','timeout');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6019-7870-a196-95a5e1381af0',0x6163656D712E776169742061,'{\"since\":\"2027-01-05T08:54:14.376638Z\",\"until\":null,\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"saga_step\":\"flow\",\"version\":1,\"position\":17}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6019-7870-a196-95a5e1381af0',0x6163656D712E776169742062,'{\"since\":\"2027-01-05T08:54:14.376638Z\",\"until\":null,\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"saga_step\":\"flow\",\"version\":1,\"position\":17}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6019-7870-a196-95a5e1381af0',0x6163656D712E77616974206E6170,'{\"since\":\"2027-01-05T08:54:14.363831Z\",\"until\":\"2027-01-05T08:54:14.363831Z\",\"saga_step\":\"flow\",\"version\":1,\"position\":11}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6019-7870-a196-95a5e1381af0',0x6163656D712E77616974206E65766572,'{\"since\":\"2027-01-05T08:54:14.344374Z\",\"until\":\"2027-01-05T08:54:14.344374Z\",\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"saga_step\":\"flow\",\"version\":1,\"position\":6}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6019-7870-a196-95a5e1381af0',0x6163656D712E7761697465642062,'1','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6019-7870-a196-95a5e1381af0',0x6163656D712E776169746564206E6170,'null','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6019-7870-a196-95a5e1381af0',0x6163656D712E776169746564206E65766572,'1','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6019-7870-a196-95a5e1381af0',0x61736B2061,'{\"result\":\"ask a\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:14.372068Z\\\",\\\"position\\\":14}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6019-7870-a196-95a5e1381af0',0x61736B2062,'{\"result\":\"ask b\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:14.372128Z\\\",\\\"position\\\":14}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6019-7870-a196-95a5e1381af0',0x676F742062,'{\"result\":\"got b\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:14.444692Z\\\",\\\"position\\\":25}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6019-7870-a196-95a5e1381af0',0x696E6E6572,'{\"result\":\"inner\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:14.337129Z\\\",\\\"position\\\":3}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6019-7870-a196-95a5e1381af0',0x6F75746572,'{\"result\":\"inner\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:14.339424Z\\\",\\\"position\\\":4}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6279-70e8-bbee-9ef40872e358',0x61,'{\"result\":\"a\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:14.937080Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6279-70e8-bbee-9ef40872e358',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"called\",\"name\":\"a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":2,\"kind\":\"called\",\"name\":\"b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6279-70e8-bbee-9ef40872e358',0x6163656D712E6E6F7465732033,'[{\"number\":3,\"kind\":\"seen\",\"name\":\"a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":4,\"kind\":\"seen\",\"name\":\"b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":5,\"kind\":\"called\",\"name\":\"acemq.wait go\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6279-70e8-bbee-9ef40872e358',0x6163656D712E7761697420676F,'{\"since\":\"2027-01-05T08:54:14.944120Z\",\"until\":null,\"type\":\"None\",\"schema\":{\"type\":\"null\"},\"version\":1,\"position\":4}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-6279-70e8-bbee-9ef40872e358',0x62,'{\"result\":\"b\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:14.939122Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-627b-7e08-a786-46e900d2ab99',0x312E20646F6E6520312028617474656D7074203129,'{\"result\":\"1\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:14.939212Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-627b-7e08-a786-46e900d2ab99',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"plan\",\"name\":\"\",\"data\":{\"payload\":\"[\\\"1\\\",\\\"refuse\\\"]\",\"content_type\":\"application/json\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-627b-7e08-a786-46e900d2ab99',0x6163656D712E7761697420676F,'{\"since\":\"2027-01-05T08:54:14.942354Z\",\"until\":null,\"type\":\"None\",\"schema\":{\"type\":\"null\"},\"saga_step\":\"refuse\",\"version\":1,\"position\":2}','application/json');
CREATE TABLE `acemq_job_subqueues` (
  `queue` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `task` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `node` varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `rank_key` smallint(6) NOT NULL,
  `nonce` bigint(20) NOT NULL,
  PRIMARY KEY (`queue`,`task`,`node`,`rank_key`,`nonce`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_subqueues` VALUES ('bookings','flow','',0,2633463177242158676);
INSERT INTO `acemq_job_subqueues` VALUES ('bookings','saga.pay','',0,2901056633553778950);
INSERT INTO `acemq_job_subqueues` VALUES ('confirmations','confirm','',0,2983590245423059840);
INSERT INTO `acemq_job_subqueues` VALUES ('fulfilments','fulfil','',0,-1799139254211414);
INSERT INTO `acemq_job_subqueues` VALUES ('groups','echo','',0,5731406277217267696);
INSERT INTO `acemq_job_subqueues` VALUES ('payments','pay','',0,-1799139254211414);
INSERT INTO `acemq_job_subqueues` VALUES ('results','echo','',0,-1799139254211414);
INSERT INTO `acemq_job_subqueues` VALUES ('sagas','saga.place','',0,7227921480263553068);
INSERT INTO `acemq_job_subqueues` VALUES ('waiting','order','',0,1343585293567981678);
INSERT INTO `acemq_job_subqueues` VALUES ('waiting','saga.order','',0,3873305545626545654);
INSERT INTO `acemq_job_subqueues` VALUES ('words','echo','',0,3816043734725481227);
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
INSERT INTO `acemq_job_ticks` VALUES ('yearly','cluster',1799139254042457);
CREATE TABLE `acemq_job_waits` (
  `job_id` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `parent` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `failed` smallint(6) NOT NULL,
  PRIMARY KEY (`job_id`,`parent`),
  KEY `acemq_job_waits_job_id_failed_parent` (`job_id`,`failed`,`parent`),
  KEY `acemq_job_waits_parent_failed_job` (`parent`,`failed`,`job_id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_waits` VALUES ('01a2e50e-5f6c-777f-a807-de4a4a0ca2fc','01a2e50e-5f62-71df-9459-3e7784a24dc0',0);
INSERT INTO `acemq_job_waits` VALUES ('01a2e50e-5f6c-777f-a807-de4a4a0ca2fc','01a2e50e-5f6a-7795-b435-437c2068188c',0);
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
  KEY `acemq_jobs_leased` (`lease_until`,`state`),
  KEY `acemq_jobs_blocked` (`lock_key`,`created_at`,`id`),
  KEY `acemq_jobs_cancelled` (`worker`,`cancel_at`),
  KEY `acemq_jobs_fetched` (`fetch_id`),
  KEY `acemq_jobs_pending` (`state`,`queue`,`task`,`node`,`rank_key`,`due_at`,`created_at`,`id`),
  KEY `acemq_jobs_scheduled` (`schedule`,`scope`),
  KEY `acemq_jobs_later` (`waiting`,`state`,`queue`,`task`,`node`,`rank_key`,`due_at`),
  KEY `acemq_jobs_turns` (`waiting`,`state`,`queue`,`task`,`node`,`rank_key`,`turn`,`due_at`,`created_at`,`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-5eb3-775a-b338-ed28ea145f36','words','echo','',0,4952825653752036,4952739253752036,4952825653752036,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,4952825653752036,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"never\"}','application/json',NULL,1,0,1,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-5f62-71df-9459-3e7784a24dc0','words','echo','',0,1799139254114520,1799139254114520,1799139254114520,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139254114520,NULL,0x6B6579,0,NULL,NULL,NULL,1,NULL,NULL,'{\"word\":\"once\"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-5f65-7766-8084-c2a402798385','words','echo','',0,1799139254117802,1799139254117802,1799139254117802,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139254117802,NULL,NULL,NULL,0x6163636F756E74,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"first\"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-5f6a-7795-b435-437c2068188c','words','echo','',0,1799139254122817,1799139254122817,1799139254122817,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139254122817,NULL,NULL,NULL,0x6163636F756E74,NULL,NULL,1,NULL,NULL,'{\"word\":\"second\"}','application/json',NULL,1,-1,0,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-5f6c-777f-a807-de4a4a0ca2fc','words','echo','',0,1799139254125645,1799139254125645,1799139254125645,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139254125645,NULL,NULL,NULL,NULL,'[\"01a2e50e-5f6a-7795-b435-437c2068188c\",\"01a2e50e-5f62-71df-9459-3e7784a24dc0\"]',0,NULL,NULL,NULL,'{\"word\":\"last\"}','application/json',NULL,1,-2,0,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-6016-7aee-b93e-b7d691f4dc87','waiting','order','',0,2114758454455368,1799139254295140,2114758454455368,127654618,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139254295140,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"charge\"}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-6019-7870-a196-95a5e1381af0','waiting','saga.order','',0,2114758454458779,1799139254297871,2114758454458779,127654618,0,0,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139254297871,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"charge\"}','application/json','{\"acemq-saga\":\"1\"}',1,0,4,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-60d2-7615-90c4-c63583db52dd','groups','echo','',0,1799139254482790,1799139254482790,1799139254482790,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139254482790,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"a\"}','application/json','{\"acemq-group\":\"a\"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-60d5-70bb-ae1a-d2267f17b3bf','groups','echo','',0,1799139254485363,1799139254485363,1799139254485363,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139254485363,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"a\"}','application/json','{\"acemq-group\":\"a\"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-60d6-7815-a07b-2cc69c069d3b','groups','echo','',0,1799139254486799,1799139254486799,1799139254486799,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139254486799,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"a\"}','application/json','{\"acemq-group\":\"a\"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-60d7-7c45-b6db-d55ba3d3642b','groups','echo','',0,1799139254488067,1799139254488067,1799139254488067,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139254488067,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"b\"}','application/json','{\"acemq-group\":\"b\"}',1,0,0,NULL,NULL,320532805010673524);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-6279-70e8-bbee-9ef40872e358','bookings','flow','',0,2114758454954576,1799139254905508,2114758454954576,127654619,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139254905508,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"flow\"}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-627b-7e08-a786-46e900d2ab99','bookings','saga.pay','',0,2114758454949707,1799139254908287,2114758454949707,127654619,0,0,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139254908287,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"saga\"}','application/json','{\"acemq-saga\":\"1\"}',1,0,4,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-679c-7ff2-a303-bdd5ac005dbb','confirmations','confirm','',0,1799139256230119,1799139256230119,1799139256230119,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139256230119,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"name\":\"confirmation\"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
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
  KEY `acemq_jobs_dead_queue_dead_at` (`queue`,`dead_at`,`id`),
  KEY `acemq_jobs_dead_reason_dead_at` (`reason`,`dead_at`,`id`),
  KEY `acemq_jobs_dead_task_dead_at` (`task`,`dead_at`,`id`),
  KEY `acemq_jobs_dead_dead_at` (`dead_at`,`id`),
  KEY `acemq_jobs_dead_fault_dead_at` (`fault`,`dead_at`,`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_jobs_dead` VALUES ('01a2e50e-5f11-7f5d-ae25-9ddf7896c110','payments','pay','',0,1799139254087001,1799139254034513,1799139254034513,127654617,2,0,'vm:13214:4351917e',1799139254095105,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,'transient','the carrier is away',NULL,NULL,1799139254034513,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,1799139254099340,'transient','ConnectionError','the carrier is away','  Traceback (most recent call last):\n    File \"/tmp/acemq-5d4755be/tests/stored/programs/jobs.py\", line 29, in pay\n      await self.do(\"ship\")\n    File \"/tmp/acemq-5d4755be/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  ConnectionError: the carrier is away','30a9d5514661b118',0,NULL,NULL);
INSERT INTO `acemq_jobs_dead` VALUES ('01a2e50e-5f7d-743d-81f2-638926a23d65','fulfilments','fulfil','',0,1799139254141663,1799139254141663,1799139254141663,127654616,1,0,'vm:13214:6dcd55b6',1799139254160371,NULL,NULL,NULL,NULL,1,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139254141663,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,1799139254179104,'transient','ConnectionError','the carrier is away; a requeue does not repeat the failed step \'ship\', as the code has gone on since. If that work is still needed, requeue with --repeat-step ship, or in Python with repeat_step=\'ship\'','  Traceback (most recent call last):\n    File \"/tmp/acemq-5d4755be/tests/stored/programs/jobs.py\", line 49, in fulfil\n      await job.step(\"ship\", self.do, \"ship\", retry=TWICE)\n    File \"/tmp/acemq-5d4755be/acemq/jobs/tasks/context.py\", line 279, in step\n      return await self._run.steps.run(name, partial(call, *args, **kwargs), retry)\n             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n    File \"/tmp/acemq-5d4755be/acemq/jobs/worker/workflow/workflow.py\", line 55, in run\n      return (await self._guarded(step, partial(self._step, step))).unwrap()\n             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n    File \"/tmp/acemq-5d4755be/acemq/jobs/worker/workflow/steps.py\", line 75, in unwrap\n      raise self.error\n    File \"/tmp/acemq-5d4755be/acemq/jobs/worker/workflow/steps.py\", line 312, in _call\n      returned = await returned\n                 ^^^^^^^^^^^^^^\n    File \"/tmp/acemq-5d4755be/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  ConnectionError: the carrier is away','f3286239dd3e7be2',0,NULL,NULL);
INSERT INTO `acemq_jobs_dead` VALUES ('01a2e50e-5fd3-7451-a06c-daaf978028d9','sagas','saga.place','',0,1799139254227840,1799139254227840,1799139254227840,127654616,1,0,'vm:13214:ef2c7865',1799139254249724,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139254227840,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"release\"}','application/json','{\"acemq-saga\":\"1\"}',1,1799139254264629,'cancelled','compensated: FatalError','step \'book\' failed: no courier','  Traceback (most recent call last):\n    File \"/tmp/acemq-5d4755be/tests/stored/programs/jobs.py\", line 66, in refuse\n      raise FatalError(\"no courier\")\n  acemq.errors.FatalError: no courier','dc4d41e1b7eb5cb6',0,NULL,NULL);
INSERT INTO `acemq_jobs_dead` VALUES ('01a2e50e-5fd6-7286-b7f3-33841c05f79e','sagas','saga.place','',0,1799139254230501,1799139254230501,1799139254230501,127654616,1,0,'vm:13214:ef2c7865',1799139254249724,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139254230501,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"refund\"}','application/json','{\"acemq-saga\":\"1\"}',1,1799139254264629,'fatal','unresolved: FatalError','\'reserve\' could not be undone: the bank refuses (the saga ended with FatalError: step \'book\' failed: no courier)','  Traceback (most recent call last):\n    File \"/tmp/acemq-5d4755be/tests/stored/programs/jobs.py\", line 63, in undo\n      await self.do(undoing)\n    File \"/tmp/acemq-5d4755be/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  acemq.errors.FatalError: the bank refuses','half-done',0,NULL,NULL);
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
  KEY `acemq_jobs_done_finished_at` (`finished_at`,`id`),
  KEY `acemq_jobs_done_task_finished_at` (`task`,`finished_at`,`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_jobs_done` VALUES ('01a2e50e-5e93-7251-8913-f061e3dc2128','results','echo','',0,4952739253752036,4952739253752036,4952739253752036,1,1,0,'vm:13214:fb765023',4952739253752036,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,4952739253752036,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"Zoë €\"}','application/json',NULL,1,4952739253752036,0,'succeeded',NULL);
INSERT INTO `acemq_jobs_done` VALUES ('01a2e50e-5ebf-7932-85cb-4f7a570a7b7e','words','echo','',0,1799139253952151,1799139253952151,1799139253952151,127654616,1,0,'vm:13214:499228da',1799139254061290,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139253952151,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"done\"}','application/json',NULL,1,1799139254068399,7109,'succeeded',NULL);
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
INSERT INTO `acemq_message` VALUES (1,1,0,0,1799139253545605,0,NULL,1799139253545605,NULL,0x6576656E7473,0x6F726465722E706C61636564,'{\"x-acemq-id\":\"o-1\",\"x-acemq-type\":\"order.placed\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"o-1\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139253545,\"x-acemq-origin\":\"acemq@vm\",\"client\":\"Zo\\u00eb \\u20ac \\ud83d\\ude00\",\"number\":1}','{\"type\":\"application/json\",\"ordering_key\":\"f\\u00fcr\"}',0xAC010022626F756E6422);
INSERT INTO `acemq_message` VALUES (2,1,0,0,1799139253547567,0,NULL,1799139253547567,NULL,'',0x6F7264657273,'{\"x-acemq-id\":\"o-large\",\"x-acemq-type\":\"orders\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"o-large\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139253546,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0xAC010131613237653066652D656634372D343864362D383130352D386630393566643434656235);
INSERT INTO `acemq_message` VALUES (3,4,0,0,1799139253548450,0,NULL,1799139253548450,NULL,'',0x757267656E74,'{\"x-acemq-id\":\"c4d89aba-8a28-4334-93ce-dbb748fb1997\",\"x-acemq-type\":\"urgent\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"c4d89aba-8a28-4334-93ce-dbb748fb1997\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139253548,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0xAC0100226E6F726D616C22);
INSERT INTO `acemq_message` VALUES (4,3,0,0,1799139253549189,0,NULL,1799139253549189,NULL,'',0x757267656E742E68696768,'{\"x-acemq-id\":\"4a841098-892f-4e68-9c32-ea71662e62b6\",\"x-acemq-type\":\"urgent\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"4a841098-892f-4e68-9c32-ea71662e62b6\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139253549,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0xAC0100226869676822);
INSERT INTO `acemq_message` VALUES (5,5,2,0,1799139254549981,0,NULL,1799139253549981,NULL,'',0x6C61746572,'{\"x-acemq-id\":\"e972dac2-7b07-4b4f-8556-533ff6ac2c4d\",\"x-acemq-type\":\"later\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"e972dac2-7b07-4b4f-8556-533ff6ac2c4d\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139254549,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0xAC01002264756522);
INSERT INTO `acemq_message` VALUES (6,5,2,0,4952739253550687,0,NULL,1799139253550687,NULL,'',0x6C61746572,'{\"x-acemq-id\":\"9d10f092-3e8b-47d6-8ccd-e0d766181daf\",\"x-acemq-type\":\"later\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"9d10f092-3e8b-47d6-8ccd-e0d766181daf\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":4952739253550,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0xAC0100226E6576657222);
INSERT INTO `acemq_message` VALUES (8,6,2,0,1799139254578066,1,NULL,1799139253563568,NULL,'',0x6661696C696E67,'{\"x-acemq-id\":\"dd2f0f6a-11d4-4f38-bf89-5bb45990cc32\",\"x-acemq-type\":\"failing\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"dd2f0f6a-11d4-4f38-bf89-5bb45990cc32\",\"x-acemq-attempt\":2,\"x-acemq-first-seen\":1799139253563,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0x227265747269656422);
INSERT INTO `acemq_message` VALUES (11,7,0,0,1799139253577215,0,NULL,1799139253577215,NULL,'',0x6661696C696E672E646C71,'{\"x-acemq-id\":\"da3d30c4-cc14-4ab2-abc3-2bc8607f8b82\",\"x-acemq-type\":\"failing\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"da3d30c4-cc14-4ab2-abc3-2bc8607f8b82\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139253564,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler rejected it: no such customer\",\"x-acemq-failed-queue\":\"failing\",\"x-acemq-failed-at\":1799139253576,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0x2272656A656374656422);
INSERT INTO `acemq_message` VALUES (12,8,0,0,1799139253577215,0,NULL,1799139253577215,NULL,'',0x6661696C696E672E7061726B6564,'{\"x-acemq-id\":\"2bdcafd7-78c7-44c2-879f-00fe1c97d1d4\",\"x-acemq-type\":\"failing\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"2bdcafd7-78c7-44c2-879f-00fe1c97d1d4\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139253564,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler parked it: look at it\",\"x-acemq-failed-queue\":\"failing\",\"x-acemq-failed-at\":1799139253576,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0x227061726B656422);
INSERT INTO `acemq_message` VALUES (13,9,0,0,1799139253601607,0,NULL,1799139253601607,NULL,'',0x6C65646765722E30,'{\"x-acemq-id\":\"b8931ca2-426d-4937-b987-f9369c1078f1\",\"x-acemq-type\":\"ledger.0\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"b8931ca2-426d-4937-b987-f9369c1078f1\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139253600,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-key-hash\":\"rgEBa1yR2JRpxEWRRdwB+nzncHT2OtGo+xlUjx0BbZbR1uzwpdzmHLIWToBlMyaedw==\",\"x-acemq-mandatory\":true}','{\"type\":\"application/vnd.acemq.encrypted\"}',0xAE01016BD2CA4BB068957E2510D782DFD3BFE7F533A692BA545F54D81E4482ABDA);
INSERT INTO `acemq_message` VALUES (14,9,0,0,1799139253602447,0,NULL,1799139253602447,NULL,'',0x6C65646765722E30,'{\"x-acemq-id\":\"3fe18b96-5b81-450b-bb63-db2f89216df9\",\"x-acemq-type\":\"ledger.0\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"3fe18b96-5b81-450b-bb63-db2f89216df9\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139253602,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-key-hash\":\"rgEBa8/DQNIlHMF0IcYZY6KhePOyWdp5CHP3/FnwJQlOz1x9olmGz89f/W6rDx/Hiw==\",\"x-acemq-mandatory\":true}','{\"type\":\"application/vnd.acemq.encrypted\"}',0xAE01016B4E7203DED0689F0756AFC08AEE2255EF37D9F6D9640DCC057F024F8B68);
INSERT INTO `acemq_message` VALUES (16,11,0,0,1799139253626052,0,NULL,1799139253626052,NULL,'',0x73756D732E62,'{\"x-acemq-id\":\"eb429157-edbe-4692-8a30-556445620308\",\"x-acemq-type\":\"sums\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"eb429157-edbe-4692-8a30-556445620308\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139253620,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-route\":\"a,b\",\"x-acemq-route-position\":1,\"x-acemq-route-id\":\"6651136d-b1f1-499b-9e28-d69f53f7110a\"}','{\"type\":\"application/json\"}',0x32);
INSERT INTO `acemq_message` VALUES (18,15,0,0,1799139253727623,0,NULL,1799139253727623,NULL,0x73656372657473,0x616E79,'{\"x-acemq-id\":\"secret-1\",\"x-acemq-type\":\"any\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"secret-1\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139253727,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/vnd.acemq.encrypted\"}',0xAE01016BF272BF32E6195C3F56663621F0A74D98F31FB1F0EE7E5017AB508719310D97CA560CCBCF8A8A);
INSERT INTO `acemq_message` VALUES (23,21,0,0,1799139254545510,0,NULL,1799139254545510,NULL,'',0x7061792E646C71,'{\"x-acemq-id\":\"rejected\",\"x-acemq-type\":\"pay\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"rejected\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1767225600000,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler rejected it: no credit\",\"x-acemq-failed-queue\":\"pay\",\"x-acemq-failed-at\":1799139254545,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\",\"acemq-refusals\":1}','{\"type\":\"application/json\"}',0x35);
INSERT INTO `acemq_message` VALUES (24,22,0,0,1799139254549554,0,NULL,1799139254549554,NULL,'',0x7061792E7061726B6564,'{\"x-acemq-id\":\"parked\",\"x-acemq-type\":\"pay\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"parked\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1767225600000,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler parked it: odd\",\"x-acemq-failed-queue\":\"pay\",\"x-acemq-failed-at\":1799139254549,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\",\"acemq-refusals\":1}','{\"type\":\"application/json\"}',0x35);
INSERT INTO `acemq_message` VALUES (25,21,0,0,1799139254553505,0,NULL,1799139254553505,NULL,'',0x7061792E646C71,'{\"x-acemq-id\":\"failed\",\"x-acemq-type\":\"pay\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"failed\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1767225600000,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"exhausted 1 attempt: no reason given\",\"x-acemq-failed-queue\":\"pay\",\"x-acemq-failed-at\":1799139254553,\"x-acemq-failed-as\":\"exhausted\",\"x-acemq-failed-by\":\"acemq@vm\",\"acemq-refusals\":1}','{\"type\":\"application/json\"}',0x35);
INSERT INTO `acemq_message` VALUES (30,25,0,0,1799139254740623,0,NULL,1799139254740623,NULL,'',0x726566756E64732E646C71,'{\"x-acemq-id\":\"rejected\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"rejected\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139254723,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler rejected it: no credit\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799139254739,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\",\"acemq-refusals\":1}','{\"type\":\"application/json\",\"ordering_key\":\"ada\"}',0x35);
INSERT INTO `acemq_message` VALUES (31,24,0,0,1799139254744692,0,NULL,1799139254744692,NULL,'',0x6E6F7469636573,'{\"x-acemq-id\":\"462c0006-5d48-40a2-8ffb-6d9a0b201ef1\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"rejected\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139254735,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-causation\":\"rejected\",\"x-acemq-notice\":\"{\\\"x-acemq-error\\\":\\\"the handler rejected it: no credit\\\",\\\"x-acemq-failed-queue\\\":\\\"refunds\\\",\\\"x-acemq-failed-at\\\":1799139254735,\\\"x-acemq-failed-as\\\":\\\"rejected\\\",\\\"x-acemq-failed-by\\\":\\\"acemq@vm\\\"}\"}','{\"type\":\"application/json\"}',0x35);
INSERT INTO `acemq_message` VALUES (32,26,0,0,1799139254747939,0,NULL,1799139254747939,NULL,'',0x726566756E64732E7061726B6564,'{\"x-acemq-id\":\"parked\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"parked\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139254724,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler parked it: odd\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799139254747,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\",\"acemq-refusals\":1}','{\"type\":\"application/json\",\"ordering_key\":\"ada\"}',0x35);
INSERT INTO `acemq_message` VALUES (33,24,0,0,1799139254753675,0,NULL,1799139254753675,NULL,'',0x6E6F7469636573,'{\"x-acemq-id\":\"a3186d21-6716-4555-a0df-f526df4b6403\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"parked\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139254742,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-causation\":\"parked\",\"x-acemq-notice\":\"{\\\"x-acemq-error\\\":\\\"the handler parked it: odd\\\",\\\"x-acemq-failed-queue\\\":\\\"refunds\\\",\\\"x-acemq-failed-at\\\":1799139254742,\\\"x-acemq-failed-as\\\":\\\"parked\\\",\\\"x-acemq-failed-by\\\":\\\"acemq@vm\\\"}\"}','{\"type\":\"application/json\"}',0x35);
INSERT INTO `acemq_message` VALUES (34,25,0,0,1799139254755505,0,NULL,1799139254755505,NULL,'',0x726566756E64732E646C71,'{\"x-acemq-id\":\"failed\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"failed\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139254725,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"exhausted 1 attempt: no reason given\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799139254754,\"x-acemq-failed-as\":\"exhausted\",\"x-acemq-failed-by\":\"acemq@vm\",\"acemq-refusals\":1}','{\"type\":\"application/json\",\"ordering_key\":\"ada\"}',0x35);
INSERT INTO `acemq_message` VALUES (35,24,0,0,1799139254758463,0,NULL,1799139254758463,NULL,'',0x6E6F7469636573,'{\"x-acemq-id\":\"fbebbce6-15fd-4d94-9320-96c4bff492a4\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"failed\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139254751,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-causation\":\"failed\",\"x-acemq-notice\":\"{\\\"x-acemq-error\\\":\\\"exhausted 1 attempt: no reason given\\\",\\\"x-acemq-failed-queue\\\":\\\"refunds\\\",\\\"x-acemq-failed-at\\\":1799139254751,\\\"x-acemq-failed-as\\\":\\\"exhausted\\\",\\\"x-acemq-failed-by\\\":\\\"acemq@vm\\\"}\"}','{\"type\":\"application/json\"}',0x35);
CREATE TABLE `acemq_meta` (
  `name` varbinary(255) NOT NULL,
  `value` varbinary(255) NOT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_meta` VALUES (0x736368656D61,0x31);
INSERT INTO `acemq_meta` VALUES (0x746F706F6C6F6779,0x61333734663130363A3139393432373231343137);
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
INSERT INTO `acemq_outbox` VALUES (1,0x34363263303030362D356434382D343061322D386666622D366439613062323031656631,NULL,'','notices',0x35,'application/json','{\"x-acemq-id\":\"462c0006-5d48-40a2-8ffb-6d9a0b201ef1\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"rejected\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139254735,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-causation\":\"rejected\",\"x-acemq-notice\":\"{\\\"x-acemq-error\\\":\\\"the handler rejected it: no credit\\\",\\\"x-acemq-failed-queue\\\":\\\"refunds\\\",\\\"x-acemq-failed-at\\\":1799139254735,\\\"x-acemq-failed-as\\\":\\\"rejected\\\",\\\"x-acemq-failed-by\\\":\\\"acemq@vm\\\"}\"}',1799139254737,0,NULL,NULL,NULL,384599662,1799139254747);
INSERT INTO `acemq_outbox` VALUES (2,0x61333138366432312D363731362D343535352D613064662D663532366466346236343033,NULL,'','notices',0x35,'application/json','{\"x-acemq-id\":\"a3186d21-6716-4555-a0df-f526df4b6403\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"parked\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139254742,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-causation\":\"parked\",\"x-acemq-notice\":\"{\\\"x-acemq-error\\\":\\\"the handler parked it: odd\\\",\\\"x-acemq-failed-queue\\\":\\\"refunds\\\",\\\"x-acemq-failed-at\\\":1799139254742,\\\"x-acemq-failed-as\\\":\\\"parked\\\",\\\"x-acemq-failed-by\\\":\\\"acemq@vm\\\"}\"}',1799139254745,0,NULL,NULL,NULL,462192930,1799139254756);
INSERT INTO `acemq_outbox` VALUES (3,0x66626562626365362D313566642D346439342D393332302D393663346266663439326134,NULL,'','notices',0x35,'application/json','{\"x-acemq-id\":\"fbebbce6-15fd-4d94-9320-96c4bff492a4\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"failed\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139254751,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-causation\":\"failed\",\"x-acemq-notice\":\"{\\\"x-acemq-error\\\":\\\"exhausted 1 attempt: no reason given\\\",\\\"x-acemq-failed-queue\\\":\\\"refunds\\\",\\\"x-acemq-failed-at\\\":1799139254751,\\\"x-acemq-failed-as\\\":\\\"exhausted\\\",\\\"x-acemq-failed-by\\\":\\\"acemq@vm\\\"}\"}',1799139254753,0,NULL,NULL,NULL,391125137,1799139254810);
INSERT INTO `acemq_outbox` VALUES (4,0x722D30,0x616461,'','records',0x30,'application/json','{\"x-acemq-id\":\"r-0\",\"x-acemq-type\":\"order.placed\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"r-0\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139254999}',1799139255000,0,NULL,NULL,NULL,273371184,1799139255008);
INSERT INTO `acemq_outbox` VALUES (5,0x722D31,0x616461,'','records',0x31,'application/json','{\"x-acemq-id\":\"r-1\",\"x-acemq-type\":\"order.placed\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"r-1\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139255000}',1799139255000,0,NULL,NULL,NULL,0,NULL);
INSERT INTO `acemq_outbox` VALUES (6,0x722D32,0x616461,'','records',0x32,'application/json','{\"x-acemq-id\":\"r-2\",\"x-acemq-type\":\"order.placed\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"r-2\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139255001}',1799139255001,0,NULL,NULL,NULL,0,NULL);
INSERT INTO `acemq_outbox` VALUES (7,0x34346339316534622D633764332D346239632D616165362D306165623539623865396535,NULL,'','hops.b',0x38,'application/json','{\"x-acemq-id\":\"h-1\",\"x-acemq-type\":\"hops\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"h-1\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139255039,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-route\":\"a,b\",\"x-acemq-route-position\":1,\"x-acemq-route-id\":\"f4826712-3d7c-4d8a-8e1f-6bbc8d3c85c8\"}',1799139255053,0,NULL,NULL,NULL,0,NULL);
INSERT INTO `acemq_outbox` VALUES (8,0x36323065633134392D616430662D346234612D613039372D323138323539366533393964,0x626F62,'','entries',0x22656E74727922,'application/json','{\"x-acemq-id\":\"620ec149-ad0f-4b4a-a097-2182596e399d\",\"x-acemq-type\":\"entries\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"620ec149-ad0f-4b4a-a097-2182596e399d\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139256173,\"x-acemq-origin\":\"acemq@vm\"}',1799139256173,0,NULL,NULL,NULL,0,NULL);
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
INSERT INTO `acemq_stream_offsets` VALUES (0x736561726368,0x6175646974,41,1799139255181);
