CREATE TABLE `acemq_binding` (
  `exchange` varbinary(255) NOT NULL,
  `pattern` varbinary(255) NOT NULL,
  `queue_id` int(11) NOT NULL,
  PRIMARY KEY (`exchange`,`queue_id`,`pattern`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_binding` VALUES (0x6576656E7473,0x6F726465722E2A,1);
INSERT INTO `acemq_binding` VALUES (0x686F7073,0x61,28);
INSERT INTO `acemq_binding` VALUES (0x686F7073,0x62,29);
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
INSERT INTO `acemq_exclusive` VALUES (23,0x65313738386131632D626433612D346234382F32,1,0);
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
  KEY `acemq_held_order` (`key_hash`,`name`,`seq`),
  KEY `acemq_held_keys` (`partition_number`,`name`,`key_hash`,`seq`)
) ENGINE=InnoDB AUTO_INCREMENT=3 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_held` VALUES (1,0x6163636F756E7473,0,1,943263163,'ada','7e9e74f3-9863-4267-89b7-4aa1d7a78377',1799139250636,'no such account',1,0,7,0x22616461203122,'{\"x-acemq-id\":\"7e9e74f3-9863-4267-89b7-4aa1d7a78377\",\"x-acemq-type\":\"accounts.0\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"7e9e74f3-9863-4267-89b7-4aa1d7a78377\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139250604,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-key-hash\":\"accounts:943263163\",\"x-acemq-mandatory\":true}','{\"queue\": \"accounts.0\", \"exchange\": \"\", \"routing_key\": \"accounts.0\", \"content_type\": \"application/json\"}');
INSERT INTO `acemq_held` VALUES (2,0x6163636F756E7473,0,1,943263163,'ada','d7792da4-623c-4238-89f9-e17366b3d17c',1799139250660,'',0,0,7,0x22616461203222,'{\"x-acemq-id\":\"d7792da4-623c-4238-89f9-e17366b3d17c\",\"x-acemq-type\":\"accounts.0\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"d7792da4-623c-4238-89f9-e17366b3d17c\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139250616,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-key-hash\":\"accounts:943263163\",\"x-acemq-mandatory\":true}','{\"queue\": \"accounts.0\", \"exchange\": \"\", \"routing_key\": \"accounts.0\", \"content_type\": \"application/json\"}');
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
INSERT INTO `acemq_idempotency` VALUES (0x6163636F756E74733A36633531633063642D316461382D346530622D626338322D353562643064363133626266,'CONFIRMED',1799139250672,NULL,1799139250672,4952739250672);
INSERT INTO `acemq_idempotency` VALUES (0x6163656D713A20636C61696D73206279206D65737361676520696420616C6F6E65,'CONFIRMED',0,NULL,1799139247441,9007199254740992);
INSERT INTO `acemq_idempotency` VALUES (0x6163656D713A20636C61696D73206279207374657020616C6F6E65,'CONFIRMED',0,NULL,4953344047484,9007199254740992);
INSERT INTO `acemq_idempotency` VALUES (0x6163656D713A20636C61696D732062792073747265616D20616C6F6E65,'CONFIRMED',0,NULL,4953344050271,9007199254740992);
INSERT INTO `acemq_idempotency` VALUES (0x61756469742072656164206279207365617263682F6E6F74653A656E7472792D31,'CONFIRMED',1799139250354,NULL,1799139250354,4952739250354);
INSERT INTO `acemq_idempotency` VALUES (0x61756469742072656164206279207365617263682F6E6F74653A656E7472792D32,'CONFIRMED',1799139250361,NULL,1799139250361,4952739250361);
INSERT INTO `acemq_idempotency` VALUES (0x61756469743A656E7472792D31,'CONFIRMED',-1799139250354,NULL,1799139250356,4952739250356);
INSERT INTO `acemq_idempotency` VALUES (0x61756469743A656E7472792D32,'CONFIRMED',-1799139250361,NULL,1799139250361,4952739250361);
INSERT INTO `acemq_idempotency` VALUES (0x62696C6C696E672E636865636B3A62696C6C2D31,'CONFIRMED',1799139247537,NULL,1799139247537,4952739247542);
INSERT INTO `acemq_idempotency` VALUES (0x62696C6C696E672E636865636B3A62696C6C2D32,'CONFIRMED',1799139247532,NULL,1799139247532,4952739247535);
INSERT INTO `acemq_idempotency` VALUES (0x6368616E6765733A6368616E67652D31,'CONFIRMED',1799139247641,0x5DC8B1A896057E2E023BE534A9BA157F78EF07B290C10F0FD7A8624A6D9D020B,1799139247641,4952739247644);
INSERT INTO `acemq_idempotency` VALUES (0x636865636B3A62696C6C2D31,'CONFIRMED',-1799139247537,NULL,1799139247538,4952739247542);
INSERT INTO `acemq_idempotency` VALUES (0x636865636B3A62696C6C2D32,'CONFIRMED',-1799139247532,NULL,1799139247533,4952739247536);
INSERT INTO `acemq_idempotency` VALUES (0x686F70732E613A682D31,'CONFIRMED',1799139251147,NULL,1799139251147,4952739251147);
INSERT INTO `acemq_idempotency` VALUES (0x6D61696C733A6D61696C2D31,'CONFIRMED',1799139247459,NULL,1799139247459,4952739247465);
INSERT INTO `acemq_idempotency` VALUES (0x7061793A6163636570746564,'CONFIRMED',1799139250271,NULL,1799139250271,4952739250271);
INSERT INTO `acemq_idempotency` VALUES (0x7061793A6661696C6564,'REFUSED',1799139250313,0x5B22657868617573746564222C302C223933353038373264373132613132376334393464376463333565343662306263222C223564323861393066343439386138313436316566626166366636323861313964222C226566326431323764653337623934326261616430363134356535346230633631225D,1799139250313,-4952739250313);
INSERT INTO `acemq_idempotency` VALUES (0x7061793A7061726B6564,'REFUSED',1799139250303,0x5B227061726B6564222C302C223933353038373264373132613132376334393464376463333565343662306263222C226262653764336432653332386531663662666461393230613236386232313664222C226566326431323764653337623934326261616430363134356535346230633631225D,1799139250303,-4952739250303);
INSERT INTO `acemq_idempotency` VALUES (0x7061793A72656A6563746564,'REFUSED',1799139250292,0x5B2272656A6563746564222C302C223933353038373264373132613132376334393464376463333565343662306263222C223230636439333861326561363466363132623335323362633932313931333063222C226566326431323764653337623934326261616430363134356535346230633631225D,1799139250292,-4952739250292);
INSERT INTO `acemq_idempotency` VALUES (0x72756E6E696E67,'CLAIMED',1799139247484,NULL,1799139247484,4952739247484);
INSERT INTO `acemq_idempotency` VALUES (0x7365637265742D31,'CONFIRMED',1799139247703,0x73A4C324BF68A323F3BBA0EC260D6D7EB2910E00A690773B3412A0ADFAD0D5F8,1799139247703,4952739247706);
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
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-4be2-761a-abdf-562e14f51482',127654597,1,1,'vm:12877:497ba70e',1799139249326131,1799139249346982,'retried','transient','ConnectionError','the carrier is away','  Traceback (most recent call last):\n    File \"/tmp/acemq-74db69c8/tests/stored/programs/jobs.py\", line 29, in pay\n      await self.do(\"ship\")\n    File \"/tmp/acemq-74db69c8/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  ConnectionError: the carrier is away',1799139249346982);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-4be2-761a-abdf-562e14f51482',127654598,2,1,'vm:12877:497ba70e',1799139249368790,1799139249390959,'dead','transient','ConnectionError','the carrier is away','  Traceback (most recent call last):\n    File \"/tmp/acemq-74db69c8/tests/stored/programs/jobs.py\", line 29, in pay\n      await self.do(\"ship\")\n    File \"/tmp/acemq-74db69c8/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  ConnectionError: the carrier is away',NULL);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-4d5f-724f-831e-bb390417a050',127654598,1,1,'vm:12877:51cf0bcd',1799139249554506,1799139249606505,'dead','transient','ConnectionError','the carrier is away; a requeue does not repeat the failed step \'ship\', as the code has gone on since. If that work is still needed, requeue with --repeat-step ship, or in Python with repeat_step=\'ship\'','  Traceback (most recent call last):\n    File \"/tmp/acemq-74db69c8/tests/stored/programs/jobs.py\", line 49, in fulfil\n      await job.step(\"ship\", self.do, \"ship\", retry=TWICE)\n    File \"/tmp/acemq-74db69c8/acemq/jobs/context.py\", line 274, in step\n      return await self._run.steps.run(name, partial(call, *args, **kwargs), retry)\n             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n    File \"/tmp/acemq-74db69c8/acemq/jobs/worker/workflow/workflow.py\", line 54, in run\n      return (await self._guarded(step, partial(self._step, step))).unwrap()\n             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n    File \"/tmp/acemq-74db69c8/acemq/jobs/worker/workflow/steps.py\", line 74, in unwrap\n      raise self.error\n    File \"/tmp/acemq-74db69c8/acemq/jobs/worker/workflow/steps.py\", line 309, in _call\n      returned = await returned\n                 ^^^^^^^^^^^^^^\n    File \"/tmp/acemq-74db69c8/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  ConnectionError: the carrier is away',NULL);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-4e0e-7a56-a23f-6e7b3c675cea',127654598,1,1,'vm:12877:b2810fb4',1799139249703715,1799139249734772,'dead','cancelled','compensated: FatalError','step \'book\' failed: no courier','  Traceback (most recent call last):\n    File \"/tmp/acemq-74db69c8/tests/stored/programs/jobs.py\", line 66, in refuse\n      raise FatalError(\"no courier\")\n  acemq.errors.FatalError: no courier',NULL);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-4e12-776c-b152-855740a0de83',127654598,1,1,'vm:12877:b2810fb4',1799139249703715,1799139249734772,'dead','fatal','unresolved: FatalError','\'reserve\' could not be undone: the bank refuses (the saga ended with FatalError: step \'book\' failed: no courier)','  Traceback (most recent call last):\n    File \"/tmp/acemq-74db69c8/tests/stored/programs/jobs.py\", line 63, in undo\n      await self.do(undoing)\n    File \"/tmp/acemq-74db69c8/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  acemq.errors.FatalError: the bank refuses',NULL);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-4e7e-74cc-acb8-e45bb658eb89',127654599,1,0,'vm:12877:5bbef366',1799139249847182,1799139249981220,'snoozed',NULL,NULL,'waits for signal \'a\'; waits for signal \'b\'',NULL,2114758449981220);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-4e7e-74cc-acb8-e45bb658eb89',127654600,1,0,'vm:12877:3400515b',1799139250056723,1799139250108295,'snoozed',NULL,NULL,'waits for signal \'a\'',NULL,2114758450108295);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-4e85-7ce7-b6bc-e548bbc07f13',127654599,1,0,'vm:12877:5bbef366',1799139249847182,1799139249989479,'snoozed',NULL,NULL,'step \'flow\' waits for signal \'a\'; waits for signal \'b\'',NULL,2114758449989479);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-4e85-7ce7-b6bc-e548bbc07f13',127654600,1,0,'vm:12877:3400515b',1799139250056723,1799139250115808,'snoozed',NULL,NULL,'step \'flow\' waits for signal \'a\'',NULL,2114758450115808);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-5212-7a16-b0a8-5c4a62297ba3',127654602,1,0,'vm:12877:56f43f07',1799139250748726,1799139250830697,'snoozed',NULL,NULL,'waits for signal \'go\'',NULL,2114758450830697);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-5218-70da-a8ef-107288b775b4',127654602,1,0,'vm:12877:56f43f07',1799139250748726,1799139250813871,'snoozed',NULL,NULL,'step \'refuse\' waits for signal \'go\'',NULL,2114758450813871);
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
  KEY `acemq_job_audit_target_at` (`target`,`at`),
  KEY `acemq_job_audit_at` (`at`,`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_audit` VALUES ('01799139249478665510-e0f54e4cd0ebad',1799139249475189,'code','code',NULL,'limit','words',NULL,1,0,NULL,'1000 per 60 s');
INSERT INTO `acemq_job_audit` VALUES ('01799139250186791860-291e9f0fd9d0e0',1799139250186832,'code','code',NULL,'cap_groups','groups',NULL,1,0,NULL,'1');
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
  KEY `acemq_job_claims_job` (`job_id`),
  KEY `acemq_job_claims_expires_at` (`expires_at`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
CREATE TABLE `acemq_job_dedupe_keys` (
  `task` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `dedupe_key` varbinary(1020) NOT NULL,
  `job_id` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `until` smallint(6) NOT NULL,
  `expires_at` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`task`,`dedupe_key`),
  KEY `acemq_job_dedupe_keys_expires_at` (`expires_at`),
  KEY `acemq_job_dedupe_keys_job` (`job_id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_dedupe_keys` VALUES ('echo',0x6B6579,'01a2e50e-4d19-7b77-bd73-776893f636ae',0,NULL);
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
INSERT INTO `acemq_job_locks` VALUES (0x6163636F756E74,'01a2e50e-4d23-7e13-b072-375ebbf693bf');
CREATE TABLE `acemq_job_maintenance` (
  `name` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `worker` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `lease_until` bigint(20) NOT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_maintenance` VALUES ('retention','vm:12877:51cf0bcd',1799139729660289);
CREATE TABLE `acemq_job_meta` (
  `name` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `value` varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_meta` VALUES ('installation','be02b298-dfa9-424a-bce6-d0ddd98dba51');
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
  KEY `acemq_job_occurrences_made_at` (`made_at`),
  KEY `acemq_job_occurrences_name_due_at` (`name`,`due_at`)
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
INSERT INTO `acemq_job_results` VALUES ('01a2e50e-4b5d-75e2-9fee-be1696df5d6d','echo','{\"result\":\"Zoë €\"}','application/json',4952825647732635);
INSERT INTO `acemq_job_results` VALUES ('01a2e50e-4bdb-7f1f-a292-4a8e87a0dd60','echo','{\"result\":\"done\"}','application/json',1799225649304543);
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
INSERT INTO `acemq_job_series` VALUES (29985654,'bookings','flow','snoozed',0,1,81971,81971);
INSERT INTO `acemq_job_series` VALUES (29985654,'bookings','saga.pay','snoozed',0,1,65145,65145);
INSERT INTO `acemq_job_series` VALUES (29985654,'fulfilments','fulfil','dead',13,1,51999,51999);
INSERT INTO `acemq_job_series` VALUES (29985654,'payments','pay','dead',8,1,22169,22169);
INSERT INTO `acemq_job_series` VALUES (29985654,'payments','pay','retried',8,1,20851,20851);
INSERT INTO `acemq_job_series` VALUES (29985654,'sagas','saga.place','dead',9,2,62114,31057);
INSERT INTO `acemq_job_series` VALUES (29985654,'waiting','order','snoozed',2,1,134038,134038);
INSERT INTO `acemq_job_series` VALUES (29985654,'waiting','order','snoozed',3,1,51572,51572);
INSERT INTO `acemq_job_series` VALUES (29985654,'waiting','saga.order','snoozed',2,1,142297,142297);
INSERT INTO `acemq_job_series` VALUES (29985654,'waiting','saga.order','snoozed',3,1,59085,59085);
INSERT INTO `acemq_job_series` VALUES (29985654,'words','echo','succeeded',13,1,14565,14565);
INSERT INTO `acemq_job_series` VALUES (82545654,'results','echo','succeeded',8,1,0,0);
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
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4be2-761a-abdf-562e14f51482',0x636861726765,'{\"result\":\"charge\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:09.337388Z\\\",\\\"position\\\":0}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4d5f-724f-831e-bb390417a050',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"retry\",\"name\":\"ship\",\"data\":{\"payload\":\"{\\\"fence\\\":127654598,\\\"failed_at\\\":\\\"2027-01-05T08:54:09.589422Z\\\",\\\"until\\\":\\\"2027-01-05T08:54:09.589422Z\\\",\\\"is_timeout\\\":false,\\\"period\\\":null,\\\"overdue\\\":\\\"P0D\\\",\\\"text\\\":\\\"the carrier is away\\\"}\",\"content_type\":\"application/json\"},\"error_type\":\"ConnectionError\",\"stamp\":{\"at\":\"2027-01-05T08:54:09.590750Z\",\"position\":3}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4d5f-724f-831e-bb390417a050',0x6163656D712E6E6F7465732032,'[{\"number\":2,\"kind\":\"failed\",\"name\":\"ship\",\"data\":{\"payload\":\"{\\\"result\\\":\\\"{\\\\\\\"classes\\\\\\\":[\\\\\\\"builtins:ConnectionError\\\\\\\",\\\\\\\"builtins:OSError\\\\\\\",\\\\\\\"builtins:Exception\\\\\\\"],\\\\\\\"is_global\\\\\\\":true,\\\\\\\"text\\\\\\\":\\\\\\\"the carrier is away\\\\\\\",\\\\\\\"args\\\\\\\":[[\\\\\\\"builtins:str\\\\\\\",\\\\\\\"the carrier is away\\\\\\\",true,true,null]],\\\\\\\"attributes\\\\\\\":{},\\\\\\\"members\\\\\\\":[],\\\\\\\"cause\\\\\\\":null}\\\"}\",\"content_type\":\"application/json\"},\"error_type\":\"ConnectionError\",\"stamp\":{\"at\":\"2027-01-05T08:54:09.596365Z\",\"position\":4},\"shows_text\":true},{\"number\":3,\"kind\":\"called\",\"name\":\"alert\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4d5f-724f-831e-bb390417a050',0x6163656D712E77616974206E6170,'{\"since\":\"2027-01-05T08:54:09.577389Z\",\"until\":\"2027-01-05T08:54:09.577389Z\",\"version\":1,\"position\":1}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4d5f-724f-831e-bb390417a050',0x6163656D712E776169746564206E6170,'null','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4d5f-724f-831e-bb390417a050',0x616C657274,'{\"result\":\"alert\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:09.599320Z\\\",\\\"position\\\":5}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4d5f-724f-831e-bb390417a050',0x636861726765,'{\"result\":\"charge\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:09.571922Z\\\",\\\"position\\\":0}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e0e-7a56-a23f-6e7b3c675cea',0x312E20646F6E6520726573657276652028617474656D7074203129,'{\"result\":null,\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:09.720790Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e0e-7a56-a23f-6e7b3c675cea',0x322E206661696C656420626F6F6B2028617474656D7074203129,'{\"result\":{\"error_type\":\"FatalError\",\"text\":\"step \'book\' failed: no courier\",\"fault\":\"dc4d41e1b7eb5cb6\"},\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:09.723826Z\\\",\\\"position\\\":2}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e0e-7a56-a23f-6e7b3c675cea',0x332E20756E646F6E6520726573657276652028617474656D7074203129,'{\"result\":null,\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:09.728278Z\\\",\\\"position\\\":3}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e0e-7a56-a23f-6e7b3c675cea',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"plan\",\"name\":\"\",\"data\":{\"payload\":\"[\\\"reserve\\\",\\\"book\\\"]\",\"content_type\":\"application/json\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e12-776c-b152-855740a0de83',0x312E20646F6E6520726573657276652028617474656D7074203129,'{\"result\":null,\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:09.721493Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e12-776c-b152-855740a0de83',0x322E206661696C656420626F6F6B2028617474656D7074203129,'{\"result\":{\"error_type\":\"FatalError\",\"text\":\"step \'book\' failed: no courier\",\"fault\":\"dc4d41e1b7eb5cb6\"},\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:09.724491Z\\\",\\\"position\\\":2}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e12-776c-b152-855740a0de83',0x332E20756E7265736F6C76656420726573657276652028617474656D7074203129,'{\"result\":{\"error_type\":\"FatalError\",\"text\":\"the bank refuses\",\"fault\":\"0be016a3a66210fd\",\"after\":\"0\"},\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:09.728664Z\\\",\\\"position\\\":3}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e12-776c-b152-855740a0de83',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"plan\",\"name\":\"\",\"data\":{\"payload\":\"[\\\"reserve\\\",\\\"book\\\"]\",\"content_type\":\"application/json\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e7e-74cc-acb8-e45bb658eb89',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"excused\",\"name\":\"inner\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e7e-74cc-acb8-e45bb658eb89',0x6163656D712E6E6F746573203131,'[{\"number\":11,\"kind\":\"seen\",\"name\":\"acemq.wait b\",\"data\":{\"payload\":\"1\",\"content_type\":\"application/json\"},\"entry\":\"acemq.waited b\"},{\"number\":12,\"kind\":\"called\",\"name\":\"got b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e7e-74cc-acb8-e45bb658eb89',0x6163656D712E6E6F746573203133,'[{\"number\":13,\"kind\":\"seen\",\"name\":\"got b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e7e-74cc-acb8-e45bb658eb89',0x6163656D712E6E6F7465732032,'[{\"number\":2,\"kind\":\"failed\",\"name\":\"caught\",\"data\":{\"payload\":\"{\\\"result\\\":\\\"{\\\\\\\"classes\\\\\\\":[\\\\\\\"builtins:ValueError\\\\\\\",\\\\\\\"builtins:Exception\\\\\\\"],\\\\\\\"is_global\\\\\\\":true,\\\\\\\"text\\\\\\\":\\\\\\\"invalid literal for int() with base 10: \'wrong\'\\\\\\\",\\\\\\\"args\\\\\\\":[[\\\\\\\"builtins:str\\\\\\\",\\\\\\\"invalid literal for int() with base 10: \'wrong\'\\\\\\\",true,true,null]],\\\\\\\"attributes\\\\\\\":{},\\\\\\\"members\\\\\\\":[],\\\\\\\"cause\\\\\\\":null}\\\"}\",\"content_type\":\"application/json\"},\"error_type\":\"ValueError\",\"stamp\":{\"at\":\"2027-01-05T08:54:09.897775Z\",\"position\":4},\"shows_text\":true},{\"number\":3,\"kind\":\"called\",\"name\":\"acemq.wait never\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e7e-74cc-acb8-e45bb658eb89',0x6163656D712E6E6F7465732034,'[{\"number\":4,\"kind\":\"seen\",\"name\":\"acemq.wait never\",\"data\":{\"payload\":\"1\",\"content_type\":\"application/json\"},\"entry\":\"acemq.waited never\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e7e-74cc-acb8-e45bb658eb89',0x6163656D712E6E6F7465732035,'[{\"number\":5,\"kind\":\"called\",\"name\":\"ask a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":6,\"kind\":\"called\",\"name\":\"ask b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e7e-74cc-acb8-e45bb658eb89',0x6163656D712E6E6F7465732037,'[{\"number\":7,\"kind\":\"seen\",\"name\":\"ask a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":8,\"kind\":\"called\",\"name\":\"acemq.wait a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":9,\"kind\":\"seen\",\"name\":\"ask b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":10,\"kind\":\"called\",\"name\":\"acemq.wait b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e7e-74cc-acb8-e45bb658eb89',0x6163656D712E7265636569707420620A31,'{\"at\":\"2027-01-05T08:54:10.027149Z\",\"position\":3,\"id\":null}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e7e-74cc-acb8-e45bb658eb89',0x6163656D712E72656365697074206561726C790A31,'{\"at\":\"2027-01-05T08:54:10.020334Z\",\"position\":2,\"id\":null}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e7e-74cc-acb8-e45bb658eb89',0x6163656D712E72656365697074206E657665720A31,'{\"at\":\"2027-01-05T08:54:09.925270Z\",\"position\":1,\"id\":null}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e7e-74cc-acb8-e45bb658eb89',0x6163656D712E7369676E616C20620A31,'{\"result\":\"got b\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e7e-74cc-acb8-e45bb658eb89',0x6163656D712E7369676E616C206561726C790A31,'{\"result\":\"got early\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e7e-74cc-acb8-e45bb658eb89',0x6163656D712E7369676E616C206E657665720A31,'','timeout');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e7e-74cc-acb8-e45bb658eb89',0x6163656D712E776169742061,'{\"since\":\"2027-01-05T08:54:09.966176Z\",\"until\":null,\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"version\":1,\"position\":16}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e7e-74cc-acb8-e45bb658eb89',0x6163656D712E776169742062,'{\"since\":\"2027-01-05T08:54:09.966176Z\",\"until\":null,\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"version\":1,\"position\":16}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e7e-74cc-acb8-e45bb658eb89',0x6163656D712E77616974206E6170,'{\"since\":\"2027-01-05T08:54:09.948026Z\",\"until\":\"2027-01-05T08:54:09.948026Z\",\"version\":1,\"position\":10}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e7e-74cc-acb8-e45bb658eb89',0x6163656D712E77616974206E65766572,'{\"since\":\"2027-01-05T08:54:09.903787Z\",\"until\":\"2027-01-05T08:54:09.903787Z\",\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"version\":1,\"position\":5}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e7e-74cc-acb8-e45bb658eb89',0x6163656D712E7761697465642062,'1','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e7e-74cc-acb8-e45bb658eb89',0x6163656D712E776169746564206E6170,'null','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e7e-74cc-acb8-e45bb658eb89',0x6163656D712E776169746564206E65766572,'1','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e7e-74cc-acb8-e45bb658eb89',0x61736B2061,'{\"result\":\"ask a\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:09.956356Z\\\",\\\"position\\\":13}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e7e-74cc-acb8-e45bb658eb89',0x61736B2062,'{\"result\":\"ask b\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:09.956433Z\\\",\\\"position\\\":13}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e7e-74cc-acb8-e45bb658eb89',0x636861726765,'{\"result\":\"charge\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:09.865865Z\\\",\\\"position\\\":0}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e7e-74cc-acb8-e45bb658eb89',0x676F742062,'{\"result\":\"got b\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:10.076702Z\\\",\\\"position\\\":24}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e7e-74cc-acb8-e45bb658eb89',0x696E6E6572,'{\"result\":\"inner\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:09.881200Z\\\",\\\"position\\\":2}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e7e-74cc-acb8-e45bb658eb89',0x6F75746572,'{\"result\":\"inner\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:09.889575Z\\\",\\\"position\\\":3}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e85-7ce7-b6bc-e548bbc07f13',0x312E20646F6E65206368617267652028617474656D7074203129,'{\"result\":\"charge\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:09.878540Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e85-7ce7-b6bc-e548bbc07f13',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"plan\",\"name\":\"\",\"data\":{\"payload\":\"[\\\"charge\\\",\\\"flow\\\"]\",\"content_type\":\"application/json\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e85-7ce7-b6bc-e548bbc07f13',0x6163656D712E6E6F746573203132,'[{\"number\":12,\"kind\":\"seen\",\"name\":\"acemq.wait b\",\"data\":{\"payload\":\"1\",\"content_type\":\"application/json\"},\"entry\":\"acemq.waited b\",\"saga_step\":\"flow\"},{\"number\":13,\"kind\":\"called\",\"name\":\"got b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e85-7ce7-b6bc-e548bbc07f13',0x6163656D712E6E6F746573203134,'[{\"number\":14,\"kind\":\"seen\",\"name\":\"got b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e85-7ce7-b6bc-e548bbc07f13',0x6163656D712E6E6F7465732032,'[{\"number\":2,\"kind\":\"excused\",\"name\":\"inner\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e85-7ce7-b6bc-e548bbc07f13',0x6163656D712E6E6F7465732033,'[{\"number\":3,\"kind\":\"failed\",\"name\":\"caught\",\"data\":{\"payload\":\"{\\\"result\\\":\\\"{\\\\\\\"classes\\\\\\\":[\\\\\\\"builtins:ValueError\\\\\\\",\\\\\\\"builtins:Exception\\\\\\\"],\\\\\\\"is_global\\\\\\\":true,\\\\\\\"text\\\\\\\":\\\\\\\"invalid literal for int() with base 10: \'wrong\'\\\\\\\",\\\\\\\"args\\\\\\\":[[\\\\\\\"builtins:str\\\\\\\",\\\\\\\"invalid literal for int() with base 10: \'wrong\'\\\\\\\",true,true,null]],\\\\\\\"attributes\\\\\\\":{},\\\\\\\"members\\\\\\\":[],\\\\\\\"cause\\\\\\\":null}\\\"}\",\"content_type\":\"application/json\"},\"error_type\":\"ValueError\",\"saga_step\":\"flow\",\"stamp\":{\"at\":\"2027-01-05T08:54:09.906816Z\",\"position\":5},\"shows_text\":true},{\"number\":4,\"kind\":\"called\",\"name\":\"acemq.wait never\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e85-7ce7-b6bc-e548bbc07f13',0x6163656D712E6E6F7465732035,'[{\"number\":5,\"kind\":\"seen\",\"name\":\"acemq.wait never\",\"data\":{\"payload\":\"1\",\"content_type\":\"application/json\"},\"entry\":\"acemq.waited never\",\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e85-7ce7-b6bc-e548bbc07f13',0x6163656D712E6E6F7465732036,'[{\"number\":6,\"kind\":\"called\",\"name\":\"ask a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"},{\"number\":7,\"kind\":\"called\",\"name\":\"ask b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e85-7ce7-b6bc-e548bbc07f13',0x6163656D712E6E6F7465732038,'[{\"number\":8,\"kind\":\"seen\",\"name\":\"ask a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"},{\"number\":9,\"kind\":\"called\",\"name\":\"acemq.wait a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"},{\"number\":10,\"kind\":\"seen\",\"name\":\"ask b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"},{\"number\":11,\"kind\":\"called\",\"name\":\"acemq.wait b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e85-7ce7-b6bc-e548bbc07f13',0x6163656D712E7265636569707420620A31,'{\"at\":\"2027-01-05T08:54:10.037943Z\",\"position\":3,\"id\":null}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e85-7ce7-b6bc-e548bbc07f13',0x6163656D712E72656365697074206561726C790A31,'{\"at\":\"2027-01-05T08:54:10.029570Z\",\"position\":2,\"id\":null}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e85-7ce7-b6bc-e548bbc07f13',0x6163656D712E72656365697074206E657665720A31,'{\"at\":\"2027-01-05T08:54:09.936452Z\",\"position\":1,\"id\":null}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e85-7ce7-b6bc-e548bbc07f13',0x6163656D712E7369676E616C20620A31,'{\"result\":\"got b\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e85-7ce7-b6bc-e548bbc07f13',0x6163656D712E7369676E616C206561726C790A31,'{\"result\":\"got early\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e85-7ce7-b6bc-e548bbc07f13',0x6163656D712E7369676E616C206E657665720A31,'','timeout');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e85-7ce7-b6bc-e548bbc07f13',0x6163656D712E776169742061,'{\"since\":\"2027-01-05T08:54:09.968139Z\",\"until\":null,\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"saga_step\":\"flow\",\"version\":1,\"position\":17}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e85-7ce7-b6bc-e548bbc07f13',0x6163656D712E776169742062,'{\"since\":\"2027-01-05T08:54:09.968139Z\",\"until\":null,\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"saga_step\":\"flow\",\"version\":1,\"position\":17}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e85-7ce7-b6bc-e548bbc07f13',0x6163656D712E77616974206E6170,'{\"since\":\"2027-01-05T08:54:09.950615Z\",\"until\":\"2027-01-05T08:54:09.950615Z\",\"saga_step\":\"flow\",\"version\":1,\"position\":11}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e85-7ce7-b6bc-e548bbc07f13',0x6163656D712E77616974206E65766572,'{\"since\":\"2027-01-05T08:54:09.913663Z\",\"until\":\"2027-01-05T08:54:09.913663Z\",\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"saga_step\":\"flow\",\"version\":1,\"position\":6}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e85-7ce7-b6bc-e548bbc07f13',0x6163656D712E7761697465642062,'1','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e85-7ce7-b6bc-e548bbc07f13',0x6163656D712E776169746564206E6170,'null','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e85-7ce7-b6bc-e548bbc07f13',0x6163656D712E776169746564206E65766572,'1','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e85-7ce7-b6bc-e548bbc07f13',0x61736B2061,'{\"result\":\"ask a\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:09.962880Z\\\",\\\"position\\\":14}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e85-7ce7-b6bc-e548bbc07f13',0x61736B2062,'{\"result\":\"ask b\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:09.962935Z\\\",\\\"position\\\":14}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e85-7ce7-b6bc-e548bbc07f13',0x676F742062,'{\"result\":\"got b\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:10.085031Z\\\",\\\"position\\\":25}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e85-7ce7-b6bc-e548bbc07f13',0x696E6E6572,'{\"result\":\"inner\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:09.891231Z\\\",\\\"position\\\":3}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-4e85-7ce7-b6bc-e548bbc07f13',0x6F75746572,'{\"result\":\"inner\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:09.899009Z\\\",\\\"position\\\":4}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-5212-7a16-b0a8-5c4a62297ba3',0x61,'{\"result\":\"a\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:10.779391Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-5212-7a16-b0a8-5c4a62297ba3',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"called\",\"name\":\"a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":2,\"kind\":\"called\",\"name\":\"b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-5212-7a16-b0a8-5c4a62297ba3',0x6163656D712E6E6F7465732033,'[{\"number\":3,\"kind\":\"seen\",\"name\":\"a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":4,\"kind\":\"seen\",\"name\":\"b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":5,\"kind\":\"called\",\"name\":\"acemq.wait go\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-5212-7a16-b0a8-5c4a62297ba3',0x6163656D712E7761697420676F,'{\"since\":\"2027-01-05T08:54:10.802890Z\",\"until\":null,\"type\":\"None\",\"schema\":{\"type\":\"null\"},\"version\":1,\"position\":4}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-5212-7a16-b0a8-5c4a62297ba3',0x62,'{\"result\":\"b\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:10.785716Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-5218-70da-a8ef-107288b775b4',0x312E20646F6E6520312028617474656D7074203129,'{\"result\":\"1\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-05T08:54:10.785474Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-5218-70da-a8ef-107288b775b4',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"plan\",\"name\":\"\",\"data\":{\"payload\":\"[\\\"1\\\",\\\"refuse\\\"]\",\"content_type\":\"application/json\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-5218-70da-a8ef-107288b775b4',0x6163656D712E7761697420676F,'{\"since\":\"2027-01-05T08:54:10.796341Z\",\"until\":null,\"type\":\"None\",\"schema\":{\"type\":\"null\"},\"saga_step\":\"refuse\",\"version\":1,\"position\":2}','application/json');
CREATE TABLE `acemq_job_subqueues` (
  `queue` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `task` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `node` varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `rank_key` smallint(6) NOT NULL,
  `nonce` bigint(20) NOT NULL,
  PRIMARY KEY (`queue`,`task`,`node`,`rank_key`,`nonce`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_subqueues` VALUES ('bookings','flow','',0,7081755111767731470);
INSERT INTO `acemq_job_subqueues` VALUES ('bookings','saga.pay','',0,5335704375027453953);
INSERT INTO `acemq_job_subqueues` VALUES ('confirmations','confirm','',0,4105712297597502372);
INSERT INTO `acemq_job_subqueues` VALUES ('fulfilments','fulfil','',0,-1799139249653535);
INSERT INTO `acemq_job_subqueues` VALUES ('groups','echo','',0,5256299132128086006);
INSERT INTO `acemq_job_subqueues` VALUES ('payments','pay','',0,-1799139249653535);
INSERT INTO `acemq_job_subqueues` VALUES ('results','echo','',0,-1799139249653535);
INSERT INTO `acemq_job_subqueues` VALUES ('sagas','saga.place','',0,3250909777282910115);
INSERT INTO `acemq_job_subqueues` VALUES ('waiting','order','',0,2004594161954193982);
INSERT INTO `acemq_job_subqueues` VALUES ('waiting','saga.order','',0,840602414647709706);
INSERT INTO `acemq_job_subqueues` VALUES ('words','echo','',0,1724622237484845449);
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
INSERT INTO `acemq_job_ticks` VALUES ('yearly','cluster',1799139249140821);
CREATE TABLE `acemq_job_waits` (
  `job_id` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `parent` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `failed` smallint(6) NOT NULL,
  PRIMARY KEY (`job_id`,`parent`),
  KEY `acemq_job_waits_parent_failed_job` (`parent`,`failed`,`job_id`),
  KEY `acemq_job_waits_job_id_failed_parent` (`job_id`,`failed`,`parent`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_waits` VALUES ('01a2e50e-4d30-762d-a978-9f269eb9f844','01a2e50e-4d19-7b77-bd73-776893f636ae',0);
INSERT INTO `acemq_job_waits` VALUES ('01a2e50e-4d30-762d-a978-9f269eb9f844','01a2e50e-4d2d-715c-a4f6-7d50a5cede18',0);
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
  KEY `acemq_jobs_turns` (`waiting`,`state`,`queue`,`task`,`node`,`rank_key`,`turn`,`due_at`,`created_at`,`id`),
  KEY `acemq_jobs_leased` (`lease_until`,`state`),
  KEY `acemq_jobs_blocked` (`lock_key`,`created_at`,`id`),
  KEY `acemq_jobs_cancelled` (`worker`,`cancel_at`),
  KEY `acemq_jobs_later` (`waiting`,`state`,`queue`,`task`,`node`,`rank_key`,`due_at`),
  KEY `acemq_jobs_fetched` (`fetch_id`),
  KEY `acemq_jobs_pending` (`state`,`queue`,`task`,`node`,`rank_key`,`due_at`,`created_at`,`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-4bbb-74e9-94ab-70c537c9eeee','words','echo','',0,4952825647732635,4952739247732635,4952825647732635,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,4952825647732635,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"never\"}','application/json',NULL,1,0,1,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-4d19-7b77-bd73-776893f636ae','words','echo','',0,1799139249435345,1799139249435345,1799139249435345,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139249435345,NULL,0x6B6579,0,NULL,NULL,NULL,1,NULL,NULL,'{\"word\":\"once\"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-4d23-7e13-b072-375ebbf693bf','words','echo','',0,1799139249444669,1799139249444669,1799139249444669,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139249444669,NULL,NULL,NULL,0x6163636F756E74,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"first\"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-4d2d-715c-a4f6-7d50a5cede18','words','echo','',0,1799139249453522,1799139249453522,1799139249453522,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139249453522,NULL,NULL,NULL,0x6163636F756E74,NULL,NULL,1,NULL,NULL,'{\"word\":\"second\"}','application/json',NULL,1,-1,0,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-4d30-762d-a978-9f269eb9f844','words','echo','',0,1799139249458533,1799139249458533,1799139249458533,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139249458533,NULL,NULL,NULL,NULL,'[\"01a2e50e-4d2d-715c-a4f6-7d50a5cede18\",\"01a2e50e-4d19-7b77-bd73-776893f636ae\"]',0,NULL,NULL,NULL,'{\"word\":\"last\"}','application/json',NULL,1,-2,0,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-4e7e-74cc-acb8-e45bb658eb89','waiting','order','',0,2114758450108295,1799139249790814,2114758450108295,127654600,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139249790814,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"charge\"}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-4e85-7ce7-b6bc-e548bbc07f13','waiting','saga.order','',0,2114758450115808,1799139249798209,2114758450115808,127654600,0,0,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139249798209,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"charge\"}','application/json','{\"acemq-saga\":\"1\"}',1,0,4,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-4ff9-7310-a304-96d445abc262','groups','echo','',0,1799139250169635,1799139250169635,1799139250169635,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139250169635,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"a\"}','application/json','{\"acemq-group\":\"a\"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-4ffd-7f63-9606-4e6b6bc34905','groups','echo','',0,1799139250174335,1799139250174335,1799139250174335,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139250174335,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"a\"}','application/json','{\"acemq-group\":\"a\"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-4fff-783f-b1f4-33d271625135','groups','echo','',0,1799139250177123,1799139250177123,1799139250177123,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139250177123,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"a\"}','application/json','{\"acemq-group\":\"a\"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-5005-7459-a1fb-a6a9d1fde39a','groups','echo','',0,1799139250181919,1799139250181919,1799139250181919,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139250181919,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"b\"}','application/json','{\"acemq-group\":\"b\"}',1,0,0,NULL,NULL,320532805010673524);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-5212-7a16-b0a8-5c4a62297ba3','bookings','flow','',0,2114758450830697,1799139250707064,2114758450830697,127654602,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139250707064,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"flow\"}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-5218-70da-a8ef-107288b775b4','bookings','saga.pay','',0,2114758450813871,1799139250712927,2114758450813871,127654602,0,0,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139250712927,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"saga\"}','application/json','{\"acemq-saga\":\"1\"}',1,0,4,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-584a-74f7-a12d-9f2bfc781016','confirmations','confirm','',0,1799139252382485,1799139252382485,1799139252382485,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139252382485,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"name\":\"confirmation\"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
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
  KEY `acemq_jobs_dead_reason_dead_at` (`reason`,`dead_at`,`id`),
  KEY `acemq_jobs_dead_queue_dead_at` (`queue`,`dead_at`,`id`),
  KEY `acemq_jobs_dead_fault_dead_at` (`fault`,`dead_at`,`id`),
  KEY `acemq_jobs_dead_task_dead_at` (`task`,`dead_at`,`id`),
  KEY `acemq_jobs_dead_dead_at` (`dead_at`,`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_jobs_dead` VALUES ('01a2e50e-4be2-761a-abdf-562e14f51482','payments','pay','',0,1799139249346982,1799139249122923,1799139249122923,127654598,2,0,'vm:12877:497ba70e',1799139249368790,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,'transient','the carrier is away',NULL,NULL,1799139249122923,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,1799139249390959,'transient','ConnectionError','the carrier is away','  Traceback (most recent call last):\n    File \"/tmp/acemq-74db69c8/tests/stored/programs/jobs.py\", line 29, in pay\n      await self.do(\"ship\")\n    File \"/tmp/acemq-74db69c8/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  ConnectionError: the carrier is away','30a9d5514661b118',0,NULL,NULL);
INSERT INTO `acemq_jobs_dead` VALUES ('01a2e50e-4d5f-724f-831e-bb390417a050','fulfilments','fulfil','',0,1799139249506856,1799139249506856,1799139249506856,127654598,1,0,'vm:12877:51cf0bcd',1799139249554506,NULL,NULL,NULL,NULL,1,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139249506856,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,1799139249606505,'transient','ConnectionError','the carrier is away; a requeue does not repeat the failed step \'ship\', as the code has gone on since. If that work is still needed, requeue with --repeat-step ship, or in Python with repeat_step=\'ship\'','  Traceback (most recent call last):\n    File \"/tmp/acemq-74db69c8/tests/stored/programs/jobs.py\", line 49, in fulfil\n      await job.step(\"ship\", self.do, \"ship\", retry=TWICE)\n    File \"/tmp/acemq-74db69c8/acemq/jobs/context.py\", line 274, in step\n      return await self._run.steps.run(name, partial(call, *args, **kwargs), retry)\n             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n    File \"/tmp/acemq-74db69c8/acemq/jobs/worker/workflow/workflow.py\", line 54, in run\n      return (await self._guarded(step, partial(self._step, step))).unwrap()\n             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n    File \"/tmp/acemq-74db69c8/acemq/jobs/worker/workflow/steps.py\", line 74, in unwrap\n      raise self.error\n    File \"/tmp/acemq-74db69c8/acemq/jobs/worker/workflow/steps.py\", line 309, in _call\n      returned = await returned\n                 ^^^^^^^^^^^^^^\n    File \"/tmp/acemq-74db69c8/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  ConnectionError: the carrier is away','f3286239dd3e7be2',0,NULL,NULL);
INSERT INTO `acemq_jobs_dead` VALUES ('01a2e50e-4e0e-7a56-a23f-6e7b3c675cea','sagas','saga.place','',0,1799139249679301,1799139249679301,1799139249679301,127654598,1,0,'vm:12877:b2810fb4',1799139249703715,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139249679301,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"release\"}','application/json','{\"acemq-saga\":\"1\"}',1,1799139249734772,'cancelled','compensated: FatalError','step \'book\' failed: no courier','  Traceback (most recent call last):\n    File \"/tmp/acemq-74db69c8/tests/stored/programs/jobs.py\", line 66, in refuse\n      raise FatalError(\"no courier\")\n  acemq.errors.FatalError: no courier','dc4d41e1b7eb5cb6',0,NULL,NULL);
INSERT INTO `acemq_jobs_dead` VALUES ('01a2e50e-4e12-776c-b152-855740a0de83','sagas','saga.place','',0,1799139249682807,1799139249682807,1799139249682807,127654598,1,0,'vm:12877:b2810fb4',1799139249703715,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139249682807,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"refund\"}','application/json','{\"acemq-saga\":\"1\"}',1,1799139249734772,'fatal','unresolved: FatalError','\'reserve\' could not be undone: the bank refuses (the saga ended with FatalError: step \'book\' failed: no courier)','  Traceback (most recent call last):\n    File \"/tmp/acemq-74db69c8/tests/stored/programs/jobs.py\", line 63, in undo\n      await self.do(undoing)\n    File \"/tmp/acemq-74db69c8/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  acemq.errors.FatalError: the bank refuses','half-done',0,NULL,NULL);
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
  KEY `acemq_jobs_done_task_finished_at` (`task`,`finished_at`,`id`),
  KEY `acemq_jobs_done_finished_at` (`finished_at`,`id`),
  KEY `acemq_jobs_done_queue_finished_at` (`queue`,`finished_at`,`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_jobs_done` VALUES ('01a2e50e-4b5d-75e2-9fee-be1696df5d6d','results','echo','',0,4952739247732635,4952739247732635,4952739247732635,1,1,0,'vm:12877:f5710d27',4952739247732635,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,4952739247732635,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"Zoë €\"}','application/json',NULL,1,4952739247732635,0,'succeeded',NULL);
INSERT INTO `acemq_jobs_done` VALUES ('01a2e50e-4bdb-7f1f-a292-4a8e87a0dd60','words','echo','',0,1799139249117236,1799139249117236,1799139249117236,127654597,1,0,'vm:12877:4b41e4f3',1799139249289978,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139249117236,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"done\"}','application/json',NULL,1,1799139249304543,14565,'succeeded',NULL);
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
) ENGINE=InnoDB AUTO_INCREMENT=30 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_message` VALUES (1,1,0,0,1799139247054393,0,NULL,1799139247054393,NULL,0x6576656E7473,0x6F726465722E706C61636564,'{\"x-acemq-id\":\"o-1\",\"x-acemq-type\":\"order.placed\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"o-1\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139247053,\"x-acemq-origin\":\"acemq@vm\",\"client\":\"Zo\\u00eb \\u20ac \\ud83d\\ude00\",\"number\":1}','{\"type\":\"application/json\",\"ordering_key\":\"f\\u00fcr\"}',0xAC010022626F756E6422);
INSERT INTO `acemq_message` VALUES (2,1,0,0,1799139247064812,0,NULL,1799139247064812,NULL,'',0x6F7264657273,'{\"x-acemq-id\":\"o-large\",\"x-acemq-type\":\"orders\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"o-large\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139247061,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0xAC010165306337613530372D623762622D343236322D613263362D316130633763333034666536);
INSERT INTO `acemq_message` VALUES (3,4,0,0,1799139247069850,0,NULL,1799139247069850,NULL,'',0x757267656E74,'{\"x-acemq-id\":\"694ad739-b01a-4886-b2ba-ff78ee7ff83e\",\"x-acemq-type\":\"urgent\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"694ad739-b01a-4886-b2ba-ff78ee7ff83e\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139247069,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0xAC0100226E6F726D616C22);
INSERT INTO `acemq_message` VALUES (4,3,0,0,1799139247072288,0,NULL,1799139247072288,NULL,'',0x757267656E742E68696768,'{\"x-acemq-id\":\"f233cf5a-4436-4d45-a7bf-51ef9b34d8a0\",\"x-acemq-type\":\"urgent\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"f233cf5a-4436-4d45-a7bf-51ef9b34d8a0\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139247072,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0xAC0100226869676822);
INSERT INTO `acemq_message` VALUES (5,5,2,0,1799139248073281,0,NULL,1799139247073281,NULL,'',0x6C61746572,'{\"x-acemq-id\":\"8c5f0c93-0530-476e-9d10-75ec969d51ee\",\"x-acemq-type\":\"later\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"8c5f0c93-0530-476e-9d10-75ec969d51ee\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139248073,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0xAC01002264756522);
INSERT INTO `acemq_message` VALUES (6,5,2,0,4952739247074072,0,NULL,1799139247074072,NULL,'',0x6C61746572,'{\"x-acemq-id\":\"db8576bc-43b4-481c-bb19-fd52816a712c\",\"x-acemq-type\":\"later\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"db8576bc-43b4-481c-bb19-fd52816a712c\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":4952739247073,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0xAC0100226E6576657222);
INSERT INTO `acemq_message` VALUES (8,6,2,0,1799139248160939,1,NULL,1799139247116212,NULL,'',0x6661696C696E67,'{\"x-acemq-id\":\"714fa8ee-0ff7-4ab6-b64b-85ee54683073\",\"x-acemq-type\":\"failing\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"714fa8ee-0ff7-4ab6-b64b-85ee54683073\",\"x-acemq-attempt\":2,\"x-acemq-first-seen\":1799139247115,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0x227265747269656422);
INSERT INTO `acemq_message` VALUES (11,7,0,0,1799139247154229,0,NULL,1799139247154229,NULL,'',0x6661696C696E672E646C71,'{\"x-acemq-id\":\"1cc92bca-e8d6-4c57-a4ad-c07b5e3e3d98\",\"x-acemq-type\":\"failing\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"1cc92bca-e8d6-4c57-a4ad-c07b5e3e3d98\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139247120,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler rejected it: no such customer\",\"x-acemq-failed-queue\":\"failing\",\"x-acemq-failed-at\":1799139247152,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0x2272656A656374656422);
INSERT INTO `acemq_message` VALUES (12,8,0,0,1799139247154229,0,NULL,1799139247154229,NULL,'',0x6661696C696E672E7061726B6564,'{\"x-acemq-id\":\"130372b0-0b9b-4a12-bb71-aaacc0dc760e\",\"x-acemq-type\":\"failing\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"130372b0-0b9b-4a12-bb71-aaacc0dc760e\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139247122,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler parked it: look at it\",\"x-acemq-failed-queue\":\"failing\",\"x-acemq-failed-at\":1799139247152,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0x227061726B656422);
INSERT INTO `acemq_message` VALUES (13,9,0,0,1799139247233430,0,NULL,1799139247233430,NULL,'',0x6C65646765722E30,'{\"x-acemq-id\":\"512cfd64-26bd-4def-9e4d-8fa291fab571\",\"x-acemq-type\":\"ledger.0\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"512cfd64-26bd-4def-9e4d-8fa291fab571\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139247229,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-key-hash\":\"rgEBawiWcQUf5aZFjbrSHhiRGjcFOYlKzlK2qr6E28TPIgskuZAqCT1wuUa7XA8F2w==\",\"x-acemq-mandatory\":true}','{\"type\":\"application/vnd.acemq.encrypted\"}',0xAE01016B6751C7B539E47C4ADE72D8B1AF70E93A6CD8C908DCCE99CB371845CDF3);
INSERT INTO `acemq_message` VALUES (14,9,0,0,1799139247235001,0,NULL,1799139247235001,NULL,'',0x6C65646765722E30,'{\"x-acemq-id\":\"dd960323-3848-42f7-9aa8-7a95a884e2df\",\"x-acemq-type\":\"ledger.0\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"dd960323-3848-42f7-9aa8-7a95a884e2df\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139247234,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-key-hash\":\"rgEBayOID1sZDnUcfl1M5O7kp/Yip3aProKKDhadOOm43ZiLScrUmHNIPmC3h6YbLQ==\",\"x-acemq-mandatory\":true}','{\"type\":\"application/vnd.acemq.encrypted\"}',0xAE01016B998DCFCA295A7035B111A0BEF41F41C614527339D643CE144A8F6A7CA5);
INSERT INTO `acemq_message` VALUES (16,11,0,0,1799139247319119,0,NULL,1799139247319119,NULL,'',0x73756D732E62,'{\"x-acemq-id\":\"cb3966d5-b5a6-4988-918c-37959d88e0dc\",\"x-acemq-type\":\"sums\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"cb3966d5-b5a6-4988-918c-37959d88e0dc\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139247291,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-route\":\"a,b\",\"x-acemq-route-position\":1,\"x-acemq-route-id\":\"6296c0e9-9f48-4664-b568-9b813caaf165\"}','{\"type\":\"application/json\"}',0x32);
INSERT INTO `acemq_message` VALUES (18,15,0,0,1799139247665550,0,NULL,1799139247665550,NULL,0x73656372657473,0x616E79,'{\"x-acemq-id\":\"secret-1\",\"x-acemq-type\":\"any\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"secret-1\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139247665,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/vnd.acemq.encrypted\"}',0xAE01016B7D934EEA362879E2394CC4AC06B0BDE2DC16D6A0571945ABA64C125E56CD065C7010D08AA4BE);
INSERT INTO `acemq_message` VALUES (23,21,0,0,1799139250298143,0,NULL,1799139250298143,NULL,'',0x7061792E646C71,'{\"x-acemq-id\":\"rejected\",\"x-acemq-type\":\"pay\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"rejected\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1767225600000,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler rejected it: no credit\",\"x-acemq-failed-queue\":\"pay\",\"x-acemq-failed-at\":1799139250297,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\",\"acemq-refusals\":1}','{\"type\":\"application/json\"}',0x35);
INSERT INTO `acemq_message` VALUES (24,22,0,0,1799139250306870,0,NULL,1799139250306870,NULL,'',0x7061792E7061726B6564,'{\"x-acemq-id\":\"parked\",\"x-acemq-type\":\"pay\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"parked\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1767225600000,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler parked it: odd\",\"x-acemq-failed-queue\":\"pay\",\"x-acemq-failed-at\":1799139250305,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\",\"acemq-refusals\":1}','{\"type\":\"application/json\"}',0x35);
INSERT INTO `acemq_message` VALUES (25,21,0,0,1799139250316432,0,NULL,1799139250316432,NULL,'',0x7061792E646C71,'{\"x-acemq-id\":\"failed\",\"x-acemq-type\":\"pay\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"failed\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1767225600000,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"exhausted 1 attempt: no reason given\",\"x-acemq-failed-queue\":\"pay\",\"x-acemq-failed-at\":1799139250316,\"x-acemq-failed-as\":\"exhausted\",\"x-acemq-failed-by\":\"acemq@vm\",\"acemq-refusals\":1}','{\"type\":\"application/json\"}',0x35);
CREATE TABLE `acemq_meta` (
  `name` varbinary(255) NOT NULL,
  `value` varbinary(255) NOT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_meta` VALUES (0x736368656D61,0x31);
INSERT INTO `acemq_meta` VALUES (0x746F706F6C6F6779,0x38386632613235303A3238343837323430363138);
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
) ENGINE=InnoDB AUTO_INCREMENT=6 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_outbox` VALUES (1,0x722D30,0x616461,'','records',0x30,'application/json','{\"x-acemq-id\":\"r-0\",\"x-acemq-type\":\"order.placed\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"r-0\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139251044}',1799139251044,0,NULL,NULL,NULL,353248340,1799139251068);
INSERT INTO `acemq_outbox` VALUES (2,0x722D31,0x616461,'','records',0x31,'application/json','{\"x-acemq-id\":\"r-1\",\"x-acemq-type\":\"order.placed\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"r-1\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139251045}',1799139251045,0,NULL,NULL,NULL,0,NULL);
INSERT INTO `acemq_outbox` VALUES (3,0x722D32,0x616461,'','records',0x32,'application/json','{\"x-acemq-id\":\"r-2\",\"x-acemq-type\":\"order.placed\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"r-2\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139251046}',1799139251046,0,NULL,NULL,NULL,0,NULL);
INSERT INTO `acemq_outbox` VALUES (4,0x66633331353532642D613031652D346362612D623064332D323336343965386132373430,NULL,'','hops.b',0x38,'application/json','{\"x-acemq-id\":\"h-1\",\"x-acemq-type\":\"hops\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"h-1\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139251117,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-route\":\"a,b\",\"x-acemq-route-position\":1,\"x-acemq-route-id\":\"42ff0ade-420b-4fb7-bd67-f50c9e9f33a0\"}',1799139251149,0,NULL,NULL,NULL,0,NULL);
INSERT INTO `acemq_outbox` VALUES (5,0x63316332616565632D393662362D346564322D386334372D333436636463343935633034,0x626F62,'','entries',0x22656E74727922,'application/json','{\"x-acemq-id\":\"c1c2aeec-96b6-4ed2-8c47-346cdc495c04\",\"x-acemq-type\":\"entries\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"c1c2aeec-96b6-4ed2-8c47-346cdc495c04\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139252296,\"x-acemq-origin\":\"acemq@vm\"}',1799139252296,0,NULL,NULL,NULL,0,NULL);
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
) ENGINE=InnoDB AUTO_INCREMENT=32 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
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
INSERT INTO `acemq_queue` VALUES (23,0x6163636F756E74732E30,'{\"ordered\":true}');
INSERT INTO `acemq_queue` VALUES (24,0x6163636F756E74732E302E646C71,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (25,0x6163636F756E74732E302E7061726B6564,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (26,0x7265636F726473,'{}');
INSERT INTO `acemq_queue` VALUES (27,0x656E7472696573,'{}');
INSERT INTO `acemq_queue` VALUES (28,0x686F70732E61,'{}');
INSERT INTO `acemq_queue` VALUES (29,0x686F70732E62,'{}');
INSERT INTO `acemq_queue` VALUES (30,0x686F70732E612E646C71,'{\"type\":\"classic\"}');
INSERT INTO `acemq_queue` VALUES (31,0x686F70732E612E7061726B6564,'{\"type\":\"classic\"}');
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
INSERT INTO `acemq_stream_offsets` VALUES (0x736561726368,0x6175646974,41,1799139251198);
