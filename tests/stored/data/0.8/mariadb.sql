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
INSERT INTO `acemq_exclusive` VALUES (27,0x66663332313732652D613662342D346363662F32,1,0);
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
INSERT INTO `acemq_held` VALUES (1,0x6163636F756E7473,0,1,943263163,'ada','34729b08-3eb4-4e77-a634-e465407e71e7',1799437896412,'no such account (raised in tests.stored.programs.once:accounts_on.<locals>.book)',1,0,7,0x22616461203122,'{\"x-acemq-id\":\"34729b08-3eb4-4e77-a634-e465407e71e7\",\"x-acemq-type\":\"accounts.0\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"34729b08-3eb4-4e77-a634-e465407e71e7\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799437896344,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-key-hash\":\"accounts:943263163\",\"x-acemq-mandatory\":true}','{\"queue\": \"accounts.0\", \"exchange\": \"\", \"routing_key\": \"accounts.0\", \"content_type\": \"application/json\", \"enqueued_at\": \"2027-01-08T19:51:36.363600Z\"}');
INSERT INTO `acemq_held` VALUES (2,0x6163636F756E7473,0,1,943263163,'ada','cbdd0e1d-9330-4fe1-9520-8af39dd1509f',1799437896445,'',0,0,7,0x22616461203222,'{\"x-acemq-id\":\"cbdd0e1d-9330-4fe1-9520-8af39dd1509f\",\"x-acemq-type\":\"accounts.0\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"cbdd0e1d-9330-4fe1-9520-8af39dd1509f\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799437896368,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-key-hash\":\"accounts:943263163\",\"x-acemq-mandatory\":true}','{\"queue\": \"accounts.0\", \"exchange\": \"\", \"routing_key\": \"accounts.0\", \"content_type\": \"application/json\", \"enqueued_at\": \"2027-01-08T19:51:36.371225Z\"}');
CREATE TABLE `acemq_idempotency` (
  `message_id` varbinary(255) NOT NULL,
  `state` varchar(16) NOT NULL,
  `token` bigint(20) NOT NULL,
  `fingerprint` tinyblob DEFAULT NULL,
  `recorded_at` bigint(20) NOT NULL,
  `expires_at` bigint(20) NOT NULL,
  `source` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`message_id`),
  KEY `acemq_idempotency_source` (`source`,`expires_at`),
  KEY `acemq_idempotency_expiry` (`expires_at`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_idempotency` VALUES (0x6163636F756E74733A65633461633262382D313234372D346161382D396336352D633364636363616433326230,'CONFIRMED',1799437896458,0xAC6D71011E58E16CB5AC6297,1799437896458,4953037896458,2211357950687476458);
INSERT INTO `acemq_idempotency` VALUES (0x6163656D713A20636C61696D73206279206D65737361676520696420616C6F6E65,'CONFIRMED',0,NULL,1799437891510,9007199254740992,NULL);
INSERT INTO `acemq_idempotency` VALUES (0x6163656D713A20636C61696D73206279207374657020616C6F6E65,'CONFIRMED',0,NULL,1799437891505,9007199254740992,NULL);
INSERT INTO `acemq_idempotency` VALUES (0x6163656D713A20636C61696D732062792073747265616D20616C6F6E65,'CONFIRMED',0,NULL,1799437891506,9007199254740992,NULL);
INSERT INTO `acemq_idempotency` VALUES (0x61756469742072656164206279207365617263682F6E6F74653A656E7472792D31,'CONFIRMED',1799437895280,0xAC6D71016B86B273FF34FCE1,1799437895280,4953037895280,845429560999546483);
INSERT INTO `acemq_idempotency` VALUES (0x61756469742072656164206279207365617263682F6E6F74653A656E7472792D32,'CONFIRMED',1799437895287,0xAC6D71016B86B273FF34FCE1,1799437895287,4953037895287,845429560999546483);
INSERT INTO `acemq_idempotency` VALUES (0x62696C6C696E672E636865636B3A62696C6C2D31,'CONFIRMED',1799437891654,0xAC6D71026B86B273FF34FCE1,1799437891654,4953037891661,NULL);
INSERT INTO `acemq_idempotency` VALUES (0x62696C6C696E672E636865636B3A62696C6C2D32,'CONFIRMED',1799437891651,0xAC6D71026B86B273FF34FCE1,1799437891651,4953037891661,NULL);
INSERT INTO `acemq_idempotency` VALUES (0x6368616E6765733A6368616E67652D31,'CONFIRMED',1799437891753,0x5DC8B1A896057E2E023BE534A9BA157F78EF07B290C10F0FD7A8624A6D9D020B,1799437891753,4953037891759,NULL);
INSERT INTO `acemq_idempotency` VALUES (0x686F70732E613A682D31,'CONFIRMED',1799437897217,0xAC6D71014B227777D4DD1FC6,1799437897217,4953037897217,-3120602705274801680);
INSERT INTO `acemq_idempotency` VALUES (0x6D61696C733A6D61696C2D31,'CONFIRMED',1799437891547,0xAC6D71026B86B273FF34FCE1,1799437891547,4953037891555,NULL);
INSERT INTO `acemq_idempotency` VALUES (0x7061793A6163636570746564,'CONFIRMED',1799437895112,0xAC6D7101EF2D127DE37B942B,1799437895112,4953037895112,-8401840553382396272);
INSERT INTO `acemq_idempotency` VALUES (0x7061793A6661696C6564,'REFUSED',1799437895185,0x5B22657868617573746564222C302C223933353038373264373132613132376334393464376463333565343662306263222C223564323861393066343439386138313436316566626166366636323861313964222C226566326431323764653337623934326261616430363134356535346230633631222C313736373232353630303030302C302C66616C73652C5B2237333138323735313835643133653232225D2C2265663264313237646533376239343262225D,1799437895185,-4953037895185,0);
INSERT INTO `acemq_idempotency` VALUES (0x7061793A7061726B6564,'REFUSED',1799437895161,0x5B227061726B6564222C302C223933353038373264373132613132376334393464376463333565343662306263222C226262653764336432653332386531663662666461393230613236386232313664222C226566326431323764653337623934326261616430363134356535346230633631222C313736373232353630303030302C302C747275652C5B2230373366333937643335346430393432225D2C2265663264313237646533376239343262225D,1799437895161,-4953037895161,0);
INSERT INTO `acemq_idempotency` VALUES (0x7061793A72656A6563746564,'REFUSED',1799437895141,0x5B2272656A6563746564222C302C223933353038373264373132613132376334393464376463333565343662306263222C223230636439333861326561363466363132623335323362633932313931333063222C226566326431323764653337623934326261616430363134356535346230633631222C313736373232353630303030302C302C747275652C5B2234356135333036386565393131396138225D2C2265663264313237646533376239343262225D,1799437895141,-4953037895141,0);
INSERT INTO `acemq_idempotency` VALUES (0x726566756E64733A6163636570746564,'CONFIRMED',1799437895906,0xAC6D7101EF2D127DE37B942B,1799437895906,4953037895906,9174880193684702383);
INSERT INTO `acemq_idempotency` VALUES (0x726566756E64733A6661696C6564,'REFUSED',1799437895991,0x5B22657868617573746564222C302C223466646331646238636565663130363466396238616136663763363063646334222C223564323861393066343439386138313436316566626166366636323861313964222C226566326431323764653337623934326261616430363134356535346230633631222C313739393433373839353836392C302C66616C73652C5B2237333138323735313835643133653232225D2C2265663264313237646533376239343262225D,1799437895991,-4953037895991,0);
INSERT INTO `acemq_idempotency` VALUES (0x726566756E64733A7061726B6564,'REFUSED',1799437895952,0x5B227061726B6564222C302C223466646331646238636565663130363466396238616136663763363063646334222C226262653764336432653332386531663662666461393230613236386232313664222C226566326431323764653337623934326261616430363134356535346230633631222C313739393433373839353836362C302C747275652C5B2230373366333937643335346430393432225D2C2265663264313237646533376239343262225D,1799437895952,-4953037895952,0);
INSERT INTO `acemq_idempotency` VALUES (0x726566756E64733A72656A6563746564,'REFUSED',1799437895922,0x5B2272656A6563746564222C302C223466646331646238636565663130363466396238616136663763363063646334222C223230636439333861326561363466363132623335323362633932313931333063222C226566326431323764653337623934326261616430363134356535346230633631222C313739393433373839353836312C302C747275652C5B2234356135333036386565393131396138225D2C2265663264313237646533376239343262225D,1799437895922,-4953037895922,0);
INSERT INTO `acemq_idempotency` VALUES (0x72756E6E696E67,'CLAIMED',1799437891572,NULL,1799437891572,4953037891572,NULL);
INSERT INTO `acemq_idempotency` VALUES (0x7365637265742D31,'CONFIRMED',1799437891825,0x73A4C324BF68A323F3BBA0EC260D6D7EB2910E00A690773B3412A0ADFAD0D5F8,1799437891825,4953037891830,NULL);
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
INSERT INTO `acemq_job_attempts` VALUES ('01a2f6db-3d21-7938-a6fa-2a9aed439dee',128849172,1,1,'vm:6611:c9f60e22',1799437893106710,1799437893287024,'retried','transient','ConnectionError','the carrier is away','  Traceback (most recent call last):\n    File \"/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py\", line 29, in pay\n      await self.do(\"ship\")\n    File \"/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  ConnectionError: the carrier is away',1799437893287024);
INSERT INTO `acemq_job_attempts` VALUES ('01a2f6db-3d21-7938-a6fa-2a9aed439dee',128849173,2,1,'vm:6611:c9f60e22',1799437893323585,1799437893339012,'dead','transient','ConnectionError','the carrier is away','  Traceback (most recent call last):\n    File \"/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py\", line 29, in pay\n      await self.do(\"ship\")\n    File \"/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  ConnectionError: the carrier is away',NULL);
INSERT INTO `acemq_job_attempts` VALUES ('01a2f6db-3f69-7840-b951-d86bbbdd165f',128849174,1,1,'vm:6611:7fc28cd1',1799437893552451,1799437893637374,'dead','transient','ConnectionError','the carrier is away; a requeue does not repeat the failed step \'ship\', as the code has gone on since. If that work is still needed, requeue with --repeat-step ship, or in Python with repeat_step=\'ship\'','  Traceback (most recent call last):\n    File \"/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py\", line 49, in fulfil\n      await job.step(\"ship\", self.do, \"ship\", retry=TWICE)\n    File \"/tmp/acemq-cf7rg71e/acemq/jobs/tasks/context.py\", line 297, in step\n      return await self._run.steps.run(name, partial(call, *args, **kwargs), retry)\n             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n    File \"/tmp/acemq-cf7rg71e/acemq/jobs/worker/workflow/workflow.py\", line 56, in run\n      return self._result_of(await self._guarded(step, partial(self._step, step)))\n             ~~~~~~~~~~~~~~~^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n    File \"/tmp/acemq-cf7rg71e/acemq/jobs/worker/workflow/workflow.py\", line 64, in _result_of\n      return step.unwrap()\n             ~~~~~~~~~~~^^\n    File \"/tmp/acemq-cf7rg71e/acemq/jobs/worker/workflow/steps.py\", line 75, in unwrap\n      raise self.error\n    File \"/tmp/acemq-cf7rg71e/acemq/jobs/worker/workflow/steps.py\", line 320, in _call\n      returned = await self.guards.around(step, returned)\n                 ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n    File \"/tmp/acemq-cf7rg71e/acemq/jobs/worker/guards/step_guards.py\", line 124, in _around\n      value = await call\n              ^^^^^^^^^^\n    File \"/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  ConnectionError: the carrier is away',NULL);
INSERT INTO `acemq_job_attempts` VALUES ('01a2f6db-406d-71f8-a6d6-bc48ccc657da',128849175,1,1,'vm:6611:4b1f0ac7',1799437893802435,1799437893839622,'dead','cancelled','compensated: FatalError','step \'book\' failed: no courier','  Traceback (most recent call last):\n    File \"/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py\", line 66, in refuse\n      raise FatalError(\"no courier\")\n  acemq.errors.FatalError: no courier',NULL);
INSERT INTO `acemq_job_attempts` VALUES ('01a2f6db-4074-710a-a230-1de796d67062',128849175,1,1,'vm:6611:4b1f0ac7',1799437893802435,1799437893839622,'dead','fatal','unresolved: FatalError','\'reserve\' could not be undone: the bank refuses (the saga ended with FatalError: step \'book\' failed: no courier)','  Traceback (most recent call last):\n    File \"/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py\", line 63, in undo\n      await self.do(undoing)\n    File \"/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  acemq.errors.FatalError: the bank refuses',NULL);
INSERT INTO `acemq_job_attempts` VALUES ('01a2f6db-4143-7aa6-9eaf-cf4a09f35038',128849176,1,0,'vm:6611:8149f798',1799437894059325,1799437894373347,'snoozed',NULL,NULL,'waits for signal \'a\'; waits for signal \'b\'',NULL,2115057094373347);
INSERT INTO `acemq_job_attempts` VALUES ('01a2f6db-4143-7aa6-9eaf-cf4a09f35038',128849178,1,0,'vm:6611:c76504f3',1799437894612478,1799437894720355,'snoozed',NULL,NULL,'waits for signal \'a\'',NULL,2115057094720355);
INSERT INTO `acemq_job_attempts` VALUES ('01a2f6db-4151-72d4-95b5-c99c195daf1a',128849176,1,0,'vm:6611:8149f798',1799437894059325,1799437894415401,'snoozed',NULL,NULL,'step \'flow\' waits for signal \'a\'; waits for signal \'b\'',NULL,2115057094415401);
INSERT INTO `acemq_job_attempts` VALUES ('01a2f6db-4151-72d4-95b5-c99c195daf1a',128849178,1,0,'vm:6611:c76504f3',1799437894612478,1799437894749918,'snoozed',NULL,NULL,'step \'flow\' waits for signal \'a\'',NULL,2115057094749918);
INSERT INTO `acemq_job_attempts` VALUES ('01a2f6db-4b5e-7562-8930-4ebefd67ec78',128849186,1,0,'vm:6611:31c9e9cc',1799437896624199,1799437896749970,'snoozed',NULL,NULL,'waits for signal \'go\'',NULL,2115057096749970);
INSERT INTO `acemq_job_attempts` VALUES ('01a2f6db-4b6b-7046-b639-830642dfb99e',128849186,1,0,'vm:6611:31c9e9cc',1799437896624199,1799437896729474,'snoozed',NULL,NULL,'step \'refuse\' waits for signal \'go\'',NULL,2115057096729474);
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
INSERT INTO `acemq_job_audit` VALUES ('01799437893455408363-04d036f5ac8351',1799437893450193,'code','code',NULL,'limit','words',NULL,1,0,NULL,'1000 per 60 s');
INSERT INTO `acemq_job_audit` VALUES ('01799437894908117052-3d08ffc48b6c06',1799437894908276,'code','code',NULL,'cap_groups','groups',NULL,1,0,NULL,'1');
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
  KEY `acemq_job_dedupe_keys_job` (`job_id`),
  KEY `acemq_job_dedupe_keys_expires_at` (`expires_at`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_dedupe_keys` VALUES ('echo',0x6B6579,'01a2f6db-3f10-76eb-a451-2c2f111ae99c',0,NULL);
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
INSERT INTO `acemq_job_locks` VALUES (0x6163636F756E74,'01a2f6db-3f1b-71f5-b392-425cd0a0a1c4');
CREATE TABLE `acemq_job_maintenance` (
  `name` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `worker` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `lease_until` bigint(20) NOT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_maintenance` VALUES ('retention','vm:6611:7fc28cd1',1799438373715965);
CREATE TABLE `acemq_job_meta` (
  `name` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `value` varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_meta` VALUES ('installation','515139b4-e44d-4560-9b53-cf007b1e8770');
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
INSERT INTO `acemq_job_results` VALUES ('01a2f6db-3c5c-7571-a654-f2a96a3cd680','echo','{\"result\":\"Zoë €\"}','application/json',4953124291852126);
INSERT INTO `acemq_job_results` VALUES ('01a2f6db-3d17-7747-af45-e3f85f6ebdbd','echo','{\"result\":\"done\"}','application/json',1799524293055061);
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
INSERT INTO `acemq_job_series` VALUES (29990631,'bookings','flow','snoozed',11,1,125771,125771);
INSERT INTO `acemq_job_series` VALUES (29990631,'bookings','saga.pay','snoozed',11,1,105275,105275);
INSERT INTO `acemq_job_series` VALUES (29990631,'fulfilments','fulfil','dead',15,1,84923,84923);
INSERT INTO `acemq_job_series` VALUES (29990631,'payments','pay','dead',11,1,15427,15427);
INSERT INTO `acemq_job_series` VALUES (29990631,'payments','pay','retried',11,1,180314,180314);
INSERT INTO `acemq_job_series` VALUES (29990631,'sagas','saga.place','dead',11,2,74374,37187);
INSERT INTO `acemq_job_series` VALUES (29990631,'waiting','order','snoozed',0,1,107877,107877);
INSERT INTO `acemq_job_series` VALUES (29990631,'waiting','order','snoozed',4,1,314022,314022);
INSERT INTO `acemq_job_series` VALUES (29990631,'waiting','saga.order','snoozed',0,1,137440,137440);
INSERT INTO `acemq_job_series` VALUES (29990631,'waiting','saga.order','snoozed',4,1,356076,356076);
INSERT INTO `acemq_job_series` VALUES (29990631,'words','echo','succeeded',4,1,52913,52913);
INSERT INTO `acemq_job_series` VALUES (82550631,'results','echo','succeeded',6,1,0,0);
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
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-3d21-7938-a6fa-2a9aed439dee',0x636861726765,'{\"result\":\"charge\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-08T19:51:33.221140Z\\\",\\\"position\\\":0}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-3f69-7840-b951-d86bbbdd165f',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"retry\",\"name\":\"ship\",\"data\":{\"payload\":\"{\\\"fence\\\":128849174,\\\"failed_at\\\":\\\"2027-01-08T19:51:33.599873Z\\\",\\\"until\\\":\\\"2027-01-08T19:51:33.599873Z\\\",\\\"is_timeout\\\":false,\\\"period\\\":null,\\\"overdue\\\":\\\"P0D\\\",\\\"text\\\":\\\"the carrier is away\\\"}\",\"content_type\":\"application/json\"},\"error_type\":\"ConnectionError\",\"stamp\":{\"at\":\"2027-01-08T19:51:33.600882Z\",\"position\":3}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-3f69-7840-b951-d86bbbdd165f',0x6163656D712E6E6F7465732032,'[{\"number\":2,\"kind\":\"failed\",\"name\":\"ship\",\"data\":{\"payload\":\"{\\\"result\\\":\\\"{\\\\\\\"classes\\\\\\\":[\\\\\\\"builtins:ConnectionError\\\\\\\",\\\\\\\"builtins:OSError\\\\\\\",\\\\\\\"builtins:Exception\\\\\\\"],\\\\\\\"is_global\\\\\\\":true,\\\\\\\"text\\\\\\\":\\\\\\\"the carrier is away\\\\\\\",\\\\\\\"args\\\\\\\":[[\\\\\\\"builtins:str\\\\\\\",\\\\\\\"the carrier is away\\\\\\\",true,true,null]],\\\\\\\"attributes\\\\\\\":{},\\\\\\\"members\\\\\\\":[],\\\\\\\"cause\\\\\\\":null}\\\"}\",\"content_type\":\"application/json\"},\"error_type\":\"ConnectionError\",\"stamp\":{\"at\":\"2027-01-08T19:51:33.613788Z\",\"position\":4},\"shows_text\":true},{\"number\":3,\"kind\":\"called\",\"name\":\"alert\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-3f69-7840-b951-d86bbbdd165f',0x6163656D712E77616974206E6170,'{\"since\":\"2027-01-08T19:51:33.582016Z\",\"until\":\"2027-01-08T19:51:33.582016Z\",\"version\":1,\"position\":1}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-3f69-7840-b951-d86bbbdd165f',0x6163656D712E776169746564206E6170,'null','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-3f69-7840-b951-d86bbbdd165f',0x616C657274,'{\"result\":\"alert\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-08T19:51:33.622596Z\\\",\\\"position\\\":5}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-3f69-7840-b951-d86bbbdd165f',0x636861726765,'{\"result\":\"charge\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-08T19:51:33.571549Z\\\",\\\"position\\\":0}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-406d-71f8-a6d6-bc48ccc657da',0x312E20646F6E6520726573657276652028617474656D7074203129,'{\"result\":null,\"stamp\":\"{\\\"at\\\":\\\"2027-01-08T19:51:33.819014Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-406d-71f8-a6d6-bc48ccc657da',0x322E206661696C656420626F6F6B2028617474656D7074203129,'{\"result\":{\"error_type\":\"FatalError\",\"text\":\"step \'book\' failed: no courier\",\"fault\":\"dc4d41e1b7eb5cb6\"},\"stamp\":\"{\\\"at\\\":\\\"2027-01-08T19:51:33.825786Z\\\",\\\"position\\\":2}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-406d-71f8-a6d6-bc48ccc657da',0x332E20756E646F6E6520726573657276652028617474656D7074203129,'{\"result\":null,\"stamp\":\"{\\\"at\\\":\\\"2027-01-08T19:51:33.831178Z\\\",\\\"position\\\":3}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-406d-71f8-a6d6-bc48ccc657da',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"plan\",\"name\":\"\",\"data\":{\"payload\":\"[\\\"reserve\\\",\\\"book\\\"]\",\"content_type\":\"application/json\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4074-710a-a230-1de796d67062',0x312E20646F6E6520726573657276652028617474656D7074203129,'{\"result\":null,\"stamp\":\"{\\\"at\\\":\\\"2027-01-08T19:51:33.820308Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4074-710a-a230-1de796d67062',0x322E206661696C656420626F6F6B2028617474656D7074203129,'{\"result\":{\"error_type\":\"FatalError\",\"text\":\"step \'book\' failed: no courier\",\"fault\":\"dc4d41e1b7eb5cb6\"},\"stamp\":\"{\\\"at\\\":\\\"2027-01-08T19:51:33.827234Z\\\",\\\"position\\\":2}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4074-710a-a230-1de796d67062',0x332E20756E7265736F6C76656420726573657276652028617474656D7074203129,'{\"result\":{\"error_type\":\"FatalError\",\"text\":\"the bank refuses\",\"fault\":\"0be016a3a66210fd\",\"after\":\"0\"},\"stamp\":\"{\\\"at\\\":\\\"2027-01-08T19:51:33.832490Z\\\",\\\"position\\\":3}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4074-710a-a230-1de796d67062',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"plan\",\"name\":\"\",\"data\":{\"payload\":\"[\\\"reserve\\\",\\\"book\\\"]\",\"content_type\":\"application/json\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4143-7aa6-9eaf-cf4a09f35038',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"excused\",\"name\":\"inner\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4143-7aa6-9eaf-cf4a09f35038',0x6163656D712E6E6F746573203131,'[{\"number\":11,\"kind\":\"seen\",\"name\":\"acemq.wait b\",\"data\":{\"payload\":\"1\",\"content_type\":\"application/json\"},\"entry\":\"acemq.waited b\"},{\"number\":12,\"kind\":\"called\",\"name\":\"got b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4143-7aa6-9eaf-cf4a09f35038',0x6163656D712E6E6F746573203133,'[{\"number\":13,\"kind\":\"seen\",\"name\":\"got b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4143-7aa6-9eaf-cf4a09f35038',0x6163656D712E6E6F7465732032,'[{\"number\":2,\"kind\":\"failed\",\"name\":\"caught\",\"data\":{\"payload\":\"{\\\"result\\\":\\\"{\\\\\\\"classes\\\\\\\":[\\\\\\\"builtins:ValueError\\\\\\\",\\\\\\\"builtins:Exception\\\\\\\"],\\\\\\\"is_global\\\\\\\":true,\\\\\\\"text\\\\\\\":\\\\\\\"invalid literal for int() with base 10: \'wrong\'\\\\\\\",\\\\\\\"args\\\\\\\":[[\\\\\\\"builtins:str\\\\\\\",\\\\\\\"invalid literal for int() with base 10: \'wrong\'\\\\\\\",true,true,null]],\\\\\\\"attributes\\\\\\\":{},\\\\\\\"members\\\\\\\":[],\\\\\\\"cause\\\\\\\":null}\\\"}\",\"content_type\":\"application/json\"},\"error_type\":\"ValueError\",\"stamp\":{\"at\":\"2027-01-08T19:51:34.145500Z\",\"position\":4},\"shows_text\":true},{\"number\":3,\"kind\":\"called\",\"name\":\"acemq.wait never\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4143-7aa6-9eaf-cf4a09f35038',0x6163656D712E6E6F7465732034,'[{\"number\":4,\"kind\":\"seen\",\"name\":\"acemq.wait never\",\"data\":{\"payload\":\"1\",\"content_type\":\"application/json\"},\"entry\":\"acemq.waited never\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4143-7aa6-9eaf-cf4a09f35038',0x6163656D712E6E6F7465732035,'[{\"number\":5,\"kind\":\"called\",\"name\":\"ask a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":6,\"kind\":\"called\",\"name\":\"ask b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4143-7aa6-9eaf-cf4a09f35038',0x6163656D712E6E6F7465732037,'[{\"number\":7,\"kind\":\"seen\",\"name\":\"ask a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":8,\"kind\":\"called\",\"name\":\"acemq.wait a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":9,\"kind\":\"seen\",\"name\":\"ask b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":10,\"kind\":\"called\",\"name\":\"acemq.wait b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4143-7aa6-9eaf-cf4a09f35038',0x6163656D712E7265636569707420620A31,'{\"at\":\"2027-01-08T19:51:34.540269Z\",\"position\":3,\"id\":null,\"needs_type\":false}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4143-7aa6-9eaf-cf4a09f35038',0x6163656D712E72656365697074206561726C790A31,'{\"at\":\"2027-01-08T19:51:34.523189Z\",\"position\":2,\"id\":null,\"needs_type\":false}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4143-7aa6-9eaf-cf4a09f35038',0x6163656D712E72656365697074206E657665720A31,'{\"at\":\"2027-01-08T19:51:34.211136Z\",\"position\":1,\"id\":null,\"needs_type\":false}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4143-7aa6-9eaf-cf4a09f35038',0x6163656D712E7369676E616C20620A31,'{\"result\":\"got b\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4143-7aa6-9eaf-cf4a09f35038',0x6163656D712E7369676E616C206561726C790A31,'{\"result\":\"got early\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4143-7aa6-9eaf-cf4a09f35038',0x6163656D712E7369676E616C206E657665720A31,'','timeout');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4143-7aa6-9eaf-cf4a09f35038',0x6163656D712E776169742061,'{\"since\":\"2027-01-08T19:51:34.332939Z\",\"until\":null,\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"version\":1,\"position\":16}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4143-7aa6-9eaf-cf4a09f35038',0x6163656D712E776169742062,'{\"since\":\"2027-01-08T19:51:34.332939Z\",\"until\":null,\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"version\":1,\"position\":16}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4143-7aa6-9eaf-cf4a09f35038',0x6163656D712E77616974206E6170,'{\"since\":\"2027-01-08T19:51:34.261764Z\",\"until\":\"2027-01-08T19:51:34.261764Z\",\"version\":1,\"position\":10}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4143-7aa6-9eaf-cf4a09f35038',0x6163656D712E77616974206E65766572,'{\"since\":\"2027-01-08T19:51:34.165157Z\",\"until\":\"2027-01-08T19:51:34.165157Z\",\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"version\":1,\"position\":5}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4143-7aa6-9eaf-cf4a09f35038',0x6163656D712E7761697465642062,'1','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4143-7aa6-9eaf-cf4a09f35038',0x6163656D712E776169746564206E6170,'null','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4143-7aa6-9eaf-cf4a09f35038',0x6163656D712E776169746564206E65766572,'1','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4143-7aa6-9eaf-cf4a09f35038',0x61736B2061,'{\"result\":\"ask a\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-08T19:51:34.297527Z\\\",\\\"position\\\":13}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4143-7aa6-9eaf-cf4a09f35038',0x61736B2062,'{\"result\":\"ask b\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-08T19:51:34.299410Z\\\",\\\"position\\\":13}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4143-7aa6-9eaf-cf4a09f35038',0x636861726765,'{\"result\":\"charge\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-08T19:51:34.084036Z\\\",\\\"position\\\":0}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4143-7aa6-9eaf-cf4a09f35038',0x676F742062,'{\"result\":\"got b\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-08T19:51:34.678849Z\\\",\\\"position\\\":24}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4143-7aa6-9eaf-cf4a09f35038',0x696E6E6572,'{\"result\":\"inner\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-08T19:51:34.106902Z\\\",\\\"position\\\":2}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4143-7aa6-9eaf-cf4a09f35038',0x6F75746572,'{\"result\":\"inner\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-08T19:51:34.119766Z\\\",\\\"position\\\":3}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4151-72d4-95b5-c99c195daf1a',0x312E20646F6E65206368617267652028617474656D7074203129,'{\"result\":\"charge\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-08T19:51:34.113646Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4151-72d4-95b5-c99c195daf1a',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"plan\",\"name\":\"\",\"data\":{\"payload\":\"[\\\"charge\\\",\\\"flow\\\"]\",\"content_type\":\"application/json\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4151-72d4-95b5-c99c195daf1a',0x6163656D712E6E6F746573203132,'[{\"number\":12,\"kind\":\"seen\",\"name\":\"acemq.wait b\",\"data\":{\"payload\":\"1\",\"content_type\":\"application/json\"},\"entry\":\"acemq.waited b\",\"saga_step\":\"flow\"},{\"number\":13,\"kind\":\"called\",\"name\":\"got b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4151-72d4-95b5-c99c195daf1a',0x6163656D712E6E6F746573203134,'[{\"number\":14,\"kind\":\"seen\",\"name\":\"got b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4151-72d4-95b5-c99c195daf1a',0x6163656D712E6E6F7465732032,'[{\"number\":2,\"kind\":\"excused\",\"name\":\"inner\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4151-72d4-95b5-c99c195daf1a',0x6163656D712E6E6F7465732033,'[{\"number\":3,\"kind\":\"failed\",\"name\":\"caught\",\"data\":{\"payload\":\"{\\\"result\\\":\\\"{\\\\\\\"classes\\\\\\\":[\\\\\\\"builtins:ValueError\\\\\\\",\\\\\\\"builtins:Exception\\\\\\\"],\\\\\\\"is_global\\\\\\\":true,\\\\\\\"text\\\\\\\":\\\\\\\"invalid literal for int() with base 10: \'wrong\'\\\\\\\",\\\\\\\"args\\\\\\\":[[\\\\\\\"builtins:str\\\\\\\",\\\\\\\"invalid literal for int() with base 10: \'wrong\'\\\\\\\",true,true,null]],\\\\\\\"attributes\\\\\\\":{},\\\\\\\"members\\\\\\\":[],\\\\\\\"cause\\\\\\\":null}\\\"}\",\"content_type\":\"application/json\"},\"error_type\":\"ValueError\",\"saga_step\":\"flow\",\"stamp\":{\"at\":\"2027-01-08T19:51:34.178724Z\",\"position\":5},\"shows_text\":true},{\"number\":4,\"kind\":\"called\",\"name\":\"acemq.wait never\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4151-72d4-95b5-c99c195daf1a',0x6163656D712E6E6F7465732035,'[{\"number\":5,\"kind\":\"seen\",\"name\":\"acemq.wait never\",\"data\":{\"payload\":\"1\",\"content_type\":\"application/json\"},\"entry\":\"acemq.waited never\",\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4151-72d4-95b5-c99c195daf1a',0x6163656D712E6E6F7465732036,'[{\"number\":6,\"kind\":\"called\",\"name\":\"ask a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"},{\"number\":7,\"kind\":\"called\",\"name\":\"ask b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4151-72d4-95b5-c99c195daf1a',0x6163656D712E6E6F7465732038,'[{\"number\":8,\"kind\":\"seen\",\"name\":\"ask a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"},{\"number\":9,\"kind\":\"called\",\"name\":\"acemq.wait a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"},{\"number\":10,\"kind\":\"seen\",\"name\":\"ask b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"},{\"number\":11,\"kind\":\"called\",\"name\":\"acemq.wait b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"},\"saga_step\":\"flow\"}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4151-72d4-95b5-c99c195daf1a',0x6163656D712E7265636569707420620A31,'{\"at\":\"2027-01-08T19:51:34.565767Z\",\"position\":3,\"id\":null,\"needs_type\":false}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4151-72d4-95b5-c99c195daf1a',0x6163656D712E72656365697074206561726C790A31,'{\"at\":\"2027-01-08T19:51:34.552569Z\",\"position\":2,\"id\":null,\"needs_type\":false}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4151-72d4-95b5-c99c195daf1a',0x6163656D712E72656365697074206E657665720A31,'{\"at\":\"2027-01-08T19:51:34.249214Z\",\"position\":1,\"id\":null,\"needs_type\":false}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4151-72d4-95b5-c99c195daf1a',0x6163656D712E7369676E616C20620A31,'{\"result\":\"got b\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4151-72d4-95b5-c99c195daf1a',0x6163656D712E7369676E616C206561726C790A31,'{\"result\":\"got early\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4151-72d4-95b5-c99c195daf1a',0x6163656D712E7369676E616C206E657665720A31,'','timeout');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4151-72d4-95b5-c99c195daf1a',0x6163656D712E776169742061,'{\"since\":\"2027-01-08T19:51:34.360137Z\",\"until\":null,\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"saga_step\":\"flow\",\"version\":1,\"position\":17}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4151-72d4-95b5-c99c195daf1a',0x6163656D712E776169742062,'{\"since\":\"2027-01-08T19:51:34.360137Z\",\"until\":null,\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"saga_step\":\"flow\",\"version\":1,\"position\":17}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4151-72d4-95b5-c99c195daf1a',0x6163656D712E77616974206E6170,'{\"since\":\"2027-01-08T19:51:34.286407Z\",\"until\":\"2027-01-08T19:51:34.286407Z\",\"saga_step\":\"flow\",\"version\":1,\"position\":11}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4151-72d4-95b5-c99c195daf1a',0x6163656D712E77616974206E65766572,'{\"since\":\"2027-01-08T19:51:34.195076Z\",\"until\":\"2027-01-08T19:51:34.195076Z\",\"type\":\"str\",\"schema\":{\"type\":\"string\"},\"saga_step\":\"flow\",\"version\":1,\"position\":6}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4151-72d4-95b5-c99c195daf1a',0x6163656D712E7761697465642062,'1','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4151-72d4-95b5-c99c195daf1a',0x6163656D712E776169746564206E6170,'null','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4151-72d4-95b5-c99c195daf1a',0x6163656D712E776169746564206E65766572,'1','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4151-72d4-95b5-c99c195daf1a',0x61736B2061,'{\"result\":\"ask a\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-08T19:51:34.334720Z\\\",\\\"position\\\":14}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4151-72d4-95b5-c99c195daf1a',0x61736B2062,'{\"result\":\"ask b\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-08T19:51:34.336010Z\\\",\\\"position\\\":14}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4151-72d4-95b5-c99c195daf1a',0x676F742062,'{\"result\":\"got b\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-08T19:51:34.687022Z\\\",\\\"position\\\":25}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4151-72d4-95b5-c99c195daf1a',0x696E6E6572,'{\"result\":\"inner\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-08T19:51:34.150649Z\\\",\\\"position\\\":3}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4151-72d4-95b5-c99c195daf1a',0x6F75746572,'{\"result\":\"inner\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-08T19:51:34.164527Z\\\",\\\"position\\\":4}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4b5e-7562-8930-4ebefd67ec78',0x61,'{\"result\":\"a\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-08T19:51:36.660803Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4b5e-7562-8930-4ebefd67ec78',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"called\",\"name\":\"a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":2,\"kind\":\"called\",\"name\":\"b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4b5e-7562-8930-4ebefd67ec78',0x6163656D712E6E6F7465732033,'[{\"number\":3,\"kind\":\"seen\",\"name\":\"a\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":4,\"kind\":\"seen\",\"name\":\"b\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}},{\"number\":5,\"kind\":\"called\",\"name\":\"acemq.wait go\",\"data\":{\"payload\":\"\",\"content_type\":\"\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4b5e-7562-8930-4ebefd67ec78',0x6163656D712E7761697420676F,'{\"since\":\"2027-01-08T19:51:36.696547Z\",\"until\":null,\"type\":\"None\",\"schema\":{\"type\":\"null\"},\"version\":1,\"position\":4}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4b5e-7562-8930-4ebefd67ec78',0x62,'{\"result\":\"b\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-08T19:51:36.669244Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4b6b-7046-b639-830642dfb99e',0x312E20646F6E6520312028617474656D7074203129,'{\"result\":\"1\",\"stamp\":\"{\\\"at\\\":\\\"2027-01-08T19:51:36.670364Z\\\",\\\"position\\\":1}\"}','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4b6b-7046-b639-830642dfb99e',0x6163656D712E6E6F7465732031,'[{\"number\":1,\"kind\":\"plan\",\"name\":\"\",\"data\":{\"payload\":\"[\\\"1\\\",\\\"refuse\\\"]\",\"content_type\":\"application/json\"}}]','application/json');
INSERT INTO `acemq_job_steps` VALUES ('01a2f6db-4b6b-7046-b639-830642dfb99e',0x6163656D712E7761697420676F,'{\"since\":\"2027-01-08T19:51:36.684103Z\",\"until\":null,\"type\":\"None\",\"schema\":{\"type\":\"null\"},\"saga_step\":\"refuse\",\"version\":1,\"position\":2}','application/json');
CREATE TABLE `acemq_job_subqueues` (
  `queue` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `task` varchar(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `node` varchar(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `rank_key` smallint(6) NOT NULL,
  `nonce` bigint(20) NOT NULL,
  PRIMARY KEY (`queue`,`task`,`node`,`rank_key`,`nonce`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_subqueues` VALUES ('bookings','flow','',0,7153519485958639777);
INSERT INTO `acemq_job_subqueues` VALUES ('bookings','saga.pay','',0,771548161418422830);
INSERT INTO `acemq_job_subqueues` VALUES ('confirmations','confirm','',0,5594665907021939683);
INSERT INTO `acemq_job_subqueues` VALUES ('fulfilments','fulfil','',0,-1799437893706830);
INSERT INTO `acemq_job_subqueues` VALUES ('groups','echo','',0,2406935135139143586);
INSERT INTO `acemq_job_subqueues` VALUES ('payments','pay','',0,-1799437893706830);
INSERT INTO `acemq_job_subqueues` VALUES ('results','echo','',0,-1799437893706830);
INSERT INTO `acemq_job_subqueues` VALUES ('sagas','saga.place','',0,7289717263381479870);
INSERT INTO `acemq_job_subqueues` VALUES ('waiting','order','',0,7098293158176998198);
INSERT INTO `acemq_job_subqueues` VALUES ('waiting','saga.order','',0,723273147009028654);
INSERT INTO `acemq_job_subqueues` VALUES ('words','echo','',0,5651738992286911419);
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
INSERT INTO `acemq_job_ticks` VALUES ('yearly','cluster',1799437892922436);
CREATE TABLE `acemq_job_waits` (
  `job_id` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `parent` varchar(36) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL,
  `failed` smallint(6) NOT NULL,
  PRIMARY KEY (`job_id`,`parent`),
  KEY `acemq_job_waits_parent_failed_job` (`parent`,`failed`,`job_id`),
  KEY `acemq_job_waits_job_id_failed_parent` (`job_id`,`failed`,`parent`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_job_waits` VALUES ('01a2f6db-3f32-7614-8567-abe823774014','01a2f6db-3f10-76eb-a451-2c2f111ae99c',0);
INSERT INTO `acemq_job_waits` VALUES ('01a2f6db-3f32-7614-8567-abe823774014','01a2f6db-3f2b-7f3a-a1d5-38d331b3de51',0);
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
  KEY `acemq_jobs_turns` (`waiting`,`state`,`queue`,`task`,`node`,`rank_key`,`turn`,`due_at`,`created_at`,`id`),
  KEY `acemq_jobs_scheduled` (`schedule`,`scope`),
  KEY `acemq_jobs_fetched` (`fetch_id`),
  KEY `acemq_jobs_later` (`waiting`,`state`,`queue`,`task`,`node`,`rank_key`,`due_at`),
  KEY `acemq_jobs_cancelled` (`worker`,`cancel_at`),
  KEY `acemq_jobs_pending` (`state`,`queue`,`task`,`node`,`rank_key`,`due_at`,`created_at`,`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_jobs` VALUES ('01a2f6db-3ce2-79bd-8cde-b9fb0b0726eb','words','echo','',0,4953124291852126,4953037891852126,4953124291852126,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,4953124291852126,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"never\"}','application/json',NULL,1,0,1,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2f6db-3f10-76eb-a451-2c2f111ae99c','words','echo','',0,1799437893393518,1799437893393518,1799437893393518,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799437893393518,NULL,0x6B6579,0,NULL,NULL,NULL,1,NULL,NULL,'{\"word\":\"once\"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2f6db-3f1b-71f5-b392-425cd0a0a1c4','words','echo','',0,1799437893404115,1799437893404115,1799437893404115,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799437893404115,NULL,NULL,NULL,0x6163636F756E74,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"first\"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2f6db-3f2b-7f3a-a1d5-38d331b3de51','words','echo','',0,1799437893421032,1799437893421032,1799437893421032,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799437893421032,NULL,NULL,NULL,0x6163636F756E74,NULL,NULL,1,NULL,NULL,'{\"word\":\"second\"}','application/json',NULL,1,-1,0,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2f6db-3f32-7614-8567-abe823774014','words','echo','',0,1799437893432486,1799437893432486,1799437893432486,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799437893432486,NULL,NULL,NULL,NULL,'[\"01a2f6db-3f2b-7f3a-a1d5-38d331b3de51\",\"01a2f6db-3f10-76eb-a451-2c2f111ae99c\"]',0,NULL,NULL,NULL,'{\"word\":\"last\"}','application/json',NULL,1,-2,0,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2f6db-4143-7aa6-9eaf-cf4a09f35038','waiting','order','',0,2115057094720355,1799437893963222,2115057094720355,128849178,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799437893963222,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"charge\"}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2f6db-4151-72d4-95b5-c99c195daf1a','waiting','saga.order','',0,2115057094749918,1799437893970945,2115057094749918,128849178,0,0,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799437893970945,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"charge\"}','application/json','{\"acemq-saga\":\"1\"}',1,0,4,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2f6db-44cb-77bc-843d-c7550dc93182','groups','echo','',0,1799437894866473,1799437894866473,1799437894866473,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799437894866473,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"a\"}','application/json','{\"acemq-group\":\"a\"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO `acemq_jobs` VALUES ('01a2f6db-44d7-7cfe-bd81-913dd43b989c','groups','echo','',0,1799437894873323,1799437894873323,1799437894873323,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799437894873323,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"a\"}','application/json','{\"acemq-group\":\"a\"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO `acemq_jobs` VALUES ('01a2f6db-44de-7d86-96ea-7db68aa9814a','groups','echo','',0,1799437894880307,1799437894880307,1799437894880307,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799437894880307,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"a\"}','application/json','{\"acemq-group\":\"a\"}',1,0,0,NULL,NULL,69979763407995441);
INSERT INTO `acemq_jobs` VALUES ('01a2f6db-44e5-7aa9-b00d-dc0d8c301740','groups','echo','',0,1799437894887564,1799437894887564,1799437894887564,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799437894887564,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"b\"}','application/json','{\"acemq-group\":\"b\"}',1,0,0,NULL,NULL,320532805010673524);
INSERT INTO `acemq_jobs` VALUES ('01a2f6db-4b5e-7562-8930-4ebefd67ec78','bookings','flow','',0,2115057096749970,1799437896548438,2115057096749970,128849186,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799437896548438,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"flow\"}','application/json',NULL,1,0,4,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2f6db-4b6b-7046-b639-830642dfb99e','bookings','saga.pay','',0,2115057096729474,1799437896557485,2115057096729474,128849186,0,0,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799437896557485,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"saga\"}','application/json','{\"acemq-saga\":\"1\"}',1,0,4,NULL,NULL,NULL);
INSERT INTO `acemq_jobs` VALUES ('01a2f6db-5d93-7363-a233-33bc280af793','confirmations','confirm','',0,1799437901408783,1799437901408783,1799437901408783,0,0,0,NULL,NULL,NULL,NULL,NULL,NULL,5,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799437901408783,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"name\":\"confirmation\"}','application/json',NULL,1,0,0,NULL,NULL,NULL);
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
  KEY `acemq_jobs_dead_fault_dead_at` (`fault`,`dead_at`,`id`),
  KEY `acemq_jobs_dead_task_dead_at` (`task`,`dead_at`,`id`),
  KEY `acemq_jobs_dead_dead_at` (`dead_at`,`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_jobs_dead` VALUES ('01a2f6db-3d21-7938-a6fa-2a9aed439dee','payments','pay','',0,1799437893287024,1799437892902189,1799437892902189,128849173,2,0,'vm:6611:c9f60e22',1799437893323585,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,'transient','the carrier is away',NULL,NULL,1799437892902189,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,1799437893339012,'transient','ConnectionError','the carrier is away','  Traceback (most recent call last):\n    File \"/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py\", line 29, in pay\n      await self.do(\"ship\")\n    File \"/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  ConnectionError: the carrier is away','30a9d5514661b118',0,NULL,NULL);
INSERT INTO `acemq_jobs_dead` VALUES ('01a2f6db-3f69-7840-b951-d86bbbdd165f','fulfilments','fulfil','',0,1799437893486100,1799437893486100,1799437893486100,128849174,1,0,'vm:6611:7fc28cd1',1799437893552451,NULL,NULL,NULL,NULL,1,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799437893486100,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{}','application/json',NULL,1,1799437893637374,'transient','ConnectionError','the carrier is away; a requeue does not repeat the failed step \'ship\', as the code has gone on since. If that work is still needed, requeue with --repeat-step ship, or in Python with repeat_step=\'ship\'','  Traceback (most recent call last):\n    File \"/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py\", line 49, in fulfil\n      await job.step(\"ship\", self.do, \"ship\", retry=TWICE)\n    File \"/tmp/acemq-cf7rg71e/acemq/jobs/tasks/context.py\", line 297, in step\n      return await self._run.steps.run(name, partial(call, *args, **kwargs), retry)\n             ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n    File \"/tmp/acemq-cf7rg71e/acemq/jobs/worker/workflow/workflow.py\", line 56, in run\n      return self._result_of(await self._guarded(step, partial(self._step, step)))\n             ~~~~~~~~~~~~~~~^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n    File \"/tmp/acemq-cf7rg71e/acemq/jobs/worker/workflow/workflow.py\", line 64, in _result_of\n      return step.unwrap()\n             ~~~~~~~~~~~^^\n    File \"/tmp/acemq-cf7rg71e/acemq/jobs/worker/workflow/steps.py\", line 75, in unwrap\n      raise self.error\n    File \"/tmp/acemq-cf7rg71e/acemq/jobs/worker/workflow/steps.py\", line 320, in _call\n      returned = await self.guards.around(step, returned)\n                 ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n    File \"/tmp/acemq-cf7rg71e/acemq/jobs/worker/guards/step_guards.py\", line 124, in _around\n      value = await call\n              ^^^^^^^^^^\n    File \"/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  ConnectionError: the carrier is away','f3286239dd3e7be2',0,NULL,NULL);
INSERT INTO `acemq_jobs_dead` VALUES ('01a2f6db-406d-71f8-a6d6-bc48ccc657da','sagas','saga.place','',0,1799437893744948,1799437893744948,1799437893744948,128849175,1,0,'vm:6611:4b1f0ac7',1799437893802435,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799437893744948,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"release\"}','application/json','{\"acemq-saga\":\"1\"}',1,1799437893839622,'cancelled','compensated: FatalError','step \'book\' failed: no courier','  Traceback (most recent call last):\n    File \"/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py\", line 66, in refuse\n      raise FatalError(\"no courier\")\n  acemq.errors.FatalError: no courier','dc4d41e1b7eb5cb6',0,NULL,NULL);
INSERT INTO `acemq_jobs_dead` VALUES ('01a2f6db-4074-710a-a230-1de796d67062','sagas','saga.place','',0,1799437893748840,1799437893748840,1799437893748840,128849175,1,0,'vm:6611:4b1f0ac7',1799437893802435,NULL,NULL,NULL,NULL,NULL,NULL,1,NULL,NULL,NULL,NULL,NULL,NULL,1799437893748840,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"subject\":\"refund\"}','application/json','{\"acemq-saga\":\"1\"}',1,1799437893839622,'fatal','unresolved: FatalError','\'reserve\' could not be undone: the bank refuses (the saga ended with FatalError: step \'book\' failed: no courier)','  Traceback (most recent call last):\n    File \"/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py\", line 63, in undo\n      await self.do(undoing)\n    File \"/tmp/acemq-cf7rg71e/tests/stored/programs/jobs.py\", line 37, in do\n      raise FatalError(\"the bank refuses\") if what == \"refund\" else ConnectionError(\"the carrier is away\")\n  acemq.errors.FatalError: the bank refuses','half-done',0,NULL,NULL);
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
INSERT INTO `acemq_jobs_done` VALUES ('01a2f6db-3c5c-7571-a654-f2a96a3cd680','results','echo','',0,4953037891852126,4953037891852126,4953037891852126,1,1,0,'vm:6611:a2cca0a6',4953037891852126,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,4953037891852126,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"Zoë €\"}','application/json',NULL,1,4953037891852126,0,'succeeded',NULL);
INSERT INTO `acemq_jobs_done` VALUES ('01a2f6db-3d17-7747-af45-e3f85f6ebdbd','words','echo','',0,1799437892891031,1799437892891031,1799437892891031,128849171,1,0,'vm:6611:9e6215bb',1799437893002148,NULL,NULL,NULL,NULL,2,NULL,0,NULL,NULL,NULL,NULL,NULL,NULL,1799437892891031,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'{\"word\":\"done\"}','application/json',NULL,1,1799437893055061,52913,'succeeded',NULL);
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
INSERT INTO `acemq_message` VALUES (1,1,0,0,1799437891019853,0,NULL,1799437891019853,NULL,0x6576656E7473,0x6F726465722E706C61636564,'{\"x-acemq-id\":\"o-1\",\"x-acemq-type\":\"order.placed\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"o-1\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799437891017,\"x-acemq-origin\":\"acemq@vm\",\"client\":\"Zo\\u00eb \\u20ac \\ud83d\\ude00\",\"number\":1}','{\"type\":\"application/json\",\"ordering_key\":\"f\\u00fcr\"}',0xAC010022626F756E6422);
INSERT INTO `acemq_message` VALUES (2,1,0,0,1799437891035774,0,NULL,1799437891035774,NULL,'',0x6F7264657273,'{\"x-acemq-id\":\"o-large\",\"x-acemq-type\":\"orders\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"o-large\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799437891024,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0xAC010165343831313235322D383835612D343864382D626631352D636532363333363534653364);
INSERT INTO `acemq_message` VALUES (3,4,0,0,1799437891043564,0,NULL,1799437891043564,NULL,'',0x757267656E74,'{\"x-acemq-id\":\"a801aa4f-7442-4ac8-bfa4-22a0f09e3bc1\",\"x-acemq-type\":\"urgent\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"a801aa4f-7442-4ac8-bfa4-22a0f09e3bc1\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799437891042,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0xAC0100226E6F726D616C22);
INSERT INTO `acemq_message` VALUES (4,3,0,0,1799437891049401,0,NULL,1799437891049401,NULL,'',0x757267656E742E68696768,'{\"x-acemq-id\":\"64ec9c73-0dce-4717-9ed5-f1cc38c97ea1\",\"x-acemq-type\":\"urgent\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"64ec9c73-0dce-4717-9ed5-f1cc38c97ea1\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799437891048,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0xAC0100226869676822);
INSERT INTO `acemq_message` VALUES (5,5,2,0,1799437892054162,0,NULL,1799437891054162,NULL,'',0x6C61746572,'{\"x-acemq-id\":\"5e3eeb83-9b79-4958-935b-ea9cd92f7318\",\"x-acemq-type\":\"later\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"5e3eeb83-9b79-4958-935b-ea9cd92f7318\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799437892053,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0xAC01002264756522);
INSERT INTO `acemq_message` VALUES (6,5,2,0,4953037891058522,0,NULL,1799437891058522,NULL,'',0x6C61746572,'{\"x-acemq-id\":\"5bd12a78-bc25-49c2-8afd-0df960b7a7f7\",\"x-acemq-type\":\"later\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"5bd12a78-bc25-49c2-8afd-0df960b7a7f7\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":4953037891057,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0xAC0100226E6576657222);
INSERT INTO `acemq_message` VALUES (8,6,2,0,1799437892277391,1,NULL,1799437891229805,NULL,'',0x6661696C696E67,'{\"x-acemq-id\":\"7e8f422c-424f-4d3a-9c74-9b9ac8b753d6\",\"x-acemq-type\":\"failing\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"7e8f422c-424f-4d3a-9c74-9b9ac8b753d6\",\"x-acemq-attempt\":2,\"x-acemq-first-seen\":1799437891229,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0x227265747269656422);
INSERT INTO `acemq_message` VALUES (11,7,0,0,1799437891276107,0,NULL,1799437891276107,NULL,'',0x6661696C696E672E646C71,'{\"x-acemq-id\":\"c7366acd-7dd9-4179-8a87-10b4f058e00c\",\"x-acemq-type\":\"failing\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"c7366acd-7dd9-4179-8a87-10b4f058e00c\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799437891232,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler rejected it: no such customer\",\"x-acemq-failed-queue\":\"failing\",\"x-acemq-failed-at\":1799437891272,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0x2272656A656374656422);
INSERT INTO `acemq_message` VALUES (12,8,0,0,1799437891276107,0,NULL,1799437891276107,NULL,'',0x6661696C696E672E7061726B6564,'{\"x-acemq-id\":\"ecb56f03-8ffd-477a-b7c8-01d7282d0b04\",\"x-acemq-type\":\"failing\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"ecb56f03-8ffd-477a-b7c8-01d7282d0b04\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799437891236,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler parked it: look at it\",\"x-acemq-failed-queue\":\"failing\",\"x-acemq-failed-at\":1799437891273,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\"}','{\"type\":\"application/json\"}',0x227061726B656422);
INSERT INTO `acemq_message` VALUES (13,9,0,0,1799437891333141,0,NULL,1799437891333141,NULL,'',0x6C65646765722E30,'{\"x-acemq-id\":\"c09c3aae-1205-4ee4-b78b-53a6f6603e08\",\"x-acemq-type\":\"ledger.0\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"c09c3aae-1205-4ee4-b78b-53a6f6603e08\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799437891327,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-key-hash\":\"rgEBa8H0DUIWcdSF1AauThOUz1kpn6Z8D/790kRZAXJfTZqbId/Kygqbd1du0TtbyQ==\",\"x-acemq-mandatory\":true}','{\"type\":\"application/vnd.acemq.encrypted\"}',0xAE01016BE037ED5E8B135790ADF5F705508183EA6D350288EAC684E395D9053AED);
INSERT INTO `acemq_message` VALUES (14,9,0,0,1799437891338291,0,NULL,1799437891338291,NULL,'',0x6C65646765722E30,'{\"x-acemq-id\":\"9ee2a840-7eb1-4903-91ec-9ab949520aee\",\"x-acemq-type\":\"ledger.0\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"9ee2a840-7eb1-4903-91ec-9ab949520aee\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799437891337,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-key-hash\":\"rgEBa9OaaA5QCHS9/f6dNmuk4IPMDTCltJ1imd0GIu5kdAgV31UuQWgW6hXRX47YSg==\",\"x-acemq-mandatory\":true}','{\"type\":\"application/vnd.acemq.encrypted\"}',0xAE01016BB56E8C001B467224E7AE7B2103EF81F074E87B261EE198149C62AF0638);
INSERT INTO `acemq_message` VALUES (16,11,0,0,1799437891420399,0,NULL,1799437891420399,NULL,'',0x73756D732E62,'{\"x-acemq-id\":\"7b132de5-c26e-4c30-935f-59f9bbffb7d2\",\"x-acemq-type\":\"sums\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"7b132de5-c26e-4c30-935f-59f9bbffb7d2\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799437891392,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-route\":\"a,b\",\"x-acemq-route-position\":1,\"x-acemq-route-id\":\"a5bdd610-f90d-4500-897e-26726c1c45b4\"}','{\"type\":\"application/json\"}',0x32);
INSERT INTO `acemq_message` VALUES (18,15,0,0,1799437891786479,0,NULL,1799437891786479,NULL,0x73656372657473,0x616E79,'{\"x-acemq-id\":\"secret-1\",\"x-acemq-type\":\"any\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"secret-1\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799437891785,\"x-acemq-origin\":\"acemq@vm\"}','{\"type\":\"application/vnd.acemq.encrypted\"}',0xAE01016B63C5CFD8BF07C97A11B204CC8FC2DBB994E4DF5D88350110556BE16C04C4168AF4E9A918AA5A);
INSERT INTO `acemq_message` VALUES (23,21,0,0,1799437895153124,0,NULL,1799437895153124,NULL,'',0x7061792E646C71,'{\"x-acemq-id\":\"rejected\",\"x-acemq-type\":\"pay\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"rejected\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1767225600000,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler rejected it: no credit\",\"x-acemq-failed-queue\":\"pay\",\"x-acemq-failed-at\":1799437895150,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\",\"acemq-refusals\":1}','{\"type\":\"application/json\"}',0x35);
INSERT INTO `acemq_message` VALUES (24,22,0,0,1799437895175417,0,NULL,1799437895175417,NULL,'',0x7061792E7061726B6564,'{\"x-acemq-id\":\"parked\",\"x-acemq-type\":\"pay\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"parked\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1767225600000,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler parked it: odd\",\"x-acemq-failed-queue\":\"pay\",\"x-acemq-failed-at\":1799437895172,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\",\"acemq-refusals\":1}','{\"type\":\"application/json\"}',0x35);
INSERT INTO `acemq_message` VALUES (25,21,0,0,1799437895194326,0,NULL,1799437895194326,NULL,'',0x7061792E646C71,'{\"x-acemq-id\":\"failed\",\"x-acemq-type\":\"pay\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"failed\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1767225600000,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"exhausted 1 attempt: no reason given\",\"x-acemq-failed-queue\":\"pay\",\"x-acemq-failed-at\":1799437895193,\"x-acemq-failed-as\":\"exhausted\",\"x-acemq-failed-by\":\"acemq@vm\",\"acemq-refusals\":1}','{\"type\":\"application/json\"}',0x35);
INSERT INTO `acemq_message` VALUES (30,25,0,0,1799437895941513,0,NULL,1799437895941513,NULL,'',0x726566756E64732E646C71,'{\"x-acemq-id\":\"rejected\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"rejected\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799437895861,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler rejected it: no credit\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799437895934,\"x-acemq-failed-as\":\"rejected\",\"x-acemq-failed-by\":\"acemq@vm\",\"acemq-refusals\":1,\"x-acemq-failed-doubt\":\"1799437895934 notice notices\"}','{\"type\":\"application/json\",\"ordering_key\":\"ada\"}',0x35);
INSERT INTO `acemq_message` VALUES (31,24,0,0,1799437895959311,0,NULL,1799437895959311,NULL,'',0x6E6F7469636573,'{\"x-acemq-id\":\"49b1ee9c-bb28-450e-9a85-5f3439bd3892\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"rejected\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799437895919,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-causation\":\"rejected\",\"x-acemq-notice\":\"{\\\"x-acemq-error\\\":\\\"the handler rejected it: no credit\\\",\\\"x-acemq-failed-queue\\\":\\\"refunds\\\",\\\"x-acemq-failed-at\\\":1799437895919,\\\"x-acemq-failed-as\\\":\\\"rejected\\\",\\\"x-acemq-failed-by\\\":\\\"acemq@vm\\\",\\\"key\\\":\\\"ada\\\"}\"}','{\"type\":\"application/json\"}',0x35);
INSERT INTO `acemq_message` VALUES (32,26,0,0,1799437895973283,0,NULL,1799437895973283,NULL,'',0x726566756E64732E7061726B6564,'{\"x-acemq-id\":\"parked\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"parked\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799437895866,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"the handler parked it: odd\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799437895969,\"x-acemq-failed-as\":\"parked\",\"x-acemq-failed-by\":\"acemq@vm\",\"acemq-refusals\":1}','{\"type\":\"application/json\",\"ordering_key\":\"ada\"}',0x35);
INSERT INTO `acemq_message` VALUES (33,24,0,0,1799437895995650,0,NULL,1799437895995650,NULL,'',0x6E6F7469636573,'{\"x-acemq-id\":\"aa84f35c-1bc4-4633-8640-72a2f56fee06\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"parked\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799437895947,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-causation\":\"parked\",\"x-acemq-notice\":\"{\\\"x-acemq-error\\\":\\\"the handler parked it: odd\\\",\\\"x-acemq-failed-queue\\\":\\\"refunds\\\",\\\"x-acemq-failed-at\\\":1799437895947,\\\"x-acemq-failed-as\\\":\\\"parked\\\",\\\"x-acemq-failed-by\\\":\\\"acemq@vm\\\",\\\"key\\\":\\\"ada\\\"}\"}','{\"type\":\"application/json\"}',0x35);
INSERT INTO `acemq_message` VALUES (34,25,0,0,1799437896011894,0,NULL,1799437896011894,NULL,'',0x726566756E64732E646C71,'{\"x-acemq-id\":\"failed\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"failed\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799437895869,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-error\":\"exhausted 1 attempt: no reason given\",\"x-acemq-failed-queue\":\"refunds\",\"x-acemq-failed-at\":1799437896008,\"x-acemq-failed-as\":\"exhausted\",\"x-acemq-failed-by\":\"acemq@vm\",\"acemq-refusals\":1,\"x-acemq-failed-doubt\":\"1799437896008 notice notices\"}','{\"type\":\"application/json\",\"ordering_key\":\"ada\"}',0x35);
INSERT INTO `acemq_message` VALUES (35,24,0,0,1799437896031112,0,NULL,1799437896031112,NULL,'',0x6E6F7469636573,'{\"x-acemq-id\":\"c3fb1e54-1dc0-4576-a16c-82d953f0dd48\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"failed\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799437895984,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-causation\":\"failed\",\"x-acemq-notice\":\"{\\\"x-acemq-error\\\":\\\"exhausted 1 attempt: no reason given\\\",\\\"x-acemq-failed-queue\\\":\\\"refunds\\\",\\\"x-acemq-failed-at\\\":1799437895984,\\\"x-acemq-failed-as\\\":\\\"exhausted\\\",\\\"x-acemq-failed-by\\\":\\\"acemq@vm\\\",\\\"key\\\":\\\"ada\\\"}\"}','{\"type\":\"application/json\"}',0x35);
CREATE TABLE `acemq_meta` (
  `name` varbinary(255) NOT NULL,
  `value` varbinary(255) NOT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_meta` VALUES (0x736368656D61,0x31);
INSERT INTO `acemq_meta` VALUES (0x746F706F6C6F6779,0x34663531663738323A3238363232313339363830);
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
) ENGINE=InnoDB AUTO_INCREMENT=9 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
INSERT INTO `acemq_outbox` VALUES (1,0x34396231656539632D626232382D343530652D396138352D356633343339626433383932,NULL,'','notices',0x35,'application/json','{\"x-acemq-id\":\"49b1ee9c-bb28-450e-9a85-5f3439bd3892\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"rejected\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799437895919,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-causation\":\"rejected\",\"x-acemq-notice\":\"{\\\"x-acemq-error\\\":\\\"the handler rejected it: no credit\\\",\\\"x-acemq-failed-queue\\\":\\\"refunds\\\",\\\"x-acemq-failed-at\\\":1799437895919,\\\"x-acemq-failed-as\\\":\\\"rejected\\\",\\\"x-acemq-failed-by\\\":\\\"acemq@vm\\\",\\\"key\\\":\\\"ada\\\"}\"}',1799437895925,0,NULL,NULL,NULL,324448925,1799437895967);
INSERT INTO `acemq_outbox` VALUES (2,0x61613834663335632D316263342D343633332D383634302D373261326635366665653036,NULL,'','notices',0x35,'application/json','{\"x-acemq-id\":\"aa84f35c-1bc4-4633-8640-72a2f56fee06\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"parked\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799437895947,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-causation\":\"parked\",\"x-acemq-notice\":\"{\\\"x-acemq-error\\\":\\\"the handler parked it: odd\\\",\\\"x-acemq-failed-queue\\\":\\\"refunds\\\",\\\"x-acemq-failed-at\\\":1799437895947,\\\"x-acemq-failed-as\\\":\\\"parked\\\",\\\"x-acemq-failed-by\\\":\\\"acemq@vm\\\",\\\"key\\\":\\\"ada\\\"}\"}',1799437895958,0,NULL,NULL,NULL,409354108,1799437896007);
INSERT INTO `acemq_outbox` VALUES (3,0x63336662316535342D316463302D343537362D613136632D383264393533663064643438,NULL,'','notices',0x35,'application/json','{\"x-acemq-id\":\"c3fb1e54-1dc0-4576-a16c-82d953f0dd48\",\"x-acemq-type\":\"refunds\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"failed\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799437895984,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-causation\":\"failed\",\"x-acemq-notice\":\"{\\\"x-acemq-error\\\":\\\"exhausted 1 attempt: no reason given\\\",\\\"x-acemq-failed-queue\\\":\\\"refunds\\\",\\\"x-acemq-failed-at\\\":1799437895984,\\\"x-acemq-failed-as\\\":\\\"exhausted\\\",\\\"x-acemq-failed-by\\\":\\\"acemq@vm\\\",\\\"key\\\":\\\"ada\\\"}\"}',1799437895995,0,NULL,NULL,NULL,365500222,1799437896095);
INSERT INTO `acemq_outbox` VALUES (4,0x722D30,0x616461,'','records',0x30,'application/json','{\"x-acemq-id\":\"r-0\",\"x-acemq-type\":\"order.placed\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"r-0\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799437896993}',1799437896993,0,NULL,NULL,NULL,363851678,1799437897028);
INSERT INTO `acemq_outbox` VALUES (5,0x722D31,0x616461,'','records',0x31,'application/json','{\"x-acemq-id\":\"r-1\",\"x-acemq-type\":\"order.placed\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"r-1\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799437896997}',1799437896997,0,NULL,NULL,NULL,0,NULL);
INSERT INTO `acemq_outbox` VALUES (6,0x722D32,0x616461,'','records',0x32,'application/json','{\"x-acemq-id\":\"r-2\",\"x-acemq-type\":\"order.placed\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"r-2\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799437896999}',1799437896999,0,NULL,NULL,NULL,0,NULL);
INSERT INTO `acemq_outbox` VALUES (7,0x33383562383235612D643433352D343465302D386631662D336364323464343065636266,NULL,'','hops.b',0x38,'application/json','{\"x-acemq-id\":\"h-1\",\"x-acemq-type\":\"hops\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"h-1\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799437897164,\"x-acemq-origin\":\"acemq@vm\",\"x-acemq-route\":\"a,b\",\"x-acemq-route-position\":1,\"x-acemq-route-id\":\"76c38503-d6b2-464c-a702-e717370ea7ee\"}',1799437897219,0,NULL,NULL,NULL,0,NULL);
INSERT INTO `acemq_outbox` VALUES (8,0x35386339666637302D346339612D343834642D616632352D333662653665643665646262,0x626F62,'','entries',0x22656E74727922,'application/json','{\"x-acemq-id\":\"58c9ff70-4c9a-484d-af25-36be6ed6edbb\",\"x-acemq-type\":\"entries\",\"x-acemq-version\":1,\"x-acemq-correlation\":\"58c9ff70-4c9a-484d-af25-36be6ed6edbb\",\"x-acemq-attempt\":1,\"x-acemq-first-seen\":1799437901198,\"x-acemq-origin\":\"acemq@vm\"}',1799437901198,0,NULL,NULL,NULL,0,NULL);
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
INSERT INTO `acemq_stream_offsets` VALUES (0x736561726368,0x6175646974,41,1799437897288);
