CREATE TABLE `acemq_binding` (
  `exchange` varbinary(255) NOT NULL,
  `pattern` varbinary(255) NOT NULL,
  `queue_id` int(11) NOT NULL,
  PRIMARY KEY (`exchange`,`queue_id`,`pattern`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_binding` VALUES (0x6576656E7473,0x6F726465722E2A,1);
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
INSERT INTO `acemq_exchange` VALUES (0x73656372657473,0x66616E6F7574);
INSERT INTO `acemq_exchange` VALUES (0x73756D73,0x646972656374);
CREATE TABLE `acemq_exclusive` (
  `queue_id` int(11) NOT NULL,
  `holder` varbinary(255) NOT NULL,
  `token` bigint(20) NOT NULL,
  `until_at` bigint(20) NOT NULL,
  PRIMARY KEY (`queue_id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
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
INSERT INTO `acemq_idempotency` VALUES (0x6163656D713A20636C61696D73206279206D65737361676520696420616C6F6E65,'CONFIRMED',0,NULL,1799139241868,9007199254740992);
INSERT INTO `acemq_idempotency` VALUES (0x6163656D713A20636C61696D73206279207374657020616C6F6E65,'CONFIRMED',0,NULL,4953344041904,9007199254740992);
INSERT INTO `acemq_idempotency` VALUES (0x6163656D713A20636C61696D732062792073747265616D20616C6F6E65,'CONFIRMED',0,NULL,4953344044534,9007199254740992);
INSERT INTO `acemq_idempotency` VALUES (0x61756469742072656164206279207365617263682F6E6F74653A656E7472792D31,'CONFIRMED',1799139244639,NULL,1799139244639,4952739244639);
INSERT INTO `acemq_idempotency` VALUES (0x61756469742072656164206279207365617263682F6E6F74653A656E7472792D32,'CONFIRMED',1799139244649,NULL,1799139244649,4952739244649);
INSERT INTO `acemq_idempotency` VALUES (0x61756469743A656E7472792D31,'CONFIRMED',-1799139244639,NULL,1799139244640,4952739244640);
INSERT INTO `acemq_idempotency` VALUES (0x61756469743A656E7472792D32,'CONFIRMED',-1799139244649,NULL,1799139244650,4952739244650);
INSERT INTO `acemq_idempotency` VALUES (0x62696C6C696E672E636865636B3A62696C6C2D31,'CONFIRMED',1799139241941,NULL,1799139241941,4952739241948);
INSERT INTO `acemq_idempotency` VALUES (0x62696C6C696E672E636865636B3A62696C6C2D32,'CONFIRMED',1799139241941,NULL,1799139241941,4952739241956);
INSERT INTO `acemq_idempotency` VALUES (0x6368616E6765733A6368616E67652D31,'CONFIRMED',1799139242023,0x5DC8B1A896057E2E023BE534A9BA157F78EF07B290C10F0FD7A8624A6D9D020B,1799139242023,4952739242033);
INSERT INTO `acemq_idempotency` VALUES (0x636865636B3A62696C6C2D31,'CONFIRMED',-1799139241941,NULL,1799139241941,4952739241949);
INSERT INTO `acemq_idempotency` VALUES (0x636865636B3A62696C6C2D32,'CONFIRMED',-1799139241941,NULL,1799139241942,4952739241956);
INSERT INTO `acemq_idempotency` VALUES (0x6D61696C733A6D61696C2D31,'CONFIRMED',1799139241882,NULL,1799139241882,4952739241891);
INSERT INTO `acemq_idempotency` VALUES (0x7061793A6163636570746564,'CONFIRMED',1799139244533,NULL,1799139244533,4952739244533);
INSERT INTO `acemq_idempotency` VALUES (0x72756E6E696E67,'CLAIMED',1799139241900,NULL,1799139241900,4952739241900);
INSERT INTO `acemq_idempotency` VALUES (0x7365637265742D31,'CONFIRMED',1799139242073,0x73A4C324BF68A323F3BBA0EC260D6D7EB2910E00A690773B3412A0ADFAD0D5F8,1799139242073,4952739242078);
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
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-3370-77cc-90d3-aaa4862c52fc',127654571,1,1,'vm:12520:c3a9d9f6',1799139243009572,1799139243158973,'retried','transient','ConnectionError','the carrier is away','  Traceback (most recent call last):\n    File \"/tmp/acemq-80a10149/tests/stored/programs/jobs.py\", line 29, in pay\n      await self.do(\"ship\")\n    File \"/tmp/acemq-80a10149/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  ConnectionError: the carrier is away',1799139243158973);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-3370-77cc-90d3-aaa4862c52fc',127654572,2,1,'vm:12520:c3a9d9f6',1799139243192656,1799139243208767,'dead','transient','ConnectionError','the carrier is away','  Traceback (most recent call last):\n    File \"/tmp/acemq-80a10149/tests/stored/programs/jobs.py\", line 29, in pay\n      await self.do(\"ship\")\n    File \"/tmp/acemq-80a10149/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  ConnectionError: the carrier is away',NULL);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-3551-779f-96fb-b38a9462c3c6',127654573,1,1,'vm:12520:8db10df0',1799139243404694,1799139243461312,'dead','transient','ConnectionError','the carrier is away; a requeue does not repeat the failed step \'ship\', as the code has gone on since. If that work is still needed, enqueue a new job for it, and check the step\'s own retry=','  Traceback (most recent call last):\n    File \"/tmp/acemq-80a10149/tests/stored/programs/jobs.py\", line 49, in fulfil\n      await job.step(\"ship\", self.do, \"ship\", retry=TWICE)\n    File \"/tmp/acemq-80a10149/acemq/jobs/context.py\", line 278, in step\n      return await self._run.steps.run(name, partial(call, *args, **kwargs), retry)\n             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n    File \"/tmp/acemq-80a10149/acemq/jobs/worker/workflow/workflow.py\", line 53, in run\n      return (await self._guarded(step, partial(self._step, step))).unwrap()\n             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n    File \"/tmp/acemq-80a10149/acemq/jobs/worker/workflow/steps.py\", line 75, in unwrap\n      raise self.error\n    File \"/tmp/acemq-80a10149/acemq/jobs/worker/workflow/steps.py\", line 314, in _call\n      returned = await returned\n                 ^^^^^^^^^^^^^^\n    File \"/tmp/acemq-80a10149/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  ConnectionError: the carrier is away',NULL);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-3631-78ea-a0aa-67382fb516dc',127654574,1,1,'vm:12520:9a99f12d',1799139243650010,1799139243694117,'dead','cancelled','compensated: FatalError','step \'book\' failed: no courier','  Traceback (most recent call last):\n    File \"/tmp/acemq-80a10149/tests/stored/programs/jobs.py\", line 66, in refuse\n      raise FatalError(\"no courier\")\n  acemq.errors.FatalError: no courier',NULL);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-3640-7685-93ef-0d088d54eee8',127654574,1,1,'vm:12520:9a99f12d',1799139243650010,1799139243694117,'dead','fatal','unresolved: FatalError','\'reserve\' could not be undone: the bank refuses (the saga ended with FatalError: step \'book\' failed: no courier)','  Traceback (most recent call last):\n    File \"/tmp/acemq-80a10149/tests/stored/programs/jobs.py\", line 63, in undo\n      await self.do(undoing)\n    File \"/tmp/acemq-80a10149/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  acemq.errors.FatalError: the bank refuses',NULL);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-36fa-7244-bb0a-1a8df09b79ec',127654575,1,0,'vm:12520:d83adbf3',1799139243848537,1799139244070462,'snoozed',NULL,NULL,'waits for signal \'a\'; waits for signal \'b\'',NULL,2114758444070462);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-36fa-7244-bb0a-1a8df09b79ec',127654576,1,0,'vm:12520:ef05bd35',1799139244224358,1799139244290276,'snoozed',NULL,NULL,'waits for signal \'a\'',NULL,2114758444290276);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-3708-7734-adcd-211584e39ae3',127654575,1,0,'vm:12520:d83adbf3',1799139243848537,1799139244102035,'snoozed',NULL,NULL,'step \'flow\' waits for signal \'a\'; waits for signal \'b\'',NULL,2114758444102035);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-3708-7734-adcd-211584e39ae3',127654576,1,0,'vm:12520:ef05bd35',1799139244224358,1799139244308960,'snoozed',NULL,NULL,'step \'flow\' waits for signal \'a\'',NULL,2114758444308960);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-3a8d-76ef-8401-cf710b4b825e',127654579,1,0,'vm:12520:de01b511',1799139244779771,1799139244903860,'snoozed',NULL,NULL,'waits for signal \'go\'',NULL,2114758444903860);
INSERT INTO `acemq_job_attempts` VALUES ('01a2e50e-3aa2-7592-a96a-d247386be1de',127654579,1,0,'vm:12520:de01b511',1799139244779771,1799139244871522,'snoozed',NULL,NULL,'step \'refuse\' waits for signal \'go\'',NULL,2114758444871522);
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
INSERT INTO `acemq_job_audit` VALUES ('01799139243324369320-b95e07df5a47d4',1799139243318426,'code','code',NULL,'limit','words',NULL,1,0,NULL,'1000 per 60 s');
INSERT INTO `acemq_job_audit` VALUES ('01799139244404850039-c333e571f9d251',1799139244404910,'code','code',NULL,'cap_groups','groups',NULL,1,0,NULL,'1');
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
INSERT INTO `acemq_job_dedupe_keys` VALUES ('echo',0x6B6579,'01a2e50e-3504-7752-8144-a86c902bde30',0,NULL);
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
INSERT INTO `acemq_job_locks` VALUES (0x6163636F756E74,'01a2e50e-3510-75c7-92f4-04c6d9bb09ff');
CREATE TABLE `acemq_job_maintenance` (
  `name` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `worker` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `lease_until` bigint(20) NOT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_maintenance` VALUES ('retention','vm:12520:8db10df0',1799139723541162);
CREATE TABLE `acemq_job_meta` (
  `name` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `value` varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_meta` VALUES ('installation','c313a815-3945-4130-89e7-953e754b27dc');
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
INSERT INTO `acemq_job_results` VALUES ('01a2e50e-32e0-77c3-883c-ee3598d4f8e3','echo','{\"result\":\"Zoë €\"}','application/json',4952825642096874);
INSERT INTO `acemq_job_results` VALUES ('01a2e50e-3367-7167-a696-1c5e935652d4','echo','{\"result\":\"done\"}','application/json',1799225642972151);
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
INSERT INTO `acemq_job_series` VALUES (29985654,'bookings','flow','snoozed',7,1,124089,124089);
INSERT INTO `acemq_job_series` VALUES (29985654,'bookings','saga.pay','snoozed',7,1,91751,91751);
INSERT INTO `acemq_job_series` VALUES (29985654,'fulfilments','fulfil','dead',13,1,56618,56618);
INSERT INTO `acemq_job_series` VALUES (29985654,'payments','pay','dead',8,1,16111,16111);
INSERT INTO `acemq_job_series` VALUES (29985654,'payments','pay','retried',8,1,149401,149401);
INSERT INTO `acemq_job_series` VALUES (29985654,'sagas','saga.place','dead',9,2,88214,44107);
INSERT INTO `acemq_job_series` VALUES (29985654,'waiting','order','snoozed',3,1,221925,221925);
INSERT INTO `acemq_job_series` VALUES (29985654,'waiting','order','snoozed',8,1,65918,65918);
INSERT INTO `acemq_job_series` VALUES (29985654,'waiting','saga.order','snoozed',3,1,253498,253498);
INSERT INTO `acemq_job_series` VALUES (29985654,'waiting','saga.order','snoozed',8,1,84602,84602);
INSERT INTO `acemq_job_series` VALUES (29985654,'words','echo','succeeded',9,1,34255,34255);
INSERT INTO `acemq_job_series` VALUES (82545654,'results','echo','succeeded',5,1,0,0);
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
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3370-77cc-90d3-aaa4862c52fc',0x636861726765,'{\"result\":\"charge\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3551-779f-96fb-b38a9462c3c6',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"retry\",\"name\":\"ship\",\"data\":{\"payload\":\"{\\\"fence\\\":127654573,\\\"failed_at\\\":\\\"2027-01-05T08:54:03.440973Z\\\",\\\"until\\\":\\\"2027-01-05T08:54:03.440973Z\\\",\\\"is_timeout\\\":false,\\\"period\\\":null,\\\"overdue\\\":\\\"P0D\\\"}\",\"content_type\":\"application/json\"},\"error_type\":\"ConnectionError\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3551-779f-96fb-b38a9462c3c6',0x6163656D712E6E6F7465732032,'[{\"number\":2,\"kind\":\"failed\",\"name\":\"ship\",\"data\":{\"payload\":\"{\\\"result\\\":\\\"{\\\\\\\"classes\\\\\\\":[\\\\\\\"builtins:ConnectionError\\\\\\\",\\\\\\\"builtins:OSError\\\\\\\",\\\\\\\"builtins:Exception\\\\\\\"],\\\\\\\"is_global\\\\\\\":true,\\\\\\\"text\\\\\\\":\\\\\\\"the carrier is away\\\\\\\",\\\\\\\"args\\\\\\\":[[\\\\\\\"builtins:str\\\\\\\",\\\\\\\"the carrier is away\\\\\\\",true,true,null]],\\\\\\\"attributes\\\\\\\":{},\\\\\\\"members\\\\\\\":[],\\\\\\\"cause\\\\\\\":null}\\\"}\",\"content_type\":\"application/json\"},\"error_type\":\"ConnectionError\"},{\"number\":3,\"kind\":\"called\",\"name\":\"alert\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3551-779f-96fb-b38a9462c3c6',0x6163656D712E77616974206E6170,'{\"since\":\"2027-01-05T08:54:03.424667Z\",\"until\":\"2027-01-05T08:54:03.424667Z\",\"version\":1}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3551-779f-96fb-b38a9462c3c6',0x6163656D712E776169746564206E6170,'null','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3551-779f-96fb-b38a9462c3c6',0x616C657274,'{\"result\":\"alert\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3551-779f-96fb-b38a9462c3c6',0x636861726765,'{\"result\":\"charge\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3631-78ea-a0aa-67382fb516dc',0x312E20646F6E6520726573657276652028617474656D7074203129,'{\"result\":null}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3631-78ea-a0aa-67382fb516dc',0x322E206661696C656420626F6F6B2028617474656D7074203129,'{\"result\":{\"error_type\":\"FatalError\",\"text\":\"step \'book\' failed: no courier\",\"fault\":\"dc4d41e1b7eb5cb6\"}}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3631-78ea-a0aa-67382fb516dc',0x332E20756E646F6E6520726573657276652028617474656D7074203129,'{\"result\":null}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3631-78ea-a0aa-67382fb516dc',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"plan\",\"name\":\"\",\"data\":{\"payload\":\"[\\\"reserve\\\",\\\"book\\\"]\",\"content_type\":\"application/json\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3640-7685-93ef-0d088d54eee8',0x312E20646F6E6520726573657276652028617474656D7074203129,'{\"result\":null}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3640-7685-93ef-0d088d54eee8',0x322E206661696C656420626F6F6B2028617474656D7074203129,'{\"result\":{\"error_type\":\"FatalError\",\"text\":\"step \'book\' failed: no courier\",\"fault\":\"dc4d41e1b7eb5cb6\"}}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3640-7685-93ef-0d088d54eee8',0x332E20756E7265736F6C76656420726573657276652028617474656D7074203129,'{\"result\":{\"error_type\":\"FatalError\",\"text\":\"the bank refuses\",\"fault\":\"0be016a3a66210fd\",\"after\":\"0\"}}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3640-7685-93ef-0d088d54eee8',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"plan\",\"name\":\"\",\"data\":{\"payload\":\"[\\\"reserve\\\",\\\"book\\\"]\",\"content_type\":\"application/json\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-36fa-7244-bb0a-1a8df09b79ec',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"excused\",\"name\":\"inner\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-36fa-7244-bb0a-1a8df09b79ec',0x6163656D712E6E6F746573203131,'[{\"number\":11,\"kind\":\"seen\",\"name\":\"acemq.wait b\",\"data\":{\"payload\":\"1\",\"content_type\":\"application/json\"},\"entry\":\"acemq.waited b\"},{\"number\":12,\"kind\":\"called\",\"name\":\"got b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-36fa-7244-bb0a-1a8df09b79ec',0x6163656D712E6E6F746573203133,'[{\"number\":13,\"kind\":\"seen\",\"name\":\"got b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-36fa-7244-bb0a-1a8df09b79ec',0x6163656D712E6E6F7465732032,'[{\"number\":2,\"kind\":\"failed\",\"name\":\"caught\",\"data\":{\"payload\":\"{\\\"result\\\":\\\"{\\\\\\\"classes\\\\\\\":[\\\\\\\"builtins:ValueError\\\\\\\",\\\\\\\"builtins:Exception\\\\\\\"],\\\\\\\"is_global\\\\\\\":true,\\\\\\\"text\\\\\\\":\\\\\\\"invalid literal for int() with base 10: \'wrong\'\\\\\\\",\\\\\\\"args\\\\\\\":[[\\\\\\\"builtins:str\\\\\\\",\\\\\\\"invalid literal for int() with base 10: \'wrong\'\\\\\\\",true,true,null]],\\\\\\\"attributes\\\\\\\":{},\\\\\\\"members\\\\\\\":[],\\\\\\\"cause\\\\\\\":null}\\\"}\",\"content_type\":\"application/json\"},\"error_type\":\"ValueError\"},{\"number\":3,\"kind\":\"called\",\"name\":\"acemq.wait never\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-36fa-7244-bb0a-1a8df09b79ec',0x6163656D712E6E6F7465732034,'[{\"number\":4,\"kind\":\"seen\",\"name\":\"acemq.wait never\",\"data\":{\"payload\":\"1\",\"content_type\":\"application/json\"},\"entry\":\"acemq.waited never\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-36fa-7244-bb0a-1a8df09b79ec',0x6163656D712E6E6F7465732035,'[{\"number\":5,\"kind\":\"called\",\"name\":\"ask a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":6,\"kind\":\"called\",\"name\":\"ask b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-36fa-7244-bb0a-1a8df09b79ec',0x6163656D712E6E6F7465732037,'[{\"number\":7,\"kind\":\"seen\",\"name\":\"ask a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":8,\"kind\":\"called\",\"name\":\"acemq.wait a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":9,\"kind\":\"seen\",\"name\":\"ask b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":10,\"kind\":\"called\",\"name\":\"acemq.wait b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-36fa-7244-bb0a-1a8df09b79ec',0x6163656D712E7265636569707420620A31,'{\"at\":\"2027-01-05T08:54:04.173686Z\",\"position\":3,\"id\":null}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-36fa-7244-bb0a-1a8df09b79ec',0x6163656D712E72656365697074206561726C790A31,'{\"at\":\"2027-01-05T08:54:04.162981Z\",\"position\":2,\"id\":null}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-36fa-7244-bb0a-1a8df09b79ec',0x6163656D712E72656365697074206E657665720A31,'{\"at\":\"2027-01-05T08:54:03.951877Z\",\"position\":1,\"id\":null}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-36fa-7244-bb0a-1a8df09b79ec',0x6163656D712E7369676E616C20620A31,'{\"result\":\"got b\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-36fa-7244-bb0a-1a8df09b79ec',0x6163656D712E7369676E616C206561726C790A31,'{\"result\":\"got early\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-36fa-7244-bb0a-1a8df09b79ec',0x6163656D712E7369676E616C206E657665720A31,'','timeout');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-36fa-7244-bb0a-1a8df09b79ec',0x6163656D712E776169742061,'{\"since\":\"2027-01-05T08:54:04.040192Z\",\"until\":null,\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"version\":1}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-36fa-7244-bb0a-1a8df09b79ec',0x6163656D712E776169742062,'{\"since\":\"2027-01-05T08:54:04.040192Z\",\"until\":null,\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"version\":1}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-36fa-7244-bb0a-1a8df09b79ec',0x6163656D712E77616974206E6170,'{\"since\":\"2027-01-05T08:54:03.996255Z\",\"until\":\"2027-01-05T08:54:03.996255Z\",\"version\":1}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-36fa-7244-bb0a-1a8df09b79ec',0x6163656D712E77616974206E65766572,'{\"since\":\"2027-01-05T08:54:03.924296Z\",\"until\":\"2027-01-05T08:54:03.924296Z\",\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"version\":1}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-36fa-7244-bb0a-1a8df09b79ec',0x6163656D712E7761697465642062,'1','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-36fa-7244-bb0a-1a8df09b79ec',0x6163656D712E776169746564206E6170,'null','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-36fa-7244-bb0a-1a8df09b79ec',0x6163656D712E776169746564206E65766572,'1','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-36fa-7244-bb0a-1a8df09b79ec',0x61736B2061,'{\"result\":\"ask a\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-36fa-7244-bb0a-1a8df09b79ec',0x61736B2062,'{\"result\":\"ask b\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-36fa-7244-bb0a-1a8df09b79ec',0x636861726765,'{\"result\":\"charge\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-36fa-7244-bb0a-1a8df09b79ec',0x676F742062,'{\"result\":\"got b\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-36fa-7244-bb0a-1a8df09b79ec',0x696E6E6572,'{\"result\":\"inner\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-36fa-7244-bb0a-1a8df09b79ec',0x6F75746572,'{\"result\":\"inner\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3708-7734-adcd-211584e39ae3',0x312E20646F6E65206368617267652028617474656D7074203129,'{\"result\":\"charge\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3708-7734-adcd-211584e39ae3',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"plan\",\"name\":\"\",\"data\":{\"payload\":\"[\\\"charge\\\",\\\"flow\\\"]\",\"content_type\":\"application/json\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3708-7734-adcd-211584e39ae3',0x6163656D712E6E6F746573203132,'[{\"number\":12,\"kind\":\"seen\",\"name\":\"acemq.wait b\",\"data\":{\"payload\":\"1\",\"content_type\":\"application/json\"},\"entry\":\"acemq.waited b\",\"saga_step\":\"flow\"},{\"number\":13,\"kind\":\"called\",\"name\":\"got b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3708-7734-adcd-211584e39ae3',0x6163656D712E6E6F746573203134,'[{\"number\":14,\"kind\":\"seen\",\"name\":\"got b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3708-7734-adcd-211584e39ae3',0x6163656D712E6E6F7465732032,'[{\"number\":2,\"kind\":\"excused\",\"name\":\"inner\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3708-7734-adcd-211584e39ae3',0x6163656D712E6E6F7465732033,'[{\"number\":3,\"kind\":\"failed\",\"name\":\"caught\",\"data\":{\"payload\":\"{\\\"result\\\":\\\"{\\\\\\\"classes\\\\\\\":[\\\\\\\"builtins:ValueError\\\\\\\",\\\\\\\"builtins:Exception\\\\\\\"],\\\\\\\"is_global\\\\\\\":true,\\\\\\\"text\\\\\\\":\\\\\\\"invalid literal for int() with base 10: \'wrong\'\\\\\\\",\\\\\\\"args\\\\\\\":[[\\\\\\\"builtins:str\\\\\\\",\\\\\\\"invalid literal for int() with base 10: \'wrong\'\\\\\\\",true,true,null]],\\\\\\\"attributes\\\\\\\":{},\\\\\\\"members\\\\\\\":[],\\\\\\\"cause\\\\\\\":null}\\\"}\",\"content_type\":\"application/json\"},\"error_type\":\"ValueError\",\"saga_step\":\"flow\"},{\"number\":4,\"kind\":\"called\",\"name\":\"acemq.wait never\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3708-7734-adcd-211584e39ae3',0x6163656D712E6E6F7465732035,'[{\"number\":5,\"kind\":\"seen\",\"name\":\"acemq.wait never\",\"data\":{\"payload\":\"1\",\"content_type\":\"application/json\"},\"entry\":\"acemq.waited never\",\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3708-7734-adcd-211584e39ae3',0x6163656D712E6E6F7465732036,'[{\"number\":6,\"kind\":\"called\",\"name\":\"ask a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"},{\"number\":7,\"kind\":\"called\",\"name\":\"ask b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3708-7734-adcd-211584e39ae3',0x6163656D712E6E6F7465732038,'[{\"number\":8,\"kind\":\"seen\",\"name\":\"ask a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"},{\"number\":9,\"kind\":\"called\",\"name\":\"acemq.wait a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"},{\"number\":10,\"kind\":\"seen\",\"name\":\"ask b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"},{\"number\":11,\"kind\":\"called\",\"name\":\"acemq.wait b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3708-7734-adcd-211584e39ae3',0x6163656D712E7265636569707420620A31,'{\"at\":\"2027-01-05T08:54:04.188812Z\",\"position\":3,\"id\":null}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3708-7734-adcd-211584e39ae3',0x6163656D712E72656365697074206561726C790A31,'{\"at\":\"2027-01-05T08:54:04.180914Z\",\"position\":2,\"id\":null}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3708-7734-adcd-211584e39ae3',0x6163656D712E72656365697074206E657665720A31,'{\"at\":\"2027-01-05T08:54:03.976142Z\",\"position\":1,\"id\":null}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3708-7734-adcd-211584e39ae3',0x6163656D712E7369676E616C20620A31,'{\"result\":\"got b\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3708-7734-adcd-211584e39ae3',0x6163656D712E7369676E616C206561726C790A31,'{\"result\":\"got early\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3708-7734-adcd-211584e39ae3',0x6163656D712E7369676E616C206E657665720A31,'','timeout');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3708-7734-adcd-211584e39ae3',0x6163656D712E776169742061,'{\"since\":\"2027-01-05T08:54:04.057038Z\",\"until\":null,\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"saga_step\":\"flow\",\"version\":1}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3708-7734-adcd-211584e39ae3',0x6163656D712E776169742062,'{\"since\":\"2027-01-05T08:54:04.057038Z\",\"until\":null,\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"saga_step\":\"flow\",\"version\":1}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3708-7734-adcd-211584e39ae3',0x6163656D712E77616974206E6170,'{\"since\":\"2027-01-05T08:54:04.018774Z\",\"until\":\"2027-01-05T08:54:04.018774Z\",\"saga_step\":\"flow\",\"version\":1}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3708-7734-adcd-211584e39ae3',0x6163656D712E77616974206E65766572,'{\"since\":\"2027-01-05T08:54:03.944971Z\",\"until\":\"2027-01-05T08:54:03.944971Z\",\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"saga_step\":\"flow\",\"version\":1}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3708-7734-adcd-211584e39ae3',0x6163656D712E7761697465642062,'1','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3708-7734-adcd-211584e39ae3',0x6163656D712E776169746564206E6170,'null','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3708-7734-adcd-211584e39ae3',0x6163656D712E776169746564206E65766572,'1','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3708-7734-adcd-211584e39ae3',0x61736B2061,'{\"result\":\"ask a\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3708-7734-adcd-211584e39ae3',0x61736B2062,'{\"result\":\"ask b\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3708-7734-adcd-211584e39ae3',0x676F742062,'{\"result\":\"got b\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3708-7734-adcd-211584e39ae3',0x696E6E6572,'{\"result\":\"inner\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3708-7734-adcd-211584e39ae3',0x6F75746572,'{\"result\":\"inner\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3a8d-76ef-8401-cf710b4b825e',0x61,'{\"result\":\"a\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3a8d-76ef-8401-cf710b4b825e',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"called\",\"name\":\"a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":2,\"kind\":\"called\",\"name\":\"b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3a8d-76ef-8401-cf710b4b825e',0x6163656D712E6E6F7465732033,'[{\"number\":3,\"kind\":\"seen\",\"name\":\"a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":4,\"kind\":\"seen\",\"name\":\"b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":5,\"kind\":\"called\",\"name\":\"acemq.wait go\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3a8d-76ef-8401-cf710b4b825e',0x6163656D712E7761697420676F,'{\"since\":\"2027-01-05T08:54:04.857493Z\",\"until\":null,\"type\":\"None\",\"schema\":{\"type\":\"null\"},\"version\":1}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3a8d-76ef-8401-cf710b4b825e',0x62,'{\"result\":\"b\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3aa2-7592-a96a-d247386be1de',0x312E20646F6E6520312028617474656D7074203129,'{\"result\":\"1\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3aa2-7592-a96a-d247386be1de',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"plan\",\"name\":\"\",\"data\":{\"payload\":\"[\\\"1\\\",\\\"refuse\\\"]\",\"content_type\":\"application/json\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2e50e-3aa2-7592-a96a-d247386be1de',0x6163656D712E7761697420676F,'{\"since\":\"2027-01-05T08:54:04.846168Z\",\"until\":null,\"type\":\"None\",\"schema\":{\"type\":\"null\"},\"saga_step\":\"refuse\",\"version\":1}','application/json');
CREATE TABLE `acemq_job_subqueues` (
  `queue` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `task` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `node` varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `rank_key` smallint(6) NOT NULL,
  `nonce` bigint(20) NOT NULL,
  PRIMARY KEY (`queue`,`task`,`node`,`rank_key`,`nonce`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_subqueues` VALUES ('bookings','flow','',0,8057621242472089629);
INSERT INTO `acemq_job_subqueues` VALUES ('bookings','saga.pay','',0,4016226660751908630);
INSERT INTO `acemq_job_subqueues` VALUES ('confirmations','confirm','',0,6967579937921049572);
INSERT INTO `acemq_job_subqueues` VALUES ('fulfilments','fulfil','',0,-1799139243533301);
INSERT INTO `acemq_job_subqueues` VALUES ('groups','echo','',0,8255522037919917761);
INSERT INTO `acemq_job_subqueues` VALUES ('payments','pay','',0,-1799139243533301);
INSERT INTO `acemq_job_subqueues` VALUES ('results','echo','',0,-1799139243533301);
INSERT INTO `acemq_job_subqueues` VALUES ('sagas','saga.place','',0,6119121575175837545);
INSERT INTO `acemq_job_subqueues` VALUES ('waiting','order','',0,8584692727299384230);
INSERT INTO `acemq_job_subqueues` VALUES ('waiting','saga.order','',0,5684618038408431875);
INSERT INTO `acemq_job_subqueues` VALUES ('words','echo','',0,7407320665852694285);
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
INSERT INTO `acemq_job_ticks` VALUES ('yearly','cluster',1799139242876049);
CREATE TABLE `acemq_job_waits` (
  `job_id` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `parent` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `failed` smallint(6) NOT NULL,
  PRIMARY KEY (`job_id`,`parent`),
  KEY `acemq_job_waits_job_id_failed_parent` (`job_id`,`failed`,`parent`),
  KEY `acemq_job_waits_parent_failed_job` (`parent`,`failed`,`job_id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_waits` VALUES ('01a2e50e-3524-7604-b58c-9d573e5ecb75','01a2e50e-3504-7752-8144-a86c902bde30',0);
INSERT INTO `acemq_job_waits` VALUES ('01a2e50e-3524-7604-b58c-9d573e5ecb75','01a2e50e-3520-7243-a73b-f143854573ce',0);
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
  KEY `acemq_jobs_turns` (`waiting`,`state`,`queue`,`task`,`node`,`rank_key`,`turn`,`due_at`,`created_at`,`id`),
  KEY `acemq_jobs_blocked` (`lock_key`,`created_at`,`id`),
  KEY `acemq_jobs_pending` (`state`,`queue`,`task`,`node`,`rank_key`,`due_at`,`created_at`,`id`),
  KEY `acemq_jobs_cancelled` (`worker`,`cancel_at`),
  KEY `acemq_jobs_fetched` (`fetch_id`),
  KEY `acemq_jobs_later` (`waiting`,`state`,`queue`,`task`,`node`,`rank_key`,`due_at`),
  KEY `acemq_jobs_scheduled` (`schedule`,`scope`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-3347-7880-8239-fd8c447e94db','words','echo','',0,4952825642096874,4952739242096874,4952825642096874,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,4952825642096874,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"never\"}','application/json',NULL,1,0,1,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-3504-7752-8144-a86c902bde30','words','echo','',0,1799139243268920,1799139243268920,1799139243268920,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139243268920,NULL,0x6B6579,0,NULL,NULL,NULL,1,NULL,NULL,'{\"word\":\"once\"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-3510-75c7-92f4-04c6d9bb09ff','words','echo','',0,1799139243280834,1799139243280834,1799139243280834,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139243280834,NULL,NULL,NULL,0x6163636F756E74,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"first\"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-3520-7243-a73b-f143854573ce','words','echo','',0,1799139243296754,1799139243296754,1799139243296754,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139243296754,NULL,NULL,NULL,0x6163636F756E74,NULL,NULL,1,NULL,NULL,'{\"word\":\"second\"}','application/json',NULL,1,-1,0,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-3524-7604-b58c-9d573e5ecb75','words','echo','',0,1799139243304026,1799139243304026,1799139243304026,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139243304026,NULL,NULL,NULL,NULL,'[\"01a2e50e-3520-7243-a73b-f143854573ce\",\"01a2e50e-3504-7752-8144-a86c902bde30\"]',0,NULL,NULL,NULL,'{\"word\":\"last\"}','application/json',NULL,1,-2,0,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-36fa-7244-bb0a-1a8df09b79ec','waiting','order','',0,2114758444290276,1799139243776027,2114758444290276,127654576,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139243776027,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"charge\"}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-3708-7734-adcd-211584e39ae3','waiting','saga.order','',0,2114758444308960,1799139243784878,2114758444308960,127654576,0,0,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139243784878,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"charge\"}','application/json','{\"acemq-saga\":\"1\"}',1,0,4,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-3951-74ca-9117-441514df7a4d','groups','echo','',0,1799139244371965,1799139244371965,1799139244371965,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139244371965,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"a\"}','application/json','{\"acemq-group\":\"a\"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-395c-762b-817c-033dc824876a','groups','echo','',0,1799139244380876,1799139244380876,1799139244380876,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139244380876,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"a\"}','application/json','{\"acemq-group\":\"a\"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-3964-7498-9d7d-2819dee612a3','groups','echo','',0,1799139244388740,1799139244388740,1799139244388740,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139244388740,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"a\"}','application/json','{\"acemq-group\":\"a\"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-3968-73f3-88ae-995eb3cbf407','groups','echo','',0,1799139244392663,1799139244392663,1799139244392663,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139244392663,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"b\"}','application/json','{\"acemq-group\":\"b\"}',1,0,0,NULL,NULL,320532805010673524);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-3a8d-76ef-8401-cf710b4b825e','bookings','flow','',0,2114758444903860,1799139244686445,2114758444903860,127654579,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139244686445,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"flow\"}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-3aa2-7592-a96a-d247386be1de','bookings','saga.pay','',0,2114758444871522,1799139244708123,2114758444871522,127654579,0,0,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139244708123,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"saga\"}','application/json','{\"acemq-saga\":\"1\"}',1,0,4,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2e50e-4b96-7b1c-a913-82b5f7ddb741','confirmations','confirm','',0,1799139249138495,1799139249138495,1799139249138495,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139249138495,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"name\":\"confirmation\"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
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
  KEY `acemq_jobs_dead_fault_dead_at` (`fault`,`dead_at`,`id`),
  KEY `acemq_jobs_dead_reason_dead_at` (`reason`,`dead_at`,`id`),
  KEY `acemq_jobs_dead_queue_dead_at` (`queue`,`dead_at`,`id`),
  KEY `acemq_jobs_dead_task_dead_at` (`task`,`dead_at`,`id`),
  KEY `acemq_jobs_dead_dead_at` (`dead_at`,`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_jobs_dead` VALUES ('01a2e50e-3370-77cc-90d3-aaa4862c52fc','payments','pay','',0,1799139243158973,1799139242864949,1799139242864949,127654572,2,0,'vm:12520:c3a9d9f6',1799139243192656,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,'transient','the carrier is away',NULL,NULL,1799139242864949,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,1799139243208767,'transient','ConnectionError','the carrier is away','  Traceback (most recent call last):\n    File \"/tmp/acemq-80a10149/tests/stored/programs/jobs.py\", line 29, in pay\n      await self.do(\"ship\")\n    File \"/tmp/acemq-80a10149/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  ConnectionError: the carrier is away','30a9d5514661b118',0,NULL,NULL);
INSERT INTO `acemq_jobs_dead` VALUES ('01a2e50e-3551-779f-96fb-b38a9462c3c6','fulfilments','fulfil','',0,1799139243347953,1799139243347953,1799139243347953,127654573,1,0,'vm:12520:8db10df0',1799139243404694,NULL,NULL,NULL,NULL,1,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139243347953,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,1799139243461312,'transient','ConnectionError','the carrier is away; a requeue does not repeat the failed step \'ship\', as the code has gone on since. If that work is still needed, enqueue a new job for it, and check the step\'s own retry=','  Traceback (most recent call last):\n    File \"/tmp/acemq-80a10149/tests/stored/programs/jobs.py\", line 49, in fulfil\n      await job.step(\"ship\", self.do, \"ship\", retry=TWICE)\n    File \"/tmp/acemq-80a10149/acemq/jobs/context.py\", line 278, in step\n      return await self._run.steps.run(name, partial(call, *args, **kwargs), retry)\n             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n    File \"/tmp/acemq-80a10149/acemq/jobs/worker/workflow/workflow.py\", line 53, in run\n      return (await self._guarded(step, partial(self._step, step))).unwrap()\n             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n    File \"/tmp/acemq-80a10149/acemq/jobs/worker/workflow/steps.py\", line 75, in unwrap\n      raise self.error\n    File \"/tmp/acemq-80a10149/acemq/jobs/worker/workflow/steps.py\", line 314, in _call\n      returned = await returned\n                 ^^^^^^^^^^^^^^\n    File \"/tmp/acemq-80a10149/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  ConnectionError: the carrier is away','f3286239dd3e7be2',0,NULL,NULL);
INSERT INTO `acemq_jobs_dead` VALUES ('01a2e50e-3631-78ea-a0aa-67382fb516dc','sagas','saga.place','',0,1799139243571965,1799139243571965,1799139243571965,127654574,1,0,'vm:12520:9a99f12d',1799139243650010,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139243571965,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"release\"}','application/json','{\"acemq-saga\":\"1\"}',1,1799139243694117,'cancelled','compensated: FatalError','step \'book\' failed: no courier','  Traceback (most recent call last):\n    File \"/tmp/acemq-80a10149/tests/stored/programs/jobs.py\", line 66, in refuse\n      raise FatalError(\"no courier\")\n  acemq.errors.FatalError: no courier','dc4d41e1b7eb5cb6',0,NULL,NULL);
INSERT INTO `acemq_jobs_dead` VALUES ('01a2e50e-3640-7685-93ef-0d088d54eee8','sagas','saga.place','',0,1799139243584918,1799139243584918,1799139243584918,127654574,1,0,'vm:12520:9a99f12d',1799139243650010,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799139243584918,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"refund\"}','application/json','{\"acemq-saga\":\"1\"}',1,1799139243694117,'fatal','unresolved: FatalError','\'reserve\' could not be undone: the bank refuses (the saga ended with FatalError: step \'book\' failed: no courier)','  Traceback (most recent call last):\n    File \"/tmp/acemq-80a10149/tests/stored/programs/jobs.py\", line 63, in undo\n      await self.do(undoing)\n    File \"/tmp/acemq-80a10149/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  acemq.errors.FatalError: the bank refuses','half-done',0,NULL,NULL);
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
  KEY `acemq_jobs_done_queue_finished_at` (`queue`,`finished_at`,`id`),
  KEY `acemq_jobs_done_finished_at` (`finished_at`,`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_jobs_done` VALUES ('01a2e50e-32e0-77c3-883c-ee3598d4f8e3','results','echo','',0,4952739242096874,4952739242096874,4952739242096874,1,1,0,'vm:12520:ac708f4b',4952739242096874,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,4952739242096874,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"Zoë €\"}','application/json',NULL,1,4952739242096874,0,'succeeded',NULL);
INSERT INTO `acemq_jobs_done` VALUES ('01a2e50e-3367-7167-a696-1c5e935652d4','words','echo','',0,1799139242855609,1799139242855609,1799139242855609,127654571,1,0,'vm:12520:4e6bb75a',1799139242937896,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799139242855609,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"done\"}','application/json',NULL,1,1799139242972151,34255,'succeeded',NULL);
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
) ENGINE=InnoDB AUTO_INCREMENT=26 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_message` VALUES (1,1,0,0,1799139241635650,0,NULL,1799139241635650,NULL,0x6576656E7473,0x6F726465722E706C61636564,'{\"x-acemq-id\":\"o-1\",\"x-acemq-type\":\"order.placed\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"o-1\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139241634,\"x-acemq-origin\":\"acemq@vm\",\"client\":\"Zo\\u00eb \\u20ac \\ud83d\\ude00\",\"number\":1}','{\"type\":\"application/json\",\"ordering_key\":\"f\\u00fcr\"}',0xAC010022626F756E6422);
INSERT INTO `acemq_message` VALUES (2,1,0,0,1799139241640798,0,NULL,1799139241640798,NULL,'',0x6F7264657273,'{\"x-acemq-id\":\"o-large\",\"x-acemq-type\":\"orders\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"o-large\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139241638,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0xAC010132373765383665632D613336372D346636362D616138322D323439386633366336306661);
INSERT INTO `acemq_message` VALUES (3,4,0,0,1799139241644130,0,NULL,1799139241644130,NULL,'',0x757267656E74,'{\"x-acemq-id\":\"355c7ec2-22b6-42f3-b9eb-cdff06fe5d86\",\"x-acemq-type\":\"urgent\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"355c7ec2-22b6-42f3-b9eb-cdff06fe5d86\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139241643,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0xAC0100226E6F726D616C22);
INSERT INTO `acemq_message` VALUES (4,3,0,0,1799139241646133,0,NULL,1799139241646133,NULL,'',0x757267656E742E68696768,'{\"x-acemq-id\":\"d2ad3524-e3da-4343-afe6-cfe91466caae\",\"x-acemq-type\":\"urgent\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"d2ad3524-e3da-4343-afe6-cfe91466caae\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139241645,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0xAC0100226869676822);
INSERT INTO `acemq_message` VALUES (5,5,2,0,1799139242647526,0,NULL,1799139241647526,NULL,'',0x6C61746572,'{\"x-acemq-id\":\"895233e0-a662-44f8-b868-15ed7de63b71\",\"x-acemq-type\":\"later\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"895233e0-a662-44f8-b868-15ed7de63b71\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139241647,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0xAC01002264756522);
INSERT INTO `acemq_message` VALUES (6,5,2,0,4952739241650006,0,NULL,1799139241650006,NULL,'',0x6C61746572,'{\"x-acemq-id\":\"3367dd23-6e88-437f-855e-073fa4501a72\",\"x-acemq-type\":\"later\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"3367dd23-6e88-437f-855e-073fa4501a72\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139241649,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0xAC0100226E6576657222);
INSERT INTO `acemq_message` VALUES (8,6,2,0,1799139242692850,1,NULL,1799139241670846,NULL,'',0x6661696C696E67,'{\"x-acemq-id\":\"150160a9-76e9-48c7-8d0c-7b9bf1c52fe7\",\"x-acemq-type\":\"failing\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"150160a9-76e9-48c7-8d0c-7b9bf1c52fe7\",\"x-acemq-attempt\":2,\"x-acemq-first-seen\":1799139241670,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0x227265747269656422);
INSERT INTO `acemq_message` VALUES (11,7,0,0,1799139241690753,0,NULL,1799139241690753,NULL,'',0x6661696C696E672E646C71,'{\"x-acemq-id\":\"17787dac-9c41-4039-b783-16c573fa0a53\",\"x-acemq-type\":\"failing\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"17787dac-9c41-4039-b783-16c573fa0a53\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139241671,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler rejected it: no such customer\",\"x-acemq-failed-queue\":\"failing\",\"x-acemq-failed-at\":1799139241688,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0x2272656A656374656422);
INSERT INTO `acemq_message` VALUES (12,8,0,0,1799139241690753,0,NULL,1799139241690753,NULL,'',0x6661696C696E672E7061726B6564,'{\"x-acemq-id\":\"9541005c-1252-4e4c-ad1e-f5856ffbe548\",\"x-acemq-type\":\"failing\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"9541005c-1252-4e4c-ad1e-f5856ffbe548\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139241672,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler parked it: look at it\",\"x-acemq-failed-queue\":\"failing\",\"x-acemq-failed-at\":1799139241689,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0x227061726B656422);
INSERT INTO `acemq_message` VALUES (13,9,0,0,1799139241738600,0,NULL,1799139241738600,NULL,'',0x6C65646765722E30,'{\"x-acemq-id\":\"aa2ac018-b8da-4bd9-a077-23faffb0c67d\",\"x-acemq-type\":\"ledger.0\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"aa2ac018-b8da-4bd9-a077-23faffb0c67d\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139241730,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-key-hash\":\"ledger:943263163\",\"x-acemq-mandatory\":true,\"x-acemq-key\":\"ada\"}','{\"type\":\"application/vnd.acemq.encrypted\"}',0xAE01016BD5ED6E7A3BFCB711DDCD5E247AD4738B1F2FD4B7FAA46594516EB8FCDD);
INSERT INTO `acemq_message` VALUES (14,9,0,0,1799139241742657,0,NULL,1799139241742657,NULL,'',0x6C65646765722E30,'{\"x-acemq-id\":\"799875f0-0dba-49b9-a89d-2f9279424b10\",\"x-acemq-type\":\"ledger.0\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"799875f0-0dba-49b9-a89d-2f9279424b10\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139241742,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-key-hash\":\"ledger:943263163\",\"x-acemq-mandatory\":true,\"x-acemq-key\":\"ada\"}','{\"type\":\"application/vnd.acemq.encrypted\"}',0xAE01016B889E6365B754B7BA0B66711DCB25B436BC7FE61E12F63FF5248492BBE3);
INSERT INTO `acemq_message` VALUES (16,11,0,0,1799139241809815,0,NULL,1799139241809815,NULL,'',0x73756D732E62,'{\"x-acemq-id\":\"dd5b9cf6-2a58-4fba-915c-a54303e75246\",\"x-acemq-type\":\"sums\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"dd5b9cf6-2a58-4fba-915c-a54303e75246\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139241793,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-route\":\"a,b\",\"x-acemq-route-position\":1,\"x-acemq-route-id\":\"406e4cb3-a1aa-4099-9847-5319cc563460\"}','{\"type\":\"application/json\"}',0x32);
INSERT INTO `acemq_message` VALUES (18,15,0,0,1799139242057265,0,NULL,1799139242057265,NULL,0x73656372657473,0x616E79,'{\"x-acemq-id\":\"secret-1\",\"x-acemq-type\":\"any\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"secret-1\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139242056,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/vnd.acemq.encrypted\"}',0xAE01016BA18C216C3FE2D4C70209A5A1BD0D7EDF3308ADAC3D05A204D0F98CA2B1314F0A36244393B474);
INSERT INTO `acemq_message` VALUES (23,21,0,0,1799139244544161,0,NULL,1799139244544161,NULL,'',0x7061792E646C71,'{\"x-acemq-id\":\"rejected\",\"x-acemq-type\":\"pay\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"rejected\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1767225600000,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler rejected it: no credit\",\"x-acemq-failed-queue\":\"pay\",\"x-acemq-failed-at\":1799139244539,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0x35);
INSERT INTO `acemq_message` VALUES (24,22,0,0,1799139244558547,0,NULL,1799139244558547,NULL,'',0x7061792E7061726B6564,'{\"x-acemq-id\":\"parked\",\"x-acemq-type\":\"pay\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"parked\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1767225600000,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler parked it: odd\",\"x-acemq-failed-queue\":\"pay\",\"x-acemq-failed-at\":1799139244553,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0x35);
INSERT INTO `acemq_message` VALUES (25,21,0,0,1799139244564849,0,NULL,1799139244564849,NULL,'',0x7061792E646C71,'{\"x-acemq-id\":\"failed\",\"x-acemq-type\":\"pay\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"failed\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1767225600000,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"exhausted 1 attempt: no reason given\",\"x-acemq-failed-queue\":\"pay\",\"x-acemq-failed-at\":1799139244559,\"x-acemq-failed-as\":\"exhausted\",\"x-acemq-failed-by\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0x35);
CREATE TABLE `acemq_meta` (
  `name` varbinary(255) NOT NULL,
  `value` varbinary(255) NOT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_meta` VALUES (0x736368656D61,0x31);
INSERT INTO `acemq_meta` VALUES (0x746F706F6C6F6779,0x31643630396139343A36353837383135313734);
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
  KEY `acemq_outbox_order` (`order_key`,`published_at`,`seq`),
  KEY `acemq_outbox_pending` (`published_at`,`created_at`,`id`)
) ENGINE=InnoDB AUTO_INCREMENT=5 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_outbox` VALUES (1,0x722D30,0x616461,'','records',0x30,'application/json','{\"x-acemq-id\":\"r-0\",\"x-acemq-type\":\"order.placed\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"r-0\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139245605}',1799139245605,0,NULL,NULL,NULL,523160735,1799139245664);
INSERT INTO `acemq_outbox` VALUES (2,0x722D31,0x616461,'','records',0x31,'application/json','{\"x-acemq-id\":\"r-1\",\"x-acemq-type\":\"order.placed\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"r-1\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139245611}',1799139245611,0,NULL,NULL,NULL,0,NULL);
INSERT INTO `acemq_outbox` VALUES (3,0x722D32,0x616461,'','records',0x32,'application/json','{\"x-acemq-id\":\"r-2\",\"x-acemq-type\":\"order.placed\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"r-2\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139245612}',1799139245612,0,NULL,NULL,NULL,0,NULL);
INSERT INTO `acemq_outbox` VALUES (4,0x39393536663864382D313066612D346338372D626464622D656262323939396639653663,0x626F62,'','entries',0x22656E74727922,'application/json','{\"x-acemq-id\":\"9956f8d8-10fa-4c87-bddb-ebb2999f9e6c\",\"x-acemq-type\":\"entries\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"9956f8d8-10fa-4c87-bddb-ebb2999f9e6c\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799139249044,\"x-acemq-origin\":\"acemq@vm\"}',1799139249044,0,NULL,NULL,NULL,0,NULL);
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
) ENGINE=InnoDB AUTO_INCREMENT=25 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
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
INSERT INTO `acemq_queue` VALUES (23,0x7265636F726473,'{}');
INSERT INTO `acemq_queue` VALUES (24,0x656E7472696573,'{}');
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
INSERT INTO `acemq_stream_offsets` VALUES (0x736561726368,0x6175646974,41,1799139245725);
